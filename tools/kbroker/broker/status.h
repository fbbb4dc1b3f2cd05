/* SPDX-License-Identifier: GPL-2.0-or-later */
/* "kbroker broker status": tries what the broker's clients need. */
#ifndef KBROKER_TOOL_BROKER_STATUS_H
#define KBROKER_TOOL_BROKER_STATUS_H

#include "kbroker.h"

extern const struct kb_opt kb_broker_status_opts[];

int kb_broker_status(int argc, char **argv);

#endif /* KBROKER_TOOL_BROKER_STATUS_H */
