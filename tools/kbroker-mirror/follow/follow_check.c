// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Checks that the source's log is still the one that the mirror has copied.
 *
 * Suppose that the mirror has offsets 0 to 999, and the source's topic is recreated and refilled up
 * to offset 1499. A fetch at offset 1000 succeeds. Without a check, the mirror would join two
 * unrelated logs. When retention at the source later moved the log start to 1000, the mirror would
 * also delete the only remaining copy of the old records.
 *
 * So whenever a partition starts fetching, it first fetches the source's record at the offset of
 * the last local one, 999, and compares their hashes. If compaction may have removed that record at
 * the source, the check steps back until both sides have a record at the same offset.
 *
 * That is not enough if the topic is recreated and refilled between two fetches. The mirror then
 * copies offsets 1000 to 1499 from the new topic, so its last record matches. It therefore also
 * remembers an earlier record, the anchor, and compares that every ANCHOR_MS and whenever the
 * partition is doubted. An anchor at offset 900 reveals the new topic. A usable anchor is replaced
 * by the last record only after that comparison.
 *
 * The code uses these terms:
 *
 * - A survey is the periodic query of the source's topics and of their start and end offsets.
 * - The notes are numbers that the mirror saves in a local file for its next start (notes.h).
 * - A partition is doubted after the source lacked it, had a shorter or different log, or showed a
 *   new topic id. Compaction then no longer excuses a missing last record. A check that passes ends
 *   this.
 * - A partition is watched if, since its last check, every survey came on time and showed no offset
 *   that went back. The mirror then assumes that the topic was not recreated.
 * - Local records are kept if no check can reach them, because the source has none of their
 *   offsets. They may be all that is left of an earlier topic. must_keep() has the exceptions.
 *
 * These invariants hold:
 *
 * - A partition copies records only after a check has passed. If the logs differ, it stops copying
 *   and leaves the local log as it is.
 * - A log start that a survey reports removes local records only after a check has passed that
 *   began after that survey.
 * - The mirror removes no records from a partition while it has kept records.
 */
#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "kbroker-mirror/follow/follow.h"
#include "kbroker-mirror/local.h"
#include "kbroker-mirror/offsets.h"
#include "kbroker.h"

/* The first step back, and the factor of each further one */
#define BACK_STEP	32
/* Retry interval of a partition that has stopped because a local group would skip records */
#define GROUP_MS	5000
#define ANCHOR_MS	(5 * 60 * 1000)

void kb_part_doubt(struct kb_follow_part *part, bool doubted)
{
	part->doubted = doubted;
	kb_part_note(part, KB_NOTE_DOUBTED, doubted ? 1 : -1);
}

void kb_part_differs(struct kb_follow_part *part, int64_t offset)
{
	part->state = KB_PART_DIVERGED;
	kb_part_doubt(part, true);
	kb_part_trouble(part,
			"the source's log differs at offset %" PRId64
			": it was recreated, or lost records" KB_COPY_AGAIN,
			offset, part->topic->name);
}

void kb_part_is_shorter(struct kb_follow_part *part, int64_t end)
{
	kb_part_halt(part);
	kb_part_doubt(part, true);
	kb_part_trouble(part, "the source's log ends at offset %" PRId64 ", before the mirror's at %" PRId64
			": it was recreated, or lost records" KB_COPY_AGAIN,
			end, part->sink.end, part->topic->name);
}

void kb_part_check_again(struct kb_follow_part *part)
{
	part->state = KB_PART_IDLE;
	part->needs_ms = -1;
}

/* ---- the anchor ---- */

/* An older anchor is as good, so these notes can wait for the next save. */
void kb_part_set_anchor(struct kb_follow_part *part, int64_t offset, uint64_t hash)
{
	struct kb_notes *notes = &part->follow->notes;
	const uint8_t *id = part->topic->id;

	part->anchor = (struct kb_anchor) { offset, hash >> 1, kb_mono_ms() };
	kb_notes_put(notes, kb_notes_key(id, part->index, KB_NOTE_ANCHOR), offset);
	kb_notes_put(notes, kb_notes_key(id, part->index, KB_NOTE_ANCHOR_HASH), part->anchor.hash);
}

static bool has_anchor(const struct kb_follow_part *part)
{
	return part->anchor.offset >= MAX(part->source.start, 0) &&
	       part->anchor.offset < part->newest;
}

