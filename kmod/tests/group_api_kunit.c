// SPDX-License-Identifier: GPL-2.0-only
/*
 * Requests of consumer groups: their encoding in every version, which of them wait and for
 * what, what happens if the client disconnects, and how much one request may ask for. The
 * suites of the group coordinator test the meaning of the responses.
 */
#include <kunit/test.h>
#include <linux/cred.h>
#include <linux/delay.h>
#include <linux/slab.h>

#include "control/config_set.h"
#include "groups/group_internal.h"
#include "ops/acl_ops.h"
#include "tests/lib/proto_responses.h"
#include "tests/lib/server_test.h"

/* A fixture whose rebalances begin at once, with a topic */
static struct kbr_test_server *kbr_gapi_begin(struct kunit *test)
{
	struct kbr_test_server *ts = kbr_test_server_begin(test);

	KUNIT_ASSERT_EQ(test, kbr_config_set_put(&ts->tb->configs,
						 "group.initial.rebalance.delay.ms", "0"), 0);
	KUNIT_ASSERT_EQ(test, kbr_config_set_put(&ts->tb->configs, "offsets.topic.num.partitions",
						 "2"), 0);
	kbr_test_server_restart(ts);
	KUNIT_ASSERT_EQ(test, kbr_test_create(ts->tb, "t", 3, NULL, NULL), 0);
	return ts;
}

static void kbr_gapi_skip_throttle(struct kbr_test_request *tr, s16 since)
{
	if (tr->req.header.version >= since)
		KUNIT_EXPECT_EQ(tr->ts->test, kbr_get_s32(&tr->reply), 0);
}

/* ---- members ---- */

/** struct kbr_gapi_joined - the answer to a JoinGroup */
struct kbr_gapi_joined {
	s16 error;
	s32 generation;
	s32 members;
	char id[80];
	char leader[80];
};

static struct kbr_test_request *kbr_gapi_join_request(struct kbr_test_server *ts, s16 version,
						      const char *group, const char *member,
						      const char *instance, s32 protocols)
{
	struct kbr_test_request *tr = kbr_test_request(ts, KBR_API_JOIN_GROUP, version);

	kbr_put_string(&tr->body, group);
	kbr_put_s32(&tr->body, 30000);
	if (version >= 1)
		kbr_put_s32(&tr->body, 60000);
	kbr_put_string(&tr->body, member);
	if (version >= 5)
		kbr_put_string(&tr->body, instance);
	kbr_put_string(&tr->body, "consumer");
	kbr_put_count(&tr->body, protocols);
	while (protocols--) {
		kbr_put_string(&tr->body, "range");
		kbr_put_bytes(&tr->body, "meta", 4);
		kbr_put_tags(&tr->body);
	}
	if (version >= 8)
		kbr_put_string(&tr->body, "why");
	kbr_put_tags(&tr->body);
	return tr;
}

static void kbr_gapi_join_read(struct kbr_test_request *tr, struct kbr_gapi_joined *got)
{
	struct kbr_wire_reader *r = &tr->reply;
	struct kunit *test = tr->ts->test;
	s16 version = tr->req.header.version;
	struct kbr_str text;
	s32 i;

	kbr_gapi_skip_throttle(tr, 2);
	got->error = kbr_get_s16(r);
	got->generation = kbr_get_s32(r);
	if (version >= 7) {
		text = kbr_get_nullable_string(r);
		KUNIT_EXPECT_TRUE(test,
				  got->error ? text.len < 0 : kbr_str_equal(&text, "consumer"));
	}
	kbr_get_string(r);
	text = kbr_get_string(r);
	KUNIT_EXPECT_EQ(test, kbr_str_copy(&text, got->leader, sizeof(got->leader)), 0);
	if (version >= 9)
		KUNIT_EXPECT_FALSE(test, kbr_get_bool(r));
	text = kbr_get_string(r);
	KUNIT_EXPECT_EQ(test, kbr_str_copy(&text, got->id, sizeof(got->id)), 0);
	got->members = kbr_get_count(r);
	for (i = 0; i < got->members; i++) {
		kbr_get_string(r);
		if (version >= 5)
			kbr_get_nullable_string(r);
		text = kbr_get_bytes(r);
		KUNIT_EXPECT_TRUE(test, kbr_str_equal(&text, "meta"));
		kbr_get_tags(r);
	}
	kbr_test_expect_end(tr);
}

static void kbr_gapi_join(struct kbr_test_server *ts, s16 version, const char *group,
			  const char *member, struct kbr_gapi_joined *got)
{
	struct kbr_test_request *tr;

	tr = kbr_gapi_join_request(ts, version, group, member, NULL, 1);
	kbr_test_ask(tr);
	kbr_gapi_join_read(tr, got);
}

static struct kbr_test_request *kbr_gapi_member_request(struct kbr_test_server *ts, s16 key,
							s16 version, const char *group,
							s32 generation, const char *member)
{
	struct kbr_test_request *tr = kbr_test_request(ts, key, version);

	kbr_put_string(&tr->body, group);
	kbr_put_s32(&tr->body, generation);
	kbr_put_string(&tr->body, member);
	if (version >= (key == KBR_API_OFFSET_COMMIT ? 7 : 3))
		kbr_put_string(&tr->body, NULL);
	return tr;
}

static struct kbr_test_request *kbr_gapi_sync_request(struct kbr_test_server *ts, s16 version,
						      const char *group, s32 generation,
						      const char *member, const char *share)
{
	struct kbr_test_request *tr;

	tr = kbr_gapi_member_request(ts, KBR_API_SYNC_GROUP, version, group, generation, member);
	if (version >= 5) {
		kbr_put_string(&tr->body, "consumer");
		kbr_put_string(&tr->body, "range");
	}
	kbr_put_count(&tr->body, share ? 1 : 0);
	if (share) {
		kbr_put_string(&tr->body, member);
		kbr_put_bytes(&tr->body, share, strlen(share));
		kbr_put_tags(&tr->body);
	}
	kbr_put_tags(&tr->body);
	return tr;
}

