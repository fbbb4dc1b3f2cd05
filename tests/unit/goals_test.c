// SPDX-License-Identifier: GPL-2.0-only
/*
 * The rules for goals, healing and sick nodes, one at a time, on a controller with brokers that the
 * test plays. A second controller starts from a snapshot before each entry, and must come to the
 * same state.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "kbrokerd/controller/controller.h"
#include "kbrokerd/controller/health.h"
#include "kbrokerd/controller/verdict.h"
#include "kbrokerd/state/condition.h"
#include "kbrokerd/state/goals.h"
#include "kbrokerd/state/history.h"
#include "tap.h"

#define NODES		8
#define QUEUED_MAX	128
#define GIB		(1ULL << 30)
#define OFFSETS		"__consumer_offsets"
#define SET(...)	(&(struct kbd_set) { sizeof((s32[]) { __VA_ARGS__ }) / sizeof(s32), { __VA_ARGS__ } })
#define GOAL(...)	wish(KBD_GOAL, &(struct wish) { .kind = __VA_ARGS__ })
#define PLAN(...)	wish(KBD_PLAN, &(struct wish) { .kind = __VA_ARGS__ })

struct wish {
	u8 kind;
	bool off;
	s32 node;
	const char *topic;
	u16 factor;
	u64 rate;
	u64 after;
	const struct kbd_set *to;
};

struct ailments {
	bool broken;		/* the disk */
	u64 hung_ms;		/* since when the disk hangs */
	u32 disk_ms;
	bool deaf;		/* the listener */
	bool deaf_unnoticed;	/* until the probes are repeated */
	u32 cut;		/* a bit for each peer with which large messages fail */
	u32 late;		/* a bit for each follower that delays commits */
	u8 tokens;		/* enum kbd_probe_result; 0: there is no such probe */
	u8 keys;		/* the same */
	u64 keys_ms;		/* when the keys were fetched, or began to fail */
};

static struct world {
	struct kbd_controller *ctl;
	const struct kbd_state *state;
	struct kbd_buf queue[QUEUED_MAX];
	u64 token[QUEUED_MAX];
	unsigned int queued;
	u64 now;
	struct kbd_buf reply;
	struct kbd_message answer;
	struct {
		bool alive;
		bool daemon;
		bool full;
		bool wiped;
		bool walled;
		u64 drained;
		s64 epoch;
	} node[NODES];
	struct ailments ill[NODES];
	u64 bytes;		/* of each partition */
	bool frozen;		/* no replica catches up */
	bool pushy;		/* leaders ask for barred replicas, too */
	bool outvoted;
	u32 drain_ms;		/* 0: no broker has queues */
	bool working;		/* jobs are held everywhere */
	unsigned int reports;
} w;

static int on_propose(void *arg, const void *entry, size_t len, u64 token)
{
	(void)arg;
	w.token[w.queued] = token;
	kbd_copy(&w.queue[w.queued++], entry, len);
	return 0;
}

static void on_reply(void *arg, u64 call, const void *data, size_t len)
{
	char why[KBD_WHY_SIZE];

	(void)arg;
	(void)call;
	kbd_copy(&w.reply, data, len);
	expect_eq(kbd_decode(&w.answer, w.reply.data, len, why), 0);
}

static void on_applied(void *arg, u64 index, const struct kbd_touched *touched)
{
	(void)arg;
	(void)touched;
	expect(index);
}

static void on_random(void *arg, void *buf, size_t len)
{
	(void)arg;
	while (len--)
		((u8 *)buf)[len] = tap_random();
}

static void on_log(void *arg, const char *text)
{
	(void)arg;
	expect(!strchr(text, '\n'));
}

static bool on_has_daemon(void *arg, s32 id)
{
	(void)arg;
	return w.node[id].daemon;
}

static bool on_dismiss(void *arg, s32 id)
{
	(void)arg;
	expect(!kbd_member_find(w.state, id));
	w.node[id].daemon = w.outvoted;
	return !w.outvoted;
}

static enum kbd_reach_result on_reach(void *arg, s32 id)
{
	(void)arg;
	return w.node[id].walled ? KBD_REACH_NO : KBD_REACH_YES;
}

static void add_probe(struct kbd_condition *condition, u8 kind, s32 id, bool fails)
{
	struct kbd_probe probe = {
		.kind = kind, .id = id, .result = fails ? KBD_PROBE_FAILED : KBD_PROBE_OK,
		.tries = 2,
	};

	if (fails)
		strcpy(probe.error, "planted");
	kbd_condition_add(condition, &probe);
}

static void add_observed(struct kbd_condition *condition, u8 kind, s32 id, u8 result, u32 for_ms)
{
	if (!result)
		return;
	add_probe(condition, kind, id, result == KBD_PROBE_FAILED);
	condition->probe[condition->count - 1].for_ms = for_ms;
}

static const struct kbd_condition *on_condition(void *arg, s32 id)
{
	const struct ailments *ill = &w.ill[id];
	static struct kbd_condition condition;
	s32 peer;

	(void)arg;
	condition.count = 0;
	add_probe(&condition, KBD_PROBE_DISK, 0, ill->broken);
	condition.probe[0].latency_us = 1000 * ill->disk_ms;
	condition.probe[0].waiting_ms = ill->hung_ms ? w.now - ill->hung_ms : 0;
	add_probe(&condition, KBD_PROBE_LISTENER, 1, ill->deaf);
	for (peer = 1; peer < NODES; peer++)
		if (peer != id && w.node[peer].daemon)
			add_probe(&condition, KBD_PROBE_PEER, peer, !w.node[peer].alive ||
				  ((ill->cut >> peer | w.ill[peer].cut >> id) & 1));
	for (peer = 1; peer < NODES; peer++)
		if (ill->late >> peer & 1)
			add_observed(&condition, KBD_PROBE_FOLLOWER, peer, KBD_PROBE_FAILED, 9000);
	add_observed(&condition, KBD_PROBE_TOKENS, 0, ill->tokens, 0);
	add_observed(&condition, KBD_PROBE_KEYS, 0, ill->keys, w.now - ill->keys_ms);
	return w.node[id].alive ? &condition : NULL;
}

static void on_probe(void *arg)
{
	s32 id;

	(void)arg;
	for (id = 1; id < NODES; id++)
		w.ill[id].deaf |= w.ill[id].deaf_unnoticed;
}

static const struct kbd_controller_ops ops = {
	.condition = on_condition, .probe = on_probe,
	.propose = on_propose, .reply = on_reply, .applied = on_applied, .random = on_random, .log = on_log,
	.has_daemon = on_has_daemon, .dismiss = on_dismiss, .reach = on_reach,
};

static void apply(const struct kbd_buf *entry, u64 token)
{
	struct kbd_buf ours = { 0 }, theirs = { 0 };
	struct kbd_result result;
	struct kbd_state *other;
	struct kbd_message msg;

	kbd_state_save(w.state, &ours);
	other = kbd_state_load(ours.data, ours.len, result.text);
	expect_eq(kbd_controller_apply(w.ctl, w.state->index + 1, entry->data, entry->len, token, w.now), 0);
	if (expect(other) && !kbd_decode(&msg, entry->data, entry->len, result.text)) {
		kbd_apply(other, w.state->index, &msg, &result);
		kbd_state_save(other, &theirs);
		kbd_state_save(w.state, &ours);
		expect_bytes(theirs.data, theirs.len, ours.data, ours.len);
	}
	kbd_state_free(other);
	kbd_buf_free(&ours);
	kbd_buf_free(&theirs);
}

static void commit(void)
{
	unsigned int i;

	for (i = 0; i < w.queued; i++) {
		apply(&w.queue[i], w.token[i]);
		kbd_buf_free(&w.queue[i]);
	}
	w.queued = 0;
}

