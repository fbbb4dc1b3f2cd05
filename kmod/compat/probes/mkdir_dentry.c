// SPDX-License-Identifier: GPL-2.0-only
/* vfs_mkdir() returns the directory, and drops the dentry if it fails. */
#include <linux/fs.h>

struct delegated_inode;

static_assert(__same_type(vfs_mkdir, struct dentry *(struct mnt_idmap *, struct inode *, struct dentry *, umode_t)) ||
	      __same_type(vfs_mkdir, struct dentry *(struct mnt_idmap *, struct inode *, struct dentry *, umode_t,
						     struct delegated_inode *)));
