// SPDX-License-Identifier: GPL-2.0-only
/*
 * The character devices: device numbers, open, close and the other file
 * operations. Only this file, splice.c, queue.c, quota.c and reopen.c wait.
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
#include "chardev/chardev.h"
#include "chardev/open.h"
#include "fs/kbrokerfs.h"
#include "kbr_compat.h"

#define KBR_CHARDEV_MINORS	(MINORMASK + 1)

static struct cdev kbr_chardev;

static unsigned int kbr_chardev_major;
module_param_named(major, kbr_chardev_major, uint, 0444);
MODULE_PARM_DESC(major, "major number of the devices; 0, the default, takes any free one");

/* Return the address of the file's open, which reopen.c may replace. */
static struct kbr_open **kbr_chardev_slot(struct file *file)
{
	return (struct kbr_open **)&file->private_data;
}

void kbr_open_free(struct kbr_open *open)
{
	kbr_open_destroy_reader(open);
	kbr_open_destroy_writer(open);
	kfree(open);
}

/* N7, N8: the VFS has checked the node's mode; check the topic's permissions here. */
static int kbr_open_check_access(const struct kbr_topic *topic, const struct file *file, fmode_t mode)
{
	unsigned int what = 0;

	if (mode & FMODE_READ)
		what |= KBR_MAY_CONSUME;
	if (mode & FMODE_WRITE)
		what |= KBR_MAY_PRODUCE;
	return kbr_process_use_topic(file->f_cred, topic, what);
}

