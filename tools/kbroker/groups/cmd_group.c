// SPDX-License-Identifier: GPL-2.0-or-later
/* "kbroker group": list, describe and delete consumer groups. */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "groups/group_configs.h"
#include "groups/groups.h"
#include "groups/job_records.h"
#include "groups/queue.h"
#include "kbroker.h"
#include "kernel/changes.h"
#include "kernel/device.h"
#include "kernel/objects.h"

static const struct kb_opt describe_opts[] = {
	{ "all-groups", 0, NULL, "describe all groups" },
	{ "offsets", 0, NULL, "show offset, lag and consumer of each partition (the default)" },
	{ "members", 0, NULL, "show the members" },
	{ "state", 0, NULL, "show only state, strategy and totals" },
	{ "verbose", 'v', NULL, "with --members: show the partitions of each member" },
	{ 0 }
};

static const struct kb_opt delete_opts[] = {
	{ "offsets", 0, "TOPIC[:0,2,5-7]", "delete only the committed offsets of this topic; repeatable" },
	{ "configs", 0, NULL, "also remove the configs, even of a group that is gone" },
	{ "if-exists", 0, NULL, "succeed if a group does not exist" },
	KB_OPT_NO_WAIT,
	{ 0 }
};

/* ---- list ---- */

static void group_row(struct kb_table *tab, const struct kb_nl_msg *msg)
{
	const struct nlattr *at = msg->attrs[KBROKER_A_GROUP_COORDINATOR];
	char size[16];

	kb_table_cell(tab, "%s", kb_attr_text(msg->attrs[KBROKER_A_GROUP_NAME]));
	kb_table_cell(tab, "%s", kb_attr_word(kb_group_attrs, msg, KBROKER_A_GROUP_STATE));
	kb_table_cell(tab, "%s", kb_attr_word(kb_group_attrs, msg, KBROKER_A_GROUP_KIND));
	kb_table_cell(tab, "%" PRIu32, kb_attr_u32(msg->attrs[KBROKER_A_GROUP_MEMBERS]));
	kb_table_cell(tab, "%" PRIu32, kb_attr_u32(msg->attrs[KBROKER_A_GROUP_OFFSETS]));
	kb_table_cell(tab, "%s", kb_human_bytes(kb_attr_u64(msg->attrs[KBROKER_A_GROUP_BYTES]), size));
	if (at)
		kb_table_cell(tab, "%" PRId32, kb_attr_s32(at));
	else
		kb_table_cell(tab, "-");
}

static int cmd_list(int argc, char **argv)
{
	static const char *const heads[] = { "GROUP", "STATE", "TYPE", ">MEMBERS", ">OFFSETS", ">MEMORY",
		">COORDINATOR" };
	static const struct kb_list list = { heads, ARRAY_SIZE(heads), group_row, NULL, kb_group_attrs,
		.of_broker = true, .order = KBROKER_A_GROUP_NAME };

	(void)argc;
	(void)argv;
	return kb_list_command(KBROKER_CMD_GROUP_GET, &list, "groups");
}

/* ---- describe ---- */

/* Kafka's "current offset": the committed one, or for devices the position they have consumed up to */
static int64_t current_offset(const struct kb_group *group, const struct kb_group_offset *at)
{
	bool device = !strcmp(group->kind, "device") || (at->owner >= 0 && group->members[at->owner].pid);

	return at->committed < 0 || device ? at->position : at->committed;
}

static const char *or_dash(const char *text)
{
	return text && *text ? text : "-";
}

static void member_cells(struct kb_table *tab, const struct kb_group_member *member)
{
	kb_table_cell(tab, "%s", member ? or_dash(member->id) : "-");
	if (member && member->node >= 0)
		kb_table_cell(tab, "broker %" PRId32, member->node);
	else
		kb_table_cell(tab, "%s", member && !member->pid ? or_dash(member->host) : member ? "local" : "-");
	kb_table_cell(tab, "%s", member ? or_dash(member->client) : "-");
	if (member && member->pid)
		kb_table_cell(tab, "%" PRIu32, member->pid);
	else
		kb_table_cell(tab, "-");
}

