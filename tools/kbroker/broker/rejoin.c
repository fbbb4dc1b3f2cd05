// SPDX-License-Identifier: GPL-2.0-or-later
/* The return of a restarted broker to its cluster; see rejoin.h. */
#include <arpa/inet.h>
#include <errno.h>

#include "broker/rejoin.h"
#include "kbroker.h"
#include "kernel/objects.h"
#include "node/running.h"

#define STEP_MS	100
#define HINT	"restart no other node until 'kbroker cluster status' shows this one in sync"

/**
 * struct replicas - the replicas of a broker
 * @id: its node.id
 * @all: their number
 * @behind: how many have no leader, are not in sync, or have no known state yet
 */
struct replicas {
	uint32_t id;
	unsigned int all;
	unsigned int behind;
};

/* The place of @id in a list of brokers, or -1 */
static int place_of(const struct nlattr *list, uint32_t id)
{
	for (int i = 0; list && i < nla_len(list) / (int)sizeof(id); i++)
		if (ntohl(((const uint32_t *)nla_data(list))[i]) == id)
			return i;
	return -1;
}

static void count(const struct kb_nl_msg *msg, void *arg)
{
	const struct nlattr *assigned = msg->attrs[KBROKER_A_REPLICA_REPLICAS];
	struct replicas *found = arg;

	if (assigned && place_of(assigned, found->id) < 0)
		return;
	found->all++;
	found->behind += place_of(msg->attrs[KBROKER_A_REPLICA_ISR], found->id) < 0 ||
			 (int32_t)kb_attr_u32(msg->attrs[KBROKER_A_REPLICA_LEADER]) < 0;
}

static bool serves(struct kb_nl *nl, const struct kb_running *running, struct replicas *found)
{
	struct nl_msg *msg;

	*found = (struct replicas){ .id = running->id };
	if (running->state != KBROKER_CLUSTER_STATE_ACTIVE)
		return running->found && !running->member;
	msg = kb_nl_request(nl, KBROKER_CMD_REPLICA_GET, NLM_F_DUMP);
	return !kb_nl_call(nl, msg, count, found) && !found->behind;
}

static int give_up(const char *name, const struct kb_running *running, const struct replicas *found)
{
	int err = kb_interrupted() ? EINTR : ETIMEDOUT;

	if (!running->found)
		return kb_fail(ENODEV, NULL, "broker %s was stopped after it had restarted", name);
	if (running->state != KBROKER_CLUSTER_STATE_ACTIVE)
		return kb_fail(err, HINT,
			       "broker %s is running, but has not rejoined its cluster yet",
			       name);
	return kb_fail(err, HINT,
		       "broker %s is running, but %u of its %u replicas are not in sync yet",
		       name, found->behind, found->all);
}

int kb_rejoin_wait(const char *name, int64_t timeout_ms)
{
	int64_t end = kb_mono_ms() + timeout_ms;
	struct kb_progress progress;
	struct kb_running running;
	struct replicas found;
	struct kb_nl nl;
	bool done;

	if (kb_nl_open(&nl))
		return KB_REFUSED;
	kb_progress_start(&progress, "waiting for the node's replicas");
	for (;; kb_poll(NULL, 0, STEP_MS)) {
		kb_running_get(name, &running);
		done = serves(&nl, &running, &found);
		if (done || !running.found || kb_interrupted() || kb_mono_ms() >= end)
			break;
		kb_progress_update(&progress, found.all - found.behind, found.all, "in sync");
	}
	kb_progress_end(&progress);
	kb_nl_close(&nl);
	return done ? KB_OK : give_up(name, &running, &found);
}
