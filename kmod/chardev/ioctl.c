// SPDX-License-Identifier: GPL-2.0-only
/*
 * The ioctls of the devices: format, acks, positions, times, the next record's size, groups, and transactions. All
 * structs have the same layout for 32-bit programs, since their 64-bit members lie at multiples of eight bytes.
 */
#include <linux/capability.h>
#include <linux/fs.h>
#include <linux/mm.h>
#include <linux/string.h>
#include <linux/uaccess.h>

#include "auth/access.h"
#include "broker/partition_read.h"
#include "broker/replica.h"
#include "chardev/batch.h"
#include "chardev/ioctl.h"
#include "chardev/lines.h"
#include "chardev/member.h"
#include "chardev/pause.h"
#include "chardev/reader.h"
#include "chardev/record.h"
#include "chardev/reopen.h"
#include "chardev/round.h"
#include "chardev/txn.h"
#include "chardev/writer.h"

/* The smallest struct kbroker_info that a caller may pass: the members before batch_bytes_max */
#define KBR_INFO_SIZE_MIN	24u

static const u64 kbr_ioctl_features =
	KBROKER_FEATURE_LINES | KBROKER_FEATURE_RECORD | KBROKER_FEATURE_BATCH |
	KBROKER_FEATURE_GZIP | KBROKER_FEATURE_SNAPPY | KBROKER_FEATURE_LZ4 |
	KBROKER_FEATURE_ZSTD | KBROKER_FEATURE_GROUP | KBROKER_FEATURE_TXN | KBROKER_FEATURE_QUEUE |
	KBROKER_FEATURE_MIRROR | KBROKER_FEATURE_BY_KEY | KBROKER_FEATURE_ANSWER |
	KBROKER_FEATURE_ROUND | KBROKER_FEATURE_PAUSE | KBROKER_FEATURE_TXN_MEMBER;

/* Return the open's cursor index for @partition, or -EINVAL. */
static int kbr_ioctl_index(struct kbr_open *open, s32 partition)
{
	if (open->part)
		return partition == -1 || partition == (s32)open->part->index ? 0 : -EINVAL;
	if (partition < 0 || partition >= kbr_topic_partitions(kbr_open_topic(open)))
		return -EINVAL;
	return partition;
}

static long kbr_ioctl_set_format(struct kbr_open *open, u32 format)
{
	struct kbr_reader *reader = &open->reader;
	struct kbr_writer *writer = &open->writer;
	long ret = 0;

	if (format > KBROKER_FORMAT_BATCH ||
	    (format == KBROKER_FORMAT_BATCH && (reader->ends || writer->pipe)))
		return -EINVAL;
	if (mutex_lock_interruptible(&reader->lock))
		return -ERESTARTSYS;
	if (mutex_lock_interruptible(&writer->lock)) {
		ret = -ERESTARTSYS;
		goto out_reader;
	}
	kbr_lines_forget_killed(writer);
	if (format == open->handle.format)
		goto out_writer;
	if (writer->pending || writer->mirror) {
		ret = writer->mirror ? -EINVAL : -EBUSY;
		goto out_writer;
	}
	kbr_open_drop_line(open);
	WRITE_ONCE(open->handle.format, format);
out_writer:
	mutex_unlock(&writer->lock);
out_reader:
	mutex_unlock(&reader->lock);
	return ret;
}

/* T3: choose whether reads return uncommitted records. */
static long kbr_ioctl_set_isolation(struct kbr_open *open, u32 isolation)
{
	struct kbr_reader *reader = &open->reader;

	if (isolation > KBROKER_READ_COMMITTED)
		return -EINVAL;
	if (mutex_lock_interruptible(&reader->lock))
		return -ERESTARTSYS;
	/* Drop the loaded batches, which were filtered for the old isolation level. */
	if (kbr_reader_cursors(open))
		kbr_reader_drop(open);
	WRITE_ONCE(open->handle.uncommitted, isolation == KBROKER_READ_UNCOMMITTED);
	mutex_unlock(&reader->lock);
	return 0;
}

static long kbr_ioctl_set_acks(struct kbr_open *open, s32 acks)
{
	if (acks < KBR_ACKS_ALL || acks > KBR_ACKS_LEADER)
		return -EINVAL;
	if (mutex_lock_interruptible(&open->writer.lock))
		return -ERESTARTSYS;
	WRITE_ONCE(open->writer.acks, acks);
	mutex_unlock(&open->writer.lock);
	return 0;
}

