// SPDX-License-Identifier: GPL-2.0-only
/*
 * JoinGroup 0-9, SyncGroup 0-5, Heartbeat 0-4 and LeaveGroup 0-5: requests of
 * the members of classic consumer groups. This file decodes the requests,
 * parks those that must wait and encodes the responses; the rules of the
 * protocol are in groups/group_classic.c.
 */
#include <linux/slab.h>

#include "base/clock.h"
#include "groups/group_classic.h"
#include "server/group_request.h"

/* First JoinGroup version in which a new member gets its id with MEMBER_ID_REQUIRED, and then joins again */
#define KBR_JOIN_ID_FIRST	4
/* First versions that name the protocol and its type */
#define KBR_JOIN_PROTOCOL	7
#define KBR_SYNC_PROTOCOL	5
/* First version that tells a returning static leader to skip the assignment */
#define KBR_JOIN_SKIP		9
/* Most protocols (assignors) in one JoinGroup; real clients send up to four */
#define KBR_JOIN_PROTOCOLS_MAX	64

static struct kbr_group_id kbr_group_read_id(struct kbr_wire_reader *r, bool instance)
{
	struct kbr_group_id id = { .generation = -1, .instance_id.len = -1 };

	id.member_id = kbr_get_string(r);
	if (instance)
		id.instance_id = kbr_get_nullable_string(r);
	return id;
}

/* Read the generation, the member id and, from version @since on, the instance id. */
static struct kbr_group_id kbr_group_get_id(struct kbr_request *req, s16 since)
{
	s32 generation = kbr_get_s32(&req->body);
	struct kbr_group_id id;

	id = kbr_group_read_id(&req->body, req->header.version >= since);
	id.generation = generation;
	return id;
}

/* Free the request's frame, which the client id points into, before a long wait. The group has its own copies. */
static void kbr_group_drop_frame(struct kbr_request *req)
{
	kbr_request_drop_frame(req);
	req->header.client_id.len = -1;
}

/* ---- JoinGroup ---- */

static void kbr_join_put_members(struct kbr_request *req, struct kbr_group *group)
{
	struct kbr_group_member_info member;
	struct kbr_wire_writer *w = &req->reply;
	bool more;

	for (more = kbr_group_member_locked(group, 0, &member); more;
	     more = kbr_group_member_next_locked(group, &member)) {
		kbr_put_str(w, &member.id);
		if (req->header.version >= 5)
			kbr_put_str(w, &member.instance_id);
		kbr_group_request_put_bytes(w, &member.metadata);
		kbr_put_tags(w);
	}
}

/* Write the group's protocol type, or null if it has none yet. */
static void kbr_group_put_type(struct kbr_wire_writer *w, const struct kbr_group_info *info)
{
	if (info->protocol_type.len > 0)
		kbr_put_str(w, &info->protocol_type);
	else
		kbr_put_string(w, NULL);
}

static void kbr_join_tell(void *ctx, const struct kbr_group_answer *answer)
{
	struct kbr_request *req = ctx;
	struct kbr_wire_writer *w = &req->reply;
	s16 version = req->header.version;
	struct kbr_group_info info = {};
	bool skip = answer->skip && version >= KBR_JOIN_SKIP;

	if (answer->group && !answer->code)
		kbr_group_info_locked(answer->group, &info);
	kbr_group_request_throttle(req, 2);
	kbr_put_s16(w, answer->code);
	kbr_put_s32(w, answer->generation);
	if (version >= KBR_JOIN_PROTOCOL)
		kbr_group_put_type(w, &info);
	kbr_put_str(w, &answer->protocol);
	kbr_put_str(w, skip ? &answer->member_id : &answer->leader);
	if (version >= KBR_JOIN_SKIP)
		kbr_put_bool(w, skip);
	kbr_put_str(w, &answer->member_id);
	if (answer->lead || skip) {
		kbr_put_count(w, info.members);
		kbr_join_put_members(req, answer->group);
	} else {
		kbr_put_count(w, 0);
	}
	kbr_put_tags(w);
}

