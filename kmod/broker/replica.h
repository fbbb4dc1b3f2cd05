/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * The role of this broker for a partition of a cluster: none, follower or
 * leader; also the other replicas and their progress. The controller elects
 * the leader and decides which replicas are in sync; kbr_replica_apply() applies that.
 *
 * kbr_partition.replicas is NULL on a standalone broker.
 *
 * High watermark (as in Kafka, but based on synced ends): the leader raises it
 * to the smallest end in the in-sync set, including replicas that it has asked
 * the controller to add. It does not raise it while that set is smaller than
 * min.insync.replicas. The end of a replica is what it has on its disk, or,
 * with flush.policy=async, what it has in its log. A follower takes the
 * leader's high watermark, limited by the end of its own log. The high
 * watermark never moves back while the log is open.
 *
 * A log is truncated according to leader epochs only (KIP-101, KIP-279,
 * KIP-320).
 *
 * tests/model/replication.pml checks these rules. Its assumptions, M1 to M9,
 * are named where the code fulfils them: here, in the fetcher and in the
 * daemon.
 */
#ifndef _KBR_BROKER_REPLICA_H
#define _KBR_BROKER_REPLICA_H

#include <linux/spinlock.h>
#include <linux/types.h>
#include <linux/kbroker_netlink.h>

#include "broker/cluster.h"
#include "broker/partition.h"

struct kbr_cluster;
struct kbr_link_part;

bool kbr_id_set_has(const struct kbr_id_set *set, s32 id);

/**
 * struct kbr_replica_state - what the controller says of a partition
 * @leader: node.id, -1 none
 * @leader_epoch: rises with each change of @leader
 * @partition_epoch: rises with each change of anything here
 * @replicas: the preferred leader first
 * @isr: in-sync replicas
 * @elr: eligible leader replicas
 * @min_isr: the controller's min.insync.replicas; 0: not known, and the topic's config applies
 * @adding: which of @replicas a reassignment adds: bit 0 the first
 * @removing: which it will remove
 * @added_epoch: leader epoch in which it added the replica here, if it did; 0: not known
 * @unclean_epoch: the last leader epoch whose leader may have lacked committed records; 0: none
 * @move_rate: bytes per second for the replicas of @adding, together with those of other partitions; 0: no limit
 */
struct kbr_replica_state {
	s32 leader;
	s32 leader_epoch;
	s32 partition_epoch;
	struct kbr_id_set replicas;
	struct kbr_id_set isr;
	struct kbr_id_set elr;
	u32 min_isr;
	u16 adding;
	u16 removing;
	s32 added_epoch;
	s32 unclean_epoch;
	s64 move_rate;
};

/* What a follower whose disk is full says instead of its partition epoch; it is older than any state */
#define KBR_REPLICA_NO_ROOM	(-2)

/**
 * struct kbr_replica_progress - what a leader knows of a follower
 * @id: node.id
 * @broker_epoch: that it proved with its last Fetch, -1: has not fetched
 * @end: its log end, -1 not known
 * @synced: what it has on its disk, -1 not known
 * @start: its log start, -1 not known
 * @hw: the high watermark that it knows, -1 not known
 * @cleaned: up to where its log is compacted, -1 not known
 * @partition_epoch: the newest state of the partition that its broker has applied;
 *	S32_MAX: it does not say
 * @caught_up_ms: when it last had all that the leader had (monotonic)
 * @mark_ms: a time at which it fetched
 * @mark_end: the leader's end then: once it has that, it was caught up then; S64_MAX none
 */
struct kbr_replica_progress {
	s32 id;
	s64 broker_epoch;
	s64 end;
	s64 synced;
	s64 start;
	s64 hw;
	s64 cleaned;
	s32 partition_epoch;
	s64 caught_up_ms;
	s64 mark_ms;
	s64 mark_end;
};

