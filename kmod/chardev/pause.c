// SPDX-License-Identifier: GPL-2.0-only
/*
 * How calls and poll() wait while the broker of an open device restarts: S1 to S4 of the ABI.
 * reopen.c ends that pause.
 */
#include <linux/module.h>
#include <linux/sched/signal.h>

#include "broker/broker.h"
#include "broker/partition_read.h"
#include "broker/pause.h"
#include "broker/replica.h"
#include "chardev/pause.h"

static bool kbr_writers_wait = true;

static int kbr_writers_set_wait(const char *value, const struct kernel_param *param)
{
	int err = param_set_bool(value, param);

	kbr_broker_wake_waiters();
	return err;
}

static const struct kernel_param_ops kbr_writers_wait_ops = {
	.set = kbr_writers_set_wait,
	.get = param_get_bool,
};

module_param_cb(writers_wait, &kbr_writers_wait_ops, &kbr_writers_wait, 0644);
MODULE_PARM_DESC(writers_wait,
		 "whether writers with open devices wait for a stopped broker to restart; N ends such waits, so that the module can be unloaded");

/** kbr_open_successor() - get @open's next topic; returns as kbr_topic_successor() */
struct kbr_topic *kbr_open_successor(const struct kbr_open *open)
{
	const struct kbr_topic *old = kbr_open_topic(open);

	if (READ_ONCE(open->reopen.refused) ||
	    ((open->handle.mode & FMODE_READ) && kbr_broker_pause(old->broker) == KBR_PAUSE_NONE))
		return ERR_PTR(-ENODEV);
	return kbr_topic_successor(old);
}

/**
 * kbr_pause_intact() - find the offset up to which a partition has kept its records in a restart
 * @old: the partition before the restart
 * @topic: its topic after the restart
 *
 * Return: that offset; S64_MAX if missing records may come back from another broker or a repair.
 */
s64 kbr_pause_intact(struct kbr_partition *old, struct kbr_topic *topic)
{
	struct kbr_partition *part = kbr_topic_partition(topic, old->index);
	struct kbr_replica_state state;
	s32 found;
	s64 end;

	if (old->replicas && (!kbr_replica_get(old, &state, NULL) || state.replicas.count != 1 ||
			      state.replicas.id[0] != old->topic->broker->id))
		return S64_MAX;
	if (READ_ONCE(topic->config.mirror) || kbr_partition_is_lost(part) ||
	    kbr_partition_epoch_end(part, kbr_partition_leader_epoch(old), &found, &end))
		return S64_MAX;
	return end < 0 ? kbr_log_end(&part->log) : end;
}

/** kbr_open_wait_moved() - the slow path of kbr_open_enter() */
void kbr_open_wait_moved(struct kbr_open *open)
{
	wait_event(open->wait, atomic_read_acquire(&open->calls) > 0);
}

/*
 * How do writes on @file wait for their broker? The runtimes of some languages set O_NONBLOCK on
 * every file, so the flag alone does not say that the program can handle an error.
 */
enum kbr_patience kbr_file_patience(const struct file *file, enum kbr_patience least)
{
	const struct kbr_open *open = file->private_data;

	return !(file->f_flags & O_NONBLOCK) || READ_ONCE(open->writer.acks) == KBR_ACKS_ALL ?
	       KBR_WAIT_STOP : least;
}

/* One look of kbr_open_await() */
static int kbr_open_outlook(struct kbr_open *open, enum kbr_patience patience)
{
	enum kbr_pause_state pause;
	struct kbr_topic *topic;

	if (!kbr_open_is_left(open))
		return 0;
	pause = kbr_broker_pause(kbr_open_topic(open)->broker);
	topic = kbr_open_successor(open);
	if (IS_ERR(topic))
		return -ENODATA;
	kbr_topic_put(topic);
	if (topic)
		return READ_ONCE(open->reopen.err) ?: -EAGAIN;
	if (pause == KBR_PAUSE_NONE && (patience != KBR_WAIT_STOP || !READ_ONCE(kbr_writers_wait)))
		return -ENODATA;
	return pause == KBR_PAUSE_LATE ? -ENODEV : -EAGAIN;
}

