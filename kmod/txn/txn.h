/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Transactions: their coordinator.
 *
 * A transactional id names a producer across its restarts. Its coordinator is the
 * broker that leads the partition of __transaction_state that the id hashes to. It
 * knows which producer id and epoch may use the id, and which partitions belong to
 * the open transaction. When a transaction ends, the coordinator first stores the
 * decision, then writes a marker to each partition, then stores that it is done.
 * After a crash it continues with what was decided.
 *
 * An id has one change at a time. A change is appended to __transaction_state, and
 * is valid as soon as its record is committed.
 *
 * Requests that may have to wait take a struct kbr_txn_progress. They return
 * KBR_TXN_WAIT if the caller must wait: it then parks on @progress->head and calls
 * again, with the same arguments, when it is woken.
 *
 * Lifetime: kref. The table holds one reference until the id has expired, the
 * partition has another coordinator or the broker stops; each request holds one.
 *
 * Locks: kbr_coord.lock (rwsem, for the table) is taken before kbr_txn.lock (mutex,
 * for one id), and that before the I/O section and the append lock. Neither is held
 * while waiting for a disk. Markers are written without a lock.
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

/** kbr_txns_start() - the broker's logs are open: load what __transaction_state holds, in its own work */
int kbr_txns_start(struct kbr_broker *broker);
/** kbr_txns_stop() - the broker is dead: answer who waits, end all works, forget all ids */
void kbr_txns_stop(struct kbr_broker *broker);
/** kbr_txns_free() - nobody uses the broker any more */
void kbr_txns_free(struct kbr_broker *broker);
/** kbr_txns_topic_told() - as kbr_coord_topic_told() */
void kbr_txns_topic_told(struct kbr_broker *broker, const char *name, int err);
/** kbr_txns_moved() - as kbr_coord_moved() */
void kbr_txns_moved(struct kbr_partition *part);
/** kbr_txns_topic_added() - the broker has topic @id now: write the markers that are owed to it */
void kbr_txns_topic_added(struct kbr_broker *broker, const u8 id[16]);
/**
 * kbr_txns_topic_returns() - deleted topic @name is about to come back
 *
 * Aborts the open transactions that know it only by name: they began without kbr_txns_keep_markers().
 * Its partitions may abort what was open in them, and a commit would leave out these records.
 */
void kbr_txns_topic_returns(struct kbr_broker *broker, const char *name);
/** kbr_txns_upkeep() - abort transactions that are open for too long; forget ids that nobody uses */
void kbr_txns_upkeep(struct kbr_broker *broker, s64 now_ms);

/** kbr_txns_supported() - may clients use transactions? In a cluster all brokers must support them */
bool kbr_txns_supported(const struct kbr_broker *broker);
/**
 * kbr_txns_offer_v2() - should clients use transaction.version 2? In a cluster all brokers must serve it
 *
 * Its requests are served in any case: a client may have heard of it from a broker that knew it earlier.
 */
bool kbr_txns_offer_v2(const struct kbr_broker *broker);
/** kbr_txns_keep_markers() - do all coordinators know topics by id, and keep the markers of deleted ones? */
bool kbr_txns_keep_markers(const struct kbr_broker *broker);
/** kbr_txns_ready() - as kbr_coord_ready(), with kbr_txns_wait_head() */
int kbr_txns_ready(struct kbr_broker *broker, bool create);
/** kbr_txns_loading() - would a list of the ids that this broker coordinates lack some, as it loads or stops? */
bool kbr_txns_loading(struct kbr_broker *broker);
wait_queue_head_t *kbr_txns_wait_head(struct kbr_broker *broker);
/**
 * kbr_txns_coordinator() - who coordinates transactional id @name?
 * @id: out: node.id
 *
 * Return: 0; what kbr_txns_ready() does; -EAGAIN: nobody leads its partition.
 */
int kbr_txns_coordinator(struct kbr_broker *broker, const struct kbr_str *name, s32 *id);

/**
 * struct kbr_txn_info - what a transactional id is
 * @id: lives as long as the struct kbr_txn
 * @state: its state
 * @producer_id: who may use it
 * @producer_epoch: likewise
 * @timeout_ms: how long a transaction may stay open
 * @start_ms: when the transaction began (wall clock), -1 none is open
 * @set: its partitions, a reference for kbr_txn_set_put(), or NULL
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
 * kbr_txn_find() - the id of that name, if this broker coordinates it
 * @code: out: 0, or Kafka's error: COORDINATOR_LOAD_IN_PROGRESS, COORDINATOR_NOT_AVAILABLE,
 *	NOT_COORDINATOR, TRANSACTIONAL_ID_NOT_FOUND
 *
 * Return: a reference, NULL if @code is set.
 */
