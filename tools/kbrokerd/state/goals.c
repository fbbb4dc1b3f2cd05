// SPDX-License-Identifier: GPL-2.0-or-later
/* The commands that set goals and work towards them; see goals.h. Like apply.c, they must be deterministic. */
#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "goals.h"

#define AFTER_MS_MIN	1000
/* Flags of brokers whose replicas are being moved away */
#define EMPTIED		(KBD_NODE_IS_LEAVING | KBD_NODE_IS_REPLACED)

bool kbd_topic_is_internal(const char *name)
{
	return !strcmp(name, "__consumer_offsets") || !strcmp(name, KBD_TXN_TOPIC) ||
	       !strcmp(name, "__share_group_state");
}

u32 kbd_goals_flags(const struct kbd_state *state, s32 id)
{
	const struct kbd_broker *broker = kbd_broker_find((struct kbd_brokers *)&state->brokers, id);

	return broker ? broker->flags : 0;
}

unsigned int kbd_goals_staying(const struct kbd_state *state, s32 except)
{
	unsigned int count = 0, i;

	for (i = 0; i < state->brokers.count; i++)
		count += state->brokers.broker[i].id != except &&
			 !(state->brokers.broker[i].flags & KBD_NODE_IS_LEAVING);
	return count;
}

struct kbd_departed *kbd_goals_departed(const struct kbd_state *state, s32 id)
{
	unsigned int i;

	for (i = 0; i < state->goals.departures; i++)
		if (state->goals.departed[i].id == id)
			return (struct kbd_departed *)&state->goals.departed[i];
	return NULL;
}

/* The first broker of @set that does not exist or is being emptied, or KBD_NO_BROKER */
static s32 first_emptied(const struct kbd_state *state, const struct kbd_set *set)
{
	int i;

	for (i = 0; i < set->count; i++)
		if (!kbd_member_find(state, set->id[i]) || (kbd_goals_flags(state, set->id[i]) & EMPTIED))
			return set->id[i];
	return KBD_NO_BROKER;
}

static void clear_flags(struct kbd_state *state, u32 flags)
{
	unsigned int i;

	for (i = 0; i < state->brokers.count; i++)
		state->brokers.broker[i].flags &= ~flags;
}

/* A leader learns which replicas are barred only with a new partition epoch. */
static void change_flags(struct kbd_state *state, struct kbd_broker *broker, u32 flags)
{
	const struct kbd_brokers before = state->brokers;
	struct kbd_walk walk = { 0 };
	struct kbd_partition *part;

	broker->flags = flags;
	while ((part = kbd_state_walk(state, &walk))) {
		if (kbd_partition_barred(part, &before) ==
		    kbd_partition_barred(part, &state->brokers))
			continue;
		part->partition_epoch++;
		kbd_state_touch(state, walk.ref.topic, walk.ref.partition, &part->replicas);
	}
}

void kbd_goals_take_back(struct kbd_broker *broker)
{
	if (!(broker->flags & KBD_NODE_IS_REPLACED) || kbd_broker_is_down(broker))
		return;
	broker->flags &= ~(KBD_NODE_IS_REPLACED | KBD_NODE_IS_GIVEN_UP);
	broker->flags |= KBD_NODE_IS_NEW;
}

/* ---- moves ---- */

/* Reassign @next, a copy of a partition. Return: false if that fails, leaves no leader or too small an ISR. */
static bool try_move(const struct kbd_state *state, struct kbd_partition *next, const struct kbd_set *target)
{
	unsigned int least = next->isr.count < target->count ? next->isr.count : target->count;
	enum kbd_refusal refusal = kbd_partition_reassign(next, &state->brokers, target, state->level);

	return (refusal == KBD_OK || refusal == KBD_NOTHING) && next->isr.count >= least &&
	       next->leader != KBD_NO_BROKER;
}

bool kbd_goals_can_move(const struct kbd_state *state, const struct kbd_partition *part, const struct kbd_set *target)
{
	struct kbd_partition next = *part;
	int i;

	if (!try_move(state, &next, target))
		return false;
	for (i = 0; i < next.target.count; i++)
		if (!kbd_broker_stores(&state->brokers, next.target.id[i]))
			return false;
	return true;
}

static void replace(struct kbd_state *state, const struct kbd_ref *ref, const struct kbd_partition *next)
{
	struct kbd_partition *part = &ref->topic->partition[ref->partition];
	struct kbd_set before = part->replicas;

	*part = *next;
	kbd_state_touch(state, ref->topic, ref->partition, &before);
}

