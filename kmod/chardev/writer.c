// SPDX-License-Identifier: GPL-2.0-only
/*
 * The writer of an open device: its buffers, the append, fsync, and what a later call still has to report, such as the
 * failure of a write that did not wait for its acks.
 *
 * This file does not know the formats: lines.c, record.c and batch.c build the batches.
 */
#include <linux/log2.h>
#include <linux/mm.h>
#include <linux/slab.h>

#include "base/clock.h"
#include "broker/replica.h"
#include "broker/replica_proof.h"
#include "chardev/writer.h"
#include "devtxns/devtxn_write.h"
#include "remote/forward_keep.h"
#include "share/drain.h"

/* D6: a pipe's backlog delays other writers' syncs, and in a cluster planned changes of leader. */
#define KBR_PIPE_AHEAD_BYTES	(32u << 20)
#define KBR_PIPE_CLUSTER_BYTES	(8u << 20)
/* A pipe starts a sync after this many bytes, so that the disk works while it writes. */
#define KBR_PIPE_SYNC_BYTES	(2u << 20)
/* Each forwarded batch is a request, so it counts as at least this many bytes. */
#define KBR_PIPE_FORWARD_BYTES	(32u << 10)
/* D1a: the longest time for which a pipe's first write waits for another leader, jiffies */
#define KBR_PIPE_PROBE_WAIT	HZ

/** kbr_open_init_writer() - prepare the writing side of a new open */
void kbr_open_init_writer(struct kbr_open *open)
{
	struct kbr_writer *writer = &open->writer;

	mutex_init(&writer->lock);
	writer->acks = KBR_ACKS_ALL;
	writer->target = -1;
	writer->last.partition = -1;
	writer->last.base_offset = -1;
	writer->last.log_append_time = -1;
	writer->txn_member.pending = &writer->pending;
}

/** kbr_open_destroy_writer() - free the writing side of an open that has no users left */
void kbr_open_destroy_writer(struct kbr_open *open)
{
	struct kbr_writer *writer = &open->writer;
	unsigned int i;

	kbr_devtxn_leave(&writer->txn_member);
	for (i = 0; i < writer->written_count; i++)
		kbr_forwarded_put(writer->written[i].forwarded);
	kbr_forwarded_put(writer->last_forwarded);
	kvfree(writer->buf);
	kvfree(writer->stage);
	kvfree(writer->written);
	if (writer->page)
		__free_page(writer->page);
	mutex_destroy(&writer->lock);
}

static int kbr_writer_grow(u8 **buf, size_t *size, size_t want, size_t keep)
{
	u8 *new;

	if (*size >= want)
		return 0;
	/* Round up as the allocator would, so that small increases need no new allocation. */
	want = want <= PAGE_SIZE ? roundup_pow_of_two(max_t(size_t, want, 256)) :
				   PAGE_ALIGN(want);
	new = kvmalloc(want, GFP_KERNEL_ACCOUNT);
	if (!new)
		return -ENOMEM;
	if (keep)
		memcpy(new, *buf, keep);
	kvfree(*buf);
	*buf = new;
	*size = want;
	return 0;
}

/** kbr_writer_reserve() - grow writer.buf to @size bytes, preserving the first @keep; 0 or -ENOMEM. Lock held */
int kbr_writer_reserve(struct kbr_writer *writer, size_t size, size_t keep)
{
	return kbr_writer_grow(&writer->buf, &writer->size, size, keep);
}

/** kbr_writer_reserve_stage() - grow writer.stage, like kbr_writer_reserve() */
int kbr_writer_reserve_stage(struct kbr_writer *writer, size_t size, size_t keep)
{
	/* A long line arrives in pieces. Growing by half keeps the copying linear in its length. */
	if (size > writer->stage_size)
		size = max(size, keep + keep / 2);
	return kbr_writer_grow(&writer->stage, &writer->stage_size, size, keep);
}

/** kbr_writer_reserve_page() - allocate writer.page, a faster copy target; its address or NULL. Writer lock held */
void *kbr_writer_reserve_page(struct kbr_writer *writer)
{
	if (unlikely(!writer->page)) {
		writer->page = alloc_page(GFP_KERNEL_ACCOUNT);
		if (!writer->page)
			return NULL;
	}
	return page_address(writer->page);
}

