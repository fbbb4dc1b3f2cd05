// SPDX-License-Identifier: GPL-2.0-only
/*
 * Calls the implementation that a directory or file belongs to. file.h has the
 * contract, file_vfs.c the implementation for real file systems.
 */
#include <linux/bvec.h>
#include <linux/mm.h>
#include <linux/uio.h>

#include "storage/file.h"

void kbr_dir_put(struct kbr_dir *dir)
{
	if (dir)
		dir->ops->put(dir);
}

int kbr_file_open(struct kbr_dir *dir, const char *path, unsigned int flags,
		  struct kbr_file **file)
{
	return dir->ops->open(dir, path, flags, file);
}

void kbr_file_close(struct kbr_file *file)
{
	if (file)
		file->ops->close(file);
}

ssize_t kbr_file_read(struct kbr_file *file, void *buf, size_t len, loff_t pos)
{
	return file->ops->read(file, buf, len, pos);
}

ssize_t kbr_file_read_iter(struct kbr_file *file, struct iov_iter *to, loff_t pos)
{
	return file->ops->read_iter(file, to, pos);
}

unsigned int kbr_file_get_pages(struct kbr_file *file, loff_t pos, size_t len,
				struct bio_vec *vecs, unsigned int max)
{
	return file->ops->get_pages ? file->ops->get_pages(file, pos, len, vecs, max) : 0;
}

void kbr_file_put_pages(struct bio_vec *vecs, unsigned int count)
{
	while (count--)
		put_page(vecs[count].bv_page);
}

ssize_t kbr_file_fill_cache(struct kbr_file *file, loff_t pos, size_t len)
{
	struct iov_iter nowhere;

	if (!file->ops->get_pages)
		return -EOPNOTSUPP;
	iov_iter_discard(&nowhere, ITER_DEST, len);
	return file->ops->read_iter(file, &nowhere, pos);
}

void kbr_file_read_ahead(struct kbr_file *file, loff_t pos, size_t len)
{
	if (len && file->ops->read_ahead)
		file->ops->read_ahead(file, pos, len);
}

int kbr_file_write(struct kbr_file *file, const void *buf, size_t len, loff_t pos)
{
	return file->ops->write(file, buf, len, pos);
}

int kbr_file_write_synced(struct kbr_file *file, const void *buf, size_t len, loff_t pos)
{
	return file->ops->write_synced(file, buf, len, pos);
}

bool kbr_file_write_cached(struct kbr_file *file, const void *buf, size_t len, loff_t pos)
{
	return file->ops->write_cached && file->ops->write_cached(file, buf, len, pos);
}

loff_t kbr_file_size(struct kbr_file *file)
{
	return file->ops->size(file);
}

s64 kbr_file_mtime_ms(struct kbr_file *file)
{
	return file->ops->mtime_ms(file);
}

void kbr_file_set_mtime(struct kbr_file *file, s64 ms)
{
	file->ops->set_mtime(file, ms);
}

int kbr_file_truncate(struct kbr_file *file, loff_t size)
{
	return file->ops->truncate(file, size);
}

int kbr_file_shorten(struct kbr_file *file, loff_t size, s64 mtime_ms)
{
	int err = kbr_file_truncate(file, size);

	kbr_file_set_mtime(file, mtime_ms);
	return err;
}

void kbr_file_start_sync(struct kbr_file *file, loff_t pos, size_t len)
{
	if (file->ops->start_sync)
		file->ops->start_sync(file, pos, len);
}

int kbr_file_sync(struct kbr_file *file)
{
	return file->ops->sync(file);
}

int kbr_file_sync_many(struct kbr_dir *dir, struct kbr_file **files, int *errs, unsigned int n)
{
	return n ? dir->ops->sync_many(dir, files, errs, n) : 0;
}

bool kbr_file_has_failed(struct kbr_file *file)
{
	return file->ops->has_failed && file->ops->has_failed(file);
}

bool kbr_file_is_clean(struct kbr_file *file)
{
	return file->ops->is_clean && file->ops->is_clean(file) && !kbr_file_has_failed(file);
}

int kbr_file_verify(struct kbr_file *file, loff_t from, loff_t to)
{
	return file->ops->verify ? file->ops->verify(file, from, to) : 0;
}

int kbr_file_invalidate(struct kbr_file *file, loff_t from)
{
	return file->ops->invalidate(file, from);
}

int kbr_file_lock(struct kbr_file *file)
{
	return file->ops->lock(file);
}

int kbr_dir_mkdir(struct kbr_dir *dir, const char *path)
{
	return dir->ops->mkdir(dir, path);
}

int kbr_dir_rmdir(struct kbr_dir *dir, const char *path)
{
	return dir->ops->rmdir(dir, path);
}

int kbr_dir_unlink(struct kbr_dir *dir, const char *path)
{
	return dir->ops->unlink(dir, path);
}

int kbr_dir_rename(struct kbr_dir *dir, const char *from, const char *to)
{
	return dir->ops->rename(dir, from, to);
}

int kbr_dir_list(struct kbr_dir *dir, const char *path, kbr_dir_actor actor, void *arg)
{
	return dir->ops->list(dir, path, actor, arg);
}

int kbr_dir_sync(struct kbr_dir *dir, const char *path)
{
	return dir->ops->sync_dir(dir, path);
}

int kbr_dir_sync_many(struct kbr_dir *dir, const char *const *paths, unsigned int n)
{
	return n ? dir->ops->sync_dirs(dir, paths, n) : 0;
}

int kbr_dir_sync_all(struct kbr_dir *dir)
{
	return dir->ops->sync_all ? dir->ops->sync_all(dir) : -EOPNOTSUPP;
}

bool kbr_dir_is_exposed(struct kbr_dir *dir)
{
	return dir->ops->verify;
}

loff_t kbr_dir_file_size(struct kbr_dir *dir, const char *path)
{
	struct kbr_file *file;
	loff_t ret = kbr_file_open(dir, path, KBR_FILE_RDONLY, &file);

	if (ret)
		return ret;
	ret = kbr_file_size(file);
	kbr_file_close(file);
	return ret;
}

s64 kbr_dir_mtime_ms(struct kbr_dir *dir, const char *path)
{
	struct kbr_file *file;
	s64 ms;

	if (kbr_file_open(dir, path, KBR_FILE_RDONLY, &file))
		return 0;
	ms = kbr_file_mtime_ms(file);
	kbr_file_close(file);
	return ms;
}

int kbr_dir_stat_space(struct kbr_dir *dir, u64 *total, u64 *avail)
{
	return dir->ops->stat_space(dir, total, avail);
}
