/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The offsets that "group reset-offsets" takes from another group, or from the CSV of
 * kafka-consumer-groups.sh. The functions that return an int return KB_OK or KB_REFUSED (reported).
 */
#ifndef KBROKER_TOOL_OFFSET_PLAN_H
#define KBROKER_TOOL_OFFSET_PLAN_H

#include "kernel/nl.h"

struct kb_group_offset;

/* Inside kbroker-serve, this variable says that the host's file arrives on standard input. */
#define KB_PLAN_FILE_VARIABLE	"KBROKER_SERVE_OFFSETS_FILE"

/**
 * struct kb_planned - the offset for one partition
 * @topic: its topic
 * @partition: its number
 * @offset: the offset
 */
struct kb_planned {
	char *topic;
	int32_t partition;
	int64_t offset;
};

/**
 * struct kb_offset_plan - offsets; zero it to start
 * @source: where they come from, for messages
 * @list: the offsets, sorted by topic and partition; a plan that was loaded has at least one
 * @count: entries of @list
 */
struct kb_offset_plan {
	char *source;
	struct kb_planned *list;
	size_t count;
};

/* Loads the lines of @path, or of "-", that name @group or no group. */
int kb_offset_plan_read(struct kb_offset_plan *plan, const char *path, const char *group);
/* Returns whether the topic of @at was deleted, so that the offset cannot be set. */
bool kb_offset_is_orphaned(struct kb_nl *nl, const struct kb_group_offset *at);
/* Loads the committed offsets of @group. */
int kb_offset_plan_copy(struct kb_offset_plan *plan, struct kb_nl *nl, const char *group);
/* Returns -1 if @plan has no offset for the partition. */
int64_t kb_offset_plan_find(const struct kb_offset_plan *plan, const char *topic,
			    int32_t partition);
void kb_offset_plan_free(struct kb_offset_plan *plan);

#endif /* KBROKER_TOOL_OFFSET_PLAN_H */
