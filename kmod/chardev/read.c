// SPDX-License-Identifier: GPL-2.0-only
/* read(2) on a device: takes the reader's lock, calls the open's format, and waits for records. */
#include <linux/sched/signal.h>

#include "broker/cluster.h"
#include "chardev/batch.h"
#include "chardev/lines.h"
#include "chardev/member.h"
#include "chardev/pause.h"
#include "chardev/quota.h"
#include "chardev/read.h"
#include "chardev/reader.h"
#include "chardev/record.h"
#include "chardev/snapshot.h"

static ssize_t kbr_open_read_format(struct kbr_open *open, struct iov_iter *to)
{
	/* P11: a partly read line is finished first. */
	if (unlikely(open->reader.overtaken) && !open->reader.done)
		return -EPIPE;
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
	if (unlikely(ret == -EPIPE))
		kbr_reader_tell_loss(open);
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

ssize_t kbr_chardev_read_iter(struct kiocb *iocb, struct iov_iter *to)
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
