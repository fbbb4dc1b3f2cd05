// SPDX-License-Identifier: GPL-2.0-only
/*
 * The state that daemons replicate: random commands on two daemons, one of which is saved
 * in a snapshot and restored again and again.
 */
#include <endian.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "kbrokerd/state/goals.h"
#include "tap.h"

#define NODES	5
#define NAMES	6

static const u8 cluster_id[KBD_UUID_SIZE] = { 0xc1 };

struct world {
	struct kbd_state *state;
	struct kbd_state *other;
	u64 index;
	struct kbd_result result;
};

static u32 number(void)
{
	return tap_random_below(3);
}

/* Carry @buf out on both machines. */
static void run(struct world *world, const struct kbd_buf *buf)
{
	struct kbd_message msg;
	struct kbd_result result;
	char why[KBD_WHY_SIZE];

	world->index++;
	if (!expect_eq(kbd_decode(&msg, buf->data, buf->len, why), 0))
		return;
	/* Only one machine validates, so the two would differ if that changed anything. */
	kbd_validate(world->state, &msg, &result);
	kbd_apply(world->state, world->index, &msg, &world->result);
	if (result.err != EOPNOTSUPP)
		expect(result.err == world->result.err && !strcmp(result.text, world->result.text));
	kbd_apply(world->other, world->index, &msg, &result);
	expect_eq(result.err, world->result.err);
	expect_eq(result.epoch, world->result.epoch);
	expect(!strcmp(result.text, world->result.text));
	expect(!result.err == !*result.text);
}

static void put_peer(struct kbd_buf *buf, s32 id, s64 epoch, int fenced)
{
	size_t nest = kbd_nest(buf, KBD_A_PEER);

	kbd_put_u32(buf, KBROKER_A_PEER_ID, id);
	kbd_put_u64(buf, KBROKER_A_PEER_EPOCH, epoch);
	if (fenced >= 0)
		kbd_put_u8(buf, KBROKER_A_PEER_FENCED, fenced);
	kbd_nest_end(buf, nest);
}

static void begin_at(struct world *world, u32 level)
{
	struct kbd_buf buf = { 0 };
	size_t nest;

	memset(world, 0, sizeof(*world));
	world->state = kbd_state_new();
	world->other = kbd_state_new();
	kbd_begin(&buf, KBD_INIT);
	nest = kbd_nest(&buf, KBD_A_CLUSTER);
	kbd_put(&buf, KBROKER_A_CLUSTER_CLUSTER_ID, cluster_id, sizeof(cluster_id));
	kbd_nest_end(&buf, nest);
	if (level)
		kbd_put_u32(&buf, KBD_A_LEVEL, level);
	run(world, &buf);
	expect_eq(world->result.err, 0);
	expect_eq(world->state->level, level);
	kbd_buf_free(&buf);
}

static void begin(struct world *world)
{
	begin_at(world, KBD_LEVEL);
}

static void end(struct world *world)
{
	kbd_state_free(world->state);
	kbd_state_free(world->other);
}

static void make_register(struct kbd_buf *buf, s32 id, u8 disk, u64 incarnation, s64 previous)
{
	u8 uuid[KBD_UUID_SIZE] = { id, disk };
	size_t nest, inner;

	kbd_begin(buf, KBD_REGISTER);
	nest = kbd_nest(buf, KBD_A_BROKER);
	inner = kbd_nest(buf, KBD_A_CLUSTER);
	kbd_put(buf, KBROKER_A_CLUSTER_CLUSTER_ID, cluster_id, sizeof(cluster_id));
	kbd_put(buf, KBROKER_A_CLUSTER_DIRECTORY_ID, uuid, sizeof(uuid));
	incarnation = htole64(incarnation);
	memcpy(uuid, &incarnation, sizeof(incarnation));
	kbd_put(buf, KBROKER_A_CLUSTER_INCARNATION, uuid, sizeof(uuid));
	kbd_put_u8(buf, KBROKER_A_CLUSTER_CLEAN, previous >= 0);
	kbd_put_u64(buf, KBROKER_A_CLUSTER_PREVIOUS_EPOCH, previous);
	kbd_nest_end(buf, inner);
	inner = kbd_nest(buf, KBD_A_PEER);
	kbd_put_u32(buf, KBROKER_A_PEER_ID, id);
	kbd_put_text(buf, KBROKER_A_PEER_ADDRESS, "10.0.0.1");
	kbd_put_u16(buf, KBROKER_A_PEER_PORT, 9092);
	kbd_put_text(buf, KBROKER_A_PEER_RACK, id % 2 ? "odd" : "even");
	kbd_nest_end(buf, inner);
	kbd_nest_end(buf, nest);
}

static void make_session(struct kbd_buf *buf, s32 id, s64 epoch, bool fenced)
{
	kbd_begin(buf, KBD_SESSIONS);
	put_peer(buf, id, epoch, fenced);
}

/* A broker that starts, and has a session. */
static s64 start(struct world *world, s32 id, u8 disk, s64 previous)
{
	struct kbd_buf buf = { 0 };
	s64 epoch;

	make_register(&buf, id, disk, tap_random(), previous);
	run(world, &buf);
	epoch = world->result.epoch;
	if (!world->result.err) {
		make_session(&buf, id, epoch, false);
		run(world, &buf);
	}
	kbd_buf_free(&buf);
	return epoch;
}

static void fence(struct world *world, s32 id)
{
	struct kbd_buf buf = { 0 };
	struct kbd_broker *broker = kbd_broker_find(&world->state->brokers, id);

	make_session(&buf, id, broker ? broker->epoch : 0, true);
	run(world, &buf);
	kbd_buf_free(&buf);
}

static void make_topic(struct kbd_buf *buf, u8 kind, const char *name, u32 partitions, u16 factor)
{
	u64 id[2];

	id[0] = htole64(tap_random());
	id[1] = htole64(tap_random());
	kbd_begin(buf, KBD_REQUEST);
	kbd_put_u8(buf, KBROKER_A_REQUEST_KIND, kind);
	kbd_put_text(buf, KBROKER_A_REQUEST_TOPIC, name);
	kbd_put_u32(buf, KBROKER_A_REQUEST_PARTITIONS, partitions);
	if (kind != KBROKER_REQUEST_KIND_TOPIC_NEW)
		return;
	kbd_put_u16(buf, KBROKER_A_REQUEST_REPLICATION_FACTOR, factor);
	kbd_put(buf, KBROKER_A_REQUEST_TOPIC_ID, id, sizeof(id));
}

static void put_config(struct kbd_buf *buf, const char *name, const char *value)
{
	size_t nest = kbd_nest(buf, KBROKER_A_REQUEST_CONFIG);

	kbd_put_text(buf, KBROKER_A_CONFIG_NAME, name);
	if (value)
		kbd_put_text(buf, KBROKER_A_CONFIG_VALUE, value);
	kbd_nest_end(buf, nest);
}

static struct kbd_partition *topic_three(struct world *world)
{
	struct kbd_buf buf = { 0 };
	s32 id;

	begin(world);
	for (id = 1; id <= 3; id++)
		start(world, id, 0, -1);
	make_topic(&buf, KBROKER_REQUEST_KIND_TOPIC_NEW, "logs", 1, 3);
	run(world, &buf);
	kbd_buf_free(&buf);
	expect_eq(world->result.err, 0);
	return &kbd_topic_find(world->state, "logs")->partition[0];
}

/* ---- what must hold ---- */

static void expect_same(const struct kbd_state *a, const struct kbd_state *b)
{
	struct kbd_buf one = { 0 }, two = { 0 };

	kbd_state_save(a, &one);
	kbd_state_save(b, &two);
	expect(!one.full);
	expect_bytes(one.data, one.len, two.data, two.len);
	kbd_buf_free(&one);
	kbd_buf_free(&two);
}

/* Has each broker the partitions on its list that name it, and no other? */
static void expect_lists(const struct kbd_state *state)
{
	unsigned int listed = 0, named = 0, i, j;
	const struct kbd_refs *refs;

	for (i = 0; i < state->brokers.count; i++) {
		refs = &state->member[i]->replicas;
		listed += refs->count;
		for (j = 0; j < refs->count; j++)
			expect(kbd_set_has(&refs->ref[j].topic->partition[refs->ref[j].partition].replicas,
					   state->brokers.broker[i].id));
	}
	for (i = 0; i < state->topics; i++)
		for (j = 0; j < state->by_name[i]->partitions; j++)
			named += state->by_name[i]->partition[j].replicas.count;
	expect_eq(listed, named);
}

static void expect_holds(const struct kbd_state *state)
{
	unsigned int i, j;
	const char *wrong;
	u32 partitions = 0;

	for (i = 0; i < state->topics; i++) {
		partitions += state->by_name[i]->partitions;
		for (j = 0; j < state->by_name[i]->partitions; j++) {
			wrong = kbd_partition_check(&state->by_name[i]->partition[j], &state->brokers);
			if (wrong)
				tap_fail(__FILE__, __LINE__, "%s-%u: %s", state->by_name[i]->name, j,
					 wrong);
		}
	}
	expect_eq(partitions, state->partitions);
	expect_lists(state);
}

