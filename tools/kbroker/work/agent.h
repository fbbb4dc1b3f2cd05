/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The part of "kbroker-serve work" on the host, which runs the commands (channel.h). */
#ifndef KBROKER_TOOL_WORK_AGENT_H
#define KBROKER_TOOL_WORK_AGENT_H

#include "work/channel.h"

/**
 * kb_work_agent_run() - run @argv for the jobs of @group, up to @jobs at a time
 *
 * Return: KB_OK when the channel has ended; or an exit status after the error was reported.
 */
int kb_work_agent_run(const struct kb_guest *guest, char **argv, const char *group, int jobs);

#endif /* KBROKER_TOOL_WORK_AGENT_H */
