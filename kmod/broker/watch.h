/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * A fetch session waits for the same partitions with each request. Its watch stays in their
 * wait queues and collects the partitions that have news. So the cost of a request depends
 * on how many have changed, not on how many are watched.
 *
 * Each piece of news is worth some bytes, and a request is woken when they add up to what it
 * needs. For a follower all news are worth that. For a consumer any wake-up of a partition is
 * news, but only committed records and a change of the partition's state are worth something.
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
 * @lock: guards all of it; taken inside wait queues' locks
 * @news: &struct kbr_watch_entry of which there is news
 * @bytes: what they are worth together
 * @need: @bytes that wake @waiter
 * @waiter: to be woken by news, or NULL
 * @consumer: it is no follower's (constant)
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
 * @wait: on its queue
 * @watch: whose
 * @part: the partition; NULL while none is watched
 * @news: in kbr_watch.news, or empty (its lock)
 * @bytes: what its news are worth (that lock)
 * @queued: @wait is on the queue; otherwise it has news, or is about to be looked at
 * @end: a follower's: news are a log end above it
 * @hw: news are a high watermark above it
 * @start: news are a log start above it
 * @size: a consumer's: kbr_waiter_mark.size
 * @state: a consumer's: kbr_partition.state when it was looked at
 * @failures: likewise, kbr_partition.sync_failures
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
	u32 state;
	u32 failures;
};

/** kbr_watch_init() - nothing is watched yet */
void kbr_watch_init(struct kbr_watch *watch, bool consumer);
/**
 * kbr_watch_look() - the caller is going to look at @part
 *
 * It is watched from now on. Any change after this is news, until kbr_watch_expect() says
 * what was found. The caller holds a reference on its topic until kbr_watch_del().
 */
void kbr_watch_look(struct kbr_watch *watch, struct kbr_watch_entry *entry,
		    struct kbr_partition *part);
/**
 * kbr_watch_expect() - news are a log end above @end, a high watermark above @hw, a log start
 * above @start, or the partition's end
 */
void kbr_watch_expect(struct kbr_watch_entry *entry, s64 end, s64 hw, s64 start);
/** kbr_watch_expect_bytes() - a consumer's: a high watermark above @hw is worth what the log gained since @mark */
void kbr_watch_expect_bytes(struct kbr_watch_entry *entry, s64 hw, const struct kbr_waiter_mark *mark);
/** kbr_watch_del() - watch it no longer; also if it is not watched */
void kbr_watch_del(struct kbr_watch_entry *entry);
/** kbr_watch_take() - a partition that had news since it was looked at, or NULL */
struct kbr_watch_entry *kbr_watch_take(struct kbr_watch *watch);
/** kbr_watch_wake() - news worth @bytes wake @waiter until kbr_waiter_drop(); those that have come count */
void kbr_watch_wake(struct kbr_watch *watch, struct kbr_waiter *waiter, s32 bytes);
/** kbr_watch_leave() - news wake its waiter no longer */
void kbr_watch_leave(struct kbr_watch *watch);

#endif /* _KBR_BROKER_WATCH_H */
