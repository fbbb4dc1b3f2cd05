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
 * @producer_id: the producer that owns the transactional id
 * @producer_epoch: that producer's epoch
 * @timeout_ms: how long a transaction may stay open
 * @state: its state
 * @topics: topics with partitions in the transaction
 * @tagged: the topics have tagged fields; false after kbr_txn_value_decode()
 * @update_ms: time of the last state change (wall clock)
 * @start_ms: when the transaction began, -1 there was none
 * @version: transaction.version of the request that caused this state; for 0, the old protocol, the value
 *	is written without this field and the next two
 * @previous_id: @producer_id of the state before this one, -1 not known
 * @next_id: if the epochs are exhausted, the producer id to use after the transaction that is ending; or -1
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
 * @r: out: a reader at the first topic; call kbr_txn_value_get_topic() @value->topics times
 *
 * Return: 0; -EBADMSG; -EOPNOTSUPP a newer version.
 */
int kbr_txn_value_decode(struct kbr_txn_value *value, struct kbr_wire_reader *r, const void *buf,
			 size_t len);
/**
 * kbr_txn_value_get_topic() - the next topic of a checked value
 * @partitions: out: the numbers of its partitions, for kbr_get_s32(), and then its tagged fields
 *
 * Return: the number of partitions.
 */
s32 kbr_txn_value_get_topic(struct kbr_wire_reader *r, struct kbr_str *topic,
			    struct kbr_wire_reader *partitions);

/**
 * kbr_txn_value_decides() - does @value have the outcome of the batches with this id and epoch?
 * @once: the producer takes a new epoch for each transaction, as a device does
 *
 * Otherwise an epoch names one transaction only in transaction.version 2.
 */
bool kbr_txn_value_decides(const struct kbr_txn_value *value, bool once, s64 id, s16 epoch);

/**
 * kbr_txn_value_encode_head() - encode the fields in front of the topics
 *
 * Sets @w->flexible. Each topic follows: its name, the number of its partitions, each partition, tags.
 * kbr_txn_value_encode_tail() is last.
 */
void kbr_txn_value_encode_head(struct kbr_wire_writer *w, const struct kbr_txn_value *value);
void kbr_txn_value_encode_tail(struct kbr_wire_writer *w, const struct kbr_txn_value *value);

#endif /* _KBR_CODEC_PROTO_TXN_RECORD_H */
