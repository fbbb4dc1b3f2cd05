// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Reading a local partition from the position that is forwarded next: committed records, and of these only
 * those on disk. So a power cut takes back nothing that the target has, also with flush.policy=async.
 */
#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include <kbroker/error.h>
#include <zlib.h>

#include "codec/batch.h"
#include "kbroker-mirror/forward/forward.h"
#include "kernel/device.h"

#define RETRY_MS	1000
/* How long a batch may take to come from the leader, if this broker has no replica */
#define PROBE_MS	2000
#define CLONE_HINT \
	"if this broker was restored from a snapshot or is a copy of another one, " \
	"give the mirror a new --id, which sends all records again"

/** kb_forward_stop() - stop forwarding a partition, say why, and try again after @pause_ms */
void kb_forward_stop(struct kb_forward_part *part, int64_t pause_ms, const char *fmt, ...)
{
	char *reason;
	va_list ap;

	va_start(ap, fmt);
	if (vasprintf(&reason, fmt, ap) < 0)
		abort();
	va_end(ap);
	if (!part->stopped || strcmp(reason, part->stopped))
		kb_warn("%s/%" PRId32 " is not forwarded: %s", part->topic->name, part->index, reason);
	free(part->stopped);
	part->stopped = reason;
	part->retry_ms = kb_mono_ms() + pause_ms;
	part->ready = true;
}

void kb_forward_unstop(struct kb_forward_part *part)
{
	if (part->stopped)
		kb_remark("%s/%" PRId32 " is being forwarded again",
			  part->topic->name, part->index);
	free(part->stopped);
	part->stopped = NULL;
	part->pause_ms = 0;
}

void kb_forward_close(struct kb_forward_part *part)
{
	if (part->fd >= 0)
		close(part->fd);
	part->fd = -1;
	part->verified = false;
}

static int locate(struct kb_forward_part *part, struct kbroker_position *at)
{
	*at = (struct kbroker_position){ .partition = -1 };
	if (ioctl(part->fd, KBROKER_IOC_GET_POSITION, at))
		return -errno;
	/* A new leader may have cut the log. */
	if (at->leader_epoch != part->leader_epoch)
		part->verified = false;
	part->leader_epoch = at->leader_epoch;
	part->start = at->log_start;
	part->end = at->high_watermark;
	return 0;
}

static int open_device(const struct kb_forward_part *part)
{
	char *root = kb_device_root();
	int fd = kb_batches_open(root, part->topic->name, part->topic->id, part->index);

	free(root);
	return fd;
}

/** kb_forward_open() - open the partition's device unless it is open, and note the ends of its log; 0 or -errno */
int kb_forward_open(struct kb_forward *fwd, struct kb_forward_part *part)
{
	struct epoll_event event = { .events = EPOLLIN | EPOLLET, .data.ptr = part };
	struct pollfd ended = { .fd = part->fd };
	struct kbroker_position at;
	int err;

	if (poll(&ended, 1, 0) > 0)
		kb_forward_close(part);
	if (part->fd < 0) {
		err = open_device(part);
		if (err < 0)
			return err;
		part->fd = err;
		/* Without it, the next look finds new records. */
		epoll_ctl(fwd->epoll, EPOLL_CTL_ADD, part->fd, &event);
	}
	err = locate(part, &at);
	if (!err && part->done.offset < 0) {
		part->done.offset = at.log_start;
		part->sent = part->done;
	}
	/* The broker tells the age and the bytes of what is left from the position of the device. */
	if (!err && at.position != part->sent.offset && lseek(part->fd, part->sent.offset, SEEK_SET) < 0)
		err = -errno;
	if (err)
		kb_forward_close(part);
	part->ready |= !err && part->sent.offset != part->end;
	return err;
}

/** kb_forward_offset_of_time() - the first offset with this timestamp or a later one; the end if none; -1 unknown */
int64_t kb_forward_offset_of_time(const struct kb_forward_part *part, int64_t time_ms)
{
	struct kbroker_seek_time seek = { .timestamp = time_ms > 0 ? time_ms : 0, .partition = -1 };

	if (ioctl(part->fd, KBROKER_IOC_SEEK_TIME, &seek))
		return -1;
	return lseek(part->fd, part->sent.offset, SEEK_SET) < 0 ? -1 : seek.offset;
}

