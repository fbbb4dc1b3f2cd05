// SPDX-License-Identifier: GPL-2.0-only
/* A timer can be stopped for good. */
#include <linux/timer.h>

typeof(timer_shutdown_sync) *kbr_timer_shutdown_sync;
