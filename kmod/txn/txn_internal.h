/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Private to kmod/txn; txn.h explains transactions.
 *
 * txn.c		the broker's table of transactional ids, lifetimes, time-outs
 * txn_request.c	the requests of producers
 * txn_log.c		__transaction_state: appending and completing state changes, loading
 * txn_marker.c		writes markers and ends transactions, in the id's own work
 * txn_orphan.c		answers leaders whose transactions may have no coordinator
 * txn_outbox.c		messages to other brokers
 * txn_own.c		transactional ids that the broker generates for device transactions
 * txn_owed.c		markers for deleted topics
 * txn_wait.c		requests of callers that can sleep
 * txn_set.c		the partitions of a transaction
 */
#ifndef _KBR_TXN_TXN_INTERNAL_H
#define _KBR_TXN_TXN_INTERNAL_H

#include <linux/hashtable.h>
#include <linux/kref.h>
#include <linux/mutex.h>
#include <linux/rbtree.h>
#include <linux/spinlock.h>
#include <linux/wait.h>
#include <linux/workqueue.h>

#include "base/client_memory.h"
#include "broker/broker.h"
#include "broker/partition.h"
#include "broker/waiter.h"
#include "codec/kafka_error.h"
#include "codec/proto/txn_state.h"
#include "coord/coord.h"
#include "txn/txn.h"
#include "txn/txn_own.h"
#include "txn/txn_set.h"

/* The longest transactional id, bytes */
#define KBR_TXN_ID_MAX	1024
/* log2 of the buckets of kbr_txns.owed */
#define KBR_TXN_OWED_BITS	7

/**
 * struct kbr_txns - the transactional ids of a broker
 * @ref: kref: the broker and each id hold one
 * @broker: the owner; valid until @coord is STOPPED
 * @coord: __transaction_state; its lock guards @tree
 * @tree: all &struct kbr_txn, by id
 * @bytes: memory of all ids
 * @holdings: @bytes, broken down by client
 * @outbox_lock: guards @msgs, @own and @owed
 * @msgs: unsent messages to other brokers, oldest first
 * @answers: woken when a message is answered, or an id leaves @owed
 * @own: idle ids for device transactions; see txn_own.c (@outbox_lock)
 * @owed: internal ids that keep markers for deleted topics, by producer id; their state is constant while listed
 * @elect_ms: earliest time for the next leader election request of txn_own.c (monotonic)
 */
struct kbr_txns {
	struct kref ref;
	struct kbr_broker *broker;
	struct kbr_coord coord;
	struct rb_root tree;
	atomic64_t bytes;
	struct kbr_client_memory holdings;
	spinlock_t outbox_lock;
	struct list_head msgs;
	wait_queue_head_t answers;
	struct list_head own;
	DECLARE_HASHTABLE(owed, KBR_TXN_OWED_BITS);
	atomic64_t elect_ms;
};

/**
 * struct kbr_txn_status - the state of a transactional id, as stored in __transaction_state
 * @producer: the producer that may use the id; epoch -1 if the id has no record
 * @state: the transaction's state
 * @timeout_ms: how long a transaction may stay open
 * @start_ms: when the transaction began (wall clock), -1 none did
 * @update_ms: time of the record
 * @set: partitions of the transaction, a reference, or NULL
 * @v2: a transaction.version 2 request produced this state. If the transaction is ending or complete, the epoch was
 *	raised at its end, and the producer may continue with the new epoch
 * @next_id: the next producer id while a transaction that used up the last epoch is ending; otherwise -1
 */
struct kbr_txn_status {
	struct kbr_txn_producer producer;
	enum kbr_txn_state state;
	s32 timeout_ms;
	s64 start_ms;
	s64 update_ms;
	struct kbr_txn_set *set;
	bool v2;
	s64 next_id;
};

/* The status of an id that has no record */
#define KBR_TXN_NOTHING ((struct kbr_txn_status) { \
	.producer = { .id = -1, .epoch = -1, .last_id = -1, .last_epoch = -1 }, \
	.state = KBR_TXN_EMPTY, \
	.start_ms = -1, \
	.next_id = -1, \
})

