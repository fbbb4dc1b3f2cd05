/* SPDX-License-Identifier: GPL-2.0-or-later */
/* One run of "bench compare": the clients of a load send their requests to a target, and time them. */
#ifndef KBROKER_TOOL_BENCH_RUN_H
#define KBROKER_TOOL_BENCH_RUN_H

#include "bench/target.h"

/**
 * kb_bench_run() - run a load whose topic exists
 * @run: result
 *
 * The lead-in runs before the measurement, on the same connections.
 * Return: KB_OK or KB_REFUSED (reported).
 */
int kb_bench_run(struct kb_target *target, const struct kb_load *load, struct kb_run *run);

#endif /* KBROKER_TOOL_BENCH_RUN_H */
