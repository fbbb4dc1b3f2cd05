// SPDX-License-Identifier: GPL-2.0-only
/* The planner against its properties. The checks use nothing of it but planner.h. */
#include <linux/minmax.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "kbrokerd/controller/planner.h"
#include "tap.h"

#define BROKERS		50
#define PARTITIONS	50000
#define MIB		(1ULL << 20)
#define ALL_TOPICS	(-1)

/* A broker's id is its index. Those from in.brokers on are not in the input. */
static struct kbd_plan_broker broker[BROKERS];
static struct kbd_plan_partition part[PARTITIONS];
static struct kbd_plan_input in = { .broker = broker, .partition = part };
static struct kbd_plan plan;
static int topics;
static int plans, second_plans;
static double plan_ms;

static int below(int limit)
{
	return tap_random_below(limit);
}

static void for_clusters(int count, void (*test)(void))
{
	tap_for_seeds(count, test);
	if (second_plans)
		printf("# %d of %d clusters needed a second plan\n", second_plans, plans);
	plans = 0;
	second_plans = 0;
}

/* ---- clusters ---- */

static void begin(enum kbd_plan_wish wish, int brokers, int racks)
{
	static const char * const names[] = { "a", "b", "c", "d", "e" };
	int b;

	in.wish = wish;
	in.brokers = brokers;
	in.partitions = 0;
	topics = 0;
	for (b = 0; b < brokers; b++)
		broker[b] = (struct kbd_plan_broker) { .id = b, .rack = names[b % racks] };
}

static struct kbd_plan_partition *add_partition(struct kbd_set replicas, u64 bytes)
{
	part[in.partitions] = (struct kbd_plan_partition) {
		.topic = topics, .bytes = bytes, .replicas = replicas, .isr = replicas, .leader = replicas.id[0],
	};
	return &part[in.partitions++];
}

/* Place a topic as the controller does when the cluster has only its first @on brokers. */
static void add_topic(int partitions, int factor, int on, u64 bytes)
{
	static struct kbd_brokers known;
	struct kbd_order order;
	struct kbd_set set;
	int start = below(on), i;

	known.count = on;
	for (i = 0; i < on; i++) {
		known.broker[i].id = i;
		strcpy(known.broker[i].rack, broker[i].rack);
	}
	kbd_place_order(&known, &order);
	for (i = 0; i < partitions; i++) {
		kbd_place(&known, &order, start, i, min(factor, on), &set);
		add_partition(set, bytes / 2 + tap_random_below(bytes + 1))->transactions = !topics;
	}
	topics++;
}

static struct kbd_set set_of(const char *digits)
{
	struct kbd_set set = { 0 };

	while (*digits)
		kbd_set_add(&set, *digits++ - '0');
	return set;
}

static struct kbd_set random_set(int count)
{
	struct kbd_set set = { 0 };

	while (set.count < count)
		kbd_set_add(&set, below(in.brokers));
	return set;
}

/* A cluster that has grown, with topics of all sizes, and some partitions that were moved by hand */
static void grown_cluster(enum kbd_plan_wish wish, int racks)
{
	int brokers = 2 + below(9), old = 1 + below(brokers), i;

	begin(wish, brokers, racks);
	for (i = old; i < brokers; i++)
		broker[i].newcomer = true;
	add_topic(2 * brokers, 3, old, 0);
	for (i = 1 + below(12); i; i--)
		add_topic(1 + below(below(2) ? 3 : 16), 1 + below(4), below(4) ? old : 1 + below(old),
			  MIB << below(12));
	for (i = below(10); i; i--) {
		struct kbd_plan_partition *p = &part[below(in.partitions)];

		p->replicas = random_set(p->replicas.count);
		p->isr = p->replicas;
		p->leader = p->isr.id[0];
	}
}

static bool is(int b, enum kbd_plan_state state)
{
	return (b < in.brokers ? broker[b].state : KBD_PLAN_GONE) == state;
}

static bool leaves(int b)
{
	return is(b, KBD_PLAN_GONE) || is(b, KBD_PLAN_DRAINING);
}

