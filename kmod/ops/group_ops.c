// SPDX-License-Identifier: GPL-2.0-only
/*
 * Operations on consumer groups: set offsets, delete offsets, delete groups.
 * Each first checks, in the caller's context, what needs no disk. A worker
 * then waits until the groups are loaded and the change is on disk, or until
 * the group's coordinator has answered.
 */
#include <linux/completion.h>
#include <linux/delay.h>
#include <linux/jiffies.h>
#include <linux/slab.h>

#include "base/clock.h"
#include "broker/cluster.h"
#include "codec/kafka_error.h"
#include "codec/proto/proto.h"
#include "control/op.h"
#include "groups/group_config.h"
#include "groups/group_lead.h"
#include "groups/group_offsets.h"
#include "groups/share/group.h"
#include "kbr_workqueue.h"
#include "ops/group_ops.h"
#include "ops/group_remote.h"

/**
 * struct kbr_group_task - one operation on a group
 * @task: the operation
 * @name: the group
 * @offsets: the offsets to set or delete; their topic names point into @topics
 * @count: entries of @offsets
 * @topics: the topic names, concatenated
 */
struct kbr_group_task {
	struct kbr_task task;
	char name[KBR_GROUP_NAME_MAX + 1];
	struct kbr_group_offset *offsets;
	unsigned int count;
	char *topics;
};

static struct kbr_group_task *kbr_group_task_of(struct kbr_task *task)
{
	return container_of(task, struct kbr_group_task, task);
}

static void kbr_group_task_free(struct kbr_task *task)
{
	struct kbr_group_task *todo = kbr_group_task_of(task);

	kvfree(todo->offsets);
	kvfree(todo->topics);
	kfree(todo);
}

/* Resolve the topic ids now, so that the coordinator does not apply the change to a recreated topic. */
static void kbr_group_task_identify(struct kbr_group_task *todo, struct kbr_broker *broker)
{
	char name[KBR_TOPIC_NAME_MAX + 1];
	struct kbr_group_offset *offset;
	struct kbr_topic *topic;

	for (offset = todo->offsets; offset < todo->offsets + todo->count; offset++) {
		if (kbr_str_copy(&offset->topic, name, sizeof(name)))
			continue;
		topic = kbr_topic_lookup(broker, name);
		if (topic)
			memcpy(offset->topic_id, topic->id, sizeof(offset->topic_id));
		kbr_topic_put(topic);
	}
}

/* Deep-copy @offsets, whose topic names belong to the caller. */
static int kbr_group_task_copy(struct kbr_group_task *todo, const struct kbr_group_offset *offsets,
			       unsigned int count)
{
	size_t bytes = 0;
	unsigned int i;
	char *at;

	for (i = 0; i < count; i++)
		bytes += offsets[i].topic.len;
	todo->offsets = kvmalloc_array(count, sizeof(*offsets), GFP_KERNEL);
	todo->topics = kvmalloc(bytes, GFP_KERNEL);
	if (!todo->offsets || !todo->topics)
		return -ENOMEM;
	memcpy(todo->offsets, offsets, count * sizeof(*offsets));
	todo->count = count;
	for (i = 0, at = todo->topics; i < count; at += offsets[i++].topic.len) {
		memcpy(at, offsets[i].topic.at, offsets[i].topic.len);
		todo->offsets[i].topic.at = at;
	}
	return 0;
}

