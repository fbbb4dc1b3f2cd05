// SPDX-License-Identifier: GPL-2.0-only
/* Control: every kernel compiles this. */
#include <linux/fs.h>

static_assert(sizeof_field(struct inode, i_ino));
typeof(&vfs_fsync) kbr_vfs_fsync;
