// SPDX-License-Identifier: GPL-2.0-only
/*
 * ApiVersions: lists the supported APIs, their versions, and features. If the client
 * uses an unsupported version of ApiVersions itself, conn.c answers.
 */
#include <linux/ctype.h>

#include "broker/cluster.h"
#include "server/admin.h"

/* First version with features */
#define KBR_VERSIONS_FEATURES		3
/* First version in which a client names the cluster and the node that it expects */
#define KBR_VERSIONS_NODE		5

/* Apply Kafka's rule for a client's software name and version, which also keeps out terminal control characters. */
static bool kbr_software_valid(const struct kbr_str *text)
{
	s32 i;

	if (text->len < 1 || !isalnum(text->at[0]) || !isalnum(text->at[text->len - 1]))
		return false;
	for (i = 0; i < text->len; i++)
		if (!isalnum(text->at[i]) && text->at[i] != '-' && text->at[i] != '.')
			return false;
	return true;
}

static s16 kbr_api_versions_take_software(struct kbr_request *req)
{
	struct kbr_str name = kbr_get_string(&req->body);
	struct kbr_str version = kbr_get_string(&req->body);

	if (!kbr_software_valid(&name) || !kbr_software_valid(&version))
		return KBR_KAFKA_INVALID_REQUEST;
	kbr_request_set_software(req, &name, &version);
	return 0;
}

/* If the address now leads to another node, send the client to its bootstrap servers (KIP-1242). */
static s16 kbr_api_versions_check_node(struct kbr_request *req)
{
	struct kbr_str cluster = kbr_get_nullable_string(&req->body);
	struct kbr_broker *broker = kbr_request_broker(req);
	s32 node = kbr_get_s32(&req->body);
	char id[KBR_UUID_TEXT_LEN + 1];
	struct kbr_cluster_info info;

	if (cluster.len < 0 && node == -1)
		return 0;
	if (cluster.len < 0 || node == -1)
		return KBR_KAFKA_INVALID_REQUEST;
	kbr_cluster_describe(broker, &info);
	kbr_admin_cluster_id(req, &info, id);
	if (node != broker->id || !kbr_str_equal(&cluster, id))
		return KBR_KAFKA_REBOOTSTRAP_REQUIRED;
	return 0;
}

static bool kbr_api_is_served(const struct kbr_request *req, const struct kbr_api *api)
{
	if (!kbr_request_may_use_api(req, api->key))
		return false;
	return api->key < KBR_API_PRIVATE && kbr_handler_find(api->key);
}

static enum kbr_request_state kbr_api_versions_start(struct kbr_request *req)
{
	struct kbr_wire_writer *w = &req->reply;
	s16 version = req->header.version;
	s32 count = 0;
	unsigned int i;
	s16 code = 0;

	if (version >= 3)
		code = kbr_api_versions_take_software(req);
	if (version >= KBR_VERSIONS_NODE && !code)
		code = kbr_api_versions_check_node(req);
	kbr_put_s16(w, code);
	for (i = 0; !code && i < kbr_apis_count; i++)
		count += kbr_api_is_served(req, &kbr_apis[i]);
	kbr_put_count(w, count);
	for (i = 0; count && i < kbr_apis_count; i++) {
		if (!kbr_api_is_served(req, &kbr_apis[i]))
			continue;
		kbr_put_s16(w, kbr_apis[i].key);
		kbr_put_s16(w, kbr_apis[i].min);
		kbr_put_s16(w, kbr_apis[i].max);
		kbr_put_tags(w);
	}
	if (version >= 1)
		kbr_put_s32(w, 0);	/* throttle */
	if (version >= KBR_VERSIONS_FEATURES && !code)
		kbr_features_put(req);
	else
		kbr_put_tags(w);
	return KBR_REQUEST_DONE;
}

const struct kbr_handler kbr_handle_api_versions = { .start = kbr_api_versions_start };
