/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Groups of the consumer group protocol (KIP-848): the broker assigns the partitions, and members
 * learn in the answers to their heartbeats what to give up and what they get.
 *
 * group_consumer.c	members, epochs and time-outs
 * group_topics.c	subscriptions, regular expressions, and who is to get what
 * group_consumer_log.c	records
 * group_mixed.c	members that use the classic protocol, and groups that change their protocol
 * group_devices.c		members that stand for devices
 *
 * A group has two epochs. The group epoch rises when a member comes or goes, or the subscribed
 * topics change. Then the assignor runs, and the target epoch catches up. A member is at the epoch
 * of the target that it has reached.
 *
 * What is in memory may be ahead of the disk. A member is only told what is on it.
 *
 * All of it is guarded by the group's lock.
 */
#ifndef _KBR_GROUPS_GROUP_CONSUMER_H
#define _KBR_GROUPS_GROUP_CONSUMER_H

#include <linux/list.h>
#include <linux/types.h>

#include "groups/group.h"
#include "groups/group_assignor.h"
#include "groups/group_parts.h"

struct kbr_consumer_names;
struct kbr_group;
struct kbr_group_member;
struct kbr_devset;
struct kbr_topic;

/* Epochs that members send: join; leave; a static member leaves for a time */
#define KBR_CONSUMER_JOIN	0
#define KBR_CONSUMER_LEAVE	(-1)
#define KBR_CONSUMER_AWAY	(-2)

/** enum kbr_consumer_state - how far a member is, in Kafka's numbers */
enum kbr_consumer_state {
	KBR_CONSUMER_STABLE,		/* it has what it is to have */
	KBR_CONSUMER_REVOKING,		/* it has to give up partitions first */
	KBR_CONSUMER_WAITING,		/* others still have partitions that it gets */
};

/**
 * struct kbr_consumer_slot - the record of one key in __consumer_offsets
 * @dirty: it has to be written
 * @stored: there is one
 * @seq: number of the pending append with its newest version, 0 none
 * @bytes: size of that, 0 a tombstone
 */
struct kbr_consumer_slot {
	bool dirty;
	bool stored;
	u32 seq;
	u32 bytes;
};

/**
 * struct kbr_consumer_member - what a member of such a group has beside struct kbr_group_member
 * @gone: in kbr_consumer.gone, once it is no member any more
 * @id: its id, which the keys of its records have
 * @rack: of its client, null not known
 * @names: topics that it subscribes to, NULL none
 * @regex: and those that match this, "" none
 * @assignor: that it prefers, null any
 * @classic: it uses the classic protocol
 * @devices: it is no client, but stands for the devices that read its topic
 * @devset: those, NULL while they are not here
 * @weight: as how many members the assignor counts it
 * @guessed: it was loaded, and its target may have been made for another weight
 * @state: enum kbr_consumer_state
 * @epoch: KBR_CONSUMER_AWAY: it has left for a time
 * @previous_epoch: the one before, in case the member has not learned of @epoch
 * @target: what it is to have
 * @assigned: what it has
 * @revoking: what it has to give up, while it is REVOKING
 * @revoke_end: when it must have done so
 * @join_end: classic: when it must have joined again
 * @sync_end: classic: when it must have asked for its assignment
 * @told: its client was told @assigned
 * @encoded: kbr_group_member.assignment is up to date
 * @client_slot: record of what its client said
 * @target_slot: record of @target
 * @current_slot: record of @assigned and the like
 */
struct kbr_consumer_member {
	struct list_head gone;
	struct kbr_str id;
	struct kbr_str rack;
	struct kbr_consumer_names *names;
	struct kbr_str regex;
	struct kbr_str assignor;
	bool classic;
	bool devices;
	bool guessed;
	struct kbr_devset *devset;
	u32 weight;
	u8 state;
	s32 epoch;
	s32 previous_epoch;
	struct kbr_group_parts target;
	struct kbr_group_parts assigned;
	struct kbr_group_parts revoking;
	s64 revoke_end;
	s64 join_end;
	s64 sync_end;
	bool told;
	bool encoded;
	struct kbr_consumer_slot client_slot;
	struct kbr_consumer_slot target_slot;
	struct kbr_consumer_slot current_slot;
};

/**
 * struct kbr_consumer_regex - a regular expression that members subscribe to
 * @node: in kbr_consumer.regexes
 * @text: the expression
 * @names: topics that it matches, NULL none
 * @topics: kbr_groups.topics when they were looked for
 * @access: kbr_consumer_beat.access of that time
 * @found_ms: when (monotonic)
 * @used: members subscribe to it (scratch)
 * @over: nobody does any more
 * @no_room: the topics that it matched last did not fit in memory
 * @slot: its record
 */
