// SPDX-License-Identifier: GPL-2.0-only
/*
 * The table of a broker's transactional ids, their lifetimes and time-outs.
 * txn.h explains transactions.
 */
#include <linux/slab.h>
#include <linux/string.h>

#include "base/clock.h"
#include "base/kunit.h"
#include "broker/cluster.h"
#include "codec/proto/group_record.h"
#include "coord/coord_lead.h"
#include "coord/coord_load.h"
#include "txn/txn_log.h"
#include "txn/txn_marker.h"
#include "txn/txn_outbox.h"
#include "txn/txn_owed.h"

/* How long an id is kept at least, however little room there is */
#define KBR_TXN_KEEP_MIN_MS	3600000LL

/* ---- one id ---- */

static void kbr_txns_release(struct kref *ref)
{
	struct kbr_txns *txns = container_of(ref, struct kbr_txns, ref);

	WARN_ON_ONCE(atomic64_read(&txns->bytes));
	kbr_txn_own_free(txns);
	kvfree(txns);
}

static void kbr_txn_release(struct kref *ref)
{
	struct kbr_txn *txn = container_of(ref, struct kbr_txn, ref);
	struct kbr_txns *txns = txn->txns;

	kbr_txn_set_put(txn->now.set);
	kbr_txn_change_put(txn->change);
	atomic64_sub(txn->bytes, &txns->bytes);
	kbr_client_memory_add(&txns->holdings, txn->holder, -(s64)txn->bytes);
	kfree(txn->id.at);
	mutex_destroy(&txn->lock);
	kfree(txn);
	kref_put(&txns->ref, kbr_txns_release);
}

void kbr_txn_put(struct kbr_txn *txn)
{
	if (txn)
		kref_put(&txn->ref, kbr_txn_release);
}
KBR_EXPORT_IF_KUNIT(kbr_txn_put);

void kbr_txn_wake_locked(struct kbr_txn *txn)
{
	/* Full barrier in wq_has_sleeper(); pairs with the one after joining the queue. */
	if (wq_has_sleeper(&txn->wait))
		wake_up_all(&txn->wait);
}

/* A partition costs its entry and, at the end, its marker. */
static size_t kbr_txn_set_cost(const struct kbr_txn_set *set)
{
	return set ? set->bytes + set->count * sizeof(struct kbr_txn_mark) : 0;
}

void kbr_txn_account_locked(struct kbr_txn *txn)
{
	size_t bytes = sizeof(*txn) + txn->id.len + 1 + kbr_txn_set_cost(txn->now.set);

	if (txn->change && txn->change->status.set != txn->now.set)
		bytes += kbr_txn_set_cost(txn->change->status.set);
	atomic64_add((s64)bytes - (s64)txn->bytes, &txn->txns->bytes);
	kbr_client_memory_add(&txn->txns->holdings, txn->holder, (s64)bytes - (s64)txn->bytes);
	txn->bytes = bytes;
}

void kbr_txn_set_holder_locked(struct kbr_txn *txn, u16 holder)
{
	kbr_client_memory_add(&txn->txns->holdings, txn->holder, -(s64)txn->bytes);
	WRITE_ONCE(txn->holder, holder);
	kbr_client_memory_add(&txn->txns->holdings, holder, txn->bytes);
}

static bool kbr_txns_have_memory(const struct kbr_txns *txns, u16 holder, s64 bytes, s64 max)
{
	s64 free = max - atomic64_read(&txns->bytes);

	return bytes <= free && kbr_client_memory_allows(&txns->holdings, holder, bytes, free, max);
}

bool kbr_txn_has_memory_locked(const struct kbr_txn *txn, size_t bytes)
{
	return kbr_txns_have_memory(txn->txns, txn->holder, bytes,
				    READ_ONCE(txn->txns->broker->config.txn_memory_max));
}

bool kbr_txns_have_memory_for_id(const struct kbr_txns *txns, u16 holder, size_t len)
{
	s64 max = READ_ONCE(txns->broker->config.txn_memory_max);
	s64 bytes = sizeof(struct kbr_txn) + len + 1;
	bool small = kbr_client_memory_is_small(&txns->holdings, holder, bytes, max);

	/* A quarter is kept for open transactions. Those of one client must not shut others out. */
	return kbr_txns_have_memory(txns, holder, bytes, max - max / (small ? 16 : 4));
}

