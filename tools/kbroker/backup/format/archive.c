// SPDX-License-Identifier: GPL-2.0-or-later
/* The backups in a store; see archive.h. */
#include <errno.h>
#include <fnmatch.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "backup/format/archive.h"
#include "backup/tiered.h"
#include "base/base64.h"
#include "codec/batch.h"
#include "kbroker.h"

#define MANIFEST_SUFFIX	".jsonl"
#define RECEIPTS	"made/"
#define HINT_LIST	"'kbroker backup list' shows the backups"

/* ---- keys ---- */

char *kb_run_key(const struct kb_saved_topic *topic, int32_t partition, const struct kb_run *run, char key[KB_KEY_SIZE])
{
	char id[24], digest[KB_DIGEST_TEXT_SIZE];

	if (run->tier)
		return kb_tier_run_key(run, key);
	kbr_base64_print(topic->topic.id, sizeof(topic->topic.id), id);
	snprintf(key, KB_KEY_SIZE, KB_KEY_RECORDS "%.22s/%" PRId32 "/%020" PRId64 "-%020" PRId64 "-%s.%s", id,
		 partition, run->first, run->end, kb_hex_print(run->digest, KB_DIGEST_LEN, digest),
		 run->level ? "list" : "log");
	return key;
}

/* The text after a run's key with which @key begins, or NULL */
static const char *after_run(const char *key)
{
	int id = 0, first = 0, end = 0, digest = 0;

	if (sscanf(key, KB_KEY_RECORDS "%*[A-Za-z0-9_-]%n/%*[0-9]/%n%*[0-9]-%*[0-9]-%n%*[0-9a-f]%n",
		   &id, &first, &end, &digest) < 0 ||
	    id != strlen(KB_KEY_RECORDS) + 22 || end - first != 42 || digest - end != 2 * KB_DIGEST_LEN)
		return NULL;
	key += digest;
	return !strncmp(key, ".log", 4) ? key + 4 : !strncmp(key, ".list", 5) ? key + 5 : NULL;
}

/* The same for a manifest's key */
static const char *after_manifest(const char *key)
{
	size_t id;

	if (strncmp(key, KB_KEY_MANIFESTS, strlen(KB_KEY_MANIFESTS)))
		return NULL;
	key += strlen(KB_KEY_MANIFESTS);
	id = kb_backup_id_length(key);
	return id && !strncmp(key + id, MANIFEST_SUFFIX, strlen(MANIFEST_SUFFIX)) ?
	       key + id + strlen(MANIFEST_SUFFIX) : NULL;
}

bool kb_key_is_run(const char *key)
{
	const char *rest = after_run(key);

	return rest && !*rest;
}

bool kb_key_is_unfinished(const char *key)
{
	const char *rest = after_run(key) ?: after_manifest(key);

	return rest && !fnmatch(".????????????????.part", rest, FNM_PATHNAME);
}

static char *manifest_key(const char *id, char key[KB_KEY_SIZE])
{
	snprintf(key, KB_KEY_SIZE, KB_KEY_MANIFESTS "%s" MANIFEST_SUFFIX, id);
	return key;
}

static char *receipt_key(const char *id, char key[KB_KEY_SIZE])
{
	snprintf(key, KB_KEY_SIZE, RECEIPTS "%s", id);
	return key;
}

/* ---- the list of backups ---- */

int kb_archive_refuse(int err)
{
	if (err == -EINTR)
		return kb_fail(err, "run the same command again to continue", "interrupted");
	if (err == -ENOKEY)
		return kb_fail(err, "all backups in a destination use the same --key-file, or none",
			       "%s", kb_store_error());
	return kb_fail(err, err == -ENOSPC || err == -EDQUOT ?
		       "earlier backups are intact; "
		       "free space, for example with 'kbroker backup prune', and try again" : NULL,
		       "%s", kb_store_error());
}

/* Takes over @id. */
static void add_id(struct kb_archive *archive, char *id, uint64_t size)
{
	size_t at = archive->count;

	archive->count++;
	archive->ids = kb_realloc(archive->ids, archive->count * sizeof(*archive->ids));
	archive->sizes = kb_realloc(archive->sizes, archive->count * sizeof(*archive->sizes));
	for (; at && strverscmp(archive->ids[at - 1], id) > 0; at--) {
		archive->ids[at] = archive->ids[at - 1];
		archive->sizes[at] = archive->sizes[at - 1];
	}
	archive->ids[at] = id;
	archive->sizes[at] = size;
}

static int take_id(void *arg, const char *key, uint64_t size, struct kb_listed about)
{
	const char *rest = after_manifest(key), *name = key + strlen(KB_KEY_MANIFESTS);

	(void)about;
	if (rest && !*rest)
		add_id(arg, kb_asprintf("%.*s", (int)kb_backup_id_length(name), name), size);
	return 0;
}

