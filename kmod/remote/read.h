/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Device reads of records that no replica on this broker has (kbr_reader_is_remote()). They
 * are fetched from the leader, as a consumer would fetch them.
 *
 * A reader has a "want" (struct kbr_remote_want) for each such partition: it sets the offset from which it needs
 * records, is woken when some have arrived, and reads them. The fetcher, which owns the connection, combines the
 * wants of all partitions of a leader into requests (kbr_remote_next()) and reports the results
 * (kbr_remote_answer_*(), kbr_remote_end()). A request asks for one offset per partition. Readers at the same
 * offset, such as those at the end of the log, share the request and its records.
 *
 * A want continues when the leader changes: an error of a broker that does not lead or cannot be reached is ignored,
 * and the next leader is asked. Records that are not read in time are dropped if they need too much memory, and
 * requested again.
 */
#ifndef _KBR_REMOTE_READ_H
#define _KBR_REMOTE_READ_H

#include <linux/list.h>
#include <linux/spinlock.h>
#include <linux/types.h>

#include "codec/wire.h"
#include "storage/txn_abort.h"

struct kbr_broker;
struct kbr_partition;
struct kbr_replicas;
struct kbr_topic;

/* The most partitions in one request; their names must fit into KBR_REQUEST_BYTES_MAX */
#define KBR_REMOTE_PARTS_MAX	20000
/* Fetch size limits per partition and per response; the first batch is returned whole even if it is larger */
#define KBR_REMOTE_PART_BYTES	(256u << 10)
#define KBR_REMOTE_ANSWER_BYTES	(2u << 20)
/* How long a leader may wait for records, ms */
#define KBR_REMOTE_WAIT_MS	500

/**
 * struct kbr_remotes - the state of one broker's reads from other brokers
 * @lock: guards this struct, all wants (pending reads) and all chunks (fetched batches); outer to
 *	kbr_replicas.lock and wait queues
 * @active: the &struct kbr_remote that have waiting wants
 * @ready: wants whose records have come, oldest first
 * @bytes: memory of all chunks
 * @sequence: number of the last request
 */
struct kbr_remotes {
	spinlock_t lock;
	struct list_head active;
	struct list_head ready;
	size_t bytes;
	u32 sequence;
};

/**
 * struct kbr_remote_chunk - consecutive complete batches of one partition, fetched from its leader
 * @node: in a list of chunks to free, once @refs is 0
 * @broker: the broker that is charged for the memory
 * @refs: held by pending reads (struct kbr_remote_want) and by active readers (kbr_remotes.lock)
 * @first: first offset that the chunk covers; the first batch may begin above it
 * @end: offset after the last record
 * @bytes: memory, as counted in kbr_remotes.bytes
 * @aborted: the aborted transactions that have records in the chunk, sorted (txn_skip.h)
 * @len: bytes of @data
 * @data: the batches
 */
struct kbr_remote_chunk {
	struct list_head node;
	struct kbr_broker *broker;
	unsigned int refs;
	s64 first;
	s64 end;
	size_t bytes;
	struct kbr_aborted_list aborted;
	size_t len;
	u8 data[];
};

enum kbr_remote_kind {
	KBR_REMOTE_RECORDS,	/* records from an offset on */
	KBR_REMOTE_BOUNDS,	/* log start, high watermark, last stable offset */
	KBR_REMOTE_TIME,	/* the first record at or after a timestamp */
};

enum kbr_remote_step {
	KBR_REMOTE_IDLE,	/* nothing is wanted */
	KBR_REMOTE_WAITING,
	KBR_REMOTE_READY,	/* the result has arrived, or the read failed, or the records were dropped */
};

/**
 * struct kbr_remote_bounds - the offsets of a leader's log, as the leader reports them
 * @start: log start offset; -1 if not reported
 * @hw: high watermark; -1 if not reported
 * @stable: last stable offset; remote readers get only the records below it
 */
struct kbr_remote_bounds {
	s64 start;
	s64 hw;
	s64 stable;
};

/**
 * struct kbr_remote_want - one reader's pending read of one remote partition
 * @node: in kbr_remote.wants or kbr_remotes.ready
 * @part: the partition; the owner of the want holds a reference on its topic
 * @kind: enum kbr_remote_kind
 * @step: enum kbr_remote_step (READ_ONCE elsewhere)
 * @asked_by: number of the request in flight for this want; 0 if there is none
 * @offset: the offset to read from (READ_ONCE elsewhere). For KBR_REMOTE_TIME, the timestamp, which is then
 *	replaced by the offset found, or by -1
 * @found: KBR_REMOTE_TIME: out: timestamp of that record
 * @err: the error, or 0
 * @bounds: out: with -ERANGE, and for KBR_REMOTE_BOUNDS
 * @chunk: the fetched records, with a reference; or NULL
 *
 * kbr_remotes.lock guards all members.
 */
struct kbr_remote_want {
	struct list_head node;
	struct kbr_partition *part;
	u8 kind;
	u8 step;
	u32 asked_by;
	s64 offset;
	s64 found;
	int err;
	struct kbr_remote_bounds bounds;
	struct kbr_remote_chunk *chunk;
};