static void kbr_gapi_sync_expect(struct kbr_test_request *tr, s16 error, const char *share)
{
	struct kunit *test = tr->ts->test;
	struct kbr_str got;

	kbr_gapi_skip_throttle(tr, 1);
	KUNIT_EXPECT_EQ(test, kbr_get_s16(&tr->reply), error);
	if (tr->req.header.version >= 5) {
		got = kbr_get_nullable_string(&tr->reply);
		KUNIT_EXPECT_TRUE(test, error ? got.len < 0 : kbr_str_equal(&got, "consumer"));
		got = kbr_get_nullable_string(&tr->reply);
		KUNIT_EXPECT_TRUE(test, error ? got.len < 0 : kbr_str_equal(&got, "range"));
	}
	got = kbr_get_bytes(&tr->reply);
	KUNIT_EXPECT_TRUE_MSG(test, kbr_str_equal(&got, share), "not %s", share);
	kbr_test_expect_end(tr);
}

static s16 kbr_gapi_heartbeat(struct kbr_test_server *ts, s16 version, const char *group,
			      s32 generation, const char *member)
{
	struct kbr_test_request *tr;
	s16 error;

	tr = kbr_gapi_member_request(ts, KBR_API_HEARTBEAT, version, group, generation, member);
	kbr_put_tags(&tr->body);
	kbr_test_ask(tr);
	kbr_gapi_skip_throttle(tr, 1);
	error = kbr_get_s16(&tr->reply);
	kbr_test_expect_end(tr);
	return error;
}

static s16 kbr_gapi_leave(struct kbr_test_server *ts, s16 version, const char *group,
			  const char *member)
{
	struct kbr_test_request *tr = kbr_test_request(ts, KBR_API_LEAVE_GROUP, version);
	struct kunit *test = ts->test;
	struct kbr_str id;
	s16 error;

	kbr_put_string(&tr->body, group);
	if (version >= 3)
		kbr_put_count(&tr->body, 1);
	kbr_put_string(&tr->body, member);
	if (version >= 3)
		kbr_put_string(&tr->body, NULL);
	if (version >= 5)
		kbr_put_string(&tr->body, "why");
	kbr_put_tags(&tr->body);
	kbr_put_tags(&tr->body);
	kbr_test_ask(tr);
	kbr_gapi_skip_throttle(tr, 1);
	error = kbr_get_s16(&tr->reply);
	if (version >= 3 && !error) {
		KUNIT_EXPECT_EQ(test, kbr_get_count(&tr->reply), 1);
		id = kbr_get_string(&tr->reply);
		KUNIT_EXPECT_TRUE(test, kbr_str_equal(&id, member));
		KUNIT_EXPECT_EQ(test, kbr_get_nullable_string(&tr->reply).len, -1);
		error = kbr_get_s16(&tr->reply);
		kbr_get_tags(&tr->reply);
	} else if (version >= 3) {
		KUNIT_EXPECT_EQ(test, kbr_get_count(&tr->reply), 0);
	}
	kbr_test_expect_end(tr);
	return error;
}

/* A member's life, in every version */
static void kbr_gapi_test_life(struct kunit *test)
{
	struct kbr_test_server *ts = kbr_gapi_begin(test);
	struct kbr_gapi_joined got, first;
	struct kbr_test_request *tr;
	s16 version, v;
	char group[8];

	for (version = 0; version <= 9; version++) {
		v = min_t(s16, version, 4);
		snprintf(group, sizeof(group), "g%d", version);
		kbr_gapi_join(ts, version, group, "", &got);
		KUNIT_EXPECT_EQ(test, got.error, version >= 4 ? 79 : 0);
		if (version >= 4) {
			first = got;
			KUNIT_EXPECT_EQ(test, got.generation, -1);
			kbr_gapi_join(ts, version, group, first.id, &got);
			KUNIT_EXPECT_EQ(test, got.error, 0);
			KUNIT_EXPECT_STREQ(test, got.id, first.id);
		}
		KUNIT_EXPECT_EQ(test, got.generation, 1);
		KUNIT_EXPECT_EQ(test, got.members, 1);
		KUNIT_EXPECT_STREQ(test, got.leader, got.id);
		tr = kbr_gapi_sync_request(ts, min_t(s16, version, 5), group, 1, got.id, "share");
		kbr_test_ask(tr);
		kbr_gapi_sync_expect(tr, 0, "share");
		KUNIT_EXPECT_EQ(test, kbr_gapi_heartbeat(ts, v, group, 1, got.id), 0);
		KUNIT_EXPECT_EQ(test, kbr_gapi_heartbeat(ts, v, group, 2, got.id), 22);
		KUNIT_EXPECT_EQ(test, kbr_gapi_leave(ts, v, group, got.id), 0);
		KUNIT_EXPECT_EQ(test, kbr_gapi_leave(ts, v, group, got.id), 25);
		KUNIT_EXPECT_EQ(test, kbr_gapi_heartbeat(ts, v, "nowhere", 1, got.id), 25);
		KUNIT_EXPECT_EQ(test, kbr_gapi_leave(ts, v, "nowhere", got.id), 25);
		KUNIT_EXPECT_EQ(test, kbr_gapi_leave(ts, v, "", got.id), 24);
		kbr_gapi_join(ts, version, "nowhere", "nobody", &got);
		KUNIT_EXPECT_EQ(test, got.error, 25);
		tr = kbr_gapi_sync_request(ts, v, "nowhere", 1, "nobody", NULL);
		kbr_test_ask(tr);
		kbr_gapi_sync_expect(tr, 25, "");
	}
	kbr_test_server_end(ts);
}

