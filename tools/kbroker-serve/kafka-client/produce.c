// SPDX-License-Identifier: GPL-2.0-or-later
/* The command "produce": one record for each line, which is split as "kbroker produce" does it. */
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/utf16.h"
#include "client.h"
#include "common/text.h"

static volatile sig_atomic_t stop_signal;

static void stop(int number)
{
	stop_signal = number;
}

/* Failures are reported while the input is idle, and a signal ends the input. */
static ssize_t read_input(void *client, char *buffer, size_t size)
{
	struct pollfd input = { STDIN_FILENO, POLLIN };

	while (!stop_signal) {
		if (poll(&input, 1, 100) > 0)
			return read(STDIN_FILENO, buffer, size);
		rd_kafka_poll(client, 0);
	}
	return 0;
}

static FILE *open_input(rd_kafka_t *client)
{
	struct sigaction action = { .sa_handler = stop, .sa_flags = SA_RESTART };

	sigaction(SIGINT, &action, NULL);
	sigaction(SIGTERM, &action, NULL);
	return kc_allocated(fopencookie(client, "r", (cookie_io_functions_t){ read_input }));
}

static void check_delivery(rd_kafka_t *client, const rd_kafka_message_t *record, void *unused)
{
	if (record->err)
		kc_fail("a record was not acknowledged: %s", kc_cause(record->err));
}

static void set_default(rd_kafka_conf_t *conf, const char *name, const char *value)
{
	if (!kc_setting(name))
		kc_set(conf, name, value);
}

static rd_kafka_t *open_producer(void)
{
	bool may_reorder = kc_setting("retries") || kc_setting("max.in.flight") ||
			   kc_setting("max.in.flight.requests.per.connection");
	rd_kafka_conf_t *conf = kc_conf();
	char timeout[16];

	snprintf(timeout, sizeof(timeout), "%d", kc.patience_ms ?: 1);
	if (!kc_setting("delivery.timeout.ms"))
		set_default(conf, "message.timeout.ms", timeout);
	set_default(conf, "enable.idempotence", may_reorder ? "false" : "true");
	set_default(conf, "partitioner", "murmur2_random");
	set_default(conf, "queue.buffering.max.kbytes", "32768");
	kc_set(conf, "acks", "all");
	if (kc_option("--compression"))
		kc_set(conf, "compression.type", kc_option("--compression"));
	if (kc_option("--linger-ms"))
		kc_set(conf, "linger.ms", kc_option("--linger-ms"));
	rd_kafka_conf_set_dr_msg_cb(conf, check_delivery);
	return kc_open(RD_KAFKA_PRODUCER, conf);
}

static void send_line(rd_kafka_t *client, rd_kafka_topic_t *topic, char *line, size_t length,
		      const char *separator)
{
	char *mark = separator ? memmem(line, length, separator, strlen(separator)) : NULL;
	char *value = mark ? mark + strlen(separator) : line;

	while (rd_kafka_produce(topic, RD_KAFKA_PARTITION_UA, RD_KAFKA_MSG_F_COPY, value,
				line + length - value, mark ? line : NULL, mark ? mark - line : 0,
				NULL)) {
		rd_kafka_resp_err_t err = rd_kafka_last_error();

		if (err != RD_KAFKA_RESP_ERR__QUEUE_FULL || !rd_kafka_outq_len(client))
			kc_fail("cannot send a record: %s", rd_kafka_err2str(err));
		rd_kafka_poll(client, 100);
	}
	rd_kafka_poll(client, 0);
}

int kc_produce(void)
{
	const char *separator = kc_option("--key-separator");
	rd_kafka_t *client = open_producer();
	rd_kafka_topic_t *topic = rd_kafka_topic_new(client, kc.topics[0], NULL);
	bool is_first = true, has_crlf = false;
	char *line = NULL;
	ssize_t length;
	size_t room;
	FILE *input;

	if (!topic)
		kc_fail("cannot use the topic: %s", rd_kafka_err2str(rd_kafka_last_error()));
	if (separator && !separator[0])
		kc_fail("key.separator is empty");
	kc_await_topic(client, topic);
	input = open_input(client);
	for (; (length = getline(&line, &room, input)) > 0; is_first = false) {
		int skipped = separator ? kt_bom_len(line, length) : 0;
		bool ends_with_cr;

		if (stop_signal && line[length - 1] != '\n') {
			kc_warn("the last line is not sent, because a signal interrupted it");
			break;
		}
		length -= line[length - 1] == '\n';
		ends_with_cr = length && line[length - 1] == '\r';
		if (is_first && separator) {
			if (kb_utf16_is_marked(line, length))
				kc_fail("the input is in UTF-16; convert it to UTF-8");
			has_crlf = ends_with_cr;
		}
		length -= has_crlf && ends_with_cr;
		send_line(client, topic, line + skipped, length - skipped, separator);
	}
	if (!feof(input))
		kc_fail("cannot read the input: %m");
	/* Each record ends in check_delivery(), at the latest after message.timeout.ms. */
	while (rd_kafka_flush(client, 1000))
		;
	return stop_signal ? 128 + stop_signal : 0;
}
