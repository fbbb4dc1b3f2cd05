/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * A producer's request to the coordinator of its transactional id. It is parked
 * until the coordinator has an answer.
 */
#ifndef _KBR_SERVER_TXN_REQUEST_H
#define _KBR_SERVER_TXN_REQUEST_H

#include "codec/kafka_error.h"
#include "server/request.h"
#include "txn/txn.h"
#include "txn/txn_set.h"

struct kbr_txn_request;

/**
 * struct kbr_txn_request_calls - what differs between APIs
 * @ask: ask the coordinator: one of Kafka's errors, or KBR_TXN_WAIT and @tr->progress.head; may be
 *	called again and again
 * @answer: write the response
 */
struct kbr_txn_request_calls {
	s16 (*ask)(struct kbr_request *req, struct kbr_txn_request *tr);
	void (*answer)(struct kbr_request *req, struct kbr_txn_request *tr, s16 code);
};

/**
 * struct kbr_txn_request - such a request; its private part
 * @calls: see there
 * @progress: where the coordinator is with it
 * @entry: its wait queue
 * @deadline: when the client is told to ask again
 * @who: whose request
 * @timeout_ms: InitProducerId: transaction.timeout.ms
 * @next: InitProducerId, EndTxn: the answer
 * @commit: EndTxn
 * @group: AddOffsetsToTxn
 * @topics: AddPartitionsToTxn: the body from its topics on
 * @items: likewise: the partitions
 * @count: of @items
 */
struct kbr_txn_request {
	const struct kbr_txn_request_calls *calls;
	struct kbr_txn_progress progress;
	struct kbr_waiter_entry entry;
	ktime_t deadline;
	struct kbr_txn_who who;
	s32 timeout_ms;
	struct kbr_txn_producer next;
	bool commit;
	struct kbr_str group;
	struct kbr_wire_reader topics;
	struct kbr_txn_item *items;
	u32 count;
};

/** kbr_txn_get_who() - read transactional id, producer id and epoch */
void kbr_txn_get_who(struct kbr_wire_reader *r, struct kbr_txn_who *who);
/** kbr_txn_request_may() - may this client use transactional id @id? */
bool kbr_txn_request_may(const struct kbr_request *req, const struct kbr_str *id);
/** kbr_txn_request_alloc() - begin such a request: @req->priv; NULL on -ENOMEM */
struct kbr_txn_request *kbr_txn_request_alloc(struct kbr_request *req,
					      const struct kbr_txn_request_calls *calls);
/** kbr_txn_request_run() - go on with it, from start(); a handler's resume() */
enum kbr_request_state kbr_txn_request_run(struct kbr_request *req, bool expired);
/** kbr_txn_request_drop() - a handler's drop() */
void kbr_txn_request_drop(struct kbr_request *req);
/**
 * kbr_txn_request_put_code() - throttle time and error code
 * @fenced: first version that knows PRODUCER_FENCED; older ones get INVALID_PRODUCER_EPOCH
 */
void kbr_txn_request_put_code(struct kbr_request *req, s16 code, s16 fenced);

#endif /* _KBR_SERVER_TXN_REQUEST_H */
