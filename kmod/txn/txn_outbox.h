/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Transaction messages between the brokers of a cluster. Coordinators send markers to partition leaders
 * (WriteTxnMarkers). Leaders send "questions" to coordinators, to verify that partitions belong to a transaction or
 * to add them (AddPartitionsToTxn 4). The fetcher owns the connections, and sends all pending messages for a broker
 * in one request; see txn_outbox.c.
 *
 * A message identifies each topic by name and id, and is refused until both brokers agree on them. So no
 * transaction begins in a topic that its coordinator does not know, and no marker for a deleted topic ends a
 * transaction in a new topic of the same name.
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

/* The versions of WriteTxnMarkers and AddPartitionsToTxn that brokers send */
#define KBR_TXN_MARKERS_VERSION		2
#define KBR_TXN_QUESTIONS_VERSION	4

/**
 * struct kbr_txn_msg - transaction markers, or a question (AddPartitionsToTxn), for another broker
 * @ref: held by the sender, and by the queue or the connection
 * @node: in kbr_txns.msgs, or in the link's list of sent messages
 * @own: markers only: in kbr_txn.msgs (used only by that id's work)
 * @broker: this broker
 * @to: node.id of the destination
 * @key: KBR_API_WRITE_TXN_MARKERS or KBR_API_ADD_PARTITIONS_TO_TXN
 * @since_ms: when the message was created (monotonic)
 * @queued: the message is not sent yet (kbr_txns.outbox_lock)
 * @answered: @codes are valid (release/acquire); kbr_txns.answers is woken afterwards
 * @add: questions only: add the partitions instead of verifying them
 * @txn: markers only: the transactional id, a reference; its work is queued when the response arrives
 * @id: questions only: the transactional id, owned
 * @marker: the marker's contents; a question uses only the producer id and epoch
 * @set: the partitions, a reference
 * @codes: the Kafka error code for each partition of @set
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
/** kbr_txn_msg_answered() - true once @msg->codes are valid */
static inline bool kbr_txn_msg_answered(const struct kbr_txn_msg *msg)
{
	/* pairs with the release in kbr_txn_msg_end() */
	return smp_load_acquire(&msg->answered);
}

void kbr_txn_msg_put(struct kbr_txn_msg *msg);
/** kbr_txn_outbox_stop() - at broker stop, fail all unsent messages with a timeout */
void kbr_txn_outbox_stop(struct kbr_broker *broker);

/**
 * kbr_txn_outbox_lookup_topic() - look up a topic of a received message
 * @r: positioned at one topic of a validated request: its name, partitions and tags
 *
 * Return: a reference; NULL if this broker has no topic with that name and id.
 */
struct kbr_topic *kbr_txn_outbox_lookup_topic(struct kbr_broker *broker, struct kbr_wire_reader r);
/** kbr_txn_outbox_lookup_marked() - look up a marker's topic, which may have been undeleted under another name */
struct kbr_topic *kbr_txn_outbox_lookup_marked(struct kbr_broker *broker, struct kbr_wire_reader r);

/* For the fetcher: one caller at a time for each broker and @key */

/** kbr_txn_outbox_waits() - true if a message of API @key is queued for broker @to */
bool kbr_txn_outbox_waits(struct kbr_broker *broker, s32 to, s16 key);
/** kbr_txn_outbox_take() - encode the body of the next request to broker @to, and move its messages to @sent */
void kbr_txn_outbox_take(struct kbr_broker *broker, s32 to, s16 key,
			 struct kbr_wire_writer *w, struct list_head *sent);
/**
 * kbr_txn_outbox_answered() - decode the response at @r, and complete the messages in @sent
 *
 * Return: 0; -EPROTO if the response is malformed or does not match, in which case the caller still owns @sent.
 */
int kbr_txn_outbox_answered(struct list_head *sent, s16 key, struct kbr_wire_reader *r);
/** kbr_txn_outbox_lost() - fail the messages in @sent with a timeout, because no response will come */
void kbr_txn_outbox_lost(struct list_head *sent);
/** kbr_txn_outbox_unreached() - fail the unsent messages of API @key for the unreachable broker @to */
void kbr_txn_outbox_unreached(struct kbr_broker *broker, s32 to, s16 key);

#endif /* _KBR_TXN_TXN_OUTBOX_H */
