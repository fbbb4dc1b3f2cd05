// SPDX-License-Identifier: GPL-2.0-only
/* ListConfigResources 0-1. */
#include "broker/cluster.h"
#include "groups/share_config.h"
#include "server/api_configs.h"

static void kbr_configs_put_resource(struct kbr_wire_writer *w, const char *name, s8 type)
{
	kbr_put_string(w, name);
	kbr_put_s8(w, type);
	kbr_put_tags(w);
}

static s32 kbr_configs_list_brokers(struct kbr_request *req)
{
	struct kbr_broker *broker = kbr_request_broker(req);
	struct kbr_peer peer = { .id = -1 };
	s32 count = 1;
	char id[12];

	snprintf(id, sizeof(id), "%d", broker->id);
	kbr_configs_put_resource(&req->reply, id, KBR_RESOURCE_BROKER);
	while (!kbr_cluster_next_peer(broker, peer.id, &peer)) {
		if (peer.id == broker->id || peer.fenced)
			continue;
		snprintf(id, sizeof(id), "%d", peer.id);
		kbr_configs_put_resource(&req->reply, id, KBR_RESOURCE_BROKER);
		count++;
	}
	return count;
}

static s32 kbr_configs_list_topics(struct kbr_request *req)
{
	struct kbr_broker *broker = kbr_request_broker(req);
	struct kbr_topic *topic;
	s32 count = 0;

	for (topic = kbr_topic_next(broker, NULL); topic; topic = kbr_topic_walk_next(broker, topic), count++)
		kbr_configs_put_resource(&req->reply, topic->name, KBR_RESOURCE_TOPIC);
	return count;
}

static s32 kbr_configs_list_groups(struct kbr_request *req)
{
	char name[KBR_GROUP_NAME_MAX + 1] = "";
	s32 count;

	for (count = 0; kbr_share_config_next(kbr_request_broker(req), name); count++)
		kbr_configs_put_resource(&req->reply, name, KBR_RESOURCE_GROUP);
	return count;
}

/* Version 0 asks for client metrics alone. Like loggers, they have no configs here. */
static enum kbr_request_state kbr_list_config_resources_start(struct kbr_request *req)
{
	const struct kbr_client client = kbr_request_client(req);
	s32 count = req->header.version ? kbr_get_count(&req->body) : 0;
	u8 type, types = req->header.version && !count ? KBR_RESOURCES_KNOWN : 0;
	s16 code = 0;
	size_t at;

	for (; count > 0; count--) {
		type = kbr_get_s8(&req->body);
		if (hweight8(type) != 1 || !(type & KBR_RESOURCES_KNOWN))
			code = KBR_KAFKA_UNSUPPORTED_VERSION;
		types |= type;
	}
	if (!kbr_client_may_admin(&client, KBR_ACL_DESCRIBE_CONFIGS))
		code = KBR_KAFKA_CLUSTER_AUTHORIZATION;
	kbr_put_s32(&req->reply, 0);	/* throttle */
	kbr_put_s16(&req->reply, code);
	at = kbr_put_open_count(&req->reply);
	if (!code && (types & KBR_RESOURCE_GROUP))
		count += kbr_configs_list_groups(req);
	if (!code && (types & KBR_RESOURCE_BROKER))
		count += kbr_configs_list_brokers(req);
	if (!code && (types & KBR_RESOURCE_TOPIC))
		count += kbr_configs_list_topics(req);
	kbr_wire_writer_patch_count(&req->reply, at, count);
	kbr_put_tags(&req->reply);
	return KBR_REQUEST_DONE;
}

const struct kbr_handler kbr_handle_list_config_resources = { .start = kbr_list_config_resources_start };
