// SPDX-License-Identifier: GPL-2.0-only
/*
 * Configs by Kafka's names: their tables, and the conversion from text to
 * values. config_set.c has sets of configs as text.
 */
#include <linux/kernel.h>
#include <linux/mm.h>
#include <linux/stddef.h>
#include <linux/string.h>

#include "control/config.h"
#include "control/config_set.h"
#include "control/config_value.h"
#include "control/throttle.h"

#define KBR_HOUR_MS	(60LL * 60 * 1000)
/* A Kafka client can raise each memory limit to at most 1/16 of the machine's RAM. */
#define KBR_CONFIG_RAM_PART	16
/* By default, one segment may stay open for each this many bytes of RAM. */
#define KBR_CONFIG_RAM_FOR_FILES	(512 << 10)
/* From this cluster level on, cleanup.policy can be empty. */
#define KBR_NO_POLICY_LEVEL	5
#define TOPIC(field)	offsetof(struct kbr_topic_config, field)
#define UNUSED(field)	TOPIC(unused.field)
#define BROKER(field)	offsetof(struct kbr_broker_config, field)

/*
 * Sorted by name, but the rows without a broker-wide default come last. The comment above a row is what users
 * read about the config: run tools/configs/generate after a change. "Unused:" says why it has no effect.
 */