static bool start_move(struct kbd_state *state, const struct kbd_attr *nest)
{
	struct kbd_move move;
	struct kbd_partition next, *part = kbd_move_read(state, nest, &move);

	if (!part || !kbd_set_equal(&move.from, kbd_goals_replicas(part)) || !kbd_goals_can_move(state, part, &move.to))
		return false;
	next = *part;
	try_move(state, &next, &move.to);
	/* Raise the epoch even if this move is already in progress, so that the brokers receive the rate limit. */
	next.partition_epoch++;
	next.flags |= KBD_PART_PACED;
	if (kbd_set_equal(&next.wanted, &move.to))
		next.flags |= KBD_PART_PINNED;
	else if (state->goals.rebalance)
		next.flags &= ~KBD_PART_PINNED;
	replace(state, &move.ref, &next);
	return true;
}

/* Revert a move, unless the partition now depends on its new replicas to keep its ISR or its leader. */
static void undo_move(struct kbd_state *state, const struct kbd_ref *ref)
{
	const struct kbd_partition *part = &ref->topic->partition[ref->partition];
	struct kbd_partition next = *part;

	if (try_move(state, &next, &part->from))
		replace(state, ref, &next);
}

/* Clean up after finished moves. Once no goal is left, the rate limit for moves returns to its default. */
void kbd_goals_sweep(struct kbd_state *state)
{
	bool busy = state->goals.rebalance || kbd_goals_staying(state, KBD_NO_BROKER) < state->brokers.count;
	struct kbd_walk walk = { 0 };
	struct kbd_partition *part;

	while ((part = kbd_state_walk(state, &walk))) {
		if (first_emptied(state, &part->wanted) != KBD_NO_BROKER) {
			part->wanted.count = 0;
			state->goals.cancelled = state->index;
		}
		if ((part->flags & KBD_PART_PACED) && !part->target.count) {
			part->flags &= ~KBD_PART_PACED;
			if (kbd_set_equal(&part->wanted, &part->replicas))
				part->wanted.count = 0;
			kbd_apply_preferred(state, &walk.ref);
		}
		busy |= (part->flags & KBD_PART_PACED) || part->wanted.count || walk.ref.topic->wanted;
	}
	if (!busy)
		state->goals.rate = KBD_MOVE_RATE;
}

/* Elect the preferred leader of each partition that prefers broker @id; of all partitions for KBD_NO_BROKER. */
static void elect(struct kbd_state *state, s32 id)
{
	struct kbd_walk walk = { 0 };
	struct kbd_partition *part;

	while ((part = kbd_state_walk(state, &walk)))
		if (id == KBD_NO_BROKER || part->replicas.id[0] == id)
			kbd_apply_preferred(state, &walk.ref);
}

/* ---- replication factors ---- */

/* Whether min.insync.replicas is the default. Topics from below level 6 lack own_minimum, so check the value too. */
static bool minimum_follows(const struct kbd_topic *topic)
{
	return !topic->own_minimum && topic->partition[0].min_isr == kbd_default_minimum(topic->factor);
}

bool kbd_goals_can_settle(const struct kbd_topic *topic, unsigned int factor)
{
	unsigned int least = factor > topic->factor && minimum_follows(topic) ? kbd_default_minimum(factor) : 0;
	u32 number;

	for (number = 0; number < topic->partitions; number++) {
		const struct kbd_partition *part = &topic->partition[number];

		if (part->target.count || part->isr.count < least ||
		    (part->replicas.count < factor && (topic->wanted || factor > topic->factor)) ||
		    (part->replicas.count > factor && (topic->wanted || factor < topic->factor)))
			return false;
	}
	return true;
}

static void settle(struct kbd_state *state, struct kbd_topic *topic, unsigned int factor)
{
	char minimum[12];

	if (!topic || !factor || !kbd_goals_can_settle(topic, factor))
		return;
	snprintf(minimum, sizeof(minimum), "%u", kbd_default_minimum(factor));
	if (minimum_follows(topic))
		kbd_topic_set_config(topic, "min.insync.replicas", kbd_default_minimum(factor) > 1 ? minimum : NULL);
	topic->factor = factor;
	topic->wanted = 0;
	kbd_apply_configs(state, topic);
}

/* ---- checks of goals ---- */

__attribute__((format(printf, 3, 4)))
static bool deny(struct kbd_result *result, int err, const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(result->text, sizeof(result->text), fmt, ap);
	va_end(ap);
	result->err = err;
	return false;
}

