// SPDX-License-Identifier: GPL-2.0-only
/*
 * The character devices: device numbers, open, close and the other file
 * operations. Only this file, splice.c, queue.c, quota.c and pause.c wait.
 *
 * Documentation/ABI/testing/dev-kbroker is the contract; comments cite its
 * sentences by number. The formats are in lines.c, record.c and batch.c.
 */
#define pr_fmt(fmt) "kbroker: " fmt

#include <linux/cdev.h>
#include <linux/module.h>
#include <linux/poll.h>
#include <linux/printk.h>
#include <linux/ratelimit.h>
#include <linux/sched/signal.h>
#include <linux/slab.h>
#include <linux/splice.h>

#include "auth/access.h"
#include "broker/broker.h"
#include "broker/devnode.h"
#include "broker/pause.h"
#include "broker/replica.h"
#include "broker/replica_defer.h"
#include "chardev/chardev.h"
#include "chardev/open.h"
#include "devtxns/devtxn_read.h"
#include "fs/kbrokerfs.h"
#include "kbr_compat.h"

#define KBR_CHARDEV_MINORS	(MINORMASK + 1)

static struct cdev kbr_chardev;

static unsigned int kbr_chardev_major;
module_param_named(major, kbr_chardev_major, uint, 0444);
MODULE_PARM_DESC(major, "major number of the devices; 0, the default, selects any free one");

/** kbr_open_detach() - end what a move or the last close must not leave behind at the broker */
void kbr_open_detach(struct kbr_open *open)
{
	if (open->readable.queue)
		kbr_relay_set(open, &open->readable, NULL);
	if (open->writable.queue)
		kbr_relay_set(open, &open->writable, NULL);
	kbr_open_end_quota(open);
	kbr_reader_forget_remote(open);
}

void kbr_open_free(struct kbr_open *open)
{
	kbr_open_detach(open);
	kbr_jobs_free(open->queue);
	if (kbr_open_topic(open))
		kbr_handle_del(&open->handle);
	kbr_devtxn_drop_reader(&open->writer.txn_member);
	kbr_member_free(open->joined);
	kbr_open_destroy_reader(open);
	kbr_open_destroy_writer(open);
	kfree(open);
}

/* N7, N8: the VFS has checked the node's mode; check the topic's permissions here. */
int kbr_open_check_access(const struct kbr_topic *topic, const struct cred *cred, fmode_t mode)
{
	unsigned int what = 0;

	if (mode & FMODE_READ)
		what |= KBR_MAY_CONSUME;
	if (mode & FMODE_WRITE)
		what |= KBR_MAY_PRODUCE;
	return kbr_process_use_topic(cred, topic, what);
}

static int kbr_open_join(struct kbr_open *open, struct kbr_devnode *node, struct file *file)
{
	const struct kbr_str name = { .at = node->group->name, .len = node->group->len };
	int err;

	if (!kbr_process_may_group(file->f_cred, node->topic->broker, &name))
		return -EACCES;
	err = node->group->queue ? kbr_jobs_open(open, node->group, file) : kbr_member_join(open, node->group, &name);
	if (err)
		return err;
	node->group = NULL;	/* the open owns the reference now */
	kbr_reopen_wait_claims(open);
	return 0;
}