static int kbr_open_join(struct kbr_open *open, struct kbr_devnode *node, struct file *file)
{
	const struct kbr_str name = { .at = node->group->name, .len = node->group->len };
	int err;

	if (!kbr_process_may_group(file->f_cred, node->topic->broker, &name))
		return -EACCES;
	err = node->group->queue ? kbr_jobs_open(open, node->group, file) : kbr_member_join(open, node->group, &name);
	if (!err)
		node->group = NULL;	/* the open owns the reference now */
	return err;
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
	      kbr_open_check_access(node.topic, file, mode);
	if (err)
		goto out_put;

	err = -ENOMEM;
	open = kzalloc(sizeof(*open), GFP_KERNEL_ACCOUNT);
	if (!open)
		goto out_put;
	if (node.partition >= 0)
		open->part = kbr_topic_partition(node.topic, node.partition);
	kbr_open_init_writer(open);
	kbr_open_init_quota(open);
	if (kbr_open_init_reader(open)) {
		kbr_open_free(open);
		goto out_put;
	}
	err = kbr_handle_add(&open->handle, node.topic, node.partition, mode);
	if (err) {
		kbr_open_free(open);
		goto out_put;
	}
	if (node.group)
		err = kbr_open_join(open, &node, file);
	else if (ours && (inode->i_ino & KBR_DEVNODE_NOW_INO))
		err = kbr_snapshot_open(open);
	if (err) {
		kbr_handle_del(&open->handle);
		kbr_open_free(open);
		goto out_put;
	}
	file->private_data = open;
	/* P5: the open keeps its own position, which lseek() moves; f_pos is not used. */
	file->f_mode &= ~(FMODE_PREAD | FMODE_PWRITE);
	file->f_mode |= FMODE_STREAM;
	if (!open->queue)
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
	/* N13: an open that a restart interrupts begins anew. */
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

/*
 * Runs at each close(). L6: a process that a signal killed only records its pid, without the lock, which another
 * process may hold while it sleeps; the writer's next user drops the unfinished line. L5: the last close makes the
 * unfinished line a record, unless a running call or a passed descriptor still holds the file; release() then does.
 */
static int kbr_chardev_flush(struct file *file, fl_owner_t id)
{
	struct kbr_open *open = kbr_open_current(file);
	int err;

	if ((current->flags & PF_EXITING) && (current->exit_code & 0x7f)) {
		WRITE_ONCE(open->writer.killed_tgid, task_tgid_nr(current));
		kbr_open_fail_txn(open, -EINTR);
		return 0;
	}
	if (!(file->f_mode & FMODE_WRITE) || file_count(file) > 1 || !READ_ONCE(open->writer.pending))
		return 0;
	if (!kbr_topic_gone(kbr_open_topic(open))) {
		err = kbr_writer_close(open);
		/* The line remains only if the broker has begun to stop; retry after its restart. */
		if (!READ_ONCE(open->writer.pending))
			return err;
	}
	kbr_open_reopen(kbr_chardev_slot(file), true);
	open = kbr_open_current(file);
	err = kbr_writer_close(open);
	/* After a failure, release() must not store the line. */
	WRITE_ONCE(open->writer.pending, 0);
	return err;
}

static int kbr_chardev_release(struct inode *inode, struct file *file)
{
	struct kbr_open *open = kbr_open_current(file), *former;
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
	for (; open; open = former) {
		former = open->former;
		kbr_open_end_quota(open);
		kbr_reader_forget_remote(open);
		kbr_handle_del(&open->handle);
		if (kbr_open_group(open))
			kbr_member_leave(open);
		kbr_open_free(open);
	}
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
		return kbr_snapshot_eof(open);
	if (kbr_cluster_is_outcast(topic->broker))
		return -ENOTRECOVERABLE;
	ret = kbr_open_lock(&open->reader.lock, nowait);
	if (ret)
		return ret;
	if (kbr_open_group(open)) {
		ret = kbr_member_enter(open, again ? KBR_DEVGROUP_AGAIN : KBR_DEVGROUP_READ);
		if (!ret) {
			ret = kbr_open_read(open, to);
			kbr_member_exit(open);
		}
	} else {
		ret = kbr_open_read(open, to);
	}
	mutex_unlock(&open->reader.lock);
	if (likely(ret > 0))
		return ret;
	if (ret == -ENODATA || (ret == -ENODEV && kbr_topic_gone(topic)) ||
	    (!ret && unlikely(open->reader.ends) && kbr_snapshot_is_read(open)))
		return kbr_snapshot_eof(open);
	if (ret == -EINTR)
		return -ERESTARTSYS;
	return ret ?: -EAGAIN;
}

static ssize_t kbr_chardev_read_iter(struct kiocb *iocb, struct iov_iter *to)
{
	struct kbr_open *open = kbr_open_current(iocb->ki_filp);
	bool nowait = iocb->ki_flags & IOCB_NOWAIT;
	bool nonblock = nowait || (iocb->ki_filp->f_flags & O_NONBLOCK);
	bool again = false;
	ssize_t ret;

	if (!iov_iter_count(to))
		return 0;
	for (;; again = true) {
		ret = kbr_open_try_read(open, to, nowait, again);
		if (ret != -EAGAIN || nonblock)
			return ret;
		if (kbr_open_has_quotas(open) && kbr_open_wait_quota(open, KBR_QUOTA_FETCH, false))
			return -ERESTARTSYS;
		/* F4: a ready batch may hold no record for this reader, so the loop can repeat without sleeping. */
		if (signal_pending(current))
			return -ERESTARTSYS;
		cond_resched();
		if (wait_event_interruptible(*kbr_open_wait_queue(open), kbr_reader_ready(open)))
			return -ERESTARTSYS;
	}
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
			return ret;
		}
	}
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

/* W14: an io_uring or aio write returns at once and completes when its acks arrive. O_DSYNC writes use a thread. */
static ssize_t kbr_open_write_async(struct kbr_open *open, struct kiocb *iocb,
				    struct iov_iter *from, bool nowait, bool nonblock)
{
	struct kbr_write write = { .nowait = nowait || nonblock, .at_once = nowait, .settled = nonblock };
	struct kbr_async *async;
	ssize_t ret;

	async = kbr_async_alloc(open, iocb);
	if (!async) {
		kbr_open_fail_txn(open, -ENOMEM);
		return -ENOMEM;
	}
	ret = kbr_open_lock(&open->writer.lock, nowait);
	if (ret)
		goto out_free;
	ret = kbr_open_write(open, from, &write);
	mutex_unlock(&open->writer.lock);
	if (ret > 0 && write.part && !write.detached &&
	    (write.forwarded || READ_ONCE(open->writer.acks) == KBR_ACKS_ALL))
		return kbr_async_start(async, &write, ret);
	if (ret > 0)
		kbr_write_count(&write);
	kbr_write_end(&write);
out_free:
	kbr_async_put(async);
	return ret;
}

