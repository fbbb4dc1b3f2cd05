// SPDX-License-Identifier: GPL-2.0-only
/*
 * The features that ApiVersions announces, and UpdateFeatures 0-2. Each feature is at its highest
 * level, and only an update that changes nothing succeeds.
 */
#include "server/admin.h"
#include "txn/txn.h"

/* The metadata.version of Kafka 4.3-IV0, whose protocol this broker serves. Tools show it as the broker's version. */
#define KBR_METADATA_VERSION		30
/* First version of ApiVersions that may list a feature whose lowest level is 0 */
#define KBR_VERSIONS_FEATURES_OFF	4
/* finalized_features_epoch. Clients trust the highest one, so a new list must raise it. */
#define KBR_FEATURES_EPOCH		3
/* Kinds of updates: an upgrade, a safe downgrade and an unsafe one */
#define KBR_UPDATE_UPGRADE		1
#define KBR_UPDATE_UNSAFE		3

#define KBR_NO_FEATURES \
	"features cannot be changed; each is at the highest level that kbroker supports"

/* Tagged fields of the response to ApiVersions */
enum {
	KBR_VERSIONS_TAG_SUPPORTED,
	KBR_VERSIONS_TAG_EPOCH,
	KBR_VERSIONS_TAG_FINALIZED,
};

static const struct kbr_feature {
	const char *name;
	s16 min;
	s16 max;
} kbr_features[] = {
	{ "metadata.version", KBR_METADATA_VERSION, KBR_METADATA_VERSION },
	{ "transaction.version", 0, KBR_TXN_VERSION_2 },
	{ "share.version", 0, 1 },
};

/* Write the first @count features as the tagged field @tag: their supported ranges, or their finalized levels. */
static void kbr_features_put_list(struct kbr_wire_writer *w, u32 tag, u32 count)
{
	u32 i, len = 1;

	/* The feature count, each name's length and each feature's empty tags take one byte each. */
	for (i = 0; i < count; i++)
		len += 2 + strlen(kbr_features[i].name) + 2 * sizeof(s16);
	kbr_put_tag(w, tag, len);
	kbr_put_count(w, count);
	for (i = 0; i < count; i++) {
		kbr_put_string(w, kbr_features[i].name);
		kbr_put_s16(w, tag == KBR_VERSIONS_TAG_FINALIZED ? kbr_features[i].max : kbr_features[i].min);
		kbr_put_s16(w, kbr_features[i].max);
		kbr_put_tags(w);
	}
}

void kbr_features_put(struct kbr_request *req)
{
	struct kbr_wire_writer *w = &req->reply;

	kbr_put_uvarint(w, 3);
	kbr_features_put_list(w, KBR_VERSIONS_TAG_SUPPORTED,
			      req->header.version >= KBR_VERSIONS_FEATURES_OFF ? ARRAY_SIZE(kbr_features) : 1);
	kbr_put_tag(w, KBR_VERSIONS_TAG_EPOCH, sizeof(s64));
	kbr_put_s64(w, KBR_FEATURES_EPOCH);
	kbr_features_put_list(w, KBR_VERSIONS_TAG_FINALIZED, ARRAY_SIZE(kbr_features));
}

/* Read one feature update. Return: true if it asks for the level that the feature already has. */
static bool kbr_features_get_update(struct kbr_request *req, struct kbr_wire_reader *r, struct kbr_str *name)
{
	const struct kbr_feature *feature;
	s16 level;
	s8 kind;

	*name = kbr_get_string(r);
	level = kbr_get_s16(r);
	kind = kbr_get_s8(r);
	kbr_get_tags(r);
	if (req->header.version >= 1 && (kind < KBR_UPDATE_UPGRADE || kind > KBR_UPDATE_UNSAFE))
		return false;
	for (feature = kbr_features; feature < kbr_features + ARRAY_SIZE(kbr_features); feature++)
		if (kbr_str_equal(name, feature->name))
			return level == feature->max;
	return false;
}

/* Check the @count updates at @r. Return: 0 if none would change anything, else a Kafka error and @why. */
static s16 kbr_features_check(struct kbr_request *req, struct kbr_wire_reader r, s32 count,
			      struct kbr_refusal *why)
{
	const struct kbr_client client = kbr_request_client(req);
	struct kbr_str name;

	if (kbr_access_uses_acls(client.broker) && !kbr_client_may_admin(&client, KBR_ACL_ALTER)) {
		kbr_client_refuse(&client, "only the broker's owner may update features", why);
		return KBR_KAFKA_CLUSTER_AUTHORIZATION;
	}
	while (count > 0 && kbr_features_get_update(req, &r, &name))
		count--;
	if (!count)
		return KBR_KAFKA_NONE;
	kbr_refuse(why, -EINVAL, 0, KBR_NO_FEATURES);
	return KBR_KAFKA_INVALID_UPDATE_VERSION;
}

static enum kbr_request_state kbr_update_features_start(struct kbr_request *req)
{
	struct kbr_wire_writer *w = &req->reply;
	struct kbr_refusal why = {};
	struct kbr_str name;
	s32 count;
	s16 code;

	kbr_get_s32(&req->body);	/* timeout_ms, unused */
	count = kbr_get_count(&req->body);
	code = kbr_features_check(req, req->body, count, &why);
	kbr_put_s32(w, 0);		/* throttle */
	kbr_put_error(w, code, code ? why.text : NULL);
	if (req->header.version <= 1) {
		kbr_put_count(w, code ? 0 : count);
		for (; !code && count > 0; count--) {
			kbr_features_get_update(req, &req->body, &name);
			kbr_put_str(w, &name);
			kbr_put_error(w, KBR_KAFKA_NONE, NULL);
			kbr_put_tags(w);
		}
	}
	kbr_put_tags(w);
	return KBR_REQUEST_DONE;
}

const struct kbr_handler kbr_handle_update_features = {
	.start = kbr_update_features_start,
	.looks = true,
};
