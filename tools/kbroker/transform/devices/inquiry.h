/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Facts about the group and the input that the devices do not tell a transform. */
#ifndef KBROKER_TOOL_TRANSFORM_DEVICES_INQUIRY_H
#define KBROKER_TOOL_TRANSFORM_DEVICES_INQUIRY_H

#include <kbroker/member.h>

#include "transform/options.h"

/**
 * struct kb_inquiry - the facts; all are false outside of the broker's network namespace
 * @is_new: the group does not exist
 * @is_queue: it is a share group
 * @append_time: the timestamps of the input are the broker's
 */
struct kb_inquiry {
	bool is_new;
	bool is_queue;
	bool append_time;
};

/* Call this before the group is joined, and only while its broker runs. */
struct kb_inquiry kb_inquire(const struct kb_transform_options *options);
/* Whether --hold is not given, and would keep records that the group's position does not */
bool kb_could_hold(const struct kb_transform_options *options);
/* The partitions whose log start has passed the group, like "0,2", to be freed; NULL if unknown */
char *kb_overtaken_partitions(const struct kb_transform_options *options);
/*
 * Whether the input has unread records in a partition that no other process is known to have. A
 * partition has no owner while it moves, or while its offset is part of a transaction (X5).
 * @waited_ms is how long the member has been idle.
 */
bool kb_has_backlog(const struct kb_transform_options *options, struct kbroker_member *member,
		    int64_t waited_ms);

#endif /* KBROKER_TOOL_TRANSFORM_DEVICES_INQUIRY_H */
