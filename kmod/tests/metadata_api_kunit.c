// SPDX-License-Identifier: GPL-2.0-only
/*
 * Metadata: every version is answered in its own form, and topics are found by name and by id. A
 * topic that is created again has another id.
 */
#include <kunit/test.h>
#include <linux/string.h>

#include "codec/kafka_error.h"
#include "tests/lib/proto_responses.h"
#include "tests/lib/server_test.h"

#define KBR_METADATA_TEST_IDS	10
#define KBR_METADATA_TEST_NEWEST 13

/**
 * struct kbr_metadata_test_topic - a topic of the answer
 * @code: Kafka's error
 * @name: "" null
 * @id: zeroes before version 10
 * @partitions: so many
 * @epoch: leader epoch of the last partition, -1 before version 7
 */
struct kbr_metadata_test_topic {
	s16 code;
	char name[32];
	u8 id[16];
	s32 partitions;
	s32 epoch;
};

/* Ask for one topic by @name or by @id, or for all if both are NULL. Left at the topics. */
static struct kbr_test_request *kbr_metadata_test_ask(struct kbr_test_server *ts, s16 version,
						      const char *name, const u8 *id, s32 *count)
{
	struct kbr_test_request *tr = kbr_test_request(ts, KBR_API_METADATA, version);
	struct kbr_wire_writer *w = &tr->body;
	static const u8 none[16];
	s32 brokers;

	kbr_put_count(w, name || id ? 1 : version ? -1 : 0);
	if (name || id) {
		if (version >= KBR_METADATA_TEST_IDS)
			kbr_put_uuid(w, id ?: none);
		kbr_put_string(w, name);
		kbr_put_tags(w);
	}
	if (version >= 4)
		kbr_put_bool(w, true);
	if (version >= 8 && version <= 10)
		kbr_put_bool(w, true);
	if (version >= 8)
		kbr_put_bool(w, true);
	kbr_put_tags(w);
	kbr_test_ask(tr);

	if (version >= 3)
		KUNIT_EXPECT_EQ(ts->test, kbr_get_s32(&tr->reply), 0);
	brokers = kbr_get_count(&tr->reply);
	KUNIT_EXPECT_EQ(ts->test, brokers, 1);
	KUNIT_EXPECT_EQ(ts->test, kbr_get_s32(&tr->reply), ts->server.broker->id);
	kbr_get_string(&tr->reply);
	kbr_get_s32(&tr->reply);
	if (version >= 1)
		kbr_get_nullable_string(&tr->reply);
	kbr_get_tags(&tr->reply);
	if (version >= 2)
		kbr_get_nullable_string(&tr->reply);
	if (version >= 1)
		KUNIT_EXPECT_EQ(ts->test, kbr_get_s32(&tr->reply), ts->server.broker->id);
	*count = kbr_get_count(&tr->reply);
	return tr;
}

static void kbr_metadata_test_read(struct kbr_test_request *tr, struct kbr_metadata_test_topic *topic)
{
	const struct kbr_field *partition = kbr_response_schema(tr->req.header.api);
	s16 version = tr->req.header.version;
	struct kbr_wire_reader *r = &tr->reply;
	struct kbr_str name;
	s32 i;

	memset(topic, 0, sizeof(*topic));
	topic->epoch = -1;
	topic->code = kbr_get_s16(r);
	name = kbr_get_nullable_string(r);
	kbr_str_copy(&name, topic->name, sizeof(topic->name));
	if (version >= KBR_METADATA_TEST_IDS)
		kbr_get_uuid(r, topic->id);
	if (version >= 1)
		kbr_get_bool(r);
	topic->partitions = kbr_get_count(r);
	while (strcmp(partition->name, "topics"))
		partition++;
	partition = partition->fields;
	while (strcmp(partition->name, "partitions"))
		partition++;
	for (i = 0; i < topic->partitions; i++) {
		const struct kbr_field *field;

		for (field = partition->fields; field->type != KBR_FIELD_END; field++) {
			struct kbr_wire_reader at = *r;

			if (version >= 7 && !strcmp(field->name, "leader_epoch"))
				topic->epoch = kbr_get_s32(&at);
			kbr_field_skip(r, field, version);
		}
		kbr_get_tags(r);
	}
	if (version >= 8)
		kbr_get_s32(r);
	kbr_get_tags(r);
	KUNIT_EXPECT_FALSE(tr->ts->test, r->bad);
}

/* The only topic of the answer to a question for one */
static void kbr_metadata_test_one(struct kbr_test_server *ts, s16 version, const char *name,
				  const u8 *id, struct kbr_metadata_test_topic *topic)
{
	struct kbr_test_request *tr;
	s32 count;

	tr = kbr_metadata_test_ask(ts, version, name, id, &count);
	KUNIT_EXPECT_EQ_MSG(ts->test, count, 1, "version %d", version);
	kbr_metadata_test_read(tr, topic);
	kbr_test_release(tr);
}

