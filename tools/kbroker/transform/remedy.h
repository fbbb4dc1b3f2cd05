/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The commands in the hints of a transform. With --bootstrap-server they work on any cluster. */
#ifndef KBROKER_TOOL_TRANSFORM_REMEDY_H
#define KBROKER_TOOL_TRANSFORM_REMEDY_H

#include "transform/options.h"

/* Each result is in quotes, and is to be freed. */

/* Prints a record of the input. */
char *kb_remedy_show(const struct kb_transform_options *options, int32_t partition, int64_t offset);
/* Moves the group in @partitions of the input, like "0,2". @to is an option with its value. */
char *kb_remedy_reset(const struct kb_transform_options *options, const char *partitions,
		      const char *to);
/* Sets a config of @topic. */
char *kb_remedy_alter(const struct kb_transform_options *options, const char *topic,
		      const char *config, const char *value);

#endif /* KBROKER_TOOL_TRANSFORM_REMEDY_H */
