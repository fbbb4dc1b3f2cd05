/* SPDX-License-Identifier: GPL-2.0-or-later */
/* One run of a load on a target, from the creation of its topic to the deletion. */
#ifndef KBROKER_TOOL_BENCH_TRIAL_H
#define KBROKER_TOOL_BENCH_TRIAL_H

#include "bench/target.h"

#define KB_BENCH_TOPIC_PREFIX "kbroker-bench-"

/** kb_trial_prepare() - catch the signals that end a command, and allow many open files */
void kb_trial_prepare(void);

/**
 * kb_trial() - run a load
 * @load: gets the size of its batch, and the name of its topic unless that is kept
 * @run: result
 *
 * Return: KB_OK; KB_REFUSED, which is reported unless a signal is the cause.
 */
int kb_trial(struct kb_target *target, struct kb_load *load, struct kb_run *run);

#endif /* KBROKER_TOOL_BENCH_TRIAL_H */
