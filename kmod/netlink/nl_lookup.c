// SPDX-License-Identifier: GPL-2.0-only
/*
 * Netlink: finds the broker, the topic and the partition that a request names.
 *
 * A table says which attributes of each command name them. The core calls
 * kbr_nl_pre_doit() before the handler of a request for one object: it takes
 * the references, or refuses the request and points at the attribute that is
 * missing or wrong. kbr_nl_post_doit() drops them when the handler has
 * returned. Dumps find the same objects through the same table (nl_dump.c).
 */
#include "netlink/nl.h"

static const struct kbr_nl_target kbr_nl_targets[KBROKER_CMD_MAX + 1] = {
	[KBROKER_CMD_BROKER_NEW] = {
		.multi = BIT_ULL(KBROKER_A_BROKER_CONFIG) | BIT_ULL(KBROKER_A_BROKER_LISTENER),
		.needed = KBROKER_A_BROKER_DIR,
		.missing = "a broker needs a directory (dir)",
	},
	[KBROKER_CMD_BROKER_SET] = {
		.multi = BIT_ULL(KBROKER_A_BROKER_CONFIG) | BIT_ULL(KBROKER_A_BROKER_DEFAULT),
		.broker = KBROKER_A_BROKER_NAME,
	},
	[KBROKER_CMD_BROKER_GET] = { .broker = KBROKER_A_BROKER_NAME },
	[KBROKER_CMD_TOPIC_NEW] = {
		.multi = BIT_ULL(KBROKER_A_TOPIC_CONFIG),
		.broker = KBROKER_A_TOPIC_BROKER,
		.needed = KBROKER_A_TOPIC_NAME,
		.missing = "a topic needs a name",
	},
	[KBROKER_CMD_TOPIC_SET] = {
		.multi = BIT_ULL(KBROKER_A_TOPIC_CONFIG),
		.broker = KBROKER_A_TOPIC_BROKER,
		.topic = KBROKER_A_TOPIC_NAME,
	},
	[KBROKER_CMD_TOPIC_GET] = {
		.broker = KBROKER_A_TOPIC_BROKER,
		.topic = KBROKER_A_TOPIC_NAME,
	},
	[KBROKER_CMD_TOPIC_DEL] = {
		.broker = KBROKER_A_TOPIC_BROKER,
		.topic = KBROKER_A_TOPIC_NAME,
	},
	[KBROKER_CMD_PARTITION_GET] = {
		.broker = KBROKER_A_PARTITION_BROKER,
		.topic = KBROKER_A_PARTITION_TOPIC,
		.partition = KBROKER_A_PARTITION_INDEX,
	},
	[KBROKER_CMD_PARTITION_SET] = {
		.broker = KBROKER_A_PARTITION_BROKER,
		.topic = KBROKER_A_PARTITION_TOPIC,
		.partition = KBROKER_A_PARTITION_INDEX,
		.needed = KBROKER_A_PARTITION_LOG_START,
		.missing = "the request needs the new log start offset (log-start)",
	},
	[KBROKER_CMD_OP_GET] = {
		.needed = KBROKER_A_OP_ID,
		.missing = "the request needs the operation's id",
	},
	[KBROKER_CMD_HANDLE_GET] = {
		.broker = KBROKER_A_HANDLE_BROKER,
		.topic = KBROKER_A_HANDLE_TOPIC,
		.partition = KBROKER_A_HANDLE_PARTITION,
	},
	[KBROKER_CMD_CONFIG_GET] = {
		.broker = KBROKER_A_CONFIG_ENTRY_BROKER,
		.topic = KBROKER_A_CONFIG_ENTRY_TOPIC,
	},
	[KBROKER_CMD_GROUP_CONFIG_GET] = {
		.broker = KBROKER_A_GROUP_CONFIG_BROKER,
		.group = KBROKER_A_GROUP_CONFIG_GROUP,
	},
	[KBROKER_CMD_GROUP_CONFIG_SET] = {
		.multi = BIT_ULL(KBROKER_A_GROUP_CONFIG_CONFIG),
		.broker = KBROKER_A_GROUP_CONFIG_BROKER,
		.group = KBROKER_A_GROUP_CONFIG_GROUP,
		.needed = KBROKER_A_GROUP_CONFIG_CONFIG,
		.missing = "the request needs a config",
	},
	[KBROKER_CMD_LISTENER_NEW] = { .broker = KBROKER_A_LISTENER_BROKER },
	[KBROKER_CMD_LISTENER_GET] = {
		.broker = KBROKER_A_LISTENER_BROKER,
		.needed = KBROKER_A_LISTENER_ID,
		.missing = "the request needs the listener's id",
	},
	[KBROKER_CMD_LISTENER_DEL] = {
		.broker = KBROKER_A_LISTENER_BROKER,
		.needed = KBROKER_A_LISTENER_ID,
		.missing = "the request needs the listener's id",
	},
	[KBROKER_CMD_LISTENER_SET] = {
		.broker = KBROKER_A_LISTENER_BROKER,
		.needed = KBROKER_A_LISTENER_ID,
		.missing = "the request needs the listener's id",
	},
	[KBROKER_CMD_CONNECTION_NEW] = {
		.broker = KBROKER_A_CONNECTION_BROKER,
		.needed = KBROKER_A_CONNECTION_FD,
		.missing = "the request needs the connection's file descriptor",
	},
	[KBROKER_CMD_CONNECTION_GET] = {
		.broker = KBROKER_A_CONNECTION_BROKER,
		.needed = KBROKER_A_CONNECTION_ID,
		.missing = "the request needs the connection's id",
	},
	[KBROKER_CMD_CONNECTION_DEL] = {
		.broker = KBROKER_A_CONNECTION_BROKER,
		.needed = KBROKER_A_CONNECTION_ID,
		.missing = "the request needs the connection's id",
	},
	[KBROKER_CMD_TRANSACTION_GET] = {
		.broker = KBROKER_A_TRANSACTION_BROKER,
		.needed = KBROKER_A_TRANSACTION_ID,
		.missing = "the request needs a transactional id",
	},
	[KBROKER_CMD_TRANSACTION_ABORT] = {
		.broker = KBROKER_A_TRANSACTION_BROKER,
		.needed = KBROKER_A_TRANSACTION_ID,
		.missing = "the request needs a transactional id",
	},
	[KBROKER_CMD_USER_SET] = {
		.multi = BIT_ULL(KBROKER_A_USER_CREDENTIAL),
		.broker = KBROKER_A_USER_BROKER,
		.needed = KBROKER_A_USER_NAME,
		.missing = "the request needs the name of a user",
	},
	[KBROKER_CMD_MAPPING_SET] = {
		.multi = BIT_ULL(KBROKER_A_MAPPING_GROUP),
		.broker = KBROKER_A_MAPPING_BROKER,
		.needed = KBROKER_A_MAPPING_PRINCIPAL,
		.missing = "the request needs a principal",
	},
	[KBROKER_CMD_MAPPING_GET] = { .broker = KBROKER_A_MAPPING_BROKER },
	[KBROKER_CMD_MAPPING_DEL] = {
		.broker = KBROKER_A_MAPPING_BROKER,
		.needed = KBROKER_A_MAPPING_PRINCIPAL,
		.missing = "the request needs a principal",
	},
	[KBROKER_CMD_HASHER_NEW] = { .broker = KBROKER_A_HASHER_BROKER },
	[KBROKER_CMD_VERIFIER_NEW] = { .broker = KBROKER_A_HASHER_BROKER },
	[KBROKER_CMD_TIER_NEW] = { .broker = KBROKER_A_HASHER_BROKER },
	[KBROKER_CMD_ACL_SET] = { .broker = KBROKER_A_ACL_BROKER },
	[KBROKER_CMD_ACL_GET] = { .broker = KBROKER_A_ACL_BROKER },
	[KBROKER_CMD_ACL_DEL] = { .broker = KBROKER_A_ACL_BROKER },
	[KBROKER_CMD_USER_GET] = { .broker = KBROKER_A_USER_BROKER },
	[KBROKER_CMD_USER_DEL] = {
		.broker = KBROKER_A_USER_BROKER,
		.needed = KBROKER_A_USER_NAME,
		.missing = "the request needs the name of a user",
	},
	[KBROKER_CMD_QUOTA_SET] = { .broker = KBROKER_A_QUOTA_BROKER },
	[KBROKER_CMD_QUOTA_GET] = { .broker = KBROKER_A_QUOTA_BROKER },
	[KBROKER_CMD_ENTRY_SET] = {
		.multi = BIT_ULL(KBROKER_A_ENTRY_LIST_ENTRY),
		.broker = KBROKER_A_ENTRY_LIST_BROKER,
	},
	[KBROKER_CMD_GROUP_GET] = {
		.broker = KBROKER_A_GROUP_BROKER,
		.group = KBROKER_A_GROUP_NAME,
	},
	[KBROKER_CMD_GROUP_DEL] = {
		.broker = KBROKER_A_GROUP_BROKER,
		.group = KBROKER_A_GROUP_NAME,
	},
	[KBROKER_CMD_GROUP_MEMBER_GET] = {
		.broker = KBROKER_A_GROUP_MEMBER_BROKER,
		.group = KBROKER_A_GROUP_MEMBER_GROUP,
	},
	[KBROKER_CMD_GROUP_OFFSET_GET] = {
		.broker = KBROKER_A_GROUP_OFFSET_BROKER,
		.group = KBROKER_A_GROUP_OFFSET_GROUP,
	},
	[KBROKER_CMD_GROUP_OFFSET_SET] = {
		.multi = BIT_ULL(KBROKER_A_GROUP_OFFSET_ENTRY),
		.broker = KBROKER_A_GROUP_OFFSET_BROKER,
		.group = KBROKER_A_GROUP_OFFSET_GROUP,
		.needed = KBROKER_A_GROUP_OFFSET_ENTRY,
		.missing = "the request needs at least one topic and partition (entry)",
	},
	[KBROKER_CMD_GROUP_OFFSET_DEL] = {
		.multi = BIT_ULL(KBROKER_A_GROUP_OFFSET_ENTRY),
		.broker = KBROKER_A_GROUP_OFFSET_BROKER,
		.group = KBROKER_A_GROUP_OFFSET_GROUP,
		.needed = KBROKER_A_GROUP_OFFSET_ENTRY,
		.missing = "the request needs at least one topic and partition (entry)",
	},
	[KBROKER_CMD_QUEUE_GET] = { .broker = KBROKER_A_QUEUE_BROKER, .group = KBROKER_A_QUEUE_GROUP },
	[KBROKER_CMD_JOB_GET] = { .broker = KBROKER_A_JOB_BROKER, .group = KBROKER_A_JOB_GROUP },
	[KBROKER_CMD_BACKLOG_GET] = {
		.broker = KBROKER_A_JOB_BROKER,
		.topic = KBROKER_A_JOB_TOPIC,
		.partition = KBROKER_A_JOB_PARTITION,
		.group = KBROKER_A_JOB_GROUP,
	},
	[KBROKER_CMD_CLUSTER_GET] = { .broker = KBROKER_A_CLUSTER_BROKER },
	[KBROKER_CMD_CLUSTER_SET] = { .broker = KBROKER_A_CLUSTER_BROKER },
	[KBROKER_CMD_CLUSTER_DRAIN] = {
		.broker = KBROKER_A_CLUSTER_BROKER,
		.needed = KBROKER_A_CLUSTER_DRAIN,
		.missing = "the request needs a list of partitions (drain)",
	},
	[KBROKER_CMD_DAEMON_NEW] = {
		.needed = KBROKER_A_DAEMON_GROUP,
		.missing = "the request needs the name of a multicast group",
	},
	[KBROKER_CMD_LINK_SET] = {
		.broker = KBROKER_A_LINK_BROKER,
		.needed = KBROKER_A_LINK_ID,
		.missing = "the request needs the id of link-ntf",
	},
	[KBROKER_CMD_PEER_NEW] = {
		.multi = BIT_ULL(KBROKER_A_PEER_ROUTE),
		.broker = KBROKER_A_PEER_BROKER,
		.needed = KBROKER_A_PEER_ID,
		.missing = "the request needs the other broker's id",
	},
	[KBROKER_CMD_PEER_GET] = {
		.broker = KBROKER_A_PEER_BROKER,
		.needed = KBROKER_A_PEER_ID,
		.missing = "the request needs the other broker's id",
	},
	[KBROKER_CMD_PEER_DEL] = {
		.broker = KBROKER_A_PEER_BROKER,
		.needed = KBROKER_A_PEER_ID,
		.missing = "the request needs the other broker's id",
	},
	[KBROKER_CMD_REQUEST_GET] = {
		.broker = KBROKER_A_REQUEST_BROKER,
		.needed = KBROKER_A_REQUEST_ID,
		.missing = "the request needs the id of a controller request",
	},
	[KBROKER_CMD_REQUEST_SET] = {
		.broker = KBROKER_A_REQUEST_BROKER,
		.needed = KBROKER_A_REQUEST_ID,
		.missing = "the request needs the id of a controller request",
	},
	[KBROKER_CMD_REPLICA_GET] = {
		.broker = KBROKER_A_REPLICA_BROKER,
		.topic = KBROKER_A_REPLICA_TOPIC,
		.partition = KBROKER_A_REPLICA_PARTITION,
	},
	[KBROKER_CMD_REPLICA_SET] = {
		.multi = BIT_ULL(KBROKER_A_REPLICA_LIST_REPLICA),
		.broker = KBROKER_A_REPLICA_LIST_BROKER,
	},
	[KBROKER_CMD_TOPIC_UNDEL] = {
		.broker = KBROKER_A_DELETED_BROKER,
		.needed = KBROKER_A_DELETED_NAME,
		.missing = "the request needs the name of a deleted topic",
	},
	[KBROKER_CMD_DELETED_GET] = { .broker = KBROKER_A_DELETED_BROKER },
	[KBROKER_CMD_FOUND_GET] = { .broker = KBROKER_A_TOPIC_BROKER },
	[KBROKER_CMD_DELETED_DEL] = {
		.broker = KBROKER_A_DELETED_BROKER,
		.needed = KBROKER_A_DELETED_NAME,
		.missing = "the request needs the name of a deleted topic",
	},
	[KBROKER_CMD_LATENCY_GET] = {
		.broker = KBROKER_A_LATENCY_BROKER,
		.topic = KBROKER_A_LATENCY_TOPIC,
	},
};

