/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Accounting for group.memory.max.bytes. Members may use at most half of the limit, and offsets seven eighths; the
 * group structure counts as offset memory. In both parts, a group's memory is charged to one client, its holder
 * (base/client_memory.h).
 *
 * All member memory comes from kbr_group_mem_alloc(), which charges what it allocates. Offsets are too many and too
 * small for that allocator's header, so their constructors charge them.
 */
#ifndef _KBR_GROUPS_GROUP_MEMORY_H
#define _KBR_GROUPS_GROUP_MEMORY_H

#include <linux/limits.h>
#include <linux/types.h>

struct kbr_group;
struct kbr_groups;
struct kbr_str;

/* As @granted of kbr_group_mem_alloc(), skips the limit check; for small allocations, or sizes already checked. */
#define KBR_GROUP_GRANTED	SIZE_MAX

/**
 * kbr_group_mem_alloc() - allocate zeroed memory that is charged to the members of @group until it is freed
 * @group: must outlive the memory; NULL charges nothing, for memory that the size of a request bounds
 * @granted: this many bytes are exempt from the limit, such as the kbr_group_mem_size() of a replaced object
 *
 * Return: NULL if the limit is reached or the allocation fails.
 */
void *kbr_group_mem_alloc(struct kbr_group *group, size_t bytes, size_t granted);
/** kbr_group_mem_free() - free memory from kbr_group_mem_alloc(); @mem may be NULL */
void kbr_group_mem_free(const void *mem);
/** kbr_group_mem_size() - the bytes that are charged for @mem; 0 for NULL */
size_t kbr_group_mem_size(const void *mem);
/** kbr_group_str_dup() - make a NUL-terminated copy, exempt from the limit; null stays null; false on -ENOMEM */
bool kbr_group_str_dup(struct kbr_group *group, struct kbr_str *to, const struct kbr_str *from);
/** kbr_group_members_fit() - is member memory within its limit, counting allocations that skipped the check? */
bool kbr_group_members_fit(const struct kbr_group *group);
/**
 * kbr_group_admits_member() - is a reserve free for a new member, and for others that grow?
 *
 * If not, the member retries, and the group stays as it is. A refusal in the middle of a join must
 * be final instead, because each attempt would make the other members rebalance. A member that was
 * @promised an id has used a part of the reserve for that, and needs only half.
 */
bool kbr_group_admits_member(const struct kbr_group *group, bool promised);
/** kbr_group_members_may_grow() - would member memory stay within its limit with @bytes more? */
bool kbr_group_members_may_grow(struct kbr_group *group, ssize_t bytes);

/** kbr_group_charge() - charge @bytes of offset memory, or release them if negative; false if over the limit */
bool kbr_group_charge(struct kbr_group *group, ssize_t bytes);
/** kbr_group_account() - like kbr_group_charge(), but ignores the limit */
void kbr_group_account(struct kbr_group *group, ssize_t bytes);
/** kbr_group_member_charge() - like kbr_group_charge(), for member memory not from kbr_group_mem_alloc() */
bool kbr_group_member_charge(struct kbr_group *group, ssize_t bytes);
/** kbr_group_member_account() - like kbr_group_member_charge(), but ignores the limit */
void kbr_group_member_account(struct kbr_group *group, ssize_t bytes);

/** kbr_group_holder_may_grow() - does the client charged for @group leave enough offset memory for other clients? */
bool kbr_group_holder_may_grow(const struct kbr_group *group);
/** kbr_group_offset_fits() - is there room for another offset? */
bool kbr_group_offset_fits(const struct kbr_group *group);
/** kbr_group_txn_offset_fits() - may a transaction commit a replacement for an offset when new offsets do not fit? */
bool kbr_group_txn_offset_fits(const struct kbr_group *group);
/** kbr_group_set_holder() - move the charge for the group's memory to the client @holder */
void kbr_group_set_holder(struct kbr_group *group, u16 holder);
/** kbr_group_uncharge() - release all remaining charges of a group that is being freed */
void kbr_group_uncharge(struct kbr_group *group);
/** kbr_groups_are_crowded() - do offsets use more than half of group.memory.max.bytes? */
bool kbr_groups_are_crowded(const struct kbr_groups *groups);

#endif /* _KBR_GROUPS_GROUP_MEMORY_H */
