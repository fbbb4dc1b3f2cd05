// SPDX-License-Identifier: GPL-2.0-only
/*
 * ACLs: Kafka's rule, filters, what survives a restart, and clients that are allowed something
 * until it is taken back.
 */
#include <kunit/test.h>
#include <linux/mm.h>
#include <linux/slab.h>
#include <linux/string.h>

#include "auth/mapping.h"
#include "auth/access.h"
#include "broker/cluster.h"
#include "broker/controller_request.h"
#include "codec/kafka_error.h"
#include "ops/acl_ops.h"
#include "ops/cluster_join.h"
#include "ops/entry_ops.h"
#include "tests/lib/server_test.h"
#include "storage/checkpoint.h"

/**
 * struct kbr_acl_test_rule - an ACL, as a test writes it
 * @permission: enum kbr_acl_permission
 * @principal: without "User:"
 * @host: address, or "*"
 * @operation: enum kbr_acl_operation
 * @resource: enum kbr_acl_resource
 * @pattern: enum kbr_acl_pattern
 * @name: of the resource
 */
struct kbr_acl_test_rule {
	u8 permission;
	const char *principal;
	const char *host;
	u8 operation;
	u8 resource;
	u8 pattern;
	const char *name;
};

static struct kbr_str kbr_acl_test_str(const char *text)
{
	return (struct kbr_str){ .at = text, .len = text ? strlen(text) : -1 };
}

static int kbr_acl_test_alter(struct kbr_test_server *ts, const struct kbr_acl_test_rule *rule, bool remove)
{
	const struct kbr_acl acl = {
		.permission = rule->permission,
		.operation = rule->operation,
		.resource = rule->resource,
		.pattern = rule->pattern,
		.name = kbr_acl_test_str(rule->name),
		.principal = kbr_acl_test_str(rule->principal),
		.host = kbr_acl_test_str(rule->host),
	};
	struct kbr_refusal why = {};
	u32 op = 0;
	int err = kbr_acl_alter(ts->server.broker, &acl, 1, remove, &op, &why);

	return kbr_test_wait_op(ts->tb, err, op);
}

static void kbr_acl_test_add(struct kbr_test_server *ts, const struct kbr_acl_test_rule *rules,
			     unsigned int count)
{
	for (; count; count--, rules++)
		KUNIT_ASSERT_EQ(ts->test, kbr_acl_test_alter(ts, rules, false), 0);
}

static void kbr_acl_test_super(struct kbr_test_server *ts, const char *users)
{
	struct kbr_acls *acls = ts->server.broker->acls;

	strscpy(acls->super_users, users, sizeof(acls->super_users));
}

static bool kbr_acl_test_may(struct kbr_test_server *ts, const char *principal, const char *host,
			     enum kbr_acl_operation operation, enum kbr_acl_resource resource,
			     const char *name)
{
	const struct kbr_acl_query query = {
		.principal = principal,
		.host = host,
		.operation = operation,
		.resource = resource,
		.name = kbr_acl_test_str(name),
	};

	return kbr_acl_allows(ts->server.broker, &query);
}

static bool kbr_acl_test_may_some(struct kbr_test_server *ts, const char *principal)
{
	const struct kbr_acl_query query = {
		.principal = principal,
		.host = "10.0.0.1",
		.operation = KBR_ACL_WRITE,
		.resource = KBR_ACL_TOPIC,
	};

	return kbr_acl_allows_some(ts->server.broker, &query);
}

/* ---- the rule ---- */

static void kbr_acl_test_order(struct kunit *test)
{
	static const struct kbr_acl_test_rule rules[] = {
		{ KBR_ACL_ALLOW, "User:alice", "*", KBR_ACL_READ, KBR_ACL_TOPIC, KBR_ACL_LITERAL, "orders" },
		{ KBR_ACL_DENY, "User:alice", "10.0.0.9", KBR_ACL_READ, KBR_ACL_TOPIC, KBR_ACL_LITERAL, "orders" },
		{ KBR_ACL_ALLOW, "User:bob", "*", KBR_ACL_WRITE, KBR_ACL_TOPIC, KBR_ACL_PREFIXED, "ord" },
		{ KBR_ACL_DENY, "User:bob", "*", KBR_ACL_ALL, KBR_ACL_TOPIC, KBR_ACL_LITERAL, "ord-secret" },
		{ KBR_ACL_ALLOW, "User:*", "*", KBR_ACL_ALL, KBR_ACL_GROUP, KBR_ACL_LITERAL, "*" },
		{ KBR_ACL_ALLOW, "User:eve", "*", KBR_ACL_ALTER_CONFIGS, KBR_ACL_CLUSTER, KBR_ACL_LITERAL,
		  KBR_CLUSTER_NAME },
	};
	struct kbr_test_server *ts = kbr_test_server_begin(test);
	const char *at = "10.0.0.1", *name = "orders";

	KUNIT_EXPECT_FALSE(test, kbr_acl_test_may(ts, "User:alice", at, KBR_ACL_READ, KBR_ACL_TOPIC, name));
	kbr_acl_test_add(ts, rules, ARRAY_SIZE(rules));
	KUNIT_EXPECT_TRUE(test, kbr_acl_test_may(ts, "User:alice", at, KBR_ACL_READ, KBR_ACL_TOPIC, name));
	/* who may read may know of it; not the other way round, and a denial is of the one thing alone */
	KUNIT_EXPECT_TRUE(test, kbr_acl_test_may(ts, "User:alice", at, KBR_ACL_DESCRIBE, KBR_ACL_TOPIC, name));
	KUNIT_EXPECT_FALSE(test, kbr_acl_test_may(ts, "User:alice", at, KBR_ACL_WRITE, KBR_ACL_TOPIC, name));
	KUNIT_EXPECT_FALSE(test, kbr_acl_test_may(ts, "User:alice", "10.0.0.9", KBR_ACL_READ, KBR_ACL_TOPIC,
						  name));
	KUNIT_EXPECT_TRUE(test, kbr_acl_test_may(ts, "User:alice", "10.0.0.9", KBR_ACL_DESCRIBE, KBR_ACL_TOPIC,
						 name));
	KUNIT_EXPECT_FALSE(test, kbr_acl_test_may(ts, "User:alice", at, KBR_ACL_READ, KBR_ACL_TOPIC, "orders2"));
	KUNIT_EXPECT_FALSE(test, kbr_acl_test_may(ts, "User:alic", at, KBR_ACL_READ, KBR_ACL_TOPIC, name));

	KUNIT_EXPECT_TRUE(test, kbr_acl_test_may(ts, "User:bob", at, KBR_ACL_WRITE, KBR_ACL_TOPIC, "ord"));
	KUNIT_EXPECT_TRUE(test, kbr_acl_test_may(ts, "User:bob", at, KBR_ACL_WRITE, KBR_ACL_TOPIC, "ord-x"));
	KUNIT_EXPECT_FALSE(test, kbr_acl_test_may(ts, "User:bob", at, KBR_ACL_WRITE, KBR_ACL_TOPIC, "or"));
	KUNIT_EXPECT_FALSE(test, kbr_acl_test_may(ts, "User:bob", at, KBR_ACL_WRITE, KBR_ACL_TOPIC, "ord-secret"));
	KUNIT_EXPECT_FALSE(test, kbr_acl_test_may(ts, "User:bob", at, KBR_ACL_DESCRIBE, KBR_ACL_TOPIC,
						  "ord-secret"));
	KUNIT_EXPECT_TRUE(test, kbr_acl_test_may(ts, "User:zoe", at, KBR_ACL_DELETE, KBR_ACL_GROUP, "any"));
	KUNIT_EXPECT_TRUE(test, kbr_acl_test_may(ts, "User:eve", at, KBR_ACL_DESCRIBE_CONFIGS, KBR_ACL_CLUSTER,
						 KBR_CLUSTER_NAME));
	KUNIT_EXPECT_FALSE(test, kbr_acl_test_may(ts, "User:eve", at, KBR_ACL_ALTER, KBR_ACL_CLUSTER,
						  KBR_CLUSTER_NAME));

	/* allow.everyone.if.no.acl.found */
	WRITE_ONCE(ts->server.broker->config.acl_allow_unnamed, true);
	KUNIT_EXPECT_TRUE(test, kbr_acl_test_may(ts, "User:zoe", at, KBR_ACL_READ, KBR_ACL_TOPIC, "free"));
	KUNIT_EXPECT_FALSE(test, kbr_acl_test_may(ts, "User:zoe", at, KBR_ACL_READ, KBR_ACL_TOPIC, name));
	WRITE_ONCE(ts->server.broker->config.acl_allow_unnamed, false);

	/* super.users */
	kbr_acl_test_super(ts, "User:root; User:zoe ;");
	KUNIT_EXPECT_TRUE(test, kbr_acl_test_may(ts, "User:zoe", at, KBR_ACL_READ, KBR_ACL_TOPIC, name));
	KUNIT_EXPECT_TRUE(test, kbr_acl_test_may(ts, "User:root", at, KBR_ACL_READ, KBR_ACL_TOPIC, name));
	KUNIT_EXPECT_FALSE(test, kbr_acl_test_may(ts, "", at, KBR_ACL_READ, KBR_ACL_TOPIC, name));
	kbr_test_server_end(ts);
}

