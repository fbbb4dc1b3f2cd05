// SPDX-License-Identifier: GPL-2.0-only
/*
 * Devices and clients of the consumer group protocol in one group, G19 to G21 of the ABI text.
 * devgroup_cluster_kunit.c has the case of a cluster.
 */
#include <kunit/test.h>
#include <linux/prandom.h>

#include "tests/lib/consumer_test.h"
#include "devgroups/devgroup.h"
#include "devgroups/devgroup_offsets.h"

#define KBR_ST_PARTS	8
#define KBR_ST_ALL	0xffU
#define KBR_ST_EACH	3
#define KBR_ST_SEEDS	4
#define KBR_ST_STEPS	250

/**
 * struct kbr_devset_test - the fixture
 * @test: the running test
 * @gt: a broker, group "g", topic "t"
 * @topic: "t"
 * @devices: those with a device group are open
 * @clients: those with an epoch are members
 */
struct kbr_devset_test {
	struct kunit *test;
	struct kbr_group_test *gt;
	struct kbr_topic *topic;
	struct kbr_devgroup_member devices[KBR_ST_EACH];
	struct kbr_cgt_client clients[KBR_ST_EACH];
};

static struct kbr_devset_test *kbr_st_begin(struct kunit *test)
{
	struct kbr_devset_test *st = kunit_kzalloc(test, sizeof(*st), GFP_KERNEL);
	unsigned int i;

	KUNIT_ASSERT_NOT_NULL(test, st);
	st->test = test;
	st->gt = kbr_gt_begin(test, "0");
	st->topic = kbr_test_topic(st->gt->tb, "t");
	for (i = 0; i < KBR_ST_EACH; i++)
		st->clients[i].gt = st->gt;
	return st;
}

static struct kbr_devgroup_member *kbr_st_open(struct kbr_devset_test *st, unsigned int n)
{
	const struct kbr_str name = kbr_gt_str("g");

	kbr_devgroup_member_init(&st->devices[n]);
	KUNIT_ASSERT_EQ(st->test, kbr_devgroup_join(&st->devices[n], st->topic, &name), 0);
	return &st->devices[n];
}

static void kbr_st_close(struct kbr_devgroup_member *device)
{
	if (device->dg)
		kbr_devgroup_leave(device);
	device->dg = NULL;
}

static void kbr_st_end(struct kbr_devset_test *st)
{
	unsigned int i;

	for (i = 0; i < KBR_ST_EACH; i++)
		kbr_st_close(&st->devices[i]);
	kbr_topic_put(st->topic);
	kbr_gt_end(st->gt);
}

/* The partitions of @device, as bits */
static u32 kbr_st_has(struct kbr_devgroup_member *device)
{
	struct kbr_devgroup_part *list[32];
	unsigned int count = device->dg ? kbr_devgroup_list(device, list, ARRAY_SIZE(list)) : 0;
	u32 bits = 0;

	while (count--)
		bits |= BIT(list[count]->part->index);
	return bits;
}

/* A read that counts what was given before, and returns the partitions @bits up to @offset. */
static void kbr_st_read(struct kbr_devgroup_member *device, u32 bits, s64 offset)
{
	unsigned long mine;
	unsigned int i;

	kbr_devgroup_enter(device, KBR_DEVGROUP_READ);
	mine = bits & kbr_st_has(device);
	for_each_set_bit(i, &mine, 32)
		kbr_devgroup_give(device, device->dg->parts[i], offset);
	kbr_devgroup_exit(device, NULL);
}

/* All clients beat and obey. Returns what they have; no partition has two owners. */
static u32 kbr_st_round(struct kbr_devset_test *st)
{
	u32 clients = 0, devices = 0;
	unsigned int i;

	for (i = 0; i < KBR_ST_EACH; i++) {
		struct kbr_cgt_client *c = &st->clients[i];

		if (!c->epoch)
			continue;
		KUNIT_EXPECT_EQ(st->test, kbr_cgt_beat(c), 0);
		kbr_cgt_settle(c);
		KUNIT_EXPECT_EQ(st->test, clients & c->owned, 0U);
		clients |= c->owned;
	}
	for (i = 0; i < KBR_ST_EACH; i++)
		devices |= kbr_st_has(&st->devices[i]);
	KUNIT_EXPECT_EQ(st->test, clients & devices, 0U);
	return clients;
}

