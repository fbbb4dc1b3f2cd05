// SPDX-License-Identifier: GPL-2.0-only
/*
 * Copying one partition. The end of the local log is its only position: after any failure, and whenever the source
 * may have changed, it begins again there. It then fetches the last local record first, and compares it.
 */
#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>

#include "codec/record.h"
#include "follow.h"
#include "kbroker.h"
#include "transfer/mirror_batch.h"

#define BATCH_BYTES	(64 << 10)
#define WRITE_BYTES	(1 << 20)
/* A local log that has nothing to commit is asked so often whether it still ends where it did. */
#define LOOK_MS		10000
/* One that commits nothing for so long may have lost the writes. */
#define COMMIT_MS	5000
/* Failures that pass within this time, as in an election, are no trouble. */
#define PATIENCE_MS	15000
/* The times that are compared with delete.retention.ms are not more exact. */
#define TOMBSTONE_MS_MIN 60000

#define COPY_AGAIN	"; delete the local topic to copy it again, or promote it with --force"

static void say(bool warning, const char *topic, int32_t partition, const char *text)
{
	char *name = partition < 0 ? kb_asprintf("topic %s", topic) : kb_asprintf("%s/%" PRId32, topic, partition);

	if (warning)
		kb_warn("%s is not copied: %s", name, text);
	else
		kb_remark("%s is copied again", name);
	free(name);
}

void kb_trouble_set(struct kb_trouble *trouble, const char *topic, int32_t partition, const char *fmt, ...)
{
	va_list ap;

	free(trouble->text);
	va_start(ap, fmt);
	if (vasprintf(&trouble->text, fmt, ap) < 0)
		abort();
	va_end(ap);
	kb_disarm(trouble->text);
	if (trouble->kind != fmt)
		say(true, topic, partition, trouble->text);
	trouble->kind = fmt;
}

void kb_trouble_clear(struct kb_trouble *trouble, const char *topic, int32_t partition)
{
	if (trouble->text)
		say(false, topic, partition, NULL);
	free(trouble->text);
	*trouble = (struct kb_trouble) { 0 };
}

#define kb_part_trouble(of, ...) ({						\
	struct kb_follow_part *__part = (of);					\
	kb_trouble_set(&__part->trouble, __part->topic->name, __part->index, __VA_ARGS__); \
})

static uint64_t whole_key(const struct kb_follow_part *part)
{
	return kb_notes_key(part->topic->id, part->index, "whole");
}

static uint64_t first_copy_key(const struct kb_follow_part *part)
{
	return kb_notes_key(part->topic->id, part->index, "first");
}

struct kb_follow_part *kb_part_new(struct kb_follow *follow, struct kb_follow_topic *topic, int32_t index)
{
	struct kb_follow_part *part = kb_alloc(sizeof(*part));

	*part = (struct kb_follow_part) {
		.topic = topic, .index = index, .sink.fd = -1, .source = { -1, -1 }, .source_end = -1, .survey_ms = -1,
		.last = -1, .position = -1, .timestamp = -1, .goal = -1,
	};
	part->first_copy = kb_notes_get(&follow->notes, first_copy_key(part)) > 0;
	part->whole_wall_ms = kb_notes_get(&follow->notes, whole_key(part));
	if (part->whole_wall_ms < 0)
		part->whole_wall_ms = kb_now_ms();
	return part;
}

static void stop_fetching(struct kb_follow_part *part)
{
	if (part->fetching)
		rd_kafka_consume_stop(part->topic->remote, part->index);
	part->fetching = false;
}

void kb_part_free(struct kb_follow_part *part)
{
	stop_fetching(part);
	kb_sink_close(&part->sink);
	free(part->trouble.text);
	free(part);
}

/* Take nothing more, and begin again with the next survey. */
static void halt(struct kb_follow_part *part)
{
	if (part->state != KB_PART_DIVERGED)
		part->state = KB_PART_IDLE;
	part->needs_ms = kb_mono_ms();
}

void kb_part_close(struct kb_follow_part *part, bool sync)
{
	if (sync && part->sink.fd >= 0 && part->position >= 0 && part->position != part->sink.end &&
	    !kb_sink_sync(&part->sink))
		part->position = part->sink.end;
	kb_sink_close(&part->sink);
	halt(part);
}

static void fail_locally(struct kb_follow_part *part, int err)
{
	int64_t now = kb_mono_ms();
	/* The next survey finds out whether the broker has stopped, or the topic was deleted or promoted. */
	bool may_pass = kb_sink_may_retry(err) || err == -ENODEV || err == -ENXIO || err == -ENOENT || err == -EROFS;

	kb_part_close(part, false);
	part->failing_ms = part->failing_ms ?: now;
	if (err == -ENOTTY)
		kb_part_trouble(part, "the loaded module has no mirrors; run 'kbroker upgrade'");
	else if (!may_pass || now - part->failing_ms > PATIENCE_MS)
		kb_part_trouble(part, "the local partition fails: %s%s%s", kb_errno_cause(err),
				kb_errno_hint(err) ? "; " : "", kb_errno_hint(err) ?: "");
}

