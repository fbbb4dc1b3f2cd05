/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * A worker takes the jobs of a queue from all partition leaders: from this broker as a holder, and from the other
 * brokers as a guest (guest.c). It implements rules J1 to J20 of the ABI.
 *
 * The caller serialises the calls for one worker, except kbr_worker_ready(). The functions may wait for another
 * broker's response, and only a fatal signal interrupts that wait.
 */
#ifndef _KBR_SHARE_WORKER_H
#define _KBR_SHARE_WORKER_H

#include "broker/handle.h"
#include "share/queue.h"

/* Bytes of the jobs of one kbr_worker_take(); a single job may have more */
#define KBR_WORKER_BYTES_MAX	(256u << 10)
/* A worker that answers nothing for this long may be waiting for a full batch, and gets it. */
#define KBR_WORKER_ALONE_S	60

/**
 * struct kbr_worker_job - a job that a worker holds
 * @offset: the job's offset
 * @partition: the job's partition
 * @leader: node.id of the broker that delivered the job
 * @holder: the worker's holder id at @leader; 0 if the job is known to be lost
 * @attempt: the number of this delivery
 */
struct kbr_worker_job {
	s64 offset;
	s32 partition;
	s32 leader;
	u32 holder;
	u16 attempt;
};

/**
 * struct kbr_worker - an open device of a queue
 * @node: in kbr_queue.workers (the queue's lock)
 * @queue: held by @holder
 * @holder: the worker's holder at this broker
 * @guests: the worker's holder ids at other leaders, by node.id (changed with the queue's lock); XA_MARK_0 means
 *	that an acknowledgement there may not be on disk yet
 * @turn: node.id of the leader that gave the last job
 * @lock_ms: how long the worker may hold a job; 0 for no limit
 * @lost: an acknowledgement may have been lost since the last kbr_worker_sync()
 * @syncing: kbr_worker_settle() waits for a leader's response (the queue's lock)
 * @asking: another leader may have delivered jobs that @count lacks; set with the queue's lock
 * @alone: a job has to run alone, and the worker has held jobs ever since (READ_ONCE)
 * @alone_at: the jiffies at which @alone was set, or a job was last answered since (READ_ONCE)
 * @rewinds: a job's record stays in @buf until the job is acknowledged, so that it can be read again
 * @held: the acquired jobs, oldest first
 * @room: capacity of @held (READ_ONCE)
 * @count: number of jobs in @held (READ_ONCE)
 * @read: number of jobs at the start of @held that user space has read (READ_ONCE)
 * @buf: the records of the last kbr_worker_take()
 * @rest: reader of the records in @buf after @next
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
	bool syncing;
	bool asking;
	bool alone;
	unsigned long alone_at;
	bool rewinds;
	struct kbr_worker_job *held;
	u32 room;
	u32 count;
	u32 read;
	struct kbr_wire_writer buf;
	struct kbr_wire_reader rest;
	struct kbr_job next;
};

/** kbr_worker_find_group() - kbr_positions_probe(), repeated until the coordinator answers */
int kbr_worker_find_group(struct kbr_topic *topic, const struct kbr_str *group);
/**
 * kbr_worker_open() - make a worker with the caller's credentials; @worker is zeroed
 * @opener: names the worker's process
 * @flags: the bits of KBR_SHARE_OPENERS that apply to the caller
 *
 * Return: 0; -ERESTARTSYS; -ENODEV; the errors of J2.
 */
int kbr_worker_open(struct kbr_worker *worker, struct kbr_topic *topic, const struct kbr_str *group,
		    const struct kbr_handle *opener, u8 flags);
/**
 * kbr_worker_succeed() - give the new @worker the jobs and settings that @old had before a restart
 * @begun: the first unread job was read in part
 */
void kbr_worker_succeed(struct kbr_worker *worker, struct kbr_worker *old, bool begun);
/** kbr_worker_close() - release the worker's jobs, without waiting for other brokers */
void kbr_worker_close(struct kbr_worker *worker);
/** kbr_worker_resize() - let the worker hold up to @jobs jobs; 0, -EBUSY if it holds jobs now, -ENOMEM */
int kbr_worker_resize(struct kbr_worker *worker, u32 jobs);
/** kbr_worker_alone() - true while @worker gets no job, because one has to run alone (J11a) */
static inline bool kbr_worker_alone(const struct kbr_worker *worker)
{
	return unlikely(READ_ONCE(worker->alone)) &&
	       jiffies - READ_ONCE(worker->alone_at) < KBR_WORKER_ALONE_S * HZ;
}

/** kbr_worker_ready() - true if any leader may have a job */
bool kbr_worker_ready(struct kbr_worker *worker);
/** kbr_worker_pass() - after an exclusive wait, pass the wake-up on to another worker if jobs may remain */
void kbr_worker_pass(struct kbr_worker *worker);
/**
 * kbr_worker_take() - acquire more jobs; all earlier jobs must have been read
 * @bytes: space for the jobs in the record format; 0 to take a single job
 *
 * Return: 0 with @worker->next set; -EAGAIN if no job is available; -ENOBUFS; -ENODEV; -ENOMEM; -ERESTARTSYS.
 */
int kbr_worker_take(struct kbr_worker *worker, size_t bytes);
/** kbr_worker_advance() - mark @worker->next as read, and move on to the following job */
void kbr_worker_advance(struct kbr_worker *worker);
/** kbr_worker_accept() - accept the jobs that were read; kbr_worker_sync() reports a failure */
void kbr_worker_accept(struct kbr_worker *worker);
/**
 * kbr_worker_ack() - apply @ack, which the caller has validated (J8, J16, J20)
 * @partition: the partition of the jobs; -1 selects the last job that was read, and sets the offsets of @ack
 * @begun: bytes that were read of the next job's line; with any, that job counts as read
 */
int kbr_worker_ack(struct kbr_worker *worker, s32 partition, struct kbr_share_ack *ack,
		   size_t begun);
/** kbr_worker_settle() - have other leaders confirm the acknowledgements; true if done */
bool kbr_worker_settle(struct kbr_worker *worker);
/** kbr_worker_sync() - wait until the worker's acknowledgements are on disk (J12) */
int kbr_worker_sync(struct kbr_worker *worker);

#endif /* _KBR_SHARE_WORKER_H */