/* Return: the errno of the answer. */
static int ask(struct kbd_buf *buf)
{
	kbd_controller_rpc(w.ctl, 1, buf->data, buf->len, w.now);
	if (buf->data[1] == KBD_PLAN)
		kbd_controller_tick(w.ctl, w.now);
	commit();
	kbd_buf_free(buf);
	return kbd_u32(&w.answer.attr[KBD_A_ERROR]);
}

static bool says(const char *words)
{
	return strstr(kbd_text(&w.answer.attr[KBD_A_MESSAGE]), words);
}

/* ---- the brokers ---- */

static void begin_as(struct kbd_buf *buf, enum kbd_kind kind, s32 id)
{
	size_t nest;

	kbd_begin(buf, kind);
	nest = kbd_nest(buf, KBD_A_PEER);
	kbd_put_u32(buf, KBROKER_A_PEER_ID, id);
	kbd_put_u64(buf, KBROKER_A_PEER_EPOCH, w.node[id].epoch);
	kbd_nest_end(buf, nest);
}

/* A report has two messages. */
static void report(s32 id)
{
	const struct kbd_partition *part;
	struct kbd_walk walk = { 0 };
	struct kbd_buf buf = { 0 };
	size_t nest;
	int last;

	for (last = 0; last < 2; last++) {
		kbd_begin(&buf, KBD_SIZES);
		nest = kbd_nest(&buf, KBD_A_NODE);
		kbd_put_u32(&buf, KBD_NODE_ID, id);
		kbd_put_u64(&buf, KBD_NODE_DISK_SIZE, 1000 * GIB);
		kbd_put_u64(&buf, KBD_NODE_DISK_FREE, (w.node[id].full ? 100 : 900) * GIB);
		kbd_nest_end(&buf, nest);
		while (!last && (part = kbd_state_walk(w.state, &walk)))
			if (kbd_set_has(&part->isr, id))
				kbd_move_put(&buf, &(struct kbd_move) { .ref = walk.ref, .bytes = w.bytes });
		kbd_put_u64(&buf, KBD_A_INDEX, last);
		kbd_put_u8(&buf, KBD_A_LAST, last);
		expect_eq(ask(&buf), 0);
	}
	w.reports++;
}

static void catch_up(const struct kbd_ref *ref, s32 id)
{
	const struct kbd_partition *part = &ref->topic->partition[ref->partition];
	u8 epochs[KBD_REPLICAS_MAX][8] = { 0 };
	struct kbd_set isr = part->isr;
	struct kbd_buf buf = { 0 };
	bool barred;
	int i;

	if (part->leader == KBD_NO_BROKER || !kbd_set_has(&part->replicas, id) || !kbd_set_add(&isr, id))
		return;
	for (i = 0; part->replicas.id[i] != id;)
		i++;
	barred = kbd_partition_barred(part, &w.state->brokers) >> i & 1;
	if (barred && !w.pushy)
		return;
	for (i = 0; i < isr.count; i++)
		epochs[i][7] = w.node[isr.id[i]].epoch;
	begin_as(&buf, KBD_REQUEST, part->leader);
	kbd_put_u8(&buf, KBROKER_A_REQUEST_KIND, KBROKER_REQUEST_KIND_ISR);
	kbd_put_text(&buf, KBROKER_A_REQUEST_TOPIC, ref->topic->name);
	kbd_put_u32(&buf, KBROKER_A_REQUEST_PARTITION, ref->partition);
	kbd_put_u32(&buf, KBROKER_A_REQUEST_LEADER_EPOCH, part->leader_epoch);
	kbd_put_u32(&buf, KBROKER_A_REQUEST_PARTITION_EPOCH, part->partition_epoch);
	kbd_put_set(&buf, KBROKER_A_REQUEST_ISR, &isr);
	kbd_put(&buf, KBROKER_A_REQUEST_ISR_EPOCHS, epochs, 8 * isr.count);
	expect_eq(ask(&buf), barred ? EHOSTUNREACH : 0);
}

/* All logs are equally long. */
static void report_tail(const struct kbd_ref *ref, s32 id)
{
	const struct kbd_partition *part = &ref->topic->partition[ref->partition];
	struct kbd_buf buf = { 0 };
	size_t nest;

	if (part->leader != KBD_NO_BROKER || !kbd_set_has(&part->doubted, id))
		return;
	begin_as(&buf, KBD_TAILS, id);
	nest = kbd_nest(&buf, KBD_A_REPLICA);
	kbd_put(&buf, KBROKER_A_REPLICA_TOPIC_ID, ref->topic->id, KBD_UUID_SIZE);
	kbd_put_u32(&buf, KBROKER_A_REPLICA_PARTITION, ref->partition);
	kbd_put_u32(&buf, KBROKER_A_REPLICA_LEADER_EPOCH, part->leader_epoch);
	kbd_put_u64(&buf, KBROKER_A_REPLICA_LOG_END, 1);
	kbd_nest_end(&buf, nest);
	expect_eq(ask(&buf), 0);
}

static void live(s32 id)
{
	struct kbd_walk walk = { 0 };
	struct kbd_buf buf = { 0 };

	begin_as(&buf, KBD_HEARTBEAT, id);
	kbd_put_u64(&buf, KBD_A_INDEX, w.state->index);
	if (w.drain_ms) {
		kbd_put_u32(&buf, KBD_A_DRAIN_MS, w.drain_ms);
		kbd_put_u64(&buf, KBD_A_DRAIN_VERSION, w.node[id].drained);
	}
	if (ask(&buf))
		return;
	if (!w.working)
		w.node[id].drained = kbd_u64(&w.answer.attr[KBD_A_DRAIN_VERSION]);
	if (w.answer.attr[KBD_A_PROGRESS].data)
		report(id);
	while (!w.frozen && kbd_state_walk(w.state, &walk)) {
		report_tail(&walk.ref, id);
		catch_up(&walk.ref, id);
	}
}

static void pass(unsigned int seconds)
{
	u64 end = w.now + 1000 * seconds;
	s32 id;

	while (w.now < end) {
		w.now += 250;
		for (id = 1; id < NODES; id++)
			if (w.node[id].alive)
				live(id);
		kbd_controller_tick(w.ctl, w.now);
		commit();
	}
}

static void put_cluster(struct kbd_buf *buf, s32 id)
{
	u8 uuid[KBD_UUID_SIZE] = { 1 };
	size_t nest = kbd_nest(buf, KBD_A_CLUSTER);

	kbd_put(buf, KBROKER_A_CLUSTER_CLUSTER_ID, uuid, sizeof(uuid));
	uuid[1] = id;
	uuid[2] = w.node[id].wiped;
	kbd_put(buf, KBROKER_A_CLUSTER_DIRECTORY_ID, uuid, sizeof(uuid));
	on_random(NULL, uuid, sizeof(uuid));
	kbd_put(buf, KBROKER_A_CLUSTER_INCARNATION, uuid, sizeof(uuid));
	kbd_nest_end(buf, nest);
}

static int boot(s32 id, const char *rack)
{
	struct kbd_buf buf = { 0 };
	size_t nest, peer;
	int err;

	kbd_begin(&buf, KBD_REGISTER);
	nest = kbd_nest(&buf, KBD_A_BROKER);
	put_cluster(&buf, id);
	peer = kbd_nest(&buf, KBD_A_PEER);
	kbd_put_u32(&buf, KBROKER_A_PEER_ID, id);
	kbd_put_text(&buf, KBROKER_A_PEER_RACK, rack);
	kbd_nest_end(&buf, peer);
	kbd_nest_end(&buf, nest);
	err = ask(&buf);
	if (err)
		return err;
	w.node[id].epoch = kbd_u64(&w.answer.attr[KBD_A_EPOCH]);
	w.node[id].alive = true;
	w.node[id].daemon = true;
	live(id);
	return 0;
}

