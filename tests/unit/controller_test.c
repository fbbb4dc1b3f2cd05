// SPDX-License-Identifier: GPL-2.0-only
/* The controllers of three daemons, with a log and a clock that the test provides. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "kbrokerd/controller/controller.h"
#include "kbrokerd/state/state.h"
#include "tap.h"

#define DAEMONS		3
#define ENTRIES_MAX	4096
#define CALLS		8400

struct entry {
	struct kbd_buf bytes;
	u64 token;
	int by;
};

/* The Raft group, and what was answered to whom */
static struct group {
	struct kbd_controller *ctl[DAEMONS];
	unsigned int entries;
	unsigned int applied[DAEMONS];
	struct entry entry[ENTRIES_MAX];
	int leader;
	int refuse;
	u64 now;
	u64 call;
	unsigned int answers[CALLS];
	int err;
	s64 epoch;
	s32 full;
	unsigned int brokers;
	unsigned int lost;
	unsigned int last;
	char text[KBD_WHY_SIZE];
} group;

static int fake_propose(void *arg, const void *bytes, size_t len, u64 token)
{
	struct entry *entry = &group.entry[group.entries];
	int by = (struct kbd_controller **)arg - group.ctl;

	if (group.refuse)
		return -group.refuse;
	if (by != group.leader || group.entries == ENTRIES_MAX)
		return -EAGAIN;
	kbd_copy(&entry->bytes, bytes, len);
	entry->token = token;
	entry->by = by;
	group.entries++;
	return 0;
}

static void fake_reply(void *arg, u64 call, const void *bytes, size_t len)
{
	struct kbd_message msg;
	char why[KBD_WHY_SIZE];
	struct kbd_attr attr, part[KBD_A_END];
	size_t pos = 0;

	(void)arg;
	expect_eq(kbd_decode(&msg, bytes, len, why), 0);
	expect_eq(msg.kind, KBD_ANSWER);
	group.answers[call]++;
	group.err = kbd_u32(&msg.attr[KBD_A_ERROR]);
	group.epoch = kbd_u64(&msg.attr[KBD_A_EPOCH]);
	snprintf(group.text, sizeof(group.text), "%s", kbd_text(&msg.attr[KBD_A_MESSAGE]));
	group.brokers = 0;
	group.lost = 0;
	group.last = 0;
	while (kbd_each(msg.body, msg.len, &pos, &attr)) {
		group.brokers += attr.type == KBD_A_BROKER;
		if (attr.type != KBD_A_PARTITION)
			continue;
		kbd_open(&attr, part, KBD_A_END);
		group.lost += !!part[KBD_A_LOST].data;
		group.last += kbd_u8(&part[KBD_A_LAST]);
	}
	expect(!group.err == !msg.attr[KBD_A_MESSAGE].data);
}

static void fake_applied(void *arg, u64 index, const struct kbd_touched *touched)
{
	(void)arg;
	(void)index;
	(void)touched;
}

static void fake_random(void *arg, void *buf, size_t len)
{
	u8 *at = buf;

	(void)arg;
	while (len--)
		*at++ = tap_random();
}

static void fake_log(void *arg, const char *text)
{
	(void)arg;
	expect(*text);
}

static const struct kbd_controller_ops fake_ops = {
	.propose = fake_propose,
	.reply = fake_reply,
	.applied = fake_applied,
	.random = fake_random,
	.log = fake_log,
};

static void commit(void)
{
	int i;

	for (i = 0; i < DAEMONS; i++)
		while (group.applied[i] < group.entries) {
			struct entry *entry = &group.entry[group.applied[i]++];

			expect_eq(kbd_controller_apply(group.ctl[i], group.applied[i],
						       entry->bytes.data, entry->bytes.len,
						       entry->by == i ? entry->token : 0,
						       group.now), 0);
		}
}

/* A request to the leader; its answer, if it came, is in group. */
static u64 ask(const struct kbd_buf *buf)
{
	u64 call = ++group.call;

	kbd_controller_rpc(group.ctl[group.leader], call, buf->data, buf->len, group.now);
	return call;
}

static void ask_done(struct kbd_buf *buf)
{
	u64 call = ask(buf);

	commit();
	expect_eq(group.answers[call], 1);
	kbd_buf_free(buf);
}

static void lead(int leader)
{
	int i;

	group.leader = leader;
	for (i = 0; i < DAEMONS; i++)
		kbd_controller_lead(group.ctl[i], i == leader, group.now);
}

static const u8 cluster_id[KBD_UUID_SIZE] = { 0xc1 };
static u32 first_level = KBD_LEVEL;