struct kbr_consumer_regex {
	struct list_head node;
	struct kbr_str text;
	struct kbr_consumer_names *names;
	int topics;
	u32 access;
	s64 found_ms;
	bool used;
	bool over;
	bool no_room;
	struct kbr_consumer_slot slot;
};

/**
 * struct kbr_consumer - what such a group has beside struct kbr_group
 * @epoch: group epoch
 * @target_epoch: epoch of the members' targets
 * @hash: of the topics that the members subscribe to
 * @topics: kbr_groups.topics when that was computed
 * @assignor: that made the targets
 * @regexes: struct kbr_consumer_regex
 * @gone: struct kbr_consumer_member that have left records
 * @over: the group is no such group any more, and only its records are left
 * @fresh: the group's classic record has to go
 * @dirty: some slot is
 * @seq: number of the last append with such records
 * @epoch_slot: record of @epoch
 * @target_slot: record of @target_epoch
 */
struct kbr_consumer {
	s32 epoch;
	s32 target_epoch;
	u64 hash;
	int topics;
	const struct kbr_assignor *assignor;
	struct list_head regexes;
	struct list_head gone;
	bool over;
	bool fresh;
	bool dirty;
	u32 seq;
	struct kbr_consumer_slot epoch_slot;
	struct kbr_consumer_slot target_slot;
};

/**
 * struct kbr_consumer_beat - a ConsumerGroupHeartbeat; what is null, or -1, has not changed
 * @member_id: "" an id is made for a new member
 * @epoch: of the member, or KBR_CONSUMER_JOIN and the like
 * @instance_id: static members
 * @rack: of the client
 * @client_id: of the request's header
 * @client_host: "/192.0.2.1"
 * @rebalance_timeout_ms: how long it may take to give up partitions
 * @names: topics that it subscribes to
 * @names_count: entries, -1 null
 * @regex: "" none
 * @assignor: server-side assignor
 * @owned: partitions that it has
 * @owned_known: @owned is not null
 * @may_read: may the client read @topic? Asked about topics that @regex matches
 * @access: changes when @may_read may give other answers
 * @ctx: for @may_read
 */
struct kbr_consumer_beat {
	struct kbr_str member_id;
	s32 epoch;
	struct kbr_str instance_id;
	struct kbr_str rack;
	struct kbr_str client_id;
	struct kbr_str client_host;
	s32 rebalance_timeout_ms;
	const struct kbr_str *names;
	s32 names_count;
	struct kbr_str regex;
	struct kbr_str assignor;
	struct kbr_group_parts owned;
	bool owned_known;
	bool (*may_read)(void *ctx, const struct kbr_topic *topic);
	u32 access;
	void *ctx;
};

/**
 * struct kbr_consumer_answer - answer to a heartbeat, valid during the call that tells it
 * @code: Kafka's error
 * @why: in words, or NULL
 * @member_id: the member
 * @epoch: its epoch from now on
 * @heartbeat_ms: when the next one is due
 * @assigned: what it has from now on; NULL: as before
 */
struct kbr_consumer_answer {
	s16 code;
	const char *why;
	struct kbr_str member_id;
	s32 epoch;
	s32 heartbeat_ms;
	const struct kbr_group_parts *assigned;
};

typedef void (*kbr_consumer_tell)(void *ctx, const struct kbr_consumer_answer *answer);

/** kbr_consumer_supported() - may this broker have such groups? In a cluster all brokers must know their records */
bool kbr_consumer_supported(const struct kbr_broker *broker);
/**
 * kbr_consumer_beat() - a heartbeat of a member that uses the consumer group protocol
 * @tell: called once
 *
 * Return: true: the answer is valid; false: it is once all of it is on disk: wait, and ask
 * kbr_consumer_beat_again().
 */
bool kbr_consumer_beat(struct kbr_group *group, struct kbr_consumer_beat *beat, s64 now,
		       struct kbr_group_wait *wait, kbr_consumer_tell tell, void *ctx);
/** kbr_consumer_beat_again() - 1 the answer is valid; 0 wait; negative: it is not: the disk failed */
int kbr_consumer_beat_again(struct kbr_group_wait *wait);

/* With the group's lock */