static const struct kbr_config_def kbr_topic_configs[] = {
	/*
	 * How old records are removed. ``delete``: whole segments are deleted, according to
	 * ``retention.ms`` and ``retention.bytes``. ``compact``: the newest record of each key
	 * stays, and every record needs a key. A cluster needs level 2 for that
	 * (``kbroker cluster upgrade``), and takes ``compact`` only for single topics. Empty: no
	 * record is removed; a cluster needs level 5 for that.
	 */
	{ "cleanup.policy", "log.cleanup.policy", KBR_CONFIG_POLICY, TOPIC(log),
	  0, KBR_POLICY_DELETE + KBR_POLICY_COMPACT, KBR_POLICY_DELETE },
	/* Unused: batches are stored as their producer compressed them */
	{ "compression.gzip.level", "compression.gzip.level", KBR_CONFIG_S64,
	  UNUSED(compression_gzip_level), -1, 9, -1 },
	/* Unused: batches are stored as their producer compressed them */
	{ "compression.lz4.level", "compression.lz4.level", KBR_CONFIG_S64,
	  UNUSED(compression_lz4_level), 1, 17, 9 },
	/*
	 * Batches are stored as their producer compressed them, whatever the value. The command or
	 * the kernel's log warns of another one than ``producer``.
	 * Kafka: compresses them again, or stores them uncompressed, unless this is ``producer``.
	 */
	{ "compression.type", "compression.type", KBR_CONFIG_CHOICE, UNUSED(compression_type),
	  .words = { "producer", "uncompressed", "gzip", "snappy", "lz4", "zstd" } },
	/* Unused: batches are stored as their producer compressed them */
	{ "compression.zstd.level", "compression.zstd.level", KBR_CONFIG_S64,
	  UNUSED(compression_zstd_level), -131072, 22, 3 },
	/*
	 * How long compaction keeps the record that deletes a key, one without a value, so that
	 * consumers that are behind learn of the deletion. The time begins when compaction first
	 * reaches the record. In a cluster the record also stays until all replicas, those that are
	 * away included, have compacted what it deletes. Only for compacted topics.
	 * Kafka: does not wait for other replicas.
	 */
	{ "delete.retention.ms", "log.cleaner.delete.retention.ms", KBR_CONFIG_S64,
	  TOPIC(log.delete_retention_ms), 0, S64_MAX, 24 * KBR_HOUR_MS },
	/*
	 * How long a write to a device waits until its records are acknowledged. It then fails
	 * with ``ETIMEDOUT``; the records may still be committed later.
	 * Kafka: a config of the producer, not of the topic.
	 */
	{ "delivery.timeout.ms", "delivery.timeout.ms", KBR_CONFIG_S64, TOPIC(delivery_timeout_ms),
	  1, INT_MAX, 120000 },
	/* Unused: only an administrator can choose the dead-letter topic of a share group */
	{ "errors.deadletterqueue.group.enable", "errors.deadletterqueue.group.enable",
	  KBR_CONFIG_BOOL, UNUSED(errors_deadletterqueue_group_enable) },
	/*
	 * How long the files of a deleted segment stay on disk, renamed to ``*.deleted``. The next
	 * retention check after that removes them. Set on a topic, it also limits how long the topic
	 * can be brought back after its deletion.
	 */
	{ "file.delete.delay.ms", "log.segment.delete.delay.ms", KBR_CONFIG_S64,
	  TOPIC(log.file_delete_delay_ms), 0, S64_MAX, 60000 },
	/*
	 * With ``flush.policy=async``: how many records of a partition may wait before they are
	 * written to disk. With ``sync`` it has no effect.
	 * Unit: records
	 */
	{ "flush.messages", "log.flush.interval.messages", KBR_CONFIG_S64, TOPIC(flush_messages),
	  1, S64_MAX, S64_MAX },
	/*
	 * With ``flush.policy=async``: below 5000, records are written to disk right after they
	 * are appended; from 5000 on, within five seconds. With ``sync`` it has no effect.
	 * Kafka: by default leaves it to the operating system.
	 */
	{ "flush.ms", "log.flush.interval.ms", KBR_CONFIG_S64, TOPIC(flush_ms), 0, S64_MAX, S64_MAX },
	/*
	 * When a record counts as stored: ``sync``, once it is on disk; ``async``, once it is in
	 * the page cache, so that a crash of the machine can lose the last seconds. In a cluster
	 * ``async`` can be set for single topics only.
	 * Kafka: has no such config and acknowledges as with ``async``.
	 */
	{ "flush.policy", "log.flush.policy", KBR_CONFIG_WORD, TOPIC(flush_async),
	  .words = { "sync", "async" } },
	/*
	 * Which replicas obey the broker's ``follower.replication.throttled.rate`` while they
	 * fetch what they lack. A pair names a partition and the follower's node id.
	 * If a Kafka client sets a list of more than 1023 characters, it is stored as ``*``.
	 * Kafka: the default is an empty list, which throttles no replica; here it is taken for
	 * ``none``. There is no broker-wide default.
	 */
	{ "follower.replication.throttled.replicas", "follower.replication.throttled.replicas",
	  KBR_CONFIG_THROTTLED, TOPIC(follower_throttled) },
	/*
	 * A segment's offset index gets at most one entry for this many bytes of records. Smaller
	 * values find an offset faster and make the index larger.
	 */
	{ "index.interval.bytes", "log.index.interval.bytes", KBR_CONFIG_U32,
	  TOPIC(log.index_interval_bytes), 0, INT_MAX, 4096 },
	/*
	 * Which replicas obey the broker's ``leader.replication.throttled.rate`` while they send
	 * followers what these lack. A pair names a partition and the leader's node id.
	 * If a Kafka client sets a list of more than 1023 characters, it is stored as ``*``.
	 * Kafka: the default is an empty list, which throttles no replica; here it is taken for
	 * ``none``. There is no broker-wide default.
	 */
	{ "leader.replication.throttled.replicas", "leader.replication.throttled.replicas",
	  KBR_CONFIG_THROTTLED, TOPIC(leader_throttled) },
	/*
	 * With ``remote.storage.enable``: the oldest segment leaves the disk if the remote storage
	 * has it, and at least this much remains without it. -1: no limit. -2: as
	 * ``retention.bytes``.
	 */
	{ "local.retention.bytes", "log.local.retention.bytes", KBR_CONFIG_S64,
	  TOPIC(log.local_retention_bytes), -2, S64_MAX, -2 },
	/*
	 * With ``remote.storage.enable``: a segment leaves the disk once the remote storage has it,
	 * and its newest record is older than this. -1: no limit. -2: as ``retention.ms``.
	 */
	{ "local.retention.ms", "log.local.retention.ms", KBR_CONFIG_S64,
	  TOPIC(log.local_retention_ms), -2, S64_MAX, -2 },
	/*
	 * A partition is compacted once a record has waited this long for compaction, even if
	 * ``min.cleanable.dirty.ratio`` is not reached. Only for compacted topics.
	 */
	{ "max.compaction.lag.ms", "log.cleaner.max.compaction.lag.ms", KBR_CONFIG_S64,
	  TOPIC(log.compaction_lag_ms_max), 1, S64_MAX, S64_MAX },
	/*
	 * The largest record that the topic accepts in a compressed batch, in the size that it has
	 * before compression. A whole batch never expands to more than 32 MiB.
	 * Kafka: also fails to compact or search larger records that it has stored.
	 */
	{ "max.decompressed.message.bytes", "max.decompressed.message.bytes", KBR_CONFIG_U32,
	  TOPIC(packed_record_max), 1, INT_MAX - 8, INT_MAX - 8, .level = 8 },
	/*
	 * The largest batch of records that the topic accepts, in the size that it has after
	 * compression.
	 * Kafka: has no upper limit for it.
	 */
	{ "max.message.bytes", "message.max.bytes", KBR_CONFIG_U32, TOPIC(log.batch_bytes_max),
	  0, KBR_BATCH_BYTES_MAX, 1048588 },
	/* Unused: for clients older than Kafka 0.11 */
	{ "message.downconversion.enable", "log.message.downconversion.enable", KBR_CONFIG_BOOL,
	  UNUSED(message_downconversion_enable), .initial = 1 },
	/*
	 * How far in the future the timestamp of a record may be; the broker refuses later ones.
	 * With ``message.timestamp.type=LogAppendTime`` it has no effect.
	 */
	{ "message.timestamp.after.max.ms", "log.message.timestamp.after.max.ms", KBR_CONFIG_S64,
	  TOPIC(log.timestamp_after_max_ms), 0, S64_MAX, KBR_HOUR_MS },
	/*
	 * How old the timestamp of a record may be; the broker refuses older ones. With
	 * ``message.timestamp.type=LogAppendTime`` it has no effect.
	 */
	{ "message.timestamp.before.max.ms", "log.message.timestamp.before.max.ms", KBR_CONFIG_S64,
	  TOPIC(log.timestamp_before_max_ms), 0, S64_MAX, S64_MAX },
	/*
	 * Which clock sets the timestamp of a record: the producer's (``CreateTime``), or the
	 * leader's when it appends the record (``LogAppendTime``).
	 */
	{ "message.timestamp.type", "log.message.timestamp.type", KBR_CONFIG_WORD,
	  TOPIC(log.append_time), .words = { "CreateTime", "LogAppendTime" } },
	/*
	 * A partition is compacted when more than this part of its bytes is new since the last
	 * time. Smaller values save disk space and rewrite old records more often. Only for
	 * compacted topics.
	 */
	{ "min.cleanable.dirty.ratio", "log.cleaner.min.cleanable.ratio", KBR_CONFIG_RATIO,
	  TOPIC(log.dirty_ratio_min), 0, KBR_RATIO_UNIT, 500000000 },
	/*
	 * How long a record is safe from compaction, so that consumers can see it even if a newer
	 * record has its key. Only for compacted topics.
	 */
	{ "min.compaction.lag.ms", "log.cleaner.min.compaction.lag.ms", KBR_CONFIG_S64,
	  TOPIC(log.compaction_lag_ms_min), 0, S64_MAX, 0 },
	/*
	 * How many replicas must be in sync for a write with ``acks=all`` to be accepted; at most as
	 * many as there are. In a cluster only the topic's own value counts: a new topic gets that of
	 * the broker that creates it, and keeps it if the broker's changes.
	 * Kafka: 1 where it is not set; here a topic of a cluster with 3 or more
	 * replicas gets a majority of them.
	 */
	{ "min.insync.replicas", "min.insync.replicas", KBR_CONFIG_U32, TOPIC(min_insync_replicas),
	  1, 32767, 1 },
	/* Unused: the broker preallocates segment files where it helps */
	{ "preallocate", "log.preallocate", KBR_CONFIG_BOOL, UNUSED(preallocate) },
	/* Unused: records are uploaded without waiting for the end of their segment */
	{ "remote.copy.lag.bytes", "log.remote.copy.lag.bytes", KBR_CONFIG_S64,
	  UNUSED(remote_copy_lag_bytes), -1, S64_MAX, -1 },
	/* Unused: records are uploaded without waiting for the end of their segment */
	{ "remote.copy.lag.ms", "log.remote.copy.lag.ms", KBR_CONFIG_S64,
	  UNUSED(remote_copy_lag_ms), -1, S64_MAX, 0 },
	/*
	 * Whether the uploads of a tiered topic are paused. Its remote records stay readable, and
	 * local retention removes nothing.
	 * Kafka: also demands that local retention equals the total one.
	 */
	{ "remote.log.copy.disable", "remote.log.copy.disable", KBR_CONFIG_BOOL,
	  TOPIC(log.copy_disabled) },
	/*
	 * Whether ``remote.storage.enable`` may be switched off, which deletes the records that are
	 * only in the remote storage.
	 */
	{ "remote.log.delete.on.disable", "remote.log.delete.on.disable", KBR_CONFIG_BOOL,
	  TOPIC(tier_deletes) },
	/*
	 * Whether the topic is tiered: its records are uploaded to ``remote.log.storage.location``,
	 * ``local.retention.ms`` and ``local.retention.bytes`` limit the part on the disk, and
	 * ``retention.ms`` and ``retention.bytes`` cover both tiers. It can be ``true`` for single
	 * topics only, and not for compacted ones. A cluster needs level 9.
	 */
	{ "remote.storage.enable", "remote.storage.enable", KBR_CONFIG_BOOL, TOPIC(log.tiered) },
	/*
	 * How large a partition may grow: its oldest segment is deleted if at least this much
	 * remains without it. -1: no limit.
	 */
	{ "retention.bytes", "log.retention.bytes", KBR_CONFIG_S64, TOPIC(log.retention_bytes),
	  -1, S64_MAX, -1 },
	/*
	 * A segment is deleted once its newest record is older than this, or later if
	 * the clock has jumped or ``retention.hold.groups`` keeps it. -1: no limit.
	 */
	{ "retention.ms", "log.retention.ms", KBR_CONFIG_S64, TOPIC(log.retention_ms),
	  -1, S64_MAX, 168 * KBR_HOUR_MS },
	/*
	 * A partition begins a new segment file before the current one grows beyond this size,
	 * which therefore limits a batch, too. Only whole segments are deleted.
	 * Kafka: takes no less than 1 MiB.
	 */
	{ "segment.bytes", "log.segment.bytes", KBR_CONFIG_U32, TOPIC(log.segment_bytes),
	  KBR_SEGMENT_BYTES_MIN, KBR_SEGMENT_BYTES_MAX, 1 << 30 },
	/*
	 * A partition begins a new segment when an index of the current one reaches this size.
	 * Kafka: also allocates the indexes of a new segment in this size.
	 */
	{ "segment.index.bytes", "log.index.size.max.bytes", KBR_CONFIG_U32,
	  TOPIC(log.index_bytes_max), 96, INT_MAX, 10 << 20 },
	/*
	 * A random time up to this one is taken off ``segment.ms`` for each segment, so that
	 * partitions do not all begin new ones at the same time. More than ``segment.ms`` counts
	 * as ``segment.ms``.
	 */
	{ "segment.jitter.ms", "log.roll.jitter.ms", KBR_CONFIG_S64, TOPIC(log.segment_jitter_ms),
	  0, S64_MAX, 0 },
	/*
	 * A partition begins a new segment when a record is this much newer than the first records
	 * of the current one, or when the current one is this old, even if it is not full.
	 * Retention can then delete the old segment. In a compacted topic,
	 * ``max.compaction.lag.ms`` applies instead if it is shorter.
	 * Kafka: closes an old segment only when the next record arrives.
	 */
	{ "segment.ms", "log.roll.ms", KBR_CONFIG_S64, TOPIC(log.segment_ms),
	  1, S64_MAX, 168 * KBR_HOUR_MS },
	/*
	 * Whether a replica that may lack committed records can become the leader if no other is
	 * left. The records it lacks are lost then.
	 * Kafka: can also be ``true`` for the whole broker; here for single topics only.
	 */
	{ "unclean.leader.election.enable", "unclean.leader.election.enable", KBR_CONFIG_BOOL,
	  TOPIC(unclean_election) },
	/*
	 * The topic whose failed jobs this one holds. A reader needs the right to read both, and
	 * only administrators can read while that topic does not exist. The broker sets it for the
	 * dead-letter topics that it creates. A cluster needs level 8. A topic lists it only while
	 * it is set.
	 * Kafka: has no such config.
	 */
	{ "dead.letter.source", NULL, KBR_CONFIG_LABEL, TOPIC(dead_source), .local = true,
	  .level = KBR_DEAD_SOURCE_LEVEL },
	/*
	 * Makes the topic a mirror, which refuses producers and takes records at the offsets that they
	 * have elsewhere. ``kbroker mirror`` and ``kbroker restore`` set it to a name of their own, and
	 * delete it when they make the topic writable. A topic lists it only while it is set.
	 * Kafka: has no such config.
	 */
	{ "mirror.source", NULL, KBR_CONFIG_LABEL, TOPIC(mirror), .local = true, .level = 6 },
	/*
	 * The folder of a tiered topic in the remote storage, if that is not named after the
	 * topic's id. ``kbroker restore`` and ``kbroker tier attach`` set it, so that a new topic
	 * continues the records of a lost one. A topic lists it only while it is set.
	 * Kafka: has no such config.
	 */
	{ "remote.storage.id", NULL, KBR_CONFIG_LABEL, TOPIC(tier_id), .local = true, .level = 9 },
	/*
	 * The consumer groups and queues for which ``retention.ms`` waits: it deletes a segment only when
	 * each of them has committed or finished all its records, or after ``retention.hold.max.ms``. A
	 * group without a position keeps all records, and the offsets that a group has committed for the
	 * topic do not expire. ``__mirror:NAME`` names a mirror that forwards the topic, and
	 * ``__backup:NAME`` the backups with ``--hold NAME``.
	 * ``retention.bytes`` and the deletion of records still apply. A compacted topic refuses it, and a
	 * cluster needs level 7. A topic lists it only while it is set.
	 * Kafka: has no such config.
	 */
	{ "retention.hold.groups", NULL, KBR_CONFIG_GROUPS, TOPIC(log.hold), .level = 7 },
	/*
	 * How long ``retention.hold.groups`` keeps an unfinished segment. ``retention.ms`` applies
	 * again once both the segment's newest record and its last write are older than this.
	 * -1: no limit. A topic lists it only while it is set.
	 * Kafka: has no such config.
	 */
	{ "retention.hold.max.ms", NULL, KBR_CONFIG_S64, TOPIC(log.hold_ms), -1, S64_MAX, KBR_HOLD_MS_DEFAULT,
	  .level = 7 },
};

