// SPDX-License-Identifier: GPL-2.0-only
/*
 * CreateTopics, DeleteTopics, CreatePartitions and DeleteRecords. Each topic or partition that a request lists (an
 * "item") starts an asynchronous operation; see admin.h.
 */
#include <linux/bitmap.h>
#include <linux/printk.h>
#include <linux/sort.h>
#include <linux/uuid.h>

#include "base/error.h"
#include "broker/cluster.h"
#include "broker/partition.h"
#include "control/config_set.h"
#include "control/op.h"
#include "ops/delete_records.h"
#include "ops/topic_alter.h"
#include "ops/topic_create.h"
#include "ops/topic_delete.h"
#include "server/admin.h"

/* First version of DeleteTopics that takes ids of topics */
#define KBR_DELETE_BY_ID		6
/* Minimum timeout of DeleteRecords, ms */
#define KBR_DELETE_RECORDS_MS_MIN	10000

/* Return the request's timeout_ms, which follows its topics. Also read *@validate_only, unless that is NULL. */
static s32 kbr_topics_timeout(struct kbr_request *req, bool *validate_only)
{
	const struct kbr_field *field = req->header.api->request;
	struct kbr_wire_reader r = req->body;
	s32 timeout_ms;

	for (; field->type == KBR_FIELD_ARRAY; field++)
		kbr_field_skip(&r, field, req->header.version);
	timeout_ms = kbr_get_s32(&r);
	if (validate_only)
		*validate_only = kbr_get_bool(&r);
	return timeout_ms;
}

/* Values of kbr_admin.repeats. A topic that a request names twice is not changed, and gets a single error. */
enum { KBR_NAMED_ONCE, KBR_NAMED_FIRST, KBR_NAMED_AGAIN };

/**
 * struct kbr_named_topic - an item of a request
 * @key: the topic's name or, if the name is null, the encoded null and the id
 * @at: the item's index in kbr_admin.repeats
 */
struct kbr_named_topic {
	struct kbr_str key;
	s32 at;
};

/* Advance @r past one item. Return: the item's kbr_named_topic.key. */
static struct kbr_str kbr_topics_skip(const struct kbr_request *req, struct kbr_wire_reader *r)
{
	const struct kbr_field *field = req->header.api->request;
	const char *begin = (const char *)r->at;
	struct kbr_str name = kbr_get_nullable_string(r);
	s16 version = req->header.version;

	while (version < field->min || version > field->max)
		field++;
	if (!field->fields)
		return name;
	for (field = field->fields + 1; field->type != KBR_FIELD_END; field++)
		kbr_field_skip(r, field, version);
	kbr_get_tags(r);
	return name.len >= 0 ? name : (struct kbr_str) { .at = begin, .len = 1 + KBROKER_UUID_SIZE };
}

static int kbr_named_topic_compare(const void *one, const void *other)
{
	const struct kbr_named_topic *a = one, *b = other;

	cond_resched();
	return kbr_str_cmp(&a->key, &b->key) ?: b->at - a->at;
}

/* Fill in @admin->repeats. Return: the number of distinct topics, or -ENOMEM. */
static s32 kbr_topics_find_repeats(struct kbr_request *req, struct kbr_admin *admin)
{
	struct kbr_named_topic *named = kvmalloc_array(admin->left, sizeof(*named), GFP_KERNEL);
	struct kbr_wire_reader r = req->body;
	s32 i, first = 0, topics = admin->left;

	admin->repeats = kvzalloc(admin->left, GFP_KERNEL);
	if (!named || !admin->repeats) {
		kvfree(named);
		return -ENOMEM;
	}
	req->pinned += admin->left;
	for (i = admin->left - 1; i >= 0; i--)
		named[i] = (struct kbr_named_topic) { .key = kbr_topics_skip(req, &r), .at = i };
	sort(named, admin->left, sizeof(*named), kbr_named_topic_compare, NULL);
	for (i = 1; i < admin->left; i++) {
		if (!kbr_str_same(&named[first].key, &named[i].key)) {
			first = i;
			continue;
		}
		admin->repeats[named[first].at] = KBR_NAMED_FIRST;
		admin->repeats[named[i].at] = KBR_NAMED_AGAIN;
		topics--;
	}
	kvfree(named);
	return topics;
}

