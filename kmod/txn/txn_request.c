// SPDX-License-Identifier: GPL-2.0-only
/*
 * Producers' requests to the coordinator; see txn.h. A request waits if its id has a pending change, or if the id's
 * transaction is ending. Kafka refuses such a request instead, and the client retries after a pause.
 */
#include <linux/mm.h>

#include "base/clock.h"
#include "broker/replica_proof.h"
#include "codec/proto/group_record.h"
#include "coord/coord_lead.h"
#include "metadata/producer_id.h"
#include "txn/txn_log.h"
#include "txn/txn_outbox.h"
#include "txn/txn_owed.h"
#include "txn/txn_own.h"

/* The most partitions in one transaction */
#define KBR_TXN_PARTITIONS_MAX	(2 * KBR_TOPIC_PARTITIONS_MAX)

void kbr_txn_progress_drop(struct kbr_txn_progress *progress)
{
	kbr_txn_change_put(progress->change);
	if (progress->msg)
		kbr_txn_msg_recall(progress->msg);
	kbr_txn_msg_put(progress->msg);
	kbr_txn_put(progress->txn);
	if (progress->log)
		kbr_topic_put(progress->log->topic);
	*progress = (struct kbr_txn_progress) {};
}

/* Convert a change's errno to a Kafka error that makes the client look up the coordinator and retry. */
static s16 kbr_txn_code(struct kbr_txn_progress *progress, int err)
{
	progress->err = err;
	if (!err)
		return KBR_KAFKA_NONE;
	return err == -EREMOTE ? KBR_KAFKA_NOT_COORDINATOR : KBR_KAFKA_COORDINATOR_NOT_AVAILABLE;
}

static s16 kbr_txn_wait_for(struct kbr_txn_progress *progress, wait_queue_head_t *head)
{
	progress->head = head;
	return KBR_TXN_WAIT;
}

/* Return the refusal of kbr_txn_refuse() once its proof is complete. */
static s16 kbr_txn_await_proof(struct kbr_txn_progress *progress)
{
	int proven = kbr_replica_proven(progress->log, progress->challenge);

	if (!proven)
		return kbr_txn_wait_for(progress, &progress->log->wait);
	progress->challenge = 0;
	return proven > 0 ? progress->refusal : KBR_KAFKA_NOT_COORDINATOR;
}

/*
 * Refuse a request with @code, because this broker does not know its producer or its partition. A
 * successor may know them, and the error can be fatal. So first prove that there is no successor.
 */
static s16 kbr_txn_refuse(struct kbr_broker *broker, struct kbr_txn_progress *progress,
			  const struct kbr_str *id, s16 code)
{
	struct kbr_coord *coord = &broker->txns->coord;
	struct kbr_topic *topic;

	if (kbr_txn_is_own(id) || kbr_coord_is_unused(coord))
		return code;
	if (!progress->log) {
		topic = kbr_coord_get_topic(coord);
		if (!topic)
			return KBR_KAFKA_COORDINATOR_NOT_AVAILABLE;
		progress->log = kbr_topic_partition(topic,
						    kbr_group_partition(id, coord->partitions));
	}
	if (!progress->log->replicas)
		return code;
	progress->refusal = code;
	progress->challenge = kbr_replica_challenge(progress->log);
	return kbr_txn_await_proof(progress);
}

