// SPDX-License-Identifier: GPL-2.0-only
/* One step locks two directories and finds both names. */
#include <linux/namei.h>

typeof(start_renaming) *kbr_start_renaming;
