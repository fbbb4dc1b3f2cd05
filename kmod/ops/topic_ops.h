/* SPDX-License-Identifier: GPL-2.0-only */
/* Requests to the controller as operations, and rules that hold for all changes of topics. */
#ifndef _KBR_OPS_TOPIC_OPS_H
#define _KBR_OPS_TOPIC_OPS_H

#include <linux/types.h>

#include "broker/topic.h"

struct kbr_cluster_request;

/**
 * kbr_ask_controller() - begin an operation that ends when the cluster's controller has answered
 * @request: the complete request; consumed
 * @kind: enum kbr_op_kind
 * @object: name of the operation's object
 */
int kbr_ask_controller(struct kbr_cluster_request *request, int kind, const char *object,
		       u32 *op_id, struct kbr_refusal *why);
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
 * kbr_topic_inherits() - does a topic that has not set its config @name inherit the broker's value?
 *
 * Clusters do not inherit min.insync.replicas: the controller uses it, and knows only the topic's own value.
 */
bool kbr_topic_inherits(const struct kbr_broker *broker, const char *name);

#endif /* _KBR_OPS_TOPIC_OPS_H */
