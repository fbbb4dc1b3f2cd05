// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The files of the ledger.
 *
 * The ledger lists the extents of the history and says how long they are kept. If a crash or a
 * corrupt file made it look empty, the place would seem to have no history. So it is never changed
 * in place. A backup that has read generation 7 writes two equal copies of generation 8, such as
 * 8-1f2e3d4c.a and 8-1f2e3d4c.b. The random part keeps concurrent backups from overwriting each
 * other's files. These invariants hold:
 *
 * - Old files are removed only after both new copies have been read back, or a later generation has
 *   replaced them. The generation that was read stays, so the example leaves generations 7 and 8.
 * - A reader takes the newest file that is neither missing nor corrupt. Any other error, such as an
 *   unreachable store, fails the command instead of selecting an older file.
 * - A place without a ledger file counts as having no history only if the history has no objects
 *   and the place lacks the sign, KB_KEY_HAS_HISTORY. Each save writes the sign last.
 * - The sign repeats the span. If it is readable, falling back to an older ledger does not shorten
 *   the time for which records are kept.
 */
#include <errno.h>
#include <fnmatch.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>

#include "backup/ledger/ledger.h"
#include "kbroker.h"

#define COPIES		2
#define SIGN_SIZE	64
/* Backups can replace the files between their listing and their reading. */
#define LOAD_TRIES	3
#define HINT_LOST	"see \"Corruption\" in kbroker-backup(8)"
#define HINT_COPY	"the next backup writes the ledger again"

struct file {
	char key[KB_KEY_SIZE];
	int64_t generation;
	uint64_t size;
};

struct files {
	struct file *list;
	size_t count;
};

/* Sorts the newest first. */
static int take_file(void *arg, const char *key, uint64_t size, struct kb_listed about)
{
	struct file file = { .generation = atoll(key + strlen(KB_KEY_STATE)), .size = size };
	struct files *files = arg;
	size_t at = files->count;

	(void)about;
	if (fnmatch(KB_KEY_STATE "[1-9]*-????????.[ab]", key, FNM_PATHNAME) ||
	    strlen(key) >= sizeof(file.key) || file.generation > INT64_C(1) << 50)
		return 0;
	strcpy(file.key, key);
	files->list = kb_realloc(files->list, ++files->count * sizeof(file));
	for (; at && strverscmp(files->list[at - 1].key, key) < 0; at--)
		files->list[at] = files->list[at - 1];
	files->list[at] = file;
	return 0;
}

static int list_files(struct kb_store *store, struct files *files)
{
	*files = (struct files) { 0 };
	return store->ops->list(store, KB_KEY_STATE, take_file, files);
}

static int parse_file(struct kb_ledger *ledger, const struct file *file, const char *text,
		      size_t len)
{
	const char *location = ledger->store->location;
	int err = kb_ledger_parse(text, len, ledger);

	if (err == -EPROTONOSUPPORT)
		return kb_store_fail(err, "%s/%s needs a newer version of kbroker", location,
				     file->key);
	if (err || ledger->loaded != file->generation)
		return kb_store_fail(-EBADMSG, "%s/%s is corrupt", location, file->key);
	return 0;
}

static int read_file(struct kb_ledger *ledger, const struct file *file)
{
	struct kb_store *store = ledger->store;
	size_t len;
	char *text;
	int err;

	kb_ledger_clear(ledger);
	if (file->size > KB_MANIFEST_BYTES_MAX)
		return kb_store_fail(-EBADMSG, "%s/%s is too large", store->location, file->key);
	text = kb_alloc(file->size + 1);
	err = store->ops->get(store, file->key, text, file->size, &len) ?:
	      parse_file(ledger, file, text, len);
	free(text);
	return err;
}

static int check_file(struct kb_store *store, const struct file *file)
{
	struct kb_ledger copy = { .store = store, .backups = json_object() };
	int err = read_file(&copy, file);

	kb_ledger_clear(&copy);
	json_decref(copy.backups);
	return err;
}

static int refuse_object(void *arg, const char *key, uint64_t size, struct kb_listed about)
{
	const struct kb_store *store = arg;

	(void)size;
	(void)about;
	if (!kb_key_is_run(key))
		return 0;
	return kb_store_fail(-ENOENT, "%s has records, but no ledger", store->location);
}

static int refuse_sign(void *arg, const char *key, uint64_t size, struct kb_listed about)
{
	const struct kb_store *store = arg;

	(void)size;
	(void)about;
	if (strcmp(key, KB_KEY_HAS_HISTORY))
		return 0;
	return kb_store_fail(-ENOENT, "%s is missing or empty", store->location);
}

static int read_newest(struct kb_ledger *ledger)
{
	struct kb_store *store = ledger->store;
	struct files files;
	int err = list_files(store, &files);
	size_t count = err ? 0 : files.count, i;

	/* A ledger is written before the first object, so objects prove that there was one. */
	if (!err && !count)
		err = store->ops->list(store, KB_KEY_RECORDS, refuse_object, store) ?:
		      ledger->place->ops->list(ledger->place, KB_KEY_STATE, refuse_sign, store);
	ledger->generation = count ? files.list[0].generation : 0;
	for (i = 0; i < count && (!i || kb_run_is_lost(store, err)); i++)
		err = read_file(ledger, &files.list[i]);
	free(files.list);
	return err;
}

