// SPDX-License-Identifier: GPL-2.0-only
/* DescribeCluster 0-2: the brokers of the cluster. */
#include "broker/cluster.h"
#include "server/admin.h"

/* Kind of endpoints that a client may ask for; others are controllers */
#define KBR_ENDPOINT_BROKERS	1

#define KBR_NO_CONTROLLER \
	"this is a broker: use --bootstrap-server instead of --bootstrap-controller"

/* ---- DescribeCluster ---- */

static enum kbr_request_state kbr_describe_cluster_start(struct kbr_request *req)
{
	bool operations = kbr_get_bool(&req->body);
	s16 version = req->header.version;
	s8 endpoints = version >= 1 ? kbr_get_s8(&req->body) : KBR_ENDPOINT_BROKERS;
	bool fenced = version >= 2 && kbr_get_bool(&req->body);
	struct kbr_wire_writer *w = &req->reply;
	char id[KBR_UUID_TEXT_LEN + 1];
	struct kbr_cluster_info info;

	kbr_cluster_describe(kbr_request_broker(req), &info);
	kbr_admin_cluster_id(req, &info, id);
	kbr_put_s32(w, 0);		/* throttle */
	if (endpoints == KBR_ENDPOINT_BROKERS) {
		kbr_put_s16(w, KBR_KAFKA_NONE);
		kbr_put_string(w, NULL);
	} else {
		kbr_put_s16(w, KBR_KAFKA_MISMATCHED_ENDPOINT);
		kbr_put_string(w, KBR_NO_CONTROLLER);
	}
	if (version >= 1)
		kbr_put_s8(w, KBR_ENDPOINT_BROKERS);
	kbr_put_string(w, id);
	/* whom to send changes of topics: any broker hands them on */
	kbr_put_s32(w, kbr_request_broker(req)->id);
	kbr_admin_put_brokers(req, &info, fenced);
	kbr_put_s32(w, operations ? kbr_admin_cluster_operations(req) : KBR_OPERATIONS_NOT_ASKED);
	kbr_put_tags(w);
	return KBR_REQUEST_DONE;
}

const struct kbr_handler kbr_handle_describe_cluster = {
	.start = kbr_describe_cluster_start,
	.looks = true,
};