static void begin(void)
{
	static const struct kbd_controller_options options = {
		.session_ms = 500, .balance_ms = 10000, .balance_delay_ms = 2000, .log_wait_ms = 3000,
	};
	struct kbd_buf buf = { 0 };
	size_t nest;
	int i;

	memset(&group, 0, sizeof(group));
	group.now = 1000000;
	for (i = 0; i < DAEMONS; i++)
		group.ctl[i] = kbd_controller_new(&fake_ops, &group.ctl[i], &options);
	lead(0);
	kbd_begin(&buf, KBD_INIT);
	kbd_put_u32(&buf, KBD_A_LEVEL, first_level);
	nest = kbd_nest(&buf, KBD_A_CLUSTER);
	kbd_put(&buf, KBROKER_A_CLUSTER_CLUSTER_ID, cluster_id, sizeof(cluster_id));
	kbd_nest_end(&buf, nest);
	ask_done(&buf);
	expect_eq(group.err, 0);
}

static void end(void)
{
	struct kbd_buf buf[DAEMONS] = { 0 };
	unsigned int i;

	commit();
	for (i = 0; i < DAEMONS; i++) {
		void *data;
		size_t len;

		/* daemons agree, and so does one that starts from a snapshot */
		kbd_state_save(kbd_controller_state(group.ctl[i]), &buf[i]);
		expect_bytes(buf[i].data, buf[i].len, buf[0].data, buf[0].len);
		kbd_controller_snapshot(group.ctl[i], &data, &len);
		expect_eq(kbd_controller_restore(group.ctl[i], data, len), 0);
		free(data);
		kbd_controller_snapshot(group.ctl[i], &data, &len);
		expect_bytes(data, len, buf[0].data, buf[0].len);
		expect_eq(kbd_controller_restore(group.ctl[i], data, len - 1), -EBADMSG);
		free(data);
	}
	for (i = 0; i < DAEMONS; i++) {
		kbd_buf_free(&buf[i]);
		kbd_controller_free(group.ctl[i]);
	}
	for (i = 0; i < group.entries; i++)
		kbd_buf_free(&group.entry[i].bytes);
}

/* @life: another one after each crash */
static int try_register_copy(s32 id, u8 life, bool outdated)
{
	u8 uuid[KBD_UUID_SIZE] = { id }, incarnation[KBD_UUID_SIZE] = { id, life };
	struct kbd_buf buf = { 0 };
	size_t nest, inner;

	kbd_begin(&buf, KBD_REGISTER);
	nest = kbd_nest(&buf, KBD_A_BROKER);
	inner = kbd_nest(&buf, KBD_A_CLUSTER);
	kbd_put(&buf, KBROKER_A_CLUSTER_CLUSTER_ID, cluster_id, sizeof(cluster_id));
	kbd_put(&buf, KBROKER_A_CLUSTER_DIRECTORY_ID, uuid, sizeof(uuid));
	kbd_put(&buf, KBROKER_A_CLUSTER_INCARNATION, incarnation, sizeof(incarnation));
	kbd_nest_end(&buf, inner);
	inner = kbd_nest(&buf, KBD_A_PEER);
	kbd_put_u32(&buf, KBROKER_A_PEER_ID, id);
	kbd_nest_end(&buf, inner);
	kbd_nest_end(&buf, nest);
	if (outdated)
		kbd_put_u8(&buf, KBD_A_OUTDATED, 1);
	ask_done(&buf);
	return group.err;
}

static int try_register(s32 id, u8 life)
{
	return try_register_copy(id, life, false);
}

static s64 ask_register_as(s32 id, u8 life)
{
	int err = try_register(id, life);

	expect_eq(err, 0);
	return group.epoch;
}

static s64 ask_register(s32 id)
{
	return ask_register_as(id, 0);
}

static void beat_as(s32 id, s64 epoch, u64 index)
{
	struct kbd_buf buf = { 0 };
	size_t nest;

	kbd_begin(&buf, KBD_HEARTBEAT);
	nest = kbd_nest(&buf, KBD_A_PEER);
	kbd_put_u32(&buf, KBROKER_A_PEER_ID, id);
	kbd_put_u64(&buf, KBROKER_A_PEER_EPOCH, epoch);
	kbd_nest_end(&buf, nest);
	kbd_put_u64(&buf, KBD_A_INDEX, index);
	if (id == group.full)
		kbd_put_u32(&buf, KBD_A_ERROR, ENOSPC);
	ask_done(&buf);
}

static struct kbd_broker *broker(s32 id)
{
	const struct kbd_state *state = kbd_controller_state(group.ctl[group.leader]);

	return kbd_broker_find((struct kbd_brokers *)&state->brokers, id);
}

static void beat(s32 id)
{
	beat_as(id, broker(id)->epoch, group.entries);
}

/* @ms pass, in which the brokers of @alive send heartbeats */
static void pass(unsigned int ms, const s32 *alive)
{
	const s32 *id;

	for (; ms >= 50; ms -= 50) {
		group.now += 50;
		for (id = alive; id && *id; id++)
			beat(*id);
		kbd_controller_tick(group.ctl[group.leader], group.now);
		commit();
	}
}

