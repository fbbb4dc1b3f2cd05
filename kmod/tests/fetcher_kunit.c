// SPDX-License-Identifier: GPL-2.0-only
/*
 * How a follower handles the responses of its leader: correct, truncated, modified and
 * false ones. This broker is node 1 and follows node 2, whose responses the test writes.
 * There is no socket.
 */
#include <kunit/test.h>
#include <linux/completion.h>
#include <linux/prandom.h>
#include <linux/slab.h>

#include "base/clock.h"
#include "base/error.h"
#include "broker/broker_checkpoint.h"
#include "broker/cluster_internal.h"
#include "broker/partition_life.h"
#include "broker/partition_read.h"
#include "broker/replica.h"
#include "broker/replica_defer.h"
#include "broker/replica_follow.h"
#include "codec/crc32c.h"
#include "codec/proto/proto.h"
#include "codec/record.h"
#include "control/fetcher_ops.h"
#include "kbr_unaligned.h"
#include "links/fetcher.h"
#include "remote/call.h"
#include "remote/read.h"
#include "tests/lib/broker_test.h"
#include "txn/txn.h"
#include "txn/txn_outbox.h"
#include "txn/txn_set.h"

#define KBR_LNK_SESSION		7
#define KBR_LNK_BUF		4096

/* The module's fetcher, which does not follow while a test's link does */
static const struct kbr_fetcher_ops *kbr_lnk_follow;

/**
 * struct kbr_lnk_test - the fixture
 * @test: the running test
 * @tb: the broker
 * @topic: "t", two partitions, both followers of node 2
 * @part: partition 0, which the link fetches
 * @other: partition 1, which it does not
 * @state: as the controller told it last
 * @fetcher: as far as a link looks at it
 * @link: to node 2
 * @lp: @part in it
 * @buf: records that the leader has
 * @len: bytes of them
 */
struct kbr_lnk_test {
	struct kunit *test;
	struct kbr_test_broker *tb;
	struct kbr_topic *topic;
	struct kbr_partition *part;
	struct kbr_partition *other;
	struct kbr_replica_state state;
	struct kbr_fetcher fetcher;
	struct kbr_link *link;
	struct kbr_link_part *lp;
	u8 *buf;
	size_t len;
};

/**
 * struct kbr_lnk_answer - what the leader says
 * @skew: added to the correlation id that is due
 * @code: error of the whole
 * @session: its id
 * @topic: name
 * @index: partition
 * @error: of the partition
 * @hw: high watermark
 * @start: log start
 * @diverges: with @diverging
 * @diverging: where
 * @local_start: if not 0, the partition is tiered, and the leader's disk begins here
 * @remote_end: with @local_start
 * @floor_lost: with @local_start: the leader does not know its floor, and @start is 0
 * @history: with @local_start: the leader's history; NULL is an empty one
 * @omits: the response has only the checksum of @history
 * @prior_epoch: with @history: the epoch before @local_start
 * @records: what comes, NULL null
 * @len: bytes of it
 */
struct kbr_lnk_answer {
	s32 skew;
	s16 code;
	s32 session;
	const char *topic;
	s32 index;
	s16 error;
	s64 hw;
	s64 start;
	bool diverges;
	struct kbr_replica_diverging diverging;
	s64 local_start;
	s64 remote_end;
	bool floor_lost;
	const char *history;
	bool omits;
	s32 prior_epoch;
	const void *records;
	size_t len;
};

static void kbr_lnk_elect(struct kbr_lnk_test *lt, s32 leader)
{
	struct kbr_refusal why;

	lt->state.leader = leader;
	lt->state.leader_epoch++;
	lt->state.partition_epoch++;
	KUNIT_ASSERT_EQ(lt->test, kbr_replica_apply(lt->part, &lt->state, &why), 0);
	KUNIT_ASSERT_EQ(lt->test, kbr_replica_apply(lt->other, &lt->state, &why), 0);
}

static struct kbr_partition *kbr_lnk_partition(struct kbr_lnk_test *lt, unsigned int index)
{
	struct kbr_partition *part = kbr_topic_partition(lt->topic, index);

	KUNIT_ASSERT_EQ(lt->test, kbr_replica_alloc(part), 0);
	kbr_partition_quiesce(part, KBR_PARTITION_FOLLOWER);
	return part;
}

static struct kbr_lnk_test *kbr_lnk_begin(struct kunit *test)
{
	struct kbr_lnk_test *lt = kunit_kzalloc(test, sizeof(*lt), GFP_KERNEL);

	KUNIT_ASSERT_NOT_NULL(test, lt);
	lt->test = test;
	kbr_fetcher_register(NULL);
	lt->buf = kunit_kzalloc(test, KBR_LNK_BUF, GFP_KERNEL);
	KUNIT_ASSERT_NOT_NULL(test, lt->buf);
	lt->tb = kbr_test_init(test);
	KUNIT_ASSERT_EQ(test, kbr_test_start(lt->tb), 0);
	KUNIT_ASSERT_EQ(test, kbr_test_create(lt->tb, "t", 2, NULL, NULL), 0);
	lt->topic = kbr_test_topic(lt->tb, "t");
	KUNIT_ASSERT_NOT_NULL(test, lt->topic);
	lt->part = kbr_lnk_partition(lt, 0);
	lt->other = kbr_lnk_partition(lt, 1);
	lt->state = (struct kbr_replica_state) {
		.leader_epoch = 4,
		.replicas = { 2, { 1, 2 } },
		.isr = { 2, { 1, 2 } },
	};
	kbr_lnk_elect(lt, 2);
	lt->fetcher.broker = lt->topic->broker;
	lt->fetcher.wq = lt->topic->broker->work_wq;
	lt->link = kbr_link_create(&lt->fetcher, &kbr_fetch_ops, 2);
	KUNIT_ASSERT_NOT_NULL(test, lt->link);
	lt->link->state = KBR_LINK_READY;
	lt->lp = kbr_link_add(lt->link, lt->part);
	return lt;
}

static void kbr_lnk_end(struct kbr_lnk_test *lt)
{
	kbr_link_free(lt->link);
	kbr_fetcher_register(kbr_lnk_follow);
	kbr_topic_put(lt->topic);
	kbr_test_exit(lt->tb);
}

/* The leader has a batch of @count records at @offset more; where it begins in the buffer. */
static size_t kbr_lnk_batch(struct kbr_lnk_test *lt, s64 offset, unsigned int count, s32 epoch)
{
	struct kbr_record rec = { .timestamp = 1, .value = "value", .value_len = 5 };
	struct kbr_batch_builder bld;
	size_t at = lt->len;

	kbr_batch_builder_init(&bld, lt->buf + at, KBR_LNK_BUF - at);
	while (count--)
		KUNIT_ASSERT_EQ(lt->test, kbr_batch_builder_add(&bld, &rec), 0);
	lt->len += kbr_batch_builder_finish(&bld);
	kbr_batch_stamp(lt->buf + at, offset, epoch);
	return at;
}

/* A Fetch goes out. */
static void kbr_lnk_ask(struct kbr_lnk_test *lt)
{
	/* the time of a refusal is over, and whatever changed was told */
	lt->lp->backoff.until = kbr_clock_mono_ms() - 1;
	kbr_link_part_news(lt->lp);
	KUNIT_ASSERT_TRUE(lt->test, kbr_link_put_fetch(lt->link, true));
	lt->link->out.len = 0;
}

static const struct kbr_lnk_answer kbr_lnk_plain = {
	.session = KBR_LNK_SESSION, .topic = "t", .hw = 0, .start = 0,
};

static void kbr_lnk_put_part(const struct kbr_lnk_answer *answer, struct kbr_wire_writer *w)
{
	kbr_put_s32(w, answer->index);
	kbr_put_s16(w, answer->error);
	kbr_put_s64(w, answer->hw);
	kbr_put_s64(w, answer->hw);
	kbr_put_s64(w, answer->start);
	kbr_put_count(w, -1);
	kbr_put_s32(w, -1);
	kbr_put_bytes(w, answer->records, answer->len);
	kbr_put_uvarint(w, answer->diverges + !!answer->local_start);
	if (answer->diverges) {
		kbr_put_tag(w, KBR_TAG_FETCH_DIVERGING_EPOCH, sizeof(s32) + sizeof(s64) + 1);
		kbr_put_s32(w, answer->diverging.epoch);
		kbr_put_s64(w, answer->diverging.end);
		kbr_put_tags(w);
	}
	if (answer->local_start) {
		const char *history = answer->history ?: "";
		size_t len = answer->omits ? 0 : strlen(history);

		kbr_put_tag(w, KBR_TAG_FETCH_TIER, 5 * sizeof(s64) + len);
		kbr_put_s64(w, answer->local_start);
		kbr_put_s64(w, answer->remote_end);
		kbr_put_s64(w, 100 * answer->remote_end);
		kbr_put_s64(w, answer->floor_lost ? -1 : answer->start);
		kbr_put_s32(w, answer->history ? answer->prior_epoch : -1);
		kbr_put_s32(w, kbr_crc32c(0, history, strlen(history)));
		kbr_put_raw(w, history, len);
	}
}

/* The frame behind its size; @count answers, all about partitions of the first one's topic */
static void kbr_lnk_write_many(struct kbr_lnk_test *lt, const struct kbr_lnk_answer *answer,
			       unsigned int count, struct kbr_wire_writer *w)
{
	unsigned int i;

	kbr_wire_writer_init(w, 1 << 20, true);
	kbr_put_s32(w, lt->link->correlation - (s32)lt->link->in_flight + 1 + answer->skew);
	kbr_put_tags(w);
	kbr_put_s32(w, 0);
	kbr_put_s16(w, answer->code);
	kbr_put_s32(w, answer->session);
	kbr_put_count(w, 1);
	kbr_put_string(w, answer->topic);
	kbr_put_count(w, (s32)count);
	for (i = 0; i < count; i++)
		kbr_lnk_put_part(&answer[i], w);
	kbr_put_tags(w);
	kbr_put_tags(w);
	KUNIT_ASSERT_EQ(lt->test, w->err, 0);
}

static void kbr_lnk_write(struct kbr_lnk_test *lt, const struct kbr_lnk_answer *answer,
			  struct kbr_wire_writer *w)
{
	kbr_lnk_write_many(lt, answer, 1, w);
}

/* Give it @len bytes, in a buffer of just that size. */
static int kbr_lnk_give(struct kbr_lnk_test *lt, const void *bytes, size_t len)
{
	void *frame = kmemdup(bytes, len, GFP_KERNEL);
	int err;

	KUNIT_ASSERT_NOT_NULL(lt->test, frame);
	err = kbr_link_take_fetch(lt->link, frame, len);
	kfree(frame);
	return err;
}

static int kbr_lnk_take_many(struct kbr_lnk_test *lt, const struct kbr_lnk_answer *answer,
			     unsigned int count)
{
	struct kbr_wire_writer w;
	int err;

	kbr_lnk_write_many(lt, answer, count, &w);
	err = kbr_lnk_give(lt, w.buf, w.len);
	kbr_wire_writer_free(&w);
	return err;
}

static int kbr_lnk_take(struct kbr_lnk_test *lt, const struct kbr_lnk_answer *answer)
{
	return kbr_lnk_take_many(lt, answer, 1);
}

/* Ask, and be answered with the records from @at on. */
static int kbr_lnk_round(struct kbr_lnk_test *lt, size_t at, s64 hw)
{
	struct kbr_lnk_answer answer = kbr_lnk_plain;

	answer.hw = hw;
	answer.records = lt->buf + at;
	answer.len = lt->len - at;
	kbr_lnk_ask(lt);
	return kbr_lnk_take(lt, &answer);
}

