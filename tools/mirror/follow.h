/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * The state of a following mirror. follow.c runs it, follow_topic.c keeps the local topics like the source's,
 * follow_configs.c their configs, and follow_part.c copies the records of each partition. One thread uses all of it.
 */
#ifndef KBROKER_MIRROR_FOLLOW_H
#define KBROKER_MIRROR_FOLLOW_H

#include <kbroker/batch.h>

#include "fetcher.h"
#include "notes.h"
#include "source.h"
#include "transfer/sink.h"

/**
 * struct kb_trouble - why a topic or a partition is not copied
 * @text: the cause and what to do; NULL while it is copied
 * @kind: the format of @text; a warning is printed when it changes
 */
struct kb_trouble {
	char *text;
	const char *kind;
};

/**
 * enum kb_part_state - state of a partition
 * @KB_PART_IDLE: it is not fetched, and begins at the next chance
 * @KB_PART_CHECKING: the first message will show whether the source has the same log
 * @KB_PART_FOLLOWING: its records are copied
 * @KB_PART_DIVERGED: the local log cannot become the source's
 */
enum kb_part_state {
	KB_PART_IDLE,
	KB_PART_CHECKING,
	KB_PART_FOLLOWING,
	KB_PART_DIVERGED,
};

/**
 * struct kb_follow_part - a partition; times are those of kb_mono_ms() unless they say otherwise
 * @topic: its topic
 * @index: its number
 * @state: enum kb_part_state
 * @trouble: for the status; it stays while the partition is tried again
 * @sink: the local log
 * @fetching: librdkafka fetches it
 * @epoch: that of the fetcher when the source's log was checked
 * @source: the source's offsets in the last survey
 * @source_end: the greatest end of the source that was seen since it began
 * @survey_ms: when that survey began
 * @needs_ms: it begins only with a survey from this time or later
 * @doubted: the source was shorter, or lacked the topic, and no record has been found equal since
 * @last: offset of the local record to compare, -1 none
 * @last_hash: its hash
 * @position: the committed local end; -1 until the source's log has been checked
 * @looked_ms: when the local log was last asked for it
 * @failing_ms: since when the local log fails, or commits nothing; 0 if it works
 * @timestamp: of the last record that was copied, -1 unknown
 * @whole_wall_ms: the mirror has all that the source had at this time of kb_now_ms(), or began to copy then
 * @was_whole: it has had all of it since the process began
 * @first_copy: it has not had all of it since the local log had no record
 * @goal: an end of the source, with which @whole_wall_ms will become @goal_wall_ms; -1 none
 * @goal_wall_ms: when the source had it
 * @lost: offsets that the source removed before they were copied
 */
struct kb_follow_part {
	struct kb_follow_topic *topic;
	int32_t index;
	enum kb_part_state state;
	struct kb_trouble trouble;
	struct kb_sink sink;
	bool fetching;
	unsigned int epoch;
	struct kb_range source;
	int64_t source_end;
	int64_t survey_ms;
	int64_t needs_ms;
	bool doubted;
	int64_t last;
	uint64_t last_hash;
	int64_t position;
	int64_t looked_ms;
	int64_t failing_ms;
	int64_t timestamp;
	int64_t whole_wall_ms;
	bool was_whole;
	bool first_copy;
	int64_t goal;
	int64_t goal_wall_ms;
	int64_t lost;
};

/**
 * struct kb_follow_topic - a topic that the mirror has chosen
 * @name: its name on both sides
 * @id: of the local topic; zeros without one
 * @trouble: why none of it is copied
 * @retry_ms: after a refusal of the local broker: when to try again
 * @promoted: it was the mirror's, and is an ordinary topic now
 * @remote: librdkafka's handle, while it has @parts
 * @parts: its partitions while it is copied
 * @count: how many
 * @configs_hash: of both sides' configs when they were last made equal
 * @compacted: the source may remove records within its log
 * @tombstone_ms: how long it keeps tombstones at least; -1 unknown or for ever
 * @codec: enum kbroker_codec of its batches
 * @left_out: hash of the configs that a remark has named
 */
