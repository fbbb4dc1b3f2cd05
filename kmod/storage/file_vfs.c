// SPDX-License-Identifier: GPL-2.0-only
/*
 * The implementation of file.h for real file systems: the only caller of the
 * VFS in kmod/storage. Open, read, write and sizes are in this file; names,
 * directory listings and free space are in file_vfs_dir.c, syncing is in
 * file_vfs_sync.c.
 *
 * Every call that permissions can refuse runs with the credentials of the
 * process that started the broker, below the directory that it gave. The
 * calling process must not have an influence:
 *  - its file size limit: a kernel worker does a write beyond it;
 *  - its umask, and an exiting process has no file system state at all: a
 *    worker creates files and directories then;
 *  - a fatal signal, which ends a write to the page cache halfway: a worker
 *    finishes it;
 *  - its memory cgroup: what it writes to the page cache is charged to the root.
 * These offloads are rare. A usual write costs one call of the file system.
 *
 * The file system also throttles a process by its cgroup's limits, so a limited
 * one (base/offload.h) must not come here to write, except with kbr_file_write_cached().
 *
 * If the file system becomes read-only while the broker runs (as ext4 does
 * after an error), the result is a storage error, since -EROFS has another
 * meaning in the layers above. An exceeded quota is -ENOSPC.
 */
#include <linux/backing-dev.h>
#include <linux/blkdev.h>
#include <linux/bvec.h>
#include <linux/buffer_head.h>
#include <linux/cred.h>
#include <linux/fadvise.h>
#include <linux/file.h>
#include <linux/fs_struct.h>
#include <linux/highmem.h>
#include <linux/highuid.h>
#include <linux/jbd2.h>
#include <linux/memcontrol.h>
#include <linux/mount.h>
#include <linux/module.h>
#include <linux/namei.h>
#include <linux/pagemap.h>
#include <linux/sched/mm.h>
#include <linux/sched/signal.h>
#include <linux/slab.h>
#include <linux/swap.h>
#include <linux/uio.h>
#include <linux/workqueue.h>

#include "base/offload.h"
#include "kbr_compat.h"
#include "kbr_workqueue.h"
#include "storage/file_vfs.h"

static const struct kbr_file_ops kbr_vfs_ops;

/**
 * kbr_vfs_err() - an errno of the VFS in the module's vocabulary
 * @err: 0, a count or a negative errno
 */
long kbr_vfs_err(long err)
{
	switch (err) {
	case -EROFS:
		return -EIO;
	case -EDQUOT:
		return -ENOSPC;
	default:
		return err;
	}
}

/**
 * kbr_vfs_offload() - call a function in a worker and wait for it
 * @fn: the function; it must switch to the broker's credentials itself
 * @arg: for @fn
 *
 * A worker has no resource limits, no signals, and not the caller's umask.
 * Context: process; sleeps, can't be interrupted.
 */
int kbr_vfs_offload(int (*fn)(void *arg), void *arg)
{
	return kbr_offload(system_dfl_wq, fn, arg);
}

/**
 * kbr_vfs_call_creating() - call a function that may create a file or directory
 * @fn: the function
 * @arg: for @fn
 *
 * The call is offloaded if the caller's umask would change the file's mode. Workers call directly: they all
 * share init's umask, and the broker's workers must not wait for another worker that may be waiting for memory.
 */
int kbr_vfs_call_creating(int (*fn)(void *arg), void *arg)
{
	if (current->flags & PF_WQ_WORKER)
		return fn(arg);
	/* An exiting process may have dropped current->fs, and with it the umask. */
	if (!current->fs || (current_umask() & (KBR_VFS_FILE_MODE | KBR_VFS_DIR_MODE)))
		return kbr_vfs_offload(fn, arg);
	return fn(arg);
}

/**
 * kbr_vfs_path_check() - refuse what is not a path below the directory
 * @path: see file.h
 *
 * Return: 0 or -EINVAL.
 */
int kbr_vfs_path_check(const char *path)
{
	const char *name = path;
	unsigned int n = 0;
	size_t len;

	if (!*path)
		return 0;
	for (;;) {
		len = strcspn(name, "/");
		if (!len || ++n > 2)
			return -EINVAL;
		if (name[0] == '.' && (len == 1 || (len == 2 && name[1] == '.')))
			return -EINVAL;
		if (!name[len])
			return 0;
		name += len + 1;
	}
}

struct kbr_vfs_open_args {
	struct kbr_vfs_dir *dir;
	const char *path;
	int flags;
	umode_t mode;
	struct file *filp;
};

