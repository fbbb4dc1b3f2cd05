// SPDX-License-Identifier: GPL-2.0-or-later
/* Reads and changes the configs that a topic overrides. */
#include <stdlib.h>
#include <string.h>

#include "client.h"

/* The topic that kc_alter_configs() has changed, and its configs before that */
static const char *altered;
static json_t *former;

static void describe(rd_kafka_t *client, rd_kafka_AdminOptions_t *options, rd_kafka_queue_t *queue,
		     void *resource)
{
	rd_kafka_DescribeConfigs(client, (rd_kafka_ConfigResource_t *[]){ resource }, 1, options,
				 queue);
}

static void alter(rd_kafka_t *client, rd_kafka_AdminOptions_t *options, rd_kafka_queue_t *queue,
		  void *resource)
{
	rd_kafka_AlterConfigs(client, (rd_kafka_ConfigResource_t *[]){ resource }, 1, options,
			      queue);
}

/** kc_configs() - the overrides of @topic, as @broker knows them; a secret one is null */
json_t *kc_configs(rd_kafka_t *client, int broker, const char *topic)
{
	rd_kafka_ConfigResource_t *resource =
		kc_allocated(rd_kafka_ConfigResource_new(RD_KAFKA_RESOURCE_TOPIC, topic));
	struct kc_answer answer = kc_ask(client, broker, describe, resource);
	const rd_kafka_ConfigResource_t *described;
	const rd_kafka_ConfigEntry_t **entries;
	json_t *configs = json_object();
	size_t count, i;

	if (answer.err)
		kc_fail("cannot read the configs of %s: %s", topic, answer.text);
	described = *rd_kafka_DescribeConfigs_result_resources(answer.event, &count);
	entries = rd_kafka_ConfigResource_configs(described, &count);
	for (i = 0; i < count; i++)
		if (rd_kafka_ConfigEntry_source(entries[i]) ==
		    RD_KAFKA_CONFIG_SOURCE_DYNAMIC_TOPIC_CONFIG)
			json_object_set_new(configs, rd_kafka_ConfigEntry_name(entries[i]),
					    json_string(rd_kafka_ConfigEntry_value(entries[i])) ?:
					    json_null());
	rd_kafka_event_destroy(answer.event);
	rd_kafka_ConfigResource_destroy(resource);
	return configs;
}

/* A broker may spell a value differently, so any difference from the former configs counts. */
static bool has_changed(rd_kafka_t *client, kc_metadata *metadata, int broker)
{
	json_t *configs = kc_configs(client, broker, altered);
	bool is_same = json_equal(configs, former);

	json_decref(configs);
	return !is_same;
}

static json_t *with_options(json_t *configs)
{
	const char *word;
	int position = 0;

	while ((word = kc_next_option("--delete-config", &position)))
		json_object_del(configs, word);
	for (position = 0; (word = kc_next_option("--config", &position)); ) {
		char *value = kc_format("%s", word), *name = strsep(&value, "=");

		if (json_object_set_new(configs, name, json_string(value)))
			kc_fail("the config %s is not text in UTF-8", name);
		free(name);
	}
	return configs;
}

/** kc_alter_configs() - AlterConfigs replaces all overrides, so this sends the others again */
void kc_alter_configs(rd_kafka_t *client, const char *topic)
{
	rd_kafka_ConfigResource_t *resource;
	struct kc_answer answer;
	json_t *wanted, *value;
	const char *name;

	altered = topic;
	former = kc_configs(client, -1, topic);
	wanted = with_options(kc_allocated(json_copy(former)));
	if (json_equal(wanted, former))
		return;
	resource = rd_kafka_ConfigResource_new(RD_KAFKA_RESOURCE_TOPIC, topic);
	json_object_foreach(wanted, name, value) {
		if (json_is_null(value))
			kc_fail("%s has the secret config %s, which would be lost", topic, name);
		if (rd_kafka_ConfigResource_set_config(resource, name, json_string_value(value)))
			kc_fail("'%s' is not the name of a config", name);
	}
	answer = kc_ask(client, -1, alter, resource);
	if (answer.err)
		kc_fail("cannot change the configs of %s: %s", topic, answer.text);
	kc_await_everywhere(client, has_changed);
}
