// SPDX-License-Identifier: GPL-2.0-or-later
/* "kbroker cluster reassign" and "elect": move partitions to other brokers, and elect leaders. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "cluster/commands.h"
#include "cluster/replica.h"
#include "cluster/setup.h"
#include "kernel/changes.h"
#include "kernel/device.h"
#include "kernel/objects.h"
#include "node/daemon.h"

const struct kb_opt kb_cluster_reassign_opts[] = {
	{ "replicas", 'r', "LIST", "brokers for the replicas, the preferred leader first (required)" },
	{ "all-partitions", 0, NULL, "the arguments are topics: move all partitions, with each broker first in turn" },
	KB_OPT_DAEMON_DIR,
	{ 0 }
};

const struct kb_opt kb_cluster_elect_opts[] = {
	{ "unclean", 0, NULL,
	  "if no eligible replica is left, elect an out-of-sync one; this can lose records" },
	{ "all", 0, NULL, "with --unclean: in every partition that has no leader" },
	KB_OPT_DAEMON_DIR,
	{ 0 }
};

static void put_partition(struct kbd_buf *buf, const struct kb_place *place, const struct kbd_set *replicas)
{
	size_t nest = kbd_nest(buf, KBD_A_REPLICA);

	kbd_put_text(buf, KBROKER_A_REPLICA_TOPIC, place->topic);
	kbd_put_u32(buf, KBROKER_A_REPLICA_PARTITION, (uint32_t)place->partition);
	if (replicas)
		kbd_put_set(buf, KBROKER_A_REPLICA_REPLICAS, replicas);
	kbd_nest_end(buf, nest);
}

static int read_place(const char *text, struct kb_place *place)
{
	int ret = kb_place_parse(text, place);

	return ret == KB_OK && place->partition < 0 ? kb_usage("'%s' is not TOPIC/PARTITION", text) : ret;
}

static int read_replicas(struct kbd_set *set)
{
	const char *text = kb_opt_get("replicas");
	struct kb_ids ids;
	size_t i;

	set->count = 0;
	if (!text || !text[0])
		return kb_usage("--replicas is missing: list the brokers for the replicas, like 1,2,3");
	if (kb_ids_parse("--replicas", text, &ids))
		return KB_USAGE;
	for (i = 0; i < ids.count; i++)
		kbd_set_add(set, ids.id[i]);
	return KB_OK;
}

static int ask(struct kbd_buf *buf, const char *what)
{
	struct kb_answer answer;
	int ret = kb_daemon_ask(buf, &answer, what);

	if (ret == KB_OK)
		kb_answer_free(&answer);
	return ret;
}

static int move(const struct kb_place *place, const struct kbd_set *replicas)
{
	char *what = kb_asprintf("cannot reassign %s/%d", place->topic, (int)place->partition);
	struct kbd_buf buf = { 0 };
	int ret;

	kbd_begin(&buf, KBD_REASSIGN);
	put_partition(&buf, place, replicas);
	ret = ask(&buf, what);
	free(what);
	return ret;
}

static int reassign(const char *arg, void *replicas)
{
	struct kb_place place;
	int ret = read_place(arg, &place);

	return ret == KB_OK ? move(&place, replicas) : ret;
}

static void take_partitions(const struct kb_nl_msg *msg, void *partitions)
{
	*(uint32_t *)partitions = kb_attr_u32(msg->attrs[KBROKER_A_TOPIC_PARTITIONS]);
}

/* @verb: what cannot be done if there is no such topic */
static int count_partitions(const char *verb, const char *topic, uint32_t *partitions)
{
	struct nl_msg *msg;
	struct kb_nl nl;
	int ret;

	if (kb_nl_open(&nl))
		return KB_REFUSED;
	msg = kb_request(&nl, KBROKER_CMD_TOPIC_GET, 0);
	kb_put_text(msg, KBROKER_A_TOPIC_NAME, topic);
	ret = kb_nl_call(&nl, msg, take_partitions, partitions);
	ret = ret ? kb_nl_refused(&nl, ret, NULL, "cannot %s topic %s", verb, topic) : KB_OK;
	kb_nl_close(&nl);
	return ret;
}

/* Without a broker on this node, only the controller knows the partitions. */
static int check_partition(const char *verb, const char *arg)
{
	struct kb_running running;
	uint32_t partitions = 0;
	struct kb_place place;
	int ret = read_place(arg, &place);

	if (ret != KB_OK)
		return ret;
	kb_running_get(kb_broker_name(), &running);
	if (!running.found || !running.member)
		return KB_OK;
	ret = count_partitions(verb, place.topic, &partitions);
	if (ret == KB_OK && place.partition >= partitions)
		return kb_fail(ENOENT, "'kbroker topic describe TOPIC' lists the partitions",
			       "cannot %s %s: the topic has no such partition", verb, arg);
	return ret;
}

static int check_reassign(const char *arg, void *context)
{
	(void)context;
	return check_partition("reassign", arg);
}

