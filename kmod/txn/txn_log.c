// SPDX-License-Identifier: GPL-2.0-only
/* __transaction_state, the compacted topic that stores transactional ids. An id's last record is its state. */
#include <linux/printk.h>
#include <linux/slab.h>

#include "base/clock.h"
#include "broker/cluster.h"
#include "broker/partition_write.h"
#include "codec/proto/group_record.h"
#include "codec/proto/proto.h"
#include "codec/proto/txn_record.h"
#include "codec/record.h"
#include "txn/txn_log.h"
#include "txn/txn_owed.h"

/* Size limit for a record, which lists all partitions of a transaction, bytes */
#define KBR_TXN_RECORD_MAX	(16u << 20)
/* Record framing: lengths, deltas, header count */
#define KBR_TXN_FRAMING		32

struct kbr_partition *kbr_txn_log_part(const struct kbr_txn *txn)
{
	return kbr_topic_partition(txn->txns->coord.topic, txn->partition);
}

/* ---- changes ---- */

static void kbr_txn_change_release(struct kref *ref)
{
	struct kbr_txn_change *change = container_of(ref, struct kbr_txn_change, ref);

	kbr_txn_set_put(change->status.set);
	kfree(change);
}

void kbr_txn_change_put(struct kbr_txn_change *change)
{
	if (change)
		kref_put(&change->ref, kbr_txn_change_release);
}

static void kbr_txn_encode(struct kbr_wire_writer *w, const struct kbr_txn_status *status,
			   s64 previous_id)
{
	const struct kbr_txn_value value = {
		.producer_id = status->producer.id,
		.producer_epoch = status->producer.epoch,
		.timeout_ms = status->timeout_ms,
		.state = status->state,
		.topics = kbr_txn_set_topics(status->set),
		.tagged = kbr_txn_set_has_ids(status->set),
		.update_ms = status->update_ms,
		.start_ms = status->start_ms,
		.version = status->v2 ? KBR_TXN_VERSION_2 : 0,
		.previous_id = previous_id,
		.next_id = status->next_id,
	};

	kbr_txn_value_encode_head(w, &value);
	kbr_txn_set_encode(w, status->set);
	kbr_txn_value_encode_tail(w, &value);
}

/* Append the record for @change, and store its size and offset in @change. */
static int kbr_txn_append(struct kbr_txn *txn, struct kbr_txn_change *change, int acks,
			  const struct kbr_wire_writer *key, const struct kbr_wire_writer *value)
{
	const struct kbr_record rec = {
		.timestamp = change->status.update_ms,
		.key = key->buf,
		.key_len = key->len,
		.value = value->len ? value->buf : NULL,
		.value_len = value->len,
	};
	size_t size = KBR_BATCH_HEADER_LEN + KBR_TXN_FRAMING + key->len + value->len;
	struct kbr_produce produce = {
		.acks = acks,
		.trusted = true,
		.internal = true,
		/* Never wait for room: open transactions may occupy it, and this record may end them. */
		.final = true,
		.now_ms = rec.timestamp,
		.verdict.record = -1,
		.verdict.max_timestamp = rec.timestamp,
	};
	struct kbr_batch_builder bld;
	int err;

	produce.buf = kvmalloc(size, GFP_KERNEL);
	if (!produce.buf)
		return -ENOMEM;
	kbr_batch_builder_init(&bld, produce.buf, size);
	err = kbr_batch_builder_add(&bld, &rec);
	if (!err) {
		produce.len = kbr_batch_builder_close(&bld, &produce.verdict.batch);
		err = kbr_partition_produce(kbr_txn_log_part(txn), &produce);
	}
	kvfree(produce.buf);
	change->bytes = value->len ? size : 0;
	change->last = produce.last_offset;
	change->failures = produce.failures;
	return err;
}

/* Has this broker led the id's partition continuously since loading it? Always true outside a cluster. */
static bool kbr_txn_leads(const struct kbr_txn *txn)
{
	const struct kbr_coord *coord = &txn->txns->coord;

	return !kbr_cluster_is_member(coord->broker) ||
	       READ_ONCE(coord->parts[txn->partition].epoch) ==
	       kbr_partition_leader_epoch(kbr_txn_log_part(txn));
}

