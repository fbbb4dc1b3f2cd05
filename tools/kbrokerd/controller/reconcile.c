// SPDX-License-Identifier: GPL-2.0-or-later
/* The controller's rounds of work towards the goals; see reconcile.h. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "reconcile.h"
#include "sickness.h"

#define ROUND_MS	200
/*
 * A broker sends, or fetches, at most COPIES_FEW replica copies at once. Up to COPIES_MANY are allowed if together they
 * take at most COPIES_SECONDS.
 */
#define COPIES_FEW	2
#define COPIES_MANY	64
#define COPIES_SECONDS	4
/* Maximum number of moves that start in a round, and of topics whose replication factor changes in it */
#define ROUND_MOVES	256
#define ROUND_TOPICS	64
/* Minimum time between two plans for the same goals, and the age at which a plan expires, since disks fill up */
#define PAUSE_MS	1000
#define PLAN_MS		30000
/* Wait this long after a new broker starts, so that one plan covers nodes that join in quick succession. */
#define NEWCOMER_MS	5000
/* Time for a leaving node to learn that it has no replicas, and again to learn that its broker was removed */
#define FAREWELL_MS	1000
/* How long the brokers keep reporting their sizes after the controller last needed them */
#define SIZES_MS	3000
/* A broker that was fenced twice within this time, without a restart, counts as flapping. */
#define FLAPS_MS	(15 * 60 * 1000)
/* Healing doubles its rate, up to a limit, whenever its copies have made no progress for this long. */
#define HURRY_MS	30000
#define HURRY_RATE_MAX	(64 * KBD_MOVE_RATE)

/**
 * struct round - a round of work
 * @reconciler: the state that lasts between rounds
 * @state: the cluster's state
 * @now_ms: the time
 * @survey: the work that the partitions need
 * @step: the entry that is being written
 */
struct round {
	struct kbd_reconciler *reconciler;
	const struct kbd_state *state;
	u64 now_ms;
	struct kbd_survey survey;
	struct kbd_buf step;
};

/* ---- brokers over time ---- */

static void watch_broker(struct kbd_watch *watch, const struct kbd_broker *broker, u64 now_ms)
{
	if (watch->fenced && !broker->fenced && watch->epoch == broker->epoch) {
		watch->returned_ms[1] = watch->returned_ms[0];
		watch->returned_ms[0] = now_ms;
	}
	watch->fenced = broker->fenced;
	if (watch->down != kbd_broker_is_down(broker)) {
		watch->down = !watch->down;
		watch->since_ms = now_ms;
		watch->used_ms = now_ms;
	}
	if (!broker->fenced)
		watch->epoch = broker->epoch;
}

bool kbd_reconcile_flaps(const struct kbd_reconciler *reconciler, s32 id, u64 now_ms)
{
	const struct kbd_watch *watch;

	for (watch = reconciler->watch; watch < reconciler->watch + reconciler->watches; watch++)
		if (watch->id == id)
			return watch->returned_ms[1] && now_ms - watch->returned_ms[1] < FLAPS_MS;
	return false;
}

static void watch_brokers(struct kbd_reconciler *reconciler, const struct kbd_state *state, u64 now_ms)
{
	struct kbd_watch old[KBD_BROKERS_MAX];
	unsigned int at = 0, i;

	memcpy(old, reconciler->watch, reconciler->watches * sizeof(old[0]));
	for (i = 0; i < state->brokers.count; i++) {
		const struct kbd_broker *broker = &state->brokers.broker[i];

		while (at < reconciler->watches && old[at].id < broker->id)
			at++;
		if (at < reconciler->watches && old[at].id == broker->id)
			reconciler->watch[i] = old[at];
		else
			reconciler->watch[i] = (struct kbd_watch) {
				.id = broker->id, .since_ms = now_ms, .used_ms = now_ms, .epoch = -1
			};
		watch_broker(&reconciler->watch[i], broker, now_ms);
		if (state->member[i]->replicas.count || !(broker->flags & KBD_NODE_IS_LEAVING))
			reconciler->watch[i].used_ms = now_ms;
	}
	if (reconciler->watches != state->brokers.count)
		reconciler->changed_ms = now_ms;
	reconciler->watches = state->brokers.count;
}

