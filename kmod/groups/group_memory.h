/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * group.memory.max.bytes. Members get half of it at most, and offsets seven
 * eighths; a group itself counts with its offsets. Within each part, all that a
 * group holds counts for one client, its holder (base/client_memory.h).
 *
 * All that a group keeps for its members comes from kbr_group_mem_alloc(), which
 * charges what it allocates. Offsets are too many and too small for its header, and
 * are charged by their constructors.
 */
#ifndef _KBR_GROUPS_GROUP_MEMORY_H
#define _KBR_GROUPS_GROUP_MEMORY_H

#include <linux/limits.h>
#include <linux/types.h>

struct kbr_group;
struct kbr_str;

/* All of it is granted: it is small, or follows from something that had room. */
#define KBR_GROUP_GRANTED	SIZE_MAX

/**
 * kbr_group_mem_alloc() - zeroed memory, which counts for the members of @group until it is freed
 * @group: outlives the memory; NULL: it is a request's, and bounded by that
 * @granted: so many bytes need no room, such as the kbr_group_mem_size() of what it replaces
 *
 * Return: NULL if there is no room, or no memory.
 */
void *kbr_group_mem_alloc(struct kbr_group *group, size_t bytes, size_t granted);
/** kbr_group_mem_free() - @mem may be NULL */
void kbr_group_mem_free(const void *mem);
/** kbr_group_mem_size() - what is charged for @mem; 0 for NULL */
size_t kbr_group_mem_size(const void *mem);
/** kbr_group_str_dup() - a terminated copy in such memory, granted; null of null; false on -ENOMEM */
bool kbr_group_str_dup(struct kbr_group *group, struct kbr_str *to, const struct kbr_str *from);
/** kbr_group_members_fit() - is there room for all that was granted? */
bool kbr_group_members_fit(const struct kbr_group *group);
/** kbr_group_members_may_grow() - would there be room for @bytes more? */
bool kbr_group_members_may_grow(struct kbr_group *group, ssize_t bytes);

/** kbr_group_charge() - account for @bytes, negative ones are given back; false: there is no room */
bool kbr_group_charge(struct kbr_group *group, ssize_t bytes);
/** kbr_group_account() - likewise, over the limit, too */
void kbr_group_account(struct kbr_group *group, ssize_t bytes);
/** kbr_group_member_charge() - kbr_group_charge() for what members hold elsewhere */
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
