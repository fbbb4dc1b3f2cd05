// SPDX-License-Identifier: GPL-2.0-only
/*
 * Device reads of partitions that have no replica on this broker: what is requested when,
 * and what the readers get. This broker is node 1; the test gives the answers of the
 * leaders, nodes 2 and 3.
 */
#include <kunit/test.h>
#include <linux/delay.h>
#include <linux/mm.h>
#include <linux/slab.h>

#include "broker/partition_life.h"
#include "broker/replica.h"
#include "chardev/open.h"
#include "chardev/read.h"
#include "chardev/reader.h"
#include "chardev/writer.h"
#include "codec/record.h"
#include "remote/read.h"
#include "tests/lib/broker_test.h"

struct kbr_rem_test {
	struct kunit *test;
	struct kbr_test_broker *tb;
	struct kbr_broker *broker;
	struct kbr_topic *topic;
	struct kbr_partition *part;
	struct kbr_replica_state state;
	struct kbr_remote_want want[3];
	u8 *buf;
	size_t size;
	size_t len;
	s64 end;
};

static void kbr_rem_lead(struct kbr_rem_test *rt, s32 leader)
{
	struct kbr_refusal why;

	rt->state.leader = leader;
	rt->state.leader_epoch++;
	rt->state.partition_epoch++;
	KUNIT_ASSERT_EQ(rt->test, kbr_replica_apply(rt->part, &rt->state, &why), 0);
}

static struct kbr_rem_test *kbr_rem_begin(struct kunit *test)
{
	struct kbr_rem_test *rt = kunit_kzalloc(test, sizeof(*rt), GFP_KERNEL);
	unsigned int i;

	KUNIT_ASSERT_NOT_NULL(test, rt);
	rt->test = test;
	rt->size = 1u << 20;
	rt->buf = kvmalloc(rt->size, GFP_KERNEL);
	KUNIT_ASSERT_NOT_NULL(test, rt->buf);
	rt->tb = kbr_test_init(test);
	KUNIT_ASSERT_EQ(test, kbr_test_start(rt->tb), 0);
	KUNIT_ASSERT_EQ(test, kbr_test_create(rt->tb, "t", 1, NULL, NULL), 0);
	rt->broker = kbr_test_get(rt->tb);
	rt->topic = kbr_test_topic(rt->tb, "t");
	KUNIT_ASSERT_NOT_NULL(test, rt->topic);
	rt->part = kbr_topic_partition(rt->topic, 0);
	KUNIT_ASSERT_EQ(test, kbr_replica_alloc(rt->part), 0);
	kbr_partition_quiesce(rt->part, KBR_PARTITION_FOLLOWER);
	rt->state = (struct kbr_replica_state) {
		.replicas = { 2, { 2, 3 } },
		.isr = { 2, { 2, 3 } },
	};
	kbr_rem_lead(rt, 2);
	KUNIT_ASSERT_TRUE(test, kbr_replica_is_elsewhere(rt->part));
	for (i = 0; i < ARRAY_SIZE(rt->want); i++)
		kbr_remote_want_init(&rt->want[i], rt->part);
	return rt;
}

static void kbr_rem_end(struct kbr_rem_test *rt)
{
	unsigned int i;

	for (i = 0; i < ARRAY_SIZE(rt->want); i++)
		kbr_remote_cancel(&rt->want[i]);
	KUNIT_EXPECT_EQ(rt->test, rt->broker->remotes->bytes, 0);
	kbr_topic_put(rt->topic);
	kbr_broker_put(rt->broker);
	kbr_test_exit(rt->tb);
	kvfree(rt->buf);
}

/* A batch of @count records from @rt->end on, each with a value of @len bytes. */
static void kbr_rem_batch(struct kbr_rem_test *rt, unsigned int count, size_t len)
{
	struct kbr_record rec = { .timestamp = 1, .value_len = len };
	struct kbr_batch_builder bld;
	u8 *value = kvzalloc(len, GFP_KERNEL);
	size_t size;

	KUNIT_ASSERT_NOT_NULL(rt->test, value);
	rec.value = value;
	kbr_batch_builder_init(&bld, rt->buf + rt->len, rt->size - rt->len);
	rt->end += count;
	while (count--)
		KUNIT_ASSERT_EQ(rt->test, kbr_batch_builder_add(&bld, &rec), 0);
	size = kbr_batch_builder_finish(&bld);
	kbr_batch_stamp(rt->buf + rt->len, rt->end - bld.count, 0);
	rt->len += size;
	kvfree(value);
}

