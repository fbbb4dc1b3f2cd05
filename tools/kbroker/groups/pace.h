/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The rate at which a group consumes. The broker sees a Kafka consumer's progress only when it
 * commits, by default every five seconds, so the rate is measured from commit to commit.
 */
#ifndef KBROKER_TOOL_GROUPS_PACE_H
#define KBROKER_TOOL_GROUPS_PACE_H

#include <stddef.h>

#define KB_PACE_STEPS	6

/**
 * struct kb_pace - the last steps of a group; all zeros at first
 * @steps: the records of each step, and the seconds since the one before it
 * @count: number of steps so far; @steps is a ring
 * @idle: seconds since the last step
 * @is_resting: the group has had no work for long, so its next step covers only one interval
 */
struct kb_pace {
	struct {
		double records;
		double seconds;
	} steps[KB_PACE_STEPS];
	size_t count;
	double idle;
	bool is_resting;
};

/**
 * kb_pace_add() - take in one interval, and return the records consumed per second
 * @pace: the group's steps
 * @rate: the result of kb_group_rate() for the interval. A negative one is returned as it is
 * @seconds: the interval's length
 */
double kb_pace_add(struct kb_pace *pace, double rate, double seconds);

#endif /* KBROKER_TOOL_GROUPS_PACE_H */
