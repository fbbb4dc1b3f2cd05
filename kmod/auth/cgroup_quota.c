// SPDX-License-Identifier: GPL-2.0-only
/* Accounts the device I/O of processes to their cgroups; see cgroup_quota.h. */
#include <linux/rcupdate.h>
#include <linux/slab.h>
#include <linux/string.h>

#include "auth/cgroup_quota.h"
#include "auth/rate.h"
#include "kbr_cgroup.h"

/* The limit kinds that apply to cgroups come first in enum kbr_quota_kind. */
#define KBR_CGROUP_KINDS	(KBR_QUOTA_FETCH + 1)

/**
 * struct kbr_cgroup_quota - the limits and the usage of one cgroup path
 * @node: in kbr_cgroup_quotas.paths
 * @rcu: for kfree_rcu()
 * @outer: the next quota towards the root, or NULL. kbr_cgroup_quotas_find() sets it, so it
 *	can be followed from a hint that is current (READ_ONCE)
 * @limit: by kind: bytes in a second; 0: none (READ_ONCE)
 * @paid: by kind: the time at which the usage is paid off (auth/rate.h)
 * @path: the path
 */
struct kbr_cgroup_quota {
	struct rb_node node;
	struct rcu_head rcu;
	struct kbr_cgroup_quota *outer;
	u64 limit[KBR_CGROUP_KINDS];
	atomic64_t paid[KBR_CGROUP_KINDS];
	char path[];
};

void kbr_cgroup_quotas_init(struct kbr_cgroup_quotas *quotas)
{
	spin_lock_init(&quotas->lock);
	quotas->paths = RB_ROOT;
	quotas->generation = 1;
}

void kbr_cgroup_quotas_free(struct kbr_cgroup_quotas *quotas)
{
	struct kbr_cgroup_quota *quota, *next;

	rbtree_postorder_for_each_entry_safe(quota, next, &quotas->paths, node)
		kfree(quota);
}

static int kbr_cgroup_quota_order(const void *path, const struct rb_node *node)
{
	return strcmp(path, rb_entry(node, struct kbr_cgroup_quota, node)->path);
}

static bool kbr_cgroup_quota_less(struct rb_node *node, const struct rb_node *other)
{
	return kbr_cgroup_quota_order(rb_entry(node, struct kbr_cgroup_quota, node)->path, other) < 0;
}

static struct kbr_cgroup_quota *kbr_cgroup_quota_at(struct kbr_cgroup_quotas *quotas, const char *path)
{
	struct rb_node *node = rb_find(path, &quotas->paths, kbr_cgroup_quota_order);

	return rb_entry_safe(node, struct kbr_cgroup_quota, node);
}

/* ---- changes: there is only one writer, so it searches the tree without the lock ---- */

static struct kbr_cgroup_quota *kbr_cgroup_quota_add(struct kbr_cgroup_quotas *quotas, const char *path)
{
	size_t size = strlen(path) + 1;
	struct kbr_cgroup_quota *quota = kzalloc(struct_size(quota, path, size), GFP_KERNEL_ACCOUNT);

	if (!quota)
		return NULL;
	memcpy(quota->path, path, size);
	spin_lock(&quotas->lock);
	rb_add(&quota->node, &quotas->paths, kbr_cgroup_quota_less);
	WRITE_ONCE(quotas->generation, quotas->generation + 1);
	spin_unlock(&quotas->lock);
	return quota;
}

static void kbr_cgroup_quota_del(struct kbr_cgroup_quotas *quotas, struct kbr_cgroup_quota *quota)
{
	spin_lock(&quotas->lock);
	rb_erase(&quota->node, &quotas->paths);
	WRITE_ONCE(quotas->generation, quotas->generation + 1);
	spin_unlock(&quotas->lock);
	kfree_rcu(quota, rcu);
}

int kbr_cgroup_quota_set(struct kbr_cgroup_quotas *quotas, const char *path,
			 const struct kbr_quota_limits *limits)
{
	struct kbr_cgroup_quota *quota = kbr_cgroup_quota_at(quotas, path);
	unsigned int kind;

	if (!limits) {
		if (quota)
			kbr_cgroup_quota_del(quotas, quota);
		return 0;
	}
	quota = quota ?: kbr_cgroup_quota_add(quotas, path);
	if (!quota)
		return -ENOMEM;
	for (kind = 0; kind < KBR_CGROUP_KINDS; kind++) {
		if (quota->limit[kind] == limits->limit[kind])
			continue;
		WRITE_ONCE(quota->limit[kind], limits->limit[kind]);
		kbr_rate_forgive(&quota->paid[kind]);
	}
	return 0;
}

/* ---- charging device reads and writes ---- */

/* Fill @hint with the innermost quota for @cgroup, and chain the quotas of its ancestors through ->outer. */
static void kbr_cgroup_quotas_find(struct kbr_cgroup_quotas *quotas, struct cgroup *cgroup,
				   struct kbr_cgroup_hint *hint)
{
	char path[KBR_QUOTA_NAME_MAX + 2];
	struct kbr_cgroup_quota *quota;
	int level;

	hint->cgroup = cgroup_id(cgroup);
	hint->quota = NULL;
	spin_lock(&quotas->lock);
	hint->generation = quotas->generation;
	/* No quota has a deeper or longer path, so deeper cgroups are charged to the quotas found so far. */
	for (level = 0; level <= KBR_QUOTA_DEPTH_MAX && kbr_cgroup_path_at(cgroup, level, path, sizeof(path));
	     level++) {
		quota = kbr_cgroup_quota_at(quotas, path);
		if (!quota)
			continue;
		/* Pairs with READ_ONCE() in kbr_cgroup_quota_charge(), which must see a complete chain. */
		smp_store_release(&quota->outer, hint->quota);
		hint->quota = quota;
	}
	spin_unlock(&quotas->lock);
}

u32 kbr_cgroup_quota_charge(struct kbr_cgroup_quotas *quotas, struct kbr_cgroup_hint *hint,
			    enum kbr_quota_kind kind, size_t bytes)
{
	struct kbr_cgroup_quota *quota;
	struct cgroup *cgroup;
	u32 ms = 0;
	u64 limit;

	rcu_read_lock();
	cgroup = hint->fixed ?: kbr_cgroup_current();
	spin_lock(&hint->lock);
	if (hint->cgroup != cgroup_id(cgroup) || hint->generation != READ_ONCE(quotas->generation))
		kbr_cgroup_quotas_find(quotas, cgroup, hint);
	quota = hint->quota;
	spin_unlock(&hint->lock);
	for (; quota; quota = READ_ONCE(quota->outer)) {
		limit = READ_ONCE(quota->limit[kind]);
		if (limit)
			ms = max(ms, kbr_rate_charge(&quota->paid[kind], kbr_rate_cost(kind, bytes, limit), true));
	}
	rcu_read_unlock();
	return ms;
}
