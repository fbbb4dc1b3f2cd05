/* SPDX-License-Identifier: GPL-2.0-only OR LGPL-2.1-or-later */
/*
 * Kafka's requests: the supported APIs and versions, the headers, and a schema
 * of each message that a broker receives.
 *
 * A request body is checked against its schema as a whole before its handler
 * runs, so a malformed request changes nothing. Handlers then read the fields
 * in order (wire.h) and need no error paths of their own.
 */
#ifndef _KBR_CODEC_PROTO_PROTO_H
#define _KBR_CODEC_PROTO_PROTO_H

#include <linux/types.h>

#include "codec/wire.h"

/* Isolation level of a reader that wants committed records only */
#define KBR_ISOLATION_COMMITTED	1

/* API keys (Kafka protocol guide) */
enum kbr_api_key {
	KBR_API_PRODUCE = 0,
	KBR_API_FETCH = 1,
	KBR_API_LIST_OFFSETS = 2,
	KBR_API_METADATA = 3,
	KBR_API_OFFSET_COMMIT = 8,
	KBR_API_OFFSET_FETCH = 9,
	KBR_API_FIND_COORDINATOR = 10,
	KBR_API_JOIN_GROUP = 11,
	KBR_API_HEARTBEAT = 12,
	KBR_API_LEAVE_GROUP = 13,
	KBR_API_SYNC_GROUP = 14,
	KBR_API_DESCRIBE_GROUPS = 15,
	KBR_API_LIST_GROUPS = 16,
	KBR_API_SASL_HANDSHAKE = 17,
	KBR_API_API_VERSIONS = 18,
	KBR_API_CREATE_TOPICS = 19,
	KBR_API_DELETE_TOPICS = 20,
	KBR_API_DELETE_RECORDS = 21,
	KBR_API_INIT_PRODUCER_ID = 22,
	KBR_API_OFFSET_FOR_LEADER_EPOCH = 23,
	KBR_API_ADD_PARTITIONS_TO_TXN = 24,
	KBR_API_ADD_OFFSETS_TO_TXN = 25,
	KBR_API_END_TXN = 26,
	KBR_API_WRITE_TXN_MARKERS = 27,
	KBR_API_TXN_OFFSET_COMMIT = 28,
	KBR_API_DESCRIBE_ACLS = 29,
	KBR_API_CREATE_ACLS = 30,
	KBR_API_DELETE_ACLS = 31,
	KBR_API_DESCRIBE_CONFIGS = 32,
	KBR_API_ALTER_CONFIGS = 33,
	KBR_API_ALTER_REPLICA_LOG_DIRS = 34,
	KBR_API_DESCRIBE_LOG_DIRS = 35,
	KBR_API_SASL_AUTHENTICATE = 36,
	KBR_API_CREATE_PARTITIONS = 37,
	KBR_API_DELETE_GROUPS = 42,
	KBR_API_ELECT_LEADERS = 43,
	KBR_API_INCREMENTAL_ALTER_CONFIGS = 44,
	KBR_API_ALTER_REASSIGNMENTS = 45,
	KBR_API_LIST_REASSIGNMENTS = 46,
	KBR_API_OFFSET_DELETE = 47,
	KBR_API_DESCRIBE_QUOTAS = 48,
	KBR_API_ALTER_QUOTAS = 49,
	KBR_API_DESCRIBE_USERS = 50,
	KBR_API_ALTER_USERS = 51,
	KBR_API_DESCRIBE_QUORUM = 55,
	KBR_API_UPDATE_FEATURES = 57,
	KBR_API_DESCRIBE_CLUSTER = 60,
	KBR_API_DESCRIBE_PRODUCERS = 61,
	KBR_API_DESCRIBE_TRANSACTIONS = 65,
	KBR_API_LIST_TRANSACTIONS = 66,
	KBR_API_CONSUMER_HEARTBEAT = 68,
	KBR_API_CONSUMER_DESCRIBE = 69,
	KBR_API_LIST_CONFIG_RESOURCES = 74,
	KBR_API_DESCRIBE_TOPIC_PARTITIONS = 75,
	KBR_API_SHARE_GROUP_HEARTBEAT = 76,
	KBR_API_SHARE_GROUP_DESCRIBE = 77,
	KBR_API_SHARE_FETCH = 78,
	KBR_API_SHARE_ACKNOWLEDGE = 79,
	KBR_API_DESCRIBE_SHARE_GROUP_OFFSETS = 90,
	KBR_API_ALTER_SHARE_GROUP_OFFSETS = 91,
	KBR_API_DELETE_SHARE_GROUP_OFFSETS = 92,
	/* Keys from here on are private between kbroker nodes, and are not advertised. */
	KBR_API_PRIVATE = 10000,
	KBR_API_DEVGROUP = 10001,
	KBR_API_GROUP_VIEW = 10002,
	KBR_API_SHARE_CALLS = 10003,
	KBR_API_DEVICE_OFFSETS = 10004,
};

