/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Requests that change topics and configs. Such a request is a list of items;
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

/* Where the value of a config comes from */
#define KBR_SOURCE_TOPIC	1
#define KBR_SOURCE_BROKER	2
#define KBR_SOURCE_CLUSTER	3
#define KBR_SOURCE_STATIC	4
#define KBR_SOURCE_DEFAULT	5
#define KBR_SOURCE_GROUP	8

/**
 * struct kbr_admin_calls - what differs between APIs
 * @next: is there another item? After the last one it ends the reply. NULL: @left counts them
 * @begin: read the next item, all of it, and begin it: Kafka's code and @why;
 *	0 and *@op_id: that operation says how it ends; 0 and no id: done
 * @answer: append the item's answer to the reply; NULL: the API writes its own at the end
 * @code: Kafka's code of the errno with which an operation has ended; NULL: kbr_admin_code()
 */
struct kbr_admin_calls {
	bool (*next)(struct kbr_request *req, struct kbr_admin *admin);
	s16 (*begin)(struct kbr_request *req, struct kbr_admin *admin, u32 *op_id,
		     struct kbr_refusal *why);
	void (*answer)(struct kbr_request *req, struct kbr_admin *admin, s16 code,
		       const char *message);
	s16 (*code)(int err);
};

/**
 * struct kbr_admin - where such a request is; its private part
 * @calls: see there
 * @code: replaces that of @calls for the current item, or NULL
 * @op: operation of the current item, a reference; NULL: none runs
 * @entry: its wait queue
 * @body: the request's body from its first field on, where that is read twice
 * @left: items that were not begun
 * @inner_left: of the current topic's partitions, likewise
 * @repeats: for each item, the last one first: does another one name the same topic? Or NULL
 * @error_at: where the error of the request as a whole is in the reply
 * @validate_only: nothing is changed
 * @same_factor: a reassignment must not change the number of replicas
 * @nowait: the client wants the changes begun, and does not wait for their ends
 * @expired: the time is over
 * @name: current item: topic or resource
 * @topic: terminated, where it may be a topic's name
 * @topic_id: UUID of that, zeroes: not known
 * @partitions: of a topic that is to be created, -1 not known
 * @replication_factor: likewise
 * @type: current item: type of a resource
 * @partition: current item: partition
 * @key: room for the name of a config
 * @value: room for its value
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
	bool nowait;
	bool expired;
	struct kbr_str name;
	char topic[KBR_TOPIC_NAME_MAX + 1];
	u8 topic_id[16];
	s32 partitions;
	s16 replication_factor;
	s8 type;
	s32 partition;
	char key[KBR_CONFIG_NAME_MAX + 1];
	char value[KBR_CONFIG_VALUE_MAX + 1];
};

/**
 * kbr_admin_alloc() - begin such a request: @req->priv
 *
 * Return: NULL without memory.
 */
struct kbr_admin *kbr_admin_alloc(struct kbr_request *req, const struct kbr_admin_calls *calls);
/** kbr_admin_run() - go on with its items, from start(); a member without a broker epoch closes the connection */
enum kbr_request_state kbr_admin_run(struct kbr_request *req, s32 timeout_ms);
/** kbr_admin_check_room() - may this client start another operation? 0, or -EBUSY and @why */
int kbr_admin_check_room(const struct kbr_request *req, struct kbr_refusal *why);
/** kbr_admin_check_mutation() - the same and kbr_request_check_mutation(); 0 or Kafka's code */
s16 kbr_admin_check_mutation(struct kbr_request *req, struct kbr_refusal *why);
/** kbr_admin_resume() - a handler's resume() */
enum kbr_request_state kbr_admin_resume(struct kbr_request *req, bool expired);
/** kbr_admin_drop() - a handler's drop() */
void kbr_admin_drop(struct kbr_request *req);

struct kbr_cluster_info;

/** kbr_admin_code() - Kafka's code of an operation's or its refusal's errno */
s16 kbr_admin_code(int err);
/** kbr_admin_entry_code() - the same for changes of ACLs and quotas; to delete what does not exist is no error */
s16 kbr_admin_entry_code(int err);
/**
 * kbr_admin_check_similar() - may there be a topic @name beside the others?
 *
 * Return: 0; 17 and @why if another topic's name differs only in "." and "_". Only requests of
 * Kafka clients must follow this rule.
 */
