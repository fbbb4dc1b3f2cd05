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
 * kbr_topic_create() - check everything that can be checked at once, then an operation
 *
 * On a member of a cluster all that changes topics is asked of the controller,
 * whose answer ends the operation, unless it is what the controller has
 * decided, which is told by the topic's id.
 *
 * Return: 0 and *@op_id; -EEXIST; -EINVAL; -E2BIG too many partitions; -ENODEV broker not running.
 */
int kbr_topic_create(struct kbr_broker *broker, struct kbr_topic_params *params, u32 *op_id,
		     struct kbr_refusal *why);
/** kbr_topic_check_create() - would kbr_topic_create() begin? Its errors but those of the queue */
int kbr_topic_check_create(struct kbr_broker *broker, struct kbr_topic_params *params,
			   struct kbr_refusal *why);
/** kbr_topic_delete() - delete it; @id: it must be this topic, see kbr_topic_change; NULL: any */
int kbr_topic_delete(struct kbr_broker *broker, const char *name, const u8 *id, u32 *op_id,
		     struct kbr_refusal *why);
/** kbr_topic_delete_now() - the same, but its files are not kept */
int kbr_topic_delete_now(struct kbr_broker *broker, const char *name, const u8 *id, u32 *op_id,
			 struct kbr_refusal *why);
/**
 * kbr_ask_controller() - begin an operation that ends when the cluster's controller has answered
 * @request: filled; taken over
 * @kind: enum kbr_op_kind
 * @object: what it is about
 */
int kbr_ask_controller(struct kbr_cluster_request *request, int kind, const char *object,
		       u32 *op_id, struct kbr_refusal *why);
int kbr_topic_alter(struct kbr_broker *broker, const char *name,
		    const struct kbr_topic_change *change, u32 *op_id, struct kbr_refusal *why);
/** kbr_topic_check_alter() - would kbr_topic_alter() begin? */
int kbr_topic_check_alter(struct kbr_broker *broker, const char *name,
			  const struct kbr_topic_change *change, struct kbr_refusal *why);
/**
 * kbr_topic_elect() - a member: ask the controller for the preferred leader of a partition
 * @topic: NULL: all partitions of all topics
 * @unclean: any replica may lead, if none has all committed records
 */
int kbr_topic_elect(struct kbr_broker *broker, const struct kbr_topic *topic, u32 partition,
		    bool unclean, u32 *op_id, struct kbr_refusal *why);
/**
 * kbr_topic_reassign() - a member: ask the controller to move a partition
 * @replicas: as in struct kbr_topic_wish; no ids: cancel the reassignment that is under way
 * @len: bytes
 */
int kbr_topic_reassign(const struct kbr_topic *topic, u32 partition, const __be32 *replicas,
		       size_t len, u32 *op_id, struct kbr_refusal *why);
/** kbr_topic_check_own() - -EPERM: it is one of the broker's own, that nobody else changes */
int kbr_topic_check_own(const char *name, struct kbr_refusal *why);

/**
 * kbr_topic_ask() - ask the controller for a change of a topic, as an operation
 * @request: filled; taken over
 * @kind: of the operation
 */
int kbr_topic_ask(struct kbr_cluster_request *request, int kind, u32 *op_id,
		  struct kbr_refusal *why);

/**
 * struct kbr_topic_return - a deleted topic that comes back
 * @kept: its logs, kept since then, which has them again after an error; NULL: this broker has none
 * @logs: what is known of these logs
 * @partitions: a member: so many partitions were there before. Other brokers may count on what
 *	this one had of them, and hear what it lacks
 */
struct kbr_topic_return {
	struct kbr_kept *kept;
	const struct kbr_kept_log *logs;
	u32 partitions;
};

/**
 * kbr_topic_add() - in an operation: make the topic @found, whose id is set
 * @back: what is left of it; NULL: it is new
 */
int kbr_topic_add(struct kbr_broker *broker, struct kbr_topic_record *found,
		  const struct kbr_topic_return *back, struct kbr_op *op);

/**
 * kbr_topic_inherits() - does the broker's value count for a topic that has not set its config @name?
 *
 * The controller of a cluster decides with min.insync.replicas, and knows only the topic's own.
 */
bool kbr_topic_inherits(const struct kbr_broker *broker, const char *name);

#endif /* _KBR_OPS_TOPIC_OPS_H */
