// SPDX-License-Identifier: LGPL-2.1-or-later
/* Finding a reader's place in a partition again; see resume.h. */
#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "lib.h"
#include "records.h"
#include "resume.h"

/* How long a record may take to come from another broker, and how often it is looked for */
#define KBL_PEEK_MS		5000
#define KBL_PEEK_STEP_MS	100
#define KBL_PEEK_BYTES		4096

/* Reads the record at @offset in the record format: 1, 0 if there is none to read, or -errno. */
static int kbl_resume_read(int fd, s64 offset, struct kbl_buffer *buf)
{
	struct pollfd device = { fd, POLLIN };
	s64 end = kbl_monotonic_ms() + KBL_PEEK_MS;
	struct kbroker_position at;
	ssize_t len;
	int err;

	if (lseek(fd, offset, SEEK_SET) < 0)
		return -errno;
	while ((len = read(fd, buf->bytes, buf->size)) < 0) {
		if (errno != EAGAIN && errno != EMSGSIZE)
			return errno == ENODEV || errno == EINTR ? -errno : 0;
		err = errno == EMSGSIZE ? kbl_buffer_fit_next(buf, fd) : 0;
		err = err ?: kbl_device_position(fd, -1, &at);
		if (err || at.position > offset || offset >= at.high_watermark)
			return err;
		if (kbl_monotonic_ms() >= end)
			return -ETIMEDOUT;
		if (poll(&device, 1, KBL_PEEK_STEP_MS) < 0)
			return -errno;
	}
	return len ? ((struct kbroker_record *)buf->bytes)->offset == offset : -ENODEV;
}

/* Makes @mark the record at @offset, if there is one. This moves the device. */
static int kbl_resume_peek(int fd, s64 offset, struct kbl_mark *mark)
{
	const __u32 records = KBROKER_FORMAT_RECORD, batches = KBROKER_FORMAT_BATCH;
	struct kbl_buffer buf = { 0 };
	int ret;

	if (ioctl(fd, KBROKER_IOC_SET_FORMAT, &records))
		return -errno;
	ret = kbl_buffer_reserve(&buf, KBL_PEEK_BYTES) ?: kbl_resume_read(fd, offset, &buf);
	*mark = (struct kbl_mark){ ret > 0, offset };
	if (ret > 0)
		mark->timestamp = ((struct kbroker_record *)buf.bytes)->timestamp;
	free(buf.bytes);
	if (ioctl(fd, KBROKER_IOC_SET_FORMAT, &batches))
		return -errno;
	return ret < 0 ? ret : 0;
}

int kbl_resume_mark(int fd, int64_t offset, struct kbl_mark *mark)
{
	struct kbl_mark found = { 0 };
	int err = offset ? kbl_resume_peek(fd, offset - 1, &found) : 0;

	/* A reader that a quota holds back begins without a mark. */
	if (err && err != -ETIMEDOUT)
		return err;
	if (lseek(fd, offset, SEEK_SET) < 0)
		return -errno;
	*mark = found;
	return 0;
}

/* Goes back to the first record that may be new. The log has lost all from @lost on, or more. */
static s64 kbl_resume_back(int fd, s64 lost, const struct kbroker_position *at,
			   struct kbl_mark *mark)
{
	struct kbroker_seek_time seek = { .timestamp = mark->timestamp, .partition = -1 };

	if (!mark->set)
		seek.offset = lost;
	else if (ioctl(fd, KBROKER_IOC_SEEK_TIME, &seek))
		return -errno;
	/* The timestamps do not rise, so they say nothing. */
	if (seek.offset > lost)
		seek.offset = at->log_start;
	return kbl_resume_mark(fd, seek.offset, mark) ?: seek.offset;
}

int64_t kbl_resume(int fd, int64_t offset, struct kbl_mark *mark)
{
	struct kbl_mark found = { 0 };
	struct kbroker_position at;
	int err = kbl_device_position(fd, -1, &at);
	off_t reached;

	if (!err && mark->set)
		err = kbl_resume_peek(fd, mark->offset, &found);
	if (err)
		return err;
	if (found.set && found.timestamp != mark->timestamp)
		return kbl_resume_back(fd, mark->offset, &at, mark);
	if (at.log_end < offset)
		return kbl_resume_back(fd, at.log_end, &at, mark);
	reached = lseek(fd, offset, SEEK_SET);
	/* The high watermark of a broker that has just started can be behind. */
	return reached < 0 ? -errno : reached > offset ? reached : offset;
}
