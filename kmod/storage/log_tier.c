// SPDX-License-Identifier: GPL-2.0-only
/* The offsets of a log's remote part; see log_tier.h. log_retention.c acts on them. */
#include <linux/math64.h>
#include <linux/slab.h>

#include "storage/log_internal.h"

void kbr_log_tier_open(struct kbr_log *log, s64 floor)
{
	s64 start = kbr_log_start(log);

	WRITE_ONCE(log->tier.floor, start ? min(floor, start) : 0);
	WRITE_ONCE(log->tier.active, true);
	kbr_log_history_load(log);
}

struct kbr_log_remote *kbr_log_remote_locked(struct kbr_log *log)
{
	lockdep_assert_held(&log->lock);
	if (!log->tier.remote) {
		log->tier.remote = kzalloc(sizeof(*log->tier.remote), GFP_KERNEL);
		if (log->tier.remote)
			mutex_init(&log->tier.remote->history.lock);
	}
	return log->tier.remote;
}

void kbr_log_remote_free_locked(struct kbr_log *log)
{
	if (log->tier.remote)
		kvfree(log->tier.remote->history.file);
	kfree(log->tier.remote);
	log->tier.remote = NULL;
	WRITE_ONCE(log->tier.history_unsaved, false);
}

void kbr_log_raise_floor_locked(struct kbr_log *log, s64 offset)
{
	lockdep_assert_held(&log->lock);
	if (offset > log->tier.floor)
		WRITE_ONCE(log->tier.floor, offset);
}

void kbr_log_raise_floor(struct kbr_log *log, s64 offset)
{
	mutex_lock(&log->lock);
	kbr_log_raise_floor_locked(log, min(offset, log->start));
	mutex_unlock(&log->lock);
}

/* Record what the store has. A log that was not tiered until now gets the floor @floor. */
static void kbr_log_tier_set_locked(struct kbr_log *log, s64 floor, s64 end, u64 bytes)
{
	struct kbr_log_tier *tier = &log->tier;

	if (tier->active && tier->end == end && tier->bytes == bytes)
		return;
	if (!tier->active)
		WRITE_ONCE(tier->floor, floor);
	smp_store_release(&tier->active, true);	/* pairs with kbr_log_floor() */
	WRITE_ONCE(tier->end, end);
	WRITE_ONCE(tier->bytes, bytes);
	WRITE_ONCE(tier->version, tier->version + 1);
}

static int kbr_log_tier_report_locked(struct kbr_log *log, const struct kbroker_tier_report *report)
{
	bool attach = report->flags & KBROKER_TIER_ATTACH;
	struct kbr_log_tier *tier = &log->tier;
	int err;

	if (report->leader_epoch < 0 || report->leader_epoch != log->epoch)
		return -ESTALE;
	if (attach && log->end)
		return -EEXIST;
	if (!attach && report->end > log->end)
		return -ERANGE;
	if (!kbr_log_remote_locked(log))
		return -ENOMEM;
	if (attach && report->end) {
		kbr_log_tier_set_locked(log, 0, 0, 0);
		err = kbr_log_begin_at_locked(log, report->end);
		if (err)
			return err;
	}
	kbr_log_tier_set_locked(log, log->start, report->end, report->bytes);
	kbr_log_raise_floor_locked(log, min(report->start, log->start));
	WRITE_ONCE(tier->oldest_ms, report->oldest_ms);
	tier->remote->expired = report->expired;
	tier->remote->overdue = report->overdue;
	WRITE_ONCE(tier->lost_start, report->lost_start);
	WRITE_ONCE(tier->lost_end, report->lost_end);
	WRITE_ONCE(tier->state, report->state);
	WRITE_ONCE(tier->epoch, report->leader_epoch);
	WRITE_ONCE(tier->reported, true);
	return 0;
}

int kbr_log_tier_report(struct kbr_log *log, const struct kbroker_tier_report *report)
{
	int err;

	mutex_lock(&log->lock);
	err = kbr_log_tier_report_locked(log, report);
	mutex_unlock(&log->lock);
	return err;
}

void kbr_log_tier_follow(struct kbr_log *log, s64 end, u64 bytes)
{
	mutex_lock(&log->lock);
	kbr_log_tier_set_locked(log, -1, end, bytes);
	WRITE_ONCE(log->tier.reported, false);
	mutex_unlock(&log->lock);
}

void kbr_log_tier_drop(struct kbr_log *log)
{
	mutex_lock(&log->lock);
	kbr_log_tier_set_locked(log, 0, 0, 0);
	WRITE_ONCE(log->tier.active, false);
	WRITE_ONCE(log->tier.reported, false);
	WRITE_ONCE(log->tier.version, log->tier.version + 1);
	mutex_unlock(&log->lock);
}

bool kbr_log_tier_is_current(const struct kbr_log *log)
{
	return READ_ONCE(log->tier.reported) && READ_ONCE(log->tier.epoch) == READ_ONCE(log->epoch);
}

s64 kbr_log_evictable(const struct kbr_log *log)
{
	if (!kbr_log_tier_is_current(log) || !READ_ONCE(log->config->tiered) ||
	    READ_ONCE(log->config->copy_disabled))
		return 0;
	return READ_ONCE(log->tier.end);
}

s64 kbr_log_remote_end(const struct kbr_log *log)
{
	s64 start = kbr_log_start(log), floor = kbr_log_floor(log), end = READ_ONCE(log->tier.end);

	if (floor < start)
		return max(start, end);
	return end > floor ? end : 0;
}

u64 kbr_log_remote_bytes(const struct kbr_log *log, s64 offset)
{
	s64 all = kbr_log_remote_end(log) - kbr_log_floor(log);
	s64 ahead = min(kbr_log_start(log) - offset, all);

	return ahead > 0 ? div64_u64(READ_ONCE(log->tier.bytes), all) * ahead : 0;
}

s64 kbr_log_time_bound(struct kbr_log *log, s64 offset, bool may_read)
{
	s64 oldest = READ_ONCE(log->tier.oldest_ms);

	if (offset == kbr_log_floor(log) && kbr_log_is_remote(log, offset) && oldest &&
	    READ_ONCE(log->tier.reported))
		return oldest;
	return kbr_log_start_time(log, may_read);
}