/* M2: make the open the writer of a mirror. */
static long kbr_ioctl_set_mirror(struct kbr_open *open)
{
	struct kbr_writer *writer = &open->writer;
	long ret = -EINVAL;

	if (!open->part)
		return -ENOTTY;
	if (!capable(CAP_NET_ADMIN))
		return -EPERM;
	if (mutex_lock_interruptible(&writer->lock))
		return -ERESTARTSYS;
	if (open->handle.format == KBROKER_FORMAT_BATCH && !writer->txn_member.txn) {
		writer->mirror = true;
		ret = 0;
	}
	mutex_unlock(&writer->lock);
	return ret;
}

static long kbr_ioctl_set_target(struct kbr_open *open, void __user *arg)
{
	struct kbroker_target target;

	if (open->part)
		return -ENOTTY;
	if (copy_from_user(&target, arg, sizeof(target)))
		return -EFAULT;
	if (target.flags || target.partition < -1 ||
	    (target.partition >= 0 && kbr_ioctl_index(open, target.partition) < 0))
		return -EINVAL;
	if (mutex_lock_interruptible(&open->writer.lock))
		return -ERESTARTSYS;
	WRITE_ONCE(open->writer.target, target.partition);
	mutex_unlock(&open->writer.lock);
	return 0;
}

static long kbr_ioctl_get_info(struct kbr_open *open, void __user *arg)
{
	struct kbr_topic *topic = kbr_open_topic(open);
	struct kbroker_info info = {
		.format = READ_ONCE(open->handle.format),
		.partition = open->handle.partition,
		.partitions = kbr_topic_partitions(topic),
		.acks = READ_ONCE(open->writer.acks),
		.flags = kbr_open_await(open, KBR_WAIT_NEVER) == -EAGAIN ? KBROKER_INFO_PAUSED : 0,
		.batch_bytes_max = kbr_writer_batch_max(open),
		.lost = READ_ONCE(open->handle.lost),
		.features = kbr_ioctl_features,
	};
	u32 size;

	if (get_user(size, (u32 __user *)arg))
		return -EFAULT;
	if (size < KBR_INFO_SIZE_MIN)
		return -EINVAL;
	info.size = min_t(u32, size, sizeof(info));
	memcpy(info.topic_id, topic->id, sizeof(info.topic_id));
	return copy_to_user(arg, &info, info.size) ? -EFAULT : 0;
}

/* I5 */
static long kbr_ioctl_get_retention(struct kbr_open *open, void __user *arg)
{
	const struct kbr_log_config *config = &kbr_open_topic(open)->config.log;
	s64 held_ms = READ_ONCE(config->hold) ? READ_ONCE(config->hold_ms) : 0;
	struct kbroker_retention kept = { .ms = -1, .append_time = READ_ONCE(config->append_time) };
	s64 ms = READ_ONCE(config->retention_ms);

	if (READ_ONCE(config->retain) && ms >= 0 && held_ms >= 0)
		kept.ms = max(ms, held_ms);
	return copy_to_user(arg, &kept, sizeof(kept)) ? -EFAULT : 0;
}

/* Return the position in a partition that is read at its leader; before the first read, that is the log start. */
static s64 kbr_ioctl_remote_position(struct kbr_open *open, unsigned int index,
				     const struct kbr_remote_bounds *bounds)
{
	s64 position = *kbr_cursor_position(open, index);

	return position < 0 ? bounds->start : position;
}

/* Find where the file's last write to partition @index ended. It counts across a restart, unless it may be lost. */
static int kbr_ioctl_written_end(struct kbr_open *open, unsigned int index, s64 *end)
{
	if (mutex_lock_interruptible(&open->writer.lock))
		return -ERESTARTSYS;
	*end = kbr_writer_end(open, index);
	mutex_unlock(&open->writer.lock);
	return 0;
}

