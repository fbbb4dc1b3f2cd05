/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Groups of the consumer group protocol (KIP-848): the broker assigns the partitions, and heartbeat responses tell
 * members which partitions to revoke and which they own.
 *
 * group_consumer.c	members, epochs and time-outs
 * group_topics.c	subscriptions, regular expressions, and target assignments
 * group_consumer_log.c	records
 * group_mixed.c	members that use the classic protocol, and groups that change their protocol
 * group_devices.c		members that stand for devices
 *
 * A group has two epochs. The group epoch rises when a member joins or leaves, or the subscribed topics change.
 * Then the assignor runs, and the target epoch catches up. A member is at the epoch of the target that it has
 * reached.
 *
 * The state in memory may be ahead of the disk, but a response is sent only once its state is on disk.
 *
 * The group's lock guards all of this state.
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

/* Special member epochs in a heartbeat: join, leave, and temporary leave of a static member */
#define KBR_CONSUMER_JOIN	0
#define KBR_CONSUMER_LEAVE	(-1)
#define KBR_CONSUMER_AWAY	(-2)

/** enum kbr_consumer_state - a member's reconciliation state, with Kafka's numeric values */
enum kbr_consumer_state {
	KBR_CONSUMER_STABLE,		/* the member owns its target assignment */
	KBR_CONSUMER_REVOKING,		/* the member must revoke partitions first */
	KBR_CONSUMER_WAITING,		/* other members still own some of its target partitions */
};

/**
 * struct kbr_consumer_slot - the record of one key in __consumer_offsets
 * @dirty: the record must be written
 * @stored: the log has a record with this key
 * @seq: sequence number of the pending append that holds the newest version, or 0
 * @bytes: size of the newest version, 0 for a tombstone
 */
struct kbr_consumer_slot {
	bool dirty;
	bool stored;
	u32 seq;
	u32 bytes;
};

