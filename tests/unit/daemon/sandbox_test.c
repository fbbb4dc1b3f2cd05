// SPDX-License-Identifier: GPL-2.0-only
/*
 * What the daemons' sandbox allows and refuses. Each case is a process of its own.
 *
 *	sandbox_test DIRECTORY
 */
#include <errno.h>
#include <fcntl.h>
#include <linux/netlink.h>
#include <netinet/in.h>
#include <pthread.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "common/sandbox.h"

#define SKIPPED	77

static unsigned int reports;
static char last[128];

static void report(const char *line)
{
	snprintf(last, sizeof(last), "%s", line);
	reports++;
}

static bool refused(long result)
{
	return result < 0 && errno == ENOSYS && reports;
}

static bool runs_no_program(void)
{
	char *const argv[] = { "false", NULL }, number[32];

	snprintf(number, sizeof(number), "system call %d:", SYS_execve);
	return refused(execv("/bin/false", argv)) && refused(execv("/bin/false", argv)) && reports == 1 &&
	       strstr(last, number);
}

static void *idle(void *arg)
{
	return arg;
}

static bool has_only_threads(void)
{
	pthread_t thread;
	pid_t child;

	if (pthread_create(&thread, NULL, idle, NULL) || pthread_join(thread, NULL) || reports)
		return false;
	/* The fork() of a newer glibc blocks the signal that reports a refusal, which would kill the process. */
	child = syscall(SYS_clone, SIGCHLD, 0, 0, 0, 0);
	if (!child)
		_exit(0);
	return refused(child) && refused(kill(getpid(), 0));
}

static bool has_few_sockets(void)
{
	int tcp = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0), ttl = 9;

	return tcp >= 0 && socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_GENERIC) >= 0 && !reports &&
	       refused(socket(AF_NETLINK, SOCK_RAW, NETLINK_ROUTE)) && refused(socket(AF_UNIX, SOCK_STREAM, 0)) &&
	       refused(socket(AF_INET, SOCK_DGRAM, 0)) &&
	       refused(setsockopt(tcp, IPPROTO_IP, IP_TTL, &ttl, sizeof(ttl)));
}

static bool has_no_io_uring(void)
{
	return syscall(SYS_io_uring_setup, 0, NULL) < 0 && errno == ENOSYS && !reports;
}

static bool only_reads(void)
{
	return open("file", O_RDONLY) >= 0 && !reports && refused(open("file", O_WRONLY)) &&
	       refused(open("file", O_RDONLY | O_TRUNC)) && refused(unlink("file")) && refused(chmod("file", 0600));
}

static bool writes_its_own(void)
{
	return open("own/a", O_WRONLY | O_CREAT | O_TRUNC, 0600) >= 0 && !rename("own/a", "own/b") &&
	       !unlink("own/b") && open("file", O_WRONLY) < 0 && errno == EACCES && unlink("file") && errno == EACCES &&
	       open("new", O_RDWR | O_CREAT, 0600) < 0 && errno == EACCES && !reports &&
	       refused(open("file", O_RDONLY | O_TRUNC));
}

static const char *const own[] = { "own", NULL };

static const struct {
	const char *name;
	bool (*run)(void);
	const char *const *writes;
} cases[] = {
	{ "running a program fails, and is reported once", runs_no_program },
	{ "threads can be made, but no processes", has_only_threads },
	{ "sockets and options that configure the network are refused", has_few_sockets },
	{ "io_uring is absent, without a report", has_no_io_uring },
	{ "a daemon without a directory changes no file", only_reads },
	{ "one with a directory changes files only there", writes_its_own, own },
};

int main(int argc, char **argv)
{
	unsigned int i, n = sizeof(cases) / sizeof(cases[0]);
	struct kt_sandbox sandbox = { .report = report };
	int status = -1, failed = 0;
	bool skipped;

	if (argc != 2 || chdir(argv[1]) || mkdir("own", 0700) || close(creat("file", 0600)))
		return 2;
	setvbuf(stdout, NULL, _IOLBF, 0);
	printf("TAP version 13\n1..%u\n", n);
	for (i = 0; i < n; i++) {
		sandbox.writes = cases[i].writes;
		if (!fork()) {
			if (kt_sandbox_enter(&sandbox))
				_exit(2);
			if (sandbox.lacks)
				_exit(SKIPPED);
			_exit(!cases[i].run());
		}
		wait(&status);
		skipped = WIFEXITED(status) && WEXITSTATUS(status) == SKIPPED;
		printf("%sok %u - %s", status && !skipped ? "not " : "", i + 1, cases[i].name);
		if (skipped)
			printf(" # SKIP this kernel lacks seccomp or Landlock");
		printf("\n");
		failed |= status && !skipped;
	}
	return failed;
}
