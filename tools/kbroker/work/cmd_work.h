/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The command line of "kbroker-serve work", as its part on the host reads it. */
#ifndef KBROKER_TOOL_WORK_CMD_WORK_H
#define KBROKER_TOOL_WORK_CMD_WORK_H

#include "work/channel.h"

/* Checks the arguments @argv and the options, and runs the agent (agent.h). */
int kb_work_on_host(const struct kb_guest *guest, char **argv);

#endif /* KBROKER_TOOL_WORK_CMD_WORK_H */
