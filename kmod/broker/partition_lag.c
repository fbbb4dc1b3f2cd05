// SPDX-License-Identifier: GPL-2.0-only
/*
 * How far a position is behind the end of a partition. Only for showing the
 * lag of readers and groups; storage/log_lag.c makes the estimates.
 */
#include <linux/srcu.h>

#include "base/clock.h"
#include "broker/partition.h"
#include "broker/partition_lag.h"

int kbr_partition_get_lag(struct kbr_partition *part, s64 position, bool committed,
			  struct kbr_partition_lag *lag)
{
	struct kbr_broker *broker = part->topic->broker;
	struct kbr_log *log = &part->log;
	struct kbr_log_lag found, held;
	int idx, err = -ENODATA;
	s64 end;

	/* The SRCU section keeps the log open. */
	idx = srcu_read_lock(&broker->io);
	if (kbr_topic_gone(part->topic) || !kbr_partition_opened(part))
		goto out;
	err = 0;
	lag->hw = kbr_partition_hw(part);
	lag->start = kbr_log_floor(log);
	/* A reader that has not read yet, or that retention has overtaken, continues at the log start. */
	lag->position = max(position, lag->start);
	kbr_log_get_lag(log, lag->position, &found);
	end = max(committed ? kbr_log_stable(log, lag->hw) : lag->hw, lag->position);
	lag->records = end - lag->position;
	lag->held = max(lag->hw - end, 0LL);
	lag->bytes = found.bytes;
	if (unlikely(lag->held)) {
		kbr_log_get_lag(log, end, &held);
		lag->bytes -= min(held.bytes, found.bytes);
	}
	if (unlikely(kbr_log_is_remote(log, lag->position))) {
		lag->bytes += kbr_log_remote_bytes(log, lag->position);
		found.timestamp = kbr_log_remote_time(log, lag->position, found.timestamp);
	}
	lag->ms = -1;
	if (!lag->records)
		lag->ms = 0;
	else if (found.timestamp >= 0)
		lag->ms = max(kbr_clock_now_ms() - found.timestamp, 0LL);
out:
	srcu_read_unlock(&broker->io, idx);
	return err;
}

/*
 * Is it worth reading the log to skip markers and aborted records? Most readers are at an ordinary record, and old
 * segments are not cached.
 */
static bool kbr_partition_may_skip(struct kbr_partition *part, const struct kbr_partition_lag *lag)
{
	struct kbr_topic *txns;

	if (!lag->records || lag->bytes > KBR_LAG_BYTES_MAX)
		return false;
	if (READ_ONCE(part->log.aborted))
		return true;
	if (lag->records > KBR_LAG_BATCHES_MAX)
		return false;
	txns = kbr_topic_lookup(part->topic->broker, KBR_TXN_TOPIC);
	kbr_topic_put(txns);
	return txns;
}

int kbr_partition_get_readable_lag(struct kbr_partition *part, s64 position,
				   struct kbr_partition_lag *lag)
{
	struct kbr_broker *broker = part->topic->broker;
	int idx, err = kbr_partition_get_lag(part, position, true, lag);
	s64 next, timestamp = -1;

	if (err || !kbr_partition_may_skip(part, lag))
		return err;
	next = lag->position;
	idx = srcu_read_lock(&broker->io);
	if (!kbr_topic_gone(part->topic) && kbr_partition_opened(part))
		next = kbr_log_next_readable(&part->log, next, next + lag->records, &timestamp);
	srcu_read_unlock(&broker->io, idx);
	if (next == lag->position)
		return 0;
	err = kbr_partition_get_lag(part, next, true, lag);
	if (!err && timestamp >= 0)
		lag->ms = max(kbr_clock_now_ms() - timestamp, 0LL);
	return err;
}