static void find_aims(struct kbd_reconciler *reconciler, const struct kbd_state *state, const struct kbd_goal *extra,
		      u64 now_ms, struct kbd_aims *aims)
{
	bool share = true;
	unsigned int i;

	watch_brokers(reconciler, state, now_ms);
	for (i = 0; i < reconciler->watches; i++)
		if ((state->brokers.broker[i].flags & KBD_NODE_IS_NEW) &&
		    now_ms - reconciler->watch[i].since_ms < NEWCOMER_MS)
			share = false;
	kbd_aims_find(aims, state, extra, share);
}

/* Ask the brokers for their sizes. Return: true if all have reported. */
static bool need_sizes(struct kbd_reconciler *reconciler, const struct kbd_state *state, u64 now_ms)
{
	if (now_ms >= reconciler->sizes_ms) {
		kbd_sizes_clear(&reconciler->sizes);
		reconciler->asked_ms = now_ms;
	}
	reconciler->sizes_ms = now_ms + SIZES_MS;
	return kbd_sizes_awaited(&reconciler->sizes, state, now_ms) == KBD_NO_BROKER;
}

/* ---- what the partitions need ---- */

static void add_copy(struct kbd_survey *survey, const struct kbd_state *state, s32 from, s32 to, u64 bytes)
{
	struct kbd_load *out = &survey->out[kbd_broker_place(state, from)];
	struct kbd_load *in = &survey->in[kbd_broker_place(state, to)];

	out->count++;
	out->bytes += bytes;
	/* A copy from a failed disk may never end, and must not block its destination. */
	if (kbd_goals_flags(state, from) & KBD_NODE_IS_FAILED)
		return;
	in->count++;
	in->bytes += bytes;
}

static void note_blocked(struct kbd_survey *survey, const struct kbd_state *state, const struct kbd_ref *ref,
			 const struct kbd_set *target)
{
	s32 blocker = KBD_NO_BROKER;
	int i;

	for (i = 0; i < target->count; i++)
		if (!kbd_broker_stores(&state->brokers, target->id[i]))
			blocker = target->id[i];
	if (blocker == KBD_NO_BROKER && ref->topic->partition[ref->partition].leader != KBD_NO_BROKER)
		return;
	survey->blocked = *ref;
	survey->blocker = blocker;
}

/* Count a move in progress. A stalled copy does not add to its brokers' load, so it blocks no other move. */
static void survey_move(struct kbd_survey *survey, const struct kbd_state *state, const struct kbd_sizes *sizes,
			const struct kbd_ref *ref)
{
	const struct kbd_partition *part = &ref->topic->partition[ref->partition];
	int i;

	survey->moving++;
	note_blocked(survey, state, ref, &part->target);
	for (i = 0; i < part->target.count; i++) {
		s32 id = part->target.id[i];
		u64 bytes = kbd_sizes_lacking(sizes, ref, id);

		survey->lacking += bytes;
		if (!kbd_set_has(&part->isr, id) && part->leader != KBD_NO_BROKER &&
		    kbd_broker_stores(&state->brokers, id))
			add_copy(survey, state, part->leader, id, bytes);
	}
}

static bool needs_repair(const struct kbd_aims *aims, const struct kbd_state *state, const struct kbd_ref *ref)
{
	const struct kbd_partition *part = &ref->topic->partition[ref->partition];
	const struct kbd_set *replicas = kbd_goals_replicas(part);
	int i;

	for (i = 0; aims->emptied && i < replicas->count; i++)
		if (aims->state[kbd_broker_place(state, replicas->id[i])] >= KBD_PLAN_DRAINING)
			return true;
	return kbd_goals_is_listed(part) || replicas->count != kbd_aims_factor(aims, ref->topic, part);
}

void kbd_reconcile_survey(struct kbd_reconciler *reconciler, const struct kbd_state *state, u64 now_ms,
			  struct kbd_survey *survey)
{
	const struct kbd_aims *aims = &survey->aims;
	const struct kbd_partition *part;
	struct kbd_walk walk = { 0 };