static void differs(struct kb_follow_part *part, int64_t offset)
{
	part->state = KB_PART_DIVERGED;
	kb_part_trouble(part,
			"the source's log differs at offset %" PRId64
			": it was created again, or lost records" COPY_AGAIN,
			offset);
}

static void is_shorter(struct kb_follow_part *part, int64_t end)
{
	halt(part);
	part->doubted = true;
	kb_part_trouble(part, "the source's log ends at offset %" PRId64 ", before the mirror's at %" PRId64
			": it was created again, or lost records" COPY_AGAIN, end, part->sink.end);
}

/* ---- beginning ---- */

/*
 * The source begins after the local end. True if the partition can go on. A first copy reads just what retention
 * removes next, so it is often overtaken.
 */
static bool catch_up_with_start(struct kb_follow_part *part)
{
	int err;

	if (part->last >= 0 && part->first_copy && !part->doubted) {
		kb_remark("%s/%" PRId32 ": the source has removed old records; the copy now begins at %" PRId64,
			  part->topic->name, part->index, part->source.start);
	} else if (part->last >= 0) {
		part->state = KB_PART_DIVERGED;
		part->position = part->sink.end;
		part->lost = part->source.start - part->sink.end;
		kb_part_trouble(part,
				"the source removed offsets %" PRId64 " to %" PRId64
				" before they were copied" COPY_AGAIN,
				part->sink.end, part->source.start - 1);
		return false;
	}
	/* kb_part_survey() removes these offsets. */
	err = kb_sink_skip(&part->sink, part->source.start) ?: kb_sink_sync(&part->sink);
	if (err)
		fail_locally(part, err);
	return !err;
}

static int open_log(struct kb_follow *follow, struct kb_follow_part *part)
{
	struct kb_topic_dev dev = { part->topic->name, kb_asprintf("%s/%s", follow->root, part->topic->name) };
	int err = part->sink.fd < 0 ? kb_sink_open(&part->sink, &dev, part->index) : kb_sink_resume(&part->sink);

	kb_topic_dev_release(&dev);
	return err ?: kb_record_find_last(follow, part);
}

/* @at_once: the partition was followed a moment ago, so the last survey may be behind the local log. */
static void begin(struct kb_follow *follow, struct kb_follow_part *part, bool at_once)
{
	int err = open_log(follow, part);

	follow->denied |= err == -EPERM;
	if (err) {
		fail_locally(part, err);
		return;
	}
	if (!at_once && part->source.end < part->sink.end) {
		is_shorter(part, part->source.end);
		return;
	}
	if (part->source.start > part->sink.end && !catch_up_with_start(part))
		return;
	/* Without a record, no tombstone can be missed. */
	if (part->last < 0) {
		part->whole_wall_ms = kb_now_ms();
		part->first_copy = true;
	}
	kb_notes_put(&follow->notes, first_copy_key(part), part->first_copy);
	if (part->last < part->source.start)
		part->last = -1;
	if (part->doubted && part->last < 0 && part->source.start < part->sink.start) {
		differs(part, part->source.start);
		return;
	}
	part->fetching = kb_fetcher_start(follow->fetcher, part->topic->remote, part->index,
					  part->last >= 0 ? part->last : part->sink.end);
	if (part->fetching)
		part->state = KB_PART_CHECKING;
	else
		halt(part);
}

/* ---- messages ---- */

/* Offsets without a record lie ahead. False if they may have had tombstones for keys that the mirror has. */
static bool may_skip(struct kb_follow_part *part)
{
	int64_t kept_ms = part->topic->tombstone_ms, behind_ms;
	char span[24];

	if (kept_ms < 0)
		return true;
	behind_ms = kb_now_ms() - part->whole_wall_ms;
	if (behind_ms <= kept_ms || behind_ms <= TOMBSTONE_MS_MIN)
		return true;
	part->state = KB_PART_DIVERGED;
	kb_part_trouble(part,
			"the mirror was behind for %s, longer than delete.retention.ms, and would keep deleted keys"
			COPY_AGAIN,
			kb_human_span(behind_ms, span));
	return false;
}

/*
 * The last batch also covers the markers behind its records. A consumer at the end would get an empty batch alone, and
 * after about ten of these librdkafka reports an error to its application.
 */
static void cover_markers(struct kb_follow *follow, struct kb_follow_part *part)
{
	int64_t end = kb_fetcher_position(follow->fetcher, part->topic->name, part->index);

	if (end > kb_batcher_end(follow->batcher) && may_skip(part))
		kb_batcher_cover(follow->batcher, end);
}