static long kbr_ioctl_get_position(struct kbr_open *open, void __user *arg)
{
	struct kbr_remote_bounds bounds = { };
	struct kbr_open_group *group;
	struct kbroker_position pos;
	struct kbr_partition *part;
	int index, err;
	bool remote;

	if (copy_from_user(&pos, arg, sizeof(pos)))
		return -EFAULT;
	index = kbr_ioctl_index(open, pos.partition);
	if (index < 0)
		return index;
	part = kbr_open_partition(open, index);
	err = kbr_reader_await_controller(part);
	if (err)
		return err;
	remote = !kbr_replica_knows_bounds(part);
	if (remote) {
		err = kbr_reader_get_bounds(part, &bounds);
		if (err)
			return err;
	} else if (kbr_partition_is_lost(part) && READ_ONCE(part->damaged) < 0) {
		return -EIO;
	}
	if (mutex_lock_interruptible(&open->reader.lock))
		return -ERESTARTSYS;
	group = kbr_open_group(open);
	err = kbr_reader_grow(open);
	pos = (struct kbroker_position) {
		.partition = part->index,
		.leader_epoch = kbr_partition_leader_epoch(part),
	};
	if (!err)
		pos.position = group ? kbr_devgroup_counted(group->member.dg, index) :
				       kbr_reader_position(open, index);
	if (pos.position < 0)
		pos.position = remote ? bounds.start : kbr_log_floor(&part->log);
	if (remote && !err && !group)
		pos.position = kbr_ioctl_remote_position(open, index, &bounds);
	mutex_unlock(&open->reader.lock);
	if (!err)
		err = kbr_ioctl_written_end(open, index, &pos.written_end);
	if (err)
		return err;
	if (remote) {
		/* A leader does not report its offsets above the high watermark to readers. */
		pos.log_start = bounds.start;
		pos.high_watermark = bounds.stable;
		pos.synced_end = bounds.hw;
		pos.log_end = bounds.hw;
		return copy_to_user(arg, &pos, sizeof(pos)) ? -EFAULT : 0;
	}
	/* Read in ascending order, so that no value exceeds the next while the log grows. */
	pos.log_start = kbr_log_floor(&part->log);
	pos.high_watermark = kbr_reader_end(open, part);
	pos.synced_end = kbr_log_synced(&part->log);
	pos.log_end = kbr_log_end(&part->log);
	return copy_to_user(arg, &pos, sizeof(pos)) ? -EFAULT : 0;
}

/* P6: find the offset for @timestamp in one partition; the end of the log if no record is that recent. */
static int kbr_ioctl_find_time(struct kbr_open *open, unsigned int index, s64 timestamp,
			       s64 *offset, s64 *found)
{
	struct kbr_partition *part = kbr_open_partition(open, index);
	struct kbr_remote_bounds bounds;
	s64 timeout_ms = READ_ONCE(part->topic->config.delivery_timeout_ms);
	int err = kbr_reader_await_controller(part);

	if (err)
		return err;
	do {
		err = unlikely(!kbr_replica_knows_bounds(part)) ? -EREMOTE :
		      kbr_partition_await_time(part, timestamp, offset, found, timeout_ms);
		if (err == -EREMOTE && part->replicas)
			err = kbr_remote_find_time(part, max(timestamp, 0LL), offset, found);
	} while (err == -ESTALE);
	if (!err && *offset < 0) {
		err = kbr_reader_get_bounds(part, &bounds);
		*offset = bounds.hw;
		*found = -1;
	}
	return err == -EINTR ? -ERESTARTSYS : err;
}

/* A5: seek all partitions to @timestamp. */
static int kbr_ioctl_seek_time_all(struct kbr_open *open, s64 timestamp)
{
	unsigned int i, count = kbr_reader_cursors(open)->count;
	s64 offset, found;
	int err;

	for (i = 0; i < count; i++) {
		if (signal_pending(current))
			return -ERESTARTSYS;
		err = kbr_ioctl_find_time(open, i, timestamp, &offset, &found);
		if (err)
			return err;
		kbr_reader_seek(open, i, offset);
	}
	return 0;
}

