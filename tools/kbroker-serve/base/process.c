// SPDX-License-Identifier: GPL-2.0-or-later
/* Starting and ending child processes; see process.h. */
#include <err.h>
#include <fcntl.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include "process.h"

pid_t ks_fork(void)
{
	pid_t parent = getpid(), pid;

	fflush(NULL);
	pid = fork();
	if (!pid && (prctl(PR_SET_PDEATHSIG, SIGKILL) || getppid() != parent))
		_exit(1);
	return pid;
}

void ks_unblock_signals(void)
{
	sigset_t none;

	sigemptyset(&none);
	sigprocmask(SIG_SETMASK, &none, NULL);
}

static int compare_ints(const void *a, const void *b)
{
	return *(const int *)a - *(const int *)b;
}

void ks_detach(int console, int *kept, size_t count)
{
	int null = open("/dev/null", O_RDONLY), next = STDERR_FILENO + 1;

	if (dup2(null, STDIN_FILENO) < 0 || dup2(console, STDOUT_FILENO) < 0 ||
	    dup2(console, STDERR_FILENO) < 0 || setsid() < 0 || chdir("/"))
		err(1, "cannot leave the terminal");
	qsort(kept, count, sizeof(*kept), compare_ints);
	for (size_t i = 0; i < count; i++) {
		if (kept[i] < 0)
			continue;
		while (next < kept[i])
			close(next++);
		fcntl(next++, F_SETFD, 0);
	}
	if (close_range(next, ~0U, 0))
		err(1, "the host needs close_range() of Linux 5.9");
	/* A dump would have the records, and be as large as the memory. */
	setrlimit(RLIMIT_CORE, &(struct rlimit){ 0, 0 });
}

void ks_raise_file_limit(void)
{
	struct rlimit files;

	getrlimit(RLIMIT_NOFILE, &files);
	files.rlim_cur = files.rlim_max;
	setrlimit(RLIMIT_NOFILE, &files);
}

void ks_kill_group(pid_t *leader)
{
	if (*leader <= 0)
		return;
	/* It may not have its group yet. */
	kill(*leader, SIGKILL);
	kill(-*leader, SIGKILL);
	waitpid(*leader, NULL, 0);
	while (waitpid(-*leader, NULL, __WALL) > 0)
		;
	*leader = 0;
}

void ks_fill_standard_descriptors(void)
{
	int fd;

	do
		fd = open("/dev/null", O_RDWR);
	while (fd >= 0 && fd <= STDERR_FILENO);
	close(fd);
}

void ks_kill_children(void)
{
	bool found = true;
	FILE *children;
	int pid;

	/* The children of each one that dies become those of this process. */
	while (found && (children = fopen("/proc/thread-self/children", "re"))) {
		found = false;
		while (fscanf(children, "%d", &pid) == 1)
			found |= !kill(pid, SIGKILL) && waitpid(pid, NULL, __WALL) == pid;
		fclose(children);
	}
}
