/* SPDX-License-Identifier: GPL-2.0-only */
/* The parts of the program that measures queues (jobs.c). Any error ends it. */
#ifndef KBROKER_BENCH_JOBS_H
#define KBROKER_BENCH_JOBS_H

#include "bench/target.h"

/**
 * struct jobs_run - workers that accept jobs without doing anything
 * @target: the server
 * @load: its topic is the queue, and names the group; its clients are the workers, who take a batch at a time
 * @sync_state: Kafka is to sync the state of its share groups
 * @sync_once: a worker of the device waits for the disk only at the end, instead of after each turn
 * @keys: the jobs have so many keys in turn, and the group keeps each key in order; 0: they have none
 * @limit: the run ends after so many jobs, or after the load's duration
 * @done: result: accepted jobs
 * @ns: result: their time
 */
struct jobs_run {
	struct kb_target target;
	struct kb_load load;
	bool sync_state;
	bool sync_once;
	int64_t keys;
	int64_t limit;
	int64_t done;
	int64_t ns;
};

/* End the program unless @good; errno has the cause. */
void must(bool good, const char *what);
/* End the program after an error that was reported. */
void must_ok(int status);

/* jobs_device.c */
void jobs_by_device(struct jobs_run *run);
/* Prints the median times from SIGKILL to the job's next delivery, and to a pipe's end of file. */
void jobs_take_over(struct jobs_run *run);

/* jobs_network.c */
void jobs_by_kafka(struct jobs_run *run);
void jobs_by_nats(struct jobs_run *run);
/* Publish at least @count jobs. */
void jobs_fill_nats(struct jobs_run *run, uint64_t count);

#endif /* KBROKER_BENCH_JOBS_H */
