// SPDX-License-Identifier: GPL-2.0-or-later
/* The disk of the broker's directory: its space, and the counters of the block device. */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/sysmacros.h>

#include "host/mounts.h"
#include "kbroker.h"
#include "watch/snapshot.h"

#define SECTOR 512

/* The broker's directory is a path of the mount namespace in which it was started. */
static bool is_there(const char *dir, unsigned int major, unsigned int minor)
{
	struct stat st;

	/* Btrfs gives its subvolumes numbers of their own, which the kernel's mount table does not have. */
	return !stat(dir, &st) && (!major || st.st_dev == makedev(major, minor));
}

/* Users may not reach @dir itself, but the closed directory above it is usually on its disk. */
static char *nearest_reachable(const char *dir)
{
	char *path = kb_strdup(dir), *slash;
	struct stat st;

	while (stat(path, &st) && errno == EACCES && (slash = strrchr(path, '/')))
		*slash = '\0';
	return path;
}

static void read_space(struct kb_snap_disk *disk, const char *dir)
{
	struct statvfs fs;
	uint64_t reserved;

	if (statvfs(dir, &fs) || !fs.f_blocks)
		return;
	disk->sized = true;
	/* As in the percentage of df(1), reserved blocks count neither as used nor as free. */
	reserved = fs.f_bfree > fs.f_bavail ? fs.f_bfree - fs.f_bavail : 0;
	disk->size = (fs.f_blocks - reserved) * fs.f_frsize;
	disk->free = (uint64_t)fs.f_bavail * fs.f_frsize;
	disk->no_inodes = fs.f_files && !fs.f_favail;
}

/* Documentation/ABI/stable/sysfs-block of the kernel: reads, merged, sectors, ms, the same for writes, ... */
static void read_counters(struct kb_snap_disk *disk, unsigned int major, unsigned int minor)
{
	uint64_t read, written, busy;
	char path[64];
	FILE *file;

	snprintf(path, sizeof(path), "/sys/dev/block/%u:%u/stat", major, minor);
	file = fopen(path, "re");
	if (!file)
		return;
	if (fscanf(file, "%*u %*u %" SCNu64 " %*u %*u %*u %" SCNu64 " %*u %*u %" SCNu64, &read, &written,
		   &busy) == 3) {
		disk->counted = true;
		disk->read = read * SECTOR;
		disk->written = written * SECTOR;
		disk->busy_ms = busy;
	}
	fclose(file);
}

void kb_snap_disk(struct kb_snap_disk *disk, const char *device, const char *type, const char *dir)
{
	unsigned int major = 0, minor = 0;
	char name[64], *path;

	*disk = (struct kb_snap_disk){
		.device = kb_strdup(kb_device_name(device, name)),
		.type = kb_strdup(type),
		.read_rate = KB_NO_RATE, .write_rate = KB_NO_RATE, .busy = KB_NO_RATE,
	};
	if (sscanf(device, "%u:%u", &major, &minor) != 2)
		return;
	path = major ? nearest_reachable(dir) : kb_strdup(dir);
	if (is_there(path, major, minor))
		read_space(disk, path);
	free(path);
	read_counters(disk, major, minor);
}