/* Is there any topic to which a principal may write? */
static void kbr_acl_test_some(struct kunit *test)
{
	static const struct kbr_acl_test_rule rules[] = {
		{ KBR_ACL_ALLOW, "User:a", "*", KBR_ACL_WRITE, KBR_ACL_TOPIC, KBR_ACL_LITERAL, "x" },
		{ KBR_ACL_ALLOW, "User:b", "*", KBR_ACL_WRITE, KBR_ACL_TOPIC, KBR_ACL_LITERAL, "x" },
		{ KBR_ACL_DENY, "User:b", "*", KBR_ACL_WRITE, KBR_ACL_TOPIC, KBR_ACL_PREFIXED, "x" },
		{ KBR_ACL_ALLOW, "User:c", "*", KBR_ACL_WRITE, KBR_ACL_TOPIC, KBR_ACL_PREFIXED, "x" },
		{ KBR_ACL_DENY, "User:c", "*", KBR_ACL_WRITE, KBR_ACL_TOPIC, KBR_ACL_LITERAL, "x" },
		{ KBR_ACL_ALLOW, "User:d", "*", KBR_ACL_WRITE, KBR_ACL_TOPIC, KBR_ACL_LITERAL, "*" },
		{ KBR_ACL_ALLOW, "User:e", "*", KBR_ACL_WRITE, KBR_ACL_TOPIC, KBR_ACL_LITERAL, "x" },
		{ KBR_ACL_DENY, "User:e", "*", KBR_ACL_ALL, KBR_ACL_TOPIC, KBR_ACL_LITERAL, "*" },
		{ KBR_ACL_ALLOW, "User:f", "*", KBR_ACL_READ, KBR_ACL_TOPIC, KBR_ACL_LITERAL, "x" },
	};
	struct kbr_test_server *ts = kbr_test_server_begin(test);

	kbr_acl_test_add(ts, rules, ARRAY_SIZE(rules));
	KUNIT_EXPECT_TRUE(test, kbr_acl_test_may_some(ts, "User:a"));
	KUNIT_EXPECT_FALSE(test, kbr_acl_test_may_some(ts, "User:b"));
	KUNIT_EXPECT_TRUE(test, kbr_acl_test_may_some(ts, "User:c"));
	KUNIT_EXPECT_TRUE(test, kbr_acl_test_may_some(ts, "User:d"));
	KUNIT_EXPECT_FALSE(test, kbr_acl_test_may_some(ts, "User:e"));
	KUNIT_EXPECT_FALSE(test, kbr_acl_test_may_some(ts, "User:f"));
	kbr_test_server_end(ts);
}

/* ---- changes ---- */

static bool kbr_acl_test_count(const struct kbr_acl *acl, void *arg)
{
	(*(unsigned int *)arg)++;
	return true;
}

static unsigned int kbr_acl_test_matches(struct kbr_test_server *ts, u8 pattern, const char *name)
{
	const struct kbr_acl filter = {
		.resource = KBR_ACL_ANY, .operation = KBR_ACL_ANY, .permission = KBR_ACL_ANY,
		.pattern = pattern, .name = kbr_acl_test_str(name),
		.principal = { .len = -1 }, .host = { .len = -1 },
	};
	unsigned int count = 0;

	kbr_acl_each(ts->server.broker, &filter, 0, kbr_acl_test_count, &count);
	return count;
}

