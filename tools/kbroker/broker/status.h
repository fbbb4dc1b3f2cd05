/* SPDX-License-Identifier: GPL-2.0-or-later */
/* "kbroker broker status", for the table of commands. watch/broker_status.c implements it. */
#ifndef KBROKER_TOOL_BROKER_STATUS_H
#define KBROKER_TOOL_BROKER_STATUS_H

#include "kbroker.h"

extern const struct kb_opt kb_broker_status_opts[];

int kb_broker_status(int argc, char **argv);

#endif /* KBROKER_TOOL_BROKER_STATUS_H */
