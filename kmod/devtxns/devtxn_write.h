/* SPDX-License-Identifier: GPL-2.0-only */
/* Writes in a device transaction; see devtxn.h. */
#ifndef _KBR_DEVTXNS_DEVTXN_WRITE_H
#define _KBR_DEVTXNS_DEVTXN_WRITE_H

#include "broker/partition.h"
#include "devtxns/devtxn.h"
#include "txn/txn_wait.h"

/**
 * struct kbr_devtxn_part - a partition of a transaction
 * @node: in kbr_devtxn.parts
 * @txn: the transaction, which owns this struct
 * @part: the partition, with a reference on its topic
 * @lock: one write at a time; guards the rest
 * @added: the coordinator has added the partition to the transaction
 * @add: the request that adds the partition
 * @sequence: sequence number of the next record
 * @next: the value of @sequence if the current write succeeds
 * @end: one past the last record that was appended here, 0 none
 * @failures: the partition's count of failed syncs at that append, to detect a later truncation
 * @forward: transaction state for writes that are forwarded to another broker
 */
struct kbr_devtxn_part {
	struct hlist_node node;
	struct kbr_devtxn *txn;
	struct kbr_partition *part;
	struct mutex lock;
	bool added;
	struct kbr_txn_call add;
	s32 sequence;
	s32 next;
	s64 end;
	u32 failures;
	struct kbr_produce_txn forward;
};

/**
 * kbr_devtxn_add_parts() - store in one record that @parts belong to @txn
 *
 * This saves kbr_devtxn_write_begin() a wait for the disk in each of them. It has the same errors.
 */
int kbr_devtxn_add_parts(struct kbr_devtxn *txn, struct kbr_partition **parts, u32 count);
/**
 * kbr_devtxn_write_begin() - make the batches in @p part of @txn, and lock the partition for this write
 * @p: as for kbr_partition_produce(); its batches get the producer and their sequences
 * @nowait: do not wait for the coordinator or another write; the first call still starts adding the partition
 * @at: out: for kbr_devtxn_write_end()
 *
 * Context: process; sleeps, interruptible unless @p->final.
 * Return: 0; -ECANCELED the transaction has ended or cannot be committed; -EINTR; -EAGAIN; -EINVAL a batch
 * has a producer of its own; -EBADMSG; -ENOSPC and others: the coordinator cannot write.
 */
int kbr_devtxn_write_begin(struct kbr_devtxn *txn, struct kbr_partition *part,
			   struct kbr_produce *p, bool nowait, struct kbr_devtxn_part **at);
/**
 * kbr_devtxn_write_again() - ask the coordinator whether the partition is in the transaction; call it when
 * kbr_partition_produce() has refused the write as unverified
 *
 * Return: 0 if the caller should retry with @p; -ECANCELED; or another error of kbr_devtxn_write_begin().
 */
int kbr_devtxn_write_again(struct kbr_devtxn_part *at, struct kbr_produce *p);
/** kbr_devtxn_write_end() - record the result @err of a write, and unlock; @appended: it was local, not forwarded */
void kbr_devtxn_write_end(struct kbr_devtxn_part *at, const struct kbr_produce *p, int err,
			  bool appended);
/** kbr_devtxn_verify_here() - ask the local coordinator if @part is in the open transaction of @id; 0 or -EUNATCH */
int kbr_devtxn_verify_here(const struct kbr_partition *part, const char *id,
			   const struct kbr_batch *batch);

/* For the work that ends the transaction */

/** kbr_devtxn_add_verified() - add the internal @part to @txn, and verify that @txn is open */
int kbr_devtxn_add_verified(struct kbr_devtxn *txn, struct kbr_partition *part);
/** kbr_devtxn_settle() - wait until all writes of @txn are committed; returns 0 or the first error */
int kbr_devtxn_settle(struct kbr_devtxn *txn);
/** kbr_devtxn_free_parts() - free the per-partition state, once no writer is left */
void kbr_devtxn_free_parts(struct kbr_devtxn *txn);

#endif /* _KBR_DEVTXNS_DEVTXN_WRITE_H */
