// SPDX-License-Identifier: GPL-2.0-only
/*
 * Creates, deletes and alters topics. Each operation first checks, in the
 * caller's context, what needs no disk. It then runs on the broker's ordered
 * queue, so that no two of them run at the same time.
 */
#define pr_fmt(fmt) "kbroker: " fmt

#include <linux/printk.h>
#include <linux/slab.h>
#include <linux/srcu.h>
#include <linux/uuid.h>
#include <linux/kbroker_netlink.h>

#include "auth/acl.h"
#include "auth/audit.h"
#include "base/clock.h"
#include "broker/broker_checkpoint.h"
#include "broker/cluster.h"
#include "broker/controller_request.h"
#include "broker/devnode.h"
#include "broker/mode.h"
#include "broker/partition.h"
#include "broker/partition_life.h"
#include "broker/partition_txn.h"
#include "broker/replica.h"
#include "broker/topic.h"
#include "broker/trash_record.h"
#include "control/config_set.h"
#include "control/event.h"
#include "control/op.h"
#include "devgroups/devgroup_outbox.h"
#include "groups/group.h"
#include "groups/group_expiry.h"
#include "metadata/metadata.h"
#include "ops/broker_ops.h"
#include "ops/topic_ops.h"
#include "ops/undelete.h"
#include "remote/forward.h"
#include "storage/log_gaps.h"
#include "txn/txn.h"

#define KBR_MIN_INSYNC	"min.insync.replicas"

/* Partitions between two reports of progress */
#define KBR_TOPIC_PROGRESS_STEP	64

/**
 * struct kbr_topic_task - one operation on a topic
 * @task: the operation
 * @name: topic
 * @found: for a creation, the topic to create
 * @change: for an alteration, the change; the task owns its config sets
 * @decided: @id is valid; on a member this means that the controller has decided the operation
 * @now: for a deletion: remove the files instead of moving them to the trash
 * @undeleted: create: see struct kbr_topic_params
 * @id: UUID
 */
struct kbr_topic_task {
	struct kbr_task task;
	char name[KBR_TOPIC_NAME_MAX + 1];
	struct kbr_topic_record found;
	struct kbr_topic_change change;
	bool decided;
	bool now;
	u32 undeleted;
	u8 id[16];
};

static struct kbr_topic_task *kbr_topic_task_of(struct kbr_task *task)
{
	return container_of(task, struct kbr_topic_task, task);
}

static void kbr_topic_task_free(struct kbr_task *task)
{
	struct kbr_topic_task *todo = kbr_topic_task_of(task);

	kbr_config_set_free(&todo->found.configs);
	kbr_config_set_free(&todo->change.set);
	kbr_config_set_free(&todo->change.del);
	kfree(todo);
}

/* @id is NULL if the request names no topic id. */
static struct kbr_topic_task *kbr_topic_task_alloc(const char *name, const u8 *id,
						   int (*run)(struct kbr_task *task))
{
	struct kbr_topic_task *todo = kzalloc(sizeof(*todo), GFP_KERNEL);

	if (!todo)
		return NULL;
	strscpy(todo->name, name, sizeof(todo->name));
	todo->found.name = todo->name;
	todo->decided = id;
	if (id)
		memcpy(todo->id, id, sizeof(todo->id));
	todo->task.run = run;
	todo->task.free = kbr_topic_task_free;
	return todo;
}

/* Refuse a queued operation if the broker has joined a cluster meanwhile: now only the controller decides. */
static int kbr_topic_check_decided(const struct kbr_topic_task *todo, struct kbr_op *op)
{
	if (todo->decided || !kbr_cluster_is_member(todo->task.broker))
		return 0;
	return kbr_refuse(&op->why, -EAGAIN, 0,
			  "the broker has just joined a cluster; try again");
}

/* Get a reference to the topic @name, which must have @id if that is given. Return: NULL, with @why filled. */
static struct kbr_topic *kbr_topic_find(struct kbr_broker *broker, const char *name, const u8 *id,
					struct kbr_refusal *why)
{
	struct kbr_topic *topic = kbr_topic_lookup(broker, name);

	if (!topic) {
		kbr_refuse(why, -ENOENT, 0, "topic %.80s does not exist", name);
		return NULL;
	}
	if (!id || !memcmp(topic->id, id, sizeof(topic->id)))
		return topic;
	kbr_topic_put(topic);
	kbr_refuse(why, -ENOENT, KBROKER_A_TOPIC_ID, "the id of topic %.80s is not the one in the request",
		   name);
	return NULL;
}

static void kbr_topic_raise(struct kbr_topic *topic, enum kbr_event_kind kind)
{
	struct kbr_event event = {
		.kind = kind,
		.broker = topic->broker,
		.topic = topic,
	};

	kbr_event_raise(topic->broker->knet, &event);
}

/* ---- asking the controller ---- */

int kbr_ask_controller(struct kbr_cluster_request *request, int kind, const char *object,
		       u32 *op_id, struct kbr_refusal *why)
{
	struct kbr_broker *broker = request->broker;
	struct kbr_net *knet = broker->knet;
	struct kbr_op *op;
	int err;

	mutex_lock(&knet->admin);
	err = kbr_broker_check_running(broker, why);
	if (err)
		goto unlock;
	request->validate = kind == KBR_OP_VALIDATE;
	op = kbr_op_create(knet, kind, object);
	err = -ENOMEM;
	if (!op)
		goto unlock;
	*op_id = op->id;
	kbr_op_start(op);
	request->op = op;
	err = kbr_cluster_request_open(request, READ_ONCE(broker->config.request_timeout_ms), why);
	if (err) {
		request->op = NULL;
		kbr_op_end(op, err);
	}
unlock:
	mutex_unlock(&knet->admin);
	kbr_cluster_request_put(request);
	return err;
}

