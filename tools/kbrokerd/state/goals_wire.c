// SPDX-License-Identifier: GPL-2.0-or-later
/* Goals and moves in messages and snapshots; see goals.h. */
#include "goals.h"

void kbd_goal_read(const struct kbd_state *state, const struct kbd_attr *nest, struct kbd_goal *goal)
{
	const struct kbd_attr *attr = goal->attr;

	kbd_open(nest, goal->attr, KBD_GOAL_END);
	goal->kind = kbd_u8(&attr[KBD_GOAL_KIND]);
	goal->off = kbd_u8(&attr[KBD_GOAL_OFF]);
	goal->node = attr[KBD_GOAL_NODE].data ? (s32)kbd_u32(&attr[KBD_GOAL_NODE]) : KBD_NO_BROKER;
	goal->topic = kbd_topic_find(state, kbd_text(&attr[KBD_GOAL_TOPIC]));
	goal->factor = kbd_u16(&attr[KBD_GOAL_FACTOR]);
}

void kbd_goal_put(struct kbd_buf *buf, enum kbd_goal_kind kind, s32 node, const struct kbd_topic *topic, u16 factor)
{
	size_t nest = kbd_nest(buf, KBD_A_GOAL);

	kbd_put_u8(buf, KBD_GOAL_KIND, kind);
	if (node != KBD_NO_BROKER)
		kbd_put_u32(buf, KBD_GOAL_NODE, node);
	if (topic)
		kbd_put_text(buf, KBD_GOAL_TOPIC, topic->name);
	if (factor)
		kbd_put_u16(buf, KBD_GOAL_FACTOR, factor);
	kbd_nest_end(buf, nest);
}

struct kbd_partition *kbd_move_read(const struct kbd_state *state, const struct kbd_attr *nest, struct kbd_move *move)
{
	struct kbd_attr attr[KBD_MOVE_END];

	kbd_open(nest, attr, KBD_MOVE_END);
	move->ref.topic = kbd_topic_find(state, kbd_text(&attr[KBD_MOVE_TOPIC]));
	move->ref.partition = kbd_u32(&attr[KBD_MOVE_PARTITION]);
	move->bytes = kbd_u64(&attr[KBD_MOVE_BYTES]);
	if (!move->ref.topic || move->ref.partition >= move->ref.topic->partitions ||
	    !kbd_ids(&attr[KBD_MOVE_FROM], &move->from) || !kbd_ids(&attr[KBD_MOVE_TO], &move->to))
		return NULL;
	return &move->ref.topic->partition[move->ref.partition];
}

void kbd_move_put(struct kbd_buf *buf, const struct kbd_move *move)
{
	size_t nest = kbd_nest(buf, KBD_A_MOVE);

	kbd_put_text(buf, KBD_MOVE_TOPIC, move->ref.topic->name);
	kbd_put_u32(buf, KBD_MOVE_PARTITION, move->ref.partition);
	kbd_put_set(buf, KBD_MOVE_FROM, &move->from);
	kbd_put_set(buf, KBD_MOVE_TO, &move->to);
	kbd_put_u64(buf, KBD_MOVE_BYTES, move->bytes);
	kbd_nest_end(buf, nest);
}

void kbd_node_put(struct kbd_buf *buf, s32 id, u32 flags)
{
	size_t nest = kbd_nest(buf, KBD_A_NODE);

	kbd_put_u32(buf, KBD_NODE_ID, id);
	kbd_put_u32(buf, KBD_NODE_FLAGS, flags);
	kbd_nest_end(buf, nest);
}

/* ---- snapshots ---- */

void kbd_goals_save(const struct kbd_state *state, struct kbd_buf *buf)
{
	const struct kbd_goals *goals = &state->goals;
	size_t nest = kbd_nest(buf, KBD_A_PROGRESS);
	unsigned int i;

	kbd_put_u64(buf, KBD_PROGRESS_RATE, goals->rate);
	kbd_put_u8(buf, KBD_PROGRESS_HEAL, goals->heal);
	kbd_put_u64(buf, KBD_PROGRESS_AFTER, goals->after_ms);
	kbd_put_u64(buf, KBD_PROGRESS_CANCELLED, goals->cancelled);
	kbd_put_u64(buf, KBD_PROGRESS_INDEX, goals->index);
	kbd_nest_end(buf, nest);
	if (goals->rebalance)
		kbd_goal_put(buf, KBD_TO_REBALANCE, KBD_NO_BROKER, NULL, goals->factor);
	for (i = 0; i < state->brokers.count; i++)
		if (state->brokers.broker[i].flags)
			kbd_node_put(buf, state->brokers.broker[i].id, state->brokers.broker[i].flags);
	for (i = 0; i < goals->departures; i++)
		kbd_node_put(buf, goals->departed[i].id, goals->departed[i].flags);
}

