// SPDX-License-Identifier: GPL-2.0-only
/*
 * Requests that change topics and configs: their responses, error codes and messages. A
 * refused item changes nothing and does not affect the others. Transactions are refused.
 */
#include <kunit/test.h>
#include <linux/cred.h>

#include "control/config_set.h"
#include "control/config_text.h"
#include "ops/broker_ops.h"
#include "server/admin.h"
#include "tests/lib/server_test.h"

#define KBR_ADMIN_TEST_TOPIC	2
#define KBR_ADMIN_TEST_BROKER	4
#define KBR_ADMIN_TEST_ENDED	60000

static struct kbr_test_server *kbr_admin_test_begin(struct kunit *test)
{
	struct kbr_test_server *ts = kbr_test_server_begin(test);

	KUNIT_ASSERT_EQ(test, kbr_test_create(ts->tb, "t", 2, "retention.ms", "1000"), 0);
	return ts;
}

/* As a user who is neither root nor the broker's owner */
static void kbr_admin_test_stranger(struct kbr_test_server *ts)
{
	struct cred *cred = prepare_creds();

	KUNIT_ASSERT_NOT_NULL(ts->test, cred);
	cred->fsuid = KUIDT_INIT(4711);
	cred->fsgid = KGIDT_INIT(4711);
	cap_clear(cred->cap_effective);
	ts->conn.cred = cred;
}

static void kbr_admin_test_root(struct kbr_test_server *ts)
{
	put_cred(ts->conn.cred);
	ts->conn.cred = current_cred();
}

static s32 kbr_admin_test_partitions(struct kbr_test_server *ts, const char *name)
{
	struct kbr_topic *topic = kbr_test_topic(ts->tb, name);
	s32 count = topic ? kbr_topic_partitions(topic) : -1;

	kbr_topic_put(topic);
	return count;
}

/* Behind the throttle time: the number of items that were answered */
static s32 kbr_admin_test_items(struct kbr_test_request *tr)
{
	kbr_test_ask(tr);
	KUNIT_EXPECT_EQ(tr->ts->test, kbr_get_s32(&tr->reply), 0);
	return kbr_get_count(&tr->reply);
}

/* "name, code, message" of an item: who is refused is told why, who is not is told nothing */
static void kbr_admin_test_item(struct kbr_test_request *tr, const char *name, s16 code)
{
	struct kunit *test = tr->ts->test;
	struct kbr_str got = kbr_get_string(&tr->reply), message;

	KUNIT_EXPECT_TRUE_MSG(test, kbr_str_equal(&got, name), "not %s", name);
	KUNIT_EXPECT_EQ_MSG(test, kbr_get_s16(&tr->reply), code, "%s", name);
	if (tr->req.header.key == KBR_API_DELETE_TOPICS)
		return;
	message = kbr_get_nullable_string(&tr->reply);
	KUNIT_EXPECT_EQ_MSG(test, message.len > 0, !!code, "%s", name);
}

static void kbr_admin_test_end(struct kbr_test_request *tr)
{
	KUNIT_EXPECT_FALSE(tr->ts->test, tr->reply.bad);
	KUNIT_EXPECT_EQ(tr->ts->test, kbr_wire_reader_left(&tr->reply), 0UL);
	kbr_test_release(tr);
}

/* ---- topics ---- */

static const struct kbr_admin_test_topic {
	const char *name;
	s32 partitions;
	s16 replication;
	/* replicas of partition 0, for one assignment; 0: none */
	s32 replicas;
	const char *config;
	const char *value;
	s16 code;
} kbr_admin_test_creates[] = {
	{ "good", 3, 1, 0, NULL, NULL, 0 },
	{ "defaults", -1, -1, 0, "retention.ms", "5000", 0 },
	{ "assigned", -1, -1, 1, NULL, NULL, 0 },
	{ "t", 1, 1, 0, NULL, NULL, 36 },
	{ "a.b_c", 1, 1, 0, NULL, NULL, 36 },
	{ "a.b.", 1, 1, 0, NULL, NULL, 0 },
	{ "a_b.c", 1, 1, 0, NULL, NULL, 17 },
	{ "a/b", 1, 1, 0, NULL, NULL, 17 },
	{ "", 1, 1, 0, NULL, NULL, 17 },
	{ "..", 1, 1, 0, NULL, NULL, 17 },
	{ "__consumer_offsets", 1, 1, 0, NULL, NULL, 17 },
	{ "__transaction_state", 1, 1, 0, NULL, NULL, 17 },
	{ "__debezium-heartbeat.mine", 1, 1, 0, NULL, NULL, 0 },
	{ "none", 0, 1, 0, NULL, NULL, 37 },
	{ "many", 2000000, 1, 0, NULL, NULL, 44 },
	{ "two", 1, 2, 0, NULL, NULL, 38 },
	{ "pair", -1, -1, 2, NULL, NULL, 39 },
	{ "both", 1, -1, 1, NULL, NULL, 42 },
	{ "unused", 1, 1, 0, "delete.retention.ms", "86400000", 0 },
	{ "odd", 1, 1, 0, "no.such.config", "1", 40 },
	{ "soon", 1, 1, 0, "retention.ms", "soon", 40 },
	{ "null", 1, 1, 0, "retention.ms", NULL, 40 },
	{ "last", 1, 1, 0, NULL, NULL, 0 },
};

