// SPDX-License-Identifier: GPL-2.0-only
/*
 * The work of a transactional id. It completes the changes whose records are committed, even if the
 * client is gone, and writes the markers that end a transaction.
 *
 * A decided transaction must end the same way in all its partitions. Suppose that it has written to
 * orders-0 and orders-1, and both leaders have appended its COMMIT marker. The leader of orders-1
 * then fails before a follower has fetched the marker. If the coordinator had already completed the
 * transaction, it would never send that marker again. The transaction would stay open in orders-1,
 * and read_committed consumers would stop at its first offset. So the work follows each marker
 * until it is committed, and writes it again if it was lost.
 *
 * The work keeps these invariants:
 *
 * - No marker is written before the decision is committed in __transaction_state.
 * - The transaction is completed only when each of its partitions is done. A partition is done when
 *   its marker is committed, when it has a newer epoch of the producer, which shows that the
 *   transaction has ended there, or when it does not exist.
 * - A missing topic counts as deleted only if the broker knows all topics and is not stopping. If
 *   the transaction knows the topic's id, a stand-in keeps the markers in case the topic is
 *   undeleted (txn_owed.c).
 * - The progress of the markers is only in memory. A marker whose outcome is unknown is written
 *   again, and a new coordinator writes all of them again, so a partition may get a marker twice.
 */
#include <linux/mm.h>

#include "base/clock.h"
#include "broker/cluster.h"
#include "broker/partition_txn.h"
#include "broker/partition_write.h"
#include "broker/replica.h"
#include "txn/txn_log.h"
#include "txn/txn_outbox.h"
#include "txn/txn_owed.h"

/* The shortest and the longest delay before the work retries after a failure, ms */
#define KBR_TXN_LATER_MIN_MS	20U
#define KBR_TXN_LATER_MAX_MS	1000U
/* A message that is still unsent after this time is recalled and rebuilt, since the leader may have changed */
#define KBR_TXN_RECALL_MS	1000U

void kbr_txn_kick_locked(struct kbr_txn *txn)
{
	if (!txn->dead)
		queue_work(txn->txns->coord.wq, &txn->work);
}

void kbr_txn_later_work(struct work_struct *work)
{
	struct kbr_txn *txn = container_of(to_delayed_work(work), struct kbr_txn, later);

	mutex_lock(&txn->lock);
	kbr_txn_kick_locked(txn);
	mutex_unlock(&txn->lock);
}

/* ---- markers ---- */

static void kbr_txn_msg_drop(struct kbr_txn_msg *msg)
{
	list_del(&msg->own);
	kbr_txn_msg_recall(msg);
	kbr_txn_msg_put(msg);
}

void kbr_txn_marks_free(struct kbr_txn *txn)
{
	struct kbr_txn_msg *msg, *next;
	u32 i;

	list_for_each_entry_safe(msg, next, &txn->msgs, own)
		kbr_txn_msg_drop(msg);
	for (i = 0; i < txn->marks_count; i++)
		if (txn->marks[i].part)
			kbr_topic_put(txn->marks[i].part->topic);
	kvfree(txn->marks);
	txn->marks = NULL;
	txn->marks_count = 0;
	txn->marked = 0;
	txn->due = 0;
}

/* Return the coordinator epoch for markers: the leader epoch of the id's partition of __transaction_state. */
static s32 kbr_txn_coordinator_epoch(const struct kbr_txn *txn)
{
	const struct kbr_coord *coord = &txn->txns->coord;

	if (kbr_cluster_is_member(coord->broker))
		return READ_ONCE(coord->parts[txn->partition].epoch);
	return kbr_partition_leader_epoch(kbr_txn_log_part(txn));
}

static void kbr_txn_marker(const struct kbr_txn *txn, struct kbr_txn_marker *marker)
{
	*marker = (struct kbr_txn_marker) {
		.producer_id = txn->now.producer.id,
		.producer_epoch = txn->now.producer.epoch,
		.coordinator_epoch = kbr_txn_coordinator_epoch(txn),
		.commit = txn->now.state == KBR_TXN_PREPARE_COMMIT,
		.raised = txn->now.v2,
	};
}