void kbd_goals_save_topic(const struct kbd_topic *topic, struct kbd_buf *buf)
{
	size_t nest;
	u32 number;

	if (topic->wanted || topic->own_minimum) {
		nest = kbd_nest(buf, KBD_A_GOAL);
		kbd_put_u8(buf, KBD_GOAL_KIND, KBD_TO_REPLICATE);
		kbd_put_u16(buf, KBD_GOAL_FACTOR, topic->wanted);
		kbd_put_u8(buf, KBD_GOAL_OWN_MINIMUM, topic->own_minimum);
		kbd_nest_end(buf, nest);
	}
	for (number = 0; number < topic->partitions; number++) {
		const struct kbd_partition *part = &topic->partition[number];

		if (!part->flags && !part->wanted.count)
			continue;
		nest = kbd_nest(buf, KBD_A_MOVE);
		kbd_put_u32(buf, KBD_MOVE_PARTITION, number);
		kbd_put_u32(buf, KBD_MOVE_FLAGS, part->flags);
		kbd_put_set(buf, KBD_MOVE_TO, &part->wanted);
		kbd_nest_end(buf, nest);
	}
}

static void load_settings(struct kbd_goals *goals, const struct kbd_attr *nest)
{
	struct kbd_attr attr[KBD_PROGRESS_END];

	kbd_open(nest, attr, KBD_PROGRESS_END);
	goals->rate = kbd_u64(&attr[KBD_PROGRESS_RATE]);
	goals->heal = kbd_u8(&attr[KBD_PROGRESS_HEAL]);
	goals->after_ms = kbd_u64(&attr[KBD_PROGRESS_AFTER]);
	goals->cancelled = kbd_u64(&attr[KBD_PROGRESS_CANCELLED]);
	goals->index = kbd_u64(&attr[KBD_PROGRESS_INDEX]);
}

static bool load_goal(struct kbd_state *state, struct kbd_topic *topic, const struct kbd_attr *nest)
{
	struct kbd_goal goal;

	kbd_goal_read(state, nest, &goal);
	if (goal.kind != (topic ? KBD_TO_REPLICATE : KBD_TO_REBALANCE) || goal.factor > KBD_REPLICAS_MAX)
		return false;
	if (topic) {
		topic->wanted = goal.factor;
		topic->own_minimum = kbd_u8(&goal.attr[KBD_GOAL_OWN_MINIMUM]);
	} else {
		state->goals.rebalance = true;
		state->goals.factor = goal.factor;
	}
	return true;
}

static bool load_node(struct kbd_state *state, const struct kbd_attr *nest)
{
	struct kbd_attr attr[KBD_NODE_END];
	struct kbd_broker *broker;
	struct kbd_departed node;

	kbd_open(nest, attr, KBD_NODE_END);
	node.id = kbd_u32(&attr[KBD_NODE_ID]);
	node.flags = kbd_u32(&attr[KBD_NODE_FLAGS]);
	broker = kbd_broker_find(&state->brokers, node.id);
	if (broker)
		broker->flags = node.flags;
	else if ((node.flags & KBD_NODE_HAS_LEFT) && state->goals.departures < KBD_BROKERS_MAX)
		state->goals.departed[state->goals.departures++] = node;
	else
		return false;
	return true;
}

static bool load_move(struct kbd_topic *topic, const struct kbd_attr *nest)
{
	struct kbd_attr attr[KBD_MOVE_END];
	u32 number;

	kbd_open(nest, attr, KBD_MOVE_END);
	number = kbd_u32(&attr[KBD_MOVE_PARTITION]);
	if (!topic || number >= topic->partitions)
		return false;
	topic->partition[number].flags = kbd_u32(&attr[KBD_MOVE_FLAGS]);
	return kbd_ids(&attr[KBD_MOVE_TO], &topic->partition[number].wanted);
}

bool kbd_goals_load(struct kbd_state *state, struct kbd_topic *topic, const struct kbd_attr *nest)
{
	switch (nest->type) {
	case KBD_A_GOAL:
		return load_goal(state, topic, nest);
	case KBD_A_NODE:
		return load_node(state, nest);
	case KBD_A_MOVE:
		return load_move(topic, nest);
	default:
		load_settings(&state->goals, nest);
		return true;
	}
}
