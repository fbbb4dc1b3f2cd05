// SPDX-License-Identifier: GPL-2.0-only
/*
 * A follower's fetch session: a request looks at the partitions that have changed, hears of
 * whatever changes while it waits, and looks at all of them now and then. This broker is node 1
 * and leads; node 2 follows.
 */
#include <kunit/test.h>

#include "base/clock.h"
#include "base/error.h"
#include "broker/partition_life.h"
#include "broker/replica.h"
#include "broker/replica_defer.h"
#include "broker/replica_resign.h"
#include "codec/kafka_error.h"
#include "codec/proto/fetched.h"
#include "server/fetch_session.h"
#include "tests/lib/server_test.h"

#define KBR_WATCH_PARTS	20
/* Long before it is time for a look at all, however slow the test is */
#define KBR_WATCH_JUST	(-10 * KBR_TEST_LONG_MS)

/**
 * struct kbr_watch_test - the fixture
 * @ts: broker and connection
 * @topic: "t"
 * @session: id of the follower's session
 * @epoch: that its next request has
 * @max_bytes: limit of the next response
 * @defers: the follower can wait for a new high watermark
 */
struct kbr_watch_test {
	struct kbr_test_server *ts;
	struct kbr_topic *topic;
	s32 session;
	s32 epoch;
	s32 max_bytes;
	bool defers;
};

static struct kbr_partition *kbr_watch_part(struct kbr_watch_test *wt, unsigned int index)
{
	return kbr_topic_partition(wt->topic, index);
}

/* The follower asks for @count partitions from @first on, from @offset on. */
static struct kbr_test_request *kbr_watch_ask(struct kbr_watch_test *wt, s32 first, s32 count,
					      s64 offset)
{
	struct kbr_test_request *tr = kbr_test_request(wt->ts, KBR_API_FETCH, 12);
	struct kbr_wire_writer *w = &tr->body;
	s32 i;

	kbr_put_s32(w, 2);
	kbr_put_s32(w, KBR_TEST_LONG_MS);
	kbr_put_s32(w, 1);
	kbr_put_s32(w, wt->max_bytes);
	kbr_put_s8(w, 0);
	kbr_put_s32(w, wt->session);
	kbr_put_s32(w, wt->epoch++);
	kbr_put_count(w, count > 0);
	if (count) {
		kbr_put_string(w, "t");
		kbr_put_count(w, count);
	}
	for (i = first; i < first + count; i++) {
		kbr_put_s32(w, i);
		kbr_put_s32(w, 0);
		kbr_put_s64(w, offset);
		kbr_put_s32(w, offset ? 0 : -1);
		kbr_put_s64(w, 0);
		kbr_put_s32(w, 1 << 20);
		kbr_put_uvarint(w, wt->defers);
		if (wt->defers)
			kbr_put_tag(w, KBR_TAG_FETCH_DEFER, 0);
	}
	if (count)
		kbr_put_tags(w);
	kbr_put_count(w, 0);
	kbr_put_string(w, "");
	kbr_put_tags(w);
	kbr_test_send(tr);
	return tr;
}

/* Expect an answer with one partition, @index; returns its Kafka error. */
static s16 kbr_watch_answer(struct kbr_test_request *tr, s32 index, s64 *hw)
{
	struct kbr_wire_reader *r = &tr->reply;
	s16 error;

	KUNIT_ASSERT_EQ(tr->ts->test, kbr_test_finish(tr), KBR_REQUEST_DONE);
	kbr_get_s32(r);
	KUNIT_EXPECT_EQ(tr->ts->test, kbr_get_s16(r), 0);
	kbr_get_s32(r);
	KUNIT_ASSERT_EQ(tr->ts->test, kbr_get_count(r), 1);
	KUNIT_EXPECT_EQ(tr->ts->test, kbr_test_read_topic(tr, "t"), 1);
	KUNIT_EXPECT_EQ(tr->ts->test, kbr_get_s32(r), index);
	error = kbr_get_s16(r);
	*hw = kbr_get_s64(r);
	return error;
}