static int take_receipt(void *arg, const char *key, uint64_t size, struct kb_listed about)
{
	const char *id = key + strlen(RECEIPTS);
	struct kb_archive *archive = arg;

	(void)size;
	(void)about;
	if (!*id || id[kb_backup_id_length(id)])
		return 0;
	archive->missing = kb_realloc(archive->missing, (archive->missing_count + 1) * sizeof(id));
	archive->missing[archive->missing_count++] = kb_strdup(id);
	return 0;
}

static int compare_id(const void *id, const void *entry)
{
	return strverscmp(id, *(char *const *)entry);
}

/* @archive->missing has all receipts so far. */
static void match_receipts(struct kb_archive *archive)
{
	size_t listed = archive->count, kept = 0, i;

	for (i = 0; i < archive->missing_count; i++) {
		char *id = archive->missing[i];

		if (!listed || strverscmp(id, archive->ids[listed - 1]) > 0)
			add_id(archive, id, 0);
		else if (bsearch(id, archive->ids, listed, sizeof(id), compare_id))
			free(id);
		else
			archive->missing[kept++] = id;
	}
	archive->missing_count = kept;
}

void kb_archive_warn_missing(const struct kb_archive *archive)
{
	size_t i;

	for (i = 0; i < archive->missing_count; i++)
		kb_warn_hint("if you need that backup, restore the file before a prune removes its objects",
			     "the manifest of backup %s is missing", archive->missing[i]);
}

static void forget_ids(struct kb_archive *archive)
{
	while (archive->count)
		free(archive->ids[--archive->count]);
	while (archive->missing_count)
		free(archive->missing[--archive->missing_count]);
}

void kb_archive_forget(struct kb_archive *archive)
{
	forget_ids(archive);
	free(archive->ids);
	free(archive->sizes);
	free(archive->missing);
	*archive = (struct kb_archive) { archive->store };
}

int kb_archive_list(struct kb_archive *archive)
{
	int err;

	forget_ids(archive);
	/* A backup that ends meanwhile writes its manifest first. */
	err = archive->store->ops->list(archive->store, RECEIPTS, take_receipt, archive) ?:
	      archive->store->ops->list(archive->store, KB_KEY_MANIFESTS, take_id, archive);
	if (!err)
		match_receipts(archive);
	return err;
}

int kb_archive_refresh(struct kb_archive *archive)
{
	int err = kb_archive_list(archive);

	return err ? kb_archive_refuse(err) : KB_OK;
}

static int stop_at_object(void *arg, const char *key, uint64_t size, struct kb_listed about)
{
	(void)arg;
	(void)size;
	(void)about;
	return !!after_run(key);
}

static int stop_at_kept(void *arg, const char *key, uint64_t size, struct kb_listed about)
{
	return stop_at_object(arg, key + strlen(KB_KEY_HISTORY), size, about);
}

bool kb_store_has_history(struct kb_store *store)
{
	return store->ops->list(store, KB_KEY_HISTORY KB_KEY_RECORDS, stop_at_kept, NULL) > 0;
}

static bool has_enough(const struct kb_archive *archive, enum kb_archive_need need)
{
	struct kb_store *store = archive->store;

	return archive->count || need < KB_NEEDS_OBJECT ||
	       (need == KB_NEEDS_OBJECT && kb_store_has_history(store)) ||
	       (need == KB_NEEDS_OBJECT && store->ops->list(store, KB_KEY_RECORDS, stop_at_object, NULL) > 0);
}

int kb_archive_open(const char *location, enum kb_archive_need need, struct kb_archive *archive)
{
	int ret;

	*archive = (struct kb_archive) { 0 };
	ret = kb_store_open(location, need == KB_NEEDS_NOTHING, &archive->store);
	if (ret != KB_OK)
		return ret;
	ret = kb_archive_refresh(archive);
	if (ret == KB_OK && !has_enough(archive, need))
		ret = kb_fail(ENOENT,
			      "specify the destination that was given to 'kbroker backup'; "
			      "it contains the directory 'backups'",
			      "there is no backup in %s", archive->store->location);
	if (ret != KB_OK)
		kb_archive_close(archive);
	return ret;
}

void kb_archive_close(struct kb_archive *archive)
{
	kb_archive_forget(archive);
	archive->store->ops->close(archive->store);
}

