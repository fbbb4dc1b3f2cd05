/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Compaction of replicated partitions. Each replica compacts its own log, but the record that deletes a key, a
 * tombstone, may be removed only when no replica has an older record of that key any more. Otherwise a replica that was
 * offline would bring the old record back when it leads. The same holds for transaction markers.
 *
 * So each follower says in its Fetch up to where its log is compacted, and the leader returns the
 * smallest of these offsets: below it, no replica has a record that a tombstone still has to delete.
 * A replica that has not fetched since the leader changed counts as 0, also if it is dead. What is
 * copied later comes from a leader whose log is compacted up to there.
 *
 * That is not enough for markers. One replica may have removed a transaction and its marker, while
 * another, which is compacted less far or has other segments, still has a batch of it. A new replica
 * that copies the batch from the second and continues with the first as its leader would never get the marker. So a
 * follower accepts no gap in the offsets while a transaction from an earlier leader is open:
 * it cuts its log before that transaction and copies it again (replica_follow.c). Gaps lie below the
 * high watermark, so this happens to no replica that has all committed records.
 */
#ifndef _KBR_BROKER_REPLICA_CLEAN_H
#define _KBR_BROKER_REPLICA_CLEAN_H

#include <linux/types.h>

struct kbr_partition;

/** kbr_replica_cleaned() - return the offset up to which the local log is compacted; -1 for other topics */
s64 kbr_replica_cleaned(const struct kbr_partition *part);
/**
 * kbr_replica_tombstones_below() - return the offset below which all replicas are compacted and tombstones may expire
 *
 * S64_MAX for a standalone broker, which has the only replica. Context: any but interrupts.
 */
s64 kbr_replica_tombstones_below(struct kbr_partition *part);
/**
 * kbr_replica_note_cleaned() - store the leader's report in @leader_epoch that all replicas are compacted to @offset
 */
void kbr_replica_note_cleaned(struct kbr_partition *part, s32 leader_epoch, s64 offset);

#endif /* _KBR_BROKER_REPLICA_CLEAN_H */
