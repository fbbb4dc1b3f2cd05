// SPDX-License-Identifier: GPL-2.0-only
/*
 * A broker in a cluster: how it becomes a member and remains one, what the controller sends
 * it, and what it requests from the controller. The test plays the controller.
 */
#include <kunit/test.h>
#include <linux/mm.h>
#include <net/net_namespace.h>

#include "base/clock.h"
#include "broker/cluster.h"
#include "broker/controller_request.h"
#include "broker/partition_life.h"
#include "broker/partition_write.h"
#include "broker/replica_follow.h"
#include "broker/replica_isr.h"
#include "ops/topic_alter.h"
#include "ops/topic_create.h"
#include "ops/topic_delete.h"
#include "storage/checkpoint.h"
#include "tests/lib/broker_test.h"
#include "codec/record.h"
#include "control/config_set.h"
#include "control/event.h"
#include "control/op.h"
#include "groups/group.h"
#include "metadata/producer_id.h"
#include "netlink/nl.h"
#include "ops/broker_ops.h"
#include "ops/cluster_join.h"
#include "ops/replica_ops.h"
#include "ops/undelete.h"
#include "txn/txn.h"

static const u8 kbr_test_cluster_id[16] = "a cluster's id!";
static const u8 kbr_cluster_topic_id[16] = "a topic's own id";

/* ---- short ways ---- */

static int kbr_test_set(struct kbr_test_broker *tb, const struct kbr_cluster_change *change)
{
	struct kbr_broker *broker = kbr_test_get(tb);
	u32 id = 0;
	int err;

	tb->why.text[0] = '\0';
	err = kbr_cluster_set(broker, change, &id, &tb->why);
	kbr_broker_put(broker);
	return err || !id ? err : kbr_test_wait_op(tb, 0, id);
}

static int kbr_test_join(struct kbr_test_broker *tb, const u8 id[16], s64 epoch)
{
	struct kbr_cluster_change change = { .has_id = true, .epoch = epoch };

	memcpy(change.id, id, sizeof(change.id));
	return kbr_test_set(tb, &change);
}

static int kbr_test_epoch(struct kbr_test_broker *tb, s64 epoch)
{
	struct kbr_cluster_change change = { .epoch = epoch };

	return kbr_test_set(tb, &change);
}

static void kbr_test_describe(struct kbr_test_broker *tb, struct kbr_cluster_info *info)
{
	struct kbr_broker *broker = kbr_test_get(tb);

	kbr_cluster_describe(broker, info);
	kbr_broker_put(broker);
}

/* A running member with broker epoch 5; a broker that starts with @config, NULL none */
static struct kbr_test_broker *kbr_test_member(struct kunit *test, const char *config,
					       const char *value)
{
	struct kbr_test_broker *tb = kbr_test_init(test);

	if (config)
		KUNIT_ASSERT_EQ(test, kbr_config_set_put(&tb->configs, config, value), 0);
	KUNIT_ASSERT_EQ(test, kbr_test_start(tb), 0);
	KUNIT_ASSERT_EQ(test, kbr_test_join(tb, kbr_test_cluster_id, 5), 0);
	return tb;
}

/* The one open request, with a reference */
static struct kbr_cluster_request *kbr_cluster_test_request(struct kbr_test_broker *tb)
{
	struct kbr_broker *broker = kbr_test_get(tb);
	struct kbr_cluster_request *request = kbr_cluster_request_next(broker, 0);

	kbr_broker_put(broker);
	KUNIT_ASSERT_NOT_NULL(tb->test, request);
	return request;
}

static unsigned int kbr_test_requests(struct kbr_test_broker *tb)
{
	struct kbr_cluster_info info;

	kbr_test_describe(tb, &info);
	return info.requests;
}

static int kbr_test_answer(struct kbr_test_broker *tb, u64 id, int err, const char *message)
{
	struct kbr_broker *broker = kbr_test_get(tb);
	int ret = kbr_cluster_request_answer(broker, id, err, message, 0, &tb->why);

	kbr_broker_put(broker);
	return ret;
}

/* Begin to create topic "t"; @id NULL: ask for it. The operation's id */
static u32 kbr_test_begin(struct kbr_test_broker *tb, const u8 *id, s32 factor)
{
	struct kbr_topic_params params = {
		.name = "t", .partitions = 2, .replication_factor = factor, .id = id,
	};
	struct kbr_broker *broker = kbr_test_get(tb);
	u32 op = 0;
	int err = kbr_topic_create(broker, &params, &op, &tb->why);

	kbr_broker_put(broker);
	KUNIT_ASSERT_EQ(tb->test, err, 0);
	return op;
}

static bool kbr_test_op_ended(struct kbr_test_broker *tb, u32 id)
{
	struct kbr_op *op = kbr_op_lookup(tb->knet, id);
	bool ended;

	KUNIT_ASSERT_NOT_NULL(tb->test, op);
	ended = kbr_op_ended(op);
	kbr_op_put(op);
	return ended;
}

/* The controller has decided on topic "t". */
static void kbr_test_decide(struct kbr_test_broker *tb)
{
	u32 op = kbr_test_begin(tb, kbr_cluster_topic_id, 3);

	KUNIT_ASSERT_EQ(tb->test, kbr_test_wait_op(tb, 0, op), 0);
}

/* ---- membership ---- */

static void kbr_cluster_test_join(struct kunit *test)
{
	struct kbr_test_broker *tb = kbr_test_init(test);
	static const u8 other[16] = "another cluster";
	static const u8 none[16];
	struct kbr_cluster_info info;

	KUNIT_ASSERT_EQ(test, kbr_config_set_put(&tb->configs, "default.replication.factor", "3"), 0);
	KUNIT_EXPECT_EQ(test, kbr_test_start(tb), -EINVAL);
	KUNIT_EXPECT_TRUE(test, strstr(tb->why.text, "default.replication.factor must be 1"));
	kbr_config_set_free(&tb->configs);
	KUNIT_ASSERT_EQ(test, kbr_test_start(tb), 0);
	kbr_test_describe(tb, &info);
	KUNIT_EXPECT_EQ(test, (int)info.state, (int)KBR_CLUSTER_STANDALONE);
	KUNIT_EXPECT_EQ(test, kbr_test_epoch(tb, 1), -EINVAL);
	KUNIT_EXPECT_TRUE(test, strstr(tb->why.text, "is not in a cluster"));
	KUNIT_EXPECT_EQ(test, kbr_test_join(tb, none, -1), -EINVAL);
	KUNIT_ASSERT_EQ(test, kbr_test_create(tb, "t", 1, NULL, NULL), 0);
	KUNIT_EXPECT_EQ(test, kbr_test_join(tb, kbr_test_cluster_id, -1), -ENOTEMPTY);
	KUNIT_EXPECT_TRUE(test, strstr(tb->why.text, "has 1 topics"));
	KUNIT_ASSERT_EQ(test, kbr_test_delete(tb, "t"), 0);

	KUNIT_ASSERT_EQ(test, kbr_test_join(tb, kbr_test_cluster_id, -1), 0);
	kbr_test_describe(tb, &info);
	KUNIT_EXPECT_EQ(test, (int)info.state, (int)KBR_CLUSTER_WAITING);
	KUNIT_EXPECT_MEMEQ(test, info.id, kbr_test_cluster_id, 16);
	KUNIT_EXPECT_EQ(test, kbr_test_join(tb, other, -1), -EINVAL);
	KUNIT_EXPECT_TRUE(test, strstr(tb->why.text, "cannot move to another cluster"));
	/* it is not forgotten, not even without a clean stop */
	kbr_test_crash(tb, 1);
	KUNIT_ASSERT_EQ(test, kbr_test_start(tb), 0);
	kbr_test_describe(tb, &info);
	KUNIT_EXPECT_EQ(test, (int)info.state, (int)KBR_CLUSTER_WAITING);
	KUNIT_EXPECT_MEMEQ(test, info.id, kbr_test_cluster_id, 16);
	kbr_test_exit(tb);
}

/* Only a change with a broker epoch says whether the broker is catching up from an old copy. */
static void kbr_cluster_test_restored(struct kunit *test)
{
	struct kbr_test_broker *tb = kbr_test_member(test, NULL, NULL);
	struct kbr_cluster_change restored = { .epoch = 5, .restored = true };
	struct kbr_cluster_change unfenced = { .epoch = -1, .has_fenced = true };
	struct kbr_broker *broker = kbr_test_get(tb);

	KUNIT_EXPECT_EQ(test, kbr_test_set(tb, &restored), 0);
	KUNIT_EXPECT_EQ(test, kbr_test_set(tb, &unfenced), 0);
	KUNIT_EXPECT_TRUE(test, kbr_cluster_is_restored(broker));
	KUNIT_EXPECT_EQ(test, kbr_test_epoch(tb, 5), 0);
	KUNIT_EXPECT_FALSE(test, kbr_cluster_is_restored(broker));
	kbr_broker_put(broker);
	kbr_test_exit(tb);
}