/* Takes over the references of @node. */
static int kbr_chardev_open_node(struct inode *inode, struct file *file, struct kbr_devnode node)
{
	fmode_t mode = file->f_mode & (FMODE_READ | FMODE_WRITE);
	bool ours = inode->i_sb->s_type->owner == THIS_MODULE;
	struct kbr_open *open;
	int err;

	err = -ENXIO;
	if (kbr_topic_gone(node.topic))
		goto out_put;
	if (node.group && !ours)
		goto out_put;	/* N9b */
	/* J18: a worker's writes are answers, so for the topic it is only a reader. */
	if (node.group && node.group->queue && (mode & FMODE_READ))
		mode = FMODE_READ;
	err = -EROFS;
	if (node.group && (mode & FMODE_WRITE))
		goto out_put;	/* G1 */
	err = kbr_cluster_is_outcast(node.topic->broker) ? -ENOTRECOVERABLE :
	      kbr_open_check_access(node.topic, file->f_cred, mode);
	if (err)
		goto out_put;

	err = -ENOMEM;
	open = kzalloc(sizeof(*open), GFP_KERNEL_ACCOUNT);
	if (!open)
		goto out_put;
	if (node.partition >= 0)
		open->part = kbr_topic_partition(node.topic, node.partition);
	kbr_open_init_writer(open);
	open->writer.pipe = ours && (inode->i_ino & KBR_DEVNODE_PIPE_INO);
	kbr_open_init_quota(open);
	init_waitqueue_head(&open->wait);
	spin_lock_init(&open->relay_lock);
	err = kbr_open_init_reader(open) ?:
	      kbr_handle_add(&open->handle, node.topic, node.partition, mode);
	if (!err && (mode & FMODE_READ))
		kbr_replica_await_hw(node.topic, node.partition);	/* C9d */
	if (!err && node.group)
		err = kbr_open_join(open, &node, file);
	else if (!err && ours && (inode->i_ino & KBR_DEVNODE_NOW_INO))
		err = kbr_snapshot_open(open);
	if (err) {
		kbr_open_free(open);
		goto out_put;
	}
	kbr_reopen_add(open, file->f_cred);
	file->private_data = open;
	/* P5: the open keeps its own position, which lseek() moves; f_pos is not used. */
	file->f_mode &= ~(FMODE_PREAD | FMODE_PWRITE);
	file->f_mode |= FMODE_STREAM;
	if (!open->handle.worker)
		file->f_mode |= FMODE_NOWAIT;
	err = 0;
out_put:
	if (node.group)
		kbr_devnode_put_group(node.group);
	kbr_topic_put(node.topic);	/* the handle has its own reference */
	return err;
}

static int kbr_chardev_open(struct inode *inode, struct file *file)
{
	struct kbr_devnode node;
	struct kbr_topic *topic;
	bool again;
	int err;

	/* N7c: access mode 3 would need none of the topic's permissions. */
	if (!(file->f_mode & (FMODE_READ | FMODE_WRITE)))
		return -EINVAL;
	if (inode->i_sb->s_type->owner != THIS_MODULE)
		return kbr_devnode_lookup(iminor(inode), &node) ?:
		       kbr_chardev_open_node(inode, file, node);
	/* N13: an open that a restart interrupts begins again. */
	do {
		topic = kbr_fs_await_topic(inode);
		if (IS_ERR(topic))
			return PTR_ERR(topic);
		err = kbr_fs_get_node(file->f_path.dentry, topic, &node) ?:
		      kbr_chardev_open_node(inode, file, node);
		again = err && kbr_broker_has_paused(topic->broker);
		kbr_topic_put(topic);
	} while (again);
	return err;
}

static int kbr_open_close_line(struct kbr_open *open)
{
	int err;

	/* The line remains only if the broker has begun to stop; retry after its restart. */
	do {
		err = kbr_writer_close(open);
	} while (READ_ONCE(open->writer.pending) && !kbr_open_await(open, KBR_WAIT_STOP));
	/* After a failure, release() must not store the line. */
	WRITE_ONCE(open->writer.pending, 0);
	return err;
}

/*
 * D2: each close() of a pipe waits, because the last one is often that of a shell, which ignores
 * its result. @err is the result of storing the unfinished line.
 */
static int kbr_open_close_pipe(struct kbr_open *open, int err)
{
	struct kbr_topic *topic = kbr_open_topic(open);
	int known = READ_ONCE(open->writer.broken), ret;

	kbr_writer_fail(&open->writer, err);
	ret = kbr_writer_sync(open, false);
	err = known ?: err ?: ret;
	if (err)
		kbr_open_fail_txn(open, err);
	if (err && err != -EINTR && !xchg(&open->writer.logged, true)) {
		WRITE_ONCE(topic->mishaps.pipe_ms, kbr_clock_mono_ms());
		WRITE_ONCE(topic->mishaps.pipe_error, err);
		pr_warn_ratelimited("%s: %s: process %d closed a .pipe device after a failure (%pe); its last records may be missing\n",
				    topic->broker->name, topic->name, task_tgid_nr(current),
				    ERR_PTR(err));
	}
	return err;
}

