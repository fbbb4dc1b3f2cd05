// SPDX-License-Identifier: GPL-2.0-or-later
/* The responses to KBD_PROGRESS and KBD_PLAN: the remaining work, and any obstacle to it. */
#include <stdio.h>

#include "reconcile.h"

/* Delays before the operator is warned of moves that make no progress, and of a broker that reports no sizes */
#define STALLED_MS	60000
#define UNREPORTED_MS	10000
#define MESSAGE_SIZE	256

/**
 * struct share - a broker's load
 * @replicas: number of replicas
 * @leaders: number of leaderships
 * @bytes: size of the replicas
 */
struct share {
	u32 replicas;
	u32 leaders;
	u64 bytes;
};

/* Add a partition to the shares of its brokers, or with a @sign of -1 take it away. */
static void count(struct share *shares, const struct kbd_state *state, const struct kbd_set *replicas, s32 leader,
		  u64 bytes, int sign)
{
	int at, i;

	for (i = 0; i < replicas->count; i++) {
		at = kbd_broker_place(state, replicas->id[i]);
		if (at < 0)
			continue;
		shares[at].replicas += sign;
		shares[at].bytes += sign * bytes;
		if (replicas->id[i] == leader)
			shares[at].leaders += sign;
	}
}

/* Like count(), for partition @at of @trial as it will be if the plan has no move for it */
static void count_unmoved(struct share *shares, const struct kbd_state *state, const struct kbd_plan_job *trial,
			  u32 at, int sign)
{
	const struct kbd_plan_partition *part = &trial->partition[at];
	const struct kbd_set *replicas = part->target.count ? &part->target : &part->replicas;
	bool elected = part->target.count ||
		       (trial->input.wish == KBD_PLAN_EVEN && kbd_set_has(&part->isr, replicas->id[0]) &&
			!(kbd_goals_flags(state, replicas->id[0]) & KBD_NODE_DEMOTED));

	count(shares, state, replicas, elected ? replicas->id[0] : part->leader, part->bytes, sign);
}

static void count_trial(struct share *now, struct share *then, const struct kbd_state *state,
			const struct kbd_plan_job *trial)
{
	u32 i;

	for (i = 0; i < trial->input.partitions; i++) {
		const struct kbd_plan_partition *part = &trial->partition[i];

		count(now, state, &part->replicas, part->leader, part->bytes, 1);
		count_unmoved(then, state, trial, i, 1);
	}
	for (i = 0; i < trial->plan.moves; i++) {
		const struct kbd_plan_move *move = &trial->plan.move[i];

		count_unmoved(then, state, trial, move->partition, -1);
		count(then, state, &move->target, move->target.id[0], trial->partition[move->partition].bytes, 1);
	}
}

static void put_nodes(struct kbd_buf *buf, const struct kbd_reconciler *reconciler, const struct kbd_state *state,
		      const struct kbd_plan_job *trial, u64 now_ms)
{
	struct share now[KBD_BROKERS_MAX] = { 0 }, then[KBD_BROKERS_MAX] = { 0 };
	const struct kbd_partition *part;
	struct kbd_walk walk = { 0 };
	unsigned int i;

	if (trial)
		count_trial(now, then, state, trial);
	while (!trial && (part = kbd_state_walk(state, &walk)))
		count(now, state, &part->replicas, part->leader, 0, 1);
	for (i = 0; i < state->brokers.count; i++) {
		size_t nest = kbd_nest(buf, KBD_A_NODE);

		kbd_put_u32(buf, KBD_NODE_ID, state->brokers.broker[i].id);
		kbd_put_u32(buf, KBD_NODE_FLAGS, state->brokers.broker[i].flags);
		/* During a recovery no broker has replicas yet. */
		if (reconciler->watch[i].down && !state->recovering)
			kbd_put_u64(buf, KBD_NODE_SILENT, now_ms - reconciler->watch[i].since_ms);
		kbd_put_u32(buf, KBD_NODE_REPLICAS, now[i].replicas);
		kbd_put_u32(buf, KBD_NODE_LEADERS, now[i].leaders);
		if (trial) {
			kbd_put_u64(buf, KBD_NODE_BYTES, now[i].bytes);
			kbd_put_u32(buf, KBD_NODE_NEW_REPLICAS, then[i].replicas);
			kbd_put_u32(buf, KBD_NODE_NEW_LEADERS, then[i].leaders);
			kbd_put_u64(buf, KBD_NODE_NEW_BYTES, then[i].bytes);
		}
		kbd_nest_end(buf, nest);
	}
}

