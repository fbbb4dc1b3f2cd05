// SPDX-License-Identifier: LGPL-2.1-or-later
/* Receipts, which the producer's thread fills; see kbroker/receipt.h. */
#include <kbroker/receipt.h>

void kbroker_receipt_fill(void *arg, const struct kbroker_delivery *delivery)
{
	struct kbroker_receipt *receipt = delivery->opaque;
	int32_t state = KBROKER_RECEIPT_STORED;
	uint32_t *failures = arg;

	if (delivery->error)
		state = delivery->perhaps_stored ? KBROKER_RECEIPT_PERHAPS_STORED :
						   KBROKER_RECEIPT_NOT_STORED;
	if (receipt) {
		receipt->offset = delivery->offset;
		receipt->partition = delivery->partition;
		receipt->error = delivery->error;
		/* From here on the caller may free the receipt. */
		__atomic_store_n(&receipt->state, state, __ATOMIC_RELEASE);
	}
	if (delivery->error && failures)
		__atomic_add_fetch(failures, 1, __ATOMIC_RELEASE);
}

int kbroker_producer_submit(struct kbroker_producer *producer,
			    const struct kbroker_message *message, int64_t due_ms,
			    struct kbroker_receipt *receipt)
{
	int err;

	receipt->state = KBROKER_RECEIPT_PENDING;
	err = due_ms == -1 ? kbroker_producer_send(producer, message, receipt) :
			     kbroker_producer_send_at(producer, message, due_ms, receipt);
	if (err)
		receipt->state = KBROKER_RECEIPT_UNSENT;
	return err;
}

int kbroker_producer_submit_pair(struct kbroker_producer *producer, const char *key, size_t key_len,
				 const char *value, size_t value_len,
				 struct kbroker_receipt *receipt)
{
	struct kbroker_message message = KBROKER_MESSAGE_INIT;

	message.key = key;
	message.key_len = key_len;
	message.value = value;
	message.value_len = value_len;
	return kbroker_producer_submit(producer, &message, -1, receipt);
}

int kbroker_receipt_poll(const struct kbroker_receipt *receipt)
{
	return __atomic_load_n(&receipt->state, __ATOMIC_ACQUIRE);
}
