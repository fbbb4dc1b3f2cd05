// SPDX-License-Identifier: GPL-2.0-only
/*
 * Simulates clusters from seeds (see sim.h) that crash, lose messages and disks, and are
 * partitioned. After each event, and after all brokers have recovered:
 *
 *	- every record that was acknowledged with acks=all is there once, byte for byte, at the
 *	  offset in the acknowledgement
 *	- what a reader has seen below the high watermark of any replica never changes or
 *	  disappears, and all replicas are equal there
 *	- an open reads all records in order, and its position never moves back
 *	- a high watermark never moves back while its log is open
 *	- only records that were to be deleted are deleted
 *	- no leader epoch has two leaders
 *	- only the leader of a follower's epoch answers its Fetch without an error
 *	- in a compacted topic, each replica has the newest record of each key, and deleted keys
 *	  do not come back
 *	- readers of committed records get all records of a committed transaction, once and in
 *	  order, and none of any other
 *	- the workers of a queue get each committed record until they accept it, and never in the
 *	  same or a later leader epoch once that was reported as stored
 *	- no job comes before its time, or before the earlier jobs of its key are finished for good
 *	- without a further write, the replicas come to agree (sim_rest.c)
 *	- after the last fault all replicas get in sync and accept records, and all transactions end
 *
 * A failure prints its seed. sim_seed=N runs only that seed and logs all events to the
 * kernel's log; sim_seeds=N runs N seeds from sim_first on. With sim_all_txns=1 every cluster
 * has transactions. The seeds above SIM_QUEUE_SEEDS have transactions and queues. In some clusters
 * nodes leave and join; with sim_all_members=1 they do wherever they can. In the same way
 * sim_all_restores=1 gives more nodes that come back from old copies.
 */
#include <kunit/test.h>
#include <linux/mm.h>
#include <linux/module.h>
#include <linux/sched.h>
#include <linux/slab.h>

#include "base/clock.h"
#include "codec/crc32c.h"
#include "control/fetcher_ops.h"
#include "tests/lib/file_ram_inode.h"
#include "tests/sim/sim_queue.h"

static unsigned long sim_seed;
module_param(sim_seed, ulong, 0444);
MODULE_PARM_DESC(sim_seed, "run this seed of the cluster simulation only, and print what happens");

static unsigned int sim_kind;
module_param(sim_kind, uint, 0444);
MODULE_PARM_DESC(sim_kind, "run the seeds in the kind of cluster that this planted bug harms (enum sim_bug)");

static unsigned long sim_first = 1;
module_param(sim_first, ulong, 0444);
MODULE_PARM_DESC(sim_first, "the first seed of the cluster simulation");

static unsigned int sim_seeds = 10;
module_param(sim_seeds, uint, 0444);
MODULE_PARM_DESC(sim_seeds, "how many seeds the cluster simulation runs");

static bool sim_all_txns;
module_param(sim_all_txns, bool, 0444);
MODULE_PARM_DESC(sim_all_txns, "all clusters of the simulation have transactions");

static bool sim_all_members;
module_param(sim_all_members, bool, 0444);
MODULE_PARM_DESC(sim_all_members, "nodes leave and join in all clusters of the simulation that allow it");

static bool sim_all_restores;
module_param(sim_all_restores, bool, 0444);
MODULE_PARM_DESC(sim_all_restores, "nodes are restored from copies in all clusters that allow it");

static unsigned int sim_search = 1000;
module_param(sim_search, uint, 0444);
MODULE_PARM_DESC(sim_search, "in how many seeds the cluster simulation must find a planted bug");

/* Rounds in which a cluster without faults must come to rest */
#define SIM_CALM_ROUNDS	100
/* So many seeds have clusters of all kinds */
#define SIM_MANY_SEEDS	100
#define SIM_MANY_QUEUE_SEEDS	20

static const char sim_stuck[] = "the cluster does not come back";
static const char sim_open[] = "a transaction never ends";
static const char sim_undone[] = "a queue never finishes its jobs";
static const char sim_full[] = "a full disk stops a partition's writers";

void sim_seed_state(struct rnd_state *state, u64 seed)
{
	/* The first numbers of prandom hardly differ between small seeds. */
	prandom_seed_state(state, kbr_ram_rand(&seed));
}

u32 sim_below(struct sim *s, u32 n)
{
	return prandom_u32_state(&s->rnd) % n;
}

bool sim_expect(struct sim *s, bool ok, const char *what, s64 a, s64 b, s64 c)
{
	if (ok || s->what)
		return ok;
	s->what = what;
	s->detail[0] = a;
	s->detail[1] = b;
	s->detail[2] = c;
	return false;
}

