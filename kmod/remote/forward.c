// SPDX-License-Identifier: GPL-2.0-only
/*
 * Streams of batches that wait for the leaders of their partitions; see forward.h. The fetcher has the connections: it
 * takes batches and reports the results. forward_local.c appends them here if this broker becomes the leader.
 */
#include <linux/sched/signal.h>
#include <linux/slab.h>
#include <linux/string.h>

#include "base/limits.h"
#include "broker/partition_write.h"
#include "broker/replica.h"
#include "control/fetcher_ops.h"
#include "metadata/producer_id.h"
#include "remote/forward.h"
#include "remote/forward_internal.h"
#include "remote/forward_keep.h"
#include "remote/forward_local.h"

/* The most batches in flight per stream; a leader remembers this many batches per producer to detect duplicates */
#define KBR_FORWARD_FLIGHT_MAX	5
/* Limits for the requests and bytes in flight to one leader */
#define KBR_FORWARD_REQUESTS_MAX	32
#define KBR_FORWARD_ROUTE_BYTES	(8u << 20)
/* The shortest and the longest pause before a refused batch is sent again, ms */
#define KBR_FORWARD_RETRY_MS	50U
#define KBR_FORWARD_RETRY_MAX_MS	1000U
/* The Produce timeout: how long a leader may wait for the commit before it reports a timeout, ms */
#define KBR_FORWARD_COMMIT_MS	5000
/* After a stream was idle for this long, the leader may have forgotten its producer id, ms */
#define KBR_FORWARD_REST_MS	60000

static struct kbr_broker *kbr_forward_broker(const struct kbr_forward_stream *stream)
{
	return stream->part->topic->broker;
}

/* ---- writes ---- */

struct kbr_forwarded *kbr_forwarded_create(struct kbr_forwarded *account, bool detached)
{
	struct kbr_forwarded *forwarded = kzalloc(sizeof(*forwarded), GFP_KERNEL_ACCOUNT);

	if (!forwarded)
		return NULL;
	refcount_set(&forwarded->ref, 1);
	forwarded->base_offset = -1;
	forwarded->log_append_time = -1;
	forwarded->detached = detached;
	forwarded->account = account;
	if (account)
		kbr_forwarded_get(account);
	return forwarded;
}

/* Allocate the outcome of the write @p. Returns a reference, or NULL. */
struct kbr_forwarded *kbr_forwarded_begin(const struct kbr_produce *p,
					  struct kbr_forwarded *account, bool detached)
{
	struct kbr_forwarded *forwarded = kbr_forwarded_create(account, detached);

	if (forwarded && p->txn) {
		forwarded->txn = p->txn->account;
		kbr_forwarded_get(forwarded->txn);
	}
	return forwarded;
}

void kbr_forwarded_get(struct kbr_forwarded *forwarded)
{
	refcount_inc(&forwarded->ref);
}

void kbr_forwarded_put(struct kbr_forwarded *forwarded)
{
	if (!forwarded || !refcount_dec_and_test(&forwarded->ref))
		return;
	if (forwarded->part) {
		remove_wait_queue(&forwarded->part->wait, &forwarded->watch);
		kbr_topic_put(forwarded->part->topic);
	}
	kbr_forwarded_put(forwarded->account);
	kbr_forwarded_put(forwarded->txn);
	kfree(forwarded);
}

int kbr_forwarded_fate(const struct kbr_forwarded *forwarded)
{
	/* Pairs with the release in kbr_forwarded_tell(), which publishes the other members. */
	u32 ended = smp_load_acquire(&forwarded->ended);

	if (ended != READ_ONCE(forwarded->taken))
		return 0;
	return READ_ONCE(forwarded->err) ?: 1;
}

/* Have the first @count batches of @forwarded completed? */
static bool kbr_forwarded_has_ended(const struct kbr_forwarded *forwarded, u32 count)
{
	/* pairs with the release in kbr_forwarded_tell() */
	return (s32)(smp_load_acquire(&forwarded->ended) - count) >= 0;
}

int kbr_forwarded_wait(struct kbr_partition *part, const struct kbr_forwarded *forwarded)
{
	u32 count = READ_ONCE(forwarded->taken);

	/* No timeout is needed: every batch completes at its deadline, or when the topic is deleted. */
	if (wait_event_killable(part->wait, kbr_forwarded_has_ended(forwarded, count)))
		return -EINTR;
	return READ_ONCE(forwarded->err);
}

int kbr_forwarded_take_error(struct kbr_broker *broker, struct kbr_forwarded *forwarded)
{
	struct kbr_forwards *fw = broker->forwards;
	int err;

	if (!READ_ONCE(forwarded->err))
		return 0;
	spin_lock(&fw->lock);
	err = forwarded->err;
	if (!forwarded->chained)
		WRITE_ONCE(forwarded->err, 0);
	spin_unlock(&fw->lock);
	return err;
}

static void kbr_forwarded_tell(struct kbr_forwarded *forwarded, int err)
{
	if (err && !forwarded->err)
		WRITE_ONCE(forwarded->err, err);
	/* pairs with the acquire in kbr_forwarded_fate() */
	smp_store_release(&forwarded->ended, forwarded->ended + 1);
}

static bool kbr_forwarded_is_piped(const struct kbr_forwarded *forwarded)
{
	return forwarded->account && forwarded->account->chained;
}

/* Would the batches of the write @forwarded follow a gap that its writer does not accept? */
static bool kbr_forwarded_is_cancelled(const struct kbr_forwarded *forwarded)
{
	return (forwarded->chained && forwarded->err) ||
	       (kbr_forwarded_is_piped(forwarded) && forwarded->account->err);
}

/* ---- batches ---- */

/* Batches count in one of three accounts, so that one kind takes no room from the others. */
static void kbr_forward_charge_locked(struct kbr_forwards *fw,
				      const struct kbr_forward_batch *batch, bool add)
{
	size_t *account = batch->final ? &fw->closed_bytes : &fw->bytes;
	size_t size = sizeof(*batch) + batch->size;

	lockdep_assert_held(&fw->lock);
	if (batch->appended) {
		account = &fw->copied_bytes;
		size = max_t(size_t, size, KBR_COPY_BYTES_MIN);
	}
	WRITE_ONCE(*account, add ? *account + size : *account - size);
}

