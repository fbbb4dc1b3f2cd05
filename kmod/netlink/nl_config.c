// SPDX-License-Identifier: GPL-2.0-only
/*
 * Netlink command that shows the effective configs of a broker or a topic:
 * each value, where it was set, and the value that a reset would restore.
 */
#include <linux/slab.h>
#include <linux/string.h>

#include "netlink/nl.h"
#include "ops/topic_ops.h"

/**
 * struct kbr_nl_config - one effective config, and scratch space to compute it
 * @broker: name of the broker
 * @topic: name of the topic, NULL: a config of the broker
 * @name: the name
 * @value: the value
 * @otherwise: the value that applies if the config is reset on this object
 * @source: where the value comes from
 * @defaults: the effective configs that the broker inherits from its cluster
 */
struct kbr_nl_config {
	const char *broker;
	const char *topic;
	const char *name;
	char value[KBR_CONFIG_VALUE_MAX + 1];
	char otherwise[KBR_CONFIG_VALUE_MAX + 1];
	u8 source;
	struct kbr_broker_config defaults;
};

/** kbr_nl_config_set_fill() - put a nest for each config; the caller keeps @set from changing */
int kbr_nl_config_set_fill(struct sk_buff *skb, int type, const struct kbr_config_set *set)
{
	unsigned int i;

	for (i = 0; i < set->count; i++) {
		struct nlattr *nest = nla_nest_start(skb, type);

		if (!nest || nla_put_string(skb, KBROKER_A_CONFIG_NAME, set->entries[i].name) ||
		    nla_put_string(skb, KBROKER_A_CONFIG_VALUE, set->entries[i].value))
			return -EMSGSIZE;
		nla_nest_end(skb, nest);
	}
	return 0;
}

static int kbr_nl_config_fill(struct sk_buff *skb, void *obj)
{
	struct kbr_nl_config *config = obj;

	if (nla_put_string(skb, KBROKER_A_CONFIG_ENTRY_BROKER, config->broker) ||
	    (config->topic &&
	     nla_put_string(skb, KBROKER_A_CONFIG_ENTRY_TOPIC, config->topic)) ||
	    nla_put_string(skb, KBROKER_A_CONFIG_ENTRY_NAME, config->name) ||
	    nla_put_string(skb, KBROKER_A_CONFIG_ENTRY_VALUE, config->value) ||
	    nla_put_u8(skb, KBROKER_A_CONFIG_ENTRY_SOURCE, config->source) ||
	    nla_put_string(skb, KBROKER_A_CONFIG_ENTRY_DEFAULT, config->otherwise))
		return -EMSGSIZE;
	return 0;
}

static const struct kbr_config_set kbr_nl_no_configs;

/* Describe config number @index of @broker. Return: false past the last. The caller holds topics_sem. */
static bool kbr_nl_config_of_broker(struct kbr_nl_config *config, struct kbr_broker *broker,
				    unsigned int index)
{
	bool is_default;

	kbr_broker_config_describe(&config->defaults, &kbr_nl_no_configs, index, config->otherwise, &is_default);
	config->name = kbr_broker_config_describe(&broker->config, &broker->config_set, index,
						  config->value, &is_default);
	config->source = KBROKER_CONFIG_SOURCE_BROKER;
	if (!is_default)
		return config->name;
	kbr_broker_config_describe(&broker->config, &broker->default_set, index, config->value,
				   &is_default);
	config->source = is_default ? KBROKER_CONFIG_SOURCE_DEFAULT : KBROKER_CONFIG_SOURCE_CLUSTER;
	return config->name;
}

/* Describe config number @index of @topic. Return: false past the last. The caller holds topics_sem. */
static bool kbr_nl_config_of_topic(struct kbr_nl_config *config, struct kbr_topic *topic,
				   unsigned int index)
{
	struct kbr_broker *broker = topic->broker;
	bool not_here, not_broker, not_cluster;

	kbr_topic_config_default(&broker->config, &broker->default_set, index, config->otherwise,
				 &not_cluster);
	kbr_topic_config_default(&broker->config, &broker->config_set, index, config->otherwise,
				 &not_broker);
	config->name = kbr_topic_config_describe(&topic->config, &topic->config_set, index,
						 config->value, &not_here);
	if (config->name && !kbr_topic_inherits(broker, config->name)) {
		kbr_broker_config_default(&config->defaults);
		kbr_topic_config_default(&config->defaults, &kbr_nl_no_configs, index, config->otherwise, &not_broker);
		not_cluster = true;
		if (not_here)
			strscpy(config->value, config->otherwise, sizeof(config->value));
	}
	if (!not_here)
		config->source = KBROKER_CONFIG_SOURCE_TOPIC;
	else if (!not_broker)
		config->source = KBROKER_CONFIG_SOURCE_BROKER;
	else
		config->source = not_cluster ? KBROKER_CONFIG_SOURCE_DEFAULT :
					       KBROKER_CONFIG_SOURCE_CLUSTER;
	return config->name;
}

/** kbroker_nl_config_get_dumpit() - configs of the broker or of one topic */
int kbroker_nl_config_get_dumpit(struct sk_buff *skb, struct netlink_callback *cb)
{
	struct kbr_nl_dump *dump = kbr_nl_dump_of(cb);
	struct kbr_topic *topic = NULL;
	struct kbr_nl_config *config;
	int err;

	err = kbr_nl_dump_begin(cb, dump);
	if (err || dump->done || !dump->broker)
		return err;
	config = kzalloc(sizeof(*config), GFP_KERNEL);
	if (!config)
		return -ENOMEM;
	if (dump->one_topic) {
		topic = kbr_nl_dump_topic(dump);
		if (!topic)
			goto out;
		config->topic = topic->name;
	}
	config->broker = dump->broker->name;

	down_read(&dump->broker->topics_sem);
	/* Ignore errors: default_set was validated when it was set. */
	kbr_broker_config_apply(&config->defaults, &dump->broker->default_set, NULL);
	while (!err) {
		if (!(topic ? kbr_nl_config_of_topic(config, topic, dump->nth) :
			      kbr_nl_config_of_broker(config, dump->broker, dump->nth))) {
			dump->done = true;
			break;
		}
		if (*config->name)
			err = kbr_nl_dump_put(skb, cb, kbr_nl_config_fill, config);
		if (!err)
			dump->nth++;
	}
	up_read(&dump->broker->topics_sem);
out:
	kbr_topic_put(topic);
	kfree(config);
	return skb->len ?: err;
}
