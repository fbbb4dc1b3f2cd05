// SPDX-License-Identifier: GPL-2.0-only
/*
 * Reads from a partition, for every front end: records, bounds, leader epochs and searches by time.
 * Access was checked when the device or the connection was opened.
 */
#include <linux/pagemap.h>
#include <linux/sched/signal.h>
#include <linux/srcu.h>

#include "broker/partition_internal.h"
#include "broker/partition_read.h"

/* Bytes of a reader's buffer that are faulted in on the first retry */
#define KBR_PARTITION_WINDOW	(1u << 20)

/* kbr_log_read() for records that are only in remote storage */
static ssize_t kbr_partition_read_remote(struct kbr_partition *part, struct kbr_log_pos *pos,
					 struct iov_iter *to, size_t *room)
{
	size_t max = iov_iter_count(to);
	struct kbr_log_slice slice;
	ssize_t ret;

	ret = kbr_tier_map(part, pos->offset, max, &slice);
	if (ret < 0)
		return ret == -EINPROGRESS ? 0 : ret;
	if (slice.len > max) {
		if (room)
			*room = slice.len;
		ret = -EMSGSIZE;
	} else {
		iov_iter_truncate(to, slice.len);
		ret = kbr_file_read_iter(slice.file, to, slice.pos);
		iov_iter_reexpand(to, max - ret);
		if (ret == slice.len)
			*pos = slice.next_pos;
		else
			ret = -EFAULT;
	}
	kbr_log_unmap(&slice);
	return ret;
}

/* Make one attempt to read. The caller is in an I/O section (kbr_broker.io). */
static ssize_t kbr_partition_read_once(struct kbr_partition *part, struct kbr_log_pos *pos,
				       struct iov_iter *to, size_t *room,
				       struct kbr_log_committed *committed)
{
	s64 limit = kbr_partition_hw(part);
	s64 damaged = READ_ONCE(part->damaged);
	ssize_t ret;

	if (unlikely(kbr_topic_gone(part->topic)))
		return -ENODATA;
	if (unlikely(!kbr_partition_opened(part)))
		return kbr_partition_stopped(part);
	if (committed)
		limit = kbr_log_stable(&part->log, limit);
	if (unlikely(damaged >= 0)) {
		if (pos->offset >= damaged)
			return -EBADMSG;
		limit = min(limit, damaged);
	}
	if (unlikely(pos->offset > limit)) {
		/*
		 * A position beyond a leader's log end means that a failed sync discarded records of an async topic:
		 * continue at the end. On a follower the position stays, because the leader has those records.
		 */
		s64 end = kbr_log_end(&part->log);

		if (pos->offset > end && kbr_replica_leads(part)) {
			pos->offset = end;
			pos->hint = false;
		}
		return 0;
	}
	ret = kbr_log_read(&part->log, pos, limit, to, room, committed);
	if (unlikely(ret == -ERANGE) && kbr_log_is_remote(&part->log, pos->offset))
		return kbr_partition_read_remote(part, pos, to, room);
	if (unlikely(ret == -EBADMSG || ret == -ENOENT))
		WRITE_ONCE(part->suspect, pos->offset);
	return ret;
}

/*
 * Fault in the user's buffer for another attempt, outside the I/O section. At most @window bytes are faulted in, since
 * a program may offer far more than the read needs. Return 0, or an error if a retry is useless.
 */
static int kbr_partition_fault_in(struct iov_iter *to, size_t *window, bool *hole)
{
	size_t want = min(*window, iov_iter_count(to)), left;

	/* The last attempt already had all memory up to an unmapped page, and that was not enough. */
	if (*hole)
		return -EFAULT;
	if (fatal_signal_pending(current))
		return -EINTR;
	cond_resched();
	left = fault_in_iov_iter_writeable(to, want);
	if (left == want)
		return -EFAULT;
	*hole = left;
	if (*window < iov_iter_count(to))
		*window *= 4;
	return 0;
}

ssize_t kbr_partition_read_committed(struct kbr_partition *part, struct kbr_log_pos *pos,
				     struct iov_iter *to, size_t *room,
				     struct kbr_log_committed *committed)
{
	struct kbr_broker *broker = part->topic->broker;
	size_t window = KBR_PARTITION_WINDOW;
	bool user = user_backed_iter(to);
	struct iov_iter before = *to;
	bool hole = false;
	ssize_t ret;
	int idx, err;

	for (;;) {
		idx = srcu_read_lock(&broker->io);
		/*
		 * A fault of user memory may last as long as its owner likes
		 * (userfaultfd, FUSE); deleting the topic must not wait for it.
		 */
		if (user)
			pagefault_disable();
		ret = kbr_partition_read_once(part, pos, to, room, committed);
		if (user)
			pagefault_enable();
		srcu_read_unlock(&broker->io, idx);
		if (likely(ret != -EFAULT) || !user)
			return ret;
		*to = before;
		err = kbr_partition_fault_in(to, &window, &hole);
		if (err)
			return err;
	}
}

ssize_t kbr_partition_read(struct kbr_partition *part, struct kbr_log_pos *pos,
			   struct iov_iter *to, size_t *room)
{
	return kbr_partition_read_committed(part, pos, to, room, NULL);
}

