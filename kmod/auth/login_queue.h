/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * A queue of logins that wait for a daemon, and the file through which that daemon serves it.
 * A broker has one for passwords (linux/kbroker_hasher.h) and one for tokens
 * (linux/kbroker_verifier.h). The queue only knows that jobs and results begin with a 64-bit id.
 * A job is wiped as soon as the daemon has read it or its client stops waiting.
 */
#ifndef _KBR_AUTH_LOGIN_QUEUE_H
#define _KBR_AUTH_LOGIN_QUEUE_H

#include <linux/list.h>
#include <linux/socket.h>
#include <linux/types.h>

struct file;
struct kbr_login_queue;
struct kbr_waiter;

/**
 * struct kbr_login - one waiting login; the queue's lock guards it until it completes
 * @job: the job for the daemon, from kvmalloc(); NULL once the daemon has read it
 * @job_size: bytes of @job
 * @result: where the daemon's result is stored
 * @node: in a list of the queue
 * @id: id of the job
 * @origin: the client's IPv4 address, or its IPv6 network
 * @rank: position in the queue: the daemon reads jobs in rounds, one per @origin in each round
 * @waiter: kicked on completion
 * @err: -EINPROGRESS; 0: @result is valid; -EPIPE: the daemon closed the file; -EUSERS: evicted
 *	from the full queue
 */
struct kbr_login {
	void *job;
	size_t job_size;
	void *result;
	struct list_head node;
	u64 id;
	u64 origin;
	u64 rank;
	struct kbr_waiter *waiter;
	int err;
};

/** kbr_login_queue_alloc() - allocate a queue with one reference; NULL if out of memory */
struct kbr_login_queue *kbr_login_queue_alloc(size_t read_size, size_t result_size);
/** kbr_login_queue_put() - drop a reference; @queue may be NULL */
void kbr_login_queue_put(struct kbr_login_queue *queue);
/** kbr_login_queue_open() - open the daemon's file; -EBUSY if open, -ENODEV if stopped, -ENOMEM */
struct file *kbr_login_queue_open(struct kbr_login_queue *queue);
/** kbr_login_queue_stop() - end the file, which pins the module, and wait briefly for its close */
void kbr_login_queue_stop(struct kbr_login_queue *queue);
/** kbr_login_queue_take() - dequeue the next job, which the caller frees; NULL if none waits */
void *kbr_login_queue_take(struct kbr_login_queue *queue, size_t *size);
/** kbr_login_queue_deliver() - complete the login that @result is for; -ENOENT if it is gone */
int kbr_login_queue_deliver(struct kbr_login_queue *queue, const void *result);

/**
 * kbr_login_start() - queue a login
 * @login: the caller sets the job, its size and the place for the result. The job is consumed,
 *	also on error. kbr_login_end() must follow a success.
 * @peer: the client's address
 * @waiter: kicked when the job completes
 *
 * Return: 0; -EUSERS too many jobs are queued, in total or from @peer.
 */
int kbr_login_start(struct kbr_login_queue *queue, struct kbr_login *login,
		    const struct sockaddr_storage *peer, struct kbr_waiter *waiter);
/** kbr_login_result() - return @login->err; unless that is -EINPROGRESS, @login is complete */
int kbr_login_result(struct kbr_login_queue *queue, const struct kbr_login *login);
/** kbr_login_end() - remove @login from the queue if it is still queued, and free its job */
void kbr_login_end(struct kbr_login_queue *queue, struct kbr_login *login);

#endif /* _KBR_AUTH_LOGIN_QUEUE_H */
