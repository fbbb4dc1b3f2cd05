/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Requests that change topics and configs. Such a request is a list of items (topics, partitions or resources);
 * each item starts one operation of the broker and gets a result of its own.
 */
#ifndef _KBR_SERVER_ADMIN_H
#define _KBR_SERVER_ADMIN_H

#include "base/base64.h"
#include "broker/broker.h"
#include "broker/topic.h"
#include "codec/kafka_error.h"
#include "server/request.h"

struct kbr_admin;

/* Kafka's operations, as bits of authorized_operations */
#define KBR_OPERATION_READ		BIT(3)
#define KBR_OPERATION_WRITE		BIT(4)
#define KBR_OPERATION_CREATE		BIT(5)
#define KBR_OPERATION_DELETE		BIT(6)
#define KBR_OPERATION_ALTER		BIT(7)
#define KBR_OPERATION_DESCRIBE		BIT(8)
#define KBR_OPERATION_DESCRIBE_CONFIGS	BIT(10)
#define KBR_OPERATION_ALTER_CONFIGS	BIT(11)
#define KBR_OPERATION_IDEMPOTENT_WRITE	BIT(12)
#define KBR_OPERATIONS_NOT_ASKED	S32_MIN

/* Kafka's config sources, as DescribeConfigs reports them */
#define KBR_SOURCE_TOPIC	1
#define KBR_SOURCE_BROKER	2
#define KBR_SOURCE_CLUSTER	3
#define KBR_SOURCE_STATIC	4
#define KBR_SOURCE_DEFAULT	5
#define KBR_SOURCE_GROUP	8

/**
 * struct kbr_admin_calls - the API-specific callbacks of an admin request, whose items are its topics or resources
 * @next: returns whether there is another item, and ends the reply after the last; if NULL, &kbr_admin.left is
 *	the number of remaining items
 * @begin: reads the whole next item and starts it. Returns a Kafka error with @why; or 0, with *@op_id set if an
 *	operation will give the result
 * @answer: appends the item's result to the reply; NULL if the API writes its whole response at the end
 * @code: maps the errno of a finished operation to a Kafka error; NULL for kbr_admin_code()
 * @right: if the broker must first catch up with its controller, the right on the cluster that the
 *	request needs; otherwise 0
 */
struct kbr_admin_calls {
	bool (*next)(struct kbr_request *req, struct kbr_admin *admin);
	s16 (*begin)(struct kbr_request *req, struct kbr_admin *admin, u32 *op_id,
		     struct kbr_refusal *why);
	void (*answer)(struct kbr_request *req, struct kbr_admin *admin, s16 code,
		       const char *message);
	s16 (*code)(int err);
	enum kbr_acl_operation right;
};

/**
 * struct kbr_admin - the state of an admin request, in &kbr_request.priv
 * @calls: the API's callbacks
 * @code: overrides @calls->code for the current item, or NULL
 * @op: the current item's running operation, a reference; or NULL
 * @entry: entry in the wait queue of @op
 * @body: saved reader position, for APIs that read the body twice
 * @left: number of items (the request's topics, partitions or resources) that are not started yet
 * @inner_left: partitions of the current topic not yet started
 * @repeats: for each item, in reverse order, whether another item names the same topic; or NULL
 * @error_at: position of the top-level error code in the reply
 * @validate_only: nothing is changed
 * @same_factor: a reassignment must not change the number of replicas
 * @local: the request needs no controller, so the broker does not catch up with it first
 * @catching_up: @op belongs to no item, and ends when the broker knows all earlier decisions
 * @behind: the broker has failed to catch up, and the request must not go on without that
 * @nowait: the client wants the changes started, but does not wait for them to finish
 * @expired: the request's timeout has passed
 * @name: the current item's topic or resource name
 * @topic: @name as a C string, if it can be a topic name
 * @topic_id: UUID of that topic, or zeroes if unknown
 * @partitions: partition count of a topic to create, or -1 if unknown
 * @replication_factor: replication factor of a topic to create, or -1 if unknown
 * @configs: configs of a topic to create
 * @type: the current item's resource type
 * @partition: the current item's partition
 * @key: buffer for a config name
 * @value: buffer for a config value
 */
