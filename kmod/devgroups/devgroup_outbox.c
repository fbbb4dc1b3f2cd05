// SPDX-License-Identifier: GPL-2.0-only
/*
 * The queue of messages about device groups; see devgroup_cluster.h. The fetcher
 * takes one at a time for each broker that it is connected to. A message is written
 * when it is taken. If its owner's state has changed since, or if no answer came, it is
 * written and sent again. Messages to this broker itself go through the same queue, but
 * need no connection.
 */
#include "broker/broker.h"
#include "broker/cluster.h"
#include "codec/kafka_error.h"
#include "control/fetcher_ops.h"
#include "devgroups/devgroup_cluster.h"
#include "devgroups/devgroup_lead.h"
#include "devgroups/devgroup_local.h"
#include "devgroups/devgroup_offsets.h"

/* Size limit for one message, enough for all partitions of a topic and the names of the devices */
#define KBR_DEVGROUP_MESSAGE_MAX	(1u << 20)

static void kbr_devgroup_queue_locked(struct kbr_devgroup_outbox *outbox,
				      struct kbr_devgroup_update *update)
{
	lockdep_assert_held(&outbox->lock);
	list_add_tail(&update->node, &outbox->updates);
}

void kbr_devgroup_send(struct kbr_broker *broker, struct kbr_devgroup_update *update, s32 to)
{
	struct kbr_devgroup_outbox *outbox = broker->devgroup_outbox;

	spin_lock(&outbox->lock);
	if (outbox->stopped || to < 0)
		goto out;
	update->to = to;
	if (update->under_way) {
		update->again = true;
	} else if (list_empty(&update->node)) {
		update->ops->get(update);
		kbr_devgroup_queue_locked(outbox, update);
	}
	queue_work(broker->work_wq, &outbox->work);
out:
	spin_unlock(&outbox->lock);
}

u64 kbr_devgroup_sequence(struct kbr_broker *broker)
{
	struct kbr_devgroup_outbox *outbox = broker->devgroup_outbox;
	u64 sequence;

	spin_lock(&outbox->lock);
	sequence = ++outbox->sequence;
	spin_unlock(&outbox->lock);
	return sequence;
}

bool kbr_devgroup_is_idle(struct kbr_broker *broker, struct kbr_devgroup_update *update)
{
	struct kbr_devgroup_outbox *outbox = broker->devgroup_outbox;
	bool idle;

	spin_lock(&outbox->lock);
	idle = outbox->stopped || (list_empty(&update->node) && !update->under_way);
	spin_unlock(&outbox->lock);
	return idle;
}

bool kbr_devgroup_waits(struct kbr_broker *broker, s32 to)
{
	struct kbr_devgroup_outbox *outbox = broker->devgroup_outbox;
	struct kbr_devgroup_update *update;
	bool waits = false;

	spin_lock(&outbox->lock);
	list_for_each_entry(update, &outbox->updates, node) {
		waits = update->to == to;
		if (waits)
			break;
	}
	spin_unlock(&outbox->lock);
	return waits;
}

/* Dequeue the oldest update for @to and mark it in flight. Returns it with the queue's reference, or NULL. */
static struct kbr_devgroup_update *kbr_devgroup_take(struct kbr_devgroup_outbox *outbox, s32 to)
{
	struct kbr_devgroup_update *update, *found = NULL;

	spin_lock(&outbox->lock);
	list_for_each_entry(update, &outbox->updates, node) {
		if (update->to != to)
			continue;
		list_del_init(&update->node);
		update->under_way = true;
		update->again = false;
		found = update;
		break;
	}
	spin_unlock(&outbox->lock);
	return found;
}

/* Finish an update that was in flight. Requeue it if @again is set or its owner's state has changed. */
static void kbr_devgroup_end_update(struct kbr_broker *broker, struct kbr_devgroup_update *update,
				    bool again)
{
	struct kbr_devgroup_outbox *outbox = broker->devgroup_outbox;

	spin_lock(&outbox->lock);
	update->under_way = false;
	again = (again || update->again) && !outbox->stopped;
	if (again) {
		kbr_devgroup_queue_locked(outbox, update);
		queue_work(broker->work_wq, &outbox->work);
	}
	spin_unlock(&outbox->lock);
	if (!again)
		update->ops->put(update);
}

struct kbr_devgroup_update *kbr_devgroup_next(struct kbr_broker *broker, s32 to,
					      struct kbr_wire_writer *w)
{
	struct kbr_devgroup_update *update;

