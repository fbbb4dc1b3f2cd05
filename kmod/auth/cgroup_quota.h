/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * What the processes of cgroups have written to devices and read from them, and how long they
 * must wait for it. auth/quota.h stores the limits.
 *
 * A quota belongs to a path, not to the cgroup that has this path now: the cgroup may come and go.
 * A process pays into the quotas of its own cgroup and of all cgroups above it.
 */
#ifndef _KBR_AUTH_CGROUP_QUOTA_H
#define _KBR_AUTH_CGROUP_QUOTA_H

#include <linux/rbtree.h>
#include <linux/spinlock.h>
#include <linux/types.h>

#include "codec/auth/quota.h"

struct kbr_cgroup_quota;

/**
 * struct kbr_cgroup_quotas - the quotas of a broker that are for cgroups
 * @lock: guards the others; calls of devices take it only to fill a struct kbr_cgroup_hint
 * @paths: struct kbr_cgroup_quota by path
 * @generation: rises when one is added or deleted (READ_ONCE)
 */
struct kbr_cgroup_quotas {
	spinlock_t lock;
	struct rb_root paths;
	unsigned long generation;
};

/**
 * struct kbr_cgroup_hint - which quota applied to the last caller of an open device
 * @lock: guards the others
 * @cgroup: id of the caller's cgroup
 * @generation: kbr_cgroup_quotas.generation of that time; 0: nobody has called
 * @quota: the innermost one, or NULL; no reference: it exists while @generation is current (RCU)
 */
struct kbr_cgroup_hint {
	spinlock_t lock;
	u64 cgroup;
	unsigned long generation;
	struct kbr_cgroup_quota *quota;
};

void kbr_cgroup_quotas_init(struct kbr_cgroup_quotas *quotas);
void kbr_cgroup_quotas_free(struct kbr_cgroup_quotas *quotas);

/** kbr_cgroup_quotas_used() - are there any? */
static inline bool kbr_cgroup_quotas_used(const struct kbr_cgroup_quotas *quotas)
{
	return !RB_EMPTY_ROOT(&quotas->paths);
}

/**
 * kbr_cgroup_quota_set() - the cgroup @path has other limits; what was used at another rate is forgiven
 * @limits: NULL: none
 *
 * Context: may sleep; one at a time. Return: 0; -ENOMEM.
 */
int kbr_cgroup_quota_set(struct kbr_cgroup_quotas *quotas, const char *path,
			 const struct kbr_quota_limits *limits);
/**
 * kbr_cgroup_quota_charge() - note that the calling process has moved @bytes, which may be 0
 * @hint: of the open that it uses, always with the same @quotas
 * @kind: KBR_QUOTA_PRODUCE or KBR_QUOTA_FETCH
 *
 * Context: process; does not sleep.
 * Return: milliseconds until it may move more; 0: at once.
 */
u32 kbr_cgroup_quota_charge(struct kbr_cgroup_quotas *quotas, struct kbr_cgroup_hint *hint,
			    enum kbr_quota_kind kind, size_t bytes);

#endif /* _KBR_AUTH_CGROUP_QUOTA_H */
