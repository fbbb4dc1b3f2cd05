// SPDX-License-Identifier: GPL-2.0-only
/* Group members of both protocols: their strings, memory and lifetimes. */
#include <linux/string.h>
#include <linux/uuid.h>

#include "groups/group_consumer.h"
#include "groups/group_internal.h"
#include "groups/group_member.h"
#include "groups/group_memory.h"

/* At most this many bytes of a client id or instance id go into a generated member id. */
#define KBR_GROUP_ID_TEXT_MAX	255

/* A member's memory charge includes the group structure and name, because the group may exist only for that member. */
static ssize_t kbr_group_member_surcharge(const struct kbr_group *group)
{
	return sizeof(*group) + group->name.len + 1;
}

static void kbr_group_member_release(struct kref *ref)
{
	struct kbr_group_member *member = container_of(ref, struct kbr_group_member, ref);

	kbr_group_member_account(member->group, -kbr_group_member_surcharge(member->group));
	kbr_consumer_member_free(member->consumer);
	kbr_group_mem_free(member->id.at);
	kbr_group_mem_free(member->former.at);
	kbr_group_mem_free(member->instance_id.at);
	kbr_group_mem_free(member->client_id.at);
	kbr_group_mem_free(member->client_host.at);
	kbr_group_mem_free(member->protocols);
	kbr_group_mem_free(member->assignment.at);
	kbr_group_mem_free(member);
}

void kbr_group_member_put(struct kbr_group_member *member)
{
	kref_put(&member->ref, kbr_group_member_release);
}

u32 kbr_group_size_max(const struct kbr_group *group)
{
	return min_t(u32, READ_ONCE(group->groups->broker->config.group_size_max), KBR_CONSUMER_MEMBERS_MAX);
}

bool kbr_group_member_is_client(const struct kbr_group_member *member)
{
	return !member->consumer || !member->consumer->devices;
}

struct kbr_group_member *kbr_group_member_find(const struct list_head *list,
					       const struct kbr_str *id)
{
	struct kbr_group_member *member;

	list_for_each_entry(member, list, node)
		if (kbr_group_str_same(&member->id, id) && kbr_group_member_is_client(member))
			return member;
	return NULL;
}

struct kbr_group_member *kbr_group_member_find_instance(struct kbr_group *group,
							const struct kbr_str *instance)
{
	struct kbr_group_member *member;

	if (instance->len < 0)
		return NULL;
	list_for_each_entry(member, &group->members, node)
		if (kbr_group_str_same(&member->instance_id, instance))
			return member;
	return NULL;
}

bool kbr_group_member_make_id(struct kbr_group *group, struct kbr_str *id, const struct kbr_str *text)
{
	int len = clamp(text->len, 0, KBR_GROUP_ID_TEXT_MAX);
	size_t size = len + 1 + UUID_STRING_LEN + 1;
	char *at = kbr_group_mem_alloc(group, size, KBR_GROUP_GRANTED);
	uuid_t uuid;

	if (!at)
		return false;
	generate_random_uuid(uuid.b);
	snprintf(at, size, "%.*s-%pUb", len, len ? text->at : "", &uuid);
	*id = (struct kbr_str) { .at = at, .len = strlen(at) };
	return true;
}

struct kbr_group_member *kbr_group_member_alloc(struct kbr_group *group)
{
	struct kbr_group_member *member = kbr_group_mem_alloc(group, sizeof(*member), KBR_GROUP_GRANTED);

	if (!member)
		return NULL;
	kbr_group_member_account(group, kbr_group_member_surcharge(group));
	kref_init(&member->ref);
	member->group = group;
	INIT_LIST_HEAD(&member->node);
	member->instance_id.len = -1;
	member->assignment.len = -1;
	member->former.len = -1;
	member->fresh = true;
	return member;
}

struct kbr_group_member *kbr_group_member_new(struct kbr_group *group, const struct kbr_group_join *join)
{
	struct kbr_group_member *member = kbr_group_member_alloc(group);
	bool ok;

	if (!member)
		return NULL;
	ok = kbr_group_str_dup(group, &member->instance_id, &join->id.instance_id) &&
	     kbr_group_str_dup(group, &member->client_id, &join->client_id) &&
	     kbr_group_str_dup(group, &member->client_host, &join->client_host);
	if (ok && join->id.member_id.len > 0)
		ok = kbr_group_str_dup(group, &member->id, &join->id.member_id);
	else if (ok)
		ok = kbr_group_member_make_id(group, &member->id, join->id.instance_id.len >= 0 ?
					      &join->id.instance_id : &join->client_id);
	if (!ok) {
		kbr_group_member_put(member);
		return NULL;
	}
	return member;
}

s16 kbr_group_member_update(struct kbr_group *group, struct kbr_group_member *member,
			    const struct kbr_group_join *join)
{
	struct kbr_group_protocol *protocols;
	size_t len = array_size(join->protocols_count, sizeof(*protocols));
	unsigned int i;
	char *at;

	for (i = 0; i < join->protocols_count; i++)
		len += join->protocols[i].name.len + max(join->protocols[i].metadata.len, 0);
	protocols = kbr_group_mem_alloc(group, len, kbr_group_mem_size(member->protocols));
	if (!protocols)
		return KBR_KAFKA_GROUP_MAX_SIZE_REACHED;
	at = (char *)&protocols[join->protocols_count];
	for (i = 0; i < join->protocols_count; i++) {
		struct kbr_str name = join->protocols[i].name, meta = join->protocols[i].metadata;

		meta.len = max(meta.len, 0);
		protocols[i].name = (struct kbr_str) { .at = at, .len = name.len };
		at = memcpy(at, name.at, name.len) + name.len;
		protocols[i].metadata = (struct kbr_str) { .at = at, .len = meta.len };
		if (meta.len)
			memcpy(at, meta.at, meta.len);
		at += meta.len;
	}
	kbr_group_mem_free(member->protocols);
	member->protocols = protocols;
	member->protocols_count = join->protocols_count;
	member->session_timeout_ms = join->session_timeout_ms;
	member->rebalance_timeout_ms = join->rebalance_timeout_ms;
	return 0;
}

bool kbr_group_member_assign(struct kbr_group *group, struct kbr_group_member *member,
			     const struct kbr_str *assignment)
{
	char *at = NULL;

	if (assignment->len > 0) {
		at = kbr_group_mem_alloc(group, assignment->len, kbr_group_mem_size(member->assignment.at));
		if (!at)
			return false;
		memcpy(at, assignment->at, assignment->len);
	}
	kbr_group_mem_free(member->assignment.at);
	member->assignment = (struct kbr_str) { .at = at, .len = max(assignment->len, 0) };
	return true;
}

void kbr_group_member_remove(struct kbr_group *group, struct kbr_group_member *member, s16 code)
{
	if (member->consumer)
		kbr_consumer_detach_locked(group, member);
	member->code = code;
	member->joining = false;
	member->syncing = false;
	if (group->leader == member)
		group->leader = NULL;
	list_del_init(&member->node);
	group->members_count--;
	kbr_group_wake_locked(group);
	kbr_group_member_put(member);
}

void kbr_group_member_alive(struct kbr_group_member *member, s64 now)
{
	member->deadline = now + member->session_timeout_ms;
}
