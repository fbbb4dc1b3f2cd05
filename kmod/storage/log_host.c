// SPDX-License-Identifier: GPL-2.0-only
/* Reads and sends segments from the cache of a user-mode kernel's host; see log_host.h. */
#include <linux/fs.h>
#include <linux/pagemap.h>
#include <linux/sizes.h>
#include <linux/slab.h>

#include "kbr_hostfile.h"
#include "storage/log_host.h"
#include "storage/log_internal.h"

/* For less, the host's system calls cost more than the copies that they save. */
#define KBR_HOST_MIN	SZ_32K
/* One read finds the headers of several small batches. */
#define KBR_HOST_WINDOW	SZ_32K

/* Return the file with its shared lock, or NULL. A writer that has the lock may wait for long. */
static struct file *kbr_host_lock(struct kbr_file *file)
{
	struct file *filp = kbr_file_vfs(file);

	return filp && inode_trylock_shared(file_inode(filp)) ? filp : NULL;
}

/* Like kbr_host_lock(), if the range is large and this kernel does not seem to have it. */
static struct file *kbr_host_lock_uncached(struct kbr_file *file, loff_t pos, size_t len)
{
	struct file *filp = len >= KBR_HOST_MIN ? kbr_file_vfs(file) : NULL;

	/* Test the middle, since the search for batch borders has read both ends. */
	pos += len / 2;
	if (!filp || filemap_range_has_page(filp->f_mapping, pos, pos))
		return NULL;
	return kbr_host_lock(file);
}

bool kbr_host_has(struct kbr_file *file, loff_t pos, size_t len)
{
	struct file *filp = kbr_host_lock_uncached(file, pos, len);
	bool has;

	if (!filp)
		return false;
	has = hostfile_read(filp, &(u8){ 0 }, 1, pos + len / 2);
	inode_unlock_shared(file_inode(filp));
	return has;
}

bool kbr_host_window_open(struct kbr_host_window *window, const struct kbr_log_slice *slice)
{
	if (kbr_host_has(slice->file, slice->pos, slice->len))
		window->buf = kmalloc(KBR_HOST_WINDOW, GFP_KERNEL | __GFP_NORETRY | __GFP_NOWARN);
	return window->buf;
}

int kbr_host_next_header(struct kbr_host_window *window, struct kbr_file *file, u32 pos, u32 end,
			 struct kbr_batch *batch)
{
	u32 wanted = batch->size < PAGE_SIZE ? KBR_HOST_WINDOW : KBR_BATCH_HEADER_LEN;
	u32 needed = pos + KBR_BATCH_HEADER_LEN;
	struct file *filp = needed > window->pos + window->len ? kbr_host_lock(file) : NULL;

	if (filp) {
		window->pos = pos;
		window->len = hostfile_read(filp, window->buf, min(wanted, end - pos), pos);
		inode_unlock_shared(file_inode(filp));
	}
	if (needed > window->pos + window->len)
		return kbr_segment_header(file, pos, end, batch);
	if (kbr_batch_decode(batch, window->buf + (pos - window->pos), KBR_BATCH_HEADER_LEN))
		return -EBADMSG;
	return batch->size > end - pos ? -EBADMSG : 0;
}

ssize_t kbr_host_send(const struct kbr_log_slice *slice, struct sock *sk, loff_t pos, size_t len)
{
	struct file *filp = kbr_host_lock_uncached(slice->file, pos, len);
	ssize_t ret;

	if (!filp)
		return 0;
	/* A truncation waits for the lock, so the bytes are still those of the slice. */
	ret = kbr_log_slice_is_cut(slice) ? 0 : hostfile_send(filp, sk, pos, len);
	inode_unlock_shared(file_inode(filp));
	return ret;
}
