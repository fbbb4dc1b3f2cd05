// SPDX-License-Identifier: GPL-2.0-only
/*
 * Simulates clusters from seeds: real controllers, and model brokers that join, leave, die and return while
 * replicas move. An operator sets and cancels goals. Entries are committed late or lost, plans take time, and
 * controllers change and restart from snapshots.
 *
 *	- no goal and no step leaves a partition with fewer in-sync replicas than it had or is to have
 *	- each in-sync replica has all committed bytes
 *	- all daemons have the same state
 *	- after the last fault each goal is reached, and then nothing moves
 */
#include <errno.h>
#include <linux/minmax.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "kbrokerd/controller/controller.h"
#include "kbrokerd/state/goals.h"
#include "tap.h"

#define DAEMONS		2
#define NODES		9
#define TOPICS		4
#define PARTS		10
#define LOGS		(TOPICS * PARTS)
#define PENDING_MAX	1024
#define TICK_MS		200
#define HEAL_MS		8000
#define CALM_TICKS	20000
#define MIB		(1ULL << 20)

static const char * const topic_names[TOPICS] = { KBD_TXN_TOPIC, "a", "b", "c" };
static const u8 cluster_id[KBD_UUID_SIZE] = { 0x5e };

/* A broker, whose id is its index. @life counts its starts, and @log has the sizes of its replicas. */
struct node {
	bool up;
	u8 life;
	u64 log[LOGS];
};

static struct world {
	struct kbd_controller *ctl[DAEMONS];
	int leader;
	u64 now;
	u64 index;
	/* entries that are not committed yet */
	int pending;
	struct kbd_buf entry[PENDING_MAX];
	u64 token[PENDING_MAX];
	/* a plan that is being made */
	void (*job)(void *arg);
	void *job_arg;
	u64 calls;
	u64 answers;
	struct kbd_buf answer;
	int nodes;
	int racks;
	struct node node[NODES];
	u64 committed[LOGS];
	bool failed;
} w;

static struct {
	int ended, replaced, cancelled, left, healed, takeovers;
} seen;

#define must(cond) ((cond) ? (void)0 : (w.failed = true, tap_fail(__FILE__, __LINE__, "%s", #cond)))

static int dice(int sides)
{
	return tap_random_below(sides);
}

static const struct kbd_state *state(void)
{
	return kbd_controller_state(w.ctl[w.leader]);
}

static const struct kbd_broker *broker_of(s32 id)
{
	return kbd_broker_find((struct kbd_brokers *)&state()->brokers, id);
}

static struct kbd_ref ref_of(int log)
{
	return (struct kbd_ref) { kbd_topic_find(state(), topic_names[log / PARTS]), log % PARTS };
}

static const struct kbd_partition *part_of(int log)
{
	static const struct kbd_partition none = { .leader = KBD_NO_BROKER };
	struct kbd_ref ref = ref_of(log);

	return ref.topic && ref.partition < ref.topic->partitions ? &ref.topic->partition[ref.partition] : &none;
}

/* ---- the daemons ---- */

static int on_propose(void *arg, const void *entry, size_t len, u64 token)
{
	if (arg != &w.ctl[w.leader] || w.pending == PENDING_MAX)
		return -EAGAIN;
	kbd_copy(&w.entry[w.pending], entry, len);
	w.token[w.pending++] = token;
	return 0;
}

static void on_reply(void *arg, u64 call, const void *answer, size_t len)
{
	(void)arg;
	w.answers++;
	if (call == w.calls)
		kbd_copy(&w.answer, answer, len);
}

static void on_applied(void *arg, u64 index, const struct kbd_touched *touched)
{
	(void)arg;
	must(!touched || index == w.index);
}

static void on_random(void *arg, void *buf, size_t len)
{
	(void)arg;
	while (len)
		((u8 *)buf)[--len] = dice(256);
}

static void on_log(void *arg, const char *text)
{
	(void)arg;
	seen.healed += !!strstr(text, "unreachable for too long");
}

static void finish_job(void)
{
	if (w.job)
		w.job(w.job_arg);
	w.job = NULL;
}

