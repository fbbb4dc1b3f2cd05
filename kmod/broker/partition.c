// SPDX-License-Identifier: GPL-2.0-only
/*
 * Produce and fetch, for every front end: validates batches, appends them,
 * moves the high watermark, and wakes or parks waiters. partition_life.c
 * creates, repairs and deletes partitions. Access was checked when the device
 * or the connection was opened.
 */
#include <linux/mm.h>
#include <linux/pagemap.h>
#include <linux/sched/signal.h>
#include <linux/slab.h>
#include <linux/srcu.h>

#include "base/clock.h"
#include "base/offload.h"
#include "broker/disk_reserve.h"
#include "broker/partition.h"
#include "broker/partition_txn.h"
#include "broker/replica.h"
#include "broker/replica_proof.h"

/* With this many bytes free on the disk, kbr_partition_check_room() skips its exact test. */
#define KBR_PARTITION_PLENTY	(8u << 20)
/* Bytes of a reader's buffer that are faulted in on the first retry */
#define KBR_PARTITION_WINDOW	(1u << 20)

/* Return the errno for a partition that is not LEADER: -EREMOTE if this broker follows or has no replica, else -EIO. */
static int kbr_partition_stopped(const struct kbr_partition *part)
{
	u8 state = kbr_partition_state(part);

	return state == KBR_PARTITION_FOLLOWER || state == KBR_PARTITION_REMOTE ? -EREMOTE : -EIO;
}

/* Return 0 if @part accepts appends. The caller is in an I/O section (kbr_broker.io). */
static int kbr_partition_writable(const struct kbr_partition *part)
{
	if (unlikely(kbr_topic_gone(part->topic)))
		return -ENODEV;
	if (likely(kbr_partition_state(part) == KBR_PARTITION_LEADER))
		return 0;
	return kbr_partition_stopped(part);
}

static void kbr_partition_wake_readers(struct kbr_partition *part)
{
	/*
	 * Wake all readers, since each has its own position. Pass no poll key, because io_uring would trust it, and the
	 * wake-up may bring no unread record.
	 *
	 * wq_has_sleeper()'s barrier orders the high watermark before the checks of both wait queues; it pairs with the
	 * one in prepare_to_wait() and kbr_poll_wait().
	 */
	if (wq_has_sleeper(&part->wait))
		wake_up_all(&part->wait);
	/* ordered by the barrier of wq_has_sleeper() above */
	if (waitqueue_active(&part->topic->wait))
		wake_up_all(&part->topic->wait);
}

void kbr_partition_wake(struct kbr_partition *part)
{
	wake_up_all(&part->wait);
}

void kbr_partition_raise_hw(struct kbr_partition *part, s64 to)
{
	s64 hw = READ_ONCE(part->hw);

	while (hw < to) {
		s64 seen = cmpxchg_release(&part->hw, hw, to);

		if (seen == hw)
			break;
		hw = seen;
	}
}

/*
 * Raise an async topic's high watermark to the log end. If a repair has truncated the log since the append, lower the
 * high watermark again, so that it does not stay above the new end.
 */
static void kbr_partition_raise_async(struct kbr_partition *part, u32 failures)
{
	s64 end, raised = kbr_log_end(&part->log);

	kbr_partition_raise_hw(part, raised);
	smp_mb();	/* pairs with the release of hw in kbr_partition_repaired() */
	if (likely(READ_ONCE(part->sync_failures) == failures))
		return;
	end = kbr_log_end(&part->log);
	if (end < raised)
		cmpxchg_release(&part->hw, raised, end);
	kbr_partition_raise_hw(part, kbr_log_end(&part->log));
}

/* Raise a leader's high watermark to the last committed offset. */
static void kbr_partition_raise_leaders_hw(struct kbr_partition *part)
{
	if (unlikely(part->replicas))
		kbr_replica_raise_hw(part);
	else
		kbr_partition_raise_hw(part, READ_ONCE(part->topic->config.flush_async) ?
					     kbr_log_end(&part->log) : kbr_log_synced(&part->log));
}

void kbr_partition_advance_hw(struct kbr_partition *part)
{
	s64 before = READ_ONCE(part->hw);

	if (kbr_partition_state(part) != KBR_PARTITION_LEADER)
		return;
	kbr_partition_raise_leaders_hw(part);
	if (READ_ONCE(part->hw) != before)
		kbr_partition_wake_readers(part);
}

void kbr_partition_follow_hw(struct kbr_partition *part, s64 hw)
{
	if (hw <= READ_ONCE(part->hw))
		return;
	kbr_partition_raise_hw(part, hw);
	kbr_partition_wake_readers(part);
}

void kbr_partition_cutting(struct kbr_partition *part, s64 offset)
{
	s64 hw = READ_ONCE(part->hw), returned = READ_ONCE(part->returned);

	/*
	 * part->returned is the log end at an undelete; transactions that began below it get aborted. Lower it to
	 * @offset, so that the records that replace the truncated ones are not aborted.
	 */
	while (abs(returned) > offset &&
	       !try_cmpxchg64(&part->returned, &returned, returned < 0 ? -offset : offset))
		;
	WRITE_ONCE(part->failed_from, offset);
	/* Pairs with the acquire in kbr_partition_lost(): failed_from is set before. */
	smp_store_release(&part->sync_failures, part->sync_failures + 1);
	if (hw > offset)
		smp_store_release(&part->hw, offset);	/* pairs with kbr_partition_hw() */
	kbr_partition_wake(part);
}

/* Handle a failed sync: fail the waiting writers and start the repair. */
static void kbr_partition_sync_failed(struct kbr_partition *part, int err)
{
	struct kbr_broker *broker = part->topic->broker;
	int idx = srcu_read_lock(&broker->io);
	u32 state;

	/* Two syncers may report the failure at once. */
	do {
		state = kbr_partition_state(part);
		if (kbr_topic_gone(part->topic) || (state != KBR_PARTITION_LEADER && state != KBR_PARTITION_FOLLOWER))
			goto out;
		WRITE_ONCE(part->error, err);
	} while (!try_cmpxchg(&part->state, &state, KBR_PARTITION_REPAIRING));
	WRITE_ONCE(part->failed_from, kbr_log_synced(&part->log));
	/* Pairs with the acquire in kbr_partition_lost(): failed_from is set before. */
	smp_store_release(&part->sync_failures, part->sync_failures + 1);
	queue_work(broker->work_wq, &part->repair);
out:
	srcu_read_unlock(&broker->io, idx);
	kbr_partition_wake(part);
}