static struct kbr_test_request *kbr_admin_test_create(struct kbr_test_server *ts, bool validate)
{
	struct kbr_test_request *tr = kbr_test_request(ts, KBR_API_CREATE_TOPICS, 4);
	struct kbr_wire_writer *w = &tr->body;
	unsigned int i;
	s32 j;

	kbr_put_count(w, ARRAY_SIZE(kbr_admin_test_creates));
	for (i = 0; i < ARRAY_SIZE(kbr_admin_test_creates); i++) {
		const struct kbr_admin_test_topic *topic = &kbr_admin_test_creates[i];

		kbr_put_string(w, topic->name);
		kbr_put_s32(w, topic->partitions);
		kbr_put_s16(w, topic->replication);
		kbr_put_count(w, topic->replicas ? 1 : 0);
		if (topic->replicas) {
			kbr_put_s32(w, 0);
			kbr_put_count(w, topic->replicas);
			for (j = 0; j < topic->replicas; j++)
				kbr_put_s32(w, ts->server.broker->id + j);
		}
		kbr_put_count(w, topic->config ? 1 : 0);
		if (topic->config) {
			kbr_put_string(w, topic->config);
			kbr_put_string(w, topic->value);
		}
	}
	kbr_put_s32(w, KBR_ADMIN_TEST_ENDED);
	kbr_put_bool(w, validate);
	return tr;
}

static void kbr_admin_test_create_topics(struct kunit *test)
{
	struct kbr_test_server *ts = kbr_admin_test_begin(test);
	struct kbr_test_request *tr;
	bool validate = true;
	unsigned int i;

	KUNIT_ASSERT_EQ(test, kbr_test_create(ts->tb, "a.b_c", 1, NULL, NULL), 0);
	for (;; validate = false) {
		tr = kbr_admin_test_create(ts, validate);
		KUNIT_EXPECT_EQ(test, kbr_admin_test_items(tr),
				(s32)ARRAY_SIZE(kbr_admin_test_creates));
		for (i = 0; i < ARRAY_SIZE(kbr_admin_test_creates); i++) {
			const struct kbr_admin_test_topic *topic = &kbr_admin_test_creates[i];

			kbr_admin_test_item(tr, topic->name, topic->code);
		}
		kbr_admin_test_end(tr);
		KUNIT_EXPECT_EQ(test, kbr_admin_test_partitions(ts, "good"), validate ? -1 : 3);
		KUNIT_EXPECT_EQ(test, kbr_admin_test_partitions(ts, "defaults"), validate ? -1 : 1);
		KUNIT_EXPECT_EQ(test, kbr_admin_test_partitions(ts, "assigned"), validate ? -1 : 1);
		KUNIT_EXPECT_EQ(test, kbr_admin_test_partitions(ts, "odd"), -1);
		KUNIT_EXPECT_EQ(test, kbr_admin_test_partitions(ts, "last"), validate ? -1 : 1);
		if (!validate)
			break;
	}
	kbr_test_server_end(ts);
}

static void kbr_admin_test_delete_topics(struct kunit *test)
{
	static const char * const names[] = { "t", "absent", "a/b", "" };
	struct kbr_test_server *ts = kbr_admin_test_begin(test);
	struct kbr_test_request *tr;
	bool stranger = true;
	unsigned int i;

	for (;; stranger = false) {
		if (stranger)
			kbr_admin_test_stranger(ts);
		tr = kbr_test_request(ts, KBR_API_DELETE_TOPICS, 3);
		kbr_put_count(&tr->body, ARRAY_SIZE(names));
		for (i = 0; i < ARRAY_SIZE(names); i++)
			kbr_put_string(&tr->body, names[i]);
		kbr_put_s32(&tr->body, KBR_ADMIN_TEST_ENDED);
		KUNIT_EXPECT_EQ(test, kbr_admin_test_items(tr), (s32)ARRAY_SIZE(names));
		kbr_admin_test_item(tr, names[0], stranger ? 29 : 0);
		for (i = 1; i < ARRAY_SIZE(names); i++)
			kbr_admin_test_item(tr, names[i], 3);
		kbr_admin_test_end(tr);
		KUNIT_EXPECT_EQ(test, kbr_admin_test_partitions(ts, "t"), stranger ? 2 : -1);
		if (!stranger)
			break;
		kbr_admin_test_root(ts);
	}
	kbr_test_server_end(ts);
}

