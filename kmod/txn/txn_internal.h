/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Private to kmod/txn; txn.h explains transactions.
 *
 * txn.c		the broker's table of transactional ids, lifetimes, time-outs
 * txn_request.c	what producers ask for
 * txn_log.c		__transaction_state: changes and their end, loading
 * txn_marker.c		writes markers and ends transactions, in the id's own work
 * txn_outbox.c		messages to other brokers
 * txn_own.c		ids of the broker's own, for devices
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
 * @broker: its broker; valid until @coord is STOPPED
 * @coord: __transaction_state; its lock guards @tree
 * @tree: ids
 * @bytes: memory that they hold
 * @holdings: the same by client
 * @outbox_lock: guards @msgs, @own and @owed
 * @msgs: to other brokers, that were not sent, oldest first
 * @answers: woken when a message is answered, or an id leaves @owed
 * @own: ids of the broker's own that no transaction uses now, see txn_own.c (@outbox_lock)
 * @owed: stand-ins that owe markers, by producer id. Their state does not change while they are here
 * @elect_ms: the controller is not asked for a partition for such ids before (monotonic)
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
 * struct kbr_txn_status - what __transaction_state says of an id
 * @producer: who may use it; epoch -1: nobody, there is no record
 * @state: its state
 * @timeout_ms: how long a transaction may stay open
 * @start_ms: when the transaction began (wall clock), -1 none did
 * @update_ms: time of the record
 * @set: partitions of the transaction, a reference, or NULL
 * @v2: a request of transaction.version 2 has led to it. If the transaction is ending or complete,
 *	its end has raised the epoch, and the producer may go on with that one
 * @next_id: while a transaction with the last epoch is ending: the next producer id; else -1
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

/* Of an id without a record */
#define KBR_TXN_NOTHING ((struct kbr_txn_status) { \
	.producer = { .id = -1, .epoch = -1, .last_id = -1, .last_epoch = -1 }, \
	.state = KBR_TXN_EMPTY, \
	.start_ms = -1, \
	.next_id = -1, \
})

/**
 * struct kbr_txn_change - a record that was appended and is not known to be committed
 * @ref: kref: the id, and the request that waits for it
 * @status: what the id is afterwards; without its @set once the change is @done
 * @bytes: size of the record, 0 a tombstone
 * @last: its offset
 * @failures: kbr_produce.failures of the append
 * @done: it is committed, or lost (kbr_txn.lock)
 * @err: why it is lost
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
 * @part: partition that the marker was appended to, or the record of its stand-in; with a reference on
 *	its topic, or NULL
 * @last: its offset
 * @failures: kbr_produce.failures of the append
 * @to: REMOTE: node.id of the leader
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
	KBR_TXN_MARK_SENT,	/* likewise, and it was told */
	KBR_TXN_MARK_DONE,	/* it is committed, or not needed */
};

/**
 * struct kbr_txn - one transactional id; what is not said otherwise is guarded by @lock
 * @ref: kref
 * @node: in kbr_txns.tree (kbr_coord.lock)
 * @txns: a reference
 * @lock: mutex
 * @wait: woken when a change has ended, or the id is @dead
 * @id: the id, owned
 * @partition: of __transaction_state
 * @dead: it is out of the table
 * @now: its committed state. While a transaction is ending, only @work changes it
 * @change: the change under way, or NULL
 * @bytes: memory accounted to it in kbr_txns.bytes
 * @holder: the client for whom that counts: the one that last asked for a producer
 * @record_bytes: size of its newest record
 * @deadline: when its transaction is aborted; a stand-in does not give up before (monotonic)
 * @doomed: its open transaction has lost records, and cannot be committed
 * @work: completes @change, writes markers
 * @later: runs @work again, after a failure
 * @later_ms: how long that waits
 * @waiter: queues @work when a record or marker may be committed
 * @entry: of @waiter
 * @marks: of each partition in @now.set, while a transaction is ending (@work alone)
 * @marks_count: entries of @marks
 * @marked: those before it are done (@work alone)
 * @due: markers that are to be written or sent (@work alone)
 * @msgs: markers that were sent to other brokers (@work alone)
 * @owed: in kbr_txns.owed
 * @gone: on its way out of the table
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

/** kbr_txn_raise() - transaction.version 2: a transaction ends with the next epoch */
static inline void kbr_txn_raise(struct kbr_txn_status *status)
{
	status->v2 = true;
	status->producer.last_id = status->producer.id;
	status->producer.last_epoch = status->producer.epoch++;
}

/** kbr_txn_successor() - who may use the id when the transaction of @status has ended */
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
/** kbr_txn_own_finish_name() - append a number to @name, so that it is in partition @index; false: none fits */
bool kbr_txn_own_finish_name(const struct kbr_coord *coord, char *name, size_t size, u32 index);
/** kbr_txn_own_free() - free what is kept for the next transactions */
void kbr_txn_own_free(struct kbr_txns *txns);

/* txn.c */
/** kbr_txn_get_here() - kbr_txn_find(), once @txns has been READY */
struct kbr_txn *kbr_txn_get_here(struct kbr_txns *txns, const struct kbr_str *id, s16 *code);
/** kbr_txn_get_or_create() - find or create @id, in any state of @txns (load); a reference or NULL */
struct kbr_txn *kbr_txn_get_or_create(struct kbr_txns *txns, const struct kbr_str *id);
/** kbr_txn_account_locked() - the id's partitions have changed: so has its memory */
void kbr_txn_account_locked(struct kbr_txn *txn);
/** kbr_txn_set_holder_locked() - the id's memory counts for @holder from now on */
void kbr_txn_set_holder_locked(struct kbr_txn *txn, u16 holder);
/** kbr_txn_has_memory_locked() - may its transaction use @bytes more? */
bool kbr_txn_has_memory_locked(const struct kbr_txn *txn, size_t bytes);
/** kbr_txns_have_memory_for_id() - may @holder have another id, of @len bytes? */
bool kbr_txns_have_memory_for_id(const struct kbr_txns *txns, u16 holder, size_t len);

/** kbr_txns_of() - NULL while @broker starts. Once a caller has seen it set, it may read the field itself. */
static inline struct kbr_txns *kbr_txns_of(const struct kbr_broker *broker)
{
	return smp_load_acquire(&broker->txns);	/* pairs with kbr_txns_start() */
}

/** kbr_txn_wake_locked() - requests that wait for the id should ask again */
void kbr_txn_wake_locked(struct kbr_txn *txn);
/**
 * kbr_txn_abort_locked() - abort the open transaction, and raise the epoch
 * @fence: its producer may not go on. One of the old protocol never may
 */
int kbr_txn_abort_locked(struct kbr_txn *txn, bool fence);
/** kbr_txns_forget() - this broker no longer coordinates the ids of partition @index */
void kbr_txns_forget(struct kbr_coord *coord, u32 index);

#endif /* _KBR_TXN_TXN_INTERNAL_H */