static struct kbr_txn *kbr_txn_alloc(struct kbr_txns *txns, const struct kbr_str *id)
{
	struct kbr_txn *txn = kzalloc(sizeof(*txn), GFP_KERNEL_ACCOUNT);

	if (!txn)
		return NULL;
	txn->id.at = kmemdup_nul(id->at, id->len, GFP_KERNEL_ACCOUNT);
	if (!txn->id.at) {
		kfree(txn);
		return NULL;
	}
	txn->id.len = id->len;
	kref_init(&txn->ref);
	kref_get(&txns->ref);
	txn->txns = txns;
	mutex_init(&txn->lock);
	init_waitqueue_head(&txn->wait);
	txn->partition = kbr_group_partition(id, txns->coord.partitions);
	txn->now = KBR_TXN_NOTHING;
	INIT_LIST_HEAD(&txn->msgs);
	INIT_WORK(&txn->work, kbr_txn_work);
	INIT_DELAYED_WORK(&txn->later, kbr_txn_later_work);
	mutex_lock(&txn->lock);
	kbr_txn_account_locked(txn);
	mutex_unlock(&txn->lock);
	return txn;
}

/* ---- the table ---- */

/* The id, or where @link and @parent put a new one */
static struct kbr_txn *kbr_txns_search(struct kbr_txns *txns, const struct kbr_str *id,
				       struct rb_node ***link, struct rb_node **parent)
{
	struct kbr_txn *txn;
	int diff;

	*link = &txns->tree.rb_node;
	*parent = NULL;
	while (**link) {
		txn = rb_entry(**link, struct kbr_txn, node);
		diff = kbr_str_cmp(id, &txn->id);
		if (!diff)
			return txn;
		*parent = **link;
		*link = diff < 0 ? &(**link)->rb_left : &(**link)->rb_right;
	}
	return NULL;
}

struct kbr_txn *kbr_txn_get_here(struct kbr_txns *txns, const struct kbr_str *id, s16 *code)
{
	struct rb_node **link, *parent;
	struct kbr_txn *txn;

	down_read(&txns->coord.lock);
	*code = kbr_coord_check_here(&txns->coord, kbr_group_partition(id, txns->coord.partitions));
	txn = *code ? NULL : kbr_txns_search(txns, id, &link, &parent);
	if (txn)
		kref_get(&txn->ref);
	else if (!*code)
		*code = KBR_KAFKA_TRANSACTIONAL_ID_NOT_FOUND;
	up_read(&txns->coord.lock);
	return txn;
}

struct kbr_txn *kbr_txn_get_or_create(struct kbr_txns *txns, const struct kbr_str *id)
{
	struct rb_node **link, *parent;
	struct kbr_txn *txn, *new;

	down_read(&txns->coord.lock);
	txn = kbr_txns_search(txns, id, &link, &parent);
	if (txn)
		kref_get(&txn->ref);
	up_read(&txns->coord.lock);
	if (txn)
		return txn;
	new = kbr_txn_alloc(txns, id);
	if (!new)
		return NULL;
	down_write(&txns->coord.lock);
	txn = kbr_txns_search(txns, id, &link, &parent);
	/* An id of a partition that is led no more would not be forgotten with the others. */
	if (!txn && !kbr_coord_stopped(&txns->coord) &&
	    txns->coord.parts[new->partition].where != KBR_COORD_AWAY) {
		rb_link_node(&new->node, parent, link);
		rb_insert_color(&new->node, &txns->tree);
		txn = new;
		new = NULL;
	}
	if (txn)
		kref_get(&txn->ref);
	up_write(&txns->coord.lock);
	kbr_txn_put(new);
	return txn;
}

struct kbr_txn *kbr_txn_find(struct kbr_broker *broker, const struct kbr_str *id, s16 *code)
{
	struct kbr_txns *txns = kbr_txns_of(broker);
	int err;

	/* A broker that is starting may get its coordinator at this moment. */
	err = txns ? kbr_txns_ready(broker, false) : -ENODEV;
	if (!err)
		return kbr_txn_get_here(txns, id, code);
	*code = err == -EAGAIN ? KBR_KAFKA_COORDINATOR_LOAD_IN_PROGRESS :
		err == -ENOENT && kbr_coord_is_unused(&txns->coord) ? KBR_KAFKA_TRANSACTIONAL_ID_NOT_FOUND :
		KBR_KAFKA_COORDINATOR_NOT_AVAILABLE;
	return NULL;
}
KBR_EXPORT_IF_KUNIT(kbr_txn_find);