/* A second member waits for the first, which may come as late as it likes. */
static void kbr_gapi_test_waits(struct kunit *test)
{
	struct kbr_test_server *ts = kbr_gapi_begin(test);
	struct kbr_test_request *second, *sync;
	struct kbr_gapi_joined one, two;

	kbr_gapi_join(ts, 3, "g", "", &one);
	second = kbr_gapi_join_request(ts, 3, "g", "", NULL, 1);
	KUNIT_ASSERT_EQ(test, kbr_test_send(second), KBR_REQUEST_PARKED);
	/* its group holds what it needs of it, and later requests wait */
	KUNIT_EXPECT_NULL(test, second->req.frame);
	KUNIT_EXPECT_FALSE(test, second->req.settled);
	KUNIT_EXPECT_EQ(test, kbr_gapi_heartbeat(ts, 3, "g", 1, one.id), 27);
	kbr_gapi_join(ts, 3, "g", one.id, &one);
	KUNIT_EXPECT_EQ(test, one.generation, 2);
	KUNIT_EXPECT_EQ(test, one.members, 2);
	KUNIT_EXPECT_EQ(test, kbr_test_finish(second), KBR_REQUEST_DONE);
	kbr_gapi_join_read(second, &two);
	KUNIT_EXPECT_EQ(test, two.generation, 2);
	KUNIT_EXPECT_EQ(test, two.members, 0);
	KUNIT_EXPECT_STREQ(test, two.leader, one.id);

	second = kbr_gapi_sync_request(ts, 3, "g", 2, two.id, NULL);
	KUNIT_ASSERT_EQ(test, kbr_test_send(second), KBR_REQUEST_PARKED);
	sync = kbr_gapi_sync_request(ts, 3, "g", 2, one.id, "all of it");
	kbr_test_ask(sync);
	kbr_gapi_sync_expect(sync, 0, "all of it");
	KUNIT_EXPECT_EQ(test, kbr_test_finish(second), KBR_REQUEST_DONE);
	kbr_gapi_sync_expect(second, 0, "");
	kbr_test_server_end(ts);
}

/* A JoinGroup whose client has gone is waited for by nobody. */
static void kbr_gapi_test_gone(struct kunit *test)
{
	struct kbr_test_server *ts = kbr_gapi_begin(test);
	struct kbr_test_request *second;
	struct kbr_gapi_joined one;

	kbr_gapi_join(ts, 3, "g", "", &one);
	second = kbr_gapi_join_request(ts, 3, "g", "", NULL, 1);
	KUNIT_ASSERT_EQ(test, kbr_test_send(second), KBR_REQUEST_PARKED);
	KUNIT_EXPECT_EQ(test, kbr_gapi_heartbeat(ts, 3, "g", 1, one.id), 27);
	kbr_test_release(second);
	/* it alone is waited for */
	kbr_gapi_join(ts, 3, "g", one.id, &one);
	KUNIT_EXPECT_EQ(test, one.error, 0);
	KUNIT_EXPECT_EQ(test, one.members, 1);
	kbr_test_server_end(ts);
}

/* The broker drains its connections: who waits is told to look for its coordinator. */
static void kbr_gapi_test_expires(struct kunit *test)
{
	struct kbr_test_server *ts = kbr_gapi_begin(test);
	struct kbr_test_request *second;
	struct kbr_gapi_joined one;

	kbr_gapi_join(ts, 3, "g", "", &one);
	second = kbr_gapi_join_request(ts, 3, "g", "", NULL, 1);
	KUNIT_ASSERT_EQ(test, kbr_test_send(second), KBR_REQUEST_PARKED);
	second->req.state = second->req.handler->resume(&second->req, true);
	KUNIT_ASSERT_EQ(test, second->req.state, KBR_REQUEST_DONE);
	KUNIT_EXPECT_EQ(test, kbr_test_finish(second), KBR_REQUEST_DONE);
	kbr_gapi_join_read(second, &one);
	KUNIT_EXPECT_EQ(test, one.error, 15);

	kbr_gapi_join(ts, 3, "h", "", &one);
	second = kbr_gapi_join_request(ts, 3, "h", "", NULL, 1);
	KUNIT_ASSERT_EQ(test, kbr_test_send(second), KBR_REQUEST_PARKED);
	/* groups end with their broker: everything that waits is answered */
	kbr_test_stop(ts->tb);
	KUNIT_EXPECT_EQ(test, kbr_test_finish(second), KBR_REQUEST_DONE);
	kbr_gapi_join_read(second, &one);
	KUNIT_EXPECT_NE(test, one.error, 0);
	kbr_test_server_end(ts);
}

/* ---- offsets ---- */

static struct kbr_test_request *kbr_gapi_commit_request(struct kbr_test_server *ts, s16 version,
							const char *group, const char *topic,
							s32 count, s64 offset)
{
	struct kbr_test_request *tr;
	s32 i;

	tr = kbr_gapi_member_request(ts, KBR_API_OFFSET_COMMIT, version, group, -1, "");
	if (version <= 4)
		kbr_put_s64(&tr->body, -1);
	kbr_put_count(&tr->body, 1);
	kbr_test_put_topic(tr, topic);
	kbr_put_count(&tr->body, count);
	for (i = 0; i < count; i++) {
		kbr_put_s32(&tr->body, i);
		kbr_put_s64(&tr->body, offset + i);
		if (version >= 6)
			kbr_put_s32(&tr->body, 9);
		kbr_put_string(&tr->body, NULL);
		kbr_test_put_meant(tr);
	}
	kbr_put_tags(&tr->body);
	kbr_put_tags(&tr->body);
	return tr;
}

/* Each partition with its error, @errors of them; the rest is 3 */
static void kbr_gapi_commit_expect(struct kbr_test_request *tr, const char *topic, s32 count,
				   s32 good, s16 error)
{
	struct kunit *test = tr->ts->test;
	s32 i;

	kbr_gapi_skip_throttle(tr, 3);
	KUNIT_EXPECT_EQ(test, kbr_get_count(&tr->reply), 1);
	KUNIT_EXPECT_EQ(test, kbr_test_read_topic(tr, topic), count);
	for (i = 0; i < count; i++) {
		KUNIT_EXPECT_EQ(test, kbr_get_s32(&tr->reply), i);
		KUNIT_EXPECT_EQ(test, kbr_get_s16(&tr->reply), i < good ? 0 : error);
		kbr_get_tags(&tr->reply);
	}
	kbr_get_tags(&tr->reply);
	kbr_test_expect_end(tr);
}

