// SPDX-License-Identifier: GPL-2.0-only
/* Transactions in a partition; see partition_txn.h. */
#include <linux/mm.h>
#include <linux/srcu.h>

#include "base/clock.h"
#include "base/offload.h"
#include "broker/partition_life.h"
#include "broker/partition_read.h"
#include "broker/partition_txn.h"
#include "broker/partition_write.h"
#include "broker/replica.h"
#include "control/hooks.h"

static int kbr_partition_append_marker(struct kbr_partition *part,
				       const struct kbr_txn_marker *marker, struct kbr_produce *p)
{
	u8 buf[KBR_TXN_MARKER_BYTES];
	int err;

	*p = (struct kbr_produce) {
		.buf = buf,
		.acks = KBR_ACKS_ALL,
		.trusted = true,
		.internal = true,
		.nowait = true,
		.defer_sync = p->defer_sync,
		.marker = marker,
		.now_ms = kbr_clock_now_ms(),
		.verdict.record = -1,
	};
	/* Check the leadership before may_end_txn(): only the leader has loaded the partition's consumer groups. */
	err = kbr_partition_check_leader(part);
	if (err)
		return err;
	if (part->topic->internal && !kbr_hooks.may_end_txn(part))
		return -EAGAIN;
	p->len = kbr_txn_marker_build(buf, marker, p->now_ms, &p->verdict.batch);
	p->verdict.max_timestamp = p->now_ms;
	err = kbr_partition_produce(part, p);
	p->buf = NULL;
	p->marker = NULL;
	if (!err && part->topic->internal)
		kbr_hooks.txn_ended(part, marker, p);
	return err;
}

/* Has an unclean election or a rescue chosen this log since it got @offset? */
static bool kbr_partition_cut_since(struct kbr_partition *part, s64 offset)
{
	s32 cut = part->replicas ? READ_ONCE(part->replicas->state.unclean_epoch) : 0;

	return cut && kbr_partition_epoch_at(part, offset) < cut;
}

/* The first offset of the producer's open transaction, if that may have lost its marker; or -1 */
static s64 kbr_partition_txn_in_doubt(struct kbr_partition *part, s64 producer_id)
{
	struct kbr_producer_view view;
	void *producers;
	s64 first = -1;
	size_t len;
	u32 i;

	if (!kbr_partition_cut_since(part, kbr_partition_stable(part)) ||
	    kbr_partition_producers(part, &producers, &len))
		return -1;
	for (i = 0; kbr_producer_view(producers, len, i, &view); i++)
		if (view.id == producer_id && kbr_partition_cut_since(part, view.txn_first))
			first = view.txn_first;
	kvfree(producers);
	return first;
}

void kbr_partition_txn_lost(struct kbr_partition *part, s64 producer_id, s64 first, s64 marker)
{
	kbr_partition_note_loss(part, first);
	pr_warn("%s: %s-%u: aborted the transaction of producer %lld at offsets %lld to %lld; it may have committed\n",
		part->topic->broker->name, part->topic->name, part->index, producer_id, first,
		marker - 1);
}

int kbr_partition_end_txn(struct kbr_partition *part, const struct kbr_txn_marker *marker,
			  struct kbr_produce *p)
{
	s64 first = -1;
	int err;

	/* A mirror topic refused the transaction's records, and a marker would shift its offsets from the source's. */
	if (READ_ONCE(part->topic->config.mirror) && !part->topic->internal &&
	    kbr_partition_state(part) == KBR_PARTITION_LEADER && !kbr_txn_open_any(&part->log.txns)) {
		p->last_offset = -1;
		p->failures = READ_ONCE(part->sync_failures);
		return 0;
	}
	/* The coordinator may have lost the commit too, or may mean a later transaction. */
	if (part->replicas && !marker->commit && !marker->guard)
		first = kbr_partition_txn_in_doubt(part, marker->producer_id);
	err = kbr_partition_abort_left(part) ?: kbr_partition_append_marker(part, marker, p);
	if (!err && first >= 0)
		kbr_partition_txn_lost(part, marker->producer_id, first, p->last_offset);
	return err;
}

