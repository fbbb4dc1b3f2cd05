// SPDX-License-Identifier: GPL-2.0-only
/* The file of the service for remote storage; linux/kbroker_tier.h describes it. */
#include <linux/anon_inodes.h>
#include <linux/fs.h>
#include <linux/module.h>
#include <linux/slab.h>
#include <linux/srcu.h>
#include <linux/uaccess.h>

#include "broker/broker.h"
#include "broker/replica.h"
#include "broker/tier.h"
#include "broker/tier_file.h"

/* While jobs wait for room in the cache, a reader of the file looks at them this often, ms. */
#define KBR_TIER_FULL_MS	100
/* An answer has a chunk, or one large batch and an empty one. */
#define KBR_TIER_ANSWER_MAX	(KBR_BATCH_BYTES_MAX + KBROKER_TIER_CHUNK_BYTES)

static ssize_t kbr_tier_file_read(struct file *file, char __user *buf, size_t size, loff_t *pos)
{
	struct kbr_broker *broker = file->private_data;
	DEFINE_WAIT_FUNC(wait, woken_wake_function);
	struct kbr_tier *tier = &broker->tier;
	struct kbroker_tier_job job;
	int ret = 0;

	if (size != sizeof(job))
		return -EINVAL;
	add_wait_queue(&tier->wait, &wait);
	while (!READ_ONCE(tier->stopped) && (ret = kbr_tier_take(tier, &job)) <= 0) {
		if (file->f_flags & O_NONBLOCK || signal_pending(current)) {
			remove_wait_queue(&tier->wait, &wait);
			return file->f_flags & O_NONBLOCK ? -EAGAIN : -ERESTARTSYS;
		}
		wait_woken(&wait, TASK_INTERRUPTIBLE,
			   ret ? msecs_to_jiffies(KBR_TIER_FULL_MS) : MAX_SCHEDULE_TIMEOUT);
	}
	remove_wait_queue(&tier->wait, &wait);
	if (ret <= 0)
		return 0;
	if (!copy_to_user(buf, &job, size))
		return size;
	kbr_tier_answer(tier, &(struct kbroker_tier_answer) { .id = job.id, .error = EAGAIN },
			NULL, 0);
	return -EFAULT;
}

static ssize_t kbr_tier_file_write(struct kiocb *iocb, struct iov_iter *from)
{
	struct kbr_broker *broker = iocb->ki_filp->private_data;
	size_t size = iov_iter_count(from), len;
	struct kbroker_tier_answer answer;
	u8 *data = NULL;
	int err = 0;

	if (size < sizeof(answer))
		return -EINVAL;
	if (!copy_from_iter_full(&answer, sizeof(answer), from))
		return -EFAULT;
	len = size - sizeof(answer);
	if (len > KBR_TIER_ANSWER_MAX) {
		err = -EINVAL;
	} else if (len) {
		/* User-mode Linux maps each page of vmalloc() with a system call of the host. */
		data = kvmalloc(len, GFP_KERNEL_ACCOUNT | __GFP_NOWARN |
				(IS_ENABLED(CONFIG_UML) ? __GFP_RETRY_MAYFAIL : 0));
		err = !data ? -ENOMEM : copy_from_iter_full(data, len, from) ? 0 : -EFAULT;
	}
	if (!err)
		return kbr_tier_answer(&broker->tier, &answer, data, len) ?: (ssize_t)size;
	/* End the job all the same, or its readers would wait for ever. */
	answer.error = EAGAIN;
	kbr_tier_answer(&broker->tier, &answer, data, 0);
	return err;
}

/* Check that @part is tiered, and led by this broker. The caller is in an I/O section. */
static int kbr_tier_check_part(struct kbr_partition *part)
{
	if (!part || kbr_topic_gone(part->topic) || !READ_ONCE(part->topic->config.log.tiered))
		return -ENOENT;
	return kbr_partition_opened(part) && kbr_replica_leads(part) ? 0 : -ESTALE;
}

static int kbr_tier_report_part(struct kbr_partition *part, struct kbroker_tier_age newest,
				const struct kbroker_tier_report *report)
{
	struct kbr_log *log = &part->log;
	u32 version = READ_ONCE(log->tier.version);
	bool active = READ_ONCE(log->tier.active);
	s64 floor = READ_ONCE(log->tier.floor);
	int err;

	if (!report->flags && report->end > kbr_partition_stable(part))
		return -ERANGE;
	/* This comes first, because the report lets records leave the disk. */
	WRITE_ONCE(log->tier.newest.end, newest.end);
	WRITE_ONCE(log->tier.newest.newest_ms, newest.newest_ms);
	err = kbr_log_tier_report(log, report);
	if (err)
		return err;
	if (report->flags & KBROKER_TIER_ATTACH) {
		/* The store has only committed records. */
		kbr_partition_raise_hw(part, report->end);
		err = kbr_dir_sync(log->env->dir, log->name);
	}
	if (floor != READ_ONCE(log->tier.floor) || report->flags || !active)
		atomic_set(&part->topic->broker->checkpoints_due, 1);
	else if (version == READ_ONCE(log->tier.version))
		return 0;
	kbr_tier_wake(part);
	return err;
}