/* Drop a reference on @batch. The last one moves the batch to @dead, which the caller frees after unlocking. */
static void kbr_forward_put_locked(struct kbr_forwards *fw, struct kbr_forward_batch *batch,
				   struct list_head *dead)
{
	struct kbr_broker *broker = kbr_forward_broker(batch->stream);

	lockdep_assert_held(&fw->lock);
	if (--batch->ref)
		return;
	list_add(&batch->node, dead);
	kbr_forward_charge_locked(fw, batch, false);
	if (!batch->appended && wq_has_sleeper(&broker->unsynced_wait))
		wake_up_all(&broker->unsynced_wait);
}

void kbr_forward_free_batches(struct list_head *dead)
{
	struct kbr_forward_batch *batch, *next;

	list_for_each_entry_safe(batch, next, dead, node) {
		struct kbr_topic *topic = batch->stream->part->topic;

		kbr_forwarded_put(batch->forwarded);
		kvfree(batch->buf);
		kfree(batch);
		kbr_topic_put(topic);
	}
}

static void kbr_forward_arm_locked(struct kbr_broker *broker, ktime_t deadline)
{
	struct kbr_forwards *fw = broker->forwards;
	s64 ms;

	if (fw->stopped || !ktime_before(deadline, fw->expiry))
		return;
	fw->expiry = deadline;
	ms = max_t(s64, ktime_ms_delta(deadline, ktime_get()), 0);
	mod_delayed_work(broker->work_wq, &fw->work, msecs_to_jiffies(min_t(s64, ms, INT_MAX)) + 1);
}

/* Mark @batch as no longer in flight, because its response has arrived or will be ignored. */
static void kbr_forward_unsend_locked(struct kbr_forward_batch *batch)
{
	if (!batch->sent)
		return;
	batch->sent = NULL;
	batch->stream->in_flight--;
	if (kbr_forwarded_is_cancelled(batch->forwarded))
		kbr_forward_arm_locked(kbr_forward_broker(batch->stream), 0);
}

/* May some broker's log have @batch? */
static bool kbr_forward_may_be_stored(const struct kbr_forward_batch *batch)
{
	return batch->sent || batch->uncertain || batch->appended;
}

/* A pipe does not wait for room on the leader's disk, since many programs ignore a late failure. */
static bool kbr_forward_lacks_room(const struct kbr_forward_batch *batch)
{
	return batch->stream->full && kbr_forwarded_is_piped(batch->forwarded) &&
	       !kbr_forward_may_be_stored(batch);
}

/* Set kbr_forwarded.end in each outcome that counts @batch. */
void kbr_forward_note_end_locked(const struct kbr_forward_batch *batch, s64 end)
{
	struct kbr_forwarded *write = batch->forwarded;
	struct kbr_forwarded *all[] = { write, write->account, write->txn };
	unsigned int i;

	for (i = 0; i < ARRAY_SIZE(all); i++) {
		if (!all[i])
			continue;
		WRITE_ONCE(all[i]->end, end);
		all[i]->failures = batch->failures;
	}
}

/* Is the pipe's last batch lost? Forget it once it is safe. The wait queue's lock is held. */
static bool kbr_forwarded_track(struct kbr_forwarded *account)
{
	struct kbr_partition *part = account->part;
	/* Read this first, since a repair reuses the offsets of lost records. */
	s64 synced = kbr_log_synced(&part->log);
	/* Pairs with the release in kbr_partition_cutting(). */
	u32 failures = smp_load_acquire(&part->sync_failures);

	if (!account->unsynced_end)
		return false;
	if (kbr_partition_lost(part, account->unsynced_end - 1, account->unsynced_failures))
		return true;
	account->unsynced_failures = failures;
	/* If the leadership has ended before the sync, the next leader may lack the batch. */
	if (synced >= account->unsynced_end &&
	    kbr_partition_state(part) != KBR_PARTITION_FOLLOWER) {
		account->unsynced_end = 0;
		list_del_init(&account->watch.entry);
	}
	return false;
}

/* The partition remembers only its last cut, so an idle pipe must see each sync and each cut. */
static int kbr_forwarded_watch(wait_queue_entry_t *wait, unsigned int mode, int sync, void *key)
{
	kbr_forwarded_track(container_of(wait, struct kbr_forwarded, watch));
	return 0;
}

/* Track the batch that ends at @end from now on, or none if that is 0. */
static void kbr_forwarded_set_unsynced(struct kbr_forwarded *account, s64 end, u32 failures)
{
	wait_queue_head_t *wait = &account->part->wait;

	spin_lock_irq(&wait->lock);
	account->unsynced_end = end;
	account->unsynced_failures = failures;
	list_del_init(&account->watch.entry);
	if (end)
		__add_wait_queue(wait, &account->watch);
	smp_mb();	/* pairs with wq_has_sleeper() after a sync */
	kbr_forwarded_track(account);
	spin_unlock_irq(&wait->lock);
}

/* D3: with flush.policy=async, a failed sync can cut off a batch whose copy is already freed. */
static void kbr_forwarded_check_loss_locked(struct kbr_partition *part,
					    struct kbr_forwarded *account)
{
	bool lost;

	if (!account || !account->part)
		return;
	spin_lock_irq(&account->part->wait.lock);
	lost = kbr_forwarded_track(account);
	spin_unlock_irq(&account->part->wait.lock);
	if (!lost)
		return;
	kbr_forwarded_set_unsynced(account, 0, 0);
	WRITE_ONCE(account->err, account->err ?: -EIO);
	WRITE_ONCE(account->end, 0);
	kbr_forward_arm_locked(part->topic->broker, 0);
}

void kbr_forwarded_check_loss(struct kbr_partition *part, struct kbr_forwarded *account)
{
	struct kbr_forwards *fw = part->topic->broker->forwards;

	spin_lock(&fw->lock);
	kbr_forwarded_check_loss_locked(part, account);
	spin_unlock(&fw->lock);
}

