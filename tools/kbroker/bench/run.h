/* SPDX-License-Identifier: GPL-2.0-only */
/* One run of "bench compare": the clients of a load send their requests to a target, and time them. */
#ifndef KBROKER_TOOL_BENCH_RUN_H
#define KBROKER_TOOL_BENCH_RUN_H

#include "bench/histogram.h"
#include "bench/target.h"

/**
 * struct kb_run - the measurements of a run
 * @records: acknowledged or read
 * @ns: from the first request to the last reply
 * @own_ns: processor time of this process
 * @machine_ns: processor time of the whole machine, to the kernel's tick
 * @latency: of the requests; at a fixed rate from the moment when each was due
 */
struct kb_run {
	uint64_t records;
	int64_t ns;
	int64_t own_ns;
	int64_t machine_ns;
	struct kb_histogram latency;
};

/**
 * kb_bench_run() - run a load whose topic exists
 * @run: result
 *
 * A fifth of the load runs before the measurement, on the same connections.
 * Return: KB_OK or KB_REFUSED (reported).
 */
int kb_bench_run(struct kb_target *target, const struct kb_load *load, struct kb_run *run);

/** kb_bench_settle() - wait until the machine is idle, but no longer than @ms */
void kb_bench_settle(int64_t ms);

#endif /* KBROKER_TOOL_BENCH_RUN_H */