int kbr_group_refuse(struct kbr_broker *broker, struct kbr_refusal *why, s16 code,
		     const char *name)
{
	const struct kbr_str text = { .at = name, .len = strlen(name) };
	s32 id;

	switch (code) {
	case KBR_KAFKA_NONE:
		return 0;
	case KBR_KAFKA_COORDINATOR_LOAD_IN_PROGRESS:
		if (kbr_groups_is_offline(broker, &text))
			return kbr_refuse(why, -EIO, 0, "group %.80s is in %s-%d, which is offline",
					  name, KBR_OFFSETS_TOPIC,
					  kbr_groups_partition(broker, &text));
		return kbr_refuse(why, -EAGAIN, 0, "the broker is still loading its groups; try again");
	case KBR_KAFKA_NOT_COORDINATOR:
		/* A broker leads the group's partition a moment before it begins to load the group. */
		if (kbr_groups_coordinator(broker, &text, &id) || id == READ_ONCE(broker->id))
			return kbr_refuse(why, -EAGAIN, 0, "group %.80s has no coordinator now; try again",
					  name);
		return kbr_refuse(why, -EREMOTE, 0, "broker %d coordinates group %.80s", id, name);
	case KBR_KAFKA_COORDINATOR_NOT_AVAILABLE:
		return kbr_refuse(why, -ENODEV, 0, "the broker cannot store groups now");
	case KBR_KAFKA_STORAGE_ERROR:
		return kbr_refuse(why, -ENOSPC, 0, "cannot store group %.80s: the disk is full", name);
	case KBR_KAFKA_INVALID_GROUP_ID:
		return kbr_refuse(why, -EINVAL, 0, "a group name must have 1 to %d bytes",
				  KBR_GROUP_NAME_MAX);
	case KBR_KAFKA_GROUP_ID_NOT_FOUND:
		return kbr_refuse(why, -ENOENT, 0, "group %.80s does not exist", name);
	case KBR_KAFKA_UNKNOWN_TOPIC:
		return kbr_refuse(why, -ENOENT, 0, "the topic or the partition does not exist");
	case KBR_KAFKA_UNKNOWN_MEMBER_ID:
	case KBR_KAFKA_ILLEGAL_GENERATION:
	case KBR_KAFKA_REBALANCE_IN_PROGRESS:
	case KBR_KAFKA_NON_EMPTY_GROUP:
		return kbr_refuse(why, -EBUSY, 0,
				  "group %.80s has members; it can be changed after all have left", name);
	case KBR_KAFKA_GROUP_SUBSCRIBED_TO_TOPIC:
		return kbr_refuse(why, -EBUSY, 0, "members of group %.80s are consuming the topic", name);
	case KBR_KAFKA_GROUP_MAX_SIZE_REACHED:
	case KBR_KAFKA_INVALID_COMMIT_OFFSET_SIZE:
		return kbr_refuse(why, -ENOSPC, 0,
				  "the broker's groups already use all the memory that group.memory.max.bytes allows");
	default:
		return kbr_refuse(why, -EIO, 0, "failed to write to %s (Kafka error %d)",
				  KBR_OFFSETS_TOPIC, code);
	}
}

/* ---- waiting ---- */

/**
 * struct kbr_group_sleep - lets a worker sleep on a waiter, which is designed for asynchronous requests
 * @waiter: the events to wait for
 * @entries: storage for @waiter
 * @work: queued when an event occurs
 * @news: completed by @work
 */
struct kbr_group_sleep {
	struct kbr_waiter waiter;
	struct kbr_waiter_entry entries[KBR_GROUP_WAIT_ENTRIES];
	struct work_struct work;
	struct completion news;
};

static void kbr_group_sleep_work(struct work_struct *work)
{
	complete(&container_of(work, struct kbr_group_sleep, work)->news);
}

static void kbr_group_sleep_begin(struct kbr_group_sleep *sleep)
{
	INIT_WORK_ONSTACK(&sleep->work, kbr_group_sleep_work);
	init_completion(&sleep->news);
	/* Do not use the broker's workqueue: many sleeping operations could occupy all its workers. */
	kbr_waiter_init(&sleep->waiter, system_percpu_wq, &sleep->work, sleep->entries);
}

/* Sleep until the waiter fires, which may take long during a load. The caller has rechecked its condition. */
static void kbr_group_sleep_wait(struct kbr_group_sleep *sleep)
{
	/* Wake up periodically, so that the hung task detector does not complain. */
	while (!wait_for_completion_timeout(&sleep->news, 30 * HZ))
		;
}

static void kbr_group_sleep_end(struct kbr_group_sleep *sleep)
{
	kbr_waiter_drop(&sleep->waiter);
	cancel_work_sync(&sleep->work);
	reinit_completion(&sleep->news);
}

/* Wait until groups can be used. */
static int kbr_group_await_ready(struct kbr_broker *broker, bool create)
{
	struct kbr_group_sleep sleep;
	int err;

	kbr_group_sleep_begin(&sleep);
	/* A failed creation is reported only once, so no result may be dropped. */
	err = kbr_groups_ready(broker, create);
	while (err == -EAGAIN) {
		kbr_waiter_add_head(&sleep.waiter, kbr_groups_wait_head(broker));
		err = kbr_groups_ready(broker, create);
		if (err == -EAGAIN)
			kbr_group_sleep_wait(&sleep);
		kbr_group_sleep_end(&sleep);
	}
	destroy_work_on_stack(&sleep.work);
	return err;
}

