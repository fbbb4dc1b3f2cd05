// SPDX-License-Identifier: GPL-2.0-or-later
/* Reading a partition from its device; see source.h. */
#include <errno.h>
#include <poll.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "backup/format/batches.h"
#include "backup/source.h"
#include "codec/batch.h"
#include "kbroker.h"
#include "kernel/device.h"
#include "lib/comeback.h"

#define STALL_MS	60000

int kb_source_open(const char *root, const struct kb_topic *topic, int32_t partition)
{
	int fd = kb_batches_open(root, topic->name, topic->id, partition);

	return fd == -ENOENT || fd == -ENXIO ? -ENODEV : fd;
}

int kb_source_position(int fd, struct kbroker_position *position)
{
	*position = (struct kbroker_position) { .partition = -1 };
	return ioctl(fd, KBROKER_IOC_GET_POSITION, position) ? -errno : 0;
}

static ssize_t read_some(int fd, struct kb_buffer *buffer, size_t used, size_t room)
{
	struct kbroker_next next;
	ssize_t n;

	kb_buffer_reserve(buffer, room);
	n = read(fd, buffer->data + used, room - used);
	if (n < 0 && errno == EMSGSIZE && !used) {
		if (ioctl(fd, KBROKER_IOC_NEXT, &next))
			return -errno;
		if (next.partition < 0 || next.size <= room)
			return -EAGAIN;
		return read_some(fd, buffer, 0, next.size);
	}
	return n < 0 ? -errno : n ?: -ENODEV;
}

ssize_t kb_source_read(int fd, struct kb_buffer *buffer, size_t used, size_t room, int64_t end)
{
	struct pollfd pfd = { .fd = fd, .events = POLLIN };
	int64_t deadline = kb_mono_ms() + STALL_MS, before = -1;
	struct kbroker_position at;
	ssize_t n;

	if (used >= room)
		return -EMSGSIZE;
	while ((n = read_some(fd, buffer, used, room)) == -EAGAIN) {
		/* Batches from another broker are under way. Asking for the position would go there, too. */
		if (poll(&pfd, 1, 20) > 0 && kb_mono_ms() < deadline && !kb_interrupted())
			continue;
		/* A restart of the broker is no stall. */
		if (kbl_device_paused(fd))
			before = -1;
		n = kb_source_position(fd, &at);
		if (n || at.position >= end)
			return n;
		if (kb_interrupted())
			return -EINTR;
		/* It moves over aborted records. */
		if (at.position != before)
			deadline = kb_mono_ms() + STALL_MS;
		before = at.position;
		if (kb_mono_ms() >= deadline)
			return -ETIMEDOUT;
	}
	return n;
}

int kb_source_has_last_batch(int fd, const struct kb_saved_partition *old, int64_t end,
			     struct kb_buffer *buffer)
{
	ssize_t n = lseek(fd, old->last_batch, SEEK_SET) < 0 ? -errno :
		    kb_source_read(fd, buffer, 0, KBR_BATCH_HEADER_LEN, end);

	if (n <= 0)
		return n == -EPIPE ? 0 : n;
	return kb_header_has_digest(buffer->data, old->last_header);
}

int kb_source_is_replaced(int fd, const struct kb_saved_partition *old, int64_t end,
			  struct kb_buffer *buffer)
{
	int same = kb_source_has_last_batch(fd, old, end, buffer);
	struct kbroker_position at;

	if (same)
		return same < 0 ? same : 0;
	return kb_source_position(fd, &at) ?: at.log_start <= old->last_batch;
}