/*
 * Runs at each close(). L6: a process that a signal killed only records its pid, without the lock, which another
 * process may hold while it sleeps; the writer's next user drops the unfinished line. L5: the last close makes the
 * unfinished line a record, unless a running call or a passed descriptor still holds the file; release() then does.
 */
static int kbr_chardev_flush(struct file *file, fl_owner_t id)
{
	struct kbr_open *open = file->private_data;
	bool line = file_count(file) <= 1 && READ_ONCE(open->writer.pending);
	int err;

	if (kbr_caller_was_killed()) {
		WRITE_ONCE(open->writer.killed_tgid, task_tgid_nr(current));
		kbr_open_fail_txn(open, -EINTR);
		return 0;
	}
	if (!(file->f_mode & FMODE_WRITE) || !(line || open->writer.pipe))
		return 0;
	kbr_open_enter(open);
	err = line ? kbr_open_close_line(open) : 0;
	if (open->writer.pipe)
		err = kbr_open_close_pipe(open, err);
	kbr_open_exit(open);
	return err;
}

static int kbr_chardev_release(struct inode *inode, struct file *file)
{
	struct kbr_open *open = kbr_open_enter(file->private_data);
	struct kbr_write write = { .final = true, .detached = true };
	int err;

	if (file->f_mode & FMODE_WRITE) {
		/* Store a line that flush() has left. A failure can only be logged, since no caller is waiting. */
		mutex_lock(&open->writer.lock);
		err = kbr_lines_finish(open, &write);
		mutex_unlock(&open->writer.lock);
		if (err)
			kbr_open_fail_txn(open, err);
		if (err)
			pr_info_ratelimited("%s: %s: lost the unfinished line of a closed device (%d)\n",
					    kbr_open_topic(open)->broker->name,
					    kbr_open_topic(open)->name, err);
		kbr_write_end(&write);
	}
	kbr_open_exit(open);
	kbr_reopen_close(open);
	return 0;
}

/* Lock the reader or the writer, interruptibly; with @nowait, fail instead of sleeping. */
static int kbr_open_lock(struct mutex *lock, bool nowait)
{
	if (mutex_trylock(lock))
		return 0;
	if (nowait)
		return -EAGAIN;
	return mutex_lock_interruptible(lock) ? -ERESTARTSYS : 0;
}

static ssize_t kbr_open_read_format(struct kbr_open *open, struct iov_iter *to)
{
	if (unlikely(open->reader.overtaken)) {
		open->reader.overtaken = false;
		return -EPIPE;
	}
	switch (open->handle.format) {
	case KBROKER_FORMAT_RECORD:
		return kbr_record_read(open, to);
	case KBROKER_FORMAT_BATCH:
		return kbr_batch_read(open, to);
	default:
		return kbr_lines_read(open, to);
	}
}

/* Q6: a caller over its quota reads nothing. The check comes after a group member has counted its last records. */
static ssize_t kbr_open_read(struct kbr_open *open, struct iov_iter *to)
{
	bool limited = kbr_open_has_quotas(open);
	ssize_t ret;

	if (limited && kbr_open_poll_quota(open, KBR_QUOTA_FETCH))
		return 0;
	ret = kbr_open_read_format(open, to);
	if (limited && ret > 0)
		kbr_open_charge(open, KBR_QUOTA_FETCH, ret);
	return ret;
}

/* P12, S2: the result of a read that has come to the end of its snapshot, topic or broker */
static noinline int kbr_open_read_end(struct kbr_open *open, bool again)
{
	int err = kbr_open_await(open, KBR_WAIT_NEVER);

	if (!err || err == -ENODATA || (open->reader.ends && kbr_snapshot_is_read(open)))
		return kbr_snapshot_eof(open);
	if (!again)
		WRITE_ONCE(open->reopen.read, true);
	return err;
}

/**
 * kbr_open_try_read() - read without waiting for records
 * @open: the open
 * @to: the destination
 * @nowait: do not wait for other readers of the open either
 * @again: this is a retry within the same read()
 *
 * Return: bytes; 0 end of file; -EAGAIN nothing to read now; -ERESTARTSYS; -ESTALE a group member has lost its
 * partitions; the formats' errors.
 */
