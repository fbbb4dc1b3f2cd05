/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * group.memory.max.bytes. Members get half of it at most, and offsets seven
 * eighths; a group itself counts with its offsets. Within each part, all that a
 * group holds counts for one client, its holder (base/holder.h).
 *
 * With the group's lock, or before anybody else knows the group.
 */
#ifndef _KBR_GROUPS_GROUP_MEMORY_H
#define _KBR_GROUPS_GROUP_MEMORY_H

#include <linux/types.h>

struct kbr_group;

/** kbr_group_charge() - account for @bytes, negative ones are given back; false: there is no room */
bool kbr_group_charge(struct kbr_group *group, ssize_t bytes);
/** kbr_group_account() - likewise, over the limit, too */
void kbr_group_account(struct kbr_group *group, ssize_t bytes);
/** kbr_group_member_charge() - kbr_group_charge() for what members hold */
bool kbr_group_member_charge(struct kbr_group *group, ssize_t bytes);
/** kbr_group_member_account() - likewise, over the limit, too */
void kbr_group_member_account(struct kbr_group *group, ssize_t bytes);

/** kbr_group_holder_may_grow() - does its holder leave enough memory for the offsets of others? */
bool kbr_group_holder_may_grow(const struct kbr_group *group);
/** kbr_group_offset_fits() - is there room for another offset? */
bool kbr_group_offset_fits(const struct kbr_group *group);
/** kbr_group_txn_offset_fits() - may a transaction keep a copy of an offset, although no other one fits? */
bool kbr_group_txn_offset_fits(const struct kbr_group *group);
/** kbr_group_set_holder() - what it holds counts for @holder from now on */
void kbr_group_set_holder(struct kbr_group *group, u16 holder);
/** kbr_group_uncharge() - it is freed: give back all that is left */
void kbr_group_uncharge(struct kbr_group *group);

#endif /* _KBR_GROUPS_GROUP_MEMORY_H */
