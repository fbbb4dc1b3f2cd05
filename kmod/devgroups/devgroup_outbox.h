/* SPDX-License-Identifier: GPL-2.0-only */
/* Messages about device groups to the other brokers of a cluster; see devgroup_cluster.h. */
#ifndef _KBR_DEVGROUPS_DEVGROUP_OUTBOX_H
#define _KBR_DEVGROUPS_DEVGROUP_OUTBOX_H

#include <linux/list.h>
#include <linux/mutex.h>
#include <linux/spinlock.h>
#include <linux/types.h>
#include <linux/workqueue.h>

struct kbr_broker;
struct kbr_devgroup_update;
struct kbr_topic;
struct kbr_wire_reader;
struct kbr_wire_writer;

/**
 * struct kbr_devgroup_update_ops - callbacks of the object that owns a queued message (update)
 * @write: append the message to @w; returns false if there is nothing to send any more
 * @is_void: optional; may the queued update be dropped without being written? Called under kbr_devgroup_outbox.lock
 * @answered: the other broker has responded with @code
 * @get: take a reference to the owner
 * @put: drop that reference
 */
struct kbr_devgroup_update_ops {
	bool (*write)(struct kbr_devgroup_update *update, struct kbr_wire_writer *w);
	bool (*is_void)(struct kbr_devgroup_update *update);
	void (*answered)(struct kbr_devgroup_update *update, s16 code);
	void (*get)(struct kbr_devgroup_update *update);
	void (*put)(struct kbr_devgroup_update *update);
};

/**
 * struct kbr_devgroup_update - a queued message to another broker, which is encoded only when it is sent
 *
 * kbr_devgroup_outbox.lock guards all fields.
 *
 * @node: in kbr_devgroup_outbox.updates, which holds a reference on its owner
 * @ops: the owner's callbacks
 * @to: node.id of the recipient
 * @under_way: the message is in flight: written, but without a response yet
 * @again: the owner's state has changed since, so the message must be sent again
 */
struct kbr_devgroup_update {
	struct list_head node;
	const struct kbr_devgroup_update_ops *ops;
	s32 to;
	bool under_way;
	bool again;
};

/**
 * struct kbr_devgroup_outbox - a broker's queue of outgoing messages about device groups
 * @broker: the broker, which owns this
 * @lock: guards the updates, @nodes and @sequence
 * @updates: updates waiting to be written, oldest first
 * @nodes: &struct kbr_devgroup_node, of all device groups that this broker leads
 * @sequence: sequence number of the last message
 * @work: asks the fetcher to send updates, and delivers updates addressed to this broker
 * @stopped: the broker is stopping, so no more updates are queued
 * @locals_lock: guards @locals and @closed
 * @locals: &struct kbr_devgroup_local
 * @closed: the broker is stopping, so no more devices may join
 */
struct kbr_devgroup_outbox {
	struct kbr_broker *broker;
	spinlock_t lock;
	struct list_head updates;
	struct list_head nodes;
	u64 sequence;
	struct work_struct work;
	bool stopped;
	struct mutex locals_lock;
	struct list_head locals;
	bool closed;
};

void kbr_devgroup_outbox_init(struct kbr_broker *broker);
/** kbr_devgroup_outbox_stop() - drop all queued updates, and accept no new ones */
void kbr_devgroup_outbox_stop(struct kbr_broker *broker);
/** kbr_devgroup_send() - queue @update for broker @to; any context that keeps the update's owner alive */
void kbr_devgroup_send(struct kbr_broker *broker, struct kbr_devgroup_update *update, s32 to);
/** kbr_devgroup_sequence() - allocate the sequence number for the next message */
u64 kbr_devgroup_sequence(struct kbr_broker *broker);
/** kbr_devgroup_is_idle() - true if @update is neither queued nor in flight, or the outbox has stopped */
bool kbr_devgroup_is_idle(struct kbr_broker *broker, struct kbr_devgroup_update *update);

/* For the fetcher: one caller at a time for each broker */

/** kbr_devgroup_waits() - is an update queued for broker @to? */
bool kbr_devgroup_waits(struct kbr_broker *broker, s32 to);
/** kbr_devgroup_next() - append the next update for broker @to to @w; NULL if there is none, with @w unchanged */
struct kbr_devgroup_update *kbr_devgroup_next(struct kbr_broker *broker, s32 to,
					      struct kbr_wire_writer *w);
/** kbr_devgroup_answered() - complete @update with the recipient's response @code */
void kbr_devgroup_answered(struct kbr_broker *broker, struct kbr_devgroup_update *update, s16 code);
/** kbr_devgroup_lost() - handle a lost connection to @peer; @update is the update that was in flight, or NULL */
void kbr_devgroup_lost(struct kbr_broker *broker, s32 peer, struct kbr_devgroup_update *update);

/**
 * kbr_devgroup_receive() - handle a device group message from another broker
 * @from: the sender's authenticated node.id
 * @epoch: the sender's broker epoch
 * @r: the message, already validated
 *
 * Context: process, may sleep; waits for no disk and no peer. Return: one of
 * Kafka's errors.
 */
s16 kbr_devgroup_receive(struct kbr_broker *broker, s32 from, s64 epoch, struct kbr_wire_reader *r);

/** kbr_devgroups_peer_changed() - peer @id has another epoch, was fenced, or is gone */
void kbr_devgroups_peer_changed(struct kbr_broker *broker, s32 id);
/** kbr_devgroups_upkeep() - rebalance the groups on several nodes, to follow changes of the ISRs */
void kbr_devgroups_upkeep(struct kbr_broker *broker);
/** kbr_devgroups_topic_grown() - have the added partitions of @topic granted, also if its groups are idle; may sleep */
void kbr_devgroups_topic_grown(struct kbr_topic *topic);

#endif /* _KBR_DEVGROUPS_DEVGROUP_OUTBOX_H */
