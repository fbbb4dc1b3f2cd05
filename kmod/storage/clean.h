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

/** kbr_clean_may_merge() - may records that have arrived at these two times share a segment? */
bool kbr_clean_may_merge(const struct kbr_log *log, s64 a_ms, s64 b_ms);

/* ---- clean_txn.c: which transactions were aborted ---- */

/**
 * struct kbr_clean_txns - the transactions of a log, while it is compacted
 * @aborted: the aborted transactions, sorted
 * @open: the producers for which data of a non-aborted transaction was seen, but no marker yet
 */
struct kbr_clean_txns {
	struct kbr_aborted_list aborted;
	struct xarray open;
};

void kbr_clean_txns_init(struct kbr_clean_txns *txns);
void kbr_clean_txns_release(struct kbr_clean_txns *txns);
/** kbr_clean_txns_load() - load the aborted transactions of @log; returns 0, -ENOMEM, -E2BIG or another error */
int kbr_clean_txns_load(struct kbr_clean_txns *txns, struct kbr_log *log);
/**
 * kbr_clean_txns_judge() - decide whether compaction may remove @batch because of its transaction
 * @buf: the whole batch
 * @kept: out: the aborted transaction if @batch is an ABORT marker that is still needed, else NULL
 *
 * Call it for each batch of the log in offset order. Data is unneeded if its transaction was aborted, and a
 * marker if no data of its transaction is left.
 * Return: 1 the batch is unneeded; 0 it is needed; -ENOMEM; -EBADMSG.
 */
int kbr_clean_txns_judge(struct kbr_clean_txns *txns, const struct kbr_batch *batch, const void *buf,
			 struct kbr_txn_aborted **kept);

/* ---- clean_file.c: the segment that takes the place of others ---- */

/**
 * struct kbr_cleaned - a segment that compaction is writing; its file names end with ".cleaned"
 * @log: the log that is being compacted
 * @pace: the I/O throttle of the compaction pass, or NULL
 * @seg: the new segment; its size includes the bytes in @buf
 * @file: the file of batches, or NULL once the segment is published
 * @index: the offset index, or NULL once the segment is published
 * @time: the time index, or NULL once the segment is published
 * @txn: .txnindex, NULL while it has no entry
 * @aborted: the entries of .txnindex
 * @buf: data that is not written to @file yet
 * @len: bytes in @buf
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

/** kbr_cleaned_create() - create an empty output segment; returns ERR_PTR() on error */
struct kbr_cleaned *kbr_cleaned_create(struct kbr_log *log, s64 base, struct kbr_clean_pace *pace);
/** kbr_cleaned_add() - append a batch; returns -EFBIG if the segment would exceed the maximum size */
int kbr_cleaned_add(struct kbr_cleaned *out, const struct kbr_batch *batch, const void *buf);
/** kbr_cleaned_add_txn() - index an aborted transaction whose marker was just appended */
int kbr_cleaned_add_txn(struct kbr_cleaned *out, const struct kbr_txn_aborted *txn);
/** kbr_cleaned_finish() - write the remaining data, set the mtime unless S64_MAX, and sync */
int kbr_cleaned_finish(struct kbr_cleaned *out, s64 written_ms);
/** kbr_cleaned_destroy() - close the files, and put @out->seg unless the caller has taken it */
void kbr_cleaned_destroy(struct kbr_cleaned *out);

#endif /* _KBR_STORAGE_CLEAN_H */