/* ---- the operator ---- */

static void set_level(enum kbd_kind kind, u32 level)
{
	struct kbd_buf buf = { 0 };

	kbd_begin(&buf, kind);
	put_cluster(&buf, 0);
	kbd_put_u32(&buf, KBD_A_LEVEL, level);
	expect_eq(ask(&buf), 0);
}

static void begin(u32 level, int nodes)
{
	w = (struct world) { .ctl = kbd_controller_new(&ops, NULL, NULL), .now = 1000000, .bytes = GIB };
	w.state = kbd_controller_state(w.ctl);
	kbd_controller_lead(w.ctl, true, w.now);
	set_level(KBD_INIT, level);
	while (nodes)
		boot(nodes--, "");
}

static void end(void)
{
	kbd_controller_free(w.ctl);
	kbd_buf_free(&w.reply);
}

static struct kbd_topic *create(const char *name, u32 partitions, u16 factor, const char *minimum)
{
	struct kbd_buf buf = { 0 };
	size_t nest;

	kbd_begin(&buf, KBD_REQUEST);
	kbd_put_u8(&buf, KBROKER_A_REQUEST_KIND, KBROKER_REQUEST_KIND_TOPIC_NEW);
	kbd_put_text(&buf, KBROKER_A_REQUEST_TOPIC, name);
	kbd_put_u32(&buf, KBROKER_A_REQUEST_PARTITIONS, partitions);
	kbd_put_u16(&buf, KBROKER_A_REQUEST_REPLICATION_FACTOR, factor);
	if (minimum) {
		nest = kbd_nest(&buf, KBROKER_A_REQUEST_CONFIG);
		kbd_put_text(&buf, KBROKER_A_CONFIG_NAME, "min.insync.replicas");
		kbd_put_text(&buf, KBROKER_A_CONFIG_VALUE, minimum);
		kbd_nest_end(&buf, nest);
	}
	expect_eq(ask(&buf), 0);
	return kbd_topic_find(w.state, name);
}

static int reassign(const char *name, u32 number, const struct kbd_set *to)
{
	struct kbd_buf buf = { 0 };
	size_t nest;

	kbd_begin(&buf, KBD_REASSIGN);
	nest = kbd_nest(&buf, KBD_A_REPLICA);
	kbd_put_text(&buf, KBROKER_A_REPLICA_TOPIC, name);
	kbd_put_u32(&buf, KBROKER_A_REPLICA_PARTITION, number);
	kbd_put_set(&buf, KBROKER_A_REPLICA_REPLICAS, to);
	kbd_nest_end(&buf, nest);
	return ask(&buf);
}

static int wish(enum kbd_kind kind, const struct wish *goal)
{
	struct kbd_buf buf = { 0 };
	size_t nest;

	kbd_begin(&buf, kind);
	nest = kbd_nest(&buf, KBD_A_GOAL);
	kbd_put_u8(&buf, KBD_GOAL_KIND, goal->kind);
	kbd_put_u8(&buf, KBD_GOAL_OFF, goal->off);
	kbd_put_u32(&buf, KBD_GOAL_NODE, goal->node);
	kbd_put_text(&buf, KBD_GOAL_TOPIC, goal->topic ?: "");
	kbd_put_u16(&buf, KBD_GOAL_FACTOR, goal->factor);
	if (goal->rate)
		kbd_put_u64(&buf, KBD_GOAL_RATE, goal->rate);
	if (goal->after)
		kbd_put_u64(&buf, KBD_GOAL_AFTER, goal->after);
	kbd_nest_end(&buf, nest);
	if (goal->to)
		kbd_move_put(&buf, &(struct kbd_move) { .ref.topic = w.state->by_name[0], .to = *goal->to });
	return ask(&buf);
}

/* How many attributes of @type the progress has */
static unsigned int listed(u16 type)
{
	struct kbd_buf buf = { 0 };
	unsigned int count = 0;
	struct kbd_attr attr;
	size_t pos = 0;

	kbd_begin(&buf, KBD_PROGRESS);
	expect_eq(ask(&buf), 0);
	while (kbd_each(w.answer.body, w.answer.len, &pos, &attr))
		count += attr.type == type;
	return count;
}

static u64 bytes_left(void)
{
	struct kbd_attr attr[KBD_PROGRESS_END];

	kbd_open(&w.answer.attr[KBD_A_PROGRESS], attr, KBD_PROGRESS_END);
	return kbd_u64(&attr[KBD_PROGRESS_BYTES]);
}

static unsigned int replicas(s32 id)
{
	return kbd_member_find(w.state, id)->replicas.count;
}

static unsigned int leaders(s32 id)
{
	const struct kbd_partition *part;
	struct kbd_walk walk = { 0 };
	unsigned int count = 0;

	while ((part = kbd_state_walk(w.state, &walk)))
		count += part->leader == id;
	return count;
}

/* An upgraded cluster with an empty fourth node */
static void begin_uneven(void)
{
	begin(KBD_GOALS_LEVEL - 1, 3);
	create("t", 12, 3, NULL);
	expect_eq(GOAL(KBD_TO_REBALANCE), EOPNOTSUPP);
	set_level(KBD_UPGRADE, KBD_LEVEL);
	boot(4, "");
}

/* ---- cases ---- */

static void upgraded(void)
{
	struct kbd_topic *offsets;

	begin_uneven();
	offsets = create(OFFSETS, 4, 1, NULL);
	w.node[1].alive = false;
	pass(1000);
	expect(replicas(4) == 1 && offsets->factor == 1);
	expect_eq(w.reports, 0);
	expect_eq(GOAL(KBD_TO_HEAL), 0);
	pass(30);
	expect_eq(replicas(1), 1);
	expect(listed(KBD_A_MESSAGE) && says(OFFSETS));
	end();
}

static void rebalance(void)
{
	u64 index;

	begin_uneven();
	index = w.state->index;
	expect_eq(PLAN(KBD_TO_REBALANCE), EINPROGRESS);
	w.now += 100;
	for (s32 id = 1; id <= 4; id++)
		live(id);
	expect_eq(PLAN(KBD_TO_REBALANCE), 0);
	expect_eq(bytes_left(), 9 * GIB);
	expect_eq(w.state->index, index);
	w.frozen = true;
	expect_eq(GOAL(KBD_TO_REBALANCE, .rate = 1000), 0);
	pass(5);
	expect_eq(listed(KBD_A_MOVE), 2);
	expect_eq(bytes_left(), 9 * GIB);
	kbd_controller_lead(w.ctl, true, w.now);
	pass(100);
	expect(listed(KBD_A_MOVE) == 2 && says("--rate"));
	expect_eq(w.state->goals.rate, 1000);
	w.frozen = false;
	pass(10);
	expect_eq(listed(KBD_A_GOAL), 0);
	expect(replicas(4) == 9 && leaders(4) == 3);
	expect_eq(w.state->goals.rate, KBD_MOVE_RATE);
	w.reports = 0;
	index = w.state->index;
	pass(60);
	expect(!w.reports && w.state->index == index);
	end();
}

static void cancel(void)
{
	begin_uneven();
	w.frozen = true;
	w.bytes = 1000;
	GOAL(KBD_TO_REBALANCE, .rate = GIB);
	pass(2);
	expect_eq(listed(KBD_A_MOVE), 9);
	expect_eq(GOAL(KBD_TO_REBALANCE, .off = true), 0);
	expect_eq(w.state->goals.cancelled, w.state->index);
	expect_eq(w.state->goals.rate, KBD_MOVE_RATE);
	pass(5);
	expect_eq(replicas(4), 0);
	expect_eq(GOAL(KBD_TO_REBALANCE, .off = true), ENOENT);
	end();
}

