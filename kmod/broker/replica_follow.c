// SPDX-License-Identifier: GPL-2.0-only
/*
 * A follower's side of replication: it appends what it fetched, or cuts its log where the
 * leader's differs; see replica.h.
 *
 * A follower trusts its leader no more than a client: each batch is checked, its offsets
 * must follow the log, and its leader epoch must not be above the one that was
 * fetched in (KAFKA-18723).
 */
#define pr_fmt(fmt) "kbroker: " fmt

#include <linux/mm.h>
#include <linux/printk.h>
#include <linux/ratelimit.h>
#include <linux/srcu.h>

#include "base/clock.h"
#include "base/kunit.h"
#include "broker/broker_checkpoint.h"
#include "broker/disk_reserve.h"
#include "broker/replica.h"
#include "broker/replica_clean.h"
#include "broker/replica_follow.h"
#include "broker/trash.h"

/* Is the follower still what it was when it fetched? Inside an I/O section. */
static int kbr_replica_check_follower(const struct kbr_partition *part, s32 leader_epoch)
{
	const struct kbr_replicas *reps = part->replicas;

	if (kbr_topic_gone(part->topic))
		return -ENODATA;
	if (READ_ONCE(reps->role) != KBROKER_REPLICA_ROLE_FOLLOWER ||
	    READ_ONCE(reps->state.leader_epoch) != leader_epoch)
		return -ESTALE;
	return kbr_partition_state(part) == KBR_PARTITION_FOLLOWER && kbr_partition_opened(part) ? 0 : -EIO;
}

int kbr_replica_get_position(struct kbr_partition *part, struct kbr_replica_position *position)
{
	struct kbr_broker *broker = part->topic->broker;
	struct kbr_replicas *reps = part->replicas;
	int idx = srcu_read_lock(&broker->io);
	int err;

	spin_lock(&reps->lock);
	position->leader = reps->state.leader;
	position->leader_epoch = reps->state.leader_epoch;
	position->partition_epoch = READ_ONCE(reps->no_room_for) ? KBR_REPLICA_NO_ROOM :
								   reps->state.partition_epoch;
	err = reps->role == KBROKER_REPLICA_ROLE_FOLLOWER ? 0 : -EREMOTE;
	spin_unlock(&reps->lock);
	if (!err)
		err = kbr_replica_check_follower(part, position->leader_epoch);
	if (!err) {
		/* synced first: it is never above the end */
		position->synced = kbr_log_synced(&part->log);
		position->start = kbr_log_start(&part->log);
		position->end = kbr_log_end(&part->log);
		position->last_epoch = position->end > position->start ?
				       kbr_log_epoch_at(&part->log, position->end - 1) : -1;
		position->cleaned = kbr_replica_cleaned(part);
	}
	srcu_read_unlock(&broker->io, idx);
	return err == -ESTALE ? -EREMOTE : err;
}
KBR_EXPORT_IF_KUNIT(kbr_replica_get_position);

/* The high watermark of the leader, as far as this log goes. */
static void kbr_replica_follow_hw(struct kbr_partition *part, s64 hw)
{
	kbr_partition_follow_hw(part, min(hw, kbr_log_end(&part->log)));
}

/* Check the batch at @buf, which @end bytes follow; its size, 0 if it is cut off, or an error. */
static int kbr_replica_check_batch(void *buf, size_t len, s64 next, s32 leader_epoch,
				   struct kbr_batch_verdict *verdict)
{
	struct kbr_batch *batch = &verdict->batch;
	int err;

	if (len < KBR_BATCH_HEADER_LEN)
		return 0;
	err = kbr_batch_decode(batch, buf, len);
	if (err)
		return err;
	if (batch->size > len)
		return 0;
	if (batch->base_offset < next || batch->leader_epoch > leader_epoch ||
	    batch->leader_epoch < 0)
		return -EBADMSG;
	err = kbr_batch_check_crc(buf, batch->size);
	if (err)
		return err;
	verdict->fault = KBR_FAULT_NONE;
	verdict->record = -1;
	verdict->max_timestamp = batch->max_timestamp;
	verdict->max_timestamp_delta = batch->last_offset_delta;
	return batch->size;
}

