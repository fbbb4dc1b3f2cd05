/* SPDX-License-Identifier: GPL-2.0-only */
/* The lags in an answer to DescribeShareGroupOffsets; see share_lag.c. */
#ifndef _KBR_SERVER_SHARE_LAG_H
#define _KBR_SERVER_SHARE_LAG_H

#include "codec/share_state.h"
#include "server/group_request.h"

/** kbr_share_lag_put() - write the lag of @part, whose state is @sum, or -1 until its leader has answered */
void kbr_share_lag_put(struct kbr_request *req, struct kbr_partition *part, const struct kbr_share_summary *sum);
/** kbr_share_lag_ask() - query the leaders once the reply is written; true if there is nothing to wait for */
bool kbr_share_lag_ask(struct kbr_request *req, struct kbr_group_request *greq);
/** kbr_share_lag_again() - patch the leaders' responses into the reply; true if no call is pending */
bool kbr_share_lag_again(struct kbr_request *req, struct kbr_group_request *greq);
/** kbr_share_lag_drop() - abandon the pending calls, whose lags stay -1 */
void kbr_share_lag_drop(struct kbr_request *req, struct kbr_group_request *greq);

#endif /* _KBR_SERVER_SHARE_LAG_H */
