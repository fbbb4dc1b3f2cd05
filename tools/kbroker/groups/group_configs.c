// SPDX-License-Identifier: GPL-2.0-or-later
/* The configs of groups; see group_configs.h. */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "groups/configured.h"
#include "groups/group_configs.h"
#include "groups/queue.h"
#include "groups/retries.h"
#include "kernel/changes.h"
#include "kernel/hold.h"
#include "kernel/objects.h"

const struct kb_opt kb_group_alter_opts[] = {
	KB_OPT_RETRY_FOR,
	KB_OPT_CONFIG,
	KB_OPT_DELETE_CONFIG,
	KB_OPT_NO_WAIT,
	{ 0 }
};

const struct kb_opt kb_group_configs_opts[] = {
	{ "orphans", 0, NULL, "list only the names that have configs, but no group" },
	{ 0 }
};

static const struct kb_attr_def group_config_attrs[] = {
	{ KBROKER_A_GROUP_CONFIG_GROUP, KB_ATTR_FOREIGN, "group" },
	{ KBROKER_A_GROUP_CONFIG_CONFIG, KB_ATTR_CONFIGS, "configs" },
	{ 0 }
};

struct pair {
	const char *name;
	const char *value;
};

/* the @n-th config among the attributes of @type; false past the last */
static bool get_pair(const struct kb_nl_msg *msg, int type, size_t n, struct pair *pair)
{
	struct nlattr *conf[KBROKER_A_CONFIG_MAX + 1], *attr;
	int rem;

	nla_for_each_attr(attr, msg->head, msg->len, rem) {
		if (nla_type(attr) != type || n--)
			continue;
		kb_attrs_parse(conf, KBROKER_A_CONFIG_MAX, attr);
		pair->name = kb_attr_text(conf[KBROKER_A_CONFIG_NAME]);
		pair->value = kb_attr_text(conf[KBROKER_A_CONFIG_VALUE]);
		return true;
	}
	return false;
}

const char *kb_msg_config(const struct kb_nl_msg *msg, int type, const char *name)
{
	struct pair pair;
	size_t i;

	for (i = 0; get_pair(msg, type, i, &pair); i++)
		if (!strcmp(pair.name, name))
			return pair.value;
	return NULL;
}

static const char *find_cell(const struct kb_nl_msg *msg, int type, const char *name)
{
	const char *value = kb_msg_config(msg, type, name);

	if (!value)
		return "-";
	return *value ? value : "\"\"";
}

struct nl_msg *kb_group_config_request(struct kb_nl *nl, uint8_t cmd, const char *group)
{
	struct nl_msg *msg = kb_request(nl, cmd, 0);

	kb_put_text(msg, KBROKER_A_GROUP_CONFIG_GROUP, group);
	return msg;
}

void kb_group_config_put(struct nl_msg *msg, const char *name, const char *value)
{
	struct nlattr *nest = kb_put_nest(msg, KBROKER_A_GROUP_CONFIG_CONFIG);

	kb_put_text(msg, KBROKER_A_CONFIG_NAME, name);
	if (value)
		kb_put_text(msg, KBROKER_A_CONFIG_VALUE, value);
	nla_nest_end(msg, nest);
}

struct wanted_number {
	int type;
	const char *name;
	int64_t value;
};

static void take_number(const struct kb_nl_msg *msg, void *arg)
{
	struct wanted_number *want = arg;
	const char *text = find_cell(msg, want->type, want->name);

	if (strcmp(text, "-"))
		want->value = strcasecmp(text, "true") ? atoll(text) : 1;
}

int64_t kb_group_config_number(struct kb_nl *nl, const char *group, int type, const char *name)
{
	struct wanted_number want = { type, name, -1 };

	kb_nl_call(nl, kb_group_config_request(nl, KBROKER_CMD_GROUP_CONFIG_GET, group), take_number, &want);
	return want.value;
}

static int show_group(struct kb_nl *nl, const char *group, kb_nl_handler show, void *arg)
{
	int ret = kb_nl_call(nl, kb_group_config_request(nl, KBROKER_CMD_GROUP_CONFIG_GET, group), show, arg);

	return ret ? kb_nl_refused(nl, ret, NULL, "cannot show the configs of group %s", group) : KB_OK;
}

static void take_any(const struct kb_nl_msg *msg, void *any)
{
	*(bool *)any = msg->attrs[KBROKER_A_GROUP_CONFIG_CONFIG];
}

bool kb_group_has_configs(struct kb_nl *nl, const char *group)
{
	struct nl_msg *msg = kb_group_config_request(nl, KBROKER_CMD_GROUP_CONFIG_GET, group);
	bool any = false;

	kb_nl_call(nl, msg, take_any, &any);
	return any;
}

