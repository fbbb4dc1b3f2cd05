// SPDX-License-Identifier: LGPL-2.1-or-later
/*
 * The consumer. It reads batches from the assigned partitions in turn and returns
 * their records one by one.
 *
 * All partitions share one buffer: the records of one read are returned before the
 * next read. Reads of the devices do not block. Once all partitions are at their end,
 * an epoll descriptor tells which of them has new records.
 */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include <kbroker/consumer.h>

#include "base/limits.h"
#include "lib.h"
#include "link.h"
#include "reader.h"
#include "resume.h"
#include "state.h"

#define KBL_CONSUMER_EVENTS	64
/* The time between two looks for added partitions */
#define KBL_CONSUMER_LOOK_MS	1000

/**
 * struct kbl_cpartition - a partition of a consumer
 * @fd: its device; -1 if it is not assigned, or the broker is away
 * @number: the partition
 * @assigned: the consumer reads it
 * @error: the error for the next read, if the partition has changed while the broker was away
 * @ready: a read may give something
 * @position: offset that is given out next; of the current partition
 *	kbl_consumer_note() brings it up to date
 * @mark: tells whether the log is the same after a stop
 */
struct kbl_cpartition {
	int fd;
	u32 number;
	bool assigned;
	int error;
	bool ready;
	s64 position;
	struct kbl_mark mark;
};

/**
 * struct kbroker_consumer - see <kbroker/consumer.h>
 * @partitions: the topic's partitions
 * @partitions_count: their number
 * @assigned: how many are assigned
 * @turn: partition whose turn it is
 * @current: partition whose batches are in @buf; NULL if none
 * @reader: walks @buf; it has no record if @current is NULL
 * @current_number: number of @current
 * @buf: the read buffer
 * @buf_size: bytes of @buf
 * @grows: KBROKER_OPEN_FOLLOW
 * @followed: partitions from this one on are assigned when they appear; 0 for none
 * @link: the link to the broker, whose epoll set reports which devices are readable
 */
struct kbroker_consumer {
	struct kbl_cpartition *partitions;
	u32 partitions_count;
	u32 assigned;
	u32 turn;
	struct kbl_cpartition *current;
	struct kbroker_reader reader;
	s32 current_number;
	u8 *buf;
	size_t buf_size;
	bool grows;
	u32 followed;
	struct kbl_link link;
};

uint32_t kbroker_consumer_partitions(const struct kbroker_consumer *c)
{
	return c->partitions_count;
}

int kbroker_consumer_away(struct kbroker_consumer *c)
{
	return kbl_link_is_away(&c->link);
}

int kbroker_consumer_rejoin(struct kbroker_consumer *c)
{
	return kbl_link_rejoin(&c->link);
}

int kbroker_consumer_fd(const struct kbroker_consumer *c)
{
	return c->link.epoll;
}

/* Where the current partition stands is known to the reader until it is asked */
static void kbl_consumer_note(struct kbroker_consumer *c)
{
	if (c->current)
		c->current->position = kbroker_reader_position(&c->reader);
}

/* Drops the partition's records that were read ahead but not returned yet. */
static void kbl_consumer_drop(struct kbroker_consumer *c, const struct kbl_cpartition *part)
{
	if (c->current != part)
		return;
	kbroker_reader_set(&c->reader, c->buf, 0, 0);
	c->current = NULL;
}

static void kbl_consumer_unassign(struct kbroker_consumer *c, struct kbl_cpartition *part)
{
	kbl_consumer_drop(c, part);
	kbl_link_close_device(&c->link, &part->fd);
	c->assigned -= part->assigned;
	part->assigned = false;
}

static bool kbl_consumer_has(const struct kbroker_consumer *c, s32 partition)
{
	return (u32)partition < c->partitions_count && c->partitions[partition].assigned;
}

/* A signal ends only the opens of a consumer that waits for its broker. */
static int kbl_consumer_open_node(struct kbroker_consumer *c, const char *node)
{
	int fd;

	if (c->link.waits)
		return kbl_comeback_open(&c->link.topic, node, O_RDONLY, KBROKER_FORMAT_BATCH);
	do {
		fd = kbl_node_open(c->link.topic.mount, c->link.topic.topic, node, O_RDONLY,
				   KBROKER_FORMAT_BATCH);
	} while (fd == -EINTR);
	return fd;
}

static int kbl_consumer_open_partition(struct kbroker_consumer *c, struct kbl_cpartition *part)
{
	char node[16];
	int fd;

	kbl_consumer_drop(c, part);
	part->ready = true;
	if (part->fd >= 0)
		return 0;
	snprintf(node, sizeof(node), "%u", part->number);
	fd = kbl_consumer_open_node(c, node);
	if (fd < 0)
		return fd;
	part->fd = fd;
	return kbl_link_add_device(&c->link, fd, part->number);
}