static const s32 all[] = { 1, 2, 3, 0 };

static const struct kbd_partition *three(void)
{
	struct kbd_buf buf = { 0 };
	s32 id;

	begin();
	for (id = 1; id <= 3; id++) {
		ask_register(id);
		beat(id);
	}
	kbd_begin(&buf, KBD_REQUEST);
	kbd_put_u8(&buf, KBROKER_A_REQUEST_KIND, KBROKER_REQUEST_KIND_TOPIC_NEW);
	kbd_put_text(&buf, KBROKER_A_REQUEST_TOPIC, "logs");
	ask_done(&buf);
	expect_eq(group.err, 0);
	return &kbd_topic_find(kbd_controller_state(group.ctl[0]), "logs")->partition[0];
}

static void test_session(void)
{
	s64 epoch;

	begin();
	epoch = ask_register(1);
	/* it has not seen its own registration yet */
	beat_as(1, epoch, 0);
	expect(broker(1)->fenced);
	beat_as(1, epoch + 1, group.entries);
	expect_eq(group.err, ESTALE);
	expect(broker(1)->fenced);
	beat(1);
	expect(!broker(1)->fenced);
	pass(2000, (const s32[]){ 1, 0 });
	expect(!broker(1)->fenced);
	pass(450, NULL);
	expect(!broker(1)->fenced);
	pass(50, NULL);
	expect(broker(1)->fenced);
	/* the same life goes on with the same epoch */
	beat(1);
	expect(!broker(1)->fenced);
	expect_eq(broker(1)->epoch, epoch);
	end();
}

static void test_failover(void)
{
	const struct kbd_partition *part = three();
	s32 first = part->leader, alive[4] = { 0 }, id;
	int count = 0;

	for (id = 1; id <= 3; id++)
		if (id != first)
			alive[count++] = id;
	pass(1000, all);
	pass(500, alive);
	expect(part->leader != first && part->leader != KBD_NO_BROKER);
	expect_eq(part->isr.count, 2);
	/* it comes back, and leads again, though not at once */
	pass(50, all);
	expect(!broker(first)->fenced);
	pass(1500, all);
	expect(part->leader != first);
	end();
}

static void put_self(struct kbd_buf *buf, s32 id)
{
	size_t nest = kbd_nest(buf, KBD_A_PEER);

	kbd_put_u32(buf, KBROKER_A_PEER_ID, id);
	kbd_put_u64(buf, KBROKER_A_PEER_EPOCH, broker(id)->epoch);
	kbd_nest_end(buf, nest);
}

/* Partition @number's leader wants all replicas in sync. */
static void ask_isr(const char *topic, u32 number, const struct kbd_partition *part)
{
	struct kbd_buf buf = { 0 };
	u8 epochs[24];
	int i;

	kbd_begin(&buf, KBD_REQUEST);
	kbd_put_u8(&buf, KBROKER_A_REQUEST_KIND, KBROKER_REQUEST_KIND_ISR);
	put_self(&buf, part->leader);
	kbd_put_text(&buf, KBROKER_A_REQUEST_TOPIC, topic);
	kbd_put_u32(&buf, KBROKER_A_REQUEST_PARTITION, number);
	kbd_put_u32(&buf, KBROKER_A_REQUEST_LEADER_EPOCH, part->leader_epoch);
	kbd_put_u32(&buf, KBROKER_A_REQUEST_PARTITION_EPOCH, part->partition_epoch);
	kbd_put_set(&buf, KBROKER_A_REQUEST_ISR, &part->replicas);
	for (i = 0; i < 3; i++) {
		u64 epoch = broker(part->replicas.id[i])->epoch;
		unsigned int byte;

		for (byte = 0; byte < 8; byte++)
			epochs[8 * i + byte] = epoch >> (56 - 8 * byte);
	}
	kbd_put(&buf, KBROKER_A_REQUEST_ISR_EPOCHS, epochs, sizeof(epochs));
	ask_done(&buf);
	expect_eq(group.err, 0);
}

static void test_balance(void)
{
	const struct kbd_partition *part = three();
	struct kbd_buf buf = { 0 };
	s32 first = part->leader;
	size_t nest;
	int i;

	pass(500, all);
	/* its leadership moves by a fence; then it is in sync again */
	kbd_begin(&buf, KBD_SESSIONS);
	nest = kbd_nest(&buf, KBD_A_PEER);
	kbd_put_u32(&buf, KBROKER_A_PEER_ID, first);
	kbd_put_u64(&buf, KBROKER_A_PEER_EPOCH, broker(first)->epoch);
	kbd_put_u8(&buf, KBROKER_A_PEER_FENCED, 1);
	kbd_nest_end(&buf, nest);
	/* a client can't fence anybody */
	ask_done(&buf);
	expect_eq(group.err, EINVAL);
	expect_eq(part->leader, first);
	for (i = 0; i < 11; i++) {
		s32 others[3] = { 1 + first % 3, 1 + (first + 1) % 3, 0 };

		pass(50, others);
	}
	expect(part->leader != first);
	beat(first);
	ask_isr("logs", 0, part);
	expect(part->leader != first);
	/* not while its disk is full, since it would step down again */
	group.full = first;
	pass(21000, all);
	expect(part->leader != first);
	group.full = 0;
	pass(13000, all);
	expect_eq(part->leader, first);
	end();
}

