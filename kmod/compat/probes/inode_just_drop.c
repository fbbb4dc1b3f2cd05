// SPDX-License-Identifier: GPL-2.0-only
/* generic_delete_inode() is named inode_just_drop(). */
#include <linux/fs.h>

typeof(inode_just_drop) *kbr_inode_just_drop;
