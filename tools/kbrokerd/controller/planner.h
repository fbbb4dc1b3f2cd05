/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The planner decides which replicas move where. It does no I/O, reads no clock and keeps
 * nothing between calls, so the same input gives the same plan, in any thread.
 *
 * A plan has at most one move for each partition. Each move is safe by itself, and all of them
 * together fit on the disks. The caller starts them in their order, and need not start all.
 */
#ifndef _KBROKERD_CONTROLLER_PLANNER_H
#define _KBROKERD_CONTROLLER_PLANNER_H

#include "kbrokerd/state/election.h"

/* No move fills a disk beyond this percentage */
#define KBD_PLAN_FULL_PERCENT	85

/** enum kbd_plan_state - the state of a broker; only a live broker gets replicas and leaderships */
enum kbd_plan_state {
	KBD_PLAN_ALIVE,
	KBD_PLAN_SILENT,	/* the broker is expected back, and keeps its replicas */
	KBD_PLAN_MAINTENANCE,	/* the broker keeps its replicas, whether it runs or not */
	KBD_PLAN_DRAINING,	/* all replicas are moved off the broker */
	KBD_PLAN_GONE,		/* the broker's replicas are recreated elsewhere */
};

/**
 * struct kbd_plan_broker - a broker
 * @id: node.id
 * @rack: its rack; brokers with "" or NULL are in one rack
 * @state: its state
 * @newcomer: KBD_PLAN_SHARE moves replicas to this broker
 * @follows: it is sick, but can catch up with the replicas that it has
 * @disk_size: bytes of its file system; 0 if that is not known, which sets no limit
 * @disk_free: bytes that are free now; the planner subtracts what moves in progress add
 */
struct kbd_plan_broker {
	s32 id;
	const char *rack;
	enum kbd_plan_state state;
	bool newcomer;
	bool follows;
	u64 disk_size;
	u64 disk_free;
};

/**
 * struct kbd_plan_partition - a partition
 * @topic: any number for its topic; the partitions of a topic follow each other
 * @transactions: the topic is __transaction_state
 * @pinned: the operator has placed it, so KBD_PLAN_SHARE leaves it alone
 * @factor: number of replicas that it is to have; 0 keeps the number
 * @leader: node.id of its leader, or KBD_NO_BROKER
 * @bytes: size of one replica
 * @replicas: its replicas; during a move the old ones (kbd_partition.from). A broker that is
 *	not in the input counts as gone
 * @target: the new replicas during a move; otherwise empty. The planner takes the move as done,
 *	and replaces it only if a broker of @target is draining or gone, and not in sync
 * @isr: in-sync replicas
 */
struct kbd_plan_partition {
	u32 topic;
	bool transactions;
	bool pinned;
	u8 factor;
	s32 leader;
	u64 bytes;
	struct kbd_set replicas;
	struct kbd_set target;
	struct kbd_set isr;
};

/** enum kbd_plan_wish - the scope of a plan; each scope includes KBD_PLAN_REPAIR */
enum kbd_plan_wish {
	KBD_PLAN_REPAIR,	/* empty the brokers that are draining or gone, and reach the factors */
	KBD_PLAN_SHARE,		/* fill only new brokers; partitions with a single replica stay */
	KBD_PLAN_EVEN,		/* even out racks, replicas, bytes and leaders */
};

/**
 * struct kbd_plan_input - the input of the planner
 * @wish: the scope of the plan
 * @brokers: number of brokers, at most KBD_BROKERS_MAX
 * @broker: the brokers
 * @partitions: number of partitions
 * @partition: the partitions
 */
struct kbd_plan_input {
	enum kbd_plan_wish wish;
	unsigned int brokers;
	const struct kbd_plan_broker *broker;
	u32 partitions;
	const struct kbd_plan_partition *partition;
};

/** enum kbd_plan_reason - why a partition moves; the most urgent reason is the first */
enum kbd_plan_reason {
	KBD_MOVE_HEAL,		/* a replica is on a broker that is gone */
	KBD_MOVE_FACTOR,	/* the partition has too few or too many replicas */
	KBD_MOVE_DRAIN,		/* a replica is on a broker that is draining */
	KBD_MOVE_RACK,		/* the partition can be spread over more racks */
	KBD_MOVE_BALANCE,	/* brokers have unequal shares */
	KBD_MOVE_LEADER,	/* only the order of its replicas changes */
};

/**
 * struct kbd_plan_move - a reassignment
 * @partition: index in kbd_plan_input.partition
 * @reason: why it moves
 * @copies: number of brokers in @target that have no replica yet; each copies the partition's bytes
 * @target: for kbd_partition_reassign(). The first is the preferred leader, which the caller elects
 */
struct kbd_plan_move {
	u32 partition;
	enum kbd_plan_reason reason;
	u8 copies;
	struct kbd_set target;
};

/** enum kbd_plan_obstacle - why a partition cannot be healed, drained or given its factor */
enum kbd_plan_obstacle {
	KBD_STUCK_BROKERS,	/* too few brokers are alive */
	KBD_STUCK_MAINTENANCE,	/* only a broker in KBD_PLAN_MAINTENANCE would be suitable */
	KBD_STUCK_SPACE,	/* no suitable broker has enough disk space */
	KBD_STUCK_RACK,		/* the partition would be in fewer racks until a broker returns */
	KBD_STUCK_LEADER,	/* the partition has no leader to copy from */
	KBD_STUCK_SILENT,	/* a move would never complete, since a remaining replica is silent */
	KBD_STUCK_WIDE,		/* old and new replicas together would exceed KBD_REPLICAS_MAX */
};

/**
 * struct kbd_plan_stuck - a partition that the plan cannot fully repair; it may still have a move
 * @partition: index in kbd_plan_input.partition
 * @reason: KBD_MOVE_HEAL, KBD_MOVE_FACTOR or KBD_MOVE_DRAIN
 * @obstacle: the reason why the repair is incomplete
 */
struct kbd_plan_stuck {
	u32 partition;
	enum kbd_plan_reason reason;
	enum kbd_plan_obstacle obstacle;
};

/**
 * struct kbd_plan - the planner's result. No work remains if the plan is empty and no move is in progress
 * @moves: number of moves
 * @move: the moves, urgent ones first
 * @batch: number of leading moves that improve the cluster only together; one alone may be half of a swap. A caller
 *	that plans again before it has started all of them may loop forever
 * @bytes: total bytes that the moves copy
 * @stucks: number of partitions in @stuck
 * @stuck: the partitions that cannot be repaired now
 */
struct kbd_plan {
	u32 moves;
	struct kbd_plan_move *move;
	u32 batch;
	u64 bytes;
	u32 stucks;
	struct kbd_plan_stuck *stuck;
};

/** kbd_plan_make() - fill @plan, which the caller frees with kbd_plan_free() */
void kbd_plan_make(const struct kbd_plan_input *input, struct kbd_plan *plan);
void kbd_plan_free(struct kbd_plan *plan);

/** kbd_plan_obstacle_text() - the obstacle and what to do about it, for the operator */
const char *kbd_plan_obstacle_text(enum kbd_plan_obstacle obstacle);

#endif /* _KBROKERD_CONTROLLER_PLANNER_H */
