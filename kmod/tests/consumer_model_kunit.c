// SPDX-License-Identifier: GPL-2.0-only
/*
 * A random model of the consumer group protocol: clients join, beat, take their time to give up
 * partitions, commit, leave, die without a word and fall silent, partitions are added, and the broker
 * stops or loses power. Clients of the classic protocol come and go between them.
 *
 * No two clients whose sessions last have the same partition, nobody commits for a partition that
 * was given to somebody else, and once the disturbances end, each partition has one owner.
 *
 * A failure prints its seed; consumer_seed=N runs only that seed. The broker draws the member ids,
 * which order the assignment, so a seed can need dozens of runs to fail again.
 */
#include <kunit/test.h>
#include <linux/module.h>
#include <linux/prandom.h>

#include "tests/lib/consumer_test.h"

#define KBR_CM_CLIENTS		6
#define KBR_CM_STEPS		700
#define KBR_CM_SEEDS		6
/* Clients from here on are static members */
#define KBR_CM_STATIC		4

static unsigned long consumer_seed;
module_param(consumer_seed, ulong, 0444);
MODULE_PARM_DESC(consumer_seed, "run this seed of the model of the consumer group protocol only");

/**
 * struct kbr_cm - a run
 * @test: the running test
 * @gt: fixture
 * @rnd: what happens
 * @seed: of @rnd
 * @clients: they
 * @heard: when the broker last answered each
 * @revoked: since when each has partitions that it should give up, 0 it has none
 * @instances: names of static members
 * @classic: a client of the classic protocol
 * @joined: it is a member
 * @failed: something was wrong
 */
struct kbr_cm {
	struct kunit *test;
	struct kbr_group_test *gt;
	struct rnd_state rnd;
	u64 seed;
	struct kbr_cgt_client clients[KBR_CM_CLIENTS];
	s64 heard[KBR_CM_CLIENTS];
	s64 revoked[KBR_CM_CLIENTS];
	char instances[KBR_CM_CLIENTS][4];
	struct kbr_gt_member classic;
	bool joined;
	bool failed;
};

#define kbr_cm_expect(cm, cond, fmt, ...) do {					\
	struct kbr_cm *_cm = (cm);						\
										\
	if (!(cond)) {								\
		_cm->failed = true;						\
		KUNIT_FAIL(_cm->test, "consumer_seed=%llu: " fmt, _cm->seed, ##__VA_ARGS__); \
	}									\
} while (0)

static bool kbr_cm_once_in(struct kbr_cm *cm, u32 n)
{
	return prandom_u32_state(&cm->rnd) % n == 0;
}

/*
 * A client stops reading when its session is over, and when it has taken too long to give something
 * up, whatever the broker says.
 */
static void kbr_cm_check_owners(struct kbr_cm *cm)
{
	struct kbr_cgt_client *c;
	u32 all = 0, i;

	for (i = 0; i < KBR_CM_CLIENTS; i++) {
		c = &cm->clients[i];
		if (!(c->owned & ~c->assigned))
			cm->revoked[i] = 0;
		else if (!cm->revoked[i])
			cm->revoked[i] = cm->gt->now;
		if (cm->gt->now - cm->heard[i] >= KBR_CONSUMER_SESSION_MS ||
		    (cm->revoked[i] && cm->gt->now - cm->revoked[i] >= KBR_GT_REBALANCE_MS))
			c->owned = 0;
		kbr_cm_expect(cm, !(all & cm->clients[i].owned), "partitions %x have two owners",
			      all & cm->clients[i].owned);
		all |= cm->clients[i].owned;
	}
}