bool kb_part_anchor_is_due(const struct kb_follow_part *part)
{
	return has_anchor(part) &&
	       (part->doubted || kb_mono_ms() - part->anchor.set_ms >= ANCHOR_MS);
}

/*
 * @rec is the source's first record at or after the anchor's offset. A missing anchor counts as a
 * difference unless compaction may have removed it. If there is no difference, the last record
 * becomes the anchor, and the check starts again at that record.
 */
static void compare_anchor(struct kb_follow_part *part, const struct kbr_record *rec)
{
	bool found = rec && rec->offset == part->anchor.offset;
	bool changed = found && (int64_t)(kb_record_hash(rec) >> 1) != part->anchor.hash;
	bool vanished = !found && !part->topic->compacted;

	if (changed || vanished) {
		kb_part_differs(part, part->anchor.offset);
		return;
	}
	kb_part_set_anchor(part, part->last, part->last_hash);
	kb_part_check_again(part);
}

/* ---- records that cannot be compared ---- */

static void keep_before(struct kb_follow_part *part, int64_t offset)
{
	const char *name = part->topic->name;

	kb_part_set_kept(part, offset);
	kb_warn("%s/%" PRId32 " keeps its records before offset %" PRId64
		" and its configs, because the source has none of these records to compare; "
		"'kbroker partition delete-records %s %" PRId32 " --offset %" PRId64
		"' deletes them", name, part->index, offset, name, part->index, offset);
}

/*
 * The partition may continue only when the note is on disk. That takes a round, so that one save
 * serves all partitions.
 */
static bool keep(struct kb_follow_part *part)
{
	if (part->kept <= part->last) {
		keep_before(part, part->sink.end);
		kb_part_check_again(part);
		return false;
	}
	if (kb_notes_save(&part->follow->notes))
		return true;
	kb_part_halt(part);
	kb_part_trouble(part, "the mirror cannot save its notes in %s", part->follow->notes.path);
	return false;
}

bool kb_part_keeps_records(struct kb_follow_part *part)
{
	if (part->kept < 0)
		return false;
	if (kb_local_has_record(part->follow->root, part->topic->name, part->index, part->kept))
		return true;
	kb_part_set_kept(part, -1);
	return false;
}

/* Kafka Streams removes the records of these topics as soon as it has read them. */
static bool is_transient(const char *topic)
{
	return kb_name_matches("*-repartition", topic);
}

/*
 * Decides whether to keep the local records when the source's log starts after the last of them.
 *
 * Suppose that the mirror has offsets 0 to 999. If it has watched the source's start move to 1000,
 * the source has removed the records that were copied, and the mirror may remove them too. If the
 * partition was not watched, or the start has jumped to 1200, the source may have a new topic. Such
 * a jump is normal only during a first copy, which reads the records that retention removes next.
 */
static bool must_keep(const struct kb_follow_part *part)
{
	bool suspicious_jump = part->source.start > part->sink.end && !part->first_copy;

	if (part->last < 0 || is_transient(part->topic->name))
		return false;
	return !part->watched || suspicious_jump;
}

/* A partition without notes may have kept the records that the source does not have. */
static void begin_notes(struct kb_follow_part *part)
{
	bool spans_start = part->sink.start < part->source.start &&
			   part->last >= part->source.start;
	const char *name = part->topic->name;

	part->first_copy = part->last < 0;
	kb_part_note(part, KB_NOTE_FIRST, part->first_copy);
	if (spans_start && part->kept < 0 && !is_transient(name) &&
	    kb_local_has_record(part->follow->root, name, part->index, part->source.start))
		keep_before(part, part->source.start);
}

static bool is_gap_needed(struct kb_follow_part *part)
{
	char *group;
	int err = kb_offsets_find_user(part->follow->mirror->name, part->topic->name, part->topic->id, part->index,
				       &group);

	if (!err && !group)
		return false;
	kb_part_halt(part);
	part->needs_ms += GROUP_MS;
	part->position = part->sink.end;
	part->gap = part->source.start - part->sink.end;
	if (group)
		kb_part_trouble(part, "the source removed offsets %" PRId64 " to %" PRId64
				" before they were copied, and group %s would skip them; "
				"delete that group here to continue",
				part->sink.end, part->source.start - 1, group);
	free(group);
	return true;
}

