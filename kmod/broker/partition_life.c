// SPDX-License-Identifier: GPL-2.0-only
/*
 * The life of a partition: created, opened when the broker starts, stopped at
 * damage, repaired after a failed sync, deleted. partition_write.c and
 * partition_read.c have produce and fetch.
 */
#include <linux/printk.h>
#include <linux/ratelimit.h>
#include <linux/slab.h>
#include <linux/srcu.h>

#include "broker/broker_checkpoint.h"
#include "broker/cluster.h"
#include "broker/disk_reserve.h"
#include "broker/partition_life.h"
#include "broker/replica.h"
#include "broker/replica_resign.h"
#include "control/event.h"

static struct kmem_cache *kbr_partition_cache;

static void kbr_partition_repair_work(struct work_struct *work);

int kbr_partition_init(void)
{
	/* A dedicated cache saves memory: there may be tens of thousands of partitions, and kmalloc() rounds up far. */
	kbr_partition_cache = KMEM_CACHE(kbr_partition, SLAB_ACCOUNT);
	return kbr_partition_cache ? 0 : -ENOMEM;
}

void kbr_partition_exit(void)
{
	kmem_cache_destroy(kbr_partition_cache);
}

struct kbr_partition *kbr_partition_alloc(struct kbr_topic *topic, u32 index)
{
	struct kbr_partition *part = kmem_cache_zalloc(kbr_partition_cache, GFP_KERNEL);

	if (!part)
		return NULL;
	part->topic = topic;
	part->index = index;
	part->state = KBR_PARTITION_OFFLINE;
	part->damaged = -1;
	part->suspect = -1;
	part->flawed = -1;
	part->lost_from = -1;
	init_waitqueue_head(&part->wait);
	INIT_LIST_HEAD(&part->chunks);
	kbr_turnstile_init(&part->turnstile);
	INIT_WORK(&part->repair, kbr_partition_repair_work);
	if (kbr_cluster_is_member(topic->broker)) {
		part->state = KBR_PARTITION_REMOTE;
		if (kbr_replica_alloc(part)) {
			kmem_cache_free(kbr_partition_cache, part);
			return NULL;
		}
	}
	return part;
}

void kbr_partition_free(struct kbr_partition *part)
{
	WARN_ON_ONCE(part->opened);
	kbr_replica_free(part);
	kmem_cache_free(kbr_partition_cache, part);
}

void kbr_partition_name(const struct kbr_partition *part, char *name)
{
	snprintf(name, KBR_PARTITION_NAME_SIZE, "%s-%u", part->topic->name, part->index);
}

void kbr_partition_raise(struct kbr_partition *part)
{
	struct kbr_broker *broker = part->topic->broker;
	struct kbr_event event = {
		.kind = KBR_EVENT_PARTITION,
		.broker = broker,
		.topic = part->topic,
		.part = part,
	};

	kbr_event_raise(broker->knet, &event);
}

static int kbr_partition_make_log(struct kbr_partition *part)
{
	struct kbr_topic *topic = part->topic;
	char name[KBR_PARTITION_NAME_SIZE];
	int err;

	kbr_partition_name(part, name);
	do {
		err = kbr_log_make(&part->log, &topic->broker->env, name, topic->id,
				   &topic->config.log, 0);
	} while (kbr_reserve_retry(topic->broker, topic->name, err));
	return err;
}

int kbr_partition_create(struct kbr_partition *part)
{
	int err = kbr_partition_make_log(part);

	if (err)
		return err;
	err = kbr_log_set_epoch(&part->log, 0);
	if (err) {
		kbr_log_delete(&part->log);
		return err;
	}
	kbr_partition_set_opened(part, true);
	kbr_partition_set_state(part, KBR_PARTITION_LEADER);
	return 0;
}