static void list(void)
{
	struct kbd_ref ref = { 0 };
	struct kbd_partition *part;

	begin(KBD_LEVEL, 2);
	GOAL(KBD_TO_HEAL, .off = true);
	ref.topic = create("t", 1, 2, NULL);
	part = ref.topic->partition;
	boot(3, "");
	expect_eq(GOAL(KBD_TO_MOVE, .to = SET(3, 4)), EHOSTUNREACH);
	expect_eq(GOAL(KBD_TO_MOVE, .to = SET(3, 3)), EINVAL);
	boot(4, "");
	w.frozen = true;
	expect_eq(GOAL(KBD_TO_MOVE, .to = SET(3, 4)), 0);
	w.node[1].alive = false;
	pass(5);
	expect(kbd_partition_is_paced(part) && listed(KBD_A_GOAL));
	catch_up(&ref, 3);
	GOAL(KBD_TO_REBALANCE, .off = true);
	expect_eq(part->isr.count, 2);
	w.frozen = false;
	for (int again = 0; again < 2; again++) {
		GOAL(KBD_TO_MOVE, .to = SET(4, 3));
		pass(5);
		expect(kbd_set_equal(&part->replicas, SET(4, 3)) && part->leader == 4 && !listed(KBD_A_GOAL));
	}
	end();
}

static void leave(void)
{
	begin(KBD_LEVEL, 4);
	create("t", 8, 3, NULL);
	w.frozen = true;
	expect_eq(GOAL(KBD_TO_LEAVE, .node = 4), 0);
	expect_eq(GOAL(KBD_TO_LEAVE, .node = 3), ENOLINK);
	create("u", 8, 3, NULL);
	expect_eq(replicas(4), 6);
	expect_eq(reassign("u", 0, SET(4)), EHOSTUNREACH);
	pass(3);
	expect_eq(GOAL(KBD_TO_REBALANCE, .off = true), ENOENT);
	expect(listed(KBD_A_MOVE));
	expect_eq(GOAL(KBD_TO_LEAVE, .node = 4, .off = true), 0);
	expect_eq(listed(KBD_A_MOVE), 0);
	w.frozen = false;
	w.outvoted = true;
	GOAL(KBD_TO_LEAVE, .node = 4);
	pass(10);
	expect(listed(KBD_A_GOAL) && says("majority"));
	expect_eq(GOAL(KBD_TO_LEAVE, .node = 4), 0);
	w.outvoted = false;
	pass(1);
	expect(!listed(KBD_A_GOAL) && !w.node[4].daemon);
	expect_eq(boot(4, ""), EIDRM);
	w.node[4].daemon = true;
	pass(1);
	expect_eq(boot(4, ""), 0);
	w.node[1].alive = false;
	GOAL(KBD_TO_LEAVE, .node = 1);
	pass(20);
	expect(!w.node[1].daemon && replicas(4) == 16);
	end();
}

static void only_copy(void)
{
	struct kbd_buf buf = { 0 };
	struct kbd_partition *part;
	size_t nest;
	s32 id;

	begin(KBD_LEVEL, 3);
	part = create("t", 1, 1, NULL)->partition;
	id = part->leader;
	w.node[id].alive = false;
	pass(5);
	expect_eq(GOAL(KBD_TO_LEAVE, .node = id), 0);
	pass(60);
	expect(listed(KBD_A_GOAL) && says("permanently lost"));
	w.node[id].wiped = true;
	expect_eq(boot(id, ""), 0);
	pass(60);
	expect(listed(KBD_A_GOAL) && part->leader == KBD_NO_BROKER);
	kbd_begin(&buf, KBD_ELECT);
	kbd_put_u8(&buf, KBD_A_UNCLEAN, 1);
	nest = kbd_nest(&buf, KBD_A_REPLICA);
	kbd_put_text(&buf, KBROKER_A_REPLICA_TOPIC, "t");
	kbd_put_u32(&buf, KBROKER_A_REPLICA_PARTITION, 0);
	kbd_nest_end(&buf, nest);
	expect_eq(ask(&buf), 0);
	pass(40);
	expect(!listed(KBD_A_GOAL) && !w.node[id].daemon && part->leader != KBD_NO_BROKER);
	end();
}

static void factor(void)
{
	struct kbd_topic *topic, *own;

	begin(KBD_LEVEL, 5);
	topic = create("t", 5, 1, NULL);
	own = create("own", 5, 3, "2");
	expect_eq(GOAL(KBD_TO_REPLICATE, .topic = "t", .factor = 6), ENOLINK);
	expect_eq(GOAL(KBD_TO_REPLICATE, .topic = "own", .factor = 1), EINVAL);
	expect_eq(GOAL(KBD_TO_REPLICATE, .topic = "none", .factor = 1), ENOENT);
	w.frozen = true;
	GOAL(KBD_TO_REBALANCE, .factor = 5);
	pass(5);
	expect(listed(KBD_A_MOVE) && topic->partition[0].min_isr == 1);
	w.frozen = false;
	pass(10);
	expect(topic->factor == 5 && topic->partition[0].min_isr == 3);
	expect(own->factor == 5 && own->partition[0].min_isr == 2);
	expect_eq(GOAL(KBD_TO_REPLICATE, .topic = "t", .factor = 2), 0);
	pass(5);
	expect(topic->factor == 2 && topic->partition[4].replicas.count == 2 && !topic->configs);
	expect_eq(listed(KBD_A_GOAL), 0);
	end();
}

static void internal(void)
{
	struct kbd_topic *topic;
	s32 id;

	begin(KBD_LEVEL, 1);
	topic = create(OFFSETS, 8, 1, NULL);
	for (id = 2; id <= 4; id++) {
		boot(id, "");
		pass(15);
		expect_eq(topic->factor, id < 3 ? id : 3);
		expect(leaders(id) >= 2);
	}
	expect_eq(topic->partition[0].min_isr, 2);
	for (id = 1; id <= 3; id++) {
		expect_eq(GOAL(KBD_TO_LEAVE, .node = id), 0);
		pass(15);
		expect(topic->factor == 4 - id && !w.node[id].daemon);
	}
	expect_eq(topic->partition[0].min_isr, 1);
	expect_eq(GOAL(KBD_TO_LEAVE, .node = 4), EBUSY);
	end();
}

static void heal(void)
{
	begin(KBD_LEVEL, 4);
	create("t", 8, 3, NULL);
	w.node[4].alive = false;
	pass(890);
	expect_eq(replicas(4), 6);
	kbd_controller_lead(w.ctl, true, w.now);
	w.node[1].full = true;
	pass(20);
	expect(replicas(1) == 6 && replicas(4) == 2 && listed(KBD_A_MESSAGE));
	w.node[1].full = false;
	pass(40);
	expect_eq(replicas(4), 0);
	boot(4, "");
	pass(15);
	expect(replicas(4) == 6 && leaders(4) == 2 && !kbd_goals_flags(w.state, 4));
	end();
}

static void hurry(void)
{
	begin(KBD_LEVEL, 4);
	create("t", 8, 3, NULL);
	GOAL(KBD_TO_HEAL, .after = 1000);
	w.node[4].alive = false;
	w.frozen = true;
	pass(25);
	expect_eq(w.state->goals.rate, KBD_MOVE_RATE);
	pass(50);
	expect_eq(w.state->goals.rate, 4 * KBD_MOVE_RATE);
	GOAL(KBD_TO_REBALANCE, .rate = 1000);
	pass(70);
	expect_eq(w.state->goals.rate, 1000);
	w.frozen = false;
	pass(60);
	expect(!replicas(4) && w.state->goals.rate == KBD_MOVE_RATE);
	end();
}

