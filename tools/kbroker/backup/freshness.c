// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The age of backups; see freshness.h. Each place has a file DIR/BROKER/CHECKSUM.json, and one that
 * ends in .losses while its history has unacknowledged losses. A file that ends in .history has the
 * options of its history. It is renamed to .all.losses when that history is gone.
 */
#include <errno.h>
#include <glob.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "backup/format/values.h"
#include "backup/freshness.h"
#include "common/replace.h"
#include "kbroker.h"
#include "kernel/device.h"
#include "kernel/hold.h"
#include "kernel/nl.h"

#define DIR		"/var/lib/kbroker-backup"
#define PLACE_MAX	4096
#define HISTORY		"history"
#define GONE		"all.losses"
#define HOUR_MS		3600000

static json_t *checksum_of(const json_t *content)
{
	char *text = json_dumps(content, JSON_COMPACT | JSON_SORT_KEYS), hex[KB_DIGEST_TEXT_SIZE];
	uint8_t digest[KB_DIGEST_LEN];

	if (!text)
		abort();
	kb_digest(text, strlen(text), digest);
	free(text);
	return json_string(kb_hex_print(digest, 8, hex));
}

/* A note without a checksum counts as intact. */
static bool is_intact(json_t *file)
{
	json_t *stored = json_incref(json_object_get(file, "checksum")), *right;
	bool intact;

	if (!stored)
		return true;
	json_object_del(file, "checksum");
	right = checksum_of(file);
	intact = json_equal(stored, right);
	json_decref(stored);
	json_decref(right);
	return intact;
}

static int64_t time_in(const json_t *file, const char *name)
{
	int64_t ms;

	return kb_value_number(json_object_get(file, name), 0, INT64_MAX, &ms) ? ms : 0;
}

/* Returns as kb_fresh_place_load() does. */
static int read_place(const char *path, struct kb_fresh_place *place)
{
	json_t *file = json_load_file(path, 0, NULL);

	*place = (struct kb_fresh_place) { kb_strdup(path) };
	if (is_intact(file))
		place->place = kb_value_text(json_object_get(file, "place"), PLACE_MAX);
	if (place->place) {
		place->since_ms = time_in(file, "since_ms");
		place->limit_ms = time_in(file, "limit_ms");
		place->lost_ms = time_in(file, "lost_ms");
		place->good = json_is_true(json_object_get(file, "good"));
		place->last = kb_value_text(json_object_get(file, "last"), PLACE_MAX);
		place->mount = kb_value_text(json_object_get(file, "mount"), PLACE_MAX);
	}
	json_decref(file);
	return place->place ? 0 : access(path, F_OK) ? -ENOENT : -EBADMSG;
}

/* Everybody can read it, as "kbroker top" needs no root. */
static int write_place(const char *dir, const char *path, const json_t *content)
{
	char *part = kb_asprintf("%s.%d.part", path, getpid());
	mode_t mask = umask(022);
	FILE *file;
	int err;

	mkdir(DIR, 0755);
	mkdir(dir, 0755);
	file = fopen(part, "we");
	err = kt_replace_end_as(file, part, path, file && !json_dumpf(content, file, 0), KT_SYNC_FILE);
	umask(mask);
	free(part);
	return err;
}

static char *path_of(const char *place, const char *suffix)
{
	char hex[KB_DIGEST_TEXT_SIZE];
	uint8_t digest[KB_DIGEST_LEN];
	size_t len = strlen(place);

	while (len > 1 && place[len - 1] == '/')
		len--;
	kb_digest(place, len, digest);
	return kb_asprintf(DIR "/%s/%s.%s", kb_broker_name(), kb_hex_print(digest, 8, hex), suffix);
}

int kb_fresh_place_load(const char *place, struct kb_fresh_place *note)
{
	char *path;
	int err;

	/* A URL with credentials is refused later, and must not be shown. */
	if (strstr(place, "://") && strpbrk(place, "@?"))
		place = "a URL with credentials";
	path = path_of(place, "json");
	err = read_place(path, note);
	if (err) {
		note->place = kb_strdup(place);
		note->since_ms = kb_now_ms();
	}
	free(path);
	return err;
}

