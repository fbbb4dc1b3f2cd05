/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The part of "kbroker-serve work" on the host, which runs the commands (channel.h). */
#ifndef KBROKER_TOOL_WORK_AGENT_H
#define KBROKER_TOOL_WORK_AGENT_H

#include "work/channel.h"
#include "work/queues.h"

/**
 * kb_work_agent_run() - run @argv for the jobs of @queues, which are not opened
 *
 * Return: KB_OK when the channel has ended; or an exit status after the error was reported.
 */
int kb_work_agent_run(const struct kb_guest *guest, char **argv,
		      const struct kb_work_queues *queues);

#endif /* KBROKER_TOOL_WORK_AGENT_H */