/* Does it come to pass that the clients have @clients partitions, and the first device @device? */
static bool kbr_st_reaches(struct kbr_devset_test *st, unsigned int clients, unsigned int device)
{
	return kbr_gt_until(hweight32(kbr_st_round(st)) == clients &&
			    hweight32(kbr_st_has(&st->devices[0])) == device);
}

static struct kbr_group_info kbr_st_info(struct kbr_devset_test *st)
{
	struct kbr_group_info info;

	kbr_group_lock(st->gt->group);
	kbr_group_info_locked(st->gt->group, &info);
	kbr_group_unlock(st->gt->group);
	return info;
}

/* Whatever the device group was woken for, it has done it. */
static void kbr_st_flush(struct kbr_devgroup_member *device)
{
	flush_delayed_work(&device->dg->commit);
	flush_delayed_work(&device->dg->commit);
}

/* A client joins devices, goes on at their positions, and hands its own back. */
static void kbr_st_test_client_comes(struct kunit *test)
{
	struct kbr_devset_test *st = kbr_st_begin(test);
	struct kbr_devgroup_member *d = kbr_st_open(st, 0);
	struct kbr_cgt_client *c = &st->clients[0];
	u32 part;

	kbr_st_read(d, KBR_ST_ALL, 5);
	KUNIT_EXPECT_EQ(test, kbr_cgt_beat(c), 0);
	/* nothing moves that was read and not counted */
	kbr_st_flush(d);
	KUNIT_EXPECT_EQ(test, kbr_st_round(st), 0U);
	kbr_st_read(d, 0, 0);
	KUNIT_EXPECT_TRUE(test, kbr_st_reaches(st, 4, 4));
	part = __ffs(c->owned);
	KUNIT_EXPECT_EQ(test, kbr_gt_committed(st->gt, part), 5LL);
	KUNIT_EXPECT_EQ(test, kbr_st_info(st).members, 2U);
	KUNIT_EXPECT_TRUE(test, kbr_gt_until(kbr_gt_state(st->gt) == KBR_GROUP_STABLE));

	/* each device counts */
	kbr_st_open(st, 1);
	kbr_st_open(st, 2);
	KUNIT_EXPECT_TRUE(test, kbr_st_reaches(st, 2, 2));
	KUNIT_EXPECT_EQ(test, kbr_st_info(st).members, 4U);
	kbr_st_close(&st->devices[1]);
	kbr_st_close(&st->devices[2]);
	KUNIT_EXPECT_TRUE(test, kbr_st_reaches(st, 4, 4));

	/* the owner may go back */
	part = __ffs(c->owned);
	KUNIT_EXPECT_EQ(test, kbr_cgt_commit(c, part, 2), 0);
	KUNIT_EXPECT_EQ(test, kbr_devgroup_counted(d->dg, part), 2LL);
	KUNIT_EXPECT_EQ(test, kbr_cgt_leave(c, KBR_CONSUMER_LEAVE), 0);
	KUNIT_EXPECT_EQ(test, (int)kbr_st_info(st).kind, (int)KBR_GROUP_DEVICE);
	KUNIT_EXPECT_TRUE(test, kbr_st_reaches(st, 0, 8));
	KUNIT_EXPECT_EQ(test, d->dg->parts[part]->next, 2LL);
	kbr_st_end(st);
}

