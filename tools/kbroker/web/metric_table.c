// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The name, type, labels and help text of each metric. tools/metrics/generate makes the manual's
 * tables of these rows and headings, so run it after a change.
 */
#include <stdlib.h>
#include <string.h>

#include "kbroker.h"
#include "web/metric_table.h"

static const struct kb_metric metrics[] = {
	/* The broker */
	{ "kbroker_up", "gauge", "", "1 if the broker is running." },
	{ "kbroker_ready", "gauge", "",
	  "1 if the broker is running, and has been in sync in all its partitions once since startup." },
	{ "kbroker_info", "gauge", "name, id, version",
	  "The broker's name, node id and version. The value is always 1." },
	{ "kbroker_start_time_seconds", "gauge", "", "Start time of the broker, as a Unix time." },
	{ "kbroker_open_devices", "gauge", "", "Number of open topic devices." },
	{ "kbroker_request_duration_seconds", "histogram", "request, topic",
	  "Histogram of request latency, excluding the time that a fetch waits for new records." },

	/* Health */
	{ "kbroker_attention", "gauge", "level",
	  "Number of findings; "
	  "few_replicas, listener_missing, probe_late and the web server's disk_unprobed do not count." },
	{ "kbroker_findings", "gauge", "kind, level, node, config",
	  "Number of health findings of each kind; absent while there are none." },
	{ "kbroker_probe_failing", "gauge", "node, kind, probe, error",
	  "1 for each health check that finds a node unhealthy." },

	/* The disk */
	{ "kbroker_disk_size_bytes", "gauge", "device",
	  "Used plus available space of the log file system." },
	{ "kbroker_disk_free_bytes", "gauge", "device", "Available space of the log file system." },
	{ "kbroker_unsynced_bytes", "gauge", "", "Bytes that may not be on stable storage yet." },
	{ "kbroker_syncs_total", "counter", "", "Number of disk syncs." },
	{ "kbroker_sync_seconds_total", "counter", "", "Time spent in disk syncs." },
	{ "kbroker_sync_writers_total", "counter", "",
	  "Number of writers that waited for a disk sync." },
	{ "kbroker_sync_errors_total", "counter", "", "Number of logs whose sync failed." },

	/* Clients and quotas */
	{ "kbroker_listener_connections", "gauge", "listener",
	  "Number of open Kafka client connections." },
	{ "kbroker_listener_accepted_total", "counter", "listener",
	  "Number of accepted connections." },
	{ "kbroker_listener_refused_total", "counter", "listener",
	  "Number of connections closed because of a limit or an unidentified client." },
	{ "kbroker_listener_malformed_total", "counter", "listener",
	  "Number of connections closed because of a malformed request." },
	{ "kbroker_quota_throttled_total", "counter", "quota",
	  "Number of times that a quota, such as producer_byte_rate, throttled a connection or a device." },
	{ "kbroker_quota_throttle_seconds_total", "counter", "quota",
	  "Total delay that a quota imposed. Each delay counts in full when it begins." },

	/* Certificates and OAuth */
	{ "kbroker_certificate_expiry_time_seconds", "gauge", "holder, name",
	  "Expiry of each certificate and revocation list that this node uses, as a Unix time." },
	{ "kbroker_certificate_finding", "gauge", "node, kind, text",
	  "1 for each finding about a certificate or a revocation list." },
	{ "kbroker_tokens_total", "counter", "verdict",
	  "Number of OAuth tokens that were accepted, refused, or undecided for lack of keys." },
	{ "kbroker_token_keys", "gauge", "",
	  "Number of the identity provider's keys. With 0, no token is accepted." },
	{ "kbroker_token_keys_expiry_time_seconds", "gauge", "",
	  "Expiry of the provider's keys unless they are fetched again, as a Unix time." },
	{ "kbroker_token_trouble", "gauge", "",
	  "1 while old keys are in use, and 2 if clients cannot log in with tokens." },

	/* The cluster */
	{ "kafka_brokers", "gauge", "", "Number of live brokers in the cluster." },
	{ "kafka_broker_info", "gauge", "id, address",
	  "1 for each live broker of the cluster, and 0 for each other one." },
	{ "kafka_controller_kafkacontroller_activecontrollercount", "gauge", "",
	  "1 while the cluster has a controller. All brokers but one report 0." },
	{ "kafka_controller_kafkacontroller_offlinepartitionscount", "gauge", "",
	  "Number of partitions without a leader. All brokers but one report 0." },
	{ "kbroker_controller_known", "gauge", "",
	  "1 if this broker has a session with a controller, or is standalone." },
	{ "kbroker_leaderless_partitions", "gauge", "",
	  "Number of partitions without a leader in this broker's metadata. Use the maximum over all brokers." },
	{ "kbroker_cluster_problems", "gauge", "",
	  "Number of problems that the controller reports." },
	{ "kbroker_cluster_voters", "gauge", "", "Number of voters." },
	{ "kbroker_cluster_voters_up", "gauge", "",
	  "Number of voters that respond to the controller and keep up with its log." },
	{ "kbroker_cluster_voters_may_fail", "gauge", "",
	  "Number of further voters that can fail without the loss of the controller." },
	{ "kbroker_cluster_brokers_may_fail", "gauge", "",
	  "Number of further brokers that can fail without a partition rejecting writes." },
	{ "kbroker_cluster_partitions_few_replicas", "gauge", "",
	  "Number of partitions with fewer than three replicas, although there are more brokers." },
	{ "kbroker_cluster_partitions_few_racks", "gauge", "",
	  "Number of partitions that could be spread over more racks." },
	{ "kafka_server_replicamanager_partitioncount", "gauge", "",
	  "Number of replicas on this broker." },
	{ "kafka_server_replicamanager_leadercount", "gauge", "",
	  "Number of partitions that this broker leads." },
	{ "kafka_server_replicamanager_underreplicatedpartitions", "gauge", "",
	  "Number of partitions led by this broker with out-of-sync replicas, except those being added." },
	{ "kafka_server_replicamanager_underminisrpartitioncount", "gauge", "",
	  "Number of partitions led by this broker that reject writes with acks=all, because their ISR is too small." },
	{ "kafka_server_replicamanager_offlinereplicacount", "gauge", "",
	  "Number of replicas on this broker that are offline, corrupt or being repaired." },

	/* Topics */
	{ "kafka_topic_partitions", "gauge", "topic", "Number of partitions." },
	{ "kafka_topic_partition_current_offset", "gauge", "topic, partition",
	  "Offset after the last record that consumers can read. Its rate is the throughput in records per second." },
	{ "kafka_topic_partition_oldest_offset", "gauge", "topic, partition", "Log start offset." },
	{ "kafka_topic_partition_leader", "gauge", "topic, partition",
	  "Node id of the leader, or -1 if there is none." },
	{ "kafka_topic_partition_leader_is_preferred", "gauge", "topic, partition",
	  "1 if the preferred replica is the leader." },
	{ "kafka_topic_partition_replicas", "gauge", "topic, partition", "Number of replicas." },
	{ "kafka_topic_partition_in_sync_replica", "gauge", "topic, partition",
	  "Size of the ISR." },
	{ "kafka_topic_partition_under_replicated_partition", "gauge", "topic, partition",
	  "1 if a replica is out of sync, including one that a reassignment is adding." },
	{ "kbroker_partition_adding_replicas", "gauge", "topic, partition",
	  "Number of replicas that a reassignment is adding; absent if there are none." },
	{ "kafka_log_log_size", "gauge", "topic, partition",
	  "Size of this broker's replica on its disk, in bytes." },
	{ "kbroker_open_transaction_seconds", "gauge", "topic, partition",
	  "Age of the oldest open transaction, which blocks read_committed consumers; absent if there is none." },

	/* Tiered storage */
	{ "kbroker_tier_local_start_offset", "gauge", "topic, partition",
	  "First offset on the leader's disk." },
	{ "kbroker_tier_remote_end_offset", "gauge", "topic, partition",
	  "Offset after the last uploaded record." },
	{ "kbroker_tier_remote_bytes", "gauge", "topic, partition",
	  "Size of the partition in the remote storage." },
	{ "kbroker_tier_lag_bytes", "gauge", "topic, partition",
	  "Estimated size of the records that are not uploaded yet." },
	{ "kbroker_tier_lag_seconds", "gauge", "topic, partition",
	  "Age of the next record to upload." },

	/* Consumer groups */
	{ "kafka_consumergroup_members", "gauge", "consumergroup", "Number of members." },
	{ "kafka_consumergroup_current_offset", "gauge", "consumergroup, topic, partition",
	  "Offset of the next record that the group will consume." },
	{ "kafka_consumergroup_lag", "gauge", "consumergroup, topic, partition",
	  "Consumer lag in records." },
	{ "kafka_consumergroup_lag_seconds", "gauge", "consumergroup, topic, partition",
	  "Age of the next record that the group will consume; a lower bound in the store." },
	{ "kbroker_consumergroup_unread_partitions", "gauge", "consumergroup",
	  "Number of partitions with records whose lag is unknown, because the group has no committed offset there." },

	/* Queues */
	{ "kbroker_queue_workers", "gauge", "group", "Number of workers and share consumers." },
	{ "kbroker_queue_waiting_jobs", "gauge", "group, topic, partition",
	  "Number of jobs that wait for a worker." },
	{ "kbroker_queue_working_jobs", "gauge", "group, topic, partition",
	  "Number of jobs that workers hold." },
	{ "kbroker_queue_delayed_jobs", "gauge", "group, topic, partition",
	  "Number of jobs that wait for their delivery time or for a retry." },
	{ "kbroker_queue_blocked_jobs", "gauge", "group, topic, partition",
	  "Number of jobs that wait for an earlier job with the same key, while the queue has workers." },
	{ "kbroker_queue_failed_jobs", "gauge", "group, topic, partition",
	  "Number of failed jobs whose dead letter is not written yet." },
	{ "kbroker_queue_oldest_job_seconds", "gauge", "group, topic, partition",
	  "Age of the oldest unfinished job." },
	{ "kbroker_queue_behind_seconds", "gauge", "group, topic, partition",
	  "Age of the first job, or of the first new one while jobs are delayed." },
	{ "kbroker_queue_paused", "gauge", "group, topic, partition", "1 if the queue is paused." },
	{ "kbroker_queue_stuck", "gauge", "group, topic, partition",
	  "1 if jobs or dead letters are stuck. The finding queue_stuck gives the reason." },
	{ "kbroker_queue_accepted_total", "counter", "group, topic, partition",
	  "Number of jobs that were completed." },
	{ "kbroker_queue_retries_total", "counter", "group, topic, partition",
	  "Number of delivery attempts after a job's first." },
	{ "kbroker_queue_dead_letters_total", "counter", "group, topic, partition",
	  "Number of dead letters that were written." },
	{ "kbroker_queue_dropped_total", "counter", "group, topic, partition",
	  "Number of jobs that were discarded without a dead letter." },
	{ "kbroker_queue_redriven_total", "counter", "group, topic, partition",
	  "Number of finished jobs that were redriven." },
	{ "kbroker_queue_lost_total", "counter", "group, topic, partition",
	  "Number of unfinished jobs that retention deleted." },

	/* Mirrors and backups */
	{ "kbroker_mirror_running", "gauge", "mirror, direction",
	  "1 if the mirror's process is running and reports its state." },
	{ "kbroker_mirror_link_up", "gauge", "mirror, direction",
	  "1 if the mirror is connected to the other cluster." },
	{ "kbroker_mirror_records_total", "counter", "mirror, direction",
	  "Number of records that the mirror's process has copied." },
	{ "kbroker_mirror_bytes_total", "counter", "mirror, direction",
	  "Bytes of keys, values and headers that the mirror's process has copied." },
	{ "kbroker_mirror_lag_records", "gauge", "mirror, direction, topic, partition",
	  "Number of records that a running mirror has not copied yet." },
	{ "kbroker_mirror_lag_seconds", "gauge", "mirror, direction, topic, partition",
	  "Age of the next record that a running mirror will copy." },
	{ "kbroker_mirror_stopped", "gauge", "mirror, direction, topic, partition",
	  "1 if the mirror has stopped copying the partition." },
	{ "kbroker_mirror_at_risk_records", "gauge", "mirror, direction, topic, partition",
	  "Number of uncopied records that retention will soon delete." },
	{ "kbroker_mirror_lost_records", "gauge", "mirror, direction, topic, partition",
	  "Number of records that were deleted before they were copied." },
	{ "kbroker_backup_age_seconds", "gauge", "place",
	  "Age of the last complete backup by this machine's timer, for each destination." },
	{ "kbroker_backup_overdue", "gauge", "place",
	  "1 if the last complete backup to the destination is too old." },
};

const struct kb_metric *kb_metric_find(const char *name)
{
	for (size_t i = 0; i < ARRAY_SIZE(metrics); i++)
		if (!strcmp(metrics[i].name, name))
			return &metrics[i];
	abort();
}
