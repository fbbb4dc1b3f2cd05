// SPDX-License-Identifier: GPL-2.0-only
/* The netlink command that lists the logs of a cluster member, for a controller that has lost its state. */
#include <linux/slab.h>
#include <linux/srcu.h>
#include <linux/user_namespace.h>

#include "broker/trash_record.h"
#include "netlink/nl.h"

/* Partitions that one message covers */
#define KBR_NL_FOUND_STEP	128

/* An element of the attribute "logs" */
struct kbr_nl_found_log {
	__be32 partition;
	__be32 epoch;
	__be64 end;
};

/**
 * struct kbr_nl_found - a message of the dump
 * @live: the topic; NULL for a deleted topic
 * @kept: the trash entry of a deleted topic
 * @record: the topic's stored record; for @live only @record.topic is filled, without the configs
 * @count: entries of @log
 * @log: the topic's logs within a range of KBR_NL_FOUND_STEP partitions
 */
struct kbr_nl_found {
	struct kbr_topic *live;
	struct kbr_kept kept;
	struct kbr_kept_record record;
	unsigned int count;
	struct kbr_nl_found_log log[KBR_NL_FOUND_STEP];
};

static int kbr_nl_found_fill(struct sk_buff *skb, void *obj)
{
	const struct kbr_nl_found *found = obj;
	const struct kbr_topic_record *topic = &found->record.topic;
	int err;

	if (nla_put_string(skb, KBROKER_A_TOPIC_NAME, topic->name) ||
	    nla_put(skb, KBROKER_A_TOPIC_ID, sizeof(topic->id), topic->id) ||
	    kbr_nl_put_u32(skb, KBROKER_A_TOPIC_PARTITIONS, topic->partitions) ||
	    kbr_nl_put_u16(skb, KBROKER_A_TOPIC_REPLICATION_FACTOR, topic->replication_factor) ||
	    kbr_nl_put_u32(skb, KBROKER_A_TOPIC_UID, topic->uid) ||
	    kbr_nl_put_u32(skb, KBROKER_A_TOPIC_GID, topic->gid) ||
	    kbr_nl_put_u16(skb, KBROKER_A_TOPIC_MODE, topic->mode) ||
	    nla_put(skb, KBROKER_A_TOPIC_LOGS, found->count * sizeof(found->log[0]), found->log))
		return -EMSGSIZE;
	if (!found->live)
		return nla_put_flag(skb, KBROKER_A_TOPIC_DELETED) ?:
		       kbr_nl_config_set_fill(skb, KBROKER_A_TOPIC_CONFIG, &topic->configs);
	down_read(&found->live->broker->topics_sem);
	err = kbr_nl_config_set_fill(skb, KBROKER_A_TOPIC_CONFIG, &found->live->config_set);
	up_read(&found->live->broker->topics_sem);
	return err;
}

static void kbr_nl_found_add(struct kbr_nl_found *found, u32 index)
{
	struct kbr_partition_tail tail;

	if (found->live) {
		if (!kbr_partition_get_tail(kbr_topic_partition(found->live, index), &tail))
			return;
	} else {
		if (!found->record.logs[index].there)
			return;
		tail = found->record.logs[index].tail;
	}
	found->log[found->count++] = (struct kbr_nl_found_log) {
		.partition = cpu_to_be32(index),
		.epoch = cpu_to_be32(tail.epoch),
		.end = cpu_to_be64(tail.end),
	};
}

/* Put the messages for one topic, beginning at partition kbr_nl_dump.nth. */
static int kbr_nl_found_put(struct sk_buff *skb, struct netlink_callback *cb, struct kbr_nl_found *found)
{
	struct kbr_nl_dump *dump = kbr_nl_dump_of(cb);
	u32 partitions = found->record.topic.partitions, i;
	int err;

	while (dump->nth < partitions) {
		found->count = 0;
		for (i = dump->nth; i < partitions && i < dump->nth + KBR_NL_FOUND_STEP; i++)
			kbr_nl_found_add(found, i);
		err = kbr_nl_dump_put(skb, cb, kbr_nl_found_fill, found);
		if (err)
			return err;
		dump->nth = i;
	}
	dump->nth = 0;
	return 0;
}

static void kbr_nl_found_describe(struct kbr_topic *topic, struct kbr_topic_record *record)
{
	record->name = topic->name;
	memcpy(record->id, topic->id, sizeof(record->id));
	record->partitions = kbr_topic_partitions(topic);
	record->replication_factor = READ_ONCE(topic->replication_factor);
	record->uid = from_kuid(&init_user_ns, READ_ONCE(topic->uid));
	record->gid = from_kgid(&init_user_ns, READ_ONCE(topic->gid));
	record->mode = READ_ONCE(topic->mode);
}

static int kbr_nl_found_live(struct sk_buff *skb, struct netlink_callback *cb, struct kbr_nl_found *found)
{
	struct kbr_nl_dump *dump = kbr_nl_dump_of(cb);
	int err = 0;

	while (!err && (found->live = kbr_nl_dump_topic(dump))) {
		kbr_nl_found_describe(found->live, &found->record.topic);
		err = kbr_nl_found_put(skb, cb, found);
		if (!err)
			kbr_nl_dump_topic_done(dump);
		kbr_topic_put(found->live);
	}
	return err;
}

static int kbr_nl_found_deleted(struct sk_buff *skb, struct netlink_callback *cb, struct kbr_nl_found *found)
{
	struct kbr_nl_dump *dump = kbr_nl_dump_of(cb);
	int err = 0;

	found->kept.key = dump->connection;
	found->kept.partition = S32_MAX;
	while (!err && kbr_trash_next(dump->broker, &found->kept)) {
		if (found->kept.partition >= 0)
			continue;
		err = kbr_kept_read(dump->broker, found->kept.key, &found->record);
		if (!err)
			err = kbr_nl_found_put(skb, cb, found);
		kbr_kept_record_free(&found->record);
		/* Skip a deleted topic that has just expired, or whose damaged record prevents an undelete anyway. */
		if (err == -ENOENT || err == -EBADMSG) {
			dump->nth = 0;
			err = 0;
		}
		if (!err)
			dump->connection = found->kept.key;
	}
	return err;
}

/** kbroker_nl_found_get_dumpit() - topics and deleted topics with the ends of their logs */
int kbroker_nl_found_get_dumpit(struct sk_buff *skb, struct netlink_callback *cb)
{
	struct kbr_nl_dump *dump = kbr_nl_dump_of(cb);
	struct kbr_broker *broker = dump->broker;
	struct kbr_nl_found *found;
	int err, idx;

	err = kbr_nl_dump_begin(cb, dump);
	if (err || !broker || !kbr_cluster_is_member(broker))
		return err;
	if (!kbr_cluster_is_waiting(broker)) {
		NL_SET_ERR_MSG(cb->extack, "the broker cannot report its logs while it has an epoch; restart it");
		return -EBUSY;
	}
	found = kzalloc(sizeof(*found), GFP_KERNEL);
	if (!found)
		return -ENOMEM;
	idx = srcu_read_lock(&broker->io);
	if (READ_ONCE(broker->dead) || kbr_broker_state(broker) != KBR_BROKER_RUNNING)
		err = -ENODEV;
	else
		err = kbr_nl_found_live(skb, cb, found) ?: kbr_nl_found_deleted(skb, cb, found);
	srcu_read_unlock(&broker->io, idx);
	kfree(found);
	/* Return a real error even after a partial part, so that a stopping broker does not seem to lack topics. */
	return err == -EMSGSIZE || !err ? skb->len ?: err : err;
}
