// SPDX-License-Identifier: GPL-2.0-only
/*
 * splice() between a device and a pipe: W15, W16 and Q4 of the ABI.
 *
 * The pipe is never locked while the broker reads or writes. Both can wait for a file system that is being frozen, and
 * the freeze waits for a splice() from the same pipe to one of its files, which waits for the pipe's lock. The kernel's
 * generic functions keep the pipe locked, also while they wait for records, quotas and syncs.
 */
#include <linux/bvec.h>
#include <linux/hashtable.h>
#include <linux/pipe_fs_i.h>
#include <linux/sched/signal.h>
#include <linux/slab.h>
#include <linux/splice.h>
#include <linux/wait_bit.h>

#include "chardev/member.h"
#include "chardev/pause.h"
#include "chardev/quota.h"
#include "chardev/read.h"
#include "chardev/reader.h"
#include "chardev/splice.h"
#include "chardev/writer.h"

/**
 * struct kbr_splice_turn - keeps other splices with devices from one end of a pipe while the pipe is unlocked
 * @node: in kbr_splice_turns while the turn lasts
 * @end: the wait queue of that end
 */
struct kbr_splice_turn {
	struct hlist_node node;
	wait_queue_head_t *end;
};

static DEFINE_HASHTABLE(kbr_splice_turns, 6);
static DEFINE_SPINLOCK(kbr_splice_lock);

static bool kbr_splice_is_busy(const struct kbr_splice_turn *turn)
{
	const struct kbr_splice_turn *other;
	bool busy = false;

	spin_lock(&kbr_splice_lock);
	hash_for_each_possible(kbr_splice_turns, other, node, (unsigned long)turn->end)
		busy |= other->end == turn->end;
	spin_unlock(&kbr_splice_lock);
	return busy;
}

/* The caller must have held the pipe's lock ever since kbr_splice_is_busy() returned false. */
static void kbr_splice_begin_turn(struct kbr_splice_turn *turn)
{
	spin_lock(&kbr_splice_lock);
	hash_add(kbr_splice_turns, &turn->node, (unsigned long)turn->end);
	spin_unlock(&kbr_splice_lock);
}

static void kbr_splice_end_turn(struct kbr_splice_turn *turn)
{
	spin_lock(&kbr_splice_lock);
	hash_del(&turn->node);
	spin_unlock(&kbr_splice_lock);
	smp_mb();	/* wake_up_var() looks for waiters without a lock */
	wake_up_var(turn->end);
}

static struct pipe_buffer *kbr_splice_slot(const struct pipe_inode_info *pipe, unsigned int slot)
{
	return &pipe->bufs[slot & (pipe->ring_size - 1)];
}

static void kbr_splice_wake_readers(struct pipe_inode_info *pipe)
{
	wake_up_interruptible(&pipe->rd_wait);
	kill_fasync(&pipe->fasync_readers, SIGIO, POLL_IN);
}

static bool kbr_splice_pipe_full(const struct pipe_inode_info *pipe)
{
	return pipe_full(READ_ONCE(pipe->head), READ_ONCE(pipe->tail),
			 READ_ONCE(pipe->max_usage));
}

static bool kbr_splice_pipe_readable(const struct pipe_inode_info *pipe)
{
	return !pipe_empty(READ_ONCE(pipe->head), READ_ONCE(pipe->tail)) || !READ_ONCE(pipe->writers);
}

/* ---- from a device ---- */

static int kbr_splice_check_readers(const struct pipe_inode_info *pipe)
{
	if (pipe->readers)
		return 0;
	send_sig(SIGPIPE, current, 0);
	return -EPIPE;
}

/* W16: wait for records with the pipe unlocked. */
static int kbr_splice_wait(struct kbr_open *open, struct pipe_inode_info *pipe)
{
	int err;

	pipe_unlock(pipe);
	err = kbr_open_wait_records(kbr_open_enter(open));
	kbr_open_exit(open);
	pipe_lock(pipe);
	return err;
}

/* Wait for room and for this pipe's turn, so that two devices neither count on the same room nor mix records. */
static int kbr_splice_wait_to_fill(struct pipe_inode_info *pipe, struct kbr_splice_turn *turn, bool nonblock)
{
	int err;

	while (!(err = kbr_splice_check_readers(pipe))) {
		if (kbr_splice_pipe_full(pipe)) {
			if (nonblock)
				return -EAGAIN;
			pipe_unlock(pipe);
			err = wait_event_interruptible(pipe->wr_wait,
						       !READ_ONCE(pipe->readers) ||
						       !kbr_splice_pipe_full(pipe));
		} else if (kbr_splice_is_busy(turn)) {
			pipe_unlock(pipe);
			err = wait_var_event_interruptible(turn->end, !kbr_splice_is_busy(turn));
		} else {
			kbr_splice_begin_turn(turn);
			return 0;
		}
		pipe_lock(pipe);
		if (err)
			break;
	}
	return err;
}

