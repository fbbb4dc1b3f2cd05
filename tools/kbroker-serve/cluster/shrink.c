// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * "kbroker serve shrink": decommissions the nodes that --join does not list. The controller stores
 * the goals and does the work, so the command has no state, and can be repeated at any time.
 */
#include <errno.h>
#include <jansson.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cluster/goal.h"
#include "cluster/health.h"
#include "daemons.h"
#include "kbroker-serve/settings/cluster.h"
#include "serve/program.h"

#define FAILURE		"cannot shrink the cluster"
#define TIMEOUT_MS	60000
/* A new controller needs a moment to hear from all daemons. */
#define SETTLE_MS	3000
#define PAUSE_MS	300

/**
 * struct node - a node of the cluster
 * @id: its id
 * @address: the address of its daemon, or only the host of its broker if it has no daemon
 * @has_daemon: its daemon is a member
 * @has_broker: its broker is registered
 * @is_listed: --join has it
 * @was_leaving: its decommission had begun before this command
 */
struct node {
	uint32_t id;
	char address[KB_HOST_PORT_SIZE];
	bool has_daemon;
	bool has_broker;
	bool is_listed;
	bool was_leaving;
};

static struct node *nodes;
static size_t node_count;

#define for_each_node(at)	for (struct node *(at) = nodes; (at) < nodes + node_count; (at)++)

static struct kb_goal goal_of(const struct node *node)
{
	return (struct kb_goal){
		.kind = KBD_TO_LEAVE, .failure = FAILURE, .node = node->id, .remote = true
	};
}

static bool stays(const struct node *node)
{
	return node->is_listed && !node->was_leaving;
}

static bool needs_goal(const struct node *node)
{
	return !node->is_listed && !node->was_leaving && node->has_broker;
}

/* ---- the nodes ---- */

static struct node *node_of(uint32_t id)
{
	for_each_node(node)
		if (node->id == id)
			return node;
	nodes = kb_realloc(nodes, (node_count + 1) * sizeof(*nodes));
	nodes[node_count] = (struct node){ .id = id };
	return &nodes[node_count++];
}

static void take_node(const struct kbd_attr *attr)
{
	struct kbd_attr attrs[KBD_A_END], peer[KBROKER_A_PEER_MAX + 1];
	struct node *node;

	if (attr->type == KBD_A_DAEMON) {
		kbd_open(attr, attrs, KBD_DAEMON_END);
		node = node_of(kbd_u32(&attrs[KBD_DAEMON_ID]));
		node->has_daemon = true;
		KB_CONF_COPY(node->address, kbd_text(&attrs[KBD_DAEMON_ADDRESS]));
	} else if (attr->type == KBD_A_BROKER) {
		kbd_open(attr, attrs, KBD_A_END);
		kbd_open(&attrs[KBD_A_PEER], peer, KBROKER_A_PEER_MAX + 1);
		node = node_of(kbd_u32(&peer[KBROKER_A_PEER_ID]));
		node->has_broker = true;
		if (!node->has_daemon)
			KB_CONF_COPY(node->address, kbd_text(&peer[KBROKER_A_PEER_ADDRESS]));
	}
}

static int read_nodes(void)
{
	struct kb_outlook status = { 0 }, outlook = { 0 };
	struct kbd_buf request = { 0 };
	struct kbd_attr attr;
	size_t pos = 0;
	int ret;

	node_count = 0;
	kbd_begin(&request, KBD_STATUS);
	ret = kb_outlook_ask(&request, &status, FAILURE) ?: kb_outlook_get(&outlook, FAILURE);
	while (!ret && kbd_each(status.answer.msg.body, status.answer.msg.len, &pos, &attr))
		take_node(&attr);
	for_each_node(node) {
		struct kb_goal goal = goal_of(node);

		node->was_leaving = kb_goal_listed(&goal, &outlook);
	}
	kb_outlook_free(&status);
	kb_outlook_free(&outlook);
	return ret;
}

