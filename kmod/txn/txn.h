/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * The transaction coordinator.
 *
 * A transactional id names a producer across its restarts. Its coordinator is the broker that leads the partition of
 * __transaction_state that the id hashes to. It knows which producer id and epoch may use the id, and which partitions
 * belong to the open transaction. When a transaction ends, the coordinator first stores the decision, then writes a
 * marker to each partition, then stores that it is done. After a crash it continues with what was decided.
 *
 * An id has one change at a time. A change is appended to __transaction_state, and
 * is valid as soon as its record is committed.
 *
 * Requests that may have to wait take a struct kbr_txn_progress. They return KBR_TXN_WAIT if the caller must wait: it
 * then parks on @progress->head and calls again, with the same arguments, when it is woken.
 *
 * Lifetime: kref. The table holds one reference until the id has expired, the
 * partition has another coordinator or the broker stops; each request holds one.
 *
 * Locks: kbr_coord.lock (rwsem, for the table) is taken before kbr_txn.lock (mutex, for one id), and that before the
 * I/O section and the append lock. Neither is held while waiting for a disk. Markers are written without a lock.
 */
#ifndef _KBR_TXN_TXN_H
#define _KBR_TXN_TXN_H

#include <linux/types.h>
#include <linux/wait.h>

#include "codec/proto/txn_state.h"
#include "codec/wire.h"

struct kbr_broker;
struct kbr_partition;
struct kbr_txn;
struct kbr_txn_change;
struct kbr_txn_item;
struct kbr_txn_msg;
struct kbr_txn_set;

/** kbr_txns_start() - start loading __transaction_state in the background; the broker's logs must be open */
int kbr_txns_start(struct kbr_broker *broker);
/** kbr_txns_stop() - at broker stop, fail the waiting requests, cancel all work and drop all ids */
void kbr_txns_stop(struct kbr_broker *broker);
/** kbr_txns_free() - free the coordinator, after the broker's last user is gone */
void kbr_txns_free(struct kbr_broker *broker);
/** kbr_txns_topic_told() - report the result @err of creating topic @name to the transaction coordinator */
void kbr_txns_topic_told(struct kbr_broker *broker, const char *name, int err);
/** kbr_txns_moved() - load or drop the transactional ids stored in @part after its leader has changed */
void kbr_txns_moved(struct kbr_partition *part);
/**
 * kbr_txns_topic_added() - write the transaction markers that were kept for topic @id while it was deleted
 *
 * Called when the topic appears on this broker, which may be an undeletion.
 */
void kbr_txns_topic_added(struct kbr_broker *broker, const u8 id[16]);
/**
 * kbr_txns_topic_returns() - prepare for the undeletion of topic @name
 *
 * Aborts the open transactions that refer to the topic only by name, because their stored record
 * has no topic id. The restored partitions may abort their open records, so a commit would
 * be partial.
 */
void kbr_txns_topic_returns(struct kbr_broker *broker, const char *name);
/** kbr_txns_upkeep() - abort transactions that have timed out, and expire unused ids */
void kbr_txns_upkeep(struct kbr_broker *broker, s64 now_ms);

/** kbr_txns_ready() - check that __transaction_state is usable, as kbr_coord_ready(); wait on kbr_txns_wait_head() */
int kbr_txns_ready(struct kbr_broker *broker, bool create);
/** kbr_txns_loading() - true if the list of this broker's ids is incomplete, because it is loading or stopping */
bool kbr_txns_loading(struct kbr_broker *broker);
wait_queue_head_t *kbr_txns_wait_head(struct kbr_broker *broker);
/**
 * kbr_txns_coordinator() - find the broker that coordinates transactional id @name
 * @id: out: node.id
 *
 * Return: 0; an error of kbr_txns_ready(); -EAGAIN if the id's partition has no leader.
 */
int kbr_txns_coordinator(struct kbr_broker *broker, const struct kbr_str *name, s32 *id);

/**
 * struct kbr_txn_info - a snapshot of a transactional id's state
 * @id: the transactional id; lives as long as the struct kbr_txn
 * @state: the transaction's state
 * @producer_id: the producer that may use the id
 * @producer_epoch: that producer's epoch
 * @timeout_ms: how long a transaction may stay open
 * @start_ms: when the transaction began (wall clock), -1 none is open
 * @set: the transaction's partitions, a reference for kbr_txn_set_put(); or NULL
 */
struct kbr_txn_info {
	struct kbr_str id;
	enum kbr_txn_state state;
	s64 producer_id;
	s16 producer_epoch;
	s32 timeout_ms;
	s64 start_ms;
	struct kbr_txn_set *set;
};

/**
 * kbr_txn_find() - look up a transactional id that this broker coordinates
 * @code: out: 0, or Kafka's error: COORDINATOR_LOAD_IN_PROGRESS, COORDINATOR_NOT_AVAILABLE,
 *	NOT_COORDINATOR, TRANSACTIONAL_ID_NOT_FOUND
 *
 * Return: a reference, NULL if @code is set.
 */
struct kbr_txn *kbr_txn_find(struct kbr_broker *broker, const struct kbr_str *id, s16 *code);
/** kbr_txn_next() - the next id after @after (null string: the first) coordinated here; a reference or NULL */
struct kbr_txn *kbr_txn_next(struct kbr_broker *broker, const struct kbr_str *after);
void kbr_txn_put(struct kbr_txn *txn);
/**
 * kbr_txn_describe() - fill @info with the state of transactional id @txn
 *
 * Return: false if the id is unused, expired or loading, or is an internal id that stores a deleted topic's markers.
 */
