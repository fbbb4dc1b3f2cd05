// SPDX-License-Identifier: GPL-2.0-only
/*
 * DeviceGroup, a private request between brokers of a cluster about the device
 * members of a group (codec/proto/devgroup_wire.h).
 */
#include "codec/kafka_error.h"
#include "codec/proto/devgroup_wire.h"
#include "devgroups/devgroup_outbox.h"
#include "server/request.h"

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
