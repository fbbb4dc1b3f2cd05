/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A batch: the input records of one transaction, sorted by partition. */
#ifndef KBROKER_TOOL_TRANSFORM_INTAKE_H
#define KBROKER_TOOL_TRANSFORM_INTAKE_H

#include "transform/pile.h"

/**
 * struct kb_lane - the records of one partition
 * @partition: its number
 * @records: the records, in order
 * @done: how many of them have their output or their dead letter
 */
struct kb_lane {
	int32_t partition;
	struct kb_pile records;
	size_t done;
};

/**
 * struct kb_intake - the batch; zero it to start
 * @lanes: its partitions, in the order of their first records
 * @count: entries of @lanes in use
 * @room: entries of @lanes, which keep their memory for the next batch
 * @last: the index of the lane of the last record
 * @records: the records of all lanes
 * @bytes: the memory that they take
 */
struct kb_intake {
	struct kb_lane *lanes;
	size_t count;
	size_t room;
	size_t last;
	size_t records;
	size_t bytes;
};

void kb_intake_add(struct kb_intake *intake, const struct kbroker_message *message);
/* Empties the batch, and frees its memory if that exceeds @keep bytes. */
void kb_intake_clear(struct kb_intake *intake, size_t keep);

#endif /* KBROKER_TOOL_TRANSFORM_INTAKE_H */
