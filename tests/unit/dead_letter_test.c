// SPDX-License-Identifier: GPL-2.0-only
/* Dead letters of jobs that are at the limits of a record. */
#include <stdlib.h>
#include <string.h>

#include <linux/slab.h>

#include "codec/dead_letter.h"
#include "tap.h"

/* Build the letter of @job, and read it back into @rec. Returns its batch. */
static u8 *build(const struct kbr_record *job, struct kbr_record *rec)
{
	const struct kbr_dead_letter letter = {
		.rec = *job, .topic = "t", .group = { "g", 1 }, .failed_ms = 1, .reason = { "why", 3 },
	};
	struct kbr_record_iter it;
	struct kbr_batch batch;
	size_t len;
	u8 *buf = kbr_dead_letter_build(&letter, &len);

	*rec = (struct kbr_record){ 0 };
	if (!kbr_batch_decode(&batch, buf, len)) {
		kbr_record_iter_init(&it, &batch, buf + KBR_BATCH_HEADER_LEN, len - KBR_BATCH_HEADER_LEN);
		expect_eq(kbr_record_next(&it, rec), 1);
	}
	return buf;
}

static void test_headers(void)
{
	/* Two zero bytes are a header with an empty name and an empty value. */
	static const u8 headers[2 * KBR_RECORD_HEADERS_MAX];
	struct kbr_record job = { .headers = headers }, rec;
	u32 count;

	for (count = KBR_RECORD_HEADERS_MAX - 9; count <= KBR_RECORD_HEADERS_MAX; count++) {
		job.headers_count = count;
		job.headers_len = 2 * count;
		kvfree(build(&job, &rec));
		expect_eq(rec.headers_count, count + 8 < KBR_RECORD_HEADERS_MAX ? count + 8 : KBR_RECORD_HEADERS_MAX);
	}
}

static void test_largest(void)
{
	u8 *value = calloc(1, KBR_BATCH_BYTES_MAX);
	struct kbr_record job = { .timestamp = 7, .value = value, .value_len = KBR_BATCH_BYTES_MAX - 80 }, rec;

	kvfree(build(&job, &rec));
	expect_eq(rec.headers_count, 8);
	expect_eq(rec.value_len, 0);
	expect_eq(rec.timestamp, 7);
	free(value);
}

const struct tap_case dead_letter_cases[] = {
	{ "a dead letter keeps the limit of headers, whatever its job has", test_headers },
	{ "a dead letter has no copy of a job that fills a batch", test_largest },
	{ 0 }
};
