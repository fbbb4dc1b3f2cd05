/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The planner's draft: where the replicas are once the plan is carried out. The planner changes the draft step by step,
 * and the plan is its difference from the input. A broker is an index here, not an id.
 */
#ifndef _KBROKERD_CONTROLLER_PLANNER_DRAFT_H
#define _KBROKERD_CONTROLLER_PLANNER_DRAFT_H

#include <stddef.h>

#include "planner.h"

/**
 * struct draft_share - how the replicas or the leaderships of a topic are spread
 * @low: a broker's share, rounded down
 * @high: a broker's share, rounded up
 * @on: number of replicas or leaderships on each broker
 */
struct draft_share {
	int low;
	int high;
	int *on;
};

/**
 * struct draft_topic - a topic
 * @replicas: its replicas
 * @leads: its preferred leaders
 * @first: index of its first partition in the input
 * @partitions: number of partitions
 * @factor: the highest target replica count among its partitions
 * @transactions: it is __transaction_state
 * @search: number of the swap search that last set @smallest
 * @smallest: its smallest partition in that search
 */
struct draft_topic {
	struct draft_share replicas;
	struct draft_share leads;
	u32 first;
	u32 partitions;
	u8 factor;
	bool transactions;
	u32 search;
	struct draft_part *smallest;
};

/**
 * struct draft_set - the replicas of a partition
 * @count: their number
 * @at: their brokers; the first is the preferred leader
 */
struct draft_set {
	u16 count;
	u16 at[KBD_REPLICAS_MAX];
};

/**
 * struct draft_part - a partition
 * @topic: its topic
 * @bytes: size of a replica
 * @spare: how many more brokers a reassignment can add
 * @lags: a replica is out of sync
 * @moved: @set has other brokers than in the input
 * @reason: the most urgent reason of its steps, an enum kbd_plan_reason
 * @set: its replicas in the draft
 * @step: number of the last step that changed the partition, or with @moved, that moved a replica; 0 if none
 * @in: the partition in the input
 */
struct draft_part {
	struct draft_topic *topic;
	s64 bytes;
	s8 spare;
	bool lags;
	bool moved;
	u8 reason;
	struct draft_set set;
	u32 step;
	const struct kbd_plan_partition *in;
};

/**
 * struct draft_broker - a broker. Its bitmaps have a bit for each element of draft.part
 * @id: node.id
 * @state: its state
 * @follows: see &struct kbd_plan_broker
 * @welcome: the plan's scope (kbd_plan_input.wish) allows moves whose only purpose is to give this broker its share
 * @rack: index of the first broker in the same rack
 * @replicas: number of its replicas
 * @leads: number of partitions of which it is the preferred leader
 * @txn_leads: number of __transaction_state partitions among @leads
 * @txn_kept: number of partitions among @txn_leads that also prefer this broker in the input
 * @bytes: size of its replicas
 * @room: bytes that it can still take. Replicas that leave do not count, since they may leave last
 * @had: bitmap: it has a replica in the input
 * @synced: bitmap: that replica is in sync
 * @has: bitmap: it has a replica in the draft
 * @first: bitmap: it is the preferred leader
 * @twin: bitmap: it has a replica, and so has another broker of its rack
 * @in_rack: bitmap that the brokers of a rack share: one of them has a replica
 */
struct draft_broker {
	s32 id;
	enum kbd_plan_state state;
	bool follows;
	bool welcome;
	int rack;
	s64 replicas;
	s64 leads;
	int txn_leads;
	int txn_kept;
	s64 bytes;
	s64 room;
	u64 *had;
	u64 *synced;
	u64 *has;
	u64 *first;
	u64 *twin;
	u64 *in_rack;
};

