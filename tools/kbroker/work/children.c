// SPDX-License-Identifier: GPL-2.0-only
/*
 * The processes of "kbroker work"; see children.h.
 *
 * The jobs of a worker that is killed go to other workers, so its commands must end. The kernel's
 * PR_SET_PDEATHSIG would end a script, but not the program that the script waits for. So one more
 * process, the guard, waits for the worker's end and kills the process groups of the commands.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "kbroker.h"
#include "work/children.h"

static int check_file(const char *path)
{
	struct stat st;

	if (stat(path, &st) || eaccess(path, X_OK))
		return errno;
	return S_ISDIR(st.st_mode) ? EISDIR : 0;
}

int kb_program_check(const char *name)
{
	const char *dir = getenv("PATH") ?: "/bin:/usr/bin";
	int err;

	if (strchr(name, '/'))
		return check_file(name);
	do {
		int len = (int)strcspn(dir, ":");
		char *path = kb_asprintf("%.*s%s%s", len, dir, len ? "/" : "", name);

		err = check_file(path);
		free(path);
		dir += len;
	} while (err && *dir++);
	return err ? ENOENT : 0;
}

void kb_children_signal(const struct kb_children *children, int slot, int sig)
{
	if (children->pids[slot])
		kill(-children->pids[slot], sig);
}

static _Noreturn void guard(const struct kb_children *children, int lifeline)
{
	sigset_t all;
	char none;
	int slot;

	/* Signals for the worker's name or process group must miss it. */
	sigfillset(&all);
	sigprocmask(SIG_SETMASK, &all, NULL);
	setsid();
	prctl(PR_SET_NAME, "work-guard");
	close(children->lifeline);
	if (!read(lifeline, &none, 1))
		for (slot = 0; slot < children->slots; slot++)
			kb_children_signal(children, slot, SIGKILL);
	_exit(0);
}

/* Otherwise a descriptor of the worker could become a command's input or output. */
static void fill_standard_fds(void)
{
	int fd;

	do {
		fd = open("/dev/null", O_RDWR);
	} while (fd >= 0 && fd <= STDERR_FILENO);
	if (fd >= 0)
		close(fd);
}

int kb_children_init(struct kb_children *children, int slots)
{
	sigset_t child;
	int ends[2];
	pid_t pid;

	fill_standard_fds();
	sigemptyset(&child);
	sigaddset(&child, SIGCHLD);
	sigprocmask(SIG_BLOCK, &child, &children->mask);
	children->slots = slots;
	children->ended = signalfd(-1, &child, SFD_CLOEXEC | SFD_NONBLOCK);
	children->pids = mmap(NULL, slots * sizeof(pid_t), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	if (children->ended < 0 || children->pids == MAP_FAILED || pipe2(ends, O_CLOEXEC))
		return errno;
	children->lifeline = ends[1];
	pid = fork();
	if (pid < 0)
		return errno;
	if (!pid)
		guard(children, ends[0]);
	close(ends[0]);
	return 0;
}

/* The slot that has @pid, or -1 */
static int find_slot(const struct kb_children *children, pid_t pid)
{
	int slot = children->slots;

	while (--slot >= 0 && children->pids[slot] != pid)
		;
	return slot;
}

/* In the child; returns an errno. It holds the lifeline until execvp(), so the guard cannot miss it. */
static int execute(struct kb_children *children, int slot, char **argv, const struct kb_delivery *job)
{
	setsid();
	children->pids[slot] = getpid();
	/* The guard may be killed together with the worker. */
	prctl(PR_SET_PDEATHSIG, SIGKILL);
	sigprocmask(SIG_SETMASK, &children->mask, NULL);
	if (!kb_delivery_export(job))
		execvp(argv[0], argv);
	return errno;
}

int kb_children_start(struct kb_children *children, char **argv, const struct kb_delivery *job)
{
	int slot = find_slot(children, 0), report[2], err;
	pid_t pid;

	if (pipe2(report, O_CLOEXEC))
		return -errno;
	pid = fork();
	if (!pid) {
		err = execute(children, slot, argv, job);
		TEMP_FAILURE_RETRY(write(report[1], &err, sizeof(err)));
		_exit(EXIT_FAILURE);
	}
	err = pid < 0 ? errno : 0;
	close(report[1]);
	if (pid > 0) {
		children->pids[slot] = pid;
		if (TEMP_FAILURE_RETRY(read(report[0], &err, sizeof(err))) > 0)
			kb_children_reap(children, slot);
	}
	close(report[0]);
	return err ? -err : slot;
}

int kb_children_find_ended(struct kb_children *children)
{
	struct signalfd_siginfo signalled;
	siginfo_t info;
	int slot;

	while (read(children->ended, &signalled, sizeof(signalled)) > 0)
		;
	/* As long as it is not reaped, no other process group can get its number. */
	while (!waitid(P_ALL, 0, &info, WEXITED | WNOHANG | WNOWAIT) && info.si_pid) {
		slot = find_slot(children, info.si_pid);
		if (slot >= 0)
			return slot;
		/* The first process of a container inherits orphans. */
		waitpid(info.si_pid, NULL, 0);
	}
	return -1;
}

int kb_children_reap(struct kb_children *children, int slot)
{
	pid_t pid = children->pids[slot];
	int status;

	children->pids[slot] = 0;
	return TEMP_FAILURE_RETRY(waitpid(pid, &status, 0)) < 0 ? W_EXITCODE(EXIT_FAILURE, 0) : status;
}
