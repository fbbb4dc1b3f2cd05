/* SPDX-License-Identifier: GPL-2.0-only */
/* The writing side of an open device; see writer.c. */
#ifndef _KBR_CHARDEV_WRITER_H
#define _KBR_CHARDEV_WRITER_H

#include "broker/cluster.h"
#include "broker/partition_write.h"
#include "chardev/open.h"

/**
 * struct kbr_written - the writes of an open to one partition
 * @end: one past the last record written, or 0
 * @former_end: @end before the broker's restart, or 0
 * @failures: kbr_produce.failures of the first unsettled write, or else of the last write
 * @unsettled: a write returned before its records were committed
 * @kept: the write that ends at @end has a copy, so @forwarded has its outcome
 * @forwarded: the outcome of all writes that were forwarded, or have a copy; or NULL
 *
 * The members other than @forwarded concern only local appends.
 */
struct kbr_written {
	s64 end;
	s64 former_end;
	u32 failures;
	bool unsettled;
	bool kept;
	struct kbr_forwarded *forwarded;
};

/**
 * struct kbr_write - one write() in progress
 * @nowait: fail rather than wait before the append
 * @at_once: also do not wait for the disk when a partition must be added to the transaction
 * @settled: wait for the acks, but fail with -EAGAIN if the leader or replicas are missing
 * @detached: return before the acks arrive; a later call reports a loss
 * @final: the write comes from the file's last close, so it ignores signals and does not wait for room
 * @defer_sync: the caller asks for the sync, once it has appended to other partitions, too
 * @local_only: fail with -EAGAIN rather than forward the write
 * @probe: this is the first write of a pipe, and waits briefly for another leader's answer (D1a)
 * @appended: this broker has appended the records as their leader
 * @step: the most bytes of batches for one append, which continues the one before it; or 0
 * @held: after -EAGAIN, the partition whose writes are held back; see kbr_writer_wait_held()
 * @doubted: after -EAGAIN, the partition that may take no writes; see kbr_writer_wait_leader()
 * @confirmed: that partition's leader has answered
 * @began: local_clock() before the append
 * @part: the partition that was written to; NULL if nothing was written
 * @last: offset of the last record
 * @failures: kbr_produce.failures of the append
 * @forwarded: the outcome if the write was forwarded or has a copy, or NULL; see kbr_write_end()
 * @pending_seq: kbr_writer.pending_seq after this write, if @left_pending is set
 * @left_pending: the write ended with an unfinished line
 */
struct kbr_write {
	bool nowait;
	bool at_once;
	bool settled;
	bool detached;
	bool final;
	bool defer_sync;
	bool local_only;
	bool probe;
	bool appended;
	u32 step;
	struct kbr_partition *held;
	struct kbr_partition *doubted;
	bool confirmed;
	u64 began;
	struct kbr_partition *part;
	s64 last;
	u32 failures;
	struct kbr_forwarded *forwarded;
	unsigned int pending_seq;
	bool left_pending;
};

void kbr_open_init_writer(struct kbr_open *open);
void kbr_open_destroy_writer(struct kbr_open *open);
int kbr_writer_reserve(struct kbr_writer *writer, size_t size, size_t keep);
void *kbr_writer_reserve_page(struct kbr_writer *writer);
int kbr_writer_reserve_stage(struct kbr_writer *writer, size_t size, size_t keep);
void kbr_writer_trim(struct kbr_writer *writer);
bool kbr_writer_can_commit(struct kbr_open *open);
size_t kbr_writer_batch_max(const struct kbr_open *open);
struct kbr_partition *kbr_writer_pick(struct kbr_open *open);
int kbr_writer_wait_held(struct kbr_open *open, struct kbr_write *write);
int kbr_writer_append_member(struct kbr_open *open, struct kbr_partition *part,
			     struct kbr_produce *produce, struct kbr_write *write);
int kbr_writer_append_now(struct kbr_open *open, struct kbr_partition *part,
			  struct kbr_produce *produce, struct kbr_write *write);
int kbr_writer_append_one(struct kbr_open *open, void *buf, size_t size, struct kbr_write *write);
int kbr_writer_append_built(struct kbr_open *open, struct kbr_batch_builder *bld,
			    struct kbr_write *write);
int kbr_writer_check_line(struct kbr_open *open, size_t len, struct kbr_write *write);
int kbr_writer_wait_leader(struct kbr_open *open, struct kbr_write *write);
int kbr_writer_fail(struct kbr_writer *writer, int err);
int kbr_writer_check(struct kbr_open *open);
void kbr_writer_drop_pending(struct kbr_open *open, const struct kbr_write *write);
int kbr_writer_settle(struct kbr_open *open, struct kbr_write *write, bool dsync);
int kbr_writer_sync(struct kbr_open *open, bool durable);
s64 kbr_writer_end(struct kbr_open *open, unsigned int index);
/** kbr_open_fail_txn() - forbid the commit of the open's transaction, if any, after a failed write; any lock */
void kbr_open_fail_txn(struct kbr_open *open, int err);
/** kbr_writer_check_txn() - -ECANCELED if the writer's transaction accepts no writes, else 0; needs writer.lock */
int kbr_writer_check_txn(const struct kbr_writer *writer);
int kbr_writer_append_txn(struct kbr_open *open, struct kbr_partition *part,
			  struct kbr_produce *produce, struct kbr_write *write);

/* W1, W1a: the acks that apply to a write. A standalone broker has no failover. Any context. */
static inline int kbr_writer_acks(const struct kbr_open *open)
{
	const struct kbr_topic *topic = kbr_open_topic(open);
	int acks = READ_ONCE(open->writer.acks);

	return kbr_cluster_is_member(topic->broker) ? kbr_topic_acks(topic, acks) : acks;
}

/* Record an acknowledged write's latency. The partition leader records that of a forwarded write. Any context. */
static inline void kbr_write_count(const struct kbr_write *write)
{
	if (write->appended)
		kbr_latency_add(&write->part->topic->latency[KBR_API_PRODUCE],
				local_clock() - write->began);
}

/* Drop @write's reference to the result of a write forwarded to the leader, once the caller is done with @write. */
static inline void kbr_write_end(struct kbr_write *write)
{
	kbr_forwarded_put(write->forwarded);
	write->forwarded = NULL;
}

/**
 * kbr_writer_append() - append what @produce holds to @part, in the open's transaction if it has one
 *
 * The arguments, context and return values are those of kbr_writer_append_now().
 */
static inline int kbr_writer_append(struct kbr_open *open, struct kbr_partition *part,
				    struct kbr_produce *produce, struct kbr_write *write)
{
	if (unlikely(part->replicas))
		return kbr_writer_append_member(open, part, produce, write);
	if (unlikely(open->writer.txn_member.txn))
		return kbr_writer_append_txn(open, part, produce, write);
	return kbr_writer_append_now(open, part, produce, write);
}

#endif /* _KBR_CHARDEV_WRITER_H */
