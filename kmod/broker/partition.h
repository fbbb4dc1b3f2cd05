/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * A partition: its role, its high watermark and its waiters. Every front end
 * reads and writes its log through these functions.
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
	KBR_PARTITION_OFFLINE,		/* not opened, or could not be */
	KBR_PARTITION_LEADER,
	KBR_PARTITION_REPAIRING,	/* a sync failed; the unsynced end is being cut off */
	KBR_PARTITION_FAILED,		/* stopped at damage or an I/O error, see @error */
	KBR_PARTITION_DELETED,
	KBR_PARTITION_FOLLOWER,		/* a member's: copies its leader, if there is one */
	KBR_PARTITION_REMOTE,		/* a member's: no replica is here */
};

/**
 * struct kbr_partition - one partition; freed with its topic
 * @log: its log
 * @topic: its topic (no reference: the topic owns the partition)
 * @index: its number
 * @minor: minor of its device node
 * @state: enum kbr_partition_state (kbr_partition_state(); changed by the operation or the
 *	work that brings it there)
 * @error: errno that made it REPAIRING or FAILED
 * @opened: @log was opened and not yet closed (operations only, or inside an
 *	I/O section)
 * @has_minor: @minor was allocated
 * @sync_failures: counts syncs that failed; kbr_produce.failures is its value at
 *	an append, see kbr_partition_lost() (release/acquire)
 * @failed_from: log's synced end when the last sync failed (before @sync_failures)
 * @damaged: offset of damage found by recovery or the scrub, -1 none
 * @damaged_end: where what the scrub found ends (before @damaged)
 * @hw: high watermark (release/acquire), see kbr_partition_hw()
 * @returned: log end when its topic came back after it was deleted: nobody ends the transactions
 *	that began below; 0 there are none; negative: they are being aborted (READ_ONCE)
 * @hw_noted: the last one for its checkpoint file (kbr_broker.checkpoint_lock)
 * @wait: readers at the end and writers that wait for their acks
 * @turnstile: for appends with &kbr_produce.takes_turn
 * @repair: work item
 * @scrub: where the scrub goes on
 * @cleaner_pause_ms: it is not compacted before (monotonic, READ_ONCE; compaction)
 * @replicas: what a member of a cluster is to it; NULL standalone. Set once,
 *	before it is published
 * @handles: open devices of this partition alone (kbr_topic.handles_lock)
 */
struct kbr_partition {
	struct kbr_log log;
	struct kbr_topic *topic;
	u32 index;
	u32 minor;
	u32 state;
	bool opened;
	bool has_minor;
	int error;
	u32 sync_failures;
	s64 failed_from;
	s64 damaged;
	s64 damaged_end;
	s64 hw;
	s64 returned;
	s64 hw_noted;
	wait_queue_head_t wait;
	struct kbr_turnstile turnstile;
	struct work_struct repair;
	struct kbr_log_pos scrub;
	s64 cleaner_pause_ms;
	struct kbr_replicas *replicas;
	struct kbr_handle_counts handles;
};

/*
 * @state and @opened announce the log to code that holds no lock, which finds the log as it was
 * when they were set. They are read and set through these four functions.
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
 * struct kbr_produce_txn - the transaction of a device that batches belong to
 * @id: its transactional id
 * @account: gets the results of batches that are sent to another broker
 */
struct kbr_produce_txn {
	const char *id;
	struct kbr_forwarded *account;
};