ssize_t kbr_open_try_read(struct kbr_open *open, struct iov_iter *to, bool nowait, bool again)
{
	struct kbr_topic *topic = kbr_open_topic(open);
	ssize_t ret;

	if (kbr_topic_gone(topic))
		return kbr_open_read_end(open, again);
	if (kbr_cluster_is_outcast(topic->broker))
		return -ENOTRECOVERABLE;
	ret = kbr_open_lock(&open->reader.lock, nowait);
	if (ret)
		return ret;
	if (kbr_open_group(open)) {
		ret = kbr_member_enter(open, again ? KBR_DEVGROUP_AGAIN : KBR_DEVGROUP_READ);
		if (!ret) {
			ret = kbr_open_read(open, to);
			if (ret > 0)
				WRITE_ONCE(open->joined->member.uncounted, false);
			kbr_member_exit(open);
		}
	} else {
		ret = kbr_open_read(open, to);
	}
	mutex_unlock(&open->reader.lock);
	if (likely(ret > 0))
		return ret;
	if (ret == -ENODATA || (ret == -ENODEV && kbr_open_is_left(open)) ||
	    (!ret && unlikely(open->reader.ends) && kbr_snapshot_is_read(open)))
		return kbr_open_read_end(open, again);
	if (ret == -EINTR)
		return -ERESTARTSYS;
	return ret ?: -EAGAIN;
}

/** kbr_open_wait_records() - wait until a read is worth trying; 0, or as kbr_open_await() */
int kbr_open_wait_records(struct kbr_open *open)
{
	int err = kbr_open_await(open, KBR_WAIT_READ);

	if (err && err != -ENODATA)
		return err;
	if (kbr_open_has_quotas(open) && kbr_open_wait_quota(open, KBR_QUOTA_FETCH, false))
		return -ERESTARTSYS;
	/* F4: a ready batch may hold no record for this reader, so the caller may never sleep. */
	if (signal_pending(current))
		return -ERESTARTSYS;
	cond_resched();
	return wait_event_interruptible(*kbr_open_wait_queue(open), kbr_reader_ready(open));
}

static ssize_t kbr_chardev_read_iter(struct kiocb *iocb, struct iov_iter *to)
{
	struct kbr_open *open = iocb->ki_filp->private_data;
	bool nowait = iocb->ki_flags & IOCB_NOWAIT;
	bool nonblock = nowait || (iocb->ki_filp->f_flags & O_NONBLOCK);
	bool again = false;
	ssize_t ret;

	if (!iov_iter_count(to))
		return 0;
	kbr_open_enter(open);
	for (;; again = true) {
		ret = kbr_open_try_read(open, to, nowait, again);
		if (ret != -EAGAIN || nonblock)
			break;
		ret = kbr_open_wait_records(open);
		if (ret)
			break;
	}
	kbr_open_exit(open);
	return ret;
}

static ssize_t kbr_open_write(struct kbr_open *open, struct iov_iter *from,
			      struct kbr_write *write)
{
	ssize_t ret;

	if (kbr_cluster_is_outcast(kbr_open_topic(open)->broker))
		return -ENOTRECOVERABLE;
	if (unlikely(open->writer.unsettled)) {
		ret = kbr_writer_check(open);	/* W5 */
		if (ret) {
			kbr_open_fail_txn(open, ret);
			/* After -ENODEV the write would be repeated, and the loss forgotten. */
			return ret == -ENODEV ? -EIO : ret;
		}
	}
	write->detached |= open->writer.pipe;
	switch (open->handle.format) {
	case KBROKER_FORMAT_RECORD:
		ret = kbr_record_write(open, from, write);
		break;
	case KBROKER_FORMAT_BATCH:
		ret = kbr_batch_write(open, NULL, from, write);
		break;
	default:
		ret = kbr_lines_write(open, from, write);
	}
	if (unlikely(ret < 0))
		kbr_open_fail_txn(open, ret);
	else if (kbr_open_has_quotas(open))
		kbr_open_charge(open, KBR_QUOTA_PRODUCE, ret);
	kbr_writer_trim(&open->writer);
	return ret;
}