/* CreateTopics returns what was created. DeleteTopics with an id deletes only that topic. */
static void kbr_admin_test_topic_ids(struct kunit *test)
{
	struct kbr_test_server *ts = kbr_admin_test_begin(test);
	struct kbr_test_request *tr;
	struct kbr_wire_reader *r;
	struct kbr_str text;
	bool found = false;
	s32 i, count;
	u8 id[16];

	tr = kbr_test_request(ts, KBR_API_CREATE_TOPICS, 7);
	r = &tr->reply;
	kbr_put_count(&tr->body, 1);
	kbr_put_string(&tr->body, "x");
	kbr_put_s32(&tr->body, 3);
	kbr_put_s16(&tr->body, -1);
	kbr_put_count(&tr->body, 0);
	kbr_put_count(&tr->body, 1);
	kbr_put_string(&tr->body, "retention.ms");
	kbr_put_string(&tr->body, "4711");
	kbr_put_tags(&tr->body);
	kbr_put_tags(&tr->body);
	kbr_put_s32(&tr->body, KBR_ADMIN_TEST_ENDED);
	kbr_put_bool(&tr->body, false);
	kbr_put_tags(&tr->body);
	KUNIT_ASSERT_EQ(test, kbr_admin_test_items(tr), 1);
	kbr_get_string(r);
	kbr_get_uuid(r, id);
	KUNIT_EXPECT_EQ(test, kbr_get_s16(r), 0);
	KUNIT_EXPECT_EQ(test, kbr_get_nullable_string(r).len, -1);
	KUNIT_EXPECT_EQ(test, kbr_get_s32(r), 3);
	KUNIT_EXPECT_EQ(test, kbr_get_s16(r), 1);
	count = kbr_get_nullable_count(r);
	for (i = 0; i < count; i++) {
		text = kbr_get_string(r);
		found |= kbr_str_equal(&text, "retention.ms");
		text = kbr_get_nullable_string(r);
		kbr_get_bool(r);
		/* set on the topic, or a default */
		KUNIT_EXPECT_EQ(test, kbr_get_s8(r), kbr_str_equal(&text, "4711") ? 1 : 5);
		kbr_get_bool(r);
		kbr_get_tags(r);
	}
	KUNIT_EXPECT_TRUE(test, found);
	kbr_get_tags(r);
	kbr_get_tags(r);
	kbr_admin_test_end(tr);

	for (i = 0; i < 2; i++) {
		tr = kbr_test_request(ts, KBR_API_DELETE_TOPICS, 6);
		r = &tr->reply;
		kbr_put_count(&tr->body, 1);
		kbr_put_string(&tr->body, NULL);
		kbr_put_uuid(&tr->body, id);
		kbr_put_tags(&tr->body);
		kbr_put_s32(&tr->body, KBR_ADMIN_TEST_ENDED);
		kbr_put_tags(&tr->body);
		KUNIT_ASSERT_EQ(test, kbr_admin_test_items(tr), 1);
		KUNIT_EXPECT_EQ(test, kbr_get_nullable_string(r).len, i ? -1 : 1);
		kbr_get_uuid(r, id);
		KUNIT_EXPECT_EQ(test, kbr_get_s16(r), i ? 100 : 0);
		KUNIT_EXPECT_EQ(test, kbr_get_nullable_string(r).len > 0, i > 0);
		kbr_get_tags(r);
		kbr_get_tags(r);
		kbr_admin_test_end(tr);
	}
	KUNIT_EXPECT_EQ(test, kbr_admin_test_partitions(ts, "x"), -1);
	KUNIT_EXPECT_EQ(test, kbr_admin_test_partitions(ts, "t"), 2);
	kbr_test_server_end(ts);
}

static void kbr_admin_test_create_partitions(struct kunit *test)
{
	static const struct {
		const char *name;
		s32 count;
		/* assignments: -1 null */
		s32 assigned;
		s16 code;
	} cases[] = {
		{ "t", 2, -1, 37 }, { "t", 1, -1, 37 }, { "t", 0, -1, 37 }, { "t", -5, -1, 37 },
		{ "t", 2000000, -1, 44 }, { "absent", 5, -1, 3 }, { "t", 4, 1, 39 },
		{ "t", 4, 2, 0 }, { "t", 5, -1, 0 },
	};
	struct kbr_test_server *ts = kbr_admin_test_begin(test);
	struct kbr_test_request *tr;
	unsigned int i;
	s32 j;

	for (i = 0; i < ARRAY_SIZE(cases); i++) {
		tr = kbr_test_request(ts, KBR_API_CREATE_PARTITIONS, 1);
		kbr_put_count(&tr->body, 1);
		kbr_put_string(&tr->body, cases[i].name);
		kbr_put_s32(&tr->body, cases[i].count);
		kbr_put_count(&tr->body, cases[i].assigned);
		for (j = 0; j < cases[i].assigned; j++) {
			kbr_put_count(&tr->body, 1);
			kbr_put_s32(&tr->body, ts->server.broker->id);
		}
		kbr_put_s32(&tr->body, KBR_ADMIN_TEST_ENDED);
		kbr_put_bool(&tr->body, false);
		KUNIT_EXPECT_EQ(test, kbr_admin_test_items(tr), 1);
		kbr_admin_test_item(tr, cases[i].name, cases[i].code);
		kbr_admin_test_end(tr);
	}
	KUNIT_EXPECT_EQ(test, kbr_admin_test_partitions(ts, "t"), 5);
	kbr_test_server_end(ts);
}

