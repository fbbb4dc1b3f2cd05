/* SPDX-License-Identifier: GPL-2.0-only OR LGPL-2.1-or-later */
/*
 * The states of a transactional id, and what Kafka's requests do in each of
 * them. Tables and rules only: txn/txn.h has the coordinator.
 *
 * A producer takes over a transactional id with InitProducerId, which raises the id's producer epoch. Requests
 * and batches of earlier epochs are refused ("fenced"). With transaction.version 2 (KIP-890) the end of each
 * transaction raises the epoch, too, so that a delayed request cannot become part of the next transaction.
 */
#ifndef _KBR_CODEC_PROTO_TXN_STATE_H
#define _KBR_CODEC_PROTO_TXN_STATE_H

#include <linux/types.h>

#include "codec/wire.h"

/** enum kbr_txn_state - numbers as in the records of __transaction_state */
enum kbr_txn_state {
	KBR_TXN_EMPTY,			/* no transaction yet, or a new producer */
	KBR_TXN_ONGOING,
	KBR_TXN_PREPARE_COMMIT,		/* decided; markers are being written */
	KBR_TXN_PREPARE_ABORT,
	KBR_TXN_COMPLETE_COMMIT,
	KBR_TXN_COMPLETE_ABORT,
	KBR_TXN_DEAD,			/* the id has expired */
	KBR_TXN_STATES,
};

/* The last epoch that a producer can get. After it, the producer gets a new producer id. */
#define KBR_TXN_EPOCH_LAST	32766

/* The transaction.version in which EndTxn raises the epoch, and partitions are added by writing to them */
#define KBR_TXN_VERSION_2	2

/** kbr_txn_state_name() - return the name of @state in ListTransactions, such as "CompleteCommit" */
const char *kbr_txn_state_name(enum kbr_txn_state state);
/** kbr_txn_state_find() - the state of that name, or KBR_TXN_STATES */
enum kbr_txn_state kbr_txn_state_find(const struct kbr_str *name);
/** kbr_txn_state_may() - is the transition from @from to @to valid? */
bool kbr_txn_state_may(enum kbr_txn_state from, enum kbr_txn_state to);

/** kbr_txn_state_ending() - is the outcome decided, while markers are still being written? */
static inline bool kbr_txn_state_ending(enum kbr_txn_state state)
{
	return state == KBR_TXN_PREPARE_COMMIT || state == KBR_TXN_PREPARE_ABORT;
}

/** enum kbr_txn_end - the actions for an EndTxn request */
enum kbr_txn_end {
	KBR_TXN_END_BEGIN,	/* end the transaction */
	KBR_TXN_END_DONE,	/* a retry: the transaction has ended with this outcome */
	KBR_TXN_END_INVALID,
	KBR_TXN_END_FENCED,	/* only from kbr_txn_end_v2() */
};

/** kbr_txn_end_in() - choose the action for EndTxn in @state; the caller must first wait out a PREPARE_* state */
enum kbr_txn_end kbr_txn_end_in(enum kbr_txn_state state, bool commit);

/**
 * struct kbr_txn_producer - the producer that owns a transactional id
 * @id: producer id
 * @epoch: producer epoch; -1 if none was assigned yet
 * @last_id: the producer id in the request that obtained @epoch, or -1
 * @last_epoch: the epoch in that request; a retry of the request gets the same response
 */
struct kbr_txn_producer {
	s64 id;
	s16 epoch;
	s64 last_id;
	s16 last_epoch;
};

/**
 * kbr_txn_end_v2() - choose the action for EndTxn with transaction.version 2; @state must not be PREPARE_*
 * @now: the current owner of the transactional id
 * @raised: the epoch in @now was raised by the end of the owner's last transaction
 * @id: the producer id in the request
 * @epoch: the producer epoch in the request
 *
 * A transaction without partitions may be aborted, because its first batch may be in flight.
 */
enum kbr_txn_end kbr_txn_end_v2(enum kbr_txn_state state, const struct kbr_txn_producer *now,
				bool raised, s64 id, s16 epoch, bool commit);

/** enum kbr_txn_init - the actions for an InitProducerId request */
enum kbr_txn_init {
	KBR_TXN_INIT_NEXT,	/* raise the epoch */
	KBR_TXN_INIT_NEW_ID,	/* assign a new producer id: the epochs are exhausted */
	KBR_TXN_INIT_REPEAT,	/* a retry: send the same response again */
	KBR_TXN_INIT_FENCED,	/* another producer has taken over */
};

/**
 * kbr_txn_init_next() - decide on InitProducerId for a transactional id that @now owns
 * @id: the producer id in the request; -1 for a producer that has just started
 * @epoch: the producer epoch in the request
 * @next: out: the new owner. For KBR_TXN_INIT_NEW_ID, the caller sets @next->id
 */
enum kbr_txn_init kbr_txn_init_next(const struct kbr_txn_producer *now, s64 id, s16 epoch,
				    struct kbr_txn_producer *next);

#endif /* _KBR_CODEC_PROTO_TXN_STATE_H */