static void kbr_cluster_test_epoch(struct kunit *test)
{
	struct kbr_test_broker *tb = kbr_test_member(test, NULL, NULL);
	struct kbr_cluster_change change = { .epoch = -1, .has_fenced = true, .fenced = true };
	struct kbr_cluster_info info, again;

	kbr_test_describe(tb, &info);
	KUNIT_EXPECT_EQ(test, (int)info.state, (int)KBR_CLUSTER_ACTIVE);
	KUNIT_EXPECT_EQ(test, info.epoch, 5);
	KUNIT_EXPECT_EQ(test, info.previous_epoch, -1);
	KUNIT_EXPECT_EQ(test, kbr_test_epoch(tb, 4), -ESTALE);
	KUNIT_EXPECT_EQ(test, kbr_test_epoch(tb, 5), 0);
	KUNIT_EXPECT_EQ(test, kbr_test_set(tb, &change), 0);
	kbr_test_describe(tb, &info);
	KUNIT_EXPECT_EQ(test, (int)info.state, (int)KBR_CLUSTER_FENCED);

	/* A clean stop keeps the epoch, which is then none to start with. */
	kbr_test_stop(tb);
	KUNIT_ASSERT_EQ(test, kbr_test_start(tb), 0);
	kbr_test_describe(tb, &again);
	KUNIT_EXPECT_EQ(test, (int)again.state, (int)KBR_CLUSTER_WAITING);
	KUNIT_EXPECT_EQ(test, again.epoch, -1);
	KUNIT_EXPECT_EQ(test, again.previous_epoch, 5);
	KUNIT_EXPECT_NE(test, memcmp(again.incarnation, info.incarnation, 16), 0);
	KUNIT_EXPECT_EQ(test, kbr_test_epoch(tb, 5), -ESTALE);
	/* What was decided for the life before is not for this one, though it is not older. */
	change = (struct kbr_cluster_change) {
		.epoch = 6, .has_incarnation = true,
		.has_level = true, .level = KBR_CLUSTER_LEVEL,
	};
	memcpy(change.incarnation, info.incarnation, 16);
	KUNIT_EXPECT_EQ(test, kbr_test_set(tb, &change), -ESTALE);
	memcpy(change.incarnation, again.incarnation, 16);
	change.epoch = -1;
	change.has_fenced = true;
	KUNIT_EXPECT_EQ(test, kbr_test_set(tb, &change), 0);
	KUNIT_EXPECT_EQ(test, kbr_test_epoch(tb, 6), 0);
	/* A stop without a crash, but without an epoch either, keeps the older one. */
	kbr_test_stop(tb);
	KUNIT_ASSERT_EQ(test, kbr_test_start(tb), 0);
	kbr_test_stop(tb);
	KUNIT_ASSERT_EQ(test, kbr_test_start(tb), 0);
	kbr_test_describe(tb, &again);
	KUNIT_EXPECT_EQ(test, again.previous_epoch, 6);
	/* After a crash none is known. */
	kbr_test_crash(tb, 2);
	KUNIT_ASSERT_EQ(test, kbr_test_start(tb), 0);
	kbr_test_describe(tb, &again);
	KUNIT_EXPECT_EQ(test, again.previous_epoch, -1);
	kbr_test_exit(tb);
}

static void kbr_cluster_test_peers(struct kunit *test)
{
	struct kbr_test_broker *tb = kbr_test_member(test, NULL, NULL);
	struct kbr_peer peer = { .id = 3, .epoch = 9, .rack = "r1" }, copy;
	struct kbr_broker *broker = kbr_test_get(tb);
	s32 id;

	peer.address.ss_family = AF_INET;
	KUNIT_EXPECT_EQ(test, kbr_cluster_peer(broker, 3, &copy), -ENOENT);
	KUNIT_EXPECT_EQ(test, kbr_cluster_peer_set(broker, &peer, NULL, &tb->why), 0);
	KUNIT_EXPECT_EQ(test, kbr_cluster_peer(broker, 3, &copy), 0);
	KUNIT_EXPECT_EQ(test, copy.epoch, 9);
	KUNIT_EXPECT_STREQ(test, copy.rack, "r1");
	peer.epoch = 8;
	KUNIT_EXPECT_EQ(test, kbr_cluster_peer_set(broker, &peer, NULL, &tb->why), -ESTALE);
	peer.epoch = 10;
	peer.fenced = true;
	KUNIT_EXPECT_EQ(test, kbr_cluster_peer_set(broker, &peer, NULL, &tb->why), 0);
	KUNIT_EXPECT_EQ(test, kbr_cluster_peer(broker, 3, &copy), 0);
	KUNIT_EXPECT_TRUE(test, copy.fenced);

	for (id = 4; id < 3 + KBROKER_BROKERS_MAX; id++) {
		peer.id = id;
		KUNIT_ASSERT_EQ(test, kbr_cluster_peer_set(broker, &peer, NULL, &tb->why), 0);
	}
	peer.id = id;
	KUNIT_EXPECT_EQ(test, kbr_cluster_peer_set(broker, &peer, NULL, &tb->why), -E2BIG);
	for (id = -1; !kbr_cluster_next_peer(broker, id, &copy); id = copy.id)
		KUNIT_EXPECT_EQ(test, copy.id, max(id + 1, 3));
	KUNIT_EXPECT_EQ(test, id, 2 + KBROKER_BROKERS_MAX);
	KUNIT_EXPECT_EQ(test, kbr_cluster_peer_del(broker, 3, &tb->why), 0);
	KUNIT_EXPECT_EQ(test, kbr_cluster_peer_del(broker, 3, &tb->why), -ENOENT);
	kbr_broker_put(broker);
	kbr_test_exit(tb);
}

/* RFC 4231, test case 1, the message in two parts */
static void kbr_cluster_test_proof(struct kunit *test)
{
	static const u8 good[KBR_CLUSTER_MAC_SIZE] = {
		0xb0, 0x34, 0x4c, 0x61, 0xd8, 0xdb, 0x38, 0x53, 0x5c, 0xa8, 0xaf, 0xce, 0xaf, 0x0b,
		0xf1, 0x2b, 0x88, 0x1d, 0xc2, 0x00, 0xc9, 0x83, 0x3d, 0xa7, 0x26, 0xe9, 0x37, 0x6c,
		0x2e, 0x32, 0xcf, 0xf7,
	};
	struct kbr_test_broker *tb = kbr_test_member(test, NULL, NULL);
	struct kbr_cluster_change change = { .epoch = -1, .secret_len = 20 };
	struct kvec parts[] = { { "Hi ", 3 }, { "There", 5 } };
	struct kbr_broker *broker = kbr_test_get(tb);
	u8 mac[KBR_CLUSTER_MAC_SIZE];

	KUNIT_EXPECT_EQ(test, kbr_cluster_prove(broker, parts, 2, mac), -ENOKEY);
	memset(change.secret, 0x0b, change.secret_len);
	KUNIT_ASSERT_EQ(test, kbr_test_set(tb, &change), 0);
	KUNIT_EXPECT_EQ(test, kbr_cluster_prove(broker, parts, 2, mac), 0);
	KUNIT_EXPECT_MEMEQ(test, mac, good, sizeof(mac));
	change.secret_len = KBROKER_SECRET_MIN - 1;
	KUNIT_EXPECT_EQ(test, kbr_test_set(tb, &change), -EINVAL);
	kbr_broker_put(broker);
	kbr_test_exit(tb);
}

/* ---- requests ---- */

static void kbr_request_test_create(struct kunit *test)
{
	struct kbr_test_broker *tb = kbr_test_member(test, NULL, NULL);
	struct kbr_cluster_request *request;
	struct kbr_topic *topic;
	u32 op;

	op = kbr_test_begin(tb, NULL, -1);
	request = kbr_cluster_test_request(tb);
	KUNIT_EXPECT_EQ(test, (int)request->kind, (int)KBR_REQUEST_TOPIC_NEW);
	KUNIT_EXPECT_STREQ(test, request->topic.name, "t");
	KUNIT_EXPECT_EQ(test, request->topic.partitions, 2U);
	/* as the controller is configured */
	KUNIT_EXPECT_EQ(test, (int)request->topic.replication_factor, 0);
	KUNIT_EXPECT_FALSE(test, kbr_test_op_ended(tb, op));
	KUNIT_EXPECT_NULL(test, kbr_test_topic(tb, "t"));

	/* The controller tells of it, and then answers. */
	kbr_test_decide(tb);
	KUNIT_EXPECT_FALSE(test, kbr_test_op_ended(tb, op));
	KUNIT_EXPECT_EQ(test, kbr_test_answer(tb, request->id, 0, NULL), 0);
	KUNIT_EXPECT_EQ(test, kbr_test_wait_op(tb, 0, op), 0);
	KUNIT_EXPECT_EQ(test, kbr_test_answer(tb, request->id, 0, NULL), -ENOENT);
	kbr_cluster_request_put(request);
	topic = kbr_test_topic(tb, "t");
	KUNIT_ASSERT_NOT_NULL(test, topic);
	KUNIT_EXPECT_MEMEQ(test, topic->id, kbr_cluster_topic_id, 16);
	KUNIT_EXPECT_EQ(test, (int)topic->replication_factor, 3);
	/* nobody has said yet that a replica is here */
	KUNIT_EXPECT_FALSE(test, kbr_topic_partition(topic, 0)->opened);
	kbr_topic_put(topic);

	/* It is known again after a start, with its id. */
	kbr_test_stop(tb);
	KUNIT_ASSERT_EQ(test, kbr_test_start(tb), 0);
	topic = kbr_test_topic(tb, "t");
	KUNIT_ASSERT_NOT_NULL(test, topic);
	KUNIT_EXPECT_MEMEQ(test, topic->id, kbr_cluster_topic_id, 16);
	kbr_topic_put(topic);
	kbr_test_exit(tb);
}

