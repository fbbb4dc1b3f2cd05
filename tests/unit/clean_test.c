// SPDX-License-Identifier: GPL-2.0-only
/* Compaction of batches: its rules one by one, and random logs against a model. */
#include <errno.h>
#include <linux/limits.h>
#include <stdlib.h>
#include <string.h>

#include "base/limits.h"
#include "codec/batch.h"
#include "codec/clean.h"
#include "codec/compress/unpack.h"
#include "codec/record.h"
#include "codec/varint.h"
#include "tap.h"
#include "unit.h"

#define COUNT(a)	(sizeof(a) / sizeof((a)[0]))

#define NOW		1800000000000
#define RETENTION	86400000
#define TIME		1700000000000
#define KEYS		8

/* For each key, a letter, the last offset that a pass found */
struct keys {
	s64 last[KEYS];
};

static int keys_put(void *context, const u8 *key, u32 len, s64 offset)
{
	struct keys *keys = context;

	if (!expect_eq(len, 1) || !expect(key[0] >= 'a' && key[0] < 'a' + KEYS))
		return -EINVAL;
	keys->last[key[0] - 'a'] = offset;
	return 0;
}

static bool keys_newest(void *context, const u8 *key, u32 len, s64 offset)
{
	struct keys *keys = context;

	expect_eq(len, 1);
	return offset >= keys->last[key[0] - 'a'];
}

static struct kbr_clean_rules rules_for(struct keys *keys)
{
	return (struct kbr_clean_rules){
		.newest = keys_newest, .context = keys, .mapped_end = S64_MAX, .now = NOW,
		.delete_retention = RETENTION, .tombstones_below = S64_MAX,
	};
}

/*
 * A batch at @offset with a record for each letter of @text, 100 ms apart: "a" is a value
 * of key a, "A" its tombstone, "-" a record without key. malloc()ed exactly.
 */
static u8 *some_batch(const char *text, s64 offset, struct kbr_batch *batch)
{
	struct kbr_batch_builder bld;
	u8 buf[2048], key, *out;
	size_t i;

	kbr_batch_builder_init(&bld, buf, sizeof(buf));
	for (i = 0; text[i]; i++) {
		struct kbr_record rec = { .timestamp = TIME + 100 * i, .headers = (const u8 *)"\x02h\x01",
					  .headers_count = i % 2, .headers_len = 3 * (i % 2) };

		key = text[i] | 0x20;
		if (text[i] != '-') {
			rec.key = &key;
			rec.key_len = 1;
		}
		if (text[i] == '-' || text[i] == key) {
			rec.value = (const u8 *)"value";
			rec.value_len = 5;
		}
		expect_eq(kbr_batch_builder_add(&bld, &rec), 0);
	}
	kbr_batch_builder_close(&bld, batch);
	batch->base_offset = offset;
	batch->leader_epoch = 7;
	batch->producer_id = 4711;
	batch->producer_epoch = 3;
	batch->base_sequence = 1000;
	out = unit_exact(buf, batch->size);
	kbr_batch_encode_header(batch, out);
	kbr_batch_seal(out, batch->size);
	kbr_batch_decode(batch, out, batch->size);
	return out;
}

/* The letters of the records that a batch has, as some_batch() takes them */
static const char *letters(const struct kbr_batch *batch, const u8 *buf)
{
	static char text[KEYS * 8 + 1];
	struct kbr_unpacked unpacked;
	struct kbr_record_iter it;
	struct kbr_record rec;
	size_t n = 0;

	expect_eq(kbr_batch_check_crc(buf, batch->size), 0);
	if (!expect_eq(kbr_unpack(batch, buf, KBR_UNPACKED_BYTES_MAX, &unpacked), 0))
		return "damaged";
	kbr_record_iter_init(&it, batch, unpacked.data, unpacked.len);
	while (kbr_record_next(&it, &rec) == 1 && n < COUNT(text) - 1) {
		text[n] = rec.key ? rec.key[0] : '-';
		if (rec.key && !rec.value)
			text[n] &= ~0x20;
		n++;
	}
	expect_eq(it.left, 0);
	text[n] = 0;
	kbr_unpacked_release(&unpacked);
	return text;
}