static bool check_factor(const struct kbd_state *state, unsigned int factor, struct kbd_result *result)
{
	unsigned int staying = kbd_goals_staying(state, KBD_NO_BROKER);

	if (!factor || factor > KBD_REPLICAS_MAX)
		return deny(result, EINVAL, "the replication factor must be between 1 and %d", KBD_REPLICAS_MAX);
	if (factor > staying)
		return deny(result, ENOLINK,
			    "replication factor %u is larger than the number of brokers, %u: add nodes with 'kbroker cluster join'",
			    factor, staying);
	return true;
}

static bool check_replicate(const struct kbd_state *state, const struct kbd_goal *goal, struct kbd_result *result)
{
	const struct kbd_topic *topic = goal->topic;

	if (!topic)
		return deny(result, ENOENT, "topic '%.100s' does not exist", kbd_text(&goal->attr[KBD_GOAL_TOPIC]));
	if (!check_factor(state, goal->factor, result))
		return false;
	if (goal->factor < topic->factor && goal->factor < topic->partition[0].min_isr && !minimum_follows(topic))
		return deny(result, EINVAL,
			    "topic '%.60s' has min.insync.replicas=%u: lower that first, with --config min.insync.replicas=%u",
			    topic->name, topic->partition[0].min_isr, goal->factor);
	if (goal->factor < state->goals.factor)
		return deny(result, EBUSY,
			    "a rebalance is changing all topics to %u replicas: wait for it, or run 'kbroker cluster rebalance --cancel'",
			    state->goals.factor);
	if (state->goals.heal && kbd_topic_is_internal(topic->name) && goal->factor < KBD_INTERNAL_FACTOR &&
	    goal->factor < kbd_goals_staying(state, KBD_NO_BROKER))
		return deny(result, EBUSY,
			    "healing gives internal topics up to %d replicas: run 'kbroker cluster heal off' first",
			    KBD_INTERNAL_FACTOR);
	return true;
}

static bool check_move(const struct kbd_state *state, const struct kbd_attr *nest, struct kbd_result *result)
{
	struct kbd_attr attr[KBD_MOVE_END];
	struct kbd_partition next, *part;
	struct kbd_move move;
	const char *name;
	s32 id;

	part = kbd_move_read(state, nest, &move);
	kbd_open(nest, attr, KBD_MOVE_END);
	name = kbd_text(&attr[KBD_MOVE_TOPIC]);
	if (!move.ref.topic)
		return deny(result, ENOENT, "topic '%.100s' does not exist", name);
	if (move.ref.partition >= move.ref.topic->partitions)
		return deny(result, ENOENT, "topic '%.100s' has no partition %u", name, move.ref.partition);
	if (!part || !move.to.count)
		return deny(result, EINVAL, "%.100s/%u needs a list of distinct brokers",
			    name, move.ref.partition);
	id = first_emptied(state, &move.to);
	if (id != KBD_NO_BROKER)
		return deny(result, EHOSTUNREACH, "broker %d %s: choose another one for %.80s/%u", id,
			    kbd_member_find(state, id) ? "is leaving or has been replaced" : "does not exist",
			    name, move.ref.partition);
	next = *part;
	if (kbd_partition_reassign(&next, &state->brokers, &move.to, state->level) == KBD_INVALID)
		return deny(result, EINVAL, "%.80s/%u would have more than %d old and new replicas: move it in steps",
			    name, move.ref.partition, KBD_REPLICAS_MAX);
	return true;
}

static bool check_moves(const struct kbd_state *state, const struct kbd_message *msg, struct kbd_result *result)
{
	struct kbd_attr attr;
	size_t pos = 0;

	while (kbd_each(msg->body, msg->len, &pos, &attr))
		if (attr.type == KBD_A_MOVE && !check_move(state, &attr, result))
			return false;
	return true;
}

/*
 * Whether broker @id may leave: enough brokers must stay for each topic's replicas, except for
 * internal topics. If @most is not 0, others will leave too, and only this many stay.
 */
static bool check_leave(const struct kbd_state *state, s32 id, unsigned int most,
			struct kbd_result *result)
{
	unsigned int staying = kbd_goals_staying(state, id), count;
	const struct kbd_partition *part;
	struct kbd_walk walk = { 0 };

