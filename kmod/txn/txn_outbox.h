/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * What the brokers of a cluster say to each other about transactions: coordinators
 * send markers to the leaders of partitions (WriteTxnMarkers), and leaders ask
 * coordinators which partitions belong to a transaction, or to add some
 * (AddPartitionsToTxn 4). Each is a message. The fetcher has the connections, and sends
 * all messages that wait for a broker in one request; see txn_outbox.c.
 *
 * A message names each topic with its id, too, and is refused until both brokers have the same
 * topic of that name. So no transaction begins in a topic that its coordinator has not heard
 * of, and no marker for a deleted topic ends a transaction in the next one of its name.
 */
#ifndef _KBR_TXN_TXN_OUTBOX_H
#define _KBR_TXN_TXN_OUTBOX_H

#include <linux/kref.h>
#include <linux/list.h>
#include <linux/types.h>

#include "codec/txn_marker.h"
#include "codec/wire.h"

struct kbr_broker;
struct kbr_topic;
struct kbr_txn;
struct kbr_txn_set;
struct kbr_txn_who;

/* Versions of both requests */
#define KBR_TXN_MARKERS_VERSION_OLD	1
#define KBR_TXN_MARKERS_VERSION		2
#define KBR_TXN_QUESTIONS_VERSION	4

/**
 * struct kbr_txn_msg - something for another broker
 * @ref: kref: who has written it, and the queue or the connection
 * @node: in kbr_txns.msgs, or among those that were sent
 * @own: markers: in kbr_txn.msgs (its work alone)
 * @broker: this broker
 * @to: node.id
 * @key: KBR_API_WRITE_TXN_MARKERS or KBR_API_ADD_PARTITIONS_TO_TXN
 * @since_ms: when it was written (monotonic)
 * @queued: it was not sent yet (kbr_txns.outbox_lock)
 * @answered: @codes are there (release/acquire); then kbr_txns.answers is woken
 * @add: a question: the partitions are to be added, not only verified
 * @txn: markers: whose, a reference; its work runs then
 * @id: a question: transactional id, owned
 * @marker: what the markers say; a question has the producer alone
 * @set: the partitions, a reference
 * @codes: Kafka's error of each
 */
struct kbr_txn_msg {
	struct kref ref;
	struct list_head node;
	struct list_head own;
	struct kbr_broker *broker;
	s32 to;
	s16 key;
	s64 since_ms;
	bool queued;
	bool answered;
	bool add;
	struct kbr_txn *txn;
	struct kbr_str id;
	struct kbr_txn_marker marker;
	struct kbr_txn_set *set;
	s16 codes[];
};

/**
 * kbr_txn_outbox_markers() - send markers of @txn to broker @to
 * @set: partitions; taken over, also on error
 *
 * Return: the message, a reference, or NULL on -ENOMEM.
 */
struct kbr_txn_msg *kbr_txn_outbox_markers(struct kbr_txn *txn, s32 to,
					   const struct kbr_txn_marker *marker,
					   struct kbr_txn_set *set);
/** kbr_txn_outbox_question() - ask broker @to whether @set belongs to the transaction of @who, or to @add it */
struct kbr_txn_msg *kbr_txn_outbox_question(struct kbr_broker *broker, s32 to,
					    const struct kbr_txn_who *who, struct kbr_txn_set *set,
					    bool add);
/** kbr_txn_msg_recall() - take @msg out of the queue; false: it was sent already */
bool kbr_txn_msg_recall(struct kbr_txn_msg *msg);
/** kbr_txn_msg_answered() - are there @msg->codes? */
static inline bool kbr_txn_msg_answered(const struct kbr_txn_msg *msg)
{
	/* pairs with the release in kbr_txn_msg_end() */
	return smp_load_acquire(&msg->answered);
}

void kbr_txn_msg_put(struct kbr_txn_msg *msg);
/** kbr_txn_outbox_stop() - the broker stops: there is no answer to what was not sent */
void kbr_txn_outbox_stop(struct kbr_broker *broker);

/**
 * kbr_txn_outbox_lookup_topic() - the topic that a message means
 * @r: at one topic of a checked request: its name, partitions and tags
 *
 * Return: a reference; NULL if this broker has no topic of that name, or another one.
 */
struct kbr_topic *kbr_txn_outbox_lookup_topic(struct kbr_broker *broker, struct kbr_wire_reader r);
/** kbr_txn_outbox_lookup_marked() - the same for markers: their topic may have come back under another name */
struct kbr_topic *kbr_txn_outbox_lookup_marked(struct kbr_broker *broker, struct kbr_wire_reader r);

/* For the fetcher: one caller at a time for each broker and @key */

/** kbr_txn_outbox_waits() - is there something to say to @to? */
bool kbr_txn_outbox_waits(struct kbr_broker *broker, s32 to, s16 key);
/** kbr_txn_outbox_take() - write the body of the next request to @to; its messages go to @sent */
void kbr_txn_outbox_take(struct kbr_broker *broker, s32 to, s16 key, s16 version,
			 struct kbr_wire_writer *w, struct list_head *sent);
/**
 * kbr_txn_outbox_answered() - the answer to @sent
 *
 * Return: 0; -EPROTO it is malformed, or answers something else: then @sent is still the caller's.
 */
int kbr_txn_outbox_answered(struct list_head *sent, s16 key, struct kbr_wire_reader *r);
/** kbr_txn_outbox_lost() - there is no answer to @sent */
void kbr_txn_outbox_lost(struct list_head *sent);
/** kbr_txn_outbox_unreached() - nor to what waits for @to, which cannot be reached */
void kbr_txn_outbox_unreached(struct kbr_broker *broker, s32 to, s16 key);

#endif /* _KBR_TXN_TXN_OUTBOX_H */
