// SPDX-License-Identifier: GPL-2.0-only
/*
 * DescribeCluster 0-2 and DescribeQuorum 0-2: the brokers of the cluster, and the daemons that elect its controller.
 * Only the daemons know the offsets of their Raft logs, so these are reported as -1.
 */
#include "broker/cluster.h"
#include "broker/replica.h"
#include "server/admin.h"

/* endpoint_type for brokers; the other type, controllers, is refused */
#define KBR_ENDPOINT_BROKERS	1
#define KBR_ENDPOINT_CONTROLLERS	2
/* The error for any other type */
#define KBR_KAFKA_UNSUPPORTED_ENDPOINT	115

/* First DescribeQuorum versions with timestamps, and with error messages, directory ids and endpoints */
#define KBR_QUORUM_TIMES	1
#define KBR_QUORUM_MESSAGES	2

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
	if (endpoints == KBR_ENDPOINT_BROKERS)
		kbr_put_error(w, KBR_KAFKA_NONE, NULL);
	else if (endpoints == KBR_ENDPOINT_CONTROLLERS)
		kbr_put_error(w, KBR_KAFKA_MISMATCHED_ENDPOINT, KBR_NO_CONTROLLER);
	else
		kbr_put_error(w, KBR_KAFKA_UNSUPPORTED_ENDPOINT, "the endpoint type is unknown");
	if (version >= 1)
		kbr_put_s8(w, KBR_ENDPOINT_BROKERS);
	kbr_put_string(w, id);
	/* controller_id: name this broker, since every broker forwards changes to the controller. */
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

/* ---- DescribeQuorum ---- */

static void kbr_quorum_put_error(struct kbr_request *req, s16 code, const char *message)
{
	kbr_put_s16(&req->reply, code);
	if (req->header.version >= KBR_QUORUM_MESSAGES)
		kbr_put_string(&req->reply, code ? message : NULL);
}

static void kbr_quorum_put_node(struct kbr_request *req, s32 id)
{
	static const u8 no_id[KBROKER_UUID_SIZE];
	struct kbr_wire_writer *w = &req->reply;

	kbr_put_s32(w, id);
	if (req->header.version >= KBR_QUORUM_MESSAGES)
		kbr_put_uuid(w, no_id);
	kbr_put_s64(w, -1);		/* log_end_offset */
	if (req->header.version >= KBR_QUORUM_TIMES) {
		kbr_put_s64(w, -1);
		kbr_put_s64(w, -1);
	}
	kbr_put_tags(w);
}

/* Write the voters, and the other brokers as observers. The controller is a voter even if @voters omits it. */
static void kbr_quorum_put_nodes(struct kbr_request *req, s32 leader, const struct kbr_id_set *voters)
{
	struct kbr_wire_writer *w = &req->reply;
	bool listed = kbr_id_set_has(voters, leader);
	struct kbr_peer peer = { .id = -1 };
	s32 i, observers = 0;
	size_t at;

	kbr_put_count(w, voters->count + !listed);
	if (!listed)
		kbr_quorum_put_node(req, leader);
	for (i = 0; i < voters->count; i++)
		kbr_quorum_put_node(req, voters->id[i]);
	at = kbr_put_open_count(w);
	while (!kbr_cluster_next_peer(kbr_request_broker(req), peer.id, &peer)) {
		if (peer.fenced || peer.id == leader || kbr_id_set_has(voters, peer.id))
			continue;
		kbr_quorum_put_node(req, peer.id);
		observers++;
	}
	kbr_wire_writer_patch_count(w, at, observers);
}

/* Write one partition's quorum. @known is set if the request names exactly one partition, of the metadata topic. */
static void kbr_quorum_put_partition(struct kbr_request *req, s32 index, bool known)
{
	struct kbr_broker *broker = kbr_request_broker(req);
	struct kbr_wire_writer *w = &req->reply;
	struct kbr_cluster_info info;
	s32 leader = -1;

	kbr_cluster_describe(broker, &info);
	kbr_put_s32(w, index);
	if (known && !index) {
		leader = info.state == KBR_CLUSTER_STANDALONE ? broker->id : info.controller;
		kbr_quorum_put_error(req, leader < 0 ? KBR_KAFKA_LEADER_NOT_AVAILABLE : 0,
				     "no controller is known to this broker; see kbroker cluster status");
	} else {
		kbr_quorum_put_error(req, KBR_KAFKA_UNKNOWN_TOPIC, "ask only for " KBR_METADATA_TOPIC "-0");
	}
	kbr_put_s32(w, leader);
	kbr_put_s32(w, -1);		/* leader_epoch */
	kbr_put_s64(w, -1);		/* high_watermark */
	if (leader >= 0) {
		kbr_quorum_put_nodes(req, leader, &info.voters);
	} else {
		kbr_put_count(w, 0);
		kbr_put_count(w, 0);
	}
	kbr_put_tags(w);
}

static enum kbr_request_state kbr_describe_quorum_start(struct kbr_request *req)
{
	bool may = !kbr_access_uses_acls(kbr_request_broker(req)) ||
		   kbr_request_may_admin(req, KBR_ACL_DESCRIBE);
	struct kbr_wire_reader *r = &req->body;
	struct kbr_wire_writer *w = &req->reply;
	s32 count, topics = may ? kbr_get_count(r) : 0;
	bool known = topics == 1;
	struct kbr_str name;

	kbr_quorum_put_error(req, may ? 0 : KBR_KAFKA_CLUSTER_AUTHORIZATION, NULL);
	kbr_put_count(w, topics);
	kbr_request_for_each(req, topics) {
		name = kbr_get_string(r);
		count = kbr_get_count(r);
		known &= count == 1 && kbr_str_equal(&name, KBR_METADATA_TOPIC);
		kbr_put_str(w, &name);
		kbr_put_count(w, count);
		kbr_request_for_each(req, count) {
			kbr_quorum_put_partition(req, kbr_get_s32(r), known);
			kbr_get_tags(r);
		}
		kbr_get_tags(r);
		kbr_put_tags(w);
	}
	/* The daemons have no listeners for Kafka clients. */
	if (req->header.version >= KBR_QUORUM_MESSAGES)
		kbr_put_count(w, 0);
	kbr_put_tags(w);
	return KBR_REQUEST_DONE;
}

const struct kbr_handler kbr_handle_describe_quorum = {
	.start = kbr_describe_quorum_start,
	.looks = true,
};
