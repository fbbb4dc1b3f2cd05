// SPDX-License-Identifier: GPL-2.0-only
/*
 * The log of one partition: creating and freeing it, its list of segments, and its leader epochs.
 *
 * Other files append (log_append.c), read (log_read.c), sync (log_sync.c, log_journal.c), delete
 * old records (log_retention.c), truncate (log_truncate.c), and open a log after a stop or a crash
 * (recovery.c).
 *
 * Barriers: an append writes the file, then publishes the segment's size (D)
 * and the log's end (B), each with release. A reader that has read an end with
 * acquire finds a segment list that holds every offset below it (the list is
 * published before, in the same order), and sizes that cover it. (A) and (C)
 * publish the start and the synced end.
 */
#include <linux/err.h>
#include <linux/kernel.h>
#include <linux/mm.h>
#include <linux/random.h>
#include <linux/slab.h>

#include "storage/log_internal.h"

const struct kbr_log_config kbr_log_config_default = {
	.segment_bytes = 1U << 30,
	.index_bytes_max = 10U << 20,
	.index_interval_bytes = 4096,
	.segment_ms = 7LL * 24 * 3600 * 1000,
	.segment_jitter_ms = 0,
	.retention_ms = 7LL * 24 * 3600 * 1000,
	.retention_bytes = -1,
	.local_retention_ms = -2,
	.local_retention_bytes = -2,
	.file_delete_delay_ms = 60000,
	.batch_bytes_max = 1048588,
	.timestamp_before_max_ms = S64_MAX,
	.timestamp_after_max_ms = 3600000,
	.delete_retention_ms = 24LL * 3600 * 1000,
	.compaction_lag_ms_max = S64_MAX,
	.dirty_ratio_min = KBR_RATIO_UNIT / 2,
	.retain = true,
};

char *kbr_log_path(const struct kbr_log *log, const char *file)
{
	return kasprintf(GFP_KERNEL, "%s/%s", log->name, file);
}

int kbr_log_init(struct kbr_log *log, struct kbr_log_env *env, const char *name,
		 const struct kbr_log_config *config)
{
	/*
	 * A replica that is being opened may already have readers. Until it is open they take none of its
	 * locks, and read only offsets, size and flags. They see the previous log's values or zeros, and read
	 * no record because of them.
	 */
	data_race(memset(log, 0, sizeof(*log)));
	mutex_init(&log->lock);
	seqlock_init(&log->tail);
	kbr_txn_open_init(&log->txns);
	log->env = env;
	log->config = config;
	log->noted = -1;
	log->snapshot = -1;
	log->snapshot_wanted = -1;
	log->snapshot_durable = -1;
	log->half_made = -1;
	log->synced_base = S64_MIN;
	log->checkpoint_max = S64_MAX;
	/* A reader may still have a position in a log that was here before, whose batches differ. */
	log->generation = get_random_u32();
	INIT_LIST_HEAD(&log->dirty);
	INIT_LIST_HEAD(&log->doomed);
	log->epoch = -1;
	kbr_sync_target_init(&log->sync, &kbr_log_sync_ops);
	kbr_sync_target_init(&log->flush, &kbr_log_flush_ops);
	log->name = kstrdup(name, GFP_KERNEL_ACCOUNT);
	return log->name ? 0 : -ENOMEM;
}

struct kbr_segment_list *kbr_log_list_alloc(unsigned int count)
{
	struct kbr_segment_list *list;

	list = kvmalloc(struct_size(list, seg, count), GFP_KERNEL_ACCOUNT);
	if (list)
		list->count = count;
	return list;
}

void kbr_log_set_list_locked(struct kbr_log *log, struct kbr_segment_list *list)
{
	struct kbr_segment_list *old = kbr_log_list_locked(log);

	rcu_assign_pointer(log->segments, list);
	if (old)
		kvfree_rcu(old, rcu);
}

int kbr_log_set_epochs_locked(struct kbr_log *log, struct kbr_epoch_cache *cache)
{
	struct kbr_epoch_cache *old = rcu_dereference_protected(log->epochs,
								lockdep_is_held(&log->lock));

	if (IS_ERR(cache))
		return PTR_ERR(cache);
	if (cache == old)
		return 0;
	rcu_assign_pointer(log->epochs, cache);
	if (old)
		kvfree_rcu(old, rcu);
	WRITE_ONCE(log->epochs_dirty, true);
	WRITE_ONCE(log->meta_dirty, true);
	return 0;
}

int kbr_log_note_epoch_locked(struct kbr_log *log, s32 epoch, s64 start)
{
	struct kbr_epoch_cache *old = rcu_dereference_protected(log->epochs,
								lockdep_is_held(&log->lock));

	/* Nearly every append has an epoch that is already known. */
	if (likely(epoch <= kbr_epoch_last(old)))
		return 0;
	return kbr_log_set_epochs_locked(log, kbr_epoch_assign(old, epoch, start));
}