static long kbr_ioctl_seek_time(struct kbr_open *open, void __user *arg)
{
	struct kbroker_seek_time seek;
	int index = 0, err;
	bool all;

	if (kbr_open_group(open))
		return -ESPIPE;
	if (copy_from_user(&seek, arg, sizeof(seek)))
		return -EFAULT;
	if (seek.flags)
		return -EINVAL;
	all = !open->part && seek.partition == -1;
	if (!all) {
		index = kbr_ioctl_index(open, seek.partition);
		if (index < 0)
			return index;
	}
	seek.offset = 0;
	seek.found = -1;
	if (mutex_lock_interruptible(&open->reader.lock))
		return -ERESTARTSYS;
	/* The open may have joined a group meanwhile. */
	err = kbr_open_group(open) ? -ESPIPE : kbr_reader_grow(open);
	if (!err && !all)
		err = kbr_ioctl_find_time(open, index, seek.timestamp, &seek.offset, &seek.found);
	/* F5: copy the result first, so that a fault leaves the position unchanged. */
	if (!err && copy_to_user(arg, &seek, sizeof(seek)))
		err = -EFAULT;
	if (!err && all)
		err = kbr_ioctl_seek_time_all(open, seek.timestamp);
	else if (!err)
		kbr_reader_seek(open, index, seek.offset);
	if (!err)
		open->reader.overtaken = false;
	mutex_unlock(&open->reader.lock);
	return err;
}

static int kbr_ioctl_next_record(struct kbr_open *open, struct kbroker_next *next)
{
	struct kbr_reader *reader = &open->reader;
	u32 headers_len;
	size_t size;
	int ret;

	ret = kbr_reader_next(open);
	if (ret <= 0)
		return ret;
	if (open->handle.format == KBROKER_FORMAT_RECORD) {
		ret = kbr_record_user_size(&reader->rec, &size, &headers_len);
		if (ret)
			return ret;
	} else {
		size = (size_t)reader->rec.value_len + 1 - reader->done;
	}
	next->partition = reader->part->index;
	next->offset = reader->rec.offset;
	next->size = size;
	return 0;
}

static int kbr_ioctl_find_next(struct kbr_open *open, struct kbroker_next *next)
{
	int err = 0;

	while (!kbr_topic_gone(kbr_open_topic(open))) {
		if (open->handle.format == KBROKER_FORMAT_BATCH)
			err = kbr_batch_next(open, next);
		else
			err = kbr_ioctl_next_record(open, next);
		if (err != -EPIPE)
			break;
		err = 0;	/* P9: only read() reports the loss */
	}
	return err;
}

static long kbr_ioctl_next(struct kbr_open *open, void __user *arg)
{
	struct kbroker_next next = { .partition = -1 };
	int err = 0;

	if (mutex_lock_interruptible(&open->reader.lock))
		return -ERESTARTSYS;
	if (kbr_open_group(open))
		err = kbr_member_enter(open, KBR_DEVGROUP_LOOK);
	if (!err) {
		err = kbr_ioctl_find_next(open, &next);
		if (kbr_open_group(open))
			kbr_member_exit(open);
	}
	mutex_unlock(&open->reader.lock);
	if (err == -ENODATA)
		err = 0;
	if (err)
		return err;
	return copy_to_user(arg, &next, sizeof(next)) ? -EFAULT : 0;
}

static long kbr_ioctl_last_write(struct kbr_open *open, void __user *arg)
{
	struct kbroker_result result;

	if (mutex_lock_interruptible(&open->writer.lock))
		return -ERESTARTSYS;
	result = open->writer.last;
	if (open->writer.last_forwarded &&
	    kbr_forwarded_fate(open->writer.last_forwarded) > 0) {
		result.base_offset = open->writer.last_forwarded->base_offset;
		result.log_append_time = open->writer.last_forwarded->log_append_time;
	}
	mutex_unlock(&open->writer.lock);
	return copy_to_user(arg, &result, sizeof(result)) ? -EFAULT : 0;
}

/* G2: join a group by name, which also allows names that a path cannot hold. */
static long kbr_ioctl_join_group(struct file *file, void __user *arg)
{
	struct kbr_open *open = file->private_data;
	struct kbroker_group group;
	struct kbr_str name;
	long ret;

	if (open->part)
		return -ENOTTY;
	if (copy_from_user(&group, arg, sizeof(group)))
		return -EFAULT;
	if (group.flags || !group.len || group.len > KBR_GROUP_NAME_MAX)
		return -EINVAL;
	if (file->f_mode & FMODE_WRITE)
		return -EROFS;
	if (rcu_access_pointer(open->reader.cursors))
		return -EBUSY;
	name.at = memdup_user(u64_to_user_ptr(group.name), group.len);
	if (IS_ERR(name.at))
		return PTR_ERR(name.at);
	name.len = group.len;
	ret = kbr_process_may_group(file->f_cred, kbr_open_topic(open)->broker, &name) ?
	      kbr_member_join(open, NULL, &name) : -EACCES;
	kfree(name.at);
	if (!ret)
		kbr_reopen_wait_claims(open);
	return ret;
}