static void kbr_acl_test_changes(struct kunit *test)
{
	static const struct kbr_acl_test_rule rules[] = {
		{ KBR_ACL_ALLOW, "User:alice", "*", KBR_ACL_READ, KBR_ACL_TOPIC, KBR_ACL_LITERAL, "orders" },
		{ KBR_ACL_ALLOW, "User:alice", "*", KBR_ACL_WRITE, KBR_ACL_TOPIC, KBR_ACL_PREFIXED, "ord" },
		{ KBR_ACL_ALLOW, "User:CN=b c,O=d", "::1", KBR_ACL_READ, KBR_ACL_GROUP, KBR_ACL_LITERAL, "*" },
	};
	static const struct kbr_acl_test_rule bad[] = {
		{ KBR_ACL_ALLOW, "alice", "*", KBR_ACL_READ, KBR_ACL_TOPIC, KBR_ACL_LITERAL, "t" },
		{ KBR_ACL_ALLOW, "User:", "*", KBR_ACL_READ, KBR_ACL_TOPIC, KBR_ACL_LITERAL, "t" },
		{ KBR_ACL_ALLOW, "User:a\tb", "*", KBR_ACL_READ, KBR_ACL_TOPIC, KBR_ACL_LITERAL, "t" },
		{ KBR_ACL_ALLOW, "User:a", "", KBR_ACL_READ, KBR_ACL_TOPIC, KBR_ACL_LITERAL, "t" },
		{ KBR_ACL_ALLOW, "User:a", "*", KBR_ACL_ANY, KBR_ACL_TOPIC, KBR_ACL_LITERAL, "t" },
		{ KBR_ACL_ALLOW, "User:a", "*", KBR_ACL_READ, 6, KBR_ACL_LITERAL, "t" },
		{ KBR_ACL_ALLOW, "User:a", "*", KBR_ACL_READ, KBR_ACL_TOPIC, KBR_ACL_MATCH, "t" },
		{ KBR_ACL_ALLOW, "User:a", "*", KBR_ACL_READ, KBR_ACL_TOPIC, KBR_ACL_LITERAL, "a\nb" },
		{ KBR_ACL_ALLOW, "User:a", "*", KBR_ACL_READ, KBR_ACL_CLUSTER, KBR_ACL_LITERAL, "t" },
		{ 1, "User:a", "*", KBR_ACL_READ, KBR_ACL_TOPIC, KBR_ACL_LITERAL, "t" },
	};
	const struct kbr_acl_test_rule alices = {
		KBR_ACL_ANY, "User:alice", NULL, KBR_ACL_ANY, KBR_ACL_ANY, KBR_ACL_ANY, NULL,
	};
	struct kbr_cluster_change change = { .has_id = true, .id = { 1 }, .secret_len = 16, .epoch = 5 };
	struct kbr_test_server *ts = kbr_test_server_begin(test);
	unsigned int i;
	u32 op = 0;

	for (i = 0; i < ARRAY_SIZE(bad); i++)
		KUNIT_EXPECT_EQ_MSG(test, kbr_acl_test_alter(ts, &bad[i], false), -EINVAL, "%u", i);
	kbr_acl_test_add(ts, rules, ARRAY_SIZE(rules));
	/* what exists is not added again */
	kbr_acl_test_add(ts, rules, ARRAY_SIZE(rules));
	kbr_test_server_restart(ts);
	KUNIT_EXPECT_EQ(test, kbr_acl_test_matches(ts, KBR_ACL_ANY, NULL), 3U);
	KUNIT_EXPECT_EQ(test, kbr_acl_test_matches(ts, KBR_ACL_PREFIXED, NULL), 1U);
	KUNIT_EXPECT_EQ(test, kbr_acl_test_matches(ts, KBR_ACL_LITERAL, "orders"), 1U);
	KUNIT_EXPECT_EQ(test, kbr_acl_test_matches(ts, KBR_ACL_MATCH, "orders"), 3U);
	KUNIT_EXPECT_EQ(test, kbr_acl_test_matches(ts, KBR_ACL_MATCH, "or"), 1U);
	KUNIT_EXPECT_TRUE(test, kbr_acl_test_may(ts, "User:CN=b c,O=d", "::1", KBR_ACL_READ, KBR_ACL_GROUP, "g"));
	KUNIT_EXPECT_EQ(test, kbr_cluster_set(ts->server.broker, &change, &op, NULL), -ENOTEMPTY);
	KUNIT_EXPECT_EQ(test, kbr_acl_test_alter(ts, &alices, true), 0);
	KUNIT_EXPECT_EQ(test, kbr_acl_test_alter(ts, &alices, true), -ENOENT);
	KUNIT_EXPECT_EQ(test, kbr_acl_test_matches(ts, KBR_ACL_ANY, NULL), 1U);
	KUNIT_EXPECT_FALSE(test, kbr_acl_test_may(ts, "User:alice", "::1", KBR_ACL_WRITE, KBR_ACL_TOPIC, "ord"));
	kbr_test_server_end(ts);
}

/* A broker whose file is damaged does not start with fewer ACLs. */
static void kbr_acl_test_file(struct kunit *test)
{
	static const struct kbr_acl_test_rule rules[] = {
		{ KBR_ACL_ALLOW, "User:a", "*", KBR_ACL_READ, KBR_ACL_TOPIC, KBR_ACL_LITERAL, "t" },
		{ KBR_ACL_DENY, "User:b", "*", KBR_ACL_READ, KBR_ACL_TOPIC, KBR_ACL_LITERAL, "t" },
	};
	struct kbr_test_server *ts = kbr_test_server_begin(test);
	size_t len, cut;
	char *good;

	kbr_acl_test_add(ts, rules, ARRAY_SIZE(rules));
	kbr_test_stop(ts->tb);
	kbr_broker_put(ts->server.broker);
	KUNIT_ASSERT_EQ(test, kbr_checkpoint_read(ts->tb->dir, ".acls", 1000, &good, &len), 0);
	for (cut = 0; cut < len; cut += 7) {
		KUNIT_ASSERT_EQ(test, kbr_checkpoint_replace(ts->tb->dir, ".acls", good, cut), 0);
		KUNIT_EXPECT_EQ_MSG(test, kbr_test_start(ts->tb), -EBADMSG, "%zu", cut);
	}
	good[0] = '2';
	KUNIT_ASSERT_EQ(test, kbr_checkpoint_replace(ts->tb->dir, ".acls", good, len), 0);
	KUNIT_EXPECT_EQ(test, kbr_test_start(ts->tb), -EPROTONOSUPPORT);
	good[0] = '1';
	KUNIT_ASSERT_EQ(test, kbr_checkpoint_replace(ts->tb->dir, ".acls", good, len), 0);
	KUNIT_ASSERT_EQ(test, kbr_test_start(ts->tb), 0);
	kvfree(good);
	ts->server.broker = kbr_test_get(ts->tb);
	KUNIT_EXPECT_EQ(test, kbr_acl_test_matches(ts, KBR_ACL_ANY, NULL), 2U);
	kbr_test_server_end(ts);
}

/* ---- clients ---- */

static s16 kbr_acl_test_produce(struct kbr_test_server *ts)
{
	struct kbr_test_produced got;
	struct kbr_test_batch batch;

	kbr_test_batch(&batch, "v", 1);
	kbr_test_produce_one(ts, 9, KBR_ACKS_ALL, &batch, &got);
	return got.error;
}

