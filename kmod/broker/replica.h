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
 * tests/static/model/replication.pml checks these rules. Its assumptions, H1 to H9,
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

struct kbr_link_part;

bool kbr_id_set_has(const struct kbr_id_set *set, s32 id);

/**
 * struct kbr_replica_state - a partition's state, as decided by the controller
 * @leader: node.id, -1 none
 * @leader_epoch: rises with each change of @leader
 * @partition_epoch: rises with each change of this state
 * @replicas: the preferred leader first
 * @isr: in-sync replicas
 * @elr: eligible leader replicas
 * @min_isr: the controller's min.insync.replicas; 0: not known, and the topic's config applies
 * @adding: which of @replicas a reassignment adds: bit 0 the first
 * @removing: which of @replicas the reassignment will remove
 * @barred: which of @replicas the controller would not let into the in-sync set
 * @added_epoch: leader epoch in which a reassignment added this broker's replica; 0 if unknown
 * @unclean_epoch: the last leader epoch whose leader may have lacked committed records; 0: none
 * @move_rate: limit in bytes per second for copying to the replicas in @adding, shared with other partitions; 0: none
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
	u16 barred;
	s32 added_epoch;
	s32 unclean_epoch;
	s64 move_rate;
};

/* A follower whose disk is full reports this as its partition epoch. It is lower than any real epoch. */
#define KBR_REPLICA_NO_ROOM	(-2)
/* The most Fetches that a follower of any version has in flight; replica_proof.h relies on it. */
#define KBR_REPLICA_FETCHES_MAX	2

/**
 * struct kbr_replica_progress - a leader's view of one follower
 * @id: node.id
 * @barred: its bit of kbr_replica_state.barred
 * @broker_epoch: broker epoch of its last authenticated Fetch, -1 if it has not fetched
 * @end: its log end, -1 not known
 * @synced: its synced log end, -1 not known
 * @start: its log start, -1 not known
 * @hw: the high watermark that it knows, -1 not known
 * @cleaned: up to where its log is compacted, -1 not known
 * @partition_epoch: the newest partition epoch that its broker has applied; S32_MAX if it does not report one
 * @caught_up_ms: when it last had all of the leader's records (monotonic)
 * @mark_ms: time of an earlier Fetch
 * @mark_end: the leader's log end at @mark_ms: on reaching it, the follower counts as caught up at that time; S64_MAX:
 *	none
 * @met: low bits of the last challenge after which it has sent a Fetch (replica_proof.h)
 * @meeting: low bits of kbr_replicas.challenge at each of its last Fetches, oldest first
 */
struct kbr_replica_progress {
	s32 id;
	bool barred;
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
	u32 met;
	u32 meeting[KBR_REPLICA_FETCHES_MAX];
};

/**
 * struct kbr_replicas - the replication state of a partition on a cluster member
 * @lock: protects all members; only wait queue locks nest inside it; any context but interrupts
 * @role: enum kbroker_replica_role (also READ_ONCE)
 * @followed: the partition is registered with the fetcher (operations only)
 * @out_of_sync: follower: there is a leader, and this replica is not in the ISR (also READ_ONCE)
 * @fetched: the fetcher's state for the partition; NULL if it is not fetched (RCU; owned by the fetcher)
 * @state: as received from the controller; @state.leader_epoch is -1 until then
 * @wanted: the in-sync set requested from the controller; empty if none
 * @epoch_start: leader: the log's end when its leadership began
 * @challenge: number of the last proof of leadership that was begun, 0 none (also READ_ONCE)
 * @challenge_void: proofs up to this one were begun in an earlier role or leader epoch
 * @rescued_end: where the last rescue ended the log, as its leader said; S64_MAX unknown
 * @absent: a log that the broker may have had was missing at the start or at an undelete (only operations write it)
 * @recopied: follower: a restored log was emptied to be copied again (owned by the fetcher)
 * @resigned: leader epoch in which this broker stepped down and must not lead again; -1 none
 * @lost: leader epoch in which this replica first reported its log as lost; -1 none
 * @lost_asked: partition epoch of the last such report
 * @lost_ms: time of the last such report
 * @followers: entries of @progress
 * @progress: leader: one entry per follower; sized exactly, as there may be tens of thousands of partitions
 * @cleaned: follower: up to where all replicas are compacted, as its leader said; 0 not known
 * @inherited: follower: records below this offset came from earlier leaderships; S64_MAX until the first append (owned
 *	by the fetcher while it follows)
 * @set_aside: follower: records from this offset on are copied to the trash but not yet truncated; S64_MAX: none (owned
 *	by the fetcher, too)
 * @lag: follower: offsets that it lacked of the leader's high watermark; -1 not known (READ_ONCE)
 * @read_until: follower: monotonic time until which it counts as having a reader (replica_defer.h)
 * @deferred_end: follower: the leader may defer high watermarks up to here (also READ_ONCE)
 * @no_room_for: size of the last append that failed because the disk was full, or had an error; 0: none (READ_ONCE)
 * @unsynced_end: leader: the log end at @unsynced_ms; if syncing up to it takes too long, the disk counts as hung
 * @unsynced_ms: monotonic time at which @unsynced_end was sampled
 * @drain_until: monotonic time until which queues deliver no jobs in @drain_epoch (READ_ONCE)
 * @hold_until: the same for the writes of this broker's devices (READ_ONCE)
 * @drain_epoch: the leader epoch that the controller is about to end (READ_ONCE)
 * @appending: writes of devices that are being appended or forwarded right now
 * @device_end: where the records end that devices have appended here (also READ_ONCE)
 * @forward: device writes for another leader; NULL: there were none (remote/forward.c)
 * @remote: device reads from a leader on another broker; NULL: there were none (remote/read.c)
 */
