// SPDX-License-Identifier: GPL-2.0-only
/* The names of the system's workqueues say whether work stays on its processor. */
#include <linux/workqueue.h>

typeof(system_percpu_wq) *kbr_system_percpu_wq;
typeof(system_dfl_wq) *kbr_system_dfl_wq;