static void kbr_watch_begin(struct kunit *test, struct kbr_watch_test *wt)
{
	struct kbr_replica_state state = {
		.leader = 1,
		.replicas = { 2, { 1, 2 } },
		.isr = { 2, { 1, 2 } },
	};
	struct kbr_test_request *tr;
	struct kbr_refusal why;
	unsigned int i;

	*wt = (struct kbr_watch_test) { .max_bytes = 1 << 20 };
	wt->ts = kbr_test_server_begin(test);
	KUNIT_ASSERT_EQ(test, kbr_test_create(wt->ts->tb, "t", KBR_WATCH_PARTS, "flush.policy", "async"), 0);
	wt->topic = kbr_test_topic(wt->ts->tb, "t");
	KUNIT_ASSERT_NOT_NULL(test, wt->topic);
	for (i = 0; i < KBR_WATCH_PARTS; i++) {
		KUNIT_ASSERT_EQ(test, kbr_replica_alloc(kbr_watch_part(wt, i)), 0);
		kbr_partition_quiesce(kbr_watch_part(wt, i), KBR_PARTITION_FOLLOWER);
		KUNIT_ASSERT_EQ(test, kbr_replica_apply(kbr_watch_part(wt, i), &state, &why), 0);
	}
	wt->ts->conn.peer_id = 2;
	wt->ts->conn.peer_epoch = 12;
	/* a new session is answered once there is something */
	KUNIT_ASSERT_GE(test, kbr_test_produce(kbr_watch_part(wt, 0), "first", KBR_ACKS_LEADER), 0);
	tr = kbr_watch_ask(wt, 0, KBR_WATCH_PARTS, 0);
	KUNIT_ASSERT_EQ(test, kbr_test_finish(tr), KBR_REQUEST_DONE);
	kbr_get_s32(&tr->reply);
	KUNIT_EXPECT_EQ(test, kbr_get_s16(&tr->reply), 0);
	wt->session = kbr_get_s32(&tr->reply);
	KUNIT_ASSERT_GT(test, wt->session, 0);
	kbr_test_release(tr);
}

static void kbr_watch_end(struct kbr_watch_test *wt)
{
	kbr_fetch_sessions_forget(&wt->ts->server);
	kbr_topic_put(wt->topic);
	kbr_test_server_end(wt->ts);
}

/*
 * Before a request: all were looked at @ago_ms ago; KBR_WATCH_JUST: it is not time for that
 * again. Count those that are looked at from now on.
 */
static void kbr_watch_next(struct kbr_watch_test *wt, s64 ago_ms)
{
	struct kbr_fetch_session *session;
	unsigned int i;

	session = kbr_fetch_session_begin(&wt->ts->server, wt->session, wt->epoch++);
	KUNIT_ASSERT_FALSE(wt->ts->test, IS_ERR(session));
	session->looked = kbr_clock_mono_ms() - ago_ms;
	kbr_fetch_session_end(session);
	for (i = 0; i < KBR_WATCH_PARTS; i++)
		kbr_watch_part(wt, i)->replicas->progress[0].broker_epoch = -1;
}

static unsigned int kbr_watch_looked(struct kbr_watch_test *wt)
{
	unsigned int i, count = 0;

	for (i = 0; i < KBR_WATCH_PARTS; i++)
		count += kbr_watch_part(wt, i)->replicas->progress[0].broker_epoch >= 0;
	return count;
}