/* Append a record with the state @next. The returned change owns the set of @next; on error the set is dropped. */
static struct kbr_txn_change *kbr_txn_store_locked(struct kbr_txn *txn,
						   struct kbr_txn_status *next, int acks)
{
	struct kbr_txn_change *change = kzalloc(sizeof(*change), GFP_KERNEL_ACCOUNT);
	s64 previous_id = txn->now.producer.id;
	struct kbr_wire_writer key, value;
	int err;

	lockdep_assert_held(&txn->lock);
	if (!change) {
		kbr_txn_set_put(next->set);
		return ERR_PTR(-ENOMEM);
	}
	kref_init(&change->ref);
	next->update_ms = kbr_clock_now_ms();
	change->status = *next;
	kbr_wire_writer_init(&key, KBR_TXN_RECORD_MAX, false);
	kbr_wire_writer_init(&value, KBR_TXN_RECORD_MAX, false);
	kbr_txn_key_encode(&key, &txn->id);
	/* When an end state is written again, keep the producer id under which the transaction ended. */
	if (next->state == txn->now.state && next->state != KBR_TXN_ONGOING && next->producer.last_id >= 0)
		previous_id = next->producer.last_id;
	if (next->state != KBR_TXN_DEAD)
		kbr_txn_encode(&value, next, previous_id);
	err = txn->dead || !kbr_txn_leads(txn) ? -EREMOTE : key.err ?: value.err;
	if (!err)
		err = kbr_txn_append(txn, change, acks, &key, &value);
	kbr_wire_writer_free(&key);
	kbr_wire_writer_free(&value);
	if (err) {
		kbr_txn_change_put(change);
		return ERR_PTR(err);
	}
	return change;
}

/* Make @status, whose record has @bytes bytes, the current state of @txn. Takes over the set of @status. */
static void kbr_txn_apply_locked(struct kbr_txn *txn, struct kbr_txn_status *status, u32 bytes)
{
	struct kbr_txns *txns = txn->txns;

	atomic64_add((s64)bytes - txn->record_bytes, &txns->coord.parts[txn->partition].live);
	txn->record_bytes = bytes;
	if (status->state == KBR_TXN_ONGOING && txn->now.state != KBR_TXN_ONGOING)
		txn->deadline = kbr_clock_mono_ms() + status->timeout_ms;
	txn->doomed &= status->state == KBR_TXN_ONGOING;
	kbr_txn_owed_unlist_locked(txn);
	kbr_txn_set_put(txn->now.set);
	txn->now = *status;
	status->set = NULL;
	if (txn->now.state == KBR_TXN_DEAD)
		txn->now = KBR_TXN_NOTHING;
	kbr_txn_owed_list_locked(txn);
	kbr_txn_account_locked(txn);
}

/* Finish the pending change: apply it unless @err is set, and wake the waiters. */
static void kbr_txn_finish_locked(struct kbr_txn *txn, int err)
{
	struct kbr_txn_change *change = txn->change;

	txn->change = NULL;
	change->err = err;
	change->done = true;
	if (!err)
		kbr_txn_apply_locked(txn, &change->status, change->bytes);
	else
		kbr_txn_account_locked(txn);
	kbr_txn_change_put(change);
	kbr_txn_wake_locked(txn);
}

void kbr_txn_settle_locked(struct kbr_txn *txn)
{
	struct kbr_txn_change *change = txn->change;
	int fate;

	if (!change || txn->dead)
		return;
	fate = kbr_partition_acked(kbr_txn_log_part(txn), change->last, change->failures);
	if (fate)
		kbr_txn_finish_locked(txn, min(fate, 0));
}

static int kbr_txn_begin_change(struct kbr_txn *txn, struct kbr_txn_status *next,
				struct kbr_txn_change **begun)
{
	struct kbr_txn_change *change;

	WARN_ON_ONCE(txn->change);
	change = kbr_txn_store_locked(txn, next, KBR_ACKS_ALL);
	if (IS_ERR(change))
		return PTR_ERR(change);
	txn->change = change;
	kbr_txn_account_locked(txn);
	if (begun) {
		kref_get(&change->ref);
		*begun = change;
	}
	kbr_txn_kick_locked(txn);
	return 0;
}