s16 kbr_admin_check_similar(struct kbr_request *req, const char *name, struct kbr_refusal *why);
/** kbr_admin_get_topic() - the current item's name into @admin->name and @admin->topic; 0, or 17 and @why */
s16 kbr_admin_get_topic(struct kbr_request *req, struct kbr_admin *admin, struct kbr_refusal *why);
/**
 * kbr_admin_next_partition() - @next of requests that name partitions, topic by topic
 *
 * Topics begin with their name and an array of partitions, also in the reply, which gets that much.
 */
bool kbr_admin_next_partition(struct kbr_request *req, struct kbr_admin *admin);
/**
 * kbr_admin_each_topic() - describe the partitions that a request names, or all if it names none
 * @put: puts a partition into the reply, or nothing and returns false
 *
 * @req->body is at a nullable array of topics, each a name and an array of partitions. The reply
 * has the topics with such partitions.
 * Return: topics in the reply.
 */
s32 kbr_admin_each_topic(struct kbr_request *req,
			 bool (*put)(struct kbr_request *req, struct kbr_partition *part));
/**
 * kbr_admin_put_brokers() - this broker as the client has reached it, and the others of the cluster
 * @fenced: also those without a session
 */
void kbr_admin_put_brokers(struct kbr_request *req, const struct kbr_cluster_info *info, bool fenced);
/** kbr_admin_put_endpoints() - the tagged fields of a response that names leaders: the addresses of the brokers */
void kbr_admin_put_endpoints(struct kbr_request *req);
/** kbr_features_put() - the tagged fields of the response to ApiVersions (api_features.c) */
void kbr_features_put(struct kbr_request *req);
/** kbr_admin_owner() - the owner of what this client creates: the user of its listener */
struct kbr_owner kbr_admin_owner(const struct kbr_request *req);
/** kbr_admin_may() - may this client do to @topic what it asks for? */
bool kbr_admin_may(const struct kbr_request *req, const struct kbr_topic *topic);
/** kbr_admin_may_see() - may this client know of @topic, or of its configs if it asks for them? */
bool kbr_admin_may_see(const struct kbr_request *req, const struct kbr_topic *topic);
/** kbr_admin_may_miss() - may this client know that there is no topic @name? */
bool kbr_admin_may_miss(const struct kbr_request *req, const char *name);
/** kbr_admin_may_create() - may this client create the topic @name? */
bool kbr_admin_may_create(const struct kbr_request *req, const char *name);
/** kbr_admin_cluster_operations() - what this client may do with the broker, KBR_OPERATION_* */
s32 kbr_admin_cluster_operations(const struct kbr_request *req);
/** kbr_admin_cluster_id() - id of the cluster as clients are told; a standalone broker has its own */
void kbr_admin_cluster_id(const struct kbr_request *req, const struct kbr_cluster_info *info,
			  char text[KBR_UUID_TEXT_LEN + 1]);
/**
 * kbr_admin_find() - the topic @admin->topic, if this client may change it
 *
 * Return: a reference, or NULL and *@code and @why.
 */
struct kbr_topic *kbr_admin_find(struct kbr_request *req, struct kbr_admin *admin, s16 *code,
				 struct kbr_refusal *why);
/** kbr_admin_warn_configs() - log what a client sets in vain for @topic, or with NULL for the broker */
void kbr_admin_warn_configs(const struct kbr_request *req, const char *topic, const struct kbr_config_set *set);
/**
 * kbr_admin_describe_self() - the @index-th config that says who and where the broker is
 * @value: KBR_CONFIG_VALUE_MAX + 1 bytes; "": it has none
 *
 * Return: its name, or NULL past the end.
 */
const char *kbr_admin_describe_self(struct kbr_request *req, unsigned int index, char *value);
/** kbr_admin_put_config() - one config of a request into @set; 0, or 40 or -1 and @why */
s16 kbr_admin_put_config(struct kbr_admin *admin, struct kbr_config_set *set,
			 const struct kbr_str *name, const struct kbr_str *value,
			 struct kbr_refusal *why);

#endif /* _KBR_SERVER_ADMIN_H */