/* A pipe's @batch is committed, and takes the place of its predecessor in that check. */
static void kbr_forward_note_commit_locked(const struct kbr_forward_batch *batch)
{
	struct kbr_forwarded *account = batch->forwarded->account;
	struct kbr_partition *part = batch->stream->part;
	bool unsynced = batch->kept && !batch->txn_id && READ_ONCE(part->topic->config.flush_async);

	kbr_forwarded_check_loss_locked(part, account);
	if (unsynced && !account->part) {
		kbr_topic_get(part->topic);
		account->part = part;
		init_waitqueue_func_entry(&account->watch, kbr_forwarded_watch);
		INIT_LIST_HEAD(&account->watch.entry);
	}
	if (account->part)
		kbr_forwarded_set_unsynced(account, unsynced ? batch->end : 0, batch->failures);
}

/* Count a new batch, and start its delivery.timeout.ms. */
void kbr_forward_admit_locked(struct kbr_forwards *fw, struct kbr_forward_batch *batch)
{
	s64 timeout = READ_ONCE(batch->stream->part->topic->config.delivery_timeout_ms);
	struct kbr_forwarded *forwarded = batch->forwarded;

	batch->deadline = ktime_add_ms(ktime_get(), min_t(s64, timeout, INT_MAX));
	kbr_forward_arm_locked(fw->broker, batch->deadline);
	kbr_forward_charge_locked(fw, batch, true);
	if (forwarded->account)
		WRITE_ONCE(forwarded->account->taken, forwarded->account->taken + 1);
	if (forwarded->txn)
		WRITE_ONCE(forwarded->txn->taken, forwarded->txn->taken + 1);
}

/* Move @batch to the end of its stream's queue. */
void kbr_forward_enqueue_locked(struct kbr_forwards *fw, struct kbr_forward_batch *batch)
{
	struct kbr_forward_stream *stream = batch->stream;

	if (!stream->queued) {
		list_add_tail(&stream->node, &fw->streams);
		/* Ask the leader at once whether its disk is still full. */
		if (stream->full)
			kbr_backoff_reset(&stream->backoff);
		stream->full = false;
		if (ktime_ms_delta(ktime_get(), stream->acked) > KBR_FORWARD_REST_MS)
			stream->proven = false;
	}
	kbr_forwarded_check_loss_locked(stream->part, batch->forwarded->account);
	kbr_forward_note_end_locked(batch, 0);
	list_move_tail(&batch->node, &stream->queue);
	WRITE_ONCE(stream->queued, stream->queued + 1);
}

static void kbr_forward_dequeue_locked(struct kbr_forwards *fw, struct kbr_forward_batch *batch,
				       int err)
{
	struct kbr_forward_stream *stream = batch->stream;

	kbr_forward_unsend_locked(batch);
	list_del(&batch->node);
	WRITE_ONCE(stream->queued, stream->queued - 1);
	if (!stream->queued)
		list_del_init(&stream->node);
	if (err)
		fw->counters.failed++;
	else
		fw->counters.batches++;
}

/*
 * Complete @batch with @err: remove it from its stream and notify its writer. One commit completes
 * many kept batches, so the caller wakes their writers.
 */
void kbr_forward_end_locked(struct kbr_forwards *fw, struct kbr_forward_batch *batch, int err,
			    struct list_head *dead)
{
	struct kbr_forward_stream *stream = batch->stream;
	struct kbr_forwarded *forwarded = batch->forwarded;
	bool wake = !batch->kept || err;

	if (!err || kbr_forward_may_be_stored(batch))
		forwarded->perhaps_stored = true;
	if (!err && kbr_forwarded_is_piped(forwarded))
		kbr_forward_note_commit_locked(batch);
	if (batch->kept)
		kbr_forward_unkeep_locked(batch);
	else
		kbr_forward_dequeue_locked(fw, batch, err);
	if (err && batch->appended)
		WRITE_ONCE(forwarded->account->unsure, true);
	if (err == -EIO || (err && kbr_forwarded_is_piped(forwarded)))
		kbr_forward_note_end_locked(batch, 0);
	if (forwarded->account)
		kbr_forwarded_tell(forwarded->account, forwarded->detached ? err : 0);
	if (forwarded->txn)
		kbr_forwarded_tell(forwarded->txn, err);
	kbr_forwarded_tell(forwarded, err);
	/* The unsent batches expire now. The leader refuses the others for their sequence. */
	if (kbr_forwarded_is_cancelled(forwarded))
		kbr_forward_arm_locked(fw->broker, 0);
	if (wake && wq_has_sleeper(&stream->part->wait))
		kbr_partition_wake(stream->part);
	kbr_forward_put_locked(fw, batch, dead);
}

static void kbr_forward_end_all_locked(struct kbr_forwards *fw, struct kbr_forward_stream *stream,
				       int err, struct list_head *dead)
{
	struct kbr_forward_batch *batch, *next;

	kbr_forward_settle_locked(stream, dead);
	kbr_forward_resend_locked(stream);
	list_for_each_entry_safe(batch, next, &stream->queue, node)
		kbr_forward_end_locked(fw, batch, err, dead);
}

/* Schedule a retry: once all batches in flight have returned, the stream resends from its head. */
static void kbr_forward_again_locked(struct kbr_forwards *fw, struct kbr_forward_stream *stream,
				     bool at_once)
{
	/* The pause grows slowly, since a new leader refuses only for a moment. */
	if (!at_once && !stream->again)
		stream->pause_ms = clamp(stream->pause_ms * 5 / 4, KBR_FORWARD_RETRY_MS, KBR_FORWARD_RETRY_MAX_MS);
	fw->counters.retries++;
	stream->again = true;
	stream->proven = false;
	if (!at_once)
		kbr_backoff_wait(&stream->backoff, max(stream->pause_ms, KBR_FORWARD_RETRY_MS));
}

/* ---- responses ---- */

enum kbr_forward_verdict {
	KBR_FORWARD_DONE,
	KBR_FORWARD_SEQUENCE,	/* the leader expects another sequence number */
	KBR_FORWARD_NOT_NOW,	/* the batch was not appended; send it again */
	KBR_FORWARD_UNCERTAIN,	/* the batch may have been appended; send it again */
	KBR_FORWARD_FINAL,	/* the batch was not appended, and a retry cannot help */
};