void kbr_partition_advance(struct kbr_partition *part, int err)
{
	struct kbr_broker *broker = part->topic->broker;

	kbr_broker_room_made(broker);
	if (unlikely(err)) {
		kbr_partition_sync_failed(part, err);
		return;
	}
	/* Only a leader raises the high watermark here. A repair sets the state and the high watermark itself. */
	if (kbr_partition_state(part) == KBR_PARTITION_LEADER)
		kbr_partition_raise_leaders_hw(part);
	else
		kbr_replica_tell_leader(part);
	if (!atomic_read(&broker->checkpoints_due))
		atomic_set(&broker->checkpoints_due, 1);
	kbr_partition_wake_readers(part);
}

static void kbr_partition_rules(struct kbr_partition *part, const struct kbr_produce *p,
				s64 now_ms, struct kbr_batch_rules *rules)
{
	const struct kbr_log_config *config = &part->topic->config.log;

	if (unlikely(p->mirror)) {
		*rules = (struct kbr_batch_rules) { KBR_BATCH_BYTES_MAX, KBR_BATCH_BYTES_MAX, .mirror = true };
		return;
	}
	*rules = (struct kbr_batch_rules) {
		.batch_bytes_max = READ_ONCE(config->batch_bytes_max),
		.segment_bytes_max = READ_ONCE(config->segment_bytes),
		.packed_record_max = READ_ONCE(part->topic->config.packed_record_max),
		.append_time = READ_ONCE(config->append_time),
		.key_required = READ_ONCE(config->compact),
		.internal = p->internal,
		.transactional = p->transactional,
		.now_ms = now_ms,
		.before_max_ms = READ_ONCE(config->timestamp_before_max_ms),
		.after_max_ms = READ_ONCE(config->timestamp_after_max_ms),
	};
}

/* Count the batches in @p by their headers. A malformed batch counts as the last one. */
static int kbr_partition_count_batches(struct kbr_produce *p)
{
	struct kbr_batch batch;
	size_t at = 0;
	int count = 0;
	int err;

	while (at < p->len) {
		err = kbr_batch_decode(&batch, p->buf + at, p->len - at);
		if (err || batch.size > p->len - at) {
			/* Let the validation of this batch say what is wrong with it. */
			return count + 1;
		}
		at += batch.size;
		count++;
	}
	return count;
}

/*
 * Validate each batch of @p into @verdicts, which has @count entries. No lock is held, because walking the records
 * takes long and compressed ones need memory.
 */
static int kbr_partition_check_batches(struct kbr_partition *part, struct kbr_produce *p,
				       s64 now_ms, struct kbr_batch_verdict *verdicts, int count)
{
	struct kbr_batch_rules rules;
	size_t at = 0;
	int i, err;

	kbr_partition_rules(part, p, now_ms, &rules);
	for (i = 0; i < count; i++) {
		struct kbr_batch_verdict *verdict = &verdicts[i];
		void *buf = p->buf + at;

		err = kbr_batch_validate(buf, p->len - at, &rules, verdict);
		if (err) {
			p->fault = verdict->fault;
			p->verdict = *verdict;
			return err;
		}
		if (!rules.append_time && verdict->batch.max_timestamp != verdict->max_timestamp) {
			kbr_batch_set_max_timestamp(buf, verdict->batch.size,
						    verdict->max_timestamp);
			verdict->batch.max_timestamp = verdict->max_timestamp;
		}
		at += verdict->batch.size;
		/* One write can hold thousands of batches that take long to expand. */
		if (at < p->len) {
			if (fatal_signal_pending(current) && !p->final)
				return -EINTR;
			cond_resched();
		}
	}
	return 0;
}

/* Validate the batches of @p. With several batches, @append->verdicts is allocated and the caller frees it. */
static int kbr_partition_validate(struct kbr_partition *part, struct kbr_produce *p,
				  struct kbr_append *append)
{
	struct kbr_batch_verdict *verdicts = &p->verdict;
	int count = kbr_partition_count_batches(p);

	if (!count)
		return -EINVAL;
	if (count > KBR_WRITE_BATCHES_MAX)
		return -EMSGSIZE;
	if (count > 1) {
		verdicts = kvmalloc_array(count, sizeof(*verdicts), GFP_KERNEL);
		if (!verdicts)
			return -ENOMEM;
		append->verdicts = verdicts;
		append->batches = count;
	}
	return kbr_partition_check_batches(part, p, append->now_ms, verdicts, count);
}

/* Wait, before anything is appended, until the broker's unsynced bytes are below their limit. */
static int kbr_partition_throttle(struct kbr_partition *part, const struct kbr_produce *p)
{
	struct kbr_broker *broker = part->topic->broker;
	long left;

	while (!kbr_broker_has_room(broker)) {
		if (kbr_topic_gone(part->topic))
			return -ENODEV;
		/* Request no sync here: the bytes may be other writers', and the background syncs them. */
		if (p->nowait)
			return -EAGAIN;
		left = wait_event_interruptible_timeout(broker->unsynced_wait,
							kbr_broker_has_room(broker) ||
							kbr_topic_gone(part->topic), HZ);
		if (left < 0)
			return -EINTR;
		if (!left)
			mod_delayed_work(broker->work_wq, &broker->upkeep, 0);
	}
	return 0;
}

/*
 * A device's last close() appends any unfinished line and cannot wait for a sync. So that append may exceed
 * log.unsynced.bytes.max, by up to KBR_CLOSED_BYTES_MAX.
 */
static int kbr_partition_check_final(const struct kbr_partition *part)
{
	struct kbr_broker *broker = part->topic->broker;
	u64 max = READ_ONCE(broker->config.unsynced_bytes_max) + KBR_CLOSED_BYTES_MAX;

	return kbr_log_env_exceeds(&broker->env, max) ? -ENOBUFS : 0;
}