/* P12, S3: wait for the broker before a write is repeated. */
static noinline int kbr_open_await_write(struct kbr_open *open, struct kiocb *iocb)
{
	struct file *file = iocb->ki_filp;

	if (READ_ONCE(open->writer.txn_member.txn)) {
		kbr_open_fail_txn(open, -ECANCELED);
		return -ECANCELED;	/* T8a */
	}
	if ((iocb->ki_flags & IOCB_NOWAIT) ||
	    (!is_sync_kiocb(iocb) && (file->f_flags & O_NONBLOCK)))
		return kbr_open_await_running(open, KBR_WAIT_NEVER);
	return kbr_open_await_running(open, kbr_file_patience(file, KBR_WAIT_NEVER));
}

/* The part of a write up to its append, which is repeated if the broker stops before that. */
static ssize_t kbr_open_write_now(struct kbr_open *open, struct kiocb *iocb, struct iov_iter *from,
				  struct kbr_write *write)
{
	size_t count = iov_iter_count(from);
	ssize_t ret;

	do {
		/* Q4: splice() has waited already, before it took the bytes from its pipe. */
		if (kbr_open_has_quotas(open) && !(iov_iter_is_bvec(from) && is_sync_kiocb(iocb))) {
			ret = kbr_open_wait_quota(open, KBR_QUOTA_PRODUCE, write->nowait);
			if (ret)
				return ret;
		}
		if (likely(!kbr_topic_gone(kbr_open_topic(open)))) {
			ret = kbr_open_lock(&open->writer.lock, write->at_once);
			if (ret)
				return ret;
			ret = kbr_open_write(open, from, write);
			mutex_unlock(&open->writer.lock);
			if (likely(ret >= 0))
				return ret;
			iov_iter_revert(from, count - iov_iter_count(from));
			if (write->held)
				ret = kbr_writer_wait_held(open, write);
			if (!ret)
				continue;
			if (ret != -ENODEV || !kbr_open_is_left(open))
				return ret;
		}
		ret = kbr_open_await_write(open, iocb);
	} while (!ret);
	return ret;
}

/* W14: an io_uring or aio write returns at once and completes when its acks arrive. O_DSYNC writes use a thread. */
static ssize_t kbr_open_write_async(struct kbr_open *open, struct kiocb *iocb,
				    struct iov_iter *from, struct kbr_write *write)
{
	struct kbr_async *async = kbr_async_alloc(open, iocb);
	ssize_t ret;

	if (!async) {
		kbr_open_fail_txn(open, -ENOMEM);
		return -ENOMEM;
	}
	write->settled = iocb->ki_filp->f_flags & O_NONBLOCK;
	ret = kbr_open_write_now(open, iocb, from, write);
	if (ret > 0 && write->part && !write->detached &&
	    (write->forwarded || READ_ONCE(open->writer.acks) == KBR_ACKS_ALL))
		return kbr_async_start(async, write, ret);
	if (ret > 0)
		kbr_write_count(write);
	kbr_write_end(write);
	kbr_async_put(async);
	return ret;
}

static ssize_t kbr_open_write_iter(struct kbr_open *open, struct kiocb *iocb, struct iov_iter *from)
{
	bool nonblock = iocb->ki_filp->f_flags & O_NONBLOCK;
	bool nowait = iocb->ki_flags & IOCB_NOWAIT;
	struct kbr_write write = { .nowait = nonblock || nowait, .at_once = nowait };
	ssize_t ret;
	int err;

	if (!is_sync_kiocb(iocb) && (!nonblock || READ_ONCE(open->writer.acks) == KBR_ACKS_ALL)) {
		if (!(iocb->ki_flags & IOCB_DSYNC))
			return kbr_open_write_async(open, iocb, from, &write);
		if (nowait)
			return kbr_open_await_running(open, KBR_WAIT_NEVER) ?: -EAGAIN;
	}
	/* W5: like a regular file, O_NONBLOCK waits for the disk, since some runtimes set the flag unasked. */
	write.settled = nonblock && !nowait && READ_ONCE(open->writer.acks) == KBR_ACKS_ALL;
	write.detached = write.nowait && !write.settled;
	ret = kbr_open_write_now(open, iocb, from, &write);
	/* S9: a broker that has just returned may know no leaders yet. */
	if (unlikely(ret == -EAGAIN) && write.settled &&
	    kbr_clock_mono_ms() < open->writer.patient_until &&
	    !kbr_open_poll_quota(open, KBR_QUOTA_PRODUCE)) {
		write = (struct kbr_write) { };
		ret = kbr_open_write_now(open, iocb, from, &write);
	}
	if (ret <= 0)
		return ret;
	err = kbr_writer_settle(open, &write, iocb->ki_flags & IOCB_DSYNC);
	kbr_write_end(&write);
	if (err)
		kbr_writer_drop_pending(open, &write);
	return err ?: ret;
}

