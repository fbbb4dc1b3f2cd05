// SPDX-License-Identifier: GPL-2.0-only
/* Changes quotas; see quota_ops.h. */
#include <linux/slab.h>
#include <linux/string.h>

#include "base/host.h"
#include "broker/broker.h"
#include "control/op.h"
#include "ops/entry_submit.h"
#include "ops/quota_ops.h"

static bool kbr_quota_is_for_cgroup(const struct kbr_quota_change *change)
{
	return change->entity.parts == BIT(KBR_QUOTA_CGROUP);
}

static int kbr_quota_check(const struct kbr_quota_change *change, struct kbr_refusal *why)
{
	unsigned int kind;

	if (!kbr_quota_is_entity(change->entity.parts))
		return kbr_refuse(why, -EINVAL, 0,
				  "a quota is for a user, a client id, a user with a client id, an IP address, or a cgroup");
	if (!change->given)
		return kbr_refuse(why, -EINVAL, 0, "the request changes no limit");
	for (kind = 0; kind < KBR_QUOTA_KINDS; kind++)
		if ((change->given & BIT(kind)) && !kbr_quota_kind_fits(kind, change->entity.parts))
			return kbr_refuse(why, -EINVAL, 0, "%s is %s", kbr_quota_kind_name(kind),
					  kind == KBR_QUOTA_CONNECT ? "for IP addresses only" :
					  kbr_quota_is_for_cgroup(change) ? "not for cgroups" :
					  "not for IP addresses");
	return 0;
}

/* A change of a quota, with buffers for the name and the value of its entry */
struct kbr_quota_task {
	struct kbr_quota_change change;
	char name[sizeof(KBR_QUOTA_ENTRY) + KBR_QUOTA_TEXT_MAX + 1];
	char value[KBR_QUOTA_TEXT_MAX + 1];
};

/* Merge the change with the entity's current limits into one entry. */
static int kbr_quota_build(struct kbr_broker *broker, void *arg, struct kbr_entry_list *list, struct kbr_refusal *why)
{
	struct kbr_quota_task *todo = arg;
	const struct kbr_quota_change *change = &todo->change;
	struct kbr_quota_limits limits = {};
	unsigned int kind;
	int len;

	if (!kbr_quota_find(broker, todo->name + sizeof(KBR_QUOTA_ENTRY), &limits) &&
	    !memchr_inv(&change->limits, 0, sizeof(change->limits)))
		return kbr_refuse(why, -ENOENT, 0, "there is no such quota");
	for (kind = 0; kind < KBR_QUOTA_KINDS; kind++)
		if (change->given & BIT(kind))
			limits.limit[kind] = change->limits.limit[kind];
	len = kbr_quota_print_limits(&limits, todo->value);
	return kbr_entry_list_add(list, todo->name, len ? todo->value : NULL);
}

static const struct kbr_entries_ops kbr_quota_ops = { .build = kbr_quota_build };

/* Check the change, and write the name of its entry. */
static int kbr_quota_prepare(struct kbr_broker *broker, struct kbr_quota_task *todo, struct kbr_refusal *why)
{
	struct kbr_quota_entity *entity = &todo->change.entity;
	char tidy[KBR_HOST_TEXT_MAX + 1], *ip = entity->name[KBR_QUOTA_IP];
	int err = kbr_entries_check(broker, why) ?: kbr_quota_check(&todo->change, why);

	if (err)
		return err;
	if (kbr_quota_is_for_cgroup(&todo->change) && !kbr_quota_tidy_cgroup(entity->name[KBR_QUOTA_CGROUP]))
		return kbr_refuse(why, -EINVAL, 0,
				  "the path of a cgroup must begin with \"/\", and have at most %d levels and no \".\" or \"..\"",
				  KBR_QUOTA_DEPTH_MAX);
	if (ip[0] && !kbr_host_tidy(ip, strlen(ip), tidy))
		return kbr_refuse(why, -EINVAL, 0,
				  "\"%.60s\" is not an IP address (no range, list or port)", ip);
	if (ip[0])
		strscpy(ip, tidy, KBR_QUOTA_NAME_MAX + 1);
	strscpy(todo->name, KBR_QUOTA_ENTRY " ", sizeof(todo->name));
	err = kbr_quota_print_entity(entity, todo->name + sizeof(KBR_QUOTA_ENTRY));
	return err < 0 ? kbr_refuse(why, -EINVAL, 0, "the names of the user and the client are too long") : 0;
}

int kbr_quota_alter(struct kbr_broker *broker, const struct kbr_quota_change *change, bool validate_only,
		    u32 *op_id, struct kbr_refusal *why)
{
	struct kbr_quota_task *todo = kzalloc(sizeof(*todo), GFP_KERNEL);
	int err;

	if (!todo)
		return -ENOMEM;
	todo->change = *change;
	err = kbr_quota_prepare(broker, todo, why);
	if (err) {
		kfree(todo);
		return err;
	}
	return kbr_entries_submit(broker, &kbr_quota_ops, todo,
				  validate_only ? KBR_OP_VALIDATE : KBR_OP_QUOTA_ALTER,
				  todo->name + sizeof(KBR_QUOTA_ENTRY), op_id, why);
}
