// SPDX-License-Identifier: GPL-2.0-only
/*
 * write(2), fsync(2) and close(2) on a device that is open for writing. They take the writer's
 * lock, call the open's format, wait for the acks, and try again after a restart of the broker.
 */
#include <linux/printk.h>
#include <linux/ratelimit.h>
#include <linux/sched/signal.h>

#include "base/clock.h"
#include "broker/cluster.h"
#include "chardev/async.h"
#include "chardev/batch.h"
#include "chardev/lines.h"
#include "chardev/open.h"
#include "chardev/quota.h"
#include "chardev/record.h"
#include "chardev/write.h"
#include "chardev/writer.h"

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
			else if (write->doubted)
				ret = kbr_writer_wait_leader(open, write);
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
	    (write->forwarded || kbr_writer_acks(open) == KBR_ACKS_ALL))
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

	if (!is_sync_kiocb(iocb) && (!nonblock || kbr_writer_acks(open) == KBR_ACKS_ALL)) {
		if (!(iocb->ki_flags & IOCB_DSYNC))
			return kbr_open_write_async(open, iocb, from, &write);
		if (nowait)
			return kbr_open_await_running(open, KBR_WAIT_NEVER) ?: -EAGAIN;
	}
	/* W5: like a regular file, O_NONBLOCK waits for the disk, since some runtimes set the flag unasked. */
	write.settled = nonblock && !nowait && kbr_writer_acks(open) == KBR_ACKS_ALL;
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

ssize_t kbr_chardev_write_iter(struct kiocb *iocb, struct iov_iter *from)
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

int kbr_open_sync(struct kbr_open *open, enum kbr_patience patience)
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

/**
 * kbr_writer_close() - make the unfinished line a record, and wait for it as a write does
 * @open: the open; the caller is the last to use it
 *
 * If the append fails, the line is dropped, unless the broker stops: then it stays for
 * the next start. If only the wait fails, the line may be stored nevertheless.
 *
 * Context: no lock held; only a fatal signal ends the wait.
 * Return: 0; kbr_writer_append()'s and kbr_writer_settle()'s errors.
 */
int kbr_writer_close(struct kbr_open *open)
{
	struct kbr_writer *writer = &open->writer;
	struct kbr_write write = { .final = true };
	int err;

	if (!READ_ONCE(writer->pending))
		return 0;
	mutex_lock(&writer->lock);
	err = kbr_lines_finish(open, &write);
	if (err && !(err == -ENODEV && kbr_open_is_left(open)))
		WRITE_ONCE(writer->pending, 0);
	mutex_unlock(&writer->lock);
	if (!err)
		err = kbr_writer_settle(open, &write, false);
	if (err)
		kbr_open_fail_txn(open, err);
	kbr_write_end(&write);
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
	int known = READ_ONCE(open->writer.broken), ret;

	kbr_writer_fail(&open->writer, err);
	ret = kbr_writer_sync(open, false);
	err = known ?: err ?: ret;
	if (err)
		kbr_open_fail_txn(open, err);
	return err;
}

/* A shell ignores the result of close(), so the kernel log and "kbroker top" show its failure. */
static void kbr_open_report_close(struct kbr_open *open, int err)
{
	struct kbr_topic *topic = kbr_open_topic(open);

	if (!err || err == -EINTR || xchg(&open->writer.logged, true))
		return;
	WRITE_ONCE(topic->mishaps.pipe_ms, kbr_clock_mono_ms());
	WRITE_ONCE(topic->mishaps.pipe_error, err);
	pr_warn_ratelimited("%s: %s: process %d closed a device after a failure (%pe); its last records may be missing\n",
			    topic->broker->name, topic->name, task_tgid_nr(current), ERR_PTR(err));
}

/*
 * Runs at each close(). L6: a process that a signal killed only records its pid, without the lock, which another
 * process may hold while it sleeps; the writer's next user drops the unfinished line. L5: the last close makes the
 * unfinished line a record, unless a running call or a passed descriptor still holds the file; release() then does.
 */
int kbr_chardev_flush(struct file *file, fl_owner_t id)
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
	kbr_open_report_close(open, err);
	kbr_open_exit(open);
	return err;
}
