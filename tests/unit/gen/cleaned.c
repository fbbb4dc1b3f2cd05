// SPDX-License-Identifier: GPL-2.0-only
/*
 * Writes random batches, rules, and what compaction makes of the batches, for
 * tests/compat/kafka/Filter.java, which compares it with Kafka's own result. Arguments: number of
 * batches, seed.
 */
#include <errno.h>
#include <linux/limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <asm/byteorder.h>

#include "codec/clean.h"
#include "codec/record.h"
#include "../unit.h"

#define KEYS		8
#define RETENTION	86400000
#define TIME		1700000000000

static u64 state;

static u64 below(u64 limit)
{
	state = state * 6364136223846793005ull + 1442695040888963407ull;
	return (state >> 33) % limit;
}

static bool newest(void *context, const u8 *key, u32 len, s64 offset)
{
	const s64 *last = context;

	(void)len;
	return offset >= last[key[0] - 'a'];
}

/* The records behind room for a header */
static size_t fill(u8 *buf, size_t size, struct kbr_batch *b)
{
	static const u8 value[200] = "some value that repeats, some value that repeats";
	struct kbr_batch_builder bld;
	s32 i, count = 1 + below(12);
	s64 time = below(8) ? TIME : -1;
	u8 key[] = { 'a', 'b', 'c' };

	kbr_batch_builder_init(&bld, buf, size);
	for (i = 0; i < count; i++) {
		struct kbr_record rec = { .timestamp = time };

		if (time > 0)
			rec.timestamp += below(below(2) ? 50 : 5000000);
		key[0] = 'a' + below(KEYS);
		/* Kafka drops records without a key, and kbroker keeps them. */
		rec.key = key;
		rec.key_len = 1 + below(3);
		if (below(4)) {
			rec.value = value;
			rec.value_len = below(sizeof(value));
		}
		if (!below(4)) {
			rec.headers = (const u8 *)"\x02h\x01\x04hh\x02v";
			rec.headers_count = 2;
			rec.headers_len = 8;
		}
		kbr_batch_builder_add(&bld, &rec);
	}
	return kbr_batch_builder_close(&bld, b) - KBR_BATCH_HEADER_LEN;
}

static u8 *some_batch(struct kbr_batch *b)
{
	static const u16 attributes[] = { 0, 0, KBR_BATCH_APPEND_TIME, KBR_BATCH_TRANSACTIONAL,
					  KBR_BATCH_TRANSACTIONAL | KBR_BATCH_CONTROL };
	u16 kind = attributes[below(5)];
	u8 plain[8192], *packed, *buf;
	size_t len, size;
	int form = below(2 * UNIT_FORMS);

	len = fill(plain, sizeof(plain), b);
	packed = plain + KBR_BATCH_HEADER_LEN;
	if (form < UNIT_FORMS && !(kind & KBR_BATCH_CONTROL)) {
		packed = unit_pack(form, packed, len, &len);
		kind |= unit_form_codec(form);
	}
	b->size = KBR_BATCH_HEADER_LEN + len;
	b->attributes = kind;
	b->base_offset = 1000;
	b->leader_epoch = below(5);
	if (kind & KBR_BATCH_APPEND_TIME)
		b->max_timestamp = TIME + 7000000;
	if (kind & KBR_BATCH_TRANSACTIONAL || below(2)) {
		b->producer_id = below(1000);
		b->producer_epoch = below(10);
		b->base_sequence = kind & KBR_BATCH_CONTROL ? -1 : (s32)below(S32_MAX);
	}
	buf = malloc(b->size);
	memcpy(buf + KBR_BATCH_HEADER_LEN, packed, len);
	kbr_batch_encode_header(b, buf);
	kbr_batch_seal(buf, b->size);
	if (packed != plain + KBR_BATCH_HEADER_LEN)
		free(packed);
	size = b->size;
	return kbr_batch_decode(b, buf, size) ? NULL : buf;
}

static void put(s64 val, unsigned int bytes)
{
	__be64 wire = cpu_to_be64((u64)val);

	fwrite((u8 *)&wire + 8 - bytes, bytes, 1, stdout);
}

static void put_bytes(const u8 *bytes, size_t len)
{
	put(len, 4);
	if (len)
		fwrite(bytes, 1, len, stdout);
}

int main(int argc, char **argv)
{
	struct kbr_clean_buffer buffer = { 0 };
	int count = argc > 1 ? atoi(argv[1]) : 0, pass, i;

	state = argc > 2 ? strtoull(argv[2], NULL, 0) : 1;
	while (count > 0) {
		s64 last[KEYS], now = 2 * TIME;
		struct kbr_batch b;
		u8 *buf = some_batch(&b);

		/* the result of a pass is what the next one finds */
		for (pass = 0; buf && pass < 4 && count-- > 0; pass++) {
			struct kbr_clean_rules rules = {
				.newest = newest, .context = last, .mapped_end = S64_MAX, .now = now,
				.delete_retention = RETENTION, .tombstones_below = S64_MAX,
			};
			unsigned int flags = (below(3) ? 0 : KBR_CLEAN_MUST_STAY) |
					     (below(5) ? 0 : KBR_CLEAN_UNNEEDED);
			enum kbr_clean_result result;
			u8 *next = NULL;

			for (i = 0; i < KEYS; i++)
				last[i] = below(2) ? 0 : 1000 + below(14);
			put(now, 8);
			put(RETENTION, 8);
			put(flags, 4);
			for (i = 0; i < KEYS; i++)
				put(last[i], 8);
			put_bytes(buf, b.size);
			if (kbr_clean_batch(&rules, &b, buf, flags, &buffer, &result)) {
				fprintf(stderr, "a batch was refused\n");
				return 1;
			}
			if (result == KBR_CLEAN_SAME) {
				next = unit_exact(buf, b.size);
			} else if (result != KBR_CLEAN_GONE) {
				next = unit_exact(buffer.data, buffer.batch.size);
				b = buffer.batch;
			}
			put_bytes(next, next ? b.size : 0);
			free(buf);
			buf = next;
			now += below(2 * RETENTION);
		}
		free(buf);
	}
	kbr_clean_buffer_release(&buffer);
	return fflush(stdout) ? 1 : 0;
}
