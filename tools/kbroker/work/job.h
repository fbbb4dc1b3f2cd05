/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A job as the command of "kbroker work" sees it: standard input and the environment. */
#ifndef KBROKER_TOOL_WORK_JOB_H
#define KBROKER_TOOL_WORK_JOB_H

#include <kbroker/message.h>

/**
 * struct kb_delivery - one delivery of a record
 * @topic: its topic
 * @group: the share group
 * @attempt: number of the delivery, from 1 on
 * @message: the record
 */
struct kb_delivery {
	const char *topic;
	const char *group;
	int attempt;
	struct kbroker_message message;
};

/* Sets up this process's input and environment for the program that it executes next. Returns 0, or -1 with errno. */
int kb_delivery_export(const struct kb_delivery *job);

#endif /* KBROKER_TOOL_WORK_JOB_H */