static void expect_letters(const struct kbr_clean_buffer *buffer, const char *want)
{
	const char *got = letters(&buffer->batch, buffer->data);

	if (strcmp(got, want))
		tap_fail(__FILE__, __LINE__, "the records are \"%s\", not \"%s\"", got, want);
}

/* What compaction never changes */
static void expect_same_place(const struct kbr_batch *got, const struct kbr_batch *want)
{
	expect_eq(got->base_offset, want->base_offset);
	expect_eq(got->last_offset_delta, want->last_offset_delta);
	expect_eq(got->leader_epoch, want->leader_epoch);
	expect_eq(got->producer_id, want->producer_id);
	expect_eq(got->producer_epoch, want->producer_epoch);
	expect_eq(got->base_sequence, want->base_sequence);
}

static void test_superseded(void)
{
	struct keys keys = { .last = { 100, 105, 101, 102 } };
	struct kbr_clean_rules rules = rules_for(&keys);
	struct kbr_clean_buffer buffer = { 0 };
	enum kbr_clean_result result;
	struct kbr_batch batch;
	u8 *buf;

	/* the first record goes: the next one's time is the base; the last offset stays */
	buf = some_batch("abcdaa", 99, &batch);
	expect_eq(kbr_clean_batch(&rules, &batch, buf, 0, &buffer, &result), 0);
	expect_eq(result, KBR_CLEAN_REWRITTEN);
	expect_letters(&buffer, "cdaa");
	expect_same_place(&buffer.batch, &batch);
	expect_eq(buffer.batch.records_count, 4);
	expect_eq(buffer.batch.base_timestamp, TIME + 200);
	expect_eq(buffer.batch.max_timestamp, TIME + 500);
	free(buf);

	/* the last goes, and with it the largest time */
	buf = some_batch("aab", 100, &batch);
	expect_eq(kbr_clean_batch(&rules, &batch, buf, 0, &buffer, &result), 0);
	expect_eq(result, KBR_CLEAN_REWRITTEN);
	expect_letters(&buffer, "aa");
	expect_same_place(&buffer.batch, &batch);
	expect_eq(buffer.batch.base_timestamp, TIME);
	expect_eq(buffer.batch.max_timestamp, TIME + 100);
	free(buf);

	/* all newest, or beyond what was looked for */
	buf = some_batch("aab", 103, &batch);
	expect_eq(kbr_clean_batch(&rules, &batch, buf, 0, &buffer, &result), 0);
	expect_eq(result, KBR_CLEAN_SAME);
	free(buf);
	rules.mapped_end = 101;
	buf = some_batch("b-B", 100, &batch);
	expect_eq(kbr_clean_batch(&rules, &batch, buf, 0, &buffer, &result), 0);
	expect_eq(result, KBR_CLEAN_REWRITTEN);
	expect_letters(&buffer, "-B");
	expect(!(buffer.batch.attributes & KBR_BATCH_DELETE_HORIZON));
	free(buf);
	buf = some_batch("-b", 101, &batch);
	expect_eq(kbr_clean_batch(&rules, &batch, buf, 0, &buffer, &result), 0);
	expect_eq(result, KBR_CLEAN_SAME);
	free(buf);
	kbr_clean_buffer_release(&buffer);
}

