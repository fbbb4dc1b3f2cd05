/* SPDX-License-Identifier: GPL-2.0-only */
/* Records that "consume" ends without, because an open transaction holds them back. */
#ifndef KBROKER_TOOL_HELD_H
#define KBROKER_TOOL_HELD_H

#include "records/device.h"

/**
 * struct kb_held - a count of them; zero it to start
 * @records: offsets between the last stable offset and the high watermark
 * @partition: the first partition that has some
 */
struct kb_held {
	int64_t records;
	int32_t partition;
};

/**
 * kb_held_count() - add those that a partition has now
 * @pos: what its device has just reported, or NULL; needed if this broker has no replica
 *
 * Waits for no other broker. What cannot be found out is not counted, and is no error.
 */
void kb_held_count(struct kb_held *held, const char *topic, int32_t partition, const struct kbroker_position *pos);
/** kb_held_warn() - warn if there are any */
void kb_held_warn(const struct kb_held *held, const char *topic);

#endif /* KBROKER_TOOL_HELD_H */
