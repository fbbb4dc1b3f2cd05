/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Creates, opens, repairs and deletes the log of a partition; see
 * partition_life.c.
 */
#ifndef _KBR_BROKER_PARTITION_LIFE_H
#define _KBR_BROKER_PARTITION_LIFE_H

#include <linux/types.h>

#include "broker/partition.h"

/** kbr_partition_alloc() - an OFFLINE partition of @topic without a log; NULL on -ENOMEM */
struct kbr_partition *kbr_partition_alloc(struct kbr_topic *topic, u32 index);
void kbr_partition_free(struct kbr_partition *part);
/** kbr_partition_create() - make the log of a new partition and lead it */
int kbr_partition_create(struct kbr_partition *part);
/**
 * kbr_partition_open() - open and recover an existing log, and lead it
 * @clean: the broker stopped cleanly
 * @recovery_point: checkpointed, 0 unknown
 * @start: checkpointed log start, 0 unknown
 * @hw: checkpointed high watermark, 0 unknown; for members
 *
 * A directory that is not there though nothing was ever synced in it is made
 * anew: its topic's creation was cut off after the commit. On error the
 * partition is FAILED and says so.
 */
int kbr_partition_open(struct kbr_partition *part, bool clean, s64 recovery_point, s64 start,
		       s64 hw, struct kbr_log_report *report);
/** kbr_partition_fail() - stop at an error or at damage (@damaged >= 0), visibly */
void kbr_partition_fail(struct kbr_partition *part, int err, s64 damaged);
/** kbr_partition_damaged() - stop @part for damage from @offset to @end; a member copies its log again */
void kbr_partition_damaged(struct kbr_partition *part, s64 offset, s64 end);
/** kbr_partition_retire() - no I/O section runs or begins any more: end its repair */
void kbr_partition_retire(struct kbr_partition *part);
/** kbr_partition_delete_records() - raise the log start; @offset -1: the high watermark; lifts damage below */
int kbr_partition_delete_records(struct kbr_partition *part, s64 offset);
/** kbr_partition_quiesce() - nobody appends from here on but the fetcher; who waits learns it */
void kbr_partition_quiesce(struct kbr_partition *part, enum kbr_partition_state state);
/** kbr_partition_set_role() - from now on it is @state, unless it is damaged or being repaired; any context */
void kbr_partition_set_role(struct kbr_partition *part, enum kbr_partition_state state);
/** kbr_partition_join() - make the log of a replica that is new here, unsynced; operations */
int kbr_partition_join(struct kbr_partition *part);
/** kbr_partition_remove() - close the log of a replica that the broker loses, and move it to the trash; operations */
void kbr_partition_remove(struct kbr_partition *part);
/** kbr_partition_clear() - the same, be it that the log could not be opened; 0 or -errno; operations */
int kbr_partition_clear(struct kbr_partition *part);
void kbr_partition_raise(struct kbr_partition *part);
int kbr_partition_init(void);
void kbr_partition_exit(void);
/** kbr_partition_name() - write "<topic>-<n>" to @name (KBR_PARTITION_NAME_SIZE) */
void kbr_partition_name(const struct kbr_partition *part, char *name);
const char *kbr_partition_state_name(enum kbr_partition_state state);

/**
 * struct kbr_partition_tail - how far a replica's log goes
 * @end: offset behind the last record that the replica may have acknowledged; -1: not known
 * @epoch: leader epoch of that record; -1: not known
 */
struct kbr_partition_tail {
	s64 end;
	s32 epoch;
};

/** kbr_partition_get_tail() - in an operation or an I/O section; false: the broker has no log of @part */
bool kbr_partition_get_tail(struct kbr_partition *part, struct kbr_partition_tail *tail);

/* Most earlier epochs that a replica reports for an election */
#define KBR_EARLIER_EPOCHS	4

/** kbr_partition_step_back() - move @tail to the end of the epoch before it; false: the log has none */
bool kbr_partition_step_back(struct kbr_partition *part, struct kbr_partition_tail *tail);

#endif /* _KBR_BROKER_PARTITION_LIFE_H */