/* Log the result of recovery in one line. Nothing is logged after a clean stop. */
static void kbr_partition_report(const char *name, const struct kbr_partition *part,
				 const struct kbr_log_report *report)
{
	const char *broker = part->topic->broker->name;

	/* kbr_trash_copy_rest() has said why the log was not cut. */
	if (report->damaged_offset >= 0 && report->damaged_offset == report->cut_offset)
		return;
	if (report->damaged_offset >= 0 && report->journal.end == S64_MAX)
		pr_err("%s: %s: records from the journal may be missing from offset %lld on; the partition is stopped\n",
		       broker, name, report->damaged_offset);
	else if (report->damaged_offset >= 0 && report->journal.end > report->damaged_offset)
		pr_err("%s: %s: corrupt at offset %lld, but synced up to %lld; the partition is stopped there\n",
		       broker, name, report->damaged_offset, report->journal.end);
	else if (report->damaged_offset >= 0)
		pr_err("%s: %s: corrupt at offset %lld, although it was synced; the partition is stopped there\n",
		       broker, name, report->damaged_offset);
	else if (report->cut_bytes || report->removed_segments)
		pr_info("%s: %s: recovered: read %llu bytes, removed %llu bytes of an incomplete batch at offset %lld, the log ends at %lld\n",
			broker, name, report->scanned_bytes, report->cut_bytes, report->cut_offset,
			kbr_log_end(&part->log));
	else if (report->scanned_bytes)
		pr_info("%s: %s: recovered: read %llu bytes, removed nothing, the log ends at %lld\n",
			broker, name, report->scanned_bytes, kbr_log_end(&part->log));
}

/* Recovered records may be only in the page cache. Sync them before readers or a leader learn of them (H8). */
static int kbr_partition_settle(struct kbr_partition *part, s64 hw)
{
	struct kbr_log *log = &part->log;

	if (kbr_log_synced(log) < kbr_log_end(log)) {
		kbr_log_request_sync(log, 1);
		kbr_log_wait_syncs(log);
		if (kbr_log_synced(log) < kbr_log_end(log))
			return -EIO;
	}
	/* In a cluster, records above the checkpointed high watermark may still be truncated. */
	hw = part->replicas ? clamp(hw, kbr_log_start(log), kbr_log_end(log)) : kbr_log_end(log);
	smp_store_release(&part->hw, hw);	/* pairs with kbr_partition_hw() */
	return 0;
}

/*
 * Choose the leader epoch on a standalone broker. After a clean stop the epoch continues. After a crash it rises above
 * every saved epoch, so that new records never share an epoch with lost ones, even after repeated crashes.
 */
static int kbr_partition_begin_epoch(struct kbr_partition *part, bool clean)
{
	struct kbr_broker *broker = part->topic->broker;
	s32 epoch = max(kbr_log_last_epoch(&part->log), broker->epoch_saved);
	int err;

	epoch += !clean;
	err = kbr_log_set_epoch(&part->log, epoch);
	if (!err)
		kbr_broker_note_epoch(broker, epoch);
	return err;
}

int kbr_partition_open(struct kbr_partition *part, bool clean, s64 recovery_point, s64 start,
		       s64 hw, struct kbr_log_report *report)
{
	struct kbr_topic *topic = part->topic;
	struct kbr_log_env *env = &topic->broker->env;
	char name[KBR_PARTITION_NAME_SIZE];
	unsigned int flags = 0;
	int err;

	kbr_partition_name(part, name);
	memset(report, 0, sizeof(*report));
	report->damaged_offset = -1;
	part->hw_noted = hw;
	if (clean)
		flags |= KBR_LOG_CLEAN;
	if (part->replicas && topic->config.log.compact)
		flags |= KBR_LOG_REPLICA;
	err = kbr_log_open(&part->log, env, name, topic->id, &topic->config.log, flags,
			   recovery_point, start, report);
	if (err == -ENOENT && part->replicas) {
		if (recovery_point <= 0 && hw <= 0) {
			/* The broker has no replica until the controller assigns one. */
			part->replicas->absent = true;
			return 0;
		}
		err = -ENODATA;		/* the log existed: other brokers may rely on its records */
	}
	if (err == -ENOENT && recovery_point <= 0 && !report->journal.end &&
	    (clean || !topic->broker->start)) {
		pr_info("%s: %s: created the missing log\n", topic->broker->name, name);
		err = kbr_log_create(&part->log, env, name, topic->id, &topic->config.log, 0);
	}
	/* Until the floor is known, assume that remote storage has all earlier records. */
	if (topic->config.log.tiered)
		kbr_log_tier_open(&part->log, -1);
	if (err)
		goto failed;
	kbr_partition_set_opened(part, true);
	kbr_partition_report(name, part, report);
	if (report->damaged_offset >= 0) {
		part->hw = kbr_log_end(&part->log);
		/* The newest records of a replica may never have been committed. */
		if (topic->replication_factor > 1 && part->hw > recovery_point)
			part->hw = clamp(hw, kbr_log_start(&part->log), part->hw);
		kbr_partition_fail(part, -EBADMSG, report->damaged_offset);
		return 0;
	}
	if (part->replicas)
		kbr_log_stop_leading(&part->log);
	else
		err = kbr_partition_begin_epoch(part, clean);
	if (!err)
		err = kbr_partition_settle(part, hw);
	if (err)
		goto failed;
	kbr_partition_set_state(part, part->replicas ? KBR_PARTITION_FOLLOWER : KBR_PARTITION_LEADER);
	return 0;

failed:
	pr_err("%s: %s: cannot open the log (%d); the partition is offline\n", topic->broker->name,
	       name, err);
	kbr_partition_fail(part, err, -1);
	return err;
}

