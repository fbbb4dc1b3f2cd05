// SPDX-License-Identifier: GPL-2.0-only
/*
 * The paths that each record takes in user space, and those of the broker's codec, for
 * tests/bench/check, which runs this under callgrind. Each path is taken once before it is
 * counted. Producer and consumer have the devices in memory of tests/unit.
 *
 * Prints a line for each: its name, and how many operations were counted.
 */
#include <linux/limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <valgrind/callgrind.h>

#include <kbroker/kbroker.h>

#include "codec/batch.h"
#include "codec/clean.h"
#include "codec/compress/pack.h"
#include "codec/compress/unpack.h"
#include "codec/crc32c.h"
#include "fake_device.h"
#include "tap.h"
#include "unit.h"

#define RECORDS		2000
#define VALUE_BYTES	100
#define BASE_TIME	1700000000000

enum kind { PLAIN, KEYED, TIMES, SIZES };

/* for fake_device.c */
const struct kbr_batch_rules unit_rules = {
	.batch_bytes_max = 100u << 20,
	.segment_bytes_max = 1u << 30,
	.now_ms = 2 * BASE_TIME,
	.before_max_ms = S64_MAX,
	.after_max_ms = S64_MAX,
};

void tap_fail(const char *file, int line, const char *fmt, ...)
{
	fprintf(stderr, "paths: %s:%d: %s\n", file, line, fmt);
	exit(1);
}

int __wrap_open(const char *path, int flags, ...);
int __wrap___open_2(const char *path, int flags);

/* what the C library's checks make of open() */
int __wrap___open_2(const char *path, int flags)
{
	return __wrap_open(path, flags);
}

static struct kbroker_message some_message(enum kind kind)
{
	static const struct kbroker_message_header header = { "trace", 5, "0123456789abcdef", 16 };
	static char value[VALUE_BYTES], headers[64];
	struct kbroker_message m = KBROKER_MESSAGE_INIT;

	m.value = value;
	m.value_len = sizeof(value);
	m.timestamp = BASE_TIME;
	m.partition = 0;
	if (kind == KEYED) {
		m.key = "customer-0001";
		m.key_len = 13;
		m.headers = headers;
		m.headers_len = kbroker_header_encode(headers, sizeof(headers), &header);
		m.headers_count = 1;
	}
	return m;
}

#define COUNTED(name, operations, work) do {		\
	int _round;					\
							\
	for (_round = 0; _round < 2; _round++) {	\
		CALLGRIND_ZERO_STATS;			\
		work;					\
	}						\
	CALLGRIND_DUMP_STATS_AT(name);			\
	printf("%s %d\n", name, operations);		\
} while (0)

static void produce(struct kbroker_producer *producer, enum kind kind)
{
	struct kbroker_message m = some_message(kind);
	int i;

	for (i = 0; i < RECORDS; i++) {
		m.timestamp += kind == TIMES;
		expect(!kbroker_producer_send(producer, &m, NULL));
	}
	expect(!kbroker_producer_flush(producer, -1));
}

static void consume(struct kbroker_consumer *consumer)
{
	struct kbroker_message m;
	int i;

	for (i = 0; i < RECORDS; i++)
		expect(kbroker_consumer_poll(consumer, &m, 0) == 1 && m.value_len == VALUE_BYTES);
}

static void count_library(enum kind kind, const char *produced, const char *consumed)
{
	struct kbroker_producer_config config = KBROKER_PRODUCER_CONFIG_INIT;
	struct kbroker_producer *producer;
	struct kbroker_consumer *consumer;

	fake_reset(1);
	config.mount = FAKE_MOUNT;
	config.batch_bytes = 64 * 1024;
	config.linger_ms = 1000000;
	expect(!kbroker_producer_open(&producer, FAKE_TOPIC, &config));
	COUNTED(produced, RECORDS, produce(producer, kind));
	expect(!kbroker_producer_close(producer));
	expect(!kbroker_consumer_open(&consumer, FAKE_TOPIC, &(struct kbroker_consumer_config){
		.size = sizeof(struct kbroker_consumer_config), .mount = FAKE_MOUNT,
		.read_bytes = 64 * 1024 }));
	expect(!kbroker_consumer_assign(consumer, 0, KBROKER_OFFSET_BEGIN));
	COUNTED(consumed, RECORDS, consume(consumer));
	kbroker_consumer_close(consumer);
}

static int ignore_key(void *context, const u8 *key, u32 len, s64 offset)
{
	(void)context, (void)key, (void)len, (void)offset;
	return 0;
}

static void count_codec(enum kind kind, const char *validated)
{
	struct kbroker_message m = some_message(kind);
	struct kbr_batch_verdict verdict;
	struct kbroker_batch *batch;
	const void *data;
	size_t len;
	int i;

	expect(!kbroker_batch_new(&batch, 1 << 20, KBROKER_CODEC_NONE, 0));
	for (i = 0; i < RECORDS; i++) {
		if (kind == SIZES)
			m.value_len = VALUE_BYTES - i * i % 31;
		expect(!kbroker_batch_add(batch, &m));
	}
	expect(!kbroker_batch_finish(batch, &data, &len));
	COUNTED(validated, RECORDS, expect(!kbr_batch_validate(data, len, &unit_rules, &verdict)));
	if (kind == KEYED)
		COUNTED("compaction-keys", RECORDS,
			expect(!kbr_clean_keys(&verdict.batch, data, ignore_key, NULL, &(u64){ 0 })));
	kbroker_batch_free(batch);
}

static void count_bytes(void)
{
	static u8 plain[65536], packed[2 * 65536];
	u16 *table = malloc(KBR_SNAPPY_TABLE_SIZE);
	u32 sum = 0;
	ssize_t len;
	size_t i;

	for (i = 0; i < sizeof(plain); i++)
		plain[i] = (u8)(i % 61 * (i >> 9));
	COUNTED("checksum-kib", 64, sum += kbr_crc32c(0, plain, sizeof(plain)));
	len = kbr_snappy_encode(table, plain, sizeof(plain), packed);
	COUNTED("snappy-kib", 64, expect(kbr_snappy_decode(packed, len, plain, sizeof(plain)) > 0));
	COUNTED("partition-of-key", 1, sum += kbroker_murmur2("customer-0001", 13));
	expect(sum);
	free(table);
}

int main(void)
{
	count_library(PLAIN, "produce", "consume");
	count_library(KEYED, "produce-keyed", "consume-keyed");
	count_library(TIMES, "produce-times", "consume-times");
	count_codec(PLAIN, "validate");
	count_codec(SIZES, "validate-sizes");
	count_codec(KEYED, "validate-keyed");
	count_bytes();
	return 0;
}
