// SPDX-License-Identifier: LGPL-2.1-or-later
/* Finding out why a reader gets no record; see state.h. */
#include <errno.h>
#include <stdarg.h>
#include <stdio.h>

#include <kbroker/error.h>

#include "lib.h"
#include "queue_state.h"
#include "state.h"

int kbl_state_tell(const struct kbl_why *why, int state, const char *format, ...)
{
	va_list args;

	va_start(args, format);
	vsnprintf(why->text, why->size, format, args);
	va_end(args);
	return state;
}

int kbl_state_of_link(struct kbl_link *link, const struct kbl_why *why)
{
	int fd, state;

	kbl_link_lock(link);
	fd = link->ops->device(link->reader);
	if (kbl_device_ended(fd) && !kbl_link_lose(link))
		state = -ENODEV;
	else if (link->away == -EAGAIN)
		state = kbl_state_tell(why, KBROKER_STATE_AWAY, "the broker has stopped");
	else if (kbl_device_paused(link->ops->device(link->reader)))
		state = kbl_state_tell(why, KBROKER_STATE_AWAY, "the broker is restarting");
	else
		state = link->away;
	kbl_link_unlock(link);
	return state;
}

int kbl_state_find(struct kbl_link *link,
		   int (*look)(void *reader, int fd, const struct kbl_why *why),
		   char *text, size_t size)
{
	const struct kbl_why why = { text, size };
	int state, fd;

	if (size)
		*text = '\0';
	state = kbl_state_of_link(link, &why);
	if (state)
		return state;
	fd = kbl_link_pin(link);
	if (fd >= 0) {
		state = look(link->reader, fd, &why);
		kbl_link_unpin(link);
	}
	/* The broker may have gone during the look, and may even be back. */
	if (state == -ENODEV || state == -EAGAIN || fd == -EAGAIN)
		state = kbl_state_tell(&why, KBROKER_STATE_AWAY, "the broker is restarting");
	return kbl_state_of_link(link, &why) ?: state;
}

int kbl_state_of_queue(int fd, const char *group, const struct kbl_why *why)
{
	struct kbl_queue_state queue;
	int err = kbl_queue_look(fd, &queue);

	if (err)
		return err;
	if (queue.unfinished && (queue.flags & KBROKER_QUEUE_PAUSED))
		return kbl_state_tell(why, KBROKER_STATE_STUCK,
				      "the group is paused until 'kbroker group resume %s'", group);
	if (queue.partition >= 0)
		return kbl_state_tell(why, KBROKER_STATE_STUCK, "partition %d: %s", queue.partition,
				      queue.problem);
	if (queue.withheld)
		return kbl_state_tell(why, KBROKER_STATE_AWAY, "%s", queue.problem);
	if (queue.available)
		return kbl_state_tell(why, KBROKER_STATE_BUSY, "jobs wait for a worker");
	return KBROKER_STATE_IDLE;
}

int kbl_state_of_partition(int fd, int32_t partition, const struct kbl_why *why)
{
	struct kbroker_position at;
	int err = kbl_device_position(fd, partition, &at);

	if (err == -EINTR || err == -ENODEV || err == -ENOMEM)
		return err;
	if (err)
		return kbl_state_tell(why, KBROKER_STATE_STUCK, "partition %d: %s", partition,
				      err == -EIO ? "its log is offline" : kbroker_strerror(err));
	if (at.position >= at.high_watermark || at.log_start >= at.high_watermark)
		return KBROKER_STATE_IDLE;
	return kbl_state_tell(why, KBROKER_STATE_BUSY, "partition %d has more records", partition);
}