/* A device joins a client, which cannot move its position, nor act as the devices. */
static void kbr_st_test_device_comes(struct kunit *test)
{
	struct kbr_devset_test *st = kbr_st_begin(test);
	struct kbr_cgt_client *c = &st->clients[0], thief = { .gt = st->gt };
	struct kbr_gt_member classic = { .gt = st->gt };
	struct kbr_devgroup_member *d;
	u32 part;

	KUNIT_EXPECT_EQ(test, kbr_cgt_beat(c), 0);
	kbr_cgt_settle(c);
	d = kbr_st_open(st, 0);
	kbr_st_flush(d);
	KUNIT_EXPECT_EQ(test, kbr_cgt_beat(c), 0);
	KUNIT_EXPECT_EQ(test, kbr_st_has(d), 0U);
	part = __ffs(c->owned & ~c->assigned);
	KUNIT_EXPECT_EQ(test, kbr_cgt_commit(c, part, 9), 0);
	KUNIT_EXPECT_TRUE(test, kbr_st_reaches(st, 4, 4));
	KUNIT_EXPECT_EQ(test, d->dg->parts[part]->next, 9LL);
	KUNIT_EXPECT_EQ(test, kbr_cgt_commit(c, part, 3), KBR_KAFKA_STALE_MEMBER_EPOCH);
	KUNIT_EXPECT_EQ(test, kbr_gt_commit_txn(st->gt, 7, part, 3), KBR_KAFKA_UNKNOWN_MEMBER_ID);
	KUNIT_EXPECT_EQ(test, kbr_gt_committed(st->gt, part), 9LL);

	strscpy(thief.id, d->dg->devset.member->id.at, sizeof(thief.id));
	strscpy(classic.id, thief.id, sizeof(classic.id));
	KUNIT_EXPECT_EQ(test, kbr_cgt_beat(&thief), KBR_KAFKA_UNKNOWN_MEMBER_ID);
	KUNIT_EXPECT_EQ(test, kbr_cgt_leave(&thief, KBR_CONSUMER_LEAVE), KBR_KAFKA_UNKNOWN_MEMBER_ID);
	KUNIT_EXPECT_EQ(test, kbr_cgt_commit(&thief, part, 3), KBR_KAFKA_UNKNOWN_MEMBER_ID);
	KUNIT_EXPECT_EQ(test, kbr_gt_leave(&classic), KBR_KAFKA_UNKNOWN_MEMBER_ID);

	/* devices need no heartbeats, and a client that sends none leaves its partitions to them */
	kbr_gt_pass(st->gt, KBR_CONSUMER_SESSION_MS - 1);
	KUNIT_EXPECT_EQ(test, kbr_st_info(st).members, 2U);
	kbr_gt_pass(st->gt, 1);
	KUNIT_EXPECT_TRUE(test, kbr_gt_until(kbr_st_has(d) == KBR_ST_ALL));
	kbr_st_end(st);
}

/* One partition that a device keeps holds up no other, and goes after KBROKER_IOC_SET_MAX_POLL. */
static void kbr_st_test_kept(struct kunit *test)
{
	struct kbr_devset_test *st = kbr_st_begin(test);
	struct kbr_devgroup_member *d = kbr_st_open(st, 0);

	kbr_st_read(d, BIT(0), 5);
	KUNIT_EXPECT_EQ(test, kbr_cgt_beat(&st->clients[0]), 0);
	KUNIT_EXPECT_TRUE(test, kbr_st_reaches(st, 3, 5));
	kbr_devgroup_set_poll(d, 1);
	KUNIT_EXPECT_TRUE(test, kbr_st_reaches(st, 8, 0));
	KUNIT_EXPECT_EQ(test, kbr_gt_committed(st->gt, 0), -1LL);
	kbr_devgroup_set_poll(d, 0);
	kbr_st_read(d, 0, 0);
	KUNIT_EXPECT_TRUE(test, kbr_st_reaches(st, 4, 4));
	kbr_st_end(st);
}

/* A device that reads on and on does not put off the handover until its next periodic commit. */
static void kbr_st_test_busy(struct kunit *test)
{
	struct kbr_devset_test *st = kbr_st_begin(test);
	struct kbr_devgroup_member *d = kbr_st_open(st, 0);
	s64 offset = 0;

	WRITE_ONCE(st->gt->broker->config.auto_commit_ms, INT_MAX);
	kbr_st_read(d, KBR_ST_ALL, ++offset);
	KUNIT_EXPECT_EQ(test, kbr_cgt_beat(&st->clients[0]), 0);
	KUNIT_EXPECT_TRUE(test, kbr_gt_until((kbr_st_read(d, KBR_ST_ALL, ++offset),
					      hweight32(kbr_st_round(st)) == 4)));
	kbr_st_end(st);
}

