// SPDX-License-Identifier: GPL-2.0-only
/*
 * The file operations of a queue's node: J1 to J20 of the ABI. Such an open is a worker
 * (share/worker.h). Of its reader it uses only the lock, and the count of bytes of a line.
 */
#include <linux/module.h>
#include <linux/seq_file.h>
#include <linux/slab.h>
#include <linux/uaccess.h>

#include "auth/access.h"
#include "broker/mode.h"
#include "broker/cluster.h"
#include "chardev/ioctl.h"
#include "chardev/pause.h"
#include "chardev/queue.h"
#include "chardev/queue_worker.h"
#include "chardev/quota.h"
#include "chardev/record.h"
#include "chardev/reopen.h"
#include "chardev/words.h"
#include "share/worker.h"

/* J16, J20: a process that can both add and accept jobs may also cancel one. */
static bool kbr_jobs_may_change(struct kbr_open *open, const struct kbr_share_ack *ack)
{
	return kbr_jobs_is_admin(kbr_open_topic(open), current_cred()) ||
	       (ack->type == KBR_SHARE_CANCEL && ack->first == ack->last &&
		!kbr_process_use_topic(current_cred(), kbr_open_topic(open), KBR_MAY_PRODUCE));
}

/* Check and apply an answer, which came as an ioctl or in words. */
static int kbr_jobs_answer(struct kbr_open *open, s32 partition, struct kbr_share_ack *ack,
			   size_t begun)
{
	bool delays = ack->type == KBR_SHARE_RELEASE || ack->type == KBR_SHARE_LATER ||
		      ack->type == KBR_SHARE_REVOKE;
	bool fails = ack->type == KBR_SHARE_RELEASE || ack->type == KBR_SHARE_REJECT;
	struct kbr_worker *worker = &open->queue->worker;
	bool full = open->queue->mode == KBROKER_WORKER_EXPLICIT && worker->count == worker->room;
	u32 unread = worker->count - worker->read;
	int err;

	if (ack->delay_ms > (delays ? KBROKER_ACK_DELAY_MS_MAX : 0) || (ack->reason.len && !fails))
		return -EINVAL;
	if (kbr_share_ack_is_admin(ack->type) && !kbr_jobs_may_change(open, ack))
		return -EACCES;
	/* Cut a long reason between two characters of UTF-8. */
	if (ack->reason.len > KBROKER_REASON_MAX) {
		ack->reason.len = KBROKER_REASON_MAX;
		while (ack->reason.len > KBROKER_REASON_MAX - 3 && (ack->reason.at[ack->reason.len] & 0xc0) == 0x80)
			ack->reason.len--;
	}
	err = kbr_worker_ack(worker, partition, ack, begun);
	if (unread != worker->count - worker->read)
		open->reader.done = 0;
	/* The acknowledgement has made room for a job, so poll() may report the open as readable again. */
	if (full && wq_has_sleeper(&worker->queue->jobs))
		kbr_worker_pass(worker);
	return err;
}

/* J19: apply the answer that was written so far, if there is one. */
static int kbr_jobs_finish_answer(struct kbr_open *open)
{
	struct kbr_open_queue *queue = open->queue;
	u32 len = queue->pending;
	struct kbr_share_ack ack;
	s32 partition;
	int err;

	if (!len)
		return 0;
	WRITE_ONCE(queue->pending, 0);
	queue->answer[len] = '\0';
	if (kbr_words_parse(queue->answer, len, &partition, &ack))
		return -EINVAL;
	/* With several jobs, a further line is probably another answer, which must not pass for part of a reason. */
	if (queue->worker.count > 1 && ack.reason.len &&
	    memchr(queue->answer, '\n', ack.reason.at + ack.reason.len - queue->answer))
		return -EINVAL;
	err = kbr_jobs_answer(open, partition, &ack, open->reader.done);
	/* Keep the answer for the restarted broker. */
	if (err == -ENODEV)
		WRITE_ONCE(queue->pending, len);
	return err;
}