	if (most && most < staying)
		staying = most;
	if (!staying)
		return deny(result, EBUSY,
			    "the last broker cannot leave: to delete the cluster, stop the broker and the daemon, and empty their directories");
	if (state->goals.factor > staying)
		return deny(result, EBUSY,
			    "a rebalance is changing all topics to %u replicas: add a node, or cancel it",
			    state->goals.factor);
	while ((part = kbd_state_walk(state, &walk))) {
		count = walk.ref.topic->wanted ?: kbd_goals_replicas(part)->count;
		if (count > staying && !kbd_topic_is_internal(walk.ref.topic->name))
			return deny(result, ENOLINK,
				    "topic '%.50s' has %u replicas, more than the remaining brokers: add a node, or run 'kbroker topic alter TOPIC --replication-factor %u'",
				    walk.ref.topic->name, count, staying);
		if (kbd_set_has(&part->wanted, id))
			return deny(result, EBUSY,
				    "a pending reassignment includes broker %d: wait for it, or run 'kbroker cluster rebalance --cancel'",
				    id);
	}
	return true;
}

static bool check_node(const struct kbd_state *state, const struct kbd_goal *goal, bool is_plan,
		       struct kbd_result *result)
{
	const struct kbd_departed *departed = kbd_goals_departed(state, goal->node);
	bool leave = goal->kind == KBD_TO_LEAVE;

	if (leave && !goal->off && departed && (departed->flags & KBD_NODE_IS_LEAVING))
		return true;
	if (!kbd_member_find(state, goal->node))
		return deny(result, ENOENT, "broker %d does not exist", goal->node);
	if (!leave || (kbd_goals_flags(state, goal->node) & KBD_NODE_IS_LEAVING))
		return true;
	if (goal->off)
		return deny(result, ENOENT, "broker %d is not leaving", goal->node);
	/* Stored entries were applied without the factor, so it decides only about a plan. */
	return check_leave(state, goal->node, is_plan ? goal->factor : 0, result);
}

static bool check_replace(const struct kbd_state *state, s32 id, struct kbd_result *result)
{
	int at = kbd_broker_place(state, id);

	if (state->level < KBD_REPLACE_LEVEL)
		return deny(result, EOPNOTSUPP, KBD_WHY_LEVEL);
	if (at < 0)
		return deny(result, ENOENT, "broker %d does not exist", id);
	if (!kbd_broker_is_down(&state->brokers.broker[at]))
		return deny(result, EBUSY, "broker %d is active: to empty it, run 'kbroker cluster leave --id %d'",
			    id, id);
	return true;
}

bool kbd_goals_check(const struct kbd_state *state, const struct kbd_message *msg, struct kbd_result *result)
{
	struct kbd_goal goal;

	kbd_goal_read(state, &msg->attr[KBD_A_GOAL], &goal);
	if (state->level < KBD_GOALS_LEVEL)
		return deny(result, EOPNOTSUPP, KBD_WHY_LEVEL);
	/* A recovery allows only one goal: removing a dead broker, whose report it would await forever. */
	if (state->recovering && (goal.kind != KBD_TO_LEAVE || kbd_broker_may_lead(&state->brokers, goal.node)))
		return deny(result, EBUSY, "the cluster is being recovered; try again later");
	switch (goal.kind) {
	case KBD_TO_REBALANCE:
		return goal.off || !goal.factor || check_factor(state, goal.factor, result);
	case KBD_TO_REPLICATE:
		return goal.off || check_replicate(state, &goal, result);
	case KBD_TO_MOVE:
		return goal.off || check_moves(state, msg, result);
	case KBD_TO_LEAVE:
	case KBD_TO_MAINTAIN:
		return check_node(state, &goal, msg->kind == KBD_PLAN, result);
	case KBD_TO_REPLACE:
		return check_replace(state, goal.node, result);
	case KBD_TO_HEAL:
		if (goal.attr[KBD_GOAL_AFTER].data && kbd_u64(&goal.attr[KBD_GOAL_AFTER]) < AFTER_MS_MIN)
			return deny(result, EINVAL, "healing must wait for at least a second");
		return true;
	default:
		return deny(result, EINVAL, "unknown goal %u", goal.kind);
	}
}

/* ---- setting and cancelling goals ---- */

