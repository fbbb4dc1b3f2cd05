/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Device writes that survive a change of leader (C8 of the ABI).
 *
 * Suppose that a program writes to a device on node 1, which appends the batch at offset 100 in
 * leader epoch 5. Node 2 is elected before the batch is committed, and may or may not have fetched
 * it. If the write simply failed, the program could only choose between losing the records and
 * writing them twice.
 *
 * So the leader keeps a copy of each batch that a device has appended, until it is committed. The
 * writer waits for a &struct kbr_forwarded, as if it had forwarded the write. If the leadership
 * ends first, the copies are forwarded to the new leader. That needs no local disk.
 *
 * These invariants hold:
 *
 * - No log has both the original and the copy. Each copy names its origin, here offset 100 and
 *   epoch 5. A leader whose log has the batch there waits for its commit, and answers
 *   DUPLICATE_SEQUENCE_NUMBER. Any other leader appends it like a new batch.
 * - The batches of an open file complete in their order, since the copies are forwarded ahead of
 *   all later writes.
 * - The memory for copies is bounded. Once they take KBR_COPIES_BYTES_MAX, a write gets no copy,
 *   and its writer waits at the partition.
 */
#ifndef _KBR_REMOTE_FORWARD_KEEP_H
#define _KBR_REMOTE_FORWARD_KEEP_H

#include "remote/forward.h"

/** kbr_forward_may_keep() - should the write @p to @part outlast this broker's leadership? */
bool kbr_forward_may_keep(const struct kbr_partition *part, const struct kbr_produce *p);
/** kbr_forward_clear_epochs() - prepare @p, so that only appended batches have a leader epoch */
void kbr_forward_clear_epochs(struct kbr_produce *p);
/**
 * kbr_forward_keep() - keep copies of the batches that kbr_partition_produce() has appended for @p
 * @detached: the writer will not wait for the result
 * @account: the combined outcome of all writes of the open file
 * @forwarded: the outcome of the write's earlier appends, whose reference is consumed; or NULL
 *
 * Return: the outcome of the write, with a reference. NULL if there is no memory for the copies, or
 * the topic is gone; the caller must then wait at the partition.
 */
struct kbr_forwarded *kbr_forward_keep(struct kbr_partition *part, const struct kbr_produce *p,
				       bool detached, struct kbr_forwarded *account,
				       struct kbr_forwarded *forwarded);
/**
 * kbr_forwarded_sync() - after kbr_forwarded_wait(), sync the batches that were committed here
 *
 * Return: as kbr_partition_sync(); a loss is reported once. -EREMOTE means that the leadership has
 * ended between the commit and the sync, which needs flush.policy=async.
 */
int kbr_forwarded_sync(struct kbr_partition *part, struct kbr_forwarded *forwarded);

/* ---- for forward.c ---- */

void kbr_forward_init_kept(struct kbr_forward_stream *stream);
/** kbr_forward_unkeep_locked() - remove @batch from kbr_forward_stream.kept */
void kbr_forward_unkeep_locked(struct kbr_forward_batch *batch);
/** kbr_forward_resend_locked() - queue all kept batches for the leader */
void kbr_forward_resend_locked(struct kbr_forward_stream *stream);
/** kbr_forward_settle_locked() - complete the committed batches; resend the rest if necessary */
void kbr_forward_settle_locked(struct kbr_forward_stream *stream, struct list_head *dead);

#endif /* _KBR_REMOTE_FORWARD_KEEP_H */