/* ---- cuts ---- */

/**
 * struct kbr_replica_cut - how to truncate a log that differs from the leader's
 * @anew: delete the whole log and restart it at @to; otherwise truncate it to @to
 * @to: offset
 */
struct kbr_replica_cut {
	bool anew;
	s64 to;
};

/*
 * Before a log is truncated or restarted, the checkpoint files must not promise more than will be
 * left. Otherwise a start after a crash would take the missing records for damage. In a gap that
 * compaction has left, less is left than @cut says, which is then corrected.
 */
static void kbr_replica_limit_cut(struct kbr_partition *part, struct kbr_replica_cut *cut)
{
	WRITE_ONCE(part->log.start_min, cut->anew ? cut->to : 0);
	/* Until it is known where a batch ends: a recovery point in a gap looks like damage. */
	kbr_log_limit_checkpoint(&part->log, 0);
	if (!cut->anew && !kbr_log_find_cut(&part->log, &cut->to))
		kbr_log_limit_checkpoint(&part->log, cut->to);
}

static void kbr_replica_unlimit(struct kbr_partition *part)
{
	WRITE_ONCE(part->log.start_min, 0);
	kbr_log_limit_checkpoint(&part->log, S64_MAX);
}

static int kbr_replica_cut(struct kbr_partition *part, struct kbr_replica_cut *cut)
{
	struct kbr_log *log = &part->log;
	int err;

	kbr_replica_limit_cut(part, cut);
	err = kbr_broker_save_cut(part->topic->broker, log);
	if (err == -ENOSPC && kbr_reserve_spend(part->topic->broker))
		err = kbr_broker_save_cut(part->topic->broker, log);
	if (!err) {
		kbr_partition_cutting(part, cut->anew ? min(cut->to, kbr_log_start(log)) : cut->to);
		err = cut->anew ? kbr_log_restart(log, cut->to) : kbr_log_truncate(log, cut->to);
	}
	kbr_replica_unlimit(part);
	/* A cut that failed has stopped the log: the sync, which fails, begins the repair. */
	if (unlikely(READ_ONCE(log->stopped)))
		kbr_log_request_sync(log, 0);
	return err;
}

/* Delete the whole log and restart it at @start. The checkpoint files are written first. */
static int kbr_replica_begin_anew(struct kbr_partition *part, s64 start)
{
	struct kbr_replica_cut cut = { .anew = true, .to = start };
	int err = kbr_replica_cut(part, &cut);

	/* Upkeep removes the files then, and the next try has room. */
	if (err == -ENOSPC)
		kbr_log_set_start(&part->log, min(start, kbr_partition_hw(part)));
	/* What the leader has deleted was committed. If the disk refused, the old log is still there. */
	kbr_replica_follow_hw(part, err ? kbr_log_start(&part->log) : start);
	return err;
}

/* Cuts after which a log that still ends within a transaction is copied as a whole */
#define KBR_REPLICA_REWINDS	8

/*
 * May the leader's compaction have removed, at @batch or before it, the marker of a transaction that
 * this log has from another leader? See replica_clean.h. @end: where the batch before ends.
 */
static bool kbr_replica_may_miss_marker(struct kbr_partition *part, const struct kbr_batch *batch, s64 end)
{
	if (likely(batch->base_offset == end && (batch->records_count || !(batch->attributes & KBR_BATCH_CONTROL))))
		return false;
	return kbr_txn_open_first(&part->log.txns) < part->replicas->inherited;
}