	memset(survey, 0, sizeof(*survey));
	find_aims(reconciler, state, NULL, now_ms, &survey->aims);
	if (reconciler->idle_index == state->index)
		return;
	while ((part = kbd_state_walk(state, &walk))) {
		if (kbd_partition_is_paced(part))
			survey_move(survey, state, &reconciler->sizes, &walk.ref);
		else if (part->flags & KBD_PART_PACED)
			survey->ended = true;
		if (part->wanted.count) {
			survey->listed = true;
			note_blocked(survey, state, &walk.ref, &part->wanted);
		}
		survey->repairs = survey->repairs || needs_repair(aims, state, &walk.ref);
		survey->short_of |= walk.ref.topic->factor < aims->least || part->replicas.count < aims->least;
	}
	if (!survey->moving && !survey->ended && !survey->listed && !survey->repairs && !survey->short_of)
		reconciler->idle_index = state->index;
}

/* ---- plans ---- */

static void drop_plan(struct kbd_reconciler *reconciler)
{
	kbd_plan_job_free(reconciler->cast);
	reconciler->cast = NULL;
	reconciler->outdated = true;
	reconciler->pause_ms = PAUSE_MS;
}

static void run(struct kbd_reconciler *reconciler, struct kbd_plan_job *cast)
{
	if (reconciler->ops->work)
		reconciler->ops->work(reconciler->arg, kbd_plan_job_run, cast);
	else
		kbd_plan_job_run(cast);
}

static void take_plan(struct kbd_reconciler *reconciler, u64 now_ms)
{
	struct kbd_plan_job *next = reconciler->next;

	if (!next || !atomic_load(&next->ready))
		return;
	reconciler->next = NULL;
	if (reconciler->outdated) {
		kbd_plan_job_free(next);
		return;
	}
	kbd_plan_job_free(reconciler->cast);
	reconciler->cast = next;
	reconciler->skipped = false;
	reconciler->planned_ms = now_ms;
	reconciler->pause_ms = 2 * reconciler->pause_ms < PLAN_MS ? 2 * reconciler->pause_ms : PLAN_MS;
}

/* A balancing plan runs only once: log sizes keep changing, so repeated planning might never end. */
static bool plan_is_due(const struct round *round)
{
	const struct kbd_reconciler *reconciler = round->reconciler;
	u64 age_ms = round->now_ms - reconciler->planned_ms;

	if (!reconciler->cast)
		return true;
	if (reconciler->cast->plan.moves)
		return age_ms >= PLAN_MS && !reconciler->cast->plan.batch;
	return (round->survey.repairs || reconciler->skipped) && age_ms >= reconciler->pause_ms;
}

static enum kbd_reach_result reach_of(const struct kbd_reconciler *reconciler, s32 id)
{
	return reconciler->ops->reach ? reconciler->ops->reach(reconciler->arg, id) : KBD_REACH_YES;
}

/* Whether a new broker's reachability is still undecided. The controller finds that out within seconds. */
static bool awaits_newcomer(const struct round *round)
{
	const struct kbd_brokers *brokers = &round->state->brokers;
	const struct kbd_broker *broker;

	for (broker = brokers->broker; broker < brokers->broker + brokers->count; broker++)
		if (!broker->fenced && (broker->flags & KBD_NODE_IS_NEW) && !(broker->flags & KBD_NODE_IS_UNREACHED) &&
		    reach_of(round->reconciler, broker->id) != KBD_REACH_YES)
			return true;
	return false;
}

static void renew_plan(struct round *round)
{
	const struct kbd_survey *survey = &round->survey;
	bool needed = survey->repairs || survey->aims.wish != KBD_PLAN_REPAIR;
	struct kbd_reconciler *reconciler = round->reconciler;

	if (!needed || (reconciler->cast && reconciler->cast->input.wish != survey->aims.wish))
		drop_plan(reconciler);
	if (!needed || reconciler->next || !plan_is_due(round) ||
	    !need_sizes(reconciler, round->state, round->now_ms) || awaits_newcomer(round))
		return;
	reconciler->outdated = false;
	reconciler->next = kbd_plan_job_new(round->state, &survey->aims, &reconciler->sizes, NULL);
	run(reconciler, reconciler->next);
}

/* ---- steps ---- */

static void propose_step(struct round *round)
{
	struct kbd_reconciler *reconciler = round->reconciler;

	kbd_put_u64(&round->step, KBD_A_INDEX, round->state->goals.index);
	if (kbd_drains_propose(reconciler->drains, round->state, &round->step,
			       ++*reconciler->token))
		reconciler->skipped = true;
	else
		reconciler->proposed++;
	kbd_begin(&round->step, KBD_STEP);
}

