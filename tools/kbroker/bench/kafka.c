// SPDX-License-Identifier: GPL-2.0-only
/* A Kafka address as a target of "bench compare". */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "bench/kafka_client.h"
#include "bench/target.h"
#include "clients/listener.h"
#include "codec/kafka_error.h"

#define AGAIN_US	20000
/* A Fetch request ends with the offset and the most bytes. */
#define FETCH_TAIL	12

/**
 * struct cluster - the data of a target
 * @bootstrap: the address that the user gave
 * @controller: where topics are created and deleted
 * @leaders: of the topic's partitions
 */
struct cluster {
	struct kb_address bootstrap;
	struct kb_address controller;
	struct kb_address leaders[];
};

static int malformed(const struct kb_target *target)
{
	return kb_fail(EPROTO, NULL, "%s: a reply is malformed", target->name);
}

/* @brokers reads that array of a Metadata reply; false if broker @id is not in it. */
static bool find_broker(struct kbr_wire_reader *brokers, int32_t id, struct kb_address *address)
{
	bool found = false;
	int32_t n;

	for (n = kbr_get_count(brokers); n > 0; n--) {
		bool wanted = kbr_get_s32(brokers) == id && address;
		struct kbr_str host = kbr_get_string(brokers);
		int32_t port = kbr_get_s32(brokers);

		kbr_get_nullable_string(brokers);
		if (wanted && !kbr_str_copy(&host, address->host, sizeof(address->host))) {
			address->port = (uint16_t)port;
			found = true;
		}
	}
	return found;
}

/* Skip an array of brokers' ids; its length */
static int32_t count_ids(struct kbr_wire_reader *r)
{
	int32_t count = kbr_get_count(r), i;

	for (i = 0; i < count; i++)
		kbr_get_s32(r);
	return count;
}

/* How many partitions of the topic at @r have a leader and all their replicas in sync */
static int64_t find_leaders(struct kbr_wire_reader *r, const struct kbr_wire_reader *brokers, struct cluster *cluster,
			    int64_t partitions)
{
	int64_t ready = 0;
	int32_t n;

	memset(cluster->leaders, 0, (size_t)partitions * sizeof(*cluster->leaders));
	kbr_get_s16(r);
	kbr_get_string(r);
	kbr_get_bool(r);
	for (n = kbr_get_count(r); n > 0; n--) {
		struct kbr_wire_reader again = *brokers;
		int16_t code = kbr_get_s16(r);
		int32_t partition = kbr_get_s32(r), leader = kbr_get_s32(r), replicas = count_ids(r);

		if (count_ids(r) == replicas && !code && partition >= 0 && partition < partitions &&
		    !cluster->leaders[partition].port)
			ready += find_broker(&again, leader, &cluster->leaders[partition]);
	}
	return ready;
}

/* Find the controller; with @load also the leaders of its topic, and whether they all are @known. */
static int ask_metadata(struct kb_target *target, const struct kb_load *load, bool *known)
{
	struct cluster *cluster = target->data;
	struct kbr_wire_reader r, brokers, again;
	struct kbr_wire_writer w;
	uint8_t *reply;

	kb_kafka_begin(&w, KBR_API_METADATA, 4);
	kbr_put_count(&w, !!load);
	if (load)
		kbr_put_string(&w, load->topic);
	kbr_put_bool(&w, false);
	if (kb_kafka_ask(&cluster->bootstrap, &w, &reply, &r))
		return KB_REFUSED;
	kbr_get_s32(&r);
	brokers = r;
	again = r;
	find_broker(&r, 0, NULL);
	kbr_get_nullable_string(&r);
	if (!find_broker(&again, kbr_get_s32(&r), &cluster->controller))
		cluster->controller = cluster->bootstrap;
	if (load)
		*known = kbr_get_count(&r) == 1 &&
			 find_leaders(&r, &brokers, cluster, load->partitions) == load->partitions;
	free(reply);
	return r.bad ? malformed(target) : KB_OK;
}

