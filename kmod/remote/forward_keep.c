// SPDX-License-Identifier: GPL-2.0-only
/* A leader's copies of uncommitted device writes; see forward_keep.h. */
#include "base/limits.h"
#include "broker/partition_txn.h"
#include "broker/partition_write.h"
#include "broker/replica.h"
#include "remote/forward_internal.h"
#include "remote/forward_keep.h"

bool kbr_forward_may_keep(const struct kbr_partition *part, const struct kbr_produce *p)
{
	/* The writer of a mirror finds the outcome by its offsets (M8). */
	return p->acks == KBR_ACKS_ALL && !p->mirror &&
	       READ_ONCE(part->replicas->state.replicas.count) > 1;
}

void kbr_forward_clear_epochs(struct kbr_produce *p)
{
	struct kbr_batch batch;
	size_t at;

	for (at = 0; at < p->len; at += batch.size) {
		if (kbr_batch_decode(&batch, p->buf + at, p->len - at))
			break;
		kbr_batch_stamp(p->buf + at, batch.base_offset, -1);
	}
}

void kbr_forward_unkeep_locked(struct kbr_forward_batch *batch)
{
	struct kbr_forward_stream *stream = batch->stream;

	WARN_ON_ONCE(!batch->kept);
	batch->kept = false;
	list_del_init(&batch->node);
	if (!list_empty(&stream->kept))
		return;
	list_del(&stream->keeping);
	remove_wait_queue(&stream->part->wait, &stream->watch);
}

void kbr_forward_resend_locked(struct kbr_forward_stream *stream)
{
	struct kbr_forwards *fw = stream->part->topic->broker->forwards;
	struct kbr_forward_batch *batch, *next;

	lockdep_assert_held(&fw->lock);
	list_for_each_entry_safe(batch, next, &stream->kept, node) {
		kbr_forward_unkeep_locked(batch);
		kbr_forward_enqueue_locked(fw, batch);
		WRITE_ONCE(batch->forwarded->account->resent, true);
		/* Send one at a time, since a batch that the leader finds uses no sequence. */
		stream->proven = false;
	}
}

/* Return 1 if the copy @batch is no longer needed, 0 if it must wait, or an error. */
static int kbr_forward_kept_fate(const struct kbr_forward_batch *batch)
{
	const struct kbr_partition *part = batch->stream->part;
	int fate = kbr_partition_stored(part, batch->end - 1, batch->failures, batch->txn_id);

	/* The leadership has ended before the sync that a transaction needs. */
	if (fate > 0 && batch->txn_id && READ_ONCE(part->topic->config.flush_async) &&
	    kbr_log_synced(&part->log) < batch->end)
		return -EREMOTE;
	return fate;
}

/* Does this broker lead @part as its only in-sync replica? */
static bool kbr_forward_leads_alone(const struct kbr_partition *part)
{
	return !kbr_forward_can_fail_over(part) &&
	       READ_ONCE(part->replicas->state.leader) == READ_ONCE(part->topic->broker->id);
}

/*
 * The copies are completed from the front of the list, up to the first one that is not committed.
 * If that one has failed here, it is resent with all that follow it, which keeps their order. The
 * exception is a disk error on a leader that is the only in-sync replica. No other broker can take
 * over then, so the writer gets the error.
 */
void kbr_forward_settle_locked(struct kbr_forward_stream *stream, struct list_head *dead)
{
	struct kbr_forwards *fw = stream->part->topic->broker->forwards;
	struct kbr_forward_batch *batch, *next;
	bool ended = false;
	int fate = 0;

	lockdep_assert_held(&fw->lock);
	list_for_each_entry_safe(batch, next, &stream->kept, node) {
		/* The barrier pairs with wq_has_sleeper() where the high watermark moves. */
		smp_store_mb(stream->awaited, batch->end);
		fate = kbr_forward_kept_fate(batch);
		if (fate <= 0 && !(fate == -EIO && kbr_forward_leads_alone(stream->part)))
			break;
		kbr_forward_end_locked(fw, batch, min(fate, 0), dead);
		ended = true;
	}
	if (fate < 0)
		kbr_forward_resend_locked(stream);
	if (ended)
		kbr_partition_wake(stream->part);
}

/* Settle the kept batches and release the lock, which the caller has taken. */
static void kbr_forward_settle_unlock(struct kbr_forwards *fw, struct kbr_forward_stream *stream)
	__releases(&fw->lock)
{
	LIST_HEAD(dead);

	kbr_forward_settle_locked(stream, &dead);
	spin_unlock(&fw->lock);
	if (READ_ONCE(stream->queued))
		kbr_forward_kick(stream, READ_ONCE(stream->leader));
	kbr_forward_free_batches(&dead);
}