void kb_part_flush(struct kb_follow *follow)
{
	struct kb_follow_part *part = follow->filling;
	const void *batches;
	size_t len;
	int err;

	if (!part)
		return;
	follow->filling = NULL;
	/* In any other state, records may have been dropped. */
	if (part->state == KB_PART_FOLLOWING)
		cover_markers(follow, part);
	batches = kb_batcher_take(follow->batcher, &len);
	follow->stored += len;
	err = kb_sink_write(&part->sink, batches, len);
	if (err)
		fail_locally(part, err);
}

/* The first message. @rec is NULL at the end of the source. */
static void check(struct kb_follow_part *part, const struct kbr_record *rec, unsigned int epoch)
{
	bool found = rec && rec->offset == part->last;

	if (part->last >= 0 &&
	    (found ? kb_record_hash(rec) != part->last_hash : part->doubted || !part->topic->compacted)) {
		differs(part, part->last);
		return;
	}
	part->state = KB_PART_FOLLOWING;
	part->doubted = false;
	part->epoch = epoch;
	part->position = part->sink.end;
	if (found)
		part->timestamp = rec->timestamp;
}

static void take_end(struct kb_follow *follow, struct kb_follow_part *part, int64_t end, unsigned int epoch)
{
	int err;

	kb_part_flush(follow);
	if (part->state != KB_PART_IDLE && end < part->sink.end)
		is_shorter(part, end);
	if (part->state == KB_PART_CHECKING)
		check(part, NULL, epoch);
	if (part->state != KB_PART_FOLLOWING || (end > part->sink.end && !may_skip(part)))
		return;
	part->source_end = end;
	err = kb_sink_skip(&part->sink, end);
	if (err)
		fail_locally(part, err);
}

/* librdkafka goes on behind a damaged batch, which would leave a gap. */
static void take_error(struct kb_follow_part *part, const rd_kafka_message_t *msg)
{
	/* It takes a run of batches without records for one that is too large, and goes on correctly. */
	if (msg->err == RD_KAFKA_RESP_ERR_MSG_SIZE_TOO_LARGE)
		return;
	halt(part);
	/* The next survey explains these. */
	if (msg->err != RD_KAFKA_RESP_ERR__AUTO_OFFSET_RESET && msg->err != RD_KAFKA_RESP_ERR_UNKNOWN_TOPIC_OR_PART &&
	    msg->err != RD_KAFKA_RESP_ERR__UNKNOWN_PARTITION && msg->err != RD_KAFKA_RESP_ERR__UNKNOWN_TOPIC)
		kb_part_trouble(part, "cannot fetch from the source: %s", rd_kafka_message_errstr(msg));
}

static void begin_filling(struct kb_follow *follow, struct kb_follow_part *part)
{
	struct kb_batcher **batcher = &follow->batchers[part->topic->codec];

	kb_part_flush(follow);
	if (!*batcher)
		*batcher = kb_batcher_new(BATCH_BYTES, part->topic->codec);
	follow->batcher = *batcher;
	follow->filling = part;
	kb_batcher_reset(*batcher, part->sink.end);
}

static void add(struct kb_follow *follow, struct kb_follow_part *part, const struct kbr_record *rec, bool append_time)
{
	int64_t end;
	int err;

	if (follow->filling != part)
		begin_filling(follow, part);
	end = kb_batcher_end(follow->batcher);
	if (rec->offset < end) {
		/* Behind its last record, the mirror can lack only what it has compacted. */
		if (rec->offset != part->last && !part->topic->compacted)
			differs(part, rec->offset);
		return;
	}
	if (rec->offset > end && !may_skip(part))
		return;
	err = kb_batcher_add(follow->batcher, rec, append_time);
	if (err) {
		part->state = KB_PART_DIVERGED;
		kb_part_trouble(part, "kbroker cannot store the record at offset %" PRId64 ": %s", (int64_t)rec->offset,
				strerror(-err));
		return;
	}
	part->timestamp = rec->timestamp;
	follow->records++;
	follow->bytes += rec->key_len + rec->value_len + rec->headers_len;
	/* Not before the record is added: the fetcher's position is behind it already. */
	if (kb_batcher_bytes(follow->batcher) >= WRITE_BYTES)
		kb_part_flush(follow);
}

