/* SPDX-License-Identifier: GPL-2.0-only OR LGPL-2.1-or-later */
/*
 * The records of __consumer_offsets: keys and values in Kafka's formats.
 *
 * A key begins with a version that also determines the type of the record: 0
 * and 1 are committed offsets, 2 is a group of the classic protocol, 3 to 8 and
 * 16 belong to groups of the consumer protocol, whose values are in
 * consumer_record.h. 10000 to 10002 are kbroker's own, for share groups. Other
 * versions belong to protocols that are not supported.
 * A null value is a tombstone.
 */
#ifndef _KBR_CODEC_PROTO_GROUP_RECORD_H
#define _KBR_CODEC_PROTO_GROUP_RECORD_H

#include <linux/types.h>
#include "codec/wire.h"

enum kbr_group_record_kind {
	KBR_GROUP_RECORD_UNKNOWN,	/* a key version of another protocol */
	KBR_GROUP_RECORD_OFFSET,
	KBR_GROUP_RECORD_GROUP,
	KBR_GROUP_RECORD_EPOCH,		/* a group's epoch, with a hash of its topics */
	KBR_GROUP_RECORD_TOPICS,	/* a group's topics; Kafka no longer writes it */
	KBR_GROUP_RECORD_CLIENT,	/* a member's client metadata */
	KBR_GROUP_RECORD_TARGET_EPOCH,	/* epoch of a group's target assignment */
	KBR_GROUP_RECORD_TARGET,	/* a member's target assignment */
	KBR_GROUP_RECORD_CURRENT,	/* a member's current assignment */
	KBR_GROUP_RECORD_REGEX,		/* the topics that a regular expression matches */
	KBR_GROUP_RECORD_SHARE,		/* a share group */
	KBR_GROUP_RECORD_SHARE_STATE,	/* a share group's state in one partition */
	KBR_GROUP_RECORD_SHARE_PAGE,	/* some of the jobs of such a state */
};

/**
 * struct kbr_group_key - the key of a record in __consumer_offsets
 * @kind: the record's type
 * @group: name of the group
 * @topic: topic of a committed offset
 * @topic_id: topic UUID of a share state
 * @partition: partition of a committed offset or a share state
 * @page: first offset of a page of a share state; -1 in other decoded keys
 * @name: id of the member, or the regular expression
 */
struct kbr_group_key {
	enum kbr_group_record_kind kind;
	struct kbr_str group;
	struct kbr_str topic;
	u8 topic_id[16];
	s32 partition;
	s64 page;
	struct kbr_str name;
};

/**
 * struct kbr_offset_value - value of a committed offset; versions 0 to 3 are read, 3 or, with an expiry, 1 is written
 * @offset: next record to be read
 * @leader_epoch: of the record before it, -1 unknown
 * @metadata: the string that the client committed with the offset
 * @commit_ms: time of the commit
 * @expire_ms: expiry time; -1: the broker's configs decide
 */
struct kbr_offset_value {
	s64 offset;
	s32 leader_epoch;
	struct kbr_str metadata;
	s64 commit_ms;
	s64 expire_ms;
};

/**
 * struct kbr_group_value - value of a group, without its members; versions 0 to 3 are read, 3 is written
 * @version: the decoded version, which determines the layout of the members
 * @protocol_type: "consumer", "" none
 * @generation: generation id
 * @protocol: the selected protocol, or null
 * @leader: member id of the leader, or null
 * @state_ms: time of the last state change, -1 unknown
 * @members: number of members that follow
 */
struct kbr_group_value {
	s16 version;
	struct kbr_str protocol_type;
	s32 generation;
	struct kbr_str protocol;
	struct kbr_str leader;
	s64 state_ms;
	s32 members;
};

/** struct kbr_group_value_member - one member, as it is in the value of its group */
struct kbr_group_value_member {
	struct kbr_str id;
	struct kbr_str instance_id;	/* null: a dynamic member */
	struct kbr_str client_id;
	struct kbr_str client_host;
	s32 rebalance_timeout_ms;
	s32 session_timeout_ms;
	struct kbr_str subscription;
	struct kbr_str assignment;
};

