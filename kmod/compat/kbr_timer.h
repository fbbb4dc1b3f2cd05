/* SPDX-License-Identifier: GPL-2.0-only */
/* Timers as the newest kernel has them. */
#ifndef _KBR_COMPAT_TIMER_H
#define _KBR_COMPAT_TIMER_H

#include <linux/timer.h>

#include "kbr_features.h"

#if !KBR_HAVE_TIMER_SHUTDOWN
/* Unlike the kernel's, this one does not ignore a later mod_timer(): the caller must see to it that none comes. */
static inline int timer_shutdown_sync(struct timer_list *timer)
{
	return del_timer_sync(timer);
}
#endif

#endif /* _KBR_COMPAT_TIMER_H */