static void kbr_watch_test_changes(struct kunit *test)
{
	struct kbr_test_request *tr;
	struct kbr_watch_test wt;
	s64 hw;

	kbr_watch_begin(test, &wt);
	/* The first request of a session looks at all, and the follower learns the high watermark. */
	kbr_watch_next(&wt, KBR_SESSION_LOOK_MS);
	tr = kbr_watch_ask(&wt, 0, 1, 1);
	KUNIT_EXPECT_EQ(test, kbr_watch_answer(tr, 0, &hw), 0);
	KUNIT_EXPECT_EQ(test, hw, 1);
	KUNIT_EXPECT_EQ(test, kbr_watch_looked(&wt), KBR_WATCH_PARTS);
	kbr_test_release(tr);
	/* that it was told is noted */
	kbr_watch_next(&wt, KBR_WATCH_JUST);
	tr = kbr_watch_ask(&wt, 0, 0, 0);
	KUNIT_EXPECT_EQ(test, tr->req.state, KBR_REQUEST_PARKED);
	KUNIT_EXPECT_EQ(test, kbr_watch_looked(&wt), 1);
	KUNIT_EXPECT_EQ(test, kbr_watch_part(&wt, 0)->replicas->progress[0].hw, 1);
	/* what comes to another one wakes it */
	KUNIT_ASSERT_GE(test, kbr_test_produce(kbr_watch_part(&wt, 7), "x", KBR_ACKS_LEADER), 0);
	KUNIT_EXPECT_EQ(test, kbr_watch_answer(tr, 7, &hw), 0);
	KUNIT_EXPECT_EQ(test, hw, 0);
	KUNIT_EXPECT_GT(test, tr->req.slices_bytes, 0);
	kbr_test_release(tr);
	kbr_watch_next(&wt, KBR_WATCH_JUST);
	tr = kbr_watch_ask(&wt, 7, 1, 1);
	KUNIT_EXPECT_EQ(test, kbr_watch_answer(tr, 7, &hw), 0);
	KUNIT_EXPECT_EQ(test, hw, 1);
	KUNIT_EXPECT_EQ(test, kbr_watch_looked(&wt), 1);
	kbr_test_release(tr);
	/* what came between two requests is news for the second */
	kbr_watch_next(&wt, KBR_WATCH_JUST);
	KUNIT_ASSERT_GE(test, kbr_test_produce(kbr_watch_part(&wt, 9), "x", KBR_ACKS_LEADER), 0);
	tr = kbr_watch_ask(&wt, 0, 0, 0);
	KUNIT_EXPECT_EQ(test, kbr_watch_answer(tr, 9, &hw), 0);
	kbr_test_release(tr);
	/* Its progress is judged by time: all are looked at now and then. */
	kbr_watch_next(&wt, KBR_SESSION_LOOK_MS);
	tr = kbr_watch_ask(&wt, 9, 1, 1);
	KUNIT_EXPECT_EQ(test, kbr_watch_answer(tr, 9, &hw), 0);
	KUNIT_EXPECT_EQ(test, kbr_watch_looked(&wt), KBR_WATCH_PARTS);
	kbr_test_release(tr);
	/* more often if a follower soon counts as one that lags */
	WRITE_ONCE(wt.ts->server.broker->config.replica_lag_time_max_ms, KBR_SESSION_LOOK_MS);
	kbr_watch_next(&wt, KBR_SESSION_LOOK_MS / 4);
	tr = kbr_watch_ask(&wt, 0, 0, 0);
	KUNIT_EXPECT_EQ(test, tr->req.state, KBR_REQUEST_PARKED);
	KUNIT_EXPECT_EQ(test, kbr_watch_looked(&wt), KBR_WATCH_PARTS);
	kbr_test_release(tr);
	/* a log start that moved is news, too */
	kbr_watch_next(&wt, KBR_WATCH_JUST);
	tr = kbr_watch_ask(&wt, 0, 0, 0);
	KUNIT_EXPECT_EQ(test, tr->req.state, KBR_REQUEST_PARKED);
	kbr_test_release(tr);
	kbr_watch_next(&wt, KBR_WATCH_JUST);
	KUNIT_EXPECT_EQ(test, kbr_partition_delete_records(kbr_watch_part(&wt, 0), 1), 0);
	tr = kbr_watch_ask(&wt, 0, 0, 0);
	KUNIT_EXPECT_EQ(test, kbr_watch_answer(tr, 0, &hw), 0);
	KUNIT_EXPECT_EQ(test, kbr_watch_looked(&wt), 1);
	kbr_test_release(tr);
	kbr_watch_end(&wt);
}

/* Send the follower one more record of partition 0, and return the request that reports it. */
static struct kbr_test_request *kbr_watch_commit(struct kbr_watch_test *wt)
{
	struct kbr_partition *part = kbr_watch_part(wt, 0);
	s64 end = kbr_test_produce(part, "x", KBR_ACKS_LEADER), hw;
	struct kbr_test_request *tr = kbr_watch_ask(wt, 0, 1, end);

	kbr_watch_answer(tr, 0, &hw);
	kbr_test_release(tr);
	return kbr_watch_ask(wt, 0, 1, end + 1);
}

/* Expect that @tr is answered, with the present high watermark and @records or none. */
static void kbr_watch_expect_hw(struct kbr_watch_test *wt, struct kbr_test_request *tr,
				bool records)
{
	s64 hw;

	KUNIT_EXPECT_EQ(wt->ts->test, kbr_watch_answer(tr, 0, &hw), 0);
	KUNIT_EXPECT_EQ(wt->ts->test, hw, kbr_partition_hw(kbr_watch_part(wt, 0)));
	KUNIT_EXPECT_EQ(wt->ts->test, tr->req.slices_bytes > 0, records);
	kbr_test_release(tr);
}

