/* SPDX-License-Identifier: GPL-2.0-only */
/* The calling process's cgroups. Without CONFIG_CGROUPS no process is in one. */
#ifndef _KBR_COMPAT_CGROUP_H
#define _KBR_COMPAT_CGROUP_H

#include <linux/cgroup.h>
#include <linux/memcontrol.h>
#include <linux/sched.h>
#include <linux/version.h>
#include <net/sock.h>

#ifdef CONFIG_CGROUPS

/* kbr_cgroup_current() - the caller's v2 cgroup; valid until the end of the RCU read-side section */
static inline struct cgroup *kbr_cgroup_current(void)
{
	return task_dfl_cgroup(current);
}

/*
 * kbr_cgroup_path_at() - get the path of @cgroup's ancestor at @level, from the root (0) to @cgroup itself
 *
 * Return: false if there is no such level, or if the path fills all of @size, because some kernels silently
 * truncate a longer path.
 */
static inline bool kbr_cgroup_path_at(struct cgroup *cgroup, int level, char *path, size_t size)
{
	int len = level <= cgroup->level ? cgroup_path(cgroup_ancestor(cgroup, level), path, size) : -ENOENT;

	return len > 0 && len < size - 1;
}

#else

static inline struct cgroup *kbr_cgroup_current(void)
{
	return NULL;
}

static inline bool kbr_cgroup_path_at(struct cgroup *cgroup, int level, char *path, size_t size)
{
	return false;
}

#endif

/* kbr_cgroup_get_of_sock() - get a reference to the cgroup of @sk's creator; NULL: not recorded */
static inline struct cgroup *kbr_cgroup_get_of_sock(struct sock *sk)
{
#ifdef CONFIG_SOCK_CGROUP_DATA
	cgroup_get(sock_cgroup_ptr(&sk->sk_cgrp_data));
	return sock_cgroup_ptr(&sk->sk_cgrp_data);
#else
	return NULL;
#endif
}

static inline void kbr_cgroup_put_of_sock(struct cgroup *cgroup)
{
#ifdef CONFIG_SOCK_CGROUP_DATA
	if (cgroup)
		cgroup_put(cgroup);
#endif
}

/* kbr_cgroup_limits_memory() - does the task's cgroup or an ancestor have a memory limit? Call under RCU. */
static inline bool kbr_cgroup_limits_memory(void)
{
#ifdef CONFIG_MEMCG
	struct cgroup_subsys_state *css;

	for (css = task_css(current, memory_cgrp_id); css->parent; css = css->parent) {
		const struct page_counter *memory = &mem_cgroup_from_css(css)->memory;

		/* A limit that changes meanwhile applies from the next call on. */
		if (data_race(memory->max < PAGE_COUNTER_MAX || memory->high < PAGE_COUNTER_MAX))
			return true;
	}
#endif
	return false;
}

/* kbr_cgroup_limits_io() - true in any non-root io cgroup, because a module cannot read the actual I/O limits */
static inline bool kbr_cgroup_limits_io(void)
{
#ifdef CONFIG_BLK_CGROUP
	return task_css(current, io_cgrp_id)->parent;
#else
	return false;
#endif
}

/**
 * struct kbr_cpu_files - the cpu controller's files, which are a module's only way to read CPU limits
 * @weight: cpu.weight, which also shows cpu.shares and cpu.idle; NULL: not found
 * @quota: cpu.cfs_quota_us, which also shows cpu.max; NULL: not found
 */
struct kbr_cpu_files {
	struct cftype *weight;
	struct cftype *quota;
};

#ifdef CONFIG_FAIR_GROUP_SCHED

/* Since 6.18, cpu.max throttles a task only on its return to user space, where it holds none of our locks. */
#define KBR_CPU_MAX_STOPS_KERNEL \
	(IS_ENABLED(CONFIG_CFS_BANDWIDTH) && LINUX_VERSION_CODE < KERNEL_VERSION(6, 18, 0))

static inline void kbr_cgroup_find_cpu_files(struct kbr_cpu_files *files)
{
	const struct cgroup_subsys *cpu;
	struct cftype *file;

	rcu_read_lock();
	cpu = task_css(current, cpu_cgrp_id)->ss;
	rcu_read_unlock();
	for (file = cpu->dfl_cftypes; file && file->name[0]; file++)
		if (!strcmp(file->name, "weight") && file->read_u64)
			files->weight = file;
	for (file = cpu->legacy_cftypes; file && file->name[0]; file++)
		if (!strcmp(file->name, "cfs_quota_us") && file->read_s64)
			files->quota = file;
}

/* kbr_cgroup_limits_cpu() - has the task a CPU quota or a weight below the default? Unreadable counts as yes. */
static inline bool kbr_cgroup_limits_cpu(const struct kbr_cpu_files *files)
{
	struct cgroup_subsys_state *css;

	for (css = task_css(current, cpu_cgrp_id); css->parent; css = css->parent) {
		if (!files->weight || files->weight->read_u64(css, files->weight) < CGROUP_WEIGHT_DFL)
			return true;
		if (KBR_CPU_MAX_STOPS_KERNEL && (!files->quota || files->quota->read_s64(css, files->quota) >= 0))
			return true;
	}
	return false;
}

#else

static inline void kbr_cgroup_find_cpu_files(struct kbr_cpu_files *files)
{
}

static inline bool kbr_cgroup_limits_cpu(const struct kbr_cpu_files *files)
{
	return false;
}

#endif

#endif /* _KBR_COMPAT_CGROUP_H */
