/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Evidence that a run of the command has reached the end of its input. Its status does not show
 * that, and neither does an empty pipe, because programs read ahead.
 *
 * The sentinel is an earlier record that has output. Two copies of it follow the records of a run.
 * If the output ends with theirs, that part is removed. Otherwise, as with output that contains the
 * time, the records run again without the sentinel, and must then have less output.
 *
 * A single record runs without the sentinel, so its status is its own, and a command that takes
 * only one record works. Its output, if it has any, shows that it was processed.
 */
#ifndef KBROKER_TOOL_TRANSFORM_SENTINEL_H
#define KBROKER_TOOL_TRANSFORM_SENTINEL_H

#include "transform/runner.h"

/**
 * struct kb_sentinel - the record that ends the input of a run; zero it to start
 * @input: its line, twice; empty while no record is known to have output
 * @output: the last output for @input; empty if that is not known
 * @lines: the lines of output for one copy
 * @wary: the command has stopped early, so output that looks like @output is not enough
 */
struct kb_sentinel {
	struct kb_spool input;
	struct kb_spool output;
	size_t lines;
	bool wary;
};

/**
 * kb_sentinel_run() - kb_runner_run() that also fails if the command has stopped early
 * @text: the records, one in each line
 * @records: their number
 *
 * The command may run several times. &kb_runner.took_ms is the longest of those runs, and only the
 * messages of the first one are shown.
 */
bool kb_sentinel_run(struct kb_sentinel *sentinel, struct kb_runner *runner, struct iovec text,
		     size_t records, struct kb_fault *fault);
/* Frees the sentinel. The next run chooses another one. */
void kb_sentinel_forget(struct kb_sentinel *sentinel);

#endif /* KBROKER_TOOL_TRANSFORM_SENTINEL_H */