/* What a connection remembers ends with each change. */
static void kbr_acl_test_client(struct kunit *test)
{
	static const struct kbr_acl_test_rule rules[] = {
		{ KBR_ACL_ALLOW, "User:ANONYMOUS", "*", KBR_ACL_WRITE, KBR_ACL_TOPIC, KBR_ACL_LITERAL, "t" },
		{ KBR_ACL_DENY, "User:*", "*", KBR_ACL_WRITE, KBR_ACL_TOPIC, KBR_ACL_PREFIXED, "t" },
	};
	struct kbr_test_server *ts = kbr_test_server_begin(test);
	unsigned int i;

	KUNIT_ASSERT_EQ(test, kbr_test_create(ts->tb, "t", 1, NULL, NULL), 0);
	KUNIT_EXPECT_EQ(test, kbr_acl_test_produce(ts), 0);
	WRITE_ONCE(ts->server.broker->config.acl_enabled, true);
	kbr_conn_drop_permits(&ts->conn);
	for (i = 0; i < 3; i++) {
		KUNIT_EXPECT_EQ(test, kbr_acl_test_produce(ts), KBR_KAFKA_TOPIC_AUTHORIZATION);
		KUNIT_ASSERT_EQ(test, kbr_acl_test_alter(ts, &rules[0], false), 0);
		KUNIT_EXPECT_EQ(test, kbr_acl_test_produce(ts), 0);
		KUNIT_EXPECT_EQ(test, kbr_acl_test_produce(ts), 0);
		if (i == 1) {
			KUNIT_ASSERT_EQ(test, kbr_acl_test_alter(ts, &rules[1], false), 0);
			KUNIT_EXPECT_EQ(test, kbr_acl_test_produce(ts), KBR_KAFKA_TOPIC_AUTHORIZATION);
			KUNIT_ASSERT_EQ(test, kbr_acl_test_alter(ts, &rules[1], true), 0);
			KUNIT_EXPECT_EQ(test, kbr_acl_test_produce(ts), 0);
		}
		KUNIT_ASSERT_EQ(test, kbr_acl_test_alter(ts, &rules[0], true), 0);
	}
	kbr_auth_drop(&ts->conn);
	kbr_test_server_end(ts);
}

/* Fetch from one partition: its code */
static s16 kbr_acl_test_fetch(struct kbr_test_server *ts, s32 partition)
{
	struct kbr_test_request *tr = kbr_test_request(ts, KBR_API_FETCH, 4);
	struct kbr_wire_reader *r = &tr->reply;
	s16 code;

	kbr_put_s32(&tr->body, -1);	/* replica */
	kbr_put_s32(&tr->body, 0);	/* wait */
	kbr_put_s32(&tr->body, 0);	/* at least */
	kbr_put_s32(&tr->body, 1000);	/* at most */
	kbr_put_s8(&tr->body, 0);
	kbr_put_count(&tr->body, 1);
	kbr_put_string(&tr->body, "t");
	kbr_put_count(&tr->body, 1);
	kbr_put_s32(&tr->body, partition);
	kbr_put_s64(&tr->body, 0);
	kbr_put_s32(&tr->body, 1000);
	kbr_test_ask(tr);
	kbr_get_s32(r);
	KUNIT_EXPECT_EQ(ts->test, kbr_get_count(r), 1);
	kbr_get_string(r);
	KUNIT_EXPECT_EQ(ts->test, kbr_get_count(r), 1);
	KUNIT_EXPECT_EQ(ts->test, kbr_get_s32(r), partition);
	code = kbr_get_s16(r);
	kbr_test_release(tr);
	return code;
}

/* Who may not read a topic does not learn which partitions it has, or whether it exists. */
static void kbr_acl_test_partitions(struct kunit *test)
{
	static const struct kbr_acl_test_rule rule = {
		KBR_ACL_ALLOW, "User:*", "*", KBR_ACL_READ, KBR_ACL_TOPIC, KBR_ACL_LITERAL, "t",
	};
	struct kbr_test_server *ts = kbr_test_server_begin(test);

	WRITE_ONCE(ts->server.broker->config.acl_enabled, true);
	KUNIT_EXPECT_EQ(test, kbr_acl_test_fetch(ts, 0), KBR_KAFKA_TOPIC_AUTHORIZATION);
	KUNIT_ASSERT_EQ(test, kbr_test_create(ts->tb, "t", 1, NULL, NULL), 0);
	KUNIT_EXPECT_EQ(test, kbr_acl_test_fetch(ts, 0), KBR_KAFKA_TOPIC_AUTHORIZATION);
	KUNIT_EXPECT_EQ(test, kbr_acl_test_fetch(ts, 999999), KBR_KAFKA_TOPIC_AUTHORIZATION);
	KUNIT_ASSERT_EQ(test, kbr_acl_test_alter(ts, &rule, false), 0);
	KUNIT_EXPECT_EQ(test, kbr_acl_test_fetch(ts, 0), 0);
	KUNIT_EXPECT_EQ(test, kbr_acl_test_fetch(ts, 999999), KBR_KAFKA_UNKNOWN_TOPIC);
	kbr_auth_drop(&ts->conn);
	kbr_test_server_end(ts);
}

/* Metadata of the topic "new", which the request may create: its code */
static s16 kbr_acl_test_metadata(struct kbr_test_server *ts)
{
	struct kbr_test_request *tr = kbr_test_request(ts, KBR_API_METADATA, 4);
	struct kbr_wire_reader *r = &tr->reply;
	s16 code;

	kbr_put_count(&tr->body, 1);
	kbr_put_string(&tr->body, "new");
	kbr_put_bool(&tr->body, true);
	kbr_test_ask(tr);
	kbr_get_s32(r);
	KUNIT_EXPECT_EQ(ts->test, kbr_get_count(r), 1);
	kbr_get_s32(r);
	kbr_get_string(r);
	kbr_get_s32(r);
	kbr_get_nullable_string(r);	/* rack */
	kbr_get_nullable_string(r);	/* cluster */
	kbr_get_s32(r);
	KUNIT_EXPECT_EQ(ts->test, kbr_get_count(r), 1);
	code = kbr_get_s16(r);
	kbr_test_release(tr);
	return code;
}

/* A client that may create a topic, but not know of it, creates none by a look. */
static void kbr_acl_test_look(struct kunit *test)
{
	static const struct kbr_acl_test_rule rules[] = {
		{ KBR_ACL_ALLOW, "User:*", "*", KBR_ACL_CREATE, KBR_ACL_TOPIC, KBR_ACL_LITERAL, "new" },
		{ KBR_ACL_ALLOW, "User:*", "*", KBR_ACL_DESCRIBE, KBR_ACL_TOPIC, KBR_ACL_LITERAL, "new" },
	};
	struct kbr_test_server *ts = kbr_test_server_begin(test);

	WRITE_ONCE(ts->server.broker->config.acl_enabled, true);
	KUNIT_ASSERT_EQ(test, kbr_acl_test_alter(ts, &rules[0], false), 0);
	KUNIT_EXPECT_EQ(test, kbr_acl_test_metadata(ts), KBR_KAFKA_TOPIC_AUTHORIZATION);
	KUNIT_EXPECT_NULL(test, kbr_test_topic(ts->tb, "new"));
	KUNIT_ASSERT_EQ(test, kbr_acl_test_alter(ts, &rules[1], false), 0);
	KUNIT_EXPECT_EQ(test, kbr_acl_test_metadata(ts), 0);
	kbr_auth_drop(&ts->conn);
	kbr_test_server_end(ts);
}

