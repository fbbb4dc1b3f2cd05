/* SPDX-License-Identifier: GPL-2.0-only OR LGPL-2.1-or-later */
/*
 * The jobs of one share group in one partition: a state machine without locks, I/O, a clock or
 * allocations. Times are the caller's, in ms.
 *
 * Offsets from @next on were never delivered. Of those below, the table has the unfinished ones; all
 * others are finished. So a slow job takes one entry, however far the others have gone on.
 */
#ifndef _KBR_CODEC_SHARE_TABLE_H
#define _KBR_CODEC_SHARE_TABLE_H

#include <linux/limits.h>
#include <linux/types.h>

#define KBR_SHARE_NEVER		S64_MAX
/* Counts of deliveries stop here, as Kafka's field has 16 bits */
#define KBR_SHARE_DELIVERIES_MAX	0x7fff

/* The numbers are stored. */
enum kbr_job_state {
	KBR_JOB_AVAILABLE = 0,
	KBR_JOB_ACQUIRED = 1,
	KBR_JOB_DELAYED = 2,	/* it waits for its retry */
	KBR_JOB_REJECTED = 3,	/* it waits for its dead letter */
	KBR_JOB_EXHAUSTED = 4,	/* the same, after too many deliveries */
	KBR_JOB_FINISHED,	/* only within a function of the table */
	KBR_JOB_STATES
};

/* Kafka's types of acknowledgements, and one of enum kbroker_ack_type */
enum kbr_share_ack_type {
	KBR_SHARE_GAP = 0,
	KBR_SHARE_ACCEPT = 1,
	KBR_SHARE_RELEASE = 2,
	KBR_SHARE_REJECT = 3,
	KBR_SHARE_RENEW = 4,
	KBR_SHARE_RETURN = 5,
};

/**
 * struct kbr_share_job - an unfinished job
 * @offset: its record
 * @due: when its lock or its pause ends; else KBR_SHARE_NEVER
 * @holder: the worker or session that has acquired it; else 0
 * @deliveries: so far
 * @state: enum kbr_job_state
 */
struct kbr_share_job {
	s64 offset;
	s64 due;
	u32 holder;
	u16 deliveries;
	u8 state;
};

/**
 * struct kbr_share_totals - events since the group began with the partition, or was reset
 * @accepted: jobs that were done
 * @retries: deliveries after a job's first
 * @dead: dead letters that were written
 * @dropped: jobs that were given up in a group without dead letters
 * @redriven: finished jobs that were made available again
 * @lost: offsets that retention removed before they were finished
 */
struct kbr_share_totals {
	u64 accepted;
	u64 retries;
	u64 dead;
	u64 dropped;
	u64 redriven;
	u64 lost;
};

/**
 * struct kbr_share_rules - the group's configs that concern failed jobs
 * @delivery_limit: share.delivery.count.limit
 * @backoff_ms: share.retry.backoff.ms
 * @backoff_max_ms: share.retry.backoff.max.ms
 * @dead_letters: a job that is given up waits for its dead letter
 */
struct kbr_share_rules {
	u32 delivery_limit;
	u32 backoff_ms;
	u32 backoff_max_ms;
	bool dead_letters;
};

/**
 * struct kbr_share_table - see the head of this file; all zero is an empty one at offset 0
 * @next: first offset that was never delivered
 * @jobs: the caller's array, by rising offset
 * @count: entries in use
 * @limit: no job is added beyond this @count; @jobs has room for so many
 * @in: entries by their state
 * @due: no lock or pause ends earlier
 * @totals: counters
 */
struct kbr_share_table {
	s64 next;
	struct kbr_share_job *jobs;
	u32 count;
	u32 limit;
	u32 in[KBR_JOB_STATES];
	s64 due;
	struct kbr_share_totals totals;
};