struct kb_follow_topic {
	char *name;
	uint8_t id[16];
	struct kb_trouble trouble;
	int64_t retry_ms;
	bool promoted;
	rd_kafka_topic_t *remote;
	struct kb_follow_part **parts;
	int32_t count;
	uint64_t configs_hash;
	bool compacted;
	int64_t tombstone_ms;
	int codec;
	uint64_t left_out;
};

/**
 * struct kb_follow - a following mirror
 * @mirror: its definition
 * @fetcher: its client for records
 * @root: directory of the devices
 * @notes: which topics were this mirror's, each @first_copy, and the @whole_wall_ms of compacted partitions
 * @topics: sorted by name
 * @count: how many
 * @batchers: one for each codec, made when it is needed
 * @batcher: the one that has the records of @filling
 * @filling: the partition whose records have not been written yet, or NULL
 * @headers: the encoded headers of a record
 * @headers_room: bytes of @headers
 * @records: copied by this process
 * @bytes: of their keys, values and headers
 * @denied: it may not write to the devices, which ends it
 * @stored: bytes of their batches
 */
struct kb_follow {
	const struct kb_mirror *mirror;
	struct kb_fetcher *fetcher;
	char *root;
	struct kb_notes notes;
	struct kb_follow_topic **topics;
	size_t count;
	struct kb_batcher *batchers[KBROKER_CODEC_ZSTD + 1];
	struct kb_batcher *batcher;
	struct kb_follow_part *filling;
	uint8_t *headers;
	size_t headers_room;
	int64_t records;
	int64_t bytes;
	bool denied;
	int64_t stored;
};

/* follow_part.c */
void kb_trouble_set(struct kb_trouble *trouble, const char *topic, int32_t partition, const char *fmt, ...)
	__attribute__((format(printf, 4, 5)));
void kb_trouble_clear(struct kb_trouble *trouble, const char *topic, int32_t partition);
struct kb_follow_part *kb_part_new(struct kb_follow *follow, struct kb_follow_topic *topic, int32_t index);
void kb_part_free(struct kb_follow_part *part);
/** kb_part_survey() - take the source's offsets, and remove the records that it has removed; @range NULL: it is gone */
void kb_part_survey(struct kb_follow *follow, struct kb_nl *nl, struct kb_follow_part *part,
		    const struct kb_source_survey *survey, const struct kb_range *range);
/** kb_part_tend() - between rounds: begin or stop fetching, and see what is committed */
void kb_part_tend(struct kb_follow *follow, struct kb_follow_part *part);
/** kb_part_take() - copy a record, or act on an end or an error */
void kb_part_take(struct kb_follow *follow, struct kb_follow_part *part, const rd_kafka_message_t *msg,
		  unsigned int epoch);
/** kb_part_flush() - write the records of @follow->filling */
void kb_part_flush(struct kb_follow *follow);
/** kb_part_close() - close its device, after what was written has been committed if @sync */
void kb_part_close(struct kb_follow_part *part, bool sync);

/* follow_record.c */
struct kbr_record;
/** kb_record_from() - the record of a message; its headers are in @follow. False if they are malformed */
bool kb_record_from(struct kb_follow *follow, const rd_kafka_message_t *msg, struct kbr_record *rec, bool *append_time);
uint64_t kb_record_hash(const struct kbr_record *rec);
/** kb_record_find_last() - set @part->last and @part->last_hash from the local log; 0 or -errno */
int kb_record_find_last(struct kb_follow *follow, struct kb_follow_part *part);

/* follow_configs.c */
/** kb_follow_configs() - give @local the source's configs; false if the topic must not be copied yet */
bool kb_follow_configs(struct kb_follow *follow, struct kb_nl *nl, struct kb_follow_topic *topic,
		       struct kb_topic *local, const struct kb_source_topic *source);

/* follow_topic.c */
struct kb_follow_topic *kb_follow_find(const struct kb_follow *follow, const char *name);
/** kb_follow_topics() - create, change and forget topics after any survey; false without a local broker */
bool kb_follow_topics(struct kb_follow *follow, const struct kb_source_survey *survey);

#endif /* KBROKER_MIRROR_FOLLOW_H */