/* An older ledger may have a shorter span. The sign has it twice, in place of a checksum. */
static int read_sign(struct kb_ledger *ledger)
{
	struct kb_store *place = ledger->place;
	char text[SIGN_SIZE] = "", *rest;
	int64_t span_ms;
	size_t len;
	int err = place->ops->get(place, KB_KEY_HAS_HISTORY, text, sizeof(text) - 1, &len);

	if (err)
		return err == -EFBIG || kb_run_is_lost(place, err) ? 0 : err;
	span_ms = strtoll(text, &rest, 10);
	if (span_ms > ledger->span_ms && span_ms <= KB_SPAN_MS_MAX &&
	    span_ms == strtoll(rest, NULL, 10))
		ledger->span_ms = span_ms;
	return 0;
}

static int write_sign(const struct kb_ledger *ledger)
{
	char text[SIGN_SIZE];

	snprintf(text, sizeof(text), "%" PRId64 " %" PRId64 "\n", ledger->span_ms, ledger->span_ms);
	return ledger->place->ops->put(ledger->place, KB_KEY_HAS_HISTORY, text, strlen(text));
}

/* A wrong or missing key looks like damage here, but not in a manifest. */
static int refuse_lost(const struct kb_archive *archive, int err)
{
	char *cause = kb_strdup(kb_store_error());
	struct kb_manifest manifest = { 0 };

	if (archive->count &&
	    kb_archive_read(archive, archive->count - 1, false, &manifest) == -ENOKEY)
		kb_archive_refuse(-ENOKEY);
	else
		kb_fail(err, HINT_LOST, "no copy of the history's ledger can be read: %s", cause);
	kb_manifest_free(&manifest);
	free(cause);
	return KB_REFUSED;
}

int kb_ledger_load(const struct kb_archive *archive, struct kb_ledger *ledger)
{
	int tries = LOAD_TRIES, err;

	*ledger = (struct kb_ledger) {
		archive->store, kb_store_open_history(archive->store), .backups = json_object(),
	};
	do {
		err = read_newest(ledger);
	} while (err == -ENOENT && --tries);
	if (kb_run_is_lost(ledger->store, err))
		return refuse_lost(archive, err);
	if (!err && ledger->span_ms)
		err = read_sign(ledger);
	return err ? kb_archive_refuse(err) : KB_OK;
}

static bool is_outdated(struct kb_store *store, int64_t generation)
{
	struct files files;
	bool is = !list_files(store, &files) && files.count && files.list->generation > generation;

	free(files.list);
	return is;
}

static int remove_before(struct kb_store *store, int64_t generation)
{
	struct files files;
	int err = list_files(store, &files);
	size_t i;

	for (i = 0; i < files.count && !err; i++)
		if (files.list[i].generation < generation)
			err = store->ops->remove(store, files.list[i].key);
	free(files.list);
	return err;
}

int kb_ledger_save(struct kb_ledger *ledger)
{
	struct file file = { .generation = ++ledger->generation };
	struct kb_store *store = ledger->store;
	int err = 0, copy;
	uint32_t unique;
	size_t len;
	char *text;

	if (getrandom(&unique, sizeof(unique), GRND_INSECURE) < 0)
		unique = kb_mono_ns();
	text = kb_ledger_print(ledger, &len);
	file.size = len;
	for (copy = 0; copy < COPIES && !err; copy++) {
		snprintf(file.key, sizeof(file.key), KB_KEY_STATE "%" PRId64 "-%08" PRIx32 ".%c",
			 file.generation, unique, 'a' + copy);
		err = store->ops->put(store, file.key, text, len) ?: check_file(store, &file);
		/* Other backups may be two generations ahead, and have removed it. */
		if (err == -ENOENT && is_outdated(store, file.generation))
			err = 0;
	}
	free(text);
	err = err ?: remove_before(store, ledger->loaded);
	if (!err)
		ledger->loaded = file.generation;
	return err ?: write_sign(ledger);
}

int kb_ledger_check_copies(const struct kb_ledger *ledger)
{
	struct kb_store *store = ledger->store;
	size_t copies = 0, i;
	struct files files;
	int err = list_files(store, &files);

	for (i = 0; i < files.count && !err; i++) {
		if (files.list[i].generation != ledger->generation)
			continue;
		err = check_file(store, &files.list[i]);
		copies++;
	}
	free(files.list);
	if (!err && copies < COPIES)
		err = kb_store_fail(-ENOENT, "a copy of the ledger is missing in %s/" KB_KEY_STATE,
				    store->location);
	if (!kb_run_is_lost(store, err))
		return err ? kb_archive_refuse(err) : KB_OK;
	if (is_outdated(store, ledger->generation))
		return KB_OK;
	return kb_fail(err, HINT_COPY, "%s", kb_store_error());
}

void kb_ledger_free(struct kb_ledger *ledger)
{
	kb_ledger_clear(ledger);
	json_decref(ledger->backups);
	if (ledger->store)
		ledger->store->ops->close(ledger->store);
	*ledger = (struct kb_ledger) { 0 };
}