static void kbr_request_test_refused(struct kunit *test)
{
	struct kbr_test_broker *tb = kbr_test_member(test, NULL, NULL);
	struct kbr_cluster_request *request;
	u32 op;

	/* A member may keep such a default, a broker that stands alone may not. */
	kbr_test_stop(tb);
	KUNIT_ASSERT_EQ(test, kbr_config_set_put(&tb->configs, "default.replication.factor", "3"), 0);
	KUNIT_ASSERT_EQ(test, kbr_test_start(tb), 0);
	op = kbr_test_begin(tb, NULL, -1);
	request = kbr_cluster_test_request(tb);
	KUNIT_EXPECT_EQ(test, (int)request->topic.replication_factor, 3);
	KUNIT_EXPECT_EQ(test, kbr_test_answer(tb, request->id, -EEXIST, "it is there"), 0);
	KUNIT_EXPECT_EQ(test, kbr_test_wait_op(tb, 0, op), -EEXIST);
	KUNIT_EXPECT_STREQ(test, tb->why.text, "it is there");
	KUNIT_EXPECT_EQ(test, kbr_test_requests(tb), 0U);
	kbr_cluster_request_put(request);
	kbr_test_exit(tb);
}

/* Two nodes want the topic that keeps the groups at once: who is second waits for the other's. */
static void kbr_request_test_second(struct kunit *test)
{
	struct kbr_test_broker *tb = kbr_test_member(test, NULL, NULL);
	struct kbr_broker *broker = kbr_test_get(tb);
	struct kbr_topic_params params = {
		.name = "__consumer_offsets", .partitions = 1, .replication_factor = 3,
		.id = kbr_cluster_topic_id,
	};
	struct kbr_cluster_request *request;
	u32 op;

	KUNIT_ASSERT_EQ(test, kbr_groups_ready(broker, true), -EAGAIN);
	request = kbr_cluster_test_request(tb);
	KUNIT_EXPECT_STREQ(test, request->topic.name, params.name);
	KUNIT_EXPECT_EQ(test, kbr_test_answer(tb, request->id, -EEXIST, "it is there"), 0);
	kbr_cluster_request_put(request);
	KUNIT_EXPECT_EQ(test, kbr_groups_ready(broker, true), -EAGAIN);
	KUNIT_EXPECT_EQ(test, kbr_test_requests(tb), 0U);

	KUNIT_ASSERT_EQ(test, kbr_topic_create(broker, &params, &op, &tb->why), 0);
	KUNIT_ASSERT_EQ(test, kbr_test_wait_op(tb, 0, op), 0);
	KUNIT_EXPECT_TRUE(test, kbr_test_until(!kbr_groups_ready(broker, true)));
	kbr_broker_put(broker);
	kbr_test_exit(tb);
}

/* A level that is too low changes nothing, and the one in meta.properties does not count. */
static void kbr_cluster_test_level(struct kunit *test)
{
	static struct kbr_cluster_change low[] = {
		{ .epoch = 6, .has_level = true, .level = KBR_CLUSTER_LEVEL_MIN - 1 },
		{ .epoch = 6, .has_level = true },
		{ .epoch = 6, .has_incarnation = true },
	};
	struct kbr_test_broker *tb = kbr_test_member(test, NULL, NULL);
	struct kbr_broker *broker;
	char *text, *level;
	unsigned int i;
	size_t len;

	kbr_test_stop(tb);
	KUNIT_ASSERT_EQ(test, kbr_checkpoint_read(tb->dir, "meta.properties", 999, &text, &len), 0);
	level = strstr(text, "cluster.level=10\n");
	KUNIT_ASSERT_NOT_NULL(test, level);
	memcpy(strchr(level, '='), "= 3", 3);
	KUNIT_EXPECT_EQ(test, kbr_checkpoint_replace(tb->dir, "meta.properties", text, len), 0);
	kvfree(text);
	KUNIT_ASSERT_EQ(test, kbr_test_start(tb), 0);
	broker = kbr_test_get(tb);
	for (i = 0; i < ARRAY_SIZE(low); i++) {
		memcpy(low[i].incarnation, broker->incarnation, sizeof(broker->incarnation));
		KUNIT_EXPECT_EQ(test, kbr_test_set(tb, &low[i]), -EOPNOTSUPP);
		KUNIT_EXPECT_NOT_NULL(test, strstr(tb->why.text, "below level 10"));
	}
	KUNIT_EXPECT_TRUE(test, kbr_cluster_is_waiting(broker));
	KUNIT_EXPECT_EQ(test, kbr_cluster_level(broker), 0U);
	KUNIT_EXPECT_EQ(test, kbr_cluster_check_level(broker, 0, NULL), 0);
	KUNIT_EXPECT_EQ(test, kbr_cluster_check_level(broker, 11, NULL), -EAGAIN);

	KUNIT_EXPECT_EQ(test, kbr_test_epoch(tb, 6), 0);
	KUNIT_EXPECT_EQ(test, kbr_cluster_check_level(broker, 10, NULL), 0);
	KUNIT_EXPECT_EQ(test, kbr_cluster_check_level(broker, 11, NULL), -EOPNOTSUPP);
	kbr_broker_put(broker);
	kbr_test_exit(tb);
}

/* __consumer_offsets is compacted whatever its stored configs say, and no request changes that. */
static void kbr_cluster_test_offsets_policy(struct kunit *test)
{
	struct kbr_topic_params params = {
		.name = KBR_OFFSETS_TOPIC, .partitions = 1, .replication_factor = 1,
		.id = kbr_test_cluster_id,
	};
	struct kbr_test_broker *tb = kbr_test_member(test, NULL, NULL);
	struct kbr_topic_change change = { .partitions = -1 };
	struct kbr_broker *broker = kbr_test_get(tb);
	struct kbr_topic *topic;
	u32 op = 0;
	int err;

	KUNIT_ASSERT_EQ(test, kbr_config_set_put(&params.configs, "cleanup.policy", "delete"), 0);
	KUNIT_ASSERT_EQ(test, kbr_config_set_copy(&change.set, &params.configs), 0);
	err = kbr_topic_create(broker, &params, &op, &tb->why);
	KUNIT_ASSERT_EQ(test, kbr_test_wait_op(tb, err, op), 0);
	topic = kbr_test_topic(tb, KBR_OFFSETS_TOPIC);
	KUNIT_ASSERT_NOT_NULL(test, topic);
	KUNIT_EXPECT_TRUE(test, topic->config.log.compact);
	KUNIT_EXPECT_EQ(test, kbr_topic_alter(broker, topic->name, &change, &op, NULL), -EPERM);
	change.id = params.id;
	err = kbr_topic_alter(broker, topic->name, &change, &op, &tb->why);
	KUNIT_EXPECT_EQ(test, kbr_test_wait_op(tb, err, op), 0);
	KUNIT_EXPECT_TRUE(test, topic->config.log.compact);
	kbr_config_set_free(&change.set);
	kbr_topic_put(topic);
	kbr_broker_put(broker);
	kbr_test_exit(tb);
}

/* Who elects leaders does not know what a broker has for all topics. */
static void kbr_cluster_test_async(struct kunit *test)
{
	struct kbr_test_broker *tb = kbr_test_init(test);

	KUNIT_ASSERT_EQ(test, kbr_config_set_put(&tb->configs, "log.flush.policy", "async"), 0);
	KUNIT_ASSERT_EQ(test, kbr_test_start(tb), 0);
	KUNIT_EXPECT_EQ(test, kbr_test_join(tb, kbr_test_cluster_id, 5), -EINVAL);
	kbr_test_stop(tb);
	KUNIT_ASSERT_EQ(test, kbr_config_set_put(&tb->configs, "log.flush.policy", "sync"), 0);
	KUNIT_ASSERT_EQ(test, kbr_test_start(tb), 0);
	KUNIT_EXPECT_EQ(test, kbr_test_join(tb, kbr_test_cluster_id, 5), 0);
	kbr_test_stop(tb);
	KUNIT_ASSERT_EQ(test, kbr_config_set_put(&tb->configs, "log.flush.policy", "async"), 0);
	KUNIT_EXPECT_EQ(test, kbr_test_start(tb), -EINVAL);
	KUNIT_EXPECT_TRUE(test, strstr(tb->why.text, "log.flush.policy"));
	kbr_test_exit(tb);
}

static void kbr_request_test_deadline(struct kunit *test)
{
	struct kbr_test_broker *tb = kbr_test_member(test, "request.timeout.ms", "20");
	u32 op = kbr_test_begin(tb, NULL, 1);

	KUNIT_EXPECT_EQ(test, kbr_test_wait_op(tb, 0, op), -ETIMEDOUT);
	KUNIT_EXPECT_TRUE(test, strstr(tb->why.text, "did not answer in time"));
	KUNIT_EXPECT_EQ(test, kbr_test_requests(tb), 0U);
	kbr_test_exit(tb);
}