/* D3, D5: write batch after batch. If one fails after the first, the next call reports that. */
static ssize_t kbr_open_write_pipe(struct kbr_open *open, struct kiocb *iocb, struct iov_iter *from)
{
	ssize_t ret, done = 0;

	do {
		ret = READ_ONCE(open->writer.broken) ?: kbr_open_write_iter(open, iocb, from);
		if (ret < 0) {
			kbr_open_fail_txn(open, kbr_writer_fail(&open->writer, ret));
			break;
		}
		done += ret;
		cond_resched();
	} while (iov_iter_count(from) && !signal_pending(current));
	return done ?: ret;
}

static ssize_t kbr_chardev_write_iter(struct kiocb *iocb, struct iov_iter *from)
{
	struct kbr_open *open = kbr_open_enter(iocb->ki_filp->private_data);
	ssize_t ret = 0;

	if (iov_iter_count(from))
		ret = open->writer.pipe ? kbr_open_write_pipe(open, iocb, from) :
					  kbr_open_write_iter(open, iocb, from);
	/* A queued write exits the open when it completes. */
	if (ret != -EIOCBQUEUED)
		kbr_open_exit(open);
	return ret;
}

static int kbr_open_sync(struct kbr_open *open, enum kbr_patience patience)
{
	struct kbr_writer *writer = &open->writer;
	struct kbr_write write = { .detached = true };
	int err = 0, lost;
	bool held;

	do {
		if (err || kbr_topic_gone(kbr_open_topic(open)))
			err = kbr_open_await_running(open, patience);
		if (err)
			return err;
		if (mutex_lock_interruptible(&writer->lock))
			return -ERESTARTSYS;
		writer->unsettled |= writer->lost;	/* S6: also a loss of acknowledged writes */
		lost = kbr_writer_check(open);
		err = kbr_lines_finish(open, &write);	/* L4 */
		mutex_unlock(&writer->lock);
		held = write.held && !lost;
		if (held)
			err = kbr_writer_wait_held(open, &write);
	} while (err ? err == -ENODEV && !lost && kbr_open_is_left(open) : held);
	kbr_write_end(&write);
	if (!err)
		err = kbr_writer_sync(open, true);
	/* A loss is reported only once, so it takes precedence over errors that restart the call. */
	return lost ?: err;
}

static int kbr_chardev_fsync(struct file *file, loff_t start, loff_t end, int datasync)
{
	struct kbr_open *open = file->private_data;
	int err;

	if (!(file->f_mode & FMODE_WRITE))
		return kbr_open_group(open) ? kbr_open_ioctl(file, KBROKER_IOC_COMMIT, 0) : 0;
	err = kbr_open_sync(kbr_open_enter(open), kbr_file_patience(file, KBR_WAIT_RESTART));
	kbr_open_exit(open);
	return kbr_writer_fail(&open->writer, READ_ONCE(open->writer.broken) ?: err);
}

/* Q5: remove from @mask the events that the caller's quotas forbid now. */
static __poll_t kbr_open_limit_poll(struct kbr_open *open, __poll_t mask)
{
	if ((mask & EPOLLIN) && kbr_open_poll_quota(open, KBR_QUOTA_FETCH))
		mask &= ~(EPOLLIN | EPOLLRDNORM);
	if ((open->handle.mode & FMODE_WRITE) && kbr_open_poll_quota(open, KBR_QUOTA_PRODUCE))
		mask &= ~(EPOLLOUT | EPOLLWRNORM);
	return mask;
}