/* More than one entry gives back */
static void test_balance_many(void)
{
	const u32 count = 3300;
	struct kbd_buf buf = { 0 };
	struct kbd_topic *topic;
	unsigned int away = 0;
	u32 number;

	three();
	kbd_begin(&buf, KBD_REQUEST);
	kbd_put_u8(&buf, KBROKER_A_REQUEST_KIND, KBROKER_REQUEST_KIND_TOPIC_NEW);
	kbd_put_text(&buf, KBROKER_A_REQUEST_TOPIC, "many");
	kbd_put_u32(&buf, KBROKER_A_REQUEST_PARTITIONS, count);
	ask_done(&buf);
	expect_eq(group.err, 0);
	topic = kbd_topic_find(kbd_controller_state(group.ctl[0]), "many");
	pass(500, (const s32[]){ 2, 3, 0 });
	expect(broker(1)->fenced);
	beat(1);
	for (number = 0; number < count; number++)
		if (topic->partition[number].replicas.id[0] == 1)
			ask_isr("many", number, &topic->partition[number]);
	pass(13000, all);
	for (number = 0; number < count; number++)
		away += topic->partition[number].leader != topic->partition[number].replicas.id[0];
	expect_eq(away, 0);
	end();
}

static void ask_lost(s32 id, const struct kbd_partition *part)
{
	struct kbd_buf buf = { 0 };

	kbd_begin(&buf, KBD_REQUEST);
	kbd_put_u8(&buf, KBROKER_A_REQUEST_KIND, KBROKER_REQUEST_KIND_ISR);
	kbd_put_u8(&buf, KBROKER_A_REQUEST_LOST, 1);
	put_self(&buf, id);
	kbd_put_text(&buf, KBROKER_A_REQUEST_TOPIC, "logs");
	kbd_put_u32(&buf, KBROKER_A_REQUEST_LEADER_EPOCH, part->leader_epoch);
	kbd_put_u32(&buf, KBROKER_A_REQUEST_PARTITION_EPOCH, part->partition_epoch);
	ask_done(&buf);
}

static unsigned int lost(void)
{
	struct kbd_buf buf = { 0 };

	kbd_begin(&buf, KBD_STATUS);
	ask_done(&buf);
	return group.lost;
}

static void test_lost(void)
{
	const struct kbd_partition *part = three();
	s32 last = part->leader, alone[] = { last, 0 };
	unsigned int entries;

	pass(500, alone);
	expect_eq(part->isr.count, 1);
	/* the others have it, but are not there; said again and again, it is one */
	entries = group.entries;
	ask_lost(last, part);
	expect_eq(group.err, ENOLINK);
	pass(10000, alone);
	ask_lost(last, part);
	expect_eq(group.err, ENOLINK);
	expect_eq(lost(), 1);
	expect_eq(group.last, 1);
	expect_eq(group.entries, entries);
	/* whoever says it no more has found it */
	pass(25000, alone);
	expect_eq(lost(), 1);
	pass(5000, alone);
	expect_eq(lost(), 0);
	ask_lost(last, part);
	expect_eq(lost(), 1);
	/* they come back: it is copied anew from them */
	pass(50, all);
	ask_lost(last, part);
	expect_eq(group.err, 0);
	expect(part->leader != last && !kbd_set_has(&part->isr, last));
	expect_eq(lost(), 1);
	expect_eq(group.last, 0);
	/* told of until it is in sync again, and for an hour */
	group.now += 4000000;
	pass(50, all);
	expect_eq(lost(), 1);
	ask_isr("logs", 0, part);
	expect(kbd_set_has(&part->isr, last));
	expect_eq(lost(), 0);
	end();
}

static void test_new_leader(void)
{
	three();
	pass(450, NULL);
	/* whoever leads now has heard of nobody, and waits a whole session */
	lead(1);
	pass(450, NULL);
	expect(!broker(1)->fenced);
	pass(50, NULL);
	expect(broker(1)->fenced && broker(2)->fenced && broker(3)->fenced);
	end();
	/* but for the one whose daemon fell silent before */
	three();
	pass(100, all);
	lead(1);
	kbd_controller_silent(group.ctl[1], 1, 400, group.now);
	pass(100, NULL);
	expect(!broker(1)->fenced);
	pass(50, NULL);
	expect(broker(1)->fenced && !broker(2)->fenced && !broker(3)->fenced);
	end();
	/* it may be heard yet */
	three();
	pass(100, all);
	lead(1);
	kbd_controller_silent(group.ctl[1], 1, 100000, group.now);
	pass(100, all);
	pass(400, NULL);
	expect(!broker(1)->fenced);
	end();
}