static void kbr_request_test_change(struct kunit *test)
{
	struct kbr_test_broker *tb = kbr_test_member(test, NULL, NULL);
	struct kbr_topic_change change = { .partitions = 3 };
	struct kbr_broker *broker = kbr_test_get(tb);
	static const u8 other[16] = "another topic's";
	struct kbr_cluster_request *request;
	struct kbr_topic *topic;
	u32 op = 0;
	int err;

	kbr_test_decide(tb);
	KUNIT_ASSERT_EQ(test, kbr_config_set_put(&change.set, "retention.ms", "1000"), 0);
	KUNIT_ASSERT_EQ(test, kbr_topic_alter(broker, "t", &change, &op, &tb->why), 0);
	request = kbr_cluster_test_request(tb);
	KUNIT_EXPECT_EQ(test, (int)request->kind, (int)KBR_REQUEST_TOPIC_SET);
	KUNIT_EXPECT_MEMEQ(test, request->topic.id, kbr_cluster_topic_id, 16);
	KUNIT_EXPECT_EQ(test, request->topic.partitions, 3U);
	KUNIT_EXPECT_STREQ(test, kbr_config_set_get(&request->topic.set, "retention.ms"), "1000");
	change.id = other;
	KUNIT_EXPECT_EQ(test, kbr_test_alter(tb, "t", &change), -ENOENT);
	change.id = kbr_cluster_topic_id;
	KUNIT_EXPECT_EQ(test, kbr_test_alter(tb, "t", &change), 0);
	KUNIT_EXPECT_EQ(test, kbr_test_answer(tb, request->id, 0, NULL), 0);
	KUNIT_EXPECT_EQ(test, kbr_test_wait_op(tb, 0, op), 0);
	kbr_cluster_request_put(request);
	topic = kbr_test_topic(tb, "t");
	KUNIT_EXPECT_EQ(test, kbr_topic_partitions(topic), 3U);
	KUNIT_EXPECT_FALSE(test, kbr_topic_partition(topic, 2)->opened);
	kbr_topic_put(topic);

	KUNIT_ASSERT_EQ(test, kbr_topic_delete(broker, "t", NULL, &op, &tb->why), 0);
	request = kbr_cluster_test_request(tb);
	KUNIT_EXPECT_EQ(test, (int)request->kind, (int)KBR_REQUEST_TOPIC_DEL);
	KUNIT_EXPECT_EQ(test, kbr_topic_delete(broker, "t", other, &op, &tb->why), -ENOENT);
	err = kbr_topic_delete(broker, "t", kbr_cluster_topic_id, &op, &tb->why);
	KUNIT_EXPECT_EQ(test, kbr_test_wait_op(tb, err, op), 0);
	KUNIT_EXPECT_NULL(test, kbr_test_topic(tb, "t"));
	KUNIT_EXPECT_EQ(test, kbr_test_answer(tb, request->id, 0, NULL), 0);
	kbr_cluster_request_put(request);
	kbr_config_set_free(&change.set);
	kbr_broker_put(broker);
	kbr_test_exit(tb);
}

/* Broker 2 and this one have replicas of @part; @leader: 2, or this one */
static int kbr_test_lead(struct kbr_partition *part, s32 epoch, bool leads, bool in_sync)
{
	s32 me = READ_ONCE(part->topic->broker->id);
	struct kbr_replica_state state = {
		.leader = leads ? me : me + 1,
		.leader_epoch = epoch,
		.partition_epoch = epoch,
		.replicas = { 2, { me + 1, me } },
		.isr = { 1 + !leads * in_sync, { leads ? me : me + 1, me } },
	};
	struct kbr_refusal why = {};

	return kbr_replica_apply(part, &state, &why);
}

/* The controller deletes @name, or brings it back. */
static void kbr_test_told(struct kbr_test_broker *tb, const char *name, bool back)
{
	struct kbr_topic_params params = {
		.name = name, .partitions = 2, .replication_factor = 2, .id = kbr_cluster_topic_id,
		.undeleted = 2,
	};
	struct kbr_broker *broker = kbr_test_get(tb);
	u32 op = 0;
	int err;

	err = back ? kbr_topic_create(broker, &params, &op, &tb->why) :
		     kbr_topic_delete(broker, name, kbr_cluster_topic_id, &op, &tb->why);
	kbr_broker_put(broker);
	KUNIT_ASSERT_EQ_MSG(tb->test, kbr_test_wait_op(tb, err, op), 0, "%s", tb->why.text);
}

static void kbr_request_test_undelete(struct kunit *test)
{
	struct kbr_test_broker *tb = kbr_test_member(test, NULL, NULL);
	struct kbr_broker *broker = kbr_test_get(tb);
	struct kbr_cluster_request *request;
	u32 op = 0;

	kbr_test_decide(tb);
	KUNIT_EXPECT_EQ(test, kbr_topic_undelete(broker, "t", NULL, NULL, &op, &tb->why), -EEXIST);
	KUNIT_ASSERT_EQ(test, kbr_topic_delete_now(broker, "t", NULL, &op, &tb->why), 0);
	request = kbr_cluster_test_request(tb);
	KUNIT_EXPECT_TRUE(test, request->topic.now);
	KUNIT_EXPECT_EQ(test, kbr_test_answer(tb, request->id, 0, NULL), 0);
	kbr_cluster_request_put(request);
	kbr_test_told(tb, "t", false);
	/* It has no replica of it, but knows which topic that was. */
	KUNIT_ASSERT_EQ(test, kbr_topic_undelete(broker, "t", NULL, "u", &op, &tb->why), 0);
	request = kbr_cluster_test_request(tb);
	KUNIT_EXPECT_EQ(test, (int)request->kind, (int)KBR_REQUEST_TOPIC_UNDEL);
	KUNIT_EXPECT_STREQ(test, request->topic.name, "t");
	KUNIT_EXPECT_STREQ(test, request->topic.as, "u");
	KUNIT_EXPECT_TRUE(test, request->topic.has_id);
	KUNIT_EXPECT_MEMEQ(test, request->topic.id, kbr_cluster_topic_id, 16);
	KUNIT_EXPECT_EQ(test, kbr_test_answer(tb, request->id, 0, NULL), 0);
	KUNIT_EXPECT_EQ(test, kbr_test_wait_op(tb, 0, op), 0);
	kbr_cluster_request_put(request);
	KUNIT_ASSERT_EQ(test, kbr_topic_purge(broker, "t", NULL, &op, &tb->why), 0);
	request = kbr_cluster_test_request(tb);
	KUNIT_EXPECT_EQ(test, (int)request->kind, (int)KBR_REQUEST_TOPIC_DEL);
	KUNIT_EXPECT_TRUE(test, request->topic.now && !request->topic.has_id);
	KUNIT_EXPECT_EQ(test, kbr_test_answer(tb, request->id, 0, NULL), 0);
	kbr_cluster_request_put(request);
	kbr_broker_put(broker);
	kbr_test_exit(tb);
}

/* A member that is still deleting a topic asks the controller to undelete it, or to purge it. */
static void kbr_request_test_deleting(struct kunit *test)
{
	struct kbr_test_broker *tb = kbr_test_member(test, NULL, NULL);
	struct kbr_broker *broker = kbr_test_get(tb);
	struct kbr_cluster_request *request;
	struct kbr_topic *topic;
	u32 deletion = 0, op = 0;
	int section, err;

	kbr_test_decide(tb);
	topic = kbr_test_topic(tb, "t");
	/* The deletion waits for this I/O section. It stands for another task's, so no lockdep. */
	section = __srcu_read_lock(&broker->io);
	err = kbr_topic_delete(broker, "t", kbr_cluster_topic_id, &deletion, &tb->why);
	KUNIT_EXPECT_TRUE(test, kbr_test_until(READ_ONCE(topic->state) == KBR_TOPIC_DELETING));
	KUNIT_EXPECT_EQ(test, kbr_topic_undelete(broker, "t", NULL, NULL, &op, &tb->why), 0);
	KUNIT_EXPECT_EQ(test, kbr_topic_purge(broker, "t", NULL, &op, &tb->why), 0);
	__srcu_read_unlock(&broker->io, section);
	KUNIT_EXPECT_EQ(test, kbr_test_wait_op(tb, err, deletion), 0);
	kbr_topic_put(topic);
	kbr_broker_put(broker);

	request = kbr_cluster_test_request(tb);
	KUNIT_EXPECT_EQ(test, (int)request->kind, (int)KBR_REQUEST_TOPIC_UNDEL);
	KUNIT_EXPECT_MEMEQ(test, request->topic.id, kbr_cluster_topic_id, 16);
	KUNIT_EXPECT_EQ(test, kbr_test_answer(tb, request->id, 0, NULL), 0);
	kbr_cluster_request_put(request);
	request = kbr_cluster_test_request(tb);
	KUNIT_EXPECT_EQ(test, (int)request->kind, (int)KBR_REQUEST_TOPIC_DEL);
	KUNIT_EXPECT_EQ(test, kbr_test_answer(tb, request->id, 0, NULL), 0);
	kbr_cluster_request_put(request);
	kbr_test_exit(tb);
}

/*
 * The controller brings a topic back: what was kept of it counts, and an empty log, too. What was
 * not is a lost replica, never a new one that is in sync because it has all of nothing.
 */
