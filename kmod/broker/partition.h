/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * A partition: its role, its high watermark and its waiters. Every front end
 * reads and writes its log through partition_read.h and partition_write.h.
 *
 * A standalone broker leads all its partitions, and the high watermark is the
 * synced end of the log (with flush.policy=async, the end of the log). In a
 * cluster, replica.c decides both.
 */
#ifndef _KBR_BROKER_PARTITION_H
#define _KBR_BROKER_PARTITION_H

#include <linux/types.h>
#include <linux/uio.h>
#include <linux/wait.h>

#include "base/turnstile.h"
#include "broker/topic.h"
#include "codec/batch.h"
#include "storage/log.h"
#include "storage/producer.h"

enum kbr_partition_state {
	KBR_PARTITION_OFFLINE,		/* the log is not open */
	KBR_PARTITION_LEADER,
	KBR_PARTITION_REPAIRING,	/* a sync failed; the unsynced end is being cut off */
	KBR_PARTITION_FAILED,		/* stopped at damage or an I/O error, see @error */
	KBR_PARTITION_DELETED,
	KBR_PARTITION_FOLLOWER,		/* in a cluster: copies from the leader, if any */
	KBR_PARTITION_REMOTE,		/* in a cluster: this broker has no replica */
};

/**
 * struct kbr_partition - one partition; freed with its topic
 * @log: its log
 * @topic: its topic (no reference: the topic owns the partition)
 * @index: its number
 * @minor: minor of its device node
 * @state: enum kbr_partition_state (kbr_partition_state(); set by the operation or work item that causes the change)
 * @error: errno that made it REPAIRING or FAILED
 * @opened: @log was opened and not yet closed (operations only, or inside an
 *	I/O section)
 * @has_minor: @minor was allocated
 * @overdue: the last retention check has kept expired records for groups (READ_ONCE)
 * @sync_failures: counts syncs that failed; kbr_produce.failures is its value at
 *	an append, see kbr_partition_lost() (release/acquire)
 * @failed_from: log's synced end when the last sync failed (before @sync_failures)
 * @damaged: offset of damage found by recovery or the scrub, -1 none
 * @damaged_end: end of the damaged range that the scrub found (written before @damaged)
 * @suspect: offset at which a read has met damage, until the upkeep has looked; -1 none (READ_ONCE)
 * @flawed: offset of damage in spite of which the partition goes on, -1 none (READ_ONCE)
 * @lost_from: see kbr_partition_note_loss(); -1 none (READ_ONCE)
 * @hw: high watermark (release/acquire), see kbr_partition_hw()
 * @returned: log end when the topic was undeleted. Open transactions that began below it must be aborted, because no
 *	coordinator will end them. 0: there are none; negated while they are being aborted (READ_ONCE)
 * @hw_noted: the high watermark last sampled for the checkpoint file (kbr_broker.checkpoint_lock)
 * @wait: readers at the end and writers that wait for their acks
 * @turnstile: limits how many appends with &kbr_produce.takes_turn contend for the log's lock
 * @repair: work item that repairs the log after a failed sync
 * @scrub: position at which the scrub, a background check of the log for damage, continues
 * @scrub_pause_ms: until this monotonic time, the scrub skips an active segment that has no copy
 * @cleaner_pause_ms: compaction is paused until this monotonic time (READ_ONCE; compaction)
 * @append_error_ms: monotonic time of @append_error (READ_ONCE; written before it)
 * @append_error: negative errno of the last append that the storage failed (release/acquire)
 * @replicas: replication state; NULL on a standalone broker. Set once, before the partition is published
 * @handles: open devices of this partition alone (kbr_topic.handles_lock)
 * @chunks: its reads of remote storage (kbr_tier.lock)
 */
struct kbr_partition {
	struct kbr_log log;
	struct kbr_topic *topic;
	u32 index;
	u32 minor;
	u32 state;
	bool opened;
	bool has_minor;
	bool overdue;
	int error;
	u32 sync_failures;
	s64 failed_from;
	s64 damaged;
	s64 damaged_end;
	s64 suspect;
	s64 flawed;
	s64 lost_from;
	s64 hw;
	s64 returned;
	s64 hw_noted;
	wait_queue_head_t wait;
	struct kbr_turnstile turnstile;
	struct work_struct repair;
	struct kbr_log_pos scrub;
	s64 scrub_pause_ms;
	s64 cleaner_pause_ms;
	s64 append_error_ms;
	int append_error;
	struct kbr_replicas *replicas;
	struct kbr_handle_counts handles;
	struct list_head chunks;
};

