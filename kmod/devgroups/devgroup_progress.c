// SPDX-License-Identifier: GPL-2.0-only
/* Tracks the records that a reader has consumed, through a page shared with the reader; see devgroup_progress.h. */
#include <linux/jiffies.h>
#include <linux/kbroker.h>
#include <linux/minmax.h>

#include "broker/partition.h"
#include "devgroups/devgroup_progress.h"
#include "kbr_workqueue.h"

/* This many ms after a read, the broker counts the progress in the shared page and asks the member to read again. */
#define KBR_DEVGROUP_LEND_MS	100U

void kbr_devgroup_lend(struct kbr_devgroup_member *member, struct kbroker_progress *page,
		       struct kbr_devgroup_part *sp, s64 offset, s64 end)
{
	u32 ms = min_not_zero(READ_ONCE(member->poll_ms), KBR_DEVGROUP_LEND_MS);
	bool ended;

	spin_lock(&member->lock);
	ended = READ_ONCE(member->dg->ended);
	member->loan = (struct kbr_devgroup_loan) { .page = page, .counted = offset, .end = end };
	member->loan.sp = sp;
	WRITE_ONCE(member->lent, ended ? NULL : sp);
	WRITE_ONCE(page->consumed, offset);
	WRITE_ONCE(page->partition, sp->part->index);
	/* Ask the member to read again at once if a partition must move or the group ended during this read. */
	WRITE_ONCE(page->recalled,
		   (member->wanted && member->txn_step == KBR_DEVGROUP_TXN_NONE) || ended);
	mod_delayed_work(system_percpu_wq, &member->poll_work, msecs_to_jiffies(ms));
	spin_unlock(&member->lock);
}

void kbr_devgroup_recall_locked(struct kbr_devgroup_member *member)
{
	struct kbr_devgroup_loan *loan = &member->loan;
	struct kbr_devgroup_part *sp = member->lent;

	lockdep_assert_held(&member->lock);
	if (!sp)
		return;
	/* Restart the poll interval: while it used the shared page, the member did not have to call read(). */
	if (!loan->recalled)
		member->read_at = jiffies;
	loan->recalled = true;
	WRITE_ONCE(loan->page->recalled, 1);
	loan->counted = min(max(READ_ONCE(loan->page->consumed), loan->counted), loan->end);
	/* In a transaction the records stay given, and only its commit counts them. */
	if (loan->counted == sp->counted || member->txn_step != KBR_DEVGROUP_TXN_NONE)
		return;
	WRITE_ONCE(sp->counted, loan->counted);
	kbr_devgroup_part_dirty(sp);
}

void kbr_devgroup_take_back_locked(struct kbr_devgroup_member *member)
{
	struct kbr_devgroup_part *sp = member->lent;

	if (!sp)
		return;
	kbr_devgroup_recall_locked(member);
	WRITE_ONCE(member->lent, NULL);
	member->loan.sp = NULL;
	if (member->loan.counted == member->loan.end)
		return;
	/* Rewind, and make the reader reposition as if the partition had been revoked and assigned again. */
	sp->next = member->loan.counted;
	sp->moves++;
	WRITE_ONCE(member->changed, true);
}
