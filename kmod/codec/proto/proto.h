/* SPDX-License-Identifier: GPL-2.0-only OR LGPL-2.1-or-later */
/*
 * Kafka's requests: the supported APIs and versions, the headers, and a schema
 * of each message.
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
	/* Between brokers of ours, and not told to anybody else: from here on */
	KBR_API_PRIVATE = 10000,
	KBR_API_DEVGROUP = 10001,
	KBR_API_GROUP_VIEW = 10002,
	KBR_API_SHARE_CALLS = 10003,
};

/* Tagged field of a topic in the answer to a CreateTopics: why it has no configs */
#define KBR_TAG_CONFIG_ERROR	0
/* Tagged field of the answer to a Produce or a Fetch: addresses of brokers */
#define KBR_TAG_NODE_ENDPOINTS		0
/* Tagged fields of a partition: in the answer to a Produce, and to a Fetch */
#define KBR_TAG_PRODUCE_CURRENT_LEADER	0
#define KBR_TAG_FETCH_DIVERGING_EPOCH	0
#define KBR_TAG_FETCH_CURRENT_LEADER	1
/* Between brokers of ours: up to where the follower's disk has it; all others skip it */
#define KBR_TAG_FETCH_SYNCED		10000
/* Likewise, in other requests too: id of the topic that is meant; see kbr_put_identity() */
#define KBR_TAG_IDENTITY		10001
/*
 * Likewise, if the topic is to be compacted: up to where the follower's log is; and in the answer,
 * up to where all replicas are
 */
#define KBR_TAG_FETCH_CLEANED		10002
/* Likewise, at the end of a Fetch: the number of the follower's link, and how many it has; a byte each */
#define KBR_TAG_FETCH_LINK		10003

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
	KBR_FIELD_STRUCT,	/* @fields; if it is nullable, behind a byte: 1, or -1 for null */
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
 * @most: most elements of an array in one request, all its occurrences together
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
 * @min: first version that ApiVersions tells (clients look for fixed versions
 *	in the range before they use a feature)
 * @max: last version
 * @serve_min: first version that is really served; older ones close the
 *	connection
 * @flexible: first flexible version
 * @name: as Kafka writes it
 * @request: fields of the request body
 * @response: fields of the response body
 */
struct kbr_api {
	s16 key;
	s16 min;
	s16 max;
	s16 serve_min;
	s16 flexible;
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
 * @api: which API; NULL if it is none that is served
 * @key: as sent
 * @version: as sent
 * @correlation_id: to be echoed
 * @client_id: what the client calls itself, nullable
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
 * Return: 0; -EPROTO malformed; -EOPNOTSUPP unknown key; -EPROTONOSUPPORT a
 * version that is not served (all but the client id is then set: ApiVersions
 * answers even so).
 */
int kbr_request_decode_header(struct kbr_wire_reader *r, struct kbr_request_header *header);

/**
 * kbr_message_check() - is what lies at @r a message with @fields in @version?
 *
 * Takes a copy of the reader; bytes after the message are allowed, as Kafka
 * does. Nesting is bounded by the schema, work by the bytes.
 * Return: 0, or -EPROTO.
 */
int kbr_message_check(const struct kbr_wire_reader *r, const struct kbr_field *fields, s16 version);

/* Arrays in the schema of one request */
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
 * @id: UUID of its topic: another one may have had the name, or have it by now
 * @partition_epoch: newest state of the partition that a follower has applied; -1: it is none
 */
void kbr_put_identity(struct kbr_wire_writer *w, const u8 id[16], s32 partition_epoch);
/** kbr_get_identity() - the tag section of a partition: true, and @id, if it names its topic so */
bool kbr_get_identity(struct kbr_wire_reader *r, u8 id[16]);

/** kbr_field_skip() - go on behind @field of a message that was checked */
void kbr_field_skip(struct kbr_wire_reader *r, const struct kbr_field *field, s16 version);

/**
 * kbr_response_begin() - start a response: room for the frame's size, then its header
 *
 * Sets @w->flexible for the body; @header->version may be one that is not
 * served, the body is then that of version 0.
 */
void kbr_response_begin(struct kbr_wire_writer *w, const struct kbr_request_header *header);

/**
 * kbr_response_set_throttle() - the client has to wait for @ms
 *
 * The body in @w is complete. Versions that cannot say so stay as they are.
 */
void kbr_response_set_throttle(struct kbr_wire_writer *w, const struct kbr_request_header *header, u32 ms);

/**
 * kbr_response_end() - the frame's size: what @w holds and @elsewhere bytes that are sent
 * between its parts
 */
void kbr_response_end(struct kbr_wire_writer *w, size_t elsewhere);

#endif /* _KBR_CODEC_PROTO_PROTO_H */