static void print_offsets(const struct kb_group *group, bool held)
{
	static const char *const heads[] = { "TOPIC", ">PARTITION", ">CURRENT-OFFSET", ">LOG-END-OFFSET",
		">LAG", ">LAG-BYTES", ">LAG-TIME", "CONSUMER-ID", "HOST", "CLIENT-ID", ">PID", ">HELD" };
	struct kb_table *tab = kb_table_new(heads, ARRAY_SIZE(heads) - !held);
	size_t i;

	for (i = 0; i < group->count; i++) {
		const struct kb_group_offset *at = &group->offsets[i];

		kb_table_cell(tab, "%s", at->topic);
		kb_table_cell(tab, "%" PRId32, at->partition);
		kb_table_known(tab, current_offset(group, at));
		kb_table_known(tab, at->end);
		kb_table_known(tab, at->lag);
		kb_table_known(tab, at->lag_bytes);
		kb_group_span_cell(tab, at->lag_ms, at->in_store);
		member_cells(tab, at->owner < 0 ? NULL : &group->members[at->owner]);
		if (held)
			kb_table_known(tab, at->held);
	}
	kb_table_print(tab);
}

/* "orders(0,1) prices(2)" */
static char *parts_text(const struct kb_group_member *member)
{
	char *text = kb_strdup(""), *more;
	size_t i;

	for (i = 0; i < member->count; i++) {
		const struct kb_group_part *part = &member->parts[i];
		bool same = i && !strcmp(part->topic, part[-1].topic);

		if (same)
			more = kb_asprintf("%s,%" PRId32, text, part->partition);
		else
			more = kb_asprintf("%s%s%s(%" PRId32, text, i ? ") " : "", part->topic, part->partition);
		free(text);
		text = more;
	}
	more = kb_asprintf("%s%s", text, member->count ? ")" : "-");
	free(text);
	return more;
}

static void print_members(const struct kb_group *group)
{
	static const char *const heads[] = { "CONSUMER-ID", "HOST", "CLIENT-ID", ">PID", "GROUP-INSTANCE-ID",
		">#PARTITIONS", "ASSIGNMENT" };
	bool verbose = kb_opt_has("verbose");
	struct kb_table *tab = kb_table_new(heads, ARRAY_SIZE(heads) - !verbose);
	char *parts;
	size_t i;

	for (i = 0; i < group->shown; i++) {
		const struct kb_group_member *member = &group->members[i];

		member_cells(tab, member);
		kb_table_cell(tab, "%s", or_dash(member->instance));
		kb_table_cell(tab, "%zu", member->count);
		if (!verbose)
			continue;
		parts = parts_text(member);
		kb_table_cell(tab, "%s", parts);
		free(parts);
	}
	kb_table_print(tab);
}

static void print_lag(const struct kb_group_lag *lag)
{
	char text[24];

	if (lag->unread)
		kb_field("lag", "%" PRId64 " records, and %zu partition%s not read yet",
			 lag->records, lag->unread, lag->unread == 1 ? "" : "s");
	else
		kb_field("lag", "%" PRId64 " records", lag->records);
	if (lag->unknown > lag->unread)
		kb_field("not counted",
			 "%zu partition%s without an in-sync replica here: run this at its leader",
			 lag->unknown - lag->unread, lag->unknown - lag->unread == 1 ? "" : "s");
	if (lag->held)
		kb_field("held back", "%" PRId64 " records, by open transactions: see 'kbroker partition describe'",
			 lag->held);
	kb_field("lag bytes", "%s", kb_human_bytes((uint64_t)lag->bytes, text));
	kb_field("lag time", "%s%s", lag->at_least ? "at least " : "", kb_human_span(lag->ms, text));
}

static void print_group(struct kb_nl *nl, const struct kb_group *group, bool hidden)
{
	bool offsets = group->count && (kb_opt_has("offsets") || (!kb_opt_has("members") && !kb_opt_has("state")));
	struct kb_group_lag lag;
	char text[40];

	kb_section("group %s", group->name);
	kb_field("state", "%s", group->state);
	kb_field("type", "%s", group->kind);
	if (group->coordinator >= 0)
		kb_field("coordinator", "broker %" PRId32, group->coordinator);
	kb_field("members", "%" PRIu32, group->members_count);
	if (*group->protocol)
		kb_field("strategy", "%s", group->protocol);
	kb_field("generation", "%" PRId32, group->generation);
	kb_field("since", "%s", kb_human_time(group->state_ms, text));
	kb_group_sum(group, &lag);
	if (group->share || kb_group_has_configs(nl, group->name))
		kb_group_configs_print(nl, group->name);
	if (group->share)
		kb_queue_print_sums(group);
	else
		print_lag(&lag);
	if (kb_opt_has("members") && group->shown)
		print_members(group);
	if (offsets && group->share)
		kb_queue_print_partitions(group);
	else if (offsets)
		print_offsets(group, lag.held);
	if (group->jobs_count && (offsets || kb_opt_has("members")))
		kb_queue_print_jobs(group);
	if (hidden && group->members_count && !kb_opt_has("state"))
		kb_note("only root can see the members");
}