void kbr_log_free(struct kbr_log *log)
{
	struct kbr_segment *seg, *next;
	struct kbr_segment_list *list;
	unsigned int i;

	kbr_clean_forget(log);
	kbr_log_free_journal(log, false);
	mutex_lock(&log->lock);
	list = kbr_log_list_locked(log);
	for (i = 0; list && i < list->count; i++) {
		kbr_log_forget_unsynced_locked(log, list->seg[i]);
		kbr_files_detach(log, list->seg[i]);
		kbr_segment_put(list->seg[i]);
	}
	kbr_log_set_list_locked(log, NULL);
	list_for_each_entry_safe(seg, next, &log->doomed, doomed) {
		list_del_init(&seg->doomed);
		kbr_segment_put(seg);
	}
	kbr_prealloc_forget(log);
	kbr_log_set_epochs_locked(log, NULL);
	kbr_producer_table_destroy(log->producers);
	log->producers = NULL;
	kbr_txn_open_clear(&log->txns);
	kfree(log->index_tail);
	log->index_tail = NULL;
	kbr_log_remote_free_locked(log);
	kfree(log->name);
	log->name = NULL;
	WRITE_ONCE(log->size, 0);
	mutex_unlock(&log->lock);
}

void kbr_log_publish_start(struct kbr_log *log, s64 start)
{
	lockdep_assert_held(&log->lock);
	if (start < log->start && start < log->tier.floor)
		WRITE_ONCE(log->tier.floor, start);
	smp_store_release(&log->start, start);	/* (A): the list without older segments may follow */
}

void kbr_log_reset_tail(struct kbr_log *log, const struct kbr_segment *seg, s64 end)
{
	lockdep_assert_held(&log->tail.lock);
	log->tail_base = seg->base;
	memset(log->borders, 0, sizeof(log->borders));
	log->borders[0].offset = end;
	log->borders[0].pos = seg->size;
	log->borders_at = 1;
	smp_store_release(&log->end, end);	/* (B) */
}

void kbr_log_set_end_locked(struct kbr_log *log, s64 end)
{
	struct kbr_segment *seg = kbr_log_active_locked(log);

	lockdep_assert_held(&log->lock);
	write_seqlock(&log->tail);
	kbr_log_reset_tail(log, seg, end);
	write_sequnlock(&log->tail);
}

static int kbr_log_try_make(struct kbr_log *log, struct kbr_log_env *env, const char *name,
			    const u8 topic_id[16], const struct kbr_log_config *config, s64 start)
{
	int err;

	err = kbr_log_init(log, env, name, config);
	if (err)
		return err;
	WRITE_ONCE(log->start, start);
	WRITE_ONCE(log->end, start);
	WRITE_ONCE(log->synced, start);
	WRITE_ONCE(log->flushed, start);
	log->checkpoint = start;
	err = kbr_dir_mkdir(env->dir, name);
	if (err)
		goto free;
	mutex_lock(&log->lock);
	err = kbr_log_roll_locked(log);
	mutex_unlock(&log->lock);
	if (!err)
		err = kbr_log_put_metadata(env->dir, name, topic_id, false);
	if (!err)
		return 0;
	kbr_log_delete(log);
	return err;
free:
	kbr_log_free(log);
	return err;
}

int kbr_log_make(struct kbr_log *log, struct kbr_log_env *env, const char *name,
		 const u8 topic_id[16], const struct kbr_log_config *config, s64 start)
{
	unsigned int room;
	int err;

	do {
		room = READ_ONCE(env->room);
		err = kbr_log_try_make(log, env, name, topic_id, config, start);
	} while (kbr_log_made_room(env, err, room));
	return err;
}

int kbr_log_create(struct kbr_log *log, struct kbr_log_env *env, const char *name,
		   const u8 topic_id[16], const struct kbr_log_config *config, s64 start)
{
	int err;

	err = kbr_log_make(log, env, name, topic_id, config, start);
	if (err)
		return err;
	err = kbr_log_put_metadata(env->dir, name, topic_id, true);
	if (!err)
		err = kbr_dir_sync(env->dir, name);
	if (!err)
		err = kbr_dir_sync(env->dir, "");
	if (err)
		kbr_log_delete(log);
	return err;
}

int kbr_log_set_epoch(struct kbr_log *log, s32 epoch)
{
	int err = 0;

	mutex_lock(&log->lock);
	if (epoch < log->epoch)
		err = -ESTALE;
	else
		err = kbr_log_note_epoch_locked(log, epoch, log->end);
	if (!err)
		WRITE_ONCE(log->epoch, epoch);
	mutex_unlock(&log->lock);
	return err;
}

void kbr_log_stop_leading(struct kbr_log *log)
{
	struct kbr_epoch_cache *epochs;

	mutex_lock(&log->lock);
	WRITE_ONCE(log->epoch, -1);
	epochs = rcu_dereference_protected(log->epochs, lockdep_is_held(&log->lock));
	/* If this fails, the empty epochs are replaced by the next epoch that begins at the same offset. */
	kbr_log_set_epochs_locked(log, kbr_epoch_cut_end(epochs, log->end));
	mutex_unlock(&log->lock);
}