/* Cut the log where no transaction is open. Each cut may open those whose markers it removes. */
static int kbr_replica_rewind(struct kbr_partition *part)
{
	s64 start = kbr_log_start(&part->log);
	struct kbr_replica_cut cut = { .anew = false };
	unsigned int cuts = 0;
	int err = 0;

	while (!err && (cut.to = kbr_txn_open_first(&part->log.txns)) != S64_MAX) {
		if (cut.to <= start || cuts++ == KBR_REPLICA_REWINDS) {
			err = kbr_replica_begin_anew(part, start);
			break;
		}
		err = kbr_replica_cut(part, &cut);
	}
	if (!err)
		pr_info_ratelimited("%s: %s-%u: the leader may have compacted the end of an open transaction; copying the log again from offset %lld\n",
				    part->topic->broker->name, part->topic->name, part->index,
				    kbr_log_end(&part->log));
	return err;
}

/* One append for all of them keeps the lock for too long, one for each costs too much. */
#define KBR_REPLICA_APPEND_BATCHES	64

/*
 * The leader's log may begin in the middle of a batch, where records before it
 * were deleted: the first one of an empty log begins before that, too.
 */
static int kbr_replica_begin_before(struct kbr_partition *part, void *buf, size_t len,
				    s32 leader_epoch, struct kbr_batch_verdict *verdict)
{
	const struct kbr_batch *batch = &verdict->batch;
	s64 end = kbr_log_end(&part->log);

	if (kbr_log_start(&part->log) != end ||
	    kbr_replica_check_batch(buf, len, 0, leader_epoch, verdict) <= 0 ||
	    batch->base_offset >= end || kbr_batch_last_offset(batch) < end)
		return 0;
	return kbr_replica_begin_anew(part, batch->base_offset);
}

/* @end: of the log, as far as this goes: what a repair cuts off meanwhile is to be fetched again. */
static int kbr_replica_append_some(struct kbr_partition *part, void *buf, size_t len,
				   s32 leader_epoch, struct kbr_batch_verdict *verdicts,
				   s64 *end, size_t *used)
{
	struct kbr_append append = {
		.buf = buf,
		.verdicts = verdicts,
		.as_follower = true,
		.syncs = !READ_ONCE(part->topic->config.flush_async),
		.follows = *end,
		.now_ms = kbr_clock_now_ms(),
	};
	bool markers = false;
	int size, err;

	part->replicas->inherited = min(part->replicas->inherited, *end);
	while (append.batches < KBR_REPLICA_APPEND_BATCHES && append.len < len) {
		struct kbr_batch_verdict *verdict = &verdicts[append.batches];

		size = kbr_replica_check_batch(buf + append.len, len - append.len, *end,
					       leader_epoch, verdict);
		if (size < 0)
			return size;
		if (!size)
			break;
		if (append.len && append.len + size > KBR_BATCH_BYTES_MAX)
			break;
		/* They go into one segment, and a compacted log has large gaps. */
		if (append.len && kbr_batch_last_offset(&verdict->batch) - append.follows > S32_MAX)
			break;
		if (kbr_replica_may_miss_marker(part, &verdict->batch, *end)) {
			/* The batches before it may end the transaction. */
			if (append.len)
				break;
			return kbr_replica_rewind(part) ?: -EAGAIN;
		}
		markers |= verdict->batch.attributes & KBR_BATCH_CONTROL;
		append.len += size;
		append.batches++;
		*end = kbr_batch_last_offset(&verdict->batch) + 1;
	}
	*used = append.len;
	if (!append.batches)
		return 0;
	err = kbr_log_append(&part->log, &append, false);
	/* Its coordinator forgets a transaction that has ended, so nobody would write a lost marker again. */
	if (unlikely(markers) && !err)
		kbr_log_request_sync(&part->log, 0);
	if (unlikely(err == -ENOSPC))
		WRITE_ONCE(part->replicas->no_room_for, append.len);
	return err;
}

