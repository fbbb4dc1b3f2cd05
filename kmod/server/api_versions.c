// SPDX-License-Identifier: GPL-2.0-only
/*
 * ApiVersions: lists the supported APIs, their versions, and features. If the client
 * uses an unsupported version of ApiVersions itself, conn.c answers.
 */
#include <linux/ctype.h>

#include "groups/group_consumer.h"
#include "server/admin.h"
#include "txn/txn.h"

/* First version with features, and the first that may list one whose lowest level is 0 */
#define KBR_VERSIONS_FEATURES		3
#define KBR_VERSIONS_FEATURES_OFF	4
#define KBR_TXN_FEATURE			"transaction.version"
/* Clients take the features with the highest epoch. Any change of them needs a higher one. */
#define KBR_FEATURES_EPOCH		1

/* Tagged fields of the response */
enum {
	KBR_VERSIONS_TAG_SUPPORTED,
	KBR_VERSIONS_TAG_EPOCH,
	KBR_VERSIONS_TAG_FINALIZED,
};

/* Kafka's rule for a client's software: nothing that a terminal would obey */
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

static bool kbr_api_is_served(const struct kbr_request *req, const struct kbr_api *api)
{
	if ((api->key == KBR_API_CONSUMER_HEARTBEAT || api->key == KBR_API_CONSUMER_DESCRIBE) &&
	    !kbr_consumer_supported(kbr_request_broker(req)))
		return false;
	return api->key < KBR_API_PRIVATE && kbr_handler_find(api->key);
}

/* A list with the one feature, whose lowest level is @low */
static void kbr_api_versions_put_feature(struct kbr_wire_writer *w, u32 tag, s16 low)
{
	/* The number of features, the name's length and the tags are a byte each. */
	kbr_put_tag(w, tag, 3 + strlen(KBR_TXN_FEATURE) + 2 * sizeof(s16));
	kbr_put_count(w, 1);
	kbr_put_string(w, KBR_TXN_FEATURE);
	/* Finalized features have their highest level first, but there both are the same. */
	kbr_put_s16(w, low);
	kbr_put_s16(w, KBR_TXN_VERSION_2);
	kbr_put_tags(w);
}

static void kbr_api_versions_put_features(struct kbr_request *req)
{
	bool supported = req->header.version >= KBR_VERSIONS_FEATURES_OFF;
	bool finalized = kbr_txns_offer_v2(kbr_request_broker(req));
	struct kbr_wire_writer *w = &req->reply;

	kbr_put_uvarint(w, supported + 2 * finalized);
	if (supported)
		kbr_api_versions_put_feature(w, KBR_VERSIONS_TAG_SUPPORTED, 0);
	if (!finalized)
		return;
	kbr_put_tag(w, KBR_VERSIONS_TAG_EPOCH, sizeof(s64));
	kbr_put_s64(w, KBR_FEATURES_EPOCH);
	kbr_api_versions_put_feature(w, KBR_VERSIONS_TAG_FINALIZED, KBR_TXN_VERSION_2);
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
		kbr_api_versions_put_features(req);
	else
		kbr_put_tags(w);
	return KBR_REQUEST_DONE;
}

const struct kbr_handler kbr_handle_api_versions = { .start = kbr_api_versions_start };