/* A pipe wakes only interruptible sleepers, so widen the mode to wake this killable sleeper too. */
static int kbr_splice_wake_killable(struct wait_queue_entry *wait, unsigned int mode, int sync,
				    void *key)
{
	return woken_wake_function(wait, TASK_NORMAL, sync, key);
}

/* W16: others may have filled the pipe during the read, whose records cannot be put back. */
static int kbr_splice_need_room(struct pipe_inode_info *pipe)
{
	DEFINE_WAIT_FUNC(wait, kbr_splice_wake_killable);

	while (pipe->readers && kbr_splice_pipe_full(pipe)) {
		if (fatal_signal_pending(current))
			return -EINTR;
		kbr_splice_wake_readers(pipe);
		add_wait_queue(&pipe->wr_wait, &wait);
		pipe_unlock(pipe);
		wait_woken(&wait, TASK_KILLABLE | TASK_FREEZABLE, MAX_SCHEDULE_TIMEOUT);
		remove_wait_queue(&pipe->wr_wait, &wait);
		pipe_lock(pipe);
	}
	/* A FIFO without readers keeps the records for its next reader, so fail only if the pipe is full. */
	return kbr_splice_pipe_full(pipe) ? kbr_splice_check_readers(pipe) : 0;
}

static unsigned int kbr_splice_alloc(struct bio_vec *pages, unsigned int count)
{
	unsigned int i;

	for (i = 0; i < count; i++) {
		pages[i].bv_page = alloc_page(GFP_KERNEL_ACCOUNT);
		if (!pages[i].bv_page)
			break;
		pages[i].bv_len = PAGE_SIZE;
	}
	return i;
}

/* Move the first @bytes of @pages into the pipe, and free the other pages. */
static int kbr_splice_hand_over(struct pipe_inode_info *pipe, struct bio_vec *pages,
				unsigned int count, size_t bytes)
{
	unsigned int i;
	int err = 0;

	for (i = 0; i < count; i++) {
		size_t len = min_t(size_t, bytes, PAGE_SIZE);

		if (len && !err)
			err = kbr_splice_need_room(pipe);
		if (!len || err) {
			__free_page(pages[i].bv_page);
			continue;
		}
		*kbr_splice_slot(pipe, pipe->head) = (struct pipe_buffer) {
			.page = pages[i].bv_page,
			.len = len,
			.ops = &nosteal_pipe_buf_ops,
		};
		pipe->head++;
		bytes -= len;
	}
	return err;
}

/* Try one read into the pipe, as kbr_open_try_read() does. The pipe is unlocked during the read. */
static ssize_t kbr_splice_try(struct kbr_open *open, struct pipe_inode_info *pipe, size_t len,
			      bool nowait, bool again)
{
	struct kbr_splice_turn turn = { .end = &pipe->wr_wait };
	struct bio_vec *pages;
	unsigned int count;
	struct iov_iter to;
	ssize_t ret;

	ret = kbr_splice_wait_to_fill(pipe, &turn, nowait);
	if (ret)
		return ret;
	count = min_t(size_t, pipe->max_usage - pipe_occupancy(pipe->head, pipe->tail),
		      DIV_ROUND_UP(len, PAGE_SIZE));
	pages = kvcalloc(count, sizeof(*pages), GFP_KERNEL_ACCOUNT);
	count = pages ? kbr_splice_alloc(pages, count) : 0;
	ret = -ENOMEM;
	if (!count)
		goto out;
	len = min_t(size_t, len, (size_t)count * PAGE_SIZE);
	iov_iter_bvec(&to, ITER_DEST, pages, count, len);
	pipe_unlock(pipe);
	ret = kbr_open_try_read(kbr_open_enter(open), &to, nowait, again);
	kbr_open_exit(open);
	pipe_lock(pipe);
	ret = kbr_splice_hand_over(pipe, pages, count, ret > 0 ? ret : 0) ?: ret;
out:
	kvfree(pages);
	kbr_splice_end_turn(&turn);
	return ret;
}

