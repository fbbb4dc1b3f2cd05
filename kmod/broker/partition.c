// SPDX-License-Identifier: GPL-2.0-only
/*
 * A partition's high watermark and its waiters, who learn whether their records are committed.
 * partition_write.c appends and partition_read.c reads. partition_life.c creates, repairs and
 * deletes partitions.
 */
#include <linux/srcu.h>

#include "broker/partition_internal.h"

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

s64 kbr_partition_synced_hw(const struct kbr_partition *part)
{
	if (kbr_partition_state(part) != KBR_PARTITION_LEADER || kbr_partition_has_followers(part))
		return kbr_partition_hw(part);
	return kbr_log_end(&part->log);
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

s32 kbr_partition_leader_epoch(const struct kbr_partition *part)
{
	return unlikely(part->replicas) ? READ_ONCE(part->replicas->state.leader_epoch) :
					  READ_ONCE(part->log.epoch);
}

void kbr_partition_describe(struct kbr_partition *part, struct kbr_partition_info *info)
{
	struct kbr_broker *broker = part->topic->broker;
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
	}
	srcu_read_unlock(&broker->io, idx);
}
