// SPDX-License-Identifier: GPL-2.0-only
/* The records of a Produce request or of a write to a device. */
#include <stdio.h>
#include <string.h>
#include <linux/kbroker.h>

#include "codec/compress/pack.h"
#include "codec/crc32c.h"
#include "machine.h"

#define BYTES_MAX	(4 << 20)
#define CRC_AT		17
#define CRC_FROM	21

static void put_varint(struct kbr_wire_writer *w, s64 number)
{
	u64 rest = (u64)number << 1 ^ (u64)(number >> 63);

	for (; rest >= 0x80; rest >>= 7)
		kbr_put_s8(w, rest | 0x80);
	kbr_put_s8(w, rest);
}

static void put_sized(struct kbr_wire_writer *w, struct kbr_str text)
{
	put_varint(w, text.len);
	if (text.len > 0)
		kbr_put_raw(w, text.at, text.len);
}

/* The header of a job for later */
static void put_delay(struct kbr_wire_writer *w, u64 ms)
{
	char text[24];

	put_sized(w, (struct kbr_str) { KBROKER_HEADER_DELIVER_AT, strlen(KBROKER_HEADER_DELIVER_AT) });
	put_sized(w, (struct kbr_str) { text, sprintf(text, "%llu", ms + ask_number("record.delay_from", "$now")) });
}

static void put_records(struct kbr_wire_writer *w, unsigned int count)
{
	u64 first = ask_number("batch.first_delta", "0"), stride = ask_number("batch.stride", "1");
	unsigned int outer = step->element;
	struct kbr_wire_writer one;

	kbr_wire_writer_init(&one, BYTES_MAX, false);
	for (step->element = 0; step->element < count && !w->err && !steps_exhausted(); step->element++) {
		s64 headers = ask_range("record.headers", "0", 0, 200), delay = ask_number("record.delay", "-1");

		one.len = 0;
		kbr_put_s8(&one, 0);
		put_varint(&one, ask_number("record.time_delta", "0"));
		put_varint(&one, first + stride * step->element);
		put_sized(&one, ask_str("record.key", "k%"));
		put_sized(&one, ask_str("record.value", "v%"));
		put_varint(&one, headers + (delay >= 0));
		if (delay >= 0)
			put_delay(&one, delay);
		while (headers-- && !one.err) {
			put_sized(&one, ask_str("record.header", "h"));
			put_sized(&one, ask_str("record.header_value", "w"));
		}
		put_sized(w, (struct kbr_str) { (char *)one.buf, one.len });
	}
	kbr_wire_writer_free(&one);
	step->element = outer;
}

/* Returns the offset after the batch, which covers batch.spare offsets more than it has records. */
static u64 put_batch(struct kbr_wire_writer *w, bool transactional, u64 base)
{
	unsigned int codec = ask_choice("batch.codec", "none gzip snappy lz4 zstd");
	s64 count = ask_count("batch.records", "2", 0, 20000), time = ask_number("batch.time", "$now");
	s64 producer = ask_number("batch.producer_id", "$producer_id");
	s64 epoch = ask_number("batch.producer_epoch", "$producer_epoch");
	s64 flip = ask_number("batch.flip_byte", "-1"), sequence;
	u64 span = (u64)count + ask_number("batch.spare", "0");
	struct kbr_wire_writer records;
	struct kbr_scratch work = {};
	size_t start = w->len;
	char name[64];
	ssize_t len;
	u8 *packed;

	/* Each partition has its own sequence numbers, which restart at 0 in each producer epoch. */
	sprintf(name, "sequence.%lld.%d.%u", producer % 100000, (s16)epoch, step->element % 4);
	remember_number(step->slot, "sequence", producer < 0 ? -1 : recall_number(step->slot, name));
	sequence = ask_number("batch.sequence", "$sequence");
	remember_number(step->slot, name, (u64)sequence + count);

	kbr_wire_writer_init(&records, BYTES_MAX, false);
	put_records(&records, count);
	packed = codec && records.len ? scratch(kbr_pack_bound(codec, records.len)) : records.buf;
	len = codec && records.len ? kbr_pack(codec, records.buf, records.len, packed, &work) : (ssize_t)records.len;
	kbr_put_s64(w, base);
	kbr_put_s32(w, 49 + len);
	kbr_put_s32(w, -1);
	kbr_put_s8(w, ask_number("batch.magic", "2"));
	kbr_put_s32(w, 0);
	kbr_put_s16(w, (codec | transactional << 4) ^ ask_number("batch.attributes", "0"));
	kbr_put_s32(w, span - 1);
	kbr_put_s64(w, time);
	kbr_put_s64(w, (u64)time + ask_number("record.time_delta", "0"));
	kbr_put_s64(w, producer);
	kbr_put_s16(w, epoch);
	kbr_put_s32(w, sequence);
	kbr_put_s32(w, count);
	if (len > 0)
		kbr_put_raw(w, packed, len);
	if (!w->err) {
		/* The checksum is right in spite of the damage, unless that is in it. */
		if (flip >= 0)
			w->buf[start + flip % (w->len - start)] ^= ask_number("batch.flip_bits", "1");
		if (flip < CRC_AT || flip >= CRC_FROM)
			kbr_wire_writer_patch_s32(w, start + CRC_AT,
						  kbr_crc32c(0, w->buf + start + CRC_FROM, w->len - start - CRC_FROM));
	}
	kbr_scratch_release(&work);
	kbr_wire_writer_free(&records);
	return base + span;
}

