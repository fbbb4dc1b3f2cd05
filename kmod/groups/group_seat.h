/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Devices and clients of the consumer group protocol in one group.
 *
 * The devices that read one topic have a seat in their group. While the group has no clients, a seat
 * has all partitions of its topic. With clients, each seat is one member, which the assignor counts
 * once for each device. The devices divide the partitions of that member among themselves, without the
 * group's log (devgroups/devgroup_share.h).
 *
 * The member is stored like any other, so a new coordinator does not give clients what the devices of
 * other brokers still read. If no seat takes it over in time, it is removed.
 *
 * All of it is guarded by the group's lock.
 */
#ifndef _KBR_GROUPS_GROUP_SEAT_H
#define _KBR_GROUPS_GROUP_SEAT_H

#include <linux/list.h>
#include <linux/types.h>

#include "groups/group_parts.h"

struct kbr_group;
struct kbr_group_member;
struct kbr_topic;

/* How long the member of a seat is kept without that seat, ms */
#define KBR_SEAT_VACANT_MS	5000

/**
 * struct kbr_seat - the devices of a group that read one topic
 * @node: in kbr_group.seats
 * @topic: what they read; its owner holds a reference
 * @member: who stands for them among clients, NULL: there are no clients, or the devices have left
 * @devices: how many want partitions (its owner writes it without the lock; READ_ONCE)
 * @seq: the group's last append when the last client left
 * @wake: the seat may get partitions, or have to give some up; must not wait
 */
struct kbr_seat {
	struct list_head node;
	struct kbr_topic *topic;
	struct kbr_group_member *member;
	u32 devices;
	u32 seq;
	void (*wake)(struct kbr_seat *seat);
};

/** enum kbr_seat_share - whose a partition is; LEAVING: the seat has it, and is to give it up */
enum kbr_seat_share { KBR_SEAT_OURS, KBR_SEAT_LEAVING, KBR_SEAT_THEIRS };

/* For devgroups/ */

/**
 * kbr_seat_take_locked() - a device joins the group
 *
 * Return: 0; 1 the seat has just become a member: it has only what kbr_seat_share_locked() says;
 * -EBUSY the group's clients assign the partitions themselves; -ENODEV; -ENOMEM also if
 * the group is full.
 */
int kbr_seat_take_locked(struct kbr_group *group, struct kbr_seat *seat, s64 now);
/** kbr_seat_leave_locked() - its partitions go to the clients; @keep: only if no other seat comes for them */
void kbr_seat_leave_locked(struct kbr_group *group, struct kbr_seat *seat, bool keep, s64 now);
/** kbr_seats_count_locked() - the group has @more devices, or fewer */
void kbr_seats_count_locked(struct kbr_group *group, int more);
/**
 * kbr_seat_advance_locked() - the heartbeat of a seat that is a member
 * @devices: as how many members it counts; negative: as before
 * @held: partitions that devices read, or whose positions are not on disk yet
 *
 * Return: false if it has to be tried again.
 */
bool kbr_seat_advance_locked(struct kbr_group *group, struct kbr_seat *seat, s32 devices,
			     const struct kbr_group_parts *held, s64 now);
enum kbr_seat_share kbr_seat_share_locked(const struct kbr_seat *seat, u32 partition);
/** kbr_seat_settled_locked() - is the offset of a partition that the seat got from a client final? */
bool kbr_seat_settled_locked(struct kbr_group *group, const struct kbr_seat *seat, u32 partition);

/* For groups/ */

/** kbr_seats_open_locked() - the first client joins: all seats become members; Kafka's error */
s16 kbr_seats_open_locked(struct kbr_group *group, s64 now);
/** kbr_seats_maybe_alone_locked() - if no client is left, the devices have the group again; true: they do */
bool kbr_seats_maybe_alone_locked(struct kbr_group *group);
/** kbr_seats_wake_locked() - targets have changed, or partitions were given up */
void kbr_seats_wake_locked(struct kbr_group *group);
/** kbr_seats_any_locked() - does any member stand for devices? */
bool kbr_seats_any_locked(struct kbr_group *group);
/** kbr_seats_have_id_locked() - is @id that of a seat's member? No client may use it */
bool kbr_seats_have_id_locked(struct kbr_group *group, const struct kbr_str *id);
/** kbr_seat_loaded_locked() - @member was read from the disk: find out whether it stands for devices */
void kbr_seat_loaded_locked(struct kbr_group_member *member);

#endif /* _KBR_GROUPS_GROUP_SEAT_H */