/* What reader @i gets from @offset on: the answer, and for 1 the end of the chunk. */
static int kbr_rem_read(struct kbr_rem_test *rt, unsigned int i, s64 offset, s64 *end)
{
	struct kbr_remote_bounds bounds = { -1, -1 };
	struct kbr_remote_chunk *chunk;
	int ret = kbr_remote_read(&rt->want[i], offset, &chunk, &bounds);

	*end = ret == -ERANGE ? bounds.start : -1;
	if (ret == 1) {
		*end = chunk->end;
		kbr_remote_put_chunk(chunk);
	}
	return ret;
}

static void kbr_rem_expect(struct kbr_rem_test *rt, unsigned int i, s64 offset, int ret, s64 end)
{
	s64 got;

	KUNIT_EXPECT_EQ(rt->test, kbr_rem_read(rt, i, offset, &got), ret);
	KUNIT_EXPECT_EQ(rt->test, got, end);
}

/* Node @leader is asked for @offset, S64_MIN: for nothing. */
static struct kbr_remote_request *kbr_rem_asks(struct kbr_rem_test *rt, s32 leader, s64 offset)
{
	struct kbr_remote_request *request = kbr_remote_next(rt->broker, leader);

	if (offset == S64_MIN) {
		KUNIT_EXPECT_NULL(rt->test, request);
		return NULL;
	}
	KUNIT_ASSERT_NOT_NULL(rt->test, request);
	KUNIT_ASSERT_EQ(rt->test, request->count, 1);
	KUNIT_EXPECT_EQ(rt->test, request->queries[0].offset, offset);
	KUNIT_EXPECT_EQ(rt->test, request->queries[0].leader_epoch, rt->state.leader_epoch);
	return request;
}

/* It answers with what was built, and high watermark @hw. */
static void kbr_rem_answer(struct kbr_rem_test *rt, struct kbr_remote_request *request, int err,
			   s64 start, s64 hw)
{
	const struct kbr_remote_bounds bounds = { .start = start, .hw = hw, .stable = hw };
	const struct kbr_str records = { .at = rt->buf, .len = rt->len };
	struct kbr_aborted_list none = {};

	kbr_remote_answer_records(request, &request->queries[0], err, &bounds, &records, &none);
	kbr_remote_end(rt->broker, request);
	rt->len = 0;
}

static void kbr_remote_test_shared(struct kunit *test)
{
	struct kbr_rem_test *rt = kbr_rem_begin(test);
	struct kbr_remote_request *request;

	kbr_rem_asks(rt, 2, S64_MIN);
	kbr_rem_expect(rt, 0, 0, 0, -1);
	kbr_rem_expect(rt, 1, 0, 0, -1);
	kbr_rem_asks(rt, 3, S64_MIN);
	request = kbr_rem_asks(rt, 2, 0);
	/* both are asked for */
	kbr_rem_asks(rt, 2, S64_MIN);
	kbr_rem_batch(rt, 3, 10);
	kbr_rem_batch(rt, 2, 10);
	kbr_rem_answer(rt, request, 0, 0, 5);
	KUNIT_EXPECT_PTR_EQ(test, rt->want[0].chunk, rt->want[1].chunk);
	kbr_rem_expect(rt, 0, 0, 1, 5);
	/* as long as it is not done with it */
	kbr_rem_expect(rt, 0, 4, 1, 5);
	kbr_remote_ahead(&rt->want[0], 5);
	KUNIT_EXPECT_GT(test, rt->broker->remotes->bytes, 0);
	kbr_rem_expect(rt, 1, 0, 1, 5);
	kbr_remote_cancel(&rt->want[1]);
	KUNIT_EXPECT_EQ(test, rt->broker->remotes->bytes, 0);
	kbr_rem_end(rt);
}

