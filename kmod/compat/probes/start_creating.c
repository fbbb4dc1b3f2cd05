// SPDX-License-Identifier: GPL-2.0-only
/* One step locks a directory and finds a name, and vfs_mkdir() unlocks it if it fails. */
#include <linux/namei.h>

typeof(start_creating) *kbr_start_creating;
typeof(start_removing) *kbr_start_removing;
