// SPDX-License-Identifier: LGPL-2.1-or-later
/* Opening the devices of a broker, and the ioctls that producer and consumer use. */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "base/limits.h"
#include "device_major.h"
#include "lib.h"

#define KBL_MOUNT_DEFAULT	"/dev/kbroker"

unsigned int kbl_device_major(void)
{
	unsigned int major, found = 0;
	char line[128], name[64];
	FILE *file = fopen("/proc/devices", "re");

	if (!file)
		return 0;
	while (fgets(line, sizeof(line), file) && strncmp(line, "Block", 5))
		if (sscanf(line, "%u %63s", &major, name) == 2 && !strcmp(name, "kbroker"))
			found = major;
	fclose(file);
	return found;
}

const char *kbl_mount(const char *mount)
{
	if (!mount)
		mount = getenv("KBROKER_DEVICES");
	return mount && *mount ? mount : KBL_MOUNT_DEFAULT;
}

/* A device does not tell the module's version, but 0.7.0 is the first with this feature. */
static int kbl_check_module(int fd)
{
	struct kbroker_info info;

	return kbl_device_info(fd, &info) ?:
	       info.features & KBROKER_FEATURE_TXN_MEMBER ? 0 : -ENOPKG;
}

int kbl_node_open(const char *mount, const char *topic, const char *node, int flags, __u32 format)
{
	char path[PATH_MAX];
	int fd, err;

	mount = kbl_mount(mount);
	/* a name with a slash would be another path, and "." no topic */
	if (!*topic || strlen(topic) > KBR_TOPIC_NAME_MAX || strchr(topic, '/') ||
	    !strcmp(topic, ".") || !strcmp(topic, ".."))
		return -EINVAL;
	if (snprintf(path, sizeof(path), "%s/%s/%s", mount, topic, node) >= (int)sizeof(path))
		return -ENAMETOOLONG;

	fd = open(path, flags | O_NONBLOCK | O_CLOEXEC);
	if (fd < 0)
		return -errno;
	err = ioctl(fd, KBROKER_IOC_SET_FORMAT, &format) ? -errno : kbl_check_module(fd);
	if (err)
		close(fd);
	return err ?: fd;
}

int kbl_device_open(const char *mount, const char *topic, int partition, int flags)
{
	char node[16] = "all";
	int fd;

	if (partition >= 0)
		snprintf(node, sizeof(node), "%d", partition);
	do {
		fd = kbl_node_open(mount, topic, node, flags, KBROKER_FORMAT_BATCH);
	} while (fd == -EINTR);
	return fd;
}

bool kbl_queue_node(char node[KBL_QUEUE_NODE_MAX], const char *group)
{
	return *group && !strchr(group, '/') &&
	       snprintf(node, KBL_QUEUE_NODE_MAX, "+%s", group) < (int)KBL_QUEUE_NODE_MAX;
}

void kbl_close(int *fd)
{
	int was = *fd;

	/* In this order, a child that another thread forks never sees a number that is free. */
	*fd = -1;
	if (was >= 0)
		close(was);
}

int kbl_device_info(int fd, struct kbroker_info *info)
{
	memset(info, 0, sizeof(*info));
	info->size = sizeof(*info);
	return ioctl(fd, KBROKER_IOC_GET_INFO, info) < 0 ? -errno : 0;
}

int kbl_device_position(int fd, int partition, struct kbroker_position *position)
{
	memset(position, 0, sizeof(*position));
	position->partition = partition;
	return ioctl(fd, KBROKER_IOC_GET_POSITION, position) < 0 ? -errno : 0;
}