/* Brokers in all states and new factors; with @worse also full disks, lagging replicas and moves under way */
static void add_trouble(bool worse)
{
	int brokers = in.brokers, topic = below(2 * topics), factor = 1 + below(5), b, i;

	for (b = 0; b < brokers; b++) {
		broker[b].state = below(4) ? KBD_PLAN_ALIVE : below(KBD_PLAN_GONE + 1);
		broker[b].disk_size = worse && below(2) ? 20000 * MIB : 0;
		broker[b].disk_free = below(8000) * MIB;
	}
	in.brokers -= !below(10);
	for (i = 0; i < in.partitions; i++) {
		struct kbd_plan_partition *p = &part[i];

		p->pinned = !below(10);
		p->factor = p->topic == topic ? factor : 0;
		if (worse && !below(20))
			p->target = random_set(min_t(int, p->replicas.count + below(2), in.brokers));
		p->isr.count = 0;
		for (b = 0; b < brokers; b++)
			if (!is(b, KBD_PLAN_GONE) && !is(b, KBD_PLAN_SILENT) && (!worse || below(10)) &&
			    (kbd_set_has(&p->replicas, b) || (kbd_set_has(&p->target, b) && below(2))))
				kbd_set_add(&p->isr, b);
		p->leader = p->isr.count ? p->isr.id[0] : KBD_NO_BROKER;
	}
}

/* ---- the checker ---- */

enum what { REPLICAS, LEADS, BYTES };

static const struct kbd_set *goal_of(const struct kbd_plan_partition *p)
{
	return p->target.count ? &p->target : &p->replicas;
}

static void tally(enum what what, int topic, s64 *sum)
{
	int i, j;

	memset(sum, 0, BROKERS * sizeof(*sum));
	for (i = 0; i < in.partitions; i++)
		if (topic == ALL_TOPICS || part[i].topic == topic)
			for (j = 0; j < (what == LEADS ? 1 : goal_of(&part[i])->count); j++)
				sum[goal_of(&part[i])->id[j]] += what == BYTES ? part[i].bytes : 1;
}

static s64 load_of(enum what what, int topic, int b)
{
	s64 sum[BROKERS];

	tally(what, topic, sum);
	return sum[b];
}

/* The greatest difference between two living brokers of one rack */
static s64 gap_of(enum what what, int topic)
{
	s64 sum[BROKERS], gap = 0;
	int a, b;

	tally(what, topic, sum);
	for (a = 0; a < in.brokers; a++)
		for (b = 0; b < in.brokers; b++)
			if (is(a, KBD_PLAN_ALIVE) && is(b, KBD_PLAN_ALIVE) && broker[a].rack == broker[b].rack)
				gap = max(gap, sum[a] - sum[b]);
	return gap;
}

/* The racks of @set, or without one of all brokers that stay */
static int racks_of(const struct kbd_set *set)
{
	int racks = 0, i;

	for (i = 0; i < (set ? set->count : in.brokers); i++)
		if (set ? set->id[i] < in.brokers : !leaves(i))
			racks |= 1 << (*broker[set ? set->id[i] : i].rack - 'a');
	return __builtin_popcount(racks);
}

/* No plan evens out the replicas with fewer copies than brokers lack, or than they have too many. */
static s64 fewest_copies(void)
{
	s64 sum[BROKERS], total = 0, alive = 0, lack = 0, surplus = 0;
	int b;

	tally(REPLICAS, ALL_TOPICS, sum);
	for (b = 0; b < in.brokers; b++) {
		total += sum[b];
		alive += !leaves(b);
	}
	for (b = 0; b < in.brokers; b++) {
		lack += leaves(b) ? 0 : max(total / alive - sum[b], 0);
		surplus += leaves(b) ? sum[b] : max(sum[b] - (total + alive - 1) / alive, 0);
	}
	return max(lack, surplus);
}

static bool is_short(const struct kbd_plan_partition *p, const struct kbd_set *set)
{
	int i;

	for (i = 0; i < set->count; i++)
		if (leaves(set->id[i]))
			return true;
	return p->factor && set->count != p->factor;
}

