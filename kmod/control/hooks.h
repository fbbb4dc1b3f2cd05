/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Calls from a lower folder to a higher one. A source includes headers of its own and
 * of lower folders only; control/ is the lowest that knows brokers, ops/ the highest.
 * Where a lower folder has to call a higher one, it calls one of these functions,
 * which are in ops/hooks.c.
 */
#ifndef _KBR_CONTROL_HOOKS_H
#define _KBR_CONTROL_HOOKS_H

#include <linux/types.h>

struct kbr_batch;
struct kbr_broker;
struct kbr_group;
struct kbr_net;
struct kbr_partition;
struct kbr_produce;
struct kbr_refusal;
struct kbr_replicas;
struct kbr_share_served;
struct kbr_topic_change;
struct kbr_topic_params;
struct kbr_txn_marker;

/**
 * struct kbr_hooks - the calls from lower folders to higher ones
 * @net_exit: a network namespace ends: stop its broker without waiting for a disk
 * @peer_changed: broker @id was added to the cluster, changed (epoch, session, address)
 *	or was removed
 * @leader_changed: a partition may have another leader, or no replica here
 * @replicas_free: the replica state of a partition is freed
 * @create_topic: create one of the broker's own topics, as kbr_topic_create() does
 * @alter_topic: change the configs and rights of a dead-letter topic, as kbr_topic_alter() does
 * @group_ended: this broker no longer coordinates a group
 * @may_end_txn: may a transaction marker be appended to a partition of an internal topic?
 * @txn_ended: such a marker was appended; the last argument has its offset
 * @verify_txn: does a partition belong to an open device transaction? -EUNATCH if it does not, or if this broker no
 *	longer coordinates the transaction
 * @serve_loss: answer the call of a broker whose partition may have lost records
 *
 * Context: process; all may sleep. Callers hold no lock; @leader_changed may be called
 * inside an I/O section of the broker (kbr_broker.io).
 */
struct kbr_hooks {
	void (*net_exit)(struct kbr_net *knet);
	void (*peer_changed)(struct kbr_broker *broker, s32 id);
	void (*leader_changed)(struct kbr_partition *part);
	void (*replicas_free)(struct kbr_replicas *reps);
	int (*create_topic)(struct kbr_broker *broker, struct kbr_topic_params *params, u32 *op_id,
			    struct kbr_refusal *why);
	int (*alter_topic)(struct kbr_broker *broker, const char *name,
			   const struct kbr_topic_change *change, u32 *op_id,
			   struct kbr_refusal *why);
	void (*group_ended)(struct kbr_group *group);
	bool (*may_end_txn)(const struct kbr_partition *part);
	void (*txn_ended)(struct kbr_partition *part, const struct kbr_txn_marker *marker,
			  const struct kbr_produce *p);
	int (*verify_txn)(const struct kbr_partition *part, const char *id,
			  const struct kbr_batch *batch);
	int (*serve_loss)(struct kbr_share_served *call);
};

extern const struct kbr_hooks kbr_hooks;

#endif /* _KBR_CONTROL_HOOKS_H */
