/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * The offsets of a log whose oldest records are only in remote storage.
 *
 * kbr_log_start() is always the first offset on the disk. The log's "floor" is the first offset in
 * either tier, which clients know as the log start. Without remote storage the two are equal.
 * Retention and delete-records raise the floor, but local retention raises only the start.
 */
#ifndef _KBR_STORAGE_LOG_TIER_H
#define _KBR_STORAGE_LOG_TIER_H

#include <linux/kbroker_tier.h>
#include <linux/types.h>

#include "storage/log_history.h"

struct kbr_log;

/**
 * struct kbr_log_remote - the state of a tiered log that nobody reads without a lock
 * @history: which objects have the remote records
 * @expired: see &struct kbroker_tier_report; under kbr_log.lock
 * @overdue: see &struct kbroker_tier_report; under kbr_log.lock
 */
struct kbr_log_remote {
	struct kbr_log_history history;
	struct kbroker_tier_age expired;
	struct kbroker_tier_age overdue;
};

/**
 * struct kbr_log_tier - the remote part of a log; written under kbr_log.lock, read with READ_ONCE()
 * @active: the floor can be below the start. It is set before the start leaves the floor
 * @state: enum kbroker_remote_state of the last report
 * @reported: @epoch is valid, because this broker has got a report as the leader
 * @history_unsaved: the last attempt to write the history's file has failed
 * @epoch: the leader epoch of that report
 * @version: counts the changes that followers have to learn
 * @history_sum: the history's CRC-32C, which is 0 for an empty one
 * @floor: valid if @active; -1 if it was lost, and counts as 0
 * @end: the store has the records below this offset
 * @bytes: the log's size in the store
 * @oldest_ms: see &struct kbroker_tier_report
 * @remote: allocated at its first use, and freed when the log is closed; or NULL
 * @newest: see &struct kbroker_tier_report2; only a hint, which is written without the lock
 * @lost_start: first offset that the store lacks
 * @lost_end: end of that range, or 0
 */
struct kbr_log_tier {
	bool active;
	u8 state;
	bool reported;
	bool history_unsaved;
	s32 epoch;
	u32 version;
	u32 history_sum;
	s64 floor;
	s64 end;
	u64 bytes;
	s64 oldest_ms;
	struct kbr_log_remote *remote;
	struct kbroker_tier_age newest;
	s64 lost_start;
	s64 lost_end;
};

/** kbr_log_tier_open() - give a log that was just opened its stored @floor; -1 if it is lost */
void kbr_log_tier_open(struct kbr_log *log, s64 floor);
/** kbr_log_remote_locked() - the log's &struct kbr_log_remote, or NULL without memory for it */
struct kbr_log_remote *kbr_log_remote_locked(struct kbr_log *log);
/** kbr_log_remote_free_locked() - free that of a log that is being closed */
void kbr_log_remote_free_locked(struct kbr_log *log);
/** kbr_log_tier_report() - apply the service's @report to a leader's log; errors as its ioctl */
int kbr_log_tier_report(struct kbr_log *log, const struct kbroker_tier_report *report);
/** kbr_log_tier_follow() - adopt a leader's remote @end and @bytes, before the start follows it */
void kbr_log_tier_follow(struct kbr_log *log, s64 end, u64 bytes);
/** kbr_log_raise_floor() - raise the floor to @offset, but not above the start */
void kbr_log_raise_floor(struct kbr_log *log, s64 offset);
/** kbr_log_tier_drop() - give up the remote records, because the topic is no longer tiered */
void kbr_log_tier_drop(struct kbr_log *log);
/** kbr_log_tier_is_current() - is the last report from the epoch in which @log is being led? */
bool kbr_log_tier_is_current(const struct kbr_log *log);
/** kbr_log_evictable() - the offset below which local retention may remove records; any context */
s64 kbr_log_evictable(const struct kbr_log *log);
/** kbr_log_remote_end() - the offset up to which the store is known to have the log; 0 if none */
s64 kbr_log_remote_end(const struct kbr_log *log);
/** kbr_log_remote_bytes() - estimate the size of the remote records from @offset to the start */
u64 kbr_log_remote_bytes(const struct kbr_log *log, s64 offset);
/**
 * kbr_log_time_bound() - the latest time that the record at @offset can have, or -1
 * @log: an open log
 * @offset: the log start, or an offset in the store
 * @may_read: as for kbr_log_start_time()
 *
 * The store is not read. It reports the newest time in its first object, and its other records
 * precede the first one on the disk. Context: process.
 */
s64 kbr_log_time_bound(struct kbr_log *log, s64 offset, bool may_read);

#endif /* _KBR_STORAGE_LOG_TIER_H */