static enum kbr_forward_verdict kbr_forward_judge(const struct kbr_forward_batch *batch, int err)
{
	switch (err) {
	case 0:
	case -EALREADY:
		return KBR_FORWARD_DONE;
	case -EILSEQ:
	case -EKEYEXPIRED:
		return batch->own ? KBR_FORWARD_FINAL : KBR_FORWARD_SEQUENCE;
	case -EAGAIN:
	case -ENOMEM:
		return KBR_FORWARD_NOT_NOW;
	case -ENOSPC:
		return kbr_forward_lacks_room(batch) ? KBR_FORWARD_FINAL : KBR_FORWARD_NOT_NOW;
	case -EDQUOT:	/* a group holds the topic */
	case -ENOLINK:	/* too few replicas are in sync */
		/* Keep retrying if the batch may already be in the log. */
		return kbr_forward_may_be_stored(batch) ? KBR_FORWARD_NOT_NOW : KBR_FORWARD_FINAL;
	case -ECANCELED:
	case -EUNATCH:
	case -EBADMSG:
	case -EINVAL:
	case -EMSGSIZE:
	case -EFBIG:
	case -ETIME:
	case -EOPNOTSUPP:
	case -EROFS:
	case -ERANGE:
	case -EACCES:
		return KBR_FORWARD_FINAL;
	default:
		return KBR_FORWARD_UNCERTAIN;
	}
}

/* Is @batch the first in its queue among the batches that the stream numbers? */
static bool kbr_forward_is_head(const struct kbr_forward_batch *batch)
{
	const struct kbr_forward_batch *first;

	list_for_each_entry(first, &batch->stream->queue, node)
		if (first == batch || !first->own)
			break;
	return first == batch;
}

/* @batch ends without using its sequence numbers. If they were the last, reuse them. */
static void kbr_forward_unnumber_locked(const struct kbr_forward_batch *batch)
{
	struct kbr_forward_stream *stream = batch->stream;

	if (!batch->own && !batch->uncertain &&
	    stream->next == (((u32)batch->sequence + batch->records) & S32_MAX))
		stream->next = batch->sequence;
}

static void kbr_forward_answer_locked(struct kbr_forwards *fw, struct kbr_forward_batch *batch,
				      int err, struct list_head *dead)
{
	struct kbr_forward_stream *stream = batch->stream;

	kbr_forward_unsend_locked(batch);
	/* The transaction has ended meanwhile. */
	if (batch->txn_id && (err == -EUNATCH || err == -EKEYEXPIRED))
		err = -ECANCELED;
	if (!err || err == -ENOSPC)
		stream->full = err && !kbr_forward_can_fail_over(stream->part);
	/* The batches of pipes that wait behind this one expire now. */
	if (stream->full)
		kbr_forward_arm_locked(fw->broker, 0);
	switch (kbr_forward_judge(batch, err)) {
	case KBR_FORWARD_DONE:
		/* A success behind a failed batch must not enable pipelining again. */
		stream->proven = !stream->again;
		/* The leader has the batch at its origin, and has ignored the producer id. */
		if (err && batch->appended) {
			stream->proven = false;
			batch->uncertain = false;
			kbr_forward_unnumber_locked(batch);
		}
		stream->acked = ktime_get();
		stream->pause_ms = 0;
		kbr_forward_end_locked(fw, batch, 0, dead);
		break;
	case KBR_FORWARD_SEQUENCE:
		if (!kbr_forward_is_head(batch)) {
			/* An earlier batch has failed, which explains the gap; just retry. */
		} else if (batch->uncertain) {
			kbr_forward_end_locked(fw, batch, -ETIMEDOUT, dead);
		} else {
			/* The log lacks this batch, and so all later batches: renumbering is safe. */
			stream->renumber = true;
			/* Another writer has raised the epoch of this id, so take a new one. */
			if (err == -EKEYEXPIRED)
				stream->producer_id = -1;
		}
		kbr_forward_again_locked(fw, stream, true);
		break;
	case KBR_FORWARD_UNCERTAIN:
		batch->uncertain = true;
		fallthrough;
	case KBR_FORWARD_NOT_NOW:
		kbr_forward_again_locked(fw, stream, false);
		break;
	case KBR_FORWARD_FINAL:
		stream->proven = false;
		kbr_forward_unnumber_locked(batch);
		if (kbr_forward_may_be_stored(batch))
			err = -ETIMEDOUT;
		kbr_forward_end_locked(fw, batch, err == -EDQUOT ? -ENOSPC : err, dead);
		break;
	}
}

/* Remove and return the oldest transmission of @route, or NULL. */
static struct kbr_forward_sent *kbr_forward_pop_locked(struct kbr_forward_route *route)
{
	struct kbr_forward_sent *sent;

	sent = list_first_entry_or_null(&route->sent, struct kbr_forward_sent, node);
	if (sent) {
		list_del(&sent->node);
		route->requests--;
		route->bytes -= sent->size;
	}
	return sent;
}

/* Record where the leader has appended @batch. */
static void kbr_forward_place_locked(const struct kbr_forward_batch *batch, s64 base_offset,
				     s64 log_append_time)
{
	struct kbr_forwarded *forwarded = batch->forwarded;

	if (!batch->before) {
		forwarded->base_offset = base_offset;
		forwarded->log_append_time = log_append_time;
	} else if (batch->appended && base_offset != forwarded->base_offset + batch->before) {
		forwarded->scattered = true;
	}
}

void kbr_forward_answer(struct kbr_broker *broker, struct kbr_forward_route *route, int err,
			s64 base_offset, s64 log_append_time)
{
	struct kbr_forwards *fw = broker->forwards;
	struct kbr_forward_batch *batch;
	struct kbr_forward_sent *sent;
	LIST_HEAD(dead);

	spin_lock(&fw->lock);
	sent = kbr_forward_pop_locked(route);
	if (sent) {
		batch = sent->batch;
		/* Ignore the response if the batch has completed, or was redirected to another leader. */
		if (batch->sent == sent) {
			if (!err)
				kbr_forward_place_locked(batch, base_offset, log_append_time);
			kbr_forward_answer_locked(fw, batch, err, &dead);
		}
		kbr_forward_put_locked(fw, batch, &dead);
	}
	spin_unlock(&fw->lock);
	kfree(sent);
	kbr_forward_free_batches(&dead);
}

