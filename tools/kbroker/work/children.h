/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The processes of "kbroker work" and "kbroker transform". Each command has a session of its own:
 * a terminal's Ctrl-C does not reach it, and all that it has started can be found (family.h). None
 * outlives the worker.
 */
#ifndef KBROKER_TOOL_WORK_CHILDREN_H
#define KBROKER_TOOL_WORK_CHILDREN_H

#include <signal.h>
#include <stdbool.h>
#include <stdint.h>

#include "work/family.h"
#include "work/job.h"

#define KB_NEVER	INT64_MAX
/* From SIGTERM to SIGKILL */
#define KB_GRACE_MS	5000

/**
 * struct kb_child - the command of one slot
 * @exited: its first process has ended
 * @status: the waitpid() status of that process
 * @ending: its family is being ended, and may still have a process
 * @terminated: the family has got SIGTERM
 * @kill_at: when the family gets SIGKILL
 * @look_at: when the family is looked at next
 * @family: its processes
 * @survivor: a process of the family that SIGKILL was reported not to end, or 0
 * @ends: for a proxy and its agent, the requests to end the family that await their answer
 * @unreaped: a proxy has learnt of the exit, but has not returned the slot yet
 */
struct kb_child {
	bool exited;
	int status;
	bool ending;
	bool terminated;
	int64_t kill_at;
	int64_t look_at;
	struct kb_family family;
	pid_t survivor;
	int ends;
	bool unreaped;
};

/**
 * struct kb_children - the commands that run
 * @pids: the process of each slot, or 0; shared with the guard process, which kills the commands if this process dies
 * @list: the command of each slot
 * @slots: entries of @pids and @list
 * @worker: this process
 * @ended: a descriptor that is readable when a command may have ended
 * @is_readable: the last wait has found @ended readable
 * @has_news: a command may have ended, although @ended is not readable
 * @output: the commands' standard output if it is a pipe that has a reader, or -1
 * @lacks_reader: that reader has gone
 * @mask: the initial signal mask of the commands
 */
struct kb_children {
	pid_t *pids;
	struct kb_child *list;
	int slots;
	pid_t worker;
	int ended;
	bool is_readable;
	bool has_news;
	int output;
	bool lacks_reader;
	sigset_t mask;
};

/**
 * kb_children_init() - set up @slots slots for commands, and start the guard process that kills them if this process
 *     dies
 *
 * Call this before any thread is started. The guard lasts until the process exits. Return: 0 or an errno.
 */
int kb_children_init(struct kb_children *children, int slots);
void kb_children_release(struct kb_children *children);
/* Runs a command in a free slot, which must exist. Returns the slot, or a negative errno. */
int kb_children_start(struct kb_children *children, char **argv, const struct kb_delivery *job);
/** kb_children_spawn() - kb_children_start() with @fds as standard input, output and error */
int kb_children_spawn(struct kb_children *children, char **argv, const int fds[3]);
/** kb_children_reap() - return the slot of a command that has just exited, or -1 */
int kb_children_reap(struct kb_children *children);
/** kb_children_end() - have a slot's family get SIGTERM, and SIGKILL within @grace_ms */
void kb_children_end(struct kb_children *children, int slot, int64_t grace_ms);
/** kb_children_tend() - send the signals that are due; returns when to call it again */
int64_t kb_children_tend(struct kb_children *children);
/* Whether the slot has a command that has exited, and after kb_children_end() also its family */
bool kb_children_done(const struct kb_children *children, int slot);
void kb_children_free_slot(struct kb_children *children, int slot);
/** kb_children_finish() - end the families of all slots, wait for that, and free the slots */
void kb_children_finish(struct kb_children *children, int64_t grace_ms);

/**
 * struct kb_children_ops - where the commands of a worker run
 * @init: kb_children_init()
 * @start: kb_children_start(); -ECANCELED means that a signal is on its way to this process
 * @reap: kb_children_reap()
 * @end: kb_children_end()
 * @tend: kb_children_tend()
 * @free_slot: kb_children_free_slot()
 * @flush: is called before each wait, unless it is NULL
 */
struct kb_children_ops {
	typeof(kb_children_init) *init;
	typeof(kb_children_start) *start;
	typeof(kb_children_reap) *reap;
	typeof(kb_children_end) *end;
	typeof(kb_children_tend) *tend;
	typeof(kb_children_free_slot) *free_slot;
	void (*flush)(void);
};

extern const struct kb_children_ops kb_children_local;

#endif /* KBROKER_TOOL_WORK_CHILDREN_H */