/** kb_forward_rewind() - take back what the open transaction has of a partition */
void kb_forward_rewind(struct kb_forward_part *part)
{
	part->sent = part->done;
	part->records = 0;
	part->verified = false;
	part->ready = true;
}

/* Returns the bytes in @fwd->buf, or -errno. */
static ssize_t read_batches(struct kb_forward *fwd, int fd)
{
	ssize_t len;

	while ((len = read(fd, fwd->buf, fwd->buf_size)) < 0 && errno == EMSGSIZE) {
		struct kbroker_next next;

		if (ioctl(fd, KBROKER_IOC_NEXT, &next))
			break;
		if (next.size <= fwd->buf_size)
			return -EAGAIN;
		fwd->buf_size = next.size;
		fwd->buf = kb_realloc(fwd->buf, fwd->buf_size);
	}
	return len > 0 ? len : len ? -errno : -ENODEV;
}

static uint32_t checksum(const struct kbroker_message *record)
{
	uLong crc = (uint32_t)record->timestamp;

	if (record->key_len)
		crc = crc32_z(crc, record->key, record->key_len);
	if (record->value_len)
		crc = crc32_z(crc, record->value, record->value_len);
	return (uint32_t)crc;
}

/* ---- is this the log that the position is about? ---- */

/* Reads the first batch that ends at @offset or later, and lets @fwd->reader begin at @offset. */
static int probe(struct kb_forward *fwd, struct kb_forward_part *part, int64_t offset, struct kbr_batch *batch)
{
	struct pollfd input = { .fd = part->fd, .events = POLLIN };
	ssize_t len;

	if (lseek(part->fd, offset, SEEK_SET) < 0)
		return -errno;
	poll(&input, 1, PROBE_MS);
	len = read_batches(fwd, part->fd);
	if (len < 0)
		return (int)len;
	if (kbr_batch_decode(batch, fwd->buf, (size_t)len) || batch->size > len)
		return -EBADMSG;
	kbroker_reader_set(fwd->reader, fwd->buf, batch->size, offset);
	return 0;
}

/* Sets @cut to the first offset below @end that a later leader epoch has written; to @end if there is none. */
static int find_cut(struct kb_forward *fwd, struct kb_forward_part *part, int64_t end, int64_t *cut)
{
	int64_t low = part->start, high = end, middle;
	struct kbr_batch batch = { 0 };
	int err;

	*cut = end;
	while (low < high) {
		middle = low + (high - low) / 2;
		err = probe(fwd, part, middle, &batch);
		if (err)
			return err;
		if (batch.leader_epoch <= part->sent.epoch) {
			low = middle + 1;
			continue;
		}
		high = middle;
		if (batch.base_offset < *cut)
			*cut = batch.base_offset;
	}
	return 0;
}

/*
 * The last forwarded record must still be in the log, unless retention or compaction has removed it. Otherwise
 * the log was cut and has grown again, which a later leader epoch shows, or it is the log of another machine.
 * Return: 0; -ESTALE the partition is stopped; or the error of the device.
 */
static int verify(struct kb_forward *fwd, struct kb_forward_part *part)
{
	struct kb_forward_position *sent = &part->sent;
	int64_t end = sent->offset < part->end ? sent->offset : part->end, cut = end;
	struct kbr_batch batch = { 0 };
	struct kbroker_message record;
	bool differs = false;
	int err = 0;

	if (sent->last >= part->start && sent->last < part->end) {
		err = probe(fwd, part, sent->last, &batch);
		if (!err && kbroker_reader_next(fwd->reader, &record) == 1 && record.offset == sent->last)
			differs = record.leader_epoch != sent->epoch || checksum(&record) != sent->checksum;
	}
	if (!err && sent->last >= 0 && part->leader_epoch > sent->epoch &&
	    (fwd->in_cluster || sent->machine == fwd->machine))
		err = find_cut(fwd, part, end, &cut);
	if (err)
		return err;
	if (cut < end) {
		if (cut <= sent->last)
			kb_warn("the log of %s/%" PRId32 " was truncated at offset %" PRId64
				": the target keeps the records that it received from that offset on, and also receives the new ones",
				part->topic->name, part->index, cut);
		/* After the last record there were only markers and aborted records, which are read again. */
		sent->offset = cut;
		sent->last = cut <= sent->last ? -1 : sent->last;
		part->reported = 0;
	} else if (differs || sent->offset > part->end) {
		kb_forward_stop(part, RETRY_MS,
				"under this id the target has received %s than the log has (up to offset %" PRId64 "); "
				CLONE_HINT, differs ? "other records" : "more records", sent->offset - 1);
		return -ESTALE;
	}
	part->verified = true;
	return 0;
}

