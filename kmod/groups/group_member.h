/* SPDX-License-Identifier: GPL-2.0-only */
/* Group members of both protocols; see group_member.c. All functions need the group's lock. */
#ifndef _KBR_GROUPS_GROUP_MEMBER_H
#define _KBR_GROUPS_GROUP_MEMBER_H

#include <linux/types.h>

#include "groups/group.h"

struct kbr_group;
struct kbr_group_member;
struct list_head;

struct kbr_group_member *kbr_group_member_alloc(struct kbr_group *group);
/** kbr_group_member_new() - allocate a member from @join, ignoring the memory limit; generates an id if needed */
struct kbr_group_member *kbr_group_member_new(struct kbr_group *group, const struct kbr_group_join *join);
void kbr_group_member_put(struct kbr_group_member *member);
/** kbr_group_member_make_id() - generate the member id "@text-UUID" from a client or instance id; false on -ENOMEM */
bool kbr_group_member_make_id(struct kbr_group *group, struct kbr_str *id, const struct kbr_str *text);

/** kbr_group_size_max() - how many members a group may have */
u32 kbr_group_size_max(const struct kbr_group *group);

/** kbr_group_member_is_client() - true for a Kafka client, false if @member represents open /dev files */
bool kbr_group_member_is_client(const struct kbr_group_member *member);
/** kbr_group_member_find() - the client with that id in @list, or NULL */
struct kbr_group_member *kbr_group_member_find(const struct list_head *list,
					       const struct kbr_str *id);
/** kbr_group_member_find_instance() - the static member with id @instance; NULL if none, or if @instance is null */
struct kbr_group_member *kbr_group_member_find_instance(struct kbr_group *group,
							const struct kbr_str *instance);
/** kbr_group_member_update() - copy the protocols and timeouts of @join to @member; returns Kafka's error */
s16 kbr_group_member_update(struct kbr_group *group, struct kbr_group_member *member,
			    const struct kbr_group_join *join);
/** kbr_group_member_assign() - store a copy of @assignment in @member; false if there is no memory for it */
bool kbr_group_member_assign(struct kbr_group *group, struct kbr_group_member *member,
			     const struct kbr_str *assignment);
/** kbr_group_member_alive() - restart @member's session timeout */
void kbr_group_member_alive(struct kbr_group_member *member, s64 now);
/** kbr_group_member_remove() - remove @member from the group; its waiting request fails with @code */
void kbr_group_member_remove(struct kbr_group *group, struct kbr_group_member *member, s16 code);

#endif /* _KBR_GROUPS_GROUP_MEMBER_H */