static ssize_t kbr_jobs_write(struct kbr_open *open, struct iov_iter *from)
{
	struct kbr_open_queue *queue = open->queue;
	size_t count = iov_iter_count(from), kept;
	int err = -EFAULT;
	char last;

	if (!count)
		return 0;
	if (mutex_lock_interruptible(&open->reader.lock))
		return -ERESTARTSYS;
	kept = min_t(size_t, count, KBR_JOBS_ANSWER_MAX - queue->pending);
	if (!copy_from_iter_full(queue->answer + queue->pending, kept, from))
		goto out;
	last = queue->answer[queue->pending + kept - 1];
	if (kept < count) {
		iov_iter_advance(from, count - kept - 1);
		if (!copy_from_iter_full(&last, 1, from))
			goto out;
	}
	WRITE_ONCE(queue->pending, queue->pending + kept);
	err = last == '\n' ? kbr_jobs_finish_answer(open) : 0;
	if (err == -ENODEV) {
		WRITE_ONCE(queue->pending, queue->pending - kept);
		iov_iter_revert(from, count);
	}
	/* A read ends an unfinished answer, so a worker that polls first must get to its read. */
	if (queue->pending)
		wake_up(&queue->worker.queue->jobs);
out:
	mutex_unlock(&open->reader.lock);
	return err ?: count;
}

static ssize_t kbr_jobs_write_iter(struct kiocb *iocb, struct iov_iter *from)
{
	struct kbr_open *open = kbr_open_enter(iocb->ki_filp->private_data);
	long ret;

	do {
		ret = kbr_jobs_write(open, from);
	} while (ret < 0 && kbr_open_again(open, &ret));
	if (ret == -ENODEV && !mutex_lock_killable(&open->reader.lock)) {
		WRITE_ONCE(open->queue->pending, 0);
		mutex_unlock(&open->reader.lock);
	}
	kbr_open_exit(open);
	return ret;
}

/* J18: Python opens only seekable files for update, and shells seek back over the lines that they have read ahead. */
static loff_t kbr_jobs_llseek(struct file *file, loff_t offset, int whence)
{
	struct kbr_open *open = file->private_data;
	struct kbr_worker *worker;
	loff_t at = 0;

	if (!(file->f_mode & FMODE_WRITE) || whence != SEEK_CUR || offset > 0)
		return -ESPIPE;
	if (mutex_lock_interruptible(&open->reader.lock))
		return -ERESTARTSYS;
	worker = &open->queue->worker;
	if (worker->count && worker->room == 1 && open->handle.format == KBROKER_FORMAT_LINES)
		at = worker->read ? worker->next.rec.value_len + 1 : open->reader.done;
	at += offset;
	if (offset && at >= 0) {
		WRITE_ONCE(worker->read, 0);
		open->reader.done = at;
	}
	mutex_unlock(&open->reader.lock);
	return at < 0 ? -ESPIPE : at;
}

static void kbr_jobs_show_fdinfo(struct seq_file *m, struct file *file)
{
	struct kbr_open *open = file->private_data;
	const struct kbr_worker_job *job;
	const struct kbr_worker *worker;

	if (mutex_lock_killable(&open->reader.lock))
		return;
	worker = &open->queue->worker;
	for (job = worker->held; job < worker->held + worker->count; job++)
		seq_printf(m, "job:\t%d:%lld\nattempt:\t%u\n", job->partition, job->offset, job->attempt);
	mutex_unlock(&open->reader.lock);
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

/* Return: as kbr_open_try_read(); -EDQUOT the caller must wait for its quota; -ENODEV. */
static ssize_t kbr_jobs_try_read(struct kbr_open *open, struct iov_iter *to)
{
	struct kbr_worker *worker = &open->queue->worker;
	bool limited = kbr_open_has_quotas(open), lines;
	ssize_t ret;

	if (mutex_lock_interruptible(&open->reader.lock))
		return -ERESTARTSYS;
	lines = open->handle.format == KBROKER_FORMAT_LINES;
	if (open->queue->mode == KBROKER_WORKER_READ_ACCEPTS)
		kbr_worker_accept(worker);
	ret = kbr_jobs_finish_answer(open);
	/* Finish a partly read line even if the queue is gone, or a script would take half a job for a whole one. */
	if (kbr_queue_gone(worker->queue) && !open->reader.done)
		ret = -ENODEV;
	else if (kbr_cluster_is_outcast(kbr_open_topic(open)->broker) && !open->reader.done)
		ret = -ENOTRECOVERABLE;
	else if (!ret && limited && kbr_open_poll_quota(open, KBR_QUOTA_FETCH))
		ret = -EDQUOT;
	if (!ret && worker->read == worker->count)
		ret = kbr_worker_take(worker, lines ? 0 : iov_iter_count(to));
	if (!ret)
		ret = lines ? kbr_jobs_copy_line(open, to) : kbr_jobs_copy_records(worker, to);
	mutex_unlock(&open->reader.lock);
	if (limited && ret > 0)
		kbr_open_charge(open, KBR_QUOTA_FETCH, ret);
	return ret;
}

static ssize_t kbr_jobs_read(struct kbr_open *open, struct iov_iter *to, bool nonblock)
{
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
		/* A worker that may take no job must not use up the wake-up of one that may. */
		if (slept && READ_ONCE(open->queue->worker.alone))
			ret = wait_event_interruptible(queue->jobs, kbr_queue_gone(queue) ||
						       atomic_read(&queue->news) != seen);
		else if (slept)
			ret = wait_event_interruptible_exclusive(queue->jobs, atomic_read(&queue->news) != seen ||
								 kbr_queue_gone(queue));
		else
			ret = kbr_open_wait_quota(open, KBR_QUOTA_FETCH, false);
	}
	return ret;
}

