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

/* Partitions: of one topic, and of one broker */
#define KBR_TOPIC_PARTITIONS_MAX	10000
/* The lag of a group leaves out so many batches that nobody can read, within so many bytes of the log end */
#define KBR_LAG_BATCHES_MAX		256
#define KBR_LAG_BYTES_MAX		(64u << 20)
#define KBR_BROKER_PARTITIONS_MAX	200000
#define KBR_BROKER_TOPICS_MAX		100000

/* Nodes of consumer groups that are open or looked at, in this kernel; see base/user_limit.h */
#define KBR_GROUP_NODES_MAX	65536
/* Open devices of a topic; likewise */
#define KBR_TOPIC_OPENS_MAX	32768
/* Transactions of devices that exist at a time */
#define KBR_DEVTXNS_MAX		4096

/* Batches: hard limit whatever max.message.bytes says, bytes */
#define KBR_BATCH_BYTES_MAX	(100u << 20)
/* A compressed batch may expand to at most this many bytes */
#define KBR_UNPACKED_BYTES_MAX	(32u << 20)
/* Of those that may expand to more than so many bytes, kernel threads expand so many at a time */
#define KBR_UNPACKED_SMALL	(1u << 20)
#define KBR_UNPACKED_LARGE_MAX	8
/* Workers that may wait for that, of the 512 that serve connections */
#define KBR_UNPACKED_WAITING_MAX	128
/* Whole batches taken by one write() in batch format, bytes */
#define KBR_WRITE_BYTES_MAX	(4u << 20)
/* And at most so many of them: what their validation finds is kept until the append */
#define KBR_WRITE_BATCHES_MAX	4096
/* Headers of one record */
#define KBR_RECORD_HEADERS_MAX	10000

/* Segments: Kafka's int32 positions */
#define KBR_SEGMENT_BYTES_MIN	(1u << 14)
#define KBR_SEGMENT_BYTES_MAX	0x7fffffffu

/* Bytes appended but not yet synced that one broker lets its writers pile up */
#define KBR_BROKER_UNSYNCED_BYTES_MAX	(256u << 20)
/* Device writes that wait for leaders on other brokers, bytes */
#define KBR_FORWARD_BYTES_MAX	(64u << 20)
/*
 * Unfinished lines of closed devices, bytes: in room of their own while they wait
 * for a leader, and beyond log.unsynced.bytes.max while they wait for the disk
 */
#define KBR_CLOSED_BYTES_MAX	(16u << 20)
/* Segments that one broker holds open beside those with unsynced bytes, by default on a small machine */
#define KBR_BROKER_FILES_MAX	1024
/* Idempotent producers remembered by one partition */
#define KBR_PRODUCERS_MAX	100000
/* Once those of all partitions take this part of the machine's memory, each remembers only so few */
#define KBR_PRODUCERS_RAM_PART	16
#define KBR_PRODUCERS_FEW	1000
/* Near that, retention takes a partition back to so many */
#define KBR_PRODUCERS_MANY	10000
/* Partitions in a consumer's Fetch; in a follower's, and in all sessions of consumers */
#define KBR_FETCH_PARTITIONS_MAX	50000
#define KBR_SESSION_PARTITIONS_MAX	200000
/* Members of a consumer group, of either protocol */
#define KBR_CONSUMER_MEMBERS_MAX	5000
/* Regular expressions that are matched at the same time for the groups of one client */
#define KBR_CONSUMER_MATCHING_MAX	8
/* Assignments in one SyncGroup, and offsets in one OffsetCommit or OffsetDelete */
#define KBR_GROUP_ASSIGNMENTS_MAX	65536
#define KBR_GROUP_OFFSETS_MAX		65536
/* Unfinished jobs of a share group in one partition, and the bytes of their stored state */
#define KBR_SHARE_JOBS_MAX		10000
#define KBR_SHARE_STATE_BYTES_MAX	(256u << 10)
/* Partitions in one share session */
#define KBR_SHARE_SESSION_PARTITIONS_MAX	50000
/* Histograms in this kernel that take 512 bytes for each processor; further busy ones stay shared */
#define KBR_LATENCY_LOCALS_MAX	1024
/* Ended operations remembered by one broker, for "op get" */
#define KBR_OPS_MAX		256

/* Kafka's API keys that the module serves are below this; those between brokers are far above */
#define KBR_API_KEYS		93

/* What max.connections may be set to */
#define KBR_CONNECTIONS_MAX	(1 << 20)
/* Users of one broker: a change writes all of them */
#define KBR_USERS_MAX		10000
/* Quotas and mappings of a standalone broker: a change writes all of them */
#define KBR_ENTRIES_MAX		10000
/* Clients without connections whose use of quotas is remembered */
#define KBR_QUOTA_IDLE_MAX	10000
/* ACLs of a broker or a cluster */
#define KBR_ACLS_MAX		10000
/* Links over which a follower fetches from one leader, each with a fetch session there */
#define KBR_FETCH_LINKS_MAX	8
/* Listeners of one broker */
#define KBR_LISTENERS_MAX	64
/* A request of a client that has still to authenticate, bytes, and how long it may take, ms */
#define KBR_AUTH_FRAME_MAX	(16u << 10)
#define KBR_AUTH_MS_MAX		30000
/* Connections of such clients; for another one, one of them is closed */
#define KBR_STRANGERS_MAX	4096
/* Passwords that wait for the TLS daemon to hash them; those of one address; and for how long, ms */
#define KBR_HASHES_MAX		1024
#define KBR_HASHES_HOST_MAX	256
#define KBR_HASH_MS_MAX		10000
/* Requests of one connection that are taken and not yet answered */
#define KBR_CONN_REQUESTS_MAX	64
/* Bytes that one connection's frames and replies hold before no more is read from it */
#define KBR_CONN_BYTES_MAX	(8u << 20)
/*
 * Requests up to so many bytes still begin where large ones wait for memory, up
 * to so many times queued.max.request.bytes
 */
#define KBR_FRAME_SMALL		(64u << 10)
#define KBR_FRAME_SMALL_SHARE	3
/* A request that brings no records, bytes: what is done for each of them is bounded so */
#define KBR_REQUEST_BYTES_MAX	(8u << 20)
/*
 * Elements of one array of a request's schema, all its occurrences together: filters and the like;
 * topics, groups and ids (a Fetch may repeat the topic for each partition); and what each of those
 * has several of, such as partitions
 */
#define KBR_REQUEST_FEW_MAX	1000
#define KBR_REQUEST_NAMES_MAX	KBR_BROKER_PARTITIONS_MAX
#define KBR_REQUEST_PARTS_MAX	1000000
/* Names of configs in one DescribeConfigs of a resource: many more than there are */
#define KBR_CONFIG_NAMES_MAX	1000
/* A reply beside the batches that are sent from the page cache, bytes */
#define KBR_REPLY_BYTES_MAX	(64u << 20)
/* Longest wait that a request may ask for, ms */
#define KBR_REQUEST_TIMEOUT_MS_MAX	(15 * 60 * 1000)
/* How long a stop lets accepted requests be answered, ms */
#define KBR_SERVER_DRAIN_MS	5000

#endif /* _KBR_BASE_LIMITS_H */
