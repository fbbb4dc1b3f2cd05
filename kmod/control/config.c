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
#define TOPIC(field)	offsetof(struct kbr_topic_config, field)
#define UNUSED(field)	TOPIC(unused.field)
#define BROKER(field)	offsetof(struct kbr_broker_config, field)

/*
 * Sorted by name, but the rows without a broker-wide default come last. The comment above a row is what users
 * read about the config: run tools/configs/generate after a change. "Unused:" says why it has no effect.
 */
static const struct kbr_config_def kbr_topic_configs[] = {
	/*
	 * The retention policy for old records. ``delete`` deletes whole segments, according to
	 * ``retention.ms`` and ``retention.bytes``. ``compact`` retains the latest record for each
	 * key, and requires every record to have a key. A cluster accepts ``compact`` only for
	 * individual topics. With an empty value, no record is removed.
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
	 * Batches are stored as their producer compressed them, regardless of this value. Any value
	 * other than ``producer`` causes a warning from the command or in the kernel log.
	 * Kafka: recompresses the batches, or stores them uncompressed, unless this is
	 * ``producer``.
	 */
	{ "compression.type", "compression.type", KBR_CONFIG_CHOICE, UNUSED(compression_type),
	  .words = { "producer", "uncompressed", "gzip", "snappy", "lz4", "zstd" } },
	/* Unused: batches are stored as their producer compressed them */
	{ "compression.zstd.level", "compression.zstd.level", KBR_CONFIG_S64,
	  UNUSED(compression_zstd_level), -131072, 22, 3 },
	/*
	 * The time to retain a tombstone (a record without a value, which deletes its key), so that
	 * lagging consumers see the deletion. The time starts when compaction first reaches the
	 * tombstone. In a cluster, the tombstone is also retained until all replicas, including
	 * offline ones, have compacted the records that it deletes. Applies only to compacted
	 * topics.
	 * Kafka: does not wait for other replicas.
	 */
	{ "delete.retention.ms", "log.cleaner.delete.retention.ms", KBR_CONFIG_S64,
	  TOPIC(log.delete_retention_ms), 0, S64_MAX, 24 * KBR_HOUR_MS },
	/*
	 * The maximum time that a write to a device waits for its records to be acknowledged. The
	 * write then fails with ``ETIMEDOUT``, but the records may still be committed later.
	 * Kafka: a config of the producer, not of the topic.
	 */
	{ "delivery.timeout.ms", "delivery.timeout.ms", KBR_CONFIG_S64, TOPIC(delivery_timeout_ms),
	  1, INT_MAX, 120000 },
	/* Unused: only an administrator can choose the dead-letter topic of a share group */
	{ "errors.deadletterqueue.group.enable", "errors.deadletterqueue.group.enable",
	  KBR_CONFIG_BOOL, UNUSED(errors_deadletterqueue_group_enable) },
	/*
	 * The time for which the files of a deleted segment stay on disk, renamed to ``*.deleted``.
	 * The next retention check after that time removes them. If set on a topic, it also limits
	 * how long the topic can be restored after its deletion.
	 */
	{ "file.delete.delay.ms", "log.segment.delete.delay.ms", KBR_CONFIG_S64,
	  TOPIC(log.file_delete_delay_ms), 0, S64_MAX, 60000 },
	/*
	 * With ``flush.policy=async``, the number of records that a partition accumulates before
	 * they are flushed to disk. It has no effect with ``sync``.
	 * Unit: records
	 */
	{ "flush.messages", "log.flush.interval.messages", KBR_CONFIG_S64, TOPIC(flush_messages),
	  1, S64_MAX, S64_MAX },
	/*
	 * With ``flush.policy=async``, a value below 5000 flushes records to disk right after they
	 * are appended. With 5000 or more, they are flushed within five seconds. It has no effect
	 * with ``sync``.
	 * Kafka: leaves flushing to the operating system by default.
	 */
	{ "flush.ms", "log.flush.interval.ms", KBR_CONFIG_S64, TOPIC(flush_ms), 0, S64_MAX, S64_MAX },
	/*
	 * When a record is considered stored. With ``sync``, it must be on disk. With ``async``, it
	 * only has to be in the page cache, so a machine crash can lose the last few seconds of
	 * records. In a cluster, ``async`` can be set only for individual topics.
	 * Kafka: has no such config and acknowledges as with ``async``.
	 */
	{ "flush.policy", "log.flush.policy", KBR_CONFIG_WORD, TOPIC(flush_async),
	  .words = { "sync", "async" } },
	/*
	 * The replicas that are throttled by the broker's ``follower.replication.throttled.rate``
	 * while they catch up. Each pair consists of a partition and the follower's node id. If a
	 * Kafka client sets a list of more than 1023 characters, it is stored as ``*``.
	 * Kafka: defaults to an empty list, which throttles no replica, and has no broker-wide
	 * default. kbroker treats an empty list as ``none``.
	 */
	{ "follower.replication.throttled.replicas", "follower.replication.throttled.replicas",
	  KBR_CONFIG_THROTTLED, TOPIC(follower_throttled) },
	/*
	 * The minimum number of bytes of records between two entries of a segment's offset index.
	 * Smaller values speed up offset lookups, but make the index larger.
	 */
	{ "index.interval.bytes", "log.index.interval.bytes", KBR_CONFIG_U32,
	  TOPIC(log.index_interval_bytes), 0, INT_MAX, 4096 },
	/*
	 * The replicas that are throttled by the broker's ``leader.replication.throttled.rate``
	 * while they send records to followers that are catching up. Each pair consists of a
	 * partition and the leader's node id. If a Kafka client sets a list of more than 1023
	 * characters, it is stored as ``*``.
	 * Kafka: defaults to an empty list, which throttles no replica, and has no broker-wide
	 * default. kbroker treats an empty list as ``none``.
	 */
	{ "leader.replication.throttled.replicas", "leader.replication.throttled.replicas",
	  KBR_CONFIG_THROTTLED, TOPIC(leader_throttled) },
	/*
	 * With ``remote.storage.enable``, the size of the log to retain on the local disk. The
	 * oldest local segment is deleted if it has been uploaded, and at least this much remains
	 * without it. -1 means no limit, and -2 uses ``retention.bytes``.
	 */
	{ "local.retention.bytes", "log.local.retention.bytes", KBR_CONFIG_S64,
	  TOPIC(log.local_retention_bytes), -2, S64_MAX, -2 },
	/*
	 * With ``remote.storage.enable``, the time to retain records on the local disk. A local
	 * segment is deleted once it has been uploaded and its newest record is older than this. -1
	 * means no limit, and -2 uses ``retention.ms``.
	 */
	{ "local.retention.ms", "log.local.retention.ms", KBR_CONFIG_S64,
	  TOPIC(log.local_retention_ms), -2, S64_MAX, -2 },
	/*
	 * The time after which an uncompacted record makes its partition eligible for compaction,
	 * even if ``min.cleanable.dirty.ratio`` is not reached. The active segment is never
	 * compacted, so this config also limits ``segment.ms``. If no further record arrives, the
	 * segment is rolled only by the next retention check, which can delay compaction by up to
	 * ``log.retention.check.interval.ms``. The cleaner then finds the partition after up to
	 * ``log.cleaner.backoff.ms``. Applies only to compacted topics.
	 */
	{ "max.compaction.lag.ms", "log.cleaner.max.compaction.lag.ms", KBR_CONFIG_S64,
	  TOPIC(log.compaction_lag_ms_max), 1, S64_MAX, S64_MAX },
	/*
	 * The maximum uncompressed size of a record in a compressed batch. A whole batch can never
	 * expand to more than 32 MiB.
	 * Kafka: also fails to compact or search larger records that are already stored.
	 */
	{ "max.decompressed.message.bytes", "max.decompressed.message.bytes", KBR_CONFIG_U32,
	  TOPIC(packed_record_max), 1, INT_MAX - 8, INT_MAX - 8 },
	/*
	 * The largest record batch that the topic accepts, measured after compression.
	 * Kafka: has no upper limit for this config.
	 */
	{ "max.message.bytes", "message.max.bytes", KBR_CONFIG_U32, TOPIC(log.batch_bytes_max),
	  0, KBR_BATCH_BYTES_MAX, 1048588 },
	/* Unused: for clients older than Kafka 0.11 */
	{ "message.downconversion.enable", "log.message.downconversion.enable", KBR_CONFIG_BOOL,
	  UNUSED(message_downconversion_enable), .initial = 1 },
	/*
	 * The maximum time by which a record's timestamp may be ahead of the broker's clock.
	 * Records with later timestamps are rejected. It has no effect with
	 * ``message.timestamp.type=LogAppendTime``.
	 */
	{ "message.timestamp.after.max.ms", "log.message.timestamp.after.max.ms", KBR_CONFIG_S64,
	  TOPIC(log.timestamp_after_max_ms), 0, S64_MAX, KBR_HOUR_MS },
	/*
	 * The maximum time by which a record's timestamp may be behind the broker's clock. Records
	 * with earlier timestamps are rejected. It has no effect with
	 * ``message.timestamp.type=LogAppendTime``.
	 */
	{ "message.timestamp.before.max.ms", "log.message.timestamp.before.max.ms", KBR_CONFIG_S64,
	  TOPIC(log.timestamp_before_max_ms), 0, S64_MAX, S64_MAX },
	/*
	 * Whether a record's timestamp is set by the producer (``CreateTime``), or by the leader
	 * when it appends the record (``LogAppendTime``).
	 */
	{ "message.timestamp.type", "log.message.timestamp.type", KBR_CONFIG_WORD,
	  TOPIC(log.append_time), .words = { "CreateTime", "LogAppendTime" } },
	/*
	 * A partition is eligible for compaction when more than this fraction of its bytes was
	 * written since the last compaction. Smaller values save disk space, but rewrite old
	 * records more often. Applies only to compacted topics.
	 */
	{ "min.cleanable.dirty.ratio", "log.cleaner.min.cleanable.ratio", KBR_CONFIG_RATIO,
	  TOPIC(log.dirty_ratio_min), 0, KBR_RATIO_UNIT, 500000000 },
	/*
	 * The minimum time for which a record remains uncompacted, so that consumers can read it
	 * even if a newer record has the same key. Applies only to compacted topics.
	 */
	{ "min.compaction.lag.ms", "log.cleaner.min.compaction.lag.ms", KBR_CONFIG_S64,
	  TOPIC(log.compaction_lag_ms_min), 0, S64_MAX, 0 },
	/*
	 * The minimum number of in-sync replicas for a write with ``acks=all`` to be accepted, and
	 * for one with ``acks=1`` unless the topic has ``flush.policy=async``. It is capped at the
	 * number of replicas. In a cluster, only the topic's own value applies: a new topic copies
	 * the value of the broker that creates it, and keeps it if the broker's value changes.
	 * Kafka: uses 1 if it is not set. In a kbroker cluster, a topic with 3 or more replicas
	 * then requires a majority of them.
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
	 * Whether uploads are paused for a tiered topic. Its remote records stay readable, and
	 * local retention deletes nothing.
	 * Kafka: also requires the local retention to equal the total retention.
	 */
	{ "remote.log.copy.disable", "remote.log.copy.disable", KBR_CONFIG_BOOL,
	  TOPIC(log.copy_disabled) },
	/*
	 * Whether ``remote.storage.enable`` may be set to ``false`` again, which deletes the
	 * records that exist only in remote storage.
	 */
	{ "remote.log.delete.on.disable", "remote.log.delete.on.disable", KBR_CONFIG_BOOL,
	  TOPIC(tier_deletes) },
	/*
	 * Whether the topic uses tiered storage. Its records are then uploaded to
	 * ``remote.log.storage.location``. ``local.retention.ms`` and ``local.retention.bytes``
	 * limit the part on the local disk, while ``retention.ms`` and ``retention.bytes`` cover
	 * both tiers. It can be ``true`` only for individual topics, and not for compacted ones.
	 */
	{ "remote.storage.enable", "remote.storage.enable", KBR_CONFIG_BOOL, TOPIC(log.tiered) },
	/*
	 * The size of the log to retain for each partition. The oldest segment is deleted if at
	 * least this much remains without it. -1 means no limit.
	 */
	{ "retention.bytes", "log.retention.bytes", KBR_CONFIG_S64, TOPIC(log.retention_bytes),
	  -1, S64_MAX, -1 },
	/*
	 * The time to retain records. A segment is deleted once this has passed since both its last
	 * record's arrival and its newest timestamp, or later if the clock has jumped or
	 * ``retention.hold.groups`` holds the segment. -1 means no limit. While neither the topic
	 * nor its broker sets this, every group holds the records that it has not finished. A topic
	 * named ``dlq.*`` or with ``dead.letter.source`` ignores the broker's retention by default.
	 * Kafka: never waits for a group.
	 */
	{ "retention.ms", "log.retention.ms", KBR_CONFIG_S64, TOPIC(log.retention_ms),
	  -1, S64_MAX, 168 * KBR_HOUR_MS },
	/*
	 * The maximum size of a segment file. A new segment is rolled before the active one would
	 * exceed this size, so it also limits the size of a batch. Retention deletes only whole
	 * segments.
	 * Kafka: requires at least 1 MiB.
	 */
	{ "segment.bytes", "log.segment.bytes", KBR_CONFIG_U32, TOPIC(log.segment_bytes),
	  KBR_SEGMENT_BYTES_MIN, KBR_SEGMENT_BYTES_MAX, 1 << 30 },
	/*
	 * The maximum size of a segment's index. A new segment is rolled when an index of the
	 * active one reaches this size.
	 * Kafka: also preallocates the indexes of a new segment with this size.
	 */
	{ "segment.index.bytes", "log.index.size.max.bytes", KBR_CONFIG_U32,
	  TOPIC(log.index_bytes_max), 96, INT_MAX, 10 << 20 },
	/*
	 * The maximum random time that is subtracted from ``segment.ms`` for each segment, so that
	 * partitions do not all roll at the same time. It is capped at ``segment.ms``.
	 */
	{ "segment.jitter.ms", "log.roll.jitter.ms", KBR_CONFIG_S64, TOPIC(log.segment_jitter_ms),
	  0, S64_MAX, 0 },
	/*
	 * The time after which a new segment is rolled even if the active one is not full, so that
	 * retention can delete, or compaction can clean, the old one. The segment is rolled when a
	 * record arrives that is this much newer than its first records. Otherwise it is rolled by
	 * the first retention check after it has reached this age, up to
	 * ``log.retention.check.interval.ms`` later. In a compacted topic,
	 * ``max.compaction.lag.ms`` applies instead if it is shorter.
	 * Kafka: rolls an old segment only when the next record arrives.
	 */
	{ "segment.ms", "log.roll.ms", KBR_CONFIG_S64, TOPIC(log.segment_ms),
	  1, S64_MAX, 168 * KBR_HOUR_MS },
	/*
	 * Whether a replica that may be missing committed records can be elected leader as a last
	 * resort. The missing records are then lost.
	 * Kafka: also allows ``true`` for the whole broker. kbroker allows it only for individual
	 * topics.
	 */
	{ "unclean.leader.election.enable", "unclean.leader.election.enable", KBR_CONFIG_BOOL,
	  TOPIC(unclean_election) },
	/*
	 * The topic whose failed jobs are stored in this topic. A reader needs permission to read
	 * both topics. While the source topic does not exist, only administrators can read this
	 * one. The broker sets this config on the dead-letter topics that it creates. It is listed
	 * only while it is set.
	 * Kafka: has no such config.
	 */
	{ "dead.letter.source", NULL, KBR_CONFIG_LABEL, TOPIC(dead_source), .local = true },
	/*
	 * Makes the topic a mirror, which rejects producers and stores records at the offsets that
	 * they have in the source. ``kbroker mirror`` and ``kbroker restore`` set it to a name that
	 * identifies them, and delete it when they make the topic writable. It is listed only while
	 * it is set.
	 * Kafka: has no such config.
	 */
	{ "mirror.source", NULL, KBR_CONFIG_LABEL, TOPIC(mirror), .local = true },
	/*
	 * The folder of a tiered topic in remote storage, if it is not named after the topic's id.
	 * ``kbroker restore`` and ``kbroker tier attach`` set it, so that a new topic continues
	 * from the records of a lost topic. It is listed only while it is set.
	 * Kafka: has no such config.
	 */
	{ "remote.storage.id", NULL, KBR_CONFIG_LABEL, TOPIC(tier_id), .local = true },
	/*
	 * The consumer groups and queues that ``retention.ms`` waits for. A segment is deleted only
	 * when each of them has committed or finished all its records, or after
	 * ``retention.hold.max.ms``. A group without a position holds all records, and the offsets
	 * that a listed group has committed for the topic do not expire. ``__mirror:NAME`` stands
	 * for a mirror that forwards the topic, and ``__backup:NAME`` for the backups with
	 * ``--hold NAME``. ``retention.bytes`` and the explicit deletion of records still apply. It
	 * cannot be set on a compacted topic. It is listed only while it is set.
	 * Kafka: has no such config.
	 */
	{ "retention.hold.groups", NULL, KBR_CONFIG_GROUPS, TOPIC(log.hold) },
	/*
	 * The maximum time for which an unfinished segment is held by an idle group, by that of a
	 * user who may only read the topic, or by one in ``retention.hold.groups``.
	 * ``retention.ms`` applies again once both the segment's newest record and its last write
	 * are older than this. -1 means no limit. It is listed only while it is set.
	 * Kafka: has no such config.
	 */
	{ "retention.hold.max.ms", NULL, KBR_CONFIG_S64, TOPIC(log.hold_ms),
	  -1, S64_MAX, KBR_HOLD_MS_DEFAULT },
};