static void outage(void)
{
	static const char *const racks[] = { "a", "b", "c" };
	s32 id;

	begin(KBD_LEVEL, 0);
	for (id = 1; id <= 6; id++)
		boot(id, racks[id % 3]);
	create("t", 12, 3, NULL);
	expect_eq(GOAL(KBD_TO_HEAL, .after = 10), EINVAL);
	GOAL(KBD_TO_HEAL, .after = 5000);
	w.node[1].alive = false;
	w.node[2].alive = false;
	pass(30);
	expect(!w.reports && listed(KBD_A_MESSAGE) && says("several"));
	w.node[4].alive = false;
	pass(1);
	w.node[2].alive = true;
	pass(30);
	expect_eq(replicas(1) + replicas(4), 0);
	end();
}

static void pinned(void)
{
	struct kbd_topic *topic;
	u32 i;

	begin(KBD_LEVEL, 2);
	topic = create("t", 6, 1, NULL);
	for (i = 0; i < topic->partitions; i++)
		reassign("t", i, SET(1));
	boot(3, "");
	pass(15);
	expect(replicas(1) == 6 && !kbd_goals_flags(w.state, 3));
	GOAL(KBD_TO_REBALANCE);
	pass(10);
	expect_eq(replicas(1), 2);
	end();
}

static void late_share(void)
{
	begin(KBD_LEVEL, 3);
	create("t", 8, 3, NULL);
	w.node[3].alive = false;
	pass(5);
	expect(!listed(KBD_A_MESSAGE));
	boot(4, "");
	pass(15);
	expect(!replicas(4) && listed(KBD_A_MESSAGE) && says("broker 3 does not respond"));
	w.node[3].alive = true;
	pass(15);
	expect(replicas(4) == 6 && !listed(KBD_A_MESSAGE));
	end();
}

static void maintenance(void)
{
	begin(KBD_LEVEL, 4);
	create("t", 8, 3, NULL);
	create("single", 4, 1, NULL);
	GOAL(KBD_TO_HEAL, .after = 1000);
	expect_eq(GOAL(KBD_TO_MAINTAIN, .node = 7), ENOENT);
	GOAL(KBD_TO_MAINTAIN, .node = 1);
	create("later", 4, 4, NULL);
	expect_eq(leaders(1), 1);
	w.node[1].alive = false;
	pass(20);
	boot(1, "");
	pass(310);
	expect(replicas(1) == 11 && leaders(1) == 1);
	GOAL(KBD_TO_MAINTAIN, .node = 1, .off = true);
	expect_eq(leaders(1), 4);
	/* It also gets back what it catches up with only afterwards. */
	GOAL(KBD_TO_MAINTAIN, .node = 1);
	w.frozen = true;
	boot(1, "");
	GOAL(KBD_TO_MAINTAIN, .node = 1, .off = true);
	pass(2);
	w.frozen = false;
	pass(300);
	expect_eq(leaders(1), 4);
	end();
}

static void single_replicas(void)
{
	begin(KBD_LEVEL, 1);
	create("t", 6, 1, NULL);
	boot(2, "");
	pass(15);
	expect(replicas(1) == 6 && !kbd_goals_flags(w.state, 2));
	end();
}

/* The number of findings of @kind, for a cluster whose daemons are those of @facts */
static unsigned int found(enum kbd_finding_kind kind, struct kbd_health_facts *facts)
{
	struct kbd_attr attr, finding[KBD_FINDING_END];
	struct kbd_buf buf = { 0 };
	unsigned int count = 0;
	size_t pos = 0;

	kbd_controller_facts(w.ctl, facts, w.now);
	kbd_begin(&buf, KBD_ANSWER);
	kbd_health_put(&buf, w.state, facts);
	on_reply(NULL, 0, buf.data, buf.len);
	kbd_buf_free(&buf);
	while (kbd_each(w.answer.body, w.answer.len, &pos, &attr)) {
		if (attr.type != KBD_A_FINDING)
			continue;
		kbd_open(&attr, finding, KBD_FINDING_END);
		count += !kind || kbd_u8(&finding[KBD_FINDING_KIND]) == kind;
	}
	return count;
}

#define FOUND(kind)	found(kind, &(struct kbd_health_facts) { 0 })

static u32 health(enum kbd_health_attr which)
{
	struct kbd_attr attr[KBD_HEALTH_END];

	kbd_open(&w.answer.attr[KBD_A_HEALTH], attr, KBD_HEALTH_END);
	return kbd_u32(&attr[which]);
}

static void racks_again(void)
{
	static const char *const racks[] = { "", "a", "a", "b", "c" };
	s32 id;

	begin(KBD_LEVEL, 0);
	for (id = 1; id <= 4; id++)
		boot(id, racks[id]);
	create("t", 12, 3, NULL);
	GOAL(KBD_TO_HEAL, .after = 5000);
	w.node[4].alive = false;
	pass(40);
	expect_eq(replicas(4), 0);
	w.node[4].alive = true;
	pass(1);
	expect(FOUND(KBD_FOUND_FEW_RACKS) && health(KBD_HEALTH_FEW_RACKS) == 12);
	pass(60);
	expect_eq(replicas(4), 12);
	expect_eq(FOUND(0), 0);
	end();
}

static void cancelled_reassignment(void)
{
	struct kbd_ref ref = { 0 };

	begin(KBD_LEVEL, 2);
	GOAL(KBD_TO_HEAL, .off = true);
	ref.topic = create("t", 1, 2, "2");
	boot(3, "");
	boot(4, "");
	w.frozen = true;
	expect_eq(reassign("t", 0, SET(3, 4)), 0);
	catch_up(&ref, 3);
	w.node[2].alive = false;
	pass(2);
	expect(reassign("t", 0, SET(1, 2)) == EBUSY && says("broker 3"));
	expect_eq(ref.topic->partition->isr.count, 2);
	expect_eq(reassign("t", 0, SET(1, 3)), 0);
	end();
}

static void removed_target(void)
{
	struct kbd_buf buf = { 0 };

	begin(KBD_LEVEL, 2);
	GOAL(KBD_TO_HEAL, .off = true);
	create("t", 1, 2, NULL);
	boot(3, "");
	w.node[3].alive = false;
	pass(2);
	expect_eq(GOAL(KBD_TO_MOVE, .to = SET(1, 3)), 0);
	pass(2);
	expect(listed(KBD_A_GOAL) && says("leave --id 3"));
	begin_as(&buf, KBD_REMOVE, 3);
	expect_eq(ask(&buf), 0);
	expect_eq(listed(KBD_A_GOAL), 0);
	end();
}

static void two_dead(void)
{
	begin(KBD_LEVEL, 5);
	create("t", 10, 3, NULL);
	expect_eq(GOAL(KBD_TO_REPLACE, .node = 1), EBUSY);
	w.node[1].alive = false;
	w.node[2].alive = false;
	pass(2);
	expect(listed(KBD_A_MESSAGE) && says("heal --now"));
	expect(!GOAL(KBD_TO_REPLACE, .node = 1) && !GOAL(KBD_TO_REPLACE, .node = 2));
	expect_eq(listed(KBD_A_GOAL), 2);
	pass(60);
	expect(!replicas(1) && !replicas(2) && !listed(KBD_A_GOAL));
	w.node[1].alive = true;
	w.node[2].alive = true;
	pass(60);
	expect(replicas(1) == 6 && !kbd_goals_flags(w.state, 1));
	end();
}

