// SPDX-License-Identifier: GPL-2.0-only
/*
 * Records of __transaction_state. The first byte selects a key or a value. What can be
 * decoded has the same meaning after it was encoded again.
 */
#include <string.h>

#include "codec/proto/txn_record.h"
#include "fuzz.h"

static int same(const struct kbr_str *a, const struct kbr_str *b)
{
	return a->len == b->len && (a->len <= 0 || !memcmp(a->at, b->at, a->len));
}

static void fuzz_key(const uint8_t *data, size_t size)
{
	struct kbr_wire_writer w;
	struct kbr_str id, again;

	if (kbr_txn_key_decode(&id, data, size))
		return;
	FUZZ_HOLDS(id.len > 0);
	kbr_wire_writer_init(&w, SIZE_MAX, false);
	kbr_txn_key_encode(&w, &id);
	FUZZ_HOLDS(!w.err && !kbr_txn_key_decode(&again, w.buf, w.len) && same(&id, &again));
	kbr_wire_writer_free(&w);
}

/* Copy the topics at @r to @w. */
static void fuzz_topics(struct kbr_wire_writer *w, struct kbr_wire_reader *r, int32_t topics)
{
	struct kbr_wire_reader partitions;
	struct kbr_str topic;
	int32_t count;

	for (; topics > 0; topics--) {
		count = kbr_txn_value_get_topic(r, &topic, &partitions);
		FUZZ_HOLDS(!r->bad && topic.len > 0 && count >= 0);
		kbr_put_str(w, &topic);
		kbr_put_count(w, count);
		for (; count > 0; count--) {
			int32_t partition = kbr_get_s32(&partitions);

			FUZZ_HOLDS(partition >= 0);
			kbr_put_s32(w, partition);
		}
		kbr_put_tags(w);
		FUZZ_HOLDS(!partitions.bad);
	}
}

static void fuzz_value(const uint8_t *data, size_t size)
{
	struct kbr_txn_value value, again;
	struct kbr_wire_reader r;
	struct kbr_wire_writer w;

	if (kbr_txn_value_decode(&value, &r, data, size))
		return;
	FUZZ_HOLDS(value.state < KBR_TXN_DEAD && value.producer_id >= 0 && value.topics >= 0);
	FUZZ_HOLDS(kbr_txn_state_name(value.state));
	if (value.state == KBR_TXN_EMPTY)
		value.topics = 0;
	kbr_wire_writer_init(&w, SIZE_MAX, false);
	kbr_txn_value_encode_head(&w, &value);
	fuzz_topics(&w, &r, value.topics);
	kbr_txn_value_encode_tail(&w, &value);
	FUZZ_HOLDS(!w.err && !kbr_txn_value_decode(&again, &r, w.buf, w.len));
	FUZZ_HOLDS(again.producer_id == value.producer_id && again.state == value.state);
	FUZZ_HOLDS(again.producer_epoch == value.producer_epoch && again.topics == value.topics);
	FUZZ_HOLDS(again.update_ms == value.update_ms && again.start_ms == value.start_ms);
	FUZZ_HOLDS(again.timeout_ms == value.timeout_ms && again.version == value.version);
	FUZZ_HOLDS(!value.version ||
		   (again.previous_id == value.previous_id && again.next_id == value.next_id));
	kbr_wire_writer_free(&w);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	if (!size)
		return 0;
	if (data[0] % 2)
		fuzz_value(data + 1, size - 1);
	else
		fuzz_key(data + 1, size - 1);
	return 0;
}