static void kbr_remote_test_order(struct kunit *test)
{
	struct kbr_rem_test *rt = kbr_rem_begin(test);
	struct kbr_remote_request *first, *second;

	kbr_rem_expect(rt, 0, 10, 0, -1);
	first = kbr_rem_asks(rt, 2, 10);
	kbr_rem_answer(rt, first, 0, 0, 10);
	kbr_rem_expect(rt, 0, 10, 0, -1);
	/* it waits at the end; another one comes who needs not */
	first = kbr_rem_asks(rt, 2, 10);
	kbr_rem_expect(rt, 1, 0, 0, -1);
	second = kbr_rem_asks(rt, 2, 0);
	kbr_rem_asks(rt, 2, S64_MIN);
	/* the first is answered because of the second: it is asked again */
	kbr_rem_answer(rt, first, 0, 0, 10);
	first = kbr_rem_asks(rt, 2, 10);
	kbr_rem_batch(rt, 4, 10);
	kbr_rem_answer(rt, second, 0, 0, 10);
	kbr_rem_expect(rt, 1, 0, 1, 4);
	kbr_remote_cancel(&rt->want[1]);
	/* two at the end: the new request has both, nothing is left to ask when the old one ends */
	kbr_rem_expect(rt, 1, 11, 0, -1);
	second = kbr_rem_asks(rt, 2, 10);
	kbr_rem_answer(rt, first, 0, 0, 10);
	kbr_rem_asks(rt, 2, S64_MIN);
	rt->end = 10;
	kbr_rem_batch(rt, 2, 10);
	kbr_rem_answer(rt, second, 0, 0, 12);
	kbr_rem_expect(rt, 0, 10, 1, 12);
	kbr_rem_expect(rt, 1, 11, 1, 12);
	kbr_rem_end(rt);
}

static void kbr_remote_test_leaders(struct kunit *test)
{
	struct kbr_rem_test *rt = kbr_rem_begin(test);
	struct kbr_remote_request *old, *now;

	kbr_rem_expect(rt, 0, 7, 0, -1);
	old = kbr_rem_asks(rt, 2, 7);
	kbr_rem_lead(rt, 3);
	kbr_rem_asks(rt, 2, S64_MIN);
	now = kbr_rem_asks(rt, 3, 7);
	/* it does not lead any more: its word is nothing, but what was committed is */
	kbr_rem_answer(rt, old, -ERANGE, 9, 9);
	kbr_rem_expect(rt, 0, 7, 0, -1);
	kbr_rem_answer(rt, now, -EREMOTE, -1, -1);
	kbr_rem_expect(rt, 0, 7, 0, -1);
	kbr_rem_asks(rt, 3, S64_MIN);
	KUNIT_EXPECT_GE(test, kbr_remote_next_retry(rt->broker, 3), 0);
	/* another leader is asked at once, as is the same one in another epoch */
	kbr_rem_lead(rt, -1);
	KUNIT_EXPECT_FALSE(test, kbr_remote_waits(rt->broker, 3));
	kbr_rem_lead(rt, 3);
	now = kbr_rem_asks(rt, 3, 7);
	kbr_rem_answer(rt, now, -ERANGE, 9, 20);
	kbr_rem_expect(rt, 0, 7, -ERANGE, 9);
	/* said once */
	kbr_rem_expect(rt, 0, 7, 0, -1);
	now = kbr_rem_asks(rt, 3, 7);
	kbr_rem_answer(rt, now, -EBADMSG, -1, -1);
	kbr_rem_expect(rt, 0, 7, -EBADMSG, -1);
	kbr_rem_expect(rt, 0, 9, 0, -1);
	kbr_remote_end(rt->broker, kbr_rem_asks(rt, 3, 9));
	/* a connection that ended has answered nothing */
	kbr_remote_end(rt->broker, kbr_rem_asks(rt, 3, 9));
	kbr_rem_end(rt);
}