/* The partition was refused: it rests for a while, and the session, which had no other, ends. */
static void kbr_lnk_expect_refused(struct kbr_lnk_test *lt, const char *what, s64 end)
{
	struct kunit *test = lt->test;

	KUNIT_EXPECT_EQ_MSG(test, kbr_log_end(&lt->part->log), end, "%s", what);
	KUNIT_EXPECT_TRUE_MSG(test, lt->lp->backoff.waits, "%s", what);
	KUNIT_EXPECT_FALSE_MSG(test, lt->lp->in_session, "%s", what);
	KUNIT_EXPECT_EQ_MSG(test, lt->link->session_epoch, 0, "%s", what);
	/* while it waits there is nothing to fetch */
	lt->lp->backoff.until = kbr_clock_mono_ms() + KBR_TEST_PATIENCE_MS;
	KUNIT_EXPECT_FALSE_MSG(test, kbr_link_put_fetch(lt->link, true), "%s", what);
	KUNIT_EXPECT_EQ_MSG(test, lt->link->in_flight, 0U, "%s", what);
}

/* ---- true ones ---- */

static void kbr_lnk_test_good(struct kunit *test)
{
	struct kbr_lnk_test *lt = kbr_lnk_begin(test);
	size_t second;

	kbr_lnk_batch(lt, 0, 3, 4);
	second = kbr_lnk_batch(lt, 3, 2, 5);
	KUNIT_EXPECT_EQ(test, kbr_lnk_round(lt, 0, 4), 0);
	KUNIT_EXPECT_EQ(test, kbr_log_end(&lt->part->log), 5);
	KUNIT_EXPECT_EQ(test, kbr_partition_hw(lt->part), 4);
	KUNIT_EXPECT_EQ(test, lt->link->session, KBR_LNK_SESSION);
	KUNIT_EXPECT_EQ(test, lt->link->session_epoch, 1);
	/* what comes twice is there once */
	KUNIT_EXPECT_EQ(test, kbr_lnk_round(lt, second, 5), 0);
	KUNIT_EXPECT_EQ(test, kbr_log_end(&lt->part->log), 5);
	KUNIT_EXPECT_EQ(test, kbr_partition_hw(lt->part), 5);
	KUNIT_EXPECT_FALSE(test, lt->lp->backoff.waits);
	KUNIT_EXPECT_EQ(test, lt->link->session_epoch, 2);
	kbr_lnk_end(lt);
}

/* The leader's log begins in the middle of a batch: so does this one. */
static void kbr_lnk_test_begins_inside(struct kunit *test)
{
	struct kbr_lnk_test *lt = kbr_lnk_begin(test);
	struct kbr_lnk_answer answer = kbr_lnk_plain;
	char value[16];

	kbr_lnk_batch(lt, 98, 8, 5);
	kbr_lnk_batch(lt, 106, 1, 5);
	kbr_lnk_ask(lt);
	answer.error = 1;
	answer.start = 100;
	answer.hw = 107;
	KUNIT_EXPECT_EQ(test, kbr_lnk_take(lt, &answer), 0);
	KUNIT_EXPECT_EQ(test, kbr_log_end(&lt->part->log), 100);
	kbr_lnk_ask(lt);
	answer.error = 0;
	answer.records = lt->buf;
	answer.len = lt->len;
	KUNIT_EXPECT_EQ(test, kbr_lnk_take(lt, &answer), 0);
	KUNIT_EXPECT_FALSE(test, lt->lp->backoff.waits);
	KUNIT_EXPECT_EQ(test, kbr_log_start(&lt->part->log), 100);
	KUNIT_EXPECT_EQ(test, kbr_log_end(&lt->part->log), 107);
	KUNIT_EXPECT_EQ(test, kbr_partition_hw(lt->part), 107);
	KUNIT_EXPECT_EQ(test, kbr_test_read(lt->part, 100, value, sizeof(value)), 100);
	kbr_lnk_end(lt);
}

/* ---- frames ---- */

/* Cut off anywhere it is no answer, and has no effect. */
static void kbr_lnk_test_cut(struct kunit *test)
{
	struct kbr_lnk_test *lt = kbr_lnk_begin(test);
	struct kbr_lnk_answer answer = kbr_lnk_plain;
	struct kbr_wire_writer w;
	size_t len;

	kbr_lnk_batch(lt, 0, 3, 5);
	answer.records = lt->buf;
	answer.len = lt->len;
	answer.hw = 3;
	answer.diverges = true;
	kbr_lnk_ask(lt);
	kbr_lnk_write(lt, &answer, &w);
	for (len = 4; len < w.len; len++) {
		KUNIT_EXPECT_EQ_MSG(test, kbr_lnk_give(lt, w.buf, len), -EPROTO, "%zu bytes", len);
		KUNIT_EXPECT_EQ(test, lt->link->in_flight, 1U);
		KUNIT_EXPECT_EQ(test, lt->link->session, 0);
		KUNIT_EXPECT_EQ(test, kbr_partition_hw(lt->part), 0);
	}
	kbr_wire_writer_free(&w);
	KUNIT_EXPECT_EQ(test, kbr_log_end(&lt->part->log), 0);
	answer.diverges = false;
	KUNIT_EXPECT_EQ(test, kbr_lnk_take(lt, &answer), 0);
	KUNIT_EXPECT_EQ(test, kbr_log_end(&lt->part->log), 3);
	kbr_lnk_end(lt);
}

/* Answers to nobody's question, and sessions that nobody has */
static void kbr_lnk_test_sessions(struct kunit *test)
{
	struct kbr_lnk_test *lt = kbr_lnk_begin(test);
	struct kbr_lnk_answer answer = kbr_lnk_plain;

	kbr_lnk_batch(lt, 0, 1, 5);
	answer.records = lt->buf;
	answer.len = lt->len;
	KUNIT_EXPECT_EQ(test, kbr_lnk_take(lt, &answer), -EPROTO);
	kbr_lnk_ask(lt);
	answer.skew = -1;
	KUNIT_EXPECT_EQ(test, kbr_lnk_take(lt, &answer), -EPROTO);
	answer.skew = 1;
	KUNIT_EXPECT_EQ(test, kbr_lnk_take(lt, &answer), -EPROTO);
	KUNIT_EXPECT_EQ(test, kbr_log_end(&lt->part->log), 0);
	/* none is made: the next Fetch is a full one, too */
	answer.skew = 0;
	answer.session = -3;
	KUNIT_EXPECT_EQ(test, kbr_lnk_take(lt, &answer), 0);
	KUNIT_EXPECT_EQ(test, kbr_log_end(&lt->part->log), 1);
	KUNIT_EXPECT_EQ(test, lt->link->session, 0);
	KUNIT_EXPECT_EQ(test, lt->link->session_epoch, 0);
	/* the answer comes again */
	KUNIT_EXPECT_EQ(test, kbr_lnk_take(lt, &answer), -EPROTO);
	/* another session than that which was asked: what is true in it counts, and a new one begins */
	answer.session = KBR_LNK_SESSION;
	kbr_lnk_ask(lt);
	KUNIT_EXPECT_EQ(test, kbr_lnk_take(lt, &answer), 0);
	KUNIT_EXPECT_EQ(test, lt->link->session_epoch, 1);
	answer.session++;
	kbr_lnk_ask(lt);
	KUNIT_EXPECT_EQ(test, kbr_lnk_take(lt, &answer), 0);
	KUNIT_EXPECT_EQ(test, lt->link->session, 0);
	KUNIT_EXPECT_EQ(test, lt->link->session_epoch, 0);
	/* the leader knows it no more */
	answer.session = KBR_LNK_SESSION;
	kbr_lnk_ask(lt);
	KUNIT_EXPECT_EQ(test, kbr_lnk_take(lt, &answer), 0);
	KUNIT_EXPECT_EQ(test, lt->link->session_epoch, 1);
	answer.code = 70;
	kbr_lnk_ask(lt);
	KUNIT_EXPECT_EQ(test, kbr_lnk_take(lt, &answer), 0);
	KUNIT_EXPECT_EQ(test, lt->link->session_epoch, 0);
	/* any other error of the whole ends the connection */
	answer.code = 31;
	kbr_lnk_ask(lt);
	KUNIT_EXPECT_EQ(test, kbr_lnk_take(lt, &answer), -EPERM);
	answer.code = 12345;
	kbr_lnk_ask(lt);
	KUNIT_EXPECT_LT(test, kbr_lnk_take(lt, &answer), 0);
	kbr_lnk_end(lt);
}

/* Partitions that were not asked for are none of its business. */
static void kbr_lnk_test_others(struct kunit *test)
{
	static const struct {
		const char *topic;
		s32 index;
	} cases[] = {
		{ "t", 1 }, { "t", 2 }, { "t", -1 }, { "t", S32_MAX }, { "u", 0 }, { "", 0 },
		{ "__cluster_metadata", 0 }, { "../t", 0 },
	};
	struct kbr_lnk_test *lt = kbr_lnk_begin(test);
	struct kbr_lnk_answer answer = kbr_lnk_plain;
	char longer[KBR_TOPIC_NAME_MAX + 2];
	unsigned int i;

	kbr_lnk_batch(lt, 0, 1, 5);
	memset(longer, 't', sizeof(longer) - 1);
	longer[sizeof(longer) - 1] = '\0';
	answer.hw = 1;
	answer.records = lt->buf;
	answer.len = lt->len;
	for (i = 0; i <= ARRAY_SIZE(cases); i++) {
		answer.topic = longer;
		answer.index = 0;
		if (i < ARRAY_SIZE(cases)) {
			answer.topic = cases[i].topic;
			answer.index = cases[i].index;
		}
		kbr_lnk_ask(lt);
		KUNIT_EXPECT_EQ_MSG(test, kbr_lnk_take(lt, &answer), 0, "case %u", i);
		KUNIT_EXPECT_EQ(test, kbr_log_end(&lt->part->log), 0);
		KUNIT_EXPECT_EQ(test, kbr_log_end(&lt->other->log), 0);
		KUNIT_EXPECT_EQ(test, kbr_partition_hw(lt->other), 0);
		KUNIT_EXPECT_FALSE(test, lt->lp->backoff.waits);
	}
	KUNIT_EXPECT_EQ(test, kbr_lnk_round(lt, 0, 1), 0);
	KUNIT_EXPECT_EQ(test, kbr_log_end(&lt->part->log), 1);
	/* nor is one that the leader does not know of yet */
	lt->lp->in_session = false;
	lt->len = 0;
	kbr_lnk_batch(lt, 1, 1, 5);
	lt->link->in_flight = 1;
	answer.topic = "t";
	answer.index = 0;
	answer.len = lt->len;
	KUNIT_EXPECT_EQ(test, kbr_lnk_take(lt, &answer), 0);
	KUNIT_EXPECT_EQ(test, kbr_log_end(&lt->part->log), 1);
	kbr_lnk_end(lt);
}

/* ---- records ---- */

/* What a bad leader may do to its second batch, at offset 3 */
static void kbr_lnk_spoil(struct kbr_lnk_test *lt, unsigned int how, size_t at)
{
	struct kbr_batch batch;
	u8 *buf = lt->buf + at;

	KUNIT_ASSERT_EQ(lt->test, kbr_batch_decode(&batch, buf, lt->len - at), 0);
	switch (how) {
	case 0:		/* a bit of the records */
		buf[batch.size - 1] ^= 1;
		break;
	case 1:		/* a bit of the header */
		buf[KBR_BATCH_CRC_START + 3] ^= 1;
		break;
	case 2:		/* the checksum */
		buf[KBR_BATCH_CRC_START - 1] ^= 0x80;
		break;
	case 3:		/* an epoch that this leader can't have had */
		kbr_batch_stamp(buf, 3, 6);
		break;
	case 4:		/* none */
		kbr_batch_stamp(buf, 3, -1);
		break;
	case 5:		/* it begins in what is there already, and goes on behind it */
		kbr_batch_stamp(buf, 2, 5);
		break;
	case 6:
		kbr_batch_stamp(buf, -1, 5);
		break;
	case 7:		/* its end is no offset any more */
		kbr_batch_stamp(buf, S64_MAX, 5);
		break;
	case 8:		/* another format */
		buf[16] = 1;
		break;
	case 9:		/* smaller than its header */
		buf[8] = 0;
		buf[9] = 0;
		buf[10] = 0;
		buf[11] = 4;
		break;
	case 10:
		buf[8] = 0x80;
		break;
	case 11:	/* records that are not there, with a checksum that says so */
		buf[57] = 0x7f;
		kbr_batch_seal(buf, batch.size);
		break;
	}
}

#define KBR_LNK_SPOILT	12