/* Sorted by name; the broker-wide defaults of topics come from the table above. */
static const struct kbr_config_def kbr_broker_configs[] = {
	/*
	 * With ``authorizer.class.name``: whether all clients may use topics, consumer groups and
	 * transactional ids for which there is no ACL.
	 */
	{ "allow.everyone.if.no.acl.found", NULL, KBR_CONFIG_BOOL, BROKER(acl_allow_unnamed), .local = true },
	/*
	 * Whether ACLs decide what Kafka clients may do. If it is empty, the owner, group and mode
	 * of each topic decide. ``StandardAuthorizer`` is accepted, too. In a cluster, set it for all
	 * brokers (``kbroker broker alter --all-brokers``).
	 * Kafka: also accepts your own classes.
	 */
	{ "authorizer.class.name", NULL, KBR_CONFIG_WORD, BROKER(acl_enabled),
	  .words = { "", "org.apache.kafka.metadata.authorizer.StandardAuthorizer" }, .local = true },
	/*
	 * How often the position of a consumer group that reads through devices
	 * (``/dev/kbroker/TOPIC/@GROUP``) is committed.
	 * Kafka: a config of the consumer, not of the broker.
	 */
	{ "auto.commit.interval.ms", NULL, KBR_CONFIG_U32, BROKER(auto_commit_ms), 10, INT_MAX, 5000 },
	/*
	 * Whether a topic that does not exist is created when one of Kafka's clients asks for it.
	 */
	{ "auto.create.topics.enable", NULL, KBR_CONFIG_BOOL, BROKER(auto_create_topics), .initial = 1 },
	/*
	 * A connection without traffic for this long is closed, unless the client waits for a
	 * response.
	 */
	{ "connections.max.idle.ms", NULL, KBR_CONFIG_S64, BROKER(connections_idle_ms),
	  1, S64_MAX, 600000 },
	/*
	 * How long the client of a listener with SASL may use a connection before it has to
	 * authenticate again. Current clients do so by themselves; the connections of others are
	 * closed at their next request, or after 30 to 40 seconds without one, and so are those that
	 * are older than a new limit. 0: no limit. A session with a token also ends with that
	 * token.
	 */
	{ "connections.max.reauth.ms", NULL, KBR_CONFIG_S64, BROKER(connections_reauth_ms),
	  0, S64_MAX, 0 },
	/*
	 * How long the stop of a cluster's member waits until other brokers lead its partitions.
	 * 0: it does not wait.
	 * Kafka: has no config for it and waits for up to five minutes.
	 */
	{ "controlled.shutdown.timeout.ms", NULL, KBR_CONFIG_U32, BROKER(controlled_shutdown_ms),
	  0, INT_MAX, 10000 },
	/*
	 * How long a cluster's member serves Kafka clients after the controller last confirmed its
	 * users and rights. Then it refuses logins, and closes connections at their next request.
	 * After a start it needs the controller first. Devices and replication go on. With a limit,
	 * a cluster that loses its majority loses its Kafka clients, too. It needs level 8.
	 * Default: no limit
	 * Kafka: has no such config.
	 */
	{ "controller.absence.max.ms", NULL, KBR_CONFIG_S64, BROKER(controller_absence_ms),
	  5000, S64_MAX, S64_MAX, .local = true, .level = 8 },
	/*
	 * Replicas of a topic that is created through this broker, if its creator gives no number.
	 * A standalone broker takes 1 only.
	 * Unit: replicas
	 * Kafka: 1 where it is not set; here a new topic of a cluster then gets 3, or fewer if
	 * the cluster has fewer brokers.
	 */
	{ "default.replication.factor", NULL, KBR_CONFIG_U32, BROKER(default_replication_factor),
	  1, 32767, 1 },
	/*
	 * Whether Kafka clients may use DeleteRecords on topics with ``cleanup.policy=compact``,
	 * which can remove the current value of a key. If ``false``, they get POLICY_VIOLATION.
	 * The value at the partition's leader applies. ``kbroker partition delete-records`` does
	 * not need this config.
	 * Kafka: has no such config, and always refuses.
	 */
	{ "delete.records.compacted.enable", NULL, KBR_CONFIG_BOOL, BROKER(delete_compacted),
	  .level = 9 },
	/*
	 * How long the records of a deleted topic stay on disk, so that ``kbroker topic undelete``
	 * can bring it back, and those of a replica that moved to another broker. They are not kept
	 * longer than the topic's ``retention.ms``, unless it is only compacted, and are removed
	 * earlier, the oldest first, when the disk is full. 0: they are removed at once. -1: only a
	 * full disk ends it.
	 * Kafka: has no such config, removes them after ``file.delete.delay.ms`` and cannot bring
	 * them back.
	 */
	{ "deleted.topic.retention.ms", NULL, KBR_CONFIG_S64, BROKER(deleted_retention_ms),
	  -1, S64_MAX, 72 * KBR_HOUR_MS },
	/*
	 * The most bytes of records in one answer to a Fetch request. A single batch that is
	 * larger is sent all the same.
	 */
	{ "fetch.max.bytes", NULL, KBR_CONFIG_U32, BROKER(fetch_bytes_max), 1024, INT_MAX, 57671680 },
	/*
	 * How fast this broker fetches, from all leaders together, for replicas that are not in
	 * sync. Those in sync are never slowed down.
	 * Unit: bytes a second
	 */
	{ "follower.replication.throttled.rate", NULL, KBR_CONFIG_S64,
	  BROKER(follower_throttle_rate), 1, KBR_THROTTLE_NONE, KBR_THROTTLE_NONE },
	/*
	 * The assignors that members with ``group.protocol=consumer`` can choose. The first one is
	 * for groups whose members choose none.
	 * Kafka: also accepts your own classes.
	 */
	{ "group.consumer.assignors", NULL, KBR_CONFIG_CHOICE, BROKER(consumer_assignors),
	  .words = { "uniform,range", "uniform", "range,uniform", "range" }, .level = 5 },
	/*
	 * How often members with ``group.protocol=consumer`` send a heartbeat, whose answer tells
	 * them their partitions. It must be below ``group.consumer.session.timeout.ms``. A group
	 * can set its own ``consumer.heartbeat.interval.ms``.
	 */
	{ "group.consumer.heartbeat.interval.ms", NULL, KBR_CONFIG_U32,
	  BROKER(consumer_heartbeat_ms.value), 1, INT_MAX, KBR_CONSUMER_HEARTBEAT_MS, .level = 5 },
	/* The highest ``consumer.heartbeat.interval.ms`` that a group can set. */
	{ "group.consumer.max.heartbeat.interval.ms", NULL, KBR_CONFIG_U32,
	  BROKER(consumer_heartbeat_ms.max), 1, INT_MAX, KBR_HOUR_MS, .level = 8 },
	/* The highest ``consumer.session.timeout.ms`` that a group can set. */
	{ "group.consumer.max.session.timeout.ms", NULL, KBR_CONFIG_U32,
	  BROKER(consumer_session_ms.max), 1, INT_MAX, KBR_HOUR_MS, .level = 8 },
	/*
	 * How many members a group with ``group.protocol=consumer`` can have, if ``group.max.size``
	 * is not lower. A value above 5000 counts as 5000.
	 * Unit: members
	 */
	{ "group.consumer.max.size", NULL, KBR_CONFIG_U32, BROKER(consumer_size_max),
	  1, INT_MAX, INT_MAX, .level = 5 },
	/* The lowest ``consumer.heartbeat.interval.ms`` that a group can set. */
	{ "group.consumer.min.heartbeat.interval.ms", NULL, KBR_CONFIG_U32,
	  BROKER(consumer_heartbeat_ms.min), 1, INT_MAX, 10, .level = 8 },
	/* The lowest ``consumer.session.timeout.ms`` that a group can set. */
	{ "group.consumer.min.session.timeout.ms", NULL, KBR_CONFIG_U32,
	  BROKER(consumer_session_ms.min), 1, INT_MAX, 100, .level = 8 },
	/*
	 * A member with ``group.protocol=consumer`` that sends no heartbeat for this long is
	 * removed. A group can set its own ``consumer.session.timeout.ms``.
	 */
	{ "group.consumer.session.timeout.ms", NULL, KBR_CONFIG_U32,
	  BROKER(consumer_session_ms.value), 1, INT_MAX, KBR_CONSUMER_SESSION_MS, .level = 5 },
	/*
	 * How long an empty group that gets a member waits for more before it assigns partitions.
	 * Each new member starts the time again.
	 */
	{ "group.initial.rebalance.delay.ms", NULL, KBR_CONFIG_U32, BROKER(group_delay_ms),
	  0, INT_MAX, 3000 },
	/* The longest ``session.timeout.ms`` that a member of a consumer group may ask for. */
	{ "group.max.session.timeout.ms", NULL, KBR_CONFIG_U32, BROKER(group_session_ms_max),
	  1, INT_MAX, 1800000 },
	/*
	 * How many members a consumer group can have. A value above 5000 counts as 5000.
	 * Unit: members
	 */
	{ "group.max.size", NULL, KBR_CONFIG_U32, BROKER(group_size_max), 1, INT_MAX, INT_MAX },
	/*
	 * How much memory all consumer groups may use together, for members and offsets. At the
	 * limit, new members and commits for further partitions are refused. Members get half of
	 * it at most, and offsets seven eighths. One client is refused before that, so that it
	 * leaves room for others.
	 * Kafka: has no such limit.
	 */
	{ "group.memory.max.bytes", NULL, KBR_CONFIG_U64, BROKER(group_memory_max),
	  1 << 16, 1LL << 40, 256 << 20, .memory = 1 },
	/* The shortest ``session.timeout.ms`` that a member of a consumer group may ask for. */
	{ "group.min.session.timeout.ms", NULL, KBR_CONFIG_U32, BROKER(group_session_ms_min),
	  1, INT_MAX, 6000 },
	/* The ``share.delivery.count.limit`` of share groups that do not set it. */
	{ "group.share.delivery.count.limit", NULL, KBR_CONFIG_U32, BROKER(share_deliveries.value),
	  1, 1000, 5, .level = 6 },
	/*
	 * How long ``kbroker broker stop`` waits until workers and share consumers have finished the
	 * jobs that the stop would take from them. Meanwhile no such job is delivered. 0: it does not
	 * wait. Above a minute, raise ``TimeoutStopSec=`` of ``kbroker.service`` as well. A planned
	 * change of a leader waits as long for the jobs of its partition.
	 * Kafka: has no such config.
	 */
	{ "group.share.drain.timeout.ms", NULL, KBR_CONFIG_U32, BROKER(share_drain_ms),
	  0, KBR_HOUR_MS, 10000, .level = 7 },
	/* The ``share.heartbeat.interval.ms`` of share groups that do not set it. */
	{ "group.share.heartbeat.interval.ms", NULL, KBR_CONFIG_U32, BROKER(share_heartbeat_ms.value),
	  1, INT_MAX, 5000, .level = 6 },
	/* The highest ``share.delivery.count.limit`` that a share group can set. */
	{ "group.share.max.delivery.count.limit", NULL, KBR_CONFIG_U32, BROKER(share_deliveries.max),
	  1, 1000, 1000, .level = 6 },
	/* The highest ``share.heartbeat.interval.ms`` that a share group can set. */
	{ "group.share.max.heartbeat.interval.ms", NULL, KBR_CONFIG_U32, BROKER(share_heartbeat_ms.max),
	  1, INT_MAX, KBR_HOUR_MS, .level = 6 },
	/* The highest ``share.partition.max.record.locks`` that a share group can set. */
	{ "group.share.max.partition.max.record.locks", NULL, KBR_CONFIG_U32, BROKER(share_jobs.max),
	  1, KBR_SHARE_JOBS_MAX, KBR_SHARE_JOBS_MAX, .level = 6 },
	/* The highest ``share.record.lock.duration.ms`` that a share group can set. */
	{ "group.share.max.record.lock.duration.ms", NULL, KBR_CONFIG_U32, BROKER(share_lock_ms.max),
	  1, KBR_HOUR_MS, KBR_HOUR_MS, .level = 6 },
	/* The highest ``share.session.timeout.ms`` that a share group can set. */
	{ "group.share.max.session.timeout.ms", NULL, KBR_CONFIG_U32, BROKER(share_session_ms.max),
	  1, INT_MAX, KBR_HOUR_MS, .level = 6 },
	/*
	 * How many of Kafka's share consumers can fetch from this broker at a time.
	 * Unit: sessions
	 */
	{ "group.share.max.share.sessions", NULL, KBR_CONFIG_U32, BROKER(share_sessions_max),
	  1, INT_MAX, 2000, .memory = 4096, .level = 6 },
	/*
	 * How many of Kafka's share consumers a share group can have.
	 * Unit: members
	 */
	{ "group.share.max.size", NULL, KBR_CONFIG_U32, BROKER(share_max_size),
	  1, 1000, 200, .level = 6 },
	/* The lowest ``share.delivery.count.limit`` that a share group can set. */
	{ "group.share.min.delivery.count.limit", NULL, KBR_CONFIG_U32, BROKER(share_deliveries.min),
	  1, 1000, 1, .level = 6 },
	/* The lowest ``share.heartbeat.interval.ms`` that a share group can set. */
	{ "group.share.min.heartbeat.interval.ms", NULL, KBR_CONFIG_U32, BROKER(share_heartbeat_ms.min),
	  1, INT_MAX, 10, .level = 6 },
	/* The lowest ``share.partition.max.record.locks`` that a share group can set. */
	{ "group.share.min.partition.max.record.locks", NULL, KBR_CONFIG_U32, BROKER(share_jobs.min),
	  1, KBR_SHARE_JOBS_MAX, 1, .level = 6 },
	/* The lowest ``share.record.lock.duration.ms`` that a share group can set. */
	{ "group.share.min.record.lock.duration.ms", NULL, KBR_CONFIG_U32, BROKER(share_lock_ms.min),
	  1, KBR_HOUR_MS, 1000, .level = 6 },
	/* The lowest ``share.session.timeout.ms`` that a share group can set. */
	{ "group.share.min.session.timeout.ms", NULL, KBR_CONFIG_U32, BROKER(share_session_ms.min),
	  1, INT_MAX, 100, .level = 6 },
	/* The ``share.partition.max.record.locks`` of share groups that do not set it. */
	{ "group.share.partition.max.record.locks", NULL, KBR_CONFIG_U32, BROKER(share_jobs.value),
	  1, KBR_SHARE_JOBS_MAX, 2000, .level = 6 },
	/* The ``share.record.lock.duration.ms`` of share groups that do not set it. */
	{ "group.share.record.lock.duration.ms", NULL, KBR_CONFIG_U32, BROKER(share_lock_ms.value),
	  1, KBR_HOUR_MS, 30000, .level = 6 },
	/* The ``share.session.timeout.ms`` of share groups that do not set it. */
	{ "group.share.session.timeout.ms", NULL, KBR_CONFIG_U32, BROKER(share_session_ms.value),
	  1, INT_MAX, 45000, .level = 6 },
	/*
	 * How fast this broker sends records to followers that are not in sync, all of them
	 * together. Those in sync are never slowed down.
	 * Unit: bytes a second
	 */
	{ "leader.replication.throttled.rate", NULL, KBR_CONFIG_S64,
	  BROKER(leader_throttle_rate), 1, KBR_THROTTLE_NONE, KBR_THROTTLE_NONE },
	/*
	 * Whether a listener that other machines can reach must ask for a password or a certificate
	 * (``--sasl``, ``--client-ca``). A standalone broker then refuses to open one that does not.
	 * In a cluster such a listener serves only the other brokers. The configuration file of the
	 * packages sets it.
	 * Kafka: has no such config.
	 */
	{ "listeners.require.authentication", NULL, KBR_CONFIG_BOOL, BROKER(require_authentication),
	  .local = true },
	/*
	 * How long the broker waits before it looks again for partitions to compact, when it has
	 * found none.
	 */
	{ "log.cleaner.backoff.ms", NULL, KBR_CONFIG_S64, BROKER(cleaner_backoff_ms),
	  0, INT_MAX, 15000 },
	/*
	 * How much memory the compaction of a partition may use to remember keys, 32 bytes for
	 * each. With more new keys than that, it takes several rounds.
	 * Unit: bytes
	 * Kafka: 128 MiB.
	 */
	{ "log.cleaner.dedupe.buffer.size", NULL, KBR_CONFIG_U64, BROKER(cleaner_map_bytes),
	  1 << 16, 1LL << 32, 32 << 20, .memory = 1 },
	/* Whether compaction runs. If ``false``, compacted topics only grow. */
	{ "log.cleaner.enable", NULL, KBR_CONFIG_BOOL, BROKER(cleaner_enable), .initial = 1 },
	/*
	 * How fast compaction reads and writes, both counted together. While writers wait for the
	 * disk, compaction is slower by itself: it takes a twelfth of the disk's time then, and
	 * half of it once it has fallen behind.
	 * Unit: bytes a second
	 */
	{ "log.cleaner.io.max.bytes.per.second", NULL, KBR_CONFIG_S64, BROKER(cleaner_rate),
	  1, KBR_THROTTLE_NONE, KBR_THROTTLE_NONE },
	/*
	 * How often the broker notes how much of each log is safely on disk. After a crash it
	 * reads only what came later.
	 */
	{ "log.flush.offset.checkpoint.interval.ms", NULL, KBR_CONFIG_S64, BROKER(checkpoint_ms),
	  10, INT_MAX, 60000 },
	/* How often the broker looks for segments to delete. */
	{ "log.retention.check.interval.ms", NULL, KBR_CONFIG_S64, BROKER(retention_check_ms),
	  1, INT_MAX, 300000 },
	/*
	 * How fast the broker reads its logs in the background and compares checksums, to find
	 * damage early. 0: the check is off.
	 * Unit: bytes a second
	 * Kafka: has no such check.
	 */
	{ "log.scrub.bytes.per.second", NULL, KBR_CONFIG_U64, BROKER(scrub_bytes_per_s),
	  0, 1LL << 40, 1 << 20 },
	/*
	 * How many segments the broker keeps open, each with up to three files.
	 * Unit: segments
	 * Default: one for each 512 KiB of the machine's memory, from 1024 to 200000
	 * Kafka: keeps the files of all segments open.
	 */
	{ "log.segment.files.max", NULL, KBR_CONFIG_U32, BROKER(files_max),
	  16, 1 << 20, KBR_BROKER_FILES_MAX, .memory = 4096 },
	/*
	 * How many bytes of all partitions may wait to be written to disk. At the limit, writers
	 * wait.
	 * Unit: bytes
	 * Kafka: has no such limit.
	 */
	{ "log.unsynced.bytes.max", NULL, KBR_CONFIG_U64, BROKER(unsynced_bytes_max),
	  1 << 16, 1LL << 40, KBR_BROKER_UNSYNCED_BYTES_MAX, .memory = 1 },
	/*
	 * How many TCP connections the broker serves at a time; more are closed at once. In a
	 * cluster, the addresses of the other brokers share a reserve of 16 more for each broker.
	 * Kafka: has no limit by default.
	 */
	{ "max.connections", NULL, KBR_CONFIG_U32, BROKER(connections_max),
	  0, KBR_CONNECTIONS_MAX, 20000, .memory = 8192 },
	/*
	 * How many TCP connections one address can have at a time; more are closed at once.
	 * Unit: connections
	 */
	{ "max.connections.per.ip", NULL, KBR_CONFIG_U32, BROKER(connections_per_ip_max),
	  0, INT_MAX, INT_MAX },
	/*
	 * How many consumers can have a fetch session, which saves them naming all their
	 * partitions in every request.
	 * Unit: sessions
	 */
	{ "max.incremental.fetch.session.cache.slots", NULL, KBR_CONFIG_U32,
	  BROKER(fetch_sessions_max), 0, INT_MAX, 1000, .memory = 256 },
	/* Partitions of a new topic if its creator gives no number. */
	{ "num.partitions", NULL, KBR_CONFIG_U32, BROKER(num_partitions),
	  1, KBR_TOPIC_PARTITIONS_MAX, 1 },
	/*
	 * How many partitions are opened at the same time when the broker starts, which is when
	 * this takes effect.
	 * Unit: threads
	 */
	{ "num.recovery.threads.per.data.dir", NULL, KBR_CONFIG_U32, BROKER(recovery_threads),
	  1, 64, 2 },
	/*
	 * Over how many connections a follower spreads the partitions of one leader. Each can use a
	 * processor. 0: the number of processors divided by that of the other brokers, from 1 to 4.
	 * A leader that is older than version 0.4.0 gets one connection.
	 * Unit: connections
	 * Kafka: 1.
	 */
	{ "num.replica.fetchers", NULL, KBR_CONFIG_U32, BROKER(replica_fetchers),
	  0, KBR_FETCH_LINKS_MAX, 0, .level = 7 },
	/* The longest text that a consumer can store with a committed offset. */
	{ "offset.metadata.max.bytes", NULL, KBR_CONFIG_U32, BROKER(offset_metadata_max),
	  0, S16_MAX, 4096 },
	/* How often the broker looks for committed offsets that have expired. */
	{ "offsets.retention.check.interval.ms", NULL, KBR_CONFIG_S64, BROKER(offsets_check_ms),
	  1, INT_MAX, 600000 },
	/*
	 * How long the committed offsets of a consumer group are kept after its last member has
	 * left. While the group has members, an offset expires this long after its last commit,
	 * but only if no member subscribes to its topic. Offsets of a group with open devices do
	 * not expire, nor do those in which "kbroker group redrive" keeps its place. A share group
	 * expires after this time without members only if it has no start offset in any partition.
	 */
	{ "offsets.retention.minutes", NULL, KBR_CONFIG_U32, BROKER(offsets_retention_minutes),
	  1, INT_MAX, 10080 },
	/*
	 * Partitions of ``__consumer_offsets``, the topic that holds all committed offsets. It
	 * takes effect when the first consumer group creates that topic.
	 */
	{ "offsets.topic.num.partitions", NULL, KBR_CONFIG_U32, BROKER(offsets_partitions),
	  1, KBR_TOPIC_PARTITIONS_MAX, 50 },
	/*
	 * A partition forgets an idempotent producer that has written nothing to it for this long.
	 * Its repeated batches are no longer recognised then.
	 */
	{ "producer.id.expiration.ms", NULL, KBR_CONFIG_S64, BROKER(producer_expiration_ms),
	  1, INT_MAX, 86400000 },
	/*
	 * The memory limit for all requests and responses together. At the limit, the broker reads
	 * no further requests until it has sent some responses.
	 * Kafka: has no limit by default.
	 */
	{ "queued.max.request.bytes", NULL, KBR_CONFIG_U64, BROKER(request_bytes_queued_max),
	  1 << 20, 1LL << 40, 256 << 20, .memory = 4 },
	/*
	 * Where ``kbroker tier run`` stores the records of tiered topics. In a cluster, set it for
	 * all brokers (``kbroker broker alter --all-brokers``).
	 * Values: the full path of a directory, or ``s3://BUCKET/PREFIX``
	 * Kafka: has no such config, and needs a plug-in.
	 */
	{ "remote.log.storage.location", NULL, KBR_CONFIG_TEXT, 0,
	  .words = { "" }, .local = true, .level = 9 },
	/*
	 * The token by which this broker or cluster may change the remote storage. Do not set it
	 * yourself; ``kbroker tier own`` does.
	 * Values: a text
	 * Kafka: has no such config.
	 */
	{ "remote.log.storage.owner", NULL, KBR_CONFIG_TEXT, 0,
	  .words = { "" }, .local = true, .level = 9 },
	/*
	 * Has no effect, since a broker has one directory. ``kafka-reassign-partitions`` sets it.
	 * Unit: bytes a second
	 */
	{ "replica.alter.log.dirs.io.max.bytes.per.second", NULL, KBR_CONFIG_S64,
	  BROKER(log_dirs_rate), 0, S64_MAX, S64_MAX, .level = 8 },
	/*
	 * The longest pause before a follower asks again after an error. The first is 20 ms, each
	 * further one twice as long.
	 * Kafka: always pauses for this long.
	 */
	{ "replica.fetch.backoff.ms", NULL, KBR_CONFIG_U32, BROKER(replica_fetch_backoff_ms),
	  1, INT_MAX, 1000 },
	/* How many bytes of one partition a follower requests at most in one Fetch. */
	{ "replica.fetch.max.bytes", NULL, KBR_CONFIG_U32, BROKER(replica_fetch_bytes_max),
	  0, INT_MAX, 1 << 20 },
	/*
	 * A leader answers a follower as soon as it has this much for it, or when
	 * ``replica.fetch.wait.max.ms`` is over.
	 */
	{ "replica.fetch.min.bytes", NULL, KBR_CONFIG_U32, BROKER(replica_fetch_bytes_min),
	  0, INT_MAX, 1 },
	/* How many bytes of all partitions together a follower requests at most in one Fetch. */
	{ "replica.fetch.response.max.bytes", NULL, KBR_CONFIG_U32,
	  BROKER(replica_fetch_response_max), 0, INT_MAX, 10 << 20, .memory = 1 },
	/*
	 * How long a leader may wait for new records before it answers a follower.
	 * Kafka: has no upper limit for it.
	 */
	{ "replica.fetch.wait.max.ms", NULL, KBR_CONFIG_U32, BROKER(replica_fetch_wait_ms),
	  1, 60000, 500 },
	/*
	 * A follower that has not had all records of its leader for this long is no longer in
	 * sync.
	 */
	{ "replica.lag.time.max.ms", NULL, KBR_CONFIG_S64, BROKER(replica_lag_time_max_ms),
	  1, INT_MAX, 30000 },
	/*
	 * Where consumers of a cluster read from: the leader (``LeaderSelector``), or a replica in
	 * sync whose rack is the consumer's ``client.rack``, if there is one
	 * (``RackAwareReplicaSelector``).
	 * Kafka: also accepts your own classes.
	 */
	{ "replica.selector.class", NULL, KBR_CONFIG_WORD, BROKER(replica_nearest),
	  .words = { "org.apache.kafka.common.replica.LeaderSelector",
		     "org.apache.kafka.common.replica.RackAwareReplicaSelector" } },
	/*
	 * How long the cluster's controller may take for a request of this broker, such as the
	 * creation of a topic.
	 * Kafka: the time limit of all requests that the broker sends.
	 */
	{ "request.timeout.ms", NULL, KBR_CONFIG_U32, BROKER(request_timeout_ms), 1, INT_MAX, 30000 },
	/*
	 * How far the clock of the tokens' provider may differ from the broker's.
	 * Unit: seconds
	 */
	{ "sasl.oauthbearer.clock.skew.seconds", NULL, KBR_CONFIG_U32,
	  BROKER(tokens.skew_seconds), 0, INT_MAX, 30, .local = true, .level = 8 },
	/*
	 * A token must have one of these names in its claim ``aud``. OAUTHBEARER needs this
	 * config.
	 * Values: names with commas between them
	 */
	{ "sasl.oauthbearer.expected.audience", NULL, KBR_CONFIG_TEXT, 0,
	  .words = { "" }, .local = true, .level = 8 },
	/*
	 * A token's claim ``iss`` must be exactly this text. OAUTHBEARER needs this config.
	 * Values: a text
	 */
	{ "sasl.oauthbearer.expected.issuer", NULL, KBR_CONFIG_TEXT, 0,
	  .words = { "" }, .local = true, .level = 8 },
	/*
	 * The authorities that may issue the certificate of the server with the provider's keys.
	 * Empty: those of the system.
	 * Values: the full path of a PEM file
	 * Kafka: has no such config.
	 */
	{ "sasl.oauthbearer.jwks.endpoint.ca.file", NULL, KBR_CONFIG_TEXT, 0,
	  .words = { "" }, .local = true, .level = 8 },
	/* How often ``kbroker-tokend`` fetches the provider's keys again. */
	{ "sasl.oauthbearer.jwks.endpoint.refresh.ms", NULL, KBR_CONFIG_S64,
	  BROKER(tokens.refresh_ms), 1, S64_MAX, KBR_HOUR_MS, .local = true, .level = 8 },
	/* The longest pause between attempts to fetch the provider's keys. */
	{ "sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms", NULL, KBR_CONFIG_S64,
	  BROKER(tokens.backoff_max_ms), 0, INT_MAX, 10000, .local = true, .level = 8 },
	/* The pause after a failure to fetch the provider's keys. It doubles each time. */
	{ "sasl.oauthbearer.jwks.endpoint.retry.backoff.ms", NULL, KBR_CONFIG_S64,
	  BROKER(tokens.backoff_ms), 0, INT_MAX, 100, .local = true, .level = 8 },
	/*
	 * Where the provider publishes the keys that verify its tokens. OAUTHBEARER needs this
	 * config.
	 * Values: a URL with ``https:`` or ``file:``
	 * Kafka: also accepts ``http:``.
	 */
	{ "sasl.oauthbearer.jwks.endpoint.url", NULL, KBR_CONFIG_TEXT, 0,
	  .words = { "" }, .local = true, .level = 8 },
	/*
	 * How long after their last fetch the provider's keys are used. Until then, logins go on
	 * while the provider is down.
	 * Kafka: has no such config.
	 */
	{ "sasl.oauthbearer.jwks.max.age.ms", NULL, KBR_CONFIG_S64,
	  BROKER(tokens.max_age_ms), 1, S64_MAX, 24 * KBR_HOUR_MS, .local = true, .level = 8 },
	/*
	 * The text between ``User:`` and a token's subject in its principal. If it is empty, a
	 * subject gets the rights of the user or certificate with the same name, even those of a
	 * super user.
	 * Default: ``oauth:``
	 * Values: a text
	 * Kafka: has no prefix.
	 */
	{ "sasl.oauthbearer.principal.prefix", NULL, KBR_CONFIG_TEXT, 0,
	  .words = { "oauth:" }, .local = true, .level = 8 },
	/*
	 * The claim that names a token's subject. Choose one that users cannot change at the
	 * provider.
	 * Default: ``sub``
	 * Values: the name of a claim
	 */
	{ "sasl.oauthbearer.sub.claim.name", NULL, KBR_CONFIG_TEXT, 0,
	  .words = { "sub" }, .local = true, .level = 8 },
	/*
	 * The largest request that the broker accepts; a connection that announces a larger one is
	 * closed.
	 */
	{ "socket.request.max.bytes", NULL, KBR_CONFIG_U32, BROKER(request_bytes_max),
	  1, INT_MAX, 100 << 20, .memory = 1 },
	/*
	 * Principals that may do everything, whatever the ACLs say, separated by semicolons:
	 * ``User:admin;User:backup``.
	 */
	{ "super.users", NULL, KBR_CONFIG_PRINCIPALS, 0, .local = true },
	/* The longest ``transaction.timeout.ms`` that a producer may ask for. */
	{ "transaction.max.timeout.ms", NULL, KBR_CONFIG_U32, BROKER(txn_timeout_ms_max),
	  1, INT_MAX, 900000 },
	/*
	 * How much memory all transactional ids may use together. At the limit, producers with new
	 * ids wait until others have expired, and transactions get no further partitions. One client is
	 * refused before that, so that it leaves room for others: alone, at two thirds of the limit.
	 * Kafka: has no such limit.
	 */
	{ "transaction.memory.max.bytes", NULL, KBR_CONFIG_U64, BROKER(txn_memory_max),
	  1 << 16, 1LL << 40, 64 << 20, .memory = 1 },
	/*
	 * Partitions of ``__transaction_state``, the topic that stores transactional ids. It takes
	 * effect when the first transactional producer creates that topic.
	 */
	{ "transaction.state.log.num.partitions", NULL, KBR_CONFIG_U32, BROKER(txn_partitions),
	  1, KBR_TOPIC_PARTITIONS_MAX, 50 },
	/*
	 * Whether the coordinator refuses every EndTxn of the old transaction protocol that arrives
	 * on an older connection than its transaction has used. This keeps a delayed EndTxn from
	 * ending the next transaction, but it fails some commits of clients with a connection pool,
	 * such as kafka-go. If ``false``, the check applies only to the Java client, to librdkafka,
	 * and to connections that the client has closed.
	 * Kafka: has no such check.
	 */
	{ "transaction.strict.end.enable", NULL, KBR_CONFIG_BOOL, BROKER(txn_strict_end),
	  .level = 9 },
	/*
	 * How long the broker remembers a transactional id that nobody uses. Its producer then gets
	 * another producer id.
	 */
	{ "transactional.id.expiration.ms", NULL, KBR_CONFIG_S64, BROKER(txn_id_expiration_ms),
	  1, S64_MAX, 168 * KBR_HOUR_MS },
};

