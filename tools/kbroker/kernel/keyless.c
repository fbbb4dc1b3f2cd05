// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Compacted topics with records without a key; see keyless.h. Compaction keeps these, so nothing is
 * lost if the sample of a topic's oldest records misses them.
 */
#include <stdlib.h>
#include <string.h>

#include <kbroker/consumer.h>

#include "kernel/device.h"
#include "kernel/keyless.h"
#include "kernel/objects.h"

/* Size of the sample */
#define RECORDS_MAX	100000
#define BYTES_MAX	(16u << 20)

static bool has_keyless(const char *topic)
{
	struct kbroker_consumer_config conf = KBROKER_CONSUMER_CONFIG_INIT;
	struct kbroker_consumer *consumer;
	char *root = kb_device_root();
	size_t records = 0, bytes = 0;
	struct kbroker_message m;
	bool found = false;
	int err;

	conf.mount = root;
	conf.read_bytes = 16u << 10;
	err = kbroker_consumer_open(&consumer, topic, &conf);
	free(root);
	if (err)
		return false;
	err = kbroker_consumer_assign(consumer, KBROKER_PARTITION_ALL, KBROKER_OFFSET_BEGIN);
	while (!err && !found && records++ < RECORDS_MAX && bytes < BYTES_MAX &&
	       kbroker_consumer_poll(consumer, &m, 0) == 1) {
		found = !m.key;
		bytes += m.key_len + m.value_len;
	}
	kbroker_consumer_close(consumer);
	return found;
}

static void warn_topic(struct kb_nl *nl, const char *topic)
{
	char *policy = kb_config_value(nl, topic, "cleanup.policy");

	if (policy && strcasestr(policy, "compact") && has_keyless(topic))
		kb_warn_hint("set cleanup.policy=delete, or give the records keys; "
			     "with compact,delete retention removes the old ones",
			     "topic %s has records without a key, such as lines: compaction never removes them, and new ones are refused",
			     topic);
	free(policy);
}

/* @arg: a connection other than that of the dump */
static void take_topic(const struct kb_nl_msg *msg, void *arg)
{
	if (!msg->attrs[KBROKER_A_TOPIC_INTERNAL])
		warn_topic(arg, kb_attr_text(msg->attrs[KBROKER_A_TOPIC_NAME]));
}

static bool names_policy(const char *option)
{
	const char *text;
	size_t i;

	for (i = 0; (text = kb_opt_nth(option, i)); i++)
		if (strstr(text, "cleanup.policy"))
			return true;
	return false;
}

void kb_keyless_warn(struct kb_nl *nl, const char *topic)
{
	struct kb_nl dump;

	if (!names_policy("config") && !names_policy("delete-config"))
		return;
	if (topic) {
		warn_topic(nl, topic);
	} else if (!kb_nl_connect(&dump)) {
		kb_nl_call(&dump, kb_request(&dump, KBROKER_CMD_TOPIC_GET, NLM_F_DUMP), take_topic, nl);
		kb_nl_close(&dump);
	}
}
