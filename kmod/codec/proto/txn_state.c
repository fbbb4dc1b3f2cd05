// SPDX-License-Identifier: GPL-2.0-only OR LGPL-2.1-or-later
/* The states of a transactional id; see txn_state.h. */
#include <linux/kernel.h>

#include "codec/proto/txn_state.h"

#define FROM(state)	(1u << KBR_TXN_##state)
#define COMPLETE	(FROM(COMPLETE_COMMIT) | FROM(COMPLETE_ABORT))

/**
 * struct kbr_txn_state_row - a state's name and its valid predecessors
 * @name: the name that Kafka uses
 * @from: a bit for each state that may come before it
 */
struct kbr_txn_state_row {
	const char *name;
	unsigned int from;
};

static const struct kbr_txn_state_row kbr_txn_states[KBR_TXN_STATES] = {
	[KBR_TXN_EMPTY] = { "Empty", FROM(EMPTY) | COMPLETE },
	[KBR_TXN_ONGOING] = { "Ongoing", FROM(ONGOING) | FROM(EMPTY) | COMPLETE },
	[KBR_TXN_PREPARE_COMMIT] = { "PrepareCommit", FROM(ONGOING) },
	[KBR_TXN_PREPARE_ABORT] = { "PrepareAbort", FROM(ONGOING) | FROM(EMPTY) | COMPLETE },
	[KBR_TXN_COMPLETE_COMMIT] = { "CompleteCommit", FROM(PREPARE_COMMIT) },
	[KBR_TXN_COMPLETE_ABORT] = { "CompleteAbort", FROM(PREPARE_ABORT) },
	[KBR_TXN_DEAD] = { "Dead", FROM(EMPTY) | COMPLETE },
};

const char *kbr_txn_state_name(enum kbr_txn_state state)
{
	return kbr_txn_states[state].name;
}

enum kbr_txn_state kbr_txn_state_find(const struct kbr_str *name)
{
	enum kbr_txn_state state;

	for (state = 0; state < KBR_TXN_STATES; state++)
		if (kbr_str_equal(name, kbr_txn_states[state].name))
			break;
	return state;
}

bool kbr_txn_state_may(enum kbr_txn_state from, enum kbr_txn_state to)
{
	return kbr_txn_states[to].from & 1u << from;
}

enum kbr_txn_end kbr_txn_end_in(enum kbr_txn_state state, bool commit)
{
	switch (state) {
	case KBR_TXN_ONGOING:
		return KBR_TXN_END_BEGIN;
	case KBR_TXN_COMPLETE_COMMIT:
		return commit ? KBR_TXN_END_DONE : KBR_TXN_END_INVALID;
	case KBR_TXN_COMPLETE_ABORT:
		return commit ? KBR_TXN_END_INVALID : KBR_TXN_END_DONE;
	default:
		return KBR_TXN_END_INVALID;
	}
}

enum kbr_txn_end kbr_txn_end_v2(enum kbr_txn_state state, const struct kbr_txn_producer *now,
				bool raised, s64 id, s16 epoch, bool commit)
{
	if (id == now->id && epoch == now->epoch && epoch <= KBR_TXN_EPOCH_LAST)
		return state == KBR_TXN_ONGOING || !commit ? KBR_TXN_END_BEGIN : KBR_TXN_END_INVALID;
	if (!raised || !(COMPLETE & 1u << state) || id != now->last_id || epoch != now->last_epoch)
		return KBR_TXN_END_FENCED;
	/* The transaction has timed out. Clients recover from this error as in the old protocol. */
	if (state == KBR_TXN_COMPLETE_ABORT && commit)
		return KBR_TXN_END_FENCED;
	return kbr_txn_end_in(state, commit);
}

enum kbr_txn_init kbr_txn_init_next(const struct kbr_txn_producer *now, s64 id, s16 epoch,
				    struct kbr_txn_producer *next)
{
	bool named = id >= 0;

	*next = *now;
	if (now->epoch >= 0 && named) {
		if (id == now->last_id && epoch == now->last_epoch)
			return KBR_TXN_INIT_REPEAT;
		if (id != now->id || epoch != now->epoch)
			return KBR_TXN_INIT_FENCED;
	}
	next->last_id = named ? id : -1;
	next->last_epoch = named ? epoch : -1;
	if (now->epoch >= KBR_TXN_EPOCH_LAST) {
		next->epoch = 0;
		return KBR_TXN_INIT_NEW_ID;
	}
	next->epoch = now->epoch + 1;
	return KBR_TXN_INIT_NEXT;
}
