// SPDX-License-Identifier: GPL-2.0-only
/* Control: no kernel compiles this. */
#include <linux/types.h>

typeof(kbr_in_no_kernel) *kbr_missing;