static void cramped(void)
{
	begin_uneven();
	w.node[4].full = true;
	expect_eq(GOAL(KBD_TO_REBALANCE), 0);
	pass(10);
	expect(!listed(KBD_A_GOAL) && !replicas(4));
	PLAN(KBD_TO_REBALANCE);
	pass(1);
	expect(!PLAN(KBD_TO_REBALANCE) && says("remain unbalanced"));
	end();
}

static void out_of_reach(void)
{
	begin(KBD_LEVEL, 3);
	create("t", 12, 3, NULL);
	w.node[4].walled = true;
	boot(4, "");
	pass(15);
	expect(!replicas(4) && FOUND(KBD_FOUND_BROKER_UNREACHED));
	create("u", 4, 3, NULL);
	expect(replicas(4) == 3 && !leaders(4));
	w.node[4].walled = false;
	pass(30);
	expect(replicas(4) == 12 && leaders(4) == 4 && !FOUND(0));
	end();
}

static void pause_node(s32 id)
{
	w.node[id].alive = false;
	pass(2);
	w.node[id].alive = true;
}

static void pauses(void)
{
	int round;

	begin(KBD_LEVEL, 3);
	create("t", 3, 3, NULL);
	pause_node(1);
	pass(310);
	expect_eq(leaders(1), 1);
	for (round = 0; round < 4; round++) {
		pause_node(1);
		pass(310);
		expect_eq(leaders(1), 0);
	}
	pass(900);
	expect_eq(leaders(1), 1);
	end();
}

static void judgement(void)
{
	struct kbd_health_daemon daemons[] = {
		{ .id = 1, .rack = "a", .voter = true, .answers = true, .up = true },
		{ .id = 2, .rack = "b", .voter = true, .answers = true, .up = true },
		{ .id = 3, .rack = "c", .voter = true, .answers = true, .up = true },
	};
	struct kbd_health_facts facts = { .daemons = 3, .daemon = daemons };

	begin(KBD_LEVEL, 3);
	create("t", 3, 3, NULL);
	expect_eq(found(0, &facts), 0);
	expect(health(KBD_HEALTH_VOTERS_MAY_FAIL) == 1 && health(KBD_HEALTH_BROKERS_MAY_FAIL) == 1);
	daemons[1].rack = "a";
	expect(found(0, &facts) == 1 && found(KBD_FOUND_VOTES_IN_RACK, &facts));
	daemons[2].up = false;
	expect(found(KBD_FOUND_DAEMON_BEHIND, &facts) && !health(KBD_HEALTH_VOTERS_MAY_FAIL));
	daemons[2].answers = false;
	expect(found(KBD_FOUND_DAEMON_SILENT, &facts) && health(KBD_HEALTH_VOTERS_UP) == 2);
	w.node[3].alive = false;
	pass(1);
	expect(FOUND(0) == 2 && FOUND(KBD_FOUND_BROKER_DOWN) && FOUND(KBD_FOUND_BEHIND));
	expect_eq(health(KBD_HEALTH_BROKERS_MAY_FAIL), 0);
	create("u", 4, 2, NULL);
	expect(FOUND(KBD_FOUND_FEW_REPLICAS) && health(KBD_HEALTH_FEW_REPLICAS) == 4);
	w.node[2].alive = false;
	pass(1);
	expect(FOUND(KBD_FOUND_READ_ONLY) && !FOUND(KBD_FOUND_LEADERLESS));
	w.node[1].alive = false;
	pass(1);
	expect(FOUND(KBD_FOUND_LEADERLESS));
	end();
}

static bool differs(const struct kbd_state *state)
{
	struct kbd_buf buf = { 0 };
	struct kbd_message msg;
	char why[KBD_WHY_SIZE];
	bool result;

	kbd_begin(&buf, KBD_HEARTBEAT);
	kbd_history_put(&buf, state);
	result = !kbd_decode(&msg, buf.data, buf.len, why) && kbd_controller_differs(w.ctl, &msg);
	kbd_buf_free(&buf);
	return result;
}

static void history(void)
{
	struct kbd_buf buf = { 0 };
	struct kbd_result result;
	struct kbd_message msg;
	struct kbd_state *copy;
	size_t at;

	begin(KBD_LEVEL, 1);
	kbd_state_save(w.state, &buf);
	expect(!kbd_snapshot_is_damaged(buf.data, buf.len));
	for (at = 0; at < buf.len; at++) {
		buf.data[at] ^= 4;
		expect(kbd_snapshot_is_damaged(buf.data, buf.len));
		buf.data[at] ^= 4;
		/* The bytes before the level are a whole snapshot of level 0. */
		if (at != KBD_HEADER_SIZE + 48)
			expect(kbd_snapshot_is_damaged(buf.data, at));
	}
	copy = kbd_state_load(buf.data, buf.len, result.text);
	create("t", 1, 1, NULL);
	create("u", 1, 1, NULL);
	expect(!differs(w.state) && !differs(copy));
	kbd_begin(&buf, KBD_ELECT);
	kbd_decode(&msg, buf.data, buf.len, result.text);
	kbd_apply(copy, copy->index + 1, &msg, &result);
	expect(differs(copy));
	kbd_state_free(copy);
	kbd_buf_free(&buf);
	end();
}

/* ---- sick nodes ---- */

static unsigned int in_sync(s32 id)
{
	const struct kbd_partition *part;
	struct kbd_walk walk = { 0 };
	unsigned int count = 0;

	while ((part = kbd_state_walk(w.state, &walk)))
		count += kbd_set_has(&part->isr, id);
	return count;
}

static void begin_well(int nodes)
{
	begin(KBD_LEVEL, nodes);
	create("t", nodes, 3, NULL);
	pass(1);
}

static bool rests(unsigned int seconds)
{
	u64 index = w.state->index;

	pass(seconds);
	return index == w.state->index;
}

static void cure_all(void)
{
	memset(w.ill, 0, sizeof(w.ill));
}

static void begin_working(u32 drain_ms)
{
	begin_well(4);
	w.drain_ms = drain_ms;
	w.working = true;
	pass(1);
}

static void drained_return(void)
{
	begin_working(3600000);
	pause_node(1);
	expect(!leaders(1));
	pass(700);
	expect(!leaders(1));
	w.working = false;
	pass(2);
	expect_eq(leaders(1), 1);
	end();
}

static void drained_in_order(void)
{
	begin_working(10000);
	GOAL(KBD_TO_MAINTAIN, .node = 1);
	GOAL(KBD_TO_MAINTAIN, .node = 1, .off = true);
	expect(rests(9));
	pass(4);
	expect(!leaders(1) && rests(7));
	pass(5);
	expect(leaders(1) == 1 && !kbd_goals_flags(w.state, 1));
	end();
}

static void drained_leave(void)
{
	begin_working(3600000);
	GOAL(KBD_TO_LEAVE, .node = 1);
	expect(rests(100));
	w.ill[2].broken = true;
	pass(4);
	expect(!leaders(2) && leaders(1));
	cure_all();
	boot(2, "");
	kbd_controller_lead(w.ctl, true, w.now);
	pass(20);
	expect(leaders(1));
	w.working = false;
	pass(100);
	expect(!kbd_member_find(w.state, 1));
	end();
}