int kbr_txn_change_locked(struct kbr_txn *txn, struct kbr_txn_status *next,
			  struct kbr_txn_change **begun)
{
	WARN_ON_ONCE(!kbr_txn_state_may(txn->now.state, next->state));
	return kbr_txn_begin_change(txn, next, begun);
}

int kbr_txn_confirm_locked(struct kbr_txn *txn, struct kbr_txn_change **begun)
{
	struct kbr_txn_status same = txn->now;

	kbr_txn_set_get(same.set);
	return kbr_txn_begin_change(txn, &same, begun);
}

int kbr_txn_take_over_locked(struct kbr_txn *txn, struct kbr_txn_status *next, struct kbr_txn_mark *mark)
{
	struct kbr_txn_change *change = kbr_txn_store_locked(txn, next, KBR_ACKS_ALL);

	if (IS_ERR(change))
		return PTR_ERR(change);
	mark->last = change->last;
	mark->failures = change->failures;
	/*
	 * Apply without waiting: the decision is already committed under the original id. A stand-in that is ending
	 * has the decision already, and only its work may change its state.
	 */
	if (!kbr_txn_state_ending(txn->now.state))
		kbr_txn_apply_locked(txn, &change->status, change->bytes);
	kbr_txn_change_put(change);
	kbr_txn_kick_locked(txn);
	return 0;
}

int kbr_txn_complete_locked(struct kbr_txn *txn)
{
	struct kbr_txn_status next = txn->now;
	struct kbr_txn_change *change;

	next.state = next.state == KBR_TXN_PREPARE_COMMIT ? KBR_TXN_COMPLETE_COMMIT :
							    KBR_TXN_COMPLETE_ABORT;
	next.set = NULL;
	next.producer = kbr_txn_successor(&next);
	next.next_id = -1;
	/* A stand-in waits for the commit, because no later record would make up for a lost one. */
	if (kbr_txn_is_stand_in(txn))
		return kbr_txn_begin_change(txn, &next, NULL);
	/* Do not force a sync; the partition's next sync covers this record. */
	change = kbr_txn_store_locked(txn, &next, KBR_ACKS_LEADER);
	if (IS_ERR(change))
		return PTR_ERR(change);
	kbr_txn_apply_locked(txn, &change->status, change->bytes);
	kbr_txn_change_put(change);
	kbr_txn_wake_locked(txn);
	return 0;
}

/* ---- loading ---- */

static int kbr_txn_load_set(struct kbr_txn_status *status, s32 topics, struct kbr_wire_reader *r)
{
	struct kbr_wire_reader again = *r, partitions;
	struct kbr_txn_item *items;
	struct kbr_str topic;
	u32 count = 0, at = 0, first;
	s32 i, n;

	for (i = 0; i < topics; i++)
		count += kbr_txn_value_get_topic(&again, &topic, &partitions);
	if (!count)
		return 0;
	items = kvmalloc_array(count, sizeof(*items), GFP_KERNEL);
	if (!items)
		return -ENOMEM;
	for (i = 0; i < topics; i++) {
		u8 id[sizeof(items->id)];

		first = at;
		for (n = kbr_txn_value_get_topic(r, &topic, &partitions); n > 0; n--)
			items[at++] = (struct kbr_txn_item) {
				.topic = topic,
				.partition = kbr_get_s32(&partitions),
			};
		if (kbr_get_identity(&partitions, id))
			while (first < at)
				memcpy(items[first++].id, id, sizeof(id));
	}
	status->set = kbr_txn_set_add(NULL, items, count);
	kvfree(items);
	return status->set ? 0 : -ENOMEM;
}

/* Restore the transaction.version 2 fields; the last producer id and epoch identify a retried EndTxn. */
static void kbr_txn_load_v2(struct kbr_txn_status *status, const struct kbr_txn_value *value)
{
	struct kbr_txn_producer *producer = &status->producer;

	status->v2 = true;
	if (value->state == KBR_TXN_EMPTY || value->state == KBR_TXN_ONGOING)
		return;
	if (kbr_txn_state_ending(value->state))
		status->next_id = value->next_id;
	producer->last_id = producer->epoch ? producer->id : value->previous_id;
	producer->last_epoch = producer->epoch ? producer->epoch - 1 : KBR_TXN_EPOCH_LAST;
}