static void test_emptied(void)
{
	struct keys keys = { .last = { 200, 200 } };
	struct kbr_clean_rules rules = rules_for(&keys);
	struct kbr_clean_buffer buffer = { 0 }, again = { 0 };
	enum kbr_clean_result result;
	struct kbr_batch batch;
	u8 *buf = some_batch("a-b", 100, &batch);

	/* nothing supersedes a record without a key */
	expect_eq(kbr_clean_batch(&rules, &batch, buf, 0, &buffer, &result), 0);
	if (expect_eq(result, KBR_CLEAN_REWRITTEN))
		expect_letters(&buffer, "-");
	free(buf);

	buf = some_batch("aab", 100, &batch);
	expect_eq(kbr_clean_batch(&rules, &batch, buf, 0, &buffer, &result), 0);
	expect_eq(result, KBR_CLEAN_GONE);
	expect_eq(kbr_clean_batch(&rules, &batch, buf, KBR_CLEAN_MUST_STAY, &buffer, &result), 0);
	expect_eq(result, KBR_CLEAN_EMPTIED);
	expect_eq(buffer.batch.size, KBR_BATCH_HEADER_LEN);
	expect_eq(buffer.batch.records_count, 0);
	expect_eq(buffer.batch.base_timestamp, -1);
	expect_eq(buffer.batch.max_timestamp, batch.max_timestamp);
	expect_same_place(&buffer.batch, &batch);

	/* the next pass leaves it as it is, or lets it go */
	expect_eq(kbr_clean_batch(&rules, &buffer.batch, buffer.data, KBR_CLEAN_MUST_STAY, &again,
				  &result), 0);
	expect_eq(result, KBR_CLEAN_SAME);
	expect_eq(kbr_clean_batch(&rules, &buffer.batch, buffer.data, 0, &again, &result), 0);
	expect_eq(result, KBR_CLEAN_GONE);
	free(buf);
	kbr_clean_buffer_release(&buffer);
	kbr_clean_buffer_release(&again);
}

/* A tombstone gets a delete horizon, waits for it, and goes */
static void test_tombstones(void)
{
	struct keys keys = { .last = { 100, 101, 102 } };
	struct kbr_clean_rules rules = rules_for(&keys);
	struct kbr_clean_buffer first = { 0 }, second = { 0 };
	enum kbr_clean_result result;
	struct kbr_batch batch;
	u8 *buf = some_batch("aBc", 100, &batch);

	expect_eq(kbr_clean_batch(&rules, &batch, buf, 0, &first, &result), 0);
	expect_eq(result, KBR_CLEAN_REWRITTEN);
	expect_letters(&first, "aBc");
	expect_same_place(&first.batch, &batch);
	expect_eq(first.batch.attributes, KBR_BATCH_DELETE_HORIZON);
	expect_eq(first.batch.base_timestamp, NOW + RETENTION);
	expect_eq(first.batch.max_timestamp, TIME + 200);

	/* the horizon stays as it is, even if other records go */
	rules.now = NOW + RETENTION - 1;
	expect_eq(kbr_clean_batch(&rules, &first.batch, first.data, 0, &second, &result), 0);
	expect_eq(result, KBR_CLEAN_SAME);
	keys.last[0] = 200;
	expect_eq(kbr_clean_batch(&rules, &first.batch, first.data, 0, &second, &result), 0);
	expect_eq(result, KBR_CLEAN_REWRITTEN);
	expect_letters(&second, "Bc");
	expect_eq(second.batch.attributes, KBR_BATCH_DELETE_HORIZON);
	expect_eq(second.batch.base_timestamp, NOW + RETENTION);
	keys.last[0] = 100;

	/* then the tombstone goes, unless a replica may not know of it */
	rules.now = NOW + RETENTION;
	rules.tombstones_below = 101;
	expect_eq(kbr_clean_batch(&rules, &first.batch, first.data, 0, &second, &result), 0);
	expect_eq(result, KBR_CLEAN_SAME);
	rules.tombstones_below = 102;
	expect_eq(kbr_clean_batch(&rules, &first.batch, first.data, 0, &second, &result), 0);
	expect_eq(result, KBR_CLEAN_REWRITTEN);
	expect_letters(&second, "ac");
	expect_same_place(&second.batch, &batch);
	free(buf);
	kbr_clean_buffer_release(&first);
	kbr_clean_buffer_release(&second);
}

