// SPDX-License-Identifier: LGPL-2.1-or-later
/* The device of a producer; see outlet.h. */
#include <errno.h>
#include <poll.h>
#include <stdint.h>
#include <sys/ioctl.h>
#include <sys/uio.h>
#include <unistd.h>

#include <kbroker/error.h>

#include "lib.h"
#include "outlet.h"

/* How long a producer waits for one partition before it tries the others again, ms */
#define KBL_OUTLET_POLL_MS	100

int kbl_outlet_info(struct kbl_outlet *out, struct kbroker_info *info)
{
	int err;

	kbl_lock(&out->fd_lock);
	err = out->fd < 0 ? -ENODEV : kbl_device_info(out->fd, info);
	kbl_unlock(&out->fd_lock);
	return err;
}

struct kbroker_retention kbl_outlet_retention(struct kbl_outlet *out)
{
	struct kbroker_retention retention;

	kbl_lock(&out->fd_lock);
	/* An older module does not tell. */
	if (out->fd >= 0 && ioctl(out->fd, KBROKER_IOC_GET_RETENTION, &out->retention))
		out->retention.ms = -1;
	retention = out->retention;
	kbl_unlock(&out->fd_lock);
	return retention;
}

void kbl_outlet_fail_transaction(struct kbl_outlet *out)
{
	kbl_lock(&out->fd_lock);
	/* An older module needs a write that fails, and no batch is so short. */
	if (out->in_transaction && out->fd >= 0 && ioctl(out->fd, KBROKER_IOC_TXN_FAIL, NULL))
		while (write(out->fd, "", 1) < 0 && (errno == EINTR || errno == EAGAIN))
			poll(NULL, 0, KBL_OUTLET_POLL_MS);
	kbl_unlock(&out->fd_lock);
}

/* Replaces the device by @fd, which may be -1. */
static void kbl_outlet_set(struct kbl_outlet *out, int fd)
{
	int old = out->fd;

	kbl_lock(&out->fd_lock);
	out->fd = fd;
	kbl_unlock(&out->fd_lock);
	out->joined = false;
	if (old >= 0)
		close(old);
}

void kbl_outlet_close(struct kbl_outlet *out)
{
	kbl_outlet_set(out, -1);
}

int kbl_outlet_open(struct kbl_outlet *out, bool block)
{
	struct kbroker_info info;
	int fd, err;

	if (out->fd >= 0 && !(out->waits && kbl_device_ended(out->fd)))
		return 0;
	/* Jobs that are sent while the broker is away go by its last answer. */
	kbl_outlet_retention(out);
	kbl_outlet_close(out);
	if (!out->waits)
		fd = kbl_device_open(out->topic.mount, out->topic.topic, -1, O_WRONLY);
	else if (block)
		fd = kbl_comeback_wait(&out->topic, O_WRONLY | KBL_OUTLET_LETS_GO);
	else
		fd = kbl_comeback_try(&out->topic, O_WRONLY | KBL_OUTLET_LETS_GO);
	if (fd < 0)
		return fd;
	err = kbl_device_info(fd, &info);
	if (!err && ioctl(fd, KBROKER_IOC_SET_ACKS, &out->acks))
		err = -errno;
	if (err) {
		close(fd);
		return err;
	}
	out->has_rounds = info.features & KBROKER_FEATURE_ROUND;
	kbl_outlet_set(out, fd);
	return 0;
}

int kbl_outlet_leave(struct kbl_outlet *out)
{
	__s32 none = -1;

	if (out->joined && ioctl(out->fd, KBROKER_IOC_TXN_JOIN, &none))
		return -errno;
	out->joined = false;
	return 0;
}

static int kbl_outlet_aim(const struct kbl_outlet *out, __u32 partition)
{
	struct kbroker_target target = { .partition = (__s32)partition };

	return ioctl(out->fd, KBROKER_IOC_SET_TARGET, &target) ? -errno : 0;
}

/* The first modules return from a write with O_NONBLOCK before its records are committed. */
static int kbl_outlet_confirm(const struct kbl_outlet *out, const struct kbroker_result *last)
{
	s64 end = last->base_offset + last->records;
	struct kbroker_position position;

	/* With flush.policy=async, records are committed without the sync that fsync() asks for. */
	if (last->base_offset >= 0 && !kbl_device_position(out->fd, last->partition, &position) &&
	    position.high_watermark >= end && position.synced_end < end)
		return 0;
	return fsync(out->fd) ? -errno : 0;
}

/* Writes the first batch of @w on a module without rounds. Returns 0 or an error. */
static int kbl_outlet_write_one(const struct kbl_outlet *out, struct kbroker_write *w)
{
	const struct iovec *iov = (const struct iovec *)(uintptr_t)w->iov;
	struct kbroker_result last;
	int err;

	err = kbl_outlet_aim(out, w->partition);
	if (err)
		return err;
	if (write(out->fd, iov->iov_base, iov->iov_len) < 0) {
		w->bytes = kbroker_perhaps_stored(errno) ? iov->iov_len : 0;
		return errno == EINTR ? -EAGAIN : -errno;
	}
	if (ioctl(out->fd, KBROKER_IOC_LAST_WRITE, &last))
		last = (struct kbroker_result){ .base_offset = -1 };
	w->bytes = iov->iov_len;
	w->base_offset = last.base_offset;
	return out->acks == -1 ? kbl_outlet_confirm(out, &last) : 0;
}

static int kbl_outlet_write_round(struct kbl_outlet *out, struct kbroker_write *writes, __u32 count)
{
	struct kbroker_round round = {
		.writes = (uintptr_t)writes,
		.count = count,
		.flags = out->waits ? KBROKER_ROUND_NOWAIT : 0,
	};
	bool ended = false;
	__u32 i;

	if (out->has_rounds)
		return ioctl(out->fd, KBROKER_IOC_WRITE_ROUND, &round) ? -errno : 0;
	/* Each further write would wait for a stopped broker again. */
	for (i = 0; i < count; i++) {
		writes[i].error = ended ? ENODEV : -kbl_outlet_write_one(out, &writes[i]);
		ended = writes[i].error == ENODEV;
	}
	return 0;
}

int kbl_outlet_write(struct kbl_outlet *out, struct kbroker_write *writes, __u32 count)
{
	int err = kbl_outlet_open(out, false);

	/* The records of a transaction must never be written outside of it. */
	if (out->in_transaction && !out->joined)
		return -ECANCELED;
	if (err)
		return err;
	if (!out->in_transaction)
		err = kbl_outlet_leave(out);
	if (!err)
		err = kbl_outlet_write_round(out, writes, count);
	/* The device stays open through a restart. After a stop, the next call closes it. */
	return err == -ENODEV && out->waits ? -EAGAIN : err;
}

void kbl_outlet_wait(struct kbl_outlet *out, __u32 partition)
{
	struct pollfd pfd = { .fd = out->fd, .events = POLLOUT };

	/* The device cannot foresee each refusal, so this pause keeps the caller from spinning. */
	poll(NULL, 0, 2);
	if (!kbl_outlet_aim(out, partition))
		poll(&pfd, 1, KBL_OUTLET_POLL_MS);
}