/* Cancel the rebalance and all moves, except those that empty a broker. Return: false if there were none. */
static bool cancel(struct kbd_state *state)
{
	bool some = state->goals.rebalance;
	struct kbd_walk walk = { 0 };
	struct kbd_partition *part;
	unsigned int i;

	for (i = 0; i < state->brokers.count; i++)
		some |= !!(state->brokers.broker[i].flags & KBD_NODE_IS_NEW);
	clear_flags(state, KBD_NODE_IS_NEW);
	state->goals.rebalance = false;
	state->goals.factor = 0;
	while ((part = kbd_state_walk(state, &walk))) {
		some |= part->wanted.count || walk.ref.topic->wanted;
		part->wanted.count = 0;
		walk.ref.topic->wanted = 0;
		if (kbd_partition_is_paced(part) && first_emptied(state, &part->from) == KBD_NO_BROKER) {
			undo_move(state, &walk.ref);
			some = true;
		}
	}
	return some;
}

static void cancel_leave(struct kbd_state *state, struct kbd_broker *broker)
{
	struct kbd_walk walk = { 0 };
	struct kbd_partition *part;

	broker->flags &= ~KBD_NODE_IS_LEAVING;
	while ((part = kbd_state_walk(state, &walk)))
		if (kbd_partition_is_paced(part) && kbd_set_has(&part->from, broker->id) &&
		    !kbd_set_has(&part->target, broker->id) && first_emptied(state, &part->from) == KBD_NO_BROKER)
			undo_move(state, &walk.ref);
}

static void set_rate(struct kbd_state *state, u64 rate)
{
	struct kbd_walk walk = { 0 };
	struct kbd_partition *part;

	if (rate == state->goals.rate)
		return;
	state->goals.rate = rate;
	while ((part = kbd_state_walk(state, &walk))) {
		if (!kbd_partition_is_paced(part))
			continue;
		part->partition_epoch++;
		kbd_state_touch(state, walk.ref.topic, walk.ref.partition, &part->replicas);
	}
}

static void set_moves(struct kbd_state *state, const struct kbd_message *msg)
{
	struct kbd_partition *part;
	struct kbd_attr attr;
	struct kbd_move move;
	size_t pos = 0;

	while (kbd_each(msg->body, msg->len, &pos, &attr)) {
		part = attr.type == KBD_A_MOVE ? kbd_move_read(state, &attr, &move) : NULL;
		if (part)
			part->wanted = move.to;
	}
}

static void set_heal(struct kbd_state *state, const struct kbd_goal *goal)
{
	state->goals.heal = !goal->off;
	state->goals.after_ms = kbd_u64(&goal->attr[KBD_GOAL_AFTER]) ?: state->goals.after_ms;
	if (goal->off)
		clear_flags(state, KBD_NODE_IS_NEW | KBD_NODE_IS_REPLACED | KBD_NODE_IS_GIVEN_UP);
}

static void set_maintenance(struct kbd_state *state, struct kbd_broker *broker, bool on)
{
	change_flags(state, broker, on ? broker->flags | KBD_NODE_IS_MAINTAINED :
					 broker->flags & ~KBD_NODE_IS_MAINTAINED);
	if (!on)
		elect(state, broker->id);
	kbd_apply_broker(state, broker->id);
}

static void apply_goal(struct kbd_state *state, const struct kbd_message *msg, struct kbd_result *result)
{
	struct kbd_broker *broker;
	struct kbd_goal goal;

	kbd_goal_read(state, &msg->attr[KBD_A_GOAL], &goal);
	broker = kbd_broker_find(&state->brokers, goal.node);
	if (goal.kind == KBD_TO_HEAL) {
		set_heal(state, &goal);
	} else if (goal.kind == KBD_TO_MAINTAIN) {
		set_maintenance(state, broker, !goal.off);
	} else if (goal.kind == KBD_TO_REPLACE) {
		broker->flags = (broker->flags | KBD_NODE_IS_REPLACED | KBD_NODE_IS_GIVEN_UP) & ~KBD_NODE_IS_NEW;
	} else if (goal.off) {
		if (goal.kind == KBD_TO_LEAVE) {
			cancel_leave(state, broker);
		} else if (!cancel(state)) {
			deny(result, ENOENT, "no rebalance is in progress");
			return;
		}
		state->goals.cancelled = state->index;
	} else if (goal.kind == KBD_TO_REBALANCE) {
		state->goals.rebalance = true;
		state->goals.factor = goal.factor ?: state->goals.factor;
	} else if (goal.kind == KBD_TO_REPLICATE) {
		goal.topic->wanted = goal.factor;
	} else if (goal.kind == KBD_TO_MOVE) {
		set_moves(state, msg);
	} else if (broker) {
		broker->flags = (broker->flags | KBD_NODE_IS_LEAVING) & ~KBD_NODE_IS_NEW;
	}
	if (goal.attr[KBD_GOAL_RATE].data)
		set_rate(state, kbd_u64(&goal.attr[KBD_GOAL_RATE]));
	state->goals.index = state->index;
	kbd_goals_sweep(state);
}

