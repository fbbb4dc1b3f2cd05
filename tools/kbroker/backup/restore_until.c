// SPDX-License-Identifier: GPL-2.0-only
/*
 * The state at the time of --until. The last backup before that time has the topics, their settings and their log
 * starts, which a later accident has not touched. The next backup adds the records that came in between.
 */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "backup/restoring.h"
#include "backup/tree.h"
#include "kbroker.h"

static bool begins_before(const struct kb_saved_partition *part, int64_t until)
{
	size_t i;

	for (i = 0; i < part->count && !part->runs[i].records; i++)
		;
	return i < part->count && part->runs[i].oldest < until;
}

/* The first object that is appended can overlap the last ones of @part, as after a merge. */
static void continue_partition(struct kb_saved_partition *part, const struct kb_saved_partition *next, bool compacted)
{
	size_t i;

	if (next->end < part->end || (compacted && next->end > part->end))
		return;
	if (next->start <= part->end)
		part->covered = next->withheld ? next->end : INT64_MAX;
	for (i = kb_partition_find_run(next, part->end); i < next->count; i++)
		kb_partition_add_run(part, &next->runs[i]);
	part->end = next->end;
}

static void continue_topic(struct kb_saved_topic *saved, const struct kb_saved_topic *next, int64_t until)
{
	bool compacted = kb_saved_topic_compacted(saved) || kb_saved_topic_compacted(next), grown = false;
	int32_t p;

	for (p = saved->topic.partitions; p < next->topic.partitions; p++)
		grown |= begins_before(&next->parts[p], until);
	if (grown) {
		saved->parts = kb_realloc(saved->parts, next->topic.partitions * sizeof(*saved->parts));
		while (saved->topic.partitions < next->topic.partitions)
			saved->parts[saved->topic.partitions++] = (struct kb_saved_partition) { 0 };
	}
	for (p = 0; p < saved->topic.partitions && p < next->topic.partitions; p++) {
		continue_partition(&saved->parts[p], &next->parts[p], compacted);
		if (next->lacks && saved->parts[p].covered > saved->parts[p].end)
			saved->parts[p].covered = saved->parts[p].end;
	}
	/* What is still missing shows in @covered. */
	free(saved->lacks);
	saved->lacks = NULL;
}

static bool names_topic(const json_t *setting, enum kb_setting_kind kind, const char *topic)
{
	const char *name = json_string_value(json_object_get(setting, kind == KB_SETTING_ACL ? "name" : "topic"));

	return name && !strcmp(name, topic) && (kind != KB_SETTING_ACL || kb_acl_covers(setting, topic));
}

static void replace_settings(json_t *settings, const json_t *later, enum kb_setting_kind kind, const char *topic)
{
	json_t *setting;
	size_t i;

	for (i = json_array_size(settings); kind != KB_SETTING_ACL && i--;)
		if (names_topic(json_array_get(settings, i), kind, topic))
			json_array_remove(settings, i);
	json_array_foreach(later, i, setting)
		if (names_topic(setting, kind, topic))
			json_array_append(settings, setting);
}

static int compare_topics(const void *a, const void *b)
{
	return strcmp(((const struct kb_saved_topic *)a)->topic.name, ((const struct kb_saved_topic *)b)->topic.name);
}

/* A topic that was created between the two backups counts if it has a record from before the time. */
static void add_topic(struct kb_restoring *r, const struct kb_manifest *next, struct kb_saved_topic *later)
{
	static const enum kb_setting_kind kinds[] = { KB_SETTING_ACL, KB_SETTING_OFFSET, KB_SETTING_QUEUE };
	struct kb_manifest *manifest = &r->manifest;
	struct kb_saved_topic *saved = kb_manifest_find(manifest, later->topic.name);
	bool existed = false;
	int32_t p;
	size_t i;

	for (p = 0; p < later->topic.partitions; p++) {
		existed |= begins_before(&later->parts[p], r->until);
		later->parts[p].covered = INT64_MAX;
	}
	if (!existed)
		return;
	for (i = 0; i < ARRAY_SIZE(kinds); i++)
		replace_settings(manifest->settings[kinds[i]], next->settings[kinds[i]], kinds[i], later->topic.name);
	if (saved) {
		kb_warn("topic %s was deleted and created again; '--backup %lld' restores the earlier one",
			saved->topic.name, atoll(manifest->id));
		kb_saved_topic_free(saved);
	}
	*(saved ?: kb_manifest_add_topic(manifest)) = *later;
	*later = (struct kb_saved_topic) { 0 };
	qsort(manifest->topics, manifest->count, sizeof(*manifest->topics), compare_topics);
}

static int take_next(struct kb_restoring *r, size_t index)
{
	struct kb_manifest next;
	int ret = kb_archive_load(&r->archive, index, true, &next);
	size_t t;

	for (t = 0; t < next.count && ret == KB_OK; t++) {
		struct kb_saved_topic *later = &next.topics[t];
		struct kb_saved_topic *saved = kb_manifest_find(&r->manifest, later->topic.name);

		if (!kb_choice_has(&r->choice, later->topic.name))
			continue;
		ret = kb_topic_unfold(r->archive.store, later, r->jobs);
		if (saved && !memcmp(saved->topic.id, later->topic.id, sizeof(saved->topic.id)))
			continue_topic(saved, later, r->until);
		else
			add_topic(r, &next, later);
	}
	kb_manifest_free(&next);
	return ret;
}

int kb_restore_extend(struct kb_restoring *r, const struct kb_history *history, size_t index)
{
	struct kb_manifest *manifest = &r->manifest;
	bool early = manifest->started < r->until;
	size_t t, next;
	int32_t p;

	for (t = 0; t < manifest->count; t++)
		for (p = 0; p < manifest->topics[t].topic.partitions; p++)
			manifest->topics[t].parts[p].covered = early ? manifest->topics[t].parts[p].end : INT64_MAX;
	for (next = index + 1; early && history->list && next < r->archive.count; next++)
		if (kb_history_is_alternative(history, &r->choice, index, next) &&
		    history->list[next].started >= r->until)
			return take_next(r, next);
	return KB_OK;
}

void kb_restore_check_cover(struct kb_restoring *r, const struct kb_restore_target *target)
{
	const struct kb_saved_topic *saved = target->saved;
	bool late = false, deleted = false, emptied = false;
	char time[40];
	int32_t p;

	for (p = 0; p < saved->topic.partitions; p++) {
		late |= target->ends[p] >= saved->parts[p].covered;
		deleted |= saved->parts[p].start > 0;
		emptied |= saved->parts[p].start > 0 && target->ends[p] == saved->parts[p].start;
	}
	kb_human_time(r->manifest.started, time);
	if (late)
		kb_restore_lacks(r, "the records that topic %s may have got between %s and the time of --until: %s",
				 saved->topic.name, time, kb_saved_topic_compacted(saved) ?
				 "it is compacted, so it is restored as that backup has it" : "no backup has them");
	else if (emptied && r->manifest.started >= r->until)
		kb_restore_lacks(r, "the records that topic %s had at the time of --until: they were deleted before %s",
				 saved->topic.name, time);
	else if (deleted && r->manifest.started >= r->until)
		kb_warn("no backup is from before the time of --until, so topic %s begins where it began at %s",
			saved->topic.name, time);
}