static int kbr_vfs_open_fn(void *arg)
{
	struct kbr_vfs_open_args *args = arg;
	const struct cred *old = override_creds(args->dir->cred);

	args->filp = file_open_root(&args->dir->path, args->path, args->flags, args->mode);
	revert_creds(old);
	return PTR_ERR_OR_ZERO(args->filp);
}

static int kbr_vfs_open(struct kbr_dir *d, const char *path, unsigned int flags,
			struct kbr_file **out)
{
	struct kbr_vfs_open_args args = {
		.dir = kbr_vfs_dir(d),
		.path = path,
		.flags = O_LARGEFILE | O_NOFOLLOW,
		.mode = flags & KBR_FILE_PRIVATE ? KBR_VFS_PRIVATE_MODE : KBR_VFS_FILE_MODE,
	};
	struct kbr_vfs_file *file;
	int err;

	err = *path ? kbr_vfs_path_check(path) : -EISDIR;
	if (err)
		return err;
	args.flags |= flags & KBR_FILE_RDONLY ? O_RDONLY : O_RDWR;
	if (flags & KBR_FILE_CREATE)
		args.flags |= O_CREAT;
	if (flags & KBR_FILE_EXCL)
		args.flags |= O_EXCL;
	if (flags & KBR_FILE_TRUNC)
		args.flags |= O_TRUNC;

	file = kzalloc(sizeof(*file), GFP_KERNEL);
	if (!file)
		return -ENOMEM;
	if (flags & KBR_FILE_CREATE)
		err = kbr_vfs_call_creating(kbr_vfs_open_fn, &args);
	else
		err = kbr_vfs_open_fn(&args);
	if (err)
		goto err_free;

	err = -EISDIR;
	if (S_ISDIR(file_inode(args.filp)->i_mode))
		goto err_close;
	err = -EINVAL;
	if (!S_ISREG(file_inode(args.filp)->i_mode) || !args.filp->f_op->read_iter ||
	    (!(flags & KBR_FILE_RDONLY) && !args.filp->f_op->write_iter))
		goto err_close;
	/* Refuse a file on another mount below the directory, because the shared sync would not cover it. */
	err = -EXDEV;
	if (args.filp->f_path.mnt != args.dir->path.mnt)
		goto err_close;
	/* ext4 without a journal can treat a new, empty file as clean; a sync would then skip its inode and name. */
	if ((args.filp->f_mode & FMODE_CREATED) && args.dir->ext4 && !args.dir->journal) {
		file_start_write(args.filp);
		mark_inode_dirty(file_inode(args.filp));
		file_end_write(args.filp);
	}
	/* Reads of a log must not cause atime writes. */
	spin_lock(&args.filp->f_lock);
	args.filp->f_flags |= O_NOATIME;
	spin_unlock(&args.filp->f_lock);

	file->file.ops = &kbr_vfs_ops;
	file->file.dir = d;
	file->filp = args.filp;
	file->cred = flags & KBR_FILE_RECORDS ? args.dir->records_cred : args.dir->cred;
	file->active = flags & KBR_FILE_ACTIVE;
	file->direct = (flags & KBR_FILE_DIRECT) && args.dir->group != KBR_VFS_GROUP_NONE &&
		       (args.filp->f_mode & FMODE_CAN_ODIRECT);
	file->wb_err = args.filp->f_wb_err;
	*out = &file->file;
	return 0;

err_close:
	fput(args.filp);
err_free:
	kfree(file);
	return kbr_vfs_err(err);
}

static int kbr_vfs_set_lock(struct file *filp, unsigned char type)
{
	struct file_lock *fl = kbr_file_lock_alloc(filp, type);
	int err;

	if (!fl)
		return -ENOMEM;
	err = vfs_lock_file(filp, F_SETLK, fl, NULL);
	locks_free_lock(fl);
	return err;
}

static int kbr_vfs_lock(struct kbr_file *f)
{
	struct kbr_vfs_file *file = kbr_vfs_file(f);
	int err = kbr_vfs_set_lock(file->filp, F_WRLCK);

	if (err)
		return err == -EAGAIN || err == -EACCES ? -EBUSY : kbr_vfs_err(err);
	file->locked = true;
	return 0;
}

/**
 * kbr_vfs_set_tail() - remember the page that the next small writes and reads will want
 * @file: the file
 * @folio: a single-page folio, whose reference is taken over; NULL releases the old folio, so that it can
 *	be reclaimed or migrated
 */
void kbr_vfs_set_tail(struct kbr_vfs_file *file, struct folio *folio)
{
	folio = xchg(&file->tail, folio);
	if (folio)
		folio_put(folio);
}

