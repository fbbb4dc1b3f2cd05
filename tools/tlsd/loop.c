// SPDX-License-Identifier: GPL-2.0-or-later
/* The event loop; see loop.h. */
#include <errno.h>
#include <stddef.h>
#include <sys/epoll.h>

#include "loop.h"

#define EVENTS_MAX	64

static int epoll = -1;
/* The events that kt_loop_run() is dispatching; kt_loop_forget() clears its source here. */
static struct epoll_event events[EVENTS_MAX];
static int events_count;

int kt_loop_init(void)
{
	epoll = epoll_create1(EPOLL_CLOEXEC);
	return epoll < 0 ? -errno : 0;
}

static int control(int op, struct kt_source *source, bool out)
{
	struct epoll_event event = { .events = out ? EPOLLOUT : EPOLLIN, .data.ptr = source };

	return epoll_ctl(epoll, op, source->fd, &event) ? -errno : 0;
}

int kt_loop_watch(struct kt_source *source, bool out)
{
	return control(EPOLL_CTL_ADD, source, out);
}

void kt_loop_change(struct kt_source *source, bool out)
{
	control(EPOLL_CTL_MOD, source, out);
}

void kt_loop_forget(struct kt_source *source)
{
	int i;

	control(EPOLL_CTL_DEL, source, false);
	for (i = 0; i < events_count; i++)
		if (events[i].data.ptr == source)
			events[i].data.ptr = NULL;
}

void kt_loop_run(int timeout_ms)
{
	int i, count = epoll_wait(epoll, events, EVENTS_MAX, timeout_ms);

	events_count = count < 0 ? 0 : count;
	for (i = 0; i < events_count; i++) {
		struct kt_source *source = events[i].data.ptr;

		if (source)
			source->ready(source);
	}
	events_count = 0;
}