static void kbr_cluster_test_undelete(struct kunit *test)
{
	struct kbr_test_broker *tb = kbr_test_member(test, NULL, NULL);
	struct kbr_cluster_request *request;
	struct kbr_partition *part;
	struct kbr_broker *broker;
	struct kbr_topic *topic;
	char value[16];
	u32 op = 0;
	int err;

	kbr_test_decide(tb);
	topic = kbr_test_topic(tb, "t");
	part = kbr_topic_partition(topic, 0);
	KUNIT_ASSERT_EQ(test, kbr_test_lead(part, 1, true, true), 0);
	KUNIT_ASSERT_EQ(test, kbr_test_lead(kbr_topic_partition(topic, 1), 1, true, true), 0);
	KUNIT_ASSERT_EQ(test, kbr_test_produce(part, "a", KBR_ACKS_ALL), 0);
	kbr_topic_put(topic);
	kbr_test_told(tb, "t", false);
	kbr_test_crash(tb, 3);
	KUNIT_ASSERT_EQ(test, kbr_test_start(tb), 0);
	KUNIT_ASSERT_EQ(test, kbr_test_epoch(tb, 6), 0);
	kbr_test_told(tb, "u", true);
	topic = kbr_test_topic(tb, "u");
	part = kbr_topic_partition(topic, 1);
	KUNIT_EXPECT_TRUE(test, part->opened);
	KUNIT_ASSERT_EQ(test, kbr_test_lead(part, 5, true, true), 0);
	KUNIT_EXPECT_EQ(test, part->state, KBR_PARTITION_LEADER);
	part = kbr_topic_partition(topic, 0);
	KUNIT_ASSERT_EQ(test, kbr_test_lead(part, 5, true, true), 0);
	KUNIT_EXPECT_EQ(test, kbr_test_produce(part, "b", KBR_ACKS_ALL), 1);
	KUNIT_EXPECT_EQ(test, kbr_test_read(part, 0, value, sizeof(value)), 0);
	KUNIT_EXPECT_STREQ(test, value, "a");
	kbr_topic_put(topic);

	kbr_test_told(tb, "u", false);
	broker = kbr_test_get(tb);
	err = kbr_topic_purge(broker, "u", kbr_cluster_topic_id, &op, &tb->why);
	kbr_broker_put(broker);
	KUNIT_ASSERT_EQ(test, kbr_test_wait_op(tb, err, op), 0);
	kbr_test_told(tb, "t", true);
	topic = kbr_test_topic(tb, "t");
	part = kbr_topic_partition(topic, 0);
	KUNIT_EXPECT_FALSE(test, part->opened);
	KUNIT_ASSERT_EQ(test, kbr_test_lead(part, 9, true, true), 0);
	KUNIT_EXPECT_EQ(test, part->state, KBR_PARTITION_FAILED);
	request = kbr_cluster_test_request(tb);
	KUNIT_EXPECT_TRUE(test, request->isr.lost);
	kbr_cluster_request_put(request);
	/* Another one has the records, and this one copies them. */
	KUNIT_ASSERT_EQ(test, kbr_test_lead(part, 10, false, false), 0);
	KUNIT_EXPECT_EQ(test, part->state, KBR_PARTITION_FOLLOWER);
	KUNIT_EXPECT_EQ(test, kbr_log_end(&part->log), 0);
	kbr_topic_put(topic);
	kbr_test_exit(tb);
}

/*
 * The controller counts on min.insync.replicas and flush.policy as it has decided them: a member obeys them
 * though its disk is full, and reports that.
 */
static void kbr_request_test_unrecorded(struct kunit *test)
{
	struct kbr_test_broker *tb = kbr_test_member(test, NULL, NULL);
	struct kbr_topic_change change = { .partitions = -1, .id = kbr_cluster_topic_id };
	struct kbr_topic *topic;

	kbr_test_decide(tb);
	topic = kbr_test_topic(tb, "t");
	KUNIT_ASSERT_NOT_NULL(test, topic);
	KUNIT_ASSERT_EQ(test, kbr_config_set_put(&change.set, "flush.policy", "async"), 0);
	KUNIT_EXPECT_EQ(test, kbr_test_alter(tb, "t", &change), 0);
	KUNIT_EXPECT_TRUE(test, topic->config.flush_async);
	kbr_config_set_free(&change.set);
	change.partitions = 3;
	KUNIT_ASSERT_EQ(test, kbr_config_set_put(&change.set, "flush.policy", "sync"), 0);
	KUNIT_ASSERT_EQ(test, kbr_config_set_put(&change.set, "min.insync.replicas", "2"), 0);
	kbr_ram_fail(tb->dir, KBR_RAM_WRITE, 0, 0, -ENOSPC, "__cluster_metadata");
	KUNIT_EXPECT_EQ(test, kbr_test_alter(tb, "t", &change), -ENOSPC);
	KUNIT_EXPECT_FALSE(test, topic->config.flush_async);
	KUNIT_EXPECT_EQ(test, topic->config.min_insync_replicas, 2U);
	KUNIT_EXPECT_EQ(test, kbr_topic_partitions(topic), 2U);
	kbr_ram_heal(tb->dir);
	KUNIT_EXPECT_EQ(test, kbr_test_alter(tb, "t", &change), 0);
	KUNIT_EXPECT_EQ(test, kbr_topic_partitions(topic), 3U);
	kbr_config_set_free(&change.set);
	kbr_topic_put(topic);
	kbr_test_exit(tb);
}

/* It also obeys them if it has no room for the partitions that come with them. */
static void kbr_request_test_ungrown(struct kunit *test)
{
	struct kbr_test_broker *tb = kbr_test_member(test, NULL, NULL);
	struct kbr_topic_change change = { .partitions = 3, .id = kbr_cluster_topic_id };
	struct kbr_topic *topic;

	kbr_test_decide(tb);
	topic = kbr_test_topic(tb, "t");
	KUNIT_ASSERT_NOT_NULL(test, topic);
	KUNIT_ASSERT_EQ(test, kbr_config_set_put(&change.set, "min.insync.replicas", "2"), 0);
	topic->broker->partitions_count += KBR_BROKER_PARTITIONS_MAX;
	KUNIT_EXPECT_EQ(test, kbr_test_alter(tb, "t", &change), -E2BIG);
	topic->broker->partitions_count -= KBR_BROKER_PARTITIONS_MAX;
	KUNIT_EXPECT_EQ(test, topic->config.min_insync_replicas, 2U);
	KUNIT_EXPECT_EQ(test, kbr_topic_partitions(topic), 2U);
	kbr_config_set_free(&change.set);
	kbr_topic_put(topic);
	kbr_test_exit(tb);
}

static int kbr_request_test_alter_broker(struct kbr_test_broker *tb, const struct kbr_broker_change *change)
{
	u32 op = 0;
	int err = kbr_broker_alter(tb->knet, change, &op, &tb->why);

	return kbr_test_wait_op(tb, err, op);
}

/* A member also obeys the configs of all brokers, which may keep clients out; its own ones fail as a whole. */
static void kbr_request_test_unrecorded_defaults(struct kunit *test)
{
	struct kbr_test_broker *tb = kbr_test_member(test, NULL, NULL);
	struct kbr_broker_change own = {}, all = { .decided = true };
	static const char name[] = "listeners.require.authentication";
	struct kbr_broker *broker = kbr_test_get(tb);

	KUNIT_EXPECT_EQ(test, kbr_config_set_put(&own.set, name, "true"), 0);
	KUNIT_EXPECT_EQ(test, kbr_config_set_put(&all.default_set, name, "true"), 0);
	kbr_ram_fail(tb->dir, KBR_RAM_WRITE, 0, 0, -ENOSPC, "__cluster_metadata");
	KUNIT_EXPECT_EQ(test, kbr_request_test_alter_broker(tb, &own), -ENOSPC);
	KUNIT_EXPECT_FALSE(test, broker->config.require_authentication);
	KUNIT_EXPECT_EQ(test, kbr_request_test_alter_broker(tb, &all), -ENOSPC);
	KUNIT_EXPECT_TRUE(test, broker->config.require_authentication);
	kbr_ram_heal(tb->dir);
	kbr_config_set_free(&own.set);
	kbr_config_set_free(&all.default_set);
	kbr_broker_put(broker);
	kbr_test_exit(tb);
}

static void kbr_request_test_isr(struct kunit *test)
{
	struct kbr_test_broker *tb = kbr_test_member(test, NULL, NULL);
	struct kbr_isr_wish wish = { .leader_epoch = 1, .partition_epoch = 2, .count = 2,
				     .id = { 1, 2 }, .epoch = { 5, 6 } };
	struct kbr_cluster_request *request;
	struct kbr_broker *broker;
	struct kbr_topic *topic;
	u64 first;
	u32 op = 0;
	int err;

	kbr_test_decide(tb);
	topic = kbr_test_topic(tb, "t");
	KUNIT_ASSERT_NOT_NULL(test, topic);
	KUNIT_EXPECT_EQ(test, kbr_cluster_isr_request(kbr_topic_partition(topic, 0), &wish), 0);
	request = kbr_cluster_test_request(tb);
	first = request->id;
	KUNIT_EXPECT_EQ(test, (int)request->kind, (int)KBR_REQUEST_ISR);
	kbr_cluster_request_put(request);
	/* the same again is nothing new, another takes its place */
	KUNIT_EXPECT_EQ(test, kbr_cluster_isr_request(kbr_topic_partition(topic, 0), &wish), 0);
	request = kbr_cluster_test_request(tb);
	KUNIT_EXPECT_EQ(test, request->id, first);
	kbr_cluster_request_put(request);
	wish.count = 1;
	KUNIT_EXPECT_EQ(test, kbr_cluster_isr_request(kbr_topic_partition(topic, 0), &wish), 0);
	/* but not one of before the last change */
	wish.partition_epoch--;
	err = kbr_cluster_isr_request(kbr_topic_partition(topic, 0), &wish);
	KUNIT_EXPECT_EQ(test, err, -ESTALE);
	wish.partition_epoch++;
	/* nor one of before its log turned out to be lost */
	wish.lost = true;
	KUNIT_EXPECT_EQ(test, kbr_cluster_isr_request(kbr_topic_partition(topic, 0), &wish), 0);
	wish.lost = false;
	err = kbr_cluster_isr_request(kbr_topic_partition(topic, 0), &wish);
	KUNIT_EXPECT_EQ(test, err, -ESTALE);
	KUNIT_EXPECT_EQ(test, kbr_cluster_isr_request(kbr_topic_partition(topic, 1), &wish), 0);
	KUNIT_EXPECT_EQ(test, kbr_test_requests(tb), 2U);
	KUNIT_EXPECT_EQ(test, kbr_test_answer(tb, first, 0, NULL), -ENOENT);
	kbr_cluster_isr_drop(kbr_topic_partition(topic, 0));
	KUNIT_EXPECT_EQ(test, kbr_test_requests(tb), 1U);
	wish.count = KBROKER_REPLICAS_MAX + 1;
	KUNIT_EXPECT_EQ(test, kbr_cluster_isr_request(kbr_topic_partition(topic, 0), &wish), -EINVAL);
	/* with the topic goes what was asked for it */
	broker = kbr_test_get(tb);
	err = kbr_topic_delete(broker, "t", kbr_cluster_topic_id, &op, &tb->why);
	KUNIT_EXPECT_EQ(test, kbr_test_wait_op(tb, err, op), 0);
	KUNIT_EXPECT_EQ(test, kbr_test_requests(tb), 0U);
	wish.count = 1;
	KUNIT_EXPECT_EQ(test, kbr_cluster_isr_request(kbr_topic_partition(topic, 1), &wish), -ENODEV);
	kbr_broker_put(broker);
	kbr_topic_put(topic);
	kbr_test_exit(tb);
}

