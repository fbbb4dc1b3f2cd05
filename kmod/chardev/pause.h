/* SPDX-License-Identifier: GPL-2.0-only */
/* Calls on an open device while its broker restarts; see pause.c. */
#ifndef _KBR_CHARDEV_PAUSE_H
#define _KBR_CHARDEV_PAUSE_H

#include "chardev/open.h"

/**
 * enum kbr_patience - how a call waits for a broker that does not run
 * @KBR_WAIT_NEVER: not at all
 * @KBR_WAIT_RESTART: through a restart, and then up to delivery.timeout.ms for the open's move
 * @KBR_WAIT_STOP: an open that only writes also waits that long after a plain stop
 * @KBR_WAIT_READ: through a restart, and then for the move without a limit
 */
enum kbr_patience { KBR_WAIT_NEVER, KBR_WAIT_RESTART, KBR_WAIT_STOP, KBR_WAIT_READ };

struct kbr_topic *kbr_open_successor(const struct kbr_open *open);
s64 kbr_pause_intact(struct kbr_partition *old, struct kbr_topic *topic);
void kbr_open_wait_moved(struct kbr_open *open);
enum kbr_patience kbr_file_patience(const struct file *file, enum kbr_patience least);
int kbr_open_await_return(struct kbr_open *open, enum kbr_patience patience);
bool kbr_open_again(struct kbr_open *open, long *ret);
void kbr_relay_set(struct kbr_open *open, struct kbr_relay *relay, wait_queue_head_t *queue);
__poll_t kbr_open_poll_left(struct kbr_open *open, __poll_t mask, __poll_t paused);

/** kbr_open_enter() - keep @open at its present broker until kbr_open_exit(); returns @open */
static inline struct kbr_open *kbr_open_enter(struct kbr_open *open)
{
	if (unlikely(atomic_add_negative(1, &open->calls)))
		kbr_open_wait_moved(open);
	return open;
}

/** kbr_open_exit() - undo kbr_open_enter(); any context */
static inline void kbr_open_exit(struct kbr_open *open)
{
	smp_mb__before_atomic();	/* pairs with the cmpxchg in kbr_reopen_step() */
	atomic_dec(&open->calls);
}

/** kbr_open_is_left() - true if the topic was deleted or the broker has begun to stop */
static inline bool kbr_open_is_left(const struct kbr_open *open)
{
	const struct kbr_topic *topic = kbr_open_topic(open);

	return unlikely(READ_ONCE(topic->state) >= KBR_TOPIC_DELETING ||
			READ_ONCE(topic->broker->dead) ||
			kbr_broker_state(topic->broker) != KBR_BROKER_RUNNING);
}

/**
 * kbr_open_await() - if the open's broker does not run, wait until the open has moved to the next
 * @open: the open
 * @patience: how long to wait
 *
 * Context: the caller has entered the open once, and holds no lock. The wait exits the open.
 * Return: 0; -ENODATA P12 applies; -EAGAIN with KBR_WAIT_NEVER; -ERESTARTSYS; -ENODEV the time is
 * over; an error of open() that keeps the open from moving.
 */
static inline int kbr_open_await(struct kbr_open *open, enum kbr_patience patience)
{
	return kbr_open_is_left(open) ? kbr_open_await_return(open, patience) : 0;
}

/** kbr_open_await_running() - kbr_open_await() for a call that P12 fails with -ENODEV */
static inline int kbr_open_await_running(struct kbr_open *open, enum kbr_patience patience)
{
	int err = kbr_open_await(open, patience);

	return err == -ENODATA ? -ENODEV : err;
}

/** kbr_relay_poll() - in poll(), make sure that @queue wakes the pollers of @open, if it has any */
static inline void kbr_relay_poll(struct kbr_open *open, struct kbr_relay *relay,
				  wait_queue_head_t *queue)
{
	if (!list_empty(&open->wait.head) &&
	    (READ_ONCE(relay->queue) != queue || list_empty(&relay->entry.entry)))
		kbr_relay_set(open, relay, queue);
}

#endif /* _KBR_CHARDEV_PAUSE_H */
