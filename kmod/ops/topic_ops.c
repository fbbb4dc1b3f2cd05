// SPDX-License-Identifier: GPL-2.0-only
/*
 * Helpers of topic_create.c, topic_delete.c and topic_alter.c, and requests to the controller.
 * Each operation first checks, in the caller's context, what needs no disk. It then runs on the
 * broker's ordered queue, so that no two of them run at the same time.
 */
#include <linux/kbroker_netlink.h>
#include <linux/printk.h>
#include <linux/slab.h>

#include "broker/cluster.h"
#include "broker/partition.h"
#include "broker/partition_life.h"
#include "broker/replica.h"
#include "control/config_set.h"
#include "ops/topic_ops_internal.h"
#include "remote/forward.h"

void kbr_topic_task_free(struct kbr_task *task)
{
	struct kbr_topic_task *todo = kbr_topic_task_of(task);

	kbr_config_set_free(&todo->found.configs);
	kbr_config_set_free(&todo->change.set);
	kbr_config_set_free(&todo->change.del);
	kfree(todo);
}

struct kbr_topic_task *kbr_topic_task_alloc(const char *name, const u8 *id,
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

int kbr_topic_check_decided(const struct kbr_topic_task *todo, struct kbr_op *op)
{
	if (todo->decided || !kbr_cluster_is_member(todo->task.broker))
		return 0;
	return kbr_refuse(&op->why, -EAGAIN, 0,
			  "the broker has just joined a cluster; try again");
}

struct kbr_topic *kbr_topic_find(struct kbr_broker *broker, const char *name, const u8 *id,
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

void kbr_topic_raise(struct kbr_topic *topic, enum kbr_event_kind kind)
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

int kbr_topic_wish_assign(struct kbr_topic_wish *wish, const __be32 *assignment, size_t len)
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

void kbr_topic_wish_name(struct kbr_topic_wish *wish, const struct kbr_topic *topic)
{
	strscpy(wish->name, topic->name, sizeof(wish->name));
	wish->has_id = true;
	memcpy(wish->id, topic->id, sizeof(wish->id));
}

bool kbr_topic_inherits(const struct kbr_broker *broker, const char *name)
{
	return !kbr_cluster_is_member(broker) || strcmp(name, KBR_MIN_INSYNC);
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
	struct kbr_replica_state told;

	if (!kbr_replica_get(part, &told, NULL))
		return READ_ONCE(part->topic->replication_factor);
	return told.replicas.count - hweight16(told.removing);
}

int kbr_topic_create_logs(struct kbr_topic *topic, struct kbr_partition_array *array,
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

void kbr_topic_remove_logs(struct kbr_topic *topic, struct kbr_partition_array *array,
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

/* ---- checks ---- */

int kbr_topic_check_room(struct kbr_broker *broker, unsigned int more,
			 struct kbr_refusal *why)
{
	if (READ_ONCE(broker->partitions_count) + more > KBR_BROKER_PARTITIONS_MAX)
		return kbr_refuse(why, -E2BIG, 0,
				  "a broker can have at most %d partitions",
				  KBR_BROKER_PARTITIONS_MAX);
	return 0;
}

int kbr_topic_check_partitions(s64 partitions, struct kbr_refusal *why)
{
	if (partitions < 1)
		return kbr_refuse(why, -EINVAL, 0, "a topic needs at least one partition");
	if (partitions > KBR_TOPIC_PARTITIONS_MAX)
		return kbr_refuse(why, -E2BIG, 0,
				  "a topic can have at most %d partitions, not %lld",
				  KBR_TOPIC_PARTITIONS_MAX, (long long)partitions);
	return 0;
}

int kbr_topic_check_hold(const struct kbr_topic_config *config, struct kbr_refusal *why)
{
	if (!config->log.hold || !config->log.compact)
		return 0;
	return kbr_refuse(why, -EINVAL, 0,
			  "a topic cannot have both cleanup.policy=compact and %s, because compaction does not wait for groups",
			  KBR_HOLD_GROUPS);
}

int kbr_topic_check_tier(struct kbr_broker *broker, struct kbr_topic *topic,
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

/* Internal topics hold the broker's own state, which a deletion or change would destroy. */
int kbr_topic_check_own(const char *name, struct kbr_refusal *why)
{
	if (kbr_topic_name_internal(name))
		return kbr_refuse(why, -EPERM, 0, "topic %.80s is reserved for the broker", name);
	return 0;
}