static bool is_touched(const struct kbd_state *state, const u8 *id, u32 partition)
{
	const struct kbd_refs *refs = &state->touched.refs;
	unsigned int i;

	for (i = 0; i < refs->count; i++)
		if (!memcmp(refs->ref[i].topic->id, id, KBD_UUID_SIZE) &&
		    refs->ref[i].partition == partition)
			return true;
	return false;
}

/* Each broker's list has the partitions of which it has a replica, and they know their places there. */
static void expect_places(const struct kbd_state *state)
{
	unsigned int listed = 0, replicas = 0, i, j, k;

	for (i = 0; i < state->brokers.count; i++) {
		const struct kbd_refs *refs = &state->member[i]->replicas;

		listed += refs->count;
		for (j = 0; j < refs->count; j++) {
			const struct kbd_ref *ref = &refs->ref[j];
			const struct kbd_set *set = &ref->topic->partition[ref->partition].replicas;

			for (k = 0; k < set->count && set->id[k] != state->brokers.broker[i].id; k++)
				;
			expect(k < set->count && ref->topic->place[ref->partition].at[k] == j);
		}
	}
	for (i = 0; i < state->topics; i++)
		for (j = 0; j < state->by_name[i]->partitions; j++)
			replicas += state->by_name[i]->partition[j].replicas.count;
	expect_eq(listed, replicas);
}

/* What changed since @before is what was touched, and its epochs rose. */
static void expect_touched(const struct kbd_state *before, const struct kbd_state *now)
{
	const struct kbd_topic *old, *new;
	unsigned int i, j;

	for (i = 0; i < now->topics; i++) {
		new = now->by_name[i];
		old = kbd_topic_by_id(before, new->id);
		for (j = 0; j < new->partitions; j++) {
			const struct kbd_partition *is = &new->partition[j], *was;

			if (!old || j >= old->partitions) {
				expect(is_touched(now, new->id, j));
				continue;
			}
			was = &old->partition[j];
			expect_eq(is_touched(now, new->id, j),
				  is->partition_epoch != was->partition_epoch);
			expect(is->partition_epoch >= was->partition_epoch);
			expect(is->leader_epoch >= was->leader_epoch);
			if (is->leader != was->leader)
				expect(is->leader_epoch > was->leader_epoch);
			if (kbd_partition_barred(is, &now->brokers) !=
			    kbd_partition_barred(was, &before->brokers))
				expect(is->partition_epoch > was->partition_epoch);
			if (is->partition_epoch == was->partition_epoch)
				expect(kbd_set_equal(&is->isr, &was->isr) &&
				       kbd_set_equal(&is->elr, &was->elr) &&
				       kbd_set_equal(&is->replicas, &was->replicas));
		}
	}
}

static struct kbd_state *copied(const struct kbd_state *state)
{
	struct kbd_buf buf = { 0 };
	char why[KBD_WHY_SIZE];
	struct kbd_state *copy;

	kbd_state_save(state, &buf);
	copy = kbd_state_load(buf.data, buf.len, why);
	if (!copy) {
		tap_fail(__FILE__, __LINE__, "a snapshot is refused: %s", why);
		abort();
	}
	kbd_buf_free(&buf);
	return copy;
}

/* ---- lives ---- */

static const struct kbd_topic *any_topic(const struct kbd_state *state)
{
	return state->topics ? state->by_name[tap_random_below(state->topics)] : NULL;
}

/* Compilers evaluate arguments in different orders, so each random number has a line of its own. */
static void random_topic(struct kbd_buf *buf)
{
	static const char *const values[] = { "1", "2", "3", "true", "false", "async", "sync", NULL };
	static const char *const names[] = { "min.insync.replicas", "flush.policy",
		"unclean.leader.election.enable", "retention.ms" };
	u8 kind = tap_random_below(4) ? tap_random_below(2) ? KBROKER_REQUEST_KIND_TOPIC_NEW :
		KBROKER_REQUEST_KIND_TOPIC_SET : KBROKER_REQUEST_KIND_TOPIC_DEL;
	u32 partitions = tap_random_below(6);
	u16 factor = tap_random_below(5);
	const char *config;
	char name[8];

	snprintf(name, sizeof(name), "t%u", (unsigned int)tap_random_below(NAMES));
	make_topic(buf, kind, name, partitions, factor);
	if (kind != KBROKER_REQUEST_KIND_TOPIC_DEL && tap_random_below(2)) {
		config = names[tap_random_below(4)];
		put_config(buf, config, values[tap_random_below(8)]);
	}
}

static void random_isr(struct world *world, struct kbd_buf *buf)
{
	const struct kbd_topic *topic = any_topic(world->state);
	const struct kbd_partition *part;
	const struct kbd_broker *leader;
	struct kbd_set isr = { 0 };
	u32 at;
	int i;

	kbd_begin(buf, KBD_REQUEST);
	kbd_put_u8(buf, KBROKER_A_REQUEST_KIND, KBROKER_REQUEST_KIND_ISR);
	if (!topic)
		return;
	at = tap_random_below(topic->partitions);
	part = &topic->partition[at];
	leader = kbd_broker_find(&world->state->brokers, part->leader);
	for (i = 0; i < part->replicas.count; i++)
		if (part->replicas.id[i] == part->leader || tap_random_below(4))
			kbd_set_add(&isr, part->replicas.id[i]);
	put_peer(buf, part->leader < 0 ? 1 : part->leader, leader ? leader->epoch : 0, -1);
	kbd_put_text(buf, KBROKER_A_REQUEST_TOPIC, topic->name);
	kbd_put_u32(buf, KBROKER_A_REQUEST_PARTITION, at);
	kbd_put_u32(buf, KBROKER_A_REQUEST_LEADER_EPOCH, part->leader_epoch);
	kbd_put_u32(buf, KBROKER_A_REQUEST_PARTITION_EPOCH,
		    part->partition_epoch - !tap_random_below(8));
	kbd_put_set(buf, KBROKER_A_REQUEST_ISR, &isr);
}

/* Turn a request for another in-sync set into a message for several partitions, which has it twice. */
static void join_isr(struct world *world, struct kbd_buf *buf)
{
	const struct kbd_topic *topic;
	struct kbd_buf one = { 0 };
	struct kbd_message msg;
	char why[KBD_WHY_SIZE];
	unsigned int i;
	size_t nest;
	u16 type;

	kbd_copy(&one, buf->data, buf->len);
	expect_eq(kbd_decode(&msg, one.data, one.len, why), 0);
	topic = kbd_topic_find(world->state, kbd_text(&msg.attr[KBROKER_A_REQUEST_TOPIC]));
	if (msg.kind == KBD_REQUEST && topic &&
	    kbd_u8(&msg.attr[KBROKER_A_REQUEST_KIND]) == KBROKER_REQUEST_KIND_ISR) {
		kbd_begin(buf, KBD_ISR);
		kbd_put(buf, KBD_A_PEER, msg.attr[KBD_A_PEER].data, msg.attr[KBD_A_PEER].len);
		for (i = 0; i < 2; i++) {
			nest = kbd_nest(buf, KBD_A_ISR);
			kbd_put(buf, KBROKER_A_REQUEST_TOPIC_ID, topic->id, KBD_UUID_SIZE);
			for (type = KBROKER_A_REQUEST_PARTITION; type <= KBROKER_A_REQUEST_ISR_EPOCHS; type++)
				if (msg.attr[type].data)
					kbd_put(buf, type, msg.attr[type].data, msg.attr[type].len);
			kbd_nest_end(buf, nest);
		}
	}
	kbd_buf_free(&one);
}

static void random_replicas(struct world *world, struct kbd_buf *buf, enum kbd_kind kind)
{
	const struct kbd_topic *topic = any_topic(world->state);
	struct kbd_set target = { 0 };
	size_t nest;
	int i;

	kbd_begin(buf, kind);
	if (kind == KBD_ELECT)
		kbd_put_u8(buf, KBD_A_UNCLEAN, !tap_random_below(3));
	if (!topic)
		return;
	nest = kbd_nest(buf, KBD_A_REPLICA);
	kbd_put_text(buf, KBROKER_A_REPLICA_TOPIC, topic->name);
	kbd_put_u32(buf, KBROKER_A_REPLICA_PARTITION, number());
	for (i = 0; i < 3; i++)
		kbd_set_add(&target, 1 + tap_random_below(NODES));
	kbd_put_set(buf, KBROKER_A_REPLICA_REPLICAS, &target);
	kbd_nest_end(buf, nest);
}