bool sim_expect_progress(struct sim *s, bool ok, const char *what, s64 a, s64 b, s64 c)
{
	s->stuck |= !ok && !s->what;
	return sim_expect(s, ok, what, a, b, c);
}

void sim_trace(struct sim *s, const char *what, s64 a, s64 b, s64 c)
{
	s64 detail[3] = { a, b, c };

	s->hash = kbr_crc32c(s->hash, what, strlen(what));
	s->hash = kbr_crc32c(s->hash, detail, sizeof(detail));
	if (s->verbose)
		pr_info("sim: %u: %s %lld %lld %lld\n", s->step, what, a, b, c);
}

/* The simulation looks for forwarded writes and the messages of transactions by itself. */
static void sim_ignore_wake(struct kbr_broker *broker, enum kbr_link_kind kind, s32 peer)
{
}

static void sim_plug(struct work_struct *work)
{
	wait_for_completion_state(&container_of(work, struct sim, plug)->over, TASK_IDLE);
}

/* Take over the module's clock, and all links but those that fetch. */
static void sim_take_over(struct sim *s)
{
	static struct kbr_fetcher_ops ops;

	s->wq = alloc_ordered_workqueue("kbr-sim", 0);
	KUNIT_ASSERT_NOT_NULL(s->test, s->wq);
	init_completion(&s->over);
	INIT_WORK(&s->plug, sim_plug);
	queue_work(s->wq, &s->plug);
	ops = *kbr_fetcher();
	ops.wake = sim_ignore_wake;
	kbr_fetcher_register(&ops);
	kbr_clock_set_fake(&s->now);
}

/* ---- a run ---- */

/* Does @node have the role for @p that the controller has decided? */
static bool sim_has_role(const struct sim *s, const struct sim_node *node, unsigned int p)
{
	const struct kbd_partition *decided = &s->part[p].decided;
	struct kbr_partition *part = node->replica[p].part;

	if (!node->up || node->joined < 0 || node->replica[p].nth != s->part[p].nth)
		return false;
	if (!kbd_set_has(&decided->replicas, node->tb->id))
		return !sim_opened(node, p);
	return sim_opened(node, p) && kbr_partition_serves(part) &&
	       kbr_partition_leader_epoch(part) == decided->leader_epoch &&
	       sim_leads(node, p) == (decided->leader == node->tb->id);
}

/* Do all brokers run in their roles, with all replicas in sync? */
static bool sim_is_whole(struct sim *s)
{
	unsigned int i, p;

	for (p = 0; p < s->logs; p++) {
		const struct kbd_partition *decided = &s->part[p].decided;

		if (decided->leader < 0 || decided->target.count ||
		    decided->isr.count < decided->replicas.count)
			return false;
		for (i = 0; i < SIM_NODES; i++)
			if (!sim_has_role(s, &s->node[i], p))
				return false;
	}
	return true;
}

static bool sim_has_all(struct kbr_partition *part, s64 end)
{
	return kbr_log_end(&part->log) == end && kbr_log_synced(&part->log) == end &&
	       kbr_partition_hw(part) == end;
}

/* All is well again: does the cluster come back? */
static bool sim_is_calm(struct sim *s)
{
	unsigned int i, p;
	s64 end;

	if (!sim_is_whole(s))
		return false;
	for (p = 0; p < s->logs; p++) {
		end = kbr_log_end(&s->node[s->part[p].decided.leader - 1].replica[p].part->log);
		for (i = 0; i < SIM_NODES; i++)
			if (sim_opened(&s->node[i], p) &&
			    !sim_has_all(s->node[i].replica[p].part, end))
				return false;
		if (s->part[p].persistent.len && end <= SIM_RECORDS_MAX - 8)
			return false;
	}
	return !s->waiting;
}

/* Node @i recovers and does what is due. Without @writes, its clients and coordinators wait. */
static void sim_calm_node(struct sim *s, unsigned int i, bool writes)
{
	struct sim_node *node = &s->node[i];
	unsigned int p;

	if (node->aborted)
		sim_node_crash(s, i);
	sim_node_heal(node);
	if (!node->up)
		sim_node_start(s, i);
	if (s->what)
		return;
	if (node->life < 0)
		sim_register(s, i);
	sim_heartbeat(s, i);
	/* who announced a stop has stopped by now */
	if (kbd_broker_find(&s->brokers, i + 1)->stopping && node->life >= 0) {
		sim_node_stop(s, i);
		sim_expire(s, i);
		return;
	}
	sim_net_push(s, i, s->index);
	sim_node_upkeep(s, i);
	sim_net_ask(s, i);
	for (p = 0; p < SIM_PARTS && writes; p++)
		if (s->part[p].persistent.len && s->part[p].decided.leader == (s32)i + 1)
			sim_persist(s, i, p);
	if (s->txns && writes)
		sim_txn_calm(s, i);
	sim_net_deliver_all(s);
	sim_node_sync(s, i, false);
	sim_node_replicate(s, i);
	sim_check(s);
}

