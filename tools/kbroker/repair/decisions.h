/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The outcomes of a log's transactions, as far as __transaction_state still has them. */
#ifndef KBROKER_TOOL_REPAIR_DECISIONS_H
#define KBROKER_TOOL_REPAIR_DECISIONS_H

#include "log/inventory.h"

/* The transactional ids of devices */
#define KB_OWN_PREFIX	"__kbroker-"
/* Such an id keeps the decision for a deleted topic, and has no producer of its own. */
#define KB_OWED_PREFIX	KB_OWN_PREFIX "owed:"

enum kb_outcome { KB_TXN_GOES_ON, KB_TXN_COMMITTED, KB_TXN_ABORTED, KB_TXN_UNKNOWN };

/**
 * struct kb_txn_key - identifies a transaction in a log
 * @producer: its producer
 * @epoch: the producer epoch of its batches
 * @after: the time of the producer's marker before it, or -1
 * @next: no later marker can be missing, so it is the producer's first transaction since then
 */
struct kb_txn_key {
	int64_t producer;
	int16_t epoch;
	int64_t after;
	bool next;
};

/**
 * struct kb_decisions - the records of __transaction_state, as they concern one log
 * @log: that log
 * @states: the records, in their order
 * @count: number of @states
 * @run: counts the places where records are missing
 * @next: the offset behind the last record
 */
struct kb_decisions {
	const struct kb_log *log;
	struct kb_txn_state *states;
	size_t count;
	size_t run;
	int64_t next;
};

/** kb_decisions_read() - KB_OK or KB_REFUSED (reported); the caller frees @all->states */
int kb_decisions_read(struct kb_decisions *all, const struct kb_brokerdir *inv,
		      const struct kb_log *log);
enum kb_outcome kb_decisions_find(const struct kb_decisions *all, const struct kb_txn_key *key);

#endif /* KBROKER_TOOL_REPAIR_DECISIONS_H */
