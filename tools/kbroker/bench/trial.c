// SPDX-License-Identifier: GPL-2.0-or-later
/* A run with its topic; see trial.h. */
#include <inttypes.h>
#include <sys/resource.h>
#include <unistd.h>

#include "bench/payload.h"
#include "bench/pipe.h"
#include "bench/run.h"
#include "bench/trial.h"

void kb_trial_prepare(void)
{
	struct rlimit files;

	if (!getrlimit(RLIMIT_NOFILE, &files)) {
		files.rlim_cur = files.rlim_max;
		setrlimit(RLIMIT_NOFILE, &files);
	}
	kb_signals_catch();
}

static int fill(struct kb_target *target, const struct kb_load *load, struct kb_run *run)
{
	struct kb_load filler = *load;
	int ret;

	filler.consume = false;
	filler.marks = false;
	filler.clients = load->partitions;
	filler.in_flight = 5;
	ret = kb_bench_run(target, &filler, run);
	kb_bench_settle(load->duration_ms);
	return ret;
}

static int run_load(struct kb_target *target, struct kb_load *load, struct kb_run *run)
{
	struct kb_payload batch = kb_payload_make(load, UINT32_MAX);
	int ret;

	load->batch = batch.bytes;
	load->batch_len = batch.len;
	load->batch_records = batch.records;
	if (load->keyed)
		ret = target->ops->keyed(target, load, run);
	else if (load->pipe)
		ret = kb_pipe_run(load, run);
	else if (load->consume)
		ret = fill(target, load, run) ?: kb_bench_run(target, load, run);
	else
		ret = kb_bench_run(target, load, run);
	kbroker_batch_free(batch.memory);
	load->batch = NULL;
	return ret;
}

int kb_trial(struct kb_target *target, struct kb_load *load, struct kb_run *run)
{
	static unsigned int trials;
	int ret;

	if (!load->keep)
		snprintf(load->topic, sizeof(load->topic), "%s%" PRIx64 "-%d-%u",
			 KB_BENCH_TOPIC_PREFIX, kb_now_ms(), getpid(), ++trials);
	ret = target->ops->create(target, load);
	if (ret != KB_OK)
		return ret;
	if (!load->keep)
		kb_bench_settle(load->duration_ms);
	ret = run_load(target, load, run);
	if ((!load->keep && target->ops->remove(target, load)) || ret || kb_interrupted())
		return KB_REFUSED;
	if (load->consume && !run->records)
		return kb_fail(0, "try a longer --duration", "%s: no record was read",
			       target->name);
	return KB_OK;
}