/*
 * @state and @opened publish the log to lockless readers, which see all changes to the log that preceded the store.
 * Access them only through these four functions.
 */
static inline u32 kbr_partition_state(const struct kbr_partition *part)
{
	return smp_load_acquire(&part->state);	/* pairs with kbr_partition_set_state() */
}

static inline void kbr_partition_set_state(struct kbr_partition *part, u32 state)
{
	smp_store_release(&part->state, state);	/* pairs with kbr_partition_state() */
}

static inline bool kbr_partition_opened(const struct kbr_partition *part)
{
	return smp_load_acquire(&part->opened);	/* pairs with kbr_partition_set_opened() */
}

static inline void kbr_partition_set_opened(struct kbr_partition *part, bool opened)
{
	smp_store_release(&part->opened, opened);	/* pairs with kbr_partition_opened() */
}

struct kbr_forwarded;
struct kbr_replicas;

#define KBR_ACKS_NONE	0
#define KBR_ACKS_LEADER	1
#define KBR_ACKS_ALL	(-1)

/**
 * struct kbr_produce_txn - the Kafka transaction of a local /dev writer that batches belong to
 * @id: its transactional id
 * @account: gets the results of batches that are sent to another broker
 */
struct kbr_produce_txn {
	const char *id;
	struct kbr_forwarded *account;
};

/**
 * struct kbr_produce - arguments and results of one append
 * @buf: whole batches back to back in kernel memory; stamped in place
 * @len: bytes (<= KBR_WRITE_BYTES_MAX in at most KBR_WRITE_BATCHES_MAX batches,
 *	or one batch)
 * @acks: KBR_ACKS_*
 * @trusted: the module built the batch from checked parts, so it is not validated again;
 *	@verdict must then describe the one batch
 * @internal: the broker's own code writes to an internal topic
 * @nowait: return -EAGAIN instead of waiting for the unsynced bytes to fall; the caller can park on
 *	kbr_broker.unsynced_wait and retry
 * @takes_turn: for work items: return -EAGAIN if too many others are appending (kbr_partition.turnstile is full)
 * @defer_sync: the caller will call kbr_partition_request_sync(), so that its appends to several partitions share a
 *	sync
 * @lazy: nobody waits for the acks yet, so the sync may wait for further appends
 * @chained: fail with -EIO if the log may have lost an earlier append, whose @failures are given
 * @final: the append is for a device's last close(): it ignores signals and does not wait for room
 * @transactional: batches may be parts of transactions
 * @from_zero: the first batch of a transaction must have sequence 0 (transaction.version 2)
 * @known_only: a producer that the partition does not know must begin with sequence 0; else -ESRCH
 * @mirror: the write copies another topic to a mirror topic: the batches keep their offsets and times (M3 to M5)
 * @origin: in/out: for one batch that a former leader sends again, where it was appended
 * @txn: the device transaction, for batches that are forwarded to another broker; else NULL
 * @txn_owner: see kbr_producer_check_txn()
 * @txn_guard: in/out: 0 at first; see kbr_partition_produce()
 * @marker: see kbr_partition_end_txn()
 * @now_ms: time of the append, if the caller has already read the clock; else 0
 * @verdict: see @trusted
 * @base_offset: out: the first record's offset; in, if @chained: 0, or the required one (-ERANGE)
 * @last_offset: out: offset of the last appended record
 * @records: out: number of appended records
 * @log_append_time: out: the LogAppendTime timestamp in ms, or -1
 * @failures: out: kbr_partition.sync_failures at the append, for kbr_partition_wait_acks()
 * @challenge: out: in a cluster, report -EILSEQ only after this proof (replica_proof.h)
 * @fault: out: why a batch was refused
 * @turn: out: the wait queue for a retry if the turnstile was full; else NULL
 */
