// SPDX-License-Identifier: GPL-2.0-or-later
/* Requests in Kafka's protocol; see kafka_client.h. */
#include <errno.h>
#include <netdb.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/error.h"
#include "bench/kafka_client.h"

#define REQUEST_MAX	(128u << 20)
#define REPLY_MAX	(16u << 20)
#define CONNECT_S	10
/* No reply overtakes another, so all requests can have this id. */
#define CORRELATION_ID	1

static int connect_to(const struct addrinfo *to, int send_s, int receive_s)
{
	struct timeval soon = { send_s }, later = { receive_s };
	int fd = socket(to->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0), on = 1, err;

	if (fd < 0)
		return -errno;
	if (!setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &soon, sizeof(soon)) &&
	    !setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &later, sizeof(later)) &&
	    !setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on)) && !connect(fd, to->ai_addr, to->ai_addrlen))
		return fd;
	err = errno == EINPROGRESS ? ETIMEDOUT : errno;
	close(fd);
	return -err;
}

/* Returns the error of getaddrinfo(), or 0 and a socket or a negative errno in @fd. */
static int reach(const struct kb_address *address, int send_s, int receive_s, int *fd)
{
	struct addrinfo hints = { .ai_socktype = SOCK_STREAM }, *list, *to;
	char port[8];
	int ret;

	snprintf(port, sizeof(port), "%u", address->port);
	ret = getaddrinfo(address->host, port, &hints, &list);
	if (ret)
		return ret;
	for (ret = -1, to = list; to && ret < 0; to = to->ai_next)
		while ((ret = connect_to(to, send_s, receive_s)) == -EINTR)
			;
	freeaddrinfo(list);
	*fd = ret;
	return 0;
}

int kb_kafka_connect(const struct kb_address *address, int *fd)
{
	int ret, unknown = reach(address, CONNECT_S, 2 * KB_KAFKA_TIMEOUT_MS / 1000, &ret);
	char text[sizeof(address->host) + 8];

	if (unknown)
		return kb_fail(EHOSTUNREACH, NULL, "cannot resolve '%s': %s", address->host,
			       gai_strerror(unknown));
	if (ret < 0)
		return kb_fail(ret, NULL, "cannot connect to %s: %s",
			       kb_host_port(text, sizeof(text), address->host, address->port), strerror(-ret));
	*fd = ret;
	return KB_OK;
}

int kb_kafka_open(const struct kb_address *address, int *fd, struct kb_stream_tls **tls)
{
	*fd = -1;
	*tls = NULL;
	if (kb_kafka_connect(address, fd))
		return KB_REFUSED;
	return address->tls ? kb_stream_secure(*fd, address->host, tls) : KB_OK;
}

void kb_kafka_begin(struct kbr_wire_writer *w, enum kbr_api_key key, int16_t version)
{
	w->buf = NULL;
	kb_kafka_restart(w, key, version);
}

void kb_kafka_restart(struct kbr_wire_writer *w, enum kbr_api_key key, int16_t version)
{
	if (!w->buf)
		kbr_wire_writer_init(w, REQUEST_MAX, false);
	w->len = 0;
	kbr_put_s32(w, 0);
	kbr_put_s16(w, (int16_t)key);
	kbr_put_s16(w, version);
	kbr_put_s32(w, CORRELATION_ID);
	kbr_put_string(w, "kbroker");
}

void kb_kafka_end(struct kbr_wire_writer *w)
{
	/* Only a lack of memory can cause it. */
	if (w->err)
		abort();
	kbr_wire_writer_patch_s32(w, 0, (int32_t)w->len - 4);
}

size_t kb_kafka_frame(const uint8_t *bytes, size_t len, struct kbr_wire_reader *body)
{
	uint32_t size;

	kbr_wire_reader_init(body, bytes, len, false);
	size = (uint32_t)kbr_get_s32(body);
	if (body->bad || size > len - 4)
		return 0;
	kbr_wire_reader_init(body, bytes + 4, size, false);
	body->bad |= kbr_get_s32(body) != CORRELATION_ID;
	return 4 + (size_t)size;
}

/* 0 or a negative errno; -EPROTO for what is not Kafka's protocol */
static int transfer(int fd, struct kb_stream_tls *tls, uint8_t *bytes, size_t len, bool out)
{
	ssize_t n;

	for (; len; bytes += n, len -= (size_t)n) {
		/* A signal does not end the wait: the topic has to be deleted. */
		n = TEMP_FAILURE_RETRY(out ? kb_stream_send(fd, tls, bytes, len) :
					     kb_stream_receive(fd, tls, bytes, len));
		if (n <= 0)
			return !n || errno == ECONNRESET ? -EPROTO : errno == EAGAIN ? -ETIMEDOUT : -errno;
	}
	return 0;
}