/* Advance to the next topic that is named only once, and write errors for the duplicates on the way. */
static bool kbr_topics_next(struct kbr_request *req, struct kbr_admin *admin)
{
	struct kbr_wire_reader r;

	while (admin->left > 0) {
		if (admin->repeats[--admin->left] == KBR_NAMED_ONCE)
			return true;
		r = req->body;
		kbr_topics_skip(req, &req->body);
		if (admin->repeats[admin->left] == KBR_NAMED_AGAIN)
			continue;
		admin->name = kbr_get_nullable_string(&r);
		if (req->header.key == KBR_API_DELETE_TOPICS && req->header.version >= KBR_DELETE_BY_ID)
			kbr_get_uuid(&r, admin->topic_id);
		admin->calls->answer(req, admin, KBR_KAFKA_INVALID_REQUEST,
				     "the request names this topic more than once");
	}
	kbr_put_tags(&req->reply);
	return false;
}

/* Write the start of the response and process the items, each of which appends its result. */
static enum kbr_request_state kbr_topics_run(struct kbr_request *req, struct kbr_admin *admin,
					     s32 timeout_ms)
{
	s32 topics;

	admin->left = kbr_get_count(&req->body);
	topics = admin->calls->next == kbr_topics_next ? kbr_topics_find_repeats(req, admin) : admin->left;
	if (topics < 0)
		return KBR_REQUEST_CLOSE;
	kbr_put_s32(&req->reply, 0);	/* throttle */
	kbr_put_count(&req->reply, topics);
	return kbr_admin_run(req, timeout_ms);
}

static void kbr_topics_answer(struct kbr_request *req, struct kbr_admin *admin, s16 code,
			      const char *message)
{
	kbr_put_str(&req->reply, &admin->name);
	kbr_put_error(&req->reply, code, message);
	kbr_put_tags(&req->reply);
}

/**
 * struct kbr_assignments - the replica assignments that a client has sent
 * @words: encoded as in struct kbr_topic_wish, in request order; NULL if there are none, or without memory
 * @used: entries of @words in use
 * @factor: the replicas of a new topic's last partition; the controller's answer overrides it
 * @bad: the assignments are invalid or could not be stored
 */
struct kbr_assignments {
	__be32 *words;
	u32 used;
	s32 factor;
	bool bad;
};

#define KBR_ASSIGNMENT_WORDS	(KBROKER_ASSIGNMENT_MAX / sizeof(__be32))

/*
 * Read one partition's replicas, even if @to is already bad. A standalone broker accepts only its own id; in a cluster,
 * the controller validates the ids.
 */
static void kbr_topics_get_replicas(struct kbr_request *req, struct kbr_assignments *to)
{
	struct kbr_broker *broker = kbr_request_broker(req);
	bool member = kbr_cluster_is_member(broker);
	s32 id, count = kbr_get_count(&req->body);
	u32 i, first = to->used + 1;

	to->bad |= count < 1 || count > (member ? KBROKER_REPLICAS_MAX : 1) ||
		   to->used + count >= KBR_ASSIGNMENT_WORDS;
	if (!to->bad && member && !to->words) {
		to->words = kvmalloc(KBROKER_ASSIGNMENT_MAX, GFP_KERNEL);
		to->bad = !to->words;
	}
	if (!to->bad && member)
		to->words[to->used++] = cpu_to_be32(count);
	for (; count > 0; count--) {
		id = kbr_get_s32(&req->body);
		to->bad |= member ? id < 0 : id != broker->id;
		for (i = first; !to->bad && i < to->used; i++)
			to->bad = to->words[i] == cpu_to_be32(id);
		if (!to->bad && member)
			to->words[to->used++] = cpu_to_be32(id);
	}
	kbr_get_tags(&req->body);
}

/* From a controller, -ENOSPC means that the cluster would have too many partitions. */
static s16 kbr_topics_correct(const struct kbr_request *req, s16 code)
{
	if (code == KBR_KAFKA_STORAGE_ERROR && kbr_cluster_is_member(kbr_request_broker(req)))
		return KBR_KAFKA_POLICY_VIOLATION;
	return code;
}