/* A leader may hear of its partition later than the broker that names it. */
static int wait_for_leaders(struct kb_target *target, const struct kb_load *load)
{
	int64_t end = kb_mono_ms() + KB_KAFKA_TIMEOUT_MS;
	struct cluster *cluster = target->data;
	int16_t code = KBR_KAFKA_LEADER_NOT_AVAILABLE;
	struct kbr_wire_writer w;
	struct kbr_wire_reader r;
	int32_t partition = 0;
	bool known = false;
	uint8_t *reply;
	char name[32];

	while (partition < load->partitions && !kb_interrupted()) {
		if (!known && ask_metadata(target, load, &known))
			return KB_REFUSED;
		if (known) {
			kb_kafka_put_fetch(&w, load->topic, partition, 0, KB_BENCH_READ_BYTES);
			if (kb_kafka_ask(&cluster->leaders[partition], &w, &reply, &r))
				return KB_REFUSED;
			code = kb_kafka_get_code(&r, true);
			free(reply);
			if (r.bad)
				return malformed(target);
			/* A user who may only write has found the leader, too. */
			known = !code || code == KBR_KAFKA_TOPIC_AUTHORIZATION;
			partition += known;
		}
		if (!known && kb_mono_ms() > end)
			return kb_fail(ETIMEDOUT, NULL, "%s: topic %s is not ready after %d seconds: %s", target->name,
				       load->topic, KB_KAFKA_TIMEOUT_MS / 1000, kb_kafka_error(code, name));
		if (!known)
			usleep(AGAIN_US);
	}
	return kb_interrupted() ? KB_REFUSED : KB_OK;
}

static void put_config(struct kbr_wire_writer *w, const char *name, const char *value)
{
	kbr_put_string(w, name);
	kbr_put_string(w, value);
}

/*
 * With @ours in kbroker's terms; if the cluster does not know those, that is not reported.
 * @refusal: the error code, if there is a reply with one
 */
static int create_topic(struct kb_target *target, const struct kb_load *load, bool ours, int16_t *refusal)
{
	struct cluster *cluster = target->data;
	struct kbr_wire_writer w;
	struct kbr_wire_reader r;
	struct kbr_str message;
	int ret = KB_OK;
	uint8_t *reply;
	char text[32];
	int16_t code;

	*refusal = 0;
	kb_kafka_begin(&w, KBR_API_CREATE_TOPICS, 4);
	kbr_put_count(&w, 1);
	kbr_put_string(&w, load->topic);
	kbr_put_s32(&w, (int32_t)load->partitions);
	kbr_put_s16(&w, (int16_t)load->replicas);
	kbr_put_count(&w, 0);
	kbr_put_count(&w, 1 + (ours || load->durable));
	/* kbroker would keep the records of the deleted topic for days. */
	put_config(&w, "file.delete.delay.ms", "0");
	if (ours)
		put_config(&w, "flush.policy", load->durable ? "sync" : "async");
	else if (load->durable)
		put_config(&w, "flush.messages", "1");
	kbr_put_s32(&w, KB_KAFKA_TIMEOUT_MS);
	kbr_put_bool(&w, false);
	if (kb_kafka_ask(&cluster->controller, &w, &reply, &r))
		return KB_REFUSED;
	kbr_get_s32(&r);
	r.bad |= kbr_get_count(&r) != 1;
	kbr_get_string(&r);
	code = kbr_get_s16(&r);
	message = kbr_get_nullable_string(&r);
	*refusal = r.bad ? 0 : code;
	if (ours && code == KBR_KAFKA_INVALID_CONFIG)
		code = 0;
	if (r.bad)
		ret = malformed(target);
	else if (code && message.len > 0)
		ret = kb_fail(0, NULL, "%s: cannot create topic %s: %.*s", target->name, load->topic,
			      message.len, message.at);
	else if (code)
		ret = kb_fail(0, NULL, "%s: cannot create topic %s: %s", target->name, load->topic,
			      kb_kafka_error(code, text));
	free(reply);
	return ret;
}

