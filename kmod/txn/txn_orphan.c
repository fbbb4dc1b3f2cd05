// SPDX-License-Identifier: GPL-2.0-only
/*
 * A transaction is orphaned if it is open in a partition, and no coordinator will end it: the
 * partition has lost the marker, or the coordinator the transaction. A partition knows only the
 * producer's id, so its leader asks every coordinator (ops/losses.c).
 */
#include "broker/cluster.h"
#include "coord/coord_lead.h"
#include "txn/txn_internal.h"
#include "txn/txn_orphan.h"

static int kbr_txn_inquire_locked(const struct kbr_txn *txn, const struct kbr_txn_inquiry *ask)
{
	const struct kbr_txn_producer *producer = &txn->now.producer;
	const struct kbr_txn_set *set = txn->now.set;
	bool same;
	u32 i;

	lockdep_assert_held(&txn->lock);
	for (i = 0; set && producer->id == ask->producer_id && i < set->count; i++)
		if (set->items[i].partition == ask->partition &&
		    (!kbr_txn_item_has_id(&set->items[i]) ||
		     !memcmp(set->items[i].id, ask->topic_id, 16)))
			return -EINPROGRESS;
	/* An epoch names one transaction only in transaction.version 2, and for devices. */
	if (txn->now.v2)
		same = producer->last_id == ask->producer_id &&
		       producer->last_epoch == ask->producer_epoch;
	else
		same = producer->id == ask->producer_id && producer->epoch == ask->producer_epoch &&
		       kbr_txn_is_own(&txn->id);
	return same && txn->now.state == KBR_TXN_COMPLETE_COMMIT ? -EALREADY : -ENOENT;
}

int kbr_txns_inquire(struct kbr_broker *broker, const struct kbr_txn_inquiry *ask)
{
	struct kbr_txns *txns = kbr_txns_of(broker);
	int ret = -ENOENT, one;
	struct rb_node *node;
	struct kbr_txn *txn;

	if (!txns || kbr_coord_state(&txns->coord) != KBR_COORD_READY ||
	    ask->index >= txns->coord.partitions)
		return -EAGAIN;
	down_read(&txns->coord.lock);
	if (kbr_coord_check_here(&txns->coord, ask->index) ||
	    (kbr_cluster_is_member(broker) &&
	     READ_ONCE(txns->coord.parts[ask->index].epoch) != ask->epoch))
		ret = -EAGAIN;
	for (node = rb_first(&txns->tree); node && (ret == -ENOENT || ret == -EALREADY);
	     node = rb_next(node)) {
		txn = rb_entry(node, struct kbr_txn, node);
		if (txn->partition != ask->index)
			continue;
		mutex_lock(&txn->lock);
		one = kbr_txn_inquire_locked(txn, ask);
		mutex_unlock(&txn->lock);
		ret = one == -ENOENT ? ret : one;
	}
	up_read(&txns->coord.lock);
	return ret;
}
