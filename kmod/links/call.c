// SPDX-License-Identifier: GPL-2.0-only
/* Sends calls to another broker, one at a time. The callers build them and handle the responses (remote/call.h). */
#include "links/fetcher.h"
#include "remote/call.h"

static bool kbr_link_put_call(struct kbr_link *link)
{
	struct kbr_broker *broker = link->fetcher->broker;
	struct kbr_call *call;
	size_t at;

	if (link->call)
		return false;
	call = kbr_call_next(broker, link->peer, link->ops == &kbr_slow_call_ops);
	if (!call)
		return false;
	link->call = call;
	at = kbr_link_begin_request(link, call->key, call->version);
	kbr_put_raw(&link->out, call->body.buf, call->body.len);
	kbr_link_end_request(link, at);
	return true;
}

static int kbr_link_take_call(struct kbr_link *link, void *buf, size_t len)
{
	struct kbr_call *call = link->call;
	struct kbr_wire_reader r;

	if (!call)
		return -EPROTO;
	kbr_wire_reader_init(&r, buf, len, call->body.flexible);
	if (kbr_get_s32(&r) != link->correlation)
		return -EPROTO;
	kbr_get_tags(&r);
	if (r.bad)
		return -EPROTO;
	link->in_flight--;
	link->moved = ktime_get();
	link->call = NULL;
	kbr_call_end(link->fetcher->broker, call, 0, r.at, kbr_wire_reader_left(&r));
	return 0;
}

static void kbr_link_call_closed(struct kbr_link *link)
{
	struct kbr_call *call = link->call;

	link->call = NULL;
	if (call)
		kbr_call_end(link->fetcher->broker, call, -ECONNRESET, NULL, 0);
}

static bool kbr_link_calls_wait(struct kbr_broker *broker, s32 peer)
{
	return kbr_calls_wait_for(broker, peer, false);
}

static bool kbr_link_slow_calls_wait(struct kbr_broker *broker, s32 peer)
{
	return kbr_calls_wait_for(broker, peer, true);
}

const struct kbr_link_ops kbr_call_ops = {
	.what = "sending requests to",
	.waits = kbr_link_calls_wait,
	.put = kbr_link_put_call,
	.take = kbr_link_take_call,
	.closed = kbr_link_call_closed,
};

const struct kbr_link_ops kbr_slow_call_ops = {
	.what = "storing the state of queues at",
	.waits = kbr_link_slow_calls_wait,
	.put = kbr_link_put_call,
	.take = kbr_link_take_call,
	.closed = kbr_link_call_closed,
};
