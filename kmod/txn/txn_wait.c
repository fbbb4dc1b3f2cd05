// SPDX-License-Identifier: GPL-2.0-only
/* Requests to the coordinator of transactions for callers that can sleep; see txn_wait.h. */
#include <linux/jiffies.h>
#include <linux/sched/signal.h>
#include <linux/wait.h>

#include "txn/txn_wait.h"

int kbr_txn_call_wait(struct kbr_broker *broker, struct kbr_txn_call *call, unsigned int mode,
		      unsigned int ms, s16 *code)
{
	DEFINE_WAIT_FUNC(wait, woken_wake_function);
	long left = msecs_to_jiffies(ms);
	wait_queue_head_t *head = NULL;

	while ((*code = call->try(broker, call)) == KBR_TXN_WAIT && left &&
	       !signal_pending_state(mode, current)) {
		if (head == call->progress.head) {
			left = wait_woken(&wait, mode, left);
			continue;
		}
		/* Asked once more with the wait begun, no news is missed. */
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
