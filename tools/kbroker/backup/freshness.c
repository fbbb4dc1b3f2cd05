// SPDX-License-Identifier: GPL-2.0-only
/* The age of backups; see freshness.h. Each place has a file DIR/BROKER/CHECKSUM.json. */
#include <errno.h>
#include <glob.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "backup/freshness.h"
#include "backup/values.h"
#include "common/replace.h"
#include "device.h"
#include "kbroker.h"
#include "nl.h"

#define DIR		"/var/lib/kbroker-backup"
#define PLACE_MAX	4096

static bool read_place(const char *path, struct kb_fresh_place *place)
{
	json_t *file = json_load_file(path, 0, NULL);

	*place = (struct kb_fresh_place) { .good = json_is_true(json_object_get(file, "good")) };
	if (kb_value_number(json_object_get(file, "since_ms"), 0, INT64_MAX, &place->since_ms) &&
	    kb_value_number(json_object_get(file, "limit_ms"), 0, INT64_MAX, &place->limit_ms))
		place->place = kb_value_text(json_object_get(file, "place"), PLACE_MAX);
	json_decref(file);
	return place->place;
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

void kb_freshness_note(const char *place, int64_t limit_ms, int64_t good_ms)
{
	char *dir = kb_asprintf(DIR "/%s", kb_broker_name()), *path, hex[KB_DIGEST_TEXT_SIZE];
	uint8_t digest[KB_DIGEST_LEN];
	struct kb_fresh_place old;
	size_t len;
	bool known;
	int err = 0;

	/* A URL with credentials is refused later, and must not be shown. */
	if (strstr(place, "://") && strpbrk(place, "@?"))
		place = "a URL with credentials";
	for (len = strlen(place); len > 1 && place[len - 1] == '/'; len--)
		;
	kb_digest(place, len, digest);
	path = kb_asprintf("%s/%s.json", dir, kb_hex_print(digest, 8, hex));
	known = read_place(path, &old);
	if (known || limit_ms) {
		json_t *content = json_pack("{s:o, s:I, s:I, s:b}", "place", kb_value_from_text(place),
					    "since_ms", (json_int_t)(good_ms ?: known ? old.since_ms : kb_now_ms()),
					    "limit_ms", (json_int_t)(limit_ms ?: old.limit_ms),
					    "good", good_ms || (known && old.good));

		err = write_place(dir, path, content);
		json_decref(content);
	}
	if (err)
		kb_warn("cannot write %s: %s; the age of the backups is not watched", path, strerror(err));
	free(old.place);
	free(path);
	free(dir);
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

		if (!read_place(files.gl_pathv[i], place))
			continue;
		place->path = kb_strdup(files.gl_pathv[i]);
		kb_disarm(place->place);
		all->count++;
	}
	qsort(all->list, all->count, sizeof(*all->list), compare_ages);
	globfree(&files);
	free(pattern);
}

void kb_freshness_free(struct kb_freshness *all)
{
	while (all->count--) {
		free(all->list[all->count].path);
		free(all->list[all->count].place);
	}
	free(all->list);
	*all = (struct kb_freshness) { 0 };
}