static void sim_calm_all(struct sim *s, bool writes)
{
	unsigned int i;

	for (i = 0; i < SIM_NODES && !s->what; i++)
		sim_calm_node(s, i, writes);
	s->now += 20;
	s->step++;
}

/* The reason why the cluster is not at rest, or NULL */
static const char *sim_unrest(struct sim *s)
{
	if (!sim_is_calm(s))
		return sim_stuck;
	if (s->txns && !sim_txn_is_calm(s))
		return sim_open;
	return s->queues && !sim_workers_are_done(s) ? sim_undone : NULL;
}

/* The faults end, and the cluster must recover without a write. */
static void sim_rest(struct sim *s)
{
	unsigned int i, round = 0;

	memset(s->cut, 0, sizeof(s->cut));
	s->calm = true;
	s->stalled = false;
	for (i = 0; i < SIM_NODES; i++)
		s->node[i].linked = true;
	do {
		sim_calm_all(s, false);
	} while (!s->what && !sim_is_whole(s) && ++round < SIM_CALM_ROUNDS);
	sim_expect_progress(s, round < SIM_CALM_ROUNDS, sim_stuck, s->part[0].decided.leader,
			    s->part[1].decided.leader, 0);
	if (!s->what)
		sim_rest_check(s);
}

/* The clients of a cluster without faults must finish what they have begun. */
static void sim_calm(struct sim *s)
{
	unsigned int round;

	if (s->queues)
		sim_queue_calm(s);
	for (round = 0; round < SIM_CALM_ROUNDS && !s->what; round++) {
		sim_calm_all(s, true);
		if (!s->what && !sim_unrest(s))
			return;
		/* Each job of a key needs a write of its own, so a backlog takes as long as it takes. */
		if (s->queues && s->queues->advanced) {
			s->queues->advanced = false;
			round = 0;
		}
	}
	if (!s->what)
		sim_expect(s, false, sim_unrest(s), s->part[0].decided.leader, s->part[1].decided.leader, 0);
}

/* The disk of the leader of @p is full, others have room: its writers go on before long. */
static void sim_fill_leader(struct sim *s, unsigned int p)
{
	const struct kbd_partition *part = &s->part[p].decided;
	unsigned int i = part->leader - 1, round;

	if (part->isr.count <= max_t(unsigned int, part->min_isr, 1))
		return;
	/* It still is in sync, and would be asked to lead again at once. */
	s->habits.eager = false;
	sim_node_fill(s, i, true);
	sim_persist(s, i, p);
	for (round = 0; round < SIM_CALM_ROUNDS && s->part[p].persistent.len && !s->what; round++)
		sim_calm_all(s, true);
	sim_expect(s, !s->part[p].persistent.len, sim_full, sim_at(i, p), part->leader,
		   part->isr.count);
	sim_node_fill(s, i, false);
}

static void sim_begin(struct sim *s)
{
	unsigned int i;

	s->calm = true;
	for (i = 0; i < SIM_NODES; i++) {
		s->brokers.broker[s->brokers.count++] = (struct kbd_broker) {
			.id = i + 1,
			.epoch = -1,
			.fenced = true,
		};
		sim_node_init(s, i);
		sim_node_start(s, i);
		if (s->what)
			return;
		sim_register(s, i);
		s->brokers.broker[i].fenced = false;
	}
	sim_begin_parts(s);
	sim_net_deliver_all(s);
	for (i = 0; i < SIM_PARTS && s->help == SIM_BUG_CONFIG; i++)
		sim_alter(s, i, 2);
	/* The follower that would lead next falls behind, and keeps its session. */
	for (i = 0; i < SIM_PARTS && s->help == SIM_BUG_ISR_ALONE; i++)
		s->cut[s->part[i].decided.replicas.id[1] - 1][s->part[i].decided.leader - 1] = true;
	s->calm = false;
}

