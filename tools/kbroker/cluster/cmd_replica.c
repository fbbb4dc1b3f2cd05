// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * "kbroker replica": leaders and replicas of the cluster's partitions, as this
 * broker knows them. "set" changes by hand what kbrokerd maintains, for tests and
 * for repairs.
 */
#include <endian.h>
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "cluster/replica.h"
#include "kbroker.h"
#include "kernel/objects.h"

static const struct kb_opt set_opts[] = {
	{ "leader", 0, "ID", "the leader's node.id, -1 for none (required)" },
	{ "leader-epoch", 0, "N",
	  "the leader epoch, which increases with each new leader (required)" },
	{ "partition-epoch", 0, "N",
	  "the partition epoch, which increases with each change (required)" },
	{ "replicas", 0, "ID,...", "the brokers with a replica, the preferred leader first (required)" },
	{ "isr", 0, "ID,...", "the in-sync replicas (default: all)" },
	{ "elr", 0, "ID,...", "eligible leader replicas: not in sync, but with all committed records" },
	{ "id", 0, "UUID", "the topic's id (default: that of the topic with this name)" },
	KB_OPT_NO_WAIT,
	{ 0 }
};

/* ---- list ---- */

static void open_follower(const struct nlattr *nest, struct nlattr **attrs)
{
	kb_attrs_parse(attrs, KBROKER_A_FOLLOWER_MAX, nest);
}

/* "2@150 3@148": id and log end of each follower that fetches from here */
static char *followers_text(const struct kb_nl_msg *msg)
{
	struct nlattr *of[KBROKER_A_FOLLOWER_MAX + 1], *attr;
	char *text = NULL, *longer;
	int rem;

	nla_for_each_attr(attr, msg->head, msg->len, rem) {
		if (nla_type(attr) != KBROKER_A_REPLICA_FOLLOWER)
			continue;
		open_follower(attr, of);
		longer = kb_asprintf("%s%s%" PRId32 "@%" PRId64, text ? text : "", text ? " " : "",
				     kb_attr_s32(of[KBROKER_A_FOLLOWER_ID]),
				     kb_attr_s64(of[KBROKER_A_FOLLOWER_LOG_END]));
		free(text);
		text = longer;
	}
	return text ? text : kb_strdup("-");
}

static void replica_row(struct kb_table *tab, const struct kb_nl_msg *msg)
{
	bool known = msg->attrs[KBROKER_A_REPLICA_LEADER];
	char ids[KB_IDS_TEXT], *followers;

	kb_table_cell(tab, "%s", kb_attr_text(msg->attrs[KBROKER_A_REPLICA_TOPIC]));
	kb_table_cell(tab, "%" PRIu32, kb_attr_u32(msg->attrs[KBROKER_A_REPLICA_PARTITION]));
	kb_table_cell(tab, "%s", kb_attr_word(kb_replica_attrs, msg, KBROKER_A_REPLICA_ROLE));
	if (known) {
		kb_table_cell(tab, "%" PRId32, kb_attr_s32(msg->attrs[KBROKER_A_REPLICA_LEADER]));
		kb_table_cell(tab, "%" PRId32, kb_attr_s32(msg->attrs[KBROKER_A_REPLICA_LEADER_EPOCH]));
		kb_table_cell(tab, "%" PRId32, kb_attr_s32(msg->attrs[KBROKER_A_REPLICA_PARTITION_EPOCH]));
	} else {
		kb_table_cell(tab, "?");
		kb_table_cell(tab, "?");
		kb_table_cell(tab, "?");
	}
	kb_table_cell(tab, "%s", kb_ids_attr_text(msg->attrs[KBROKER_A_REPLICA_REPLICAS], ids));
	kb_table_cell(tab, "%s", kb_ids_attr_text(msg->attrs[KBROKER_A_REPLICA_ISR], ids));
	kb_table_cell(tab, "%s", kb_ids_attr_text(msg->attrs[KBROKER_A_REPLICA_ELR], ids));
	followers = followers_text(msg);
	kb_table_cell(tab, "%s", followers);
	free(followers);
}

