/* SPDX-License-Identifier: GPL-2.0-only */
/* Transactional ids of the brokers themselves, for transactions of devices; see txn_own.c. */
#ifndef _KBR_TXN_TXN_OWN_H
#define _KBR_TXN_TXN_OWN_H

#include <linux/types.h>

#include "base/base64.h"
#include "codec/wire.h"

struct kbr_broker;

/* What such ids begin with; a UUID and a number follow */
#define KBR_TXN_OWN_PREFIX	"__kbroker-"
#define KBR_TXN_OWN_ID_SIZE	(sizeof(KBR_TXN_OWN_PREFIX) + KBR_UUID_TEXT_LEN + 12)

/**
 * kbr_txn_own_take() - a transactional id that this broker coordinates and that nobody uses
 * @id: out: terminated; for kbr_txn_init()
 *
 * Return: 0; what kbr_txns_ready() does, which creates the topic; -EHOSTDOWN: this broker coordinates
 * none now. It has asked the controller for a partition if it can have one: call again.
 */
int kbr_txn_own_take(struct kbr_broker *broker, char id[KBR_TXN_OWN_ID_SIZE]);
/** kbr_txn_own_return() - the transaction of @id has ended: another one may use the id */
void kbr_txn_own_return(struct kbr_broker *broker, const char *id);
/** kbr_txn_is_own() - is @id such an id? Only brokers may use them */
bool kbr_txn_is_own(const struct kbr_str *id);

#endif /* _KBR_TXN_TXN_OWN_H */