/* The folio at @pos with a reference, or NULL if it is not cached. The tail needs no search. */
static struct folio *kbr_vfs_get_folio(struct kbr_vfs_file *file, loff_t pos)
{
	struct address_space *mapping = file->filp->f_mapping;
	pgoff_t index = pos >> PAGE_SHIFT;
	struct folio *folio;
	bool held;

	/* As in the page cache, the folio may be freed before the reference is taken, so check it again. */
	rcu_read_lock();
	folio = READ_ONCE(file->tail);
	held = folio && READ_ONCE(folio->index) == index && folio_try_get(folio);
	rcu_read_unlock();
	if (held) {
		/* A truncation removes the folio from the mapping. */
		if (likely(READ_ONCE(file->tail) == folio && folio->index == index &&
			   READ_ONCE(folio->mapping) == mapping))
			return folio;
		folio_put(folio);
	}
	return kbr_filemap_get_folio(mapping, index);
}

static void kbr_vfs_close(struct kbr_file *f)
{
	struct kbr_vfs_file *file = kbr_vfs_file(f);

	/* Unlock explicitly: a worker's fput() is deferred, and the next opener must find the file unlocked. */
	if (file->locked)
		kbr_vfs_set_lock(file->filp, F_UNLCK);
	kbr_vfs_set_tail(file, NULL);
	fput(file->filp);
	kfree(file);
}

/**
 * struct kbr_vfs_io - a read or write of kernel memory
 * @file: the file
 * @buf: bytes still to do
 * @len: how many
 * @pos: where
 * @synced: direct writes sync themselves; a write to the page cache clears this
 */
struct kbr_vfs_io {
	struct kbr_vfs_file *file;
	void *buf;
	size_t len;
	loff_t pos;
	bool synced;
};

/* Get a reference to the cached folio with the @len bytes at @pos, which lie in one page; or return NULL. */
static struct folio *kbr_vfs_get_cached(struct kbr_vfs_file *file, size_t len, loff_t pos)
{
	struct folio *folio = kbr_vfs_get_folio(file, pos);

	if (!folio)
		return NULL;
	/* As in filemap_read(), check the file size after the folio is known to be up to date. */
	if (folio_test_uptodate(folio) && !folio_test_readahead(folio) &&
	    pos + len <= i_size_read(file_inode(file->filp))) {
		folio_mark_accessed(folio);
		return folio;
	}
	folio_put(folio);
	return NULL;
}

/*
 * Copy cached pages from @pos on, which is the usual case for a reader at the end of a log. Returns the bytes
 * copied, -EFAULT, or 0 if the file system must do the read.
 * Return: bytes; -EFAULT; 0: leave it to the file system.
 */
static ssize_t kbr_vfs_read_cached(struct kbr_vfs_file *file, struct iov_iter *to, loff_t pos)
{
	size_t len, copied, done = 0;
	struct folio *folio;

	do {
		len = min_t(size_t, iov_iter_count(to), PAGE_SIZE - offset_in_page(pos));
		folio = kbr_vfs_get_cached(file, len, pos);
		if (!folio)
			return done;
		copied = copy_page_to_iter(folio_file_page(folio, pos >> PAGE_SHIFT), offset_in_page(pos), len, to);
		folio_put(folio);
		pos += copied;
		done += copied;
	} while (copied == len && iov_iter_count(to));
	return done ?: -EFAULT;
}

static int kbr_vfs_fill_fn(void *arg)
{
	const struct kbr_vfs_io *io = arg;

	return kbr_file_fill_cache(&io->file->file, io->pos, io->len);
}

/*
 * XFS blocks writes to a file during a read. A process with cgroup limits therefore only copies from the page
 * cache of an active file, and a worker fills that cache.
 */
static ssize_t kbr_vfs_read_iter(struct kbr_file *f, struct iov_iter *to, loff_t pos)
{
	struct kbr_vfs_file *file = kbr_vfs_file(f);
	size_t len = iov_iter_count(to);
	const struct cred *old;
	ssize_t copied = 0;

	if (!len)
		return 0;
	if (offset_in_page(pos) + len <= PAGE_SIZE)
		copied = kbr_vfs_read_cached(file, to, pos);
	if (!copied && READ_ONCE(file->active) && kbr_task_is_limited()) {
		copied = kbr_vfs_read_cached(file, to, pos);
		if (!copied && kbr_call_unlimited(kbr_vfs_fill_fn, &(struct kbr_vfs_io) { file, NULL, len, pos }) > 0)
			copied = kbr_vfs_read_cached(file, to, pos);
	}
	if (copied)
		return copied;
	old = override_creds(kbr_vfs_dir(f->dir)->cred);
	copied = vfs_iter_read(file->filp, to, &pos, 0);
	revert_creds(old);
	return copied;
}