int kbr_topic_ask(struct kbr_cluster_request *request, int kind, u32 *op_id,
		  struct kbr_refusal *why)
{
	return kbr_ask_controller(request, kind, request->topic.name, op_id, why);
}

static int kbr_topic_wish_assign(struct kbr_topic_wish *wish, const __be32 *assignment, size_t len)
{
	if (!len)
		return 0;
	wish->assignment = kvmalloc(len, GFP_KERNEL);
	if (!wish->assignment)
		return -ENOMEM;
	memcpy(wish->assignment, assignment, len);
	wish->assignment_len = len;
	return 0;
}

static void kbr_topic_wish_name(struct kbr_topic_wish *wish, const struct kbr_topic *topic)
{
	strscpy(wish->name, topic->name, sizeof(wish->name));
	wish->has_id = true;
	memcpy(wish->id, topic->id, sizeof(wish->id));
}

/* Report a refused creation to the coordinators. A successful one arrives later as the controller's decision. */
static void kbr_topic_create_answered(struct kbr_cluster_request *request, int err)
{
	if (err) {
		kbr_groups_topic_told(request->broker, request->topic.name, err);
		kbr_txns_topic_told(request->broker, request->topic.name, err);
	}
}

/* Is the config @name set explicitly, for this broker or for the whole cluster? */
static bool kbr_topic_broker_sets(struct kbr_broker *broker, const char *name)
{
	bool set;

	down_read(&broker->topics_sem);
	set = kbr_config_set_get(&broker->config_set, name) || kbr_config_set_get(&broker->default_set, name);
	up_read(&broker->topics_sem);
	return set;
}

bool kbr_topic_inherits(const struct kbr_broker *broker, const char *name)
{
	return !kbr_cluster_is_member(broker) || strcmp(name, KBR_MIN_INSYNC);
}

/* Copy the broker's min.insync.replicas to a new cluster topic; to an internal topic only if it is above 1. */
static int kbr_topic_put_minimum(struct kbr_broker *broker, struct kbr_config_set *set,
				 bool internal)
{
	u32 min = READ_ONCE(broker->config.topic.min_insync_replicas);
	char text[12];

	if (kbr_config_set_get(set, KBR_MIN_INSYNC) ||
	    !kbr_topic_broker_sets(broker, KBR_MIN_INSYNC) || (internal && min == 1))
		return 0;
	snprintf(text, sizeof(text), "%u", min);
	return kbr_config_set_put(set, KBR_MIN_INSYNC, text);
}

int kbr_topic_predict(struct kbr_broker *broker, s16 *factor, struct kbr_config_set *configs)
{
	int err = kbr_cluster_is_member(broker) ? kbr_topic_put_minimum(broker, configs, false) : 0;
	char text[12];

	if (*factor < 0 && kbr_topic_broker_sets(broker, "default.replication.factor"))
		*factor = READ_ONCE(broker->config.default_replication_factor);
	else if (*factor < 0)
		*factor = clamp(kbr_cluster_peers(broker), 1u, 3u);
	if (err || *factor < 3 || kbr_config_set_get(configs, KBR_MIN_INSYNC))
		return err;
	/* The controller sets a majority; see kbd_default_minimum(). */
	snprintf(text, sizeof(text), "%d", *factor / 2 + 1);
	return kbr_config_set_put(configs, KBR_MIN_INSYNC, text);
}

/* Ask the controller to create the topic that @found describes. */
static int kbr_topic_ask_create(struct kbr_broker *broker, const struct kbr_topic_params *params,
				const struct kbr_topic_record *found, u32 *op_id,
				struct kbr_refusal *why)
{
	struct kbr_cluster_request *request;
	struct kbr_topic_wish *wish;
	int err;

	request = kbr_cluster_request_alloc(broker, KBR_REQUEST_TOPIC_NEW);
	if (!request)
		return -ENOMEM;
	request->done = kbr_topic_create_answered;
	wish = &request->topic;
	strscpy(wish->name, params->name, sizeof(wish->name));
	wish->partitions = found->partitions;
	wish->replication_factor = found->replication_factor;
	wish->owner = (struct kbr_owner) {
		.set_uid = true,
		.set_gid = true,
		.set_mode = true,
		.uid = make_kuid(&init_user_ns, found->uid),
		.gid = make_kgid(&init_user_ns, found->gid),
		.mode = found->mode,
	};
	err = kbr_topic_wish_assign(wish, params->assignment, params->assignment_len) ?:
	      kbr_config_set_copy(&wish->set, &params->configs) ?:
	      kbr_topic_put_minimum(broker, &wish->set, params->internal);
	if (err) {
		kbr_cluster_request_put(request);
		return err;
	}
	return kbr_topic_ask(request, params->validate_only ? KBR_OP_VALIDATE : KBR_OP_TOPIC_CREATE,
			     op_id, why);
}

static int kbr_topic_ask_alter(struct kbr_topic *topic, const struct kbr_topic_change *change,
			       u32 *op_id, struct kbr_refusal *why)
{
	struct kbr_cluster_request *request;
	struct kbr_topic_wish *wish;
	int err;

	request = kbr_cluster_request_alloc(topic->broker, KBR_REQUEST_TOPIC_SET);
	if (!request)
		return -ENOMEM;
	wish = &request->topic;
	kbr_topic_wish_name(wish, topic);
	wish->partitions = max(change->partitions, 0);
	wish->owner = change->owner;
	err = kbr_topic_wish_assign(wish, change->assignment, change->assignment_len) ?:
	      kbr_config_set_copy(&wish->set, &change->set) ?:
	      kbr_config_set_copy(&wish->del, &change->del);
	if (err) {
		kbr_cluster_request_put(request);
		return err;
	}
	return kbr_topic_ask(request, change->validate_only ? KBR_OP_VALIDATE : KBR_OP_TOPIC_ALTER,
			     op_id, why);
}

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

