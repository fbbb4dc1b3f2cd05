// SPDX-License-Identifier: GPL-2.0-only
/* Netlink command that shows how long requests took. */
#include "base/latency.h"
#include "netlink/nl.h"

/**
 * struct kbr_nl_latency - a histogram for kbr_nl_latency_fill()
 * @broker: the broker
 * @topic: the topic, or NULL
 * @api: Kafka's API key
 * @latency: the counts
 */
struct kbr_nl_latency {
	struct kbr_broker *broker;
	struct kbr_topic *topic;
	u16 api;
	const struct kbr_latency *latency;
};

static int kbr_nl_latency_put_bucket(struct sk_buff *skb, unsigned int index, u64 count)
{
	struct nlattr *nest = nla_nest_start(skb, KBROKER_A_LATENCY_BUCKET);

	if (!nest ||
	    (index < KBR_LATENCY_COUNTS - 1 &&
	     kbr_nl_put_u64(skb, KBROKER_A_LATENCY_BUCKET_LIMIT_US, kbr_latency_limit_us(index))) ||
	    kbr_nl_put_u64(skb, KBROKER_A_LATENCY_BUCKET_COUNT, count))
		return -EMSGSIZE;
	nla_nest_end(skb, nest);
	return 0;
}

static int kbr_nl_latency_fill(struct sk_buff *skb, void *obj)
{
	const struct kbr_nl_latency *item = obj;
	u64 sum_us = div_u64(kbr_latency_read(item->latency, KBR_LATENCY_SUM), NSEC_PER_USEC), count;
	unsigned int i;

	if (nla_put_string(skb, KBROKER_A_LATENCY_BROKER, item->broker->name) ||
	    (item->topic && nla_put_string(skb, KBROKER_A_LATENCY_TOPIC, item->topic->name)) ||
	    kbr_nl_put_u16(skb, KBROKER_A_LATENCY_API, item->api) ||
	    kbr_nl_put_u64(skb, KBROKER_A_LATENCY_SUM_US, sum_us))
		return -EMSGSIZE;
	for (i = 0; i < KBR_LATENCY_COUNTS; i++) {
		count = kbr_latency_read(item->latency, i);
		if (count && kbr_nl_latency_put_bucket(skb, i, count))
			return -EMSGSIZE;
	}
	return 0;
}

/* Dump the allocated histograms in @list, beginning at *@next and advancing it. */
static int kbr_nl_latency_dump(struct sk_buff *skb, struct netlink_callback *cb,
			       struct kbr_nl_latency *item, const struct kbr_latency *list,
			       unsigned int count, u32 *next)
{
	int err;

	for (; *next < count; ++*next) {
		item->api = *next;
		item->latency = &list[*next];
		err = READ_ONCE(item->latency->shared) ? kbr_nl_dump_put(skb, cb, kbr_nl_latency_fill, item) : 0;
		if (err)
			return err;
	}
	return 0;
}

/** kbroker_nl_latency_get_dumpit() - histograms of the broker, then topic by topic */
int kbroker_nl_latency_get_dumpit(struct sk_buff *skb, struct netlink_callback *cb)
{
	struct kbr_nl_dump *dump = kbr_nl_dump_of(cb);
	struct kbr_nl_latency item = { .broker = dump->broker };
	int err;

	err = kbr_nl_dump_begin(cb, dump);
	if (!err && dump->broker && !dump->one_topic)
		err = kbr_nl_latency_dump(skb, cb, &item, dump->broker->latency,
					  KBR_API_KEYS, &dump->id);
	while (!err && (item.topic = kbr_nl_dump_topic(dump))) {
		err = kbr_nl_latency_dump(skb, cb, &item, item.topic->latency, KBR_TOPIC_LATENCIES,
					  &dump->nth);
		if (!err)
			kbr_nl_dump_topic_done(dump);
		kbr_topic_put(item.topic);
		cond_resched();
	}
	return skb->len ?: err;
}