void kbr_partition_fail(struct kbr_partition *part, int err, s64 damaged)
{
	WRITE_ONCE(part->error, err);
	WRITE_ONCE(part->damaged, damaged);
	kbr_partition_set_state(part, KBR_PARTITION_FAILED);
	kbr_partition_wake(part);
	wake_up_all(&part->topic->wait);
}

/*
 * Resume after the log was truncated to its synced end. An async topic's leader may have lost acknowledged records,
 * which is logged. A follower fetches them again.
 */
static void kbr_partition_repaired(struct kbr_partition *part)
{
	struct kbr_broker *broker = part->topic->broker;
	s64 end = kbr_log_end(&part->log), hw = READ_ONCE(part->hw);
	bool led = kbr_replica_leads(part);

	if (hw > end && led) {
		atomic64_add(hw - end, &broker->lost_records);
		pr_err_ratelimited("%s: %s-%u: a failed sync lost the acknowledged records %lld to %lld (flush.policy=async); continuing at offset %lld\n",
				   broker->name, part->topic->name, part->index, end, hw - 1, end);
	} else {
		pr_info_ratelimited("%s: %s-%u: repaired; continuing at offset %lld\n",
				    broker->name, part->topic->name, part->index, end);
	}
	if (hw > end || !part->replicas)
		smp_store_release(&part->hw, end);	/* pairs with kbr_partition_hw() */
	WRITE_ONCE(part->error, 0);
	kbr_partition_set_state(part, part->replicas ? KBR_PARTITION_FOLLOWER : KBR_PARTITION_LEADER);
	/* Followers may have records that this log has lost, so it must not lead again in the same epoch. */
	if (part->replicas)
		kbr_replica_resign(part);
	/* The fetcher skipped the partition during the repair; let it resume. */
	kbr_replica_tell_leader(part);
}

static void kbr_partition_repair_work(struct work_struct *work)
{
	struct kbr_partition *part = container_of(work, struct kbr_partition, repair);
	struct kbr_broker *broker = part->topic->broker;
	s64 lost = -1;
	int idx, err;

	idx = srcu_read_lock(&broker->io);
	if (kbr_topic_gone(part->topic) || kbr_partition_state(part) != KBR_PARTITION_REPAIRING)
		goto out;
	pr_err_ratelimited("%s: %s-%u: sync failed (%d); the partition is stopped while the unsynced records are truncated\n",
			   broker->name, part->topic->name, part->index, READ_ONCE(part->error));
	/* Give up the leadership first: followers must keep the records truncated here, and can lead meanwhile. */
	kbr_replica_hand_over(part);
	/* Stop appends, or a writer waiting for the log's lock would reuse truncated offsets in the same epoch. */
	if (part->replicas)
		kbr_log_stop_leading(&part->log);
	err = kbr_log_repair(&part->log, &lost);
	if (!err && part->replicas)
		kbr_log_stop_leading(&part->log);
	else if (!err)
		err = kbr_log_set_epoch(&part->log, part->log.epoch + 1);
	if (!err) {
		/* Save the epoch before clients learn of it. If that fails, the next start tries again. */
		if (!part->replicas) {
			kbr_broker_note_epoch(broker, part->log.epoch);
			kbr_broker_save_epoch(broker);
		}
		kbr_partition_repaired(part);
	} else if (err == -EBADMSG) {
		lost = READ_ONCE(part->log.flushed);
		if (READ_ONCE(part->error) == -ESTALE)
			pr_err("%s: %s: another program removed or shortened a segment; the partition is stopped\n",
			       broker->name, part->log.name);
		else
			pr_err("%s: %s-%u: the disk lost synced records; stopped at offset %lld\n",
			       broker->name, part->topic->name, part->index, lost);
		kbr_partition_fail(part, err, lost);
		kbr_replica_give_up(part);
	} else {
		/* The disk still fails. The periodic upkeep retries the repair. */
		pr_err_ratelimited("%s: %s-%u: failed to repair the log (%d); trying again\n",
				   broker->name, part->topic->name, part->index, err);
		goto out;
	}
	kbr_partition_wake(part);
	wake_up_all(&part->topic->wait);
	kbr_broker_room_made(broker);
	kbr_partition_raise(part);
out:
	srcu_read_unlock(&broker->io, idx);
}

