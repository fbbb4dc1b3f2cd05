/* SPDX-License-Identifier: GPL-2.0-only */
/* What a follower does with the records that it fetched; see replica_follow.c. */
#ifndef _KBR_BROKER_REPLICA_FOLLOW_H
#define _KBR_BROKER_REPLICA_FOLLOW_H

#include <linux/types.h>

#include "broker/replica.h"

/** kbr_replica_get_position() - 0; -EREMOTE it is no follower now; -EIO its log is stopped; -ENODATA gone */
int kbr_replica_get_position(struct kbr_partition *part, struct kbr_replica_position *position);
/**
 * kbr_replica_append() - append what a leader sent
 * @buf: batches back to back, at most KBR_BATCH_BYTES_MAX; the last may be cut off. In
 *	kernel memory; not changed
 * @leader_epoch: of the position that they were fetched from
 * @hw: the leader's high watermark
 * @start: the leader's log start
 *
 * Checks each batch as a client's is checked, but keeps its offsets and epoch.
 * Has it synced. @len 0: only the high watermark and the start are news.
 *
 * Context: process.
 * Return: 0; -ESTALE the role or the epoch is another one now; -EBADMSG damage,
 * or not what was asked for; -EAGAIN the log was cut instead (replica_clean.h), and answers
 * to earlier requests must be dropped; -ENOSPC, -EIO, -ENOMEM; -ENODATA gone.
 */
int kbr_replica_append(struct kbr_partition *part, void *buf, size_t len, s32 leader_epoch,
		       s64 hw, s64 start);
/**
 * kbr_replica_truncate() - the leader says that the log diverges
 *
 * Cuts where the own largest epoch up to @diverging->epoch ends, or at
 * @diverging->end if that is below. What the leader has deleted is not kept: a log
 * that would end there begins anew at @diverging->start. Return: as
 * kbr_replica_append().
 */
int kbr_replica_truncate(struct kbr_partition *part, s32 leader_epoch,
			 const struct kbr_replica_diverging *diverging);
/**
 * kbr_replica_restart() - the leader has nothing any more of what comes next: begin anew at its start
 *
 * Drops the whole log. Return: as kbr_replica_append().
 */
int kbr_replica_restart(struct kbr_partition *part, s32 leader_epoch, s64 start);
/**
 * kbr_replica_plan_cut() - kbr_replica_truncate() follows, or kbr_replica_restart() if @diverging is NULL
 *
 * Before a cut the checkpoint files must not promise more than will be left, and they list all
 * partitions. So plan several cuts, and then cut: the first that needs the files to be written has
 * this done for all. Whatever comes of it, kbr_replica_end_plan() follows.
 */
void kbr_replica_plan_cut(struct kbr_partition *part, s32 leader_epoch,
			  const struct kbr_replica_diverging *diverging, s64 start);
void kbr_replica_end_plan(struct kbr_partition *part);

#endif /* _KBR_BROKER_REPLICA_FOLLOW_H */
