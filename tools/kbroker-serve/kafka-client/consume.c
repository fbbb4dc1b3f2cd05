// SPDX-License-Identifier: GPL-2.0-or-later
/* The command "consume". A group's offset moves only past records that have been printed. */
#include <limits.h>
#include <nettle/base64.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>

#include "client.h"
#include "common/clock.h"

#define POLL_MS	100

static volatile sig_atomic_t is_stopped;
/* The time of the last record or assignment, or 0 while the consumer joins its group */
static int64_t active_at;

static void stop(int number)
{
	is_stopped = true;
}

/* As "kbroker consume --json" does, this gives bytes that are not UTF-8 another name. */
static void put_bytes(json_t *object, const char *name, const void *data, size_t size)
{
	json_t *value = data ? json_stringn(data, size) : json_null();
	char *text, *other;

	if (value) {
		json_object_set_new(object, name, value);
		return;
	}
	text = kc_allocated(calloc(1, BASE64_ENCODE_RAW_LENGTH(size) + 1));
	base64_encode_raw(text, size, data);
	other = kc_format("%s_base64", name);
	json_object_set_new(object, other, json_string(text));
	free(other);
	free(text);
}

/* A name or value that is not UTF-8 becomes the replacement character. */
static json_t *headers_of(const rd_kafka_message_t *record)
{
	json_t *list = json_array();
	rd_kafka_headers_t *headers;
	const void *value;
	const char *name;
	size_t size, i;

	if (rd_kafka_message_headers(record, &headers))
		return list;
	for (i = 0; !rd_kafka_header_get_all(headers, i, &name, &value, &size); i++) {
		json_array_append_new(list, json_string(name) ?: json_string("\ufffd"));
		json_array_append_new(list, !value ? json_null() :
					    json_stringn(value, size) ?: json_string("\ufffd"));
	}
	return list;
}

static void print_json(const rd_kafka_message_t *record)
{
	rd_kafka_timestamp_type_t type;
	json_int_t time = rd_kafka_message_timestamp(record, &type);
	json_t *object = json_pack("{si sI ss sI so}", "partition", record->partition,
		"offset", (json_int_t)record->offset,
		"tstype", type == RD_KAFKA_TIMESTAMP_LOG_APPEND_TIME ? "logappend" : "create",
		"ts", time, "headers", headers_of(record));

	put_bytes(object, "key", record->key, record->key_len);
	put_bytes(object, "payload", record->payload, record->len);
	kc_print_json(object);
}

static void print(const rd_kafka_message_t *record)
{
	if (kc_option("--json")) {
		print_json(record);
	} else {
		fwrite(record->payload ?: "", 1, record->len, stdout);
		putchar('\n');
	}
	kc_flush();
}

static void rebalance(rd_kafka_t *client, rd_kafka_resp_err_t err,
		      rd_kafka_topic_partition_list_t *partitions, void *unused)
{
	bool is_assigned = err == RD_KAFKA_RESP_ERR__ASSIGN_PARTITIONS;

	if (strcmp(rd_kafka_rebalance_protocol(client), "COOPERATIVE"))
		rd_kafka_assign(client, is_assigned ? partitions : NULL);
	else if (is_assigned)
		rd_kafka_error_destroy(rd_kafka_incremental_assign(client, partitions));
	else
		rd_kafka_error_destroy(rd_kafka_incremental_unassign(client, partitions));
	active_at = kt_now_ms();
}

static int64_t first_offset(void)
{
	const char *text = kc_option("--offset") ?: kc_setting("auto.offset.reset") ?: "latest";

	if (!strcasecmp(text, "earliest"))
		return RD_KAFKA_OFFSET_BEGINNING;
	if (!strcasecmp(text, "latest"))
		return RD_KAFKA_OFFSET_END;
	return kc_number("--offset", text, 0, INT64_MAX);
}

static rd_kafka_t *open_consumer(const char *group)
{
	rd_kafka_conf_t *conf = kc_conf();

	if (!kc_setting("allow.auto.create.topics"))
		kc_set(conf, "allow.auto.create.topics", "true");
	/* The defaults would need more memory than a small container has. */
	if (!kc_setting("queued.max.messages.kbytes"))
		kc_set(conf, "queued.max.messages.kbytes", "8192");
	if (!kc_setting("queued.min.messages"))
		kc_set(conf, "queued.min.messages", "50000");
	kc_set(conf, "auto.offset.reset",
	       first_offset() == RD_KAFKA_OFFSET_BEGINNING ? "earliest" : "latest");
	kc_set(conf, "enable.auto.offset.store", "false");
	kc_set(conf, "enable.partition.eof", "false");
	if (group) {
		kc_set(conf, "group.id", group);
		rd_kafka_conf_set_rebalance_cb(conf, rebalance);
	} else {
		kc_set(conf, "enable.auto.commit", "false");
	}
	return kc_open(RD_KAFKA_CONSUMER, conf);
}