/* A follower that can wait gets a new high watermark with the next records, or soon without. */
static void kbr_watch_test_defers(struct kunit *test)
{
	struct kbr_test_request *tr;
	struct kbr_watch_test wt;
	ktime_t soon;

	kbr_watch_begin(test, &wt);
	wt.defers = true;
	tr = kbr_watch_ask(&wt, 0, 1, 1);
	KUNIT_EXPECT_EQ_MSG(test, tr->req.state, KBR_REQUEST_DONE, "the first of a leader");
	kbr_watch_expect_hw(&wt, tr, false);

	tr = kbr_watch_commit(&wt);
	soon = ktime_add_ms(kbr_clock_mono_ns(), KBR_DEFER_HW_MS + 1);
	KUNIT_EXPECT_LE(test, tr->req.deadline, soon);
	kbr_watch_expect_hw(&wt, tr, false);

	/* On a slow machine the deferral can end before the request has parked. */
	soon = ktime_add_ms(soon, KBR_TEST_LONG_MS);
	for (tr = kbr_watch_commit(&wt); tr->req.state != KBR_REQUEST_PARKED &&
	     ktime_before(kbr_clock_mono_ns(), soon); tr = kbr_watch_commit(&wt))
		kbr_watch_expect_hw(&wt, tr, false);
	KUNIT_EXPECT_EQ(test, tr->req.state, KBR_REQUEST_PARKED);
	KUNIT_EXPECT_GE(test, kbr_test_produce(kbr_watch_part(&wt, 0), "x", KBR_ACKS_LEADER), 0);
	kbr_watch_expect_hw(&wt, tr, true);

	wt.defers = false;
	tr = kbr_watch_ask(&wt, 0, 1, kbr_log_end(&kbr_watch_part(&wt, 0)->log));
	KUNIT_EXPECT_EQ_MSG(test, tr->req.state, KBR_REQUEST_DONE, "for a follower with readers");
	kbr_watch_expect_hw(&wt, tr, false);
	kbr_watch_end(&wt);
}

/* The end of a leadership, and of the topic, reach a follower that waits. */
static void kbr_watch_test_ends(struct kunit *test)
{
	struct kbr_test_request *tr;
	struct kbr_watch_test wt;
	s64 hw;

	kbr_watch_begin(test, &wt);
	tr = kbr_watch_ask(&wt, 0, 1, 1);
	kbr_watch_answer(tr, 0, &hw);
	kbr_test_release(tr);
	kbr_watch_next(&wt, KBR_WATCH_JUST);
	tr = kbr_watch_ask(&wt, 0, 0, 0);
	KUNIT_EXPECT_EQ(test, tr->req.state, KBR_REQUEST_PARKED);
	kbr_partition_quiesce(kbr_watch_part(&wt, 3), KBR_PARTITION_FOLLOWER);
	KUNIT_EXPECT_NE(test, kbr_watch_answer(tr, 3, &hw), 0);
	kbr_test_release(tr);
	/* one that waits may go at any time */
	tr = kbr_watch_ask(&wt, 3, 1, 0);
	kbr_test_release(tr);
	KUNIT_ASSERT_GE(test, kbr_test_produce(kbr_watch_part(&wt, 5), "x", KBR_ACKS_LEADER), 0);
	KUNIT_EXPECT_EQ(test, kbr_test_delete(wt.ts->tb, "t"), 0);
	kbr_watch_end(&wt);
}

