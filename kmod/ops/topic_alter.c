// SPDX-License-Identifier: GPL-2.0-only
/* Alters a topic's owner, configs and partitions; topic_ops.c says how such an operation runs. */
#include <linux/kbroker_netlink.h>
#include <linux/slab.h>

#include "auth/acl.h"
#include "auth/audit.h"
#include "base/clock.h"
#include "broker/cluster.h"
#include "broker/devnode.h"
#include "broker/mode.h"
#include "broker/partition.h"
#include "broker/partition_life.h"
#include "control/config_set.h"
#include "devgroups/devgroup_outbox.h"
#include "groups/group.h"
#include "groups/group_expiry.h"
#include "ops/topic_alter.h"
#include "ops/topic_ops_internal.h"
#include "txn/txn.h"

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
	kbr_owner_apply(owner, &found.uid, &found.gid, &found.mode);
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
