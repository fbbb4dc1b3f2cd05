/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Configs by Kafka's names: a table for topics and one for brokers, with the
 * type, range and default of each config and the place of its value.
 */
#ifndef _KBR_CONTROL_CONFIG_H
#define _KBR_CONTROL_CONFIG_H

#include <linux/types.h>
#include "base/limits.h"
#include "base/refusal.h"
#include "storage/log.h"

/* Defaults of group.consumer.heartbeat.interval.ms and group.consumer.session.timeout.ms */
#define KBR_CONSUMER_HEARTBEAT_MS	5000
#define KBR_CONSUMER_SESSION_MS		45000

/* Pairs of one list of throttled replicas */
#define KBR_THROTTLED_MAX	16
/* The first entry of a list that has none: no replica is throttled */
#define KBR_THROTTLED_NOBODY	U64_MAX

/**
 * struct kbr_throttled - a list of throttled replicas
 * @pair: partition and broker, as kbr_throttled_pair() has them; 0 ends it. With none all are
 *	throttled
 *
 * Read without a lock while it is altered: any mixture of two lists is one.
 */
struct kbr_throttled {
	u64 pair[KBR_THROTTLED_MAX];
};

static inline u64 kbr_throttled_pair(u32 partition, s32 broker)
{
	return ((u64)partition << 32 | (u32)broker) + 1;
}

/** kbr_throttled_has() - is replica @broker of partition @partition throttled? */
bool kbr_throttled_has(const struct kbr_throttled *list, u32 partition, s32 broker);

/**
 * struct kbr_unused_config - configs of a topic that have no effect here
 *
 * They are accepted, inherited and described as in Kafka, for programs that send whole sets of
 * configs or copy those of another cluster. Each field is named after its config.
 */
struct kbr_unused_config {
	u32 compression_type;		/* index of the word */
	s64 compression_gzip_level;
	s64 compression_lz4_level;
	s64 compression_zstd_level;
	bool errors_deadletterqueue_group_enable;
	s64 local_retention_bytes;
	s64 local_retention_ms;
	bool message_downconversion_enable;
	bool preallocate;
	s64 remote_copy_lag_bytes;
	s64 remote_copy_lag_ms;
	bool remote_log_copy_disable;
	bool remote_log_delete_on_disable;
	bool remote_storage_enable;
};

/**
 * struct kbr_topic_config - every config of a topic, effective values
 * @log: what storage obeys
 * @flush_async: flush.policy=async: acknowledge before the disk has it
 * @min_insync_replicas: min.insync.replicas
 * @delivery_timeout_ms: delivery.timeout.ms: how long write() waits for its acks
 * @flush_messages: flush.messages
 * @flush_ms: flush.ms
 * @leader_throttled: leader.replication.throttled.replicas
 * @follower_throttled: follower.replication.throttled.replicas
 * @unclean_election: unclean.leader.election.enable: for the cluster's controller
 * @mirror: mirror.source is not empty
 * @unused: those without effect
 */
struct kbr_topic_config {
	struct kbr_log_config log;
	bool flush_async;
	u32 min_insync_replicas;
	s64 delivery_timeout_ms;
	s64 flush_messages;
	s64 flush_ms;
	struct kbr_throttled leader_throttled;
	struct kbr_throttled follower_throttled;
	bool unclean_election;
	bool mirror;
	struct kbr_unused_config unused;
};

/**
 * struct kbr_group_default - a config that each share group can set for itself
 * @value: for groups that do not
 * @min: the least that a group can set
 * @max: the most
 */
struct kbr_group_default {
	u32 value;
	u32 min;
	u32 max;
};

