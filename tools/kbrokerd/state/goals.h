/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The goals of a cluster (level 6): the changes that the operator or automatic healing requests, in the replicated
 * state. Plans are not replicated, so a new controller makes its own (reconcile.h).
 *
 * KBD_GOAL sets and cancels goals. KBD_STEP is the controller's work. It has
 *
 *	KBD_A_INDEX: kbd_goals.index as the controller saw it; the step is refused if that has changed
 *	KBD_A_MOVE each: a move to start; "from" is what kbd_goals_replicas() must still be
 *	KBD_A_NODE each: id and new flags
 *	KBD_A_GOAL: a rebalance has ended, a topic has all replicas of its new factor, or healing doubles its rate
 *	KBD_A_LAST: elect the preferred leaders of the moves that have ended
 */
#ifndef _KBROKERD_STATE_GOALS_H
#define _KBROKERD_STATE_GOALS_H

#include "state.h"

#define KBD_MOVE_RATE		(50ULL << 20)
#define KBD_HEAL_AFTER_MS	(15 * 60 * 1000)
#define KBD_INTERNAL_FACTOR	3
#define KBD_TXN_TOPIC		"__transaction_state"

/* Node flag: the node's broker was removed. Only daemons use this flag. */
#define KBD_NODE_HAS_LEFT	0x100

/**
 * struct kbd_goal - a decoded KBD_A_GOAL
 * @kind: enum kbd_goal_kind, or 0 for none
 * @off: it is cancelled
 * @node: node.id, or KBD_NO_BROKER
 * @topic: its topic, if that exists
 * @factor: replication factor, or 0
 * @attr: all its attributes
 */
struct kbd_goal {
	u8 kind;
	bool off;
	s32 node;
	struct kbd_topic *topic;
	u16 factor;
	struct kbd_attr attr[KBD_GOAL_END];
};

void kbd_goal_read(const struct kbd_state *state, const struct kbd_attr *nest, struct kbd_goal *goal);
/** kbd_goal_put() - append a KBD_A_GOAL; @node may be KBD_NO_BROKER, @topic NULL and @factor 0 */
void kbd_goal_put(struct kbd_buf *buf, enum kbd_goal_kind kind, s32 node, const struct kbd_topic *topic, u16 factor);

/**
 * struct kbd_move - a decoded KBD_A_MOVE
 * @ref: the partition
 * @from: its replicas before
 * @to: its replicas afterwards
 * @bytes: KBD_MOVE_BYTES
 */
struct kbd_move {
	struct kbd_ref ref;
	struct kbd_set from;
	struct kbd_set to;
	u64 bytes;
};

/** kbd_move_read() - decode a KBD_A_MOVE; NULL if its partition does not exist or its lists are invalid */
struct kbd_partition *kbd_move_read(const struct kbd_state *state, const struct kbd_attr *nest, struct kbd_move *move);
void kbd_move_put(struct kbd_buf *buf, const struct kbd_move *move);
/** kbd_node_put() - append a KBD_A_NODE with id and flags */
void kbd_node_put(struct kbd_buf *buf, s32 id, u32 flags);

/** kbd_goals_replicas() - the replicas of a partition once its reassignment, if any, has ended */
static inline const struct kbd_set *kbd_goals_replicas(const struct kbd_partition *part)
{
	return part->target.count ? &part->target : &part->replicas;
}

/** kbd_partition_is_paced() - whether a move that the controller has started is in progress */
static inline bool kbd_partition_is_paced(const struct kbd_partition *part)
{
	return part->target.count && (part->flags & KBD_PART_PACED);
}

/** kbd_goals_is_listed() - whether the operator has requested a move of @part that has not begun */
static inline bool kbd_goals_is_listed(const struct kbd_partition *part)
{
	return part->wanted.count &&
	       !((part->flags & KBD_PART_PACED) && kbd_set_equal(&part->wanted, kbd_goals_replicas(part)));
}

/** kbd_default_minimum() - min.insync.replicas of a topic with @factor replicas, unless it is configured */
static inline unsigned int kbd_default_minimum(unsigned int factor)
{
	return factor >= 3 ? factor / 2 + 1 : 1;
}

bool kbd_topic_is_internal(const char *name);
/** kbd_goals_flags() - KBD_NODE_IS_* of a broker; 0 if it is not registered */
u32 kbd_goals_flags(const struct kbd_state *state, s32 id);
/** kbd_goals_staying() - number of brokers that are not leaving, without @except */
unsigned int kbd_goals_staying(const struct kbd_state *state, s32 except);
/** kbd_goals_departed() - node @id if it has left and not joined again; otherwise NULL */
struct kbd_departed *kbd_goals_departed(const struct kbd_state *state, s32 id);
/** kbd_goals_can_move() - whether a move to @target would keep the ISR large enough, and could complete */
bool kbd_goals_can_move(const struct kbd_state *state, const struct kbd_partition *part, const struct kbd_set *target);
/** kbd_goals_can_settle() - whether @topic can take @factor and its default min.insync.replicas and stay writable */
bool kbd_goals_can_settle(const struct kbd_topic *topic, unsigned int factor);

/** kbd_goals_check() - whether a KBD_GOAL would be accepted; if not, @result says why */
bool kbd_goals_check(const struct kbd_state *state, const struct kbd_message *msg, struct kbd_result *result);
/** kbd_goals_apply() - carry out KBD_GOAL or KBD_STEP */
void kbd_goals_apply(struct kbd_state *state, const struct kbd_message *msg, struct kbd_result *result);
/** kbd_goals_take_back() - let a replaced broker that is no longer down return as a new node */
void kbd_goals_take_back(struct kbd_broker *broker);
/** kbd_goals_sweep() - clean up after moves that have completed or can never start */
void kbd_goals_sweep(struct kbd_state *state);
/** kbd_goals_drop() - drop the goals when a recovery begins; only the healing and maintenance settings stay */
void kbd_goals_drop(struct kbd_state *state);

/** kbd_goals_save() - append the cluster's and the brokers' goals to a snapshot, after the brokers */
void kbd_goals_save(const struct kbd_state *state, struct kbd_buf *buf);
/** kbd_goals_save_topic() - append the goals of a topic and its partitions to a snapshot, after the partitions */
void kbd_goals_save_topic(const struct kbd_topic *topic, struct kbd_buf *buf);
/** kbd_goals_load() - load a goal attribute of a snapshot; @topic is the last topic loaded. False if invalid */
bool kbd_goals_load(struct kbd_state *state, struct kbd_topic *topic, const struct kbd_attr *nest);

#endif /* _KBROKERD_STATE_GOALS_H */