/** kbr_writer_trim() - free the buffers if a huge write has enlarged them; writer lock held */
void kbr_writer_trim(struct kbr_writer *writer)
{
	if (writer->size > KBR_OPEN_KEEP_BYTES) {
		kvfree(writer->buf);
		writer->buf = NULL;
		writer->size = 0;
	}
	if (writer->stage_size > KBR_OPEN_KEEP_BYTES && !writer->pending) {
		kvfree(writer->stage);
		writer->stage = NULL;
		writer->stage_size = 0;
	}
}

/** kbr_writer_batch_max() - the size limit for one batch; any context */
size_t kbr_writer_batch_max(const struct kbr_open *open)
{
	const struct kbr_log_config *config = &kbr_open_topic(open)->config.log;

	return min3(READ_ONCE(config->batch_bytes_max), READ_ONCE(config->segment_bytes),
		    KBR_BATCH_BYTES_MAX);
}

/** kbr_writer_pick() - partition that the next batch goes to, or NULL; writer lock held */
struct kbr_partition *kbr_writer_pick(struct kbr_open *open)
{
	struct kbr_writer *writer = &open->writer;

	if (open->part)
		return open->part;
	if (writer->target >= 0)
		return kbr_topic_partition(kbr_open_topic(open), writer->target);
	return kbr_topic_pick(kbr_open_topic(open));
}

/* Get the kbr_written entry for @part. It is allocated before the append, because that cannot be undone. */
static struct kbr_written *kbr_writer_note(struct kbr_open *open, struct kbr_partition *part)
{
	struct kbr_writer *writer = &open->writer;
	unsigned int index = open->part ? 0 : part->index;
	struct kbr_written *written;
	unsigned int count;

	if (likely(index < writer->written_count))
		return &writer->written[index];
	count = open->part ? 1 : max(index + 1, kbr_topic_partitions(kbr_open_topic(open)));
	written = kvcalloc(count, sizeof(*written), GFP_KERNEL_ACCOUNT);
	if (!written)
		return NULL;
	if (writer->written_count)
		memcpy(written, writer->written, writer->written_count * sizeof(*written));
	kvfree(writer->written);
	writer->written = written;
	WRITE_ONCE(writer->written_count, count);
	return &written[index];
}

/* Is a forwarded write still under way, or is its failure still to be reported? */
static bool kbr_written_is_forwarding(const struct kbr_written *written)
{
	return written->forwarded && kbr_forwarded_fate(written->forwarded) <= 0;
}

/* Return @written->forwarded, and create it if necessary; NULL on -ENOMEM. */
static struct kbr_forwarded *kbr_written_account(struct kbr_written *written,
						 const struct kbr_writer *writer)
{
	if (!written->forwarded) {
		written->forwarded = kbr_forwarded_create(NULL, false);
		if (written->forwarded)
			written->forwarded->chained = writer->pipe;
	}
	return written->forwarded;
}

static void kbr_writer_set_last(struct kbr_writer *writer, struct kbr_forwarded *forwarded)
{
	if (forwarded)
		kbr_forwarded_get(forwarded);
	kbr_forwarded_put(writer->last_forwarded);
	writer->last_forwarded = forwarded;
}

/* Forward the write to the leader of @part. Arguments and return values are those of kbr_writer_append(). */
static int kbr_writer_forward(struct kbr_open *open, struct kbr_partition *part,
			      struct kbr_produce *produce, struct kbr_write *write,
			      struct kbr_written *written)
{
	bool detached = write->detached || produce->acks == KBR_ACKS_NONE;
	struct kbr_writer *writer = &open->writer;
	int err;

	if (write->local_only)
		return -EAGAIN;
	/* D4: the next leader may lack the records that were appended here. */
	if (produce->chained && kbr_partition_acked(part, written->end - 1, written->failures) <= 0)
		return -EREMOTE;
	if (!kbr_written_account(written, writer))
		return -ENOMEM;
	err = kbr_forward_submit(part, produce, detached, written->forwarded, &write->forwarded);
	if (err)
		return err == -EINTR ? -ERESTARTSYS : err;
	write->part = part;
	WRITE_ONCE(writer->ahead,
		   writer->ahead + max_t(size_t, produce->len, KBR_PIPE_FORWARD_BYTES));
	writer->unsettled |= detached;
	write->detached = detached;
	write->probe = writer->pipe && !write->nowait && writer->last.partition < 0;
	kbr_writer_set_last(writer, write->forwarded);
	writer->last = (struct kbroker_result) {
		.partition = part->index,
		.records = write->forwarded->records,
		.base_offset = -1,
		.log_append_time = -1,
	};
	return 0;
}