static void json_offsets(struct kb_json *js, const struct kb_group *group)
{
	size_t i;

	kb_json_array(js, "offsets");
	for (i = 0; i < group->count; i++) {
		const struct kb_group_offset *at = &group->offsets[i];
		const struct kb_group_member *owner = at->owner < 0 ? NULL : &group->members[at->owner];

		kb_json_object(js, NULL);
		kb_json_string(js, "topic", at->topic);
		kb_json_s64(js, "partition", at->partition);
		kb_json_known(js, "current_offset", current_offset(group, at));
		kb_json_known(js, "committed_offset", at->committed);
		kb_json_known(js, "commit_ms", at->commit_ms);
		kb_json_known(js, "log_start_offset", at->start);
		kb_json_known(js, "log_end_offset", at->end);
		kb_json_known(js, "lag_records", at->lag);
		kb_json_s64(js, "held_records", at->held);
		kb_json_known(js, "lag_bytes", at->lag_bytes);
		kb_json_known(js, "lag_ms", at->lag_ms);
		kb_json_bool(js, "lag_ms_at_least", at->in_store);
		kb_json_string(js, "member", owner ? owner->id : NULL);
		kb_json_string(js, "host", owner ? owner->host : NULL);
		kb_json_string(js, "client_id", owner ? owner->client : NULL);
		kb_json_known(js, "pid", owner && owner->pid ? (int64_t)owner->pid : -1);
		kb_json_known(js, "node", owner ? owner->node : -1);
		if (at->queue)
			kb_queue_json_partition(js, at->queue);
		kb_json_object_end(js);
	}
	kb_json_array_end(js);
}

static void json_members(struct kb_json *js, const struct kb_group *group)
{
	size_t i, p;

	kb_json_array(js, "members");
	for (i = 0; i < group->shown; i++) {
		const struct kb_group_member *member = &group->members[i];

		kb_json_object(js, NULL);
		kb_json_string(js, "member", member->id);
		kb_json_string(js, "instance_id", member->instance);
		kb_json_string(js, "host", member->host);
		kb_json_string(js, "client_id", member->client);
		kb_json_known(js, "pid", member->pid ? (int64_t)member->pid : -1);
		kb_json_known(js, "node", member->node);
		kb_json_array(js, "partitions");
		for (p = 0; p < member->count; p++) {
			kb_json_object(js, NULL);
			kb_json_string(js, "topic", member->parts[p].topic);
			kb_json_s64(js, "partition", member->parts[p].partition);
			kb_json_object_end(js);
		}
		kb_json_array_end(js);
		kb_json_object_end(js);
	}
	kb_json_array_end(js);
}

static void json_group(struct kb_nl *nl, struct kb_json *js, const struct kb_group *group, bool hidden)
{
	struct kb_group_lag lag;

	kb_group_sum(group, &lag);
	kb_json_object(js, NULL);
	kb_json_string(js, "group", group->name);
	kb_json_string(js, "state", group->state);
	kb_json_string(js, "type", group->kind);
	kb_json_known(js, "coordinator", group->coordinator);
	kb_json_u64(js, "members_count", group->members_count);
	kb_json_string(js, "strategy", *group->protocol ? group->protocol : NULL);
	kb_json_s64(js, "generation", group->generation);
	kb_json_s64(js, "state_ms", group->state_ms);
	kb_json_s64(js, "lag_records", lag.records);
	kb_json_s64(js, "held_records", lag.held);
	kb_json_s64(js, "lag_bytes", lag.bytes);
	kb_json_s64(js, "lag_ms", lag.ms);
	kb_json_bool(js, "lag_ms_at_least", lag.at_least);
	kb_json_u64(js, "unread_partitions", lag.unread);
	kb_json_u64(js, "unknown_partitions", lag.unknown);
	if (group->share || kb_group_has_configs(nl, group->name))
		kb_group_configs_json(nl, js, group->name);
	if (group->share)
		kb_queue_json_sums(js, group);
	json_offsets(js, group);
	if (group->share && !hidden)
		kb_queue_json_jobs(js, group, SIZE_MAX);
	if (!hidden)
		json_members(js, group);
	kb_json_object_end(js);
}