struct kbr_txn *kbr_txn_next(struct kbr_broker *broker, const struct kbr_str *after)
{
	struct kbr_txns *txns = kbr_txns_of(broker);
	struct kbr_txn *found = NULL, *txn;
	struct rb_node *node;

	if (!txns || kbr_coord_state(&txns->coord) != KBR_COORD_READY)
		return NULL;
	down_read(&txns->coord.lock);
	node = txns->tree.rb_node;
	while (node) {
		txn = rb_entry(node, struct kbr_txn, node);
		if (after->len < 0 || kbr_str_cmp(after, &txn->id) < 0) {
			found = txn;
			node = node->rb_left;
		} else {
			node = node->rb_right;
		}
	}
	if (found)
		kref_get(&found->ref);
	up_read(&txns->coord.lock);
	return found;
}
KBR_EXPORT_IF_KUNIT(kbr_txn_next);

bool kbr_txn_describe(struct kbr_txn *txn, struct kbr_txn_info *info)
{
	bool used;

	mutex_lock(&txn->lock);
	kbr_txn_settle_locked(txn);
	/* Of one that is being loaded a newer record may come. */
	used = txn->now.producer.epoch >= 0 && !kbr_txn_is_stand_in(txn) &&
	       kbr_coord_is_here(&txn->txns->coord, txn->partition);
	*info = (struct kbr_txn_info) {
		.id = txn->id,
		.state = txn->now.state,
		.producer_id = txn->now.producer.id,
		.producer_epoch = txn->now.producer.epoch,
		.timeout_ms = txn->now.timeout_ms,
		.start_ms = txn->now.start_ms,
		.set = used ? kbr_txn_set_get(txn->now.set) : NULL,
	};
	mutex_unlock(&txn->lock);
	return used;
}
KBR_EXPORT_IF_KUNIT(kbr_txn_describe);

wait_queue_head_t *kbr_txn_wait_head(struct kbr_txn *txn)
{
	return &txn->wait;
}

/* ---- the end of ids ---- */

/* @txn was taken out of the table, whose reference is dropped. Who waits asks again, in vain. */
static void kbr_txn_bury(struct kbr_txn *txn)
{
	mutex_lock(&txn->lock);
	txn->dead = true;
	kbr_txn_owed_unlist_locked(txn);
	/* If its partition is loaded again, its record is counted again. */
	atomic64_sub(txn->record_bytes, &txn->txns->coord.parts[txn->partition].live);
	kbr_waiter_drop(&txn->waiter);
	kbr_txn_wake_locked(txn);
	mutex_unlock(&txn->lock);
	/* Nobody queues them any more. */
	cancel_delayed_work_sync(&txn->later);
	cancel_work_sync(&txn->work);
	kbr_txn_marks_free(txn);
	kbr_txn_put(txn);
}

/* Does nothing say that there is such an id? */
static bool kbr_txn_vacant(struct kbr_txn *txn)
{
	bool vacant;

	/* Who has its lock may look at the table. */
	if (!mutex_trylock(&txn->lock))
		return false;
	vacant = txn->now.producer.epoch < 0 && !txn->change;
	mutex_unlock(&txn->lock);
	return vacant;
}

/* Which ids leave the table, beside those of one partition */
#define KBR_TXNS_VACANT	(-1)	/* that nobody holds */
#define KBR_TXNS_ALL	(-2)

static bool kbr_txn_leaves(struct kbr_txn *txn, s64 which)
{
	switch (which) {
	case KBR_TXNS_ALL:
		return true;
	case KBR_TXNS_VACANT:
		/* The table's lock keeps everybody from finding it. */
		return kref_read(&txn->ref) == 1 && kbr_txn_vacant(txn);
	default:
		return txn->partition == which;
	}
}

/* @which: number of a partition, or one of the above */
static void kbr_txns_drop(struct kbr_txns *txns, s64 which)
{
	struct rb_node *node, *next;
	struct kbr_txn *txn;
	LIST_HEAD(gone);

	down_write(&txns->coord.lock);
	for (node = rb_first(&txns->tree); node; node = next) {
		next = rb_next(node);
		txn = rb_entry(node, struct kbr_txn, node);
		if (!kbr_txn_leaves(txn, which))
			continue;
		rb_erase(node, &txns->tree);
		list_add(&txn->gone, &gone);
	}
	up_write(&txns->coord.lock);
	while ((txn = list_first_entry_or_null(&gone, struct kbr_txn, gone))) {
		list_del(&txn->gone);
		kbr_txn_bury(txn);
		cond_resched();
	}
}

