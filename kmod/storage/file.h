/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * The interface to files: a broker's directory and the files below it.
 *
 * Code above this header never calls the VFS. There are two implementations:
 * file_vfs.c for real file systems, which uses the credentials and the root
 * directory of the process that started the broker and ignores the caller's
 * RLIMIT_FSIZE; and tests/lib/file_ram.c, a RAM disk that tears, reorders and
 * drops unsynced writes and fails any call, from a seed.
 *
 * Paths are relative to the broker's directory and have at most two components
 * ("orders-0/00000000000000000000.log"); "" is the directory itself.
 */
#ifndef _KBR_STORAGE_FILE_H
#define _KBR_STORAGE_FILE_H

#include <linux/types.h>

#include "kbr_uio.h"

struct bio_vec;
struct file;
struct kbr_dir;
struct kbr_file;

#define KBR_FILE_CREATE		0x1	/* create if missing */
#define KBR_FILE_EXCL		0x2	/* with CREATE: fail with -EEXIST if the file exists */
#define KBR_FILE_RDONLY		0x4
#define KBR_FILE_TRUNC		0x8
#define KBR_FILE_PRIVATE	0x10	/* with CREATE: only its owner may read it */
#define KBR_FILE_RECORDS	0x20	/* holds user records, so it may not use root's reserved blocks */
#define KBR_FILE_ACTIVE		0x40	/* will be written to, so readers must not block it */
#define KBR_FILE_DIRECT		0x80	/* is hardly read, so writes may bypass the page cache */

/**
 * struct kbr_dirent - one entry given to a kbr_dir_list() callback
 * @name: NUL-terminated, valid during the call only
 * @is_dir: a directory
 */
struct kbr_dirent {
	const char *name;
	bool is_dir;
};

/** kbr_dir_list() callback: 0 continues, any other value ends the listing and is returned */
typedef int (*kbr_dir_actor)(void *arg, const struct kbr_dirent *ent);

/**
 * struct kbr_file_ops - an implementation of the file interface
 *
 * @get_pages, @read_ahead, @write_cached, @start_sync and @has_failed may be NULL if there is no page cache.
 * So may @verify if no other program can reach the files.
 * @sync_all and @is_clean may both be NULL.
 * All others may sleep. They return 0, a byte count or a negative errno. A write either completes or fails,
 * because short writes are retried; after a failure the bytes from @pos on are undefined.
 */
struct kbr_file_ops {
	int (*open)(struct kbr_dir *dir, const char *path, unsigned int flags,
		    struct kbr_file **file);
	void (*close)(struct kbr_file *file);
	ssize_t (*read)(struct kbr_file *file, void *buf, size_t len, loff_t pos);
	ssize_t (*read_iter)(struct kbr_file *file, struct iov_iter *to, loff_t pos);
	unsigned int (*get_pages)(struct kbr_file *file, loff_t pos, size_t len,
				  struct bio_vec *vecs, unsigned int max);
	void (*read_ahead)(struct kbr_file *file, loff_t pos, size_t len);
	int (*write)(struct kbr_file *file, const void *buf, size_t len, loff_t pos);
	int (*write_synced)(struct kbr_file *file, const void *buf, size_t len, loff_t pos);
	bool (*write_cached)(struct kbr_file *file, const void *buf, size_t len, loff_t pos);
	loff_t (*size)(struct kbr_file *file);
	s64 (*mtime_ms)(struct kbr_file *file);
	void (*set_mtime)(struct kbr_file *file, s64 ms);
	int (*truncate)(struct kbr_file *file, loff_t size);
	void (*start_sync)(struct kbr_file *file, loff_t pos, size_t len);
	int (*sync)(struct kbr_file *file);
	int (*sync_many)(struct kbr_dir *dir, struct kbr_file **files, int *errs, unsigned int n);
	bool (*has_failed)(struct kbr_file *file);
	bool (*is_clean)(struct kbr_file *file);
	int (*verify)(struct kbr_file *file, loff_t from, loff_t to);
	int (*invalidate)(struct kbr_file *file, loff_t from);
	int (*lock)(struct kbr_file *file);
	int (*mkdir)(struct kbr_dir *dir, const char *path);
	int (*rmdir)(struct kbr_dir *dir, const char *path);
	int (*unlink)(struct kbr_dir *dir, const char *path);
	int (*rename)(struct kbr_dir *dir, const char *from, const char *to);
	int (*list)(struct kbr_dir *dir, const char *path, kbr_dir_actor actor, void *arg);
	int (*sync_dir)(struct kbr_dir *dir, const char *path);
	int (*sync_dirs)(struct kbr_dir *dir, const char *const *paths, unsigned int n);
	int (*sync_all)(struct kbr_dir *dir);
	int (*stat_space)(struct kbr_dir *dir, u64 *total, u64 *avail);
	void (*put)(struct kbr_dir *dir);
};

