// SPDX-License-Identifier: GPL-2.0-or-later
/* "kbroker cluster maintenance": prepare a node for being down, and say which partitions need it. */
#include <errno.h>

#include "cluster/commands.h"
#include "cluster/goal.h"
#include "cluster/handover.h"

#define POLL_MS		200
/* The command gives up if no leadership has moved for this time. */
#define PATIENCE_MS	60000

const struct kb_opt kb_cluster_maintenance_opts[] = {
	{ "id", 0, "N", "the node (default: this one)" },
	{ "dry-run", 0, NULL, "only warn about partitions that depend on the node" },
	{ "no-wait", 0, NULL, "do not wait until its partitions have new leaders" },
	KB_OPT_DAEMON_DIR,
	{ 0 }
};

/**
 * struct affected - some partitions
 * @count: how many
 * @first: one of them, as TOPIC/PARTITION
 */
struct affected {
	unsigned int count;
	char first[KBROKER_TOPIC_NAME_MAX + 16];
};

/**
 * struct impact - the partitions that depend on a node
 * @id: its node.id
 * @outlook: the controller's view, while the partitions are counted
 * @leads: partitions that it leads, according to the controller or this node's broker, whichever knows of more
 * @known: this node's broker has listed the partitions; otherwise the rest is zero
 * @keeps: partitions that it leads, and that no other broker can take
 * @unavailable: partitions without another replica in sync
 * @read_only: other partitions with too few replicas in sync without it
 */
struct impact {
	int32_t id;
	struct kb_outlook outlook;
	unsigned int leads;
	bool known;
	unsigned int keeps;
	struct affected unavailable;
	struct affected read_only;
};

static void add_affected(struct affected *set, const struct kb_nl_msg *msg)
{
	if (!set->count++)
		snprintf(set->first, sizeof(set->first), "%s/%u", kb_attr_text(msg->attrs[KBROKER_A_REPLICA_TOPIC]),
			 kb_attr_u32(msg->attrs[KBROKER_A_REPLICA_PARTITION]));
}

/* Another node in maintenance may go down at any time, and a sick one takes nothing over. */
static bool stays_up(const struct kb_outlook *outlook, int32_t id)
{
	struct kbd_attr node[KBD_NODE_END];

	return kb_outlook_node(outlook, (uint32_t)id, node) && !node[KBD_NODE_SILENT].data &&
	       !(kbd_u32(&node[KBD_NODE_FLAGS]) & (KBD_NODE_IS_MAINTAINED | KBD_NODE_IS_SICK));
}

static void take_replica(const struct kb_nl_msg *msg, void *arg)
{
	struct impact *impact = arg;
	bool leads = kb_attr_s32(msg->attrs[KBROKER_A_REPLICA_LEADER]) == impact->id, in_sync = false;
	size_t others = 0, i;
	struct kb_ids isr;

	if (!msg->attrs[KBROKER_A_REPLICA_ISR])
		return;
	kb_ids_read(msg->attrs[KBROKER_A_REPLICA_ISR], &isr);
	for (i = 0; i < isr.count; i++) {
		if (isr.id[i] == impact->id)
			in_sync = true;
		else
			others += stays_up(&impact->outlook, isr.id[i]);
	}
	if (!in_sync)
		return;
	impact->leads += leads;
	impact->keeps += leads && !others;
	if (!others)
		add_affected(&impact->unavailable, msg);
	else if (others < kb_attr_u32(msg->attrs[KBROKER_A_REPLICA_MIN_INSYNC_REPLICAS]))
		add_affected(&impact->read_only, msg);
}

static int measure(uint32_t id, struct impact *impact)
{
	struct kbd_attr node[KBD_NODE_END];
	int ret;

	*impact = (struct impact){ .id = (int32_t)id };
	ret = kb_outlook_get(&impact->outlook, "cannot list the partitions that the node leads");
	if (ret == KB_OK && !kb_outlook_node(&impact->outlook, id, node))
		ret = kb_fail(ENOENT, "'kbroker cluster status' lists the brokers", "broker %u does not exist", id);
	if (ret == KB_OK) {
		impact->known = kb_replicas_each(take_replica, impact);
		if (kbd_u32(&node[KBD_NODE_LEADERS]) > impact->leads)
			impact->leads = kbd_u32(&node[KBD_NODE_LEADERS]);
	}
	kb_outlook_free(&impact->outlook);
	return ret;
}

static int await_handover(uint32_t id, struct impact *impact)
{
	int64_t moved_ms = kb_mono_ms();
	struct kb_progress bar;
	int ret = KB_OK;

	kb_signals_catch();
	kb_progress_start(&bar, "moving leaders");
	while (ret == KB_OK && impact->leads > impact->keeps && kb_mono_ms() - moved_ms < PATIENCE_MS &&
	       !kb_poll(NULL, 0, POLL_MS)) {
		unsigned int before = impact->leads;

		kb_progress_update(&bar, 0, 0, "%u leadership%s", before, KB_PLURAL(before));
		ret = measure(id, impact);
		if (impact->leads < before)
			moved_ms = kb_mono_ms();
	}
	kb_progress_end(&bar);
	if (ret != KB_OK || impact->leads <= impact->keeps)
		return ret;
	return kb_fail(kb_interrupted() ? EINTR : ETIMEDOUT,
		       "repeat the command on a node with a running broker to wait again, or with 'off' to end the maintenance",
		       "node %u is in maintenance, but still leads %u partition%s", id, impact->leads,
		       KB_PLURAL(impact->leads));
}

