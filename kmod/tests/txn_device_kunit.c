// SPDX-License-Identifier: GPL-2.0-only
/*
 * What readers of devices get of transactions: committed records only, in all formats, in
 * their order, and positions that reach the end.
 */
#include <kunit/test.h>
#include <linux/slab.h>
#include <linux/uio.h>

#include "broker/partition_lag.h"
#include "chardev/batch.h"
#include "chardev/member.h"
#include "chardev/read.h"
#include "chardev/reader.h"
#include "chardev/writer.h"
#include "tests/lib/broker_test.h"
#include "chardev/open.h"
#include "codec/batch.h"

#define KBR_TXD_BUF	(256u << 10)
/* Records of a transaction that fills the reader's buffer several times */
#define KBR_TXD_LONG	100

/**
 * struct kbr_txd_test - the fixture
 * @test: the running test
 * @tb: a broker
 * @topic: topic "t" with one partition
 * @part: that
 * @open: an open of it, or of its group
 * @sequence: next one of each producer
 * @buf: what was read last, ended by a NUL
 */
struct kbr_txd_test {
	struct kunit *test;
	struct kbr_test_broker *tb;
	struct kbr_topic *topic;
	struct kbr_partition *part;
	struct kbr_open *open;
	s32 sequence[4];
	char *buf;
};

static struct kbr_txd_test *kbr_txd_begin(struct kunit *test, bool group)
{
	const struct kbr_str name = { .at = "devices", .len = 7 };
	struct kbr_txd_test *tt = kunit_kzalloc(test, sizeof(*tt), GFP_KERNEL);

	KUNIT_ASSERT_NOT_NULL(test, tt);
	tt->test = test;
	tt->buf = kunit_kzalloc(test, KBR_TXD_BUF, GFP_KERNEL);
	tt->open = kunit_kzalloc(test, sizeof(*tt->open), GFP_KERNEL);
	KUNIT_ASSERT_NOT_NULL(test, tt->buf);
	KUNIT_ASSERT_NOT_NULL(test, tt->open);
	tt->tb = kbr_test_init(test);
	KUNIT_ASSERT_EQ(test, kbr_test_start(tt->tb), 0);
	KUNIT_ASSERT_EQ(test, kbr_test_create(tt->tb, "t", 1, NULL, NULL), 0);
	tt->topic = kbr_test_topic(tt->tb, "t");
	KUNIT_ASSERT_NOT_NULL(test, tt->topic);
	tt->part = kbr_topic_partition(tt->topic, 0);
	if (!group)
		tt->open->part = tt->part;
	kbr_open_init_writer(tt->open);
	KUNIT_ASSERT_EQ(test, kbr_open_init_reader(tt->open), 0);
	KUNIT_ASSERT_EQ(test, kbr_handle_add(&tt->open->handle, tt->topic, group ? -1 : 0,
					     FMODE_READ), 0);
	if (group)
		KUNIT_ASSERT_EQ(test, kbr_member_join(tt->open, NULL, &name), 0);
	return tt;
}

static void kbr_txd_end(struct kbr_txd_test *tt)
{
	kbr_handle_del(&tt->open->handle);
	kbr_member_free(tt->open->joined);
	kbr_open_destroy_reader(tt->open);
	kbr_open_destroy_writer(tt->open);
	kbr_topic_put(tt->topic);
	kbr_test_exit(tt->tb);
}

/* A record outside of transactions */
static void kbr_txd_plain(struct kbr_txd_test *tt, const char *value)
{
	KUNIT_ASSERT_GE(tt->test, kbr_test_produce(tt->part, value, KBR_ACKS_ALL), 0);
}

static void kbr_txd_data(struct kbr_txd_test *tt, s64 producer, const char *value)
{
	KUNIT_ASSERT_GE(tt->test, kbr_test_produce_txn(tt->part, producer, tt->sequence[producer]++,
						       value), 0);
}