/* Kafka's coarser names, the coarsest first; the finer one wins where both are set. */
static const struct kbr_config_unit {
	const char *name;
	const char *target;
	s64 factor;
} kbr_config_units[] = {
	{ "log.retention.hours", "log.retention.ms", KBR_HOUR_MS },
	{ "log.retention.minutes", "log.retention.ms", 60 * 1000 },
	{ "log.roll.hours", "log.roll.ms", KBR_HOUR_MS },
	{ "log.roll.jitter.hours", "log.roll.jitter.ms", KBR_HOUR_MS },
};

/* Kafka configs that are refused with an explanation, because this module would not honour them */
static const struct kbr_config_refused {
	const char *name;
	const char *why;
} kbr_configs_refused[] = {
	{ "log.dirs", "the directory is set when the broker is started" },
	{ "log.dir", "the directory is set when the broker is started" },
	{ "node.id", "the id is set when the broker is started" },
	{ "broker.id", "the id is set when the broker is started" },
	{ "broker.rack", "the rack is set when the node joins its cluster" },
	{ "listeners", "listeners are set when the broker is started, or added later" },
	{ "advertised.listeners", "it is set for each listener" },
};

static int kbr_config_unknown(const char *name, const char *of, struct kbr_refusal *why)
{
	unsigned int i;

	for (i = 0; i < ARRAY_SIZE(kbr_configs_refused); i++)
		if (!strcmp(kbr_configs_refused[i].name, name))
			return kbr_refuse(why, -EINVAL, 0, "config %s cannot be set: %s", name,
					  kbr_configs_refused[i].why);
	return kbr_refuse(why, -EINVAL, 0, "%s is not a config of a %s", name, of);
}

