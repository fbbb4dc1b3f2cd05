// SPDX-License-Identifier: GPL-2.0-or-later
/* "kbroker cluster leave": drain a node, and remove it from its cluster. */
#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "cli/served.h"
#include "cluster/commands.h"
#include "cluster/goal.h"
#include "cluster/health.h"
#include "cluster/setup.h"
#include "kbrokerd/files.h"
#include "kernel/device.h"

/* How many steps to wait until a broker that has stopped is fenced */
#define FENCED_STEPS	30
/* The guest of "kbroker serve --cluster" has this file (guest/hosts.c). */
#define KB_SERVED_HOST	"/run/kbroker-host"

const struct kb_opt kb_cluster_leave_opts[] = {
	{ "id", 0, "N", "the node to remove, running or lost (default: this node)" },
	KB_OPT_RATE,
	KB_OPT_PLAN,
	KB_OPT_BEGIN,
	{ "cancel", 0, NULL, "cancel a decommission that is in progress" },
	KB_OPT_DAEMON_DIR,
	{ 0 }
};

static int ask_id(enum kbd_kind kind, int nest_type, int id_type, uint32_t id, const char *what)
{
	struct kbd_buf buf = { 0 };
	struct kb_answer answer;
	size_t nest;
	int ret;

	kbd_begin(&buf, kind);
	nest = kbd_nest(&buf, (u16)nest_type);
	kbd_put_u32(&buf, (u16)id_type, id);
	kbd_nest_end(&buf, nest);
	ret = kb_daemon_ask(&buf, &answer, what);
	if (ret == KB_OK)
		kb_answer_free(&answer);
	return ret;
}

/**
 * struct member - a broker as the controller knows it
 * @found: it is registered
 * @fenced: it is fenced
 * @daemon: address of its daemon; "" if that is no member
 * @daemons: daemons of the whole cluster
 */
struct member {
	bool found;
	bool fenced;
	char daemon[KB_HOST_PORT_SIZE];
	unsigned int daemons;
};

static int find_broker(uint32_t id, struct member *member)
{
	struct kbd_attr attr, attrs[KBD_A_END], peer[KBROKER_A_PEER_MAX + 1];
	struct kbd_buf buf = { 0 };
	struct kb_answer answer;
	size_t pos = 0;
	int ret;

	memset(member, 0, sizeof(*member));
	kbd_begin(&buf, KBD_STATUS);
	ret = kb_daemon_ask(&buf, &answer, "cannot remove a node from the cluster");
	if (ret != KB_OK)
		return ret;
	while (kbd_each(answer.msg.body, answer.msg.len, &pos, &attr)) {
		if (attr.type == KBD_A_DAEMON) {
			kbd_open(&attr, attrs, KBD_DAEMON_END);
			if (kbd_u32(&attrs[KBD_DAEMON_ID]) == id)
				snprintf(member->daemon, sizeof(member->daemon), "%s",
					 kbd_text(&attrs[KBD_DAEMON_ADDRESS]));
			member->daemons++;
		}
		if (attr.type != KBD_A_BROKER)
			continue;
		kbd_open(&attr, attrs, KBD_A_END);
		kbd_open(&attrs[KBD_A_PEER], peer, KBROKER_A_PEER_MAX + 1);
		if (kbd_u32(&peer[KBROKER_A_PEER_ID]) != id)
			continue;
		member->found = true;
		member->fenced = kbd_u8(&peer[KBROKER_A_PEER_FENCED]);
	}
	kb_answer_free(&answer);
	return KB_OK;
}

/* The controller may not have noticed yet that this node's broker has stopped. */
static int await_fenced(uint32_t id, struct member *member)
{
	struct timespec step = { 0, KB_STEP_NS };
	struct kb_running running;
	int i, ret;

	kb_running_get(kb_broker_name(), &running);
	for (i = 0; i < FENCED_STEPS; i++) {
		ret = find_broker(id, member);
		if (ret != KB_OK || !member->found || member->fenced || running.found)
			break;
		nanosleep(&step, NULL);
	}
	return ret;
}