/*
 * Are there a leader and enough replicas for the next write?
 *
 * For "all" one partition is enough, since writes rotate among them. Any context but interrupts.
 */
bool kbr_writer_can_commit(struct kbr_open *open)
{
	const struct kbr_writer *writer = &open->writer;
	struct kbr_partition *part;
	unsigned int i;

	if (READ_ONCE(kbr_open_topic(open)->broker->writes_held) ||
	    kbr_drain_holds_any(kbr_open_topic(open)))
		return false;
	if (kbr_writer_acks(open) != KBR_ACKS_ALL)
		return true;
	if (open->part)
		return kbr_replica_can_commit(open->part);
	i = max(READ_ONCE(writer->target), 0);
	for (; (part = kbr_topic_partition(kbr_open_topic(open), i)); i++) {
		if (kbr_replica_can_commit(part))
			return true;
		if (READ_ONCE(writer->target) >= 0)
			break;
	}
	return false;
}

/* After an append has failed with -EIO, does a new leadership follow? @cuts was read before it. */
static bool kbr_writer_expects_leader(const struct kbr_partition *part, u32 cuts)
{
	if (cuts != READ_ONCE(part->sync_failures))
		return true;
	return kbr_forward_can_fail_over(part) &&
	       (kbr_partition_state(part) != KBR_PARTITION_LEADER ||
		READ_ONCE(part->replicas->no_room_for));
}

/*
 * In a cluster, append @produce if this broker leads, and keep a copy for the next leader (C8).
 * Returns -EREMOTE if the write must be forwarded, and otherwise as kbr_partition_produce().
 */
static int kbr_writer_lead(struct kbr_writer *writer, struct kbr_partition *part,
			   struct kbr_produce *produce, struct kbr_write *write,
			   struct kbr_written *written)
{
	/* Pairs with the release in kbr_partition_cutting(); before kbr_forward_due(). */
	u32 cuts = smp_load_acquire(&part->sync_failures);
	bool chained = produce->chained, keep;
	int err;

	if (write->settled && !kbr_replica_can_commit(part))
		return -EAGAIN;
	if (writer->pipe)
		kbr_forwarded_check_loss(part, written->forwarded);
	if (!chained && kbr_forward_due(part))
		return -EREMOTE;
	/* D4: a pipe's write takes the same way as its uncommitted predecessors. */
	if (writer->pipe && kbr_written_is_forwarding(written) &&
	    !READ_ONCE(written->forwarded->end))
		return -EREMOTE;
	/* A copy would leave a gap behind uncommitted records that have none. */
	keep = write->forwarded || (!write->appended && !written->unsettled &&
				    kbr_forward_may_keep(part, produce));
	if (!keep)
		return kbr_replica_confirm_gap(part, produce, kbr_partition_produce(part, produce));
	if (!kbr_written_account(written, writer))
		return -ENOMEM;
	/* If the log is cut while the append waits, the copies of earlier writes must go first. */
	if (!chained)
		produce->failures = cuts;
	produce->chained = true;
	kbr_forward_clear_epochs(produce);
	err = kbr_replica_confirm_gap(part, produce, kbr_partition_produce(part, produce));
	produce->chained = chained;
	if (!err)
		write->forwarded = kbr_forward_keep(part, produce, write->detached,
						    written->forwarded, write->forwarded);
	if (err != -EIO || !kbr_writer_expects_leader(part, cuts))
		return err;
	/* The batches are validated, and the failed append may have stamped them. */
	produce->trusted = true;
	return -EREMOTE;
}

/**
 * kbr_writer_append_now() - append what @produce holds to @part
 * @open: the open
 * @part: the target partition
 * @produce: buf, len and, for our own batches, trusted and verdict are set
 * @write: the write's options; on success, receives where the records went
 *
 * Context: writer lock held. Waits for no acks.
 * Return: 0; -ERESTARTSYS a signal came first; else kbr_partition_produce()'s errors; nothing was appended then.
 */
