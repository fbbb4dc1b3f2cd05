/* SPDX-License-Identifier: GPL-2.0-only */
/* A worker calls a function for a process, which waits for the result. */
#ifndef _KBR_BASE_OFFLOAD_H
#define _KBR_BASE_OFFLOAD_H

#include <linux/workqueue.h>

int kbr_offload_init(void);
void kbr_offload_exit(void);

/**
 * kbr_offload() - have a worker of @wq call @fn, and return its result
 *
 * Context: process; sleeps, and no signal ends that.
 */
int kbr_offload(struct workqueue_struct *wq, int (*fn)(void *arg), void *arg);

/**
 * kbr_offload_throttled() - call @fn, which takes a lock that others need, and return its result
 *
 * cpu.max can stop a process in the kernel while it holds a lock, or after it was handed one. A module
 * cannot read that limit, and a worker for every process in a cgroup would cost two context switches per
 * write. So a worker calls @fn only for a cgroup in which a process was kept from running in such a call.
 *
 * Context: process. If the worker calls it, no signal ends the wait.
 */
int kbr_offload_throttled(int (*fn)(void *arg), void *arg);

#endif /* _KBR_BASE_OFFLOAD_H */
