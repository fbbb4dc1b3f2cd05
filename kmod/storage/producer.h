/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * The idempotent producers of a log: the last five batches of each, its open transaction, and
 * Kafka's snapshot file with them.
 *
 * This state keeps retries from duplicating or reordering records. Suppose that a producer's batch
 * with sequences 10 to 14 is appended at offset 100, and the response is lost. The producer sends
 * the batch again. The table recognises it, so the log answers with offset 100 and appends nothing.
 * If a batch with sequence 20 comes next, it is refused, because 15 to 19 are missing.
 *
 * Any writer can put any id on a batch, and only transactions are verified with a coordinator. So
 * an id that has had a transaction takes no other batches, and transactional batches and markers
 * ignore the epoch and the sequence that other batches have left.
 *
 * A snapshot has only the last batch of each producer, and a retry can also come after more than
 * five later batches. log_producers.c then looks for its original in the log.
 *
 * The table keeps these invariants:
 *
 * - A producer's epoch and remembered batches change only after the append has succeeded. The
 *   checks before it note their results separately, and kbr_producer_abort() discards those.
 * - The checks reserve all memory, so that the update after a checked append cannot fail.
 * - A producer with an open transaction is never evicted or expired. Any other may be, and
 *   kbr_producer_check() then accepts any sequence from it.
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

/* Batches remembered for each producer; clients keep at most this many in flight to one leader. */
#define KBR_PRODUCER_BATCHES	5

/**
 * struct kbr_producer_hit - the offsets and timestamp of the original of a duplicate batch
 * @searched: bytes that the append has searched for originals so far
 * @late: with KBR_PRODUCER_EARLIER: the table knows that the batch is none of the last five
 */
struct kbr_producer_hit {
	s64 base_offset;
	s64 last_offset;
	s64 timestamp;
	s64 searched;
	bool late;
};

/* kbr_producer_check(): the batch precedes the remembered ones, and the log may have it. */
#define KBR_PRODUCER_EARLIER	2

/* For tests: overrides the limit on the number of producers, which is normally derived from the RAM size */
extern unsigned long kbr_producers_all_max;

/** kbr_producer_table_create() - create a producer table that lists open transactions in @open; NULL on -ENOMEM */
struct kbr_producer_table *kbr_producer_table_create(struct kbr_txn_open *open);
/** kbr_producer_table_move() - track the table's open transactions in @open from now on */
void kbr_producer_table_move(struct kbr_producer_table *table, struct kbr_txn_open *open);
/** kbr_producer_table_retire() - let a table that is being loaded to replace @table use @table's share of memory */
void kbr_producer_table_retire(struct kbr_producer_table *table);
void kbr_producer_table_destroy(struct kbr_producer_table *table);
/** kbr_producer_table_count() - producers known; @table may be NULL */
unsigned int kbr_producer_table_count(const struct kbr_producer_table *table);
/** kbr_producer_any_txn() - has one of these producers had a transaction? @table may be NULL */
bool kbr_producer_any_txn(const struct kbr_producer_table *table);

/** kbr_producer_begin() - start a new append, whose batches kbr_producer_check() then checks in order */
void kbr_producer_begin(struct kbr_producer_table *table);
/**
 * kbr_producer_check() - may @batch be appended?
 * @batch: a batch with a producer id
 * @hit: out: the original, if @batch is a duplicate; for KBR_PRODUCER_EARLIER, the range of offsets
 *	in which the original would be
 *
 * Batches of one append are checked in order, each as if those before it had
 * been appended. Memory that kbr_producer_update() needs is taken here.
 *
 * Return: 0 append the batch; 1 it is a duplicate; -EILSEQ out of order; -EKEYEXPIRED its epoch is older than
 * the known one; -EUNATCH its producer is transactional, and it is not; -ENOMEM;
 * KBR_PRODUCER_EARLIER.
 */
int kbr_producer_check(struct kbr_producer_table *table, const struct kbr_batch *batch,
		       struct kbr_producer_hit *hit);

/* The @guard for kbr_producer_check_txn() if the caller knows that the partition belongs to the transaction */
#define KBR_TXN_GUARD_KNOWN	U64_MAX

