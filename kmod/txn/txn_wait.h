/* SPDX-License-Identifier: GPL-2.0-only */
/* Requests to the coordinator of transactions for callers that can sleep. */
#ifndef _KBR_TXN_TXN_WAIT_H
#define _KBR_TXN_TXN_WAIT_H

#include "txn/txn.h"

/**
 * struct kbr_txn_call - a request that is tried until it is answered
 * @progress: zeroed; kbr_txn_progress_drop() is the caller's
 * @try: calls kbr_txn_init(), kbr_txn_add(), ... with @progress, and returns what they do
 */
struct kbr_txn_call {
	struct kbr_txn_progress progress;
	s16 (*try)(struct kbr_broker *broker, struct kbr_txn_call *call);
};

/**
 * kbr_txn_call_wait() - sleep until @call is answered
 * @mode: TASK_INTERRUPTIBLE, TASK_KILLABLE or TASK_IDLE
 * @ms: how long it may take
 *
 * It can be called again with the same @call if it returns -EINTR or -ETIMEDOUT.
 *
 * Return: 0 with the answer in @code; -EINTR a signal; -ETIMEDOUT.
 */
int kbr_txn_call_wait(struct kbr_broker *broker, struct kbr_txn_call *call, unsigned int mode,
		      unsigned int ms, s16 *code);

#endif /* _KBR_TXN_TXN_WAIT_H */