/**
 * struct kbr_dir - a broker directory; embedded in the implementation's own struct
 * @ops: the implementation
 * @memcg: the cgroup that is charged for writes: the root cgroup, which has no limit; NULL in tests
 */
struct kbr_dir {
	const struct kbr_file_ops *ops;
	struct mem_cgroup *memcg;
};

/** struct kbr_file - an open file, embedded in the implementation's struct; @privileged suspends KBR_FILE_RECORDS */
struct kbr_file {
	const struct kbr_file_ops *ops;
	struct kbr_dir *dir;
	bool privileged;
};

/**
 * kbr_dir_open_vfs() - open a directory of a real file system
 * @path: absolute path, resolved with the caller's root and credentials. Later access uses the resolved directory
 *	and these credentials, without the right to the file system's reserved blocks.
 * @out: the directory; release with kbr_dir_put()
 *
 * Return: 0; -ENOENT, -ENOTDIR, -EACCES, -EROFS, -ENOMEM.
 */
int kbr_dir_open_vfs(const char *path, struct kbr_dir **out);
void kbr_dir_put(struct kbr_dir *dir);

/** kbr_dir_device() - the device number and type name of the directory's file system; 0 for the RAM disk */
dev_t kbr_dir_device(struct kbr_dir *dir, const char **fstype);
/** kbr_dir_is_frozen() - does the file system block all writers, as after fsfreeze(8)? */
bool kbr_dir_is_frozen(struct kbr_dir *dir);
/**
 * kbr_dir_overwrite_helps() - is a small overwrite cheaper than a small append on this file system?
 *
 * That is true on ext4 before Linux 6.16, if the block size equals the page size.
 */
bool kbr_dir_overwrite_helps(struct kbr_dir *dir);
/** kbr_dir_same() - are @a and @b the same directory, even if they were opened by different paths? */
bool kbr_dir_same(struct kbr_dir *a, struct kbr_dir *b);

/* Thin calls of the operations; see struct kbr_file_ops. */
int kbr_file_open(struct kbr_dir *dir, const char *path, unsigned int flags, struct kbr_file **file);
void kbr_file_close(struct kbr_file *file);
/** kbr_file_vfs() - the file system's own open file; NULL for the RAM disk */
struct file *kbr_file_vfs(struct kbr_file *file);
/** kbr_file_read() - returns bytes read, short only at the end of the file */
ssize_t kbr_file_read(struct kbr_file *file, void *buf, size_t len, loff_t pos);
/** kbr_file_read_iter() - copy from the page cache straight to @to (user memory or a pipe); the read may be short */
ssize_t kbr_file_read_iter(struct kbr_file *file, struct iov_iter *to, loff_t pos);
/**
 * kbr_file_get_pages() - the cached pages of a range, for sending without a copy
 * @vecs: out: parts of pages, each with a reference for kbr_file_put_pages()
 * @max: entries of @vecs
 *
 * It waits for no read, and does not count as a use of the pages.
 * Return: the number of entries, which cover a prefix of the range; 0 if the first bytes are not cached, see
 * kbr_file_fill_cache().
 */
unsigned int kbr_file_get_pages(struct kbr_file *file, loff_t pos, size_t len,
				struct bio_vec *vecs, unsigned int max);
void kbr_file_put_pages(struct bio_vec *vecs, unsigned int count);
/** kbr_file_fill_cache() - read a range into the page cache; bytes read, or -errno */
ssize_t kbr_file_fill_cache(struct kbr_file *file, loff_t pos, size_t len);
/** kbr_file_read_ahead() - start reading a range into the page cache, unless it seems to be there */
void kbr_file_read_ahead(struct kbr_file *file, loff_t pos, size_t len);
int kbr_file_write(struct kbr_file *file, const void *buf, size_t len, loff_t pos);
/**
 * kbr_file_write_synced() - write bytes that are on stable storage when the call returns 0
 *
 * An overwrite in a file with KBR_FILE_DIRECT takes one request if the disk has FUA. So the call
 * need not make any earlier write durable, not even one to the same file.
 */
int kbr_file_write_synced(struct kbr_file *file, const void *buf, size_t len, loff_t pos);
/**
 * kbr_file_write_cached() - write without sleeping, if the write is only a copy into the page cache
 *
 * Return: false: nothing was written; call kbr_file_write().
 */
