/* SPDX-License-Identifier: GPL-2.0-only OR LGPL-2.1-or-later */
/*
 * Brokers exchange these messages about consumer group members that are open /dev files. Each message is
 * a private request, API key 10001, which is only accepted from an authenticated
 * broker (peer_auth.h). In Kafka's types, big-endian:
 *
 *	i8 kind, string group, string topic, uuid topic id, i32 epoch,
 *	i64 sequence, i64 synced, i32 members,
 *	[i32 pid, string comm], [i32 partition, i64 grant, i8 flags, i64 offset,
 *	i32 reader]
 *
 * The response is an i16, one of Kafka's errors.
 *
 * STATE goes from a broker to the group's coordinator. It has the broker's number of members, the first
 * KBR_DEVGROUP_READERS_MAX of them, and for each granted partition the consumed offset, the member that reads
 * it, and whether the broker has released it. With @synced, the broker asks to be notified when this state is
 * on disk.
 *
 * GRANT goes from the coordinator to a broker. It has each partition that is granted to the broker, its
 * starting offset, and whether the coordinator revokes it. @synced is the sequence of the last STATE that is on
 * disk; @epoch is the coordinator's leader epoch in the group's partition of __consumer_offsets.
 *
 * ASK is a GRANT from a coordinator that does not know yet which partitions the
 * broker has: a partition that is missing in it is not taken away.
 *
 * Each message is complete, so the next one replaces a lost one. @sequence rises
 * with each message of a broker (within an @epoch), so a late message is
 * recognised and ignored.
 */
#ifndef _KBR_CODEC_PROTO_DEVGROUP_WIRE_H
#define _KBR_CODEC_PROTO_DEVGROUP_WIRE_H

#include "base/limits.h"
#include "codec/wire.h"

#define KBR_DEVGROUP_WIRE_VERSION	0
/* A message lists at most this many of a broker's group members (reading processes) by name. */
#define KBR_DEVGROUP_READERS_MAX	1024
/* Bytes of a member's name */
#define KBR_DEVGROUP_COMM_MAX	15
/* An upper bound on the number of members of one node */
#define KBR_DEVGROUP_MEMBERS_MAX	(1 << 24)

enum kbr_devgroup_kind { KBR_DEVGROUP_STATE, KBR_DEVGROUP_GRANT, KBR_DEVGROUP_ASK, KBR_DEVGROUP_KINDS };

/* Added to the kind of a STATE from cluster level 11 on: a member may also write to the topic */
#define KBR_DEVGROUP_WRITER	0x40

/* Flags of a partition */
#define KBR_DEVGROUP_WANTED	0x1	/* GRANT: the coordinator revokes the partition */
#define KBR_DEVGROUP_LET_GO	0x2	/* STATE: the node has released the partition */

/** struct kbr_devgroup_reader - a process that is a group member through an open device */
struct kbr_devgroup_reader {
	s32 pid;
	char comm[KBR_DEVGROUP_COMM_MAX + 1];
};

/**
 * struct kbr_devgroup_item - one partition in a message between a node and a group's coordinator
 * @partition: its number
 * @grant: identifies the grant under which the node owns the partition; the upper half is the coordinator's epoch
 * @flags: KBR_DEVGROUP_*
 * @offset: consumed offset; -1 if reading has not begun
 * @reader: index of the message's member that reads the partition, or -1
 */
struct kbr_devgroup_item {
	u32 partition;
	u64 grant;
	u8 flags;
	s64 offset;
	s32 reader;
};

/**
 * struct kbr_devgroup_message - the head of a message
 * @kind: enum kbr_devgroup_kind
 * @writer: KBR_DEVGROUP_WRITER
 * @group: group name; after decoding it points into the reader's buffer, as @topic does
 * @topic: topic name
 * @topic_id: its UUID
 * @epoch: the coordinator's leader epoch, in GRANT and ASK
 * @sequence: the sender's message number, which rises and is above 0
 * @synced: in a node's STATE message, nonzero requests a notice once the state is on disk; GRANT: @sequence of the last
 *	STATE on disk; 0: neither
 * @members: number of members in STATE; 0 in other kinds, which list no readers
 */
struct kbr_devgroup_message {
	u8 kind;
	bool writer;
	struct kbr_str group;
	struct kbr_str topic;
	u8 topic_id[16];
	s32 epoch;
	u64 sequence;
	u64 synced;
	u32 members;
};

/* To encode, write the head, then the list of readers and the list of partitions (items), each after its count. */
void kbr_devgroup_put_head(struct kbr_wire_writer *w, const struct kbr_devgroup_message *message);
void kbr_devgroup_put_reader(struct kbr_wire_writer *w, const struct kbr_devgroup_reader *reader);
void kbr_devgroup_put_item(struct kbr_wire_writer *w, const struct kbr_devgroup_item *item);

/**
 * kbr_devgroup_check() - validate the whole message at @r
 *
 * Does not advance @r. Checks the syntax, the kind, value ranges, the numbers of readers and partitions, and
 * that the partitions are sorted and unique. Return: 0 or -EPROTO.
 */
int kbr_devgroup_check(const struct kbr_wire_reader *r);
/* Decode a validated message in the same order. Read the counts with kbr_get_count(). */
void kbr_devgroup_get_head(struct kbr_wire_reader *r, struct kbr_devgroup_message *message);
void kbr_devgroup_get_reader(struct kbr_wire_reader *r, struct kbr_devgroup_reader *reader);
void kbr_devgroup_get_item(struct kbr_wire_reader *r, struct kbr_devgroup_item *item);

#endif /* _KBR_CODEC_PROTO_DEVGROUP_WIRE_H */