/* Nothing of a batch that is not valid is written; the partition rests, and goes on. */
static void kbr_lnk_test_spoilt(struct kunit *test)
{
	unsigned int how;
	char what[32];
	size_t at;

	for (how = 0; how < KBR_LNK_SPOILT; how++) {
		struct kbr_lnk_test *lt = kbr_lnk_begin(test);

		snprintf(what, sizeof(what), "spoilt %u", how);
		kbr_lnk_batch(lt, 0, 3, 5);
		KUNIT_EXPECT_EQ(test, kbr_lnk_round(lt, 0, 0), 0);
		KUNIT_EXPECT_EQ(test, kbr_log_end(&lt->part->log), 3);
		at = kbr_lnk_batch(lt, 3, 2, 5);
		kbr_lnk_spoil(lt, how, at);
		KUNIT_EXPECT_EQ(test, kbr_lnk_round(lt, at, 5), 0);
		kbr_lnk_expect_refused(lt, what, 3);
		KUNIT_EXPECT_EQ(test, kbr_partition_hw(lt->part), 0);
		/* the leader thinks better of it */
		lt->len = at;
		kbr_lnk_batch(lt, 3, 2, 5);
		KUNIT_EXPECT_EQ(test, kbr_lnk_round(lt, at, 5), 0);
		KUNIT_EXPECT_EQ_MSG(test, kbr_log_end(&lt->part->log), 5, "%s", what);
		KUNIT_EXPECT_EQ_MSG(test, kbr_partition_hw(lt->part), 5, "%s", what);
		KUNIT_EXPECT_EQ_MSG(test, lt->link->session_epoch, 1, "%s", what);
		kbr_lnk_end(lt);
	}
}

/* Records below and above what was asked for, and batches whose end is missing */
static void kbr_lnk_test_misplaced(struct kunit *test)
{
	struct kbr_lnk_test *lt = kbr_lnk_begin(test);
	size_t first, second;

	kbr_lnk_batch(lt, 0, 3, 5);
	KUNIT_EXPECT_EQ(test, kbr_lnk_round(lt, 0, 0), 0);
	/* all of it below: nothing happens */
	KUNIT_EXPECT_EQ(test, kbr_lnk_round(lt, 0, 0), 0);
	KUNIT_EXPECT_EQ(test, kbr_log_end(&lt->part->log), 3);
	KUNIT_EXPECT_FALSE(test, lt->lp->backoff.waits);
	/* the second goes back behind the first: neither is taken */
	first = kbr_lnk_batch(lt, 3, 2, 5);
	second = kbr_lnk_batch(lt, 4, 2, 5);
	KUNIT_EXPECT_EQ(test, kbr_lnk_round(lt, first, 0), 0);
	kbr_lnk_expect_refused(lt, "overlap", 3);
	/* the end of the second is missing: the first is taken */
	kbr_batch_stamp(lt->buf + second, 5, 5);
	lt->len--;
	KUNIT_EXPECT_EQ(test, kbr_lnk_round(lt, first, 0), 0);
	KUNIT_EXPECT_EQ(test, kbr_log_end(&lt->part->log), 5);
	/* so is that of the only one: not again at once */
	KUNIT_EXPECT_EQ(test, kbr_lnk_round(lt, second, 0), 0);
	kbr_lnk_expect_refused(lt, "no end", 5);
	/* above: offsets that the leader has no records of any more, as after a compaction */
	lt->len = second;
	kbr_lnk_batch(lt, 9, 1, 5);
	KUNIT_EXPECT_EQ(test, kbr_lnk_round(lt, second, 0), 0);
	KUNIT_EXPECT_EQ(test, kbr_log_end(&lt->part->log), 10);
	kbr_lnk_end(lt);
}

/* ---- what it says of itself ---- */

static void kbr_lnk_test_watermarks(struct kunit *test)
{
	struct kbr_lnk_test *lt = kbr_lnk_begin(test);
	struct kbr_lnk_answer answer = kbr_lnk_plain;

	kbr_lnk_batch(lt, 0, 5, 5);
	KUNIT_EXPECT_EQ(test, kbr_lnk_round(lt, 0, S64_MAX), 0);
	KUNIT_EXPECT_EQ(test, kbr_partition_hw(lt->part), 5);
	/* back, and negative: as it was */
	answer.hw = 2;
	kbr_lnk_ask(lt);
	KUNIT_EXPECT_EQ(test, kbr_lnk_take(lt, &answer), 0);
	KUNIT_EXPECT_EQ(test, kbr_partition_hw(lt->part), 5);
	answer.hw = S64_MIN;
	answer.start = S64_MIN;
	kbr_lnk_ask(lt);
	KUNIT_EXPECT_EQ(test, kbr_lnk_take(lt, &answer), 0);
	KUNIT_EXPECT_EQ(test, kbr_partition_hw(lt->part), 5);
	KUNIT_EXPECT_EQ(test, kbr_log_start(&lt->part->log), 0);
	/* it has dropped what we have: no more than is committed goes */
	answer.start = S64_MAX;
	kbr_lnk_ask(lt);
	KUNIT_EXPECT_EQ(test, kbr_lnk_take(lt, &answer), 0);
	KUNIT_EXPECT_EQ(test, kbr_log_start(&lt->part->log), 5);
	flush_work(&lt->link->save);
	KUNIT_EXPECT_EQ(test, lt->part->log.start_noted, 5);
	KUNIT_EXPECT_EQ(test, kbr_log_end(&lt->part->log), 5);
	/* out of range, it says, but what it has is what we have: that is no reason to drop it */
	answer.error = 1;
	answer.start = 3;
	kbr_lnk_ask(lt);
	KUNIT_EXPECT_EQ(test, kbr_lnk_take(lt, &answer), 0);
	kbr_lnk_expect_refused(lt, "out of range", 5);
	kbr_lnk_end(lt);
}

/* Where the logs differ: true ones cut once, lies at most what is there, and none of them for ever. */
static void kbr_lnk_test_diverging(struct kunit *test)
{
	struct kbr_lnk_test *lt = kbr_lnk_begin(test);
	struct kbr_lnk_answer answer = kbr_lnk_plain;

	kbr_lnk_batch(lt, 0, 2, 3);
	kbr_lnk_batch(lt, 2, 2, 4);
	kbr_lnk_batch(lt, 4, 2, 5);
	KUNIT_EXPECT_EQ(test, kbr_lnk_round(lt, 0, 2), 0);
	KUNIT_EXPECT_EQ(test, kbr_log_end(&lt->part->log), 6);
	answer.diverges = true;
	/* there is nothing to cut: not again at once */
	answer.diverging = (struct kbr_replica_diverging) { .epoch = 9, .end = 99 };
	kbr_lnk_ask(lt);
	KUNIT_EXPECT_EQ(test, kbr_lnk_take(lt, &answer), 0);
	kbr_lnk_expect_refused(lt, "nothing to cut", 6);
	/* two are under way: the first one counts */
	answer.diverging = (struct kbr_replica_diverging) { .epoch = 4, .end = 4 };
	kbr_lnk_ask(lt);
	KUNIT_EXPECT_EQ(test, kbr_lnk_take(lt, &answer), 0);
	lt->link->in_flight = 1;
	KUNIT_EXPECT_EQ(test, kbr_lnk_take(lt, &answer), 0);
	KUNIT_EXPECT_EQ(test, kbr_log_end(&lt->part->log), 4);
	KUNIT_EXPECT_FALSE(test, lt->lp->backoff.waits);
	/* nor are records that were fetched from before the cut taken after it */
	answer.diverges = false;
	answer.records = lt->buf;
	answer.len = lt->len;
	lt->link->in_flight = 1;
	KUNIT_EXPECT_EQ(test, kbr_lnk_take(lt, &answer), 0);
	KUNIT_EXPECT_EQ(test, kbr_log_end(&lt->part->log), 4);
	/* an epoch that nobody has, and an end that is none: all goes, and no more than that */
	answer.diverges = true;
	answer.diverging = (struct kbr_replica_diverging) { .epoch = S32_MIN, .end = S64_MIN };
	kbr_lnk_ask(lt);
	KUNIT_EXPECT_EQ(test, kbr_lnk_take(lt, &answer), 0);
	KUNIT_EXPECT_EQ(test, kbr_log_end(&lt->part->log), 0);
	kbr_lnk_ask(lt);
	KUNIT_EXPECT_EQ(test, kbr_lnk_take(lt, &answer), 0);
	kbr_lnk_expect_refused(lt, "nothing is left", 0);
	KUNIT_EXPECT_EQ(test, kbr_lnk_round(lt, 0, 6), 0);
	KUNIT_EXPECT_EQ(test, kbr_log_end(&lt->part->log), 6);
	KUNIT_EXPECT_EQ(test, kbr_partition_hw(lt->part), 6);
	kbr_lnk_end(lt);
}

/*
 * One log is to be cut, and another one to begin anew: the checkpoints, which list all
 * partitions, are written once for both. The next start knows of both then.
 */
static void kbr_lnk_test_many_cuts(struct kunit *test)
{
	struct kbr_lnk_test *lt = kbr_lnk_begin(test);
	struct kbr_lnk_answer answers[2] = { kbr_lnk_plain, kbr_lnk_plain };
	struct kbr_broker *broker = lt->topic->broker;

	cancel_delayed_work_sync(&broker->upkeep);
	kbr_link_add(lt->link, lt->other);
	kbr_lnk_batch(lt, 0, 2, 4);
	kbr_lnk_batch(lt, 2, 2, 5);
	answers[0].records = lt->buf;
	answers[0].len = lt->len;
	answers[1] = answers[0];
	answers[1].index = 1;
	kbr_lnk_ask(lt);
	KUNIT_EXPECT_EQ(test, kbr_lnk_take_many(lt, answers, 2), 0);
	kbr_log_wait_syncs(&lt->part->log);
	kbr_log_wait_syncs(&lt->other->log);
	KUNIT_EXPECT_EQ(test, kbr_broker_write_checkpoints(broker), 0);
	KUNIT_EXPECT_EQ(test, kbr_log_recovery_point(&lt->part->log), 4);
	KUNIT_EXPECT_EQ(test, kbr_log_recovery_point(&lt->other->log), 4);

	answers[0] = kbr_lnk_plain;
	answers[0].diverges = true;
	answers[0].diverging = (struct kbr_replica_diverging) { .epoch = 4, .end = 2 };
	answers[1] = kbr_lnk_plain;
	answers[1].index = 1;
	answers[1].error = 1;
	answers[1].start = 10;
	kbr_ram_fail(lt->tb->dir, KBR_RAM_RENAME, 1, 0, -EIO, KBR_RECOVERY_CHECKPOINT);
	kbr_lnk_ask(lt);
	KUNIT_EXPECT_EQ(test, kbr_lnk_take_many(lt, answers, 2), 0);
	kbr_ram_heal(lt->tb->dir);
	KUNIT_EXPECT_EQ(test, kbr_log_end(&lt->part->log), 2);
	KUNIT_EXPECT_EQ(test, kbr_log_start(&lt->other->log), 10);
	KUNIT_EXPECT_EQ(test, kbr_log_end(&lt->other->log), 10);
	/* later checkpoints may say more again */
	KUNIT_EXPECT_EQ(test, lt->part->log.checkpoint_max, S64_MAX);
	KUNIT_EXPECT_EQ(test, lt->other->log.checkpoint_max, S64_MAX);
	KUNIT_EXPECT_EQ(test, lt->other->log.start_min, 0);

	kbr_link_free(lt->link);
	kbr_fetcher_register(kbr_lnk_follow);
	kbr_topic_put(lt->topic);
	kbr_test_crash(lt->tb, 0);
	KUNIT_ASSERT_EQ(test, kbr_test_start(lt->tb), 0);
	lt->topic = kbr_test_topic(lt->tb, "t");
	KUNIT_ASSERT_NOT_NULL(test, lt->topic);
	lt->part = kbr_topic_partition(lt->topic, 0);
	lt->other = kbr_topic_partition(lt->topic, 1);
	KUNIT_EXPECT_EQ(test, lt->part->error, 0);
	KUNIT_EXPECT_EQ(test, kbr_log_end(&lt->part->log), 2);
	KUNIT_EXPECT_EQ(test, lt->other->error, 0);
	KUNIT_EXPECT_EQ(test, kbr_log_start(&lt->other->log), 10);
	kbr_topic_put(lt->topic);
	kbr_test_exit(lt->tb);
}

