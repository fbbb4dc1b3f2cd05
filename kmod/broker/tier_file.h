/* SPDX-License-Identifier: GPL-2.0-only */
/* The file of the service for remote storage; linux/kbroker_tier.h describes it. */
#ifndef _KBR_BROKER_TIER_FILE_H
#define _KBR_BROKER_TIER_FILE_H

#include <linux/kbroker_tier.h>

struct file;
struct kbr_broker;
struct kbr_refusal;

/** kbr_tier_open() - open the file; -EBUSY if it is open, -ENODEV if the broker stops, -ENOMEM */
struct file *kbr_tier_open(struct kbr_broker *broker, struct kbr_refusal *why);
/** kbr_tier_report() - carry out KBROKER_TIER_IOC_REPORT2 */
int kbr_tier_report(struct kbr_broker *broker, const struct kbroker_tier_report2 *sent);
/** kbr_tier_remember() - carry out KBROKER_TIER_IOC_HISTORY, with the history at @data */
int kbr_tier_remember(struct kbr_broker *broker, const struct kbroker_tier_history *history,
		      const void *data);

#endif /* _KBR_BROKER_TIER_FILE_H */