/** kbr_nl_target_of() - the attributes that name the objects of command @cmd */
const struct kbr_nl_target *kbr_nl_target_of(u8 cmd)
{
	/* The core has refused commands that have no handler. */
	return &kbr_nl_targets[cmd];
}

/**
 * kbr_nl_find_broker() - the broker of the caller's network namespace
 * @knet: that namespace
 * @name: attribute with the name that the caller expects, or NULL
 * @extack: out: the error message
 * @broker: out: the broker with a reference; NULL after an error
 *
 * Return: 0; -ENODEV no broker runs there; -ENOENT it has another name.
 */
int kbr_nl_find_broker(struct kbr_net *knet, const struct nlattr *name,
		       struct netlink_ext_ack *extack, struct kbr_broker **broker)
{
	*broker = kbr_broker_get_in(knet);
	if (!*broker) {
		NL_SET_ERR_MSG(extack, "no broker is running in this network namespace");
		return -ENODEV;
	}
	if (name && nla_strcmp(name, (*broker)->name)) {
		NL_SET_ERR_MSG_ATTR(extack, name, "the broker in this network namespace has another name");
		kbr_broker_put(*broker);
		*broker = NULL;
		return -ENOENT;
	}
	return 0;
}

/**
 * kbr_nl_find_topic() - a topic by the attribute with its name
 * @broker: broker of the topic
 * @name: attribute
 * @extack: out: the error message
 * @topic: out: the topic with a reference; NULL after an error
 *
 * Return: 0; -EINVAL the name is malformed; -ENOENT.
 */