	while ((update = kbr_devgroup_take(broker->devgroup_outbox, to))) {
		if (update->ops->write(update, w))
			return update;
		kbr_devgroup_end_update(broker, update, false);
	}
	return NULL;
}

void kbr_devgroup_answered(struct kbr_broker *broker, struct kbr_devgroup_update *update, s16 code)
{
	update->ops->answered(update, code);
	kbr_devgroup_end_update(broker, update, false);
}

/* Check in @ms whether the nodes of @node's device group are still alive. */
static void kbr_devgroup_watch_locked(struct kbr_broker *broker, struct kbr_devgroup_node *node,
				      unsigned int ms)
{
	struct kbr_devgroup *dg = node->dg;

	kref_get(&dg->ref);
	if (mod_delayed_work(broker->work_wq, &dg->lead->watch, msecs_to_jiffies(ms)))
		kbr_devgroup_put(dg);	/* not the last reference: the node holds one */
}

/* Mark @node as possibly dead, and probe it with an update; a response within the grace period clears the mark. */
static void kbr_devgroup_miss_locked(struct kbr_broker *broker, struct kbr_devgroup_node *node)
{
	struct kbr_devgroup_outbox *outbox = broker->devgroup_outbox;

	lockdep_assert_held(&outbox->lock);
	if (node->lost)
		return;
	node->lost = true;
	node->lost_at = jiffies;
	kbr_devgroup_watch_locked(broker, node, KBR_DEVGROUP_GRACE_MS + 1);
	if (node->update.under_way || !list_empty(&node->update.node))
		return;
	kref_get(&node->ref);
	node->update.to = node->id;
	kbr_devgroup_queue_locked(outbox, &node->update);
	queue_work(broker->work_wq, &outbox->work);
}

/* Dequeue the oldest obsolete update for @peer. Returns it with the queue's reference, or NULL. */
static struct kbr_devgroup_update *kbr_devgroup_take_void(struct kbr_devgroup_outbox *outbox,
							  s32 peer)
{
	struct kbr_devgroup_update *update, *found = NULL;

	spin_lock(&outbox->lock);
	list_for_each_entry(update, &outbox->updates, node) {
		if (update->to != peer || !update->ops->is_void || !update->ops->is_void(update))
			continue;
		list_del_init(&update->node);
		found = update;
		break;
	}
	spin_unlock(&outbox->lock);
	return found;
}

void kbr_devgroup_lost(struct kbr_broker *broker, s32 peer, struct kbr_devgroup_update *update)
{
	struct kbr_devgroup_outbox *outbox = broker->devgroup_outbox;
	struct kbr_devgroup_node *node;

	if (update)
		kbr_devgroup_end_update(broker, update, true);
	while ((update = kbr_devgroup_take_void(outbox, peer)))
		update->ops->put(update);
	spin_lock(&outbox->lock);
	list_for_each_entry(node, &outbox->nodes, all) {
		if (node->id == peer && !outbox->stopped)
			kbr_devgroup_miss_locked(broker, node);
	}
	spin_unlock(&outbox->lock);
}

void kbr_devgroups_peer_changed(struct kbr_broker *broker, s32 id)
{
	struct kbr_devgroup_outbox *outbox = broker->devgroup_outbox;
	struct kbr_devgroup_node *node;
	struct kbr_peer peer;
	bool fenced;

	if (id == READ_ONCE(broker->id))
		return;
	fenced = !kbr_cluster_peer(broker, id, &peer) && peer.fenced;
	spin_lock(&outbox->lock);
	list_for_each_entry(node, &outbox->nodes, all) {
		if (node->id != id || outbox->stopped)
			continue;
		if (fenced)
			kbr_devgroup_miss_locked(broker, node);
		else
			kbr_devgroup_watch_locked(broker, node, 0);
	}
	spin_unlock(&outbox->lock);
}

void kbr_devgroups_upkeep(struct kbr_broker *broker)
{
	struct kbr_devgroup_outbox *outbox = broker->devgroup_outbox;
	struct kbr_devgroup_node *node;

	spin_lock(&outbox->lock);
	/* The delay lets the nodes of a group share one run. */
	list_for_each_entry(node, &outbox->nodes, all)
		if (READ_ONCE(node->dg->members_count) > 1 && !outbox->stopped)
			kbr_devgroup_watch_locked(broker, node, 1);
	spin_unlock(&outbox->lock);
}

