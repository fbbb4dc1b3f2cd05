/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * The transactions of a log that hold up readers of committed records: those that are open,
 * and those whose marker is not committed yet.
 *
 * The log keeps them. Producers (producer.h) point to their open ones.
 */
#ifndef _KBR_STORAGE_TXN_OPEN_H
#define _KBR_STORAGE_TXN_OPEN_H

#include <linux/atomic.h>
#include <linux/list.h>
#include <linux/spinlock.h>
#include <linux/types.h>

/**
 * struct kbr_txn_range - one transaction
 * @node: in kbr_txn_open.ranges
 * @producer: its producer
 * @first: offset of its first batch
 * @last: offset of its marker; S64_MAX while the transaction is open
 * @began_ms: timestamp of the first batch
 * @opened_ms: monotonic time at which this log learned of it
 */
struct kbr_txn_range {
	struct list_head node;
	s64 producer;
	s64 first;
	s64 last;
	s64 began_ms;
	s64 opened_ms;
};

/**
 * struct kbr_txn_open - the unfinished transactions of a log, which limit its last stable offset
 * @lock: innermost; guards @ranges
 * @any: @ranges is not empty; for readers without @lock
 * @ranges: by their first offsets
 * @changes: counts changes of producer state; the guards of kbr_producer_check_txn() come from it (log->lock)
 */
struct kbr_txn_open {
	spinlock_t lock;
	bool any;
	struct list_head ranges;
	u64 changes;
};

void kbr_txn_open_init(struct kbr_txn_open *open);
/** kbr_txn_open_clear() - free all ranges; no producer may still point to one */
void kbr_txn_open_clear(struct kbr_txn_open *open);
/** kbr_txn_open_replace() - replace the ranges of @open by those of @new, which becomes empty */
void kbr_txn_open_replace(struct kbr_txn_open *open, struct kbr_txn_open *new);
/** kbr_txn_open_add() - add a newly opened transaction; takes ownership of @range */
void kbr_txn_open_add(struct kbr_txn_open *open, struct kbr_txn_range *range);
/** kbr_txn_open_end() - note the transaction's marker at @last; the caller must not use @range afterwards */
void kbr_txn_open_end(struct kbr_txn_open *open, struct kbr_txn_range *range, s64 last);
/** kbr_txn_open_oldest() - the open transaction that began first, copied; false: none is open */
bool kbr_txn_open_oldest(struct kbr_txn_open *open, struct kbr_txn_range *oldest);
/** kbr_txn_open_first() - the first offset of the oldest open transaction, or S64_MAX */
s64 kbr_txn_open_first(struct kbr_txn_open *open);

/** kbr_txn_open_stable_at() - the last stable offset for a high watermark of @hw; frees no ranges */
s64 kbr_txn_open_stable_at(struct kbr_txn_open *open, s64 hw);

/**
 * kbr_txn_open_any() - may an unfinished transaction keep the last stable offset below the high watermark? Lockless.
 *
 * A reader that sees a high watermark also sees the transactions that were opened below it. If another reader
 * with a higher watermark has already freed the last range, the acquire ensures that this reader sees whether
 * that transaction was aborted.
 */
static inline bool kbr_txn_open_any(const struct kbr_txn_open *open)
{
	return smp_load_acquire(&open->any);	/* pairs with kbr_txn_open_unlock() */
}

s64 kbr_txn_open_stable_slow(struct kbr_txn_open *open, s64 hw);

/**
 * kbr_txn_open_stable() - the last stable offset
 * @hw: high watermark
 *
 * Forgets transactions whose marker is below @hw. Context: any but interrupts.
 */
static inline s64 kbr_txn_open_stable(struct kbr_txn_open *open, s64 hw)
{
	return likely(!kbr_txn_open_any(open)) ? hw : kbr_txn_open_stable_slow(open, hw);
}

#endif /* _KBR_STORAGE_TXN_OPEN_H */