static rd_kafka_queue_t *join(rd_kafka_t *client, int partition)
{
	rd_kafka_topic_partition_list_t *list = rd_kafka_topic_partition_list_new(1);
	rd_kafka_resp_err_t err;

	rd_kafka_topic_partition_list_add(list, kc.topics[0], partition)->offset =
		first_offset() < 0 ? RD_KAFKA_OFFSET_STORED : first_offset();
	err = partition < 0 ? rd_kafka_subscribe(client, list) : rd_kafka_assign(client, list);
	if (err)
		kc_fail("cannot join the group: %s", rd_kafka_err2str(err));
	rd_kafka_topic_partition_list_destroy(list);
	return rd_kafka_queue_get_consumer(client);
}

/* Without a group, the client needs no coordinator, and no permission for one. */
static rd_kafka_queue_t *read_alone(rd_kafka_t *client, rd_kafka_topic_t *topic, int first, int end)
{
	rd_kafka_queue_t *queue = rd_kafka_queue_new(client);

	for (; first < end; first++)
		if (rd_kafka_consume_start_queue(topic, first, first_offset(), queue))
			kc_fail("cannot read partition %d: %s", first,
				rd_kafka_err2str(rd_kafka_last_error()));
	return queue;
}

/* librdkafka recovers from these by itself. */
static bool is_transient(rd_kafka_resp_err_t err)
{
	return err == RD_KAFKA_RESP_ERR__TRANSPORT || err == RD_KAFKA_RESP_ERR__TIMED_OUT ||
	       err == RD_KAFKA_RESP_ERR__MAX_POLL_EXCEEDED;
}

static void print_records(rd_kafka_t *client, rd_kafka_queue_t *queue, bool has_group)
{
	int64_t left = kc_number_option("--count", 0, INT64_MAX, INT64_MAX);
	int64_t idle_ms = kc_number_option("--timeout-ms", 0, INT64_MAX, INT64_MAX);
	int64_t deadline = kt_now_ms() + kc.patience_ms;

	while (left && !is_stopped) {
		rd_kafka_message_t *record = rd_kafka_consume_queue(queue, POLL_MS);

		if (!record) {
			rd_kafka_poll(client, 0);
			kc_report_errors();
			if (!active_at && kt_now_ms() >= deadline)
				kc_fail("cannot join the group: %s",
					kc_cause(RD_KAFKA_RESP_ERR__TIMED_OUT));
			if (active_at && kt_now_ms() - active_at >= idle_ms)
				return;
			continue;
		}
		if (!record->err) {
			print(record);
			if (has_group)
				rd_kafka_offset_store(record->rkt, record->partition,
						      record->offset);
			active_at = kt_now_ms();
			left--;
		} else if (!is_transient(record->err)) {
			kc_fail("cannot read %s: %s", kc.topics[0],
				rd_kafka_message_errstr(record));
		}
		rd_kafka_message_destroy(record);
	}
}

static void leave(rd_kafka_t *client)
{
	rd_kafka_resp_err_t err = RD_KAFKA_RESP_ERR_NO_ERROR;

	if (strcasecmp(kc_setting("enable.auto.commit") ?: "true", "false"))
		err = rd_kafka_commit(client, NULL, false);
	if (err && err != RD_KAFKA_RESP_ERR__NO_OFFSET)
		kc_fail("cannot commit the group's offsets: %s", rd_kafka_err2str(err));
	rd_kafka_consumer_close(client);
}

int kc_consume(void)
{
	int partition = (int)kc_number_option("--partition", 0, INT_MAX, -1), count;
	const char *group = kc_option("--group") ?: kc_setting("group.id");
	struct sigaction action = { .sa_handler = stop, .sa_flags = SA_RESTART | SA_RESETHAND };
	rd_kafka_t *client = open_consumer(group);
	rd_kafka_topic_t *topic = rd_kafka_topic_new(client, kc.topics[0], NULL);
	rd_kafka_queue_t *queue;

	if (!topic)
		kc_fail("cannot use the topic: %s", rd_kafka_err2str(rd_kafka_last_error()));
	if (group && partition < 0 && first_offset() >= 0)
		kc_fail("in a group, a number for --offset needs --partition");
	count = kc_await_topic(client, topic);
	if (partition >= count)
		kc_fail("%s has no partition %d", kc.topics[0], partition);
	if (group)
		queue = join(client, partition);
	else if (partition < 0)
		queue = read_alone(client, topic, 0, count);
	else
		queue = read_alone(client, topic, partition, partition + 1);
	if (!group || partition >= 0)
		active_at = kt_now_ms();
	sigaction(SIGINT, &action, NULL);
	sigaction(SIGTERM, &action, NULL);
	print_records(client, queue, group);
	if (group)
		leave(client);
	return 0;
}
