/* SPDX-License-Identifier: GPL-2.0-only */
/* Applies the controller's decisions about many partitions, as one operation. */
#ifndef _KBR_OPS_REPLICA_OPS_H
#define _KBR_OPS_REPLICA_OPS_H

#include "broker/replica.h"

/**
 * struct kbr_replica_item - the controller's decision about one partition
 * @topic: name of its topic
 * @id: UUID of its topic
 * @partition: partition number
 * @state: the controller's decision: leader, replicas and in-sync set
 * @made: this operation has created the partition's log
 */
struct kbr_replica_item {
	char topic[KBR_TOPIC_NAME_MAX + 1];
	u8 id[16];
	u32 partition;
	struct kbr_replica_state state;
	bool made;
};

/**
 * kbr_replica_set() - apply the controller's decisions, partition by partition
 * @items: an array for kvfree(), taken over on success
 * @count: 1..KBROKER_REPLICA_SET_MAX
 * @op_id: out: the operation's id. An item that fails does not stop the others; the operation ends with the first error
 *
 * Return: 0; -EINVAL not a member of a cluster; -ENODEV not running; -ENOMEM.
 */
int kbr_replica_set(struct kbr_broker *broker, struct kbr_replica_item *items, unsigned int count,
		    u32 *op_id, struct kbr_refusal *why);

#endif /* _KBR_OPS_REPLICA_OPS_H */
