// SPDX-License-Identifier: GPL-2.0-only
/*
 * AddPartitionsToTxn 4: a partition leader calls the coordinator about any number of transactions. For each, it either
 * verifies that partitions belong to the transaction, or adds them (transaction.version 2). All additions of a request
 * start together and share a sync.
 *
 * The leader sends its next request only after this one's response. So an addition that
 * takes long is answered with CONCURRENT_TRANSACTIONS, and the leader asks again.
 *
 * A verification waits in the same way if its refusal needs a proof that this broker coordinates.
 *
 * As in Kafka, a client with the ClusterAction permission may send the same requests.
 */
#include <linux/mm.h>
#include <linux/overflow.h>

#include "server/txn_request.h"
#include "txn/txn_outbox.h"

/* Longest wait for partitions to be added to a transaction, ms; the leader's other verifications wait meanwhile */
#define KBR_TXN_PEER_MS		100
/* The same for a proof of leadership, which a repeated request would have to begin again */
#define KBR_TXN_PEER_PROOF_MS	1000
/* Most transactions that one request adds partitions to, and most partitions for each */
#define KBR_TXN_PEER_MAX	KBR_FETCH_PARTITIONS_MAX

/**
 * struct kbr_txn_addition - partitions that are added to one transaction
 * @verify_only: the one partition is not added, but must belong to the transaction
 * @who: the transaction's producer
 * @set: the partitions, a reference
 * @progress: the coordinator's progress with the addition
 * @code: the result, or KBR_TXN_WAIT while it is pending
 */
struct kbr_txn_addition {
	bool verify_only;
	struct kbr_txn_who who;
	struct kbr_txn_set *set;
	struct kbr_txn_progress progress;
	s16 code;
};

/**
 * struct kbr_txn_peer - the state of a leader's AddPartitionsToTxn request
 * @began: when the request began
 * @entries: wait queue entries, one for each of @additions
 * @count: entries of @additions in use
 * @additions: in the order of the request
 */
struct kbr_txn_peer {
	ktime_t began;
	struct kbr_waiter_entry *entries;
	u32 count;
	struct kbr_txn_addition additions[];
};

/* Read one transaction's partitions into @items, unless that is NULL. Return: their number. */
static u32 kbr_txn_peer_get_topics(struct kbr_wire_reader *r, struct kbr_txn_item *items)
{
	struct kbr_txn_item item = {};
	s32 topics, count;
	u32 sum = 0;

	for (topics = kbr_get_count(r); topics > 0; topics--) {
		item.topic = kbr_get_string(r);
		for (count = kbr_get_count(r); count > 0; count--, sum++) {
			item.partition = kbr_get_s32(r);
			if (items)
				items[sum] = item;
		}
		kbr_get_tags(r);
	}
	return sum;
}

/*
 * The leader may learn of a partition before this broker does. The coordinator writes no marker to a partition that it
 * does not know, so no transaction may start there yet.
 */
static bool kbr_txn_peer_knows(struct kbr_topic *topic, s32 partition)
{
	return topic && partition >= 0 && kbr_topic_partition(topic, partition);
}

/* Does this broker know all partitions of the transaction whose topics are at @r? */
static bool kbr_txn_peer_knows_all(struct kbr_broker *broker, struct kbr_wire_reader r)
{
	struct kbr_topic *topic;
	s32 topics, count;
	bool known = true;

	for (topics = kbr_get_count(&r); topics > 0 && known; topics--) {
		topic = kbr_txn_outbox_lookup_topic(broker, r);
		kbr_get_string(&r);
		for (count = kbr_get_count(&r); count > 0; count--)
			known &= kbr_txn_peer_knows(topic, kbr_get_s32(&r));
		kbr_get_tags(&r);
		kbr_topic_put(topic);
	}
	return known;
}

/* Build @add->set from the @count partitions at @r. Return: KBR_TXN_WAIT on success, else a Kafka error. */
static s16 kbr_txn_peer_take(struct kbr_broker *broker, struct kbr_txn_addition *add,
			     struct kbr_wire_reader r, u32 count)
{
	struct kbr_txn_item *items;