/* Partitions 0 to 3 of "t", or @all that is committed: 0 to 2 have offsets from @offset on */
static void kbr_gapi_fetch_expect(struct kbr_test_server *ts, s16 version, const char *group,
				  bool all, s64 offset)
{
	struct kbr_test_request *tr = kbr_test_request(ts, KBR_API_OFFSET_FETCH, version);
	struct kbr_wire_writer *w = &tr->body;
	struct kbr_wire_reader *r = &tr->reply;
	struct kunit *test = ts->test;
	s32 i, count = all ? 3 : 4;

	if (version >= 8)
		kbr_put_count(w, 1);
	kbr_put_string(w, group);
	if (version >= 9) {
		kbr_put_string(w, NULL);
		kbr_put_s32(w, -1);
	}
	kbr_put_count(w, all ? -1 : 1);
	if (!all) {
		kbr_test_put_topic(tr, "t");
		kbr_put_count(w, count);
		for (i = 0; i < count; i++)
			kbr_put_s32(w, i);
		kbr_put_tags(w);
	}
	if (version >= 8)
		kbr_put_tags(w);
	if (version >= 7)
		kbr_put_bool(w, true);
	kbr_put_tags(w);
	kbr_test_ask(tr);
	kbr_gapi_skip_throttle(tr, 3);
	if (version >= 8) {
		KUNIT_EXPECT_EQ(test, kbr_get_count(r), 1);
		kbr_get_string(r);
	}
	KUNIT_EXPECT_EQ(test, kbr_get_count(r), 1);
	KUNIT_EXPECT_EQ(test, kbr_test_read_topic(tr, "t"), count);
	for (i = 0; i < count; i++) {
		KUNIT_EXPECT_EQ(test, kbr_get_s32(r), i);
		KUNIT_EXPECT_EQ(test, kbr_get_s64(r), i < 3 ? offset + i : -1);
		if (version >= 5)
			KUNIT_EXPECT_EQ(test, kbr_get_s32(r), i < 3 ? 9 : -1);
		KUNIT_EXPECT_EQ(test, kbr_get_nullable_string(r).len, 0);
		KUNIT_EXPECT_EQ(test, kbr_get_s16(r), 0);
		kbr_get_tags(r);
	}
	kbr_get_tags(r);
	if (version >= 2)
		KUNIT_EXPECT_EQ(test, kbr_get_s16(r), 0);
	if (version >= 8)
		kbr_get_tags(r);
	kbr_test_expect_end(tr);
}

/* Offsets that another broker sets are of the topic that it knows, not of another one of that name. */
static void kbr_gapi_test_commit_identity(struct kunit *test)
{
	struct kbr_test_server *ts = kbr_gapi_begin(test);
	struct kbr_topic *topic = kbr_test_topic(ts->tb, "t");
	struct kbr_test_request *tr;
	u8 id[16];
	int other;

	for (other = 1; other >= 0; other--) {
		memcpy(id, topic->id, sizeof(id));
		id[7] ^= other;
		ts->meant = id;
		tr = kbr_gapi_commit_request(ts, 8, "g", "t", 3, 5);
		kbr_test_ask(tr);
		kbr_gapi_commit_expect(tr, "t", 3, other ? 0 : 3, 3);
	}
	kbr_gapi_fetch_expect(ts, 7, "g", false, 5);
	kbr_topic_put(topic);
	kbr_test_server_end(ts);
}

static void kbr_gapi_test_offsets(struct kunit *test)
{
	struct kbr_test_server *ts = kbr_gapi_begin(test);
	struct kbr_test_request *tr;
	s16 version;

	for (version = 2; version <= 10; version++) {
		/* three partitions there are; a fourth there is not */
		tr = kbr_gapi_commit_request(ts, version, "g", "t", 4, version);
		kbr_test_ask(tr);
		/* it is safe soon whatever becomes of the client, but later requests see it */
		KUNIT_EXPECT_TRUE(test, tr->req.settled && tr->req.ordered);
		kbr_gapi_commit_expect(tr, "t", 4, 3, 3);
		tr = kbr_gapi_commit_request(ts, version, "g", "nowhere", 1, 0);
		kbr_test_ask(tr);
		kbr_gapi_commit_expect(tr, "nowhere", 1, 0, version < 10 ? 3 : 100);
	}
	for (version = 1; version <= 10; version++) {
		kbr_gapi_fetch_expect(ts, version, "g", false, 10);
		if (version >= 2)
			kbr_gapi_fetch_expect(ts, version, "g", true, 10);
	}
	kbr_test_server_restart(ts);
	kbr_gapi_fetch_expect(ts, 5, "g", true, 10);
	kbr_test_server_end(ts);
}

/* More than one request may ask for is refused as a whole, whatever else is wrong with it. */
static void kbr_gapi_test_bounds(struct kunit *test)
{
	struct kbr_test_server *ts = kbr_gapi_begin(test);
	struct kbr_test_request *tr;
	struct kbr_gapi_joined got;

	tr = kbr_gapi_commit_request(ts, 5, "g", "t", KBR_GROUP_OFFSETS_MAX + 1, 0);
	kbr_test_ask(tr);
	kbr_gapi_commit_expect(tr, "t", KBR_GROUP_OFFSETS_MAX + 1, 0, 28);
	tr = kbr_gapi_join_request(ts, 3, "g", "", NULL, 65);
	kbr_test_ask(tr);
	kbr_gapi_join_read(tr, &got);
	KUNIT_EXPECT_EQ(test, got.error, 42);
	tr = kbr_gapi_join_request(ts, 3, "g", "", NULL, 0);
	kbr_test_ask(tr);
	kbr_gapi_join_read(tr, &got);
	KUNIT_EXPECT_EQ(test, got.error, 23);
	kbr_test_server_end(ts);
}

/* ---- looks ---- */

static void kbr_gapi_describe(struct kbr_test_server *ts, s16 version, const char *group,
			      const char *state, s32 members)
{
	struct kbr_test_request *tr = kbr_test_request(ts, KBR_API_DESCRIBE_GROUPS, version);
	struct kbr_wire_reader *r = &tr->reply;
	bool missing = version >= 6 && !strcmp(state, "Dead");
	struct kunit *test = ts->test;
	struct kbr_str text;
	s32 i;

	kbr_put_count(&tr->body, 1);
	kbr_put_string(&tr->body, group);
	if (version >= 3)
		kbr_put_bool(&tr->body, true);
	kbr_put_tags(&tr->body);
	kbr_test_ask(tr);
	kbr_gapi_skip_throttle(tr, 1);
	KUNIT_EXPECT_EQ(test, kbr_get_count(r), 1);
	/* a group that does not exist is an error from version 6 on */
	KUNIT_EXPECT_EQ(test, kbr_get_s16(r), missing ? 69 : 0);
	if (version >= 6)
		KUNIT_EXPECT_EQ(test, kbr_get_nullable_string(r).len > 0, missing);
	text = kbr_get_string(r);
	KUNIT_EXPECT_TRUE(test, kbr_str_equal(&text, group));
	text = kbr_get_string(r);
	KUNIT_EXPECT_TRUE_MSG(test, kbr_str_equal(&text, state), "%s is not %s", group, state);
	kbr_get_string(r);
	kbr_get_string(r);
	KUNIT_EXPECT_EQ(test, kbr_get_count(r), members);
	for (i = 0; i < members; i++) {
		kbr_get_string(r);
		if (version >= 4)
			KUNIT_EXPECT_EQ(test, kbr_get_nullable_string(r).len, -1);
		kbr_get_string(r);
		kbr_get_string(r);
		KUNIT_EXPECT_EQ(test, kbr_get_bytes(r).len, 4);
		KUNIT_EXPECT_EQ(test, kbr_get_bytes(r).len, 5);
		kbr_get_tags(r);
	}
	if (version >= 3)
		KUNIT_EXPECT_EQ(test, kbr_get_s32(r), missing ? S32_MIN : 0xd48);
	kbr_get_tags(r);
	kbr_test_expect_end(tr);
}

