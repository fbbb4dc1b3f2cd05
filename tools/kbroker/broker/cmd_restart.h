/* SPDX-License-Identifier: GPL-2.0-or-later */
/* "kbroker broker restart" */
#ifndef KBROKER_TOOL_CMD_RESTART_H
#define KBROKER_TOOL_CMD_RESTART_H

#include "kbroker.h"

extern const struct kb_opt kb_broker_restart_opts[];
int kb_broker_restart(int argc, char **argv);

#endif /* KBROKER_TOOL_CMD_RESTART_H */
