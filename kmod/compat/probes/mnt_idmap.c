// SPDX-License-Identifier: GPL-2.0-only
/* The VFS takes a mount's mapping of owners, not a user namespace. */
#include <linux/fs.h>

static_assert(__same_type(inode_permission, int (struct mnt_idmap *, struct inode *, int)));