void kbr_remote_init(struct kbr_broker *broker);
/** kbr_remote_free() - free the partition's remote read state, when the partition is freed */
void kbr_remote_free(struct kbr_replicas *reps);
/** kbr_remote_moved() - repeat the pending reads after the leader or replicas of @part changed; process context */
void kbr_remote_moved(struct kbr_partition *part);

/** kbr_remote_want_init() - initialise an idle @want for a reader of @part */
void kbr_remote_want_init(struct kbr_remote_want *want, struct kbr_partition *part);
/**
 * kbr_remote_read() - get the records from @offset on, without waiting
 * @chunk: out, if 1 is returned: the chunk that covers @offset, with a reference
 * @bounds: out, if -ERANGE is returned: the leader's offsets
 *
 * If the records have not arrived, this requests them; kbr_partition.wait is woken when the request completes.
 *
 * Context: process; one caller at a time for each want.
 * Return: 1; 0 not yet; -ERANGE the leader has no such offset; -EBADMSG the leader's log is damaged there; -ENODATA
 * the topic is gone; -ENOMEM.
 */
int kbr_remote_read(struct kbr_remote_want *want, s64 offset, struct kbr_remote_chunk **chunk,
		    struct kbr_remote_bounds *bounds);
/** kbr_remote_ahead() - prefetch the records from @offset on; the reader has consumed all earlier records */
void kbr_remote_ahead(struct kbr_remote_want *want, s64 offset);
void kbr_remote_put_chunk(struct kbr_remote_chunk *chunk);
/** kbr_remote_cancel() - cancel the pending read and drop its records; @want may be freed afterwards */
void kbr_remote_cancel(struct kbr_remote_want *want);
/**
 * kbr_remote_get_bounds() - where the leader's log begins and ends, for readers
 *
 * Waits interruptibly for the leader. Return: 0; -EINTR; -ETIMEDOUT no leader responded within delivery.timeout.ms;
 * -ESTALE this broker has become the leader; -ENODEV the topic is gone; -ENOMEM.
 */
int kbr_remote_get_bounds(struct kbr_partition *part, struct kbr_remote_bounds *bounds);
/** kbr_remote_find_time() - run kbr_partition_find_time() at the leader; errors as kbr_remote_get_bounds() */
int kbr_remote_find_time(struct kbr_partition *part, s64 timestamp, s64 *offset, s64 *found);

/* ---- for the fetcher: one caller at a time for each leader ---- */

/**
 * struct kbr_remote_query - one partition of a request
 * @topic: its topic, a reference
 * @part: the partition
 * @leader_epoch: the leader epoch that the request names
 * @offset: the fetch offset; S64_MAX to get only the bounds; or the timestamp to look up
 */
struct kbr_remote_query {
	struct kbr_topic *topic;
	struct kbr_partition *part;
	s32 leader_epoch;
	s64 offset;
};

/**
 * struct kbr_remote_request - one request to a leader, for several partitions
 * @node: in the link's list of requests in flight
 * @number: identifies the request in kbr_remote_want.asked_by
 * @leader: node.id
 * @kind: KBR_REMOTE_RECORDS for a Fetch, which also returns the log's bounds; KBR_REMOTE_TIME for a ListOffsets
 * @count: entries of @queries
 * @room: capacity of @queries
 * @queries: the partitions, each once
 */
struct kbr_remote_request {
	struct list_head node;
	u32 number;
	s32 leader;
	u8 kind;
	unsigned int count;
	unsigned int room;
	struct kbr_remote_query queries[];
};

/** kbr_remote_waits() - true if any read is pending for @leader, even if it cannot be requested yet */
bool kbr_remote_waits(struct kbr_broker *broker, s32 leader);
/**
 * kbr_remote_next() - build a request for the reads at @leader that are not requested yet
 *
 * The request also repeats the reads that wait at the end of a log, because a leader completes a waiting Fetch as
 * soon as another request arrives behind it.
 *
 * Return: a request, which must be passed to kbr_remote_end(); NULL if none is due, or without memory.
 */
struct kbr_remote_request *kbr_remote_next(struct kbr_broker *broker, s32 leader);
/** kbr_remote_next_retry() - jiffies until a partition that is backing off may be requested again, or -1 */
long kbr_remote_next_retry(struct kbr_broker *broker, s32 leader);
/**
 * kbr_remote_answer_records() - handle the leader's Fetch response for one partition
 * @err: the partition's error, as a negative errno or 0
 * @records: the batches, not validated; the last batch may be incomplete
 * @aborted: the aborted transactions, without their end offsets; the function may take over the array
 */
void kbr_remote_answer_records(const struct kbr_remote_request *request,
			       const struct kbr_remote_query *query, int err,
			       const struct kbr_remote_bounds *bounds,
			       const struct kbr_str *records, struct kbr_aborted_list *aborted);
/** kbr_remote_answer_time() - handle the leader's response to a timestamp lookup in one partition */
void kbr_remote_answer_time(const struct kbr_remote_request *request,
			    const struct kbr_remote_query *query, int err, s64 offset, s64 found);
/** kbr_remote_end() - free @request, after its response was handled or its connection was lost */
void kbr_remote_end(struct kbr_broker *broker, struct kbr_remote_request *request);

#endif /* _KBR_REMOTE_READ_H */
