// SPDX-License-Identifier: GPL-2.0-only
/*
 * The character devices: device numbers, open, release, poll, and the table of file operations.
 * No other file of this folder calls this one.
 *
 * Documentation/ABI/testing/dev-kbroker is the contract; comments cite its
 * sentences by number. The formats are in lines.c, record.c and batch.c.
 */
#include <linux/cdev.h>
#include <linux/module.h>
#include <linux/poll.h>
#include <linux/printk.h>
#include <linux/ratelimit.h>
#include <linux/slab.h>

#include "auth/access.h"
#include "broker/broker.h"
#include "broker/devnode.h"
#include "broker/pause.h"
#include "broker/replica_defer.h"
#include "chardev/async.h"
#include "chardev/chardev.h"
#include "chardev/ioctl.h"
#include "chardev/lines.h"
#include "chardev/member.h"
#include "chardev/open.h"
#include "chardev/pause.h"
#include "chardev/queue.h"
#include "chardev/quota.h"
#include "chardev/read.h"
#include "chardev/reader.h"
#include "chardev/reopen.h"
#include "chardev/seek.h"
#include "chardev/snapshot.h"
#include "chardev/splice.h"
#include "chardev/write.h"
#include "chardev/writer.h"
#include "fs/kbrokerfs.h"
#include "kbr_compat.h"

#define KBR_CHARDEV_MINORS	(MINORMASK + 1)

static struct cdev kbr_chardev;

static unsigned int kbr_chardev_major;
module_param_named(major, kbr_chardev_major, uint, 0444);
MODULE_PARM_DESC(major, "major number of the devices; 0, the default, selects any free one");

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
