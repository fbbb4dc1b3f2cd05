/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * The idempotent producers of a log: the last five batches of each, so that a
 * repeated batch is recognised and a gap is refused, its open transaction, and
 * Kafka's snapshot file with them.
 *
 * All functions need the log's append lock.
 */
#ifndef _KBR_STORAGE_PRODUCER_H
#define _KBR_STORAGE_PRODUCER_H

#include <linux/types.h>
#include "codec/batch.h"

struct kbr_producer_table;
struct kbr_txn_marker;
struct kbr_txn_open;

/* Batches remembered of each producer: clients keep at most so many in flight */
#define KBR_PRODUCER_BATCHES	5

/** struct kbr_producer_hit - a repeat: what the first time got */
struct kbr_producer_hit {
	s64 base_offset;
	s64 last_offset;
	s64 timestamp;
};

/* Tests set it: so many producers stand for KBR_PRODUCERS_RAM_PART */
extern unsigned long kbr_producers_all_max;

/** kbr_producer_table_create() - an empty table, or NULL; transactions that it opens go to @open */
struct kbr_producer_table *kbr_producer_table_create(struct kbr_txn_open *open);
/** kbr_producer_table_move() - its transactions are in @open from now on */
void kbr_producer_table_move(struct kbr_producer_table *table, struct kbr_txn_open *open);
/** kbr_producer_table_retire() - another table is read to replace @table, and may use its share of memory */
void kbr_producer_table_retire(struct kbr_producer_table *table);
void kbr_producer_table_destroy(struct kbr_producer_table *table);
/** kbr_producer_table_count() - producers known; @table may be NULL */
unsigned int kbr_producer_table_count(const struct kbr_producer_table *table);

/** kbr_producer_begin() - the checks that follow belong to one append */
void kbr_producer_begin(struct kbr_producer_table *table);
/**
 * kbr_producer_check() - may @batch be appended?
 * @batch: a batch with a producer id
 * @hit: filled for a repeat
 *
 * Batches of one append are checked in order, each as if those before it had
 * been appended. Memory that kbr_producer_update() needs is taken here.
 *
 * Return: 0 append it; 1 a repeat; -EILSEQ out of order; -EKEYEXPIRED its
 * epoch is older than the known one; -EUNATCH it is no part of the transaction
 * that its producer has open; -ENOMEM.
 */
int kbr_producer_check(struct kbr_producer_table *table, const struct kbr_batch *batch,
		       struct kbr_producer_hit *hit);

/* The caller knows that the partition belongs to the transaction */
#define KBR_TXN_GUARD_KNOWN	U64_MAX

/**
 * kbr_producer_check_txn() - may @batch, part of a transaction, open it here?
 * @batch: kbr_producer_check() let it through
 * @guard: 0 at first
 *
 * A batch that comes late, after the marker, would open a transaction that nobody ends.
 * So whoever opens one has to ask its coordinator, between two calls with the same @guard:
 * it is void if anything else of the producer was appended meanwhile, except for a marker that
 * is &kbr_txn_marker.raised.
 *
 * Return: 0; -ENOTCONN with a new @guard: ask, then try again; -EOWNERDEAD: a transaction of an
 * older epoch is still open here, and has to be aborted first; -ENOMEM.
 */
int kbr_producer_check_txn(struct kbr_producer_table *table, const struct kbr_batch *batch,
			   u64 *guard);
/**
 * kbr_producer_check_first() - the first batch of an epoch must have sequence 0
 * @batch: kbr_producer_check() let it through, which accepts any if it knows none of the epoch
 *
 * Return: 0; -EILSEQ it has overtaken the first one.
 */
int kbr_producer_check_first(const struct kbr_producer_table *table, const struct kbr_batch *batch);
/**
 * kbr_producer_check_marker() - may @marker be appended by a leader?
 *
 * Return: 0; -EKEYEXPIRED the producer's epoch is older than the known one, or the marker has come
 * before and the next transaction is open; -EKEYREVOKED the coordinator's epoch is older; -ENOMEM.
 */
int kbr_producer_check_marker(struct kbr_producer_table *table,
			      const struct kbr_txn_marker *marker);
/** kbr_producer_expect() - take the memory for a batch of a transaction, or its marker, that a follower appends */
int kbr_producer_expect(struct kbr_producer_table *table, const struct kbr_batch *batch);
/** kbr_producer_abort() - the append failed: forget what the checks noted */
void kbr_producer_abort(struct kbr_producer_table *table);
/**
 * kbr_producer_update() - @batch, with data, was appended (or is replayed) at its offsets
 *
 * Never fails for a batch that a check let through; else -ENOMEM. When the table is
 * full, a producer that was idle for long and has no open transaction is forgotten.
 */
int kbr_producer_update(struct kbr_producer_table *table, const struct kbr_batch *batch);
/**
 * kbr_producer_end() - the same of a control batch
 * @marker: what it says; NULL: nothing is known of it but that it ended a transaction
 * @first: out: first offset of that transaction, -1 none was open
 */
int kbr_producer_end(struct kbr_producer_table *table, const struct kbr_batch *batch,
		     const struct kbr_txn_marker *marker, s64 *first);
/** kbr_producer_expire() - forget producers of which nothing was appended or loaded for @expiration_ms */
void kbr_producer_expire(struct kbr_producer_table *table, s64 mono_ms, s64 expiration_ms);

/**
 * kbr_producer_ends() - is @batch what the log tells last of its producer?
 *
 * Its last data, or without any a marker of its epoch. @table may be NULL.
 */
bool kbr_producer_ends(const struct kbr_producer_table *table, const struct kbr_batch *batch);

/**
 * kbr_producer_encode() - a snapshot, to be kvfree()d, in *@buf
 *
 * @table may be NULL; 0 or -ENOMEM.
 */
int kbr_producer_encode(const struct kbr_producer_table *table, void **buf, size_t *len);
/**
 * struct kbr_producer_view - a producer in a snapshot
 * @id: producer id
 * @epoch: its epoch
 * @last_sequence: of its last record, -1 not known
 * @last_timestamp: of its last batch, -1 not known
 * @coordinator_epoch: of the marker that ended its last transaction, -1 none
 * @txn_first: first offset of its open transaction, -1 none
 */
struct kbr_producer_view {
	s64 id;
	s16 epoch;
	s32 last_sequence;
	s64 last_timestamp;
	s32 coordinator_epoch;
	s64 txn_first;
};

/** kbr_producer_view() - the @n-th of a snapshot that kbr_producer_encode() made; false past the end */
bool kbr_producer_view(const void *buf, size_t len, u32 n, struct kbr_producer_view *view);
/** kbr_producer_decode() - read a snapshot into an empty table; 0, -EBADMSG damaged, -ENOMEM */
int kbr_producer_decode(struct kbr_producer_table *table, const void *buf, size_t len);

#endif /* _KBR_STORAGE_PRODUCER_H */
