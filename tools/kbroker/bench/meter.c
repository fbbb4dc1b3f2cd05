// SPDX-License-Identifier: GPL-2.0-or-later
/* The clocks of a run; see meter.h. */
#include <time.h>
#include <unistd.h>

#include "bench/meter.h"
#include "kbroker.h"

#define SETTLE_MS	100

static int64_t own_ns(void)
{
	struct timespec ts;

	clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &ts);
	return (int64_t)ts.tv_sec * KB_NS + ts.tv_nsec;
}

/*
 * The processors' busy time. The kernel measures idle time, but only samples the rest. Stolen time
 * is not subtracted, because the idle time already includes a host's delay in waking a processor.
 */
static int64_t machine_ns(void)
{
	long long idle = 0, waiting = 0;
	FILE *stat = fopen("/proc/stat", "re");

	if (stat) {
		if (fscanf(stat, "cpu %*d %*d %*d %lld %lld", &idle, &waiting) != 2)
			idle = 0;
		fclose(stat);
	}
	if (!idle)
		return own_ns();
	return kb_mono_ns() * sysconf(_SC_NPROCESSORS_ONLN) -
	       (idle + waiting) * (KB_NS / sysconf(_SC_CLK_TCK));
}

void kb_bench_settle(int64_t ms)
{
	int64_t busy;

	for (; ms >= SETTLE_MS && !kb_interrupted(); ms -= SETTLE_MS) {
		busy = machine_ns();
		usleep(SETTLE_MS * 1000);
		if (machine_ns() - busy < SETTLE_MS * 1000000 / 4)
			break;
	}
}

int64_t kb_run_begin(struct kb_run *run)
{
	*run = (struct kb_run){ 0 };
	run->machine_ns = machine_ns();
	run->own_ns = own_ns();
	run->ns = kb_mono_ns();
	return run->ns;
}

void kb_run_end(struct kb_run *run)
{
	run->ns = kb_mono_ns() - run->ns ?: 1;
	run->ended_ms = kb_now_ms();
	run->own_ns = own_ns() - run->own_ns;
	run->machine_ns = machine_ns() - run->machine_ns;
	if (run->machine_ns < run->own_ns)
		run->machine_ns = run->own_ns;
}

void kb_run_count_unsent(struct kb_run *run, int64_t due, int64_t end, double interval)
{
	int64_t now = kb_mono_ns(), step = (int64_t)((double)(end - due) / interval / 1000) + 1;

	for (; due < end; due += (int64_t)((double)step * interval) ?: 1)
		kb_histogram_count(&run->latency, (uint64_t)(now - due), (uint64_t)step);
}