struct resets {
	struct nl_msg *request;
	size_t count;
};

static void put_resets(const struct kb_nl_msg *msg, void *arg)
{
	struct resets *resets = arg;
	struct pair pair;

	for (; get_pair(msg, KBROKER_A_GROUP_CONFIG_CONFIG, resets->count, &pair); resets->count++)
		kb_group_config_put(resets->request, pair.name, NULL);
}

int kb_group_configs_remove(struct kb_nl *nl, const char *group)
{
	struct resets resets = { kb_group_config_request(nl, KBROKER_CMD_GROUP_CONFIG_SET, group) };
	int ret = show_group(nl, group, put_resets, &resets);
	uint32_t op = 0;

	if (ret || !resets.count) {
		nlmsg_free(resets.request);
		return ret ?: KB_UNCHANGED;
	}
	ret = kb_nl_call(nl, resets.request, kb_op_take_id, &op);
	return kb_op_result(nl, ret, op, NULL, "group %s is gone, but its configs remain", group);
}

static void print_set(const struct kb_nl_msg *msg, void *arg)
{
	struct pair pair;
	size_t i;

	(void)arg;
	for (i = 0; get_pair(msg, KBROKER_A_GROUP_CONFIG_CONFIG, i, &pair); i++)
		kb_field("config", "%s=%s", pair.name, pair.value);
}

int kb_group_configs_print(struct kb_nl *nl, const char *group)
{
	return show_group(nl, group, print_set, NULL);
}

static void write_set(const struct kb_nl_msg *msg, void *js)
{
	kb_attrs_json(js, kb_attr_def_find(group_config_attrs, KBROKER_A_GROUP_CONFIG_CONFIG), msg);
}

int kb_group_configs_json(struct kb_nl *nl, struct kb_json *js, const char *group)
{
	return show_group(nl, group, write_set, js);
}

/* Return the index of the first partition of the topic that follows the one at @at. */
static size_t next_topic(const struct kb_group *group, size_t at)
{
	const char *topic = group->offsets[at].topic;

	while (at < group->count && !strcmp(group->offsets[at].topic, topic))
		at++;
	return at;
}

/* Return the attribute that has the values of the configs for the topic of @at. */
static int type_in_effect(const struct kb_group_offset *at)
{
	return KB_QUEUE(at->queue, DEFAULTS) & KBROKER_DEFAULTS_QUEUE ?
	       KBROKER_A_GROUP_CONFIG_QUEUE : KBROKER_A_GROUP_CONFIG_KAFKA;
}

static const char *cell_in_effect(const struct kb_nl_msg *msg, const struct kb_group_offset *at, const char *name)
{
	return find_cell(msg, type_in_effect(at), name);
}

/* Add the value that all topics of @group have, or else TOPIC=VALUE for each of them. */
static void add_in_effect(struct kb_table *tab, const struct kb_nl_msg *msg, const struct kb_group *group,
			  const char *name)
{
	const char *first = cell_in_effect(msg, group->offsets, name), *value;
	char *list = NULL, *longer;
	bool same = true;
	size_t at;

	for (at = 0; at < group->count; at = next_topic(group, at)) {
		value = cell_in_effect(msg, &group->offsets[at], name);
		same &= !strcmp(value, first);
		longer = kb_asprintf("%s%s%s=%s", list ?: "", list ? "," : "", group->offsets[at].topic, value);
		free(list);
		list = longer;
	}
	kb_table_cell(tab, "%s", same ? first : list);
	free(list);
}

static void write_in_effect(struct kb_json *js, const struct kb_nl_msg *msg, const struct kb_group *group)
{
	struct pair pair;
	size_t at, i;

	kb_json_object(js, "in_effect");
	for (at = 0; group && at < group->count; at = next_topic(group, at)) {
		kb_json_object(js, group->offsets[at].topic);
		for (i = 0; get_pair(msg, type_in_effect(&group->offsets[at]), i, &pair); i++)
			kb_json_string(js, pair.name, pair.value);
		kb_json_object_end(js);
	}
	kb_json_object_end(js);
}

/* @group is NULL unless it has topics. */
static void write_all(const struct kb_nl_msg *msg, void *group)
{
	static const struct kb_attr_def effective[] = {
		{ KBROKER_A_GROUP_CONFIG_QUEUE, KB_ATTR_CONFIGS, "as_queue" },
		{ KBROKER_A_GROUP_CONFIG_KAFKA, KB_ATTR_CONFIGS, "as_kafka_group" },
		{ 0 }
	};
	struct kb_json js;

	kb_json_init(&js, stdout, true);
	kb_json_object(&js, NULL);
	kb_attrs_json(&js, group_config_attrs, msg);
	kb_attrs_json(&js, effective, msg);
	write_in_effect(&js, msg, group);
	kb_json_object_end(&js);
	kb_json_finish(&js);
}

