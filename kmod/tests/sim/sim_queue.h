/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Queues in a simulated cluster, which has transactions too (sim_txn.h). One share group takes the
 * records of both topics as jobs.
 *
 * Real are the queues at the leaders, the group's coordinator on a replicated and compacted
 * __consumer_offsets, and the handler of ShareCalls. The simulation runs their works when the seed
 * says so, whether they are queued or not, since their timers follow the real time.
 *
 *	sim_queue.c	runs the queues and the coordinators, and carries their calls
 *	sim_worker.c	holders that take and acknowledge jobs, and the checks
 */
#ifndef _KBR_TESTS_SIM_SIM_QUEUE_H
#define _KBR_TESTS_SIM_SIM_QUEUE_H

#include "share/queue.h"
#include "tests/sim/sim_txn.h"

/* The clusters of all seeds above this one have queues */
#define SIM_QUEUE_SEEDS	1000000000UL
#define SIM_QUEUE_GROUP	"workers"
/* Workers for each topic at each node, and the jobs that one holds */
#define SIM_WORKERS	2
#define SIM_HELD_MAX	4

/**
 * struct sim_worker - a holder of jobs
 * @at: node
 * @part: partition
 * @nth: which of the topics of that name
 * @holder: NULL while it is closed
 * @held: offsets that it has not acknowledged; it may have lost them
 * @count: entries of @held
 * @unstored: by offset: one more than the leader epoch of an acceptance whose fate it does not know
 */
struct sim_worker {
	unsigned int at;
	unsigned int part;
	u32 nth;
	struct kbr_share_holder *holder;
	s64 held[SIM_HELD_MAX];
	unsigned int count;
	u16 unstored[SIM_RECORDS_MAX];
};

/**
 * struct sim_jobs - the jobs of a topic, by offset
 * @nth: which of the topics of its name
 * @start: the highest log start that a leader has had
 * @delivered: to any worker
 * @accepted: by any worker
 * @stored: one more than the leader epoch of an acceptance that was reported as stored
 */
struct sim_jobs {
	u32 nth;
	s64 start;
	bool delivered[SIM_RECORDS_MAX];
	bool accepted[SIM_RECORDS_MAX];
	u16 stored[SIM_RECORDS_MAX];
};

/**
 * struct sim_queue_counts - how much a run has tried
 * @stored: acceptances that were reported as stored while there were faults
 * @again: deliveries of a job whose acceptance was lost
 * @lost: ShareCalls without an answer
 */
struct sim_queue_counts {
	unsigned int stored;
	unsigned int again;
	unsigned int lost;
};

/**
 * struct sim_queues - the queues of one run
 * @latest: the group begins at the end of a log
 * @locks: share.partition.max.record.locks
 * @worker: of each node
 * @jobs: of each partition
 * @counts: for the report
 */
struct sim_queues {
	bool latest;
	unsigned int locks;
	struct sim_worker worker[SIM_NODES][SIM_PARTS * SIM_WORKERS];
	struct sim_jobs jobs[SIM_PARTS];
	struct sim_queue_counts counts;
};

/* ---- sim_queue.c; the first four are called like those of sim_txn.c ---- */

void sim_queue_begin(struct sim *s);
struct sim_queue_counts sim_queue_end(struct sim *s);
void sim_queue_node_start(struct sim *s, unsigned int i);
void sim_queue_node_leave(struct sim *s, unsigned int i);
/** sim_queue_work() - the coordinator, the workers and the queues of node @i go on, and send their calls */
void sim_queue_work(struct sim *s, unsigned int i);
/** sim_queue_hurry() - end the pauses after failed calls at @broker, which would last for some real time */
void sim_queue_hurry(struct kbr_broker *broker);

/* ---- sim_worker.c ---- */

void sim_worker_step(struct sim *s, struct sim_worker *w);
void sim_worker_close(struct sim_worker *w);
/** sim_workers_are_done() - have the leaders finished all jobs, and stored that? */
bool sim_workers_are_done(struct sim *s);
/** sim_workers_check() - in the end: the committed records of @p were accepted, and no others delivered */
void sim_workers_check(struct sim *s, unsigned int p);

#endif /* _KBR_TESTS_SIM_SIM_QUEUE_H */
