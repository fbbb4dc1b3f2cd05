/* SPDX-License-Identifier: GPL-2.0-only */
/* The calling process's cgroups. Without CONFIG_CGROUPS no process is in one. */
#ifndef _KBR_COMPAT_CGROUP_H
#define _KBR_COMPAT_CGROUP_H

#include <linux/cgroup.h>
#include <linux/sched.h>
#include <linux/version.h>

#ifdef CONFIG_CGROUPS

/* kbr_cgroup_current() - the cgroup of version 2, which stays until the caller's RCU section ends */
static inline struct cgroup *kbr_cgroup_current(void)
{
	return task_dfl_cgroup(current);
}

/*
 * kbr_cgroup_path_at() - the path of its ancestor at @level, from the root (0) to @cgroup itself
 *
 * Return: false if there is no such level, or the path does not leave a byte of @size free: some
 * kernels cut a longer one without saying so.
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

/* Since 6.18, cpu.max stops a task only when it returns to user space, where it holds no lock of ours. */
#if defined(CONFIG_CFS_BANDWIDTH) && defined(CONFIG_SCHED_INFO) && LINUX_VERSION_CODE < KERNEL_VERSION(6, 18, 0)

/* kbr_cgroup_cpu_id() - a number for its cgroup of the cpu controller; 0: none that can stop it in the kernel */
static inline u64 kbr_cgroup_cpu_id(void)
{
	const struct cgroup_subsys_state *css;
	u64 id;

	rcu_read_lock();
	css = task_css(current, cpu_cgrp_id);
	id = css->parent ? css->serial_nr : 0;
	rcu_read_unlock();
	return id;
}

/* kbr_cgroup_cpu_delay_ns() - how long the task has been ready to run without running, also because of cpu.max */
static inline u64 kbr_cgroup_cpu_delay_ns(void)
{
	return READ_ONCE(current->sched_info.run_delay);
}

#else

static inline u64 kbr_cgroup_cpu_id(void)
{
	return 0;
}

static inline u64 kbr_cgroup_cpu_delay_ns(void)
{
	return 0;
}

#endif

#endif /* _KBR_COMPAT_CGROUP_H */
