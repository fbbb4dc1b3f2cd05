/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Private to file_vfs*.c: a directory and a file of a real file system. See
 * file_vfs.c for the credentials and limits that apply.
 */
#ifndef _KBR_STORAGE_FILE_VFS_H
#define _KBR_STORAGE_FILE_VFS_H

#include <linux/fs.h>
#include <linux/path.h>

#include "storage/file.h"

struct buffer_head;
struct cred;
struct inode;

#define KBR_VFS_FILE_MODE	0640
#define KBR_VFS_PRIVATE_MODE	0600
#define KBR_VFS_DIR_MODE	0750

/**
 * enum kbr_vfs_group - the method for syncing many files of a file system together
 * @KBR_VFS_GROUP_NONE: no shared sync; each file gets an fsync
 * @KBR_VFS_GROUP_EXT4: sync_fs() commits the journal and flushes the device
 * @KBR_VFS_GROUP_XFS: sync_fs() forces the log; the device is flushed separately
 */
enum kbr_vfs_group {
	KBR_VFS_GROUP_NONE,
	KBR_VFS_GROUP_EXT4,
	KBR_VFS_GROUP_XFS,
};

/**
 * struct kbr_vfs_dir - a broker directory
 * @dir: the generic part (file.h)
 * @path: the directory, held
 * @cred: the credentials of the process that started the broker, without the right to exceed a quota; referenced
 * @records_cred: the credentials for writes to files with KBR_FILE_RECORDS; referenced
 * @group: how to sync many files
 * @ext4: the file system is ext2, ext3 or ext4
 * @journal: superblock of ext4's internal journal, which shows a journal abort; NULL if there is none
 * @journal_errno: the errno in that superblock when the directory was opened; only e2fsck clears it
 * @bdev_err: the write errors that the device's page cache had then
 */
struct kbr_vfs_dir {
	struct kbr_dir dir;
	struct path path;
	const struct cred *cred;
	const struct cred *records_cred;
	enum kbr_vfs_group group;
	bool ext4;
	struct buffer_head *journal;
	__be32 journal_errno;
	errseq_t bdev_err;
};

/**
 * struct kbr_vfs_file - an open file
 * @file: the generic part (file.h)
 * @filp: the file
 * @cred: credentials for writes: the directory's @cred or @records_cred
 * @locked: locked against other programs
 * @direct: writes of whole pages bypass the page cache
 * @active: it was opened with KBR_FILE_ACTIVE, or has been written to (READ_ONCE())
 * @shortened: a write began behind its end (READ_ONCE())
 * @wb_err: the write-back errors that kbr_file_has_failed() ignores (READ_ONCE())
 * @tail: the page that was last written in place, with a reference, until the next sync; or NULL (xchg())
 */
struct kbr_vfs_file {
	struct kbr_file file;
	struct file *filp;
	const struct cred *cred;
	bool locked;
	bool direct;
	bool active;
	bool shortened;
	errseq_t wb_err;
	struct folio *tail;
};

static inline struct kbr_vfs_dir *kbr_vfs_dir(struct kbr_dir *dir)
{
	return container_of(dir, struct kbr_vfs_dir, dir);
}

static inline struct kbr_vfs_file *kbr_vfs_file(struct kbr_file *file)
{
	return container_of(file, struct kbr_vfs_file, file);
}

/* file_vfs.c */
long kbr_vfs_err(long err);
int kbr_vfs_offload(int (*fn)(void *arg), void *arg);
int kbr_vfs_call_creating(int (*fn)(void *arg), void *arg);
int kbr_vfs_path_check(const char *path);
void kbr_vfs_set_tail(struct kbr_vfs_file *file, struct folio *folio);

/* file_vfs_sync.c */
void kbr_vfs_sync_init(struct kbr_vfs_dir *dir);
void kbr_vfs_sync_exit(struct kbr_vfs_dir *dir);
bool kbr_vfs_journal_lives(const struct kbr_vfs_dir *dir);
int kbr_vfs_check_alive(struct kbr_vfs_dir *dir, struct inode *inode);
void kbr_vfs_start_sync(struct kbr_file *f, loff_t pos, size_t len);
int kbr_vfs_sync(struct kbr_file *f);
int kbr_vfs_sync_many(struct kbr_dir *d, struct kbr_file **files, int *errs, unsigned int n);
int kbr_vfs_sync_dirs(struct kbr_dir *d, const char *const *paths, unsigned int n);
int kbr_vfs_sync_all(struct kbr_dir *d);
bool kbr_vfs_is_clean(struct kbr_file *f);
int kbr_vfs_verify(struct kbr_file *f, loff_t from, loff_t to);
int kbr_vfs_invalidate(struct kbr_file *f, loff_t from);

/* file_vfs_dir.c */
int kbr_vfs_mkdir(struct kbr_dir *d, const char *path);
int kbr_vfs_rmdir(struct kbr_dir *d, const char *path);
int kbr_vfs_unlink(struct kbr_dir *d, const char *path);
int kbr_vfs_rename(struct kbr_dir *d, const char *from, const char *to);
int kbr_vfs_list(struct kbr_dir *d, const char *path, kbr_dir_actor actor, void *arg);
int kbr_vfs_sync_dir(struct kbr_dir *d, const char *path);
int kbr_vfs_stat_space(struct kbr_dir *d, u64 *total, u64 *avail);
void kbr_vfs_put(struct kbr_dir *d);

#endif /* _KBR_STORAGE_FILE_VFS_H */
