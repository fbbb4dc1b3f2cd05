// SPDX-License-Identifier: GPL-2.0-only
/*
 * Every API in every version that is served: a plain request, made from its schema, gets an answer
 * of the same version, without an error. The fixture checks the answer's form.
 *
 * With ACLs, each API needs exactly those of the table below.
 */
#include <kunit/test.h>
#include <linux/string.h>

#include "codec/kafka_error.h"
#include "control/config_set.h"
#include "ops/acl_ops.h"
#include "tests/lib/proto_responses.h"
#include "tests/lib/server_test.h"

/**
 * struct kbr_versions_test - what requests are made of
 * @ts: the server
 * @id: id of topic "t"
 * @batch: for a Produce
 * @round: differs for each request, for names that must be new
 */
struct kbr_versions_test {
	struct kbr_test_server *ts;
	u8 id[16];
	struct kbr_test_batch batch;
	unsigned int round;
};

/* Numbers that are not 0 */
static const struct {
	const char *name;
	s64 value;
} kbr_versions_numbers[] = {
	{ "acks", -1 },
	{ "replica_id", -1 },
	{ "node_id", -1 },
	{ "member_epoch", -1 },
	{ "generation", -1 },
	{ "session_epoch", -1 },
	{ "current_leader_epoch", -1 },
	{ "last_fetched_epoch", -1 },
	{ "producer_id", -1 },
	{ "producer_epoch", -1 },
	{ "timestamp", -1 },
	{ "timeout_ms", KBR_TEST_LONG_MS },
	{ "session_timeout_ms", 10000 },
	{ "rebalance_timeout_ms", 10000 },
	{ "max_bytes", 1 << 20 },
	{ "partition_max_bytes", 1 << 20 },
	{ "partition_limit", 100 },
	{ "num_partitions", 1 },
	{ "replication_factor", 1 },
	{ "endpoint_type", 1 },
	{ "resource_types", 2 },
};

/* APIs that refuse whatever is asked, or find nothing of it */
static bool kbr_versions_refuses(s16 key)
{
	switch (key) {
	case KBR_API_DESCRIBE_ACLS:
	case KBR_API_CREATE_ACLS:
	case KBR_API_DELETE_ACLS:
	case KBR_API_ALTER_REPLICA_LOG_DIRS:
	case KBR_API_SASL_HANDSHAKE:
	case KBR_API_SASL_AUTHENTICATE:
	case KBR_API_DESCRIBE_QUOTAS:
	case KBR_API_ALTER_QUOTAS:
	case KBR_API_DESCRIBE_USERS:
	case KBR_API_ALTER_USERS:
	/* there are no members, and nothing to delete or to elect */
	case KBR_API_JOIN_GROUP:
	case KBR_API_SYNC_GROUP:
	case KBR_API_HEARTBEAT:
	case KBR_API_LEAVE_GROUP:
	case KBR_API_CONSUMER_HEARTBEAT:
	case KBR_API_CONSUMER_DESCRIBE:
	case KBR_API_SHARE_GROUP_HEARTBEAT:
	case KBR_API_SHARE_GROUP_DESCRIBE:
	case KBR_API_DELETE_GROUPS:
	case KBR_API_OFFSET_DELETE:
	case KBR_API_ELECT_LEADERS:
	case KBR_API_ALTER_REASSIGNMENTS:
	/* nor a transaction */
	case KBR_API_ADD_PARTITIONS_TO_TXN:
	case KBR_API_ADD_OFFSETS_TO_TXN:
	case KBR_API_END_TXN:
	case KBR_API_WRITE_TXN_MARKERS:
	case KBR_API_DESCRIBE_TRANSACTIONS:
		return true;
	default:
		return false;
	}
}

