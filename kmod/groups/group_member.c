// SPDX-License-Identifier: GPL-2.0-only
/* Members of groups, whatever protocol they use: their texts, memory and lifetimes. */
#include <linux/mm.h>
#include <linux/slab.h>
#include <linux/string.h>
#include <linux/uuid.h>

#include "groups/group_consumer.h"
#include "groups/group_internal.h"
#include "groups/group_member.h"
#include "groups/group_memory.h"

/* Longest text of a client that goes into a member id, bytes */
#define KBR_GROUP_ID_TEXT_MAX	255

bool kbr_group_member_charge_new(struct kbr_group *group, struct kbr_group_member *member)
{
	member->bytes += sizeof(*group) + group->name.len + 1;
	return kbr_group_member_charge(group, member->bytes);
}

static void kbr_group_member_release(struct kref *ref)
{
	struct kbr_group_member *member = container_of(ref, struct kbr_group_member, ref);

	kbr_consumer_member_free(member->consumer);
	kfree(member->id.at);
	kfree(member->former.at);
	kfree(member->instance_id.at);
	kfree(member->client_id.at);
	kfree(member->client_host.at);
	kvfree(member->protocols);
	kvfree(member->blob);
	kvfree(member->assignment.at);
	kfree(member);
}

void kbr_group_member_put(struct kbr_group_member *member)
{
	kref_put(&member->ref, kbr_group_member_release);
}

void kbr_group_member_resize(struct kbr_group *group, struct kbr_group_member *member, ssize_t bytes)
{
	kbr_group_member_account(group, bytes);
	member->bytes += bytes;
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

bool kbr_group_member_make_id(struct kbr_str *id, const struct kbr_str *text)
{
	int len = clamp(text->len, 0, KBR_GROUP_ID_TEXT_MAX);
	uuid_t uuid;
	char *at;

	generate_random_uuid(uuid.b);
	at = kasprintf(GFP_KERNEL_ACCOUNT, "%.*s-%pUb", len, len ? text->at : "", &uuid);
	if (!at)
		return false;
	*id = (struct kbr_str) { .at = at, .len = strlen(at) };
	return true;
}

static ssize_t kbr_group_text_bytes(const struct kbr_str *text)
{
	return text->len < 0 ? 0 : text->len + 1;
}

struct kbr_group_member *kbr_group_member_alloc(void)
{
	struct kbr_group_member *member = kzalloc(sizeof(*member), GFP_KERNEL_ACCOUNT);

	if (!member)
		return NULL;
	kref_init(&member->ref);
	INIT_LIST_HEAD(&member->node);
	member->instance_id.len = -1;
	member->assignment.len = -1;
	member->former.len = -1;
	member->fresh = true;
	return member;
}

struct kbr_group_member *kbr_group_member_new(const struct kbr_group_join *join)
{
	struct kbr_group_member *member = kbr_group_member_alloc();
	bool ok;

	if (!member)
		return NULL;
	ok = kbr_group_str_dup(&member->instance_id, &join->id.instance_id) &&
	     kbr_group_str_dup(&member->client_id, &join->client_id) &&
	     kbr_group_str_dup(&member->client_host, &join->client_host);
	if (ok && join->id.member_id.len > 0)
		ok = kbr_group_str_dup(&member->id, &join->id.member_id);
	else if (ok)
		ok = kbr_group_member_make_id(&member->id, join->id.instance_id.len >= 0 ?
					      &join->id.instance_id : &join->client_id);
	if (!ok) {
		kbr_group_member_put(member);
		return NULL;
	}
	member->bytes = sizeof(*member) + kbr_group_text_bytes(&member->id) +
			kbr_group_text_bytes(&member->instance_id) +
			kbr_group_text_bytes(&member->client_id) +
			kbr_group_text_bytes(&member->client_host);
	if (member->instance_id.len >= 0)
		member->bytes += kbr_group_text_bytes(&member->id);	/* @former */
	return member;
}

s16 kbr_group_member_update(struct kbr_group *group, struct kbr_group_member *member,
			    const struct kbr_group_join *join)
{
	struct kbr_group_protocol *protocols;
	size_t len = 0, old = 0;
	unsigned int i;
	char *blob, *at;

	for (i = 0; i < join->protocols_count; i++)
		len += join->protocols[i].name.len + max(join->protocols[i].metadata.len, 0);
	for (i = 0; i < member->protocols_count; i++)
		old += member->protocols[i].name.len + max(member->protocols[i].metadata.len, 0) +
		       sizeof(*member->protocols);
	protocols = kvmalloc_array(join->protocols_count, sizeof(*protocols), GFP_KERNEL_ACCOUNT);
	blob = kvmalloc(len + 1, GFP_KERNEL_ACCOUNT);
	len += join->protocols_count * sizeof(*protocols);
	if (!protocols || !blob || !kbr_group_member_charge(group, (ssize_t)len - (ssize_t)old)) {
		kvfree(protocols);
		kvfree(blob);
		return KBR_KAFKA_GROUP_MAX_SIZE_REACHED;
	}
	member->bytes += len - old;
	at = blob;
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
	kvfree(member->protocols);
	kvfree(member->blob);
	member->protocols = protocols;
	member->protocols_count = join->protocols_count;
	member->blob = blob;
	member->session_timeout_ms = join->session_timeout_ms;
	member->rebalance_timeout_ms = join->rebalance_timeout_ms;
	return 0;
}

bool kbr_group_member_assign(struct kbr_group *group, struct kbr_group_member *member,
			     const struct kbr_str *assignment)
{
	ssize_t diff = max(assignment->len, 0) - max(member->assignment.len, 0);
	char *at = NULL;

	if (assignment->len > 0) {
		at = kvmalloc(assignment->len, GFP_KERNEL_ACCOUNT);
		if (!at)
			return false;
		memcpy(at, assignment->at, assignment->len);
	}
	if (!kbr_group_member_charge(group, diff)) {
		kvfree(at);
		return false;
	}
	member->bytes += diff;
	kvfree(member->assignment.at);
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
	kbr_group_member_charge(group, -(ssize_t)member->bytes);
	kbr_group_wake_locked(group);
	kbr_group_member_put(member);
}

void kbr_group_member_alive(struct kbr_group_member *member, s64 now)
{
	member->deadline = now + member->session_timeout_ms;
}
