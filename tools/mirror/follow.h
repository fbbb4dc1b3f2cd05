/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * The state of a following mirror. follow.c runs it, follow_topic.c keeps the local topics like the source's,
 * follow_configs.c their configs, follow_check.c compares the logs of each partition, and follow_part.c copies its
 * records. One thread uses all of it.
 */
#ifndef KBROKER_MIRROR_FOLLOW_H
#define KBROKER_MIRROR_FOLLOW_H

#include <kbroker/batch.h>

#include "fetcher.h"
#include "notes.h"
#include "record.h"
#include "source.h"
#include "transfer/sink.h"

/* Failures and waits that pass within this time, as in an election, are no trouble. */
#define KB_FOLLOW_PATIENCE_MS	15000

/* These texts of troubles take the topic's name. */
#define KB_COPY_AGAIN	"; delete the local topic to copy it again, or promote it with --accept %s"
#define KB_NOT_AT_SOURCE "the source does not have it; delete the local topic, or promote it with --accept %s"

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
 * @KB_PART_CHECKING: the first messages will show whether the source has the same log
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
 * struct kb_check - the last comparison of a partition's logs
 * @began_ms: when it began
 * @start: the start of the source's log in the survey before that
 * @from: the first offset that it fetches
 * @back: how far that is to be before the last local record
 * @matched: both sides have an equal record
 * @reader: the local records before the last one, while it has stepped back
 */
struct kb_check {
	int64_t began_ms;
	int64_t start;
	int64_t from;
	int64_t back;
	bool matched;
	struct kb_reader reader;
};

/**
 * struct kb_follow_part - a partition; times are those of kb_mono_ms() unless they say otherwise
 * @follow: its mirror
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
 * @due_ms: the next survey is late after this; 0 if the source has failed to show the partition since
 * @watched: since the last check has passed, no survey was late, or showed an offset that went back
 * @needs_ms: it begins only with a survey from this time or later
 * @doubted: the source was shorter, differed or lacked the topic, and no record has been found equal since
 * @last: offset of the local record to compare, -1 none
 * @last_hash: its hash
 * @check: it has passed if the state is KB_PART_FOLLOWING
 * @kept: the records before this offset could not be compared, so the mirror does not remove them; -1 none
 * @refused: the offset of a record that kbroker cannot store, -1 none
 * @waiting_ms: when it was last seen in KB_PART_FOLLOWING, or was made
 * @position: the committed local end; -1 until the source's log has been checked
 * @looked_ms: when the local log was last asked for it
 * @failing_ms: since when the local log fails, or commits nothing; 0 if it works
 * @timestamp: of the last record that was copied, -1 unknown
 * @whole_wall_ms: the mirror has all that the source had at this time of kb_now_ms(), or began to copy then
 * @was_whole: it has had all of it since the process began
 * @first_copy: it has never had all of it
 * @goal: an end of the source, with which @whole_wall_ms will become @goal_wall_ms; -1 none
 * @goal_wall_ms: when the source had it
 * @lost: offsets that the source removed before they were copied, and that the partition has passed
 * @lost_ms: when it last did so, by kb_now_ms()
 * @gap: further ones, before which it has stopped
 */
struct kb_follow_part {
	struct kb_follow *follow;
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
	int64_t due_ms;
	bool watched;
	int64_t needs_ms;
	bool doubted;
	int64_t last;
	uint64_t last_hash;
	struct kb_check check;
	int64_t kept;
	int64_t refused;
	int64_t waiting_ms;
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
	int64_t lost_ms;
	int64_t gap;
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
 * @waiting_ms: when it last had any, or was made
 * @partitions: how many the source has
 * @has_configs: the source has sent its configs, or has refused them
 * @wanted: the configs that it is to have; empty if they are unknown
 * @source_hash: of the source's configs
 * @changed_ms: when a survey last brought other configs, or more partitions
 * @configs_hash: of both sides' configs when they were last made equal
 * @compacted: the source may remove records within its log
 * @tombstone_ms: how long it keeps tombstones at least; -1 unknown or for ever
 * @codec: enum kbroker_codec of its batches
 * @remarked: hash of the configs that a remark has named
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
	int64_t waiting_ms;
	int32_t partitions;
	bool has_configs;
	struct kb_config_list wanted;
	uint64_t source_hash;
	int64_t changed_ms;
	uint64_t configs_hash;
	bool compacted;
	int64_t tombstone_ms;
	int codec;
	uint64_t remarked;
};

/**
 * struct kb_follow - a following mirror
 * @mirror: its definition
 * @fetcher: its client for records
 * @root: directory of the devices
 * @cluster_id: of the source
 * @notes: which topics were this mirror's, and what their partitions must know after a restart
 * @notes_due: they are to be saved at once
 * @wants_configs: a topic waits for a survey with configs
 * @topics: sorted by name
 * @count: how many
 * @batchers: one for each codec, made when it is needed
 * @batcher: the one that has the records of @filling
 * @filling: the partition whose records have not been written yet, or NULL
 * @headers: the encoded headers of a record
 * @records: copied by this process
 * @bytes: of their keys, values and headers
 * @denied: it may not write to the devices, which ends it
 * @stored: bytes of their batches
 */
