/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Accounts the bytes that the processes of a cgroup write to and read from devices, and computes how long they must be
 * throttled. auth/quota.h stores the limits.
 *
 * A quota belongs to a path, so it survives the removal and recreation of the cgroup. A process is charged to the
 * quotas of its own cgroup and of all ancestors.
 */
#ifndef _KBR_AUTH_CGROUP_QUOTA_H
#define _KBR_AUTH_CGROUP_QUOTA_H

#include <linux/rbtree.h>
#include <linux/spinlock.h>
#include <linux/types.h>

#include "codec/auth/quota.h"

struct cgroup;
struct kbr_cgroup_quota;

/**
 * struct kbr_cgroup_quotas - the quotas of a broker that are for cgroups
 * @lock: guards the other members; device calls take it only to fill a struct kbr_cgroup_hint
 * @paths: struct kbr_cgroup_quota by path
 * @generation: incremented when a quota is added or deleted (READ_ONCE)
 */
struct kbr_cgroup_quotas {
	spinlock_t lock;
	struct rb_root paths;
	unsigned long generation;
};

/**
 * struct kbr_cgroup_hint - caches the quota that applied to the last caller of an open device
 * @fixed: the cgroup to charge instead of the caller's, or NULL; never changes
 * @lock: guards the other members
 * @cgroup: id of the caller's cgroup
 * @generation: kbr_cgroup_quotas.generation when the hint was filled; 0: never filled
 * @quota: the quota of @cgroup or of its nearest ancestor, or NULL; holds no reference, and is valid while @generation
 *	is current (RCU)
 */
struct kbr_cgroup_hint {
	struct cgroup *fixed;
	spinlock_t lock;
	u64 cgroup;
	unsigned long generation;
	struct kbr_cgroup_quota *quota;
};

void kbr_cgroup_quotas_init(struct kbr_cgroup_quotas *quotas);
void kbr_cgroup_quotas_free(struct kbr_cgroup_quotas *quotas);

static inline bool kbr_cgroup_quotas_used(const struct kbr_cgroup_quotas *quotas)
{
	return !RB_EMPTY_ROOT(&quotas->paths);
}

/**
 * kbr_cgroup_quota_set() - set the limits of the cgroup @path; a changed limit resets its usage
 * @limits: NULL: delete the quota
 *
 * Context: may sleep; callers serialize. Return: 0; -ENOMEM.
 */
int kbr_cgroup_quota_set(struct kbr_cgroup_quotas *quotas, const char *path,
			 const struct kbr_quota_limits *limits);
/**
 * kbr_cgroup_quota_charge() - charge @bytes, which may be 0, to the cgroups of the calling process
 * @hint: the cache of an open device or a local client; always used with the same @quotas
 * @kind: KBR_QUOTA_PRODUCE or KBR_QUOTA_FETCH
 *
 * Context: process; does not sleep.
 * Return: milliseconds for which the process is throttled; 0: not throttled.
 */
u32 kbr_cgroup_quota_charge(struct kbr_cgroup_quotas *quotas, struct kbr_cgroup_hint *hint,
			    enum kbr_quota_kind kind, size_t bytes);

#endif /* _KBR_AUTH_CGROUP_QUOTA_H */