/* FindCoordinator: its code */
static s16 kbr_acl_test_find(struct kbr_test_server *ts, s16 version, s8 type)
{
	struct kbr_test_request *tr = kbr_test_request(ts, KBR_API_FIND_COORDINATOR, version);
	struct kbr_wire_reader *r = &tr->reply;
	s16 code;

	if (version < 4)
		kbr_put_string(&tr->body, "id");
	kbr_put_s8(&tr->body, type);
	if (version >= 4) {
		kbr_put_count(&tr->body, 1);
		kbr_put_string(&tr->body, "id");
	}
	kbr_put_tags(&tr->body);
	kbr_test_ask(tr);
	kbr_get_s32(r);
	if (version >= 4) {
		KUNIT_EXPECT_EQ(ts->test, kbr_get_count(r), 1);
		kbr_get_string(r);
		kbr_get_s32(r);
		kbr_get_string(r);
		kbr_get_s32(r);
	}
	code = kbr_get_s16(r);
	kbr_test_release(tr);
	return code;
}

/* The topics of the coordinators are created for clients that may use them. */
static void kbr_acl_test_coordinators(struct kunit *test)
{
	static const struct kbr_acl_test_rule rules[] = {
		{ KBR_ACL_ALLOW, "User:*", "*", KBR_ACL_DESCRIBE, KBR_ACL_GROUP, KBR_ACL_LITERAL, "id" },
		{ KBR_ACL_ALLOW, "User:*", "*", KBR_ACL_DESCRIBE, KBR_ACL_TXN, KBR_ACL_LITERAL, "id" },
	};
	static const char *const topics[] = { "__consumer_offsets", "__transaction_state" };
	static const s16 codes[] = { KBR_KAFKA_GROUP_AUTHORIZATION, KBR_KAFKA_TRANSACTIONAL_ID };
	struct kbr_test_server *ts = kbr_test_server_begin(test);
	struct kbr_topic *topic;
	s8 type;

	WRITE_ONCE(ts->server.broker->config.acl_enabled, true);
	for (type = 0; type < 2; type++) {
		KUNIT_EXPECT_EQ(test, kbr_acl_test_find(ts, 3, type), codes[type]);
		KUNIT_EXPECT_EQ(test, kbr_acl_test_find(ts, 4, type), codes[type]);
		KUNIT_EXPECT_NULL(test, kbr_test_topic(ts->tb, topics[type]));
		KUNIT_ASSERT_EQ(test, kbr_acl_test_alter(ts, &rules[type], false), 0);
		KUNIT_EXPECT_EQ(test, kbr_acl_test_find(ts, 4, type), 0);
		topic = kbr_test_topic(ts->tb, topics[type]);
		KUNIT_EXPECT_NOT_NULL(test, topic);
		kbr_topic_put(topic);
	}
	kbr_auth_drop(&ts->conn);
	kbr_test_server_end(ts);
}

static int kbr_acl_test_map(struct kbr_broker *broker, const char *principal, const char *value)
{
	char name[64], text[64];

	strscpy(name, principal, sizeof(name));
	strscpy(text, value ?: "", sizeof(text));
	return kbr_mapping_set_entry(broker, name, value ? text : NULL);
}

/* What @client may do with @topic: "r"ead, "w"rite, "s"ee, "d"elete, or "-" */
static const char *kbr_acl_test_rights(const struct kbr_client *client, const struct kbr_topic *topic)
{
	static char rights[5];

	rights[0] = kbr_client_use_topic(client, topic, KBR_MAY_CONSUME) ? '-' : 'r';
	rights[1] = kbr_client_use_topic(client, topic, KBR_MAY_PRODUCE) ? '-' : 'w';
	rights[2] = kbr_client_may_see(client, topic, KBR_ACL_DESCRIBE) ? 's' : '-';
	rights[3] = kbr_client_may_change(client, topic, KBR_ACL_DELETE) ? 'd' : '-';
	return rights;
}

/* The table of Documentation/reference/security.rst, for one connection that remembers what it has asked. */
static void kbr_acl_test_mapped(struct kunit *test)
{
	static const struct kbr_acl_test_rule rules[] = {
		{ KBR_ACL_ALLOW, "User:ann", "*", KBR_ACL_WRITE, KBR_ACL_TOPIC, KBR_ACL_LITERAL, "t" },
		{ KBR_ACL_DENY, "User:*", "*", KBR_ACL_READ, KBR_ACL_TOPIC, KBR_ACL_PREFIXED, "t" },
		{ KBR_ACL_DENY, "User:ann", "*", KBR_ACL_ALL, KBR_ACL_TOPIC, KBR_ACL_LITERAL, "*" },
	};
	static const struct {
		unsigned int rules;
		u32 uid, gid;
		umode_t mode;
		const char *without, *unmapped, *mapped;
	} rows[] = {
		{ 0, 7, 1, 0600, "rwsd", "----", "rwsd" },
		{ 0, 1, 8, 0640, "r-s-", "----", "r-s-" },
		{ 0, 1, 9, 0620, "-ws-", "----", "-ws-" },
		{ 0, 1, 1, 0660, "----", "----", "----" },
		{ 1, 1, 9, 0640, "r-s-", "-ws-", "rws-" },
		{ 1, 1, 9, 0600, "----", "-ws-", "-ws-" },
		{ 2, 7, 1, 0600, "rwsd", "-ws-", "-wsd" },
		{ 3, 7, 1, 0666, "rwsd", "----", "----" },
	};
	static const char *const malformed[] = { "", "7", "7 x", "7 8 ", "7 8 -1", "4294967295 8", "7 8 4294967295" };
	struct kbr_test_server *ts = kbr_test_server_begin(test);
	struct kbr_client client = { .broker = ts->server.broker };
	struct kbr_topic *topic;
	unsigned int i;

	for (i = 0; i < ARRAY_SIZE(malformed); i++)
		KUNIT_EXPECT_EQ_MSG(test, kbr_acl_test_map(client.broker, "User:ann", malformed[i]), -EBADMSG,
				    "%s", malformed[i]);
	KUNIT_EXPECT_EQ(test, kbr_acl_test_map(client.broker, "ann", "7 8"), -EBADMSG);
	KUNIT_EXPECT_EQ(test, kbr_acl_test_map(client.broker, "User:a\tb", "7 8"), -EBADMSG);
	KUNIT_ASSERT_EQ(test, kbr_acl_test_map(client.broker, "User:ann", "7 8 30 20 9"), 0);
	KUNIT_ASSERT_EQ(test, kbr_test_create(ts->tb, "t", 1, NULL, NULL), 0);
	topic = kbr_topic_lookup(client.broker, "t");
	client.cred = kbr_mapping_lookup(client.broker, "ann");
	client.identity = kbr_identity_alloc("ann", "127.0.0.1");
	KUNIT_ASSERT_TRUE(test, topic && client.cred && client.identity);
	for (i = 0; i < ARRAY_SIZE(rows); i++) {
		if (i && rows[i].rules > rows[i - 1].rules)
			kbr_acl_test_add(ts, &rules[rows[i].rules - 1], 1);
		WRITE_ONCE(topic->uid, KUIDT_INIT(rows[i].uid));
		WRITE_ONCE(topic->gid, KGIDT_INIT(rows[i].gid));
		WRITE_ONCE(topic->mode, rows[i].mode);
		WRITE_ONCE(client.broker->config.acl_enabled, false);
		KUNIT_EXPECT_STREQ_MSG(test, kbr_acl_test_rights(&client, topic), rows[i].without, "row %u", i);
		WRITE_ONCE(client.broker->config.acl_enabled, true);
		client.mapped = false;
		KUNIT_EXPECT_STREQ_MSG(test, kbr_acl_test_rights(&client, topic), rows[i].unmapped, "row %u", i);
		client.mapped = true;
		KUNIT_EXPECT_STREQ_MSG(test, kbr_acl_test_rights(&client, topic), rows[i].mapped, "row %u", i);
	}
	KUNIT_EXPECT_EQ(test, kbr_acl_test_map(client.broker, "User:ann", NULL), 0);
	KUNIT_EXPECT_NULL(test, kbr_mapping_lookup(client.broker, "ann"));
	kfree(client.identity);
	put_cred(client.cred);
	kbr_topic_put(topic);
	kbr_test_server_end(ts);
}

