// SPDX-License-Identifier: GPL-2.0-only
/* Brings deleted topics back, or removes their files; see broker/trash.h. */
#include <linux/slab.h>
#include <linux/string.h>

#include "auth/acl.h"
#include "broker/broker_checkpoint.h"
#include "broker/cluster.h"
#include "broker/controller_request.h"
#include "broker/disk_reserve.h"
#include "broker/partition.h"
#include "broker/trash_record.h"
#include "control/op.h"
#include "groups/group_expiry.h"
#include "ops/topic_create.h"
#include "ops/topic_ops.h"
#include "ops/undelete.h"
#include "txn/txn.h"

/**
 * struct kbr_undelete_task - the operation that undeletes or purges a topic
 * @task: the operation
 * @name: name of the deleted topic
 * @as: the name of the restored topic
 * @directory: the replica that is to be discarded
 * @has_id: the deleted topic must have @id
 * @id: UUID
 */
struct kbr_undelete_task {
	struct kbr_task task;
	char name[KBR_TOPIC_NAME_MAX + 1];
	char as[KBR_TOPIC_NAME_MAX + 1];
	char directory[KBR_KEPT_NAME_SIZE];
	bool has_id;
	u8 id[16];
};

static struct kbr_undelete_task *kbr_undelete_task_of(struct kbr_task *task)
{
	return container_of(task, struct kbr_undelete_task, task);
}

static void kbr_undelete_task_free(struct kbr_task *task)
{
	kfree(kbr_undelete_task_of(task));
}

static int kbr_undelete_refuse_none(const char *name, struct kbr_refusal *why)
{
	return kbr_refuse(why, -ENOENT, 0, "no records of a deleted topic %.80s are left", name);
}

/* Finish an undelete. Checkpoint the log starts first, because only the trash record has stored them so far. */
static void kbr_undelete_end(struct kbr_broker *broker, struct kbr_kept *kept)
{
	if (kbr_broker_save_offsets(broker) == -ENOSPC && kbr_reserve_spend(broker))
		kbr_broker_save_offsets(broker);
	kbr_trash_remove(broker, kept);
}

/* Restore @kept as the topic @as. A member uses the controller's @found, and the old count @partitions. */
static int kbr_undelete_topic(struct kbr_broker *broker, struct kbr_kept *kept, const char *as,
			      struct kbr_topic_record *found, u32 partitions, struct kbr_op *op)
{
	struct kbr_kept_record *record = kzalloc(sizeof(*record), GFP_KERNEL);
	struct kbr_topic_return back = { .kept = kept, .partitions = partitions };
	int err;

	if (!record)
		return -ENOMEM;
	err = kbr_kept_read(broker, kept->key, record);
	if (err) {
		kbr_refuse(&op->why, err, 0, "cannot read the metadata of deleted topic %s",
			   kept->name);
	} else {
		record->topic.name = as;
		back.logs = record->logs;
		/* Measure the size again if some of the logs return to the trash. */
		kept->measured = false;
		err = kbr_topic_add(broker, found ?: &record->topic, &back, op);
		kbr_acls_ask_again(broker);
	}
	kbr_kept_record_free(record);
	kfree(record);
	return err;
}

/* Abort the open transactions that know the topic only by name, whether by its old name or its new one. */
static void kbr_undelete_abort_txns(struct kbr_broker *broker, const struct kbr_kept *kept,
				    const char *as)
{
	kbr_txns_topic_returns(broker, as);
	if (kept && strcmp(kept->name, as))
		kbr_txns_topic_returns(broker, kept->name);
}

void kbr_undelete_condemned(struct kbr_topic *topic)
{
	kbr_txns_topic_returns(topic->broker, topic->name);
	smp_store_release(&topic->condemned, false);	/* pairs with kbr_topic_unless_condemned() */
	kbr_groups_topic_added(topic->broker, topic);
	kbr_txns_topic_added(topic->broker, topic->id);
}

