// SPDX-License-Identifier: GPL-2.0-or-later
/* From the goals to the planner's input, and from its moves back to partitions; see plan_job.h. */
#include <stdlib.h>
#include <string.h>

#include "plan_job.h"

/**
 * struct kbd_plan_job_topic - a topic of the planner's input
 * @id: its UUID
 * @first: index of its first partition
 */
struct kbd_plan_job_topic {
	u8 id[KBD_UUID_SIZE];
	u32 first;
};

/* ---- aims ---- */

static void find_silent(struct kbd_aims *aims, const struct kbd_state *state, s32 leaving)
{
	const struct kbd_broker *first = NULL, *broker;
	bool several = false, racks = false;
	unsigned int i;

	for (i = 0; i < state->brokers.count; i++) {
		broker = &state->brokers.broker[i];
		racks |= !!strcmp(broker->rack, state->brokers.broker[0].rack);
		if (!kbd_broker_is_down(broker) || !state->member[i]->replicas.count ||
		    broker->id == leaving ||
		    (broker->flags & (KBD_NODE_IS_LEAVING | KBD_NODE_IS_GIVEN_UP)))
			continue;
		several = first;
		first = first ?: broker;
		aims->outage |= several && (!*broker->rack || strcmp(broker->rack, first->rack));
	}
	aims->outage |= several && !racks;
	aims->silent = first ? first->id : KBD_NO_BROKER;
}

static enum kbd_plan_state broker_state(const struct kbd_broker *broker, s32 leaving, bool outage)
{
	if (broker->id == leaving || (broker->flags & KBD_NODE_IS_LEAVING))
		return kbd_broker_is_down(broker) ? KBD_PLAN_GONE : KBD_PLAN_DRAINING;
	if (broker->flags & KBD_NODE_IS_GIVEN_UP)
		return KBD_PLAN_GONE;
	if ((broker->flags & KBD_NODE_IS_REPLACED) && !(broker->flags & KBD_NODE_IS_MAINTAINED) && !outage)
		return KBD_PLAN_GONE;
	if (kbd_broker_is_down(broker) || broker->stopping)
		return KBD_PLAN_SILENT;
	return broker->flags & KBD_NODE_DEMOTED ? KBD_PLAN_MAINTENANCE : KBD_PLAN_ALIVE;
}

void kbd_aims_find(struct kbd_aims *aims, const struct kbd_state *state, const struct kbd_goal *extra, bool share)
{
	u8 kind = extra && !extra->off ? extra->kind : 0;
	s32 leaving = kind == KBD_TO_LEAVE ? extra->node : KBD_NO_BROKER;
	unsigned int staying = kbd_goals_staying(state, leaving), alive = 0, i;

	memset(aims, 0, sizeof(*aims));
	find_silent(aims, state, leaving);
	for (i = 0; i < state->brokers.count; i++) {
		aims->state[i] = broker_state(&state->brokers.broker[i], leaving, aims->outage);
		aims->emptied += aims->state[i] >= KBD_PLAN_DRAINING;
		if (aims->state[i] != KBD_PLAN_ALIVE)
			continue;
		alive++;
		if (share && aims->silent == KBD_NO_BROKER && (state->brokers.broker[i].flags & KBD_NODE_IS_NEW))
			aims->wish = KBD_PLAN_SHARE;
	}
	if (state->goals.rebalance || kind == KBD_TO_REBALANCE)
		aims->wish = KBD_PLAN_EVEN;
	aims->least = kind == KBD_TO_REBALANCE && extra->factor ? extra->factor : state->goals.factor;
	if (state->goals.heal && !aims->outage)
		aims->internal_least = alive < KBD_INTERNAL_FACTOR ? alive : KBD_INTERNAL_FACTOR;
	aims->internal_most = staying && staying < state->brokers.count ? staying : KBD_REPLICAS_MAX;
	if (kind == KBD_TO_REPLICATE) {
		aims->topic = extra->topic;
		aims->factor = extra->factor;
	}
}

unsigned int kbd_aims_factor(const struct kbd_aims *aims, const struct kbd_topic *topic,
			     const struct kbd_partition *part)
{
	unsigned int wanted = topic == aims->topic ? aims->factor : topic->wanted;
	unsigned int factor = wanted ?: part ? kbd_goals_replicas(part)->count : topic->factor;

	if (factor < aims->least)
		factor = aims->least;
	if (*topic->name != '_' || !kbd_topic_is_internal(topic->name))
		return factor;
	if (factor < aims->internal_least && !wanted && !(part && (part->flags & KBD_PART_PINNED)))
		factor = aims->internal_least;
	return factor < aims->internal_most ? factor : aims->internal_most;
}