static void kbr_remote_test_nonsense(struct kunit *test)
{
	struct kbr_rem_test *rt = kbr_rem_begin(test);
	struct kbr_remote_request *request;

	kbr_rem_expect(rt, 0, 0, 0, -1);
	request = kbr_rem_asks(rt, 2, 0);
	/* two batches, of which one is not committed, and bytes that are none */
	kbr_rem_batch(rt, 2, 10);
	kbr_rem_batch(rt, 2, 10);
	memset(rt->buf + rt->len, 0xff, 100);
	rt->len += 100;
	kbr_rem_answer(rt, request, 0, 0, 3);
	kbr_rem_expect(rt, 0, 0, 1, 2);
	kbr_remote_ahead(&rt->want[0], 2);
	/* nothing but such bytes: it is asked again, but not at once */
	request = kbr_rem_asks(rt, 2, 2);
	memset(rt->buf, 0xff, 100);
	rt->len = 100;
	kbr_rem_answer(rt, request, 0, 0, 4);
	kbr_rem_expect(rt, 0, 2, 0, -1);
	kbr_rem_asks(rt, 2, S64_MIN);
	kbr_rem_lead(rt, 2);
	/* what was had already */
	request = kbr_rem_asks(rt, 2, 2);
	rt->end = 0;
	kbr_rem_batch(rt, 2, 10);
	kbr_rem_answer(rt, request, 0, 0, 4);
	kbr_rem_expect(rt, 0, 2, 0, -1);
	kbr_rem_asks(rt, 2, S64_MIN);
	kbr_rem_end(rt);
}

/* What nobody comes for makes room for what others want. */
static void kbr_remote_test_room(struct kunit *test)
{
	struct kbr_remote_want *wants = kunit_kcalloc(test, 100, sizeof(*wants), GFP_KERNEL);
	struct kbr_rem_test *rt = kbr_rem_begin(test);
	struct kbr_remote_request *request;
	struct kbr_remote_bounds bounds;
	struct kbr_remote_chunk *chunk;
	unsigned int i;

	KUNIT_ASSERT_NOT_NULL(test, wants);
	for (i = 0; i < 100; i++) {
		kbr_remote_want_init(&wants[i], rt->part);
		KUNIT_ASSERT_EQ(test, kbr_remote_read(&wants[i], i, &chunk, &bounds), 0);
		request = kbr_rem_asks(rt, 2, i);
		rt->end = i;
		kbr_rem_batch(rt, 1, 250 << 10);
		kbr_rem_answer(rt, request, 0, 0, 100);
		KUNIT_EXPECT_LE(test, rt->broker->remotes->bytes, 16u << 20);
		KUNIT_EXPECT_NOT_NULL(test, wants[i].chunk);
	}
	KUNIT_EXPECT_NULL(test, wants[0].chunk);
	KUNIT_EXPECT_NOT_NULL(test, wants[50].chunk);
	/* its reader looks, and asks again */
	KUNIT_EXPECT_EQ(test, wants[0].step, KBR_REMOTE_READY);
	kbr_rem_asks(rt, 2, S64_MIN);
	KUNIT_EXPECT_EQ(test, kbr_remote_read(&wants[0], 0, &chunk, &bounds), 0);
	kbr_remote_end(rt->broker, kbr_rem_asks(rt, 2, 0));
	for (i = 0; i < 100; i++)
		kbr_remote_cancel(&wants[i]);
	kbr_rem_end(rt);
}

/* Who asks where the leader's log ends, while this broker comes to lead */
struct kbr_rem_asker {
	struct work_struct work;
	struct kbr_partition *part;
	struct kbr_remote_bounds bounds;
	int err;
};

static void kbr_rem_ask_work(struct work_struct *work)
{
	struct kbr_rem_asker *asker = container_of(work, struct kbr_rem_asker, work);

	asker->err = kbr_remote_get_bounds(asker->part, &asker->bounds);
}