static void kbr_admin_test_delete_records_in(struct kunit *test, s16 version)
{
	static const struct {
		const char *name;
		s32 index;
		s64 offset;
		s64 low;
		s16 code;
	} cases[] = {
		{ "t", 0, 2, 2, 0 }, { "t", 0, 1, 2, 0 }, { "t", 0, -1, 5, 0 }, { "t", 0, 6, -1, 1 },
		{ "t", 0, -2, -1, 1 }, { "t", 1, 0, 0, 0 }, { "t", 2, 0, -1, 3 }, { "t", -1, 0, -1, 3 },
		{ "absent", 0, 0, -1, 3 },
	};
	struct kbr_test_server *ts = kbr_admin_test_begin(test);
	struct kbr_topic *topic = kbr_test_topic(ts->tb, "t");
	struct kbr_test_request *tr;
	unsigned int i;

	for (i = 0; i < 5; i++)
		KUNIT_ASSERT_EQ(test, kbr_test_produce(kbr_topic_partition(topic, 0), "v",
						       KBR_ACKS_ALL), (s64)i);
	for (i = 0; i < ARRAY_SIZE(cases); i++) {
		tr = kbr_test_request(ts, KBR_API_DELETE_RECORDS, version);
		kbr_put_count(&tr->body, 1);
		kbr_put_string(&tr->body, cases[i].name);
		kbr_put_count(&tr->body, 1);
		kbr_put_s32(&tr->body, cases[i].index);
		kbr_put_s64(&tr->body, cases[i].offset);
		kbr_test_put_meant(tr);
		kbr_put_tags(&tr->body);
		/* clients that give it no time want to know how it ended, too */
		kbr_put_s32(&tr->body, i ? KBR_ADMIN_TEST_ENDED : 0);
		kbr_put_tags(&tr->body);
		KUNIT_EXPECT_EQ(test, kbr_admin_test_items(tr), 1);
		KUNIT_EXPECT_EQ(test, kbr_test_read_topic(tr, cases[i].name), 1);
		KUNIT_EXPECT_EQ(test, kbr_get_s32(&tr->reply), cases[i].index);
		KUNIT_EXPECT_EQ_MSG(test, kbr_get_s64(&tr->reply), cases[i].low, "case %u", i);
		KUNIT_EXPECT_EQ_MSG(test, kbr_get_s16(&tr->reply), cases[i].code, "case %u", i);
		kbr_get_tags(&tr->reply);
		kbr_get_tags(&tr->reply);
		kbr_get_tags(&tr->reply);
		kbr_admin_test_end(tr);
	}
	kbr_topic_put(topic);
	kbr_test_server_end(ts);
}

static void kbr_admin_test_delete_records(struct kunit *test)
{
	kbr_admin_test_delete_records_in(test, 1);
	kbr_admin_test_delete_records_in(test, 2);
}

/* A topic that was created again is another one: a broker that means the old one deletes nothing. */
static void kbr_admin_test_delete_records_identity(struct kunit *test)
{
	struct kbr_test_server *ts = kbr_admin_test_begin(test);
	struct kbr_topic *topic = kbr_test_topic(ts->tb, "t");
	struct kbr_partition *part = kbr_topic_partition(topic, 0);
	struct kbr_test_request *tr;
	u8 id[16];
	int other;

	KUNIT_ASSERT_EQ(test, kbr_test_produce(part, "v", KBR_ACKS_ALL), 0);
	for (other = 1; other >= 0; other--) {
		memcpy(id, topic->id, sizeof(id));
		id[7] ^= other;
		ts->meant = id;
		tr = kbr_test_request(ts, KBR_API_DELETE_RECORDS, 2);
		kbr_put_count(&tr->body, 1);
		kbr_put_string(&tr->body, "t");
		kbr_put_count(&tr->body, 1);
		kbr_put_s32(&tr->body, 0);
		kbr_put_s64(&tr->body, -1);
		kbr_test_put_meant(tr);
		kbr_put_tags(&tr->body);
		kbr_put_s32(&tr->body, KBR_ADMIN_TEST_ENDED);
		kbr_put_tags(&tr->body);
		KUNIT_EXPECT_EQ(test, kbr_admin_test_items(tr), 1);
		KUNIT_EXPECT_EQ(test, kbr_test_read_topic(tr, "t"), 1);
		KUNIT_EXPECT_EQ(test, kbr_get_s32(&tr->reply), 0);
		KUNIT_EXPECT_EQ(test, kbr_get_s64(&tr->reply), other ? -1 : 1);
		KUNIT_EXPECT_EQ(test, kbr_get_s16(&tr->reply), other ? 3 : 0);
		KUNIT_EXPECT_EQ(test, kbr_log_start(&part->log), !other);
		kbr_test_release(tr);
	}
	kbr_topic_put(topic);
	kbr_test_server_end(ts);
}

/* ---- configs ---- */

