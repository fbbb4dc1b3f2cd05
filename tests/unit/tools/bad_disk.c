// SPDX-License-Identifier: GPL-2.0-only
/*
 * A library that repair.py preloads into the command. The environment chooses its faults:
 *
 *	KILL_AT=N	the program is killed before its Nth sync, rename or link
 *	FAIL_AT=N	that call fails with ENOSPC
 *	BAD_INODE=N	the second block of that file cannot be read
 *	FREE_BYTES=N	the disk has this much free space
 */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/uio.h>
#include <unistd.h>

#define BLOCK	4096

static unsigned long long setting(const char *name)
{
	return strtoull(getenv(name) ?: "0", NULL, 10);
}

static bool step_fails(void)
{
	static unsigned int steps;

	if (++steps == setting("KILL_AT"))
		raise(SIGKILL);
	errno = ENOSPC;
	return steps == setting("FAIL_AT");
}

int fsync(int fd)
{
	return fd < 0 || step_fails() ? -1 : 0;
}

int rename(const char *from, const char *to)
{
	return !access(from, F_OK) && step_fails() ? -1 : renameat(AT_FDCWD, from, AT_FDCWD, to);
}

int link(const char *from, const char *to)
{
	return step_fails() ? -1 : linkat(AT_FDCWD, from, AT_FDCWD, to, 0);
}

ssize_t pread(int fd, void *buf, size_t len, off_t pos)
{
	struct iovec vec = { buf, len };
	struct stat st;

	if (pos < 2 * BLOCK && pos + len > BLOCK && !fstat(fd, &st) &&
	    st.st_ino == setting("BAD_INODE")) {
		errno = EIO;
		return -1;
	}
	return preadv(fd, &vec, 1, pos);
}

int statvfs(const char *path, struct statvfs *fs)
{
	*fs = (struct statvfs){ .f_frsize = 1, .f_blocks = 1 << 30 };
	fs->f_bavail = setting("FREE_BYTES") ?: fs->f_blocks;
	return access(path, F_OK);
}