/* Address the marker to the broker that leads @part. Returns -EREMOTE if no other broker does. */
static int kbr_txn_mark_remote(struct kbr_txn_mark *mark, struct kbr_partition *part)
{
	struct kbr_replica_state state;

	if (!kbr_replica_get(part, &state, NULL) || state.leader < 0 ||
	    state.leader == READ_ONCE(part->topic->broker->id))
		return -EREMOTE;
	mark->to = state.leader;
	mark->step = KBR_TXN_MARK_REMOTE;
	return 0;
}

/* Record that @mark waits for a commit in @part. Takes over the caller's reference on the topic of @part. */
static void kbr_txn_mark_written(struct kbr_txn_mark *mark, struct kbr_partition *part)
{
	if (mark->part)
		kbr_topic_put(mark->part->topic);
	mark->part = part;
	mark->step = KBR_TXN_MARK_WRITTEN;
}

/* Hand mark @i, whose topic is deleted, to a stand-in. Returns -ENXIO if @txn is the stand-in and must wait. */
static int kbr_txn_mark_owe(struct kbr_txn *txn, u32 i)
{
	const struct kbr_txn_item *item = &txn->now.set->items[i];
	struct kbr_partition *log = kbr_txn_log_part(txn);
	struct kbr_txn_mark *mark = &txn->marks[i];
	int err;

	if (kbr_txn_is_stand_in(txn)) {
		if (!kbr_txn_owed_is_over(txn))
			return -ENXIO;
		mark->step = KBR_TXN_MARK_DONE;
		return 0;
	}
	/* One stand-in record covers all partitions of the topic, so reuse the previous mark's record. */
	if (i && item[-1].topic.at == item->topic.at && mark[-1].part == log &&
	    mark[-1].step == KBR_TXN_MARK_WRITTEN) {
		mark->last = mark[-1].last;
		mark->failures = mark[-1].failures;
	} else {
		err = kbr_txn_owe(txn, i);
		if (err)
			return err;
	}
	kbr_topic_get(log->topic);
	kbr_txn_mark_written(mark, log);
	return 0;
}

static int kbr_txn_mark_write(struct kbr_txn *txn, u32 i, const struct kbr_txn_marker *marker)
{
	const struct kbr_txn_item *item = &txn->now.set->items[i];
	struct kbr_broker *broker = txn->txns->broker;
	bool lacks_topics = kbr_cluster_lacks_topics(broker);
	struct kbr_txn_mark *mark = &txn->marks[i];
	struct kbr_produce p = { .defer_sync = true };
	bool by_id = kbr_txn_item_has_id(item);
	struct kbr_partition *part;
	struct kbr_topic *topic;
	int err;

	topic = kbr_topic_unless_condemned(by_id ? kbr_topic_lookup_id(broker, item->id) :
						   kbr_topic_lookup(broker, item->topic.at));
	part = topic ? kbr_topic_partition(topic, item->partition) : NULL;
	/* A missing topic counts as deleted only if the broker is not stopping and knows all topics. */
	if (part)
		err = kbr_partition_end_txn(part, marker, &p);
	else if (READ_ONCE(broker->dead))
		err = -ENODEV;
	else if (lacks_topics)
		err = -EAGAIN;
	else if (topic || !by_id)
		err = 0;
	else
		return kbr_txn_mark_owe(txn, i);
	/* The partition can have a newer producer epoch only if this transaction has already ended there. */
	if (err == -EKEYEXPIRED) {
		part = NULL;
		err = 0;
	}
	/* Try another leader. After a local write error this fails until another broker takes the partition over. */
	if (part && (err == -EREMOTE || err == -EIO))
		err = kbr_txn_mark_remote(mark, part);
	else if (!part && !err)
		mark->step = KBR_TXN_MARK_DONE;
	if (err || mark->step != KBR_TXN_MARK_DUE) {
		kbr_topic_put(topic);
		return err;
	}
	mark->last = p.last_offset;
	mark->failures = p.failures;
	kbr_txn_mark_written(mark, part);
	return 0;
}