/* Look up the transactional id on a request's first attempt, and create it if @create is set. */
static s16 kbr_txn_progress_find(struct kbr_broker *broker, struct kbr_txn_progress *progress,
				 const struct kbr_str *id, bool create)
{
	struct kbr_txns *txns = kbr_txns_of(broker);
	int err = txns ? kbr_txns_ready(broker, create) : -ENODEV;
	s16 code;

	if (!id->len)
		return KBR_KAFKA_INVALID_REQUEST;
	if (err == -EAGAIN)
		return kbr_txn_wait_for(progress, &txns->coord.wait);
	if (err == -ENOENT && kbr_coord_is_unused(&txns->coord))
		return KBR_KAFKA_INVALID_PRODUCER_ID_MAPPING;
	if (err)
		return KBR_KAFKA_COORDINATOR_NOT_AVAILABLE;
	progress->txn = kbr_txn_get_here(txns, id, &code);
	if (code != KBR_KAFKA_TRANSACTIONAL_ID_NOT_FOUND)
		return code;
	if (!create)
		return kbr_txn_refuse(broker, progress, id, KBR_KAFKA_INVALID_PRODUCER_ID_MAPPING);
	if (!kbr_txns_have_memory_for_id(txns, progress->holder, id->len)) {
		kbr_shortage_note(txns->broker, KBR_SHORT_OF_TXN_MEMORY);
		return kbr_txn_code(progress, -ENOBUFS);
	}
	progress->txn = kbr_txn_get_or_create(txns, id);
	return progress->txn ? 0 : KBR_KAFKA_COORDINATOR_NOT_AVAILABLE;
}

/*
 * Begin or resume a request. If *@done is false, @progress->txn is locked and has no pending change. Otherwise
 * nothing is locked, and the return value is the request's result or KBR_TXN_WAIT.
 */
static s16 kbr_txn_progress_lock(struct kbr_broker *broker, struct kbr_txn_progress *progress,
				 const struct kbr_str *id, bool create, bool *done)
{
	struct kbr_txn *txn;
	s16 code = 0;

	*done = true;
	if (unlikely(progress->challenge))
		return kbr_txn_await_proof(progress);
	if (!progress->txn)
		code = kbr_txn_progress_find(broker, progress, id, create);
	if (code)
		return code;
	txn = progress->txn;
	mutex_lock(&txn->lock);
	kbr_txn_settle_locked(txn);
	if (progress->change && progress->change->done)
		code = kbr_txn_code(progress, progress->change->err) ?: progress->refusal;
	/* An id whose partition is still loading is unusable, because a newer record may follow. */
	else if (txn->dead || !kbr_coord_is_here(&txn->txns->coord, txn->partition))
		code = kbr_coord_stopped(&txn->txns->coord) ? KBR_KAFKA_COORDINATOR_NOT_AVAILABLE :
							      KBR_KAFKA_NOT_COORDINATOR;
	else if (txn->change || kbr_txn_state_ending(txn->now.state))
		code = kbr_txn_wait_for(progress, &txn->wait);
	else
		*done = false;
	if (*done)
		mutex_unlock(&txn->lock);
	return code;
}

/* Could another broker have become the id's coordinator without this broker knowing yet? */
static bool kbr_txn_may_be_stale(const struct kbr_txn *txn)
{
	return kbr_txn_log_part(txn)->replicas && !kbr_txn_is_own(&txn->id);
}

/* Could this error, which is fatal to clients, come from stale coordinator state? Not for an older epoch. */
static bool kbr_txn_is_doubtful(const struct kbr_txn *txn, const struct kbr_txn_who *who, s16 code)
{
	const struct kbr_txn_producer *now = &txn->now.producer;

	if (code != KBR_KAFKA_PRODUCER_FENCED && code != KBR_KAFKA_INVALID_TXN_STATE &&
	    code != KBR_KAFKA_INVALID_PRODUCER_ID_MAPPING)
		return false;
	return kbr_txn_may_be_stale(txn) && now->epoch >= 0 &&
	       (who->producer_id != now->id || who->producer_epoch >= now->epoch);
}

/*
 * Unlock the id and return the request's result: @code, or KBR_TXN_WAIT if a change has begun. An error that may be
 * due to stale state is returned only after a write has confirmed this broker as the coordinator.
 */