static const char *kbr_versions_text(const struct kbr_versions_test *vt, s16 key, const char *field,
				     char text[16])
{
	if (!strcmp(field, "name") || !strcmp(field, "names")) {
		if (key == KBR_API_DESCRIBE_QUORUM)
			return KBR_METADATA_TOPIC;
		if (key != KBR_API_CREATE_TOPICS && key != KBR_API_DELETE_TOPICS)
			return "t";
		/* each topic is deleted in the version of DeleteTopics that follows its CreateTopics */
		snprintf(text, 16, "new%u", vt->round);
		return text;
	}
	if (!strcmp(field, "group") && key == KBR_API_JOIN_GROUP) {
		/* nobody is to wait for the member that joined in the last version */
		snprintf(text, 16, "g%u", vt->round);
		return text;
	}
	/* "g" is a consumer group */
	if (!strcmp(field, "group") && key >= KBR_API_DESCRIBE_SHARE_GROUP_OFFSETS)
		return "s";
	if (!strcmp(field, "group") || !strcmp(field, "groups") || !strcmp(field, "key") ||
	    !strcmp(field, "keys"))
		return "g";
	if (!strcmp(field, "protocol_type"))
		return "consumer";
	if (!strncmp(field, "client_software", 15))
		return "kunit";
	return "";
}

static void kbr_versions_put_struct(struct kbr_versions_test *vt, struct kbr_wire_writer *w,
				    const struct kbr_field *fields, s16 key, s16 version);

static void kbr_versions_put_value(struct kbr_versions_test *vt, struct kbr_wire_writer *w,
				   const struct kbr_field *field, u8 type, bool nullable, s16 key)
{
	bool keyed = !strcmp(field->name, "name") || !strcmp(field->name, "names");
	char text[16];
	s64 value = 0;
	unsigned int i;

	for (i = 0; i < ARRAY_SIZE(kbr_versions_numbers); i++)
		if (!strcmp(kbr_versions_numbers[i].name, field->name))
			value = kbr_versions_numbers[i].value;
	/* topics have configs */
	if (!strcmp(field->name, "type"))
		value = 2;
	/* CreatePartitions: more than before */
	if (!strcmp(field->name, "count"))
		value = vt->round + 2;
	if (!strcmp(field->name, "share_session_epoch"))
		value = key == KBR_API_SHARE_ACKNOWLEDGE;
	if (type == KBR_FIELD_STRING && (key == KBR_API_SHARE_FETCH || key == KBR_API_SHARE_ACKNOWLEDGE)) {
		kbr_put_string(w, "g");
		return;
	}
	switch (type) {
	case KBR_FIELD_BOOL:
	case KBR_FIELD_S8:
		kbr_put_s8(w, value);
		break;
	case KBR_FIELD_S16:
		kbr_put_s16(w, value);
		break;
	case KBR_FIELD_S32:
		kbr_put_s32(w, value);
		break;
	case KBR_FIELD_S64:
	case KBR_FIELD_F64:
		kbr_put_s64(w, value);
		break;
	case KBR_FIELD_UUID:
		/* where there is a name, too, that is given */
		if (key == KBR_API_METADATA || key == KBR_API_DELETE_TOPICS)
			memset(text, 0, sizeof(text));
		else
			memcpy(text, vt->id, sizeof(text));
		kbr_put_uuid(w, (u8 *)text);
		break;
	case KBR_FIELD_STRING:
		kbr_put_string(w, nullable && !keyed ? NULL :
				  kbr_versions_text(vt, key, field->name, text));
		break;
	case KBR_FIELD_BYTES:
		if (key == KBR_API_PRODUCE)
			kbr_put_bytes(w, vt->batch.buf, vt->batch.len);
		else
			kbr_put_bytes(w, "", 0);
		break;
	}
}

/* Arrays that only one kind of request needs are empty. */
static bool kbr_versions_is_empty(s16 key, const char *name)
{
	static const char * const empty[] = {
		"assignments", "configs", "forgotten", "states_filter", "types_filter", "updates", "acknowledgements",
	};
	unsigned int i;

	for (i = 0; i < ARRAY_SIZE(empty); i++)
		if (!strcmp(name, empty[i]))
			return true;
	return false;
}

static void kbr_versions_put_struct(struct kbr_versions_test *vt, struct kbr_wire_writer *w,
				    const struct kbr_field *fields, s16 key, s16 version)
{
	const struct kbr_field *field;

	for (field = fields; field->type != KBR_FIELD_END; field++) {
		bool nullable = field->nullable && version >= field->null_min;

		if (version < field->min || version > field->max)
			continue;
		if (field->type == KBR_FIELD_STRUCT && nullable) {
			kbr_put_struct(w, false);
		} else if (field->type != KBR_FIELD_ARRAY) {
			kbr_versions_put_value(vt, w, field, field->type, nullable, key);
		} else if (kbr_versions_is_empty(key, field->name) || !strcmp(field->name, "keys")) {
			kbr_put_count(w, nullable ? -1 : 0);
		} else {
			kbr_put_count(w, 1);
			if (field->type_of == KBR_FIELD_END)
				kbr_versions_put_struct(vt, w, field->fields, key, version);
			else
				kbr_versions_put_value(vt, w, field, field->type_of, false, key);
		}
	}
	kbr_put_tags(w);
}