/*
 * Return the cached pages, with one entry for each folio. The folios are not marked as accessed, because the
 * read that loaded them did so. A second mark would activate a backlog, and evict the tails of the logs.
 */
static unsigned int kbr_vfs_get_pages(struct kbr_file *f, loff_t pos, size_t len,
				      struct bio_vec *vecs, unsigned int max)
{
	struct file *filp = kbr_vfs_file(f)->filp;
	struct address_space *mapping = filp->f_mapping;
	struct folio *folio;
	size_t offset, part;
	unsigned int n;

	for (n = 0; n < max && len; n++) {
		folio = kbr_filemap_get_folio(mapping, pos >> PAGE_SHIFT);
		if (!folio)
			break;
		if (!folio_test_uptodate(folio)) {
			folio_put(folio);
			break;
		}
		if (unlikely(folio_test_readahead(folio))) {
			DEFINE_READAHEAD(ahead, filp, &filp->f_ra, mapping, folio->index);

			page_cache_async_ra(&ahead, folio, DIV_ROUND_UP(len, PAGE_SIZE));
		}
		offset = offset_in_folio(folio, pos);
		part = min(len, folio_size(folio) - offset);
		vecs[n].bv_page = folio_page(folio, offset >> PAGE_SHIFT);
		vecs[n].bv_offset = offset_in_page(offset);
		vecs[n].bv_len = part;
		pos += part;
		len -= part;
	}
	return n;
}

static void kbr_vfs_read_ahead(struct kbr_file *f, loff_t pos, size_t len)
{
	struct file *filp = kbr_vfs_file(f)->filp;
	/* One call of vfs_fadvise() may read no more than the file's readahead window. */
	size_t done, step = (size_t)filp->f_ra.ra_pages << PAGE_SHIFT;
	/* Test the page in the middle, since the search for batch borders has already read both ends. */
	struct folio *folio = kbr_filemap_get_folio(filp->f_mapping, (pos + len / 2) >> PAGE_SHIFT);
	struct blk_plug plug;

	if (folio) {
		folio_put(folio);
		return;
	}
	len += offset_in_page(pos);
	blk_start_plug(&plug);
	for (done = 0; step && done < len; done += step)
		vfs_fadvise(filp, round_down(pos, PAGE_SIZE) + done, min(step, len - done), POSIX_FADV_WILLNEED);
	blk_finish_plug(&plug);
}

/* Read until nothing is left, the file ends, or it fails. */
static int kbr_vfs_read_fn(void *arg)
{
	struct kbr_vfs_io *io = arg;
	struct kvec vec;
	struct iov_iter to;
	ssize_t ret;

	do {
		vec.iov_base = io->buf;
		vec.iov_len = io->len;
		iov_iter_kvec(&to, ITER_DEST, &vec, 1, io->len);
		ret = kbr_vfs_read_iter(&io->file->file, &to, io->pos);
		if (ret <= 0)
			return ret;
		io->buf += ret;
		io->pos += ret;
		io->len -= ret;
	} while (io->len);
	return 0;
}

/* The slow path, for data that is not cached or spans several pages. */
static noinline ssize_t kbr_vfs_read_more(struct kbr_vfs_file *file, void *buf, size_t len,
					  loff_t pos)
{
	struct kbr_vfs_io io = { .file = file, .buf = buf, .len = len, .pos = pos };
	int err = kbr_vfs_read_fn(&io);

	/* A fatal signal interrupts waiting for the disk; others may depend on this read. */
	if (err == -EINTR && fatal_signal_pending(current))
		err = kbr_vfs_offload(kbr_vfs_read_fn, &io);
	return err ? kbr_vfs_err(err) : len - io.len;
}

static ssize_t kbr_vfs_read(struct kbr_file *f, void *buf, size_t len, loff_t pos)
{
	struct kbr_vfs_file *file = kbr_vfs_file(f);
	struct folio *folio = NULL;

	if (!len)
		return 0;
	/* Most reads are batch headers, which fit in one cached page. */
	if (offset_in_page(pos) + len <= PAGE_SIZE)
		folio = kbr_vfs_get_cached(file, len, pos);
	if (!folio)
		return kbr_vfs_read_more(file, buf, len, pos);
	memcpy_from_page(buf, folio_file_page(folio, pos >> PAGE_SHIFT), offset_in_page(pos), len);
	folio_put(folio);
	return len;
}

/*
 * Will the file system write back the whole folio later, whatever it contains by then? ext4 does so for a dirty
 * page of one block, unless it also journals the data.
 */