int kbr_topic_elect(struct kbr_broker *broker, const struct kbr_topic *topic, u32 partition,
		    bool unclean, u32 *op_id, struct kbr_refusal *why)
{
	struct kbr_cluster_request *request;

	request = kbr_cluster_request_alloc(broker, unclean ? KBR_REQUEST_ELECT_UNCLEAN :
							      KBR_REQUEST_ELECT);
	if (!request)
		return -ENOMEM;
	if (topic)
		kbr_topic_wish_name(&request->topic, topic);
	request->topic.partition = partition;
	return kbr_topic_ask(request, KBR_OP_TOPIC_ALTER, op_id, why);
}

int kbr_topic_reassign(const struct kbr_topic *topic, u32 partition, const __be32 *replicas,
		       size_t len, u32 *op_id, struct kbr_refusal *why)
{
	struct kbr_cluster_request *request;
	int err;

	request = kbr_cluster_request_alloc(topic->broker, KBR_REQUEST_REASSIGN);
	if (!request)
		return -ENOMEM;
	kbr_topic_wish_name(&request->topic, topic);
	request->topic.partition = partition;
	err = kbr_topic_wish_assign(&request->topic, replicas, len);
	if (err) {
		kbr_cluster_request_put(request);
		return err;
	}
	return kbr_topic_ask(request, KBR_OP_TOPIC_ALTER, op_id, why);
}

/* ---- partitions ---- */

s32 kbr_topic_count_replicas(struct kbr_partition *part)
{
	enum kbroker_replica_role role;
	struct kbr_replica_state told;

	if (!kbr_replica_get(part, &told, &role))
		return READ_ONCE(part->topic->replication_factor);
	return told.replicas.count - hweight16(told.removing);
}

/* Create the logs of the partitions from index @from on. On error, remove them again. */
static int kbr_topic_create_logs(struct kbr_topic *topic, struct kbr_partition_array *array,
				 unsigned int from, struct kbr_op *op)
{
	struct kbr_broker *broker = topic->broker;
	unsigned int i;
	int err = 0;

	for (i = from; i < array->count; i++) {
		err = kbr_partition_create(array->part[i]);
		if (err) {
			kbr_refuse(&op->why, err, 0, "cannot create partition %u of %s%s", i,
				   topic->name,
				   err == -EEXIST ? ": its directory already exists" :
				   err == -ENOSPC ? ": the disk is full" : "");
			break;
		}
		if (!((i - from + 1) % KBR_TOPIC_PROGRESS_STEP))
			kbr_op_progress(op, i - from + 1, array->count - from);
		if (READ_ONCE(broker->give_up)) {
			err = -ECANCELED;
			i++;
			break;
		}
	}
	/* One sync for all; the files themselves are synced with their first record. */
	if (!err)
		err = kbr_dir_sync(broker->dir, "");
	if (!err)
		return 0;
	while (i-- > from) {
		kbr_partition_set_opened(array->part[i], false);
		kbr_log_discard(&array->part[i]->log);
	}
	return err;
}

/* Detach the logs from the journal in batches. Otherwise each log's removal would do so with two syncs. */
static void kbr_topic_leave_journal(struct kbr_partition_array *array, unsigned int from)
{
	struct kbr_log *logs[KBR_CHECKPOINT_LOGS_MAX];
	unsigned int i, count = 0;

	for (i = from; i < array->count; i++) {
		if (array->part[i]->opened)
			logs[count++] = &array->part[i]->log;
		if (count == ARRAY_SIZE(logs) || i == array->count - 1) {
			kbr_log_leave_journal_many(logs, count, false);
			count = 0;
		}
	}
}

/* Move all logs of a topic that is no longer in use to @kept, or remove them if that is NULL. */
static void kbr_topic_remove_logs(struct kbr_topic *topic, struct kbr_partition_array *array,
				  unsigned int from, struct kbr_kept *kept)
{
	bool open;
	unsigned int i;
	int err;

	kbr_topic_leave_journal(array, from);
	for (i = from; i < array->count; i++) {
		struct kbr_partition *part = array->part[i];

		kbr_forward_retire(part);
		kbr_partition_retire(part);
		open = part->opened;
		if (!open && kbr_partition_state(part) != KBR_PARTITION_FAILED)
			continue;
		kbr_partition_set_opened(part, false);
		err = kbr_trash_take(kept, part, open);
		if (err)
			pr_warn_ratelimited("%s: %s-%u: failed to remove its files (%d); trying again at the next startup\n",
					    topic->broker->name, topic->name, i, err);
		kbr_partition_set_state(part, KBR_PARTITION_DELETED);
	}
}

/* ---- create ---- */

static int kbr_topic_publish(struct kbr_topic *topic)
{
	struct kbr_broker *broker = topic->broker;
	int err;

	topic->added_ms = kbr_clock_mono_ms();
	down_write(&broker->topics_sem);
	err = kbr_topic_insert_locked(topic);
	if (!err)
		WRITE_ONCE(topic->state, KBR_TOPIC_ACTIVE);
	up_write(&broker->topics_sem);
	return err;
}

