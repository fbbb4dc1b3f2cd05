/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Requests in Kafka's protocol to a listener without SASL, in versions without tagged fields. */
#ifndef KBROKER_TOOL_KAFKA_CLIENT_H
#define KBROKER_TOOL_KAFKA_CLIENT_H

#include <linux/kbroker_netlink.h>

#include "bench/stream.h"
#include "codec/proto/proto.h"
#include "kbroker.h"

/* Timeout for a broker's response, in ms */
#define KB_KAFKA_TIMEOUT_MS 30000

/**
 * struct kb_address - where a broker listens
 * @host: name or address
 * @port: port
 * @tls: the listener has TLS, for which kb_stream_trust() must have been called
 */
struct kb_address {
	char host[KBROKER_HOST_MAX + 1];
	uint16_t port;
	bool tls;
};

/* Connects to a broker. Returns KB_OK or KB_REFUSED (reported). */
int kb_kafka_connect(const struct kb_address *address, int *fd);
/* The same with the handshake, if @address has TLS. kb_stream_close() is due either way. */
int kb_kafka_open(const struct kb_address *address, int *fd, struct kb_stream_tls **tls);

/* Initialize @w with the header of a request. */
void kb_kafka_begin(struct kbr_wire_writer *w, enum kbr_api_key key, int16_t version);
/** kb_kafka_restart() - the same, but keep the memory of @w, which is in use or all zeros */
void kb_kafka_restart(struct kbr_wire_writer *w, enum kbr_api_key key, int16_t version);
/** kb_kafka_end() - finish the request in @w by filling in its length prefix */
void kb_kafka_end(struct kbr_wire_writer *w);

/**
 * kb_kafka_frame() - find the first response in the bytes received from a broker
 * @body: result: reads the body of the first reply
 *
 * Return: the reply's length; 0 if it is incomplete.
 */
size_t kb_kafka_frame(const uint8_t *bytes, size_t len, struct kbr_wire_reader *body);

/**
 * kb_kafka_ask() - finish a request, and send it on a connection of its own
 * @request: is freed
 * @reply: result, to be freed; NULL if the call fails
 * @body: result: reads its body
 *
 * Return: KB_OK or KB_REFUSED (reported).
 */
int kb_kafka_ask(const struct kb_address *address, struct kbr_wire_writer *request, uint8_t **reply,
		 struct kbr_wire_reader *body);
/** kb_kafka_try() - the same without TLS and messages, with waits of @seconds; returns the reply */
uint8_t *kb_kafka_try(const struct kb_address *address, int seconds,
		      struct kbr_wire_writer *request, struct kbr_wire_reader *body);

/* Initialize @w with a Fetch of at most @bytes that does not wait. */
void kb_kafka_put_fetch(struct kbr_wire_writer *w, const char *topic, int32_t partition, int64_t offset, int32_t bytes);
/* Initialize @w with a Produce that waits for all replicas in sync. */
void kb_kafka_put_produce(struct kbr_wire_writer *w, const char *topic, int32_t partition, const void *batch,
			  size_t len);
/** kb_kafka_get_code() - read the error code of the only partition in a Fetch response (@fetch) or Produce response */
int16_t kb_kafka_get_code(struct kbr_wire_reader *r, bool fetch);
/* Returns the records that follow the error code in a Fetch response; @end gets the high watermark. */
struct kbr_str kb_kafka_get_records(struct kbr_wire_reader *r, int64_t *end);

/* Kafka's name of an error code, or its number */
const char *kb_kafka_error(int16_t code, char buf[32]);

#endif /* KBROKER_TOOL_KAFKA_CLIENT_H */