/* Each cluster is troubled in its own way. */
static void sim_draw_habits(struct sim *s)
{
	struct sim_habits *habits = &s->habits;
	bool queues = s->seed > SIM_QUEUE_SEEDS, varied;

	sim_seed_state(&s->rnd, s->seed);
	habits->min_isr = 1 + (!!sim_below(s, 4) || s->help);
	habits->async = !s->help && !sim_below(s, 4);
	habits->segment_ms = sim_below(s, 4) ? 3000 : 300;
	habits->retention_ms = sim_below(s, 3) ? -1 : 500 + sim_below(s, 3000);
	habits->retention_bytes = sim_below(s, 3) ? -1 : 1000 + sim_below(s, 4000);
	/* much trouble hides some of the planted bugs */
	habits->trouble = s->help ? 1 + sim_below(s, 6) : 2 + sim_below(s, 9);
	habits->loss = 4 + sim_below(s, 40);
	habits->lateness = 4 + sim_below(s, 40);
	habits->disk_loss = 1 + sim_below(s, 8);
	habits->hasty = !sim_below(s, 4);
	habits->eager = !sim_below(s, 4);
	habits->orderly = sim_below(s, 4) || s->help;
	habits->settled = !sim_below(s, 8) && !s->help && !sim_all_txns && !queues;
	/* Other clusters only write and read, unless a planted bug needs more. */
	varied = sim_below(s, 4) && !s->help && !habits->settled;
	habits->txns = sim_all_txns || queues || (varied && s->seed % 6 == 1);
	habits->compact = varied && !habits->txns && !(s->seed % 3);
	varied |= habits->txns;
	/* A transaction needs a cluster that works for some time. */
	if (habits->txns)
		habits->trouble = 1 + habits->trouble / 4;
	habits->outages = varied && !s->help && !habits->async &&
			  (s->seed % 5 < 2 || sim_all_restores);
	habits->restores = habits->outages && (sim_all_restores || s->seed % 5 == 0);
	/* An old copy matters only in a cluster that has acknowledged records since. */
	if (habits->restores)
		habits->trouble = 1 + habits->trouble / 4;
	habits->undeletes = varied && habits->orderly && !habits->compact && !queues &&
			    s->seed % 5 == 2;
	/* After an outage a move could leave only the replica that has lost records. */
	habits->members = varied && !habits->outages && !s->help &&
			  (sim_all_members || s->seed % 4 == 0);
	habits->fetch_wait_ms = 100 + sim_below(s, 400);
	habits->links = sim_below(s, 3) ? 1 : 3;
	habits->together = sim_below(s, 2);
	habits->slow = false;
	habits->reuses_epochs = false;
	habits->often = SIM_TROUBLES;
	sim_help_bug(habits, s->help);
}

/* Draw the number of events. Compaction, queues, moves and transactions take their time. */
static unsigned int sim_draw_steps(struct sim *s)
{
	unsigned int steps = 200 + sim_below(s, 300);

	if (s->habits.compact || s->queues || s->habits.members || s->habits.restores)
		return 3 * steps;
	return s->txns ? 2 * steps : steps;
}

static const char *sim_play(struct sim *s)
{
	unsigned int steps, i, p;

	sim_draw_habits(s);
	s->now = 1700000000000;
	s->next_epoch = 1;
	INIT_LIST_HEAD(&s->msgs);
	INIT_LIST_HEAD(&s->conns);
	sim_daemons_begin(s);
	sim_clean_begin(s);
	sim_outage_begin(s);
	sim_restore_begin(s);
	if (s->habits.txns)
		sim_txn_begin(s);
	if (s->seed > SIM_QUEUE_SEEDS)
		sim_queue_begin(s);
	s->logs = SIM_PARTS + !!s->txns + !!s->queues;
	for (p = 0; p < s->logs; p++) {
		memset(s->part[p].leader, -1, sizeof(s->part[p].leader));
		s->part[p].nth = 1;
		s->part[p].returns = 1;
		s->part[p].decided.min_isr = s->habits.min_isr;
	}
	sim_begin(s);
	steps = sim_draw_steps(s);
	for (; steps && !s->what; steps--) {
		sim_event(s, SIM_NODES);
		sim_check(s);
	}
	if (!s->what)
		sim_rest(s);
	if (!s->what)
		sim_last_event(s);
	if (!s->what)
		sim_rest(s);
	if (!s->what)
		sim_calm(s);
	/* and it takes records */
	for (p = 0; p < SIM_PARTS && !s->what; p++)
		sim_produce(s, s->part[p].decided.leader - 1, p, KBR_ACKS_ALL);
	if (s->txns)
		sim_writer_commit_one(s);
	if (!s->what)
		sim_calm(s);
	/* That takes long, and the other clusters try it. */
	if (!s->what && !s->txns)
		sim_fill_leader(s, sim_below(s, SIM_PARTS));
	if (!s->what)
		sim_calm(s);
	if (!s->what)
		sim_check_end(s);
	for (i = 0; i < SIM_NODES; i++)
		if (s->node[i].tb)
			sim_node_free(s, i);
	sim_net_drop_all(s);
	return s->what;
}

