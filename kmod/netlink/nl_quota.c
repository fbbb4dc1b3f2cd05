// SPDX-License-Identifier: GPL-2.0-only
/* Netlink commands that show and change quotas. */
#include <linux/slab.h>

#include "netlink/nl.h"
#include "ops/quota_ops.h"

static_assert(KBR_QUOTA_NAME_MAX == KBROKER_QUOTA_NAME_MAX);

/* The attributes with the parts of an entity, and with the limits */
static const u8 kbr_nl_quota_parts[] = {
	[KBR_QUOTA_USER] = KBROKER_A_QUOTA_USER,
	[KBR_QUOTA_CLIENT] = KBROKER_A_QUOTA_CLIENT_ID,
	[KBR_QUOTA_IP] = KBROKER_A_QUOTA_IP,
	[KBR_QUOTA_CGROUP] = KBROKER_A_QUOTA_CGROUP,
};

static const u8 kbr_nl_quota_kinds[] = {
	[KBR_QUOTA_PRODUCE] = KBROKER_A_QUOTA_PRODUCER_BYTE_RATE,
	[KBR_QUOTA_FETCH] = KBROKER_A_QUOTA_CONSUMER_BYTE_RATE,
	[KBR_QUOTA_REQUEST] = KBROKER_A_QUOTA_REQUEST_PERCENTAGE,
	[KBR_QUOTA_CONNECT] = KBROKER_A_QUOTA_CONNECTION_CREATION_RATE,
	[KBR_QUOTA_MUTATE] = KBROKER_A_QUOTA_CONTROLLER_MUTATION_RATE,
};

/**
 * struct kbr_nl_quota - a quota for kbr_nl_quota_fill()
 * @broker: the broker
 * @entity: the user, client id, address or cgroup
 * @limits: the limits
 */
struct kbr_nl_quota {
	struct kbr_broker *broker;
	struct kbr_quota_entity entity;
	struct kbr_quota_limits limits;
};

static int kbr_nl_quota_fill(struct sk_buff *skb, void *obj)
{
	const struct kbr_nl_quota *quota = obj;
	unsigned int i;

	if (nla_put_string(skb, KBROKER_A_QUOTA_BROKER, quota->broker->name))
		return -EMSGSIZE;
	for (i = 0; i < KBR_QUOTA_PARTS; i++)
		if ((quota->entity.parts & BIT(i)) &&
		    nla_put_string(skb, kbr_nl_quota_parts[i], quota->entity.name[i]))
			return -EMSGSIZE;
	for (i = 0; i < KBR_QUOTA_KINDS; i++)
		if (quota->limits.limit[i] &&
		    kbr_nl_put_u64(skb, kbr_nl_quota_kinds[i], quota->limits.limit[i]))
			return -EMSGSIZE;
	return 0;
}

/** kbroker_nl_quota_get_dumpit() - quotas in the order of their entities */
int kbroker_nl_quota_get_dumpit(struct sk_buff *skb, struct netlink_callback *cb)
{
	struct kbr_nl_dump *dump = kbr_nl_dump_of(cb);
	char *text = kzalloc(KBR_QUOTA_TEXT_MAX + 1, GFP_KERNEL);
	struct kbr_nl_quota *quota = kzalloc(sizeof(*quota), GFP_KERNEL);
	int err = kbr_nl_dump_begin(cb, dump);

	if (!text || !quota)
		err = -ENOMEM;
	else if (dump->text)
		strscpy(text, dump->text, KBR_QUOTA_TEXT_MAX + 1);
	while (!err && dump->broker && kbr_quota_next(dump->broker, text, &quota->limits)) {
		quota->broker = dump->broker;
		if (kbr_quota_parse_entity(text, &quota->entity))
			continue;
		err = kbr_nl_dump_put(skb, cb, kbr_nl_quota_fill, quota);
		if (!err) {
			kfree(dump->text);
			dump->text = kstrdup(text, GFP_KERNEL);
			err = dump->text ? 0 : -ENOMEM;
		}
		cond_resched();
	}
	kfree(quota);
	kfree(text);
	return skb->len ?: err;
}

static int kbr_nl_quota_get_change(struct genl_info *info, struct kbr_quota_change *change)
{
	const struct nlattr *attr;
	unsigned int i;
	int err;

	for (i = 0; i < KBR_QUOTA_PARTS; i++) {
		attr = info->attrs[kbr_nl_quota_parts[i]];
		if (!attr)
			continue;
		err = kbr_nl_check_text(attr, info->extack);
		if (err)
			return err;
		change->entity.parts |= BIT(i);
		nla_strscpy(change->entity.name[i], attr, sizeof(change->entity.name[i]));
	}
	for (i = 0; i < KBR_QUOTA_KINDS; i++) {
		attr = info->attrs[kbr_nl_quota_kinds[i]];
		if (!attr)
			continue;
		change->given |= BIT(i);
		change->limits.limit[i] = kbr_nl_get_u64(attr);
		if (change->limits.limit[i] > KBR_QUOTA_LIMIT_MAX)
			return kbr_nl_refuse(info->extack, attr, -EINVAL, "the limit is too large");
	}
	return 0;
}

int kbroker_nl_quota_set_doit(struct sk_buff *skb, struct genl_info *info)
{
	struct kbr_quota_change *change = kzalloc(sizeof(*change), GFP_KERNEL);
	struct kbr_nl_answer answer;
	int err;

	if (!change)
		return -ENOMEM;
	err = kbr_nl_quota_get_change(info, change) ?:
	      kbr_nl_answer_begin(&answer, info, KBROKER_A_QUOTA_BROKER, kbr_nl_broker(info)->name);
	if (!err) {
		err = kbr_quota_alter(kbr_nl_broker(info), change, false, &answer.op_id, &answer.why);
		err = kbr_nl_answer_end(&answer, info, err, NULL, 0, KBROKER_A_QUOTA_OP_ID);
	}
	kfree(change);
	return err;
}