/* A device waits for the end of the transaction in which a client has committed. */
static void kbr_st_test_transaction(struct kunit *test)
{
	struct kbr_devset_test *st = kbr_st_begin(test);
	struct kbr_devgroup_member *d;

	KUNIT_EXPECT_EQ(test, kbr_cgt_beat(&st->clients[0]), 0);
	KUNIT_EXPECT_EQ(test, kbr_gt_commit_txn(st->gt, 7, 6, 40), 0);
	d = kbr_st_open(st, 0);
	KUNIT_EXPECT_EQ(test, kbr_cgt_leave(&st->clients[0], KBR_CONSUMER_LEAVE), 0);
	KUNIT_EXPECT_TRUE(test, kbr_st_reaches(st, 0, 7));
	KUNIT_EXPECT_GE(test, kbr_test_end_txn(kbr_gt_log(st->gt), 7, true), 0LL);
	KUNIT_EXPECT_TRUE(test, kbr_st_reaches(st, 0, 8));
	KUNIT_EXPECT_EQ(test, d->dg->parts[6]->next, 40LL);

	/* also if the client has left before */
	kbr_st_close(d);
	KUNIT_EXPECT_EQ(test, kbr_gt_commit_txn(st->gt, 8, 6, 50), 0);
	d = kbr_st_open(st, 0);
	KUNIT_EXPECT_EQ(test, kbr_st_has(d), KBR_ST_ALL & ~0x40U);
	KUNIT_EXPECT_GE(test, kbr_test_end_txn(kbr_gt_log(st->gt), 8, true), 0LL);
	KUNIT_EXPECT_TRUE(test, kbr_st_reaches(st, 0, 8));
	KUNIT_EXPECT_EQ(test, d->dg->parts[6]->next, 50LL);
	kbr_st_end(st);
}

/* New partitions are shared, and those of a topic that is created again are not the old devices'. */
static void kbr_st_test_topic_changes(struct kunit *test)
{
	struct kbr_topic_change change = { .partitions = 12 };
	struct kbr_devset_test *st = kbr_st_begin(test);
	struct kbr_cgt_client *c = &st->clients[0];

	kbr_st_open(st, 0);
	KUNIT_EXPECT_EQ(test, kbr_cgt_beat(c), 0);
	KUNIT_EXPECT_TRUE(test, kbr_st_reaches(st, 4, 4));
	KUNIT_EXPECT_EQ(test, kbr_test_alter(st->gt->tb, "t", &change), 0);
	kbr_st_read(&st->devices[0], 0, 0);
	KUNIT_EXPECT_TRUE(test, kbr_st_reaches(st, 6, 6));
	KUNIT_EXPECT_EQ(test, kbr_test_delete(st->gt->tb, "t"), 0);
	KUNIT_EXPECT_EQ(test, kbr_test_create(st->gt->tb, "t", KBR_ST_PARTS, NULL, NULL), 0);
	c->owned = 0;
	KUNIT_EXPECT_TRUE(test, kbr_gt_until(!kbr_cgt_beat(c) && c->assigned == KBR_ST_ALL));
	kbr_st_end(st);
}

static void kbr_st_restart(struct kbr_devset_test *st)
{
	unsigned int i;

	kbr_devgroups_end(st->gt->group);
	for (i = 0; i < KBR_ST_EACH; i++)
		kbr_st_close(&st->devices[i]);
	KUNIT_EXPECT_TRUE(st->test, kbr_gt_until(list_empty_careful(&st->gt->group->devsets)));
	kbr_topic_put(st->topic);
	kbr_gt_restart(st->gt, false);
	st->topic = kbr_test_topic(st->gt->tb, "t");
}