static int read_topic(const char *arg, struct kb_place *place, uint32_t *partitions)
{
	int ret = kb_place_parse(arg, place);

	if (ret == KB_OK && place->partition >= 0)
		return kb_usage("--all-partitions takes topics, not '%s'", arg);
	return ret ?: count_partitions("reassign", place->topic, partitions);
}

static int check_topic(const char *arg, void *context)
{
	struct kb_place place;
	uint32_t partitions;

	(void)context;
	return read_topic(arg, &place, &partitions);
}

/* The brokers take turns as the preferred leader. */
static int reassign_topic(const char *arg, void *context)
{
	const struct kbd_set *replicas = context;
	struct kbd_set turned = *replicas;
	uint32_t partitions = 0, i;
	struct kb_place place;
	int ret = read_topic(arg, &place, &partitions);

	for (place.partition = 0; ret == KB_OK && place.partition < partitions; place.partition++) {
		for (i = 0; i < replicas->count; i++)
			turned.id[i] = replicas->id[(place.partition + i) % replicas->count];
		ret = move(&place, &turned);
		if (ret != KB_OK && place.partition)
			kb_fail(0, NULL,
				"the command has started to move partitions 0 to %d of topic %s",
				(int)place.partition - 1, place.topic);
	}
	return ret;
}

int kb_cluster_reassign(int argc, char **argv)
{
	static const struct kb_changes partitions = { check_reassign, reassign,
						      "started to move these partitions" };
	static const struct kb_changes topics = { check_topic, reassign_topic,
						  "started to move these topics" };
	struct kbd_set replicas;
	int ret = read_replicas(&replicas);

	if (ret != KB_OK)
		return ret;
	ret = kb_change_each(argc, argv, kb_opt_has("all-partitions") ? &topics : &partitions, &replicas);
	if (ret == KB_OK)
		kb_remark("the move has started; "
			  "'kbroker cluster status' lists the partitions until it has finished");
	return ret;
}

/* @arg: TOPIC/PARTITION, NULL for all partitions */
static int elect(const char *arg, void *context)
{
	struct kbd_buf buf = { 0 };
	struct kb_place place;
	char *what;
	int ret;

	(void)context;
	if (arg && read_place(arg, &place))
		return KB_USAGE;
	kbd_begin(&buf, KBD_ELECT);
	if (kb_opt_has("unclean"))
		kbd_put_u8(&buf, KBD_A_UNCLEAN, 1);
	if (arg)
		put_partition(&buf, &place, NULL);
	what = arg ? kb_asprintf("cannot elect a leader for %s", arg) : kb_strdup("cannot elect leaders");
	ret = ask(&buf, what);
	free(what);
	return ret;
}

static int check_elect(const char *arg, void *context)
{
	(void)context;
	return check_partition("elect a leader for", arg);
}

/* In an outage, a partition that cannot get a leader must not keep the others without one. */
static const struct kb_changes elections = {
	check_elect, elect, "elected the leaders of these partitions", .goes_on = true
};

struct leaderless {
	int count;
	char **name;
};

static void take_leaderless(const struct kb_nl_msg *msg, void *arg)
{
	struct leaderless *all = arg;

	if ((int32_t)kb_attr_u32(msg->attrs[KBROKER_A_REPLICA_LEADER]) >= 0)
		return;
	all->name = kb_realloc(all->name, (all->count + 1) * sizeof(*all->name));
	all->name[all->count++] = kb_asprintf("%s/%u",
					      kb_attr_text(msg->attrs[KBROKER_A_REPLICA_TOPIC]),
					      kb_attr_u32(msg->attrs[KBROKER_A_REPLICA_PARTITION]));
}

static int elect_leaderless(void)
{
	struct leaderless all = { 0 };
	struct kb_running running;
	struct kbd_buf buf = { 0 };
	int ret;

	/* Without a controller, the broker's list may be empty or out of date. */
	kbd_begin(&buf, KBD_STATUS);
	ret = ask(&buf, "cannot elect leaders");
	if (ret != KB_OK)
		return ret;
	kb_running_get(kb_broker_name(), &running);
	if (!running.found || running.state != KBROKER_CLUSTER_STATE_ACTIVE ||
	    !kb_replicas_each(take_leaderless, &all))
		ret = kb_fail(ENODEV, "run this on a node whose broker is active",
			      "cannot elect leaders: this node has no metadata for the partitions");
	else if (all.count)
		ret = kb_change_each(all.count, all.name, &elections, NULL);
	if (ret == KB_OK)
		kb_remark("elected a leader for %d partition%s", all.count,
			  all.count == 1 ? "" : "s");
	while (all.count)
		free(all.name[--all.count]);
	free(all.name);
	return ret;
}

int kb_cluster_elect(int argc, char **argv)
{
	if (!kb_opt_has("all"))
		return argc ? kb_change_each(argc, argv, &elections, NULL) : elect(NULL, NULL);
	if (argc)
		return kb_usage("give either --all or partitions");
	return kb_opt_has("unclean") ? elect_leaderless() : elect(NULL, NULL);
}