static void on_work(void *arg, void (*job)(void *), void *job_arg)
{
	(void)arg;
	finish_job();
	w.job = job;
	w.job_arg = job_arg;
}

static void start_daemon(int i)
{
	static const struct kbd_controller_ops ops = {
		.propose = on_propose, .reply = on_reply, .applied = on_applied, .random = on_random, .log = on_log,
		.work = on_work,
	};

	w.ctl[i] = kbd_controller_new(&ops, &w.ctl[i], NULL);
}

/* @fault: the entry may fence brokers */
static void check_log(int log, const struct kbd_partition *was, bool fault)
{
	const struct kbd_partition *part = part_of(log);
	int id;

	if (!was->replicas.count || !memcmp(part, was, sizeof(*was)))
		return;
	must(!kbd_partition_check(part, &state()->brokers));
	must(part->isr.count + part->elr.count);
	must(fault || part->isr.count >= min(was->isr.count, kbd_goals_replicas(part)->count));
	must(fault || was->leader == KBD_NO_BROKER || part->leader != KBD_NO_BROKER);
	for (id = 0; id < w.nodes; id++) {
		if (!kbd_set_has(&part->replicas, id))
			w.node[id].log[log] = 0;
		must(!kbd_set_has(&part->isr, id) || w.node[id].log[log] == w.committed[log]);
	}
	if (!was->target.count || kbd_set_equal(&was->target, &part->target))
		return;
	if (part->target.count)
		seen.replaced++;
	else if (kbd_set_equal(&was->target, &part->replicas))
		seen.ended++;
	else
		seen.cancelled++;
}

static void compare_daemons(void)
{
	struct kbd_buf first = { 0 }, second = { 0 };

	kbd_state_save(kbd_controller_state(w.ctl[0]), &first);
	kbd_state_save(kbd_controller_state(w.ctl[1]), &second);
	w.failed |= !expect_bytes(first.data, first.len, second.data, second.len);
	kbd_buf_free(&first);
	kbd_buf_free(&second);
}

static struct kbd_message decode(const struct kbd_buf *buf)
{
	struct kbd_message msg;
	char why[KBD_WHY_SIZE];

	must(!kbd_decode(&msg, buf->data, buf->len, why));
	return msg;
}

static void commit(void)
{
	struct kbd_partition was[LOGS];
	int n, i;

	for (n = 0; n < w.pending; n++) {
		int kind = decode(&w.entry[n]).kind;

		for (i = 0; i < LOGS; i++)
			was[i] = *part_of(i);
		w.index++;
		for (i = 0; i < DAEMONS; i++)
			must(!kbd_controller_apply(w.ctl[i], w.index, w.entry[n].data, w.entry[n].len,
						   i == w.leader ? w.token[n] : 0, w.now));
		for (i = 0; i < LOGS; i++)
			check_log(i, &was[i], kind == KBD_SESSIONS || kind == KBD_REGISTER);
	}
	if (w.pending)
		compare_daemons();
	w.pending = 0;
}

/* The other daemon takes over, maybe after a restart. The last entries may be lost, or be committed under it. */
static void take_over(void)
{
	int old = w.leader;
	size_t len;
	void *data;

	kbd_controller_lead(w.ctl[old], false, w.now);
	w.pending = dice(w.pending + 1);
	memset(w.token, 0, sizeof(w.token));
	w.leader = !old;
	if (dice(2)) {
		finish_job();
		kbd_controller_tick(w.ctl[w.leader], w.now);
		kbd_controller_free(w.ctl[w.leader]);
		start_daemon(w.leader);
		kbd_controller_snapshot(w.ctl[old], &data, &len);
		must(!kbd_controller_restore(w.ctl[w.leader], data, len));
		free(data);
	}
	commit();
	kbd_controller_lead(w.ctl[w.leader], true, w.now);
	seen.takeovers++;
}

static void call(struct kbd_buf *buf)
{
	kbd_begin(&w.answer, KBD_ANSWER);
	kbd_controller_rpc(w.ctl[w.leader], ++w.calls, buf->data, buf->len, w.now);
	kbd_buf_free(buf);
}

/* Wait for the answer to the last call. */
static bool accepted(void)
{
	struct kbd_message answer;

	commit();
	answer = decode(&w.answer);
	return !kbd_u32(&answer.attr[KBD_A_ERROR]);
}

