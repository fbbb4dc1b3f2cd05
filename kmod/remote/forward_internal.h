/* SPDX-License-Identifier: GPL-2.0-only */
/* Private to forward.c and forward_local.c. */
#ifndef _KBR_REMOTE_FORWARD_INTERNAL_H
#define _KBR_REMOTE_FORWARD_INTERNAL_H

#include "base/backoff.h"
#include "broker/waiter.h"
#include "remote/forward.h"

/**
 * struct kbr_forward_batch - one record batch that waits for its leader
 * @node: in kbr_forward_stream.queue; later in a list of batches to free
 * @ref: held by the queue and by each &struct kbr_forward_sent
 * @stream: its stream, which lives as long as the topic
 * @forwarded: the outcome of the write that the batch belongs to; a reference
 * @buf: the batch as it was written; never changed, because several transmissions may read it at once
 * @size: bytes of @buf
 * @records: number of sequence numbers that the batch uses
 * @final: the batch comes from a last close(), and is counted in kbr_forwards.closed_bytes
 * @own: the batch has its own producer id, or mirrors another log, so it gets no sequence numbers from @stream
 * @txn_id: the transactional id, stored after the batch in @buf; NULL outside a transaction
 * @sequenced: @sequence has been assigned
 * @sequence: sequence number of the first record
 * @uncertain: an earlier transmission may have reached some broker's log
 * @sent: the transmission in flight, or NULL
 * @deadline: when the batch fails with a timeout
 */
struct kbr_forward_batch {
	struct list_head node;
	unsigned int ref;
	struct kbr_forward_stream *stream;
	struct kbr_forwarded *forwarded;
	void *buf;
	u32 size;
	u32 records;
	bool final;
	bool own;
	const char *txn_id;
	bool sequenced;
	s32 sequence;
	bool uncertain;
	struct kbr_forward_sent *sent;
	ktime_t deadline;
};

/**
 * struct kbr_forward_stream - the batches that wait for the leader of one partition, in order
 * @node: in kbr_forwards.streams while @queue has batches
 * @part: its partition
 * @leader: node.id, -1 none
 * @queue: oldest first
 * @queued: entries of @queue (READ_ONCE elsewhere)
 * @in_flight: number of batches in @queue that are in flight
 * @producer_id: producer id for the batches that the stream numbers; -1 if none is assigned yet
 * @epoch: producer epoch
 * @next: the next sequence number to assign
 * @proven: the leader knows the producer, so several batches may be in flight
 * @acked: when a batch was last acknowledged (ktime_get())
 * @again: a batch has failed: wait for all batches in flight, then resend from the head of @queue
 * @renumber: before resending, number the batches again in a new producer epoch
 * @backoff: when a refused batch may be sent again
 * @pause_ms: length of the last backoff; 0 after an acknowledgement, and with a new leader
 * @retired: the topic is deleted or the broker is stopping
 * @local: work that appends the batches locally while this broker leads
 * @route: the batch that @local has in flight, at most one
 * @waiter: queues @local when the locally appended batch may have become committed
 * @entry: the only entry of @waiter
 */
struct kbr_forward_stream {
	struct list_head node;
	struct kbr_partition *part;
	s32 leader;
	struct list_head queue;
	unsigned int queued;
	unsigned int in_flight;
	s64 producer_id;
	s16 epoch;
	s32 next;
	bool proven;
	ktime_t acked;
	bool again;
	bool renumber;
	struct kbr_backoff backoff;
	unsigned int pause_ms;
	bool retired;
	struct delayed_work local;
	struct kbr_forward_route route;
	struct kbr_waiter waiter;
	struct kbr_waiter_entry entry;
};

/** kbr_forward_take() - the next batch of @stream for @route, or NULL */
struct kbr_forward_sent *kbr_forward_take(struct kbr_broker *broker,
					  struct kbr_forward_stream *stream,
					  struct kbr_forward_route *route);

#endif /* _KBR_REMOTE_FORWARD_INTERNAL_H */
