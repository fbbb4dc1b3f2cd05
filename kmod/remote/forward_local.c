// SPDX-License-Identifier: GPL-2.0-only
/*
 * Appends batches that were to be forwarded after this broker has become the leader of their partition. They keep
 * their order and their sequence numbers, since the previous leader may already have appended them. One batch at a
 * time is enough: only the backlog takes this path.
 */
#include <linux/slab.h>
#include <linux/string.h>

#include "broker/partition_txn.h"
#include "broker/partition_write.h"
#include "broker/replica_proof.h"
#include "control/hooks.h"
#include "remote/forward_internal.h"
#include "remote/forward_local.h"

/*
 * Append a copy, since appending modifies a batch that may yet go to another leader. On 0, wait for
 * the commit, or for the proof of @stream->challenge.
 */
static int kbr_forward_append(struct kbr_forward_stream *stream, struct kbr_forward_sent *sent)
{
	struct kbr_produce p = {
		.buf = kvmalloc(sent->size, GFP_KERNEL),
		.len = sent->size,
		.acks = KBR_ACKS_ALL,
		.nowait = true,
		.defer_sync = sent->txn_id,
		.transactional = sent->txn_id,
		.mirror = kbr_forward_is_mirror(sent->header, sizeof(sent->header)),
	};
	int err;

	if (!p.buf)
		return -ENOMEM;
	memcpy(p.buf, sent->header, sizeof(sent->header));
	memcpy(p.buf + sizeof(sent->header), sent->records, sent->size - sizeof(sent->header));
	kbr_forward_take_origin(&p);
	err = kbr_partition_produce(stream->part, &p);
	/* The log has no open transaction for this producer. Ask the coordinator whether it has ended meanwhile. */
	if (err == -ENOTCONN) {
		p.trusted = true;
		err = kbr_hooks.verify_txn(stream->part, sent->txn_id, &p.verdict.batch) ?:
		      kbr_partition_produce(stream->part, &p);
	}
	kvfree(p.buf);
	stream->challenge = p.challenge;
	if (err)
		return p.challenge ? 0 : err;
	if (p.defer_sync)
		kbr_partition_request_sync(stream->part, &p);
	sent->base_offset = p.base_offset;
	sent->last_offset = p.last_offset;
	sent->log_append_time = p.log_append_time;
	sent->failures = p.failures;
	sent->found = p.origin.found;
	return 0;
}

/* Return 1 if the batch is committed, 0 if its fate is not known yet, or an error. */
static int kbr_forward_fate(const struct kbr_forward_stream *stream,
			    const struct kbr_forward_sent *sent)
{
	int proven;

	if (!stream->challenge)
		return kbr_partition_stored(stream->part, sent->last_offset, sent->failures,
					    sent->txn_id);
	proven = kbr_replica_proven(stream->part, stream->challenge);
	return proven > 0 ? -EILSEQ : proven;
}

/* Like kbr_forward_fate(), but after 0, the work is queued when that may have changed. */
static int kbr_forward_acked(struct kbr_forward_stream *stream,
			     const struct kbr_forward_sent *sent)
{
	int fate = kbr_forward_fate(stream, sent);

	if (fate)
		return fate;
	if (stream->challenge)
		kbr_waiter_add_head(&stream->waiter, &stream->part->wait);
	else
		kbr_waiter_add_partition(&stream->waiter, stream->part, sent->last_offset);
	/* Check again, since the change may have happened before the waiter was added. */
	fate = kbr_forward_fate(stream, sent);
	if (fate)
		kbr_waiter_drop(&stream->waiter);
	return fate;
}

void kbr_forward_local_work(struct work_struct *work)
{
	struct kbr_forward_stream *stream = container_of(to_delayed_work(work),
							 struct kbr_forward_stream, local);
	struct kbr_broker *broker = stream->part->topic->broker;
	struct kbr_forward_route *route = &stream->route;
	struct kbr_forward_sent *sent;
	long retry;
	int fate;

	kbr_waiter_drop(&stream->waiter);
	kbr_waiter_take_news(&stream->waiter);
	for (;;) {
		sent = list_first_entry_or_null(&route->sent, struct kbr_forward_sent, node);
		if (sent) {
			fate = kbr_forward_acked(stream, sent);
			if (!fate)
				return;
			if (fate > 0 && sent->found)
				fate = -EALREADY;
			kbr_forward_answer(broker, route, min(fate, 0), sent->base_offset,
					   sent->log_append_time);
		}
		sent = kbr_forward_take(broker, stream, route);
		if (!sent)
			break;
		fate = kbr_forward_append(stream, sent);
		if (fate)
			kbr_forward_answer(broker, route, fate, -1, -1);
		cond_resched();
	}
	retry = kbr_forward_next_retry(broker, route->leader);
	if (retry >= 0)
		queue_delayed_work(broker->work_wq, &stream->local, retry);
}