/* Other voters in maintenance may go down at any time, too. */
static bool ends_majority(const struct kb_health *health, int32_t id)
{
	struct kbd_attr node[KBD_NODE_END];
	struct kb_outlook outlook = { 0 };
	struct kb_health_daemon daemon;
	bool known = !kb_outlook_try(&outlook);
	uint32_t staying = 0;
	size_t pos = 0;

	while (kb_health_next_daemon(health, &pos, &daemon))
		staying += daemon.voter && daemon.up && daemon.id != id &&
			   !(known && kb_outlook_node(&outlook, (uint32_t)daemon.id, node) &&
			     (kbd_u32(&node[KBD_NODE_FLAGS]) & KBD_NODE_IS_MAINTAINED));
	kb_outlook_free(&outlook);
	return kb_health_daemon(health, id, &daemon) && daemon.voter &&
	       2 * staying <= health->number[KBD_HEALTH_VOTERS];
}

/* The loss of the controller delays the next election of a leader. */
static int relieve_controller(const struct kb_health *health, int32_t id)
{
	struct kb_health_daemon daemon;
	int32_t next;

	if (!kb_health_daemon(health, id, &daemon) || !daemon.leader)
		return KB_OK;
	next = kb_handover_choose(health);
	return next < 0 ? KB_OK : kb_handover(next);
}

static void warn(const struct impact *impact)
{
	const struct affected *lost = &impact->unavailable, *stuck = &impact->read_only;

	if (!impact->known)
		kb_warn("cannot tell which partitions need node %d: repeat the command on a node with a running broker",
			impact->id);
	if (lost->count)
		kb_warn("%u partition%s will be unavailable while node %d is down, for example %s",
			lost->count, KB_PLURAL(lost->count), impact->id, lost->first);
	if (stuck->count)
		kb_warn("%u partition%s will refuse writes with acks=all while node %d is down, for example %s",
			stuck->count, KB_PLURAL(stuck->count), impact->id, stuck->first);
	if (lost->count || stuck->count)
		kb_remark("first let the other nodes catch up, or use 'kbroker topic alter --replication-factor'");
}

static void print_json(const struct impact *impact, const struct kb_health *health, bool no_majority)
{
	struct kb_json js;

	kb_json_init(&js, stdout, true);
	kb_json_object(&js, NULL);
	kb_json_s64(&js, "id", impact->id);
	kb_json_u64(&js, "leads", impact->leads);
	kb_json_known(&js, "unavailable", impact->known ? (int64_t)impact->unavailable.count : -1);
	kb_json_known(&js, "read_only", impact->known ? (int64_t)impact->read_only.count : -1);
	if (health->known)
		kb_json_bool(&js, "ends_majority", no_majority);
	kb_json_object_end(&js);
	kb_json_finish(&js);
}

static int begin(const struct kb_goal *goal)
{
	bool dry_run = kb_opt_has("dry-run");
	int ret = dry_run ? KB_OK : kb_goal_set(goal, NULL);
	struct kb_health health = { 0 };
	struct impact impact;
	bool no_majority;

	if (ret == KB_OK)
		ret = measure(goal->node, &impact);
	if (ret == KB_OK && !dry_run && !kb_opt_has("no-wait"))
		ret = await_handover(goal->node, &impact);
	if (ret == KB_OK && kb_health_try(&health) && !dry_run)
		ret = relieve_controller(&health, impact.id);
	if (ret != KB_OK) {
		kb_health_free(&health);
		return ret;
	}
	no_majority = health.known && ends_majority(&health, impact.id);
	if (kb.json)
		print_json(&impact, &health, no_majority);
	else if (dry_run)
		printf("node %u would stop leading %u of %u partitions\n",
		       goal->node, impact.leads - impact.keeps,
		       impact.leads);
	else if (!kb.quiet)
		printf("node %u is in maintenance and leads %u partition%s\n", goal->node, impact.leads,
		       KB_PLURAL(impact.leads));
	if (no_majority)
		kb_warn_hint("before you stop the node, start the other voters or end their maintenance",
			     "the cluster will have no controller while node %d is down: too few of the other voters are up",
			     impact.id);
	warn(&impact);
	kb_health_free(&health);
	return KB_OK;
}

/** kb_cluster_maintenance() - "cluster maintenance" */
int kb_cluster_maintenance(int argc, char **argv)
{
	struct kb_goal goal = { .kind = KBD_TO_MAINTAIN,
				.failure = "cannot start the maintenance" };
	int ret = kb_goal_arg_switch(&goal, argv[0]) ?: kb_goal_opt_node(&goal);

	(void)argc;
	if (ret != KB_OK)
		return ret;
	if (!goal.off)
		return begin(&goal);
	if (kb_opt_has("dry-run"))
		return kb_usage("--dry-run is only for 'on'");
	goal.failure = "cannot end the maintenance";
	ret = kb_goal_set(&goal, NULL);
	if (ret == KB_OK && !kb.json && !kb.quiet)
		printf("node %u is out of maintenance, and may lead again\n", goal.node);
	return ret;
}
