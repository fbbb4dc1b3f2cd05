// SPDX-License-Identifier: GPL-2.0-only
/* Netlink commands that show and change the configs of groups. */
#include <linux/slab.h>

#include "control/config_set.h"
#include "netlink/nl.h"
#include "ops/entry_ops.h"
#include "ops/group_config_ops.h"

/**
 * struct kbr_nl_group_config - a group for kbr_nl_group_config_fill()
 * @broker: the broker
 * @set: the configs that are set
 * @queue: the effective values if the group is a device queue; empty in a dump
 * @kafka: the effective values if the group is one of Kafka clients; empty in a dump
 * @name: the group's name
 */
struct kbr_nl_group_config {
	struct kbr_broker *broker;
	struct kbr_config_set set;
	struct kbr_config_set queue;
	struct kbr_config_set kafka;
	char name[KBR_GROUP_NAME_MAX + 1];
};

static int kbr_nl_group_config_fill(struct sk_buff *skb, void *obj)
{
	const struct kbr_nl_group_config *group = obj;

	return nla_put_string(skb, KBROKER_A_GROUP_CONFIG_BROKER, group->broker->name) ?:
	       nla_put_string(skb, KBROKER_A_GROUP_CONFIG_GROUP, group->name) ?:
	       kbr_nl_config_set_fill(skb, KBROKER_A_GROUP_CONFIG_CONFIG, &group->set) ?:
	       kbr_nl_config_set_fill(skb, KBROKER_A_GROUP_CONFIG_QUEUE, &group->queue) ?:
	       kbr_nl_config_set_fill(skb, KBROKER_A_GROUP_CONFIG_KAFKA, &group->kafka);
}

static int kbr_nl_group_config_load(struct kbr_nl_group_config *group)
{
	const struct kbr_str name = { .at = group->name, .len = strlen(group->name) };

	return kbr_group_config_copy(group->broker, &name, &group->set);
}

static int kbr_nl_group_config_resolve(const struct kbr_nl_group_config *group, u8 flags, struct kbr_config_set *all)
{
	char *value = kmalloc(KBR_CONFIG_VALUE_MAX + 1, GFP_KERNEL);
	const struct kbr_config_def *def;
	struct kbr_group_config config;
	int err = value ? 0 : -ENOMEM;

	kbr_group_config_apply(&config, &group->broker->config, &group->set, flags);
	while (!err && (def = kbr_group_config_describe(&config, &group->set, all->count, value)))
		err = kbr_config_set_put(all, def->name, value);
	kfree(value);
	return err;
}

/* Refuse while the entries are still arriving. */
static int kbr_nl_group_config_check(struct kbr_broker *broker, struct netlink_ext_ack *extack)
{
	if (kbr_entries_known(broker))
		return 0;
	NL_SET_ERR_MSG(extack, "the broker is still getting the configs of groups from the controller; try again");
	return -EAGAIN;
}

int kbroker_nl_group_config_get_doit(struct sk_buff *skb, struct genl_info *info)
{
	struct kbr_nl_group_config group = { .broker = kbr_nl_broker(info) };
	int err;

	nla_strscpy(group.name, info->attrs[KBROKER_A_GROUP_CONFIG_GROUP], sizeof(group.name));
	err = kbr_nl_group_config_check(group.broker, info->extack) ?: kbr_nl_group_config_load(&group) ?:
	      kbr_nl_group_config_resolve(&group, KBR_SHARE_QUEUE, &group.queue) ?:
	      kbr_nl_group_config_resolve(&group, 0, &group.kafka) ?:
	      kbr_nl_reply(info, kbr_nl_group_config_fill, &group);
	kbr_config_set_free(&group.set);
	kbr_config_set_free(&group.queue);
	kbr_config_set_free(&group.kafka);
	return err;
}

/** kbroker_nl_group_config_get_dumpit() - the groups that have configs, in the order of their names */
int kbroker_nl_group_config_get_dumpit(struct sk_buff *skb, struct netlink_callback *cb)
{
	struct kbr_nl_dump *dump = kbr_nl_dump_of(cb);
	struct kbr_nl_group_config group = { .broker = dump->broker };
	int err = kbr_nl_dump_begin(cb, dump);

	BUILD_BUG_ON(sizeof(dump->topic) < sizeof(group.name));
	if (err || !dump->broker)
		return err;
	strscpy(group.name, dump->topic, sizeof(group.name));
	err = kbr_nl_group_config_check(dump->broker, cb->extack);
	while (!err && kbr_group_config_next(dump->broker, group.name)) {
		err = kbr_nl_group_config_load(&group) ?: kbr_nl_dump_put(skb, cb, kbr_nl_group_config_fill, &group);
		kbr_config_set_free(&group.set);
		if (!err)
			strscpy(dump->topic, group.name, sizeof(dump->topic));
	}
	return skb->len ?: err;
}

/** kbroker_nl_group_config_set_doit() - set or reset configs of a group */
int kbroker_nl_group_config_set_doit(struct sk_buff *skb, struct genl_info *info)
{
	const struct nlattr *group = info->attrs[KBROKER_A_GROUP_CONFIG_GROUP];
	const struct kbr_str name = { .at = nla_data(group), .len = strlen(nla_data(group)) };
	struct kbr_group_config_change change = { .admin = true };
	struct kbr_nl_answer answer;
	int err;

	err = kbr_nl_get_configs(info, KBROKER_A_GROUP_CONFIG_CONFIG, &change.set, &change.del) ?:
	      kbr_nl_answer_begin(&answer, info, KBROKER_A_GROUP_CONFIG_GROUP, name.at);
	if (!err) {
		err = kbr_group_config_alter(kbr_nl_broker(info), &name, &change, &answer.op_id, &answer.why);
		err = kbr_nl_answer_end(&answer, info, err, group, KBROKER_A_GROUP_CONFIG_CONFIG,
					KBROKER_A_GROUP_CONFIG_OP_ID);
	}
	kbr_group_config_change_free(&change);
	return err;
}