/*
 * A leader that came back with an old high watermark: who joins the in-sync set has
 * on its disk all that the leader began with, since that may have been committed.
 */
static void kbr_request_test_join(struct kunit *test)
{
	struct kbr_test_broker *tb = kbr_test_member(test, "min.insync.replicas", "2");
	struct kbr_replica_fetch fetch = { .id = 2, .broker_epoch = 12, .offset = 1,
					   .partition_epoch = 2,
					   .last_epoch = 1, .leader_epoch = 2, .hw = -1 };
	struct kbr_replica_state state = { .leader = 1, .leader_epoch = 1, .partition_epoch = 1,
					   .replicas = { 2, { 1, 2 } }, .isr = { 1, { 1 } } };
	struct kbr_record rec = { .timestamp = 1, .value = "value", .value_len = 5 };
	struct kbr_produce p = { .acks = KBR_ACKS_LEADER, .nowait = true };
	struct kbr_peer peer = { .id = 2, .epoch = 12, .address.ss_family = AF_INET };
	struct kbr_broker *broker = kbr_test_get(tb);
	struct kbr_replica_diverging diverging;
	struct kbr_cluster_request *request;
	struct kbr_batch_builder bld;
	struct kbr_partition *part;
	struct kbr_topic *topic;

	kbr_test_decide(tb);
	topic = kbr_test_topic(tb, "t");
	KUNIT_ASSERT_NOT_NULL(test, topic);
	part = kbr_topic_partition(topic, 0);
	KUNIT_ASSERT_EQ(test, kbr_cluster_peer_set(broker, &peer, NULL, &tb->why), 0);
	KUNIT_ASSERT_EQ(test, kbr_replica_apply(part, &state, &tb->why), 0);
	p.buf = kunit_kzalloc(test, 256, GFP_KERNEL);
	KUNIT_ASSERT_NOT_NULL(test, p.buf);
	kbr_batch_builder_init(&bld, p.buf, 256);
	KUNIT_ASSERT_EQ(test, kbr_batch_builder_add(&bld, &rec), 0);
	p.len = kbr_batch_builder_finish(&bld);
	KUNIT_ASSERT_EQ(test, kbr_partition_produce(part, &p), 0);
	state.leader_epoch++;
	state.partition_epoch++;
	KUNIT_ASSERT_EQ(test, kbr_replica_apply(part, &state, &tb->why), 0);
	KUNIT_EXPECT_EQ(test, kbr_partition_hw(part), 0);

	KUNIT_EXPECT_EQ(test, kbr_replica_fetched(part, &fetch, 1000, &diverging), 0);
	KUNIT_EXPECT_EQ(test, kbr_test_requests(tb), 0U);
	fetch.synced = 1;
	KUNIT_EXPECT_EQ(test, kbr_replica_fetched(part, &fetch, 1000, &diverging), 0);
	request = kbr_cluster_test_request(tb);
	KUNIT_EXPECT_EQ(test, (int)request->kind, (int)KBR_REQUEST_ISR);
	KUNIT_EXPECT_EQ(test, request->isr.count, 2U);
	kbr_cluster_request_put(request);

	/* Whose own log is lost asks for nothing else, and can't say who lags behind it. */
	kbr_partition_fail(part, -EBADMSG, 0);
	state.partition_epoch++;
	state.isr = state.replicas;
	KUNIT_ASSERT_EQ(test, kbr_replica_apply(part, &state, &tb->why), 0);
	KUNIT_EXPECT_EQ(test, kbr_replica_fetched(part, &fetch, 2000, &diverging), -EIO);
	kbr_replica_check_followers(part, 1000000);
	KUNIT_EXPECT_EQ(test, kbr_test_requests(tb), 1U);
	request = kbr_cluster_test_request(tb);
	KUNIT_EXPECT_TRUE(test, request->isr.lost);
	kbr_cluster_request_put(request);
	kbr_topic_put(topic);
	kbr_broker_put(broker);
	kbr_test_exit(tb);
}

/**
 * struct kbr_test_lead - partition 0 of topic "t", which broker 1 leads and broker 2 follows
 * @tb: broker 1
 * @topic: a reference
 * @part: the partition
 * @fetch: what broker 2 says next
 * @p: a record
 * @now_ms: time of the next Fetch
 */
struct kbr_test_lead {
	struct kbr_test_broker *tb;
	struct kbr_topic *topic;
	struct kbr_partition *part;
	struct kbr_replica_fetch fetch;
	struct kbr_produce p;
	s64 now_ms;
};

static void kbr_test_lead_begin(struct kunit *test, struct kbr_test_lead *lead)
{
	struct kbr_replica_state state = { .leader = 1, .leader_epoch = 1, .partition_epoch = 1,
					   .replicas = { 2, { 1, 2 } }, .isr = { 2, { 1, 2 } } };
	struct kbr_record rec = { .timestamp = 1, .value = "value", .value_len = 5 };
	struct kbr_batch_builder bld;

	*lead = (struct kbr_test_lead) {
		.tb = kbr_test_member(test, NULL, NULL),
		.fetch = { .id = 2, .broker_epoch = 12, .last_epoch = 1, .leader_epoch = 1, .hw = -1,
			   .partition_epoch = S32_MAX },
		.p = { .acks = KBR_ACKS_LEADER, .nowait = true },
	};
	kbr_test_decide(lead->tb);
	lead->topic = kbr_test_topic(lead->tb, "t");
	KUNIT_ASSERT_NOT_NULL(test, lead->topic);
	lead->part = kbr_topic_partition(lead->topic, 0);
	KUNIT_ASSERT_EQ(test, kbr_replica_apply(lead->part, &state, &lead->tb->why), 0);
	lead->now_ms = kbr_clock_mono_ms();
	lead->p.buf = kunit_kzalloc(test, 256, GFP_KERNEL);
	KUNIT_ASSERT_NOT_NULL(test, lead->p.buf);
	kbr_batch_builder_init(&bld, lead->p.buf, 256);
	KUNIT_ASSERT_EQ(test, kbr_batch_builder_add(&bld, &rec), 0);
	lead->p.len = kbr_batch_builder_finish(&bld);
}

static void kbr_test_lead_end(struct kbr_test_lead *lead)
{
	kbr_topic_put(lead->topic);
	kbr_test_exit(lead->tb);
}

static void kbr_test_lead_produce(struct kbr_test_lead *lead)
{
	kbr_batch_stamp(lead->p.buf, 0, -1);
	KUNIT_ASSERT_EQ(lead->tb->test, kbr_partition_produce(lead->part, &lead->p), 0);
}

/* A second later broker 2 fetches at @offset, and has all up to @synced on its disk. */
static void kbr_test_lead_fetched(struct kbr_test_lead *lead, s64 offset, s64 synced)
{
	struct kbr_replica_diverging diverging;

	lead->now_ms += 1000;
	lead->fetch.offset = offset;
	lead->fetch.synced = synced;
	KUNIT_EXPECT_EQ(lead->tb->test,
			kbr_replica_fetched(lead->part, &lead->fetch, lead->now_ms, &diverging), 0);
}

/* The in-sync set is to be broker @id alone. */
static void kbr_test_expect_alone(struct kbr_test_broker *tb, s32 id)
{
	struct kbr_cluster_request *request;

	KUNIT_ASSERT_EQ(tb->test, kbr_test_requests(tb), 1U);
	request = kbr_cluster_test_request(tb);
	KUNIT_EXPECT_EQ(tb->test, request->isr.count, 1U);
	KUNIT_EXPECT_EQ(tb->test, request->isr.id[0], id);
	kbr_cluster_request_put(request);
}

/*
 * A follower has what is on its disk: one whose disk hangs leaves the in-sync set, though
 * it goes on fetching; one whose syncs are always a little behind stays.
 */
static void kbr_request_test_lags(struct kunit *test)
{
	struct kbr_test_lead lead;
	s64 end;

	kbr_test_lead_begin(test, &lead);
	for (end = 1; end <= 100; end++) {
		kbr_test_lead_produce(&lead);
		kbr_log_request_sync(&lead.part->log, 1);
		kbr_log_wait_syncs(&lead.part->log);
		kbr_test_lead_fetched(&lead, end, end - 1);
		kbr_replica_check_followers(lead.part, lead.now_ms);
	}
	KUNIT_EXPECT_EQ(test, kbr_test_requests(lead.tb), 0U);
	for (end = 0; end < 60; end++)
		kbr_test_lead_fetched(&lead, 100, 99);
	kbr_replica_check_followers(lead.part, lead.now_ms);
	kbr_test_expect_alone(lead.tb, 1);
	kbr_test_lead_end(&lead);
}

/*
 * A replica that was removed and added again may not have heard of either: its broker
 * will delete the log that it still fetches for. It joins the in-sync set only when its
 * broker has applied the state that added it.
 */
