// SPDX-License-Identifier: GPL-2.0-or-later
/* Counting the bytes of clients; see traffic.h. The callbacks run in librdkafka's threads. */
#include <pthread.h>
#include <sys/param.h>
#include <unistd.h>

#include "kbroker.h"
#include "traffic.h"

/* With less, the protocol would leave no room for records. */
#define RATE_MIN	(16 << 10)
/* Unused credit of the rate limit accumulates for at most this long. */
#define CREDIT_MS	1000
#define SLEEP_MS_MAX	10000

static atomic_int_least64_t unpaid;

void kb_traffic_count(atomic_int_least64_t *own, size_t size)
{
	unpaid += size;
	if (own)
		*own += size;
}

static rd_kafka_resp_err_t on_request(rd_kafka_t *client, int fd, const char *broker, int32_t id, int16_t api,
				      int16_t version, int32_t correlation, size_t size, void *arg)
{
	atomic_int_least64_t *own = arg;

	(void)client;
	(void)fd;
	(void)broker;
	(void)id;
	(void)api;
	(void)version;
	(void)correlation;
	kb_traffic_count(own, size);
	return RD_KAFKA_RESP_ERR_NO_ERROR;
}

static rd_kafka_resp_err_t on_response(rd_kafka_t *client, int fd, const char *broker, int32_t id, int16_t api,
				       int16_t version, int32_t correlation, size_t size, int64_t rtt,
				       rd_kafka_resp_err_t err, void *arg)
{
	(void)rtt;
	(void)err;
	return on_request(client, fd, broker, id, api, version, correlation, size, arg);
}

static rd_kafka_resp_err_t on_new(rd_kafka_t *client, const rd_kafka_conf_t *conf, void *arg, char *why, size_t size)
{
	(void)conf;
	(void)why;
	(void)size;
	return rd_kafka_interceptor_add_on_request_sent(client, "traffic", on_request, arg) ?:
	       rd_kafka_interceptor_add_on_response_received(client, "traffic", on_response, arg);
}

void kb_traffic_watch(rd_kafka_conf_t *conf, atomic_int_least64_t *own)
{
	rd_kafka_conf_interceptor_add_on_new(conf, "traffic", on_new, (void *)own);
}

int64_t kb_traffic_rate(const struct kb_mirror *mirror)
{
	return mirror->rate ? MAX(mirror->rate, RATE_MIN) : 0;
}

void kb_traffic_pay(int64_t rate)
{
	static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
	static double paid_ms;
	double now = kb_mono_ms(), wait_ms;

	pthread_mutex_lock(&lock);
	paid_ms = MAX(paid_ms, now - CREDIT_MS) + 1000.0 * atomic_exchange(&unpaid, 0) / rate;
	wait_ms = paid_ms - now;
	pthread_mutex_unlock(&lock);
	if (wait_ms > 0)
		usleep(1000 * MIN(wait_ms, SLEEP_MS_MAX));
}