int kbr_writer_append_now(struct kbr_open *open, struct kbr_partition *part,
			  struct kbr_produce *produce, struct kbr_write *write)
{
	struct kbr_writer *writer = &open->writer;
	struct kbr_written *written;
	int err = READ_ONCE(writer->broken);

	/* Callers take -ENODEV as a reason to wait for the broker, and to try again. */
	if (unlikely(err))
		return err == -ENODEV ? -EIO : err;
	written = kbr_writer_note(open, part);
	if (!written)
		return -ENOMEM;
	produce->acks = kbr_writer_acks(open);
	produce->nowait = write->nowait;
	produce->final = write->final;
	produce->lazy = writer->pipe && write->detached &&
			writer->ahead % KBR_PIPE_SYNC_BYTES + produce->len < KBR_PIPE_SYNC_BYTES;
	produce->chained = writer->pipe && written->unsettled;
	produce->failures = written->failures;
	if (unlikely(write->step) && write->part) {
		produce->chained = true;
		produce->failures = write->failures;
		produce->base_offset = write->last + 1;
	}
	write->began = local_clock();
	err = unlikely(part->replicas) ? kbr_writer_lead(writer, part, produce, write, written) :
					 kbr_partition_produce(part, produce);
	if (unlikely(err == -EREMOTE))
		return kbr_writer_forward(open, part, produce, write, written);
	if (err)
		return err == -EINTR ? -ERESTARTSYS : err;
	write->part = part;
	write->last = produce->last_offset;
	write->failures = produce->failures;
	written->end = produce->last_offset + 1;
	if (!written->unsettled)
		written->failures = produce->failures;
	written->kept = write->forwarded;
	if (write->detached || produce->acks != KBR_ACKS_ALL) {
		size_t least = written->kept ? KBR_COPY_BYTES_MIN : 0;

		WRITE_ONCE(writer->ahead, writer->ahead + max(produce->len, least));
		written->unsettled = !written->kept;
		writer->unsettled = true;
	}
	/* The outcome has the offset of a write's first step, and @writer->last is the latest. */
	if (unlikely(part->replicas || writer->last_forwarded))
		kbr_writer_set_last(writer, write->appended ? NULL : write->forwarded);
	write->appended = true;
	writer->last = (struct kbroker_result) {
		.partition = part->index,
		.records = produce->records,
		.base_offset = produce->base_offset,
		.log_append_time = produce->log_append_time,
	};
	return 0;
}

/* W9c, J21a: does a planned stop, or a planned change of the leader, hold writes back? */
static bool kbr_writer_held(const struct kbr_partition *part)
{
	return READ_ONCE(part->topic->broker->writes_held) || kbr_drain_holds(part->replicas);
}

/** kbr_writer_wait_held() - wait for the end of that; after 0 or -ENODEV (P12), repeat @write */
int kbr_writer_wait_held(struct kbr_open *open, struct kbr_write *write)
{
	const struct kbr_partition *part = write->held;
	struct kbr_topic *topic = kbr_open_topic(open);
	wait_queue_head_t *wait = &topic->broker->unsynced_wait;

	write->held = NULL;
	if (write->at_once || (write->nowait && !write->settled))
		return -EAGAIN;
	if (write->final ?
	    wait_event_killable(*wait, kbr_topic_gone(topic) || !kbr_writer_held(part)) :
	    wait_event_interruptible(*wait, kbr_topic_gone(topic) || !kbr_writer_held(part)))
		return -ERESTARTSYS;
	return kbr_topic_gone(topic) ? -ENODEV : 0;
}

/** kbr_writer_append_member() - kbr_writer_append() in a cluster; see ops/write_drain.c */
int kbr_writer_append_member(struct kbr_open *open, struct kbr_partition *part,
			     struct kbr_produce *produce, struct kbr_write *write)
{
	struct kbr_replicas *reps = part->replicas;
	int err;

	for (;;) {
		atomic_inc(&reps->appending);
		smp_mb__after_atomic();	/* pairs with kbr_writes_drain(), kbr_shares_withhold() */
		/* The line that release() stores cannot wait. */
		if (!kbr_writer_held(part) || (write->final && write->detached))
			break;
		atomic_dec(&reps->appending);
		write->held = part;
		/* Only the last close() may wait with the writer's lock. */
		err = write->final ? kbr_writer_wait_held(open, write) : -EAGAIN;
		if (err)
			return err;
	}
	err = open->writer.txn_member.txn ? kbr_writer_append_txn(open, part, produce, write) :
					    kbr_writer_append_now(open, part, produce, write);
	spin_lock(&reps->lock);
	WRITE_ONCE(reps->device_end, kbr_log_end(&part->log));
	spin_unlock(&reps->lock);
	atomic_dec_return_release(&reps->appending);
	return err;
}

