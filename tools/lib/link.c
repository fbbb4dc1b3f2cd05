// SPDX-License-Identifier: LGPL-2.1-or-later
/* The link of a reader to its broker; see link.h. */
#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include "lib.h"
#include "link.h"

static void kbl_link_set_timer(const struct kbl_link *link, s64 due)
{
	const struct itimerspec time = { .it_value = { due / 1000, due % 1000 * 1000000 } };

	timerfd_settime(link->timer, TFD_TIMER_ABSTIME, &time, NULL);
}

void kbl_link_stop(struct kbl_link *link)
{
	int saved = errno;

	__atomic_store_n(&link->stopped, true, __ATOMIC_SEQ_CST);
	kbl_link_set_timer(link, 1);
	errno = saved;
}

void kbl_link_set_due(struct kbl_link *link, int64_t due)
{
	link->due = due;
	kbl_link_set_timer(link, due);
	if (kbl_link_is_stopped(link))
		kbl_link_stop(link);
}

int kbl_link_add_device(struct kbl_link *link, int fd, uint32_t data)
{
	struct epoll_event event = { .events = EPOLLIN, .data.u32 = data };

	return link->epoll >= 0 && epoll_ctl(link->epoll, EPOLL_CTL_ADD, fd, &event) ? -errno : 0;
}

void kbl_link_close_device(struct kbl_link *link, int *fd)
{
	/* The set would keep a device that a child has inherited. */
	if (*fd >= 0 && link->epoll >= 0)
		epoll_ctl(link->epoll, EPOLL_CTL_DEL, *fd, NULL);
	kbl_close(fd);
}

int kbl_link_fd(const struct kbl_link *link)
{
	return link->epoll >= 0 ? link->epoll : link->ops->device(link->reader);
}

int kbl_link_sleep(struct kbl_link *link, int timeout_ms)
{
	struct pollfd fds[] = { { kbl_link_fd(link), POLLIN }, { link->timer, POLLIN } };
	int err;

	kbl_link_unlock(link);
	err = poll(fds, 2, timeout_ms) < 0 ? -errno : 0;
	kbl_link_lock(link);
	return err;
}

int kbl_link_pin(struct kbl_link *link)
{
	int ret;

	kbl_link_lock(link);
	ret = link->away ?: link->ops->device(link->reader);
	if (link->waits && ret >= 0)
		link->pins++;
	kbl_link_unlock(link);
	return ret;
}

void kbl_link_unpin(struct kbl_link *link)
{
	kbl_link_lock(link);
	if (link->waits && !--link->pins)
		kbl_event_broadcast(&link->changed);
	kbl_link_unlock(link);
}

static void kbl_link_detach(struct kbl_link *link, int why)
{
	link->ops->detach(link->reader);
	link->away = why;
	kbl_link_set_due(link, kbl_monotonic_ms() + KBL_COMEBACK_MS);
}

bool kbl_link_lose(struct kbl_link *link)
{
	unsigned int losses = link->losses;

	if (!link->waits)
		return false;
	/* The end of the broker also ends the calls that have pins. */
	while (link->pins && losses == link->losses)
		kbl_event_wait(&link->changed, &link->lock, -1);
	if (!link->away && losses == link->losses) {
		link->losses++;
		kbl_link_detach(link, -EAGAIN);
	}
	return true;
}

bool kbl_link_check(struct kbl_link *link)
{
	if (link->waits && !link->away && kbl_device_ended(link->ops->device(link->reader)))
		kbl_link_lose(link);
	return link->away;
}

static int kbl_link_attach(struct kbl_link *link)
{
	int err;

	kbl_link_set_due(link, 0);
	link->away = 0;
	if (!link->waits)
		return link->ops->attach(link->reader);
	err = kbl_comeback_ready(&link->topic) ?: link->ops->attach(link->reader);
	err = kbl_comeback_judge(&link->topic, err);
	if (err)
		kbl_link_detach(link, err == -EINTR ? -EAGAIN : err);
	return err;
}

int kbl_link_tend(struct kbl_link *link)
{
	if (kbl_link_is_stopped(link))
		return -ECANCELED;
	return link->away && kbl_monotonic_ms() >= link->due ? kbl_link_attach(link) : link->away;
}

bool kbl_link_is_away(struct kbl_link *link)
{
	bool away;

	kbl_link_lock(link);
	away = link->away == -EAGAIN;
	kbl_link_unlock(link);
	return away;
}

int kbl_link_rejoin(struct kbl_link *link)
{
	int err;

	kbl_link_lock(link);
	err = kbl_link_tend(link);
	kbl_link_unlock(link);
	return err;
}

int kbl_link_await(struct kbl_link *link)
{
	int err = 0;

	while (link->away && !err) {
		err = kbl_link_tend(link);
		if (err == -EAGAIN)
			err = kbl_link_sleep(link, -1);
	}
	return err;
}

/* A thread that waited in poll() for the end of a device would be woken for each record. */
static void *kbl_link_watch(void *arg)
{
	struct kbl_link *link = arg;

	kbl_link_lock(link);
	while (!link->closing) {
		kbl_event_wait(&link->changed, &link->lock, kbl_monotonic_ms() + KBL_WATCH_MS);
		/* The reader may not be complete before it has opened its topic. */
		if (link->topic.known)
			kbl_link_check(link);
	}
	kbl_link_unlock(link);
	return NULL;
}

static int kbl_link_start_thread(struct kbl_link *link)
{
	sigset_t all, before;
	int err;

	/* Signals are for the program's threads. */
	sigfillset(&all);
	pthread_sigmask(SIG_SETMASK, &all, &before);
	err = pthread_create(&link->thread, NULL, kbl_link_watch, link);
	pthread_sigmask(SIG_SETMASK, &before, NULL);
	if (!err)
		link->pid = getpid();
	return -err;
}

int kbl_link_init(struct kbl_link *link, const char *mount, const char *topic, bool several)
{
	int err;

	link->epoll = -1;
	link->timer = timerfd_create(CLOCK_MONOTONIC, TFD_CLOEXEC);
	if (link->timer < 0)
		return -errno;
	link->topic.mount = strdup(kbl_mount(mount));
	link->topic.topic = strdup(topic);
	if (!link->topic.mount || !link->topic.topic)
		return -ENOMEM;
	if (!several && !link->waits)
		return 0;
	link->epoll = epoll_create1(EPOLL_CLOEXEC);
	err = link->epoll < 0 ? -errno : kbl_link_add_device(link, link->timer, KBL_LINK_TIMER);
	return err || !link->waits ? err : kbl_link_start_thread(link);
}

int kbl_link_open(struct kbl_link *link)
{
	int err;

	kbl_link_lock(link);
	err = kbl_link_attach(link);
	if (err == -EAGAIN && link->waits)
		err = kbl_link_await(link);
	kbl_link_unlock(link);
	return err;
}

void kbl_link_abandon(struct kbl_link *link)
{
	kbl_close(&link->epoll);
	kbl_close(&link->timer);
}

void kbl_link_release(struct kbl_link *link)
{
	if (link->pid && link->pid == getpid()) {
		kbl_link_lock(link);
		link->closing = true;
		kbl_event_broadcast(&link->changed);
		kbl_link_unlock(link);
		pthread_join(link->thread, NULL);
	}
	link->waits = false;
	kbl_link_abandon(link);
	free((char *)link->topic.mount);
	free((char *)link->topic.topic);
}