static void random_command(struct world *world, struct kbd_buf *buf)
{
	s32 id = 1 + tap_random_below(NODES);
	struct kbd_broker *broker = kbd_broker_find(&world->state->brokers, id);
	s64 epoch = broker ? broker->epoch : 0;
	bool other_disk, clean;

	switch (tap_random_below(16)) {
	case 0 ... 1:
		other_disk = !tap_random_below(4);
		clean = tap_random_below(2);
		make_register(buf, id, other_disk, tap_random(), clean ? epoch : -1);
		break;
	case 2 ... 4:
		make_session(buf, id, epoch, false);
		break;
	case 5:
		make_session(buf, id, epoch - !tap_random_below(4), true);
		break;
	case 6 ... 8:
		random_topic(buf);
		break;
	case 9 ... 11:
		random_isr(world, buf);
		break;
	case 12:
		random_replicas(world, buf, KBD_ELECT);
		break;
	case 13:
		random_replicas(world, buf, KBD_REASSIGN);
		break;
	case 14:
		kbd_begin(buf, KBD_REMOVE);
		put_peer(buf, id, epoch, -1);
		break;
	case 15:
		kbd_begin(buf, KBD_REQUEST);
		kbd_put_u8(buf, KBROKER_A_REQUEST_KIND, KBROKER_REQUEST_KIND_LEAVE);
		put_peer(buf, id, epoch, -1);
		break;
	}
}

static void make_forget(struct kbd_buf *buf, s32 id, s64 epoch, const u8 *topic)
{
	size_t nest;

	kbd_begin(buf, KBD_FORGET);
	put_peer(buf, id, epoch, -1);
	nest = kbd_nest(buf, KBD_A_TOPIC);
	kbd_put(buf, KBROKER_A_TOPIC_ID, topic, KBD_UUID_SIZE);
	kbd_nest_end(buf, nest);
}

/* A command about a deleted topic: level 1 has these. Return: false if there is no such topic. */
static bool random_deleted(struct world *world, struct kbd_buf *buf)
{
	const struct kbd_topic *topic;
	struct kbd_broker *broker;
	s32 id = 1 + tap_random_below(NODES);
	char as[8];

	if (!world->state->deletions)
		return false;
	topic = world->state->deleted[tap_random_below(world->state->deletions)].topic;
	if (tap_random_below(2)) {
		broker = kbd_broker_find(&world->state->brokers, id);
		make_forget(buf, id, broker ? broker->epoch : 0, topic->id);
		return true;
	}
	make_topic(buf, tap_random_below(4) ? KBROKER_REQUEST_KIND_TOPIC_UNDEL :
					      KBROKER_REQUEST_KIND_TOPIC_DEL, topic->name, 0, 0);
	if (tap_random_below(2))
		kbd_put(buf, KBROKER_A_REQUEST_TOPIC_ID, topic->id, KBD_UUID_SIZE);
	if (tap_random_below(2)) {
		snprintf(as, sizeof(as), "t%u", (unsigned int)tap_random_below(NAMES));
		kbd_put_text(buf, KBROKER_A_REQUEST_AS, as);
	}
	kbd_put_u8(buf, KBROKER_A_REQUEST_NOW, tap_random_below(2));
	return true;
}

static void random_verdict(struct world *world, struct kbd_buf *buf)
{
	u32 flags = tap_random() & KBD_NODE_VERDICT;

	kbd_begin(buf, KBD_STEP);
	kbd_put_u64(buf, KBD_A_INDEX, world->state->goals.index);
	kbd_node_put(buf, 1 + tap_random_below(NODES), flags & KBD_NODE_IS_SICK ? flags : 0);
}

static void test_life(void)
{
	unsigned int life, step, done = 0;
	struct kbd_state *before, *next;
	struct kbd_buf buf = { 0 };
	struct world world;

	for (life = 0; life < 1000; life++) {
		tap_context("life %u", life);
		begin_at(&world, life % (KBD_LEVEL + 1));
		for (step = 0; step < 60; step++) {
			before = copied(world.state);
			expect_same(before, world.state);
			if (world.state->level >= KBD_CONDITION_LEVEL && !tap_random_below(5))
				random_verdict(&world, &buf);
			else if (tap_random_below(8) || !random_deleted(&world, &buf))
				random_command(&world, &buf);
			if (world.state->level >= 2 && tap_random_below(2))
				join_isr(&world, &buf);
			run(&world, &buf);
			done += !world.result.err;
			expect_holds(world.state);
			expect_touched(before, world.state);
			expect_places(world.state);
			before->index = world.state->index;
			before->history = world.state->history;
			/* an in-sync set refused for a member moves the partition epoch */
			if (world.result.err && world.result.err != EHOSTUNREACH)
				expect_same(before, world.state);
			kbd_state_free(before);
			if (!tap_random_below(8)) {
				next = copied(world.other);
				kbd_state_free(world.other);
				world.other = next;
			}
		}
		expect_same(world.state, world.other);
		end(&world);
	}
	/* most of them do something, or nothing was tested */
	expect(done > life * step / 4);
	kbd_buf_free(&buf);
}

/*
 * At level 0 each command has the result, and the state the bytes, that the first release of
 * the daemon gave them. The number is the hash that its sources computed with this function.
 */
static void test_released(void)
{
	struct kbd_buf buf = { 0 }, saved = { 0 };
	unsigned int life, step;
	struct world world;
	u64 hash = 0;

	tap_seed(1);
	for (life = 0; life < 300; life++) {
		begin_at(&world, 0);
		for (step = 0; step < 60; step++) {
			random_command(&world, &buf);
			run(&world, &buf);
			hash = tap_hash(hash, &(u32){ htole32(world.result.err) }, sizeof(u32));
			hash = tap_hash(hash, &(u64){ htole64(world.result.epoch) }, sizeof(u64));
			kbd_state_save(world.state, &saved);
			hash = tap_hash(hash, saved.data, saved.len);
		}
		end(&world);
	}
	expect_eq(hash, 0xcf741984640860c4);
	kbd_buf_free(&saved);
	kbd_buf_free(&buf);
}

/* ---- single rules ---- */

static void test_register(void)
{
	struct kbd_buf buf = { 0 };
	struct world world;
	s64 epoch;

	begin(&world);
	make_register(&buf, 7, 0, 1, -1);
	run(&world, &buf);
	epoch = world.result.epoch;
	expect(kbd_broker_find(&world.state->brokers, 7)->fenced);
	make_session(&buf, 7, epoch, false);
	run(&world, &buf);
	/* its daemon was restarted: nothing changes */
	make_register(&buf, 7, 0, 1, -1);
	run(&world, &buf);
	expect_eq(world.result.epoch, epoch);
	expect(!kbd_broker_find(&world.state->brokers, 7)->fenced);
	expect(!world.state->touched.brokers);
	/* another machine that says it is broker 7 */
	make_register(&buf, 7, 1, 2, -1);
	run(&world, &buf);
	expect_eq(world.result.err, EEXIST);
	/* the broker was restarted */
	make_register(&buf, 7, 0, 3, epoch);
	run(&world, &buf);
	expect_eq(world.result.epoch, epoch + 1);
	expect(kbd_broker_find(&world.state->brokers, 7)->fenced);
	/* one that has seen more of the cluster than its daemons have */
	make_register(&buf, 7, 0, 4, epoch + 2);
	run(&world, &buf);
	expect_eq(world.result.err, ESTALE);
	expect_eq(kbd_broker_find(&world.state->brokers, 7)->epoch, epoch + 1);
	/* an old session's end is nothing to it */
	make_session(&buf, 7, epoch, false);
	run(&world, &buf);
	expect(kbd_broker_find(&world.state->brokers, 7)->fenced);
	kbd_buf_free(&buf);
	end(&world);
}

static void test_min_isr(void)
{
	struct kbd_buf buf = { 0 };
	struct world world;
	struct kbd_partition *part = topic_three(&world);

	expect_eq(part->min_isr, 2);
	expect(!strcmp(kbd_topic_config(kbd_topic_find(world.state, "logs"),
					"min.insync.replicas"), "2"));
	make_topic(&buf, KBROKER_REQUEST_KIND_TOPIC_NEW, "small", 1, 2);
	run(&world, &buf);
	expect_eq(kbd_topic_find(world.state, "small")->partition[0].min_isr, 1);
	make_topic(&buf, KBROKER_REQUEST_KIND_TOPIC_NEW, "none", 1, 3);
	put_config(&buf, "min.insync.replicas", "0");
	run(&world, &buf);
	expect_eq(world.result.err, EINVAL);
	make_topic(&buf, KBROKER_REQUEST_KIND_TOPIC_NEW, "many", 1, 4);
	run(&world, &buf);
	expect_eq(world.result.err, ENOLINK);
	make_topic(&buf, KBROKER_REQUEST_KIND_TOPIC_NEW, "a/b", 1, 1);
	run(&world, &buf);
	expect_eq(world.result.err, EROFS);
	kbd_buf_free(&buf);
	end(&world);
}