static bool has_room(const struct kbd_load *load, u64 bytes, u64 rate)
{
	return load->count < COPIES_FEW ||
	       (load->count < COPIES_MANY && (load->bytes + bytes) / COPIES_SECONDS <= (rate ?: KBD_MOVE_RATE));
}

/* Whether the brokers can take the copies of a move to @target, each of @bytes, on top of those in progress */
static bool fits(const struct round *round, const struct kbd_partition *part, const struct kbd_set *target, u64 bytes)
{
	const struct kbd_state *state = round->state;
	int from = kbd_broker_place(state, part->leader), to, i;

	for (i = 0; from >= 0 && i < target->count; i++) {
		to = kbd_set_has(&part->replicas, target->id[i]) ? -1 : kbd_broker_place(state, target->id[i]);
		if (to >= 0 && (!has_room(&round->survey.out[from], bytes, state->goals.rate) ||
				!has_room(&round->survey.in[to], bytes, state->goals.rate)))
			return false;
	}
	return true;
}

/* Whether a destination disk of @move has become too full since the plan was made */
static bool overfills(const struct round *round, const struct kbd_partition *part, const struct kbd_move *move)
{
	const struct kbd_reconciler *reconciler = round->reconciler;
	int i;

	for (i = 0; round->now_ms - reconciler->planned_ms >= PLAN_MS && i < move->to.count; i++) {
		const struct kbd_disk *disk = kbd_sizes_disk(&reconciler->sizes, move->to.id[i]);
		u64 coming = round->survey.in[kbd_broker_place(round->state, move->to.id[i])].bytes +
			     kbd_sizes_partition(&reconciler->sizes, &move->ref);

		if (disk && disk->size && !kbd_set_has(&part->replicas, move->to.id[i]) &&
		    disk->free < coming + disk->size / 100 * (100 - KBD_PLAN_FULL_PERCENT))
			return true;
	}
	return false;
}

/* Start or skip a planned move. Return: false if it must wait for other moves, and stays in the plan. */
static bool begin_move(struct round *round, const struct kbd_plan_move *planned)
{
	struct kbd_reconciler *reconciler = round->reconciler;
	u64 bytes = reconciler->cast->partition[planned->partition].bytes;
	const struct kbd_partition *part;
	struct kbd_move move;
	int i;

	part = kbd_plan_job_move(reconciler->cast, round->state, planned, &move);
	if (part && !fits(round, part, &move.to, bytes))
		return false;
	if (!part || part->leader == KBD_NO_BROKER || !kbd_set_equal(&move.from, kbd_goals_replicas(part)) ||
	    !kbd_goals_can_move(round->state, part, &move.to) || overfills(round, part, &move)) {
		reconciler->skipped = true;
		return true;
	}
	for (i = 0; i < move.to.count; i++)
		if (!kbd_set_has(&part->replicas, move.to.id[i]))
			add_copy(&round->survey, round->state, part->leader, move.to.id[i], bytes);
	kbd_move_put(&round->step, &move);
	reconciler->pause_ms = PAUSE_MS;
	reconciler->lacking = UINT64_MAX;
	return true;
}

static void begin_moves(struct round *round)
{
	struct kbd_plan *plan = &round->reconciler->cast->plan;
	u32 kept = 0, batch = 0, i;

	for (i = 0; i < plan->moves; i++) {
		if (i - kept < ROUND_MOVES && begin_move(round, &plan->move[i]))
			continue;
		plan->move[kept++] = plan->move[i];
		batch += i < plan->batch;
	}
	plan->batch = batch;
	plan->moves = kept;
}

/* Propose the topics' new replication factors, in one log entry per topic. Return: true if any was proposed. */
static bool settle_topics(struct round *round)
{
	unsigned int count = 0, i;

	for (i = 0; i < round->state->topics && count < ROUND_TOPICS; i++) {
		const struct kbd_topic *topic = round->state->by_name[i];
		unsigned int factor = kbd_aims_factor(&round->survey.aims, topic, NULL);

		/* A pinned partition may keep an internal topic below @factor: then use the rebalance's factor. */
		if (!topic->wanted && topic->factor < round->survey.aims.least && !kbd_goals_can_settle(topic, factor))
			factor = round->survey.aims.least;
		if ((!topic->wanted && factor == topic->factor) || !kbd_goals_can_settle(topic, factor))
			continue;
		kbd_goal_put(&round->step, KBD_TO_REPLICATE, KBD_NO_BROKER, topic, factor);
		propose_step(round);
		count++;
	}
	return count;
}

