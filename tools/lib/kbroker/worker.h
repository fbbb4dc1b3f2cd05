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

#include <kbroker/message.h>

#ifdef __cplusplus
extern "C" {
#endif

struct kbroker_worker;

/**
 * struct kbroker_worker_config - settings; initialize them with KBROKER_WORKER_CONFIG_INIT
 * @size: sizeof(struct kbroker_worker_config)
 * @mount: directory of the broker's devices; NULL for $KBROKER_DEVICES or "/dev/kbroker"
 * @jobs: how many jobs the worker may hold, 1 to KBROKER_WORKER_JOBS_MAX; it reads ahead up to so many
 * @lock_ms: a job is released so long after it was read or renewed; 0 for no limit
 */
struct kbroker_worker_config {
	size_t size;
	const char *mount;
	uint32_t jobs;
	uint32_t lock_ms;
};

#define KBROKER_WORKER_CONFIG_INIT { .size = sizeof(struct kbroker_worker_config), .jobs = 1 }

/**
 * kbroker_worker_open() - become a worker of a share group
 * @worker: result
 * @topic: name of the topic
 * @group: name of the group, 1 to 249 bytes without "/"; it is created if it does not exist
 * @config: settings; NULL for the defaults
 *
 * Return: 0; -EINVAL; -ENOMEM; -EBUSY if @group is a consumer group; -EOPNOTSUPP if the cluster's
 * level is too low; -ETIMEDOUT or -EINTR while it waits for the coordinator; or an error of open(2).
 */
int kbroker_worker_open(struct kbroker_worker **worker, const char *topic, const char *group,
			const struct kbroker_worker_config *config);
/** kbroker_worker_close() - release the worker's jobs; those only read ahead lose no attempt. May be NULL */
void kbroker_worker_close(struct kbroker_worker *worker);

/**
 * kbroker_worker_take() - take the next job
 * @worker: the worker
 * @job: result; the memory that it points to is valid until the next call of this function
 * @timeout_ms: how long to wait for a job; 0 does not wait, -1 waits for ever
 *
 * Return: the number of this attempt at the job, from 1 on; 0 if no job arrived in time; or an error:
 * -ENOBUFS: the worker holds all the jobs that it may, and must acknowledge one first.
 * -ENODEV: the topic was deleted, or the broker has stopped.
 * -EINTR: a signal arrived. -ENOMEM: out of memory.
 */
int kbroker_worker_take(struct kbroker_worker *worker, struct kbroker_message *job, int timeout_ms);

/**
 * kbroker_worker_ack() - say what becomes of a job
 * @worker: the worker
 * @job: the job; only its partition and offset are used
 * @type: KBROKER_ACK_ACCEPT, _RELEASE, _REJECT, or another type of <linux/kbroker.h>
 * @delay_ms: the pause before a released job is retried; 0 for that of the group, and for other types
 *
 * Return: 0; -ESTALE if the worker has lost the job, which is delivered again; -ENOENT if it has
 * not taken the job; -EINVAL; -ENODEV.
 */
int kbroker_worker_ack(struct kbroker_worker *worker, const struct kbroker_message *job, enum kbroker_ack_type type,
		       uint32_t delay_ms);

/**
 * kbroker_worker_commit() - wait until the worker's acknowledgements are on disk
 *
 * The broker also writes them within 100 ms, and when the worker leaves.
 *
 * Return: 0; -ESTALE if one since the last call may have been lost; -ETIMEDOUT, -EINTR or -ENODEV.
 */
int kbroker_worker_commit(struct kbroker_worker *worker);

/**
 * kbroker_worker_fd() - descriptor for poll(2), readable when there may be a job
 *
 * It does not cover jobs that were read ahead: call kbroker_worker_take() with timeout 0
 * until it returns none before you wait.
 */
int kbroker_worker_fd(const struct kbroker_worker *worker);

#ifdef __cplusplus
}
#endif

#endif /* _KBROKER_WORKER_H */