static s16 kbr_txn_progress_unlock(struct kbr_txn_progress *progress, const struct kbr_txn_who *who, s16 code)
{
	struct kbr_txn *txn = progress->txn;

	/* An id without a producer has no state that could be written again. */
	if (code == KBR_KAFKA_INVALID_PRODUCER_ID_MAPPING && txn->now.producer.epoch < 0) {
		mutex_unlock(&txn->lock);
		return kbr_txn_refuse(txn->txns->broker, progress, &who->id, code);
	}
	if (kbr_txn_is_doubtful(txn, who, code)) {
		progress->refusal = code;
		code = kbr_txn_code(progress, kbr_txn_confirm_locked(txn, &progress->change));
	}
	if (!code && progress->change)
		code = kbr_txn_wait_for(progress, &txn->wait);
	mutex_unlock(&txn->lock);
	return code;
}

/* Does the broker have room for more unsynced data? Requests that begin or extend a transaction wait for it. */
static bool kbr_txn_has_room(struct kbr_txn_progress *progress)
{
	struct kbr_broker *broker = progress->txn->txns->broker;

	if (kbr_broker_has_room(broker))
		return true;
	progress->head = &broker->unsynced_wait;
	return false;
}

/* Abort the open transaction, and answer the request after that. */
static s16 kbr_txn_abort_first(struct kbr_txn_progress *progress, bool fence)
{
	int err = kbr_txn_abort_locked(progress->txn, fence);

	return err ? kbr_txn_code(progress, err) : kbr_txn_wait_for(progress, &progress->txn->wait);
}

/* ---- InitProducerId ---- */

static s16 kbr_txn_init_locked(struct kbr_txn_progress *progress, const struct kbr_txn_who *who,
			       s32 timeout_ms, struct kbr_txn_producer *answer)
{
	struct kbr_txn *txn = progress->txn;
	struct kbr_txn_status next = KBR_TXN_NOTHING;
	enum kbr_txn_init how;

	progress->was_open |= txn->now.state == KBR_TXN_ONGOING;
	if (progress->open_only && (!progress->was_open || txn->now.state == KBR_TXN_COMPLETE_COMMIT))
		return KBR_KAFKA_INVALID_TXN_STATE;
	how = kbr_txn_init_next(&txn->now.producer, who->producer_id, who->producer_epoch,
				&next.producer);
	if (how == KBR_TXN_INIT_FENCED)
		return KBR_KAFKA_PRODUCER_FENCED;
	if (how == KBR_TXN_INIT_REPEAT) {
		*answer = txn->now.producer;
		return KBR_KAFKA_NONE;
	}
	/* A producer that sends its own id is recovering from an error; in version 2 the abort does not fence it. */
	if (txn->now.state == KBR_TXN_ONGOING)
		return kbr_txn_abort_first(progress, who->producer_id < 0);
	if (!kbr_txn_has_room(progress))
		return KBR_TXN_WAIT;
	if (how == KBR_TXN_INIT_NEW_ID || next.producer.id < 0)
		next.producer.id = kbr_producer_id_take(txn->txns->broker);
	next.timeout_ms = timeout_ms;
	txn->conn = 0;
	txn->pooled = false;
	return kbr_txn_code(progress, kbr_txn_change_locked(txn, &next, &progress->change));
}

s16 kbr_txn_init(struct kbr_broker *broker, struct kbr_txn_progress *progress, const struct kbr_txn_who *who,
		 s32 timeout_ms, struct kbr_txn_producer *next)
{
	bool done;
	s16 code;

	if (who->id.len <= 0 || who->id.len > KBR_TXN_ID_MAX)
		return KBR_KAFKA_INVALID_REQUEST;
	/* The producer id and the epoch must both be set, or both be unset. */
	if (who->producer_id < 0 ? who->producer_epoch >= 0 : who->producer_epoch < 0)
		return KBR_KAFKA_INVALID_REQUEST;
	if (timeout_ms <= 0 || (u32)timeout_ms > READ_ONCE(broker->config.txn_timeout_ms_max))
		return KBR_KAFKA_INVALID_TRANSACTION_TIMEOUT;
	code = kbr_txn_progress_lock(broker, progress, &who->id, true, &done);
	if (done) {
		if (!code)
			*next = progress->change->status.producer;
		return code;
	}
	if (progress->holder != KBR_HOLDER_NONE)
		kbr_txn_set_holder_locked(progress->txn, progress->holder);
	return kbr_txn_progress_unlock(progress, who, kbr_txn_init_locked(progress, who, timeout_ms, next));
}