struct kbr_produce {
	void *buf;
	size_t len;
	int acks;
	bool trusted;
	bool internal;
	bool nowait;
	bool takes_turn;
	bool defer_sync;
	bool lazy;
	bool chained;
	bool final;
	bool transactional;
	bool from_zero;
	bool known_only;
	bool mirror;
	struct kbr_origin origin;
	const struct kbr_produce_txn *txn;
	u64 txn_owner;
	u64 txn_guard;
	const struct kbr_txn_marker *marker;
	s64 now_ms;
	struct kbr_batch_verdict verdict;
	s64 base_offset;
	s64 last_offset;
	u32 records;
	s64 log_append_time;
	u32 failures;
	u64 challenge;
	enum kbr_batch_fault fault;
	wait_queue_head_t *turn;
};

/**
 * kbr_partition_synced_hw() - return the high watermark that @part will have once the leader has synced its log
 *
 * That is the log end if there are no other replicas; otherwise the current value is returned. Context: any.
 */
s64 kbr_partition_synced_hw(const struct kbr_partition *part);

/**
 * kbr_partition_acked() - the non-blocking form of kbr_partition_wait_acks()
 *
 * Context: any.
 * Return: 1 committed; 0 not yet; -EIO the sync failed (the records may be gone); -EREMOTE this broker is no longer the
 * leader (the records may still be committed); -ENODEV deleted or stopped.
 */
int kbr_partition_acked(const struct kbr_partition *part, s64 offset, u32 failures);

/**
 * kbr_partition_wait_acks() - wait until @offset is committed
 * @offset: last offset of the append
 * @failures: kbr_produce.failures of that append; a failed sync truncates the log and offsets are reused, so the offset
 *	alone is ambiguous
 * @timeout_ms: delivery.timeout.ms
 *
 * Only a fatal signal ends the wait early. Return: 0; -ETIMEDOUT; -EINTR;
 * -EIO the sync failed (the records may be gone); -ENODEV deleted or stopped.
 */
int kbr_partition_wait_acks(struct kbr_partition *part, s64 offset, u32 failures,
			    s64 timeout_ms);

/**
 * kbr_partition_sync() - fsync: everything up to @end (exclusive) is durable
 * @failures: kbr_produce.failures of the first write since the last fsync
 *
 * Kicks a sync and waits for it, at most delivery.timeout.ms, whatever
 * flush.policy says. Return: as kbr_partition_wait_acks().
 */
int kbr_partition_sync(struct kbr_partition *part, s64 end, u32 failures);

/**
 * kbr_partition_lost() - may a failed sync have discarded the record at @offset?
 * @failures: kbr_produce.failures of its append
 *
 * For writers that did not wait for their acks.
 */
bool kbr_partition_lost(const struct kbr_partition *part, s64 offset, u32 failures);

/** kbr_partition_hw() - high watermark, never above the log's end */
static inline s64 kbr_partition_hw(const struct kbr_partition *part)
{
	/* pairs with the release in kbr_partition_raise_hw() */
	s64 hw = smp_load_acquire(&part->hw);

	/* A repair truncates an async topic's log before it lowers the high watermark. */
	return min(hw, kbr_log_end(&part->log));
}

s64 kbr_partition_stable_slow(struct kbr_partition *part, s64 hw);

/** kbr_partition_stable() - last stable offset; any context but interrupts */
static inline s64 kbr_partition_stable(struct kbr_partition *part)
{
	s64 hw = kbr_partition_hw(part);

	/* Read the high watermark first: its acquire makes the transactions that were opened below it visible. */
	return likely(!kbr_txn_open_any(&part->log.txns)) ? hw : kbr_partition_stable_slow(part, hw);
}

/**
 * struct kbr_partition_bounds - the offsets that a fetch reports along with the records
 * @start: log start, which includes remote storage
 * @hw: high watermark
 * @stable: last stable offset: below it no transaction is open
 * @mark: kbr_log_start_mark(), for followers
 */
struct kbr_partition_bounds {
	s64 start;
	s64 hw;
	s64 stable;
	s64 mark;
};

/* The bounds of a partition whose log is not accessible */
#define KBR_PARTITION_NO_BOUNDS	((struct kbr_partition_bounds) { .start = -1, .hw = -1, .stable = -1 })