void kb_fresh_place_save(const struct kb_fresh_place *note)
{
	char *dir = kb_asprintf(DIR "/%s", kb_broker_name());
	json_t *content = json_pack("{s:o, s:I, s:o*, s:b, s:o*, s:o*, s:I}",
		"place", kb_value_from_text(note->place), "since_ms", (json_int_t)note->since_ms,
		"limit_ms", note->limit_ms ? json_integer(note->limit_ms) : NULL,
		"good", note->good, "last", note->last ? kb_value_from_text(note->last) : NULL,
		"mount", note->mount ? kb_value_from_text(note->mount) : NULL,
		"lost_ms", (json_int_t)note->lost_ms);
	int err;

	json_object_set_new(content, "checksum", checksum_of(content));
	err = write_place(dir, note->path, content);
	if (err)
		kb_warn_hint("make its directory writable",
			     "cannot write %s: %s; the age of the backups is not monitored",
			     note->path, strerror(err));
	json_decref(content);
	free(dir);
}

void kb_fresh_place_free(struct kb_fresh_place *note)
{
	free(note->path);
	free(note->place);
	free(note->last);
	free(note->mount);
}

static void warn_not_updated(const char *path, int err)
{
	kb_warn_hint("run the command as root",
		     "cannot update %s: %s; 'kbroker top' may be wrong about the history", path,
		     strerror(err));
}

void kb_fresh_set_lossy(const char *place, bool lossy)
{
	char *whole = realpath(place, NULL) ?: kb_strdup(place), *path = path_of(whole, "losses");
	json_t *content = json_pack("{s:o}", "place", kb_value_from_text(whole));
	char *dir = kb_asprintf(DIR "/%s", kb_broker_name());
	int err = 0;

	if (lossy)
		err = write_place(dir, path, content);
	else if (!access(path, F_OK) && unlink(path) && errno != ENOENT)
		err = errno;
	if (err)
		warn_not_updated(path, err);
	json_decref(content);
	free(dir);
	free(path);
	free(whole);
}

static char *history_path(const char *place, const char *suffix)
{
	char *whole = realpath(place, NULL), *path = path_of(whole ?: place, suffix);

	free(whole);
	return path;
}

void kb_fresh_set_history(const char *place, int64_t span_ms, const char *hold)
{
	char *whole = realpath(place, NULL), *path = history_path(place, HISTORY);
	json_t *content = json_pack("{s:o, s:I, s:s*}", "place", kb_value_from_text(whole ?: place),
				    "span_ms", (json_int_t)span_ms, "hold", hold);
	char *dir = kb_asprintf(DIR "/%s", kb_broker_name());
	json_t *old = json_load_file(path, 0, NULL);
	int err = json_equal(old, content) ? 0 : write_place(dir, path, content);

	/* Other users can make backups, but usually cannot write notes. */
	if (err && !geteuid())
		warn_not_updated(path, err);
	json_decref(content);
	json_decref(old);
	free(whole);
	free(path);
	free(dir);
}

bool kb_fresh_has_history(const char *place)
{
	char *path = history_path(place, HISTORY);
	bool has = !access(path, F_OK);

	free(path);
	return has;
}

void kb_fresh_set_gone(const char *place)
{
	char *from = history_path(place, HISTORY), *to = history_path(place, GONE);

	if (!rename(from, to))
		kb_fresh_set_lossy(place, false);
	else if (errno != ENOENT)
		warn_not_updated(to, errno);
	free(from);
	free(to);
}