/* In-sync sets of several partitions change in one command; a refused change stops only its own partition. */
static void test_isrs(void)
{
	const struct kbd_set wanted = { 3, { 1, 2, 3 } };
	const struct kbd_partition *part;
	unsigned int changed = 0, i, at;
	struct kbd_buf buf = { 0 };
	struct kbd_topic *topic;
	struct kbd_message msg;
	char why[KBD_WHY_SIZE];
	u8 epochs[24] = { 0 };
	struct world world;
	size_t nest;

	topic_three(&world);
	make_topic(&buf, KBROKER_REQUEST_KIND_TOPIC_NEW, "many", 9, 3);
	run(&world, &buf);
	fence(&world, 3);
	make_session(&buf, 3, kbd_broker_find(&world.state->brokers, 3)->epoch, false);
	run(&world, &buf);
	for (i = 0; i < 3; i++)
		epochs[8 * i + 7] = kbd_broker_find(&world.state->brokers, i + 1)->epoch;
	topic = kbd_topic_find(world.state, "many");
	kbd_begin(&buf, KBD_ISR);
	put_peer(&buf, 1, epochs[7], -1);
	for (i = 0; i < 9; i++) {
		part = &topic->partition[i];
		expect_eq(part->isr.count, 2);
		nest = kbd_nest(&buf, KBD_A_ISR);
		kbd_put(&buf, KBROKER_A_REQUEST_TOPIC_ID, topic->id, KBD_UUID_SIZE);
		kbd_put_u32(&buf, KBROKER_A_REQUEST_PARTITION, i);
		kbd_put_u32(&buf, KBROKER_A_REQUEST_LEADER_EPOCH, part->leader_epoch);
		/* every other one is outdated */
		kbd_put_u32(&buf, KBROKER_A_REQUEST_PARTITION_EPOCH, part->partition_epoch - i % 2);
		kbd_put_set(&buf, KBROKER_A_REQUEST_ISR, &wanted);
		kbd_put(&buf, KBROKER_A_REQUEST_ISR_EPOCHS, epochs, sizeof(epochs));
		kbd_nest_end(&buf, nest);
	}
	expect_eq(kbd_decode(&msg, buf.data, buf.len, why), 0);
	run(&world, &buf);
	expect_eq(world.result.err, 0);
	for (i = 0; i < 9; i++) {
		part = &topic->partition[i];
		at = part->leader == 1 && !(i % 2);
		expect_eq(part->isr.count, 2 + at);
		changed += at;
	}
	expect(changed);
	expect_eq(world.state->touched.refs.count, changed);
	/* the broker has registered again */
	kbd_begin(&buf, KBD_ISR);
	put_peer(&buf, 1, 99, -1);
	run(&world, &buf);
	expect_eq(world.result.err, ESTALE);
	kbd_buf_free(&buf);
	end(&world);
}

static void test_async(void)
{
	struct kbd_buf buf = { 0 };
	struct world world;
	struct kbd_partition *part = topic_three(&world);
	s32 last;

	make_topic(&buf, KBROKER_REQUEST_KIND_TOPIC_SET, "logs", 0, 0);
	put_config(&buf, "flush.policy", "async");
	run(&world, &buf);
	kbd_buf_free(&buf);
	expect(part->async);
	/* two of three are lost: both stay eligible, as long as they may be trusted */
	last = part->replicas.id[2];
	fence(&world, part->replicas.id[0]);
	fence(&world, part->replicas.id[1]);
	expect_eq(part->isr.count, 1);
	expect_eq(part->elr.count, 1);
	start(&world, part->replicas.id[1], 0, -1);
	expect_eq(part->elr.count, 0);
	expect_eq(part->leader, last);
	end(&world);
}

static void test_directory(void)
{
	struct world world;
	struct kbd_partition *part = topic_three(&world);
	s32 first = part->replicas.id[0];

	fence(&world, part->replicas.id[1]);
	fence(&world, part->replicas.id[2]);
	fence(&world, first);
	expect_eq(part->leader, KBD_NO_BROKER);
	expect(kbd_set_has(&part->elr, first));
	start(&world, first, 1, -1);
	expect(!kbd_set_has(&part->elr, first));
	expect_eq(part->leader, KBD_NO_BROKER);
	end(&world);
}

/* KBD_REASSIGN or KBD_ELECT, of one partition */
static void move(struct world *world, enum kbd_kind kind, const char *topic, u32 number,
		 const struct kbd_set *target)
{
	struct kbd_buf buf = { 0 };
	size_t nest;

	kbd_begin(&buf, kind);
	nest = kbd_nest(&buf, KBD_A_REPLICA);
	kbd_put_text(&buf, KBROKER_A_REPLICA_TOPIC, topic);
	kbd_put_u32(&buf, KBROKER_A_REPLICA_PARTITION, number);
	if (target)
		kbd_put_set(&buf, KBROKER_A_REPLICA_REPLICAS, target);
	kbd_nest_end(&buf, nest);
	run(world, &buf);
	kbd_buf_free(&buf);
}

static void reassign(struct world *world, const struct kbd_set *target)
{
	move(world, KBD_REASSIGN, "logs", 0, target);
	expect_eq(world->result.err, 0);
}

/* What is told of reassignments: how many, and where the last one leads to */
static unsigned int moves(const struct kbd_state *state, struct kbd_set *target)
{
	struct kbd_attr attr, part[KBD_A_END], replica[KBROKER_A_REPLICA_MAX + 1];
	struct kbd_buf buf = { 0 };
	struct kbd_message msg;
	char why[KBD_WHY_SIZE];
	unsigned int count = 0;
	size_t pos = 0;

	kbd_begin(&buf, KBD_ANSWER);
	kbd_state_save_moves(state, &buf);
	expect_eq(kbd_decode(&msg, buf.data, buf.len, why), 0);
	while (kbd_each(msg.body, msg.len, &pos, &attr)) {
		expect_eq(attr.type, KBD_A_PARTITION);
		kbd_open(&attr, part, KBD_A_END);
		kbd_open(&part[KBD_A_REPLICA], replica, KBROKER_A_REPLICA_MAX + 1);
		expect(!strcmp(kbd_text(&replica[KBROKER_A_REPLICA_TOPIC]), "logs"));
		expect(kbd_ids(&part[KBD_A_TARGET], target));
		count++;
	}
	kbd_buf_free(&buf);
	return count;
}

static void test_moves(void)
{
	struct kbd_set target = { .count = 1, .id = { 4 } }, told;
	struct world world;
	struct kbd_partition *part = topic_three(&world);
	struct kbd_set before = part->replicas;

	start(&world, 4, 0, -1);
	expect_eq(moves(world.state, &told), 0);
	reassign(&world, &target);
	expect_eq(moves(world.state, &told), 1);
	expect(kbd_set_equal(&told, &target));
	reassign(&world, &before);
	expect_eq(moves(world.state, &told), 0);
	end(&world);
}

static void expect_refused(const struct world *world, int err, const char *says)
{
	expect_eq(world->result.err, err);
	expect(strstr(world->result.text, says));
}

static void test_refusals(void)
{
	const struct kbd_set nobody = { .count = 2, .id = { 1, 9 } }, moved = { .count = 1, .id = { 4 } };
	struct kbd_buf buf = { 0 };
	struct world world;
	struct kbd_partition *part = topic_three(&world);
	s32 first = part->replicas.id[0];

	make_topic(&buf, KBROKER_REQUEST_KIND_TOPIC_NEW, "more", 1, 4);
	run(&world, &buf);
	kbd_buf_free(&buf);
	expect_refused(&world, ENOLINK, "replication factor 4 is larger than the number of brokers, 3");
	move(&world, KBD_REASSIGN, "logs", 0, &nobody);
	expect_refused(&world, EHOSTUNREACH, "broker 9 does not exist");
	move(&world, KBD_ELECT, "logs", 7, NULL);
	expect_refused(&world, ENOENT, "topic 'logs' has no partition 7");
	move(&world, KBD_ELECT, "none", 0, NULL);
	expect_refused(&world, ENOENT, "topic 'none' does not exist");
	start(&world, 4, 0, -1);
	reassign(&world, &moved);
	move(&world, KBD_ELECT, "logs", 0, NULL);
	expect_refused(&world, EBUSY, "is being reassigned");
	reassign(&world, &part->from);
	move(&world, KBD_ELECT, "logs", 0, NULL);
	expect_eq(world.result.err, 0);
	fence(&world, first);
	move(&world, KBD_ELECT, "logs", 0, NULL);
	expect_refused(&world, EHOSTUNREACH, "is not active or not in sync");
	fence(&world, part->replicas.id[1]);
	fence(&world, part->replicas.id[2]);
	move(&world, KBD_ELECT, "logs", 0, NULL);
	expect_refused(&world, EHOSTUNREACH, "no active broker has a replica with all");
	end(&world);
}

static struct kbd_topic *place(struct world *world, const char *name, u32 partitions, u16 factor)
{
	struct kbd_topic *topic = kbd_topic_find(world->state, name);
	struct kbd_buf buf = { 0 };

