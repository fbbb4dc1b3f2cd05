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
struct kbr_wire_reader;
struct kbr_wire_writer;

/**
 * struct kbr_devgroup_update_ops - whose update it is
 * @write: append the message; false: there is nothing to be said any more
 * @is_void: is there nothing to be said any more, though nobody asks for it to be
 *	written? Under kbr_devgroup_outbox.lock; NULL never
 * @answered: the other broker said @code
 * @get: a reference on its owner
 * @put: give it back
 */
struct kbr_devgroup_update_ops {
	bool (*write)(struct kbr_devgroup_update *update, struct kbr_wire_writer *w);
	bool (*is_void)(struct kbr_devgroup_update *update);
	void (*answered)(struct kbr_devgroup_update *update, s16 code);
	void (*get)(struct kbr_devgroup_update *update);
	void (*put)(struct kbr_devgroup_update *update);
};

/**
 * struct kbr_devgroup_update - what somebody has to say to another broker
 *
 * All under kbr_devgroup_outbox.lock.
 *
 * @node: in kbr_devgroup_outbox.updates, which holds a reference on its owner
 * @ops: its owner's
 * @to: node.id
 * @under_way: it was written, and is not answered yet
 * @again: there was more to say since
 */
struct kbr_devgroup_update {
	struct list_head node;
	const struct kbr_devgroup_update_ops *ops;
	s32 to;
	bool under_way;
	bool again;
};

/**
 * struct kbr_devgroup_outbox - what a broker of a cluster has to say about device groups
 * @broker: the broker, which owns this
 * @lock: the updates, @nodes and @sequence
 * @updates: to be written, oldest first
 * @nodes: &struct kbr_devgroup_node, of all device groups that this broker leads
 * @sequence: of the last message
 * @work: has updates fetched, and delivers those to this broker itself
 * @stopped: the broker ends
 * @locals_lock: guards @locals and @closed
 * @locals: &struct kbr_devgroup_local
 * @closed: the broker stops: nobody joins any more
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
/** kbr_devgroup_outbox_stop() - no update is written any more */
void kbr_devgroup_outbox_stop(struct kbr_broker *broker);
/** kbr_devgroup_send() - @update is to be written to @to; any context in which its owner lives */
void kbr_devgroup_send(struct kbr_broker *broker, struct kbr_devgroup_update *update, s32 to);
/** kbr_devgroup_sequence() - of the next message */
u64 kbr_devgroup_sequence(struct kbr_broker *broker);
/** kbr_devgroup_is_idle() - is nothing to be said by @update, and nothing under way? */
bool kbr_devgroup_is_idle(struct kbr_broker *broker, struct kbr_devgroup_update *update);

/* For the fetcher: one caller at a time for each broker */

/** kbr_devgroup_waits() - is there something to say to @to? */
bool kbr_devgroup_waits(struct kbr_broker *broker, s32 to);
/** kbr_devgroup_next() - write the next update to @to behind what is in @w; NULL: none, and @w is as it was */
struct kbr_devgroup_update *kbr_devgroup_next(struct kbr_broker *broker, s32 to,
					      struct kbr_wire_writer *w);
/** kbr_devgroup_answered() - what was said to it */
void kbr_devgroup_answered(struct kbr_broker *broker, struct kbr_devgroup_update *update, s16 code);
/** kbr_devgroup_lost() - the connection to @peer has ended; @update was not answered, NULL none was under way */
void kbr_devgroup_lost(struct kbr_broker *broker, s32 peer, struct kbr_devgroup_update *update);

/**
 * kbr_devgroup_receive() - a message of a peer
 * @from: node.id, as proved
 * @epoch: its broker epoch
 * @r: the message, checked
 *
 * Context: process, may sleep; waits for no disk and no peer. Return: one of
 * Kafka's errors.
 */
s16 kbr_devgroup_receive(struct kbr_broker *broker, s32 from, s64 epoch, struct kbr_wire_reader *r);

/** kbr_devgroups_peer_changed() - peer @id has another epoch, was fenced, or is gone */
void kbr_devgroups_peer_changed(struct kbr_broker *broker, s32 id);

#endif /* _KBR_DEVGROUPS_DEVGROUP_OUTBOX_H */
