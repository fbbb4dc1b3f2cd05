// SPDX-License-Identifier: GPL-2.0-or-later
/* A Kafka address as a target of "bench compare". */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/error.h"
#include "bench/keyed.h"
#include "bench/leaders.h"
#include "clients/listener.h"
#include "codec/kafka_error.h"

/* A Fetch request ends with the offset and the most bytes. */
#define FETCH_TAIL	12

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
	struct kb_leaders *cluster = target->data;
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
	if ((ours && code == KBR_KAFKA_INVALID_CONFIG) ||
	    (load->keep && code == kbr_error_to_kafka(-EEXIST)))
		code = 0;
	if (r.bad)
		ret = kb_leaders_malformed(target);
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
	struct kb_leaders *cluster = target->data;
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
		return kb_fail(0, "delete it when the broker answers again",
			       "%s: topic %s may not have been deleted", target->name,
			       load->topic);
	kbr_get_s32(&r);
	r.bad |= kbr_get_count(&r) != 1;
	kbr_get_string(&r);
	code = kbr_get_s16(&r);
	free(reply);
	if (r.bad)
		return kb_leaders_malformed(target);
	return code ? kb_fail(0, NULL, "%s: cannot delete topic %s: %s", target->name, load->topic,
			      kb_kafka_error(code, text)) : KB_OK;
}

static int kafka_create(struct kb_target *target, const struct kb_load *load)
{
	size_t size = (size_t)load->partitions * sizeof(struct kb_leader);
	struct kb_leaders *cluster = kb_realloc(target->data, sizeof(*cluster) + size);
	int16_t refusal;
	int ret;

	target->data = cluster;
	if (kb_leaders_ask(target, load->keep ? load : NULL))
		return KB_REFUSED;
	if (load->keep && cluster->partitions)
		return kb_leaders_wait(target, load);
	ret = create_topic(target, load, true, &refusal);
	if (ret == KB_OK && refusal == KBR_KAFKA_INVALID_CONFIG)
		ret = create_topic(target, load, false, &refusal);
	target->created |= !refusal;
	if (ret == KB_OK)
		ret = kb_leaders_wait(target, load);
	/* A topic may come although the time for it has run out. */
	if (ret != KB_OK && !load->keep && (!refusal || refusal == KBR_KAFKA_TIMED_OUT))
		kafka_remove(target, load);
	return ret;
}

static int kafka_open(struct kb_target *target, struct kb_client *client)
{
	struct kb_leaders *cluster = target->data;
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
	return kb_kafka_open(&cluster->of[client->partition].address, &client->fd, &client->tls);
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
	.keyed = kb_keyed_run,
};

/* Move @text behind @prefix, if it begins with that. */
static bool skip(const char **text, const char *prefix)
{
	if (strncasecmp(*text, prefix, strlen(prefix)))
		return false;
	*text += strlen(prefix);
	return true;
}

int kb_target_kafka(struct kb_target *target)
{
	struct kb_leaders *cluster = kb_alloc(sizeof(*cluster));
	const char *text = target->name;

	target->ops = &kafka_ops;
	target->data = cluster;
	if (skip(&text, "SASL_SSL://") || skip(&text, "SASL_PLAINTEXT://"))
		return kb_usage("'%s': this command needs a listener without SASL", target->name);
	if (!skip(&text, "PLAINTEXT://"))
		cluster->bootstrap.tls = skip(&text, "SSL://") || skip(&text, "TLS://");
	if (!kb_listener_split(text, cluster->bootstrap.host, &cluster->bootstrap.port) ||
	    !cluster->bootstrap.host[0] || !cluster->bootstrap.port)
		return kb_usage("'%s' is %s HOST:PORT", target->name,
				kb_opt_known("listener") ? "not" : "neither 'devices' nor");
	if (cluster->bootstrap.tls && kb_stream_trust(kb_opt_get("ca")))
		return KB_REFUSED;
	return kb_leaders_ask(target, NULL);
}
