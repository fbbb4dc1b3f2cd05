// SPDX-License-Identifier: GPL-2.0-or-later
/* The file with the daemon's process id; see pid_file.h. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#include "daemon.h"
#include "pid_file.h"
#include "reserve.h"

#define NAME	"pid"

static int locked = -1;
static struct kt_stamp written;

static int write_pid(int fd)
{
	char pid[16];
	int len = snprintf(pid, sizeof(pid), "%d\n", (int)getpid());

	if (ftruncate(fd, 0) || pwrite(fd, pid, len, 0) != len)
		return -1;
	kt_stamp_take(NAME, &written);
	return 0;
}

int kbd_pid_file_take(const char *dir)
{
	locked = open(NAME, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
	if (locked < 0) {
		fprintf(stderr, "kbrokerd: cannot open %s/%s: %s\n", dir, NAME, strerror(errno));
		return 1;
	}
	if (flock(locked, LOCK_EX | LOCK_NB)) {
		fprintf(stderr, "kbrokerd: the daemon of %s is already running\n", dir);
		return KBD_EXIT_RUNS;
	}
	kbd_reserve_release(dir);
	if (write_pid(locked)) {
		fprintf(stderr, "kbrokerd: cannot write %s/%s: %s\n", dir, NAME, strerror(errno));
		return 1;
	}
	return 0;
}

void kbd_pid_file_keep(const char *dir)
{
	struct kt_stamp stamp;
	int fd;

	kt_stamp_take(NAME, &stamp);
	/* A directory that the operator has emptied stays empty. */
	if (!memcmp(&stamp, &written, sizeof(stamp)) || access("daemon.conf", F_OK))
		return;
	if (stamp.ino != written.ino) {
		fd = open(NAME, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
		if (fd < 0)
			return;
		if (flock(fd, LOCK_EX | LOCK_NB) || write_pid(fd)) {
			close(fd);
			return;
		}
		close(locked);
		locked = fd;
	} else if (write_pid(locked)) {
		return;
	}
	kbd_log("%s/%s was removed or changed, and has been written again", dir, NAME);
}