struct kbr_replicas {
	spinlock_t lock;
	u8 role;
	bool followed;
	bool out_of_sync;
	bool absent;
	bool recopied;
	struct kbr_link_part __rcu *fetched;
	struct kbr_replica_state state;
	struct kbr_id_set wanted;
	s64 epoch_start;
	u64 challenge;
	u64 challenge_void;
	s64 rescued_end;
	s32 resigned;
	s32 lost;
	s32 lost_asked;
	s64 lost_ms;
	unsigned int followers;
	struct kbr_replica_progress *progress;
	s64 cleaned;
	s64 inherited;
	s64 set_aside;
	s64 lag;
	s64 read_until;
	s64 deferred_end;
	u32 no_room_for;
	s64 unsynced_end;
	s64 unsynced_ms;
	s64 drain_until;
	s64 hold_until;
	s32 drain_epoch;
	atomic_t appending;
	s64 device_end;
	struct kbr_forward_stream *forward;
	struct kbr_remote *remote;
};

/** kbr_replica_alloc() - allocate @part's replication state, without a role; 0 or -ENOMEM */
int kbr_replica_alloc(struct kbr_partition *part);
void kbr_replica_free(struct kbr_partition *part);
/**
 * kbr_replica_give_up() - if @part's log is damaged or missing, ask the controller to remove it from ISR and ELR
 *
 * Does nothing before the first state from the controller, or if the same request was made recently.
 * Context: process, may sleep.
 */
void kbr_replica_give_up(struct kbr_partition *part);
/** kbr_replica_tell_leader() - make the fetcher report @part's progress to its leader; any context but interrupts */
void kbr_replica_tell_leader(struct kbr_partition *part);
/** kbr_replica_found() - withdraw the report to the controller that @part's log is damaged or missing. May sleep */
void kbr_replica_found(struct kbr_partition *part);
/** kbr_replica_leads() - does this broker lead @part? Always true if it is standalone. Any context */
static inline bool kbr_replica_leads(const struct kbr_partition *part)
{
	return !part->replicas || READ_ONCE(part->replicas->role) == KBROKER_REPLICA_ROLE_LEADER;
}

/**
 * kbr_replica_check_leader() - return -EREMOTE unless this broker may answer as @part's leader
 *
 * The partition's state alone does not show the role while the log has failed or is repaired.
 */
static inline int kbr_replica_check_leader(const struct kbr_partition *part)
{
	return kbr_replica_leads(part) ? kbr_partition_check_leader(part) : -EREMOTE;
}

/** kbr_replica_unfollow() - stop fetching @part; the fetcher does not touch it afterwards. Only in an operation */
void kbr_replica_unfollow(struct kbr_partition *part);

/**
 * kbr_replica_prepare() - create a new replica's log ahead of kbr_replica_apply(), so that many share one sync
 *
 * Return: 1 if the log was created: call kbr_broker_save_logs() before kbr_replica_apply(); 0 if it exists or is not
 * needed; or the error that kbr_replica_apply() would return.
 */
int kbr_replica_prepare(struct kbr_partition *part, const struct kbr_replica_state *state,
			struct kbr_refusal *why);

/**
 * kbr_replica_apply() - take on the role that the controller's @state assigns to this broker
 *
 * Creates the log of a newly assigned replica, and removes the log of a replica that is no longer assigned. A partition
 * epoch that was already applied changes nothing.
 *
 * Context: operations of the broker only.
 * Return: 0; -ESTALE the known state is newer; -EINVAL the sets contradict each other; -ENODEV gone; an error of the
 * log, after which the partition is FAILED.
 */
int kbr_replica_apply(struct kbr_partition *part, const struct kbr_replica_state *state,
		      struct kbr_refusal *why);

/** kbr_replica_epoch_start() - return the log end at which the leadership began; call kbr_replica_get() first */
s64 kbr_replica_epoch_start(struct kbr_partition *part);
/**
 * kbr_replica_get() - copy the controller's state, and this broker's role unless @role is NULL
 *
 * Return: false if the broker is standalone or has received no state.
 */
bool kbr_replica_get(struct kbr_partition *part, struct kbr_replica_state *state,
		     enum kbroker_replica_role *role);
