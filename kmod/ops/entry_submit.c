// SPDX-License-Identifier: GPL-2.0-only
/* Submits changes of entries to the controller or to the ordered queue; see entry_submit.h. */
#include <linux/slab.h>

#include "broker/broker.h"
#include "broker/cluster.h"
#include "broker/controller_request.h"
#include "control/op.h"
#include "ops/entry_submit.h"
#include "ops/topic_ops.h"

struct kbr_entries_task {
	struct kbr_task task;
	const struct kbr_entries_ops *ops;
	void *change;
};

static void kbr_entries_free_change(const struct kbr_entries_ops *ops, void *change)
{
	if (ops->free)
		ops->free(change);
	else
		kvfree(change);
}

static void kbr_entries_task_free(struct kbr_task *task)
{
	struct kbr_entries_task *todo = container_of(task, struct kbr_entries_task, task);

	kbr_entries_free_change(todo->ops, todo->change);
	kfree(todo);
}

/* The entries are built only now, because operations queued earlier may have changed the state. */
static int kbr_entries_run(struct kbr_task *task)
{
	struct kbr_entries_task *todo = container_of(task, struct kbr_entries_task, task);
	struct kbr_refusal *why = &task->op->why;
	struct kbr_broker *broker = task->broker;
	struct kbr_entry_list list = {};
	int err;

	if (kbr_cluster_is_member(broker))
		return kbr_refuse(why, -EAGAIN, 0, "broker %s has joined a cluster in the meantime; try again",
				  broker->name);
	if (todo->ops->apply)
		return todo->ops->apply(broker, todo->change, why);
	err = todo->ops->build(broker, todo->change, &list, why) ?: kbr_entries_store(broker, &list, why);
	kbr_entry_list_free(&list);
	return err;
}

static int kbr_entries_ask(struct kbr_broker *broker, const struct kbr_entries_ops *ops, void *change, int kind,
			   const char *object, u32 *op_id, struct kbr_refusal *why)
{
	/* Read the base before the state that the entries depend on, so that the controller detects a conflict. */
	struct kbr_entry_list list = { .base = kbr_entries_index(broker) };
	int err = ops->build(broker, change, &list, why);
	struct kbr_cluster_request *request;

	request = err ? NULL : kbr_cluster_request_alloc(broker, KBR_REQUEST_ENTRIES);
	if (!request) {
		kbr_entry_list_free(&list);
		return err ?: -ENOMEM;
	}
	request->entries = list;
	return kbr_ask_controller(request, kind, object, op_id, why);
}

int kbr_entries_submit(struct kbr_broker *broker, const struct kbr_entries_ops *ops, void *change, int kind,
		       const char *object, u32 *op_id, struct kbr_refusal *why)
{
	struct kbr_entries_task *todo;
	int err = -ENOMEM;

	if (kbr_cluster_is_member(broker)) {
		err = kbr_entries_ask(broker, ops, change, kind, object, op_id, why);
		goto free;
	}
	if (kind == KBR_OP_VALIDATE) {
		struct kbr_entry_list list = {};

		err = ops->build(broker, change, &list, why) ?:
		      kbr_entries_check_room(broker, &list, why);
		kbr_entry_list_free(&list);
		goto free;
	}
	todo = kzalloc(sizeof(*todo), GFP_KERNEL);
	if (!todo)
		goto free;
	todo->task.run = kbr_entries_run;
	todo->task.free = kbr_entries_task_free;
	todo->ops = ops;
	todo->change = change;
	err = kbr_broker_queue(broker, &todo->task, kind, object, op_id, why);
	if (!err)
		return 0;
	kfree(todo);
free:
	kbr_entries_free_change(ops, change);
	return err;
}
