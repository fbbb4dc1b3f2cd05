// SPDX-License-Identifier: GPL-2.0-only
/*
 * ElectLeaders 0-2, AlterPartitionReassignments 0-1 and ListPartitionReassignments 0. The cluster's controller decides;
 * each partition becomes one request to the controller (see admin.h). A standalone broker leads all of its partitions
 * and has nowhere to move them.
 */
#include "broker/cluster.h"
#include "broker/partition.h"
#include "broker/replica.h"
#include "control/op.h"
#include "ops/topic_ops.h"
#include "server/admin.h"

/* Kinds of elections */
#define KBR_ELECT_PREFERRED	0
#define KBR_ELECT_UNCLEAN	1

static void kbr_replicas_answer(struct kbr_request *req, struct kbr_admin *admin, s16 code,
				const char *message)
{
	kbr_put_s32(&req->reply, admin->partition);
	kbr_put_error(&req->reply, code, message);
	kbr_put_tags(&req->reply);
}

/* Look up the current item's topic and *@part, if the client may change them. Return: a topic reference, or NULL. */
static struct kbr_topic *kbr_replicas_find(struct kbr_request *req, struct kbr_admin *admin,
					   struct kbr_partition **part, s16 *code,
					   struct kbr_refusal *why)
{
	struct kbr_topic *topic = kbr_admin_find(req, admin, code, why);

	if (!topic)
		return NULL;
	*part = admin->partition < 0 ? NULL : kbr_topic_partition(topic, admin->partition);
	if (*part)
		return topic;
	kbr_refuse(why, -ENOENT, 0, "topic %.80s has no partition %d", topic->name,
		   admin->partition);
	*code = KBR_KAFKA_UNKNOWN_TOPIC;
	kbr_topic_put(topic);
	return NULL;
}

/* The error of the whole request. Without ACLs the rights are those of each topic. */
static s16 kbr_replicas_check_right(const struct kbr_request *req)
{
	/* The audit has the denial of each partition. */
	const struct kbr_client client = kbr_request_quiet_client(req);

	if (kbr_access_uses_acls(client.broker) && !kbr_client_may_admin(&client, KBR_ACL_ALTER))
		return KBR_KAFKA_CLUSTER_AUTHORIZATION;
	return 0;
}

/* The controller refuses brokers or a list, also for a move in progress (-EBUSY). */
static s16 kbr_replicas_code(int err)
{
	return kbr_admin_code(err == -EINVAL || err == -EBUSY ? -EHOSTUNREACH : err);
}

/* ---- ElectLeaders ---- */

/* Is an election of @type unnecessary, because @part already has its preferred leader or, if unclean, any leader? */
static bool kbr_elect_is_done(struct kbr_partition *part, s8 type)
{
	struct kbr_replica_state told;

	if (!kbr_replica_get(part, &told, NULL))
		return kbr_partition_state(part) == KBR_PARTITION_LEADER;
	return type == KBR_ELECT_UNCLEAN ? told.leader >= 0 :
					   told.replicas.count && told.leader == told.replicas.id[0];
}

static s16 kbr_elect_begin(struct kbr_request *req, struct kbr_admin *admin, u32 *op_id,
			   struct kbr_refusal *why)
{
	struct kbr_partition *part;
	struct kbr_topic *topic;
	s16 code = 0;
	int err;

	admin->partition = kbr_get_s32(&req->body);
	topic = kbr_replicas_find(req, admin, &part, &code, why);
	if (!topic)
		return code;
	if (kbr_elect_is_done(part, admin->type)) {
		code = KBR_KAFKA_ELECTION_NOT_NEEDED;
	} else if (!kbr_cluster_is_member(topic->broker)) {
		err = kbr_refuse(why, -EHOSTUNREACH, 0,
				 "the partition is offline; see kbroker partition describe");
		code = kbr_admin_code(err);
	} else {
		err = kbr_admin_check_room(req, why) ?:
		      kbr_topic_elect(topic->broker, topic, part->index,
				      admin->type == KBR_ELECT_UNCLEAN, op_id, why);
		code = kbr_admin_code(err);
	}
	kbr_topic_put(topic);
	return code;
}