	make_topic(&buf, topic ? KBROKER_REQUEST_KIND_TOPIC_SET : KBROKER_REQUEST_KIND_TOPIC_NEW,
		   name, partitions, factor);
	if (topic)
		kbd_put(&buf, KBROKER_A_REQUEST_TOPIC_ID, topic->id, KBD_UUID_SIZE);
	run(world, &buf);
	kbd_buf_free(&buf);
	return world->result.err ? NULL : kbd_topic_find(world->state, name);
}

static void test_place_inactive(void)
{
	unsigned int preferred = 0, i;
	struct kbd_topic *topic;
	struct world world;

	begin(&world);
	for (i = 1; i <= 5; i++)
		start(&world, i, 0, -1);
	for (i = 3; i <= 5; i++)
		fence(&world, i);
	for (i = 0; i < 2; i++) {
		struct kbd_brokers *brokers = i ? &world.other->brokers : &world.state->brokers;

		kbd_broker_find(brokers, 4)->flags = KBD_NODE_IS_REPLACED;
		kbd_broker_find(brokers, 5)->flags = KBD_NODE_IS_LEAVING;
	}
	expect(!place(&world, "five", 1, 5) && world.result.err == ENOLINK);
	expect(place(&world, "four", 1, 4));
	topic = place(&world, "two", 1, 2);
	expect(topic && topic->partition[0].isr.count == 2 && !topic->partition[0].flags);
	expect(place(&world, "logs", 3, 0));
	topic = place(&world, "logs", 6, 0);
	for (i = 0; topic && i < 6; i++) {
		const struct kbd_partition *part = &topic->partition[i];

		expect(part->replicas.count == 3 && kbd_set_has(&part->replicas, 3));
		expect(part->isr.count == 2 && !kbd_set_has(&part->isr, 3) && part->min_isr == 2);
		expect_eq(part->flags, 0);
		preferred += part->replicas.id[0] == 3;
	}
	expect_eq(preferred, 2);
	fence(&world, 1);
	fence(&world, 2);
	expect(!place(&world, "none", 1, 1) && world.result.err == ENOLINK);
	start(&world, 3, 0, -1);
	for (i = 0; topic && i < 6; i++)
		expect_eq(topic->partition[i].leader, KBD_NO_BROKER);
	end(&world);
}

/* ---- deleted topics ---- */

static void delete(struct world *world, const char *name, const u8 *id, bool now)
{
	struct kbd_buf buf = { 0 };

	make_topic(&buf, KBROKER_REQUEST_KIND_TOPIC_DEL, name, 0, 0);
	if (id)
		kbd_put(&buf, KBROKER_A_REQUEST_TOPIC_ID, id, KBD_UUID_SIZE);
	if (now)
		kbd_put_u8(&buf, KBROKER_A_REQUEST_NOW, 1);
	run(world, &buf);
	kbd_buf_free(&buf);
}

/* Bring topic @name back as @as. Return: it, or NULL */
static struct kbd_topic *undelete(struct world *world, const char *name, const u8 *id, const char *as)
{
	struct kbd_buf buf = { 0 };

	make_topic(&buf, KBROKER_REQUEST_KIND_TOPIC_UNDEL, name, 0, 0);
	if (id)
		kbd_put(&buf, KBROKER_A_REQUEST_TOPIC_ID, id, KBD_UUID_SIZE);
	if (as)
		kbd_put_text(&buf, KBROKER_A_REQUEST_AS, as);
	run(world, &buf);
	kbd_buf_free(&buf);
	expect_holds(world->state);
	expect_places(world->state);
	expect_same(world->state, world->other);
	return world->result.err ? NULL : kbd_topic_find(world->state, as ? as : name);
}

/* Broker @id has nothing of the deleted topic. */
static void forget(struct world *world, s32 id, const u8 *topic)
{
	struct kbd_buf buf = { 0 };

	make_forget(&buf, id, kbd_broker_find(&world->state->brokers, id)->epoch, topic);
	run(world, &buf);
	expect_eq(world->result.err, 0);
	kbd_buf_free(&buf);
}

static void test_undelete(void)
{
	struct kbd_state *copy;
	struct kbd_topic *topic;
	struct kbd_set replicas;
	struct kbd_buf buf = { 0 };
	u8 id[KBD_UUID_SIZE];
	struct world world;
	s32 epoch, first;

	topic_three(&world);
	make_topic(&buf, KBROKER_REQUEST_KIND_TOPIC_SET, "logs", 4, 0);
	put_config(&buf, "retention.ms", "5");
	run(&world, &buf);
	kbd_buf_free(&buf);
	topic = kbd_topic_find(world.state, "logs");
	memcpy(id, topic->id, sizeof(id));
	replicas = topic->partition[3].replicas;
	first = replicas.id[0];
	epoch = topic->partition[3].leader_epoch;

	delete(&world, "logs", NULL, false);
	expect(!kbd_topic_find(world.state, "logs"));
	expect_holds(world.state);
	copy = copied(world.state);
	expect_same(copy, world.state);
	kbd_state_free(copy);
	/* another one gets its name, and higher epochs */
	make_topic(&buf, KBROKER_REQUEST_KIND_TOPIC_NEW, "logs", 1, 3);
	run(&world, &buf);
	kbd_buf_free(&buf);
	expect(!undelete(&world, "logs", NULL, NULL));
	expect_refused(&world, EEXIST, "topic 'logs' already exists");
	expect(!undelete(&world, "none", NULL, NULL));
	expect_refused(&world, ENOENT, "no broker has kept the records");
	expect(!undelete(&world, "logs", NULL, "a/b"));
	expect_eq(world.result.err, EROFS);

	topic = undelete(&world, "logs", id, "old");
	if (!expect(topic))
		return;
	expect(!memcmp(topic->id, id, sizeof(id)));
	expect_eq(topic->partitions, 4);
	expect_eq(topic->undeleted, 4);
	expect(!strcmp(kbd_topic_config(topic, "retention.ms"), "5"));
	expect(kbd_set_equal(&topic->partition[3].replicas, &replicas));
	expect_eq(topic->partition[3].isr.count, 3);
	expect_eq(topic->partition[3].leader, first);
	expect(topic->partition[3].leader_epoch > epoch);
	expect(is_touched(world.state, id, 3) && world.state->touched.topics);
	/* a repeated request has succeeded already; without the id, it is another one */
	expect_eq(undelete(&world, "logs", id, "old") == topic, 1);
	expect(!undelete(&world, "logs", NULL, "older"));
	expect_eq(world.state->deletions, 0);
	end(&world);
}

/* Nobody counts who has no records, and nobody leads without them while another broker has them. */
static void test_undelete_holders(void)
{
	struct world world;
	struct kbd_partition *part = topic_three(&world);
	s32 a = part->replicas.id[0], b = part->replicas.id[1], c = part->replicas.id[2];
	struct kbd_topic *topic = kbd_topic_find(world.state, "logs");
	u8 id[KBD_UUID_SIZE];

	memcpy(id, topic->id, sizeof(id));
	/* one was not in sync, one has removed its records, and the third is away */
	fence(&world, a);
	start(&world, a, 0, -1);
	expect(!kbd_set_has(&part->isr, a));
	delete(&world, "logs", NULL, false);
	forget(&world, b, id);
	fence(&world, c);
	topic = undelete(&world, "logs", NULL, NULL);
	if (!expect(topic))
		return;
	part = &topic->partition[0];
	expect_eq(part->leader, KBD_NO_BROKER);
	expect_eq(part->replicas.count, 3);
	expect_eq(part->isr.count, 0);
	start(&world, c, 0, kbd_broker_find(&world.state->brokers, c)->epoch);
	expect_eq(part->leader, c);
	/* a new disk has nothing of it, nor has a broker that has left the cluster */
	delete(&world, "logs", NULL, false);
	fence(&world, c);
	start(&world, c, 1, -1);
	forget(&world, a, id);
	expect_eq(world.state->deletions, 1);
	forget(&world, b, id);
	expect_eq(world.state->deletions, 0);
	expect(!undelete(&world, "logs", id, NULL));
	expect_refused(&world, ENOENT, "no broker has kept the records");
	end(&world);
}

/* A replica that was being added and is not in sync does not come back with its topic. */
static void test_undelete_moving(void)
{
	const struct kbd_set target = { 4, { 1, 2, 3, 4 } };
	struct world world;
	struct kbd_partition *part = topic_three(&world);
	struct kbd_state *copy;

	start(&world, 4, 0, -1);
	reassign(&world, &target);
	expect_eq(kbd_partition_added(part, 4), part->leader_epoch);
	expect_eq(kbd_partition_added(part, 1), -1);
	copy = copied(world.state);
	expect_eq(kbd_partition_added(&kbd_topic_find(copy, "logs")->partition[0], 4), part->leader_epoch);
	kbd_state_free(copy);
	delete(&world, "logs", NULL, false);
	if (!expect(undelete(&world, "logs", NULL, NULL)))
		return;
	part = &kbd_topic_find(world.state, "logs")->partition[0];
	expect_eq(part->replicas.count, 3);
	expect(!kbd_set_has(&part->replicas, 4));
	expect_eq(part->isr.count, 3);
	end(&world);
}