/*
 * May an async append leave the sync to the periodic upkeep? Not if flush.messages or a short flush.ms demand it
 * sooner, or if the unsynced bytes exceed a quarter of their limit.
 */
static bool kbr_partition_sync_can_wait(const struct kbr_partition *part)
{
	const struct kbr_topic_config *config = &part->topic->config;
	struct kbr_broker *broker = part->topic->broker;

	return READ_ONCE(part->log.end) - READ_ONCE(part->log.synced) <
		       READ_ONCE(config->flush_messages) &&
	       READ_ONCE(config->flush_ms) >= KBR_UPKEEP_MS_MAX &&
	       !kbr_log_env_exceeds(&broker->env, READ_ONCE(broker->config.unsynced_bytes_max) / 4);
}

void kbr_partition_want_sync(struct kbr_partition *part, int acks, bool async)
{
	if (!async)
		kbr_log_request_sync(&part->log, acks == KBR_ACKS_ALL);
	else if (!kbr_partition_sync_can_wait(part))
		kbr_log_request_flush(&part->log);
}

void kbr_partition_note_append_error(struct kbr_partition *part, int err)
{
	switch (-err) {
	case EAGAIN:
	case EILSEQ:
	case EINTR:
	case EKEYEXPIRED:
	case EKEYREVOKED:
	case ENOTCONN:
	case EOWNERDEAD:
	case ERANGE:
	case EREMOTE:
	case ESRCH:
	case EUNATCH:
		return;
	}
	if (err == -ENOSPC)
		WRITE_ONCE(part->topic->broker->lacked_space, true);
	WRITE_ONCE(part->append_error_ms, kbr_clock_mono_ms());
	/* Pairs with the acquire in kbr_nl_partition_fill_append_error(). */
	smp_store_release(&part->append_error, err);
}

/* Append the validated batches of @p. The SRCU read section of broker->io keeps the log open meanwhile. */
static int kbr_partition_append(struct kbr_partition *part, struct kbr_produce *p,
				struct kbr_append *append)
{
	struct kbr_broker *broker = part->topic->broker;
	bool async = READ_ONCE(part->topic->config.flush_async);
	int idx, err;

	idx = srcu_read_lock(&broker->io);
	err = kbr_partition_writable(part);
	if (err)
		goto out;
	/* Pairs with the release in kbr_partition_sync_failed(); before the append. */
	p->failures = smp_load_acquire(&part->sync_failures);
	/* Starting the write-back can wait for the disk, so only a writer that will wait for it anyway does that. */
	append->syncs = !async && (p->acks == KBR_ACKS_ALL || p->durable) && !p->lazy &&
			(!p->nowait || p->defer_sync);
	err = kbr_log_append(&part->log, append, !p->final);
	if (unlikely(err == -ENOSPC))
		err = kbr_reserve_append(part, append);
	p->txn_guard = append->txn_guard;
	/* A successor may have the missing batches. The I/O section keeps the leader epoch. */
	if (unlikely(err == -EILSEQ) && part->replicas)
		p->challenge = kbr_replica_challenge(part);
	if (unlikely(err == -ENOSPC || err == -EIO) && part->replicas)
		WRITE_ONCE(part->replicas->no_room_for, p->len);
	if (err) {
		kbr_partition_note_append_error(part, err);
		/* The disk has refused the broker. Clients would not retry a lack of rights. */
		if (err == -EPERM || err == -EACCES)
			err = -EIO;
		goto out;
	}
	p->base_offset = append->base_offset;
	p->last_offset = append->last_offset;
	p->log_append_time = append->log_append_time;
	p->records = append->last_offset - append->base_offset + 1;
	/* Called for its side effect: it frees finished transactions, which would pile up without readers. */
	if (unlikely(append->marker))
		kbr_partition_stable(part);
	if (unlikely(part->replicas)) {
		/* Wake the followers' fetches, too: they read uncommitted records. */
		kbr_partition_raise_leaders_hw(part);
		kbr_partition_wake_readers(part);
	} else if (async) {
		kbr_partition_raise_async(part, p->failures);
		kbr_partition_wake_readers(part);
	}
	if (!p->defer_sync)
		kbr_partition_want_sync(part, p->lazy ? KBR_ACKS_LEADER : p->acks, async);
out:
	srcu_read_unlock(&broker->io, idx);
	return err;
}

static int kbr_partition_append_in_turn(struct kbr_partition *part, struct kbr_produce *p, struct kbr_append *append)
{
	/* A former leader refuses at once, even if its last append still waits for the disk. */
	int err = kbr_partition_check_leader(part);

	if (err)
		return err;
	if (!kbr_turnstile_enter(&part->turnstile)) {
		p->turn = &part->turnstile.wait;
		return -EAGAIN;
	}
	err = kbr_partition_append(part, p, append);
	kbr_turnstile_leave(&part->turnstile);
	return err;
}

struct kbr_partition_call {
	struct kbr_partition *part;
	struct kbr_produce *p;
	struct kbr_append *append;
};

static int kbr_partition_append_fn(void *arg)
{
	struct kbr_partition_call *call = arg;

	return kbr_partition_append_in_turn(call->part, call->p, call->append);
}

/*
 * A resource-limited process (base/offload.h) may only hold the log's lock with preemption disabled. That suffices for
 * a small batch that overwrites preallocated zeros in the page cache. A worker does all other appends for the process.
 */
static int kbr_partition_append_limited(struct kbr_partition *part, struct kbr_produce *p, struct kbr_append *append)
{
	struct kbr_turnstile *turnstile = &part->turnstile;
	int err = -EAGAIN;

	if (!IS_ENABLED(CONFIG_PREEMPT_RT) && p->len <= PAGE_SIZE && READ_ONCE(part->log.prealloc_end)) {
		append->atomic = true;
		preempt_disable();
		err = kbr_partition_append(part, p, append);
		preempt_enable();
		append->atomic = false;
	}
	while (err == -EAGAIN) {
		/* Wait for a free slot first, or a hung disk would tie up one uninterruptible worker per writer. */
		if (p->final)
			wait_event(turnstile->wait, kbr_turnstile_has_room(turnstile));
		else if (p->turn && wait_event_interruptible(turnstile->wait, kbr_turnstile_has_room(turnstile)))
			return -EINTR;
		p->turn = NULL;
		err = kbr_call_unlimited(kbr_partition_append_fn, &(struct kbr_partition_call) { part, p, append });
		if (!p->turn)
			break;
	}
	return err;
}