/**
 * kbr_writer_append_one() - append a single-record batch from lines.c to the open's next partition
 * @open: the open
 * @buf: space for the batch header, followed by the record, which gets the current time
 * @size: bytes of both
 * @write: the write's options; receives where the record went
 *
 * Context and return: as kbr_writer_append().
 */
int kbr_writer_append_one(struct kbr_open *open, void *buf, size_t size, struct kbr_write *write)
{
	struct kbr_partition *part = kbr_writer_pick(open);
	const s64 now = kbr_clock_now_ms();
	struct kbr_produce produce = {
		.buf = buf,
		.len = size,
		.trusted = true,
		.now_ms = now,
		.verdict = {
			.batch = {
				.size = size,
				.leader_epoch = -1,
				.base_timestamp = now,
				.max_timestamp = now,
				.producer_id = -1,
				.producer_epoch = -1,
				.base_sequence = -1,
				.records_count = 1,
			},
			.record = -1,
			.max_timestamp = now,
		},
	};

	if (!part)
		return -ENODEV;
	kbr_batch_encode_header(&produce.verdict.batch, buf);
	kbr_batch_seal(buf, size);
	return kbr_writer_append(open, part, &produce, write);
}

/**
 * kbr_writer_append_built() - finish the batch in @bld and append it to the open's next partition
 * @open: the open
 * @write: the write's options; receives where the records went
 * @bld: records from lines.c, with null keys and the current time
 *
 * Context and return: as kbr_writer_append().
 */
int kbr_writer_append_built(struct kbr_open *open, struct kbr_batch_builder *bld,
			    struct kbr_write *write)
{
	struct kbr_partition *part = kbr_writer_pick(open);
	struct kbr_produce produce = {
		.buf = bld->buf,
		.trusted = true,
		.now_ms = bld->max_timestamp,
		.verdict.record = -1,
		.verdict.max_timestamp = bld->max_timestamp,
	};

	if (!part)
		return -ENODEV;
	produce.len = kbr_batch_builder_close(bld, &produce.verdict.batch);
	return kbr_writer_append(open, part, &produce, write);
}

/**
 * kbr_writer_check_line() - could the unfinished line that begins in the stage be stored?
 * @open: the open
 * @len: its bytes so far
 * @write: the write's options
 *
 * The check comes early because many programs, including shells, ignore errors of close(). For "all" any partition will
 * do, since they share a disk. Another broker's disk is not checked.
 *
 * Context: writer lock held. Return: 0; -ENOSPC, or another error of the log; -EAGAIN, which
 * sets @write->doubted unless the write must not wait.
 */
int kbr_writer_check_line(struct kbr_open *open, size_t len, struct kbr_write *write)
{
	struct kbr_partition *part = open->part ?:
				     kbr_topic_partition(kbr_open_topic(open),
							 max(open->writer.target, 0));
	int err = kbr_partition_check_room(part, open->writer.stage, len);
	struct kbr_partition *next;

	if (err || likely(!part->replicas) || write->confirmed || write->at_once ||
	    kbr_writer_acks(open) != KBR_ACKS_ALL)
		return err;
	while (!open->part && open->writer.target < 0 && !kbr_replica_can_commit(part) &&
	       (next = kbr_topic_partition(part->topic, part->index + 1)))
		part = next;
	if (kbr_replica_can_commit(part) && !kbr_replica_may_be_cut_off(part))
		return 0;
	if (!write->nowait || kbr_replica_can_commit(part))
		write->doubted = part;
	return -EAGAIN;
}

/*
 * C3a: wait until the leader of @write->doubted answers or, if that is this broker, its followers.
 * Context: no lock held. Return: 0 repeat @write; -ENOLINK; -ETIMEDOUT; -ERESTARTSYS; -ENODEV.
 */
