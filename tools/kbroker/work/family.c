// SPDX-License-Identifier: GPL-2.0-or-later
/* Finding and signalling the processes of a command; see family.h. */
#include <dirent.h>
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "kbroker.h"
#include "work/family.h"

/**
 * struct kb_process - one process
 * @pid: its number
 * @session: its session
 * @group: its process group; this and the next fields need &kb_processes.detailed
 * @parent_session: the session of its parent
 * @ended: it is a zombie, or gone
 */
struct kb_process {
	pid_t pid;
	pid_t session;
	pid_t group;
	pid_t parent_session;
	bool ended;
};

static bool proc_is_ours(void)
{
	char self[16] = "";

	return readlink("/proc/self", self, sizeof(self) - 1) > 0 && atoi(self) == getpid();
}

void kb_processes_load(struct kb_processes *all)
{
	DIR *dir = proc_is_ours() ? opendir("/proc") : NULL;
	const struct dirent *entry;
	size_t room = 0;

	*all = (struct kb_processes){ .known = dir };
	if (!dir)
		return;
	while ((entry = readdir(dir))) {
		pid_t pid = atoi(entry->d_name), session = pid > 0 ? getsid(pid) : 0;

		/* Kernel threads have session 0. */
		if (session <= 0)
			continue;
		if (all->count == room) {
			room = 2 * room + 64;
			all->list = kb_realloc(all->list, room * sizeof(*all->list));
		}
		all->list[all->count++] = (struct kb_process){ pid, session };
	}
	closedir(dir);
}

void kb_processes_free(struct kb_processes *all)
{
	free(all->list);
}

static void read_details(struct kb_process *process)
{
	char path[32], text[512] = "", state;
	const char *rest;
	int fd, threads;
	pid_t parent;

	snprintf(path, sizeof(path), "/proc/%d/stat", process->pid);
	fd = open(path, O_RDONLY | O_CLOEXEC);
	/* The name in parentheses can have any bytes. */
	rest = fd >= 0 && read(fd, text, sizeof(text) - 1) > 0 ? strrchr(text, ')') : NULL;
	if (fd >= 0)
		close(fd);
	if (!rest || sscanf(rest, ") %c %d %d %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %d", &state,
			    &parent, &process->group, &threads) != 4) {
		process->ended = getsid(process->pid) != process->session;
		return;
	}
	process->parent_session = parent ? getsid(parent) : 0;
	/* A process also shows as a zombie if only its first thread has ended. */
	process->ended = state == 'Z' && threads <= 1;
}

static bool has_session(const struct kb_family *family, pid_t session)
{
	size_t i;

	for (i = 0; i < family->count; i++)
		if (family->sessions[i] == session)
			return true;
	return session == family->leader;
}

static bool is_in_use(const struct kb_processes *all, pid_t session)
{
	size_t i;

	for (i = 0; i < all->count; i++)
		if (all->list[i].session == session)
			return true;
	return false;
}

/* Another process can get the number of a session that has ended. */
static void forget_ended(struct kb_family *family, const struct kb_processes *all)
{
	size_t i = family->count;

	while (i--)
		if (!is_in_use(all, family->sessions[i]))
			family->sessions[i] = family->sessions[--family->count];
	/* With hidepid, /proc can hide a command that may be signalled. */
	if (family->leader && !is_in_use(all, family->leader) && kill(-family->leader, 0))
		family->leader = family->count ? family->sessions[--family->count] : 0;
}

/* Add the sessions that children of the family have begun. Returns whether there was any. */
static bool grow(struct kb_family *family, const struct kb_processes *all)
{
	size_t before = family->count, i;

	for (i = 0; i < all->count; i++) {
		const struct kb_process *process = &all->list[i];

		if (!has_session(family, process->parent_session) || has_session(family, process->session))
			continue;
		family->sessions = kb_realloc(family->sessions, (family->count + 1) * sizeof(pid_t));
		family->sessions[family->count++] = process->session;
	}
	return family->count > before;
}

pid_t kb_family_signal(struct kb_family *family, struct kb_processes *all, int sig)
{
	pid_t alive = 0;
	size_t i;

	if (all->known)
		forget_ended(family, all);
	if (!family->leader)
		return 0;
	/* Most commands leave no process behind, and cost no status file. */
	for (i = 0; !all->detailed && i < all->count; i++)
		read_details(&all->list[i]);
	all->detailed = true;
	while (grow(family, all))
		;
	/* A signal for a whole group also reaches a process that is being forked. */
	kill(-family->leader, sig);
	for (i = 0; i < all->count; i++) {
		const struct kb_process *process = &all->list[i];

		if (process->ended || !has_session(family, process->session))
			continue;
		if (process->group != family->leader)
			kill(process->pid, sig);
		alive = process->pid;
	}
	return alive;
}

void kb_family_free(struct kb_family *family)
{
	free(family->sessions);
	*family = (struct kb_family){ 0 };
}
