// SPDX-License-Identifier: GPL-2.0-only
/*
 * The file operations of a queue's node: J1 to J17 of the ABI. Such an open is a worker
 * (share/worker.h). Of its reader it uses only the lock, and the count of bytes of a line.
 */
#include <linux/module.h>
#include <linux/slab.h>
#include <linux/uaccess.h>

#include "broker/mode.h"
#include "chardev/open.h"
#include "share/worker.h"

/**
 * struct kbr_open_queue - the part of an open that is a worker
 * @worker: it, as the queue knows it (reader lock)
 * @node: a reference
 * @explicit: KBROKER_WORKER_EXPLICIT (reader lock; READ_ONCE)
 */
struct kbr_open_queue {
	struct kbr_worker worker;
	struct kbr_devnode_group *node;
	bool explicit;
};

static bool kbr_open_is_admin(const struct kbr_open *open, const struct cred *cred)
{
	return kbr_access_is_root(cred) || uid_eq(cred->fsuid, READ_ONCE(kbr_open_topic(open)->broker->uid));
}

static ssize_t kbr_jobs_copy_line(struct kbr_open *open, struct iov_iter *to)
{
	struct kbr_worker *worker = &open->queue->worker;
	const struct kbr_record *rec = &worker->next.rec;
	size_t left = rec->value_len - open->reader.done;
	size_t n = left ? copy_to_iter(rec->value + open->reader.done, left, to) : 0;

	if (n == left && copy_to_iter("\n", 1, to)) {
		open->reader.done = 0;
		kbr_worker_advance(worker);
		return n + 1;
	}
	open->reader.done += n;
	return n ?: -EFAULT;
}

static ssize_t kbr_jobs_copy_records(struct kbr_worker *worker, struct iov_iter *to)
{
	const struct kbr_job *job = &worker->next;
	size_t done = 0, gap = 0;
	ssize_t ret;

	do {
		ret = kbr_record_copy(&job->rec, job->partition, job->leader_epoch,
				      (u32)job->attempt << KBROKER_RECORD_ATTEMPT_SHIFT, to);
		if (ret < 0)
			break;
		kbr_worker_advance(worker);
		done += gap + ret;
		gap = ALIGN(done, KBROKER_JOB_ALIGN) - done;
	} while (worker->read < worker->count && iov_iter_zero(gap, to) == gap);
	return done ?: ret;
}

/* Return: as kbr_open_try_read(); -EDQUOT the caller must wait for its quota. */
static ssize_t kbr_jobs_try_read(struct kbr_open *open, struct iov_iter *to)
{
	struct kbr_worker *worker = &open->queue->worker;
	bool limited = kbr_open_has_quotas(open), lines;
	ssize_t ret = 0;

	if (mutex_lock_interruptible(&open->reader.lock))
		return -ERESTARTSYS;
	lines = open->handle.format == KBROKER_FORMAT_LINES;
	/* A line that was begun is finished, or a script would take half a job for a whole one. */
	if (kbr_queue_gone(worker->queue) && !open->reader.done)
		ret = -ENODEV;
	else if (limited && kbr_open_poll_quota(open, KBR_QUOTA_FETCH))
		ret = -EDQUOT;
	if (!ret && worker->read == worker->count)
		ret = kbr_worker_take(worker, lines ? 0 : iov_iter_count(to), !open->queue->explicit);
	else if (!open->queue->explicit)
		kbr_worker_accept(worker);
	if (!ret)
		ret = lines ? kbr_jobs_copy_line(open, to) : kbr_jobs_copy_records(worker, to);
	mutex_unlock(&open->reader.lock);
	if (limited && ret > 0)
		kbr_open_charge(open, KBR_QUOTA_FETCH, ret);
	return ret == -ENODEV ? 0 : ret;
}

