// SPDX-License-Identifier: GPL-2.0-or-later
/* Reading over the network; see consumer.h. */
#include <errno.h>
#include <inttypes.h>
#include <sys/param.h>

#include "kbroker-mirror/record.h"
#include "consumer.h"

/* A batch can take many runs of the command, and the group waits for it. */
#define RUNS_PER_POLL		20
#define POLL_INTERVAL_MS_MIN	300000
#define POLL_INTERVAL_MS_MAX	86400000
/* The first version with fetch.queue.backoff.ms */
#define BACKOFF_VERSION		0x02020000
/* These are a part of the limits of librdkafka's queue. */
#define WAKE_RECORDS		40000
#define WAKE_BYTES		(16 << 20)
#define WAKE_MS			100

/* The batch that is being collected commits with the old partitions, so the change has to wait. */
static void on_rebalance(rd_kafka_t *client, rd_kafka_resp_err_t change,
			 rd_kafka_topic_partition_list_t *partitions, void *arg)
{
	struct kb_link *link = arg;

	if (!link->circuit) {
		rd_kafka_assign(client, NULL);
		return;
	}
	if (link->partitions)
		rd_kafka_topic_partition_list_destroy(link->partitions);
	link->partitions = rd_kafka_topic_partition_list_copy(partitions);
	link->rebalance = change;
	rd_kafka_yield(client);
}

struct kb_link *kb_consumer_open(struct kb_circuit *circuit)
{
	const char *const defaults[] = {
		/* Brokers accept no shorter session by default. */
		"session.timeout.ms", "6000", "heartbeat.interval.ms", "500",
		"fetch.wait.max.ms", "100", "fetch.error.backoff.ms", "100",
		"reconnect.backoff.max.ms", "1000", "socket.nagle.disable", "true",
		"topic.metadata.refresh.interval.ms", "10000",
		rd_kafka_version() >= BACKOFF_VERSION ? "fetch.queue.backoff.ms" : NULL, "5", NULL
	};
	int64_t interval_ms = MAX(RUNS_PER_POLL * circuit->options->timeout_ms,
				  POLL_INTERVAL_MS_MIN);
	rd_kafka_conf_t *conf = kb_link_conf(circuit, defaults);
	char interval[24];

	if (!conf)
		return NULL;
	snprintf(interval, sizeof(interval), "%" PRId64, MIN(interval_ms, POLL_INTERVAL_MS_MAX));
	kb_client_set(conf, "max.poll.interval.ms", interval);
	kb_client_set(conf, "group.id", circuit->options->group);
	/* With this strategy, each generation of the group revokes and assigns all partitions. */
	kb_client_set(conf, "partition.assignment.strategy", "range");
	kb_client_set(conf, "isolation.level", "read_committed");
	kb_client_set(conf, "auto.offset.reset", "error");
	kb_client_set(conf, "enable.auto.commit", "false");
	kb_client_set(conf, "enable.auto.offset.store", "false");
	kb_client_set(conf, "enable.partition.eof", "true");
	kb_client_set(conf, "check.crcs", "true");
	rd_kafka_conf_set_rebalance_cb(conf, on_rebalance);
	return kb_link_open(circuit, RD_KAFKA_CONSUMER, conf);
}

/* Older versions sleep for a second after their queue was full, unless a request wakes them. */
static void keep_fetching(struct kb_link *link, const rd_kafka_message_t *message)
{
	static size_t records, bytes;
	int64_t start, end;

	bytes += message->len;
	if (++records < WAKE_RECORDS && bytes < WAKE_BYTES)
		return;
	records = 0;
	bytes = 0;
	if (rd_kafka_version() < BACKOFF_VERSION)
		rd_kafka_query_watermark_offsets(link->client, link->circuit->options->input,
						 message->partition, &start, &end, WAKE_MS);
}

rd_kafka_message_t *kb_consumer_poll(struct kb_link *link, int wait_ms)
{
	rd_kafka_message_t *message = NULL;

	while (!message) {
		if (link->next == link->count) {
			link->queue = link->queue ?: rd_kafka_queue_get_consumer(link->client);
			/* With a timeout, the call would wait for all that it is asked for. */
			link->count = rd_kafka_consume_batch_queue(link->queue, wait_ms,
								   link->messages,
								   wait_ms ? 1 : KB_LINK_MESSAGES);
			link->count = MAX(link->count, 0);
			link->next = 0;
			if (!link->count)
				return NULL;
		}
		message = link->messages[link->next++];
	}
	if (!message->err)
		keep_fetching(link, message);
	return message;
}