/* Append @p: a work item first enters part->turnstile, and a process that its cgroup may stall uses a worker. */
static int kbr_partition_append_any(struct kbr_partition *part, struct kbr_produce *p, struct kbr_append *append)
{
	if (p->takes_turn)
		return kbr_partition_append_in_turn(part, p, append);
	if (kbr_task_is_limited())
		return kbr_partition_append_limited(part, p, append);
	return kbr_partition_append(part, p, append);
}

static bool kbr_partition_has_followers(const struct kbr_partition *part)
{
	return part->replicas && READ_ONCE(part->replicas->state.replicas.count) != 1;
}

s64 kbr_partition_synced_hw(const struct kbr_partition *part)
{
	if (kbr_partition_state(part) != KBR_PARTITION_LEADER || kbr_partition_has_followers(part))
		return kbr_partition_hw(part);
	return kbr_log_end(&part->log);
}

void kbr_partition_request_sync(struct kbr_partition *part, const struct kbr_produce *p)
{
	struct kbr_broker *broker = part->topic->broker;
	int idx = srcu_read_lock(&broker->io);

	if (!kbr_partition_writable(part))
		kbr_partition_want_sync(part, p->acks, !p->transactional &&
					READ_ONCE(part->topic->config.flush_async));
	srcu_read_unlock(&broker->io, idx);
}

void kbr_partition_sync_markers(struct kbr_partition *part)
{
	struct kbr_broker *broker = part->topic->broker;
	int idx = srcu_read_lock(&broker->io);

	if (!kbr_partition_writable(part))
		kbr_log_request_sync(&part->log, 1);
	srcu_read_unlock(&broker->io, idx);
}

/* Must @p be refused? Only the broker writes to internal topics, and mirror topics take only mirroring writes. */
static bool kbr_partition_is_read_only(const struct kbr_topic *topic, const struct kbr_produce *p)
{
	return !p->internal && (topic->internal || READ_ONCE(topic->config.mirror) != p->mirror);
}

int kbr_partition_check(struct kbr_partition *part, struct kbr_produce *p)
{
	struct kbr_append append = { .now_ms = p->now_ms ?: kbr_clock_now_ms() };
	int err;

	p->fault = KBR_FAULT_NONE;
	if (kbr_partition_is_read_only(part->topic, p))
		return -EROFS;
	if (p->trusted)
		return 0;
	err = kbr_partition_validate(part, p, &append);
	if (append.batches > 1)
		kvfree(append.verdicts);
	return err;
}

/*
 * After an unclean election, an empty log may have lost records that remote storage has. It takes
 * none before the service has looked, because new ones would reuse their offsets.
 */
static bool kbr_partition_may_attach(const struct kbr_partition *part)
{
	const struct kbr_log *log = &part->log;
	u8 state = READ_ONCE(log->tier.state);

	return part->replicas && !kbr_log_end(log) && kbr_replica_leads(part) &&
	       READ_ONCE(part->replicas->state.unclean_epoch) &&
	       (!kbr_log_tier_is_current(log) || state == KBROKER_REMOTE_STATE_LOADING ||
		state == KBROKER_REMOTE_STATE_FAILING);
}

/* Count the records of @append that the next retention check may delete, because of their age. */
static void kbr_partition_count_expired(struct kbr_topic *topic, const struct kbr_append *append)
{
	const struct kbr_log_config *config = &topic->config.log;
	s64 retention_ms = READ_ONCE(config->retention_ms);
	struct kbr_topic_mishaps *mishaps = &topic->mishaps;
	unsigned int i;

	if (retention_ms < 0 || !READ_ONCE(config->retain) ||
	    (READ_ONCE(config->hold) && READ_ONCE(config->hold_ms)))
		return;
	for (i = 0; i < append->batches; i++) {
		const struct kbr_batch *batch = &append->verdicts[i].batch;
		s64 age_ms = batch->max_timestamp < 0 ? 0 : append->now_ms - batch->max_timestamp;

		if (likely(age_ms <= retention_ms))
			continue;
		if (age_ms > READ_ONCE(mishaps->expired_oldest_ms) ||
		    kbr_clock_mono_ms() - READ_ONCE(mishaps->expired_ms) > 24 * 3600 * MSEC_PER_SEC)
			WRITE_ONCE(mishaps->expired_oldest_ms, age_ms);
		WRITE_ONCE(mishaps->expired_ms, kbr_clock_mono_ms());
		atomic64_add(batch->records_count, &mishaps->expired);
	}
}