/* A horizon beyond all time, for those who keep tombstones for ever */
static void test_no_end(void)
{
	struct keys keys = { .last = { 0 } };
	struct kbr_clean_rules rules = rules_for(&keys);
	struct kbr_clean_buffer buffer = { 0 };
	enum kbr_clean_result result;
	struct kbr_batch batch;
	u8 *buf = some_batch("aA", 100, &batch);

	rules.delete_retention = S64_MAX;
	expect_eq(kbr_clean_batch(&rules, &batch, buf, 0, &buffer, &result), 0);
	expect_eq(result, KBR_CLEAN_REWRITTEN);
	expect_letters(&buffer, "aA");
	expect_eq(buffer.batch.base_timestamp, S64_MAX);
	expect_eq(buffer.batch.max_timestamp, TIME + 100);
	free(buf);
	kbr_clean_buffer_release(&buffer);
}

/* Markers stay, and those that nobody needs go as tombstones do */
static void test_markers(void)
{
	struct keys keys = { .last = { 200 } };
	struct kbr_clean_rules rules = rules_for(&keys);
	struct kbr_clean_buffer first = { 0 }, second = { 0 };
	enum kbr_clean_result result;
	struct kbr_batch batch;
	u8 *buf = some_batch("a", 100, &batch);

	batch.attributes |= KBR_BATCH_CONTROL | KBR_BATCH_TRANSACTIONAL;
	kbr_batch_encode_header(&batch, buf);
	kbr_batch_seal(buf, batch.size);
	expect_eq(kbr_clean_batch(&rules, &batch, buf, 0, &first, &result), 0);
	expect_eq(result, KBR_CLEAN_SAME);
	expect_eq(kbr_clean_batch(&rules, &batch, buf, KBR_CLEAN_UNNEEDED, &first, &result), 0);
	expect_eq(result, KBR_CLEAN_REWRITTEN);
	expect_letters(&first, "a");
	expect_eq(first.batch.base_timestamp, NOW + RETENTION);
	expect_eq(first.batch.attributes,
		  KBR_BATCH_CONTROL | KBR_BATCH_TRANSACTIONAL | KBR_BATCH_DELETE_HORIZON);

	expect_eq(kbr_clean_batch(&rules, &first.batch, first.data, KBR_CLEAN_UNNEEDED, &second,
				  &result), 0);
	expect_eq(result, KBR_CLEAN_SAME);
	rules.now = NOW + RETENTION;
	expect_eq(kbr_clean_batch(&rules, &first.batch, first.data, 0, &second, &result), 0);
	expect_eq(result, KBR_CLEAN_SAME);
	rules.tombstones_below = 100;
	expect_eq(kbr_clean_batch(&rules, &first.batch, first.data, KBR_CLEAN_UNNEEDED, &second,
				  &result), 0);
	expect_eq(result, KBR_CLEAN_SAME);
	rules.tombstones_below = 101;
	expect_eq(kbr_clean_batch(&rules, &first.batch, first.data, KBR_CLEAN_UNNEEDED, &second,
				  &result), 0);
	expect_eq(result, KBR_CLEAN_GONE);
	expect_eq(kbr_clean_batch(&rules, &first.batch, first.data,
				  KBR_CLEAN_UNNEEDED | KBR_CLEAN_MUST_STAY, &second, &result), 0);
	expect_eq(result, KBR_CLEAN_EMPTIED);
	expect_eq(second.batch.attributes, KBR_BATCH_CONTROL | KBR_BATCH_TRANSACTIONAL);
	free(buf);

	/* data of an aborted transaction goes at once, whatever its keys */
	keys.last[0] = 0;
	buf = some_batch("aA", 100, &batch);
	expect_eq(kbr_clean_batch(&rules, &batch, buf, KBR_CLEAN_UNNEEDED, &second, &result), 0);
	expect_eq(result, KBR_CLEAN_GONE);
	free(buf);
	kbr_clean_buffer_release(&first);
	kbr_clean_buffer_release(&second);
}