static bool kbr_vfs_is_due(struct folio *folio)
{
	struct buffer_head *bh = folio_buffers(folio);

	return folio_test_dirty(folio) && !folio_test_writeback(folio) && !folio_test_large(folio) &&
	       bh && bh->b_size == PAGE_SIZE && buffer_uptodate(bh) && buffer_mapped(bh) &&
	       buffer_dirty(bh) && !buffer_jbd(bh);
}

/* Lock and reference the page at @pos, if the file has @len bytes there and writeback is due; else NULL. */
static struct folio *kbr_vfs_lock_due(struct kbr_vfs_file *file, size_t len, loff_t pos)
{
	struct address_space *mapping = file->filp->f_mapping;
	struct folio *folio = kbr_vfs_get_folio(file, pos);

	if (!folio)
		return NULL;
	if (folio_trylock(folio)) {
		if (folio->mapping == mapping && kbr_vfs_is_due(folio) && pos + len <= i_size_read(mapping->host))
			return folio;
		folio_unlock(folio);
	}
	folio_put(folio);
	return NULL;
}

/*
 * Overwrite bytes in dirty pages directly, such as preallocated zeros. A write through the file system would
 * have nothing left to do but the copy. The page lock keeps writeback and truncation away.
 *
 * This bypasses the file system because its write path is a large part of a small append that is
 * not synced, and because a resource-limited process can then append without a worker. "Shortcuts
 * past the VFS" in Documentation/internals/architecture.rst has the figures.
 */
static bool kbr_vfs_write_cached(struct kbr_file *f, const void *buf, size_t len, loff_t pos)
{
	size_t part = min_t(size_t, len, PAGE_SIZE - offset_in_page(pos));
	struct kbr_vfs_file *file = kbr_vfs_file(f);
	struct folio *first, *last;

	if (len > PAGE_SIZE || pos + len > i_size_read(file_inode(file->filp)) ||
	    !kbr_dir_overwrite_helps(f->dir) || !kbr_vfs_journal_lives(kbr_vfs_dir(f->dir)))
		return false;
	first = kbr_vfs_lock_due(file, len, pos);
	if (!first)
		return false;
	last = part < len ? kbr_vfs_lock_due(file, len - part, pos + part) : first;
	if (last)
		memcpy_to_page(folio_page(first, 0), offset_in_page(pos), buf, part);
	if (last != first) {
		folio_unlock(first);
		folio_put(first);
		if (!last)
			return false;
		memcpy_to_page(folio_page(last, 0), 0, buf + part, len - part);
	}
	folio_unlock(last);
	if (READ_ONCE(file->tail) != last)
		kbr_vfs_set_tail(file, last);
	else
		folio_put(last);
	return true;
}

/*
 * Like kernel_write(), but past the page cache. Returns 0 if that is not possible. For IOCB_DSYNC
 * the file system sets FUA. It calls its own fsync instead if the disk lacks FUA, if metadata must
 * be committed, or if it has used the page cache after all.
 */
static ssize_t kbr_vfs_write_direct(struct kbr_vfs_io *io)
{
	unsigned int i, count = io->len >> PAGE_SHIFT;
	bool mapped = is_vmalloc_addr(io->buf);
	struct file *filp = io->file->filp;
	struct iov_iter from;
	struct bio_vec *vecs;
	struct kiocb iocb;
	ssize_t ret;

	if (!io->file->direct || !PAGE_ALIGNED((unsigned long)io->buf | io->len | io->pos))
		return 0;
	vecs = kcalloc(count, sizeof(*vecs), GFP_KERNEL | __GFP_NOWARN);
	if (!vecs)
		return 0;
	for (i = 0; i < count; i++) {
		void *at = io->buf + i * PAGE_SIZE;

		vecs[i].bv_page = mapped ? vmalloc_to_page(at) : virt_to_page(at);
		vecs[i].bv_len = PAGE_SIZE;
	}
	if (mapped)
		flush_kernel_vmap_range(io->buf, io->len);
	iov_iter_bvec(&from, ITER_SOURCE, vecs, count, io->len);
	init_sync_kiocb(&iocb, filp);
	iocb.ki_pos = io->pos;
	iocb.ki_flags |= IOCB_DIRECT | (io->synced ? IOCB_DSYNC : 0);
	file_start_write(filp);
	ret = filp->f_op->write_iter(&iocb, &from);
	file_end_write(filp);
	kfree(vecs);
	if (ret > 0)
		io->pos += ret;
	return ret == -EINVAL ? 0 : ret;
}