/*
 * A failed sync takes back the end of the log, and a Fetch tells of that before an
 * older one is answered: what follows the old end leaves no hole behind the new one.
 */
static void kbr_lnk_test_taken_back(struct kunit *test)
{
	struct kbr_lnk_test *lt = kbr_lnk_begin(test);
	struct kbr_lnk_answer answer = kbr_lnk_plain;
	size_t second, third;

	kbr_lnk_batch(lt, 0, 3, 5);
	second = kbr_lnk_batch(lt, 3, 2, 5);
	KUNIT_EXPECT_EQ(test, kbr_lnk_round(lt, 0, 3), 0);
	KUNIT_ASSERT_EQ(test, kbr_log_end(&lt->part->log), 5);
	kbr_lnk_ask(lt);
	KUNIT_ASSERT_EQ(test, kbr_log_truncate(&lt->part->log, 3), 0);
	kbr_lnk_ask(lt);
	KUNIT_ASSERT_EQ(test, lt->link->in_flight, 2U);
	third = kbr_lnk_batch(lt, 5, 2, 5);
	answer.hw = 7;
	answer.records = lt->buf + third;
	answer.len = lt->len - third;
	KUNIT_EXPECT_EQ(test, kbr_lnk_take(lt, &answer), 0);
	KUNIT_EXPECT_EQ(test, kbr_log_end(&lt->part->log), 3);
	KUNIT_EXPECT_FALSE(test, lt->lp->backoff.waits);
	answer.records = lt->buf + second;
	answer.len = lt->len - second;
	KUNIT_EXPECT_EQ(test, kbr_lnk_take(lt, &answer), 0);
	KUNIT_EXPECT_EQ(test, kbr_log_end(&lt->part->log), 7);
	KUNIT_EXPECT_EQ(test, kbr_partition_hw(lt->part), 7);
	kbr_lnk_end(lt);
}

/* An answer in an epoch that has passed, and errors of all kinds */
static void kbr_lnk_test_stale(struct kunit *test)
{
	static const s16 errors[] = { -1, 1, 2, 3, 6, 56, 74, 75, S16_MAX, S16_MIN };
	struct kbr_lnk_test *lt = kbr_lnk_begin(test);
	struct kbr_lnk_answer answer = kbr_lnk_plain;
	unsigned int i;

	kbr_lnk_batch(lt, 0, 2, 5);
	answer.records = lt->buf;
	answer.len = lt->len;
	answer.hw = 2;
	for (i = 0; i < ARRAY_SIZE(errors); i++) {
		answer.error = errors[i];
		kbr_lnk_ask(lt);
		KUNIT_EXPECT_EQ_MSG(test, kbr_lnk_take(lt, &answer), 0, "error %d", errors[i]);
		kbr_lnk_expect_refused(lt, "error", 0);
	}
	answer.error = 0;
	kbr_lnk_ask(lt);
	kbr_lnk_elect(lt, 2);
	KUNIT_EXPECT_EQ(test, kbr_lnk_take(lt, &answer), 0);
	KUNIT_EXPECT_EQ(test, kbr_log_end(&lt->part->log), 0);
	KUNIT_EXPECT_FALSE(test, lt->lp->backoff.waits);
	/* another broker leads: this one has nothing to say any more */
	kbr_lnk_ask(lt);
	kbr_lnk_elect(lt, 1);
	KUNIT_EXPECT_EQ(test, kbr_lnk_take(lt, &answer), 0);
	KUNIT_EXPECT_EQ(test, kbr_log_end(&lt->part->log), 0);
	kbr_lnk_end(lt);
}

/* Encode a Fetch in the session, check it as the leader does, and set @r to its topics. */
static void kbr_lnk_read_fetch(struct kbr_lnk_test *lt, struct kbr_wire_reader *r)
{
	const struct kbr_api *api = kbr_api_find(KBR_API_FETCH);
	struct kbr_request_header header;

	KUNIT_ASSERT_TRUE(lt->test, kbr_link_put_fetch(lt->link, true));
	kbr_wire_reader_init(r, lt->link->out.buf, lt->link->out.len, false);
	kbr_get_s32(r);
	KUNIT_ASSERT_EQ(lt->test, kbr_request_decode_header(r, &header), 0);
	KUNIT_ASSERT_EQ(lt->test, kbr_message_check(r, api->request, header.version), 0);
	kbr_get_s32(r);
	kbr_get_s32(r);
	kbr_get_s32(r);
	kbr_get_s32(r);
	kbr_get_s8(r);
	KUNIT_EXPECT_EQ(lt->test, kbr_get_s32(r), KBR_LNK_SESSION);
	kbr_get_s32(r);
}

/* Does the next Fetch, which must list the partition, have the tagged field @tag for it? */
static bool kbr_lnk_sends(struct kbr_lnk_test *lt, u32 tag)
{
	struct kbr_wire_reader r, field;
	bool found = false;
	u32 tags;

	kbr_link_part_news(lt->lp);
	kbr_lnk_read_fetch(lt, &r);
	KUNIT_EXPECT_EQ(lt->test, kbr_get_count(&r), 1);
	kbr_get_string(&r);
	KUNIT_EXPECT_EQ(lt->test, kbr_get_count(&r), 1);
	kbr_get_s32(&r);
	kbr_get_s32(&r);
	KUNIT_EXPECT_EQ(lt->test, kbr_get_s64(&r), kbr_log_end(&lt->part->log));
	kbr_get_s32(&r);
	kbr_get_s64(&r);
	kbr_get_s32(&r);
	for (tags = kbr_get_tag_count(&r); tags; tags--)
		found |= kbr_get_tag(&r, &field) == tag;
	KUNIT_EXPECT_FALSE(lt->test, r.bad);
	lt->link->out.len = 0;
	return found;
}

static bool kbr_lnk_refreshes(struct kbr_lnk_test *lt)
{
	return kbr_lnk_sends(lt, KBR_TAG_FETCH_REFRESH);
}

/* Take the next record without a new high watermark, and report it. May the leader defer? */
static bool kbr_lnk_defers(struct kbr_lnk_test *lt)
{
	struct kbr_lnk_answer answer = kbr_lnk_plain;
	size_t at = kbr_lnk_batch(lt, kbr_log_end(&lt->part->log), 1, 5);

	answer.records = lt->buf + at;
	answer.len = lt->len - at;
	KUNIT_EXPECT_EQ(lt->test, kbr_lnk_take(lt, &answer), 0);
	return kbr_lnk_sends(lt, KBR_TAG_FETCH_DEFER);
}

/* Only a follower without readers lets its leader defer, and a new reader takes that back. */
static void kbr_lnk_test_defer(struct kunit *test)
{
	struct kbr_lnk_test *lt = kbr_lnk_begin(test);
	struct kbr_broker *broker = lt->topic->broker;
	struct kbr_lnk_answer answer = kbr_lnk_plain;
	DEFINE_WAIT(wait);

	KUNIT_ASSERT_EQ(test, kbr_cluster_create(broker, "a cluster's id!"), 0);
	kbr_lnk_ask(lt);
	KUNIT_EXPECT_TRUE(test, kbr_lnk_defers(lt));
	add_wait_queue(&lt->part->wait, &wait);
	KUNIT_EXPECT_FALSE_MSG(test, kbr_replica_allow_defer(lt->part, 2), "with a waiter");
	remove_wait_queue(&lt->part->wait, &wait);
	KUNIT_EXPECT_TRUE(test, kbr_lnk_defers(lt));

	/* The leader is silent. That delays only the first open. */
	kbr_replica_note_consumer(lt->part);
	kbr_replica_await_hw(lt->topic, -1);
	KUNIT_EXPECT_EQ(test, lt->part->replicas->deferred_end, 0);
	KUNIT_EXPECT_FALSE_MSG(test, kbr_lnk_sends(lt, KBR_TAG_FETCH_DEFER), "for a new reader");
	KUNIT_EXPECT_EQ(test, kbr_lnk_take(lt, &answer), 0);
	lt->part->replicas->read_until = kbr_clock_mono_ms();
	KUNIT_EXPECT_TRUE_MSG(test, kbr_lnk_defers(lt), "some time after the last reader");
	kbr_lnk_end(lt);
}

/* A group's commit can reach a follower before the high watermark, and still gets its epoch. */
static void kbr_lnk_test_read_epoch(struct kunit *test)
{
	struct kbr_lnk_test *lt = kbr_lnk_begin(test);

	kbr_lnk_batch(lt, 0, 2, 4);
	kbr_lnk_batch(lt, 2, 2, 5);
	KUNIT_EXPECT_EQ(test, kbr_lnk_round(lt, 0, 1), 0);
	KUNIT_EXPECT_EQ(test, kbr_replica_read_epoch(lt->part, 1), 4);
	KUNIT_EXPECT_EQ_MSG(test, kbr_replica_read_epoch(lt->part, 2), -1, "of an earlier leader");
	KUNIT_EXPECT_EQ(test, kbr_replica_read_epoch(lt->part, 4), 5);
	KUNIT_EXPECT_EQ_MSG(test, kbr_replica_read_epoch(lt->part, 5), -1, "beyond the log's end");
	lt->part->replicas->state.isr = (struct kbr_id_set) { 1, { 2 } };
	KUNIT_EXPECT_EQ_MSG(test, kbr_replica_read_epoch(lt->part, 4), -1, "out of sync");
	kbr_lnk_end(lt);
}

/* Whenever the follower has ignored a high watermark, its next Fetch asks for it again. */
static void kbr_lnk_test_refresh(struct kunit *test)
{
	struct kbr_lnk_test *lt = kbr_lnk_begin(test);
	struct kbr_lnk_answer answer = kbr_lnk_plain;

	kbr_lnk_batch(lt, 0, 2, 4);
	kbr_lnk_batch(lt, 2, 2, 5);
	KUNIT_EXPECT_EQ(test, kbr_lnk_round(lt, 0, 0), 0);
	KUNIT_EXPECT_FALSE_MSG(test, kbr_lnk_refreshes(lt), "after an append");

	answer.hw = 2;
	answer.diverges = true;
	answer.diverging = (struct kbr_replica_diverging) { .epoch = 4, .end = 2 };
	KUNIT_EXPECT_EQ(test, kbr_lnk_take(lt, &answer), 0);
	KUNIT_EXPECT_TRUE_MSG(test, kbr_lnk_refreshes(lt), "after a truncation");

	answer.diverges = false;
	kbr_lnk_elect(lt, 2);
	KUNIT_EXPECT_EQ(test, kbr_lnk_take(lt, &answer), 0);
	KUNIT_EXPECT_TRUE_MSG(test, kbr_lnk_refreshes(lt), "in a new leader epoch");

	/* The pause ends before a Fetch has removed the partition from the leader's session. */
	mutex_lock(&lt->link->lock);
	kbr_link_part_wait(lt->lp, 1);
	mutex_unlock(&lt->link->lock);
	lt->lp->backoff.until = kbr_clock_mono_ms() - 1;
	KUNIT_EXPECT_EQ(test, kbr_lnk_take(lt, &answer), 0);
	KUNIT_EXPECT_TRUE_MSG(test, kbr_lnk_refreshes(lt), "after a pause");

	KUNIT_EXPECT_EQ(test, kbr_partition_hw(lt->part), 0);
	KUNIT_EXPECT_EQ(test, kbr_lnk_take(lt, &answer), 0);
	KUNIT_EXPECT_EQ(test, kbr_partition_hw(lt->part), 2);
	kbr_lnk_end(lt);
}

