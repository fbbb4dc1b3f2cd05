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

/**
 * kb_knows_ends() - has this broker a replica whose offsets are those of the partition?
 * @partition: an answer to KBROKER_CMD_PARTITION_GET
 * @self: kb_own_id()
 *
 * Not if it is out of sync. Without a leader, no broker knows better.
 */
bool kb_knows_ends(const struct kb_nl_msg *partition, int32_t self)
{
	uint8_t state = kb_attr_u8(partition->attrs[KBROKER_A_PARTITION_STATE]);
	const struct nlattr *attr;
	int rem;

	if (state == KBROKER_PARTITION_STATE_REMOTE)
		return false;
	nla_for_each_attr(attr, partition->head, partition->len, rem)
		if (nla_type(attr) == KBROKER_A_PARTITION_ISR && kb_attr_s32(attr) == self)
			return true;
	return kb_attr_s32(partition->attrs[KBROKER_A_PARTITION_LEADER]) < 0;
}