/**
 * struct sim_result - of a run
 * @what: what went wrong, NULL nothing
 * @safe: records were kept all the same
 * @hash: of all that happened
 * @acks: records that were acknowledged
 * @cleaned: passes of compaction that got further
 * @rots: outages that damaged synced records
 * @restores: nodes that came back from a copy
 * @elections: leader epochs
 * @txns: what became of transactions
 * @jobs: and of jobs
 * @members: nodes that left and joined
 * @fetches: requests of followers
 */
struct sim_result {
	const char *what;
	bool safe;
	u32 hash;
	unsigned int acks;
	unsigned int cleaned;
	unsigned int rots;
	unsigned int restores;
	s32 elections;
	struct sim_txn_counts txns;
	struct sim_queue_counts jobs;
	struct sim_member_counts members;
	struct sim_fetch_counts fetches;
};

/* @help: the cluster is one that @bug would harm, if it were there */
static struct sim_result sim_run(struct kunit *test, u64 seed, enum sim_bug bug, enum sim_bug help,
				 bool verbose)
{
	const struct kbr_fetcher_ops *follow = kbr_fetcher();
	struct sim *s = kvzalloc(sizeof(*s), GFP_KERNEL);
	struct sim_result result = { .what = "no memory" };
	unsigned int p;

	KUNIT_ASSERT_NOT_NULL(test, s);
	s->buf = kvmalloc(SIM_BUF, GFP_KERNEL);
	KUNIT_ASSERT_NOT_NULL(test, s->buf);
	s->test = test;
	s->seed = seed;
	s->bug = bug;
	s->help = help;
	s->verbose = verbose;
	sim_take_over(s);
	result.what = sim_play(s);
	if (s->txns)
		result.txns = sim_txn_end(s);
	if (s->queues)
		result.jobs = sim_queue_end(s);
	complete(&s->over);
	destroy_workqueue(s->wq);
	kbr_clock_set_fake(NULL);
	kbr_fetcher_register(follow);
	result.safe = !result.what || s->stuck || result.what == sim_stuck ||
		      (result.what == sim_full && bug != SIM_BUG_FULL);
	result.hash = s->hash;
	result.acks = s->acks;
	result.cleaned = s->cleaned;
	result.fetches = s->fetches;
	result.rots = s->rots;
	result.restores = s->restores;
	result.members = s->member.counts;
	for (p = 0; p < SIM_PARTS; p++)
		result.elections += s->part[p].decided.leader_epoch;
	if (result.what && !bug)
		kunit_err(test, "sim_seed=%llu: event %u: %s (%lld, %lld, %lld)\n", seed, s->step,
			  s->what, s->detail[0], s->detail[1], s->detail[2]);
	kvfree(s->buf);
	kvfree(s);
	return result;
}

/* ---- cases ---- */

static void sim_report_jobs(struct kunit *test, unsigned int n, const struct sim_queue_counts *jobs)
{
	kunit_info(test, "%u clusters: %u ends of jobs stored, %u jobs repeated, %u ShareCalls lost\n",
		   n, jobs->stored, jobs->again, jobs->lost);
	kunit_info(test, "%u clusters: %u jobs in order, %u for later, %u changes of ranges, %u loads with pages\n",
		   n, jobs->ordered, jobs->timed, jobs->steered, jobs->paged);
	KUNIT_EXPECT_TRUE(test, n < SIM_MANY_QUEUE_SEEDS ||
			  (jobs->ordered > n && jobs->timed > n && jobs->steered > n && jobs->paged > n / 10));
}

static void sim_report_fetches(struct kunit *test, unsigned int n,
			       const struct sim_fetch_counts *fetches)
{
	kunit_info(test, "%u clusters: %u Fetches, %u incremental, %u parked, %u on extra links\n",
		   n, fetches->all, fetches->incremental, fetches->parked, fetches->spread);
	KUNIT_EXPECT_GT(test, fetches->incremental, fetches->all / 2);
	KUNIT_EXPECT_GT(test, fetches->parked, n);
	KUNIT_EXPECT_TRUE(test, n < SIM_MANY_SEEDS || fetches->spread > n);
}