static ssize_t kbr_jobs_read_iter(struct kiocb *iocb, struct iov_iter *to)
{
	bool nonblock = (iocb->ki_flags & IOCB_NOWAIT) || (iocb->ki_filp->f_flags & O_NONBLOCK);
	struct kbr_open *open = iocb->ki_filp->private_data;
	struct kbr_queue *queue = open->queue->worker.queue;
	bool slept = false;
	ssize_t ret = 0;
	int seen;

	while (iov_iter_count(to)) {
		seen = atomic_read_acquire(&queue->news);
		ret = ret ?: kbr_jobs_try_read(open, to);
		/* A wake-up is for one worker, which passes it on if there are more jobs. */
		if (slept && ret != -EAGAIN)
			kbr_worker_pass(&open->queue->worker);
		slept = ret == -EAGAIN;
		if (ret != -EAGAIN && ret != -EDQUOT)
			break;
		if (nonblock)
			return -EAGAIN;
		if (signal_pending(current))
			return -ERESTARTSYS;
		if (slept)
			ret = wait_event_interruptible_exclusive(queue->jobs, atomic_read(&queue->news) != seen ||
								 kbr_queue_gone(queue));
		else
			ret = kbr_open_wait_quota(open, KBR_QUOTA_FETCH, false);
	}
	return ret;
}

static __poll_t kbr_jobs_poll(struct file *file, poll_table *wait)
{
	struct kbr_open *open = file->private_data;
	struct kbr_worker *worker = &open->queue->worker;
	u32 count;

	kbr_poll_wait(file, &worker->queue->jobs, wait);
	if (kbr_queue_gone(worker->queue))
		return EPOLLIN | EPOLLRDNORM | EPOLLHUP;
	count = READ_ONCE(worker->count);
	if (READ_ONCE(worker->read) == count &&
	    ((READ_ONCE(open->queue->explicit) && count == READ_ONCE(worker->room)) || !kbr_worker_ready(worker)))
		return 0;
	return kbr_open_has_quotas(open) && kbr_open_poll_quota(open, KBR_QUOTA_FETCH) ? 0 : EPOLLIN | EPOLLRDNORM;
}

static long kbr_jobs_set_format(struct kbr_open *open, u32 __user *arg)
{
	u32 format;

	if (get_user(format, arg))
		return -EFAULT;
	if (format > KBROKER_FORMAT_RECORD)
		return -EINVAL;
	if (format != open->handle.format && open->queue->worker.count)
		return -EBUSY;
	WRITE_ONCE(open->handle.format, format);
	return 0;
}

static long kbr_jobs_set_mode(struct kbr_open *open, void __user *arg)
{
	struct kbroker_worker_mode mode;
	int err;

	if (copy_from_user(&mode, arg, sizeof(mode)))
		return -EFAULT;
	if (!mode.jobs || mode.jobs > KBROKER_WORKER_JOBS_MAX || (mode.flags & ~KBROKER_WORKER_EXPLICIT))
		return -EINVAL;
	err = kbr_worker_resize(&open->queue->worker, mode.jobs);
	if (!err)
		WRITE_ONCE(open->queue->explicit, !!mode.flags);
	return err;
}

static long kbr_jobs_set_time(struct kbr_worker *worker, u64 __user *arg)
{
	u64 ms;

	if (get_user(ms, arg))
		return -EFAULT;
	if (ms > INT_MAX)
		return -EINVAL;
	worker->lock_ms = ms;
	return 0;
}

static long kbr_jobs_next(struct kbr_open *open, void __user *arg)
{
	const struct kbr_worker *worker = &open->queue->worker;
	struct kbroker_next next = { .partition = -1 };
	size_t size = worker->next.rec.value_len + 1 - open->reader.done;
	u32 headers_len;

	if (worker->read < worker->count) {
		if (open->handle.format == KBROKER_FORMAT_RECORD &&
		    kbr_record_user_size(&worker->next.rec, &size, &headers_len))
			return -EBADMSG;
		next.partition = worker->next.partition;
		next.offset = worker->next.rec.offset;
		next.size = size;
	}
	return copy_to_user(arg, &next, sizeof(next)) ? -EFAULT : 0;
}