/* Takes over the number of partitions from the device @fd. */
static int kbl_consumer_count(struct kbroker_consumer *c, int fd)
{
	struct kbl_cpartition *old = c->partitions, *list;
	struct kbroker_info info;
	int err = kbl_device_info(fd, &info);
	u32 i;

	if (err || info.partitions <= c->partitions_count || (old && !c->grows))
		return err;
	list = calloc(info.partitions, sizeof(*list));
	if (!list)
		return -ENOMEM;
	for (i = 0; i < info.partitions; i++)
		list[i] = i < c->partitions_count ? old[i] : (struct kbl_cpartition){ -1, i };
	if (c->current)
		c->current = &list[c->current_number];
	/* A child that another thread forks must find a valid list at any time. */
	c->partitions = list;
	__atomic_store_n(&c->partitions_count, info.partitions, __ATOMIC_RELEASE);
	free(old);
	return 0;
}

static int kbl_consumer_describe(struct kbroker_consumer *c)
{
	int fd = kbl_consumer_open_node(c, "all"), err;

	if (fd < 0)
		return fd;
	err = kbl_consumer_count(c, fd);
	close(fd);
	return err;
}

static int kbl_consumer_resume(struct kbroker_consumer *c, struct kbl_cpartition *part)
{
	s64 reached = kbl_consumer_open_partition(c, part);

	reached = reached ?: kbl_resume(part->fd, part->position, &part->mark);
	/* A partition that is offline does not hold up the others. */
	if (reached < 0 && reached != -EIO)
		return reached;
	if (reached != part->position)
		part->error = reached < 0 ? -EIO : -EPIPE;
	if (reached >= 0)
		part->position = reached;
	return 0;
}

static int kbl_consumer_attach(void *reader)
{
	struct kbroker_consumer *c = reader;
	int err = kbl_consumer_describe(c);
	u32 i;

	kbl_consumer_note(c);
	for (i = 0; i < c->partitions_count && !err; i++)
		if (c->partitions[i].assigned)
			err = kbl_consumer_resume(c, &c->partitions[i]);
	if (c->followed)
		kbl_link_set_due(&c->link, kbl_monotonic_ms());
	return err;
}

static void kbl_consumer_detach(void *reader)
{
	struct kbroker_consumer *c = reader;
	u32 i;

	for (i = 0; i < c->partitions_count; i++)
		kbl_link_close_device(&c->link, &c->partitions[i].fd);
}

static int kbl_consumer_device(void *reader)
{
	const struct kbroker_consumer *c = reader;
	u32 i;

	for (i = 0; i < c->partitions_count; i++)
		if (c->partitions[i].fd >= 0)
			return c->partitions[i].fd;
	return -1;
}

static const struct kbl_link_ops kbl_consumer_ops = {
	.attach = kbl_consumer_attach,
	.detach = kbl_consumer_detach,
	.device = kbl_consumer_device,
};

int kbroker_consumer_open(struct kbroker_consumer **consumer, const char *topic,
			  const struct kbroker_consumer_config *config)
{
	struct kbroker_consumer_config settings = KBROKER_CONSUMER_CONFIG_INIT;
	struct kbroker_consumer *c;
	int err;

	if (!kbl_config_copy(&settings, config, sizeof(settings)) || !settings.read_bytes ||
	    settings.read_bytes > KBR_BATCH_BYTES_MAX ||
	    (settings.flags & ~(u64)(KBROKER_OPEN_WAIT | KBROKER_OPEN_FOLLOW)))
		return -EINVAL;
	c = calloc(1, sizeof(*c));
	if (!c)
		return -ENOMEM;
	c->buf_size = settings.read_bytes;
	c->buf = malloc(c->buf_size);
	c->grows = settings.flags & KBROKER_OPEN_FOLLOW;
	c->link.ops = &kbl_consumer_ops;
	c->link.reader = c;
	c->link.waits = settings.flags & KBROKER_OPEN_WAIT;
	err = kbl_link_init(&c->link, settings.mount, topic, true);
	if (!err)
		err = c->buf ? kbl_link_open(&c->link) : -ENOMEM;
	if (err)
		kbroker_consumer_close(c);
	else
		*consumer = c;
	return err;
}

void kbroker_consumer_abandon(struct kbroker_consumer *c)
{
	kbl_link_abandon(&c->link);
	kbl_consumer_detach(c);
}