static ssize_t kbr_jobs_read_iter(struct kiocb *iocb, struct iov_iter *to)
{
	bool nonblock = (iocb->ki_flags & IOCB_NOWAIT) || (iocb->ki_filp->f_flags & O_NONBLOCK);
	struct kbr_open *open = kbr_open_enter(iocb->ki_filp->private_data);
	ssize_t ret;

	while (unlikely((ret = kbr_jobs_read(open, to, nonblock)) == -ENODEV) &&
	       kbr_open_is_left(open)) {
		WRITE_ONCE(open->reopen.read, true);
		ret = kbr_open_await_return(open, nonblock ? KBR_WAIT_NEVER : KBR_WAIT_READ);
		if (ret)
			break;
	}
	kbr_open_exit(open);
	return ret == -ENODATA ? 0 : ret;
}

/* J6: only an explicit worker waits for room. Any other has to get to the read that fails. */
static bool kbr_jobs_readable(struct kbr_open *open)
{
	struct kbr_worker *worker = &open->queue->worker;
	bool waits = READ_ONCE(open->queue->mode) == KBROKER_WORKER_EXPLICIT;
	u32 count = READ_ONCE(worker->count);

	if (READ_ONCE(open->queue->pending))
		return true;
	if (READ_ONCE(worker->read) == count &&
	    ((waits && count == READ_ONCE(worker->room)) || !kbr_worker_ready(worker)))
		return false;
	return !kbr_open_has_quotas(open) || !kbr_open_poll_quota(open, KBR_QUOTA_FETCH);
}

static __poll_t kbr_jobs_poll(struct file *file, poll_table *wait)
{
	__poll_t mask = file->f_mode & FMODE_WRITE ? EPOLLOUT | EPOLLWRNORM : 0;
	struct kbr_open *open = kbr_open_enter(file->private_data);
	struct kbr_queue *queue = open->queue->worker.queue;

	kbr_poll_wait(file, &open->wait, wait);
	kbr_relay_poll(open, &open->readable, &queue->jobs);
	if (kbr_queue_gone(queue))
		mask = kbr_open_poll_left(open, mask | EPOLLIN | EPOLLRDNORM | EPOLLHUP, mask);
	else if (kbr_jobs_readable(open))
		mask |= EPOLLIN | EPOLLRDNORM;
	kbr_open_exit(open);
	return mask;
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
	if (!mode.jobs || mode.jobs > KBROKER_WORKER_JOBS_MAX ||
	    mode.flags > KBROKER_WORKER_READ_ACCEPTS)
		return -EINVAL;
	err = kbr_worker_resize(&open->queue->worker, mode.jobs);
	if (!err && !open->queue->worker.rewinds)
		WRITE_ONCE(open->queue->mode, mode.flags);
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

/* @size tells KBROKER_IOC_ACK, which has only the first member of the struct, from KBROKER_IOC_ANSWER. */
static long kbr_jobs_ack(struct kbr_open *open, void __user *arg, size_t size)
{
	char reason[KBROKER_REASON_MAX + 1];
	struct kbroker_answer user = {};
	struct kbr_share_ack ack = {};
	bool range;

	if (copy_from_user(&user, arg, size))
		return -EFAULT;
	range = size == sizeof(user) && user.ack.type >= KBROKER_ACK_CANCEL;
	if (user.flags || user.ack.flags || user.ack.type < KBROKER_ACK_ACCEPT || user.ack.type > KBROKER_ACK_REVOKE ||
	    (user.last && !range))
		return -EINVAL;
	ack.first = user.ack.offset;
	ack.last = range ? user.last : ack.first;
	ack.type = user.ack.type;
	ack.delay_ms = user.ack.delay_ms;
	ack.reason = (struct kbr_str) { reason, min_t(u32, user.reason_len, sizeof(reason)) };
	if (copy_from_user(reason, u64_to_user_ptr(user.reason), ack.reason.len))
		return -EFAULT;
	return kbr_jobs_answer(open, user.ack.partition, &ack, 0);
}

static long kbr_jobs_get_queue(struct kbr_open *open, struct kbroker_queue __user *arg)
{
	struct kbroker_queue *out = kzalloc(sizeof(*out), GFP_KERNEL_ACCOUNT);
	int err = out ? get_user(out->partition, &arg->partition) : -ENOMEM;

	err = err ?: kbr_queue_look(open->queue->worker.queue, out);
	if (!err && copy_to_user(arg, out, sizeof(*out)))
		err = -EFAULT;
	kfree(out);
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
		return kbr_jobs_ack(open, arg, sizeof(struct kbroker_ack));
	case KBROKER_IOC_ANSWER:
		return kbr_jobs_ack(open, arg, sizeof(struct kbroker_answer));
	case KBROKER_IOC_COMMIT:
		if (open->queue->mode != KBROKER_WORKER_EXPLICIT)
			kbr_worker_accept(worker);
		return kbr_jobs_finish_answer(open) ?: kbr_worker_sync(worker);
	default:
		return -ENOTTY;
	}
}

