/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * The queue of passwords that wait for the TLS daemon, which computes their slow hashes, and the file
 * through which it does so (linux/kbroker_hasher.h). A password is wiped as soon as the daemon has
 * read it, or its client does not wait any more.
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
 * struct kbr_hash - one password on its way; the hasher's lock guards it until it has ended
 * @node: in a list of the hasher
 * @job: what the daemon will read, from kmalloc(); NULL once it has
 * @result: its id is the job's
 * @origin: the client's IPv4 address, or its IPv6 network
 * @rank: the round in which it is read; each origin has one job in a round
 * @waiter: kicked when it ends
 * @err: -EINPROGRESS; 0: @result is there; -EPIPE: the daemon has gone; -EUSERS: it has made room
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

/** kbr_hasher_alloc() - with one reference; NULL without memory */
struct kbr_hasher *kbr_hasher_alloc(void);
void kbr_hasher_put(struct kbr_hasher *hasher);
/** kbr_hasher_open() - its file, which holds a reference; -EBUSY it is open, -ENODEV it has stopped, -ENOMEM */
struct file *kbr_hasher_open(struct kbr_hasher *hasher);
/** kbr_hasher_stop() - the broker stops: wait a moment for the daemon to close the file, which holds the module */
void kbr_hasher_stop(struct kbr_hasher *hasher);

/**
 * kbr_hash_start() - queue a password
 * @hasher: the broker's
 * @hash: out; kbr_hash_end() must follow a success
 * @job: complete but for its id; taken over, also on error
 * @peer: the client's address
 * @waiter: kicked when kbr_hash_result() has news
 *
 * Return: 0; -EUSERS too many wait already, or too many of @peer.
 */
int kbr_hash_start(struct kbr_hasher *hasher, struct kbr_hash *hash, struct kbroker_hash_job *job,
		   const struct sockaddr_storage *peer, struct kbr_waiter *waiter);
/** kbr_hash_result() - @hash->err; once that is not -EINPROGRESS, the hasher does not touch @hash any more */
int kbr_hash_result(struct kbr_hasher *hasher, const struct kbr_hash *hash);
/** kbr_hash_end() - take @hash out of the queue, if it is still there */
void kbr_hash_end(struct kbr_hasher *hasher, struct kbr_hash *hash);
/** kbr_hasher_take() - the next job for the daemon, which the caller frees; NULL: there is none */
struct kbroker_hash_job *kbr_hasher_take(struct kbr_hasher *hasher);

#endif /* _KBR_AUTH_HASHER_H */
