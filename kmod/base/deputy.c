// SPDX-License-Identifier: GPL-2.0-only
/* A worker takes locks for processes whose cgroup gets little processor time; see deputy.h. */
#include <linux/hash.h>
#include <linux/jiffies.h>
#include <linux/time64.h>
#include <linux/workqueue.h>

#include "base/deputy.h"
#include "base/detour.h"
#include "kbr_cgroup.h"

/* A process that is kept from running for so long in one call is not trusted with the lock, ns */
#define KBR_DEPUTY_DELAY_NS	(30 * NSEC_PER_MSEC)
/* Its cgroup has the worker until that has not happened for so long, jiffies */
#define KBR_DEPUTY_TIME		(300 * HZ)
#define KBR_DEPUTY_ORDER	10

/* By a hash of the cgroup: until when, in jiffies; 0: never yet. Cgroups that share an entry share the worker. */
static unsigned long kbr_deputy_until[1 << KBR_DEPUTY_ORDER];
static struct workqueue_struct *kbr_deputy_wq;

int kbr_deputy_call(int (*fn)(void *arg), void *arg)
{
	u64 id = kbr_cgroup_cpu_id(), before;
	unsigned long *entry, until;
	int ret;

	if (!id)
		return fn(arg);
	entry = &kbr_deputy_until[hash_64(id, KBR_DEPUTY_ORDER)];
	until = READ_ONCE(*entry);
	before = kbr_cgroup_cpu_delay_ns();
	ret = until && time_before(jiffies, until) ? kbr_detour(kbr_deputy_wq, fn, arg) : fn(arg);
	if (kbr_cgroup_cpu_delay_ns() - before >= KBR_DEPUTY_DELAY_NS)
		WRITE_ONCE(*entry, (jiffies + KBR_DEPUTY_TIME) | 1);
	return ret;
}

int kbr_deputy_init(void)
{
	/* Of its own: its works wait for a disk that hangs, and must not hold up those that notice it. */
	kbr_deputy_wq = alloc_workqueue("kbr-deputy", WQ_UNBOUND, WQ_MAX_ACTIVE);
	return kbr_deputy_wq ? 0 : -ENOMEM;
}

void kbr_deputy_exit(void)
{
	destroy_workqueue(kbr_deputy_wq);
}