/* ---- CreateTopics ---- */

/* Sort the assignments by partition. @at[i] is the index in @to->words at which partition i begins. */
static void kbr_create_topics_sort(struct kbr_assignments *to, const u32 *at, s32 count)
{
	__be32 *sorted = kvmalloc(KBROKER_ASSIGNMENT_MAX, GFP_KERNEL);
	u32 size, used = 0;
	s32 i;

	to->bad |= !sorted;
	for (i = 0; i < count && sorted; i++) {
		size = 1 + be32_to_cpu(to->words[at[i]]);
		memcpy(sorted + used, to->words + at[i], size * sizeof(*sorted));
		used += size;
	}
	kvfree(to->words);
	to->words = sorted;
}

/* Read the assignments, which must cover the partitions from 0 on once each, in any order. Return: their number. */
static s32 kbr_create_topics_assignments(struct kbr_request *req, struct kbr_assignments *to)
{
	s32 i, count = kbr_get_count(&req->body), partition;
	unsigned long *seen = NULL;
	u32 begin, *at = NULL;

	if (count > 0 && count <= KBR_TOPIC_PARTITIONS_MAX) {
		seen = bitmap_zalloc(count, GFP_KERNEL);
		at = kvcalloc(count, sizeof(*at), GFP_KERNEL);
	}
	for (i = 0; i < count; i++) {
		partition = kbr_get_s32(&req->body);
		begin = to->used;
		kbr_topics_get_replicas(req, to);
		to->bad |= !seen || !at || partition < 0 || partition >= count ||
			   test_and_set_bit(partition, seen);
		if (!to->bad)
			at[partition] = begin;
	}
	to->factor = 1;
	if (!to->bad && to->words) {
		to->factor = be32_to_cpu(to->words[at[count - 1]]);
		kbr_create_topics_sort(to, at, count);
	}
	kvfree(at);
	bitmap_free(seen);
	return count;
}

static s16 kbr_create_topics_configs(struct kbr_request *req, struct kbr_admin *admin,
				     struct kbr_config_set *set, struct kbr_refusal *why)
{
	s32 count = kbr_get_count(&req->body);
	struct kbr_str name, value;
	s16 code = 0;

	for (; count > 0; count--) {
		name = kbr_get_string(&req->body);
		value = kbr_get_nullable_string(&req->body);
		kbr_get_tags(&req->body);
		if (!code)
			code = kbr_admin_put_config(admin, set, &name, &value, why);
	}
	return code;
}

/* Check the name of the new topic @admin->topic. */
static s16 kbr_create_topics_check_name(struct kbr_request *req, struct kbr_admin *admin,
					struct kbr_refusal *why)
{
	const struct kbr_client client = kbr_request_client(req);
	struct kbr_topic *topic;

	if (!kbr_client_may_create(&client, admin->topic)) {
		kbr_client_refuse(&client, "only the broker's owner may create topics", why);
		return KBR_KAFKA_TOPIC_AUTHORIZATION;
	}
	topic = kbr_topic_lookup(client.broker, admin->topic);
	kbr_topic_put(topic);
	if (topic)
		return kbr_refuse(why, kbr_admin_code(-EEXIST), 0, "topic %s already exists",
				  admin->topic);
	if (kbr_topic_check_name_free(admin->topic, why))
		return KBR_KAFKA_INVALID_TOPIC;
	return kbr_admin_check_similar(req, admin->topic, why);
}