/* ---- reading ---- */

static void skip_lost(struct kb_forward *fwd, struct kb_forward_part *part)
{
	kb_forward_report_loss(fwd, part, part->sent.offset, part->start, "retention or delete-records removed them");
	part->sent.lost += part->start - part->sent.offset;
	part->sent.lost_ms = kb_now_ms();
	part->sent.offset = part->start;
}

/* Returns 1 if all records below @limit were taken, 0 if not, or -errno. */
static int take_records(struct kb_forward *fwd, struct kb_forward_part *part, int64_t limit, kb_forward_taker *take,
			void *arg)
{
	struct kb_forward_position *sent = &part->sent;
	struct kbroker_message record;
	int64_t next;
	int ret;

	while ((ret = kbroker_reader_next(fwd->reader, &record)) == 1 && record.offset < limit) {
		if (!take(arg, part, &record))
			return 0;
		sent->offset = record.offset + 1;
		sent->last = record.offset;
		sent->epoch = record.leader_epoch;
		sent->checksum = checksum(&record);
		sent->machine = fwd->machine;
	}
	if (ret < 0)
		return ret;
	next = kbroker_reader_position(fwd->reader);
	if (next > sent->offset)
		sent->offset = next < limit ? next : limit;
	return 1;
}

static int read_part(struct kb_forward *fwd, struct kb_forward_part *part, kb_forward_taker *take, void *arg)
{
	struct kbroker_position at;
	int64_t limit;
	ssize_t len;
	int err;

	err = locate(part, &at);
	if (!err && !part->verified)
		err = verify(fwd, part) ?: locate(part, &at);
	if (err)
		return err;
	if (part->sent.offset < part->start)
		skip_lost(fwd, part);
	limit = at.synced_end < part->end ? at.synced_end : part->end;
	/* No event reports a sync, so the partition stays ready for it. */
	part->ready = part->sent.offset < part->end;
	if (part->sent.offset >= limit)
		return 0;
	if (at.position != part->sent.offset && lseek(part->fd, part->sent.offset, SEEK_SET) < 0)
		return -errno;
	len = read_batches(fwd, part->fd);
	if (len < 0 && len != -EAGAIN && len != -EPIPE)
		return (int)len;
	/* A read after a seek skips what retention has just removed, without an error. */
	err = locate(part, &at);
	if (err || part->sent.offset < part->start || !part->verified || len == -EPIPE)
		return err ?: 1;
	if (len == -EAGAIN) {
		/* It has passed offsets without records, or the leader has not answered yet. */
		if (at.position > part->sent.offset)
			part->sent.offset = at.position < limit ? at.position : limit;
		return 0;
	}
	kbroker_reader_set(fwd->reader, fwd->buf, (size_t)len, part->sent.offset);
	return take_records(fwd, part, limit, take, arg);
}

/**
 * kb_forward_read() - pass the records of one read to @take, and move the partition's position behind them
 * @fwd: the forwarder
 * @part: a partition whose device is open
 * @take: takes the records
 * @arg: its argument
 *
 * Return: whether another call may give more at once.
 */
bool kb_forward_read(struct kb_forward *fwd, struct kb_forward_part *part, kb_forward_taker *take, void *arg)
{
	int ret = read_part(fwd, part, take, arg);

	if (ret == -ENODEV)
		kb_forward_close(part);
	else if (ret == -EBADMSG || ret == -EFBIG || ret == -EOPNOTSUPP)
		kb_forward_stop(part, 60 * RETRY_MS,
				"the batch at offset %" PRId64
				" %s; 'kbroker partition delete-records' can delete it",
				part->sent.offset,
				ret == -EFBIG ? "expands to more than 32 MiB" : "is corrupt");
	else if (ret < 0 && ret != -ESTALE && ret != -EAGAIN && ret != -EPIPE)
		kb_forward_stop(part, RETRY_MS, "cannot read it: %s", kbroker_strerror(ret));
	else if (ret >= 0 && part->sent.offset == part->end && !part->records)
		kb_forward_unstop(part);
	return ret > 0;
}
