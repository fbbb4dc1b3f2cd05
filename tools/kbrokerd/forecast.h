/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Turns the goals into a question for the planner. A forecast has its own copy of what the planner needs, so
 * that another thread can plan while the state changes.
 */
#ifndef _KBROKERD_FORECAST_H
#define _KBROKERD_FORECAST_H

#include <stdatomic.h>

#include "goals.h"
#include "planner.h"
#include "sizes.h"

/**
 * struct kbd_aims - what the goals mean for the brokers as they are now
 * @wish: what the planner is to do
 * @state: of each broker, in the order of kbd_state.brokers
 * @emptied: number of brokers that are draining or gone
 * @silent: a fenced broker that has replicas and is not leaving, or KBD_NO_BROKER
 * @outage: there are several, and not in a single rack, so healing does nothing
 * @least: replicas that all topics have at least
 * @internal_least: the same for internal topics
 * @internal_most: replicas that these have at most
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
 * @share: newcomers have been active for long enough to get their share
 */
void kbd_aims_find(struct kbd_aims *aims, const struct kbd_state *state, const struct kbd_goal *extra, bool share);
/** kbd_aims_factor() - number of replicas that @part is to have; if that is NULL, the factor that @topic is to have */
unsigned int kbd_aims_factor(const struct kbd_aims *aims, const struct kbd_topic *topic,
			     const struct kbd_partition *part);

/**
 * struct kbd_forecast - a plan and what it is based on
 * @ready: kbd_forecast_run() has ended; until then nobody else may use the rest
 * @input: for the planner
 * @brokers: copy of the brokers, for their racks
 * @broker: the brokers of @input
 * @partition: the partitions of @input; their topics are indexes in @topic
 * @topic: UUID of each topic, and the index of its first partition
 * @listed: for each partition the replicas that the operator has listed, or none
 * @plan: the result
 * @cramped: it has no moves only because the disks are too full to even out the brokers
 */
struct kbd_forecast {
	atomic_bool ready;
	struct kbd_plan_input input;
	struct kbd_brokers brokers;
	struct kbd_plan_broker broker[KBD_BROKERS_MAX];
	struct kbd_plan_partition *partition;
	struct kbd_forecast_topic *topic;
	struct kbd_set *listed;
	struct kbd_plan plan;
	bool cramped;
};

/** kbd_forecast_new() - copy the planner's input; @moves is the message of a dry run with a list of moves, or NULL */
struct kbd_forecast *kbd_forecast_new(const struct kbd_state *state, const struct kbd_aims *aims,
				      const struct kbd_sizes *sizes, const struct kbd_message *moves);
/** kbd_forecast_run() - make the plan of a struct kbd_forecast, in any thread */
void kbd_forecast_run(void *arg);
void kbd_forecast_free(struct kbd_forecast *cast);
/** kbd_forecast_find() - find the partition with index @at in the plan's input; NULL if it was deleted */
struct kbd_partition *kbd_forecast_find(const struct kbd_forecast *cast, const struct kbd_state *state, u32 at,
					struct kbd_ref *ref);
/** kbd_forecast_move() - describe a move of the plan, and return its partition likewise */
struct kbd_partition *kbd_forecast_move(const struct kbd_forecast *cast, const struct kbd_state *state,
					const struct kbd_plan_move *planned, struct kbd_move *move);

#endif /* _KBROKERD_FORECAST_H */
