// SPDX-License-Identifier: GPL-2.0-only
/* Messages about transactions to other brokers; see txn_outbox.h. */
#include <linux/overflow.h>
#include <linux/slab.h>
#include <linux/string.h>

#include "base/clock.h"
#include "codec/proto/proto.h"
#include "control/fetcher_ops.h"
#include "txn/txn_internal.h"
#include "txn/txn_outbox.h"

/* No more messages are added to a request once it names this many partitions */
#define KBR_TXN_OUTBOX_PARTITIONS	5000

/* ---- messages ---- */

static void kbr_txn_msg_release(struct kref *ref)
{
	struct kbr_txn_msg *msg = container_of(ref, struct kbr_txn_msg, ref);

	kbr_txn_put(msg->txn);
	kbr_txn_set_put(msg->set);
	kfree(msg->id.at);
	kvfree(msg);
}

void kbr_txn_msg_put(struct kbr_txn_msg *msg)
{
	if (msg)
		kref_put(&msg->ref, kbr_txn_msg_release);
}

static struct kbr_txn_msg *kbr_txn_msg_new(struct kbr_broker *broker, s32 to, s16 key,
					   struct kbr_txn_set *set)
{
	struct kbr_txn_msg *msg;

	msg = kvzalloc(struct_size(msg, codes, set->count), GFP_KERNEL_ACCOUNT);
	if (!msg) {
		kbr_txn_set_put(set);
		return NULL;
	}
	kref_init(&msg->ref);
	msg->broker = broker;
	msg->to = to;
	msg->key = key;
	msg->set = set;
	msg->since_ms = kbr_clock_mono_ms();
	return msg;
}

/* Queue @msg, with a reference for the queue, and wake the link to its destination. */
static void kbr_txn_msg_queue(struct kbr_txn_msg *msg)
{
	struct kbr_txns *txns = msg->broker->txns;

	kref_get(&msg->ref);
	spin_lock(&txns->outbox_lock);
	msg->queued = true;
	list_add_tail(&msg->node, &txns->msgs);
	spin_unlock(&txns->outbox_lock);
	kbr_fetcher_wake(msg->broker, msg->txn ? KBR_LINK_FOR_MARKERS : KBR_LINK_FOR_QUESTIONS,
			 msg->to);
}

struct kbr_txn_msg *kbr_txn_outbox_markers(struct kbr_txn *txn, s32 to,
					   const struct kbr_txn_marker *marker,
					   struct kbr_txn_set *set)
{
	struct kbr_txn_msg *msg;

	msg = kbr_txn_msg_new(txn->txns->broker, to, KBR_API_WRITE_TXN_MARKERS, set);
	if (!msg)
		return NULL;
	kref_get(&txn->ref);
	msg->txn = txn;
	msg->marker = *marker;
	kbr_txn_msg_queue(msg);
	return msg;
}

struct kbr_txn_msg *kbr_txn_outbox_question(struct kbr_broker *broker, s32 to,
					    const struct kbr_txn_who *who, struct kbr_txn_set *set,
					    bool add)
{
	struct kbr_txn_msg *msg;

	msg = kbr_txn_msg_new(broker, to, KBR_API_ADD_PARTITIONS_TO_TXN, set);
	if (!msg)
		return NULL;
	msg->id.at = kmemdup_nul(who->id.at, who->id.len, GFP_KERNEL_ACCOUNT);
	if (!msg->id.at) {
		kbr_txn_msg_put(msg);
		return NULL;
	}
	msg->id.len = who->id.len;
	msg->add = add;
	msg->marker.producer_id = who->producer_id;
	msg->marker.producer_epoch = who->producer_epoch;
	kbr_txn_msg_queue(msg);
	return msg;
}

bool kbr_txn_msg_recall(struct kbr_txn_msg *msg)
{
	struct kbr_txns *txns = msg->broker->txns;
	bool queued;

	spin_lock(&txns->outbox_lock);
	queued = msg->queued;
	if (queued)
		list_del(&msg->node);
	msg->queued = false;
	spin_unlock(&txns->outbox_lock);
	if (queued)
		kbr_txn_msg_put(msg);
	return queued;
}