/* The value of @key of a resource, and where it comes from, or the code of the whole */
static s16 kbr_admin_test_describe(struct kbr_test_server *ts, s8 type, const char *name,
				   const char *key, char *value, size_t size, s8 *source)
{
	struct kbr_test_request *tr = kbr_test_request(ts, KBR_API_DESCRIBE_CONFIGS, 2);
	struct kunit *test = ts->test;
	struct kbr_str text;
	s16 code;

	value[0] = '\0';
	*source = 0;
	kbr_put_count(&tr->body, 1);
	kbr_put_s8(&tr->body, type);
	kbr_put_string(&tr->body, name);
	kbr_put_count(&tr->body, 1);
	kbr_put_string(&tr->body, key);
	kbr_put_bool(&tr->body, false);
	KUNIT_EXPECT_EQ(test, kbr_admin_test_items(tr), 1);
	code = kbr_get_s16(&tr->reply);
	text = kbr_get_nullable_string(&tr->reply);
	KUNIT_EXPECT_EQ(test, text.len > 0, !!code);
	KUNIT_EXPECT_EQ(test, kbr_get_s8(&tr->reply), type);
	text = kbr_get_string(&tr->reply);
	KUNIT_EXPECT_TRUE(test, kbr_str_equal(&text, name));
	if (kbr_get_count(&tr->reply)) {
		text = kbr_get_string(&tr->reply);
		KUNIT_EXPECT_TRUE(test, kbr_str_equal(&text, key));
		text = kbr_get_nullable_string(&tr->reply);
		KUNIT_EXPECT_EQ(test, kbr_str_copy(&text, value, size), 0);
		KUNIT_EXPECT_EQ(test, kbr_get_bool(&tr->reply),
				!strcmp(key, "super.users") || !strcmp(key, "listeners.require.authentication"));
		*source = kbr_get_s8(&tr->reply);
		KUNIT_EXPECT_FALSE(test, kbr_get_bool(&tr->reply));
		KUNIT_EXPECT_EQ(test, kbr_get_count(&tr->reply), 0);
	}
	kbr_admin_test_end(tr);
	return code;
}

static void kbr_admin_test_expect(struct kbr_test_server *ts, s8 type, const char *name,
				  const char *key, const char *want, s8 from)
{
	char value[64];
	s8 source;

	KUNIT_EXPECT_EQ(ts->test, kbr_admin_test_describe(ts, type, name, key, value,
							  sizeof(value), &source), 0);
	KUNIT_EXPECT_STREQ_MSG(ts->test, value, want, "%s", key);
	KUNIT_EXPECT_EQ_MSG(ts->test, source, from, "%s", key);
}

/* One change of one resource; @op as IncrementalAlterConfigs has it, below 0: AlterConfigs */
static s16 kbr_admin_test_alter(struct kbr_test_server *ts, s8 type, const char *name, s8 op,
				const char *key, const char *value, bool validate)
{
	struct kbr_test_request *tr;
	struct kbr_str text;
	s16 code;

	tr = kbr_test_request(ts, op < 0 ? KBR_API_ALTER_CONFIGS :
					   KBR_API_INCREMENTAL_ALTER_CONFIGS, 0);
	kbr_put_count(&tr->body, 1);
	kbr_put_s8(&tr->body, type);
	kbr_put_string(&tr->body, name);
	kbr_put_count(&tr->body, key ? 1 : 0);
	if (key) {
		kbr_put_string(&tr->body, key);
		if (op >= 0)
			kbr_put_s8(&tr->body, op);
		kbr_put_string(&tr->body, value);
	}
	kbr_put_bool(&tr->body, validate);
	KUNIT_EXPECT_EQ(ts->test, kbr_admin_test_items(tr), 1);
	code = kbr_get_s16(&tr->reply);
	text = kbr_get_nullable_string(&tr->reply);
	KUNIT_EXPECT_EQ_MSG(ts->test, text.len > 0, !!code, "code %d", code);
	KUNIT_EXPECT_EQ(ts->test, kbr_get_s8(&tr->reply), type);
	text = kbr_get_string(&tr->reply);
	KUNIT_EXPECT_TRUE(ts->test, kbr_str_equal(&text, name));
	kbr_admin_test_end(tr);
	return code;
}

