// SPDX-License-Identifier: GPL-2.0-only
/* Keeps ordinary files out of the devices' mount point; see mount_guard.h. */
#include <fcntl.h>
#include <ftw.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <linux/fs.h>

#include "mount_guard.h"

#define WALK	(FTW_PHYS | FTW_MOUNT)

static int is_file(const char *path, const struct stat *st, int type, struct FTW *ftw)
{
	(void)path;
	(void)st;
	(void)ftw;
	return type != FTW_D;
}

static int make_immutable(const char *path, const struct stat *st, int type, struct FTW *ftw)
{
	int fd = open(path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC), flags = 0;
	struct stat opened;

	(void)type;
	(void)ftw;
	if (fd < 0)
		return 0;
	/* The directory's owner could have put a link into the path meanwhile. */
	if (!fstat(fd, &opened) && opened.st_dev == st->st_dev && opened.st_ino == st->st_ino &&
	    !ioctl(fd, FS_IOC_GETFLAGS, &flags)) {
		flags |= FS_IMMUTABLE_FL;
		ioctl(fd, FS_IOC_SETFLAGS, &flags);
	}
	close(fd);
	return 0;
}

void kb_mount_guard(const char *broker, const char *target)
{
	struct stat st;

	if (strncmp(target, "/dev/", 5) || strcmp(target + 5, broker))
		return;
	/* A sticky directory is there for everybody, as /dev/shm is. */
	if (!stat(target, &st) && !(st.st_mode & S_ISVTX) && !nftw(target, is_file, 16, WALK))
		nftw(target, make_immutable, 16, WALK);
}
