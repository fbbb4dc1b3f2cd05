/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Whether a log has the records of an object, for the commands, which can run on any node. The
 * functions return a negative errno if they fail, with the cause in kb_store_error().
 */
#ifndef KBROKER_TOOL_TIER_LINEAGE_H
#define KBROKER_TOOL_TIER_LINEAGE_H

#include "tier/index.h"

/**
 * struct kb_tier_replica - this node's replica of a tiered partition
 * @local_start: the first offset on its disk; -1 if it has no replica
 * @remote_end: the remote end
 * @start: the log start; -1 if it is unknown
 * @history: the history, which is to be freed
 */
struct kb_tier_replica {
	int64_t local_start;
	int64_t remote_end;
	int64_t start;
	struct kb_tier_history history;
};

/** kb_tier_replica_load() - ask the broker; returns KB_OK or KB_REFUSED (reported) */
int kb_tier_replica_load(struct kb_nl *nl, const char *topic, int32_t partition,
			 struct kb_tier_replica *replica);
/** kb_tier_replica_reads() - does the replica read the offsets @first up to @end from @object? */
bool kb_tier_replica_reads(const struct kb_tier_replica *replica,
			   const struct kb_tier_object *object, int64_t first, int64_t end);

/**
 * kb_tier_device_has() - 1 if the log of the device @fd has the last batch of @object, else 0
 *
 * That batch must be below the device's high watermark. If the log has it, it also has all that
 * the object's writer has uploaded before.
 */
int kb_tier_device_has(int fd, const struct kb_tier_folder *folder,
		       const struct kb_tier_object *object, struct kb_buffer *buffer);

#endif /* KBROKER_TOOL_TIER_LINEAGE_H */
