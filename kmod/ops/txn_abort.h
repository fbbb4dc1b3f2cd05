/* SPDX-License-Identifier: GPL-2.0-only */
/* Transactions that an administrator aborts. */
#ifndef _KBR_OPS_TXN_ABORT_H
#define _KBR_OPS_TXN_ABORT_H

#include "txn/txn.h"

/**
 * kbr_txn_abort_of() - abort the transaction of an id that this broker coordinates
 *
 * Fences the current producer as if a new one had taken over the id, and waits until the transaction has ended.
 *
 * Context: process; sleeps. Return: 0; -ETIMEDOUT the abort is still in progress; -EINTR; -EREMOTE another broker
 * coordinates the id by now; -EINVAL the transaction has already ended; -EAGAIN try again.
 */
int kbr_txn_abort_of(struct kbr_broker *broker, const struct kbr_txn_info *info);

#endif /* _KBR_OPS_TXN_ABORT_H */