int kbr_nl_find_topic(struct kbr_broker *broker, const struct nlattr *name,
		      struct netlink_ext_ack *extack, struct kbr_topic **topic)
{
	int err = kbr_nl_check_text(name, extack);

	*topic = err ? NULL : kbr_topic_lookup(broker, nla_data(name));
	if (err || *topic)
		return err;
	NL_SET_ERR_MSG_ATTR(extack, name, "the topic does not exist");
	return -ENOENT;
}

/**
 * kbr_nl_find_partition() - a partition by the attribute with its number
 * @topic: topic of the partition; a reference on it keeps the partition, too
 * @number: attribute
 * @extack: out: the error message
 * @part: out: the partition; NULL after an error
 *
 * Return: 0; -ENOENT.
 */
int kbr_nl_find_partition(struct kbr_topic *topic, const struct nlattr *number,
			  struct netlink_ext_ack *extack, struct kbr_partition **part)
{
	*part = kbr_topic_partition(topic, kbr_nl_get_u32(number));
	if (*part)
		return 0;
	NL_SET_ERR_MSG_ATTR(extack, number, "the topic has no partition with this number");
	return -ENOENT;
}

static int kbr_nl_check_group(struct genl_info *info, int type)
{
	const struct nlattr *name = info->attrs[type];
	int err;

	err = kbr_nl_require(info, type, "the request needs the name of a group");
	if (!err)
		err = kbr_nl_check_text(name, info->extack);
	/* Allow an empty name for a commit: Kafka clients can use one, so a restore must recreate it. */
	if (!err && !*(const char *)nla_data(name) &&
	    (info->genlhdr->cmd != KBROKER_CMD_GROUP_OFFSET_SET || info->attrs[KBROKER_A_GROUP_OFFSET_SHARE])) {
		NL_SET_ERR_MSG_ATTR(info->extack, name, "the group name must not be empty");
		err = -EINVAL;
	}
	return err;
}

