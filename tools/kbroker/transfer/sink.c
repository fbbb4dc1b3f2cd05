// SPDX-License-Identifier: GPL-2.0-or-later
/* Writing batches to a partition of a mirror; see sink.h. */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/param.h>
#include <unistd.h>

#include "base/limits.h"
#include "codec/batch.h"
#include "kbroker.h"
#include "transfer/mirror_batch.h"
#include "transfer/sink.h"

int kb_sink_open(struct kb_sink *sink, const struct kb_topic_dev *dev, int32_t partition)
{
	char *path = kb_asprintf("%s/%" PRId32, dev->dir, partition);
	uint32_t format = KBROKER_FORMAT_BATCH;
	/* Only without acks does a write to another broker return before it is committed. */
	int32_t acks = 0;
	int err;

	*sink = (struct kb_sink) { .fd = open(path, O_RDWR | O_CLOEXEC) };
	if (sink->fd < 0 || ioctl(sink->fd, KBROKER_IOC_SET_FORMAT, &format) ||
	    ioctl(sink->fd, KBROKER_IOC_SET_ACKS, &acks) || ioctl(sink->fd, KBROKER_IOC_SET_MIRROR))
		err = -errno;
	else
		err = kb_sink_resume(sink);
	if (err)
		kb_sink_close(sink);
	free(path);
	return err;
}

void kb_sink_close(struct kb_sink *sink)
{
	if (sink->fd >= 0)
		close(sink->fd);
	sink->fd = -1;
}

int kb_sink_resume(struct kb_sink *sink)
{
	struct kbroker_position pos = { .partition = -1 };

	/* Writes that are under way end first. Their errors are those that the caller is recovering from. */
	if (kb_sink_sync(sink) == -ENODEV)
		return -ENODEV;
	if (ioctl(sink->fd, KBROKER_IOC_GET_POSITION, &pos))
		return -errno;
	sink->start = pos.log_start;
	sink->end = pos.high_watermark;
	return 0;
}

/* The bytes of the first batches that one write takes whole (B3, M6), and the offset after them; 0: no batch */
static size_t one_write(const uint8_t *batches, size_t len, int64_t base, int64_t *end)
{
	struct kbr_batch batch;
	unsigned int count;
	size_t at = 0;

	for (count = 0; count < KBR_WRITE_BATCHES_MAX && at < len; count++, at += batch.size) {
		if (kbr_batch_decode(&batch, batches + at, len - at) || batch.size > len - at)
			break;
		if (at && (at + batch.size > KBR_WRITE_BYTES_MAX || kbr_batch_last_offset(&batch) - base > INT32_MAX))
			break;
		*end = kbr_batch_last_offset(&batch) + 1;
	}
	return at;
}

int kb_sink_write(struct kb_sink *sink, const void *batches, size_t len)
{
	const uint8_t *at = batches;

	while (len) {
		int64_t end = sink->end;
		size_t size = one_write(at, len, sink->end, &end);
		ssize_t written;

		if (!size)
			return -EBADMSG;
		written = write(sink->fd, at, size);
		if (written < 0)
			return -errno;
		if ((size_t)written != size)
			return -EIO;
		sink->end = end;
		at += size;
		len -= size;
	}
	return 0;
}

int kb_sink_skip(struct kb_sink *sink, int64_t to)
{
	uint8_t empty[KBR_BATCH_HEADER_LEN];
	int err = 0;

	if (to - sink->end > KB_SINK_SKIP_MAX)
		return -EOVERFLOW;
	while (!err && sink->end < to) {
		kb_batch_make_empty(empty, sink->end, MIN(to - sink->end, KB_BATCH_SPAN_MAX));
		err = kb_sink_write(sink, empty, sizeof(empty));
	}
	return err;
}

int kb_sink_sync(struct kb_sink *sink)
{
	return fsync(sink->fd) ? -errno : 0;
}

bool kb_sink_may_retry(int err)
{
	switch (-err) {
	case EAGAIN:
	case EHOSTDOWN:
	case EINTR:
	case EIO:
	case ENOLINK:
	case ENOMEM:
	case EREMOTE:
	case ERANGE:
	case ETIMEDOUT:
		return true;
	default:
		return false;
	}
}
