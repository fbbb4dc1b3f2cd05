// SPDX-License-Identifier: GPL-2.0-only
/*
 * Transaction descriptors, and how opens join them: T4 to T14 of the ABI. writer.c has the writes.
 * Members of groups join here too (X1).
 * devtxns/devtxn.h explains device transactions.
 */
#include <linux/anon_inodes.h>
#include <linux/file.h>
#include <linux/fs.h>
#include <linux/poll.h>
#include <linux/seq_file.h>
#include <linux/uaccess.h>

#include "chardev/lines.h"
#include "chardev/member.h"
#include "chardev/txn.h"
#include "devtxns/devtxn_read.h"

/* ---- the descriptor ---- */

static int kbr_txn_file_release(struct inode *inode, struct file *file)
{
	kbr_devtxn_close(file->private_data);
	return 0;
}

static long kbr_txn_file_ioctl(struct file *file, unsigned int cmd, unsigned long arg)
{
	switch (cmd) {
	case KBROKER_IOC_TXN_COMMIT:
		return kbr_devtxn_end(file->private_data, true);
	case KBROKER_IOC_TXN_ABORT:
		return kbr_devtxn_end(file->private_data, false);
	default:
		return -ENOTTY;
	}
}

static __poll_t kbr_txn_file_poll(struct file *file, poll_table *wait)
{
	struct kbr_devtxn *txn = file->private_data;
	int step;

	kbr_poll_wait(file, &txn->wait, wait);
	kbr_poll_wait(file, kbr_txn_wait_head(txn->coord), wait);
	step = kbr_devtxn_look(txn);
	if (!step)
		return 0;
	return step < 0 ? EPOLLHUP | EPOLLERR : EPOLLHUP;
}

static void kbr_txn_file_show(struct seq_file *m, struct file *file)
{
	const struct kbr_devtxn *txn = file->private_data;

	seq_printf(m, "kbroker-transactional-id:\t%s\n", txn->id);
}

static const struct file_operations kbr_txn_file_fops = {
	.owner		= THIS_MODULE,
	.release	= kbr_txn_file_release,
	.unlocked_ioctl	= kbr_txn_file_ioctl,
	.compat_ioctl	= compat_ptr_ioctl,
	.poll		= kbr_txn_file_poll,
	.show_fdinfo	= kbr_txn_file_show,
	.llseek		= noop_llseek,
};

/* ---- opens ---- */

/* May the open join another transaction, or leave its own? Writer lock held. */
static int kbr_txn_check_member(struct kbr_writer *writer, bool join)
{
	bool open = writer->txn_member.txn && !kbr_devtxn_look(writer->txn_member.txn);

	if (join && writer->mirror)
		return -EINVAL;
	kbr_lines_forget_killed(writer);
	if (writer->pending && writer->txn_member.txn && !open) {
		/* The transaction has ended, so the unfinished line cannot become a record. */
		WRITE_ONCE(writer->pending, 0);
		writer->pending_seq++;
	}
	return writer->pending || (join && open) ? -EBUSY : 0;
}

/* Move a member of a group from @old to @txn. Its reader is locked. */
static int kbr_txn_move_reader(struct kbr_open *open, struct kbr_devtxn *old,
			       struct kbr_devtxn *txn)
{
	struct kbr_devgroup_member *reader = &kbr_open_group(open)->member;
	bool was_in = READ_ONCE(reader->txn_step) != KBR_DEVGROUP_TXN_NONE;
	int err = kbr_devtxn_set_reader(&open->writer.txn_member, reader, txn);

	/* X3: without @old, a restart of the broker has ended the transaction. */
	if (!err && was_in && (!old || kbr_devtxn_look(old) < 0))
		kbr_open_drop_line(open);
	return err;
}

/* X6: wait without the reader's lock, so that the open's other calls fail instead of waiting. */
static int kbr_txn_set_reader(struct kbr_open *open, struct kbr_devtxn *txn)
{
	struct kbr_devtxn *old;
	int err;

	do {
		if (mutex_lock_interruptible(&open->reader.lock))
			return -ERESTARTSYS;
		old = open->writer.txn_member.txn;
		if (old)
			kref_get(&old->ref);
		err = kbr_txn_move_reader(open, old, txn);
		mutex_unlock(&open->reader.lock);
		if (err == -EAGAIN &&
		    wait_event_interruptible(old->wait, READ_ONCE(old->step) > KBR_DEVTXN_ENDING))
			err = -ERESTARTSYS;
		kbr_devtxn_put(old);
	} while (err == -EAGAIN);
	return err;
}

