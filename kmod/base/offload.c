// SPDX-License-Identifier: GPL-2.0-only
/* A worker calls a function for a process; see offload.h. */
#include <linux/hash.h>
#include <linux/jiffies.h>
#include <linux/time64.h>
#include <linux/workqueue.h>

#include "base/offload.h"
#include "kbr_cgroup.h"

/* A process that is kept from running for so long in one call is not trusted with the lock, ns */
#define KBR_OFFLOAD_DELAY_NS	(30 * NSEC_PER_MSEC)
/* Its cgroup has the worker until that has not happened for so long, jiffies */
#define KBR_OFFLOAD_TIME		(300 * HZ)
#define KBR_OFFLOAD_ORDER	10

/* By a hash of the cgroup: until when, in jiffies; 0: never yet. Cgroups that share an entry share the worker. */
static unsigned long kbr_offload_until[1 << KBR_OFFLOAD_ORDER];
static struct workqueue_struct *kbr_offload_wq;

struct kbr_offload {
	struct work_struct work;
	int (*fn)(void *arg);
	void *arg;
	int ret;
};

static void kbr_offload_work(struct work_struct *work)
{
	struct kbr_offload *call = container_of(work, struct kbr_offload, work);

	call->ret = call->fn(call->arg);
}

/* Not inline: the work would take stack space in callers that seldom need it. */
noinline int kbr_offload(struct workqueue_struct *wq, int (*fn)(void *arg), void *arg)
{
	struct kbr_offload call = { .fn = fn, .arg = arg };

	INIT_WORK_ONSTACK(&call.work, kbr_offload_work);
	queue_work(wq, &call.work);
	flush_work(&call.work);
	destroy_work_on_stack(&call.work);
	return call.ret;
}

int kbr_offload_throttled(int (*fn)(void *arg), void *arg)
{
	u64 id = kbr_cgroup_cpu_id(), before;
	unsigned long *entry, until;
	int ret;

	if (!id)
		return fn(arg);
	entry = &kbr_offload_until[hash_64(id, KBR_OFFLOAD_ORDER)];
	until = READ_ONCE(*entry);
	before = kbr_cgroup_cpu_delay_ns();
	ret = until && time_before(jiffies, until) ? kbr_offload(kbr_offload_wq, fn, arg) : fn(arg);
	if (kbr_cgroup_cpu_delay_ns() - before >= KBR_OFFLOAD_DELAY_NS)
		WRITE_ONCE(*entry, (jiffies + KBR_OFFLOAD_TIME) | 1);
	return ret;
}

int kbr_offload_init(void)
{
	/* A separate workqueue, so that a hung disk cannot block the work that detects it. */
	kbr_offload_wq = alloc_workqueue("kbr-offload", WQ_UNBOUND, WQ_MAX_ACTIVE);
	return kbr_offload_wq ? 0 : -ENOMEM;
}

void kbr_offload_exit(void)
{
	destroy_workqueue(kbr_offload_wq);
}