static void put_node(struct round *round, s32 id, u32 flags, const char *news)
{
	char text[KBD_FINDING_TEXT_MAX + 32];

	kbd_node_put(&round->step, id, flags);
	snprintf(text, sizeof(text), "node %d %s", id, news);
	round->reconciler->ops->log(round->reconciler->arg, text);
}

static void put_verdict(struct round *round, unsigned int at, u32 verdict)
{
	const struct kbd_chart *chart = &round->reconciler->verdicts.chart[at];
	const struct kbd_broker *broker = &round->state->brokers.broker[at];
	char news[KBD_FINDING_TEXT_MAX + 1] = "is unhealthy. ";
	size_t len = strlen(news);

	if (verdict & ~broker->flags)
		kbd_sickness_describe(chart, news + len, sizeof(news) - len);
	else
		snprintf(news, sizeof(news), "%s", verdict ? "is recovering" : "is healthy again");
	put_node(round, broker->id, (broker->flags & ~KBD_NODE_VERDICT) | verdict, news);
}

static void put_unreached(struct round *round, const struct kbd_broker *broker)
{
	put_node(round, broker->id, broker->flags | KBD_NODE_IS_UNREACHED,
		 "cannot be reached: electing new leaders for its partitions");
}

/* Bad news gets a step of its own, which waits for no jobs. Steps that do wait are made again. */
static void demote_at_once(struct kbd_reconciler *reconciler, const struct kbd_state *state)
{
	struct round round = { .reconciler = reconciler, .state = state };
	unsigned int i;

	if (reconciler->proposed != kbd_drains_steps(reconciler->drains, false))
		return;
	kbd_begin(&round.step, KBD_STEP);
	for (i = 0; i < state->brokers.count; i++) {
		const struct kbd_broker *broker = &state->brokers.broker[i];
		u32 verdict = kbd_verdicts_decide(&reconciler->verdicts, state, i);

		if (verdict & ~broker->flags)
			put_verdict(&round, i, verdict);
		else if (reach_of(reconciler, broker->id) == KBD_REACH_NO &&
			 !(broker->flags & KBD_NODE_IS_UNREACHED))
			put_unreached(&round, broker);
	}
	if (round.step.len > KBD_HEADER_SIZE) {
		reconciler->proposed -= kbd_drains_steps(reconciler->drains, true);
		drop_plan(reconciler);
		propose_step(&round);
	}
	kbd_buf_free(&round.step);
}

static bool needs_healing(const struct round *round, unsigned int at)
{
	const struct kbd_watch *watch = &round->reconciler->watch[at];
	const struct kbd_state *state = round->state;
	u32 flags = state->brokers.broker[at].flags;

	return state->goals.heal && !round->survey.aims.outage && watch->down &&
	       (watch->fenced || !round->reconciler->verdicts.disks.on) &&
	       !(flags & ~(KBD_NODE_IS_NEW | KBD_NODE_IS_UNREACHED | KBD_NODE_VERDICT)) &&
	       state->member[at]->replicas.count &&
	       round->now_ms - watch->since_ms >= state->goals.after_ms;
}

/* Add changes of the brokers' flags to the step. @balanced: a balancing plan has been completed. */
static void reconcile_brokers(struct round *round, bool balanced)
{
	const struct kbd_verdicts *verdicts = &round->reconciler->verdicts;
	const struct kbd_aims *aims = &round->survey.aims;
	const struct kbd_state *state = round->state;
	unsigned int i;

	for (i = 0; i < state->brokers.count; i++) {
		const struct kbd_broker *broker = &state->brokers.broker[i];
		const struct kbd_watch *watch = &round->reconciler->watch[i];
		enum kbd_reach_result reach = reach_of(round->reconciler, broker->id);
		u32 verdict = kbd_verdicts_decide(verdicts, state, i);

		if (round->now_ms - watch->used_ms >= FAREWELL_MS)
			put_node(round, broker->id, KBD_NODE_HAS_LEFT, "has no replicas left: removing its broker");
		else if (verdict != (broker->flags & KBD_NODE_VERDICT))
			put_verdict(round, i, verdict);
		else if (reach == KBD_REACH_NO && !(broker->flags & KBD_NODE_IS_UNREACHED))
			put_unreached(round, broker);
		else if (reach == KBD_REACH_YES && (broker->flags & KBD_NODE_IS_UNREACHED))
			put_node(round, broker->id, broker->flags & ~KBD_NODE_IS_UNREACHED, "can be reached");
		else if (balanced && aims->state[i] == KBD_PLAN_ALIVE && (broker->flags & KBD_NODE_IS_NEW))
			put_node(round, broker->id, broker->flags & ~KBD_NODE_IS_NEW,
				 "has received its share of the replicas");
		else if (needs_healing(round, i))
			put_node(round, broker->id, KBD_NODE_IS_REPLACED | verdict,
				 !broker->fenced ? "has had no disk for too long: replacing it" :
				 "has been unreachable for too long: recreating its replicas on other brokers");
	}
}