static void test_stall(void)
{
	struct kbd_buf buf = { 0 };
	size_t nest;

	three();
	pass(100, all);
	/* the controller itself stood still */
	group.now += 5000;
	kbd_controller_tick(group.ctl[0], group.now);
	commit();
	expect(!broker(1)->fenced && !broker(2)->fenced && !broker(3)->fenced);
	pass(500, NULL);
	expect(broker(1)->fenced);
	end();
	/* and hears first, before it looks at the time, that one is gone */
	three();
	pass(100, all);
	group.now += 5000;
	kbd_begin(&buf, KBD_HEARTBEAT);
	nest = kbd_nest(&buf, KBD_A_PEER);
	kbd_put_u32(&buf, KBROKER_A_PEER_ID, 1);
	kbd_put_u64(&buf, KBROKER_A_PEER_EPOCH, broker(1)->epoch);
	kbd_put_u8(&buf, KBROKER_A_PEER_FENCED, 1);
	kbd_nest_end(&buf, nest);
	ask_done(&buf);
	expect(broker(1)->fenced && !broker(2)->fenced && !broker(3)->fenced);
	end();
}

static void test_calls(void)
{
	struct kbd_buf buf = { 0 };
	u64 first, last;

	three();
	kbd_begin(&buf, KBD_ELECT);
	/* a daemon that does not lead */
	kbd_controller_rpc(group.ctl[2], ++group.call, buf.data, buf.len, group.now);
	expect_eq(group.err, ENOTCONN);
	/* the log takes none */
	group.refuse = ENOSPC;
	first = ask(&buf);
	expect_eq(group.answers[first], 1);
	expect_eq(group.err, EAGAIN);
	expect(strstr(group.text, "full"));
	group.refuse = 0;
	/* leadership ends before they are applied */
	first = ask(&buf);
	last = ask(&buf);
	expect_eq(group.answers[first] + group.answers[last], 0);
	lead(1);
	expect_eq(group.answers[first] + group.answers[last], 2);
	expect_eq(group.err, EAGAIN);
	commit();
	expect_eq(group.answers[first] + group.answers[last], 2);
	kbd_begin(&buf, KBD_STATUS);
	ask_done(&buf);
	expect_eq(group.brokers, 3);
	kbd_begin(&buf, KBD_ANSWER);
	ask_done(&buf);
	expect_eq(group.err, EINVAL);
	kbd_begin(&buf, KBD_STATUS);
	buf.data[0] = 9;
	ask_done(&buf);
	expect_eq(group.err, EPROTO);
	end();
}

/* The old daemons of a cluster below the lowest level would not understand new entries. */
static void test_level(void)
{
	struct kbd_buf buf = { 0 };
	unsigned int entries;

	first_level = KBD_LEVEL_MIN - 1;
	three();
	first_level = KBD_LEVEL;
	entries = group.entries;
	pass(20000, NULL);
	expect_eq(group.entries, entries);
	kbd_begin(&buf, KBD_UPGRADE);
	kbd_put_u32(&buf, KBD_A_LEVEL, KBD_LEVEL_MIN);
	ask_done(&buf);
	expect_eq(group.epoch, KBD_LEVEL_MIN);
	/* The sessions begin with the raise. */
	pass(400, NULL);
	expect_eq(group.entries, entries + 1);
	pass(200, NULL);
	expect(kbd_controller_state(group.ctl[0])->brokers.broker[0].fenced);
	end();
}

/* ---- elections after an outage ---- */

static void crash(s32 id)
{
	ask_register_as(id, group.entries);
	beat(id);
}

/* Broker 3 falls silent, then the other two: these stay eligible. */
static const struct kbd_partition *outage(void)
{
	const struct kbd_partition *part = three();

	pass(600, (const s32[]){ 1, 2, 0 });
	pass(600, NULL);
	expect_eq(part->elr.count, 2);
	return part;
}

static void report(s32 id, s32 leader_epoch, s32 epoch, s64 end)
{
	struct kbd_buf buf = { 0 };
	size_t nest;

	kbd_begin(&buf, KBD_TAILS);
	put_self(&buf, id);
	nest = kbd_nest(&buf, KBD_A_REPLICA);
	kbd_put(&buf, KBROKER_A_REPLICA_TOPIC_ID, kbd_controller_state(group.ctl[0])->by_id[0]->id, KBD_UUID_SIZE);
	kbd_put_u32(&buf, KBROKER_A_REPLICA_LEADER_EPOCH, leader_epoch);
	kbd_put_u32(&buf, KBROKER_A_REPLICA_LAST_EPOCH, epoch);
	kbd_put_u64(&buf, KBROKER_A_REPLICA_LOG_END, end);
	kbd_nest_end(&buf, nest);
	ask_done(&buf);
	expect_eq(group.err, 0);
}