static void check_move(const struct kbd_plan_move *move, int racks)
{
	const struct kbd_plan_partition *p = &part[move->partition];
	int had = p->replicas.count, factor = p->target.count ?: p->factor ?: had, copies = 0, i;
	bool needed = is_short(p, goal_of(p));
	struct kbd_set seen = { 0 };

	expect(p->leader != KBD_NO_BROKER && !kbd_set_equal(&move->target, goal_of(p)));
	expect(needed || (in.wish != KBD_PLAN_REPAIR && !p->target.count && move->reason > KBD_MOVE_DRAIN));
	expect(needed || in.wish == KBD_PLAN_EVEN || !p->pinned);
	expect(move->target.count >= min(had, factor) && move->target.count <= max(had, factor));
	racks = min(racks, move->target.count);
	expect(racks_of(&move->target) >= min(racks, racks_of(&p->replicas)));
	for (i = 0; i < move->target.count; i++) {
		s32 b = move->target.id[i];

		expect(kbd_set_add(&seen, b));
		expect(is(b, KBD_PLAN_ALIVE) || kbd_set_has(&p->isr, b));
		if (kbd_set_has(&p->replicas, b) || kbd_set_has(&p->target, b))
			continue;
		copies++;
		expect(needed || in.wish == KBD_PLAN_EVEN || broker[b].newcomer);
	}
	for (i = 0; i < p->isr.count; i++)
		expect(kbd_set_has(&p->replicas, p->isr.id[i]) || kbd_set_has(&move->target, p->isr.id[i]));
	expect_eq(move->copies, copies);
	expect(had + copies <= KBD_REPLICAS_MAX);
	expect(move->reason != KBD_MOVE_LEADER || !copies);
}

/* Plan, and check what holds for every plan. Return: the number of copies. */
static int make_plan(void)
{
	static const struct kbd_set *after[PARTITIONS];
	static bool stuck[PARTITIONS];
	u64 incoming[BROKERS] = { 0 }, bytes = 0;
	bool takes[BROKERS] = { 0 };
	int racks = racks_of(NULL), copies = 0, i, j;
	clock_t start = clock();

	kbd_plan_free(&plan);
	kbd_plan_make(&in, &plan);
	plan_ms = 1000.0 * (clock() - start) / CLOCKS_PER_SEC;
	memset(after, 0, in.partitions * sizeof(after[0]));
	memset(stuck, 0, in.partitions);
	for (i = 0; i < plan.moves; i++) {
		const struct kbd_plan_move *move = &plan.move[i];

		check_move(move, racks);
		expect(!after[move->partition] && (!i || move[-1].reason <= move->reason));
		after[move->partition] = &move->target;
		copies += move->copies;
		bytes += move->copies * part[move->partition].bytes;
	}
	expect_eq(plan.bytes, bytes);
	for (i = 0; i < plan.stucks; i++)
		stuck[plan.stuck[i].partition] = true;
	for (i = 0; i < in.partitions; i++) {
		const struct kbd_set *set = after[i] ?: goal_of(&part[i]);

		expect(part[i].target.count || stuck[i] == is_short(&part[i], set));
		for (j = 0; j < set->count; j++) {
			if (kbd_set_has(&part[i].replicas, set->id[j]) || kbd_set_has(&part[i].isr, set->id[j]))
				continue;
			incoming[set->id[j]] += part[i].bytes;
			takes[set->id[j]] |= !kbd_set_has(&part[i].target, set->id[j]);
		}
	}
	for (i = 0; i < in.brokers; i++)
		if (takes[i] && broker[i].disk_size)
			expect(incoming[i] + broker[i].disk_size * (100 - KBD_PLAN_FULL_PERCENT) / 100 <=
			       broker[i].disk_free);
	return copies;
}