static ssize_t kbr_chardev_write_iter(struct kiocb *iocb, struct iov_iter *from)
{
	bool nonblock = iocb->ki_filp->f_flags & O_NONBLOCK;
	bool nowait = iocb->ki_flags & IOCB_NOWAIT;
	bool patient = !nowait && (is_sync_kiocb(iocb) ? kbr_file_is_patient(iocb->ki_filp) : !nonblock);
	size_t count = iov_iter_count(from);
	struct kbr_write write = { };
	struct kbr_open *open;
	ssize_t ret;
	int err;

	if (!count)
		return 0;
again:
	open = kbr_open_current(iocb->ki_filp);
	if (unlikely(kbr_topic_gone(kbr_open_topic(open)))) {
		if (READ_ONCE(open->writer.txn_member.txn)) {
			kbr_open_fail_txn(open, -ECANCELED);
			return -ECANCELED;	/* T8a */
		}
		err = kbr_open_reopen(kbr_chardev_slot(iocb->ki_filp), patient);
		if (err)
			return err;
		open = kbr_open_current(iocb->ki_filp);
	}
	/* Q4: splice() has waited already, before it took the bytes from its pipe. */
	if (kbr_open_has_quotas(open) && !(iov_iter_is_bvec(from) && is_sync_kiocb(iocb))) {
		err = kbr_open_wait_quota(open, KBR_QUOTA_PRODUCE, nonblock || nowait);
		if (err)
			return err;
		if (kbr_topic_gone(kbr_open_topic(open)))
			goto again;
	}
	/* After a broker restart, block: a poller still watches the old broker, and would not be woken to retry. */
	if (unlikely(open->former))
		nonblock = false;
	if (!is_sync_kiocb(iocb) && (!nonblock || READ_ONCE(open->writer.acks) == KBR_ACKS_ALL)) {
		if (!(iocb->ki_flags & IOCB_DSYNC))
			return kbr_open_write_async(open, iocb, from, nowait, nonblock);
		if (nowait)
			return -EAGAIN;
	}
	/* W5: like a regular file, O_NONBLOCK waits for the disk, since some runtimes set the flag unasked. */
	write.nowait = nonblock || nowait;
	write.at_once = nowait;
	write.settled = nonblock && !nowait && READ_ONCE(open->writer.acks) == KBR_ACKS_ALL;
	write.detached = write.nowait && !write.settled;
	ret = kbr_open_lock(&open->writer.lock, nowait);
	if (ret)
		return ret;
	ret = kbr_open_write(open, from, &write);
	mutex_unlock(&open->writer.lock);
	if (unlikely(ret == -ENODEV) && (patient || !write.nowait) && kbr_open_is_left(open)) {
		/* The broker stopped before the append, so repeat the write after its restart. */
		iov_iter_revert(from, count - iov_iter_count(from));
		err = kbr_open_reopen(kbr_chardev_slot(iocb->ki_filp), true);
		if (err)
			return err;
		goto again;
	}
	if (ret <= 0)
		return ret;
	err = kbr_writer_settle(open, &write, iocb->ki_flags & IOCB_DSYNC);
	kbr_write_end(&write);
	if (err) {
		kbr_writer_drop_pending(kbr_open_current(iocb->ki_filp), &write);
		return err;
	}
	return ret;
}

static int kbr_chardev_fsync(struct file *file, loff_t start, loff_t end, int datasync)
{
	struct kbr_open *open = kbr_open_current(file);
	struct kbr_writer *writer = &open->writer;
	struct kbr_write write = { };
	int err, lost;

	if (kbr_open_group(open))
		return kbr_member_commit(open);
	if (!(file->f_mode & FMODE_WRITE))
		return 0;
	if (kbr_topic_gone(kbr_open_topic(open))) {
reopen:
		err = kbr_open_reopen(kbr_chardev_slot(file), kbr_file_is_patient(file));
		if (err)
			return err;
		open = kbr_open_current(file);
		writer = &open->writer;
	}
	if (mutex_lock_interruptible(&writer->lock))
		return -ERESTARTSYS;
	lost = kbr_writer_check(open);
	err = kbr_lines_finish(open, &write);	/* L4 */
	mutex_unlock(&writer->lock);
	if (unlikely(err == -ENODEV) && !lost && kbr_open_is_left(open))
		goto reopen;	/* The broker stopped before the append. */
	kbr_write_end(&write);
	if (!err)
		err = kbr_writer_sync(open);
	/* A loss is reported only once, so it takes precedence over errors that restart the call. */
	return lost ?: err;
}

