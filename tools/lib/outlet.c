// SPDX-License-Identifier: LGPL-2.1-or-later
/* The device of a producer; see outlet.h. */
#include <errno.h>
#include <poll.h>
#include <stdint.h>
#include <sys/ioctl.h>
#include <unistd.h>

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
	if (out->fd >= 0 && ioctl(out->fd, KBROKER_IOC_GET_RETENTION, &out->retention))
		out->retention.ms = -1;
	retention = out->retention;
	kbl_unlock(&out->fd_lock);
	return retention;
}

void kbl_outlet_fail_transaction(struct kbl_outlet *out)
{
	kbl_lock(&out->fd_lock);
	if (out->in_transaction && out->fd >= 0)
		ioctl(out->fd, KBROKER_IOC_TXN_FAIL, NULL);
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
	if (ioctl(fd, KBROKER_IOC_SET_ACKS, &out->acks)) {
		err = -errno;
		close(fd);
		return err;
	}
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

int kbl_outlet_write(struct kbl_outlet *out, struct kbroker_write *writes, __u32 count)
{
	struct kbroker_round round = {
		.writes = (uintptr_t)writes,
		.count = count,
		.flags = out->waits ? KBROKER_ROUND_NOWAIT : 0,
	};
	int err = kbl_outlet_open(out, false);

	/* The records of a transaction must never be written outside of it. */
	if (out->in_transaction && !out->joined)
		return -ECANCELED;
	if (err)
		return err;
	if (!out->in_transaction)
		err = kbl_outlet_leave(out);
	if (!err && ioctl(out->fd, KBROKER_IOC_WRITE_ROUND, &round))
		err = -errno;
	/* The device stays open through a restart. After a stop, the next call closes it. */
	return err == -ENODEV && out->waits ? -EAGAIN : err;
}

void kbl_outlet_wait(struct kbl_outlet *out, __u32 partition)
{
	struct kbroker_target target = { .partition = (__s32)partition };
	struct pollfd pfd = { .fd = out->fd, .events = POLLOUT };

	/* The device cannot foresee each refusal, so this pause keeps the caller from spinning. */
	poll(NULL, 0, 2);
	if (!ioctl(out->fd, KBROKER_IOC_SET_TARGET, &target))
		poll(&pfd, 1, KBL_OUTLET_POLL_MS);
}