/* After a restart the devices' partitions are kept for a while, and then go to the clients. */
static void kbr_st_test_restart(struct kunit *test)
{
	struct kbr_devset_test *st = kbr_st_begin(test);
	struct kbr_devgroup_member *d = kbr_st_open(st, 0);

	kbr_st_open(st, 1);
	kbr_st_open(st, 2);
	KUNIT_EXPECT_EQ(test, kbr_cgt_beat(&st->clients[0]), 0);
	KUNIT_EXPECT_TRUE(test, kbr_st_reaches(st, 2, 2));
	kbr_st_restart(st);
	/* one that comes back alone gets the part of one */
	kbr_st_open(st, 0);
	KUNIT_EXPECT_TRUE(test, kbr_st_reaches(st, 4, 4));

	/* it has been keeping partitions for long that are another client's by now */
	kbr_st_read(d, KBR_ST_ALL, 1);
	KUNIT_EXPECT_EQ(test, kbr_cgt_beat(&st->clients[1]), 0);
	KUNIT_EXPECT_EQ(test, kbr_cgt_beat(&st->clients[2]), 0);
	kbr_st_flush(d);
	kbr_gt_pass(st->gt, 2 * KBR_DEVSET_VACANT_MS);
	kbr_st_restart(st);
	kbr_st_round(st);
	kbr_st_round(st);
	KUNIT_EXPECT_LE(test, hweight32(kbr_st_round(st)), 4U);
	KUNIT_EXPECT_EQ(test, kbr_st_info(st).members, 3U);
	kbr_gt_pass(st->gt, KBR_DEVSET_VACANT_MS);
	KUNIT_EXPECT_TRUE(test, kbr_st_reaches(st, 8, 0));
	kbr_st_end(st);
}

/* Clients that use the classic protocol stay with the devices when the last other one has left. */
static void kbr_st_test_classic(struct kunit *test)
{
	struct kbr_devset_test *st = kbr_st_begin(test);
	struct kbr_gt_member classic = { .gt = st->gt, .reads = "t" };
	struct kbr_devgroup_member *d = kbr_st_open(st, 0);

	KUNIT_EXPECT_EQ(test, kbr_cgt_beat(&st->clients[0]), 0);
	KUNIT_EXPECT_TRUE(test, kbr_gt_join(&classic, false) || kbr_gt_until(kbr_gt_joined(&classic)));
	KUNIT_EXPECT_EQ(test, classic.code, 0);
	KUNIT_EXPECT_EQ(test, kbr_cgt_leave(&st->clients[0], KBR_CONSUMER_LEAVE), 0);
	KUNIT_EXPECT_TRUE(test, kbr_st_reaches(st, 0, 4));
	KUNIT_EXPECT_EQ(test, (int)kbr_st_info(st).kind, (int)KBR_GROUP_CONSUMER);
	kbr_st_close(d);
	KUNIT_EXPECT_TRUE(test, kbr_gt_until(list_empty_careful(&st->gt->group->devsets)));
	KUNIT_EXPECT_TRUE(test, kbr_gt_join(&classic, false) || kbr_gt_until(kbr_gt_joined(&classic)));
	KUNIT_EXPECT_TRUE(test, kbr_gt_sync(&classic, NULL, 0));
	KUNIT_EXPECT_EQ(test, (int)kbr_st_info(st).kind, (int)KBR_GROUP_CLASSIC);
	kbr_gt_leave(&classic);
	kbr_st_end(st);
}

/* A device reads one record of each of its partitions, which must be the next ones, and counts them. */
static void kbr_st_device_step(struct kbr_devset_test *st, struct kbr_devgroup_member *d, s64 *next)
{
	unsigned long mine;
	unsigned int i;

	kbr_devgroup_enter(d, KBR_DEVGROUP_READ);
	mine = kbr_st_has(d);
	for_each_set_bit(i, &mine, KBR_ST_PARTS) {
		KUNIT_EXPECT_EQ(st->test, max(d->dg->parts[i]->next, 0LL), next[i]);
		kbr_devgroup_give(d, d->dg->parts[i], ++next[i]);
	}
	kbr_devgroup_exit(d, NULL);
	kbr_st_read(d, 0, 0);
}