/**
 * struct kbr_txn_change - a record that was appended and is not known to be committed
 * @ref: held by the id, and by the request that waits for the change
 * @status: the id's state after the change; its set is moved to the id once the change is @done
 * @bytes: size of the record; 0 for a tombstone
 * @last: the record's offset
 * @failures: the partition's count of failed syncs at the append; a later failure may have lost the record
 * @done: the record is committed or lost (kbr_txn.lock)
 * @err: why the record was lost, or 0
 */
struct kbr_txn_change {
	struct kref ref;
	struct kbr_txn_status status;
	u32 bytes;
	s64 last;
	u32 failures;
	bool done;
	int err;
};

/**
 * struct kbr_txn_mark - the marker of one partition
 * @step: enum kbr_txn_mark_step
 * @part: the partition that the marker was appended to, with a reference on its topic; or NULL. For a deleted topic,
 *	the __transaction_state partition with the record that keeps the marker (txn_owed.c)
 * @last: offset of the appended record
 * @failures: the partition's count of failed syncs at the append; a later failure may have lost the record
 * @to: node.id of the leader, if another broker leads the partition
 */
struct kbr_txn_mark {
	u8 step;
	s32 to;
	struct kbr_partition *part;
	s64 last;
	u32 failures;
};

enum kbr_txn_mark_step {
	KBR_TXN_MARK_DUE,
	KBR_TXN_MARK_WRITTEN,
	KBR_TXN_MARK_REMOTE,	/* another broker leads the partition */
	KBR_TXN_MARK_SENT,	/* the marker was sent to that broker */
	KBR_TXN_MARK_DONE,	/* the marker is committed, or not needed */
};

/**
 * struct kbr_txn - one transactional id; @lock guards the members, unless stated otherwise
 * @ref: kref
 * @node: in kbr_txns.tree (kbr_coord.lock)
 * @txns: the broker's table of transactional ids, a reference
 * @lock: mutex
 * @wait: woken when a change has ended, or the id is @dead
 * @id: the id, owned
 * @partition: the __transaction_state partition that stores this id
 * @dead: the id has left the table
 * @now: the committed state. While a transaction is ending, only @work changes it
 * @change: the uncommitted change, or NULL
 * @bytes: memory charged for this id in kbr_txns.bytes
 * @holder: the client that is charged, which is the last to have initialised a producer
 * @record_bytes: size of the id's newest record
 * @deadline: when the open transaction times out (monotonic). For an internal id that keeps a deleted topic's
 *	markers, the earliest time to discard them
 * @doomed: the open transaction has lost records, and cannot be committed
 * @conn: the newest connection that has added partitions to the open transaction; 0 if unknown
 * @pooled: the producer has returned to an older connection to add partitions
 * @work: completes @change, writes markers
 * @later: runs @work again, after a failure
 * @later_ms: the current delay of @later
 * @waiter: queues @work when a record or marker may be committed
 * @entry: the only entry of @waiter
 * @marks: one entry for each partition in @now.set, while a transaction is ending (@work alone)
 * @marks_count: entries of @marks
 * @marked: all @marks before this index are done (@work alone)
 * @due: number of markers still to be written or sent (@work alone)
 * @msgs: markers that were sent to other brokers (@work alone)
 * @owed: in kbr_txns.owed, while this id keeps a deleted topic's markers
 * @gone: in a temporary list of ids that were removed from the table
 */
struct kbr_txn {
	struct kref ref;
	struct rb_node node;
	struct kbr_txns *txns;
	struct mutex lock;
	wait_queue_head_t wait;
	struct kbr_str id;
	u32 partition;
	bool dead;
	struct kbr_txn_status now;
	struct kbr_txn_change *change;
	size_t bytes;
	u16 holder;
	u32 record_bytes;
	s64 deadline;
	bool doomed;
	unsigned long conn;
	bool pooled;
	struct work_struct work;
	struct delayed_work later;
	unsigned int later_ms;
	struct kbr_waiter waiter;
	struct kbr_waiter_entry entry;
	struct kbr_txn_mark *marks;
	u32 marks_count;
	u32 marked;
	u32 due;
	struct list_head msgs;
	struct hlist_node owed;
	struct list_head gone;
};

