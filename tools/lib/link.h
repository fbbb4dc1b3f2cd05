/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * The link of a reader to its broker: its waits, its stop, and KBROKER_OPEN_WAIT.
 *
 * With that flag, a thread closes the reader's devices when the broker has stopped, since the
 * program may be busy for longer than an upgrade waits. So the reader uses its devices only with
 * the link's lock, or a pin. The reader's own calls open them again.
 */
#ifndef _KB_LIB_LINK_H
#define _KB_LIB_LINK_H

#include <pthread.h>
#include <stddef.h>

#include "comeback.h"
#include "lock.h"

/* The data of the timer's events in the epoll set */
#define KBL_LINK_TIMER	UINT32_MAX

/**
 * struct kbl_link_ops - the reader's part; each function gets the reader, and runs with the lock
 * @attach: opens the devices; returns 0 or a negative errno, after which @detach is called
 * @detach: closes them with kbl_link_close_device(); the thread calls it, too
 * @device: returns any open device, or -1
 */
struct kbl_link_ops {
	int (*attach)(void *reader);
	void (*detach)(void *reader);
	int (*device)(void *reader);
};

/**
 * struct kbl_link - the link of one reader
 * @ops: the reader's functions
 * @reader: their argument
 * @topic: the topic; the link owns the names
 * @waits: KBROKER_OPEN_WAIT; without it the lock is not used
 * @stopped: kbl_link_stop() was called (atomic)
 * @closing: the thread shall end
 * @away: 0 while the devices are open; else -EAGAIN, or why they cannot be opened
 * @losses: how often they were closed
 * @pins: calls that use a device without the lock
 * @epoll: has the devices and @timer; -1 if the reader needs none
 * @timer: readable from @due on, and after a stop
 * @due: the monotonic time in ms at which the reader has something to do; 0 for never
 * @lock: protects the devices and the members from @closing on
 * @changed: @closing was set, or @pins has fallen
 * @thread: the thread
 * @pid: the process that has the thread, or 0
 */
struct kbl_link {
	const struct kbl_link_ops *ops;
	void *reader;
	struct kbl_comeback topic;
	bool waits;
	bool stopped;
	bool closing;
	int away;
	unsigned int losses;
	unsigned int pins;
	int epoll;
	int timer;
	int64_t due;
	struct kbl_lock lock;
	struct kbl_event changed;
	pthread_t thread;
	pid_t pid;
};

static inline void kbl_link_lock(struct kbl_link *link)
{
	if (link->waits)
		kbl_lock(&link->lock);
}

static inline void kbl_link_unlock(struct kbl_link *link)
{
	if (link->waits)
		kbl_unlock(&link->lock);
}

static inline bool kbl_link_is_stopped(const struct kbl_link *link)
{
	return __atomic_load_n(&link->stopped, __ATOMIC_SEQ_CST);
}

/* These functions are called without the lock. Errors are negative errnos. */

/**
 * kbl_link_init() - set up a link; call kbl_link_release() also after an error
 * @link: has its ops, reader and waits, and is zero otherwise
 * @mount: where the devices are, or NULL
 * @topic: the topic's name
 * @several: the reader has several devices, so it always needs an epoll set
 */
int kbl_link_init(struct kbl_link *link, const char *mount, const char *topic, bool several);
/** kbl_link_open() - attach the reader for the first time */
int kbl_link_open(struct kbl_link *link);
/** kbl_link_is_away() - whether the reader waits for its broker; call without the lock */
bool kbl_link_is_away(struct kbl_link *link);
/** kbl_link_rejoin() - kbl_link_tend() for a caller without the lock */
int kbl_link_rejoin(struct kbl_link *link);
/** kbl_link_release() - end the thread and free the link; the reader closes its devices then */
void kbl_link_release(struct kbl_link *link);
/** kbl_link_abandon() - only close the link's descriptors, as after fork() */
void kbl_link_abandon(struct kbl_link *link);
/** kbl_link_stop() - end the present wait and all later ones; safe in a signal handler */
void kbl_link_stop(struct kbl_link *link);
/** kbl_link_fd() - the descriptor that the program polls */
int kbl_link_fd(const struct kbl_link *link);
/** kbl_link_pin() - return a device that stays open until kbl_link_unpin(), or @link->away */
int kbl_link_pin(struct kbl_link *link);
void kbl_link_unpin(struct kbl_link *link);

/* These functions are called with the lock. Those that wait or detach release it meanwhile. */

/** kbl_link_add_device() - let the device @fd end waits, with @data in its events */
int kbl_link_add_device(struct kbl_link *link, int fd, uint32_t data);
/** kbl_link_close_device() - close *@fd unless it is -1, and set it to that */
void kbl_link_close_device(struct kbl_link *link, int *fd);
/** kbl_link_set_due() - set @link->due and the timer */
void kbl_link_set_due(struct kbl_link *link, int64_t due);
/** kbl_link_lose() - detach a reader that waits for its broker; false if it does not wait */
bool kbl_link_lose(struct kbl_link *link);
/** kbl_link_check() - kbl_link_lose() if the devices have ended; whether the reader is detached */
bool kbl_link_check(struct kbl_link *link);
/** kbl_link_tend() - attach a detached reader if that is due; -ECANCELED, or @link->away */
int kbl_link_tend(struct kbl_link *link);
/** kbl_link_await() - wait until the reader is attached, or cannot be */
int kbl_link_await(struct kbl_link *link);
/** kbl_link_sleep() - wait for a device, the timer or the end of @timeout_ms; 0 or -EINTR */
int kbl_link_sleep(struct kbl_link *link, int timeout_ms);

#endif /* _KB_LIB_LINK_H */
