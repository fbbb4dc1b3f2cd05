// SPDX-License-Identifier: GPL-2.0-only
/* The configs of share groups; see group_configs.h. */
#include <errno.h>
#include <string.h>

#include "groups/group_configs.h"
#include "objects.h"

const struct kb_opt kb_group_alter_opts[] = { KB_OPT_CONFIG, KB_OPT_DELETE_CONFIG, KB_OPT_NO_WAIT, { 0 } };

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

static const char *find_cell(const struct kb_nl_msg *msg, int type, const char *name)
{
	struct pair pair;
	size_t i;

	for (i = 0; get_pair(msg, type, i, &pair); i++)
		if (!strcmp(pair.name, name))
			return *pair.value ? pair.value : "\"\"";
	return "-";
}

static struct nl_msg *make_request(struct kb_nl *nl, uint8_t cmd, const char *group)
{
	struct nl_msg *msg = kb_request(nl, cmd, 0);

	kb_put_text(msg, KBROKER_A_GROUP_CONFIG_GROUP, group);
	return msg;
}

static int show_group(struct kb_nl *nl, const char *group, kb_nl_handler show, void *arg)
{
	int ret = kb_nl_call(nl, make_request(nl, KBROKER_CMD_GROUP_CONFIG_GET, group), show, arg);

	return ret ? kb_nl_refused(nl, ret, NULL, "cannot show the configs of group %s", group) : KB_OK;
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

static void write_all(const struct kb_nl_msg *msg, void *arg)
{
	static const struct kb_attr_def effective[] = {
		{ KBROKER_A_GROUP_CONFIG_QUEUE, KB_ATTR_CONFIGS, "as_queue" },
		{ KBROKER_A_GROUP_CONFIG_KAFKA, KB_ATTR_CONFIGS, "as_kafka_group" },
		{ 0 }
	};
	struct kb_json js;

	(void)arg;
	kb_json_init(&js, stdout, true);
	kb_json_object(&js, NULL);
	kb_attrs_json(&js, group_config_attrs, msg);
	kb_attrs_json(&js, effective, msg);
	kb_json_object_end(&js);
	kb_json_finish(&js);
}

static void print_all(const struct kb_nl_msg *msg, void *arg)
{
	static const char *const heads[] = { "CONFIG", "SET", "AS-QUEUE", "AS-KAFKA-GROUP" };
	struct kb_table *tab = kb_table_new(heads, ARRAY_SIZE(heads));
	struct pair pair;
	size_t i;

	(void)arg;
	for (i = 0; get_pair(msg, KBROKER_A_GROUP_CONFIG_QUEUE, i, &pair); i++) {
		kb_table_cell(tab, "%s", pair.name);
		kb_table_cell(tab, "%s", find_cell(msg, KBROKER_A_GROUP_CONFIG_CONFIG, pair.name));
		kb_table_cell(tab, "%s", find_cell(msg, KBROKER_A_GROUP_CONFIG_QUEUE, pair.name));
		kb_table_cell(tab, "%s", find_cell(msg, KBROKER_A_GROUP_CONFIG_KAFKA, pair.name));
	}
	kb_table_print(tab);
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

int kb_group_configs(int argc, char **argv)
{
	static const char *const heads[] = { "GROUP", "CONFIG", "VALUE" };
	static const struct kb_list list = { heads, ARRAY_SIZE(heads), add_rows, .attrs = group_config_attrs,
					     .of_broker = true };
	struct kb_nl nl;
	int ret;

	if (!argc)
		return kb_list_command(KBROKER_CMD_GROUP_CONFIG_GET, &list, "configs of groups");
	ret = check_group(argv[0]) ?: kb_nl_open(&nl);
	if (ret)
		return ret;
	ret = show_group(&nl, argv[0], kb.json ? write_all : print_all, NULL) ?: kb_out_check();
	kb_nl_close(&nl);
	return ret;
}

int kb_group_alter(int argc, char **argv)
{
	const char *hint = NULL;
	struct nl_msg *msg;
	struct kb_nl nl;
	uint32_t op = 0;
	int ret;

	(void)argc;
	if (!kb_opt_has("config") && !kb_opt_has("delete-config"))
		return kb_usage("nothing to change: give --config or --delete-config");
	ret = check_group(argv[0]) ?: kb_check_configs() ?: kb_nl_open(&nl);
	if (ret)
		return ret;
	msg = make_request(&nl, KBROKER_CMD_GROUP_CONFIG_SET, argv[0]);
	kb_put_configs(msg, KBROKER_A_GROUP_CONFIG_CONFIG);
	ret = kb_nl_call(&nl, msg, kb_op_take_id, &op);
	if (ret == -EINVAL && !strcmp(nl.attr, "config"))
		hint = "'kbroker group configs GROUP' lists all configs";
	ret = kb_op_result(&nl, ret, op, hint, "cannot alter group %s", argv[0]);
	kb_nl_close(&nl);
	return ret;
}
