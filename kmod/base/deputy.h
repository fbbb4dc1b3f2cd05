/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * A worker takes locks for processes whose cgroup gets little processor time.
 *
 * cpu.max can stop a process in the kernel while it holds a lock, or after it was handed one. A module
 * cannot read that limit, and a worker for every process in a cgroup would cost two context switches per
 * write. So a cgroup gets the worker once one of its processes was kept from running in such a call.
 */
#ifndef _KBR_BASE_DEPUTY_H
#define _KBR_BASE_DEPUTY_H

#include <linux/types.h>

int kbr_deputy_init(void);
void kbr_deputy_exit(void);
/**
 * kbr_deputy_call() - call @fn, which takes a lock that others need, and return its result
 *
 * Context: process. If the worker calls it, no signal ends the wait.
 */
int kbr_deputy_call(int (*fn)(void *arg), void *arg);

#endif /* _KBR_BASE_DEPUTY_H */
