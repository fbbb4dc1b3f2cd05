/* SPDX-License-Identifier: GPL-2.0-only */
/* The lags in an answer to DescribeShareGroupOffsets; see share_lag.c. */
#ifndef _KBR_SERVER_SHARE_LAG_H
#define _KBR_SERVER_SHARE_LAG_H

#include "codec/share_state.h"
#include "server/group_request.h"

/** kbr_share_lag_put() - write the lag of @part, whose state is @sum, or -1 until its leader has answered */
void kbr_share_lag_put(struct kbr_request *req, struct kbr_partition *part, const struct kbr_share_summary *sum);
/** kbr_share_lag_ask() - the reply is written: ask the leaders; true: there is nothing to wait for */
bool kbr_share_lag_ask(struct kbr_request *req, struct kbr_group_request *greq);
/** kbr_share_lag_again() - take their answers; true: all have come */
bool kbr_share_lag_again(struct kbr_request *req, struct kbr_group_request *greq);
/** kbr_share_lag_drop() - give up the answers that have not come */
void kbr_share_lag_drop(struct kbr_request *req, struct kbr_group_request *greq);

#endif /* _KBR_SERVER_SHARE_LAG_H */
