/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Facts about the group and the input that the devices do not tell a transform. */
#ifndef KBROKER_TOOL_TRANSFORM_INQUIRY_H
#define KBROKER_TOOL_TRANSFORM_INQUIRY_H

#include "transform/options.h"

/**
 * struct kb_inquiry - the facts; all are false outside of the broker's network namespace
 * @is_new: the group does not exist
 * @is_queue: it is a share group
 * @overtaken: retention has deleted records that it has not read; a new member is not told that
 * @append_time: the timestamps of the input are the broker's
 */
struct kb_inquiry {
	bool is_new;
	bool is_queue;
	bool overtaken;
	bool append_time;
};

/* Call this before the group is joined, and only while its broker runs. */
struct kb_inquiry kb_inquire(const struct kb_transform_options *options);

#endif /* KBROKER_TOOL_TRANSFORM_INQUIRY_H */
