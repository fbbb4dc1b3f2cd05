// SPDX-License-Identifier: GPL-2.0-only
/* The other times of an inode are reached through functions, too. */
#include <linux/fs.h>

typeof(inode_get_mtime) *kbr_inode_get_mtime;
typeof(inode_set_mtime_to_ts) *kbr_inode_set_mtime_to_ts;
typeof(inode_set_atime_to_ts) *kbr_inode_set_atime_to_ts;
