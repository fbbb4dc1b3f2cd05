// SPDX-License-Identifier: GPL-2.0-only
/* Quotas: which one applies to a client, how long one waits who has used too much, and Kafka's requests. */
#include <kunit/test.h>
#include <linux/ktime.h>
#include <linux/sched.h>
#include <linux/string.h>

#include "auth/quota.h"
#include "codec/kafka_error.h"
#include "ops/entry_ops.h"
#include "ops/quota_ops.h"
#include "tests/lib/server_test.h"

static void kbr_quota_test_set(struct kbr_test_server *ts, const char *entity, const char *limits)
{
	char name[100], value[200];

	strscpy(name, entity, sizeof(name));
	strscpy(value, limits ?: "", sizeof(value));
	KUNIT_EXPECT_EQ_MSG(ts->test, kbr_quota_set_entry(ts->server.broker, name, limits ? value : NULL), 0,
			    "%s", entity);
}

/* The limit for producing of a user with a client id */
static u64 kbr_quota_test_limit(struct kbr_test_server *ts, const char *user, const char *client)
{
	struct kbr_quota_entity *who = kunit_kzalloc(ts->test, sizeof(*who), GFP_KERNEL);
	struct kbr_quota_shares shares = {};
	u64 limit;

	KUNIT_ASSERT_NOT_NULL(ts->test, who);
	who->parts = BIT(KBR_QUOTA_USER) | BIT(KBR_QUOTA_CLIENT);
	strscpy(who->name[KBR_QUOTA_USER], user, sizeof(who->name[0]));
	strscpy(who->name[KBR_QUOTA_CLIENT], client, sizeof(who->name[0]));
	kbr_quota_look_up(ts->server.broker, who, &shares);
	limit = shares.account[KBR_QUOTA_PRODUCE] ? shares.limit[KBR_QUOTA_PRODUCE] : 0;
	kbr_quota_release(ts->server.broker, &shares);
	return limit;
}

/* Each quota that is added is more specific than those before it. */
static void kbr_quota_test_order(struct kunit *test)
{
	static const char * const entities[] = {
		"client-id", "client-id=c", "user", "user client-id", "user client-id=c", "user=u",
		"user=u client-id", "user=u client-id=c",
	};
	struct kbr_test_server *ts = kbr_test_server_begin(test);
	char limits[40];
	unsigned int i;

	KUNIT_EXPECT_EQ(test, kbr_quota_test_limit(ts, "u", "c"), 0);
	for (i = 0; i < ARRAY_SIZE(entities); i++) {
		snprintf(limits, sizeof(limits), "producer_byte_rate=%u", i + 1);
		kbr_quota_test_set(ts, entities[i], limits);
		KUNIT_EXPECT_EQ_MSG(test, kbr_quota_test_limit(ts, "u", "c"), i + 1, "%s", entities[i]);
	}
	KUNIT_EXPECT_EQ(test, kbr_quota_test_limit(ts, "v", "d"), 4);
	KUNIT_EXPECT_EQ(test, kbr_quota_test_limit(ts, "u", "d"), 7);
	/* one without this kind of limit does not count */
	kbr_quota_test_set(ts, "user=u client-id=c", "consumer_byte_rate=1");
	KUNIT_EXPECT_EQ(test, kbr_quota_test_limit(ts, "u", "c"), 7);
	while (i--)
		kbr_quota_test_set(ts, entities[i], NULL);
	KUNIT_EXPECT_FALSE(test, kbr_quotas_used(ts->server.broker));
	kbr_test_server_end(ts);
}

