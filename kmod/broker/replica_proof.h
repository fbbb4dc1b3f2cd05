/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * A leader proves that it still leads, before it returns an error that is fatal to clients.
 *
 * A leader that is cut off or was paused may not know of its successor. Suppose that a producer
 * writes sequence 0 to it, 1 to the successor, and 2 to it again. It then sees a gap, although the
 * producer has made no mistake. No evidence from before the request rules that out.
 *
 * So the leader issues a challenge, and waits for the followers that could succeed it: those in the
 * in-sync set, and those that it has proposed for the set. A successor does not fetch from it. If
 * each of them sends a Fetch after the challenge, none of them led when the request arrived.
 *
 * A Fetch that arrives after the challenge may have been sent long before. But a follower has only
 * two in flight, so it sends the third one after the response to the first. The leader responds to
 * these at once, and so a proof takes three round trips, even if the partition is idle.
 */
#ifndef _KBR_BROKER_REPLICA_PROOF_H
#define _KBR_BROKER_REPLICA_PROOF_H

#include "broker/replica.h"

/* A writer waits this long for a proof, and is then sent to look for another leader, ms */
#define KBR_PROOF_WAIT_MS	3000

/** kbr_replica_challenge() - begin a proof; returns its number, which is never 0 */
u64 kbr_replica_challenge(struct kbr_partition *part);
/**
 * kbr_replica_proven() - has this broker led @part since @challenge? @part->wait reports changes
 *
 * Return: 1 it has; 0 that is not known yet; -EREMOTE the leadership has ended.
 */
int kbr_replica_proven(struct kbr_partition *part, u64 challenge);
/** kbr_replica_awaits_fetch() - does a proof need another Fetch of follower @id? */
bool kbr_replica_awaits_fetch(struct kbr_partition *part, s32 id);
/** kbr_replica_count_fetch_locked() - count a Fetch; returns true if it may complete a proof */
bool kbr_replica_count_fetch_locked(struct kbr_replicas *reps,
				    struct kbr_replica_progress *progress);
/**
 * kbr_replica_confirm_gap() - wait for the proof that kbr_partition_produce() has begun for @p
 * @err: the result of that call
 *
 * A writer that must not wait goes by the signs of life of the last 1.5 seconds instead. Forwarding
 * cannot replace that: it takes a write's batches one by one, and may report errors only later.
 *
 * Return: @err, or -EREMOTE if it is a gap in the sequence and there is no proof; -EINTR.
 */
int kbr_replica_confirm_gap(struct kbr_partition *part, const struct kbr_produce *p, int err);
/** kbr_replica_may_be_behind() - may another replica have records that this one lacks? */
bool kbr_replica_may_be_behind(struct kbr_partition *part);
/** kbr_replica_may_be_cut_off() - has this broker of a cluster lost its controller? Any context */
bool kbr_replica_may_be_cut_off(const struct kbr_partition *part);

#endif /* _KBR_BROKER_REPLICA_PROOF_H */
