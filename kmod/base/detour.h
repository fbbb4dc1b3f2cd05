/* SPDX-License-Identifier: GPL-2.0-only */
/* A function is called by a worker, while the caller waits. */
#ifndef _KBR_BASE_DETOUR_H
#define _KBR_BASE_DETOUR_H

#include <linux/workqueue.h>

/**
 * kbr_detour() - have a worker of @wq call @fn, and return its result
 *
 * Context: process; sleeps, and no signal ends that.
 */
int kbr_detour(struct workqueue_struct *wq, int (*fn)(void *arg), void *arg);

#endif /* _KBR_BASE_DETOUR_H */
