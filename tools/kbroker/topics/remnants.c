// SPDX-License-Identifier: GPL-2.0-or-later
/* The places that may still have an erased record; see remnants.h. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "cluster/replica.h"
#include "groups/groups.h"
#include "groups/queue.h"
#include "kernel/hold.h"
#include "kernel/objects.h"
#include "topics/copy.h"
#include "topics/remnants.h"

enum kind {
	REPLICA, REPLICA_DOWN, COPY, DEAD_LETTERS, GROUP, MIRROR, KEPT, TIER, BACKUP, JOURNAL, DISK,
	TOMBSTONE, KINDS
};

/* Each place has a word for JSON, a label and advice. Some are listed even without a name. */
static const struct {
	const char *word;
	const char *label;
	const char *advice;
	bool always;
} kinds[KINDS] = {
	[REPLICA] = { "replica", "replicas on nodes", "repeat this command there with --check" },
	[REPLICA_DOWN] = { "replica_down", "replicas that are down or behind, on nodes",
			   "repeat this command there when they are back" },
	[COPY] = { "copy", "copies of the topic", "erase the keys there too" },
	[DEAD_LETTERS] = { "dead_letters", "dead-letter topics", "they have whole records" },
	[GROUP] = { "group", "groups", "see their outputs, such as those of transforms" },
	[MIRROR] = { "mirror", "mirrors", "each keeps the values until its own compaction", true },
	[KEPT] = { "deleted", "deleted topics and old replicas",
		   "'kbroker topic list --deleted' shows those of a node" },
	[TIER] = { "tier", "remote storage", "it has the tiered topics among these places" },
	[BACKUP] = { "backup", "backups", "older ones keep the values until pruned", true },
	[JOURNAL] = { "journal", "the journal",
		      "it has recent writes until they are overwritten or the broker stops", true },
	[DISK] = { "disk", "the disk",
		   "freed blocks are not wiped, nor are records before a log's start", true },
	[TOMBSTONE] = { "tombstone", "the tombstones",
			"they have the keys for at least delete.retention.ms", true },
};

/**
 * struct search - the places that have been found
 * @list: the caller's arguments
 * @self: this broker's node.id
 * @names: the names for each kind; the values are unused
 */
struct search {
	const struct kb_remnants *list;
	int32_t self;
	struct kb_config_list names[KINDS];
};

static void add(struct search *search, enum kind kind, const char *name)
{
	kb_config_list_put(&search->names[kind], name, NULL, false);
}

static void take_replicas(const struct kb_nl_msg *msg, void *arg)
{
	struct kb_ids replicas = {}, isr = {};
	struct search *search = arg;
	char name[16];

	if (!msg->attrs[KBROKER_A_REPLICA_REPLICAS])
		return;
	kb_ids_read(msg->attrs[KBROKER_A_REPLICA_REPLICAS], &replicas);
	if (msg->attrs[KBROKER_A_REPLICA_ISR])
		kb_ids_read(msg->attrs[KBROKER_A_REPLICA_ISR], &isr);
	for (size_t i = 0; i < replicas.count; i++) {
		enum kind kind = REPLICA_DOWN;

		for (size_t j = 0; j < isr.count; j++)
			kind = isr.id[j] == replicas.id[i] ? REPLICA : kind;
		snprintf(name, sizeof(name), "%" PRId32, replicas.id[i]);
		if (replicas.id[i] != search->self &&
		    (kind == REPLICA_DOWN || !search->list->replicas_are_clean))
			add(search, kind, name);
	}
}

static void take_deleted(const struct kb_nl_msg *msg, void *arg)
{
	const char *name = kb_attr_text(msg->attrs[KBROKER_A_DELETED_NAME]);
	struct search *search = arg;

	/* Any of them may have been a copy or a dead-letter topic of this one. */
	add(search, KEPT, name);
}

static void find_topics(struct search *search)
{
	const struct kb_remnants *list = search->list;

	for (size_t i = 0; i < list->catalog->count; i++) {
		const struct kb_topic *other = &list->catalog->list[i];
		char *source = kb_config_value(list->nl, other->name, KB_CONFIG_DEAD_SOURCE);

		if (source && !strcmp(source, list->topic->name))
			add(search, DEAD_LETTERS, other->name);
		if (kb_is_copy(list->nl, list->notes, other, list->topic) ||
		    kb_is_copy(list->nl, list->notes, list->topic, other))
			add(search, COPY, other->name);
		free(source);
	}
}

static void take_group(struct search *search, const struct kb_group *group)
{
	const struct kb_remnants *list = search->list;

	for (size_t i = 0; i < group->count; i++) {
		const struct kb_group_offset *at = &group->offsets[i];
		const char *dead = at->queue ? at->queue->dead_topic : NULL;

		if (strcmp(at->topic, list->topic->name))
			continue;
		if (!strncmp(group->name, KB_HOLD_MIRROR, strlen(KB_HOLD_MIRROR)))
			add(search, MIRROR, group->name + strlen(KB_HOLD_MIRROR));
		else if (!strncmp(group->name, KB_HOLD_BACKUP, strlen(KB_HOLD_BACKUP)))
			add(search, BACKUP, group->name + strlen(KB_HOLD_BACKUP));
		else
			add(search, GROUP, group->name);
		if (dead && kb_catalog_find(list->catalog, dead))
			add(search, DEAD_LETTERS, dead);
	}
}

static int find_all(struct search *search)
{
	const struct kb_remnants *list = search->list;
	struct kb_nl *nl = list->nl;
	char *store = kb_config_value(nl, NULL, "remote.log.storage.location");
	struct kb_groups groups = {};
	int err;

	if (store && *store)
		add(search, TIER, store);
	free(store);
	find_topics(search);
	err = kb_nl_call(nl, kb_replica_request(nl, list->topic->name, -1), take_replicas,
			 search) ?:
	      kb_nl_call(nl, kb_request(nl, KBROKER_CMD_DELETED_GET, NLM_F_DUMP), take_deleted,
			 search) ?:
	      kb_groups_load(nl, NULL, true, &groups);
	for (size_t i = 0; i < groups.count; i++)
		take_group(search, &groups.list[i]);
	kb_groups_free(&groups);
	return err ? kb_nl_refused(nl, err, NULL, "cannot list all places with copies") : KB_OK;
}

static void print_kind(struct kb_json *js, enum kind kind, const struct kb_config_list *names)
{
	char *advice = kb_advice(kinds[kind].advice);

	if (js) {
		kb_json_object(js, NULL);
		kb_json_string(js, "kind", kinds[kind].word);
		kb_json_array(js, "names");
		for (size_t i = 0; i < names->count; i++)
			kb_json_string(js, NULL, names->list[i].name);
		kb_json_array_end(js);
		kb_json_string(js, "advice", advice);
		kb_json_object_end(js);
	} else {
		printf("  %s", kinds[kind].label);
		for (size_t i = 0; i < names->count; i++)
			printf("%s %s", i ? "," : "", kb_disarm(names->list[i].name));
		printf(": %s\n", advice);
	}
	free(advice);
}

int kb_remnants_print(const struct kb_remnants *list)
{
	struct search search = { .list = list, .self = kb_own_id(list->nl) };
	int ret = find_all(&search);

	for (enum kind kind = 0; kind < KINDS; kind++) {
		if (search.names[kind].count || kinds[kind].always)
			print_kind(list->js, kind, &search.names[kind]);
		kb_config_list_free(&search.names[kind]);
	}
	return ret;
}
