/* SPDX-License-Identifier: GPL-2.0-only */
/* Creating, deleting and altering topics, as operations. */
#ifndef _KBR_OPS_TOPIC_OPS_H
#define _KBR_OPS_TOPIC_OPS_H

#include <linux/types.h>

#include "broker/topic.h"

struct kbr_cluster_request;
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
/** kbr_topic_delete() - start the operation that deletes topic @name; unless @id is NULL, the topic's id must match */
int kbr_topic_delete(struct kbr_broker *broker, const char *name, const u8 *id, u32 *op_id,
		     struct kbr_refusal *why);
/** kbr_topic_delete_now() - as kbr_topic_delete(), but the files are not kept in the trash */
int kbr_topic_delete_now(struct kbr_broker *broker, const char *name, const u8 *id, u32 *op_id,
			 struct kbr_refusal *why);
/**
 * kbr_ask_controller() - begin an operation that ends when the cluster's controller has answered
 * @request: the complete request; consumed
 * @kind: enum kbr_op_kind
 * @object: name of the operation's object
 */
int kbr_ask_controller(struct kbr_cluster_request *request, int kind, const char *object,
		       u32 *op_id, struct kbr_refusal *why);
int kbr_topic_alter(struct kbr_broker *broker, const char *name,
		    const struct kbr_topic_change *change, u32 *op_id, struct kbr_refusal *why);
/**
 * kbr_topic_elect() - in a cluster, ask the controller to elect the preferred leader of a partition
 * @topic: NULL: all partitions of all topics
 * @unclean: any replica may lead, if none has all committed records
 */
int kbr_topic_elect(struct kbr_broker *broker, const struct kbr_topic *topic, u32 partition,
		    bool unclean, u32 *op_id, struct kbr_refusal *why);
/**
 * kbr_topic_reassign() - in a cluster, ask the controller to move a partition to the brokers @replicas
 * @replicas: broker ids, encoded as in struct kbr_topic_wish; an empty list cancels the reassignment in progress
 * @len: bytes of @replicas
 */
int kbr_topic_reassign(const struct kbr_topic *topic, u32 partition, const __be32 *replicas,
		       size_t len, u32 *op_id, struct kbr_refusal *why);
/** kbr_topic_count_replicas() - how many replicas @part has once its reassignment has ended */
s32 kbr_topic_count_replicas(struct kbr_partition *part);
/** kbr_topic_check_own() - -EPERM if @name is an internal topic, which only the broker may change */
int kbr_topic_check_own(const char *name, struct kbr_refusal *why);

/**
 * kbr_topic_ask() - ask the controller for a change of a topic, as an operation
 * @request: the complete request; consumed
 * @kind: enum kbr_op_kind
 */
int kbr_topic_ask(struct kbr_cluster_request *request, int kind, u32 *op_id,
		  struct kbr_refusal *why);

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

/**
 * kbr_topic_inherits() - does a topic that has not set its config @name inherit the broker's value?
 *
 * Clusters do not inherit min.insync.replicas: the controller uses it, and knows only the topic's own value.
 */
bool kbr_topic_inherits(const struct kbr_broker *broker, const char *name);

#endif /* _KBR_OPS_TOPIC_OPS_H */