	if (!count || count > KBR_TXN_PEER_MAX)
		return KBR_KAFKA_INVALID_REQUEST;
	if (!kbr_txn_peer_knows_all(broker, r))
		return KBR_KAFKA_UNKNOWN_TOPIC;
	items = kvmalloc_array(count, sizeof(*items), GFP_KERNEL);
	if (!items)
		return KBR_KAFKA_COORDINATOR_NOT_AVAILABLE;
	kbr_txn_peer_get_topics(&r, items);
	add->set = kbr_txn_set_add(NULL, items, count);
	kvfree(items);
	return add->set ? KBR_TXN_WAIT : KBR_KAFKA_COORDINATOR_NOT_AVAILABLE;
}

/*
 * May the transaction whose topics are at @r wait? Leaders verify one partition at a time. Other
 * verifications have a result for each partition, and are done while the response is written.
 */
static bool kbr_txn_peer_may_wait(struct kbr_wire_reader r, bool verify_only)
{
	return !verify_only || kbr_txn_peer_get_topics(&r, NULL) == 1;
}

/* Read the transactions that may wait into @peer, unless @peer is NULL. Return: their number. */
static u32 kbr_txn_peer_read(struct kbr_request *req, struct kbr_txn_peer *peer)
{
	struct kbr_wire_reader r = req->body, topics;
	struct kbr_txn_addition *add;
	struct kbr_txn_who who;
	u32 found = 0, partitions;
	bool verify_only;
	s32 count;

	for (count = kbr_get_count(&r); count > 0; count--) {
		kbr_txn_get_who(&r, &who);
		verify_only = kbr_get_bool(&r);
		topics = r;
		partitions = kbr_txn_peer_get_topics(&r, NULL);
		kbr_get_tags(&r);
		if (!kbr_txn_peer_may_wait(topics, verify_only))
			continue;
		found++;
		if (!peer)
			continue;
		add = &peer->additions[peer->count++];
		add->verify_only = verify_only;
		add->who = who;
		add->code = kbr_txn_peer_take(kbr_request_broker(req), add, topics, partitions);
		req->pinned += add->set ? add->set->bytes : 0;
		cond_resched();
	}
	return found;
}

/* Write the result for one transaction. *@next is the first addition whose result is not written yet. */
static void kbr_txn_peer_put(struct kbr_request *req, const struct kbr_txn_addition **next)
{
	struct kbr_broker *broker = kbr_request_broker(req);
	struct kbr_wire_reader *r = &req->body;
	struct kbr_wire_writer *w = &req->reply;
	struct kbr_txn_item item = {};
	struct kbr_topic *topic;
	struct kbr_txn_who who;
	bool verify_only, waited;
	s32 topics, count;
	s16 code;

	kbr_txn_get_who(r, &who);
	verify_only = kbr_get_bool(r);
	waited = kbr_txn_peer_may_wait(*r, verify_only);
	code = waited ? (*next)++->code : 0;
	if (code == KBR_TXN_WAIT)
		code = KBR_KAFKA_CONCURRENT_TRANSACTIONS;
	kbr_put_str(w, &who.id);
	topics = kbr_get_count(r);
	kbr_put_count(w, topics);
	for (; topics > 0; topics--) {
		topic = waited ? NULL : kbr_txn_outbox_lookup_topic(broker, *r);
		item.topic = kbr_get_string(r);
		kbr_put_str(w, &item.topic);
		count = kbr_get_count(r);
		kbr_put_count(w, count);
		for (; count > 0; count--) {
			item.partition = kbr_get_s32(r);
			if (!waited)
				code = kbr_txn_peer_knows(topic, item.partition) ?
				       kbr_txn_verify_here(broker, &who, &item) :
				       KBR_KAFKA_UNKNOWN_TOPIC;
			kbr_put_s32(w, item.partition);
			kbr_put_s16(w, code);
			kbr_put_tags(w);
		}
		kbr_topic_put(topic);
		kbr_get_tags(r);
		kbr_put_tags(w);
	}
	kbr_get_tags(r);
	kbr_put_tags(w);
}

/* Write the response. @peer is NULL if no transaction of the request may wait. */
static enum kbr_request_state kbr_txn_peer_answer(struct kbr_request *req,
						  const struct kbr_txn_peer *peer, s16 code)
{
	const struct kbr_txn_addition *next = peer ? peer->additions : NULL;
	s32 count = code ? 0 : kbr_get_count(&req->body);
	struct kbr_wire_writer *w = &req->reply;

	kbr_put_s32(w, 0);	/* throttle_time_ms */
	kbr_put_s16(w, code);
	kbr_put_count(w, count);
	kbr_request_for_each(req, count)
		kbr_txn_peer_put(req, &next);
	kbr_put_tags(w);
	return KBR_REQUEST_DONE;
}