/* Broker 1 leads, and asks to add broker 2, which ends the move to that one. */
static const struct kbd_partition *begin_arrival(void)
{
	const struct kbd_topic *topic;
	struct kbd_buf buf = { 0 };
	u8 epochs[2][8] = { 0 };
	size_t nest;

	begin(KBD_LEVEL, 3);
	topic = create("t", 1, 1, NULL);
	reassign("t", 0, SET(1));
	pass(1);
	reassign("t", 0, SET(2));
	w.frozen = true;
	w.working = true;
	w.drain_ms = 3600000;
	pass(1);
	epochs[0][7] = w.node[1].epoch;
	epochs[1][7] = w.node[2].epoch;
	begin_as(&buf, KBD_ISR, 1);
	nest = kbd_nest(&buf, KBD_A_ISR);
	kbd_put(&buf, KBROKER_A_REQUEST_TOPIC_ID, topic->id, KBD_UUID_SIZE);
	kbd_put_u32(&buf, KBROKER_A_REQUEST_LEADER_EPOCH, topic->partition->leader_epoch);
	kbd_put_u32(&buf, KBROKER_A_REQUEST_PARTITION_EPOCH, topic->partition->partition_epoch);
	kbd_put_set(&buf, KBROKER_A_REQUEST_ISR, SET(1, 2));
	kbd_put(&buf, KBROKER_A_REQUEST_ISR_EPOCHS, epochs, sizeof(epochs));
	kbd_nest_end(&buf, nest);
	ask(&buf);
	pass(20);
	expect_eq(topic->partition->leader, 1);
	return topic->partition;
}

static void drained_arrival(void)
{
	const struct kbd_partition *part = begin_arrival();
	s32 epoch = part->partition_epoch;

	w.node[2].alive = false;
	pass(2);
	expect(part->leader == 1 && part->partition_epoch > epoch);
	end();
	part = begin_arrival();
	pass(45);
	expect_eq(part->leader, 2);
	end();
}

static void dead_disk(void)
{
	begin_well(4);
	GOAL(KBD_TO_HEAL, .after = 20000);
	w.ill[1].broken = true;
	w.pushy = true;
	expect_eq(FOUND(KBD_FOUND_DISK_FAILED), 1);
	pass(4);
	expect(!leaders(1) && !in_sync(1));
	create("u", 4, 3, NULL);
	expect_eq(replicas(1), 3);
	pause_node(1);
	expect(FOUND(KBD_FOUND_DISK_FAILED) && FOUND(KBD_FOUND_BROKER_DOWN));
	pass(22);
	expect(!replicas(1) && FOUND(0) == 1);
	w.node[1].alive = false;
	pass(1);
	kbd_controller_lead(w.ctl, true, w.now);
	expect(FOUND(KBD_FOUND_DISK_FAILED));
	cure_all();
	boot(1, "");
	pass(15);
	expect(replicas(1) == 6 && !kbd_goals_flags(w.state, 1) && !FOUND(0));
	end();
}

static void hanging_disk(void)
{
	int round;

	begin_well(3);
	for (round = 0; round < 5; round++) {
		w.ill[1].hung_ms = w.now;
		expect(rests(4) && !FOUND(0));
		w.ill[1] = (struct ailments) { .disk_ms = 4000 };
		expect(rests(2) && !FOUND(0));
		cure_all();
		expect(rests(10));
	}
	w.ill[1].hung_ms = w.now;
	pass(6);
	create("u", 3, 3, NULL);
	expect(!leaders(1) && !in_sync(1) && FOUND(KBD_FOUND_DISK_FAILED) && rests(60));
	cure_all();
	pass(3);
	expect(!leaders(1) && in_sync(1) == 6 && FOUND(0) == 1 && FOUND(KBD_FOUND_WAS_SICK));
	pass(28);
	expect(leaders(1) == 2 && !FOUND(0));
	end();
}

static void last_replica(void)
{
	const struct kbd_partition *part;

	begin(KBD_LEVEL, 3);
	part = create("t", 1, 2, "2")->partition;
	reassign("t", 0, SET(1, 2));
	pass(1);
	w.node[2].alive = false;
	w.ill[1].broken = true;
	pass(5);
	expect(part->leader == 1 && (kbd_goals_flags(w.state, 1) & KBD_NODE_IS_FAILED));
	w.frozen = true;
	w.node[2].alive = true;
	pass(1);
	expect(part->leader == 2 && kbd_set_equal(&part->elr, SET(1)));
	pause_node(2);
	expect_eq(part->leader, KBD_NO_BROKER);
	pass(1);
	expect_eq(part->leader, 2);
	end();
}

static void slow_disk(void)
{
	begin_well(3);
	GOAL(KBD_TO_HEAL, .after = 1000);
	create("all", 3, 3, "3");
	create("two", 3, 2, NULL);
	w.ill[1].disk_ms = 200;
	expect(rests(30));
	w.ill[1].disk_ms = 2000;
	pass(11);
	expect(!leaders(1) && in_sync(1) == 5 && FOUND(KBD_FOUND_DISK_SLOW) && rests(60));
	/* The sets need it again while another node is away, or about to be. */
	pause_node(2);
	expect_eq(in_sync(1), 8);
	pass(1);
	expect_eq(in_sync(1), 5);
	GOAL(KBD_TO_MAINTAIN, .node = 2);
	pass(1);
	expect_eq(in_sync(1), 8);
	end();
}

static void slow_move(void)
{
	begin_well(4);
	w.ill[1].disk_ms = 2000;
	pass(11);
	expect_eq(GOAL(KBD_TO_LEAVE, .node = 1), 0);
	pass(10);
	expect(!kbd_member_find(w.state, 1));
	w.ill[2].disk_ms = 2000;
	GOAL(KBD_TO_HEAL, .off = true);
	boot(5, "");
	pass(11);
	expect_eq(GOAL(KBD_TO_LEAVE, .node = 3), 0);
	pass(10);
	expect(!kbd_member_find(w.state, 3) && replicas(2) == 4 && !in_sync(2));
	end();
}

/* The disk is slow only under load. */
static void relapses(void)
{
	unsigned int hold;

	begin_well(3);
	for (hold = 30; hold <= 240; hold *= 2) {
		w.ill[1].disk_ms = 2000;
		pass(11);
		cure_all();
		kbd_controller_lead(w.ctl, true, w.now);
		expect(rests(hold - 11) && !in_sync(1));
		pass(2);
		expect(in_sync(1) == 3 && !leaders(1));
	}
	pass(3700);
	w.ill[1].deaf = true;
	pass(6);
	expect(!leaders(1) && in_sync(1) == 3 && FOUND(KBD_FOUND_LISTENER_FAILED));
	cure_all();
	pass(31);
	expect_eq(leaders(1), 1);
	end();
}

static void bad_links(void)
{
	int nodes;

	for (nodes = 3; nodes <= 5; nodes++) {
		begin_well(nodes);
		w.ill[1].cut = 1 << 2;
		expect(rests(30) && FOUND(0) == 2 && FOUND(KBD_FOUND_BROKERS_CUT) == 2);
		w.ill[1].cut = ~0;
		pass(6);
		expect(!leaders(1) && !in_sync(1) && in_sync(2) == 3);
		expect(FOUND(KBD_FOUND_LINK_FAILED) == 1 && !FOUND(KBD_FOUND_BROKERS_CUT));
		w.ill[2].cut = ~0;
		expect_eq(rests(6), nodes == 3);
		expect(!kbd_goals_flags(w.state, 3));
		end();
	}
}

static void most_sick(void)
{
	int second;
	s32 id;

	begin_well(3);
	w.ill[1].hung_ms = w.now;
	expect(rests(2));
	w.ill[2].hung_ms = w.now;
	expect(rests(60) && FOUND(KBD_FOUND_DISK_FAILED) == 2 && FOUND(KBD_FOUND_MOST_SICK));
	w.ill[1].hung_ms = 0;
	expect(rests(2));
	cure_all();
	expect(rests(5));
	w.ill[1].deaf = true;
	w.ill[2].deaf_unnoticed = true;
	expect(rests(60) && FOUND(KBD_FOUND_MOST_SICK));
	cure_all();
	for (second = 0; second < 600; second++) {
		for (id = 1; id <= 3; id++)
			w.ill[id].disk_ms = 20 + tap_random_below(4000);
		expect(rests(1));
	}
	end();
}

