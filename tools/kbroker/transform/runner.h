/* SPDX-License-Identifier: GPL-2.0-or-later */
/* One run of the command of "kbroker transform", between two pipes. */
#ifndef KBROKER_TOOL_TRANSFORM_RUNNER_H
#define KBROKER_TOOL_TRANSFORM_RUNNER_H

#include <sys/uio.h>

#include "transform/fault.h"
#include "transform/options.h"
#include "transform/pile.h"
#include "work/children.h"

/**
 * struct kb_runner - runs the command
 * @options: the command line
 * @is_proxy: the command runs on the host of kbroker-serve
 * @children: its process, if it runs here
 * @transaction: a descriptor whose POLLHUP or POLLERR ends a run
 * @member: another one, which reports the end of the input or of its broker
 * @halt: a descriptor that ends a run when it is readable, or -1
 * @output: the standard output of the last run
 * @output_max: the most bytes that a run may write
 * @took_ms: the duration of the last run
 */
struct kb_runner {
	const struct kb_transform_options *options;
	bool is_proxy;
	struct kb_children children;
	int transaction;
	int member;
	int halt;
	struct kb_spool output;
	size_t output_max;
	int64_t took_ms;
};

/* Call this before any thread is started. Returns KB_OK or KB_REFUSED (reported). */
int kb_runner_init(struct kb_runner *runner, const struct kb_transform_options *options);
void kb_runner_release(struct kb_runner *runner);

/**
 * kb_runner_run() - run the command with both parts of @input, and collect its output
 * @quiet: its standard error is discarded
 *
 * Return: whether it has succeeded. If not, @fault says why, and all of its processes have ended.
 */
bool kb_runner_run(struct kb_runner *runner, const struct iovec input[2], bool quiet,
		   struct kb_fault *fault);
/* Sets @fault for a run that has become useless, and returns false. */
bool kb_runner_halted(struct kb_fault *fault);

#endif /* KBROKER_TOOL_TRANSFORM_RUNNER_H */