/* Kafka's errors in an answer, wherever they are: the first that is not 0 */
static s16 kbr_versions_find_error(struct kbr_wire_reader *r, const struct kbr_field *fields,
				   s16 version)
{
	const struct kbr_field *field;
	struct kbr_wire_reader at;
	s16 code = 0, found;
	s32 count;

	for (field = fields; field->type != KBR_FIELD_END && !r->bad; field++) {
		if (version < field->min || version > field->max)
			continue;
		found = 0;
		at = *r;
		if (!strcmp(field->name, "error"))
			found = kbr_get_s16(&at);
		if (field->type == KBR_FIELD_ARRAY && field->type_of == KBR_FIELD_END) {
			for (count = kbr_get_nullable_count(r); count > 0 && !r->bad; count--)
				found = kbr_versions_find_error(r, field->fields, version) ?: found;
		} else {
			kbr_field_skip(r, field, version);
		}
		code = code ?: found;
	}
	kbr_get_tags(r);
	return code;
}

/* Send it; the answer's first error */
static s16 kbr_versions_ask(struct kbr_versions_test *vt, const struct kbr_api *api, s16 version)
{
	struct kbr_test_request *tr = kbr_test_request(vt->ts, api->key, version);
	struct kbr_wire_reader r;
	s16 code;

	/* It needs a session. */
	if (api->key == KBR_API_SHARE_ACKNOWLEDGE)
		kbr_versions_ask(vt, kbr_api_find(KBR_API_SHARE_FETCH), version);
	kbr_versions_put_struct(vt, &tr->body, api->request, api->key, version);
	kbr_test_ask(tr);
	r = tr->reply;
	code = tr->req.slices_count ? 0 :
	       kbr_versions_find_error(&r, kbr_response_schema(api), version);
	/* Its answer has no error: the broker closes the connection of a client. */
	if (api->key == KBR_API_SHARE_CALLS && tr->req.refused)
		code = KBR_KAFKA_CLUSTER_AUTHORIZATION;
	kbr_test_release(tr);
	return code;
}

/* A broker with the topic "t" */
static struct kbr_versions_test *kbr_versions_begin(struct kunit *test)
{
	struct kbr_versions_test *vt = kunit_kzalloc(test, sizeof(*vt), GFP_KERNEL);
	struct kbr_topic *topic;

	KUNIT_ASSERT_NOT_NULL(test, vt);
	vt->ts = kbr_test_server_begin(test);
	KUNIT_ASSERT_EQ(test, kbr_config_set_put(&vt->ts->tb->configs,
						 "group.initial.rebalance.delay.ms", "0"), 0);
	kbr_test_server_restart(vt->ts);
	KUNIT_ASSERT_EQ(test, kbr_test_create(vt->ts->tb, "t", 1, NULL, NULL), 0);
	topic = kbr_test_topic(vt->ts->tb, "t");
	memcpy(vt->id, topic->id, sizeof(vt->id));
	kbr_topic_put(topic);
	kbr_test_batch(&vt->batch, "x", 1);
	return vt;
}

static void kbr_versions_test_all(struct kunit *test)
{
	struct kbr_versions_test *vt = kbr_versions_begin(test);
	unsigned int i;
	s16 version, code;

	for (i = 0; i < kbr_apis_count; i++) {
		const struct kbr_api *api = &kbr_apis[i];

		if (api->key >= KBR_API_PRIVATE || !kbr_handler_find(api->key))
			continue;
		for (version = api->serve_min; version <= api->max; version++) {
			/* CreateTopics begins with a higher version than DeleteTopics */
			vt->round = version + (api->key == KBR_API_DELETE_TOPICS);
			code = kbr_versions_ask(vt, api, version);
			if (!kbr_versions_refuses(api->key))
				KUNIT_EXPECT_EQ_MSG(test, code, 0, "%s %d", api->name, version);
		}
	}
	kbr_test_server_end(vt->ts);
}