/**
 * struct kbr_share_joined - where a partition was when a share group got it, until the group has a start offset
 * @ms: the coordinator's wall clock; 0 if nothing is known
 * @offset: no later record has a lower offset; -1 if the coordinator had no replica in sync
 * @epoch: all records of higher leader epochs are later; -1 if unknown
 */
struct kbr_share_joined {
	s64 ms;
	s64 offset;
	s32 epoch;
};

/**
 * struct kbr_share_value - the record value of a share group's partition; a group's own record has only @flags and
 *	@payer, and a page only @flags and its runs in @state
 * @flags: KBR_SHARE_* (groups/group_config.h)
 * @payer: the client that is charged for the group's memory (kbr_holder_id()), 0 none
 * @joined: the position from which the leader chooses the start offset
 * @leader_epoch: epoch of the partition leader that has claimed the state, -1 none
 * @token: identifies that claim, 0 none
 * @seq: sequence number of the last write under @token
 * @deleted_ms: time at which the topic was deleted, or -1
 * @state: see codec/share_state.h; never null
 */
struct kbr_share_value {
	u8 flags;
	u64 payer;
	struct kbr_share_joined joined;
	s32 leader_epoch;
	u64 token;
	u64 seq;
	s64 deleted_ms;
	struct kbr_str state;
};

/** kbr_group_key_decode() - 0 (also for kinds that are not known), or -EBADMSG */
int kbr_group_key_decode(struct kbr_group_key *key, const void *buf, size_t len);
/** kbr_group_key_encode() - append @key, whose kind must be known; errors are recorded in @w */
void kbr_group_key_encode(struct kbr_wire_writer *w, const struct kbr_group_key *key);

/** kbr_offset_value_decode() - 0; -EBADMSG; -EOPNOTSUPP a newer version */
int kbr_offset_value_decode(struct kbr_offset_value *value, const void *buf, size_t len);
void kbr_offset_value_encode(struct kbr_wire_writer *w, const struct kbr_offset_value *value);

/**
 * kbr_group_value_decode() - decode the fields in front of the members
 * @r: out: a reader at the first member, for kbr_group_value_member_decode()
 *
 * Return: as kbr_offset_value_decode().
 */
int kbr_group_value_decode(struct kbr_group_value *value, struct kbr_wire_reader *r,
			   const void *buf, size_t len);
/** kbr_group_value_member_decode() - decode the next of @value->members members; returns 0 or -EBADMSG */
int kbr_group_value_member_decode(struct kbr_group_value_member *member,
				  const struct kbr_group_value *value, struct kbr_wire_reader *r);
/** kbr_group_value_encode() - encode the head; then call kbr_group_value_member_encode() for each member */
void kbr_group_value_encode(struct kbr_wire_writer *w, const struct kbr_group_value *value);
void kbr_group_value_member_encode(struct kbr_wire_writer *w,
				   const struct kbr_group_value_member *member);

void kbr_share_joined_get(struct kbr_wire_reader *r, struct kbr_share_joined *joined);
void kbr_share_joined_put(struct kbr_wire_writer *w, const struct kbr_share_joined *joined);
/** kbr_share_value_decode() - as kbr_offset_value_decode(); the state is not checked */
int kbr_share_value_decode(struct kbr_share_value *value, enum kbr_group_record_kind kind, const void *buf, size_t len);
void kbr_share_value_encode(struct kbr_wire_writer *w, enum kbr_group_record_kind kind,
			    const struct kbr_share_value *value);

/** kbr_group_partition() - which of @count partitions keeps the group @name (UTF-8): by Java's String.hashCode() */
u32 kbr_group_partition(const struct kbr_str *name, u32 count);

#endif /* _KBR_CODEC_PROTO_GROUP_RECORD_H */
