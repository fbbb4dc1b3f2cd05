/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Share groups at their coordinator: groups of the kind KBR_GROUP_SHARE.
 *
 * group.c	their topics, and administrative changes
 * log.c		records
 * pages.c	the pages of a partition's jobs
 * store.c	requests of the partitions' leaders, and of brokers with workers (open queue devices)
 * member.c	Kafka's share consumers
 * assignor.c	which consumer fetches from which partition
 *
 * Memory has the newest value of each record and may be ahead of the disk, so a result is valid only after the wait
 * that store.h describes. Members and workers are not stored: they report to the next coordinator.
 *
 * The group's lock guards all of this state. Any function that settles appends, such as kbr_group_info_locked(),
 * may free kbr_group.share.
 */
#ifndef _KBR_GROUPS_SHARE_GROUP_H
#define _KBR_GROUPS_SHARE_GROUP_H

#include "groups/group_internal.h"
#include "groups/group_parts.h"

/**
 * struct kbr_share_entry - the record of a partition, of a page of its jobs, or of the group itself
 * @node: in kbr_share_group.entries or .pages
 * @list: in kbr_share_group.dirty or .appended, until it is on disk
 * @part: the partition
 * @page: the first offset of a page; -1 for other entries
 * @boundary: a partition's pages below this offset are valid
 * @value: the record's value; the entry owns value.state
 * @append: sequence number of the pending append
 * @bytes: size of the newest record, 0 for a tombstone
 * @stored: the log may have a record for this entry
 * @whole: a leader has written all of the partition's pages since the load, so none can be missing
 * @dead: the entry is deleted, and is freed once its tombstone is on disk
 */
struct kbr_share_entry {
	struct rb_node node;
	struct list_head list;
	struct kbr_group_part part;
	s64 page;
	s64 boundary;
	struct kbr_share_value value;
	u32 append;
	u32 bytes;
	bool stored;
	bool whole;
	bool dead;
};

/**
 * struct kbr_share_member - a share consumer
 * @node: in kbr_share_group.members
 * @id: member id; owned, like all strings here
 * @rack: null if unknown
 * @client_id: client.id of the client
 * @client_host: address of the client
 * @names: topics that it subscribes to (group_topics.h)
 * @assigned: partitions that the member should fetch from
 * @epoch: member epoch
 * @previous_epoch: the epoch before, in case the member has not learned of @epoch
 * @topics: the topic change counter (kbr_groups.topics) when all topics in @names last had partition states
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

/** struct kbr_share_lease - node @broker has @count open queue devices on a topic; valid until @deadline (monotonic) */
struct kbr_share_lease {
	struct list_head node;
	u8 topic_id[16];
	s32 broker;
	u32 count;
	s64 deadline;
};

/**
 * struct kbr_share_group - state of a share group; extends struct kbr_group, whose generation is the group epoch
 * @self: the group's own record, whose flags may include KBR_SHARE_QUEUE
 * @entries: struct kbr_share_entry by topic id and partition
 * @entries_count: number of @entries that are not dead
 * @pages: struct kbr_share_entry by topic id, partition and page (pages.h)
 * @dirty: entries that have to be written
 * @appended: entries that are not known to be on disk, oldest first
 * @members: struct kbr_share_member in order of joining
 * @members_count: length of @members
 * @leases: list of struct kbr_share_lease: each broker's count of workers (open queue devices) per topic
 * @workers: total number of workers in @leases
 * @assigned_epoch: group epoch of the members' assignments
 * @assigned_entries: @entries_count at the last assignment
 * @topics: the topic change counter (kbr_groups.topics) at the last assignment
 */
struct kbr_share_group {
	struct kbr_share_entry self;
	struct rb_root entries;
	u32 entries_count;
	struct rb_root pages;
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
 * kbr_share_group_alter() - reset the start offsets of partitions, and discard the delivery state of their records
 * @offsets: topic, partition and offset (-1 follows share.auto.offset.reset); entries with an error code are
 *	skipped, and the others get their code and topic id
 * @flags: KBR_SHARE_QUEUE or 0, for an unused @group that becomes a share group, and for kbr_share_group_add_locked()
 *
 * Return: Kafka's error for the whole group: NON_EMPTY_GROUP, or GROUP_ID_NOT_FOUND if it is no share group. After
 * 0, if @wait->group is set, wait until kbr_group_commit_again() is true.
 */
s16 kbr_share_group_alter(struct kbr_group *group, struct kbr_group_offset *offsets, unsigned int count,
			  u8 flags, struct kbr_group_wait *wait);
/** kbr_share_group_forget() - like kbr_share_group_alter(), but removes each topic in @offsets from the group */
s16 kbr_share_group_forget(struct kbr_group *group, struct kbr_group_offset *offsets, unsigned int count,
			   struct kbr_group_wait *wait);

/** kbr_share_group_why() - an error message for Kafka's error @code, or NULL if the error's name says enough */
const char *kbr_share_group_why(s16 code);

/** kbr_share_group_check_locked() - apply completed appends; returns 0 for a share group, else Kafka's error */
s16 kbr_share_group_check_locked(struct kbr_group *group);
/**
 * kbr_share_group_open_locked() - check that @group is a share group, or turn an unused group into one with @flags
 *
 * The caller must call kbr_share_log_finish_locked() afterwards. Return: Kafka's error.
 */
s16 kbr_share_group_open_locked(struct kbr_group *group, u8 flags);
/**
 * kbr_share_group_add_locked() - create the missing states for the first @partitions partitions of a topic
 * @flags: KBR_SHARE_* defaults that the topic gets; KBR_SHARE_QUEUE is ignored once the topic has been consumed
 *
 * A topic that is new to the group gets empty states, all or none. Partitions that were added to a
 * known topic begin at offset 0. Return: Kafka's error.
 */
s16 kbr_share_group_add_locked(struct kbr_group *group, const u8 topic_id[16], u32 partitions, u8 flags);
/** kbr_share_group_changed_locked() - update the state and raise an event after members or workers changed */
void kbr_share_group_changed_locked(struct kbr_group *group);
/** kbr_share_group_bump_locked() - raise the group epoch, and call kbr_share_group_changed_locked() */
void kbr_share_group_bump_locked(struct kbr_group *group);
/** kbr_share_group_dismiss_locked() - remove and free @member */
void kbr_share_group_dismiss_locked(struct kbr_group *group, struct kbr_share_member *member);
/** kbr_share_group_tick_locked() - remove the members and workers that have timed out; returns the next deadline */
s64 kbr_share_group_tick_locked(struct kbr_group *group, s64 now);
/** kbr_share_group_topic_deleted_locked() - delete the states of @topic; with @keep, retain them for an undelete */
void kbr_share_group_topic_deleted_locked(struct kbr_group *group, const struct kbr_topic *topic, bool keep);
/** kbr_share_group_expire_locked() - delete expired states of deleted topics, and unused groups; retry appends */
void kbr_share_group_expire_locked(struct kbr_group *group, s64 now_ms);

#endif /* _KBR_GROUPS_SHARE_GROUP_H */