void kb_consumer_drop(struct kb_link *link, int32_t partition)
{
	for (ssize_t i = link->next; i < link->count; i++) {
		if (!link->messages[i] || link->messages[i]->partition != partition)
			continue;
		rd_kafka_message_destroy(link->messages[i]);
		link->messages[i] = NULL;
	}
}

int kb_consumer_convert(const rd_kafka_message_t *message, struct kbroker_message *record,
			bool *append_time)
{
	static struct kb_headers headers;
	struct kbr_record rec;
	const char *why = kb_record_from(&headers, message, &rec, append_time);

	if (why)
		return kb_link_fail(EBADMSG, "partition %d, offset %" PRId64 ": %s",
				    message->partition, message->offset, why);
	*record = (struct kbroker_message){
		.key = rec.key,
		.key_len = rec.key_len,
		.value = rec.value,
		.value_len = rec.value_len,
		.headers = rec.headers,
		.headers_len = rec.headers_len,
		.headers_count = rec.headers_count,
		.partition = message->partition,
		.offset = rec.offset,
		.timestamp = rec.timestamp,
		.leader_epoch = -1,
	};
	return 0;
}

int kb_consumer_range(struct kb_link *link, int32_t partition, int64_t *start, int64_t *end)
{
	rd_kafka_resp_err_t code;

	code = rd_kafka_query_watermark_offsets(link->client, link->circuit->options->input,
						partition, start, end, KB_LINK_ASK_MS);
	return code ? kb_link_fail_code(link, code, NULL) : 0;
}

int kb_consumer_ends(struct kb_link *link, rd_kafka_topic_partition_list_t *list)
{
	rd_kafka_resp_err_t code = RD_KAFKA_RESP_ERR_NO_ERROR;

	for (int i = 0; i < list->cnt; i++)
		list->elems[i].offset = RD_KAFKA_OFFSET_END;
	if (list->cnt)
		code = rd_kafka_offsets_for_times(link->client, list, KB_LINK_ASK_MS);
	for (int i = 0; !code && i < list->cnt; i++)
		code = list->elems[i].err;
	return code ? kb_link_fail_code(link, code, NULL) : 0;
}

/* Returns 1 after a record, 0 at @end, or a negative errno. */
static int add_below(struct kb_link *link, int64_t end, struct kb_pile *pile)
{
	rd_kafka_message_t *message = kb_consumer_poll(link, KB_LINK_ASK_MS);
	struct kbroker_message record;
	bool append_time;
	int ret;

	if (!message)
		return kb_link_fail_code(link, RD_KAFKA_RESP_ERR__TIMED_OUT, NULL);
	if (message->err && message->err != RD_KAFKA_RESP_ERR__PARTITION_EOF)
		ret = kb_link_fail_code(link, message->err, rd_kafka_message_errstr(message));
	else if (message->err || message->offset >= end)
		ret = 0;
	else
		ret = kb_consumer_convert(message, &record, &append_time) ?: 1;
	if (ret > 0)
		kb_pile_add(pile, &record);
	rd_kafka_message_destroy(message);
	return ret;
}

static int read_span(struct kb_link *link, const struct kb_span *span, struct kb_pile *pile)
{
	rd_kafka_topic_partition_list_t *list;
	int64_t start, end;
	int ret = kb_consumer_range(link, span->partition, &start, &end);

	if (ret)
		return ret;
	end = span->end < 0 ? end : span->end;
	start = MAX(MAX(start, span->start), end - span->offsets);
	if (start >= end)
		return 0;
	list = rd_kafka_topic_partition_list_new(1);
	rd_kafka_topic_partition_list_add(list, link->circuit->options->input,
					  span->partition)->offset = start;
	rd_kafka_assign(link->client, list);
	rd_kafka_topic_partition_list_destroy(list);
	while (kb_pile_size(pile) < span->bytes && (ret = add_below(link, end, pile)) > 0)
		;
	return MIN(ret, 0);
}

int kb_consumer_read(struct kb_circuit *circuit, const struct kb_span *span, struct kb_pile *pile)
{
	struct kb_link *link = kb_consumer_open(circuit);
	int err = link ? read_span(link, span, pile) : -EINVAL;

	kb_link_close(link);
	return err;
}
