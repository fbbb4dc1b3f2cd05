/* SPDX-License-Identifier: GPL-2.0-only OR LGPL-2.1-or-later */
/*
 * The records of __consumer_offsets: keys and values in Kafka's formats.
 *
 * A key begins with a version that also determines the type of the record: 0
 * and 1 are committed offsets, 2 is a group of the classic protocol, 3 to 8 and
 * 16 belong to groups of the consumer protocol, whose values are in
 * consumer_record.h. 10000 and 10001 are kbroker's own, for share groups. Other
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
	KBR_GROUP_RECORD_EPOCH,		/* of a group, with a hash of its topics */
	KBR_GROUP_RECORD_TOPICS,	/* of a group; Kafka no longer writes it */
	KBR_GROUP_RECORD_CLIENT,	/* of a member: what its client said */
	KBR_GROUP_RECORD_TARGET_EPOCH,	/* of a group: epoch of the members' targets */
	KBR_GROUP_RECORD_TARGET,	/* of a member: what it is to have */
	KBR_GROUP_RECORD_CURRENT,	/* of a member: what it has */
	KBR_GROUP_RECORD_REGEX,		/* of a group: topics that an expression matches */
	KBR_GROUP_RECORD_SHARE,		/* a share group */
	KBR_GROUP_RECORD_SHARE_STATE,	/* of a share group: one partition */
};

/**
 * struct kbr_group_key - a key
 * @kind: what its record is
 * @group: name of the group
 * @topic: offset: its topic
 * @topic_id: share state: UUID of its topic
 * @partition: offset, share state: its partition
 * @name: id of the member, or the regular expression
 */
struct kbr_group_key {
	enum kbr_group_record_kind kind;
	struct kbr_str group;
	struct kbr_str topic;
	u8 topic_id[16];
	s32 partition;
	struct kbr_str name;
};

/**
 * struct kbr_offset_value - value of a committed offset; versions 0 to 3 are read, 3 or, with an expiry, 1 is written
 * @offset: next record to be read
 * @leader_epoch: of the record before it, -1 unknown
 * @metadata: the client's
 * @commit_ms: when
 * @expire_ms: when it ends, -1 as the broker's configs say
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
 * @version: as read: the members' layout
 * @protocol_type: "consumer", "" none
 * @generation: of the members
 * @protocol: chosen one; null none
 * @leader: null none
 * @state_ms: when it reached its state, -1 not known
 * @members: how many follow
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
 * struct kbr_share_value - value of a share group's partition; that of the group has only @flags
 * @flags: KBR_SHARE_QUEUE of a group, KBR_SHARE_MAY_CREATE of a partition
 * @leader_epoch: of the leader that has claimed it, -1 none
 * @token: of that claim, 0 none
 * @seq: of the last write under @token
 * @deleted_ms: when its topic was deleted, -1 it was not
 * @state: see codec/share_state.h; never null
 */
struct kbr_share_value {
	u8 flags;
	s32 leader_epoch;
	u64 token;
	u64 seq;
	s64 deleted_ms;
	struct kbr_str state;
};

/** kbr_group_key_decode() - 0 (also for kinds that are not known), or -EBADMSG */
int kbr_group_key_decode(struct kbr_group_key *key, const void *buf, size_t len);
/** kbr_group_key_encode() - append @key, of a known kind; @w's error tells whether it fitted */
void kbr_group_key_encode(struct kbr_wire_writer *w, const struct kbr_group_key *key);

/** kbr_offset_value_decode() - 0; -EBADMSG; -EOPNOTSUPP a newer version */
int kbr_offset_value_decode(struct kbr_offset_value *value, const void *buf, size_t len);
void kbr_offset_value_encode(struct kbr_wire_writer *w, const struct kbr_offset_value *value);

/**
 * kbr_group_value_decode() - what comes before the members
 * @r: then stands at the first of them, for kbr_group_value_member_decode()
 *
 * Return: as kbr_offset_value_decode().
 */
int kbr_group_value_decode(struct kbr_group_value *value, struct kbr_wire_reader *r,
			   const void *buf, size_t len);
/** kbr_group_value_member_decode() - 0 or -EBADMSG; at most @value->members times */
int kbr_group_value_member_decode(struct kbr_group_value_member *member,
				  const struct kbr_group_value *value, struct kbr_wire_reader *r);
/** kbr_group_value_encode() - then kbr_group_value_member_encode() @value->members times */
void kbr_group_value_encode(struct kbr_wire_writer *w, const struct kbr_group_value *value);
void kbr_group_value_member_encode(struct kbr_wire_writer *w,
				   const struct kbr_group_value_member *member);

/** kbr_share_value_decode() - as kbr_offset_value_decode(); the state is not checked */
int kbr_share_value_decode(struct kbr_share_value *value, enum kbr_group_record_kind kind, const void *buf, size_t len);
void kbr_share_value_encode(struct kbr_wire_writer *w, enum kbr_group_record_kind kind,
			    const struct kbr_share_value *value);

/** kbr_group_partition() - which of @count partitions keeps the group @name (UTF-8): by Java's String.hashCode() */
u32 kbr_group_partition(const struct kbr_str *name, u32 count);

#endif /* _KBR_CODEC_PROTO_GROUP_RECORD_H */