/* Without memory to tell who the client is, its connection ends. */
static void kbr_acl_test_identity(struct kunit *test)
{
	struct kbr_test_server *ts = kbr_test_server_begin(test);
	char *name = kvmalloc(KMALLOC_MAX_SIZE, GFP_KERNEL);

	KUNIT_ASSERT_NOT_NULL(test, name);
	memset(name, 'a', KMALLOC_MAX_SIZE - 1);
	name[KMALLOC_MAX_SIZE - 1] = '\0';
	ts->conn.user = name;
	KUNIT_EXPECT_TRUE(test, kbr_conn_identify(&ts->conn));
	WRITE_ONCE(ts->server.broker->config.acl_enabled, true);
	KUNIT_EXPECT_FALSE(test, kbr_conn_identify(&ts->conn));
	ts->conn.user = NULL;
	kvfree(name);
	KUNIT_EXPECT_TRUE(test, kbr_conn_identify(&ts->conn));
	KUNIT_EXPECT_NOT_NULL(test, ts->conn.identity);
	kbr_auth_drop(&ts->conn);
	kbr_test_server_end(ts);
}

static void kbr_acl_test_put(struct kbr_test_request *tr, const struct kbr_acl_test_rule *rule)
{
	kbr_put_s8(&tr->body, rule->resource);
	kbr_put_string(&tr->body, rule->name);
	kbr_put_s8(&tr->body, rule->pattern);
	kbr_put_string(&tr->body, rule->principal);
	kbr_put_string(&tr->body, rule->host);
	kbr_put_s8(&tr->body, rule->operation);
	kbr_put_s8(&tr->body, rule->permission);
	kbr_put_tags(&tr->body);
}

/* CreateAcls or DeleteAcls with one ACL: its code */
static s16 kbr_acl_test_change(struct kbr_test_server *ts, s16 key, const struct kbr_acl_test_rule *rule,
			       s32 *matched)
{
	struct kbr_test_request *tr = kbr_test_request(ts, key, 3);
	s16 code;

	kbr_put_count(&tr->body, 1);
	kbr_acl_test_put(tr, rule);
	kbr_put_tags(&tr->body);
	kbr_test_ask(tr);
	kbr_get_s32(&tr->reply);
	KUNIT_ASSERT_EQ(ts->test, kbr_get_count(&tr->reply), 1);
	code = kbr_get_s16(&tr->reply);
	KUNIT_EXPECT_EQ(ts->test, kbr_get_nullable_string(&tr->reply).len < 0, !code);
	if (matched)
		*matched = kbr_get_count(&tr->reply);
	kbr_test_release(tr);
	return code;
}

/* DescribeAcls: its code, and the number of resources */
static s16 kbr_acl_test_describe(struct kbr_test_server *ts, s32 *resources)
{
	static const struct kbr_acl_test_rule all = {
		KBR_ACL_ANY, NULL, NULL, KBR_ACL_ANY, KBR_ACL_ANY, KBR_ACL_ANY, NULL,
	};
	struct kbr_test_request *tr = kbr_test_request(ts, KBR_API_DESCRIBE_ACLS, 3);
	s16 code;

	kbr_acl_test_put(tr, &all);
	kbr_test_ask(tr);
	kbr_get_s32(&tr->reply);
	code = kbr_get_s16(&tr->reply);
	kbr_get_nullable_string(&tr->reply);
	*resources = kbr_get_count(&tr->reply);
	kbr_test_release(tr);
	return code;
}

static void kbr_acl_test_api(struct kunit *test)
{
	static const struct kbr_acl_test_rule rules[] = {
		{ KBR_ACL_ALLOW, "User:a", "*", KBR_ACL_READ, KBR_ACL_TOPIC, KBR_ACL_LITERAL, "t" },
		{ KBR_ACL_ALLOW, "User:b", "*", KBR_ACL_READ, KBR_ACL_TOPIC, KBR_ACL_LITERAL, "t" },
		{ KBR_ACL_ALLOW, "User:b", "*", KBR_ACL_READ, KBR_ACL_TOPIC, KBR_ACL_PREFIXED, "t" },
	};
	const struct kbr_acl_test_rule filter = {
		KBR_ACL_ANY, NULL, NULL, KBR_ACL_ANY, KBR_ACL_TOPIC, KBR_ACL_MATCH, "t",
	};
	struct kbr_test_server *ts = kbr_test_server_begin(test);
	unsigned int i;
	s32 count;

	KUNIT_EXPECT_EQ(test, kbr_acl_test_change(ts, KBR_API_CREATE_ACLS, &rules[0], NULL),
			KBR_KAFKA_SECURITY_DISABLED);
	WRITE_ONCE(ts->server.broker->config.acl_enabled, true);
	KUNIT_EXPECT_EQ(test, kbr_acl_test_change(ts, KBR_API_CREATE_ACLS, &rules[0], NULL),
			KBR_KAFKA_CLUSTER_AUTHORIZATION);
	KUNIT_EXPECT_EQ(test, kbr_acl_test_describe(ts, &count), KBR_KAFKA_CLUSTER_AUTHORIZATION);
	kbr_acl_test_super(ts, "User:ANONYMOUS");
	for (i = 0; i < ARRAY_SIZE(rules); i++)
		KUNIT_EXPECT_EQ(test, kbr_acl_test_change(ts, KBR_API_CREATE_ACLS, &rules[i], NULL), 0);
	KUNIT_EXPECT_EQ(test, kbr_acl_test_change(ts, KBR_API_CREATE_ACLS, &(struct kbr_acl_test_rule){
		KBR_ACL_ALLOW, "b", "*", KBR_ACL_READ, KBR_ACL_TOPIC, KBR_ACL_PREFIXED, "t" }, NULL),
		KBR_KAFKA_INVALID_REQUEST);
	KUNIT_EXPECT_EQ(test, kbr_acl_test_describe(ts, &count), 0);
	KUNIT_EXPECT_EQ(test, count, 2);
	KUNIT_EXPECT_EQ(test, kbr_acl_test_change(ts, KBR_API_DELETE_ACLS, &filter, &count), 0);
	KUNIT_EXPECT_EQ(test, count, 3);
	KUNIT_EXPECT_EQ(test, kbr_acl_test_change(ts, KBR_API_DELETE_ACLS, &filter, &count), 0);
	KUNIT_EXPECT_EQ(test, count, 0);
	kbr_auth_drop(&ts->conn);
	kbr_test_server_end(ts);
}