/**
 * kbr_open_splice_read() - splice() from a device
 * @file: the open file
 * @ppos: not used: the position is the open's
 * @pipe: locked
 * @len: bytes at most
 * @flags: SPLICE_F_*
 *
 * Return: bytes; 0 end of file; -EINVAL it is sendfile(); -EAGAIN; -EPIPE nobody reads the pipe; -ENOMEM; as read().
 */
ssize_t kbr_open_splice_read(struct file *file, loff_t *ppos, struct pipe_inode_info *pipe,
			     size_t len, unsigned int flags)
{
	bool nonblock = (flags & SPLICE_F_NONBLOCK) || (file->f_flags & O_NONBLOCK);
	struct kbr_open *open = file->private_data;
	bool again = false, ready;
	ssize_t ret;
	int err;

	/* W15: refuse sendfile(), which uses the task's internal pipe. */
	if (pipe == current->splice_pipe)
		return -EINVAL;
	if (!len)
		return 0;
	for (;; again = true) {
		ready = kbr_reader_ready(kbr_open_enter(open));
		kbr_open_exit(open);
		/* A member's read counts its previous records as processed, so try even if none is ready. */
		if (ready || (!again && kbr_open_group(open))) {
			ret = kbr_splice_try(open, pipe, len, nonblock, again);
			if (ret != -EAGAIN)
				return ret;
		}
		if (nonblock)
			return -EAGAIN;
		err = kbr_splice_wait(open, pipe) ?: kbr_splice_check_readers(pipe);
		if (err)
			return err;
	}
}

/* ---- to a device ---- */

/**
 * struct kbr_splice_taken - the bytes that were taken from a pipe for a write
 * @bufs: their buffers, each with a reference
 * @vecs: the same buffers, for an iov_iter
 * @count: entries of both
 * @bytes: their sum
 * @turn: held, if any bytes were taken, until the unwritten bytes are back, so that the stream keeps its order
 */
struct kbr_splice_taken {
	struct pipe_buffer *bufs;
	struct bio_vec *vecs;
	unsigned int count;
	size_t bytes;
	struct kbr_splice_turn turn;
};

/*
 * The actor for __splice_from_pipe(): take all that is wanted, so that no other reader gets it as well. The emptied
 * buffers stay in the pipe. They keep writers from using the room that is needed to put bytes back.
 */
static int kbr_splice_take(struct pipe_inode_info *pipe, struct pipe_buffer *buf,
			   struct splice_desc *sd)
{
	unsigned int slot, used = pipe_occupancy(pipe->head, pipe->tail);
	struct kbr_splice_taken *taken = sd->u.data;
	struct pipe_buffer *own;

	if (kbr_splice_is_busy(&taken->turn))
		return -EBUSY;
	taken->bufs = kvcalloc(used, sizeof(*taken->bufs), GFP_KERNEL_ACCOUNT);
	taken->vecs = kvcalloc(used, sizeof(*taken->vecs), GFP_KERNEL_ACCOUNT);
	if (!taken->bufs || !taken->vecs)
		return -ENOMEM;
	for (slot = pipe->tail; slot != pipe->head && taken->bytes < sd->total_len; slot++) {
		buf = kbr_splice_slot(pipe, slot);
		if (!buf->len)
			continue;
		if (pipe_buf_confirm(pipe, buf) || !pipe_buf_get(pipe, buf))
			return -EFAULT;
		own = &taken->bufs[taken->count];
		*own = *buf;
		/* As in tee(), a second reference may neither be stolen nor be written to. */
		own->flags &= ~(PIPE_BUF_FLAG_GIFT | PIPE_BUF_FLAG_CAN_MERGE);
		own->len = min_t(size_t, buf->len, sd->total_len - taken->bytes);
		taken->vecs[taken->count++] = (struct bio_vec) {
			.bv_page = own->page,
			.bv_offset = own->offset,
			.bv_len = own->len,
		};
		taken->bytes += own->len;
		buf->offset += own->len;
		buf->len -= own->len;
		/* read() would take an empty packet for the end of the file. */
		if (!buf->len)
			buf->flags &= ~PIPE_BUF_FLAG_PACKET;
	}
	return 0;
}

/* Put @own in front of what the pipe has. Return: false if there is no room. */
static bool kbr_splice_put_back(struct pipe_inode_info *pipe, struct pipe_buffer *own)
{
	struct pipe_buffer *first = kbr_splice_slot(pipe, pipe->tail);

	/* Merge with the first buffer if @own directly precedes it in the same page. */
	if (!pipe_empty(pipe->head, pipe->tail) && first->page == own->page &&
	    first->offset == own->offset + own->len) {
		first->offset = own->offset;
		first->len += own->len;
		return true;
	}
	if (kbr_splice_pipe_full(pipe))
		return false;
	*kbr_splice_slot(pipe, --pipe->tail) = *own;
	own->ops = NULL;
	return true;
}

