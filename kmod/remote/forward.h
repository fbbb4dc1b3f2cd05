/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Device writes to partitions that another broker leads. They wait here until the leader has committed them.
 *
 * A write becomes batches in the stream of its partition. The fetcher, which has the connection to the leader, takes
 * them in order (kbr_forward_next()) and reports the results (kbr_forward_answer(), kbr_forward_lost()). If this broker
 * becomes the leader, it appends them itself.
 *
 * No batch is appended twice while this broker runs. Batches carry the producer id and the sequence numbers of
 * their stream, and keep them when they are sent again, so a leader recognises a batch that it already has. A batch
 * gets its sequence numbers when it is first sent. If the leader rejects the sequence numbers of the first batch in
 * the stream, its log has neither that batch nor a later one; numbering then starts again in a higher producer
 * epoch. If that batch may have been appended by another leader, its writer gets an error instead.
 *
 * Each stream has a producer id of its own. A log outlives the stream if its topic is deleted and brought back, and
 * would mistake new batches under the old id for duplicates.
 *
 * A leader that does not know the producer accepts any sequence number. So batches are sent one at a time until the
 * first is acknowledged, and again after each failure. Batches of a transaction carry the transaction's producer id
 * and sequence numbers, and are always sent one at a time.
 *
 * Batches of a mirror get no producer id: their offsets keep them from being appended twice. They
 * are sent with the leader epoch KBR_FORWARD_MIRROR, which counts only on a broker's connection.
 *
 * A stream also has copies of the batches that this broker has appended as the leader; see
 * forward_keep.h.
 *
 * A batch ends with success, with an error that a retry cannot change, with
 * delivery.timeout.ms, or with the end of the topic or the broker.
 */
#ifndef _KBR_REMOTE_FORWARD_H
#define _KBR_REMOTE_FORWARD_H

#include <linux/ktime.h>
#include <linux/list.h>
#include <linux/refcount.h>
#include <linux/spinlock.h>
#include <linux/types.h>
#include <linux/wait.h>
#include <linux/workqueue.h>

#include "codec/batch.h"

#define KBR_FORWARD_MIRROR	(-2)
/* A batch that was appended in leader epoch E is sent with this value minus E, and its offset. */
#define KBR_FORWARD_ORIGIN	(-3)
/* Kafka has one error for all disk faults. With this base offset, it means a full disk. */
#define KBR_FORWARD_FULL	(-2)
/* With this one, a group holds the topic on a low disk, so that no other leader will follow. */
#define KBR_FORWARD_HELD	(-3)

struct kbr_broker;
struct kbr_forward_batch;
struct kbr_forward_stream;
struct kbr_partition;
struct kbr_produce;
struct kbr_replicas;
struct kbr_topic;

/**
 * struct kbr_forward_counters - forwarding statistics since the broker started
 * @batches: batches that a leader acknowledged
 * @retries: batches that were or will be sent again
 * @failed: batches that failed for good
 */
struct kbr_forward_counters {
	u64 batches;
	u64 retries;
	u64 failed;
};

/**
 * struct kbr_forwards - the forwarding state of one broker
 * @broker: the owner
 * @lock: guards all streams, batches and routes; only wait queue locks nest inside
 * @streams: the per-partition queues (struct kbr_forward_stream) that have batches
 * @keeping: the streams that have batches in kbr_forward_stream.kept
 * @bytes: memory of all batches, except those counted in @copied_bytes and @closed_bytes
 * @copied_bytes: memory of the batches that this broker has appended as the leader
 * @closed_bytes: memory of the batches with a last, unterminated line that a device flushed when it was closed
 * @stopped: the broker is stopping, so new writes are refused
 * @expiry: when @work runs next (ktime_get()); KTIME_MAX if never
 * @work: fails the batches whose deadline has passed
 * @counters: for netlink
 */
struct kbr_forwards {
	struct kbr_broker *broker;
	spinlock_t lock;
	struct list_head streams;
	struct list_head keeping;
	size_t bytes;
	size_t copied_bytes;
	size_t closed_bytes;
	bool stopped;
	ktime_t expiry;
	struct delayed_work work;
	struct kbr_forward_counters counters;
};