static int kbr_topic_check_room(struct kbr_broker *broker, unsigned int more,
				struct kbr_refusal *why)
{
	if (READ_ONCE(broker->partitions_count) + more > KBR_BROKER_PARTITIONS_MAX)
		return kbr_refuse(why, -E2BIG, 0,
				  "a broker can have at most %d partitions",
				  KBR_BROKER_PARTITIONS_MAX);
	return 0;
}

/* Move one log of an undeleted topic back from the trash, and open it. */
static int kbr_topic_restore_log(struct kbr_partition *part, const struct kbr_kept *kept,
				 const struct kbr_kept_log *log)
{
	char from[KBR_KEPT_NAME_SIZE], to[KBR_PARTITION_NAME_SIZE];
	struct kbr_log_report report;
	int err;

	kbr_kept_dir(kept, part->index, from);
	kbr_partition_name(part, to);
	err = kbr_dir_rename(part->topic->broker->dir, from, to);
	/* A standalone broker does not keep logs that never had a record. The open creates such a log again. */
	if (err && err != -ENOENT)
		return err;
	err = kbr_partition_open(part, false, log->recovery, log->start, log->hw, &report);
	/* The log may have been stored without a record of its gaps. */
	if (kbr_partition_opened(part))
		kbr_log_settle_gaps(&part->log, report.missing_segment >= 0);
	if (!err && !kept->marked) {
		WRITE_ONCE(part->returned, kbr_log_end(&part->log));
		/* Abort the transactions left open. A member does this when it becomes the leader. */
		if (!part->replicas)
			kbr_partition_abort_left(part);
	}
	/* If a member cannot open a log, it copies the records from other brokers. */
	return part->replicas && kbr_partition_state(part) == KBR_PARTITION_FAILED ? 0 : err;
}

/* Restore all logs of an undeleted topic. On error, return them to @back->kept. */
static int kbr_topic_restore_logs(struct kbr_topic *topic, const struct kbr_topic_return *back,
				  struct kbr_op *op)
{
	struct kbr_partition_array *array = kbr_topic_array(topic);
	struct kbr_broker *broker = topic->broker;
	struct kbr_kept *kept = back->kept;
	unsigned int i, count = 0;
	int err = 0;

	if (kept)
		count = min(array->count, kept->partitions);
	for (i = 0; i < count && !err; i++) {
		err = kbr_topic_restore_log(array->part[i], kept, &back->logs[i]);
		if (!err && READ_ONCE(broker->give_up))
			err = -ECANCELED;
		if (err)
			kbr_refuse(&op->why, err, 0, "cannot restore partition %u of %s", i,
				   topic->name);
		else if (!((i + 1) % KBR_TOPIC_PROGRESS_STEP))
			kbr_op_progress(op, i + 1, count);
	}
	if (!err && kept)
		err = kbr_dir_sync(broker->dir, "");
	/* Save the epoch before clients learn it. After an error the next start tries again. */
	if (!err)
		kbr_broker_save_epoch(broker);
	if (err)
		kbr_topic_remove_logs(topic, array, 0, kept);
	/* Mark unrestored logs as missing, except empty ones that the broker dropped while it was standalone. */
	for (i = 0; i < min(array->count, back->partitions) && !err; i++)
		if (!array->part[i]->opened && kbr_partition_state(array->part[i]) != KBR_PARTITION_FAILED)
			array->part[i]->replicas->absent = i >= count || back->logs[i].there ||
							   topic->replication_factor > 1;
	return err;
}

int kbr_topic_add(struct kbr_broker *broker, struct kbr_topic_record *found,
		  const struct kbr_topic_return *back, struct kbr_op *op)
{
	bool member = kbr_cluster_is_member(broker);
	struct kbr_partition_array *array;
	struct kbr_config_set configs;
	struct kbr_topic *topic;
	int err;

	topic = kbr_topic_lookup(broker, found->name);
	if (topic) {
		kbr_topic_put(topic);
		return kbr_refuse(&op->why, -EEXIST, 0, "topic %s already exists", found->name);
	}
	err = kbr_topic_check_room(broker, found->partitions, &op->why);
	if (err)
		return err;
	err = kbr_broker_refresh_checkpoints(broker, found->name);
	if (err)
		return kbr_refuse(&op->why, err, 0, "cannot write the offset checkpoints");
	/* The topic takes over the config set, so keep a copy for the metadata record. */
	err = kbr_config_set_copy(&configs, &found->configs);
	if (err)
		return err;
	topic = kbr_topic_alloc(broker, found, &op->why);
	if (IS_ERR(topic)) {
		kbr_config_set_free(&configs);
		return PTR_ERR(topic);
	}
	found->configs = configs;
	array = kbr_topic_array(topic);
	err = kbr_topic_alloc_minors(topic, array, 0);
	if (err)
		goto put;
	/* A member creates its logs later, when the controller assigns it replicas. */
	if (back)
		err = kbr_topic_restore_logs(topic, back, op);
	else if (!member)
		err = kbr_topic_create_logs(topic, array, 0, op);
	if (err)
		goto put;
	err = kbr_metadata_put_topic(broker, found);
	if (err) {
		kbr_refuse(&op->why, err, 0, "cannot record topic %s in %s-0", found->name,
			   KBR_METADATA_TOPIC);
		kbr_topic_remove_logs(topic, array, 0, back ? back->kept : NULL);
		goto put;
	}
	/* The topic is committed. The name is still free, because operations are serialized. */
	err = kbr_topic_publish(topic);
	WARN_ON_ONCE(err);
	if (back)
		kbr_trash_set_transit(broker, NULL);
	kbr_topic_raise(topic, KBR_EVENT_TOPIC_NEW);
	if (member) {
		kbr_groups_topic_told(broker, topic->name, 0);
		kbr_txns_topic_told(broker, topic->name, 0);
	}
	kbr_groups_topic_added(broker, topic);
	kbr_txns_topic_added(broker, topic->id);
	kbr_metadata_compact(broker);
	return 0;

put:
	kbr_topic_free_minors(topic);
	kbr_topic_put(topic);
	return err;
}