static void put_goals(struct kbd_buf *buf, const struct kbd_state *state, const struct kbd_survey *survey)
{
	const struct kbd_goals *goals = &state->goals;
	unsigned int i;

	if (goals->rebalance)
		kbd_goal_put(buf, KBD_TO_REBALANCE, KBD_NO_BROKER, NULL, goals->factor);
	if (survey->listed)
		kbd_goal_put(buf, KBD_TO_MOVE, KBD_NO_BROKER, NULL, 0);
	for (i = 0; i < state->brokers.count; i++)
		if (state->brokers.broker[i].flags & KBD_NODE_IS_LEAVING)
			kbd_goal_put(buf, KBD_TO_LEAVE, state->brokers.broker[i].id, NULL, 0);
	for (i = 0; i < state->brokers.count; i++)
		if ((state->brokers.broker[i].flags & KBD_NODE_IS_GIVEN_UP) && state->member[i]->replicas.count)
			kbd_goal_put(buf, KBD_TO_REPLACE, state->brokers.broker[i].id, NULL, 0);
	for (i = 0; i < goals->departures; i++)
		if (goals->departed[i].flags & KBD_NODE_IS_LEAVING)
			kbd_goal_put(buf, KBD_TO_LEAVE, goals->departed[i].id, NULL, 0);
	for (i = 0; i < state->topics && buf->len < 3 * KBD_MOVES_BYTES; i++)
		if (state->by_name[i]->wanted)
			kbd_goal_put(buf, KBD_TO_REPLICATE, KBD_NO_BROKER, state->by_name[i],
				     state->by_name[i]->wanted);
}

static void put_left(struct kbd_buf *buf, const struct kbd_survey *survey, const struct kbd_plan_job *cast)
{
	u32 moves = survey->moving, leaders = 0, i;
	u64 bytes = survey->lacking;

	for (i = 0; cast && i < cast->plan.moves; i++) {
		const struct kbd_plan_move *move = &cast->plan.move[i];

		leaders += move->reason == KBD_MOVE_LEADER;
		moves += move->reason != KBD_MOVE_LEADER;
		bytes += move->copies * cast->partition[move->partition].bytes;
	}
	kbd_put_u32(buf, KBD_PROGRESS_MOVES, moves);
	kbd_put_u32(buf, KBD_PROGRESS_LEADERS, leaders);
	kbd_put_u64(buf, KBD_PROGRESS_BYTES, bytes);
}

static void put_moves(struct kbd_buf *buf, const struct kbd_reconciler *reconciler, const struct kbd_state *state,
		      const struct kbd_plan_job *trial)
{
	const struct kbd_partition *part;
	struct kbd_walk walk = { 0 };
	struct kbd_move move;
	u32 i;

	while (buf->len < KBD_MOVES_BYTES && (part = kbd_state_walk(state, &walk))) {
		if (!kbd_partition_is_paced(part))
			continue;
		move = (struct kbd_move) { .ref = walk.ref, .from = part->from, .to = part->target };
		for (i = 0; i < move.to.count; i++)
			move.bytes += kbd_sizes_lacking(&reconciler->sizes, &move.ref, move.to.id[i]);
		kbd_move_put(buf, &move);
	}
	for (i = 0; trial && i < trial->plan.moves && buf->len < 3 * KBD_MOVES_BYTES; i++)
		if (kbd_plan_job_move(trial, state, &trial->plan.move[i], &move))
			kbd_move_put(buf, &move);
}

static bool share_waits(const struct kbd_state *state, const struct kbd_aims *aims)
{
	unsigned int i;

	for (i = 0; i < state->brokers.count; i++)
		if (aims->state[i] == KBD_PLAN_ALIVE && (state->brokers.broker[i].flags & KBD_NODE_IS_NEW))
			return aims->silent != KBD_NO_BROKER;
	return false;
}

static s32 find_unreached(const struct kbd_state *state)
{
	unsigned int i;

	for (i = 0; i < state->brokers.count; i++)
		if (!state->brokers.broker[i].fenced && (state->brokers.broker[i].flags & KBD_NODE_IS_UNREACHED))
			return state->brokers.broker[i].id;
	return KBD_NO_BROKER;
}