/* The leader redirects consumers by the follower's log start, so a start that retention has raised is reported. */
static void kbr_lnk_test_own_start(struct kunit *test)
{
	struct kbr_lnk_test *lt = kbr_lnk_begin(test);

	kbr_lnk_batch(lt, 0, 2, 5);
	KUNIT_EXPECT_EQ(test, kbr_lnk_round(lt, 0, 2), 0);
	kbr_log_request_sync(&lt->part->log, 0);
	kbr_log_wait_syncs(&lt->part->log);
	KUNIT_EXPECT_EQ(test, kbr_lnk_round(lt, lt->len, 2), 0);
	kbr_link_part_news(lt->lp);
	KUNIT_EXPECT_FALSE(test, kbr_link_put_fetch(lt->link, false));
	KUNIT_EXPECT_EQ(test, kbr_log_set_start(&lt->part->log, 2), 0);
	kbr_link_part_news(lt->lp);
	KUNIT_EXPECT_TRUE(test, kbr_link_put_fetch(lt->link, false));
	kbr_lnk_end(lt);
}

/* Ask, be answered with @answer, and expect this floor and local start. */
static void kbr_lnk_expect_tiers(struct kbr_lnk_test *lt, const struct kbr_lnk_answer *answer,
				 s64 floor, s64 start)
{
	kbr_lnk_ask(lt);
	KUNIT_EXPECT_EQ(lt->test, kbr_lnk_take(lt, answer), 0);
	/* A new floor is saved in the background, and the partition waits for that. */
	flush_work(&lt->link->save);
	KUNIT_EXPECT_EQ(lt->test, kbr_log_floor(&lt->part->log), floor);
	KUNIT_EXPECT_EQ(lt->test, kbr_log_start(&lt->part->log), start);
}

/* The follower removes what its leader has left to remote storage, but its floor stays. */
static void kbr_lnk_test_tier(struct kunit *test)
{
	struct kbr_lnk_test *lt = kbr_lnk_begin(test);
	struct kbr_lnk_answer answer = kbr_lnk_plain;
	struct kbr_log *log = &lt->part->log;
	char value[8];
	s64 offset;

	for (offset = 0; offset < 10; offset += 2)
		kbr_lnk_batch(lt, offset, 2, 5);
	KUNIT_EXPECT_EQ(test, kbr_lnk_round(lt, 0, 10), 0);
	answer.hw = 10;
	answer.local_start = 4;
	answer.remote_end = 8;
	kbr_lnk_expect_tiers(lt, &answer, 0, 4);
	KUNIT_EXPECT_EQ(test, kbr_log_remote_end(log), 8);
	KUNIT_EXPECT_EQ(test, log->tier.bytes, 800);
	KUNIT_EXPECT_EQ(test, kbr_test_read(lt->part, 3, value, sizeof(value)), -EREMOTE);

	/* The floor rises above the old local start with one response. */
	answer.start = 5;
	answer.local_start = 6;
	kbr_lnk_expect_tiers(lt, &answer, 5, 6);

	/* A new leader has removed nothing from its disk, and has had no report. */
	kbr_lnk_elect(lt, 2);
	answer.local_start = 0;
	kbr_lnk_expect_tiers(lt, &answer, 5, 6);

	/* The topic is no longer tiered. */
	answer.start = 6;
	kbr_lnk_expect_tiers(lt, &answer, 6, 6);
	KUNIT_EXPECT_FALSE(test, log->tier.active);
	kbr_lnk_end(lt);
}

/* A new replica copies only the leader's disk, and can lead with the whole log. */
static void kbr_lnk_test_tier_copy(struct kunit *test)
{
	struct kbr_lnk_test *lt = kbr_lnk_begin(test);
	struct kbr_lnk_answer answer = kbr_lnk_plain;

	answer.error = kbr_error_to_kafka(-ERANGE);
	answer.hw = 102;
	answer.local_start = 100;
	answer.remote_end = 102;
	answer.floor_lost = true;
	kbr_lnk_expect_tiers(lt, &answer, 0, 100);
	KUNIT_EXPECT_EQ(test, lt->part->log.tier.floor, -1);

	kbr_lnk_batch(lt, 100, 2, 5);
	answer.error = 0;
	answer.floor_lost = false;
	answer.start = 7;
	answer.records = lt->buf;
	answer.len = lt->len;
	kbr_lnk_expect_tiers(lt, &answer, 7, 100);
	KUNIT_EXPECT_EQ(test, kbr_log_end(&lt->part->log), 102);

	/* What the old leader knew of the store lets no record leave this disk. */
	kbr_lnk_elect(lt, 1);
	KUNIT_EXPECT_EQ(test, kbr_log_floor(&lt->part->log), 7);
	KUNIT_EXPECT_FALSE(test, kbr_log_tier_is_current(&lt->part->log));
	kbr_lnk_end(lt);
}

/* No record leaves a follower's disk without the history that names its object. */
static void kbr_lnk_test_tier_history(struct kunit *test)
{
	struct kbr_lnk_test *lt = kbr_lnk_begin(test);
	struct kbr_lnk_answer answer = kbr_lnk_plain;
	struct kbr_log *log = &lt->part->log;
	s64 offset;

	for (offset = 0; offset < 10; offset += 2)
		kbr_lnk_batch(lt, offset, 2, 5);
	KUNIT_EXPECT_EQ(test, kbr_lnk_round(lt, 0, 10), 0);
	answer.hw = 10;
	answer.local_start = 6;
	answer.remote_end = 6;
	answer.history = "first";
	kbr_lnk_expect_tiers(lt, &answer, 0, 6);
	KUNIT_EXPECT_EQ(test, log->tier.history_sum, kbr_crc32c(0, "first", 5));

	/* A new leader does not know all the objects that this log depends on. */
	kbr_lnk_elect(lt, 2);
	answer.local_start = 2;
	answer.remote_end = 4;
	answer.history = "second";
	kbr_lnk_expect_tiers(lt, &answer, 0, 6);
	KUNIT_EXPECT_EQ(test, log->tier.history_sum, kbr_crc32c(0, "first", 5));
	answer.remote_end = 8;
	kbr_lnk_expect_tiers(lt, &answer, 0, 6);
	KUNIT_EXPECT_EQ(test, log->tier.history_sum, kbr_crc32c(0, "second", 6));

	answer.local_start = 8;
	answer.history = "third";
	answer.omits = true;
	kbr_lnk_expect_tiers(lt, &answer, 0, 6);
	kbr_lnk_end(lt);
}

/* A new replica learns the epoch before its start, and is cut if a later leader lacks it. */
static void kbr_lnk_test_tier_epoch(struct kunit *test)
{
	struct kbr_lnk_test *lt = kbr_lnk_begin(test);
	struct kbr_lnk_answer answer = kbr_lnk_plain;
	struct kbr_replica_position pos;
	u32 cuts;

	answer.error = kbr_error_to_kafka(-ERANGE);
	answer.hw = 100;
	answer.local_start = 100;
	answer.remote_end = 100;
	answer.history = "first";
	answer.prior_epoch = 3;
	kbr_lnk_expect_tiers(lt, &answer, 0, 100);
	KUNIT_ASSERT_EQ(test, kbr_replica_get_position(lt->part, &pos), 0);
	KUNIT_EXPECT_EQ(test, pos.last_epoch, 3);

	kbr_lnk_elect(lt, 2);
	answer.error = 0;
	answer.diverges = true;
	answer.diverging = (struct kbr_replica_diverging) { .epoch = 2, .end = 120 };
	answer.local_start = 40;
	answer.remote_end = 40;
	answer.history = "second";
	answer.prior_epoch = 2;
	kbr_lnk_expect_tiers(lt, &answer, 0, 40);
	KUNIT_EXPECT_EQ(test, lt->part->log.tier.history_sum, kbr_crc32c(0, "second", 6));
	KUNIT_ASSERT_EQ(test, kbr_replica_get_position(lt->part, &pos), 0);
	KUNIT_EXPECT_EQ(test, pos.last_epoch, 2);

	/* A leader that cannot compare the log is told that it has no epoch, and nothing is cut. */
	kbr_lnk_elect(lt, 2);
	answer.diverging.end = 40;
	answer.history = NULL;
	cuts = lt->part->log.cuts;
	kbr_lnk_expect_tiers(lt, &answer, 0, 40);
	KUNIT_EXPECT_EQ(test, lt->part->log.cuts, cuts);
	KUNIT_EXPECT_EQ(test, kbr_log_last_epoch(&lt->part->log), -1);
	KUNIT_EXPECT_TRUE(test, kbr_link_put_fetch(lt->link, false));
	kbr_lnk_end(lt);
}

/* The partition is forgotten in the Fetch that goes out: read as the leader reads it. */
static bool kbr_lnk_forgets(struct kbr_lnk_test *lt)
{
	struct kbr_wire_reader r;
	s32 forgotten;

	kbr_lnk_read_fetch(lt, &r);
	KUNIT_EXPECT_EQ(lt->test, kbr_get_count(&r), 0);	/* topics */
	forgotten = kbr_get_count(&r);
	if (forgotten) {
		struct kbr_str name = kbr_get_string(&r);

		KUNIT_EXPECT_TRUE(lt->test, kbr_str_equal(&name, "t"));
		KUNIT_EXPECT_EQ(lt->test, kbr_get_count(&r), 1);
		KUNIT_EXPECT_EQ(lt->test, kbr_get_s32(&r), 0);
	}
	KUNIT_EXPECT_FALSE(lt->test, r.bad);
	lt->link->out.len = 0;
	return forgotten;
}

/* follower.replication.throttled.rate: one that catches up is left out for as long as it must be. */
static void kbr_lnk_test_throttled(struct kunit *test)
{
	struct kbr_lnk_test *lt = kbr_lnk_begin(test);
	struct kbr_lnk_answer answer = kbr_lnk_plain;
	static s64 now = 5000000;

	kbr_clock_set_fake(&now);
	WRITE_ONCE(lt->topic->broker->config.follower_throttle_rate, 50);
	kbr_lnk_batch(lt, 0, 3, 5);
	/* in sync: no matter how much */
	KUNIT_EXPECT_EQ(test, kbr_lnk_round(lt, 0, 3), 0);
	KUNIT_EXPECT_EQ(test, kbr_log_end(&lt->part->log), 3);
	kbr_lnk_ask(lt);
	KUNIT_EXPECT_TRUE(test, lt->lp->in_session);
	KUNIT_EXPECT_EQ(test, kbr_lnk_take(lt, &answer), 0);
	lt->state.isr = (struct kbr_id_set) { 1, { 2 } };
	kbr_lnk_elect(lt, 2);
	lt->len = 0;
	kbr_lnk_batch(lt, 3, 3, 5);
	KUNIT_EXPECT_EQ(test, kbr_lnk_round(lt, 0, 6), 0);
	KUNIT_EXPECT_EQ(test, kbr_log_end(&lt->part->log), 6);
	KUNIT_EXPECT_TRUE(test, kbr_lnk_forgets(lt));
	KUNIT_EXPECT_TRUE(test, lt->lp->backoff.waits);
	KUNIT_EXPECT_FALSE(test, lt->lp->in_session);
	/* what comes all the same is not its */
	answer.records = lt->buf;
	answer.len = lt->len;
	KUNIT_EXPECT_EQ(test, kbr_lnk_take(lt, &answer), 0);
	/* said once */
	KUNIT_EXPECT_FALSE(test, kbr_lnk_forgets(lt));
	answer.len = 0;
	answer.records = NULL;
	KUNIT_EXPECT_EQ(test, kbr_lnk_take(lt, &answer), 0);
	/* after its time it is asked for again */
	now += div_s64(lt->len * MSEC_PER_SEC, 50);
	kbr_lnk_ask(lt);
	KUNIT_EXPECT_TRUE(test, lt->lp->in_session);
	KUNIT_EXPECT_FALSE(test, lt->lp->backoff.waits);
	KUNIT_EXPECT_EQ(test, lt->lp->offset, 6);
	kbr_clock_set_fake(NULL);
	kbr_lnk_end(lt);
}

/* The time of a refusal passes while there is no connection: that is no reason to try and try. */
static void kbr_lnk_test_retry(struct kunit *test)
{
	struct kbr_lnk_test *lt = kbr_lnk_begin(test);
	struct kbr_lnk_answer answer = kbr_lnk_plain;

	kbr_lnk_ask(lt);
	answer.error = 6;
	KUNIT_EXPECT_EQ(test, kbr_lnk_take(lt, &answer), 0);
	KUNIT_EXPECT_GE(test, kbr_fetch_ops.next_retry(lt->link), 0L);
	lt->link->state = KBR_LINK_IDLE;
	KUNIT_EXPECT_EQ(test, kbr_fetch_ops.next_retry(lt->link), -1L);
	kbr_lnk_end(lt);
}