bool kbr_throttled_has(const struct kbr_throttled *list, u32 partition, s32 broker)
{
	u64 pair, wanted = kbr_throttled_pair(partition, broker);
	unsigned int i;

	for (i = 0; i < KBR_THROTTLED_MAX; i++) {
		pair = READ_ONCE(list->pair[i]);
		if (pair == wanted)
			return true;
		if (!pair)
			return !i;
	}
	return false;
}

/* Find a broker config, or a broker-wide default of a topic config, by name. Return NULL if it is unknown. */
static const struct kbr_config_def *kbr_broker_config_find(const char *name, bool *of_topics)
{
	unsigned int i;

	for (i = 0; i < ARRAY_SIZE(kbr_broker_configs); i++) {
		if (strcmp(kbr_broker_configs[i].name, name))
			continue;
		*of_topics = false;
		return &kbr_broker_configs[i];
	}
	for (i = 0; i < ARRAY_SIZE(kbr_topic_configs); i++) {
		if (!kbr_topic_configs[i].broker || strcmp(kbr_topic_configs[i].broker, name))
			continue;
		*of_topics = true;
		return &kbr_topic_configs[i];
	}
	return NULL;
}

static u64 kbr_config_ram(void)
{
	return (u64)totalram_pages() << PAGE_SHIFT;
}