/* ---- AddPartitionsToTxn, EndTxn ---- */

/* Is @who the producer that may use the id? */
static s16 kbr_txn_check_locked(const struct kbr_txn *txn, const struct kbr_txn_who *who)
{
	const struct kbr_txn_producer *now = &txn->now.producer;

	if (now->epoch < 0 || now->id != who->producer_id)
		return KBR_KAFKA_INVALID_PRODUCER_ID_MAPPING;
	/* An epoch above KBR_TXN_EPOCH_LAST serves only for fencing, since an abort could not raise it further. */
	return now->epoch == who->producer_epoch && now->epoch <= KBR_TXN_EPOCH_LAST ? 0 :
	       KBR_KAFKA_PRODUCER_FENCED;
}

/* Fill in the current id of the topic of @item; false if the topic is deleted. Internal topics need no id. */
static bool kbr_txn_identify(struct kbr_broker *broker, struct kbr_txn_item *item)
{
	char name[KBR_TOPIC_NAME_MAX + 1];
	struct kbr_topic *topic;

	if (kbr_str_copy(&item->topic, name, sizeof(name)))
		return false;
	if (kbr_topic_name_internal(name))
		return true;
	topic = kbr_topic_lookup(broker, name);
	if (!topic)
		return false;
	memcpy(item->id, topic->id, sizeof(item->id));
	kbr_topic_put(topic);
	return true;
}

/* Add @items, which are sorted and have topic ids, to the transaction, and begin it if necessary. */
static s16 kbr_txn_grow_locked(struct kbr_txn_progress *progress, const struct kbr_txn_item *items, u32 count,
			       bool v2)
{
	struct kbr_txn *txn = progress->txn;
	struct kbr_txn_status next = txn->now;
	bool open = next.state == KBR_TXN_ONGOING;
	s16 code = 0;

	txn->pooled |= progress->conn < txn->conn;
	txn->conn = open ? max(txn->conn, progress->conn) : progress->conn;
	if (!kbr_txn_has_room(progress))
		return KBR_TXN_WAIT;
	if (kbr_txns_owe(txn->txns, next.producer.id, items, count))
		return kbr_txn_wait_for(progress, &txn->txns->answers);
	next.set = kbr_txn_set_merge(open ? next.set : NULL, items, count);
	if (!next.set)
		return kbr_txn_code(progress, -ENOMEM);
	if (open && next.set->count == txn->now.set->count) {
		kbr_txn_set_put(next.set);
		return KBR_KAFKA_NONE;
	}
	if (next.set->count > KBR_TXN_PARTITIONS_MAX)
		code = KBR_KAFKA_POLICY_VIOLATION;
	else if (!kbr_txn_has_memory_locked(txn, next.set->bytes))
		code = kbr_txn_code(progress, -ENOBUFS);
	if (code) {
		kbr_txn_set_put(next.set);
		return code;
	}
	next.state = KBR_TXN_ONGOING;
	next.v2 = v2;
	if (!open)
		next.start_ms = kbr_clock_now_ms();
	return kbr_txn_code(progress, kbr_txn_change_locked(txn, &next, &progress->change));
}

/* Check the producer, look up the topic ids of the sorted @items, and add them to the transaction. */
static s16 kbr_txn_add_locked(struct kbr_txn_progress *progress, const struct kbr_txn_who *who,
			      const struct kbr_txn_item *items, u32 count, bool v2)
{
	s16 code = kbr_txn_check_locked(progress->txn, who);
	struct kbr_txn_item *known;
	u32 i;

	if (code)
		return code;
	known = kvmalloc_array(count, sizeof(*known), GFP_KERNEL);
	if (!known)
		return kbr_txn_code(progress, -ENOMEM);
	for (i = 0; i < count && !code; i++) {
		known[i] = items[i];
		if (i && !kbr_str_cmp(&items[i].topic, &items[i - 1].topic))
			memcpy(known[i].id, known[i - 1].id, sizeof(known[i].id));
		else if (!kbr_txn_identify(progress->txn->txns->broker, &known[i]))
			code = KBR_KAFKA_UNKNOWN_TOPIC;
	}
	if (!code)
		code = kbr_txn_grow_locked(progress, known, count, v2);
	kvfree(known);
	return code;
}

