// SPDX-License-Identifier: GPL-2.0-only
/*
 * Netlink: dumps. A dump is sent in parts, each made by a call of its dumpit
 * handler. struct kbr_nl_dump remembers between the calls where the next part
 * begins, and holds the reference on the broker until the dump ends.
 */
#include <linux/slab.h>
#include <net/sock.h>

#include "netlink/nl.h"
#include "txn/txn.h"

/* Room for the largest object of a dump: a broker or a topic with its configs */
#define KBR_NL_DUMP_ROOM	(16u << 10)

/* Look up the broker, topic and partition that a dump request names. All three are optional. */
static int kbr_nl_dump_find(struct netlink_callback *cb, struct kbr_nl_dump *dump,
			    struct netlink_ext_ack *extack)
{
	const struct kbr_nl_target *target = kbr_nl_target_of(kbr_nl_dump_cmd(cb));
	struct nlattr **attrs = kbr_compat_dump_attrs(cb);
	const struct nlattr *name, *number;
	struct kbr_partition *part;
	struct kbr_topic *topic;
	int err;

	err = kbr_nl_check_unique(cb->nlh, 0, extack);
	if (err || !target->broker)
		return err;
	name = target->topic ? attrs[target->topic] : NULL;
	number = target->partition ? attrs[target->partition] : NULL;
	err = kbr_nl_find_broker(dump->knet, attrs[target->broker], extack, &dump->broker);
	if (err)
		return err == -ENODEV && !attrs[target->broker] && !name && !number ? 0 : err;
	if (!name) {
		if (!number)
			return 0;
		NL_SET_ERR_MSG_ATTR(extack, number, "a partition number needs the name of its topic");
		return -EINVAL;
	}

	err = kbr_nl_find_topic(dump->broker, name, extack, &topic);
	if (err)
		return err;
	dump->one_topic = true;
	dump->partition = 0;
	strscpy(dump->topic, topic->name, sizeof(dump->topic));
	if (number) {
		err = kbr_nl_find_partition(topic, number, extack, &part);
		dump->partition = kbr_nl_get_u32(number);
		dump->one_partition = dump->partition;
	}
	kbr_topic_put(topic);
	return err;
}

/*
 * Without a broker the dump is empty, unless the request names an object. A refusal is saved for kbr_nl_dump_begin(),
 * because older kernels cannot return an extack message from a dump's start.
 *
 * Return: 0; -ENOMEM.
 */
int kbroker_nl_dump_start(struct netlink_callback *cb)
{
	struct netlink_ext_ack *extack;
	struct kbr_nl_dump *dump;

	dump = kzalloc(sizeof(*dump), GFP_KERNEL);
	extack = kzalloc(sizeof(*extack), GFP_KERNEL);
	if (!dump || !extack) {
		kfree(extack);
		kfree(dump);
		return -ENOMEM;
	}
	dump->knet = kbr_net_of(sock_net(cb->skb->sk));
	dump->one_partition = -1;
	dump->partition = -1;
	dump->error = kbr_nl_dump_find(cb, dump, extack);
	dump->why = extack->_msg;
	dump->bad = extack->bad_attr;
	kfree(extack);
	cb->min_dump_alloc = KBR_NL_DUMP_ROOM;
	*(struct kbr_nl_dump **)cb->ctx = dump;
	return 0;
}

/** kbroker_nl_dump_done() - free the state of a dump that has ended or was abandoned */
int kbroker_nl_dump_done(struct netlink_callback *cb)
{
	struct kbr_nl_dump *dump = kbr_nl_dump_of(cb);

	kbr_broker_put(dump->broker);
	kbr_nl_view_free(dump->view);
	kbr_txn_put(dump->txn);
	kfree(dump->text);
	kfree(dump);
	return 0;
}

/*
 * Begin a part, and note in @cb->seq which state it shows. If a later part shows a newer
 * state, the core marks the dump as interrupted and the caller repeats it.
 * Return: 0, or the error with which the dump is refused.
 */