static long kbr_jobs_ack(struct file *file, void __user *arg)
{
	struct kbr_open *open = file->private_data;
	struct kbr_worker *worker = &open->queue->worker;
	bool full = open->queue->explicit && worker->count == worker->room;
	struct kbroker_ack ack;
	int err;

	if (copy_from_user(&ack, arg, sizeof(ack)))
		return -EFAULT;
	if (ack.flags || ack.type < KBROKER_ACK_ACCEPT || ack.type > KBROKER_ACK_REDRIVE ||
	    ack.delay_ms > (ack.type == KBROKER_ACK_RELEASE ? KBROKER_ACK_DELAY_MS_MAX : 0))
		return -EINVAL;
	if (ack.type == KBROKER_ACK_REDRIVE && !kbr_open_is_admin(open, current_cred()))
		return -EACCES;
	err = kbr_worker_ack(worker, &ack);
	/* poll() may report it as readable again. */
	if (full && wq_has_sleeper(&worker->queue->jobs))
		kbr_worker_pass(worker);
	return err;
}

static long kbr_jobs_ioctl_locked(struct file *file, unsigned int cmd, void __user *arg)
{
	struct kbr_open *open = file->private_data;
	struct kbr_worker *worker = &open->queue->worker;

	switch (cmd) {
	case KBROKER_IOC_SET_FORMAT:
		return kbr_jobs_set_format(open, arg);
	case KBROKER_IOC_SET_WORKER:
		return kbr_jobs_set_mode(open, arg);
	case KBROKER_IOC_SET_MAX_POLL:
		return kbr_jobs_set_time(worker, arg);
	case KBROKER_IOC_NEXT:
		return kbr_jobs_next(open, arg);
	case KBROKER_IOC_ACK:
		return kbr_jobs_ack(file, arg);
	case KBROKER_IOC_COMMIT:
		if (!open->queue->explicit)
			kbr_worker_accept(worker);
		return kbr_worker_sync(worker);
	default:
		return -ENOTTY;
	}
}

static long kbr_jobs_ioctl(struct file *file, unsigned int cmd, unsigned long arg)
{
	struct kbr_open *open = file->private_data;
	long ret;

	if (cmd == KBROKER_IOC_GET_INFO)
		return kbr_open_ioctl(file, cmd, arg);
	if (mutex_lock_interruptible(&open->reader.lock))
		return -ERESTARTSYS;
	ret = kbr_jobs_ioctl_locked(file, cmd, (void __user *)arg);
	mutex_unlock(&open->reader.lock);
	return ret;
}

static int kbr_jobs_fsync(struct file *file, loff_t start, loff_t end, int datasync)
{
	return kbr_jobs_ioctl(file, KBROKER_IOC_COMMIT, 0);
}

static int kbr_jobs_release(struct inode *inode, struct file *file)
{
	struct kbr_open *open = file->private_data;

	kbr_open_end_quota(open);
	kbr_worker_close(&open->queue->worker);
	kbr_devnode_put_group(open->queue->node);
	kfree(open->queue);
	kbr_handle_del(&open->handle);
	kbr_open_free(open);
	return 0;
}

static const struct file_operations kbr_jobs_fops = {
	.owner		= THIS_MODULE,
	.release	= kbr_jobs_release,
	.read_iter	= kbr_jobs_read_iter,
	.fsync		= kbr_jobs_fsync,
	.poll		= kbr_jobs_poll,
	.unlocked_ioctl	= kbr_jobs_ioctl,
	.compat_ioctl	= compat_ptr_ioctl,
};

wait_queue_head_t *kbr_jobs_wait_queue(struct kbr_open *open)
{
	return &open->queue->worker.queue->jobs;
}

/**
 * kbr_jobs_open() - make a new open a worker
 * @open: the open
 * @node: the queue's node, whose reference is taken over on success
 * @file: gets the operations of a queue
 *
 * Return: 0; -ENXIO; as kbr_worker_open().
 */
int kbr_jobs_open(struct kbr_open *open, struct kbr_devnode_group *node, struct file *file)
{
	const struct kbr_str name = { .at = node->name, .len = node->len };
	struct kbr_open_queue *queue;
	int err;

	queue = kzalloc(sizeof(*queue), GFP_KERNEL_ACCOUNT);
	if (!queue)
		return -ENOMEM;
	err = kbr_worker_open(&queue->worker, node->topic, &name, kbr_open_is_admin(open, file->f_cred));
	if (err) {
		kfree(queue);
		return err == -ENODEV ? -ENXIO : err;
	}
	queue->node = node;
	open->queue = queue;
	WRITE_ONCE(open->handle.worker, true);
	/* Both tables hold the same module. */
	file->f_op = &kbr_jobs_fops;
	return 0;
}
