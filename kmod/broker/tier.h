/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Reads of the records that a partition has only in remote storage (storage/log_tier.h).
 *
 * No read waits here. A reader that finds nothing in the cache leaves a job for the service, which
 * takes it from the file that linux/kbroker_tier.h describes. The answer stays in the cache as a
 * "chunk", and wakes the partition, whose readers then try again. Readers have no state of their
 * own, so a download is not lost if its reader gives up, and readers of one offset share it.
 *
 * A job asks for as much as its reader takes at once. For a fast reader the jobs double in size,
 * and run one ahead. Half of the cache is for such answers, and for the many partitions of one
 * reader: further jobs wait until those have been read. The other half is for "urgent" jobs, whose
 * readers have nothing else to do. A slice keeps its chunk alive, but not in the cache, so a caller
 * that holds a slice for long must call kbr_tier_hold().
 *
 * Only leaders read the store.
 */
#ifndef _KBR_BROKER_TIER_H
#define _KBR_BROKER_TIER_H

#include <linux/kbroker_tier.h>
#include <linux/list.h>
#include <linux/spinlock.h>
#include <linux/uio.h>
#include <linux/wait.h>

struct kbr_log_slice;
struct kbr_partition;

/**
 * struct kbr_tier - a broker's jobs for the service, and their answers
 * @lock: protects the lists, kbr_partition.chunks and the chunks; any context but interrupts
 * @queued: the jobs that the service has not read, oldest first
 * @taken: the jobs that it works on
 * @done: the answered jobs, least recently used first
 * @bytes: the size of their records
 * @surplus: by how many bytes the latest records exceeded their job; the next may do the same
 * @last_id: id of the newest job
 * @open: the file is open (READ_ONCE)
 * @stopped: the broker is stopping (READ_ONCE)
 * @wait: the service's threads, and kbr_tier_stop()
 */
struct kbr_tier {
	spinlock_t lock;
	struct list_head queued;
	struct list_head taken;
	struct list_head done;
	long bytes;
	u32 surplus;
	u64 last_id;
	bool open;
	bool stopped;
	wait_queue_head_t wait;
};

void kbr_tier_init(struct kbr_tier *tier);
/** kbr_tier_stop() - drop all chunks, end the file, and wait briefly for its close */
void kbr_tier_stop(struct kbr_tier *tier);
/** kbr_tier_tidy() - drop the chunks that are old, or whose partition is no longer led here */
void kbr_tier_tidy(struct kbr_tier *tier);

/**
 * kbr_tier_map() - kbr_log_map() for an @offset between the floor and the start of the log
 *
 * The slice has no segment, and none of its records was aborted.
 * Return: 1; -EINPROGRESS try again when @part is woken; -EBADMSG the store lacks the records;
 * -EREMOTE another broker leads; -ENODATA the topic is gone; -ENOMEM.
 */
int kbr_tier_map(struct kbr_partition *part, s64 offset, size_t max, struct kbr_log_slice *slice);
/**
 * kbr_tier_find_time() - search the records below the start of the log
 * @timestamp: the time, or KBROKER_TIER_NEWEST
 * @start: the start that the caller has seen
 *
 * Return: 0, with *@offset -1 if no record is that recent; errors as kbr_tier_map().
 */
int kbr_tier_find_time(struct kbr_partition *part, s64 timestamp, s64 start, s64 *offset,
		       s64 *found);
/** kbr_tier_memory() - the buffer that a @slice of kbr_tier_map() lies in, and keeps allocated */
struct kvec kbr_tier_memory(const struct kbr_log_slice *slice);
/** kbr_tier_hold() - move a @slice out of a much larger chunk; returns the bytes that it keeps */
size_t kbr_tier_hold(struct kbr_log_slice *slice);
/** kbr_tier_urge() - a reader that has got -EINPROGRESS for @offset has nothing else to read */
void kbr_tier_urge(struct kbr_partition *part, s64 offset);
/** kbr_tier_is_late() - has a job of @part waited so long that the store counts as failing? */
bool kbr_tier_is_late(struct kbr_partition *part);
/** kbr_tier_is_busy() - would a read of @key return -EINPROGRESS, with a wake-up to follow? */
bool kbr_tier_is_busy(struct kbr_partition *part, u32 kind, s64 key);

/** kbr_tier_wake() - wake the readers of @part, including those of its whole topic */
void kbr_tier_wake(struct kbr_partition *part);

/* For tier_file.c */

/** kbr_tier_take() - hand out the next job; 1, 0 if there is none, -EBUSY if jobs wait for room */
int kbr_tier_take(struct kbr_tier *tier, struct kbroker_tier_job *job);
/** kbr_tier_answer() - complete a job with @len bytes at @data, which the call frees or keeps */
int kbr_tier_answer(struct kbr_tier *tier, const struct kbroker_tier_answer *answer, u8 *data,
		    size_t len);
/** kbr_tier_abandon() - let the readers of the jobs that the service has taken ask again */
void kbr_tier_abandon(struct kbr_tier *tier);

#endif /* _KBR_BROKER_TIER_H */
