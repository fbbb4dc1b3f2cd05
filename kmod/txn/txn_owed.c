// SPDX-License-Identifier: GPL-2.0-only
/*
 * A deleted topic accepts no markers, but it may be undeleted with the records of transactions that have ended
 * meanwhile. So before such a transaction completes, its coordinator stores the decision again under a separate id,
 * the "stand-in". The stand-in has the partitions of this one topic, and stays in the ending state until the topic
 * has returned and received the markers. It is in the same partition of __transaction_state as the original id, and
 * is loaded and moved like any other id.
 *
 * Until then, no transaction of the producer may add the topic, because the old records would become part of that
 * transaction. So a producer owes a topic the markers of at most one transaction.
 */
#include <linux/mm.h>

#include "base/clock.h"
#include "broker/trash.h"
#include "coord/coord_lead.h"
#include "txn/txn_log.h"
#include "txn/txn_owed.h"

/* A stand-in's id consists of the prefix, a topic id, a producer id and a number */
#define KBR_TXN_OWED_ID_SIZE	(sizeof(KBR_TXN_OWED_PREFIX) + KBR_UUID_TEXT_LEN + 22 + 12)
/* During an undeletion a topic is neither in the trash nor live. A stand-in allows this long for that, ms */
#define KBR_TXN_OWED_GRACE_MS	3600000

static bool kbr_txn_owes_to(const struct kbr_txn *txn, const u8 id[16])
{
	return !memcmp(txn->now.set->items[0].id, id, 16);
}

/* ---- the table ---- */

void kbr_txn_owed_list_locked(struct kbr_txn *txn)
{
	if (likely(!kbr_txn_is_stand_in(txn)) || txn->dead || !txn->now.set ||
	    !kbr_txn_state_ending(txn->now.state))
		return;
	spin_lock(&txn->txns->outbox_lock);
	hash_add(txn->txns->owed, &txn->owed, txn->now.producer.id);
	spin_unlock(&txn->txns->outbox_lock);
}

void kbr_txn_owed_unlist_locked(struct kbr_txn *txn)
{
	if (likely(!hash_hashed(&txn->owed)))
		return;
	spin_lock(&txn->txns->outbox_lock);
	hash_del(&txn->owed);
	spin_unlock(&txn->txns->outbox_lock);
	wake_up_all(&txn->txns->answers);
}

bool kbr_txns_owe(struct kbr_txns *txns, s64 producer_id, const struct kbr_txn_item *items, u32 count)
{
	struct kbr_txn *txn;
	bool owes = false;
	u32 i;

	spin_lock(&txns->outbox_lock);
	hash_for_each_possible(txns->owed, txn, owed, producer_id)
		for (i = 0; i < count && !owes && txn->now.producer.id == producer_id; i++)
			owes = kbr_txn_owes_to(txn, items[i].id);
	spin_unlock(&txns->outbox_lock);
	return owes;
}

void kbr_txns_topic_added(struct kbr_broker *broker, const u8 id[16])
{
	struct kbr_txns *txns = kbr_txns_of(broker);
	struct kbr_txn *txn;
	unsigned int i;

	/* Ids that are still loading need no wake-up, since their work starts after the load. */
	if (!txns || kbr_coord_state(&txns->coord) != KBR_COORD_READY)
		return;
	spin_lock(&txns->outbox_lock);
	hash_for_each(txns->owed, i, txn, owed)
		if (kbr_txn_owes_to(txn, id) && kbr_coord_is_here(&txns->coord, txn->partition))
			queue_work(txns->coord.wq, &txn->work);
	spin_unlock(&txns->outbox_lock);
}

/* ---- stand-ins ---- */

/* Get a reference on the stand-in for @txn and topic @id, or NULL. Every coordinator derives the same name. */
static struct kbr_txn *kbr_txn_get_stand_in(const struct kbr_txn *txn, const u8 id[16])
{
	char name[KBR_TXN_OWED_ID_SIZE], uuid[KBR_UUID_TEXT_LEN + 1];
	struct kbr_str str = { .at = name };

	kbr_uuid_print(id, uuid);
	snprintf(name, sizeof(name), KBR_TXN_OWED_PREFIX "%s-%lld", uuid, txn->now.producer.id);
	if (!kbr_txn_own_finish_name(&txn->txns->coord, name, sizeof(name), txn->partition))
		return NULL;
	str.len = strlen(name);
	return kbr_txn_get_or_create(txn->txns, &str);
}

/* The partitions of @set that belong to topic @id, under whichever name; NULL on -ENOMEM */
static struct kbr_txn_set *kbr_txn_owed_set(const struct kbr_txn_set *set, const u8 id[16])
{
	struct kbr_txn_item *items = kvmalloc_array(set->count, sizeof(*items), GFP_KERNEL);
	struct kbr_txn_set *owed;
	u32 i, count = 0;

	if (!items)
		return NULL;
	for (i = 0; i < set->count; i++)
		if (!memcmp(set->items[i].id, id, 16))
			items[count++] = set->items[i];
	owed = kbr_txn_set_merge(NULL, items, count);
	kvfree(items);
	return owed;
}

int kbr_txn_owe(struct kbr_txn *txn, u32 i)
{
	const u8 *id = txn->now.set->items[i].id;
	struct kbr_txn_status status = txn->now;
	struct kbr_txn *stand_in;
	int err = -EAGAIN;

	stand_in = kbr_txn_get_stand_in(txn, id);
	if (!stand_in)
		return -ENOMEM;
	mutex_lock(&stand_in->lock);
	kbr_txn_settle_locked(stand_in);
	if (!stand_in->change && kbr_coord_is_here(&txn->txns->coord, txn->partition)) {
		kbr_txn_set_holder_locked(stand_in, READ_ONCE(txn->holder));
		status.next_id = -1;
		status.set = kbr_txn_owed_set(txn->now.set, id);
		err = status.set ? kbr_txn_take_over_locked(stand_in, &status, &txn->marks[i]) : -ENOMEM;
	}
	mutex_unlock(&stand_in->lock);
	kbr_txn_put(stand_in);
	return err;
}

bool kbr_txn_owed_is_over(struct kbr_txn *txn)
{
	struct kbr_broker *broker = txn->txns->broker;
	s64 keep_ms = max_t(s64, READ_ONCE(broker->config.txn_id_expiration_ms),
			    READ_ONCE(broker->config.deleted_retention_ms));

	/* Other brokers may keep a topic that this one has removed. */
	if (kbr_clock_now_ms() - txn->now.update_ms < keep_ms)
		return false;
	if (kbr_trash_has(broker, NULL, txn->now.set->items[0].id, false))
		txn->deadline = kbr_clock_mono_ms() + KBR_TXN_OWED_GRACE_MS;
	return kbr_clock_mono_ms() >= txn->deadline;
}
