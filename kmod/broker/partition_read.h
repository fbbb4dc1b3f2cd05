/* SPDX-License-Identifier: GPL-2.0-only */
/* Reading a partition's log, on the disk or in remote storage. */
#ifndef _KBR_BROKER_PARTITION_READ_H
#define _KBR_BROKER_PARTITION_READ_H

#include "broker/partition.h"

/**
 * kbr_partition_read() - copy whole batches from @pos on, up to the high watermark
 *
 * Return: as kbr_log_read(); 0 at the high watermark, or until remote records have arrived;
 * -ENODATA gone (end of file).
 */
ssize_t kbr_partition_read(struct kbr_partition *part, struct kbr_log_pos *pos,
			   struct iov_iter *to, size_t *room);
/**
 * kbr_partition_read_committed() - kbr_partition_read() up to the last stable offset
 * @committed: as for kbr_log_read(); NULL: up to the high watermark, as kbr_partition_read()
 */
ssize_t kbr_partition_read_committed(struct kbr_partition *part, struct kbr_log_pos *pos,
				     struct iov_iter *to, size_t *room,
				     struct kbr_log_committed *committed);
/** kbr_partition_get_bounds() - fill in @bounds; 0, -ENODATA if the topic is gone, -EIO if the log is not open */
int kbr_partition_get_bounds(struct kbr_partition *part, struct kbr_partition_bounds *bounds);
/**
 * kbr_partition_map() - find whole batches from @pos up to the high watermark, to be sent without a copy
 * @max: as kbr_log_map()
 * @slice: result; it pins only the segment and its file, so neither the topic's deletion nor the broker's stop waits
 *	for it, but the directory must live until kbr_log_unmap()
 * @bounds: out: sampled before @slice was looked up
 *
 * Return: 1 with a slice; 0 nothing below the high watermark; -ERANGE outside of the log; -EBADMSG damage; -EIO;
 * -ENOMEM; -ENODATA gone; for remote records, as kbr_tier_map(). @bounds is set unless the topic
 * is gone.
 */
int kbr_partition_map(struct kbr_partition *part, struct kbr_log_pos *pos, size_t max,
		      struct kbr_log_slice *slice, struct kbr_partition_bounds *bounds);
/** kbr_partition_map_committed() - kbr_partition_map() up to the last stable offset */
int kbr_partition_map_committed(struct kbr_partition *part, struct kbr_log_pos *pos, size_t max,
				struct kbr_log_slice *slice, struct kbr_partition_bounds *bounds);
/**
 * kbr_partition_check_epoch() - compare a client's @epoch with the current leader epoch
 * @epoch: -1: the client does not know
 *
 * Return: 0; -ESTALE it is older; -ESRCH it is newer; -ENODATA gone.
 */
int kbr_partition_check_epoch(struct kbr_partition *part, s32 epoch);
/** kbr_partition_epoch_end() - find where leader epoch @epoch ends; 0, -ENODATA topic gone, -EREMOTE, -EIO */
int kbr_partition_epoch_end(struct kbr_partition *part, s32 epoch, s32 *found, s64 *end);
/** kbr_partition_epoch_at() - leader epoch of the record at @offset, -1 unknown */
s32 kbr_partition_epoch_at(struct kbr_partition *part, s64 offset);
/**
 * kbr_partition_find_latest_time() - the first record with the largest timestamp
 *
 * Return: as kbr_partition_find_time(); -EINPROGRESS: it is not committed yet.
 */
int kbr_partition_find_latest_time(struct kbr_partition *part, s64 *offset, s64 *found);
/**
 * kbr_partition_find_time() - the first committed record with a timestamp at or after @timestamp
 * @offset: out: exact record offset, -1 if none
 * @found: out: that record's timestamp, -1 if none
 *
 * Return: 0; -ENODATA gone; other errors of the log, and those of kbr_tier_find_time().
 */
int kbr_partition_find_time(struct kbr_partition *part, s64 timestamp, s64 *offset, s64 *found);
/** kbr_partition_find_local_time() - kbr_partition_find_time() among the records on the disk */
int kbr_partition_find_local_time(struct kbr_partition *part, s64 timestamp, s64 *offset,
				  s64 *found);
/**
 * kbr_partition_await_time() - kbr_partition_find_time() that waits for remote storage
 *
 * Return: never -EINPROGRESS, but -ETIMEDOUT after @timeout_ms, or -EINTR.
 */
int kbr_partition_await_time(struct kbr_partition *part, s64 timestamp, s64 *offset, s64 *found,
			     s64 timeout_ms);
/** kbr_partition_producers() - serialize the log's idempotent producers as kbr_producer_encode() does; 0 or -errno */
int kbr_partition_producers(struct kbr_partition *part, void **buf, size_t *len);
/** kbr_partition_history() - copy that history into *@buf, to be kvfree()d; 0 or -errno */
int kbr_partition_history(struct kbr_partition *part, void **buf, size_t *len);
/** kbr_partition_newest_ms() - return the approximate timestamp of the last record, -1 if this broker knows none */
s64 kbr_partition_newest_ms(struct kbr_partition *part);
/**
 * kbr_partition_map_replica() - as kbr_partition_map(), for a follower: up to the log end
 *
 * The caller must have called kbr_replica_fetched().
 */
int kbr_partition_map_replica(struct kbr_partition *part, struct kbr_log_pos *pos, size_t max,
			      struct kbr_log_slice *slice, struct kbr_partition_bounds *bounds);

#endif /* _KBR_BROKER_PARTITION_READ_H */
