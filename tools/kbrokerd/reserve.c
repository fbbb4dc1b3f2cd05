// SPDX-License-Identifier: GPL-2.0-or-later
/* Space for the daemon's next start; see reserve.h. */
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "files.h"
#include "reserve.h"

/* A start writes a few blocks. It also needs a Raft log segment, because a clean stop deletes the unused segments. */
#define START_BYTES	(512 << 10)
#define RESERVE_BYTES	(START_BYTES + (8 << 20))

void kbd_reserve_release(const char *dir)
{
	char path[PATH_MAX];

	snprintf(path, sizeof(path), "%s/" KBD_RESERVE, dir);
	unlink(path);
}

void kbd_reserve_take(const char *dir, bool segment)
{
	char path[PATH_MAX];
	struct stat st;
	int fd;

	snprintf(path, sizeof(path), "%s/" KBD_RESERVE, dir);
	if (!stat(path, &st) && st.st_size == RESERVE_BYTES)
		return;
	fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
	if (fd < 0)
		return;
	/* Fall back to the small reserve. Truncate first, because a failed fallocate() may keep some blocks. */
	if ((!segment || fallocate(fd, 0, 0, RESERVE_BYTES)) &&
	    (ftruncate(fd, START_BYTES) || fallocate(fd, 0, 0, START_BYTES)))
		unlink(path);
	close(fd);
}
