/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The attributes that describe the remote storage of a tiered partition. */
#ifndef KBROKER_TOOL_REMOTE_H
#define KBROKER_TOOL_REMOTE_H

#include <stdbool.h>
#include <stdint.h>

#include "kernel/nl.h"

/**
 * struct kb_remote - a partition's remote storage, as this broker knows it
 * @tiered: the partition is tiered and has a replica here; otherwise only @local_start is set
 * @has_state: this broker leads it, so that @state and the lost range are known
 * @start_unknown: the broker has lost the log start, and shows 0 until the service reports it
 * @state: enum kbroker_remote_state
 * @local_start: the first offset on this broker's disk; the log start if it is not tiered
 * @end: the offset up to which the store is known to have the log
 * @bytes: the size of the partition in the store
 * @lag_bytes: the estimated size of the records from @end on
 * @lag_ms: the age of the record at @end; 0 if there is none
 * @lost_start: the first offset that is missing or damaged in the store
 * @lost_end: the end of that range; 0 if nothing is known to be lost
 */
struct kb_remote {
	bool tiered;
	bool has_state;
	bool start_unknown;
	uint8_t state;
	int64_t local_start;
	int64_t end;
	uint64_t bytes;
	uint64_t lag_bytes;
	uint64_t lag_ms;
	int64_t lost_start;
	int64_t lost_end;
};

/**
 * struct kb_remote_sum - the remote storage of several partitions
 * @tiered: one of them is tiered
 * @bytes: the sum of their sizes in the store
 * @lag_bytes: the sum of their lags
 * @lag_ms: the largest lag
 */
struct kb_remote_sum {
	bool tiered;
	uint64_t bytes;
	uint64_t lag_bytes;
	uint64_t lag_ms;
};

/* The names of enum kbroker_remote_state */
extern const char *const kb_remote_states[KBROKER_REMOTE_STATE_CONFLICT + 1];

/* Reads the attributes from an answer to KBROKER_CMD_PARTITION_GET. */
struct kb_remote kb_remote_of(const struct kb_nl_msg *partition);
void kb_remote_add(struct kb_remote_sum *sum, const struct kb_remote *remote);
/* Estimates the size of a partition in both tiers, with each record counted once. */
uint64_t kb_remote_total(const struct kb_remote *remote, uint64_t local_bytes);
/* The same for an answer to KBROKER_CMD_PARTITION_GET */
uint64_t kb_partition_total(const struct kb_nl_msg *partition);

#endif /* KBROKER_TOOL_REMOTE_H */