void kbr_broker_config_default(struct kbr_broker_config *config)
{
	struct kbr_config_value value = { };
	unsigned int i;

	memset(config, 0, sizeof(*config));
	for (i = 0; i < ARRAY_SIZE(kbr_topic_configs); i++) {
		value.number = kbr_topic_configs[i].initial;
		kbr_config_store(&kbr_topic_configs[i], &config->topic, &value);
	}
	for (i = 0; i < ARRAY_SIZE(kbr_broker_configs); i++) {
		value.number = kbr_broker_configs[i].initial;
		kbr_config_store(&kbr_broker_configs[i], config, &value);
	}
	config->files_max = clamp_t(u64, kbr_config_ram() / KBR_CONFIG_RAM_FOR_FILES, KBR_BROKER_FILES_MAX,
				    KBR_BROKER_PARTITIONS_MAX);
}

/* Coarse names first, so that a finer one that is set too overrides it. */
static int kbr_broker_config_apply_units(struct kbr_broker_config *config,
					 const struct kbr_config_set *set, struct kbr_refusal *why)
{
	unsigned int i;

	for (i = 0; i < ARRAY_SIZE(kbr_config_units); i++) {
		const struct kbr_config_unit *unit = &kbr_config_units[i];
		const char *text = kbr_config_set_get(set, unit->name);
		const struct kbr_config_def *def;
		struct kbr_config_value value;
		bool of_topics;
		int err;

		if (!text)
			continue;
		def = kbr_broker_config_find(unit->target, &of_topics);
		err = kbr_config_parse(def, unit->name, unit->factor, text, &value, why);
		if (err)
			return err;
		kbr_config_store(def, &config->topic, &value);
	}
	return 0;
}

