/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * The producer's structures, shared by producer.c, which takes records from the callers,
 * and sender.c and round.c, which write them.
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
#include "outlet.h"

struct kbl_round;

/**
 * struct kbl_era - the state in which a producer has begun a batch
 * @partitions: the number of partitions
 * @resumes: the calls of kbroker_producer_resume() so far
 *
 * All batches of an era have their results before one of the next era is written.
 */
struct kbl_era {
	u32 partitions;
	u32 resumes;
};

static inline bool kbl_era_same(struct kbl_era a, struct kbl_era b)
{
	return a.partitions == b.partitions && a.resumes == b.resumes;
}

/**
 * struct kbl_pbatch - a batch of a producer
 * @next: next in its list
 * @prev: previous in the list of open ones
 * @batch: the records; its memory grows as it fills
 * @opaques: the caller's opaque pointer for each record; NULL without a callback
 * @opaques_max: capacity of @opaques
 * @number: sequence number of the batch, from 0; a flush uses it to wait for earlier batches
 * @partition: the destination partition
 * @era: its era
 * @offset: offset of its first record, or -1 if unknown; only the sender thread uses this and the next members
 * @behind: the next batch of its partition in the round
 * @data: the finished batch
 * @len: bytes of @data
 * @perhaps_stored: it has failed, but may be in the log
 * @error: 0, or why the batch is not known to be committed
 */
struct kbl_pbatch {
	struct kbl_pbatch *next;
	struct kbl_pbatch *prev;
	struct kbroker_batch *batch;
	void **opaques;
	size_t opaques_max;
	u64 number;
	u32 partition;
	struct kbl_era era;
	s64 offset;
	struct kbl_pbatch *behind;
	const void *data;
	size_t len;
	bool perhaps_stored;
	int error;
};

/** struct kbl_queue - batches, first in first out */
struct kbl_queue {
	struct kbl_pbatch *head;
	struct kbl_pbatch *tail;
};

/**
 * struct kbroker_producer - see <kbroker/producer.h>
 * @config: settings
 * @topic: name
 * @mount: where the devices are, or NULL
 * @batch_bytes: bytes of an ordinary batch
 * @batch_bytes_max: max.message.bytes
 * @thread: the sender
 * @outlet: the device
 * @round: the state of round.c
 * @impatient: kbroker_producer_stop_waiting() was called (atomic)
 * @pinned: the producer ignores partitions that are added
 * @gapless: a partition gets no records after one has failed; set before the first record
 * @lock: protects the following members
 * @work: signalled when the sender thread has something to do
 * @done: signalled after deliveries, to wake callers that wait for buffer space or for a flush
 * @era: the present era
 * @asked: kbl_tick_ms() when the device was last asked for the number of partitions
 * @time: the latest reading of the wall clock, ms
 * @deadline: when the open batches must be sent, monotonic ms
 * @filling: the open batch of each partition, or NULL
 * @open: head of the list of open batches, the oldest first
 * @open_tail: its end
 * @ready: batches to be sent
 * @free: batches to be used again
 * @held_bytes: the memory of all batches
 * @created: batches begun so far
 * @sending: lowest sequence number among the batches that the sender thread holds, or U64_MAX
 * @waiting_bytes: bytes of all batches that were not delivered
 * @peak_bytes: the most that @waiting_bytes has been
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
	size_t batch_bytes;
	size_t batch_bytes_max;
	pthread_t thread;
	struct kbl_outlet outlet;
	struct kbl_round *round;
	bool impatient;
	bool pinned;
	bool gapless;

	struct kbl_lock lock;
	struct kbl_event work;
	struct kbl_event done;
	struct kbl_era era;
	s64 asked;
	s64 time;
	s64 deadline;
	struct kbl_pbatch **filling;
	struct kbl_pbatch *open;
	struct kbl_pbatch *open_tail;
	struct kbl_queue ready;
	struct kbl_pbatch *free;
	size_t held_bytes;
	u64 created;
	u64 sending;
	size_t waiting_bytes;
	size_t peak_bytes;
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

/** kbl_producer_follow() - begin a new era if partitions were added; call with the lock */
void kbl_producer_follow(struct kbroker_producer *p);
/** kbl_producer_seal() - close an open batch to new records; call with the lock */
void kbl_producer_seal(struct kbroker_producer *p, struct kbl_pbatch *b);
/** kbl_producer_recycle() - keep a finished batch for reuse, or free it; call with the lock */
void kbl_producer_recycle(struct kbroker_producer *p, struct kbl_pbatch *b);
/** kbl_pbatch_free() - free a batch, which may be NULL */
void kbl_pbatch_free(struct kbl_pbatch *b);
/** kbl_sender_run() - the sender thread; exits once the producer is closing and all batches are sent */
void *kbl_sender_run(void *producer);

#endif /* _KB_LIB_PRODUCER_H */
