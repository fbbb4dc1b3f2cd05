/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The part of "kbroker-serve transform" on the host, which runs the command (work/channel.h). */
#ifndef KBROKER_TOOL_TRANSFORM_AGENT_H
#define KBROKER_TOOL_TRANSFORM_AGENT_H

#include "transform/options.h"
#include "work/channel.h"

/* Returns KB_OK when the channel has ended; or an exit status after the error was reported. */
int kb_transform_agent_run(const struct kb_guest *guest,
			   const struct kb_transform_options *options);

#endif /* KBROKER_TOOL_TRANSFORM_AGENT_H */