/* ---- ACLs ---- */

/* Most ACLs that a request needs */
#define KBR_VERSIONS_NEEDS	3

/**
 * struct kbr_versions_rule - which ACLs a client needs for an API
 * @key: the API
 * @version: in this version and older ones; 0: in all
 * @open: none
 * @peers: only brokers of the cluster may use it, whatever the ACLs say
 * @needs: enum kbr_acl_resource and enum kbr_acl_operation; {}: no more
 */
struct kbr_versions_rule {
	s16 key;
	s16 version;
	bool open;
	bool peers;
	u8 needs[KBR_VERSIONS_NEEDS][2];
};

#define TOPIC(_operation)	{ KBR_ACL_TOPIC, KBR_ACL_##_operation }
#define GROUP(_operation)	{ KBR_ACL_GROUP, KBR_ACL_##_operation }
#define CLUSTER(_operation)	{ KBR_ACL_CLUSTER, KBR_ACL_##_operation }
#define TXN(_operation)		{ KBR_ACL_TXN, KBR_ACL_##_operation }
#define NEEDS(_key, ...)	{ .key = KBR_API_##_key, .needs = { __VA_ARGS__ } }
#define OPEN(_key)		{ .key = KBR_API_##_key, .open = true }
#define PEERS(_key)		{ .key = KBR_API_##_key, .peers = true }

