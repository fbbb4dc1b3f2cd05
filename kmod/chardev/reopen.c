// SPDX-License-Identifier: GPL-2.0-only
/*
 * Lets a program that has a device open for writing continue after a restart of the broker: P12 of the ABI.
 *
 * After its restart the broker is a new object with new topics. So the file gets a new
 * struct kbr_open, which takes over the writer's settings and its unfinished line. Calls
 * in progress still use the old one, which is therefore kept until the last close.
 */
#include <linux/fs.h>
#include <linux/module.h>
#include <linux/sched/signal.h>
#include <linux/slab.h>

#include "broker/broker.h"
#include "chardev/open.h"

static bool kbr_reopen_wait = true;

static int kbr_reopen_set_wait(const char *value, const struct kernel_param *param)
{
	int err = param_set_bool(value, param);

	kbr_broker_wake_waiters();
	return err;
}

static const struct kernel_param_ops kbr_reopen_param_ops = {
	.set = kbr_reopen_set_wait,
	.get = param_get_bool,
};

module_param_cb(writers_wait, &kbr_reopen_param_ops, &kbr_reopen_wait, 0644);
MODULE_PARM_DESC(writers_wait,
		 "open writers wait for a stopped broker to return; N ends such waits, to unload the module");

/* Find topic @old in the restarted @broker. Returns a reference, or ERR_PTR(-ENODEV). */
static struct kbr_topic *kbr_reopen_match(struct kbr_broker *broker, const struct kbr_topic *old)
{
	struct kbr_topic *topic = NULL;

	if (broker->knet == old->broker->knet &&
	    !memcmp(broker->directory_id, old->broker->directory_id, sizeof(broker->directory_id)))
		topic = kbr_topic_lookup(broker, old->name);
	if (topic && !memcmp(topic->id, old->id, sizeof(topic->id)))
		return topic;
	kbr_topic_put(topic);
	return ERR_PTR(-ENODEV);
}

/* Get topic @old after a restart. NULL: its broker is not back yet; -ENODEV: the topic or broker is gone for good. */
static struct kbr_topic *kbr_reopen_find(const struct kbr_topic *old)
{
	struct kbr_broker *broker;
	struct kbr_topic *topic;

	if (READ_ONCE(old->state) >= KBR_TOPIC_DELETING)
		return ERR_PTR(-ENODEV);
	broker = kbr_broker_lookup(old->broker->name);
	if (!broker)
		return READ_ONCE(kbr_reopen_wait) ? NULL : ERR_PTR(-ENODEV);
	topic = kbr_reopen_match(broker, old);
	kbr_broker_put(broker);
	return topic;
}

/* Like kbr_reopen_find(), but wait up to delivery.timeout.ms for the broker to return. */
static struct kbr_topic *kbr_reopen_await(const struct kbr_topic *old)
{
	long left = msecs_to_jiffies(min_t(s64, READ_ONCE(old->config.delivery_timeout_ms), INT_MAX));
	DEFINE_WAIT_FUNC(wait, woken_wake_function);
	struct kbr_topic *topic;

	add_wait_queue(kbr_broker_wait_queue(), &wait);
	while (!(topic = kbr_reopen_find(old)) && left) {
		if (signal_pending(current)) {
			topic = ERR_PTR(-ERESTARTSYS);
			break;
		}
		left = wait_woken(&wait, TASK_INTERRUPTIBLE, left);
	}
	remove_wait_queue(kbr_broker_wait_queue(), &wait);
	return topic;
}

/* Were all writes through @old that did not wait for acks committed before its broker stopped? */
static bool kbr_reopen_all_committed(struct kbr_open *old)
{
	const struct kbr_written *written;
	unsigned int i;

	for (i = 0; i < old->writer.written_count; i++) {
		written = &old->writer.written[i];
		if (written->forwarded && kbr_forwarded_fate(written->forwarded) <= 0)
			return false;
		if (written->unsettled &&
		    kbr_partition_acked(kbr_open_partition(old, i), written->end - 1, written->failures) <= 0)
			return false;
	}
	return true;
}

