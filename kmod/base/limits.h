/* SPDX-License-Identifier: GPL-2.0-only OR LGPL-2.1-or-later */
/*
 * The limits of the module.
 *
 * A number that a user, a file or another machine can choose is checked
 * against one of them before memory is allocated for it. A constant that only
 * one algorithm uses, such as a retry count, stays beside that algorithm.
 */
#ifndef _KBR_BASE_LIMITS_H
#define _KBR_BASE_LIMITS_H

/* Names (Kafka: 1..249 characters of [A-Za-z0-9._-], not "." or "..") */
#define KBR_TOPIC_NAME_MAX	249
#define KBR_BROKER_NAME_MAX	31
#define KBR_GROUP_NAME_MAX	249
#define KBR_USER_NAME_MAX	249
#define KBR_CONFIG_NAME_MAX	63
#define KBR_CONFIG_VALUE_MAX	1023

/* Groups that the retention of one topic waits for, and the default of the age up to which it waits (30 days) */
#define KBR_HOLD_GROUPS_MAX	16
#define KBR_HOLD_MS_DEFAULT	2592000000LL

/* Partitions of one topic, and partitions and topics of one broker */
#define KBR_TOPIC_PARTITIONS_MAX	10000
#define KBR_BROKER_PARTITIONS_MAX	200000
#define KBR_BROKER_TOPICS_MAX		100000
/* The most markers and aborted batches that a lag skips to find the next readable record */
#define KBR_LAG_BATCHES_MAX		256

/* Device nodes of consumer groups that are open or looked up, in this kernel; see base/user_limit.h */
#define KBR_GROUP_NODES_MAX	65536
/* Open devices of one topic; see base/user_limit.h */
#define KBR_TOPIC_OPENS_MAX	32768
/* Kafka transactions that local processes can have at a time through the /dev files */
#define KBR_DEVTXNS_MAX		4096

/* Batches: hard limit whatever max.message.bytes says, bytes */
#define KBR_BATCH_BYTES_MAX	(100u << 20)
/* A compressed batch may expand to at most this many bytes */
#define KBR_UNPACKED_BYTES_MAX	(32u << 20)
/*
 * A batch that may decompress to more than KBR_UNPACKED_SMALL bytes counts as large. Kernel threads decompress at most
 * KBR_UNPACKED_LARGE_MAX large batches at a time.
 */
#define KBR_UNPACKED_SMALL	(1u << 20)
#define KBR_UNPACKED_LARGE_MAX	8
/* At most this many of the 512 workers that serve connections may wait to decompress a large batch. */
#define KBR_UNPACKED_WAITING_MAX	128
/* Whole batches taken by one write() in batch format, bytes */
#define KBR_WRITE_BYTES_MAX	(4u << 20)
/* Batches taken by one write(); their validation results stay in memory until the append */
#define KBR_WRITE_BATCHES_MAX	4096
/* Headers of one record */
#define KBR_RECORD_HEADERS_MAX	10000

/* Bounds of a log segment's size; Kafka stores positions in a segment as int32 */
#define KBR_SEGMENT_BYTES_MIN	(1u << 14)
#define KBR_SEGMENT_BYTES_MAX	0x7fffffffu

/* Bytes appended but not yet synced that one broker lets its writers pile up */
#define KBR_BROKER_UNSYNCED_BYTES_MAX	(256u << 20)
/* Device writes that wait for leaders on other brokers, bytes */
#define KBR_FORWARD_BYTES_MAX	(64u << 20)
/* A leader's copies of uncommitted device writes, and the least that one batch counts as, bytes */
#define KBR_COPIES_BYTES_MAX	(256u << 20)
#define KBR_COPY_BYTES_MIN	(2u << 10)
/*
 * A device that is closed in the middle of a line still appends that line, without waiting. Such lines may take this
 * many bytes beyond KBR_FORWARD_BYTES_MAX while they wait for a leader, and beyond log.unsynced.bytes.max on disk.
 */