/* ---- the brokers ---- */

static void begin_as(struct kbd_buf *buf, enum kbd_kind kind, s32 id)
{
	size_t peer;

	kbd_begin(buf, kind);
	peer = kbd_nest(buf, KBD_A_PEER);
	kbd_put_u32(buf, KBROKER_A_PEER_ID, id);
	kbd_put_u64(buf, KBROKER_A_PEER_EPOCH, broker_of(id)->epoch);
	kbd_nest_end(buf, peer);
}

static void start_node(s32 id)
{
	const u8 directory[KBD_UUID_SIZE] = { 1, id }, incarnation[KBD_UUID_SIZE] = { 2, id, ++w.node[id].life };
	const char rack[] = { w.racks ? 'a' + id % w.racks : 0, 0 };
	struct kbd_buf buf = { 0 };
	struct kbd_message answer;
	size_t outer, nest;

	kbd_begin(&buf, KBD_REGISTER);
	outer = kbd_nest(&buf, KBD_A_BROKER);
	nest = kbd_nest(&buf, KBD_A_PEER);
	kbd_put_u32(&buf, KBROKER_A_PEER_ID, id);
	kbd_put_text(&buf, KBROKER_A_PEER_RACK, rack);
	kbd_nest_end(&buf, nest);
	nest = kbd_nest(&buf, KBD_A_CLUSTER);
	kbd_put(&buf, KBROKER_A_CLUSTER_INCARNATION, incarnation, KBD_UUID_SIZE);
	kbd_put(&buf, KBROKER_A_CLUSTER_DIRECTORY_ID, directory, KBD_UUID_SIZE);
	kbd_put(&buf, KBROKER_A_CLUSTER_CLUSTER_ID, cluster_id, KBD_UUID_SIZE);
	kbd_nest_end(&buf, nest);
	kbd_nest_end(&buf, outer);
	call(&buf);
	w.node[id].up = accepted();
	/* A new controller puts off a restart, so the node goes on as after a pause. */
	answer = decode(&w.answer);
	w.node[id].up |= kbd_u32(&answer.attr[KBD_A_ERROR]) == EAGAIN;
	must(w.node[id].up || kbd_goals_departed(state(), id));
}

static void report_sizes(s32 id)
{
	struct kbd_buf buf = { 0 };
	size_t nest;
	int log;

	kbd_begin(&buf, KBD_SIZES);
	nest = kbd_nest(&buf, KBD_A_NODE);
	kbd_put_u32(&buf, KBD_NODE_ID, id);
	kbd_nest_end(&buf, nest);
	for (log = 0; log < LOGS; log++)
		if (w.node[id].log[log])
			kbd_move_put(&buf, &(struct kbd_move) { .ref = ref_of(log), .bytes = w.node[id].log[log] });
	kbd_put_u8(&buf, KBD_A_LAST, 1);
	call(&buf);
}

static void ask_for_sync(int log, s32 id)
{
	const struct kbd_partition *part = part_of(log);
	struct kbd_set isr = part->isr;
	s64 epochs[KBD_REPLICAS_MAX];
	struct kbd_buf buf = { 0 };
	int i;

	kbd_set_add(&isr, id);
	for (i = 0; i < isr.count; i++)
		epochs[i] = htobe64(broker_of(isr.id[i])->epoch);
	begin_as(&buf, KBD_REQUEST, part->leader);
	kbd_put_u8(&buf, KBROKER_A_REQUEST_KIND, KBROKER_REQUEST_KIND_ISR);
	kbd_put_text(&buf, KBROKER_A_REQUEST_TOPIC, topic_names[log / PARTS]);
	kbd_put_u32(&buf, KBROKER_A_REQUEST_PARTITION, log % PARTS);
	kbd_put_u32(&buf, KBROKER_A_REQUEST_LEADER_EPOCH, part->leader_epoch);
	kbd_put_u32(&buf, KBROKER_A_REQUEST_PARTITION_EPOCH, part->partition_epoch);
	kbd_put_set(&buf, KBROKER_A_REQUEST_ISR, &isr);
	kbd_put(&buf, KBROKER_A_REQUEST_ISR_EPOCHS, epochs, isr.count * sizeof(epochs[0]));
	call(&buf);
}

