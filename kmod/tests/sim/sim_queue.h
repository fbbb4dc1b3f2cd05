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
 *	sim_worker.c	holders that take and acknowledge jobs, and that cancel, revoke and redrive them
 *	sim_jobs.c	the keys and times of jobs, and the checks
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
/* The longest delay of a job, unless there is a backlog, ms */
#define SIM_DELAY_MS	3000

/**
 * struct sim_promise - a worker's last acknowledgement that leaves a job unfinished, until it knows its fate
 * @type: KBR_SHARE_LATER or KBR_SHARE_REDRIVE; 0: there is none
 * @offset: the job
 * @epoch: one more than the leader epoch
 * @until: LATER: the job's new time
 * @accepts: REDRIVE: &sim_job.accepts at that time
 */
struct sim_promise {
	u8 type;
	s64 offset;
	u16 epoch;
	s64 until;
	u16 accepts;
};

/**
 * struct sim_worker - a holder of jobs
 * @at: node
 * @part: partition
 * @nth: which of the topics of that name
 * @holder: NULL while it is closed
 * @held: offsets that it has not acknowledged; it may have lost them
 * @count: entries of @held
 * @unstored: by offset: one more than the leader epoch of an acceptance or a cancellation whose fate it does
 *	not know
 * @promise: another such acknowledgement
 */
struct sim_worker {
	unsigned int at;
	unsigned int part;
	u32 nth;
	struct kbr_share_holder *holder;
	s64 held[SIM_HELD_MAX];
	unsigned int count;
	u16 unstored[SIM_RECORDS_MAX];
	struct sim_promise promise;
};

/**
 * struct sim_job - what has become of an offset; each epoch here is one more than a leader epoch, or 0
 * @delivered: to any worker
 * @cancelled: by any worker, whether that was stored or not
 * @revoked: likewise
 * @redriven: likewise
 * @accepts: how often a worker has accepted it
 * @undone: how many of these were followed by a redrive that was reported as stored
 * @stored: epoch of an acceptance or a cancellation that was reported as stored
 * @passed: the first epoch that has delivered a later job of its key
 * @put_off: epoch of a delay that was reported as stored
 * @until: the end of that delay
 */
struct sim_job {
	bool delivered;
	bool cancelled;
	bool revoked;
	bool redriven;
	u16 accepts;
	u16 undone;
	u16 stored;
	u16 passed;
	u16 put_off;
	s64 until;
};

/**
 * struct sim_jobs - the jobs of a topic
 * @nth: which of the topics of its name
 * @start: the highest log start that a leader has had
 * @first: the group has begun at this offset or before it
 * @job: by offset
 */
struct sim_jobs {
	u32 nth;
	s64 start;
	s64 first;
	struct sim_job job[SIM_RECORDS_MAX];
};

/**
 * struct sim_queue_counts - how much a run has tried
 * @stored: acceptances and cancellations that were reported as stored while there were faults
 * @again: deliveries of a job whose acceptance was lost
 * @lost: ShareCalls without an answer
 * @ordered: deliveries that had to follow an earlier job of their key
 * @timed: jobs for later that came while there were faults
 * @steered: cancellations, revocations and redrives that a leader has applied
 * @paged: loads of a state that has pages
 */
struct sim_queue_counts {
	unsigned int stored;
	unsigned int again;
	unsigned int lost;
	unsigned int ordered;
	unsigned int timed;
	unsigned int steered;
	unsigned int paged;
};

/**
 * struct sim_queues - the queues of one run
 * @latest: the group begins at the end of a log
 * @locks: share.partition.max.record.locks
 * @waiting: share.partition.max.waiting
 * @ordered: share.order.by.key
 * @switches: @ordered is switched on only during the run
 * @paused: share.paused
 * @keys: how many different keys the jobs have
 * @timed: some jobs are for later, and workers put jobs off
 * @backlog: batches are large and delays long, so that the group stores pages
 * @steers: workers cancel, revoke and redrive jobs, and the group is paused now and then
 * @key: by value: a job's key; 0: none
 * @due: by value: a job's time; 0: none
 * @last_due: no job is delayed beyond this time
 * @header: that of the record that is being made
 * @advanced: a job was accepted for the first time since sim_calm() last looked
 * @worker: of each node
 * @jobs: of each partition
 * @counts: for the report
 */
struct sim_queues {
	bool latest;
	unsigned int locks;
	unsigned int waiting;
	bool ordered;
	bool switches;
	bool paused;
	unsigned int keys;
	bool timed;
	bool backlog;
	bool steers;
	u8 key[SIM_VALUES_MAX];
	s64 due[SIM_VALUES_MAX];
	s64 last_due;
	u8 header[64];
	bool advanced;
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
/** sim_queue_calm() - the faults end: the group is resumed, and the time of all jobs comes */
void sim_queue_calm(struct sim *s);
/** sim_queue_hurry() - end the pauses after failed calls at @broker, so that more calls are made */
void sim_queue_hurry(struct kbr_broker *broker);

/* ---- sim_worker.c ---- */

void sim_worker_step(struct sim *s, struct sim_worker *w);
void sim_worker_close(struct sim_worker *w);
/** sim_workers_are_done() - have the leaders finished all jobs, and stored that? */
bool sim_workers_are_done(struct sim *s);

/* ---- sim_jobs.c ---- */

/* The two ways in which the order of a key can be broken, as &sim.what */
extern const char *const sim_overtakes;
extern const char *const sim_returns;

/** sim_jobs_burst() - how many records more than usual the next batch for @part has */
unsigned int sim_jobs_burst(struct sim *s, struct kbr_partition *part);
/** sim_jobs_delay() - draw a time within the next @most_ms */
s64 sim_jobs_delay(struct sim *s, u32 most_ms);
/** sim_jobs_dress() - give @rec, which has the newest value, its key and its time */
void sim_jobs_dress(struct sim *s, struct kbr_record *rec);
/** sim_jobs_of() - the jobs of the present topic of @p */
struct sim_jobs *sim_jobs_of(struct sim *s, unsigned int p);
/** sim_jobs_key() - the key of the job at @offset; 0: it has none */
u8 sim_jobs_key(const struct sim *s, unsigned int p, s64 offset);
/** sim_jobs_deliver() - node @i delivers @offset of @p in the leader epoch @epoch */
void sim_jobs_deliver(struct sim *s, unsigned int i, unsigned int p, s64 offset, s32 epoch);
/** sim_jobs_check() - in the end: the committed records of @p were accepted or cancelled, and no others delivered */
void sim_jobs_check(struct sim *s, unsigned int p);

#endif /* _KBR_TESTS_SIM_SIM_QUEUE_H */