static int kbr_vfs_write_fn(void *arg)
{
	struct kbr_vfs_io *io = arg;
	struct mem_cgroup *old_memcg;
	const struct cred *old;
	ssize_t ret;

	old_memcg = set_active_memcg(io->file->file.dir->memcg);
	old = override_creds(io->file->file.privileged ? kbr_vfs_dir(io->file->file.dir)->cred : io->file->cred);
	do {
		ret = kbr_vfs_write_direct(io);
		if (!ret) {
			io->synced = false;
			ret = kernel_write(io->file->filp, io->buf, io->len, &io->pos);
		}
		if (ret <= 0)
			break;
		io->buf += ret;
		io->len -= ret;
	} while (io->len && !fatal_signal_pending(current));
	revert_creds(old);
	set_active_memcg(old_memcg);

	if (!io->len)
		return 0;
	/* A short write means a fatal signal, an error, or a file system that returned 0. */
	if (fatal_signal_pending(current))
		return -EINTR;
	return ret < 0 ? ret : -EIO;
}

/*
 * For a new mtime, ext4 would put the inode's block into its next commit, which with many logs
 * takes more bytes than their records. So an append sets the time in memory first. It reaches the
 * disk with the new size.
 */
static void kbr_vfs_stamp_append(struct kbr_vfs_file *file, loff_t end)
{
	struct inode *inode = file_inode(file->filp);

	if (kbr_vfs_dir(file->file.dir)->group == KBR_VFS_GROUP_EXT4 && end > i_size_read(inode))
		kbr_inode_init_times(inode);
}

static int kbr_vfs_write_io(struct kbr_vfs_io *io)
{
	int err;

	if (unlikely(rlimit(RLIMIT_FSIZE) < io->pos + io->len))
		return kbr_vfs_offload(kbr_vfs_write_fn, io);
	err = kbr_vfs_write_fn(io);
	if (unlikely(err == -EINTR && fatal_signal_pending(current)))
		err = kbr_vfs_offload(kbr_vfs_write_fn, io);
	return err;
}

static int kbr_vfs_write(struct kbr_file *f, const void *buf, size_t len, loff_t pos)
{
	struct kbr_vfs_file *file = kbr_vfs_file(f);
	struct kbr_vfs_io io = {
		.file = file, .buf = (void *)buf, .len = len, .pos = pos,
	};

	if (unlikely(!(file->filp->f_mode & FMODE_WRITE)))
		return -EBADF;
	if (!len || kbr_vfs_write_cached(f, buf, len, pos))
		return 0;
	WRITE_ONCE(file->active, true);
	if (unlikely(pos > i_size_read(file_inode(file->filp))))
		WRITE_ONCE(file->shortened, true);
	kbr_vfs_stamp_append(file, pos + len);
	return kbr_vfs_err(kbr_vfs_write_io(&io));
}

static int kbr_vfs_write_synced(struct kbr_file *f, const void *buf, size_t len, loff_t pos)
{
	struct kbr_vfs_dir *dir = kbr_vfs_dir(f->dir);
	struct kbr_vfs_file *file = kbr_vfs_file(f);
	struct inode *inode = file_inode(file->filp);
	struct kbr_vfs_io io = {
		.file = file, .buf = (void *)buf, .len = len, .pos = pos, .synced = true,
	};
	int err;

	/* In some kernels, ext4 syncs a direct write before it has stored the file's new size. */
	if (!file->direct || pos + len > i_size_read(inode))
		return kbr_vfs_write(f, buf, len, pos) ?: kbr_vfs_sync(f);
	/* Storing a new mtime can wait for a running commit, so ext4 gets only one each second. */
	if (dir->ext4 && kbr_inode_mtime(inode).tv_sec == ktime_get_real_seconds())
		kbr_inode_init_times(inode);
	err = kbr_vfs_write_io(&io);
	if (!err)
		err = io.synced ? kbr_vfs_check_alive(dir, inode) : kbr_vfs_sync(f);
	return kbr_vfs_err(err);
}

static loff_t kbr_vfs_size(struct kbr_file *f)
{
	return i_size_read(file_inode(kbr_vfs_file(f)->filp));
}

static s64 kbr_vfs_mtime_ms(struct kbr_file *f)
{
	struct timespec64 ts = kbr_inode_mtime(file_inode(kbr_vfs_file(f)->filp));

	/* Writes in place get their time from the next sync. */
	if (READ_ONCE(kbr_vfs_file(f)->tail))
		ktime_get_real_ts64(&ts);
	return ts.tv_sec * MSEC_PER_SEC + ts.tv_nsec / NSEC_PER_MSEC;
}