struct kb_follow {
	const struct kb_mirror *mirror;
	struct kb_fetcher *fetcher;
	char *root;
	char cluster_id[KB_CLUSTER_ID_SIZE];
	struct kb_notes notes;
	bool notes_due;
	bool wants_configs;
	struct kb_follow_topic **topics;
	size_t count;
	struct kb_batcher *batchers[KBROKER_CODEC_ZSTD + 1];
	struct kb_batcher *batcher;
	struct kb_follow_part *filling;
	struct kb_headers headers;
	int64_t records;
	int64_t bytes;
	bool denied;
	int64_t stored;
};

/* follow.c */
/** kb_follow_note() - change a note that must not be lost; -1 is the same as none */
void kb_follow_note(struct kb_follow *follow, uint64_t key, int64_t value);

/* follow_part.c */
void kb_trouble_set(struct kb_trouble *trouble, const char *topic, int32_t partition, const char *fmt, ...)
	__attribute__((format(printf, 4, 5)));
void kb_trouble_clear(struct kb_trouble *trouble, const char *topic, int32_t partition);

#define kb_part_trouble(of, ...) ({						\
	struct kb_follow_part *__part = (of);					\
	kb_trouble_set(&__part->trouble, __part->topic->name, __part->index, __VA_ARGS__); \
})

void kb_part_note(struct kb_follow_part *part, const char *word, int64_t value);
int64_t kb_part_noted(const struct kb_follow_part *part, const char *word);
/** kb_part_halt() - take nothing more, and begin again with the next survey */
void kb_part_halt(struct kb_follow_part *part);
/** kb_part_fail() - the same after an error of the local log */
void kb_part_fail(struct kb_follow_part *part, int err);
struct kb_follow_part *kb_part_new(struct kb_follow *follow, struct kb_follow_topic *topic, int32_t index);
void kb_part_free(struct kb_follow_part *part);
/** kb_part_survey() - take the source's offsets, and remove the records that it has removed; @range NULL: it is gone */
void kb_part_survey(struct kb_follow *follow, struct kb_nl *nl, struct kb_follow_part *part,
		    const struct kb_source_survey *survey, const struct kb_range *range);
/** kb_part_tend() - between rounds: begin or stop fetching, and see what is committed */
void kb_part_tend(struct kb_follow_part *part);
/** kb_part_take() - copy a record, or act on an end or an error */
void kb_part_take(struct kb_follow *follow, struct kb_follow_part *part, const rd_kafka_message_t *msg,
		  unsigned int epoch);
/** kb_part_flush() - write the records of @follow->filling */
void kb_part_flush(struct kb_follow *follow);
/** kb_part_close() - close its device, after what was written has been committed if @sync */
void kb_part_close(struct kb_follow_part *part, bool sync);

/* follow_check.c */
/** kb_part_begin() - start its check; @at_once: it was followed a moment ago, so the last survey may be behind */
void kb_part_begin(struct kb_follow_part *part, bool at_once);
/** kb_part_check() - take a message in KB_PART_CHECKING; @rec is NULL at the end of the source */
void kb_part_check(struct kb_follow_part *part, const struct kbr_record *rec, unsigned int epoch);
/** kb_part_check_again() - take nothing more, and begin again at once */
void kb_part_check_again(struct kb_follow_part *part);
void kb_part_doubt(struct kb_follow_part *part, bool doubted);
void kb_part_differs(struct kb_follow_part *part, int64_t offset);
void kb_part_is_shorter(struct kb_follow_part *part, int64_t end);
/** kb_part_keeps_records() - does it still have a record before @part->kept? */
bool kb_part_keeps_records(struct kb_follow_part *part);
bool kb_follow_is_doubted(const struct kb_follow_topic *topic);
/**
 * kb_follow_is_same() - has each partition passed a check since @topic->changed_ms? The others begin one
 * @removing: the change can remove records, so there must be none that could not be compared
 */
bool kb_follow_is_same(struct kb_follow *follow, struct kb_follow_topic *topic, const struct kb_topic *local,
		       bool removing);

/* follow_configs.c */
/** kb_follow_configs() - give @local the source's configs when that is safe; false if it must not be copied yet */
bool kb_follow_configs(struct kb_follow *follow, struct kb_nl *nl, struct kb_follow_topic *topic,
		       struct kb_topic *local, const struct kb_source_topic *source);

/* follow_topic.c */
struct kb_follow_topic *kb_follow_find(const struct kb_follow *follow, const char *name);
/** kb_follow_topics() - create, change and forget topics after any survey; false without a local broker */
bool kb_follow_topics(struct kb_follow *follow, const struct kb_source_survey *survey);

#endif /* KBROKER_MIRROR_FOLLOW_H */