static int kbr_topic_create_run(struct kbr_task *task)
{
	struct kbr_topic_task *todo = kbr_topic_task_of(task);
	int err = kbr_topic_check_decided(todo, task->op);

	if (err)
		return err;
	if (todo->decided)
		memcpy(todo->found.id, todo->id, sizeof(todo->found.id));
	else
		generate_random_uuid(todo->found.id);
	if (todo->undeleted)
		return kbr_undelete_told(task->broker, &todo->found, todo->undeleted, task->op);
	err = kbr_topic_add(task->broker, &todo->found, NULL, task->op);
	/* The daemon of a member tries again, but a full disk may last. */
	if (err == -ENOSPC || (err && !kbr_cluster_is_member(task->broker))) {
		kbr_groups_topic_told(task->broker, todo->name, err);
		kbr_txns_topic_told(task->broker, todo->name, err);
	}
	return err;
}

static int kbr_topic_check_partitions(s64 partitions, struct kbr_refusal *why)
{
	if (partitions < 1)
		return kbr_refuse(why, -EINVAL, 0, "a topic needs at least one partition");
	if (partitions > KBR_TOPIC_PARTITIONS_MAX)
		return kbr_refuse(why, -E2BIG, 0,
				  "a topic can have at most %d partitions, not %lld",
				  KBR_TOPIC_PARTITIONS_MAX, (long long)partitions);
	return 0;
}

/* Determine the replication factor. On a member, *@factor 0 selects the controller's default. */
static int kbr_topic_check_factor(struct kbr_broker *broker, const struct kbr_topic_params *params,
				  u16 *factor, struct kbr_refusal *why)
{
	s32 wanted = params->replication_factor;

	*factor = 0;
	if (kbr_cluster_is_member(broker)) {
		if (wanted == -1 && kbr_topic_broker_sets(broker, "default.replication.factor"))
			wanted = READ_ONCE(broker->config.default_replication_factor);
		if (wanted == -1 && !params->id)
			return 0;
		if (wanted < 1 || wanted > KBROKER_REPLICAS_MAX)
			return kbr_refuse(why, -EINVAL, KBROKER_A_TOPIC_REPLICATION_FACTOR,
					  "the replication factor must be between 1 and %d, not %d",
					  KBROKER_REPLICAS_MAX, wanted);
		*factor = wanted;
		return 0;
	}
	if (wanted == -1)
		wanted = READ_ONCE(broker->config.default_replication_factor);
	if (wanted != 1)
		return kbr_refuse(why, -EINVAL, KBROKER_A_TOPIC_REPLICATION_FACTOR,
				  "the replication factor must be 1, not %d: this broker is not in a cluster",
				  wanted);
	*factor = 1;
	return 0;
}

static int kbr_topic_check_new_id(struct kbr_broker *broker, const u8 *id, struct kbr_refusal *why)
{
	if (!id)
		return 0;
	if (!kbr_cluster_is_member(broker))
		return kbr_refuse(why, -EINVAL, KBROKER_A_TOPIC_ID,
				  "the id of a new topic can only be given to a broker of a cluster");
	if (!memchr_inv(id, 0, 16))
		return kbr_refuse(why, -EINVAL, KBROKER_A_TOPIC_ID,
				  "the topic id must not be zero");
	return 0;
}

/* Only requests are checked: a broker must apply the controller's decisions, even if two of them contradict. */
static int kbr_topic_check_hold(const struct kbr_topic_config *config, struct kbr_refusal *why)
{
	if (!config->log.hold || !config->log.compact)
		return 0;
	return kbr_refuse(why, -EINVAL, 0,
			  "a topic cannot have both cleanup.policy=compact and %s, because compaction does not wait for groups",
			  KBR_HOLD_GROUPS);
}

/* Check a request for the configs @config, made of @set, of @topic or else a new one. */
static int kbr_topic_check_tier(struct kbr_broker *broker, struct kbr_topic *topic,
				const struct kbr_config_set *set,
				const struct kbr_topic_config *config, struct kbr_refusal *why)
{
	bool was = topic && READ_ONCE(topic->config.log.tiered), is = config->log.tiered;
	bool placed, moves;

	if (!was && !is)
		return 0;
	down_read(&broker->topics_sem);
	placed = *(kbr_config_set_get(&broker->config_set, KBR_TIER_LOCATION) ?:
		   kbr_config_set_get(&broker->default_set, KBR_TIER_LOCATION) ?: "");
	moves = was && is && strcmp(kbr_config_set_get(&topic->config_set, KBR_TIER_ID) ?: "",
				    kbr_config_set_get(set, KBR_TIER_ID) ?: "");
	up_read(&broker->topics_sem);
	if (!is && !config->tier_deletes)
		return kbr_refuse(why, -EINVAL, 0,
				  "switching remote.storage.enable off deletes the remote records: also set remote.log.delete.on.disable=true, or pause uploads with remote.log.copy.disable=true");
	/* Until a topic is tiered, the broker's default can compact it. */
	if (is && (config->log.compact || (!was && !kbr_config_set_get(set, "cleanup.policy") &&
					   READ_ONCE(broker->config.topic.log.compact))))
		return kbr_refuse(why, -EINVAL, 0,
				  "a topic cannot have both cleanup.policy=compact and remote.storage.enable");
	if (!was && !placed)
		return kbr_refuse(why, -EINVAL, 0,
				  "remote.storage.enable needs a remote storage: first set the broker's config %s",
				  KBR_TIER_LOCATION);
	if (moves)
		return kbr_refuse(why, -EINVAL, 0,
				  "config %s cannot change while the topic is tiered", KBR_TIER_ID);
	return 0;
}