s16 kbr_txn_add(struct kbr_broker *broker, struct kbr_txn_progress *progress, const struct kbr_txn_who *who,
		struct kbr_txn_item *items, u32 count)
{
	bool done;
	s16 code = kbr_txn_progress_lock(broker, progress, &who->id, false, &done);

	if (done)
		return code;
	kbr_txn_items_sort(items, count);
	return kbr_txn_progress_unlock(progress, who, kbr_txn_add_locked(progress, who, items, count, false));
}

s16 kbr_txn_enter_here(struct kbr_broker *broker, struct kbr_txn_progress *progress,
		       const struct kbr_txn_who *who, const struct kbr_txn_set *set)
{
	bool done;
	s16 code = kbr_txn_progress_lock(broker, progress, &who->id, false, &done);

	if (done)
		return code;
	return kbr_txn_progress_unlock(progress, who, kbr_txn_add_locked(progress, who, set->items, set->count, true));
}

static s16 kbr_txn_end_locked(struct kbr_txn_progress *progress, const struct kbr_txn_who *who, bool commit)
{
	struct kbr_txn *txn = progress->txn;
	struct kbr_txn_status next = txn->now;
	s16 code = kbr_txn_check_locked(txn, who);

	if (code)
		return code;
	switch (kbr_txn_end_in(next.state, commit)) {
	case KBR_TXN_END_BEGIN:
		/*
		 * The request may be meant for an earlier transaction, which had the same epoch.
		 * It can only be that late on a connection that its producer has replaced.
		 */
		progress->overtaken = progress->conn && progress->conn < txn->conn &&
				      !(progress->may_pool && txn->pooled);
		if (progress->overtaken)
			return KBR_KAFKA_NOT_COORDINATOR;
		if (commit && txn->doomed)
			return kbr_txn_abort_first(progress, true);
		next.state = commit ? KBR_TXN_PREPARE_COMMIT : KBR_TXN_PREPARE_ABORT;
		next.v2 = false;
		kbr_txn_set_get(next.set);
		return kbr_txn_code(progress, kbr_txn_change_locked(txn, &next, &progress->change));
	case KBR_TXN_END_DONE:
		/*
		 * This looks like a retry, but it could be the producer's next transaction, which has the same epoch
		 * and which only a newer coordinator knows. So confirm that this broker is still the coordinator.
		 */
		if (kbr_txn_may_be_stale(txn))
			return kbr_txn_code(progress, kbr_txn_confirm_locked(txn, &progress->change));
		return KBR_KAFKA_NONE;
	default:
		return KBR_KAFKA_INVALID_TXN_STATE;
	}
}

s16 kbr_txn_end(struct kbr_broker *broker, struct kbr_txn_progress *progress, const struct kbr_txn_who *who,
		bool commit)
{
	bool done;
	s16 code = kbr_txn_progress_lock(broker, progress, &who->id, false, &done);

	return done ? code : kbr_txn_progress_unlock(progress, who, kbr_txn_end_locked(progress, who, commit));
}