/* The time of an append is that of every record, whatever the producer's deltas are */
static void test_append_time(void)
{
	struct keys keys = { .last = { 101, 0 } };
	struct kbr_clean_rules rules = rules_for(&keys);
	struct kbr_clean_buffer buffer = { 0 };
	enum kbr_clean_result result;
	struct kbr_record_iter it;
	struct kbr_record rec;
	struct kbr_batch batch;
	u8 *buf = some_batch("aaB", 100, &batch);

	kbr_batch_set_append_time(buf, batch.size, TIME + 5000);
	kbr_batch_decode(&batch, buf, batch.size);
	expect_eq(kbr_clean_batch(&rules, &batch, buf, 0, &buffer, &result), 0);
	expect_letters(&buffer, "aB");
	expect_eq(buffer.batch.attributes, KBR_BATCH_APPEND_TIME | KBR_BATCH_DELETE_HORIZON);
	expect_eq(buffer.batch.max_timestamp, TIME + 5000);
	/* a batch that reaches beyond the mapped end gets no horizon */
	rules.mapped_end = 102;
	expect_eq(kbr_clean_batch(&rules, &batch, buf, 0, &buffer, &result), 0);
	expect_letters(&buffer, "aB");
	expect_eq(buffer.batch.base_timestamp, TIME + 5000);
	expect_eq(buffer.batch.max_timestamp, TIME + 5000);
	/* a reader that only adds deltas finds the same time */
	buffer.batch.attributes = 0;
	kbr_record_iter_init(&it, &buffer.batch, buffer.data + KBR_BATCH_HEADER_LEN,
			     buffer.batch.size - KBR_BATCH_HEADER_LEN);
	while (kbr_record_next(&it, &rec) == 1)
		expect_eq(rec.timestamp, TIME + 5000);
	free(buf);
	kbr_clean_buffer_release(&buffer);
}

static void test_damage(void)
{
	struct keys keys = { .last = { 0 } };
	struct kbr_clean_rules rules = rules_for(&keys);
	struct kbr_clean_buffer buffer = { 0 };
	enum kbr_clean_result result;
	struct kbr_batch batch;
	u8 *buf = some_batch("aAa", 100, &batch);

	buf[batch.size - 1] ^= 1;
	expect_eq(kbr_clean_batch(&rules, &batch, buf, 0, &buffer, &result), -EBADMSG);
	expect_eq(kbr_clean_keys(&batch, buf, keys_put, &keys, &buffer.expanded), -EBADMSG);
	expect_eq(keys.last[0], 0);
	buf[batch.size - 1] ^= 1;
	expect_eq(kbr_clean_keys(&batch, buf, keys_put, &keys, &buffer.expanded), 0);
	expect_eq(keys.last[0], 102);

	/* a count that the records do not have, below a right checksum */
	batch.last_offset_delta = S32_MAX - 1;
	batch.records_count = S32_MAX;
	kbr_batch_encode_header(&batch, buf);
	kbr_batch_seal(buf, batch.size);
	expect_eq(kbr_clean_batch(&rules, &batch, buf, 0, &buffer, &result), -EBADMSG);
	expect_eq(kbr_clean_keys(&batch, buf, keys_put, &keys, &buffer.expanded), -EBADMSG);
	batch.attributes = 5;
	kbr_batch_encode_header(&batch, buf);
	kbr_batch_seal(buf, batch.size);
	expect_eq(kbr_clean_batch(&rules, &batch, buf, 0, &buffer, &result), -EOPNOTSUPP);
	free(buf);
	kbr_clean_buffer_release(&buffer);
}

/*
 * Random logs. Each record is known by its offset; the model tells which are left after
 * each pass, and the batches must have exactly these.
 */
#define BATCHES	24
#define PER_BATCH 8

struct model_record {
	struct kbr_record rec;
	u8 key;
	u8 bytes[300];
	bool left;
};

struct model_batch {
	u8 *buf;		/* NULL: gone */
	struct kbr_batch header;
	s64 horizon;		/* S64_MIN: none */
	s32 first;		/* index of its first record, which is its offset */
	s32 count;
};

struct model {
	struct model_record records[BATCHES * PER_BATCH];
	struct model_batch batches[BATCHES];
	struct keys keys;
	s64 mapped_end;
};

