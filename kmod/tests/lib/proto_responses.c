// SPDX-License-Identifier: GPL-2.0-only
/*
 * The schemas of the responses that only clients receive. The module writes these without a
 * schema, and tests check what it has written. See codec/proto/proto_schema.c for the others.
 */
#include "codec/proto/proto_schema.h"
#include "tests/lib/proto_responses.h"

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

static const struct kbr_field heartbeat_response[] = {
	FIELD_SINCE("throttle_time_ms", S32, 1),
	FIELD("error", S16),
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

static const struct kbr_field sync_group_response[] = {
	FIELD_SINCE("throttle_time_ms", S32, 1),
	FIELD("error", S16),
	NULLABLE_SINCE("protocol_type", STRING, 5),
	NULLABLE_SINCE("protocol_name", STRING, 5),
	FIELD("assignment", BYTES),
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

static const struct kbr_field delete_topics_response[] = {
	FIELD("throttle_time_ms", S32),
	ARRAY("topics",
	      OF(NULL_SINCE("name", STRING, 6),
		 FIELD_SINCE("topic_id", UUID, 6),
		 FIELD("error", S16),
		 NULLABLE_SINCE("error_message", STRING, 5))),
	END
};

static const struct kbr_field init_producer_id_response[] = {
	FIELD("throttle_time_ms", S32),
	FIELD("error", S16),
	FIELD("producer_id", S64),
	FIELD("producer_epoch", S16),
	END
};

static const struct kbr_field add_partitions_to_txn_request_topic[] = {
	FIELD("name", STRING),
	LIST("partitions", S32),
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

static const struct kbr_field txn_offset_commit_response[] = {
	FIELD("throttle_time_ms", S32),
	ARRAY("topics",
	      OF(TOPIC_NAME_BEFORE(6),
		 TOPIC_ID_SINCE(6),
		 ARRAY("partitions",
		       OF(FIELD("partition", S32),
			  FIELD("error", S16))))),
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

static const struct kbr_field alter_configs_response[] = {
	FIELD("throttle_time_ms", S32),
	ARRAY("results",
	      OF(FIELD("error", S16),
		 NULLABLE("error_message", STRING),
		 FIELD("type", S8),
		 FIELD("name", STRING))),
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

static const struct kbr_field create_acls_response[] = {
	FIELD("throttle_time_ms", S32),
	ARRAY("results",
	      OF(FIELD("error", S16),
		 NULLABLE("error_message", STRING))),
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

static const struct kbr_field alter_log_dirs_response[] = {
	FIELD("throttle_time_ms", S32),
	ARRAY("results",
	      OF(FIELD("name", STRING),
		 ARRAY("partitions",
		       OF(FIELD("partition", S32),
			  FIELD("error", S16))))),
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
		 FIELD_SINCE("usable_bytes", S64, 4),
		 FIELD_SINCE("is_cordoned", BOOL, 5))),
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

static const struct kbr_field alter_reassignments_response[] = {
	FIELD("throttle_time_ms", S32),
	FIELD_SINCE("allow_replication_factor_change", BOOL, 1),
	FIELD("error", S16),
	NULLABLE("error_message", STRING),
	ARRAY("topics", AS(partition_results)),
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

static const struct kbr_field alter_quotas_response[] = {
	FIELD("throttle_time_ms", S32),
	ARRAY("entries",
	      OF(FIELD("error", S16),
		 NULLABLE("error_message", STRING),
		 ARRAY("entity", AS(quota_entity)))),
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

static const struct kbr_field alter_users_response[] = {
	FIELD("throttle_time_ms", S32),
	ARRAY("results",
	      OF(FIELD("user", STRING),
		 FIELD("error", S16),
		 NULLABLE("error_message", STRING))),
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

static const struct kbr_field list_resources_response[] = {
	FIELD("throttle_ms", S32),
	FIELD("error", S16),
	ARRAY("config_resources",
	      OF(FIELD("resource_name", STRING),
		 FIELD_SINCE("resource_type", S8, 1))),
	END
};

static const struct kbr_field describe_topics_cursor[] = {
	FIELD("name", STRING),
	FIELD("partition", S32),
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

static const struct kbr_field consumer_topic_partitions[] = {
	FIELD("topic_id", UUID),
	LIST("partitions", S32),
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

static const struct kbr_field *const kbr_client_responses[KBR_API_KEYS] = {
	[KBR_API_METADATA] = metadata_response,
	[KBR_API_OFFSET_FETCH] = offset_fetch_response,
	[KBR_API_FIND_COORDINATOR] = find_coordinator_response,
	[KBR_API_JOIN_GROUP] = join_group_response,
	[KBR_API_HEARTBEAT] = heartbeat_response,
	[KBR_API_LEAVE_GROUP] = leave_group_response,
	[KBR_API_SYNC_GROUP] = sync_group_response,
	[KBR_API_DESCRIBE_GROUPS] = describe_groups_response,
	[KBR_API_LIST_GROUPS] = list_groups_response,
	[KBR_API_CREATE_TOPICS] = create_topics_response,
	[KBR_API_DELETE_TOPICS] = delete_topics_response,
	[KBR_API_INIT_PRODUCER_ID] = init_producer_id_response,
	[KBR_API_OFFSET_FOR_LEADER_EPOCH] = offset_for_leader_epoch_response,
	[KBR_API_ADD_OFFSETS_TO_TXN] = txn_response,
	[KBR_API_END_TXN] = end_txn_response,
	[KBR_API_TXN_OFFSET_COMMIT] = txn_offset_commit_response,
	[KBR_API_DESCRIBE_ACLS] = describe_acls_response,
	[KBR_API_CREATE_ACLS] = create_acls_response,
	[KBR_API_DELETE_ACLS] = delete_acls_response,
	[KBR_API_DESCRIBE_CONFIGS] = describe_configs_response,
	[KBR_API_ALTER_CONFIGS] = alter_configs_response,
	[KBR_API_ALTER_REPLICA_LOG_DIRS] = alter_log_dirs_response,
	[KBR_API_DESCRIBE_LOG_DIRS] = describe_log_dirs_response,
	[KBR_API_CREATE_PARTITIONS] = create_partitions_response,
	[KBR_API_ELECT_LEADERS] = elect_leaders_response,
	[KBR_API_INCREMENTAL_ALTER_CONFIGS] = alter_configs_response,
	[KBR_API_ALTER_REASSIGNMENTS] = alter_reassignments_response,
	[KBR_API_LIST_REASSIGNMENTS] = list_reassignments_response,
	[KBR_API_DESCRIBE_QUOTAS] = describe_quotas_response,
	[KBR_API_ALTER_QUOTAS] = alter_quotas_response,
	[KBR_API_DESCRIBE_USERS] = describe_users_response,
	[KBR_API_ALTER_USERS] = alter_users_response,
	[KBR_API_DESCRIBE_QUORUM] = describe_quorum_response,
	[KBR_API_UPDATE_FEATURES] = update_features_response,
	[KBR_API_DESCRIBE_CLUSTER] = describe_cluster_response,
	[KBR_API_DESCRIBE_PRODUCERS] = describe_producers_response,
	[KBR_API_DESCRIBE_TRANSACTIONS] = describe_transactions_response,
	[KBR_API_LIST_TRANSACTIONS] = list_transactions_response,
	[KBR_API_CONSUMER_HEARTBEAT] = consumer_heartbeat_response,
	[KBR_API_CONSUMER_DESCRIBE] = consumer_describe_response,
	[KBR_API_LIST_CONFIG_RESOURCES] = list_resources_response,
	[KBR_API_DESCRIBE_TOPIC_PARTITIONS] = describe_topics_response,
	[KBR_API_SHARE_GROUP_HEARTBEAT] = consumer_heartbeat_response,
	[KBR_API_SHARE_GROUP_DESCRIBE] = share_describe_response,
	[KBR_API_SHARE_FETCH] = share_fetch_response,
	[KBR_API_SHARE_ACKNOWLEDGE] = share_acknowledge_response,
	[KBR_API_DESCRIBE_SHARE_GROUP_OFFSETS] = share_offsets_response,
};

const struct kbr_field *kbr_response_schema(const struct kbr_api *api)
{
	return api->response ?: kbr_client_responses[api->key];
}