/* Remove a node that needs no draining. This also works during a recovery. */
static int remove_node(const struct kb_goal *goal, const struct member *member)
{
	int ret = KB_OK;

	/* A witness has no broker; and the last attempt may have removed it already. */
	if (member->found)
		ret = ask_id(KBD_REMOVE, KBD_A_PEER, KBROKER_A_PEER_ID, goal->node,
			     "cannot remove the broker from the cluster");
	/* After a rescue, a lost node has only a broker. This node has neither if it has left already. */
	if (!member->daemon[0] && (member->found || goal->own))
		return ret;
	/* With its last daemon the cluster ends, and there is nobody to ask. */
	if (ret == KB_OK && !(goal->own && member->daemons == 1))
		ret = ask_id(KBD_LEAVE, KBD_A_DAEMON, KBD_DAEMON_ID, goal->node,
			     "cannot remove the daemon from the cluster");
	return ret;
}

/* Stop broker and daemon of this node, which is no member any more. */
static int shut_down(void)
{
	char *dir = kb_daemon_dir();
	struct kb_daemon_conf conf = kb_daemon_conf_read(dir);
	const char *name = conf.broker, *logs = conf.dir;
	const char *const stop[] = { "kbroker", "--quiet", "--broker", name, "broker", "stop", "--now", NULL };
	struct kb_running running = { 0 };
	int ret;

	if (name[0])
		kb_running_get(name, &running);
	ret = running.member ? kb_run_self(stop) : KB_OK;
	if (ret == KB_OK && name[0] && (running.member || !running.found))
		ret = kb_node_stop_unit(dir);
	if (ret == KB_OK && kb_daemon_pid(dir))
		ret = kb_daemon_stop(dir);
	if (ret == KB_OK) {
		kb_daemon_dir_remove(dir, true);
		kb_remark("this node has left the cluster, and is stopped%s%s", logs[0] ?
			  "; before its broker can join another one, empty " : "", logs);
		if (!kb_is_served())
			kb_note("if systemd starts it at boot, run %s",
				"'systemctl disable kbroker kbrokerd'");
	}
	free(dir);
	return ret;
}

/* A node of "kbroker serve --cluster" runs on, or its supervisor would let it join again. */
static int retire(const struct member *member)
{
	char *dir;
	int ret;

	if (access(KB_SERVED_HOST, F_OK) || member->daemons == 1)
		return shut_down();
	dir = kb_daemon_dir();
	ret = kb_daemon_file_write(dir, KBD_LEFT, "this node has left the cluster\n");
	if (ret == KB_OK)
		kb_remark("this node has left the cluster, and can be stopped; %s",
			  "when it next starts, it joins as an empty node");
	free(dir);
	return ret;
}

static int drain(const struct kb_goal *goal, const struct member *member)
{
	/* Without a broker, the controller is about to remove the daemon. */
	int ret = member->found ? kb_goal_run(goal) : kb_goal_wait(goal, 0);

	if (ret != KB_OK || kb_opt_has("dry-run"))
		return ret;
	if (kb_opt_has("no-wait") && !member->fenced)
		kb_remark("afterwards, 'kbroker cluster leave' on node %u stops its broker and daemon", goal->node);
	if (kb_opt_has("no-wait"))
		return KB_OK;
	if (goal->own)
		return retire(member);
	if (!access(KB_SERVED_HOST, F_OK)) {
		kb_remark("node %u has left the cluster; %s", goal->node,
			  "when it next starts, it joins as an empty node");
		return KB_OK;
	}
	kb_remark("node %u has left the cluster; %s", goal->node, member->fenced ?
		  "if it comes back, empty the directories of its broker and daemon" :
		  "run 'kbroker cluster leave' there to stop its broker and daemon");
	return KB_OK;
}