/* Check the numbers of partitions and replicas, or take them from the assignments. */
static s16 kbr_create_topics_assigned(struct kbr_topic_params *params, s32 assigned,
				      const struct kbr_assignments *to, struct kbr_refusal *why)
{
	if (!assigned && (!params->replication_factor || params->replication_factor < -1))
		return kbr_refuse(why, KBR_KAFKA_INVALID_REPLICATION_FACTOR, 0,
				  "a partition needs at least one replica");
	if (!assigned && (!params->partitions || params->partitions < -1))
		return kbr_refuse(why, KBR_KAFKA_INVALID_PARTITIONS, 0,
				  "a topic needs at least one partition");
	if (!assigned)
		return 0;
	if (params->partitions != -1 || params->replication_factor != -1) {
		kbr_refuse(why, -EINVAL, 0,
			   "give either replica assignments or partitions and replication factor, not both");
		return KBR_KAFKA_INVALID_REQUEST;
	}
	if (to->bad) {
		kbr_refuse(why, -EINVAL, 0,
			   "assign each partition once, beginning with 0, to different brokers of the cluster");
		return KBR_KAFKA_INVALID_REPLICA_ASSIGNMENT;
	}
	params->partitions = assigned;
	params->replication_factor = to->factor;
	params->assignment = to->words;
	params->assignment_len = to->used * sizeof(*to->words);
	return 0;
}

static s16 kbr_create_topics_begin(struct kbr_request *req, struct kbr_admin *admin, u32 *op_id,
				   struct kbr_refusal *why)
{
	struct kbr_broker *broker = kbr_request_broker(req);
	struct kbr_topic_params params = {
		.name = admin->topic,
		.owner = kbr_admin_owner(req),
		.validate_only = admin->validate_only,
	};
	struct kbr_assignments to = {};
	struct kbr_topic_config config;
	s16 code, bad_config;
	s32 assigned;
	int err;

	code = kbr_admin_get_topic(req, admin, why);
	params.partitions = kbr_get_s32(&req->body);
	params.replication_factor = kbr_get_s16(&req->body);
	assigned = kbr_create_topics_assignments(req, &to);
	bad_config = kbr_create_topics_configs(req, admin, &params.configs, code ? NULL : why);
	kbr_get_tags(&req->body);
	/* The order of the checks is Kafka's: programs rely on being told that a topic exists. */
	code = code ?: kbr_create_topics_check_name(req, admin, why) ?: bad_config;
	if (!code && kbr_topic_config_apply(&config, &broker->config, &params.configs, why))
		code = KBR_KAFKA_INVALID_CONFIG;
	code = code ?: kbr_create_topics_assigned(&params, assigned, &to, why) ?:
	       kbr_admin_check_mutation(req, why);
	/* As in Kafka, -1 selects the broker's default even for clients older than version 4. */
	admin->partitions = params.partitions > 0 ? params.partitions :
						    (s32)READ_ONCE(broker->config.num_partitions);
	admin->replication_factor = params.replication_factor;
	if (!code && !admin->validate_only)
		kbr_admin_warn_configs(req, admin->topic, &params.configs);
	kbr_config_set_free(&admin->configs);
	if (!code) {
		err = kbr_config_set_copy(&admin->configs, &params.configs) ?:
		      kbr_topic_create(broker, &params, op_id, why);
		code = err == -EINVAL && why->attr == KBROKER_A_TOPIC_REPLICATION_FACTOR ?
		       KBR_KAFKA_INVALID_REPLICATION_FACTOR : kbr_admin_code(err);
	}
	if (!code && !admin->validate_only)
		kbr_request_charge_mutation(req, admin->partitions);
	kbr_config_set_free(&params.configs);
	kvfree(to.words);
	return code;
}

/* Put into @value what the @index-th topic config inherits. Return: its KBR_SOURCE_*. */
static s8 kbr_topic_config_source(const struct kbr_broker *broker, unsigned int index, char *value)
{
	bool is_default;

	kbr_topic_config_default(&broker->config, &broker->dynamic_set, index, value, &is_default);
	if (!is_default)
		return KBR_SOURCE_BROKER;
	kbr_topic_config_default(&broker->config, &broker->static_set, index, value, &is_default);
	if (!is_default)
		return KBR_SOURCE_STATIC;
	kbr_topic_config_default(&broker->config, &broker->default_set, index, value, &is_default);
	return is_default ? KBR_SOURCE_DEFAULT : KBR_SOURCE_CLUSTER;
}