static void kbr_metadata_test_versions(struct kunit *test)
{
	struct kbr_test_server *ts = kbr_test_server_begin(test);
	struct kbr_metadata_test_topic topic;
	struct kbr_test_request *tr;
	s16 version;
	s32 count;

	KUNIT_ASSERT_EQ(test, kbr_test_create(ts->tb, "one", 1, NULL, NULL), 0);
	KUNIT_ASSERT_EQ(test, kbr_test_create(ts->tb, "two", 2, NULL, NULL), 0);
	for (version = 0; version <= KBR_METADATA_TEST_NEWEST; version++) {
		tr = kbr_metadata_test_ask(ts, version, NULL, NULL, &count);
		KUNIT_EXPECT_EQ_MSG(test, count, 2, "version %d", version);
		kbr_metadata_test_read(tr, &topic);
		KUNIT_EXPECT_STREQ(test, topic.name, "one");
		kbr_metadata_test_read(tr, &topic);
		KUNIT_EXPECT_STREQ(test, topic.name, "two");
		KUNIT_EXPECT_EQ(test, topic.partitions, 2);
		KUNIT_EXPECT_EQ(test, topic.epoch, version >= 7 ? 0 : -1);
		kbr_test_release(tr);

		kbr_metadata_test_one(ts, version, "two", NULL, &topic);
		KUNIT_EXPECT_EQ_MSG(test, topic.code, 0, "version %d", version);
		kbr_metadata_test_one(ts, version, "a/b", NULL, &topic);
		KUNIT_EXPECT_EQ_MSG(test, topic.code, KBR_KAFKA_INVALID_TOPIC, "version %d", version);
	}
	kbr_test_server_end(ts);
}

static void kbr_metadata_test_ids(struct kunit *test)
{
	struct kbr_test_server *ts = kbr_test_server_begin(test);
	struct kbr_metadata_test_topic topic, again;
	u8 id[16];

	KUNIT_ASSERT_EQ(test, kbr_test_create(ts->tb, "t", 3, NULL, NULL), 0);
	kbr_metadata_test_one(ts, KBR_METADATA_TEST_IDS, "t", NULL, &topic);
	memcpy(id, topic.id, sizeof(id));
	KUNIT_EXPECT_NOT_NULL(test, memchr_inv(id, 0, sizeof(id)));
	kbr_metadata_test_one(ts, KBR_METADATA_TEST_NEWEST, NULL, id, &topic);
	KUNIT_EXPECT_EQ(test, topic.code, 0);
	KUNIT_EXPECT_STREQ(test, topic.name, "t");
	KUNIT_EXPECT_EQ(test, topic.partitions, 3);

	/* the first versions that have ids are asked by name */
	kbr_metadata_test_one(ts, KBR_METADATA_TEST_IDS, "t", id, &topic);
	KUNIT_EXPECT_EQ(test, topic.code, KBR_KAFKA_INVALID_REQUEST);

	KUNIT_ASSERT_EQ(test, kbr_test_delete(ts->tb, "t"), 0);
	kbr_metadata_test_one(ts, KBR_METADATA_TEST_NEWEST, NULL, id, &topic);
	KUNIT_EXPECT_EQ(test, topic.code, KBR_KAFKA_UNKNOWN_TOPIC_ID);
	KUNIT_EXPECT_STREQ(test, topic.name, "");
	KUNIT_EXPECT_EQ(test, memcmp(topic.id, id, sizeof(id)), 0);

	/* created by the question itself */
	kbr_metadata_test_one(ts, KBR_METADATA_TEST_NEWEST, "t", NULL, &again);
	KUNIT_EXPECT_EQ(test, again.code, 0);
	KUNIT_EXPECT_NE(test, memcmp(again.id, id, sizeof(id)), 0);
	kbr_metadata_test_one(ts, KBR_METADATA_TEST_NEWEST, NULL, id, &topic);
	KUNIT_EXPECT_EQ(test, topic.code, KBR_KAFKA_UNKNOWN_TOPIC_ID);
	kbr_metadata_test_one(ts, KBR_METADATA_TEST_NEWEST, NULL, again.id, &topic);
	KUNIT_EXPECT_STREQ(test, topic.name, "t");
	kbr_test_server_end(ts);
}

static struct kunit_case kbr_metadata_api_test_cases[] = {
	KUNIT_CASE(kbr_metadata_test_versions),
	KUNIT_CASE(kbr_metadata_test_ids),
	{}
};

static struct kunit_suite kbr_metadata_test_suite = {
	.name = "kbroker_metadata_api",
	.exit = kbr_test_cleanup,
	.test_cases = kbr_metadata_api_test_cases,
};

kunit_test_suite(kbr_metadata_test_suite);