void kbr_partition_quiesce(struct kbr_partition *part, enum kbr_partition_state state)
{
	kbr_partition_set_role(part, state);
	/* When this returns, no append that the old role allowed is still running. */
	if (kbr_partition_opened(part))
		kbr_log_stop_leading(&part->log);
	kbr_partition_wake(part);
}

void kbr_partition_set_role(struct kbr_partition *part, enum kbr_partition_state state)
{
	u32 now = kbr_partition_state(part);

	do {
		if (now == KBR_PARTITION_FAILED || now == KBR_PARTITION_REPAIRING)
			return;
		/* A sync may fail concurrently. Overwriting REPAIRING would skip the repair, hence the cmpxchg. */
	} while (!try_cmpxchg(&part->state, &now, state));
}

int kbr_partition_join(struct kbr_partition *part)
{
	struct kbr_topic *topic = part->topic;
	int err;

	/* The checkpoint files may still have an earlier replica's recovery point, which is wrong for the new log. */
	err = kbr_broker_refresh_checkpoints(topic->broker, topic->name);
	if (err)
		return err;
	err = kbr_partition_make_log(part);
	/*
	 * The directory of an earlier replica is still there: moving it away failed when that
	 * replica left.
	 */
	if (err == -EEXIST && !kbr_trash_clear_way(part))
		err = kbr_partition_make_log(part);
	if (err)
		return err;
	kbr_log_stop_leading(&part->log);
	WRITE_ONCE(part->error, 0);
	WRITE_ONCE(part->damaged, -1);
	WRITE_ONCE(part->flawed, -1);
	/* Fail the writers that still wait on the previous log. */
	kbr_partition_cutting(part, 0);
	kbr_partition_set_state(part, KBR_PARTITION_FOLLOWER);
	kbr_partition_set_opened(part, true);
	return 0;
}

void kbr_partition_remove(struct kbr_partition *part)
{
	struct kbr_broker *broker = part->topic->broker;
	int err;

	if (!kbr_partition_opened(part))
		return;
	kbr_partition_set_opened(part, false);
	kbr_partition_set_state(part, KBR_PARTITION_REMOTE);
	kbr_partition_wake(part);
	/* Wait for the readers, syncs and repairs that saw the log open. */
	synchronize_srcu(&broker->io);
	kbr_partition_retire(part);
	err = kbr_trash_drop(part, true);
	if (err)
		pr_warn_ratelimited("%s: %s-%u: failed to remove its files (%d); trying again at the next startup\n",
				    broker->name, part->topic->name, part->index, err);
	kbr_partition_set_state(part, KBR_PARTITION_REMOTE);
	atomic_set(&broker->checkpoints_due, 1);
	kbr_broker_stale_checkpoints(broker, part->topic->name);
}

int kbr_partition_clear(struct kbr_partition *part)
{
	struct kbr_broker *broker = part->topic->broker;
	int err;

	if (kbr_partition_opened(part)) {
		kbr_partition_remove(part);
		return 0;
	}
	if (kbr_partition_state(part) != KBR_PARTITION_FAILED)
		return 0;
	err = kbr_trash_drop(part, false);
	if (err)
		return err;
	kbr_partition_set_state(part, KBR_PARTITION_REMOTE);
	atomic_set(&broker->checkpoints_due, 1);
	kbr_broker_stale_checkpoints(broker, part->topic->name);
	return 0;
}

void kbr_partition_retire(struct kbr_partition *part)
{
	kbr_replica_unfollow(part);
	cancel_work_sync(&part->repair);
}

bool kbr_partition_get_tail(struct kbr_partition *part, struct kbr_partition_tail *tail)
{
	struct kbr_log *log = &part->log;
	u32 state = kbr_partition_state(part);

	tail->epoch = -1;
	tail->end = -1;
	if (state == KBR_PARTITION_FAILED || state == KBR_PARTITION_REPAIRING)
		return true;
	if (!kbr_partition_opened(part))
		return false;
	tail->end = READ_ONCE(part->topic->config.flush_async) ? kbr_log_end(log) : kbr_log_synced(log);
	tail->epoch = kbr_log_epoch_before(log, tail->end);
	return true;
}

bool kbr_partition_step_back(struct kbr_partition *part, struct kbr_partition_tail *tail)
{
	if (tail->epoch <= 0)
		return false;
	kbr_log_epoch_end(&part->log, tail->epoch - 1, &tail->epoch, &tail->end);
	tail->epoch = kbr_log_epoch_before(&part->log, tail->end);
	return tail->epoch >= 0;
}