static void sim_test_seeds(struct kunit *test)
{
	unsigned int n, bad = 0, acks = 0, elections = 0, cleaned = 0, rots = 0, restores = 0;
	struct sim_member_counts members = {};
	struct sim_fetch_counts fetches = {};
	struct sim_queue_counts jobs = {};
	struct sim_txn_counts txns = {};
	struct sim_result result;

	if (sim_seed) {
		KUNIT_EXPECT_NULL(test, sim_run(test, sim_seed, SIM_BUG_NONE, sim_kind, true).what);
		return;
	}
	for (n = 0; n < sim_seeds && bad < 10; n++) {
		result = sim_run(test, sim_first + n, SIM_BUG_NONE, sim_kind, false);
		bad += !!result.what;
		acks += result.acks;
		cleaned += result.cleaned;
		rots += result.rots;
		restores += result.restores;
		elections += result.elections;
		txns.committed += result.txns.committed;
		txns.aborted += result.txns.aborted;
		txns.cuts += result.txns.cuts;
		jobs.stored += result.jobs.stored;
		jobs.again += result.jobs.again;
		jobs.lost += result.jobs.lost;
		jobs.ordered += result.jobs.ordered;
		jobs.timed += result.jobs.timed;
		jobs.steered += result.jobs.steered;
		jobs.paged += result.jobs.paged;
		members.drained += result.members.drained;
		members.healed += result.members.healed;
		members.joined += result.members.joined;
		fetches.all += result.fetches.all;
		fetches.incremental += result.fetches.incremental;
		fetches.spread += result.fetches.spread;
		fetches.parked += result.fetches.parked;
		cond_resched();
	}
	KUNIT_EXPECT_EQ(test, bad, 0U);
	kunit_info(test, "%u clusters: %u records acknowledged, %u elections, %u compactions, %u outages with damage\n",
		   n, acks, elections, cleaned, rots);
	kunit_info(test, "%u clusters: %u transactions committed, %u aborted, %u power cuts within commits\n",
		   n, txns.committed, txns.aborted, txns.cuts);
	kunit_info(test, "%u clusters: %u nodes drained, %u dead ones replaced, %u joined\n",
		   n, members.drained, members.healed, members.joined);
	kunit_info(test, "%u clusters: %u nodes restored from copies\n", n, restores);
	sim_report_fetches(test, n, &fetches);
	if (sim_first > SIM_QUEUE_SEEDS)
		sim_report_jobs(test, n, &jobs);
	/* else it tries nothing */
	KUNIT_EXPECT_GT(test, acks, n);
	KUNIT_EXPECT_GT(test, elections, n);
	KUNIT_EXPECT_TRUE(test, sim_first > SIM_QUEUE_SEEDS ? jobs.stored > n : sim_all_txns || cleaned > n / 4);
	/* Few seeds may have no cluster with transactions; sim_test_txns() has some in any case. */
	if (n < SIM_MANY_SEEDS || sim_all_members || sim_all_restores)
		return;
	KUNIT_EXPECT_GT(test, txns.committed, n / 4);
	KUNIT_EXPECT_GT(test, txns.aborted, n / 20);
	KUNIT_EXPECT_GE(test, txns.cuts, n / 20);
	KUNIT_EXPECT_TRUE(test, sim_kind || rots >= n / 20);
	KUNIT_EXPECT_TRUE(test, sim_kind || restores >= n / 20);
	KUNIT_EXPECT_TRUE(test, sim_kind || members.drained || members.healed);
}

/* Neighbouring seeds give different clusters, so a short run sees each kind. */
static void sim_test_variety(struct kunit *test)
{
	struct sim *s = kvzalloc(sizeof(*s), GFP_KERNEL);
	unsigned int async = 0, outages = 0, lone = 0;

	KUNIT_ASSERT_NOT_NULL(test, s);
	for (s->seed = 1; s->seed <= 50; s->seed++) {
		sim_draw_habits(s);
		async += s->habits.async;
		outages += s->habits.outages;
		lone += s->habits.min_isr == 1;
	}
	kvfree(s);
	/* The expected numbers are about 12, 10 and 12. */
	KUNIT_EXPECT_TRUE_MSG(test, async >= 4 && async <= 25, "%u", async);
	KUNIT_EXPECT_TRUE_MSG(test, outages >= 4 && outages <= 25, "%u", outages);
	KUNIT_EXPECT_TRUE_MSG(test, lone >= 4 && lone <= 25, "%u", lone);
}