/* Carry out the first @count moves. */
static void carry_out(u32 count)
{
	int i, j;

	for (i = 0; i < min(count, plan.moves); i++) {
		struct kbd_plan_partition *p = &part[plan.move[i].partition];

		for (j = 0; j < p->replicas.count; j++)
			broker[p->replicas.id[j]].disk_free += p->bytes;
		p->replicas = plan.move[i].target;
		for (j = 0; j < p->replicas.count; j++)
			broker[p->replicas.id[j]].disk_free -= min(p->bytes, broker[p->replicas.id[j]].disk_free);
		p->isr = p->replicas;
		p->leader = p->isr.id[0];
		p->target.count = 0;
	}
}

/* A broker keeps its partition of __transaction_state until it has another, which rarely takes a second plan. */
static void finish(void)
{
	bool transactions = false;
	int i;

	carry_out(plan.moves);
	make_plan();
	plans++;
	for (i = 0; i < plan.moves; i++)
		transactions |= part[plan.move[i].partition].transactions;
	if (transactions && expect(++second_plans <= 2 + plans / 50)) {
		carry_out(plan.moves);
		make_plan();
	}
	expect_eq(plan.moves, 0);
}

/* ---- properties ---- */

static void even_cluster(void)
{
	s64 leads[BROKERS];
	int i, j;

	grown_cluster(KBD_PLAN_EVEN, 1 + below(4));
	make_plan();
	finish();
	/* The replica that a broker needs for transactions may be the only one that could go. */
	expect(gap_of(REPLICAS, ALL_TOPICS) <= 2);
	tally(LEADS, ALL_TOPICS, leads);
	for (i = 0; i < in.partitions; i++) {
		const struct kbd_set *set = &part[i].replicas;

		expect_eq(racks_of(set), min(racks_of(NULL), set->count));
		for (j = 1; !part[i].transactions && j < set->count; j++)
			expect(leads[set->id[0]] <= leads[set->id[j]] + 1);
		if (i && part[i].topic != part[i - 1].topic)
			expect(gap_of(REPLICAS, part[i].topic) <= set->count + 1);
	}
	for (i = 0; i < in.brokers; i++)
		expect(load_of(LEADS, 0, i));
}

static void troubled_cluster(void)
{
	s64 before[BROKERS];
	int b, n;

	grown_cluster(below(3), 1 + below(4));
	add_trouble(false);
	tally(LEADS, 0, before);
	make_plan();
	for (n = 1; n <= plan.moves; n++) {
		if (!part[plan.move[n - 1].partition].transactions)
			continue;
		carry_out(n);
		for (b = 0; b < in.brokers; b++)
			if (before[b] && is(b, KBD_PLAN_ALIVE))
				expect(load_of(LEADS, 0, b));
	}
	finish();
}

/* The controller's way: a few moves, then a new plan with other sizes */
static void stepwise_cluster(void)
{
	int few = below(2) ?: 1 + below(4), noise = below(2) * 3, limit, i;
	u64 size[256];

	grown_cluster(below(2) ? KBD_PLAN_EVEN : below(2), 1 + below(4));
	if (below(2))
		add_trouble(true);
	for (i = 0; i < in.partitions; i++)
		size[i] = part[i].bytes;
	make_plan();
	for (limit = 2 * plan.moves + in.partitions; plan.moves && expect(limit > 0); limit -= few) {
		carry_out(max(plan.batch, few));
		for (i = 0; i < in.partitions; i++)
			part[i].bytes = size[i] * (100 - noise + below(2 * noise + 1)) / 100;
		make_plan();
	}
}

/* Brokers join an even cluster, or one leaves it. */
static void changed_cluster(void)
{
	int old = 4 + below(8), brokers = old + below(4), fewest, copies, i;

	begin(brokers > old ? KBD_PLAN_SHARE + below(2) : KBD_PLAN_REPAIR, brokers, 1);
	for (i = 2 + below(6); i; i--)
		add_topic(old * (2 + below(3)), 3, old, 0);
	for (i = old; i < brokers; i++)
		broker[i].newcomer = true;
	if (brokers == old)
		broker[below(old)].state = KBD_PLAN_DRAINING;
	fewest = fewest_copies();
	copies = make_plan();
	expect(copies >= fewest && copies <= fewest + 1);
	finish();
	if (brokers == old)
		return;
	expect(gap_of(REPLICAS, ALL_TOPICS) <= 1);
	/* Without KBD_PLAN_EVEN the old brokers pass no leaderships to each other. */
	expect(in.wish == KBD_PLAN_SHARE || gap_of(LEADS, ALL_TOPICS) <= 1);
	expect(load_of(LEADS, ALL_TOPICS, old) >= in.partitions / brokers - 1);
	for (i = 0; i < topics; i++)
		expect(load_of(REPLICAS, i, old));
}

