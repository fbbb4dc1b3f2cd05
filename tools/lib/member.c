// SPDX-License-Identifier: LGPL-2.1-or-later
/*
 * A member of a consumer group. Each record counts as consumed by itself.
 *
 * A member begins with one read() a record. When it finds record after record, it changes
 * to reading batches, and counts their records in a page that it shares with the broker: G22
 * to G24 of the ABI. The broker takes back the rest of a read when the member commits or is
 * slow. That rest is read twice, so the member returns to single records then, each time for
 * longer.
 *
 * A transaction is committed without a call for the member. So in a transaction the page counts
 * each record as soon as it is returned, and the member reads batches from the start.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <unistd.h>

#include <kbroker/transaction.h>

#include "base/limits.h"
#include "lib.h"
#include "link.h"
#include "member.h"
#include "reader.h"
#include "records.h"
#include "state.h"

#define KBL_MEMBER_BUF	65536
/* Single records in a row after which it reads batches: at first, at most */
#define KBL_MEMBER_SINGLES_MIN	64u
#define KBL_MEMBER_SINGLES_MAX	65536u
/* How long partitions may take to reach a member */
#define KBL_MEMBER_SHARE_MS	5000

/**
 * struct kbroker_member - see <kbroker/member.h>
 * @reader: walks the batches in @buf; it has no record unless @walking
 * @progress: the shared page; @no_page until that is needed
 * @count: where records are counted: in @progress, or with @confirm in @unconfirmed
 * @joined: 1 in a transaction, else 0; it is added to the offset that the page gets
 * @partition: of the batches
 * @batches: the device has the batch format
 * @walking: the last record was one of the batches in @buf
 * @holds: the last poll has returned a record that is neither committed nor in a transaction
 * @overtaken: the last poll has returned -EPIPE, and closing counts the missed offsets
 * @losses: that of @link when the member got that record, or joined its transaction
 * @singles: records that were read one by one, without a wait or a commit
 * @singles_max: at this count the member switches to batches
 * @no_page: stands in for the page
 * @mapped: @progress is the page of @fd
 * @fd: the open device; -1 while the broker is away
 * @buf: the read buffer
 * @headers: the headers of a single record, as messages have them
 * @group: name of the group
 * @max_poll_ms: the setting
 * @short_since: when it was first seen to be alone here without all partitions, or 0
 * @confirm: see kbl_member_defer(); or NULL
 * @confirm_arg: its argument
 * @unconfirmed: the count that @progress gets after @confirm
 * @link: the link to the broker
 */
struct kbroker_member {
	struct kbroker_reader reader;
	struct kbroker_progress *progress;
	__s64 *count;
	s64 joined;
	s32 partition;
	bool batches;
	bool walking;
	bool holds;
	bool overtaken;
	unsigned int losses;
	u32 singles;
	u32 singles_max;
	struct kbroker_progress no_page;
	bool mapped;
	int fd;
	struct kbl_buffer buf;
	struct kbl_buffer headers;
	char *group;
	__u64 max_poll_ms;
	s64 short_since;
	int (*confirm)(void *arg);
	void *confirm_arg;
	__s64 unconfirmed;
	struct kbl_link link;
};

static int kbl_member_set_format(struct kbroker_member *m, __u32 format)
{
	if (ioctl(m->fd, KBROKER_IOC_SET_FORMAT, &format))
		return -errno;
	m->batches = format == KBROKER_FORMAT_BATCH;
	return 0;
}

static inline void kbl_member_recall(struct kbroker_member *m)
{
	struct kbroker_progress *progress = __atomic_load_n(&m->progress, __ATOMIC_RELAXED);

	__atomic_store_n(&progress->recalled, 1, __ATOMIC_RELAXED);
}

static int kbl_member_join_group(struct kbroker_member *m)
{
	struct kbroker_group join = { .name = (uintptr_t)m->group, .len = strlen(m->group) };
	int fd;

	do {
		fd = kbl_comeback_open(&m->link.topic, "all", O_RDONLY, KBROKER_FORMAT_BATCH);
	} while (fd == -EINTR && !m->link.waits);
	if (fd < 0)
		return fd;
	m->fd = fd;
	if (ioctl(fd, KBROKER_IOC_JOIN_GROUP, &join) ||
	    (m->max_poll_ms && ioctl(fd, KBROKER_IOC_SET_MAX_POLL, &m->max_poll_ms)))
		return -errno;
	return 0;
}

