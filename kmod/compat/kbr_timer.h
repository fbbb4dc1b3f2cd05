/* SPDX-License-Identifier: GPL-2.0-only */
/* The newest kernel's timer API, on older kernels. */
#ifndef _KBR_COMPAT_TIMER_H
#define _KBR_COMPAT_TIMER_H

#include <linux/timer.h>

#include "kbr_features.h"

#if !KBR_HAVE_TIMER_SHUTDOWN
/* Unlike the real function, this fallback does not disable a later mod_timer(); the caller must prevent one. */
static inline int timer_shutdown_sync(struct timer_list *timer)
{
	return del_timer_sync(timer);
}
#endif

#endif /* _KBR_COMPAT_TIMER_H */