/* Return the last @left bytes to the pipe, and release the others. Return: false if some are lost. */
static bool kbr_splice_settle(struct pipe_inode_info *pipe, struct kbr_splice_taken *taken,
			      size_t left)
{
	struct pipe_buffer *own;
	bool whole = true;

	pipe_lock(pipe);
	while (!pipe_empty(pipe->head, pipe->tail) && !kbr_splice_slot(pipe, pipe->tail)->len) {
		pipe_buf_release(pipe, kbr_splice_slot(pipe, pipe->tail));
		pipe->tail++;
	}
	while (taken->count) {
		own = &taken->bufs[--taken->count];
		if (own->len > left) {
			own->offset += own->len - left;
			own->len = left;
		}
		left -= own->len;
		if (own->len && whole)
			whole = kbr_splice_put_back(pipe, own);
		if (own->ops)
			pipe_buf_release(pipe, own);
	}
	if (!pipe_empty(pipe->head, pipe->tail))
		kbr_splice_wake_readers(pipe);
	pipe_unlock(pipe);
	wake_up_interruptible(&pipe->wr_wait);
	kill_fasync(&pipe->fasync_writers, SIGIO, POLL_OUT);
	return whole;
}

/* Write the taken bytes. One write appends at most one batch, so several may be needed. */
static ssize_t kbr_splice_write_taken(struct file *file, loff_t *ppos,
				      const struct kbr_splice_taken *taken)
{
	struct iov_iter from;
	size_t done = 0;
	ssize_t ret;

	do {
		iov_iter_bvec(&from, ITER_SOURCE, taken->vecs, taken->count, taken->bytes);
		iov_iter_advance(&from, done);
		ret = vfs_iter_write(file, &from, ppos, 0);
		if (ret > 0)
			done += ret;
	} while (ret > 0 && done < taken->bytes && !signal_pending(current));
	return done ?: ret;
}

/**
 * kbr_open_splice_write() - splice() or sendfile() to a device
 * @pipe: not locked
 * @file: the open file
 * @ppos: not used
 * @len: bytes at most
 * @flags: SPLICE_F_*
 *
 * The call takes what the pipe has at most, so it waits for a quota only once.
 * Return: as write(); -EIO bytes that were not written are lost (W15a).
 */
ssize_t kbr_open_splice_write(struct pipe_inode_info *pipe, struct file *file, loff_t *ppos,
			      size_t len, unsigned int flags)
{
	struct kbr_open *open = file->private_data;
	struct kbr_splice_taken taken = { .turn.end = &pipe->rd_wait };
	/* Never block in __splice_from_pipe(): its wait would free the emptied buffers that another splice needs. */
	struct splice_desc sd = { .total_len = len, .flags = flags | SPLICE_F_NONBLOCK, .u.data = &taken };
	ssize_t ret = 0;

	kbr_open_enter(open);
	if (kbr_open_has_quotas(open))
		ret = kbr_open_wait_quota(open, KBR_QUOTA_PRODUCE,
					  (file->f_flags & O_NONBLOCK) || (flags & SPLICE_F_NONBLOCK));
	kbr_open_exit(open);
	if (ret)
		return ret;
	do {
		if (wait_var_event_interruptible(taken.turn.end, !kbr_splice_is_busy(&taken.turn)))
			return -ERESTARTSYS;
		pipe_lock(pipe);
		ret = kbr_splice_is_busy(&taken.turn) ? -EBUSY : __splice_from_pipe(pipe, &sd, kbr_splice_take);
		if (taken.bytes)
			kbr_splice_begin_turn(&taken.turn);
		pipe_unlock(pipe);
		if (ret == -EAGAIN && !(flags & SPLICE_F_NONBLOCK))
			ret = wait_event_interruptible(pipe->rd_wait, kbr_splice_pipe_readable(pipe)) ?: -EBUSY;
	} while (ret == -EBUSY);
	if (taken.bytes) {
		ret = kbr_splice_write_taken(file, ppos, &taken);
		if (!kbr_splice_settle(pipe, &taken, taken.bytes - (ret > 0 ? ret : 0))) {
			ret = kbr_writer_fail(&open->writer, -EIO);
			kbr_open_fail_txn(open, ret);
		}
		kbr_splice_end_turn(&taken.turn);
	}
	kvfree(taken.bufs);
	kvfree(taken.vecs);
	return ret;
}
