// SPDX-License-Identifier: GPL-2.0-only
/*
 * Writes to a partition, for every front end: validates batches, appends them, and requests their
 * sync. Access was checked when the device or the connection was opened.
 */
#include <linux/kbroker_netlink.h>
#include <linux/mm.h>
#include <linux/sched/signal.h>
#include <linux/slab.h>
#include <linux/srcu.h>

#include "base/clock.h"
#include "base/offload.h"
#include "broker/disk_reserve.h"
#include "broker/partition_internal.h"
#include "broker/partition_txn.h"
#include "broker/partition_write.h"
#include "broker/replica_proof.h"

/* With this many bytes free on the disk, kbr_partition_check_room() skips its exact test. */
#define KBR_PARTITION_PLENTY	(8u << 20)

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
	append->syncs = !async && p->acks == KBR_ACKS_ALL && !p->lazy &&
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

/* The end of a transaction must pass, or the group that holds the topic could not read on. */
static bool kbr_partition_is_held(const struct kbr_partition *part, const struct kbr_produce *p)
{
	return READ_ONCE(part->topic->hold.state) == KBROKER_HOLD_STATE_REFUSING && !p->marker &&
	       kbr_partition_state(part) == KBR_PARTITION_LEADER;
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
	if (unlikely(kbr_partition_is_held(part, p)))
		return -ENOSPC;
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
	if (kbr_partition_is_held(part, &p))
		return -ENOSPC;
	if (plenty)
		return 0;
	return kbr_call_unlimited(kbr_partition_check_room_fn, &(struct kbr_partition_call) { part, &p });
}
