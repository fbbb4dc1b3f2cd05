// SPDX-License-Identifier: GPL-2.0-only
/* The memory that groups may use; see group_memory.h. */
#include <linux/minmax.h>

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

/* ---- offsets ---- */

void kbr_group_account(struct kbr_group *group, ssize_t bytes)
{
	atomic64_add(bytes, &group->groups->bytes);
	kbr_holdings_add(&group->groups->offset_holdings, group->holder, bytes);
	group->bytes += bytes;
}

/* First taken, then checked: two groups that ask at once cannot both get the last bytes. */
bool kbr_group_charge(struct kbr_group *group, ssize_t bytes)
{
	kbr_group_account(group, bytes);
	if (bytes <= 0 || kbr_groups_free_bytes(group->groups) >= 0)
		return true;
	kbr_group_account(group, -bytes);
	return false;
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

bool kbr_group_holder_may_grow(const struct kbr_group *group)
{
	const struct kbr_groups *groups = group->groups;

	return kbr_holdings_allow(&groups->offset_holdings, group->holder, 0,
				  min(kbr_groups_offsets_room(groups), kbr_groups_free_bytes(groups)),
				  kbr_groups_offsets_max(groups));
}

bool kbr_group_offset_fits(const struct kbr_group *group)
{
	return kbr_groups_offsets_room(group->groups) > 0 && kbr_group_holder_may_grow(group);
}

/* A holder that has all it may leaves an eighth, and its transactions can take half of that. */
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
	kbr_holdings_add(&group->groups->member_holdings, group->holder, bytes);
	group->member_bytes += bytes;
	group->bytes += bytes;
}

static bool kbr_group_members_fit(const struct kbr_group *group)
{
	const struct kbr_groups *groups = group->groups;
	s64 max = kbr_groups_max(groups) / 2, free = kbr_groups_free_bytes(groups);

	/* Those that were on disk have had room before. */
	if (group->loading)
		return free >= 0;
	free = min(free, max - atomic64_read(&groups->member_bytes));
	return free >= 0 && kbr_holdings_allow(&groups->member_holdings, group->holder, 0, free, max);
}

bool kbr_group_member_charge(struct kbr_group *group, ssize_t bytes)
{
	/* What cannot fit must not, for a moment, keep others out. */
	if (bytes > 0 && !group->loading &&
	    bytes > kbr_groups_max(group->groups) / 2 - atomic64_read(&group->groups->member_bytes))
		return false;
	kbr_group_member_account(group, bytes);
	if (bytes <= 0 || kbr_group_members_fit(group))
		return true;
	kbr_group_member_account(group, -bytes);
	return false;
}

/* ---- both ---- */

static void kbr_group_add_to_holder(struct kbr_group *group, int sign)
{
	struct kbr_groups *groups = group->groups;

	kbr_holdings_add(&groups->member_holdings, group->holder, sign * (s64)group->member_bytes);
	kbr_holdings_add(&groups->offset_holdings, group->holder,
			 sign * (s64)(group->bytes - group->member_bytes));
}

void kbr_group_set_holder(struct kbr_group *group, u16 holder)
{
	kbr_group_add_to_holder(group, -1);
	WRITE_ONCE(group->holder, holder);
	kbr_group_add_to_holder(group, 1);
}

void kbr_group_uncharge(struct kbr_group *group)
{
	kbr_group_member_account(group, -(ssize_t)group->member_bytes);
	kbr_group_account(group, -(ssize_t)group->bytes);
}