/* Complete @msg, whose codes are filled in, and notify its sender. */
static void kbr_txn_msg_end(struct kbr_txn_msg *msg)
{
	list_del(&msg->node);
	/* Publish the codes; pairs with the acquire in kbr_txn_msg_answered(). */
	smp_store_release(&msg->answered, true);
	/* The wait queue is shared, because a waiter may free its message before it leaves the queue. */
	wake_up_all(&msg->broker->txns->answers);
	if (msg->txn) {
		mutex_lock(&msg->txn->lock);
		kbr_txn_kick_locked(msg->txn);
		mutex_unlock(&msg->txn->lock);
	}
	kbr_txn_msg_put(msg);
}

/* ---- for the receiving broker ---- */

/* Look up the topic at @r, by id if the message has one. Unless @renamed is set, the name must match too. */
static struct kbr_topic *kbr_txn_outbox_lookup(struct kbr_broker *broker, struct kbr_wire_reader *r, bool renamed)
{
	const struct kbr_str name = kbr_get_string(r);
	u8 id[sizeof_field(struct kbr_topic, id)];
	char text[KBR_TOPIC_NAME_MAX + 1];
	struct kbr_topic *topic;
	s32 count;

	if (r->bad || kbr_str_copy(&name, text, sizeof(text)))
		return NULL;
	for (count = kbr_get_count(r); count > 0; count--)
		kbr_get_s32(r);
	/* Administrators send no id. */
	if (!kbr_get_identity(r, id))
		return kbr_topic_lookup(broker, text);
	topic = kbr_topic_lookup_id(broker, id);
	if (!topic || renamed || !strcmp(topic->name, text))
		return topic;
	kbr_topic_put(topic);
	return NULL;
}

struct kbr_topic *kbr_txn_outbox_lookup_topic(struct kbr_broker *broker, struct kbr_wire_reader r)
{
	return kbr_txn_outbox_lookup(broker, &r, false);
}

struct kbr_topic *kbr_txn_outbox_lookup_marked(struct kbr_broker *broker, struct kbr_wire_reader r)
{
	return kbr_txn_outbox_lookup(broker, &r, true);
}

/* ---- for the fetcher ---- */

static struct kbr_txn_msg *kbr_txn_outbox_find_locked(struct kbr_txns *txns, s32 to, s16 key)
{
	struct kbr_txn_msg *msg;

	lockdep_assert_held(&txns->outbox_lock);
	list_for_each_entry(msg, &txns->msgs, node)
		if (msg->to == to && msg->key == key)
			return msg;
	return NULL;
}

bool kbr_txn_outbox_waits(struct kbr_broker *broker, s32 to, s16 key)
{
	struct kbr_txns *txns = kbr_txns_of(broker);
	bool waits;

	if (!txns)
		return false;
	spin_lock(&txns->outbox_lock);
	waits = kbr_txn_outbox_find_locked(txns, to, key);
	spin_unlock(&txns->outbox_lock);
	return waits;
}

/* Encode the topics of @msg. A topic without an id gets the id of the local topic of that name, if that exists. */
static void kbr_txn_msg_write_topics(struct kbr_wire_writer *w,
				     const struct kbr_txn_msg *msg)
{
	const struct kbr_txn_set *set = msg->set;
	const struct kbr_txn_item *item;
	struct kbr_topic *topic;
	u32 i = 0;

	kbr_put_count(w, kbr_txn_set_topics(set));
	while (i < set->count) {
		item = &set->items[i];
		topic = kbr_txn_item_has_id(item) ? NULL : kbr_topic_lookup(msg->broker, item->topic.at);
		i = kbr_txn_set_encode_topic(w, set, i);
		kbr_put_uvarint(w, 1);
		kbr_put_identity(w, topic ? topic->id : item->id, -1);
		kbr_topic_put(topic);
	}
}

static void kbr_txn_msg_write(struct kbr_wire_writer *w, const struct kbr_txn_msg *msg)
{
	const struct kbr_txn_marker *marker = &msg->marker;

	if (msg->key == KBR_API_ADD_PARTITIONS_TO_TXN)
		kbr_put_str(w, &msg->id);
	kbr_put_s64(w, marker->producer_id);
	kbr_put_s16(w, marker->producer_epoch);
	/* This is verify_only for a question, and the transaction's result for a marker. */
	kbr_put_bool(w, msg->key == KBR_API_ADD_PARTITIONS_TO_TXN ? !msg->add : marker->commit);
	kbr_txn_msg_write_topics(w, msg);
	if (msg->key == KBR_API_WRITE_TXN_MARKERS) {
		kbr_put_s32(w, marker->coordinator_epoch);
		kbr_put_s8(w, marker->raised ? KBR_TXN_VERSION_2 : 0);
	}
	kbr_put_tags(w);
}