/* A partition that may be fetched again is asked for at once, though a Fetch waits at the leader. */
static void kbr_lnk_test_retry_beside(struct kunit *test)
{
	struct kbr_lnk_test *lt = kbr_lnk_begin(test);
	struct kbr_lnk_answer answer = kbr_lnk_plain;

	kbr_lnk_ask(lt);
	KUNIT_ASSERT_EQ(test, kbr_lnk_take(lt, &answer), 0);
	kbr_lnk_ask(lt);
	clear_bit(KBR_LINK_NEWS, &lt->link->flags);
	mutex_lock(&lt->link->lock);
	kbr_link_part_wait(lt->lp, 10000);
	mutex_unlock(&lt->link->lock);
	KUNIT_EXPECT_FALSE(test, kbr_fetch_ops.put(lt->link));
	lt->lp->backoff.until = kbr_clock_mono_ms();
	KUNIT_EXPECT_TRUE(test, kbr_fetch_ops.put(lt->link));
	kbr_lnk_end(lt);
}

/* Answer the Fetch in flight with one record. Return whether the next Fetch follows at once. */
static bool kbr_lnk_goes_on(struct kbr_lnk_test *lt)
{
	size_t at = kbr_lnk_batch(lt, kbr_log_end(&lt->part->log), 1, 5);
	struct kbr_lnk_answer answer = kbr_lnk_plain;

	lt->link->out.len = 0;
	answer.records = lt->buf + at;
	answer.len = lt->len - at;
	KUNIT_EXPECT_EQ(lt->test, kbr_lnk_take(lt, &answer), 0);
	return kbr_fetch_ops.put(lt->link);
}

/* The next Fetch waits for the sync, but not for a hung disk, nor beside an async topic. */
static void kbr_lnk_test_waits_for_sync(struct kunit *test)
{
	struct kbr_lnk_test *lt = kbr_lnk_begin(test);
	static s64 now = 5000000;

	kbr_clock_set_fake(&now);
	kbr_lnk_ask(lt);
	KUNIT_EXPECT_FALSE(test, kbr_lnk_goes_on(lt));
	set_bit(KBR_LINK_NEWS, &lt->link->flags);
	KUNIT_EXPECT_TRUE(test, kbr_fetch_ops.put(lt->link));

	KUNIT_EXPECT_FALSE(test, kbr_lnk_goes_on(lt));
	KUNIT_EXPECT_GT(test, kbr_fetch_ops.next_retry(lt->link), 0L);
	WRITE_ONCE(now, now + 5);
	KUNIT_EXPECT_EQ(test, kbr_fetch_ops.next_retry(lt->link), 0L);
	KUNIT_EXPECT_TRUE(test, kbr_fetch_ops.put(lt->link));

	WRITE_ONCE(lt->topic->config.flush_async, true);
	KUNIT_EXPECT_TRUE(test, kbr_lnk_goes_on(lt));
	WRITE_ONCE(lt->topic->config.flush_async, false);
	KUNIT_EXPECT_TRUE(test, kbr_lnk_goes_on(lt));
	WRITE_ONCE(now, now + MSEC_PER_SEC);
	KUNIT_EXPECT_FALSE(test, kbr_lnk_goes_on(lt));
	kbr_clock_set_fake(NULL);
	kbr_lnk_end(lt);
}

/*
 * A Fetch looks only at partitions with news, however many there are, and names those that
 * are followed no more: the session goes on without them.
 */
static void kbr_lnk_test_news(struct kunit *test)
{
	struct kbr_lnk_test *lt = kbr_lnk_begin(test);
	struct kbr_link_part *other = kbr_link_add(lt->link, lt->other);

	kbr_lnk_ask(lt);
	KUNIT_EXPECT_EQ(test, lt->link->listed, 2U);
	KUNIT_EXPECT_EQ(test, kbr_lnk_take(lt, &kbr_lnk_plain), 0);
	kbr_lnk_ask(lt);
	KUNIT_EXPECT_TRUE(test, list_empty(&lt->link->news));
	/* it has changed, but nobody told of it: that is noticed in time */
	other->offset = 5;
	lt->link->looked = kbr_clock_mono_ms() + KBR_TEST_PATIENCE_MS;
	KUNIT_EXPECT_FALSE(test, kbr_link_put_fetch(lt->link, false));
	lt->link->looked = 0;
	KUNIT_EXPECT_TRUE(test, kbr_link_put_fetch(lt->link, false));
	lt->link->looked = kbr_clock_mono_ms() + KBR_TEST_PATIENCE_MS;
	other->offset = 5;
	kbr_link_part_news(other);
	KUNIT_EXPECT_TRUE(test, kbr_link_put_fetch(lt->link, false));
	lt->link->out.len = 0;
	lt->link->in_flight = 0;
	kbr_link_remove(lt->link, lt->part);
	KUNIT_EXPECT_EQ(test, lt->link->listed, 1U);
	KUNIT_EXPECT_TRUE(test, kbr_lnk_forgets(lt));
	KUNIT_EXPECT_FALSE(test, kbr_lnk_forgets(lt));
	/* nor is it forgotten if it comes back before the leader was told */
	lt->lp = kbr_link_add(lt->link, lt->part);
	kbr_lnk_ask(lt);
	kbr_link_remove(lt->link, lt->part);
	KUNIT_EXPECT_EQ(test, lt->link->gone_count, 1U);
	lt->lp = kbr_link_add(lt->link, lt->part);
	kbr_lnk_ask(lt);
	KUNIT_EXPECT_EQ(test, lt->link->gone_count, 0U);
	KUNIT_EXPECT_EQ(test, lt->link->listed, 2U);
	KUNIT_EXPECT_TRUE(test, lt->link->session_epoch);
	kbr_lnk_end(lt);
}

/* A session began while the partition could not be fetched: it is listed once it can. */
static void kbr_lnk_test_left_out(struct kunit *test)
{
	struct kbr_lnk_test *lt = kbr_lnk_begin(test);

	kbr_lnk_ask(lt);
	KUNIT_EXPECT_EQ(test, kbr_lnk_take(lt, &kbr_lnk_plain), 0);
	KUNIT_EXPECT_FALSE(test, kbr_link_put_fetch(lt->link, false));
	lt->link->session_epoch = 0;
	WRITE_ONCE(lt->part->state, KBR_PARTITION_REPAIRING);
	KUNIT_EXPECT_FALSE(test, kbr_link_put_fetch(lt->link, true));
	WRITE_ONCE(lt->part->state, KBR_PARTITION_FOLLOWER);
	kbr_link_part_news(lt->lp);
	/* as after the answer to a Fetch of others */
	lt->link->session_epoch = 1;
	KUNIT_EXPECT_TRUE(test, kbr_link_put_fetch(lt->link, false));
	kbr_lnk_end(lt);
}

/* What the log has from @offset on: whole batches, one after the other, with the right checksums. */
static void kbr_lnk_check_records(struct kbr_lnk_test *lt, s64 offset)
{
	s64 end = kbr_log_end(&lt->part->log);
	struct kbr_partition_bounds bounds;
	struct kbr_log_pos pos = {};
	struct kbr_log_slice slice;
	struct kbr_batch batch;
	size_t at;

	for (pos.offset = max(offset, kbr_log_start(&lt->part->log)); pos.offset < end;
	     pos = slice.next_pos) {
		KUNIT_ASSERT_EQ(lt->test, kbr_partition_map_replica(lt->part, &pos, KBR_LNK_BUF, &slice,
								    &bounds), 1);
		KUNIT_ASSERT_LE(lt->test, slice.len, (size_t)KBR_LNK_BUF);
		KUNIT_ASSERT_EQ(lt->test, kbr_file_read(slice.file, lt->buf, slice.len, slice.pos),
				slice.len);
		kbr_log_unmap(&slice);
		for (at = 0; at < slice.len; at += batch.size) {
			KUNIT_ASSERT_EQ(lt->test, kbr_batch_decode(&batch, lt->buf + at, slice.len - at),
					0);
			KUNIT_EXPECT_EQ(lt->test, kbr_batch_check_crc(lt->buf + at, batch.size), 0);
			KUNIT_EXPECT_LE(lt->test, batch.leader_epoch, lt->state.leader_epoch);
		}
	}
}

/*
 * Any frame that is nearly right, from a seed: the log only ever gets batches
 * whose checksums are right, and ends where the last of them ends.
 */
static void kbr_lnk_test_mutations(struct kunit *test)
{
	struct kbr_lnk_test *lt = kbr_lnk_begin(test);
	struct kbr_lnk_answer answer = kbr_lnk_plain;
	unsigned int i, n, taken = 0;
	struct kbr_wire_writer w;
	struct rnd_state rnd;
	s64 end;

	prandom_seed_state(&rnd, 4);
	for (i = 0; i < 3000; i++) {
		end = kbr_log_end(&lt->part->log);
		lt->len = 0;
		kbr_lnk_batch(lt, end, 1, 5);
		kbr_lnk_batch(lt, end + 1, 2, 5);
		answer.records = lt->buf;
		answer.len = lt->len;
		answer.hw = end;
		answer.diverges = !(i % 8);
		answer.diverging.end = answer.hw;
		lt->link->in_flight = 0;
		lt->link->session_epoch = 0;
		lt->link->opening = false;
		kbr_lnk_ask(lt);
		kbr_lnk_write(lt, &answer, &w);
		for (n = prandom_u32_state(&rnd) % 3; n; n--)
			w.buf[4 + prandom_u32_state(&rnd) % (w.len - 4)] =
				(u8)(prandom_u32_state(&rnd) % 4 ? prandom_u32_state(&rnd) : 0xff);
		KUNIT_EXPECT_LE(test, kbr_lnk_give(lt, w.buf, w.len), 0);
		kbr_wire_writer_free(&w);
		taken += kbr_log_end(&lt->part->log) > end;
		kbr_lnk_check_records(lt, end);
		KUNIT_EXPECT_LE(test, kbr_log_start(&lt->part->log), kbr_partition_hw(lt->part));
		KUNIT_EXPECT_LE(test, kbr_partition_hw(lt->part), kbr_log_end(&lt->part->log));
		if (kbr_log_end(&lt->part->log) < S64_MAX / 2)
			continue;
		/* far up there is no room for more: begin again */
		KUNIT_ASSERT_EQ(test, kbr_replica_restart(lt->part, lt->state.leader_epoch, 0), 0);
	}
	KUNIT_EXPECT_GT(test, taken, 100U);
	kbr_lnk_end(lt);
}

/* ---- the topic that is meant ---- */

/* A link of @ops to node 2, which has proved itself */
static struct kbr_link *kbr_lnk_greeted(struct kbr_lnk_test *lt, const struct kbr_link_ops *ops)
{
	struct kbr_link *link = kbr_link_create(&lt->fetcher, ops, 2);

	KUNIT_ASSERT_NOT_NULL(lt->test, link);
	link->state = KBR_LINK_READY;
	return link;
}

/* The body of what @link sends, which must be @key in @version */
static struct kbr_wire_reader kbr_lnk_sent(struct kbr_lnk_test *lt, struct kbr_link *link, s16 key,
					   s16 version)
{
	struct kbr_request_header header;
	struct kbr_wire_reader r;

	KUNIT_ASSERT_TRUE(lt->test, kbr_test_until(link->ops->put(link)));
	kbr_wire_reader_init(&r, link->out.buf, link->out.len, false);
	KUNIT_EXPECT_EQ(lt->test, kbr_get_s32(&r), (s32)kbr_wire_reader_left(&r));
	KUNIT_ASSERT_EQ(lt->test, kbr_request_decode_header(&r, &header), 0);
	KUNIT_ASSERT_EQ(lt->test, header.key, key);
	KUNIT_ASSERT_EQ(lt->test, header.version, version);
	KUNIT_ASSERT_EQ(lt->test, kbr_message_check(&r, header.api->request, version), 0);
	return r;
}