/* A full response still refuses an old leader epoch: the follower's log was not compared, and may diverge. */
static void kbr_watch_test_full(struct kunit *test)
{
	const struct kbr_replica_state later = {
		.leader = 1,
		.leader_epoch = 1,
		.partition_epoch = 1,
		.replicas = { 2, { 1, 2 } },
		.isr = { 1, { 1 } },
	};
	struct kbr_fetched_part fetched;
	struct kbr_test_request *tr;
	struct kbr_watch_test wt;
	struct kbr_refusal why;

	kbr_watch_begin(test, &wt);
	KUNIT_EXPECT_GE(test, kbr_test_produce(kbr_watch_part(&wt, 1), "x", KBR_ACKS_LEADER), 0);
	KUNIT_EXPECT_EQ(test, kbr_replica_apply(kbr_watch_part(&wt, 1), &later, &why), 0);
	wt.epoch = 0;
	wt.max_bytes = 1;
	tr = kbr_watch_ask(&wt, 0, 2, 0);
	KUNIT_EXPECT_EQ(test, kbr_test_finish(tr), KBR_REQUEST_DONE);
	KUNIT_EXPECT_GT(test, tr->req.slices_bytes, 1);
	kbr_get_s32(&tr->reply);
	kbr_get_s16(&tr->reply);
	kbr_get_s32(&tr->reply);
	KUNIT_EXPECT_EQ(test, kbr_get_count(&tr->reply), 1);
	KUNIT_EXPECT_EQ(test, kbr_test_read_topic(tr, "t"), 2);
	/* Skip partition 0. Its records are not in the reply, but in a slice. */
	KUNIT_EXPECT_EQ(test, kbr_get_s32(&tr->reply), 0);
	kbr_get_s16(&tr->reply);
	kbr_get_s64(&tr->reply);
	kbr_get_s64(&tr->reply);
	kbr_get_s64(&tr->reply);
	kbr_get_nullable_count(&tr->reply);
	kbr_get_s32(&tr->reply);
	kbr_get_uvarint(&tr->reply);
	kbr_get_tags(&tr->reply);
	kbr_fetched_get_part(&tr->reply, &fetched);
	KUNIT_EXPECT_EQ(test, fetched.index, 1);
	KUNIT_EXPECT_EQ(test, fetched.code, kbr_error_to_kafka(-ESTALE));
	KUNIT_EXPECT_EQ(test, fetched.hw, -1);
	kbr_test_release(tr);
	kbr_watch_end(&wt);
}

/* Ask for the end of partition 0 with ListOffsets, and return the Kafka error. */
static s16 kbr_watch_list_end(struct kbr_watch_test *wt)
{
	struct kbr_test_request *tr = kbr_test_request(wt->ts, KBR_API_LIST_OFFSETS, 1);
	s16 code;

	kbr_put_s32(&tr->body, -1);
	kbr_put_count(&tr->body, 1);
	kbr_put_string(&tr->body, "t");
	kbr_put_count(&tr->body, 1);
	kbr_put_s32(&tr->body, 0);
	kbr_put_s64(&tr->body, -1);
	kbr_test_ask(tr);
	kbr_get_count(&tr->reply);
	kbr_test_read_topic(tr, "t");
	kbr_get_s32(&tr->reply);
	code = kbr_get_s16(&tr->reply);
	kbr_test_release(tr);
	return code;
}

/* A broker that has stepped down does not answer as the leader, although its log has failed. */
static void kbr_watch_test_resigned(struct kunit *test)
{
	struct kbr_test_request *tr;
	struct kbr_watch_test wt;
	s64 hw;

	kbr_watch_begin(test, &wt);
	tr = kbr_watch_ask(&wt, 0, 1, 1);
	kbr_watch_answer(tr, 0, &hw);
	kbr_test_release(tr);
	KUNIT_EXPECT_EQ(test, kbr_watch_list_end(&wt), 0);
	tr = kbr_watch_ask(&wt, 0, 0, 0);
	KUNIT_EXPECT_EQ(test, tr->req.state, KBR_REQUEST_PARKED);
	KUNIT_EXPECT_GE(test, kbr_test_produce(kbr_watch_part(&wt, 0), "x", KBR_ACKS_LEADER), 0);
	kbr_partition_fail(kbr_watch_part(&wt, 0), -EIO, -1);
	kbr_replica_resign(kbr_watch_part(&wt, 0));
	KUNIT_EXPECT_EQ(test, kbr_watch_answer(tr, 0, &hw), kbr_error_to_kafka(-EREMOTE));
	kbr_test_release(tr);
	KUNIT_EXPECT_EQ(test, kbr_watch_list_end(&wt), kbr_error_to_kafka(-EREMOTE));
	kbr_watch_end(&wt);
}

static struct kunit_case kbr_watch_cases[] = {
	KUNIT_CASE(kbr_watch_test_changes),
	KUNIT_CASE(kbr_watch_test_defers),
	KUNIT_CASE(kbr_watch_test_ends),
	KUNIT_CASE(kbr_watch_test_full),
	KUNIT_CASE(kbr_watch_test_resigned),
	{}
};

static struct kunit_suite kbr_watch_suite = {
	.name = "kbroker_fetch_watch",
	.exit = kbr_test_cleanup,
	.test_cases = kbr_watch_cases,
};
kunit_test_suite(kbr_watch_suite);