/* Sorted by name; the broker-wide defaults of topics come from the table above. */
static const struct kbr_config_def kbr_broker_configs[] = {
	/*
	 * Whether all clients may use the topics, consumer groups and transactional ids that have
	 * no ACL. Applies only if ``authorizer.class.name`` is set.
	 */
	{ "allow.everyone.if.no.acl.found", NULL, KBR_CONFIG_BOOL, BROKER(acl_allow_unnamed), .local = true },
	/*
	 * Enables ACLs for Kafka clients. If it is empty, access is controlled by the owner, group
	 * and mode of each topic. The short name ``StandardAuthorizer`` is also accepted. In a
	 * cluster, set it for all brokers (``kbroker broker alter --all-brokers``).
	 * Kafka: also accepts custom classes.
	 */
	{ "authorizer.class.name", NULL, KBR_CONFIG_WORD, BROKER(acl_enabled),
	  .words = { "", "org.apache.kafka.metadata.authorizer.StandardAuthorizer" }, .local = true },
	/*
	 * The interval at which offsets are committed for a consumer group that reads through
	 * devices (``/dev/kbroker/TOPIC/@GROUP``).
	 * Kafka: a config of the consumer, not of the broker.
	 */
	{ "auto.commit.interval.ms", NULL, KBR_CONFIG_U32, BROKER(auto_commit_ms), 10, INT_MAX, 5000 },
	/*
	 * Whether a topic is created automatically when a Kafka client requests it and it does not
	 * exist.
	 */
	{ "auto.create.topics.enable", NULL, KBR_CONFIG_BOOL, BROKER(auto_create_topics), .initial = 1 },
	/*
	 * The time after which an idle connection is closed, unless the client is waiting for a
	 * response.
	 */
	{ "connections.max.idle.ms", NULL, KBR_CONFIG_S64, BROKER(connections_idle_ms),
	  1, S64_MAX, 600000 },
	/*
	 * The maximum time for which a client of a SASL listener may use a connection before it
	 * must reauthenticate. Current clients do so automatically. The connections of other
	 * clients are closed at their next request, or after 30 to 40 seconds without a request.
	 * The same applies to connections that are older than a newly set limit. 0 means no limit.
	 * A session that was authenticated with a token also ends when the token expires.
	 */
	{ "connections.max.reauth.ms", NULL, KBR_CONFIG_S64, BROKER(connections_reauth_ms),
	  0, S64_MAX, 0 },
	/*
	 * The maximum time that a stopping broker of a cluster waits for other brokers to become
	 * the leaders of its partitions. With 0, it does not wait.
	 * Kafka: has no such config, and waits for up to five minutes.
	 */
	{ "controlled.shutdown.timeout.ms", NULL, KBR_CONFIG_U32, BROKER(controlled_shutdown_ms),
	  0, INT_MAX, 10000 },
	/*
	 * The maximum time for which a broker of a cluster serves clients after the controller last
	 * confirmed its users and permissions. After that, it closes the connections of Kafka
	 * clients, and only root can open its devices. Open devices and replication are not
	 * affected. Unless it is set, the limit applies only from level %KBR_ABSENCE_LEVEL and with
	 * three or more voters, and without ACLs only to clients with a login or a certificate.
	 * Kafka: has no such config.
	 */
	{ "controller.absence.max.ms", NULL, KBR_CONFIG_S64, BROKER(controller_absence_ms),
	  5000, S64_MAX, 30000, .local = true },
	/*
	 * The replication factor for topics that are created through this broker without one. A
	 * standalone broker accepts only 1.
	 * Unit: replicas
	 * Kafka: uses 1 if it is not set. A kbroker cluster then uses 3, or the number of brokers
	 * if that is lower.
	 */
	{ "default.replication.factor", NULL, KBR_CONFIG_U32, BROKER(default_replication_factor),
	  1, 32767, 1 },
	/*
	 * Whether Kafka clients may use DeleteRecords on topics with ``cleanup.policy=compact``,
	 * which can remove the current value of a key. If ``false``, they get POLICY_VIOLATION. The
	 * value on the partition's leader applies. ``kbroker partition delete-records`` does not
	 * need this config.
	 * Kafka: has no such config, and always rejects the request.
	 */
	{ "delete.records.compacted.enable", NULL, KBR_CONFIG_BOOL, BROKER(delete_compacted) },
	/*
	 * The time for which the records of a deleted topic stay on disk, so that
	 * ``kbroker topic undelete`` can restore it. It also applies to a replica that was moved to
	 * another broker. The records are not kept longer than the topic's ``retention.ms``, unless
	 * its only cleanup policy is ``compact``. When the disk is full, they are removed earlier,
	 * oldest first. With 0, they are removed immediately; with -1, only when the disk is full.
	 * Kafka: has no such config, removes the records after ``file.delete.delay.ms`` and cannot
	 * restore them.
	 */
	{ "deleted.topic.retention.ms", NULL, KBR_CONFIG_S64, BROKER(deleted_retention_ms),
	  -1, S64_MAX, 72 * KBR_HOUR_MS },
	/*
	 * The maximum number of bytes of records in a Fetch response. A single batch that is larger
	 * is still returned.
	 */
	{ "fetch.max.bytes", NULL, KBR_CONFIG_U32, BROKER(fetch_bytes_max), 1024, INT_MAX, 57671680 },
	/*
	 * The maximum rate at which this broker fetches records for out-of-sync replicas, in total
	 * for all leaders. In-sync replicas are never throttled.
	 * Unit: bytes per second
	 */
	{ "follower.replication.throttled.rate", NULL, KBR_CONFIG_S64,
	  BROKER(follower_throttle_rate), 1, KBR_THROTTLE_NONE, KBR_THROTTLE_NONE },
	/*
	 * The assignors that members with ``group.protocol=consumer`` can choose from. The first
	 * one is the default.
	 * Kafka: also accepts custom classes.
	 */
	{ "group.consumer.assignors", NULL, KBR_CONFIG_CHOICE, BROKER(consumer_assignors),
	  .words = { "uniform,range", "uniform", "range,uniform", "range" } },
	/*
	 * The heartbeat interval for members with ``group.protocol=consumer``, which receive their
	 * assignment in the heartbeat response. It must be lower than
	 * ``group.consumer.session.timeout.ms``. A group can override it with
	 * ``consumer.heartbeat.interval.ms``.
	 */
	{ "group.consumer.heartbeat.interval.ms", NULL, KBR_CONFIG_U32,
	  BROKER(consumer_heartbeat_ms.value), 1, INT_MAX, KBR_CONSUMER_HEARTBEAT_MS },
	/* The maximum ``consumer.heartbeat.interval.ms`` that a group can set. */
	{ "group.consumer.max.heartbeat.interval.ms", NULL, KBR_CONFIG_U32,
	  BROKER(consumer_heartbeat_ms.max), 1, INT_MAX, KBR_HOUR_MS },
	/* The maximum ``consumer.session.timeout.ms`` that a group can set. */
	{ "group.consumer.max.session.timeout.ms", NULL, KBR_CONFIG_U32,
	  BROKER(consumer_session_ms.max), 1, INT_MAX, KBR_HOUR_MS },
	/*
	 * The maximum number of members in a group with ``group.protocol=consumer``.
	 * ``group.max.size`` applies instead if it is lower. It is capped at 5000.
	 * Unit: members
	 */
	{ "group.consumer.max.size", NULL, KBR_CONFIG_U32, BROKER(consumer_size_max),
	  1, INT_MAX, INT_MAX },
	/* The minimum ``consumer.heartbeat.interval.ms`` that a group can set. */
	{ "group.consumer.min.heartbeat.interval.ms", NULL, KBR_CONFIG_U32,
	  BROKER(consumer_heartbeat_ms.min), 1, INT_MAX, 10 },
	/* The minimum ``consumer.session.timeout.ms`` that a group can set. */
	{ "group.consumer.min.session.timeout.ms", NULL, KBR_CONFIG_U32,
	  BROKER(consumer_session_ms.min), 1, INT_MAX, 100 },
	/*
	 * The time after which a member with ``group.protocol=consumer`` is removed if it sends no
	 * heartbeat. A group can override it with ``consumer.session.timeout.ms``.
	 */
	{ "group.consumer.session.timeout.ms", NULL, KBR_CONFIG_U32,
	  BROKER(consumer_session_ms.value), 1, INT_MAX, KBR_CONSUMER_SESSION_MS },
	/*
	 * The time that the coordinator waits for more members to join an empty group before the
	 * first rebalance. Each new member restarts the wait.
	 */
	{ "group.initial.rebalance.delay.ms", NULL, KBR_CONFIG_U32, BROKER(group_delay_ms),
	  0, INT_MAX, 3000 },
	/* The maximum ``session.timeout.ms`` that a member of a consumer group may request. */
	{ "group.max.session.timeout.ms", NULL, KBR_CONFIG_U32, BROKER(group_session_ms_max),
	  1, INT_MAX, 1800000 },
	/*
	 * The maximum number of members in a consumer group. It is capped at 5000.
	 * Unit: members
	 */
	{ "group.max.size", NULL, KBR_CONFIG_U32, BROKER(group_size_max), 1, INT_MAX, INT_MAX },
	/*
	 * The maximum memory for the members and offsets of all consumer groups. At the limit, new
	 * members wait, and commits for additional partitions are rejected. Members can use at most
	 * half of it, and offsets at most seven eighths. A single client is rejected earlier, to
	 * leave room for other clients.
	 * Kafka: has no such limit.
	 */
	{ "group.memory.max.bytes", NULL, KBR_CONFIG_U64, BROKER(group_memory_max),
	  1 << 16, 1LL << 40, 256 << 20, .memory = 1 },
	/* The minimum ``session.timeout.ms`` that a member of a consumer group may request. */
	{ "group.min.session.timeout.ms", NULL, KBR_CONFIG_U32, BROKER(group_session_ms_min),
	  1, INT_MAX, 6000 },
	/* The default ``share.delivery.count.limit`` for share groups. */
	{ "group.share.delivery.count.limit", NULL, KBR_CONFIG_U32, BROKER(share_deliveries.value),
	  1, 1000, 5 },
	/*
	 * The maximum time that ``kbroker broker stop`` waits for workers and share consumers to
	 * finish the jobs that the shutdown would interrupt. No such jobs are delivered in the
	 * meantime. With 0, it does not wait. For more than a minute, also raise
	 * ``TimeoutStopSec=`` of ``kbroker.service``. A planned leader change waits equally long
	 * for the jobs of its partition.
	 * Kafka: has no such config.
	 */
	{ "group.share.drain.timeout.ms", NULL, KBR_CONFIG_U32, BROKER(share_drain_ms),
	  0, KBR_HOUR_MS, 10000 },
	/* The default ``share.heartbeat.interval.ms`` for share groups. */
	{ "group.share.heartbeat.interval.ms", NULL, KBR_CONFIG_U32, BROKER(share_heartbeat_ms.value),
	  1, INT_MAX, 5000 },
	/* The maximum ``share.delivery.count.limit`` that a share group can set. */
	{ "group.share.max.delivery.count.limit", NULL, KBR_CONFIG_U32, BROKER(share_deliveries.max),
	  1, 1000, 1000 },
	/* The maximum ``share.heartbeat.interval.ms`` that a share group can set. */
	{ "group.share.max.heartbeat.interval.ms", NULL, KBR_CONFIG_U32, BROKER(share_heartbeat_ms.max),
	  1, INT_MAX, KBR_HOUR_MS },
	/* The maximum ``share.partition.max.record.locks`` that a share group can set. */
	{ "group.share.max.partition.max.record.locks", NULL, KBR_CONFIG_U32, BROKER(share_jobs.max),
	  1, KBR_SHARE_JOBS_MAX, KBR_SHARE_JOBS_MAX },
	/* The maximum ``share.record.lock.duration.ms`` that a share group can set. */
	{ "group.share.max.record.lock.duration.ms", NULL, KBR_CONFIG_U32, BROKER(share_lock_ms.max),
	  1, KBR_HOUR_MS, KBR_HOUR_MS },
	/* The maximum ``share.session.timeout.ms`` that a share group can set. */
	{ "group.share.max.session.timeout.ms", NULL, KBR_CONFIG_U32, BROKER(share_session_ms.max),
	  1, INT_MAX, KBR_HOUR_MS },
	/*
	 * The maximum number of Kafka share consumers that can fetch from this broker at the same
	 * time.
	 * Unit: sessions
	 */
	{ "group.share.max.share.sessions", NULL, KBR_CONFIG_U32, BROKER(share_sessions_max),
	  1, INT_MAX, 2000, .memory = 4096 },
	/*
	 * The maximum number of Kafka share consumers in a share group.
	 * Unit: members
	 */
	{ "group.share.max.size", NULL, KBR_CONFIG_U32, BROKER(share_max_size),
	  1, 1000, 200 },
	/* The minimum ``share.delivery.count.limit`` that a share group can set. */
	{ "group.share.min.delivery.count.limit", NULL, KBR_CONFIG_U32, BROKER(share_deliveries.min),
	  1, 1000, 1 },
	/* The minimum ``share.heartbeat.interval.ms`` that a share group can set. */
	{ "group.share.min.heartbeat.interval.ms", NULL, KBR_CONFIG_U32, BROKER(share_heartbeat_ms.min),
	  1, INT_MAX, 10 },
	/* The minimum ``share.partition.max.record.locks`` that a share group can set. */
	{ "group.share.min.partition.max.record.locks", NULL, KBR_CONFIG_U32, BROKER(share_jobs.min),
	  1, KBR_SHARE_JOBS_MAX, 1 },
	/* The minimum ``share.record.lock.duration.ms`` that a share group can set. */
	{ "group.share.min.record.lock.duration.ms", NULL, KBR_CONFIG_U32, BROKER(share_lock_ms.min),
	  1, KBR_HOUR_MS, 1000 },
	/* The minimum ``share.session.timeout.ms`` that a share group can set. */
	{ "group.share.min.session.timeout.ms", NULL, KBR_CONFIG_U32, BROKER(share_session_ms.min),
	  1, INT_MAX, 100 },
	/* The default ``share.partition.max.record.locks`` for share groups. */
	{ "group.share.partition.max.record.locks", NULL, KBR_CONFIG_U32, BROKER(share_jobs.value),
	  1, KBR_SHARE_JOBS_MAX, 2000 },
	/* The default ``share.record.lock.duration.ms`` for share groups. */
	{ "group.share.record.lock.duration.ms", NULL, KBR_CONFIG_U32, BROKER(share_lock_ms.value),
	  1, KBR_HOUR_MS, 30000 },
	/* The default ``share.session.timeout.ms`` for share groups. */
	{ "group.share.session.timeout.ms", NULL, KBR_CONFIG_U32, BROKER(share_session_ms.value),
	  1, INT_MAX, 45000 },
	/*
	 * The maximum rate at which this broker sends records to out-of-sync followers, in total
	 * for all of them. In-sync followers are never throttled.
	 * Unit: bytes per second
	 */
	{ "leader.replication.throttled.rate", NULL, KBR_CONFIG_S64,
	  BROKER(leader_throttle_rate), 1, KBR_THROTTLE_NONE, KBR_THROTTLE_NONE },
	/*
	 * Whether a listener that other machines can reach must require a password or a certificate
	 * (``--sasl``, ``--client-ca``). If ``true``, a standalone broker refuses to open such a
	 * listener without authentication. In a cluster, that listener serves only the other
	 * brokers. The configuration file in the packages enables this config.
	 * Kafka: has no such config.
	 */
	{ "listeners.require.authentication", NULL, KBR_CONFIG_BOOL, BROKER(require_authentication),
	  .local = true },
	/* The time that the cleaner sleeps when there are no partitions to compact. */
	{ "log.cleaner.backoff.ms", NULL, KBR_CONFIG_S64, BROKER(cleaner_backoff_ms),
	  0, INT_MAX, 15000 },
	/*
	 * The maximum memory for the deduplication of keys while a partition is compacted. Each key
	 * needs 32 bytes. If there are more new keys than fit, compaction takes several passes.
	 * Unit: bytes
	 * Kafka: 128 MiB.
	 */
	{ "log.cleaner.dedupe.buffer.size", NULL, KBR_CONFIG_U64, BROKER(cleaner_map_bytes),
	  1 << 16, 1LL << 32, 32 << 20, .memory = 1 },
	/* Whether compaction is enabled. If ``false``, compacted topics keep growing. */
	{ "log.cleaner.enable", NULL, KBR_CONFIG_BOOL, BROKER(cleaner_enable), .initial = 1 },
	/*
	 * The maximum rate of compaction, as the sum of its reads and writes. While writers are
	 * waiting for the disk, compaction also throttles itself to a twelfth of the disk's time,
	 * or to half of it once compaction has fallen behind.
	 * Unit: bytes per second
	 */
	{ "log.cleaner.io.max.bytes.per.second", NULL, KBR_CONFIG_S64, BROKER(cleaner_rate),
	  1, KBR_THROTTLE_NONE, KBR_THROTTLE_NONE },
	/*
	 * The interval at which the broker saves the recovery point of each log, up to which the
	 * log is safely on disk. After a crash, recovery reads only the records after that point.
	 */
	{ "log.flush.offset.checkpoint.interval.ms", NULL, KBR_CONFIG_S64, BROKER(checkpoint_ms),
	  10, INT_MAX, 60000 },
	/*
	 * The interval at which the broker checks for segments to delete, and for active segments
	 * to roll because of their age.
	 */
	{ "log.retention.check.interval.ms", NULL, KBR_CONFIG_S64, BROKER(retention_check_ms),
	  1, INT_MAX, 300000 },
	/*
	 * The rate at which the broker reads its logs in the background and verifies their
	 * checksums, to detect corruption early. 0 disables the check.
	 * Unit: bytes per second
	 * Kafka: has no such check.
	 */
	{ "log.scrub.bytes.per.second", NULL, KBR_CONFIG_U64, BROKER(scrub_bytes_per_s),
	  0, 1LL << 40, 1 << 20 },
	/*
	 * The maximum number of open segments, each of which has up to three files.
	 * Unit: segments
	 * Default: one for each 512 KiB of the machine's memory, from 1024 to 200000
	 * Kafka: keeps the files of all segments open.
	 */
	{ "log.segment.files.max", NULL, KBR_CONFIG_U32, BROKER(files_max),
	  16, 1 << 20, KBR_BROKER_FILES_MAX, .memory = 4096 },
	/*
	 * The maximum number of bytes, in total for all partitions, that are not yet flushed to
	 * disk. At the limit, writers wait.
	 * Unit: bytes
	 * Kafka: has no such limit.
	 */
	{ "log.unsynced.bytes.max", NULL, KBR_CONFIG_U64, BROKER(unsynced_bytes_max),
	  1 << 16, 1LL << 40, KBR_BROKER_UNSYNCED_BYTES_MAX, .memory = 1 },
	/*
	 * The maximum number of TCP connections. Additional connections are closed immediately. In
	 * a cluster, the addresses of the other brokers share a reserve of 16 more connections for
	 * each broker.
	 * Kafka: has no limit by default.
	 */
	{ "max.connections", NULL, KBR_CONFIG_U32, BROKER(connections_max),
	  0, KBR_CONNECTIONS_MAX, 20000, .memory = 8192 },
	/*
	 * The maximum number of TCP connections from each IP address. Additional connections are
	 * closed immediately.
	 * Unit: connections
	 */
	{ "max.connections.per.ip", NULL, KBR_CONFIG_U32, BROKER(connections_per_ip_max),
	  0, INT_MAX, INT_MAX },
	/*
	 * The maximum number of fetch sessions. A consumer with a session does not have to list all
	 * its partitions in every request.
	 * Unit: sessions
	 */
	{ "max.incremental.fetch.session.cache.slots", NULL, KBR_CONFIG_U32,
	  BROKER(fetch_sessions_max), 0, INT_MAX, 1000, .memory = 256 },
	/* The number of partitions for topics that are created without one. */
	{ "num.partitions", NULL, KBR_CONFIG_U32, BROKER(num_partitions),
	  1, KBR_TOPIC_PARTITIONS_MAX, 1 },
	/*
	 * The number of partitions that are opened in parallel at startup. A change takes effect at
	 * the next startup.
	 * Unit: threads
	 */
	{ "num.recovery.threads.per.data.dir", NULL, KBR_CONFIG_U32, BROKER(recovery_threads),
	  1, 64, 2 },
	/*
	 * The number of connections over which a follower replicates the partitions of one leader.
	 * Each connection can use its own CPU. With 0, it is the number of CPUs divided by the
	 * number of other brokers, but at least 1 and at most 4.
	 * Unit: connections
	 * Kafka: 1.
	 */
	{ "num.replica.fetchers", NULL, KBR_CONFIG_U32, BROKER(replica_fetchers),
	  0, KBR_FETCH_LINKS_MAX, 0 },
	/* The maximum size of the metadata that a consumer can store with a committed offset. */
	{ "offset.metadata.max.bytes", NULL, KBR_CONFIG_U32, BROKER(offset_metadata_max),
	  0, S16_MAX, 4096 },
	/* The interval at which the broker checks for expired offsets. */
	{ "offsets.retention.check.interval.ms", NULL, KBR_CONFIG_S64, BROKER(offsets_check_ms),
	  1, INT_MAX, 600000 },
	/*
	 * The time to retain the committed offsets of a consumer group after its last member has
	 * left. While the group has members, an offset expires this long after its last commit, but
	 * only if no member subscribes to its topic. Unless this config is set, an offset also
	 * stays until its record is deleted and twice ``retention.hold.max.ms`` has passed, or
	 * until offsets fill half of ``group.memory.max.bytes``, which removes the oldest first.
	 * The offsets of a group with open devices do
	 * not expire, nor do those in which ``kbroker group redrive`` stores its progress. A share
	 * group expires after this time without members, but only if it has no start offset in any
	 * partition.
	 * Kafka: offsets expire whether or not their records still exist.
	 */
	{ "offsets.retention.minutes", NULL, KBR_CONFIG_U32, BROKER(offsets_retention_minutes),
	  1, INT_MAX, 10080 },
	/*
	 * The number of partitions of ``__consumer_offsets``, the topic that stores all committed
	 * offsets. It takes effect when the first consumer group causes that topic to be created.
	 */
	{ "offsets.topic.num.partitions", NULL, KBR_CONFIG_U32, BROKER(offsets_partitions),
	  1, KBR_TOPIC_PARTITIONS_MAX, 50 },
	/*
	 * The time after which a partition discards the state of an idempotent producer that has
	 * not written to it. Duplicates of that producer's batches are then no longer detected.
	 */
	{ "producer.id.expiration.ms", NULL, KBR_CONFIG_S64, BROKER(producer_expiration_ms),
	  1, INT_MAX, 86400000 },
	/*
	 * The maximum memory for all requests and responses. At the limit, the broker reads no more
	 * requests until it has sent some responses.
	 * Kafka: has no limit by default.
	 */
	{ "queued.max.request.bytes", NULL, KBR_CONFIG_U64, BROKER(request_bytes_queued_max),
	  1 << 20, 1LL << 40, 256 << 20, .memory = 4 },
	/*
	 * The location where ``kbroker tier run`` stores the records of tiered topics. In a
	 * cluster, set it for all brokers (``kbroker broker alter --all-brokers``).
	 * Values: the full path of a directory, or ``s3://BUCKET/PREFIX``
	 * Kafka: has no such config, and needs a plug-in.
	 */
	{ "remote.log.storage.location", NULL, KBR_CONFIG_TEXT, 0,
	  .words = { "" }, .local = true },
	/*
	 * The token that entitles this broker or cluster to change the remote storage. It is set by
	 * ``kbroker tier own``; do not set it yourself.
	 * Values: a string
	 * Kafka: has no such config.
	 */
	{ "remote.log.storage.owner", NULL, KBR_CONFIG_TEXT, 0,
	  .words = { "" }, .local = true },
	/*
	 * Has no effect, since a broker has one directory. ``kafka-reassign-partitions`` sets it.
	 * Unit: bytes per second
	 */
	{ "replica.alter.log.dirs.io.max.bytes.per.second", NULL, KBR_CONFIG_S64,
	  BROKER(log_dirs_rate), 0, S64_MAX, S64_MAX },
	/*
	 * The maximum time that a follower waits before it retries a fetch after an error. The
	 * backoff starts at 20 ms, and doubles with each further error.
	 * Kafka: always waits for this long.
	 */
	{ "replica.fetch.backoff.ms", NULL, KBR_CONFIG_U32, BROKER(replica_fetch_backoff_ms),
	  1, INT_MAX, 1000 },
	/* The maximum number of bytes that a follower requests for each partition in one Fetch. */
	{ "replica.fetch.max.bytes", NULL, KBR_CONFIG_U32, BROKER(replica_fetch_bytes_max),
	  0, INT_MAX, 1 << 20 },
	/*
	 * The minimum number of bytes for a Fetch response to a follower. If less is available, the
	 * leader waits for up to ``replica.fetch.wait.max.ms``.
	 */
	{ "replica.fetch.min.bytes", NULL, KBR_CONFIG_U32, BROKER(replica_fetch_bytes_min),
	  0, INT_MAX, 1 },
	/*
	 * The maximum number of bytes that a follower requests in one Fetch, in total for all
	 * partitions.
	 */
	{ "replica.fetch.response.max.bytes", NULL, KBR_CONFIG_U32,
	  BROKER(replica_fetch_response_max), 0, INT_MAX, 10 << 20, .memory = 1 },
	/*
	 * The maximum time that a leader waits for new records before it responds to a follower.
	 * Kafka: has no upper limit for this config.
	 */
	{ "replica.fetch.wait.max.ms", NULL, KBR_CONFIG_U32, BROKER(replica_fetch_wait_ms),
	  1, 60000, 500 },
	/*
	 * The time after which a follower is removed from the ISR if it has not caught up with the
	 * leader's log end offset.
	 */
	{ "replica.lag.time.max.ms", NULL, KBR_CONFIG_S64, BROKER(replica_lag_time_max_ms),
	  1, INT_MAX, 30000 },
	/*
	 * The replica that consumers of a cluster read from. ``LeaderSelector`` selects the leader.
	 * ``RackAwareReplicaSelector`` selects an in-sync replica whose rack matches the consumer's
	 * ``client.rack``, if there is one.
	 * Kafka: also accepts custom classes.
	 */
	{ "replica.selector.class", NULL, KBR_CONFIG_WORD, BROKER(replica_nearest),
	  .words = { "org.apache.kafka.common.replica.LeaderSelector",
		     "org.apache.kafka.common.replica.RackAwareReplicaSelector" } },
	/*
	 * The maximum time that this broker waits for the controller to complete a request, such as
	 * the creation of a topic.
	 * Kafka: applies it to all requests that the broker sends.
	 */
	{ "request.timeout.ms", NULL, KBR_CONFIG_U32, BROKER(request_timeout_ms), 1, INT_MAX, 30000 },
	/*
	 * The maximum allowed difference between the clocks of the identity provider and the
	 * broker.
	 * Unit: seconds
	 */
	{ "sasl.oauthbearer.clock.skew.seconds", NULL, KBR_CONFIG_U32,
	  BROKER(tokens.skew_seconds), 0, INT_MAX, 30, .local = true },
	/*
	 * The accepted audiences. A token's ``aud`` claim must contain one of them. Required for
	 * OAUTHBEARER.
	 * Values: a comma-separated list of names
	 */
	{ "sasl.oauthbearer.expected.audience", NULL, KBR_CONFIG_TEXT, 0,
	  .words = { "" }, .local = true },
	/*
	 * The accepted issuer. A token's ``iss`` claim must match it exactly. Required for
	 * OAUTHBEARER.
	 * Values: a string
	 */
	{ "sasl.oauthbearer.expected.issuer", NULL, KBR_CONFIG_TEXT, 0,
	  .words = { "" }, .local = true },
	/*
	 * The CAs that are trusted to issue the certificate of the identity provider's JWKS
	 * endpoint. If it is empty, the system's CAs are used.
	 * Values: the full path of a PEM file
	 * Kafka: has no such config.
	 */
	{ "sasl.oauthbearer.jwks.endpoint.ca.file", NULL, KBR_CONFIG_TEXT, 0,
	  .words = { "" }, .local = true },
	/* The interval at which ``kbroker-tokend`` refreshes the identity provider's keys. */
	{ "sasl.oauthbearer.jwks.endpoint.refresh.ms", NULL, KBR_CONFIG_S64,
	  BROKER(tokens.refresh_ms), 1, S64_MAX, KBR_HOUR_MS, .local = true },
	/* The maximum wait between attempts to fetch the identity provider's keys. */
	{ "sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms", NULL, KBR_CONFIG_S64,
	  BROKER(tokens.backoff_max_ms), 0, INT_MAX, 10000, .local = true },
	/*
	 * The initial wait after a failure to fetch the identity provider's keys. It doubles with
	 * each further failure.
	 */
	{ "sasl.oauthbearer.jwks.endpoint.retry.backoff.ms", NULL, KBR_CONFIG_S64,
	  BROKER(tokens.backoff_ms), 0, INT_MAX, 100, .local = true },
	/*
	 * The URL at which the identity provider publishes the keys (JWKS) that verify its tokens.
	 * Required for OAUTHBEARER.
	 * Values: a URL with ``https:`` or ``file:``
	 * Kafka: also accepts ``http:``.
	 */
	{ "sasl.oauthbearer.jwks.endpoint.url", NULL, KBR_CONFIG_TEXT, 0,
	  .words = { "" }, .local = true },
	/*
	 * The maximum time for which the identity provider's keys are used after they were last
	 * fetched. During that time, logins continue to work even if the provider is down.
	 * Kafka: has no such config.
	 */
	{ "sasl.oauthbearer.jwks.max.age.ms", NULL, KBR_CONFIG_S64,
	  BROKER(tokens.max_age_ms), 1, S64_MAX, 24 * KBR_HOUR_MS, .local = true },
	/*
	 * The prefix that is inserted between ``User:`` and a token's subject to form the
	 * principal. If it is empty, a subject gets the permissions of the user or certificate with
	 * the same name, even those of a super user.
	 * Default: ``oauth:``
	 * Values: a string
	 * Kafka: has no prefix.
	 */
	{ "sasl.oauthbearer.principal.prefix", NULL, KBR_CONFIG_TEXT, 0,
	  .words = { "oauth:" }, .local = true },
	/*
	 * The claim that contains a token's subject. Choose a claim that users cannot change at the
	 * identity provider.
	 * Default: ``sub``
	 * Values: the name of a claim
	 */
	{ "sasl.oauthbearer.sub.claim.name", NULL, KBR_CONFIG_TEXT, 0,
	  .words = { "sub" }, .local = true },
	/* The maximum size of a request. A connection that announces a larger request is closed. */
	{ "socket.request.max.bytes", NULL, KBR_CONFIG_U32, BROKER(request_bytes_max),
	  1, INT_MAX, 100 << 20, .memory = 1 },
	/*
	 * The principals that have all permissions regardless of ACLs, separated by semicolons:
	 * ``User:admin;User:backup``. Without ACLs, only they and those mapped to root or the
	 * broker's owner can change other users, quotas and broker configs after a login.
	 */
	{ "super.users", NULL, KBR_CONFIG_PRINCIPALS, 0, .local = true },
	/* The maximum ``transaction.timeout.ms`` that a producer may request. */
	{ "transaction.max.timeout.ms", NULL, KBR_CONFIG_U32, BROKER(txn_timeout_ms_max),
	  1, INT_MAX, 900000 },
	/*
	 * The maximum memory for all transactional ids. At the limit, producers with new ids wait
	 * until other ids have expired, and no partitions can be added to transactions. A single
	 * client is rejected earlier, to leave room for other clients: at two thirds of the limit
	 * if it is the only one. Its oldest ids then expire early, a few at a time, if they have
	 * been unused for an hour.
	 * Kafka: has no such limit.
	 */
	{ "transaction.memory.max.bytes", NULL, KBR_CONFIG_U64, BROKER(txn_memory_max),
	  1 << 16, 1LL << 40, 64 << 20, .memory = 1 },
	/*
	 * The number of partitions of ``__transaction_state``, the topic that stores transactional
	 * ids. It takes effect when the first transactional producer causes that topic to be
	 * created.
	 */
	{ "transaction.state.log.num.partitions", NULL, KBR_CONFIG_U32, BROKER(txn_partitions),
	  1, KBR_TOPIC_PARTITIONS_MAX, 50 },
	/*
	 * Whether the coordinator rejects every EndTxn of the old transaction protocol that arrives
	 * on a connection older than one that its transaction has used. This prevents a delayed
	 * EndTxn from ending the next transaction, but it makes some commits fail for clients with
	 * a connection pool, such as kafka-go. If ``false``, an open connection is exempt if its
	 * client gives no name in ApiVersions, or has been seen to use a pool.
	 * Kafka: has no such check.
	 */
	{ "transaction.strict.end.enable", NULL, KBR_CONFIG_BOOL, BROKER(txn_strict_end) },
	/*
	 * The time after which an unused transactional id expires. Its producer must then be
	 * created again. At ``transaction.memory.max.bytes``, an id can expire after an hour.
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
	config->topic.log.chosen_ms = KBR_RETENTION_UNSET;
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
	if (kbr_broker_config_is_set(set, "log.retention.ms"))
		config->topic.log.chosen_ms = config->topic.log.retention_ms;
	config->offsets_retention_set = kbr_config_set_get(set, "offsets.retention.minutes");
	config->controller_absence_set = kbr_config_set_get(set, "controller.absence.max.ms");
	if (config->topic.unclean_election || config->topic.log.tiered)
		return kbr_refuse(why, -EOPNOTSUPP, 0,
				  "config %s can be true for individual topics only, not for a broker",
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
	if (kbr_config_set_get(set, "retention.ms"))
		config->log.chosen_ms = config->log.retention_ms;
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
	WRITE_ONCE(to->log.chosen_ms, from->log.chosen_ms);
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
	WRITE_ONCE(to->offsets_retention_set, from->offsets_retention_set);
	WRITE_ONCE(to->controller_absence_set, from->controller_absence_set);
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
			  "with this machine's memory, a client can set %s to at most %lld; use 'kbroker broker alter' for a higher value",
			  name, (long long)most);
}

u32 kbr_config_level(const struct kbr_config_set *set)
{
	const struct kbr_config_def *def;
	u32 level = 0, i;
	bool of_topics;

	for (i = 0; i < set->count; i++) {
		def = kbr_topic_config_find(set->entries[i].name) ?:
		      kbr_broker_config_find(set->entries[i].name, &of_topics);
		if (def)
			level = max_t(u32, level, def->level);
	}
	return level;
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
