// SPDX-License-Identifier: GPL-2.0-or-later
/* Sends administrative requests with retries, and waits until all brokers know their effect. */
#include <stdlib.h>

#include "client.h"
#include "common/clock.h"

#define REQUEST_MS	30000
#define OPERATION_MS	25000
/* How long one broker may take to learn of a change */
#define SPREAD_MS	10000

static void read_answer(struct kc_answer *answer)
{
	const rd_kafka_ConfigResource_t **resources = NULL;
	const rd_kafka_topic_result_t **topics = NULL;
	rd_kafka_event_t *event = answer->event;
	size_t count = 0;

	answer->err = rd_kafka_event_error(event);
	answer->text = rd_kafka_event_error_string(event);
	if (answer->err)
		return;
	switch (rd_kafka_event_type(event)) {
	case RD_KAFKA_EVENT_CREATETOPICS_RESULT:
		topics = rd_kafka_CreateTopics_result_topics(event, &count);
		break;
	case RD_KAFKA_EVENT_DELETETOPICS_RESULT:
		topics = rd_kafka_DeleteTopics_result_topics(event, &count);
		break;
	case RD_KAFKA_EVENT_CREATEPARTITIONS_RESULT:
		topics = rd_kafka_CreatePartitions_result_topics(event, &count);
		break;
	case RD_KAFKA_EVENT_DESCRIBECONFIGS_RESULT:
		resources = rd_kafka_DescribeConfigs_result_resources(event, &count);
		break;
	default:
		resources = rd_kafka_AlterConfigs_result_resources(event, &count);
	}
	if (count != 1)
		kc_fail("the broker answered for %zu topics instead of one", count);
	answer->err = topics ? rd_kafka_topic_result_error(*topics) :
			       rd_kafka_ConfigResource_error(*resources);
	answer->text = topics ? rd_kafka_topic_result_error_string(*topics) :
				rd_kafka_ConfigResource_error_string(*resources);
	answer->text = answer->text ?: rd_kafka_err2str(answer->err);
}

static bool is_transient(rd_kafka_resp_err_t err)
{
	return err == RD_KAFKA_RESP_ERR__TRANSPORT || err == RD_KAFKA_RESP_ERR__TIMED_OUT ||
	       err == RD_KAFKA_RESP_ERR_NOT_CONTROLLER ||
	       err == RD_KAFKA_RESP_ERR_REQUEST_TIMED_OUT ||
	       err == RD_KAFKA_RESP_ERR_THROTTLING_QUOTA_EXCEEDED;
}

/** kc_ask() - send @request to @broker, or to the controller if that is -1 */
struct kc_answer kc_ask(rd_kafka_t *client, int broker, kc_request *request, void *argument)
{
	rd_kafka_AdminOptions_t *options = rd_kafka_AdminOptions_new(client, RD_KAFKA_ADMIN_OP_ANY);
	int limit_ms = kc.patience_ms < REQUEST_MS ? kc.patience_ms : REQUEST_MS;
	rd_kafka_queue_t *queue = rd_kafka_queue_new(client);
	int64_t deadline = kt_now_ms() + kc.patience_ms;
	struct kc_answer answer = {};

	rd_kafka_AdminOptions_set_request_timeout(options, limit_ms, NULL, 0);
	rd_kafka_AdminOptions_set_operation_timeout(options, OPERATION_MS, NULL, 0);
	if (broker >= 0)
		rd_kafka_AdminOptions_set_broker(options, broker, NULL, 0);
	for (;;) {
		request(client, options, queue, argument);
		while (!(answer.event = rd_kafka_queue_poll(queue, 200)))
			rd_kafka_poll(client, 0);
		read_answer(&answer);
		if (!is_transient(answer.err) || kt_now_ms() >= deadline)
			break;
		answer.is_repeated |= answer.err != RD_KAFKA_RESP_ERR_NOT_CONTROLLER;
		rd_kafka_event_destroy(answer.event);
		kc_pause(client);
		/* The controller may have changed. */
		rd_kafka_metadata_destroy(kc_await_metadata(client, NULL));
	}
	/* The usual cause is an advertised address that this container cannot reach. */
	if (answer.err < 0 && is_transient(answer.err))
		answer.text = kc_format("%s: %s", answer.text, kc_cause(answer.err));
	rd_kafka_queue_destroy(queue);
	rd_kafka_AdminOptions_destroy(options);
	return answer;
}

static void note_down(rd_kafka_t *client, int err, const char *reason, void *is_down)
{
	*(bool *)is_down = true;
}

/* librdkafka cannot ask a certain broker for metadata, but a new client asks its only server. */
static bool holds_at(const struct rd_kafka_metadata_broker *broker, kc_condition *condition,
		     bool *is_down)
{
	rd_kafka_conf_t *conf = kc_conf();
	char *address = kc_address(broker);
	kc_metadata *metadata;
	rd_kafka_t *client;
	bool holds = false;
	int waited;

	kc_set(conf, "bootstrap.servers", address);
	free(address);
	rd_kafka_conf_set_error_cb(conf, note_down);
	rd_kafka_conf_set_opaque(conf, is_down);
	client = kc_open(RD_KAFKA_PRODUCER, conf);
	for (waited = 0; waited < SPREAD_MS && !*is_down; waited += 1000) {
		if (!rd_kafka_metadata(client, true, NULL, &metadata, 1000)) {
			holds = condition(client, metadata, broker->id);
			rd_kafka_metadata_destroy(metadata);
			break;
		}
		rd_kafka_poll(client, 0);
	}
	rd_kafka_destroy(client);
	return holds;
}

/**
 * kc_await_everywhere() - wait until each reachable broker meets @condition
 *
 * The controller confirms a change before the brokers know it, and the next call may ask any one.
 */
void kc_await_everywhere(rd_kafka_t *client, kc_condition *condition)
{
	kc_metadata *metadata = kc_await_metadata(client, NULL);
	int i;

	for (i = 0; i < metadata->broker_cnt; i++) {
		int64_t deadline = kt_now_ms() + SPREAD_MS;
		bool is_down = false;

		while (!holds_at(&metadata->brokers[i], condition, &is_down) && !is_down) {
			if (kt_now_ms() >= deadline) {
				kc_warn("the change was made, but broker %d does not show it yet",
					metadata->brokers[i].id);
				break;
			}
			kc_pause(client);
		}
	}
	rd_kafka_metadata_destroy(metadata);
}