static void report_tail(s32 id, int log)
{
	struct kbd_buf buf = { 0 };
	size_t nest;

	begin_as(&buf, KBD_TAILS, id);
	nest = kbd_nest(&buf, KBD_A_REPLICA);
	kbd_put(&buf, KBROKER_A_REPLICA_TOPIC_ID, ref_of(log).topic->id, KBD_UUID_SIZE);
	kbd_put_u32(&buf, KBROKER_A_REPLICA_PARTITION, ref_of(log).partition);
	kbd_put_u32(&buf, KBROKER_A_REPLICA_LEADER_EPOCH, part_of(log)->leader_epoch);
	kbd_put_u64(&buf, KBROKER_A_REPLICA_LOG_END, w.node[id].log[log]);
	kbd_nest_end(&buf, nest);
	call(&buf);
}

static void heartbeat(s32 id)
{
	struct kbd_buf buf = { 0 };
	int i;

	for (i = 0; i < LOGS && w.now % 1000 == 0; i++)
		if (kbd_set_has(&part_of(i)->doubted, id) && part_of(i)->leader == KBD_NO_BROKER)
			report_tail(id, i);
	begin_as(&buf, KBD_HEARTBEAT, id);
	kbd_put_u64(&buf, KBD_A_INDEX, w.index);
	call(&buf);
	if (decode(&w.answer).attr[KBD_A_PROGRESS].data && w.now % 1000 == 0)
		report_sizes(id);
}

static void replicate(int log)
{
	const struct kbd_partition *part = part_of(log);
	int i;

	for (i = 0; part->leader != KBD_NO_BROKER && w.node[part->leader].up && i < part->replicas.count; i++) {
		s32 id = part->replicas.id[i];
		u64 *has = &w.node[id].log[log];

		if (!w.node[id].up || kbd_set_has(&part->isr, id))
			continue;
		*has = min(*has + dice(20) * MIB, w.committed[log]);
		if (*has == w.committed[log])
			ask_for_sync(log, id);
	}
}

/* A real leader also waits for the replicas that it has asked for; this one waits for the answer. */
static void produce(int log, u64 bytes)
{
	const struct kbd_partition *part = part_of(log);
	int i;

	if (w.pending || part->leader == KBD_NO_BROKER || part->elr.count)
		return;
	for (i = 0; i < part->isr.count; i++)
		if (!w.node[part->isr.id[i]].up)
			return;
	w.committed[log] += bytes;
	for (i = 0; i < part->isr.count; i++)
		w.node[part->isr.id[i]].log[log] += bytes;
}

static void tick(void)
{
	int i;

	w.now += TICK_MS;
	produce(dice(LOGS), MIB);
	for (i = 0; i < w.nodes; i++)
		if (w.node[i].up && broker_of(i))
			heartbeat(i);
	for (i = 0; i < LOGS; i++)
		replicate(i);
	if (dice(2))
		finish_job();
	for (i = 0; i < DAEMONS; i++)
		kbd_controller_tick(w.ctl[i], w.now);
	if (dice(4))
		commit();
}

/* ---- the operator ---- */

static void create_topic(int topic)
{
	u64 size = topic ? MIB << dice(12) : 0;
	struct kbd_buf buf = { 0 };
	int i;

	kbd_begin(&buf, KBD_REQUEST);
	kbd_put_u8(&buf, KBROKER_A_REQUEST_KIND, KBROKER_REQUEST_KIND_TOPIC_NEW);
	kbd_put_text(&buf, KBROKER_A_REQUEST_TOPIC, topic_names[topic]);
	kbd_put_u32(&buf, KBROKER_A_REQUEST_PARTITIONS, topic ? 1 + dice(PARTS) : PARTS);
	kbd_put_u16(&buf, KBROKER_A_REQUEST_REPLICATION_FACTOR, min(1 + dice(4), w.nodes));
	call(&buf);
	if (accepted())
		for (i = 0; i < PARTS; i++)
			produce(topic * PARTS + i, tap_random_below(size + 1));
}