/**
 * struct kbr_replicas - hangs on a partition of a member
 * @lock: everything here; inner to all but the wait queues' locks; any context
 *	but interrupts
 * @role: enum kbroker_replica_role (also READ_ONCE)
 * @followed: the fetcher has it (operations alone)
 * @fetched: what the fetcher notes about it; NULL: it does not fetch it (RCU; the fetcher's)
 * @state: as told; @state.leader_epoch is -1 before anything was told
 * @wanted: in-sync set that was asked for; empty: none
 * @epoch_start: leader: the log's end when its leadership began
 * @absent: a log that the broker may have had was missing when it started or the topic was brought
 *	back (written by operations alone)
 * @resigned: leader epoch in which it led, and will not again; -1 none
 * @lost: leader epoch in which it first asked to be in no set, as its log is lost; -1 none
 * @lost_asked: partition epoch in which it last asked for that
 * @lost_ms: when that was
 * @followers: entries of @progress
 * @progress: leader: of its followers; there may be tens of thousands of partitions, so it has no
 *	room for others
 * @cleaned: follower: up to where all replicas are compacted, as its leader said; 0 not known
 * @inherited: follower: its log below this offset is not from the present leadership; S64_MAX
 *	until the first append (the fetcher's, while it follows)
 * @set_aside: follower: the trash has its records from this offset on, which it has yet to cut off;
 *	S64_MAX: none (likewise)
 * @no_room_for: size of the last append that failed because the disk was full, or had an error; 0: none (READ_ONCE)
 * @unsynced_end: leader: its end at @unsynced_ms, which its disk is to have by now
 * @unsynced_ms: monotonic
 * @forward: device writes for another leader; NULL: there were none (forward/forward.c)
 * @remote: what device readers want of its leader; NULL: nothing was (forward/remote_read.c)
 */
struct kbr_replicas {
	spinlock_t lock;
	u8 role;
	bool followed;
	bool absent;
	struct kbr_link_part __rcu *fetched;
	struct kbr_replica_state state;
	struct kbr_id_set wanted;
	s64 epoch_start;
	s32 resigned;
	s32 lost;
	s32 lost_asked;
	s64 lost_ms;
	unsigned int followers;
	struct kbr_replica_progress *progress;
	s64 cleaned;
	s64 inherited;
	s64 set_aside;
	u32 no_room_for;
	s64 unsynced_end;
	s64 unsynced_ms;
	struct kbr_forward_stream *forward;
	struct kbr_remote *remote;
};

/** kbr_replica_alloc() - @part belongs to a cluster: no replica is here until something is told; 0, -ENOMEM */
int kbr_replica_alloc(struct kbr_partition *part);
void kbr_replica_free(struct kbr_partition *part);
/**
 * kbr_replica_give_up() - @part's log may be lost: then ask the controller to be in no set
 *
 * Nothing where it is not lost, was told nothing yet, or asked a moment ago.
 * Context: process, may sleep.
 */
void kbr_replica_give_up(struct kbr_partition *part);
/** kbr_replica_tell_leader() - there is news of @part for its leader; any context but interrupts */
void kbr_replica_tell_leader(struct kbr_partition *part);
/** kbr_replica_found() - @part's log is lost no longer; nothing if standalone. Context: process, may sleep */
void kbr_replica_found(struct kbr_partition *part);
/** kbr_replica_leads() - is @part's leader here? Of a standalone broker all are. Any context */
static inline bool kbr_replica_leads(const struct kbr_partition *part)
{
	return !part->replicas || READ_ONCE(part->replicas->role) == KBROKER_REPLICA_ROLE_LEADER;
}

/** kbr_replica_unfollow() - the fetcher does not touch it from here on; operations */
void kbr_replica_unfollow(struct kbr_partition *part);

/**
 * kbr_replica_prepare() - before kbr_replica_apply(), for many: make the log of a new replica
 *
 * Return: 1: it was made, and kbr_broker_save_logs() is to be called before it is
 * applied; 0: it is there, or is not to be; or what kbr_replica_apply() will say.
 */
int kbr_replica_prepare(struct kbr_partition *part, const struct kbr_replica_state *state,
			struct kbr_refusal *why);

/**
 * kbr_replica_apply() - be what the controller says
 *
 * Makes the log of a replica that is new here, and removes that of one that is
 * here no more. A partition epoch that was told before changes nothing.
 *
 * Context: operations of the broker only.
 * Return: 0; -ESTALE what is known is newer; -EINVAL sets that contradict each
 * other; -ENODEV gone; errors of the log: then it is FAILED and says so.
 */
int kbr_replica_apply(struct kbr_partition *part, const struct kbr_replica_state *state,
		      struct kbr_refusal *why);

/** kbr_replica_epoch_start() - of a leader: its log's end when its leadership began; after kbr_replica_get() */
s64 kbr_replica_epoch_start(struct kbr_partition *part);
/** kbr_replica_get() - what was told, and the role; false: standalone, or nothing was told yet */
bool kbr_replica_get(struct kbr_partition *part, struct kbr_replica_state *state,
		     enum kbroker_replica_role *role);
/** kbr_replica_get_progress() - a leader's knowledge of its followers: entries of @out (KBROKER_REPLICAS_MAX) in use */
unsigned int kbr_replica_get_progress(struct kbr_partition *part, struct kbr_replica_progress *out);

