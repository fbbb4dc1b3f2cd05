// SPDX-License-Identifier: GPL-2.0-only
/*
 * OffsetForLeaderEpoch, versions 2 to 4: returns the end offset of a leader
 * epoch. Consumers use it to detect that records which they have read were
 * truncated.
 */
#include "base/error.h"
#include "broker/mode.h"
#include "broker/partition.h"
#include "broker/partition_read.h"
#include "broker/replica.h"
#include "server/request.h"

static void kbr_leader_epoch_partition(struct kbr_request *req, struct kbr_topic *topic, int err,
				       void *ctx)
{
	struct kbr_wire_writer *w = &req->reply;
	struct kbr_wire_reader *r = &req->body;
	struct kbr_partition *part = NULL;
	s32 index, now, epoch, found = -1;
	s64 end = -1;

	index = kbr_get_s32(r);
	now = kbr_get_s32(r);
	epoch = kbr_get_s32(r);
	kbr_get_tags(r);
	if (!err && index >= 0)
		part = kbr_topic_partition(topic, index);
	if (!err && !part)
		err = -ENOENT;
	if (!err)
		err = kbr_partition_check_epoch(part, now);
	if (!err)
		err = kbr_replica_check_leader(part);
	if (!err)
		err = kbr_partition_epoch_end(part, epoch, &found, &end);
	/* In this API, the error code precedes the partition index. */
	kbr_put_s16(w, kbr_error_to_kafka(err));
	kbr_put_s32(w, index);
	kbr_put_s32(w, found);
	kbr_put_s64(w, end);
	kbr_put_tags(w);
}

static enum kbr_request_state kbr_leader_epoch_start(struct kbr_request *req)
{
	const struct kbr_client quiet = kbr_request_quiet_client(req);
	bool all = kbr_access_uses_acls(quiet.broker) &&
		   kbr_client_may_admin(&quiet, KBR_ACL_CLUSTER_ACTION);
	struct kbr_wire_writer *w = &req->reply;
	struct kbr_wire_reader *r = &req->body;

	if (req->header.version >= 3)
		kbr_get_s32(r);	/* replica_id, ignored as in ListOffsets */
	kbr_put_s32(w, 0);	/* throttle_time_ms */
	kbr_request_answer_topics(req, all ? 0 : KBR_MAY_LOOK, kbr_leader_epoch_partition, NULL);
	kbr_put_tags(w);
	return KBR_REQUEST_DONE;
}

const struct kbr_handler kbr_handle_offset_for_leader_epoch = {
	.start = kbr_leader_epoch_start,
	.looks = true,
};
