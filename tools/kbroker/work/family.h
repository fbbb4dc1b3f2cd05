/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The family of a command: the processes of its session, and of each session that a child of one of them has begun.
 * Linux can signal a process group but not a session, so the family is looked up in /proc.
 */
#ifndef KBROKER_TOOL_WORK_FAMILY_H
#define KBROKER_TOOL_WORK_FAMILY_H

#include <stdbool.h>
#include <stddef.h>
#include <sys/types.h>

/**
 * struct kb_processes - the processes of the machine at one moment; all families share one list
 * @list: the processes
 * @count: entries of @list
 * @known: /proc was readable, and shows this PID namespace
 * @detailed: the status file of each process was read
 */
struct kb_processes {
	struct kb_process *list;
	size_t count;
	bool known;
	bool detailed;
};

/**
 * struct kb_family - the sessions of one command
 * @leader: the number of a session and of its first process group, at first the command's; 0 if all have ended
 * @sessions: the other sessions
 * @count: entries of @sessions
 */
struct kb_family {
	pid_t leader;
	pid_t *sessions;
	size_t count;
};

void kb_processes_load(struct kb_processes *all);
void kb_processes_free(struct kb_processes *all);

/**
 * kb_family_signal() - send @sig to each process of @family; with 0 it only looks for them
 *
 * If @all is not known, the signal reaches only the command's process group.
 * Return: a process of the family that has not ended, or 0.
 */
pid_t kb_family_signal(struct kb_family *family, struct kb_processes *all, int sig);
void kb_family_free(struct kb_family *family);

#endif /* KBROKER_TOOL_WORK_FAMILY_H */