/* The tagged fields at @r name the topic. */
static void kbr_lnk_expect_meant(struct kbr_lnk_test *lt, struct kbr_wire_reader *r)
{
	struct kbr_wire_reader field;
	u8 id[16];

	KUNIT_ASSERT_EQ(lt->test, kbr_get_tag_count(r), 1U);
	KUNIT_EXPECT_EQ(lt->test, kbr_get_tag(r, &field), KBR_TAG_IDENTITY);
	kbr_get_uuid(&field, id);
	KUNIT_EXPECT_FALSE(lt->test, field.bad);
	KUNIT_EXPECT_MEMEQ(lt->test, id, lt->topic->id, sizeof(id));
}

static int kbr_lnk_take_all(struct kbr_link *link, struct kbr_wire_writer *w)
{
	int err = w->err ?: link->ops->take(link, w->buf, w->len);

	kbr_wire_writer_free(w);
	return err;
}

static struct kbr_forwarded *kbr_lnk_forward(struct kbr_lnk_test *lt)
{
	struct kbr_forwarded *forwarded = NULL;
	struct kbr_produce p;

	lt->len = 0;
	kbr_lnk_batch(lt, 0, 1, 5);
	p = (struct kbr_produce) {
		.buf = lt->buf, .len = lt->len, .acks = KBR_ACKS_ALL, .nowait = true,
	};
	KUNIT_ASSERT_EQ(lt->test, kbr_forward_submit(lt->part, &p, false, NULL, &forwarded), 0);
	return forwarded;
}

/* A write that is forwarded names the topic by its id. */
static void kbr_lnk_test_forward(struct kunit *test)
{
	struct kbr_lnk_test *lt = kbr_lnk_begin(test);
	struct kbr_forwarded *forwarded;
	struct kbr_wire_reader r;
	struct kbr_wire_writer w;
	struct kbr_link *link;
	struct kbr_str name;

	forwarded = kbr_lnk_forward(lt);
	link = kbr_lnk_greeted(lt, &kbr_forward_ops);
	r = kbr_lnk_sent(lt, link, KBR_API_PRODUCE, 9);
	KUNIT_EXPECT_EQ(test, kbr_get_nullable_string(&r).len, -1);
	KUNIT_EXPECT_EQ(test, kbr_get_s16(&r), KBR_ACKS_ALL);
	kbr_get_s32(&r);
	KUNIT_EXPECT_EQ(test, kbr_get_count(&r), 1);
	name = kbr_get_string(&r);
	KUNIT_EXPECT_TRUE(test, kbr_str_equal(&name, "t"));
	KUNIT_EXPECT_EQ(test, kbr_get_count(&r), 1);
	KUNIT_EXPECT_EQ(test, kbr_get_s32(&r), 0);
	KUNIT_EXPECT_EQ(test, kbr_get_bytes(&r).len, (s32)lt->len);
	kbr_lnk_expect_meant(lt, &r);

	kbr_wire_writer_init(&w, 200, true);
	kbr_put_s32(&w, link->correlation);
	kbr_put_tags(&w);
	kbr_put_count(&w, 1);
	kbr_put_string(&w, "t");
	kbr_put_count(&w, 1);
	kbr_put_s32(&w, 0);
	kbr_put_s16(&w, 0);
	kbr_put_s64(&w, 109);
	kbr_put_s64(&w, -1);
	kbr_put_s64(&w, 0);
	kbr_put_count(&w, 0);
	kbr_put_string(&w, NULL);
	kbr_put_tags(&w);
	kbr_put_tags(&w);
	kbr_put_s32(&w, 0);
	kbr_put_tags(&w);
	KUNIT_EXPECT_EQ(test, kbr_lnk_take_all(link, &w), 0);
	KUNIT_EXPECT_EQ(test, kbr_forwarded_fate(forwarded), 1);
	KUNIT_EXPECT_EQ(test, forwarded->base_offset, 109);
	kbr_forwarded_put(forwarded);
	kbr_link_free(link);
	kbr_lnk_end(lt);
}

struct kbr_lnk_caller {
	struct work_struct work;
	struct kbr_broker *broker;
	struct kbr_call *call;
	int err;
};

static void kbr_lnk_call(struct work_struct *work)
{
	struct kbr_lnk_caller *caller = container_of(work, struct kbr_lnk_caller, work);

	caller->err = kbr_call_wait(caller->broker, caller->call, KBR_TEST_PATIENCE_MS,
				    KBR_TEST_PATIENCE_MS);
}

/* A call is sent in its version, and its caller gets the response. */
static void kbr_lnk_test_call(struct kunit *test)
{
	struct kbr_lnk_test *lt = kbr_lnk_begin(test);
	struct kbr_lnk_caller caller = { .broker = lt->topic->broker };
	struct kbr_wire_writer w;
	struct kbr_link *link;

	link = kbr_lnk_greeted(lt, &kbr_call_ops);
	caller.call = kbr_call_new(2, KBR_API_DELETE_RECORDS, 2);
	KUNIT_ASSERT_NOT_NULL(test, caller.call);
	kbr_put_count(&caller.call->body, 0);
	kbr_put_s32(&caller.call->body, 0);
	kbr_put_tags(&caller.call->body);
	INIT_WORK_ONSTACK(&caller.work, kbr_lnk_call);
	queue_work(system_unbound_wq, &caller.work);
	KUNIT_ASSERT_TRUE(test, kbr_test_until(kbr_calls_wait_for(caller.broker, 2, false)));
	kbr_lnk_sent(lt, link, KBR_API_DELETE_RECORDS, 2);
	kbr_wire_writer_init(&w, 200, true);
	kbr_put_s32(&w, link->correlation);
	kbr_put_tags(&w);
	kbr_put_s32(&w, 0);
	kbr_put_count(&w, 0);
	kbr_put_tags(&w);
	KUNIT_EXPECT_EQ(test, kbr_lnk_take_all(link, &w), 0);
	flush_work(&caller.work);
	destroy_work_on_stack(&caller.work);
	KUNIT_EXPECT_EQ(test, caller.err, 0);
	KUNIT_EXPECT_EQ(test, caller.call->len, 6);
	kbr_call_put(caller.call);
	kbr_link_free(link);
	kbr_lnk_end(lt);
}

/* Markers go in the version that tells the transaction version. */
static void kbr_lnk_test_markers(struct kunit *test)
{
	const struct kbr_txn_who who = { .id = { .at = "id", .len = 2 }, .producer_id = -1, .producer_epoch = -1 };
	const struct kbr_txn_marker marker = { .producer_id = 7, .producer_epoch = 1, .raised = true };
	struct kbr_txn_item item = { .topic = { .at = "t", .len = 1 } };
	struct kbr_lnk_test *lt = kbr_lnk_begin(test);
	struct kbr_txn_producer producer;
	struct kbr_txn_msg *msg;
	struct kbr_txn_progress progress = {};
	struct kbr_link *link;

	KUNIT_ASSERT_TRUE(test, kbr_test_until(!kbr_txn_init(lt->topic->broker, &progress, &who, 1000, &producer)));
	link = kbr_lnk_greeted(lt, &kbr_txn_marker_ops);
	msg = kbr_txn_outbox_markers(progress.txn, 2, &marker, kbr_txn_set_add(NULL, &item, 1));
	KUNIT_ASSERT_NOT_NULL(test, msg);
	kbr_lnk_sent(lt, link, KBR_API_WRITE_TXN_MARKERS, 2);
	link->ops->closed(link);
	kbr_txn_msg_put(msg);
	kbr_link_free(link);
	kbr_txn_progress_drop(&progress);
	kbr_lnk_end(lt);
}

/* A device's reader asks for committed records, and is told which transactions were aborted. */
static void kbr_lnk_test_read_committed(struct kunit *test)
{
	struct kbr_lnk_test *lt = kbr_lnk_begin(test);
	struct kbr_remote_bounds bounds;
	struct kbr_remote_chunk *chunk;
	struct kbr_remote_want want;
	struct kbr_wire_reader r;
	struct kbr_wire_writer w;
	struct kbr_link *link;

	kbr_remote_want_init(&want, lt->part);
	KUNIT_ASSERT_EQ(test, kbr_remote_read(&want, 0, &chunk, &bounds), 0);
	link = kbr_link_create(&lt->fetcher, &kbr_remote_ops, 2);
	KUNIT_ASSERT_NOT_NULL(test, link);
	link->state = KBR_LINK_READY;
	r = kbr_lnk_sent(lt, link, KBR_API_FETCH, 12);
	KUNIT_EXPECT_EQ(test, kbr_get_s32(&r), -1);
	kbr_get_s32(&r);
	kbr_get_s32(&r);
	kbr_get_s32(&r);
	KUNIT_EXPECT_EQ(test, kbr_get_s8(&r), KBR_ISOLATION_COMMITTED);

	lt->len = 0;
	kbr_lnk_batch(lt, 0, 3, 0);
	kbr_wire_writer_init(&w, 1 << 16, true);
	kbr_put_s32(&w, link->correlation);
	kbr_put_tags(&w);
	kbr_put_s32(&w, 0);
	kbr_put_s16(&w, 0);
	kbr_put_s32(&w, 0);
	kbr_put_count(&w, 1);
	kbr_put_string(&w, "t");
	kbr_put_count(&w, 1);
	kbr_put_s32(&w, 0);
	kbr_put_s16(&w, 0);
	kbr_put_s64(&w, 9);	/* high watermark */
	kbr_put_s64(&w, 3);	/* last stable offset */
	kbr_put_s64(&w, 0);
	kbr_put_count(&w, 1);
	kbr_put_s64(&w, 4711);
	kbr_put_s64(&w, 1);
	kbr_put_tags(&w);
	kbr_put_s32(&w, -1);
	kbr_put_bytes(&w, lt->buf, lt->len);
	kbr_put_tags(&w);
	kbr_put_tags(&w);
	kbr_put_tags(&w);
	KUNIT_EXPECT_EQ(test, kbr_lnk_take_all(link, &w), 0);
	KUNIT_ASSERT_NOT_NULL(test, want.chunk);
	KUNIT_EXPECT_EQ(test, want.chunk->end, 3);
	KUNIT_ASSERT_EQ(test, want.chunk->aborted.count, 1);
	KUNIT_EXPECT_EQ(test, want.chunk->aborted.txn[0].producer, 4711);
	KUNIT_EXPECT_EQ(test, want.chunk->aborted.txn[0].first, 1);
	kbr_remote_cancel(&want);
	kbr_link_free(link);
	kbr_lnk_end(lt);
}

/* A search by time for a device names the topic by its id, too. */
static void kbr_lnk_test_find_time(struct kunit *test)
{
	struct kbr_lnk_test *lt = kbr_lnk_begin(test);
	struct kbr_remote_bounds bounds;
	struct kbr_remote_chunk *chunk;
	struct kbr_remote_want want;
	struct kbr_wire_reader r;
	struct kbr_wire_writer w;
	struct kbr_link *link;
	struct kbr_str name;

	kbr_remote_want_init(&want, lt->part);
	want.kind = KBR_REMOTE_TIME;
	KUNIT_ASSERT_EQ(test, kbr_remote_read(&want, 1234, &chunk, &bounds), 0);
	link = kbr_link_create(&lt->fetcher, &kbr_remote_ops, 2);
	KUNIT_ASSERT_NOT_NULL(test, link);
	link->state = KBR_LINK_READY;
	r = kbr_lnk_sent(lt, link, KBR_API_LIST_OFFSETS, 6);
	KUNIT_EXPECT_EQ(test, kbr_get_s32(&r), -1);
	kbr_get_s8(&r);
	KUNIT_EXPECT_EQ(test, kbr_get_count(&r), 1);
	name = kbr_get_string(&r);
	KUNIT_EXPECT_TRUE(test, kbr_str_equal(&name, "t"));
	KUNIT_EXPECT_EQ(test, kbr_get_count(&r), 1);
	KUNIT_EXPECT_EQ(test, kbr_get_s32(&r), 0);
	kbr_get_s32(&r);
	KUNIT_EXPECT_EQ(test, kbr_get_s64(&r), 1234);
	kbr_lnk_expect_meant(lt, &r);

	kbr_wire_writer_init(&w, 200, true);
	kbr_put_s32(&w, link->correlation);
	kbr_put_tags(&w);
	kbr_put_s32(&w, 0);
	kbr_put_count(&w, 1);
	kbr_put_string(&w, "t");
	kbr_put_count(&w, 1);
	kbr_put_s32(&w, 0);
	kbr_put_s16(&w, 0);
	kbr_put_s64(&w, 1240);
	kbr_put_s64(&w, 77);
	kbr_put_s32(&w, 5);
	kbr_put_tags(&w);
	kbr_put_tags(&w);
	kbr_put_tags(&w);
	KUNIT_EXPECT_EQ(test, kbr_lnk_take_all(link, &w), 0);
	KUNIT_EXPECT_EQ(test, want.step, KBR_REMOTE_READY);
	KUNIT_EXPECT_EQ(test, want.err, 0);
	KUNIT_EXPECT_EQ(test, want.offset, 77);
	KUNIT_EXPECT_EQ(test, want.found, 1240);
	kbr_remote_cancel(&want);
	kbr_link_free(link);
	kbr_lnk_end(lt);
}