/* ---- the planner's input ---- */

static void *array(size_t count, size_t size)
{
	void *new = calloc(count + 1, size);

	if (!new)
		abort();
	return new;
}

static void copy_brokers(struct kbd_plan_job *cast, const struct kbd_aims *aims, const struct kbd_sizes *sizes)
{
	unsigned int i;

	for (i = 0; i < cast->brokers.count; i++) {
		const struct kbd_broker *broker = &cast->brokers.broker[i];
		const struct kbd_disk *disk = kbd_sizes_disk(sizes, broker->id);

		cast->broker[i] = (struct kbd_plan_broker) {
			.id = broker->id,
			.rack = broker->rack,
			.state = aims->state[i],
			.newcomer = broker->flags & KBD_NODE_IS_NEW,
			.follows = (broker->flags & KBD_NODE_IS_SICK) &&
				   aims->state[i] == KBD_PLAN_MAINTENANCE,
			.disk_size = disk ? disk->size : 0,
			.disk_free = disk ? disk->free : 0,
		};
	}
}

/* The planner charges a disk for the full size of a move in progress, so credit the bytes already copied. */
static void count_copied(struct kbd_plan_job *cast, const struct kbd_sizes *sizes, const struct kbd_ref *ref)
{
	const struct kbd_partition *part = &ref->topic->partition[ref->partition];
	unsigned int i;

	for (i = 0; part->target.count && i < cast->brokers.count; i++) {
		struct kbd_plan_broker *broker = &cast->broker[i];

		if (kbd_partition_added(part, broker->id) < 0)
			continue;
		broker->disk_free += kbd_sizes_partition(sizes, ref) - kbd_sizes_lacking(sizes, ref, broker->id);
		if (broker->disk_free > broker->disk_size)
			broker->disk_free = broker->disk_size;
	}
}

static int compare_name(const void *name, const void *topic)
{
	return strcmp(name, (*(struct kbd_topic *const *)topic)->name);
}

static void copy_listed(struct kbd_plan_job *cast, const struct kbd_state *state, const struct kbd_message *msg)
{
	const struct kbd_partition *part;
	struct kbd_topic **place;
	struct kbd_attr attr;
	struct kbd_move move;
	size_t pos = 0;

	while (kbd_each(msg->body, msg->len, &pos, &attr)) {
		part = attr.type == KBD_A_MOVE ? kbd_move_read(state, &attr, &move) : NULL;
		if (!part || kbd_set_equal(&move.to, kbd_goals_replicas(part)))
			continue;
		place = bsearch(move.ref.topic->name, state->by_name, state->topics, sizeof(*place), compare_name);
		cast->listed[cast->topic[place - state->by_name].first + move.ref.partition] = move.to;
	}
}

struct kbd_plan_job *kbd_plan_job_new(const struct kbd_state *state, const struct kbd_aims *aims,
				      const struct kbd_sizes *sizes, const struct kbd_message *moves)
{
	struct kbd_plan_job *cast = array(0, sizeof(*cast));
	const struct kbd_partition *part;
	struct kbd_walk walk = { 0 };
	u32 at;

	cast->brokers = state->brokers;
	cast->partition = array(state->partitions, sizeof(*cast->partition));
	cast->listed = array(state->partitions, sizeof(*cast->listed));
	cast->topic = array(state->topics, sizeof(*cast->topic));
	copy_brokers(cast, aims, sizes);
	for (at = 0; (part = kbd_state_walk(state, &walk)); at++) {
		memcpy(cast->topic[walk.topic].id, walk.ref.topic->id, KBD_UUID_SIZE);
		cast->topic[walk.topic].first = at - walk.ref.partition;
		cast->partition[at] = (struct kbd_plan_partition) {
			.topic = walk.topic,
			.transactions = !strcmp(walk.ref.topic->name, KBD_TXN_TOPIC),
			.pinned = part->flags & KBD_PART_PINNED,
			.factor = kbd_aims_factor(aims, walk.ref.topic, part),
			.leader = part->leader,
			.bytes = kbd_sizes_partition(sizes, &walk.ref),
			.replicas = part->target.count ? part->from : part->replicas,
			.target = part->target,
			.isr = part->isr,
		};
		count_copied(cast, sizes, &walk.ref);
		if (kbd_goals_is_listed(part) && kbd_goals_can_move(state, part, &part->wanted))
			cast->listed[at] = part->wanted;
	}
	if (moves)
		copy_listed(cast, state, moves);
	cast->input = (struct kbd_plan_input) {
		.wish = aims->wish,
		.brokers = cast->brokers.count,
		.broker = cast->broker,
		.partitions = at,
		.partition = cast->partition,
	};
	return cast;
}

