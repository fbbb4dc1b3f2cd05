// SPDX-License-Identifier: GPL-2.0-or-later
/* The broker that runs on this node; see running.h. */
#include <string.h>

#include "kernel/objects.h"
#include "node/running.h"

static void take_running(const struct kb_nl_msg *msg, void *arg)
{
	const struct nlattr *cluster = msg->attrs[KBROKER_A_CLUSTER_CLUSTER_ID];
	struct kb_running *running = arg;

	running->found = true;
	running->id = kb_attr_u32(msg->attrs[KBROKER_A_CLUSTER_ID]);
	running->state = kb_attr_u8(msg->attrs[KBROKER_A_CLUSTER_STATE]);
	running->level = kb_attr_u32(msg->attrs[KBROKER_A_CLUSTER_LEVEL]);
	running->agreed_level = kb_attr_u32(msg->attrs[KBROKER_A_CLUSTER_AGREED_LEVEL]);
	running->tls = kb_attr_u8(msg->attrs[KBROKER_A_CLUSTER_TLS]);
	running->member = cluster && nla_len((struct nlattr *)cluster) == KB_UUID_SIZE;
	if (running->member)
		memcpy(running->cluster, nla_data((struct nlattr *)cluster), KB_UUID_SIZE);
}

static void take_broker(const struct kb_nl_msg *msg, void *arg)
{
	struct kb_running *running = arg;

	running->uid = kb_attr_u32(msg->attrs[KBROKER_A_BROKER_UID]);
	running->topics = kb_attr_u32(msg->attrs[KBROKER_A_BROKER_TOPICS]);
	snprintf(running->dir, sizeof(running->dir), "%s", kb_attr_text(msg->attrs[KBROKER_A_BROKER_DIR]));
}

/**
 * kb_running_get() - read the state of a running broker
 * @name: its name
 * @running: result; all zero without a broker, or without the module
 */
void kb_running_get(const char *name, struct kb_running *running)
{
	struct nl_msg *msg;
	struct kb_nl nl;

	memset(running, 0, sizeof(*running));
	if (kb_nl_connect(&nl))
		return;
	msg = kb_nl_request(&nl, KBROKER_CMD_CLUSTER_GET, 0);
	kb_put_text(msg, KBROKER_A_CLUSTER_BROKER, name);
	kb_nl_call(&nl, msg, take_running, running);
	msg = kb_nl_request(&nl, KBROKER_CMD_BROKER_GET, 0);
	kb_put_text(msg, KBROKER_A_BROKER_NAME, name);
	kb_nl_call(&nl, msg, take_broker, running);
	kb_nl_close(&nl);
}