int kbr_log_producers(struct kbr_log *log, void **buf, size_t *len)
{
	int err;

	mutex_lock(&log->lock);
	err = kbr_producer_encode(log->producers, buf, len);
	mutex_unlock(&log->lock);
	return err;
}

int kbr_log_trim_epochs_locked(struct kbr_log *log)
{
	struct kbr_epoch_cache *epochs = rcu_dereference_protected(log->epochs,
								   lockdep_is_held(&log->lock));
	/* Even with no record on its disk, a tiered log must be comparable with its leader's. */
	bool prior = log->start && READ_ONCE(log->config->tiered);

	return kbr_log_set_epochs_locked(log, kbr_epoch_cut_start(epochs, log->start - prior));
}

void kbr_log_note_prior_epoch(struct kbr_log *log, s32 epoch)
{
	mutex_lock(&log->lock);
	if (log->start && log->start == log->end && kbr_log_last_epoch(log) != epoch) {
		kbr_log_set_epochs_locked(log, NULL);
		kbr_log_note_epoch_locked(log, epoch, log->start - 1);
	}
	mutex_unlock(&log->lock);
}

s32 kbr_log_last_epoch(struct kbr_log *log)
{
	s32 epoch;

	rcu_read_lock();
	epoch = kbr_epoch_last(rcu_dereference(log->epochs));
	rcu_read_unlock();
	return epoch;
}

void kbr_log_epoch_end(struct kbr_log *log, s32 epoch, s32 *found, s64 *end)
{
	rcu_read_lock();
	kbr_epoch_end(rcu_dereference(log->epochs), epoch, kbr_log_end(log), found, end);
	rcu_read_unlock();
}

s32 kbr_log_epoch_at(struct kbr_log *log, s64 offset)
{
	s32 epoch;

	rcu_read_lock();
	epoch = kbr_epoch_at(rcu_dereference(log->epochs), offset);
	rcu_read_unlock();
	return epoch;
}

int kbr_log_roll_locked(struct kbr_log *log)
{
	struct kbr_segment_list *old = kbr_log_list_locked(log), *list;
	s64 jitter = min_t(s64, READ_ONCE(log->config->segment_jitter_ms),
			   READ_ONCE(log->config->segment_ms));
	unsigned int count = old ? old->count : 0;
	struct kbr_segment *seg;
	int err;

	lockdep_assert_held(&log->lock);
	if (count && !old->seg[count - 1]->size)
		return 0;
	err = kbr_prealloc_trim(log);
	if (err)
		return err;
	seg = kbr_segment_alloc(log->end);
	list = kbr_log_list_alloc(count + 1);
	if (!seg || !list) {
		err = -ENOMEM;
		goto free;
	}
	if (jitter > 0)
		seg->jitter_ms = get_random_u32() % min_t(s64, jitter, U32_MAX);
	err = kbr_files_create(log, seg);
	if (err) {
		if (kbr_log_unlink_empty(log, seg->base))
			log->half_made = seg->base;
		goto free;
	}
	if (count) {
		memcpy(list->seg, old->seg, count * sizeof(*list->seg));
		kbr_segment_seal_index(log, old->seg[count - 1]);
		old->seg[count - 1]->meta_dirty = true;
		/* If the snapshot cannot be written, recovery starts from an older one. */
		if (!kbr_log_write_snapshot_locked(log))
			seg->snapshot_dirty = true;
		WRITE_ONCE(log->meta_dirty, true);
	}
	list->seg[count] = seg;
	kbr_log_set_list_locked(log, list);
	kbr_log_set_end_locked(log, log->end);
	return 0;
free:
	kvfree(list);
	if (seg)
		kbr_segment_put(seg);
	return err;
}

int kbr_log_roll(struct kbr_log *log, u64 bytes)
{
	int err;

	mutex_lock(&log->lock);
	err = READ_ONCE(log->stopped);
	if (!err && kbr_log_active_locked(log)->size > bytes)
		err = kbr_log_roll_locked(log);
	mutex_unlock(&log->lock);
	return err;
}

void kbr_log_abandon(struct kbr_log *log)
{
	kbr_log_close_syncs(log);
	kbr_log_free(log);
}

void kbr_log_get_stats(struct kbr_log *log, struct kbr_log_stats *stats)
{
	const struct kbr_segment_list *list;
	const struct kbr_segment *seg;

	memset(stats, 0, sizeof(*stats));
	stats->max_timestamp = -1;
	rcu_read_lock();
	list = rcu_dereference(log->segments);
	if (list) {
		stats->segments = list->count;
		seg = list->seg[list->count - 1];
		/* If the active segment is still empty, the newest record is in the previous one. */
		if (!kbr_segment_size(seg) && list->count > 1)
			seg = list->seg[list->count - 2];
		stats->max_timestamp = max_t(s64, READ_ONCE(seg->max_timestamp), -1);
	}
	rcu_read_unlock();
	stats->bytes = READ_ONCE(log->size);
	stats->unsynced_bytes = READ_ONCE(log->unsynced_bytes);
	kbr_log_get_cleaned(log, &stats->cleaned, &stats->cleaning);
}