/* Tagged field of a topic in a CreateTopics response: the error that explains why its configs are missing */
#define KBR_TAG_CONFIG_ERROR	0
/* Tagged field of a Produce or Fetch response: the addresses of brokers */
#define KBR_TAG_NODE_ENDPOINTS		0
/* Tagged fields of a partition in a Produce or Fetch response */
#define KBR_TAG_PRODUCE_CURRENT_LEADER	0
#define KBR_TAG_FETCH_DIVERGING_EPOCH	0
#define KBR_TAG_FETCH_CURRENT_LEADER	1
/* Tagged field of a Fetch request: the replica's id and broker epoch */
#define KBR_TAG_FETCH_REPLICA_STATE	1
/* Tags from 10000 on are private, and other software skips them. This one is the follower's synced offset. */
#define KBR_TAG_FETCH_SYNCED		10000
/* The topic id of a partition, in Fetch and in other requests; see kbr_put_identity() */
#define KBR_TAG_IDENTITY		10001
/*
 * For compacted topics: in a request, the offset up to which the follower's log is compacted; in a response,
 * the offset up to which all replicas are compacted
 */
#define KBR_TAG_FETCH_CLEANED		10002
/* Tagged field of a follower's Fetch: this connection's index and the number of its connections, a byte each */
#define KBR_TAG_FETCH_LINK		10003
/* Empty field of a partition in a Fetch: the follower may have ignored earlier responses, so resend the offsets */
#define KBR_TAG_FETCH_REFRESH		10004
/*
 * For a follower of a tiered partition: local start, remote end, remote bytes, log start or -1.
 * There follow the leader epoch before the local start and the checksum of the
 * history (32 bits each), and the history itself if the follower has another.
 */
#define KBR_TAG_FETCH_TIER		10005
/* For a follower with an empty log: a snapshot of the producers whose batches all precede it */
#define KBR_TAG_FETCH_PRODUCERS		10006
/* Empty field of a partition in a Fetch: a new high watermark may wait for the next records */
#define KBR_TAG_FETCH_DEFER		10007
/* Field of a tiered partition in a Fetch: checksum of the history, and whether the log is empty */
#define KBR_TAG_FETCH_HISTORY		10008
/* For a follower that is behind: the milliseconds since the records' segment was last written */
#define KBR_TAG_FETCH_AGE		10009

enum kbr_field_type {
	KBR_FIELD_END,		/* last entry of a struct */
	KBR_FIELD_BOOL,
	KBR_FIELD_S8,
	KBR_FIELD_S16,
	KBR_FIELD_S32,
	KBR_FIELD_S64,
	KBR_FIELD_F64,		/* as bits */
	KBR_FIELD_UUID,
	KBR_FIELD_STRING,
	KBR_FIELD_BYTES,	/* records, too */
	KBR_FIELD_ARRAY,	/* of a primitive @type_of, or of the struct @fields */
	KBR_FIELD_STRUCT,	/* @fields; if nullable, preceded by a byte: 1, or -1 for null */
};

/**
 * struct kbr_field - one field of a message
 * @name: as Kafka calls it, for tools and tests
 * @type: enum kbr_field_type
 * @type_of: type of an array's elements; KBR_FIELD_END: the struct @fields
 * @nullable: null is allowed in every version from @null_min on
 * @min: first version that has the field
 * @max: last version that has it
 * @null_min: see @nullable
 * @most: limit on an array's elements, summed over all occurrences of the array in one request
 * @fields: fields of an array's element or of a struct
 */
struct kbr_field {
	const char *name;
	u8 type;
	u8 type_of;
	bool nullable;
	s8 min;
	s8 max;
	s8 null_min;
	u32 most;
	const struct kbr_field *fields;
};