void kbroker_consumer_close(struct kbroker_consumer *c)
{
	if (!c)
		return;
	kbl_link_release(&c->link);
	kbl_consumer_detach(c);
	kbl_reader_release(&c->reader);
	free(c->partitions);
	free(c->buf);
	free(c);
}

void kbroker_consumer_stop(struct kbroker_consumer *c)
{
	kbl_link_stop(&c->link);
}

static int kbl_consumer_seek(struct kbl_cpartition *part, s64 offset)
{
	off_t reached;

	if (offset == KBROKER_OFFSET_END)
		reached = lseek(part->fd, 0, SEEK_END);
	else
		reached = lseek(part->fd, offset == KBROKER_OFFSET_BEGIN ? 0 : offset, SEEK_SET);
	if (reached < 0)
		return -errno;
	part->position = reached;
	return 0;
}

static int kbl_consumer_seek_time(struct kbl_cpartition *part, s64 timestamp)
{
	struct kbroker_seek_time seek = { .timestamp = timestamp, .partition = -1 };

	if (ioctl(part->fd, KBROKER_IOC_SEEK_TIME, &seek) < 0)
		return -errno;
	part->position = seek.offset;
	return 0;
}

/* Assigns a partition at an offset, or at a time if @timed. */
static int kbl_consumer_assign_one(struct kbroker_consumer *c, struct kbl_cpartition *part,
				   s64 where, bool timed)
{
	int err = kbl_consumer_open_partition(c, part);

	c->assigned += !part->assigned;
	part->assigned = true;
	part->error = 0;
	if (!err)
		err = timed ? kbl_consumer_seek_time(part, where) : kbl_consumer_seek(part, where);
	if (!err && c->link.waits)
		err = kbl_resume_mark(part->fd, part->position, &part->mark);
	if (err)
		kbl_consumer_unassign(c, part);
	return err;
}

static int kbl_consumer_try_assign(struct kbroker_consumer *c, s32 partition, s64 where, bool timed)
{
	int err = c->grows ? kbl_consumer_describe(c) : 0;
	u32 i;

	if (err)
		return err;
	if ((u32)partition < c->partitions_count)
		return kbl_consumer_assign_one(c, &c->partitions[partition], where, timed);
	if (partition != KBROKER_PARTITION_ALL)
		return -ERANGE;
	for (i = 0; i < c->partitions_count && !err; i++)
		err = kbl_consumer_assign_one(c, &c->partitions[i], where, timed);
	if (!err && c->grows) {
		c->followed = c->partitions_count;
		kbl_link_set_due(&c->link, kbl_monotonic_ms() + KBL_CONSUMER_LOOK_MS);
	}
	return err;
}

static int kbl_consumer_assign(struct kbroker_consumer *c, s32 partition, s64 where, bool timed)
{
	int err;

	kbl_link_lock(&c->link);
	kbl_link_check(&c->link);
	while (!(err = kbl_link_await(&c->link))) {
		err = kbl_consumer_try_assign(c, partition, where, timed);
		if (!kbl_is_gone(err) || !kbl_link_lose(&c->link))
			break;
	}
	kbl_link_unlock(&c->link);
	return err;
}

/* Assigns the partitions that were added. An error is that of *@partition, which is left out. */
static int kbl_consumer_follow(struct kbroker_consumer *c, s32 *partition)
{
	int fd = kbl_consumer_device(c), err = 0;

	kbl_link_set_due(&c->link, c->followed ? kbl_monotonic_ms() + KBL_CONSUMER_LOOK_MS : 0);
	/* An open would wait for the end of a restart. */
	if (!c->followed || kbl_device_paused(fd) || kbl_consumer_count(c, fd))
		return 0;
	for (; c->followed < c->partitions_count && !err; c->followed++) {
		struct kbl_cpartition *part = &c->partitions[c->followed];

		if (!part->assigned)
			err = kbl_consumer_assign_one(c, part, KBROKER_OFFSET_BEGIN, false);
		if (kbl_is_gone(err) || err == -ETIMEDOUT)
			return 0;
		if (err == -EINTR)
			return err;
		if (err)
			*partition = part->number;
	}
	return err;
}

int kbroker_consumer_assign(struct kbroker_consumer *c, int32_t partition, int64_t offset)
{
	if (offset < KBROKER_OFFSET_BEGIN)
		return -EINVAL;
	return kbl_consumer_assign(c, partition, offset, false);
}

int kbroker_consumer_assign_time(struct kbroker_consumer *c, int32_t partition, int64_t timestamp)
{
	return kbl_consumer_assign(c, partition, timestamp, true);
}