int kbr_partition_produce(struct kbr_partition *part, struct kbr_produce *p)
{
	struct kbr_topic *topic = part->topic;
	struct kbr_append append = {
		.buf = p->buf,
		.len = p->len,
		.verdicts = &p->verdict,
		.batches = 1,
		.mirror = p->mirror,
		.from_zero = p->from_zero,
		.known_only = p->known_only,
		.origin = p->origin.end ? &p->origin : NULL,
		.cuts = p->chained ? &part->sync_failures : NULL,
		.cuts_seen = p->failures,
		.follows = p->chained ? p->base_offset : 0,
		.txn_owner = p->txn_owner,
		.txn_guard = p->txn_guard,
		.marker = p->marker,
		.now_ms = p->now_ms ?: kbr_clock_now_ms(),
	};
	int err;

	p->fault = KBR_FAULT_NONE;
	p->turn = NULL;
	if (unlikely(kbr_partition_is_read_only(topic, p)))
		return -EROFS;
	if (unlikely(READ_ONCE(topic->config.log.tiered)) && kbr_partition_may_attach(part))
		return -ENOLINK;
	if (unlikely(p->transactional && READ_ONCE(part->returned))) {
		err = kbr_partition_abort_left(part);
		if (err)
			return err;
	}
	if (unlikely(p->acks == KBR_ACKS_ALL && part->replicas &&
		     (READ_ONCE(topic->config.min_insync_replicas) > 1 ||
		      READ_ONCE(part->replicas->state.min_isr) > 1))) {
		err = kbr_replica_check_isr(part);
		if (err)
			return err;
	}
	if (!p->trusted) {
		err = kbr_partition_validate(part, p, &append);
		if (err)
			goto out;
	}
	if (unlikely(!kbr_broker_has_room(topic->broker))) {
		err = p->final ? kbr_partition_check_final(part) : kbr_partition_throttle(part, p);
		if (err)
			goto out;
	}
	err = kbr_partition_append_any(part, p, &append);
	/*
	 * The producer has left a transaction of an older epoch open: abort it and retry. For internal topics the group
	 * coordinator does this itself, after it has dropped its lock.
	 */
	if (unlikely(err == -EOWNERDEAD) && !topic->internal) {
		kbr_partition_abort_older(part, append.verdicts->batch.producer_id,
					  append.verdicts->batch.producer_epoch);
		err = kbr_partition_append_any(part, p, &append);
		if (err == -EOWNERDEAD)
			err = -ENOLINK;
	}
	if (unlikely(err == -ENOSPC) && kbr_topic_gone(topic))
		err = -ENODEV;
	/* A mirror or a restore only copies records that their source has kept for so long. */
	if (!err && !append.duplicate && !append.mirror)
		kbr_partition_count_expired(topic, &append);
out:
	if (append.batches > 1)
		kvfree(append.verdicts);
	return err;
}

static int kbr_partition_check_room_fn(void *arg)
{
	const struct kbr_partition_call *call = arg;
	struct kbr_partition *part = call->part;
	const struct kbr_produce *p = call->p;
	struct kbr_broker *broker = part->topic->broker;
	int idx = srcu_read_lock(&broker->io);
	int err = kbr_partition_is_read_only(part->topic, p) ? -EROFS : kbr_partition_writable(part);

	err = err ?: kbr_log_check_room(&part->log, p->buf, p->len);
	if (unlikely(err == -ENOSPC || err == -EIO) && part->replicas)
		WRITE_ONCE(part->replicas->no_room_for, p->len);
	srcu_read_unlock(&broker->io, idx);
	return err == -EREMOTE ? 0 : err;
}

int kbr_partition_check_room(struct kbr_partition *part, const void *buf, size_t len)
{
	struct kbr_produce p = { .buf = (void *)buf, .len = len };
	struct kbr_broker *broker = part->topic->broker;
	int idx = srcu_read_lock(&broker->io);
	u64 total, avail;
	/* Usually the disk has plenty of space, which statfs shows without the log's lock. */
	bool plenty = !kbr_partition_is_read_only(part->topic, &p) && !kbr_partition_writable(part) &&
		      !kbr_dir_stat_space(broker->dir, &total, &avail) && avail >= len + KBR_PARTITION_PLENTY;

	srcu_read_unlock(&broker->io, idx);
	if (plenty)
		return 0;
	return kbr_call_unlimited(kbr_partition_check_room_fn, &(struct kbr_partition_call) { part, &p });
}

bool kbr_partition_lost(const struct kbr_partition *part, s64 offset, u32 failures)
{
	/* Pairs with the release in kbr_partition_sync_failed(). */
	u32 now = smp_load_acquire(&part->sync_failures);

	if (likely(now == failures))
		return false;
	/* The record survived if only one sync has failed since, and the record was durable before that sync. */
	return now != failures + 1 || offset >= READ_ONCE(part->failed_from);
}

/*
 * kbr_partition_fate() for a topic that is deleted or whose broker is stopping. The stop syncs the logs, and without
 * other replicas that sync commits the record at @offset. The writer waits for that sync, because after an error it
 * would write a duplicate. Writers of internal topics do not wait, because the stop waits for some of them.
 */
static int kbr_partition_last_fate(const struct kbr_partition *part, s64 offset, u32 failures)
{
	bool leads, synced;

	if (READ_ONCE(part->topic->state) >= KBR_TOPIC_DELETING || part->topic->internal ||
	    kbr_partition_has_followers(part))
		return -ENODEV;
	/* Pairs with the release in kbr_stop_end_waits(), which follows the last sync. */
	leads = kbr_partition_state(part) == KBR_PARTITION_LEADER;
	synced = kbr_log_synced(&part->log) > offset;
	if (kbr_partition_lost(part, offset, failures))
		return -EIO;
	if (synced)
		return 1;
	/* Wait for the last sync. After it, an unsynced record is an error, though the next start may still find it. */
	return leads ? 0 : -EIO;
}

/*
 * Return 1 if the record at @offset is committed, 0 if it is still pending, or an error.
 * @committed: the offset below which this waiter considers records committed
 */
static int kbr_partition_fate(const struct kbr_partition *part, s64 offset, u32 failures,
			      s64 committed)
{
	/* A waiter that wakes late may find that the leadership has ended and its records are truncated. */
	if (unlikely(kbr_partition_lost(part, offset, failures)))
		return kbr_partition_stopped(part);
	if (committed > offset)
		return 1;
	if (unlikely(kbr_topic_gone(part->topic)))
		return kbr_partition_last_fate(part, offset, failures);
	if (likely(kbr_partition_state(part) == KBR_PARTITION_LEADER))
		return 0;
	return kbr_partition_stopped(part);
}

int kbr_partition_acked(const struct kbr_partition *part, s64 offset, u32 failures)
{
	return kbr_partition_fate(part, offset, failures, kbr_partition_hw(part));
}

int kbr_partition_durable(const struct kbr_partition *part, s64 offset, u32 failures)
{
	/*
	 * Without followers the sync commits the record, and the writer's next read must find it.
	 * A former leader may have to truncate any record that is not committed.
	 */
	if (!kbr_partition_has_followers(part) || kbr_partition_state(part) != KBR_PARTITION_LEADER)
		return kbr_partition_acked(part, offset, failures);
	return kbr_partition_fate(part, offset, failures, kbr_log_synced(&part->log));
}