/**
 * struct kbr_api - one API
 * @key: enum kbr_api_key
 * @min: first version that ApiVersions advertises (clients look for fixed versions in the range before
 *	they use a feature)
 * @max: last version
 * @serve_min: first version that is really served; older ones close the
 *	connection
 * @flexible: first flexible version
 * @throttle: first version whose response tells the client how long it is throttled
 * @name: as Kafka writes it
 * @request: fields of the request body
 * @response: fields of the response body; NULL unless brokers send this request to each other
 */
struct kbr_api {
	s16 key;
	s16 min;
	s16 max;
	s16 serve_min;
	s16 flexible;
	s16 throttle;
	const char *name;
	const struct kbr_field *request;
	const struct kbr_field *response;
};

/* All APIs that are served, sorted by key */
extern const struct kbr_api kbr_apis[];
extern const unsigned int kbr_apis_count;

/** kbr_api_find() - the API with @key, or NULL */
const struct kbr_api *kbr_api_find(s16 key);

/**
 * struct kbr_request_header - the head of a request
 * @api: the API; NULL if the key is not supported
 * @key: as sent
 * @version: as sent
 * @correlation_id: to be echoed
 * @client_id: the client's client.id, nullable
 */
struct kbr_request_header {
	const struct kbr_api *api;
	s16 key;
	s16 version;
	s32 correlation_id;
	struct kbr_str client_id;
};

/**
 * kbr_request_decode_header() - read the head of a request; @r is left at the body
 *
 * Sets @r->flexible for the body.
 * Return: 0; -EPROTO malformed; -EOPNOTSUPP unknown key; -EPROTONOSUPPORT unsupported version. In the last case
 * all fields but the client id are set, because ApiVersions still responds.
 */
int kbr_request_decode_header(struct kbr_wire_reader *r, struct kbr_request_header *header);

/**
 * kbr_message_check() - validate the message at @r against the schema @fields in @version
 *
 * Does not advance @r. Trailing bytes are allowed, as in Kafka. The schema bounds the nesting, and the
 * message's size bounds the work.
 * Return: 0, or -EPROTO.
 */
int kbr_message_check(const struct kbr_wire_reader *r, const struct kbr_field *fields, s16 version);

/* The most arrays in the schema of one request */
#define KBR_REQUEST_ARRAYS	8

/**
 * kbr_request_check() - kbr_message_check() for a request, whose arrays have limits
 * @over: out, with -E2BIG: the array that has more than its @most elements
 *
 * Return: 0, -EPROTO or -E2BIG.
 */
int kbr_request_check(const struct kbr_wire_reader *r, const struct kbr_request_header *header,
		      const struct kbr_field **over);

/**
 * kbr_put_identity() - the tagged field KBR_TAG_IDENTITY of a partition
 * @id: the topic's UUID, since the name may belong to an older or newer topic
 * @partition_epoch: newest partition epoch that the follower has applied; -1 if the sender is not a follower
 */
void kbr_put_identity(struct kbr_wire_writer *w, const u8 id[16], s32 partition_epoch);
/** kbr_get_identity() - read a partition's tag section; returns true and sets @id if it has KBR_TAG_IDENTITY */
bool kbr_get_identity(struct kbr_wire_reader *r, u8 id[16]);

/** kbr_field_skip() - skip @field in a validated message */
void kbr_field_skip(struct kbr_wire_reader *r, const struct kbr_field *field, s16 version);

/**
 * kbr_response_begin() - start a response: room for the frame's size, then its header
 *
 * Sets @w->flexible for the body. If @header->version is not supported, the body has the format of version 0.
 */
void kbr_response_begin(struct kbr_wire_writer *w, const struct kbr_request_header *header);

/**
 * kbr_response_set_throttle() - set the response's throttle_time_ms to @ms
 *
 * The body in @w must be complete. Versions without that field are left unchanged.
 */
void kbr_response_set_throttle(struct kbr_wire_writer *w, const struct kbr_request_header *header, u32 ms);

/**
 * kbr_response_end() - store the frame's size: the bytes in @w, plus @elsewhere bytes that are sent from other buffers
 */
void kbr_response_end(struct kbr_wire_writer *w, size_t elsewhere);

#endif /* _KBR_CODEC_PROTO_PROTO_H */
