// SPDX-License-Identifier: GPL-2.0-only
/* Partitions that are watched over many requests; see watch.h. */
#include "broker/partition.h"
#include "broker/replica.h"
#include "broker/waiter.h"
#include "broker/watch.h"

/* A change that counts as this many bytes wakes a waiting Fetch, whatever its minimum size is. */
#define KBR_WATCH_URGENT	S32_MAX

void kbr_watch_init(struct kbr_watch *watch, bool consumer)
{
	*watch = (struct kbr_watch) { .consumer = consumer };
	spin_lock_init(&watch->lock);
	INIT_LIST_HEAD(&watch->news);
}

/* Estimate how many more bytes a consumer would find than at its last read. */
static s32 kbr_watch_worth(const struct kbr_watch_entry *entry)
{
	const struct kbr_partition *part = entry->part;
	u64 size, before;

	if (kbr_topic_gone(part->topic) || kbr_partition_state(part) != READ_ONCE(entry->state) ||
	    READ_ONCE(part->sync_failures) != READ_ONCE(entry->failures) ||
	    kbr_log_start(&part->log) != READ_ONCE(entry->start))
		return KBR_WATCH_URGENT;
	if (kbr_partition_hw(part) <= READ_ONCE(entry->hw))
		return 0;
	size = kbr_log_size(&part->log);
	before = READ_ONCE(entry->size);
	return before && size > before ? min_t(u64, size - before, KBR_WATCH_URGENT) : KBR_WATCH_URGENT;
}

static u64 kbr_watch_challenge(const struct kbr_partition *part)
{
	return part->replicas ? READ_ONCE(part->replicas->challenge) : 0;
}

/* Wake function: mark the partition as changed and maybe wake the Fetch. The queue's lock is held, interrupts off. */
static int kbr_watch_notice(wait_queue_entry_t *wait, unsigned int mode, int sync, void *key)
{
	struct kbr_watch_entry *entry = container_of(wait, struct kbr_watch_entry, wait);
	const struct kbr_partition *part = entry->part;
	struct kbr_watch *watch = entry->watch;
	s32 bytes = KBR_WATCH_URGENT;

	if (watch->consumer)
		bytes = kbr_watch_worth(entry);
	else if (kbr_log_end(&part->log) <= READ_ONCE(entry->end) &&
		 kbr_partition_hw(part) <= READ_ONCE(entry->hw) &&
		 kbr_log_start_mark(&part->log) <= READ_ONCE(entry->start) &&
		 kbr_watch_challenge(part) == READ_ONCE(entry->challenge) &&
		 kbr_partition_state(part) == KBR_PARTITION_LEADER && !kbr_topic_gone(part->topic))
		return 0;
	spin_lock(&watch->lock);
	if (list_empty(&entry->news)) {
		list_add_tail(&entry->news, &watch->news);
	} else if (!watch->waiter) {
		/*
		 * No request is waiting: leave the queue, so that an abandoned session does not slow down writers.
		 * kbr_watch_look() joins it again.
		 */
		list_del_init(&wait->entry);
		WRITE_ONCE(entry->queued, false);
		bytes = KBR_WATCH_URGENT;
	}
	if (bytes > entry->bytes) {
		watch->bytes += bytes - entry->bytes;
		entry->bytes = bytes;
	}
	if (watch->waiter && watch->bytes >= watch->need)
		kbr_waiter_kick(watch->waiter);
	spin_unlock(&watch->lock);
	return 0;
}

void kbr_watch_look(struct kbr_watch *watch, struct kbr_watch_entry *entry,
		    struct kbr_partition *part)
{
	kbr_watch_expect(entry, -1, -1, -1);
	WRITE_ONCE(entry->state, kbr_partition_state(part));
	WRITE_ONCE(entry->failures, READ_ONCE(part->sync_failures));
	WRITE_ONCE(entry->challenge, kbr_watch_challenge(part));
	if (!entry->part) {
		entry->part = part;
		entry->watch = watch;
		INIT_LIST_HEAD(&entry->news);
		init_waitqueue_func_entry(&entry->wait, kbr_watch_notice);
	}
	if (!READ_ONCE(entry->queued)) {
		WRITE_ONCE(entry->queued, true);
		add_wait_queue(&part->wait, &entry->wait);
	}
	/*
	 * Pairs with wq_has_sleeper() after the log end or the high watermark moves: either the caller sees the change,
	 * or the waker compares it with the values stored above.
	 */
	smp_mb();
}

void kbr_watch_expect(struct kbr_watch_entry *entry, s64 end, s64 hw, s64 start)
{
	WRITE_ONCE(entry->end, end);
	WRITE_ONCE(entry->hw, hw);
	WRITE_ONCE(entry->start, start);
}

void kbr_watch_expect_bytes(struct kbr_watch_entry *entry, s64 hw, const struct kbr_waiter_mark *mark)
{
	WRITE_ONCE(entry->size, mark->size);
	kbr_watch_expect(entry, S64_MAX, hw, mark->start);
}

static void kbr_watch_clear_locked(struct kbr_watch_entry *entry)
{
	lockdep_assert_held(&entry->watch->lock);
	list_del_init(&entry->news);
	entry->watch->bytes -= entry->bytes;
	entry->bytes = 0;
}

void kbr_watch_del(struct kbr_watch_entry *entry)
{
	if (!entry->part)
		return;
	remove_wait_queue(&entry->part->wait, &entry->wait);
	spin_lock_irq(&entry->watch->lock);
	kbr_watch_clear_locked(entry);
	spin_unlock_irq(&entry->watch->lock);
	entry->queued = false;
	entry->part = NULL;
}

struct kbr_watch_entry *kbr_watch_take(struct kbr_watch *watch)
{
	struct kbr_watch_entry *entry;

	spin_lock_irq(&watch->lock);
	entry = list_first_entry_or_null(&watch->news, struct kbr_watch_entry, news);
	if (entry)
		kbr_watch_clear_locked(entry);
	spin_unlock_irq(&watch->lock);
	return entry;
}

void kbr_watch_wake(struct kbr_watch *watch, struct kbr_waiter *waiter, s32 bytes)
{
	spin_lock_irq(&watch->lock);
	waiter->watch = watch;
	watch->waiter = waiter;
	watch->need = bytes;
	if (watch->bytes >= bytes)
		kbr_waiter_kick(waiter);
	spin_unlock_irq(&watch->lock);
}

void kbr_watch_leave(struct kbr_watch *watch)
{
	spin_lock_irq(&watch->lock);
	watch->waiter = NULL;
	spin_unlock_irq(&watch->lock);
}