/* W13, S2: adjust the events @mask of an open whose topic or broker has ended, or is about to. */
static noinline __poll_t kbr_open_poll_end(struct kbr_open *open, __poll_t mask)
{
	bool read = open->reader.ends && kbr_snapshot_is_read(open);

	if (kbr_topic_gone(kbr_open_topic(open)))
		mask |= open->handle.mode & FMODE_WRITE ? EPOLLHUP | EPOLLERR : EPOLLHUP;
	return kbr_open_poll_left(open, mask, read ? EPOLLIN | EPOLLRDNORM : 0);
}

static __poll_t kbr_chardev_poll(struct file *file, poll_table *wait)
{
	struct kbr_open *open = kbr_open_enter(file->private_data);
	struct kbr_broker *broker = kbr_open_topic(open)->broker;
	__poll_t mask = 0;

	kbr_poll_wait(file, &open->wait, wait);
	if (file->f_mode & FMODE_READ) {
		kbr_relay_poll(open, &open->readable, kbr_open_wait_queue(open));
		kbr_member_look(open);
		kbr_reader_look(open);
		if (kbr_reader_ready(open))
			mask |= EPOLLIN | EPOLLRDNORM;
	}
	if (file->f_mode & FMODE_WRITE) {
		kbr_relay_poll(open, &open->writable, &broker->unsynced_wait);
		if (kbr_broker_has_room(broker) && kbr_forward_has_room(broker) &&
		    kbr_writer_can_commit(open))
			mask |= EPOLLOUT | EPOLLWRNORM;
	}
	if (kbr_open_has_quotas(open))
		mask = kbr_open_limit_poll(open, mask);
	/* G24: the member may still have unprocessed records from its last read, whatever its quota is. */
	if (kbr_open_group(open) && READ_ONCE(kbr_open_group(open)->member.lent))
		mask |= EPOLLIN | EPOLLRDNORM;
	if (kbr_open_is_left(open))
		mask = kbr_open_poll_end(open, mask);
	kbr_open_exit(open);
	return mask;
}

/* P4: return the end offset for this open's isolation level. */
static s64 kbr_open_bounds_end(const struct kbr_open *open, const struct kbr_remote_bounds *bounds)
{
	return READ_ONCE(open->handle.uncommitted) ? bounds->hw : bounds->stable;
}

/* P3, P4: return the target offset of a seek on a partition, or an error. */
static loff_t kbr_open_seek_target(const struct kbr_open *open, loff_t offset, int whence)
{
	struct kbr_remote_bounds bounds;
	int err;

	if (whence == SEEK_END ? offset : offset < 0)
		return -EINVAL;
	err = kbr_reader_get_bounds(open->part, &bounds);
	if (err)
		return err;
	if (whence == SEEK_END)
		return kbr_open_bounds_end(open, &bounds);
	return clamp_t(loff_t, offset, bounds.start, bounds.hw);
}

/* A4: seek all partitions to their start or end. */
static loff_t kbr_open_seek_all(struct kbr_open *open, int whence)
{
	struct kbr_remote_bounds bounds;
	struct kbr_partition *part;
	unsigned int i;
	int err;

	err = kbr_reader_grow(open);
	if (err)
		return err;
	for (i = 0; i < kbr_reader_cursors(open)->count; i++) {
		part = kbr_open_partition(open, i);
		if (whence == SEEK_SET && !kbr_replica_knows_bounds(part)) {
			kbr_reader_seek(open, i, -1);
			continue;
		}
		err = kbr_reader_get_bounds(part, &bounds);
		if (err)
			return err;
		kbr_reader_seek(open, i, whence == SEEK_END ? kbr_open_bounds_end(open, &bounds) :
							      kbr_log_floor(&part->log));
	}
	return 0;
}