/**
 * struct kbr_consumer_member - a member's state for the consumer group protocol; extends struct kbr_group_member
 * @gone: in kbr_consumer.gone after the member was removed
 * @id: the member id in the keys of its records
 * @rack: the client's rack, null if unknown
 * @names: subscribed topic names, or NULL
 * @regex: subscribed regular expression, or ""
 * @assignor: preferred assignor, null for any
 * @classic: the client uses the classic protocol
 * @devices: the member is not a Kafka client, but represents the open /dev files that read its topic
 * @devset: the state of those open files (group_devices.h); NULL while none is attached
 * @weight: the assignor counts this member as this many members
 * @guessed: the member was loaded from the log, so its stored @target may not match the current @weight
 * @state: enum kbr_consumer_state
 * @epoch: member epoch; KBR_CONSUMER_AWAY after a static member's temporary leave
 * @previous_epoch: the epoch before, in case the member has not learned of @epoch
 * @target: target assignment
 * @assigned: partitions that the member owns
 * @revoking: partitions that the member must revoke, in state REVOKING
 * @revoke_end: deadline for the revocation
 * @join_end: deadline for a classic member's next JoinGroup
 * @sync_end: deadline for a classic member's SyncGroup
 * @told: @assigned was sent to the client
 * @encoded: kbr_group_member.assignment is up to date
 * @client_slot: record of the client's metadata and subscription
 * @target_slot: record of @target
 * @current_slot: record of @assigned, @revoking, @state and the epochs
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
 * @names: the matching topics, or NULL
 * @topics: the topic change counter (kbr_groups.topics) at the last match
 * @access: the version of the access rights (kbr_consumer_beat.access) at the last match
 * @found_ms: time of the last match (monotonic)
 * @used: temporary mark during a walk over the members: a member subscribes to the expression
 * @over: no member subscribes to the expression any more, so its record is deleted
 * @no_room: the topics that it matched last did not fit in memory
 * @slot: state of the expression's record in __consumer_offsets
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
 * struct kbr_consumer - a group's state for the consumer group protocol; extends struct kbr_group
 * @epoch: group epoch
 * @target_epoch: epoch of the members' targets
 * @hash: hash of the subscribed topics and their partition counts
 * @topics: the topic change counter (kbr_groups.topics) when @hash was computed
 * @assignor: the assignor that computed the targets
 * @regexes: list of struct kbr_consumer_regex, the expressions that members subscribe to
 * @gone: struct kbr_consumer_member of removed members whose tombstones are not on disk yet
 * @over: the group no longer uses this protocol, and its records are being deleted
 * @fresh: the next append must delete the group's classic record
 * @dirty: at least one record (struct kbr_consumer_slot) must be written
 * @seq: sequence number of the last append with records of this protocol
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
 * struct kbr_consumer_beat - a ConsumerGroupHeartbeat request; a field that is null or -1 is unchanged
 * @member_id: "" asks the broker to generate an id for a new member
 * @epoch: member epoch, or KBR_CONSUMER_JOIN, _LEAVE or _AWAY
 * @instance_id: set by static members
 * @rack: the client's rack
 * @client_id: from the request header
 * @client_host: the client's address in Kafka's format, such as "/192.0.2.1"
 * @rebalance_timeout_ms: how long the member may take to revoke partitions
 * @names: subscribed topic names
 * @names_count: number of @names, -1 for null
 * @regex: subscribed regular expression, "" for none
 * @assignor: server-side assignor
 * @owned: partitions that the client owns
 * @owned_known: @owned is not null
 * @may_use: checks whether the client may access @topic for @what (KBR_MAY_*), without an audit
 * @access: version that changes whenever the results of @may_use may have changed
 * @ctx: for @may_use
 * @session_ms: the group's session timeout, which kbr_consumer_beat() fills in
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
	bool (*may_use)(void *ctx, const struct kbr_topic *topic, unsigned int what);
	u32 access;
	void *ctx;
	s32 session_ms;
};

/**
 * struct kbr_consumer_answer - heartbeat response, valid only during the kbr_consumer_tell callback
 * @code: Kafka's error
 * @why: error message, or NULL
 * @member_id: the member's id
 * @epoch: the new member epoch
 * @heartbeat_ms: heartbeat interval
 * @assigned: the member's new assignment, NULL if unchanged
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

/**
 * kbr_consumer_beat() - handle a ConsumerGroupHeartbeat request
 * @tell: called once with the response
 *
 * Return: true if the response may be sent; false if it must be held until its state is on disk: wait, and call
 * kbr_consumer_beat_again().
 */
bool kbr_consumer_beat(struct kbr_group *group, struct kbr_consumer_beat *beat, s64 now,
		       struct kbr_group_wait *wait, kbr_consumer_tell tell, void *ctx);
/** kbr_consumer_beat_again() - 1 if the held response may be sent, 0 to keep waiting, negative if the write failed */
int kbr_consumer_beat_again(struct kbr_group_wait *wait);

/** kbr_consumer_session_ms() - the session timeout of @group's members that use this protocol */
s32 kbr_consumer_session_ms(const struct kbr_group *group);

/* The following functions need the group's lock. */

/** kbr_consumer_open_locked() - switch an empty group to the consumer group protocol; false on -ENOMEM */
bool kbr_consumer_open_locked(struct kbr_group *group);
/** kbr_consumer_end_locked() - make an empty group leave this protocol; the next append deletes its records */
void kbr_consumer_end_locked(struct kbr_group *group);
/** kbr_consumer_free() - free kbr_group.consumer; the group must have no members */
void kbr_consumer_free(struct kbr_group *group);
/** kbr_consumer_live() - set the size of @slot's record to @bytes, and update the log's count of live bytes */
void kbr_consumer_live(struct kbr_group *group, struct kbr_consumer_slot *slot, u32 bytes);