/* @state and @type: only those, NULL: all */
static s32 kbr_gapi_list_some(struct kbr_test_server *ts, s16 version, const char *state,
			      const char *type)
{
	struct kbr_test_request *tr = kbr_test_request(ts, KBR_API_LIST_GROUPS, version);
	struct kbr_wire_reader *r = &tr->reply;
	struct kbr_str text;
	s32 i, count;

	if (version >= 4) {
		kbr_put_count(&tr->body, state ? 1 : 0);
		if (state)
			kbr_put_string(&tr->body, state);
	}
	if (version >= 5) {
		kbr_put_count(&tr->body, type ? 1 : 0);
		if (type)
			kbr_put_string(&tr->body, type);
	}
	kbr_put_tags(&tr->body);
	kbr_test_ask(tr);
	kbr_gapi_skip_throttle(tr, 1);
	KUNIT_EXPECT_EQ(ts->test, kbr_get_s16(r), 0);
	count = kbr_get_count(r);
	for (i = 0; i < count; i++) {
		kbr_get_string(r);
		kbr_get_string(r);
		if (version >= 4) {
			text = kbr_get_string(r);
			KUNIT_EXPECT_TRUE(ts->test, !state || text.len == strlen(state));
		}
		if (version >= 5) {
			text = kbr_get_string(r);
			KUNIT_EXPECT_TRUE(ts->test, kbr_str_equal(&text, "classic"));
		}
		kbr_get_tags(r);
	}
	kbr_test_expect_end(tr);
	return count;
}

static s32 kbr_gapi_list(struct kbr_test_server *ts, s16 version)
{
	return kbr_gapi_list_some(ts, version, NULL, NULL);
}

/* Three groups, the last of which there is not */
static void kbr_gapi_delete(struct kbr_test_server *ts, s16 version, s16 first, s16 second)
{
	struct kbr_test_request *tr = kbr_test_request(ts, KBR_API_DELETE_GROUPS, version);
	const s16 wanted[] = { first, second, 69 };
	struct kunit *test = ts->test;
	unsigned int i;

	kbr_put_count(&tr->body, 3);
	kbr_put_string(&tr->body, "members");
	kbr_put_string(&tr->body, "offsets");
	kbr_put_string(&tr->body, "nowhere");
	kbr_put_tags(&tr->body);
	kbr_test_ask(tr);
	kbr_gapi_skip_throttle(tr, 0);
	KUNIT_EXPECT_EQ(test, kbr_get_count(&tr->reply), 3);
	for (i = 0; i < ARRAY_SIZE(wanted); i++) {
		kbr_get_string(&tr->reply);
		KUNIT_EXPECT_EQ(test, kbr_get_s16(&tr->reply), wanted[i]);
		kbr_get_tags(&tr->reply);
	}
	kbr_test_expect_end(tr);
}

static void kbr_gapi_delete_offsets(struct kbr_test_server *ts, const char *group, s16 code)
{
	struct kbr_test_request *tr = kbr_test_request(ts, KBR_API_OFFSET_DELETE, 0);
	s16 error = code == KBR_KAFKA_GROUP_SUBSCRIBED_TO_TOPIC ? 0 : code;
	struct kunit *test = ts->test;

	kbr_put_string(&tr->body, group);
	kbr_put_count(&tr->body, 1);
	kbr_put_string(&tr->body, "t");
	kbr_put_count(&tr->body, 1);
	kbr_put_s32(&tr->body, 2);
	kbr_test_ask(tr);
	KUNIT_EXPECT_EQ(test, kbr_get_s16(&tr->reply), error);
	kbr_gapi_skip_throttle(tr, 0);
	KUNIT_EXPECT_EQ(test, kbr_get_count(&tr->reply), error ? 0 : 1);
	if (!error) {
		KUNIT_EXPECT_EQ(test, kbr_test_read_topic(tr, "t"), 1);
		KUNIT_EXPECT_EQ(test, kbr_get_s32(&tr->reply), 2);
		KUNIT_EXPECT_EQ(test, kbr_get_s16(&tr->reply), code);
	}
	kbr_test_expect_end(tr);
}

/* Only of consumers it is known which topics they read; a group of others must be empty. */
static void kbr_gapi_test_delete_offsets(struct kunit *test)
{
	struct kbr_test_server *ts = kbr_gapi_begin(test);
	struct kbr_str name = { .at = "members", .len = 7 };
	struct kbr_test_request *tr;
	struct kbr_gapi_joined got;
	struct kbr_group *group;
	struct kbr_broker *broker;
	s16 code;

	kbr_gapi_join(ts, 3, "members", "", &got);
	tr = kbr_gapi_sync_request(ts, 3, "members", 1, got.id, "share");
	kbr_test_ask(tr);
	kbr_gapi_sync_expect(tr, 0, "share");
	/* The member's metadata is no subscription, so it may read any topic. */
	kbr_gapi_delete_offsets(ts, "members", KBR_KAFKA_GROUP_SUBSCRIBED_TO_TOPIC);
	broker = kbr_test_get(ts->tb);
	group = kbr_group_find(broker, &name, false, &code);
	kbr_broker_put(broker);
	KUNIT_ASSERT_NOT_NULL(test, group);
	kbr_group_lock(group);
	/* "connect" */
	group->protocol_type.len = 7;
	memcpy((char *)group->protocol_type.at, "connect", 7);
	kbr_group_unlock(group);
	kbr_group_put(group);
	kbr_gapi_delete_offsets(ts, "members", 68);
	KUNIT_EXPECT_EQ(test, kbr_gapi_leave(ts, 3, "members", got.id), 0);
	kbr_gapi_delete_offsets(ts, "members", 0);
	kbr_test_server_end(ts);
}