/* The source begins after the local end. True if the partition continues there. */
static bool pass_gap(struct kb_follow_part *part)
{
	bool is_loss = part->last >= 0 || !part->first_copy;
	int64_t first = part->sink.end;
	int err;

	if (part->last >= 0 && part->doubted) {
		kb_part_differs(part, part->last);
		return false;
	}
	if (is_loss && is_gap_needed(part))
		return false;
	if (must_keep(part) && !keep(part))
		return false;
	err = kb_sink_skip(&part->sink, part->source.start) ?: kb_sink_sync(&part->sink);
	if (is_loss && part->sink.end > first) {
		part->lost += part->sink.end - first;
		part->lost_ms = kb_now_ms();
		kb_part_note(part, KB_NOTE_LOST, part->lost);
		kb_part_note(part, KB_NOTE_LOST_MS, part->lost_ms);
		kb_warn("the source removed offsets %" PRId64 " to %" PRId64 " of %s/%" PRId32
			" before they were copied", first, part->sink.end - 1, part->topic->name, part->index);
	}
	if (err)
		kb_part_fail(part, err);
	return !err;
}

/* ---- beginning ---- */

/* Any number of offsets at the end may have no record. */
static int find_last(struct kb_follow_part *part)
{
	int64_t from, to = part->sink.end, step;
	struct kb_reader reader;
	int err;

	part->last = -1;
	if (to == part->sink.start)
		return 0;
	err = kb_reader_open(&reader, part->follow->root, part->topic->name, part->index);
	for (step = 1; !err && part->last < 0 && to > part->sink.start; step *= 2, to = from) {
		from = to - part->sink.start > step ? to - step : part->sink.start;
		for (err = kb_reader_seek(&reader, from, to); !err && reader.rec.offset < to;
		     err = kb_reader_next(&reader)) {
			part->last = reader.rec.offset;
			part->last_hash = kb_record_hash(&reader.rec);
		}
	}
	kb_reader_close(&reader);
	return err;
}

static int open_log(struct kb_follow_part *part)
{
	struct kb_topic_dev dev = { part->topic->name, kb_asprintf("%s/%s", part->follow->root, part->topic->name) };
	int err = part->sink.fd < 0 ? kb_sink_open(&part->sink, &dev, part->index) : kb_sink_resume(&part->sink);

	kb_topic_dev_release(&dev);
	return err ?: find_last(part);
}

static int64_t common_start(const struct kb_follow_part *part)
{
	return MAX(part->source.start, part->sink.start);
}

static int prepare_check(struct kb_follow_part *part)
{
	struct kb_check *check = &part->check;

	kb_reader_close(&check->reader);
	check->began_ms = kb_mono_ms();
	check->start = part->source.start;
	check->matched = false;
	check->from = part->last < 0 ? part->sink.end : MAX(part->last - check->back, common_start(part));
	part->newest = part->last;
	part->anchor.fetching &= has_anchor(part);
	if (part->anchor.fetching)
		check->from = part->anchor.offset;
	if (part->anchor.fetching || check->from >= part->last)
		return 0;
	return kb_reader_open(&check->reader, part->follow->root, part->topic->name, part->index) ?:
	       kb_reader_seek(&check->reader, check->from, part->last);
}

/* Whether the source's log starts after the last local record, or before an empty local log */
static bool lacks_common_record(const struct kb_follow_part *part)
{
	bool starts_earlier = part->source.start < part->sink.start;

	return part->last < part->source.start && (part->last >= 0 || starts_earlier);
}

void kb_part_begin(struct kb_follow_part *part, bool at_once)
{
	int err = open_log(part);

	part->follow->denied |= err == -EPERM;
	if (err) {
		kb_part_fail(part, err);
		return;
	}
	if (!at_once && part->source.end < part->sink.end) {
		kb_part_is_shorter(part, part->source.end);
		return;
	}
	if (kb_part_noted(part, KB_NOTE_FIRST) < 0)
		begin_notes(part);
	part->gap = 0;
	if (part->source.start > part->sink.end && !pass_gap(part))
		return;
	if (part->doubted && lacks_common_record(part)) {
		kb_part_differs(part, part->source.start);
		return;
	}
	/* Without a record, no tombstone can be missed. */
	if (part->last < 0)
		part->whole_wall_ms = kb_now_ms();
	if (part->last < part->source.start) {
		if (must_keep(part) && !keep(part))
			return;
		part->last = -1;
	}
	err = prepare_check(part);
	if (err) {
		kb_part_fail(part, err);
		return;
	}
	part->fetching = kb_fetcher_start(part->follow->fetcher, part->topic->remote, part->index, part->check.from);
	if (part->fetching)
		part->state = KB_PART_CHECKING;
	else
		kb_part_halt(part);
}