static void test_purge(void)
{
	struct kbd_buf buf = { 0 };
	struct world world;
	u8 id[KBD_UUID_SIZE];
	unsigned int i;
	char name[8];

	topic_three(&world);
	memcpy(id, kbd_topic_find(world.state, "logs")->id, sizeof(id));
	delete(&world, "logs", NULL, true);
	expect_eq(world.result.err, 0);
	expect(world.state->deleted[0].purge);
	expect(!undelete(&world, "logs", NULL, NULL));
	/* remembered until all brokers have removed it */
	for (i = 1; i <= 3; i++) {
		expect_eq(world.state->deletions, 1);
		forget(&world, i, id);
	}
	expect_eq(world.state->deletions, 0);
	delete(&world, "logs", NULL, true);
	expect_eq(world.result.err, ENOENT);
	/* the oldest ones are forgotten */
	for (i = 0; i < 7; i++) {
		snprintf(name, sizeof(name), "t%u", i);
		make_topic(&buf, KBROKER_REQUEST_KIND_TOPIC_NEW, name, KBD_DELETED_PARTITIONS_MAX / 5, 1);
		run(&world, &buf);
		delete(&world, name, NULL, false);
		expect_eq(world.result.err, 0);
	}
	expect_eq(world.state->deletions, 5);
	expect_eq(world.state->deleted_partitions, KBD_DELETED_PARTITIONS_MAX);
	expect(!strcmp(world.state->deleted[0].topic->name, "t2"));
	delete(&world, "t4", NULL, true);
	expect_eq(world.result.err, 0);
	expect(world.state->deleted[2].purge && !world.state->deleted[3].purge);
	kbd_buf_free(&buf);
	end(&world);
}

/* A "create" whose answer was lost is repeated although the topic was deleted meanwhile. */
static void test_created_again(void)
{
	struct kbd_buf buf = { 0 };
	struct world world;

	topic_three(&world);
	make_topic(&buf, KBROKER_REQUEST_KIND_TOPIC_NEW, "short", 1, 3);
	run(&world, &buf);
	delete(&world, "short", NULL, false);
	run(&world, &buf);
	expect_eq(world.result.err, 0);
	expect(!kbd_topic_find(world.state, "short"));
	kbd_state_free(copied(world.state));
	kbd_buf_free(&buf);
	end(&world);
}

/* Deleted topics take no room from others, nor in a snapshot. */
static void test_full(void)
{
	struct kbd_buf buf = { 0 };
	struct world world;
	unsigned int i;
	char name[8];

	topic_three(&world);
	delete(&world, "logs", NULL, false);
	for (i = 0; i < KBD_PARTITIONS_MAX / KBROKER_TOPIC_PARTITIONS_MAX; i++) {
		snprintf(name, sizeof(name), "t%u", i);
		make_topic(&buf, KBROKER_REQUEST_KIND_TOPIC_NEW, name, KBROKER_TOPIC_PARTITIONS_MAX, 1);
		run(&world, &buf);
		expect_eq(world.result.err, 0);
	}
	expect_eq(world.state->partitions, KBD_PARTITIONS_MAX);
	expect_eq(world.state->deletions, 1);
	kbd_state_free(copied(world.state));
	kbd_buf_free(&buf);
	end(&world);
}

/* Level 0 keeps nothing of a deleted topic, and refuses to bring it back as the first release does. */
/* Run a command that has no attributes. Return: its errno */
static int bare(struct world *world, enum kbd_kind kind)
{
	struct kbd_buf buf = { 0 };

	kbd_begin(&buf, kind);
	run(world, &buf);
	kbd_buf_free(&buf);
	return world->result.err;
}

/* Three brokers, of which the copy says that they are in sync for topic "logs" */
static void begin_recovery(struct world *world)
{
	struct kbd_buf buf = { 0 };
	s32 id;

	topic_three(world);
	expect_eq(bare(world, KBD_RECOVER), EBUSY);
	for (id = 1; id <= 3; id++) {
		make_session(&buf, id, kbd_broker_find(&world->state->brokers, id)->epoch, true);
		run(world, &buf);
	}
	kbd_buf_free(&buf);
	expect_eq(bare(world, KBD_RECOVER), 0);
}

/* Broker @id reports a log of topic "logs", which has three replicas, and @uuid as the first byte of its id. */
static void found(struct world *world, s32 id, u8 uuid, bool deleted, s32 epoch, s32 offset, bool last)
{
	const u8 topic[KBD_UUID_SIZE] = { uuid };
	const s32 log[] = { 0, epoch, offset < 0 ? -1 : 0, offset };
	struct kbd_buf buf = { 0 };
	struct kbd_state *copy;
	size_t nest, inner;

	kbd_begin(&buf, KBD_FOUND);
	put_peer(&buf, id, kbd_broker_find(&world->state->brokers, id)->epoch, -1);
	nest = kbd_nest(&buf, KBD_A_TOPIC);
	kbd_put_text(&buf, KBROKER_A_TOPIC_NAME, "logs");
	kbd_put(&buf, KBROKER_A_TOPIC_ID, topic, sizeof(topic));
	kbd_put_u32(&buf, KBROKER_A_TOPIC_PARTITIONS, 1);
	kbd_put_u16(&buf, KBROKER_A_TOPIC_REPLICATION_FACTOR, 3);
	kbd_put_ids(&buf, KBROKER_A_TOPIC_LOGS, log, 4);
	if (deleted)
		kbd_put(&buf, KBROKER_A_TOPIC_DELETED, "", 0);
	inner = kbd_nest(&buf, KBROKER_A_TOPIC_CONFIG);
	kbd_put_text(&buf, KBROKER_A_CONFIG_NAME, "min.insync.replicas");
	kbd_put_text(&buf, KBROKER_A_CONFIG_VALUE, "2");
	kbd_nest_end(&buf, inner);
	kbd_nest_end(&buf, nest);
	kbd_put_u8(&buf, KBD_A_LAST, last);
	run(world, &buf);
	kbd_buf_free(&buf);
	expect_eq(world->result.err, 0);
	expect_holds(world->state);
	expect_places(world->state);
	expect_same(world->state, world->other);
	copy = copied(world->state);
	kbd_state_free(world->other);
	world->other = copy;
}

static void unfence(struct world *world, s32 id)
{
	struct kbd_buf buf = { 0 };

	make_session(&buf, id, kbd_broker_find(&world->state->brokers, id)->epoch, false);
	run(world, &buf);
	kbd_buf_free(&buf);
}

static void test_recover(void)
{
	struct kbd_topic *topic;
	struct world world;

	begin_recovery(&world);
	found(&world, 1, 7, false, 40, 900, true);
	found(&world, 3, 7, false, 50, 100, true);
	/* What a broker said before a restart does not count, and its epoch is no longer refused. */
	start(&world, 3, 0, 500);
	expect_eq(world.result.err, 0);
	found(&world, 2, 7, false, 41, 20, true);
	expect_eq(bare(&world, KBD_RECOVER), EALREADY);
	expect_refused(&world, EALREADY, "waits for broker 3");
	found(&world, 3, 7, false, 41, 30, true);
	expect(!world.state->recovering);
	expect(kbd_broker_find(&world.state->brokers, 1)->epoch > 500);
	topic = kbd_topic_find(world.state, "logs");
	if (!expect(topic))
		return;
	unfence(&world, 1);
	unfence(&world, 2);
	expect_eq(topic->partition[0].leader, KBD_NO_BROKER);
	unfence(&world, 3);
	expect_eq(topic->partition[0].leader, 3);
	expect_eq(topic->partition[0].isr.count, 1);
	expect_eq(topic->partition[0].replicas.count, 3);
	expect(topic->partition[0].leader_epoch > 41);
	end(&world);
}

/* The adoption passes through a snapshot, and the broker's log counts although its end is not known. */
static void test_adopt(void)
{
	struct kbd_buf buf = { 0 };
	struct kbd_topic *topic;
	struct world world;
	size_t nest, inner;

	topic_three(&world);
	expect_eq(bare(&world, KBD_ADOPT), EINVAL);
	expect(kbd_topic_find(world.state, "logs"));
	end(&world);

	begin(&world);
	kbd_begin(&buf, KBD_ADOPT);
	kbd_put_u32(&buf, KBD_A_EPOCH_FLOOR, 5000);
	nest = kbd_nest(&buf, KBD_A_TOPIC);
	inner = kbd_nest(&buf, KBROKER_A_TOPIC_CONFIG);
	kbd_put_text(&buf, KBROKER_A_CONFIG_NAME, "retention.ms");
	kbd_put_text(&buf, KBROKER_A_CONFIG_VALUE, "-1");
	kbd_nest_end(&buf, inner);
	kbd_nest_end(&buf, nest);
	run(&world, &buf);
	kbd_buf_free(&buf);
	start(&world, 1, 0, -1);
	found(&world, 1, 6, true, -1, -1, false);
	found(&world, 1, 7, false, -1, -1, true);
	unfence(&world, 1);
	topic = kbd_topic_find(world.state, "logs");
	expect(topic && topic->partition[0].leader == 1 && topic->partition[0].leader_epoch > 5000);
	expect(topic && kbd_topic_config(topic, "retention.ms"));
	expect_eq(world.state->deletions, 1);
	expect(kbd_broker_find(&world.state->brokers, 1)->epoch > 1000);
	end(&world);
}