static long kbr_jobs_ioctl_once(struct file *file, unsigned int cmd, unsigned long arg)
{
	struct kbr_open *open = file->private_data;
	long ret;

	if (cmd == KBROKER_IOC_GET_INFO)
		return kbr_open_ioctl(file, cmd, arg);
	if (cmd == KBROKER_IOC_GET_QUEUE)
		return kbr_jobs_get_queue(open, (void __user *)arg);
	if (mutex_lock_interruptible(&open->reader.lock))
		return -ERESTARTSYS;
	ret = kbr_jobs_ioctl_locked(file, cmd, (void __user *)arg);
	mutex_unlock(&open->reader.lock);
	return ret;
}

static long kbr_jobs_ioctl(struct file *file, unsigned int cmd, unsigned long arg)
{
	struct kbr_open *open = kbr_open_enter(file->private_data);
	long ret;

	do {
		ret = kbr_jobs_ioctl_once(file, cmd, arg);
	} while (ret < 0 && cmd != KBROKER_IOC_GET_QUEUE && kbr_open_again(open, &ret));
	kbr_open_exit(open);
	return ret;
}

static int kbr_jobs_fsync(struct file *file, loff_t start, loff_t end, int datasync)
{
	return kbr_jobs_ioctl(file, KBROKER_IOC_COMMIT, 0);
}

/* S3: the last close ends an unfinished answer, so it waits for a broker that restarts. */
static int kbr_jobs_flush(struct file *file, fl_owner_t id)
{
	struct kbr_open *open = kbr_open_enter(file->private_data);

	if (file_count(file) == 1 && READ_ONCE(open->queue->pending) && !kbr_caller_was_killed())
		kbr_open_await(open, KBR_WAIT_RESTART);
	kbr_open_exit(open);
	return 0;
}

static int kbr_jobs_release(struct inode *inode, struct file *file)
{
	struct kbr_open *open = file->private_data;

	/* If the answer fails, the close releases the job. */
	kbr_jobs_finish_answer(kbr_open_enter(open));
	kbr_open_exit(open);
	kbr_reopen_close(open);
	return 0;
}

static const struct file_operations kbr_jobs_fops = {
	.owner		= THIS_MODULE,
	.flush		= kbr_jobs_flush,
	.release	= kbr_jobs_release,
	.read_iter	= kbr_jobs_read_iter,
	.write_iter	= kbr_jobs_write_iter,
	.llseek		= kbr_jobs_llseek,
	.show_fdinfo	= kbr_jobs_show_fdinfo,
	.fsync		= kbr_jobs_fsync,
	.poll		= kbr_jobs_poll,
	.unlocked_ioctl	= kbr_jobs_ioctl,
	.compat_ioctl	= compat_ptr_ioctl,
};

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
	int err = file->f_flags & O_EXCL ? kbr_worker_find_group(node->topic, &name) : 0;
	struct kbr_open_queue *queue;

	if (err)
		return err == -ENODEV ? -ENXIO : err;
	queue = kbr_jobs_create(open, node->topic, &name, file->f_mode & FMODE_WRITE);
	if (IS_ERR(queue))
		return PTR_ERR(queue);
	queue->node = node;
	open->queue = queue;
	WRITE_ONCE(open->handle.worker, true);
	/* No module reference changes hands, because both file_operations belong to this module. */
	file->f_op = &kbr_jobs_fops;
	return 0;
}