static void kbr_quota_test_waits(struct kunit *test)
{
	struct kbr_test_server *ts = kbr_test_server_begin(test);
	struct kbr_quota_entity *who = kunit_kzalloc(test, sizeof(*who), GFP_KERNEL);
	struct kbr_quota_shares one = {}, two = {};
	u32 ms;

	KUNIT_ASSERT_NOT_NULL(test, who);
	kbr_quota_test_set(ts, "user", "producer_byte_rate=1000000 request_percentage=50");
	who->parts = BIT(KBR_QUOTA_USER) | BIT(KBR_QUOTA_CLIENT);
	strscpy(who->name[KBR_QUOTA_USER], "u", sizeof(who->name[0]));
	kbr_quota_look_up(ts->server.broker, who, &one);
	strscpy(who->name[KBR_QUOTA_CLIENT], "c", sizeof(who->name[0]));
	kbr_quota_look_up(ts->server.broker, who, &two);
	/* ten seconds' worth at once, together with the user's other connections */
	KUNIT_EXPECT_EQ(test, kbr_quota_charge(&one, KBR_QUOTA_PRODUCE, 5000000), 0);
	KUNIT_EXPECT_EQ(test, kbr_quota_charge(&two, KBR_QUOTA_PRODUCE, 4000000), 0);
	ms = kbr_quota_charge(&one, KBR_QUOTA_PRODUCE, 61000000);
	KUNIT_EXPECT_LE(test, ms, 60000);
	KUNIT_EXPECT_GT(test, ms, 50000);
	KUNIT_EXPECT_GT(test, kbr_quota_charge(&two, KBR_QUOTA_PRODUCE, 1), 50000);
	KUNIT_EXPECT_EQ(test, kbr_quota_charge(&one, KBR_QUOTA_FETCH, 1 << 30), 0);
	/* with half of a CPU, 7 seconds of work take 14 */
	ms = kbr_quota_charge(&one, KBR_QUOTA_REQUEST, 7 * NSEC_PER_SEC);
	KUNIT_EXPECT_GT(test, ms, 3000);
	KUNIT_EXPECT_LE(test, ms, 4000);
	/* who connects anew owes the same; another user does not */
	kbr_quota_release(ts->server.broker, &one);
	kbr_quota_release(ts->server.broker, &two);
	kbr_quota_look_up(ts->server.broker, who, &one);
	KUNIT_EXPECT_GT(test, kbr_quota_charge(&one, KBR_QUOTA_PRODUCE, 1), 50000);
	kbr_quota_release(ts->server.broker, &one);
	strscpy(who->name[KBR_QUOTA_USER], "v", sizeof(who->name[0]));
	kbr_quota_look_up(ts->server.broker, who, &one);
	KUNIT_EXPECT_EQ(test, kbr_quota_charge(&one, KBR_QUOTA_PRODUCE, 1), 0);
	kbr_quota_release(ts->server.broker, &one);
	kbr_test_server_end(ts);
}

/* ---- requests ---- */

static void kbr_quota_test_put_entity(struct kbr_test_request *tr, const char *type, const char *name)
{
	kbr_put_count(&tr->body, 1);
	kbr_put_string(&tr->body, type);
	kbr_put_string(&tr->body, name);
	kbr_put_tags(&tr->body);
}

static void kbr_quota_test_put_op(struct kbr_test_request *tr, const char *key, u64 limit, bool remove)
{
	kbr_put_count(&tr->body, 1);
	kbr_put_string(&tr->body, key);
	kbr_put_s64(&tr->body, kbr_quota_to_double(KBR_QUOTA_PRODUCE, limit));
	kbr_put_bool(&tr->body, remove);
	kbr_put_tags(&tr->body);
	kbr_put_tags(&tr->body);
}

static void kbr_quota_test_expect(struct kbr_test_request *tr, s16 code, const char *type, const char *name)
{
	struct kunit *test = tr->ts->test;
	struct kbr_str text;

	KUNIT_EXPECT_EQ_MSG(test, kbr_get_s16(&tr->reply), code, "%s", type);
	kbr_get_nullable_string(&tr->reply);
	KUNIT_ASSERT_EQ(test, kbr_get_count(&tr->reply), 1);
	text = kbr_get_string(&tr->reply);
	KUNIT_EXPECT_TRUE(test, kbr_str_equal(&text, type));
	text = kbr_get_nullable_string(&tr->reply);
	KUNIT_EXPECT_TRUE(test, name ? kbr_str_equal(&text, name) : text.len < 0);
	kbr_get_tags(&tr->reply);
	kbr_get_tags(&tr->reply);
}