/**
 * struct kbr_broker_config - every config of a broker, effective values
 * @topic: defaults for topics (log.* names)
 * @num_partitions: num.partitions
 * @default_replication_factor: default.replication.factor
 * @deleted_retention_ms: deleted.topic.retention.ms; -1 unlimited
 * @retention_check_ms: log.retention.check.interval.ms
 * @cleaner_backoff_ms: log.cleaner.backoff.ms
 * @cleaner_map_bytes: log.cleaner.dedupe.buffer.size
 * @cleaner_enable: log.cleaner.enable
 * @cleaner_rate: log.cleaner.io.max.bytes.per.second
 * @checkpoint_ms: log.flush.offset.checkpoint.interval.ms
 * @producer_expiration_ms: producer.id.expiration.ms
 * @files_max: open segment files kept
 * @unsynced_bytes_max: bytes appended and not synced before writers wait
 * @replica_lag_time_max_ms: replica.lag.time.max.ms
 * @leader_throttle_rate: leader.replication.throttled.rate: bytes a second to all followers
 *	that are not in sync
 * @follower_throttle_rate: follower.replication.throttled.rate: likewise from all leaders
 * @replica_nearest: replica.selector.class: consumers are sent to a replica of their rack
 * @recovery_threads: num.recovery.threads.per.data.dir
 * @scrub_bytes_per_s: log.scrub.bytes.per.second; 0 off
 * @auto_create_topics: auto.create.topics.enable (for the listener)
 * @acl_enabled: authorizer.class.name is set: ACLs count for clients of the network
 * @acl_allow_unnamed: allow.everyone.if.no.acl.found
 * @require_authentication: listeners.require.authentication
 * @connections_max: max.connections
 * @connections_per_ip_max: max.connections.per.ip
 * @connections_idle_ms: connections.max.idle.ms
 * @connections_reauth_ms: connections.max.reauth.ms; 0: clients authenticate once
 * @request_bytes_max: socket.request.max.bytes
 * @request_bytes_queued_max: queued.max.request.bytes: memory of all frames and replies
 * @fetch_bytes_max: fetch.max.bytes: of one answer to a Fetch
 * @fetch_sessions_max: max.incremental.fetch.session.cache.slots
 * @replica_fetchers: num.replica.fetchers: links to each leader; 0: the fetcher chooses
 * @replica_fetch_wait_ms: replica.fetch.wait.max.ms: how long a leader may wait for records
 * @replica_fetch_bytes_min: replica.fetch.min.bytes
 * @replica_fetch_bytes_max: replica.fetch.max.bytes: of one partition in one answer
 * @replica_fetch_response_max: replica.fetch.response.max.bytes: of one answer
 * @replica_fetch_backoff_ms: replica.fetch.backoff.ms: before a leader that refused is asked again
 * @group_memory_max: group.memory.max.bytes: what all groups may hold
 * @group_size_max: group.max.size: members of one group
 * @group_session_ms_min: group.min.session.timeout.ms
 * @group_session_ms_max: group.max.session.timeout.ms
 * @group_delay_ms: group.initial.rebalance.delay.ms
 * @consumer_assignors: group.consumer.assignors, see kbr_assignor_default()
 * @consumer_heartbeat_ms: group.consumer.heartbeat.interval.ms
 * @consumer_session_ms: group.consumer.session.timeout.ms
 * @consumer_size_max: group.consumer.max.size
 * @share_deliveries: group.share.delivery.count.limit; kbr_share_config_get() applies this and the next four
 * @share_heartbeat_ms: group.share.heartbeat.interval.ms
 * @share_jobs: group.share.partition.max.record.locks
 * @share_lock_ms: group.share.record.lock.duration.ms
 * @share_session_ms: group.share.session.timeout.ms
 * @share_max_size: group.share.max.size
 * @share_sessions_max: group.share.max.share.sessions
 * @offset_metadata_max: offset.metadata.max.bytes
 * @offsets_check_ms: offsets.retention.check.interval.ms
 * @offsets_retention_minutes: offsets.retention.minutes
 * @offsets_partitions: offsets.topic.num.partitions
 * @txn_partitions: transaction.state.log.num.partitions
 * @txn_timeout_ms_max: transaction.max.timeout.ms
 * @txn_id_expiration_ms: transactional.id.expiration.ms
 * @txn_memory_max: transaction.memory.max.bytes: what all transactional ids may hold
 * @auto_commit_ms: auto.commit.interval.ms: how often devices of a group commit
 * @request_timeout_ms: request.timeout.ms: how long a cluster's controller may take
 * @controlled_shutdown_ms: controlled.shutdown.timeout.ms: likewise, to move
 *	leaderships away before a stop; 0: it is not asked
 * @version: counts the calls of kbr_broker_config_publish()
 */
struct kbr_broker_config {
	struct kbr_topic_config topic;
	u32 num_partitions;
	u32 default_replication_factor;
	s64 deleted_retention_ms;
	s64 retention_check_ms;
	s64 cleaner_backoff_ms;
	u64 cleaner_map_bytes;
	bool cleaner_enable;
	s64 cleaner_rate;
	s64 checkpoint_ms;
	s64 producer_expiration_ms;
	u32 files_max;
	u64 unsynced_bytes_max;
	s64 replica_lag_time_max_ms;
	s64 leader_throttle_rate;
	s64 follower_throttle_rate;
	bool replica_nearest;
	u32 recovery_threads;
	u64 scrub_bytes_per_s;
	bool auto_create_topics;
	bool acl_enabled;
	bool acl_allow_unnamed;
	bool require_authentication;
	u32 connections_max;
	u32 connections_per_ip_max;
	s64 connections_idle_ms;
	s64 connections_reauth_ms;
	u32 request_bytes_max;
	u64 request_bytes_queued_max;
	u32 fetch_bytes_max;
	u32 fetch_sessions_max;
	u32 replica_fetchers;
	u32 replica_fetch_wait_ms;
	u32 replica_fetch_bytes_min;
	u32 replica_fetch_bytes_max;
	u32 replica_fetch_response_max;
	u32 replica_fetch_backoff_ms;
	u64 group_memory_max;
	u32 group_size_max;
	u32 group_session_ms_min;
	u32 group_session_ms_max;
	u32 group_delay_ms;
	u32 consumer_assignors;
	u32 consumer_heartbeat_ms;
	u32 consumer_session_ms;
	u32 consumer_size_max;
	struct kbr_group_default share_deliveries;
	struct kbr_group_default share_heartbeat_ms;
	struct kbr_group_default share_jobs;
	struct kbr_group_default share_lock_ms;
	struct kbr_group_default share_session_ms;
	u32 share_max_size;
	u32 share_sessions_max;
	u32 offset_metadata_max;
	s64 offsets_check_ms;
	u32 offsets_retention_minutes;
	u32 offsets_partitions;
	u32 txn_partitions;
	u32 txn_timeout_ms_max;
	s64 txn_id_expiration_ms;
	u64 txn_memory_max;
	u32 auto_commit_ms;
	u32 request_timeout_ms;
	u32 controlled_shutdown_ms;
	u32 version;
};