/* Describe the main obstacle in @text, which has MESSAGE_SIZE bytes. Without an obstacle @text is unchanged. */
static void explain(char *text, const struct kbd_reconciler *reconciler, const struct kbd_state *state,
		    const struct kbd_survey *survey, const struct kbd_plan_job *cast, u64 now_ms)
{
	bool late = now_ms < reconciler->sizes_ms &&
		    now_ms - reconciler->asked_ms >= kbd_sizes_interval(state) + UNREPORTED_MS;
	s32 unreported = late ? kbd_sizes_awaited(&reconciler->sizes, state, now_ms) : KBD_NO_BROKER;
	s32 silent = survey->blocked.topic ? survey->blocker :
		     cast && cast->input.wish == KBD_PLAN_EVEN ? survey->aims.silent : KBD_NO_BROKER;
	struct kbd_ref ref;

	if (cast && (cast->plan.stucks || cast->input.wish == KBD_PLAN_EVEN) && find_unreached(state) != KBD_NO_BROKER)
		snprintf(text, MESSAGE_SIZE,
			 "broker %d cannot be reached, and gets no replicas: see 'kbroker cluster status'",
			 find_unreached(state));
	else if (cast && cast->plan.stucks && kbd_plan_job_find(cast, state, cast->plan.stuck[0].partition, &ref))
		snprintf(text, MESSAGE_SIZE, "%.50s/%u%s cannot move: %s", ref.topic->name, ref.partition,
			 cast->plan.stucks > 1 ? " and others" : "",
			 kbd_plan_obstacle_text(cast->plan.stuck[0].obstacle));
	else if (kbd_goals_flags(state, silent) & KBD_NODE_IS_FAILED)
		snprintf(text, MESSAGE_SIZE,
			 "the disk of broker %d has failed: see 'kbroker cluster status'", silent);
	else if (silent != KBD_NO_BROKER)
		snprintf(text, MESSAGE_SIZE,
			 "broker %d does not respond: start it, or remove it with 'kbroker cluster leave --id %d'",
			 silent, silent);
	else if (survey->blocked.topic)
		snprintf(text, MESSAGE_SIZE, "%.50s/%u cannot move: %s", survey->blocked.topic->name,
			 survey->blocked.partition, kbd_plan_obstacle_text(KBD_STUCK_LEADER));
	else if (reconciler->outvoted)
		snprintf(text, MESSAGE_SIZE,
			 "without the leaving node, the other daemons would have no majority: start or remove the nodes that do not respond");
	else if (state->goals.heal && survey->aims.outage)
		snprintf(text, MESSAGE_SIZE,
			 "healing waits while several nodes are down: start or repair them, or %s",
			 "replace them with 'kbroker cluster heal --now LIST'");
	else if (cast && cast->cramped)
		snprintf(text, MESSAGE_SIZE,
			 "the brokers remain unbalanced, since moves fill no disk beyond %d %%: free disk space, or add a node",
			 KBD_PLAN_FULL_PERCENT);
	else if (unreported != KBD_NO_BROKER)
		snprintf(text, MESSAGE_SIZE,
			 "broker %d does not report its sizes: check its disk and its daemon's log",
			 unreported);
	else if (survey->moving && reconciler->lacking != UINT64_MAX && now_ms - reconciler->gained_ms >= STALLED_MS)
		snprintf(text, MESSAGE_SIZE,
			 "the new replicas do not catch up: raise --rate above what the producers write, and check the brokers' disks");
	else if (!cast && !survey->repairs && !survey->moving && share_waits(state, &survey->aims))
		snprintf(text, MESSAGE_SIZE,
			 "new nodes get no replicas while broker %d does not respond: start it, or remove it with 'kbroker cluster leave --id %d'",
			 survey->aims.silent, survey->aims.silent);
}

void kbd_reconcile_answer(struct kbd_reconciler *reconciler, const struct kbd_state *state, u64 call,
			  const struct kbd_plan_job *trial, u64 now_ms)
{
	const struct kbd_plan_job *cast = trial ?: reconciler->cast;
	char text[MESSAGE_SIZE] = "";
	struct kbd_buf buf = { 0 };
	struct kbd_survey survey;
	size_t nest;

	kbd_reconcile_survey(reconciler, state, now_ms, &survey);
	kbd_begin(&buf, KBD_ANSWER);
	kbd_put_u32(&buf, KBD_A_ERROR, 0);
	kbd_put_u64(&buf, KBD_A_INDEX, state->index);
	nest = kbd_nest(&buf, KBD_A_PROGRESS);
	if (cast || (!survey.repairs && survey.aims.wish == KBD_PLAN_REPAIR))
		put_left(&buf, &survey, cast);
	kbd_put_u64(&buf, KBD_PROGRESS_RATE, trial ? reconciler->trial_rate : state->goals.rate);
	kbd_put_u8(&buf, KBD_PROGRESS_HEAL, state->goals.heal);
	kbd_put_u64(&buf, KBD_PROGRESS_AFTER, state->goals.after_ms);
	kbd_put_u64(&buf, KBD_PROGRESS_CANCELLED, state->goals.cancelled);
	kbd_nest_end(&buf, nest);
	put_nodes(&buf, reconciler, state, trial, now_ms);
	put_goals(&buf, state, &survey);
	put_moves(&buf, reconciler, state, trial);
	explain(text, reconciler, state, &survey, cast, now_ms);
	if (*text)
		kbd_put_text(&buf, KBD_A_MESSAGE, text);
	reconciler->ops->reply(reconciler->arg, call, buf.data, buf.len);
	kbd_buf_free(&buf);
}
