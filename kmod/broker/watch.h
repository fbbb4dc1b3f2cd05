/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * A fetch session waits for the same partitions with each request. Its watch stays in their wait queues and collects
 * the partitions that have changed ("have news"). So the cost of a request depends on how many have changed, not on how
 * many are watched.
 *
 * Each change has a weight in bytes, and a request is woken when the weights add up to its minimum. A follower's Fetch
 * is woken by any change. For a consumer any wake-up marks the partition as changed, but only committed records and a
 * change of the partition's state have a weight.
 */
#ifndef _KBR_BROKER_WATCH_H
#define _KBR_BROKER_WATCH_H

#include <linux/list.h>
#include <linux/spinlock.h>
#include <linux/types.h>
#include <linux/wait.h>

struct kbr_partition;
struct kbr_waiter;
struct kbr_waiter_mark;

/**
 * struct kbr_watch - partitions that are watched over many requests
 * @lock: protects all members; nests inside wait queue locks
 * @news: list of the &struct kbr_watch_entry that have changed
 * @bytes: total weight of their changes
 * @need: value of @bytes at which @waiter is woken
 * @waiter: the parked request, or NULL
 * @consumer: the session is a consumer's, not a follower's (constant)
 */
struct kbr_watch {
	spinlock_t lock;
	struct list_head news;
	s64 bytes;
	s64 need;
	struct kbr_waiter *waiter;
	bool consumer;
};

/**
 * struct kbr_watch_entry - a partition that is watched
 * @wait: in the partition's wait queue
 * @watch: the owner
 * @part: the partition; NULL while none is watched
 * @news: in kbr_watch.news, or empty (kbr_watch.lock)
 * @bytes: weight of its changes (kbr_watch.lock)
 * @queued: @wait is on the queue; otherwise the entry is marked as changed, or is about to be read
 * @end: for a follower, a log end above this is a change
 * @hw: a high watermark above this is a change
 * @start: a log start above this is a change; for a follower, kbr_log_start_mark() counts
 * @size: for a consumer, the log size in bytes at the last read (kbr_waiter_mark.size)
 * @challenge: for a follower, kbr_replicas.challenge at the last read
 * @state: for a consumer, kbr_partition.state at the last read
 * @failures: for a consumer, kbr_partition.sync_failures at the last read
 */
struct kbr_watch_entry {
	wait_queue_entry_t wait;
	struct kbr_watch *watch;
	struct kbr_partition *part;
	struct list_head news;
	s32 bytes;
	bool queued;
	s64 end;
	s64 hw;
	s64 start;
	u64 size;
	u64 challenge;
	u32 state;
	u32 failures;
};

void kbr_watch_init(struct kbr_watch *watch, bool consumer);
/**
 * kbr_watch_look() - start watching @part; call it before each read of @part
 *
 * Every wake-up counts as a change until kbr_watch_expect() records the offsets that the read found. The caller holds a
 * reference on the topic until kbr_watch_del().
 */
void kbr_watch_look(struct kbr_watch *watch, struct kbr_watch_entry *entry,
		    struct kbr_partition *part);
/** kbr_watch_expect() - record the log end, high watermark and log start that a Fetch saw; a rise is a change */
void kbr_watch_expect(struct kbr_watch_entry *entry, s64 end, s64 hw, s64 start);
/** kbr_watch_expect_bytes() - once the high watermark passes @hw, count the bytes since @mark as new for a consumer */
void kbr_watch_expect_bytes(struct kbr_watch_entry *entry, s64 hw, const struct kbr_waiter_mark *mark);
/** kbr_watch_del() - stop watching @entry's partition; harmless if it is not watched */
void kbr_watch_del(struct kbr_watch_entry *entry);
/** kbr_watch_take() - dequeue an entry whose partition has changed since its last read, or return NULL */
struct kbr_watch_entry *kbr_watch_take(struct kbr_watch *watch);
/** kbr_watch_wake() - wake @waiter once the watched partitions have @bytes of new data, until kbr_waiter_drop() */
void kbr_watch_wake(struct kbr_watch *watch, struct kbr_waiter *waiter, s32 bytes);
/** kbr_watch_leave() - detach the waiter, so that changes no longer wake it */
void kbr_watch_leave(struct kbr_watch *watch);

#endif /* _KBR_BROKER_WATCH_H */