/* ConsumerGroupDescribe for "modern"; its error */
static s16 kbr_gapi_describe_modern(struct kbr_test_server *ts)
{
	struct kbr_test_request *tr = kbr_test_request(ts, KBR_API_CONSUMER_DESCRIBE, 1);
	struct kbr_wire_reader all;
	s16 code;

	kbr_put_count(&tr->body, 1);
	kbr_put_string(&tr->body, "modern");
	kbr_put_bool(&tr->body, false);
	kbr_put_tags(&tr->body);
	kbr_test_ask(tr);
	all = tr->reply;
	KUNIT_EXPECT_EQ(ts->test,
			kbr_message_check(&all, kbr_response_schema(tr->req.header.api), 1), 0);
	kbr_get_s32(&tr->reply);
	KUNIT_EXPECT_EQ(ts->test, kbr_get_count(&tr->reply), 1);
	code = kbr_get_s16(&tr->reply);
	kbr_test_release(tr);
	return code;
}

/* Everybody may describe all resources of one kind. */
static void kbr_gapi_allow(struct kbr_test_server *ts, u8 resource)
{
	const struct kbr_acl acl = {
		.resource = resource,
		.operation = KBR_ACL_DESCRIBE,
		.pattern = KBR_ACL_LITERAL,
		.permission = KBR_ACL_ALLOW,
		.name = { .at = "*", .len = 1 },
		.principal = { .at = "User:*", .len = 6 },
		.host = { .at = "*", .len = 1 },
	};
	u32 op = 0;
	int err = kbr_acl_alter(ts->server.broker, &acl, 1, false, &op, NULL);

	KUNIT_ASSERT_EQ(ts->test, kbr_test_wait_op(ts->tb, err, op), 0);
}

/* A group of the consumer protocol is none for DescribeGroups, as in Kafka. */
static void kbr_gapi_test_modern(struct kunit *test)
{
	struct kbr_test_server *ts = kbr_gapi_begin(test);
	struct kbr_test_request *tr = kbr_test_request(ts, KBR_API_CONSUMER_HEARTBEAT, 1);
	s16 version;

	kbr_put_string(&tr->body, "modern");
	kbr_put_string(&tr->body, "member");
	kbr_put_s32(&tr->body, 0);	/* it joins */
	kbr_put_string(&tr->body, NULL);
	kbr_put_string(&tr->body, NULL);
	kbr_put_s32(&tr->body, 1000);
	kbr_put_count(&tr->body, 1);
	kbr_put_string(&tr->body, "t");
	kbr_put_string(&tr->body, NULL);
	kbr_put_string(&tr->body, NULL);
	kbr_put_count(&tr->body, 0);
	kbr_put_tags(&tr->body);
	kbr_test_ask(tr);
	kbr_get_s32(&tr->reply);
	KUNIT_EXPECT_EQ(test, kbr_get_s16(&tr->reply), 0);
	kbr_test_release(tr);
	KUNIT_EXPECT_EQ(test, kbr_gapi_list(ts, 4), 1);
	for (version = 0; version <= 6; version++)
		kbr_gapi_describe(ts, version, "modern", "Dead", 0);
	KUNIT_EXPECT_EQ(test, kbr_gapi_describe_modern(ts), 0);
	/* Nothing of it is left in the response for a client that may not see its topics. */
	WRITE_ONCE(ts->server.broker->config.acl_enabled, true);
	kbr_gapi_allow(ts, KBR_ACL_GROUP);
	KUNIT_EXPECT_TRUE(test, kbr_test_until(kbr_gapi_describe_modern(ts) == 29));
	kbr_gapi_allow(ts, KBR_ACL_TOPIC);
	KUNIT_EXPECT_EQ(test, kbr_gapi_describe_modern(ts), 0);
	kbr_test_server_end(ts);
}

static void kbr_gapi_test_looks(struct kunit *test)
{
	struct kbr_test_server *ts = kbr_gapi_begin(test);
	struct kbr_test_request *tr;
	struct kbr_gapi_joined got;
	s16 version;

	/* nothing is made by a look */
	KUNIT_EXPECT_EQ(test, kbr_gapi_list(ts, 2), 0);
	kbr_gapi_describe(ts, 0, "members", "Dead", 0);
	KUNIT_EXPECT_NULL(test, kbr_test_topic(ts->tb, "__consumer_offsets"));

	kbr_gapi_join(ts, 3, "members", "", &got);
	kbr_gapi_describe(ts, 3, "nowhere", "Dead", 0);
	tr = kbr_gapi_sync_request(ts, 3, "members", 1, got.id, "share");
	kbr_test_ask(tr);
	kbr_gapi_sync_expect(tr, 0, "share");
	tr = kbr_gapi_commit_request(ts, 5, "offsets", "t", 3, 5);
	kbr_test_ask(tr);
	kbr_gapi_commit_expect(tr, "t", 3, 3, 0);
	for (version = 0; version <= 6; version++) {
		kbr_gapi_describe(ts, version, "members", "Stable", 1);
		kbr_gapi_describe(ts, version, "offsets", "Empty", 0);
	}
	for (version = 0; version <= 5; version++)
		KUNIT_EXPECT_EQ(test, kbr_gapi_list(ts, version), 2);
	KUNIT_EXPECT_EQ(test, kbr_gapi_list_some(ts, 4, "Stable", NULL), 1);
	KUNIT_EXPECT_EQ(test, kbr_gapi_list_some(ts, 5, "empty", "Classic"), 1);
	KUNIT_EXPECT_EQ(test, kbr_gapi_list_some(ts, 5, "Dead", NULL), 0);
	KUNIT_EXPECT_EQ(test, kbr_gapi_list_some(ts, 5, NULL, "consumer"), 0);
	kbr_gapi_delete_offsets(ts, "nowhere", 69);
	kbr_gapi_delete_offsets(ts, "offsets", 0);
	kbr_gapi_delete(ts, 0, 68, 0);
	kbr_gapi_describe(ts, 4, "offsets", "Dead", 0);
	kbr_gapi_describe(ts, 6, "offsets", "Dead", 0);
	KUNIT_EXPECT_EQ(test, kbr_gapi_leave(ts, 3, "members", got.id), 0);
	kbr_gapi_delete(ts, 2, 0, 69);
	KUNIT_EXPECT_EQ(test, kbr_gapi_list(ts, 2), 0);
	kbr_test_server_end(ts);
}

