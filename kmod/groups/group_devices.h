/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Devices and clients of the consumer group protocol in one group.
 *
 * The devices that read one topic have a device set in their group. While the group has no clients, a device set
 * has all partitions of its topic. With clients, each device set is one member, which the assignor counts
 * once for each device. The devices divide the partitions of that member among themselves, without the
 * group's log (devgroups/devgroup_mixed.h).
 *
 * The member is stored like any other, so a new coordinator does not give clients what the devices of
 * other brokers still read. If no device set takes it over in time, it is removed.
 *
 * All of it is guarded by the group's lock.
 */
#ifndef _KBR_GROUPS_GROUP_DEVICES_H
#define _KBR_GROUPS_GROUP_DEVICES_H

#include <linux/list.h>
#include <linux/types.h>

#include "groups/group_parts.h"

struct kbr_group;
struct kbr_group_member;
struct kbr_topic;

/* How long the member of a device set is kept without that device set, ms */
#define KBR_DEVSET_VACANT_MS	5000

/**
 * struct kbr_devset - the devices of a group that read one topic
 * @node: in kbr_group.devsets
 * @topic: what they read; its owner holds a reference
 * @member: who stands for them among clients, NULL: there are no clients, or the devices have left
 * @devices: how many want partitions (its owner writes it without the lock; READ_ONCE)
 * @seq: the group's last append when the last client left
 * @wake: the device set may get partitions, or have to give some up; must not wait
 */
struct kbr_devset {
	struct list_head node;
	struct kbr_topic *topic;
	struct kbr_group_member *member;
	u32 devices;
	u32 seq;
	void (*wake)(struct kbr_devset *devset);
};

/** enum kbr_devset_share - whose a partition is; LEAVING: the device set has it, and is to give it up */
enum kbr_devset_share { KBR_DEVSET_OURS, KBR_DEVSET_LEAVING, KBR_DEVSET_THEIRS };

/* For devgroups/ */

/**
 * kbr_devset_take_locked() - a device joins the group
 *
 * Return: 0; 1 the device set has just become a member: it has only what kbr_devset_share_locked() says;
 * -EBUSY the group's clients assign the partitions themselves; -ENODEV; -ENOMEM also if
 * the group is full.
 */
int kbr_devset_take_locked(struct kbr_group *group, struct kbr_devset *devset, s64 now);
/** kbr_devset_leave_locked() - its partitions go to the clients; @keep: only if no other device set comes for them */
void kbr_devset_leave_locked(struct kbr_group *group, struct kbr_devset *devset, bool keep, s64 now);
/** kbr_devsets_count_locked() - the group has @more devices, or fewer */
void kbr_devsets_count_locked(struct kbr_group *group, int more);
/**
 * kbr_devset_advance_locked() - the heartbeat of a device set that is a member
 * @devices: as how many members it counts; negative: as before
 * @held: partitions that devices read, or whose positions are not on disk yet
 *
 * Return: false if it has to be tried again.
 */
bool kbr_devset_advance_locked(struct kbr_group *group, struct kbr_devset *devset, s32 devices,
			       const struct kbr_group_parts *held, s64 now);
enum kbr_devset_share kbr_devset_share_locked(const struct kbr_devset *devset, u32 partition);
/** kbr_devset_settled_locked() - is the offset of a partition that the device set got from a client final? */
bool kbr_devset_settled_locked(struct kbr_group *group, const struct kbr_devset *devset, u32 partition);

/* For groups/ */

/** kbr_devsets_open_locked() - the first client joins: all device sets become members; Kafka's error */
s16 kbr_devsets_open_locked(struct kbr_group *group, s64 now);
/** kbr_devsets_maybe_alone_locked() - if no client is left, the devices have the group again; true: they do */
bool kbr_devsets_maybe_alone_locked(struct kbr_group *group);
/** kbr_devsets_wake_locked() - targets have changed, or partitions were given up */
void kbr_devsets_wake_locked(struct kbr_group *group);
/** kbr_devsets_any_locked() - does any member stand for devices? */
bool kbr_devsets_any_locked(struct kbr_group *group);
/** kbr_devsets_have_id_locked() - is @id that of a device set's member? No client may use it */
bool kbr_devsets_have_id_locked(struct kbr_group *group, const struct kbr_str *id);
/** kbr_devset_loaded_locked() - @member was read from the disk: find out whether it stands for devices */
void kbr_devset_loaded_locked(struct kbr_group_member *member);

#endif /* _KBR_GROUPS_GROUP_DEVICES_H */