/* @number is the node or the factor. */
static void wish(enum kbd_kind request, enum kbd_goal_kind kind, int number, bool off)
{
	struct kbd_move move = { .ref = ref_of(dice(LOGS)) };
	struct kbd_buf buf = { 0 };
	size_t nest;

	kbd_begin(&buf, request);
	nest = kbd_nest(&buf, KBD_A_GOAL);
	kbd_put_u8(&buf, KBD_GOAL_KIND, kind);
	kbd_put_u8(&buf, KBD_GOAL_OFF, off);
	if (kind == KBD_TO_LEAVE || kind == KBD_TO_MAINTAIN)
		kbd_put_u32(&buf, KBD_GOAL_NODE, number);
	else if (kind == KBD_TO_HEAL)
		kbd_put_u64(&buf, KBD_GOAL_AFTER, HEAL_MS);
	else if (kind != KBD_TO_MOVE)
		kbd_put_u16(&buf, KBD_GOAL_FACTOR, number);
	if (kind == KBD_TO_REPLICATE)
		kbd_put_text(&buf, KBD_GOAL_TOPIC, topic_names[dice(TOPICS)]);
	kbd_nest_end(&buf, nest);
	if (kind == KBD_TO_MOVE && move.ref.topic) {
		while (number-- >= 0)
			kbd_set_add(&move.to, dice(w.nodes));
		kbd_move_put(&buf, &move);
	}
	call(&buf);
}

static void event(void)
{
	int what = dice(16), id = dice(w.nodes), kind = 1 + dice(KBD_TO_MAINTAIN);

	if (what < 6)
		wish(what ? KBD_GOAL : KBD_PLAN, kind, kind >= KBD_TO_LEAVE ? id : dice(5), !dice(4));
	else if (what < 8)
		take_over();
	else if (what < 10)
		w.node[id].up = false;
	else if (what < 13)
		w.node[id].up = true;
	else if (what == 13)
		start_node(id);
	else if (what == 14)
		create_topic(dice(TOPICS));
	else if (w.nodes < NODES)
		start_node(w.nodes++);
}

/* ---- a run ---- */

static struct kbd_message progress(void)
{
	struct kbd_buf buf = { 0 };

	kbd_begin(&buf, KBD_PROGRESS);
	call(&buf);
	return decode(&w.answer);
}

static bool at_rest(void)
{
	int i;

	for (i = 0; i < LOGS; i++)
		if (part_of(i)->target.count || part_of(i)->isr.count < part_of(i)->replicas.count)
			return false;
	for (i = 0; i < w.nodes; i++)
		if (w.node[i].up && kbd_goals_flags(state(), i))
			return false;
	return !w.pending && !progress().attr[KBD_A_GOAL].data;
}

static void print_set(const char *name, const struct kbd_set *set)
{
	int i;

	for (i = 0; i < set->count; i++)
		printf("%s%d", i ? "," : name, set->id[i]);
}

static void describe(const char *when)
{
	struct kbd_message answer = progress();
	int i;

	printf("# no rest %s; %d racks: %s\n", when, w.racks, kbd_text(&answer.attr[KBD_A_MESSAGE]));
	for (i = 0; i < w.nodes; i++)
		if (broker_of(i))
			printf("# node %d: up %d, flags %#x\n", i, w.node[i].up, broker_of(i)->flags);
	for (i = 0; i < LOGS; i++) {
		if (!part_of(i)->replicas.count)
			continue;
		printf("# %s/%d", topic_names[i / PARTS], i % PARTS);
		print_set(" on ", &part_of(i)->replicas);
		print_set(" in sync ", &part_of(i)->isr);
		print_set(" to ", &part_of(i)->target);
		printf("\n");
	}
}

/* Wait until the goals are reached, and the log has had no entry for five seconds. */
static bool settle(const char *when)
{
	int quiet = 0, ticks;

	for (ticks = 0; ticks < CALM_TICKS && !w.failed; ticks++) {
		u64 index = w.index;

		tick();
		quiet = index == w.index ? quiet + 1 : 0;
		if (quiet * TICK_MS >= 5000 && at_rest())
			return true;
	}
	describe(when);
	must(ticks < CALM_TICKS);
	return false;
}