/* Likewise a client, for one of its partitions, after a heartbeat. */
static void kbr_st_client_step(struct kbr_devset_test *st, struct kbr_cgt_client *c, u32 i, s64 *next)
{
	KUNIT_EXPECT_EQ(st->test, kbr_cgt_beat(c), 0);
	kbr_cgt_settle(c);
	if (!(c->owned & BIT(i)))
		return;
	KUNIT_EXPECT_EQ(st->test, max(kbr_gt_committed(st->gt, i), 0LL), next[i]);
	KUNIT_EXPECT_EQ(st->test, kbr_cgt_commit(c, i, ++next[i]), 0);
}

/* Have all members their part of the partitions, within one? */
static bool kbr_st_is_even(struct kbr_devset_test *st)
{
	unsigned int i, sum = 0, least = KBR_ST_PARTS, most = 0, has;

	kbr_st_round(st);
	for (i = 0; i < 2 * KBR_ST_EACH; i++) {
		struct kbr_devgroup_member *d = &st->devices[i / 2];
		struct kbr_cgt_client *c = &st->clients[i / 2];

		if (i % 2 ? !c->epoch : !d->dg)
			continue;
		has = hweight32(i % 2 ? c->owned : kbr_st_has(d));
		sum += has;
		least = min(least, has);
		most = max(most, has);
	}
	return sum == KBR_ST_PARTS && most <= least + 1;
}

/* Members of both kinds come, read and go: each record is read once, by one of them. */
static void kbr_st_test_model(struct kunit *test)
{
	struct rnd_state rnd;
	unsigned int seed, step;

	for (seed = 1; seed <= KBR_ST_SEEDS && test->status != KUNIT_FAILURE; seed++) {
		struct kbr_devset_test *st = kbr_st_begin(test);
		s64 next[KBR_ST_PARTS] = {};

		prandom_seed_state(&rnd, seed);
		for (step = 0; step < KBR_ST_STEPS; step++) {
			u32 n = prandom_u32_state(&rnd) % KBR_ST_EACH, what = prandom_u32_state(&rnd) % 12;
			struct kbr_devgroup_member *d = &st->devices[n];
			struct kbr_cgt_client *c = &st->clients[n];

			if (what < 2)
				kbr_st_close(d);
			else if (what < 4 && c->epoch)
				KUNIT_EXPECT_EQ(test, kbr_cgt_leave(c, KBR_CONSUMER_LEAVE), 0);
			else if (what >= 4 && what < 8)
				kbr_st_device_step(st, d->dg ? d : kbr_st_open(st, n), next);
			else if (what >= 8)
				kbr_st_client_step(st, c, prandom_u32_state(&rnd) % KBR_ST_PARTS, next);
		}
		if (!st->devices[0].dg)
			kbr_st_open(st, 0);
		KUNIT_EXPECT_TRUE_MSG(test, kbr_gt_until(kbr_st_is_even(st)), "seed %u", seed);
		if (test->status == KUNIT_FAILURE)
			kunit_err(test, "seed %u\n", seed);
		kbr_st_end(st);
	}
}

static struct kunit_case kbr_st_cases[] = {
	KUNIT_CASE(kbr_st_test_client_comes),
	KUNIT_CASE(kbr_st_test_device_comes),
	KUNIT_CASE(kbr_st_test_kept),
	KUNIT_CASE(kbr_st_test_busy),
	KUNIT_CASE(kbr_st_test_transaction),
	KUNIT_CASE(kbr_st_test_topic_changes),
	KUNIT_CASE(kbr_st_test_restart),
	KUNIT_CASE(kbr_st_test_classic),
	KUNIT_CASE(kbr_st_test_model),
	{}
};

static struct kunit_suite kbr_st_suite = {
	.name = "kbroker_devset",
	.exit = kbr_gt_exit,
	.test_cases = kbr_st_cases,
};

kunit_test_suite(kbr_st_suite);
