/* SPDX-License-Identifier: GPL-2.0-only */
/* Members of groups, whatever protocol they use; see group_member.c. With the group's lock. */
#ifndef _KBR_GROUPS_GROUP_MEMBER_H
#define _KBR_GROUPS_GROUP_MEMBER_H

#include <linux/types.h>

#include "groups/group.h"

struct kbr_group;
struct kbr_group_member;
struct list_head;

struct kbr_group_member *kbr_group_member_alloc(struct kbr_group *group);
/** kbr_group_member_new() - a member as @join has it, in no list, its memory granted; its id is made if need be */
struct kbr_group_member *kbr_group_member_new(struct kbr_group *group, const struct kbr_group_join *join);
void kbr_group_member_put(struct kbr_group_member *member);
/** kbr_group_member_make_id() - client id or instance id, "-", a UUID; false on -ENOMEM */
bool kbr_group_member_make_id(struct kbr_group *group, struct kbr_str *id, const struct kbr_str *text);

/** kbr_group_size_max() - how many members a group may have */
u32 kbr_group_size_max(const struct kbr_group *group);

/** kbr_group_member_is_client() - false if it stands for devices (group_devices.h) */
bool kbr_group_member_is_client(const struct kbr_group_member *member);
/** kbr_group_member_find() - the client with that id in @list, or NULL */
struct kbr_group_member *kbr_group_member_find(const struct list_head *list,
					       const struct kbr_str *id);
/** kbr_group_member_find_instance() - the static member of that instance, or NULL; also if @instance is null */
struct kbr_group_member *kbr_group_member_find_instance(struct kbr_group *group,
							const struct kbr_str *instance);
/** kbr_group_member_update() - what a JoinGroup says of a member that is there; Kafka's error */
s16 kbr_group_member_update(struct kbr_group *group, struct kbr_group_member *member,
			    const struct kbr_group_join *join);
/** kbr_group_member_assign() - a copy of @assignment is its; false: there is no memory for it */
bool kbr_group_member_assign(struct kbr_group *group, struct kbr_group_member *member,
			     const struct kbr_str *assignment);
/** kbr_group_member_alive() - its session begins anew */
void kbr_group_member_alive(struct kbr_group_member *member, s64 now);
/** kbr_group_member_remove() - take it out; what it waits for is answered with @code */
void kbr_group_member_remove(struct kbr_group *group, struct kbr_group_member *member, s16 code);

#endif /* _KBR_GROUPS_GROUP_MEMBER_H */