/* Write the configs of a new topic that sets those in @set. */
static void kbr_create_topics_put_configs(struct kbr_request *req, struct kbr_admin *admin,
					  const struct kbr_config_set *set)
{
	struct kbr_broker *broker = kbr_request_broker(req);
	struct kbr_wire_writer *w = &req->reply;
	size_t at = kbr_put_open_count(w);
	struct kbr_topic_config config;
	const char *name;
	bool is_default;
	unsigned int i;
	s32 count = 0;
	s8 source;

	down_read(&broker->topics_sem);
	kbr_topic_config_apply(&config, &broker->config, set, NULL);
	for (i = 0; ; i++) {
		name = kbr_topic_config_describe(&config, set, i, admin->value, &is_default);
		if (!name)
			break;
		if (!*name)
			continue;
		count++;
		source = is_default ? kbr_topic_config_source(broker, i, admin->value) :
				      KBR_SOURCE_TOPIC;
		kbr_put_string(w, name);
		kbr_put_string(w, admin->value);
		kbr_put_bool(w, false);		/* read only */
		kbr_put_s8(w, source);
		kbr_put_bool(w, false);		/* sensitive */
		kbr_put_tags(w);
	}
	up_read(&broker->topics_sem);
	kbr_wire_writer_patch_count(w, at, count);
}

/* Write the partition count, replication factor and configs, or an error tag if the client may not see them. */
static void kbr_create_topics_put_created(struct kbr_request *req, struct kbr_admin *admin,
					  struct kbr_topic *topic)
{
	const struct kbr_client client = kbr_request_quiet_client(req);
	struct kbr_wire_writer *w = &req->reply;

	if (topic ? kbr_client_may_see(&client, topic, KBR_ACL_DESCRIBE_CONFIGS) :
		    kbr_client_may_miss(&client, &admin->name, KBR_ACL_DESCRIBE_CONFIGS)) {
		kbr_put_s32(w, topic ? (s32)kbr_topic_partitions(topic) : admin->partitions);
		kbr_put_s16(w, topic ? READ_ONCE(topic->replication_factor) :
				       admin->replication_factor);
		kbr_create_topics_put_configs(req, admin,
					      topic ? &topic->config_set : &admin->configs);
		kbr_put_tags(w);
		return;
	}
	kbr_put_s32(w, -1);
	kbr_put_s16(w, -1);
	kbr_put_count(w, 0);
	kbr_put_uvarint(w, 1);
	kbr_put_tag(w, KBR_TAG_CONFIG_ERROR, sizeof(s16));
	kbr_put_s16(w, KBR_KAFKA_TOPIC_AUTHORIZATION);
}

static void kbr_create_topics_answer(struct kbr_request *req, struct kbr_admin *admin, s16 code,
				     const char *message)
{
	struct kbr_wire_writer *w = &req->reply;
	s16 version = req->header.version;
	struct kbr_topic *topic = NULL;
	u8 id[16] = {};

	code = kbr_topics_correct(req, code);
	if (version < 5) {
		kbr_topics_answer(req, admin, code, message);
		return;
	}
	/* In a cluster, the topic may be created on the controller before this broker learns of it. */
	if (!code && !admin->validate_only)
		topic = kbr_topic_lookup(kbr_request_broker(req), admin->topic);
	if (!code && admin->op && admin->op->factor)
		admin->replication_factor = admin->op->factor;
	if (!code && !topic && kbr_topic_predict(kbr_request_broker(req),
						 &admin->replication_factor, &admin->configs))
		code = KBR_KAFKA_UNKNOWN;
	if (!code && admin->validate_only)
		generate_random_uuid(id);
	kbr_put_str(w, &admin->name);
	if (version >= 7)
		kbr_put_uuid(w, topic ? topic->id : id);
	kbr_put_error(w, code, message);
	if (!code) {
		kbr_create_topics_put_created(req, admin, topic);
	} else {
		kbr_put_s32(w, -1);
		kbr_put_s16(w, -1);
		kbr_put_count(w, 0);
		kbr_put_tags(w);
	}
	kbr_topic_put(topic);
}

static const struct kbr_admin_calls kbr_create_topics_calls = {
	.next = kbr_topics_next,
	.begin = kbr_create_topics_begin,
	.answer = kbr_create_topics_answer,
};

static enum kbr_request_state kbr_create_topics_start(struct kbr_request *req)
{
	struct kbr_admin *admin = kbr_admin_alloc(req, &kbr_create_topics_calls);