static void reconcile_departed(struct round *round)
{
	const struct kbd_goals *goals = &round->state->goals;
	struct kbd_reconciler *reconciler = round->reconciler;
	unsigned int i;

	reconciler->outvoted = false;
	for (i = 0; i < goals->departures; i++) {
		s32 id = goals->departed[i].id;
		bool member = reconciler->ops->has_daemon && reconciler->ops->has_daemon(reconciler->arg, id);

		if (!(goals->departed[i].flags & KBD_NODE_IS_LEAVING)) {
			if (member)
				put_node(round, id, 0, "has joined again");
		} else if (!member) {
			put_node(round, id, KBD_NODE_HAS_LEFT, "has left the cluster");
		} else if (round->now_ms - reconciler->changed_ms >= FAREWELL_MS) {
			reconciler->outvoted |= !reconciler->ops->dismiss(reconciler->arg, id);
		}
	}
}

static bool is_healing(const struct kbd_state *state)
{
	unsigned int i;

	for (i = 0; i < state->brokers.count; i++)
		if ((state->brokers.broker[i].flags & KBD_NODE_IS_REPLACED) && state->member[i]->replicas.count)
			return true;
	return false;
}

/*
 * Healing (recreating a lost broker's replicas) runs unattended, so double its rate limit if producers write faster
 * than it copies. The rate limit of an operator's goal stays unchanged.
 */
static void hurry(struct round *round)
{
	const struct kbd_survey *survey = &round->survey;
	const struct kbd_state *state = round->state;
	struct kbd_reconciler *reconciler = round->reconciler;

	if (round->now_ms - reconciler->gained_ms < HURRY_MS || survey->blocked.topic ||
	    !state->goals.rate || state->goals.rate >= HURRY_RATE_MAX || state->goals.rebalance || survey->listed ||
	    kbd_goals_staying(state, KBD_NO_BROKER) < state->brokers.count || !is_healing(state))
		return;
	reconciler->ops->log(reconciler->arg, "healing does not catch up with the producers: doubling its rate");
	reconciler->lacking = UINT64_MAX;
	kbd_goal_put(&round->step, KBD_TO_HEAL, KBD_NO_BROKER, NULL, 0);
	propose_step(round);
}

static bool is_balanced(const struct round *round)
{
	const struct kbd_survey *survey = &round->survey;
	const struct kbd_reconciler *reconciler = round->reconciler;

	return survey->aims.wish != KBD_PLAN_REPAIR && reconciler->cast && !reconciler->cast->plan.moves &&
	       !reconciler->skipped && !survey->moving && !survey->short_of && survey->aims.silent == KBD_NO_BROKER;
}