/** kbr_txn_raise() - raise the producer epoch, as ending a transaction does in transaction.version 2 */
static inline void kbr_txn_raise(struct kbr_txn_status *status)
{
	status->v2 = true;
	status->producer.last_id = status->producer.id;
	status->producer.last_epoch = status->producer.epoch++;
}

/** kbr_txn_successor() - the producer that may use the id once the transaction of @status has ended */
static inline struct kbr_txn_producer kbr_txn_successor(const struct kbr_txn_status *status)
{
	struct kbr_txn_producer producer = status->producer;

	if (status->next_id >= 0) {
		producer.id = status->next_id;
		producer.epoch = 0;
	}
	return producer;
}

/* txn_own.c */
/** kbr_txn_own_finish_name() - append a number to @name so that it hashes to partition @index; false on failure */
bool kbr_txn_own_finish_name(const struct kbr_coord *coord, char *name, size_t size, u32 index);
/** kbr_txn_own_free() - free the idle ids that were kept for reuse */
void kbr_txn_own_free(struct kbr_txns *txns);

/* txn.c */
/** kbr_txn_get_here() - kbr_txn_find() for callers that have already seen @txns READY */
struct kbr_txn *kbr_txn_get_here(struct kbr_txns *txns, const struct kbr_str *id, s16 *code);
/** kbr_txn_get_or_create() - find or create @id, also while @txns is loading; returns a reference or NULL */
struct kbr_txn *kbr_txn_get_or_create(struct kbr_txns *txns, const struct kbr_str *id);
/** kbr_txn_account_locked() - update the id's memory charge after its partitions have changed */
void kbr_txn_account_locked(struct kbr_txn *txn);
/** kbr_txn_set_holder_locked() - move the id's memory charge to client @holder */
void kbr_txn_set_holder_locked(struct kbr_txn *txn, u16 holder);
/** kbr_txn_has_memory_locked() - do the memory limits allow the transaction of @txn to use @bytes more? */
bool kbr_txn_has_memory_locked(const struct kbr_txn *txn, size_t bytes);
/** kbr_txns_have_memory_for_id() - do the memory limits allow client @holder another transactional id of @len bytes? */
bool kbr_txns_have_memory_for_id(const struct kbr_txns *txns, u16 holder, size_t len);

/** kbr_txns_of() - broker->txns, or NULL while @broker starts; after a non-NULL result, plain reads are safe */
static inline struct kbr_txns *kbr_txns_of(const struct kbr_broker *broker)
{
	return smp_load_acquire(&broker->txns);	/* pairs with kbr_txns_start() */
}

/** kbr_txn_wake_locked() - wake the requests that wait for the id, so that they retry */
void kbr_txn_wake_locked(struct kbr_txn *txn);
/**
 * kbr_txn_abort_locked() - abort the open transaction, and raise the epoch
 * @fence: forbid the producer to continue; producers before transaction.version 2 are always fenced
 */
int kbr_txn_abort_locked(struct kbr_txn *txn, bool fence);
/** kbr_txns_forget() - drop the ids of partition @index, which this broker no longer coordinates */
void kbr_txns_forget(struct kbr_coord *coord, u32 index);

/* txn_marker.c */
void kbr_txn_work(struct work_struct *work);
void kbr_txn_later_work(struct work_struct *work);
/** kbr_txn_kick_locked() - queue the id's work, unless the id is dead */
void kbr_txn_kick_locked(struct kbr_txn *txn);
/** kbr_txn_marks_free() - free the marker state and recall unsent markers; must not race with @txn->work */
void kbr_txn_marks_free(struct kbr_txn *txn);

#endif /* _KBR_TXN_TXN_INTERNAL_H */
