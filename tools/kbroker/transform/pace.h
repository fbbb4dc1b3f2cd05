/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Limiting the output of a batch. The output of an aborted transaction stays on the disk, and has
 * used up its quota. So a batch risks only a fraction of the output that was committed before it.
 */
#ifndef KBROKER_TOOL_TRANSFORM_PACE_H
#define KBROKER_TOOL_TRANSFORM_PACE_H

#include <stddef.h>
#include <stdint.h>

/**
 * struct kb_pace - the recent commits; zero it to start
 * @committed: the bytes of output since the last failure
 * @failed: a commit has failed
 */
struct kb_pace {
	uint64_t committed;
	bool failed;
};

/**
 * kb_pace_committed() - note a commit, and return the most records that the next batch should have
 * @records: the input records that were committed
 * @bytes: the size of their output
 * @took_ms: the time of writing and committing it
 */
size_t kb_pace_committed(struct kb_pace *pace, size_t records, size_t bytes, int64_t took_ms);
/* The same after a commit of @records has failed */
size_t kb_pace_failed(struct kb_pace *pace, size_t records);

#endif /* KBROKER_TOOL_TRANSFORM_PACE_H */
