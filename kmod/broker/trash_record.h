/* SPDX-License-Identifier: GPL-2.0-only */
/* The text file with what is needed to bring a deleted topic back; see trash.h. */
#ifndef _KBR_BROKER_TRASH_RECORD_H
#define _KBR_BROKER_TRASH_RECORD_H

#include "broker/partition_life.h"
#include "broker/topic.h"
#include "broker/trash.h"

/**
 * struct kbr_kept_log - a partition of a deleted topic
 * @start: first offset of its log
 * @recovery: everything below was synced
 * @hw: everything below was committed; of members
 * @there: the file says that the broker had this log
 * @tail: how far it goes, if @there; of members
 */
struct kbr_kept_log {
	s64 start;
	s64 recovery;
	s64 hw;
	bool there;
	struct kbr_partition_tail tail;
};

/**
 * struct kbr_kept_record - what the file says
 * @topic: the topic; its name is @name
 * @name: see there
 * @max_ms: see struct kbr_kept
 * @marked: likewise
 * @logs: its partitions
 */
struct kbr_kept_record {
	struct kbr_topic_record topic;
	char name[KBR_TOPIC_NAME_MAX + 1];
	s64 max_ms;
	bool marked;
	struct kbr_kept_log *logs;
};

/**
 * kbr_kept_write() - store what @topic, which is being deleted, is like
 * @still: the logs are closed to appends, so store their end offsets, too
 */
int kbr_kept_write(const struct kbr_kept *kept, struct kbr_topic *topic, bool still);
/** kbr_kept_read() - read it again; free it with kbr_kept_record_free(), also after an error */
int kbr_kept_read(struct kbr_broker *broker, u64 key, struct kbr_kept_record *record);
void kbr_kept_record_free(struct kbr_kept_record *record);
/** kbr_kept_unlink() - remove it */
int kbr_kept_unlink(struct kbr_broker *broker, u64 key);

#endif /* _KBR_BROKER_TRASH_RECORD_H */