static void kbr_quota_test_api(struct kunit *test)
{
	struct kbr_test_server *ts = kbr_test_server_begin(test);
	struct kbr_test_request *tr = kbr_test_request(ts, KBR_API_ALTER_QUOTAS, 1);
	struct kbr_quota_limits limits;
	char *text = kunit_kzalloc(test, KBR_QUOTA_TEXT_MAX + 1, GFP_KERNEL);
	struct kbr_str key;

	KUNIT_ASSERT_NOT_NULL(test, text);
	kbr_put_count(&tr->body, 6);
	kbr_quota_test_put_entity(tr, "user", "a b");
	kbr_quota_test_put_op(tr, "producer_byte_rate", 1024, false);
	kbr_quota_test_put_entity(tr, "client-id", NULL);
	kbr_quota_test_put_op(tr, "consumer_byte_rate", 7, false);
	kbr_quota_test_put_entity(tr, "ip", "192.0.2.1");
	kbr_quota_test_put_op(tr, "consumer_byte_rate", 7, false);
	kbr_quota_test_put_entity(tr, "group", "x");
	kbr_quota_test_put_op(tr, "consumer_byte_rate", 7, false);
	kbr_quota_test_put_entity(tr, "user", "c");
	kbr_quota_test_put_op(tr, "leader_replication_rate", 7, false);
	kbr_quota_test_put_entity(tr, "user", "nobody");
	kbr_quota_test_put_op(tr, "producer_byte_rate", 7, true);
	kbr_put_bool(&tr->body, false);
	kbr_put_tags(&tr->body);
	kbr_test_ask(tr);
	kbr_get_s32(&tr->reply);
	KUNIT_ASSERT_EQ(test, kbr_get_count(&tr->reply), 6);
	kbr_quota_test_expect(tr, 0, "user", "a b");
	kbr_quota_test_expect(tr, 0, "client-id", NULL);
	kbr_quota_test_expect(tr, KBR_KAFKA_INVALID_REQUEST, "ip", "192.0.2.1");
	kbr_quota_test_expect(tr, KBR_KAFKA_INVALID_REQUEST, "group", "x");
	kbr_quota_test_expect(tr, KBR_KAFKA_INVALID_REQUEST, "user", "c");
	kbr_quota_test_expect(tr, 0, "user", "nobody");
	kbr_test_expect_end(tr);
	KUNIT_ASSERT_TRUE(test, kbr_quota_next(ts->server.broker, text, &limits));
	KUNIT_EXPECT_STREQ(test, text, "client-id");
	KUNIT_ASSERT_TRUE(test, kbr_quota_next(ts->server.broker, text, &limits));
	KUNIT_EXPECT_STREQ(test, text, "user=a%20b");
	KUNIT_EXPECT_EQ(test, limits.limit[KBR_QUOTA_PRODUCE], 1024);
	KUNIT_EXPECT_FALSE(test, kbr_quota_next(ts->server.broker, text, &limits));

	tr = kbr_test_request(ts, KBR_API_DESCRIBE_QUOTAS, 1);
	kbr_put_count(&tr->body, 1);
	kbr_put_string(&tr->body, "user");
	kbr_put_s8(&tr->body, 0);
	kbr_put_string(&tr->body, "a b");
	kbr_put_tags(&tr->body);
	kbr_put_bool(&tr->body, true);
	kbr_put_tags(&tr->body);
	kbr_test_ask(tr);
	kbr_get_s32(&tr->reply);
	KUNIT_EXPECT_EQ(test, kbr_get_s16(&tr->reply), 0);
	kbr_get_nullable_string(&tr->reply);
	KUNIT_ASSERT_EQ(test, kbr_get_count(&tr->reply), 1);
	KUNIT_ASSERT_EQ(test, kbr_get_count(&tr->reply), 1);
	kbr_get_string(&tr->reply);
	kbr_get_nullable_string(&tr->reply);
	kbr_get_tags(&tr->reply);
	KUNIT_ASSERT_EQ(test, kbr_get_count(&tr->reply), 1);
	key = kbr_get_string(&tr->reply);
	KUNIT_EXPECT_TRUE(test, kbr_str_equal(&key, "producer_byte_rate"));
	KUNIT_EXPECT_EQ(test, kbr_quota_from_double(KBR_QUOTA_PRODUCE, kbr_get_s64(&tr->reply)), 1024);
	kbr_test_release(tr);
	kbr_test_server_end(ts);
}