static bool is_at(const struct node *node, const char *address)
{
	char host[KB_HOST_PORT_SIZE], own[KB_HOST_PORT_SIZE];

	kbd_host(address, host);
	if (!node->has_daemon)
		return !strcasecmp(node->address, host);
	return !strcasecmp(kbd_host(node->address, own), host) &&
	       kbd_port(node->address) == kbd_port(address);
}

/* A node that is listed under another of its names must not leave, so the address is asked. */
static struct node *find_listed(const char *address)
{
	int32_t id;

	for_each_node(node)
		if (is_at(node, address))
			return node;
	id = ks_daemons_identify(address);
	for_each_node(node)
		if ((int32_t)node->id == id)
			return node;
	return NULL;
}

static void mark_listed(char *const addresses[], bool remarks)
{
	for (; *addresses; addresses++) {
		struct node *node = find_listed(*addresses);

		if (node)
			node->is_listed = true;
		if (remarks && (!node || node->was_leaving))
			kb_remark("%s is %s, so it does not count as a node that stays", *addresses,
				  node ? "being decommissioned" : "not a member of the cluster");
	}
}

/* ---- the checks ---- */

static int check_majority(void)
{
	int64_t end_ms = kb_mono_ms() + SETTLE_MS;
	struct kb_health_daemon daemon;
	struct kb_health health;

	for (;; kb_poll(NULL, 0, PAUSE_MS)) {
		const struct node *down = NULL;
		size_t all = 0, up = 0;

		if (!kb_health_try(&health))
			return kb_fail(EIO, NULL, FAILURE ": the controller reports no health");
		for_each_node(node) {
			if (!stays(node) || !node->has_daemon)
				continue;
			all++;
			if (kb_health_daemon(&health, node->id, &daemon) && daemon.up)
				up++;
			else
				down = node;
		}
		kb_health_free(&health);
		if (2 * up > all)
			return KB_OK;
		if (kb_mono_ms() >= end_ms)
			return kb_fail(EDEADLK,
				       down ? kb_asprintf("first start %s", down->address) : NULL,
				       FAILURE ": only %zu of the %zu nodes that stay are up, %s",
				       up, all, "which is not a majority");
	}
}

static int check_replicas(void)
{
	int staying = 0, ret = KB_OK;

	for_each_node(node)
		staying += stays(node) && node->has_broker;
	if (!staying)
		return kb_fail(EINVAL, "list each node as in its own --cluster",
			       FAILURE ": no broker would remain");
	for_each_node(node) {
		struct kb_goal goal = goal_of(node);

		goal.factor = staying;
		if (ret == KB_OK && needs_goal(node))
			ret = kb_goal_check(&goal, FAILURE);
	}
	return ret;
}

/* ---- the removal ---- */

/* All goals are set together, so that the controller plans no move to a node that will leave. */
static int set_goals(void)
{
	for_each_node(node) {
		struct kb_goal goal = goal_of(node);

		if (!needs_goal(node) || kb_goal_set(&goal, NULL) == KB_OK)
			continue;
		/* A topic may have been created since the plan. */
		while (node-- > nodes) {
			goal = goal_of(node);
			goal.off = true;
			goal.failure = "cannot cancel a decommission";
			if (needs_goal(node))
				kb_goal_set(&goal, NULL);
		}
		return KB_REFUSED;
	}
	return KB_OK;
}

