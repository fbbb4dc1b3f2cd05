// SPDX-License-Identifier: GPL-2.0-only
/*
 * batcher SEEDS: random records go through kb_batcher. Its batches must follow each other without a gap,
 * pass the module's rules for mirrors, and give the same records back.
 */
#include <stdlib.h>
#include <string.h>

#include "base/limits.h"
#include "codec/compress/unpack.h"
#include "codec/record.h"
#include "kbroker.h"
#include "transfer/mirror_batch.h"

#define RECORDS	300

struct kb_state kb;

static unsigned int seed;
static uint8_t bytes[5000];

#define require(condition) \
	((condition) ? (void)0 : (printf("seed %u, line %d: %s\n", seed, __LINE__, #condition), exit(1)))

static int64_t gap(void)
{
	static const int64_t gaps[] = { 1, 1000, 1001, INT32_MAX - 1LL, INT32_MAX, INT32_MAX + 1LL, 5LL << 31 };

	return random() % 8 ? 0 : gaps[random() % ARRAY_SIZE(gaps)];
}

static void make_record(struct kbr_record *rec, int64_t offset)
{
	static const int64_t times[] = { -1, 0, 1700000000000, 1700000000000, 1700000000001, INT64_MAX };
	/* "a" without a value, and "a" = "b" */
	static const uint8_t headers[] = { 2, 'a', 1, 2, 'a', 2, 'b' };

	*rec = (struct kbr_record) { .offset = offset, .timestamp = times[random() % ARRAY_SIZE(times)] };
	if (random() % 3) {
		rec->key = bytes + random() % 100;
		rec->key_len = random() % 70;
	}
	if (random() % 5) {
		rec->value = bytes + random() % 100;
		rec->value_len = random() % (random() % 10 ? 100 : 4900);
	}
	if (!(random() % 4)) {
		rec->headers = headers;
		rec->headers_len = sizeof(headers);
		rec->headers_count = 2;
	}
}

static bool same_bytes(const uint8_t *a, uint32_t a_len, const uint8_t *b, uint32_t b_len)
{
	return !a == !b && a_len == b_len && (!a_len || !memcmp(a, b, a_len));
}

/* Compare what @batcher has with the records from number @next on; returns the number after them. */
static size_t check(struct kb_batcher *batcher, int64_t *end, const struct kbr_record *recs, const bool *stamped,
		    size_t next)
{
	const struct kbr_batch_rules rules = { KBR_BATCH_BYTES_MAX, KBR_BATCH_BYTES_MAX, .mirror = true };
	struct kbr_batch_verdict verdict;
	struct kbr_unpacked unpacked;
	struct kbr_record_iter it;
	struct kbr_record got;
	const uint8_t *at;
	size_t len;

	for (at = kb_batcher_take(batcher, &len); len; at += verdict.batch.size, len -= verdict.batch.size) {
		require(!kbr_batch_validate(at, len, &rules, &verdict));
		require(verdict.batch.base_offset == *end);
		require(verdict.batch.max_timestamp == verdict.max_timestamp);
		require(!verdict.batch.records_count ||
			verdict.batch.last_offset_delta < 1001 * verdict.batch.records_count);
		*end = kbr_batch_last_offset(&verdict.batch) + 1;
		require(!kbr_unpack(&verdict.batch, at, KBR_UNPACKED_BYTES_MAX, &unpacked));
		kbr_record_iter_init(&it, &verdict.batch, unpacked.data, unpacked.len);
		for (; kbr_record_next(&it, &got) > 0; next++) {
			const struct kbr_record *want = &recs[next];

			require(next < RECORDS && got.offset == want->offset && got.timestamp == want->timestamp);
			require(!!(verdict.batch.attributes & KBR_BATCH_APPEND_TIME) == stamped[next]);
			require(same_bytes(got.key, got.key_len, want->key, want->key_len));
			require(same_bytes(got.value, got.value_len, want->value, want->value_len));
			require(got.headers_count == want->headers_count && got.headers_len == want->headers_len);
			require(!got.headers_len || !memcmp(got.headers, want->headers, got.headers_len));
		}
		kbr_unpacked_release(&unpacked);
	}
	require(*end == kb_batcher_end(batcher));
	return next;
}

static void run(void)
{
	struct kb_batcher *batcher = kb_batcher_new(100 + random() % 4000, seed % 5);
	struct kbr_record recs[RECORDS];
	bool stamped[RECORDS];
	int64_t end = gap();
	size_t i, checked = 0;

	kb_batcher_reset(batcher, end);
	for (i = 0; i < RECORDS; i++) {
		make_record(&recs[i], kb_batcher_end(batcher) + gap());
		stamped[i] = seed % 3 && random() % 4;
		require(kb_batcher_add(batcher, &(struct kbr_record) { .offset = recs[i].offset, .timestamp = -2 },
				       stamped[i]) < 0);
		require(!kb_batcher_add(batcher, &recs[i], stamped[i]));
		require(kb_batcher_add(batcher, &recs[i], stamped[i]) < 0);
		if (i + 1 == RECORDS || !(random() % 40)) {
			checked = check(batcher, &end, recs, stamped, checked);
			require(checked == i + 1);
		}
	}
	kb_batcher_free(batcher);
}

int main(int argc, char **argv)
{
	size_t i;

	if (argc != 2)
		return 2;
	for (i = 0; i < sizeof(bytes); i++)
		bytes[i] = i / 7;
	for (seed = 1; seed <= strtoul(argv[1], NULL, 10); seed++) {
		srandom(seed);
		run();
	}
	puts("good");
	return 0;
}