bool kbr_txn_describe(struct kbr_txn *txn, struct kbr_txn_info *info);
/** kbr_txn_wait_head() - woken when the state of the id changes, or another broker coordinates it */
wait_queue_head_t *kbr_txn_wait_head(struct kbr_txn *txn);

/* Requests */

/* Returned in place of a Kafka error code if the request must wait */
#define KBR_TXN_WAIT	S16_MIN

/**
 * struct kbr_txn_progress - a request that may have to wait; zeroed before its first use
 * @txn: the request's transactional id, a reference
 * @change: the state change that the request has begun, a reference
 * @msg: a query in flight to another broker, a reference
 * @head: out: the wait queue to sleep on after KBR_TXN_WAIT
 * @err: out: why @change failed, as errno
 * @open_only: in: kbr_txn_init() is refused unless it aborts a transaction
 * @holder: in: the client that kbr_txn_init() charges for the id's memory (base/client_memory.h)
 * @conn: in: the id of the client's connection, which is higher for a newer one; 0 without one,
 *	or if kbr_txn_end() is to accept any connection
 * @may_pool: in: kbr_txn_end() accepts any connection if the producer has alternated between some
 * @overtaken: out: kbr_txn_end() was refused, because the transaction uses a newer connection
 * @was_open: kbr_txn_init() has found an open transaction
 * @refusal: the error to return once @change or @challenge has confirmed this coordinator
 * @challenge: the proof of leadership that @refusal waits for, or 0 (broker/replica_proof.h)
 * @log: the id's partition for that proof, with a reference on its topic; or NULL
 */
struct kbr_txn_progress {
	struct kbr_txn *txn;
	struct kbr_txn_change *change;
	struct kbr_txn_msg *msg;
	wait_queue_head_t *head;
	int err;
	bool open_only;
	u16 holder;
	unsigned long conn;
	bool may_pool;
	bool overtaken;
	bool was_open;
	s16 refusal;
	u64 challenge;
	struct kbr_partition *log;
};

/** kbr_txn_progress_drop() - drop the references of a finished request; @progress may be in any state */
void kbr_txn_progress_drop(struct kbr_txn_progress *progress);

/**
 * struct kbr_txn_who - the producer of a request
 * @id: the transactional id
 * @producer_id: the producer id; -1 if there is none yet (only for kbr_txn_init())
 * @producer_epoch: the producer epoch; -1 if there is none yet
 */
struct kbr_txn_who {
	struct kbr_str id;
	s64 producer_id;
	s16 producer_epoch;
};

/**
 * kbr_txn_init() - a producer takes over a transactional id (InitProducerId)
 * @timeout_ms: transaction.timeout.ms
 * @next: out: the producer's new id and epoch
 *
 * Creates __transaction_state if it does not exist. Ends an open transaction first.
 */
s16 kbr_txn_init(struct kbr_broker *broker, struct kbr_txn_progress *progress, const struct kbr_txn_who *who,
		 s32 timeout_ms, struct kbr_txn_producer *next);
/**
 * kbr_txn_add() - add partitions to the transaction, and begin it if necessary (AddPartitionsToTxn)
 * @items: the partitions; this function sorts them in place
 *
 * The caller has checked that the partitions exist, and that the producer may write to them.
 */
s16 kbr_txn_add(struct kbr_broker *broker, struct kbr_txn_progress *progress, const struct kbr_txn_who *who,
		struct kbr_txn_item *items, u32 count);
/** kbr_txn_end() - commit or abort the transaction (EndTxn); returns 0 once the decision is durable */
s16 kbr_txn_end(struct kbr_broker *broker, struct kbr_txn_progress *progress, const struct kbr_txn_who *who,
		bool commit);
/**
 * kbr_txn_raise_end() - kbr_txn_end() for transaction.version 2, where ending raises the producer epoch
 * @next: out: producer id and epoch of the next transaction
 */
s16 kbr_txn_raise_end(struct kbr_broker *broker, struct kbr_txn_progress *progress,
		      const struct kbr_txn_who *who, bool commit, struct kbr_txn_producer *next);
/**
 * kbr_txn_enter() - add partitions in transaction.version 2, whichever broker coordinates the id
 *
 * A partition leader calls this before the first batch; it replaces kbr_txn_verify(). Waits while the previous
 * transaction is ending. INVALID_REQUEST means that the coordinator is older, and can only verify.
 */
s16 kbr_txn_enter(struct kbr_broker *broker, struct kbr_txn_progress *progress, const struct kbr_txn_who *who,
		  struct kbr_txn_set *set);
/** kbr_txn_enter_here() - kbr_txn_enter() for an id that this broker coordinates */
s16 kbr_txn_enter_here(struct kbr_broker *broker, struct kbr_txn_progress *progress,
		       const struct kbr_txn_who *who, const struct kbr_txn_set *set);
/**
 * kbr_txn_verify() - check that @item belongs to the open transaction; TRANSACTION_ABORTABLE if not
 *
 * For the leader of a partition, before the first batch. Waits only for other brokers.
 */
s16 kbr_txn_verify(struct kbr_broker *broker, struct kbr_txn_progress *progress,
		   const struct kbr_txn_who *who, const struct kbr_txn_item *item);
/** kbr_txn_verify_proven() - kbr_txn_verify() for an id that this broker coordinates */
s16 kbr_txn_verify_proven(struct kbr_broker *broker, struct kbr_txn_progress *progress,
			  const struct kbr_txn_who *who, const struct kbr_txn_item *item);
/** kbr_txn_verify_here() - the same without waiting; a former coordinator may refuse wrongly */
s16 kbr_txn_verify_here(struct kbr_broker *broker, const struct kbr_txn_who *who,
			const struct kbr_txn_item *item);

#endif /* _KBR_TXN_TXN_H */