static int kbr_topic_create_check(struct kbr_broker *broker, struct kbr_topic_params *params,
				  struct kbr_topic_record *found, struct kbr_refusal *why)
{
	const struct kbr_owner *owner = &params->owner;
	struct kbr_topic_config config;
	struct kbr_topic *other;
	int err;

	err = kbr_topic_name_check(params->name, why);
	if (err)
		return err;
	err = kbr_topic_check_new_id(broker, params->id, why);
	if (err)
		return err;
	err = params->internal || params->id ? 0 : kbr_topic_check_name_free(params->name, why);
	if (err)
		return err;
	other = kbr_topic_lookup(broker, params->name);
	if (other) {
		kbr_topic_put(other);
		return kbr_refuse(why, -EEXIST, 0, "topic %s already exists", params->name);
	}
	found->partitions = params->partitions;
	if (params->partitions == -1)
		found->partitions = READ_ONCE(broker->config.num_partitions);
	err = kbr_topic_check_partitions(params->partitions == -1 ? (s64)found->partitions :
								    params->partitions, why);
	if (err)
		return err;
	err = kbr_topic_check_factor(broker, params, &found->replication_factor, why);
	if (err)
		return err;
	if (READ_ONCE(broker->topics_count) >= KBR_BROKER_TOPICS_MAX)
		return kbr_refuse(why, -E2BIG, 0, "the broker already has %d topics, which is the maximum",
				  KBR_BROKER_TOPICS_MAX);
	err = kbr_owner_check(owner, why);
	if (err)
		return err;
	found->uid = from_kuid(&init_user_ns, owner->set_uid ? owner->uid : broker->uid);
	found->gid = from_kgid(&init_user_ns, owner->set_gid ? owner->gid : broker->gid);
	found->mode = owner->set_mode ? owner->mode : broker->mode;
	err = kbr_topic_configure(&config, params->name, &broker->config, &params->configs, why);
	if (err || params->id)
		return err;
	return kbr_cluster_check_level(broker, kbr_config_level(&params->configs), why) ?:
	       kbr_topic_check_hold(&config, why) ?:
	       kbr_topic_check_tier(broker, NULL, &params->configs, &config, why);
}

int kbr_topic_create(struct kbr_broker *broker, struct kbr_topic_params *params, u32 *op_id,
		     struct kbr_refusal *why)
{
	struct kbr_topic_task *todo;
	struct kbr_topic_record found = {};
	int err;

	err = kbr_topic_create_check(broker, params, &found, why);
	if (err)
		return err;
	if (kbr_cluster_is_member(broker) && !params->id) {
		err = kbr_topic_ask_create(broker, params, &found, op_id, why);
		if (!err && !params->validate_only)
			kbr_config_set_free(&params->configs);
		return err;
	}
	if (params->validate_only)
		return kbr_topic_check_room(broker, found.partitions, why);
	todo = kbr_topic_task_alloc(params->name, params->id, kbr_topic_create_run);
	if (!todo)
		return -ENOMEM;
	found.name = todo->name;
	todo->found = found;
	todo->undeleted = params->undeleted;
	err = kbr_config_set_copy(&todo->found.configs, &params->configs);
	if (!err)
		err = kbr_broker_queue(broker, &todo->task, KBR_OP_TOPIC_CREATE, todo->name, op_id,
				       why);
	if (err) {
		kbr_topic_task_free(&todo->task);
		return err;
	}
	kbr_config_set_free(&params->configs);
	return 0;
}

/* ---- delete ---- */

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