void kb_part_take(struct kb_follow *follow, struct kb_follow_part *part, const rd_kafka_message_t *msg,
		  unsigned int epoch)
{
	struct kbr_record rec;
	bool append_time;

	if (part->state == KB_PART_FOLLOWING && epoch != part->epoch) {
		part->state = KB_PART_IDLE;
		part->needs_ms = -1;
	}
	if (part->state != KB_PART_FOLLOWING && part->state != KB_PART_CHECKING)
		return;
	if (msg->err == RD_KAFKA_RESP_ERR__PARTITION_EOF) {
		take_end(follow, part, msg->offset, epoch);
	} else if (msg->err) {
		take_error(part, msg);
	} else if (!kb_record_from(follow, msg, &rec, &append_time)) {
		part->state = KB_PART_DIVERGED;
		kb_part_trouble(part, "the source's record at offset %" PRId64 " has malformed headers", msg->offset);
	} else {
		if (part->state == KB_PART_CHECKING)
			check(part, &rec, epoch);
		if (part->state == KB_PART_FOLLOWING)
			add(follow, part, &rec, append_time);
	}
}

/* ---- between rounds ---- */

static void reach_goal(struct kb_follow_part *part)
{
	if (part->goal < 0 || part->position < part->goal || part->state != KB_PART_FOLLOWING)
		return;
	part->whole_wall_ms = part->goal_wall_ms;
	part->was_whole = true;
	part->first_copy = false;
	part->goal = -1;
}

/* A trouble ends when the partition commits something, or has everything. */
static void look_at_log(struct kb_follow_part *part)
{
	struct kbroker_position at = { .partition = -1 };
	int64_t now = kb_mono_ms();
	/* No later write may come to report that one was lost. */
	bool overdue = part->failing_ms && now - part->failing_ms > COMMIT_MS;
	int err;

	if (part->position == part->sink.end && !part->failing_ms && !part->trouble.text &&
	    now - part->looked_ms < LOOK_MS)
		return;
	part->looked_ms = now;
	err = overdue ? kb_sink_sync(&part->sink) : 0;
	if (!err && ioctl(part->sink.fd, KBROKER_IOC_GET_POSITION, &at))
		err = -errno;
	if (err || (overdue && at.high_watermark != part->sink.end)) {
		fail_locally(part, err ?: -ERANGE);
		return;
	}
	if (at.high_watermark > part->position ||
	    (at.high_watermark == part->sink.end && at.high_watermark >= part->source_end)) {
		part->failing_ms = 0;
		kb_trouble_clear(&part->trouble, part->topic->name, part->index);
	} else if (at.high_watermark != part->sink.end && !part->failing_ms) {
		part->failing_ms = now;
	}
	part->sink.start = at.log_start;
	part->position = at.high_watermark;
	reach_goal(part);
}

void kb_part_tend(struct kb_follow *follow, struct kb_follow_part *part)
{
	struct pollfd device = { .fd = part->sink.fd };

	/* An open device would keep the module from being replaced. */
	if (device.fd >= 0 && poll(&device, 1, 0) > 0 && device.revents & POLLHUP)
		fail_locally(part, -ENODEV);
	if (part->state == KB_PART_FOLLOWING)
		look_at_log(part);
	if (part->state == KB_PART_FOLLOWING || part->state == KB_PART_CHECKING)
		return;
	stop_fetching(part);
	if (part->state == KB_PART_DIVERGED)
		kb_part_close(part, true);
	else if (part->source.end >= 0 && part->survey_ms >= part->needs_ms)
		begin(follow, part, part->needs_ms < 0);
}

static void follow_start(struct kb_nl *nl, struct kb_follow_part *part)
{
	int64_t start = part->source.start < part->position ? part->source.start : part->position;

	/* Local retention may have been first. */
	if (start > part->sink.start) {
		part->looked_ms = kb_mono_ms() - LOOK_MS;
		look_at_log(part);
	}
	if (part->state == KB_PART_FOLLOWING && start > part->sink.start &&
	    !kb_partition_trim(nl, part->topic->name, part->index, start))
		part->sink.start = start;
}

void kb_part_survey(struct kb_follow *follow, struct kb_nl *nl, struct kb_follow_part *part,
		    const struct kb_source_survey *survey, const struct kb_range *range)
{
	if (!range) {
		halt(part);
		part->doubted = true;
		part->source = (struct kb_range) { -1, -1 };
		if (part->state != KB_PART_DIVERGED)
			kb_part_trouble(part,
					"the source does not have it; delete the local topic, or promote it with --force");
		return;
	}
	part->source = *range;
	part->survey_ms = survey->began_ms;
	if (range->end < 0)
		return;
	if (part->state != KB_PART_FOLLOWING || range->end > part->source_end)
		part->source_end = range->end;
	if (part->state == KB_PART_FOLLOWING) {
		if (part->goal < 0 || range->end <= part->position) {
			part->goal = range->end;
			part->goal_wall_ms = survey->began_wall_ms;
		}
		reach_goal(part);
		follow_start(nl, part);
	}
	kb_notes_put(&follow->notes, first_copy_key(part), part->first_copy);
	if (part->topic->tombstone_ms >= 0)
		kb_notes_put(&follow->notes, whole_key(part), part->whole_wall_ms);
}