static int kbr_partition_wait_result(long left, int fate)
{
	if (fate)
		return min(fate, 0);
	return left < 0 ? -EINTR : -ETIMEDOUT;
}

int kbr_partition_wait_acks(struct kbr_partition *part, s64 offset, u32 failures, s64 timeout_ms)
{
	int fate = 0;
	long left;

	left = wait_event_killable_timeout(part->wait,
					   (fate = kbr_partition_acked(part, offset, failures)),
					   msecs_to_jiffies(min_t(s64, timeout_ms, INT_MAX)));
	return kbr_partition_wait_result(left, fate);
}

int kbr_partition_sync(struct kbr_partition *part, s64 end, u32 failures)
{
	struct kbr_broker *broker = part->topic->broker;
	int fate = kbr_partition_fate(part, end - 1, failures, kbr_log_synced(&part->log));
	long left;
	int idx;

	if (fate)
		return min(fate, 0);
	idx = srcu_read_lock(&broker->io);
	if (!kbr_partition_writable(part))
		kbr_log_request_sync(&part->log, 1);
	srcu_read_unlock(&broker->io, idx);
	left = wait_event_killable_timeout(part->wait,
					   (fate = kbr_partition_fate(part, end - 1, failures,
								      kbr_log_synced(&part->log))),
					   msecs_to_jiffies(min_t(s64, INT_MAX,
								  READ_ONCE(part->topic->config.delivery_timeout_ms))));
	return kbr_partition_wait_result(left, fate);
}

s64 kbr_partition_stable_slow(struct kbr_partition *part, s64 hw)
{
	struct kbr_broker *broker = part->topic->broker;
	int idx = srcu_read_lock(&broker->io);

	if (kbr_partition_opened(part))
		hw = kbr_log_stable(&part->log, hw);
	srcu_read_unlock(&broker->io, idx);
	return hw;
}

/* kbr_log_read() for records that are only in remote storage */
static ssize_t kbr_partition_read_remote(struct kbr_partition *part, struct kbr_log_pos *pos,
					 struct iov_iter *to, size_t *room)
{
	size_t max = iov_iter_count(to);
	struct kbr_log_slice slice;
	ssize_t ret;

	ret = kbr_tier_map(part, pos->offset, max, &slice);
	if (ret < 0)
		return ret == -EINPROGRESS ? 0 : ret;
	if (slice.len > max) {
		if (room)
			*room = slice.len;
		ret = -EMSGSIZE;
	} else {
		iov_iter_truncate(to, slice.len);
		ret = kbr_file_read_iter(slice.file, to, slice.pos);
		iov_iter_reexpand(to, max - ret);
		if (ret == slice.len)
			*pos = slice.next_pos;
		else
			ret = -EFAULT;
	}
	kbr_log_unmap(&slice);
	return ret;
}

/* Make one attempt to read. The caller is in an I/O section (kbr_broker.io). */
static ssize_t kbr_partition_read_once(struct kbr_partition *part, struct kbr_log_pos *pos,
				       struct iov_iter *to, size_t *room,
				       struct kbr_log_committed *committed)
{
	s64 limit = kbr_partition_hw(part);
	s64 damaged = READ_ONCE(part->damaged);
	ssize_t ret;

	if (unlikely(kbr_topic_gone(part->topic)))
		return -ENODATA;
	if (unlikely(!kbr_partition_opened(part)))
		return kbr_partition_stopped(part);
	if (committed)
		limit = kbr_log_stable(&part->log, limit);
	if (unlikely(damaged >= 0)) {
		if (pos->offset >= damaged)
			return -EBADMSG;
		limit = min(limit, damaged);
	}
	if (unlikely(pos->offset > limit)) {
		/*
		 * A position beyond a leader's log end means that a failed sync discarded records of an async topic:
		 * continue at the end. On a follower the position stays, because the leader has those records.
		 */
		s64 end = kbr_log_end(&part->log);

		if (pos->offset > end && kbr_replica_leads(part)) {
			pos->offset = end;
			pos->hint = false;
		}
		return 0;
	}
	ret = kbr_log_read(&part->log, pos, limit, to, room, committed);
	if (unlikely(ret == -ERANGE) && kbr_log_is_remote(&part->log, pos->offset))
		return kbr_partition_read_remote(part, pos, to, room);
	if (unlikely(ret == -EBADMSG || ret == -ENOENT))
		WRITE_ONCE(part->suspect, pos->offset);
	return ret;
}

/*
 * Fault in the user's buffer for another attempt, outside the I/O section. At most @window bytes are faulted in, since
 * a program may offer far more than the read needs. Return 0, or an error if a retry is useless.
 */
static int kbr_partition_fault_in(struct iov_iter *to, size_t *window, bool *hole)
{
	size_t want = min(*window, iov_iter_count(to)), left;

	/* The last attempt already had all memory up to an unmapped page, and that was not enough. */
	if (*hole)
		return -EFAULT;
	if (fatal_signal_pending(current))
		return -EINTR;
	cond_resched();
	left = fault_in_iov_iter_writeable(to, want);
	if (left == want)
		return -EFAULT;
	*hole = left;
	if (*window < iov_iter_count(to))
		*window *= 4;
	return 0;
}

ssize_t kbr_partition_read_committed(struct kbr_partition *part, struct kbr_log_pos *pos,
				     struct iov_iter *to, size_t *room,
				     struct kbr_log_committed *committed)
{
	struct kbr_broker *broker = part->topic->broker;
	size_t window = KBR_PARTITION_WINDOW;
	bool user = user_backed_iter(to);
	struct iov_iter before = *to;
	bool hole = false;
	ssize_t ret;
	int idx, err;

	for (;;) {
		idx = srcu_read_lock(&broker->io);
		/*
		 * A fault of user memory may last as long as its owner likes
		 * (userfaultfd, FUSE); deleting the topic must not wait for it.
		 */
		if (user)
			pagefault_disable();
		ret = kbr_partition_read_once(part, pos, to, room, committed);
		if (user)
			pagefault_enable();
		srcu_read_unlock(&broker->io, idx);
		if (likely(ret != -EFAULT) || !user)
			return ret;
		*to = before;
		err = kbr_partition_fault_in(to, &window, &hole);
		if (err)
			return err;
	}
}