int kb_archive_find(const struct kb_archive *archive, const char *text, size_t *index)
{
	size_t len = strlen(text), found = 0, i;

	for (i = 0; i < archive->count; i++) {
		const char *id = archive->ids[i];

		if (strncmp(id, text, len) || (id[len] && id[len] != '-'))
			continue;
		if (found++)
			return kb_fail(EINVAL, "specify the full id",
				       "two backups have the number %s: %s and %s", text,
				       archive->ids[*index], id);
		*index = i;
	}
	return found ? KB_OK :
	       kb_fail(ENOENT, HINT_LIST, "there is no backup %s in %s", text, archive->store->location);
}

/* ---- manifests ---- */

static bool can_decrypt(const struct kb_archive *archive, size_t index)
{
	struct kb_store *store = archive->store;
	char key[KB_KEY_SIZE], *text;
	size_t len;
	int err;

	if (index >= archive->count || archive->sizes[index] > KB_MANIFEST_BYTES_MAX)
		return false;
	text = kb_alloc(archive->sizes[index]);
	manifest_key(archive->ids[index], key);
	err = store->ops->get(store, key, text, archive->sizes[index], &len);
	free(text);
	return !err;
}

/* A manifest names another key. A place has only one, so its neighbours show which is at fault. */
static int blame_key(const struct kb_archive *archive, size_t index, const char *key)
{
	char *cause = kb_strdup(kb_store_error());
	int err;

	if (can_decrypt(archive, index - 1) || can_decrypt(archive, index + 1))
		err = kb_store_fail(-EBADMSG,
				    "%s/%s is corrupt, or is encrypted with a different key than the rest",
				    archive->store->location, key);
	else
		err = kb_store_fail(-ENOKEY, "%s", cause);
	free(cause);
	return err;
}

int kb_archive_read(const struct kb_archive *archive, size_t index, bool whole, struct kb_manifest *manifest)
{
	struct kb_store *store = archive->store;
	char key[KB_KEY_SIZE], why[128], *text;
	size_t len;
	int err;

	*manifest = (struct kb_manifest) { 0 };
	manifest_key(archive->ids[index], key);
	if (archive->sizes[index] > KB_MANIFEST_BYTES_MAX)
		return kb_store_fail(-EBADMSG, "cannot use %s/%s: it is too large for a manifest", store->location,
				     key);
	text = kb_alloc(archive->sizes[index]);
	err = store->ops->get(store, key, text, archive->sizes[index], &len);
	if (err == -EKEYREJECTED)
		err = blame_key(archive, index, key);
	if (!err && len > strlen(KB_ENCRYPTED_MAGIC) && !memcmp(text, KB_ENCRYPTED_MAGIC, strlen(KB_ENCRYPTED_MAGIC)))
		err = kb_store_fail(-ENOKEY, "the key is missing: %s/%s is encrypted", store->location, key);
	if (!err) {
		err = kb_manifest_parse(text, len, whole, manifest, why);
		if (!err && strcmp(manifest->id, archive->ids[index])) {
			snprintf(why, sizeof(why), "it was renamed: it is the manifest of backup %s", manifest->id);
			kb_manifest_free(manifest);
			err = -EBADMSG;
		}
		if (err)
			kb_store_fail(err, "cannot use %s/%s: %s", store->location, key, why);
	}
	free(text);
	return err;
}

int kb_archive_load(const struct kb_archive *archive, size_t index, bool whole, struct kb_manifest *manifest)
{
	int err = kb_archive_read(archive, index, whole, manifest);

	if (kb_run_is_lost(archive->store, err))
		return kb_fail(err,
			       "--backup chooses another backup; 'kbroker backup prune --backup ID' removes this one",
			       "%s", kb_store_error());
	return err ? kb_archive_refuse(err) : KB_OK;
}

int kb_archive_write(const struct kb_archive *archive, const struct kb_manifest *manifest)
{
	char key[KB_KEY_SIZE], *text;
	size_t len;
	int err;

	text = kb_manifest_print(manifest, &len);
	if (len > KB_MANIFEST_BYTES_MAX)
		err = kb_store_fail(-EFBIG,
				    "the manifest would exceed 1 GiB; divide the topics among backups with --topic");
	else
		err = archive->store->ops->put(archive->store, manifest_key(manifest->id, key), text, len);
	free(text);
	return err;
}

/* Only its name counts, but a clean-up would remove an empty file. */
int kb_archive_confirm(const struct kb_archive *archive, const char *id)
{
	char key[KB_KEY_SIZE];

	return archive->store->ops->put(archive->store, receipt_key(id, key), id, strlen(id));
}

int kb_archive_remove(const struct kb_archive *archive, const char *id)
{
	char key[KB_KEY_SIZE];

	return archive->store->ops->remove(archive->store, receipt_key(id, key)) ?:
	       archive->store->ops->remove(archive->store, manifest_key(id, key));
}

/* ---- objects ---- */

