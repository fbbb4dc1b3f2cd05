// SPDX-License-Identifier: GPL-2.0-or-later
/* Asking the broker about the group and the input; see inquiry.h. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "groups/groups.h"
#include "kernel/objects.h"
#include "transform/inquiry.h"

static bool is_overtaken(const struct kb_group *group, const char *topic)
{
	const struct kb_group_offset *at;

	for (at = group->offsets; at < group->offsets + group->count; at++)
		if (!strcmp(at->topic, topic) && at->committed >= 0 && at->committed < at->start)
			return true;
	return false;
}

struct kb_inquiry kb_inquire(const struct kb_transform_options *options)
{
	struct kb_inquiry facts = { 0 };
	const struct kb_group *group;
	struct kb_groups groups;
	struct kb_nl nl;
	char *type;
	int err;

	if (kb_nl_connect(&nl))
		return facts;
	err = kb_groups_load(&nl, options->group, true, &groups);
	group = err ? NULL : kb_group_find(&groups, options->group);
	facts.is_new = err == -ENOENT;
	facts.is_queue = group && group->share;
	facts.overtaken = group && is_overtaken(group, options->input);
	kb_groups_free(&groups);
	type = kb_config_value(&nl, options->input, "message.timestamp.type");
	facts.append_time = type && !strcmp(type, "LogAppendTime");
	free(type);
	kb_nl_close(&nl);
	return facts;
}