/* Several groups with offsets in one request, which waits for the disk for each of them */
static void kbr_gapi_test_delete_many(struct kunit *test)
{
	static const char * const names[] = { "one", "two", "three", "nowhere" };
	struct kbr_test_server *ts = kbr_gapi_begin(test);
	struct kbr_test_request *tr;
	struct kbr_str name;
	unsigned int i;

	for (i = 0; i < 3; i++) {
		tr = kbr_gapi_commit_request(ts, 5, names[i], "t", 3, 5);
		kbr_test_ask(tr);
		kbr_gapi_commit_expect(tr, "t", 3, 3, 0);
	}
	tr = kbr_test_request(ts, KBR_API_DELETE_GROUPS, 1);
	kbr_put_count(&tr->body, ARRAY_SIZE(names));
	for (i = 0; i < ARRAY_SIZE(names); i++)
		kbr_put_string(&tr->body, names[i]);
	kbr_test_ask(tr);
	kbr_gapi_skip_throttle(tr, 0);
	KUNIT_EXPECT_EQ(test, kbr_get_count(&tr->reply), (s32)ARRAY_SIZE(names));
	for (i = 0; i < ARRAY_SIZE(names); i++) {
		name = kbr_get_string(&tr->reply);
		KUNIT_EXPECT_TRUE(test, kbr_str_equal(&name, names[i]));
		KUNIT_EXPECT_EQ(test, kbr_get_s16(&tr->reply), i < 3 ? 0 : 69);
	}
	kbr_test_expect_end(tr);
	KUNIT_EXPECT_EQ(test, kbr_gapi_list(ts, 2), 0);
	/* they go once nobody holds them: whoever answered may for a moment */
	for (i = 0; i < 1000 && ts->server.broker->groups->count; i++) {
		kbr_groups_upkeep(ts->server.broker, 0);
		msleep(1);
	}
	KUNIT_EXPECT_EQ(test, ts->server.broker->groups->count, 0U);
	kbr_test_server_end(ts);
}

/* ---- the coordinator ---- */

static s16 kbr_gapi_find(struct kbr_test_server *ts, s16 version, s8 type)
{
	struct kbr_test_request *tr = kbr_test_request(ts, KBR_API_FIND_COORDINATOR, version);
	struct kbr_wire_reader *r = &tr->reply;
	struct kunit *test = ts->test;
	s16 error;
	s32 node;

	if (version < 4)
		kbr_put_string(&tr->body, "g");
	if (version >= 1)
		kbr_put_s8(&tr->body, type);
	if (version >= 4) {
		kbr_put_count(&tr->body, 1);
		kbr_put_string(&tr->body, "g");
	}
	kbr_put_tags(&tr->body);
	kbr_test_ask(tr);
	kbr_gapi_skip_throttle(tr, 1);
	if (version >= 4) {
		KUNIT_EXPECT_EQ(test, kbr_get_count(r), 1);
		kbr_get_string(r);
		node = kbr_get_s32(r);
		kbr_get_string(r);
		kbr_get_s32(r);
		error = kbr_get_s16(r);
		kbr_get_nullable_string(r);
		kbr_get_tags(r);
	} else {
		error = kbr_get_s16(r);
		if (version >= 1)
			kbr_get_nullable_string(r);
		node = kbr_get_s32(r);
		kbr_get_string(r);
		kbr_get_s32(r);
	}
	KUNIT_EXPECT_EQ(test, node, error ? -1 : ts->server.broker->id);
	kbr_test_expect_end(tr);
	return error;
}

/* Who asks for a coordinator has its topic made, and gets its answer when that is there. */
static void kbr_gapi_test_coordinator(struct kunit *test)
{
	struct kbr_test_server *ts = kbr_gapi_begin(test);
	struct kbr_listener listener = {};
	struct kbr_topic *topic;
	s16 version;

	ts->conn.listener = &listener;
	for (version = 1; version <= 4; version++) {
		KUNIT_EXPECT_EQ(test, kbr_gapi_find(ts, version, 1), 0);
		KUNIT_EXPECT_EQ(test, kbr_gapi_find(ts, version, 7), 42);
	}
	KUNIT_EXPECT_NULL(test, kbr_test_topic(ts->tb, "__consumer_offsets"));
	topic = kbr_test_topic(ts->tb, "__transaction_state");
	KUNIT_ASSERT_NOT_NULL(test, topic);
	kbr_topic_put(topic);
	for (version = 0; version <= 4; version++)
		KUNIT_EXPECT_EQ(test, kbr_gapi_find(ts, version, 0), 0);
	topic = kbr_test_topic(ts->tb, "__consumer_offsets");
	KUNIT_ASSERT_NOT_NULL(test, topic);
	KUNIT_EXPECT_TRUE(test, topic->internal);
	KUNIT_EXPECT_EQ(test, kbr_topic_partitions(topic), 2U);
	kbr_topic_put(topic);
	kbr_test_server_end(ts);
}

/* ---- rights ---- */

