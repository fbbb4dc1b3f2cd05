/* SPDX-License-Identifier: GPL-2.0-only OR LGPL-2.1-or-later */
/*
 * What groups of the consumer group protocol (KIP-848) store in __consumer_offsets and send to
 * their members: values of records, and lists of partitions. Also what clients of the classic
 * protocol write into their metadata: subscriptions and assignments. group_record.h has the keys.
 *
 * A value that cannot be read gives -EBADMSG, a newer version of it -EOPNOTSUPP. Texts and readers
 * point into the buffer.
 */
#ifndef _KBR_CODEC_PROTO_CONSUMER_RECORD_H
#define _KBR_CODEC_PROTO_CONSUMER_RECORD_H

#include <linux/types.h>
#include "codec/wire.h"

/**
 * struct kbr_group_part - a partition that a member has, gives up or is to get
 * @topic: UUID of its topic
 * @partition: its number
 * @epoch: member epoch in which it was assigned, 0 not known
 */
struct kbr_group_part {
	u8 topic[16];
	s32 partition;
	s32 epoch;
};

/** kbr_group_parts_put() - a list, sorted by topic; @epochs: with those, as records have them */
void kbr_group_parts_put(struct kbr_wire_writer *w, const struct kbr_group_part *parts, u32 count,
			 bool epochs);
/** kbr_group_parts_get() - the first @room partitions of such a list; how many there are. Check @r->bad */
u32 kbr_group_parts_get(struct kbr_wire_reader *r, struct kbr_group_part *parts, u32 room,
			bool epochs);

/** struct kbr_group_protocol - what a client of the classic protocol offers: an assignor, with its subscription */
struct kbr_group_protocol {
	struct kbr_str name;
	struct kbr_str metadata;
};

/* Epoch of a group, with a hash of its topics; and epoch of its assignment, with a time */
void kbr_group_epoch_encode(struct kbr_wire_writer *w, s32 epoch, s64 extra);
int kbr_group_epoch_decode(s32 *epoch, s64 *extra, const void *buf, size_t len);

/**
 * struct kbr_group_client_value - value of a member: what its client said
 * @instance_id: null: a dynamic member
 * @rack: null: not known
 * @client_id: its client
 * @client_host: its client
 * @regex: null or "": none
 * @assignor: null: any
 * @rebalance_timeout_ms: its time to give up partitions
 * @classic: it uses the classic protocol, and has the next ones
 * @session_timeout_ms: its
 * @protocols_count: entries
 * @names_count: topics that it subscribes to
 * @names: writing: they
 * @protocols: writing: they
 * @names_at: reading: as many strings
 * @protocols_at: reading: for as many kbr_group_protocol_get()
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

/** struct kbr_group_current_value - where a member is; two lists of partitions with epochs follow */
struct kbr_group_current_value {
	s32 epoch;
	s32 previous_epoch;
	s8 state;
};

void kbr_group_current_encode(struct kbr_wire_writer *w, const struct kbr_group_current_value *value,
			      const struct kbr_group_part *assigned, u32 assigned_count,
			      const struct kbr_group_part *revoking, u32 revoking_count);
/** kbr_group_current_decode() - @r: then stands at the lists */
int kbr_group_current_decode(struct kbr_group_current_value *value, struct kbr_wire_reader *r,
			     const void *buf, size_t len);

void kbr_group_target_encode(struct kbr_wire_writer *w, const struct kbr_group_part *parts, u32 count);
/** kbr_group_target_decode() - @r: then stands at the list */
int kbr_group_target_decode(struct kbr_wire_reader *r, const void *buf, size_t len);

/** kbr_group_regex_encode() - the topics that a regular expression matched at @now_ms */
void kbr_group_regex_encode(struct kbr_wire_writer *w, const struct kbr_str *names, u32 count,
			    s64 now_ms);
/** kbr_group_regex_decode() - @r: then stands at *@count strings */
int kbr_group_regex_decode(struct kbr_wire_reader *r, s32 *count, const void *buf, size_t len);

/**
 * struct kbr_group_subscription - metadata of a consumer that uses the classic protocol
 * @version: of the layout
 * @names_count: topics
 * @names: as many strings
 * @owned_count: topics of which it has partitions
 * @owned: for each a string and a list of s32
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
 * @r: then stands at *@count topics, each a string and a list of s32
 *
 * Return: 0; -EBADMSG; -EOPNOTSUPP: it has data of an assignor, which nobody else understands.
 */
int kbr_group_assignment_decode(struct kbr_wire_reader *r, s32 *count,
				const struct kbr_str *assignment);

#endif /* _KBR_CODEC_PROTO_CONSUMER_RECORD_H */
