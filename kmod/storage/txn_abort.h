/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * The aborted transactions of a log, which readers of committed records have to leave out.
 *
 * Each is listed with the segment that has its marker, in a file in Kafka's format
 * (.txnindex). Those of the last segment, and those that are not in their file yet, are in
 * memory; a checkpoint writes them before the recovery point passes their markers.
 *
 * Kafka's format has no checksum, so a second file (.abortsum) holds one. A start compares the two,
 * and every later read of the index is compared with checksums in memory. An index that does not match
 * is rebuilt from the log. So a crash between the writes of the two files only costs a rebuild.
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
 * @producer: as in struct kbr_txn_disk
 * @first: likewise
 * @last: likewise
 * @stable: likewise
 * @crc: in struct kbr_aborts: CRC-32C of the file up to the end of this entry
 * @seen: compaction: data of it was met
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
 * struct kbr_aborts - those of one segment, by the offsets of their markers
 * @rcu: freed after a grace period, since readers take no lock
 * @failed: 1 + the log's start when damage kept the entries from being rebuilt; else 0 (log->lock)
 * @count: entries (release/acquire; written under log->lock)
 * @saved: those that are in the file (log->lock)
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

/* Aborted transactions of one segment, and of one list unless it says otherwise */
#define KBR_ABORTED_MAX	(1u << 18)

/**
 * struct kbr_aborted_list - some of them; zero it to start, kvfree() @txn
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

/** kbr_txn_disk_encode() - as it is in a file */
void kbr_txn_disk_encode(const struct kbr_txn_aborted *txn, struct kbr_txn_disk *d);
/** kbr_aborted_list_add() - one more; 0, -ENOMEM, -E2BIG */
int kbr_aborted_list_add(struct kbr_aborted_list *list, const struct kbr_txn_aborted *txn);

/**
 * kbr_aborts_list() - aborted transactions with offsets from @from up to @to, by their markers
 *
 * Those that ended before @from, or began at @to or later, are not listed. All that began below @to
 * must have ended.
 *
 * The caller makes sure that no segment is replaced meanwhile, or looks at log->generation.
 * Context: process; not under log->lock. May read files, and a whole segment if its index is damaged.
 * Return: 0; -ESTALE a segment was removed; -E2BIG more than @list may have; -ENOMEM, -EIO,
 * -EBADMSG both an index and its segment are damaged.
 */
int kbr_aborts_list(struct kbr_log *log, s64 from, s64 to, struct kbr_aborted_list *list);

/**
 * kbr_aborts_check_locked() - compare the files of @seg, while the log is being opened
 *
 * If they do not match, @seg gets an empty list that is marked as rebuilt, and the caller fills it.
 * Return: 0 or -ENOMEM.
 */
int kbr_aborts_check_locked(struct kbr_log *log, struct kbr_segment *seg);
/** kbr_aborts_distrust_locked() - give @seg such a list, and have later starts do so until it is saved */
int kbr_aborts_distrust_locked(struct kbr_log *log, struct kbr_segment *seg);
/** kbr_aborts_full_locked() - does a new segment have to begin before @count more? */
bool kbr_aborts_full_locked(const struct kbr_log *log, struct kbr_segment *seg, unsigned int count);
/** kbr_aborts_reserve_locked() - have room for @count more in @seg, and know those that it has */
int kbr_aborts_reserve_locked(struct kbr_log *log, struct kbr_segment *seg, unsigned int count);
/** kbr_aborts_add_locked() - the marker is in @seg; there is room for it */
void kbr_aborts_add_locked(struct kbr_log *log, struct kbr_segment *seg,
			   const struct kbr_txn_aborted *txn);
/** kbr_aborts_cut_locked() - forget those whose markers are at @offset or behind it; a checkpoint cuts the files */
int kbr_aborts_cut_locked(struct kbr_log *log, s64 offset);
/**
 * kbr_aborts_save() - have those of @seg on the disk
 *
 * Context: not under log->lock. Return: 0, also if there is nothing to do, or an error.
 */
int kbr_aborts_save(struct kbr_log *log, struct kbr_segment *seg);
/** kbr_aborts_adopt() - a segment that compaction has made has these, which are in its file; 0 or -ENOMEM */
int kbr_aborts_adopt(struct kbr_segment *seg, const struct kbr_aborted_list *list);
/** kbr_aborts_settle() - the files of the segment at @base have their names: add the checksum */
void kbr_aborts_settle(struct kbr_log *log, s64 base);

#endif /* _KBR_STORAGE_TXN_ABORT_H */