static void replica_json(struct kb_json *js, const struct kb_nl_msg *msg)
{
	struct nlattr *of[KBROKER_A_FOLLOWER_MAX + 1], *attr;
	int rem;

	kb_attrs_json(js, kb_replica_attrs, msg);
	kb_json_array(js, "followers");
	nla_for_each_attr(attr, msg->head, msg->len, rem) {
		if (nla_type(attr) != KBROKER_A_REPLICA_FOLLOWER)
			continue;
		open_follower(attr, of);
		kb_json_object(js, NULL);
		kb_json_s64(js, "id", kb_attr_s32(of[KBROKER_A_FOLLOWER_ID]));
		kb_json_bool(js, "in_sync", kb_attr_u8(of[KBROKER_A_FOLLOWER_IN_SYNC]));
		kb_json_s64(js, "log_end", kb_attr_s64(of[KBROKER_A_FOLLOWER_LOG_END]));
		kb_json_s64(js, "synced_end", kb_attr_s64(of[KBROKER_A_FOLLOWER_SYNCED_END]));
		kb_json_u64(js, "caught_up_ms", kb_attr_u64(of[KBROKER_A_FOLLOWER_CAUGHT_UP_MS]));
		kb_json_object_end(js);
	}
	kb_json_array_end(js);
}

static int cmd_list(int argc, char **argv)
{
	static const char *const heads[] = { "TOPIC", ">PARTITION", "ROLE", ">LEADER", ">LEADER-EPOCH",
		">PARTITION-EPOCH", "REPLICAS", "ISR", "ELR", "FOLLOWERS" };
	static const struct kb_list replicas = { heads, ARRAY_SIZE(heads), replica_row, replica_json,
		kb_replica_attrs, .of_broker = true };
	struct kb_place place = { .partition = -1 };
	struct kb_nl nl;
	int ret = argc ? kb_place_parse(argv[0], &place) : KB_OK;

	if (ret != KB_OK)
		return ret;
	if (kb_nl_open(&nl))
		return KB_REFUSED;
	ret = kb_list_print(&nl, kb_replica_request(&nl, argc ? place.topic : NULL, place.partition),
			    &replicas);
	ret = ret ? kb_nl_refused(&nl, ret, ret == -ENOENT ? "'kbroker partition list' lists the partitions" :
				  NULL, "cannot list the replicas") : kb_out_check();
	kb_nl_close(&nl);
	return ret;
}

/* ---- set ---- */

struct wanted {
	struct kb_place place;
	int64_t leader;
	int64_t leader_epoch;
	int64_t partition_epoch;
	struct kb_ids replicas;
	struct kb_ids isr;
	struct kb_ids elr;
	unsigned char id[16];
};

static int read_wanted(const char *text, struct wanted *w)
{
	static const char *const needed[] = { "leader", "leader-epoch", "partition-epoch", "replicas" };
	const char *isr = kb_opt_get("isr"), *elr = kb_opt_get("elr");
	size_t i;
	int ret = kb_place_parse(text, &w->place);

	if (ret == KB_OK && w->place.partition < 0)
		ret = kb_usage("'%s' is not TOPIC/PARTITION", text);
	for (i = 0; ret == KB_OK && i < ARRAY_SIZE(needed); i++)
		if (!kb_opt_has(needed[i]))
			ret = kb_usage("--%s is missing", needed[i]);
	if (ret == KB_OK)
		ret = kb_opt_s64("leader", -1, KBROKER_ID_MAX, &w->leader);
	if (ret == KB_OK)
		ret = kb_opt_s64("leader-epoch", 0, INT32_MAX, &w->leader_epoch);
	if (ret == KB_OK)
		ret = kb_opt_s64("partition-epoch", 0, INT32_MAX, &w->partition_epoch);
	if (ret == KB_OK)
		ret = kb_ids_parse("--replicas", kb_opt_get("replicas"), &w->replicas);
	w->isr = w->replicas;
	if (ret == KB_OK && isr)
		ret = kb_ids_parse("--isr", isr, &w->isr);
	if (ret == KB_OK && elr)
		ret = kb_ids_parse("--elr", elr, &w->elr);
	return ret == KB_OK ? kb_opt_uuid("id", w->id) : ret;
}