/* Who may not consume from a topic may neither commit its offsets nor see them. */
static void kbr_gapi_test_rights(struct kunit *test)
{
	struct kbr_test_server *ts = kbr_gapi_begin(test);
	struct cred *nobody = prepare_creds();
	struct kbr_topic_change change = {
		.owner.set_mode = true,
		.owner.mode = 0600,
		.partitions = -1,
	};
	struct kbr_test_request *tr;

	KUNIT_ASSERT_NOT_NULL(test, nobody);
	nobody->fsuid = KUIDT_INIT(65534);
	nobody->fsgid = KGIDT_INIT(65534);
	cap_clear(nobody->cap_effective);
	KUNIT_EXPECT_EQ(test, kbr_test_alter(ts->tb, "t", &change), 0);
	tr = kbr_gapi_commit_request(ts, 5, "offsets", "t", 3, 5);
	kbr_test_ask(tr);
	kbr_gapi_commit_expect(tr, "t", 3, 3, 0);

	ts->conn.cred = nobody;
	tr = kbr_gapi_commit_request(ts, 5, "offsets", "t", 3, 6);
	kbr_test_ask(tr);
	kbr_gapi_commit_expect(tr, "t", 3, 0, 29);
	tr = kbr_test_request(ts, KBR_API_OFFSET_FETCH, 5);
	kbr_put_string(&tr->body, "offsets");
	kbr_put_count(&tr->body, -1);
	kbr_test_ask(tr);
	kbr_gapi_skip_throttle(tr, 3);
	KUNIT_EXPECT_EQ(test, kbr_get_count(&tr->reply), 0);
	KUNIT_EXPECT_EQ(test, kbr_get_s16(&tr->reply), 0);
	kbr_test_expect_end(tr);
	tr = kbr_test_request(ts, KBR_API_DELETE_GROUPS, 0);
	kbr_put_count(&tr->body, 1);
	kbr_put_string(&tr->body, "offsets");
	kbr_test_ask(tr);
	kbr_gapi_skip_throttle(tr, 0);
	KUNIT_EXPECT_EQ(test, kbr_get_count(&tr->reply), 1);
	kbr_get_string(&tr->reply);
	KUNIT_EXPECT_EQ(test, kbr_get_s16(&tr->reply), 30);
	kbr_test_expect_end(tr);
	ts->conn.cred = current_cred();
	put_cred(nobody);
	kbr_gapi_fetch_expect(ts, 1, "offsets", false, 5);
	kbr_test_server_end(ts);
}

/* Somebody who wants the processor again and again */
struct kbr_gapi_watch {
	struct work_struct work;
	bool stop;
	s64 longest_ms;
};

static void kbr_gapi_watch_work(struct work_struct *work)
{
	struct kbr_gapi_watch *watch = container_of(work, struct kbr_gapi_watch, work);
	ktime_t last = ktime_get(), now;

	while (!READ_ONCE(watch->stop)) {
		usleep_range(500, 1000);
		now = ktime_get();
		watch->longest_ms = max(watch->longest_ms, ktime_ms_delta(now, last));
		last = now;
	}
}

/* Ask @tr; nobody else may wait for most of the time that it takes. */
static void kbr_gapi_ask_watched(struct kbr_test_request *tr)
{
	struct kunit *test = tr->ts->test;
	struct kbr_gapi_watch *watch = kunit_kzalloc(test, sizeof(*watch), GFP_KERNEL);
	ktime_t begin;
	s64 ms;

	KUNIT_ASSERT_NOT_NULL(test, watch);
	INIT_WORK(&watch->work, kbr_gapi_watch_work);
	queue_work(system_unbound_wq, &watch->work);
	msleep(20);
	begin = ktime_get();
	kbr_test_send(tr);
	ms = ktime_ms_delta(ktime_get(), begin);
	/* the last pause ends now */
	msleep(5);
	WRITE_ONCE(watch->stop, true);
	flush_work(&watch->work);
	KUNIT_EXPECT_LT_MSG(test, watch->longest_ms, ms / 2 + 50, "of %lld ms", ms);
	kbr_test_finish(tr);
	kbr_test_release(tr);
}

/* Requests with as much as fits hold up nobody. */
static void kbr_gapi_test_long(struct kunit *test)
{
	struct kbr_test_server *ts = kbr_gapi_begin(test);
	struct kbr_listener listener = {};
	struct kbr_test_request *tr;
	s32 i, count = 200000;

	ts->conn.listener = &listener;
	/* from now on there is a coordinator */
	tr = kbr_test_request(ts, KBR_API_FIND_COORDINATOR, 0);
	kbr_put_string(&tr->body, "offsets");
	kbr_test_ask(tr);
	kbr_test_release(tr);

	tr = kbr_test_request(ts, KBR_API_FIND_COORDINATOR, 4);
	kbr_put_s8(&tr->body, 0);
	kbr_put_count(&tr->body, count);
	for (i = 0; i < count; i++)
		kbr_put_string(&tr->body, "g");
	kbr_put_tags(&tr->body);
	kbr_wire_writer_free(&tr->req.reply);
	kbr_wire_writer_init(&tr->req.reply, KBR_REPLY_BYTES_MAX, false);
	kbr_gapi_ask_watched(tr);

	tr = kbr_test_request(ts, KBR_API_OFFSET_FETCH, 5);
	kbr_put_string(&tr->body, "offsets");
	kbr_put_count(&tr->body, 1);
	kbr_put_string(&tr->body, "t");
	kbr_put_count(&tr->body, count);
	for (i = 0; i < count; i++)
		kbr_put_s32(&tr->body, i);
	kbr_wire_writer_free(&tr->req.reply);
	kbr_wire_writer_init(&tr->req.reply, KBR_REPLY_BYTES_MAX, false);
	kbr_gapi_ask_watched(tr);
	kbr_test_server_end(ts);
}

static struct kunit_case kbr_gapi_cases[] = {
	KUNIT_CASE(kbr_gapi_test_coordinator),
	KUNIT_CASE(kbr_gapi_test_life),
	KUNIT_CASE(kbr_gapi_test_waits),
	KUNIT_CASE(kbr_gapi_test_gone),
	KUNIT_CASE(kbr_gapi_test_expires),
	KUNIT_CASE(kbr_gapi_test_offsets),
	KUNIT_CASE(kbr_gapi_test_commit_identity),
	KUNIT_CASE(kbr_gapi_test_bounds),
	KUNIT_CASE(kbr_gapi_test_delete_offsets),
	KUNIT_CASE(kbr_gapi_test_looks),
	KUNIT_CASE(kbr_gapi_test_modern),
	KUNIT_CASE(kbr_gapi_test_delete_many),
	KUNIT_CASE(kbr_gapi_test_rights),
	KUNIT_CASE(kbr_gapi_test_long),
	{}
};

static struct kunit_suite kbr_gapi_suite = {
	.name = "kbroker_group_api",
	.exit = kbr_test_cleanup,
	.test_cases = kbr_gapi_cases,
};

kunit_test_suite(kbr_gapi_suite);