void kbr_txn_outbox_take(struct kbr_broker *broker, s32 to, s16 key,
			 struct kbr_wire_writer *w, struct list_head *sent)
{
	struct kbr_txns *txns = broker->txns;
	u32 partitions = 0, count = 0;
	struct kbr_txn_msg *msg;

	while (partitions < KBR_TXN_OUTBOX_PARTITIONS) {
		spin_lock(&txns->outbox_lock);
		msg = kbr_txn_outbox_find_locked(txns, to, key);
		if (msg) {
			msg->queued = false;
			list_move_tail(&msg->node, sent);
		}
		spin_unlock(&txns->outbox_lock);
		if (!msg)
			break;
		partitions += msg->set->count;
		count++;
	}
	kbr_put_count(w, count);
	list_for_each_entry(msg, sent, node)
		kbr_txn_msg_write(w, msg);
	kbr_put_tags(w);
}

/* Decode the error codes for @msg. Returns false unless the response lists its partitions in the same order. */
static bool kbr_txn_msg_read(struct kbr_txn_msg *msg, struct kbr_wire_reader *r)
{
	const struct kbr_txn_set *set = msg->set;
	s32 topics, partitions;
	struct kbr_str name;
	u32 at = 0;

	if (msg->key == KBR_API_ADD_PARTITIONS_TO_TXN) {
		name = kbr_get_string(r);
		if (r->bad || !kbr_str_same(&name, &msg->id))
			return false;
	} else if (kbr_get_s64(r) != msg->marker.producer_id) {
		return false;
	}
	for (topics = kbr_get_count(r); topics > 0; topics--) {
		name = kbr_get_string(r);
		for (partitions = kbr_get_count(r); partitions > 0; partitions--) {
			if (r->bad || at == set->count || !kbr_str_same(&name, &set->items[at].topic) ||
			    kbr_get_s32(r) != set->items[at].partition)
				return false;
			msg->codes[at++] = kbr_get_s16(r);
			kbr_get_tags(r);
		}
		kbr_get_tags(r);
	}
	kbr_get_tags(r);
	return !r->bad && at == set->count;
}

int kbr_txn_outbox_answered(struct list_head *sent, s16 key, struct kbr_wire_reader *r)
{
	struct kbr_txn_msg *msg, *next;
	s32 count;

	if (key == KBR_API_ADD_PARTITIONS_TO_TXN) {
		kbr_get_s32(r);	/* throttle_time_ms */
		if (kbr_get_s16(r))
			return -EPROTO;
	}
	count = kbr_get_count(r);
	list_for_each_entry(msg, sent, node)
		if (!count-- || !kbr_txn_msg_read(msg, r))
			return -EPROTO;
	if (count)
		return -EPROTO;
	list_for_each_entry_safe(msg, next, sent, node)
		kbr_txn_msg_end(msg);
	return 0;
}

void kbr_txn_outbox_lost(struct list_head *sent)
{
	struct kbr_txn_msg *msg, *next;
	u32 i;

	list_for_each_entry_safe(msg, next, sent, node) {
		for (i = 0; i < msg->set->count; i++)
			msg->codes[i] = KBR_KAFKA_TIMED_OUT;
		kbr_txn_msg_end(msg);
	}
}

/* Fail the unsent messages of API @key for broker @to, or all unsent messages if @to is -1. */
static void kbr_txn_outbox_give_up(struct kbr_txns *txns, s32 to, s16 key)
{
	struct kbr_txn_msg *msg, *next;
	LIST_HEAD(lost);

	spin_lock(&txns->outbox_lock);
	list_for_each_entry_safe(msg, next, &txns->msgs, node) {
		if (to >= 0 && (msg->to != to || msg->key != key))
			continue;
		msg->queued = false;
		list_move_tail(&msg->node, &lost);
	}
	spin_unlock(&txns->outbox_lock);
	kbr_txn_outbox_lost(&lost);
}

void kbr_txn_outbox_unreached(struct kbr_broker *broker, s32 to, s16 key)
{
	if (kbr_txns_of(broker))
		kbr_txn_outbox_give_up(broker->txns, to, key);
}

void kbr_txn_outbox_stop(struct kbr_broker *broker)
{
	kbr_txn_outbox_give_up(broker->txns, -1, 0);
}