/* As in Kafka. The requests name the topic "t", the group "g" and no transactional id if they need not. */
static const struct kbr_versions_rule kbr_versions_rules[] = {
	NEEDS(PRODUCE, TOPIC(WRITE)),
	NEEDS(FETCH, TOPIC(READ)),
	NEEDS(SHARE_FETCH, GROUP(READ), TOPIC(READ)),
	NEEDS(SHARE_ACKNOWLEDGE, GROUP(READ), TOPIC(READ)),
	NEEDS(LIST_OFFSETS, TOPIC(DESCRIBE)),
	NEEDS(METADATA, TOPIC(DESCRIBE)),
	NEEDS(OFFSET_COMMIT, GROUP(READ), TOPIC(READ)),
	NEEDS(OFFSET_FETCH, GROUP(DESCRIBE), TOPIC(DESCRIBE)),
	/* later versions name several groups, and those of the test none */
	{ .key = KBR_API_FIND_COORDINATOR, .version = 3, .needs = { GROUP(DESCRIBE) } },
	OPEN(FIND_COORDINATOR),
	NEEDS(JOIN_GROUP, GROUP(READ)),
	NEEDS(HEARTBEAT, GROUP(READ)),
	NEEDS(LEAVE_GROUP, GROUP(READ)),
	NEEDS(SYNC_GROUP, GROUP(READ)),
	NEEDS(DESCRIBE_GROUPS, GROUP(DESCRIBE)),
	/* lists what the client may describe */
	OPEN(LIST_GROUPS),
	OPEN(SASL_HANDSHAKE),
	OPEN(API_VERSIONS),
	NEEDS(CREATE_TOPICS, TOPIC(CREATE)),
	NEEDS(DELETE_TOPICS, TOPIC(DELETE)),
	NEEDS(DELETE_RECORDS, TOPIC(DELETE)),
	NEEDS(INIT_PRODUCER_ID, CLUSTER(IDEMPOTENT_WRITE)),
	NEEDS(OFFSET_FOR_LEADER_EPOCH, TOPIC(DESCRIBE)),
	NEEDS(ADD_PARTITIONS_TO_TXN, TXN(WRITE), TOPIC(WRITE)),
	NEEDS(ADD_OFFSETS_TO_TXN, TXN(WRITE), GROUP(READ)),
	NEEDS(END_TXN, TXN(WRITE)),
	NEEDS(WRITE_TXN_MARKERS, CLUSTER(CLUSTER_ACTION)),
	NEEDS(TXN_OFFSET_COMMIT, TXN(WRITE), GROUP(READ), TOPIC(READ)),
	NEEDS(DESCRIBE_ACLS, CLUSTER(DESCRIBE)),
	NEEDS(CREATE_ACLS, CLUSTER(ALTER)),
	NEEDS(DELETE_ACLS, CLUSTER(ALTER)),
	NEEDS(DESCRIBE_CONFIGS, TOPIC(DESCRIBE_CONFIGS)),
	NEEDS(ALTER_CONFIGS, TOPIC(ALTER_CONFIGS)),
	NEEDS(ALTER_REPLICA_LOG_DIRS, CLUSTER(ALTER)),
	/* older versions answer with an empty list */
	NEEDS(DESCRIBE_LOG_DIRS, CLUSTER(DESCRIBE)),
	OPEN(SASL_AUTHENTICATE),
	NEEDS(CREATE_PARTITIONS, TOPIC(ALTER)),
	NEEDS(DELETE_GROUPS, GROUP(DELETE)),
	NEEDS(ELECT_LEADERS, CLUSTER(ALTER)),
	NEEDS(INCREMENTAL_ALTER_CONFIGS, TOPIC(ALTER_CONFIGS)),
	NEEDS(ALTER_REASSIGNMENTS, CLUSTER(ALTER)),
	NEEDS(LIST_REASSIGNMENTS, CLUSTER(DESCRIBE)),
	NEEDS(OFFSET_DELETE, GROUP(DELETE), TOPIC(READ)),
	NEEDS(DESCRIBE_QUOTAS, CLUSTER(DESCRIBE_CONFIGS)),
	NEEDS(ALTER_QUOTAS, CLUSTER(ALTER_CONFIGS)),
	NEEDS(DESCRIBE_USERS, CLUSTER(DESCRIBE)),
	NEEDS(ALTER_USERS, CLUSTER(ALTER)),
	NEEDS(DESCRIBE_QUORUM, CLUSTER(DESCRIBE)),
	NEEDS(UPDATE_FEATURES, CLUSTER(ALTER)),
	OPEN(DESCRIBE_CLUSTER),
	NEEDS(DESCRIBE_PRODUCERS, TOPIC(READ)),
	NEEDS(DESCRIBE_TRANSACTIONS, TXN(DESCRIBE)),
	/* lists what the client may describe */
	OPEN(LIST_TRANSACTIONS),
	NEEDS(CONSUMER_HEARTBEAT, GROUP(READ), TOPIC(DESCRIBE)),
	NEEDS(CONSUMER_DESCRIBE, GROUP(DESCRIBE)),
	NEEDS(SHARE_GROUP_HEARTBEAT, GROUP(READ), TOPIC(DESCRIBE)),
	NEEDS(SHARE_GROUP_DESCRIBE, GROUP(DESCRIBE)),
	NEEDS(DESCRIBE_SHARE_GROUP_OFFSETS, GROUP(DESCRIBE), TOPIC(DESCRIBE)),
	NEEDS(ALTER_SHARE_GROUP_OFFSETS, GROUP(READ), TOPIC(READ)),
	NEEDS(DELETE_SHARE_GROUP_OFFSETS, GROUP(DELETE), TOPIC(READ)),
	NEEDS(LIST_CONFIG_RESOURCES, CLUSTER(DESCRIBE_CONFIGS)),
	NEEDS(DESCRIBE_TOPIC_PARTITIONS, TOPIC(DESCRIBE)),
	PEERS(DEVGROUP),
	PEERS(GROUP_VIEW),
	PEERS(SHARE_CALLS),
	PEERS(DEVICE_OFFSETS),
};

static const struct kbr_versions_rule *kbr_versions_rule(s16 key, s16 version)
{
	const struct kbr_versions_rule *rule = kbr_versions_rules;

	for (; rule < kbr_versions_rules + ARRAY_SIZE(kbr_versions_rules); rule++)
		if (rule->key == key && (!rule->version || version <= rule->version))
			return rule;
	return NULL;
}

static bool kbr_versions_is_denied(struct kbr_versions_test *vt, const struct kbr_api *api,
				   s16 version)
{
	s16 code = kbr_versions_ask(vt, api, version);

	return code == KBR_KAFKA_TOPIC_AUTHORIZATION || code == KBR_KAFKA_GROUP_AUTHORIZATION ||
	       code == KBR_KAFKA_CLUSTER_AUTHORIZATION || code == KBR_KAFKA_TRANSACTIONAL_ID;
}

