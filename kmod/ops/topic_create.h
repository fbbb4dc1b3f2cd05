/* SPDX-License-Identifier: GPL-2.0-only */
/* Creating topics, as operations. */
#ifndef _KBR_OPS_TOPIC_CREATE_H
#define _KBR_OPS_TOPIC_CREATE_H

#include <linux/types.h>

#include "broker/topic.h"

struct kbr_kept;
struct kbr_kept_log;
struct kbr_op;

/**
 * kbr_topic_create() - run the immediate checks, and start the operation that creates a topic
 *
 * A cluster member sends every change of a topic to the controller, whose response ends the operation. A request with a
 * topic id is the controller's decision, and is carried out locally.
 *
 * With validate_only, *@op_id is left alone unless the controller is asked. The same holds for
 * kbr_topic_alter().
 *
 * Return: 0 and *@op_id; -EEXIST; -EINVAL; -E2BIG too many partitions; -ENODEV broker not running.
 */
int kbr_topic_create(struct kbr_broker *broker, struct kbr_topic_params *params, u32 *op_id,
		     struct kbr_refusal *why);
/**
 * kbr_topic_predict() - add to @configs those that a new topic would get unasked
 * @factor: the topic's replication factor; -1 is replaced by the default
 */
int kbr_topic_predict(struct kbr_broker *broker, s16 *factor, struct kbr_config_set *configs);

/**
 * struct kbr_topic_return - the remains of a deleted topic that is being undeleted
 * @kept: the topic's logs in the trash, to which they return on error; NULL: this broker has none
 * @logs: the saved offsets of these logs
 * @partitions: on a member, the partition count before the deletion. Other brokers may rely on this broker's replicas
 *	of these partitions, so missing logs are reported
 */
struct kbr_topic_return {
	struct kbr_kept *kept;
	const struct kbr_kept_log *logs;
	u32 partitions;
};

/**
 * kbr_topic_add() - create the topic @found, whose id is set, from within an operation
 * @back: the remains of the topic if it is being undeleted; NULL: a new topic
 */
int kbr_topic_add(struct kbr_broker *broker, struct kbr_topic_record *found,
		  const struct kbr_topic_return *back, struct kbr_op *op);

#endif /* _KBR_OPS_TOPIC_CREATE_H */