/* Return 0 if the log of @part may be accessed. The caller is in an I/O section (kbr_broker.io). */
static int kbr_partition_readable(const struct kbr_partition *part)
{
	if (kbr_topic_gone(part->topic))
		return -ENODATA;
	return kbr_partition_opened(part) ? 0 : kbr_partition_stopped(part);
}

/* Read the log start, high watermark and last stable offset into @bounds. The caller holds the SRCU lock broker->io. */
static int kbr_partition_bound(struct kbr_partition *part, struct kbr_partition_bounds *bounds)
{
	int err = kbr_partition_readable(part);

	if (err)
		return err;
	bounds->start = kbr_log_floor(&part->log);
	bounds->mark = kbr_log_start_mark(&part->log);
	bounds->hw = kbr_partition_hw(part);
	bounds->stable = kbr_log_stable(&part->log, bounds->hw);
	return 0;
}

int kbr_partition_get_bounds(struct kbr_partition *part, struct kbr_partition_bounds *bounds)
{
	struct kbr_broker *broker = part->topic->broker;
	int idx = srcu_read_lock(&broker->io);
	int err = kbr_partition_bound(part, bounds);

	srcu_read_unlock(&broker->io, idx);
	return err;
}

/* The offset up to which a fetch may read: high watermark, last stable offset or log end */
enum kbr_partition_limit { KBR_LIMIT_HW, KBR_LIMIT_STABLE, KBR_LIMIT_END };

static int kbr_partition_map_below(struct kbr_partition *part, struct kbr_log_pos *pos, size_t max,
				   struct kbr_log_slice *slice,
				   struct kbr_partition_bounds *bounds,
				   enum kbr_partition_limit whose)
{
	struct kbr_broker *broker = part->topic->broker;
	s64 limit, damaged = READ_ONCE(part->damaged);
	int idx = srcu_read_lock(&broker->io);
	int ret;

	ret = kbr_partition_bound(part, bounds);
	if (ret)
		goto out;
	limit = whose == KBR_LIMIT_HW ? bounds->hw :
		whose == KBR_LIMIT_STABLE ? bounds->stable : kbr_log_end(&part->log);
	if (unlikely(damaged >= 0)) {
		if (pos->offset >= damaged) {
			ret = -EBADMSG;
			goto out;
		}
		limit = min(limit, damaged);
	}
	ret = kbr_log_map(&part->log, pos, limit, max, slice);
	if (unlikely(ret == -EBADMSG || ret == -ENOENT))
		WRITE_ONCE(part->suspect, pos->offset);
	/* Followers copy only the local records. */
	if (unlikely(ret == -ERANGE) && whose != KBR_LIMIT_END &&
	    kbr_log_is_remote(&part->log, pos->offset))
		ret = kbr_tier_map(part, pos->offset, max, slice);
out:
	srcu_read_unlock(&broker->io, idx);
	return unlikely(ret == -ETXTBSY) ? -EIO : ret;
}

int kbr_partition_map(struct kbr_partition *part, struct kbr_log_pos *pos, size_t max,
		      struct kbr_log_slice *slice, struct kbr_partition_bounds *bounds)
{
	return kbr_partition_map_below(part, pos, max, slice, bounds, KBR_LIMIT_HW);
}

int kbr_partition_map_committed(struct kbr_partition *part, struct kbr_log_pos *pos, size_t max,
				struct kbr_log_slice *slice, struct kbr_partition_bounds *bounds)
{
	return kbr_partition_map_below(part, pos, max, slice, bounds, KBR_LIMIT_STABLE);
}

int kbr_partition_map_replica(struct kbr_partition *part, struct kbr_log_pos *pos, size_t max,
			      struct kbr_log_slice *slice, struct kbr_partition_bounds *bounds)
{
	return kbr_partition_map_below(part, pos, max, slice, bounds, KBR_LIMIT_END);
}

int kbr_partition_check_epoch(struct kbr_partition *part, s32 epoch)
{
	struct kbr_broker *broker = part->topic->broker;
	int err, idx;
	s32 now;

	if (epoch < 0)
		return 0;
	idx = srcu_read_lock(&broker->io);
	err = kbr_partition_readable(part);
	now = kbr_partition_leader_epoch(part);
	srcu_read_unlock(&broker->io, idx);
	if (err)
		return err == -ENODATA ? err : 0;	/* the caller's next step reports it */
	if (epoch == now)
		return 0;
	return epoch < now ? -ESTALE : -ESRCH;
}

int kbr_partition_epoch_end(struct kbr_partition *part, s32 epoch, s32 *found, s64 *end)
{
	struct kbr_broker *broker = part->topic->broker;
	int idx = srcu_read_lock(&broker->io);
	int err = kbr_partition_readable(part);

	if (!err)
		kbr_log_epoch_end(&part->log, epoch, found, end);
	srcu_read_unlock(&broker->io, idx);
	return err;
}