static void test_compare(void)
{
	/* last leader epoch and end of each broker's log */
	static const struct {
		struct kbd_tail tail[3];
		s32 leader;
		bool unclean;
	} cases[] = {
		{ { { 0, 4 }, { 0, 20 }, { 0, 10 } }, 2 },
		{ { { 1, 12 }, { 0, 20 }, { 0, 30 } }, 1 },
		{ { { -1, 0 }, { 0, 20 }, { 0, 10 } }, 2 },
		{ { { 0, 4 }, { 0, 10 }, { 0, 20 } }, 3 },
		/* not eligible: its leader may have lacked what was committed later */
		{ { { 0, 4 }, { 0, 10 }, { 1, 20 } }, 2 },
		{ { { 0, 4 }, { -1, -1 }, { 0, 2 } }, 1, true },
	};
	const struct kbd_partition *part;
	unsigned int i;
	s32 id;

	for (i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		tap_context("case %u", i);
		part = outage();
		for (id = 1; id <= 3; id++)
			crash(id);
		for (id = 3; id >= 1; id--) {
			expect_eq(part->leader, KBD_NO_BROKER);
			report(id, part->leader_epoch, cases[i].tail[id - 1].epoch, cases[i].tail[id - 1].end);
			pass(50, all);
		}
		expect_eq(part->leader, cases[i].leader);
		expect_eq(part->unclean_epoch, cases[i].unclean * part->leader_epoch);
		end();
	}
}

/* Broker 1 alone is eligible, with records of epoch 1 up to offset 10. */
static void test_compare_old_copy(void)
{
	static const struct {
		struct kbd_log log[2];
		s32 leader;
		bool unclean;
	} cases[] = {
		/* Broker 2 contains it. */
		{ { { { 3, 30 }, 5, 2, { { 2, 20 }, { 1, 10 } } } }, 2, false },
		/* Broker 2 lacks two of its records, which may have been committed later. */
		{ { { { 2, 30 }, 8, 1, { { 1, 8 } } } }, 1, true },
		/* They were not, since broker 2 knows of more that was. */
		{ { { { 2, 30 }, 11, 1, { { 1, 8 } } } }, 2, true },
		/* Broker 3 has what was committed; the later epoch of broker 2 has nothing of that kind. */
		{ { { { 2, 30 }, 10, 1, { { 1, 10 } } }, { { 1, 20 }, 20 } }, 3, true },
		{ { { { 2, 30 }, 25, 1, { { 1, 10 } } }, { { 1, 20 }, 10 } }, 2, true },
		/* An unclean election has given up what broker 2 knows. */
		{ { { { 0, 30 }, 30 } }, 1, false },
	};
	static struct kbd_brokers brokers = { 3, { { .id = 1 }, { .id = 2 }, { .id = 3 } } };
	const struct kbd_partition part = { .replicas = { 3, { 1, 2, 3 } }, .elr = { 1, { 1 } } };
	struct kbd_set awaited;
	unsigned int i;
	bool unclean;

	for (i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		struct kbd_tails tails = { 0 };

		tap_context("case %u", i);
		kbd_tails_set(&tails, 1, 0, &(struct kbd_log) { { 1, 10 }, 10 });
		kbd_tails_set(&tails, 2, 0, &cases[i].log[0]);
		kbd_tails_set(&tails, 3, 0, &cases[i].log[1]);
		expect_eq(kbd_partition_choose(&part, &brokers, &tails, &awaited, &unclean), cases[i].leader);
		expect_eq(unclean, cases[i].unclean);
		/* Nothing is known of a log that its broker cannot read, or has not reported. */
		kbd_tails_set(&tails, 1, 0, &(struct kbd_log) { { -1, -1 }, -1 });
		expect_eq(kbd_partition_choose(&part, &brokers, &tails, &awaited, &unclean), 1);
		tails.broker_epoch[0] = -1;
		expect_eq(kbd_partition_choose(&part, &brokers, &tails, &awaited, &unclean), 1);
	}
}

/* A broker repeats the report of its lost log for each new epoch of the partition. */
static void test_compare_lost(void)
{
	const struct kbd_partition *part = outage();
	s32 id, epoch;

	for (id = 1; id <= 3; id++)
		crash(id);
	ask_lost(2, part);
	expect(!kbd_set_has(&part->elr, 2));
	epoch = part->leader_epoch;
	for (id = 1; id <= 3; id++) {
		report(id, part->leader_epoch, id == 2 ? -1 : 0, id == 2 ? -1 : 20);
		ask_lost(2, part);
	}
	pass(50, all);
	expect_eq(lost(), 1);
	expect_eq(group.last, 0);
	expect_eq(part->leader, 1);
	expect_eq(part->leader_epoch, epoch + 1);
	end();
}