/**
 * kbr_producer_check_txn() - may the transactional @batch open a transaction in this log?
 * @batch: a batch that has passed kbr_producer_check()
 * @owner: a hash of the transactional id that the client has named; 0 for a broker's own batch.
 *	An open transaction is verified again unless this owner has been verified for the producer.
 * @guard: 0 at first
 *
 * A delayed batch that arrives after its marker would open a transaction that never ends. The caller must
 * therefore verify a new transaction with its coordinator, between two calls with the same @guard. The guard
 * becomes invalid if the producer appends anything else meanwhile, except for a marker with
 * &kbr_txn_marker.raised.
 *
 * Return: 0; -ENOTCONN with a new @guard: ask the coordinator, then call again; -EOWNERDEAD: a transaction of an
 * older epoch is still open here, and has to be aborted first; -ENOMEM.
 */
int kbr_producer_check_txn(struct kbr_producer_table *table, const struct kbr_batch *batch,
			   u64 owner, u64 *guard);
/**
 * kbr_producer_check_first() - the first batch of an epoch must have sequence 0
 * @batch: a batch that has passed kbr_producer_check(), which accepts any sequence in an unknown epoch
 *
 * Return: 0; -EILSEQ the batch has overtaken the epoch's first batch.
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
/** kbr_producer_expect() - reserve memory for a transactional batch or a marker that a follower appends */
int kbr_producer_expect(struct kbr_producer_table *table, const struct kbr_batch *batch);
/** kbr_producer_abort() - after a failed append, discard the tentative state that kbr_producer_check() has recorded */
void kbr_producer_abort(struct kbr_producer_table *table);
/**
 * kbr_producer_update() - update the producer state after the data batch @batch was appended or replayed
 *
 * Cannot fail for a batch that passed kbr_producer_check(); otherwise it may return -ENOMEM. When the table is
 * full, a producer that was idle for long and has no open transaction is forgotten.
 */
int kbr_producer_update(struct kbr_producer_table *table, const struct kbr_batch *batch);
/**
 * kbr_producer_end() - like kbr_producer_update(), for a control batch
 * @marker: the parsed marker; NULL if it is only known that the batch ended a transaction
 * @first: out: first offset of that transaction, -1 none was open
 */
int kbr_producer_end(struct kbr_producer_table *table, const struct kbr_batch *batch,
		     const struct kbr_txn_marker *marker, s64 *first);
/** kbr_producer_expire() - forget producers that have had no batch appended or loaded for @expiration_ms */
void kbr_producer_expire(struct kbr_producer_table *table, s64 mono_ms, s64 expiration_ms);

/**
 * kbr_producer_ends() - is @batch its producer's last batch in the log?
 *
 * That is the last data batch or, if there is none, a marker of the producer's epoch. @table may be NULL.
 */
bool kbr_producer_ends(const struct kbr_producer_table *table, const struct kbr_batch *batch);

/**
 * kbr_producer_encode() - encode @table as a producer snapshot in *@buf, which the caller must kvfree()
 *
 * @table may be NULL. Return: 0 or -ENOMEM.
 */
int kbr_producer_encode(const struct kbr_producer_table *table, void **buf, size_t *len);
/**
 * kbr_producer_keep_before() - reduce a snapshot to the idempotent producers that end below @offset
 *
 * Transactional producers are left out. Return: the new length, or 0 if no producer remains.
 */
size_t kbr_producer_keep_before(void *buf, s64 offset);
/**
 * struct kbr_producer_view - a producer in a snapshot
 * @id: the producer id on its batches
 * @epoch: the producer epoch of its last batch or marker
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

/** kbr_producer_view() - get producer number @n of a snapshot from kbr_producer_encode(); false past the end */
bool kbr_producer_view(const void *buf, size_t len, u32 n, struct kbr_producer_view *view);
/** kbr_producer_decode() - read a snapshot into an empty table; 0, -EBADMSG damaged, -ENOMEM */
int kbr_producer_decode(struct kbr_producer_table *table, const void *buf, size_t len);

#endif /* _KBR_STORAGE_PRODUCER_H */