static void kbr_txd_marker(struct kbr_txd_test *tt, s64 producer, bool commit)
{
	KUNIT_ASSERT_GE(tt->test, kbr_test_end_txn(tt->part, producer, commit), 0);
}

static ssize_t kbr_txd_read(struct kbr_txd_test *tt, size_t size)
{
	struct kvec vec = { .iov_base = tt->buf, .iov_len = size };
	struct iov_iter to;
	ssize_t ret;

	iov_iter_kvec(&to, ITER_DEST, &vec, 1, size);
	ret = kbr_open_try_read(tt->open, &to, false, false);
	tt->buf[max_t(ssize_t, ret, 0)] = '\0';
	return ret;
}

/* The next read in the lines format returns @text, "" nothing. */
static void kbr_txd_expect(struct kbr_txd_test *tt, const char *text)
{
	ssize_t len = strlen(text);

	KUNIT_EXPECT_EQ(tt->test, kbr_txd_read(tt, KBR_TXD_BUF - 1), len ?: -EAGAIN);
	KUNIT_EXPECT_STREQ(tt->test, tt->buf, text);
}

static void kbr_txd_set(struct kbr_txd_test *tt, u32 format, bool uncommitted)
{
	mutex_lock(&tt->open->reader.lock);
	kbr_reader_seek(tt->open, 0, 0);
	tt->open->handle.format = format;
	tt->open->handle.uncommitted = uncommitted;
	mutex_unlock(&tt->open->reader.lock);
}

/* T1: an open transaction holds up all that comes behind it, and poll() says so. */
static void kbr_txd_test_open(struct kunit *test)
{
	struct kbr_txd_test *tt = kbr_txd_begin(test, false);
	struct kbr_remote_bounds bounds;
	struct kbr_partition_info info;

	kbr_txd_plain(tt, "a");
	kbr_txd_data(tt, 1, "b");
	kbr_txd_plain(tt, "c");
	kbr_txd_expect(tt, "a\n");
	kbr_txd_expect(tt, "");
	KUNIT_EXPECT_FALSE(test, kbr_reader_ready(tt->open));
	KUNIT_EXPECT_EQ(test, kbr_reader_get_bounds(tt->part, &bounds), 0);
	KUNIT_EXPECT_EQ(test, bounds.hw, 3);
	KUNIT_EXPECT_EQ(test, bounds.stable, 1);
	kbr_partition_describe(tt->part, &info);
	KUNIT_EXPECT_EQ(test, info.stable, 1);
	KUNIT_EXPECT_EQ(test, info.txn.producer, 1);
	KUNIT_EXPECT_EQ(test, info.txn.first, 1);
	KUNIT_EXPECT_EQ(test, info.txn.began_ms, 1700000000000);
	kbr_txd_marker(tt, 1, true);
	KUNIT_EXPECT_TRUE(test, kbr_reader_ready(tt->open));
	kbr_txd_expect(tt, "b\nc\n");
	kbr_txd_expect(tt, "");
	KUNIT_EXPECT_EQ(test, tt->open->handle.positions[0], 4);
	kbr_partition_describe(tt->part, &info);
	KUNIT_EXPECT_EQ(test, info.stable, 4);
	KUNIT_EXPECT_EQ(test, info.txn.first, -1);
	kbr_txd_end(tt);
}

/* Two transactions at the same time, of which one is aborted; a third is open. */
static void kbr_txd_fill(struct kbr_txd_test *tt)
{
	kbr_txd_plain(tt, "a");
	kbr_txd_data(tt, 1, "-");
	kbr_txd_data(tt, 2, "b");
	kbr_txd_data(tt, 1, "-");
	kbr_txd_plain(tt, "c");
	kbr_txd_marker(tt, 1, false);	/* 5 */
	kbr_txd_marker(tt, 2, true);
	kbr_txd_data(tt, 1, "d");
	kbr_txd_marker(tt, 1, true);
	kbr_txd_data(tt, 2, "-");
	kbr_txd_marker(tt, 2, false);	/* 10 */
	kbr_txd_data(tt, 3, "e");
}

