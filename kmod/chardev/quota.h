/* SPDX-License-Identifier: GPL-2.0-only */
/* The quotas of the cgroups that use a device; see quota.c. */
#ifndef _KBR_CHARDEV_QUOTA_H
#define _KBR_CHARDEV_QUOTA_H

#include "chardev/open.h"

void kbr_open_init_quota(struct kbr_open *open);
void kbr_open_end_quota(struct kbr_open *open);
u32 kbr_open_charge(struct kbr_open *open, enum kbr_quota_kind kind, size_t bytes);
bool kbr_open_poll_quota(struct kbr_open *open, enum kbr_quota_kind kind);
int kbr_open_wait_quota(struct kbr_open *open, enum kbr_quota_kind kind, bool nonblock);

/** kbr_open_has_quotas() - true if any cgroup has a quota at this broker; otherwise callers skip quota.c */
static inline bool kbr_open_has_quotas(const struct kbr_open *open)
{
	return unlikely(kbr_cgroup_quotas_used(&kbr_open_topic(open)->broker->quotas->cgroups));
}

#endif /* _KBR_CHARDEV_QUOTA_H */