void kbr_forward_lost(struct kbr_broker *broker, struct kbr_forward_route *route)
{
	struct kbr_forwards *fw = broker->forwards;
	struct kbr_forward_batch *batch;
	struct kbr_forward_sent *sent;
	LIST_HEAD(dead);

	spin_lock(&fw->lock);
	while ((sent = kbr_forward_pop_locked(route))) {
		batch = sent->batch;
		if (batch->sent == sent) {
			kbr_forward_unsend_locked(batch);
			batch->uncertain = true;
			kbr_forward_again_locked(fw, batch->stream, true);
		}
		kbr_forward_put_locked(fw, batch, &dead);
		kfree(sent);
	}
	spin_unlock(&fw->lock);
	kbr_forward_free_batches(&dead);
}

/* ---- choosing the next batch ---- */

/* Restart the sequence numbers in a new producer epoch. No queued batch may be in the leader's log. */
static void kbr_forward_renumber_locked(struct kbr_forward_stream *stream)
{
	struct kbr_forward_batch *batch;

	stream->renumber = false;
	stream->next = 0;
	if (stream->epoch == S16_MAX)
		stream->producer_id = -1;
	else
		stream->epoch++;
	list_for_each_entry(batch, &stream->queue, node) {
		if (batch->own)
			continue;
		batch->sequenced = false;
		batch->uncertain = false;
	}
}

/* Assign the stream's next sequence numbers to @batch. */
static void kbr_forward_number_locked(struct kbr_forward_batch *batch)
{
	struct kbr_forward_stream *stream = batch->stream;

	if (stream->producer_id < 0) {
		stream->producer_id = kbr_producer_id_take(kbr_forward_broker(stream));
		stream->epoch = 0;
	}
	batch->sequence = stream->next;
	batch->sequenced = true;
	stream->next = ((u32)stream->next + batch->records) & S32_MAX;
}

/* Return the next batch of @stream that may be sent now, or NULL. */
static struct kbr_forward_batch *kbr_forward_pick_locked(struct kbr_forward_stream *stream)
{
	unsigned int most = stream->proven ? KBR_FORWARD_FLIGHT_MAX : 1;
	struct kbr_forward_batch *batch;

	if (kbr_backoff_holds(&stream->backoff))
		return NULL;
	kbr_backoff_reset(&stream->backoff);
	if (stream->in_flight >= most || (stream->again && stream->in_flight))
		return NULL;
	stream->again = false;
	if (stream->renumber)
		kbr_forward_renumber_locked(stream);
	list_for_each_entry(batch, &stream->queue, node) {
		if (batch->sent || kbr_forwarded_is_cancelled(batch->forwarded))
			continue;
		if (batch->txn_id && stream->in_flight)
			break;
		if (!batch->own && !batch->sequenced)
			kbr_forward_number_locked(batch);
		return batch;
	}
	return NULL;
}

/* Record @sent as the current transmission of @batch, and add it to @route. */
static void kbr_forward_send_locked(struct kbr_forward_batch *batch,
				    struct kbr_forward_route *route, struct kbr_forward_sent *sent)
{
	s64 left = ktime_ms_delta(batch->deadline, ktime_get());

	*sent = (struct kbr_forward_sent) {
		.batch = batch,
		.topic = batch->stream->part->topic,
		.index = batch->stream->part->index,
		.txn_id = batch->txn_id,
		.records = batch->buf + KBR_BATCH_HEADER_LEN,
		.size = batch->size,
		.timeout_ms = clamp_t(s64, left, 1, KBR_FORWARD_COMMIT_MS),
	};
	memcpy(sent->header, batch->buf, sizeof(sent->header));
	batch->ref++;
	batch->sent = sent;
	batch->stream->in_flight++;
	list_add_tail(&sent->node, &route->sent);
	route->requests++;
	route->bytes += sent->size;
}

/* Write the producer fields into @sent's copy of the header; an older transmission may still be reading the batch. */
static void kbr_forward_seal(struct kbr_forward_sent *sent, s64 id, s16 epoch, s32 sequence)
{
	struct kbr_batch header;

	if (WARN_ON_ONCE(kbr_batch_decode(&header, sent->header, sizeof(sent->header))))
		return;
	header.producer_id = id;
	header.producer_epoch = epoch;
	header.base_sequence = sequence;
	kbr_batch_encode_header(&header, sent->header);
	kbr_batch_seal_header(sent->header, sent->records, sent->size - sizeof(sent->header));
}

struct kbr_forward_sent *kbr_forward_take(struct kbr_broker *broker,
					  struct kbr_forward_stream *stream,
					  struct kbr_forward_route *route)
{
	struct kbr_forward_sent *sent = kzalloc(sizeof(*sent), GFP_KERNEL);
	struct kbr_forwards *fw = broker->forwards;
	struct kbr_forward_batch *batch = NULL;
	struct kbr_forward_stream *at;
	s32 sequence = -1;
	s16 epoch = -1;
	bool own = true;
	s64 id = -1;

	if (!sent)
		return NULL;
	spin_lock(&fw->lock);
	list_for_each_entry(at, &fw->streams, node) {
		if (at->leader != route->leader || (stream && at != stream))
			continue;
		batch = kbr_forward_pick_locked(at);
		if (batch)
			break;
	}
	if (batch && route->bytes && route->bytes + batch->size > KBR_FORWARD_ROUTE_BYTES)
		batch = NULL;
	if (batch) {
		kbr_forward_send_locked(batch, route, sent);
		own = batch->own;
		id = at->producer_id;
		epoch = at->epoch;
		sequence = batch->sequence;
		/* For fairness, the leader's other streams go first next time. */
		list_move_tail(&at->node, &fw->streams);
	}
	spin_unlock(&fw->lock);
	if (!batch) {
		kfree(sent);
		return NULL;
	}
	/* No lock is needed: only the route's single caller can complete @sent. */
	if (!own)
		kbr_forward_seal(sent, id, epoch, sequence);
	return sent;
}

