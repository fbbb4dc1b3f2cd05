// SPDX-License-Identifier: GPL-2.0-or-later
/* Helper processes; see helper.h. */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "helper.h"
#include "sandbox.h"

#define HELPERS_MAX	4
/* The keeper pauses after a replacement, in case the helper crashes at each start. */
#define PAUSE_US	100000

/**
 * struct helper - a helper process
 * @name: its name
 * @capabilities: the capabilities that it keeps
 * @serve: its work
 * @arg: argument of @serve
 * @near: the daemon's end of the socket
 * @far: the helper's end
 * @pid: its process id, which only its parent knows
 */
struct helper {
	const char *name;
	uint32_t capabilities;
	void (*serve)(const void *arg);
	const void *arg;
	int near;
	int far;
	pid_t pid;
};

static struct helper helpers[HELPERS_MAX];
static int count;

int kt_helper_add(const char *name, uint32_t capabilities, void (*serve)(const void *arg),
		  const void *arg)
{
	int ends[2];

	if (count == HELPERS_MAX)
		return -ENOSPC;
	if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends))
		return -errno;
	helpers[count++] = (struct helper){ name, capabilities, serve, arg, ends[0], ends[1] };
	return ends[0];
}

/*
 * Set up a new process. It keeps only the sockets of @n helpers, as the descriptors from 0 on, so
 * that the daemon's lock, output and working directory are free once the daemon has exited.
 */
static void detach(const char *name, struct helper *first, int n)
{
	uint32_t capabilities = 0;
	int i;

	/* Ignore stop signals, because the daemon needs this process until it has stopped. */
	signal(SIGTERM, SIG_IGN);
	signal(SIGINT, SIG_IGN);
	prctl(PR_SET_NAME, name);
	for (i = 0; i < n; i++) {
		first[i].far = fcntl(first[i].far, F_DUPFD, n);
		capabilities |= first[i].capabilities;
	}
	for (i = 0; i < n; i++) {
		if (dup2(first[i].far, i) < 0)
			_exit(1);
		first[i].far = i;
	}
	closefrom(n);
	if (chdir("/") || kt_sandbox_keep(capabilities))
		_exit(1);
}

static int spawn(struct helper *helper)
{
	helper->pid = fork();
	if (helper->pid)
		return helper->pid < 0 ? -errno : 0;
	detach(helper->name, helper, 1);
	helper->serve(helper->arg);
	_exit(0);
}

/* Start a helper again after any end, for as long as the daemon runs. */
static void replace(struct helper *helper)
{
	struct pollfd hangup = { .fd = helper->far };
	static const char anew[KT_HELPER_ANEW];

	helper->pid = 0;
	for (;;) {
		if (poll(&hangup, 1, 0) > 0)
			return;
		if (!spawn(helper))
			break;
		usleep(PAUSE_US);
	}
	/* A daemon that has no requests does not read its socket, so this must not wait. */
	send(helper->far, anew, sizeof(anew), MSG_DONTWAIT | MSG_NOSIGNAL);
	usleep(PAUSE_US);
}

static __attribute__((__noreturn__)) void keep_helpers(void)
{
	pid_t pid;
	int i;

	detach("kbrokerd-keeper", helpers, count);
	signal(SIGCHLD, SIG_DFL);
	for (i = 0; i < count; i++)
		if (spawn(&helpers[i]))
			_exit(1);
	while ((pid = TEMP_FAILURE_RETRY(wait(NULL))) > 0)
		for (i = 0; i < count; i++)
			if (helpers[i].pid == pid)
				replace(&helpers[i]);
	_exit(0);
}

static int spawn_keeper(void)
{
	pid_t pid = fork();

	if (!pid)
		keep_helpers();
	return pid < 0 ? -errno : 0;
}

int kt_helpers_start(bool keep)
{
	int err = keep ? spawn_keeper() : 0, i;

	for (i = 0; i < count; i++) {
		if (!keep && !err)
			err = spawn(&helpers[i]);
		close(helpers[i].far);
	}
	return err;
}

const char *kt_helpers_lost(void)
{
	struct pollfd ends[HELPERS_MAX];
	int i;

	for (i = 0; i < count; i++)
		ends[i] = (struct pollfd){ .fd = helpers[i].near };
	if (poll(ends, (nfds_t)count, 0) > 0)
		for (i = 0; i < count; i++)
			if (ends[i].revents & POLLHUP)
				return helpers[i].name;
	return NULL;
}