/**
 * struct kbr_produce - one produce: in and out
 * @buf: whole batches back to back in kernel memory; stamped in place
 * @len: bytes (<= KBR_WRITE_BYTES_MAX in at most KBR_WRITE_BATCHES_MAX batches,
 *	or one batch)
 * @acks: KBR_ACKS_*
 * @trusted: built by our own code from checked parts: not validated again;
 *	@verdict must then describe the one batch
 * @internal: the broker's own code writes to an internal topic
 * @nowait: -EAGAIN instead of waiting for unsynced bytes to fall; who parks on
 *	kbr_broker.unsynced_wait then tries again
 * @takes_turn: -EAGAIN also if kbr_partition.turnstile does not admit it; for workers
 * @defer_sync: kbr_partition_request_sync() follows, so that what one caller
 *	appends to several partitions shares a sync
 * @final: the last close() of a device: no signal may end it, nor does it wait
 *	for room
 * @transactional: batches may be parts of transactions
 * @from_zero: the first batch of such a transaction has sequence 0 (transaction.version 2)
 * @known_only: a producer that the partition does not know must begin with sequence 0; else -ESRCH
 * @mirror: from the writer of a mirror: the batches keep their offsets and times (M3 to M5)
 * @txn: of a device, for batches that go to another broker; else NULL
 * @txn_guard: in/out: 0 at first; see kbr_partition_produce()
 * @marker: see kbr_partition_end_txn()
 * @now_ms: time of the append, if the caller has asked the clock already; else 0
 * @verdict: see @trusted
 * @base_offset: out
 * @last_offset: out
 * @records: out
 * @log_append_time: out: ms or -1
 * @failures: out: what kbr_partition_wait_acks() compares
 * @fault: out: why a batch was refused
 * @turn: out: if the turnstile has not admitted it, where to wait for another try; else NULL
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
	bool final;
	bool transactional;
	bool from_zero;
	bool known_only;
	bool mirror;
	const struct kbr_produce_txn *txn;
	u64 txn_guard;
	const struct kbr_txn_marker *marker;
	s64 now_ms;
	struct kbr_batch_verdict verdict;
	s64 base_offset;
	s64 last_offset;
	u32 records;
	s64 log_append_time;
	u32 failures;
	enum kbr_batch_fault fault;
	wait_queue_head_t *turn;
};

/**
 * kbr_partition_produce() - validate and append; does not wait for acks
 *
 * Asks for a sync where @p->acks needs one (and lets the background do it
 * otherwise). Interruptible until the append begins.
 *
 * Return: 0; -EBADMSG, -EINVAL, -EMSGSIZE, -EFBIG, -ETIME, -EOPNOTSUPP as
 * kbr_batch_validate(); -ENOLINK in-sync set too small; -ENODEV gone;
 * -EREMOTE another broker leads it; -EIO stopped; -ENOSPC; -EROFS internal
 * topic, or @p->mirror does not fit the topic; -ERANGE the mirror ends elsewhere; -EAGAIN; -EINTR; -ENOMEM;
 * -EILSEQ, -EKEYEXPIRED idempotent producer; -EUNATCH not a part of the transaction that
 * the producer has open; -ENOTCONN it would begin a transaction in the partition: ask the
 * transaction's coordinator whether the partition belongs to it, then call again with the same
 * @p->txn_guard. If something of the producer has come meanwhile, the answer is void, and
 * the next one is -ENOTCONN again. Who knows that it does sets KBR_TXN_GUARD_KNOWN.
 */
int kbr_partition_produce(struct kbr_partition *part, struct kbr_produce *p);

/**
 * kbr_partition_check() - would the leader of @part refuse what @p holds?
 *
 * Return: 0, or as kbr_partition_produce() what is wrong with it.
 */
int kbr_partition_check(struct kbr_partition *part, struct kbr_produce *p);

/**
 * kbr_partition_synced_hw() - the high watermark, once the leader's own disk has all of the log
 *
 * Only without other replicas is that known to be the log end. Context: any.
 */
s64 kbr_partition_synced_hw(const struct kbr_partition *part);
/**
 * kbr_partition_want_sync() - have what was appended synced: at once if somebody waits, soon if nobody does
 * @async: the topic's flush.policy; upkeep then syncs it, unless the configs or the memory cannot wait so long
 *
 * Context: inside an I/O section.
 */
void kbr_partition_want_sync(struct kbr_partition *part, int acks, bool async);
/** kbr_partition_request_sync() - the sync that @p->defer_sync left out, if @p->acks needs it */
void kbr_partition_request_sync(struct kbr_partition *part, const struct kbr_produce *p);
/** kbr_partition_sync_markers() - likewise, of markers: see kbr_partition_marked() */
void kbr_partition_sync_markers(struct kbr_partition *part);

/**
 * kbr_partition_acked() - kbr_partition_wait_acks() for who must not wait
 *
 * Context: any.
 * Return: 1 committed; 0 not yet; -EIO the sync failed (the records may be
 * gone); -EREMOTE it leads no more: they may still be committed; -ENODEV
 * deleted or stopped.
 */
int kbr_partition_acked(const struct kbr_partition *part, s64 offset, u32 failures);

/**
 * kbr_partition_wait_acks() - wait until @offset is committed
 * @offset: last offset of what was appended
 * @failures: kbr_produce.failures of that append: offsets are used again after
 *	a failed sync cut the log, so the offset alone does not tell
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
 * kbr_partition_lost() - may a failed sync have taken the record at @offset?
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

	/* a repair cuts the log of an async topic before it lowers the watermark */
	return min(hw, kbr_log_end(&part->log));
}

s64 kbr_partition_stable_slow(struct kbr_partition *part, s64 hw);