static s16 kbr_txn_raise_end_locked(struct kbr_txn_progress *progress, const struct kbr_txn_who *who,
				    bool commit, struct kbr_txn_producer *answer)
{
	struct kbr_txn *txn = progress->txn;
	struct kbr_txn_status next = txn->now;

	if (next.producer.epoch < 0)
		return KBR_KAFKA_INVALID_PRODUCER_ID_MAPPING;
	switch (kbr_txn_end_v2(next.state, &next.producer, next.v2, who->producer_id,
			       who->producer_epoch, commit)) {
	case KBR_TXN_END_BEGIN:
		if (commit && txn->doomed)
			return kbr_txn_abort_first(progress, false);
		break;
	case KBR_TXN_END_DONE:
		*answer = next.producer;
		return KBR_KAFKA_NONE;
	case KBR_TXN_END_FENCED:
		return kbr_txn_check_locked(txn, who);
	default:
		return KBR_KAFKA_INVALID_TXN_STATE;
	}
	if (next.state != KBR_TXN_ONGOING) {
		/* Ending an empty transaction frees nothing, so it waits for room like any other write. */
		if (!kbr_txn_has_room(progress))
			return KBR_TXN_WAIT;
		next.start_ms = kbr_clock_now_ms();
		next.set = NULL;
	}
	if (next.producer.epoch == KBR_TXN_EPOCH_LAST)
		next.next_id = kbr_producer_id_take(txn->txns->broker);
	next.state = commit ? KBR_TXN_PREPARE_COMMIT : KBR_TXN_PREPARE_ABORT;
	kbr_txn_raise(&next);
	kbr_txn_set_get(next.set);
	return kbr_txn_code(progress, kbr_txn_change_locked(txn, &next, &progress->change));
}

s16 kbr_txn_raise_end(struct kbr_broker *broker, struct kbr_txn_progress *progress,
		      const struct kbr_txn_who *who, bool commit, struct kbr_txn_producer *next)
{
	bool done;
	s16 code = kbr_txn_progress_lock(broker, progress, &who->id, false, &done);

	if (!done)
		code = kbr_txn_progress_unlock(progress, who, kbr_txn_raise_end_locked(progress, who, commit, next));
	else if (!code)
		*next = kbr_txn_successor(&progress->change->status);
	return code;
}

/* ---- queries from partition leaders ---- */

/* Does @item belong to the open transaction? */
static s16 kbr_txn_has_locked(struct kbr_txn *txn, const struct kbr_txn_item *item)
{
	struct kbr_txn_progress progress = { .txn = txn };
	struct kbr_txn_item known = *item;

	if (!kbr_txn_identify(txn->txns->broker, &known))
		return KBR_KAFKA_UNKNOWN_TOPIC;
	if (kbr_txn_set_find(txn->now.set, &known) >= 0 || kbr_txn_set_find(txn->now.set, item) >= 0)
		return KBR_KAFKA_NONE;
	if (!kbr_txn_set_has_namesake(txn->now.set, item))
		return KBR_KAFKA_TRANSACTION_ABORTABLE;
	/* The topic was recreated since the producer added it, so add the new topic too. */
	if (!txn->change)
		kbr_txn_grow_locked(&progress, &known, 1, txn->now.v2);
	kbr_txn_change_put(progress.change);
	return KBR_KAFKA_CONCURRENT_TRANSACTIONS;
}

s16 kbr_txn_verify_here(struct kbr_broker *broker, const struct kbr_txn_who *who,
			const struct kbr_txn_item *item)
{
	struct kbr_txn *txn;
	s16 code;

	if (!who->id.len)
		return KBR_KAFKA_INVALID_REQUEST;
	txn = kbr_txn_find(broker, &who->id, &code);
	if (!txn)
		return code == KBR_KAFKA_TRANSACTIONAL_ID_NOT_FOUND ?
		       KBR_KAFKA_INVALID_PRODUCER_ID_MAPPING : code;
	mutex_lock(&txn->lock);
	kbr_txn_settle_locked(txn);
	code = txn->dead || !kbr_coord_is_here(&txn->txns->coord, txn->partition) ?
	       KBR_KAFKA_NOT_COORDINATOR : kbr_txn_check_locked(txn, who);
	/* A producer with a newer epoch must have got it from a newer coordinator. */
	if (who->producer_id == txn->now.producer.id && who->producer_epoch > txn->now.producer.epoch &&
	    kbr_txn_is_doubtful(txn, who, code))
		code = KBR_KAFKA_NOT_COORDINATOR;
	if (!code && kbr_txn_state_ending(txn->now.state))
		code = KBR_KAFKA_CONCURRENT_TRANSACTIONS;
	if (!code)
		code = kbr_txn_has_locked(txn, item);
	mutex_unlock(&txn->lock);
	kbr_txn_put(txn);
	return code;
}