static loff_t kbr_open_seek(struct kbr_open *open, loff_t offset, int whence)
{
	loff_t ret = kbr_open_await(open, KBR_WAIT_RESTART);

	if (ret && ret != -ENODATA)
		return ret;
	if (open->part) {
		ret = kbr_open_seek_target(open, offset, whence);
		if (ret < 0)
			return ret;
	}
	if (mutex_lock_interruptible(&open->reader.lock))
		return -ERESTARTSYS;
	if (open->part) {
		kbr_reader_seek(open, 0, ret);
		ret = kbr_reader_skip_gap(open);
	} else if (kbr_open_group(open)) {
		ret = -ESPIPE;	/* the open joined a group meanwhile */
	} else {
		ret = kbr_open_seek_all(open, whence);
	}
	mutex_unlock(&open->reader.lock);
	return ret;
}

static loff_t kbr_chardev_llseek(struct file *file, loff_t offset, int whence)
{
	struct kbr_open *open = file->private_data;
	loff_t ret;
	long err;

	/* P5a: many programs seek before they append, and give up if that fails. */
	if (!(file->f_mode & FMODE_READ) && whence <= SEEK_END)
		return offset ? -ESPIPE : 0;
	if (whence == SEEK_CUR || kbr_open_group(open) || open->reader.ends)
		return -ESPIPE;
	if (whence != SEEK_SET && whence != SEEK_END)
		return -EINVAL;
	if (open->handle.partition < 0 && offset)
		return -EINVAL;
	kbr_open_enter(open);
	do {
		ret = kbr_open_seek(open, offset, whence);
		err = min(ret, 0LL);
	} while (err && kbr_open_again(open, &err));
	kbr_open_exit(open);
	return err ?: ret;
}

static const struct file_operations kbr_chardev_fops = {
	.owner		= THIS_MODULE,
	.open		= kbr_chardev_open,
	.flush		= kbr_chardev_flush,
	.release	= kbr_chardev_release,
	.read_iter	= kbr_chardev_read_iter,
	.write_iter	= kbr_chardev_write_iter,
	.fsync		= kbr_chardev_fsync,
	.poll		= kbr_chardev_poll,
	.llseek		= kbr_chardev_llseek,
	.unlocked_ioctl	= kbr_open_ioctl,
	.compat_ioctl	= compat_ptr_ioctl,
	.splice_read	= kbr_open_splice_read,
	.splice_write	= kbr_open_splice_write,
};

/* N9: register the configured major number, or any free number if that fails. */
static int kbr_chardev_take_major(dev_t *devt)
{
	int refused = -EINVAL, err;

	*devt = MKDEV(kbr_chardev_major, 0);
	if (kbr_chardev_major && kbr_chardev_major < CHRDEV_MAJOR_MAX)
		refused = register_chrdev_region(*devt, KBR_CHARDEV_MINORS, "kbroker");
	if (!refused)
		return 0;
	err = alloc_chrdev_region(devt, 0, KBR_CHARDEV_MINORS, "kbroker");
	if (!err && kbr_chardev_major)
		pr_warn("cannot use major number %u (%d); using %u instead, so update the device rules of containers\n",
			kbr_chardev_major, refused, MAJOR(*devt));
	return err;
}

int kbr_chardev_init(void)
{
	dev_t devt;
	int err;

	err = kbr_async_init();
	if (err)
		return err;
	err = kbr_devtxns_init();
	if (err)
		goto out_async;
	err = kbr_reopen_init();
	if (err)
		goto out_txns;
	err = kbr_chardev_take_major(&devt);
	if (err)
		goto out_reopen;
	kbr_devnode_devt = devt;
	cdev_init(&kbr_chardev, &kbr_chardev_fops);
	kbr_chardev.owner = THIS_MODULE;
	err = cdev_add(&kbr_chardev, devt, KBR_CHARDEV_MINORS);
	if (err)
		goto out_region;
	return 0;

out_region:
	unregister_chrdev_region(devt, KBR_CHARDEV_MINORS);
out_reopen:
	kbr_reopen_exit();
out_txns:
	kbr_devtxns_exit();
out_async:
	kbr_async_exit();
	return err;
}

void kbr_chardev_exit(void)
{
	cdev_del(&kbr_chardev);
	unregister_chrdev_region(kbr_devnode_devt, KBR_CHARDEV_MINORS);
	kbr_reopen_exit();
	kbr_devtxns_exit();
	kbr_async_exit();
}