static int kbl_member_attach(void *reader)
{
	struct kbroker_member *m = reader;
	int err = m->fd < 0 ? kbl_member_join_group(m) : kbl_comeback_match(&m->link.topic, m->fd);

	m->short_since = 0;
	m->singles = 0;
	return err ?: kbl_member_set_format(m, KBROKER_FORMAT_RECORD) ?:
	       kbl_link_add_device(&m->link, m->fd, 0);
}

static void kbl_member_detach(void *reader)
{
	struct kbroker_member *m = reader;

	kbl_link_close_device(&m->link, &m->fd);
	if (!m->mapped)
		return;
	/* The page keeps the module loaded. It is used without the lock, so another replaces it. */
	(void)mmap(m->progress, sizeof(*m->progress), PROT_READ | PROT_WRITE,
		   MAP_PRIVATE | MAP_ANONYMOUS | MAP_FIXED, -1, 0);
	m->mapped = false;
	kbl_member_recall(m);
}

static int kbl_member_device(void *reader)
{
	const struct kbroker_member *m = reader;

	return m->fd;
}

static const struct kbl_link_ops kbl_member_ops = {
	.attach = kbl_member_attach,
	.detach = kbl_member_detach,
	.device = kbl_member_device,
};

int kbl_member_adopt(struct kbroker_member **member, int fd, const char *topic, const char *group,
		     const struct kbroker_member_config *config)
{
	struct kbroker_member *m = calloc(1, sizeof(*m));
	int err;

	if (!m) {
		kbl_close(&fd);
		return -ENOMEM;
	}
	m->fd = fd;
	m->progress = &m->no_page;
	m->count = &m->unconfirmed;
	m->singles_max = KBL_MEMBER_SINGLES_MIN;
	m->group = strdup(group);
	m->max_poll_ms = config->max_poll_ms;
	m->link.ops = &kbl_member_ops;
	m->link.reader = m;
	m->link.waits = config->flags & KBROKER_OPEN_WAIT;
	err = kbl_link_init(&m->link, config->mount, topic, false) ?:
	      kbl_buffer_reserve(&m->buf, KBL_MEMBER_BUF);
	if (!err)
		err = m->group ? kbl_link_open(&m->link) : -ENOMEM;
	if (err)
		kbroker_member_close(m);
	else
		*member = m;
	return err;
}

int kbroker_member_open(struct kbroker_member **member, const char *topic, const char *group,
			const struct kbroker_member_config *config)
{
	struct kbroker_member_config settings = KBROKER_MEMBER_CONFIG_INIT;

	if (!kbl_config_copy(&settings, config, sizeof(settings)) ||
	    (settings.flags & ~(u64)KBROKER_OPEN_WAIT))
		return -EINVAL;
	return kbl_member_adopt(member, -1, topic, group, &settings);
}

void kbroker_member_abandon(struct kbroker_member *m)
{
	kbl_link_abandon(&m->link);
	kbl_close(&m->fd);
	if (m->progress != &m->no_page)
		munmap(m->progress, sizeof(*m->progress));
	m->count = &m->unconfirmed;
	m->progress = &m->no_page;
}

void kbl_member_keep_loss(struct kbroker_member *m)
{
	m->overtaken = false;
}

void kbroker_member_close(struct kbroker_member *m)
{
	char too_small;

	if (!m)
		return;
	kbl_link_release(&m->link);
	/* A program that exits at -EPIPE must get past it. This read counts, and takes no record. */
	if (m->overtaken && m->fd >= 0)
		(void)!read(m->fd, &too_small, 1);
	kbroker_member_abandon(m);
	kbl_reader_release(&m->reader);
	free(m->buf.bytes);
	free(m->headers.bytes);
	free(m->group);
	free(m);
}

void kbroker_member_stop(struct kbroker_member *m)
{
	kbl_link_stop(&m->link);
	kbl_member_recall(m);
}

int kbroker_member_away(struct kbroker_member *m)
{
	return kbl_link_is_away(&m->link);
}

int kbroker_member_rejoin(struct kbroker_member *m)
{
	return kbl_link_rejoin(&m->link);
}

int kbroker_member_fd(const struct kbroker_member *m)
{
	return kbl_link_fd(&m->link);
}

int kbl_member_ioctl(struct kbroker_member *m, unsigned long request, void *arg)
{
	int err;

	kbl_link_lock(&m->link);
	err = m->link.away ?: ioctl(m->fd, request, arg) ? -errno : 0;
	if (err == -ENODEV && kbl_link_lose(&m->link))
		err = m->link.away;
	kbl_link_unlock(&m->link);
	return err;
}

int kbl_member_await(struct kbroker_member *m)
{
	int err;

	kbl_link_lock(&m->link);
	err = kbl_link_await(&m->link);
	kbl_link_unlock(&m->link);
	return err;
}

