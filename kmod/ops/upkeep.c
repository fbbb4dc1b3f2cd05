// SPDX-License-Identifier: GPL-2.0-only
/*
 * The periodic work of a broker: retention, checkpoints, flush.ms, closing
 * idle files, the background check of checksums, the reserve for a full disk,
 * and repairs that must be tried again.
 */
#include <linux/printk.h>
#include <linux/srcu.h>

#include "base/clock.h"
#include "base/spare.h"
#include "broker/broker.h"
#include "broker/broker_checkpoint.h"
#include "broker/cluster.h"
#include "broker/disk_reserve.h"
#include "broker/expiry.h"
#include "broker/partition.h"
#include "broker/partition_life.h"
#include "broker/partition_txn.h"
#include "broker/replica.h"
#include "broker/replica_isr.h"
#include "broker/replica_resign.h"
#include "broker/topic.h"
#include "devgroups/devgroup_outbox.h"
#include "groups/group.h"
#include "ops/losses.h"
#include "ops/retention.h"
#include "ops/scrub.h"
#include "ops/upkeep.h"
#include "share/drain.h"
#include "txn/txn.h"

/* The interval of upkeep while a partition is being repaired, ms */
#define KBR_UPKEEP_MS_REPAIR	500
/* Segment files that are unused for this long are closed. */
#define KBR_UPKEEP_FILE_IDLE_MS	60000
/* A disk with fewer free bytes counts as full for retention. */
#define KBR_UPKEEP_FREE_MIN	(4u << 20)
/* The bounds of enum kbr_disk_space, in percent */
#define KBR_UPKEEP_FREE_LOW	10
#define KBR_UPKEEP_FREE_CRITICAL 3

/* If tiering was switched off, delete the remote records. Followers learn that from the leader. */
static void kbr_upkeep_tier(struct kbr_partition *part)
{
	const struct kbr_topic *topic = part->topic;

	kbr_log_history_save(&part->log);
	if (!READ_ONCE(part->log.tier.active) || !kbr_replica_leads(part))
		return;
	kbr_partition_evict_damage(part);
	if (READ_ONCE(topic->config.log.tiered))
		return;
	/* A topic that has only lost its configs keeps its records. */
	if (kbr_log_has_remote(&part->log) && !READ_ONCE(topic->untiered) &&
	    !READ_ONCE(topic->config.tier_deletes))
		return;
	kbr_log_tier_drop(&part->log);
	atomic_set(&part->topic->broker->checkpoints_due, 1);
	kbr_tier_wake(part);
}

/* Do the periodic work for one partition. */
static void kbr_upkeep_partition(struct kbr_partition *part, s64 now_ms, bool retain, bool full)
{
	struct kbr_broker *broker = part->topic->broker;
	int idx = srcu_read_lock(&broker->io);

	if (kbr_topic_gone(part->topic))
		goto out;
	kbr_replica_give_up(part);
	if (!kbr_partition_opened(part))
		goto out;
	if (kbr_partition_state(part) == KBR_PARTITION_REPAIRING) {
		broker->repairing = true;
		queue_work(broker->work_wq, &part->repair);
		goto out;
	}
	kbr_scrub_suspect(part);
	kbr_upkeep_tier(part);
	if (unlikely(kbr_log_awaits_replay(&part->log)))
		kbr_retention_apply(part, now_ms, true);
	if (!kbr_partition_serves(part))
		goto out;
	if (unlikely(READ_ONCE(part->returned)))
		kbr_partition_abort_left(part);
	/* Sync the records that no writer waits for, so that none stays unsynced long. */
	if (kbr_log_synced(&part->log) < kbr_log_end(&part->log)) {
		if (READ_ONCE(part->topic->config.flush_async))
			kbr_log_request_flush(&part->log);
		else
			kbr_log_request_sync(&part->log, 0);
	}
	if (retain)
		kbr_retention_apply(part, now_ms, full);
	if (part->replicas) {
		kbr_replica_check_room(part);
		kbr_replica_check_followers(part, kbr_clock_mono_ms());
	}
out:
	kbr_drain_expire(part);
	srcu_read_unlock(&broker->io, idx);
}

static bool kbr_upkeep_check_full(struct kbr_broker *broker)
{
	u64 total, avail;
	bool sized = !kbr_dir_stat_space(broker->dir, &total, &avail) && total;
	bool full = sized && avail < KBR_UPKEEP_FREE_MIN;

	if (READ_ONCE(broker->lacked_space))
		pr_warn_ratelimited("%s: rejecting writes: no space left on the disk\n",
				    broker->name);
	/* Only a refused append shows an exceeded quota, or a lack of inodes. */
	if (READ_ONCE(broker->lacked_space) || READ_ONCE(broker->disk_full)) {
		WRITE_ONCE(broker->lacked_space, false);
		full = true;
	}
	/* Deleted topics must not make groups lose their records, or producers wait. */
	if (sized && avail < div_u64(total, 100) * KBR_UPKEEP_FREE_LOW)
		avail += kbr_trash_spare_bytes(broker);
	if (full || (sized && avail < div_u64(total, 100) * KBR_UPKEEP_FREE_CRITICAL))
		WRITE_ONCE(broker->disk_space, KBR_DISK_CRITICAL);
	else if (sized && avail < div_u64(total, 100) * KBR_UPKEEP_FREE_LOW)
		WRITE_ONCE(broker->disk_space, KBR_DISK_LOW);
	else
		WRITE_ONCE(broker->disk_space, KBR_DISK_AMPLE);
	return full;
}