/* ---- the first messages ---- */

static void pass(struct kb_follow_part *part, unsigned int epoch)
{
	/* A check passes only if there is no local record, one has matched, or all are kept. */
	assert(part->last < 0 || part->check.matched || part->kept > part->last);
	assert(part->state == KB_PART_CHECKING);
	kb_reader_close(&part->check.reader);
	part->check.back = 0;
	/* The fetcher has connections of its own. */
	if (!kb_fetcher_is_at(part->follow->fetcher, part->follow->cluster_id)) {
		kb_part_halt(part);
		return;
	}
	if (kb_part_anchor_is_due(part)) {
		part->anchor.fetching = true;
		kb_part_check_again(part);
		return;
	}
	if (!has_anchor(part))
		kb_part_set_anchor(part, part->last, part->last_hash);
	part->state = KB_PART_FOLLOWING;
	kb_part_doubt(part, false);
	part->watched = true;
	part->epoch = epoch;
	part->position = part->sink.end;
}

/* A record of the source before the last local one. Compaction may have removed it here. */
static void compare_earlier(struct kb_follow_part *part, const struct kbr_record *rec)
{
	struct kb_reader *reader = &part->check.reader;
	int err = 0;

	if (!reader->consumer)
		return;
	while (!err && reader->rec.offset < rec->offset)
		err = kb_reader_next(reader);
	if (err)
		kb_part_fail(part, err);
	else if (reader->rec.offset == rec->offset && kb_record_hash(&reader->rec) != kb_record_hash(rec))
		kb_part_differs(part, rec->offset);
	else
		part->check.matched |= reader->rec.offset == rec->offset;
}

/*
 * When the fetch reaches or passes the offset of the last local record, there are three cases. If
 * the source has that record, the hashes decide. If it lacks the record, and the topic is not
 * compacted or the partition is doubted, the logs differ. Otherwise compaction may have removed the
 * record, and any earlier record that has matched is enough.
 *
 * If none has matched, the check starts again 32 offsets before the last record, then 1024, and so
 * on. When it has reached the first offset that both logs cover, it passes, but keeps the local
 * records.
 */
void kb_part_check(struct kb_follow_part *part, const struct kbr_record *rec, unsigned int epoch)
{
	struct kb_check *check = &part->check;
	bool found = rec && rec->offset == part->last;
	bool may_be_compacted = part->topic->compacted && !part->doubted;
	bool differs = found ? kb_record_hash(rec) != part->last_hash : !may_be_compacted;

	if (part->last < 0) {
		pass(part, epoch);
	} else if (part->anchor.fetching) {
		compare_anchor(part, rec);
	} else if (rec && rec->offset < part->last) {
		compare_earlier(part, rec);
	} else if (differs) {
		kb_part_differs(part, part->last);
	} else if (found || check->matched) {
		check->matched = true;
		if (found)
			part->timestamp = rec->timestamp;
		pass(part, epoch);
	} else if (check->from > common_start(part)) {
		check->back = check->back < part->last / BACK_STEP ? BACK_STEP * MAX(check->back, 1) : part->last;
		kb_part_check_again(part);
	} else if (keep(part)) {
		pass(part, epoch);
	}
}

/* ---- whole topics ---- */

bool kb_follow_is_doubted(const struct kb_follow_topic *topic)
{
	int32_t i;

	for (i = 0; i < topic->count; i++)
		if (topic->parts[i]->doubted)
			return true;
	return false;
}

static bool is_empty(const struct kb_follow *follow, const struct kb_topic *local)
{
	struct kb_range range;
	int32_t i;

	for (i = 0; i < local->partitions; i++)
		if (kb_local_range(follow->root, local->name, i, &range) || range.end)
			return false;
	return true;
}

bool kb_follow_is_same(struct kb_follow *follow, struct kb_follow_topic *topic, const struct kb_topic *local,
		       bool removing)
{
	bool same = true;
	int32_t i;

	if (!topic->count)
		return is_empty(follow, local);
	for (i = 0; i < topic->count; i++) {
		struct kb_follow_part *part = topic->parts[i];

		if (part->state == KB_PART_FOLLOWING && part->check.began_ms < topic->changed_ms)
			kb_part_check_again(part);
		if (part->state != KB_PART_FOLLOWING)
			same = false;
		else if (same && removing)
			same = !kb_part_keeps_records(part);
	}
	return same;
}
