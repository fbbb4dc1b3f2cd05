/* SPDX-License-Identifier: GPL-2.0-only */
/* Newer kernels have renamed system_wq and system_unbound_wq. */
#ifndef _KBR_COMPAT_WORKQUEUE_H
#define _KBR_COMPAT_WORKQUEUE_H

#include <linux/workqueue.h>

#include "kbr_features.h"

#if !KBR_HAVE_SYSTEM_PERCPU_WQ
#define system_percpu_wq	system_wq
#define system_dfl_wq		system_unbound_wq
#endif

#endif /* _KBR_COMPAT_WORKQUEUE_H */