int kbr_partition_marked(const struct kbr_partition *part, s64 offset, u32 failures)
{
	/* Read first: a repair reuses the offsets of lost records, and syncs the new ones. */
	bool synced = kbr_log_synced(&part->log) > offset;
	int fate = kbr_partition_acked(part, offset, failures);

	/* The followers have deleted the topic, so the marker can never be committed. */
	if (!fate && READ_ONCE(part->topic->condemned))
		return -ENODEV;
	if (fate <= 0 || synced || kbr_partition_check_leader(part))
		return fate;
	if (kbr_topic_gone(part->topic))
		return -ENODEV;
	return kbr_partition_serves(part) ? 0 : -EIO;
}

int kbr_partition_stored(const struct kbr_partition *part, s64 offset, u32 failures, bool in_txn)
{
	if (unlikely(in_txn && READ_ONCE(part->topic->config.flush_async)))
		return kbr_partition_marked(part, offset, failures);
	return kbr_partition_acked(part, offset, failures);
}

/**
 * struct kbr_aborting - selects the open transactions to abort
 * @part: the partition
 * @end: only transactions that began below this offset
 * @newer: if set, only this producer's transaction from an earlier epoch
 */
struct kbr_aborting {
	struct kbr_partition *part;
	s64 end;
	const struct kbr_txn_marker *newer;
};

/* Runs through kbr_call_unlimited(), because it takes the log's lock. Return: 1 if transactions remain open, else 0. */
static int kbr_partition_abort_fn(void *arg)
{
	const struct kbr_aborting *which = arg;
	const struct kbr_txn_marker *newer = which->newer;
	struct kbr_partition *part = which->part;
	struct kbr_produce p = { .defer_sync = true };
	struct kbr_producer_view view;
	struct kbr_txn_marker marker;
	void *producers;
	bool left = false;
	size_t len;
	u32 i;

	if (kbr_partition_producers(part, &producers, &len))
		return 1;
	for (i = 0; kbr_producer_view(producers, len, i, &view); i++) {
		if (view.txn_first < 0 || view.txn_first >= which->end)
			continue;
		if (newer && (view.id != newer->producer_id || view.epoch >= newer->producer_epoch))
			continue;
		if (newer && kbr_partition_cut_since(part, view.txn_first))
			continue;
		marker = (struct kbr_txn_marker) {
			.producer_id = view.id,
			.producer_epoch = view.epoch,
			.coordinator_epoch = view.coordinator_epoch,
		};
		left |= kbr_partition_append_marker(part, &marker, &p);
	}
	kvfree(producers);
	kbr_partition_sync_markers(part);
	return left;
}

void kbr_partition_abort_older(struct kbr_partition *part, s64 producer_id, s16 epoch)
{
	const struct kbr_txn_marker newer = { .producer_id = producer_id, .producer_epoch = epoch };

	kbr_call_unlimited(kbr_partition_abort_fn, &(struct kbr_aborting) { part, S64_MAX, &newer });
}

int kbr_partition_abort_left(struct kbr_partition *part)
{
	s64 end = READ_ONCE(part->returned);
	bool left;
	int err;

	if (likely(!end))
		return 0;
	err = kbr_partition_check_leader(part);
	if (err)
		return err;
	/* Only one caller may abort at a time: a duplicate marker could end the producer's next transaction. */
	if (end < 0 || cmpxchg64(&part->returned, end, -end) != end)
		return -ENOLINK;
	left = kbr_call_unlimited(kbr_partition_abort_fn, &(struct kbr_aborting) { part, end });
	/* Loop, because kbr_partition_cutting() may lower @returned concurrently. */
	end = -end;
	while (!try_cmpxchg64(&part->returned, &end, left ? -end : 0))
		;
	return left ? -ENOLINK : 0;
}

int kbr_partition_aborted(struct kbr_partition *part, s64 from, const struct kbr_log_slice *slice,
			  struct kbr_aborted_list *list)
{
	struct kbr_broker *broker = part->topic->broker;
	/* If the log is closed, the next mapping tells a move of the replica from a deletion. */
	int err = -ESTALE, idx;

	list->count = 0;
	if (likely(!READ_ONCE(part->log.aborted)) || !slice->seg)
		return 0;
	idx = srcu_read_lock(&broker->io);
	if (!kbr_topic_gone(part->topic) && kbr_partition_opened(part))
		err = kbr_log_list_aborted(&part->log, from, slice, list);
	srcu_read_unlock(&broker->io, idx);
	return err;
}
