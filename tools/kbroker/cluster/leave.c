// SPDX-License-Identifier: GPL-2.0-only
/* "kbroker cluster leave": remove this node from its cluster, or another node that is lost. */
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "cluster/setup.h"
#include "records/device.h"

/* How many steps to wait until a broker that has stopped is fenced */
#define FENCED_STEPS	30

const struct kb_opt kb_cluster_leave_opts[] = {
	{ "id", 0, "N", "remove this other node, which is lost for good (default: this node)" },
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
 * @daemons: daemons of the whole cluster
 */
struct member {
	bool found;
	bool fenced;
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
		member->daemons += attr.type == KBD_A_DAEMON;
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

/** kb_cluster_leave() - "cluster leave" */
int kb_cluster_leave(int argc, char **argv)
{
	struct member member = { 0 };
	char *dir = kb_daemon_dir(), own[16], logs[PATH_MAX];
	bool is_own;
	int64_t id;
	int ret;

	(void)argc;
	(void)argv;
	kb_read_key(dir, "daemon.conf", "node.id", own, sizeof(own));
	id = own[0] ? atoi(own) : -1;
	ret = kb_opt_s64("id", 0, KBROKER_ID_MAX, &id);
	if (ret == KB_OK)
		ret = kb_daemon_check(dir);
	is_own = own[0] && id == atoi(own);
	if (ret == KB_OK)
		ret = is_own ? await_fenced((uint32_t)id, &member) : find_broker((uint32_t)id, &member);
	/* A witness has no broker; and the last attempt may have removed it already. */
	if (ret == KB_OK && member.found)
		ret = ask_id(KBD_REMOVE, KBD_A_PEER, KBROKER_A_PEER_ID, (uint32_t)id,
			     "cannot remove the broker from the cluster");
	/* With its last daemon the cluster ends, and there is nobody to ask. */
	if (ret == KB_OK && !(is_own && member.daemons == 1))
		ret = ask_id(KBD_LEAVE, KBD_A_DAEMON, KBD_DAEMON_ID, (uint32_t)id,
			     "cannot remove the daemon from the cluster");
	if (ret == KB_OK && is_own) {
		ret = kb_daemon_pid(dir) ? kb_daemon_stop(dir) : KB_OK;
		if (ret == KB_OK) {
			kb_read_key(dir, "daemon.conf", "broker.dir", logs, sizeof(logs));
			kb_daemon_dir_remove(dir, true);
			kb_note("this node has left the cluster%s%s", logs[0] ?
				"; before its broker can join another one, empty " : "", logs);
		}
	}
	free(dir);
	return ret;
}