/** kbr_replica_is_elsewhere() - was it told that no replica of @part is here? Any context */
static inline bool kbr_replica_is_elsewhere(const struct kbr_partition *part)
{
	const struct kbr_replicas *reps = part->replicas;

	return unlikely(reps) && READ_ONCE(reps->role) == KBROKER_REPLICA_ROLE_NONE &&
	       READ_ONCE(reps->state.partition_epoch) >= 0;
}

/**
 * kbr_replica_can_commit() - has @part a leader and enough replicas for acks=all, as far as this broker was told?
 *
 * Context: any but interrupts. True for a standalone partition, whose only replica is here.
 */
bool kbr_replica_can_commit(struct kbr_partition *part);

/**
 * kbr_replica_knows_bounds() - does this broker know where readers of @part begin and end?
 *
 * Else its leader does: no replica is here, or one that is lost, or not in sync.
 * Context: any but interrupts.
 */
bool kbr_replica_knows_bounds(struct kbr_partition *part);

/* ---- a leader's side ---- */

/**
 * kbr_replica_raise_hw() - raise a leader's high watermark as far as it may go now
 *
 * Context: any but interrupts; @part->replicas is there.
 */
void kbr_replica_raise_hw(struct kbr_partition *part);

/**
 * kbr_replica_hw_known() - does a leader know as much as the one before it did (KIP-207)?
 *
 * Not before its high watermark has reached the start of its leadership: till
 * then more may be committed than it knows. Context: any but interrupts.
 */
bool kbr_replica_hw_known(struct kbr_partition *part);
/**
 * kbr_replica_readers_end() - up to where readers may have come: the high watermark
 *
 * Or what it will be at least, as long as a leader does not know it: else who goes
 * to where it was, or to the end, would read again what it has read.
 * Context: any but interrupts.
 */
s64 kbr_replica_readers_end(struct kbr_partition *part);
/** kbr_replica_readers_stable() - the same for readers of committed records: the last stable offset */
s64 kbr_replica_readers_stable(struct kbr_partition *part);

/** kbr_replica_has() - how far a follower has come, as it counts; @async: its topic's flush.policy */
static inline s64 kbr_replica_has(const struct kbr_replica_progress *progress, bool async)
{
	return async ? progress->end : progress->synced;
}

/** kbr_replica_set_state_locked() - store what the controller has told */
void kbr_replica_set_state_locked(struct kbr_replicas *reps, const struct kbr_replica_state *state);
/** kbr_replica_find() - what is known of follower @id, NULL nothing; @reps->lock held */
struct kbr_replica_progress *kbr_replica_find(struct kbr_replicas *reps, s32 id);

/** kbr_replica_check_isr() - may acks=all be promised? 0; -ENOLINK the in-sync set is too small; -EREMOTE */
int kbr_replica_check_isr(struct kbr_partition *part);

/**
 * struct kbr_replica_fetch - what a follower's Fetch says
 * @id: its node.id, as proved
 * @broker_epoch: as proved
 * @leader_epoch: that it follows in
 * @last_epoch: leader epoch of its last record, -1 none
 * @offset: its log end
 * @synced: what it has on its disk, -1 it does not say
 * @start: its log start, -1 it does not say
 * @hw: the high watermark that it was told, -1 none
 * @cleaned: up to where its log is compacted, -1 it does not say
 * @has_partition_epoch: it says @partition_epoch, as brokers before it do not
 * @partition_epoch: the newest state of the partition that its broker has applied
 */
struct kbr_replica_fetch {
	s32 id;
	s64 broker_epoch;
	s32 leader_epoch;
	s32 last_epoch;
	s64 offset;
	s64 synced;
	s64 start;
	s64 hw;
	s64 cleaned;
	bool has_partition_epoch;
	s32 partition_epoch;
};

/**
 * struct kbr_replica_diverging - where a follower's log is another one
 * @epoch: the largest epoch of the leader's log up to the follower's last
 * @end: where it ends in the leader's log
 * @start: the leader's log start, -1 not said
 */
struct kbr_replica_diverging {
	s32 epoch;
	s64 end;
	s64 start;
};

/* ---- a follower's side: for the fetcher alone, one caller at a time ---- */

/**
 * struct kbr_replica_position - where a follower goes on
 * @leader: whom it follows, -1 nobody
 * @leader_epoch: in which epoch
 * @partition_epoch: of the state that says so
 * @last_epoch: of its last record, -1 none
 * @start: log start
 * @end: log end: what it fetches next
 * @synced: what it has on its disk
 * @cleaned: up to where it is compacted, -1: its topic is not to be
 */
struct kbr_replica_position {
	s32 leader;
	s32 leader_epoch;
	s32 partition_epoch;
	s32 last_epoch;
	s64 start;
	s64 end;
	s64 synced;
	s64 cleaned;
};

#endif /* _KBR_BROKER_REPLICA_H */
