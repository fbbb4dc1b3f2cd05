// SPDX-License-Identifier: GPL-2.0-only
/* A function is called by a worker, while the caller waits; see detour.h. */
#include "base/detour.h"

struct kbr_detour {
	struct work_struct work;
	int (*fn)(void *arg);
	void *arg;
	int ret;
};

static void kbr_detour_work(struct work_struct *work)
{
	struct kbr_detour *detour = container_of(work, struct kbr_detour, work);

	detour->ret = detour->fn(detour->arg);
}

/* Not inline: the work would take stack space in callers that seldom need it. */
noinline int kbr_detour(struct workqueue_struct *wq, int (*fn)(void *arg), void *arg)
{
	struct kbr_detour detour = { .fn = fn, .arg = arg };

	INIT_WORK_ONSTACK(&detour.work, kbr_detour_work);
	queue_work(wq, &detour.work);
	flush_work(&detour.work);
	destroy_work_on_stack(&detour.work);
	return detour.ret;
}
