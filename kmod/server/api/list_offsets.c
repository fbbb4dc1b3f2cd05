// SPDX-License-Identifier: GPL-2.0-only
/*
 * ListOffsets, versions 1 to 11: returns a partition's first or last offset, or the offset of the first record with at
 * least the given timestamp. With read_committed, the last offset is the last stable offset.
 *
 * Without followers, clients expect to find a record as soon as its write has returned, which with
 * acks=0, or acks 1 on a device, is before its sync. If a partition has such records, the response
 * is discarded, and written again after their sync. A search in remote storage waits likewise.
 */
#include <linux/slab.h>
#include <linux/xarray.h>

#include "base/error.h"
#include "base/unpack_turn.h"
#include "broker/mode.h"
#include "broker/partition.h"
#include "broker/partition_read.h"
#include "broker/partition_write.h"
#include "broker/replica.h"
#include "server/request.h"

/* Special timestamps, which ask for a particular offset */
#define KBR_TIMESTAMP_LATEST	(-1)
#define KBR_TIMESTAMP_EARLIEST	(-2)
#define KBR_TIMESTAMP_MAX	(-3)
#define KBR_TIMESTAMP_EARLIEST_LOCAL	(-4)
#define KBR_TIMESTAMP_LATEST_REMOTE	(-5)
#define KBR_TIMESTAMP_EARLIEST_PENDING	(-6)

/* Longest time that a ListOffsets waits for syncs and for remote storage, ms */
#define KBR_LIST_OFFSETS_SYNC_MS	5000

/* Does @timestamp need a search in the log, which may decompress a batch? */
static bool kbr_list_offsets_searches(s64 timestamp)
{
	return timestamp >= 0 || timestamp == KBR_TIMESTAMP_MAX;
}

/**
 * struct kbr_found_offset - the result for one partition
 * @timestamp: the record's timestamp, or -1 unless the search was by time
 * @offset: the offset, or -1 if there is none
 * @epoch: leader epoch at @offset, or -1 if unknown
 */
struct kbr_found_offset {
	s64 timestamp;
	s64 offset;
	s32 epoch;
};

#define KBR_FOUND_NOTHING	((struct kbr_found_offset) { -1, -1, -1 })

/* Return the first API version that supports the special @timestamp. */
static s16 kbr_list_offsets_since(s64 timestamp)
{
	switch (timestamp) {
	case KBR_TIMESTAMP_MAX:
		return 7;
	case KBR_TIMESTAMP_EARLIEST_LOCAL:
		return 8;
	case KBR_TIMESTAMP_LATEST_REMOTE:
		return 9;
	case KBR_TIMESTAMP_EARLIEST_PENDING:
		return 11;
	default:
		return timestamp < KBR_TIMESTAMP_EARLIEST ? S16_MAX : 0;
	}
}

static int kbr_list_offsets_find(struct kbr_request *req, struct kbr_partition *part, bool committed,
				 s64 timestamp, struct kbr_found_offset *found)
{
	struct kbr_partition_bounds bounds;
	int err = kbr_partition_get_bounds(part, &bounds);
	s64 end;

	if (err)
		return err;
	end = committed ? bounds.stable : bounds.hw;
	if (req->header.version < kbr_list_offsets_since(timestamp))
		return -EPROTONOSUPPORT;
	switch (timestamp) {
	case KBR_TIMESTAMP_LATEST:
		/* A new leader's high watermark may be too low, and a client that used it would read records twice. */
		if (!kbr_replica_hw_known(part))
			return req->header.version >= 5 ? -EINPROGRESS : -EHOSTDOWN;
		found->offset = end;
		break;
	case KBR_TIMESTAMP_EARLIEST:
		found->offset = bounds.start;
		break;
	case KBR_TIMESTAMP_EARLIEST_LOCAL:
		found->offset = kbr_log_start(&part->log);
		break;
	case KBR_TIMESTAMP_MAX:
		err = kbr_partition_find_latest_time(part, &found->offset, &found->timestamp);
		if (!err && committed && found->offset >= end)
			*found = KBR_FOUND_NOTHING;
		break;
	case KBR_TIMESTAMP_LATEST_REMOTE:
		found->offset = kbr_log_remote_end(&part->log) - 1;
		break;
	case KBR_TIMESTAMP_EARLIEST_PENDING:
		if (kbr_log_tier_is_current(&part->log))
			found->offset = max(kbr_log_remote_end(&part->log), bounds.start);
		break;
	default:
		err = kbr_partition_find_time(part, timestamp, &found->offset, &found->timestamp);
		if (err == -EINPROGRESS)
			err = -ETIMEDOUT;
		if (!err && committed && found->offset >= end)
			*found = KBR_FOUND_NOTHING;
	}
	if (!err && found->offset >= 0)
		found->epoch = kbr_partition_epoch_at(part, found->offset);
	return err;
}