/**
 * struct describing - where "describe" reads from and writes to
 * @nl: connection
 * @js: document, with --json
 */
struct describing {
	struct kb_nl nl;
	struct kb_json js;
};

/* one group, or with @name NULL all */
static int describe(const char *name, void *context)
{
	struct describing *to = context;
	struct kb_groups groups;
	size_t i;
	int ret;

	ret = kb_groups_load(&to->nl, name, true, &groups);
	for (i = 0; i < groups.count && !ret; i++) {
		if (groups.list[i].share)
			kb_queue_find_busy_keys(&groups.list[i]);
		if (kb.json)
			json_group(&to->nl, &to->js, &groups.list[i], groups.hidden);
		else
			print_group(&to->nl, &groups.list[i], groups.hidden);
	}
	if (ret)
		ret = kb_nl_refused(&to->nl, ret, name ? kb_group_hint(ret) : NULL,
				    name ? "cannot describe group %s" : "cannot describe the groups", name);
	kb_groups_free(&groups);
	return ret;
}

static int cmd_describe(int argc, char **argv)
{
	bool all = kb_opt_has("all-groups");
	struct describing to;
	int ret;

	if (!argc == !all)
		return kb_usage(all ? "give either --all-groups or the names of groups, not both" :
				      "give the name of a GROUP, or --all-groups");
	if (kb_nl_open(&to.nl))
		return KB_REFUSED;
	kb_json_init(&to.js, stdout, true);
	if (kb.json)
		kb_json_array(&to.js, NULL);
	ret = all ? describe(NULL, &to) : kb_each_arg(argc, argv, describe, &to);
	if (kb.json) {
		kb_json_array_end(&to.js);
		kb_json_finish(&to.js);
	}
	kb_nl_close(&to.nl);
	return ret;
}

/* ---- delete ---- */

/**
 * struct offsets - the partitions that --offsets names
 * @topics: its topics
 * @wanted: a byte for each partition of each topic, not 0 where it is named
 * @count: topics
 */
struct offsets {
	struct kb_group_topic *topics;
	uint8_t **wanted;
	size_t count;
};

/**
 * struct deleting - the state of "group delete"
 * @nl: connection
 * @offsets: the offsets to delete from each group; if empty, the whole group is deleted
 */
struct deleting {
	struct kb_nl nl;
	struct offsets offsets;
};

static int read_offsets(struct offsets *offsets)
{
	const char *text;
	int ret = KB_OK;
	size_t n;

	for (n = 0; (text = kb_opt_nth("offsets", n)) && ret == KB_OK; n++) {
		offsets->topics = kb_realloc(offsets->topics, (n + 1) * sizeof(*offsets->topics));
		offsets->wanted = kb_realloc(offsets->wanted, (n + 1) * sizeof(*offsets->wanted));
		offsets->wanted[n] = kb_alloc(KBROKER_TOPIC_PARTITIONS_MAX);
		offsets->count++;
		ret = kb_group_topic_parse(text, &offsets->topics[n]);
		if (ret == KB_OK)
			ret = kb_parse_partitions("offsets", offsets->topics[n].list, KBROKER_TOPIC_PARTITIONS_MAX,
						  offsets->wanted[n]);
	}
	return ret;
}

static void free_offsets(struct offsets *offsets)
{
	size_t i;

	for (i = 0; i < offsets->count; i++) {
		free(offsets->topics[i].name);
		free(offsets->wanted[i]);
	}
	free(offsets->topics);
	free(offsets->wanted);
}

static bool is_named(const struct kb_group_offset *at, const struct offsets *offsets)
{
	size_t i;

	for (i = 0; i < offsets->count; i++)
		if (!strcmp(at->topic, offsets->topics[i].name) && (at->committed >= 0 || at->queue) &&
		    (!offsets->topics[i].list || offsets->wanted[i][at->partition]))
			return true;
	return false;
}

/* whether "--offsets" needs an entry in a request for the nth offset of @group */
static bool is_deleted(const struct kb_group *group, size_t n, const struct offsets *offsets)
{
	const struct kb_group_offset *at = &group->offsets[n];

	/* In a share group one partition stands for its topic. */
	return !at->untouched && is_named(at, offsets) && !(group->share && n && !strcmp(at->topic, at[-1].topic));
}