/* Wait until @again reports that the request of @wait is complete. */
static void kbr_group_await(struct kbr_group_wait *wait,
			    bool (*again)(struct kbr_group_wait *wait, void *ctx), void *ctx)
{
	struct kbr_group_sleep sleep;
	bool answered;

	kbr_group_sleep_begin(&sleep);
	do {
		kbr_group_wait_add(wait, &sleep.waiter);
		answered = again(wait, ctx);
		if (!answered)
			kbr_group_sleep_wait(&sleep);
		kbr_group_sleep_end(&sleep);
	} while (!answered);
	destroy_work_on_stack(&sleep.work);
}

static bool kbr_group_offsets_again(struct kbr_group_wait *wait, void *ctx)
{
	struct kbr_group_task *todo = ctx;

	return kbr_group_commit_again(wait, todo->offsets, todo->count);
}

static bool kbr_group_remove_again(struct kbr_group_wait *wait, void *ctx)
{
	return kbr_group_delete_again(wait, ctx);
}

/* ---- the operations ---- */

/* Refuse if @group has members. */
static int kbr_group_check_empty(struct kbr_broker *broker, struct kbr_group *group,
				 const char *name, struct kbr_refusal *why)
{
	struct kbr_group_info info;

	kbr_group_lock(group);
	kbr_group_info_locked(group, &info);
	kbr_group_unlock(group);
	return info.members ? kbr_group_refuse(broker, why, KBR_KAFKA_NON_EMPTY_GROUP, name) : 0;
}

/* Wait until the groups are loaded, and return a reference to the group of @todo. */
static struct kbr_group *kbr_group_task_find(struct kbr_group_task *todo, bool create)
{
	const struct kbr_str name = { .at = todo->name, .len = strlen(todo->name) };
	struct kbr_refusal *why = &todo->task.op->why;
	struct kbr_group *group;
	s16 code;
	int err;

	err = kbr_group_await_ready(todo->task.broker, create);
	if (err == -ENOENT)
		err = kbr_group_refuse(todo->task.broker, why, KBR_KAFKA_GROUP_ID_NOT_FOUND, todo->name);
	else if (err)
		err = kbr_refuse(why, err, 0, "topic %s could not be created or loaded; try again",
				 KBR_OFFSETS_TOPIC);
	if (err)
		return ERR_PTR(err);
	group = kbr_group_find(todo->task.broker, &name, create, &code);
	return group ?: ERR_PTR(kbr_group_refuse(todo->task.broker, why, code, todo->name));
}

/* Return the error of the first of @todo's offsets that was refused, or 0. */
static int kbr_group_task_result(struct kbr_group_task *todo)
{
	unsigned int i;

	for (i = 0; i < todo->count; i++)
		if (todo->offsets[i].code)
			return kbr_group_refuse(todo->task.broker, &todo->task.op->why,
						todo->offsets[i].code, todo->name);
	return 0;
}

static int kbr_group_reset_here(struct kbr_task *task)
{
	const struct kbr_group_id nobody = { .generation = -1, .member_id.at = "",
					     .instance_id.len = -1 };
	struct kbr_group_task *todo = kbr_group_task_of(task);
	struct kbr_group_wait wait = {};
	struct kbr_group *group;
	int err;

	group = kbr_group_task_find(todo, true);
	if (IS_ERR(group))
		return PTR_ERR(group);
	err = kbr_group_check_empty(task->broker, group, todo->name, &task->op->why);
	if (!err) {
		if (!kbr_group_commit(group, &nobody, todo->offsets, todo->count,
				      kbr_clock_now_ms(), &wait))
			kbr_group_await(&wait, kbr_group_offsets_again, todo);
		err = kbr_group_task_result(todo);
	}
	kbr_group_wait_drop(&wait);
	kbr_group_put(group);
	return err;
}

static int kbr_group_forget_here(struct kbr_task *task)
{
	struct kbr_group_task *todo = kbr_group_task_of(task);
	struct kbr_group_wait wait = {};
	struct kbr_group *group;

	group = kbr_group_task_find(todo, false);
	if (IS_ERR(group))
		return PTR_ERR(group);
	if (!kbr_group_delete_offsets(group, todo->offsets, todo->count, kbr_clock_now_ms(), &wait))
		kbr_group_await(&wait, kbr_group_offsets_again, todo);
	kbr_group_wait_drop(&wait);
	kbr_group_put(group);
	return kbr_group_task_result(todo);
}