/** kbr_consumer_open_locked() - an empty group becomes such a group; false on -ENOMEM */
bool kbr_consumer_open_locked(struct kbr_group *group);
/** kbr_consumer_end_locked() - an empty one is no such group any more: its records go with the next append */
void kbr_consumer_end_locked(struct kbr_group *group);
/** kbr_consumer_free() - all of it; the group has no members */
void kbr_consumer_free(struct kbr_group *group);
/** kbr_consumer_live() - a record takes @bytes from now on: what compaction has to keep */
void kbr_consumer_live(struct kbr_group *group, struct kbr_consumer_slot *slot, u32 bytes);

struct kbr_consumer_member *kbr_consumer_member_alloc(struct kbr_group *group, const struct kbr_str *id);
void kbr_consumer_member_free(struct kbr_consumer_member *ext);
/** kbr_consumer_member_add_locked() - a new member as @join has it; NULL and Kafka's error */
struct kbr_group_member *kbr_consumer_member_add_locked(struct kbr_group *group,
							const struct kbr_group_join *join,
							s16 *code);
/** kbr_consumer_member_rename_locked() - a static member is back under another id, taken over; false on -ENOMEM */
bool kbr_consumer_member_rename_locked(struct kbr_group *group, struct kbr_group_member *member,
				       struct kbr_str *id);
/** kbr_consumer_detach_locked() - @member is in no such group any more: its records go */
void kbr_consumer_detach_locked(struct kbr_group *group, struct kbr_group_member *member);
/** kbr_consumer_gone_locked() - @member has left, or its time is over; @code to what it waits for */
void kbr_consumer_gone_locked(struct kbr_group *group, struct kbr_group_member *member, s16 code,
			      s64 now);

/** kbr_consumer_set_text_locked() - a text of a member; null: as before; 1 it has changed, 0 it has not, -ENOMEM */
int kbr_consumer_set_text_locked(struct kbr_group *group, struct kbr_str *to, const struct kbr_str *from);
/**
 * kbr_consumer_subscribe_locked() - topics of @member from now on
 * @names: taken over; NULL as before
 * @regex: null as before
 * @changed: out: set if they are others
 *
 * Return: Kafka's error.
 */
s16 kbr_consumer_subscribe_locked(struct kbr_group *group, struct kbr_group_member *member,
				  struct kbr_consumer_names *names, const struct kbr_str *regex,
				  bool *changed);

/** kbr_consumer_mark_locked() - @slot has to be written */
void kbr_consumer_mark_locked(struct kbr_group *group, struct kbr_consumer_slot *slot);
/** kbr_consumer_flush_locked() - append what has to be written; 0 or why not */
int kbr_consumer_flush_locked(struct kbr_group *group);
/**
 * kbr_consumer_advance_locked() - new targets if need be, then as far with @member as it goes
 * @changed: its subscription, or the assignor, has changed
 * @owned: partitions that its client has, NULL not known
 *
 * Return: Kafka's error.
 */
s16 kbr_consumer_advance_locked(struct kbr_group *group, struct kbr_group_member *member,
				bool changed, const struct kbr_group_parts *owned, s64 now);
/** kbr_consumer_move_locked() - @member has @assigned from now on, and gives up @revoking; swaps the sets */
void kbr_consumer_move_locked(struct kbr_group *group, struct kbr_group_member *member,
			      enum kbr_consumer_state state, struct kbr_group_parts *assigned,
			      struct kbr_group_parts *revoking, s64 now);
/** kbr_consumer_may_go_on_locked() - would @member get all that it waits for now? */
bool kbr_consumer_may_go_on_locked(struct kbr_group *group, struct kbr_group_member *member);
/** kbr_consumer_tick_locked() - see kbr_group_tick_locked() */
s64 kbr_consumer_tick_locked(struct kbr_group *group, s64 now);
/** kbr_consumer_state() - the group's state follows from its members */
enum kbr_group_state kbr_consumer_state(const struct kbr_group *group);
/** kbr_consumer_set_state_locked() - it is that from now on */
void kbr_consumer_set_state_locked(struct kbr_group *group);

/**
 * kbr_consumer_leave_taken() - leave out of @wanted what other members have, or have not given up yet
 * @member: the member that wants them; NULL: leave out only the partitions of devices
 *
 * Return: how many were left out.
 */
u32 kbr_consumer_leave_taken(struct kbr_group *group, const struct kbr_group_member *member,
			     struct kbr_group_parts *wanted);

#endif /* _KBR_GROUPS_GROUP_CONSUMER_H */