/* ---- the end of a namespace ---- */

/* The first to follow, or to forward, comes when it is over: nothing connects any more. */
static void kbr_lnk_test_abort(struct kunit *test)
{
	struct kbr_test_broker *tb = kbr_test_init(test);
	struct kbr_broker *broker;

	KUNIT_ASSERT_EQ(test, kbr_test_start(tb), 0);
	broker = kbr_test_get(tb);
	kbr_fetcher()->abort(broker);
	kbr_fetcher_wake(broker, KBR_LINK_FOR_WRITES, 2);
	KUNIT_EXPECT_TRUE(test, IS_ERR_OR_NULL(rcu_access_pointer(broker->fetcher)));
	kbr_broker_put(broker);
	kbr_test_exit(tb);
}

/* What happens at the same time: a partition is followed no more, and the namespace ends. */
struct kbr_lnk_ends {
	struct kbr_partition *part;
	struct work_struct unfollow;
	struct work_struct abort;
	struct completion aborted;
};

/* The fetcher of the broker itself, which follows instead of the test's link */
static struct kbr_fetcher *kbr_lnk_own_fetcher(struct kbr_lnk_test *lt)
{
	struct kbr_fetcher *fetcher;

	kbr_link_remove(lt->link, lt->part);
	kbr_fetcher_register(kbr_lnk_follow);
	kbr_fetcher()->follow(lt->part, 2);
	fetcher = rcu_dereference_protected(lt->topic->broker->fetcher, true);
	KUNIT_ASSERT_FALSE(lt->test, IS_ERR_OR_NULL(fetcher));
	return fetcher;
}

/* The leader ends a greeting with its clock, and the number of @links that it takes. */
static u8 kbr_lnk_allowed(struct kbr_lnk_test *lt, u8 links)
{
	u8 bytes[sizeof(__be64) + 1] = { [sizeof(__be64)] = links };
	struct kbr_wire_writer w;

	put_unaligned_be64(kbr_clock_now_ms(), bytes);
	kbr_wire_writer_init(&w, KBR_LNK_BUF, false);
	kbr_put_s32(&w, lt->link->correlation);
	kbr_put_s16(&w, 0);
	kbr_put_string(&w, NULL);
	kbr_put_bytes(&w, bytes, sizeof(bytes));
	lt->link->state = KBR_LINK_PROVING;
	KUNIT_EXPECT_EQ(lt->test, kbr_link_take_greeting(lt->link, w.buf, w.len), 0);
	kbr_wire_writer_free(&w);
	return lt->link->allowed;
}

static struct kbr_link *kbr_lnk_link_of(struct kbr_partition *part)
{
	return rcu_dereference_protected(part->replicas->fetched, true)->link;
}

/* Partitions are spread over as many links as the leader takes. */
static void kbr_lnk_test_spread(struct kunit *test)
{
	struct kbr_lnk_test *lt = kbr_lnk_begin(test);
	struct kbr_link *first, *second;

	kbr_lnk_own_fetcher(lt);
	kbr_fetcher()->follow(lt->other, 2);
	WRITE_ONCE(lt->topic->broker->config.replica_fetchers, KBR_FETCH_LINKS_MAX);
	first = kbr_lnk_link_of(lt->part);
	first->allowed = kbr_lnk_allowed(lt, 1);
	kbr_fetcher_spread(first);
	KUNIT_EXPECT_PTR_EQ(test, kbr_lnk_link_of(lt->other), first);

	first->allowed = kbr_lnk_allowed(lt, 3);
	kbr_fetcher_spread(first);
	KUNIT_EXPECT_EQ(test, first->spread.count, 3);
	KUNIT_EXPECT_PTR_EQ(test, kbr_lnk_link_of(lt->part), first);
	second = kbr_lnk_link_of(lt->other);
	KUNIT_EXPECT_EQ(test, second->number, 1);
	/* In a new leader epoch each one returns to its link. */
	kbr_fetcher()->follow(lt->other, 2);
	kbr_fetcher()->follow(lt->part, 2);
	KUNIT_EXPECT_PTR_EQ(test, kbr_lnk_link_of(lt->part), first);
	KUNIT_EXPECT_PTR_EQ(test, kbr_lnk_link_of(lt->other), second);

	/* The leader comes back and takes fewer links. Any link may learn that first. */
	second->allowed = kbr_lnk_allowed(lt, 1);
	kbr_fetcher_spread(second);
	KUNIT_EXPECT_PTR_EQ(test, kbr_lnk_link_of(lt->other), first);
	KUNIT_EXPECT_EQ(test, first->count, 2);
	KUNIT_EXPECT_EQ(test, second->count, 0);
	kbr_lnk_end(lt);
}

/* Until somebody waits for @lock, which is held */
static bool kbr_lnk_is_awaited(struct mutex *lock)
{
	return kbr_test_until(!list_empty_careful(&lock->wait_list));
}

static void kbr_lnk_unfollow(struct work_struct *work)
{
	kbr_fetcher()->unfollow(container_of(work, struct kbr_lnk_ends, unfollow)->part);
}

static void kbr_lnk_abort(struct work_struct *work)
{
	struct kbr_lnk_ends *ends = container_of(work, struct kbr_lnk_ends, abort);

	kbr_fetcher()->abort(ends->part->topic->broker);
	complete(&ends->aborted);
}

/* A disk holds up a link, which holds up an operation: the end of the namespace waits for neither. */
static void kbr_lnk_test_abort_disk(struct kunit *test)
{
	struct kbr_lnk_test *lt = kbr_lnk_begin(test);
	struct kbr_lnk_ends ends = { .part = lt->part };
	struct kbr_link *link;

	INIT_WORK_ONSTACK(&ends.unfollow, kbr_lnk_unfollow);
	INIT_WORK_ONSTACK(&ends.abort, kbr_lnk_abort);
	init_completion(&ends.aborted);
	link = list_first_entry_or_null(&kbr_lnk_own_fetcher(lt)->links, struct kbr_link, node);
	KUNIT_ASSERT_NOT_NULL(test, link);
	/* it takes the lock, too */
	cancel_delayed_work_sync(&link->work);
	mutex_lock(&link->lock);
	queue_work(system_unbound_wq, &ends.unfollow);
	KUNIT_EXPECT_TRUE(test, kbr_lnk_is_awaited(&link->lock));
	queue_work(system_unbound_wq, &ends.abort);
	KUNIT_EXPECT_NE(test, wait_for_completion_timeout(&ends.aborted, 10 * HZ), 0UL);
	mutex_unlock(&link->lock);
	flush_work(&ends.unfollow);
	flush_work(&ends.abort);
	destroy_work_on_stack(&ends.unfollow);
	destroy_work_on_stack(&ends.abort);
	kbr_lnk_end(lt);
}

struct kbr_lnk_stop {
	struct kbr_broker *broker;
	struct work_struct work;
};

static void kbr_lnk_stop_work(struct work_struct *work)
{
	kbr_fetcher()->stop(container_of(work, struct kbr_lnk_stop, work)->broker);
}

/* A stop is under way when the namespace ends: that finds the sockets until they are closed. */
static void kbr_lnk_test_abort_stop(struct kunit *test)
{
	struct kbr_lnk_test *lt = kbr_lnk_begin(test);
	struct kbr_lnk_stop stop = { .broker = lt->topic->broker };
	struct kbr_fetcher *fetcher = kbr_lnk_own_fetcher(lt);

	INIT_WORK_ONSTACK(&stop.work, kbr_lnk_stop_work);
	mutex_lock(&fetcher->lock);
	queue_work(system_unbound_wq, &stop.work);
	KUNIT_EXPECT_TRUE(test, kbr_lnk_is_awaited(&fetcher->lock));
	KUNIT_EXPECT_PTR_EQ(test, rcu_access_pointer(stop.broker->fetcher), fetcher);
	mutex_unlock(&fetcher->lock);
	flush_work(&stop.work);
	destroy_work_on_stack(&stop.work);
	KUNIT_EXPECT_TRUE(test, IS_ERR(rcu_access_pointer(stop.broker->fetcher)));
	kbr_lnk_end(lt);
}

static struct kunit_case kbr_lnk_cases[] = {
	KUNIT_CASE(kbr_lnk_test_good),
	KUNIT_CASE(kbr_lnk_test_begins_inside),
	KUNIT_CASE(kbr_lnk_test_cut),
	KUNIT_CASE(kbr_lnk_test_sessions),
	KUNIT_CASE(kbr_lnk_test_others),
	KUNIT_CASE(kbr_lnk_test_spoilt),
	KUNIT_CASE(kbr_lnk_test_misplaced),
	KUNIT_CASE(kbr_lnk_test_watermarks),
	KUNIT_CASE(kbr_lnk_test_diverging),
	KUNIT_CASE(kbr_lnk_test_many_cuts),
	KUNIT_CASE(kbr_lnk_test_taken_back),
	KUNIT_CASE(kbr_lnk_test_stale),
	KUNIT_CASE(kbr_lnk_test_refresh),
	KUNIT_CASE(kbr_lnk_test_defer),
	KUNIT_CASE(kbr_lnk_test_read_epoch),
	KUNIT_CASE(kbr_lnk_test_own_start),
	KUNIT_CASE(kbr_lnk_test_tier),
	KUNIT_CASE(kbr_lnk_test_tier_copy),
	KUNIT_CASE(kbr_lnk_test_tier_history),
	KUNIT_CASE(kbr_lnk_test_tier_epoch),
	KUNIT_CASE(kbr_lnk_test_throttled),
	KUNIT_CASE(kbr_lnk_test_retry),
	KUNIT_CASE(kbr_lnk_test_retry_beside),
	KUNIT_CASE(kbr_lnk_test_waits_for_sync),
	KUNIT_CASE(kbr_lnk_test_news),
	KUNIT_CASE(kbr_lnk_test_left_out),
	KUNIT_CASE(kbr_lnk_test_mutations),
	KUNIT_CASE(kbr_lnk_test_forward),
	KUNIT_CASE(kbr_lnk_test_call),
	KUNIT_CASE(kbr_lnk_test_markers),
	KUNIT_CASE(kbr_lnk_test_read_committed),
	KUNIT_CASE(kbr_lnk_test_find_time),
	KUNIT_CASE(kbr_lnk_test_spread),
	KUNIT_CASE(kbr_lnk_test_abort),
	KUNIT_CASE(kbr_lnk_test_abort_disk),
	KUNIT_CASE(kbr_lnk_test_abort_stop),
	{}
};

static int kbr_lnk_init(struct kunit *test)
{
	kbr_lnk_follow = kbr_fetcher();
	return 0;
}

/* Whatever a test has left behind, the clock and the fetcher are the real ones again. */
static void kbr_lnk_exit(struct kunit *test)
{
	kbr_clock_set_fake(NULL);
	kbr_fetcher_register(kbr_lnk_follow);
	kbr_test_cleanup(test);
}

static struct kunit_suite kbr_lnk_suite = {
	.name = "kbroker_fetcher",
	.init = kbr_lnk_init,
	.exit = kbr_lnk_exit,
	.test_cases = kbr_lnk_cases,
};
kunit_test_suite(kbr_lnk_suite);