static int kbr_group_share_here(struct kbr_task *task)
{
	struct kbr_group_task *todo = kbr_group_task_of(task);
	bool set = task->op->kind == KBR_OP_GROUP_RESET;
	struct kbr_group_wait wait = {};
	struct kbr_group *group;
	s16 code;

	group = kbr_group_task_find(todo, set);
	if (IS_ERR(group))
		return PTR_ERR(group);
	code = set ? kbr_share_group_alter(group, todo->offsets, todo->count,
					   KBR_SHARE_QUEUE | KBR_SHARE_WRITER, &wait) :
		     kbr_share_group_forget(group, todo->offsets, todo->count, &wait);
	if (!code && wait.group)
		kbr_group_await(&wait, kbr_group_offsets_again, todo);
	kbr_group_wait_drop(&wait);
	kbr_group_put(group);
	if (code == KBR_KAFKA_GROUP_ID_NOT_FOUND)
		return kbr_refuse(&task->op->why, -ENOENT, 0, "group %.80s is not a share group", todo->name);
	return kbr_group_refuse(task->broker, &task->op->why, code, todo->name) ?: kbr_group_task_result(todo);
}

static int kbr_group_remove_here(struct kbr_task *task)
{
	struct kbr_group_task *todo = kbr_group_task_of(task);
	struct kbr_group_wait wait = {};
	struct kbr_group *group;
	s16 code;

	group = kbr_group_task_find(todo, false);
	if (IS_ERR(group))
		return PTR_ERR(group);
	if (!kbr_group_delete(group, kbr_clock_now_ms(), &wait, &code))
		kbr_group_await(&wait, kbr_group_remove_again, &code);
	kbr_group_wait_drop(&wait);
	kbr_group_put(group);
	return kbr_group_refuse(task->broker, &task->op->why, code, todo->name);
}

/* Add a message to the error @err of kbr_group_change_there(). */
static int kbr_group_there_refuse(struct kbr_group_task *todo, int err)
{
	struct kbr_refusal *why = &todo->task.op->why;

	switch (err) {
	case -EAGAIN:
	case -EHOSTUNREACH:
		return kbr_refuse(why, -EHOSTUNREACH, 0,
				  "the coordinator of group %.80s cannot be reached",
				  todo->name);
	case -ETIMEDOUT:
	case -ECONNRESET:
		return kbr_refuse(why, -ETIMEDOUT, 0,
				  "the coordinator of group %.80s did not answer; the change may or may not have been made",
				  todo->name);
	default:
		return err;
	}
}

/* Maximum number of attempts while the coordinator moves between this broker and others */
#define KBR_GROUP_TURNS		5
/* A new coordinator loads its groups first: how long to wait for that, and the poll interval, ms */
#define KBR_GROUP_LOADING_MS	30000
#define KBR_GROUP_LOADING_STEP_MS	50

/* Run @here if this broker coordinates the group. Otherwise send the request @key to the coordinator. */
static int kbr_group_task_run(struct kbr_task *task, int (*here)(struct kbr_task *task), s16 key)
{
	struct kbr_group_task *todo = kbr_group_task_of(task);
	const struct kbr_str name = { .at = todo->name, .len = strlen(todo->name) };
	unsigned long end = jiffies + msecs_to_jiffies(KBR_GROUP_LOADING_MS);
	unsigned int turns = KBR_GROUP_TURNS;
	bool sent = false;
	s16 code;
	int err;

	do {
		while ((err = here(task)) == -EAGAIN && time_before(jiffies, end))
			msleep(KBR_GROUP_LOADING_STEP_MS);
		/* An earlier attempt, whose response was lost, may have deleted the group. */
		if (sent && err == -ENOENT && key == KBR_API_DELETE_GROUPS)
			err = 0;
		if (err != -EREMOTE)
			return err;
		err = kbr_group_change_there(task->broker, key, &name, todo->offsets, todo->count,
					     &code, &sent);
	} while (err == -EREMOTE && --turns);
	if (err)
		return kbr_group_there_refuse(todo, err);
	return kbr_group_refuse(task->broker, &task->op->why, code, todo->name);
}

static int kbr_group_reset_run(struct kbr_task *task)
{
	return kbr_group_task_run(task, kbr_group_reset_here, KBR_API_OFFSET_COMMIT);
}

static int kbr_group_forget_run(struct kbr_task *task)
{
	return kbr_group_task_run(task, kbr_group_forget_here, KBR_API_OFFSET_DELETE);
}

static int kbr_group_share_run(struct kbr_task *task)
{
	return kbr_group_task_run(task, kbr_group_share_here, task->op->kind == KBR_OP_GROUP_RESET ?
				  KBR_API_ALTER_SHARE_GROUP_OFFSETS : KBR_API_DELETE_SHARE_GROUP_OFFSETS);
}