static int delete_named(struct deleting *d, const struct kb_group *group, const char *what)
{
	const struct kb_group_offset *at = NULL, *last = NULL;
	struct nl_msg *msg = NULL;
	size_t i, total = 0;
	int ret = KB_OK;

	for (i = 0; i < group->count && ret == KB_OK; i++) {
		if (!is_deleted(group, i, &d->offsets))
			continue;
		at = &group->offsets[i];
		if (!msg)
			msg = kb_group_change_request(&d->nl, KBROKER_CMD_GROUP_OFFSET_DEL, group->name, group->share);
		kb_group_put_offset(msg, at->topic, at->partition, NULL);
		if (++total % KB_GROUP_OFFSETS_STEP)
			continue;
		ret = kb_group_change(&d->nl, msg, what);
		msg = NULL;
		if (ret == KB_OK)
			last = at;
	}
	if (msg)
		ret = kb_group_change(&d->nl, msg, what);
	if (ret != KB_OK && last)
		kb_fail(0, "'kbroker group describe' lists the offsets in this order",
			"the command has deleted the named offsets of group %s up to partition %" PRId32 " of topic %s",
			group->name, last->partition, last->topic);
	return total ? ret : KB_UNCHANGED;
}

static bool names_partitions(const struct offsets *offsets)
{
	size_t i;

	for (i = 0; i < offsets->count; i++)
		if (offsets->topics[i].list)
			return true;
	return false;
}

static bool is_consumed(const struct kb_group *group, const char *topic)
{
	size_t m, i;

	for (m = 0; m < group->shown; m++)
		for (i = 0; i < group->members[m].count; i++)
			if (!strcmp(group->members[m].parts[i].topic, topic))
				return true;
	return false;
}

static int refuse_members(const char *what, const char *name)
{
	return kb_fail(EBUSY, kb_group_hint(-EBUSY), "%s: group %s has members; it can be changed after all have left",
		       what, name);
}

static int check_named(const struct kb_group *group, const struct offsets *offsets, const char *what)
{
	const char *topic = NULL;
	size_t i;

	if (group->share && names_partitions(offsets))
		return kb_fail(EINVAL, "name only the topic, or use 'kbroker group reset-offsets'",
			       "cannot delete offsets of single partitions: %s is a share group", group->name);
	for (i = 0; i < group->count; i++) {
		if (!is_deleted(group, i, offsets) || (topic && !strcmp(topic, group->offsets[i].topic)))
			continue;
		topic = group->offsets[i].topic;
		if (group->share && group->members_count)
			return refuse_members(what, group->name);
		if (is_consumed(group, topic))
			return kb_fail(EBUSY, kb_group_hint(-EBUSY),
				       "%s: it has members that are consuming the topic %s", what, topic);
	}
	if (topic || kb_opt_has("if-exists"))
		return KB_OK;
	return kb_fail(ENOENT, "'kbroker group describe' lists the offsets it has",
		       "%s: it has no committed offsets for these topics or partitions", what);
}

static int handle_offsets(struct deleting *d, const char *name, bool check_only)
{
	char *what = kb_asprintf("cannot delete offsets of group %s", name);
	struct kb_groups groups;
	int ret;

	kb_queue_await_empty(&d->nl, name);
	ret = kb_groups_load(&d->nl, name, true, &groups);
	if (ret == -ENOENT && kb_opt_has("if-exists"))
		ret = check_only ? KB_OK : KB_UNCHANGED;
	else if (ret)
		ret = kb_nl_refused(&d->nl, ret, kb_group_hint(ret), "%s", what);
	else
		ret = check_named(&groups.list[0], &d->offsets, what);
	if (ret == KB_OK && !check_only)
		ret = delete_named(d, &groups.list[0], what);
	kb_groups_free(&groups);
	free(what);
	return ret;
}

static int check_offsets(const char *name, void *context)
{
	return handle_offsets(context, name, true);
}

static int delete_offsets(const char *name, void *context)
{
	return handle_offsets(context, name, false);
}

static bool may_be_gone(struct deleting *d, const char *name)
{
	return kb_opt_has("if-exists") ||
	       (kb_opt_has("configs") && kb_group_has_configs(&d->nl, name));
}