static bool kbr_config_is_unit(const char *name)
{
	unsigned int i;

	for (i = 0; i < ARRAY_SIZE(kbr_config_units); i++)
		if (!strcmp(kbr_config_units[i].name, name))
			return true;
	return false;
}

int kbr_broker_config_apply(struct kbr_broker_config *config, const struct kbr_config_set *set,
			    struct kbr_refusal *why)
{
	unsigned int i;
	int err;

	kbr_broker_config_default(config);
	err = kbr_broker_config_apply_units(config, set, why);
	if (err)
		return err;
	for (i = 0; i < set->count; i++) {
		const struct kbr_config_entry *entry = &set->entries[i];
		const struct kbr_config_def *def;
		struct kbr_config_value value;
		bool of_topics;

		if (kbr_config_is_unit(entry->name))
			continue;
		def = kbr_broker_config_find(entry->name, &of_topics);
		if (!def)
			return kbr_config_unknown(entry->name, "broker", why);
		err = kbr_config_parse(def, entry->name, 1, entry->value, &value, why);
		if (err)
			return err;
		kbr_config_store(def, of_topics ? (void *)&config->topic : config, &value);
	}
	if (config->topic.unclean_election || config->topic.log.tiered)
		return kbr_refuse(why, -EOPNOTSUPP, 0,
				  "config %s can be true for single topics only, not for a broker",
				  config->topic.log.tiered ? "remote.storage.enable" :
							     "unclean.leader.election.enable");
	return 0;
}

int kbr_broker_config_check_together(const struct kbr_broker_config *config, struct kbr_refusal *why)
{
	if (config->share_heartbeat_ms.value >= config->share_session_ms.value)
		return kbr_refuse(why, -EINVAL, 0,
				  "config group.share.heartbeat.interval.ms (%u) must be below group.share.session.timeout.ms (%u)",
				  config->share_heartbeat_ms.value, config->share_session_ms.value);
	if (config->consumer_heartbeat_ms.value < config->consumer_session_ms.value)
		return 0;
	return kbr_refuse(why, -EINVAL, 0,
			  "config group.consumer.heartbeat.interval.ms (%u) must be below group.consumer.session.timeout.ms (%u)",
			  config->consumer_heartbeat_ms.value, config->consumer_session_ms.value);
}

static const struct kbr_config_def *kbr_topic_config_find(const char *name)
{
	unsigned int i;

	for (i = 0; i < ARRAY_SIZE(kbr_topic_configs); i++)
		if (!strcmp(kbr_topic_configs[i].name, name))
			return &kbr_topic_configs[i];
	return NULL;
}

int kbr_topic_config_apply(struct kbr_topic_config *config, const struct kbr_broker_config *broker,
			   const struct kbr_config_set *set, struct kbr_refusal *why)
{
	unsigned int i;
	int err;

	*config = broker->topic;
	for (i = 0; i < set->count; i++) {
		const struct kbr_config_entry *entry = &set->entries[i];
		const struct kbr_config_def *def = kbr_topic_config_find(entry->name);
		struct kbr_config_value value;

		if (!def)
			return kbr_config_unknown(entry->name, "topic", why);
		err = kbr_config_parse(def, entry->name, 1, entry->value, &value, why);
		if (err)
			return err;
		kbr_config_store(def, config, &value);
	}
	/* The broker's default does not compact a tiered topic. */
	if (config->log.tiered && !kbr_config_set_get(set, "cleanup.policy"))
		config->log.compact = false;
	return 0;
}

void kbr_topic_config_publish(struct kbr_topic_config *to, const struct kbr_topic_config *from)
{
	struct kbr_config_value value;
	unsigned int i;

	for (i = 0; i < ARRAY_SIZE(kbr_topic_configs); i++) {
		kbr_config_load(&kbr_topic_configs[i], from, &value);
		kbr_config_store(&kbr_topic_configs[i], to, &value);
	}
}

