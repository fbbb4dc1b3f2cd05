/* SPDX-License-Identifier: GPL-2.0-only */
/* A follower appends fetched records and truncates its log; see replica_follow.c. */
#ifndef _KBR_BROKER_REPLICA_FOLLOW_H
#define _KBR_BROKER_REPLICA_FOLLOW_H

#include <linux/types.h>

#include "broker/replica.h"

struct kbr_fetched_part;

/** kbr_replica_get_position() - fill in @position; 0, -EREMOTE not a follower, -EIO log stopped, -ENODATA gone */
int kbr_replica_get_position(struct kbr_partition *part, struct kbr_replica_position *position);
/**
 * kbr_replica_append() - append the batches that the leader sent
 * @buf: batches back to back, at most KBR_BATCH_BYTES_MAX; the last may be cut off. In
 *	kernel memory; not changed
 * @leader_epoch: the leader epoch in which they were fetched
 * @hw: the leader's high watermark
 * @start: the first offset on the leader's disk
 * @age_ms: see &struct kbr_append
 *
 * Checks each batch as a client's is checked, but keeps its offsets and epoch. Requests a sync. With @len 0, only the
 * high watermark and the log start are updated.
 *
 * Context: process.
 * Return: 0; -ESTALE the role or the epoch has changed; -EBADMSG damage, or not what was asked for; -EAGAIN the log was
 * cut instead (replica_clean.h), and answers to earlier requests must be dropped; -ENOSPC, -EIO, -ENOMEM; -ENODATA
 * gone.
 */
int kbr_replica_append(struct kbr_partition *part, void *buf, size_t len, s32 leader_epoch,
		       s64 hw, s64 start, s64 age_ms);
/** kbr_replica_follow_tier() - adopt the remote offsets and history in @fetched; 0 or -errno */
int kbr_replica_follow_tier(struct kbr_partition *part, s32 leader_epoch,
			    const struct kbr_fetched_part *fetched);
/**
 * kbr_replica_truncate() - truncate a follower's log where it diverges from the leader's
 *
 * Truncates at the end of the largest local epoch up to @diverging->epoch, or at @diverging->end if that is lower. If
 * only records that the leader has deleted would remain, the log restarts empty at @diverging->start.
 * Return: as kbr_replica_append().
 */
int kbr_replica_truncate(struct kbr_partition *part, s32 leader_epoch,
			 const struct kbr_replica_diverging *diverging);
/**
 * kbr_replica_restart() - restart the log at the leader's @start, as the leader has deleted the next records
 *
 * Drops the whole log. Return: as kbr_replica_append().
 */
int kbr_replica_restart(struct kbr_partition *part, s32 leader_epoch, s64 start);
/**
 * kbr_replica_plan_cut() - announce kbr_replica_truncate(), or kbr_replica_restart() if @diverging is NULL
 *
 * Before a truncation the checkpoint files must be lowered, and they list all partitions. If several truncations are
 * announced first, one write of the files covers them all. The caller must always call kbr_replica_end_plan()
 * afterwards.
 */
void kbr_replica_plan_cut(struct kbr_partition *part, s32 leader_epoch,
			  const struct kbr_replica_diverging *diverging, s64 start);
void kbr_replica_end_plan(struct kbr_partition *part);
/** kbr_replica_adopt_producers() - load @fetched->producers, before its records are appended */
int kbr_replica_adopt_producers(struct kbr_partition *part, s32 leader_epoch,
				const struct kbr_fetched_part *fetched);

#endif /* _KBR_BROKER_REPLICA_FOLLOW_H */
