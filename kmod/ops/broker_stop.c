// SPDX-License-Identifier: GPL-2.0-only
/*
 * Stops a broker: on request, when its network namespace ends, or when its
 * start has failed. Runs on the broker's ordered queue, after all earlier
 * operations.
 */
#include <linux/module.h>
#include <linux/printk.h>
#include <linux/srcu.h>

#include "broker/broker.h"
#include "broker/broker_checkpoint.h"
#include "broker/cluster.h"
#include "broker/disk_reserve.h"
#include "broker/expiry.h"
#include "broker/partition.h"
#include "broker/partition_life.h"
#include "broker/server_ops.h"
#include "broker/topic.h"
#include "control/fetcher_ops.h"
#include "control/op.h"
#include "devgroups/devgroup_local.h"
#include "devgroups/devgroup_offsets.h"
#include "groups/group.h"
#include "metadata/broker_dir.h"
#include "metadata/metadata.h"
#include "ops/broker_stop.h"
#include "ops/own_files.h"
#include "remote/call.h"
#include "remote/forward.h"
#include "share/queue.h"
#include "txn/txn.h"

/**
 * struct kbr_stop_logs - logs of partitions that are closed together
 * @broker: their broker
 * @op: the operation that reports the progress, or NULL
 * @done: logs that were closed
 * @err: the first error
 * @unsynced: a log had records that could not be synced
 * @count: entries of @log
 * @log: logs that are still open; their topics stay in the broker's table meanwhile
 */
struct kbr_stop_logs {
	struct kbr_broker *broker;
	struct kbr_op *op;
	u32 done;
	int err;
	bool unsynced;
	unsigned int count;
	struct kbr_log *log[KBR_CHECKPOINT_LOGS_MAX];
};

static void kbr_stop_close_logs(struct kbr_stop_logs *logs)
{
	int errs[KBR_CHECKPOINT_LOGS_MAX];
	const struct kbr_partition *part;
	unsigned int i;

	if (!logs->count)
		return;
	kbr_log_close_many(logs->log, errs, logs->count);
	for (i = 0; i < logs->count; i++) {
		if (!errs[i])
			continue;
		part = container_of(logs->log[i], struct kbr_partition, log);
		pr_err("%s: %s-%u: failed to close the log cleanly (%d); it will be recovered at the next startup\n",
		       logs->broker->name, part->topic->name, part->index, errs[i]);
		logs->err = logs->err ?: errs[i];
		/* A damaged log has been reported, and its repair needs this stop. */
		if (errs[i] != -EBADMSG && kbr_log_synced(logs->log[i]) < kbr_log_end(logs->log[i]))
			logs->unsynced = true;
	}
	logs->done += logs->count;
	logs->count = 0;
	if (logs->op)
		kbr_op_progress(logs->op, logs->done, logs->broker->partitions_count);
}

/* Add @topic's logs to the batch @logs for closing, or abandon them if not @clean. The logs have no users left. */
static void kbr_stop_close_topic(struct kbr_topic *topic, bool clean, struct kbr_stop_logs *logs)
{
	struct kbr_partition *part;
	unsigned int i;

	for (i = 0; (part = kbr_topic_partition(topic, i)); i++) {
		kbr_forward_retire(part);
		kbr_partition_retire(part);
		/* A partition that was stopped or never opened may hold unsynced data, so the stop is not clean. */
		if (!kbr_partition_serves(part) && kbr_partition_state(part) != KBR_PARTITION_REMOTE)
			logs->err = logs->err ?: -EIO;
		if (!part->opened)
			continue;
		kbr_partition_set_opened(part, false);
		if (!clean) {
			kbr_log_abandon(&part->log);
			continue;
		}
		logs->log[logs->count++] = &part->log;
		if (logs->count == ARRAY_SIZE(logs->log))
			kbr_stop_close_logs(logs);
	}
}

/* Wake the writers that waited for the final sync of @topic's logs. Records not synced by now never will be. */
static void kbr_stop_end_waits(struct kbr_topic *topic)
{
	struct kbr_partition *part;
	unsigned int i;

	for (i = 0; (part = kbr_topic_partition(topic, i)); i++) {
		/* Pairs with the acquire in kbr_partition_last_fate(). */
		cmpxchg_release(&part->state, KBR_PARTITION_LEADER, KBR_PARTITION_OFFLINE);
		kbr_partition_wake(part);
	}
}

/* Remove all topics from the table. A topic that a device has open stays allocated, without its logs. */
static void kbr_stop_drop_topics(struct kbr_broker *broker)
{
	struct kbr_topic *topic;
	struct rb_node *node;

	for (;;) {
		topic = NULL;
		down_write(&broker->topics_sem);
		node = rb_first(&broker->topics);
		if (node) {
			topic = rb_entry(node, struct kbr_topic, node);
			kbr_topic_erase_locked(topic);
		}
		up_write(&broker->topics_sem);
		if (!topic)
			break;
		kbr_stop_end_waits(topic);
		kbr_topic_free_minors(topic);
		kbr_topic_put(topic);
	}
}

