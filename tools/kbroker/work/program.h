/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Why the command of a worker or a transform cannot be started. If the command runs on the host of
 * kbroker-serve, only the agent there checks and reports that (channel.h).
 */
#ifndef KBROKER_TOOL_WORK_PROGRAM_H
#define KBROKER_TOOL_WORK_PROGRAM_H

/* The statuses of shells, env(1) and the dynamic linker for a program that they cannot run */
#define KB_CANNOT_EXECUTE	126
#define KB_NOT_FOUND		127

/* Returns KB_OK if execvp() would find @program, and otherwise kb_work_cannot_run(). */
int kb_program_check(const char *program);
/* Whether the errno @err of a start may pass */
bool kb_program_may_run_later(int err);
/* Reports that @program cannot be run for the errno @err, and returns the exit status for that. */
int kb_work_cannot_run(const char *program, int err);

#endif /* KBROKER_TOOL_WORK_PROGRAM_H */