int kbr_replica_append(struct kbr_partition *part, void *buf, size_t len, s32 leader_epoch,
		       s64 hw, s64 start)
{
	struct kbr_broker *broker = part->topic->broker;
	struct kbr_batch_verdict *verdicts = NULL;
	size_t used = 0, at = 0;
	s64 deleted, before, end = 0;
	int idx, err = 0;

	if (len) {
		verdicts = kvmalloc_array(KBR_REPLICA_APPEND_BATCHES, sizeof(*verdicts), GFP_KERNEL);
		if (!verdicts)
			return -ENOMEM;
	}
	idx = srcu_read_lock(&broker->io);
	/* what was deleted was committed, also if the log has to begin before that */
	deleted = kbr_log_start(&part->log);
	before = kbr_log_end(&part->log);
	do {
		/* looked at for each part: a change of the role stops the rest (M1) */
		err = kbr_replica_check_follower(part, leader_epoch);
		if (!err && len && !at)
			err = kbr_replica_begin_before(part, buf, len, leader_epoch, verdicts);
		if (!at)
			end = kbr_log_end(&part->log);
		if (!err && len)
			err = kbr_replica_append_some(part, buf + at, len - at, leader_epoch,
						      verdicts, &end, &used);
		at += used;
	} while (!err && used && at < len);
	if (at)
		kbr_partition_want_sync(part, KBR_ACKS_ALL, READ_ONCE(part->topic->config.flush_async));
	/* A follower that catches up may replace a replica that has had these records on disk for long. */
	if (at && before < hw)
		kbr_log_request_sync(&part->log, 0);
	/* What the leader has deleted may be what makes room here. */
	if (!err || err == -ENOSPC) {
		kbr_replica_follow_hw(part, max(hw, deleted));
		/* Forget transactions that have ended. */
		kbr_partition_stable(part);
		/* what the leader has dropped is dropped here, too, as far as it is committed */
		start = min(max(start, deleted), kbr_partition_hw(part));
		if (start > kbr_log_start(&part->log)) {
			err = kbr_log_set_start(&part->log, start) ?: err;
			kbr_partition_wake(part);
			atomic_set(&broker->checkpoints_due, 1);
		}
	}
	srcu_read_unlock(&broker->io, idx);
	kvfree(verdicts);
	return err;
}
KBR_EXPORT_IF_KUNIT(kbr_replica_append);

/* Where the own largest epoch up to @epoch ends. */
static s64 kbr_replica_own_end(struct kbr_partition *part, s32 epoch)
{
	s32 found;
	s64 end;

	/* of a later epoch nothing is here: then there is nothing to cut */
	if (epoch >= kbr_log_last_epoch(&part->log))
		return kbr_log_end(&part->log);
	kbr_log_epoch_end(&part->log, epoch, &found, &end);
	if (found > epoch || end < 0)
		return kbr_log_start(&part->log);	/* it has nothing that old */
	return end;
}

/* Find where to truncate by leader epochs alone, never by the high watermark (M4). */
static struct kbr_replica_cut kbr_replica_find_cut(struct kbr_partition *part,
						   const struct kbr_replica_diverging *diverging)
{
	s64 to = min(kbr_replica_own_end(part, diverging->epoch), max(diverging->end, 0LL));
	s64 start = kbr_log_start(&part->log);

	/*
	 * What it knows of epochs ends at its log start: below that nobody can tell
	 * what differs, and nobody has to, since it was deleted.
	 */
	if (to <= diverging->start && start < diverging->start)
		return (struct kbr_replica_cut) { .anew = true, .to = diverging->start };
	/* It ends before this one begins, which has nothing of it then: all is copied. */
	if (to < start)
		return (struct kbr_replica_cut) { .anew = true, .to = max(diverging->start, 0LL) };
	return (struct kbr_replica_cut) { .to = to };
}

/*
 * The leader lacks the records from @from on. Keep a copy if they may have been committed. After a
 * crash the high watermark is an old one, so that also holds for all from before an unclean election.
 */
