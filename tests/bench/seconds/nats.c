// SPDX-License-Identifier: GPL-2.0-only
/* Connections to NATS JetStream, and its streams; see nats.h. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "bench/kafka_client.h"
#include "clients/listener.h"
#include "nats.h"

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

int nats_target(struct kb_target *target)
{
	static const struct kb_target_ops ops = { nats_create, nats_remove };
	static struct kb_address address;

	target->ops = &ops;
	target->data = &address;
	if (!kb_listener_split(target->name, address.host, &address.port))
		return kb_usage("'%s' is not HOST:PORT", target->name);
	return KB_OK;
}
