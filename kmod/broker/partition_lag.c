// SPDX-License-Identifier: GPL-2.0-only
/*
 * How far a position is behind the end of a partition. Only for showing the
 * lag of readers and groups; storage/log_lag.c looks at the log.
 */
#include <linux/srcu.h>

#include "base/clock.h"
#include "broker/partition_lag.h"

/* With @skip, the lag begins at the next readable record. Its age is always that record's. */
static int kbr_partition_find_lag(struct kbr_partition *part, s64 position, bool committed,
				  bool skip, struct kbr_partition_lag *lag)
{
	struct kbr_broker *broker = part->topic->broker;
	struct kbr_log *log = &part->log;
	s64 end, next, timestamp;
	int idx, err = -ENODATA;

	/* The SRCU section keeps the log open. */
	idx = srcu_read_lock(&broker->io);
	if (kbr_topic_gone(part->topic) || !kbr_partition_opened(part))
		goto out;
	err = 0;
	lag->hw = kbr_partition_hw(part);
	lag->start = kbr_log_floor(log);
	/* A reader that has not read yet, or that retention has overtaken, continues at the log start. */
	position = max(position, lag->start);
	end = max(committed ? kbr_log_stable(log, lag->hw) : lag->hw, position);
	next = kbr_log_next_readable(log, position, end, &timestamp);
	lag->position = skip ? next : position;
	lag->records = end - lag->position;
	lag->held = max(lag->hw - end, 0LL);
	lag->bytes = kbr_log_bytes_from(log, lag->position);
	if (unlikely(lag->held))
		lag->bytes -= min(kbr_log_bytes_from(log, end), lag->bytes);
	lag->in_store = kbr_log_is_remote(log, position);
	if (unlikely(lag->in_store)) {
		lag->bytes += kbr_log_remote_bytes(log, position);
		timestamp = kbr_log_time_bound(log, position, true);
	}
	lag->ms = -1;
	if (next == end)
		lag->ms = 0;
	else if (timestamp >= 0)
		lag->ms = max(kbr_clock_now_ms() - timestamp, 0LL);
out:
	srcu_read_unlock(&broker->io, idx);
	return err;
}

int kbr_partition_get_lag(struct kbr_partition *part, s64 position, bool committed,
			  struct kbr_partition_lag *lag)
{
	return kbr_partition_find_lag(part, position, committed, false, lag);
}

int kbr_partition_get_readable_lag(struct kbr_partition *part, s64 position,
				   struct kbr_partition_lag *lag)
{
	return kbr_partition_find_lag(part, position, true, true, lag);
}

s64 kbr_partition_oldest_ms(struct kbr_partition *part, bool may_read)
{
	struct kbr_broker *broker = part->topic->broker;
	int idx = srcu_read_lock(&broker->io);
	s64 timestamp = -1;

	if (!kbr_topic_gone(part->topic) && kbr_partition_opened(part)) {
		/* The findings about holds need the exact time. */
		may_read |= READ_ONCE(part->log.config->hold);
		timestamp = kbr_log_time_bound(&part->log, kbr_log_floor(&part->log), may_read);
	}
	srcu_read_unlock(&broker->io, idx);
	return timestamp;
}
