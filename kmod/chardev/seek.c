// SPDX-License-Identifier: GPL-2.0-only
/* lseek(2) on a device: P3 to P5a and A4 of the ABI. */
#include "broker/replica.h"
#include "chardev/member.h"
#include "chardev/pause.h"
#include "chardev/reader.h"
#include "chardev/seek.h"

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
		open->reader.overtaken = false;
		kbr_reader_seek(open, 0, ret);
		ret = kbr_reader_skip_gap(open);
	} else if (kbr_open_group(open)) {
		ret = -ESPIPE;	/* the open joined a group meanwhile */
	} else {
		open->reader.overtaken = false;
		ret = kbr_open_seek_all(open, whence);
	}
	mutex_unlock(&open->reader.lock);
	return ret;
}

loff_t kbr_chardev_llseek(struct file *file, loff_t offset, int whence)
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