/* What it does about an error */
static void kbr_cm_refused(struct kbr_cm *cm, struct kbr_cgt_client *c)
{
	switch (c->code) {
	case KBR_KAFKA_FENCED_INSTANCE_ID:
	case KBR_KAFKA_UNRELEASED_INSTANCE_ID:
		kbr_cm_expect(cm, c->instance, "no static member, and error %d", c->code);
		fallthrough;
	case KBR_KAFKA_UNKNOWN_MEMBER_ID:
	case KBR_KAFKA_FENCED_MEMBER_EPOCH:
		c->owned = 0;
		c->assigned = 0;
		c->epoch = 0;
		break;
	default:
		kbr_cm_expect(cm, false, "error %d", c->code);
	}
}

static void kbr_cm_beat(struct kbr_cm *cm, struct kbr_cgt_client *c)
{
	if (kbr_cgt_beat(c))
		kbr_cm_refused(cm, c);
	else
		cm->heard[c - cm->clients] = cm->gt->now;
}

/* A client reports a change immediately. Otherwise its revocation could time out unnoticed. */
static void kbr_cm_obey(struct kbr_cm *cm, struct kbr_cgt_client *c)
{
	if (kbr_cgt_settle(c) && c->epoch > 0)
		kbr_cm_beat(cm, c);
}

/* It dies: a static one comes back as itself, another one as somebody else. */
static void kbr_cm_kill(struct kbr_cm *cm, struct kbr_cgt_client *c)
{
	c->id[0] = '\0';
	c->epoch = 0;
	c->owned = 0;
	c->assigned = 0;
}

/* Does somebody else have it, as the broker sees it? */
static bool kbr_cm_given(struct kbr_cm *cm, const struct kbr_cgt_client *c, u32 partition)
{
	struct kbr_str id = kbr_gt_str(c->id);
	struct kbr_group_member *member;
	bool given = false;
	u32 i;

	kbr_group_lock(cm->gt->group);
	list_for_each_entry(member, &cm->gt->group->members, node) {
		if (kbr_group_str_same(&member->id, &id) || !member->consumer)
			continue;
		for (i = 0; i < member->consumer->assigned.count; i++)
			given |= member->consumer->assigned.at[i].partition == partition;
	}
	kbr_group_unlock(cm->gt->group);
	return given;
}

/* Also those that were silent for long may want to. */
static void kbr_cm_commit(struct kbr_cm *cm, struct kbr_cgt_client *c)
{
	u32 partition = prandom_u32_state(&cm->rnd) % 8;
	bool given;
	s16 code;

	if (!c->epoch || !(c->assigned & BIT(partition)))
		return;
	given = kbr_cm_given(cm, c, partition);
	code = kbr_cgt_commit(c, partition, 1);
	kbr_cm_expect(cm, !given || code, "a commit for partition %u, which another member has",
		      partition);
}

/* The classic client joins, beats and leaves; the others are there, or are not. */
static void kbr_cm_classic(struct kbr_cm *cm)
{
	struct kbr_gt_member *m = &cm->classic;

	if (cm->joined && kbr_cm_once_in(cm, 4)) {
		kbr_gt_leave(m);
		m->id[0] = '\0';
		cm->joined = false;
		return;
	}
	if (cm->joined && !kbr_gt_beat(m))
		return;
	cm->joined = (kbr_gt_join(m, false) || kbr_gt_joined(m)) && !m->code;
	if (!cm->joined) {
		kbr_group_wait_drop(&m->wait);
		m->id[0] = '\0';
		return;
	}
	if (!kbr_gt_sync(m, NULL, 0) && !kbr_gt_synced(m))
		kbr_group_wait_drop(&m->wait);
}