static int kbr_txn_load_record(struct kbr_coord *coord, u32 index, const struct kbr_batch *batch,
			       const struct kbr_record *rec)
{
	struct kbr_txns *txns = container_of(coord, struct kbr_txns, coord);
	struct kbr_txn_status status = KBR_TXN_NOTHING;
	struct kbr_txn_value value;
	struct kbr_wire_reader r;
	struct kbr_txn *txn;
	struct kbr_str id;
	int err;

	if (batch->attributes & KBR_BATCH_CONTROL)
		return 0;
	err = rec->key ? kbr_txn_key_decode(&id, rec->key, rec->key_len) : -EBADMSG;
	if (err || id.len > KBR_TXN_ID_MAX || kbr_group_partition(&id, coord->partitions) != index)
		return err ?: -EBADMSG;
	if (rec->value) {
		err = kbr_txn_value_decode(&value, &r, rec->value, rec->value_len);
		if (!err && value.state != KBR_TXN_EMPTY)
			err = kbr_txn_load_set(&status, value.topics, &r);
		if (err)
			return err;
		status.producer.id = value.producer_id;
		status.producer.epoch = value.producer_epoch;
		status.state = value.state;
		status.timeout_ms = value.timeout_ms;
		status.start_ms = value.start_ms;
		status.update_ms = value.update_ms;
		if (value.version >= KBR_TXN_VERSION_2)
			kbr_txn_load_v2(&status, &value);
	}
	txn = kbr_txn_get_or_create(txns, &id);
	if (!txn) {
		kbr_txn_set_put(status.set);
		return -ENOMEM;
	}
	mutex_lock(&txn->lock);
	kbr_txn_apply_locked(txn, &status, rec->value ? rec->key_len + rec->value_len +
			     KBR_BATCH_HEADER_LEN + KBR_TXN_FRAMING : 0);
	mutex_unlock(&txn->lock);
	kbr_txn_put(txn);
	return 0;
}

/*
 * After loading, resume the transactions that were ending, and set the deadlines of open transactions. Device
 * transactions expire at once, because their broker has stopped or no longer coordinates them.
 */
static void kbr_txns_loaded(struct kbr_coord *coord, u32 first, u32 end)
{
	struct kbr_txns *txns = container_of(coord, struct kbr_txns, coord);
	s64 now_ms = kbr_clock_now_ms(), mono_ms = kbr_clock_mono_ms(), left;
	struct rb_node *node;

	down_read(&coord->lock);
	for (node = rb_first(&txns->tree); node; node = rb_next(node)) {
		struct kbr_txn *txn = rb_entry(node, struct kbr_txn, node);

		if (txn->partition < first || txn->partition >= end)
			continue;
		mutex_lock(&txn->lock);
		left = txn->now.timeout_ms - (now_ms - txn->now.start_ms);
		txn->deadline = mono_ms;
		if (!kbr_txn_is_own(&txn->id))
			txn->deadline += clamp_t(s64, left, 0, txn->now.timeout_ms);
		if (kbr_txn_state_ending(txn->now.state))
			kbr_txn_kick_locked(txn);
		mutex_unlock(&txn->lock);
	}
	up_read(&coord->lock);
}

static void kbr_txns_partial(struct kbr_coord *coord, int err)
{
	pr_err_ratelimited("%s: failed to load all of %s (%d); some transactions wait until it is loaded\n",
			   coord->broker->name, KBR_TXN_TOPIC, err);
}

static u32 kbr_txns_partitions(const struct kbr_broker *broker)
{
	return READ_ONCE(broker->config.txn_partitions);
}

const struct kbr_coord_ops kbr_txns_coord_ops = {
	.topic = KBR_TXN_TOPIC,
	.whole = true,
	.partitions = kbr_txns_partitions,
	.record = kbr_txn_load_record,
	.loaded = kbr_txns_loaded,
	.partial = kbr_txns_partial,
	.forget = kbr_txns_forget,
};