void kbr_broker_config_publish(struct kbr_broker_config *to, const struct kbr_broker_config *from)
{
	struct kbr_config_value value;
	unsigned int i;

	kbr_topic_config_publish(&to->topic, &from->topic);
	for (i = 0; i < ARRAY_SIZE(kbr_broker_configs); i++) {
		kbr_config_load(&kbr_broker_configs[i], from, &value);
		kbr_config_store(&kbr_broker_configs[i], to, &value);
	}
	smp_store_release(&to->version, to->version + 1);	/* pairs with kbr_group_configs_version() */
}

int kbr_topic_config_known(const char *name, struct kbr_refusal *why)
{
	return kbr_topic_config_find(name) ? 0 : kbr_config_unknown(name, "topic", why);
}

int kbr_broker_config_known(const char *name, struct kbr_refusal *why)
{
	bool of_topics;

	if (kbr_broker_config_find(name, &of_topics) || kbr_config_is_unit(name))
		return 0;
	return kbr_config_unknown(name, "broker", why);
}

bool kbr_broker_config_is_local(const char *name)
{
	bool of_topics;
	const struct kbr_config_def *def = kbr_broker_config_find(name, &of_topics) ?: kbr_topic_config_find(name);

	return def && def->local;
}

int kbr_broker_config_check_memory(const char *name, const char *text, struct kbr_refusal *why)
{
	s64 value, most = kbr_config_ram() / KBR_CONFIG_RAM_PART;
	bool of_topics;
	const struct kbr_config_def *def = kbr_broker_config_find(name, &of_topics);

	/* A value that is not a number is left for kbr_broker_config_apply() to refuse. */
	if (!def || !def->memory || kstrtoll(text, 10, &value))
		return 0;
	most = max(div_s64(most, def->memory), def->initial);
	if (value <= most)
		return 0;
	return kbr_refuse(why, -EINVAL, 0,
			  "with this machine's memory, a client can set %s to at most %lld; 'kbroker broker alter' sets more",
			  name, (long long)most);
}

/* The cluster level from which all brokers accept @text for @def */
static u32 kbr_config_level(const struct kbr_config_def *def, const char *text)
{
	if (def->type == KBR_CONFIG_THROTTLED &&
	    kbr_throttled_parse(text, strlen(text), NULL) > KBR_THROTTLED_MAX)
		return KBR_THROTTLED_LEVEL;
	if (!strcmp(def->name, "remote.storage.enable") && strcmp(text, "false"))
		return KBR_TIER_LEVEL;
	return def->type == KBR_CONFIG_POLICY && !*text ? KBR_NO_POLICY_LEVEL : def->level;
}

int kbr_config_check_level(const struct kbr_config_set *set, u32 level, struct kbr_refusal *why)
{
	const struct kbr_config_def *def;
	unsigned int i;
	bool of_topics;

	for (i = 0; i < set->count; i++) {
		const struct kbr_config_entry *entry = &set->entries[i];

		def = kbr_topic_config_find(entry->name) ?: kbr_broker_config_find(entry->name, &of_topics);
		if (!def)
			continue;
		if (level < kbr_config_level(def, entry->value))
			return kbr_refuse(why, -EOPNOTSUPP, 0,
					  "older brokers would refuse %s=%.20s: run 'kbroker cluster upgrade' once all nodes have this version",
					  entry->name, entry->value);
	}
	return 0;
}

/* Print a config. Lists and texts read back as they were set, which is @text unless it is NULL. */
static void kbr_config_show(const struct kbr_config_def *def, const void *config, const char *text,
			    char *value)
{
	if (text && def->type >= KBR_CONFIG_POLICY)
		strscpy(value, text, KBR_CONFIG_VALUE_MAX + 1);
	else
		kbr_config_print(def, config, value);
}

const char *kbr_topic_config_describe(const struct kbr_topic_config *config,
				      const struct kbr_config_set *set, unsigned int index,
				      char *value, bool *is_default)
{
	const struct kbr_config_def *def;

	*is_default = true;
	if (index >= ARRAY_SIZE(kbr_topic_configs))
		return NULL;
	def = &kbr_topic_configs[index];
	kbr_config_show(def, config, kbr_config_set_get(set, def->name), value);
	*is_default = !kbr_config_set_get(set, def->name);
	return def->broker || !*is_default ? def->name : "";
}

/* Is config @name set, either directly or through an alias in coarser units? */
static bool kbr_broker_config_is_set(const struct kbr_config_set *set, const char *name)
{
	unsigned int i;

	if (kbr_config_set_get(set, name))
		return true;
	for (i = 0; i < ARRAY_SIZE(kbr_config_units); i++)
		if (!strcmp(kbr_config_units[i].target, name) &&
		    kbr_config_set_get(set, kbr_config_units[i].name))
			return true;
	return false;
}

int kbr_broker_config_displace(struct kbr_config_set *del, const struct kbr_config_set *set)
{
	const char *displaced = "";
	unsigned int i;
	int err = 0;

	for (i = 0; !err && i < ARRAY_SIZE(kbr_config_units); i++) {
		const struct kbr_config_unit *unit = &kbr_config_units[i];

		if (kbr_config_set_get(set, unit->name)) {
			displaced = unit->target;
			if (!kbr_config_set_get(set, displaced))
				err = kbr_config_set_put(del, displaced, "");
		} else if (!strcmp(unit->target, displaced)) {
			err = kbr_config_set_put(del, unit->name, "");
		}
	}
	return err;
}

void kbr_broker_config_yield(struct kbr_config_set *below, const struct kbr_config_set *above)
{
	unsigned int i;

	for (i = 0; i < above->count; i++)
		kbr_config_set_del(below, above->entries[i].name);
	for (i = 0; i < ARRAY_SIZE(kbr_config_units); i++) {
		if (!kbr_broker_config_is_set(above, kbr_config_units[i].target))
			continue;
		kbr_config_set_del(below, kbr_config_units[i].target);
		kbr_config_set_del(below, kbr_config_units[i].name);
	}
}

int kbr_broker_config_overlay(struct kbr_config_set *to, const struct kbr_config_set *below,
			      const struct kbr_config_set *above)
{
	int err = kbr_config_set_copy(to, below);
	unsigned int i;

	if (!err)
		kbr_broker_config_yield(to, above);
	for (i = 0; !err && i < above->count; i++)
		err = kbr_config_set_put(to, above->entries[i].name, above->entries[i].value);
	if (err)
		kbr_config_set_free(to);
	return err;
}

const char *kbr_topic_config_default(const struct kbr_broker_config *config,
				     const struct kbr_config_set *set, unsigned int index,
				     char *value, bool *is_default)
{
	return kbr_broker_config_describe(config, set, ARRAY_SIZE(kbr_broker_configs) + index,
					  value, is_default);
}

const char *kbr_broker_config_describe(const struct kbr_broker_config *config,
				       const struct kbr_config_set *set, unsigned int index,
				       char *value, bool *is_default)
{
	const struct kbr_config_def *def;
	const char *name;

	*is_default = true;
	if (index < ARRAY_SIZE(kbr_broker_configs)) {
		def = &kbr_broker_configs[index];
		name = def->name;
		kbr_config_show(def, config, kbr_config_set_get(set, name), value);
	} else {
		index -= ARRAY_SIZE(kbr_broker_configs);
		if (index >= ARRAY_SIZE(kbr_topic_configs))
			return NULL;
		def = &kbr_topic_configs[index];
		name = def->broker;
		kbr_config_show(def, &config->topic, name ? kbr_config_set_get(set, name) : NULL,
				value);
	}
	*is_default = !name || !kbr_broker_config_is_set(set, name);
	return name;
}

const char *kbr_broker_config_unit(const struct kbr_broker_config *config,
				   const struct kbr_config_set *set, unsigned int index,
				   char *value, bool *is_default)
{
	const struct kbr_config_unit *unit;
	const char *text;
	bool of_topics;

	*is_default = true;
	if (index >= ARRAY_SIZE(kbr_config_units))
		return NULL;
	unit = &kbr_config_units[index];
	text = kbr_config_set_get(set, unit->name);
	*is_default = !text;
	strscpy(value, text ?: "", KBR_CONFIG_VALUE_MAX + 1);
	/* Only the aliases in hours show a default, as in Kafka. */
	if (!text && unit->factor == KBR_HOUR_MS)
		snprintf(value, KBR_CONFIG_VALUE_MAX + 1, "%lld",
			 div_s64(kbr_broker_config_find(unit->target, &of_topics)->initial, KBR_HOUR_MS));
	return unit->name;
}
