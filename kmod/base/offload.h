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
 * kbr_task_is_limited() - can limits of its own keep the calling process waiting in the kernel?
 *
 * They can if its cgroup has a limit of memory or processor time, a low weight, or the io controller,
 * and if it has lowered its priority. Such a process must not be preemptible or enter a file system
 * while it holds a lock that others need, nor wait for such a lock, which it may be handed while it is stopped.
 *
 * Context: process; does not sleep.
 */
bool kbr_task_is_limited(void);

/**
 * kbr_call_unlimited() - call @fn, in a worker if the caller is limited, and return its result
 *
 * Context: process. If the worker calls it, no signal ends the wait.
 */
int kbr_call_unlimited(int (*fn)(void *arg), void *arg);

#endif /* _KBR_BASE_OFFLOAD_H */