static struct kbr_str keep(struct kbr_wire_writer *w)
{
	struct kbr_str kept = { scratch(w->len), w->len };

	if (w->len)
		memcpy((char *)kept.at, w->buf, w->len);
	kbr_wire_writer_free(w);
	return kept;
}

/* batch.base_offset counts from @end, which is that of the log for the writer of a mirror, and 0 for all others. */
struct kbr_str build_batches(bool transactional, u64 end)
{
	u64 base = end + ask_number("batch.base_offset", "0");
	struct kbr_wire_writer w;

	kbr_wire_writer_init(&w, BYTES_MAX, false);
	for (s64 count = ask_range("batches", "1", 0, 100); count && !w.err && !steps_exhausted(); count--)
		base = put_batch(&w, transactional, base) + ask_number("batch.gap", "0");
	return keep(&w);
}

static u32 put_plain(struct kbr_wire_writer *w, struct kbr_str text)
{
	if (text.len > 0)
		kbr_put_raw(w, text.at, text.len);
	return text.len > 0 ? text.len : 0;
}

struct kbr_str build_record(void)
{
	struct kbr_str key = ask_str("record.key", "k%"), value = ask_str("record.value", "v%");
	struct kbroker_record record = {
		.flags = (key.len < 0 ? KBROKER_RECORD_NULL_KEY : 0) | (value.len < 0 ? KBROKER_RECORD_NULL_VALUE : 0),
		.partition = ask_number("record.partition", "-1"),
		.headers_count = ask_range("record.headers", "0", 0, 200),
		.timestamp = ask_number("record.time", "-1"),
	};
	s64 flip = ask_number("record.flip_byte", "-1");
	struct kbr_wire_writer w;

	kbr_wire_writer_init(&w, 4 * BYTES_MAX, false);
	kbr_put_raw(&w, &record, sizeof(record));
	record.key_len = put_plain(&w, key);
	record.value_len = put_plain(&w, value);
	for (u32 i = 0; i < record.headers_count && !w.err && !steps_exhausted(); i++) {
		key = ask_str("record.header", "h");
		value = ask_str("record.header_value", "w");
		kbr_put_raw(&w, &(struct kbroker_header) { key.len, value.len }, sizeof(struct kbroker_header));
		record.headers_len += sizeof(struct kbroker_header) + put_plain(&w, key);
		record.headers_len += put_plain(&w, value);
	}
	record.size = w.len;
	memcpy(w.buf, &record, sizeof(record));
	if (flip >= 0)
		w.buf[flip % w.len] ^= ask_number("record.flip_bits", "1");
	return keep(&w);
}