s32 kbr_partition_epoch_at(struct kbr_partition *part, s64 offset)
{
	struct kbr_broker *broker = part->topic->broker;
	int idx = srcu_read_lock(&broker->io);
	s32 epoch = -1;

	if (!kbr_partition_readable(part))
		epoch = kbr_log_epoch_at(&part->log, offset);
	srcu_read_unlock(&broker->io, idx);
	return epoch;
}

int kbr_partition_find_local_time(struct kbr_partition *part, s64 timestamp, s64 *offset,
				  s64 *found)
{
	struct kbr_broker *broker = part->topic->broker;
	struct kbr_log_time_search search = {
		.timestamp = timestamp,
		.limit = kbr_partition_hw(part),
		.offset = -1,
		.found = -1,
	};
	int idx, ret;

	/* Leave the SRCU section after each step, because a step may wait for the disk. */
	do {
		idx = srcu_read_lock(&broker->io);
		ret = kbr_partition_readable(part) ?: kbr_log_search_time(&part->log, &search);
		srcu_read_unlock(&broker->io, idx);
	} while (ret > 0);
	*offset = search.offset;
	*found = search.found;
	return ret;
}

int kbr_partition_find_time(struct kbr_partition *part, s64 timestamp, s64 *offset, s64 *found)
{
	s64 start;
	int err;

	/* Search again if local retention has removed records from the disk meanwhile. */
	do {
		start = kbr_log_start(&part->log);
		*offset = -1;
		*found = -1;
		err = !kbr_log_is_remote(&part->log, start - 1) ? 0 :
		      kbr_tier_find_time(part, max(timestamp, 0LL), start, offset, found);
		/* KBROKER_TIER_NEWEST also finds older records. */
		if (err || (*offset >= 0 && *found >= timestamp))
			return err;
		err = kbr_partition_find_local_time(part, timestamp, offset, found);
	} while (!err && kbr_log_is_remote(&part->log, start));
	return err;
}

static bool kbr_search_is_over(struct kbr_partition *part, s64 timestamp)
{
	return kbr_topic_gone(part->topic) || !kbr_tier_is_busy(part, KBROKER_TIER_TIME, timestamp);
}

int kbr_partition_await_time(struct kbr_partition *part, s64 timestamp, s64 *offset, s64 *found,
			     s64 timeout_ms)
{
	unsigned long until = jiffies + msecs_to_jiffies(timeout_ms);
	s64 key = max(timestamp, 0LL);
	long left;
	int err;

	while ((err = kbr_partition_find_time(part, timestamp, offset, found)) == -EINPROGRESS) {
		left = until - jiffies;
		if (left <= 0)
			return -ETIMEDOUT;
		left = wait_event_interruptible_timeout(part->wait, kbr_search_is_over(part, key),
							left);
		if (left < 0)
			return -EINTR;
	}
	return err;
}

int kbr_partition_find_latest_time(struct kbr_partition *part, s64 *offset, s64 *found)
{
	struct kbr_broker *broker = part->topic->broker;
	s64 at = 0, max = -1, start, newest;
	int idx, ret;

	*offset = -1;
	*found = -1;
	do {
		idx = srcu_read_lock(&broker->io);
		ret = kbr_partition_readable(part) ?:
		      kbr_log_search_max_timestamp(&part->log, &at, &max);
		srcu_read_unlock(&broker->io, idx);
	} while (ret > 0);
	/* Ask the store second, so that it covers the records that have just left the disk. */
	start = kbr_log_start(&part->log);
	newest = READ_ONCE(part->log.tier.newest.newest_ms);
	if (!ret && kbr_log_is_remote(&part->log, start - 1) &&
	    (READ_ONCE(part->log.tier.newest.end) <= start ? newest >= max : newest > max))
		ret = kbr_tier_find_time(part, KBROKER_TIER_NEWEST, start, offset, found);
	if (ret || max <= *found)
		return ret;
	ret = kbr_partition_find_local_time(part, max, offset, found);
	return !ret && *offset < 0 ? -EINPROGRESS : ret;
}

int kbr_partition_producers(struct kbr_partition *part, void **buf, size_t *len)
{
	struct kbr_broker *broker = part->topic->broker;
	int idx = srcu_read_lock(&broker->io);
	int err = kbr_partition_readable(part) ?: kbr_log_producers(&part->log, buf, len);

	srcu_read_unlock(&broker->io, idx);
	return err;
}

int kbr_partition_history(struct kbr_partition *part, void **buf, size_t *len)
{
	struct kbr_broker *broker = part->topic->broker;
	int idx = srcu_read_lock(&broker->io);
	int err = kbr_partition_opened(part) ? kbr_log_history_get(&part->log, buf, len) : -EIO;

	srcu_read_unlock(&broker->io, idx);
	return err;
}

s64 kbr_partition_newest_ms(struct kbr_partition *part)
{
	struct kbr_broker *broker = part->topic->broker;
	struct kbr_log_stats stats = { .max_timestamp = -1 };
	int idx = srcu_read_lock(&broker->io);

	if (!kbr_topic_gone(part->topic) && kbr_partition_opened(part))
		kbr_log_get_stats(&part->log, &stats);
	srcu_read_unlock(&broker->io, idx);
	return stats.max_timestamp;
}