void kbr_devgroups_topic_grown(struct kbr_topic *topic)
{
	struct kbr_devgroup_outbox *outbox = topic->broker->devgroup_outbox;
	struct kbr_devgroup_local *local;
	struct kbr_devgroup_node *node;

	/* A node may have ignored the grant of a partition that it did not know. Its STATE makes that come again. */
	mutex_lock(&outbox->locals_lock);
	list_for_each_entry(local, &outbox->locals, node)
		if (local->dg->topic == topic)
			kbr_devgroup_send(topic->broker, &local->update, READ_ONCE(local->leader));
	mutex_unlock(&outbox->locals_lock);
	/* At the coordinator, the commit work adds the partitions and grants them. */
	spin_lock(&outbox->lock);
	list_for_each_entry(node, &outbox->nodes, all)
		if (node->dg->topic == topic && !outbox->stopped)
			kbr_devgroup_linger(node->dg, 0);
	spin_unlock(&outbox->lock);
}

s16 kbr_devgroup_receive(struct kbr_broker *broker, s32 from, s64 epoch, struct kbr_wire_reader *r)
{
	struct kbr_devgroup_message message;

	kbr_devgroup_get_head(r, &message);
	if (message.kind == KBR_DEVGROUP_STATE)
		return kbr_devgroup_lead_receive(broker, from, epoch, &message, r);
	return kbr_devgroup_local_receive(broker, from, &message, r);
}

/* Deliver the updates that this broker has addressed to itself. */
static void kbr_devgroup_deliver(struct kbr_broker *broker)
{
	s32 me = READ_ONCE(broker->id);
	struct kbr_devgroup_update *update;
	struct kbr_wire_writer w;
	struct kbr_wire_reader r;
	s16 code;

	kbr_wire_writer_init(&w, KBR_DEVGROUP_MESSAGE_MAX, false);
	while ((update = kbr_devgroup_next(broker, me, &w))) {
		code = KBR_KAFKA_COORDINATOR_NOT_AVAILABLE;
		if (!w.err) {
			kbr_wire_reader_init(&r, w.buf, w.len, false);
			code = kbr_devgroup_receive(broker, me, kbr_cluster_epoch(broker), &r);
		}
		kbr_devgroup_answered(broker, update, code);
		w.len = 0;
		w.err = 0;
		cond_resched();
	}
	kbr_wire_writer_free(&w);
}

/* Return the lowest node id above @after for which an update is queued, or -1. */
static s32 kbr_devgroup_next_peer(struct kbr_devgroup_outbox *outbox, s32 after)
{
	struct kbr_devgroup_update *update;
	s32 next = -1;

	spin_lock(&outbox->lock);
	list_for_each_entry(update, &outbox->updates, node)
		if (update->to > after && (next < 0 || update->to < next))
			next = update->to;
	spin_unlock(&outbox->lock);
	return next;
}

static void kbr_devgroup_outbox_work(struct work_struct *work)
{
	struct kbr_devgroup_outbox *outbox = container_of(work, struct kbr_devgroup_outbox, work);
	struct kbr_broker *broker = outbox->broker;
	s32 to = -1;

	while ((to = kbr_devgroup_next_peer(outbox, to)) >= 0) {
		if (to == READ_ONCE(broker->id))
			kbr_devgroup_deliver(broker);
		else if (kbr_cluster_is_member(broker))
			kbr_fetcher_wake(broker, KBR_LINK_FOR_DEVGROUPS, to);
	}
}

void kbr_devgroup_outbox_init(struct kbr_broker *broker)
{
	struct kbr_devgroup_outbox *outbox = broker->devgroup_outbox;

	outbox->broker = broker;
	spin_lock_init(&outbox->lock);
	INIT_LIST_HEAD(&outbox->updates);
	INIT_LIST_HEAD(&outbox->nodes);
	INIT_WORK(&outbox->work, kbr_devgroup_outbox_work);
	mutex_init(&outbox->locals_lock);
	INIT_LIST_HEAD(&outbox->locals);
}

void kbr_devgroup_outbox_stop(struct kbr_broker *broker)
{
	struct kbr_devgroup_outbox *outbox = broker->devgroup_outbox;
	struct kbr_devgroup_update *update;

	spin_lock(&outbox->lock);
	outbox->stopped = true;
	spin_unlock(&outbox->lock);
	cancel_work_sync(&outbox->work);
	for (;;) {
		spin_lock(&outbox->lock);
		update = list_first_entry_or_null(&outbox->updates, struct kbr_devgroup_update,
						  node);
		if (update)
			list_del_init(&update->node);
		spin_unlock(&outbox->lock);
		if (!update)
			break;
		update->ops->put(update);
	}
}