/* One whole log of three may lack what the other two had acknowledged. */
static void test_recover_missing(void)
{
	const u8 earlier[KBD_UUID_SIZE] = { 6 };
	struct kbd_topic *topic;
	struct world world;
	s32 id;

	begin_recovery(&world);
	found(&world, 1, 7, false, -1, -1, true);
	found(&world, 2, 7, false, 3, 10, false);
	found(&world, 2, 7, false, 3, 10, false);
	/* an earlier topic of that name, whose deletion broker 3 has missed */
	found(&world, 2, 6, true, 1, 9, true);
	found(&world, 3, 6, false, 1, 5, true);
	for (id = 1; id <= 3; id++)
		unfence(&world, id);
	topic = kbd_topic_find(world.state, "logs");
	if (!expect(topic))
		return;
	expect_eq(topic->id[0], 7);
	expect_eq(topic->partition[0].leader, KBD_NO_BROKER);
	expect_eq(topic->partition[0].replicas.id[0], 2);
	topic = undelete(&world, "logs", earlier, "old");
	if (!expect(topic))
		return;
	expect_eq(topic->partition[0].leader, 2);
	expect_eq(topic->partition[0].isr.count, 1);
	expect_eq(topic->partition[0].replicas.count, 3);
	end(&world);
}

static void test_undelete_level(void)
{
	struct kbd_buf buf = { 0 };
	struct world world;

	begin_at(&world, 0);
	start(&world, 1, 0, -1);
	make_topic(&buf, KBROKER_REQUEST_KIND_TOPIC_NEW, "logs", 1, 1);
	run(&world, &buf);
	delete(&world, "logs", NULL, false);
	expect_eq(world.result.err, 0);
	expect_eq(world.state->deletions, 0);
	make_topic(&buf, KBROKER_REQUEST_KIND_TOPIC_UNDEL, "logs", 0, 0);
	run(&world, &buf);
	expect_refused(&world, EINVAL, "only a broker may send this request");
	kbd_buf_free(&buf);
	end(&world);
}

/* A message that was damaged is refused, or means something; it never harms. */
static void test_damage(void)
{
	struct kbd_state *copy, *loaded;
	struct kbd_result result;
	struct kbd_buf buf = { 0 };
	char why[KBD_WHY_SIZE];
	struct kbd_message msg;
	struct world world;
	unsigned int i, j;
	u8 *bytes;

	topic_three(&world);
	delete(&world, "logs", NULL, false);
	make_topic(&buf, KBROKER_REQUEST_KIND_TOPIC_NEW, "logs", 2, 3);
	run(&world, &buf);
	for (i = 0; i < 4000; i++) {
		size_t len;

		if (i % 8)
			random_command(&world, &buf);
		else
			kbd_state_save(world.state, &buf);
		for (j = tap_random_below(4); j; j--)
			buf.data[tap_random_below(buf.len)] ^= 1 << tap_random_below(8);
		len = tap_random_below(4) ? buf.len : tap_random_below(buf.len + 1);
		/* of its own size, so that the sanitizer sees what is read behind it */
		bytes = malloc(len + !len);
		memcpy(bytes, buf.data, len);
		*why = '\0';
		if (kbd_decode(&msg, bytes, len, why)) {
			expect(*why);
		} else if (msg.kind < KBD_HEARTBEAT || msg.kind >= KBD_UPGRADE) {
			copy = copied(world.state);
			kbd_apply(copy, world.index, &msg, &result);
			expect_holds(copy);
			kbd_state_free(copy);
		} else {
			loaded = kbd_state_load(bytes, len, why);
			if (loaded)
				expect_holds(loaded);
			kbd_state_free(loaded);
		}
		free(bytes);
	}
	kbd_buf_free(&buf);
	end(&world);
}

/* Delete topic "logs" and create it again. Return: its partition */
static struct kbd_partition *again(struct world *world)
{
	struct kbd_buf buf = { 0 };

	make_topic(&buf, KBROKER_REQUEST_KIND_TOPIC_DEL, "logs", 0, 0);
	run(world, &buf);
	expect_eq(world->result.err, 0);
	make_topic(&buf, KBROKER_REQUEST_KIND_TOPIC_NEW, "logs", 1, 3);
	run(world, &buf);
	expect_eq(world->result.err, 0);
	kbd_buf_free(&buf);
	return &kbd_topic_find(world->state, "logs")->partition[0];
}

/* A topic that is created again has no leader epoch that its predecessor had. */
static void test_floor(void)
{
	struct kbd_buf buf = { 0 };
	struct kbd_partition *part;
	struct kbd_state *copy;
	struct world world;
	s32 epoch, id;
	int i;

	part = topic_three(&world);
	for (i = 0; i < 5; i++) {
		fence(&world, part->leader);
		for (id = 1; id <= 3; id++)
			start(&world, id, 0, -1);
		epoch = part->leader_epoch;
		expect(epoch > 0);
		part = again(&world);
		expect_eq(part->leader_epoch, epoch + 1);
		copy = copied(world.state);
		expect_eq(copy->epoch_floor, epoch + 1);
		kbd_state_free(copy);
	}
	make_topic(&buf, KBROKER_REQUEST_KIND_TOPIC_SET, "logs", 3, 0);
	run(&world, &buf);
	part = kbd_topic_find(world.state, "logs")->partition;
	expect_eq(part[2].leader_epoch, world.state->epoch_floor);
	kbd_buf_free(&buf);
	end(&world);
}

static void raise(struct world *world, u32 level)
{
	struct kbd_buf buf = { 0 };

	kbd_begin(&buf, KBD_UPGRADE);
	kbd_put_u32(&buf, KBD_A_LEVEL, level);
	run(world, &buf);
	kbd_buf_free(&buf);
}

/* The level rises, never goes down, and is in the snapshots. */
static void test_level(void)
{
	struct kbd_state *copy;
	struct kbd_buf buf = { 0 };
	struct kbd_message msg;
	char why[KBD_WHY_SIZE];
	struct world world;

	begin_at(&world, 0);
	expect_eq(world.state->epoch_floor, 0);
	raise(&world, 1);
	expect_eq(world.state->level, 1);
	expect_eq(world.result.epoch, 1);
	/* above the leader epochs of all topics that were deleted before */
	expect_eq(world.state->epoch_floor, 2 * world.index);
	raise(&world, 0);
	expect_eq(world.state->level, 1);
	expect_eq(world.result.epoch, 1);
	copy = copied(world.state);
	expect_eq(copy->level, 1);
	expect_eq(copy->epoch_floor, world.state->epoch_floor);
	kbd_state_free(copy);
	end(&world);
	/* a newer version has raised it further */
	kbd_begin(&buf, KBD_UPGRADE);
	kbd_put_u32(&buf, KBD_A_LEVEL, KBD_LEVEL + 1);
	expect_eq(kbd_decode(&msg, buf.data, buf.len, why), -EPROTO);
	expect(strstr(why, "newer version"));
	kbd_buf_free(&buf);
}

/* The log of committed offsets is compacted from level 2 on, unless somebody has decided about that. */
static void test_offsets(void)
{
	static const char name[] = "__consumer_offsets";
	struct kbd_buf buf = { 0 };
	struct world world;
	u32 round;

	for (round = 0; round < 3; round++) {
		begin_at(&world, round == 2 ? 2 : 1);
		start(&world, 1, 0, -1);
		make_topic(&buf, KBROKER_REQUEST_KIND_TOPIC_NEW, name, 2, 1);
		if (round == 1)
			put_config(&buf, "cleanup.policy", "delete");
		run(&world, &buf);
		expect_eq(world.result.err, 0);
		if (round < 2)
			expect(!kbd_topic_config(kbd_topic_find(world.state, name), "cleanup.policy") ==
			       !round);
		raise(&world, 2);
		expect_eq(strcmp(kbd_topic_config(kbd_topic_find(world.state, name), "cleanup.policy"),
				 round == 1 ? "delete" : "compact"), 0);
		kbd_buf_free(&buf);
		end(&world);
	}
}

static void set_default(struct world *world, const char *name, const char *value)
{
	struct kbd_buf buf = { 0 };
	size_t nest;

	kbd_begin(&buf, KBD_REQUEST);
	kbd_put_u8(&buf, KBROKER_A_REQUEST_KIND, KBROKER_REQUEST_KIND_BROKER_SET);
	nest = kbd_nest(&buf, KBROKER_A_REQUEST_CONFIG);
	kbd_put_text(&buf, KBROKER_A_CONFIG_NAME, name);
	if (value)
		kbd_put_text(&buf, KBROKER_A_CONFIG_VALUE, value);
	kbd_nest_end(&buf, nest);
	run(world, &buf);
	kbd_buf_free(&buf);
}