static void evens_out(void)
{
	for_clusters(200, even_cluster);
}

static void bears_trouble(void)
{
	for_clusters(300, troubled_cluster);
}

static void converges(void)
{
	for_clusters(60, stepwise_cluster);
}

static void copies_least(void)
{
	for_clusters(100, changed_cluster);
}

/* ---- examples ---- */

static void expect_move(const char *target, enum kbd_plan_reason reason)
{
	struct kbd_set set = set_of(target);

	make_plan();
	expect(plan.moves && kbd_set_equal(&plan.move[0].target, &set) && plan.move[0].reason == reason);
}

static void expect_stuck(enum kbd_plan_obstacle obstacle, const char *advice)
{
	make_plan();
	if (expect(!plan.moves && plan.stucks == 1))
		expect_eq(plan.stuck[0].obstacle, obstacle);
	expect(strstr(kbd_plan_obstacle_text(obstacle), advice));
}

static void names_obstacles(void)
{
	begin(KBD_PLAN_REPAIR, 4, 2);
	add_partition(set_of("01"), 100 * MIB);
	broker[1].state = KBD_PLAN_DRAINING;
	broker[3].disk_size = 1000 * MIB;
	broker[3].disk_free = 250 * MIB;
	expect_move("03", KBD_MOVE_DRAIN);
	broker[3].disk_free--;
	expect_stuck(KBD_STUCK_SPACE, "free disk space");
	broker[3].state = KBD_PLAN_MAINTENANCE;
	expect_stuck(KBD_STUCK_MAINTENANCE, "maintenance");
	broker[3].state = KBD_PLAN_SILENT;
	expect_stuck(KBD_STUCK_RACK, "in a rack");
	broker[3].state = KBD_PLAN_GONE;
	expect_move("02", KBD_MOVE_DRAIN);
	broker[2].state = KBD_PLAN_SILENT;
	expect_stuck(KBD_STUCK_BROKERS, "add or start a node");
	broker[0].state = KBD_PLAN_SILENT;
	part[0].isr = set_of("1");
	expect_stuck(KBD_STUCK_SILENT, "start that node");
	part[0].leader = KBD_NO_BROKER;
	expect_stuck(KBD_STUCK_LEADER, "has its records");

	begin(KBD_PLAN_EVEN, KBD_REPLICAS_MAX + 1, 1);
	add_topic(1, KBD_REPLICAS_MAX, KBD_REPLICAS_MAX, 0);
	broker[0].state = KBD_PLAN_DRAINING;
	expect_stuck(KBD_STUCK_WIDE, "lower the replication factor");
}

static void minds_sync(void)
{
	begin(KBD_PLAN_REPAIR, 4, 1);
	add_partition(set_of("012"), MIB)->factor = 2;
	part[0].isr = set_of("02");
	expect_move("02", KBD_MOVE_FACTOR);
	part[0].isr = set_of("12");
	expect_move("12", KBD_MOVE_FACTOR);

	/* The partition with the fewest replicas in sync is healed first. */
	broker[3].state = KBD_PLAN_GONE;
	add_partition(set_of("013"), MIB)->isr = set_of("01");
	add_partition(set_of("23"), MIB)->isr = set_of("2");
	make_plan();
	expect(plan.moves == 3 && plan.move[0].partition == 2 && plan.move[1].partition == 1);

	/* A move to a broker that is gone is taken back. */
	in.partitions = 0;
	add_partition(set_of("01"), MIB)->target = set_of("03");
	expect_move("01", KBD_MOVE_HEAL);
}