/* A new history cannot take a hold that has positions. */
static char *how_to_begin(const char *path)
{
	json_t *file = json_load_file(path, 0, NULL);
	char *hold = kb_value_text(json_object_get(file, "hold"), PLACE_MAX), *text;
	int64_t ms = time_in(file, "span_ms"), hours = (ms - 1) / HOUR_MS + 1;
	char span[24] = "SPAN";

	if (ms)
		snprintf(span, sizeof(span), "%" PRId64 "%c", hours % 24 ? hours : hours / 24,
			 hours % 24 ? 'h' : 'd');
	if (hold)
		text = kb_asprintf("'--keep-history %s --hold %s' after '%s%s'", span, hold,
				   "kbroker group delete " KB_HOLD_BACKUP, hold);
	else
		text = kb_asprintf("'--keep-history %s'", span);
	json_decref(file);
	free(hold);
	return kb_disarm(text);
}

bool kb_fresh_warn_gone(const char *place)
{
	char *path = history_path(place, GONE), *how = how_to_begin(path);
	bool gone = !access(path, F_OK);

	if (gone && kb_fresh_has_history(place))
		kb_warn_hint("to accept the loss, run 'kbroker backup acknowledge' on this machine",
			     "%s has lost an earlier history", place);
	else if (gone)
		kb_warn_hint("alternatively, restore the destination; "
			     "afterwards, run 'kbroker backup acknowledge'",
			     "%s has lost its history; to begin a new one, back up with %s", place,
			     how);
	free(path);
	free(how);
	return gone;
}

int kb_fresh_accept_gone(const char *place, bool ended)
{
	int count = 0, i;

	for (i = 0; i < 1 + ended && count >= 0; i++) {
		char *path = history_path(place, i ? HISTORY : GONE);

		if (!access(path, F_OK))
			count = unlink(path) ? -1 : count + 1;
		if (count < 0)
			warn_not_updated(path, errno);
		free(path);
	}
	return count;
}

/* A damaged note still shows that there are losses. */
static void read_lossy(const char *broker, struct kb_freshness *all)
{
	char *pattern = kb_asprintf(DIR "/%s/*.losses", broker);
	glob_t files = { 0 };

	glob(pattern, 0, NULL, &files);
	all->lossy = kb_alloc(files.gl_pathc * sizeof(*all->lossy));
	for (; all->lossy_count < files.gl_pathc; all->lossy_count++) {
		struct kb_fresh_place *note = &all->lossy[all->lossy_count];

		if (read_place(files.gl_pathv[all->lossy_count], note))
			note->place = kb_strdup("PLACE");
		kb_disarm(note->place);
	}
	globfree(&files);
	free(pattern);
}

static int compare_ages(const void *a, const void *b)
{
	const struct kb_fresh_place *left = a, *right = b;

	return (left->since_ms > right->since_ms) - (left->since_ms < right->since_ms);
}

void kb_freshness_read(const char *broker, struct kb_freshness *all)
{
	char *pattern = kb_asprintf(DIR "/%s/*.json", broker);
	glob_t files = { 0 };
	size_t i;

	glob(pattern, 0, NULL, &files);
	*all = (struct kb_freshness) { kb_alloc(files.gl_pathc * sizeof(*all->list)) };
	for (i = 0; i < files.gl_pathc; i++) {
		struct kb_fresh_place *place = &all->list[all->count];

		if (read_place(files.gl_pathv[i], place) == -EBADMSG && !all->damaged)
			all->damaged = kb_strdup(place->path);
		if (!place->limit_ms) {
			kb_fresh_place_free(place);
			continue;
		}
		kb_disarm(place->place);
		all->count++;
	}
	qsort(all->list, all->count, sizeof(*all->list), compare_ages);
	read_lossy(broker, all);
	globfree(&files);
	free(pattern);
}

void kb_freshness_free(struct kb_freshness *all)
{
	while (all->count--)
		kb_fresh_place_free(&all->list[all->count]);
	while (all->lossy_count--)
		kb_fresh_place_free(&all->lossy[all->lossy_count]);
	free(all->lossy);
	free(all->damaged);
	free(all->list);
	*all = (struct kb_freshness) { 0 };
}