/* After this node has left, another one may have joined with its id. */
static int check_identity(const struct kb_goal *goal, const struct member *member)
{
	char *dir = kb_daemon_dir(), own[KB_HOST_PORT_SIZE];

	kb_daemon_address(dir, own);
	free(dir);
	if (kb_opt_has("id") || !member->daemon[0] || !strcasecmp(own, member->daemon))
		return KB_OK;
	return kb_fail(EEXIST,
		       "if this machine has left, stop its broker and daemon and empty their directories; otherwise add --id",
		       "the cluster's node %u is at %s, but this one is at %s", goal->node, member->daemon, own);
}

/* A node that is @drained first waits for the others by itself. Any other one must not lose its broker in vain. */
static int check_majority(const struct kb_goal *goal, const struct member *member, bool drained)
{
	struct kb_health health = { 0 };
	bool needed = member->daemons > 1 && kb_health_try(&health) &&
		      kb_health_needs(&health, (int32_t)goal->node, true);

	kb_health_free(&health);
	if (needed && !drained)
		return kb_fail(EDEADLK,
			       "first start or remove the nodes that are down; 'kbroker cluster status' shows them",
			       "without node %u the other voters would have no majority", goal->node);
	if (needed)
		kb_warn_hint("start or remove the nodes that are down",
			     "without node %u the other voters have no majority, so its daemon stays until they are up",
			     goal->node);
	return KB_OK;
}

/* @outlook: NULL if the cluster cannot drain a node, as during a recovery */
static int leave(const struct kb_goal *goal, const struct kb_outlook *outlook)
{
	bool dry_run = kb_opt_has("dry-run"), busy = false;
	struct kbd_attr node[KBD_NODE_END];
	struct member member;
	int ret = goal->own ? await_fenced(goal->node, &member) : find_broker(goal->node, &member);

	if (ret == KB_OK)
		ret = check_identity(goal, &member);
	if (ret != KB_OK)
		return ret;
	if (outlook && kb_outlook_node(outlook, goal->node, node))
		busy = !member.fenced || kbd_u32(&node[KBD_NODE_REPLICAS]);
	if (busy && goal->own && member.daemons == 1)
		return kb_fail(EBUSY,
			       "to end the cluster, run 'kbroker broker stop' and 'kbroker cluster stop', and empty both directories",
			       "node %u is the last node, so no other node can take over",
			       goal->node);
	ret = check_majority(goal, &member, busy || (outlook && kb_goal_listed(goal, outlook)));
	if (ret != KB_OK)
		return ret;
	if (dry_run && !member.found && (member.daemon[0] || goal->own)) {
		kb_remark("node %u has no broker, so nothing would move", goal->node);
		return KB_OK;
	}
	if (dry_run)
		return kb_goal_run(goal);
	if (busy || (outlook && kb_goal_listed(goal, outlook)))
		return drain(goal, &member);
	ret = remove_node(goal, &member);
	if (ret == KB_OK && !goal->own)
		kb_note("node %u has left the cluster", goal->node);
	return ret == KB_OK && goal->own ? retire(&member) : ret;
}

static int stay(struct kb_goal *goal)
{
	int ret;

	goal->off = true;
	goal->failure = "cannot cancel";
	ret = kb_goal_set(goal, NULL);
	if (ret == KB_OK)
		kb_remark("node %u stays; 'kbroker cluster rebalance' moves replicas back to it",
			  goal->node);
	return ret;
}

/** kb_cluster_leave() - "cluster leave" */
int kb_cluster_leave(int argc, char **argv)
{
	struct kb_goal goal = { .kind = KBD_TO_LEAVE, .failure = "cannot remove the node" };
	struct kb_outlook outlook;
	int ret, err;

	(void)argc;
	(void)argv;
	ret = kb_goal_opt_alone("cancel") ?: kb_goal_opt_rate(&goal) ?: kb_goal_opt_node(&goal);
	if (ret != KB_OK)
		return ret;
	if (kb_opt_has("cancel"))
		return stay(&goal);
	err = kb_outlook_try(&outlook);
	if (err == ENOTCONN || err == EAGAIN)
		ret = kb_answer_refused(&outlook.answer, "cannot remove a node from the cluster");
	else
		ret = leave(&goal, err ? NULL : &outlook);
	kb_outlook_free(&outlook);
	return ret;
}
