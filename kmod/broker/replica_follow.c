// SPDX-License-Identifier: GPL-2.0-only
/*
 * A follower's side of replication: it appends the batches that it has fetched, and truncates its
 * log where the leader's differs; see replica.h.
 *
 * After a change of leader, two replicas can have different records at the same offsets. Suppose
 * that node 1 led in epoch 5 and wrote offsets up to 109, of which node 2 had fetched those up to
 * 99. Node 2 is elected in epoch 6 and writes 100 to 119. If node 1 simply fetched from 110 on, the
 * logs would differ at 100 to 109 forever. So its Fetch names its last epoch, 5. Node 2 answers
 * that epoch 5 ended at 100, and node 1 truncates its log to 100.
 *
 * Truncating to the follower's high watermark instead would lose records, because that lags behind
 * the leader's. A follower that knew 90 while 100 was committed would drop ten acknowledged
 * records, and might be elected before it had fetched them again.
 *
 * The follower keeps these invariants:
 *
 * - It checks its role and the leader epoch before each append, and before it applies the leader's
 *   answer that the logs diverge (H1).
 * - It trusts its leader no more than a client. Each batch is checked, its offsets must follow the
 *   log, and its leader epoch must not be above the one in which it was fetched (KAFKA-18723).
 * - Leader epochs alone decide where a diverging log is truncated (H4). Records that may have been
 *   acknowledged are set aside first, if the broker keeps deleted records.
 * - The checkpoint files are lowered before the log is truncated. Otherwise recovery after a crash
 *   would take the missing records for corruption.
 * - It adopts the leader's high watermark only up to its own log end.
 */
#include <linux/mm.h>
#include <linux/printk.h>
#include <linux/ratelimit.h>
#include <linux/srcu.h>

#include "base/clock.h"
#include "broker/broker_checkpoint.h"
#include "broker/disk_reserve.h"
#include "broker/partition_write.h"
#include "broker/replica_clean.h"
#include "broker/replica_follow.h"
#include "broker/trash.h"
#include "codec/crc32c.h"
#include "codec/proto/fetched.h"

/* Check that @part still follows in @leader_epoch. The caller is in an I/O section (kbr_broker.io). */
static int kbr_replica_check_follower(const struct kbr_partition *part, s32 leader_epoch)
{
	const struct kbr_replicas *reps = part->replicas;

	lockdep_assert(srcu_read_lock_held(&part->topic->broker->io));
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
		/* Read the synced end first, so that it is never above the log end. */
		position->synced = kbr_log_synced(&part->log);
		position->start = kbr_log_floor(&part->log);
		position->end = kbr_log_end(&part->log);
		position->last_epoch = kbr_log_epoch_before(&part->log, position->end);
		position->cleaned = kbr_replica_cleaned(part);
		position->history = -1;
		if (unlikely(READ_ONCE(part->log.tier.active)))
			position->history = READ_ONCE(part->log.tier.history_sum);
	}
	srcu_read_unlock(&broker->io, idx);
	return err == -ESTALE ? -EREMOTE : err;
}

/* Adopt the leader's high watermark, capped at the local log end. */
static void kbr_replica_follow_hw(struct kbr_partition *part, s64 hw)
{
	kbr_partition_follow_hw(part, min(hw, kbr_log_end(&part->log)));
}

/* Check the batch at @buf, which must start at offset @next or later. Return its size, 0 if incomplete, or an error. */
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

/*
 * Adopt the leader's history, before the start follows the leader's. A leader that was elected
 * before it had heard of the last upload knows less than this log, which then keeps its own.
 */
static int kbr_replica_follow_history(struct kbr_log *log, const struct kbr_fetched_part *fetched)
{
	if (!fetched->tiered || fetched->history_sum == READ_ONCE(log->tier.history_sum) ||
	    max(fetched->start, fetched->remote_end) < kbr_log_start(log))
		return 0;
	if (kbr_crc32c(0, fetched->history.at, fetched->history.len) != fetched->history_sum)
		return -EAGAIN;
	return kbr_log_history_set(log, fetched->history.at, fetched->history.len);
}