/* Allow everybody one of @rule's operations, or take it back. */
static void kbr_versions_allow(struct kbr_versions_test *vt, const u8 need[2], bool allow)
{
	const struct kbr_acl acl = {
		.resource = need[0],
		.operation = need[1],
		.pattern = KBR_ACL_LITERAL,
		.permission = KBR_ACL_ALLOW,
		.name = need[0] == KBR_ACL_CLUSTER ?
			(struct kbr_str){ .at = KBR_CLUSTER_NAME, .len = strlen(KBR_CLUSTER_NAME) } :
			(struct kbr_str){ .at = "*", .len = 1 },
		.principal = { .at = "User:*", .len = 6 },
		.host = { .at = "*", .len = 1 },
	};
	struct kbr_test_server *ts = vt->ts;
	u32 op = 0;
	int err = kbr_acl_alter(ts->server.broker, &acl, 1, !allow, &op, NULL);

	KUNIT_ASSERT_EQ(ts->test, kbr_test_wait_op(ts->tb, err, op), 0);
}

/* Each of the ACLs is needed, and no other. */
static void kbr_versions_test_rule(struct kbr_versions_test *vt, const struct kbr_api *api,
				   const struct kbr_versions_rule *rule, s16 version)
{
	struct kunit *test = vt->ts->test;
	unsigned int i, count = 0;

	while (count < KBR_VERSIONS_NEEDS && rule->needs[count][0])
		kbr_versions_allow(vt, rule->needs[count++], true);
	KUNIT_EXPECT_EQ_MSG(test, kbr_versions_is_denied(vt, api, version), rule->peers, "%s %d",
			    api->name, version);
	for (i = 0; i < count; i++) {
		kbr_versions_allow(vt, rule->needs[i], false);
		KUNIT_EXPECT_TRUE_MSG(test, kbr_versions_is_denied(vt, api, version), "%s %d need %u",
				      api->name, version, i);
		kbr_versions_allow(vt, rule->needs[i], true);
	}
	while (count)
		kbr_versions_allow(vt, rule->needs[--count], false);
}

static void kbr_versions_test_acls(struct kunit *test)
{
	struct kbr_versions_test *vt = kbr_versions_begin(test);
	const struct kbr_versions_rule *rule;
	const struct kbr_api *api;
	s16 version;

	WRITE_ONCE(vt->ts->server.broker->config.acl_enabled, true);
	/* A client without any ACL has no topic created. */
	for (api = kbr_apis; api < kbr_apis + kbr_apis_count; api++)
		if (kbr_handler_find(api->key))
			kbr_versions_ask(vt, api, api->max);
	KUNIT_EXPECT_NULL(test, kbr_test_topic(vt->ts->tb, "__consumer_offsets"));
	KUNIT_EXPECT_NULL(test, kbr_test_topic(vt->ts->tb, "__transaction_state"));
	for (api = kbr_apis; api < kbr_apis + kbr_apis_count; api++) {
		if (!kbr_handler_find(api->key))
			continue;
		for (version = api->serve_min; version <= api->max; version++) {
			rule = kbr_versions_rule(api->key, version);
			KUNIT_ASSERT_NOT_NULL_MSG(test, rule, "%s has no rule", api->name);
			/* What ApiVersions offers is served to some client. */
			KUNIT_EXPECT_EQ_MSG(test, rule->peers, api->key >= KBR_API_PRIVATE, "%s", api->name);
			vt->round = version + (api->key == KBR_API_DELETE_TOPICS);
			/* its older versions have no field for an error */
			if (api->key != KBR_API_DESCRIBE_LOG_DIRS || version >= 3)
				KUNIT_EXPECT_EQ_MSG(test, kbr_versions_is_denied(vt, api, version),
						    !rule->open, "%s %d", api->name, version);
			if (version == api->max || version == rule->version)
				kbr_versions_test_rule(vt, api, rule, version);
		}
	}
	kbr_auth_drop(&vt->ts->conn);
	kbr_test_server_end(vt->ts);
}

static struct kunit_case kbr_versions_test_cases[] = {
	KUNIT_CASE(kbr_versions_test_all),
	KUNIT_CASE(kbr_versions_test_acls),
	{}
};

static struct kunit_suite kbr_versions_test_suite = {
	.name = "kbroker_versions",
	.exit = kbr_test_cleanup,
	.test_cases = kbr_versions_test_cases,
};

kunit_test_suite(kbr_versions_test_suite);
