// SPDX-License-Identifier: GPL-2.0-or-later
/* Warnings about deleted records that a backup or a mirror lacks; see unsaved.h. */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "codec/hold.h"
#include "groups/unsaved.h"
#include "kernel/hold.h"
#include "kernel/objects.h"

/* The end is -1 if it is not known on this node. The offsets below @cut were deleted. */
struct kb_unsaved_range {
	int64_t start;
	int64_t end;
	int64_t cut;
};

/* @saved has an offset for each partition. With @unknown, the group could not be read. */
struct kb_unsaved_hold {
	char *name;
	int64_t *saved;
	bool unknown;
};

/* The kernel lists the partitions of a topic in order. */
static void take_range(const struct kb_nl_msg *msg, void *arg)
{
	struct kb_unsaved_range range = { .end = -1 };
	struct kb_unsaved *all = arg;

	if (kb_knows_ends(msg, all->self)) {
		range.start = kb_attr_s64(msg->attrs[KBROKER_A_PARTITION_LOG_START]);
		range.end = kb_attr_s64(msg->attrs[KBROKER_A_PARTITION_HIGH_WATERMARK]);
	}
	all->ranges = kb_realloc(all->ranges, (all->partitions + 1) * sizeof(range));
	all->ranges[all->partitions++] = range;
}

static void add_hold(struct kb_unsaved *all, struct kb_nl *nl, const char *name)
{
	int64_t *saved = kb_alloc(all->partitions * sizeof(*saved));
	struct kb_groups groups;
	int err = kb_groups_load(nl, name, true, &groups);
	const struct kb_group *group = kb_group_find(&groups, name);
	size_t i;

	for (i = 0; group && i < group->count; i++) {
		const struct kb_group_offset *at = &group->offsets[i];

		if (strcmp(at->topic, all->topic) || (size_t)at->partition >= all->partitions)
			continue;
		saved[at->partition] = MAX(at->committed, at->start);
		all->ranges[at->partition].end = MAX(all->ranges[at->partition].end, at->end);
	}
	kb_groups_free(&groups);
	all->holds = kb_realloc(all->holds, (all->count + 1) * sizeof(*all->holds));
	all->holds[all->count++] = (struct kb_unsaved_hold) {
		kb_disarm(kb_strdup(name)), saved, err && err != -ENOENT,
	};
}

void kb_unsaved_begin(struct kb_unsaved *all, struct kb_nl *nl, const char *topic)
{
	char *names = kb_config_value(nl, topic, KB_CONFIG_HOLD_GROUPS), *rest = names, *name;
	struct nl_msg *msg;

	*all = (struct kb_unsaved) { topic };
	if (names && *names) {
		all->self = kb_own_id(nl);
		msg = kb_request(nl, KBROKER_CMD_PARTITION_GET, NLM_F_DUMP);
		kb_put_text(msg, KBROKER_A_PARTITION_TOPIC, topic);
		kb_nl_call(nl, msg, take_range, all);
	}
	while (all->partitions && (name = strsep(&rest, ","))) {
		struct kbr_str group = { .at = name, .len = strlen(name) };

		if (kbr_group_is_hold(&group))
			add_hold(all, nl, name);
	}
	free(names);
}

void kb_unsaved_deleted(struct kb_unsaved *all, int64_t partition, int64_t offset)
{
	size_t i;

	for (i = 0; i < all->partitions; i++)
		if (partition < 0 || (size_t)partition == i)
			all->ranges[i].cut = offset < 0 ? INT64_MAX : offset;
}

static void warn_of(const struct kb_unsaved *all, const struct kb_unsaved_hold *hold,
		    const char *advice)
{
	bool unknown = false;
	uint64_t lost = 0;
	size_t i;

	for (i = 0; i < all->partitions; i++) {
		const struct kb_unsaved_range *range = &all->ranges[i];
		int64_t end = range->end < 0 ? range->cut : MIN(range->cut, range->end);
		int64_t first = MAX(hold->saved[i], range->start);

		if (first >= end)
			continue;
		unknown |= hold->unknown || range->end < 0;
		lost += end - first;
	}
	if (unknown)
		kb_warn("%s may not have saved all deleted records of topic %s; %s", hold->name,
			all->topic, advice);
	else if (lost)
		kb_warn("%s had not saved up to %" PRIu64 " deleted records of topic %s; %s",
			hold->name, lost, all->topic, advice);
}

void kb_unsaved_end(struct kb_unsaved *all, bool kept)
{
	char *undo = kb_asprintf("'kbroker topic undelete %s' restores them for a limited time",
				 all->topic);
	size_t i;

	for (i = 0; i < all->count; i++) {
		warn_of(all, &all->holds[i], kept ? undo : "they cannot be restored");
		free(all->holds[i].name);
		free(all->holds[i].saved);
	}
	free(all->holds);
	free(all->ranges);
	free(undo);
}
