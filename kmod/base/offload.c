// SPDX-License-Identifier: GPL-2.0-only
/* A worker calls a function for a process; see offload.h. */
#include <linux/completion.h>
#include <linux/ioprio.h>
#include <linux/sched.h>

#include "base/offload.h"
#include "kbr_cgroup.h"

static struct kbr_cpu_files kbr_cpu_files __ro_after_init;
static struct workqueue_struct *kbr_offload_wq;

struct kbr_offload {
	struct work_struct work;
	struct completion done;
	int (*fn)(void *arg);
	void *arg;
	int ret;
};

static void kbr_offload_work(struct work_struct *work)
{
	struct kbr_offload *call = container_of(work, struct kbr_offload, work);

	call->ret = call->fn(call->arg);
	complete(&call->done);
}

/* Not inline: the work would take stack space in callers that seldom need it. */
noinline int kbr_offload(struct workqueue_struct *wq, int (*fn)(void *arg), void *arg)
{
	struct kbr_offload call = { .done = COMPLETION_INITIALIZER_ONSTACK(call.done), .fn = fn, .arg = arg };

	INIT_WORK_ONSTACK(&call.work, kbr_offload_work);
	queue_work(wq, &call.work);
	flush_work(&call.work);
	destroy_work_on_stack(&call.work);
	return call.ret;
}

/*
 * kbr_offload() on the module's own workqueue, which is drained before unload. It waits for a completion, not with
 * flush_work(): the functions take locks of many ranks, and lockdep would attribute them all to one work item.
 */
static noinline int kbr_offload_limited(int (*fn)(void *arg), void *arg)
{
	struct kbr_offload call = { .done = COMPLETION_INITIALIZER_ONSTACK(call.done), .fn = fn, .arg = arg };

	INIT_WORK_ONSTACK(&call.work, kbr_offload_work);
	queue_work(kbr_offload_wq, &call.work);
	wait_for_completion(&call.done);
	destroy_work_on_stack(&call.work);
	return call.ret;
}

bool kbr_task_is_limited(void)
{
	const struct io_context *io = current->io_context;
	bool limited;

	if (current->flags & PF_KTHREAD)
		return false;
	/* A priority that changes meanwhile applies from the next call on. */
	if (data_race(task_nice(current) > 0 || current->policy == SCHED_IDLE ||
		      (io && IOPRIO_PRIO_CLASS(io->ioprio) == IOPRIO_CLASS_IDLE)))
		return true;
	rcu_read_lock();
	limited = kbr_cgroup_limits_io() || kbr_cgroup_limits_memory() || kbr_cgroup_limits_cpu(&kbr_cpu_files);
	rcu_read_unlock();
	return limited;
}

int kbr_call_unlimited(int (*fn)(void *arg), void *arg)
{
	return kbr_task_is_limited() ? kbr_offload_limited(fn, arg) : fn(arg);
}

int kbr_offload_init(void)
{
	kbr_cgroup_find_cpu_files(&kbr_cpu_files);
	/* A separate workqueue, so that a hung disk cannot block the work that detects it. */
	kbr_offload_wq = alloc_workqueue("kbr-offload", WQ_UNBOUND, WQ_MAX_ACTIVE);
	return kbr_offload_wq ? 0 : -ENOMEM;
}

void kbr_offload_exit(void)
{
	destroy_workqueue(kbr_offload_wq);
}