int kbr_replica_follow_tier(struct kbr_partition *part, s32 leader_epoch,
			    const struct kbr_fetched_part *fetched)
{
	struct kbr_broker *broker = part->topic->broker;
	struct kbr_log *log = &part->log;
	int idx, err;

	if (likely(!fetched->tiered && !READ_ONCE(log->tier.active)))
		return 0;
	idx = srcu_read_lock(&broker->io);
	err = kbr_replica_check_follower(part, leader_epoch) ?:
	      kbr_replica_follow_history(log, fetched);
	if (!err) {
		/* A leader that still has all records on its disk may not know of the tier yet. */
		if (fetched->tiered)
			kbr_log_tier_follow(log, fetched->remote_end, fetched->remote_bytes);
		else if (fetched->floor >= kbr_log_start(log))
			kbr_log_tier_drop(log);
		kbr_log_raise_floor(log, fetched->floor);
		if (fetched->tiered && fetched->start == kbr_log_start(log) &&
		    kbr_log_last_epoch(log) < 0 && fetched->prior_epoch <= leader_epoch)
			kbr_log_note_prior_epoch(log, fetched->prior_epoch);
	}
	srcu_read_unlock(&broker->io, idx);
	return err == -ESTALE ? 0 : err;
}

/* ---- cuts ---- */

/**
 * struct kbr_replica_cut - how to truncate a log that differs from the leader's
 * @restart: delete the whole log and restart it at @to; otherwise truncate it to @to
 * @to: the offset at which the log ends afterwards
 */
struct kbr_replica_cut {
	bool restart;
	s64 to;
};

/*
 * Before a log is truncated or restarted, the checkpoint files must not list offsets beyond its new end. Otherwise a
 * start after a crash would take the missing records for damage. If @cut->to lies in a gap that compaction has left,
 * the log will end earlier, and this function lowers @cut->to to that offset.
 */
static void kbr_replica_limit_cut(struct kbr_partition *part, struct kbr_replica_cut *cut)
{
	WRITE_ONCE(part->log.start_min, cut->restart ? cut->to : 0);
	/* Checkpoint 0 until the exact offset is known: a recovery point in a compaction gap looks like damage. */
	kbr_log_limit_checkpoint(&part->log, 0);
	if (!cut->restart && !kbr_log_find_cut(&part->log, &cut->to))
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
		kbr_partition_cutting(part, cut->restart ? min(cut->to, kbr_log_start(log)) : cut->to);
		err = cut->restart ? kbr_log_restart(log, cut->to) : kbr_log_truncate(log, cut->to);
	}
	kbr_replica_unlimit(part);
	/* A failed truncation has stopped the log. Request a sync, whose failure starts the repair. */
	if (unlikely(READ_ONCE(log->stopped)))
		kbr_log_request_sync(log, 0);
	return err;
}

/* Delete the whole log and restart it at @start. The checkpoint files are written first. */
static int kbr_replica_reset_log(struct kbr_partition *part, s64 start)
{
	struct kbr_replica_cut cut = { .restart = true, .to = start };
	int err = kbr_replica_cut(part, &cut);

	/* Raise the log start, so that upkeep removes the old segments and the next attempt has room. */
	if (err == -ENOSPC)
		kbr_log_set_start(&part->log, min(start, kbr_partition_hw(part)));
	/* Records below the leader's log start were committed. After an error the old log and its start remain. */
	kbr_replica_follow_hw(part, err ? kbr_log_start(&part->log) : start);
	return err;
}

/* If the log still ends inside a transaction after this many truncations, all of it is copied again. */
#define KBR_REPLICA_REWINDS	8

/*
 * Could the leader's compaction have removed the marker of an open transaction whose records came from an earlier
 * leader? That is possible if @batch is an emptied control batch, or leaves a gap after @end, the end of the previous
 * batch. See replica_clean.h.
 */
