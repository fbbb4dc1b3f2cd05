/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * The producer's structures, shared by producer.c, which takes records from the callers,
 * and sender.c, which writes them.
 *
 * One lock protects everything that does not belong to the thread. A batch is in exactly
 * one place: open (one per partition, also on the list of open batches, oldest first),
 * ready (full, or to be sent now), with the thread, or free.
 */
#ifndef _KB_LIB_PRODUCER_H
#define _KB_LIB_PRODUCER_H

#include <pthread.h>
#include <stdbool.h>
#include <linux/types.h>

#include <kbroker/producer.h>

#include "lock.h"

/**
 * struct kbl_pbatch - a batch of a producer
 * @next: next in its list
 * @prev: previous in the list of open ones
 * @batch: the records
 * @opaques: the caller's opaque pointer for each record; NULL without a callback
 * @opaques_max: capacity of @opaques
 * @number: sequence number of the batch, from 0; a flush uses it to wait for earlier batches
 * @deadline: when it must be sent, monotonic ms
 * @opened: when it was begun, by the wall clock in ms
 * @size: capacity in bytes; only batches of the producer's usual size are reused
 * @partition: the destination partition
 * @offset: offset of its first record, or -1 if unknown; only the sender thread uses this and the next members
 * @sent: bytes written
 * @error: 0, or why the batch is not known to be committed
 */
struct kbl_pbatch {
	struct kbl_pbatch *next;
	struct kbl_pbatch *prev;
	struct kbroker_batch *batch;
	void **opaques;
	size_t opaques_max;
	u64 number;
	s64 deadline;
	s64 opened;
	size_t size;
	u32 partition;
	s64 offset;
	size_t sent;
	int error;
};

/** struct kbl_queue - batches, first in first out */
struct kbl_queue {
	struct kbl_pbatch *head;
	struct kbl_pbatch *tail;
};

/**
 * struct kbl_ppartition - a partition of a producer
 * @open: the batch that records are added to
 * @fd: its device, or -1 until it is needed; only the sender thread uses this and the next members
 * @joined: @fd has joined the producer's transaction
 * @refused: in the sender's current round of writes, a batch timed out waiting for the partition
 * @unconfirmed: records were written in this round, and are not yet known to be committed
 * @error: after kbroker_producer_set_gapless(), the error of its first batch that failed
 * @end: offset after its last unconfirmed record
 * @touched: next partition with unconfirmed records
 */
struct kbl_ppartition {
	struct kbl_pbatch *open;
	int fd;
	bool joined;
	bool refused;
	bool unconfirmed;
	int error;
	s64 end;
	struct kbl_ppartition *touched;
};

/**
 * struct kbroker_producer - see <kbroker/producer.h>
 * @config: settings
 * @topic: name
 * @mount: where the devices are, or NULL
 * @partitions: the topic's partitions
 * @partitions_count: their number
 * @batch_bytes: bytes of an ordinary batch
 * @batch_bytes_max: max.message.bytes
 * @thread: the sender
 * @transaction: an open device that has joined the producer's transaction, or -1; it changes
 *	while the thread has nothing to do, and so do the partitions' @joined
 * @gapless: a partition gets no records after one has failed; set before the first record
 * @lock: protects the following members
 * @work: signalled when the sender thread has something to do
 * @done: signalled after deliveries, to wake callers that wait for buffer space or for a flush
 * @open: head of the list of open batches, the oldest first
 * @open_tail: its end
 * @ready: batches to be sent
 * @free: batches to be used again
 * @free_count: how many
 * @created: batches begun so far
 * @sending: lowest sequence number among the batches that the sender thread holds, or U64_MAX
 * @waiting_bytes: bytes of all batches that were not delivered
 * @blocked: callers that wait for room
 * @sticky: partition of records without a key
 * @turn: next partition of round-robin
 * @random: state of the random generator that chooses @sticky
 * @error: first error that has not been reported to a caller
 * @closing: the producer accepts no more records
 * @stats: counters
 */
struct kbroker_producer {
	struct kbroker_producer_config config;
	char *topic;
	char *mount;
	struct kbl_ppartition *partitions;
	u32 partitions_count;
	size_t batch_bytes;
	size_t batch_bytes_max;
	pthread_t thread;
	int transaction;
	bool gapless;

	struct kbl_lock lock;
	struct kbl_event work;
	struct kbl_event done;
	struct kbl_pbatch *open;
	struct kbl_pbatch *open_tail;
	struct kbl_queue ready;
	struct kbl_pbatch *free;
	unsigned int free_count;
	u64 created;
	u64 sending;
	size_t waiting_bytes;
	unsigned int blocked;
	u32 sticky;
	u32 turn;
	u64 random;
	int error;
	bool closing;
	struct kbroker_producer_stats stats;
};

static inline void kbl_queue_push(struct kbl_queue *queue, struct kbl_pbatch *b)
{
	b->next = NULL;
	if (queue->tail)
		queue->tail->next = b;
	else
		queue->head = b;
	queue->tail = b;
}

/** kbl_producer_seal() - close an open batch to new records; call with the lock */
void kbl_producer_seal(struct kbroker_producer *p, struct kbl_pbatch *b);
/** kbl_producer_recycle() - keep a finished batch for reuse, or free it; call with the lock */
void kbl_producer_recycle(struct kbroker_producer *p, struct kbl_pbatch *b);
/** kbl_pbatch_free() - free a batch, which may be NULL */
void kbl_pbatch_free(struct kbl_pbatch *b);
/** kbl_sender_run() - the sender thread; exits once the producer is closing and all batches are sent */
void *kbl_sender_run(void *producer);

/**
 * kbl_transaction_fail() - prevent the commit of the producer's transaction, if there is one, after a record has failed
 */
void kbl_transaction_fail(const struct kbroker_producer *p);

#endif /* _KB_LIB_PRODUCER_H */
