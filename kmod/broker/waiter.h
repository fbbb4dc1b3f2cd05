/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * A parked request: waits for partitions or operations without a thread.
 *
 * A waiter belongs to a connection or another object with a work item. It is
 * in the wait queues of everything that the request waits for; a wake-up
 * queues the work, which checks again and then either waits again or removes
 * the waiter.
 *
 * No wake-up is lost. The waker changes the partition, executes a full barrier
 * (in wq_has_sleeper() or in the wake function), sets @news and queues the
 * work. The waiter joins the queue, executes a full barrier and checks the
 * partition. So at least one of them sees the other
 * (Documentation/internals/locking.rst).
 */
#ifndef _KBR_BROKER_WAITER_H
#define _KBR_BROKER_WAITER_H

#include <linux/atomic.h>
#include <linux/types.h>
#include <linux/wait.h>
#include <linux/workqueue.h>

#include "broker/partition.h"

struct kbr_waiter;
struct kbr_watch;

/**
 * struct kbr_waiter_entry - a waiter's entry in one wait queue
 * @wait: on @head
 * @head: the wait queue; NULL while the entry is not queued
 * @waiter: the owner
 * @part: partition whose @offset is waited for; NULL: any wake-up counts
 * @offset: wake when the high watermark passes this offset; a failed sync or the partition's end also wakes
 * @failures: kbr_partition.sync_failures when the wait began
 * @size: log size that has been counted so far (under @head's lock); 0: unknown, so any progress wakes
 * @start: log start when @size was read, so that bytes removed by retention do not hide appended ones
 * @end: for a follower, also wake when the log end passes this offset; otherwise -1
 * @state: enum kbr_partition_state when the wait began; a change wakes
 * @condemned: kbr_topic.condemned when the wait began; a change wakes
 */
struct kbr_waiter_entry {
	wait_queue_entry_t wait;
	wait_queue_head_t *head;
	struct kbr_waiter *waiter;
	struct kbr_partition *part;
	s64 offset;
	u32 failures;
	u64 size;
	s64 start;
	s64 end;
	u8 state;
	bool condemned;
};

/**
 * struct kbr_waiter - waits on several wait queues without a thread, and queues a work item when woken
 * @wq: where @work is queued
 * @work: queued on a wake-up (any context, also under a wait queue's lock)
 * @news: a wake-up is pending, see kbr_waiter_take_news()
 * @missing: bytes that must still be appended, over all entries with a known size, before @work is queued
 * @count: entries in use
 * @entries: array provided by the owner
 * @watch: a fetch session's watch that also wakes this waiter, or NULL
 */
struct kbr_waiter {
	struct workqueue_struct *wq;
	struct work_struct *work;
	bool news;
	atomic64_t missing;
	unsigned int count;
	struct kbr_waiter_entry *entries;
	struct kbr_watch *watch;
};

/**
 * struct kbr_waiter_mark - a snapshot of a log's size, see kbr_waiter_mark()
 * @size: log size in bytes; 0 unless all of the log is committed
 * @start: log start
 */
struct kbr_waiter_mark {
	u64 size;
	s64 start;
};

void kbr_waiter_init(struct kbr_waiter *waiter, struct workqueue_struct *wq,
		     struct work_struct *work, struct kbr_waiter_entry *entries);
/**
 * kbr_waiter_add_partition() - wait for the high watermark of @part to pass @offset
 *
 * The caller holds a reference on its topic until kbr_waiter_drop(). It must check the partition once more after this
 * call, before it goes to sleep.
 */
void kbr_waiter_add_partition(struct kbr_waiter *waiter, struct kbr_partition *part, s64 offset);
/** kbr_waiter_mark() - sample the size of @part's log; call it before checking how much there is to read */
void kbr_waiter_mark(struct kbr_waiter_mark *mark, const struct kbr_partition *part);
/**
 * kbr_waiter_add_bytes() - kbr_waiter_add_partition() for a request that needs a minimum number of bytes
 * @mark: sampled before the caller checked how much there is to read
 *
 * Call kbr_waiter_need_bytes() first.
 */
void kbr_waiter_add_bytes(struct kbr_waiter *waiter, struct kbr_partition *part, s64 offset,
			  const struct kbr_waiter_mark *mark);
/** kbr_waiter_need_bytes() - wake @waiter only after @bytes more have been appended */
static inline void kbr_waiter_need_bytes(struct kbr_waiter *waiter, s64 bytes)
{
	atomic64_set(&waiter->missing, bytes);
}

/**
 * kbr_waiter_add_replica() - make a follower's Fetch wait on @part
 * @end: wake for records from this offset on, committed or not
 * @hw: also wake for a high watermark above this one
 */
void kbr_waiter_add_replica(struct kbr_waiter *waiter, struct kbr_partition *part, s64 end, s64 hw);

/** kbr_waiter_add_head() - wait for any wake-up of @head, which lives until kbr_waiter_drop() */
void kbr_waiter_add_head(struct kbr_waiter *waiter, wait_queue_head_t *head);
/**
 * kbr_waiter_take_news() - test and clear the pending wake-up
 *
 * After true, the change that caused the wake-up is visible to the caller.
 */
bool kbr_waiter_take_news(struct kbr_waiter *waiter);
/** kbr_waiter_kick() - mark a wake-up as pending and queue the work; any context */
void kbr_waiter_kick(struct kbr_waiter *waiter);
/** kbr_waiter_drop() - leave all wait queues; no wake-up follows, but the work may still be queued */
void kbr_waiter_drop(struct kbr_waiter *waiter);

#endif /* _KBR_BROKER_WAITER_H */