static void work(struct kbd_reconciler *reconciler, const struct kbd_state *state, u64 now_ms)
{
	struct round round = { .reconciler = reconciler, .state = state, .now_ms = now_ms };
	const struct kbd_survey *survey = &round.survey;
	bool balanced, settled;

	kbd_reconcile_survey(reconciler, state, now_ms, &round.survey);
	if (!survey->moving || !need_sizes(reconciler, state, now_ms) || survey->ended) {
		reconciler->lacking = UINT64_MAX;
		reconciler->gained_ms = now_ms;
	} else if (survey->lacking < reconciler->lacking) {
		reconciler->lacking = survey->lacking;
		reconciler->gained_ms = now_ms;
	}
	if (survey->ended)
		reconciler->pause_ms = PAUSE_MS;
	renew_plan(&round);
	balanced = is_balanced(&round);
	kbd_begin(&round.step, KBD_STEP);
	hurry(&round);
	settled = settle_topics(&round);
	/* Start no moves while a new plan is being made, since that plan would not know of them. */
	if (reconciler->cast && !reconciler->next)
		begin_moves(&round);
	reconcile_brokers(&round, balanced);
	reconcile_departed(&round);
	if (balanced && state->goals.rebalance) {
		kbd_goal_put(&round.step, KBD_TO_REBALANCE, KBD_NO_BROKER, NULL, 0);
		reconciler->ops->log(reconciler->arg, "the rebalance has ended");
	}
	if (round.step.len > KBD_HEADER_SIZE || survey->ended || settled) {
		kbd_put_u8(&round.step, KBD_A_LAST, 1);
		propose_step(&round);
	}
	kbd_buf_free(&round.step);
}

/* ---- functions for the controller ---- */

void kbd_reconcile_tick(struct kbd_reconciler *reconciler, const struct kbd_state *state, bool leads, u64 now_ms)
{
	watch_brokers(reconciler, state, now_ms);
	take_plan(reconciler, now_ms);
	if (reconciler->trial && atomic_load(&reconciler->trial->ready)) {
		kbd_reconcile_answer(reconciler, state, reconciler->trial_call, reconciler->trial, now_ms);
		kbd_plan_job_free(reconciler->trial);
		reconciler->trial = NULL;
	}
	kbd_verdicts_follow(&reconciler->verdicts, state, now_ms);
	if (!leads || now_ms < reconciler->round_ms)
		return;
	kbd_verdicts_observe(&reconciler->verdicts, state, reconciler->ops, reconciler->arg,
			     now_ms);
	if (kbd_drains_needed(reconciler->drains, state))
		demote_at_once(reconciler, state);
	if (reconciler->proposed)
		return;
	reconciler->round_ms = now_ms + ROUND_MS;
	work(reconciler, state, now_ms);
}

void kbd_reconcile_applied(struct kbd_reconciler *reconciler, const struct kbd_state *state,
			   const struct kbd_message *msg, int err, bool own, u64 now_ms)
{
	if (state->touched.brokers)
		watch_brokers(reconciler, state, now_ms);
	if (state->touched.brokers || state->goals.index == state->index || msg->attr[KBD_A_NODE].data)
		drop_plan(reconciler);
	if (msg->kind != KBD_STEP || !own || !reconciler->proposed)
		return;
	reconciler->proposed--;
	reconciler->skipped |= !!err;
}

bool kbd_reconcile_try(struct kbd_reconciler *reconciler, const struct kbd_state *state, u64 call,
		       const struct kbd_message *msg, u64 now_ms, struct kbd_result *result)
{
	struct kbd_aims aims;
	struct kbd_goal goal;

	if (!kbd_goals_check(state, msg, result))
		return false;
	if (!need_sizes(reconciler, state, now_ms) || reconciler->trial) {
		result->err = EINPROGRESS;
		snprintf(result->text, sizeof(result->text), "the brokers have not reported their sizes; try again");
		return false;
	}
	kbd_goal_read(state, &msg->attr[KBD_A_GOAL], &goal);
	find_aims(reconciler, state, &goal, now_ms, &aims);
	reconciler->trial_call = call;
	reconciler->trial_rate = goal.attr[KBD_GOAL_RATE].data ? kbd_u64(&goal.attr[KBD_GOAL_RATE]) : state->goals.rate;
	reconciler->trial = kbd_plan_job_new(state, &aims, &reconciler->sizes,
					     goal.kind == KBD_TO_MOVE && !goal.off ? msg : NULL);
	run(reconciler, reconciler->trial);
	return true;
}

void kbd_reconcile_lead(struct kbd_reconciler *reconciler)
{
	drop_plan(reconciler);
	kbd_sizes_clear(&reconciler->sizes);
	reconciler->verdicts.observed_ms = 0;
	reconciler->sizes_ms = 0;
	reconciler->proposed = 0;
	reconciler->lacking = UINT64_MAX;
	reconciler->outvoted = false;
}

void kbd_reconcile_free(struct kbd_reconciler *reconciler)
{
	kbd_reconcile_lead(reconciler);
	kbd_plan_job_free(reconciler->next);
	kbd_plan_job_free(reconciler->trial);
}
