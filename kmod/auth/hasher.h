/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * The queue of passwords that wait for the TLS daemon to compute their slow hashes, and the file that the daemon uses
 * for this (linux/kbroker_hasher.h). A password is wiped as soon as the daemon has read it or its client stops waiting.
 */
#ifndef _KBR_AUTH_HASHER_H
#define _KBR_AUTH_HASHER_H

#include <linux/list.h>
#include <linux/socket.h>
#include <linux/types.h>

#include <linux/kbroker_hasher.h>

struct file;
struct kbr_hasher;
struct kbr_waiter;

/**
 * struct kbr_hash - one password being hashed; the hasher's lock guards it until it completes
 * @node: in a list of the hasher
 * @job: the job for the daemon, from kmalloc(); NULL once the daemon has read it
 * @result: the daemon's result; its id is set to the job's from the start
 * @origin: the client's IPv4 address, or its IPv6 network
 * @rank: position in the fair queue: the daemon reads jobs in rounds, one job per @origin in each round
 * @waiter: kicked on completion
 * @err: -EINPROGRESS; 0: @result is valid; -EPIPE: the daemon closed the file; -EUSERS: evicted from the full queue
 */
struct kbr_hash {
	struct list_head node;
	struct kbroker_hash_job *job;
	struct kbroker_hash_result result;
	u64 origin;
	u64 rank;
	struct kbr_waiter *waiter;
	int err;
};

/** kbr_hasher_alloc() - allocate a hasher with one reference; NULL if out of memory */
struct kbr_hasher *kbr_hasher_alloc(void);
void kbr_hasher_put(struct kbr_hasher *hasher);
/** kbr_hasher_open() - open the daemon's file, which holds a reference; -EBUSY if open, -ENODEV if stopped, -ENOMEM */
struct file *kbr_hasher_open(struct kbr_hasher *hasher);
/** kbr_hasher_stop() - stop the hasher, and wait briefly for the daemon to close the file, which pins the module */
void kbr_hasher_stop(struct kbr_hasher *hasher);

/**
 * kbr_hash_start() - queue a password
 * @hash: out; kbr_hash_end() must follow a success
 * @job: filled in except for its id; consumed, also on error
 * @peer: the client's address
 * @waiter: kicked when the job completes
 *
 * Return: 0; -EUSERS too many jobs are queued, in total or from @peer.
 */
int kbr_hash_start(struct kbr_hasher *hasher, struct kbr_hash *hash, struct kbroker_hash_job *job,
		   const struct sockaddr_storage *peer, struct kbr_waiter *waiter);
/** kbr_hash_result() - return @hash->err; once it is not -EINPROGRESS, the hashing queue no longer touches @hash */
int kbr_hash_result(struct kbr_hasher *hasher, const struct kbr_hash *hash);
/** kbr_hash_end() - remove @hash from the queue if it is still queued, and free its job */
void kbr_hash_end(struct kbr_hasher *hasher, struct kbr_hash *hash);
/** kbr_hasher_take() - dequeue the next password job for the TLS daemon, or return NULL; the caller frees the job */
struct kbroker_hash_job *kbr_hasher_take(struct kbr_hasher *hasher);

#endif /* _KBR_AUTH_HASHER_H */