/* Puts the topic, or the partition if @target names one, into info->user_ptr[1]. */
static int kbr_nl_lookup_topic(struct genl_info *info, const struct kbr_nl_target *target)
{
	struct kbr_partition *part;
	struct kbr_topic *topic;
	int err;

	err = kbr_nl_require(info, target->topic, "the request needs the name of a topic");
	if (!err)
		err = kbr_nl_find_topic(info->user_ptr[0], info->attrs[target->topic], info->extack,
					&topic);
	if (err)
		return err;
	info->user_ptr[1] = topic;
	if (!target->partition)
		return 0;
	err = kbr_nl_require(info, target->partition,
			     "the request needs the number of a partition");
	if (!err)
		err = kbr_nl_find_partition(topic, info->attrs[target->partition], info->extack,
					    &part);
	if (err)
		kbr_topic_put(topic);
	info->user_ptr[1] = err ? NULL : part;
	return err;
}

/* Drop the references that kbr_nl_pre_doit() has taken. */
static void kbr_nl_drop(struct genl_info *info, const struct kbr_nl_target *target)
{
	if (info->user_ptr[1])
		kbr_topic_put(target->partition ? kbr_nl_partition(info)->topic : kbr_nl_topic(info));
	if (info->user_ptr[0])
		kbr_broker_put(kbr_nl_broker(info));
}