static int kbr_undelete_run(struct kbr_task *task)
{
	struct kbr_undelete_task *todo = kbr_undelete_task_of(task);
	struct kbr_broker *broker = task->broker;
	struct kbr_kept *kept;
	int err;

	if (kbr_cluster_is_member(broker))
		return kbr_refuse(&task->op->why, -EAGAIN, 0,
				  "the broker has just joined a cluster; try again");
	kept = kbr_trash_pull_back(broker, todo->name, todo->has_id ? todo->id : NULL);
	if (!kept)
		return kbr_undelete_refuse_none(todo->name, &task->op->why);
	kbr_undelete_abort_txns(broker, kept, todo->as);
	err = kbr_undelete_topic(broker, kept, todo->as, NULL, 0, task->op);
	if (err)
		kbr_trash_end(broker, kept);
	else
		kbr_undelete_end(broker, kept);
	return err;
}

int kbr_undelete_told(struct kbr_broker *broker, struct kbr_topic_record *found, u32 partitions,
		      struct kbr_op *op)
{
	const struct kbr_topic_return none = { .partitions = partitions };
	struct kbr_kept *kept = kbr_trash_pull_back(broker, NULL, found->id);
	int err = -EBADMSG;

	kbr_undelete_abort_txns(broker, kept, found->name);
	if (kept)
		err = kbr_undelete_topic(broker, kept, found->name, found, partitions, op);
	if (kept && err)
		kbr_trash_end(broker, kept);
	else if (kept)
		kbr_undelete_end(broker, kept);
	/* If the trash record is missing or damaged, continue without logs: other brokers have the data. */
	if (err != -EBADMSG)
		return err;
	err = kbr_topic_add(broker, found, &none, op);
	/* List the logs, so that the next start also sees them as missing. On error the next checkpoint does it. */
	if (!err)
		kbr_broker_save_logs(broker);
	return err;
}

static int kbr_purge_run(struct kbr_task *task)
{
	struct kbr_undelete_task *todo = kbr_undelete_task_of(task);
	struct kbr_broker *broker = task->broker;
	struct kbr_kept *kept;
	bool some = false;

	while (!READ_ONCE(broker->dead) &&
	       (kept = kbr_trash_pull(broker, todo->name, todo->has_id ? todo->id : NULL, true))) {
		kbr_trash_remove(broker, kept);
		some = true;
	}
	if (some)
		kbr_trash_purge_journal(broker, todo->name);
	return some ? 0 : kbr_undelete_refuse_none(todo->name, &task->op->why);
}

static int kbr_discard_run(struct kbr_task *task)
{
	struct kbr_undelete_task *todo = kbr_undelete_task_of(task);
	struct kbr_kept *kept = kbr_trash_pull_dir(task->broker, todo->name, todo->directory);

	if (!kept)
		return kbr_refuse(&task->op->why, -ENOENT, 0, "the broker keeps no such directory");
	return kbr_trash_remove(task->broker, kept);
}

/* Ask the controller to undelete the topic, or, if @as is NULL, to have all brokers remove its files. */
static int kbr_undelete_ask(struct kbr_broker *broker, const char *name, const u8 *id,
			    const char *as, u32 *op_id, struct kbr_refusal *why)
{
	struct kbr_cluster_request *request;
	struct kbr_topic_wish *wish;

	request = kbr_cluster_request_alloc(broker, as ? KBR_REQUEST_TOPIC_UNDEL :
							 KBR_REQUEST_TOPIC_DEL);
	if (!request)
		return -ENOMEM;
	wish = &request->topic;
	strscpy(wish->name, name, sizeof(wish->name));
	wish->now = !as;
	if (as && strcmp(as, name))
		strscpy(wish->as, as, sizeof(wish->as));
	wish->has_id = id;
	if (id)
		memcpy(wish->id, id, sizeof(wish->id));
	return kbr_topic_ask(request, as ? KBR_OP_TOPIC_UNDELETE : KBR_OP_TOPIC_PURGE, op_id, why);
}

