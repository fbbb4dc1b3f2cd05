// SPDX-License-Identifier: GPL-2.0-or-later
/* The commands "wait" and "broker". */
#include <limits.h>
#include <stdlib.h>
#include <string.h>

#include "client.h"
#include "common/clock.h"

/* How long each broker of the list has to tell its versions */
#define VERSIONS_MS	5000

/** kc_wait() - wait up to --seconds until the cluster has --brokers */
int kc_wait(void)
{
	int wanted = (int)kc_number_option("--brokers", 0, INT_MAX, 0), found;
	rd_kafka_t *client = kc_open(RD_KAFKA_PRODUCER, kc_conf());
	int64_t deadline;

	if (kc_option("--seconds"))
		kc.patience_ms = 1000 * (int)kc_number_option("--seconds", 0, INT_MAX / 1000, 0);
	deadline = kt_now_ms() + kc.patience_ms;
	for (;;) {
		kc_metadata *metadata = kc_await_metadata(client, NULL);

		found = metadata->broker_cnt;
		rd_kafka_metadata_destroy(metadata);
		if (found >= wanted)
			return 0;
		kc_pause(client);
		kc.patience_ms = (int)(deadline - kt_now_ms());
		if (kc.patience_ms <= 0)
			kc_fail("expected %d brokers, but found only %d", wanted, found);
	}
}

int kc_broker_describe(void)
{
	rd_kafka_t *client = kc_open(RD_KAFKA_PRODUCER, kc_conf());
	const char *id;

	kc_await_metadata(client, NULL);
	id = rd_kafka_clusterid(client, kc.patience_ms);
	if (!id)
		kc_fail("the broker reports no cluster ID");
	kc_print_json(json_pack("{ss}", "cluster_id", id));
	return 0;
}

/* Only librdkafka's log has the answer to ApiVersions: "  ApiKey Fetch (1) Versions 4..17" */
static void note_version(json_t *apis, rd_kafka_event_t *event)
{
	const char *facility, *text;
	int level, key, min, max;
	char name[64], number[16];

	if (rd_kafka_event_log(event, &facility, &text, &level))
		return;
	text = strstr(text, ":   ApiKey ");
	if (!text ||
	    sscanf(text, ": ApiKey %63s (%d) Versions %d..%d", name, &key, &min, &max) != 4)
		return;
	snprintf(number, sizeof(number), "%d", key);
	json_object_set_new(apis, number, json_pack("{si si}", "min", min, "max", max));
}

/* librdkafka's metadata has no racks. A user who may not read the broker's configs gets NULL. */
static json_t *rack_of(rd_kafka_t *client, int id)
{
	rd_kafka_ConfigResource_t *resource =
		rd_kafka_ConfigResource_new(RD_KAFKA_RESOURCE_BROKER, kc_format("%d", id));
	rd_kafka_queue_t *queue = rd_kafka_queue_new(client);
	const rd_kafka_ConfigResource_t **results;
	const rd_kafka_ConfigEntry_t **entries;
	rd_kafka_event_t *event;
	size_t count, i;

	rd_kafka_DescribeConfigs(client, &resource, 1, NULL, queue);
	event = rd_kafka_queue_poll(queue, VERSIONS_MS);
	if (!event || rd_kafka_event_error(event))
		return NULL;
	results = rd_kafka_DescribeConfigs_result_resources(event, &count);
	entries = count ? rd_kafka_ConfigResource_configs(*results, &count) : NULL;
	for (i = 0; i < count; i++)
		if (!strcmp(rd_kafka_ConfigEntry_name(entries[i]), "broker.rack"))
			return json_string(rd_kafka_ConfigEntry_value(entries[i]));
	return NULL;
}

/* Adds "apis" and "rack" to @broker, or "error" if it does not answer. */
static void add_versions(json_t *broker, int id, const char *address)
{
	rd_kafka_conf_t *conf = kc_conf();
	json_t *apis = json_object();
	rd_kafka_event_t *event;
	rd_kafka_resp_err_t err;
	kc_metadata *metadata;
	rd_kafka_queue_t *log;
	rd_kafka_t *client;

	kc_set(conf, "bootstrap.servers", address);
	kc_set(conf, "debug", "feature");
	kc_set(conf, "log.queue", "true");
	client = kc_open(RD_KAFKA_PRODUCER, conf);
	log = rd_kafka_queue_new(client);
	rd_kafka_set_log_queue(client, log);
	err = rd_kafka_metadata(client, 0, NULL, &metadata, VERSIONS_MS);
	if (err)
		kc_pause(client);
	else
		rd_kafka_metadata_destroy(metadata);
	while ((event = rd_kafka_queue_poll(log, 0))) {
		note_version(apis, event);
		rd_kafka_event_destroy(event);
	}
	if (err || !json_object_size(apis))
		json_object_set_new(broker, "error",
				    json_string(err ? kc_cause(err) : "it lists no API versions"));
	else
		json_object_set_new(broker, "rack", rack_of(client, id) ?: json_null());
	json_object_set_new(broker, "apis", apis);
}

/** kc_broker_versions() - print each broker with the versions that it supports, by API key */
int kc_broker_versions(void)
{
	kc_metadata *metadata = kc_await_metadata(kc_open(RD_KAFKA_PRODUCER, kc_conf()), NULL);
	int i;

	for (i = 0; i < metadata->broker_cnt; i++) {
		char *address = kc_address(&metadata->brokers[i]);
		json_t *broker = json_pack("{ss si}", "address", address,
					   "id", metadata->brokers[i].id);

		add_versions(broker, metadata->brokers[i].id, address);
		kc_print_json(broker);
		kc_flush();
	}
	return 0;
}
