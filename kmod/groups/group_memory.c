// SPDX-License-Identifier: GPL-2.0-only
/* The memory that groups may use; see group_memory.h. */
#include <linux/minmax.h>
#include <linux/overflow.h>
#include <linux/sizes.h>
#include <linux/slab.h>
#include <linux/string.h>

#include "groups/group_internal.h"
#include "groups/group_memory.h"

static s64 kbr_groups_max(const struct kbr_groups *groups)
{
	return READ_ONCE(groups->broker->config.group_memory_max);
}

static s64 kbr_groups_free_bytes(const struct kbr_groups *groups)
{
	return kbr_groups_max(groups) - atomic64_read(&groups->bytes);
}

static bool kbr_group_note_shortage(const struct kbr_group *group)
{
	return kbr_shortage_note(group->groups->broker, KBR_SHORT_OF_GROUP_MEMORY);
}

/* ---- offsets ---- */

void kbr_group_account(struct kbr_group *group, ssize_t bytes)
{
	atomic64_add(bytes, &group->groups->bytes);
	spin_lock(&group->memory_lock);
	kbr_client_memory_add(&group->groups->offset_holdings, group->holder, bytes);
	WRITE_ONCE(group->bytes, group->bytes + bytes);
	spin_unlock(&group->memory_lock);
}

/* Charge first and check afterwards, so that two concurrent groups cannot both take the last bytes. */
bool kbr_group_charge(struct kbr_group *group, ssize_t bytes)
{
	kbr_group_account(group, bytes);
	if (bytes <= 0 || kbr_groups_free_bytes(group->groups) >= 0)
		return true;
	kbr_group_account(group, -bytes);
	return kbr_group_note_shortage(group);
}

static s64 kbr_groups_offsets_max(const struct kbr_groups *groups)
{
	s64 max = kbr_groups_max(groups);

	return max - max / 8;
}

static s64 kbr_groups_offsets_room(const struct kbr_groups *groups)
{
	return kbr_groups_offsets_max(groups) -
	       (atomic64_read(&groups->bytes) - atomic64_read(&groups->member_bytes));
}

bool kbr_groups_are_crowded(const struct kbr_groups *groups)
{
	return kbr_groups_offsets_max(groups) - kbr_groups_offsets_room(groups) >
	       kbr_groups_max(groups) / 2;
}

bool kbr_group_holder_may_grow(const struct kbr_group *group)
{
	const struct kbr_groups *groups = group->groups;

	return kbr_client_memory_allows(&groups->offset_holdings, group->holder, 0,
					min(kbr_groups_offsets_room(groups), kbr_groups_free_bytes(groups)),
					kbr_groups_offsets_max(groups)) ||
	       kbr_group_note_shortage(group);
}

bool kbr_group_offset_fits(const struct kbr_group *group)
{
	if (kbr_groups_offsets_room(group->groups) <= 0)
		return kbr_group_note_shortage(group);
	return kbr_group_holder_may_grow(group);
}

/* Per-client limits keep 1/8 of the offset memory free. Transactions may use that reserve until only 1/16 is left. */
bool kbr_group_txn_offset_fits(const struct kbr_group *group)
{
	return kbr_group_holder_may_grow(group) ||
	       kbr_groups_offsets_room(group->groups) > kbr_groups_offsets_max(group->groups) / 16;
}

/* ---- members ---- */

void kbr_group_member_account(struct kbr_group *group, ssize_t bytes)
{
	atomic64_add(bytes, &group->groups->member_bytes);
	atomic64_add(bytes, &group->groups->bytes);
	spin_lock(&group->memory_lock);
	kbr_client_memory_add(&group->groups->member_holdings, group->holder, bytes);
	group->member_bytes += bytes;
	WRITE_ONCE(group->bytes, group->bytes + bytes);
	spin_unlock(&group->memory_lock);
}

static bool kbr_group_members_have_room(const struct kbr_group *group, s64 more)
{
	const struct kbr_groups *groups = group->groups;
	s64 max = kbr_groups_max(groups) / 2, free = kbr_groups_free_bytes(groups);

	/* Loaded members passed the per-client checks when they joined, so check only the total. */
	if (group->loading)
		return free >= 0 || kbr_group_note_shortage(group);
	free = min(free, max - atomic64_read(&groups->member_bytes));
	if (free >= more && kbr_client_memory_allows(&groups->member_holdings,
						     READ_ONCE(group->holder), more, free, max))
		return true;
	return kbr_group_note_shortage(group);
}