/**
 * struct kbr_awaited_sync - records that a ListOffsets waits for
 * @node: in kbr_list_offsets.syncs
 * @part: their partition; a reference on its topic
 * @last: offset of the last one; -1 if the request waits for a search in remote storage instead
 * @timestamp: the time of that search
 * @failures: kbr_partition.sync_failures when the wait began, to detect a sync that fails later
 */
struct kbr_awaited_sync {
	struct list_head node;
	struct kbr_partition *part;
	s64 last;
	s64 timestamp;
	u32 failures;
};

/**
 * struct kbr_list_offsets - the state of a ListOffsets request
 * @committed: the isolation level is read_committed
 * @searched: device minor numbers of the partitions already searched by time; a request may search each only once
 * @syncs: the struct kbr_awaited_sync entries that the request waits for
 * @syncs_left: how many more entries may be added to @syncs
 * @entry: wait queue entry
 * @body: reader at the first field, to process the request again
 * @reply_at: start of the response body in the reply
 */
struct kbr_list_offsets {
	bool committed;
	struct xarray searched;
	struct list_head syncs;
	u32 syncs_left;
	struct kbr_waiter_entry entry;
	struct kbr_wire_reader body;
	size_t reply_at;
};

/* Make the request wait for @what. Returns false if it may not. */
static bool kbr_list_offsets_await(struct kbr_request *req, const struct kbr_awaited_sync *what)
{
	struct kbr_list_offsets *list = req->priv;
	struct kbr_awaited_sync *sync;

	sync = list->syncs_left ? kmemdup(what, sizeof(*sync), GFP_KERNEL) : NULL;
	if (!sync)
		return false;
	kbr_topic_get(sync->part->topic);
	list_add_tail(&sync->node, &list->syncs);
	list->syncs_left--;
	req->pinned += sizeof(*sync);
	return true;
}

/* If records of @part need only a sync to be committed, request it, and let the request wait. */
static void kbr_list_offsets_sync(struct kbr_request *req, struct kbr_partition *part)
{
	struct kbr_awaited_sync sync = { .part = part, .failures = READ_ONCE(part->sync_failures) };

	sync.last = kbr_partition_synced_hw(part) - 1;
	if (sync.last >= kbr_partition_hw(part) && kbr_list_offsets_await(req, &sync))
		kbr_partition_request_sync(part, &(struct kbr_produce) { .acks = KBR_ACKS_ALL });
}

/* Start the search for @timestamp in the remote records of @part, if any. True while it runs. */
static bool kbr_list_offsets_is_searching(struct kbr_partition *part, s64 timestamp)
{
	s64 start = kbr_log_start(&part->log), offset, found;

	return kbr_log_is_remote(&part->log, start - 1) &&
	       (timestamp < 0 ? kbr_partition_find_latest_time(part, &offset, &found) :
		kbr_tier_find_time(part, timestamp, start, &offset, &found)) == -EINPROGRESS &&
	       (timestamp >= 0 || kbr_tier_is_busy(part, KBROKER_TIER_TIME, KBROKER_TIER_NEWEST));
}

static void kbr_list_offsets_partition(struct kbr_request *req, struct kbr_topic *topic, int err,
				       void *ctx)
{
	struct kbr_found_offset found = KBR_FOUND_NOTHING;
	struct kbr_list_offsets *list = ctx;
	struct kbr_partition *part = NULL;
	struct kbr_wire_writer *w = &req->reply;
	struct kbr_wire_reader *r = &req->body;
	s32 index, epoch = -1;
	s64 timestamp;
	int other;

	index = kbr_get_s32(r);
	if (req->header.version >= 4)
		epoch = kbr_get_s32(r);
	timestamp = kbr_get_s64(r);
	other = kbr_request_check_identity(req, topic);
	if (!err)
		err = other;
	if (!err && index >= 0)
		part = kbr_topic_partition(topic, index);
	if (!err && !part)
		err = -ENOENT;
	if (!err)
		err = kbr_partition_check_epoch(part, epoch);
	if (!err)
		err = kbr_replica_check_leader(part);
	if (!err && (timestamp == KBR_TIMESTAMP_LATEST || kbr_list_offsets_searches(timestamp)))
		kbr_list_offsets_sync(req, part);
	if (!err && kbr_list_offsets_searches(timestamp)) {
		err = xa_insert(&list->searched, part->minor, xa_mk_value(0), GFP_KERNEL);
		if (err == -EBUSY)
			err = -EPROTO;
		else if (!err && kbr_unpack_turn_is_crowded())
			err = -ETIMEDOUT;
	}
	if (!err && kbr_list_offsets_searches(timestamp) &&
	    kbr_list_offsets_is_searching(part, timestamp))
		kbr_list_offsets_await(req, &(struct kbr_awaited_sync) {
			.part = part, .last = -1, .timestamp = timestamp,
		});
	/* The request builds its response again after a disk sync, so skip the lookup now. */
	if (!list_empty(&list->syncs))
		return;
	if (!err)
		err = kbr_list_offsets_find(req, part, list->committed, timestamp, &found);
	if (err)
		found = KBR_FOUND_NOTHING;

	kbr_put_s32(w, index);
	kbr_put_s16(w, kbr_error_to_kafka(err));
	kbr_put_s64(w, found.timestamp);
	kbr_put_s64(w, found.offset);
	if (req->header.version >= 4)
		kbr_put_s32(w, found.epoch);
	kbr_put_tags(w);
}

