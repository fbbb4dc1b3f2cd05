// SPDX-License-Identifier: GPL-2.0-or-later
/* The commands "topic". */
#include <stdlib.h>
#include <string.h>

#include "client.h"

/* librdkafka's limits */
#define PARTITIONS_MAX	100000
#define REPLICAS_MAX	10000

typedef const struct rd_kafka_metadata_topic topic_metadata;

static topic_metadata *find_topic(kc_metadata *metadata, const char *name)
{
	int i;

	for (i = 0; i < metadata->topic_cnt; i++)
		if (!strcmp(metadata->topics[i].topic, name))
			return &metadata->topics[i];
	return NULL;
}

static rd_kafka_t *open_ready(void)
{
	rd_kafka_t *client = kc_open(RD_KAFKA_PRODUCER, kc_conf());

	rd_kafka_metadata_destroy(kc_await_metadata(client, NULL));
	return client;
}

/* librdkafka drops the broker's flag. */
static bool is_internal(const char *name)
{
	return !strcmp(name, "__consumer_offsets") || !strcmp(name, "__transaction_state") ||
	       !strcmp(name, "__share_group_state");
}

int kc_topic_list(void)
{
	kc_metadata *metadata = kc_await_metadata(kc_open(RD_KAFKA_PRODUCER, kc_conf()), NULL);
	json_t *list = json_array();
	int i;

	for (i = 0; i < metadata->topic_cnt; i++) {
		const char *name = metadata->topics[i].topic;

		json_array_append_new(list, json_pack("{ss sb}", "topic", name, "internal",
						      is_internal(name)));
	}
	kc_print_json(list);
	return 0;
}

static json_t *ids(const int32_t *brokers, int count)
{
	json_t *list = json_array();

	while (count--)
		json_array_append_new(list, json_integer(*brokers++));
	return list;
}

static json_t *partitions(topic_metadata *topic)
{
	json_t *list = json_array();
	int i;

	for (i = 0; i < topic->partition_cnt; i++) {
		const struct rd_kafka_metadata_partition *part = &topic->partitions[i];
		json_t *row = json_pack("{s:s, s:i, s:i, s:o, s:o}", "topic", topic->topic,
					"partition", part->id, "leader", part->leader,
					"replicas", ids(part->replicas, part->replica_cnt),
					"isr", ids(part->isrs, part->isr_cnt));

		json_array_append_new(list, row);
	}
	return list;
}

int kc_topic_describe(void)
{
	rd_kafka_t *client = kc_open(RD_KAFKA_PRODUCER, kc_conf());
	kc_metadata *metadata = kc_await_metadata(client, NULL);
	json_t *list = json_array();
	char **name;

	for (name = kc.topics; *name; name++) {
		topic_metadata *topic = find_topic(metadata, *name);
		json_t *row;

		if (!topic || !topic->partition_cnt)
			kc_fail("Topic '%s' does not exist as expected", *name);
		row = json_pack("{s:s, s:i, s:i, s:o, s:o}", "topic", *name,
				"partitions", topic->partition_cnt,
				"replication_factor", topic->partitions->replica_cnt,
				"configs", kc_configs(client, -1, *name),
				"partitions_list", partitions(topic));
		json_array_append_new(list, row);
	}
	kc_print_json(list);
	return 0;
}

static int wanted_partitions(void)
{
	return (int)kc_number_option("--partitions", 1, PARTITIONS_MAX, -1);
}

static bool exists(rd_kafka_t *client, kc_metadata *metadata, int broker)
{
	topic_metadata *topic = find_topic(metadata, kc.topics[0]);

	return topic && topic->partition_cnt;
}

static bool has_grown(rd_kafka_t *client, kc_metadata *metadata, int broker)
{
	topic_metadata *topic = find_topic(metadata, kc.topics[0]);

	return topic && topic->partition_cnt >= wanted_partitions();
}

static bool are_gone(rd_kafka_t *client, kc_metadata *metadata, int broker)
{
	char **name;

	for (name = kc.topics; *name; name++)
		if (find_topic(metadata, *name))
			return false;
	return true;
}