static void kbr_request_test_returns(struct kunit *test)
{
	struct kbr_replica_state state = { .leader = 1, .leader_epoch = 1, .partition_epoch = 5,
					   .replicas = { 2, { 1, 2 } }, .isr = { 1, { 1 } } };
	struct kbr_peer peer = { .id = 2, .epoch = 12, .address.ss_family = AF_INET };
	struct kbr_test_lead lead;

	kbr_test_lead_begin(test, &lead);
	KUNIT_ASSERT_EQ(test, kbr_cluster_peer_set(lead.part->topic->broker, &peer, NULL, &lead.tb->why), 0);
	KUNIT_ASSERT_EQ(test, kbr_replica_apply(lead.part, &state, &lead.tb->why), 0);
	lead.fetch.last_epoch = -1;
	lead.fetch.partition_epoch = 0;
	for (; lead.fetch.partition_epoch < state.partition_epoch; lead.fetch.partition_epoch++) {
		kbr_test_lead_fetched(&lead, 0, 0);
		kbr_replica_check_followers(lead.part, lead.now_ms);
		KUNIT_EXPECT_EQ(test, kbr_test_requests(lead.tb), 0U);
	}
	kbr_test_lead_fetched(&lead, 0, 0);
	KUNIT_EXPECT_EQ(test, kbr_test_requests(lead.tb), 1U);
	kbr_test_lead_end(&lead);
}

static bool kbr_test_no_daemon(struct net *net, enum kbr_daemon daemon)
{
	return false;
}

/* No daemon has been there since @lead->now_ms, and it is @late now. */
static void kbr_test_desert(struct kbr_test_lead *lead, s64 late)
{
	struct kbr_broker *broker = lead->part->topic->broker;
	struct kunit *test = lead->tb->test;

	kbr_event_set_presence(kbr_test_no_daemon);
	lead->tb->knet->net = &init_net;
	kbr_cluster_listen(broker, lead->now_ms);
	KUNIT_EXPECT_FALSE(test, kbr_cluster_is_deserted(broker, lead->now_ms + 10000));
	KUNIT_EXPECT_TRUE(test, kbr_cluster_is_deserted(broker, late));
	kbr_replica_check_followers(lead->part, late);
	lead->tb->knet->net = NULL;
	kbr_event_set_presence(kbr_nl_has_daemon);
}

/* Without a daemon it can't hear that others lead, but sees that nobody follows. */
static void kbr_request_test_deserted(struct kunit *test)
{
	struct kbr_replica_state state = { .leader = 1, .leader_epoch = 1, .partition_epoch = 2,
					   .replicas = { 2, { 1, 2 } }, .isr = { 1, { 1 } } };
	struct kbr_cluster_request *request;
	struct kbr_test_lead lead;
	s64 late;

	kbr_test_lead_begin(test, &lead);
	late = lead.now_ms + 100000;
	kbr_test_lead_produce(&lead);
	kbr_replica_check_followers(lead.part, late);
	kbr_test_expect_alone(lead.tb, 1);
	KUNIT_EXPECT_EQ(test, kbr_partition_acked(lead.part, 0, lead.p.failures), 0);

	kbr_test_desert(&lead, late);
	/* it lacks nothing: if the others are gone for good it is not to be left out */
	kbr_test_expect_alone(lead.tb, 1);
	KUNIT_EXPECT_EQ(test, kbr_partition_acked(lead.part, 0, lead.p.failures), -EREMOTE);
	/* nobody else was elected: it asks to lead anew */
	KUNIT_EXPECT_EQ(test, kbr_replica_apply(lead.part, &state, &lead.tb->why), 0);
	KUNIT_ASSERT_EQ(test, kbr_test_requests(lead.tb), 1U);
	request = kbr_cluster_test_request(lead.tb);
	KUNIT_EXPECT_EQ(test, request->isr.count, 0U);
	KUNIT_EXPECT_FALSE(test, request->isr.lost);
	kbr_cluster_request_put(request);
	kbr_test_lead_end(&lead);
}

/* Nor does it go on where nothing was appended: readers would wait there for ever. */
static void kbr_request_test_deserted_idle(struct kunit *test)
{
	struct kbr_test_lead lead;
	s64 late;

	kbr_test_lead_begin(test, &lead);
	kbr_test_lead_fetched(&lead, 0, 0);
	late = lead.now_ms + 100000;
	kbr_replica_check_followers(lead.part, late);
	KUNIT_EXPECT_EQ(test, kbr_test_requests(lead.tb), 0U);
	kbr_test_desert(&lead, late);
	kbr_test_expect_alone(lead.tb, 1);
	KUNIT_EXPECT_EQ(test, kbr_partition_check_leader(lead.part), -EREMOTE);
	kbr_test_lead_end(&lead);
}

/* So does a leader whose own disk hangs: it leads no more. */
static void kbr_request_test_hangs(struct kunit *test)
{
	struct kbr_test_lead lead;
	unsigned int i;

	kbr_test_lead_begin(test, &lead);
	kbr_ram_set_sync_delay(lead.tb->dir, 2 * USEC_PER_SEC);
	kbr_test_lead_produce(&lead);
	for (i = 0; i < 20; i++)
		kbr_test_lead_fetched(&lead, 1, 1);
	KUNIT_EXPECT_EQ(test, kbr_test_requests(lead.tb), 0U);
	KUNIT_EXPECT_EQ(test, kbr_partition_acked(lead.part, 0, lead.p.failures), 0);
	for (i = 0; i < 20 && !kbr_test_requests(lead.tb); i++)
		kbr_test_lead_fetched(&lead, 1, 1);
	kbr_test_expect_alone(lead.tb, 2);
	KUNIT_EXPECT_EQ(test, kbr_partition_acked(lead.part, 0, lead.p.failures), -EREMOTE);
	kbr_ram_set_sync_delay(lead.tb->dir, 0);
	kbr_test_lead_end(&lead);
}

/* More than there may be are refused; a stop ends all that are open. */
static void kbr_request_test_bounded(struct kunit *test)
{
	struct kbr_test_broker *tb = kbr_test_member(test, "request.timeout.ms", "3600000");
	struct kbr_topic_params params = { .name = "t", .partitions = 1, .replication_factor = 1 };
	struct kbr_broker *broker = kbr_test_get(tb);
	u32 op = 0, first = 0;
	unsigned int i;
	int err = 0;

	for (i = 0; i < KBR_CLUSTER_REQUESTS_MAX && !err; i++) {
		err = kbr_topic_create(broker, &params, &op, &tb->why);
		if (!i)
			first = op;
	}
	KUNIT_ASSERT_EQ(test, err, 0);
	KUNIT_EXPECT_EQ(test, kbr_topic_create(broker, &params, &op, &tb->why), -EAGAIN);
	KUNIT_EXPECT_EQ(test, kbr_test_requests(tb), (unsigned int)KBR_CLUSTER_REQUESTS_MAX);
	KUNIT_EXPECT_FALSE(test, kbr_test_op_ended(tb, first));
	kbr_broker_put(broker);
	kbr_test_stop(tb);
	/* of those that have ended, the last are remembered */
	KUNIT_EXPECT_EQ(test, kbr_test_wait_op(tb, 0, op - 1), -ENODEV);
	kbr_test_exit(tb);
}

/* ---- leaving ---- */

static void kbr_leave_test_asked(struct kunit *test)
{
	struct kbr_test_broker *tb = kbr_test_member(test, "controlled.shutdown.timeout.ms",
						     "3600000");
	struct kbr_cluster_request *request;
	struct kbr_broker *broker = kbr_test_get(tb);
	u32 op = 0, again = 0;

	KUNIT_ASSERT_EQ(test, kbr_broker_stop(tb->knet, KBR_STOP_LEAVE, 0, &op, &tb->why), 0);
	flush_work(&broker->drain);
	request = kbr_cluster_test_request(tb);
	KUNIT_EXPECT_EQ(test, (int)request->kind, (int)KBR_REQUEST_LEAVE);
	KUNIT_EXPECT_EQ(test, (int)READ_ONCE(broker->state), (int)KBR_BROKER_RUNNING);
	KUNIT_EXPECT_EQ(test, kbr_broker_stop(tb->knet, KBR_STOP_LEAVE, 0, &again, &tb->why), -EALREADY);
	KUNIT_EXPECT_FALSE(test, kbr_test_op_ended(tb, op));
	KUNIT_EXPECT_EQ(test, kbr_test_answer(tb, request->id, 0, NULL), 0);
	KUNIT_EXPECT_EQ(test, kbr_test_wait_op(tb, 0, op), 0);
	kbr_cluster_request_put(request);
	kbr_broker_put(broker);
	KUNIT_EXPECT_NULL(test, kbr_broker_get_in(tb->knet));
	kbr_test_exit(tb);
}

static void kbr_leave_test_now(struct kunit *test)
{
	struct kbr_test_broker *tb = kbr_test_member(test, "controlled.shutdown.timeout.ms",
						     "3600000");
	u32 op = 0, again = 0;

	KUNIT_ASSERT_EQ(test, kbr_broker_stop(tb->knet, KBR_STOP_LEAVE, 0, &op, &tb->why), 0);
	flush_work(&tb->knet->broker->drain);
	KUNIT_EXPECT_EQ(test, kbr_broker_stop(tb->knet, KBR_STOP_NOW, 0, &again, &tb->why), 0);
	KUNIT_EXPECT_EQ(test, again, op);
	KUNIT_EXPECT_EQ(test, kbr_test_wait_op(tb, 0, op), 0);
	KUNIT_EXPECT_NULL(test, kbr_broker_get_in(tb->knet));
	kbr_test_exit(tb);
}