static int exchange(int fd, struct kb_stream_tls *tls, const struct kbr_wire_writer *request,
		    uint8_t **reply, struct kbr_wire_reader *body)
{
	uint32_t size, head;
	int err = transfer(fd, tls, request->buf, request->len, true) ?:
		  transfer(fd, tls, (uint8_t *)&head, 4, false);

	if (err)
		return err;
	size = ntohl(head);
	if (size > REPLY_MAX)
		return -EPROTO;
	*reply = memcpy(kb_alloc(4 + size), &head, 4);
	err = transfer(fd, tls, *reply + 4, size, false);
	kb_kafka_frame(*reply, 4 + size, body);
	return err ?: body->bad ? -EPROTO : 0;
}

int kb_kafka_ask(const struct kb_address *address, struct kbr_wire_writer *request, uint8_t **reply,
		 struct kbr_wire_reader *body)
{
	char text[sizeof(address->host) + 8];
	struct kb_stream_tls *tls;
	int fd, err = 1;

	*reply = NULL;
	kb_kafka_end(request);
	if (kb_kafka_open(address, &fd, &tls) == KB_OK)
		err = exchange(fd, tls, request, reply, body);
	kb_stream_close(fd, tls);
	kbr_wire_writer_free(request);
	if (!err)
		return KB_OK;
	free(*reply);
	*reply = NULL;
	kb_host_port(text, sizeof(text), address->host, address->port);
	if (err == -EPROTO)
		return kb_fail(err, address->tls ?
			       "this command needs a listener without SASL or client certificates" :
			       "this command needs a listener without SASL; for TLS, write SSL://",
			       "%s does not speak the Kafka protocol", text);
	return err > 0 ? KB_REFUSED : kb_fail(err, NULL, "%s does not answer: %s", text, strerror(-err));
}

uint8_t *kb_kafka_try(const struct kb_address *address, int seconds,
		      struct kbr_wire_writer *request, struct kbr_wire_reader *body)
{
	uint8_t *reply = NULL;
	int fd, err = 1;

	kb_kafka_end(request);
	if (!reach(address, seconds, seconds, &fd) && fd >= 0) {
		err = exchange(fd, NULL, request, &reply, body);
		close(fd);
	}
	kbr_wire_writer_free(request);
	if (!err)
		return reply;
	free(reply);
	return NULL;
}

void kb_kafka_put_fetch(struct kbr_wire_writer *w, const char *topic, int32_t partition, int64_t offset, int32_t bytes)
{
	kb_kafka_begin(w, KBR_API_FETCH, 4);
	kbr_put_s32(w, -1);
	kbr_put_s32(w, 0);
	kbr_put_s32(w, 0);
	kbr_put_s32(w, bytes);
	kbr_put_s8(w, 0);
	kbr_put_count(w, 1);
	kbr_put_string(w, topic);
	kbr_put_count(w, 1);
	kbr_put_s32(w, partition);
	kbr_put_s64(w, offset);
	kbr_put_s32(w, bytes);
}

void kb_kafka_put_produce(struct kbr_wire_writer *w, const char *topic, int32_t partition, const void *batch,
			  size_t len)
{
	kb_kafka_begin(w, KBR_API_PRODUCE, 7);
	kbr_put_string(w, NULL);
	kbr_put_s16(w, -1);
	kbr_put_s32(w, KB_KAFKA_TIMEOUT_MS);
	kbr_put_count(w, 1);
	kbr_put_string(w, topic);
	kbr_put_count(w, 1);
	kbr_put_s32(w, partition);
	kbr_put_bytes(w, batch, len);
}

int16_t kb_kafka_get_code(struct kbr_wire_reader *r, bool fetch)
{
	if (fetch)
		kbr_get_s32(r);
	r->bad |= kbr_get_count(r) != 1;
	kbr_get_string(r);
	r->bad |= kbr_get_count(r) != 1;
	kbr_get_s32(r);
	return kbr_get_s16(r);
}

struct kbr_str kb_kafka_get_records(struct kbr_wire_reader *r, int64_t *end)
{
	*end = kbr_get_s64(r);
	kbr_get_s64(r);
	r->bad |= kbr_get_nullable_count(r) > 0;
	return kbr_get_nullable_bytes(r);
}

const char *kb_kafka_error(int16_t code, char buf[32])
{
	int err = kbr_error_from_kafka(code);

	if (kbr_error_to_kafka(err) == code)
		return kbr_error_name(err);
	snprintf(buf, 32, "Kafka error %d", code);
	return buf;
}