/**
 * struct draft - the cluster after the steps so far
 * @in: the input
 * @brokers: number of brokers
 * @broker: the brokers, followed by a placeholder for all brokers that are not in the input
 * @by_id: a cache that finds a broker by the low bits of its id
 * @alive: number of brokers that are alive
 * @racks: number of racks with a broker that stays
 * @topics: number of topics
 * @topic: the topics
 * @part: the partitions, shuffled so that neighbours are a fair sample
 * @place: index in @part of each partition of the input
 * @words: length of a bitmap
 * @movable: bitmap: a move of the partition can begin and end. The other bitmaps follow it in memory
 * @repaired: bitmap: the partition moves to be healed, drained or given its factor
 * @counts: memory of the topics' shares
 * @squares: sum of the squares of the replicas that each broker has of each topic
 * @steps: number of steps so far
 * @searches: number of searches for a partition so far
 * @futile: pairs of brokers between which the current pass has found no possible step
 */
struct draft {
	const struct kbd_plan_input *in;
	int brokers;
	struct draft_broker broker[KBD_BROKERS_MAX + 1];
	u16 by_id[KBD_BROKERS_MAX];
	int alive;
	int racks;
	u32 topics;
	struct draft_topic *topic;
	struct draft_part *part;
	u32 *place;
	u32 words;
	u64 *movable;
	u64 *repaired;
	int *counts;
	s64 squares;
	u32 steps;
	u32 searches;
	bool futile[KBD_BROKERS_MAX][KBD_BROKERS_MAX];
};

static inline struct draft_part *draft_part(const struct draft *d, u32 index)
{
	return &d->part[d->place[index]];
}

static inline bool draft_bit(const struct draft *d, const u64 *map, const struct draft_part *p)
{
	size_t bit = p - d->part;

	return map[bit / 64] >> bit % 64 & 1;
}

static inline void draft_mark(const struct draft *d, u64 *map, const struct draft_part *p, bool value)
{
	size_t bit = p - d->part;

	map[bit / 64] = (map[bit / 64] & ~(1ULL << bit % 64)) | (u64)value << bit % 64;
}

static inline bool draft_alive(const struct draft *d, int b)
{
	return d->broker[b].state == KBD_PLAN_ALIVE;
}

static inline bool draft_leaves(const struct draft *d, int b)
{
	return d->broker[b].state == KBD_PLAN_DRAINING || d->broker[b].state == KBD_PLAN_GONE;
}

/*
 * Whether @p is the only __transaction_state partition with broker @b as preferred leader (T14), either in the draft or
 * until the planned moves that give @b additional ones have completed
 */
static inline bool draft_needed(const struct draft *d, const struct draft_part *p, int b)
{
	const struct draft_broker *broker = &d->broker[b];

	return p->set.at[0] == b && p->topic->transactions &&
	       (broker->txn_leads == 1 || (broker->txn_kept == 1 && p->in->replicas.id[0] == broker->id));
}

void *draft_array(size_t count, size_t size);
struct draft *draft_new(const struct kbd_plan_input *in);
void draft_free(struct draft *d);
/* Translate node.ids to broker indexes */
void draft_set_of(struct draft *d, const struct kbd_set *ids, struct draft_set *set);
/* The position of broker @b in @set, or -1 */
int draft_find(const struct draft_set *set, int b);
/* How many brokers of @set are in the rack of broker @b */
int draft_in_rack(const struct draft *d, const struct draft_set *set, int b);
int draft_racks(const struct draft *d, const struct draft_set *set);
/* Take a planning step: give @p the replicas @set, and update all sums and bitmaps */
void draft_assign(struct draft *d, struct draft_part *p, const struct draft_set *set, enum kbd_plan_reason reason);

/* Take the steps that even out the brokers, as far as the plan's scope allows (planner_even.c) */
void draft_even(struct draft *d);
/* Compute kbd_plan.batch. This rewinds the draft, which afterwards contains only the moves of the batch. */
u32 draft_batch(struct draft *d, const struct kbd_plan *plan);

#endif /* _KBROKERD_CONTROLLER_PLANNER_DRAFT_H */
