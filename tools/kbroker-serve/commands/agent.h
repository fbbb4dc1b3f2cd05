/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Commands that have a part inside and an agent on the host; see work/channel.h. */
#ifndef KBROKER_SERVE_AGENT_H
#define KBROKER_SERVE_AGENT_H

#include "client.h"
#include "work/channel.h"

/** ks_agent_run() - run @command inside and @agent with @argv here, and return the exit status */
int ks_agent_run(struct ks_command *command, int (*agent)(const struct kb_guest *, char **),
		 char **argv);

#endif /* KBROKER_SERVE_AGENT_H */
