// SPDX-License-Identifier: GPL-2.0-only
/* Creates topics, new or undeleted ones; topic_ops.c says how such an operation runs. */
#include <linux/kbroker_netlink.h>
#include <linux/uuid.h>

#include "base/clock.h"
#include "broker/broker_checkpoint.h"
#include "broker/cluster.h"
#include "broker/mode.h"
#include "broker/partition_life.h"
#include "broker/partition_txn.h"
#include "broker/replica.h"
#include "broker/trash_record.h"
#include "control/config_set.h"
#include "groups/group.h"
#include "groups/group_expiry.h"
#include "ops/topic_create.h"
#include "ops/topic_ops_internal.h"
#include "ops/undelete.h"
#include "storage/log_gaps.h"
#include "txn/txn.h"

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
