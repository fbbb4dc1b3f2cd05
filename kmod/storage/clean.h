/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * The parts of compaction: the segment that is written, and the transactions in a log.
 * clean.c has the pass that uses them. Private to kmod/storage.
 */
#ifndef _KBR_STORAGE_CLEAN_H
#define _KBR_STORAGE_CLEAN_H

#include <linux/types.h>
#include <linux/xarray.h>

#include "codec/batch.h"
#include "storage/clean_pace.h"
#include "storage/index.h"
#include "storage/log_internal.h"
#include "storage/txn_abort.h"

/* ---- clean_txn.c: which transactions were aborted ---- */

/**
 * struct kbr_clean_txns - the transactions of a log, while it is compacted
 * @aborted: aborted ones, sorted
 * @open: producers of whose transaction data was met but no marker yet, other than aborted ones
 */
struct kbr_clean_txns {
	struct kbr_aborted_list aborted;
	struct xarray open;
};

void kbr_clean_txns_init(struct kbr_clean_txns *txns);
void kbr_clean_txns_release(struct kbr_clean_txns *txns);
/** kbr_clean_txns_load() - find out which were aborted; 0, -ENOMEM, -E2BIG, ... */
int kbr_clean_txns_load(struct kbr_clean_txns *txns, struct kbr_log *log);
/**
 * kbr_clean_txns_judge() - is @batch of no use, so that compaction may remove it?
 * @buf: the whole batch
 * @kept: out: the transaction of an ABORT marker that is of use, else NULL
 *
 * Called for each batch of the log in the order of their offsets. Data is of no use if its
 * transaction was aborted, a marker if no data of its transaction was left.
 * Return: 1 it is of no use; 0 it is; -ENOMEM; -EBADMSG.
 */
int kbr_clean_txns_judge(struct kbr_clean_txns *txns, const struct kbr_batch *batch, const void *buf,
			 struct kbr_txn_aborted **kept);

/* ---- clean_file.c: the segment that takes the place of others ---- */

/**
 * struct kbr_cleaned - a segment that is being written, with ".cleaned" behind its files' names
 * @log: its log
 * @pace: of the pass, may be NULL
 * @seg: it; the size counts what is in @buf
 * @file: .log
 * @index: .index
 * @time: .timeindex
 * @txn: .txnindex, NULL while it has no entry
 * @aborted: its entries
 * @buf: what is not in @file yet
 * @len: bytes of it
 * @unsynced: bytes written since the last sync
 * @tail: index entries that are not in their files yet
 */
struct kbr_cleaned {
	struct kbr_log *log;
	struct kbr_clean_pace *pace;
	struct kbr_segment *seg;
	struct kbr_file *file;
	struct kbr_file *index;
	struct kbr_file *time;
	struct kbr_file *txn;
	struct kbr_aborted_list aborted;
	u8 *buf;
	size_t len;
	u32 unsynced;
	struct kbr_index_tail tail;
};

/** kbr_cleaned_create() - an empty one; ERR_PTR() if it can't be made */
struct kbr_cleaned *kbr_cleaned_create(struct kbr_log *log, s64 base, struct kbr_clean_pace *pace);
/** kbr_cleaned_add() - write a batch behind the others; -EFBIG no segment is that large */
int kbr_cleaned_add(struct kbr_cleaned *out, const struct kbr_batch *batch, const void *buf);
/** kbr_cleaned_add_txn() - the marker of an aborted transaction was written */
int kbr_cleaned_add_txn(struct kbr_cleaned *out, const struct kbr_txn_aborted *txn);
/** kbr_cleaned_finish() - all is written and durable */
int kbr_cleaned_finish(struct kbr_cleaned *out);
/** kbr_cleaned_destroy() - close what is open; @out->seg is put if it is still there */
void kbr_cleaned_destroy(struct kbr_cleaned *out);

#endif /* _KBR_STORAGE_CLEAN_H */
