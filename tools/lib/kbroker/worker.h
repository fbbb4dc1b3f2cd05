/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * libkbroker: working on a topic as a queue of jobs.
 *
 * Each record goes to one worker of a share group, which holds it until it acknowledges it. When
 * a worker is closed or its process exits, its jobs are released at once. Only one thread may use
 * a worker at a time, and after fork() only one of the two processes.
 *
 *	struct kbroker_worker *worker;
 *	struct kbroker_message job;
 *
 *	err = kbroker_worker_open(&worker, "jobs", "thumbnails", NULL);
 *	while (kbroker_worker_take(worker, &job, -1) > 0)
 *		kbroker_worker_ack(worker, &job, resize(&job) ? KBROKER_ACK_RELEASE : KBROKER_ACK_ACCEPT, 0);
 *	kbroker_worker_close(worker);
 */
#ifndef _KBROKER_WORKER_H
#define _KBROKER_WORKER_H

#include <linux/kbroker.h>

#include <kbroker/flags.h>
#include <kbroker/message.h>
#include <kbroker/state.h>

#ifdef __cplusplus
extern "C" {
#endif

struct kbroker_worker;

/**
 * struct kbroker_worker_config - settings; initialize them with KBROKER_WORKER_CONFIG_INIT
 * @size: sizeof(struct kbroker_worker_config)
 * @mount: directory of the broker's devices; NULL for $KBROKER_DEVICES or "/dev/kbroker"
 * @jobs: how many jobs the worker may hold, 1 to KBROKER_WORKER_JOBS_MAX; it reads ahead up to this many
 * @lock_ms: a job is released this long after it was read or renewed; 0 for no limit
 * @flags: KBROKER_OPEN_WAIT and KBROKER_OPEN_ORDERED
 */
struct kbroker_worker_config {
	size_t size;
	const char *mount;
	uint32_t jobs;
	uint32_t lock_ms;
	uint64_t flags;
};

#define KBROKER_WORKER_CONFIG_INIT { .size = sizeof(struct kbroker_worker_config), .jobs = 1 }

/**
 * kbroker_worker_open() - become a worker of a share group
 * @worker: result
 * @topic: name of the topic
 * @group: name of the group, 1 to 249 bytes without "/"; it is created if it does not exist
 * @config: settings; NULL for the defaults
 *
 * Return: 0; -EINVAL; -ENOMEM; -EBUSY if @group is a consumer group; -ETIMEDOUT or -EINTR while it
 * waits for the coordinator; or an error of open(2).
 * With KBROKER_OPEN_ORDERED: -EBADE if order is off.
 */
int kbroker_worker_open(struct kbroker_worker **worker, const char *topic, const char *group,
			const struct kbroker_worker_config *config);
/** kbroker_worker_close() - free @worker (may be NULL) and release its jobs; untaken jobs count no delivery attempt */
void kbroker_worker_close(struct kbroker_worker *worker);

/**
 * kbroker_worker_take() - take the next job
 * @worker: the worker
 * @job: result; the memory that it points to is valid until the next call of this function
 * @timeout_ms: how long to wait for a job; 0 does not wait, -1 waits for ever
 *
 * A job that was read ahead is renewed first, and skipped if the worker has lost it.
 *
 * Return: the number of this attempt at the job, from 1 on; 0 if no job arrived in time; or an error:
 * -ENOBUFS: the worker holds all the jobs that it may, and must acknowledge one first.
 * -ENODEV: the topic was deleted, or the broker has stopped.
 * -EBADE: KBROKER_OPEN_ORDERED is set, but order is off, so the next job was given back.
 * -EINTR: a signal arrived. -ENOMEM: out of memory.
 */
int kbroker_worker_take(struct kbroker_worker *worker, struct kbroker_message *job, int timeout_ms);

/** kbroker_worker_return_ahead() - give back the jobs that were read ahead, without an attempt */
void kbroker_worker_return_ahead(struct kbroker_worker *worker);

/**
 * kbroker_worker_ack() - acknowledge a job
 * @worker: the worker
 * @job: the job; only its partition and offset are used
 * @type: KBROKER_ACK_ACCEPT, _RELEASE, _REJECT, or another type of <linux/kbroker.h>
 * @delay_ms: the pause before a released job is retried, or 0 for the group's setting; the delay of KBROKER_ACK_LATER;
 *	0 for other types
 *
 * Return: 0; -ESTALE if the worker has lost the job, which is delivered again; -ENOENT if it has
 * not taken the job; -EINVAL; -ENODEV.
 */
int kbroker_worker_ack(struct kbroker_worker *worker, const struct kbroker_message *job, enum kbroker_ack_type type,
		       uint32_t delay_ms);

/**
 * kbroker_worker_answer() - kbroker_worker_ack() with the reason why a job has failed
 * @worker: the worker
 * @job: the job
 * @type: KBROKER_ACK_RELEASE or _REJECT; any type if there is no reason
 * @delay_ms: as for kbroker_worker_ack()
 * @reason: text for the job's dead letter, or NULL; it is cut to KBROKER_REASON_MAX bytes
 *
 * Return: as kbroker_worker_ack().
 */
int kbroker_worker_answer(struct kbroker_worker *worker, const struct kbroker_message *job,
			  enum kbroker_ack_type type, uint32_t delay_ms, const char *reason);

/**
 * kbroker_worker_change() - cancel, skip or revoke a range of jobs, also those that other workers hold
 * @worker: a worker of the group; the caller must be root or the broker's owner, but the right
 *	to write the topic is enough to cancel one job
 * @partition: the partition of the jobs
 * @first: the first offset
 * @last: the last offset; INT64_MAX for all jobs that the partition has now
 * @type: KBROKER_ACK_CANCEL, _SKIP or _REVOKE
 *
 * kbroker_worker_commit() waits until the change is on disk.
 *
 * Return: 0, or an error:
 * -EALREADY: the range has no job to change. -ERANGE: @first is beyond the partition's last record.
 * -ENOBUFS: too many jobs before the range would have to wait (share.partition.max.waiting).
 * -EAGAIN: the partition's leader is not ready.
 * -EACCES, -EINVAL or -ENODEV.
 */
int kbroker_worker_change(struct kbroker_worker *worker, int32_t partition, int64_t first, int64_t last,
			  enum kbroker_ack_type type);

/**
 * kbroker_worker_commit() - wait until the worker's acknowledgements are on disk
 *
 * The broker also writes them within 100 ms, and when the worker leaves.
 * Another thread may make this call while the worker is in use.
 *
 * Return: 0; -ESTALE if acknowledgements since the last call may have been lost; -ETIMEDOUT,
 * -EINTR or -ENODEV.
 */
int kbroker_worker_commit(struct kbroker_worker *worker);

/**
 * kbroker_worker_fd() - descriptor for poll(2), readable when there may be a job
 *
 * It does not cover jobs that were read ahead: call kbroker_worker_take() with timeout 0
 * until it returns none before you wait.
 */
int kbroker_worker_fd(const struct kbroker_worker *worker);

/** kbroker_worker_away() - 1 if it waits for a stopped broker, otherwise 0 */
int kbroker_worker_away(struct kbroker_worker *worker);

/**
 * kbroker_worker_rejoin() - try to open the devices again after a stop
 *
 * kbroker_worker_take() does that itself, and may then wait whatever its timeout is. An event
 * loop avoids that by making this call in another thread while the worker is away.
 *
 * Return: 0; -EAGAIN if the broker is still away; or an error of kbroker_worker_take().
 */
int kbroker_worker_rejoin(struct kbroker_worker *worker);

/** kbroker_worker_paused() - 1 if an answer would wait for a restart, else 0; for any thread */
int kbroker_worker_paused(struct kbroker_worker *worker);

/**
 * kbroker_worker_ordered() - whether the worker's group has share.order.by.key
 *
 * Return: 1 or 0; -EAGAIN while the broker is away; -ENODEV.
 */
int kbroker_worker_ordered(struct kbroker_worker *worker);

/**
 * kbroker_worker_state() - find out why the worker gets nothing
 * @worker: the worker
 * @why: gets the explanation, which is empty for KBROKER_STATE_IDLE
 * @size: bytes of @why; may be 0
 *
 * The call needs no special rights. It asks the leaders of all partitions, which can take seconds,
 * so another thread may make it while the worker is in use. KBROKER_STATE_STUCK is reported also
 * while other jobs go on.
 *
 * Return: an enum kbroker_state; -EINTR; -ENODEV; -ENOMEM.
 */
int kbroker_worker_state(struct kbroker_worker *worker, char *why, size_t size);

/**
 * kbroker_worker_stop() - end the worker's loop, from a signal handler or from any thread
 *
 * kbroker_worker_take() stops waiting, gives back the jobs that it has read ahead, and returns
 * -ECANCELED from then on. The jobs that were taken can still be acknowledged.
 */
void kbroker_worker_stop(struct kbroker_worker *worker);

/**
 * kbroker_worker_abandon() - in a child after fork(), close the inherited descriptors
 *
 * This has no effect on the parent, and frees no memory. The child must not use @worker again.
 */
void kbroker_worker_abandon(struct kbroker_worker *worker);

/**
 * kbroker_job_cancel() - cancel one job of a queue, and wait until that is on disk
 * @mount: as in struct kbroker_worker_config
 * @topic: name of the topic, which the caller must be allowed to read and to write
 * @group: name of the group
 * @partition: the job's partition
 * @offset: the job's offset
 *
 * A worker that has begun the job is not interrupted, but its answer fails.
 *
 * Return: 0; -EALREADY if the job is finished; -ENOENT if the topic or the group does not exist;
 * -ETIMEDOUT; -EINTR; or an error of kbroker_worker_open() or kbroker_worker_change().
 */
int kbroker_job_cancel(const char *mount, const char *topic, const char *group, int32_t partition,
		       int64_t offset);

#ifdef __cplusplus
}
#endif

#endif /* _KBROKER_WORKER_H */