/* CreateAcls or DeleteAcls with three ACLs, which may wait */
static struct kbr_test_request *kbr_acl_test_send(struct kbr_test_server *ts, s16 key,
						  const struct kbr_acl_test_rule rules[3])
{
	struct kbr_test_request *tr = kbr_test_request(ts, key, 3);
	unsigned int i;

	kbr_put_count(&tr->body, 3);
	for (i = 0; i < 3; i++)
		kbr_acl_test_put(tr, &rules[i]);
	kbr_put_tags(&tr->body);
	kbr_test_send(tr);
	return tr;
}

/* An ACL in the answer to DeleteAcls */
static void kbr_acl_test_skip(struct kbr_wire_reader *r)
{
	kbr_get_s16(r);
	kbr_get_nullable_string(r);
	kbr_get_s8(r);
	kbr_get_string(r);
	kbr_get_s8(r);
	kbr_get_string(r);
	kbr_get_string(r);
	kbr_get_s8(r);
	kbr_get_s8(r);
	kbr_get_tags(r);
}

/* The answer to it: the codes in their order, a message with each error, and ACLs where there is none */
static void kbr_acl_test_expect(struct kbr_test_request *tr, const s16 codes[3])
{
	struct kunit *test = tr->ts->test;
	struct kbr_wire_reader *r = &tr->reply;
	unsigned int i;

	KUNIT_ASSERT_EQ(test, kbr_test_finish(tr), KBR_REQUEST_DONE);
	kbr_get_s32(r);
	KUNIT_ASSERT_EQ(test, kbr_get_count(r), 3);
	for (i = 0; i < 3; i++) {
		KUNIT_EXPECT_EQ_MSG(test, kbr_get_s16(r), codes[i], "%u", i);
		KUNIT_EXPECT_EQ_MSG(test, kbr_get_nullable_string(r).len > 0, !!codes[i], "%u", i);
		if (tr->req.header.key == KBR_API_DELETE_ACLS) {
			KUNIT_ASSERT_EQ_MSG(test, kbr_get_count(r), !codes[i], "%u", i);
			if (!codes[i])
				kbr_acl_test_skip(r);
		}
		kbr_get_tags(r);
	}
	kbr_test_release(tr);
}

static const struct kbr_acl_test_rule kbr_acl_test_but_bob[3] = {
	{ KBR_ACL_ALLOW, "User:*", "*", KBR_ACL_READ, KBR_ACL_TOPIC, KBR_ACL_LITERAL, "t" },
	{ KBR_ACL_ALLOW, "User:eve", "*", 0, KBR_ACL_TOPIC, KBR_ACL_LITERAL, "t" },
	{ KBR_ACL_DENY, "User:bob", "*", KBR_ACL_READ, KBR_ACL_TOPIC, KBR_ACL_LITERAL, "t" },
};

/* Nobody is allowed something between a permission and its exception. */
static void kbr_acl_test_at_once(struct kunit *test)
{
	static const s16 good[3] = { 0, KBR_KAFKA_INVALID_REQUEST, 0 };
	static const s16 full[3] = { KBR_KAFKA_POLICY_VIOLATION, KBR_KAFKA_INVALID_REQUEST,
				     KBR_KAFKA_POLICY_VIOLATION };
	struct kbr_test_server *ts = kbr_test_server_begin(test);
	struct kbr_acls *acls = ts->server.broker->acls;
	u32 i, generation, op = 0;
	struct kbr_acl *many;
	char (*names)[8];
	int err;

	WRITE_ONCE(ts->server.broker->config.acl_enabled, true);
	kbr_acl_test_super(ts, "User:ANONYMOUS");
	generation = acls->generation;
	kbr_acl_test_expect(kbr_acl_test_send(ts, KBR_API_CREATE_ACLS, kbr_acl_test_but_bob), good);
	KUNIT_EXPECT_EQ(test, acls->generation, generation + 1);
	KUNIT_EXPECT_TRUE(test, kbr_acl_test_may(ts, "User:eve", "::1", KBR_ACL_READ, KBR_ACL_TOPIC, "t"));
	KUNIT_EXPECT_FALSE(test, kbr_acl_test_may(ts, "User:bob", "::1", KBR_ACL_READ, KBR_ACL_TOPIC, "t"));
	kbr_acl_test_expect(kbr_acl_test_send(ts, KBR_API_DELETE_ACLS, kbr_acl_test_but_bob), good);
	KUNIT_EXPECT_EQ(test, acls->generation, generation + 2);
	KUNIT_EXPECT_EQ(test, acls->count, 0U);

	/* One more than there can be: none is created. */
	many = kvmalloc_array(KBR_ACLS_MAX, sizeof(*many), GFP_KERNEL);
	names = kvmalloc_array(KBR_ACLS_MAX, sizeof(*names), GFP_KERNEL);
	KUNIT_ASSERT_TRUE(test, many && names);
	for (i = 0; i < KBR_ACLS_MAX; i++) {
		snprintf(names[i], sizeof(names[i]), "%u", i);
		many[i] = (struct kbr_acl){
			.permission = KBR_ACL_ALLOW, .operation = KBR_ACL_READ, .resource = KBR_ACL_TOPIC,
			.pattern = KBR_ACL_LITERAL, .name = kbr_acl_test_str(names[i]),
			.principal = kbr_acl_test_str("User:a"), .host = kbr_acl_test_str("*"),
		};
	}
	err = kbr_acl_alter(ts->server.broker, many, KBR_ACLS_MAX - 1, false, &op, NULL);
	KUNIT_EXPECT_EQ(test, kbr_test_wait_op(ts->tb, err, op), 0);
	kvfree(many);
	kvfree(names);
	kbr_acl_test_expect(kbr_acl_test_send(ts, KBR_API_CREATE_ACLS, kbr_acl_test_but_bob), full);
	KUNIT_EXPECT_EQ(test, acls->count, KBR_ACLS_MAX - 1U);
	kbr_auth_drop(&ts->conn);
	kbr_test_server_end(ts);
}

