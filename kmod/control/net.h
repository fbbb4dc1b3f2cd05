/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * The state of a network namespace: at most one broker, its operations and its
 * events. No code treats the initial namespace differently.
 */
#ifndef _KBR_CONTROL_NET_H
#define _KBR_CONTROL_NET_H

#include <linux/kref.h>
#include <linux/mutex.h>
#include <linux/types.h>
#include <linux/workqueue.h>
#include <linux/xarray.h>
#include <net/net_namespace.h>

#include "base/client_memory.h"
#include "base/limits.h"

struct kbr_broker;

/**
 * struct kbr_pause - the restart of a namespace's broker (broker/pause.h)
 * @name: the broker that has promised to return; "" if there is no pause
 * @node: in the module's list of pauses, while @name is set
 * @timer: runs when the broker is late; valid while @name is set
 * @state: enum kbr_pause_state
 * @series: counts the plain stops
 */
struct kbr_pause {
	char name[KBR_BROKER_NAME_MAX + 1];
	struct list_head node;
	struct delayed_work timer;
	int state;
	unsigned long series;
};

/**
 * struct kbr_net - per network namespace
 * @ref: kref: the namespace holds one, its broker one, each operation one, so
 *	that workers may outlive the namespace
 * @net: the namespace; NULL once it ended (@event_lock)
 * @admin: outermost lock: start, stop and every change of topics begin under it; never held across disk I/O. Taken by
 *	broker/ and ops/, never by front ends
 * @dead: the namespace ends: no broker starts any more (@admin)
 * @broker: the broker, or NULL (@admin; readers: kbr_broker_get_in())
 * @pause: whether a stopped broker will return (@admin; readers: kbr_broker_pause())
 * @ops: running and recently ended operations by id (xarray's lock)
 * @ops_count: entries of @ops (xarray's lock)
 * @ops_ended: number of entries in @ops that have ended (xarray's lock)
 * @ops_held: unfinished operations started by Kafka clients, counted per client (xarray's lock)
 * @ops_held_all: their sum (xarray's lock)
 * @op_last: the operation id that was allocated last (xarray's lock)
 * @event_lock: held over a call of the event listener, so that events arrive
 *	in the order of their numbers and the namespace is not freed; nests inside @admin
 * @event_seq: sequence number of the last event (written under @event_lock)
 * @generation: incremented by every change that is visible in netlink dumps
 */
struct kbr_net {
	struct kref ref;
	struct net *net;
	struct mutex admin;
	bool dead;
	struct kbr_broker *broker;
	struct kbr_pause pause;
	struct xarray ops;
	unsigned int ops_count;
	unsigned int ops_ended;
	u16 ops_held[KBR_HOLDERS];
	unsigned int ops_held_all;
	u32 op_last;
	struct mutex event_lock;
	atomic64_t event_seq;
	atomic_t generation;
};

/** kbr_net_of() - the module's state in @net; valid while @net lives */
struct kbr_net *kbr_net_of(const struct net *net);
int kbr_net_register(void);
/** kbr_net_unregister() - stop the brokers of all namespaces; kbr_broker_exit() waits for their workers */
void kbr_net_unregister(void);

/** kbr_net_create() - state for @net (NULL in tests: a namespace of its own); NULL on -ENOMEM */
struct kbr_net *kbr_net_create(struct net *net);
/** kbr_net_destroy() - handle the end of a namespace; the broker's own worker stops it, so no disk I/O is awaited */
void kbr_net_destroy(struct kbr_net *knet);
void kbr_net_get(struct kbr_net *knet);
void kbr_net_put(struct kbr_net *knet);

#endif /* _KBR_CONTROL_NET_H */