int kbl_member_presence(struct kbroker_member *m)
{
	const struct kbl_why why = { 0 };

	return kbl_state_of_link(&m->link, &why);
}

/*
 * In a cluster, a member gets its partitions a moment after it has joined. Those that do not come
 * belong to Kafka's clients or to the members at other brokers, which @share does not count.
 */
static bool kbl_member_expects(struct kbroker_member *m, const struct kbroker_share *share)
{
	bool is_short = share->members <= 1 && share->count < share->room;
	s64 now = kbl_monotonic_ms();

	m->short_since = is_short ? m->short_since ?: now : 0;
	return is_short && now < m->short_since + KBL_MEMBER_SHARE_MS;
}

static int kbl_member_state(void *reader, int fd, const struct kbl_why *why)
{
	struct kbroker_share share;
	struct kbroker_info info;
	int state = kbl_device_info(fd, &info);
	u32 *list, i;

	if (state)
		return state;
	list = calloc(info.partitions, sizeof(*list));
	if (!list)
		return -ENOMEM;
	share = (struct kbroker_share){ .partitions = (uintptr_t)list, .room = info.partitions };
	if (ioctl(fd, KBROKER_IOC_GET_SHARE, &share))
		state = -errno;
	else if (kbl_member_expects(reader, &share))
		state = kbl_state_tell(why, KBROKER_STATE_BUSY, "the member waits for partitions");
	for (i = 0; i < share.count && i < share.room && !state; i++)
		state = kbl_state_of_partition(fd, list[i], why);
	free(list);
	return state;
}

int kbroker_member_state(struct kbroker_member *m, char *text, size_t size)
{
	return kbl_state_find(&m->link, kbl_member_state, text, size);
}

/* The records below @offset are consumed. The broker may look at any time. */
static inline void kbl_member_count(struct kbroker_member *m, s64 offset)
{
	__atomic_store_n(m->count, offset, __ATOMIC_RELAXED);
}

void kbl_member_defer(struct kbroker_member *m, int (*confirm)(void *arg), void *arg)
{
	m->confirm = confirm;
	m->confirm_arg = arg;
}

/* Call this before the broker counts. Returns 0 or a negative errno. */
static int kbl_member_confirm(struct kbroker_member *m)
{
	int err = m->confirm ? m->confirm(m->confirm_arg) : 0;

	if (m->confirm && !err)
		__atomic_store_n(&m->progress->consumed, m->unconfirmed, __ATOMIC_RELAXED);
	return err;
}

static inline bool kbl_member_is_recalled(const struct kbroker_member *m)
{
	return __atomic_load_n(&m->progress->recalled, __ATOMIC_RELAXED);
}

/* Count the last record of the batches, and leave the rest of them to the broker. */
static void kbl_member_end_walk(struct kbroker_member *m)
{
	if (m->walking && !m->joined)
		kbl_member_count(m, *m->count + 1);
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
	int err;

	if (m->joined)
		return -EBUSY;
	if (m->walking)
		kbl_member_back_off(m);
	m->singles = 0;
	err = kbl_member_confirm(m) ?: kbl_member_ioctl(m, KBROKER_IOC_COMMIT, NULL);
	if (!err)
		m->holds = false;
	return err == -EAGAIN && m->link.waits ? -ESTALE : err;
}

/* Whether the member's transaction has ended with a device that is closed. Call with the lock. */
static bool kbl_member_is_cut_off(const struct kbroker_member *m)
{
	return m->joined && m->losses != m->link.losses;
}

/* An ioctl about transactions, with the lock; -EAGAIN if the broker has gone and is awaited */
static int kbl_member_ask(struct kbroker_member *m, unsigned long request, void *arg)
{
	int err = ioctl(m->fd, request, arg) ? -errno : 0;

	return err && kbl_link_check(&m->link) ? -EAGAIN : err;
}

static int kbl_member_enter(struct kbroker_member *m, __s32 transaction)
{
	int err;

	do {
		err = kbl_link_await(&m->link) ?:
		      kbl_member_ask(m, KBROKER_IOC_TXN_JOIN, &transaction);
	} while (err == -EAGAIN && m->link.away);
	if (err)
		return err;
	/* The group gets the record of a closed device again, so its output must not be stored. */
	if (m->holds && m->losses != m->link.losses)
		ioctl(m->fd, KBROKER_IOC_TXN_FAIL);
	/* This counts the last record. Before the join, that would have consumed it for good. */
	kbl_member_end_walk(m);
	m->joined = 1;
	m->overtaken = false;
	m->holds = false;
	m->losses = m->link.losses;
	m->singles = m->singles_max;
	return 0;
}