static bool kbr_replica_may_miss_marker(struct kbr_partition *part, const struct kbr_batch *batch, s64 end)
{
	if (likely(batch->base_offset == end && (batch->records_count || !(batch->attributes & KBR_BATCH_CONTROL))))
		return false;
	return kbr_txn_open_first(&part->log.txns) < part->replicas->inherited;
}

/* Truncate the log until no transaction is open. Each truncation may reopen transactions by removing their markers. */
static int kbr_replica_rewind(struct kbr_partition *part)
{
	s64 start = kbr_log_start(&part->log);
	struct kbr_replica_cut cut = { .restart = false };
	unsigned int cuts = 0;
	int err = 0;

	while (!err && (cut.to = kbr_txn_open_first(&part->log.txns)) != S64_MAX) {
		if (cut.to <= start || cuts++ == KBR_REPLICA_REWINDS) {
			err = kbr_replica_reset_log(part, start);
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

/*
 * A tombstone expires when all replicas have compacted past it, but a restored disk undoes that.
 * Its log may have records whose tombstones no replica has any more, and would bring their keys
 * back as a leader. That is possible if compaction has removed anything from what the log lacks:
 * between its @end and @batch, or within @batch. Only a log that ends below the leader's high
 * watermark @hw is given up, so it is never one that the cluster counts on.
 */
static bool kbr_replica_may_miss_tombstone(struct kbr_partition *part,
					   const struct kbr_batch *batch, s64 end, s64 hw)
{
	if (likely(batch->base_offset == end && batch->records_count > batch->last_offset_delta))
		return false;
	return end < hw && !part->replicas->recopied &&
	       READ_ONCE(part->topic->config.log.compact) &&
	       kbr_cluster_is_restored(part->topic->broker);
}

static int kbr_replica_recopy(struct kbr_partition *part)
{
	int err = kbr_replica_reset_log(part, kbr_log_start(&part->log));

	part->replicas->recopied = !err;
	if (!err)
		pr_info_ratelimited("%s: %s-%u: copying the restored, compacted log again\n",
				    part->topic->broker->name, part->topic->name, part->index);
	return err;
}

/* Batches per append: a single append would hold the log's lock too long, and one per batch costs too much. */
#define KBR_REPLICA_APPEND_BATCHES	64

/*
 * After delete-records, the leader's log start may lie inside a batch. If the first batch for an empty log begins
 * before the log's start, restart the log at that batch.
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
	return kbr_replica_reset_log(part, batch->base_offset);
}

/*
 * Append some batches at @end, the log end that the caller expects. If a repair truncates the log meanwhile, the
 * mismatch makes the append fail, and the records are fetched again.
 */
static int kbr_replica_append_some(struct kbr_partition *part, void *buf, size_t len,
				   s32 leader_epoch, s64 hw, struct kbr_batch_verdict *verdicts,
				   s64 age_ms, s64 *end, size_t *used)
{
	s64 now_ms = kbr_clock_now_ms();
	struct kbr_append append = {
		.buf = buf,
		.verdicts = verdicts,
		.as_follower = true,
		.syncs = !READ_ONCE(part->topic->config.flush_async),
		.follows = *end,
		.now_ms = now_ms,
		/* If the clock is behind, its correction would not apply to a backdated file. */
		.age_ms = READ_ONCE(part->topic->broker->latest_ms) > now_ms ? 0 : age_ms,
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
		/* One append fills one segment, which spans at most S32_MAX offsets. Compacted logs have large gaps. */
		if (append.len && kbr_batch_last_offset(&verdict->batch) - append.follows > S32_MAX)
			break;
		if (kbr_replica_may_miss_tombstone(part, &verdict->batch, *end, hw))
			return kbr_replica_recopy(part) ?: -EAGAIN;
		if (kbr_replica_may_miss_marker(part, &verdict->batch, *end)) {
			/* Append the earlier batches first, because they may end the transaction. */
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
	if (unlikely(err == -ENOSPC))
		err = kbr_reserve_append(part, &append);
	if (unlikely(err))
		kbr_partition_note_append_error(part, err);
	/* Sync markers even for async topics: the coordinator forgets a finished transaction and never resends them. */
	if (unlikely(markers) && !err)
		kbr_log_request_sync(&part->log, 0);
	if (unlikely(err == -ENOSPC))
		WRITE_ONCE(part->replicas->no_room_for, append.len);
	return err;
}

int kbr_replica_adopt_producers(struct kbr_partition *part, s32 leader_epoch,
				const struct kbr_fetched_part *fetched)
{
	struct kbr_broker *broker = part->topic->broker;
	struct kbr_log *log = &part->log;
	int idx = srcu_read_lock(&broker->io);
	int err = kbr_replica_check_follower(part, leader_epoch);
	struct kbr_batch_verdict verdict;

	/* Do this first, because a restart of the log forgets its producers. */
	if (!err && fetched->records.len > 0)
		err = kbr_replica_begin_before(part, (void *)fetched->records.at,
					       fetched->records.len, leader_epoch, &verdict);
	if (!err) {
		err = kbr_log_adopt_producers(log, fetched->producers.at, fetched->producers.len);
		/* The failure of this sync starts the repair. */
		if (unlikely(READ_ONCE(log->stopped)))
			kbr_log_request_sync(log, 0);
	}
	srcu_read_unlock(&broker->io, idx);
	return err;
}

int kbr_replica_append(struct kbr_partition *part, void *buf, size_t len, s32 leader_epoch,
		       s64 hw, s64 start, s64 age_ms)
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
	/* Remember the log start: records below it were committed, even if the log restarts at an earlier offset. */
	deleted = kbr_log_start(&part->log);
	before = kbr_log_end(&part->log);
	do {
		/* Check before each append, so that a change of the role stops the remaining ones (H1). */
		err = kbr_replica_check_follower(part, leader_epoch);
		if (!err && len && !at)
			err = kbr_replica_begin_before(part, buf, len, leader_epoch, verdicts);
		if (!at)
			end = kbr_log_end(&part->log);
		if (!err && len)
			err = kbr_replica_append_some(part, buf + at, len - at, leader_epoch, hw,
						      verdicts, age_ms, &end, &used);
		at += used;
	} while (!err && used && at < len);
	if (at)
		kbr_partition_want_sync(part, KBR_ACKS_ALL, READ_ONCE(part->topic->config.flush_async));
	/* Sync committed records at once: this follower may replace a replica that has long had them on disk. */
	if (at && before < hw)
		kbr_log_request_sync(&part->log, 0);
	/* Follow the leader's log start even on a full disk, because that may free space. */
	if (!err || err == -ENOSPC) {
		kbr_replica_follow_hw(part, max(hw, deleted));
		if (hw >= 0)
			WRITE_ONCE(part->replicas->lag, max(hw - kbr_log_end(&part->log), 0LL));
		/* Called for its side effect: it frees the state of finished transactions. */
		kbr_partition_stable(part);
		/* Delete the records that the leader has deleted, but not beyond the high watermark. */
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

/* Return the end offset of the local log's largest epoch that is not above @epoch. */
static s64 kbr_replica_own_end(struct kbr_partition *part, s32 epoch)
{
	s32 found;
	s64 end;

	/* The log has no records of a later epoch, so nothing has to be truncated. */
	if (epoch >= kbr_log_last_epoch(&part->log))
		return kbr_log_end(&part->log);
	kbr_log_epoch_end(&part->log, epoch, &found, &end);
	if (found > epoch || end < 0)
		return kbr_log_start(&part->log);	/* all local records are of later epochs */
	return end;
}

/* Find where to truncate by leader epochs alone, never by the high watermark (H4). */
static struct kbr_replica_cut kbr_replica_find_cut(struct kbr_partition *part,
						   const struct kbr_replica_diverging *diverging)
{
	s64 to = min(kbr_replica_own_end(part, diverging->epoch), max(diverging->end, 0LL));
	s64 start = kbr_log_start(&part->log);

	/*
	 * The leader knows no epochs below its log start, so the logs cannot be compared there. Those records were
	 * deleted anyway, so restart at the leader's start.
	 */
	if (to <= diverging->start && start < diverging->start)
		return (struct kbr_replica_cut) { .restart = true, .to = diverging->start };
	/* The logs diverge before the local log start, so no local record is valid: copy the whole log. */
	if (to < start || (to == start && start == kbr_log_end(&part->log)))
		return (struct kbr_replica_cut) { .restart = true, .to = max(diverging->start, 0LL) };
	return (struct kbr_replica_cut) { .to = to };
}

/*
 * The leader lacks the records from @from on. Keep a copy if they may have been committed. The high watermark is stale
 * after a crash, so all records from before an unclean election are copied, too.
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

/* An empty log without an epoch is copied again as a precaution, which is no sign of a loss. */
static void kbr_replica_log_remote_cut(struct kbr_partition *part, s64 start)
{
	const char *broker = part->topic->broker->name, *topic = part->topic->name;

	if (kbr_log_last_epoch(&part->log) < 0)
		pr_info_ratelimited("%s: %s-%u: cannot compare the remote records below offset %lld; copying the leader's log\n",
				    broker, topic, part->index, start);
	else
		pr_warn_ratelimited("%s: %s-%u: the leader lacks records below offset %lld that only the remote storage has; replacing them\n",
				    broker, topic, part->index, start);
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
	/* A leader that has forgotten the epoch before its start cannot compare an empty log. */
	if (start == kbr_log_end(&part->log) && diverging->start == start &&
	    diverging->end == start && diverging->epoch == kbr_log_last_epoch(&part->log)) {
		kbr_log_note_prior_epoch(&part->log, -1);
		goto out;
	}
	cut = kbr_replica_find_cut(part, diverging);
	err = kbr_replica_set_aside(part, max(cut.to, start));
	if (err)
		goto out;
	if (cut.restart && cut.to < start && kbr_log_has_remote(&part->log))
		kbr_replica_log_remote_cut(part, start);
	err = cut.restart ? kbr_replica_reset_log(part, cut.to) : kbr_replica_cut(part, &cut);
	if (kbr_log_end(&part->log) <= part->replicas->set_aside)
		part->replicas->set_aside = S64_MAX;
	/* Save the lowered log start, or a start after a crash would treat the newly copied records as deleted. */
	if (!err && cut.restart && cut.to < start)
		err = kbr_broker_save_offsets(broker);
out:
	srcu_read_unlock(&broker->io, idx);
	return err;
}

int kbr_replica_restart(struct kbr_partition *part, s32 leader_epoch, s64 start)
{
	struct kbr_broker *broker = part->topic->broker;
	int idx = srcu_read_lock(&broker->io);
	int err = kbr_replica_check_follower(part, leader_epoch);

	if (!err) {
		pr_info_ratelimited("%s: %s-%u: the leader's log begins at offset %lld; copying it again from there\n",
				    broker->name, part->topic->name, part->index, start);
		err = kbr_replica_reset_log(part, start);
	}
	srcu_read_unlock(&broker->io, idx);
	return err;
}

void kbr_replica_plan_cut(struct kbr_partition *part, s32 leader_epoch,
			  const struct kbr_replica_diverging *diverging, s64 start)
{
	struct kbr_replica_cut cut = { .restart = true, .to = start };
	struct kbr_broker *broker = part->topic->broker;
	int idx = srcu_read_lock(&broker->io);

	if (!kbr_replica_check_follower(part, leader_epoch)) {
		if (diverging)
			cut = kbr_replica_find_cut(part, diverging);
		kbr_replica_limit_cut(part, &cut);
	}
	srcu_read_unlock(&broker->io, idx);
}

void kbr_replica_end_plan(struct kbr_partition *part)
{
	struct kbr_broker *broker = part->topic->broker;
	int idx = srcu_read_lock(&broker->io);

	if (kbr_partition_opened(part))
		kbr_replica_unlimit(part);
	srcu_read_unlock(&broker->io, idx);
}
