// SPDX-License-Identifier: GPL-2.0-only
/*
 * The lag of a share group's partition depends on the high watermark, which only the partition's leader knows. Each
 * other leader is sent a ListOffsets request, and the results are patched into the reply.
 */
#include <linux/mm.h>

#include "broker/replica.h"
#include "remote/call.h"
#include "server/share_lag.h"

/* Most partitions in one ListOffsets request, and the API version used */
#define KBR_SHARE_LAG_PARTS	1024
#define KBR_SHARE_LAG_VERSION	1

/** struct kbr_share_lag - a lag field at byte @at of the reply: @count records plus all offsets from @next on */
struct kbr_share_lag {
	u32 at;
	u32 count;
	s64 next;
};

/** struct kbr_share_lags - a ListOffsets @call to one leader for @count @lags; sent if @started; listed by @next */
struct kbr_share_lags {
	struct kbr_share_lags *next;
	struct kbr_call *call;
	bool started;
	u32 count;
	struct kbr_share_lag lags[KBR_SHARE_LAG_PARTS];
};

static void kbr_share_lag_set(struct kbr_request *req, const struct kbr_share_lag *lag, s64 end)
{
	kbr_wire_writer_patch_s64(&req->reply, lag->at, max(end, lag->next) - lag->next + lag->count);
}

/* Find or create a call to @leader with room for a partition; NULL without memory or at KBR_CALLS_FOR_CLIENTS. */
static struct kbr_share_lags *kbr_share_lag_call(struct kbr_group_request *greq, s32 leader)
{
	struct kbr_share_lags *lags;
	u32 calls = 0;

	for (lags = greq->lags; lags; lags = lags->next, calls++)
		if (lags->call->peer == leader && lags->count < KBR_SHARE_LAG_PARTS)
			return lags;
	lags = calls < KBR_CALLS_FOR_CLIENTS ? kvzalloc(sizeof(*lags), GFP_KERNEL) : NULL;
	if (!lags)
		return NULL;
	lags->call = kbr_call_new(leader, KBR_API_LIST_OFFSETS, KBR_SHARE_LAG_VERSION);
	if (!lags->call) {
		kvfree(lags);
		return NULL;
	}
	kbr_put_s32(&lags->call->body, -1);	/* replica_id of a consumer */
	kbr_put_count(&lags->call->body, 0);
	lags->next = greq->lags;
	greq->lags = lags;
	return lags;
}

void kbr_share_lag_put(struct kbr_request *req, struct kbr_partition *part, const struct kbr_share_summary *sum)
{
	const struct kbr_share_lag lag = { .at = req->reply.len, .count = sum->count, .next = sum->next };
	struct kbr_share_lags *lags = NULL;
	struct kbr_replica_state state;
	struct kbr_wire_writer *w;

	kbr_put_s64(&req->reply, -1);
	if (kbr_partition_state(part) == KBR_PARTITION_LEADER)
		kbr_share_lag_set(req, &lag, kbr_partition_hw(part));
	else if (kbr_replica_get(part, &state, NULL) && state.leader >= 0 &&
		 state.leader != READ_ONCE(part->topic->broker->id))
		lags = kbr_share_lag_call(req->priv, state.leader);
	if (!lags)
		return;
	lags->lags[lags->count++] = lag;
	w = &lags->call->body;
	kbr_wire_writer_patch_s32(w, sizeof(s32), lags->count);
	kbr_put_string(w, part->topic->name);
	kbr_put_count(w, 1);
	kbr_put_s32(w, part->index);
	kbr_put_s64(w, -1);	/* the latest offset */
}

/* Patch the lags from a ListOffsets response, which lists the partitions in the order of the request. */
static void kbr_share_lag_take(struct kbr_request *req, const struct kbr_share_lags *lags)
{
	struct kbr_wire_reader r;
	s16 code;
	s64 end;
	u32 i;

	kbr_wire_reader_init(&r, lags->call->answer, lags->call->len, false);
	if (kbr_get_count(&r) != lags->count)
		return;
	for (i = 0; i < lags->count; i++) {
		kbr_get_string(&r);
		if (kbr_get_count(&r) != 1)
			return;
		kbr_get_s32(&r);	/* partition */
		code = kbr_get_s16(&r);
		kbr_get_s64(&r);	/* timestamp */
		end = kbr_get_s64(&r);
		if (!r.bad && !code)
			kbr_share_lag_set(req, &lags->lags[i], end);
	}
}

/* Free the finished calls and apply their results. With @all, abandon every call instead. */
static void kbr_share_lag_end(struct kbr_request *req, struct kbr_share_lags **link, bool all)
{
	struct kbr_share_lags *lags;

	while ((lags = *link)) {
		if (!all && lags->started && READ_ONCE(lags->call->step) != KBR_CALL_DONE) {
			link = &lags->next;
			continue;
		}
		if (lags->started && kbr_call_finish(kbr_request_broker(req), lags->call) && !all)
			kbr_share_lag_take(req, lags);
		*link = lags->next;
		kbr_call_put(lags->call);
		kvfree(lags);
	}
}

bool kbr_share_lag_again(struct kbr_request *req, struct kbr_group_request *greq)
{
	kbr_share_lag_end(req, &greq->lags, false);
	return !greq->lags;
}

void kbr_share_lag_drop(struct kbr_request *req, struct kbr_group_request *greq)
{
	kbr_share_lag_end(req, &greq->lags, true);
}

bool kbr_share_lag_ask(struct kbr_request *req, struct kbr_group_request *greq)
{
	struct kbr_broker *broker = kbr_request_broker(req);
	struct kbr_share_lags *lags;

	for (lags = greq->lags; lags; lags = lags->next) {
		req->pinned += sizeof(*lags) + lags->call->body.size;
		lags->started = !kbr_call_start(broker, lags->call, KBR_CALLS_FOR_CLIENTS);
	}
	greq->head = &broker->calls->wait;
	return kbr_share_lag_again(req, greq);
}