static int kbr_group_remove_run(struct kbr_task *task)
{
	return kbr_group_task_run(task, kbr_group_remove_here, KBR_API_DELETE_GROUPS);
}

/* ---- the immediate checks ---- */

/* @create: the group need not exist. @busy: the group may have members. */
static int kbr_group_check(struct kbr_broker *broker, const char *name, bool create, bool busy,
			   struct kbr_refusal *why)
{
	const struct kbr_str text = { .at = name, .len = strlen(name) };
	struct kbr_group *group;
	int err;
	s16 code;

	err = kbr_groups_ready(broker, false);
	if (err == -EAGAIN || (err == -ENOENT && create))
		return 0;
	if (err == -ENOENT)
		return kbr_cluster_check_informed(broker, why) ?:
		       kbr_group_refuse(broker, why, KBR_KAFKA_GROUP_ID_NOT_FOUND, name);
	if (err == -ENODEV)
		return kbr_broker_check_running(broker, why) ?: err;
	if (err)
		return kbr_refuse(why, err, 0, "topic %s could not be created or loaded; try again",
				  KBR_OFFSETS_TOPIC);
	group = kbr_group_find(broker, &text, false, &code);
	if (!group && create && code == KBR_KAFKA_GROUP_ID_NOT_FOUND)
		return 0;
	/* Another broker coordinates the group, and checks the request when it is forwarded. */
	if (!group && code == KBR_KAFKA_NOT_COORDINATOR)
		return 0;
	if (!group)
		return kbr_group_refuse(broker, why, code, name);
	err = busy ? 0 : kbr_group_check_empty(broker, group, name, why);
	kbr_group_put(group);
	return err;
}

static int kbr_group_queue(struct kbr_broker *broker, const char *name,
			   int (*run)(struct kbr_task *task), int kind,
			   const struct kbr_group_offset *offsets, unsigned int count, u32 *op_id,
			   struct kbr_refusal *why)
{
	struct kbr_group_task *todo = kzalloc(sizeof(*todo), GFP_KERNEL);
	int err;

	if (!todo)
		return -ENOMEM;
	strscpy(todo->name, name, sizeof(todo->name));
	todo->task.run = run;
	todo->task.free = kbr_group_task_free;
	/* Do not use the ordered queue: this task may wait for the operation that creates __consumer_offsets. */
	todo->task.wq = broker->work_wq;
	err = count ? kbr_group_task_copy(todo, offsets, count) : 0;
	if (!err)
		kbr_group_task_identify(todo, broker);
	if (!err)
		err = kbr_broker_queue(broker, &todo->task, kind, name, op_id, why);
	if (err)
		kbr_group_task_free(&todo->task);
	return err;
}

int kbr_group_reset(struct kbr_broker *broker, const char *name,
		    const struct kbr_group_offset *offsets, unsigned int count, u32 *op_id,
		    struct kbr_refusal *why)
{
	int err = kbr_group_check(broker, name, true, false, why);

	return err ?: kbr_group_queue(broker, name, kbr_group_reset_run, KBR_OP_GROUP_RESET,
				      offsets, count, op_id, why);
}

int kbr_group_forget(struct kbr_broker *broker, const char *name,
		     const struct kbr_group_offset *offsets, unsigned int count, u32 *op_id,
		     struct kbr_refusal *why)
{
	int err = kbr_group_check(broker, name, false, true, why);

	return err ?: kbr_group_queue(broker, name, kbr_group_forget_run, KBR_OP_GROUP_FORGET,
				      offsets, count, op_id, why);
}

int kbr_group_change_share(struct kbr_broker *broker, const char *name, bool set,
			   const struct kbr_group_offset *offsets, unsigned int count, u32 *op_id,
			   struct kbr_refusal *why)
{
	return kbr_group_check(broker, name, set, false, why) ?:
	       kbr_group_queue(broker, name, kbr_group_share_run, set ? KBR_OP_GROUP_RESET : KBR_OP_GROUP_FORGET,
			       offsets, count, op_id, why);
}

int kbr_group_remove(struct kbr_broker *broker, const char *name, u32 *op_id,
		     struct kbr_refusal *why)
{
	int err = kbr_group_check(broker, name, false, false, why);

	return err ?: kbr_group_queue(broker, name, kbr_group_remove_run, KBR_OP_GROUP_DELETE, NULL,
				      0, op_id, why);
}