static long kbr_ioctl_set_max_poll(struct kbr_open_group *group, void __user *arg)
{
	u64 ms;

	if (get_user(ms, (u64 __user *)arg))
		return -EFAULT;
	if (ms > INT_MAX)
		return -EINVAL;
	kbr_devgroup_set_poll(&group->member, ms);
	return 0;
}

static long kbr_ioctl_get_share(struct kbr_open_group *group, void __user *arg)
{
	struct kbr_devgroup_info info;
	struct kbroker_share share;
	u32 *list = NULL;
	long ret = 0;

	if (copy_from_user(&share, arg, sizeof(share)))
		return -EFAULT;
	if (share.flags)
		return -EINVAL;
	share.room = min_t(u32, share.room, KBR_TOPIC_PARTITIONS_MAX);
	if (share.room) {
		list = kvmalloc_array(share.room, sizeof(*list), GFP_KERNEL_ACCOUNT);
		if (!list)
			return -ENOMEM;
	}
	kbr_devgroup_describe(&group->member, list, share.room, &info);
	share.count = info.count;
	share.members = info.members;
	share.generation = info.generation;
	if (copy_to_user(u64_to_user_ptr(share.partitions), list,
			 min(share.room, share.count) * sizeof(*list)) ||
	    copy_to_user(arg, &share, sizeof(share)))
		ret = -EFAULT;
	kvfree(list);
	return ret;
}

static long kbr_ioctl_rewind(struct kbr_open *open, void __user *arg)
{
	struct kbroker_rewind to;

	if (copy_from_user(&to, arg, sizeof(to)))
		return -EFAULT;
	return to.flags ? -EINVAL : kbr_member_rewind(open, to.partition, to.offset);
}

/* I4: the ioctls that only a group member supports */
static long kbr_ioctl_group(struct kbr_open *open, unsigned int cmd, void __user *arg)
{
	struct kbr_open_group *group = kbr_open_group(open);

	if (!group)
		return -ENOTTY;
	switch (cmd) {
	case KBROKER_IOC_COMMIT:
		return kbr_member_commit(open);
	case KBROKER_IOC_SET_MAX_POLL:
		return kbr_ioctl_set_max_poll(group, arg);
	case KBROKER_IOC_OPEN_PROGRESS:
		return kbr_member_open_progress(open);
	case KBROKER_IOC_TXN_REWIND:
		return kbr_ioctl_rewind(open, arg);
	default:
		return kbr_ioctl_get_share(group, arg);
	}
}

static long kbr_ioctl_txn(struct file *file, unsigned int cmd, void __user *arg)
{
	struct kbr_open *open = file->private_data;
	s32 fd = 0;
	int err = 0;

	if (cmd == KBROKER_IOC_TXN_JOIN && get_user(fd, (s32 __user *)arg))
		return -EFAULT;
	if (fd != -1)
		err = kbr_open_await_running(open, kbr_file_patience(file, KBR_WAIT_RESTART));
	if (cmd == KBROKER_IOC_TXN_BEGIN)
		return err ?: kbr_open_begin_txn(open, arg);
	return err ?: kbr_open_join_txn(file, fd);
}

/* I3: return the access mode that ioctl @cmd requires, or 0. */
static fmode_t kbr_ioctl_mode(struct kbr_open *open, unsigned int cmd)
{
	switch (cmd) {
	case KBROKER_IOC_TXN_JOIN:
	case KBROKER_IOC_TXN_FAIL:
		return kbr_open_group(open) ? 0 : FMODE_WRITE;
	case KBROKER_IOC_SET_ACKS:
	case KBROKER_IOC_SET_MIRROR:
	case KBROKER_IOC_SET_TARGET:
	case KBROKER_IOC_LAST_WRITE:
	case KBROKER_IOC_TXN_BEGIN:
	case KBROKER_IOC_WRITE_ROUND:
		return FMODE_WRITE;
	case KBROKER_IOC_SEEK_TIME:
	case KBROKER_IOC_NEXT:
	case KBROKER_IOC_JOIN_GROUP:
	case KBROKER_IOC_SET_ISOLATION:
		return FMODE_READ;
	default:
		return 0;
	}
}

