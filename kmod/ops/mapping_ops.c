// SPDX-License-Identifier: GPL-2.0-only
/* Maps principals to Unix users; see mapping_ops.h. */
#include <linux/slab.h>
#include <linux/string.h>

#include "auth/user.h"
#include "broker/broker.h"
#include "broker/cluster.h"
#include "control/op.h"
#include "ops/broker_ops.h"
#include "ops/entry_ops.h"
#include "ops/mapping_ops.h"

/**
 * struct kbr_mapping_task - the operation of a standalone broker
 * @task: its task
 * @list: the entry
 */
struct kbr_mapping_task {
	struct kbr_task task;
	struct kbr_entry_list list;
};

static void kbr_mapping_task_free(struct kbr_task *task)
{
	struct kbr_mapping_task *todo = container_of(task, struct kbr_mapping_task, task);

	kbr_entry_list_free(&todo->list);
	kfree(todo);
}

static int kbr_mapping_run(struct kbr_task *task)
{
	return kbr_entries_store(task->broker, &container_of(task, struct kbr_mapping_task, task)->list,
				 &task->op->why);
}

static int kbr_mapping_check(struct kbr_broker *broker, const char *principal, bool deletes,
			     struct kbr_refusal *why)
{
	const char *wrong = kbr_mapping_check_principal(principal);
	const struct cred *cred;

	if (wrong)
		return kbr_refuse(why, -EINVAL, 0, "%s", wrong);
	/* A broker of an older version would refuse the entry, and with it all users and ACLs. */
	if (kbr_cluster_is_member(broker) && kbr_cluster_level(broker) < KBR_CLUSTER_MAPPINGS)
		return kbr_entries_refuse_level(why);
	if (!deletes)
		return 0;
	cred = kbr_mapping_lookup(broker, principal + strlen(KBR_USER_PREFIX));
	put_cred(cred);
	return cred ? 0 : kbr_refuse(why, -ENOENT, 0, "%.100s is not mapped", principal);
}

static int kbr_mapping_add_entry(struct kbr_entry_list *list, const char *principal,
				 const struct kbr_unix_user *user)
{
	char *name = kasprintf(GFP_KERNEL, KBR_MAPPING_ENTRY " %s", principal);
	char *value = kmalloc(KBR_MAPPING_VALUE_SIZE, GFP_KERNEL);
	int err = -ENOMEM;

	if (name && value) {
		if (user)
			kbr_mapping_print(user, value);
		err = kbr_entry_list_add(list, name, user ? value : NULL);
	}
	kfree(value);
	kfree(name);
	return err;
}

int kbr_mapping_alter(struct kbr_broker *broker, const char *principal, const struct kbr_unix_user *user,
		      u32 *op_id, struct kbr_refusal *why)
{
	struct kbr_mapping_task *todo = kzalloc(sizeof(*todo), GFP_KERNEL);
	int err;

	if (!todo)
		return -ENOMEM;
	todo->task.run = kbr_mapping_run;
	todo->task.free = kbr_mapping_task_free;
	todo->list.base = kbr_entries_index(broker);
	err = kbr_entries_check(broker, why) ?: kbr_mapping_check(broker, principal, !user, why) ?:
	      kbr_mapping_add_entry(&todo->list, principal, user);
	if (!err && kbr_cluster_is_member(broker)) {
		err = kbr_entries_ask(broker, &todo->list, KBR_OP_MAPPING_ALTER, principal, op_id, why);
	} else if (!err) {
		err = kbr_broker_queue(broker, &todo->task, KBR_OP_MAPPING_ALTER, principal, op_id, why);
		if (!err)
			return 0;
	}
	kbr_mapping_task_free(&todo->task);
	return err;
}
