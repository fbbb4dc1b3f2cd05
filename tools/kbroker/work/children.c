// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The processes of "kbroker work"; see children.h.
 *
 * The jobs of a worker that is killed go to other workers, so its commands must end first. The kernel's
 * PR_SET_PDEATHSIG would end a script, but not the program that the script waits for. So a
 * guard (guard.h) kills the families of the commands.
 */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sched.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "kbroker.h"
#include "work/children.h"
#include "work/guard.h"

#define SPAWN_STACK	(64u << 10)
/* Only its parent learns of the end of a process, so a family is looked at in these intervals. */
#define LOOK_MS		50
#define KILLED_LOOK_MS	5

/* ---- the guard ---- */

/* Returns whether a process is left. */
static bool kill_families(struct kb_children *children)
{
	struct kb_processes all;
	bool alive = false;
	int slot;

	kb_processes_load(&all);
	for (slot = 0; slot < children->slots; slot++)
		if (kb_family_signal(&children->list[slot].family, &all, SIGKILL))
			alive = true;
	kb_processes_free(&all);
	return alive;
}

static void guard(void *arg)
{
	struct kb_children *children = arg;
	bool alive = false;
	int64_t end;
	int slot;

	for (slot = 0; slot < children->slots; slot++) {
		children->list[slot].family.leader = children->pids[slot];
		alive |= !!children->pids[slot];
	}
	end = kb_mono_ms() + KB_GRACE_MS;
	while (alive && kill_families(children) && kb_mono_ms() < end)
		poll(NULL, 0, KILLED_LOOK_MS);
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
	struct stat st;
	sigset_t child;

	fill_standard_fds();
	children->output = !fstat(STDOUT_FILENO, &st) && S_ISFIFO(st.st_mode) ? STDOUT_FILENO : -1;
	sigemptyset(&child);
	sigaddset(&child, SIGCHLD);
	sigprocmask(SIG_BLOCK, &child, &children->mask);
	children->slots = slots;
	children->worker = getpid();
	children->list = kb_alloc(slots * sizeof(*children->list));
	children->ended = signalfd(-1, &child, SFD_CLOEXEC | SFD_NONBLOCK);
	children->pids = mmap(NULL, slots * sizeof(pid_t), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	if (children->ended < 0 || children->pids == MAP_FAILED)
		return errno;
	return kb_guard_start(guard, children);
}

void kb_children_release(struct kb_children *children)
{
	free(children->list);
}

/* ---- starting ---- */

static int find_free(const struct kb_children *children)
{
	int slot = 0;

	while (children->pids[slot])
		slot++;
	return slot;
}

/* In the child; returns 0, or -1 with errno. */
static int enter_slot(struct kb_children *children, int slot)
{
	setsid();
	children->pids[slot] = getpid();
	/* The guard may be killed together with the worker. */
	prctl(PR_SET_PDEATHSIG, SIGKILL);
	/* If the worker has died already, the guard may have missed this process. */
	if (getppid() != children->worker) {
		errno = ESRCH;
		return -1;
	}
	return sigprocmask(SIG_SETMASK, &children->mask, NULL);
}

static void fill_slot(struct kb_children *children, int slot, pid_t pid)
{
	children->pids[slot] = pid;
	children->list[slot] = (struct kb_child){ .kill_at = KB_NEVER, .family.leader = pid };
}

/**
 * struct spawn - the start of a command, in memory that its process shares
 * @children: the commands
 * @slot: the slot of this one
 * @argv: its words
 * @variables: its environment
 * @fds: its standard descriptors
 * @inherited: a further descriptor that it keeps, or -1
 * @err: the child's errno if it could not execute the command
 */
struct spawn {
	struct kb_children *children;
	int slot;
	char **argv;
	char **variables;
	const int *fds;
	int inherited;
	int err;
};

static int execute(void *arg)
{
	struct spawn *spawn = arg;
	int fd = 0;

	while (fd <= STDERR_FILENO && dup2(spawn->fds[fd], fd) == fd)
		fd++;
	if (spawn->inherited >= 0)
		fcntl(spawn->inherited, F_SETFD, 0);
	if (fd > STDERR_FILENO && !enter_slot(spawn->children, spawn->slot))
		execvpe(spawn->argv[0], spawn->argv, spawn->variables);
	spawn->err = errno;
	_exit(EXIT_FAILURE);
}

/* fork() would copy the page tables, and each page of this process would cause a fault again. */
static int launch(struct kb_children *children, char **argv, char **variables, const int fds[3],
		  int inherited)
{
	struct spawn spawn = { children, find_free(children), argv, variables, fds, inherited };
	size_t words = 0, size;
	char *stack;
	pid_t pid;

	/* execvp() copies the words to its stack for a script without an interpreter. */
	while (argv[words])
		words++;
	size = roundup(SPAWN_STACK + words * sizeof(*argv), 64);
	stack = kb_realloc(NULL, size);
	pid = clone(execute, stack + size, CLONE_VM | CLONE_VFORK | SIGCHLD, &spawn);
	if (pid < 0)
		spawn.err = errno;
	else if (spawn.err)
		TEMP_FAILURE_RETRY(waitpid(pid, NULL, 0));
	free(stack);
	if (spawn.err)
		kb_children_free_slot(children, spawn.slot);
	else
		fill_slot(children, spawn.slot, pid);
	return spawn.err ? -spawn.err : spawn.slot;
}

int kb_children_spawn(struct kb_children *children, char **argv, const int fds[3])
{
	return launch(children, argv, environ, fds, -1);
}

int kb_children_start(struct kb_children *children, char **argv, const struct kb_delivery *job)
{
	struct kb_job_input input;
	int ret = kb_job_input_make(&input, job);

	if (!ret)
		ret = launch(children, argv, input.variables,
			     (int[]){ input.value, STDOUT_FILENO, STDERR_FILENO }, input.details);
	kb_job_input_free(&input);
	return ret;
}

/* ---- ending ---- */

int kb_children_reap(struct kb_children *children)
{
	struct signalfd_siginfo signalled;
	int slot, status;
	pid_t pid;

	while (read(children->ended, &signalled, sizeof(signalled)) > 0)
		;
	/* A process without a slot is an orphan, which the first process of a container inherits. */
	while ((pid = waitpid(-1, &status, WNOHANG)) > 0) {
		for (slot = 0; slot < children->slots; slot++) {
			struct kb_child *child = &children->list[slot];

			if (children->pids[slot] != pid || child->exited)
				continue;
			child->exited = true;
			child->status = status;
			child->look_at = 0;
			return slot;
		}
	}
	return -1;
}

void kb_children_end(struct kb_children *children, int slot, int64_t grace_ms)
{
	struct kb_child *child = &children->list[slot];
	int64_t kill_at = kb_mono_ms() + grace_ms;

	child->ending = true;
	child->kill_at = MIN(child->kill_at, kill_at);
	child->look_at = 0;
}

static void tend(struct kb_child *child, struct kb_processes *all, int64_t now)
{
	/* Without /proc nobody can tell when the rest of the family has ended. */
	bool killing = now >= child->kill_at || (child->exited && !all->known);
	pid_t alive = kb_family_signal(&child->family, all, killing ? SIGKILL : child->terminated ? 0 : SIGTERM);

	/* A stopped process acts on SIGTERM only when it runs. */
	if (!child->terminated)
		kb_family_signal(&child->family, all, SIGCONT);
	child->terminated = true;
	child->ending = alive || !child->exited;
	child->look_at = killing ? now + LOOK_MS : MIN(now + LOOK_MS, child->kill_at);
	if (alive && !child->survivor && now - child->kill_at >= KB_GRACE_MS) {
		kb_warn_hint("kill it as root, or repair the device or file system that it is waiting for",
			     "SIGKILL has not terminated process %d; "
			     "its job is held until it exits",
			     alive);
		child->survivor = alive;
	}
}

int64_t kb_children_tend(struct kb_children *children)
{
	int64_t now = kb_mono_ms(), next = KB_NEVER;
	struct kb_child *child, *end = children->list + children->slots;
	struct kb_processes all;

	for (child = children->list; child < end; child++)
		if (child->ending)
			next = MIN(next, child->look_at);
	if (next > now)
		return next;
	next = KB_NEVER;
	kb_processes_load(&all);
	for (child = children->list; child < end; child++) {
		if (child->ending)
			tend(child, &all, now);
		if (child->ending)
			next = MIN(next, child->look_at);
	}
	kb_processes_free(&all);
	return next;
}

bool kb_children_done(const struct kb_children *children, int slot)
{
	return children->list[slot].exited && !children->list[slot].ending;
}

void kb_children_free_slot(struct kb_children *children, int slot)
{
	children->pids[slot] = 0;
	kb_family_free(&children->list[slot].family);
	children->list[slot] = (struct kb_child){ 0 };
}

void kb_children_finish(struct kb_children *children, int64_t grace_ms)
{
	struct pollfd ended = { children->ended, POLLIN };
	int64_t next;

	for (int slot = 0; slot < children->slots; slot++)
		if (children->pids[slot])
			kb_children_end(children, slot, grace_ms);
	for (;;) {
		while (kb_children_reap(children) >= 0)
			;
		next = kb_children_tend(children);
		if (next == KB_NEVER)
			break;
		poll(&ended, 1, (int)MAX(next - kb_mono_ms(), 0));
	}
	for (int slot = 0; slot < children->slots; slot++)
		kb_children_free_slot(children, slot);
}

const struct kb_children_ops kb_children_local = {
	kb_children_init, kb_children_start, kb_children_reap, kb_children_end, kb_children_tend,
	kb_children_free_slot
};