/* Nobody else is asked then, and it is not waited for. */
static void kbr_remote_test_leads(struct kunit *test)
{
	struct kbr_rem_test *rt = kbr_rem_begin(test);
	struct kbr_rem_asker asker = { .part = rt->part, .err = 1 };

	INIT_WORK_ONSTACK(&asker.work, kbr_rem_ask_work);
	queue_work(system_unbound_wq, &asker.work);
	KUNIT_EXPECT_TRUE(test, kbr_test_until(kbr_remote_waits(rt->broker, 2)));
	rt->state.replicas = (struct kbr_id_set) { 3, { 1, 2, 3 } };
	rt->state.isr = rt->state.replicas;
	kbr_rem_lead(rt, 1);
	kbr_test_until(READ_ONCE(asker.err) <= 0);
	KUNIT_EXPECT_EQ(test, READ_ONCE(asker.err), -ESTALE);
	/* or it is ended with the topic */
	if (READ_ONCE(asker.err) > 0)
		kbr_test_delete(rt->tb, "t");
	flush_work(&asker.work);
	destroy_work_on_stack(&asker.work);
	kbr_rem_end(rt);
}

/* However many partitions wait for new records, one request asks for all, and none follows it. */
static void kbr_remote_test_many(struct kunit *test)
{
	struct kbr_rem_test *rt = kbr_rem_begin(test);
	struct kbr_remote_request *request, *next;
	struct kbr_remote_bounds bounds;
	struct kbr_remote_chunk *chunk;
	struct kbr_remote_want *wants;
	struct kbr_partition *part;
	struct kbr_refusal why;
	struct kbr_topic *many;
	unsigned int i;

	wants = kunit_kcalloc(test, 300, sizeof(*wants), GFP_KERNEL);
	KUNIT_ASSERT_NOT_NULL(test, wants);
	KUNIT_ASSERT_EQ(test, kbr_test_create(rt->tb, "many", 300, NULL, NULL), 0);
	many = kbr_test_topic(rt->tb, "many");
	KUNIT_ASSERT_NOT_NULL(test, many);
	for (i = 0; i < 300; i++) {
		part = kbr_topic_partition(many, i);
		KUNIT_ASSERT_EQ(test, kbr_replica_alloc(part), 0);
		KUNIT_ASSERT_EQ(test, kbr_replica_apply(part, &rt->state, &why), 0);
		kbr_remote_want_init(&wants[i], part);
		KUNIT_ASSERT_EQ(test, kbr_remote_read(&wants[i], 0, &chunk, &bounds), 0);
	}
	request = kbr_remote_next(rt->broker, 2);
	KUNIT_ASSERT_NOT_NULL(test, request);
	KUNIT_EXPECT_EQ(test, request->count, 300U);
	kbr_rem_asks(rt, 2, S64_MIN);
	/* one more comes: it takes the others along, and nothing is left when the first is answered */
	kbr_rem_expect(rt, 0, 0, 0, -1);
	next = kbr_remote_next(rt->broker, 2);
	KUNIT_ASSERT_NOT_NULL(test, next);
	KUNIT_EXPECT_EQ(test, next->count, 301U);
	kbr_remote_end(rt->broker, request);
	kbr_rem_asks(rt, 2, S64_MIN);
	kbr_remote_end(rt->broker, next);
	for (i = 0; i < 300; i++)
		kbr_remote_cancel(&wants[i]);
	kbr_topic_put(many);
	kbr_rem_end(rt);
}

/* The last batch that was built is a part of @producer's transaction, or, with @marker, its end. */
static void kbr_rem_transact(struct kbr_rem_test *rt, size_t at, s64 producer, bool marker)
{
	struct kbr_batch batch;

	KUNIT_ASSERT_EQ(rt->test, kbr_batch_decode(&batch, rt->buf + at, rt->len - at), 0);
	batch.attributes |= KBR_BATCH_TRANSACTIONAL | (marker ? KBR_BATCH_CONTROL : 0);
	batch.producer_id = producer;
	kbr_batch_encode_header(&batch, rt->buf + at);
	kbr_batch_seal(rt->buf + at, batch.size);
}

static ssize_t kbr_rem_read_lines(struct kbr_rem_test *rt, struct kbr_open *open, char *buf,
				  size_t size)
{
	struct kvec vec = { .iov_base = buf, .iov_len = size };
	struct iov_iter to;

	iov_iter_kvec(&to, ITER_DEST, &vec, 1, size);
	return kbr_open_try_read(open, &to, false, false);
}

