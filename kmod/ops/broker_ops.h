/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Starting, stopping and altering a broker, as operations: each function checks
 * what needs no disk, queues the rest and returns the operation's id.
 */
#ifndef _KBR_OPS_BROKER_OPS_H
#define _KBR_OPS_BROKER_OPS_H

#include "broker/broker.h"

/**
 * kbr_broker_start() - start a broker in @knet; the rest happens in an operation
 * @op_id: out: operation to watch
 * Return: 0; -EEXIST one runs here or the name is taken; -EBUSY the directory
 * is in use; -ENOENT, -ENOTDIR, -EACCES, -EROFS the directory; -EINVAL.
 */
int kbr_broker_start(struct kbr_net *knet, struct kbr_broker_params *params, u32 *op_id,
		     struct kbr_refusal *why);
/** kbr_broker_start_dir() - the same with a directory at hand, taken over on success (tests: a RAM disk) */
int kbr_broker_start_dir(struct kbr_net *knet, struct kbr_broker_params *params,
			 struct kbr_dir *dir, u32 *op_id, struct kbr_refusal *why);
/** enum kbr_stop - how a broker stops */
enum kbr_stop {
	KBR_STOP_LEAVE,	/* a member: once the controller has moved its leaderships away */
	KBR_STOP_NOW,
	KBR_STOP_CRASH,	/* as if it had died: nothing more is synced, nobody is asked */
};

/**
 * kbr_broker_stop() - stop it; open devices do not prevent it
 *
 * Return: 0; -ENOENT none runs; -EALREADY it is stopping.
 */
int kbr_broker_stop(struct kbr_net *knet, enum kbr_stop how, u32 *op_id,
		    struct kbr_refusal *why);
/** struct kbr_broker_change - what "broker alter" gives; unset: nothing changes */
struct kbr_broker_change {
	struct kbr_owner owner;
	struct kbr_config_set set;	/* names to set */
	struct kbr_config_set del;	/* names to reset */
	struct kbr_config_set default_set;	/* the same for all brokers of the cluster */
	struct kbr_config_set default_del;
	bool dynamic;			/* @set and @del are a Kafka client's */
	bool decided;			/* a member: by the controller, which is asked otherwise */
};

/** kbr_broker_change_free() - free its configs */
void kbr_broker_change_free(struct kbr_broker_change *change);
/**
 * kbr_broker_alter() - owner, group, mode, configs of a running broker, or of all
 *
 * A member is to change its own configs and those of all brokers one after the other.
 */
int kbr_broker_alter(struct kbr_net *knet, const struct kbr_broker_change *change, u32 *op_id,
		     struct kbr_refusal *why);

/**
 * kbr_broker_own_defaults() - what was set for all brokers is set for this one alone
 *
 * For a broker that joins a cluster, which has defaults of its own. Context: an operation.
 */
int kbr_broker_own_defaults(struct kbr_broker *broker);

/** kbr_broker_check_configs() - would kbr_broker_alter() begin with these configs? */
int kbr_broker_check_configs(struct kbr_broker *broker, const struct kbr_broker_change *change,
			     struct kbr_refusal *why);

/** kbr_broker_net_exit() - the namespace ends: mark dead, hand over to the broker's worker, wait for nothing */
void kbr_broker_net_exit(struct kbr_net *knet);
/** kbr_broker_ops_init()/exit() - stop all brokers before the machine reboots */
int kbr_broker_ops_init(void);
void kbr_broker_ops_exit(void);

#endif /* _KBR_OPS_BROKER_OPS_H */