static int kafka_remove(struct kb_target *target, const struct kb_load *load)
{
	struct cluster *cluster = target->data;
	struct kbr_wire_writer w;
	struct kbr_wire_reader r;
	uint8_t *reply;
	char text[32];
	int16_t code;

	kb_kafka_begin(&w, KBR_API_DELETE_TOPICS, 3);
	kbr_put_count(&w, 1);
	kbr_put_string(&w, load->topic);
	kbr_put_s32(&w, KB_KAFKA_TIMEOUT_MS);
	if (kb_kafka_ask(&cluster->controller, &w, &reply, &r))
		return kb_fail(0, "delete it when the broker answers again", "%s: topic %s may be left", target->name,
			       load->topic);
	kbr_get_s32(&r);
	r.bad |= kbr_get_count(&r) != 1;
	kbr_get_string(&r);
	code = kbr_get_s16(&r);
	free(reply);
	if (r.bad)
		return malformed(target);
	return code ? kb_fail(0, NULL, "%s: cannot delete topic %s: %s", target->name, load->topic,
			      kb_kafka_error(code, text)) : KB_OK;
}

static int kafka_create(struct kb_target *target, const struct kb_load *load)
{
	int16_t refusal;
	int ret;

	target->data = kb_realloc(target->data,
				  sizeof(struct cluster) + (size_t)load->partitions * sizeof(struct kb_address));
	ret = create_topic(target, load, true, &refusal);
	if (ret == KB_OK && refusal)
		ret = create_topic(target, load, false, &refusal);
	if (ret == KB_OK)
		ret = wait_for_leaders(target, load);
	/* A topic may come although the time for it has run out. */
	if (ret != KB_OK && (!refusal || refusal == KBR_KAFKA_TIMED_OUT))
		kafka_remove(target, load);
	return ret;
}

static int kafka_open(struct kb_target *target, struct kb_client *client)
{
	struct cluster *cluster = target->data;
	const struct kb_load *load = client->load;
	struct kbr_wire_writer w;

	if (load->consume)
		kb_kafka_put_fetch(&w, load->topic, client->partition, 0, KB_BENCH_READ_BYTES);
	else
		kb_kafka_put_produce(&w, load->topic, client->partition, load->batch, load->batch_len);
	kb_kafka_end(&w);
	client->request = memcpy(kb_alloc(w.len), w.buf, w.len);
	client->request_len = w.len;
	kbr_wire_writer_free(&w);
	return kb_kafka_connect(&cluster->leaders[client->partition], &client->fd);
}

/* A consumer never waits: at the end of the log it begins again. */
static void take_records(struct kb_client *client, struct kbr_wire_reader *r)
{
	struct kbr_wire_writer request = { client->request, client->request_len };
	int64_t end;
	struct kbr_str records = kb_kafka_get_records(r, &end);

	if (records.len > 0)
		kb_client_count(client, (const uint8_t *)records.at, (size_t)records.len);
	if (client->offset >= end)
		client->offset = 0;
	kbr_wire_writer_patch_s64(&request, request.len - FETCH_TAIL, client->offset);
}

static ssize_t kafka_take(struct kb_client *client, const uint8_t *bytes, size_t len)
{
	const struct kb_load *load = client->load;
	struct kbr_wire_reader r;
	char text[32];
	int16_t code;

	len = kb_kafka_frame(bytes, len, &r);
	if (!len)
		return 0;
	code = kb_kafka_get_code(&r, load->consume);
	if (code)
		return kb_client_fail(client, "cannot %s: %s", load->consume ? "consume" : "produce",
				      kb_kafka_error(code, text));
	if (load->consume)
		take_records(client, &r);
	else
		client->records += load->batch_records;
	client->answered++;
	return r.bad ? kb_client_fail(client, "a reply is malformed") : (ssize_t)len;
}

static const struct kb_target_ops kafka_ops = {
	.create = kafka_create,
	.remove = kafka_remove,
	.open = kafka_open,
	.take = kafka_take,
};

int kb_target_kafka(struct kb_target *target)
{
	struct cluster *cluster = kb_alloc(sizeof(*cluster));

	target->ops = &kafka_ops;
	target->data = cluster;
	if (!kb_listener_split(target->name, cluster->bootstrap.host, &cluster->bootstrap.port) ||
	    !cluster->bootstrap.host[0] || !cluster->bootstrap.port)
		return kb_usage("'%s' is neither 'devices' nor HOST:PORT", target->name);
	return ask_metadata(target, NULL, NULL);
}
