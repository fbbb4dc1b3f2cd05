// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The partitions in which a group has no position. The kernel lists none of them with the group, but
 * a sum without them is too small: all partitions of the group's topics count.
 *
 * Devices begin at the log start, so that is where their lag begins, and that of a group without
 * members. A client decides itself (auto.offset.reset), and its lag is not known until it commits.
 */
#include <search.h>
#include <stdlib.h>
#include <string.h>

#include "groups/groups.h"
#include "kernel/objects.h"
#include "kernel/remote.h"

/* Partitions that are added to all groups together; one offset of a client can stand for 10,000 */
#define ADDED_MAX	500000

/**
 * struct topic - a topic that some group reads
 * @name: its name
 * @self: node.id of this broker
 * @parts: each partition, as a group finds it that begins at the log start; none if the topic is gone
 * @local_starts: for each partition, the first offset on this broker's disk
 * @count: how many
 */
struct topic {
	char *name;
	int32_t self;
	struct kb_group_offset *parts;
	int64_t *local_starts;
	size_t count;
};

static void take_partition(const struct kb_nl_msg *msg, void *arg)
{
	const struct nlattr *oldest = msg->attrs[KBROKER_A_PARTITION_OLDEST_MS];
	const struct nlattr *stable = msg->attrs[KBROKER_A_PARTITION_LAST_STABLE_OFFSET];
	struct topic *topic = arg;
	struct kb_group_offset at = {
		.partition = kb_attr_s32(msg->attrs[KBROKER_A_PARTITION_INDEX]),
		.committed = -1, .commit_ms = -1, .position = -1, .start = -1, .end = -1,
		.lag = -1, .lag_bytes = -1, .lag_ms = -1, .owner = -1, .untouched = true,
		.away = !kb_knows_ends(msg, topic->self),
	};
	int64_t local_start = kb_remote_of(msg).local_start;
	int64_t age = kb_now_ms() - kb_attr_s64(oldest);

	if (!at.away) {
		at.start = kb_attr_s64(msg->attrs[KBROKER_A_PARTITION_LOG_START]);
		at.end = kb_attr_s64(msg->attrs[KBROKER_A_PARTITION_HIGH_WATERMARK]);
		at.held = stable ? at.end - kb_attr_s64(stable) : 0;
		at.lag = at.end - at.held - at.start;
		at.lag_bytes = at.lag > 0 ? (int64_t)kb_partition_total(msg) : 0;
		at.lag_ms = at.lag <= 0 ? 0 : !oldest ? -1 : age > 0 ? age : 0;
		at.in_store = at.start < local_start;
	}
	topic->local_starts = kb_realloc(topic->local_starts, (topic->count + 1) * sizeof(int64_t));
	topic->local_starts[topic->count] = local_start;
	topic->parts = kb_realloc(topic->parts, (topic->count + 1) * sizeof(*topic->parts));
	topic->parts[topic->count++] = at;
}

static int compare_topics(const void *a, const void *b)
{
	const struct topic *left = a, *right = b;

	return strcmp(left->name, right->name);
}

/* @known: the topics that were asked for, for tsearch(3) */
static const struct topic *topic_of(struct kb_nl *nl, void **known, char *name, int32_t self)
{
	struct topic key = { .name = name }, **found = tsearch(&key, known, compare_topics);
	struct nl_msg *msg;

	if (!found)
		abort();
	if (*found != &key)
		return *found;
	*found = kb_alloc(sizeof(key));
	(*found)->name = kb_strdup(name);
	(*found)->self = self;
	msg = kb_request(nl, KBROKER_CMD_PARTITION_GET, NLM_F_DUMP);
	kb_put_text(msg, KBROKER_A_PARTITION_TOPIC, name);
	kb_nl_call(nl, msg, take_partition, *found);
	return *found;
}

static void free_topic(void *arg)
{
	struct topic *topic = arg;

	free(topic->name);
	free(topic->parts);
	free(topic->local_starts);
	free(topic);
}

/* @known: the group's first offsets, which are sorted */
static void add_topic(struct kb_group *group, size_t known, const struct topic *topic, size_t *left)
{
	bool clients = group->members_count && strcmp(group->kind, "device");
	struct kb_group_offset part, *at;
	size_t i;

	for (i = 0; i < topic->count; i++) {
		part = topic->parts[i];
		part.topic = topic->name;
		at = bsearch(&part, group->offsets, known, sizeof(part), kb_group_compare_offsets);
		if (at && at->lag > 0 && !at->queue)
			at->in_store = at->position < topic->local_starts[i];
		if (at && at->end < 0) {
			at->away = part.away;
			if (at->committed < 0) {
				at->start = part.start;
				at->end = part.end;
			}
		}
		if (at || !*left || (!part.away && part.end <= part.start))
			continue;
		if (clients) {
			part.lag = -1;
			part.lag_bytes = -1;
			part.lag_ms = -1;
			part.held = 0;
			part.in_store = false;
		}
		part.topic = kb_strdup(topic->name);
		group->offsets = kb_realloc(group->offsets, (group->count + 1) * sizeof(part));
		group->offsets[group->count++] = part;
		(*left)--;
	}
}

/**
 * kb_groups_find_ends() - complete the offsets of groups
 * @nl: connection
 * @groups: their offsets are sorted, and stay so
 */
void kb_groups_find_ends(struct kb_nl *nl, struct kb_groups *groups)
{
	size_t left = ADDED_MAX, i, n, known;
	int32_t self = groups->count ? kb_own_id(nl) : -1;
	void *topics = NULL;

	for (i = 0; i < groups->count; i++) {
		struct kb_group *group = &groups->list[i];

		for (n = 0, known = group->count; n < known; n++)
			if (!n || strcmp(group->offsets[n].topic, group->offsets[n - 1].topic))
				add_topic(group, known,
					  topic_of(nl, &topics, group->offsets[n].topic, self),
					  &left);
		if (group->count > known)
			qsort(group->offsets, group->count, sizeof(*group->offsets), kb_group_compare_offsets);
	}
	tdestroy(topics, free_topic);
}
