// SPDX-License-Identifier: GPL-2.0-only
/* The records of both sides in one form, so that they can be stored and compared. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include <kbroker/consumer.h>

#include "codec/record.h"
#include "codec/varint.h"
#include "follow.h"
#include "kbroker.h"

#define READ_BYTES	(64 << 10)
#define READ_WAIT_MS	10000

/* Room for two lengths, with what kbr_varint_write() may overwrite */
#define HEADER_EXTRA	32

static bool encode_headers(struct kb_follow *follow, const rd_kafka_message_t *msg, struct kbr_record *rec)
{
	rd_kafka_headers_t *headers;
	rd_kafka_resp_err_t err = rd_kafka_message_headers(msg, &headers);
	size_t len = 0, size;
	const void *value;
	const char *name;

	if (err)
		return err == RD_KAFKA_RESP_ERR__NOENT;
	for (; !rd_kafka_header_get_all(headers, rec->headers_count, &name, &value, &size); rec->headers_count++) {
		size_t name_len = strlen(name);
		uint8_t *at;

		if (len + name_len + size + HEADER_EXTRA > follow->headers_room) {
			follow->headers_room = 2 * (len + name_len + size + HEADER_EXTRA);
			follow->headers = kb_realloc(follow->headers, follow->headers_room);
		}
		at = mempcpy(kbr_varlong_encode(follow->headers + len, name_len), name, name_len);
		at = kbr_varlong_encode(at, value ? (int64_t)size : -1);
		if (value)
			at = mempcpy(at, value, size);
		len = at - follow->headers;
	}
	rec->headers = follow->headers;
	rec->headers_len = len;
	return true;
}

bool kb_record_from(struct kb_follow *follow, const rd_kafka_message_t *msg, struct kbr_record *rec, bool *append_time)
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
	return encode_headers(follow, msg, rec);
}

uint64_t kb_record_hash(const struct kbr_record *rec)
{
	uint64_t hash = kb_hash(KB_HASH_INIT, &rec->timestamp, sizeof(rec->timestamp));

	hash = kb_hash(kb_hash(hash, rec->key, rec->key_len), rec->value, rec->value_len);
	return kb_hash(hash, rec->headers_len ? rec->headers : NULL, rec->headers_len);
}

/* Read the offsets from @from up to @to, and keep the last record. */
static int scan(struct kbroker_consumer *consumer, struct kb_follow_part *part, int64_t from, int64_t to)
{
	int err = kbroker_consumer_assign(consumer, part->index, from), wait_ms = 0;
	int64_t end_ms = kb_mono_ms() + READ_WAIT_MS;
	struct kbroker_position at;
	struct kbroker_message msg;

	while (!err) {
		err = kbroker_consumer_poll(consumer, &msg, wait_ms);
		if (err == 1) {
			if (msg.offset >= to)
				return 0;
			part->last = msg.offset;
			part->last_hash = kb_record_hash(&(struct kbr_record) {
				.timestamp = msg.timestamp,
				.key = msg.key, .key_len = msg.key_len,
				.value = msg.value, .value_len = msg.value_len,
				.headers = msg.headers, .headers_len = msg.headers_len,
			});
			if (msg.offset == to - 1)
				return 0;
			err = 0;
		} else if (!err) {
			err = kbroker_consumer_position(consumer, part->index, &at);
			if (!err && at.position >= to)
				return 0;
			/* The records are at another node. */
			wait_ms = 10;
			if (!err && kb_mono_ms() > end_ms)
				err = -ETIMEDOUT;
		}
	}
	return err;
}

int kb_record_find_last(struct kb_follow *follow, struct kb_follow_part *part)
{
	struct kbroker_consumer_config config = KBROKER_CONSUMER_CONFIG_INIT;
	int64_t from, to = part->sink.end, step;
	struct kbroker_consumer *consumer;
	int err;

	part->last = -1;
	if (to == part->sink.start)
		return 0;
	config.mount = follow->root;
	config.read_bytes = READ_BYTES;
	err = kbroker_consumer_open(&consumer, part->topic->name, &config);
	if (err)
		return err;
	/* Any number of offsets at the end may have no record. */
	for (step = 1; !err && part->last < 0 && to > part->sink.start; step *= 2, to = from) {
		from = to - part->sink.start > step ? to - step : part->sink.start;
		err = scan(consumer, part, from, to);
	}
	kbroker_consumer_close(consumer);
	return err;
}
