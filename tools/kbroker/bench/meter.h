/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The measurements of a run, and the clocks that take them. */
#ifndef KBROKER_TOOL_BENCH_METER_H
#define KBROKER_TOOL_BENCH_METER_H

#include "bench/histogram.h"

#define KB_NS		1000000000
#define KB_NS_PER_MS	1000000

/**
 * struct kb_run - the measurements of a run
 * @records: acknowledged or read in the measured time
 * @produced: records that the topic has got, with those of the lead-in
 * @requests: requests for @records; 0 if that is unknown
 * @fetches: requests of the consumer that has followed the producers
 * @ns: the measured time
 * @ended_ms: its end, since 1970
 * @own_ns: processor time of this process
 * @machine_ns: processor time of the whole machine, to the kernel's tick
 * @latency: of the requests; at a fixed rate from the moment when each was due
 */
struct kb_run {
	uint64_t records;
	uint64_t produced;
	uint64_t requests;
	uint64_t fetches;
	int64_t ns;
	int64_t ended_ms;
	int64_t own_ns;
	int64_t machine_ns;
	struct kb_histogram latency;
};

/** kb_run_begin() - clear @run and start its clocks; returns the time of kb_mono_ns() */
int64_t kb_run_begin(struct kb_run *run);
/** kb_run_end() - stop the clocks; only then are the times in @run valid */
void kb_run_end(struct kb_run *run);
/* Records that were due each @interval from @due until @end, but unsent, have waited until now. */
void kb_run_count_unsent(struct kb_run *run, int64_t due, int64_t end, double interval);

/** kb_bench_settle() - wait until the machine is idle, but no longer than @ms */
void kb_bench_settle(int64_t ms);

#endif /* KBROKER_TOOL_BENCH_METER_H */