static int model_put(void *context, const u8 *key, u32 len, s64 offset)
{
	struct model *m = context;

	return offset < m->mapped_end ? keys_put(&m->keys, key, len, offset) : 0;
}

static void model_fill(struct model *m, struct model_batch *b, s32 first)
{
	enum unit_form form = tap_random_below(UNIT_FORMS + 3);
	struct kbr_batch_builder bld;
	u8 plain[PER_BATCH * 400], *packed = plain + KBR_BATCH_HEADER_LEN;
	size_t len, packed_len;
	s32 i;

	b->first = first;
	b->count = 1 + tap_random_below(PER_BATCH);
	b->horizon = S64_MIN;
	kbr_batch_builder_init(&bld, plain, sizeof(plain));
	for (i = 0; i < b->count; i++) {
		struct model_record *r = &m->records[first + i];
		size_t at;

		for (at = 0; at < sizeof(r->bytes); at++)
			r->bytes[at] = tap_random_below(4) ? "value "[at % 6] : (u8)tap_random();
		r->key = 'a' + tap_random_below(KEYS);
		r->left = true;
		r->rec = (struct kbr_record){ .timestamp = TIME + tap_random_below(100000), .key = &r->key,
					      .key_len = 1 };
		if (tap_random_below(4)) {
			r->rec.value = r->bytes;
			r->rec.value_len = tap_random_below(sizeof(r->bytes));
		}
		if (!tap_random_below(4)) {
			r->rec.headers = (const u8 *)"\x02h\x01\x04hh\x02v";
			r->rec.headers_count = 2;
			r->rec.headers_len = 8;
		}
		expect_eq(kbr_batch_builder_add(&bld, &r->rec), 0);
	}
	kbr_batch_builder_close(&bld, &b->header);

	len = b->header.size - KBR_BATCH_HEADER_LEN;
	packed_len = len;
	if (form < UNIT_FORMS) {
		packed = unit_pack(form, packed, len, &packed_len);
		b->header.attributes = unit_form_codec(form);
	}
	b->header.size = KBR_BATCH_HEADER_LEN + packed_len;
	b->header.base_offset = first;
	b->header.producer_id = tap_random_below(3) - 1;
	b->header.base_sequence = first;
	b->buf = malloc(b->header.size);
	memcpy(b->buf + KBR_BATCH_HEADER_LEN, packed, packed_len);
	kbr_batch_encode_header(&b->header, b->buf);
	kbr_batch_seal(b->buf, b->header.size);
	if (form < UNIT_FORMS)
		free(packed);
}

/* What compaction has to leave of a batch: whether records were dropped, and the new horizon */
static s32 model_clean(struct model *m, struct model_batch *b, const struct kbr_clean_rules *rules)
{
	const bool expired = b->horizon != S64_MIN && rules->now >= b->horizon;
	bool tombstones = false;
	s32 left = 0, i;

	for (i = b->first; i < b->first + b->count; i++) {
		struct model_record *r = &m->records[i];

		if (i < rules->mapped_end &&
		    (i < m->keys.last[r->key - 'a'] ||
		     (!r->rec.value && expired && i < rules->tombstones_below)))
			r->left = false;
		left += r->left;
		tombstones |= r->left && !r->rec.value;
	}
	if (tombstones && b->horizon == S64_MIN && b->first + b->count <= rules->mapped_end)
		b->horizon = rules->now + rules->delete_retention;
	return left;
}