#if IS_ENABLED(CONFIG_FAILSLAB)
/* Each allocation fails once. The connection ends, or each item is answered under its own name. */
static void kbr_quota_test_api_no_memory(struct kunit *test)
{
	static const char * const users[] = { "first", "second" };
	struct kbr_test_server *ts = kbr_test_server_begin(test);
	unsigned int nth, i, left = 0;
	struct kbr_test_request *tr;
	struct kbr_wire_reader peek;
	bool answered;

	for (nth = 1; !left; nth++) {
		tr = kbr_test_request(ts, KBR_API_ALTER_QUOTAS, 1);
		kbr_put_count(&tr->body, ARRAY_SIZE(users));
		for (i = 0; i < ARRAY_SIZE(users); i++) {
			kbr_quota_test_put_entity(tr, "user", users[i]);
			kbr_quota_test_put_op(tr, "producer_byte_rate", 1024, false);
		}
		kbr_put_bool(&tr->body, true);	/* validate_only */
		kbr_put_tags(&tr->body);
		current->fail_nth = nth;
		answered = kbr_test_send(tr) == KBR_REQUEST_DONE && !tr->req.reply.err;
		left = current->fail_nth;
		current->fail_nth = 0;
		if (answered) {
			kbr_test_finish(tr);
			kbr_get_s32(&tr->reply);
			KUNIT_ASSERT_EQ(test, kbr_get_count(&tr->reply), ARRAY_SIZE(users));
		}
		for (i = 0; answered && i < ARRAY_SIZE(users); i++) {
			peek = tr->reply;
			kbr_quota_test_expect(tr, kbr_get_s16(&peek) ? KBR_KAFKA_TIMED_OUT : 0, "user", users[i]);
		}
		kbr_test_release(tr);
	}
	KUNIT_EXPECT_GT(test, nth, 2U);
	kbr_test_server_end(ts);
}

/* Each allocation fails once. A change that has failed does not take effect at the next start. */
static void kbr_quota_test_store_no_memory(struct kunit *test)
{
	struct kbr_test_server *ts = kbr_test_server_begin(test);
	unsigned int nth, left = 0, stored = 0, refused = 0;
	char limits[40];
	int err;

	for (nth = 1; !left; nth++) {
		struct kbr_entry_list list = {};

		snprintf(limits, sizeof(limits), "producer_byte_rate=%u", nth);
		KUNIT_ASSERT_EQ(test, kbr_entry_list_add(&list, KBR_QUOTA_ENTRY " user=u", limits), 0);
		current->fail_nth = nth;
		err = kbr_entries_store(ts->server.broker, &list, NULL);
		left = current->fail_nth;
		current->fail_nth = 0;
		kbr_entry_list_free(&list);
		refused += !!err;
		stored = err ? stored : nth;
		kbr_test_server_restart(ts);
		KUNIT_EXPECT_EQ_MSG(test, kbr_quota_test_limit(ts, "u", "c"), stored, "allocation %u", nth);
	}
	KUNIT_EXPECT_GT(test, refused, 2U);
	kbr_test_server_end(ts);
}
#endif

static struct kunit_case kbr_quota_test_cases[] = {
	KUNIT_CASE(kbr_quota_test_order),
	KUNIT_CASE(kbr_quota_test_waits),
	KUNIT_CASE(kbr_quota_test_api),
#if IS_ENABLED(CONFIG_FAILSLAB)
	KUNIT_CASE(kbr_quota_test_api_no_memory),
	KUNIT_CASE(kbr_quota_test_store_no_memory),
#endif
	{}
};

static struct kunit_suite kbr_quota_test_suite = {
	.name = "kbroker_quota",
	.exit = kbr_test_cleanup,
	.test_cases = kbr_quota_test_cases,
};

kunit_test_suite(kbr_quota_test_suite);
