/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Turns the goals into input for the planner. A plan job has its own copy of what the planner needs, so that another
 * thread can plan while the state changes.
 */
#ifndef _KBROKERD_CONTROLLER_PLAN_JOB_H
#define _KBROKERD_CONTROLLER_PLAN_JOB_H

#include <stdatomic.h>

#include "kbrokerd/state/goals.h"
#include "planner.h"
#include "sizes.h"

/**
 * struct kbd_aims - the cluster's goals, translated for the planner with the brokers' current states
 * @wish: the kind of plan to make
 * @state: the planner's state of each broker, in the order of kbd_state.brokers
 * @emptied: number of brokers that are draining or gone
 * @silent: a fenced broker that has replicas and is not leaving, or KBD_NO_BROKER
 * @outage: several brokers are silent, and not just within one of several racks, so healing is suspended
 * @least: minimum replication factor of all topics
 * @internal_least: minimum replication factor of internal topics
 * @internal_most: maximum replication factor of internal topics
 * @topic: the topic whose factor a dry run changes, or NULL
 * @factor: its new factor
 */
struct kbd_aims {
	enum kbd_plan_wish wish;
	enum kbd_plan_state state[KBD_BROKERS_MAX];
	unsigned int emptied;
	s32 silent;
	bool outage;
	unsigned int least;
	unsigned int internal_least;
	unsigned int internal_most;
	const struct kbd_topic *topic;
	unsigned int factor;
};

/**
 * kbd_aims_find() - fill @aims
 * @extra: the goal of a dry run, or NULL
 * @share: new brokers have been active long enough to receive replicas
 */
void kbd_aims_find(struct kbd_aims *aims, const struct kbd_state *state, const struct kbd_goal *extra, bool share);
/** kbd_aims_factor() - the number of replicas that @part should have; if @part is NULL, @topic's target factor */
unsigned int kbd_aims_factor(const struct kbd_aims *aims, const struct kbd_topic *topic,
			     const struct kbd_partition *part);

/**
 * struct kbd_plan_job - a plan and what it is based on
 * @ready: kbd_plan_job_run() has finished; until then no other thread may use the other members
 * @input: for the planner
 * @brokers: copy of the brokers, for their racks
 * @broker: the brokers of @input
 * @partition: the partitions of @input; their topics are indexes in @topic
 * @topic: UUID of each topic, and the index of its first partition
 * @listed: for each partition the replicas that the operator has listed, or none
 * @plan: the result
 * @cramped: the plan is empty only because the disks are too full to balance the brokers
 */
struct kbd_plan_job {
	atomic_bool ready;
	struct kbd_plan_input input;
	struct kbd_brokers brokers;
	struct kbd_plan_broker broker[KBD_BROKERS_MAX];
	struct kbd_plan_partition *partition;
	struct kbd_plan_job_topic *topic;
	struct kbd_set *listed;
	struct kbd_plan plan;
	bool cramped;
};

/** kbd_plan_job_new() - copy the planner's input; @moves is the message of a dry run with a list of moves, or NULL */
struct kbd_plan_job *kbd_plan_job_new(const struct kbd_state *state, const struct kbd_aims *aims,
				      const struct kbd_sizes *sizes, const struct kbd_message *moves);
/** kbd_plan_job_run() - make the plan of a struct kbd_plan_job, in any thread */
void kbd_plan_job_run(void *arg);
void kbd_plan_job_free(struct kbd_plan_job *cast);
/** kbd_plan_job_find() - find the partition with index @at in the plan's input; NULL if it was deleted */
struct kbd_partition *kbd_plan_job_find(const struct kbd_plan_job *cast, const struct kbd_state *state, u32 at,
					struct kbd_ref *ref);
/** kbd_plan_job_move() - fill @move from a move of the plan; returns the partition, or NULL if it was deleted */
struct kbd_partition *kbd_plan_job_move(const struct kbd_plan_job *cast, const struct kbd_state *state,
					const struct kbd_plan_move *planned, struct kbd_move *move);

#endif /* _KBROKERD_CONTROLLER_PLAN_JOB_H */