static int kbr_replica_set_aside(struct kbr_partition *part, s64 from)
{
	const char *broker = part->topic->broker->name, *topic = part->topic->name;
	struct kbr_replicas *reps = part->replicas;
	s64 last = kbr_log_end(&part->log) - 1;
	int ret;

	if (from > last || from >= reps->set_aside ||
	    (from >= kbr_partition_hw(part) &&
	     max(kbr_log_epoch_at(&part->log, from), 0) >= READ_ONCE(reps->state.unclean_epoch)))
		return 0;
	ret = kbr_trash_copy(part, from);
	if (ret < 0) {
		pr_warn_ratelimited("%s: %s-%u: cannot set aside records %lld to %lld, which the leader lacks (%d); trying again\n",
				    broker, topic, part->index, from, last, ret);
		return ret;
	}
	if (ret)
		pr_warn_ratelimited("%s: %s-%u: the leader lacks records %lld to %lld, which may have been acknowledged; set them aside\n",
				    broker, topic, part->index, from, last);
	else
		pr_warn_ratelimited("%s: %s-%u: the leader lacks records %lld to %lld, which may have been acknowledged; removed them, since deleted records are not kept\n",
				    broker, topic, part->index, from, last);
	reps->set_aside = from;
	return 0;
}

int kbr_replica_truncate(struct kbr_partition *part, s32 leader_epoch,
			 const struct kbr_replica_diverging *diverging)
{
	struct kbr_broker *broker = part->topic->broker;
	s64 start = kbr_log_start(&part->log);
	int idx = srcu_read_lock(&broker->io);
	struct kbr_replica_cut cut;
	int err;

	err = kbr_replica_check_follower(part, leader_epoch);
	if (err)
		goto out;
	cut = kbr_replica_find_cut(part, diverging);
	err = kbr_replica_set_aside(part, max(cut.to, start));
	if (err)
		goto out;
	err = cut.anew ? kbr_replica_begin_anew(part, cut.to) : kbr_replica_cut(part, &cut);
	if (kbr_log_end(&part->log) <= part->replicas->set_aside)
		part->replicas->set_aside = S64_MAX;
	/* Otherwise a start after a crash would take the copied records for deleted ones. */
	if (!err && cut.anew && cut.to < start)
		err = kbr_broker_save_offsets(broker);
out:
	srcu_read_unlock(&broker->io, idx);
	return err;
}
KBR_EXPORT_IF_KUNIT(kbr_replica_truncate);

int kbr_replica_restart(struct kbr_partition *part, s32 leader_epoch, s64 start)
{
	struct kbr_broker *broker = part->topic->broker;
	int idx = srcu_read_lock(&broker->io);
	int err = kbr_replica_check_follower(part, leader_epoch);

	if (!err) {
		pr_info_ratelimited("%s: %s-%u: the leader's log begins at offset %lld; copying it again from there\n",
				    broker->name, part->topic->name, part->index, start);
		err = kbr_replica_begin_anew(part, start);
	}
	srcu_read_unlock(&broker->io, idx);
	return err;
}
KBR_EXPORT_IF_KUNIT(kbr_replica_restart);

void kbr_replica_plan_cut(struct kbr_partition *part, s32 leader_epoch,
			  const struct kbr_replica_diverging *diverging, s64 start)
{
	struct kbr_replica_cut cut = { .anew = true, .to = start };
	struct kbr_broker *broker = part->topic->broker;
	int idx = srcu_read_lock(&broker->io);

	if (!kbr_replica_check_follower(part, leader_epoch)) {
		if (diverging)
			cut = kbr_replica_find_cut(part, diverging);
		kbr_replica_limit_cut(part, &cut);
	}
	srcu_read_unlock(&broker->io, idx);
}
KBR_EXPORT_IF_KUNIT(kbr_replica_plan_cut);

void kbr_replica_end_plan(struct kbr_partition *part)
{
	struct kbr_broker *broker = part->topic->broker;
	int idx = srcu_read_lock(&broker->io);

	if (kbr_partition_opened(part))
		kbr_replica_unlimit(part);
	srcu_read_unlock(&broker->io, idx);
}
KBR_EXPORT_IF_KUNIT(kbr_replica_end_plan);
