// SPDX-License-Identifier: GPL-2.0-or-later
/* The objects of a backup one after the other; see browse.h. */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "backup/browse.h"
#include "backup/choose_backup.h"
#include "backup/format/tree.h"
#include "backup/tiered.h"
#include "kbroker.h"

/**
 * struct browsing - state of the walk
 * @archive: the store
 * @listings: the tiers that the backup refers to
 * @buffer: an object
 * @partition: --partition, or -1
 * @from: as for kb_backup_browse()
 * @visit: the caller's callback
 * @arg: its argument
 * @found: the options have chosen a partition
 * @failed: an object could not be read
 */
struct browsing {
	struct kb_archive archive;
	struct kb_listings listings;
	struct kb_buffer buffer;
	int64_t partition;
	int64_t from;
	bool (*visit)(void *arg, const struct kb_browsed *object);
	void *arg;
	bool found;
	bool failed;
};

bool kb_is_backup_place(const char *place)
{
	char *path = kb_asprintf("%s/" KB_KEY_MANIFESTS, place);
	struct stat st;
	bool is = !stat(path, &st) || (strstr(place, "://") && stat(place, &st));

	free(path);
	return is;
}

bool kb_browse_opts_given(void)
{
	return kb_opt_has("backup") || kb_opt_has("topic") || kb_opt_has("partition");
}

static bool is_chosen(const char *topic)
{
	const char *pattern;
	size_t i;

	for (i = 0; (pattern = kb_opt_nth("topic", i)); i++)
		if (kb_name_matches(pattern, topic))
			return true;
	return !i;
}

/* Returns whether the walk goes on. */
static bool browse_partition(struct browsing *b, const struct kb_saved_topic *saved, int32_t index)
{
	const struct kb_saved_partition *part = &saved->parts[index];
	struct kb_store *store = b->archive.store;
	bool more = true;
	size_t i;

	b->found = true;
	for (i = kb_partition_find_run(part, b->from); i < part->count && more; i++) {
		const struct kb_run *run = &part->runs[i];
		/* The backup's first own object can begin among the tier's. */
		int64_t start = i && part->runs[i - 1].tier ? part->runs[i - 1].end : part->start;
		char key[KB_KEY_SIZE], *path;
		int err = kb_run_read(store, kb_run_key(saved, index, run, key), run, &b->buffer);

		if (err) {
			kb_fail(err, NULL,
				"cannot print offsets %" PRId64 " to %" PRId64 " of %s partition %" PRId32 ": %s",
				run->first, run->end - 1, saved->topic.name, index, kb_store_error());
			b->failed = true;
			more = kb_run_is_lost(store, err);
			continue;
		}
		path = kb_asprintf("%s/%s", store->location, key);
		more = b->visit(b->arg, &(struct kb_browsed) {
			path, saved->topic.name, index, start, b->buffer.data, run->bytes,
		});
		free(path);
	}
	return more;
}

static int browse(struct browsing *b, struct kb_manifest *manifest)
{
	bool more = true;
	int32_t p;
	size_t t;

	for (t = 0; t < manifest->count && more; t++) {
		struct kb_saved_topic *saved = &manifest->topics[t];

		if (!is_chosen(saved->topic.name))
			continue;
		if (kb_topic_unfold(b->archive.store, saved, 1) ||
		    kb_topic_add_tier(&b->listings, b->archive.store, saved, 1))
			return KB_REFUSED;
		if (saved->lacks) {
			kb_fail(ENODATA, NULL, "backup %s lacks %s", manifest->id, saved->lacks);
			b->failed = true;
		}
		for (p = 0; p < saved->topic.partitions && more; p++)
			if (b->partition < 0 || b->partition == p)
				more = browse_partition(b, saved, p);
	}
	if (!b->found && (kb_opt_has("topic") || b->partition >= 0))
		return kb_fail(ENOENT, "'kbroker backup list --backup ID' shows the topics of a backup",
			       "backup %s has no such topic or partition", manifest->id);
	return b->failed ? KB_REFUSED : KB_OK;
}

int kb_backup_browse(const char *place, int64_t from, bool (*visit)(void *arg, const struct kb_browsed *object),
		     void *arg)
{
	struct browsing b = {
		.listings = KB_LISTINGS_INIT, .partition = -1, .from = from, .visit = visit,
		.arg = arg,
	};
	const char *id = kb_opt_get("backup"), *pattern;
	struct kb_manifest manifest = { 0 };
	struct kb_backups backups = { 0 };
	struct kb_choice choice = { 0 };
	int ret = KB_OK;
	size_t index;

	while (ret == KB_OK && (pattern = kb_opt_nth("topic", choice.count)))
		ret = kb_choice_add(&choice, pattern);
	ret = ret ?: kb_opt_s64("partition", 0, KBROKER_PARTITION_MAX, &b.partition) ?:
	      kb_archive_open(place, KB_NEEDS_BACKUP, &b.archive);
	if (ret != KB_OK) {
		free(choice.patterns);
		return ret;
	}
	ret = id ? kb_archive_find(&b.archive, id, &index) :
	      kb_backups_load(&b.archive, &backups) ?:
	      kb_choose_backup(&backups, &choice, KB_UNTIL_NONE, &index);
	ret = ret ?: kb_archive_load(&b.archive, index, true, &manifest) ?: browse(&b, &manifest);
	kb_backups_free(&backups);
	free(choice.patterns);
	kb_manifest_free(&manifest);
	kb_listings_clear(&b.listings);
	kb_archive_close(&b.archive);
	free(b.buffer.data);
	return ret;
}