ssize_t kbr_partition_read(struct kbr_partition *part, struct kbr_log_pos *pos,
			   struct iov_iter *to, size_t *room)
{
	return kbr_partition_read_committed(part, pos, to, room, NULL);
}

/* Return 0 if the log of @part may be accessed. The caller is in an I/O section (kbr_broker.io). */
static int kbr_partition_readable(const struct kbr_partition *part)
{
	if (kbr_topic_gone(part->topic))
		return -ENODATA;
	return kbr_partition_opened(part) ? 0 : kbr_partition_stopped(part);
}

/* Read the log start, high watermark and last stable offset into @bounds. The caller holds the SRCU lock broker->io. */
static int kbr_partition_bound(struct kbr_partition *part, struct kbr_partition_bounds *bounds)
{
	int err = kbr_partition_readable(part);

	if (err)
		return err;
	bounds->start = kbr_log_floor(&part->log);
	bounds->mark = kbr_log_start_mark(&part->log);
	bounds->hw = kbr_partition_hw(part);
	bounds->stable = kbr_log_stable(&part->log, bounds->hw);
	return 0;
}

int kbr_partition_get_bounds(struct kbr_partition *part, struct kbr_partition_bounds *bounds)
{
	struct kbr_broker *broker = part->topic->broker;
	int idx = srcu_read_lock(&broker->io);
	int err = kbr_partition_bound(part, bounds);

	srcu_read_unlock(&broker->io, idx);
	return err;
}

/* The offset up to which a fetch may read: high watermark, last stable offset or log end */
enum kbr_partition_limit { KBR_LIMIT_HW, KBR_LIMIT_STABLE, KBR_LIMIT_END };

static int kbr_partition_map_below(struct kbr_partition *part, struct kbr_log_pos *pos, size_t max,
				   struct kbr_log_slice *slice,
				   struct kbr_partition_bounds *bounds,
				   enum kbr_partition_limit whose)
{
	struct kbr_broker *broker = part->topic->broker;
	s64 limit, damaged = READ_ONCE(part->damaged);
	int idx = srcu_read_lock(&broker->io);
	int ret;

	ret = kbr_partition_bound(part, bounds);
	if (ret)
		goto out;
	limit = whose == KBR_LIMIT_HW ? bounds->hw :
		whose == KBR_LIMIT_STABLE ? bounds->stable : kbr_log_end(&part->log);
	if (unlikely(damaged >= 0)) {
		if (pos->offset >= damaged) {
			ret = -EBADMSG;
			goto out;
		}
		limit = min(limit, damaged);
	}
	ret = kbr_log_map(&part->log, pos, limit, max, slice);
	if (unlikely(ret == -EBADMSG || ret == -ENOENT))
		WRITE_ONCE(part->suspect, pos->offset);
	/* Followers copy only the local records. */
	if (unlikely(ret == -ERANGE) && whose != KBR_LIMIT_END &&
	    kbr_log_is_remote(&part->log, pos->offset))
		ret = kbr_tier_map(part, pos->offset, max, slice);
out:
	srcu_read_unlock(&broker->io, idx);
	return unlikely(ret == -ETXTBSY) ? -EIO : ret;
}

int kbr_partition_map(struct kbr_partition *part, struct kbr_log_pos *pos, size_t max,
		      struct kbr_log_slice *slice, struct kbr_partition_bounds *bounds)
{
	return kbr_partition_map_below(part, pos, max, slice, bounds, KBR_LIMIT_HW);
}

int kbr_partition_map_committed(struct kbr_partition *part, struct kbr_log_pos *pos, size_t max,
				struct kbr_log_slice *slice, struct kbr_partition_bounds *bounds)
{
	return kbr_partition_map_below(part, pos, max, slice, bounds, KBR_LIMIT_STABLE);
}

int kbr_partition_map_replica(struct kbr_partition *part, struct kbr_log_pos *pos, size_t max,
			      struct kbr_log_slice *slice, struct kbr_partition_bounds *bounds)
{
	return kbr_partition_map_below(part, pos, max, slice, bounds, KBR_LIMIT_END);
}

s32 kbr_partition_leader_epoch(const struct kbr_partition *part)
{
	return unlikely(part->replicas) ? READ_ONCE(part->replicas->state.leader_epoch) :
					  READ_ONCE(part->log.epoch);
}

int kbr_partition_check_epoch(struct kbr_partition *part, s32 epoch)
{
	struct kbr_broker *broker = part->topic->broker;
	int err, idx;
	s32 now;

	if (epoch < 0)
		return 0;
	idx = srcu_read_lock(&broker->io);
	err = kbr_partition_readable(part);
	now = kbr_partition_leader_epoch(part);
	srcu_read_unlock(&broker->io, idx);
	if (err)
		return err == -ENODATA ? err : 0;	/* the caller's next step reports it */
	if (epoch == now)
		return 0;
	return epoch < now ? -ESTALE : -ESRCH;
}

int kbr_partition_epoch_end(struct kbr_partition *part, s32 epoch, s32 *found, s64 *end)
{
	struct kbr_broker *broker = part->topic->broker;
	int idx = srcu_read_lock(&broker->io);
	int err = kbr_partition_readable(part);

	if (!err)
		kbr_log_epoch_end(&part->log, epoch, found, end);
	srcu_read_unlock(&broker->io, idx);
	return err;
}

s32 kbr_partition_epoch_at(struct kbr_partition *part, s64 offset)
{
	struct kbr_broker *broker = part->topic->broker;
	int idx = srcu_read_lock(&broker->io);
	s32 epoch = -1;

	if (!kbr_partition_readable(part))
		epoch = kbr_log_epoch_at(&part->log, offset);
	srcu_read_unlock(&broker->io, idx);
	return epoch;
}

