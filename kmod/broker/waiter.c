// SPDX-License-Identifier: GPL-2.0-only
/*
 * The wait queue entries of parked requests; see waiter.h. The owner decides
 * what to wait for and what to do when it is woken.
 */
#include "broker/waiter.h"
#include "broker/watch.h"

/* Has the partition been deleted, changed its state or had a failed sync since the wait began? */
static bool kbr_waiter_ended(const struct kbr_waiter_entry *entry)
{
	const struct kbr_partition *part = entry->part;

	return kbr_topic_gone(part->topic) ||
	       kbr_partition_state(part) != entry->state ||
	       READ_ONCE(part->topic->condemned) != entry->condemned ||
	       READ_ONCE(part->sync_failures) != entry->failures;
}

/*
 * Has the partition advanced enough to wake the waiter? Newly appended bytes are subtracted from the count that all
 * entries of the waiter share. The wait queue's lock is held.
 */
static bool kbr_waiter_enough(struct kbr_waiter_entry *entry)
{
	const struct kbr_log *log = &entry->part->log;
	u64 size, before = entry->size;

	if (entry->end >= 0 && kbr_log_end(log) > entry->end)
		return true;
	if (kbr_partition_hw(entry->part) <= entry->offset)
		return false;
	if (!before)
		return true;
	size = kbr_log_size(log);
	if (kbr_log_start(log) != entry->start || size < before)
		return true;
	entry->size = size;
	return atomic64_sub_return(size - before, &entry->waiter->missing) <= 0;
}

void kbr_waiter_kick(struct kbr_waiter *waiter)
{
	/* (A) Order the waker's changes before @news; pairs with (B) in kbr_waiter_take_news(). */
	smp_mb();
	WRITE_ONCE(waiter->news, true);
	/* Queueing is a full barrier too: the work that runs next sees @news. */
	queue_work(waiter->wq, waiter->work);
}

/* The wake function. It runs in the waker's context, with the wait queue's lock held. */
static int kbr_waiter_wake(wait_queue_entry_t *wait, unsigned int mode, int sync, void *key)
{
	struct kbr_waiter_entry *entry = container_of(wait, struct kbr_waiter_entry, wait);

	if (!entry->part || kbr_waiter_enough(entry) || kbr_waiter_ended(entry))
		kbr_waiter_kick(entry->waiter);
	return 0;
}

void kbr_waiter_init(struct kbr_waiter *waiter, struct workqueue_struct *wq,
		     struct work_struct *work, struct kbr_waiter_entry *entries)
{
	*waiter = (struct kbr_waiter) { .wq = wq, .work = work, .entries = entries };
}

static void kbr_waiter_join(struct kbr_waiter *waiter, struct kbr_waiter_entry *entry,
			    wait_queue_head_t *head)
{
	init_waitqueue_func_entry(&entry->wait, kbr_waiter_wake);
	entry->waiter = waiter;
	entry->head = head;
	waiter->count++;
	/*
	 * Exclusive entries queue at the tail, so the oldest wakes first. kbr_waiter_wake() returns 0, so all entries
	 * are still woken.
	 */
	add_wait_queue_exclusive(head, &entry->wait);
	/* Order the queueing before the caller's next check; pairs with wq_has_sleeper() in the waker. */
	smp_mb();
}

void kbr_waiter_add_partition(struct kbr_waiter *waiter, struct kbr_partition *part, s64 offset)
{
	static const struct kbr_waiter_mark nothing;

	kbr_waiter_add_bytes(waiter, part, offset, &nothing);
}

void kbr_waiter_mark(struct kbr_waiter_mark *mark, const struct kbr_partition *part)
{
	u64 size = kbr_log_size(&part->log);

	mark->start = kbr_log_start(&part->log);
	/*
	 * Read the size, then the log end, then the high watermark. If the last two are equal, all of @size is
	 * committed, and the caller's next read finds it.
	 */
	mark->size = kbr_log_end(&part->log) == kbr_partition_hw(part) ? size : 0;
}

static void kbr_waiter_add_log(struct kbr_waiter *waiter, struct kbr_partition *part, s64 offset,
			       const struct kbr_waiter_mark *mark, s64 end)
{
	struct kbr_waiter_entry *entry = &waiter->entries[waiter->count];

	entry->part = part;
	entry->offset = offset;
	entry->failures = READ_ONCE(part->sync_failures);
	entry->state = kbr_partition_state(part);
	entry->condemned = READ_ONCE(part->topic->condemned);
	entry->size = mark->size;
	entry->start = mark->start;
	entry->end = end;
	kbr_waiter_join(waiter, entry, &part->wait);
}

void kbr_waiter_add_bytes(struct kbr_waiter *waiter, struct kbr_partition *part, s64 offset,
			  const struct kbr_waiter_mark *mark)
{
	kbr_waiter_add_log(waiter, part, offset, mark, -1);
}

void kbr_waiter_add_replica(struct kbr_waiter *waiter, struct kbr_partition *part, s64 end, s64 hw)
{
	kbr_waiter_add_log(waiter, part, hw, &(struct kbr_waiter_mark) {}, end);
}

void kbr_waiter_add_head(struct kbr_waiter *waiter, wait_queue_head_t *head)
{
	struct kbr_waiter_entry *entry = &waiter->entries[waiter->count];

	entry->part = NULL;
	kbr_waiter_join(waiter, entry, head);
}

bool kbr_waiter_take_news(struct kbr_waiter *waiter)
{
	if (!READ_ONCE(waiter->news))
		return false;
	WRITE_ONCE(waiter->news, false);
	/*
	 * (B) Pairs with (A) in kbr_waiter_kick(). A wake-up between the test and the clearing is lost, but the
	 * caller's next check sees the change that caused it.
	 */
	smp_mb();
	return true;
}

void kbr_waiter_drop(struct kbr_waiter *waiter)
{
	struct kbr_waiter_entry *entry;

	if (waiter->watch) {
		kbr_watch_leave(waiter->watch);
		waiter->watch = NULL;
	}
	/* Wake functions run under the queue's lock, which the removal takes, so none runs afterwards. */
	while (waiter->count) {
		entry = &waiter->entries[--waiter->count];
		remove_wait_queue(entry->head, &entry->wait);
		entry->head = NULL;
	}
}