#define KBR_CLOSED_BYTES_MAX	(16u << 20)
/* Default number of open segments per broker on a small machine, not counting those with unsynced bytes */
#define KBR_BROKER_FILES_MAX	1024
/* Idempotent producers remembered by one partition */
#define KBR_PRODUCERS_MAX	100000
/* Once all producer state takes 1/16 of the RAM, a partition's table grows only up to KBR_PRODUCERS_FEW producers. */
#define KBR_PRODUCERS_RAM_PART	16
#define KBR_PRODUCERS_FEW	1000
/* When producer state nears 1/KBR_PRODUCERS_RAM_PART of the RAM, each partition is trimmed to this many producers. */
#define KBR_PRODUCERS_MANY	10000
/* Most partitions in a consumer's Fetch request */
#define KBR_FETCH_PARTITIONS_MAX	50000
/* Most partitions in a follower's Fetch request, and in all consumers' fetch sessions together */
#define KBR_SESSION_PARTITIONS_MAX	200000
/* Members of a consumer group, of either protocol */
#define KBR_CONSUMER_MEMBERS_MAX	5000
/* Regular expressions that are matched at the same time for the groups of one client */
#define KBR_CONSUMER_MATCHING_MAX	8
/* Assignments in one SyncGroup, and offsets in one OffsetCommit or OffsetDelete */
#define KBR_GROUP_ASSIGNMENTS_MAX	65536
#define KBR_GROUP_OFFSETS_MAX		65536
/* Most in-flight records of a share group in one partition, and the most bytes of one write of its state */
#define KBR_SHARE_JOBS_MAX		10000
#define KBR_SHARE_STATE_BYTES_MAX	(8u << 20)
/* Most jobs of a share group in one partition that wait for their time, their key or a retry */
#define KBR_SHARE_WAITING_MAX		100000
/* The longest that a record's header can delay a job, ms */
#define KBR_SHARE_DELAY_MS_MAX		(366LL * 24 * 3600 * 1000)
/* Partitions in one share session */
#define KBR_SHARE_SESSION_PARTITIONS_MAX	50000
/* At most this many latency histograms get per-CPU counters (512 bytes per CPU); the rest use shared atomics. */
#define KBR_LATENCY_LOCALS_MAX	1024
/* Completed asynchronous admin operations whose results a broker keeps for the "op get" command */
#define KBR_OPS_MAX		256

/* All Kafka API keys that the module serves are below this number. Its private inter-broker keys are far above. */
#define KBR_API_KEYS		93

/* Highest value of max.connections */
#define KBR_CONNECTIONS_MAX	(1 << 20)
/* Users of one broker; limited because each change rewrites all of them */
#define KBR_USERS_MAX		10000
/* Quotas and principal-to-Unix-user mappings of a standalone broker; limited because each change rewrites them all */
#define KBR_ENTRIES_MAX		10000
/* Maximum number of groups with configs, which leaves entries free for users, ACLs and quotas */
#define KBR_CONFIGURED_GROUPS_MAX	(KBR_ENTRIES_MAX / 5)
/* Clients without connections whose use of quotas is remembered */
#define KBR_QUOTA_IDLE_MAX	10000
/* ACLs of a broker or a cluster */
#define KBR_ACLS_MAX		10000
/* Connections over which a follower fetches from one leader; each has its own fetch session */
#define KBR_FETCH_LINKS_MAX	8
/* Listeners of one broker */
#define KBR_LISTENERS_MAX	64
/* For a client that has not authenticated yet: the largest request in bytes, and the time to authenticate in ms */
#define KBR_AUTH_FRAME_MAX	(16u << 10)
#define KBR_AUTH_MS_MAX		30000
/* Unauthenticated connections. At the limit, a new connection closes an existing one. */
#define KBR_STRANGERS_MAX	4096
/* Logins that wait for one daemon: in total, per address, and the longest wait in ms */
#define KBR_LOGINS_MAX		1024
#define KBR_LOGINS_HOST_MAX	256
#define KBR_LOGIN_MS_MAX		10000
/* Requests of one connection that are taken and not yet answered */
#define KBR_CONN_REQUESTS_MAX	64
/* Bytes that one connection's frames and replies hold before no more is read from it */
#define KBR_CONN_BYTES_MAX	(8u << 20)
/*
 * Requests of up to KBR_FRAME_SMALL bytes are still read while larger ones wait for memory, until all requests together
 * take KBR_FRAME_SMALL_SHARE times queued.max.request.bytes.
 */
#define KBR_FRAME_SMALL		(64u << 10)
#define KBR_FRAME_SMALL_SHARE	3
/* Size limit of a request that carries no records, which bounds the work that one request can cause */
#define KBR_REQUEST_BYTES_MAX	(8u << 20)
/*
 * Limits of the elements of one array in a request, over all its occurrences. FEW is for filters and the like. NAMES is
 * for topics, groups and ids (a Fetch may repeat the topic for each partition). PARTS is for their children, such as
 * partitions.
 */
#define KBR_REQUEST_FEW_MAX	1000
#define KBR_REQUEST_NAMES_MAX	KBR_BROKER_PARTITIONS_MAX
#define KBR_REQUEST_PARTS_MAX	1000000
/* Most config names that a DescribeConfigs request may list for one resource; far fewer configs exist */
#define KBR_CONFIG_NAMES_MAX	1000
/* Size limit of a response, not counting the batches that are sent from the page cache */
#define KBR_REPLY_BYTES_MAX	(64u << 20)
/* Longest wait that a request may ask for, ms */
#define KBR_REQUEST_TIMEOUT_MS_MAX	(15 * 60 * 1000)
/* How long a stopping broker waits for the responses to requests that it has already accepted, ms */
#define KBR_SERVER_DRAIN_MS	5000

#endif /* _KBR_BASE_LIMITS_H */