/**
 * struct kbr_partition_lag - how far a position is behind the end
 * @position: the reader's position, or the log start if that is higher
 * @start: log start
 * @hw: high watermark
 * @records: records from @position to the last one that the reader may see
 * @held: records below @hw that an open transaction holds back
 * @bytes: estimated bytes from @position to the log end, without the held records
 * @ms: age of the next readable batch; 0 at the end, -1 not known
 * @in_store: @position is only in remote storage, so @ms is a lower bound
 */
struct kbr_partition_lag {
	s64 position;
	s64 start;
	s64 hw;
	s64 records;
	s64 held;
	u64 bytes;
	s64 ms;
	bool in_store;
};

/**
 * struct kbr_partition_info - a copy of a partition's state, for netlink
 * @state: enum kbr_partition_state
 * @error: errno that stopped it, 0 if none
 * @damaged: offset of damage, -1 none
 * @leader_epoch: epoch of appends
 * @log_start: first offset that exists in either tier
 * @hw: high watermark
 * @log_end: offset of the next append
 * @synced: first offset not known to be durable
 * @stable: last stable offset
 * @txn: the oldest open transaction; its @first is -1 if there is none
 * @stats: the log's statistics; zero once the broker has stopped
 */
struct kbr_partition_info {
	enum kbr_partition_state state;
	int error;
	s64 damaged;
	s32 leader_epoch;
	s64 log_start;
	s64 hw;
	s64 log_end;
	s64 synced;
	s64 stable;
	struct kbr_txn_range txn;
	struct kbr_log_stats stats;
};

/** kbr_partition_describe() - fill @info; at any time while a reference on the topic is held */
void kbr_partition_describe(struct kbr_partition *part, struct kbr_partition_info *info);

/** kbr_partition_check_leader() - return -EREMOTE if this broker does not lead @part, otherwise 0 */
static inline int kbr_partition_check_leader(const struct kbr_partition *part)
{
	u8 state = kbr_partition_state(part);

	return state == KBR_PARTITION_FOLLOWER || state == KBR_PARTITION_REMOTE ? -EREMOTE : 0;
}

/** kbr_partition_leader_epoch() - return the latest leader epoch that this broker knows, or -1 */
s32 kbr_partition_leader_epoch(const struct kbr_partition *part);

/** kbr_partition_serves() - is there a log that consumers may read? */
static inline bool kbr_partition_serves(const struct kbr_partition *part)
{
	u8 state = kbr_partition_state(part);

	return state == KBR_PARTITION_LEADER || state == KBR_PARTITION_FOLLOWER;
}

/** kbr_partition_advance() - handle a completed sync, or a failed one (@err), and wake the waiters */
void kbr_partition_advance(struct kbr_partition *part, int err);
/** kbr_partition_wake() - wake all readers and writers of @part, for example when its topic or broker ends */
void kbr_partition_wake(struct kbr_partition *part);

/* For replica.c and replica_follow.c */

/** kbr_partition_raise_hw() - raise the high watermark to at least @to; safe against concurrent calls; any context */
void kbr_partition_raise_hw(struct kbr_partition *part, s64 to);
/** kbr_partition_advance_hw() - recompute the leader's high watermark after a follower's progress, and wake readers */
void kbr_partition_advance_hw(struct kbr_partition *part);
/** kbr_partition_follow_hw() - raise a follower's high watermark to @hw, and wake readers */
void kbr_partition_follow_hw(struct kbr_partition *part, s64 hw);
/**
 * kbr_partition_cutting() - announce that the records from @offset on are about to be truncated
 *
 * Their writers get an error, so that they do not mistake later records at the same offsets for their own.
 */
void kbr_partition_cutting(struct kbr_partition *part, s64 offset);
/** kbr_partition_is_lost() - has @part failed for good, because its log is damaged, missing or cannot be opened? */
static inline bool kbr_partition_is_lost(const struct kbr_partition *part)
{
	return unlikely(kbr_partition_state(part) == KBR_PARTITION_FAILED);
}

static inline struct kbr_partition *kbr_partition_of(struct kbr_log *log)
{
	return container_of(log, struct kbr_partition, log);
}

/* Size of "<topic>-<n>", including the NUL */
#define KBR_PARTITION_NAME_SIZE	(KBR_TOPIC_NAME_MAX + 12)

#endif /* _KBR_BROKER_PARTITION_H */
