/* SPDX-License-Identifier: GPL-2.0-only */
/* Creates, opens, repairs and deletes the log of a partition; see partition_life.c. */
#ifndef _KBR_BROKER_PARTITION_LIFE_H
#define _KBR_BROKER_PARTITION_LIFE_H

#include <linux/types.h>

#include "broker/partition.h"

/** kbr_partition_alloc() - an OFFLINE partition of @topic without a log; NULL on -ENOMEM */
struct kbr_partition *kbr_partition_alloc(struct kbr_topic *topic, u32 index);
void kbr_partition_free(struct kbr_partition *part);
/** kbr_partition_create() - create the log of a new partition and make this broker its leader */
int kbr_partition_create(struct kbr_partition *part);
/**
 * kbr_partition_open() - open and recover an existing log, and lead it
 * @clean: the broker stopped cleanly
 * @recovery_point: checkpointed, 0 unknown
 * @start: checkpointed log start, 0 unknown
 * @hw: checkpointed high watermark, 0 unknown; only used in a cluster
 *
 * A missing directory is created only if the log is known to have been empty: after a clean stop,
 * or in an undelete. After an error the partition is FAILED, and the error is logged.
 */
int kbr_partition_open(struct kbr_partition *part, bool clean, s64 recovery_point, s64 start,
		       s64 hw, struct kbr_log_report *report);
/** kbr_partition_fail() - mark @part FAILED with @err and wake its waiters; @damaged is an offset, or -1 */
void kbr_partition_fail(struct kbr_partition *part, int err, s64 damaged);
/** kbr_partition_damaged() - stop @part for log damage from @offset to @end; a cluster replica is copied again */
void kbr_partition_damaged(struct kbr_partition *part, s64 offset, s64 end);
/** kbr_partition_note_damage() - report damage at @offset, in spite of which @part goes on */
void kbr_partition_note_damage(struct kbr_partition *part, s64 offset);
/** kbr_partition_note_loss() - report that @part goes on without records that it had at @offset */
void kbr_partition_note_loss(struct kbr_partition *part, s64 offset);
/**
 * kbr_partition_beyond_repair() - is it certain that no replica has the leader's damaged range from @offset to @end?
 *
 * If a follower is in sync, this calls kbr_partition_damaged(), so that the follower takes over.
 * An empty range is no damage.
 */
bool kbr_partition_beyond_repair(struct kbr_partition *part, s64 offset, s64 end);
/** kbr_partition_retire() - stop fetching and repairing @part; the caller has waited for the SRCU readers of its log */
void kbr_partition_retire(struct kbr_partition *part);
/** kbr_partition_delete_records() - raise the log start to @offset (-1: the high watermark); clears damage below it */
int kbr_partition_delete_records(struct kbr_partition *part, s64 offset);
/** kbr_partition_evict_damage() - remove damaged local records that remote storage has */
void kbr_partition_evict_damage(struct kbr_partition *part);
/** kbr_partition_quiesce() - set @state, stop all appends except the fetcher's, and wake the waiters */
void kbr_partition_quiesce(struct kbr_partition *part, enum kbr_partition_state state);
/** kbr_partition_set_role() - set @state, unless @part has failed or is being repaired; any context */
void kbr_partition_set_role(struct kbr_partition *part, enum kbr_partition_state state);
/** kbr_partition_join() - create the log of a newly assigned replica, without syncing it; only in an operation */
int kbr_partition_join(struct kbr_partition *part);
/** kbr_partition_remove() - close a removed replica's log and move it to the trash; only in an operation */
void kbr_partition_remove(struct kbr_partition *part);
/** kbr_partition_clear() - kbr_partition_remove(), also for a log that failed to open; 0 or -errno */
int kbr_partition_clear(struct kbr_partition *part);
void kbr_partition_raise(struct kbr_partition *part);
int kbr_partition_init(void);
void kbr_partition_exit(void);
/** kbr_partition_name() - write "<topic>-<n>" to @name (KBR_PARTITION_NAME_SIZE) */
void kbr_partition_name(const struct kbr_partition *part, char *name);

/**
 * struct kbr_partition_tail - the end of a replica's log
 * @end: offset behind the last record that the replica may have acknowledged; -1: not known
 * @epoch: leader epoch of that record; -1: not known
 */
struct kbr_partition_tail {
	s64 end;
	s32 epoch;
};

/** kbr_partition_get_tail() - fill in @tail, in an operation or I/O section; false if @part has no local log */
bool kbr_partition_get_tail(struct kbr_partition *part, struct kbr_partition_tail *tail);

/* For a leader election, a replica reports the end offsets of at most this many of its earlier leader epochs. */
#define KBR_EARLIER_EPOCHS	4

/** kbr_partition_step_back() - move @tail back to the end of the previous leader epoch; false if the log has none */
bool kbr_partition_step_back(struct kbr_partition *part, struct kbr_partition_tail *tail);

#endif /* _KBR_BROKER_PARTITION_LIFE_H */
