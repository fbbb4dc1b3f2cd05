// SPDX-License-Identifier: LGPL-2.1-or-later
/*
 * A member of a consumer group. Each record counts as consumed by itself.
 *
 * A member begins with one read() a record. When it finds record after record, it changes
 * to reading batches, and counts their records in a page that it shares with the broker: G22
 * to G24 of the ABI. The broker takes back the rest of a read when the member commits or is
 * slow. That rest is read twice, so the member returns to single records then, each time for
 * longer.
 */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/limits.h"
#include "lib.h"
#include "member.h"
#include "reader.h"
#include "records.h"

#define KBL_MEMBER_BUF	65536
/* Single records in a row after which it reads batches: at first, at most */
#define KBL_MEMBER_SINGLES_MIN	64u
#define KBL_MEMBER_SINGLES_MAX	65536u

/**
 * struct kbroker_member - see <kbroker/member.h>
 * @reader: walks the batches in @buf; it has no record unless @walking
 * @progress: the shared page; @no_page until that is needed
 * @partition: of the batches
 * @batches: the device has the batch format
 * @walking: the last record was one of the batches in @buf
 * @singles: records that were read one by one, without a wait or a commit
 * @singles_max: at this count the member switches to batches
 * @no_page: stands in for the page
 * @fd: the open device
 * @buf: the read buffer
 * @headers: the headers of a single record, as messages have them
 */
struct kbroker_member {
	struct kbroker_reader reader;
	struct kbroker_progress *progress;
	s32 partition;
	bool batches;
	bool walking;
	u32 singles;
	u32 singles_max;
	struct kbroker_progress no_page;
	int fd;
	struct kbl_buffer buf;
	struct kbl_buffer headers;
};

static int kbl_member_set_format(struct kbroker_member *m, __u32 format)
{
	if (ioctl(m->fd, KBROKER_IOC_SET_FORMAT, &format))
		return -errno;
	m->batches = format == KBROKER_FORMAT_BATCH;
	return 0;
}

int kbl_member_adopt(struct kbroker_member **member, int fd)
{
	struct kbroker_member *m = calloc(1, sizeof(*m));
	int err;

	if (!m) {
		close(fd);
		return -ENOMEM;
	}
	m->fd = fd;
	m->progress = &m->no_page;
	m->singles_max = KBL_MEMBER_SINGLES_MIN;
	err = kbl_member_set_format(m, KBROKER_FORMAT_RECORD);
	if (!err)
		err = kbl_buffer_reserve(&m->buf, KBL_MEMBER_BUF);
	if (err)
		kbroker_member_close(m);
	else
		*member = m;
	return err;
}

int kbroker_member_open(struct kbroker_member **member, const char *topic, const char *group,
			const struct kbroker_member_config *config)
{
	static const struct kbroker_member_config defaults = KBROKER_MEMBER_CONFIG_INIT;
	struct kbroker_group join = { .name = (uintptr_t)group, .len = strlen(group) };
	int fd, err;
	__u64 ms;

	if (!config)
		config = &defaults;
	if (config->size != sizeof(*config))
		return -EINVAL;
	fd = kbl_device_open(config->mount, topic, -1, O_RDONLY);
	if (fd < 0)
		return fd;
	ms = config->max_poll_ms;
	if (ioctl(fd, KBROKER_IOC_JOIN_GROUP, &join) || (ms && ioctl(fd, KBROKER_IOC_SET_MAX_POLL, &ms))) {
		err = -errno;
		close(fd);
		return err;
	}
	return kbl_member_adopt(member, fd);
}

void kbroker_member_close(struct kbroker_member *m)
{
	if (!m)
		return;
	close(m->fd);
	if (m->progress != &m->no_page)
		munmap(m->progress, sizeof(*m->progress));
	kbl_reader_release(&m->reader);
	free(m->buf.bytes);
	free(m->headers.bytes);
	free(m);
}

int kbroker_member_fd(const struct kbroker_member *m)
{
	return m->fd;
}

/* The records below @offset are consumed. The broker may look at any time. */
static inline void kbl_member_count(struct kbroker_member *m, s64 offset)
{
	__atomic_store_n(&m->progress->consumed, offset, __ATOMIC_RELAXED);
}

static inline bool kbl_member_is_recalled(const struct kbroker_member *m)
{
	return __atomic_load_n(&m->progress->recalled, __ATOMIC_RELAXED);
}

/* Count the last record of the batches, and leave the rest of them to the broker. */
static void kbl_member_end_walk(struct kbroker_member *m)
{
	if (m->walking)
		kbl_member_count(m, m->progress->consumed + 1);
	m->walking = false;
	/* The reader keeps its memory, which the last message points into. */
	m->reader.quick = 0;
}

