// SPDX-License-Identifier: LGPL-2.1-or-later
/* Waiting for a topic whose broker is away; see comeback.h. Nothing here loads the module. */
#include <errno.h>
#include <poll.h>
#include <string.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "comeback.h"
#include "lib.h"

#define KBL_FS_MAGIC	0x6b62726b
/* A refusal counts after this time: a broker that starts may not know its cluster's state yet. */
#define KBL_REFUSAL_MS	3000

/* 1 if the broker of @mount runs, 0 if it does not, and -1 if that is no broker's mount */
static int kbl_mount_state(const char *mount)
{
	struct statfs fs;

	return statfs(kbl_mount(mount), &fs) || fs.f_type != KBL_FS_MAGIC ? -1 : !!fs.f_files;
}

bool kbl_broker_runs(const char *mount)
{
	return kbl_mount_state(mount) > 0;
}

int kbl_comeback_ready(const struct kbl_comeback *cb)
{
	return kbl_mount_state(cb->mount) ? 0 : -EAGAIN;
}

bool kbl_device_ended(int fd)
{
	struct pollfd device = { .fd = fd };

	return poll(&device, 1, 0) > 0 && (device.revents & (POLLHUP | POLLERR));
}

bool kbl_device_paused(int fd)
{
	struct kbroker_info info;

	return !kbl_device_info(fd, &info) && (info.flags & KBROKER_INFO_PAUSED);
}

int kbl_comeback_match(struct kbl_comeback *cb, int fd)
{
	struct kbroker_info info;
	int err = kbl_device_info(fd, &info);

	if (err)
		return err;
	if (!cb->known)
		memcpy(cb->id, info.topic_id, sizeof(cb->id));
	cb->known = true;
	return memcmp(cb->id, info.topic_id, sizeof(cb->id)) ? -ENODEV : 0;
}

int kbl_comeback_open(struct kbl_comeback *cb, const char *node, int flags, uint32_t format)
{
	int fd = kbl_node_open(cb->mount, cb->topic, node, flags, format), err;

	if (fd < 0)
		return fd;
	err = kbl_comeback_match(cb, fd);
	if (err)
		close(fd);
	return err ?: fd;
}

/* Whether @err only says that the broker, a leader or a coordinator is away */
static bool kbl_comeback_is_absence(const struct kbl_comeback *cb, int err)
{
	switch (-err) {
	case EAGAIN:
	case EHOSTDOWN:
	case EHOSTUNREACH:
	case EREMOTE:
	case ETIMEDOUT:
		return true;
	default:
		return kbl_is_gone(err) && !kbl_broker_runs(cb->mount);
	}
}

int kbl_comeback_judge(struct kbl_comeback *cb, int ret)
{
	s64 now = kbl_monotonic_ms();

	if (ret == -EINTR || ret == -EINVAL)
		return ret;
	if (ret >= 0 || kbl_comeback_is_absence(cb, ret)) {
		cb->refused_at = 0;
		return ret >= 0 ? ret : -EAGAIN;
	}
	cb->refused_at = cb->refused_at ?: now;
	if (now - cb->refused_at < KBL_REFUSAL_MS)
		return -EAGAIN;
	return cb->known && kbl_is_gone(ret) ? -ENODEV : ret;
}

int kbl_comeback_try(struct kbl_comeback *cb, int flags)
{
	return kbl_comeback_judge(cb, kbl_comeback_ready(cb) ?:
				      kbl_comeback_open(cb, "all", flags, KBROKER_FORMAT_BATCH));
}

int kbl_comeback_wait(struct kbl_comeback *cb, int flags)
{
	int ret;

	while ((ret = kbl_comeback_try(cb, flags)) == -EAGAIN)
		if (poll(NULL, 0, KBL_COMEBACK_MS))
			return -errno;
	return ret;
}