static void print_all(const struct kb_nl_msg *msg, void *group)
{
	static const char *const heads[] = { "CONFIG", "SET", "AS-QUEUE", "AS-KAFKA-GROUP", "IN-EFFECT" };
	struct kb_table *tab = kb_table_new(heads, ARRAY_SIZE(heads) - !group);
	struct pair pair;
	size_t i;

	for (i = 0; get_pair(msg, KBROKER_A_GROUP_CONFIG_QUEUE, i, &pair); i++) {
		kb_table_cell(tab, "%s", pair.name);
		kb_table_cell(tab, "%s", find_cell(msg, KBROKER_A_GROUP_CONFIG_CONFIG, pair.name));
		kb_table_cell(tab, "%s", find_cell(msg, KBROKER_A_GROUP_CONFIG_QUEUE, pair.name));
		kb_table_cell(tab, "%s", find_cell(msg, KBROKER_A_GROUP_CONFIG_KAFKA, pair.name));
		if (group)
			add_in_effect(tab, msg, group, pair.name);
	}
	kb_table_print(tab);
}

static int show_all(struct kb_nl *nl, const char *name)
{
	struct kb_group *group = NULL;
	struct kb_groups groups;
	int ret = kb_groups_load(nl, name, false, &groups);

	if (!ret) {
		groups.hidden = true;	/* spares the request for the jobs, which only root may see */
		ret = kb_queues_load(nl, name, &groups);
		group = ret ? NULL : kb_group_find(&groups, name);
	}
	/* The configs exist without the group, and do not depend on its coordinator. */
	if (ret && ret != -ENOENT)
		kb_warn_hint("run the command again when 'kbroker group describe' shows the group",
			     "cannot tell which values are in effect for group %s: %s", name,
			     kb_errno_cause(ret));
	if (group && (!group->count || KB_QUEUE(group->offsets->queue, DEFAULTS) < 0))
		group = NULL;
	ret = show_group(nl, name, kb.json ? write_all : print_all, group);
	kb_groups_free(&groups);
	return ret;
}

static void add_rows(struct kb_table *tab, const struct kb_nl_msg *msg)
{
	struct pair pair;
	size_t i;

	for (i = 0; get_pair(msg, KBROKER_A_GROUP_CONFIG_CONFIG, i, &pair); i++) {
		kb_table_cell(tab, "%s", kb_attr_text(msg->attrs[KBROKER_A_GROUP_CONFIG_GROUP]));
		kb_table_cell(tab, "%s", pair.name);
		kb_table_cell(tab, "%s", pair.value);
	}
}

static int check_group(const char *group)
{
	if (*group && strlen(group) <= KBROKER_GROUP_NAME_MAX)
		return KB_OK;
	return kb_usage("the name of a group must have 1 to %d bytes", KBROKER_GROUP_NAME_MAX);
}

static void print_names(char **names, size_t count)
{
	struct kb_json js;
	size_t i;

	if (!kb.json) {
		for (i = 0; i < count; i++)
			puts(kb_disarm(names[i]));
		return;
	}
	kb_json_init(&js, stdout, true);
	kb_json_array(&js, NULL);
	for (i = 0; i < count; i++)
		kb_json_name(&js, NULL, names[i]);
	kb_json_array_end(&js);
	kb_json_finish(&js);
}

static int list_orphans(void)
{
	struct kb_configured all;
	size_t i, count = 0;
	struct kb_nl nl;
	char **names;
	int ret = kb_nl_open(&nl);

	if (ret)
		return ret;
	ret = kb_configured_load(&nl, &all);
	names = kb_alloc((all.count + 1) * sizeof(*names));
	for (i = 0; i < all.count && ret >= 0; i++) {
		ret = kb_group_is_gone(&nl, all.list[i].name);
		if (ret > 0)
			names[count++] = all.list[i].name;
	}
	if (ret < 0) {
		ret = kb_nl_refused(&nl, ret, NULL, "cannot tell which groups exist");
	} else {
		print_names(names, count);
		ret = kb_out_check();
	}
	free(names);
	kb_configured_free(&all);
	kb_nl_close(&nl);
	return ret;
}