static void take_topic_id(const struct kb_nl_msg *msg, void *arg)
{
	const struct nlattr *id = msg->attrs[KBROKER_A_TOPIC_ID];

	if (id && nla_len((struct nlattr *)id) == 16)
		memcpy(arg, nla_data((struct nlattr *)id), 16);
}

static int find_topic_id(struct kb_nl *nl, struct wanted *w)
{
	struct nl_msg *msg;

	if (kb_opt_has("id"))
		return 0;
	msg = kb_request(nl, KBROKER_CMD_TOPIC_GET, 0);
	kb_put_text(msg, KBROKER_A_TOPIC_NAME, w->place.topic);
	return kb_nl_call(nl, msg, take_topic_id, w->id);
}

static void put_ids(struct nl_msg *msg, int type, const struct kb_ids *ids)
{
	uint32_t wire[KBROKER_REPLICAS_MAX];
	size_t i;

	for (i = 0; i < ids->count; i++)
		wire[i] = htobe32((uint32_t)ids->id[i]);
	kb_put_bytes(msg, type, wire, ids->count * sizeof(*wire));
}

static struct nl_msg *set_request(struct kb_nl *nl, const struct wanted *w)
{
	struct nl_msg *msg = kb_request(nl, KBROKER_CMD_REPLICA_SET, 0);
	struct nlattr *nest = kb_put_nest(msg, KBROKER_A_REPLICA_LIST_REPLICA);

	kb_put_text(msg, KBROKER_A_REPLICA_ITEM_TOPIC, w->place.topic);
	kb_put_bytes(msg, KBROKER_A_REPLICA_ITEM_TOPIC_ID, w->id, sizeof(w->id));
	kb_put_u32(msg, KBROKER_A_REPLICA_ITEM_PARTITION, (uint32_t)w->place.partition);
	kb_put_u32(msg, KBROKER_A_REPLICA_ITEM_LEADER, (uint32_t)w->leader);
	kb_put_u32(msg, KBROKER_A_REPLICA_ITEM_LEADER_EPOCH, (uint32_t)w->leader_epoch);
	kb_put_u32(msg, KBROKER_A_REPLICA_ITEM_PARTITION_EPOCH, (uint32_t)w->partition_epoch);
	put_ids(msg, KBROKER_A_REPLICA_ITEM_REPLICAS, &w->replicas);
	put_ids(msg, KBROKER_A_REPLICA_ITEM_ISR, &w->isr);
	put_ids(msg, KBROKER_A_REPLICA_ITEM_ELR, &w->elr);
	nla_nest_end(msg, nest);
	return msg;
}

static int cmd_set(int argc, char **argv)
{
	struct wanted w = { 0 };
	uint32_t op = 0;
	struct kb_nl nl;
	int ret;

	(void)argc;
	ret = read_wanted(argv[0], &w);
	if (ret != KB_OK)
		return ret;
	if (kb_nl_open(&nl))
		return KB_REFUSED;
	ret = find_topic_id(&nl, &w);
	if (!ret)
		ret = kb_nl_call(&nl, set_request(&nl, &w), kb_op_take_id, &op);
	ret = kb_op_result(&nl, ret, op, NULL, "cannot set the replicas of %s", argv[0]);
	kb_nl_close(&nl);
	return ret;
}

const struct kb_cmd kb_cmds_replica[] = {
	{ "list", "[TOPIC[/PARTITION]]",
	  "list leaders and in-sync replicas (ISR), as this broker sees them", NULL,
	  cmd_list },
	{ "set", "TOPIC/PARTITION", "set leader and replicas of a partition on this broker", set_opts, cmd_set },
	{ 0 }
};
