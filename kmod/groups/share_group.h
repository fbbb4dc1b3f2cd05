/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Share groups at their coordinator: groups of the kind KBR_GROUP_SHARE.
 *
 * share_group.c	their topics, and what administrators change
 * share_log.c		records
 * share_store.c	requests of the partitions' leaders and of brokers with workers
 * share_member.c	Kafka's share consumers
 * share_assignor.c	which consumer fetches from which partition
 *
 * Memory has the newest value of each record and may be ahead of the disk, so results hold only
 * as share_store.h describes. Members and workers are not stored: they report to the next coordinator.
 *
 * The group's lock guards all of it. kbr_group.share can end whenever appends are settled, as
 * kbr_group_info_locked() does.
 */
#ifndef _KBR_GROUPS_SHARE_GROUP_H
#define _KBR_GROUPS_SHARE_GROUP_H

#include "groups/group_internal.h"
#include "groups/group_parts.h"

/**
 * struct kbr_share_entry - the record of a partition, or of the group itself
 * @node: in kbr_share_group.entries
 * @list: in kbr_share_group.dirty or .appended, until it is on disk
 * @part: the partition
 * @value: its state is owned
 * @append: number of its pending append
 * @bytes: size of its newest record, 0 a tombstone
 * @stored: the log may have a record of it
 * @dead: it is freed when its tombstone is on disk
 */
struct kbr_share_entry {
	struct rb_node node;
	struct list_head list;
	struct kbr_group_part part;
	struct kbr_share_value value;
	u32 append;
	u32 bytes;
	bool stored;
	bool dead;
};

/**
 * struct kbr_share_member - a share consumer
 * @node: in kbr_share_group.members
 * @id: owned, as all of the texts
 * @rack: null not known
 * @client_id: of its client
 * @client_host: of its client
 * @names: topics that it subscribes to (group_topics.h)
 * @assigned: partitions that it is to fetch from
 * @epoch: member epoch
 * @previous_epoch: the one before, in case the member has not learned of @epoch
 * @topics: kbr_groups.topics when all of @names had states
 * @deadline: when its session ends (monotonic)
 */
struct kbr_share_member {
	struct list_head node;
	struct kbr_str id;
	struct kbr_str rack;
	struct kbr_str client_id;
	struct kbr_str client_host;
	struct kbr_consumer_names *names;
	struct kbr_group_parts assigned;
	s32 epoch;
	s32 previous_epoch;
	int topics;
	s64 deadline;
};

/** struct kbr_share_lease - @count workers of a topic on the node @broker, until @deadline (monotonic) */
struct kbr_share_lease {
	struct list_head node;
	u8 topic_id[16];
	s32 broker;
	u32 count;
	s64 deadline;
};

/**
 * struct kbr_share_group - what a share group has beside struct kbr_group, whose generation is its epoch
 * @self: its own record, with KBR_SHARE_QUEUE in its flags
 * @entries: struct kbr_share_entry by topic id and partition
 * @entries_count: of them, without dead ones
 * @dirty: entries that have to be written
 * @appended: entries that are not known to be on disk, oldest first
 * @members: struct kbr_share_member in order of joining
 * @members_count: of them
 * @leases: struct kbr_share_lease
 * @workers: sum of their counts
 * @assigned_epoch: group epoch of the members' assignments
 * @assigned_entries: @entries_count when they were made
 * @topics: kbr_groups.topics of that time
 */
struct kbr_share_group {
	struct kbr_share_entry self;
	struct rb_root entries;
	u32 entries_count;
	struct list_head dirty;
	struct list_head appended;
	struct list_head members;
	u32 members_count;
	struct list_head leases;
	u32 workers;
	s32 assigned_epoch;
	u32 assigned_entries;
	int topics;
};

/**
 * kbr_share_group_alter() - let partitions begin at other offsets, and forget their jobs
 * @offsets: topic, partition and offset (-1: by share.auto.offset.reset) of those without a code; each
 *	gets its code and topic id
 * @flags: KBR_SHARE_QUEUE or 0, for a vacant @group, which becomes a share group
 *
 * Return: Kafka's error of the group: NON_EMPTY_GROUP; GROUP_ID_NOT_FOUND it is of another kind. After 0,
 * if @wait->group is set, wait until kbr_group_commit_again() is true.
 */
s16 kbr_share_group_alter(struct kbr_group *group, struct kbr_group_offset *offsets, unsigned int count,
			  u8 flags, struct kbr_group_wait *wait);
/** kbr_share_group_forget() - the same, but the group loses all partitions of each topic in @offsets */
s16 kbr_share_group_forget(struct kbr_group *group, struct kbr_group_offset *offsets, unsigned int count,
			   struct kbr_group_wait *wait);

/** kbr_share_group_why() - Kafka's error @code in words, or NULL if its name says enough */
const char *kbr_share_group_why(s16 code);

/** kbr_share_group_check_locked() - settle its appends; Kafka's error unless it is a share group */
s16 kbr_share_group_check_locked(struct kbr_group *group);
/** kbr_share_group_open_locked() - the same, but a vacant group becomes one; kbr_share_log_finish_locked() follows */
s16 kbr_share_group_open_locked(struct kbr_group *group, u8 flags);
/**
 * kbr_share_group_add_locked() - give a state to each of a topic's first @partitions that has none
 *
 * A topic that is new to the group gets empty states, all or none. Partitions that were added to a
 * known topic begin at offset 0. Return: Kafka's error.
 */
s16 kbr_share_group_add_locked(struct kbr_group *group, const u8 topic_id[16], u32 partitions);
/** kbr_share_group_changed_locked() - members or workers have come or gone */
void kbr_share_group_changed_locked(struct kbr_group *group);
/** kbr_share_group_bump_locked() - the same, with a new group epoch */
void kbr_share_group_bump_locked(struct kbr_group *group);
/** kbr_share_group_dismiss_locked() - remove and free @member */
void kbr_share_group_dismiss_locked(struct kbr_group *group, struct kbr_share_member *member);
/** kbr_share_group_tick_locked() - remove members and workers whose time is over; the next deadline */
s64 kbr_share_group_tick_locked(struct kbr_group *group, s64 now);
/** kbr_share_group_topic_deleted_locked() - the states of @topic end: at once, or with @keep when its records do */
void kbr_share_group_topic_deleted_locked(struct kbr_group *group, const struct kbr_topic *topic, bool keep);
/** kbr_share_group_expire_locked() - end the states of topics that cannot come back, and repeat failed appends */
void kbr_share_group_expire_locked(struct kbr_group *group, s64 now_ms);

#endif /* _KBR_GROUPS_SHARE_GROUP_H */