/* The slow path of kbr_open_await() */
int kbr_open_await_return(struct kbr_open *open, enum kbr_patience patience)
{
	s64 ms = READ_ONCE(kbr_open_topic(open)->config.delivery_timeout_ms);
	long left = msecs_to_jiffies(min_t(s64, ms, INT_MAX));
	DEFINE_WAIT_FUNC(wait, woken_wake_function);
	bool endless;
	int err;

	if (patience == KBR_WAIT_NEVER)
		return kbr_open_outlook(open, patience);
	add_wait_queue(&open->wait, &wait);
	while ((err = kbr_open_outlook(open, patience)) == -EAGAIN) {
		/* A restart has its own deadline. */
		endless = patience == KBR_WAIT_READ ||
			  kbr_broker_pause(kbr_open_topic(open)->broker) == KBR_PAUSE_AWAY;
		err = signal_pending(current) ? -ERESTARTSYS : endless || left ? 0 : -ENODEV;
		if (err)
			break;
		kbr_open_exit(open);
		if (endless)
			wait_woken(&wait, TASK_INTERRUPTIBLE, MAX_SCHEDULE_TIMEOUT);
		else
			left = wait_woken(&wait, TASK_INTERRUPTIBLE, left);
		kbr_open_enter(open);
	}
	remove_wait_queue(&open->wait, &wait);
	return err;
}

/**
 * kbr_open_again() - if a call has failed because its broker restarts, wait for the broker
 * @open: the open
 * @ret: the call's result, which an error of the wait replaces
 *
 * Context: as kbr_open_await(). Return: true if the call has to be repeated.
 */
bool kbr_open_again(struct kbr_open *open, long *ret)
{
	int err;

	if ((*ret != -ENODEV && *ret != -ENODATA && *ret != -EREMOTE) || !kbr_open_is_left(open))
		return false;
	err = kbr_open_await_return(open, KBR_WAIT_RESTART);
	if (err && err != -ENODATA)
		*ret = err;
	return !err;
}

/* ---- poll() ---- */

static int kbr_relay_wake(wait_queue_entry_t *entry, unsigned int mode, int sync, void *key)
{
	struct kbr_open *open = entry->private;

	/* A relay without pollers leaves its queue, so that it costs the writers nothing. */
	spin_lock(&open->wait.lock);
	if (list_empty(&open->wait.head))
		list_del_init_careful(&entry->entry);
	else
		__wake_up_locked(&open->wait, mode, 0);
	spin_unlock(&open->wait.lock);
	return 0;
}

/** kbr_relay_set() - pass the wake-ups of @queue, or with NULL none, on to the pollers of @open */
void kbr_relay_set(struct kbr_open *open, struct kbr_relay *relay, wait_queue_head_t *queue)
{
	spin_lock(&open->relay_lock);
	/* Another poller may have been faster, and must not miss a wake-up. */
	if (relay->queue && relay->queue != queue)
		remove_wait_queue(relay->queue, &relay->entry);
	if (queue && (relay->queue != queue || list_empty_careful(&relay->entry.entry))) {
		init_waitqueue_func_entry(&relay->entry, kbr_relay_wake);
		relay->entry.private = open;
		add_wait_queue(queue, &relay->entry);
	}
	WRITE_ONCE(relay->queue, queue);
	spin_unlock(&open->relay_lock);
	smp_mb();	/* pairs with wq_has_sleeper() in the waker of @queue */
}

/**
 * kbr_open_poll_left() - adjust the events of an open whose broker does not run
 * @open: the open
 * @mask: the events that P12 gives
 * @paused: the events during a pause
 *
 * Return: the events for poll().
 */
__poll_t kbr_open_poll_left(struct kbr_open *open, __poll_t mask, __poll_t paused)
{
	int err = kbr_open_outlook(open, KBR_WAIT_NEVER);

	if (err == -ENODATA)
		return mask;
	return err == -EAGAIN ? paused : (mask & ~EPOLLHUP) | EPOLLERR;
}
