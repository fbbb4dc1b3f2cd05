// SPDX-License-Identifier: GPL-2.0-only
/*
 * The clean stop of logs: everything is flushed, the marker is gone, a producer snapshot is at
 * the end, and files are closed.
 *
 * A broker may have tens of thousands of logs that were written since their last snapshot. Each
 * step is done for many of them, so that they share the commits of the file system.
 */
#include <linux/kernel.h>
#include <linux/slab.h>

#include "storage/checkpoint.h"
#include "storage/log_internal.h"

static int kbr_close_trim(struct kbr_log *log)
{
	int err;

	mutex_lock(&log->lock);
	err = READ_ONCE(log->stopped) ?: kbr_prealloc_trim(log);
	mutex_unlock(&log->lock);
	return err;
}

/* Have the flusher sync the remaining bytes of all logs together. */
static void kbr_close_sync(struct kbr_log **logs, unsigned int count)
{
	unsigned int i;

	for (i = 0; i < count; i++) {
		/* kbr_close_begin() retries this, and reports a failure. */
		kbr_close_trim(logs[i]);
		if (READ_ONCE(logs[i]->flushed) < kbr_log_end(logs[i]))
			kbr_log_request_flush(logs[i]);
	}
	for (i = 0; i < count; i++)
		kbr_log_wait_syncs(logs[i]);
}

static int kbr_close_begin(struct kbr_log *log)
{
	int err = kbr_close_trim(log);

	kbr_log_close_syncs(log);
	kbr_log_clean_stop(log);
	err = READ_ONCE(log->stopped) ?: err ?: kbr_log_sync_now(log);
	if (err)
		return err;
	mutex_lock(&log->lock);
	kbr_segment_seal_index(log, kbr_log_active_locked(log));
	mutex_unlock(&log->lock);
	return 0;
}

/* Encode a producer snapshot at the log end, unless the log is unchanged since its last snapshot. */
static int kbr_close_encode(struct kbr_log *log, struct kbr_replacement *snapshot)
{
	int err = 0;

	mutex_lock(&log->lock);
	if (log->snapshot != log->end &&
	    (log->start != log->end || kbr_producer_table_count(log->producers))) {
		snapshot->dir = log->name;
		snapshot->fresh = true;
		snprintf(snapshot->name, sizeof(snapshot->name), "%020lld" KBR_SUFFIX_SNAPSHOT, log->end);
		err = kbr_producer_encode(log->producers, &snapshot->buf, &snapshot->len);
		if (err)
			snapshot->buf = NULL;
		kbr_log_active_locked(log)->snapshot_dirty = false;
	}
	mutex_unlock(&log->lock);
	return err;
}

static void kbr_close_snapshots(struct kbr_log **logs, int *errs, unsigned int count)
{
	struct kbr_replacement *snapshots = kvcalloc(count, sizeof(*snapshots), GFP_KERNEL);
	unsigned int i;

	for (i = 0; i < count; i++)
		if (!errs[i])
			errs[i] = snapshots ? kbr_close_encode(logs[i], &snapshots[i]) : -ENOMEM;
	if (!snapshots)
		return;
	kbr_checkpoint_replace_many(logs[0]->env->dir, snapshots, count);
	for (i = 0; i < count; i++) {
		if (!snapshots[i].buf)
			continue;
		errs[i] = snapshots[i].err;
		if (!errs[i]) {
			mutex_lock(&logs[i]->lock);
			kbr_log_note_snapshot_locked(logs[i]);
			logs[i]->snapshot_durable = logs[i]->end;
			mutex_unlock(&logs[i]->lock);
		}
		kvfree(snapshots[i].buf);
	}
	kvfree(snapshots);
}

void kbr_log_close_many(struct kbr_log **logs, int *errs, unsigned int count)
{
	unsigned int i;
	int err;

	if (count > 1)
		kbr_close_sync(logs, count);
	for (i = 0; i < count; i++)
		errs[i] = kbr_close_begin(logs[i]);
	kbr_log_leave_journal_many(logs, count, false);
	kbr_close_snapshots(logs, errs, count);
	kbr_log_checkpoint_many(logs, count);
	for (i = 0; i < count; i++) {
		/* A full disk may lack room for all logs at once. Retry singly: each frees its old files. */
		if (count > 1 && !logs[i]->stopped &&
		    (errs[i] == -ENOSPC || (!errs[i] && logs[i]->checkpoint != logs[i]->end))) {
			errs[i] = 0;
			kbr_close_snapshots(&logs[i], &errs[i], 1);
			kbr_log_checkpoint(logs[i]);
		}
		if (!errs[i] && (logs[i]->checkpoint != logs[i]->end || logs[i]->token))
			errs[i] = -EIO;
		err = kbr_log_unlink_doomed(logs[i]);
		errs[i] = errs[i] ?: err;
		kbr_log_free(logs[i]);
	}
}

int kbr_log_close(struct kbr_log *log)
{
	int err;

	kbr_log_close_many(&log, &err, 1);
	return err;
}
