/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * The newest kernel's API for changing directory entries, on older kernels: start_*() locks the directory and
 * looks up the name, and end_*() unlocks the directory.
 */
#ifndef _KBR_COMPAT_NAMEI_H
#define _KBR_COMPAT_NAMEI_H

#include <linux/namei.h>

#include "kbr_compat.h"

/* ---- looking up ---- */

#if !KBR_HAVE_LOOKUP_QSTR
#define lookup_one(idmap, last, parent) \
	kbr_compat_lookup(lookup_one, idmap, last, parent)
#define lookup_one_positive_unlocked(idmap, last, parent) \
	kbr_compat_lookup(lookup_one_positive_unlocked, idmap, last, parent)

static inline struct dentry *kbr_compat_lookup(typeof(lookup_one) *lookup, struct mnt_idmap *idmap,
					       const struct qstr *last, struct dentry *parent)
{
	return lookup(idmap, (const char *)last->name, parent, last->len);
}
#endif

/* ---- creating and removing ---- */

#if !KBR_HAVE_START_CREATING
static inline void end_creating(struct dentry *child)
{
	inode_unlock(d_inode(child->d_parent));
	dput(child);
}

#define end_removing(child)	end_creating(child)

/* Lock the parent and look up the name. An existing name is no error here; vfs_mkdir() returns -EEXIST. */
static inline struct dentry *start_creating(struct mnt_idmap *idmap, struct dentry *parent, struct qstr *last)
{
	struct dentry *child;

	inode_lock_nested(d_inode(parent), I_MUTEX_PARENT);
	child = lookup_one(idmap, last, parent);
	if (IS_ERR(child))
		inode_unlock(d_inode(parent));
	return child;
}

static inline struct dentry *start_removing(struct mnt_idmap *idmap, struct dentry *parent, struct qstr *last)
{
	struct dentry *child = start_creating(idmap, parent, last);

	if (IS_ERR(child) || d_is_positive(child))
		return child;
	end_removing(child);
	return ERR_PTR(-ENOENT);
}
#endif

#if !KBR_HAVE_DIR_DELEGATION
#define vfs_mkdir(idmap, dir, child, mode, delegated)	((void)(delegated), vfs_mkdir(idmap, dir, child, mode))
#define vfs_rmdir(idmap, dir, child, delegated)		((void)(delegated), vfs_rmdir(idmap, dir, child))
#endif

#if !KBR_HAVE_START_CREATING
/* Returns the new directory's dentry, which may differ from @child. An error puts @child and unlocks @dir. */
static inline struct dentry *kbr_compat_mkdir(struct mnt_idmap *idmap, struct inode *dir,
					      struct dentry *child, umode_t mode, void *delegated)
{
#if KBR_HAVE_MKDIR_DENTRY
	child = vfs_mkdir(idmap, dir, child, mode, delegated);
	if (IS_ERR(child))
		inode_unlock(dir);
	return child;
#else
	int err = vfs_mkdir(idmap, dir, child, mode, delegated);

	/* If vfs_mkdir() returned a pointer here, the compiler would only warn. */
	BUILD_BUG_ON(!__same_type(vfs_mkdir(idmap, dir, child, mode, delegated), err));
	if (!err)
		return child;
	end_creating(child);
	return ERR_PTR(err);
#endif
}

#undef vfs_mkdir
#define vfs_mkdir	kbr_compat_mkdir
#endif

/* ---- renaming ---- */

#if !KBR_HAVE_RENAME_PARENTS || !KBR_HAVE_RENAME_ONE_IDMAP
struct kbr_renamedata {
	struct mnt_idmap *mnt_idmap;
	struct dentry *old_parent;
	struct dentry *old_dentry;
	struct dentry *new_parent;
	struct dentry *new_dentry;
};

static inline int kbr_compat_rename(const struct kbr_renamedata *rd)
{
	struct renamedata theirs = {
		.old_dentry = rd->old_dentry,
		.new_dentry = rd->new_dentry,
#if KBR_HAVE_RENAME_PARENTS
		.old_parent = rd->old_parent,
		.new_parent = rd->new_parent,
#else
		.old_dir = d_inode(rd->old_parent),
		.new_dir = d_inode(rd->new_parent),
#endif
#if KBR_HAVE_RENAME_ONE_IDMAP
		.mnt_idmap = rd->mnt_idmap,
#elif KBR_HAVE_MNT_IDMAP
		.old_mnt_idmap = rd->mnt_idmap,
		.new_mnt_idmap = rd->mnt_idmap,
#else
		.old_mnt_userns = rd->mnt_idmap,
		.new_mnt_userns = rd->mnt_idmap,
#endif
	};

	return vfs_rename(&theirs);
}

#define renamedata	kbr_renamedata
#define vfs_rename	kbr_compat_rename
#endif

#if !KBR_HAVE_START_RENAMING
static inline int kbr_compat_find_renamed(struct renamedata *rd, const struct dentry *trap,
					  struct qstr *old_last, struct qstr *new_last)
{
	rd->old_dentry = lookup_one(rd->mnt_idmap, old_last, rd->old_parent);
	if (IS_ERR(rd->old_dentry))
		return PTR_ERR(rd->old_dentry);
	if (d_is_negative(rd->old_dentry))
		return -ENOENT;
	/* A directory can neither move below itself nor replace one of its ancestors. */
	if (rd->old_dentry == trap)
		return -EINVAL;
	rd->new_dentry = lookup_one(rd->mnt_idmap, new_last, rd->new_parent);
	if (IS_ERR(rd->new_dentry))
		return PTR_ERR(rd->new_dentry);
	return rd->new_dentry == trap ? -ENOTEMPTY : 0;
}

static inline void end_renaming(struct renamedata *rd)
{
	if (!IS_ERR(rd->new_dentry))
		dput(rd->new_dentry);
	if (!IS_ERR(rd->old_dentry))
		dput(rd->old_dentry);
	unlock_rename(rd->old_parent, rd->new_parent);
}

static inline int start_renaming(struct renamedata *rd, int lookup_flags,
				 struct qstr *old_last, struct qstr *new_last)
{
	struct dentry *trap = lock_rename(rd->old_parent, rd->new_parent);
	int err;

	if (IS_ERR(trap))
		return PTR_ERR(trap);
	err = kbr_compat_find_renamed(rd, trap, old_last, new_last);
	if (err)
		end_renaming(rd);
	return err;
}
#endif

#endif /* _KBR_COMPAT_NAMEI_H */
