// SPDX-License-Identifier: GPL-2.0-only
/*
 * Forwards device writes to their leader: one Produce request for each batch, several in flight, answered in order.
 * remote/forward.c decides when a batch is sent and handles the result.
 */
#include "base/error.h"
#include "codec/proto/proto.h"
#include "links/fetcher.h"

/* Version 9 is the first with tagged fields, which carry the topic id. */
#define KBR_PRODUCE_VERSION	9
/* A send buffer that has grown beyond this size is freed once it is empty, bytes */
#define KBR_FORWARD_OUT_KEEP	(2u << 20)

static bool kbr_link_put_produce(struct kbr_link *link)
{
	struct kbr_wire_writer *w = &link->out;
	struct kbr_forward_sent *sent;
	size_t at;

	if (w->size > KBR_FORWARD_OUT_KEEP) {
		size_t max = w->max;

		kbr_wire_writer_free(w);
		kbr_wire_writer_init(w, max, false);
	}
	sent = kbr_forward_next(link->fetcher->broker, &link->route);
	if (!sent)
		return false;
	at = kbr_link_begin_request(link, KBR_API_PRODUCE, KBR_PRODUCE_VERSION);
	kbr_put_string(w, sent->txn_id);
	kbr_put_s16(w, KBR_ACKS_ALL);
	kbr_put_s32(w, sent->timeout_ms);
	kbr_put_count(w, 1);
	kbr_put_string(w, sent->topic->name);
	kbr_put_count(w, 1);
	kbr_put_s32(w, (s32)sent->index);
	kbr_put_bytes_length(w, (s32)sent->size);
	kbr_put_raw(w, sent->header, sizeof(sent->header));
	kbr_put_raw(w, sent->records, sent->size - sizeof(sent->header));
	kbr_put_uvarint(w, 1);
	kbr_put_identity(w, sent->topic->id, -1);
	kbr_put_tags(w);
	kbr_put_tags(w);
	kbr_link_end_request(link, at);
	return true;
}

/**
 * struct kbr_link_produced - the leader's Produce response for one batch
 * @err: the result, as a negative errno or 0
 * @base_offset: offset of the batch's first record
 * @log_append_time: the timestamp that the leader assigned, or -1
 */
struct kbr_link_produced {
	int err;
	s64 base_offset;
	s64 log_append_time;
};

/* Decode a validated Produce response. Returns false unless it has exactly one partition. */
static bool kbr_link_get_produced(struct kbr_wire_reader *r, struct kbr_link_produced *produced)
{
	if (kbr_get_count(r) != 1)
		return false;
	kbr_get_string(r);
	if (kbr_get_count(r) != 1)
		return false;
	kbr_get_s32(r);		/* index */
	produced->err = kbr_error_from_kafka(kbr_get_s16(r));
	produced->base_offset = kbr_get_s64(r);
	produced->log_append_time = kbr_get_s64(r);
	if (produced->err == -EIO && produced->base_offset == KBR_FORWARD_FULL)
		produced->err = -ENOSPC;
	if (produced->err == -EIO && produced->base_offset == KBR_FORWARD_HELD)
		produced->err = -EDQUOT;
	return !r->bad;
}

static int kbr_link_take_produce(struct kbr_link *link, void *buf, size_t len)
{
	s32 oldest = link->correlation - (s32)link->in_flight + 1;
	const struct kbr_api *api = kbr_api_find(KBR_API_PRODUCE);
	struct kbr_link_produced produced;
	struct kbr_wire_reader r;
	s32 correlation;

	kbr_wire_reader_init(&r, buf, len, true);
	correlation = kbr_get_s32(&r);
	kbr_get_tags(&r);
	if (r.bad || !link->in_flight || correlation != oldest ||
	    kbr_message_check(&r, api->response, KBR_PRODUCE_VERSION) ||
	    !kbr_link_get_produced(&r, &produced))
		return -EPROTO;
	link->in_flight--;
	link->moved = ktime_get();
	kbr_forward_answer(link->fetcher->broker, &link->route, produced.err,
			   produced.base_offset, produced.log_append_time);
	return 0;
}

static long kbr_link_forward_retry(struct kbr_link *link)
{
	/* No batch can be sent before the link is connected, so no retry timer is needed. */
	if (link->state != KBR_LINK_READY)
		return -1;
	return kbr_forward_next_retry(link->fetcher->broker, link->peer);
}

static void kbr_link_forward_closed(struct kbr_link *link)
{
	kbr_forward_lost(link->fetcher->broker, &link->route);
}

const struct kbr_link_ops kbr_forward_ops = {
	.what = "forwarding device writes to",
	.waits = kbr_forward_waits,
	.put = kbr_link_put_produce,
	.take = kbr_link_take_produce,
	.next_retry = kbr_link_forward_retry,
	.closed = kbr_link_forward_closed,
};