/**
 * struct kbr_config_set - the configs that somebody set explicitly, as text
 *
 * Sorted by name, unique; an owned, bounded list. Values are as kbr_config_set_put() tidies them.
 * An empty set is all zero.
 */
struct kbr_config_set {
	unsigned int count;
	struct kbr_config_entry *entries;
};

struct kbr_config_entry {
	char *name;
	char *value;
};

void kbr_broker_config_default(struct kbr_broker_config *config);
/** kbr_broker_config_apply() - defaults, then @set; -EINVAL for unknown names and bad values, which @why names */
int kbr_broker_config_apply(struct kbr_broker_config *config, const struct kbr_config_set *set,
			    struct kbr_refusal *why);
/** kbr_broker_config_check_together() - do they fit each other? Not for what was stored or decided, which must apply */
int kbr_broker_config_check_together(const struct kbr_broker_config *config, struct kbr_refusal *why);
/**
 * kbr_topic_config_apply() - the broker's defaults, then @set
 *
 * Whether @set is valid depends on nothing else: what one broker of a cluster accepts,
 * each of them accepts.
 */
int kbr_topic_config_apply(struct kbr_topic_config *config, const struct kbr_broker_config *broker,
			   const struct kbr_config_set *set, struct kbr_refusal *why);

/** kbr_topic_config_publish() - put @from into effect at @to, which others read; field by field */
void kbr_topic_config_publish(struct kbr_topic_config *to, const struct kbr_topic_config *from);
void kbr_broker_config_publish(struct kbr_broker_config *to, const struct kbr_broker_config *from);
/**
 * kbr_broker_config_overlay() - @to (overwritten): all of @below and of @above
 *
 * Where both set a config, that of @above counts, also if one has it in other units.
 */
int kbr_broker_config_overlay(struct kbr_config_set *to, const struct kbr_config_set *below,
			      const struct kbr_config_set *above);
/** kbr_broker_config_yield() - remove from @below what @above sets, in whatever units */
void kbr_broker_config_yield(struct kbr_config_set *below, const struct kbr_config_set *above);
/** kbr_broker_config_displace() - add to @del the names in finer units, which would void those of @set */
int kbr_broker_config_displace(struct kbr_config_set *del, const struct kbr_config_set *set);
/** kbr_broker_config_is_local() - is @name a config, of a broker or a topic, that Kafka clients cannot change? */
bool kbr_broker_config_is_local(const char *name);
/** kbr_broker_config_check_memory() - may a Kafka client set @name to @text on this machine? 0 or -EINVAL */
int kbr_broker_config_check_memory(const char *name, const char *text, struct kbr_refusal *why);
/** kbr_config_check_level() - do all brokers of a cluster of @level know all of @set? 0 or -EOPNOTSUPP */
int kbr_config_check_level(const struct kbr_config_set *set, u32 level, struct kbr_refusal *why);
/** kbr_topic_config_known() - 0 if there is such a config, else -EINVAL and why */
int kbr_topic_config_known(const char *name, struct kbr_refusal *why);
int kbr_broker_config_known(const char *name, struct kbr_refusal *why);

/**
 * kbr_topic_config_describe() - the @index-th config of a topic (@topic set) or of a broker
 * @value: buffer for the effective value as text (KBR_CONFIG_VALUE_MAX + 1)
 * @is_default: not set explicitly
 * Return: its name, or NULL past the end.
 */
const char *kbr_topic_config_describe(const struct kbr_topic_config *config,
				      const struct kbr_config_set *set, unsigned int index,
				      char *value, bool *is_default);
/**
 * kbr_topic_config_default() - the broker-wide default of the @index-th config of a topic
 *
 * As kbr_broker_config_describe().
 */
const char *kbr_topic_config_default(const struct kbr_broker_config *config,
				     const struct kbr_config_set *set, unsigned int index,
				     char *value, bool *is_default);
const char *kbr_broker_config_describe(const struct kbr_broker_config *config,
				       const struct kbr_config_set *set, unsigned int index,
				       char *value, bool *is_default);
/** kbr_broker_config_unit() - likewise the @index-th name in coarser units, as @set has it; "": no value */
const char *kbr_broker_config_unit(const struct kbr_broker_config *config,
				   const struct kbr_config_set *set, unsigned int index,
				   char *value, bool *is_default);

#endif /* _KBR_CONTROL_CONFIG_H */