int kbr_writer_wait_leader(struct kbr_open *open, struct kbr_write *write)
{
	struct kbr_partition *part = write->doubted;
	s64 ms = min_t(s64, READ_ONCE(part->topic->config.delivery_timeout_ms), INT_MAX);
	struct kbr_remote_bounds bounds;
	int err = kbr_remote_get_bounds(part, &bounds);

	write->doubted = NULL;
	write->confirmed = !err;
	if (err == -ESTALE) {
		u64 proof = kbr_replica_challenge(part);
		long left = wait_event_interruptible_timeout(part->wait,
							     kbr_replica_proven(part, proof),
							     msecs_to_jiffies(ms));

		err = left < 0 ? -EINTR : left ? 0 : -ETIMEDOUT;
		write->confirmed = kbr_replica_proven(part, proof) > 0;
	}
	if (write->confirmed && !kbr_replica_can_commit(part))
		err = -ENOLINK;
	if (err && err != -EINTR)
		kbr_open_fail_txn(open, err);
	return err == -EINTR ? -ERESTARTSYS : err;
}

/**
 * kbr_writer_drop_pending() - forget the unfinished line at the end of a write that failed after its append (W9)
 * @open: the open
 * @write: the write; its caller believes that nothing was taken
 *
 * Context: may sleep; no lock held. If the caller is killed while it waits for the lock, flush() drops the line.
 */
void kbr_writer_drop_pending(struct kbr_open *open, const struct kbr_write *write)
{
	struct kbr_writer *writer = &open->writer;

	kbr_open_fail_txn(open, -EIO);
	if (!write->left_pending || mutex_lock_killable(&writer->lock))
		return;
	if (writer->pending_seq == write->pending_seq) {
		WRITE_ONCE(writer->pending, 0);
		writer->pending_seq++;
	}
	mutex_unlock(&writer->lock);
}

/** kbr_writer_fail() - D3: keep @err, which may be 0, if it ends a pipe; returns @err. Any lock */
int kbr_writer_fail(struct kbr_writer *writer, int err)
{
	if (err && writer->pipe && err != -EAGAIN && err != -EINTR && err != -ERESTARTSYS)
		cmpxchg(&writer->broken, 0, err);
	return err;
}

/* Return an error if records of a write that did not wait were lost. The loss is reported only once. */
static int kbr_written_check(struct kbr_written *written, struct kbr_partition *part)
{
	/* Look at the high watermark first: after a loss, other records can raise it. */
	bool committed = kbr_partition_hw(part) >= written->end;
	int err = 0;

	if (unlikely(written->forwarded))
		err = kbr_forwarded_take_error(part->topic->broker, written->forwarded);
	if (!written->unsettled)
		return err;
	if (kbr_partition_lost(part, written->end - 1, written->failures)) {
		written->end = 0;
		err = -EIO;
	} else if (!committed) {
		return err;
	}
	written->unsettled = false;
	return err;
}

/* Is the outcome of a write that did not wait for its acks still unknown, or not yet reported? */
static bool kbr_written_is_open(const struct kbr_written *written)
{
	return written->unsettled || kbr_written_is_forwarding(written);
}

/** kbr_writer_check() - report once the loss of writes that did not wait: -EIO or a forwarding error; lock held */
int kbr_writer_check(struct kbr_open *open)
{
	struct kbr_writer *writer = &open->writer;
	bool unsettled = false;
	unsigned int i;
	int err = 0;

	if (likely(!writer->unsettled))
		return 0;
	if (writer->lost)
		err = -EIO;
	writer->lost = false;
	for (i = 0; i < writer->written_count; i++) {
		if (!kbr_written_is_open(&writer->written[i]))
			continue;
		err = kbr_written_check(&writer->written[i], kbr_open_partition(open, i)) ?: err;
		unsettled |= kbr_written_is_open(&writer->written[i]);
	}
	writer->unsettled = unsettled;
	if (!unsettled)
		WRITE_ONCE(writer->ahead, 0);
	return kbr_writer_fail(writer, err);
}

/* C6: once another broker leads, a commit has the durability that the topic is configured for. */
static int kbr_writer_sync_kept(struct kbr_partition *part, struct kbr_forwarded *forwarded)
{
	int err = kbr_forwarded_sync(part, forwarded);

	return err == -EREMOTE ? 0 : err;
}

