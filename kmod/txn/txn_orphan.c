// SPDX-License-Identifier: GPL-2.0-only
/*
 * A transaction is orphaned if it is open in a partition, and no coordinator will end it: the
 * partition has lost the marker, or the coordinator the transaction. A partition knows only the
 * producer's id, so its leader asks every coordinator (ops/losses.c).
 */
#include "broker/cluster.h"
#include "codec/proto/txn_record.h"
#include "codec/record.h"
#include "coord/coord_lead.h"
#include "coord/coord_load.h"
#include "txn/txn_internal.h"
#include "txn/txn_orphan.h"
#include "txn/txn_owed.h"

static bool kbr_txn_will_mark_locked(const struct kbr_txn *txn, const struct kbr_txn_inquiry *ask)
{
	const struct kbr_txn_producer *producer = &txn->now.producer;
	const struct kbr_txn_set *set = txn->now.set;
	u32 i;

	lockdep_assert_held(&txn->lock);
	/* A transaction with a later epoch is another one. Its end can raise the epoch by one. */
	if (producer->id != ask->producer_id ||
	    producer->epoch > ask->producer_epoch + kbr_txn_state_ending(txn->now.state))
		return false;
	for (i = 0; set && i < set->count; i++)
		if (set->items[i].partition == ask->partition &&
		    (!kbr_txn_item_has_id(&set->items[i]) ||
		     !memcmp(set->items[i].id, ask->topic_id, 16)))
			return true;
	return false;
}

/* The log has the decisions about earlier transactions, until compaction removes them. */
static void kbr_txn_recall(void *arg, const struct kbr_record *rec)
{
	struct kbr_txn_inquiry *ask = arg;
	struct kbr_txn_value value;
	struct kbr_wire_reader r;
	struct kbr_str id;
	bool device;

	if (!rec->key || !rec->value || kbr_txn_key_decode(&id, rec->key, rec->key_len) ||
	    kbr_txn_value_decode(&value, &r, rec->value, rec->value_len))
		return;
	device = kbr_txn_is_own(&id) && !strnstr(id.at, KBR_TXN_OWED_PREFIX, id.len);
	if (kbr_txn_value_decides(&value, device, ask->producer_id, ask->producer_epoch))
		ask->outcome = value.state == KBR_TXN_PREPARE_COMMIT ||
			       value.state == KBR_TXN_COMPLETE_COMMIT ? -EALREADY : -ESTALE;
}

int kbr_txns_inquire(struct kbr_broker *broker, struct kbr_txn_inquiry *ask)
{
	struct kbr_txns *txns = kbr_txns_of(broker);
	struct rb_node *node;
	struct kbr_txn *txn;
	bool known = false;
	int ret = -ENOENT;

	if (!txns || kbr_coord_state(&txns->coord) != KBR_COORD_READY ||
	    ask->index >= txns->coord.partitions)
		return -EAGAIN;
	down_read(&txns->coord.lock);
	if (kbr_coord_check_here(&txns->coord, ask->index) ||
	    (kbr_cluster_is_member(broker) &&
	     READ_ONCE(txns->coord.parts[ask->index].epoch) != ask->epoch))
		ret = -EAGAIN;
	for (node = rb_first(&txns->tree); node && ret == -ENOENT; node = rb_next(node)) {
		txn = rb_entry(node, struct kbr_txn, node);
		if (txn->partition != ask->index)
			continue;
		mutex_lock(&txn->lock);
		known |= txn->now.producer.id == ask->producer_id ||
			 txn->now.producer.last_id == ask->producer_id;
		if (kbr_txn_will_mark_locked(txn, ask))
			ret = -EINPROGRESS;
		mutex_unlock(&txn->lock);
	}
	up_read(&txns->coord.lock);
	if (ret != -ENOENT || !known)
		return ret;
	ask->outcome = -ENOENT;
	if (kbr_coord_read(&txns->coord, ask->index, kbr_txn_recall, ask))
		return -EAGAIN;
	return ask->outcome;
}
