/* SPDX-License-Identifier: GPL-2.0-only OR LGPL-2.1-or-later */
/*
 * The states of a transactional id, and what Kafka's requests do in each of
 * them. Tables and rules only: txn/txn.h has the coordinator.
 *
 * A producer takes over a transactional id with InitProducerId, which raises the
 * id's producer epoch. Requests and batches of earlier epochs are refused
 * ("fenced"). In the protocol of transaction.version 2 (KIP-890) the end of each
 * transaction raises the epoch, too, so that nothing that comes late can become a
 * part of the next one.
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

/* The last epoch that a producer can get; the next one gets another producer id */
#define KBR_TXN_EPOCH_LAST	32766

/* The transaction.version in which EndTxn raises the epoch, and partitions are added by writing to them */
#define KBR_TXN_VERSION_2	2

/** kbr_txn_state_name() - as ListTransactions has it ("CompleteCommit") */
const char *kbr_txn_state_name(enum kbr_txn_state state);
/** kbr_txn_state_find() - the state of that name, or KBR_TXN_STATES */
enum kbr_txn_state kbr_txn_state_find(const struct kbr_str *name);
/** kbr_txn_state_may() - may an id go from @from to @to? */
bool kbr_txn_state_may(enum kbr_txn_state from, enum kbr_txn_state to);

/** kbr_txn_state_ending() - is a transaction decided, and its markers are not all written? */
static inline bool kbr_txn_state_ending(enum kbr_txn_state state)
{
	return state == KBR_TXN_PREPARE_COMMIT || state == KBR_TXN_PREPARE_ABORT;
}

/** enum kbr_txn_end - what EndTxn does */
enum kbr_txn_end {
	KBR_TXN_END_BEGIN,	/* end the transaction */
	KBR_TXN_END_DONE,	/* it has ended so: the request is a repeat */
	KBR_TXN_END_INVALID,
	KBR_TXN_END_FENCED,	/* of kbr_txn_end_v2() alone */
};

/** kbr_txn_end_in() - what EndTxn does in @state; while a transaction is ending, it waits first */
enum kbr_txn_end kbr_txn_end_in(enum kbr_txn_state state, bool commit);

/**
 * struct kbr_txn_producer - who may use a transactional id
 * @id: producer id
 * @epoch: its epoch, -1: nobody has one yet
 * @last_id: what the producer named in the request that gave it @epoch, -1: nothing
 * @last_epoch: likewise; a repeat of that request gets the same answer
 */
struct kbr_txn_producer {
	s64 id;
	s16 epoch;
	s64 last_id;
	s16 last_epoch;
};

/**
 * kbr_txn_end_v2() - what EndTxn of transaction.version 2 does in @state, which is not an ending one
 * @now: who may use the id
 * @raised: the end of the last transaction has raised the epoch of @now for its producer
 * @id: what the request names
 * @epoch: likewise
 *
 * It may abort a transaction that has no partition yet: its first batch may be on the way.
 */
enum kbr_txn_end kbr_txn_end_v2(enum kbr_txn_state state, const struct kbr_txn_producer *now,
				bool raised, s64 id, s16 epoch, bool commit);

/** enum kbr_txn_init - what InitProducerId does */
enum kbr_txn_init {
	KBR_TXN_INIT_NEXT,	/* the next epoch */
	KBR_TXN_INIT_NEW_ID,	/* another producer id: its epochs are used up */
	KBR_TXN_INIT_REPEAT,	/* the answer was lost: the same again */
	KBR_TXN_INIT_FENCED,	/* another producer has taken over */
};

/**
 * kbr_txn_init_next() - the producer that follows @now
 * @id: what the request names; -1: a producer that has just started
 * @epoch: likewise
 * @next: out: who may use the id from now on. NEW_ID: the caller sets @next->id
 */
enum kbr_txn_init kbr_txn_init_next(const struct kbr_txn_producer *now, s64 id, s16 epoch,
				    struct kbr_txn_producer *next);

#endif /* _KBR_CODEC_PROTO_TXN_STATE_H */