static void model_check(const struct model *m, const struct model_batch *b)
{
	struct kbr_unpacked unpacked;
	s64 max_timestamp = S64_MIN;
	struct kbr_record_iter it;
	struct kbr_record rec;
	s32 i;

	expect_eq(kbr_batch_check_crc(b->buf, b->header.size), 0);
	if (!expect_eq(kbr_unpack(&b->header, b->buf, KBR_UNPACKED_BYTES_MAX, &unpacked), 0))
		return;
	kbr_record_iter_init(&it, &b->header, unpacked.data, unpacked.len);
	for (i = b->first; i < b->first + b->count; i++) {
		const struct model_record *r = &m->records[i];

		if (!r->left)
			continue;
		if (!expect_eq(kbr_record_next(&it, &rec), 1))
			break;
		expect_eq(rec.offset, i);
		expect_eq(rec.timestamp, r->rec.timestamp);
		expect_bytes(rec.key, rec.key_len, &r->key, 1);
		expect_eq(!rec.value, !r->rec.value);
		expect_bytes(rec.value, rec.value_len, r->rec.value, r->rec.value_len);
		expect_bytes(rec.headers, rec.headers_len, r->rec.headers, r->rec.headers_len);
		if (rec.timestamp > max_timestamp)
			max_timestamp = rec.timestamp;
	}
	expect_eq(kbr_record_next(&it, &rec), 0);
	if (b->header.records_count) {
		expect_eq(b->header.max_timestamp, max_timestamp);
		expect_eq(!!(b->header.attributes & KBR_BATCH_DELETE_HORIZON), b->horizon != S64_MIN);
		if (b->horizon != S64_MIN)
			expect_eq(b->header.base_timestamp, b->horizon);
	}
	kbr_unpacked_release(&unpacked);
}

static void model_pass(struct model *m, const struct kbr_clean_rules *rules,
		       struct kbr_clean_buffer *buffer)
{
	enum kbr_clean_result result;
	struct model_batch *b;

	memset(&m->keys, 0, sizeof(m->keys));
	for (b = m->batches; b < m->batches + BATCHES; b++)
		if (b->buf)
			expect_eq(kbr_clean_keys(&b->header, b->buf, model_put, m, &buffer->expanded), 0);
	for (b = m->batches; b < m->batches + BATCHES; b++) {
		const struct kbr_batch old = b->header;
		const bool must_stay = tap_random_below(2);
		s32 left;

		if (!b->buf)
			continue;
		left = model_clean(m, b, rules);
		if (!expect_eq(kbr_clean_batch(rules, &old, b->buf, must_stay ? KBR_CLEAN_MUST_STAY : 0,
					       buffer, &result), 0))
			continue;
		/* what is already empty stays as it is above the mapped end */
		expect_eq(result == KBR_CLEAN_GONE,
			  !left && !must_stay && b->first < rules->mapped_end);
		if (result == KBR_CLEAN_GONE) {
			free(b->buf);
			b->buf = NULL;
			continue;
		}
		if (result != KBR_CLEAN_SAME) {
			free(b->buf);
			b->buf = unit_exact(buffer->data, buffer->batch.size);
			b->header = buffer->batch;
			expect_eq(result == KBR_CLEAN_EMPTIED, !left);
		}
		expect_eq(b->header.records_count, left);
		expect_same_place(&b->header, &old);
		if (left)
			expect_eq(kbr_batch_codec(&b->header), kbr_batch_codec(&old));
		model_check(m, b);
	}
}

static void test_model(void)
{
	struct model *m = malloc(sizeof(*m));
	struct kbr_clean_buffer buffer = { 0 };
	s64 now, last;
	s32 end;
	int round, pass, i;

	for (round = 0; round < 150; round++) {
		struct kbr_clean_rules rules = rules_for(&m->keys);

		for (i = 0, end = 0; i < BATCHES; i++) {
			model_fill(m, &m->batches[i], end);
			end += m->batches[i].count;
		}
		now = NOW;
		m->mapped_end = 0;
		for (pass = 0; pass < 6; pass++) {
			tap_context("round %d, pass %d", round, pass);
			m->mapped_end += tap_random_below(end - m->mapped_end + 1);
			now += tap_random_below(RETENTION);
			rules.now = now;
			rules.mapped_end = m->mapped_end;
			rules.tombstones_below = tap_random_below(2) ? S64_MAX : (s64)tap_random_below(end);
			model_pass(m, &rules, &buffer);
		}

		/* a last pass over all: each key has its last value, and no other */
		m->mapped_end = S64_MAX;
		rules.mapped_end = S64_MAX;
		rules.tombstones_below = S64_MAX;
		rules.now = now + RETENTION;
		model_pass(m, &rules, &buffer);
		rules.now += RETENTION;
		model_pass(m, &rules, &buffer);
		for (i = 0; i < KEYS; i++) {
			s32 at, left = 0;

			for (at = 0, last = -1; at < end; at++) {
				if (m->records[at].key != 'a' + i)
					continue;
				last = at;
				left += m->records[at].left;
			}
			tap_context("round %d, key %c", round, 'a' + i);
			expect_eq(left, last >= 0 && m->records[last].rec.value);
			if (left)
				expect(m->records[last].left);
		}
		for (i = 0; i < BATCHES; i++)
			free(m->batches[i].buf);
	}
	kbr_clean_buffer_release(&buffer);
	free(m);
}