/* Join @txn, or with NULL leave. If that fails the open stays where it was. */
static int kbr_txn_set_member(struct kbr_open *open, struct kbr_devtxn *txn)
{
	struct kbr_writer *writer = &open->writer;
	struct kbr_devtxn_member next = { .pending = &writer->pending };
	int err;

	if (kbr_open_group(open))
		return kbr_txn_set_reader(open, txn);
	if (mutex_lock_interruptible(&writer->lock))
		return -ERESTARTSYS;
	err = 0;
	if (!txn || writer->txn_member.txn != txn) {
		err = kbr_txn_check_member(writer, txn);
		if (!err && txn)
			err = kbr_devtxn_join(txn, &next);
		if (!err) {
			kbr_devtxn_leave(&writer->txn_member);
			kbr_devtxn_move(&next, &writer->txn_member);
		}
	}
	mutex_unlock(&writer->lock);
	return err;
}

/* Make @open join the transaction @file, and install a descriptor for @file. Returns it, or an error. */
static int kbr_txn_publish(struct kbr_open *open, struct file *file)
{
	int fd = get_unused_fd_flags(O_CLOEXEC);
	int err;

	if (fd < 0)
		return fd;
	err = kbr_txn_set_member(open, file->private_data);
	if (err) {
		put_unused_fd(fd);
		return err;
	}
	fd_install(fd, file);
	return fd;
}

long kbr_open_begin_txn(struct kbr_open *open, void __user *arg)
{
	struct kbroker_txn params;
	struct kbr_devtxn *txn;
	struct file *file;
	int ret;

	if (copy_from_user(&params, arg, sizeof(params)))
		return -EFAULT;
	if (params.flags)
		return -EINVAL;
	/* Check the open first, so that most errors are found without asking the coordinator. */
	if (mutex_lock_interruptible(&open->writer.lock))
		return -ERESTARTSYS;
	ret = kbr_txn_check_member(&open->writer, true);
	mutex_unlock(&open->writer.lock);
	if (ret)
		return ret;
	ret = kbr_devtxn_begin(kbr_open_topic(open)->broker, params.timeout_ms, &txn);
	if (ret)
		return ret == -EINTR ? -ERESTARTSYS : ret;
	file = anon_inode_getfile("[kbroker-transaction]", &kbr_txn_file_fops, txn, O_RDWR);
	if (IS_ERR(file)) {
		kbr_devtxn_close(txn);
		return PTR_ERR(file);
	}
	ret = kbr_txn_publish(open, file);
	if (ret < 0)
		fput(file);
	return ret;
}

/*
 * Get the transaction that @file is, or that @file has joined if it is a device like @device.
 * Returns a reference, or NULL.
 */
static struct kbr_devtxn *kbr_txn_of(struct file *file, const struct file *device)
{
	struct kbr_open *open = file->f_op == device->f_op ? file->private_data : NULL;
	struct kbr_devtxn *txn;

	if (!open && file->f_op != &kbr_txn_file_fops)
		return NULL;
	rcu_read_lock();
	txn = open ? READ_ONCE(open->writer.txn_member.txn) : file->private_data;
	if (txn && !kref_get_unless_zero(&txn->ref))
		txn = NULL;
	rcu_read_unlock();
	return txn;
}

long kbr_open_join_txn(struct file *device, s32 fd)
{
	struct kbr_open *open = device->private_data;
	struct kbr_devtxn *txn;
	struct file *file;
	long err;

	if (fd == -1)
		return kbr_txn_set_member(open, NULL);
	file = fget(fd);
	if (!file)
		return -EBADF;
	txn = kbr_txn_of(file, device);
	if (!txn)
		err = -EINVAL;
	else if (txn->broker != kbr_open_topic(open)->broker)
		err = kbr_devtxn_look(txn) ? -ECANCELED : -EXDEV;
	else
		err = kbr_txn_set_member(open, txn);
	kbr_devtxn_put(txn);
	fput(file);
	return err;
}
