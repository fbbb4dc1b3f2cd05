// SPDX-License-Identifier: GPL-2.0-or-later
/* The warning of "kbroker broker start". A child process does the work, so that a disk that hangs cannot hold it up. */
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/statvfs.h>
#include <sys/wait.h>
#include <unistd.h>

#include "fitness/fitness.h"

#define ROUNDS		2
#define WAIT_MS		3000
/* With less space a write may fail, or make the file system search for more. */
#define SPACE_BYTES	(4u << 20)
/* btrfs does not sync a file that has no name. */
#define NAMED		".kbroker-probe"

/* The append needs the journal. The overwrite flushes the records' device, which an external journal may omit. */
static bool sync_once(int fd, int round)
{
	static const char block[4096] = "probe";
	int i;

	for (i = 0; i < 2; i++)
		if (pwrite(fd, block, sizeof(block), round * (off_t)sizeof(block)) != sizeof(block) || fdatasync(fd))
			return false;
	return true;
}

static void measure(struct kb_fitness *fs, const char *dir, bool started)
{
	bool named = !strcmp(fs->type, "btrfs");
	struct statvfs space;
	int fd, round;

	/* A first start, which may still be under way, refuses a directory that is not empty. */
	if ((named && !started) || chdir(dir) || statvfs(".", &space) ||
	    (uint64_t)space.f_bavail * space.f_frsize < SPACE_BYTES)
		return;
	/* A crash of the machine may have left it. */
	if (named)
		unlink(NAMED);
	fd = named ? open(NAMED, O_WRONLY | O_CREAT | O_EXCL, 0600) : open(".", O_WRONLY | O_TMPFILE, 0600);
	if (fd < 0)
		return;
	kb_fit_count(fs, KB_FIT_IGNORE);
	for (round = 0; round < ROUNDS && sync_once(fd, round); round++)
		kb_fit_count(fs, KB_FIT_ROUND);
	if (named)
		unlink(NAMED);
	close(fd);
}

/* The child holds no pipe of the user, and no signal but SIGKILL keeps it from removing its file. */
static void judge(struct kb_fitness *fs, const char *dir, bool started)
{
	sigset_t all;
	int fd;

	sigfillset(&all);
	sigprocmask(SIG_BLOCK, &all, NULL);
	for (fd = 0; fd <= STDERR_FILENO; fd++)
		close(fd);
	kb_fit_examine(fs, dir);
	if (kb_fit_needs_rounds(fs))
		measure(fs, dir, started);
	kb_fit_conclude(fs);
}

/**
 * kb_fit_warn() - warn if the file system of a broker's logs is found unfit; say nothing if that cannot be told
 * @dir: the broker's directory, an absolute path
 * @started: the broker's start has ended
 */
void kb_fit_warn(const char *dir, bool started)
{
	struct kb_fitness *fs = mmap(NULL, sizeof(*fs), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	struct pollfd end = { .events = POLLIN };
	int fds[2];
	pid_t child;
	bool judged;
	char byte;

	if (fs == MAP_FAILED)
		return;
	if (pipe2(fds, O_CLOEXEC))
		goto out;
	child = fork();
	if (!child) {
		judge(fs, dir, started);
		_exit(write(fds[1], "", 1) != 1);
	}
	close(fds[1]);
	end.fd = fds[0];
	if (child > 0 && poll(&end, 1, WAIT_MS) > 0) {
		waitpid(child, NULL, 0);
		judged = read(fds[0], &byte, 1) == 1;
		if (judged && fs->fit == KB_UNFIT)
			kb_warn("acknowledged records can be lost, because the file system of %s (%s) %s; %s",
				dir, fs->type, fs->remark, fs->remedy);
		else if (judged && fs->advice)
			kb_note("%s: %s", dir, fs->advice);
	}
	close(fds[0]);
out:
	munmap(fs, sizeof(*fs));
}