/* Internal topics hold the broker's own state, which a deletion or change would destroy. */
int kbr_topic_check_own(const char *name, struct kbr_refusal *why)
{
	if (kbr_topic_name_internal(name))
		return kbr_refuse(why, -EPERM, 0, "topic %.80s is reserved for the broker", name);
	return 0;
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

/* ---- alter ---- */

/* Compute the explicit (@merged) and the effective (@config) configs that result from @change. */
static int kbr_topic_merge_configs(struct kbr_topic *topic, const struct kbr_topic_change *change,
				   struct kbr_config_set *merged, struct kbr_topic_config *config,
				   struct kbr_refusal *why)
{
	struct kbr_broker *broker = topic->broker;
	int err;

	down_read(&broker->topics_sem);
	err = kbr_config_set_merge(merged, &topic->config_set, &change->set, &change->del,
				   kbr_topic_config_known, why);
	up_read(&broker->topics_sem);
	err = err ?: kbr_topic_configure(config, topic->name, &broker->config, merged, why);
	if (err)
		kbr_config_set_free(merged);
	return err;
}

/* Allocate an array of @count partitions that shares the existing ones. Return: NULL if out of memory. */
static struct kbr_partition_array *kbr_topic_grow(struct kbr_topic *topic, unsigned int count)
{
	struct kbr_partition_array *old = kbr_topic_array(topic);
	struct kbr_partition_array *array = kvzalloc(struct_size(array, part, count), GFP_KERNEL);
	unsigned int i;

	if (!array)
		return NULL;
	memcpy(array->part, old->part, old->count * sizeof(old->part[0]));
	array->count = old->count;
	for (i = old->count; i < count; i++) {
		array->part[i] = kbr_partition_alloc(topic, i);
		if (!array->part[i])
			break;
		array->count++;
	}
	if (i == count)
		return array;
	while (i-- > old->count)
		kbr_partition_free(array->part[i]);
	kvfree(array);
	return NULL;
}

/* Undo kbr_topic_grow(): the partitions from @from on were never published. */
static void kbr_topic_drop_grown(struct kbr_partition_array *array, unsigned int from)
{
	unsigned int i;

	for (i = from; i < array->count; i++) {
		if (array->part[i]->has_minor)
			kbr_devnode_free(array->part[i]->minor);
		kbr_partition_free(array->part[i]);
	}
	kvfree(array);
}

/* Return an unpublished array with @topic's partitions and new ones, @count in all; or an error pointer. */
static struct kbr_partition_array *kbr_topic_prepare_growth(struct kbr_topic *topic, unsigned int count,
							    struct kbr_op *op)
{
	unsigned int before = kbr_topic_partitions(topic);
	struct kbr_partition_array *grown;
	int err;

	err = kbr_topic_check_room(topic->broker, count - before, &op->why);
	if (err)
		return ERR_PTR(err);
	grown = kbr_topic_grow(topic, count);
	if (!grown)
		return ERR_PTR(-ENOMEM);
	err = kbr_topic_alloc_minors(topic, grown, before);
	if (!err && !kbr_cluster_is_member(topic->broker))
		err = kbr_topic_create_logs(topic, grown, before, op);
	if (!err)
		return grown;
	kbr_topic_drop_grown(grown, before);
	return ERR_PTR(err);
}

/* Make the whole change visible at once, under topics_sem. */
static void kbr_topic_publish_change(struct kbr_topic *topic, const struct kbr_topic_change *change,
				     struct kbr_config_set *merged,
				     const struct kbr_topic_config *config,
				     struct kbr_partition_array *grown)
{
	const struct kbr_owner *owner = &change->owner;
	struct kbr_partition_array *old = kbr_topic_array(topic);
	struct kbr_broker *broker = topic->broker;
	bool was_async = topic->config.flush_async;
	unsigned int i;

	down_write(&broker->topics_sem);
	if (owner->set_uid)
		WRITE_ONCE(topic->uid, owner->uid);
	if (owner->set_gid)
		WRITE_ONCE(topic->gid, owner->gid);
	if (owner->set_mode)
		WRITE_ONCE(topic->mode, owner->mode);
	swap(topic->config_set, *merged);
	if (topic->config.log.tiered != config->log.tiered) {
		WRITE_ONCE(topic->untiered, !config->log.tiered && config->tier_deletes);
		atomic_set(&broker->checkpoints_due, 1);
	}
	kbr_topic_config_publish(&topic->config, config);
	if (grown) {
		WRITE_ONCE(broker->partitions_count,
			   broker->partitions_count + grown->count - old->count);
		WRITE_ONCE(topic->added_from, old->count);
		WRITE_ONCE(topic->added_ms, kbr_clock_mono_ms());
		rcu_assign_pointer(topic->partitions, grown);
	}
	up_write(&broker->topics_sem);
	if (kbr_owner_given(owner) || config->dead_source)
		kbr_acls_ask_again(broker);
	if (grown) {
		kvfree_rcu(old, rcu);
		kbr_groups_topic_changed(broker);
		kbr_devgroups_topic_grown(topic);
	}
	/* flush.policy may have become async, which makes unsynced records readable at once. */
	for (i = 0; i < kbr_topic_array(topic)->count; i++)
		kbr_partition_advance(kbr_topic_array(topic)->part[i], 0);
	/* With the new policy sync, writers may wait for records whose sync was left to upkeep, so run it now. */
	if (was_async && !config->flush_async)
		mod_delayed_work(broker->work_wq, &broker->upkeep, 0);
	/* Wake the readers of the device "all", so that they notice new partitions. */
	kbr_topic_wake(topic);
}

static int kbr_topic_alter_one(struct kbr_topic *topic, const struct kbr_topic_change *change,
			       struct kbr_op *op)
{
	const struct kbr_owner *owner = &change->owner;
	struct kbr_broker *broker = topic->broker;
	unsigned int before = kbr_topic_partitions(topic);
	struct kbr_partition_array *grown = NULL;
	struct kbr_topic_record found;
	struct kbr_topic_config config;
	struct kbr_config_set merged;
	int err;

	if (change->partitions >= 0 && change->partitions < before)
		return kbr_refuse(&op->why, -EINVAL, 0,
				  "topic %s already has %u partitions, and their number can only grow",
				  topic->name, before);
	err = kbr_topic_merge_configs(topic, change, &merged, &config, &op->why);
	if (err)
		return err;
	if (change->partitions > (s64)before)
		grown = kbr_topic_prepare_growth(topic, change->partitions, op);
	err = PTR_ERR_OR_ZERO(grown);
	if (err)
		grown = NULL;
	kbr_metadata_of_topic(topic, &found);
	found.configs = merged;
	found.replication_factor = change->replication_factor ?: found.replication_factor;
	if (grown)
		found.partitions = grown->count;
	if (owner->set_uid)
		found.uid = from_kuid(&init_user_ns, owner->uid);
	if (owner->set_gid)
		found.gid = from_kgid(&init_user_ns, owner->gid);
	if (owner->set_mode)
		found.mode = owner->mode;
	if (!err) {
		err = kbr_metadata_put_topic(broker, &found);
		if (err)
			kbr_refuse(&op->why, err, 0, "cannot record the change in %s-0", KBR_METADATA_TOPIC);
	}
	if (err && !kbr_cluster_is_member(broker))
		goto remove;
	/*
	 * The controller elects leaders by the configs that it has decided, so a member applies them even if it cannot
	 * store them or create new partitions. After a restart, the member receives them again before it leads. New
	 * partitions wait until they can be stored.
	 */
	WRITE_ONCE(topic->replication_factor, found.replication_factor);
	if (err && grown) {
		kbr_topic_drop_grown(grown, before);
		grown = NULL;
	}
	if (found.uid != from_kuid(&init_user_ns, topic->uid) || found.gid != from_kgid(&init_user_ns, topic->gid) ||
	    found.mode != topic->mode)
		kbr_audit_note_owner(broker, "topic", topic->name, found.uid, found.gid, found.mode);
	kbr_topic_publish_change(topic, change, &merged, &config, grown);
	kbr_topic_raise(topic, KBR_EVENT_TOPIC_SET);
	kbr_config_set_free(&merged);	/* now holds the old configs */
	return err;

remove:
	if (grown) {
		kbr_topic_remove_logs(topic, grown, before, NULL);
		kbr_topic_drop_grown(grown, before);
	}
	kbr_config_set_free(&merged);
	return err;
}

static int kbr_topic_alter_run(struct kbr_task *task)
{
	struct kbr_topic_task *todo = kbr_topic_task_of(task);
	struct kbr_topic *topic;
	int err;

	err = kbr_topic_check_decided(todo, task->op);
	if (err)
		return err;
	topic = kbr_topic_find(task->broker, todo->name, todo->decided ? todo->id : NULL,
			       &task->op->why);
	if (!topic)
		return -ENOENT;
	err = kbr_topic_alter_one(topic, &todo->change, task->op);
	/* A coordinator waits until a topic that the start has guessed has all its partitions. */
	if (topic->internal && todo->change.partitions > 0 && kbr_cluster_is_member(task->broker)) {
		int told = kbr_topic_partitions(topic) < todo->change.partitions ? -EINPROGRESS : 0;

		kbr_groups_topic_told(task->broker, topic->name, told);
		kbr_txns_topic_told(task->broker, topic->name, told);
	}
	if (!err)
		kbr_metadata_compact(task->broker);
	kbr_topic_put(topic);
	return err;
}

static int kbr_topic_alter_check(struct kbr_topic *topic, const struct kbr_topic_change *change,
				 struct kbr_refusal *why)
{
	struct kbr_topic_config config;
	struct kbr_config_set merged;
	int err;

	if (change->partitions != -1) {
		err = kbr_topic_check_partitions(change->partitions, why);
		if (err)
			return err;
		if (change->partitions < kbr_topic_partitions(topic))
			return kbr_refuse(why, -EINVAL, KBROKER_A_TOPIC_PARTITIONS,
					  "topic %s already has %u partitions, and their number can only grow",
					  topic->name, kbr_topic_partitions(topic));
	}
	err = kbr_owner_check(&change->owner, why);
	if (!err)
		err = kbr_topic_merge_configs(topic, change, &merged, &config, why);
	if (err)
		return err;
	if (!change->id || !kbr_cluster_is_member(topic->broker))
		err = kbr_cluster_check_level(topic->broker, kbr_config_level(&change->set), why) ?:
		      kbr_topic_check_hold(&config, why) ?:
		      kbr_topic_check_tier(topic->broker, topic, &merged, &config, why);
	kbr_config_set_free(&merged);
	return err;
}

/* Does @change only set min.insync.replicas? Internal topics allow that, because they may gain replicas. */
static bool kbr_topic_change_suits_own(const struct kbr_topic_change *change)
{
	return change->partitions == -1 && !change->del.count && !kbr_owner_given(&change->owner) &&
	       change->set.count == 1 && kbr_config_set_get(&change->set, KBR_MIN_INSYNC);
}

int kbr_topic_alter(struct kbr_broker *broker, const char *name,
		    const struct kbr_topic_change *change, u32 *op_id, struct kbr_refusal *why)
{
	struct kbr_topic *topic = kbr_topic_find(broker, name, change->id, why);
	bool member = kbr_cluster_is_member(broker), asks = member && !change->id;
	struct kbr_topic_task *todo;
	int err = 0, more;

	if (!topic)
		return -ENOENT;
	more = change->partitions - kbr_topic_partitions(topic);
	if (!member || (asks && !kbr_topic_change_suits_own(change)))
		err = kbr_topic_check_own(name, why);
	err = err ?: kbr_topic_alter_check(topic, change, why);
	if (!err && asks)
		err = kbr_topic_ask_alter(topic, change, op_id, why);
	kbr_topic_put(topic);
	if (err || asks)
		return err;
	if (change->validate_only)
		return kbr_topic_check_room(broker, max(more, 0), why);
	todo = kbr_topic_task_alloc(name, change->id, kbr_topic_alter_run);
	if (!todo)
		return -ENOMEM;
	todo->change = *change;
	todo->change.id = NULL;
	todo->change.assignment = NULL;
	memset(&todo->change.set, 0, sizeof(todo->change.set));
	memset(&todo->change.del, 0, sizeof(todo->change.del));
	err = kbr_config_set_copy(&todo->change.set, &change->set);
	if (!err)
		err = kbr_config_set_copy(&todo->change.del, &change->del);
	if (!err)
		err = kbr_broker_queue(broker, &todo->task, KBR_OP_TOPIC_ALTER, name, op_id, why);
	if (err)
		kbr_topic_task_free(&todo->task);
	return err;
}