/* Move the writer's settings and unfinished line to @open. Of earlier writes, only a possible loss carries over. */
static void kbr_reopen_take_over(struct kbr_open *open, struct kbr_open *old)
{
	struct kbr_writer *writer = &open->writer, *from = &old->writer;

	open->handle.format = old->handle.format;
	writer->acks = from->acks;
	writer->target = from->target;
	writer->mirror = from->mirror;
	writer->last = from->last;
	swap(writer->stage, from->stage);
	swap(writer->stage_size, from->stage_size);
	writer->pending = from->pending;
	writer->pending_seq = from->pending_seq;
	writer->pending_tgid = from->pending_tgid;
	writer->killed_tgid = from->killed_tgid;
	from->pending = 0;
	/* The transaction has ended, but the program must leave it explicitly before it can write again. */
	kbr_devtxn_move(&from->txn_member, &writer->txn_member);
	/* W5: with flush.policy=async, committed records are certain to be on disk only after a clean stop. */
	writer->lost = from->lost || (from->unsettled && (!kbr_open_topic(open)->broker->clean ||
							  !kbr_reopen_all_committed(old)));
	writer->unsettled = writer->lost;
	writer->crashed = writer->lost;
}

static struct kbr_open *kbr_reopen_open(const struct kbr_open *old, struct kbr_topic *topic)
{
	struct kbr_open *open = kzalloc(sizeof(*open), GFP_KERNEL_ACCOUNT);
	int err;

	if (!open)
		return ERR_PTR(-ENOMEM);
	if (old->part)
		open->part = kbr_topic_partition(topic, old->part->index);
	kbr_open_init_writer(open);
	kbr_open_init_quota(open);
	err = kbr_open_init_reader(open);
	if (!err)
		err = kbr_handle_add(&open->handle, topic, old->handle.partition,
				     old->handle.mode);
	if (!err)
		return open;
	kbr_open_destroy_reader(open);
	kbr_open_destroy_writer(open);
	kfree(open);
	return ERR_PTR(err);
}

/* Replace @slot's open by a new one of @topic, unless another thread was faster. */
static int kbr_reopen_move(struct kbr_open **slot, struct kbr_open *old, struct kbr_topic *topic)
{
	struct kbr_open *open;
	int err = 0;

	if (mutex_lock_interruptible(&old->writer.lock))
		return -ERESTARTSYS;
	if (READ_ONCE(*slot) != old)
		goto out;
	open = kbr_reopen_open(old, topic);
	err = PTR_ERR_OR_ZERO(open);
	if (!err) {
		kbr_reopen_take_over(open, old);
		open->former = old;
		smp_store_release(slot, open);	/* pairs with kbr_open_current() */
	}
out:
	mutex_unlock(&old->writer.lock);
	return err;
}

/*
 * Do calls on @file wait for a broker that restarts?
 *
 * The runtimes of some languages set O_NONBLOCK on every file, so the flag alone does not say that the
 * program can handle the error.
 */
bool kbr_file_is_patient(const struct file *file)
{
	const struct kbr_open *open = kbr_open_current(file);

	return !(file->f_flags & O_NONBLOCK) || READ_ONCE(open->writer.acks) == KBR_ACKS_ALL;
}

/** kbr_open_is_left() - true if the topic was deleted or the broker is stopping, so writes fail with ENODEV */
bool kbr_open_is_left(const struct kbr_open *open)
{
	const struct kbr_topic *topic = kbr_open_topic(open);

	return kbr_topic_gone(topic) || READ_ONCE(topic->broker->state) != KBR_BROKER_RUNNING;
}

/**
 * kbr_open_reopen() - switch a file to its broker's new instance after a restart
 * @slot: the file's open, which is replaced
 * @wait: wait until the broker runs, for delivery.timeout.ms at most
 *
 * For opens that only write: readers see the end of the file.
 *
 * Return: 0; -ENODEV the topic or its broker is gone; -ERESTARTSYS; as kbr_handle_add().
 */
int kbr_open_reopen(struct kbr_open **slot, bool wait)
{
	struct kbr_open *old = READ_ONCE(*slot);
	struct kbr_topic *topic;
	int err;

	if (!kbr_open_is_left(old))
		return 0;
	if (old->handle.mode & FMODE_READ)
		return -ENODEV;
	topic = wait ? kbr_reopen_await(kbr_open_topic(old)) : kbr_reopen_find(kbr_open_topic(old));
	if (IS_ERR_OR_NULL(topic))
		return topic ? PTR_ERR(topic) : -ENODEV;
	err = kbr_reopen_move(slot, old, topic);
	kbr_topic_put(topic);
	return err;
}