/* Return: true if kbr_broker.held has to check @topic. */
static bool kbr_upkeep_topic(struct kbr_topic *topic, s64 now_ms, bool retain, bool full)
{
	u8 state = READ_ONCE(topic->hold.state);
	struct kbr_partition *part;
	bool due = state;
	unsigned int i;

	/* These states must end soon after their cause. */
	retain |= state >= KBROKER_HOLD_STATE_UNKNOWN;
	for (i = 0; (part = kbr_topic_partition(topic, i)); i++) {
		kbr_upkeep_partition(part, now_ms, retain, full);
		kbr_losses_check(part);
		due |= READ_ONCE(part->overdue);
		cond_resched();
	}
	if (retain && due)
		WRITE_ONCE(topic->hold.due, 1);
	return retain && due;
}

static void kbr_upkeep_partitions(struct kbr_broker *broker, s64 now_ms, bool retain)
{
	bool full = kbr_upkeep_check_full(broker), was_full = READ_ONCE(broker->disk_full);
	struct kbr_topic *topic;
	bool held = false;

	/* On a low disk, retention runs in each round. On a full one, it also unlinks at once. */
	retain |= broker->disk_space != KBR_DISK_AMPLE;
	broker->repairing = false;
	broker->found_full = false;
	for (topic = kbr_topic_next(broker, NULL); topic;
	     topic = kbr_topic_walk_next(broker, topic)) {
		held |= kbr_upkeep_topic(topic, now_ms, retain, full);
		if (READ_ONCE(broker->dead)) {
			kbr_topic_put(topic);
			break;
		}
	}
	if (broker->found_full && !was_full)
		kbr_replicas_hand_over_txns(broker);
	WRITE_ONCE(broker->disk_full, broker->found_full);
	if (held)
		queue_work(broker->work_wq, &broker->held);
}

/* Has @pause_ms passed since @last_ms? Also true if the clock was set back, which must not prolong the wait. */
static bool kbr_upkeep_is_due(s64 now_ms, s64 last_ms, s64 pause_ms)
{
	return now_ms < last_ms || now_ms - last_ms >= pause_ms;
}

void kbr_upkeep_checkpoint_work(struct work_struct *work)
{
	struct kbr_broker *broker = container_of(work, struct kbr_broker, checkpoint);
	int err = kbr_broker_write_checkpoints(broker);

	/* A repair may have failed to save the epoch, so retry here. */
	err = kbr_broker_save_epoch(broker) ?: err;
	if (err)
		pr_warn_ratelimited("%s: cannot write the offset checkpoints (%d); recovery after a crash will take longer\n",
				    broker->name, err);
}

static void kbr_upkeep_checkpoints(struct kbr_broker *broker, s64 now_ms)
{
	if (!atomic_read(&broker->checkpoints_due) ||
	    !kbr_upkeep_is_due(now_ms, broker->checkpointed_ms,
			       READ_ONCE(broker->config.checkpoint_ms)))
		return;
	broker->checkpointed_ms = now_ms;
	queue_work(broker->work_wq, &broker->checkpoint);
}

static unsigned int kbr_upkeep_pause(struct kbr_broker *broker)
{
	s64 ms = KBR_UPKEEP_MS_MAX;

	if (broker->repairing)
		ms = KBR_UPKEEP_MS_REPAIR;
	ms = min(ms, READ_ONCE(broker->config.retention_check_ms));
	ms = min(ms, READ_ONCE(broker->config.checkpoint_ms));
	return ms;
}

void kbr_upkeep_start(struct kbr_broker *broker)
{
	s64 now_ms = kbr_clock_now_ms();

	broker->checkpointed_ms = now_ms;
	broker->retained_ms = now_ms;
	broker->scrub_ms = now_ms;
	WRITE_ONCE(broker->expiry_ms, kbr_expiry_now_ms(broker));
	queue_delayed_work(broker->work_wq, &broker->upkeep,
			   msecs_to_jiffies(kbr_upkeep_pause(broker)));
}

void kbr_upkeep_work(struct work_struct *work)
{
	struct kbr_broker *broker = container_of(to_delayed_work(work), struct kbr_broker, upkeep);
	s64 now_ms = kbr_clock_now_ms(), expiry_ms;
	bool retain;

	if (READ_ONCE(broker->dead) || READ_ONCE(broker->state) != KBR_BROKER_RUNNING)
		return;
	retain = kbr_upkeep_is_due(now_ms, broker->retained_ms,
				   READ_ONCE(broker->config.retention_check_ms));
	expiry_ms = kbr_expiry_now_ms(broker);
	WRITE_ONCE(broker->expiry_ms, expiry_ms);
	kbr_cluster_listen(broker, kbr_clock_mono_ms());
	kbr_upkeep_partitions(broker, expiry_ms, retain);
	if (retain)
		broker->retained_ms = now_ms;
	/* Wake blocked writers: retention may have removed unsynced bytes, or the limit may have changed. */
	kbr_broker_room_made(broker);
	kbr_upkeep_checkpoints(broker, now_ms);
	kbr_journal_watch(&broker->env.journal);
	queue_work(broker->ops_wq, &broker->own_files);
	kbr_log_env_trim(&broker->env, KBR_UPKEEP_FILE_IDLE_MS);
	kbr_buffer_cache_drain(broker->buffer_cache);
	kbr_spares_drain();
	kbr_groups_upkeep(broker, expiry_ms);
	kbr_devgroups_upkeep(broker);
	kbr_txns_upkeep(broker, expiry_ms);
	kbr_scrub_run(broker, now_ms);
	kbr_trash_tidy(broker, expiry_ms);
	kbr_tier_tidy(&broker->tier);
	kbr_reserve_make(broker);
	if (!READ_ONCE(broker->dead))
		queue_delayed_work(broker->work_wq, &broker->upkeep,
				   msecs_to_jiffies(kbr_upkeep_pause(broker)));
}
