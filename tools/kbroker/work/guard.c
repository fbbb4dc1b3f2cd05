// SPDX-License-Identifier: GPL-2.0-or-later
/* The process that acts after the end of this one; see guard.h. */
#include <errno.h>
#include <sched.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "kbroker.h"
#include "work/guard.h"

#define STACK_BYTES	(256u << 10)

/** struct task - the arguments of kb_guard_start(), and the process that is @guarded */
struct task {
	void (*act)(void *arg);
	void *arg;
	pid_t guarded;
};

static int guard(void *arg)
{
	const struct task *task = arg;
	sigset_t all;

	/* Signals for the worker's name or process group must miss it. */
	sigfillset(&all);
	sigprocmask(SIG_SETMASK, &all, NULL);
	setsid();
	prctl(PR_SET_NAME, "work-guard");
	prctl(PR_SET_PDEATHSIG, SIGHUP);
	while (getppid() == task->guarded)
		sigwaitinfo(&all, NULL);
	task->act(task->arg);
	_exit(0);
}

int kb_guard_start(void (*act)(void *arg), void *arg)
{
	struct task task = { act, arg, getpid() };
	char *stack = kb_alloc(STACK_BYTES);
	int err = clone(guard, stack + STACK_BYTES, CLONE_FILES | SIGCHLD, &task) < 0 ? errno : 0;

	free(stack);
	return err;
}