static void reorders(void)
{
	int i;

	begin(KBD_PLAN_EVEN, 3, 1);
	for (i = 0; i < 30; i++)
		add_partition(set_of("012"), 100 * MIB);
	expect_eq(make_plan(), 0);
	expect_eq(plan.moves, 20);
	finish();
	expect_eq(gap_of(LEADS, ALL_TOPICS), 0);
}

static void swaps(void)
{
	int i;

	begin(KBD_PLAN_EVEN, 2, 1);
	for (i = 0; i < 8; i++)
		add_partition(set_of(i < 4 ? "0" : "1"), i < 4 ? 1000 * MIB : MIB);
	expect_eq(make_plan(), 4);
	finish();
	expect_eq(gap_of(BYTES, ALL_TOPICS), 0);
	expect_eq(gap_of(REPLICAS, ALL_TOPICS), 0);
}

static void fourth_node(void)
{
	begin(KBD_PLAN_SHARE, 4, 1);
	broker[3].newcomer = true;
	add_topic(50, 3, 3, 0);
	add_topic(50, 3, 3, 0);
	add_topic(12, 3, 3, MIB);
	expect_eq(make_plan(), 84);
	finish();
	expect_eq(load_of(REPLICAS, 2, 3), 9);
	expect(load_of(LEADS, 2, 3) >= 2 && load_of(LEADS, 2, 3) <= 4);
	expect_eq(gap_of(LEADS, ALL_TOPICS), 0);
}

static void large(const char *name, enum kbd_plan_wish wish, int old, int racks, int each)
{
	int fewest, copies;

	tap_context("%s", name);
	begin(wish, BROKERS, racks);
	while (in.partitions < PARTITIONS)
		add_topic(each, 3, old, MIB << below(12));
	if (wish == KBD_PLAN_REPAIR)
		broker[1].state = KBD_PLAN_DRAINING;
	fewest = fewest_copies();
	copies = make_plan();
	printf("# %s: %u moves, %d copies (lower bound %d), %.0f ms of processor time\n",
	       name, plan.moves, copies, fewest, plan_ms);
	finish();
	expect(racks > 1 || copies <= fewest * 11 / 10);
	if (wish == KBD_PLAN_REPAIR)
		return;
	expect(gap_of(REPLICAS, ALL_TOPICS) <= 1 && gap_of(LEADS, ALL_TOPICS) <= 1);
	expect(gap_of(BYTES, ALL_TOPICS) <= load_of(BYTES, ALL_TOPICS, 0) / 8);
}

static void scales(void)
{
	large("one of 50 brokers leaves", KBD_PLAN_REPAIR, 50, 1, 100);
	large("49 brokers become 50", KBD_PLAN_EVEN, 49, 1, 10);
	large("25 brokers become 50", KBD_PLAN_EVEN, 25, 1, 100);
	if (!getenv("KBROKER_SCALE"))
		return;
	large("40 become 50, in 3 racks", KBD_PLAN_EVEN, 40, 3, 1000);
	large("40 become 50, in 4 racks", KBD_PLAN_EVEN, 40, 4, 50);
	large("3 become 50, with one topic", KBD_PLAN_EVEN, 3, 1, PARTITIONS);
	large("3 become 50, with 50,000 topics", KBD_PLAN_EVEN, 3, 1, 1);
}

const struct tap_case planner_cases[] = {
	{ "planner: evens out racks, topics, replicas and leaders", evens_out },
	{ "planner: with brokers in all states, a plan is safe and complete", bears_trouble },
	{ "planner: a few moves at a time come to an end while sizes change", converges },
	{ "planner: joining and leaving copy at most one replica above the lower bound", copies_least },
	{ "planner: says what is in the way", names_obstacles },
	{ "planner: drops replicas out of sync first, and heals the weakest partition first", minds_sync },
	{ "planner: evens out leaders without a copy", reorders },
	{ "planner: exchanges large replicas for small ones", swaps },
	{ "planner: a fourth node gets its share of each topic", fourth_node },
	{ "planner: 50 brokers and 50,000 partitions", scales },
	{ }
};