struct kbr_txn *kbr_txn_find(struct kbr_broker *broker, const struct kbr_str *id, s16 *code);
/** kbr_txn_next() - first id after @after (null: of all) that this broker coordinates; a reference or NULL */
struct kbr_txn *kbr_txn_next(struct kbr_broker *broker, const struct kbr_str *after);
void kbr_txn_put(struct kbr_txn *txn);
/** kbr_txn_describe() - fill @info; false: nobody has used the id yet, it has expired, or it is a stand-in */
bool kbr_txn_describe(struct kbr_txn *txn, struct kbr_txn_info *info);
/** kbr_txn_wait_head() - woken when the state of the id changes, or another broker coordinates it */
wait_queue_head_t *kbr_txn_wait_head(struct kbr_txn *txn);

/* Requests */

/* Instead of one of Kafka's errors: not answered yet */
#define KBR_TXN_WAIT	S16_MIN

/**
 * struct kbr_txn_progress - a request that may have to wait; zeroed before its first use
 * @txn: its transactional id, a reference
 * @change: what it has begun, a reference
 * @msg: a question to another broker, a reference
 * @head: what it waits for
 * @err: out: why its change failed, as errno
 * @open_only: in: kbr_txn_init() is refused unless it aborts a transaction
 * @holder: in: kbr_txn_init() counts the id's memory for this client (base/client_memory.h)
 * @was_open: it has found one
 * @refusal: the answer if @change, which only confirms the coordinator, is committed
 */
struct kbr_txn_progress {
	struct kbr_txn *txn;
	struct kbr_txn_change *change;
	struct kbr_txn_msg *msg;
	wait_queue_head_t *head;
	int err;
	bool open_only;
	u16 holder;
	bool was_open;
	s16 refusal;
};

/** kbr_txn_progress_drop() - the request has ended; any state, also zeroed */
void kbr_txn_progress_drop(struct kbr_txn_progress *progress);

/**
 * struct kbr_txn_who - the producer of a request
 * @id: its transactional id
 * @producer_id: -1 it has none yet (kbr_txn_init() alone)
 * @producer_epoch: likewise
 */
struct kbr_txn_who {
	struct kbr_str id;
	s64 producer_id;
	s16 producer_epoch;
};

/**
 * kbr_txn_init() - a producer takes over a transactional id (InitProducerId)
 * @timeout_ms: transaction.timeout.ms
 * @next: out: producer id and epoch that it has from now on
 *
 * Creates __transaction_state if it does not exist. Ends an open transaction first.
 */
s16 kbr_txn_init(struct kbr_broker *broker, struct kbr_txn_progress *progress, const struct kbr_txn_who *who,
		 s32 timeout_ms, struct kbr_txn_producer *next);
/**
 * kbr_txn_add() - partitions belong to the transaction, which begins with the first (AddPartitionsToTxn)
 * @items: are sorted
 *
 * The caller has checked that they exist, and that the producer may write to them.
 */
s16 kbr_txn_add(struct kbr_broker *broker, struct kbr_txn_progress *progress, const struct kbr_txn_who *who,
		struct kbr_txn_item *items, u32 count);
/** kbr_txn_end() - commit or abort the transaction (EndTxn): 0 once that is certain */
s16 kbr_txn_end(struct kbr_broker *broker, struct kbr_txn_progress *progress, const struct kbr_txn_who *who,
		bool commit);
/**
 * kbr_txn_raise_end() - the same in transaction.version 2, where the end raises the epoch
 * @next: out: producer id and epoch of the next transaction
 */
s16 kbr_txn_raise_end(struct kbr_broker *broker, struct kbr_txn_progress *progress,
		      const struct kbr_txn_who *who, bool commit, struct kbr_txn_producer *next);
/**
 * kbr_txn_enter() - add partitions in transaction.version 2, whichever broker coordinates the id
 *
 * For their leader, before the first batch; an answer is also that of kbr_txn_verify(). Waits while the
 * transaction before is ending. INVALID_REQUEST: the coordinator has an older version, and can only verify.
 */
s16 kbr_txn_enter(struct kbr_broker *broker, struct kbr_txn_progress *progress, const struct kbr_txn_who *who,
		  struct kbr_txn_set *set);
/** kbr_txn_enter_here() - the same, if this broker coordinates the id */
s16 kbr_txn_enter_here(struct kbr_broker *broker, struct kbr_txn_progress *progress,
		       const struct kbr_txn_who *who, const struct kbr_txn_set *set);
/**
 * kbr_txn_verify() - does @item belong to the open transaction? TRANSACTION_ABORTABLE: it does not
 *
 * For the leader of a partition, before the first batch. Waits only for other brokers.
 */
s16 kbr_txn_verify(struct kbr_broker *broker, struct kbr_txn_progress *progress,
		   const struct kbr_txn_who *who, const struct kbr_txn_item *item);
/** kbr_txn_verify_here() - the same, if this broker coordinates the id; at once */
s16 kbr_txn_verify_here(struct kbr_broker *broker, const struct kbr_txn_who *who,
			const struct kbr_txn_item *item);

#endif /* _KBR_TXN_TXN_H */