static void kbr_elect_answer(struct kbr_request *req, struct kbr_admin *admin, s16 code,
			     const char *message)
{
	/* No broker can become the leader, or not before the controller has compared the logs. */
	if (code == KBR_KAFKA_INVALID_REPLICA_ASSIGNMENT ||
	    (code == KBR_KAFKA_NOT_CONTROLLER && admin->op && admin->op->error == -EAGAIN))
		code = admin->type == KBR_ELECT_UNCLEAN ? KBR_KAFKA_ELIGIBLE_LEADERS :
							  KBR_KAFKA_PREFERRED_LEADER;
	kbr_replicas_answer(req, admin, code, message);
}

static const struct kbr_admin_calls kbr_elect_calls = {
	.next = kbr_admin_next_partition,
	.begin = kbr_elect_begin,
	.answer = kbr_elect_answer,
	.code = kbr_replicas_code,
};

/* List @part as failed if it needs an election. kbr_elect_all_answer() corrects that. */
static bool kbr_elect_all_put(struct kbr_request *req, struct kbr_partition *part)
{
	struct kbr_admin *admin = req->priv;

	if (kbr_elect_is_done(part, KBR_ELECT_PREFERRED))
		return false;
	admin->partition = part->index;
	kbr_replicas_answer(req, admin, KBR_KAFKA_PREFERRED_LEADER, NULL);
	return true;
}

/* A null topic list asks for elections in all partitions. Start them as one operation. */
static s16 kbr_elect_all_begin(struct kbr_request *req, struct kbr_admin *admin, u32 *op_id,
			       struct kbr_refusal *why)
{
	struct kbr_broker *broker = kbr_request_broker(req);
	size_t at = kbr_put_open_count(&req->reply);

	kbr_wire_writer_patch_count(&req->reply, at, 0);
	if (!kbr_request_may_admin(req, KBR_ACL_ALTER))
		return KBR_KAFKA_CLUSTER_AUTHORIZATION;
	/* An unclean election loses records: its partitions must be named. */
	if (admin->type == KBR_ELECT_UNCLEAN)
		return KBR_KAFKA_INVALID_REQUEST;
	kbr_wire_writer_patch_count(&req->reply, at, kbr_admin_each_topic(req, kbr_elect_all_put));
	if (!kbr_cluster_is_member(broker))
		return KBR_KAFKA_NONE;
	return kbr_admin_code(kbr_admin_check_room(req, why) ?: kbr_topic_elect(broker, NULL, 0, false, op_id, why));
}

static void kbr_elect_all_answer(struct kbr_request *req, struct kbr_admin *admin, s16 code,
				 const char *message)
{
	size_t at = admin->error_at + (req->header.version >= 1 ? sizeof(code) : 0);
	struct kbr_wire_writer *w = &req->reply;
	struct kbr_partition *part;
	struct kbr_wire_reader r;
	struct kbr_topic *topic;
	s32 topics, count, index;

	if (w->err)
		return;
	if (req->header.version >= 1)
		kbr_wire_writer_patch_s16(w, admin->error_at, code);
	/* Read the list in the response, and clear the error where the election has succeeded. */
	kbr_wire_reader_init(&r, w->buf + at, w->len - at, w->flexible);
	topics = kbr_get_count(&r);
	kbr_request_for_each(req, topics) {
		struct kbr_str name = kbr_get_string(&r);

		kbr_str_copy(&name, admin->topic, sizeof(admin->topic));
		topic = kbr_topic_lookup(kbr_request_broker(req), admin->topic);
		for (count = kbr_get_count(&r); count > 0; count--) {
			index = kbr_get_s32(&r);
			part = topic ? kbr_topic_partition(topic, index) : NULL;
			if (part && kbr_elect_is_done(part, KBR_ELECT_PREFERRED))
				kbr_wire_writer_patch_s16(w, r.at - w->buf, KBR_KAFKA_NONE);
			kbr_get_s16(&r);
			kbr_get_nullable_string(&r);
			kbr_get_tags(&r);
		}
		kbr_get_tags(&r);
		kbr_topic_put(topic);
	}
}

