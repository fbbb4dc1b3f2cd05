// SPDX-License-Identifier: GPL-2.0-or-later
/* The second flush for ext4 with an external journal; see barrier.h. */
#include <fcntl.h>
#include <glob.h>
#include <libgen.h>
#include <limits.h>
#include <linux/magic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <sys/utsname.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "barrier.h"
#include "kbroker.h"

/* An internal journal is listed as DEVICE-INODE. */
static bool has_internal_journal(const char *device)
{
	char *pattern = kb_asprintf("/proc/fs/jbd2/%s-*", device);
	glob_t found = { 0 };
	int err = glob(pattern, 0, NULL, &found);

	globfree(&found);
	free(pattern);
	return !err;
}

/* @dev has ext4. If /proc or /sys is hidden, the answer is yes. */
static bool may_have_external_journal(dev_t dev)
{
	char path[PATH_MAX], target[PATH_MAX], task;
	const char *device;
	bool has_none;
	int fd;

	snprintf(path, sizeof(path), "/sys/dev/block/%u:%u", major(dev), minor(dev));
	if (!realpath(path, target))
		return true;
	device = strrchr(target, '/') + 1;
	snprintf(path, sizeof(path), "/sys/fs/ext4/%.64s/journal_task", device);
	fd = open(path, O_RDONLY | O_CLOEXEC);
	has_none = fd >= 0 && read(fd, &task, 1) == 1 && task == '<';
	if (fd >= 0)
		close(fd);
	return !has_none && !has_internal_journal(device);
}

bool ks_barrier_is_needed(int fd)
{
	struct utsname host;
	struct statfs fs;
	struct stat st;

	if (!uname(&host) && strverscmp(host.release, "7.3") >= 0)
		return false;
	/* An overlay hides the file system below it. */
	if (fstatfs(fd, &fs) || fstat(fd, &st) || fs.f_type == OVERLAYFS_SUPER_MAGIC)
		return true;
	/* 9p reports its server's type, but has no device. */
	return fs.f_type == EXT4_SUPER_MAGIC && major(st.st_dev) &&
	       may_have_external_journal(st.st_dev);
}

int ks_barrier_open(int fd)
{
	char path[32], target[PATH_MAX], *name;
	const char *dir;
	int barrier;

	snprintf(path, sizeof(path), "/proc/self/fd/%d", fd);
	if (!realpath(path, target))
		return -1;
	dir = dirname(target);
	barrier = open(dir, O_TMPFILE | O_WRONLY | O_CLOEXEC, 0600);
	if (barrier >= 0)
		return barrier;
	/* Before Linux 6.10, overlayfs lacks O_TMPFILE. */
	name = kb_asprintf("%s/.barrier-XXXXXX", dir);
	barrier = mkostemp(name, O_CLOEXEC);
	if (barrier >= 0)
		unlink(name);
	free(name);
	return barrier;
}