	if (!admin)
		return KBR_REQUEST_CLOSE;
	return kbr_topics_run(req, admin, kbr_topics_timeout(req, &admin->validate_only));
}

const struct kbr_handler kbr_handle_create_topics = KBR_ADMIN_HANDLER(kbr_create_topics_start);

/* ---- DeleteTopics ---- */

/* Read a topic of DeleteTopics 6 or later, which gives either its name or its id. */
static s16 kbr_delete_topics_get(struct kbr_request *req, struct kbr_admin *admin,
				 struct kbr_refusal *why)
{
	struct kbr_wire_reader *r = &req->body;
	struct kbr_topic *topic;
	bool by_id, by_name;

	admin->topic[0] = '\0';
	admin->name = kbr_get_nullable_string(r);
	by_name = admin->name.len >= 0;
	kbr_get_uuid(r, admin->topic_id);
	kbr_get_tags(r);
	by_id = memchr_inv(admin->topic_id, 0, sizeof(admin->topic_id));
	if (by_id == by_name) {
		kbr_refuse(why, -EINVAL, 0, "give either the name or the id of each topic");
		return KBR_KAFKA_INVALID_REQUEST;
	}
	if (!by_id)
		return kbr_str_copy(&admin->name, admin->topic, sizeof(admin->topic)) ?
		       KBR_KAFKA_UNKNOWN_TOPIC : 0;
	topic = kbr_topic_lookup_id(kbr_request_broker(req), admin->topic_id);
	if (!topic) {
		kbr_refuse(why, -EIDRM, 0, "no topic has this id");
		return KBR_KAFKA_UNKNOWN_TOPIC_ID;
	}
	strscpy(admin->topic, topic->name, sizeof(admin->topic));
	kbr_topic_put(topic);
	return 0;
}

static s16 kbr_delete_topics_begin(struct kbr_request *req, struct kbr_admin *admin, u32 *op_id,
				   struct kbr_refusal *why)
{
	struct kbr_topic *topic;
	u32 partitions;
	s16 code;

	if (req->header.version >= KBR_DELETE_BY_ID)
		code = kbr_delete_topics_get(req, admin, why);
	else
		code = kbr_admin_get_topic(req, admin, why) ? KBR_KAFKA_UNKNOWN_TOPIC : 0;
	if (code)
		return code;
	topic = kbr_admin_find(req, admin, &code, why);
	if (!topic) {
		/* The error message contains the topic's name, which a client that sent only the id must not learn. */
		if (admin->name.len < 0)
			why->text[0] = '\0';
		return code;
	}
	if (admin->name.len < 0 && memcmp(admin->topic_id, topic->id, sizeof(admin->topic_id))) {
		kbr_topic_put(topic);
		return KBR_KAFKA_UNKNOWN_TOPIC_ID;
	}
	memcpy(admin->topic_id, topic->id, sizeof(admin->topic_id));
	partitions = kbr_topic_partitions(topic);
	kbr_topic_put(topic);
	code = kbr_admin_check_mutation(req, why) ?:
	       kbr_admin_code(kbr_topic_delete(kbr_request_broker(req), admin->topic, NULL, op_id, why));
	if (!code)
		kbr_request_charge_mutation(req, partitions);
	return code;
}

static void kbr_delete_topics_answer(struct kbr_request *req, struct kbr_admin *admin, s16 code,
				     const char *message)
{
	struct kbr_wire_writer *w = &req->reply;
	s16 version = req->header.version;

	if (code == KBR_KAFKA_UNKNOWN_TOPIC && admin->name.len < 0)
		code = KBR_KAFKA_UNKNOWN_TOPIC_ID;
	/* A client that sent the topic's id learns the name only if the topic was deleted. */
	if (version >= KBR_DELETE_BY_ID && admin->name.len < 0 && !code)
		kbr_put_string(w, admin->topic);
	else
		kbr_put_str(w, &admin->name);
	if (version >= KBR_DELETE_BY_ID)
		kbr_put_uuid(w, admin->topic_id);
	kbr_put_s16(w, code);
	if (version >= 5)
		kbr_put_string(w, message);
	kbr_put_tags(w);
}