static void kbr_cm_step(struct kbr_cm *cm)
{
	struct kbr_cgt_client *c = &cm->clients[prandom_u32_state(&cm->rnd) % KBR_CM_CLIENTS];

	kbr_gt_pass(cm->gt, prandom_u32_state(&cm->rnd) % 3000);
	if (kbr_cm_once_in(cm, 150)) {
		kbr_gt_restart(cm->gt, kbr_cm_once_in(cm, 2));
	} else if (kbr_cm_once_in(cm, 60)) {
		kbr_cm_kill(cm, c);
	} else if (c->epoch > 0 && kbr_cm_once_in(cm, 30)) {
		if (kbr_cgt_leave(c, c->instance && kbr_cm_once_in(cm, 2) ? KBR_CONSUMER_AWAY :
									   KBR_CONSUMER_LEAVE))
			kbr_cm_refused(cm, c);
		kbr_cm_kill(cm, c);
	} else if (kbr_cm_once_in(cm, 25)) {
		kbr_cm_classic(cm);
	} else if (kbr_cm_once_in(cm, 4)) {
		kbr_cm_commit(cm, c);
	} else if (kbr_cm_once_in(cm, 2)) {
		kbr_cm_obey(cm, c);
	} else {
		kbr_cm_beat(cm, c);
	}
	kbr_cm_check_owners(cm);
}

static bool kbr_cm_settled(struct kbr_cm *cm)
{
	u32 all = 0, i;

	for (i = 0; i < KBR_CM_CLIENTS; i++) {
		if (!cm->clients[i].owned || cm->clients[i].owned != cm->clients[i].assigned)
			return false;
		all |= cm->clients[i].owned;
	}
	return all == 0xff;
}

static void kbr_cm_settle(struct kbr_cm *cm)
{
	unsigned int round, i;

	/* one of the dead may have the instance of a static member until its session ends */
	for (round = 0; round < 100 && !kbr_cm_settled(cm) && !cm->failed; round++) {
		for (i = 0; i < KBR_CM_CLIENTS; i++) {
			kbr_cm_beat(cm, &cm->clients[i]);
			kbr_cm_obey(cm, &cm->clients[i]);
			kbr_cm_check_owners(cm);
		}
		kbr_gt_pass(cm->gt, 2000);
	}
	kbr_cm_expect(cm, kbr_cm_settled(cm), "the group does not come to rest, its state is %d",
		      (int)kbr_gt_state(cm->gt));
}

static bool kbr_cm_run(struct kunit *test, u64 seed)
{
	struct kbr_cm *cm = kunit_kzalloc(test, sizeof(*cm), GFP_KERNEL);
	unsigned int i;
	bool failed;

	KUNIT_ASSERT_NOT_NULL(test, cm);
	cm->test = test;
	cm->seed = seed;
	cm->gt = kbr_gt_begin(test, "0");
	prandom_seed_state(&cm->rnd, seed);
	cm->classic = (struct kbr_gt_member) { .gt = cm->gt, .reads = "t" };
	for (i = 0; i < KBR_CM_CLIENTS; i++) {
		cm->clients[i].gt = cm->gt;
		snprintf(cm->instances[i], sizeof(cm->instances[i]), "s%u", i);
		if (i >= KBR_CM_STATIC)
			cm->clients[i].instance = cm->instances[i];
	}
	for (i = 0; i < KBR_CM_STEPS && !cm->failed; i++)
		kbr_cm_step(cm);
	if (cm->joined)
		kbr_gt_leave(&cm->classic);
	kbr_group_wait_drop(&cm->classic.wait);
	if (!cm->failed)
		kbr_cm_settle(cm);
	failed = cm->failed;
	kbr_gt_end(cm->gt);
	kunit_kfree(test, cm);
	return !failed;
}

static void kbr_cm_test(struct kunit *test)
{
	u64 first = consumer_seed ?: get_random_u32(), seed;

	kunit_info(test, "seeds from %llu on\n", first);
	for (seed = first; seed < first + (consumer_seed ? 1 : KBR_CM_SEEDS); seed++)
		if (!kbr_cm_run(test, seed))
			return;
}

static struct kunit_case kbr_cm_cases[] = {
	KUNIT_CASE(kbr_cm_test),
	{}
};

static struct kunit_suite kbr_cm_suite = {
	.name = "kbroker_consumer_model",
	.exit = kbr_gt_exit,
	.test_cases = kbr_cm_cases,
};

kunit_test_suite(kbr_cm_suite);