/* The id of the topic that was deleted last under @name, as far as this broker knows */
static bool kbr_undelete_find_id(struct kbr_broker *broker, const char *name, u8 id[16])
{
	struct kbr_kept *kept = kzalloc(sizeof(*kept), GFP_KERNEL);
	bool found = false;

	while (kept && kbr_trash_next(broker, kept)) {
		if (kept->partition >= 0 || strcmp(kept->name, name))
			continue;
		memcpy(id, kept->id, sizeof(kept->id));
		found = true;
	}
	kfree(kept);
	return found;
}

static int kbr_undelete_queue(struct kbr_broker *broker, const char *name, const u8 *id,
			      const char *as, const char *directory, u32 *op_id,
			      struct kbr_refusal *why)
{
	struct kbr_undelete_task *todo = kzalloc(sizeof(*todo), GFP_KERNEL);
	int err;

	if (!todo)
		return -ENOMEM;
	strscpy(todo->name, name, sizeof(todo->name));
	todo->has_id = id;
	if (id)
		memcpy(todo->id, id, sizeof(todo->id));
	todo->task.free = kbr_undelete_task_free;
	todo->task.run = as ? kbr_undelete_run : directory ? kbr_discard_run : kbr_purge_run;
	strscpy(todo->as, as ?: "", sizeof(todo->as));
	strscpy(todo->directory, directory ?: "", sizeof(todo->directory));
	err = kbr_broker_queue(broker, &todo->task, as ? KBR_OP_TOPIC_UNDELETE : KBR_OP_TOPIC_PURGE,
			       as ?: name, op_id, why);
	if (err)
		kfree(todo);
	return err;
}

int kbr_topic_undelete(struct kbr_broker *broker, const char *name, const u8 *id, const char *as,
		       u32 *op_id, struct kbr_refusal *why)
{
	bool member = kbr_cluster_is_member(broker);
	struct kbr_topic *topic;
	u8 last[16];
	int err;

	err = kbr_topic_name_check(as ?: name, why);
	if (!err && as)
		err = kbr_topic_check_name_free(as, why);
	if (err)
		return err;
	if (!member && !kbr_trash_has(broker, name, id, false))
		return kbr_undelete_refuse_none(name, why);
	topic = kbr_topic_lookup(broker, as ?: name);
	if (topic) {
		kbr_topic_put(topic);
		return kbr_refuse(why, -EEXIST, 0, "topic %.80s already exists", as ?: name);
	}
	if (!member)
		return kbr_undelete_queue(broker, name, id, as ?: name, NULL, op_id, why);
	/* With the id, the request can be repeated if its answer is lost. */
	if (!id && kbr_undelete_find_id(broker, name, last))
		id = last;
	return kbr_undelete_ask(broker, name, id, as ?: name, op_id, why);
}

int kbr_topic_purge(struct kbr_broker *broker, const char *name, const u8 *id, u32 *op_id,
		    struct kbr_refusal *why)
{
	/* A request with a topic id is the controller's decision, and is carried out locally. */
	bool ask = !id && kbr_cluster_is_member(broker);

	/* Every broker of a cluster knows all deleted topics, even those of which it has no files. */
	if (!kbr_trash_has(broker, name, id, !ask))
		return kbr_undelete_refuse_none(name, why);
	if (ask)
		return kbr_undelete_ask(broker, name, NULL, NULL, op_id, why);
	return kbr_undelete_queue(broker, name, id, NULL, NULL, op_id, why);
}

int kbr_topic_discard(struct kbr_broker *broker, const char *name, const char *directory,
		      u32 *op_id, struct kbr_refusal *why)
{
	return kbr_undelete_queue(broker, name, NULL, NULL, directory, op_id, why);
}