int kbr_tier_report(struct kbr_broker *broker, const struct kbroker_tier_report2 *sent)
{
	const struct kbroker_tier_report *report = &sent->report;
	struct kbr_partition *part;
	struct kbr_topic *topic;
	int idx, err;

	if (report->flags & ~KBROKER_TIER_ATTACH || report->state > KBROKER_REMOTE_STATE_CONFLICT ||
	    report->start < -1 || report->end < 0 || report->end > S64_MAX / 2 ||
	    report->oldest_ms < 0 || report->expired.newest_ms < 0 || report->overdue.newest_ms < 0)
		return -EINVAL;
	topic = kbr_topic_lookup_id(broker, report->topic_id);
	part = topic ? kbr_topic_partition(topic, report->partition) : NULL;
	idx = srcu_read_lock(&broker->io);
	err = kbr_tier_check_part(part) ?: kbr_tier_report_part(part, sent->newest, report);
	srcu_read_unlock(&broker->io, idx);
	kbr_topic_put(topic);
	return err;
}

int kbr_tier_remember(struct kbr_broker *broker, const struct kbroker_tier_history *history,
		      const void *data)
{
	struct kbr_topic *topic = kbr_topic_lookup_id(broker, history->topic_id);
	struct kbr_partition *part = topic ? kbr_topic_partition(topic, history->partition) : NULL;
	int idx = srcu_read_lock(&broker->io);
	int err = kbr_tier_check_part(part);

	if (!err && history->leader_epoch != kbr_partition_leader_epoch(part))
		err = -ESTALE;
	err = err ?: kbr_log_history_set(&part->log, data, history->len);
	if (!err)
		kbr_tier_wake(part);
	srcu_read_unlock(&broker->io, idx);
	kbr_topic_put(topic);
	return err;
}

static int kbr_tier_file_remember(struct kbr_broker *broker, const void __user *arg)
{
	struct kbroker_tier_history history;
	void *data;
	int err;

	if (copy_from_user(&history, arg, sizeof(history)))
		return -EFAULT;
	if (history.reserved || history.len > KBROKER_TIER_HISTORY_MAX)
		return -EINVAL;
	data = vmemdup_user(u64_to_user_ptr(history.data), history.len);
	if (IS_ERR(data))
		return PTR_ERR(data);
	err = kbr_tier_remember(broker, &history, data);
	kvfree(data);
	return err;
}

static long kbr_tier_file_ioctl(struct file *file, unsigned int cmd, unsigned long arg)
{
	struct kbroker_tier_report2 sent;

	if (cmd == KBROKER_TIER_IOC_HISTORY)
		return kbr_tier_file_remember(file->private_data, (void __user *)arg);
	if (cmd != KBROKER_TIER_IOC_REPORT2)
		return -ENOTTY;
	if (copy_from_user(&sent, (void __user *)arg, sizeof(sent)))
		return -EFAULT;
	return kbr_tier_report(file->private_data, &sent);
}

static void kbr_tier_close(struct kbr_broker *broker)
{
	kbr_tier_abandon(&broker->tier);
	WRITE_ONCE(broker->tier.open, false);
	wake_up_all(&broker->tier.wait);
	kbr_broker_put(broker);
}

static int kbr_tier_file_release(struct inode *inode, struct file *file)
{
	kbr_tier_close(file->private_data);
	return 0;
}

static const struct file_operations kbr_tier_fops = {
	.owner = THIS_MODULE,
	.read = kbr_tier_file_read,
	.write_iter = kbr_tier_file_write,
	.unlocked_ioctl = kbr_tier_file_ioctl,
	.compat_ioctl = compat_ptr_ioctl,
	.release = kbr_tier_file_release,
};

struct file *kbr_tier_open(struct kbr_broker *broker, struct kbr_refusal *why)
{
	struct kbr_tier *tier = &broker->tier;
	struct file *file;
	int err;

	spin_lock(&tier->lock);
	err = tier->stopped ? -ENODEV : READ_ONCE(tier->open) ? -EBUSY : 0;
	if (!err)
		WRITE_ONCE(tier->open, true);
	spin_unlock(&tier->lock);
	if (err)
		return ERR_PTR(kbr_refuse(why, err, 0, "%s", err == -ENODEV ?
					  "the broker is stopping" :
					  "another process serves the remote storage"));
	kbr_broker_get(broker);
	file = anon_inode_getfile("[kbroker-tier]", &kbr_tier_fops, broker, O_RDWR);
	if (IS_ERR(file))
		kbr_tier_close(broker);
	return file;
}
