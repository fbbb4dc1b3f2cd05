/* SPDX-License-Identifier: GPL-2.0-only */
/* Private to forward.c, forward_keep.c and forward_local.c. */
#ifndef _KBR_REMOTE_FORWARD_INTERNAL_H
#define _KBR_REMOTE_FORWARD_INTERNAL_H

#include "base/backoff.h"
#include "broker/waiter.h"
#include "remote/forward.h"

/**
 * struct kbr_forward_batch - one record batch that waits for its leader
 * @node: in kbr_forward_stream.queue or .kept; later in a list of batches to free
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
 * @appended: this broker has appended the batch as the leader, so other logs may have it
 * @kept: @node is in kbr_forward_stream.kept
 * @before: number of records that precede the batch in its write
 * @end: if @appended, the offset after the last record of that append; otherwise 0
 * @failures: if @appended, kbr_produce.failures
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
	bool appended;
	bool kept;
	u32 before;
	s64 end;
	u32 failures;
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
 * @full: the leader's disk is full, and no other replica can take over
 * @retired: the topic is deleted or the broker is stopping
 * @local: work that appends the batches locally while this broker leads
 * @route: the batch that @local has in flight, at most one
 * @challenge: if not 0, that batch is out of order, and waits for this proof (replica_proof.h)
 * @waiter: queues @local when that batch may have become committed, or the proof complete
 * @entry: the only entry of @waiter
 * @kept: batches that wait for their commit in this broker's log, by offset; empty unless @queue is
 * @keeping: in kbr_forwards.keeping while @kept has batches
 * @watch: in kbr_partition.wait while @kept has batches
 * @awaited: @watch queues @commit when the high watermark reaches this offset (READ_ONCE)
 * @commit: completes the committed batches of @kept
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
	bool full;
	bool retired;
	struct delayed_work local;
	struct kbr_forward_route route;
	u64 challenge;
	struct kbr_waiter waiter;
	struct kbr_waiter_entry entry;
	struct list_head kept;
	struct list_head keeping;
	wait_queue_entry_t watch;
	s64 awaited;
	struct work_struct commit;
};

/* forward.c describes these functions. */
struct kbr_forward_stream *kbr_forward_stream(struct kbr_partition *part);
struct kbr_forwarded *kbr_forwarded_begin(const struct kbr_produce *p,
					  struct kbr_forwarded *account, bool detached);
int kbr_forward_split(struct kbr_forward_stream *stream, const struct kbr_produce *p, bool appended,
		      struct kbr_forwarded *forwarded, struct list_head *batches);
void kbr_forward_note_end_locked(const struct kbr_forward_batch *batch, s64 end);
void kbr_forward_admit_locked(struct kbr_forwards *fw, struct kbr_forward_batch *batch);
void kbr_forward_enqueue_locked(struct kbr_forwards *fw, struct kbr_forward_batch *batch);
void kbr_forward_end_locked(struct kbr_forwards *fw, struct kbr_forward_batch *batch, int err,
			    struct list_head *dead);
void kbr_forward_free_batches(struct list_head *dead);
void kbr_forward_kick(struct kbr_forward_stream *stream, s32 leader);

/**
 * kbr_forward_take() - the next batch of @stream for @route, or NULL
 * @stream: NULL for any stream of the route's leader
 */
struct kbr_forward_sent *kbr_forward_take(struct kbr_broker *broker,
					  struct kbr_forward_stream *stream,
					  struct kbr_forward_route *route);

#endif /* _KBR_REMOTE_FORWARD_INTERNAL_H */
