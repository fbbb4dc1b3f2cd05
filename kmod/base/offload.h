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
 * Context: process; sleeps uninterruptibly until @fn has returned.
 */
int kbr_offload(struct workqueue_struct *wq, int (*fn)(void *arg), void *arg);

/**
 * kbr_task_is_limited() - can the caller's resource limits stall it inside the kernel?
 *
 * That is possible if the caller's cgroup has a limit of memory or processor time, a low weight, or the io controller,
 * or if it has lowered its priority. Such a process must not be preemptible or enter a file system while it holds a
 * lock that others need, nor wait for such a lock, because it could be handed the lock while it is throttled.
 *
 * Context: process; does not sleep.
 */
bool kbr_task_is_limited(void);

/**
 * kbr_call_unlimited() - call @fn, in a worker if kbr_task_is_limited(), and return its result
 *
 * Context: process. The wait for the worker is uninterruptible.
 */
int kbr_call_unlimited(int (*fn)(void *arg), void *arg);

#endif /* _KBR_BASE_OFFLOAD_H */