void kbr_txns_forget(struct kbr_coord *coord, u32 index)
{
	kbr_txns_drop(container_of(coord, struct kbr_txns, coord), index);
}

/* ---- time ---- */

int kbr_txn_abort_locked(struct kbr_txn *txn, bool fence)
{
	struct kbr_txn_status next = txn->now;

	next.state = KBR_TXN_PREPARE_ABORT;
	kbr_txn_raise(&next);
	/* The markers carry the new epoch. If nobody gets it, it fences the producer. */
	if (fence || !txn->now.v2 || next.producer.epoch > KBR_TXN_EPOCH_LAST) {
		next.v2 = false;
		next.producer.last_id = -1;
		next.producer.last_epoch = -1;
	}
	kbr_txn_set_get(next.set);
	return kbr_txn_change_locked(txn, &next, NULL);
}

static void kbr_txn_expire_locked(struct kbr_txn *txn, s64 now_ms)
{
	struct kbr_txn_status next = KBR_TXN_NOTHING;
	struct kbr_txns *txns = txn->txns;
	s64 keep_ms = READ_ONCE(txns->broker->config.txn_id_expiration_ms);

	/* Its work decides whether the topic is gone for good. */
	if (hash_hashed(&txn->owed))
		kbr_txn_kick_locked(txn);
	if (txn->dead || txn->change || txn->now.producer.epoch < 0 ||
	    kbr_txn_state_ending(txn->now.state))
		return;
	if (txn->now.state == KBR_TXN_ONGOING) {
		/* What fails is tried again the next time. */
		if (txn->doomed || kbr_clock_mono_ms() >= txn->deadline)
			kbr_txn_abort_locked(txn, false);
		return;
	}
	/* Many clients make a new id at each start. */
	if (!kbr_txns_have_memory_for_id(txns, txn->holder, txn->id.len))
		keep_ms = min(keep_ms, KBR_TXN_KEEP_MIN_MS);
	if (now_ms - txn->now.update_ms >= keep_ms) {
		next.state = KBR_TXN_DEAD;
		kbr_txn_change_locked(txn, &next, NULL);
	}
}

void kbr_txns_topic_returns(struct kbr_broker *broker, const char *name)
{
	struct kbr_topic *topic = kbr_topic_unless_condemned(kbr_topic_lookup(broker, name));
	struct kbr_str none = { .len = -1 };
	struct kbr_txn *txn, *next;

	/* Then they have that one, and the other does not come back. */
	if (topic) {
		kbr_topic_put(topic);
		return;
	}
	for (txn = kbr_txn_next(broker, &none); txn; txn = next) {
		mutex_lock(&txn->lock);
		kbr_txn_settle_locked(txn);
		if (txn->now.state == KBR_TXN_ONGOING && kbr_txn_set_has_name(txn->now.set, name)) {
			txn->doomed = true;
			/* At once if possible: another coordinator would not know. */
			if (kbr_coord_is_here(&txn->txns->coord, txn->partition))
				kbr_txn_expire_locked(txn, kbr_clock_now_ms());
		}
		mutex_unlock(&txn->lock);
		next = kbr_txn_next(broker, &txn->id);
		kbr_txn_put(txn);
		cond_resched();
	}
}

void kbr_txns_upkeep(struct kbr_broker *broker, s64 now_ms)
{
	struct kbr_str none = { .len = -1 };
	struct kbr_txns *txns = kbr_txns_of(broker);
	struct kbr_txn *txn, *next;
	struct kbr_topic *topic;
	u32 i;

	if (!txns || kbr_coord_state(&txns->coord) != KBR_COORD_READY)
		return;
	for (txn = kbr_txn_next(broker, &none); txn; txn = next) {
		/* Of one that is being loaded a newer record may come. */
		if (kbr_coord_is_here(&txns->coord, txn->partition)) {
			mutex_lock(&txn->lock);
			kbr_txn_settle_locked(txn);
			kbr_txn_expire_locked(txn, now_ms);
			mutex_unlock(&txn->lock);
		}
		next = READ_ONCE(broker->dead) ? NULL : kbr_txn_next(broker, &txn->id);
		kbr_txn_put(txn);
		cond_resched();
	}
	kbr_txns_drop(txns, KBR_TXNS_VACANT);
	topic = kbr_coord_get_topic(&txns->coord);
	if (!topic)
		return;
	for (i = 0; i < txns->coord.partitions; i++)
		kbr_coord_close_segment(&txns->coord, kbr_topic_partition(topic, i));
	kbr_topic_put(topic);
}
KBR_EXPORT_IF_KUNIT(kbr_txns_upkeep);

