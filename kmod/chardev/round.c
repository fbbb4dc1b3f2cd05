// SPDX-License-Identifier: GPL-2.0-only
/*
 * KBROKER_IOC_WRITE_ROUND: writes to many partitions that share one sync, A8 to A13 of the ABI.
 *
 * A round appends all its writes, then asks for their syncs, and only then waits. A write that
 * would have to wait before its append is left to the caller's next round.
 */
#include <linux/jiffies.h>
#include <linux/sched/signal.h>
#include <linux/slab.h>
#include <linux/string.h>
#include <linux/uaccess.h>
#include <linux/uio.h>

#include "broker/partition_write.h"
#include "chardev/batch.h"
#include "chardev/pause.h"
#include "chardev/quota.h"
#include "chardev/round.h"
#include "chardev/writer.h"
#include "devtxns/devtxn_write.h"
#include "kbr_compat.h"

/* A10: the disk can write one step while the next is appended, and the buffer stays small. */
#define KBR_ROUND_STEP_BYTES	(1u << 20)

/**
 * struct kbr_round - one call
 * @open: the open of "all"
 * @count: entries of each array
 * @entries: the copy of the caller's array, which receives the results
 * @parts: the partition of each entry
 * @writes: where the records of each entry went
 * @sync: the acks of the writes, and whether they belong to a transaction
 */
struct kbr_round {
	struct kbr_open *open;
	u32 count;
	struct kbroker_write *entries;
	struct kbr_partition **parts;
	struct kbr_write *writes;
	struct kbr_produce sync;
};

/* Append @from for entry @i, until a step fails or another writer comes between two of them. */
static int kbr_round_steps(struct kbr_round *round, u32 i, struct iov_iter *from)
{
	struct kbroker_write *entry = &round->entries[i];
	struct kbr_write *write = &round->writes[i];
	size_t offered = iov_iter_count(from);
	ssize_t ret;

	do {
		ret = kbr_batch_write(round->open, round->parts[i], from, write);
		/* A disk that has failed in the append may keep what it has got. */
		if (ret < 0 && ret != -EIO)
			return entry->bytes ? 0 : ret;
		if (!entry->bytes)
			entry->base_offset = round->open->writer.last.base_offset;
		entry->bytes = offered - iov_iter_count(from);
		if (ret < 0)
			return ret;
		cond_resched();
	} while (iov_iter_count(from) && write->local_only && !signal_pending(current));
	return 0;
}

/* Append or forward entry @i. Returns 0 or an error, and sets its bytes. Writer lock held. */
static int kbr_round_write(struct kbr_round *round, u32 i)
{
	struct kbroker_write *entry = &round->entries[i];
	struct iovec stack[UIO_FASTIOV], *iov = stack;
	struct kbr_partition *part = round->parts[i];
	struct kbr_write *write = &round->writes[i];
	struct kbr_open *open = round->open;
	bool limited = kbr_open_has_quotas(open);
	struct iov_iter from;
	size_t offered;
	ssize_t ret;

	if (signal_pending(current) || (limited && kbr_open_poll_quota(open, KBR_QUOTA_PRODUCE)))
		return -EAGAIN;
	ret = import_iovec(ITER_SOURCE, u64_to_user_ptr(entry->iov), entry->iov_count,
			   ARRAY_SIZE(stack), &iov, &from);
	if (ret < 0)
		return ret;
	/* Another leader takes or refuses each batch by itself, which could leave a gap. */
	if (limited || (part->replicas && kbr_forward_due(part)) ||
	    min_t(size_t, ret, KBR_ROUND_STEP_BYTES) >
	    READ_ONCE(part->topic->config.log.segment_bytes))
		iov_iter_truncate(&from, iov_iter_single_seg_count(&from));
	offered = iov_iter_count(&from);
	write->local_only = offered > iov_iter_single_seg_count(&from);
	write->nowait = true;
	write->defer_sync = true;
	write->settled = round->sync.acks == KBR_ACKS_ALL;
	write->step = KBR_ROUND_STEP_BYTES;
	ret = offered ? kbr_round_steps(round, i, &from) : -EINVAL;
	kfree(iov);
	if (ret < 0)
		return ret == -ERESTARTSYS ? -EAGAIN : ret;
	if (limited)
		kbr_open_charge(open, KBR_QUOTA_PRODUCE, entry->bytes);
	return 0;
}

