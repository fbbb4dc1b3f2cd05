/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The loop of "kbroker work", which starts a command for each job, and ends commands in time. */
#ifndef KBROKER_TOOL_WORK_LOOP_H
#define KBROKER_TOOL_WORK_LOOP_H

#include "work/queues.h"
#include "work/verdict.h"

/**
 * struct kb_work_options - the command line, apart from the queues
 * @argv: the command to run
 * @timeout_ms: --timeout, or 0
 * @idle_ms: --idle, or 0
 * @count: --count, or INT64_MAX
 * @later: --later
 */
struct kb_work_options {
	char **argv;
	int64_t timeout_ms;
	int64_t idle_ms;
	int64_t count;
	struct kb_later later;
};

/* Opens @queues, works on them and closes them. Returns the exit status. */
int kb_work_run(const struct kb_work_options *options, struct kb_work_queues *queues);

#endif /* KBROKER_TOOL_WORK_LOOP_H */