/* Send the markers of all partitions that broker @to leads. */
static int kbr_txn_send_to(struct kbr_txn *txn, s32 to, const struct kbr_txn_marker *marker)
{
	struct kbr_txn_msg *msg;
	struct kbr_txn_item *items;
	struct kbr_txn_set *set;
	u32 i, count = 0;

	items = kvmalloc_array(txn->marks_count, sizeof(*items), GFP_KERNEL);
	if (!items)
		return -ENOMEM;
	for (i = txn->marked; i < txn->marks_count; i++)
		if (txn->marks[i].step == KBR_TXN_MARK_REMOTE && txn->marks[i].to == to)
			items[count++] = txn->now.set->items[i];
	set = kbr_txn_set_add(NULL, items, count);
	kvfree(items);
	msg = set ? kbr_txn_outbox_markers(txn, to, marker, set) : NULL;
	if (!msg)
		return -ENOMEM;
	list_add_tail(&msg->own, &txn->msgs);
	for (i = txn->marked; i < txn->marks_count; i++)
		if (txn->marks[i].step == KBR_TXN_MARK_REMOTE && txn->marks[i].to == to)
			txn->marks[i].step = KBR_TXN_MARK_SENT;
	txn->due -= count;
	return 0;
}

static int kbr_txn_send_markers(struct kbr_txn *txn, const struct kbr_txn_marker *marker)
{
	int err;
	u32 i;

	for (i = txn->marked; i < txn->marks_count; i++) {
		if (txn->marks[i].step != KBR_TXN_MARK_REMOTE)
			continue;
		err = kbr_txn_send_to(txn, txn->marks[i].to, marker);
		if (err)
			return err;
	}
	return 0;
}

/* Write the markers that are due, then have them synced together. */
static int kbr_txn_write_markers(struct kbr_txn *txn)
{
	struct kbr_txn_marker marker;
	int err = 0, ret;
	u32 i;

	kbr_txn_marker(txn, &marker);
	for (i = txn->marked; i < txn->marks_count && err != -ENXIO; i++) {
		if (txn->marks[i].step != KBR_TXN_MARK_DUE)
			continue;
		ret = kbr_txn_mark_write(txn, i, &marker);
		if (txn->marks[i].step == KBR_TXN_MARK_WRITTEN ||
		    txn->marks[i].step == KBR_TXN_MARK_DONE)
			txn->due--;
		err = err ?: ret;
		cond_resched();
	}
	for (i = txn->marked; i < txn->marks_count; i++)
		if (txn->marks[i].step == KBR_TXN_MARK_WRITTEN)
			kbr_partition_sync_markers(txn->marks[i].part);
	return kbr_txn_send_markers(txn, &marker) ?: err;
}

/* Apply the results in @msg; failed or unanswered markers become due again. True if the leader refused any. */
static bool kbr_txn_read_msg(struct kbr_txn *txn, const struct kbr_txn_msg *msg)
{
	bool answered = kbr_txn_msg_answered(msg);
	struct kbr_txn_mark *mark;
	bool refused = false;
	s16 code;
	u32 i;

	for (i = 0; i < msg->set->count; i++) {
		mark = &txn->marks[kbr_txn_set_find(txn->now.set, &msg->set->items[i])];
		code = answered ? msg->codes[i] : KBR_KAFKA_TIMED_OUT;
		/* A newer epoch means that the transaction has already ended, as in kbr_txn_mark_write(). */
		if (!code || code == KBR_KAFKA_INVALID_PRODUCER_EPOCH) {
			mark->step = KBR_TXN_MARK_DONE;
		} else {
			mark->step = KBR_TXN_MARK_DUE;
			txn->due++;
			refused |= answered;
		}
	}
	return refused;
}

static bool kbr_txn_read_msgs(struct kbr_txn *txn)
{
	struct kbr_txn_msg *msg, *next;
	bool refused = false;

	list_for_each_entry_safe(msg, next, &txn->msgs, own) {
		if (!kbr_txn_msg_answered(msg) &&
		    (kbr_clock_mono_ms() < msg->since_ms + KBR_TXN_RECALL_MS ||
		     !kbr_txn_msg_recall(msg)))
			continue;
		refused |= kbr_txn_read_msg(txn, msg);
		kbr_txn_msg_drop(msg);
	}
	return refused;
}

/*
 * Return 0 if all markers are committed; -EINPROGRESS if marker txn->marked is not committed yet; -EALREADY if
 * another broker has not responded yet; -EAGAIN if a marker must be written again.
 */
