// SPDX-License-Identifier: GPL-2.0-or-later
/* The records of both sides in one form; see record.h. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include <kbroker/consumer.h>
#include <linux/kbroker.h>

#include "codec/varint.h"
#include "kbroker.h"
#include "local.h"
#include "notes.h"
#include "record.h"

#define READ_BYTES	(64 << 10)
#define READ_WAIT_MS	10000

/* Room for two lengths, with what kbr_varint_write() may overwrite */
#define HEADER_EXTRA	32

/*
 * librdkafka does not tell the length of a name, which can contain a zero byte. But it does not
 * find such a header by the start of its name, so it then finds fewer than it lists.
 */
static bool is_whole(const rd_kafka_headers_t *headers, const char *name, const void *value)
{
	size_t count = 0, size;
	const char *other;

	/* This spares the search for most headers. */
	if (value == name + strlen(name) + 1)
		return true;
	for (size_t i = 0; !rd_kafka_header_get_all(headers, i, &other, &value, &size); i++)
		count += !strcmp(name, other);
	return !rd_kafka_header_get(headers, count - 1, name, &value, &size);
}

static const char *encode_headers(struct kb_headers *buf, const rd_kafka_message_t *msg,
				  struct kbr_record *rec)
{
	rd_kafka_headers_t *headers;
	rd_kafka_resp_err_t err = rd_kafka_message_headers(msg, &headers);
	size_t len = 0, size;
	const void *value;
	const char *name;

	if (err)
		return err == RD_KAFKA_RESP_ERR__NOENT ? NULL : "its headers are malformed";
	for (; !rd_kafka_header_get_all(headers, rec->headers_count, &name, &value, &size); rec->headers_count++) {
		size_t name_len = strlen(name);
		uint8_t *at;

		if (!is_whole(headers, name, value))
			return "the name of one of its headers has a zero byte";
		if (len + name_len + size + HEADER_EXTRA > buf->room) {
			buf->room = 2 * (len + name_len + size + HEADER_EXTRA);
			buf->bytes = kb_realloc(buf->bytes, buf->room);
		}
		at = mempcpy(kbr_varlong_encode(buf->bytes + len, name_len), name, name_len);
		at = kbr_varlong_encode(at, value ? (int64_t)size : -1);
		if (value)
			at = mempcpy(at, value, size);
		len = at - buf->bytes;
	}
	rec->headers = buf->bytes;
	rec->headers_len = len;
	return NULL;
}

const char *kb_record_from(struct kb_headers *headers, const rd_kafka_message_t *msg,
			   struct kbr_record *rec, bool *append_time)
{
	rd_kafka_timestamp_type_t type;

	*rec = (struct kbr_record) {
		.offset = msg->offset,
		.timestamp = rd_kafka_message_timestamp(msg, &type),
		.key = msg->key,
		.key_len = msg->key_len,
		.value = msg->payload,
		.value_len = msg->len,
	};
	*append_time = type == RD_KAFKA_TIMESTAMP_LOG_APPEND_TIME;
	return encode_headers(headers, msg, rec);
}

uint64_t kb_record_hash(const struct kbr_record *rec)
{
	uint64_t hash = kb_hash(KB_HASH_INIT, &rec->timestamp, sizeof(rec->timestamp));

	hash = kb_hash(kb_hash(hash, rec->key, rec->key_len), rec->value, rec->value_len);
	return kb_hash(hash, rec->headers_len ? rec->headers : NULL, rec->headers_len);
}

int kb_reader_open(struct kb_reader *reader, const char *root, const char *topic, int32_t partition)
{
	struct kbroker_consumer_config config = KBROKER_CONSUMER_CONFIG_INIT;
	struct kbroker_consumer *consumer;
	int err;

	config.mount = root;
	config.read_bytes = READ_BYTES;
	err = kbroker_consumer_open(&consumer, topic, &config);
	*reader = (struct kb_reader) { .consumer = err ? NULL : consumer, .partition = partition };
	return err;
}

int kb_reader_seek(struct kb_reader *reader, int64_t from, int64_t to)
{
	reader->to = to;
	reader->rec = (struct kbr_record) { .offset = from - 1 };
	return kbroker_consumer_assign(reader->consumer, reader->partition, from) ?: kb_reader_next(reader);
}

int kb_reader_next(struct kb_reader *reader)
{
	int64_t end_ms = kb_mono_ms() + READ_WAIT_MS;
	struct kbroker_position at;
	struct kbroker_message msg;
	int ret, wait_ms = 0;

	while (reader->rec.offset < reader->to - 1) {
		ret = kbroker_consumer_poll(reader->consumer, &msg, wait_ms);
		if (ret == 1 && msg.offset >= reader->to)
			break;
		if (ret == 1) {
			reader->rec = (struct kbr_record) {
				.offset = msg.offset, .timestamp = msg.timestamp,
				.key = msg.key, .key_len = msg.key_len,
				.value = msg.value, .value_len = msg.value_len,
				.headers = msg.headers, .headers_len = msg.headers_len,
			};
			return 0;
		}
		/* The consumer goes on behind the records that retention has removed. */
		if (!ret || ret == -EPIPE)
			ret = kbroker_consumer_position(reader->consumer, reader->partition, &at);
		if (ret)
			return ret;
		if (at.position >= reader->to)
			break;
		/* The records are at another node. */
		wait_ms = 10;
		if (kb_mono_ms() > end_ms)
			return -ETIMEDOUT;
	}
	reader->rec = (struct kbr_record) { .offset = reader->to };
	return 0;
}

void kb_reader_close(struct kb_reader *reader)
{
	kbroker_consumer_close(reader->consumer);
	reader->consumer = NULL;
}

int kb_local_has_record(const char *root, const char *topic, int32_t partition, int64_t end)
{
	struct kb_reader reader;
	struct kb_range range;
	int err = kb_local_range(root, topic, partition, &range);

	if (err || range.start >= end || range.start == range.end)
		return err;
	end = end < range.end ? end : range.end;
	err = kb_reader_open(&reader, root, topic, partition) ?: kb_reader_seek(&reader, range.start, end);
	kb_reader_close(&reader);
	return err ?: reader.rec.offset < end;
}
