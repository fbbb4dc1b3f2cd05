// SPDX-License-Identifier: GPL-2.0-or-later
/* This broker's place among the replicas of a partition. */
#include "kernel/objects.h"

static void take_id(const struct kb_nl_msg *msg, void *id)
{
	*(int32_t *)id = kb_attr_s32(msg->attrs[KBROKER_A_BROKER_ID]);
}

/** kb_own_id() - the node.id of the broker, or -1 if it does not answer */
int32_t kb_own_id(struct kb_nl *nl)
{
	int32_t id = -1;

	kb_nl_call(nl, kb_request(nl, KBROKER_CMD_BROKER_GET, 0), take_id, &id);
	return id;
}
