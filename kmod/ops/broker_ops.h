/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Starts, stops and alters a broker. Each function does the checks that need no disk I/O, queues the rest as an
 * operation, and returns the operation's id.
 */
#ifndef _KBR_OPS_BROKER_OPS_H
#define _KBR_OPS_BROKER_OPS_H

#include "broker/broker.h"

/**
 * kbr_broker_start() - start a broker in @knet; the rest happens in an operation
 * @op_id: out: operation to watch
 * Return: 0; -EEXIST a broker runs in @knet, or the name is taken; -EBUSY the directory is in use; -ENOENT, -ENOTDIR,
 * -EACCES, -EROFS the directory cannot be opened; -EINVAL.
 */
int kbr_broker_start(struct kbr_net *knet, struct kbr_broker_params *params, u32 *op_id,
		     struct kbr_refusal *why);
/** kbr_broker_start_dir() - as kbr_broker_start(), with an open @dir (in tests a RAM disk), consumed on success */
int kbr_broker_start_dir(struct kbr_net *knet, struct kbr_broker_params *params,
			 struct kbr_dir *dir, u32 *op_id, struct kbr_refusal *why);
/** enum kbr_stop - how a broker stops */
enum kbr_stop {
	KBR_STOP_LEAVE,	/* first wait for held jobs, and then for a controller to move the leaderships away */
	KBR_STOP_NOW,
	KBR_STOP_CRASH,	/* simulate a crash: no final sync, no request to the controller */
};

/**
 * kbr_broker_stop() - stop the broker of @knet; open devices do not prevent this
 * @return_ms: the broker will run again within this time (broker/pause.h); 0: a plain stop
 *
 * Return: 0; -ENOENT no broker is running; -EALREADY the broker is already stopping.
 */
int kbr_broker_stop(struct kbr_net *knet, enum kbr_stop how, u32 return_ms, u32 *op_id,
		    struct kbr_refusal *why);
/**
 * kbr_broker_stop_again() - renew the pause of a broker that has stopped, or end it with 0
 * @name: the broker's name, or "" for any
 */
void kbr_broker_stop_again(struct kbr_net *knet, const char *name, u32 return_ms);
/** struct kbr_broker_change - the changes that "broker alter" requests; unset members change nothing */
struct kbr_broker_change {
	struct kbr_owner owner;
	struct kbr_config_set set;	/* names to set */
	struct kbr_config_set del;	/* names to reset */
	struct kbr_config_set default_set;	/* like @set and @del, for all brokers of the cluster */
	struct kbr_config_set default_del;
	bool dynamic;			/* @set and @del come from a Kafka client */
	bool decided;			/* the change comes from the controller; otherwise a member asks it */
	bool validate_only;		/* only check the change; that may need no operation */
};

/** kbr_broker_change_free() - free the config sets in @change */
void kbr_broker_change_free(struct kbr_broker_change *change);
/**
 * kbr_broker_alter() - change the owner, group, mode or configs of a running broker, or the cluster-wide defaults
 *
 * A cluster member needs separate requests for its own settings and for the cluster-wide defaults.
 */
int kbr_broker_alter(struct kbr_net *knet, const struct kbr_broker_change *change, u32 *op_id,
		     struct kbr_refusal *why);

/**
 * kbr_broker_own_defaults() - turn the cluster-wide defaults into configs of this broker
 *
 * A broker does this when it joins a cluster, which has its own defaults. Context: an operation.
 */
int kbr_broker_own_defaults(struct kbr_broker *broker);

/** kbr_broker_net_exit() - on namespace exit, mark the broker dead and queue its stop, without waiting for it */
void kbr_broker_net_exit(struct kbr_net *knet);
/** kbr_broker_ops_init()/exit() - register the notifier that stops all brokers before a reboot */
int kbr_broker_ops_init(void);
void kbr_broker_ops_exit(void);

#endif /* _KBR_OPS_BROKER_OPS_H */
