/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * The processes of "kbroker work". Each command has a session of its own: a terminal's Ctrl-C does not
 * reach it, and one signal reaches all that it has started. None outlives the worker.
 */
#ifndef KBROKER_TOOL_WORK_CHILDREN_H
#define KBROKER_TOOL_WORK_CHILDREN_H

#include <signal.h>
#include <stdbool.h>

#include "work/job.h"

/**
 * struct kb_children - the commands that run
 * @pids: the process of each slot, or 0; shared with the guard
 * @slots: entries of @pids
 * @lifeline: the guard kills the commands when this pipe is closed
 * @ended: a descriptor that is readable when a command may have ended
 * @mask: the signals that commands begin with blocked
 */
struct kb_children {
	pid_t *pids;
	int slots;
	int lifeline;
	int ended;
	sigset_t mask;
};

/* Whether execvp() would find a program; 0 or an errno */
int kb_program_check(const char *name);

/* Call this before a device is open. It lasts until the process exits. 0 or an errno */
int kb_children_init(struct kb_children *children, int slots);
/* Run a command in a free slot, which must exist; the slot, or a negative errno */
int kb_children_start(struct kb_children *children, char **argv, const struct kb_delivery *job);
/* Send a signal to the process group of a slot, if it has one. */
void kb_children_signal(const struct kb_children *children, int slot, int sig);
/* The slot of a command that has ended, or -1. It stays in use until kb_children_reap(). */
int kb_children_find_ended(struct kb_children *children);
/* Free the slot; the status of its command as waitpid() has it */
int kb_children_reap(struct kb_children *children, int slot);

#endif /* KBROKER_TOOL_WORK_CHILDREN_H */