static void fetch_keys(s32 id, bool works)
{
	w.ill[id].tokens = works ? KBD_PROBE_OK : 0;
	w.ill[id].keys = works ? KBD_PROBE_OK : KBD_PROBE_FAILED;
	w.ill[id].keys_ms = w.now;
}

static void provider_outage(void)
{
	s32 id;

	begin_well(3);
	w.ill[1].tokens = KBD_PROBE_FAILED;
	expect(rests(30));
	for (id = 1; id <= 3; id++)
		fetch_keys(id, true);
	/* The nodes notice the outage one by one, and its end, too. */
	for (id = 1; id <= 3; id++) {
		fetch_keys(id, false);
		expect(rests(100) && !FOUND(KBD_FOUND_MOST_SICK));
	}
	for (id = 1; id <= 3; id++) {
		fetch_keys(id, true);
		expect(rests(20));
	}
	/* Now only one node is cut off from the provider. */
	fetch_keys(1, false);
	expect(rests(10));
	fetch_keys(2, true);
	pass(61);
	expect(!leaders(1) && in_sync(1) == 3);
	end();
}

static void slow_link(void)
{
	begin_well(3);
	w.ill[1].late = 1 << 2 | 1 << 3;
	expect(rests(1) && FOUND(KBD_FOUND_REPLICATION_SLOW) == 1);
	w.ill[2].late = 1 << 1;
	w.ill[3].late = 1 << 1;
	expect(rests(60) && FOUND(0) == 1 && FOUND(KBD_FOUND_REPLICATION_SLOW));
	expect(kbd_controller_verdicts(w.ctl, w.now)->chart[0].signs.delay.ms);
	end();
}

static void unrelated(void)
{
	begin_well(3);
	w.ill[2].deaf = true;
	w.ill[3].deaf = true;
	expect(rests(30));
	w.ill[1].broken = true;
	pass(4);
	expect(!in_sync(1) && !kbd_goals_flags(w.state, 2));
	end();
}

static void busy_topic(void)
{
	int nodes;

	for (nodes = 3; nodes < NODES; nodes++) {
		begin_well(nodes);
		w.ill[1].disk_ms = 900;
		w.ill[2].disk_ms = 400;
		w.ill[3].disk_ms = nodes > 3 ? 300 : 0;
		expect(rests(60) && !FOUND(0));
		end();
	}
}

static void fitful_disk(void)
{
	int second;

	begin_well(3);
	for (second = 0; second < 120; second++) {
		w.ill[1].broken = !(second % 3);
		pass(1);
		expect(second < 20 || (!leaders(1) && !in_sync(1)));
	}
	end();
}

static void fall_ill(s32 id)
{
	const struct ailments kinds[8] = {
		{ .broken = true }, { .hung_ms = w.now }, { .disk_ms = 2000 }, { .deaf = true },
		{ .cut = ~0 },
	};

	w.ill[id] = kinds[tap_random_below(8)];
}

/* Nodes 4 and 5 stay well. */
static void epidemic(void)
{
	const struct kbd_partition *part;
	int life, step;
	s32 id;

	for (life = 0; life < 10; life++) {
		tap_context("life %d", life);
		begin_well(5);
		GOAL(KBD_TO_HEAL, .after = 15000);
		for (step = 0; step < 25; step++) {
			struct kbd_walk walk = { 0 };

			fall_ill(1 + tap_random_below(3));
			if (!tap_random_below(6))
				kbd_controller_lead(w.ctl, true, w.now);
			if (!tap_random_below(6))
				boot(1 + tap_random_below(3), "");
			pass(1 + tap_random_below(20));
			expect(!kbd_goals_flags(w.state, 4) && !kbd_goals_flags(w.state, 5));
			while ((part = kbd_state_walk(w.state, &walk)))
				expect(!kbd_partition_check(part, &w.state->brokers) &&
				       part->isr.count + part->elr.count >= 2);
		}
		cure_all();
		pass(1000);
		for (id = 1; id <= 5; id++)
			expect(!kbd_goals_flags(w.state, id) && in_sync(id) == replicas(id));
		expect(!FOUND(0));
		end();
	}
}

const struct tap_case goals_cases[] = {
	{ "goals: an upgraded cluster moves nothing until healing is on", upgraded },
	{ "goals: a rebalance makes a few large moves at a time, and its rate ends with it", rebalance },
	{ "goals: small moves run together, and can be cancelled", cancel },
	{ "goals: a listed move is made, and its cancellation costs no in-sync replica", list },
	{ "goals: living and dead nodes leave, and can join again", leave },
	{ "goals: a lost node with the only copy leaves once the operator gives that up", only_copy },
	{ "goals: a default minimum follows the factor once the replicas are in sync", factor },
	{ "goals: internal topics grow and shrink with the cluster", internal },
	{ "goals: healing waits, spares full disks, and takes a node back", heal },
	{ "goals: healing raises its rate while it gains nothing", hurry },
	{ "goals: healing replaces a rack, but no nodes of several", outage },
	{ "goals: a newcomer gets nothing that the operator has placed", pinned },
	{ "goals: a newcomer waits for a silent node, and the operator hears why", late_share },
	{ "goals: a node in maintenance leads only what no other can", maintenance },
	{ "goals: a newcomer gets no partition's only replica", single_replicas },
	{ "goals: a rack that returns after healing gets a replica of each partition", racks_again },
	{ "goals: a cancelled reassignment drops no replica that the partition needs", cancelled_reassignment },
	{ "goals: a list of moves ends when a broker in it is removed", removed_target },
	{ "goals: two dead nodes are replaced when the operator says so", two_dead },
	{ "goals: a rebalance that full disks have stopped says so", cramped },
	{ "goals: a broker that cannot be reached gets no share and does not lead", out_of_reach },
	{ "goals: a broker that keeps pausing does not get its leaderships back", pauses },
	{ "drain: the return to the preferred leader waits, and a fence does not", drained_return },
	{ "drain: commands wait for a limited time, and keep their order", drained_in_order },
	{ "drain: a leave waits, and a verdict overtakes it", drained_leave },
	{ "drain: a new replica waits a minute, and its death frees the leader", drained_arrival },
	{ "health: problems, warnings, and how much more may fail", judgement },
	{ "sick: a dead disk is named, also when its node is fenced, and healed", dead_disk },
	{ "sick: short freezes move nothing, and a disk that hangs leaves the sets", hanging_disk },
	{ "sick: a failed disk gives way only to a replica with all records", last_replica },
	{ "sick: a slow disk leaves the sets that can spare it, and is not healed", slow_disk },
	{ "sick: moves end although a replica is slow", slow_move },
	{ "sick: the hold doubles with each relapse, also under a new controller", relapses },
	{ "sick: large messages that fail are blamed on the node that they share", bad_links },
	{ "sick: nothing moves if most nodes are sick or overloaded", most_sick },
	{ "sick: the listeners of most nodes do not excuse a dead disk", unrelated },
	{ "sick: an outage of the identity provider moves nothing", provider_outage },
	{ "sick: a link that is slow both ways names only its node", slow_link },
	{ "sick: the disks of a busy topic are not slow", busy_topic },
	{ "sick: a disk that fails now and then stays out", fitful_disk },
	{ "sick: random sicknesses spare healthy nodes, and leave no trace", epidemic },
	{ "history: other entries and damaged snapshots are noticed", history },
	{ }
};