struct kbr_admin {
	const struct kbr_admin_calls *calls;
	s16 (*code)(int err);
	struct kbr_op *op;
	struct kbr_waiter_entry entry;
	struct kbr_wire_reader body;
	s32 left;
	s32 inner_left;
	u8 *repeats;
	size_t error_at;
	bool validate_only;
	bool same_factor;
	bool local;
	bool catching_up;
	bool behind;
	bool nowait;
	bool expired;
	struct kbr_str name;
	char topic[KBR_TOPIC_NAME_MAX + 1];
	u8 topic_id[16];
	s32 partitions;
	s16 replication_factor;
	struct kbr_config_set configs;
	s8 type;
	s32 partition;
	char key[KBR_CONFIG_NAME_MAX + 1];
	char value[KBR_CONFIG_VALUE_MAX + 1];
};

/**
 * kbr_admin_alloc() - allocate the state of an admin request, and store it in @req->priv
 *
 * Return: NULL without memory.
 */
struct kbr_admin *kbr_admin_alloc(struct kbr_request *req, const struct kbr_admin_calls *calls);
/** kbr_admin_run() - run the request; disconnects a client instead if the controller has not sent the configs yet */
enum kbr_request_state kbr_admin_run(struct kbr_request *req, s32 timeout_ms);
/** kbr_admin_check_room() - check the limits on unfinished admin operations; return 0, or -EBUSY with @why set */
int kbr_admin_check_room(const struct kbr_request *req, struct kbr_refusal *why);
/** kbr_admin_check_mutation() - check the mutation quota and kbr_admin_check_room(); 0 or a Kafka error */
s16 kbr_admin_check_mutation(struct kbr_request *req, struct kbr_refusal *why);
/**
 * kbr_admin_resume() - the &kbr_handler.resume callback of admin requests: process the remaining topics or resources
 */
enum kbr_request_state kbr_admin_resume(struct kbr_request *req, bool expired);
/** kbr_admin_drop() - the &kbr_handler.drop callback of admin requests: free the state in @req->priv */
void kbr_admin_drop(struct kbr_request *req);

/* The initializer of a struct kbr_handler whose @_start calls kbr_admin_run() */
#define KBR_ADMIN_HANDLER(_start) {	\
	.start = (_start),		\
	.resume = kbr_admin_resume,	\
	.drop = kbr_admin_drop,		\
}

struct kbr_cluster_info;

/** kbr_admin_code() - map the errno of a failed or refused operation to a Kafka error */
s16 kbr_admin_code(int err);
/** kbr_admin_entry_code() - like kbr_admin_code(), for ACLs and quotas; deleting a missing entry is no error */
s16 kbr_admin_entry_code(int err);
/**
 * kbr_admin_check_similar() - check that the new topic @name does not collide with an existing topic
 *
 * Return: 0; INVALID_TOPIC_EXCEPTION and @why if another topic's name differs only in "." and "_". Only requests of
 * Kafka clients must follow this rule.
 */
s16 kbr_admin_check_similar(struct kbr_request *req, const char *name, struct kbr_refusal *why);
/** kbr_admin_get_topic() - read a topic name into @admin->name and @admin->topic; 0 or a Kafka error */
s16 kbr_admin_get_topic(struct kbr_request *req, struct kbr_admin *admin, struct kbr_refusal *why);
/**
 * kbr_admin_next_partition() - &kbr_admin_calls.next for requests that list partitions topic by topic
 *
 * In both the request and the reply, a topic begins with its name and partition count; this function copies them.
 */
