/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Applying the command to records: they become its input, and its output becomes records. */
#ifndef KBROKER_TOOL_TRANSFORM_APPLY_H
#define KBROKER_TOOL_TRANSFORM_APPLY_H

#include "transform/outbox.h"
#include "transform/sentinel.h"

/**
 * struct kb_apply - the command with the topic for its output
 * @runner: runs the command
 * @sentinel: shows that it has processed all records of a run
 * @outbox: gets its output
 * @append_time: the timestamps of the input are the broker's
 * @has_output: the last run has written at least one record
 * @told_newline: the user knows that the command has not ended its last line
 */
struct kb_apply {
	struct kb_runner runner;
	struct kb_sentinel sentinel;
	struct kb_outbox *outbox;
	bool append_time;
	bool has_output;
	bool told_newline;
};

/**
 * struct kb_slice - consecutive records of one partition
 * @pile: the records are in it
 * @from: the index of the first one
 * @to: the index after the last one
 * @partition: their partition
 */
struct kb_slice {
	const struct kb_pile *pile;
	size_t from;
	size_t to;
	int32_t partition;
};

/* Ends @slice before its first record that the command cannot get, unless it begins with that. */
void kb_apply_clip(const struct kb_apply *apply, struct kb_slice *slice);
/* Adds the output for a clipped @slice to the outbox. Otherwise it sets @fault, and is false. */
bool kb_apply_run(struct kb_apply *apply, const struct kb_slice *slice, struct kb_fault *fault);
/* kb_apply_run() without the sentinel, which discards the command's output and its messages */
bool kb_apply_try(struct kb_apply *apply, const struct kb_slice *slice, struct kb_fault *fault);

#endif /* KBROKER_TOOL_TRANSFORM_APPLY_H */