/**
 * struct kbr_forwarded - the outcome of one forwarded write, or of all writes of an open file to a partition
 * @ref: held by each batch and by each waiter
 * @taken: number of batches submitted
 * @ended: number of batches that have completed, which they do oldest first (release/acquire)
 * @err: error of the first batch that failed
 * @base_offset: offset of the write's first record; -1 if unknown
 * @log_append_time: the timestamp that the leader assigned, or -1
 * @records: number of records in the write
 * @end: the offset after the latest batch, if it was appended here; 0 once a batch is queued for a
 *	leader, or a chained account has failed (READ_ONCE)
 * @failures: kbr_produce.failures of that append
 * @unsynced_end: for a pipe: the end of its last completed batch, while that is unsynced here; or 0
 * @unsynced_failures: the last kbr_partition.sync_failures that this batch has survived
 * @part: its partition, with a reference on the topic; NULL before the first such batch
 * @watch: in the wait queue of @part while @unsynced_end is set
 * @account: the combined outcome of all writes of the open file, which also counts these batches; or NULL
 * @txn: the combined outcome of all writes of the transaction, which also counts these batches; or NULL
 * @detached: the writer does not wait for this write, so its error is recorded in @account
 * @chained: @err is never cleared, and no batch is sent after it
 * @unsure: for an account: a batch that was appended here has failed since the latest such append
 * @resent: for an account: the latest batch that was appended here was then queued for a leader
 * @scattered: the batches were sent again, and their offsets are no longer consecutive
 * @perhaps_stored: a completed batch of the write is in a log, or may be
 *
 * kbr_forwards.lock guards all members. A lockless reader must first load @ended with acquire.
 * The exceptions are @unsynced_end, @unsynced_failures and @watch, under the wait queue's lock.
 */
struct kbr_forwarded {
	refcount_t ref;
	u32 taken;
	u32 ended;
	int err;
	s64 base_offset;
	s64 log_append_time;
	u32 records;
	s64 end;
	u32 failures;
	s64 unsynced_end;
	u32 unsynced_failures;
	struct kbr_partition *part;
	wait_queue_entry_t watch;
	struct kbr_forwarded *account;
	struct kbr_forwarded *txn;
	bool detached;
	bool chained;
	bool unsure;
	bool resent;
	bool scattered;
	bool perhaps_stored;
};

/**
 * struct kbr_forward_sent - one transmission of a batch
 * @node: in kbr_forward_route.sent
 * @batch: a reference; the batch may have completed, or been sent on another route, meanwhile
 * @topic: the batch's topic; lives as long as @batch
 * @index: the partition's index
 * @txn_id: the transactional id, or NULL outside a transaction; lives as long as @batch
 * @header: a copy of the batch header, with the producer id and sequence of this transmission
 * @records: the bytes of the batch after the header
 * @size: bytes of @header and @records together
 * @timeout_ms: how long the leader may take to commit it
 * @base_offset: after a local append: offset of the first record
 * @last_offset: after a local append: offset of the last record
 * @log_append_time: after a local append: kbr_produce.log_append_time
 * @failures: after a local append: kbr_produce.failures
 * @found: after a local append: kbr_origin.found
 */
struct kbr_forward_sent {
	struct list_head node;
	struct kbr_forward_batch *batch;
	struct kbr_topic *topic;
	u32 index;
	const char *txn_id;
	u8 header[KBR_BATCH_HEADER_LEN];
	const void *records;
	u32 size;
	s32 timeout_ms;
	s64 base_offset;
	s64 last_offset;
	s64 log_append_time;
	u32 failures;
	bool found;
};

/**
 * struct kbr_forward_route - the batches in flight on one connection to a leader, or in a local append
 * @leader: node.id
 * @sent: the &struct kbr_forward_sent in flight, oldest first
 * @requests: entries of @sent
 * @bytes: total size of @sent
 */
struct kbr_forward_route {
	s32 leader;
	struct list_head sent;
	unsigned int requests;
	size_t bytes;
};

void kbr_forward_init(struct kbr_broker *broker);
/** kbr_forward_stop() - at broker stop, fail all pending batches with -ENODEV; no batch may be in flight any more */
void kbr_forward_stop(struct kbr_broker *broker);
/** kbr_forward_retire() - fail the pending batches of @part with -ENODEV and stop its work, for good */
void kbr_forward_retire(struct kbr_partition *part);
/** kbr_forward_free() - free the partition's queue of forwarded batches, when the partition is freed */
void kbr_forward_free(struct kbr_replicas *reps);

/**
 * kbr_forward_is_mirror() - are the @len bytes at @buf a forwarded batch that mirrors another log and keeps its
 * offsets?
 */
static inline bool kbr_forward_is_mirror(const void *buf, size_t len)
{
	struct kbr_batch batch;

	return !kbr_batch_decode(&batch, buf, len) && batch.leader_epoch == KBR_FORWARD_MIRROR;
}

/** kbr_forward_take_origin() - move the origin of a forwarded batch from its header to @p */
void kbr_forward_take_origin(struct kbr_produce *p);
/** kbr_forward_can_fail_over() - does @part have an in-sync replica besides its leader? */
bool kbr_forward_can_fail_over(const struct kbr_partition *part);

