/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The runs of a transform inside kbroker-serve, which the agent makes on the host. */
#ifndef KBROKER_TOOL_TRANSFORM_PROXY_H
#define KBROKER_TOOL_TRANSFORM_PROXY_H

#include "transform/runner.h"

/* kb_runner_run() through work/channel.h */
bool kb_proxy_run(struct kb_runner *runner, const struct iovec input[2], bool quiet,
		  struct kb_fault *fault);

#endif /* KBROKER_TOOL_TRANSFORM_PROXY_H */
