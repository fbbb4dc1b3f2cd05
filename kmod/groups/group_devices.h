/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Devices (open /dev files) and Kafka clients of the consumer group protocol in one group.
 *
 * The devices that read one topic have a device set in their group. While the group has no clients, a device set
 * has all partitions of its topic. With clients, each device set is one member, which the assignor counts
 * once for each device. The devices divide the partitions of that member among themselves, without the
 * group's log (devgroups/devgroup_mixed.h).
 *
 * The member is stored like any other, so a new coordinator does not assign partitions to clients while devices on
 * other brokers still read them. The member is removed unless a device set takes it over in time.
 *
 * The group's lock guards all of this state.
 */
#ifndef _KBR_GROUPS_GROUP_DEVICES_H
#define _KBR_GROUPS_GROUP_DEVICES_H

#include <linux/list.h>
#include <linux/types.h>

#include "groups/group_parts.h"

struct kbr_group;
struct kbr_group_member;
struct kbr_topic;

/* How long a member that represents /dev readers survives while no struct kbr_devset is attached to it, in ms */
#define KBR_DEVSET_VACANT_MS	5000

/**
 * struct kbr_devset - a device set: the devices (open /dev files) of a group that read one topic
 * @node: in kbr_group.devsets
 * @topic: the topic; the device set's owner holds the reference
 * @member: the group member that represents the devices; NULL if there are no clients or the devices have left
 * @devices: number of devices that want partitions (the owner writes it without the lock; READ_ONCE)
 * @seq: sequence number of the group's last append when the last client left
 * @wake: called when the device set may gain partitions or must give some up; must not block
 */
struct kbr_devset {
	struct list_head node;
	struct kbr_topic *topic;
	struct kbr_group_member *member;
	u32 devices;
	u32 seq;
	void (*wake)(struct kbr_devset *devset);
};

/** enum kbr_devset_share - whether the device set owns a partition (OURS), must give it up (LEAVING), or not */
enum kbr_devset_share { KBR_DEVSET_OURS, KBR_DEVSET_LEAVING, KBR_DEVSET_THEIRS };

/* For devgroups/ */

/**
 * kbr_devset_take_locked() - let a device of @devset join the group
 *
 * Return: 0; 1 if the device set has just become a member, and owns only what kbr_devset_share_locked() reports;
 * -EBUSY if the group's clients assign the partitions themselves; -ENODEV; -ENOMEM, also if the group is full.
 */
int kbr_devset_take_locked(struct kbr_group *group, struct kbr_devset *devset, s64 now);
/** kbr_devset_leave_locked() - remove @devset's member; with @keep, only if no new device set takes it over in time */
void kbr_devset_leave_locked(struct kbr_group *group, struct kbr_devset *devset, bool keep, s64 now);
/** kbr_devsets_count_locked() - add @more, which may be negative, to the group's number of devices */
void kbr_devsets_count_locked(struct kbr_group *group, int more);
/**
 * kbr_devset_advance_locked() - reconcile a device set's member with its target, as a heartbeat does for a client
 * @devices: the member's weight for the assignor; negative if unchanged
 * @held: partitions that devices read, or whose positions are not on disk yet
 *
 * Return: false if the caller must retry.
 */
bool kbr_devset_advance_locked(struct kbr_group *group, struct kbr_devset *devset, s32 devices,
			       const struct kbr_group_parts *held, s64 now);
enum kbr_devset_share kbr_devset_share_locked(const struct kbr_devset *devset, u32 partition);
/** kbr_devset_settled_locked() - is the last commit of the client that owned @partition before @devset on disk? */
bool kbr_devset_settled_locked(struct kbr_group *group, const struct kbr_devset *devset, u32 partition);

/* For groups/ */

/** kbr_devsets_open_locked() - make each device set a member when the first client joins; returns Kafka's error */
s16 kbr_devsets_open_locked(struct kbr_group *group, s64 now);
/** kbr_devsets_maybe_alone_locked() - if no Kafka client is left, give /dev readers all partitions and return true */
bool kbr_devsets_maybe_alone_locked(struct kbr_group *group);
/** kbr_devsets_wake_locked() - notify all device sets that targets have changed or partitions were released */
void kbr_devsets_wake_locked(struct kbr_group *group);
/** kbr_devsets_any_locked() - does any member of the group represent open /dev files instead of a Kafka client? */
bool kbr_devsets_any_locked(struct kbr_group *group);
/** kbr_devsets_have_id_locked() - does @id belong to a device set's member? No client may use such an id */
bool kbr_devsets_have_id_locked(struct kbr_group *group, const struct kbr_str *id);
/** kbr_devset_loaded_locked() - if @member, loaded from the log, represents open /dev files, set its flag for that */
void kbr_devset_loaded_locked(struct kbr_group_member *member);

#endif /* _KBR_GROUPS_GROUP_DEVICES_H */