static int kbl_member_leave(struct kbroker_member *m)
{
	__s32 none = -1;
	int err = m->link.away ? 0 : kbl_member_ask(m, KBROKER_IOC_TXN_JOIN, &none);

	if (err && !m->link.away)
		return err;
	if (m->joined)
		kbl_member_end_walk(m);
	m->joined = 0;
	return 0;
}

int kbroker_member_join(struct kbroker_member *m, int transaction)
{
	int err;

	kbl_link_lock(&m->link);
	err = transaction == -1 ? kbl_member_leave(m) : kbl_member_enter(m, transaction);
	kbl_link_unlock(&m->link);
	return err;
}

int kbroker_member_rewind(struct kbroker_member *m, int32_t partition, int64_t offset)
{
	struct kbroker_rewind rewind = { .partition = partition, .offset = offset };
	int err;

	if (!m->joined)
		return -EINVAL;
	kbl_member_end_walk(m);
	kbl_link_lock(&m->link);
	err = kbl_member_is_cut_off(m) ? 0 : kbl_member_ask(m, KBROKER_IOC_TXN_REWIND, &rewind);
	if (kbl_member_is_cut_off(m))
		err = -ECANCELED;
	kbl_link_unlock(&m->link);
	return err;
}

/* false: there is no page, as when the process has no descriptor left */
static bool kbl_member_map(struct kbroker_member *m)
{
	void *page = m->progress == &m->no_page ? NULL : m->progress;
	int fd;

	if (m->mapped)
		return true;
	fd = ioctl(m->fd, KBROKER_IOC_OPEN_PROGRESS);
	if (fd < 0)
		return false;
	page = mmap(page, sizeof(*m->progress), PROT_READ | PROT_WRITE,
		    MAP_SHARED | (page ? MAP_FIXED : 0), fd, 0);
	close(fd);
	if (page == MAP_FAILED)
		return false;
	__atomic_store_n(&m->progress, page, __ATOMIC_RELAXED);
	if (!m->confirm)
		m->count = &m->progress->consumed;
	m->mapped = true;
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
		kbl_member_count(m, message->offset + m->joined);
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
			/* A transaction must not consume a record that the program never got. */
			if (err && m->joined)
				ioctl(m->fd, KBROKER_IOC_TXN_FAIL);
			return err ? err : 1;
		}
		if (len > 0) {
			m->partition = m->progress->partition;
			kbroker_reader_set(&m->reader, m->buf.bytes, len, m->progress->consumed);
			m->unconfirmed = m->progress->consumed;
			if (kbl_member_walk(m, message))
				return 1;
			err = kbl_member_confirm(m);
			if (err)
				return err;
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

/* kbl_member_read() with patience */
static int kbl_member_wait(struct kbroker_member *m, struct kbroker_message *message, int left)
{
	s64 end = left > 0 ? kbl_monotonic_ms() + left : 0;
	int ret;

	for (;;) {
		if (kbl_member_is_cut_off(m))
			return -ECANCELED;
		ret = kbl_link_tend(&m->link) ?: kbl_member_read(m, message);
		if (ret == -ENODEV && kbl_link_lose(&m->link))
			ret = m->joined ? -ECANCELED : m->link.away;
		if (ret && ret != -EAGAIN)
			return ret;
		if (!left)
			return 0;
		ret = kbl_link_sleep(&m->link, left);
		if (ret)
			return ret;
		if (left > 0) {
			s64 now = kbl_monotonic_ms();

			left = end > now ? (int)(end - now) : 0;
		}
	}
}

/* A record that is not like the one before it, or none is loaded. */
static noinline int kbl_member_poll_other(struct kbroker_member *m, struct kbroker_message *message, int timeout_ms)
{
	int ret;

	if (m->walking && kbl_member_is_recalled(m)) {
		if (m->joined)
			kbl_member_end_walk(m);
		else
			kbl_member_back_off(m);
	}
	if (m->walking && kbl_member_walk(m, message))
		return 1;
	ret = kbl_member_confirm(m);
	if (ret)
		return ret;
	kbl_link_lock(&m->link);
	ret = kbl_member_wait(m, message, timeout_ms);
	m->overtaken = ret == -EPIPE && !m->joined;
	if (!m->joined) {
		m->holds = ret == 1;
		m->losses = m->link.losses;
	}
	kbl_link_unlock(&m->link);
	/* The read may have cleared the recall of a stop. */
	if (kbl_link_is_stopped(&m->link))
		kbl_member_recall(m);
	return ret;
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
	kbl_member_count(m, message->offset + m->joined);
	return 1;
}
