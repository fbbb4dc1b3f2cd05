// SPDX-License-Identifier: GPL-2.0-only OR LGPL-2.1-or-later
/*
 * The schemas of the messages that a broker receives: every request, and the responses of other
 * brokers. The fields are in the order of the wire. Source: Kafka's protocol guide and message
 * definitions. The responses that only clients receive are in kmod/tests/lib/proto_responses.c.
 *
 * Only the supported versions of an API are described. Tagged fields are not described: code that needs one
 * reads it with kbr_get_tag(), and all other tagged fields are skipped.
 */
#include <linux/kernel.h>
#include <linux/types.h>

#include "codec/proto/proto_schema.h"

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

static const struct kbr_field share_acknowledge_request[] = {
	NULLABLE("group", STRING),
	NULLABLE("member_id", STRING),
	FIELD("share_session_epoch", S32),
	FIELD_SINCE("is_renew_ack", BOOL, 2),
	ARRAY("topics", MOST(NAMES), AS(share_acks_topic)),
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

/* FindCoordinator 0-6 */

static const struct kbr_field find_coordinator_request[] = {
	FIELD_IN("key", STRING, 0, 3),
	FIELD_SINCE("key_type", S8, 1),
	LIST_SINCE("keys", STRING, 4, MOST(NAMES)),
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

/* Heartbeat 0-4 */

static const struct kbr_field heartbeat_request[] = {
	FIELD("group", STRING),
	FIELD("generation", S32),
	FIELD("member_id", STRING),
	NULLABLE_SINCE("group_instance_id", STRING, 3),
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

/* DescribeGroups 0-6 */

static const struct kbr_field describe_groups_request[] = {
	LIST("groups", STRING, MOST(NAMES)),
	FIELD_SINCE("include_authorized_operations", BOOL, 3),
	END
};

/* ListGroups 0-5 */

static const struct kbr_field list_groups_request[] = {
	LIST_SINCE("states_filter", STRING, 4, MOST(FEW)),
	LIST_SINCE("types_filter", STRING, 5, MOST(FEW)),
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

/* ApiVersions 0-5 */

static const struct kbr_field api_versions_request[] = {
	FIELD_SINCE("client_software_name", STRING, 3),
	FIELD_SINCE("client_software_version", STRING, 3),
	NULLABLE_SINCE("cluster_id", STRING, 5),
	FIELD_SINCE("node_id", S32, 5),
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

/* DeleteTopics 1-6 */

static const struct kbr_field delete_topics_request[] = {
	ARRAY_SINCE("topics", 6, MOST(NAMES),
		    OF(NULLABLE("name", STRING),
		       FIELD("topic_id", UUID))),
	LIST_IN("names", STRING, 0, 5, MOST(NAMES)),
	FIELD("timeout_ms", S32),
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

/* AddPartitionsToTxn 0-4; version 4 is for brokers */

static const struct kbr_field named_partitions[] = {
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
		       ARRAY("topics", MOST(NAMES), AS(named_partitions)))),
	FIELD_IN("transactional_id", STRING, 0, 3),
	FIELD_IN("producer_id", S64, 0, 3),
	FIELD_IN("producer_epoch", S16, 0, 3),
	ARRAY_IN("topics", 0, 3, MOST(NAMES), AS(named_partitions)),
	END
};

static const struct kbr_field partition_errors[] = {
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
		       ARRAY("topics", AS(partition_errors)))),
	ARRAY_IN("topics", 0, 3, AS(partition_errors)),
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

/* WriteTxnMarkers 1-2 */

static const struct kbr_field write_txn_markers_request[] = {
	ARRAY("markers", MOST(NAMES),
	      OF(FIELD("producer_id", S64),
		 FIELD("producer_epoch", S16),
		 FIELD("transaction_result", BOOL),
		 ARRAY("topics", MOST(NAMES), AS(named_partitions)),
		 FIELD("coordinator_epoch", S32),
		 FIELD_SINCE("transaction_version", S8, 2))),
	END
};

static const struct kbr_field write_txn_markers_response[] = {
	ARRAY("markers",
	      OF(FIELD("producer_id", S64),
		 ARRAY("topics", AS(partition_errors)))),
	END
};

/* TxnOffsetCommit 0-6 */

static const struct kbr_field txn_offset_commit_request[] = {
	FIELD("transactional_id", STRING),
	FIELD("group", STRING),
	FIELD("producer_id", S64),
	FIELD("producer_epoch", S16),
	FIELD_SINCE("generation", S32, 3),
	FIELD_SINCE("member_id", STRING, 3),
	NULLABLE_SINCE("group_instance_id", STRING, 3),
	ARRAY("topics", MOST(NAMES),
	      OF(TOPIC_NAME_BEFORE(6),
		 TOPIC_ID_SINCE(6),
		 ARRAY("partitions", MOST(PARTS),
		       OF(FIELD("partition", S32),
			  FIELD("offset", S64),
			  FIELD_SINCE("leader_epoch", S32, 2),
			  NULLABLE("metadata", STRING))))),
	END
};

/* DescribeTransactions 0 */

static const struct kbr_field describe_transactions_request[] = {
	LIST("transactional_ids", STRING, MOST(NAMES)),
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

/* DeleteGroups 0-3 */

static const struct kbr_field delete_groups_request[] = {
	LIST("groups", STRING, MOST(NAMES)),
	END
};

static const struct kbr_field delete_groups_response[] = {
	FIELD("throttle_time_ms", S32),
	ARRAY("results",
	      OF(FIELD("group", STRING),
		 FIELD("error", S16),
		 NULLABLE_SINCE("message", STRING, 3))),
	END
};

/* IncrementalAlterConfigs 0-1 */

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
	ARRAY("topics", AS(partition_errors)),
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

static const struct kbr_field delete_acls_request[] = {
	ARRAY("filters", MOST(NAMES), AS(acl_filter)),
	END
};

/* AlterReplicaLogDirs 1-2 */

static const struct kbr_field alter_log_dirs_request[] = {
	ARRAY("dirs", MOST(FEW),
	      OF(FIELD("path", STRING),
		 ARRAY("topics", MOST(NAMES), AS(named_partitions)))),
	END
};

/* DescribeLogDirs 1-5 */

static const struct kbr_field describe_log_dirs_request[] = {
	NULLABLE_ARRAY("topics", 0, MOST(NAMES), AS(named_partitions)),
	END
};

/* ElectLeaders 0-2 */

static const struct kbr_field elect_leaders_request[] = {
	FIELD_SINCE("election_type", S8, 1),
	NULLABLE_ARRAY("topics", 0, MOST(NAMES), AS(named_partitions)),
	FIELD("timeout_ms", S32),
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

/* ListPartitionReassignments 0 */

static const struct kbr_field list_reassignments_request[] = {
	FIELD("timeout_ms", S32),
	NULLABLE_ARRAY("topics", 0, MOST(NAMES), AS(named_partitions)),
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

/* DescribeClientQuotas and AlterClientQuotas 0-1 */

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

/* DescribeUserScramCredentials 0 and AlterUserScramCredentials 0 */

static const struct kbr_field describe_users_request[] = {
	NULLABLE_ARRAY("users", 0, MOST(NAMES),
		       OF(FIELD("name", STRING))),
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

/* DescribeCluster 0-2 */

static const struct kbr_field describe_cluster_request[] = {
	FIELD("include_cluster_authorized_operations", BOOL),
	FIELD_SINCE("endpoint_type", S8, 1),
	FIELD_SINCE("include_fenced_brokers", BOOL, 2),
	END
};

/* DescribeProducers 0 */

static const struct kbr_field describe_producers_request[] = {
	ARRAY("topics", MOST(NAMES), AS(named_partitions)),
	END
};

/* ListConfigResources 0-1 */

static const struct kbr_field list_resources_request[] = {
	LIST_SINCE("resource_types", S8, 1, MOST(NAMES)),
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

/* ConsumerGroupDescribe 0-1 */

static const struct kbr_field consumer_describe_request[] = {
	LIST("groups", STRING, MOST(NAMES)),
	FIELD("include_authorized_operations", BOOL),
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

/* DescribeShareGroupOffsets 0-1 */

static const struct kbr_field share_offsets_request[] = {
	ARRAY("groups", MOST(NAMES),
	      OF(FIELD("group", STRING),
		 NULLABLE_ARRAY("topics", 0, MOST(NAMES), AS(named_partitions)))),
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

/* DeviceOffsets 0: a private request that stores positions in a transaction (devgroup_pending.h) */

static const struct kbr_field device_offsets_request[] = {
	FIELD("group", STRING),
	FIELD("topic_id", UUID),
	FIELD("epoch", S32),
	FIELD("producer_id", S64),
	FIELD("producer_epoch", S16),
	FIELD("guard", S64),
	ARRAY("partitions", MOST(PARTS),
	      OF(FIELD("partition", S32),
		 FIELD("grant", S64),
		 FIELD("from", S64),
		 FIELD("to", S64))),
	END
};

static const struct kbr_field device_offsets_response[] = {
	FIELD("error", S16),
	FIELD("guard", S64),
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

#define API(_key, _name, _min, _serve_min, _max, _flexible, _throttle, _request, _response) \
	{ .key = KBR_API_##_key, .name = _name, .min = _min, .serve_min = _serve_min, \
	  .max = _max, .flexible = _flexible, .throttle = _throttle, \
	  .request = _request, .response = _response }
#define NEVER	(KBR_NEWEST + 1)

/*
 * Produce advertises old versions that are not served, because librdkafka before 2.11 does not compress unless
 * Produce 0 is advertised. It depends on FindCoordinator 0 and InitProducerId 0 in the same way.
 */
const struct kbr_api kbr_apis[] = {
	API(PRODUCE, "Produce", 0, 3, 13, 9, 0, produce_request, produce_response),
	API(FETCH, "Fetch", 4, 4, 18, 12, 0, fetch_request, fetch_response),
	API(LIST_OFFSETS, "ListOffsets", 1, 1, 11, 6, 2,
	    list_offsets_request, list_offsets_response),
	API(METADATA, "Metadata", 0, 0, 13, 9, 3, metadata_request, NULL),
	API(OFFSET_COMMIT, "OffsetCommit", 2, 2, 10, 8, 3,
	    offset_commit_request, offset_commit_response),
	API(OFFSET_FETCH, "OffsetFetch", 1, 1, 10, 6, 3, offset_fetch_request, NULL),
	API(FIND_COORDINATOR, "FindCoordinator", 0, 0, 6, 3, 1, find_coordinator_request, NULL),
	API(JOIN_GROUP, "JoinGroup", 0, 0, 9, 6, 2, join_group_request, NULL),
	API(HEARTBEAT, "Heartbeat", 0, 0, 4, 4, 1, heartbeat_request, NULL),
	API(LEAVE_GROUP, "LeaveGroup", 0, 0, 5, 4, 1, leave_group_request, NULL),
	API(SYNC_GROUP, "SyncGroup", 0, 0, 5, 4, 1, sync_group_request, NULL),
	API(DESCRIBE_GROUPS, "DescribeGroups", 0, 0, 6, 5, 1, describe_groups_request, NULL),
	API(LIST_GROUPS, "ListGroups", 0, 0, 5, 3, 1, list_groups_request, NULL),
	API(SASL_HANDSHAKE, "SaslHandshake", 0, 0, 1, NEVER, NEVER,
	    sasl_handshake_request, sasl_handshake_response),
	API(API_VERSIONS, "ApiVersions", 0, 0, 5, 3, NEVER,
	    api_versions_request, api_versions_response),
	API(CREATE_TOPICS, "CreateTopics", 2, 2, 7, 5, 0, create_topics_request, NULL),
	API(DELETE_TOPICS, "DeleteTopics", 1, 1, 6, 4, 0, delete_topics_request, NULL),
	API(DELETE_RECORDS, "DeleteRecords", 0, 0, 2, 2, 0,
	    delete_records_request, delete_records_response),
	API(INIT_PRODUCER_ID, "InitProducerId", 0, 0, 5, 2, 0, init_producer_id_request, NULL),
	API(OFFSET_FOR_LEADER_EPOCH, "OffsetForLeaderEpoch", 2, 2, 4, 4, 0,
	    offset_for_leader_epoch_request, NULL),
	API(ADD_PARTITIONS_TO_TXN, "AddPartitionsToTxn", 0, 0, 4, 3, 0,
	    add_partitions_to_txn_request, add_partitions_to_txn_response),
	API(ADD_OFFSETS_TO_TXN, "AddOffsetsToTxn", 0, 0, 4, 3, 0, add_offsets_to_txn_request, NULL),
	API(END_TXN, "EndTxn", 0, 0, 5, 3, 0, end_txn_request, NULL),
	API(WRITE_TXN_MARKERS, "WriteTxnMarkers", 1, 1, 2, 1, NEVER,
	    write_txn_markers_request, write_txn_markers_response),
	API(TXN_OFFSET_COMMIT, "TxnOffsetCommit", 0, 0, 6, 3, 0, txn_offset_commit_request, NULL),
	API(DESCRIBE_ACLS, "DescribeAcls", 1, 1, 3, 2, 0, acl_filter, NULL),
	API(CREATE_ACLS, "CreateAcls", 1, 1, 3, 2, 0, create_acls_request, NULL),
	API(DELETE_ACLS, "DeleteAcls", 1, 1, 3, 2, 0, delete_acls_request, NULL),
	API(DESCRIBE_CONFIGS, "DescribeConfigs", 1, 1, 4, 4, 0, describe_configs_request, NULL),
	API(ALTER_CONFIGS, "AlterConfigs", 0, 0, 2, 2, 0, alter_configs_request, NULL),
	API(ALTER_REPLICA_LOG_DIRS, "AlterReplicaLogDirs", 1, 1, 2, 2, 0,
	    alter_log_dirs_request, NULL),
	API(DESCRIBE_LOG_DIRS, "DescribeLogDirs", 1, 1, 5, 2, 0, describe_log_dirs_request, NULL),
	API(SASL_AUTHENTICATE, "SaslAuthenticate", 0, 0, 2, 2, NEVER,
	    sasl_authenticate_request, sasl_authenticate_response),
	API(CREATE_PARTITIONS, "CreatePartitions", 0, 0, 3, 2, 0, create_partitions_request, NULL),
	API(DELETE_GROUPS, "DeleteGroups", 0, 0, 3, 2, 0,
	    delete_groups_request, delete_groups_response),
	API(ELECT_LEADERS, "ElectLeaders", 0, 0, 2, 2, 0, elect_leaders_request, NULL),
	API(INCREMENTAL_ALTER_CONFIGS, "IncrementalAlterConfigs", 0, 0, 1, 1, 0,
	    incremental_alter_configs_request, NULL),
	API(ALTER_REASSIGNMENTS, "AlterPartitionReassignments", 0, 0, 1, 0, 0,
	    alter_reassignments_request, NULL),
	API(LIST_REASSIGNMENTS, "ListPartitionReassignments", 0, 0, 0, 0, 0,
	    list_reassignments_request, NULL),
	API(OFFSET_DELETE, "OffsetDelete", 0, 0, 0, NEVER, 0,
	    offset_delete_request, offset_delete_response),
	API(DESCRIBE_QUOTAS, "DescribeClientQuotas", 0, 0, 1, 1, 0, describe_quotas_request, NULL),
	API(ALTER_QUOTAS, "AlterClientQuotas", 0, 0, 1, 1, 0, alter_quotas_request, NULL),
	API(DESCRIBE_USERS, "DescribeUserScramCredentials", 0, 0, 0, 0, 0,
	    describe_users_request, NULL),
	API(ALTER_USERS, "AlterUserScramCredentials", 0, 0, 0, 0, 0, alter_users_request, NULL),
	API(DESCRIBE_QUORUM, "DescribeQuorum", 0, 0, 2, 0, NEVER, describe_quorum_request, NULL),
	API(UPDATE_FEATURES, "UpdateFeatures", 0, 0, 2, 0, 0, update_features_request, NULL),
	API(DESCRIBE_CLUSTER, "DescribeCluster", 0, 0, 2, 0, 0, describe_cluster_request, NULL),
	API(DESCRIBE_PRODUCERS, "DescribeProducers", 0, 0, 0, 0, 0,
	    describe_producers_request, NULL),
	API(DESCRIBE_TRANSACTIONS, "DescribeTransactions", 0, 0, 0, 0, 0,
	    describe_transactions_request, NULL),
	API(LIST_TRANSACTIONS, "ListTransactions", 0, 0, 2, 0, 0, list_transactions_request, NULL),
	API(CONSUMER_HEARTBEAT, "ConsumerGroupHeartbeat", 0, 0, 1, 0, 0,
	    consumer_heartbeat_request, NULL),
	API(CONSUMER_DESCRIBE, "ConsumerGroupDescribe", 0, 0, 1, 0, 0,
	    consumer_describe_request, NULL),
	API(LIST_CONFIG_RESOURCES, "ListConfigResources", 0, 0, 1, 0, NEVER,
	    list_resources_request, NULL),
	API(DESCRIBE_TOPIC_PARTITIONS, "DescribeTopicPartitions", 0, 0, 0, 0, 0,
	    describe_topics_request, NULL),
	API(SHARE_GROUP_HEARTBEAT, "ShareGroupHeartbeat", 1, 1, 1, 0, 0,
	    share_heartbeat_request, NULL),
	API(SHARE_GROUP_DESCRIBE, "ShareGroupDescribe", 1, 1, 1, 0, 0,
	    consumer_describe_request, NULL),
	API(SHARE_FETCH, "ShareFetch", 1, 1, 2, 0, 0, share_fetch_request, NULL),
	API(SHARE_ACKNOWLEDGE, "ShareAcknowledge", 1, 1, 2, 0, 0, share_acknowledge_request, NULL),
	API(DESCRIBE_SHARE_GROUP_OFFSETS, "DescribeShareGroupOffsets", 0, 0, 1, 0, 0,
	    share_offsets_request, NULL),
	API(ALTER_SHARE_GROUP_OFFSETS, "AlterShareGroupOffsets", 0, 0, 0, 0, 0,
	    share_alter_request, share_alter_response),
	API(DELETE_SHARE_GROUP_OFFSETS, "DeleteShareGroupOffsets", 0, 0, 0, 0, 0,
	    share_delete_request, share_delete_response),
	API(DEVGROUP, "DeviceGroup", 0, 0, 0, NEVER, NEVER, devgroup_request, devgroup_response),
	API(GROUP_VIEW, "GroupView", 0, 0, 0, NEVER, NEVER,
	    group_view_request, group_view_response),
	API(SHARE_CALLS, "ShareCalls", 0, 0, 0, NEVER, NEVER,
	    share_calls_request, share_calls_response),
	API(DEVICE_OFFSETS, "DeviceOffsets", 0, 0, 0, NEVER, NEVER,
	    device_offsets_request, device_offsets_response),
};

const unsigned int kbr_apis_count = ARRAY_SIZE(kbr_apis);