/**
 * struct kbr_share_ack - acknowledges the offsets @first to @last
 * @first: offset
 * @last: offset
 * @types: an enum kbr_share_ack_type for each offset, or NULL
 * @type: that of all offsets, without @types
 * @delay_ms: the pause after a release; 0: by the rules
 */
struct kbr_share_ack {
	s64 first;
	s64 last;
	const u8 *types;
	u8 type;
	u32 delay_ms;
};

/**
 * struct kbr_share_actor - the cause of a change
 * @rules: of the group
 * @now: the time
 * @holder: the worker or session, not 0
 * @lock_ms: how long it may hold a job; 0: for ever
 */
struct kbr_share_actor {
	const struct kbr_share_rules *rules;
	s64 now;
	u32 holder;
	u32 lock_ms;
};

/** kbr_share_table_start() - Kafka's start offset: everything below it is finished */
static inline s64 kbr_share_table_start(const struct kbr_share_table *t)
{
	return t->count ? t->jobs[0].offset : t->next;
}

/** kbr_share_table_dying() - the number of jobs that wait for their dead letters */
static inline u32 kbr_share_table_dying(const struct kbr_share_table *t)
{
	return t->in[KBR_JOB_REJECTED] + t->in[KBR_JOB_EXHAUSTED];
}

/** kbr_share_table_find() - index of the first job at or above @offset; @t->count if there is none */
u32 kbr_share_table_find(const struct kbr_share_table *t, s64 offset);
/**
 * kbr_share_table_peek() - the lowest offset from @from on that can be acquired, or KBR_SHARE_NEVER
 * @deliveries: out: its deliveries so far
 */
s64 kbr_share_table_peek(const struct kbr_share_table *t, s64 from, u16 *deliveries);
/** kbr_share_table_acquire() - deliver @offset, which kbr_share_table_peek() has returned */
void kbr_share_table_acquire(struct kbr_share_table *t, s64 offset, const struct kbr_share_actor *by);
/** kbr_share_table_skip() - the log has no jobs from @first up to @end; acquired offsets stay */
void kbr_share_table_skip(struct kbr_share_table *t, s64 first, s64 end);
/**
 * kbr_share_table_ack() - apply all of @acks, or none
 * @from: offsets below it are ignored
 *
 * Return: 0; -EPROTO they overlap, do not rise, have an unknown type, or name an offset that was never
 * delivered; -ENOLCK the holder does not hold one of them.
 */
int kbr_share_table_ack(struct kbr_share_table *t, const struct kbr_share_ack *acks, u32 count, s64 from,
			const struct kbr_share_actor *by);
/** kbr_share_table_release() - release all jobs of a holder; returns whether it had any */
bool kbr_share_table_release(struct kbr_share_table *t, const struct kbr_share_actor *by);
/** kbr_share_table_expire() - end the locks and pauses that are due; returns whether there were any */
bool kbr_share_table_expire(struct kbr_share_table *t, const struct kbr_share_actor *by);
/** kbr_share_table_archive() - the dead letter of @offset is on disk, or the group has none any longer */
void kbr_share_table_archive(struct kbr_share_table *t, s64 offset, bool written);
/** kbr_share_table_retry() - the dead letter of @offset cannot be written: retry the job unless it was rejected */
void kbr_share_table_retry(struct kbr_share_table *t, s64 offset, const struct kbr_share_actor *by);
/** kbr_share_table_redrive() - make a finished job available; 0, -EALREADY it is not finished, -ENOBUFS */
int kbr_share_table_redrive(struct kbr_share_table *t, s64 offset);
/** kbr_share_table_trim() - the log begins at @start; returns how many are lost. Acquired offsets stay */
u64 kbr_share_table_trim(struct kbr_share_table *t, s64 start);
/** kbr_share_table_cut() - the offsets from @end on have other records now, or none */
void kbr_share_table_cut(struct kbr_share_table *t, s64 end);

#endif /* _KBR_CODEC_SHARE_TABLE_H */