/* Retry adding partitions to the pending transactions. Return: true if one finished or changed its wait queue. */
static bool kbr_txn_peer_ask(struct kbr_request *req, struct kbr_txn_peer *peer)
{
	struct kbr_broker *broker = kbr_request_broker(req);
	struct kbr_txn_addition *add;
	wait_queue_head_t *head;
	bool changed = false;

	for (add = peer->additions; add < peer->additions + peer->count; add++) {
		if (add->code != KBR_TXN_WAIT)
			continue;
		head = add->progress.head;
		if (add->verify_only)
			add->code = kbr_txn_verify_proven(broker, &add->progress, &add->who,
							  add->set->items);
		else
			add->code = kbr_txn_enter_here(broker, &add->progress, &add->who, add->set);
		changed |= add->code != KBR_TXN_WAIT || add->progress.head != head;
		cond_resched();
	}
	return changed;
}

/* Park the request until a transaction that is still adding partitions progresses. Return: false if there is none. */
static bool kbr_txn_peer_park(struct kbr_request *req, struct kbr_txn_peer *peer)
{
	s64 ms = KBR_TXN_PEER_MS;
	u32 i;

	for (i = 0; i < peer->count; i++)
		if (peer->additions[i].progress.challenge)
			ms = KBR_TXN_PEER_PROOF_MS;
	ms -= ktime_ms_delta(ktime_get(), peer->began);
	kbr_waiter_drop(&req->waiter);
	kbr_request_park(req, peer->entries, max(ms, 0LL) + 1);
	for (i = 0; i < peer->count; i++)
		if (peer->additions[i].code == KBR_TXN_WAIT)
			kbr_waiter_add_head(&req->waiter, peer->additions[i].progress.head);
	return req->waiter.count;
}

static enum kbr_request_state kbr_txn_peer_run(struct kbr_request *req, bool expired)
{
	struct kbr_txn_peer *peer = req->priv;

	kbr_txn_peer_ask(req, peer);
	while (!expired && kbr_txn_peer_park(req, peer))
		/* Check again, in case an addition finished before the waiters were added. */
		if (!kbr_txn_peer_ask(req, peer))
			return KBR_REQUEST_PARKED;
	return kbr_txn_peer_answer(req, peer, 0);
}

static enum kbr_request_state kbr_txn_peer_start(struct kbr_request *req)
{
	struct kbr_txn_peer *peer;
	u32 count;

	if (kbr_request_peer(req, NULL) < 0 &&
	    !kbr_request_may_admin(req, KBR_ACL_CLUSTER_ACTION))
		return kbr_txn_peer_answer(req, NULL, KBR_KAFKA_CLUSTER_AUTHORIZATION);
	count = kbr_txn_peer_read(req, NULL);
	if (!count || count > KBR_TXN_PEER_MAX)
		return kbr_txn_peer_answer(req, NULL, count ? KBR_KAFKA_INVALID_REQUEST : 0);
	peer = kvzalloc(struct_size(peer, additions, count), GFP_KERNEL);
	if (!peer)
		return KBR_REQUEST_CLOSE;
	req->priv = peer;
	req->pinned = struct_size(peer, additions, count) + count * sizeof(*peer->entries);
	peer->entries = kvcalloc(count, sizeof(*peer->entries), GFP_KERNEL);
	if (!peer->entries)
		return KBR_REQUEST_CLOSE;
	peer->began = ktime_get();
	kbr_txn_peer_read(req, peer);
	return kbr_txn_peer_run(req, false);
}

static void kbr_txn_peer_drop(struct kbr_request *req)
{
	struct kbr_txn_peer *peer = req->priv;
	u32 i;

	if (!peer)
		return;
	kbr_waiter_drop(&req->waiter);
	for (i = 0; i < peer->count; i++) {
		kbr_txn_progress_drop(&peer->additions[i].progress);
		kbr_txn_set_put(peer->additions[i].set);
	}
	kvfree(peer->entries);
	kvfree(peer);
	req->priv = NULL;
}

const struct kbr_handler kbr_handle_txn_peer = {
	.start = kbr_txn_peer_start,
	.resume = kbr_txn_peer_run,
	.drop = kbr_txn_peer_drop,
	.lasting = true,
};