struct kbr_forward_sent *kbr_forward_next(struct kbr_broker *broker,
					  struct kbr_forward_route *route)
{
	if (route->requests >= KBR_FORWARD_REQUESTS_MAX)
		return NULL;
	return kbr_forward_take(broker, NULL, route);
}

void kbr_forward_route_init(struct kbr_forward_route *route, s32 leader)
{
	*route = (struct kbr_forward_route) { .leader = leader };
	INIT_LIST_HEAD(&route->sent);
}

bool kbr_forward_waits(struct kbr_broker *broker, s32 leader)
{
	struct kbr_forwards *fw = broker->forwards;
	struct kbr_forward_stream *stream;
	bool found = false;

	spin_lock(&fw->lock);
	list_for_each_entry(stream, &fw->streams, node) {
		found = stream->leader == leader;
		if (found)
			break;
	}
	spin_unlock(&fw->lock);
	return found;
}

long kbr_forward_next_retry(struct kbr_broker *broker, s32 leader)
{
	struct kbr_forwards *fw = broker->forwards;
	struct kbr_forward_stream *stream;
	long first = -1;

	spin_lock(&fw->lock);
	list_for_each_entry(stream, &fw->streams, node)
		if (stream->leader == leader)
			first = kbr_backoff_sooner(&stream->backoff, first);
	spin_unlock(&fw->lock);
	/* Never return 0: a batch that is due may still have to wait for a response, and the caller would spin. */
	return first ?: 1;
}

/* ---- leaders ---- */

/* Wake the link to @leader, or the local append work if this broker leads. The caller must hold no locks. */
void kbr_forward_kick(struct kbr_forward_stream *stream, s32 leader)
{
	struct kbr_broker *broker = kbr_forward_broker(stream);

	if (leader == READ_ONCE(broker->id)) {
		spin_lock(&broker->forwards->lock);
		/* kbr_forward_retire() flushes the work, so it must not be queued afterwards. */
		if (!stream->retired)
			mod_delayed_work(broker->work_wq, &stream->local, 0);
		spin_unlock(&broker->forwards->lock);
	} else if (leader >= 0) {
		kbr_fetcher_wake(broker, KBR_LINK_FOR_WRITES, leader);
	}
}

static s32 kbr_forward_leader(const struct kbr_partition *part)
{
	struct kbr_replicas *reps = part->replicas;
	s32 leader;

	spin_lock(&reps->lock);
	leader = reps->state.leader;
	spin_unlock(&reps->lock);
	return leader;
}

bool kbr_forward_can_fail_over(const struct kbr_partition *part)
{
	struct kbr_replicas *reps = part->replicas;
	bool can;

	spin_lock(&reps->lock);
	can = reps->state.isr.count > 1;
	spin_unlock(&reps->lock);
	return can;
}

void kbr_forward_moved(struct kbr_partition *part)
{
	struct kbr_broker *broker = part->topic->broker;
	struct kbr_forwards *fw = broker->forwards;
	struct kbr_forward_stream *stream;
	struct kbr_forward_batch *batch;
	bool wanted = false;
	s32 leader = -1;
	LIST_HEAD(dead);

	spin_lock(&fw->lock);
	stream = part->replicas->forward;
	if (stream && !stream->retired) {
		leader = kbr_forward_leader(part);
		kbr_forward_settle_locked(stream, &dead);
		wanted = stream->queued;
		stream->full = false;
		WRITE_ONCE(stream->leader, leader);
		/* Resend the batches in flight without waiting for the old leader, which may be dead. */
		list_for_each_entry(batch, &stream->queue, node) {
			if (!batch->sent)
				continue;
			kbr_forward_unsend_locked(batch);
			batch->uncertain = true;
			fw->counters.retries++;
		}
		stream->proven = false;
		stream->pause_ms = 0;
		kbr_backoff_reset(&stream->backoff);
	}
	spin_unlock(&fw->lock);
	kbr_forward_free_batches(&dead);
	if (wanted)
		kbr_forward_kick(stream, leader);
	/* Wake the writers that wait for a leader. */
	wake_up_all(&broker->unsynced_wait);
}

bool kbr_forward_due(const struct kbr_partition *part)
{
	const struct kbr_replicas *reps = part->replicas;
	const struct kbr_forward_stream *stream;

	if (READ_ONCE(reps->role) != KBROKER_REPLICA_ROLE_LEADER)
		return true;
	/* pairs with the release in kbr_forward_stream() */
	stream = smp_load_acquire(&reps->forward);
	return stream && READ_ONCE(stream->queued);
}

bool kbr_forward_has_room(const struct kbr_broker *broker)
{
	return READ_ONCE(broker->forwards->bytes) < KBR_FORWARD_BYTES_MAX;
}

/* ---- writing ---- */

/* Return the stream of @part, and create it if necessary; NULL on -ENOMEM. */
struct kbr_forward_stream *kbr_forward_stream(struct kbr_partition *part)
{
	struct kbr_broker *broker = part->topic->broker;
	struct kbr_forwards *fw = broker->forwards;
	struct kbr_forward_stream *stream, *made;

	/* Pairs with the release below, which publishes the initialised stream. */
	stream = smp_load_acquire(&part->replicas->forward);
	if (stream)
		return stream;
	made = kzalloc(sizeof(*made), GFP_KERNEL_ACCOUNT);
	if (!made)
		return NULL;
	INIT_LIST_HEAD(&made->node);
	INIT_LIST_HEAD(&made->queue);
	made->part = part;
	made->producer_id = -1;
	kbr_forward_init_kept(made);
	INIT_DELAYED_WORK(&made->local, kbr_forward_local_work);
	kbr_forward_route_init(&made->route, READ_ONCE(broker->id));
	kbr_waiter_init(&made->waiter, broker->work_wq, &made->local.work, &made->entry);
	spin_lock(&fw->lock);
	stream = part->replicas->forward;
	if (!stream) {
		made->leader = kbr_forward_leader(part);
		/* pairs with the acquire above, and in kbr_forward_due() */
		smp_store_release(&part->replicas->forward, made);
		stream = made;
		made = NULL;
	}
	spin_unlock(&fw->lock);
	kfree(made);
	return stream;
}