/* What a seed does it does again. */
static void sim_test_again(struct kunit *test)
{
	u64 seed;

	for (seed = 1000; seed < 1002; seed++)
		KUNIT_EXPECT_EQ(test, sim_run(test, seed, SIM_BUG_NONE, SIM_BUG_NONE, false).hash,
				sim_run(test, seed, SIM_BUG_NONE, SIM_BUG_NONE, false).hash);
}

/* So does one with transactions, in which some are committed, some aborted, and the power fails within commits. */
static void sim_test_txns(struct kunit *test)
{
	struct sim_txn_counts txns = {};
	struct sim_result result;
	u64 seed;

	for (seed = 1; seed <= 2; seed++) {
		result = sim_run(test, seed, SIM_BUG_NONE, SIM_BUG_ABORTS, false);
		KUNIT_EXPECT_NULL(test, result.what);
		KUNIT_EXPECT_EQ(test, result.hash, sim_run(test, seed, SIM_BUG_NONE, SIM_BUG_ABORTS, false).hash);
		txns.committed += result.txns.committed;
		txns.aborted += result.txns.aborted;
		txns.cuts += result.txns.cuts;
	}
	KUNIT_EXPECT_GT(test, txns.committed, 2U);
	KUNIT_EXPECT_GT(test, txns.aborted, 0U);
	KUNIT_EXPECT_GT(test, txns.cuts, 0U);
}

/* The simulation is not blind: with that bug something acknowledged or seen is lost before long. */
static const char *sim_find(struct kunit *test, enum sim_bug bug, u64 first)
{
	struct sim_result result = { .safe = true };
	u64 seed;

	/* from the one that found it when this was written */
	for (seed = first; seed < first + sim_search && result.safe; seed++)
		result = sim_run(test, seed, bug, bug, false);
	KUNIT_EXPECT_FALSE(test, result.safe);
	kunit_info(test, "found in seed %llu: %s\n", seed - 1, result.what ?: "nothing");
	/* and it is the bug that does it */
	KUNIT_EXPECT_NULL(test, sim_run(test, seed - 1, SIM_BUG_NONE, bug, false).what);
	return result.what;
}

static void sim_test_unsynced(struct kunit *test)
{
	sim_find(test, SIM_BUG_UNSYNCED, 446);
}

static void sim_test_truncate(struct kunit *test)
{
	sim_find(test, SIM_BUG_TRUNCATE, 74);
}

static void sim_test_stale_epoch(struct kunit *test)
{
	sim_find(test, SIM_BUG_STALE_EPOCH, 72);
}

static void sim_test_isr_alone(struct kunit *test)
{
	sim_find(test, SIM_BUG_ISR_ALONE, 65);
}

static void sim_test_name(struct kunit *test)
{
	sim_find(test, SIM_BUG_NAME, 34);
}

static void sim_test_readded(struct kunit *test)
{
	sim_find(test, SIM_BUG_READDED, 72);
}

static void sim_test_config(struct kunit *test)
{
	sim_find(test, SIM_BUG_CONFIG, 41);
}

static void sim_test_clock(struct kunit *test)
{
	sim_find(test, SIM_BUG_CLOCK, 5);
}

static void sim_test_aborted(struct kunit *test)
{
	sim_find(test, SIM_BUG_ABORTED, 13);
}

static void sim_test_unflushed(struct kunit *test)
{
	sim_find(test, SIM_BUG_UNFLUSHED, 41);
}

static void sim_test_deleted(struct kunit *test)
{
	sim_find(test, SIM_BUG_DELETED, 1);
}

static void sim_test_full(struct kunit *test)
{
	sim_find(test, SIM_BUG_FULL, 6);
}

static void sim_test_copy(struct kunit *test)
{
	sim_find(test, SIM_BUG_COPY, 28);
}

static void sim_test_uncompared(struct kunit *test)
{
	sim_find(test, SIM_BUG_UNCOMPARED, 13);
}

static void sim_test_lone_log(struct kunit *test)
{
	sim_find(test, SIM_BUG_LONE_LOG, 9);
}

static void sim_test_old_keys(struct kunit *test)
{
	sim_find(test, SIM_BUG_OLD_KEYS, 3);
}

static void sim_test_tombstones(struct kunit *test)
{
	sim_find(test, SIM_BUG_TOMBSTONES, 6);
}

static void sim_test_unheard(struct kunit *test)
{
	sim_find(test, SIM_BUG_UNHEARD, 35);
}

static void sim_test_undecided(struct kunit *test)
{
	sim_find(test, SIM_BUG_UNDECIDED, 161);
}

