/* SPDX-License-Identifier: GPL-2.0-only */
/* Transactional ids that a broker generates for device transactions; see txn_own.c. */
#ifndef _KBR_TXN_TXN_OWN_H
#define _KBR_TXN_TXN_OWN_H

#include <linux/types.h>

#include "base/base64.h"
#include "codec/wire.h"

struct kbr_broker;

/* Prefix of the generated ids; a UUID and a number follow */
#define KBR_TXN_OWN_PREFIX	"__kbroker-"
#define KBR_TXN_OWN_ID_SIZE	(sizeof(KBR_TXN_OWN_PREFIX) + KBR_UUID_TEXT_LEN + 12)

/**
 * kbr_txn_own_take() - get an unused transactional id that this broker coordinates
 * @id: out: the NUL-terminated id, for kbr_txn_init()
 *
 * Return: 0; an error of kbr_txns_ready(), which creates the topic; -EHOSTDOWN if this broker coordinates no
 * partition now. It has then asked the controller for one, if it is eligible, and the caller should retry.
 * -ENOSPC instead, without asking, if its disk is full.
 */
int kbr_txn_own_take(struct kbr_broker *broker, char id[KBR_TXN_OWN_ID_SIZE]);
/** kbr_txn_own_return() - make @id available for reuse, after its transaction has ended */
void kbr_txn_own_return(struct kbr_broker *broker, const char *id);
/** kbr_txn_is_own() - true if @id has the reserved prefix, which only brokers may use */
bool kbr_txn_is_own(const struct kbr_str *id);

#endif /* _KBR_TXN_TXN_OWN_H */
