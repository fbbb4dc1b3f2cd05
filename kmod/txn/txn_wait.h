/* SPDX-License-Identifier: GPL-2.0-only */
/* Blocking requests to the transaction coordinator, for callers that can sleep. */
#ifndef _KBR_TXN_TXN_WAIT_H
#define _KBR_TXN_TXN_WAIT_H

#include "txn/txn.h"

/**
 * struct kbr_txn_call - a request that is tried until it is answered
 * @progress: initially zeroed; the caller must release it with kbr_txn_progress_drop()
 * @try: calls a request function such as kbr_txn_init() with @progress, and returns its result
 */
struct kbr_txn_call {
	struct kbr_txn_progress progress;
	s16 (*try)(struct kbr_broker *broker, struct kbr_txn_call *call);
};

/**
 * kbr_txn_call_wait() - sleep until @call is answered
 * @mode: TASK_INTERRUPTIBLE, TASK_KILLABLE or TASK_IDLE
 * @ms: timeout
 *
 * After -EINTR or -ETIMEDOUT, the caller may call this function again with the same @call.
 *
 * Return: 0 with the answer in @code; -EINTR a signal; -ETIMEDOUT.
 */
int kbr_txn_call_wait(struct kbr_broker *broker, struct kbr_txn_call *call, unsigned int mode,
		      unsigned int ms, s16 *code);

#endif /* _KBR_TXN_TXN_WAIT_H */
