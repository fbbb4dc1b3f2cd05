/* SPDX-License-Identifier: GPL-2.0-only */
/* Private to forward.c and forward_local.c. */
#ifndef _KBR_FORWARD_FORWARD_INTERNAL_H
#define _KBR_FORWARD_FORWARD_INTERNAL_H

#include "base/backoff.h"
#include "broker/waiter.h"
#include "forward/forward.h"

/**
 * struct kbr_forward_batch - one record batch that waits for its leader
 * @node: in kbr_forward_stream.queue; then in the list of those to be freed
 * @ref: the queue, each &struct kbr_forward_sent
 * @stream: its stream, which lives as long as the topic
 * @forwarded: whose it is; a reference
 * @buf: the batch as it was written; never changed: several ways may read it
 * @size: bytes of @buf
 * @records: sequences that it takes
 * @final: it is counted in kbr_forwards.closed_bytes
 * @own: it brought a producer id, or is a mirror's: repeats are its writer's business
 * @txn_id: of a transaction: its transactional id, behind the batch in @buf; else NULL
 * @sequenced: it has a sequence
 * @sequence: of its first record
 * @uncertain: it was sent, and may be in the log of some broker
 * @sent: it is on its way
 * @deadline: when it is given up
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
 * struct kbr_forward_stream - what waits for the leader of one partition, in order
 * @node: in kbr_forwards.streams while @queue has batches
 * @part: its partition
 * @leader: node.id, -1 none
 * @queue: oldest first
 * @queued: entries of @queue (READ_ONCE elsewhere)
 * @in_flight: those of them that are on their way
 * @producer_id: of the sequences, -1 none yet
 * @epoch: producer epoch
 * @next: next sequence
 * @proven: the leader knows the producer: several may be on their way
 * @acked: when a batch was last acknowledged (ktime_get())
 * @again: something failed: all that is on its way comes back first, then it begins at the head
 * @renumber: and then in a new producer epoch
 * @backoff: when something refused may be sent again
 * @pause_ms: the last such wait; 0 after an acknowledgement, and with a new leader
 * @retired: the topic or the broker ends
 * @local: appends here while this broker leads
 * @route: of @local, at most one at a time
 * @waiter: of @local: for the acks of what it appended
 * @entry: the one of @waiter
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

#endif /* _KBR_FORWARD_FORWARD_INTERNAL_H */