/* Set the offset and the leader epoch with which @batch is sent. @header is that of its source. */
static void kbr_forward_stamp(struct kbr_forward_batch *batch, const struct kbr_batch *header,
			      bool mirror)
{
	s32 origin = KBR_FORWARD_ORIGIN - header->leader_epoch;

	if (mirror)
		kbr_batch_stamp(batch->buf, header->base_offset, KBR_FORWARD_MIRROR);
	/* A duplicate has no origin; see kbr_forward_clear_epochs(). */
	else if (batch->appended && header->leader_epoch >= 0)
		kbr_batch_stamp(batch->buf, header->base_offset, origin);
	else
		kbr_batch_stamp(batch->buf, 0, -1);
}

void kbr_forward_take_origin(struct kbr_produce *p)
{
	struct kbr_batch batch;

	if (kbr_batch_decode(&batch, p->buf, p->len) || batch.leader_epoch > KBR_FORWARD_ORIGIN)
		return;
	p->origin.end = kbr_batch_last_offset(&batch) + 1;
	p->origin.epoch = KBR_FORWARD_ORIGIN - batch.leader_epoch;
	kbr_batch_stamp(p->buf, 0, -1);
}

/* Copy one batch of a write into a new &struct kbr_forward_batch. Returns NULL on -ENOMEM. */
static struct kbr_forward_batch *kbr_forward_copy(struct kbr_forward_stream *stream,
						  struct kbr_forwarded *forwarded,
						  const void *buf, const struct kbr_batch *header,
						  const struct kbr_produce *p, bool appended)
{
	/* An appended write can do without its copy, which is therefore not worth an OOM kill. */
	gfp_t gfp = GFP_KERNEL_ACCOUNT | (appended ? __GFP_RETRY_MAYFAIL | __GFP_NOWARN : 0);
	struct kbr_forward_batch *batch = kzalloc(sizeof(*batch), gfp);
	const struct kbr_produce_txn *txn = p->txn;
	size_t id_size = txn ? strlen(txn->id) + 1 : 0;

	if (!batch)
		return NULL;
	batch->buf = kvmalloc(header->size + id_size, gfp);
	if (!batch->buf) {
		kfree(batch);
		return NULL;
	}
	memcpy(batch->buf, buf, header->size);
	if (txn)
		batch->txn_id = memcpy(batch->buf + header->size, txn->id, id_size);
	batch->ref = 1;
	batch->stream = stream;
	batch->size = header->size;
	batch->records = (u32)header->last_offset_delta + 1;
	batch->own = header->producer_id >= 0 || p->mirror;
	batch->final = p->final;
	batch->appended = appended;
	kbr_forward_stamp(batch, header, p->mirror);
	batch->before = forwarded->records;
	batch->forwarded = forwarded;
	kbr_forwarded_get(forwarded);
	kbr_topic_get(stream->part->topic);
	return batch;
}

/* Copy each batch of @p, which is already validated, onto the list @batches. */
int kbr_forward_split(struct kbr_forward_stream *stream, const struct kbr_produce *p, bool appended,
		      struct kbr_forwarded *forwarded, struct list_head *batches)
{
	struct kbr_forward_batch *batch;
	struct kbr_batch header;
	size_t at;
	int err;

	for (at = 0; at < p->len; at += header.size) {
		err = kbr_batch_decode(&header, p->buf + at, p->len - at);
		if (err)
			return err;
		batch = kbr_forward_copy(stream, forwarded, p->buf + at, &header, p, appended);
		if (!batch)
			return -ENOMEM;
		list_add_tail(&batch->node, batches);
		forwarded->taken++;
		forwarded->records += batch->records;
	}
	return 0;
}

/* Check whether @p can be queued now. The last close() must not wait, so its writes have a separate budget. */
static int kbr_forward_check_room_locked(struct kbr_forward_stream *stream,
					 const struct kbr_produce *p)
{
	struct kbr_broker *broker = kbr_forward_broker(stream);
	struct kbr_forwards *fw = broker->forwards;

	if (fw->stopped || stream->retired || kbr_topic_gone(stream->part->topic))
		return -ENODEV;
	if (p->final)
		return fw->closed_bytes && fw->closed_bytes + p->len > KBR_CLOSED_BYTES_MAX ?
			-ENOBUFS : 0;
	return !kbr_forward_has_room(broker) || (!p->nowait && stream->leader < 0) ? -EAGAIN : 0;
}

/* Move all of @batches to the stream, or none. Returns -EAGAIN if there is no room or no leader yet. */
static int kbr_forward_queue(struct kbr_forward_stream *stream, const struct kbr_produce *p,
			     struct kbr_forwarded *forwarded, struct list_head *batches)
{
	struct kbr_broker *broker = kbr_forward_broker(stream);
	struct kbr_forwards *fw = broker->forwards;
	struct kbr_forward_batch *batch, *next;
	int err;

	spin_lock(&fw->lock);
	if (kbr_forwarded_is_cancelled(forwarded))
		err = forwarded->account->err;
	else if (stream->queued && stream->full && kbr_forwarded_is_piped(forwarded))
		err = -ENOSPC;
	else
		err = kbr_forward_check_room_locked(stream, p);
	if (err)
		goto out;
	/* The kept batches are older, so they go first. */
	kbr_forward_resend_locked(stream);
	list_for_each_entry_safe(batch, next, batches, node) {
		kbr_forward_admit_locked(fw, batch);
		kbr_forward_enqueue_locked(fw, batch);
	}
out:
	spin_unlock(&fw->lock);
	return err;
}

static int kbr_forward_queue_wait(struct kbr_forward_stream *stream, const struct kbr_produce *p,
				  struct kbr_forwarded *forwarded, struct list_head *batches)
{
	s64 timeout = READ_ONCE(stream->part->topic->config.delivery_timeout_ms);
	struct kbr_broker *broker = kbr_forward_broker(stream);
	int err = kbr_forward_queue(stream, p, forwarded, batches);
	long left;

	if (err != -EAGAIN || p->nowait)
		return err;
	left = wait_event_interruptible_timeout(broker->unsynced_wait,
						(err = kbr_forward_queue(stream, p, forwarded,
									 batches)) != -EAGAIN,
						msecs_to_jiffies(min_t(s64, timeout, INT_MAX)));
	if (err != -EAGAIN)
		return err;
	return left < 0 ? -EINTR : -EREMOTE;
}