void kbd_goals_drop(struct kbd_state *state)
{
	clear_flags(state, ~KBD_NODE_IS_MAINTAINED);
	state->goals.rebalance = false;
	state->goals.factor = 0;
	state->goals.rate = KBD_MOVE_RATE;
	if (state->level >= KBD_GOALS_LEVEL)
		state->goals.index = state->index;
}

/* ---- the controller's steps ---- */

static void forget_departed(struct kbd_goals *goals, struct kbd_departed *node)
{
	goals->departures--;
	memmove(node, node + 1, (goals->departed + goals->departures - node) * sizeof(*node));
}

static void depart(struct kbd_state *state, s32 id)
{
	struct kbd_goals *goals = &state->goals;

	if (!(kbd_goals_flags(state, id) & KBD_NODE_IS_LEAVING) || kbd_member_find(state, id)->replicas.count)
		return;
	if (goals->departures == KBD_BROKERS_MAX)
		forget_departed(goals, &goals->departed[0]);
	goals->departed[goals->departures++] = (struct kbd_departed) { id, KBD_NODE_HAS_LEFT | KBD_NODE_IS_LEAVING };
	kbd_apply_remove(state, id);
}

static void set_flags(struct kbd_state *state, struct kbd_broker *broker, u32 flags)
{
	bool turned = (broker->flags ^ flags) & (KBD_NODE_IS_UNREACHED | KBD_NODE_VERDICT);

	change_flags(state, broker, flags);
	kbd_goals_take_back(broker);
	if (turned && !(flags & KBD_NODE_IS_UNREACHED))
		elect(state, broker->id);
	if (turned)
		kbd_apply_broker(state, broker->id);
}

static void step_node(struct kbd_state *state, const struct kbd_attr *nest)
{
	struct kbd_attr attr[KBD_NODE_END];
	struct kbd_departed *departed;
	struct kbd_broker *broker;
	u32 flags;

	kbd_open(nest, attr, KBD_NODE_END);
	flags = kbd_u32(&attr[KBD_NODE_FLAGS]);
	broker = kbd_broker_find(&state->brokers, kbd_u32(&attr[KBD_NODE_ID]));
	departed = kbd_goals_departed(state, kbd_u32(&attr[KBD_NODE_ID]));
	if (departed && flags)
		departed->flags = KBD_NODE_HAS_LEFT;
	else if (departed)
		forget_departed(&state->goals, departed);
	else if (broker && (flags & KBD_NODE_HAS_LEFT))
		depart(state, broker->id);
	else if (broker && (kbd_broker_is_down(broker) || !(flags & KBD_NODE_IS_REPLACED)))
		set_flags(state, broker, flags);
}

static void apply_step(struct kbd_state *state, const struct kbd_message *msg, struct kbd_result *result)
{
	struct kbd_attr attr;
	struct kbd_goal goal;
	size_t pos = 0;

	while (kbd_each(msg->body, msg->len, &pos, &attr)) {
		if (attr.type == KBD_A_NODE)
			step_node(state, &attr);
		/* A move that cannot start does not stop the other moves of this step. */
		if (attr.type == KBD_A_MOVE && !start_move(state, &attr))
			deny(result, EAGAIN, "a partition has changed in the meantime");
	}
	kbd_goal_read(state, &msg->attr[KBD_A_GOAL], &goal);
	if (goal.kind == KBD_TO_REPLICATE)
		settle(state, goal.topic, goal.factor);
	if (goal.kind == KBD_TO_HEAL)
		set_rate(state, 2 * state->goals.rate);
	if (goal.kind == KBD_TO_REBALANCE) {
		state->goals.rebalance = false;
		state->goals.factor = 0;
		elect(state, KBD_NO_BROKER);
	}
	if (kbd_u8(&msg->attr[KBD_A_LAST]))
		kbd_goals_sweep(state);
}

void kbd_goals_apply(struct kbd_state *state, const struct kbd_message *msg, struct kbd_result *result)
{
	if (msg->kind == KBD_GOAL) {
		if (kbd_goals_check(state, msg, result))
			apply_goal(state, msg, result);
	} else if (state->level < KBD_GOALS_LEVEL || kbd_u64(&msg->attr[KBD_A_INDEX]) != state->goals.index) {
		deny(result, ESTALE, "the goals have changed in the meantime");
	} else {
		apply_step(state, msg, result);
	}
}
