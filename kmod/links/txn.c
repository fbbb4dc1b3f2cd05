// SPDX-License-Identifier: GPL-2.0-only
/*
 * Sends transaction markers and transaction queries to another broker. Each kind has its own link, because the
 * response to a marker waits until the partition's replicas have it. txn/txn_outbox.h describes the messages.
 */
#include "codec/proto/proto.h"
#include "links/fetcher.h"
#include "txn/txn_outbox.h"

static s16 kbr_link_txn_key(const struct kbr_link *link)
{
	return link->ops == &kbr_txn_marker_ops ? KBR_API_WRITE_TXN_MARKERS :
						  KBR_API_ADD_PARTITIONS_TO_TXN;
}

static bool kbr_link_put_txn(struct kbr_link *link)
{
	struct kbr_broker *broker = link->fetcher->broker;
	s16 key = kbr_link_txn_key(link);
	s16 version = key == KBR_API_WRITE_TXN_MARKERS ? KBR_TXN_MARKERS_VERSION :
							 KBR_TXN_QUESTIONS_VERSION;
	size_t at;

	if (!list_empty(&link->msgs) || !kbr_txn_outbox_waits(broker, link->peer, key))
		return false;
	at = kbr_link_begin_request(link, key, version);
	kbr_txn_outbox_take(broker, link->peer, key, &link->out, &link->msgs);
	kbr_link_end_request(link, at);
	return true;
}

static int kbr_link_take_txn(struct kbr_link *link, void *buf, size_t len)
{
	struct kbr_wire_reader r;

	kbr_wire_reader_init(&r, buf, len, true);
	if (kbr_get_s32(&r) != link->correlation || list_empty(&link->msgs))
		return -EPROTO;
	kbr_get_tags(&r);
	if (kbr_txn_outbox_answered(&link->msgs, kbr_link_txn_key(link), &r))
		return -EPROTO;
	link->in_flight--;
	link->moved = ktime_get();
	return 0;
}

static void kbr_link_txn_closed(struct kbr_link *link)
{
	kbr_txn_outbox_lost(&link->msgs);
	/* Fail the unsent messages too, so that their senders can look for another broker. */
	kbr_txn_outbox_unreached(link->fetcher->broker, link->peer, kbr_link_txn_key(link));
}

static bool kbr_link_markers_wait(struct kbr_broker *broker, s32 peer)
{
	return kbr_txn_outbox_waits(broker, peer, KBR_API_WRITE_TXN_MARKERS);
}

static bool kbr_link_questions_wait(struct kbr_broker *broker, s32 peer)
{
	return kbr_txn_outbox_waits(broker, peer, KBR_API_ADD_PARTITIONS_TO_TXN);
}

const struct kbr_link_ops kbr_txn_marker_ops = {
	.what = "ending transactions on",
	.waits = kbr_link_markers_wait,
	.put = kbr_link_put_txn,
	.take = kbr_link_take_txn,
	.closed = kbr_link_txn_closed,
};

const struct kbr_link_ops kbr_txn_question_ops = {
	.what = "asking about transactions at",
	.waits = kbr_link_questions_wait,
	.put = kbr_link_put_txn,
	.take = kbr_link_take_txn,
	.closed = kbr_link_txn_closed,
};