static void kbr_join_refuse(struct kbr_request *req, s16 code, const struct kbr_str *member_id)
{
	const struct kbr_group_answer answer = {
		.code = code,
		.generation = -1,
		.protocol.at = "",
		.leader.at = "",
		.member_id = *member_id,
	};

	kbr_join_tell(req, &answer);
}

/* Read the fields before the protocols: the group's name into @name, and the others into @join. */
static void kbr_join_read(struct kbr_request *req, struct kbr_str *name,
			  struct kbr_group_join *join, char *host, size_t host_size)
{
	struct kbr_wire_reader *r = &req->body;
	s16 version = req->header.version;

	*name = kbr_get_string(r);
	join->session_timeout_ms = kbr_get_s32(r);
	/* With a rebalance timeout of 0 the member would be removed before its response, so use the session timeout. */
	join->rebalance_timeout_ms = (version >= 1 ? kbr_get_s32(r) : 0) ?: join->session_timeout_ms;
	join->id = kbr_group_read_id(r, version >= 5);
	join->protocol_type = kbr_get_string(r);
	join->id_first = version >= KBR_JOIN_ID_FIRST;
	join->client_id = req->header.client_id;
	kbr_request_client_host(req, host, host_size);
	join->client_host = (struct kbr_str) { .at = host, .len = strlen(host) };
}

static bool kbr_join_begin(struct kbr_request *req, struct kbr_group_request *greq)
{
	struct kbr_group_protocol *protocols;
	struct kbr_group_join join = {};
	struct kbr_group *group;
	struct kbr_str name;
	char host[64];
	bool answered;
	s32 i, count;
	s16 code;

	kbr_join_read(req, &name, &join, host, sizeof(host));
	count = kbr_get_count(&req->body);
	if (count > KBR_JOIN_PROTOCOLS_MAX) {
		kbr_join_refuse(req, KBR_KAFKA_INVALID_REQUEST, &join.id.member_id);
		return true;
	}
	protocols = kcalloc(max(count, 1), sizeof(*protocols), GFP_KERNEL);
	if (!protocols) {
		kbr_join_refuse(req, KBR_KAFKA_COORDINATOR_NOT_AVAILABLE, &join.id.member_id);
		return true;
	}
	for (i = 0; i < count; i++) {
		protocols[i].name = kbr_get_string(&req->body);
		protocols[i].metadata = kbr_get_bytes(&req->body);
		kbr_get_tags(&req->body);
	}
	join.protocols = protocols;
	join.protocols_count = count;
	/* Only a new member may create the group. An old member of a deleted group gets UNKNOWN_MEMBER_ID. */
	group = kbr_group_request_find(req, &name, !join.id.member_id.len, KBR_KAFKA_UNKNOWN_MEMBER_ID,
				       &code);
	if (group) {
		answered = kbr_group_join(group, &join, kbr_clock_mono_ms(), &greq->wait,
					  kbr_join_tell, req);
		kbr_group_put(group);
	} else {
		kbr_join_refuse(req, code, &join.id.member_id);
		answered = true;
	}
	kfree(protocols);
	if (!answered)
		kbr_group_drop_frame(req);
	return answered;
}

static bool kbr_join_again(struct kbr_request *req, struct kbr_group_request *greq)
{
	return kbr_group_join_again(&greq->wait, kbr_clock_mono_ms(), kbr_join_tell, req);
}

/* The wait has timed out or the connection is closing. This error makes the client look up its coordinator again. */
static void kbr_join_expire(struct kbr_request *req, struct kbr_group_request *greq)
{
	static const struct kbr_str nobody = { .at = "" };

	kbr_join_refuse(req, KBR_KAFKA_COORDINATOR_NOT_AVAILABLE, &nobody);
}

static const struct kbr_group_request_calls kbr_join_calls = {
	.create = true,
	.begin = kbr_join_begin,
	.again = kbr_join_again,
	.expire = kbr_join_expire,
	.wait_ms = KBR_REQUEST_TIMEOUT_MS_MAX,
};

const struct kbr_handler kbr_handle_join_group = KBR_GROUP_HANDLER(&kbr_join_calls);

/* ---- SyncGroup ---- */

