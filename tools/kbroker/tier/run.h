/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The service that connects a broker to its remote storage. */
#ifndef KBROKER_TOOL_TIER_RUN_H
#define KBROKER_TOOL_TIER_RUN_H

/** kb_tier_run() - the command "kbroker tier run", which has the options KB_OPTS_STORE */
int kb_tier_run(int argc, char **argv);

#endif /* KBROKER_TOOL_TIER_RUN_H */
