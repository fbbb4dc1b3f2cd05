/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Warnings about deleted records for which the hold of a backup or a mirror was waiting. */
#ifndef KBROKER_TOOL_UNSAVED_H
#define KBROKER_TOOL_UNSAVED_H

#include "groups/groups.h"

/**
 * struct kb_unsaved - the state of a topic before a deletion
 * @topic: its name
 * @ranges: the offsets of each partition
 * @partitions: number of @ranges
 * @holds: its backups and mirrors
 * @count: number of @holds
 * @self: node.id of this broker
 */
struct kb_unsaved {
	const char *topic;
	struct kb_unsaved_range *ranges;
	size_t partitions;
	struct kb_unsaved_hold *holds;
	size_t count;
	int32_t self;
};

/** kb_unsaved_begin() - read the positions of the holds of @topic, before the deletion */
void kb_unsaved_begin(struct kb_unsaved *all, struct kb_nl *nl, const char *topic);
/** kb_unsaved_deleted() - note the deletion below @offset in @partition; -1 means all, for both */
void kb_unsaved_deleted(struct kb_unsaved *all, int64_t partition, int64_t offset);
/** kb_unsaved_end() - warn and free; @kept tells whether the topic can be undeleted */
void kb_unsaved_end(struct kb_unsaved *all, bool kept);

#endif /* KBROKER_TOOL_UNSAVED_H */
