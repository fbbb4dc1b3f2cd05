/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * The aborted transactions of a log, which readers of committed records have to leave out.
 *
 * Each transaction is listed with the segment that has its marker, in Kafka's .txnindex file. The entries of
 * the last segment, and entries that are not written yet, are kept in memory; a checkpoint writes them before
 * the recovery point passes their markers.
 *
 * Kafka's format has no checksum, so a second file (.abortsum) holds one. A start compares the two,
 * and every later read of the index is compared with checksums in memory. An index that does not match
 * is rebuilt from the log. So a crash between the writes of the two files only costs a rebuild.
 *
 * In a log with transactions, a segment without aborted ones has an empty file (.committed). So a
 * segment that has lost both files is noticed, too.
 *
 * "_locked": the caller holds log->lock.
 */
#ifndef _KBR_STORAGE_TXN_ABORT_H
#define _KBR_STORAGE_TXN_ABORT_H

#include <linux/rcupdate.h>
#include <linux/types.h>

struct kbr_log;
struct kbr_segment;

/**
 * struct kbr_txn_disk - entry of .txnindex: an aborted transaction
 * @version: 0
 * @producer: its producer
 * @first: offset of its first batch
 * @last: offset of the marker that ended it
 * @stable: the last stable offset when it ended
 */
struct kbr_txn_disk {
	__be16 version;
	__be64 producer;
	__be64 first;
	__be64 last;
	__be64 stable;
} __packed;
static_assert(sizeof(struct kbr_txn_disk) == 34);

/**
 * struct kbr_txn_sum - content of .abortsum
 * @count: entries of the .txnindex, at least 1
 * @crc: CRC-32C of that file
 */
struct kbr_txn_sum {
	__be32 count;
	__be32 crc;
};

/**
 * struct kbr_txn_aborted - an aborted transaction
 * @producer: producer id
 * @first: offset of the transaction's first batch
 * @last: offset of its marker
 * @stable: the last stable offset when it ended
 * @crc: in struct kbr_aborts: CRC-32C of the file up to the end of this entry
 * @seen: compaction has seen data of this transaction
 */
struct kbr_txn_aborted {
	s64 producer;
	s64 first;
	s64 last;
	s64 stable;
	u32 crc;
	bool seen;
};

/**
 * struct kbr_aborts - the aborted transactions of one segment, sorted by marker offset
 * @rcu: freed after a grace period, since readers take no lock
 * @failed: the log start offset plus 1 when a rebuild of the entries failed on a damaged segment; else 0 (log->lock)
 * @count: entries (release/acquire; written under log->lock)
 * @saved: number of entries that are in the file (log->lock)
 * @room: entries that fit @txn
 * @stale: the files must be written, even if no entry is new (log->lock)
 * @rebuilt: the entries come from the log, and have not been saved yet (log->lock)
 * @sparse: all @saved entries are in the file, and @txn has only the last one of each chunk (constant)
 * @txn: the transactions
 */
struct kbr_aborts {
	struct rcu_head rcu;
	s64 failed;
	u32 count;
	u32 saved;
	u32 room;
	bool stale;
	bool rebuilt;
	bool sparse;
	struct kbr_txn_aborted txn[];
};

/* The most aborted transactions in one segment, and the default limit of a list */
#define KBR_ABORTED_MAX	(1u << 18)

/**
 * struct kbr_aborted_list - a list of aborted transactions; starts zeroed, and the owner kvfree()s @txn
 * @txn: the transactions
 * @count: entries
 * @room: entries that fit
 * @max: most entries; 0: KBR_ABORTED_MAX
 */
struct kbr_aborted_list {
	struct kbr_txn_aborted *txn;
	size_t count;
	size_t room;
	size_t max;
};

void kbr_txn_disk_encode(const struct kbr_txn_aborted *txn, struct kbr_txn_disk *d);
/** kbr_aborted_list_add() - append @txn; returns 0, -ENOMEM or -E2BIG */
int kbr_aborted_list_add(struct kbr_aborted_list *list, const struct kbr_txn_aborted *txn);

/**
 * kbr_aborts_list() - list the aborted transactions that overlap the offsets from @from up to @to, in marker order
 *
 * Transactions that ended before @from, or began at or after @to, are not listed. Every transaction that began
 * below @to must have ended.
 *
 * The caller must keep compaction from replacing segments meanwhile, or detect that by a change of log->generation.
 * Context: process; not under log->lock. May read files, and a whole segment if its index is damaged.
 * Return: 0; -ESTALE a segment was removed; -E2BIG more than @list may have; -ENOMEM, -EIO,
 * -EBADMSG both an index and its segment are damaged.
 */
int kbr_aborts_list(struct kbr_log *log, s64 from, s64 to, struct kbr_aborted_list *list);

/**
 * kbr_aborts_check_locked() - compare @seg's .txnindex with its .abortsum, while the log is being opened
 *
 * If they do not match, @seg gets an empty list that is marked as rebuilt, and the caller fills it.
 * Return: 0 or -ENOMEM.
 */
int kbr_aborts_check_locked(struct kbr_log *log, struct kbr_segment *seg);
/** kbr_aborts_empty_locked() - give @seg an empty list that is marked as rebuilt; 0 or -ENOMEM */
int kbr_aborts_empty_locked(struct kbr_log *log, struct kbr_segment *seg);
/**
 * kbr_aborts_distrust_locked() - empty @seg's list of aborted transactions, so that it can be rebuilt
 *
 * Creates an empty .abortsum if there is none. That file matches no index, so each broker start repeats the rebuild
 * until the list is saved.
 */
int kbr_aborts_distrust_locked(struct kbr_log *log, struct kbr_segment *seg);
/** kbr_aborts_full_locked() - must the log roll before @count more aborted transactions are added? */
bool kbr_aborts_full_locked(const struct kbr_log *log, struct kbr_segment *seg, unsigned int count);
/** kbr_aborts_reserve_locked() - load @seg's entries if needed, and make room for @count more */
int kbr_aborts_reserve_locked(struct kbr_log *log, struct kbr_segment *seg, unsigned int count);
/** kbr_aborts_add_locked() - add a transaction whose marker is in @seg; room must be reserved */
void kbr_aborts_add_locked(struct kbr_log *log, struct kbr_segment *seg,
			   const struct kbr_txn_aborted *txn);
/** kbr_aborts_cut_locked() - drop the entries whose markers are at or after @offset; a checkpoint updates the files */
int kbr_aborts_cut_locked(struct kbr_log *log, s64 offset);
/**
 * kbr_aborts_save() - make @seg's aborted transactions durable
 *
 * Context: not under log->lock. Return: 0, also if there is nothing to do, or an error.
 */
int kbr_aborts_save(struct kbr_log *log, struct kbr_segment *seg);
/** kbr_aborts_adopt() - attach @list, which is already in its file, to a segment from compaction; 0 or -ENOMEM */
int kbr_aborts_adopt(struct kbr_segment *seg, const struct kbr_aborted_list *list);
/** kbr_aborts_settle() - write .abortsum for the segment at @base, once its files have their final names */
void kbr_aborts_settle(struct kbr_log *log, s64 base);

#endif /* _KBR_STORAGE_TXN_ABORT_H */