/* ---- the plan ---- */

static void exchange(struct kbd_set *a, struct kbd_set *b)
{
	struct kbd_set old = *a;

	*a = *b;
	*b = old;
}

static struct kbd_plan_move listed_move(const struct kbd_plan_job *cast, u32 at)
{
	struct kbd_plan_move move = { .partition = at, .target = cast->listed[at] };
	const struct kbd_set *replicas = &cast->partition[at].replicas;
	int i;

	for (i = 0; i < move.target.count; i++)
		move.copies += !kbd_set_has(replicas, move.target.id[i]);
	move.reason = move.copies || move.target.count != replicas->count ? KBD_MOVE_BALANCE : KBD_MOVE_LEADER;
	return move;
}

/* Whether the planner would copy a replica if disk space were unlimited */
static bool is_cramped(const struct kbd_plan_job *cast)
{
	struct kbd_plan_broker roomy[KBD_BROKERS_MAX];
	struct kbd_plan_input input = cast->input;
	struct kbd_plan plan;
	bool copies = false;
	u32 i;

	for (i = 0; i < input.brokers; i++) {
		roomy[i] = cast->broker[i];
		roomy[i].disk_size = 0;
	}
	input.broker = roomy;
	kbd_plan_make(&input, &plan);
	for (i = 0; i < plan.moves; i++)
		copies |= plan.move[i].copies;
	kbd_plan_free(&plan);
	return copies;
}

/*
 * The planner sees the moves that the operator has listed as already in progress. They are appended to the plan
 * afterwards, because the planner's own moves are more urgent.
 */
void kbd_plan_job_run(void *arg)
{
	struct kbd_plan_job *cast = arg;
	u32 *listed = array(cast->input.partitions, sizeof(*listed));
	struct kbd_plan *plan = &cast->plan;
	u32 count = 0, kept = 0, i;

	for (i = 0; i < cast->input.partitions; i++) {
		if (!cast->listed[i].count)
			continue;
		listed[count++] = i;
		cast->partition[i].factor = 0;
		exchange(&cast->listed[i], &cast->partition[i].target);
	}
	kbd_plan_make(&cast->input, plan);
	cast->cramped = cast->input.wish == KBD_PLAN_EVEN && !plan->moves && is_cramped(cast);
	for (i = 0; i < count; i++)
		exchange(&cast->listed[listed[i]], &cast->partition[listed[i]].target);
	plan->move = reallocarray(plan->move, plan->moves + count + 1, sizeof(*plan->move));
	if (!plan->move)
		abort();
	for (i = 0; i < plan->moves; i++)
		if (!cast->listed[plan->move[i].partition].count)
			plan->move[kept++] = plan->move[i];
	for (i = 0; i < count; i++)
		plan->move[kept++] = listed_move(cast, listed[i]);
	plan->moves = kept;
	free(listed);
	atomic_store(&cast->ready, true);
}

void kbd_plan_job_free(struct kbd_plan_job *cast)
{
	if (!cast)
		return;
	kbd_plan_free(&cast->plan);
	free(cast->partition);
	free(cast->listed);
	free(cast->topic);
	free(cast);
}

struct kbd_partition *kbd_plan_job_find(const struct kbd_plan_job *cast, const struct kbd_state *state, u32 at,
					struct kbd_ref *ref)
{
	const struct kbd_plan_job_topic *topic = &cast->topic[cast->partition[at].topic];

	ref->topic = kbd_topic_by_id(state, topic->id);
	ref->partition = at - topic->first;
	return ref->topic && ref->partition < ref->topic->partitions ? &ref->topic->partition[ref->partition] : NULL;
}

struct kbd_partition *kbd_plan_job_move(const struct kbd_plan_job *cast, const struct kbd_state *state,
					const struct kbd_plan_move *planned, struct kbd_move *move)
{
	const struct kbd_plan_partition *was = &cast->partition[planned->partition];

	move->from = was->target.count ? was->target : was->replicas;
	move->to = planned->target;
	move->bytes = planned->copies * was->bytes;
	return kbd_plan_job_find(cast, state, planned->partition, &move->ref);
}
