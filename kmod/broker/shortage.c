// SPDX-License-Identifier: GPL-2.0-only
/* Memory limits that were reached; see shortage.h. */
#include <linux/atomic.h>
#include <linux/minmax.h>
#include <linux/printk.h>

#include "broker/broker.h"
#include "broker/shortage.h"

/* Clients keep retrying, so each limit is logged at most once in this time. */
#define KBR_SHORTAGE_QUIET_MS	(10 * 60 * 1000)

const char *kbr_shortage_config(enum kbr_shortage_kind kind)
{
	static const char *const names[KBR_SHORTAGE_KINDS] = {
		[KBR_SHORT_OF_GROUP_MEMORY] = "group.memory.max.bytes",
		[KBR_SHORT_OF_TXN_MEMORY] = "transaction.memory.max.bytes",
		[KBR_SHORT_OF_REQUEST_MEMORY] = "queued.max.request.bytes",
		[KBR_SHORT_OF_SHARE_SESSIONS] = "group.share.max.share.sessions",
		[KBR_SHORT_OF_CONNECTIONS] = "max.connections",
	};

	return names[kind];
}

bool kbr_shortage_note(struct kbr_broker *broker, enum kbr_shortage_kind kind)
{
	struct kbr_shortage *shortage = &broker->shortages[kind];
	s64 now = kbr_clock_mono_ms(), until = atomic64_read(&shortage->quiet_until_ms);

	atomic64_set(&shortage->last_ms, now ?: 1);
	if (now >= until &&
	    atomic64_try_cmpxchg(&shortage->quiet_until_ms, &until, now + KBR_SHORTAGE_QUIET_MS))
		pr_warn("%s: clients have reached the limit %s; requests that exceed it are refused\n",
			broker->name, kbr_shortage_config(kind));
	return false;
}

s64 kbr_shortage_age_ms(const struct kbr_broker *broker, enum kbr_shortage_kind kind)
{
	s64 last = atomic64_read(&broker->shortages[kind].last_ms);

	return last ? max_t(s64, kbr_clock_mono_ms() - last, 0) : -1;
}
