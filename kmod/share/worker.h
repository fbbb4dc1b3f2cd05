/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * A worker takes the jobs of a queue from all of its leaders: from this broker as a holder, and from
 * the others as their guest (guest.c). J1 to J17 of the ABI are its contract.
 *
 * The caller serialises the calls for one worker, except kbr_worker_ready(). They may wait for another
 * broker's answer, which only a fatal signal interrupts.
 */
#ifndef _KBR_SHARE_WORKER_H
#define _KBR_SHARE_WORKER_H

#include "share/queue.h"

/* Bytes of the jobs of one kbr_worker_take(); a single job may have more */
#define KBR_WORKER_BYTES_MAX	(256u << 10)

struct kbroker_ack;

/**
 * struct kbr_worker_job - a job that a worker holds
 * @offset: its offset
 * @partition: its partition
 * @leader: node.id of the broker that has delivered it
 * @holder: the worker's id there; 0: the job is known to be lost
 */
struct kbr_worker_job {
	s64 offset;
	s32 partition;
	s32 leader;
	u32 holder;
};

/**
 * struct kbr_worker - an open device of a queue
 * @node: in kbr_queue.workers (the queue's lock)
 * @queue: held by @holder
 * @holder: at this broker
 * @guests: its ids at other leaders, by node.id (changed with the queue's lock); XA_MARK_0: an
 *	acknowledgement there may not be on disk yet
 * @turn: node.id of the leader that gave the last job
 * @lock_ms: how long it may hold a job; 0: for ever
 * @lost: an acknowledgement may have been lost since the last kbr_worker_sync()
 * @held: its jobs, oldest first
 * @room: entries of @held (READ_ONCE)
 * @count: those in use (READ_ONCE)
 * @read: those that were read, which come first (READ_ONCE)
 * @buf: the records of the last kbr_worker_take()
 * @rest: those after @next
 * @next: the first job that was not read, if @read is below @count
 */
struct kbr_worker {
	struct list_head node;
	struct kbr_queue *queue;
	struct kbr_share_holder *holder;
	struct xarray guests;
	s32 turn;
	u32 lock_ms;
	bool lost;
	struct kbr_worker_job *held;
	u32 room;
	u32 count;
	u32 read;
	struct kbr_wire_writer buf;
	struct kbr_wire_reader rest;
	struct kbr_job next;
};

/**
 * kbr_worker_open() - make the calling process a worker; @worker is zeroed
 * @admin: it may create topics
 *
 * Return: 0; -ERESTARTSYS; -ENODEV; the errors of J2.
 */
int kbr_worker_open(struct kbr_worker *worker, struct kbr_topic *topic, const struct kbr_str *group, bool admin);
/** kbr_worker_close() - release its jobs; waits for nothing */
void kbr_worker_close(struct kbr_worker *worker);
/** kbr_worker_resize() - let it hold @jobs jobs; 0, -EBUSY it holds some, -ENOMEM */
int kbr_worker_resize(struct kbr_worker *worker, u32 jobs);
/** kbr_worker_ready() - may any leader have a job? */
bool kbr_worker_ready(struct kbr_worker *worker);
/** kbr_worker_pass() - wake another worker if there may be a job; for one that has slept exclusively */
void kbr_worker_pass(struct kbr_worker *worker);
/**
 * kbr_worker_take() - take jobs, after all earlier ones were read
 * @bytes: room for them in the record format; 0: take one
 * @accept: first accept the earlier ones, which saves a turn at the queue's lock
 *
 * Return: 0 with @worker->next; -EAGAIN there is none; -ENOBUFS; -ENODEV; -ENOMEM; -ERESTARTSYS.
 */
int kbr_worker_take(struct kbr_worker *worker, size_t bytes, bool accept);
/** kbr_worker_advance() - @worker->next was read */
void kbr_worker_advance(struct kbr_worker *worker);
/** kbr_worker_accept() - accept the jobs that were read; kbr_worker_sync() reports a failure */
void kbr_worker_accept(struct kbr_worker *worker);
/** kbr_worker_ack() - J8 and J16, with a checked @ack */
int kbr_worker_ack(struct kbr_worker *worker, const struct kbroker_ack *ack);
/** kbr_worker_sync() - wait until its acknowledgements are on disk; J12 */
int kbr_worker_sync(struct kbr_worker *worker);

#endif /* _KBR_SHARE_WORKER_H */