/* The offsets of all batches up to the end, as a set; those of control batches in @markers. */
static u32 kbr_txd_batches(struct kbr_txd_test *tt, size_t size, u32 *markers)
{
	struct kbr_batch batch;
	ssize_t at, len;
	u32 found = 0;

	*markers = 0;
	while ((len = kbr_txd_read(tt, size)) > 0) {
		for (at = 0; at < len; at += batch.size) {
			KUNIT_ASSERT_EQ(tt->test, kbr_batch_decode(&batch, tt->buf + at, len - at), 0);
			if (batch.attributes & KBR_BATCH_CONTROL)
				*markers |= BIT(batch.base_offset);
			else
				found |= BIT(batch.base_offset);
		}
	}
	KUNIT_EXPECT_EQ(tt->test, len, -EAGAIN);
	return found;
}

/* T2, T3: in each format */
static void kbr_txd_test_formats(struct kunit *test)
{
	struct kbr_txd_test *tt = kbr_txd_begin(test, false);
	const struct kbroker_record *rec = (const void *)tt->buf;
	struct kbroker_next next = { .partition = -1 };
	static const s64 records[] = { 0, 2, 4, 7 };
	u32 markers;
	size_t i;

	kbr_txd_fill(tt);
	kbr_txd_expect(tt, "a\nb\nc\nd\n");
	kbr_txd_expect(tt, "");
	KUNIT_EXPECT_EQ(test, tt->open->handle.positions[0], 11);
	kbr_txd_set(tt, KBROKER_FORMAT_LINES, true);
	kbr_txd_expect(tt, "a\n-\nb\n-\nc\nd\n-\ne\n");

	kbr_txd_set(tt, KBROKER_FORMAT_RECORD, false);
	for (i = 0; i < ARRAY_SIZE(records); i++) {
		KUNIT_EXPECT_GT(test, kbr_txd_read(tt, 1000), 0);
		KUNIT_EXPECT_EQ(test, rec->offset, records[i]);
	}
	KUNIT_EXPECT_EQ(test, kbr_txd_read(tt, 1000), -EAGAIN);

	/* one at a time, and as many as there are */
	for (i = 100; i < KBR_TXD_BUF; i *= 2000) {
		kbr_txd_set(tt, KBROKER_FORMAT_BATCH, false);
		KUNIT_EXPECT_EQ(test, kbr_txd_batches(tt, i, &markers), BIT(0) | BIT(2) | BIT(4) | BIT(7));
		KUNIT_EXPECT_EQ(test, markers, BIT(5) | BIT(6) | BIT(8) | BIT(10));
		KUNIT_EXPECT_EQ(test, tt->open->handle.positions[0], 11);
	}
	kbr_txd_set(tt, KBROKER_FORMAT_BATCH, true);
	KUNIT_EXPECT_EQ(test, kbr_txd_batches(tt, 1000, &markers), 0xa9f);

	/* P13: the next one that there is, also if the position has an aborted one */
	kbr_txd_set(tt, KBROKER_FORMAT_BATCH, false);
	mutex_lock(&tt->open->reader.lock);
	kbr_reader_seek(tt->open, 0, 1);
	KUNIT_EXPECT_EQ(test, kbr_batch_next(tt->open, &next), 0);
	mutex_unlock(&tt->open->reader.lock);
	KUNIT_EXPECT_EQ(test, next.offset, 2);
	KUNIT_EXPECT_EQ(test, kbr_txd_read(tt, next.size - 1), -EMSGSIZE);
	KUNIT_EXPECT_EQ(test, kbr_txd_read(tt, next.size), (ssize_t)next.size);
	KUNIT_EXPECT_EQ(test, tt->open->handle.positions[0], 3);
	kbr_txd_end(tt);
}

