// SPDX-License-Identifier: GPL-2.0-only
/* ShareCalls, a private request between brokers of a cluster about share groups (share/call.h). */
#include <linux/slab.h>

#include "server/request.h"
#include "share/call.h"

struct kbr_share_calls_request {
	struct kbr_share_answers *answers;
	struct kbr_waiter_entry entries[KBR_GROUP_WAIT_ENTRIES];
};

static enum kbr_request_state kbr_share_calls_resume(struct kbr_request *req, bool expired)
{
	struct kbr_share_calls_request *calls = req->priv;
	struct kbr_group_wait *wait, *added = NULL;

	while ((wait = kbr_share_answers_settle(calls->answers, &req->reply)) && !expired) {
		if (wait == added)
			return KBR_REQUEST_PARKED;
		kbr_waiter_drop(&req->waiter);
		kbr_group_wait_add(wait, &req->waiter);
		added = wait;
	}
	return KBR_REQUEST_DONE;
}

static enum kbr_request_state kbr_share_calls_start(struct kbr_request *req)
{
	struct kbr_share_calls_request *calls;
	s32 peer = kbr_request_peer(req, NULL);

	if (peer < 0) {
		kbr_put_count(&req->reply, 0);
		req->refused = "the client is not a broker of the cluster";
		return KBR_REQUEST_DONE;
	}
	calls = kzalloc(sizeof(*calls), GFP_KERNEL);
	if (!calls)
		return KBR_REQUEST_CLOSE;
	calls->answers = kbr_share_serve(kbr_request_broker(req), peer, &req->body, &req->reply);
	if (IS_ERR(calls->answers)) {
		kfree(calls);
		return KBR_REQUEST_CLOSE;
	}
	req->priv = calls;
	kbr_request_park(req, calls->entries, KBR_SHARE_SERVE_MS);
	return kbr_share_calls_resume(req, false);
}

static void kbr_share_calls_drop(struct kbr_request *req)
{
	struct kbr_share_calls_request *calls = req->priv;

	if (!calls)
		return;
	kbr_waiter_drop(&req->waiter);
	kbr_share_answers_free(calls->answers);
	kfree(calls);
}

const struct kbr_handler kbr_handle_share_calls = {
	.start = kbr_share_calls_start,
	.resume = kbr_share_calls_resume,
	.drop = kbr_share_calls_drop,
};
