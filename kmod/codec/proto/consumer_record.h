/* SPDX-License-Identifier: GPL-2.0-only OR LGPL-2.1-or-later */
/*
 * Formats of the consumer group protocol (KIP-848): the record values in __consumer_offsets, and the partition
 * lists that are sent to members. This file also has the subscriptions and assignments that classic consumers
 * embed in their metadata. group_record.h has the record keys.
 *
 * Decoders return -EBADMSG for a malformed value and -EOPNOTSUPP for a newer version. Decoded strings and
 * readers point into the buffer.
 */
#ifndef _KBR_CODEC_PROTO_CONSUMER_RECORD_H
#define _KBR_CODEC_PROTO_CONSUMER_RECORD_H

#include <linux/types.h>
#include "codec/wire.h"

/**
 * struct kbr_group_part - a partition that a member owns, is revoking or will be assigned
 * @topic: UUID of its topic
 * @partition: its number
 * @epoch: member epoch in which it was assigned, 0 not known
 */
struct kbr_group_part {
	u8 topic[16];
	s32 partition;
	s32 epoch;
};

/** kbr_group_parts_put() - encode a partition list that is sorted by topic; @epochs: include epochs, as records do */
void kbr_group_parts_put(struct kbr_wire_writer *w, const struct kbr_group_part *parts, u32 count,
			 bool epochs);
/** kbr_group_parts_get() - decode up to @room partitions; returns the list's full length. Check @r->bad afterwards. */
u32 kbr_group_parts_get(struct kbr_wire_reader *r, struct kbr_group_part *parts, u32 room,
			bool epochs);

/** struct kbr_group_protocol - an assignor that a classic consumer offers, with the consumer's subscription */
struct kbr_group_protocol {
	struct kbr_str name;
	struct kbr_str metadata;
};

/* These encode a group epoch (@extra is a hash of the topics) or an assignment epoch (@extra is a time). */
void kbr_group_epoch_encode(struct kbr_wire_writer *w, s32 epoch, s64 extra);
int kbr_group_epoch_decode(s32 *epoch, s64 *extra, const void *buf, size_t len);

/**
 * struct kbr_group_client_value - the record value with the metadata that a member's client has sent
 * @instance_id: null: a dynamic member
 * @rack: null: not known
 * @client_id: client.id
 * @client_host: the client's address
 * @regex: subscribed regular expression; null or "": none
 * @assignor: preferred server-side assignor; null: any
 * @rebalance_timeout_ms: time that the member has to revoke partitions
 * @classic: the member uses the classic protocol; only then are @session_timeout_ms and the protocols used
 * @session_timeout_ms: session timeout of a classic member
 * @protocols_count: number of protocols
 * @names_count: number of subscribed topics
 * @names: encoding: the topic names
 * @protocols: encoding: the protocols
 * @names_at: decoding: a reader at @names_count strings
 * @protocols_at: decoding: a reader for @protocols_count calls of kbr_group_protocol_get()
 */
struct kbr_group_client_value {
	struct kbr_str instance_id;
	struct kbr_str rack;
	struct kbr_str client_id;
	struct kbr_str client_host;
	struct kbr_str regex;
	struct kbr_str assignor;
	s32 rebalance_timeout_ms;
	bool classic;
	s32 session_timeout_ms;
	s32 protocols_count;
	s32 names_count;
	const struct kbr_str *names;
	const struct kbr_group_protocol *protocols;
	struct kbr_wire_reader names_at;
	struct kbr_wire_reader protocols_at;
};

void kbr_group_client_encode(struct kbr_wire_writer *w, const struct kbr_group_client_value *value);
int kbr_group_client_decode(struct kbr_group_client_value *value, const void *buf, size_t len);
void kbr_group_protocol_get(struct kbr_wire_reader *r, struct kbr_group_protocol *protocol);

/** struct kbr_group_current_value - a member's current assignment; its assigned and revoking partitions follow */
struct kbr_group_current_value {
	s32 epoch;
	s32 previous_epoch;
	s8 state;
};

void kbr_group_current_encode(struct kbr_wire_writer *w, const struct kbr_group_current_value *value,
			      const struct kbr_group_part *assigned, u32 assigned_count,
			      const struct kbr_group_part *revoking, u32 revoking_count);
/** kbr_group_current_decode() - decode the fixed fields, and leave @r at the two partition lists */
int kbr_group_current_decode(struct kbr_group_current_value *value, struct kbr_wire_reader *r,
			     const void *buf, size_t len);

void kbr_group_target_encode(struct kbr_wire_writer *w, const struct kbr_group_part *parts, u32 count);
/** kbr_group_target_decode() - decode a member's target assignment, and leave @r at its partition list */
int kbr_group_target_decode(struct kbr_wire_reader *r, const void *buf, size_t len);

/** kbr_group_regex_encode() - the topics that a regular expression matched at @now_ms */
void kbr_group_regex_encode(struct kbr_wire_writer *w, const struct kbr_str *names, u32 count,
			    s64 now_ms);
/** kbr_group_regex_decode() - decode the count of matched topics, and leave @r at their *@count names */
int kbr_group_regex_decode(struct kbr_wire_reader *r, s32 *count, const void *buf, size_t len);

/**
 * struct kbr_group_subscription - metadata of a consumer that uses the classic protocol
 * @version: of the layout
 * @names_count: number of subscribed topics
 * @names: a reader at @names_count strings
 * @owned_count: number of topics in which the consumer owns partitions
 * @owned: a reader at those topics, each a string and a list of s32
 * @rack: null: not known
 */
struct kbr_group_subscription {
	s16 version;
	s32 names_count;
	struct kbr_wire_reader names;
	s32 owned_count;
	struct kbr_wire_reader owned;
	struct kbr_str rack;
};

int kbr_group_subscription_decode(struct kbr_group_subscription *sub, const struct kbr_str *metadata);
/**
 * kbr_group_assignment_decode() - the partitions that a leader assigned to a consumer
 * @r: out: a reader at *@count topics, each a string and a list of s32
 *
 * Return: 0; -EBADMSG; -EOPNOTSUPP the assignment has user data, which only its assignor understands.
 */
int kbr_group_assignment_decode(struct kbr_wire_reader *r, s32 *count,
				const struct kbr_str *assignment);

#endif /* _KBR_CODEC_PROTO_CONSUMER_RECORD_H */