/*
 * What the leader calls aborted is left out: here the first of two transactions of one producer,
 * and one whose marker comes later. Who wants all gets it.
 */
static void kbr_remote_test_aborted(struct kunit *test)
{
	const struct kbr_remote_bounds bounds = { .start = 0, .hw = 20, .stable = 20 };
	static const struct { s64 producer; bool marker; size_t len; } batches[] = {
		{ 7, false, 10 }, { 7, true, 6 }, { 7, false, 11 }, { 8, false, 12 }, { -1, false, 13 },
	};
	struct kbr_rem_test *rt = kbr_rem_begin(test);
	struct kbr_aborted_list aborted = { .count = 2, .room = 2 };
	struct kbr_open *open = kunit_kzalloc(test, sizeof(*open), GFP_KERNEL);
	struct kbr_remote_request *request;
	struct kbr_str records;
	unsigned int i, round;
	char buf[200];
	size_t at;

	KUNIT_ASSERT_NOT_NULL(test, open);
	open->part = rt->part;
	kbr_open_init_writer(open);
	KUNIT_ASSERT_EQ(test, kbr_open_init_reader(open), 0);
	KUNIT_ASSERT_EQ(test, kbr_handle_add(&open->handle, rt->topic, 0, FMODE_READ), 0);
	for (round = 0; round < 2; round++) {
		open->handle.uncommitted = round;
		mutex_lock(&open->reader.lock);
		kbr_reader_seek(open, 0, 0);
		mutex_unlock(&open->reader.lock);
		KUNIT_EXPECT_EQ(test, kbr_rem_read_lines(rt, open, buf, sizeof(buf)), -EAGAIN);
		request = kbr_rem_asks(rt, 2, 0);
		rt->end = 0;
		for (i = 0; i < ARRAY_SIZE(batches); i++) {
			at = rt->len;
			kbr_rem_batch(rt, 1, batches[i].len);
			if (batches[i].producer >= 0)
				kbr_rem_transact(rt, at, batches[i].producer, batches[i].marker);
		}
		aborted.txn = kvcalloc(2, sizeof(*aborted.txn), GFP_KERNEL);
		KUNIT_ASSERT_NOT_NULL(test, aborted.txn);
		aborted.count = 2;
		aborted.room = 2;
		aborted.txn[0] = (struct kbr_txn_aborted) { .producer = 8, .first = 3, .last = S64_MAX };
		aborted.txn[1] = (struct kbr_txn_aborted) { .producer = 7, .first = 0, .last = S64_MAX };
		records = (struct kbr_str) { .at = rt->buf, .len = rt->len };
		kbr_remote_answer_records(request, &request->queries[0], 0, &bounds, &records, &aborted);
		kvfree(aborted.txn);
		kbr_remote_end(rt->broker, request);
		rt->len = 0;
		KUNIT_EXPECT_EQ(test, kbr_rem_read_lines(rt, open, buf, sizeof(buf)),
				round ? 11 + 12 + 13 + 14 : 12 + 14);
		kbr_remote_end(rt->broker, kbr_rem_asks(rt, 2, 5));
	}
	kbr_reader_forget_remote(open);
	kbr_handle_del(&open->handle);
	kbr_open_destroy_reader(open);
	kbr_open_destroy_writer(open);
	kbr_rem_end(rt);
}

static struct kunit_case kbr_remote_cases[] = {
	KUNIT_CASE(kbr_remote_test_shared),
	KUNIT_CASE(kbr_remote_test_order),
	KUNIT_CASE(kbr_remote_test_leaders),
	KUNIT_CASE(kbr_remote_test_nonsense),
	KUNIT_CASE(kbr_remote_test_room),
	KUNIT_CASE(kbr_remote_test_leads),
	KUNIT_CASE(kbr_remote_test_many),
	KUNIT_CASE(kbr_remote_test_aborted),
	{}
};

static struct kunit_suite kbr_remote_suite = {
	.name = "kbroker_remote",
	.exit = kbr_test_cleanup,
	.test_cases = kbr_remote_cases,
};
kunit_test_suite(kbr_remote_suite);
