/* SPDX-License-Identifier: GPL-2.0-only */
/* The text file that describes a deleted topic for undelete; see trash.h. */
#ifndef _KBR_BROKER_TRASH_RECORD_H
#define _KBR_BROKER_TRASH_RECORD_H

#include "broker/partition_life.h"
#include "broker/topic.h"
#include "broker/trash.h"

/**
 * struct kbr_kept_log - a partition of a deleted topic
 * @start: first offset of its log
 * @recovery: recovery point: all records below it were synced
 * @hw: high watermark; only in a cluster
 * @there: the broker had this log
 * @tail: the log's end, if @there; only in a cluster
 */
struct kbr_kept_log {
	s64 start;
	s64 recovery;
	s64 hw;
	bool there;
	struct kbr_partition_tail tail;
};

/**
 * struct kbr_kept_record - the contents of a deleted topic's file
 * @topic: the topic; its name is @name
 * @name: storage for the topic's name
 * @max_ms: see struct kbr_kept
 * @marked: see struct kbr_kept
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
 * kbr_kept_write() - write the file that describes @topic, which is being deleted
 * @still: the logs are closed to appends, so store their end offsets, too
 */
int kbr_kept_write(const struct kbr_kept *kept, struct kbr_topic *topic, bool still);
/** kbr_kept_read() - read the file of deleted topic @key; call kbr_kept_record_free() even after an error */
int kbr_kept_read(struct kbr_broker *broker, u64 key, struct kbr_kept_record *record);
void kbr_kept_record_free(struct kbr_kept_record *record);
/** kbr_kept_unlink() - remove the file of deleted topic @key */
int kbr_kept_unlink(struct kbr_broker *broker, u64 key);

#endif /* _KBR_BROKER_TRASH_RECORD_H */
