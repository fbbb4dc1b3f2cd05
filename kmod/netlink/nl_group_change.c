// SPDX-License-Identifier: GPL-2.0-only
/*
 * Netlink commands that commit and delete the offsets of a consumer group, and
 * delete groups.
 */
#include <linux/slab.h>
#include <linux/string.h>

#include "netlink/nl.h"
#include "ops/group_ops.h"

static_assert(KBR_GROUP_NAME_MAX == KBROKER_GROUP_NAME_MAX);

static int kbr_nl_group_check_partition(struct kbr_broker *broker, const char *name,
					s32 partition, const struct nlattr *nest,
					struct netlink_ext_ack *extack)
{
	struct kbr_topic *topic = kbr_topic_lookup(broker, name);
	unsigned int count;

	if (!topic)
		return kbr_nl_refuse(extack, nest, -ENOENT, "topic %.80s does not exist", name);
	count = kbr_topic_partitions(topic);
	kbr_topic_put(topic);
	if (partition >= (s32)count)
		return kbr_nl_refuse(extack, nest, -ENOENT,
				     "topic %.80s has no partition %d: it has only %u",
				     name, partition, count);
	return 0;
}

/* Parse one offset entry. @broker is NULL for an offset to delete, whose topic need not exist any more. */
static int kbr_nl_group_get_offset(struct kbr_broker *broker, const struct nlattr *nest,
				   struct kbr_group_offset *to, struct netlink_ext_ack *extack)
{
	struct nlattr *tb[ARRAY_SIZE(kbroker_group_offset_params_nl_policy)];
	const struct nlattr *topic, *partition, *offset;
	int err;

	err = kbr_nl_parse_entry(tb, ARRAY_SIZE(tb) - 1, nest,
				 kbroker_group_offset_params_nl_policy, extack);
	if (err)
		return err;
	topic = tb[KBROKER_A_GROUP_OFFSET_TOPIC];
	partition = tb[KBROKER_A_GROUP_OFFSET_PARTITION];
	offset = tb[KBROKER_A_GROUP_OFFSET_OFFSET];
	if (!topic) {
		NL_SET_ERR_ATTR_MISS(extack, nest, KBROKER_A_GROUP_OFFSET_TOPIC);
		return kbr_nl_refuse(extack, nest, -EINVAL, "an offset entry needs a topic");
	}
	err = kbr_nl_check_text(topic, extack);
	if (err)
		return err;
	if (!partition) {
		NL_SET_ERR_ATTR_MISS(extack, nest, KBROKER_A_GROUP_OFFSET_PARTITION);
		return kbr_nl_refuse(extack, nest, -EINVAL, "an offset entry needs a partition");
	}
	if (broker && !offset) {
		NL_SET_ERR_ATTR_MISS(extack, nest, KBROKER_A_GROUP_OFFSET_OFFSET);
		return kbr_nl_refuse(extack, nest, -EINVAL, "an offset entry needs the offset to commit");
	}
	if (!broker && offset)
		return kbr_nl_refuse(extack, offset, -EINVAL,
				     "an entry to delete names a topic and a partition, but no offset");
	*to = (struct kbr_group_offset) {
		.topic = { .at = nla_data(topic), .len = strlen(nla_data(topic)) },
		.partition = kbr_nl_get_u32(partition),
		.offset = offset ? (s64)kbr_nl_get_u64(offset) : 0,
		.leader_epoch = -1,
		.metadata.at = "",
		.expire_ms = -1,
		.writer = true,
		.reset = true,
	};
	if (to->offset < 0)
		return kbr_nl_refuse(extack, offset, -EINVAL, "the offset must not be negative");
	if (!broker)
		return 0;
	return kbr_nl_group_check_partition(broker, nla_data(topic), to->partition, nest, extack);
}

/* Parse the offsets of a request into a new array. The caller frees it with kvfree(), also on error. */
static int kbr_nl_group_get_offsets(struct genl_info *info, struct kbr_broker *broker,
				    struct kbr_group_offset **offsets, unsigned int *count)
{
	const struct nlattr *attr;
	int err, rem;

	*count = 0;
	*offsets = kvmalloc_array(KBROKER_GROUP_OFFSETS_MAX, sizeof(**offsets), GFP_KERNEL);
	if (!*offsets)
		return -ENOMEM;
	nlmsg_for_each_attr(attr, info->nlhdr, GENL_HDRLEN, rem) {
		if (nla_type(attr) != KBROKER_A_GROUP_OFFSET_ENTRY)
			continue;
		if (*count == KBROKER_GROUP_OFFSETS_MAX)
			return kbr_nl_refuse(info->extack, attr, -E2BIG,
					     "too many offsets in one request: at most %u are allowed",
					     KBROKER_GROUP_OFFSETS_MAX);
		err = kbr_nl_group_get_offset(broker, attr, &(*offsets)[*count], info->extack);
		if (err)
			return err;
		++*count;
	}
	return 0;
}

int kbroker_nl_group_del_doit(struct sk_buff *skb, struct genl_info *info)
{
	const struct nlattr *name = info->attrs[KBROKER_A_GROUP_NAME];
	struct kbr_nl_answer answer;
	int err;

	err = kbr_nl_answer_begin(&answer, info, KBROKER_A_GROUP_NAME, nla_data(name));
	if (err)
		return err;
	err = kbr_group_remove(kbr_nl_broker(info), nla_data(name), &answer.op_id, &answer.why);
	return kbr_nl_answer_end(&answer, info, err, name, 0, KBROKER_A_GROUP_OP_ID);
}

static int kbr_nl_group_change_offsets(struct genl_info *info, bool set)
{
	const struct nlattr *name = info->attrs[KBROKER_A_GROUP_OFFSET_GROUP];
	struct kbr_broker *broker = kbr_nl_broker(info);
	struct kbr_group_offset *offsets;
	struct kbr_nl_answer answer;
	unsigned int count;
	int err;

	err = kbr_nl_group_get_offsets(info, set ? broker : NULL, &offsets, &count) ?:
	      kbr_nl_answer_begin(&answer, info, KBROKER_A_GROUP_OFFSET_GROUP, nla_data(name));
	if (err)
		goto free;
	if (info->attrs[KBROKER_A_GROUP_OFFSET_SHARE])
		err = kbr_group_change_share(broker, nla_data(name), set, offsets, count, &answer.op_id, &answer.why);
	else
		err = (set ? kbr_group_reset : kbr_group_forget)(broker, nla_data(name), offsets, count,
								 &answer.op_id, &answer.why);
	err = kbr_nl_answer_end(&answer, info, err, name, 0, KBROKER_A_GROUP_OFFSET_OP_ID);
free:
	kvfree(offsets);
	return err;
}

/** kbroker_nl_group_offset_set_doit() - commit offsets for a group without members */
int kbroker_nl_group_offset_set_doit(struct sk_buff *skb, struct genl_info *info)
{
	return kbr_nl_group_change_offsets(info, true);
}

int kbroker_nl_group_offset_del_doit(struct sk_buff *skb, struct genl_info *info)
{
	return kbr_nl_group_change_offsets(info, false);
}