/* Q5: remove from @mask the events that the caller's quotas forbid now. */
static __poll_t kbr_open_limit_poll(struct kbr_open *open, __poll_t mask)
{
	if ((mask & EPOLLIN) && kbr_open_poll_quota(open, KBR_QUOTA_FETCH))
		mask &= ~(EPOLLIN | EPOLLRDNORM);
	if (!(open->handle.mode & FMODE_WRITE))
		return mask;
	if (kbr_open_poll_quota(open, KBR_QUOTA_PRODUCE))
		return mask & ~(EPOLLOUT | EPOLLWRNORM);
	/* The caller may have got EAGAIN, and epoll gets no wake-up from a restarted broker; so use a timer. */
	if (open->former && !(mask & EPOLLOUT))
		kbr_open_remind(open, 0);
	return mask;
}

static __poll_t kbr_chardev_poll(struct file *file, poll_table *wait)
{
	struct kbr_broker *broker;
	struct kbr_open *open;
	__poll_t mask = 0;

	/* If the broker has restarted, poll the new instance. */
	kbr_open_reopen(kbr_chardev_slot(file), false);
	open = kbr_open_current(file);
	broker = kbr_open_topic(open)->broker;
	if (file->f_mode & FMODE_READ) {
		kbr_poll_wait(file, kbr_open_wait_queue(open), wait);
		kbr_member_look(open);
		kbr_reader_look(open);
		if (kbr_reader_ready(open))
			mask |= EPOLLIN | EPOLLRDNORM;
	}
	if (file->f_mode & FMODE_WRITE) {
		kbr_poll_wait(file, &broker->unsynced_wait, wait);
		if (kbr_broker_has_room(broker) && kbr_forward_has_room(broker) &&
		    kbr_writer_can_commit(open))
			mask |= EPOLLOUT | EPOLLWRNORM;
	}
	if (kbr_open_has_quotas(open))
		mask = kbr_open_limit_poll(open, mask);
	/* G24: the member may still have unprocessed records from its last read, whatever its quota is. */
	if (kbr_open_group(open) && READ_ONCE(kbr_open_group(open)->member.lent))
		mask |= EPOLLIN | EPOLLRDNORM;
	if (kbr_topic_gone(kbr_open_topic(open))) {
		mask |= EPOLLHUP;
		if (file->f_mode & FMODE_WRITE)
			mask |= EPOLLERR;
	}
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
							      kbr_log_start(&part->log));
	}
	return 0;
}

static loff_t kbr_chardev_llseek(struct file *file, loff_t offset, int whence)
{
	struct kbr_open *open = kbr_open_current(file);
	loff_t ret;

	/* P5a: many programs seek before they append, and give up if that fails. */
	if (!(file->f_mode & FMODE_READ) && whence <= SEEK_END)
		return offset ? -ESPIPE : 0;
	if (whence == SEEK_CUR || kbr_open_group(open) || open->reader.ends)
		return -ESPIPE;
	if (whence != SEEK_SET && whence != SEEK_END)
		return -EINVAL;
	if (!open->part && offset)
		return -EINVAL;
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

struct kbr_open *kbr_open_of(struct file *file)
{
	return file->f_op == &kbr_chardev_fops ? READ_ONCE(*kbr_chardev_slot(file)) : NULL;
}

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
		pr_warn("cannot use major number %u (%d); using %u, which the device rules of containers must name\n",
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
	err = kbr_chardev_take_major(&devt);
	if (err)
		goto out_txns;
	kbr_devnode_devt = devt;
	cdev_init(&kbr_chardev, &kbr_chardev_fops);
	kbr_chardev.owner = THIS_MODULE;
	err = cdev_add(&kbr_chardev, devt, KBR_CHARDEV_MINORS);
	if (err)
		goto out_region;
	return 0;

out_region:
	unregister_chrdev_region(devt, KBR_CHARDEV_MINORS);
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
	kbr_devtxns_exit();
	kbr_async_exit();
}
