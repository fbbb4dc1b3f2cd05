// SPDX-License-Identifier: GPL-2.0-only
/* Deletes topics; topic_ops.c says how such an operation runs. */
#include <linux/srcu.h>

#include "broker/broker_checkpoint.h"
#include "broker/cluster.h"
#include "broker/replica.h"
#include "broker/trash_record.h"
#include "groups/group_expiry.h"
#include "ops/topic_delete.h"
#include "ops/topic_ops_internal.h"

static int kbr_topic_ask_delete(struct kbr_topic *topic, bool now, u32 *op_id,
				struct kbr_refusal *why)
{
	struct kbr_cluster_request *request;

	request = kbr_cluster_request_alloc(topic->broker, KBR_REQUEST_TOPIC_DEL);
	if (!request)
		return -ENOMEM;
	kbr_topic_wish_name(&request->topic, topic);
	request->topic.now = now;
	return kbr_topic_ask(request, KBR_OP_TOPIC_DELETE, op_id, why);
}

/*
 * The order of a deletion: commit it; unpublish the topic's name and minors; mark it dead and wake sleepers, so that
 * readers see the end and writers get -ENODEV; wait for the I/O sections, after which no reference holder touches a
 * log; and move the files to the trash, which keeps them for a time.
 */
static int kbr_topic_delete_run(struct kbr_task *task)
{
	struct kbr_topic_task *todo = kbr_topic_task_of(task);
	struct kbr_broker *broker = task->broker;
	struct kbr_partition *part;
	struct kbr_topic *topic;
	struct kbr_kept *kept, *moved;
	unsigned int i;
	bool keeps;
	int err;

	err = kbr_topic_check_decided(todo, task->op);
	if (err)
		return err;
	topic = kbr_topic_find(broker, todo->name, todo->decided ? todo->id : NULL, &task->op->why);
	if (!topic)
		return -ENOENT;
	kbr_trash_sync_ids(topic);
	kept = todo->now ? NULL : kbr_trash_begin(topic);
	keeps = kept;
	err = kbr_metadata_del_topic(broker, topic->name, topic->id);
	if (err) {
		if (todo->decided && kbr_cluster_is_member(broker))
			kbr_topic_condemn(topic);
		/* After a failed sync the deletion may yet be on disk, so leave the outcome to the next start. */
		if (err == -ENOSPC)
			kbr_trash_cancel(broker, kept);
		else
			kbr_trash_end(broker, kept);
		kbr_refuse(&task->op->why, err, 0, "cannot record the deletion in %s-0",
			   KBR_METADATA_TOPIC);
		goto out;
	}
	/* Stop following first: the fetcher looks partitions up by name, and could not back off from this topic's. */
	for (i = 0; (part = kbr_topic_partition(topic, i)); i++)
		kbr_replica_unfollow(part);
	kbr_trash_set_transit(broker, kept);
	down_write(&broker->topics_sem);
	kbr_topic_erase_locked(topic);
	WRITE_ONCE(topic->state, KBR_TOPIC_DELETING);
	up_write(&broker->topics_sem);
	kbr_topic_free_minors(topic);
	kbr_topic_wake(topic);
	kbr_cluster_topic_drop(topic);
	wake_up_all(&broker->unsynced_wait);

	synchronize_srcu(&broker->io);
	/* Record the log ends, which the controller may compare for an undelete. On error they count as unknown. */
	if (kept && kbr_cluster_is_member(broker))
		kbr_kept_write(kept, topic, true);
	kbr_topic_remove_logs(topic, kbr_topic_array(topic), 0, kept);
	/* The trash may also hold the topic's records from replicas that were moved away. */
	while (todo->now && (moved = kbr_trash_pull(broker, NULL, topic->id, true)))
		kbr_trash_remove(broker, moved);
	if (todo->now)
		kbr_trash_purge_journal(broker, todo->name);
	kbr_broker_room_made(broker);
	/* Some file systems free the space only after a sync. If it fails, the next start cleans up. */
	kbr_dir_sync(broker->dir, "");
	kbr_trash_end(broker, kept);
	WRITE_ONCE(topic->state, KBR_TOPIC_DELETED);
	kbr_broker_stale_checkpoints(broker, topic->name);
	atomic_set(&broker->checkpoints_due, 1);
	kbr_topic_raise(topic, KBR_EVENT_TOPIC_DEL);
	/* Other brokers of a cluster may have its records, though this one has none. */
	kbr_groups_topic_deleted(broker, topic, keeps || (kbr_cluster_is_member(broker) && !todo->now));
	kbr_topic_put(topic);		/* the table's reference */
	kbr_metadata_compact(broker);
out:
	kbr_topic_put(topic);
	return err;
}

static int kbr_topic_queue_delete(struct kbr_broker *broker, const char *name, const u8 *id,
				  bool now, u32 *op_id, struct kbr_refusal *why)
{
	struct kbr_topic_task *todo = kbr_topic_task_alloc(name, id, kbr_topic_delete_run);
	int err;

	if (!todo)
		return -ENOMEM;
	todo->now = now;
	err = kbr_broker_queue(broker, &todo->task, KBR_OP_TOPIC_DELETE, name, op_id, why);
	if (err)
		kbr_topic_task_free(&todo->task);
	return err;
}

static int kbr_topic_begin_delete(struct kbr_broker *broker, const char *name, const u8 *id,
				  bool now, u32 *op_id, struct kbr_refusal *why)
{
	bool decided = id && kbr_cluster_is_member(broker);
	struct kbr_topic *topic;
	int err;

	topic = kbr_topic_find(broker, name, id, why);
	if (!topic)
		return -ENOENT;
	err = decided ? 0 : kbr_topic_check_own(name, why);
	if (!err && !decided && kbr_cluster_is_member(broker)) {
		err = kbr_topic_ask_delete(topic, now, op_id, why);
		kbr_topic_put(topic);
		return err;
	}
	err = err ?: kbr_topic_queue_delete(broker, name, id, now, op_id, why);
	if (err && decided)
		kbr_topic_condemn(topic);
	kbr_topic_put(topic);
	return err;
}

int kbr_topic_delete(struct kbr_broker *broker, const char *name, const u8 *id, u32 *op_id,
		     struct kbr_refusal *why)
{
	return kbr_topic_begin_delete(broker, name, id, false, op_id, why);
}

int kbr_topic_delete_now(struct kbr_broker *broker, const char *name, const u8 *id, u32 *op_id,
			 struct kbr_refusal *why)
{
	return kbr_topic_begin_delete(broker, name, id, true, op_id, why);
}