static const struct kbr_admin_calls kbr_elect_all_calls = {
	.begin = kbr_elect_all_begin,
	.answer = kbr_elect_all_answer,
};

static enum kbr_request_state kbr_elect_leaders_start(struct kbr_request *req)
{
	struct kbr_admin *admin = kbr_admin_alloc(req, &kbr_elect_calls);
	const struct kbr_field *field = req->header.api->request;
	struct kbr_wire_reader *r = &req->body, timeout;
	struct kbr_wire_writer *w = &req->reply;

	if (!admin)
		return KBR_REQUEST_CLOSE;
	if (req->header.version >= 1)
		admin->type = kbr_get_s8(r);
	timeout = *r;
	kbr_field_skip(&timeout, &field[1], req->header.version);
	admin->body = *r;
	admin->left = kbr_get_nullable_count(r);
	kbr_put_s32(w, 0);		/* throttle */
	admin->error_at = w->len;
	if (req->header.version >= 1)
		kbr_put_s16(w, kbr_replicas_check_right(req));
	if (admin->left < 0) {
		admin->calls = &kbr_elect_all_calls;
		admin->left = 1;
		*r = admin->body;
	} else {
		kbr_put_count(w, admin->left);
	}
	return kbr_admin_run(req, kbr_get_s32(&timeout));
}

const struct kbr_handler kbr_handle_elect_leaders = KBR_ADMIN_HANDLER(kbr_elect_leaders_start);

/* ---- AlterPartitionReassignments ---- */

/* Read the target replicas into @words, after their count. Return: the count, or -1 to cancel the reassignment. */
static s32 kbr_reassign_get(struct kbr_request *req, __be32 words[1 + KBROKER_REPLICAS_MAX],
			    s32 *first)
{
	s32 i, id, count = kbr_get_nullable_count(&req->body);

	words[0] = cpu_to_be32(clamp(count, 0, KBROKER_REPLICAS_MAX));
	for (i = 0; i < count; i++) {
		id = kbr_get_s32(&req->body);
		if (!i)
			*first = id;
		if (i < KBROKER_REPLICAS_MAX)
			words[1 + i] = cpu_to_be32(id);
	}
	kbr_get_tags(&req->body);
	return count;
}

/* Do the checks of a reassignment that need no controller. Return: 0 or a Kafka error. */
static s16 kbr_reassign_check(struct kbr_partition *part, const struct kbr_admin *admin, s32 count,
			      s32 first, struct kbr_refusal *why)
{
	const struct kbr_topic *topic = part->topic;
	s32 factor;

	if (!count || count > KBROKER_REPLICAS_MAX) {
		kbr_refuse(why, -EINVAL, 0, "a partition needs between 1 and %d replicas",
			   KBROKER_REPLICAS_MAX);
		return KBR_KAFKA_INVALID_REPLICA_ASSIGNMENT;
	}
	if (!kbr_cluster_is_member(topic->broker)) {
		if (count < 0)
			return KBR_KAFKA_NO_REASSIGNMENT;
		if (count == 1 && first == topic->broker->id)
			return 0;
		kbr_refuse(why, -EINVAL, 0,
			   "this broker is not in a cluster: it has the only replica of each partition");
		return KBR_KAFKA_INVALID_REPLICA_ASSIGNMENT;
	}
	factor = kbr_topic_count_replicas(part);
	if (admin->same_factor && count > 0 && count != factor) {
		kbr_refuse(why, -EINVAL, 0, "the partition has %d replicas, not %d", factor, count);
		return KBR_KAFKA_INVALID_REPLICATION_FACTOR;
	}
	return 0;
}

static s16 kbr_reassign_begin(struct kbr_request *req, struct kbr_admin *admin, u32 *op_id,
			      struct kbr_refusal *why)
{
	__be32 words[1 + KBROKER_REPLICAS_MAX];
	struct kbr_partition *part;
	struct kbr_topic *topic;
	s32 count, first = -1;
	s16 code = 0;