int kbr_forward_submit(struct kbr_partition *part, struct kbr_produce *p, bool detached,
		       struct kbr_forwarded *account, struct kbr_forwarded **forwarded)
{
	struct kbr_forward_stream *stream;
	struct kbr_forwarded *ours;
	LIST_HEAD(batches);
	int err;

	err = kbr_partition_check(part, p);
	if (err)
		return err;
	stream = kbr_forward_stream(part);
	ours = kbr_forwarded_begin(p, account, detached);
	if (!stream || !ours) {
		kbr_forwarded_put(ours);
		return -ENOMEM;
	}
	err = kbr_forward_split(stream, p, false, ours, &batches);
	if (!err)
		err = kbr_forward_queue_wait(stream, p, ours, &batches);
	if (err) {
		kbr_forward_free_batches(&batches);
		kbr_forwarded_put(ours);
		return err;
	}
	kbr_forward_kick(stream, READ_ONCE(stream->leader));
	*forwarded = ours;
	return 0;
}

/* ---- timeouts and shutdown ---- */

/* Fail the @batches whose deadline has passed, and lower @first to the next deadline. */
static void kbr_forward_expire_list(struct kbr_forwards *fw, struct list_head *batches, ktime_t now,
				    ktime_t *first, struct list_head *dead)
{
	struct kbr_forward_batch *batch, *next;
	int err;

	list_for_each_entry_safe(batch, next, batches, node) {
		if (ktime_before(now, batch->deadline) && !kbr_forward_lacks_room(batch) &&
		    (batch->sent || !kbr_forwarded_is_cancelled(batch->forwarded))) {
			*first = min(*first, batch->deadline);
			continue;
		}
		batch->stream->proven = false;
		err = batch->stream->full ? -ENOSPC : -EREMOTE;
		if (kbr_forward_may_be_stored(batch))
			err = -ETIMEDOUT;
		kbr_forward_end_locked(fw, batch, err, dead);
	}
}

/* Fail all batches whose deadline has passed. Returns the next deadline, or KTIME_MAX. */
static ktime_t kbr_forward_expire_locked(struct kbr_forwards *fw, ktime_t now,
					 struct list_head *dead)
{
	struct kbr_forward_stream *stream, *next;
	ktime_t first = KTIME_MAX;

	list_for_each_entry_safe(stream, next, &fw->streams, node)
		kbr_forward_expire_list(fw, &stream->queue, now, &first, dead);
	list_for_each_entry_safe(stream, next, &fw->keeping, keeping) {
		kbr_forward_expire_list(fw, &stream->kept, now, &first, dead);
		/* Another batch may be the first now. */
		queue_work(fw->broker->work_wq, &stream->commit);
	}
	return first;
}

static void kbr_forward_work(struct work_struct *work)
{
	struct kbr_forwards *fw = container_of(to_delayed_work(work), struct kbr_forwards, work);
	struct kbr_broker *broker = fw->broker;
	ktime_t next;
	LIST_HEAD(dead);

	spin_lock(&fw->lock);
	fw->expiry = KTIME_MAX;
	next = kbr_forward_expire_locked(fw, ktime_get(), &dead);
	if (next != KTIME_MAX)
		kbr_forward_arm_locked(broker, next);
	spin_unlock(&fw->lock);
	kbr_forward_free_batches(&dead);
}

void kbr_forward_init(struct kbr_broker *broker)
{
	struct kbr_forwards *fw = broker->forwards;

	fw->broker = broker;
	spin_lock_init(&fw->lock);
	INIT_LIST_HEAD(&fw->streams);
	INIT_LIST_HEAD(&fw->keeping);
	fw->expiry = KTIME_MAX;
	INIT_DELAYED_WORK(&fw->work, kbr_forward_work);
}

void kbr_forward_stop(struct kbr_broker *broker)
{
	struct kbr_forwards *fw = broker->forwards;
	struct kbr_forward_stream *stream, *next;
	LIST_HEAD(dead);

	spin_lock(&fw->lock);
	fw->stopped = true;
	list_for_each_entry_safe(stream, next, &fw->keeping, keeping)
		kbr_forward_end_all_locked(fw, stream, -ENODEV, &dead);
	list_for_each_entry_safe(stream, next, &fw->streams, node)
		kbr_forward_end_all_locked(fw, stream, -ENODEV, &dead);
	spin_unlock(&fw->lock);
	kbr_forward_free_batches(&dead);
	cancel_delayed_work_sync(&fw->work);
	wake_up_all(&broker->unsynced_wait);
}

void kbr_forward_retire(struct kbr_partition *part)
{
	struct kbr_broker *broker = part->topic->broker;
	struct kbr_forwards *fw = broker->forwards;
	struct kbr_forward_stream *stream;
	LIST_HEAD(dead);

	if (!part->replicas)
		return;
	spin_lock(&fw->lock);
	stream = part->replicas->forward;
	if (stream) {
		stream->retired = true;
		WRITE_ONCE(stream->leader, -1);
		kbr_forward_end_all_locked(fw, stream, -ENODEV, &dead);
	}
	spin_unlock(&fw->lock);
	kbr_forward_free_batches(&dead);
	if (!stream)
		return;
	cancel_work_sync(&stream->commit);
	/* Run the work a last time: it sees that the topic is gone, and leaves the partition's wait queue. */
	mod_delayed_work(broker->work_wq, &stream->local, 0);
	flush_delayed_work(&stream->local);
	/* A wake-up may have queued the work again meanwhile. */
	cancel_delayed_work_sync(&stream->local);
	kbr_forward_lost(broker, &stream->route);
}

void kbr_forward_free(struct kbr_replicas *reps)
{
	kfree(reps->forward);
	reps->forward = NULL;
}

void kbr_forward_get_counters(struct kbr_broker *broker, struct kbr_forward_counters *counters)
{
	struct kbr_forwards *fw = broker->forwards;

	spin_lock(&fw->lock);
	*counters = fw->counters;
	spin_unlock(&fw->lock);
}
