/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Operations: changes that a netlink request starts and does not wait for.
 *
 * A request that needs a disk, recovery or a worker returns the id of an
 * operation at once. When the operation ends there is an event; the state of
 * the last KBR_OPS_MAX operations can still be read.
 */
#ifndef _KBR_CONTROL_OP_H
#define _KBR_CONTROL_OP_H

#include <linux/kref.h>
#include <linux/types.h>
#include <linux/wait.h>
#include <linux/workqueue.h>
#include "base/limits.h"
#include "base/refusal.h"
#include "control/net.h"

enum kbr_op_state { KBR_OP_PENDING, KBR_OP_RUNNING, KBR_OP_DONE, KBR_OP_FAILED };

enum kbr_op_kind {
	KBR_OP_BROKER_START,
	KBR_OP_BROKER_STOP,
	KBR_OP_BROKER_ALTER,
	KBR_OP_TOPIC_CREATE,
	KBR_OP_TOPIC_DELETE,
	KBR_OP_TOPIC_ALTER,
	KBR_OP_DELETE_RECORDS,
	KBR_OP_GROUP_RESET,
	KBR_OP_GROUP_DELETE,
	KBR_OP_GROUP_FORGET,
	KBR_OP_CLUSTER_JOIN,
	KBR_OP_REPLICA_SET,
	KBR_OP_TOPIC_UNDELETE,
	KBR_OP_TOPIC_PURGE,
	KBR_OP_USER_SET,
	KBR_OP_USER_DELETE,
	KBR_OP_QUOTA_ALTER,
	KBR_OP_ACL_SET,
	KBR_OP_ACL_DELETE,
	KBR_OP_MAPPING_ALTER,
	KBR_OP_GROUP_ALTER,
	KBR_OP_VALIDATE,
};

/**
 * struct kbr_op - one operation
 * @ref: kref
 * @knet: namespace whose table it is in; a reference
 * @id: its id, unique in the namespace, never 0
 * @kind: type of the operation
 * @state: see enum kbr_op_state
 * @error: 0 or a negative errno once it has ended
 * @holder: the Kafka client that is charged for the operation until it ends, or KBR_HOLDER_NONE
 * @factor: once a new topic is validated, the replication factor that it would get; otherwise 0
 * @done: progress, in units of @total (0: unknown)
 * @total: see @done
 * @wait: woken at its end
 * @object: name of the broker, topic or group
 * @why: the reason after a failure; before that, a progress message
 */
struct kbr_op {
	struct kref ref;
	struct kbr_net *knet;
	u32 id;
	enum kbr_op_kind kind;
	enum kbr_op_state state;
	int error;
	u16 holder;
	u16 factor;
	u32 done;
	u32 total;
	wait_queue_head_t wait;
	char object[KBR_TOPIC_NAME_MAX + 1];
	struct kbr_refusal why;
};

/** kbr_op_full() - is the table of operations full? Callers skip this check for a broker's start or stop */
bool kbr_op_full(const struct kbr_net *knet);
/** kbr_op_create() - create a pending operation in @knet; returns a reference, or NULL if out of memory */
struct kbr_op *kbr_op_create(struct kbr_net *knet, enum kbr_op_kind kind, const char *object);
/** kbr_op_charge() - count @op among the pending operations of the Kafka client @holder, unless @op has ended */
void kbr_op_charge(struct kbr_op *op, u16 holder);
void kbr_op_start(struct kbr_op *op);
void kbr_op_progress(struct kbr_op *op, u32 done, u32 total);
/** kbr_op_end() - record the end, raise the event, wake waiters and drop the caller's reference */
void kbr_op_end(struct kbr_op *op, int error);
/** kbr_op_ended() - has @op ended? If so, its @error and @why are valid */
bool kbr_op_ended(const struct kbr_op *op);
/** kbr_op_wait() - wait until @op ends; returns its result, -ETIMEDOUT or -EINTR */
int kbr_op_wait(struct kbr_op *op, unsigned int timeout_ms);
struct kbr_op *kbr_op_lookup(struct kbr_net *knet, u32 id);
/** kbr_op_next() - operation with the smallest id > @after, or NULL; a reference */
struct kbr_op *kbr_op_next(struct kbr_net *knet, u32 after);
void kbr_op_put(struct kbr_op *op);
void kbr_op_net_init(struct kbr_net *knet);
void kbr_op_net_exit(struct kbr_net *knet);

#endif /* _KBR_CONTROL_OP_H */