	admin->partition = kbr_get_s32(&req->body);
	count = kbr_reassign_get(req, words, &first);
	topic = kbr_replicas_find(req, admin, &part, &code, why);
	if (!topic)
		return code;
	code = kbr_reassign_check(part, admin, count, first, why);
	if (!code && kbr_cluster_is_member(topic->broker))
		code = kbr_admin_code(kbr_admin_check_room(req, why) ?:
				      kbr_topic_reassign(topic, part->index, words,
							 (1 + max(count, 0)) * sizeof(words[0]),
							 op_id, why));
	kbr_topic_put(topic);
	return code;
}

static const struct kbr_admin_calls kbr_reassign_calls = {
	.next = kbr_admin_next_partition,
	.begin = kbr_reassign_begin,
	.answer = kbr_replicas_answer,
	.code = kbr_replicas_code,
};

static enum kbr_request_state kbr_alter_reassignments_start(struct kbr_request *req)
{
	struct kbr_admin *admin = kbr_admin_alloc(req, &kbr_reassign_calls);
	s32 timeout_ms = kbr_get_s32(&req->body);
	struct kbr_wire_writer *w = &req->reply;
	bool other_factor = true;

	if (!admin)
		return KBR_REQUEST_CLOSE;
	kbr_put_s32(w, 0);		/* throttle */
	if (req->header.version >= 1) {
		other_factor = kbr_get_bool(&req->body);
		kbr_put_bool(w, other_factor);
	}
	admin->same_factor = !other_factor;
	kbr_put_error(w, kbr_replicas_check_right(req), NULL);
	admin->left = kbr_get_count(&req->body);
	kbr_put_count(w, admin->left);
	return kbr_admin_run(req, timeout_ms);
}

const struct kbr_handler kbr_handle_alter_reassignments =
	KBR_ADMIN_HANDLER(kbr_alter_reassignments_start);

/* ---- ListPartitionReassignments ---- */

/* Write the broker ids of @set whose positions are set in @mask. */
static void kbr_reassign_put_some(struct kbr_wire_writer *w, const struct kbr_id_set *set, u16 mask)
{
	unsigned int i;

	kbr_put_count(w, hweight16(mask));
	for (i = 0; i < set->count; i++)
		if (mask & BIT(i))
			kbr_put_s32(w, set->id[i]);
}

/* Write the replicas of @part if it is being reassigned. Return: false if it is not. */
static bool kbr_reassign_put(struct kbr_request *req, struct kbr_partition *part)
{
	struct kbr_wire_writer *w = &req->reply;
	struct kbr_replica_state told;
	u16 all;

	if (!kbr_replica_get(part, &told, NULL) || !(told.adding | told.removing))
		return false;
	all = GENMASK(told.replicas.count - 1, 0);
	kbr_put_s32(w, (s32)part->index);
	kbr_reassign_put_some(w, &told.replicas, all);
	kbr_reassign_put_some(w, &told.replicas, told.adding & all);
	kbr_reassign_put_some(w, &told.replicas, told.removing & all);
	kbr_put_tags(w);
	return true;
}

static enum kbr_request_state kbr_list_reassignments_start(struct kbr_request *req)
{
	/* Without ACLs, every client sees the reassignments of the topics that it may see. */
	bool may = !kbr_access_uses_acls(kbr_request_broker(req)) ||
		   kbr_request_may_admin(req, KBR_ACL_DESCRIBE);
	struct kbr_wire_writer *w = &req->reply;
	size_t at;

	kbr_get_s32(&req->body);	/* timeout_ms, unused */
	kbr_put_s32(w, 0);		/* throttle */
	kbr_put_error(w, may ? KBR_KAFKA_NONE : KBR_KAFKA_CLUSTER_AUTHORIZATION, NULL);
	at = kbr_put_open_count(w);
	kbr_wire_writer_patch_count(w, at, may ? kbr_admin_each_topic(req, kbr_reassign_put) : 0);
	kbr_put_tags(w);
	return KBR_REQUEST_DONE;
}

const struct kbr_handler kbr_handle_list_reassignments = {
	.start = kbr_list_reassignments_start,
	.looks = true,
};
