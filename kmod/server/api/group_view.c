// SPDX-License-Identifier: GPL-2.0-only
/*
 * GroupView, a private request between brokers of a cluster: returns a page of
 * the groups that this broker coordinates (codec/proto/group_wire.h).
 */
#include "codec/kafka_error.h"
#include "ops/group_view.h"
#include "server/request.h"

static enum kbr_request_state kbr_group_view_start(struct kbr_request *req)
{
	struct kbr_wire_writer *w = &req->reply;
	struct kbr_group_place from;
	size_t at = w->len;
	s16 code;

	kbr_put_s16(w, 0);
	kbr_put_bytes_length(w, 0);
	if (kbr_request_peer(req, NULL) < 0) {
		code = KBR_KAFKA_CLUSTER_AUTHORIZATION;
		req->refused = "the client is not a broker of the cluster";
	} else if (kbr_group_place_check(&req->body)) {
		code = KBR_KAFKA_INVALID_REQUEST;
		req->refused = "malformed position in a request for groups";
	} else {
		kbr_group_get_place(&req->body, &from);
		code = kbr_group_view(kbr_request_broker(req), &from, w);
	}
	kbr_wire_writer_patch_s16(w, at, code);
	kbr_wire_writer_patch_s32(w, at + sizeof(s16), (s32)(w->len - at - sizeof(s16) - sizeof(s32)));
	return KBR_REQUEST_DONE;
}

const struct kbr_handler kbr_handle_group_view = { .start = kbr_group_view_start };