/* With a leader, the other brokers would replace their damaged logs by that one. */
static void test_compare_all_lost(void)
{
	const struct kbd_partition *part = outage();
	s32 id;

	for (id = 1; id <= 3; id++) {
		crash(id);
		ask_lost(id, part);
		expect_eq(group.err, ENOLINK);
	}
	expect_eq(part->elr.count, 2);
	for (id = 1; id <= 3; id++)
		report(id, part->leader_epoch, -1, -1);
	pass(KBD_LOG_WAIT_MS + 1000, all);
	expect_eq(part->leader, KBD_NO_BROKER);
	/* The operator repairs one of them. */
	report(2, part->leader_epoch, 0, 20);
	pass(50, all);
	expect_eq(part->leader, 2);
	end();
}

static void test_lost_leader(void)
{
	const struct kbd_partition *part = three();
	s32 epoch;

	ask_lost(1, part);
	ask_lost(2, part);
	ask_lost(3, part);
	expect_eq(part->leader, 3);
	epoch = part->leader_epoch;
	ask_lost(1, part);
	expect_eq(group.err, ENOLINK);
	expect_eq(part->leader_epoch, epoch);
	end();
}

/* All three brokers fall silent together, and stay eligible. */
static const struct kbd_partition *power_cut(void)
{
	const struct kbd_partition *part = three();

	pass(50, all);
	pass(600, NULL);
	expect_eq(part->elr.count, 3);
	return part;
}

static void test_compare_late(void)
{
	const struct kbd_partition *part = power_cut();
	s32 id;

	for (id = 1; id <= 3; id++)
		crash(id);
	report(2, part->leader_epoch, 0, 20);
	/* Neither a report from before a restart counts, nor one from another leader epoch. */
	crash(2);
	report(2, part->leader_epoch - 1, 0, 20);
	report(1, part->leader_epoch, 0, 4);
	report(3, part->leader_epoch, 0, 3);
	pass(2900, all);
	expect_eq(part->leader, KBD_NO_BROKER);
	pass(100, all);
	expect_eq(part->leader, 1);
	expect_eq(part->unclean_epoch, part->leader_epoch);
	end();
}

/* The one eligible log may be a snapshot, and the absent broker may have more. */
static void test_compare_lone(void)
{
	const struct kbd_partition *part = outage();

	crash(1);
	crash(3);
	report(1, part->leader_epoch, 0, 4);
	report(3, part->leader_epoch, 0, 10);
	pass(KBD_LOG_WAIT_MS + 1000, (const s32[]){ 1, 3, 0 });
	expect_eq(part->leader, KBD_NO_BROKER);
	crash(2);
	report(2, part->leader_epoch, 0, 20);
	pass(50, all);
	expect_eq(part->leader, 2);
	expect_eq(part->unclean_epoch, 0);
	end();
}

static void test_compare_needs(void)
{
	const struct kbd_partition part = {
		.replicas = { 3, { 1, 2, 3 } }, .elr = { 3, { 1, 2, 3 } }
	};
	static struct kbd_brokers brokers = { 3, { { .id = 1 }, { .id = 2 }, { .id = 3 } } };
	struct kbd_tails tails = { 0 };
	struct kbd_set needed;

	kbd_tails_set(&tails, 2, 0, &(struct kbd_log) { { 1, 20 }, 10 });
	kbd_tails_set(&tails, 3, 0, &(struct kbd_log) { { 1, 10 }, 10 });
	kbd_partition_needs(&part, &brokers, &tails, &needed);
	expect_eq(needed.count, 0);
	/* The high watermark of broker 2 proves that broker 3 has an old copy. */
	kbd_tails_set(&tails, 3, 0, &(struct kbd_log) { { 1, 9 }, 9 });
	kbd_partition_needs(&part, &brokers, &tails, &needed);
	expect(needed.count == 1 && needed.id[0] == 1);
	kbd_tails_set(&tails, 3, 0, &(struct kbd_log) { { -1, -1 }, -1 });
	kbd_partition_needs(&part, &brokers, &tails, &needed);
	expect_eq(needed.count, 1);
	brokers.broker[0].flags = KBD_NODE_IS_GIVEN_UP;
	kbd_partition_needs(&part, &brokers, &tails, &needed);
	expect_eq(needed.count, 0);
}

static bool elect_unclean(void)
{
	struct kbd_buf buf = { 0 };
	struct kbd_message msg;
	char why[KBD_WHY_SIZE];
	size_t nest;

	kbd_begin(&buf, KBD_ELECT);
	kbd_put_u8(&buf, KBD_A_UNCLEAN, 1);
	nest = kbd_nest(&buf, KBD_A_REPLICA);
	kbd_put_text(&buf, KBROKER_A_REPLICA_TOPIC, "logs");
	kbd_nest_end(&buf, nest);
	expect_eq(kbd_decode(&msg, buf.data, buf.len, why), 0);
	if (kbd_controller_delays(group.ctl[0], &msg, group.now)) {
		kbd_buf_free(&buf);
		return false;
	}
	ask_done(&buf);
	expect_eq(group.err, 0);
	return true;
}