static void kbr_forward_commit_work(struct work_struct *work)
{
	struct kbr_forward_stream *stream = container_of(work, struct kbr_forward_stream, commit);
	struct kbr_forwards *fw = stream->part->topic->broker->forwards;

	spin_lock(&fw->lock);
	kbr_forward_settle_unlock(fw, stream);
}

/* This runs under the wait queue's lock. kbr_forward_moved() handles the end of the leadership. */
static int kbr_forward_watch(wait_queue_entry_t *wait, unsigned int mode, int sync, void *key)
{
	struct kbr_forward_stream *stream = container_of(wait, struct kbr_forward_stream, watch);
	const struct kbr_partition *part = stream->part;
	s64 last = READ_ONCE(stream->awaited) - 1;
	int fate = kbr_partition_acked(part, last, READ_ONCE(part->sync_failures));

	if (fate > 0 || fate == -EIO)
		queue_work(stream->part->topic->broker->work_wq, &stream->commit);
	return 0;
}

void kbr_forward_init_kept(struct kbr_forward_stream *stream)
{
	INIT_LIST_HEAD(&stream->kept);
	INIT_WORK(&stream->commit, kbr_forward_commit_work);
	init_waitqueue_func_entry(&stream->watch, kbr_forward_watch);
}

static void kbr_forward_keep_locked(struct kbr_forwards *fw, struct kbr_forward_batch *batch)
{
	struct kbr_forward_stream *stream = batch->stream;
	struct kbr_forward_batch *at;

	lockdep_assert_held(&fw->lock);
	if (list_empty(&stream->kept)) {
		list_add(&stream->keeping, &fw->keeping);
		add_wait_queue(&stream->part->wait, &stream->watch);
	}
	/* Other opens may have appended later, and arrived here first. */
	list_for_each_entry_reverse(at, &stream->kept, node)
		if (at->end <= batch->end || at->forwarded->account == batch->forwarded->account)
			break;
	list_move(&batch->node, &at->node);
	batch->kept = true;
	kbr_forward_admit_locked(fw, batch);
	kbr_forward_note_end_locked(batch, batch->end);
}

struct kbr_forwarded *kbr_forward_keep(struct kbr_partition *part, const struct kbr_produce *p,
				       bool detached, struct kbr_forwarded *account,
				       struct kbr_forwarded *forwarded)
{
	struct kbr_forward_stream *stream = kbr_forward_stream(part);
	struct kbr_forwards *fw = part->topic->broker->forwards;
	struct kbr_forward_batch *batch, *next;
	LIST_HEAD(batches);

	if (!forwarded) {
		forwarded = kbr_forwarded_begin(p, account, detached);
		if (!forwarded)
			return NULL;
		forwarded->chained = true;
		forwarded->base_offset = p->base_offset;
		forwarded->log_append_time = p->log_append_time;
	}
	if (!stream || READ_ONCE(fw->copied_bytes) >= KBR_COPIES_BYTES_MAX ||
	    kbr_forward_split(stream, p, true, forwarded, &batches))
		goto drop;
	spin_lock(&fw->lock);
	if (fw->stopped || stream->retired || kbr_topic_gone(part->topic)) {
		spin_unlock(&fw->lock);
		goto drop;
	}
	list_for_each_entry_safe(batch, next, &batches, node) {
		batch->end = p->last_offset + 1;
		batch->failures = p->failures;
		kbr_forward_keep_locked(fw, batch);
	}
	WRITE_ONCE(account->unsure, false);
	WRITE_ONCE(account->resent, false);
	/* The batches of an open must complete in their order. */
	if (stream->queued)
		kbr_forward_resend_locked(stream);
	kbr_forward_settle_unlock(fw, stream);
	if (p->txn && !p->defer_sync && READ_ONCE(part->topic->config.flush_async))
		kbr_partition_request_sync(part, p);
	return forwarded;
drop:
	kbr_forward_free_batches(&batches);
	kbr_forwarded_put(forwarded);
	return NULL;
}

int kbr_forwarded_sync(struct kbr_partition *part, struct kbr_forwarded *forwarded)
{
	struct kbr_forwards *fw = part->topic->broker->forwards;
	u32 failures;
	s64 end;
	int err;

	spin_lock(&fw->lock);
	end = forwarded->end;
	failures = forwarded->failures;
	spin_unlock(&fw->lock);
	err = end ? kbr_partition_sync(part, end, failures) : 0;
	if (err != -EREMOTE && err != -EIO)
		return err;
	/* Records that were synced before their commit do not depend on this log any more. */
	if (!READ_ONCE(part->topic->config.flush_async))
		return 0;
	spin_lock(&fw->lock);
	if (forwarded->end == end)
		WRITE_ONCE(forwarded->end, 0);
	spin_unlock(&fw->lock);
	return kbr_partition_lost(part, end - 1, failures) ? -EIO : err;
}
