// SPDX-License-Identifier: GPL-2.0-or-later
/* The marks of a node; see owner_mark.h. */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <unistd.h>

#include "backup/format/values.h"
#include "common/file.h"
#include "common/replace.h"
#include "kbroker.h"
#include "node/daemon.h"
#include "tier/index.h"
#include "tier/json_file.h"
#include "tier/owner_mark.h"

/* The module and Kafka ignore the files of a broker that they do not know. */
#define MARK_FILE	"remote-storage-mark"
#define MARK_BYTES_MAX	4096
#define MACHINE_FILE	"/sys/class/dmi/id/product_uuid"
#define BOOT_FILE	"/proc/sys/kernel/random/boot_id"

static const char *const part_names[KB_MARK_PARTS] = { "inode", "birth", "machine" };

static void hash(const void *data, size_t len, char text[KB_DIGEST_TEXT_SIZE])
{
	uint8_t digest[KB_DIGEST_LEN];

	kb_digest(data, len, digest);
	kb_hex_print(digest, sizeof(digest), text);
}

int kb_mark_random(char text[KB_TIER_NAME_SIZE])
{
	uint8_t bytes[12];

	if (getrandom(bytes, sizeof(bytes), 0) != sizeof(bytes))
		return kb_store_fail(-errno, "cannot get random bytes: %s", strerror(errno));
	kb_hex_print(bytes, sizeof(bytes), text);
	return 0;
}

/* A container and its volume can move to another machine. */
static bool is_in_container(void)
{
	return getenv("container") || getenv("KUBERNETES_SERVICE_HOST") ||
	       !access("/.dockerenv", F_OK) || !access("/run/.containerenv", F_OK);
}

/* In kbroker-serve, each start is a boot, so the host describes its own. */
static void identify_mount(const struct statx *st, struct kb_mark *mark)
{
	const char *given = getenv("KBROKER_TIER_BOOT");
	char *boot, *text;
	size_t len;

	boot = given && *given ? kb_strdup(given) : kt_file_read(BOOT_FILE, MARK_BYTES_MAX, &len);
	if (!boot)
		return;
	text = kb_asprintf("%s %u:%u %" PRIu64, boot, st->stx_dev_major, st->stx_dev_minor,
			   (uint64_t)st->stx_ino);
	hash(text, strlen(text), mark->mount);
	free(text);
	free(boot);
}

/* In kbroker-serve, a copy of the disk's file has the same directory, so the host identifies it. */
static int identify(const char *dir, struct kb_mark *mark)
{
	const char *given = getenv("KBROKER_TIER_IDENTITY");
	struct statx st;
	char *machine;
	size_t len;

	if (statx(AT_FDCWD, dir, 0, STATX_INO | STATX_BTIME, &st))
		return kb_store_fail(-errno, "cannot examine %s: %s", dir, strerror(errno));
	identify_mount(&st, mark);
	if (given && *given) {
		hash(given, strlen(given), mark->identity[KB_MARK_INODE]);
		return 0;
	}
	hash(&st.stx_ino, sizeof(st.stx_ino), mark->identity[KB_MARK_INODE]);
	if (st.stx_mask & STATX_BTIME)
		hash(&st.stx_btime.tv_sec, sizeof(st.stx_btime.tv_sec),
		     mark->identity[KB_MARK_BIRTH]);
	machine = is_in_container() ? NULL : kt_file_read(MACHINE_FILE, MARK_BYTES_MAX, &len);
	if (machine)
		hash(machine, len, mark->identity[KB_MARK_MACHINE]);
	free(machine);
	return 0;
}

static bool has_identity(const struct kb_mark *mark, const struct kb_mark *now)
{
	for (int i = 0; i < KB_MARK_PARTS; i++)
		if (mark->identity[i][0] && now->identity[i][0] &&
		    strcmp(mark->identity[i], now->identity[i]))
			return false;
	return true;
}

/* A damaged mark counts as none. */
static void decode(const json_t *json, struct kb_mark *mark)
{
	*mark = (struct kb_mark) { 0 };
	kb_json_text(json, "place", mark->place, sizeof(mark->place));
	kb_json_text(json, "mount", mark->mount, sizeof(mark->mount));
	kb_json_text(json, "beat", mark->beat, sizeof(mark->beat));
	mark->time = json_integer_value(json_object_get(json, "time"));
	mark->first_time = json_integer_value(json_object_get(json, "first_time"));
	for (int i = 0; i < KB_MARK_PARTS; i++)
		kb_json_text(json, part_names[i], mark->identity[i], sizeof(mark->identity[i]));
	if (!kb_json_text(json, "term", mark->term, sizeof(mark->term)) ||
	    !kb_json_text(json, "random", mark->random, sizeof(mark->random)) ||
	    !kb_value_number(json_object_get(json, "serial"), 1, INT64_MAX - 1, &mark->serial))
		*mark = (struct kb_mark) { 0 };
}

static json_t *encode(const struct kb_mark *mark)
{
	return json_pack("{s:s, s:I, s:s}", "term", mark->term, "serial", (json_int_t)mark->serial,
			 "random", mark->random);
}

/* The path is that of the process that has started the broker, which may be in a container. */
static int check_dir(const struct kb_broker_view *broker)
{
	char id[sizeof(broker->directory_id)];

	kb_read_key(broker->dir, "meta.properties", "directory.id", id, sizeof(id));
	if (!strcmp(id, broker->directory_id))
		return 0;
	return kb_store_fail(-EACCES, "cannot read the broker's directory %s; %s", broker->dir,
			     "run this as root, where that directory is mounted");
}