static void kbr_sync_tell(void *ctx, const struct kbr_group_answer *answer)
{
	struct kbr_request *req = ctx;
	struct kbr_wire_writer *w = &req->reply;
	struct kbr_group_info info = {};

	kbr_group_request_throttle(req, 1);
	kbr_put_s16(w, answer->code);
	if (req->header.version >= KBR_SYNC_PROTOCOL) {
		if (answer->group && !answer->code)
			kbr_group_info_locked(answer->group, &info);
		kbr_group_put_type(w, &info);
		if (!answer->code && answer->protocol.len > 0)
			kbr_put_str(w, &answer->protocol);
		else
			kbr_put_string(w, NULL);
	}
	kbr_group_request_put_bytes(w, &answer->assignment);
	kbr_put_tags(w);
}

static void kbr_sync_refuse(struct kbr_request *req, s16 code)
{
	/* While the groups are loading, make the member rejoin; its JoinGroup waits for the load. */
	const struct kbr_group_answer answer = {
		.code = code == KBR_KAFKA_COORDINATOR_LOAD_IN_PROGRESS ?
			KBR_KAFKA_REBALANCE_IN_PROGRESS : code,
	};

	kbr_sync_tell(req, &answer);
}

/* Does the member's protocol @type or @protocol differ from its generation's? Each is null if the request omits it. */
static bool kbr_sync_differs(struct kbr_group *group, const struct kbr_group_id *id,
			     const struct kbr_str *type, const struct kbr_str *protocol)
{
	struct kbr_group_info info;
	bool differs;

	if (type->len < 0 && protocol->len < 0)
		return false;
	kbr_group_lock(group);
	kbr_group_info_locked(group, &info);
	differs = info.kind == KBR_GROUP_CLASSIC && info.generation == id->generation &&
		  ((type->len >= 0 && info.protocol_type.len > 0 &&
		    !kbr_str_same(type, &info.protocol_type)) ||
		   (protocol->len >= 0 && info.protocol.len > 0 &&
		    !kbr_str_same(protocol, &info.protocol)));
	kbr_group_unlock(group);
	return differs;
}

static bool kbr_sync_begin(struct kbr_request *req, struct kbr_group_request *greq)
{
	struct kbr_str name = kbr_get_string(&req->body);
	struct kbr_group_id id = kbr_group_get_id(req, 3);
	struct kbr_str type = { .len = -1 }, protocol = { .len = -1 };
	struct kbr_group_assignment *assignments;
	struct kbr_group *group = NULL;
	bool answered = true;
	s32 i, count;
	s16 code;

	if (req->header.version >= KBR_SYNC_PROTOCOL) {
		type = kbr_get_nullable_string(&req->body);
		protocol = kbr_get_nullable_string(&req->body);
	}
	count = kbr_get_count(&req->body);
	if (count > KBR_GROUP_ASSIGNMENTS_MAX) {
		kbr_sync_refuse(req, KBR_KAFKA_INVALID_REQUEST);
		return true;
	}
	assignments = kvcalloc(max(count, 1), sizeof(*assignments), GFP_KERNEL);
	if (!assignments) {
		kbr_sync_refuse(req, KBR_KAFKA_COORDINATOR_NOT_AVAILABLE);
		return true;
	}
	for (i = 0; i < count; i++) {
		assignments[i].member_id = kbr_get_string(&req->body);
		assignments[i].assignment = kbr_get_bytes(&req->body);
		kbr_get_tags(&req->body);
	}
	group = kbr_group_request_find(req, &name, false, KBR_KAFKA_UNKNOWN_MEMBER_ID, &code);
	if (group && kbr_sync_differs(group, &id, &type, &protocol)) {
		kbr_sync_refuse(req, KBR_KAFKA_INCONSISTENT_GROUP_PROTOCOL);
		kbr_group_put(group);
	} else if (group) {
		answered = kbr_group_sync(group, &id, assignments, count, kbr_clock_mono_ms(),
					  &greq->wait, kbr_sync_tell, req);
		kbr_group_put(group);
	} else {
		kbr_sync_refuse(req, code);
	}
	kvfree(assignments);
	if (!answered)
		kbr_group_drop_frame(req);
	return answered;
}

static bool kbr_sync_again(struct kbr_request *req, struct kbr_group_request *greq)
{
	return kbr_group_sync_again(&greq->wait, kbr_clock_mono_ms(), kbr_sync_tell, req);
}

