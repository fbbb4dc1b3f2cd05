// SPDX-License-Identifier: GPL-2.0-only
/*
 * ListOffsets, versions 1 to 11: returns the first or the last offset of a
 * partition, or the offset of the first record with at least the given
 * timestamp. For readers of committed records the last offset is the last stable
 * one. Nothing is moved to remote storage.
 */
#include <linux/string.h>
#include <linux/xarray.h>

#include "base/error.h"
#include "base/unpack_turn.h"
#include "broker/access.h"
#include "broker/partition.h"
#include "broker/replica.h"
#include "server/request.h"

/* What may be asked for instead of a timestamp */
#define KBR_TIMESTAMP_LATEST	(-1)
#define KBR_TIMESTAMP_EARLIEST	(-2)
#define KBR_TIMESTAMP_MAX	(-3)
#define KBR_TIMESTAMP_EARLIEST_LOCAL	(-4)
#define KBR_TIMESTAMP_LATEST_REMOTE	(-5)
#define KBR_TIMESTAMP_EARLIEST_PENDING	(-6)

/* Searches the log, which may mean to expand a batch */
static bool kbr_list_offsets_searches(s64 timestamp)
{
	return timestamp >= 0 || timestamp == KBR_TIMESTAMP_MAX;
}

/**
 * struct kbr_found_offset - one answer
 * @timestamp: of the record, -1 if it was not looked for by time
 * @offset: -1 none
 * @epoch: its leader epoch, -1 unknown
 */
struct kbr_found_offset {
	s64 timestamp;
	s64 offset;
	s32 epoch;
};

#define KBR_FOUND_NOTHING	((struct kbr_found_offset) { -1, -1, -1 })

/* The first version that knows what @timestamp asks for */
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
		/* It must not go back: a client would read twice. */
		if (!kbr_replica_hw_known(part))
			return req->header.version >= 5 ? -EINPROGRESS : -EHOSTDOWN;
		found->offset = end;
		break;
	case KBR_TIMESTAMP_EARLIEST:
	case KBR_TIMESTAMP_EARLIEST_LOCAL:
		found->offset = bounds.start;
		break;
	case KBR_TIMESTAMP_MAX:
		err = kbr_partition_find_latest_time(part, &found->offset, &found->timestamp);
		if (!err && committed && found->offset >= end)
			*found = KBR_FOUND_NOTHING;
		break;
	case KBR_TIMESTAMP_LATEST_REMOTE:
	case KBR_TIMESTAMP_EARLIEST_PENDING:
		break;
	default:
		err = kbr_partition_find_time(part, timestamp, &found->offset, &found->timestamp);
		if (!err && committed && found->offset >= end)
			*found = KBR_FOUND_NOTHING;
	}
	if (!err && found->offset >= 0)
		found->epoch = kbr_partition_epoch_at(part, found->offset);
	return err;
}

/**
 * struct kbr_list_offsets - a request under way
 * @committed: for a reader of committed records
 * @searched: minors of the partitions that it has searched
 */
struct kbr_list_offsets {
	bool committed;
	struct xarray searched;
};

static void kbr_list_offsets_partition(struct kbr_request *req, struct kbr_topic *topic, int err,
				       struct kbr_list_offsets *list)
{
	struct kbr_found_offset found = KBR_FOUND_NOTHING;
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
		err = kbr_partition_check_leader(part);
	if (!err && kbr_list_offsets_searches(timestamp)) {
		err = xa_insert(&list->searched, part->minor, xa_mk_value(0), GFP_KERNEL);
		if (err == -EBUSY)
			err = -EPROTO;
		else if (!err && kbr_unpack_turn_is_crowded())
			err = -ETIMEDOUT;
	}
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

static enum kbr_request_state kbr_list_offsets_start(struct kbr_request *req)
{
	struct kbr_wire_writer *w = &req->reply;
	struct kbr_wire_reader *r = &req->body;
	struct kbr_list_offsets list = {};
	struct kbr_topic *topic;
	struct kbr_str name;
	s32 topics, count;
	int err;

	kbr_get_s32(r);		/* replica_id: followers never ask, and some consumers leave it at 0 */
	if (req->header.version >= 2) {
		list.committed = kbr_get_s8(r) == KBR_ISOLATION_COMMITTED;
		kbr_put_s32(w, 0);	/* throttle_time_ms */
	}
	xa_init(&list.searched);
	topics = kbr_get_count(r);
	kbr_put_count(w, topics);
	kbr_request_for_each(req, topics) {
		name = kbr_get_string(r);
		topic = kbr_request_topic(req, &name, KBR_MAY_LOOK, &err);
		count = kbr_get_count(r);
		kbr_put_str(w, &name);
		kbr_put_count(w, count);
		kbr_request_for_each(req, count)
			kbr_list_offsets_partition(req, topic, err, &list);
		kbr_topic_put(topic);
		kbr_get_tags(r);
		kbr_put_tags(w);
	}
	kbr_put_tags(w);
	xa_destroy(&list.searched);
	return KBR_REQUEST_DONE;
}

const struct kbr_handler kbr_handle_list_offsets = {
	.start = kbr_list_offsets_start,
	.looks = true,
};