int kbr_partition_find_local_time(struct kbr_partition *part, s64 timestamp, s64 *offset,
				  s64 *found)
{
	struct kbr_broker *broker = part->topic->broker;
	struct kbr_log_time_search search = {
		.timestamp = timestamp,
		.limit = kbr_partition_hw(part),
		.offset = -1,
		.found = -1,
	};
	int idx, ret;

	/* Leave the SRCU section after each step, because a step may wait for the disk. */
	do {
		idx = srcu_read_lock(&broker->io);
		ret = kbr_partition_readable(part) ?: kbr_log_search_time(&part->log, &search);
		srcu_read_unlock(&broker->io, idx);
	} while (ret > 0);
	*offset = search.offset;
	*found = search.found;
	return ret;
}

int kbr_partition_find_time(struct kbr_partition *part, s64 timestamp, s64 *offset, s64 *found)
{
	s64 start;
	int err;

	/* Search again if local retention has removed records from the disk meanwhile. */
	do {
		start = kbr_log_start(&part->log);
		*offset = -1;
		*found = -1;
		err = !kbr_log_is_remote(&part->log, start - 1) ? 0 :
		      kbr_tier_find_time(part, max(timestamp, 0LL), start, offset, found);
		/* KBROKER_TIER_NEWEST also finds older records. */
		if (err || (*offset >= 0 && *found >= timestamp))
			return err;
		err = kbr_partition_find_local_time(part, timestamp, offset, found);
	} while (!err && kbr_log_is_remote(&part->log, start));
	return err;
}

static bool kbr_search_is_over(struct kbr_partition *part, s64 timestamp)
{
	return kbr_topic_gone(part->topic) || !kbr_tier_is_busy(part, KBROKER_TIER_TIME, timestamp);
}

int kbr_partition_await_time(struct kbr_partition *part, s64 timestamp, s64 *offset, s64 *found,
			     s64 timeout_ms)
{
	unsigned long until = jiffies + msecs_to_jiffies(timeout_ms);
	s64 key = max(timestamp, 0LL);
	long left;
	int err;

	while ((err = kbr_partition_find_time(part, timestamp, offset, found)) == -EINPROGRESS) {
		left = until - jiffies;
		if (left <= 0)
			return -ETIMEDOUT;
		left = wait_event_interruptible_timeout(part->wait, kbr_search_is_over(part, key),
							left);
		if (left < 0)
			return -EINTR;
	}
	return err;
}

int kbr_partition_find_latest_time(struct kbr_partition *part, s64 *offset, s64 *found)
{
	struct kbr_broker *broker = part->topic->broker;
	s64 at = 0, max = -1, start, newest;
	int idx, ret;

	*offset = -1;
	*found = -1;
	do {
		idx = srcu_read_lock(&broker->io);
		ret = kbr_partition_readable(part) ?:
		      kbr_log_search_max_timestamp(&part->log, &at, &max);
		srcu_read_unlock(&broker->io, idx);
	} while (ret > 0);
	/* Ask the store second, so that it covers the records that have just left the disk. */
	start = kbr_log_start(&part->log);
	newest = READ_ONCE(part->log.tier.newest.newest_ms);
	if (!ret && kbr_log_is_remote(&part->log, start - 1) &&
	    (READ_ONCE(part->log.tier.newest.end) <= start ? newest >= max : newest > max))
		ret = kbr_tier_find_time(part, KBROKER_TIER_NEWEST, start, offset, found);
	if (ret || max <= *found)
		return ret;
	ret = kbr_partition_find_local_time(part, max, offset, found);
	return !ret && *offset < 0 ? -EINPROGRESS : ret;
}

int kbr_partition_producers(struct kbr_partition *part, void **buf, size_t *len)
{
	struct kbr_broker *broker = part->topic->broker;
	int idx = srcu_read_lock(&broker->io);
	int err = kbr_partition_readable(part) ?: kbr_log_producers(&part->log, buf, len);

	srcu_read_unlock(&broker->io, idx);
	return err;
}

int kbr_partition_history(struct kbr_partition *part, void **buf, size_t *len)
{
	struct kbr_broker *broker = part->topic->broker;
	int idx = srcu_read_lock(&broker->io);
	int err = kbr_partition_opened(part) ? kbr_log_history_get(&part->log, buf, len) : -EIO;

	srcu_read_unlock(&broker->io, idx);
	return err;
}

s64 kbr_partition_newest_ms(struct kbr_partition *part)
{
	struct kbr_broker *broker = part->topic->broker;
	struct kbr_log_stats stats = { .max_timestamp = -1 };
	int idx = srcu_read_lock(&broker->io);

	if (!kbr_topic_gone(part->topic) && kbr_partition_opened(part))
		kbr_log_get_stats(&part->log, &stats);
	srcu_read_unlock(&broker->io, idx);
	return stats.max_timestamp;
}

void kbr_partition_describe(struct kbr_partition *part, struct kbr_partition_info *info)
{
	struct kbr_broker *broker = part->topic->broker;
	struct kbr_log_lag lag = { .timestamp = -1 };
	int idx;

	memset(info, 0, sizeof(*info));
	idx = srcu_read_lock(&broker->io);
	info->state = kbr_partition_state(part);
	info->error = READ_ONCE(part->error);
	info->damaged = READ_ONCE(part->damaged);
	info->leader_epoch = kbr_partition_leader_epoch(part);
	info->log_start = kbr_log_floor(&part->log);
	if (info->damaged < 0 && READ_ONCE(part->flawed) >= kbr_log_start(&part->log))
		info->damaged = READ_ONCE(part->flawed);
	info->hw = kbr_partition_hw(part);
	info->log_end = kbr_log_end(&part->log);
	info->synced = kbr_log_synced(&part->log);
	info->stable = info->hw;
	info->txn.first = -1;
	if (!kbr_topic_gone(part->topic) && kbr_partition_opened(part)) {
		info->stable = kbr_log_stable(&part->log, info->hw);
		kbr_txn_open_oldest(&part->log.txns, &info->txn);
		kbr_log_get_stats(&part->log, &info->stats);
		kbr_log_get_lag(&part->log, info->log_start, &lag);
	}
	info->oldest_ms = kbr_log_remote_time(&part->log, info->log_start, lag.timestamp);
	srcu_read_unlock(&broker->io, idx);
}