static void sim_test_unmarked(struct kunit *test)
{
	sim_find(test, SIM_BUG_UNMARKED, 104);
}

static void sim_test_unverified(struct kunit *test)
{
	sim_find(test, SIM_BUG_UNVERIFIED, 13);
}

static void sim_test_unloaded(struct kunit *test)
{
	sim_find(test, SIM_BUG_UNLOADED, 95);
}

static void sim_test_aborts(struct kunit *test)
{
	sim_find(test, SIM_BUG_ABORTS, 1);
}

static void sim_test_producer(struct kunit *test)
{
	sim_find(test, SIM_BUG_PRODUCER, 4);
}

static void sim_test_unowed(struct kunit *test)
{
	sim_find(test, SIM_BUG_UNOWED, 9);
}

static void sim_test_queues(struct kunit *test)
{
	const u64 seed = SIM_QUEUE_SEEDS + 1;

	KUNIT_EXPECT_EQ(test, sim_run(test, seed, SIM_BUG_NONE, SIM_BUG_NONE, false).hash,
			sim_run(test, seed, SIM_BUG_NONE, SIM_BUG_NONE, false).hash);
	sim_find(test, SIM_BUG_UNSTORED, SIM_QUEUE_SEEDS + 3);
	sim_find(test, SIM_BUG_UNFINISHED, SIM_QUEUE_SEEDS + 2);
}

static void sim_test_order(struct kunit *test)
{
	const char *found = sim_find(test, SIM_BUG_UNORDERED, SIM_QUEUE_SEEDS + 2);

	KUNIT_EXPECT_TRUE(test, found == sim_overtakes || found == sim_returns);
	found = sim_find(test, SIM_BUG_KEY_FREED, SIM_QUEUE_SEEDS + 3);
	KUNIT_EXPECT_TRUE(test, found == sim_returns);
}

static void sim_test_pages(struct kunit *test)
{
	sim_find(test, SIM_BUG_PAGES, SIM_QUEUE_SEEDS + 1);
}

/* These test the simulation, not the module, so tests/kunit/run leaves them out unless asked. */
#define SIM_CASE_PLANTED(name)	KUNIT_CASE_ATTR(name, { .speed = KUNIT_SPEED_VERY_SLOW })

static struct kunit_case sim_cases[] = {
	KUNIT_CASE_SLOW(sim_test_seeds),
	KUNIT_CASE(sim_test_variety),
	KUNIT_CASE(sim_test_again),
	KUNIT_CASE_SLOW(sim_test_txns),
	SIM_CASE_PLANTED(sim_test_unsynced),
	SIM_CASE_PLANTED(sim_test_truncate),
	SIM_CASE_PLANTED(sim_test_stale_epoch),
	SIM_CASE_PLANTED(sim_test_isr_alone),
	SIM_CASE_PLANTED(sim_test_name),
	SIM_CASE_PLANTED(sim_test_readded),
	SIM_CASE_PLANTED(sim_test_config),
	SIM_CASE_PLANTED(sim_test_clock),
	SIM_CASE_PLANTED(sim_test_aborted),
	SIM_CASE_PLANTED(sim_test_unflushed),
	SIM_CASE_PLANTED(sim_test_deleted),
	SIM_CASE_PLANTED(sim_test_full),
	SIM_CASE_PLANTED(sim_test_copy),
	SIM_CASE_PLANTED(sim_test_uncompared),
	SIM_CASE_PLANTED(sim_test_lone_log),
	SIM_CASE_PLANTED(sim_test_old_keys),
	SIM_CASE_PLANTED(sim_test_tombstones),
	SIM_CASE_PLANTED(sim_test_unheard),
	SIM_CASE_PLANTED(sim_test_undecided),
	SIM_CASE_PLANTED(sim_test_unmarked),
	SIM_CASE_PLANTED(sim_test_unverified),
	SIM_CASE_PLANTED(sim_test_unloaded),
	SIM_CASE_PLANTED(sim_test_aborts),
	SIM_CASE_PLANTED(sim_test_producer),
	SIM_CASE_PLANTED(sim_test_unowed),
	SIM_CASE_PLANTED(sim_test_queues),
	SIM_CASE_PLANTED(sim_test_order),
	SIM_CASE_PLANTED(sim_test_pages),
	{}
};

static struct kunit_suite sim_suite = {
	.name = "kbroker_sim",
	.exit = kbr_test_cleanup,
	.test_cases = sim_cases,
};
kunit_test_suite(sim_suite);