bool kbr_group_members_fit(const struct kbr_group *group)
{
	return kbr_group_members_have_room(group, 0);
}

bool kbr_group_admits_member(const struct kbr_group *group, bool promised)
{
	s64 reserve = max_t(s64, kbr_groups_max(group->groups) / 256, SZ_4K);

	return kbr_group_members_have_room(group, promised ? reserve / 2 : reserve);
}

bool kbr_group_member_charge(struct kbr_group *group, ssize_t bytes)
{
	/* Refuse a size that cannot fit before charging it, so that other groups never see the limit exceeded. */
	if (bytes > 0 && !group->loading &&
	    bytes > kbr_groups_max(group->groups) / 2 - atomic64_read(&group->groups->member_bytes))
		return kbr_group_note_shortage(group);
	kbr_group_member_account(group, bytes);
	if (bytes <= 0 || kbr_group_members_fit(group))
		return true;
	kbr_group_member_account(group, -bytes);
	return false;
}

bool kbr_group_members_may_grow(struct kbr_group *group, ssize_t bytes)
{
	if (bytes <= 0)
		return true;
	if (!kbr_group_member_charge(group, bytes))
		return false;
	kbr_group_member_account(group, -bytes);
	return true;
}

/** struct kbr_group_mem - header of an allocation; @size includes the header and is charged to @group */
struct kbr_group_mem {
	struct kbr_group *group;
	size_t size;
	u8 data[] __aligned(sizeof(u64));
};

static const struct kbr_group_mem *kbr_group_mem_of(const void *mem)
{
	return mem - offsetof(struct kbr_group_mem, data);
}

void *kbr_group_mem_alloc(struct kbr_group *group, size_t bytes, size_t granted)
{
	struct kbr_group_mem *mem;
	size_t size = struct_size(mem, data, bytes);

	if (size > INT_MAX)
		return NULL;
	granted = min(granted, size);
	if (group) {
		if (!kbr_group_member_charge(group, size - granted))
			return NULL;
		kbr_group_member_account(group, granted);
	}
	mem = kvzalloc(size, GFP_KERNEL_ACCOUNT);
	if (!mem) {
		if (group)
			kbr_group_member_account(group, -(ssize_t)size);
		return NULL;
	}
	mem->group = group;
	mem->size = size;
	return mem->data;
}

void kbr_group_mem_free(const void *mem)
{
	const struct kbr_group_mem *head;

	if (!mem)
		return;
	head = kbr_group_mem_of(mem);
	if (head->group)
		kbr_group_member_account(head->group, -(ssize_t)head->size);
	kvfree(head);
}

size_t kbr_group_mem_size(const void *mem)
{
	return mem ? kbr_group_mem_of(mem)->size : 0;
}

bool kbr_group_str_dup(struct kbr_group *group, struct kbr_str *to, const struct kbr_str *from)
{
	char *at = NULL;

	if (from->len >= 0) {
		at = kbr_group_mem_alloc(group, from->len + 1, KBR_GROUP_GRANTED);
		if (!at)
			return false;
		if (from->len)
			memcpy(at, from->at, from->len);
	}
	*to = (struct kbr_str) { .at = at, .len = from->len };
	return true;
}

/* ---- offsets and members together ---- */

static void kbr_group_add_to_holder(struct kbr_group *group, int sign)
{
	struct kbr_groups *groups = group->groups;

	kbr_client_memory_add(&groups->member_holdings, group->holder, sign * (s64)group->member_bytes);
	kbr_client_memory_add(&groups->offset_holdings, group->holder,
			      sign * (s64)(group->bytes - group->member_bytes));
}

void kbr_group_set_holder(struct kbr_group *group, u16 holder)
{
	spin_lock(&group->memory_lock);
	kbr_group_add_to_holder(group, -1);
	WRITE_ONCE(group->holder, holder);
	kbr_group_add_to_holder(group, 1);
	spin_unlock(&group->memory_lock);
}

void kbr_group_uncharge(struct kbr_group *group)
{
	WARN_ON_ONCE(group->member_bytes);
	kbr_group_account(group, -(ssize_t)group->bytes);
}