static int kbr_txn_look_at_markers(struct kbr_txn *txn)
{
	struct kbr_txn_mark *mark;
	int fate;

	for (; txn->marked < txn->marks_count; txn->marked++) {
		mark = &txn->marks[txn->marked];
		if (mark->step == KBR_TXN_MARK_DONE)
			continue;
		if (mark->step == KBR_TXN_MARK_SENT)
			return -EALREADY;
		if (mark->step != KBR_TXN_MARK_WRITTEN)
			return -EAGAIN;
		fate = kbr_partition_marked(mark->part, mark->last, mark->failures);
		if (!fate)
			return -EINPROGRESS;
		if (fate < 0) {
			mark->step = KBR_TXN_MARK_DUE;
			txn->due++;
			return -EAGAIN;
		}
		mark->step = KBR_TXN_MARK_DONE;
	}
	return 0;
}

/* Write and check the markers of a decided transaction. Returns as kbr_txn_look_at_markers(), or an error. */
static int kbr_txn_end_partitions(struct kbr_txn *txn)
{
	const struct kbr_txn_set *set = txn->now.set;
	int err;

	if (!set)
		return 0;
	if (!txn->marks) {
		txn->marks = kvcalloc(set->count, sizeof(*txn->marks), GFP_KERNEL_ACCOUNT);
		if (!txn->marks)
			return -ENOMEM;
		txn->marks_count = set->count;
		txn->due = set->count;
	}
	/* Back off after a refusal, since an immediate retry would be refused too. */
	if (kbr_txn_read_msgs(txn))
		return -EAGAIN;
	if (txn->due) {
		err = kbr_txn_write_markers(txn);
		if (err)
			return err;
	}
	return kbr_txn_look_at_markers(txn);
}

/* ---- the work ---- */

/* Run the work when @offset of @part may be committed. False: the waiter is new, so the caller must check again. */
static bool kbr_txn_watch_locked(struct kbr_txn *txn, struct kbr_partition *part, s64 offset)
{
	if (txn->waiter.count && txn->entry.part == part && txn->entry.offset == offset)
		return true;
	kbr_waiter_drop(&txn->waiter);
	kbr_waiter_init(&txn->waiter, txn->txns->coord.wq, &txn->work, &txn->entry);
	kbr_waiter_add_partition(&txn->waiter, part, offset);
	return false;
}

/* Run one step. Returns 0 to continue, 1 if waiting or idle, or an error to retry after a delay. */
static int kbr_txn_step_locked(struct kbr_txn *txn)
{
	const struct kbr_txn_mark *mark;
	int err;

	kbr_txn_settle_locked(txn);
	if (txn->change)
		return kbr_txn_watch_locked(txn, kbr_txn_log_part(txn), txn->change->last);
	if (!kbr_txn_state_ending(txn->now.state)) {
		kbr_waiter_drop(&txn->waiter);
		return 1;
	}
	/* Stop waiting first: rewriting a lost marker may drop the reference on the partition that is waited for. */
	if (txn->due)
		kbr_waiter_drop(&txn->waiter);
	/* Unlocking is safe: only this work changes an id whose transaction is ending. */
	mutex_unlock(&txn->lock);
	err = kbr_txn_end_partitions(txn);
	mutex_lock(&txn->lock);
	/* kbr_txns_topic_added() and the upkeep wake a stand-in. */
	if (txn->dead || (err == -ENXIO && kbr_txn_is_stand_in(txn)))
		return 1;
	if (err == -EINPROGRESS) {
		mark = &txn->marks[txn->marked];
		return kbr_txn_watch_locked(txn, mark->part, mark->last);
	}
	if (err == -EALREADY) {
		mod_delayed_work(txn->txns->coord.wq, &txn->later,
				 msecs_to_jiffies(KBR_TXN_RECALL_MS) + 1);
		return 1;
	}
	if (!err) {
		WARN_ON_ONCE(txn->marked != txn->marks_count);
		kbr_waiter_drop(&txn->waiter);
		err = kbr_txn_complete_locked(txn);
	}
	if (!err) {
		kbr_txn_marks_free(txn);
		txn->later_ms = 0;
	}
	return err;
}

void kbr_txn_work(struct work_struct *work)
{
	struct kbr_txn *txn = container_of(work, struct kbr_txn, work);
	int ret = 0;

	mutex_lock(&txn->lock);
	while (!txn->dead && !ret)
		ret = kbr_txn_step_locked(txn);
	if (ret < 0) {
		txn->later_ms = clamp(2 * txn->later_ms, KBR_TXN_LATER_MIN_MS, KBR_TXN_LATER_MAX_MS);
		mod_delayed_work(txn->txns->coord.wq, &txn->later, msecs_to_jiffies(txn->later_ms));
	}
	mutex_unlock(&txn->lock);
}
