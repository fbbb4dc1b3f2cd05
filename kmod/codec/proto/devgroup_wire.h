/* SPDX-License-Identifier: GPL-2.0-only OR LGPL-2.1-or-later */
/*
 * Messages about the device members of a group between the brokers of a cluster:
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
 * STATE, from a broker to the group's coordinator: the number of its members,
 * the first KBR_DEVGROUP_READERS_MAX of them, and each partition that the broker was
 * granted: the offset up to which it was consumed, the member that reads it, and
 * whether the broker has given it back. With @synced, the broker wants to know
 * when this state is on disk.
 *
 * GRANT, from the coordinator to a broker: each partition that the broker has,
 * the offset at which it started, and whether the coordinator wants it back.
 * @synced is the sequence of the last STATE that is on disk; @epoch is the leader
 * epoch of the coordinator in the group's partition of __consumer_offsets.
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
/* So many members of a node are told by name */
#define KBR_DEVGROUP_READERS_MAX	1024
/* Bytes of a member's name */
#define KBR_DEVGROUP_COMM_MAX	15
/* More members than a node can have */
#define KBR_DEVGROUP_MEMBERS_MAX	(1 << 24)

enum kbr_devgroup_kind { KBR_DEVGROUP_STATE, KBR_DEVGROUP_GRANT, KBR_DEVGROUP_ASK, KBR_DEVGROUP_KINDS };

/* Flags of a partition */
#define KBR_DEVGROUP_WANTED	0x1	/* GRANT: the coordinator wants it back */
#define KBR_DEVGROUP_LET_GO	0x2	/* STATE: the node has let go of it */

/** struct kbr_devgroup_reader - a member */
struct kbr_devgroup_reader {
	s32 pid;
	char comm[KBR_DEVGROUP_COMM_MAX + 1];
};

/**
 * struct kbr_devgroup_item - a partition
 * @partition: its number
 * @grant: by which word of a coordinator the node has it: the epoch in the upper half
 * @flags: KBR_DEVGROUP_*
 * @offset: up to where it was consumed, -1 not begun
 * @reader: which of the message's members reads it, -1 none of them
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
 * @group: in: inside the reader's buffer
 * @topic: likewise
 * @topic_id: its UUID
 * @epoch: GRANT and ASK
 * @sequence: above 0
 * @synced: see above, 0: nothing is wanted, or told
 * @members: STATE; else 0, so that there are no readers either
 */
struct kbr_devgroup_message {
	u8 kind;
	struct kbr_str group;
	struct kbr_str topic;
	u8 topic_id[16];
	s32 epoch;
	u64 sequence;
	u64 synced;
	u32 members;
};

/* Writing: head, then the count and each of the readers, then those of the items */
void kbr_devgroup_put_head(struct kbr_wire_writer *w, const struct kbr_devgroup_message *message);
void kbr_devgroup_put_reader(struct kbr_wire_writer *w, const struct kbr_devgroup_reader *reader);
void kbr_devgroup_put_item(struct kbr_wire_writer *w, const struct kbr_devgroup_item *item);

/**
 * kbr_devgroup_check() - is what lies at @r such a message, all of it?
 *
 * Takes a copy of the reader. Beside its form: kinds, ranges, numbers of readers
 * and partitions, each partition once and in order. Return: 0 or -EPROTO.
 */
int kbr_devgroup_check(const struct kbr_wire_reader *r);
/* Reading one that was checked, in the same order; counts with kbr_get_count() */
void kbr_devgroup_get_head(struct kbr_wire_reader *r, struct kbr_devgroup_message *message);
void kbr_devgroup_get_reader(struct kbr_wire_reader *r, struct kbr_devgroup_reader *reader);
void kbr_devgroup_get_item(struct kbr_wire_reader *r, struct kbr_devgroup_item *item);

#endif /* _KBR_CODEC_PROTO_DEVGROUP_WIRE_H */
