// SPDX-License-Identifier: GPL-2.0-only
/* Transactions that hold up readers of committed records; see txn_open.h. */
#include <linux/kernel.h>
#include <linux/slab.h>

#include "base/clock.h"
#include "storage/txn_open.h"

void kbr_txn_open_init(struct kbr_txn_open *open)
{
	spin_lock_init(&open->lock);
	INIT_LIST_HEAD(&open->ranges);
	WRITE_ONCE(open->any, false);
	open->changes = 0;
}

/* Publish whether the list is empty, and unlock. */
static void kbr_txn_open_unlock(struct kbr_txn_open *open)
	__releases(&open->lock)
{
	smp_store_release(&open->any, !list_empty(&open->ranges));	/* pairs with kbr_txn_open_any() */
	spin_unlock(&open->lock);
}

static void kbr_txn_ranges_free(struct list_head *ranges)
{
	struct kbr_txn_range *range, *next;

	list_for_each_entry_safe(range, next, ranges, node)
		kfree(range);
}

void kbr_txn_open_replace(struct kbr_txn_open *open, struct kbr_txn_open *new)
{
	LIST_HEAD(old);

	spin_lock(&open->lock);
	list_splice_init(&open->ranges, &old);
	list_splice_init(&new->ranges, &open->ranges);
	kbr_txn_open_unlock(open);
	new->any = false;
	kbr_txn_ranges_free(&old);
}

void kbr_txn_open_clear(struct kbr_txn_open *open)
{
	struct kbr_txn_open none;

	kbr_txn_open_init(&none);
	kbr_txn_open_replace(open, &none);
}

void kbr_txn_open_add(struct kbr_txn_open *open, struct kbr_txn_range *range)
{
	struct kbr_txn_range *before;

	range->opened_ms = kbr_clock_mono_ms();
	spin_lock(&open->lock);
	/* Keep the list sorted. A new range is normally the last, but a snapshot has another order. */
	list_for_each_entry_reverse(before, &open->ranges, node)
		if (before->first <= range->first)
			break;
	list_add(&range->node, &before->node);
	kbr_txn_open_unlock(open);
}

void kbr_txn_open_end(struct kbr_txn_open *open, struct kbr_txn_range *range, s64 last)
{
	spin_lock(&open->lock);
	range->last = last;
	spin_unlock(&open->lock);
}

bool kbr_txn_open_oldest(struct kbr_txn_open *open, struct kbr_txn_range *oldest)
{
	struct kbr_txn_range *range;
	bool found = false;

	spin_lock(&open->lock);
	list_for_each_entry(range, &open->ranges, node) {
		if (range->last != S64_MAX)
			continue;
		*oldest = *range;
		found = true;
		break;
	}
	spin_unlock(&open->lock);
	return found;
}

s64 kbr_txn_open_first(struct kbr_txn_open *open)
{
	struct kbr_txn_range oldest;

	return kbr_txn_open_oldest(open, &oldest) ? oldest.first : S64_MAX;
}

s64 kbr_txn_open_stable_at(struct kbr_txn_open *open, s64 hw)
{
	struct kbr_txn_range *range;
	s64 stable = hw;

	spin_lock(&open->lock);
	list_for_each_entry(range, &open->ranges, node) {
		if (range->last < hw)
			continue;
		stable = min(hw, range->first);
		break;
	}
	spin_unlock(&open->lock);
	return stable;
}

s64 kbr_txn_open_stable_slow(struct kbr_txn_open *open, s64 hw)
{
	struct kbr_txn_range *range, *next;
	s64 stable = hw;

	spin_lock(&open->lock);
	/* Scan past open transactions too: one may last long while many later ones end. */
	list_for_each_entry_safe(range, next, &open->ranges, node) {
		if (range->last >= hw) {
			stable = min(stable, range->first);
			continue;
		}
		list_del(&range->node);
		kfree(range);
	}
	kbr_txn_open_unlock(open);
	return stable;
}
