/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The command line of "kbroker-serve transform", as its part on the host reads it. */
#ifndef KBROKER_TOOL_TRANSFORM_CMD_TRANSFORM_H
#define KBROKER_TOOL_TRANSFORM_CMD_TRANSFORM_H

#include "work/channel.h"

/* Checks the arguments @argv and the options, and runs the agent (agent.h). */
int kb_transform_on_host(const struct kb_guest *guest, char **argv);

#endif /* KBROKER_TOOL_TRANSFORM_CMD_TRANSFORM_H */
