// SPDX-License-Identifier: GPL-2.0-only OR LGPL-2.1-or-later
/*
 * The schema of every message that is supported, version by version, with the
 * fields in the order of the wire. Source: Kafka's protocol guide and message
 * definitions.
 *
 * Only the supported versions of an API are described. Tagged fields are not described: code that needs one
 * reads it with kbr_get_tag(), and all other tagged fields are skipped.
 */
#include <linux/kernel.h>
#include <linux/types.h>

#include "base/limits.h"
#include "codec/proto/proto.h"

#define KBR_NEWEST	127

/* A field that exists in versions @first to @last */
#define FIELD_IN(_name, _type, _first, _last) \
	{ .name = _name, .type = KBR_FIELD_##_type, .min = _first, .max = _last }
#define FIELD(_name, _type)		FIELD_IN(_name, _type, 0, KBR_NEWEST)
#define FIELD_SINCE(_name, _type, _first) FIELD_IN(_name, _type, _first, KBR_NEWEST)
/* A nullable field */
#define NULLABLE_SINCE(_name, _type, _first) \
	{ .name = _name, .type = KBR_FIELD_##_type, .nullable = true, .min = _first, \
	  .max = KBR_NEWEST }
#define NULLABLE(_name, _type)		NULLABLE_SINCE(_name, _type, 0)
/* A field that exists in all versions, and may be null from version @null on */
#define NULL_SINCE(_name, _type, _null) \
	{ .name = _name, .type = KBR_FIELD_##_type, .nullable = true, .null_min = _null, \
	  .max = KBR_NEWEST }

/* A nullable field that exists in versions @first to @last */
#define NULLABLE_IN(_name, _type, _first, _last) \
	{ .name = _name, .type = KBR_FIELD_##_type, .nullable = true, .min = _first, \
	  .max = _last }

#define END	{ .type = KBR_FIELD_END }

/* The last argument of a struct, or of an array of structs, lists its fields or names a shared table. */
#define OF(...)		.fields = ((const struct kbr_field[]) { __VA_ARGS__, END })
#define AS(_table)	.fields = _table

/* A struct that may be null */
#define STRUCT(_name, ...) \
	{ .name = _name, .type = KBR_FIELD_STRUCT, .nullable = true, .max = KBR_NEWEST, __VA_ARGS__ }

/* A struct that is never null */
#define INNER(_name, ...) \
	{ .name = _name, .type = KBR_FIELD_STRUCT, .max = KBR_NEWEST, __VA_ARGS__ }

/*
 * MOST() limits the number of elements of an array in a request (kbr_field.most).
 * Without it, the array must be empty. Arrays in responses need no limit.
 */
#define MOST(_kind)	.most = KBR_REQUEST_##_kind##_MAX

/* Arrays of one primitive type */
#define LIST_IN(_name, _of, _first, _last, ...) \
	{ .name = _name, .type = KBR_FIELD_ARRAY, .type_of = KBR_FIELD_##_of, \
	  .min = _first, .max = _last, __VA_ARGS__ }
#define LIST_SINCE(_name, _of, _first, ...) LIST_IN(_name, _of, _first, KBR_NEWEST, __VA_ARGS__)
#define LIST(_name, _of, ...)		LIST_SINCE(_name, _of, 0, __VA_ARGS__)
#define NULLABLE_LIST(_name, _of, ...)	LIST(_name, _of, .nullable = true, __VA_ARGS__)

/* Arrays of structs. The nullable ones may be null from version @null on. */
#define ARRAY_IN(_name, _first, _last, ...) \
	{ .name = _name, .type = KBR_FIELD_ARRAY, .min = _first, .max = _last, __VA_ARGS__ }
#define ARRAY_SINCE(_name, _first, ...)	ARRAY_IN(_name, _first, KBR_NEWEST, __VA_ARGS__)
#define ARRAY(_name, ...)		ARRAY_SINCE(_name, 0, __VA_ARGS__)
#define NULLABLE_ARRAY_IN(_name, _null, _first, _last, ...) \
	ARRAY_IN(_name, _first, _last, .nullable = true, .null_min = _null, __VA_ARGS__)
#define NULLABLE_ARRAY(_name, _null, ...) NULLABLE_ARRAY_IN(_name, _null, 0, KBR_NEWEST, __VA_ARGS__)

/* Versions before @first name a topic by its name, later ones by its id. */
#define TOPIC_NAME_BEFORE(_first)	FIELD_IN("name", STRING, 0, (_first) - 1)
#define TOPIC_ID_SINCE(_first)		FIELD_SINCE("topic_id", UUID, _first)

/* Produce 3-13 */

static const struct kbr_field produce_request[] = {
	NULLABLE("transactional_id", STRING),
	FIELD("acks", S16),
	FIELD("timeout_ms", S32),
	ARRAY("topics", MOST(NAMES),
	      OF(TOPIC_NAME_BEFORE(13),
		 TOPIC_ID_SINCE(13),
		 ARRAY("partitions", MOST(PARTS),
		       OF(FIELD("index", S32),
			  NULLABLE("records", BYTES))))),
	END
};

static const struct kbr_field produce_response[] = {
	ARRAY("topics",
	      OF(TOPIC_NAME_BEFORE(13),
		 TOPIC_ID_SINCE(13),
		 ARRAY("partitions",
		       OF(FIELD("index", S32),
			  FIELD("error", S16),
			  FIELD("base_offset", S64),
			  FIELD("log_append_time_ms", S64),
			  FIELD_SINCE("log_start_offset", S64, 5),
			  ARRAY_SINCE("record_errors", 8,
				      OF(FIELD("batch_index", S32),
					 NULLABLE("message", STRING))),
			  NULLABLE_SINCE("error_message", STRING, 8))))),
	FIELD("throttle_time_ms", S32),
	END
};

/* Fetch 4-18 */

static const struct kbr_field fetch_request[] = {
	FIELD_IN("replica_id", S32, 0, 14),
	FIELD("max_wait_ms", S32),
	FIELD("min_bytes", S32),
	FIELD("max_bytes", S32),
	FIELD("isolation_level", S8),
	FIELD_SINCE("session_id", S32, 7),
	FIELD_SINCE("session_epoch", S32, 7),
	ARRAY("topics", MOST(NAMES),
	      OF(TOPIC_NAME_BEFORE(13),
		 TOPIC_ID_SINCE(13),
		 ARRAY("partitions", MOST(PARTS),
		       OF(FIELD("partition", S32),
			  FIELD_SINCE("current_leader_epoch", S32, 9),
			  FIELD("fetch_offset", S64),
			  FIELD_SINCE("last_fetched_epoch", S32, 12),
			  FIELD_SINCE("log_start_offset", S64, 5),
			  FIELD("partition_max_bytes", S32))))),
	ARRAY_SINCE("forgotten", 7, MOST(NAMES),
		    OF(TOPIC_NAME_BEFORE(13),
		       TOPIC_ID_SINCE(13),
		       LIST("partitions", S32, MOST(PARTS)))),
	FIELD_SINCE("rack_id", STRING, 11),
	END
};

static const struct kbr_field fetch_response[] = {
	FIELD("throttle_time_ms", S32),
	FIELD_SINCE("error", S16, 7),
	FIELD_SINCE("session_id", S32, 7),
	ARRAY("topics",
	      OF(TOPIC_NAME_BEFORE(13),
		 TOPIC_ID_SINCE(13),
		 ARRAY("partitions",
		       OF(FIELD("partition", S32),
			  FIELD("error", S16),
			  FIELD("high_watermark", S64),
			  FIELD("last_stable_offset", S64),
			  FIELD_SINCE("log_start_offset", S64, 5),
			  NULLABLE_ARRAY("aborted", 0,
					 OF(FIELD("producer_id", S64),
					    FIELD("first_offset", S64))),
			  FIELD_SINCE("preferred_read_replica", S32, 11),
			  NULLABLE("records", BYTES))))),
	END
};

/* ShareFetch 1-2, ShareAcknowledge 1-2 */

static const struct kbr_field share_acks_topic[] = {
	FIELD("topic_id", UUID),
	ARRAY("partitions", MOST(PARTS),
	      OF(FIELD("index", S32),
		 ARRAY("acknowledgements", MOST(PARTS),
		       OF(FIELD("first_offset", S64),
			  FIELD("last_offset", S64),
			  LIST("ack_types", S8, MOST(PARTS)))))),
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
	ARRAY("topics", MOST(NAMES), AS(share_acks_topic)),
	ARRAY("forgotten", MOST(NAMES),
	      OF(FIELD("topic_id", UUID),
		 LIST("partitions", S32, MOST(PARTS)))),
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

static const struct kbr_field share_fetch_response[] = {
	FIELD("throttle_time_ms", S32),
	FIELD("error", S16),
	NULLABLE("message", STRING),
	FIELD("lock_timeout_ms", S32),
	ARRAY("topics",
	      OF(FIELD("topic_id", UUID),
		 ARRAY("partitions",
		       OF(FIELD("index", S32),
			  FIELD("error", S16),
			  NULLABLE("message", STRING),
			  FIELD("ack_error", S16),
			  NULLABLE("ack_message", STRING),
			  INNER("current_leader", AS(share_fetch_leader)),
			  FIELD("records", BYTES),
			  ARRAY("acquired",
				OF(FIELD("first_offset", S64),
				   FIELD("last_offset", S64),
				   FIELD("delivery_count", S16))))))),
	ARRAY("node_endpoints", AS(share_fetch_node)),
	END
};

static const struct kbr_field share_acknowledge_request[] = {
	NULLABLE("group", STRING),
	NULLABLE("member_id", STRING),
	FIELD("share_session_epoch", S32),
	FIELD_SINCE("is_renew_ack", BOOL, 2),
	ARRAY("topics", MOST(NAMES), AS(share_acks_topic)),
	END
};

static const struct kbr_field share_acknowledge_response[] = {
	FIELD("throttle_time_ms", S32),
	FIELD("error", S16),
	NULLABLE("message", STRING),
	FIELD_SINCE("lock_timeout_ms", S32, 2),
	ARRAY("topics",
	      OF(FIELD("topic_id", UUID),
		 ARRAY("partitions",
		       OF(FIELD("index", S32),
			  FIELD("error", S16),
			  NULLABLE("message", STRING),
			  INNER("current_leader", AS(share_fetch_leader)))))),
	ARRAY("node_endpoints", AS(share_fetch_node)),
	END
};

/* ListOffsets 1-11 */

static const struct kbr_field list_offsets_request[] = {
	FIELD("replica_id", S32),
	FIELD_SINCE("isolation_level", S8, 2),
	ARRAY("topics", MOST(NAMES),
	      OF(FIELD("name", STRING),
		 ARRAY("partitions", MOST(PARTS),
		       OF(FIELD("partition", S32),
			  FIELD_SINCE("current_leader_epoch", S32, 4),
			  FIELD("timestamp", S64))))),
	FIELD_SINCE("timeout_ms", S32, 10),
	END
};

static const struct kbr_field list_offsets_response[] = {
	FIELD_SINCE("throttle_time_ms", S32, 2),
	ARRAY("topics",
	      OF(FIELD("name", STRING),
		 ARRAY("partitions",
		       OF(FIELD("partition", S32),
			  FIELD("error", S16),
			  FIELD("timestamp", S64),
			  FIELD("offset", S64),
			  FIELD_SINCE("leader_epoch", S32, 4))))),
	END
};

/* Metadata 0-13 */

static const struct kbr_field metadata_request[] = {
	NULLABLE_ARRAY("topics", 1, MOST(NAMES),
		       OF(FIELD_SINCE("topic_id", UUID, 10),
			  NULL_SINCE("name", STRING, 10))),
	FIELD_SINCE("allow_auto_topic_creation", BOOL, 4),
	FIELD_IN("include_cluster_authorized_operations", BOOL, 8, 10),
	FIELD_SINCE("include_topic_authorized_operations", BOOL, 8),
	END
};

static const struct kbr_field metadata_response[] = {
	FIELD_SINCE("throttle_time_ms", S32, 3),
	ARRAY("brokers",
	      OF(FIELD("node_id", S32),
		 FIELD("host", STRING),
		 FIELD("port", S32),
		 NULLABLE_SINCE("rack", STRING, 1))),
	NULLABLE_SINCE("cluster_id", STRING, 2),
	FIELD_SINCE("controller_id", S32, 1),
	ARRAY("topics",
	      OF(FIELD("error", S16),
		 NULL_SINCE("name", STRING, 12),
		 FIELD_SINCE("topic_id", UUID, 10),
		 FIELD_SINCE("is_internal", BOOL, 1),
		 ARRAY("partitions",
		       OF(FIELD("error", S16),
			  FIELD("partition", S32),
			  FIELD("leader", S32),
			  FIELD_SINCE("leader_epoch", S32, 7),
			  LIST("replicas", S32),
			  LIST("isr", S32),
			  LIST_SINCE("offline_replicas", S32, 5))),
		 FIELD_SINCE("authorized_operations", S32, 8))),
	FIELD_IN("cluster_authorized_operations", S32, 8, 10),
	FIELD_SINCE("error", S16, 13),
	END
};

/* OffsetCommit 2-10 */

static const struct kbr_field offset_commit_request[] = {
	FIELD("group", STRING),
	FIELD("generation", S32),
	FIELD("member_id", STRING),
	NULLABLE_SINCE("group_instance_id", STRING, 7),
	FIELD_IN("retention_ms", S64, 2, 4),
	ARRAY("topics", MOST(NAMES),
	      OF(TOPIC_NAME_BEFORE(10),
		 TOPIC_ID_SINCE(10),
		 ARRAY("partitions", MOST(PARTS),
		       OF(FIELD("partition", S32),
			  FIELD("offset", S64),
			  FIELD_SINCE("leader_epoch", S32, 6),
			  NULLABLE("metadata", STRING))))),
	END
};

static const struct kbr_field offset_commit_response[] = {
	FIELD_SINCE("throttle_time_ms", S32, 3),
	ARRAY("topics",
	      OF(TOPIC_NAME_BEFORE(10),
		 TOPIC_ID_SINCE(10),
		 ARRAY("partitions",
		       OF(FIELD("partition", S32),
			  FIELD("error", S16))))),
	END
};

/* OffsetFetch 1-10 */

static const struct kbr_field offset_fetch_request_topic[] = {
	TOPIC_NAME_BEFORE(10),
	TOPIC_ID_SINCE(10),
	LIST("partitions", S32, MOST(PARTS)),
	END
};

static const struct kbr_field offset_fetch_request[] = {
	FIELD_IN("group", STRING, 0, 7),
	NULLABLE_ARRAY_IN("topics", 2, 0, 7, MOST(NAMES), AS(offset_fetch_request_topic)),
	ARRAY_SINCE("groups", 8, MOST(NAMES),
		    OF(FIELD("group", STRING),
		       NULLABLE_SINCE("member_id", STRING, 9),
		       FIELD_SINCE("member_epoch", S32, 9),
		       NULLABLE_ARRAY("topics", 0, MOST(PARTS), AS(offset_fetch_request_topic)))),
	FIELD_SINCE("require_stable", BOOL, 7),
	END
};

static const struct kbr_field offset_fetch_response_topic[] = {
	TOPIC_NAME_BEFORE(10),
	TOPIC_ID_SINCE(10),
	ARRAY("partitions",
	      OF(FIELD("partition", S32),
		 FIELD("offset", S64),
		 FIELD_SINCE("leader_epoch", S32, 5),
		 NULLABLE("metadata", STRING),
		 FIELD("error", S16))),
	END
};

static const struct kbr_field offset_fetch_response[] = {
	FIELD_SINCE("throttle_time_ms", S32, 3),
	ARRAY_IN("topics", 0, 7, AS(offset_fetch_response_topic)),
	FIELD_IN("error", S16, 2, 7),
	ARRAY_SINCE("groups", 8,
		    OF(FIELD("group", STRING),
		       ARRAY("topics", AS(offset_fetch_response_topic)),
		       FIELD("error", S16))),
	END
};

/* FindCoordinator 0-6 */

static const struct kbr_field find_coordinator_request[] = {
	FIELD_IN("key", STRING, 0, 3),
	FIELD_SINCE("key_type", S8, 1),
	LIST_SINCE("keys", STRING, 4, MOST(NAMES)),
	END
};

static const struct kbr_field find_coordinator_response[] = {
	FIELD_SINCE("throttle_time_ms", S32, 1),
	FIELD_IN("error", S16, 0, 3),
	NULLABLE_IN("error_message", STRING, 1, 3),
	FIELD_IN("node_id", S32, 0, 3),
	FIELD_IN("host", STRING, 0, 3),
	FIELD_IN("port", S32, 0, 3),
	ARRAY_SINCE("coordinators", 4,
		    OF(FIELD("key", STRING),
		       FIELD("node_id", S32),
		       FIELD("host", STRING),
		       FIELD("port", S32),
		       FIELD("error", S16),
		       NULLABLE("error_message", STRING))),
	END
};

/* JoinGroup 0-9 */

static const struct kbr_field join_group_request[] = {
	FIELD("group", STRING),
	FIELD("session_timeout_ms", S32),
	FIELD_SINCE("rebalance_timeout_ms", S32, 1),
	FIELD("member_id", STRING),
	NULLABLE_SINCE("group_instance_id", STRING, 5),
	FIELD("protocol_type", STRING),
	ARRAY("protocols", MOST(FEW),
	      OF(FIELD("name", STRING),
		 FIELD("metadata", BYTES))),
	NULLABLE_SINCE("reason", STRING, 8),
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
	ARRAY("members",
	      OF(FIELD("member_id", STRING),
		 NULLABLE_SINCE("group_instance_id", STRING, 5),
		 FIELD("metadata", BYTES))),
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

static const struct kbr_field leave_group_request[] = {
	FIELD("group", STRING),
	FIELD_IN("member_id", STRING, 0, 2),
	ARRAY_SINCE("members", 3, MOST(NAMES),
		    OF(FIELD("member_id", STRING),
		       NULLABLE("group_instance_id", STRING),
		       NULLABLE_SINCE("reason", STRING, 5))),
	END
};

static const struct kbr_field leave_group_response[] = {
	FIELD_SINCE("throttle_time_ms", S32, 1),
	FIELD("error", S16),
	ARRAY_SINCE("members", 3,
		    OF(FIELD("member_id", STRING),
		       NULLABLE("group_instance_id", STRING),
		       FIELD("error", S16))),
	END
};

/* SyncGroup 0-5 */

static const struct kbr_field sync_group_request[] = {
	FIELD("group", STRING),
	FIELD("generation", S32),
	FIELD("member_id", STRING),
	NULLABLE_SINCE("group_instance_id", STRING, 3),
	NULLABLE_SINCE("protocol_type", STRING, 5),
	NULLABLE_SINCE("protocol_name", STRING, 5),
	ARRAY("assignments", MOST(NAMES),
	      OF(FIELD("member_id", STRING),
		 FIELD("assignment", BYTES))),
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

static const struct kbr_field describe_groups_response[] = {
	FIELD_SINCE("throttle_time_ms", S32, 1),
	ARRAY("groups",
	      OF(FIELD("error", S16),
		 NULLABLE_SINCE("error_message", STRING, 6),
		 FIELD("group", STRING),
		 FIELD("state", STRING),
		 FIELD("protocol_type", STRING),
		 FIELD("protocol", STRING),
		 ARRAY("members",
		       OF(FIELD("member_id", STRING),
			  NULLABLE_SINCE("group_instance_id", STRING, 4),
			  FIELD("client_id", STRING),
			  FIELD("client_host", STRING),
			  FIELD("metadata", BYTES),
			  FIELD("assignment", BYTES))),
		 FIELD_SINCE("authorized_operations", S32, 3))),
	END
};

/* ListGroups 0-5 */

static const struct kbr_field list_groups_request[] = {
	LIST_SINCE("states_filter", STRING, 4, MOST(FEW)),
	LIST_SINCE("types_filter", STRING, 5, MOST(FEW)),
	END
};

static const struct kbr_field list_groups_response[] = {
	FIELD_SINCE("throttle_time_ms", S32, 1),
	FIELD("error", S16),
	ARRAY("groups",
	      OF(FIELD("group", STRING),
		 FIELD("protocol_type", STRING),
		 FIELD_SINCE("state", STRING, 4),
		 FIELD_SINCE("type", STRING, 5))),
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

static const struct kbr_field api_versions_response[] = {
	FIELD("error", S16),
	ARRAY("apis",
	      OF(FIELD("key", S16),
		 FIELD("min", S16),
		 FIELD("max", S16))),
	FIELD_SINCE("throttle_time_ms", S32, 1),
	END
};

/* CreateTopics 2-7 */

static const struct kbr_field create_topics_request[] = {
	ARRAY("topics", MOST(NAMES),
	      OF(FIELD("name", STRING),
		 FIELD("num_partitions", S32),
		 FIELD("replication_factor", S16),
		 ARRAY("assignments", MOST(NAMES),
		       OF(FIELD("partition", S32),
			  LIST("broker_ids", S32, MOST(PARTS)))),
		 ARRAY("configs", MOST(PARTS),
		       OF(FIELD("name", STRING),
			  NULLABLE("value", STRING))))),
	FIELD("timeout_ms", S32),
	FIELD("validate_only", BOOL),
	END
};

static const struct kbr_field create_topics_response[] = {
	FIELD("throttle_time_ms", S32),
	ARRAY("topics",
	      OF(FIELD("name", STRING),
		 FIELD_SINCE("topic_id", UUID, 7),
		 FIELD("error", S16),
		 NULLABLE("error_message", STRING),
		 FIELD_SINCE("num_partitions", S32, 5),
		 FIELD_SINCE("replication_factor", S16, 5),
		 NULLABLE_ARRAY_IN("configs", 5, 5, KBR_NEWEST,
				   OF(FIELD("name", STRING),
				      NULLABLE("value", STRING),
				      FIELD("read_only", BOOL),
				      FIELD("source", S8),
				      FIELD("sensitive", BOOL))))),
	END
};

/* DeleteTopics 1-6 */

static const struct kbr_field delete_topics_request[] = {
	ARRAY_SINCE("topics", 6, MOST(NAMES),
		    OF(NULLABLE("name", STRING),
		       FIELD("topic_id", UUID))),
	LIST_IN("names", STRING, 0, 5, MOST(NAMES)),
	FIELD("timeout_ms", S32),
	END
};

static const struct kbr_field delete_topics_response[] = {
	FIELD("throttle_time_ms", S32),
	ARRAY("topics",
	      OF(NULL_SINCE("name", STRING, 6),
		 FIELD_SINCE("topic_id", UUID, 6),
		 FIELD("error", S16),
		 NULLABLE_SINCE("error_message", STRING, 5))),
	END
};

/* DeleteRecords 0-2 */

static const struct kbr_field delete_records_request[] = {
	ARRAY("topics", MOST(NAMES),
	      OF(FIELD("name", STRING),
		 ARRAY("partitions", MOST(PARTS),
		       OF(FIELD("partition", S32),
			  FIELD("offset", S64))))),
	FIELD("timeout_ms", S32),
	END
};

static const struct kbr_field delete_records_response[] = {
	FIELD("throttle_time_ms", S32),
	ARRAY("topics",
	      OF(FIELD("name", STRING),
		 ARRAY("partitions",
		       OF(FIELD("partition", S32),
			  FIELD("low_watermark", S64),
			  FIELD("error", S16))))),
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

static const struct kbr_field add_partitions_to_txn_request[] = {
	ARRAY_SINCE("transactions", 4, MOST(NAMES),
		    OF(FIELD("transactional_id", STRING),
		       FIELD("producer_id", S64),
		       FIELD("producer_epoch", S16),
		       FIELD("verify_only", BOOL),
		       ARRAY("topics", MOST(NAMES), AS(add_partitions_to_txn_request_topic)))),
	FIELD_IN("transactional_id", STRING, 0, 3),
	FIELD_IN("producer_id", S64, 0, 3),
	FIELD_IN("producer_epoch", S16, 0, 3),
	ARRAY_IN("topics", 0, 3, MOST(NAMES), AS(add_partitions_to_txn_request_topic)),
	END
};

static const struct kbr_field txn_response_topic[] = {
	FIELD("name", STRING),
	ARRAY("partitions",
	      OF(FIELD("partition", S32),
		 FIELD("error", S16))),
	END
};

static const struct kbr_field add_partitions_to_txn_response[] = {
	FIELD("throttle_time_ms", S32),
	FIELD_SINCE("error", S16, 4),
	ARRAY_SINCE("transactions", 4,
		    OF(FIELD("transactional_id", STRING),
		       ARRAY("topics", AS(txn_response_topic)))),
	ARRAY_IN("topics", 0, 3, AS(txn_response_topic)),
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

static const struct kbr_field write_txn_markers_request[] = {
	ARRAY("markers", MOST(NAMES),
	      OF(FIELD("producer_id", S64),
		 FIELD("producer_epoch", S16),
		 FIELD("transaction_result", BOOL),
		 ARRAY("topics", MOST(NAMES), AS(add_partitions_to_txn_request_topic)),
		 FIELD("coordinator_epoch", S32),
		 FIELD_SINCE("transaction_version", S8, 2))),
	END
};

static const struct kbr_field write_txn_markers_response[] = {
	ARRAY("markers",
	      OF(FIELD("producer_id", S64),
		 ARRAY("topics", AS(txn_response_topic)))),
	END
};

/* TxnOffsetCommit 0-5 */

static const struct kbr_field txn_offset_commit_request[] = {
	FIELD("transactional_id", STRING),
	FIELD("group", STRING),
	FIELD("producer_id", S64),
	FIELD("producer_epoch", S16),
	FIELD_SINCE("generation", S32, 3),
	FIELD_SINCE("member_id", STRING, 3),
	NULLABLE_SINCE("group_instance_id", STRING, 3),
	ARRAY("topics", MOST(NAMES),
	      OF(FIELD("name", STRING),
		 ARRAY("partitions", MOST(PARTS),
		       OF(FIELD("partition", S32),
			  FIELD("offset", S64),
			  FIELD_SINCE("leader_epoch", S32, 2),
			  NULLABLE("metadata", STRING))))),
	END
};

static const struct kbr_field txn_offset_commit_response[] = {
	FIELD("throttle_time_ms", S32),
	ARRAY("topics", AS(txn_response_topic)),
	END
};

/* DescribeTransactions 0 */

static const struct kbr_field describe_transactions_request[] = {
	LIST("transactional_ids", STRING, MOST(NAMES)),
	END
};

static const struct kbr_field describe_transactions_response[] = {
	FIELD("throttle_time_ms", S32),
	ARRAY("transactions",
	      OF(FIELD("error", S16),
		 FIELD("transactional_id", STRING),
		 FIELD("state", STRING),
		 FIELD("timeout_ms", S32),
		 FIELD("start_time_ms", S64),
		 FIELD("producer_id", S64),
		 FIELD("producer_epoch", S16),
		 ARRAY("topics", AS(add_partitions_to_txn_request_topic)))),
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

static const struct kbr_field list_transactions_response[] = {
	FIELD("throttle_time_ms", S32),
	FIELD("error", S16),
	LIST("unknown_state_filters", STRING),
	ARRAY("transactions",
	      OF(FIELD("transactional_id", STRING),
		 FIELD("producer_id", S64),
		 FIELD("state", STRING))),
	END
};

/* OffsetForLeaderEpoch 2-4 */

static const struct kbr_field offset_for_leader_epoch_request[] = {
	FIELD_SINCE("replica_id", S32, 3),
	ARRAY("topics", MOST(NAMES),
	      OF(FIELD("name", STRING),
		 ARRAY("partitions", MOST(PARTS),
		       OF(FIELD("partition", S32),
			  FIELD("current_leader_epoch", S32),
			  FIELD("leader_epoch", S32))))),
	END
};

static const struct kbr_field offset_for_leader_epoch_response[] = {
	FIELD("throttle_time_ms", S32),
	ARRAY("topics",
	      OF(FIELD("name", STRING),
		 ARRAY("partitions",
		       OF(FIELD("error", S16),
			  FIELD("partition", S32),
			  FIELD("leader_epoch", S32),
			  FIELD("end_offset", S64))))),
	END
};

/* DescribeConfigs 1-4 */

static const struct kbr_field describe_configs_request[] = {
	ARRAY("resources", MOST(NAMES),
	      OF(FIELD("type", S8),
		 FIELD("name", STRING),
		 NULLABLE_LIST("keys", STRING, MOST(PARTS)))),
	FIELD("include_synonyms", BOOL),
	FIELD_SINCE("include_documentation", BOOL, 3),
	END
};

static const struct kbr_field describe_configs_response[] = {
	FIELD("throttle_time_ms", S32),
	ARRAY("results",
	      OF(FIELD("error", S16),
		 NULLABLE("error_message", STRING),
		 FIELD("type", S8),
		 FIELD("name", STRING),
		 ARRAY("configs",
		       OF(FIELD("name", STRING),
			  NULLABLE("value", STRING),
			  FIELD("read_only", BOOL),
			  FIELD("source", S8),
			  FIELD("sensitive", BOOL),
			  ARRAY("synonyms",
				OF(FIELD("name", STRING),
				   NULLABLE("value", STRING),
				   FIELD("source", S8))),
			  FIELD_SINCE("type", S8, 3),
			  NULLABLE_SINCE("documentation", STRING, 3))))),
	END
};

/* AlterConfigs 0-2 */

static const struct kbr_field alter_configs_request[] = {
	ARRAY("resources", MOST(NAMES),
	      OF(FIELD("type", S8),
		 FIELD("name", STRING),
		 ARRAY("configs", MOST(PARTS),
		       OF(FIELD("name", STRING),
			  NULLABLE("value", STRING))))),
	FIELD("validate_only", BOOL),
	END
};

static const struct kbr_field alter_configs_response[] = {
	FIELD("throttle_time_ms", S32),
	ARRAY("results",
	      OF(FIELD("error", S16),
		 NULLABLE("error_message", STRING),
		 FIELD("type", S8),
		 FIELD("name", STRING))),
	END
};

/* CreatePartitions 0-3 */

static const struct kbr_field create_partitions_request[] = {
	ARRAY("topics", MOST(NAMES),
	      OF(FIELD("name", STRING),
		 FIELD("count", S32),
		 NULLABLE_ARRAY("assignments", 0, MOST(NAMES),
				OF(LIST("broker_ids", S32, MOST(PARTS)))))),
	FIELD("timeout_ms", S32),
	FIELD("validate_only", BOOL),
	END
};

static const struct kbr_field create_partitions_response[] = {
	FIELD("throttle_time_ms", S32),
	ARRAY("results",
	      OF(FIELD("name", STRING),
		 FIELD("error", S16),
		 NULLABLE("error_message", STRING))),
	END
};

/* DeleteGroups 0-2 */

static const struct kbr_field delete_groups_request[] = {
	LIST("groups", STRING, MOST(NAMES)),
	END
};

static const struct kbr_field delete_groups_response[] = {
	FIELD("throttle_time_ms", S32),
	ARRAY("results",
	      OF(FIELD("group", STRING),
		 FIELD("error", S16))),
	END
};

/* IncrementalAlterConfigs 0-1; its response is that of AlterConfigs */

static const struct kbr_field incremental_alter_configs_request[] = {
	ARRAY("resources", MOST(NAMES),
	      OF(FIELD("type", S8),
		 FIELD("name", STRING),
		 ARRAY("configs", MOST(PARTS),
		       OF(FIELD("name", STRING),
			  FIELD("operation", S8),
			  NULLABLE("value", STRING))))),
	FIELD("validate_only", BOOL),
	END
};

/* OffsetDelete 0 */

static const struct kbr_field offset_delete_request[] = {
	FIELD("group", STRING),
	ARRAY("topics", MOST(NAMES),
	      OF(FIELD("name", STRING),
		 ARRAY("partitions", MOST(PARTS),
		       OF(FIELD("partition", S32))))),
	END
};

static const struct kbr_field offset_delete_response[] = {
	FIELD("error", S16),
	FIELD("throttle_time_ms", S32),
	ARRAY("topics",
	      OF(FIELD("name", STRING),
		 ARRAY("partitions",
		       OF(FIELD("partition", S32),
			  FIELD("error", S16))))),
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

static const struct kbr_field describe_acls_response[] = {
	FIELD("throttle_time_ms", S32),
	FIELD("error", S16),
	NULLABLE("error_message", STRING),
	ARRAY("resources",
	      OF(FIELD("resource_type", S8),
		 FIELD("resource_name", STRING),
		 FIELD("pattern_type", S8),
		 ARRAY("acls",
		       OF(FIELD("principal", STRING),
			  FIELD("host", STRING),
			  FIELD("operation", S8),
			  FIELD("permission_type", S8))))),
	END
};

static const struct kbr_field create_acls_request[] = {
	ARRAY("creations", MOST(NAMES),
	      OF(FIELD("resource_type", S8),
		 FIELD("resource_name", STRING),
		 FIELD("pattern_type", S8),
		 FIELD("principal", STRING),
		 FIELD("host", STRING),
		 FIELD("operation", S8),
		 FIELD("permission_type", S8))),
	END
};

static const struct kbr_field create_acls_response[] = {
	FIELD("throttle_time_ms", S32),
	ARRAY("results",
	      OF(FIELD("error", S16),
		 NULLABLE("error_message", STRING))),
	END
};

static const struct kbr_field delete_acls_request[] = {
	ARRAY("filters", MOST(NAMES), AS(acl_filter)),
	END
};

static const struct kbr_field delete_acls_response[] = {
	FIELD("throttle_time_ms", S32),
	ARRAY("results",
	      OF(FIELD("error", S16),
		 NULLABLE("error_message", STRING),
		 ARRAY("acls",
		       OF(FIELD("error", S16),
			  NULLABLE("error_message", STRING),
			  FIELD("resource_type", S8),
			  FIELD("resource_name", STRING),
			  FIELD("pattern_type", S8),
			  FIELD("principal", STRING),
			  FIELD("host", STRING),
			  FIELD("operation", S8),
			  FIELD("permission_type", S8))))),
	END
};

static const struct kbr_field named_partitions[] = {
	FIELD("name", STRING),
	LIST("partitions", S32, MOST(PARTS)),
	END
};

/* AlterReplicaLogDirs 1-2 */

static const struct kbr_field alter_log_dirs_request[] = {
	ARRAY("dirs", MOST(FEW),
	      OF(FIELD("path", STRING),
		 ARRAY("topics", MOST(NAMES), AS(named_partitions)))),
	END
};

static const struct kbr_field alter_log_dirs_response[] = {
	FIELD("throttle_time_ms", S32),
	ARRAY("results",
	      OF(FIELD("name", STRING),
		 ARRAY("partitions",
		       OF(FIELD("partition", S32),
			  FIELD("error", S16))))),
	END
};

/* DescribeLogDirs 1-4 */

static const struct kbr_field describe_log_dirs_request[] = {
	NULLABLE_ARRAY("topics", 0, MOST(NAMES), AS(named_partitions)),
	END
};

static const struct kbr_field describe_log_dirs_response[] = {
	FIELD("throttle_time_ms", S32),
	FIELD_SINCE("error", S16, 3),
	ARRAY("results",
	      OF(FIELD("error", S16),
		 FIELD("log_dir", STRING),
		 ARRAY("topics",
		       OF(FIELD("name", STRING),
			  ARRAY("partitions",
				OF(FIELD("partition", S32),
				   FIELD("size", S64),
				   FIELD("offset_lag", S64),
				   FIELD("is_future_key", BOOL))))),
		 FIELD_SINCE("total_bytes", S64, 4),
		 FIELD_SINCE("usable_bytes", S64, 4))),
	END
};

/* ElectLeaders 0-2 */

static const struct kbr_field elect_leaders_request[] = {
	FIELD_SINCE("election_type", S8, 1),
	NULLABLE_ARRAY("topics", 0, MOST(NAMES), AS(named_partitions)),
	FIELD("timeout_ms", S32),
	END
};

static const struct kbr_field partition_results[] = {
	FIELD("name", STRING),
	ARRAY("partitions",
	      OF(FIELD("partition", S32),
		 FIELD("error", S16),
		 NULLABLE("error_message", STRING))),
	END
};

static const struct kbr_field elect_leaders_response[] = {
	FIELD("throttle_time_ms", S32),
	FIELD_SINCE("error", S16, 1),
	ARRAY("topics", AS(partition_results)),
	END
};

/* AlterPartitionReassignments 0-1 */

static const struct kbr_field alter_reassignments_request[] = {
	FIELD("timeout_ms", S32),
	FIELD_SINCE("allow_replication_factor_change", BOOL, 1),
	ARRAY("topics", MOST(NAMES),
	      OF(FIELD("name", STRING),
		 ARRAY("partitions", MOST(PARTS),
		       OF(FIELD("partition", S32),
			  NULLABLE_LIST("replicas", S32, MOST(PARTS)))))),
	END
};

static const struct kbr_field alter_reassignments_response[] = {
	FIELD("throttle_time_ms", S32),
	FIELD_SINCE("allow_replication_factor_change", BOOL, 1),
	FIELD("error", S16),
	NULLABLE("error_message", STRING),
	ARRAY("topics", AS(partition_results)),
	END
};

/* ListPartitionReassignments 0 */

static const struct kbr_field list_reassignments_request[] = {
	FIELD("timeout_ms", S32),
	NULLABLE_ARRAY("topics", 0, MOST(NAMES), AS(named_partitions)),
	END
};

static const struct kbr_field list_reassignments_response[] = {
	FIELD("throttle_time_ms", S32),
	FIELD("error", S16),
	NULLABLE("error_message", STRING),
	ARRAY("topics",
	      OF(FIELD("name", STRING),
		 ARRAY("partitions",
		       OF(FIELD("partition", S32),
			  LIST("replicas", S32),
			  LIST("adding", S32),
			  LIST("removing", S32))))),
	END
};

/* DescribeQuorum 0-2 */

static const struct kbr_field describe_quorum_request[] = {
	ARRAY("topics", MOST(FEW),
	      OF(FIELD("name", STRING),
		 ARRAY("partitions", MOST(FEW),
		       OF(FIELD("index", S32))))),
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

static const struct kbr_field describe_quorum_response[] = {
	FIELD("error", S16),
	NULLABLE_SINCE("error_message", STRING, 2),
	ARRAY("topics",
	      OF(FIELD("name", STRING),
		 ARRAY("partitions",
		       OF(FIELD("index", S32),
			  FIELD("error", S16),
			  NULLABLE_SINCE("error_message", STRING, 2),
			  FIELD("leader_id", S32),
			  FIELD("leader_epoch", S32),
			  FIELD("high_watermark", S64),
			  ARRAY("voters", AS(describe_quorum_response_replica)),
			  ARRAY("observers", AS(describe_quorum_response_replica)))))),
	ARRAY_SINCE("nodes", 2,
		    OF(FIELD("node_id", S32),
		       ARRAY("listeners",
			     OF(FIELD("name", STRING),
				FIELD("host", STRING),
				FIELD("port", S16))))),
	END
};

/* UpdateFeatures 0-2 */

static const struct kbr_field update_features_request[] = {
	FIELD("timeout_ms", S32),
	ARRAY("updates", MOST(FEW),
	      OF(FIELD("feature", STRING),
		 FIELD("max_version_level", S16),
		 FIELD_IN("allow_downgrade", BOOL, 0, 0),
		 FIELD_SINCE("upgrade_type", S8, 1))),
	FIELD_SINCE("validate_only", BOOL, 1),
	END
};

static const struct kbr_field update_features_response[] = {
	FIELD("throttle_time_ms", S32),
	FIELD("error", S16),
	NULLABLE("error_message", STRING),
	ARRAY_IN("results", 0, 1,
		 OF(FIELD("feature", STRING),
		    FIELD("error", S16),
		    NULLABLE("error_message", STRING))),
	END
};

/* DescribeUserScramCredentials 0 and AlterUserScramCredentials 0 */

static const struct kbr_field describe_quotas_request[] = {
	ARRAY("components", MOST(FEW),
	      OF(FIELD("entity_type", STRING),
		 FIELD("match_type", S8),
		 NULLABLE("match", STRING))),
	FIELD("strict", BOOL),
	END
};

static const struct kbr_field quota_entity[] = {
	FIELD("entity_type", STRING),
	NULLABLE("entity_name", STRING),
	END
};

static const struct kbr_field describe_quotas_response[] = {
	FIELD("throttle_time_ms", S32),
	FIELD("error", S16),
	NULLABLE("error_message", STRING),
	NULLABLE_ARRAY("entries", 0,
		       OF(ARRAY("entity", AS(quota_entity)),
			  ARRAY("values",
				OF(FIELD("key", STRING),
				   FIELD("value", F64))))),
	END
};

static const struct kbr_field alter_quotas_request[] = {
	ARRAY("entries", MOST(NAMES),
	      OF(ARRAY("entity", MOST(PARTS), AS(quota_entity)),
		 ARRAY("ops", MOST(PARTS),
		       OF(FIELD("key", STRING),
			  FIELD("value", F64),
			  FIELD("remove", BOOL))))),
	FIELD("validate_only", BOOL),
	END
};

static const struct kbr_field alter_quotas_response[] = {
	FIELD("throttle_time_ms", S32),
	ARRAY("entries",
	      OF(FIELD("error", S16),
		 NULLABLE("error_message", STRING),
		 ARRAY("entity", AS(quota_entity)))),
	END
};

static const struct kbr_field describe_users_request[] = {
	NULLABLE_ARRAY("users", 0, MOST(NAMES),
		       OF(FIELD("name", STRING))),
	END
};

static const struct kbr_field describe_users_response[] = {
	FIELD("throttle_time_ms", S32),
	FIELD("error", S16),
	NULLABLE("error_message", STRING),
	ARRAY("results",
	      OF(FIELD("user", STRING),
		 FIELD("error", S16),
		 NULLABLE("error_message", STRING),
		 ARRAY("credential_infos",
		       OF(FIELD("mechanism", S8),
			  FIELD("iterations", S32))))),
	END
};

static const struct kbr_field alter_users_request[] = {
	ARRAY("deletions", MOST(NAMES),
	      OF(FIELD("name", STRING),
		 FIELD("mechanism", S8))),
	ARRAY("upsertions", MOST(NAMES),
	      OF(FIELD("name", STRING),
		 FIELD("mechanism", S8),
		 FIELD("iterations", S32),
		 FIELD("salt", BYTES),
		 FIELD("salted_password", BYTES))),
	END
};

static const struct kbr_field alter_users_response[] = {
	FIELD("throttle_time_ms", S32),
	ARRAY("results",
	      OF(FIELD("user", STRING),
		 FIELD("error", S16),
		 NULLABLE("error_message", STRING))),
	END
};

/* DescribeCluster 0-2 */

static const struct kbr_field describe_cluster_request[] = {
	FIELD("include_cluster_authorized_operations", BOOL),
	FIELD_SINCE("endpoint_type", S8, 1),
	FIELD_SINCE("include_fenced_brokers", BOOL, 2),
	END
};

static const struct kbr_field describe_cluster_response[] = {
	FIELD("throttle_time_ms", S32),
	FIELD("error", S16),
	NULLABLE("error_message", STRING),
	FIELD_SINCE("endpoint_type", S8, 1),
	FIELD("cluster_id", STRING),
	FIELD("controller_id", S32),
	ARRAY("brokers",
	      OF(FIELD("node_id", S32),
		 FIELD("host", STRING),
		 FIELD("port", S32),
		 NULLABLE("rack", STRING),
		 FIELD_SINCE("is_fenced", BOOL, 2))),
	FIELD("cluster_authorized_operations", S32),
	END
};

/* DescribeProducers 0 */

static const struct kbr_field describe_producers_request[] = {
	ARRAY("topics", MOST(NAMES), AS(named_partitions)),
	END
};

static const struct kbr_field describe_producers_response[] = {
	FIELD("throttle_time_ms", S32),
	ARRAY("topics",
	      OF(FIELD("name", STRING),
		 ARRAY("partitions",
		       OF(FIELD("partition", S32),
			  FIELD("error", S16),
			  NULLABLE("error_message", STRING),
			  ARRAY("producers",
				OF(FIELD("producer_id", S64),
				   FIELD("producer_epoch", S32),
				   FIELD("last_sequence", S32),
				   FIELD("last_timestamp", S64),
				   FIELD("coordinator_epoch", S32),
				   FIELD("current_txn_start_offset", S64))))))),
	END
};

/* ListConfigResources 0-1 */

static const struct kbr_field list_resources_request[] = {
	LIST_SINCE("resource_types", S8, 1, MOST(NAMES)),
	END
};

static const struct kbr_field list_resources_response[] = {
	FIELD("throttle_ms", S32),
	FIELD("error", S16),
	ARRAY("config_resources",
	      OF(FIELD("resource_name", STRING),
		 FIELD_SINCE("resource_type", S8, 1))),
	END
};

/* DescribeTopicPartitions 0 */

static const struct kbr_field describe_topics_cursor[] = {
	FIELD("name", STRING),
	FIELD("partition", S32),
	END
};

static const struct kbr_field describe_topics_request[] = {
	ARRAY("topics", MOST(NAMES),
	      OF(FIELD("name", STRING))),
	FIELD("partition_limit", S32),
	STRUCT("cursor", AS(describe_topics_cursor)),
	END
};

static const struct kbr_field describe_topics_response[] = {
	FIELD("throttle_time_ms", S32),
	ARRAY("topics",
	      OF(FIELD("error", S16),
		 NULLABLE("name", STRING),
		 FIELD("topic_id", UUID),
		 FIELD("is_internal", BOOL),
		 ARRAY("partitions",
		       OF(FIELD("error", S16),
			  FIELD("partition", S32),
			  FIELD("leader", S32),
			  FIELD("leader_epoch", S32),
			  LIST("replicas", S32),
			  LIST("isr", S32),
			  NULLABLE_LIST("eligible_leader_replicas", S32),
			  NULLABLE_LIST("last_known_elr", S32),
			  LIST("offline_replicas", S32))),
		 FIELD("authorized_operations", S32))),
	STRUCT("next_cursor", AS(describe_topics_cursor)),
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
	NULLABLE_ARRAY("topic_partitions", 0, MOST(NAMES), AS(consumer_topic_partitions)),
	END
};

static const struct kbr_field consumer_heartbeat_response[] = {
	FIELD("throttle_time_ms", S32),
	FIELD("error", S16),
	NULLABLE("error_message", STRING),
	NULLABLE("member_id", STRING),
	FIELD("member_epoch", S32),
	FIELD("heartbeat_interval_ms", S32),
	STRUCT("assignment",
	       OF(ARRAY("topic_partitions", AS(consumer_topic_partitions)))),
	END
};

/* ConsumerGroupDescribe 0-1 */

static const struct kbr_field consumer_describe_request[] = {
	LIST("groups", STRING, MOST(NAMES)),
	FIELD("include_authorized_operations", BOOL),
	END
};

static const struct kbr_field consumer_describe_assignment[] = {
	ARRAY("topic_partitions",
	      OF(FIELD("topic_id", UUID),
		 FIELD("topic_name", STRING),
		 LIST("partitions", S32))),
	END
};

static const struct kbr_field consumer_describe_response[] = {
	FIELD("throttle_time_ms", S32),
	ARRAY("groups",
	      OF(FIELD("error", S16),
		 NULLABLE("error_message", STRING),
		 FIELD("group", STRING),
		 FIELD("group_state", STRING),
		 FIELD("group_epoch", S32),
		 FIELD("assignment_epoch", S32),
		 FIELD("assignor_name", STRING),
		 ARRAY("members",
		       OF(FIELD("member_id", STRING),
			  NULLABLE("instance_id", STRING),
			  NULLABLE("rack_id", STRING),
			  FIELD("member_epoch", S32),
			  FIELD("client_id", STRING),
			  FIELD("client_host", STRING),
			  LIST("subscribed_topic_names", STRING),
			  NULLABLE("subscribed_topic_regex", STRING),
			  INNER("assignment", AS(consumer_describe_assignment)),
			  INNER("target_assignment", AS(consumer_describe_assignment)),
			  FIELD_SINCE("member_type", S8, 1))),
		 FIELD("authorized_operations", S32))),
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

static const struct kbr_field share_describe_response[] = {
	FIELD("throttle_time_ms", S32),
	ARRAY("groups",
	      OF(FIELD("error", S16),
		 NULLABLE("error_message", STRING),
		 FIELD("group", STRING),
		 FIELD("group_state", STRING),
		 FIELD("group_epoch", S32),
		 FIELD("assignment_epoch", S32),
		 FIELD("assignor_name", STRING),
		 ARRAY("members",
		       OF(FIELD("member_id", STRING),
			  NULLABLE("rack_id", STRING),
			  FIELD("member_epoch", S32),
			  FIELD("client_id", STRING),
			  FIELD("client_host", STRING),
			  LIST("subscribed_topic_names", STRING),
			  INNER("assignment", AS(consumer_describe_assignment)))),
		 FIELD("authorized_operations", S32))),
	END
};

/* DescribeShareGroupOffsets 0-1 */

static const struct kbr_field share_offsets_request[] = {
	ARRAY("groups", MOST(NAMES),
	      OF(FIELD("group", STRING),
		 NULLABLE_ARRAY("topics", 0, MOST(NAMES),
				OF(FIELD("name", STRING),
				   LIST("partitions", S32, MOST(PARTS)))))),
	END
};

static const struct kbr_field share_offsets_response[] = {
	FIELD("throttle_time_ms", S32),
	ARRAY("groups",
	      OF(FIELD("group", STRING),
		 ARRAY("topics",
		       OF(FIELD("name", STRING),
			  FIELD("topic_id", UUID),
			  ARRAY("partitions",
				OF(FIELD("partition", S32),
				   FIELD("offset", S64),
				   FIELD("leader_epoch", S32),
				   FIELD_SINCE("lag", S64, 1),
				   FIELD("error", S16),
				   NULLABLE("error_message", STRING))))),
		 FIELD("error", S16),
		 NULLABLE("error_message", STRING))),
	END
};

/* AlterShareGroupOffsets 0, DeleteShareGroupOffsets 0 */

static const struct kbr_field share_alter_request[] = {
	FIELD("group", STRING),
	ARRAY("topics", MOST(NAMES),
	      OF(FIELD("name", STRING),
		 ARRAY("partitions", MOST(PARTS),
		       OF(FIELD("partition", S32),
			  FIELD("offset", S64))))),
	END
};

static const struct kbr_field share_alter_response[] = {
	FIELD("throttle_time_ms", S32),
	FIELD("error", S16),
	NULLABLE("error_message", STRING),
	ARRAY("topics",
	      OF(FIELD("name", STRING),
		 FIELD("topic_id", UUID),
		 ARRAY("partitions",
		       OF(FIELD("partition", S32),
			  FIELD("error", S16),
			  NULLABLE("error_message", STRING))))),
	END
};

static const struct kbr_field share_delete_request[] = {
	FIELD("group", STRING),
	ARRAY("topics", MOST(NAMES),
	      OF(FIELD("name", STRING))),
	END
};

static const struct kbr_field share_delete_response[] = {
	FIELD("throttle_time_ms", S32),
	FIELD("error", S16),
	NULLABLE("error_message", STRING),
	ARRAY("topics",
	      OF(FIELD("name", STRING),
		 FIELD("topic_id", UUID),
		 FIELD("error", S16),
		 NULLABLE("error_message", STRING))),
	END
};

/* DeviceGroup 0: a private request about the device members of a group (devgroup_wire.h) */

static const struct kbr_field devgroup_request[] = {
	FIELD("kind", S8),
	FIELD("group", STRING),
	FIELD("topic", STRING),
	FIELD("topic_id", UUID),
	FIELD("epoch", S32),
	FIELD("sequence", S64),
	FIELD("synced", S64),
	FIELD("members", S32),
	ARRAY("readers", MOST(NAMES),
	      OF(FIELD("pid", S32),
		 FIELD("comm", STRING))),
	ARRAY("partitions", MOST(PARTS),
	      OF(FIELD("partition", S32),
		 FIELD("grant", S64),
		 FIELD("flags", S8),
		 FIELD("offset", S64),
		 FIELD("reader", S32))),
	END
};

static const struct kbr_field devgroup_response[] = {
	FIELD("error", S16),
	END
};

/* GroupView 0: a private request that lists a broker's groups (group_wire.h) */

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

/* ShareCalls 0: a private request with calls about share groups (share/call.h) */

static const struct kbr_field share_calls_request[] = {
	ARRAY("calls", MOST(FEW),
	      OF(FIELD("call", BYTES))),
	END
};

static const struct kbr_field share_calls_response[] = {
	ARRAY("answers",
	      OF(FIELD("result", S8),
		 FIELD("answer", BYTES))),
	END
};

#define API(_key, _name, _min, _serve_min, _max, _flexible, _request, _response) \
	{ .key = KBR_API_##_key, .name = _name, .min = _min, .serve_min = _serve_min, \
	  .max = _max, .flexible = _flexible, .request = _request, .response = _response }
#define NEVER	(KBR_NEWEST + 1)

/*
 * Produce advertises old versions that are not served, because librdkafka before 2.11 does not compress unless
 * Produce 0 is advertised. It depends on FindCoordinator 0 and InitProducerId 0 in the same way.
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

const unsigned int kbr_apis_count = ARRAY_SIZE(kbr_apis);
