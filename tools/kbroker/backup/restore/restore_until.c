// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The state at the time of --until. The last backup before that time has the topics, their settings and their log
 * starts, which a later accident has not touched. The next backup adds the records that came in between, and
 * so do further ones up to the first that is not partial.
 */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "backup/format/batches.h"
#include "backup/format/tree.h"
#include "backup/restore/restoring.h"
#include "codec/batch.h"

static bool begins_before(const struct kb_saved_partition *part, int64_t until)
{
	size_t i;

	for (i = 0; i < part->count && !part->runs[i].records; i++)
		;
	/* A tier does not tell the time of its first record. */
	return i < part->count && (part->runs[i].tier || part->runs[i].oldest < until);
}

/* Whether the log was cut and written again between the two backups, as far as the objects can be read */
static bool was_replaced(const struct kb_tree *next, const struct kb_saved_partition *part)
{
	const struct kb_saved_partition *later = &next->saved->parts[next->index];
	size_t i = kb_partition_find_run(later, part->last_batch), at;
	struct kb_buffer buffer = { 0 };
	const struct kb_run *run;
	struct kbr_batch batch;
	char key[KB_KEY_SIZE];
	bool same = false;
	int err;

	if (!part->count || part->last_batch < later->start)
		return false;
	if (i == later->count)
		return true;
	run = &later->runs[i];
	if (!memcmp(run->digest, part->runs[part->count - 1].digest, KB_DIGEST_LEN))
		return false;
	err = kb_run_read(next->store, kb_run_key(next->saved, next->index, run, key), run, &buffer);
	for (at = 0; !err && at < run->bytes; at += batch.size) {
		kbr_batch_decode(&batch, buffer.data + at, run->bytes - at);
		if (batch.base_offset == part->last_batch)
			same = kb_header_has_digest(buffer.data + at, part->last_header);
	}
	free(buffer.data);
	return !err && !same;
}

static bool ends_before(const struct kb_saved_partition *part, int64_t until)
{
	size_t i;

	for (i = 0; i < part->count; i++)
		if (part->runs[i].newest >= until)
			return false;
	return true;
}

/*
 * The first object that is appended can overlap the last ones of @part, as after a merge. A compacted partition
 * cannot be cut, but the next backup has its state if nothing was written or deleted after the time.
 */
static void continue_partition(struct kb_saved_partition *part, const struct kb_tree *tree, bool compacted,
			       int64_t until)
{
	const struct kb_saved_partition *next = &tree->saved->parts[tree->index];
	int64_t from = part->end;
	size_t i;

	if (compacted && next->end > part->end && next->start == part->start && ends_before(next, until)) {
		part->count = 0;
		from = part->start;
	} else if (next->end < part->end || (compacted ? next->end > part->end : was_replaced(tree, part))) {
		return;
	}
	if (next->start <= part->end)
		part->covered = next->withheld ? next->end : INT64_MAX;
	for (i = kb_partition_find_run(next, from); i < next->count; i++)
		kb_partition_add_run(part, &next->runs[i]);
	part->end = next->end;
}

static void continue_topic(const struct kb_restoring *r, struct kb_saved_topic *saved,
			   const struct kb_saved_topic *next)
{
	bool compacted = kb_saved_topic_compacted(saved) || kb_saved_topic_compacted(next), grown = false;
	int32_t p;

	for (p = saved->topic.partitions; p < next->topic.partitions; p++)
		grown |= begins_before(&next->parts[p], r->until);
	if (grown) {
		saved->parts = kb_realloc(saved->parts, next->topic.partitions * sizeof(*saved->parts));
		while (saved->topic.partitions < next->topic.partitions)
			saved->parts[saved->topic.partitions++] = (struct kb_saved_partition) { 0 };
	}
	for (p = 0; p < saved->topic.partitions && p < next->topic.partitions; p++) {
		if (saved->parts[p].covered != saved->parts[p].end)
			continue;
		continue_partition(&saved->parts[p], &(struct kb_tree) { r->archive.store, next, p }, compacted,
				   r->until);
		if (next->lacks && saved->parts[p].covered > saved->parts[p].end)
			saved->parts[p].covered = saved->parts[p].end;
	}
	/* The field @covered of each partition now shows whether records are missing. */
	free(saved->lacks);
	saved->lacks = NULL;
}

static bool names_topic(const json_t *offset, const char *topic)
{
	return !strcmp(json_string_value(json_object_get(offset, "topic")) ?: "", topic);
}

static void replace_offsets(json_t *offsets, const json_t *later, const char *topic)
{
	json_t *offset;
	size_t i;

	for (i = json_array_size(offsets); i--;)
		if (names_topic(json_array_get(offsets, i), topic))
			json_array_remove(offsets, i);
	json_array_foreach(later, i, offset)
		if (names_topic(offset, topic))
			json_array_append(offsets, offset);
}

static bool has_authorizer(const struct kb_config_list *configs)
{
	const struct kb_config *authorizer = kb_config_list_find(configs, KB_AUTHORIZER);

	return authorizer && *authorizer->value;
}