int kb_mark_load(const struct kb_broker_view *broker, struct kb_mark *mark)
{
	char *path, *text;
	json_t *json;
	size_t len;
	int err = check_dir(broker);

	if (err)
		return err;
	path = kb_asprintf("%s/" MARK_FILE, broker->dir);
	text = kt_file_read(path, MARK_BYTES_MAX, &len);
	if (!text && errno != ENOENT && errno != EFBIG)
		err = kb_store_fail(-errno, "cannot read %s: %s", path, strerror(errno));
	json = text ? json_loadb(text, len, 0, NULL) : NULL;
	decode(json, mark);
	json_decref(json);
	free(text);
	free(path);
	return err;
}

static int save(const struct kb_broker_view *broker, const struct kb_mark *mark)
{
	char *path = kb_asprintf("%s/" MARK_FILE, broker->dir);
	json_t *json = encode(mark);
	FILE *file;
	int err;

	json_object_set_new(json, "time", json_integer(mark->time));
	json_object_set_new(json, "first_time", json_integer(mark->first_time));
	json_object_set_new(json, "place", json_string(mark->place));
	json_object_set_new(json, "mount", json_string(mark->mount));
	for (int i = 0; i < KB_MARK_PARTS; i++)
		json_object_set_new(json, part_names[i], json_string(mark->identity[i]));
	file = kt_replace_begin(path, 0600);
	err = -kt_replace_end(file, path, file && !json_dumpf(json, file, JSON_COMPACT) &&
			      fputc('\n', file) != EOF, KT_SYNC_ALL);
	if (err)
		kb_store_fail(err, "cannot write %s: %s", path, strerror(-err));
	json_decref(json);
	free(path);
	return err;
}

bool kb_mark_is_of(const struct kb_mark *mark, const struct kb_store *store)
{
	char place[KB_DIGEST_TEXT_SIZE];

	hash(store->location, strlen(store->location), place);
	return !strcmp(mark->place, place);
}

static char *key_of(const struct kb_broker_view *broker, char key[KB_TIER_KEY_SIZE])
{
	snprintf(key, KB_TIER_KEY_SIZE, KB_TIER_NODES "%s", broker->directory_id);
	return key;
}

static int load_stored(struct kb_store *store, const char *key, struct kb_mark *mark)
{
	json_t *json;
	int err = kb_json_file_read(store, key, &json);

	decode(json, mark);
	json_decref(json);
	return err == -ENOENT || err == -EBADMSG ? 0 : err;
}

int kb_marks_load(struct kb_store *store, const struct kb_broker_view *broker, const char *term,
		  struct kb_marks *marks)
{
	char key[KB_TIER_KEY_SIZE];
	int err;

	*marks = (struct kb_marks) { 0 };
	strcpy(marks->here.term, term);
	/* The store comes first, since another process may be renewing the marks. */
	err = load_stored(store, key_of(broker, key), &marks->stored) ?:
	      kb_mark_load(broker, &marks->own) ?: identify(broker->dir, &marks->here);
	marks->own_time = marks->own.time;
	marks->here.time = kb_now_ms();
	marks->here.first_time = marks->own.serial ? marks->own.first_time : marks->here.time;
	if (strcmp(marks->stored.term, term))
		marks->stored = (struct kb_mark) { 0 };
	if (strcmp(marks->own.term, term))
		marks->own = (struct kb_mark) { 0 };
	return err;
}

enum kb_marks_verdict kb_marks_judge(const struct kb_marks *marks)
{
	const struct kb_mark *stored = &marks->stored, *own = &marks->own;

	if (!has_identity(own, &marks->here))
		return KB_MARKS_MOVED;
	if (stored->serial > own->serial ||
	    (stored->serial == own->serial && strcmp(stored->random, own->random)))
		return KB_MARKS_OVERTAKEN;
	if (!own->serial || (own->mount[0] && !strcmp(own->mount, marks->here.mount)))
		return KB_MARKS_PROVEN;
	return KB_MARKS_UNPROVEN;
}

/* The store's mark must not pass the directory's, but a copy has to see a change. */
static int write_beat(struct kb_store *store, const char *key, const struct kb_mark *own)
{
	char beat[KB_TIER_NAME_SIZE];
	int err = kb_mark_random(beat);
	json_t *json;

	if (err || !own->serial)
		return err;
	json = encode(own);
	json_object_set_new(json, "beat", json_string(beat));
	return kb_json_file_write(store, key, json);
}

/*
 * If the store lags, it only catches up. Otherwise a copy that cannot write there for a time would
 * count past the original.
 */
int kb_marks_renew(struct kb_store *store, const struct kb_broker_view *broker,
		   const struct kb_marks *marks)
{
	bool lags = marks->stored.serial < marks->own.serial;
	struct kb_mark next = marks->here;
	char key[KB_TIER_KEY_SIZE];
	int err;

	key_of(broker, key);
	next.serial = marks->own.serial + !lags;
	strcpy(next.random, marks->own.random);
	hash(store->location, strlen(store->location), next.place);
	err = (lags ? 0 : kb_mark_random(next.random)) ?: save(broker, &next);
	/* Uploads are the way out of a full disk. */
	if (err == -ENOSPC || err == -EDQUOT)
		return write_beat(store, key, &marks->own);
	return err ?: kb_json_file_write(store, key, encode(&next));
}