static void kbr_admin_test_configs(struct kunit *test)
{
	struct kbr_test_server *ts = kbr_admin_test_begin(test);
	const s8 topic = KBR_ADMIN_TEST_TOPIC, broker = KBR_ADMIN_TEST_BROKER;
	char id[12];

	snprintf(id, sizeof(id), "%d", ts->server.broker->id);
	kbr_admin_test_expect(ts, topic, "t", "retention.ms", "1000", 1);
	kbr_admin_test_expect(ts, topic, "t", "flush.policy", "sync", 5);
	kbr_admin_test_expect(ts, topic, "t", "no.such.config", "", 0);
	/* one is set, the other stays */
	KUNIT_EXPECT_EQ(test, kbr_admin_test_alter(ts, topic, "t", 0, "segment.bytes", "1048576",
						   false), 0);
	kbr_admin_test_expect(ts, topic, "t", "segment.bytes", "1048576", 1);
	kbr_admin_test_expect(ts, topic, "t", "retention.ms", "1000", 1);
	/* all are replaced */
	KUNIT_EXPECT_EQ(test, kbr_admin_test_alter(ts, topic, "t", -1, "retention.ms", "2000",
						   false), 0);
	kbr_admin_test_expect(ts, topic, "t", "retention.ms", "2000", 1);
	kbr_admin_test_expect(ts, topic, "t", "segment.bytes", "1073741824", 5);
	/* nothing is changed where it is only validated */
	KUNIT_EXPECT_EQ(test, kbr_admin_test_alter(ts, topic, "t", -1, NULL, NULL, true), 0);
	kbr_admin_test_expect(ts, topic, "t", "retention.ms", "2000", 1);
	KUNIT_EXPECT_EQ(test, kbr_admin_test_alter(ts, topic, "t", 1, "retention.ms", NULL, false),
			0);
	kbr_admin_test_expect(ts, topic, "t", "retention.ms", "604800000", 5);
	/* the removal of what is not set succeeds, even if there is no such config */
	KUNIT_EXPECT_EQ(test, kbr_admin_test_alter(ts, topic, "t", 1, "segment.ms", NULL, false), 0);
	KUNIT_EXPECT_EQ(test, kbr_admin_test_alter(ts, topic, "t", 1, "no.such.config", NULL, false),
			0);
	KUNIT_EXPECT_EQ(test, kbr_admin_test_alter(ts, broker, id, 1, "no.such.config", NULL, false),
			0);
	/* what has no effect is shown as it was set */
	KUNIT_EXPECT_EQ(test, kbr_admin_test_alter(ts, topic, "t", 0, "compression.type", "gzip",
						   false), 0);
	kbr_admin_test_expect(ts, topic, "t", "compression.type", "gzip", 1);
	/* a default of the broker's is the topic's */
	KUNIT_EXPECT_EQ(test, kbr_admin_test_alter(ts, broker, id, 0, "log.retention.ms", "3000",
						   false), 0);
	kbr_admin_test_expect(ts, broker, id, "log.retention.ms", "3000", 2);
	kbr_admin_test_expect(ts, topic, "t", "retention.ms", "3000", 2);
	KUNIT_EXPECT_EQ(test, kbr_admin_test_alter(ts, broker, id, -1, NULL, NULL, false), 0);
	kbr_admin_test_expect(ts, topic, "t", "retention.ms", "604800000", 5);
	/* a list: a word more, a word less */
	KUNIT_EXPECT_EQ(test, kbr_admin_test_alter(ts, topic, "t", 2, "cleanup.policy", "compact",
						   false), 0);
	kbr_admin_test_expect(ts, topic, "t", "cleanup.policy", "delete,compact", 1);
	KUNIT_EXPECT_EQ(test, kbr_admin_test_alter(ts, topic, "t", 3, "cleanup.policy", "compact",
						   false), 0);
	KUNIT_EXPECT_EQ(test, kbr_admin_test_alter(ts, topic, "t", 2, "cleanup.policy", "delete",
						   false), 0);
	kbr_admin_test_expect(ts, topic, "t", "cleanup.policy", "delete", 1);
	kbr_test_server_end(ts);
}

/* Who may change configs does not get more rights by that, and does not switch ACLs off by accident. */
static void kbr_admin_test_config_access(struct kunit *test)
{
	struct kbr_test_server *ts = kbr_admin_test_begin(test);
	const s8 broker = KBR_ADMIN_TEST_BROKER;
	const char *key = "super.users", *value = "User:root";
	const char *required = "listeners.require.authentication";
	struct kbr_broker_change change = {};
	char id[12];
	u32 op = 0;
	int err;

	snprintf(id, sizeof(id), "%d", ts->server.broker->id);
	KUNIT_ASSERT_EQ(test, kbr_config_set_put(&change.set, key, value), 0);
	KUNIT_ASSERT_EQ(test, kbr_config_set_put(&change.set, required, "true"), 0);
	err = kbr_broker_alter(ts->server.broker->knet, &change, &op, NULL);
	KUNIT_ASSERT_EQ(test, kbr_test_wait_op(ts->tb, err, op), 0);
	kbr_config_set_free(&change.set);
	KUNIT_EXPECT_EQ(test, kbr_admin_test_alter(ts, broker, id, 0, key, "User:me", false),
			KBR_KAFKA_INVALID_REQUEST);
	KUNIT_EXPECT_EQ(test, kbr_admin_test_alter(ts, broker, "", 0, key, "User:me", false),
			KBR_KAFKA_INVALID_REQUEST);
	KUNIT_EXPECT_EQ(test, kbr_admin_test_alter(ts, broker, id, 1, key, NULL, false), KBR_KAFKA_INVALID_REQUEST);
	KUNIT_EXPECT_EQ(test, kbr_admin_test_alter(ts, broker, id, 1, "authorizer.class.name", NULL, false),
			KBR_KAFKA_INVALID_REQUEST);
	KUNIT_EXPECT_EQ(test, kbr_admin_test_alter(ts, broker, id, 0, required, "false", false),
			KBR_KAFKA_INVALID_REQUEST);
	KUNIT_EXPECT_EQ(test, kbr_admin_test_alter(ts, broker, id, -1, "num.partitions", "2", false), 0);
	kbr_admin_test_expect(ts, broker, id, required, "true", 4);
	KUNIT_EXPECT_EQ(test, kbr_admin_test_alter(ts, broker, id, -1, key, value, false), 0);
	kbr_admin_test_expect(ts, broker, id, key, value, 4);
	kbr_test_server_end(ts);
}