/* D1a: many programs write once and ignore close(), so give the leader a moment to refuse. */
static int kbr_writer_probe(const struct kbr_write *write)
{
	wait_event_interruptible_timeout(write->part->wait, kbr_forwarded_fate(write->forwarded),
					 KBR_PIPE_PROBE_WAIT);
	return min(kbr_forwarded_fate(write->forwarded), 0);
}

/**
 * kbr_writer_settle() - wait for the acks, and the sync, that a write requires
 * @open: the open
 * @write: the write's options, and where its records went
 * @dsync: also wait until the records are on stable storage
 *
 * Context: no lock held; only a fatal signal ends the wait.
 * Return: 0; -ETIMEDOUT, -EIO, -ENODEV, -EINTR (fatal); as kbr_forwarded_fate().
 */
int kbr_writer_settle(struct kbr_open *open, struct kbr_write *write, bool dsync)
{
	const struct kbr_topic_config *config = &kbr_open_topic(open)->config;
	bool all = kbr_writer_acks(open) == KBR_ACKS_ALL;
	int err = 0;

	if (!write->part)
		return 0;
	if (write->detached) {
		size_t most = write->part->replicas ? KBR_PIPE_CLUSTER_BYTES : KBR_PIPE_AHEAD_BYTES;

		kbr_write_count(write);
		if (open->writer.pipe && !write->at_once &&
		    (dsync || READ_ONCE(open->writer.ahead) >= most ||
		     (write->part->replicas && kbr_replica_may_be_cut_off(write->part))))
			return kbr_writer_sync(open, dsync);	/* D6 */
		return unlikely(write->probe) ? kbr_writer_probe(write) : 0;
	}
	if (unlikely(write->forwarded)) {
		err = kbr_forwarded_wait(write->part, write->forwarded);
		if (!err && dsync)
			err = kbr_writer_sync_kept(write->part, write->forwarded);
		if (!err)
			kbr_write_count(write);
		return err;
	}
	/* Fast path: with flush.policy=async the records are usually committed already. */
	if (all && kbr_partition_hw(write->part) > write->last &&
	    !kbr_partition_lost(write->part, write->last, write->failures))
		all = false;
	if (all)
		err = kbr_partition_wait_acks(write->part, write->last, write->failures,
					      READ_ONCE(config->delivery_timeout_ms));
	if (!err && dsync)
		err = kbr_partition_sync(write->part, write->last + 1, write->failures);
	if (likely(!err))
		kbr_write_count(write);
	return err;
}

/* Do kbr_writer_sync() for one partition. The lock is not held while waiting. */
static int kbr_writer_sync_one(struct kbr_open *open, unsigned int index, bool durable)
{
	static const struct kbr_produce waited = { .acks = KBR_ACKS_ALL };
	struct kbr_partition *part = kbr_open_partition(open, index);
	struct kbr_writer *writer = &open->writer;
	struct kbr_forwarded *forwarded;
	struct kbr_written *written;
	u32 failures;
	s64 end;
	int err;

	if (mutex_lock_killable(&writer->lock))
		return -EINTR;
	written = &writer->written[index];
	err = kbr_writer_fail(writer, kbr_written_check(written, part));
	/* W3: after a write has timed out, only the log can tell whether it is committed. */
	if (written->kept && READ_ONCE(written->forwarded->unsure))
		written->kept = false;
	end = (durable && !written->kept) || written->unsettled ? written->end : 0;
	failures = written->failures;
	forwarded = written->forwarded;
	mutex_unlock(&writer->lock);
	/* @forwarded is safe to use without the lock, because it lives as long as the open. */
	if (forwarded) {
		/* A pipe's appends have asked only for a lazy sync. */
		if (READ_ONCE(forwarded->end) && !kbr_forwarded_fate(forwarded))
			kbr_partition_request_sync(part, &waited);
		if (kbr_forwarded_wait(part, forwarded) == -EINTR)
			return -EINTR;
		err = err ?: kbr_forwarded_take_error(part->topic->broker, forwarded);
		if (!err && durable)
			err = kbr_writer_sync_kept(part, forwarded);
		kbr_forwarded_check_loss(part, forwarded);
		err = err ?: kbr_forwarded_take_error(part->topic->broker, forwarded);
	}
	if (err || !end)
		return err;
	if (durable || !READ_ONCE(part->topic->config.flush_async))
		err = kbr_partition_sync(part, end, failures);
	/* In a cluster, synced records are committed only once the other replicas have them too. */
	if (!err && unlikely(part->replicas))
		err = kbr_partition_wait_acks(part, end - 1, failures,
					      READ_ONCE(part->topic->config.delivery_timeout_ms));
	if (err == -EREMOTE && kbr_partition_lost(part, end - 1, failures))
		err = -EIO;
	if (err == -EIO && !mutex_lock_killable(&writer->lock)) {
		kbr_writer_fail(writer, err);
		/* Report the loss only once: forget the lost records. */
		written = &writer->written[index];
		if (written->end == end) {
			written->end = 0;
			written->unsettled = false;
		}
		mutex_unlock(&writer->lock);
	}
	return err;
}