/* An old copy is not eligible, and an unclean election takes the best log, whichever has it. */
static void test_outdated(void)
{
	const struct kbd_partition *part;
	s32 best;

	for (best = 1; best <= 3; best += 2) {
		part = outage();
		/* A machine that continues from a snapshot of its memory has not even restarted. */
		expect_eq(try_register_copy(1, best == 1 ? 0 : 99, true), 0);
		beat(1);
		crash(3);
		expect(part->elr.count == 1 && part->elr.id[0] == 2);
		report(1, part->leader_epoch, 0, best == 1 ? 20 : 4);
		pass(KBD_LOG_WAIT_MS + 1000, (const s32[]){ 1, 3, 0 });
		expect_eq(part->leader, KBD_NO_BROKER);
		expect(!elect_unclean());
		report(3, part->leader_epoch, 0, 10);
		expect(elect_unclean());
		expect_eq(part->leader, best);
		expect_eq(part->unclean_epoch, part->leader_epoch);
		expect_eq(part->elr.count, 0);
		end();
	}
}

/* A broker that has not crashed leads at once. */
static void test_compare_not(void)
{
	const struct kbd_partition *part = outage();

	crash(1);
	beat(2);
	expect_eq(part->leader, 2);
	end();
}

/* Followers learn of it, and keep what they cut off although their high watermarks are old ones. */
static void test_unclean_epoch(void)
{
	const struct kbd_partition *part = outage();
	struct kbd_buf buf = { 0 };
	size_t nest;

	crash(3);
	kbd_begin(&buf, KBD_ELECT);
	kbd_put_u8(&buf, KBD_A_UNCLEAN, 1);
	nest = kbd_nest(&buf, KBD_A_REPLICA);
	kbd_put_text(&buf, KBROKER_A_REPLICA_TOPIC, "logs");
	kbd_nest_end(&buf, nest);
	ask_done(&buf);
	expect_eq(part->leader, 3);
	expect_eq(part->unclean_epoch, part->leader_epoch);
	end();
}

/* The last broker to return may have lost its log, so the first ones must stay eligible. */
static void test_all_restart(void)
{
	const struct kbd_partition *part = three();

	lead(1);
	try_register(2, 1);
	expect_eq(group.err, EAGAIN);
	expect(!broker(1)->fenced && !broker(3)->fenced);
	pass(500, NULL);
	ask_register_as(2, 1);
	ask_register_as(3, 1);
	pass(1000, (const s32[]){ 2, 3, 0 });
	expect_eq(part->isr.count + part->elr.count, 3);
	expect(!broker(2)->fenced && !broker(3)->fenced);
	end();

	/* Neither a daemon's restart nor that of one broker among running ones is an outage. */
	three();
	lead(1);
	ask_register(2);
	lead(2);
	beat(1);
	beat(3);
	ask_register_as(2, 1);
	expect(!broker(1)->fenced && !broker(3)->fenced);
	end();
}

const struct tap_case controller_cases[] = {
	{ "controller: a session begins, ends, and goes on", test_session },
	{ "controller: who falls silent leads no longer", test_failover },
	{ "controller: leadership goes back, in time", test_balance },
	{ "controller: many leaderships go back without a pause", test_balance_many },
	{ "controller: a log that nobody else has is shown, and no entry", test_lost },
	{ "controller: a new one gives everybody a whole session", test_new_leader },
	{ "controller: one that stood still fences nobody for it", test_stall },
	{ "controller: each request is answered once", test_calls },
	{ "controller: after an outage the log that goes furthest is elected", test_compare },
	{ "controller: an eligible log that is an old copy does not lead", test_compare_old_copy },
	{ "controller: a lost log does not restart the comparison", test_compare_lost },
	{ "controller: replicas that went down together all stay eligible", test_all_restart },
	{ "controller: a lost log is not elected", test_compare_all_lost },
	{ "controller: no log is given up for a leader's lost one", test_lost_leader },
	{ "controller: it waits for the other logs only for a time", test_compare_late },
	{ "controller: one log alone waits for the other eligible one", test_compare_lone },
	{ "controller: a log that is proved to be old does not count", test_compare_needs },
	{ "controller: an old copy leads only by an unclean election", test_outdated },
	{ "controller: it does not wait without a crash", test_compare_not },
	{ "controller: a partition remembers its last unclean election", test_unclean_epoch },
	{ "controller: below the lowest level it decides nothing by itself", test_level },
	{ NULL, NULL }
};