/* Read single records again, for longer than the last time. */
static void kbl_member_back_off(struct kbroker_member *m)
{
	kbl_member_end_walk(m);
	m->singles = 0;
	if (m->singles_max < KBL_MEMBER_SINGLES_MAX)
		m->singles_max *= 2;
}

int kbroker_member_commit(struct kbroker_member *m)
{
	if (m->walking)
		kbl_member_back_off(m);
	m->singles = 0;
	return ioctl(m->fd, KBROKER_IOC_COMMIT) ? -errno : 0;
}

/* false: there is no page, as with a module before version 0.3 */
static bool kbl_member_map(struct kbroker_member *m)
{
	void *page;
	int fd;

	if (m->progress != &m->no_page)
		return true;
	fd = ioctl(m->fd, KBROKER_IOC_OPEN_PROGRESS);
	if (fd < 0)
		return false;
	page = mmap(NULL, sizeof(*m->progress), PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
	close(fd);
	if (page == MAP_FAILED)
		return false;
	m->progress = page;
	return true;
}

static int kbl_member_choose_format(struct kbroker_member *m)
{
	bool batches = m->singles >= m->singles_max;

	if (batches && !kbl_member_map(m)) {
		kbl_member_back_off(m);
		batches = false;
	}
	if (batches == m->batches)
		return 0;
	return kbl_member_set_format(m, batches ? KBROKER_FORMAT_BATCH : KBROKER_FORMAT_RECORD);
}

/* The next record of the batches; false if there is none, or none that can be read */
static bool kbl_member_walk(struct kbroker_member *m, struct kbroker_message *message)
{
	int ret = kbl_reader_next_other(&m->reader, message);

	if (ret > 0) {
		message->partition = m->partition;
		kbl_member_count(m, message->offset);
		m->walking = true;
		return true;
	}
	/* The read of a single record reports a batch that cannot be read. */
	if (ret < 0) {
		kbl_member_back_off(m);
		return false;
	}
	kbl_member_end_walk(m);
	/* Markers and gaps behind the last record count, too. */
	kbl_member_count(m, INT64_MAX);
	m->singles_max = KBL_MEMBER_SINGLES_MIN;
	return false;
}

/* 1, 0 nothing there, or an error */
static int kbl_member_read(struct kbroker_member *m, struct kbroker_message *message)
{
	ssize_t len;
	int err;

	for (;;) {
		err = kbl_member_choose_format(m);
		if (err)
			return err;
		len = read(m->fd, m->buf.bytes, m->buf.size);
		if (len > 0 && !m->batches) {
			m->singles++;
			err = kbl_record_decode(m->buf.bytes, len, &m->headers, message);
			return err ? err : 1;
		}
		if (len > 0) {
			m->partition = m->progress->partition;
			kbroker_reader_set(&m->reader, m->buf.bytes, len, m->progress->consumed);
			if (kbl_member_walk(m, message))
				return 1;
			continue;
		}
		if (!len)
			return -ENODEV;
		if (errno == EAGAIN) {
			/* One that keeps up with whole batches stays with them. */
			if (!m->batches)
				m->singles = 0;
			return 0;
		}
		if (errno != EMSGSIZE)
			return -errno;
		err = kbl_buffer_fit_next(&m->buf, m->fd);
		if (err)
			return err;
	}
}

/* A record that is not like the one before it, or none is loaded. */
static noinline int kbl_member_poll_other(struct kbroker_member *m, struct kbroker_message *message, int timeout_ms)
{
	struct pollfd poll_fd = { .fd = m->fd, .events = POLLIN };
	int left = timeout_ms, ret;
	s64 end;

	if (m->walking && kbl_member_is_recalled(m))
		kbl_member_back_off(m);
	if (m->walking && kbl_member_walk(m, message))
		return 1;
	end = timeout_ms > 0 ? kbl_monotonic_ms() + timeout_ms : 0;
	for (;;) {
		ret = kbl_member_read(m, message);
		if (ret || !left)
			return ret;
		ret = poll(&poll_fd, 1, left);
		if (ret < 0)
			return -errno;
		if (timeout_ms > 0) {
			s64 now = kbl_monotonic_ms();

			left = end > now ? (int)(end - now) : 0;
		}
	}
}

int kbroker_member_poll(struct kbroker_member *m, struct kbroker_message *message, int timeout_ms)
{
	if (unlikely(kbl_member_is_recalled(m)))
		return kbl_member_poll_other(m, message, timeout_ms);
	if (unlikely(!kbl_reader_next_alike(&m->reader, message))) {
		kbl_reader_count_back(&m->reader);
		return kbl_member_poll_other(m, message, timeout_ms);
	}
	message->partition = m->partition;
	kbl_member_count(m, message->offset);
	return 1;
}