static long kbr_ioctl_once(struct file *file, unsigned int cmd, void __user *user)
{
	struct kbr_open *open = file->private_data;
	u32 number;

	switch (cmd) {
	case KBROKER_IOC_SET_FORMAT:
		if (get_user(number, (u32 __user *)user))
			return -EFAULT;
		return kbr_ioctl_set_format(open, number);
	case KBROKER_IOC_SET_ACKS:
		if (get_user(number, (u32 __user *)user))
			return -EFAULT;
		return kbr_ioctl_set_acks(open, (s32)number);
	case KBROKER_IOC_SET_ISOLATION:
		if (get_user(number, (u32 __user *)user))
			return -EFAULT;
		return kbr_ioctl_set_isolation(open, number);
	case KBROKER_IOC_SET_TARGET:
		return kbr_ioctl_set_target(open, user);
	case KBROKER_IOC_SET_MIRROR:
		return kbr_ioctl_set_mirror(open);
	case KBROKER_IOC_GET_INFO:
		return kbr_ioctl_get_info(open, user);
	case KBROKER_IOC_GET_RETENTION:
		return kbr_ioctl_get_retention(open, user);
	case KBROKER_IOC_GET_POSITION:
		return kbr_ioctl_get_position(open, user);
	case KBROKER_IOC_SEEK_TIME:
		return kbr_ioctl_seek_time(open, user);
	case KBROKER_IOC_NEXT:
		return kbr_ioctl_next(open, user);
	case KBROKER_IOC_LAST_WRITE:
		return kbr_ioctl_last_write(open, user);
	case KBROKER_IOC_JOIN_GROUP:
		return kbr_ioctl_join_group(file, user);
	case KBROKER_IOC_TXN_BEGIN:
	case KBROKER_IOC_TXN_JOIN:
		return kbr_ioctl_txn(file, cmd, user);
	case KBROKER_IOC_TXN_FAIL:
		kbr_open_fail_txn(open, -ECANCELED);
		return 0;
	case KBROKER_IOC_WRITE_ROUND:
		return kbr_ioctl_write_round(open, user);
	case KBROKER_IOC_COMMIT:
	case KBROKER_IOC_SET_MAX_POLL:
	case KBROKER_IOC_GET_SHARE:
	case KBROKER_IOC_OPEN_PROGRESS:
	case KBROKER_IOC_TXN_REWIND:
		return kbr_ioctl_group(open, cmd, user);
	default:
		return -ENOTTY;
	}
}

/* S3: does @cmd wait for a broker that restarts? */
static bool kbr_ioctl_waits(const struct file *file, unsigned int cmd)
{
	return cmd == KBROKER_IOC_GET_POSITION || cmd == KBROKER_IOC_SEEK_TIME ||
	       cmd == KBROKER_IOC_JOIN_GROUP || cmd == KBROKER_IOC_COMMIT ||
	       cmd == KBROKER_IOC_TXN_BEGIN ||
	       (cmd == KBROKER_IOC_NEXT && !(file->f_flags & O_NONBLOCK));
}

/** kbr_open_ioctl() - ioctl(2) on a device; returns as the ABI says, or -ENOTTY for an unknown @cmd */
long kbr_open_ioctl(struct file *file, unsigned int cmd, unsigned long arg)
{
	struct kbr_open *open = file->private_data;
	fmode_t mode = kbr_ioctl_mode(open, cmd);
	long ret = 0;

	if (mode && !(file->f_mode & mode))
		return -EBADF;
	kbr_open_enter(open);
	if (kbr_open_is_left(open) && kbr_ioctl_waits(file, cmd))
		ret = kbr_open_await_return(open, KBR_WAIT_RESTART);
	if (!ret || ret == -ENODATA) {
		do {
			ret = kbr_ioctl_once(file, cmd, (void __user *)arg);
		} while (ret < 0 && kbr_ioctl_waits(file, cmd) && kbr_open_again(open, &ret));
	}
	kbr_open_exit(open);
	return ret;
}