/* A reader gets past any amount of aborted data in one call: an edge-triggered one is not woken again. */
static void kbr_txd_test_long(struct kunit *test)
{
	struct kbr_txd_test *tt = kbr_txd_begin(test, false);
	char *value = kunit_kzalloc(test, 2001, GFP_KERNEL);
	unsigned int i;
	u32 format;
	ssize_t len;

	KUNIT_ASSERT_NOT_NULL(test, value);
	memset(value, '-', 2000);
	for (i = 0; i < KBR_TXD_LONG; i++)
		kbr_txd_data(tt, 1, value);
	kbr_txd_marker(tt, 1, false);
	kbr_txd_plain(tt, "end");
	for (format = KBROKER_FORMAT_LINES; format <= KBROKER_FORMAT_BATCH; format++) {
		kbr_txd_set(tt, format, false);
		len = kbr_txd_read(tt, 4096);
		KUNIT_EXPECT_GT(test, len, 0);
		if (format == KBROKER_FORMAT_LINES)
			KUNIT_EXPECT_STREQ(test, tt->buf, "end\n");
		KUNIT_EXPECT_EQ(test, tt->open->handle.positions[0], KBR_TXD_LONG + 2);
	}
	/* Nothing else is there. */
	kbr_txd_data(tt, 1, value);
	kbr_txd_marker(tt, 1, false);
	kbr_txd_set(tt, KBROKER_FORMAT_LINES, false);
	kbr_txd_expect(tt, "end\n");
	kbr_txd_expect(tt, "");
	KUNIT_EXPECT_EQ(test, tt->open->handle.positions[0], KBR_TXD_LONG + 4);
	KUNIT_EXPECT_FALSE(test, kbr_reader_ready(tt->open));
	kbr_txd_end(tt);
}

static void kbr_txd_expect_lag(struct kbr_txd_test *tt, s64 records, s64 held)
{
	s64 counted = kbr_devgroup_counted(kbr_open_group(tt->open)->member.dg, 0);
	struct kbr_partition_lag lag;

	KUNIT_ASSERT_EQ(tt->test, kbr_partition_get_lag(tt->part, counted, true, &lag), 0);
	KUNIT_EXPECT_EQ(tt->test, lag.records, records);
	KUNIT_EXPECT_EQ(tt->test, lag.held, held);
}

/* A group that has read everything has no lag, although the last offsets are no records. */
static void kbr_txd_test_group(struct kunit *test)
{
	struct kbr_txd_test *tt = kbr_txd_begin(test, true);

	kbr_txd_fill(tt);
	kbr_txd_expect_lag(tt, 11, 1);
	kbr_txd_expect(tt, "a\nb\nc\nd\n");
	kbr_txd_expect(tt, "");
	kbr_txd_expect_lag(tt, 0, 1);
	kbr_txd_marker(tt, 3, false);
	kbr_txd_expect_lag(tt, 2, 0);
	kbr_txd_expect(tt, "");
	kbr_txd_expect_lag(tt, 0, 0);
	/* what was given and not counted comes first */
	kbr_txd_data(tt, 3, "f");
	kbr_txd_marker(tt, 3, true);
	kbr_txd_expect(tt, "f\n");
	kbr_txd_expect_lag(tt, 2, 0);
	kbr_txd_expect(tt, "");
	kbr_txd_expect_lag(tt, 0, 0);
	kbr_txd_end(tt);
}

static struct kunit_case kbr_txd_cases[] = {
	KUNIT_CASE(kbr_txd_test_open),
	KUNIT_CASE(kbr_txd_test_formats),
	KUNIT_CASE(kbr_txd_test_long),
	KUNIT_CASE(kbr_txd_test_group),
	{}
};

static struct kunit_suite kbr_txd_suite = {
	.name = "kbroker_txn_device",
	.exit = kbr_test_cleanup,
	.test_cases = kbr_txd_cases,
};
kunit_test_suite(kbr_txd_suite);