/** kbr_partition_stable() - last stable offset; any context but interrupts */
static inline s64 kbr_partition_stable(struct kbr_partition *part)
{
	s64 hw = kbr_partition_hw(part);

	/* Who sees a high watermark sees the transactions that were opened below it. */
	return likely(!kbr_txn_open_any(&part->log.txns)) ? hw : kbr_partition_stable_slow(part, hw);
}

/**
 * kbr_partition_read() - whole batches from @pos on, below the high watermark
 *
 * Return: as kbr_log_read(); 0 at the high watermark; -ENODATA gone (end of file).
 */
ssize_t kbr_partition_read(struct kbr_partition *part, struct kbr_log_pos *pos,
			   struct iov_iter *to, size_t *room);

/**
 * kbr_partition_read_committed() - the same below the last stable offset
 * @committed: as for kbr_log_read(); NULL: up to the high watermark, as kbr_partition_read()
 */
ssize_t kbr_partition_read_committed(struct kbr_partition *part, struct kbr_log_pos *pos,
				     struct iov_iter *to, size_t *room,
				     struct kbr_log_committed *committed);

/**
 * struct kbr_partition_bounds - what a fetch tells beside the records
 * @start: log start
 * @hw: high watermark
 * @stable: last stable offset: below it no transaction is open
 */
struct kbr_partition_bounds {
	s64 start;
	s64 hw;
	s64 stable;
};

/* Of a partition that can't be looked at */
#define KBR_PARTITION_NO_BOUNDS	((struct kbr_partition_bounds) { .start = -1, .hw = -1, .stable = -1 })

/** kbr_partition_get_bounds() - 0; -ENODATA gone; -EIO it was never opened */
int kbr_partition_get_bounds(struct kbr_partition *part, struct kbr_partition_bounds *bounds);

/**
 * kbr_partition_map() - whole batches from @pos on, below the high watermark, to be sent
 * @max: as kbr_log_map()
 * @slice: result; holds segment and file alone: neither the deletion of the
 *	topic nor its broker's stop waits for it, but the directory must live
 *	until kbr_log_unmap()
 * @bounds: as they were before @slice was looked for
 *
 * Return: 1 with a slice; 0 nothing below the high watermark; -ERANGE outside
 * of the log; -EBADMSG damage; -EIO; -ENOMEM; -ENODATA gone. @bounds is set
 * unless it is gone.
 */
int kbr_partition_map(struct kbr_partition *part, struct kbr_log_pos *pos, size_t max,
		      struct kbr_log_slice *slice, struct kbr_partition_bounds *bounds);

/** kbr_partition_map_committed() - the same, below the last stable offset */
int kbr_partition_map_committed(struct kbr_partition *part, struct kbr_log_pos *pos, size_t max,
				struct kbr_log_slice *slice, struct kbr_partition_bounds *bounds);

/**
 * kbr_partition_check_epoch() - is @epoch, which a client believes in, the leader epoch?
 * @epoch: -1: the client does not know
 *
 * Return: 0; -ESTALE it is older; -ESRCH it is newer; -ENODATA gone.
 */
int kbr_partition_check_epoch(struct kbr_partition *part, s32 epoch);

/** kbr_partition_epoch_end() - as kbr_log_epoch_end(); 0, -ENODATA gone, -EIO */
int kbr_partition_epoch_end(struct kbr_partition *part, s32 epoch, s32 *found, s64 *end);

/** kbr_partition_epoch_at() - leader epoch of the record at @offset, -1 unknown */
s32 kbr_partition_epoch_at(struct kbr_partition *part, s64 offset);

/**
 * kbr_partition_find_latest_time() - the first record with the largest timestamp
 *
 * Return: as kbr_partition_find_time(); -EINPROGRESS: it is not committed yet.
 */
int kbr_partition_find_latest_time(struct kbr_partition *part, s64 *offset, s64 *found);

/**
 * kbr_partition_find_time() - the first committed record with a timestamp at or after @timestamp
 * @offset: out: exact record offset, -1 if none
 * @found: out: that record's timestamp, -1 if none
 *
 * Return: 0; -ENODATA gone; other errors of the log.
 */
int kbr_partition_find_time(struct kbr_partition *part, s64 timestamp, s64 *offset, s64 *found);

/**
 * struct kbr_partition_lag - how far a position is behind the end
 * @position: it, or the log start if that is above it
 * @start: log start
 * @hw: high watermark
 * @records: between @position and the end for the reader
 * @held: those that an open transaction holds back: from there to @hw
 * @bytes: between @position and the log end, estimated, without what is held back
 * @ms: age of the record at @position, estimated; 0 at the end, -1 not known
 */
struct kbr_partition_lag {
	s64 position;
	s64 start;
	s64 hw;
	s64 records;
	s64 held;
	u64 bytes;
	s64 ms;
};