s16 kbr_txn_verify_proven(struct kbr_broker *broker, struct kbr_txn_progress *progress,
			  const struct kbr_txn_who *who, const struct kbr_txn_item *item)
{
	s16 code;

	if (unlikely(progress->challenge))
		return kbr_txn_await_proof(progress);
	code = kbr_txn_verify_here(broker, who, item);
	if (code == KBR_KAFKA_INVALID_PRODUCER_ID_MAPPING ||
	    code == KBR_KAFKA_TRANSACTION_ABORTABLE)
		return kbr_txn_refuse(broker, progress, &who->id, code);
	return code;
}

/* Return the other broker's response to @progress->msg and drop the message, or return KBR_TXN_WAIT. */
static s16 kbr_txn_read_answer(struct kbr_broker *broker, struct kbr_txn_progress *progress)
{
	s16 code;

	if (!progress->msg)
		return KBR_KAFKA_COORDINATOR_NOT_AVAILABLE;
	if (!kbr_txn_msg_answered(progress->msg))
		return kbr_txn_wait_for(progress, &broker->txns->answers);
	code = progress->msg->codes[0];
	kbr_txn_msg_put(progress->msg);
	progress->msg = NULL;
	return code;
}

s16 kbr_txn_verify(struct kbr_broker *broker, struct kbr_txn_progress *progress,
		   const struct kbr_txn_who *who, const struct kbr_txn_item *item)
{
	struct kbr_txn_set *set;
	s32 id;

	if (!progress->msg) {
		if (kbr_txns_coordinator(broker, &who->id, &id))
			return KBR_KAFKA_COORDINATOR_NOT_AVAILABLE;
		if (id == READ_ONCE(broker->id))
			return kbr_txn_verify_proven(broker, progress, who, item);
		set = kbr_txn_set_merge(NULL, item, 1);
		if (set)
			progress->msg = kbr_txn_outbox_question(broker, id, who, set, false);
	}
	return kbr_txn_read_answer(broker, progress);
}

static s16 kbr_txn_enter_once(struct kbr_broker *broker, struct kbr_txn_progress *progress,
			      const struct kbr_txn_who *who, struct kbr_txn_set *set)
{
	s16 code;
	s32 id;

	if (progress->msg)
		return kbr_txn_read_answer(broker, progress);
	if (!progress->change) {
		if (kbr_txns_coordinator(broker, &who->id, &id))
			return KBR_KAFKA_COORDINATOR_NOT_AVAILABLE;
		if (id != READ_ONCE(broker->id)) {
			progress->msg = kbr_txn_outbox_question(broker, id, who, kbr_txn_set_get(set), true);
			return kbr_txn_read_answer(broker, progress);
		}
	}
	code = kbr_txn_enter_here(broker, progress, who, set);
	/* Reset @progress for the caller's next partitions, but keep the id: the caller may be in its wait queue. */
	if (code != KBR_TXN_WAIT) {
		kbr_txn_change_put(progress->change);
		progress->change = NULL;
		progress->refusal = 0;
	}
	return code;
}

s16 kbr_txn_enter(struct kbr_broker *broker, struct kbr_txn_progress *progress, const struct kbr_txn_who *who,
		  struct kbr_txn_set *set)
{
	s16 code = kbr_txn_enter_once(broker, progress, who, set);

	/* A remote coordinator waits only briefly, as other queries share the request; so ask once more. */
	if (code == KBR_KAFKA_CONCURRENT_TRANSACTIONS)
		code = kbr_txn_enter_once(broker, progress, who, set);
	return code;
}