int kbroker_consumer_unassign(struct kbroker_consumer *c, int32_t partition)
{
	u32 i;

	if (partition != KBROKER_PARTITION_ALL && !kbl_consumer_has(c, partition))
		return -ERANGE;
	kbl_link_lock(&c->link);
	if (partition == KBROKER_PARTITION_ALL) {
		for (i = 0; i < c->partitions_count; i++)
			kbl_consumer_unassign(c, &c->partitions[i]);
		c->followed = 0;
	} else {
		kbl_consumer_unassign(c, &c->partitions[partition]);
	}
	kbl_link_unlock(&c->link);
	return 0;
}

int kbroker_consumer_position(struct kbroker_consumer *c, int32_t partition,
			      struct kbroker_position *position)
{
	int err;

	if (!kbl_consumer_has(c, partition))
		return -ERANGE;
	kbl_link_lock(&c->link);
	while (!(err = kbl_link_await(&c->link))) {
		err = kbl_device_position(c->partitions[partition].fd, -1, position);
		if (!kbl_link_check(&c->link))
			break;
	}
	kbl_link_unlock(&c->link);
	if (err)
		return err;
	kbl_consumer_note(c);
	/* All that was read is given out: the device may have passed aborted records since. */
	if (c->current != &c->partitions[partition] &&
	    position->position > c->partitions[partition].position)
		c->partitions[partition].position = position->position;
	position->partition = partition;
	position->position = c->partitions[partition].position;
	return 0;
}

static int kbl_consumer_state(void *reader, int fd, const struct kbl_why *why)
{
	const struct kbroker_consumer *c = reader;
	struct kbroker_info info;
	int state = kbl_device_info(fd, &info);
	u32 i;

	if (c->current)
		return kbl_state_tell(why, KBROKER_STATE_BUSY, "records were read ahead");
	if (c->followed && c->followed < info.partitions)
		return kbl_state_tell(why, KBROKER_STATE_BUSY, "partitions were added");
	for (i = 0; i < c->partitions_count && !state; i++)
		if (c->partitions[i].assigned)
			state = kbl_state_of_partition(c->partitions[i].fd, i, why);
	return state;
}

int kbroker_consumer_state(struct kbroker_consumer *c, char *text, size_t size)
{
	return kbl_state_find(&c->link, kbl_consumer_state, text, size);
}

/* A batch larger than the buffer is next: make room for it */
static int kbl_consumer_grow(struct kbroker_consumer *c, const struct kbl_cpartition *part)
{
	struct kbroker_next next;
	u8 *buf;

	if (ioctl(part->fd, KBROKER_IOC_NEXT, &next) < 0)
		return -errno;
	if (next.partition < 0 || next.size <= c->buf_size)
		return 0;
	if (next.size > KBR_BATCH_BYTES_MAX)
		return -EFBIG;
	/* nothing in the old one is needed: it would have been given out first */
	buf = malloc(next.size);
	if (!buf)
		return -ENOMEM;
	free(c->buf);
	c->buf = buf;
	c->buf_size = next.size;
	return 0;
}

/* Reads of one partition: 1 if there is something, 0 if not, or an error */
static int kbl_consumer_read(struct kbroker_consumer *c, struct kbl_cpartition *part)
{
	int err = part->error;
	ssize_t len;

	part->error = 0;
	if (err)
		return err;
	len = read(part->fd, c->buf, c->buf_size);
	if (len > 0) {
		kbroker_reader_set(&c->reader, c->buf, len, part->position);
		c->current = part;
		c->current_number = (s32)part->number;
		return 1;
	}
	if (!len)
		return -ENODEV;
	switch (errno) {
	case EAGAIN:
		part->ready = false;
		return 0;
	case EINTR:
		return 0;
	case EMSGSIZE:
		err = kbl_consumer_grow(c, part);
		return err == -EMSGSIZE ? -EIO : err;
	default:
		return -errno;
	}
}

/* An error of one partition: says where, and reads it no further unless it can go on */
static int kbl_consumer_error(struct kbroker_consumer *c, struct kbl_cpartition *part,
			      struct kbroker_message *message, int err)
{
	struct kbroker_position position;

	message->partition = part->number;
	message->offset = part->position;
	if (err == -EPIPE && !kbl_device_position(part->fd, -1, &position)) {
		/* retention was faster: what is left begins there */
		part->position = position.position;
		message->offset = position.position;
		/* A mark that cannot be renewed costs repeated records, but loses none. */
		if (c->link.waits)
			kbl_resume_mark(part->fd, part->position, &part->mark);
	}
	if (err != -EPIPE)
		kbl_consumer_unassign(c, part);
	return err;
}