/* The topic is protected as in the next backup. A pattern that is new there would also change other topics. */
static void add_protection(struct kb_restoring *r, const struct kb_manifest *next, const char *topic)
{
	json_t *acls = r->manifest.settings[KB_SETTING_ACL], *acl;
	size_t i, known;

	if (has_authorizer(&next->broker_configs) && !has_authorizer(&r->manifest.broker_configs) &&
	    !has_authorizer(&r->broker_info.configs))
		kb_restore_lacks(r,
				 "the protection of topic %s: ACLs were enabled after backup %lld, and are disabled here",
				 topic, atoll(r->manifest.id));
	json_array_foreach(next->settings[KB_SETTING_ACL], i, acl) {
		if (!kb_acl_covers(acl, topic))
			continue;
		for (known = 0; known < json_array_size(acls) && !json_equal(acl, json_array_get(acls, known));)
			known++;
		if (known == json_array_size(acls))
			json_array_append_new(acls, kb_acl_for_topic(acl, topic));
	}
}

static int compare_topics(const void *a, const void *b)
{
	return strcmp(((const struct kb_saved_topic *)a)->topic.name, ((const struct kb_saved_topic *)b)->topic.name);
}

/* A topic that was created between the two backups counts if it has a record from before the time. */
static void add_topic(struct kb_restoring *r, const struct kb_manifest *next, struct kb_saved_topic *later)
{
	struct kb_manifest *manifest = &r->manifest;
	struct kb_saved_topic *saved = kb_manifest_find(manifest, later->topic.name);
	bool existed = false, trimmed = false;
	int32_t p;
	int kind;

	for (p = 0; p < later->topic.partitions; p++) {
		struct kb_saved_partition *part = &later->parts[p];

		existed |= begins_before(part, r->until);
		trimmed |= part->start > 0;
		part->covered = part->withheld || later->lacks ? part->end : INT64_MAX;
	}
	if (trimmed)
		kb_restore_lacks(r, "the first records of topic %s: they were deleted before any backup had them",
				 later->topic.name);
	if (!existed)
		return;
	add_protection(r, next, later->topic.name);
	for (kind = KB_SETTING_OFFSET; kind <= KB_SETTING_QUEUE; kind++)
		replace_offsets(manifest->settings[kind], next->settings[kind], later->topic.name);
	if (saved) {
		kb_remark("topic %s was created again before that time, so it comes from backup %s", saved->topic.name,
			  next->id);
		kb_saved_topic_free(saved);
	}
	*(saved ?: kb_manifest_add_topic(manifest)) = *later;
	*later = (struct kb_saved_topic) { 0 };
	qsort(manifest->topics, manifest->count, sizeof(*manifest->topics), compare_topics);
}

/* Only the @first backup after the time shows which topics there were. */
static int take_next(struct kb_restoring *r, size_t index, bool first)
{
	struct kb_manifest next;
	int ret = kb_archive_load(&r->archive, index, true, &next);
	size_t t;

	for (t = 0; t < next.count && ret == KB_OK; t++) {
		struct kb_saved_topic *later = &next.topics[t];
		struct kb_saved_topic *saved = kb_manifest_find(&r->manifest, later->topic.name);

		if (!kb_choice_has(&r->choice, later->topic.name))
			continue;
		ret = kb_topic_unfold(r->archive.store, later, r->jobs) ?:
		      kb_topic_add_tier(&r->listings, r->archive.store, later, r->jobs);
		if (saved && !memcmp(saved->topic.id, later->topic.id, sizeof(saved->topic.id)))
			continue_topic(r, saved, later);
		else if (first)
			add_topic(r, &next, later);
	}
	kb_manifest_free(&next);
	return ret;
}

int kb_restore_extend(struct kb_restoring *r, const struct kb_backups *backups, size_t index)
{
	struct kb_manifest *manifest = &r->manifest;
	bool early = manifest->started < r->until, first = true;
	struct kb_saved_partition *part;
	size_t t, i;

	for (t = 0; t < manifest->count; t++) {
		const struct kb_saved_topic *saved = &manifest->topics[t];

		for (part = saved->parts; part < saved->parts + saved->topic.partitions; part++) {
			part->settled = manifest->finished < r->until ? part->end : 0;
			part->covered = early ? part->end : INT64_MAX;
		}
	}
	for (i = 0; backups->list && i < r->archive.count; i++) {
		const struct kb_manifest *other = &backups->list[i];

		r->predated |= other->id[0] && other->started < r->until && !strcmp(other->origin, manifest->origin);
		if (!early || i <= index || other->started < r->until ||
		    !kb_is_alternative(backups, &r->choice, index, i))
			continue;
		if (take_next(r, i, first))
			return KB_REFUSED;
		first = false;
		if (!kb_manifest_is_partial(other))
			break;
	}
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
		kb_restore_lacks(r,
				 "the records that topic %s may have received between %s and the time of --until: %s",
				 saved->topic.name, time,
				 kb_saved_topic_compacted(saved) ?
				 "it is compacted, so it is restored as that backup has it" :
				 "no backup continues that one");
	else if ((emptied || (deleted && r->predated)) && r->manifest.started >= r->until)
		kb_restore_lacks(r, "records that topic %s had at the time of --until: they were deleted before %s",
				 saved->topic.name, time);
	else if (deleted && r->manifest.started >= r->until)
		kb_warn("no backup is older than the time of --until, so topic %s starts at the log start offsets of %s",
			saved->topic.name,
			time);
}