/* What the daemon of a cluster sends: the ACLs that kbr_acl_test_but_bob has */
static void kbr_acl_test_tell(struct kbr_test_server *ts, u64 index)
{
	struct kbr_entries_change change = { .restart = true, .index = index };
	struct kbr_refusal why = {};

	KUNIT_ASSERT_EQ(ts->test, kbr_entry_list_add(&change.list, "acl 3\t3\t2\t3\t*\tUser:*\tt", ""), 0);
	KUNIT_ASSERT_EQ(ts->test, kbr_entry_list_add(&change.list, "acl 2\t3\t2\t3\t*\tUser:bob\tt", ""), 0);
	KUNIT_EXPECT_EQ(ts->test, kbr_entries_set(ts->server.broker, &change, &why), 0);
	kbr_entry_list_free(&change.list);
}

/* One question to the controller has all ACLs. What is wrong for the moment is an error to try again after. */
static void kbr_acl_test_cluster(struct kunit *test)
{
	static const s16 codes[3] = { KBR_KAFKA_TIMED_OUT, KBR_KAFKA_INVALID_REQUEST, KBR_KAFKA_TIMED_OUT };
	struct kbr_cluster_change change = {
		.has_id = true, .id = { 1 }, .secret_len = 16, .epoch = 5,
	};
	static const s16 keys[] = { KBR_API_CREATE_ACLS, KBR_API_DELETE_ACLS };
	struct kbr_test_server *ts = kbr_test_server_begin(test);
	struct kbr_broker *broker = ts->server.broker;
	struct kbr_cluster_request *request;
	struct kbr_test_request *tr;
	struct kbr_refusal why = {};
	unsigned int i;
	u32 op = 0;
	int err;

	WRITE_ONCE(broker->config.acl_enabled, true);
	kbr_acl_test_super(ts, "User:ANONYMOUS");
	err = kbr_cluster_set(broker, &change, &op, NULL);
	KUNIT_ASSERT_EQ(test, kbr_test_wait_op(ts->tb, err, op), 0);
	for (i = 0; i < ARRAY_SIZE(keys); i++) {
		kbr_acl_test_tell(ts, 7 + i);
		tr = kbr_acl_test_send(ts, keys[i], kbr_acl_test_but_bob);
		request = kbr_cluster_request_next(broker, 0);
		KUNIT_ASSERT_NOT_NULL(test, request);
		KUNIT_EXPECT_EQ(test, request->entries.count, 2U);
		KUNIT_EXPECT_EQ(test, kbr_cluster_request_answer(broker, request->id, -ESTALE,
								 "changed", 0, &why), 0);
		kbr_cluster_request_put(request);
		kbr_acl_test_expect(tr, codes);
		/* The daemon has begun to send all anew. */
		kbr_acl_test_tell(ts, 0);
		kbr_acl_test_expect(kbr_acl_test_send(ts, keys[i], kbr_acl_test_but_bob), codes);
	}
	kbr_auth_drop(&ts->conn);
	kbr_test_server_end(ts);
}

static bool kbr_acl_test_is_early(struct kbr_test_server *ts, u8 key)
{
	u8 frame[10] = { 0, key };
	bool early;

	ts->conn.frame = frame;
	ts->conn.frame_len = sizeof(frame);
	early = kbr_conn_is_early(&ts->conn);
	ts->conn.frame = NULL;
	return early;
}

/* A member without the controller's whole state knows neither the ACLs nor the topics. */
static void kbr_acl_test_waiting(struct kunit *test)
{
	struct kbr_cluster_change change = { .has_id = true, .id = { 1 }, .epoch = -1 };
	struct kbr_test_server *ts = kbr_test_server_begin(test);
	struct kbr_broker *broker = ts->server.broker;
	u32 op = 0;
	int err = kbr_cluster_set(broker, &change, &op, NULL);

	KUNIT_ASSERT_EQ(test, kbr_test_wait_op(ts->tb, err, op), 0);
	KUNIT_EXPECT_TRUE(test, kbr_acl_test_is_early(ts, KBR_API_CREATE_TOPICS));
	KUNIT_EXPECT_FALSE(test, kbr_acl_test_is_early(ts, KBR_API_API_VERSIONS));
	KUNIT_EXPECT_FALSE(test, kbr_acl_test_is_early(ts, KBR_API_SASL_HANDSHAKE));
	ts->conn.peer_id = 2;
	KUNIT_EXPECT_FALSE(test, kbr_acl_test_is_early(ts, KBR_API_API_VERSIONS));
	KUNIT_EXPECT_FALSE(test, kbr_acl_test_is_early(ts, KBR_API_FETCH));
	ts->conn.peer_id = -1;

	change = (struct kbr_cluster_change) {
		.epoch = 5, .has_level = true, .level = KBR_CLUSTER_LEVEL, .partial = true,
	};
	KUNIT_EXPECT_EQ(test, kbr_cluster_set(broker, &change, &op, NULL), 0);
	KUNIT_EXPECT_FALSE(test, kbr_acl_test_is_early(ts, KBR_API_API_VERSIONS));
	KUNIT_EXPECT_TRUE(test, kbr_acl_test_is_early(ts, KBR_API_METADATA));
	change.partial = false;
	KUNIT_EXPECT_EQ(test, kbr_cluster_set(broker, &change, &op, NULL), 0);
	KUNIT_EXPECT_FALSE(test, kbr_acl_test_is_early(ts, KBR_API_METADATA));
	/* A restart of the daemon does not interrupt clients. */
	change.partial = true;
	KUNIT_EXPECT_EQ(test, kbr_cluster_set(broker, &change, &op, NULL), 0);
	KUNIT_EXPECT_FALSE(test, kbr_acl_test_is_early(ts, KBR_API_METADATA));
	kbr_test_server_end(ts);
}

static struct kunit_case kbr_acl_test_cases[] = {
	KUNIT_CASE(kbr_acl_test_order),
	KUNIT_CASE(kbr_acl_test_some),
	KUNIT_CASE(kbr_acl_test_changes),
	KUNIT_CASE(kbr_acl_test_file),
	KUNIT_CASE(kbr_acl_test_client),
	KUNIT_CASE(kbr_acl_test_partitions),
	KUNIT_CASE(kbr_acl_test_look),
	KUNIT_CASE(kbr_acl_test_coordinators),
	KUNIT_CASE(kbr_acl_test_mapped),
	KUNIT_CASE(kbr_acl_test_identity),
	KUNIT_CASE(kbr_acl_test_api),
	KUNIT_CASE(kbr_acl_test_at_once),
	KUNIT_CASE(kbr_acl_test_cluster),
	KUNIT_CASE(kbr_acl_test_waiting),
	{}
};

static struct kunit_suite kbr_acl_test_suite = {
	.name = "kbroker_acl",
	.exit = kbr_test_cleanup,
	.test_cases = kbr_acl_test_cases,
};

kunit_test_suite(kbr_acl_test_suite);