static void kbr_sync_expire(struct kbr_request *req, struct kbr_group_request *greq)
{
	kbr_sync_refuse(req, KBR_KAFKA_COORDINATOR_NOT_AVAILABLE);
}

static const struct kbr_group_request_calls kbr_sync_calls = {
	.begin = kbr_sync_begin,
	.again = kbr_sync_again,
	.expire = kbr_sync_expire,
	.wait_ms = KBR_REQUEST_TIMEOUT_MS_MAX,
};

const struct kbr_handler kbr_handle_sync_group = KBR_GROUP_HANDLER(&kbr_sync_calls);

/* ---- Heartbeat ---- */

static bool kbr_heartbeat_begin(struct kbr_request *req, struct kbr_group_request *greq)
{
	struct kbr_str name = kbr_get_string(&req->body);
	struct kbr_group_id id = kbr_group_get_id(req, 3);
	struct kbr_group *group;
	s16 code;

	group = kbr_group_request_find(req, &name, false, KBR_KAFKA_UNKNOWN_MEMBER_ID, &code);
	if (group) {
		code = kbr_group_heartbeat(group, &id, kbr_clock_mono_ms());
		kbr_group_put(group);
	} else if (code == KBR_KAFKA_COORDINATOR_LOAD_IN_PROGRESS) {
		/* No session expires while the group is loading, so the heartbeat can succeed. */
		code = KBR_KAFKA_NONE;
	}
	kbr_group_request_throttle(req, 1);
	kbr_put_s16(&req->reply, code);
	kbr_put_tags(&req->reply);
	return true;
}

static const struct kbr_group_request_calls kbr_heartbeat_calls = {
	.begin = kbr_heartbeat_begin,
};

const struct kbr_handler kbr_handle_heartbeat = KBR_GROUP_HANDLER(&kbr_heartbeat_calls);

/* ---- LeaveGroup ---- */

static s16 kbr_leave_member(struct kbr_group *group, const struct kbr_group_id *id)
{
	return group ? kbr_group_leave(group, id, kbr_clock_mono_ms()) :
		       KBR_KAFKA_UNKNOWN_MEMBER_ID;
}

/* From version 3 on, a request lists several members, and each gets its own error code. */
static void kbr_leave_members(struct kbr_request *req, struct kbr_group *group)
{
	s32 count = kbr_get_count(&req->body);
	struct kbr_wire_writer *w = &req->reply;
	struct kbr_group_id id;

	kbr_put_count(w, count);
	kbr_request_for_each(req, count) {
		id = kbr_group_read_id(&req->body, true);
		if (req->header.version >= 5)
			kbr_get_nullable_string(&req->body);	/* reason */
		kbr_get_tags(&req->body);
		kbr_put_str(w, &id.member_id);
		kbr_put_str(w, &id.instance_id);
		kbr_put_s16(w, kbr_leave_member(group, &id));
		kbr_put_tags(w);
	}
}

static bool kbr_leave_begin(struct kbr_request *req, struct kbr_group_request *greq)
{
	struct kbr_str name = kbr_get_string(&req->body);
	s16 version = req->header.version;
	struct kbr_group_id id;
	struct kbr_group *group;
	s16 code;

	/* A missing group is no error here: each member gets UNKNOWN_MEMBER_ID instead. */
	group = kbr_group_request_find(req, &name, false, KBR_KAFKA_NONE, &code);
	if (version < 3 && !code) {
		id = kbr_group_read_id(&req->body, false);
		code = kbr_leave_member(group, &id);
	}
	kbr_group_request_throttle(req, 1);
	kbr_put_s16(&req->reply, code);
	if (version >= 3 && !code)
		kbr_leave_members(req, group);
	else if (version >= 3)
		kbr_put_count(&req->reply, 0);
	kbr_put_tags(&req->reply);
	kbr_group_put(group);
	return true;
}

static const struct kbr_group_request_calls kbr_leave_calls = {
	.begin = kbr_leave_begin,
};

const struct kbr_handler kbr_handle_leave_group = KBR_GROUP_HANDLER(&kbr_leave_calls);