void kb_buffer_reserve(struct kb_buffer *buffer, size_t size)
{
	if (size <= buffer->room)
		return;
	free(buffer->data);
	buffer->room = size > KB_OBJECT_BYTES ? size : KB_OBJECT_BYTES;
	buffer->data = kb_alloc(buffer->room);
}

/* A checksum proves only that the manifest names these bytes. */
static bool has_batches(const struct kb_run *run, const uint8_t *data)
{
	int64_t next = run->first;
	struct kbr_batch batch;
	size_t at;

	for (at = 0; at < run->bytes; at += batch.size) {
		if (kbr_batch_decode(&batch, data + at, run->bytes - at) || batch.size > run->bytes - at ||
		    batch.base_offset < next || kbr_batch_last_offset(&batch) >= run->end)
			return false;
		next = kbr_batch_last_offset(&batch) + 1;
	}
	return next == run->end;
}

int kb_object_read(struct kb_store *store, const char *key, const struct kb_run *run, void *buf)
{
	uint8_t digest[KB_DIGEST_LEN];
	size_t len = 0;
	int err;

	err = store->ops->get(store, key, buf, run->bytes, &len);
	if (err == -ENOENT)
		return kb_store_fail(err, "%s/%s is missing", store->location, key);
	if (kb_run_is_archived(store, err))
		return kb_store_fail(err, "offsets %" PRId64 " to %" PRId64 ": %s", run->first,
				     run->end - 1, kb_store_error());
	if (err == -EFBIG || (!err && len != run->bytes))
		return kb_store_fail(-EBADMSG,
				     "%s/%s is corrupt: it has %zu bytes instead of %" PRIu32,
				     store->location, key, len, run->bytes);
	if (err)
		return err;
	kb_digest(buf, len, digest);
	kb_store_blind(store, digest);
	if (memcmp(digest, run->digest, sizeof(digest)))
		return kb_store_fail(-EBADMSG, "%s/%s is corrupt: its checksum is wrong",
				     store->location, key);
	return 0;
}

int kb_run_read(struct kb_store *store, const char *key, const struct kb_run *run, struct kb_buffer *buffer)
{
	int err;

	if (run->tier)
		return kb_tier_run_read(run, buffer);
	if (run->level)
		return kb_store_fail(-EBADMSG, "%s/%s is missing or corrupt", store->location, key);
	kb_buffer_reserve(buffer, run->bytes);
	err = kb_object_read(store, key, run, buffer->data);
	if (err)
		return err;
	if (!has_batches(run, buffer->data))
		return kb_store_fail(-EBADMSG,
				     "%s/%s is corrupt: its batches do not match its name",
				     store->location, key);
	return 0;
}

bool kb_run_is_lost(const struct kb_store *store, int err)
{
	return err == -ENOENT || err == -EBADMSG || (!store->remote && (err == -EIO || err == -EUCLEAN));
}

bool kb_run_is_archived(const struct kb_store *store, int err)
{
	return store->remote && err == -ENOMEDIUM;
}

static void name_of(const char *key, struct kb_stored *stored)
{
	uint8_t digest[KB_DIGEST_LEN];

	kb_digest(key, strlen(key), digest);
	memcpy(stored->name, digest, sizeof(stored->name));
}

static int take_stored(void *arg, const char *key, uint64_t size, struct kb_listed about)
{
	struct kb_inventory *inventory = arg;
	struct kb_stored *stored;

	if (!kb_key_is_run(key))
		return 0;
	if (inventory->count % 4096 == 0)
		inventory->list = kb_realloc(inventory->list, (inventory->count + 4096) * sizeof(*stored));
	stored = &inventory->list[inventory->count++];
	*stored = (struct kb_stored) { .bytes = size < UINT32_MAX ? size : UINT32_MAX };
	stored->archived = about.archived;
	name_of(key, stored);
	return 0;
}

static int compare_stored(const void *a, const void *b)
{
	const struct kb_stored *left = a, *right = b;

	return memcmp(left->name, right->name, sizeof(left->name));
}

int kb_inventory_load(struct kb_store *store, struct kb_inventory *inventory)
{
	int err;

	*inventory = (struct kb_inventory) { 0 };
	err = store->ops->list(store, KB_KEY_RECORDS, take_stored, inventory);
	if (inventory->count)
		qsort(inventory->list, inventory->count, sizeof(*inventory->list), compare_stored);
	return err;
}

struct kb_stored *kb_inventory_find(const struct kb_inventory *inventory, const char *key)
{
	struct kb_stored wanted;

	if (!inventory->count)
		return NULL;
	name_of(key, &wanted);
	return bsearch(&wanted, inventory->list, inventory->count, sizeof(wanted), compare_stored);
}