/** kbr_replica_get_progress() - copy the followers' progress to @out[KBROKER_REPLICAS_MAX]; returns the count */
unsigned int kbr_replica_get_progress(struct kbr_partition *part, struct kbr_replica_progress *out);

/** kbr_replica_is_elsewhere() - has the controller assigned no replica of @part to this broker? Any context */
static inline bool kbr_replica_is_elsewhere(const struct kbr_partition *part)
{
	const struct kbr_replicas *reps = part->replicas;

	return unlikely(reps) && READ_ONCE(reps->role) == KBROKER_REPLICA_ROLE_NONE &&
	       READ_ONCE(reps->state.partition_epoch) >= 0;
}

/**
 * kbr_replica_can_commit() - does the last known state of @part have a leader and enough replicas for acks=all?
 *
 * Context: any but interrupts. True for a standalone partition, whose only replica is here.
 */
bool kbr_replica_can_commit(struct kbr_partition *part);

/**
 * kbr_replica_knows_bounds() - does this broker know the current start and end offsets for readers of @part?
 *
 * If not, ask the leader: the local replica is missing, lost or out of sync. Context: any but interrupts.
 */
bool kbr_replica_knows_bounds(struct kbr_partition *part);

/* ---- a leader's side ---- */

/**
 * kbr_replica_raise_hw() - raise a leader's high watermark to the smallest end in the in-sync set
 *
 * Context: any but interrupts; @part->replicas must be set.
 */
void kbr_replica_raise_hw(struct kbr_partition *part);

/**
 * kbr_replica_hw_known() - is a new leader's high watermark at least that of the previous leader (KIP-207)?
 *
 * That is only certain once the high watermark has reached the offset at which the leadership began. Until then, more
 * records may be committed than this leader knows. Context: any but interrupts.
 */
bool kbr_replica_hw_known(struct kbr_partition *part);
/**
 * kbr_replica_readers_end() - return the highest offset that readers may have reached
 *
 * That is the high watermark, or the start of the leadership while a new leader's high watermark lags behind it.
 * Otherwise a reader that seeks to its old position or to the end would read records twice. Context: any but
 * interrupts.
 */
s64 kbr_replica_readers_end(struct kbr_partition *part);
/** kbr_replica_readers_stable() - kbr_replica_readers_end() for read_committed readers: the last stable offset */
s64 kbr_replica_readers_stable(struct kbr_partition *part);

/** kbr_replica_has() - return the follower's synced end offset, or its log end if @async (flush.policy=async) */
static inline s64 kbr_replica_has(const struct kbr_replica_progress *progress, bool async)
{
	return async ? progress->end : progress->synced;
}

/** kbr_replica_set_state_locked() - store the controller's @state; @reps->lock held */
void kbr_replica_set_state_locked(struct kbr_replicas *reps, const struct kbr_replica_state *state);
/** kbr_replica_find() - return the progress of follower @id, or NULL; @reps->lock held */
struct kbr_replica_progress *kbr_replica_find(struct kbr_replicas *reps, s32 id);

/** kbr_replica_check_isr() - can @part accept acks=all? 0; -ENOLINK the in-sync set is too small; -EREMOTE */
int kbr_replica_check_isr(struct kbr_partition *part);

/**
 * struct kbr_replica_fetch - the contents of a follower's Fetch for one partition
 * @id: its authenticated node.id
 * @broker_epoch: its authenticated broker epoch
 * @leader_epoch: the leader epoch that it follows
 * @last_epoch: leader epoch of its last record, -1 none
 * @offset: its log end
 * @synced: its synced log end, -1 if not reported
 * @start: its log start, -1 if not reported
 * @hw: the last high watermark that it received, -1 none
 * @cleaned: offset up to which its log is compacted, -1 if not reported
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
	s32 partition_epoch;
};

/**
 * struct kbr_replica_diverging - the point at which a follower's log diverges from the leader's
 * @epoch: the leader's largest epoch that is not above the follower's last epoch
 * @end: end of @epoch in the leader's log
 * @start: the leader's log start, -1 if not reported
 */
struct kbr_replica_diverging {
	s32 epoch;
	s64 end;
	s64 start;
};

/* ---- a follower's side: for the fetcher alone, one caller at a time ---- */

/**
 * struct kbr_replica_position - a follower's position, for its next Fetch
 * @leader: node.id of the leader, -1 none
 * @leader_epoch: current leader epoch
 * @partition_epoch: the last partition epoch applied, or KBR_REPLICA_NO_ROOM
 * @last_epoch: leader epoch of the last record, -1 none
 * @start: log start, which includes remote storage
 * @end: log end, which is the next offset to fetch
 * @synced: synced log end
 * @cleaned: offset up to which the log is compacted, -1 if the topic is not compacted
 * @history: checksum of the log's history, -1 if the leader is not to be told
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
	s64 history;
};

#endif /* _KBR_BROKER_REPLICA_H */