int kbr_nl_dump_begin(struct netlink_callback *cb, const struct kbr_nl_dump *dump)
{
	/* Set the low bit, because the core treats the sequence number 0 as unknown. */
	cb->seq = (unsigned int)atomic_read(&dump->knet->generation) << 1 | 1;
	if (dump->error && cb->extack) {
		cb->extack->_msg = dump->why;
		NL_SET_BAD_ATTR(cb->extack, dump->bad);
	}
	return dump->error;
}

/** kbr_nl_dump_put() - add @obj; -EMSGSIZE if this part is full, so that it begins the next one */
int kbr_nl_dump_put(struct sk_buff *skb, struct netlink_callback *cb, kbr_nl_fill fill, void *obj)
{
	void *hdr = genlmsg_put(skb, NETLINK_CB(cb->skb).portid, cb->nlh->nlmsg_seq, &kbr_nl_family,
				NLM_F_MULTI, kbr_nl_dump_cmd(cb));

	if (!hdr)
		return -EMSGSIZE;
	genl_dump_check_consistent(cb, hdr);
	if (fill(skb, obj)) {
		genlmsg_cancel(skb, hdr);
		return -EMSGSIZE;
	}
	genlmsg_end(skb, hdr);
	return 0;
}

/**
 * kbr_nl_dump_topic() - the topic at which a dump continues
 * @dump: dump; @dump->partition is the next partition of that topic
 *
 * Return: the topic with a reference; NULL at the end of the dump.
 */
struct kbr_topic *kbr_nl_dump_topic(struct kbr_nl_dump *dump)
{
	struct kbr_topic *topic;

	if (dump->done || !dump->broker)
		return NULL;
	if (dump->partition >= 0) {
		topic = kbr_topic_lookup(dump->broker, dump->topic);
		if (topic || dump->one_topic)
			goto out;
		/* The topic was deleted during the dump: continue with the next one. */
		dump->partition = -1;
		dump->nth = 0;
	}
	topic = kbr_topic_next(dump->broker, dump->topic);
	if (topic) {
		strscpy(dump->topic, topic->name, sizeof(dump->topic));
		dump->partition = 0;
	}
out:
	dump->done = !topic;
	return topic;
}

/** kbr_nl_dump_topic_done() - the current topic is complete: continue with the next one */
void kbr_nl_dump_topic_done(struct kbr_nl_dump *dump)
{
	dump->partition = -1;
	dump->nth = 0;
	dump->done = dump->one_topic;
}

/** kbr_nl_dump_partitions() - a dumpit handler for partitions; a part may begin inside a topic */
int kbr_nl_dump_partitions(struct sk_buff *skb, struct netlink_callback *cb, kbr_nl_fill fill)
{
	struct kbr_nl_dump *dump = kbr_nl_dump_of(cb);
	struct kbr_partition *part;
	struct kbr_topic *topic;
	int err;

	err = kbr_nl_dump_begin(cb, dump);
	while (!err && (topic = kbr_nl_dump_topic(dump))) {
		while (!err && (part = kbr_topic_partition(topic, dump->partition))) {
			err = kbr_nl_dump_put(skb, cb, fill, part);
			if (err)
				break;
			dump->partition++;
			if (dump->one_partition >= 0)
				break;
		}
		if (!err)
			kbr_nl_dump_topic_done(dump);
		kbr_topic_put(topic);
		cond_resched();
	}
	return skb->len ?: err;
}

/** kbr_nl_dump_broker() - a dumpit handler for the broker of the namespace, if it has one */
int kbr_nl_dump_broker(struct sk_buff *skb, struct netlink_callback *cb, kbr_nl_fill fill)
{
	struct kbr_nl_dump *dump = kbr_nl_dump_of(cb);
	int err;

	err = kbr_nl_dump_begin(cb, dump);
	if (err || dump->done || !dump->broker)
		return err;
	err = kbr_nl_dump_put(skb, cb, fill, dump->broker);
	if (err)
		return err;
	dump->done = true;
	return skb->len;
}