/* Finds a partition that has something: 1, 0 if none has, or an error of one */
static int kbl_consumer_fill(struct kbroker_consumer *c, struct kbroker_message *message)
{
	u32 i;

	for (i = 0; i < c->partitions_count; i++) {
		struct kbl_cpartition *part = &c->partitions[c->turn];
		int ret = 0;

		c->turn = c->turn + 1 == c->partitions_count ? 0 : c->turn + 1;
		/* grown buffers and signals: try again while it may give something */
		while (part->fd >= 0 && part->ready && !ret)
			ret = kbl_consumer_read(c, part);
		if (ret > 0)
			return 1;
		if (ret == -ENODEV && kbl_link_lose(&c->link))
			return 0;
		if (ret < 0)
			return kbl_consumer_error(c, part, message, ret);
	}
	return 0;
}

/* Waits until a device has something; 1, 0 at the end of the time, -EINTR */
static int kbl_consumer_wait(struct kbroker_consumer *c, int timeout_ms)
{
	struct epoll_event events[KBL_CONSUMER_EVENTS];
	int count, i;

	kbl_link_unlock(&c->link);
	count = epoll_wait(c->link.epoll, events, KBL_CONSUMER_EVENTS, timeout_ms);
	if (count < 0)
		count = -errno;
	kbl_link_lock(&c->link);
	for (i = 0; i < count; i++)
		if (events[i].data.u32 != KBL_LINK_TIMER)
			c->partitions[events[i].data.u32].ready = true;
	return count < 0 ? count : count > 0;
}

/* Does what is due, and then kbl_consumer_fill(). */
static int kbl_consumer_refill(struct kbroker_consumer *c, struct kbroker_message *message)
{
	int err = kbl_link_tend(&c->link);

	message->partition = -1;
	if (!err && c->link.due && kbl_monotonic_ms() >= c->link.due) {
		message->offset = 0;
		err = kbl_consumer_follow(c, &message->partition);
	}
	if (err && err != -EAGAIN)
		return err;
	return c->assigned ? kbl_consumer_fill(c, message) : -EINVAL;
}

static int kbl_consumer_poll_locked(struct kbroker_consumer *c, struct kbroker_message *message,
				    int timeout_ms)
{
	s64 end = -1;
	int left = -1, ret;

	for (;;) {
		if (kbl_link_is_stopped(&c->link)) {
			message->partition = -1;
			return -ECANCELED;
		}
		if (c->current) {
			message->partition = c->current_number;
			ret = kbl_reader_next_other(&c->reader, message);
			if (ret > 0) {
				c->current->mark = kbl_mark_of(&c->reader.it.batch);
				return 1;
			}
			kbl_consumer_note(c);
			if (ret < 0)
				return kbl_consumer_error(c, c->current, message, ret);
			kbl_consumer_drop(c, c->current);
		}
		ret = kbl_consumer_refill(c, message);
		if (ret < 0)
			return ret;
		if (ret)
			continue;

		/* a device may say that it is readable and have nothing after all */
		if (!left)
			return 0;
		if (timeout_ms >= 0) {
			s64 now = kbl_monotonic_ms();

			if (end < 0)
				end = now + timeout_ms;
			left = end > now ? (int)(end - now) : 0;
		}
		ret = kbl_consumer_wait(c, left);
		if (ret <= 0)
			return ret;
	}
}

static noinline int kbl_consumer_poll_slow(struct kbroker_consumer *c,
					   struct kbroker_message *message, int timeout_ms)
{
	int ret;

	kbl_link_lock(&c->link);
	ret = kbl_consumer_poll_locked(c, message, timeout_ms);
	kbl_link_unlock(&c->link);
	return ret;
}

/* A record that is not like the one before it, or none is loaded. */
static noinline int kbl_consumer_poll_other(struct kbroker_consumer *c,
					    struct kbroker_message *message, int timeout_ms)
{
	kbl_reader_count_back(&c->reader);
	/* The lock, the mark and a stop matter only between batches. The reader keeps an error. */
	message->partition = c->current_number;
	if (kbl_reader_is_in_batch(&c->reader) && kbl_reader_next_other(&c->reader, message) > 0)
		return 1;
	return kbl_consumer_poll_slow(c, message, timeout_ms);
}

int kbroker_consumer_poll(struct kbroker_consumer *c, struct kbroker_message *message, int timeout_ms)
{
	if (unlikely(!kbl_reader_next_alike(&c->reader, message)))
		return kbl_consumer_poll_other(c, message, timeout_ms);
	message->partition = c->current_number;
	return 1;
}