static void create(rd_kafka_t *client, rd_kafka_AdminOptions_t *options, rd_kafka_queue_t *queue,
		   void *topic)
{
	rd_kafka_CreateTopics(client, (rd_kafka_NewTopic_t *[]){ topic }, 1, options, queue);
}

int kc_topic_create(void)
{
	int replicas = (int)kc_number_option("--replication-factor", -1, REPLICAS_MAX, -1);
	rd_kafka_NewTopic_t *topic;
	struct kc_answer answer;
	rd_kafka_t *client;
	const char *word;
	int position = 0;
	bool was_there;
	char why[256];

	topic = rd_kafka_NewTopic_new(kc.topics[0], wanted_partitions(), replicas, why,
				      sizeof(why));
	if (!topic)
		kc_fail("%s", why);
	while ((word = kc_next_option("--config", &position))) {
		char *value = kc_format("%s", word), *name = strsep(&value, "=");

		if (rd_kafka_NewTopic_set_config(topic, name, value))
			kc_fail("'%s' is not the name of a config", name);
		free(name);
	}
	client = open_ready();
	answer = kc_ask(client, -1, create, topic);
	was_there = answer.err == RD_KAFKA_RESP_ERR_TOPIC_ALREADY_EXISTS;
	if (answer.err && !was_there)
		kc_fail("cannot create the topic %s: %s", kc.topics[0], answer.text);
	kc_await_everywhere(client, exists);
	return was_there && !answer.is_repeated ? KC_EXISTS : 0;
}

static void grow(rd_kafka_t *client, rd_kafka_AdminOptions_t *options, rd_kafka_queue_t *queue,
		 void *name)
{
	char why[256];
	rd_kafka_NewPartitions_t *more = rd_kafka_NewPartitions_new(name, wanted_partitions(), why,
								    sizeof(why));

	if (!more)
		kc_fail("%s", why);
	rd_kafka_CreatePartitions(client, &more, 1, options, queue);
	rd_kafka_NewPartitions_destroy(more);
}

int kc_topic_alter(void)
{
	bool has_configs = kc_option("--config") || kc_option("--delete-config");
	struct kc_answer answer;
	rd_kafka_t *client;

	if (kc_option("--replication-factor"))
		kc_fail("--replication-factor cannot be used with --alter");
	if (!has_configs && wanted_partitions() < 0)
		kc_fail("--alter needs --partitions");
	client = open_ready();
	if (wanted_partitions() > 0) {
		answer = kc_ask(client, -1, grow, kc.topics[0]);
		if (answer.err &&
		    !(answer.is_repeated && answer.err == RD_KAFKA_RESP_ERR_INVALID_PARTITIONS))
			kc_fail("cannot add partitions to %s: %s", kc.topics[0], answer.text);
		kc_await_everywhere(client, has_grown);
	}
	if (has_configs)
		kc_alter_configs(client, kc.topics[0]);
	return 0;
}

static void delete(rd_kafka_t *client, rd_kafka_AdminOptions_t *options, rd_kafka_queue_t *queue,
		   void *name)
{
	rd_kafka_DeleteTopic_t *topic = rd_kafka_DeleteTopic_new(name);

	rd_kafka_DeleteTopics(client, &topic, 1, options, queue);
	rd_kafka_DeleteTopic_destroy(topic);
}

int kc_topic_delete(void)
{
	rd_kafka_t *client = open_ready();
	char **name;

	for (name = kc.topics; *name; name++) {
		struct kc_answer answer = kc_ask(client, -1, delete, *name);

		if (answer.err &&
		    !(answer.is_repeated && answer.err == RD_KAFKA_RESP_ERR_UNKNOWN_TOPIC_OR_PART))
			kc_fail("cannot delete the topic %s: %s", *name, answer.text);
		rd_kafka_event_destroy(answer.event);
	}
	kc_await_everywhere(client, are_gone);
	return 0;
}
