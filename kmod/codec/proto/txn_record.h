/* SPDX-License-Identifier: GPL-2.0-only OR LGPL-2.1-or-later */
/*
 * The records of __transaction_state: keys and values in Kafka's formats. The
 * key is a transactional id, and the value its state. A null value means that
 * the id has expired.
 */
#ifndef _KBR_CODEC_PROTO_TXN_RECORD_H
#define _KBR_CODEC_PROTO_TXN_RECORD_H

#include <linux/types.h>

#include "codec/proto/txn_state.h"
#include "codec/wire.h"

/**
 * struct kbr_txn_value - state of a transactional id
 * @producer_id: of the producer that may use the id
 * @producer_epoch: likewise
 * @timeout_ms: how long a transaction may stay open
 * @state: its state
 * @topics: topics with partitions in the transaction
 * @tagged: they have tagged fields; false after kbr_txn_value_decode()
 * @update_ms: when it came to this state (wall clock)
 * @start_ms: when the transaction began, -1 there was none
 * @version: transaction.version of the request that has led to it; 0 the old protocol, for which
 *	the value is written without this field and the next two
 * @previous_id: @producer_id of the state before this one, -1 not known
 * @next_id: the producer id after the transaction that is ending, whose epochs are used up; or -1
 */
struct kbr_txn_value {
	s64 producer_id;
	s16 producer_epoch;
	s32 timeout_ms;
	enum kbr_txn_state state;
	s32 topics;
	bool tagged;
	s64 update_ms;
	s64 start_ms;
	s16 version;
	s64 previous_id;
	s64 next_id;
};

/** kbr_txn_key_decode() - 0; -EBADMSG; -EOPNOTSUPP a key of another kind */
int kbr_txn_key_decode(struct kbr_str *id, const void *buf, size_t len);
void kbr_txn_key_encode(struct kbr_wire_writer *w, const struct kbr_str *id);

/**
 * kbr_txn_value_decode() - check a value, and read all but its topics
 * @r: out: at the first topic; kbr_txn_value_get_topic() reads @value->topics of them
 *
 * Return: 0; -EBADMSG; -EOPNOTSUPP a newer version.
 */
int kbr_txn_value_decode(struct kbr_txn_value *value, struct kbr_wire_reader *r, const void *buf,
			 size_t len);
/**
 * kbr_txn_value_get_topic() - the next topic of a checked value
 * @partitions: out: the numbers of its partitions, for kbr_get_s32(), and then its tagged fields
 *
 * Return: how many there are.
 */
s32 kbr_txn_value_get_topic(struct kbr_wire_reader *r, struct kbr_str *topic,
			    struct kbr_wire_reader *partitions);

/**
 * kbr_txn_value_encode_head() - what comes before the topics
 *
 * Sets @w->flexible. Each topic follows: its name, the number of its partitions, each partition, tags.
 * kbr_txn_value_encode_tail() is last.
 */
void kbr_txn_value_encode_head(struct kbr_wire_writer *w, const struct kbr_txn_value *value);
void kbr_txn_value_encode_tail(struct kbr_wire_writer *w, const struct kbr_txn_value *value);

#endif /* _KBR_CODEC_PROTO_TXN_RECORD_H */