static const struct kbr_admin_calls kbr_delete_topics_calls = {
	.next = kbr_topics_next,
	.begin = kbr_delete_topics_begin,
	.answer = kbr_delete_topics_answer,
};

static enum kbr_request_state kbr_delete_topics_start(struct kbr_request *req)
{
	struct kbr_admin *admin = kbr_admin_alloc(req, &kbr_delete_topics_calls);

	if (!admin)
		return KBR_REQUEST_CLOSE;
	return kbr_topics_run(req, admin, kbr_topics_timeout(req, NULL));
}

const struct kbr_handler kbr_handle_delete_topics = KBR_ADMIN_HANDLER(kbr_delete_topics_start);

/* ---- CreatePartitions ---- */

/* @assigned is the number of assignments in @to, or -1 if the controller chooses. */
static s16 kbr_create_partitions_check(struct kbr_topic *topic, s32 count, s32 assigned,
				       const struct kbr_assignments *to, struct kbr_refusal *why)
{
	s32 before = (s32)kbr_topic_partitions(topic);

	if (count <= before) {
		kbr_refuse(why, -EINVAL, 0,
			   "topic %.80s already has %d partitions, and their number can only grow",
			   topic->name, before);
		return KBR_KAFKA_INVALID_PARTITIONS;
	}
	if (assigned > 0 && (to->bad || assigned != count - before)) {
		kbr_refuse(why, -EINVAL, 0,
			   "assign each of the %d new partitions to different brokers of the cluster",
			   count - before);
		return KBR_KAFKA_INVALID_REPLICA_ASSIGNMENT;
	}
	return 0;
}

static s16 kbr_create_partitions_begin(struct kbr_request *req, struct kbr_admin *admin,
				       u32 *op_id, struct kbr_refusal *why)
{
	struct kbr_broker *broker = kbr_request_broker(req);
	struct kbr_topic_change change = { .validate_only = admin->validate_only };
	struct kbr_topic *topic;
	struct kbr_assignments to = {};
	s32 i, count;
	u32 before;
	s16 code;

	code = kbr_admin_get_topic(req, admin, why);
	change.partitions = kbr_get_s32(&req->body);
	count = kbr_get_nullable_count(&req->body);
	for (i = 0; i < count; i++)
		kbr_topics_get_replicas(req, &to);
	kbr_get_tags(&req->body);
	if (code) {
		code = KBR_KAFKA_UNKNOWN_TOPIC;
		goto free;
	}
	topic = kbr_admin_find(req, admin, &code, why);
	if (!topic)
		goto free;
	change.assignment = to.words;
	change.assignment_len = to.used * sizeof(*to.words);
	before = kbr_topic_partitions(topic);
	code = kbr_create_partitions_check(topic, change.partitions, count, &to, why) ?:
	       kbr_admin_check_mutation(req, why) ?:
	       kbr_admin_code(kbr_topic_alter(broker, topic->name, &change, op_id, why));
	if (!code && !admin->validate_only)
		kbr_request_charge_mutation(req, change.partitions - before);
	kbr_topic_put(topic);
free:
	kvfree(to.words);
	return code;
}

static void kbr_create_partitions_answer(struct kbr_request *req, struct kbr_admin *admin, s16 code,
					 const char *message)
{
	/* Another request has changed the partition count meanwhile. */
	if (code == KBR_KAFKA_INVALID_CONFIG)
		code = KBR_KAFKA_INVALID_PARTITIONS;
	kbr_topics_answer(req, admin, kbr_topics_correct(req, code), message);
}

static const struct kbr_admin_calls kbr_create_partitions_calls = {
	.next = kbr_topics_next,
	.begin = kbr_create_partitions_begin,
	.answer = kbr_create_partitions_answer,
};

static enum kbr_request_state kbr_create_partitions_start(struct kbr_request *req)
{
	struct kbr_admin *admin = kbr_admin_alloc(req, &kbr_create_partitions_calls);

	if (!admin)
		return KBR_REQUEST_CLOSE;
	return kbr_topics_run(req, admin, kbr_topics_timeout(req, &admin->validate_only));
}

