// SPDX-License-Identifier: GPL-2.0-only
/* The time of an inode's last change is set by a function. */
#include <linux/fs.h>

typeof(inode_set_ctime_current) *kbr_inode_set_ctime_current;