/**
 * struct kbr_partition_info - a copy of a partition's state, for netlink
 * @state: enum kbr_partition_state
 * @error: errno that stopped it, 0 if none
 * @damaged: offset of damage, -1 none
 * @leader_epoch: epoch of appends
 * @log_start: first offset that exists
 * @hw: high watermark
 * @log_end: offset of the next append
 * @synced: first offset not known to be durable
 * @stable: last stable offset
 * @oldest_ms: about the timestamp of the record at @log_start, -1 none or not known
 * @txn: the oldest open transaction; its @first is -1 if there is none
 * @stats: what storage counts; zero once the broker has stopped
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
	s64 oldest_ms;
	struct kbr_txn_range txn;
	struct kbr_log_stats stats;
};

/** kbr_partition_producers() - the idempotent producers of its log, see kbr_producer_encode(); or an error */
int kbr_partition_producers(struct kbr_partition *part, void **buf, size_t *len);
/** kbr_partition_newest_ms() - about the timestamp of its last record; -1 if this broker knows none */
s64 kbr_partition_newest_ms(struct kbr_partition *part);
/** kbr_partition_describe() - fill @info; at any time while a reference on the topic is held */
void kbr_partition_describe(struct kbr_partition *part, struct kbr_partition_info *info);

/**
 * kbr_partition_map_replica() - as kbr_partition_map(), for a follower: up to the log end
 *
 * kbr_replica_fetched() comes first.
 */
int kbr_partition_map_replica(struct kbr_partition *part, struct kbr_log_pos *pos, size_t max,
			      struct kbr_log_slice *slice, struct kbr_partition_bounds *bounds);

/** kbr_partition_check_leader() - 0, or -EREMOTE: another broker leads it, or none */
static inline int kbr_partition_check_leader(const struct kbr_partition *part)
{
	u8 state = kbr_partition_state(part);

	return state == KBR_PARTITION_FOLLOWER || state == KBR_PARTITION_REMOTE ? -EREMOTE : 0;
}

/** kbr_partition_leader_epoch() - of its leadership as far as it is known here, -1 not at all */
s32 kbr_partition_leader_epoch(const struct kbr_partition *part);

/** kbr_partition_serves() - is there a log that consumers may read? */
static inline bool kbr_partition_serves(const struct kbr_partition *part)
{
	u8 state = kbr_partition_state(part);

	return state == KBR_PARTITION_LEADER || state == KBR_PARTITION_FOLLOWER;
}

/** kbr_partition_advance() - storage's news: the synced end moved, or a sync failed (@err); wakes who waits for it */
void kbr_partition_advance(struct kbr_partition *part, int err);
/**
 * kbr_partition_check_room() - would the disk take @len bytes more?
 * @buf: any bytes; they are not kept
 *
 * Context: may sleep. Return: 0, also where this broker does not lead; -ENOSPC; -EIO; -EROFS an internal
 * topic, or a mirror.
 */
int kbr_partition_check_room(struct kbr_partition *part, const void *buf, size_t len);
/** kbr_partition_wake() - wake everybody who sleeps on it (death of topic or broker) */
void kbr_partition_wake(struct kbr_partition *part);

/* For replica.c and replica_follow.c */

/** kbr_partition_raise_hw() - the high watermark is at least @to; several may come at once; any context */
void kbr_partition_raise_hw(struct kbr_partition *part, s64 to);
/** kbr_partition_advance_hw() - a follower has come further: raise the high watermark, wake who waits */
void kbr_partition_advance_hw(struct kbr_partition *part);
/** kbr_partition_follow_hw() - a follower's high watermark is at least @hw; wake who waits */
void kbr_partition_follow_hw(struct kbr_partition *part, s64 hw);
/**
 * kbr_partition_cutting() - what lies at @offset and above is about to go
 *
 * Its writers must not take other records for theirs.
 */
void kbr_partition_cutting(struct kbr_partition *part, s64 offset);
/** kbr_partition_is_lost() - is its log damaged, gone, or could it not be opened, and no try is left? */
static inline bool kbr_partition_is_lost(const struct kbr_partition *part)
{
	return unlikely(kbr_partition_state(part) == KBR_PARTITION_FAILED);
}

static inline struct kbr_partition *kbr_partition_of(struct kbr_log *log)
{
	return container_of(log, struct kbr_partition, log);
}

/* Bytes of "<topic>-<n>" with its end */
#define KBR_PARTITION_NAME_SIZE	(KBR_TOPIC_NAME_MAX + 12)

#endif /* _KBR_BROKER_PARTITION_H */
