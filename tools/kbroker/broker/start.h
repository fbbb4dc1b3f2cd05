/* SPDX-License-Identifier: GPL-2.0-or-later */
/* "kbroker broker start", which also serves a restart with new settings. */
#ifndef KBROKER_TOOL_START_H
#define KBROKER_TOOL_START_H

#include "broker/service.h"
#include "kbroker.h"

extern const struct kb_opt kb_broker_start_opts[];
int kb_broker_start(int argc, char **argv);
/** kb_start_here() - start a broker by these options, without systemd; returns the exit status */
int kb_start_here(struct kb_attempt *attempt);

#endif /* KBROKER_TOOL_START_H */
