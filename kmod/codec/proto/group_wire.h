/* SPDX-License-Identifier: GPL-2.0-only OR LGPL-2.1-or-later */
/*
 * Messages about consumer groups between the brokers of a cluster. A broker asks
 * the coordinator of groups for a page of them with a private request, API key
 * 10002, which is only accepted from an authenticated broker (peer_auth.h). The
 * request is a cursor (place) in the listing (view) of all groups, in Kafka's types, big-endian:
 *
 *	i8 kind, bool one, bool inside, nullable string group, string topic,
 *	i32 partition, i32 nth, i32 part
 *
 * The response is
 *
 *	i16 one of Kafka's errors, bytes page
 *
 * where a page is the part of the view that begins at that place:
 *
 *	bool more, place of the next page, [entry]
 *
 * The kind of the place decides whether an entry is a group, a member, an offset, a share group's
 * partition or a run of its jobs; see the structures below, whose fields are in the order of the wire.
 * To get the next page, send the place from the previous one: the coordinator
 * keeps no state about a view.
 *
 * A broker uses the same pages to show its own groups.
 */
#ifndef _KBR_CODEC_PROTO_GROUP_WIRE_H
#define _KBR_CODEC_PROTO_GROUP_WIRE_H

#include <linux/kbroker_netlink.h>

#include "base/limits.h"
#include "codec/share_state.h"

#define KBR_GROUP_WIRE_VERSION	0
/* Groups are listed in pages. A page ends with the entry that brings it to this many bytes. */
#define KBR_GROUP_PAGE_BYTES	(32u << 10)
/* An upper bound on the size of one page of a group listing, including its header and its last entry */
#define KBR_GROUP_PAGE_MAX	(KBR_GROUP_PAGE_BYTES + (32u << 10))
/* Strings that clients supply are truncated to this many bytes. */
#define KBR_GROUP_TEXT_MAX	255
/* One entry holds at most this many bytes of a client's assignment, or this many partitions of a device. */
#define KBR_GROUP_PART_MAX	8192
#define KBR_GROUP_LIST_MAX	1024
/* Bytes of a process's name */
#define KBR_GROUP_COMM_MAX	15
/*
 * Limits of a share group listing: partitions per page, ranges of acquired records per partition, and bytes of the text
 * that explains why dead letters cannot be written
 */
#define KBR_GROUP_QUEUES_MAX	64
#define KBR_GROUP_JOBS_MAX	256
#define KBR_GROUP_STUCK_MAX	1024

enum kbr_group_view_kind {
	KBR_GROUP_VIEW_GROUPS,
	KBR_GROUP_VIEW_MEMBERS,
	KBR_GROUP_VIEW_OFFSETS,
	KBR_GROUP_VIEW_QUEUES,
	KBR_GROUP_VIEW_RUNS,	/* struct kbr_share_run of one partition, then one without jobs at its next offset */
	KBR_GROUP_VIEW_KINDS
};

/**
 * struct kbr_group_place - a cursor in a listing of groups
 * @kind: enum kbr_group_view_kind
 * @one: list only @group
 * @inside: continue inside @group; otherwise continue after it
 * @group: group name; null before the first group
 * @topic: for offsets, continue after @partition of this topic ("" at the start); for share groups, the topic id in hex
 * @partition: -1 before the topic's first partition
 * @nth: for members, index of the next member
 * @part: how much of that member's assignment was already sent
 *
 * For runs, @topic and @partition name the partition, and @nth and @part are the high and low half of the next offset.
 */
struct kbr_group_place {
	u8 kind;
	bool one;
	bool inside;
	struct kbr_str group;
	struct kbr_str topic;
	s32 partition;
	u32 nth;
	u32 part;
};

/**
 * struct kbr_group_view_entry - a group
 * @name: its name
 * @kind: enum kbr_group_kind (groups/group.h)
 * @state: enum kbr_group_state
 * @generation: see struct kbr_group_info, also for the following fields
 * @members: number of members
 * @offsets: number of committed offsets
 * @protocol_type: at most KBR_GROUP_TEXT_MAX bytes, as are @protocol and @leader
 * @protocol: the protocol of the current generation
 * @leader: member id of the leader
 * @state_ms: time at which the group entered @state
 * @bytes: memory that the group uses
 */
struct kbr_group_view_entry {
	struct kbr_str name;
	u8 kind;
	u8 state;
	s32 generation;
	u32 members;
	u32 offsets;
	struct kbr_str protocol_type;
	struct kbr_str protocol;
	struct kbr_str leader;
	s64 state_ms;
	u64 bytes;
};

/**
 * struct kbr_group_member_view_entry - a member, or a part of one with a long assignment
 * @group: its group
 * @nth: index of the member in its group
 * @device: the member is an open device, not a Kafka client
 * @id: a client's member id; this and the next three strings have at most KBR_GROUP_TEXT_MAX bytes
 * @instance_id: null: a dynamic member
 * @client_id: the client's client.id
 * @client_host: the client's address
 * @session_timeout_ms: the client's session timeout
 * @rebalance_timeout_ms: the client's rebalance timeout
 * @assignment: a piece of the client's assignment, at most KBR_GROUP_PART_MAX bytes
 * @node: node.id of the device's broker, -1 none
 * @pid: the process that has opened the device
 * @comm: name of that process, at most KBR_GROUP_COMM_MAX bytes
 * @topic: the topic that the device reads
 * @count: entries of @partitions, at most KBR_GROUP_LIST_MAX
 * @partitions: encoding: some of the device's partitions
 * @list: decoding: a reader at those partitions, an s32 each
 *
 * On the wire, @device is followed by either the client's fields or the device's fields.
 */