/* A witness, or a node that has not finished its join, has nothing to move. */
static int remove_daemon(const struct node *node, int64_t timeout_ms)
{
	int64_t end_ms = kb_mono_ms() + timeout_ms;
	struct kbd_buf request = { 0 };
	struct kb_answer answer;
	size_t nest;
	int err;

	kbd_begin(&request, KBD_LEAVE);
	nest = kbd_nest(&request, KBD_A_DAEMON);
	kbd_put_u32(&request, KBD_DAEMON_ID, node->id);
	kbd_nest_end(&request, nest);
	while ((err = kb_controller_try(&request, &answer)) == EBUSY && kb_mono_ms() < end_ms) {
		kb_answer_free(&answer);
		kb_poll(NULL, 0, PAUSE_MS);
	}
	kbd_buf_free(&request);
	if (err && err != ENOENT)
		return kb_answer_refused(&answer, FAILURE);
	kb_answer_free(&answer);
	return KB_OK;
}

static int remove_nodes(int64_t timeout_ms)
{
	int ret = set_goals();

	/* These go first, because a dead one could cost the majority that the others need. */
	for_each_node(node)
		if (ret == KB_OK && !node->is_listed && !node->has_broker && !node->was_leaving)
			ret = remove_daemon(node, timeout_ms);
	for_each_node(node) {
		struct kb_goal goal = goal_of(node);

		if (ret != KB_OK || node->is_listed)
			continue;
		ret = kb_goal_wait(&goal, 0);
		if (ret == KB_OK)
			kb_remark("node %u at %s has left the cluster", node->id, node->address);
	}
	return ret;
}

/* Prints the nodes that are not listed, and adds their ids to @ids. */
static void name_unlisted(json_t *ids, bool dry_run)
{
	for_each_node(node) {
		if (node->is_listed)
			continue;
		json_array_append_new(ids, json_integer(node->id));
		if (!kb.json && !kb.quiet)
			printf("node %u at %s %s\n", node->id, node->address,
			       dry_run ? "would leave" : "is leaving");
	}
}

static bool all_are_listed(void)
{
	for_each_node(node)
		if (!node->is_listed)
			return false;
	return true;
}

/* A node that has left can be restarted and join again while others drain, so this looks again. */
static int shrink(char *const addresses[], int64_t timeout_ms)
{
	bool dry_run = kb_opt_has("dry-run");
	json_t *ids = json_array();
	int ret;

	while ((ret = read_nodes()) == KB_OK) {
		mark_listed(addresses, !json_array_size(ids));
		if (all_are_listed())
			break;
		ret = check_replicas() ?: check_majority();
		if (ret != KB_OK)
			break;
		name_unlisted(ids, dry_run);
		ret = kb_out_check() ?: dry_run ? KB_OK : remove_nodes(timeout_ms);
		if (ret != KB_OK || dry_run)
			break;
	}
	if (ret == KB_OK && !json_array_size(ids))
		kb_remark("the cluster has no other nodes, so none has to leave");
	if (ret == KB_OK && kb.json) {
		printf("{\"state\": \"%s\", \"nodes\": ", dry_run ? "planned" : "done");
		json_dumpf(ids, stdout, 0);
		puts("}");
	}
	json_decref(ids);
	return ret ?: kb_out_check();
}

/* As process 1 of a container, the command would otherwise ignore these signals. */
static void interrupted(int number)
{
	static const char text[] =
		"interrupted; the cluster continues, and you can repeat the command\n";

	_exit(write(STDERR_FILENO, text, sizeof(text) - 1) < 0 ? KB_REFUSED : 128 + number);
}

int kb_serve_shrink(int argc, char **argv)
{
	static struct kb_setup setup;
	int64_t timeout_ms = TIMEOUT_MS;
	char **addresses;
	int ret;

	if (kb_arg_span("--timeout", kb_opt_get("timeout"), 0, INT32_MAX, &timeout_ms))
		return KB_USAGE;
	ret = ks_cluster_read_list(&addresses) ?: ks_cluster_read_token(&setup);
	if (ret != KB_OK)
		return ret;
	setlinebuf(stdout);
	signal(SIGTERM, interrupted);
	signal(SIGINT, interrupted);
	ks_daemons_use(&setup, addresses, timeout_ms);
	ret = shrink(addresses, timeout_ms);
	kb_setup_release(&setup);
	return ret;
}
