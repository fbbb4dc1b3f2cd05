// SPDX-License-Identifier: GPL-2.0-only
/*
 * Two more kinds of targets for "kbroker bench compare", so that one client drives all servers:
 * nats://HOST:PORT and floor://HOST:PORT. The linker puts this in front of kb_target_kafka().
 */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "bench/kafka_client.h"
#include "bench/target.h"
#include "clients/listener.h"
#include "nats.h"
#include "tests/bench/bench_floor.h"

/* About what Kafka's protocol adds to a batch, and what it answers, bytes */
#define FLOOR_FRAMING	80
#define FLOOR_ACK	84

/* ---- the floor ---- */

static int floor_nothing(struct kb_target *target, const struct kb_load *load)
{
	(void)target;
	(void)load;
	return KB_OK;
}

static size_t floor_reply_len(const struct kb_load *load)
{
	return load->consume ? KBR_FLOOR_REPLY_MAX : FLOOR_ACK;
}

static int floor_open(struct kb_target *target, struct kb_client *client)
{
	const struct kb_load *load = client->load;
	struct kbr_floor_request head = {
		FLOOR_FRAMING + (load->consume ? 0 : load->batch_len), floor_reply_len(load), load->durable,
	};

	client->request = memcpy(kb_alloc(head.len), &head, sizeof(head));
	client->request_len = head.len;
	return kb_kafka_connect(target->data, &client->fd);
}

static ssize_t floor_take(struct kb_client *client, const uint8_t *bytes, size_t len)
{
	const struct kb_load *load = client->load;
	size_t whole = floor_reply_len(load);

	(void)bytes;
	if (len < whole)
		return 0;
	client->records += load->consume ? whole * load->batch_records / load->batch_len : load->batch_records;
	client->answered++;
	return (ssize_t)whole;
}

/* ---- NATS JetStream; only for producers ---- */

size_t nats_parse(const char *bytes, size_t len, const char **payload)
{
	const char *end = memchr(bytes, '\n', len);
	size_t whole;

	*payload = NULL;
	if (!end)
		return 0;
	whole = (size_t)(end + 1 - bytes);
	if (whole < 4 || memcmp(bytes, "MSG ", 4))
		return whole;
	*payload = end + 1;
	whole += strtoul(memrchr(bytes, ' ', whole), NULL, 10) + 2;
	return whole <= len ? whole : 0;
}

int nats_connect(const struct kb_target *target, bool headers, int *fd, unsigned int *inbox)
{
	static unsigned int last;

	*inbox = ++last;
	if (kb_kafka_connect(target->data, fd))
		return KB_REFUSED;
	dprintf(*fd, "CONNECT {\"verbose\": false, \"pedantic\": false, \"headers\": %s}\r\nSUB r%u 1\r\n",
		headers ? "true" : "false", *inbox);
	return KB_OK;
}

int nats_await(const struct kb_target *target, int fd, char reply[NATS_REPLY_MAX])
{
	const char *payload = NULL;
	size_t len = 0, at = 0, whole = 0;
	ssize_t got = 1;

	while (!(whole && payload) && got > 0) {
		whole = nats_parse(reply + at, len - at, &payload);
		at += whole;
		if (!whole) {
			got = recv(fd, reply + len, NATS_REPLY_MAX - 1 - len, 0);
			len += (size_t)got;
		}
	}
	if (got <= 0)
		return kb_fail(0, NULL, "%s does not answer", target->name);
	reply[len] = '\0';
	return strstr(payload, "\"error\"") ? kb_fail(0, NULL, "%s: %s", target->name, payload) : KB_OK;
}

int nats_ask(const struct kb_target *target, const char *verb, const char *stream, const char *request,
	     char reply[NATS_REPLY_MAX])
{
	unsigned int inbox;
	int fd, ret;

	if (nats_connect(target, false, &fd, &inbox))
		return KB_REFUSED;
	dprintf(fd, "PUB $JS.API.%s.%s r%u %zu\r\n%s\r\n", verb, stream, inbox, strlen(request), request);
	ret = nats_await(target, fd, reply);
	close(fd);
	return ret;
}

/* Clients go to the stream's leader, as Kafka's do. Each server is named after its port. */
static int nats_create(struct kb_target *target, const struct kb_load *load)
{
	struct kb_address *address = target->data;
	char request[512], reply[NATS_REPLY_MAX];
	const char *leader;

	snprintf(request, sizeof(request),
		 "{\"name\": \"%s\", \"subjects\": [\"s\"], %s, \"num_replicas\": %" PRId64 "}",
		 load->topic, "\"storage\": \"file\", \"allow_atomic\": true", load->replicas);
	if (nats_ask(target, "STREAM.CREATE", load->topic, request, reply))
		return KB_REFUSED;
	leader = strstr(reply, "\"leader\":");
	if (load->replicas > 1 && (!leader || sscanf(leader, "\"leader\":\"%" SCNu16, &address->port) != 1))
		return kb_fail(0, NULL, "%s: the stream has no leader", target->name);
	return KB_OK;
}

static int nats_remove(struct kb_target *target, const struct kb_load *load)
{
	char reply[NATS_REPLY_MAX];

	return nats_ask(target, "STREAM.DELETE", load->topic, "", reply);
}

/* A request is as many single messages as the batch has records. */
static int nats_open(struct kb_target *target, struct kb_client *client)
{
	int size = (int)client->load->value_bytes;
	unsigned int inbox, i;
	FILE *out;

	if (nats_connect(target, false, &client->fd, &inbox))
		return KB_REFUSED;
	out = open_memstream((char **)&client->request, &client->request_len);
	if (!out)
		abort();
	for (i = 0; i < client->load->batch_records; i++)
		fprintf(out, "PUB s r%u %d\r\n%*s\r\n", inbox, size, size, "");
	fclose(out);
	return KB_OK;
}

static ssize_t nats_take(struct kb_client *client, const uint8_t *bytes, size_t len)
{
	const char *payload;
	size_t whole = nats_parse((const char *)bytes, len, &payload);

	if (!whole)
		return 0;
	if (bytes[0] == '-' || (payload && memmem(bytes, whole, "\"error\"", 7)))
		return kb_client_fail(client, "%.*s", (int)whole, bytes);
	if (payload && ++client->records % client->load->batch_records == 0)
		client->answered++;
	return (ssize_t)whole;
}

/* ---- names ---- */

static const struct {
	const char *prefix;
	struct kb_target_ops ops;
} kinds[] = {
	{ "floor://", { floor_nothing, floor_nothing, floor_open, floor_take } },
	{ "nats://", { nats_create, nats_remove, nats_open, nats_take } },
};

int __real_kb_target_kafka(struct kb_target *target);
int __wrap_kb_target_kafka(struct kb_target *target);

int __wrap_kb_target_kafka(struct kb_target *target)
{
	struct kb_address *address;
	size_t i, len;

	for (i = 0; i < ARRAY_SIZE(kinds); i++) {
		len = strlen(kinds[i].prefix);
		if (strncmp(target->name, kinds[i].prefix, len))
			continue;
		address = kb_alloc(sizeof(*address));
		target->ops = &kinds[i].ops;
		target->data = address;
		return kb_listener_split(target->name + len, address->host, &address->port) ? KB_OK :
		       kb_usage("'%s' has no HOST:PORT", target->name);
	}
	return __real_kb_target_kafka(target);
}