static void kbr_leave_test_late(struct kunit *test)
{
	struct kbr_test_broker *tb = kbr_test_member(test, "controlled.shutdown.timeout.ms", "20");
	u32 op = 0;

	KUNIT_ASSERT_EQ(test, kbr_broker_stop(tb->knet, KBR_STOP_LEAVE, 0, &op, &tb->why), 0);
	KUNIT_EXPECT_EQ(test, kbr_test_wait_op(tb, 0, op), 0);
	kbr_test_exit(tb);
}

/* The namespace ends with a stop that waits and a topic that was asked for. */
static void kbr_leave_test_net_exit(struct kunit *test)
{
	struct kbr_test_broker *tb = kbr_test_member(test, "controlled.shutdown.timeout.ms",
						     "3600000");
	struct kbr_op *stop, *create;
	u32 op = 0;

	create = kbr_op_lookup(tb->knet, kbr_test_begin(tb, NULL, 1));
	KUNIT_ASSERT_NOT_NULL(test, create);
	KUNIT_ASSERT_EQ(test, kbr_broker_stop(tb->knet, KBR_STOP_LEAVE, 0, &op, &tb->why), 0);
	flush_work(&tb->knet->broker->drain);
	stop = kbr_op_lookup(tb->knet, op);
	KUNIT_ASSERT_NOT_NULL(test, stop);
	kbr_net_destroy(tb->knet);
	KUNIT_EXPECT_EQ(test, kbr_op_wait(create, KBR_TEST_PATIENCE_MS), -ENODEV);
	KUNIT_EXPECT_EQ(test, kbr_op_wait(stop, KBR_TEST_PATIENCE_MS), 0);
	kbr_op_put(create);
	kbr_op_put(stop);
	tb->knet = kbr_net_create(NULL);
	KUNIT_ASSERT_NOT_NULL(test, tb->knet);
	kbr_test_exit(tb);
}

/* A member's producer ids are above those of every standalone broker, and positive whatever its epoch is. */
static void kbr_cluster_test_producer_ids(struct kunit *test)
{
	struct kbr_test_broker *tb = kbr_test_init(test);
	struct kbr_broker *broker;

	KUNIT_ASSERT_EQ(test, kbr_test_start(tb), 0);
	KUNIT_ASSERT_EQ(test, kbr_test_join(tb, kbr_test_cluster_id, -1), 0);
	broker = kbr_test_get(tb);
	KUNIT_EXPECT_GE(test, kbr_producer_id_take(broker), 1LL << 62);
	KUNIT_ASSERT_EQ(test, kbr_test_epoch(tb, 1LL << 35), 0);
	atomic64_set(&broker->producer_ids->last, S64_MAX - 1);
	KUNIT_EXPECT_EQ(test, kbr_producer_id_take(broker), (3LL << 61) - 1);
	KUNIT_EXPECT_EQ(test, kbr_producer_id_take(broker), 1LL << 62);
	kbr_broker_put(broker);
	kbr_test_exit(tb);
}

/* ---- what it is told of partitions ---- */

/* Both partitions of "t" follow broker 2; the error of the operation */
static int kbr_test_follow(struct kbr_test_broker *tb)
{
	struct kbr_replica_item *items = kvcalloc(2, sizeof(*items), GFP_KERNEL);
	struct kbr_broker *broker = kbr_test_get(tb);
	unsigned int i;
	u32 op = 0;
	int err;

	KUNIT_ASSERT_NOT_NULL(tb->test, items);
	for (i = 0; i < 2; i++) {
		strscpy(items[i].topic, "t", sizeof(items[i].topic));
		memcpy(items[i].id, kbr_cluster_topic_id, sizeof(items[i].id));
		items[i].partition = i;
		items[i].state = (struct kbr_replica_state) {
			.leader = 2,
			.leader_epoch = 1,
			.partition_epoch = 1,
			.replicas = { 2, { 1, 2 } },
			.isr = { 1, { 2 } },
		};
	}
	err = kbr_replica_set(broker, items, 2, &op, &tb->why);
	kbr_broker_put(broker);
	return kbr_test_wait_op(tb, err, op);
}

/* How many partitions of "t" have a log */
static unsigned int kbr_test_logs(struct kbr_test_broker *tb)
{
	struct kbr_topic *topic = kbr_test_topic(tb, "t");
	unsigned int i, count = 0;
	struct kbr_file *file;
	char path[64];

	for (i = 0; i < 2; i++) {
		scnprintf(path, sizeof(path), "t-%u/00000000000000000000.log", i);
		if (!kbr_file_open(tb->dir, path, KBR_FILE_RDONLY, &file)) {
			kbr_file_close(file);
			KUNIT_EXPECT_TRUE(tb->test, READ_ONCE(kbr_topic_partition(topic, i)->opened));
			count++;
		} else {
			KUNIT_EXPECT_FALSE(tb->test, READ_ONCE(kbr_topic_partition(topic, i)->opened));
		}
	}
	kbr_topic_put(topic);
	return count;
}

/* Logs whose names are not on the disk for sure are none: they are made anew the next time. */
static void kbr_replica_set_test_unsynced(struct kunit *test)
{
	struct kbr_test_broker *tb = kbr_test_member(test, NULL, NULL);

	kbr_test_decide(tb);
	KUNIT_EXPECT_EQ(test, kbr_test_logs(tb), 0);
	KUNIT_ASSERT_TRUE(test, kbr_ram_fail(tb->dir, KBR_RAM_SYNC_DIR, 0, 0, -EIO, NULL));
	KUNIT_EXPECT_EQ(test, kbr_test_follow(tb), -EIO);
	KUNIT_EXPECT_EQ(test, kbr_test_logs(tb), 0);
	kbr_ram_heal(tb->dir);
	KUNIT_EXPECT_EQ(test, kbr_test_follow(tb), 0);
	KUNIT_EXPECT_EQ(test, kbr_test_logs(tb), 2);
	kbr_test_crash(tb, 1);
	KUNIT_ASSERT_EQ(test, kbr_test_start(tb), 0);
	KUNIT_EXPECT_EQ(test, kbr_test_logs(tb), 2);
	kbr_test_exit(tb);
}

/* A log that could not be opened, why ever, is nobody's to count on: others are told so. */
static void kbr_replica_set_test_unopened(struct kunit *test)
{
	struct kbr_test_broker *tb = kbr_test_member(test, NULL, NULL);
	struct kbr_cluster_request *request;

	kbr_test_decide(tb);
	KUNIT_ASSERT_EQ(test, kbr_test_follow(tb), 0);
	kbr_test_stop(tb);
	KUNIT_ASSERT_TRUE(test, kbr_ram_fail(tb->dir, KBR_RAM_OPEN, 0, 0, -ENOSPC, "t-0/"));
	KUNIT_ASSERT_EQ(test, kbr_test_start(tb), 0);
	kbr_ram_heal(tb->dir);
	KUNIT_EXPECT_EQ(test, kbr_test_follow(tb), 0);
	KUNIT_ASSERT_EQ(test, kbr_test_requests(tb), 1U);
	request = kbr_cluster_test_request(tb);
	KUNIT_EXPECT_EQ(test, (int)request->kind, (int)KBR_REQUEST_ISR);
	KUNIT_EXPECT_TRUE(test, request->isr.lost);
	KUNIT_EXPECT_EQ(test, request->part->index, 0U);
	kbr_cluster_request_put(request);
	kbr_test_exit(tb);
}

static struct kunit_case kbr_cluster_cases[] = {
	KUNIT_CASE(kbr_cluster_test_join),
	KUNIT_CASE(kbr_cluster_test_producer_ids),
	KUNIT_CASE(kbr_cluster_test_epoch),
	KUNIT_CASE(kbr_cluster_test_restored),
	KUNIT_CASE(kbr_cluster_test_peers),
	KUNIT_CASE(kbr_cluster_test_proof),
	KUNIT_CASE(kbr_request_test_create),
	KUNIT_CASE(kbr_request_test_refused),
	KUNIT_CASE(kbr_request_test_second),
	KUNIT_CASE(kbr_cluster_test_level),
	KUNIT_CASE(kbr_cluster_test_offsets_policy),
	KUNIT_CASE(kbr_cluster_test_async),
	KUNIT_CASE(kbr_request_test_deadline),
	KUNIT_CASE(kbr_request_test_change),
	KUNIT_CASE(kbr_request_test_undelete),
	KUNIT_CASE(kbr_request_test_deleting),
	KUNIT_CASE(kbr_cluster_test_undelete),
	KUNIT_CASE(kbr_request_test_unrecorded),
	KUNIT_CASE(kbr_request_test_ungrown),
	KUNIT_CASE(kbr_request_test_unrecorded_defaults),
	KUNIT_CASE(kbr_request_test_isr),
	KUNIT_CASE(kbr_request_test_join),
	KUNIT_CASE(kbr_request_test_lags),
	KUNIT_CASE(kbr_request_test_returns),
	KUNIT_CASE(kbr_request_test_deserted),
	KUNIT_CASE(kbr_request_test_deserted_idle),
	KUNIT_CASE(kbr_request_test_hangs),
	KUNIT_CASE(kbr_request_test_bounded),
	KUNIT_CASE(kbr_replica_set_test_unsynced),
	KUNIT_CASE(kbr_replica_set_test_unopened),
	KUNIT_CASE(kbr_leave_test_asked),
	KUNIT_CASE(kbr_leave_test_now),
	KUNIT_CASE(kbr_leave_test_late),
	KUNIT_CASE(kbr_leave_test_net_exit),
	{}
};

static struct kunit_suite kbr_cluster_suite = {
	.name = "kbroker_cluster",
	.test_cases = kbr_cluster_cases,
	.exit = kbr_test_cleanup,
};

kunit_test_suite(kbr_cluster_suite);
