// SPDX-License-Identifier: LGPL-2.1-or-later
/* Finding a reader's place in a partition again; see resume.h. */
#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <unistd.h>

#include "lib.h"
#include "records.h"
#include "resume.h"

/* How long a batch may take to come from another broker, and how often it is looked for */
#define KBL_PEEK_MS		5000
#define KBL_PEEK_STEP_MS	100
#define KBL_PEEK_BYTES		65536

/* Reads the next batches: their length, 0 if the device has reached @end, or -errno. */
static ssize_t kbl_resume_read(int fd, s64 end, struct kbl_buffer *buf)
{
	struct pollfd device = { fd, POLLIN };
	s64 deadline = kbl_monotonic_ms() + KBL_PEEK_MS;
	struct kbroker_position at;
	ssize_t len;
	int err;

	while (!(err = kbl_device_position(fd, -1, &at)) && at.position < end) {
		len = read(fd, buf->bytes, buf->size);
		if (len >= 0)
			return len ?: -ENODEV;
		if (errno == EMSGSIZE)
			err = kbl_buffer_fit_next(buf, fd);
		else if (errno != EAGAIN && errno != EPIPE)
			err = errno == EBADMSG ? -EIO : -errno;
		else if (kbl_monotonic_ms() >= deadline)
			err = -ETIMEDOUT;
		/* A read that gives nothing may still have passed markers or aborted records. */
		else if (!kbl_device_position(fd, -1, &at) && at.position < end)
			err = poll(&device, 1, KBL_PEEK_STEP_MS) < 0 ? -errno : 0;
		if (err)
			break;
	}
	return err;
}

/* Makes @mark the last batch with records between @from and @end, if there is one. */
static int kbl_resume_scan(int fd, s64 from, s64 end, struct kbl_buffer *buf, struct kbl_mark *mark)
{
	struct kbr_batch batch;
	ssize_t len, pos;

	if (lseek(fd, from, SEEK_SET) < 0)
		return -errno;
	while ((len = kbl_resume_read(fd, end, buf)) > 0) {
		for (pos = 0; pos < len; pos += batch.size) {
			if (kbr_batch_decode(&batch, buf->bytes + pos, len - pos))
				return -EIO;
			if (batch.base_offset < end && batch.records_count &&
			    !(batch.attributes & KBR_BATCH_CONTROL))
				*mark = kbl_mark_of(&batch);
		}
	}
	return len;
}

/* Finds the mark of the position @end, in growing steps back to @start. This moves the device. */
static int kbl_resume_find(int fd, s64 start, s64 end, struct kbl_mark *mark)
{
	struct kbl_buffer buf = { 0 };
	int err = kbl_buffer_reserve(&buf, KBL_PEEK_BYTES);
	u64 step;

	*mark = (struct kbl_mark){ 0 };
	for (step = 1; !err && !mark->end && end > start; step *= 2) {
		s64 from = (u64)(end - start) > step ? end - (s64)step : start;

		err = kbl_resume_scan(fd, from, end, &buf, mark);
		end = from;
	}
	free(buf.bytes);
	return err;
}

int kbl_resume_mark(int fd, int64_t offset, struct kbl_mark *mark)
{
	struct kbroker_position at;
	int err = kbl_device_position(fd, -1, &at);

	if (!err && offset <= at.high_watermark)
		err = kbl_resume_find(fd, at.log_start, offset, mark);
	if (lseek(fd, offset, SEEK_SET) < 0)
		return -errno;
	/* With a quota or damage in its way, a reader begins without a mark. */
	return err == -ETIMEDOUT || err == -EIO ? 0 : err;
}

int64_t kbl_resume(int fd, int64_t offset, const struct kbl_mark *mark)
{
	struct kbl_mark found = { 0 };
	struct kbroker_position at;
	int err = kbl_device_position(fd, -1, &at);
	off_t reached;

	/* This waits for the high watermark of a broker that has just started. */
	if (!err && offset <= at.log_end)
		err = kbl_resume_find(fd, at.log_start, offset, &found);
	if (err)
		return err;
	/* If no record precedes @offset, the reader cannot miss one. */
	if (offset > at.log_end ||
	    (found.end && (found.end != mark->end || found.crc != mark->crc)))
		offset = at.log_start;
	reached = lseek(fd, offset, SEEK_SET);
	return reached < 0 ? -errno : reached > offset ? reached : offset;
}