struct kbr_consumer_member *kbr_consumer_member_alloc(struct kbr_group *group, const struct kbr_str *id);
void kbr_consumer_member_free(struct kbr_consumer_member *ext);
/** kbr_consumer_member_add_locked() - add a member as described by @join; on failure NULL, with an error in @code */
struct kbr_group_member *kbr_consumer_member_add_locked(struct kbr_group *group,
							const struct kbr_group_join *join,
							s16 *code);
/**
 * kbr_consumer_member_rename_locked() - set a returning static member's id, taking ownership of @id; false on -ENOMEM
 */
bool kbr_consumer_member_rename_locked(struct kbr_group *group, struct kbr_group_member *member,
				       struct kbr_str *id);
/** kbr_consumer_detach_locked() - drop @member's state for this protocol, and schedule tombstones for its records */
void kbr_consumer_detach_locked(struct kbr_group *group, struct kbr_group_member *member);
/** kbr_consumer_gone_locked() - remove a member that left or timed out; its waiting request fails with @code */
void kbr_consumer_gone_locked(struct kbr_group *group, struct kbr_group_member *member, s16 code,
			      s64 now);

/** kbr_consumer_set_text_locked() - copy @from to @to unless it is null; returns 1 if changed, 0 if not, or -ENOMEM */
int kbr_consumer_set_text_locked(struct kbr_group *group, struct kbr_str *to, const struct kbr_str *from);
/**
 * kbr_consumer_subscribe_locked() - update the subscription of @member
 * @names: topic names, whose ownership passes to this function; NULL if unchanged
 * @regex: null if unchanged
 * @changed: out: set if the subscription has changed
 *
 * Return: Kafka's error.
 */
s16 kbr_consumer_subscribe_locked(struct kbr_group *group, struct kbr_group_member *member,
				  struct kbr_consumer_names *names, const struct kbr_str *regex,
				  bool *changed);

/** kbr_consumer_mark_locked() - mark @slot dirty, so that the next append writes its record */
void kbr_consumer_mark_locked(struct kbr_group *group, struct kbr_consumer_slot *slot);
/** kbr_consumer_flush_locked() - append the records of all dirty slots; returns 0 or a negative errno */
int kbr_consumer_flush_locked(struct kbr_group *group);
/**
 * kbr_consumer_advance_locked() - recompute the targets if necessary, then reconcile @member with its target
 * @changed: the member's subscription or the assignor has changed
 * @owned: partitions that the client owns, NULL if unknown
 *
 * Return: Kafka's error.
 */
s16 kbr_consumer_advance_locked(struct kbr_group *group, struct kbr_group_member *member,
				bool changed, const struct kbr_group_parts *owned, s64 now);
/** kbr_consumer_move_locked() - set @member's @state, and swap its partition sets with @assigned and @revoking */
void kbr_consumer_move_locked(struct kbr_group *group, struct kbr_group_member *member,
			      enum kbr_consumer_state state, struct kbr_group_parts *assigned,
			      struct kbr_group_parts *revoking, s64 now);
/** kbr_consumer_may_go_on_locked() - have other members released all partitions that @member waits for? */
bool kbr_consumer_may_go_on_locked(struct kbr_group *group, struct kbr_group_member *member);
/** kbr_consumer_tick_locked() - handle the timeouts that have expired at @now; returns the next deadline */
s64 kbr_consumer_tick_locked(struct kbr_group *group, s64 now);
/** kbr_consumer_state() - compute the group's state from the states of its members */
enum kbr_group_state kbr_consumer_state(const struct kbr_group *group);

/**
 * kbr_consumer_leave_taken() - remove from @wanted the partitions that other members own or are still revoking
 * @member: the member that wants the partitions; if NULL, only partitions that /dev readers own are removed
 *
 * Return: the number of partitions removed.
 */
u32 kbr_consumer_leave_taken(struct kbr_group *group, const struct kbr_group_member *member,
			     struct kbr_group_parts *wanted);

#endif /* _KBR_GROUPS_GROUP_CONSUMER_H */