/* A default for all brokers is told where it was set, and counts where a broker has nothing else. */
static void kbr_admin_test_config_defaults(struct kunit *test)
{
	struct kbr_test_server *ts = kbr_admin_test_begin(test);
	const s8 topic = KBR_ADMIN_TEST_TOPIC, broker = KBR_ADMIN_TEST_BROKER;
	char id[12];

	snprintf(id, sizeof(id), "%d", ts->server.broker->id);
	KUNIT_ASSERT_EQ(test, kbr_test_create(ts->tb, "u", 1, NULL, NULL), 0);
	kbr_admin_test_expect(ts, broker, "", "log.retention.ms", "", 0);
	KUNIT_EXPECT_EQ(test, kbr_admin_test_alter(ts, broker, "", 0, "log.retention.ms", "3000", true),
			0);
	kbr_admin_test_expect(ts, broker, "", "log.retention.ms", "", 0);
	KUNIT_EXPECT_EQ(test, kbr_admin_test_alter(ts, broker, "", 0, "log.retention.ms", "3000", false),
			0);
	kbr_test_server_restart(ts);
	kbr_admin_test_expect(ts, broker, "", "log.retention.ms", "3000", 3);
	kbr_admin_test_expect(ts, broker, "", "log.segment.bytes", "", 0);
	kbr_admin_test_expect(ts, broker, id, "log.retention.ms", "3000", 3);
	kbr_admin_test_expect(ts, topic, "u", "retention.ms", "3000", 3);
	KUNIT_EXPECT_EQ(test, kbr_admin_test_alter(ts, broker, id, 0, "log.retention.ms", "4000", false),
			0);
	kbr_admin_test_expect(ts, broker, id, "log.retention.ms", "4000", 2);
	kbr_admin_test_expect(ts, broker, "", "log.retention.ms", "3000", 3);
	kbr_admin_test_expect(ts, topic, "u", "retention.ms", "4000", 2);
	/* AlterConfigs replaces all that was set there, and nothing else */
	KUNIT_EXPECT_EQ(test, kbr_admin_test_alter(ts, broker, "", -1, "num.partitions", "2", false), 0);
	kbr_admin_test_expect(ts, broker, "", "log.retention.ms", "", 0);
	kbr_admin_test_expect(ts, broker, id, "log.retention.ms", "4000", 2);
	kbr_admin_test_expect(ts, broker, id, "num.partitions", "2", 3);
	KUNIT_EXPECT_EQ(test, kbr_admin_test_alter(ts, broker, "", 1, "num.partitions", NULL, false), 0);
	kbr_admin_test_expect(ts, broker, id, "num.partitions", "1", 5);
	kbr_test_server_end(ts);
}

/* Each config has a type, and a text for clients that ask what it does. */
static void kbr_admin_test_config_texts(struct kunit *test)
{
	struct kbr_test_server *ts = kbr_admin_test_begin(test);
	struct kbr_test_request *tr;
	struct kbr_wire_reader *r;
	struct kbr_str name, text;
	bool asked = false;
	s32 i, count;

	do {
		asked = !asked;
		tr = kbr_test_request(ts, KBR_API_DESCRIBE_CONFIGS, 4);
		r = &tr->reply;
		kbr_put_count(&tr->body, 1);
		kbr_put_s8(&tr->body, KBR_ADMIN_TEST_TOPIC);
		kbr_put_string(&tr->body, "t");
		kbr_put_count(&tr->body, -1);
		kbr_put_tags(&tr->body);
		kbr_put_bool(&tr->body, false);
		kbr_put_bool(&tr->body, asked);
		kbr_put_tags(&tr->body);
		KUNIT_ASSERT_EQ(test, kbr_admin_test_items(tr), 1);
		KUNIT_EXPECT_EQ(test, kbr_get_s16(r), 0);
		kbr_get_nullable_string(r);
		kbr_get_s8(r);
		kbr_get_string(r);
		count = kbr_get_count(r);
		KUNIT_EXPECT_GT(test, count, 20);
		for (i = 0; i < count; i++) {
			name = kbr_get_string(r);
			kbr_get_nullable_string(r);
			kbr_get_bool(r);
			kbr_get_s8(r);
			kbr_get_bool(r);
			KUNIT_EXPECT_EQ(test, kbr_get_count(r), 0);
			KUNIT_EXPECT_NE_MSG(test, kbr_get_s8(r), KBR_CONFIG_TYPE_UNKNOWN, "%.*s",
					    name.len, name.at);
			text = kbr_get_nullable_string(r);
			KUNIT_EXPECT_EQ_MSG(test, text.len > 0, asked, "%.*s", name.len, name.at);
			kbr_get_tags(r);
		}
		kbr_get_tags(r);
		kbr_get_tags(r);
		kbr_admin_test_end(tr);
	} while (asked);
	kbr_test_server_end(ts);
}