/*
 * Set @dead so that no new I/O begins, wake all sleepers, wait for the running I/O sections, and close the logs. The
 * clean shutdown marker is written last, because it promises that everything else is on disk.
 */
int kbr_broker_take_down(struct kbr_broker *broker, bool clean, struct kbr_op *op)
{
	struct kbr_stop_logs logs = { .broker = broker, .op = op };
	struct kbr_topic *topic;
	int err = 0;

	WRITE_ONCE(broker->dead, true);
	kbr_topics_wake(broker);
	synchronize_srcu(&broker->io);
	cancel_delayed_work_sync(&broker->upkeep);
	cancel_delayed_work_sync(&broker->cleaner);
	cancel_work_sync(&broker->held);
	cancel_work_sync(&broker->losses);
	cancel_work(&broker->own_files);	/* It cannot be running: this is its queue. */
	cancel_work_sync(&broker->checkpoint);
	kbr_trash_stop(broker);
	kbr_tier_stop(&broker->tier);
	if (clean) {
		/* Save a pending clock jump now, or the next start would trust the time of this stop. */
		kbr_expiry_now_ms(broker);
		kbr_reserve_ease_stop(broker);
	}

	if (clean && broker->metadata)
		err = kbr_broker_save_cleaned(broker);
	for (topic = kbr_topic_next(broker, NULL); topic;
	     topic = kbr_topic_walk_next(broker, topic))
		kbr_stop_close_topic(topic, clean, &logs);
	kbr_stop_close_logs(&logs);
	err = logs.err ?: err;
	if (clean && broker->metadata)
		err = kbr_broker_write_checkpoints(broker) ?: err;
	err = kbr_metadata_close(broker, !clean) ?: err;
	if (broker->env_ready) {
		if (clean)
			err = kbr_journal_remove(&broker->env.journal) ?: err;
		kbr_log_env_stop(&broker->env);
		WRITE_ONCE(broker->env_ready, false);
	}
	if (clean && !err)
		err = kbr_broker_dir_put_marker(broker, max(kbr_cluster_epoch(broker),
							    broker->previous_epoch));
	if (clean && err)
		pr_warn("%s: failed to stop cleanly (%d); the logs will be recovered at the next startup\n",
			broker->name, err);
	kbr_stop_drop_topics(broker);
	kbr_file_close(broker->lock_file);
	broker->lock_file = NULL;
	return logs.unsynced ? -EIO : 0;
}

void kbr_broker_stop_work(struct work_struct *work)
{
	struct kbr_broker *broker = container_of(work, struct kbr_broker, stop);
	struct kbr_op *op = broker->stop_op;
	bool clean = !broker->crash;
	int err = 0, lost = 0;

	if (op)
		kbr_op_start(op);
	/* A failed start has already cleaned up. */
	if (READ_ONCE(broker->state) == KBR_BROKER_STOPPING && broker->dir) {
		kbr_broker_raise(broker);
		kbr_shares_close(broker);
		/* Fail the requests that wait for the controller first, because the server's stop waits for them. */
		kbr_cluster_stop(broker);
		kbr_calls_stop(broker);
		kbr_share_calls_stop(broker);
		kbr_devgroup_locals_stop(broker);
		if (kbr_fetcher())
			kbr_fetcher()->stop(broker);
		kbr_forward_stop(broker);
		/* Stop these while the logs still work, to write pending offsets and answer accepted requests. */
		kbr_devgroups_stop(broker);
		kbr_devgroup_outbox_stop(broker);
		kbr_devgroup_locals_free(broker);
		kbr_txns_stop(broker);
		kbr_groups_stop(broker);
		kbr_server()->stop(broker, clean && !broker->net_gone);
		if (clean)
			lost = kbr_own_files_restore(broker, true);
		err = kbr_broker_take_down(broker, clean, op);
		/* With -ENOENT the whole directory is gone, so there is nothing to repair. */
		if (op && !err && lost && lost != -ENOENT)
			err = kbr_refuse(&op->why, -EBADMSG, 0,
					 "it has stopped, but could not restore its corrupt files");
		kbr_broker_set_state(broker, KBR_BROKER_STOPPED);
		pr_info("%s: %s\n", broker->name, clean ? "stopped" : "stopped without a final sync");
		kbr_broker_unpublish(broker);
		kbr_broker_put_dirs(broker);
		module_put(THIS_MODULE);
	}
	if (op)
		kbr_op_end(op, err);
	kbr_broker_put(broker);
}