const struct kbr_handler kbr_handle_create_partitions =
	KBR_ADMIN_HANDLER(kbr_create_partitions_start);

/* ---- DeleteRecords ---- */

/* Compacted topics are protected from clients. Other brokers only forward the kbroker command. */
static bool kbr_delete_records_is_barred(struct kbr_request *req, const struct kbr_topic *topic)
{
	if (!READ_ONCE(topic->config.log.compact) || READ_ONCE(topic->config.log.retain) ||
	    READ_ONCE(topic->broker->config.delete_compacted) || kbr_request_peer(req, NULL) >= 0)
		return false;
	/* The response has no field for a message. */
	pr_warn_ratelimited("%s: DeleteRecords refused for compacted topic %s; delete.records.compacted.enable=true permits it\n",
			    topic->broker->name, topic->name);
	return true;
}

static s16 kbr_delete_records_begin(struct kbr_request *req, struct kbr_admin *admin, u32 *op_id,
				    struct kbr_refusal *why)
{
	struct kbr_partition *part;
	struct kbr_topic *topic;
	s64 offset;
	s16 code = 0;
	int err;

	admin->partition = kbr_get_s32(&req->body);
	offset = kbr_get_s64(&req->body);
	topic = kbr_admin_find(req, admin, &code, why);
	err = kbr_request_check_identity(req, topic);
	if (!topic)
		return code;
	part = err || admin->partition < 0 ? NULL : kbr_topic_partition(topic, admin->partition);
	if (!part)
		err = -ENOENT;
	else if (topic->internal)
		code = KBR_KAFKA_INVALID_TOPIC;
	else if (kbr_topic_deletes_elsewhere(part))
		err = -EREMOTE;
	else if (kbr_delete_records_is_barred(req, topic))
		code = KBR_KAFKA_POLICY_VIOLATION;
	else if (offset < -1 || offset > kbr_partition_synced_hw(part))
		err = -ERANGE;
	else
		err = kbr_admin_check_room(req, why) ?:
		      kbr_topic_delete_records(kbr_request_broker(req), topic->name,
					       admin->partition, offset, op_id, why);
	kbr_topic_put(topic);
	return code ?: kbr_admin_code(err);
}

/* Return the log start offset of the partition being processed, or -1 if the partition does not exist. */
static s64 kbr_delete_records_start(struct kbr_request *req, struct kbr_admin *admin)
{
	struct kbr_topic *topic = kbr_topic_lookup(kbr_request_broker(req), admin->topic);
	struct kbr_partition *part;
	s64 start = -1;

	part = topic ? kbr_topic_partition(topic, admin->partition) : NULL;
	if (part)
		start = kbr_log_floor(&part->log);
	kbr_topic_put(topic);
	return start;
}

static void kbr_delete_records_answer(struct kbr_request *req, struct kbr_admin *admin, s16 code,
				      const char *message)
{
	/* This request is for the leader, so the client must look for another leader. */
	if (code == KBR_KAFKA_NOT_CONTROLLER)
		code = kbr_error_to_kafka(-EREMOTE);
	kbr_put_s32(&req->reply, admin->partition);
	kbr_put_s64(&req->reply, code ? -1 : kbr_delete_records_start(req, admin));
	kbr_put_s16(&req->reply, code);
	kbr_put_tags(&req->reply);
}

static const struct kbr_admin_calls kbr_delete_records_calls = {
	.next = kbr_admin_next_partition,
	.begin = kbr_delete_records_begin,
	.answer = kbr_delete_records_answer,
};

static enum kbr_request_state kbr_delete_records_start_request(struct kbr_request *req)
{
	struct kbr_admin *admin = kbr_admin_alloc(req, &kbr_delete_records_calls);

	if (!admin)
		return KBR_REQUEST_CLOSE;
	admin->local = true;
	/* Kafka deletes the records even with a timeout of 0, so raise a short timeout to leave time for that. */
	return kbr_topics_run(req, admin,
			      max(kbr_topics_timeout(req, NULL), KBR_DELETE_RECORDS_MS_MIN));
}

const struct kbr_handler kbr_handle_delete_records =
	KBR_ADMIN_HANDLER(kbr_delete_records_start_request);