/**
 * kbr_forward_due() - must a write to @part be forwarded? Only for brokers in a cluster
 *
 * That is so if another broker leads @part, or if earlier forwarded batches are pending and must stay ahead.
 */
bool kbr_forward_due(const struct kbr_partition *part);
/**
 * kbr_forward_has_room() - false if kbr_forward_submit() would wait for memory; then wait on kbr_broker.unsynced_wait
 */
bool kbr_forward_has_room(const struct kbr_broker *broker);

/**
 * kbr_forward_submit() - copy the batches in @p and queue them for the leader
 * @p: buf, len, trusted, nowait, final, transactional, mirror, txn as for kbr_partition_produce(); copied
 * @detached: the writer will not wait for the result
 * @account: the combined outcome of all writes of the open file, or NULL
 * @forwarded: out: the outcome of this write, with a reference
 *
 * Waits interruptibly for a leader and for memory, unless @p forbids waiting. On failure no batch is queued.
 *
 * Return: 0; -EINTR; -EAGAIN; -ENOBUFS no room for a final write; -EREMOTE no leader within delivery.timeout.ms;
 * -ENOSPC @account is chained, and the leader's disk is full;
 * -ENODEV gone; -EROFS; -ENOMEM; -EBADMSG and others as kbr_batch_validate().
 */
int kbr_forward_submit(struct kbr_partition *part, struct kbr_produce *p, bool detached,
		       struct kbr_forwarded *account, struct kbr_forwarded **forwarded);

/** kbr_forwarded_create() - allocate an empty result tracker for forwarded writes; returns a reference, or NULL */
struct kbr_forwarded *kbr_forwarded_create(struct kbr_forwarded *account, bool detached);
void kbr_forwarded_get(struct kbr_forwarded *forwarded);
/** kbr_forwarded_put() - drop a reference to the result of a forwarded write; @forwarded may be NULL */
void kbr_forwarded_put(struct kbr_forwarded *forwarded);
/**
 * kbr_forwarded_fate() - return 1 if all batches are committed, 0 if some are pending, or the first error
 *
 * After -ETIMEDOUT the batches may still be committed. After -EREMOTE no leader has them. Other errors are -ENODEV
 * and the leader's. Any context.
 */
int kbr_forwarded_fate(const struct kbr_forwarded *forwarded);
/**
 * kbr_forwarded_wait() - wait, killably, until all batches submitted so far have completed
 *
 * Return: 0; -EINTR; as kbr_forwarded_fate().
 */
int kbr_forwarded_wait(struct kbr_partition *part, const struct kbr_forwarded *forwarded);
/** kbr_forwarded_check_loss() - fail a pipe's @account with -EIO if a completed batch was cut */
void kbr_forwarded_check_loss(struct kbr_partition *part, struct kbr_forwarded *account);
/** kbr_forwarded_take_error() - return and clear the first error since the previous call */
int kbr_forwarded_take_error(struct kbr_broker *broker, struct kbr_forwarded *forwarded);

/** kbr_forward_moved() - redirect the pending batches, as the leader of @part may have changed; process context */
void kbr_forward_moved(struct kbr_partition *part);

void kbr_forward_get_counters(struct kbr_broker *broker, struct kbr_forward_counters *counters);

/* ---- for the fetcher: one caller at a time for each route ---- */

void kbr_forward_route_init(struct kbr_forward_route *route, s32 leader);
/** kbr_forward_waits() - true if any batch is pending for @leader, even if it cannot be sent yet */
bool kbr_forward_waits(struct kbr_broker *broker, s32 leader);
/**
 * kbr_forward_next() - pick the next batch to send, and add it to @route
 *
 * Return: the transmission, or NULL. It stays unchanged until kbr_forward_answer() or kbr_forward_lost().
 */
struct kbr_forward_sent *kbr_forward_next(struct kbr_broker *broker,
					  struct kbr_forward_route *route);
/** kbr_forward_next_retry() - jiffies until a batch that is backing off may be sent, or -1 */
long kbr_forward_next_retry(struct kbr_broker *broker, s32 leader);
/** kbr_forward_answer() - apply the leader's response, with @err as an errno, to the oldest batch of @route */
void kbr_forward_answer(struct kbr_broker *broker, struct kbr_forward_route *route, int err,
			s64 base_offset, s64 log_append_time);
/** kbr_forward_lost() - the connection was lost: return all batches of @route to their streams for a retry */
void kbr_forward_lost(struct kbr_broker *broker, struct kbr_forward_route *route);

#endif /* _KBR_REMOTE_FORWARD_H */