/* Raise the start of the log to @offset. With @local, remote storage keeps its records. */
static int kbr_partition_raise_start(struct kbr_partition *part, s64 offset, bool local)
{
	struct kbr_broker *broker = part->topic->broker;
	s64 hw, damaged;
	int idx, err;

	idx = srcu_read_lock(&broker->io);
	err = -ENODEV;
	if (kbr_topic_gone(part->topic))
		goto out;
	err = -EIO;
	if (!kbr_partition_opened(part))
		goto out;
	hw = kbr_partition_hw(part);
	if (offset < 0)
		offset = hw;
	err = -ERANGE;
	if (offset > hw)
		goto out;
	err = kbr_log_set_start(&part->log, offset);
	if (err)
		goto out;
	if (!local)
		kbr_log_raise_floor(&part->log, offset);
	damaged = READ_ONCE(part->damaged);
	if (damaged >= 0 && offset >= part->damaged_end && !READ_ONCE(part->log.stopped)) {
		/* The damage is no longer part of the log. */
		WRITE_ONCE(part->damaged, -1);
		WRITE_ONCE(part->error, 0);
		kbr_partition_set_state(part, kbr_replica_leads(part) ? KBR_PARTITION_LEADER :
					KBR_PARTITION_FOLLOWER);
		kbr_replica_found(part);
	}
	/* Wake the followers' fetches, so that they learn the new log start. */
	kbr_partition_wake(part);
	atomic_set(&broker->checkpoints_due, 1);
out:
	srcu_read_unlock(&broker->io, idx);
	return err;
}

int kbr_partition_delete_records(struct kbr_partition *part, s64 offset)
{
	return kbr_partition_raise_start(part, offset, false);
}

void kbr_partition_evict_damage(struct kbr_partition *part)
{
	/* A stale end is harmless, because only records that the store has are removed. */
	s64 damaged = READ_ONCE(part->damaged), end = data_race(part->damaged_end);

	if (likely(damaged < 0) || end <= damaged || end > kbr_log_evictable(&part->log) ||
	    READ_ONCE(part->log.stopped) || kbr_partition_raise_start(part, end, true))
		return;
	pr_info("%s: %s-%u: the records below offset %lld are now read from the remote storage; the partition stays online\n",
		part->topic->broker->name, part->topic->name, part->index, end);
	kbr_partition_raise(part);
}

void kbr_partition_damaged(struct kbr_partition *part, s64 offset, s64 end)
{
	pr_err("%s: %s-%u: found corruption at offset %lld; the partition is stopped until the records up to offset %lld are deleted\n",
	       part->topic->broker->name, part->topic->name, part->index, offset, end);
	part->damaged_end = end;
	kbr_partition_fail(part, -EBADMSG, offset);
	kbr_partition_raise(part);
	kbr_replica_give_up(part);
}

void kbr_partition_note_damage(struct kbr_partition *part, s64 offset)
{
	s64 known = READ_ONCE(part->flawed);

	if (known >= kbr_log_start(&part->log) && known <= offset)
		return;
	WRITE_ONCE(part->flawed, offset);
	pr_err_ratelimited("%s: %s-%u: found corruption at offset %lld; the partition stays online\n",
			   part->topic->broker->name, part->topic->name, part->index, offset);
}

void kbr_partition_note_loss(struct kbr_partition *part, s64 offset)
{
	if (READ_ONCE(part->lost_from) < 0 || offset < READ_ONCE(part->lost_from))
		WRITE_ONCE(part->lost_from, offset);
}

bool kbr_partition_beyond_repair(struct kbr_partition *part, s64 offset, s64 end)
{
	bool found = end > offset && kbr_partition_state(part) == KBR_PARTITION_LEADER, in_sync = false, copy = false;
	struct kbr_replicas *reps = part->replicas;
	unsigned int i;

	/* An object in remote storage can be put back, and no replica has its records. */
	if (kbr_log_is_remote(&part->log, offset))
		return false;
	if (!found || !reps)
		return found;
	spin_lock(&reps->lock);
	for (i = 0; i < reps->followers; i++) {
		in_sync |= kbr_id_set_has(&reps->state.isr, reps->progress[i].id);
		copy |= reps->progress[i].end < 0 || reps->progress[i].end > offset;
	}
	copy |= reps->role != KBROKER_REPLICA_ROLE_LEADER;
	spin_unlock(&reps->lock);
	if (in_sync)
		kbr_partition_damaged(part, offset, end);
	return !in_sync && !copy;
}
