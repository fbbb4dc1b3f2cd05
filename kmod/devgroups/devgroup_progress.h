/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Members that read whole batches, and count single records in a page that they share with the
 * broker: G22 to G24 of the ABI.
 *
 * The records that such a read returns are "lent". They count as consumed only up to the offset in the page, and
 * the member's next read or commit takes the rest back. The member can write anything to the page at any time, so
 * only kbroker_progress.consumed is ever read, and clamped to the lent range.
 *
 * The broker is not notified when the page changes. So it recalls the loan after a short time, or when it needs the
 * partition: it counts the records up to the page's current offset, and the member reads again before it begins
 * another record.
 */
#ifndef _KBR_DEVGROUPS_DEVGROUP_PROGRESS_H
#define _KBR_DEVGROUPS_DEVGROUP_PROGRESS_H

#include "devgroups/devgroup.h"

/**
 * kbr_devgroup_lend() - inside a read, note that @sp's records from @offset to @end were returned; they count as
 * consumed only as far as the reader reports in the shared @page
 */
void kbr_devgroup_lend(struct kbr_devgroup_member *member, struct kbroker_progress *page,
		       struct kbr_devgroup_part *sp, s64 offset, s64 end);
/** kbr_devgroup_recall_locked() - count the progress in the page, and ask @member to read again; its lock held */
void kbr_devgroup_recall_locked(struct kbr_devgroup_member *member);
/** kbr_devgroup_take_back_locked() - outside a read, rewind to the first record not reported in the shared page */
void kbr_devgroup_take_back_locked(struct kbr_devgroup_member *member);

#endif /* _KBR_DEVGROUPS_DEVGROUP_PROGRESS_H */