/* Configs of all brokers are a part of the state from level 1 on. */
static void test_defaults(void)
{
	struct kbd_state *copy;
	struct world world;

	begin_at(&world, 0);
	set_default(&world, "log.retention.ms", "1000");
	expect_eq(world.result.err, EOPNOTSUPP);
	expect_eq(world.state->defaults.configs, 0);
	raise(&world, 1);
	set_default(&world, "log.retention.ms", "1000");
	expect_eq(world.result.err, 0);
	set_default(&world, "num.partitions", "2");
	set_default(&world, "num.partitions", NULL);
	set_default(&world, "log.roll.ms", NULL);
	copy = copied(world.state);
	expect_eq(copy->defaults.configs, 1);
	expect(!strcmp(kbd_topic_config(&copy->defaults, "log.retention.ms"), "1000"));
	kbd_state_free(copy);
	end(&world);
}

static void put_entry(struct kbd_buf *buf, const char *name, const char *value)
{
	size_t nest = kbd_nest(buf, KBROKER_A_REQUEST_ENTRY);

	kbd_put_text(buf, KBROKER_A_ENTRY_NAME, name);
	if (value)
		kbd_put_text(buf, KBROKER_A_ENTRY_VALUE, value);
	kbd_nest_end(buf, nest);
}

/* @base: the changes up to there are known to who asks */
static void begin_entries(struct kbd_buf *buf, u64 base)
{
	kbd_begin(buf, KBD_REQUEST);
	kbd_put_u8(buf, KBROKER_A_REQUEST_KIND, KBROKER_REQUEST_KIND_ENTRIES);
	kbd_put_u64(buf, KBROKER_A_REQUEST_ENTRIES, base);
}

static bool has_entry(const struct kbd_entries *entries, const char *name, const char *value)
{
	const struct kbd_entry *entry = kbd_entries_find(entries, name);

	return value ? entry && !strcmp(entry->value, value) : !entry;
}

/* Entries that only the kernels understand are a part of the state from level 3 on. */
static void test_entries(void)
{
	struct kbd_buf buf = { 0 };
	const struct kbd_entries *entries;
	struct kbd_state *copy;
	struct world world;
	unsigned int i;
	char name[16];

	begin_at(&world, 2);
	entries = &world.state->entries;
	begin_entries(&buf, entries->index);
	put_entry(&buf, "user b", "1");
	run(&world, &buf);
	expect_eq(world.result.err, EOPNOTSUPP);
	expect_eq(entries->index, 0);
	raise(&world, 3);
	expect_eq(entries->index, world.index);
	begin_entries(&buf, entries->index);
	put_entry(&buf, "user b", "1");
	put_entry(&buf, "user a", "2");
	put_entry(&buf, "user c", "3");
	run(&world, &buf);
	expect_eq(world.result.err, 0);
	begin_entries(&buf, entries->index);
	put_entry(&buf, "user b", NULL);
	put_entry(&buf, "user d", NULL);
	put_entry(&buf, "user a", "4");
	run(&world, &buf);
	expect_eq(entries->index, world.index);
	copy = copied(world.state);
	expect_eq(copy->entries.count, 2);
	expect_eq(copy->entries.index, world.index);
	expect(has_entry(&copy->entries, "user a", "4"));
	expect(has_entry(&copy->entries, "user b", NULL));
	expect(has_entry(&copy->entries, "user c", "3"));
	expect(kbd_entries_find(&copy->entries, "user a")->created < world.index);
	kbd_state_free(copy);
	/* too many: none of the request */
	for (i = 0; entries->count < KBD_ENTRIES_MAX - 1; i++) {
		snprintf(name, sizeof(name), "x %u", i);
		kbd_entries_set(&world.state->entries, name, "", 1);
		kbd_entries_set(&world.other->entries, name, "", 1);
	}
	begin_entries(&buf, entries->index);
	put_entry(&buf, "y 1", "");
	put_entry(&buf, "y 2", "");
	run(&world, &buf);
	expect_eq(world.result.err, E2BIG);
	expect_eq(entries->count, KBD_ENTRIES_MAX - 1);
	kbd_buf_free(&buf);
	end(&world);
}

/* A request that comes again, because its answer was lost, undoes nothing that was done since. */
static void test_entries_again(void)
{
	struct kbd_buf first = { 0 }, removal = { 0 }, buf = { 0 };
	const struct kbd_entries *entries;
	struct world world;
	unsigned int i;
	u64 base;

	begin(&world);
	entries = &world.state->entries;
	base = entries->index;
	begin_entries(&first, base);
	put_entry(&first, "user a", "1");
	run(&world, &first);
	run(&world, &first);
	expect_eq(world.result.err, 0);
	begin_entries(&buf, entries->index);
	put_entry(&buf, "user a", "2");
	run(&world, &buf);
	expect_eq(world.result.err, 0);
	run(&world, &first);
	expect_eq(world.result.err, ESTALE);
	begin_entries(&removal, entries->index);
	put_entry(&removal, "user a", NULL);
	run(&world, &removal);
	run(&world, &first);
	expect_eq(world.result.err, ESTALE);
	expect(has_entry(entries, "user a", NULL));
	/* somebody who does not know of that removal creates another user */
	begin_entries(&buf, base);
	put_entry(&buf, "user b", "1");
	run(&world, &buf);
	expect_eq(world.result.err, 0);
	begin_entries(&buf, entries->index);
	put_entry(&buf, "user a", "3");
	run(&world, &buf);
	run(&world, &removal);
	expect_eq(world.result.err, ESTALE);
	expect(has_entry(entries, "user a", "3"));
	/* after many removals it may have been one of them */
	for (i = 0; i <= KBD_GONE_MAX; i++) {
		begin_entries(&buf, entries->index);
		put_entry(&buf, "user b", NULL);
		run(&world, &buf);
		begin_entries(&buf, entries->index);
		put_entry(&buf, "user b", "1");
		run(&world, &buf);
		expect_eq(world.result.err, 0);
	}
	begin_entries(&buf, base);
	put_entry(&buf, "user c", "1");
	run(&world, &buf);
	expect_eq(world.result.err, ESTALE);
	kbd_buf_free(&first);
	kbd_buf_free(&removal);
	kbd_buf_free(&buf);
	end(&world);
}

static void test_unknown(void)
{
	struct kbd_message msg;
	struct kbd_buf buf = { 0 };
	char why[KBD_WHY_SIZE], wanted[40];

	kbd_begin(&buf, KBD_REMOVE);
	kbd_put_u8(&buf, KBD_A_END, 1);
	expect_eq(kbd_decode(&msg, buf.data, buf.len, why), -EPROTO);
	snprintf(wanted, sizeof(wanted), "unknown attribute %d,", KBD_A_END);
	expect(strstr(why, wanted));
	kbd_begin(&buf, KBD_REMOVE);
	buf.data[0] = KBD_VERSION + 1;
	expect_eq(kbd_decode(&msg, buf.data, buf.len, why), -EPROTO);
	expect(strstr(why, "unknown message version 2"));
	kbd_buf_free(&buf);
}

const struct tap_case state_cases[] = {
	{ "state: registrations", test_register },
	{ "state: a majority in sync where nothing is said", test_min_isr },
	{ "state: in-sync sets of several partitions change at once", test_isrs },
	{ "state: an unclean stop matters to topics that are not synced", test_async },
	{ "state: another directory holds nothing", test_directory },
	{ "state: reassignments are told of until they end", test_moves },
	{ "state: a refusal says what is missing", test_refusals },
	{ "state: inactive brokers get new replicas, but do not lead them", test_place_inactive },
	{ "state: random commands on two machines", test_life },
	{ "state: level 0 is what the first release did", test_released },
	{ "state: leader epochs of a name never repeat", test_floor },
	{ "state: a level rises and never goes down", test_level },
	{ "state: committed offsets are compacted from level 2 on", test_offsets },
	{ "state: entries for the kernels from level 3 on", test_entries },
	{ "state: a repeated change of entries undoes no later one", test_entries_again },
	{ "state: configs of all brokers", test_defaults },
	{ "state: after a recovery the log that goes furthest leads", test_recover },
	{ "state: after a recovery no log leads that may lack records", test_recover_missing },
	{ "state: a new cluster adopts the topics of a broker", test_adopt },
	{ "state: a deleted topic comes back", test_undelete },
	{ "state: only who has the records of a deleted topic leads it", test_undelete_holders },
	{ "state: a replica that was being added does not come back with its topic", test_undelete_moving },
	{ "state: deleted topics are forgotten", test_purge },
	{ "state: a topic is not created again after its deletion", test_created_again },
	{ "state: deleted topics take no room from others", test_full },
	{ "state: level 0 forgets deleted topics at once", test_undelete_level },
	{ "state: damaged messages and snapshots", test_damage },
	{ "state: what is not known is refused by name", test_unknown },
	{ NULL, NULL }
};