bool kbr_file_write_cached(struct kbr_file *file, const void *buf, size_t len, loff_t pos);
loff_t kbr_file_size(struct kbr_file *file);
s64 kbr_file_mtime_ms(struct kbr_file *file);
/** kbr_file_set_mtime() - backdate the last write; a failure or a crash leaves the later time */
void kbr_file_set_mtime(struct kbr_file *file, s64 ms);
int kbr_file_truncate(struct kbr_file *file, loff_t size);
/**
 * kbr_file_unshare() - take the folio at @pos out of the cache if a socket seems to have it
 *
 * A truncation to @pos would clear the rest of that folio, and the next append would fill it.
 */
void kbr_file_unshare(struct kbr_file *file, loff_t pos);
/** kbr_file_shorten() - like kbr_file_truncate(), but the file's mtime is @mtime_ms afterwards */
int kbr_file_shorten(struct kbr_file *file, loff_t size, s64 mtime_ms);
/** kbr_file_start_sync() - begin to write a range back, so that a later sync has less to do */
void kbr_file_start_sync(struct kbr_file *file, loff_t pos, size_t len);
/** kbr_file_sync() - data, and the metadata needed to read it, are on stable storage when it returns 0 */
int kbr_file_sync(struct kbr_file *file);
/**
 * kbr_file_sync_many() - make @n files durable with as few device flushes as the file system allows
 * @errs: one result a file; an error of the whole call goes to every file
 *
 * On ext4 and XFS with one device: writes back all, waits, and flushes once.
 * Elsewhere it syncs each file. New directory entries of these files
 * are made durable too.
 * Return: 0 if every file is durable, else the first error.
 */
int kbr_file_sync_many(struct kbr_dir *dir, struct kbr_file **files, int *errs, unsigned int n);
/**
 * kbr_file_has_failed() - may reads have returned other bytes than were written?
 *
 * True after a failed write-back, whether or not a sync has reported the error. It stays true until the file is
 * truncated after that report.
 */
bool kbr_file_has_failed(struct kbr_file *file);
/** kbr_file_is_clean() - after kbr_dir_sync_all(): has the file no dirty page and no new error? */
bool kbr_file_is_clean(struct kbr_file *file);
/**
 * kbr_file_verify() - after a sync: would a start find what was appended to the file?
 * @from: the sync was for the bytes from here on; the call does not sleep if there are none
 * @to: the file was at least this long
 *
 * Return: 0; -ESTALE it was removed, replaced or shortened; -EIO some of the bytes were dropped.
 */
int kbr_file_verify(struct kbr_file *file, loff_t from, loff_t to);
/** kbr_file_invalidate() - after a sync: drop the clean pages from @from on, so that reads show the disk */
int kbr_file_invalidate(struct kbr_file *file, loff_t from);
/**
 * kbr_file_lock() - lock the whole file against other programs, until it is closed
 *
 * As fcntl(F_OFD_SETLK, F_WRLCK) does: it excludes the locks of fcntl(F_SETLK),
 * which is what Java's FileChannel.tryLock() takes.
 * Return: 0; -EBUSY another program holds the lock; -ENOLCK the file system has no locks.
 */
int kbr_file_lock(struct kbr_file *file);
int kbr_dir_mkdir(struct kbr_dir *dir, const char *path);
int kbr_dir_rmdir(struct kbr_dir *dir, const char *path);
int kbr_dir_unlink(struct kbr_dir *dir, const char *path);
int kbr_dir_rename(struct kbr_dir *dir, const char *from, const char *to);
int kbr_dir_list(struct kbr_dir *dir, const char *path, kbr_dir_actor actor, void *arg);
/** kbr_dir_sync() - make the entries of directory @path durable */
int kbr_dir_sync(struct kbr_dir *dir, const char *path);
/** kbr_dir_sync_many() - kbr_dir_sync() for @n directories, sharing a device flush as kbr_file_sync_many() does */
int kbr_dir_sync_many(struct kbr_dir *dir, const char *const *paths, unsigned int n);
/**
 * kbr_dir_sync_all() - sync the directory's whole file system, as syncfs(2) does
 *
 * The errors of single files are not reported here, but by kbr_file_is_clean().
 * Return: 0; -EOPNOTSUPP if the files must be synced one by one; an I/O error.
 */
int kbr_dir_sync_all(struct kbr_dir *dir);
/** kbr_dir_is_exposed() - can other programs reach the files? */
bool kbr_dir_is_exposed(struct kbr_dir *dir);
/** kbr_dir_file_size() - return the size of the file that has the name @path now, or -errno */
loff_t kbr_dir_file_size(struct kbr_dir *dir, const char *path);
/** kbr_dir_mtime_ms() - return the mtime of the file @path, or 0 if it is unknown */
s64 kbr_dir_mtime_ms(struct kbr_dir *dir, const char *path);
int kbr_dir_stat_space(struct kbr_dir *dir, u64 *total, u64 *avail);

#endif /* _KBR_STORAGE_FILE_H */