static void kbr_vfs_set_mtime(struct kbr_file *f, s64 ms)
{
	struct iattr attr = { .ia_valid = ATTR_MTIME | ATTR_MTIME_SET | ATTR_CTIME };
	struct file *filp = kbr_vfs_file(f)->filp;
	const struct cred *old;

	if (ms < 0 || ms > KTIME_MAX / NSEC_PER_MSEC || mnt_want_write_file(filp))
		return;
	attr.ia_mtime = ns_to_timespec64(ms * NSEC_PER_MSEC);
	old = override_creds(kbr_vfs_dir(f->dir)->cred);
	inode_lock(file_inode(filp));
	/* With a tail, the next sync would replace the time. */
	if (!notify_change(kbr_mnt_idmap(filp->f_path.mnt), filp->f_path.dentry, &attr, NULL))
		kbr_vfs_set_tail(kbr_vfs_file(f), NULL);
	inode_unlock(file_inode(filp));
	revert_creds(old);
	mnt_drop_write_file(filp);
}

static int kbr_vfs_truncate_fn(void *arg)
{
	struct kbr_vfs_io *io = arg;
	const struct cred *old = override_creds(kbr_vfs_dir(io->file->file.dir)->cred);
	int err = vfs_truncate(&io->file->filp->f_path, io->pos);

	revert_creds(old);
	return err;
}

static int kbr_vfs_truncate(struct kbr_file *f, loff_t size)
{
	struct kbr_vfs_file *file = kbr_vfs_file(f);
	struct kbr_vfs_io io = { .file = file, .pos = size };
	u8 last;

	if (!(file->filp->f_mode & FMODE_WRITE))
		return -EBADF;
	/* ext4 turns read-only if it cannot read the block whose rest it has to clear. */
	if (offset_in_page(size) && kbr_vfs_read(f, &last, 1, size - 1) == -EIO)
		return -EIO;
	WRITE_ONCE(file->wb_err, READ_ONCE(file->filp->f_wb_err));
	if (rlimit(RLIMIT_FSIZE) < size)
		return kbr_vfs_err(kbr_vfs_offload(kbr_vfs_truncate_fn, &io));
	return kbr_vfs_err(kbr_vfs_truncate_fn(&io));
}

static bool kbr_vfs_has_failed(struct kbr_file *f)
{
	struct kbr_vfs_file *file = kbr_vfs_file(f);

	return filemap_check_wb_err(file->filp->f_mapping, READ_ONCE(file->wb_err));
}

static const struct kbr_file_ops kbr_vfs_ops = {
	.open = kbr_vfs_open,
	.close = kbr_vfs_close,
	.read = kbr_vfs_read,
	.read_iter = kbr_vfs_read_iter,
	.get_pages = kbr_vfs_get_pages,
	.read_ahead = kbr_vfs_read_ahead,
	.write = kbr_vfs_write,
	.write_synced = kbr_vfs_write_synced,
	.write_cached = kbr_vfs_write_cached,
	.size = kbr_vfs_size,
	.mtime_ms = kbr_vfs_mtime_ms,
	.set_mtime = kbr_vfs_set_mtime,
	.truncate = kbr_vfs_truncate,
	.start_sync = kbr_vfs_start_sync,
	.sync = kbr_vfs_sync,
	.sync_many = kbr_vfs_sync_many,
	.has_failed = kbr_vfs_has_failed,
	.is_clean = kbr_vfs_is_clean,
	.verify = kbr_vfs_verify,
	.invalidate = kbr_vfs_invalidate,
	.lock = kbr_vfs_lock,
	.mkdir = kbr_vfs_mkdir,
	.rmdir = kbr_vfs_rmdir,
	.unlink = kbr_vfs_unlink,
	.rename = kbr_vfs_rename,
	.list = kbr_vfs_list,
	.sync_dir = kbr_vfs_sync_dir,
	.sync_dirs = kbr_vfs_sync_dirs,
	.sync_all = kbr_vfs_sync_all,
	.stat_space = kbr_vfs_stat_space,
	.put = kbr_vfs_put,
};

/* This runs in a worker, to get the root memory cgroup, which is never freed. */
static int kbr_vfs_take_memcg(void *arg)
{
	struct kbr_vfs_dir *dir = arg;

	dir->dir.memcg = get_mem_cgroup_from_mm(NULL);
	return 0;
}

/*
 * The caller's credentials, but bound by quotas. ext4 and f2fs also give their reserved blocks to the
 * user root, so records are written as nobody, into files that are open already. A file system without
 * a device may ask a server for that user's rights.
 */
static const struct cred *kbr_vfs_make_cred(bool as_nobody)
{
	struct cred *cred = prepare_creds();

	if (!cred)
		return NULL;
	cap_lower(cred->cap_effective, CAP_SYS_RESOURCE);
	if (as_nobody) {
		cred->fsuid = KUIDT_INIT(DEFAULT_OVERFLOWUID);
		cred->fsgid = KGIDT_INIT(DEFAULT_OVERFLOWGID);
	}
	return cred;
}

