// SPDX-License-Identifier: GPL-2.0-or-later
/* Opens clients, and retries a broker until it answers, or until that is pointless. */
#include <stdlib.h>
#include <string.h>

#include "client.h"
#include "common/clock.h"

#define PAUSE_MS	100
#define FIRST_TRY_MS	500
#define LONGEST_TRY_MS	8000
/* Older versions repeat their nonce. */
#define SCRAM_VERSION	0x02060100

static char last_error[512];

/** kc_note_error() - remember why a connection failed, and end if a retry cannot help */
void kc_note_error(rd_kafka_t *client, int err, const char *reason, void *unused)
{
	const char *details = strstr(reason, " (after ") ?: strchr(reason, '\0');

	if (err == RD_KAFKA_RESP_ERR__ALL_BROKERS_DOWN)
		return;
	snprintf(last_error, sizeof(last_error), "%.*s", (int)(details - reason), reason);
	if (err == RD_KAFKA_RESP_ERR__FATAL) {
		rd_kafka_fatal_error(client, last_error, sizeof(last_error));
		kc_fail("%s", last_error);
	}
	/* "Local: " marks a connection that broke during the login. */
	if (err == RD_KAFKA_RESP_ERR__AUTHENTICATION && !strstr(reason, "Local: ")) {
		if (strstr(reason, "SCRAM") && rd_kafka_version() < SCRAM_VERSION)
			kc_fail("the login failed: %s\n  check the user name and password; %s, %s",
				last_error, "if the broker is Apache Kafka 4",
				"it refuses this client's SCRAM even if they are right");
		kc_fail("the login failed: %s", last_error);
	}
	if (strstr(reason, "certificate verify failed"))
		kc_fail("the broker's certificate is not trusted, or is for another host: %s",
			last_error);
	if (strstr(reason, "alert") && (strstr(reason, "certificate") || strstr(reason, "n ca")))
		kc_fail("the broker needs a client certificate that it trusts: %s", last_error);
}

/** kc_cause() - the best explanation of @err, with which a request failed */
const char *kc_cause(rd_kafka_resp_err_t err)
{
	return err < 0 && last_error[0] ? last_error : rd_kafka_err2str(err);
}

/** kc_report_errors() - warn of the last failed connection, once */
void kc_report_errors(void)
{
	static char reported[sizeof(last_error)];

	if (last_error[0] && strcmp(last_error, reported))
		kc_warn("%s", strcpy(reported, last_error));
}

rd_kafka_t *kc_open(rd_kafka_type_t type, rd_kafka_conf_t *conf)
{
	char why[512];
	rd_kafka_t *client = rd_kafka_new(type, conf, why, sizeof(why));

	if (!client)
		kc_fail("cannot use the client's settings: %s", why);
	return client;
}

/** kc_pause() - wait before a retry, and take note of errors */
void kc_pause(rd_kafka_t *client)
{
	int64_t end = kt_now_ms() + PAUSE_MS, left;

	while ((left = end - kt_now_ms()) > 0)
		rd_kafka_poll(client, (int)left);
}

/** kc_await_metadata() - the brokers with @topic, or with all topics if that is NULL */
kc_metadata *kc_await_metadata(rd_kafka_t *client, rd_kafka_topic_t *topic)
{
	int64_t deadline = kt_now_ms() + kc.patience_ms;
	int try_ms = FIRST_TRY_MS;
	rd_kafka_resp_err_t err;
	kc_metadata *metadata;

	while ((err = rd_kafka_metadata(client, !topic, topic, &metadata, try_ms))) {
		kc_pause(client);
		if (kt_now_ms() >= deadline)
			kc_fail("no broker is ready at %s: %s", kc.servers, kc_cause(err));
		/* Only a broker that is connected, but slow, needs more time. */
		if (err == RD_KAFKA_RESP_ERR__TIMED_OUT && try_ms < LONGEST_TRY_MS)
			try_ms *= 2;
	}
	last_error[0] = '\0';
	return metadata;
}

/** kc_await_topic() - wait until @topic exists, and return the number of its partitions */
int kc_await_topic(rd_kafka_t *client, rd_kafka_topic_t *topic)
{
	int64_t deadline = kt_now_ms() + kc.patience_ms;

	for (;;) {
		kc_metadata *metadata = kc_await_metadata(client, topic);
		rd_kafka_resp_err_t err = metadata->topic_cnt ? metadata->topics->err :
					  RD_KAFKA_RESP_ERR_UNKNOWN_TOPIC_OR_PART;
		int count = err ? 0 : metadata->topics->partition_cnt;

		rd_kafka_metadata_destroy(metadata);
		if (count)
			return count;
		if (err == RD_KAFKA_RESP_ERR_TOPIC_EXCEPTION ||
		    err == RD_KAFKA_RESP_ERR_TOPIC_AUTHORIZATION_FAILED || kt_now_ms() >= deadline)
			kc_fail("cannot use the topic %s: %s", rd_kafka_topic_name(topic),
				rd_kafka_err2str(err));
		kc_pause(client);
	}
}

/** kc_address() - HOST:PORT, to be freed */
char *kc_address(const struct rd_kafka_metadata_broker *broker)
{
	return kc_format(strchr(broker->host, ':') ? "[%s]:%d" : "%s:%d", broker->host,
			 broker->port);
}
