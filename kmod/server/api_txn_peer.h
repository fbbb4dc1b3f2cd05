/* SPDX-License-Identifier: GPL-2.0-only */
/* AddPartitionsToTxn 4: start(), resume() and drop() of its handler; see api_txn_peer.c. */
#ifndef _KBR_SERVER_API_TXN_PEER_H
#define _KBR_SERVER_API_TXN_PEER_H

#include "server/request.h"

enum kbr_request_state kbr_txn_peer_start(struct kbr_request *req);
enum kbr_request_state kbr_txn_peer_run(struct kbr_request *req, bool expired);
void kbr_txn_peer_drop(struct kbr_request *req);

#endif /* _KBR_SERVER_API_TXN_PEER_H */
