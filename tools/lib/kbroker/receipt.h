/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * libkbroker: the result of each record, for programs that cannot run a callback in the
 * producer's thread, such as interpreters.
 *
 *	struct kbroker_receipt receipt;
 *
 *	config.delivered = kbroker_receipt_fill;
 *	err = kbroker_producer_open(&producer, "orders", &config);
 *	err = kbroker_producer_submit(producer, &message, -1, &receipt);
 *	err = kbroker_producer_flush(producer, -1);
 *	if (receipt.state == KBROKER_RECEIPT_STORED)
 *		remember(receipt.partition, receipt.offset);
 */
#ifndef _KBROKER_RECEIPT_H
#define _KBROKER_RECEIPT_H

#include <kbroker/producer.h>

#ifdef __cplusplus
extern "C" {
#endif

/**
 * enum kbroker_receipt_state - the state of a record
 * @KBROKER_RECEIPT_UNSENT: the producer has not taken it
 * @KBROKER_RECEIPT_PENDING: it has no result yet
 * @KBROKER_RECEIPT_STORED: it was acknowledged
 * @KBROKER_RECEIPT_NOT_STORED: it has failed, and can be sent again
 * @KBROKER_RECEIPT_PERHAPS_STORED: it has failed, and sending it again can store it twice
 */
enum kbroker_receipt_state {
	KBROKER_RECEIPT_UNSENT,
	KBROKER_RECEIPT_PENDING,
	KBROKER_RECEIPT_STORED,
	KBROKER_RECEIPT_NOT_STORED,
	KBROKER_RECEIPT_PERHAPS_STORED,
};

/**
 * struct kbroker_receipt - the result for one record
 * @offset: its offset, -1 if unknown
 * @partition: its partition
 * @error: 0, or a negative errno as in struct kbroker_delivery
 * @state: enum kbroker_receipt_state; the other members are valid once the record has a result
 */
struct kbroker_receipt {
	int64_t offset;
	int32_t partition;
	int32_t error;
	int32_t state;
};

/**
 * kbroker_receipt_fill() - the @delivered callback of a producer that uses receipts
 * @arg: NULL, or a uint32_t that counts the records that have failed
 * @delivery: the result
 */
void kbroker_receipt_fill(void *arg, const struct kbroker_delivery *delivery);

/**
 * kbroker_producer_submit() - produce one record with a receipt
 * @producer: a producer whose callback is kbroker_receipt_fill()
 * @message: the record
 * @due_ms: as for kbroker_producer_send_at(), or -1 for a record without such a time
 * @receipt: result; it must stay in place while it is pending
 *
 * Return: like kbroker_producer_send().
 */
int kbroker_producer_submit(struct kbroker_producer *producer,
			    const struct kbroker_message *message, int64_t due_ms,
			    struct kbroker_receipt *receipt);

/**
 * kbroker_producer_submit_pair() - kbroker_producer_submit() for only a key and a value
 *
 * An interpreter passes these arguments faster than it builds a message.
 */
int kbroker_producer_submit_pair(struct kbroker_producer *producer, const char *key, size_t key_len,
				 const char *value, size_t value_len,
				 struct kbroker_receipt *receipt);

/** kbroker_receipt_poll() - read the state of a receipt that may still be pending */
int kbroker_receipt_poll(const struct kbroker_receipt *receipt);

#ifdef __cplusplus
}
#endif

#endif /* _KBROKER_RECEIPT_H */
