// SPDX-License-Identifier: GPL-2.0-only
/* Blocking requests to the transaction coordinator; see txn_wait.h. */
#include <linux/jiffies.h>
#include <linux/sched/signal.h>
#include <linux/wait.h>

#include "base/offload.h"
#include "txn/txn_wait.h"

struct kbr_txn_try {
	struct kbr_broker *broker;
	struct kbr_txn_call *call;
};

/* Runs through kbr_call_unlimited(), since the coordinator appends under locks that all transactions need. */
static int kbr_txn_try_fn(void *arg)
{
	const struct kbr_txn_try *try = arg;

	return try->call->try(try->broker, try->call);
}

int kbr_txn_call_wait(struct kbr_broker *broker, struct kbr_txn_call *call, unsigned int mode,
		      unsigned int ms, s16 *code)
{
	DEFINE_WAIT_FUNC(wait, woken_wake_function);
	struct kbr_txn_try try = { broker, call };
	long left = msecs_to_jiffies(ms);
	wait_queue_head_t *head = NULL;

	while ((*code = kbr_call_unlimited(kbr_txn_try_fn, &try)) == KBR_TXN_WAIT && left &&
	       !signal_pending_state(mode, current)) {
		if (head == call->progress.head) {
			left = wait_woken(&wait, mode, left);
			continue;
		}
		/* Join the new wait queue and try again before sleeping, so that no wake-up is missed. */
		if (head)
			remove_wait_queue(head, &wait);
		head = call->progress.head;
		add_wait_queue(head, &wait);
	}
	if (head)
		remove_wait_queue(head, &wait);
	if (*code != KBR_TXN_WAIT)
		return 0;
	return left ? -EINTR : -ETIMEDOUT;
}