/**
 * kbr_nl_pre_doit() - look up the objects that a request names, before its handler runs
 * @ops: command
 * @skb: request
 * @info: the same, parsed; its user_ptr[] are for kbr_nl_broker(),
 *	kbr_nl_topic() and kbr_nl_partition()
 *
 * Return: 0; -EINVAL, -ENODEV or -ENOENT with an extack message, in which case the handler and kbr_nl_post_doit() are
 * not called.
 */
int kbr_nl_pre_doit(const struct genl_split_ops *ops, struct sk_buff *skb, struct genl_info *info)
{
	const struct kbr_nl_target *target = kbr_nl_target_of(info->genlhdr->cmd);
	struct kbr_broker *broker;
	int err;

	err = kbr_nl_check_unique(info->nlhdr, target->multi, info->extack);
	if (err)
		return err;
	if (target->broker) {
		err = kbr_nl_find_broker(kbr_nl_net(info), info->attrs[target->broker],
					 info->extack, &broker);
		if (err)
			return err;
		info->user_ptr[0] = broker;
	}
	if (target->topic)
		err = kbr_nl_lookup_topic(info, target);
	else if (target->group)
		err = kbr_nl_check_group(info, target->group);
	if (!err && target->needed)
		err = kbr_nl_require(info, target->needed, target->missing);
	if (err)
		kbr_nl_drop(info, target);
	return err;
}

/** kbr_nl_post_doit() - drop the references of kbr_nl_pre_doit() */
void kbr_nl_post_doit(const struct genl_split_ops *ops, struct sk_buff *skb, struct genl_info *info)
{
	kbr_nl_drop(info, kbr_nl_target_of(info->genlhdr->cmd));
}