static int check_group(const char *name, void *context)
{
	char *what = kb_asprintf("cannot delete group %s", name);
	struct deleting *d = context;
	bool optional = may_be_gone(d, name);
	struct kb_groups groups;
	int err, ret = KB_OK;

	kb_queue_await_empty(&d->nl, name);
	err = kb_groups_load(&d->nl, name, false, &groups);
	if (err && (err != -ENOENT || !optional))
		ret = kb_nl_refused(&d->nl, err, kb_group_hint(err), "%s", what);
	else if (groups.count && groups.list[0].members_count)
		ret = refuse_members(what, name);
	kb_groups_free(&groups);
	free(what);
	return ret;
}

static int delete_group(const char *name, void *context)
{
	struct deleting *d = context;
	bool optional = may_be_gone(d, name);
	uint32_t op = 0;
	int ret;

	kb_queue_await_empty(&d->nl, name);
	ret = kb_nl_call(&d->nl, kb_group_request(&d->nl, KBROKER_CMD_GROUP_DEL, 0, name), kb_op_take_id, &op);
	if (ret == -ENOENT && optional)
		return kb_opt_has("configs") ? kb_group_configs_remove(&d->nl, name) : KB_UNCHANGED;
	ret = kb_op_result(&d->nl, ret, op, kb_group_hint(ret), "cannot delete group %s", name);
	if (ret == KB_OK && kb_opt_has("configs"))
		ret = kb_group_configs_remove(&d->nl, name);
	else if (ret == KB_OK && kb_group_has_configs(&d->nl, name))
		kb_note("the configs of group %s stay; --configs removes them", name);
	return ret == KB_UNCHANGED ? KB_OK : ret;
}

static int cmd_delete(int argc, char **argv)
{
	bool begun = kb_opt_has("no-wait");
	const struct kb_changes groups = { check_group, delete_group,
		begun ? "started to delete these groups" : "deleted these groups" };
	const struct kb_changes offsets = { check_offsets, delete_offsets,
		begun ? "started to delete the offsets of these groups" :
			"deleted the offsets of these groups" };
	struct deleting d = { 0 };
	int ret = read_offsets(&d.offsets);

	if (ret == KB_OK && kb_opt_has("configs") && (begun || d.offsets.count))
		ret = kb_usage("--configs cannot be combined with --offsets or --no-wait");
	if (ret == KB_OK)
		ret = kb_nl_open(&d.nl);
	if (ret == KB_OK)
		ret = kb_change_each(argc, argv, d.offsets.count ? &offsets : &groups, &d);
	kb_nl_close(&d.nl);
	free_offsets(&d.offsets);
	return ret;
}

const struct kb_cmd kb_cmds_group[] = {
	{ "list", NULL, "list consumer groups and share groups", NULL, cmd_list },
	{ "describe", "[GROUP...]", "show a group's offsets, consumer lag and members",
	  describe_opts, cmd_describe },
	{ "reset-offsets", "GROUP", "reset the offsets of an inactive group",
	  kb_group_reset_opts, kb_group_reset },
	{ "jobs", "GROUP", "list a queue's unfinished jobs without consuming them",
	  kb_group_jobs_opts,
	  kb_group_jobs },
	{ "pause", "GROUP", "pause job delivery for a queue", kb_group_pause_opts, kb_group_pause },
	{ "resume", "GROUP", "resume job delivery for a paused queue",
	  kb_group_pause_opts, kb_group_resume },
	{ "purge", "GROUP", "discard all unfinished jobs in a queue",
	  kb_group_purge_opts, kb_group_purge },
	{ "cancel", "GROUP JOB", "discard one job in a queue", kb_group_job_opts, kb_group_cancel },
	{ "release", "GROUP JOB", "make a held or delayed job available now", kb_group_job_opts, kb_group_release },
	{ "redrive", "GROUP", "retry the dead letters of a share group or a transform",
	  kb_group_redrive_opts,
	  kb_group_redrive },
	{ "delete", "GROUP...", "delete inactive groups, or some of their offsets", delete_opts,
	  cmd_delete },
	{ "alter", "GROUP", "change a group's configs", kb_group_alter_opts, kb_group_alter },
	{ "configs", "[GROUP]",
	  "list group config overrides, or all configs of one group",
	  kb_group_configs_opts, kb_group_configs },
	{ "top", "[GROUP]", "watch consumer lag and throughput, per group or per partition",
	  kb_group_top_opts, kb_group_top },
	{ 0 }
};
