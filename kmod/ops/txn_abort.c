// SPDX-License-Identifier: GPL-2.0-only
/* Transactions that an administrator aborts; see txn_abort.h. */
#include <linux/sched.h>

#include "broker/broker.h"
#include "codec/kafka_error.h"
#include "ops/txn_abort.h"
#include "txn/txn_wait.h"

/* Timeout for writing all abort markers, ms */
#define KBR_TXN_ABORT_MS	30000

/**
 * struct kbr_txn_takeover - aborts a transaction by acting as a new producer of its transactional id
 * @call: see txn_wait.h
 * @info: the transactional id's state
 */
struct kbr_txn_takeover {
	struct kbr_txn_call call;
	const struct kbr_txn_info *info;
};

static s16 kbr_txn_abort_try(struct kbr_broker *broker, struct kbr_txn_call *call)
{
	const struct kbr_txn_info *info = container_of(call, struct kbr_txn_takeover, call)->info;
	const struct kbr_txn_who who = { .id = info->id, .producer_id = -1, .producer_epoch = -1 };
	struct kbr_txn_producer next;

	return kbr_txn_init(broker, &call->progress, &who,
			    min_t(u32, info->timeout_ms, READ_ONCE(broker->config.txn_timeout_ms_max)),
			    &next);
}

int kbr_txn_abort_of(struct kbr_broker *broker, const struct kbr_txn_info *info)
{
	struct kbr_txn_takeover takeover = {
		.call = { .try = kbr_txn_abort_try, .progress.open_only = true },
		.info = info,
	};
	s16 code;
	int err;

	err = kbr_txn_call_wait(broker, &takeover.call, TASK_INTERRUPTIBLE, KBR_TXN_ABORT_MS, &code);
	kbr_txn_progress_drop(&takeover.call.progress);
	if (err)
		return err;
	switch (code) {
	case KBR_KAFKA_NONE:
		return 0;
	case KBR_KAFKA_NOT_COORDINATOR:
		return -EREMOTE;
	case KBR_KAFKA_INVALID_TXN_STATE:
		return -EINVAL;
	default:
		return -EAGAIN;
	}
}