/* Append all entries. After an error none was tried. */
static int kbr_round_append(struct kbr_round *round)
{
	struct kbr_writer *writer = &round->open->writer;
	struct kbroker_write *entry;
	int err;
	u32 i;

	if (mutex_lock_interruptible(&writer->lock))
		return -ERESTARTSYS;
	round->sync.acks = kbr_writer_acks(round->open);
	round->sync.transactional = writer->txn_member.txn;
	err = round->open->handle.format == KBROKER_FORMAT_BATCH ? 0 : -EINVAL;
	if (!err && kbr_writer_check(round->open))
		err = -EIO;
	if (!err && writer->txn_member.txn)
		err = kbr_devtxn_add_parts(writer->txn_member.txn, round->parts, round->count);
	for (i = 0; !err && i < round->count; i++) {
		entry = &round->entries[i];
		entry->bytes = 0;
		entry->error = -kbr_round_write(round, i);
		if (entry->error) {
			entry->base_offset = -1;
			kbr_open_fail_txn(round->open, -entry->error);
		}
		cond_resched();
	}
	kbr_writer_trim(writer);
	mutex_unlock(&writer->lock);
	return err == -EINTR ? -ERESTARTSYS : err;
}

/* Wait for the acks of entry @i. All entries share a timeout, which runs from @began (jiffies). */
static void kbr_round_settle(struct kbr_round *round, u32 i, unsigned long began)
{
	struct kbroker_write *entry = &round->entries[i];
	struct kbr_write *write = &round->writes[i];
	s64 ms = READ_ONCE(write->part->topic->config.delivery_timeout_ms);
	int err = 0;

	if (write->forwarded && !write->detached) {
		err = kbr_forwarded_wait(write->part, write->forwarded);
		if (!err)
			entry->base_offset = write->forwarded->scattered ? -1 :
					     write->forwarded->base_offset;
	} else if (write->settled) {
		ms = max_t(s64, ms - jiffies_to_msecs(jiffies - began), 0);
		err = kbr_partition_wait_acks(write->part, write->last, write->failures, ms);
	}
	if (err) {
		if (write->forwarded && err != -EINTR && !write->forwarded->perhaps_stored)
			entry->bytes = 0;
		entry->error = -err;
		entry->base_offset = -1;
		kbr_open_fail_txn(round->open, err);
	} else {
		kbr_write_count(write);
	}
}

static int kbr_round_run(struct kbr_round *round)
{
	struct kbr_topic *topic = kbr_open_topic(round->open);
	unsigned long began;
	int err;
	u32 i;

	if (kbr_cluster_is_outcast(topic->broker))
		return -ENOTRECOVERABLE;
	for (i = 0; i < round->count; i++) {
		round->parts[i] = kbr_topic_partition(topic, round->entries[i].partition);
		if (!round->parts[i])
			return -EINVAL;
	}
	err = kbr_round_append(round);
	for (i = 0; i < round->count; i++)
		if (round->writes[i].appended)
			kbr_partition_request_sync(round->parts[i], &round->sync);
	began = jiffies;
	for (i = 0; i < round->count; i++) {
		if (round->writes[i].part && !round->entries[i].error)
			kbr_round_settle(round, i, began);
		kbr_write_end(&round->writes[i]);
	}
	return err;
}

static int kbr_round_call(struct kbr_open *open, const struct kbroker_round *params)
{
	struct kbr_round round = { .open = open, .count = params->count };
	size_t size = array_size(round.count, sizeof(*round.entries));
	void __user *user = u64_to_user_ptr(params->writes);
	bool wait = !(params->flags & KBROKER_ROUND_NOWAIT);
	int err;

	if (!round.count || round.count > KBROKER_ROUND_MAX ||
	    params->flags & ~KBROKER_ROUND_NOWAIT)
		return -EINVAL;
	if (kbr_open_is_left(round.open) && READ_ONCE(round.open->writer.txn_member.txn))
		return -ECANCELED;	/* T8a */
	err = kbr_open_await_running(round.open, wait ? KBR_WAIT_STOP : KBR_WAIT_NEVER);
	if (err)
		return err == -EAGAIN ? -ENODEV : err;
	round.entries = kvmalloc(size, GFP_KERNEL_ACCOUNT);
	round.parts = kvmalloc_array(round.count, sizeof(*round.parts), GFP_KERNEL_ACCOUNT);
	round.writes = kvcalloc(round.count, sizeof(*round.writes), GFP_KERNEL_ACCOUNT);
	if (!round.entries || !round.parts || !round.writes)
		err = -ENOMEM;
	else
		err = copy_from_user(round.entries, user, size) ? -EFAULT : kbr_round_run(&round);
	if (!err && copy_to_user(user, round.entries, size))
		err = -EFAULT;
	kvfree(round.writes);
	kvfree(round.parts);
	kvfree(round.entries);
	return err;
}

/** kbr_ioctl_write_round() - KBROKER_IOC_WRITE_ROUND; 0 if each write has got its own result */
long kbr_ioctl_write_round(struct kbr_open *open, void __user *arg)
{
	struct kbroker_round params;
	int err;

	if (open->part)
		return -ENOTTY;
	err = copy_from_user(&params, arg, sizeof(params)) ? -EFAULT :
	      kbr_round_call(open, &params);
	if (err)
		kbr_open_fail_txn(open, err);
	return err;
}