/* A batch that would become too large with a delete horizon keeps its tombstones without one */
static void test_growth(void)
{
	/* key "a", no value, no headers */
	static const u8 tombstone[] = { 1 << 1, 'a', 1, 0 };
	const u32 count = 4000000;
	struct keys keys = { .last = { 200 } };
	struct kbr_clean_rules rules = rules_for(&keys);
	struct kbr_clean_buffer buffer = { 0 };
	u8 *records = malloc(count * 11), *p = records, *packed, *buf;
	enum kbr_clean_result result;
	size_t packed_len, size;
	struct kbr_batch batch;
	u32 i;

	/* their offset deltas take up to four bytes each: 32 MB in all, which a horizon makes 60 */
	for (i = 0; i < count && p - records <= KBR_UNPACKED_BYTES_MAX - 12; i++) {
		u8 *start = p++;

		*p++ = 0;
		*p++ = 0;
		p = kbr_varint_encode(p, (s32)i);
		memcpy(p, tombstone, sizeof(tombstone));
		p += sizeof(tombstone);
		*start = (u8)((p - start - 1) << 1);
	}
	packed = unit_pack(UNIT_ZSTD, records, p - records, &packed_len);
	buf = unit_batch(KBR_CODEC_ZSTD, i, packed, packed_len, &size);
	expect_eq(kbr_batch_decode(&batch, buf, size), 0);
	keys.last[0] = 0;
	expect_eq(kbr_clean_batch(&rules, &batch, buf, 0, &buffer, &result), 0);
	expect_eq(result, KBR_CLEAN_SAME);

	/* those that are superseded go all the same; what is left has room for a horizon */
	keys.last[0] = i / 2;
	expect_eq(kbr_clean_batch(&rules, &batch, buf, 0, &buffer, &result), 0);
	expect_eq(result, KBR_CLEAN_REWRITTEN);
	expect_eq(buffer.batch.records_count, i - i / 2);
	expect_eq(kbr_batch_codec(&buffer.batch), KBR_CODEC_ZSTD);
	keys.last[0] = 1;
	expect_eq(kbr_clean_batch(&rules, &batch, buf, 0, &buffer, &result), 0);
	expect_eq(result, KBR_CLEAN_REWRITTEN);
	expect_eq(buffer.batch.records_count, i - 1);
	expect(!(buffer.batch.attributes & KBR_BATCH_DELETE_HORIZON));
	kbr_clean_buffer_release(&buffer);
	free(buf);
	free(packed);
	free(records);
}

const struct tap_case clean_cases[] = {
	{ "clean: superseded records go", test_superseded },
	{ "clean: a batch may have to stay without records", test_emptied },
	{ "clean: tombstones wait for their delete horizon", test_tombstones },
	{ "clean: tombstones that stay for ever", test_no_end },
	{ "clean: transactions", test_markers },
	{ "clean: LogAppendTime", test_append_time },
	{ "clean: damage is found before anything is written", test_damage },
	{ "clean: a delete horizon that does not fit", test_growth },
	{ "clean: random logs keep the last value of each key", test_model },
	{ NULL, NULL }
};
