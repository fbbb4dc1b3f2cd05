// SPDX-License-Identifier: GPL-2.0-or-later
/* Asking the broker about the group and the input; see inquiry.h. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <linux/kbroker.h>

#include "groups/groups.h"
#include "kernel/hold.h"
#include "kernel/objects.h"
#include "lib/member.h"
#include "transform/devices/inquiry.h"

/*
 * If the group cannot be loaded, the partitions of other nodes' members can seem unread for ever.
 * They are then awaited only for somewhat longer than a transaction lasts by default.
 */
#define BLIND_MS	75000

bool kb_could_hold(const struct kb_transform_options *options)
{
	struct kb_nl nl;
	bool held;

	if (options->hold || kb_nl_connect(&nl))
		return !options->hold;
	held = kb_positions_hold(&nl, options->input);
	kb_nl_close(&nl);
	return !held;
}

char *kb_overtaken_partitions(const struct kb_transform_options *options)
{
	const struct kb_group *group = nullptr;
	struct kb_groups groups;
	char *list = nullptr;
	struct kb_nl nl;

	if (kb_nl_connect(&nl))
		return nullptr;
	if (!kb_groups_load(&nl, options->group, true, &groups))
		group = kb_group_find(&groups, options->group);
	for (size_t i = 0; group && i < group->count; i++) {
		const struct kb_group_offset *at = &group->offsets[i];
		char *before = list;

		if (strcmp(at->topic, options->input) || at->committed < 0 ||
		    at->committed >= at->start)
			continue;
		list = kb_asprintf("%s%s%d", before ?: "", before ? "," : "", at->partition);
		free(before);
	}
	kb_groups_free(&groups);
	kb_nl_close(&nl);
	return list;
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
	kb_groups_free(&groups);
	type = kb_config_value(&nl, options->input, "message.timestamp.type");
	facts.append_time = type && !strcmp(type, "LogAppendTime");
	free(type);
	kb_nl_close(&nl);
	return facts;
}

/* In a cluster, only the coordinator knows how far the members of other nodes are. */
static bool is_attended(const struct kb_group *group, const char *topic, int32_t partition)
{
	const struct kb_group_offset key = { .topic = (char *)topic, .partition = partition }, *at;

	if (!group || !group->count)
		return false;
	at = bsearch(&key, group->offsets, group->count, sizeof(key), kb_group_compare_offsets);
	if (!at || at->owner < 0)
		return at && !at->lag;
	return group->members[at->owner].node >= 0 ||
	       group->members[at->owner].pid != (uint32_t)getpid();
}

static bool has_lag(struct kbroker_member *member, int32_t partition)
{
	struct kbroker_position at = { .partition = partition };

	return kbl_member_ioctl(member, KBROKER_IOC_GET_POSITION, &at) ||
	       (at.position < at.high_watermark && at.log_start < at.high_watermark);
}

bool kb_has_backlog(const struct kb_transform_options *options, struct kbroker_member *member,
		    int64_t waited_ms)
{
	struct kbroker_info info = { .size = sizeof(info) };
	bool found = kbl_member_ioctl(member, KBROKER_IOC_GET_INFO, &info);
	const struct kb_group *group = NULL;
	struct kb_groups groups = { 0 };
	struct kb_nl nl;
	bool known;
	int32_t i;

	if (!kb_nl_connect(&nl)) {
		if (!kb_groups_load(&nl, options->group, true, &groups))
			group = kb_group_find(&groups, options->group);
		kb_nl_close(&nl);
	}
	for (i = 0; !found && i < (int32_t)info.partitions; i++)
		found = !is_attended(group, options->input, i) && has_lag(member, i);
	known = group;
	kb_groups_free(&groups);
	return found && (known || waited_ms <= BLIND_MS);
}