/* ---- the broker's coordinator ---- */

bool kbr_txns_supported(const struct kbr_broker *broker)
{
	/* A member that waits for its epoch may not know the level yet: clients should try again. */
	return !kbr_cluster_is_member(broker) || kbr_cluster_is_waiting(broker) ||
	       kbr_cluster_level(broker) >= KBR_CLUSTER_TXNS;
}
KBR_EXPORT_IF_KUNIT(kbr_txns_supported);

bool kbr_txns_offer_v2(const struct kbr_broker *broker)
{
	return !kbr_cluster_is_member(broker) || kbr_cluster_level(broker) >= KBR_CLUSTER_TXNS_V2;
}

bool kbr_txns_keep_markers(const struct kbr_broker *broker)
{
	return !kbr_cluster_is_member(broker) || kbr_cluster_level(broker) >= KBR_CLUSTER_OWED;
}

wait_queue_head_t *kbr_txns_wait_head(struct kbr_broker *broker)
{
	return &broker->txns->coord.wait;
}

int kbr_txns_ready(struct kbr_broker *broker, bool create)
{
	return kbr_txns_of(broker) ? kbr_coord_ready(&broker->txns->coord, create) : -ENODEV;
}
KBR_EXPORT_IF_KUNIT(kbr_txns_ready);

bool kbr_txns_loading(struct kbr_broker *broker)
{
	int err = kbr_txns_ready(broker, false);

	return err ? err != -ENOENT : kbr_coord_is_taking_over(&broker->txns->coord);
}
KBR_EXPORT_IF_KUNIT(kbr_txns_loading);

int kbr_txns_coordinator(struct kbr_broker *broker, const struct kbr_str *name, s32 *id)
{
	int err = kbr_txns_ready(broker, false);
	struct kbr_coord *coord;
	s32 epoch;

	*id = READ_ONCE(broker->id);
	if (err || !kbr_cluster_is_member(broker))
		return err;
	coord = &broker->txns->coord;
	return kbr_coord_leadership(coord, kbr_group_partition(name, coord->partitions), id, &epoch);
}

void kbr_txns_topic_told(struct kbr_broker *broker, const char *name, int err)
{
	if (kbr_txns_of(broker))
		kbr_coord_topic_told(&broker->txns->coord, name, err);
}

void kbr_txns_moved(struct kbr_partition *part)
{
	struct kbr_txns *txns = kbr_txns_of(part->topic->broker);

	if (txns)
		kbr_coord_moved(&txns->coord, part);
}

int kbr_txns_start(struct kbr_broker *broker)
{
	struct kbr_txns *txns = kvzalloc(sizeof(*txns), GFP_KERNEL);

	if (!txns)
		return -ENOMEM;
	kref_init(&txns->ref);
	txns->broker = broker;
	txns->tree = RB_ROOT;
	spin_lock_init(&txns->outbox_lock);
	INIT_LIST_HEAD(&txns->msgs);
	INIT_LIST_HEAD(&txns->own);
	hash_init(txns->owed);
	init_waitqueue_head(&txns->answers);
	kbr_coord_init(&txns->coord, broker, &kbr_txns_coord_ops);
	smp_store_release(&broker->txns, txns);	/* pairs with kbr_txns_of() */
	kbr_coord_start(&txns->coord);
	return 0;
}

void kbr_txns_stop(struct kbr_broker *broker)
{
	struct kbr_txns *txns = broker->txns;

	if (!txns || kbr_coord_stopped(&txns->coord))
		return;
	kbr_coord_stop(&txns->coord);
	kbr_txns_drop(txns, KBR_TXNS_ALL);
	kbr_txn_outbox_stop(broker);
	/* The topic holds the broker; no id that is not dead needs it. */
	kbr_coord_put_topic(&txns->coord);
}

void kbr_txns_free(struct kbr_broker *broker)
{
	struct kbr_txns *txns = broker->txns;

	if (!txns)
		return;
	broker->txns = NULL;
	kbr_coord_free(&txns->coord);
	kref_put(&txns->ref, kbr_txns_release);
}