static void kbr_admin_test_config_errors(struct kunit *test)
{
	static const struct {
		s8 type;
		const char *name;
		s8 op;
		const char *key;
		const char *value;
		s16 code;
	} cases[] = {
		{ KBR_ADMIN_TEST_TOPIC, "t", 0, "no.such.config", "1", 40 },
		{ KBR_ADMIN_TEST_TOPIC, "t", 0, "retention.ms", "soon", 40 },
		{ KBR_ADMIN_TEST_TOPIC, "t", 0, "retention.ms", NULL, 42 },
		{ KBR_ADMIN_TEST_TOPIC, "t", 0, "cleanup.policy", "shrink", 40 },
		{ KBR_ADMIN_TEST_TOPIC, "t", 2, "cleanup.policy", "shrink", 40 },
		{ KBR_ADMIN_TEST_TOPIC, "t", 3, "cleanup.policy", NULL, 42 },
		{ KBR_ADMIN_TEST_TOPIC, "t", 2, "retention.ms", "1", 40 },
		{ KBR_ADMIN_TEST_TOPIC, "t", 4, "retention.ms", "1", 42 },
		{ KBR_ADMIN_TEST_TOPIC, "t", -1, "retention.ms", "soon", 40 },
		{ KBR_ADMIN_TEST_TOPIC, "absent", 0, "retention.ms", "1", 3 },
		{ KBR_ADMIN_TEST_BROKER, "4711", 0, "log.retention.ms", "1", 42 },
		{ KBR_ADMIN_TEST_BROKER, "", 0, "retention.ms", "1", 40 },
		{ KBR_ADMIN_TEST_BROKER, "", 0, "unclean.leader.election.enable", "true", 40 },
		{ 3, "t", 0, "retention.ms", "1", 42 },
	};
	struct kbr_test_server *ts = kbr_admin_test_begin(test);
	char value[64];
	unsigned int i;
	s8 source;

	for (i = 0; i < ARRAY_SIZE(cases); i++)
		KUNIT_EXPECT_EQ_MSG(test, kbr_admin_test_alter(ts, cases[i].type, cases[i].name,
							       cases[i].op, cases[i].key,
							       cases[i].value, false),
				    cases[i].code, "case %u", i);
	kbr_admin_test_expect(ts, KBR_ADMIN_TEST_TOPIC, "t", "retention.ms", "1000", 1);
	KUNIT_EXPECT_EQ(test, kbr_admin_test_describe(ts, KBR_ADMIN_TEST_TOPIC, "absent", "x", value,
						      sizeof(value), &source), 3);
	KUNIT_EXPECT_EQ(test, kbr_admin_test_describe(ts, KBR_ADMIN_TEST_TOPIC, "a/b", "x", value,
						      sizeof(value), &source), 17);
	KUNIT_EXPECT_EQ(test, kbr_admin_test_describe(ts, 3, "t", "x", value, sizeof(value),
						      &source), 42);
	kbr_test_server_end(ts);
}

/* A user who is nobody here may change nothing, and not even look. */
static void kbr_admin_test_strangers(struct kunit *test)
{
	struct kbr_test_server *ts = kbr_admin_test_begin(test);
	struct kbr_test_request *tr;
	char value[64];
	unsigned int i;
	s8 source;

	kbr_admin_test_stranger(ts);
	tr = kbr_admin_test_create(ts, false);
	KUNIT_EXPECT_EQ(test, kbr_admin_test_items(tr), (s32)ARRAY_SIZE(kbr_admin_test_creates));
	for (i = 0; i < ARRAY_SIZE(kbr_admin_test_creates); i++)
		kbr_admin_test_item(tr, kbr_admin_test_creates[i].name,
				    kbr_topic_name_check(kbr_admin_test_creates[i].name, NULL) ?
				    17 : 29);
	kbr_admin_test_end(tr);
	KUNIT_EXPECT_EQ(test, kbr_admin_test_partitions(ts, "good"), -1);
	KUNIT_EXPECT_EQ(test, kbr_admin_test_alter(ts, KBR_ADMIN_TEST_TOPIC, "t", 0, "retention.ms",
						   "5", false), 29);
	KUNIT_EXPECT_EQ(test, kbr_admin_test_alter(ts, KBR_ADMIN_TEST_BROKER, "", 0,
						   "log.retention.ms", "5", false), 31);
	KUNIT_EXPECT_EQ(test, kbr_admin_test_describe(ts, KBR_ADMIN_TEST_TOPIC, "t", "retention.ms",
						      value, sizeof(value), &source), 29);
	KUNIT_EXPECT_EQ(test, kbr_admin_test_describe(ts, KBR_ADMIN_TEST_BROKER, "", "num.partitions",
						      value, sizeof(value), &source), 31);
	kbr_admin_test_root(ts);
	kbr_admin_test_expect(ts, KBR_ADMIN_TEST_TOPIC, "t", "retention.ms", "1000", 1);
	kbr_test_server_end(ts);
}

static struct kunit_case kbr_admin_test_cases[] = {
	KUNIT_CASE(kbr_admin_test_create_topics),
	KUNIT_CASE(kbr_admin_test_delete_topics),
	KUNIT_CASE(kbr_admin_test_topic_ids),
	KUNIT_CASE(kbr_admin_test_create_partitions),
	KUNIT_CASE(kbr_admin_test_delete_records),
	KUNIT_CASE(kbr_admin_test_delete_records_identity),
	KUNIT_CASE(kbr_admin_test_configs),
	KUNIT_CASE(kbr_admin_test_config_access),
	KUNIT_CASE(kbr_admin_test_config_defaults),
	KUNIT_CASE(kbr_admin_test_config_texts),
	KUNIT_CASE(kbr_admin_test_config_errors),
	KUNIT_CASE(kbr_admin_test_strangers),
	{}
};

static struct kunit_suite kbr_admin_test_suite = {
	.name = "kbroker_admin",
	.exit = kbr_test_cleanup,
	.test_cases = kbr_admin_test_cases,
};

kunit_test_suite(kbr_admin_test_suite);
