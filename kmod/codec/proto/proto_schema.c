// SPDX-License-Identifier: GPL-2.0-only OR LGPL-2.1-or-later
/*
 * The schema of every message that is supported, version by version, with the
 * fields in the order of the wire. Source: Kafka's protocol guide and message
 * definitions.
 *
 * Only the supported versions of an API are described. Tagged fields are not:
 * a reader that knows some reads them with kbr_get_tag(), all others skip
 * them.
 */
#include <linux/kernel.h>
#include <linux/types.h>

#include "base/kunit.h"
#include "base/limits.h"
#include "codec/proto/proto.h"

#define KBR_NEWEST	127

/* A field that versions @first to @last have */
#define FIELD_IN(_name, _type, _first, _last) \
	{ .name = _name, .type = KBR_FIELD_##_type, .min = _first, .max = _last }
#define FIELD(_name, _type)		FIELD_IN(_name, _type, 0, KBR_NEWEST)
#define FIELD_SINCE(_name, _type, _first) FIELD_IN(_name, _type, _first, KBR_NEWEST)
/* The same for fields that may be null */
#define NULLABLE_SINCE(_name, _type, _first) \
	{ .name = _name, .type = KBR_FIELD_##_type, .nullable = true, .min = _first, \
	  .max = KBR_NEWEST }
#define NULLABLE(_name, _type)		NULLABLE_SINCE(_name, _type, 0)
/* In all versions, and may be null from @null on */
#define NULL_SINCE(_name, _type, _null) \
	{ .name = _name, .type = KBR_FIELD_##_type, .nullable = true, .null_min = _null, \
	  .max = KBR_NEWEST }

/* In versions @first to @last, and may be null in all of them */
#define NULLABLE_IN(_name, _type, _first, _last) \
	{ .name = _name, .type = KBR_FIELD_##_type, .nullable = true, .min = _first, \
	  .max = _last }

/* A struct that may be null */
#define STRUCT(_name, _fields) \
	{ .name = _name, .type = KBR_FIELD_STRUCT, .fields = _fields, .nullable = true, \
	  .max = KBR_NEWEST }

/* A struct that is always there */
#define INNER(_name, _fields) \
	{ .name = _name, .type = KBR_FIELD_STRUCT, .fields = _fields, .max = KBR_NEWEST }

/*
 * The last argument of each array in a request: how many elements it may have (kbr_field.most).
 * Without it, the array must be empty. Arrays of responses need none.
 */
#define MOST(_kind)	.most = KBR_REQUEST_##_kind##_MAX

/* Arrays of one primitive type */
#define LIST_IN(_name, _of, _first, _last, ...) \
	{ .name = _name, .type = KBR_FIELD_ARRAY, .type_of = KBR_FIELD_##_of, \
	  .min = _first, .max = _last, __VA_ARGS__ }
#define LIST_SINCE(_name, _of, _first, ...) LIST_IN(_name, _of, _first, KBR_NEWEST, __VA_ARGS__)
#define LIST(_name, _of, ...)		LIST_SINCE(_name, _of, 0, __VA_ARGS__)
#define NULLABLE_LIST(_name, _of, ...)	LIST(_name, _of, .nullable = true, __VA_ARGS__)

/* Arrays of structs; null from version @null on */
#define ARRAY_IN(_name, _fields, _first, _last, ...) \
	{ .name = _name, .type = KBR_FIELD_ARRAY, .fields = _fields, \
	  .min = _first, .max = _last, __VA_ARGS__ }
#define ARRAY_SINCE(_name, _fields, _first, ...) \
	ARRAY_IN(_name, _fields, _first, KBR_NEWEST, __VA_ARGS__)
#define ARRAY(_name, _fields, ...)	ARRAY_SINCE(_name, _fields, 0, __VA_ARGS__)
#define NULLABLE_ARRAY_IN(_name, _fields, _null, _first, _last, ...) \
	ARRAY_IN(_name, _fields, _first, _last, .nullable = true, .null_min = _null, __VA_ARGS__)
#define NULLABLE_ARRAY(_name, _fields, _null, ...) \
	NULLABLE_ARRAY_IN(_name, _fields, _null, 0, KBR_NEWEST, __VA_ARGS__)

/* Versions before @first name a topic by its name, later ones by its id. */
#define TOPIC_NAME_BEFORE(_first)	FIELD_IN("name", STRING, 0, (_first) - 1)
#define TOPIC_ID_SINCE(_first)		FIELD_SINCE("topic_id", UUID, _first)

#define END	{ .type = KBR_FIELD_END }

/* Produce 3-13 */

static const struct kbr_field produce_request_partition[] = {
	FIELD("index", S32),
	NULLABLE("records", BYTES),
	END
};

static const struct kbr_field produce_request_topic[] = {
	TOPIC_NAME_BEFORE(13),
	TOPIC_ID_SINCE(13),
	ARRAY("partitions", produce_request_partition, MOST(PARTS)),
	END
};

static const struct kbr_field produce_request[] = {
	NULLABLE("transactional_id", STRING),
	FIELD("acks", S16),
	FIELD("timeout_ms", S32),
	ARRAY("topics", produce_request_topic, MOST(NAMES)),
	END
};

static const struct kbr_field produce_response_record_error[] = {
	FIELD("batch_index", S32),
	NULLABLE("message", STRING),
	END
};

static const struct kbr_field produce_response_partition[] = {
	FIELD("index", S32),
	FIELD("error", S16),
	FIELD("base_offset", S64),
	FIELD("log_append_time_ms", S64),
	FIELD_SINCE("log_start_offset", S64, 5),
	ARRAY_SINCE("record_errors", produce_response_record_error, 8),
	NULLABLE_SINCE("error_message", STRING, 8),
	END
};

static const struct kbr_field produce_response_topic[] = {
	TOPIC_NAME_BEFORE(13),
	TOPIC_ID_SINCE(13),
	ARRAY("partitions", produce_response_partition),
	END
};

static const struct kbr_field produce_response[] = {
	ARRAY("topics", produce_response_topic),
	FIELD("throttle_time_ms", S32),
	END
};

/* Fetch 4-18 */

static const struct kbr_field fetch_request_partition[] = {
	FIELD("partition", S32),
	FIELD_SINCE("current_leader_epoch", S32, 9),
	FIELD("fetch_offset", S64),
	FIELD_SINCE("last_fetched_epoch", S32, 12),
	FIELD_SINCE("log_start_offset", S64, 5),
	FIELD("partition_max_bytes", S32),
	END
};

static const struct kbr_field fetch_request_topic[] = {
	TOPIC_NAME_BEFORE(13),
	TOPIC_ID_SINCE(13),
	ARRAY("partitions", fetch_request_partition, MOST(PARTS)),
	END
};

static const struct kbr_field fetch_request_forgotten[] = {
	TOPIC_NAME_BEFORE(13),
	TOPIC_ID_SINCE(13),
	LIST("partitions", S32, MOST(PARTS)),
	END
};

static const struct kbr_field fetch_request[] = {
	FIELD_IN("replica_id", S32, 0, 14),
	FIELD("max_wait_ms", S32),
	FIELD("min_bytes", S32),
	FIELD("max_bytes", S32),
	FIELD("isolation_level", S8),
	FIELD_SINCE("session_id", S32, 7),
	FIELD_SINCE("session_epoch", S32, 7),
	ARRAY("topics", fetch_request_topic, MOST(NAMES)),
	ARRAY_SINCE("forgotten", fetch_request_forgotten, 7, MOST(NAMES)),
	FIELD_SINCE("rack_id", STRING, 11),
	END
};

static const struct kbr_field fetch_response_aborted[] = {
	FIELD("producer_id", S64),
	FIELD("first_offset", S64),
	END
};

static const struct kbr_field fetch_response_partition[] = {
	FIELD("partition", S32),
	FIELD("error", S16),
	FIELD("high_watermark", S64),
	FIELD("last_stable_offset", S64),
	FIELD_SINCE("log_start_offset", S64, 5),
	NULLABLE_ARRAY("aborted", fetch_response_aborted, 0),
	FIELD_SINCE("preferred_read_replica", S32, 11),
	NULLABLE("records", BYTES),
	END
};

static const struct kbr_field fetch_response_topic[] = {
	TOPIC_NAME_BEFORE(13),
	TOPIC_ID_SINCE(13),
	ARRAY("partitions", fetch_response_partition),
	END
};

static const struct kbr_field fetch_response[] = {
	FIELD("throttle_time_ms", S32),
	FIELD_SINCE("error", S16, 7),
	FIELD_SINCE("session_id", S32, 7),
	ARRAY("topics", fetch_response_topic),
	END
};

/* ShareFetch 1-2, ShareAcknowledge 1-2 */

static const struct kbr_field share_acks_range[] = {
	FIELD("first_offset", S64),
	FIELD("last_offset", S64),
	LIST("ack_types", S8, MOST(PARTS)),
	END
};

static const struct kbr_field share_acks_partition[] = {
	FIELD("index", S32),
	ARRAY("acknowledgements", share_acks_range, MOST(PARTS)),
	END
};

static const struct kbr_field share_acks_topic[] = {
	FIELD("topic_id", UUID),
	ARRAY("partitions", share_acks_partition, MOST(PARTS)),
	END
};

static const struct kbr_field share_fetch_forgotten[] = {
	FIELD("topic_id", UUID),
	LIST("partitions", S32, MOST(PARTS)),
	END
};

static const struct kbr_field share_fetch_request[] = {
	NULLABLE("group", STRING),
	NULLABLE("member_id", STRING),
	FIELD("share_session_epoch", S32),
	FIELD("max_wait_ms", S32),
	FIELD("min_bytes", S32),
	FIELD("max_bytes", S32),
	FIELD("max_records", S32),
	FIELD("batch_size", S32),
	FIELD_SINCE("acquire_mode", S8, 2),
	FIELD_SINCE("is_renew_ack", BOOL, 2),
	ARRAY("topics", share_acks_topic, MOST(NAMES)),
	ARRAY("forgotten", share_fetch_forgotten, MOST(NAMES)),
	END
};

static const struct kbr_field share_fetch_leader[] = {
	FIELD("leader_id", S32),
	FIELD("leader_epoch", S32),
	END
};

static const struct kbr_field share_fetch_node[] = {
	FIELD("node_id", S32),
	FIELD("host", STRING),
	FIELD("port", S32),
	NULLABLE("rack", STRING),
	END
};

static const struct kbr_field share_fetch_acquired[] = {
	FIELD("first_offset", S64),
	FIELD("last_offset", S64),
	FIELD("delivery_count", S16),
	END
};

static const struct kbr_field share_fetch_partition[] = {
	FIELD("index", S32),
	FIELD("error", S16),
	NULLABLE("message", STRING),
	FIELD("ack_error", S16),
	NULLABLE("ack_message", STRING),
	INNER("current_leader", share_fetch_leader),
	FIELD("records", BYTES),
	ARRAY("acquired", share_fetch_acquired),
	END
};

static const struct kbr_field share_fetch_topic[] = {
	FIELD("topic_id", UUID),
	ARRAY("partitions", share_fetch_partition),
	END
};

static const struct kbr_field share_fetch_response[] = {
	FIELD("throttle_time_ms", S32),
	FIELD("error", S16),
	NULLABLE("message", STRING),
	FIELD("lock_timeout_ms", S32),
	ARRAY("topics", share_fetch_topic),
	ARRAY("node_endpoints", share_fetch_node),
	END
};

static const struct kbr_field share_acknowledge_request[] = {
	NULLABLE("group", STRING),
	NULLABLE("member_id", STRING),
	FIELD("share_session_epoch", S32),
	FIELD_SINCE("is_renew_ack", BOOL, 2),
	ARRAY("topics", share_acks_topic, MOST(NAMES)),
	END
};

static const struct kbr_field share_acknowledge_partition[] = {
	FIELD("index", S32),
	FIELD("error", S16),
	NULLABLE("message", STRING),
	INNER("current_leader", share_fetch_leader),
	END
};

static const struct kbr_field share_acknowledge_topic[] = {
	FIELD("topic_id", UUID),
	ARRAY("partitions", share_acknowledge_partition),
	END
};

static const struct kbr_field share_acknowledge_response[] = {
	FIELD("throttle_time_ms", S32),
	FIELD("error", S16),
	NULLABLE("message", STRING),
	FIELD_SINCE("lock_timeout_ms", S32, 2),
	ARRAY("topics", share_acknowledge_topic),
	ARRAY("node_endpoints", share_fetch_node),
	END
};

/* ListOffsets 1-11 */

static const struct kbr_field list_offsets_request_partition[] = {
	FIELD("partition", S32),
	FIELD_SINCE("current_leader_epoch", S32, 4),
	FIELD("timestamp", S64),
	END
};

static const struct kbr_field list_offsets_request_topic[] = {
	FIELD("name", STRING),
	ARRAY("partitions", list_offsets_request_partition, MOST(PARTS)),
	END
};

static const struct kbr_field list_offsets_request[] = {
	FIELD("replica_id", S32),
	FIELD_SINCE("isolation_level", S8, 2),
	ARRAY("topics", list_offsets_request_topic, MOST(NAMES)),
	FIELD_SINCE("timeout_ms", S32, 10),
	END
};

static const struct kbr_field list_offsets_response_partition[] = {
	FIELD("partition", S32),
	FIELD("error", S16),
	FIELD("timestamp", S64),
	FIELD("offset", S64),
	FIELD_SINCE("leader_epoch", S32, 4),
	END
};

static const struct kbr_field list_offsets_response_topic[] = {
	FIELD("name", STRING),
	ARRAY("partitions", list_offsets_response_partition),
	END
};

static const struct kbr_field list_offsets_response[] = {
	FIELD_SINCE("throttle_time_ms", S32, 2),
	ARRAY("topics", list_offsets_response_topic),
	END
};

/* Metadata 0-13 */

static const struct kbr_field metadata_request_topic[] = {
	FIELD_SINCE("topic_id", UUID, 10),
	NULL_SINCE("name", STRING, 10),
	END
};

static const struct kbr_field metadata_request[] = {
	NULLABLE_ARRAY("topics", metadata_request_topic, 1, MOST(NAMES)),
	FIELD_SINCE("allow_auto_topic_creation", BOOL, 4),
	FIELD_IN("include_cluster_authorized_operations", BOOL, 8, 10),
	FIELD_SINCE("include_topic_authorized_operations", BOOL, 8),
	END
};

static const struct kbr_field metadata_response_broker[] = {
	FIELD("node_id", S32),
	FIELD("host", STRING),
	FIELD("port", S32),
	NULLABLE_SINCE("rack", STRING, 1),
	END
};

static const struct kbr_field metadata_response_partition[] = {
	FIELD("error", S16),
	FIELD("partition", S32),
	FIELD("leader", S32),
	FIELD_SINCE("leader_epoch", S32, 7),
	LIST("replicas", S32),
	LIST("isr", S32),
	LIST_SINCE("offline_replicas", S32, 5),
	END
};

static const struct kbr_field metadata_response_topic[] = {
	FIELD("error", S16),
	NULL_SINCE("name", STRING, 12),
	FIELD_SINCE("topic_id", UUID, 10),
	FIELD_SINCE("is_internal", BOOL, 1),
	ARRAY("partitions", metadata_response_partition),
	FIELD_SINCE("authorized_operations", S32, 8),
	END
};

static const struct kbr_field metadata_response[] = {
	FIELD_SINCE("throttle_time_ms", S32, 3),
	ARRAY("brokers", metadata_response_broker),
	NULLABLE_SINCE("cluster_id", STRING, 2),
	FIELD_SINCE("controller_id", S32, 1),
	ARRAY("topics", metadata_response_topic),
	FIELD_IN("cluster_authorized_operations", S32, 8, 10),
	FIELD_SINCE("error", S16, 13),
	END
};

/* OffsetCommit 2-10 */

static const struct kbr_field offset_commit_request_partition[] = {
	FIELD("partition", S32),
	FIELD("offset", S64),
	FIELD_SINCE("leader_epoch", S32, 6),
	NULLABLE("metadata", STRING),
	END
};

static const struct kbr_field offset_commit_request_topic[] = {
	TOPIC_NAME_BEFORE(10),
	TOPIC_ID_SINCE(10),
	ARRAY("partitions", offset_commit_request_partition, MOST(PARTS)),
	END
};

static const struct kbr_field offset_commit_request[] = {
	FIELD("group", STRING),
	FIELD("generation", S32),
	FIELD("member_id", STRING),
	NULLABLE_SINCE("group_instance_id", STRING, 7),
	FIELD_IN("retention_ms", S64, 2, 4),
	ARRAY("topics", offset_commit_request_topic, MOST(NAMES)),
	END
};

static const struct kbr_field offset_commit_response_partition[] = {
	FIELD("partition", S32),
	FIELD("error", S16),
	END
};

static const struct kbr_field offset_commit_response_topic[] = {
	TOPIC_NAME_BEFORE(10),
	TOPIC_ID_SINCE(10),
	ARRAY("partitions", offset_commit_response_partition),
	END
};

static const struct kbr_field offset_commit_response[] = {
	FIELD_SINCE("throttle_time_ms", S32, 3),
	ARRAY("topics", offset_commit_response_topic),
	END
};

/* OffsetFetch 1-10 */

static const struct kbr_field offset_fetch_request_topic[] = {
	TOPIC_NAME_BEFORE(10),
	TOPIC_ID_SINCE(10),
	LIST("partitions", S32, MOST(PARTS)),
	END
};

static const struct kbr_field offset_fetch_request_group[] = {
	FIELD("group", STRING),
	NULLABLE_SINCE("member_id", STRING, 9),
	FIELD_SINCE("member_epoch", S32, 9),
	NULLABLE_ARRAY("topics", offset_fetch_request_topic, 0, MOST(PARTS)),
	END
};

static const struct kbr_field offset_fetch_request[] = {
	FIELD_IN("group", STRING, 0, 7),
	NULLABLE_ARRAY_IN("topics", offset_fetch_request_topic, 2, 0, 7, MOST(NAMES)),
	ARRAY_SINCE("groups", offset_fetch_request_group, 8, MOST(NAMES)),
	FIELD_SINCE("require_stable", BOOL, 7),
	END
};

static const struct kbr_field offset_fetch_response_partition[] = {
	FIELD("partition", S32),
	FIELD("offset", S64),
	FIELD_SINCE("leader_epoch", S32, 5),
	NULLABLE("metadata", STRING),
	FIELD("error", S16),
	END
};

static const struct kbr_field offset_fetch_response_topic[] = {
	TOPIC_NAME_BEFORE(10),
	TOPIC_ID_SINCE(10),
	ARRAY("partitions", offset_fetch_response_partition),
	END
};

static const struct kbr_field offset_fetch_response_group[] = {
	FIELD("group", STRING),
	ARRAY("topics", offset_fetch_response_topic),
	FIELD("error", S16),
	END
};

static const struct kbr_field offset_fetch_response[] = {
	FIELD_SINCE("throttle_time_ms", S32, 3),
	ARRAY_IN("topics", offset_fetch_response_topic, 0, 7),
	FIELD_IN("error", S16, 2, 7),
	ARRAY_SINCE("groups", offset_fetch_response_group, 8),
	END
};

/* FindCoordinator 0-6 */

static const struct kbr_field find_coordinator_request[] = {
	FIELD_IN("key", STRING, 0, 3),
	FIELD_SINCE("key_type", S8, 1),
	LIST_SINCE("keys", STRING, 4, MOST(NAMES)),
	END
};

static const struct kbr_field find_coordinator_response_coordinator[] = {
	FIELD("key", STRING),
	FIELD("node_id", S32),
	FIELD("host", STRING),
	FIELD("port", S32),
	FIELD("error", S16),
	NULLABLE("error_message", STRING),
	END
};

static const struct kbr_field find_coordinator_response[] = {
	FIELD_SINCE("throttle_time_ms", S32, 1),
	FIELD_IN("error", S16, 0, 3),
	NULLABLE_IN("error_message", STRING, 1, 3),
	FIELD_IN("node_id", S32, 0, 3),
	FIELD_IN("host", STRING, 0, 3),
	FIELD_IN("port", S32, 0, 3),
	ARRAY_SINCE("coordinators", find_coordinator_response_coordinator, 4),
	END
};

/* JoinGroup 0-9 */

static const struct kbr_field join_group_request_protocol[] = {
	FIELD("name", STRING),
	FIELD("metadata", BYTES),
	END
};

static const struct kbr_field join_group_request[] = {
	FIELD("group", STRING),
	FIELD("session_timeout_ms", S32),
	FIELD_SINCE("rebalance_timeout_ms", S32, 1),
	FIELD("member_id", STRING),
	NULLABLE_SINCE("group_instance_id", STRING, 5),
	FIELD("protocol_type", STRING),
	ARRAY("protocols", join_group_request_protocol, MOST(FEW)),
	NULLABLE_SINCE("reason", STRING, 8),
	END
};

static const struct kbr_field join_group_response_member[] = {
	FIELD("member_id", STRING),
	NULLABLE_SINCE("group_instance_id", STRING, 5),
	FIELD("metadata", BYTES),
	END
};

static const struct kbr_field join_group_response[] = {
	FIELD_SINCE("throttle_time_ms", S32, 2),
	FIELD("error", S16),
	FIELD("generation", S32),
	NULLABLE_SINCE("protocol_type", STRING, 7),
	NULL_SINCE("protocol_name", STRING, 7),
	FIELD("leader", STRING),
	FIELD_SINCE("skip_assignment", BOOL, 9),
	FIELD("member_id", STRING),
	ARRAY("members", join_group_response_member),
	END
};

/* Heartbeat 0-4 */

static const struct kbr_field heartbeat_request[] = {
	FIELD("group", STRING),
	FIELD("generation", S32),
	FIELD("member_id", STRING),
	NULLABLE_SINCE("group_instance_id", STRING, 3),
	END
};

static const struct kbr_field heartbeat_response[] = {
	FIELD_SINCE("throttle_time_ms", S32, 1),
	FIELD("error", S16),
	END
};

/* LeaveGroup 0-5 */

static const struct kbr_field leave_group_request_member[] = {
	FIELD("member_id", STRING),
	NULLABLE("group_instance_id", STRING),
	NULLABLE_SINCE("reason", STRING, 5),
	END
};

static const struct kbr_field leave_group_request[] = {
	FIELD("group", STRING),
	FIELD_IN("member_id", STRING, 0, 2),
	ARRAY_SINCE("members", leave_group_request_member, 3, MOST(NAMES)),
	END
};

static const struct kbr_field leave_group_response_member[] = {
	FIELD("member_id", STRING),
	NULLABLE("group_instance_id", STRING),
	FIELD("error", S16),
	END
};

static const struct kbr_field leave_group_response[] = {
	FIELD_SINCE("throttle_time_ms", S32, 1),
	FIELD("error", S16),
	ARRAY_SINCE("members", leave_group_response_member, 3),
	END
};

/* SyncGroup 0-5 */

static const struct kbr_field sync_group_request_assignment[] = {
	FIELD("member_id", STRING),
	FIELD("assignment", BYTES),
	END
};

static const struct kbr_field sync_group_request[] = {
	FIELD("group", STRING),
	FIELD("generation", S32),
	FIELD("member_id", STRING),
	NULLABLE_SINCE("group_instance_id", STRING, 3),
	NULLABLE_SINCE("protocol_type", STRING, 5),
	NULLABLE_SINCE("protocol_name", STRING, 5),
	ARRAY("assignments", sync_group_request_assignment, MOST(NAMES)),
	END
};

static const struct kbr_field sync_group_response[] = {
	FIELD_SINCE("throttle_time_ms", S32, 1),
	FIELD("error", S16),
	NULLABLE_SINCE("protocol_type", STRING, 5),
	NULLABLE_SINCE("protocol_name", STRING, 5),
	FIELD("assignment", BYTES),
	END
};

/* DescribeGroups 0-6 */

static const struct kbr_field describe_groups_request[] = {
	LIST("groups", STRING, MOST(NAMES)),
	FIELD_SINCE("include_authorized_operations", BOOL, 3),
	END
};

static const struct kbr_field describe_groups_response_member[] = {
	FIELD("member_id", STRING),
	NULLABLE_SINCE("group_instance_id", STRING, 4),
	FIELD("client_id", STRING),
	FIELD("client_host", STRING),
	FIELD("metadata", BYTES),
	FIELD("assignment", BYTES),
	END
};

static const struct kbr_field describe_groups_response_group[] = {
	FIELD("error", S16),
	NULLABLE_SINCE("error_message", STRING, 6),
	FIELD("group", STRING),
	FIELD("state", STRING),
	FIELD("protocol_type", STRING),
	FIELD("protocol", STRING),
	ARRAY("members", describe_groups_response_member),
	FIELD_SINCE("authorized_operations", S32, 3),
	END
};

static const struct kbr_field describe_groups_response[] = {
	FIELD_SINCE("throttle_time_ms", S32, 1),
	ARRAY("groups", describe_groups_response_group),
	END
};

/* ListGroups 0-5 */

static const struct kbr_field list_groups_request[] = {
	LIST_SINCE("states_filter", STRING, 4, MOST(FEW)),
	LIST_SINCE("types_filter", STRING, 5, MOST(FEW)),
	END
};

static const struct kbr_field list_groups_response_group[] = {
	FIELD("group", STRING),
	FIELD("protocol_type", STRING),
	FIELD_SINCE("state", STRING, 4),
	FIELD_SINCE("type", STRING, 5),
	END
};

static const struct kbr_field list_groups_response[] = {
	FIELD_SINCE("throttle_time_ms", S32, 1),
	FIELD("error", S16),
	ARRAY("groups", list_groups_response_group),
	END
};

/* SaslHandshake 0-1 */

static const struct kbr_field sasl_handshake_request[] = {
	FIELD("mechanism", STRING),
	END
};

static const struct kbr_field sasl_handshake_response[] = {
	FIELD("error", S16),
	LIST("mechanisms", STRING),
	END
};

/* SaslAuthenticate 0-2 */

static const struct kbr_field sasl_authenticate_request[] = {
	FIELD("auth_bytes", BYTES),
	END
};

static const struct kbr_field sasl_authenticate_response[] = {
	FIELD("error", S16),
	NULLABLE("error_message", STRING),
	FIELD("auth_bytes", BYTES),
	FIELD_SINCE("session_lifetime_ms", S64, 1),
	END
};

/* ApiVersions 0-4 */

static const struct kbr_field api_versions_request[] = {
	FIELD_SINCE("client_software_name", STRING, 3),
	FIELD_SINCE("client_software_version", STRING, 3),
	END
};

static const struct kbr_field api_versions_response_api[] = {
	FIELD("key", S16),
	FIELD("min", S16),
	FIELD("max", S16),
	END
};

static const struct kbr_field api_versions_response[] = {
	FIELD("error", S16),
	ARRAY("apis", api_versions_response_api),
	FIELD_SINCE("throttle_time_ms", S32, 1),
	END
};

/* CreateTopics 2-7 */

static const struct kbr_field create_topics_request_assignment[] = {
	FIELD("partition", S32),
	LIST("broker_ids", S32, MOST(PARTS)),
	END
};

static const struct kbr_field create_topics_request_config[] = {
	FIELD("name", STRING),
	NULLABLE("value", STRING),
	END
};

static const struct kbr_field create_topics_request_topic[] = {
	FIELD("name", STRING),
	FIELD("num_partitions", S32),
	FIELD("replication_factor", S16),
	ARRAY("assignments", create_topics_request_assignment, MOST(NAMES)),
	ARRAY("configs", create_topics_request_config, MOST(PARTS)),
	END
};

static const struct kbr_field create_topics_request[] = {
	ARRAY("topics", create_topics_request_topic, MOST(NAMES)),
	FIELD("timeout_ms", S32),
	FIELD("validate_only", BOOL),
	END
};

static const struct kbr_field create_topics_response_config[] = {
	FIELD("name", STRING),
	NULLABLE("value", STRING),
	FIELD("read_only", BOOL),
	FIELD("source", S8),
	FIELD("sensitive", BOOL),
	END
};

static const struct kbr_field create_topics_response_topic[] = {
	FIELD("name", STRING),
	FIELD_SINCE("topic_id", UUID, 7),
	FIELD("error", S16),
	NULLABLE("error_message", STRING),
	FIELD_SINCE("num_partitions", S32, 5),
	FIELD_SINCE("replication_factor", S16, 5),
	NULLABLE_ARRAY_IN("configs", create_topics_response_config, 5, 5, KBR_NEWEST),
	END
};

static const struct kbr_field create_topics_response[] = {
	FIELD("throttle_time_ms", S32),
	ARRAY("topics", create_topics_response_topic),
	END
};

/* DeleteTopics 1-6 */

static const struct kbr_field delete_topics_request_topic[] = {
	NULLABLE("name", STRING),
	FIELD("topic_id", UUID),
	END
};

static const struct kbr_field delete_topics_request[] = {
	ARRAY_SINCE("topics", delete_topics_request_topic, 6, MOST(NAMES)),
	LIST_IN("names", STRING, 0, 5, MOST(NAMES)),
	FIELD("timeout_ms", S32),
	END
};

static const struct kbr_field delete_topics_response_topic[] = {
	NULL_SINCE("name", STRING, 6),
	FIELD_SINCE("topic_id", UUID, 6),
	FIELD("error", S16),
	NULLABLE_SINCE("error_message", STRING, 5),
	END
};

static const struct kbr_field delete_topics_response[] = {
	FIELD("throttle_time_ms", S32),
	ARRAY("topics", delete_topics_response_topic),
	END
};

/* DeleteRecords 0-2 */

static const struct kbr_field delete_records_request_partition[] = {
	FIELD("partition", S32),
	FIELD("offset", S64),
	END
};

static const struct kbr_field delete_records_request_topic[] = {
	FIELD("name", STRING),
	ARRAY("partitions", delete_records_request_partition, MOST(PARTS)),
	END
};

static const struct kbr_field delete_records_request[] = {
	ARRAY("topics", delete_records_request_topic, MOST(NAMES)),
	FIELD("timeout_ms", S32),
	END
};

static const struct kbr_field delete_records_response_partition[] = {
	FIELD("partition", S32),
	FIELD("low_watermark", S64),
	FIELD("error", S16),
	END
};

static const struct kbr_field delete_records_response_topic[] = {
	FIELD("name", STRING),
	ARRAY("partitions", delete_records_response_partition),
	END
};

static const struct kbr_field delete_records_response[] = {
	FIELD("throttle_time_ms", S32),
	ARRAY("topics", delete_records_response_topic),
	END
};

/* InitProducerId 0-5 */

static const struct kbr_field init_producer_id_request[] = {
	NULLABLE("transactional_id", STRING),
	FIELD("transaction_timeout_ms", S32),
	FIELD_SINCE("producer_id", S64, 3),
	FIELD_SINCE("producer_epoch", S16, 3),
	END
};

static const struct kbr_field init_producer_id_response[] = {
	FIELD("throttle_time_ms", S32),
	FIELD("error", S16),
	FIELD("producer_id", S64),
	FIELD("producer_epoch", S16),
	END
};

/* AddPartitionsToTxn 0-4; version 4 is for brokers */

static const struct kbr_field add_partitions_to_txn_request_topic[] = {
	FIELD("name", STRING),
	LIST("partitions", S32, MOST(PARTS)),
	END
};

static const struct kbr_field add_partitions_to_txn_request_transaction[] = {
	FIELD("transactional_id", STRING),
	FIELD("producer_id", S64),
	FIELD("producer_epoch", S16),
	FIELD("verify_only", BOOL),
	ARRAY("topics", add_partitions_to_txn_request_topic, MOST(NAMES)),
	END
};

static const struct kbr_field add_partitions_to_txn_request[] = {
	ARRAY_SINCE("transactions", add_partitions_to_txn_request_transaction, 4, MOST(NAMES)),
	FIELD_IN("transactional_id", STRING, 0, 3),
	FIELD_IN("producer_id", S64, 0, 3),
	FIELD_IN("producer_epoch", S16, 0, 3),
	ARRAY_IN("topics", add_partitions_to_txn_request_topic, 0, 3, MOST(NAMES)),
	END
};

static const struct kbr_field txn_response_partition[] = {
	FIELD("partition", S32),
	FIELD("error", S16),
	END
};

static const struct kbr_field txn_response_topic[] = {
	FIELD("name", STRING),
	ARRAY("partitions", txn_response_partition),
	END
};

static const struct kbr_field add_partitions_to_txn_response_transaction[] = {
	FIELD("transactional_id", STRING),
	ARRAY("topics", txn_response_topic),
	END
};

static const struct kbr_field add_partitions_to_txn_response[] = {
	FIELD("throttle_time_ms", S32),
	FIELD_SINCE("error", S16, 4),
	ARRAY_SINCE("transactions", add_partitions_to_txn_response_transaction, 4),
	ARRAY_IN("topics", txn_response_topic, 0, 3),
	END
};

/* AddOffsetsToTxn 0-4, EndTxn 0-5 */

static const struct kbr_field add_offsets_to_txn_request[] = {
	FIELD("transactional_id", STRING),
	FIELD("producer_id", S64),
	FIELD("producer_epoch", S16),
	FIELD("group_id", STRING),
	END
};

static const struct kbr_field end_txn_request[] = {
	FIELD("transactional_id", STRING),
	FIELD("producer_id", S64),
	FIELD("producer_epoch", S16),
	FIELD("committed", BOOL),
	END
};

static const struct kbr_field txn_response[] = {
	FIELD("throttle_time_ms", S32),
	FIELD("error", S16),
	END
};

static const struct kbr_field end_txn_response[] = {
	FIELD("throttle_time_ms", S32),
	FIELD("error", S16),
	FIELD_SINCE("producer_id", S64, 5),
	FIELD_SINCE("producer_epoch", S16, 5),
	END
};

/* WriteTxnMarkers 1-2 */

static const struct kbr_field write_txn_markers_request_marker[] = {
	FIELD("producer_id", S64),
	FIELD("producer_epoch", S16),
	FIELD("transaction_result", BOOL),
	ARRAY("topics", add_partitions_to_txn_request_topic, MOST(NAMES)),
	FIELD("coordinator_epoch", S32),
	FIELD_SINCE("transaction_version", S8, 2),
	END
};

static const struct kbr_field write_txn_markers_request[] = {
	ARRAY("markers", write_txn_markers_request_marker, MOST(NAMES)),
	END
};

static const struct kbr_field write_txn_markers_response_marker[] = {
	FIELD("producer_id", S64),
	ARRAY("topics", txn_response_topic),
	END
};

static const struct kbr_field write_txn_markers_response[] = {
	ARRAY("markers", write_txn_markers_response_marker),
	END
};

/* TxnOffsetCommit 0-5 */

static const struct kbr_field txn_offset_commit_request_partition[] = {
	FIELD("partition", S32),
	FIELD("offset", S64),
	FIELD_SINCE("leader_epoch", S32, 2),
	NULLABLE("metadata", STRING),
	END
};

static const struct kbr_field txn_offset_commit_request_topic[] = {
	FIELD("name", STRING),
	ARRAY("partitions", txn_offset_commit_request_partition, MOST(PARTS)),
	END
};

static const struct kbr_field txn_offset_commit_request[] = {
	FIELD("transactional_id", STRING),
	FIELD("group", STRING),
	FIELD("producer_id", S64),
	FIELD("producer_epoch", S16),
	FIELD_SINCE("generation", S32, 3),
	FIELD_SINCE("member_id", STRING, 3),
	NULLABLE_SINCE("group_instance_id", STRING, 3),
	ARRAY("topics", txn_offset_commit_request_topic, MOST(NAMES)),
	END
};

static const struct kbr_field txn_offset_commit_response[] = {
	FIELD("throttle_time_ms", S32),
	ARRAY("topics", txn_response_topic),
	END
};

/* DescribeTransactions 0 */

static const struct kbr_field describe_transactions_request[] = {
	LIST("transactional_ids", STRING, MOST(NAMES)),
	END
};

static const struct kbr_field describe_transactions_response_state[] = {
	FIELD("error", S16),
	FIELD("transactional_id", STRING),
	FIELD("state", STRING),
	FIELD("timeout_ms", S32),
	FIELD("start_time_ms", S64),
	FIELD("producer_id", S64),
	FIELD("producer_epoch", S16),
	ARRAY("topics", add_partitions_to_txn_request_topic),
	END
};

static const struct kbr_field describe_transactions_response[] = {
	FIELD("throttle_time_ms", S32),
	ARRAY("transactions", describe_transactions_response_state),
	END
};

/* ListTransactions 0-2 */

static const struct kbr_field list_transactions_request[] = {
	LIST("state_filters", STRING, MOST(FEW)),
	LIST("producer_id_filters", S64, MOST(NAMES)),
	FIELD_SINCE("duration_filter", S64, 1),
	NULLABLE_SINCE("transactional_id_pattern", STRING, 2),
	END
};

static const struct kbr_field list_transactions_response_state[] = {
	FIELD("transactional_id", STRING),
	FIELD("producer_id", S64),
	FIELD("state", STRING),
	END
};

static const struct kbr_field list_transactions_response[] = {
	FIELD("throttle_time_ms", S32),
	FIELD("error", S16),
	LIST("unknown_state_filters", STRING),
	ARRAY("transactions", list_transactions_response_state),
	END
};

/* OffsetForLeaderEpoch 2-4 */

static const struct kbr_field offset_for_leader_epoch_request_partition[] = {
	FIELD("partition", S32),
	FIELD("current_leader_epoch", S32),
	FIELD("leader_epoch", S32),
	END
};

static const struct kbr_field offset_for_leader_epoch_request_topic[] = {
	FIELD("name", STRING),
	ARRAY("partitions", offset_for_leader_epoch_request_partition, MOST(PARTS)),
	END
};

static const struct kbr_field offset_for_leader_epoch_request[] = {
	FIELD_SINCE("replica_id", S32, 3),
	ARRAY("topics", offset_for_leader_epoch_request_topic, MOST(NAMES)),
	END
};

static const struct kbr_field offset_for_leader_epoch_response_partition[] = {
	FIELD("error", S16),
	FIELD("partition", S32),
	FIELD("leader_epoch", S32),
	FIELD("end_offset", S64),
	END
};

static const struct kbr_field offset_for_leader_epoch_response_topic[] = {
	FIELD("name", STRING),
	ARRAY("partitions", offset_for_leader_epoch_response_partition),
	END
};

static const struct kbr_field offset_for_leader_epoch_response[] = {
	FIELD("throttle_time_ms", S32),
	ARRAY("topics", offset_for_leader_epoch_response_topic),
	END
};

/* DescribeConfigs 1-4 */

static const struct kbr_field describe_configs_request_resource[] = {
	FIELD("type", S8),
	FIELD("name", STRING),
	NULLABLE_LIST("keys", STRING, MOST(PARTS)),
	END
};

static const struct kbr_field describe_configs_request[] = {
	ARRAY("resources", describe_configs_request_resource, MOST(NAMES)),
	FIELD("include_synonyms", BOOL),
	FIELD_SINCE("include_documentation", BOOL, 3),
	END
};

static const struct kbr_field describe_configs_response_synonym[] = {
	FIELD("name", STRING),
	NULLABLE("value", STRING),
	FIELD("source", S8),
	END
};

static const struct kbr_field describe_configs_response_config[] = {
	FIELD("name", STRING),
	NULLABLE("value", STRING),
	FIELD("read_only", BOOL),
	FIELD("source", S8),
	FIELD("sensitive", BOOL),
	ARRAY("synonyms", describe_configs_response_synonym),
	FIELD_SINCE("type", S8, 3),
	NULLABLE_SINCE("documentation", STRING, 3),
	END
};

static const struct kbr_field describe_configs_response_result[] = {
	FIELD("error", S16),
	NULLABLE("error_message", STRING),
	FIELD("type", S8),
	FIELD("name", STRING),
	ARRAY("configs", describe_configs_response_config),
	END
};

static const struct kbr_field describe_configs_response[] = {
	FIELD("throttle_time_ms", S32),
	ARRAY("results", describe_configs_response_result),
	END
};

/* AlterConfigs 0-2 */

static const struct kbr_field alter_configs_request_config[] = {
	FIELD("name", STRING),
	NULLABLE("value", STRING),
	END
};

static const struct kbr_field alter_configs_request_resource[] = {
	FIELD("type", S8),
	FIELD("name", STRING),
	ARRAY("configs", alter_configs_request_config, MOST(PARTS)),
	END
};

static const struct kbr_field alter_configs_request[] = {
	ARRAY("resources", alter_configs_request_resource, MOST(NAMES)),
	FIELD("validate_only", BOOL),
	END
};

static const struct kbr_field alter_configs_response_result[] = {
	FIELD("error", S16),
	NULLABLE("error_message", STRING),
	FIELD("type", S8),
	FIELD("name", STRING),
	END
};

static const struct kbr_field alter_configs_response[] = {
	FIELD("throttle_time_ms", S32),
	ARRAY("results", alter_configs_response_result),
	END
};

/* CreatePartitions 0-3 */

static const struct kbr_field create_partitions_request_assignment[] = {
	LIST("broker_ids", S32, MOST(PARTS)),
	END
};

static const struct kbr_field create_partitions_request_topic[] = {
	FIELD("name", STRING),
	FIELD("count", S32),
	NULLABLE_ARRAY("assignments", create_partitions_request_assignment, 0, MOST(NAMES)),
	END
};

static const struct kbr_field create_partitions_request[] = {
	ARRAY("topics", create_partitions_request_topic, MOST(NAMES)),
	FIELD("timeout_ms", S32),
	FIELD("validate_only", BOOL),
	END
};

static const struct kbr_field create_partitions_response_result[] = {
	FIELD("name", STRING),
	FIELD("error", S16),
	NULLABLE("error_message", STRING),
	END
};

static const struct kbr_field create_partitions_response[] = {
	FIELD("throttle_time_ms", S32),
	ARRAY("results", create_partitions_response_result),
	END
};

/* DeleteGroups 0-2 */

static const struct kbr_field delete_groups_request[] = {
	LIST("groups", STRING, MOST(NAMES)),
	END
};

static const struct kbr_field delete_groups_response_result[] = {
	FIELD("group", STRING),
	FIELD("error", S16),
	END
};

static const struct kbr_field delete_groups_response[] = {
	FIELD("throttle_time_ms", S32),
	ARRAY("results", delete_groups_response_result),
	END
};

/* IncrementalAlterConfigs 0-1; its response is that of AlterConfigs */

static const struct kbr_field incremental_alter_configs_request_config[] = {
	FIELD("name", STRING),
	FIELD("operation", S8),
	NULLABLE("value", STRING),
	END
};

static const struct kbr_field incremental_alter_configs_request_resource[] = {
	FIELD("type", S8),
	FIELD("name", STRING),
	ARRAY("configs", incremental_alter_configs_request_config, MOST(PARTS)),
	END
};

static const struct kbr_field incremental_alter_configs_request[] = {
	ARRAY("resources", incremental_alter_configs_request_resource, MOST(NAMES)),
	FIELD("validate_only", BOOL),
	END
};

/* OffsetDelete 0 */

static const struct kbr_field offset_delete_request_partition[] = {
	FIELD("partition", S32),
	END
};

static const struct kbr_field offset_delete_request_topic[] = {
	FIELD("name", STRING),
	ARRAY("partitions", offset_delete_request_partition, MOST(PARTS)),
	END
};

static const struct kbr_field offset_delete_request[] = {
	FIELD("group", STRING),
	ARRAY("topics", offset_delete_request_topic, MOST(NAMES)),
	END
};

static const struct kbr_field offset_delete_response_partition[] = {
	FIELD("partition", S32),
	FIELD("error", S16),
	END
};

static const struct kbr_field offset_delete_response_topic[] = {
	FIELD("name", STRING),
	ARRAY("partitions", offset_delete_response_partition),
	END
};

static const struct kbr_field offset_delete_response[] = {
	FIELD("error", S16),
	FIELD("throttle_time_ms", S32),
	ARRAY("topics", offset_delete_response_topic),
	END
};

/* DescribeAcls, CreateAcls and DeleteAcls 1-3 */

static const struct kbr_field acl_filter[] = {
	FIELD("resource_type", S8),
	NULLABLE("resource_name", STRING),
	FIELD("pattern_type", S8),
	NULLABLE("principal", STRING),
	NULLABLE("host", STRING),
	FIELD("operation", S8),
	FIELD("permission_type", S8),
	END
};

static const struct kbr_field describe_acls_response_acl[] = {
	FIELD("principal", STRING),
	FIELD("host", STRING),
	FIELD("operation", S8),
	FIELD("permission_type", S8),
	END
};

static const struct kbr_field describe_acls_response_resource[] = {
	FIELD("resource_type", S8),
	FIELD("resource_name", STRING),
	FIELD("pattern_type", S8),
	ARRAY("acls", describe_acls_response_acl),
	END
};

static const struct kbr_field describe_acls_response[] = {
	FIELD("throttle_time_ms", S32),
	FIELD("error", S16),
	NULLABLE("error_message", STRING),
	ARRAY("resources", describe_acls_response_resource),
	END
};

static const struct kbr_field create_acls_request_creation[] = {
	FIELD("resource_type", S8),
	FIELD("resource_name", STRING),
	FIELD("pattern_type", S8),
	FIELD("principal", STRING),
	FIELD("host", STRING),
	FIELD("operation", S8),
	FIELD("permission_type", S8),
	END
};

static const struct kbr_field create_acls_request[] = {
	ARRAY("creations", create_acls_request_creation, MOST(NAMES)),
	END
};

static const struct kbr_field create_acls_response_result[] = {
	FIELD("error", S16),
	NULLABLE("error_message", STRING),
	END
};

static const struct kbr_field create_acls_response[] = {
	FIELD("throttle_time_ms", S32),
	ARRAY("results", create_acls_response_result),
	END
};

static const struct kbr_field delete_acls_request[] = {
	ARRAY("filters", acl_filter, MOST(NAMES)),
	END
};

static const struct kbr_field delete_acls_response_acl[] = {
	FIELD("error", S16),
	NULLABLE("error_message", STRING),
	FIELD("resource_type", S8),
	FIELD("resource_name", STRING),
	FIELD("pattern_type", S8),
	FIELD("principal", STRING),
	FIELD("host", STRING),
	FIELD("operation", S8),
	FIELD("permission_type", S8),
	END
};

static const struct kbr_field delete_acls_response_result[] = {
	FIELD("error", S16),
	NULLABLE("error_message", STRING),
	ARRAY("acls", delete_acls_response_acl),
	END
};

static const struct kbr_field delete_acls_response[] = {
	FIELD("throttle_time_ms", S32),
	ARRAY("results", delete_acls_response_result),
	END
};

static const struct kbr_field named_partitions[] = {
	FIELD("name", STRING),
	LIST("partitions", S32, MOST(PARTS)),
	END
};

/* AlterReplicaLogDirs 1-2 */

static const struct kbr_field alter_log_dirs_request_dir[] = {
	FIELD("path", STRING),
	ARRAY("topics", named_partitions, MOST(NAMES)),
	END
};

static const struct kbr_field alter_log_dirs_request[] = {
	ARRAY("dirs", alter_log_dirs_request_dir, MOST(FEW)),
	END
};

static const struct kbr_field alter_log_dirs_response_partition[] = {
	FIELD("partition", S32),
	FIELD("error", S16),
	END
};

static const struct kbr_field alter_log_dirs_response_topic[] = {
	FIELD("name", STRING),
	ARRAY("partitions", alter_log_dirs_response_partition),
	END
};

static const struct kbr_field alter_log_dirs_response[] = {
	FIELD("throttle_time_ms", S32),
	ARRAY("results", alter_log_dirs_response_topic),
	END
};

/* DescribeLogDirs 1-4 */

static const struct kbr_field describe_log_dirs_request[] = {
	NULLABLE_ARRAY("topics", named_partitions, 0, MOST(NAMES)),
	END
};

static const struct kbr_field describe_log_dirs_response_partition[] = {
	FIELD("partition", S32),
	FIELD("size", S64),
	FIELD("offset_lag", S64),
	FIELD("is_future_key", BOOL),
	END
};

static const struct kbr_field describe_log_dirs_response_topic[] = {
	FIELD("name", STRING),
	ARRAY("partitions", describe_log_dirs_response_partition),
	END
};

static const struct kbr_field describe_log_dirs_response_dir[] = {
	FIELD("error", S16),
	FIELD("log_dir", STRING),
	ARRAY("topics", describe_log_dirs_response_topic),
	FIELD_SINCE("total_bytes", S64, 4),
	FIELD_SINCE("usable_bytes", S64, 4),
	END
};

static const struct kbr_field describe_log_dirs_response[] = {
	FIELD("throttle_time_ms", S32),
	FIELD_SINCE("error", S16, 3),
	ARRAY("results", describe_log_dirs_response_dir),
	END
};

/* ElectLeaders 0-2 */

static const struct kbr_field elect_leaders_request[] = {
	FIELD_SINCE("election_type", S8, 1),
	NULLABLE_ARRAY("topics", named_partitions, 0, MOST(NAMES)),
	FIELD("timeout_ms", S32),
	END
};

static const struct kbr_field partition_result[] = {
	FIELD("partition", S32),
	FIELD("error", S16),
	NULLABLE("error_message", STRING),
	END
};

static const struct kbr_field partition_results[] = {
	FIELD("name", STRING),
	ARRAY("partitions", partition_result),
	END
};

static const struct kbr_field elect_leaders_response[] = {
	FIELD("throttle_time_ms", S32),
	FIELD_SINCE("error", S16, 1),
	ARRAY("topics", partition_results),
	END
};

/* AlterPartitionReassignments 0-1 */

static const struct kbr_field alter_reassignments_request_partition[] = {
	FIELD("partition", S32),
	NULLABLE_LIST("replicas", S32, MOST(PARTS)),
	END
};

static const struct kbr_field alter_reassignments_request_topic[] = {
	FIELD("name", STRING),
	ARRAY("partitions", alter_reassignments_request_partition, MOST(PARTS)),
	END
};

static const struct kbr_field alter_reassignments_request[] = {
	FIELD("timeout_ms", S32),
	FIELD_SINCE("allow_replication_factor_change", BOOL, 1),
	ARRAY("topics", alter_reassignments_request_topic, MOST(NAMES)),
	END
};

static const struct kbr_field alter_reassignments_response[] = {
	FIELD("throttle_time_ms", S32),
	FIELD_SINCE("allow_replication_factor_change", BOOL, 1),
	FIELD("error", S16),
	NULLABLE("error_message", STRING),
	ARRAY("topics", partition_results),
	END
};

/* ListPartitionReassignments 0 */

static const struct kbr_field list_reassignments_request[] = {
	FIELD("timeout_ms", S32),
	NULLABLE_ARRAY("topics", named_partitions, 0, MOST(NAMES)),
	END
};

static const struct kbr_field list_reassignments_response_partition[] = {
	FIELD("partition", S32),
	LIST("replicas", S32),
	LIST("adding", S32),
	LIST("removing", S32),
	END
};

static const struct kbr_field list_reassignments_response_topic[] = {
	FIELD("name", STRING),
	ARRAY("partitions", list_reassignments_response_partition),
	END
};

static const struct kbr_field list_reassignments_response[] = {
	FIELD("throttle_time_ms", S32),
	FIELD("error", S16),
	NULLABLE("error_message", STRING),
	ARRAY("topics", list_reassignments_response_topic),
	END
};

/* DescribeQuorum 0-2 */

static const struct kbr_field describe_quorum_request_partition[] = {
	FIELD("index", S32),
	END
};

static const struct kbr_field describe_quorum_request_topic[] = {
	FIELD("name", STRING),
	ARRAY("partitions", describe_quorum_request_partition, MOST(FEW)),
	END
};

static const struct kbr_field describe_quorum_request[] = {
	ARRAY("topics", describe_quorum_request_topic, MOST(FEW)),
	END
};

static const struct kbr_field describe_quorum_response_replica[] = {
	FIELD("replica_id", S32),
	FIELD_SINCE("directory_id", UUID, 2),
	FIELD("log_end_offset", S64),
	FIELD_SINCE("last_fetch_timestamp", S64, 1),
	FIELD_SINCE("last_caught_up_timestamp", S64, 1),
	END
};

static const struct kbr_field describe_quorum_response_partition[] = {
	FIELD("index", S32),
	FIELD("error", S16),
	NULLABLE_SINCE("error_message", STRING, 2),
	FIELD("leader_id", S32),
	FIELD("leader_epoch", S32),
	FIELD("high_watermark", S64),
	ARRAY("voters", describe_quorum_response_replica),
	ARRAY("observers", describe_quorum_response_replica),
	END
};

static const struct kbr_field describe_quorum_response_topic[] = {
	FIELD("name", STRING),
	ARRAY("partitions", describe_quorum_response_partition),
	END
};

static const struct kbr_field describe_quorum_response_listener[] = {
	FIELD("name", STRING),
	FIELD("host", STRING),
	FIELD("port", S16),
	END
};

static const struct kbr_field describe_quorum_response_node[] = {
	FIELD("node_id", S32),
	ARRAY("listeners", describe_quorum_response_listener),
	END
};

static const struct kbr_field describe_quorum_response[] = {
	FIELD("error", S16),
	NULLABLE_SINCE("error_message", STRING, 2),
	ARRAY("topics", describe_quorum_response_topic),
	ARRAY_SINCE("nodes", describe_quorum_response_node, 2),
	END
};

/* UpdateFeatures 0-2 */

static const struct kbr_field update_features_request_update[] = {
	FIELD("feature", STRING),
	FIELD("max_version_level", S16),
	FIELD_IN("allow_downgrade", BOOL, 0, 0),
	FIELD_SINCE("upgrade_type", S8, 1),
	END
};

static const struct kbr_field update_features_request[] = {
	FIELD("timeout_ms", S32),
	ARRAY("updates", update_features_request_update, MOST(FEW)),
	FIELD_SINCE("validate_only", BOOL, 1),
	END
};

static const struct kbr_field update_features_response_result[] = {
	FIELD("feature", STRING),
	FIELD("error", S16),
	NULLABLE("error_message", STRING),
	END
};

static const struct kbr_field update_features_response[] = {
	FIELD("throttle_time_ms", S32),
	FIELD("error", S16),
	NULLABLE("error_message", STRING),
	ARRAY_IN("results", update_features_response_result, 0, 1),
	END
};

/* DescribeUserScramCredentials 0 and AlterUserScramCredentials 0 */

static const struct kbr_field describe_quotas_request_component[] = {
	FIELD("entity_type", STRING),
	FIELD("match_type", S8),
	NULLABLE("match", STRING),
	END
};

static const struct kbr_field describe_quotas_request[] = {
	ARRAY("components", describe_quotas_request_component, MOST(FEW)),
	FIELD("strict", BOOL),
	END
};

static const struct kbr_field quota_entity[] = {
	FIELD("entity_type", STRING),
	NULLABLE("entity_name", STRING),
	END
};

static const struct kbr_field describe_quotas_response_value[] = {
	FIELD("key", STRING),
	FIELD("value", F64),
	END
};

static const struct kbr_field describe_quotas_response_entry[] = {
	ARRAY("entity", quota_entity),
	ARRAY("values", describe_quotas_response_value),
	END
};

static const struct kbr_field describe_quotas_response[] = {
	FIELD("throttle_time_ms", S32),
	FIELD("error", S16),
	NULLABLE("error_message", STRING),
	NULLABLE_ARRAY("entries", describe_quotas_response_entry, 0),
	END
};

static const struct kbr_field alter_quotas_request_op[] = {
	FIELD("key", STRING),
	FIELD("value", F64),
	FIELD("remove", BOOL),
	END
};

static const struct kbr_field alter_quotas_request_entry[] = {
	ARRAY("entity", quota_entity, MOST(PARTS)),
	ARRAY("ops", alter_quotas_request_op, MOST(PARTS)),
	END
};

static const struct kbr_field alter_quotas_request[] = {
	ARRAY("entries", alter_quotas_request_entry, MOST(NAMES)),
	FIELD("validate_only", BOOL),
	END
};

static const struct kbr_field alter_quotas_response_entry[] = {
	FIELD("error", S16),
	NULLABLE("error_message", STRING),
	ARRAY("entity", quota_entity),
	END
};

static const struct kbr_field alter_quotas_response[] = {
	FIELD("throttle_time_ms", S32),
	ARRAY("entries", alter_quotas_response_entry),
	END
};

static const struct kbr_field describe_users_request_user[] = {
	FIELD("name", STRING),
	END
};

static const struct kbr_field describe_users_request[] = {
	NULLABLE_ARRAY("users", describe_users_request_user, 0, MOST(NAMES)),
	END
};

static const struct kbr_field describe_users_response_credential[] = {
	FIELD("mechanism", S8),
	FIELD("iterations", S32),
	END
};

static const struct kbr_field describe_users_response_result[] = {
	FIELD("user", STRING),
	FIELD("error", S16),
	NULLABLE("error_message", STRING),
	ARRAY("credential_infos", describe_users_response_credential),
	END
};

static const struct kbr_field describe_users_response[] = {
	FIELD("throttle_time_ms", S32),
	FIELD("error", S16),
	NULLABLE("error_message", STRING),
	ARRAY("results", describe_users_response_result),
	END
};

static const struct kbr_field alter_users_request_deletion[] = {
	FIELD("name", STRING),
	FIELD("mechanism", S8),
	END
};

static const struct kbr_field alter_users_request_upsertion[] = {
	FIELD("name", STRING),
	FIELD("mechanism", S8),
	FIELD("iterations", S32),
	FIELD("salt", BYTES),
	FIELD("salted_password", BYTES),
	END
};

static const struct kbr_field alter_users_request[] = {
	ARRAY("deletions", alter_users_request_deletion, MOST(NAMES)),
	ARRAY("upsertions", alter_users_request_upsertion, MOST(NAMES)),
	END
};

static const struct kbr_field alter_users_response_result[] = {
	FIELD("user", STRING),
	FIELD("error", S16),
	NULLABLE("error_message", STRING),
	END
};

static const struct kbr_field alter_users_response[] = {
	FIELD("throttle_time_ms", S32),
	ARRAY("results", alter_users_response_result),
	END
};

/* DescribeCluster 0-2 */

static const struct kbr_field describe_cluster_request[] = {
	FIELD("include_cluster_authorized_operations", BOOL),
	FIELD_SINCE("endpoint_type", S8, 1),
	FIELD_SINCE("include_fenced_brokers", BOOL, 2),
	END
};

static const struct kbr_field describe_cluster_response_broker[] = {
	FIELD("node_id", S32),
	FIELD("host", STRING),
	FIELD("port", S32),
	NULLABLE("rack", STRING),
	FIELD_SINCE("is_fenced", BOOL, 2),
	END
};

static const struct kbr_field describe_cluster_response[] = {
	FIELD("throttle_time_ms", S32),
	FIELD("error", S16),
	NULLABLE("error_message", STRING),
	FIELD_SINCE("endpoint_type", S8, 1),
	FIELD("cluster_id", STRING),
	FIELD("controller_id", S32),
	ARRAY("brokers", describe_cluster_response_broker),
	FIELD("cluster_authorized_operations", S32),
	END
};

/* DescribeProducers 0 */

static const struct kbr_field describe_producers_request[] = {
	ARRAY("topics", named_partitions, MOST(NAMES)),
	END
};

static const struct kbr_field describe_producers_response_producer[] = {
	FIELD("producer_id", S64),
	FIELD("producer_epoch", S32),
	FIELD("last_sequence", S32),
	FIELD("last_timestamp", S64),
	FIELD("coordinator_epoch", S32),
	FIELD("current_txn_start_offset", S64),
	END
};

static const struct kbr_field describe_producers_response_partition[] = {
	FIELD("partition", S32),
	FIELD("error", S16),
	NULLABLE("error_message", STRING),
	ARRAY("producers", describe_producers_response_producer),
	END
};

static const struct kbr_field describe_producers_response_topic[] = {
	FIELD("name", STRING),
	ARRAY("partitions", describe_producers_response_partition),
	END
};

static const struct kbr_field describe_producers_response[] = {
	FIELD("throttle_time_ms", S32),
	ARRAY("topics", describe_producers_response_topic),
	END
};

/* ListConfigResources 0-1 */

static const struct kbr_field list_resources_request[] = {
	LIST_SINCE("resource_types", S8, 1, MOST(NAMES)),
	END
};

static const struct kbr_field list_resources_response_resource[] = {
	FIELD("resource_name", STRING),
	FIELD_SINCE("resource_type", S8, 1),
	END
};

static const struct kbr_field list_resources_response[] = {
	FIELD("throttle_ms", S32),
	FIELD("error", S16),
	ARRAY("config_resources", list_resources_response_resource),
	END
};

/* DescribeTopicPartitions 0 */

static const struct kbr_field describe_topics_cursor[] = {
	FIELD("name", STRING),
	FIELD("partition", S32),
	END
};

static const struct kbr_field describe_topics_request_topic[] = {
	FIELD("name", STRING),
	END
};

static const struct kbr_field describe_topics_request[] = {
	ARRAY("topics", describe_topics_request_topic, MOST(NAMES)),
	FIELD("partition_limit", S32),
	STRUCT("cursor", describe_topics_cursor),
	END
};

static const struct kbr_field describe_topics_response_partition[] = {
	FIELD("error", S16),
	FIELD("partition", S32),
	FIELD("leader", S32),
	FIELD("leader_epoch", S32),
	LIST("replicas", S32),
	LIST("isr", S32),
	NULLABLE_LIST("eligible_leader_replicas", S32),
	NULLABLE_LIST("last_known_elr", S32),
	LIST("offline_replicas", S32),
	END
};

static const struct kbr_field describe_topics_response_topic[] = {
	FIELD("error", S16),
	NULLABLE("name", STRING),
	FIELD("topic_id", UUID),
	FIELD("is_internal", BOOL),
	ARRAY("partitions", describe_topics_response_partition),
	FIELD("authorized_operations", S32),
	END
};

static const struct kbr_field describe_topics_response[] = {
	FIELD("throttle_time_ms", S32),
	ARRAY("topics", describe_topics_response_topic),
	STRUCT("next_cursor", describe_topics_cursor),
	END
};

/* ConsumerGroupHeartbeat 0-1 */

static const struct kbr_field consumer_topic_partitions[] = {
	FIELD("topic_id", UUID),
	LIST("partitions", S32, MOST(PARTS)),
	END
};

static const struct kbr_field consumer_heartbeat_request[] = {
	FIELD("group", STRING),
	FIELD("member_id", STRING),
	FIELD("member_epoch", S32),
	NULLABLE("instance_id", STRING),
	NULLABLE("rack_id", STRING),
	FIELD("rebalance_timeout_ms", S32),
	NULLABLE_LIST("subscribed_topic_names", STRING, MOST(NAMES)),
	NULLABLE_SINCE("subscribed_topic_regex", STRING, 1),
	NULLABLE("server_assignor", STRING),
	NULLABLE_ARRAY("topic_partitions", consumer_topic_partitions, 0, MOST(NAMES)),
	END
};

static const struct kbr_field consumer_heartbeat_assignment[] = {
	ARRAY("topic_partitions", consumer_topic_partitions),
	END
};

static const struct kbr_field consumer_heartbeat_response[] = {
	FIELD("throttle_time_ms", S32),
	FIELD("error", S16),
	NULLABLE("error_message", STRING),
	NULLABLE("member_id", STRING),
	FIELD("member_epoch", S32),
	FIELD("heartbeat_interval_ms", S32),
	STRUCT("assignment", consumer_heartbeat_assignment),
	END
};

/* ConsumerGroupDescribe 0-1 */

static const struct kbr_field consumer_describe_request[] = {
	LIST("groups", STRING, MOST(NAMES)),
	FIELD("include_authorized_operations", BOOL),
	END
};

static const struct kbr_field consumer_describe_partitions[] = {
	FIELD("topic_id", UUID),
	FIELD("topic_name", STRING),
	LIST("partitions", S32),
	END
};

static const struct kbr_field consumer_describe_assignment[] = {
	ARRAY("topic_partitions", consumer_describe_partitions),
	END
};

static const struct kbr_field consumer_describe_response_member[] = {
	FIELD("member_id", STRING),
	NULLABLE("instance_id", STRING),
	NULLABLE("rack_id", STRING),
	FIELD("member_epoch", S32),
	FIELD("client_id", STRING),
	FIELD("client_host", STRING),
	LIST("subscribed_topic_names", STRING),
	NULLABLE("subscribed_topic_regex", STRING),
	INNER("assignment", consumer_describe_assignment),
	INNER("target_assignment", consumer_describe_assignment),
	FIELD_SINCE("member_type", S8, 1),
	END
};

static const struct kbr_field consumer_describe_response_group[] = {
	FIELD("error", S16),
	NULLABLE("error_message", STRING),
	FIELD("group", STRING),
	FIELD("group_state", STRING),
	FIELD("group_epoch", S32),
	FIELD("assignment_epoch", S32),
	FIELD("assignor_name", STRING),
	ARRAY("members", consumer_describe_response_member),
	FIELD("authorized_operations", S32),
	END
};

static const struct kbr_field consumer_describe_response[] = {
	FIELD("throttle_time_ms", S32),
	ARRAY("groups", consumer_describe_response_group),
	END
};

/* ShareGroupHeartbeat 1, ShareGroupDescribe 1 */

static const struct kbr_field share_heartbeat_request[] = {
	FIELD("group", STRING),
	FIELD("member_id", STRING),
	FIELD("member_epoch", S32),
	NULLABLE("rack_id", STRING),
	NULLABLE_LIST("subscribed_topic_names", STRING, MOST(NAMES)),
	END
};

static const struct kbr_field share_describe_member[] = {
	FIELD("member_id", STRING),
	NULLABLE("rack_id", STRING),
	FIELD("member_epoch", S32),
	FIELD("client_id", STRING),
	FIELD("client_host", STRING),
	LIST("subscribed_topic_names", STRING),
	INNER("assignment", consumer_describe_assignment),
	END
};

static const struct kbr_field share_describe_group[] = {
	FIELD("error", S16),
	NULLABLE("error_message", STRING),
	FIELD("group", STRING),
	FIELD("group_state", STRING),
	FIELD("group_epoch", S32),
	FIELD("assignment_epoch", S32),
	FIELD("assignor_name", STRING),
	ARRAY("members", share_describe_member),
	FIELD("authorized_operations", S32),
	END
};

static const struct kbr_field share_describe_response[] = {
	FIELD("throttle_time_ms", S32),
	ARRAY("groups", share_describe_group),
	END
};

/* DescribeShareGroupOffsets 0-1 */

static const struct kbr_field share_offsets_request_topic[] = {
	FIELD("name", STRING),
	LIST("partitions", S32, MOST(PARTS)),
	END
};

static const struct kbr_field share_offsets_request_group[] = {
	FIELD("group", STRING),
	NULLABLE_ARRAY("topics", share_offsets_request_topic, 0, MOST(NAMES)),
	END
};

static const struct kbr_field share_offsets_request[] = {
	ARRAY("groups", share_offsets_request_group, MOST(NAMES)),
	END
};

static const struct kbr_field share_offsets_partition[] = {
	FIELD("partition", S32),
	FIELD("offset", S64),
	FIELD("leader_epoch", S32),
	FIELD_SINCE("lag", S64, 1),
	FIELD("error", S16),
	NULLABLE("error_message", STRING),
	END
};

static const struct kbr_field share_offsets_topic[] = {
	FIELD("name", STRING),
	FIELD("topic_id", UUID),
	ARRAY("partitions", share_offsets_partition),
	END
};

static const struct kbr_field share_offsets_group[] = {
	FIELD("group", STRING),
	ARRAY("topics", share_offsets_topic),
	FIELD("error", S16),
	NULLABLE("error_message", STRING),
	END
};

static const struct kbr_field share_offsets_response[] = {
	FIELD("throttle_time_ms", S32),
	ARRAY("groups", share_offsets_group),
	END
};

/* AlterShareGroupOffsets 0, DeleteShareGroupOffsets 0 */

static const struct kbr_field share_alter_request_partition[] = {
	FIELD("partition", S32),
	FIELD("offset", S64),
	END
};

static const struct kbr_field share_alter_request_topic[] = {
	FIELD("name", STRING),
	ARRAY("partitions", share_alter_request_partition, MOST(PARTS)),
	END
};

static const struct kbr_field share_alter_request[] = {
	FIELD("group", STRING),
	ARRAY("topics", share_alter_request_topic, MOST(NAMES)),
	END
};

static const struct kbr_field share_alter_partition[] = {
	FIELD("partition", S32),
	FIELD("error", S16),
	NULLABLE("error_message", STRING),
	END
};

static const struct kbr_field share_alter_topic[] = {
	FIELD("name", STRING),
	FIELD("topic_id", UUID),
	ARRAY("partitions", share_alter_partition),
	END
};

static const struct kbr_field share_alter_response[] = {
	FIELD("throttle_time_ms", S32),
	FIELD("error", S16),
	NULLABLE("error_message", STRING),
	ARRAY("topics", share_alter_topic),
	END
};

static const struct kbr_field share_delete_request_topic[] = {
	FIELD("name", STRING),
	END
};

static const struct kbr_field share_delete_request[] = {
	FIELD("group", STRING),
	ARRAY("topics", share_delete_request_topic, MOST(NAMES)),
	END
};

static const struct kbr_field share_delete_topic[] = {
	FIELD("name", STRING),
	FIELD("topic_id", UUID),
	FIELD("error", S16),
	NULLABLE("error_message", STRING),
	END
};

static const struct kbr_field share_delete_response[] = {
	FIELD("throttle_time_ms", S32),
	FIELD("error", S16),
	NULLABLE("error_message", STRING),
	ARRAY("topics", share_delete_topic),
	END
};

/* DeviceGroup 0: brokers of ours about device members (devgroup_wire.h) */

static const struct kbr_field devgroup_request_member[] = {
	FIELD("pid", S32),
	FIELD("comm", STRING),
	END
};

static const struct kbr_field devgroup_request_partition[] = {
	FIELD("partition", S32),
	FIELD("grant", S64),
	FIELD("flags", S8),
	FIELD("offset", S64),
	FIELD("reader", S32),
	END
};

static const struct kbr_field devgroup_request[] = {
	FIELD("kind", S8),
	FIELD("group", STRING),
	FIELD("topic", STRING),
	FIELD("topic_id", UUID),
	FIELD("epoch", S32),
	FIELD("sequence", S64),
	FIELD("synced", S64),
	FIELD("members", S32),
	ARRAY("readers", devgroup_request_member, MOST(NAMES)),
	ARRAY("partitions", devgroup_request_partition, MOST(PARTS)),
	END
};

static const struct kbr_field devgroup_response[] = {
	FIELD("error", S16),
	END
};

/* GroupView 0: what a broker of ours knows of groups (group_wire.h) */

static const struct kbr_field group_view_request[] = {
	FIELD("kind", S8),
	FIELD("one", BOOL),
	FIELD("inside", BOOL),
	NULLABLE("group", STRING),
	FIELD("topic", STRING),
	FIELD("partition", S32),
	FIELD("nth", S32),
	FIELD("part", S32),
	END
};

static const struct kbr_field group_view_response[] = {
	FIELD("error", S16),
	FIELD("page", BYTES),
	END
};

/* ShareCalls 0: calls about share groups between our brokers (share/call.h) */

static const struct kbr_field share_calls_call[] = {
	FIELD("call", BYTES),
	END
};

static const struct kbr_field share_calls_request[] = {
	ARRAY("calls", share_calls_call, MOST(FEW)),
	END
};

static const struct kbr_field share_calls_answer[] = {
	FIELD("result", S8),
	FIELD("answer", BYTES),
	END
};

static const struct kbr_field share_calls_response[] = {
	ARRAY("answers", share_calls_answer),
	END
};

#define API(_key, _name, _min, _serve_min, _max, _flexible, _request, _response) \
	{ .key = KBR_API_##_key, .name = _name, .min = _min, .serve_min = _serve_min, \
	  .max = _max, .flexible = _flexible, .request = _request, .response = _response }
#define NEVER	(KBR_NEWEST + 1)

/*
 * librdkafka before 2.11 compresses nothing unless Produce 0 is told, and
 * needs FindCoordinator 0 and InitProducerId 0 in the same way: Produce tells
 * versions that nobody sends any more.
 */
const struct kbr_api kbr_apis[] = {
	API(PRODUCE, "Produce", 0, 3, 13, 9, produce_request, produce_response),
	API(FETCH, "Fetch", 4, 4, 18, 12, fetch_request, fetch_response),
	API(LIST_OFFSETS, "ListOffsets", 1, 1, 11, 6, list_offsets_request, list_offsets_response),
	API(METADATA, "Metadata", 0, 0, 13, 9, metadata_request, metadata_response),
	API(OFFSET_COMMIT, "OffsetCommit", 2, 2, 10, 8, offset_commit_request,
	    offset_commit_response),
	API(OFFSET_FETCH, "OffsetFetch", 1, 1, 10, 6, offset_fetch_request,
	    offset_fetch_response),
	API(FIND_COORDINATOR, "FindCoordinator", 0, 0, 6, 3, find_coordinator_request,
	    find_coordinator_response),
	API(JOIN_GROUP, "JoinGroup", 0, 0, 9, 6, join_group_request, join_group_response),
	API(HEARTBEAT, "Heartbeat", 0, 0, 4, 4, heartbeat_request, heartbeat_response),
	API(LEAVE_GROUP, "LeaveGroup", 0, 0, 5, 4, leave_group_request, leave_group_response),
	API(SYNC_GROUP, "SyncGroup", 0, 0, 5, 4, sync_group_request, sync_group_response),
	API(DESCRIBE_GROUPS, "DescribeGroups", 0, 0, 6, 5, describe_groups_request,
	    describe_groups_response),
	API(LIST_GROUPS, "ListGroups", 0, 0, 5, 3, list_groups_request, list_groups_response),
	API(SASL_HANDSHAKE, "SaslHandshake", 0, 0, 1, NEVER, sasl_handshake_request,
	    sasl_handshake_response),
	API(API_VERSIONS, "ApiVersions", 0, 0, 4, 3, api_versions_request, api_versions_response),
	API(CREATE_TOPICS, "CreateTopics", 2, 2, 7, 5, create_topics_request,
	    create_topics_response),
	API(DELETE_TOPICS, "DeleteTopics", 1, 1, 6, 4, delete_topics_request,
	    delete_topics_response),
	API(DELETE_RECORDS, "DeleteRecords", 0, 0, 2, 2, delete_records_request,
	    delete_records_response),
	API(INIT_PRODUCER_ID, "InitProducerId", 0, 0, 5, 2, init_producer_id_request,
	    init_producer_id_response),
	API(OFFSET_FOR_LEADER_EPOCH, "OffsetForLeaderEpoch", 2, 2, 4, 4,
	    offset_for_leader_epoch_request, offset_for_leader_epoch_response),
	API(ADD_PARTITIONS_TO_TXN, "AddPartitionsToTxn", 0, 0, 4, 3, add_partitions_to_txn_request,
	    add_partitions_to_txn_response),
	API(ADD_OFFSETS_TO_TXN, "AddOffsetsToTxn", 0, 0, 4, 3, add_offsets_to_txn_request,
	    txn_response),
	API(END_TXN, "EndTxn", 0, 0, 5, 3, end_txn_request, end_txn_response),
	API(WRITE_TXN_MARKERS, "WriteTxnMarkers", 1, 1, 2, 1, write_txn_markers_request,
	    write_txn_markers_response),
	API(TXN_OFFSET_COMMIT, "TxnOffsetCommit", 0, 0, 5, 3, txn_offset_commit_request,
	    txn_offset_commit_response),
	API(DESCRIBE_ACLS, "DescribeAcls", 1, 1, 3, 2, acl_filter, describe_acls_response),
	API(CREATE_ACLS, "CreateAcls", 1, 1, 3, 2, create_acls_request, create_acls_response),
	API(DELETE_ACLS, "DeleteAcls", 1, 1, 3, 2, delete_acls_request, delete_acls_response),
	API(DESCRIBE_CONFIGS, "DescribeConfigs", 1, 1, 4, 4, describe_configs_request,
	    describe_configs_response),
	API(ALTER_CONFIGS, "AlterConfigs", 0, 0, 2, 2, alter_configs_request,
	    alter_configs_response),
	API(ALTER_REPLICA_LOG_DIRS, "AlterReplicaLogDirs", 1, 1, 2, 2, alter_log_dirs_request,
	    alter_log_dirs_response),
	API(DESCRIBE_LOG_DIRS, "DescribeLogDirs", 1, 1, 4, 2, describe_log_dirs_request,
	    describe_log_dirs_response),
	API(SASL_AUTHENTICATE, "SaslAuthenticate", 0, 0, 2, 2, sasl_authenticate_request,
	    sasl_authenticate_response),
	API(CREATE_PARTITIONS, "CreatePartitions", 0, 0, 3, 2, create_partitions_request,
	    create_partitions_response),
	API(DELETE_GROUPS, "DeleteGroups", 0, 0, 2, 2, delete_groups_request,
	    delete_groups_response),
	API(ELECT_LEADERS, "ElectLeaders", 0, 0, 2, 2, elect_leaders_request,
	    elect_leaders_response),
	API(INCREMENTAL_ALTER_CONFIGS, "IncrementalAlterConfigs", 0, 0, 1, 1,
	    incremental_alter_configs_request, alter_configs_response),
	API(ALTER_REASSIGNMENTS, "AlterPartitionReassignments", 0, 0, 1, 0,
	    alter_reassignments_request, alter_reassignments_response),
	API(LIST_REASSIGNMENTS, "ListPartitionReassignments", 0, 0, 0, 0,
	    list_reassignments_request, list_reassignments_response),
	API(OFFSET_DELETE, "OffsetDelete", 0, 0, 0, NEVER, offset_delete_request,
	    offset_delete_response),
	API(DESCRIBE_QUOTAS, "DescribeClientQuotas", 0, 0, 1, 1, describe_quotas_request,
	    describe_quotas_response),
	API(ALTER_QUOTAS, "AlterClientQuotas", 0, 0, 1, 1, alter_quotas_request, alter_quotas_response),
	API(DESCRIBE_USERS, "DescribeUserScramCredentials", 0, 0, 0, 0, describe_users_request,
	    describe_users_response),
	API(ALTER_USERS, "AlterUserScramCredentials", 0, 0, 0, 0, alter_users_request,
	    alter_users_response),
	API(DESCRIBE_QUORUM, "DescribeQuorum", 0, 0, 2, 0, describe_quorum_request,
	    describe_quorum_response),
	API(UPDATE_FEATURES, "UpdateFeatures", 0, 0, 2, 0, update_features_request,
	    update_features_response),
	API(DESCRIBE_CLUSTER, "DescribeCluster", 0, 0, 2, 0, describe_cluster_request,
	    describe_cluster_response),
	API(DESCRIBE_PRODUCERS, "DescribeProducers", 0, 0, 0, 0, describe_producers_request,
	    describe_producers_response),
	API(DESCRIBE_TRANSACTIONS, "DescribeTransactions", 0, 0, 0, 0, describe_transactions_request,
	    describe_transactions_response),
	API(LIST_TRANSACTIONS, "ListTransactions", 0, 0, 2, 0, list_transactions_request,
	    list_transactions_response),
	API(CONSUMER_HEARTBEAT, "ConsumerGroupHeartbeat", 0, 0, 1, 0, consumer_heartbeat_request,
	    consumer_heartbeat_response),
	API(CONSUMER_DESCRIBE, "ConsumerGroupDescribe", 0, 0, 1, 0, consumer_describe_request,
	    consumer_describe_response),
	API(LIST_CONFIG_RESOURCES, "ListConfigResources", 0, 0, 1, 0, list_resources_request,
	    list_resources_response),
	API(DESCRIBE_TOPIC_PARTITIONS, "DescribeTopicPartitions", 0, 0, 0, 0,
	    describe_topics_request, describe_topics_response),
	API(SHARE_GROUP_HEARTBEAT, "ShareGroupHeartbeat", 1, 1, 1, 0, share_heartbeat_request,
	    consumer_heartbeat_response),
	API(SHARE_GROUP_DESCRIBE, "ShareGroupDescribe", 1, 1, 1, 0, consumer_describe_request,
	    share_describe_response),
	API(SHARE_FETCH, "ShareFetch", 1, 1, 2, 0, share_fetch_request, share_fetch_response),
	API(SHARE_ACKNOWLEDGE, "ShareAcknowledge", 1, 1, 2, 0, share_acknowledge_request,
	    share_acknowledge_response),
	API(DESCRIBE_SHARE_GROUP_OFFSETS, "DescribeShareGroupOffsets", 0, 0, 1, 0, share_offsets_request,
	    share_offsets_response),
	API(ALTER_SHARE_GROUP_OFFSETS, "AlterShareGroupOffsets", 0, 0, 0, 0, share_alter_request,
	    share_alter_response),
	API(DELETE_SHARE_GROUP_OFFSETS, "DeleteShareGroupOffsets", 0, 0, 0, 0, share_delete_request,
	    share_delete_response),
	API(DEVGROUP, "DeviceGroup", 0, 0, 0, NEVER, devgroup_request, devgroup_response),
	API(GROUP_VIEW, "GroupView", 0, 0, 0, NEVER, group_view_request, group_view_response),
	API(SHARE_CALLS, "ShareCalls", 0, 0, 0, NEVER, share_calls_request, share_calls_response),
};
KBR_EXPORT_IF_KUNIT(kbr_apis);

const unsigned int kbr_apis_count = ARRAY_SIZE(kbr_apis);
KBR_EXPORT_IF_KUNIT(kbr_apis_count);