struct kbr_group_member_view_entry {
	struct kbr_str group;
	u32 nth;
	bool device;
	struct kbr_str id;
	struct kbr_str instance_id;
	struct kbr_str client_id;
	struct kbr_str client_host;
	s32 session_timeout_ms;
	s32 rebalance_timeout_ms;
	struct kbr_str assignment;
	s32 node;
	s32 pid;
	struct kbr_str comm;
	struct kbr_str topic;
	u32 count;
	const u32 *partitions;
	struct kbr_wire_reader list;
};

/**
 * struct kbr_group_offset_view_entry - a group's progress in one partition
 * @group: the group
 * @topic: of the partition
 * @partition: its number
 * @offset: committed offset, -1 none
 * @commit_ms: time of the commit
 * @expire_ms: expiry time, -1 unknown
 * @position: read position of the group's devices; -1 if there are none, or they have not begun
 * @placed: the broker has the partition's log, so the following fields are valid
 * @start: log start
 * @end: high watermark
 * @from: offset at which the group resumes
 * @lag: number of records from @from on
 * @lag_bytes: their size
 * @lag_ms: age of the oldest of these records, -1 unknown
 */
struct kbr_group_offset_view_entry {
	struct kbr_str group;
	struct kbr_str topic;
	s32 partition;
	s64 offset;
	s64 commit_ms;
	s64 expire_ms;
	s64 position;
	bool placed;
	s64 start;
	s64 end;
	s64 from;
	s64 lag;
	s64 lag_bytes;
	s64 lag_ms;
};

#define KBR_FIGURE_FIRST	KBROKER_A_QUEUE_START_OFFSET
#define KBR_FIGURES		(KBROKER_A_QUEUE_BUSY_OFFSET + 1 - KBR_FIGURE_FIRST)
/* On the wire, an entry's flags always have this bit: 0.7.0 reads all figures only with it. */
#define KBR_FIGURES_MARK	0x80
#define KBR_FIGURE(entry, name)	((entry)->figures[KBROKER_A_QUEUE_##name - KBR_FIGURE_FIRST])

/**
 * struct kbr_group_queue_view_entry - a share group in one partition
 * @group: the group
 * @topic: of the partition
 * @partition: its number
 * @flags: KBR_SHARE_* (groups/group_config.h)
 * @token: number with which the partition's leader has claimed the share state at the coordinator
 * @stuck: why dead letters cannot be written, at most KBR_GROUP_STUCK_MAX bytes; or empty
 * @figures: statistics for netlink, negative if absent. The coordinator's count of waiting records omits the
 *	records that were never delivered
 */
struct kbr_group_queue_view_entry {
	struct kbr_str group;
	struct kbr_str topic;
	s32 partition;
	u8 flags;
	u64 token;
	struct kbr_str stuck;
	s64 figures[KBR_FIGURES];
};

/**
 * struct kbr_group_job_view_entry - consecutive records that one share consumer has acquired
 * @offset: offset of the first record
 * @count: number of records
 * @deliveries: delivery count of each record
 * @node: node.id of the broker on which the consumer reads a device; -1 for a Kafka client
 * @pid: the process that reads the device
 * @name: name of that process, or a Kafka client's member id
 */
struct kbr_group_job_view_entry {
	s64 offset;
	u16 count;
	u16 deliveries;
	s32 node;
	s32 pid;
	struct kbr_str name;
};

void kbr_group_put_place(struct kbr_wire_writer *w, const struct kbr_group_place *place);
void kbr_group_put_view_entry(struct kbr_wire_writer *w, const struct kbr_group_view_entry *entry);
void kbr_group_put_member(struct kbr_wire_writer *w, const struct kbr_group_member_view_entry *entry);
void kbr_group_put_offset(struct kbr_wire_writer *w, const struct kbr_group_offset_view_entry *entry);
void kbr_group_put_queue(struct kbr_wire_writer *w, const struct kbr_group_queue_view_entry *entry);
void kbr_group_put_job(struct kbr_wire_writer *w, const struct kbr_group_job_view_entry *entry);

/**
 * kbr_group_place_check() - validate that @r holds exactly one struct kbr_group_place
 *
 * Does not advance @r. Return: 0 or -EPROTO.
 */
int kbr_group_place_check(const struct kbr_wire_reader *r);
/** kbr_group_page_check() - validate, without advancing @r, that it holds one listing page of @kind; 0 or -EPROTO */
int kbr_group_page_check(const struct kbr_wire_reader *r, u8 kind);
/* These decode validated data in wire order. Strings point into the reader's buffer. */
void kbr_group_get_place(struct kbr_wire_reader *r, struct kbr_group_place *place);
void kbr_group_get_view_entry(struct kbr_wire_reader *r, struct kbr_group_view_entry *entry);
void kbr_group_get_member(struct kbr_wire_reader *r, struct kbr_group_member_view_entry *entry);
void kbr_group_get_offset(struct kbr_wire_reader *r, struct kbr_group_offset_view_entry *entry);
/* These decoders of share group entries validate their input themselves, and set @r->bad on error. */
void kbr_group_get_queue(struct kbr_wire_reader *r, struct kbr_group_queue_view_entry *entry);
void kbr_group_get_job(struct kbr_wire_reader *r, struct kbr_group_job_view_entry *entry);

#endif /* _KBR_CODEC_PROTO_GROUP_WIRE_H */
