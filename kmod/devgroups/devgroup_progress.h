/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Members that read whole batches, and count single records in a page that they share with the
 * broker: G22 to G24 of the ABI.
 *
 * What such a read returns is "lent". It counts only as far as the page says, and the member's
 * next read or commit takes the rest back. The member can write anything to the page at any
 * time, so only kbroker_progress.consumed is ever read, and limited to what was lent.
 *
 * Nothing tells the broker when the page changes. So it recalls what is lent after a short time,
 * and when it needs the partition: it counts what the page says then, and the member reads again
 * before it begins another record.
 */
#ifndef _KBR_DEVGROUPS_DEVGROUP_PROGRESS_H
#define _KBR_DEVGROUPS_DEVGROUP_PROGRESS_H

#include "devgroups/devgroup.h"

/** kbr_devgroup_lend() - inside a read: what it gives of @sp, from @offset to @end, counts as @page says */
void kbr_devgroup_lend(struct kbr_devgroup_member *member, struct kbroker_progress *page,
		       struct kbr_devgroup_part *sp, s64 offset, s64 end);
/** kbr_devgroup_recall_locked() - recall what is lent, if anything; @member's lock held */
void kbr_devgroup_recall_locked(struct kbr_devgroup_member *member);
/** kbr_devgroup_take_back_locked() - the same, and what is not counted is to be given again; outside a read */
void kbr_devgroup_take_back_locked(struct kbr_devgroup_member *member);

#endif /* _KBR_DEVGROUPS_DEVGROUP_PROGRESS_H */