/*
 * Wait until everything written through the open is committed and, if @durable, synced.
 *
 * Context: no lock held. Return: 0, or the first error of any partition. The loss of records is reported only once, so
 * after a signal the remaining partitions are left unchecked.
 */
int kbr_writer_sync(struct kbr_open *open, bool durable)
{
	struct kbr_writer *writer = &open->writer;
	unsigned int i, count = READ_ONCE(writer->written_count);
	int err = 0, ret = 0;

	/* A pipe that has timed out does not wait again, for each partition and at each close(). */
	for (i = 0; i < count && ret != -EINTR && READ_ONCE(writer->broken) != -ETIMEDOUT; i++) {
		ret = kbr_writer_fail(writer, kbr_writer_sync_one(open, i, durable));
		err = err ?: ret;
		if (ret == -ETIMEDOUT && writer->pipe)
			break;
	}
	err = err ?: mutex_lock_killable(&writer->lock);
	if (err)
		return err;
	err = kbr_writer_check(open);
	WRITE_ONCE(writer->ahead, 0);
	mutex_unlock(&writer->lock);
	return READ_ONCE(writer->broken) ?: err;
}

/** kbr_writer_end() - one past the last record written to @index, or -1; writer lock held */
s64 kbr_writer_end(struct kbr_open *open, unsigned int index)
{
	const struct kbr_writer *writer = &open->writer;

	if (index >= writer->written_count)
		return -1;
	if (writer->written[index].kept && READ_ONCE(writer->written[index].forwarded->resent))
		return -1;
	return writer->written[index].end ?: writer->written[index].former_end ?: -1;
}

/* ---- in a transaction ---- */

/* How often an append may ask whether its partition belongs to the transaction */
#define KBR_TXN_ASKS_MAX	8

void kbr_open_fail_txn(struct kbr_open *open, int err)
{
	struct kbr_devtxn *txn;

	if (err == -EAGAIN || err == -ERESTARTSYS)
		return;
	rcu_read_lock();
	txn = READ_ONCE(open->writer.txn_member.txn);
	if (txn)
		kbr_devtxn_fail(txn, err);
	rcu_read_unlock();
}

int kbr_writer_check_txn(const struct kbr_writer *writer)
{
	struct kbr_devtxn *txn = writer->txn_member.txn;

	return txn && (READ_ONCE(txn->step) != KBR_DEVTXN_OPEN || kbr_devtxn_look(txn)) ? -ECANCELED : 0;
}

int kbr_writer_append_txn(struct kbr_open *open, struct kbr_partition *part,
			  struct kbr_produce *produce, struct kbr_write *write)
{
	struct kbr_devtxn_part *at;
	unsigned int asked = 0;
	int err;

	produce->final = write->final;
	err = kbr_devtxn_write_begin(open->writer.txn_member.txn, part, produce, write->at_once, &at);
	if (err)
		return err == -EINTR ? -ERESTARTSYS : err;
	do {
		err = kbr_writer_append_now(open, part, produce, write);
		if (err != -ENOTCONN || asked++ == KBR_TXN_ASKS_MAX)
			break;
		err = kbr_devtxn_write_again(at, produce);
	} while (!err);
	kbr_devtxn_write_end(at, produce, err, !write->forwarded);
	switch (err) {
	case -EINTR:
		return -ERESTARTSYS;
	case -EKEYEXPIRED:
	case -EILSEQ:
	case -EUNATCH:
	case -ENOTCONN:
		return -ECANCELED;	/* the transaction timed out, or an administrator aborted it */
	default:
		return err;
	}
}
