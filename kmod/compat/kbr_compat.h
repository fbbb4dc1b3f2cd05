/* SPDX-License-Identifier: GPL-2.0-only */
/* The newest kernel's API for inodes, dentries, folios and file locks, on older kernels; see README.rst. */
#ifndef _KBR_COMPAT_H
#define _KBR_COMPAT_H

#include <linux/fs.h>
#include <linux/mount.h>
#include <linux/pagemap.h>
#include <linux/version.h>

#include "kbr_features.h"

#if KBR_HAVE_FILELOCK_H
#include <linux/filelock.h>
#endif

/* Newer kernels describe an idmapped mount with struct mnt_idmap, older ones with a user namespace. */
#if KBR_HAVE_MNT_IDMAP
#define kbr_mnt_idmap(mnt)	mnt_idmap(mnt)
#else
#define kbr_mnt_idmap(mnt)	mnt_user_ns(mnt)
/* Inode operations take this type, too. */
#define mnt_idmap		user_namespace
#define nop_mnt_idmap		init_user_ns
#endif

/* Older kernels have no request mask in generic_fillattr(). */
#if !KBR_HAVE_FILLATTR_MASK
#define generic_fillattr(idmap, mask, inode, stat) \
	((void)(mask), generic_fillattr(idmap, inode, stat))
#endif

#if !KBR_HAVE_SET_DEFAULT_D_OP
static inline void set_default_d_op(struct super_block *sb, const struct dentry_operations *ops)
{
	sb->s_d_op = ops;
}
#endif

#if !KBR_HAVE_INODE_JUST_DROP
#define inode_just_drop		generic_delete_inode
#endif

#if KBR_HAVE_D_REVALIDATE_NAME
#define KBR_D_REVALIDATE_ARGS \
	struct inode *dir, const struct qstr *name, struct dentry *dentry, unsigned int flags
#else
#define KBR_D_REVALIDATE_ARGS	struct dentry *dentry, unsigned int flags
#endif

/* Since 6.16, ext4 keeps files in large folios, and in later kernels a folio may have no buffer heads. */
#define KBR_EXT4_HAS_SMALL_FOLIOS	(LINUX_VERSION_CODE < KERNEL_VERSION(6, 16, 0))

/* __uninitialized exempts a variable from the automatic zeroing of the stack. Older kernels lack it. */
#ifndef __uninitialized
#define __uninitialized
#endif

/* filemap_get_folio() returns an error pointer, or NULL before 6.4. */
static inline struct folio *kbr_filemap_get_folio(struct address_space *mapping, pgoff_t index)
{
	struct folio *folio = filemap_get_folio(mapping, index);

	return IS_ERR(folio) ? NULL : folio;
}

static inline struct timespec64 kbr_inode_mtime(const struct inode *inode)
{
#if KBR_HAVE_INODE_GET_MTIME
	return inode_get_mtime(inode);
#else
	return inode->i_mtime;
#endif
}

/* kbr_inode_init_times() - set all timestamps of a new inode to the current time */
static inline void kbr_inode_init_times(struct inode *inode)
{
	struct timespec64 now;

#if KBR_HAVE_INODE_SET_CTIME
	now = inode_set_ctime_current(inode);
#else
	now = current_time(inode);
	inode->i_ctime = now;
#endif
#if KBR_HAVE_INODE_GET_MTIME
	inode_set_mtime_to_ts(inode, now);
	inode_set_atime_to_ts(inode, now);
#else
	inode->i_mtime = now;
	inode->i_atime = now;
#endif
}

/*
 * kbr_file_lock_alloc() - allocate an OFD lock request (F_WRLCK or F_UNLCK) for the whole file; free it with
 * locks_free_lock()
 */
static inline struct file_lock *kbr_file_lock_alloc(struct file *filp, unsigned char type)
{
	struct file_lock *fl = locks_alloc_lock();

	if (!fl)
		return NULL;
#if KBR_HAVE_FILE_LOCK_CORE
	fl->c.flc_flags = FL_POSIX | FL_OFDLCK;
	fl->c.flc_type = type;
	fl->c.flc_owner = filp;
	fl->c.flc_pid = current->tgid;
	fl->c.flc_file = filp;
#else
	fl->fl_flags = FL_POSIX | FL_OFDLCK;
	fl->fl_type = type;
	fl->fl_owner = filp;
	fl->fl_pid = current->tgid;
	fl->fl_file = filp;
#endif
	fl->fl_start = 0;
	fl->fl_end = OFFSET_MAX;
	return fl;
}

#endif /* _KBR_COMPAT_H */