int kb_group_configs(int argc, char **argv)
{
	static const char *const heads[] = { "GROUP", "CONFIG", "VALUE" };
	static const struct kb_list list = { heads, ARRAY_SIZE(heads), add_rows, .attrs = group_config_attrs,
					     .of_broker = true };
	struct kb_nl nl;
	int ret;

	if (kb_opt_has("orphans"))
		return argc ? kb_usage("--orphans takes no group") : list_orphans();
	if (!argc)
		return kb_list_command(KBROKER_CMD_GROUP_CONFIG_GET, &list, "configs of groups");
	ret = check_group(argv[0]) ?: kb_nl_open(&nl);
	if (ret)
		return ret;
	ret = show_all(&nl, argv[0]) ?: kb_out_check();
	kb_nl_close(&nl);
	return ret;
}

static void warn_of_backoff(struct kb_nl *nl, const char *group)
{
	int64_t first = kb_group_config_number(nl, group, KBROKER_A_GROUP_CONFIG_CONFIG, "share.retry.backoff.ms");
	int64_t most = kb_group_config_number(nl, group, KBROKER_A_GROUP_CONFIG_QUEUE, "share.retry.backoff.max.ms");

	if (most >= 0 && first > most)
		kb_warn_hint("raise share.retry.backoff.max.ms, or let --retry-for set both",
			     "share.retry.backoff.ms is %" PRId64
			     ", but share.retry.backoff.max.ms limits each backoff to %" PRId64 " ms",
			     first, most);
}

/* Configs named consumer.* are for the consumer group protocol, and all others for share groups. */
static void warn_of_kind(const struct kb_nl_msg *msg, void *arg)
{
	const struct kb_group *group = arg;
	struct pair pair;
	bool consumers;
	size_t i;

	for (i = 0; get_pair(msg, KBROKER_A_GROUP_CONFIG_CONFIG, i, &pair); i++) {
		consumers = !strncmp(pair.name, "consumer.", strlen("consumer."));
		if (strcmp(group->kind, consumers ? "consumer" : "share"))
			kb_warn_hint("remove it with --delete-config, unless the members will change their protocol",
				     "%s has no effect on a %s group: it is for %s", pair.name,
				     group->kind,
				     consumers ? "group.protocol=consumer" : "share groups");
	}
}

/* A mistyped name would leave the real group without the configs, unnoticed. */
static void tell_of_group(struct kb_nl *nl, const char *name, int64_t retry_ms)
{
	struct kb_groups groups;
	int err = kb_groups_load(nl, name, false, &groups);
	struct kb_group *group = err ? NULL : kb_group_find(&groups, name);
	size_t i;

	if (err == -ENOENT)
		kb_remark("group %s does not exist yet; the configs apply once it does", name);
	if (group && group->members_count)
		show_group(nl, name, warn_of_kind, group);
	group = NULL;
	groups.hidden = true;
	if (!err && retry_ms && !kb_queues_load(nl, name, &groups))
		group = kb_group_find(&groups, name);
	for (i = 0; group && i < group->count; i++)
		if (!i || strcmp(group->offsets[i - 1].topic, group->offsets[i].topic))
			kb_retention_warn_wait(nl, group->offsets[i].topic, name, "--retry-for", retry_ms);
	kb_groups_free(&groups);
}

int kb_group_alter(int argc, char **argv)
{
	const char *hint = NULL;
	int64_t retry_ms = 0;
	struct nl_msg *msg;
	struct kb_nl nl;
	uint32_t op = 0;
	int ret;

	(void)argc;
	if (!kb_opt_has("config") && !kb_opt_has("delete-config") && !kb_opt_has("retry-for"))
		return kb_usage("nothing to change: give --config or --delete-config, or --retry-for");
	ret = check_group(argv[0]) ?: kb_check_configs() ?: kb_retry_for_read(&retry_ms) ?: kb_nl_open(&nl);
	if (ret)
		return ret;
	msg = kb_group_config_request(&nl, KBROKER_CMD_GROUP_CONFIG_SET, argv[0]);
	kb_put_configs(msg, KBROKER_A_GROUP_CONFIG_CONFIG);
	if (retry_ms && kb_retry_for_put(&nl, msg, retry_ms)) {
		nlmsg_free(msg);
		kb_nl_close(&nl);
		return KB_REFUSED;
	}
	ret = kb_nl_call(&nl, msg, kb_op_take_id, &op);
	if (ret == -EINVAL && !strcmp(nl.attr, "config"))
		hint = "'kbroker group configs GROUP' lists all configs";
	ret = kb_op_result(&nl, ret, op, hint, "cannot alter group %s", argv[0]);
	kb_configured_warn(&nl);
	if (ret == KB_OK && !kb_opt_has("no-wait")) {
		warn_of_backoff(&nl, argv[0]);
		if (retry_ms || kb_opt_has("config"))
			tell_of_group(&nl, argv[0], retry_ms);
	}
	kb_nl_close(&nl);
	return ret;
}