/**
 * kbr_dir_open_vfs() - take a real directory
 * @path: absolute path, resolved with the caller's root and credentials, which
 *	are kept and used for all later access
 * @out: the directory; release with kbr_dir_put(); its file system can't be
 *	unmounted until then
 *
 * Context: process with a file system context (a system call, not a worker).
 * Return: 0; -ENOENT, -ENOTDIR; -EACCES the caller may not list and change it;
 * -EROFS; -ENOMEM.
 */
int kbr_dir_open_vfs(const char *path, struct kbr_dir **out)
{
	struct kbr_vfs_dir *dir = kzalloc(sizeof(*dir), GFP_KERNEL);
	int err;

	if (!dir)
		return -ENOMEM;
	err = kern_path(path, LOOKUP_FOLLOW | LOOKUP_DIRECTORY, &dir->path);
	if (err)
		goto err_free;
	err = path_permission(&dir->path, MAY_READ | MAY_WRITE | MAY_EXEC);
	/* inode_permission() looks at the file system alone, not at the mount. */
	if (!err && __mnt_is_readonly(dir->path.mnt))
		err = -EROFS;
	if (err)
		goto err_path;
	dir->cred = kbr_vfs_make_cred(false);
	dir->records_cred = kbr_vfs_make_cred(dir->path.dentry->d_sb->s_bdev);
	err = -ENOMEM;
	if (!dir->cred || !dir->records_cred)
		goto err_creds;
	dir->dir.ops = &kbr_vfs_ops;
	kbr_vfs_sync_init(dir);
	kbr_vfs_offload(kbr_vfs_take_memcg, dir);
	*out = &dir->dir;
	return 0;

err_creds:
	put_cred(dir->records_cred);
	put_cred(dir->cred);
err_path:
	path_put(&dir->path);
err_free:
	kfree(dir);
	return err;
}

/**
 * kbr_dir_same() - are these one directory of one file system?
 * @a: one
 * @b: another
 *
 * The paths by which they were opened do not matter. RAM directories are equal only if they are the same object.
 */
bool kbr_dir_same(struct kbr_dir *a, struct kbr_dir *b)
{
	if (a == b)
		return true;
	if (a->ops != &kbr_vfs_ops || b->ops != &kbr_vfs_ops)
		return false;
	return d_inode(kbr_vfs_dir(a)->path.dentry) == d_inode(kbr_vfs_dir(b)->path.dentry);
}

bool kbr_dir_overwrite_helps(struct kbr_dir *dir)
{
	return KBR_EXT4_HAS_SMALL_FOLIOS && dir->ops == &kbr_vfs_ops &&
	       kbr_vfs_dir(dir)->group == KBR_VFS_GROUP_EXT4 &&
	       kbr_vfs_dir(dir)->path.dentry->d_sb->s_blocksize == PAGE_SIZE;
}

struct file *kbr_file_vfs(struct kbr_file *f)
{
	return f->ops == &kbr_vfs_ops ? kbr_vfs_file(f)->filp : NULL;
}

void kbr_file_unshare(struct kbr_file *f, loff_t pos)
{
	struct file *filp = kbr_file_vfs(f);
	struct folio *folio;
	bool shared;

	/* In a memory file system, and after a failed write-back, the cache has the only copy. */
	if (!filp || !mapping_can_writeback(filp->f_mapping) || kbr_vfs_has_failed(f))
		return;
	kbr_vfs_set_tail(kbr_vfs_file(f), NULL);
	folio = kbr_filemap_get_folio(filp->f_mapping, pos >> PAGE_SHIFT);
	if (!folio)
		return;
	shared = folio_ref_count(folio) > 1 + folio_nr_pages(folio) + folio_test_private(folio);
	folio_put(folio);
	if (shared && !filemap_write_and_wait_range(filp->f_mapping, pos, pos))
		invalidate_inode_pages2_range(filp->f_mapping, pos >> PAGE_SHIFT, pos >> PAGE_SHIFT);
}

dev_t kbr_dir_device(struct kbr_dir *d, const char **fstype)
{
	struct super_block *sb;

	if (d->ops != &kbr_vfs_ops) {
		*fstype = "ram";
		return 0;
	}
	sb = kbr_vfs_dir(d)->path.dentry->d_sb;
	*fstype = sb->s_type->name;
	return sb->s_dev;
}

bool kbr_dir_is_frozen(struct kbr_dir *d)
{
	if (d->ops != &kbr_vfs_ops)
		return false;
	/* A freeze holds s_umount while it waits for the disk, so do not take that lock. */
	return data_race(kbr_vfs_dir(d)->path.dentry->d_sb->s_writers.frozen) != SB_UNFROZEN;
}