bool kbr_admin_next_partition(struct kbr_request *req, struct kbr_admin *admin);
/**
 * kbr_admin_each_topic() - describe the partitions that a request names, or all if it names none
 * @put: writes a partition to the reply, or returns false to leave it out
 *
 * @req->body is at a nullable array of topics, each a name and an array of partitions. The reply
 * has the topics with such partitions.
 * Return: topics in the reply.
 */
s32 kbr_admin_each_topic(struct kbr_request *req,
			 bool (*put)(struct kbr_request *req, struct kbr_partition *part));
/**
 * kbr_admin_put_brokers() - write the cluster's brokers, with their addresses for the client's listener
 * @fenced: include fenced brokers
 */
void kbr_admin_put_brokers(struct kbr_request *req, const struct kbr_cluster_info *info, bool fenced);
/** kbr_admin_put_endpoints() - write the brokers' addresses as the tagged field of a response with leader hints */
void kbr_admin_put_endpoints(struct kbr_request *req);
/** kbr_features_put() - write the features as the tagged fields of an ApiVersions response (api/features.c) */
void kbr_features_put(struct kbr_request *req);
/** kbr_admin_owner() - the owner for topics that this client creates: the Unix user and group that it acts as */
struct kbr_owner kbr_admin_owner(const struct kbr_request *req);
/**
 * kbr_admin_check_modes() - refuse a client without a login if the mode of a topic excludes it
 *
 * A password or a broker's retention would let it read or delete that topic's records.
 * Return: 0, or a Kafka error and @why.
 */
s16 kbr_admin_check_modes(const struct kbr_request *req, struct kbr_refusal *why);
/** kbr_admin_may_see() - may the client see @topic or, in DescribeConfigs, the topic's configs? */
bool kbr_admin_may_see(const struct kbr_request *req, const struct kbr_topic *topic);
/** kbr_admin_may_miss() - may this client know that there is no topic @name? */
bool kbr_admin_may_miss(const struct kbr_request *req, const char *name);
bool kbr_admin_may_create(const struct kbr_request *req, const char *name);
/** kbr_admin_cluster_operations() - the client's authorized operations on the cluster, as KBR_OPERATION_* bits */
s32 kbr_admin_cluster_operations(const struct kbr_request *req);
/** kbr_admin_cluster_id() - format the cluster id for clients; a standalone broker uses its directory id */
void kbr_admin_cluster_id(const struct kbr_request *req, const struct kbr_cluster_info *info,
			  char text[KBR_UUID_TEXT_LEN + 1]);
/**
 * kbr_admin_find() - look up the topic @admin->topic, and check that the client may change it
 *
 * Return: a reference, or NULL and *@code and @why.
 */
struct kbr_topic *kbr_admin_find(struct kbr_request *req, struct kbr_admin *admin, s16 *code,
				 struct kbr_refusal *why);
/** kbr_admin_warn_configs() - warn about configs in @set that have no effect; @topic is NULL for the broker */
void kbr_admin_warn_configs(const struct kbr_request *req, const char *topic, const struct kbr_config_set *set);
/**
 * kbr_admin_describe_self() - get the @index-th read-only config for the broker's identity and addresses
 * @value: out: KBR_CONFIG_VALUE_MAX + 1 bytes; "" if the config has no value
 *
 * Return: the config's name, or NULL past the end.
 */
const char *kbr_admin_describe_self(struct kbr_request *req, unsigned int index, char *value);
/** kbr_admin_count_throttled() - the pairs in @value if @admin->key throttles replicas, else 0 */
int kbr_admin_count_throttled(const struct kbr_admin *admin, const struct kbr_str *value);
/** kbr_admin_put_config() - check one config of a request and add it to @set; 0, or a Kafka error and @why */
s16 kbr_admin_put_config(struct kbr_admin *admin, struct kbr_config_set *set,
			 const struct kbr_str *name, const struct kbr_str *value,
			 struct kbr_refusal *why);

#endif /* _KBR_SERVER_ADMIN_H */