static void check_even(void)
{
	bool transactions[NODES] = { 0 };
	int a, b;

	for (a = 0; a < LOGS; a++)
		must(!part_of(a)->replicas.count || part_of(a)->leader == part_of(a)->replicas.id[0]);
	for (a = 0; a < PARTS; a++)
		transactions[part_of(a)->leader] = true;
	for (a = 0; a < w.nodes; a++) {
		const struct kbd_member *member = kbd_member_find(state(), a);

		must(!member || transactions[a]);
		for (b = 0; member && b < w.nodes; b++)
			if (broker_of(b) && !strcmp(broker_of(a)->rack, broker_of(b)->rack))
				must(member->replicas.count <= kbd_member_find(state(), b)->replicas.count + 2);
	}
}

/* A node dies for good while another one is being drained, if enough are left. */
static void lose_node(void)
{
	int count = state()->brokers.count, at = dice(count), i;
	s32 id = state()->brokers.broker[at].id, other = state()->brokers.broker[(at + 1) % count].id;

	for (i = 0; i < LOGS; i++)
		if (part_of(i)->replicas.count == 1 || part_of(i)->replicas.count > count - 2)
			return;
	wish(KBD_GOAL, KBD_TO_LEAVE, other, false);
	must(accepted());
	for (i = dice(30); i; i--)
		tick();
	w.node[id].up = false;
	if (settle("after a death"))
		must(!broker_of(other) && !kbd_member_find(state(), id)->replicas.count);
}

static void play(void)
{
	int pace = 2 + dice(12), i;

	wish(KBD_GOAL, KBD_TO_HEAL, 0, false);
	for (i = 1 + dice(6); i; i--) {
		start_node(w.nodes);
		heartbeat(w.nodes++);
	}
	commit();
	for (i = 0; i < TOPICS - 1; i++)
		create_topic(i);
	for (i = 0; i < 400 && !w.failed; i++) {
		if (!dice(pace))
			event();
		tick();
	}
	for (i = 0; i < w.nodes; i++) {
		w.node[i].up = true;
		wish(KBD_GOAL, KBD_TO_MAINTAIN, i, true);
	}
	if (!settle("after the last fault"))
		return;
	seen.left += w.nodes - state()->brokers.count;
	wish(KBD_GOAL, KBD_TO_HEAL, 0, false);
	wish(KBD_GOAL, KBD_TO_REBALANCE, min(state()->brokers.count, 2), false);
	must(accepted());
	if (!settle("after a rebalance"))
		return;
	check_even();
	lose_node();
}

static void simulate(void)
{
	struct kbd_buf init = { 0 };
	size_t nest;
	int i;

	w = (struct world) { .now = 1000000, .racks = dice(4) };
	for (i = 0; i < DAEMONS; i++)
		start_daemon(i);
	kbd_controller_lead(w.ctl[0], true, w.now);
	kbd_begin(&init, KBD_INIT);
	kbd_put_u32(&init, KBD_A_LEVEL, KBD_LEVEL);
	nest = kbd_nest(&init, KBD_A_CLUSTER);
	kbd_put(&init, KBROKER_A_CLUSTER_CLUSTER_ID, cluster_id, KBD_UUID_SIZE);
	kbd_nest_end(&init, nest);
	call(&init);
	must(accepted());
	play();
	must(w.failed || w.answers == w.calls);
	finish_job();
	for (i = 0; i < DAEMONS; i++)
		kbd_controller_free(w.ctl[i]);
	for (i = 0; i < PENDING_MAX; i++)
		kbd_buf_free(&w.entry[i]);
	kbd_buf_free(&w.answer);
}

static void clusters(void)
{
	tap_for_seeds(30, simulate);
	printf("# %d moves ended, %d changed course, %d were undone; %d nodes left, %d were replaced; %d takeovers\n",
	       seen.ended, seen.replaced, seen.cancelled, seen.left, seen.healed, seen.takeovers);
	expect(seen.ended && seen.replaced && seen.cancelled && seen.left && seen.healed && seen.takeovers);
}

const struct tap_case moves_cases[] = {
	{ "moves: nodes join, leave and die while replicas move, and each goal is reached", clusters },
	{ }
};