static void kbr_list_offsets_answer(struct kbr_request *req, struct kbr_list_offsets *list)
{
	struct kbr_wire_writer *w = &req->reply;
	struct kbr_wire_reader *r = &req->body;

	*r = list->body;
	w->len = list->reply_at;
	kbr_get_s32(r);		/* replica_id: followers never ask, and some consumers leave it at 0 */
	if (req->header.version >= 2) {
		list->committed = kbr_get_s8(r) == KBR_ISOLATION_COMMITTED;
		kbr_put_s32(w, 0);	/* throttle_time_ms */
	}
	xa_init(&list->searched);
	kbr_request_answer_topics(req, KBR_MAY_LOOK, kbr_list_offsets_partition, list);
	kbr_put_tags(w);
	xa_destroy(&list->searched);
}

static void kbr_awaited_sync_free(struct kbr_awaited_sync *sync)
{
	list_del(&sync->node);
	kbr_topic_put(sync->part->topic);
	kfree(sync);
}

static bool kbr_awaited_sync_is_pending(const struct kbr_awaited_sync *sync)
{
	return sync->last < 0 ? kbr_list_offsets_is_searching(sync->part, sync->timestamp) :
				!kbr_partition_acked(sync->part, sync->last, sync->failures);
}

static enum kbr_request_state kbr_list_offsets_resume(struct kbr_request *req, bool expired)
{
	s64 left_ms = KBR_LIST_OFFSETS_SYNC_MS - ktime_ms_delta(ktime_get(), req->received);
	struct kbr_list_offsets *list = req->priv;
	struct kbr_awaited_sync *sync, *next;

	kbr_waiter_drop(&req->waiter);
	list_for_each_entry_safe(sync, next, &list->syncs, node) {
		kbr_request_park(req, &list->entry, left_ms);
		kbr_waiter_add_partition(&req->waiter, sync->part, sync->last);
		if (!expired && left_ms > 0 && kbr_awaited_sync_is_pending(sync))
			return KBR_REQUEST_PARKED;
		kbr_waiter_drop(&req->waiter);
		kbr_awaited_sync_free(sync);
	}
	list->syncs_left = 0;
	/* Denials were already audited in the first pass. */
	req->quiet = true;
	kbr_list_offsets_answer(req, list);
	return KBR_REQUEST_DONE;
}

static enum kbr_request_state kbr_list_offsets_start(struct kbr_request *req)
{
	struct kbr_list_offsets *list = kzalloc(sizeof(*list), GFP_KERNEL);

	if (!list)
		return KBR_REQUEST_CLOSE;
	req->priv = list;
	req->pinned = sizeof(*list);
	INIT_LIST_HEAD(&list->syncs);
	/* Allow waits for disk syncs only to Kafka clients. A broker asks for its /dev readers, which must not wait. */
	if (kbr_request_peer(req, NULL) < 0)
		list->syncs_left = KBR_FETCH_PARTITIONS_MAX;
	list->body = req->body;
	list->reply_at = req->reply.len;
	kbr_list_offsets_answer(req, list);
	return list_empty(&list->syncs) ? KBR_REQUEST_DONE : kbr_list_offsets_resume(req, false);
}

static void kbr_list_offsets_drop(struct kbr_request *req)
{
	struct kbr_list_offsets *list = req->priv;
	struct kbr_awaited_sync *sync, *next;

	if (!list)
		return;
	kbr_waiter_drop(&req->waiter);
	list_for_each_entry_safe(sync, next, &list->syncs, node)
		kbr_awaited_sync_free(sync);
	kfree(list);
	req->priv = NULL;
}

const struct kbr_handler kbr_handle_list_offsets = {
	.start = kbr_list_offsets_start,
	.resume = kbr_list_offsets_resume,
	.drop = kbr_list_offsets_drop,
	.looks = true,
};
