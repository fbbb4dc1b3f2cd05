// SPDX-License-Identifier: GPL-2.0-only
/*
 * DeviceGroup and DeviceOffsets, the private requests between brokers of a cluster about the device
 * members of a group (codec/proto/devgroup_wire.h, devgroups/devgroup_pending.h).
 */
#include "codec/kafka_error.h"
#include "codec/proto/devgroup_wire.h"
#include "devgroups/devgroup_outbox.h"
#include "devgroups/devgroup_pending.h"
#include "groups/group_offsets.h"
#include "server/group_request.h"

static enum kbr_request_state kbr_devgroup_start(struct kbr_request *req)
{
	s64 epoch;
	s32 peer;
	s16 code;

	peer = kbr_request_peer(req, &epoch);
	if (peer < 0) {
		code = KBR_KAFKA_CLUSTER_AUTHORIZATION;
		req->refused = "the client is not a broker of the cluster";
	} else if (kbr_devgroup_check(&req->body)) {
		code = KBR_KAFKA_INVALID_REQUEST;
		req->refused = "malformed message about a device group";
	} else {
		code = kbr_devgroup_receive(kbr_request_broker(req), peer, epoch, &req->body);
	}
	kbr_put_s16(&req->reply, code);
	return KBR_REQUEST_DONE;
}

/* With .lasting, a request that releases partitions completes even if its sender disconnects meanwhile. */
const struct kbr_handler kbr_handle_devgroup = { .start = kbr_devgroup_start, .lasting = true };

static bool kbr_device_offsets_answer(struct kbr_request *req, s16 code, u64 guard)
{
	kbr_put_s16(&req->reply, code);
	kbr_put_s64(&req->reply, guard);
	return true;
}

static bool kbr_device_offsets_begin(struct kbr_request *req, struct kbr_group_request *greq)
{
	s16 code = KBR_KAFKA_CLUSTER_AUTHORIZATION;
	u64 guard = 0;
	s32 peer;

	peer = kbr_request_peer(req, NULL);
	if (peer < 0)
		req->refused = "the client is not a broker of the cluster";
	else
		code = kbr_devgroup_pending_store(kbr_request_broker(req), peer, &req->body, &guard,
						  &greq->wait);
	return code && kbr_device_offsets_answer(req, code, guard);
}

static bool kbr_device_offsets_again(struct kbr_request *req, struct kbr_group_request *greq)
{
	int fate = kbr_group_wait_fate(&greq->wait);

	return fate && kbr_device_offsets_answer(req, fate > 0 ? 0 : KBR_KAFKA_NOT_COORDINATOR, 0);
}

static void kbr_device_offsets_expire(struct kbr_request *req, struct kbr_group_request *greq)
{
	kbr_device_offsets_answer(req, KBR_KAFKA_COORDINATOR_NOT_AVAILABLE, 0);
}

static const struct kbr_group_request_calls kbr_device_offsets_calls = {
	.begin = kbr_device_offsets_begin,
	.again = kbr_device_offsets_again,
	.expire = kbr_device_offsets_expire,
	.wait_ms = KBR_GROUP_REQUEST_DISK_MS,
};

const struct kbr_handler kbr_handle_device_offsets = KBR_GROUP_HANDLER(&kbr_device_offsets_calls);
