/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * The records (jobs) of one share group in one partition: a state machine without locks, I/O, a clock or
 * allocations. Times are the caller's, in ms. The caller also supplies spare entries for new jobs.
 *
 * Below @next, the table lists only the unfinished jobs. A slow job therefore takes one entry, however far the other
 * jobs have advanced. No step in a job's life depends on more than the logarithm of the number of waiting jobs.
 *
 * The table learns a job's key and time when the caller examines its record. Keys are not stored, so a job that was
 * loaded or redriven is unexamined, and no job above it is delivered. README.rst explains the order by key.
 */
#ifndef _KBR_SHARE_TABLE_H
#define _KBR_SHARE_TABLE_H

#include <linux/list.h>
#include <linux/rbtree.h>

#include "codec/share_ack.h"
#include "codec/share_state.h"

/* Values of kbr_share_job.key. The hash of a key has the bit KBR_JOB_KEYED. */
#define KBR_JOB_KEYLESS		0
#define KBR_JOB_UNEXAMINED	1
#define KBR_JOB_KEYED		2

/** struct kbr_share_reason - a worker's @len bytes of @text about a failure; @next links kbr_share_table.stale */
struct kbr_share_reason {
	struct kbr_share_reason *next;
	u16 len;
	char text[];
};

/**
 * struct kbr_share_job - a job: a record that a share group has not finished processing
 * @node: in kbr_share_table.jobs, unless it is finished
 * @turn: in kbr_share_table.ready, .delayed or .dying, by its @state
 * @link: in kbr_share_table.held or .spare
 * @keyed: in kbr_share_table.keys, unless @key is KBR_JOB_KEYLESS
 * @change: in kbr_share_table.changed or .sent, or empty
 * @offset: its record
 * @due: when the acquisition lock or the delay expires; for a job that waits for its dead letter, when it has failed;
 *	KBR_SHARE_NEVER if there is no such time, or it is not known
 * @key: the hash of its key, KBR_JOB_KEYLESS if the job is not ordered, or KBR_JOB_UNEXAMINED
 * @reason: why it has failed, or NULL; the caller may set it while the job waits for its dead letter
 * @holder: the worker or session that has acquired it; else 0
 * @deliveries: number of deliveries so far
 * @state: enum kbr_job_state
 * @returned: a delivery was taken back since the load, so a delay is a worker's pause and not the record's time
 * @recheck: the delay may end before the record's time, so the job is examined again after it
 * @answered: its last failure is known not to be the end of its holder
 */
struct kbr_share_job {
	struct rb_node node;
	union {
		struct rb_node turn;
		struct hlist_node link;
	};
	struct rb_node keyed;
	struct list_head change;
	s64 offset;
	s64 due;
	u64 key;
	struct kbr_share_reason *reason;
	u32 holder;
	u16 deliveries;
	u8 state;
	bool returned:1;
	bool recheck:1;
	bool answered:1;
};

/**
 * struct kbr_share_table - a share group's unfinished records (jobs) in one partition
 * @next: first offset that has not entered the table
 * @plain: the offsets from @next up to here need neither a key nor a delay; the caller may raise it
 * @limit: the most jobs that are held (J14)
 * @waiting_max: no job enters while more than these others wait
 * @ordered: jobs are ordered by key; see kbr_share_table_order()
 * @held_last: the highest offset that was held when @ordered changed; delivery waits until it is examined
 * @jobs: the unfinished jobs, by offset
 * @count: number of @jobs
 * @in: number of entries in each state
 * @ready: the available jobs, by offset
 * @delayed: the delayed jobs, by time
 * @dying: the jobs that wait for their dead letters, by offset
 * @held: the acquired jobs
 * @keys: the unexamined jobs by offset, and then the jobs of each key: first the acquired ones, then by offset
 * @due: a lower bound on the time at which a lock or a delay expires
 * @lock_due: the same, for locks only
 * @spare: unused entries
 * @spares: number of @spare
 * @stale: reasons that the caller has to free
 * @boundary: the jobs below it are stored in pages
 * @rewritten: @boundary at the last confirmed write; the next write has all pages from here on
 * @aged: the caller sets it to @next now and then; jobs above it may be too short-lived for a page
 * @changed: changed jobs below @boundary, and finished jobs with a key, that no write has covered
 * @sent: such jobs that a write has covered, until one is confirmed
 * @fence: a job with an unknown key was finished, so nothing is delivered until that is stored
 * @fence_sent: a write has covered @fence, but none is confirmed
 * @urgent: a delivery waits for the next write
 * @totals: counters
 */
struct kbr_share_table {
	s64 next;
	s64 plain;
	u32 limit;
	u32 waiting_max;
	bool ordered;
	s64 held_last;
	struct rb_root jobs;
	u32 count;
	u32 in[KBR_JOB_STATES];
	struct rb_root ready;
	struct rb_root delayed;
	struct rb_root dying;
	struct hlist_head held;
	struct rb_root keys;
	s64 due;
	s64 lock_due;
	struct hlist_head spare;
	u32 spares;
	struct kbr_share_reason *stale;
	s64 boundary;
	s64 rewritten;
	s64 aged;
	struct list_head changed;
	struct list_head sent;
	bool fence;
	bool fence_sent;
	bool urgent;
	struct kbr_share_totals totals;
};

/**
 * struct kbr_share_actor - the consumer that acquires or acknowledges records, with the rules and time that apply
 * @rules: of the group
 * @now: the time
 * @holder: the worker or session, not 0
 * @lock_ms: how long the holder may keep a job; 0: no limit
 */
struct kbr_share_actor {
	const struct kbr_share_rules *rules;
	s64 now;
	u32 holder;
	u32 lock_ms;
};

#define kbr_share_job_of(at, member)	rb_entry_safe(at, struct kbr_share_job, member)

/** kbr_share_job_next() - the unfinished job with the next higher offset, or NULL */
static inline struct kbr_share_job *kbr_share_job_next(const struct kbr_share_job *job)
{
	return kbr_share_job_of(rb_next(&job->node), node);
}

/** kbr_share_job_dying() - true if @job waits for its dead letter */
static inline bool kbr_share_job_dying(const struct kbr_share_job *job)
{
	return job->state == KBR_JOB_REJECTED || job->state == KBR_JOB_EXHAUSTED;
}

/** kbr_share_table_start() - Kafka's start offset: everything below it is finished */
static inline s64 kbr_share_table_start(const struct kbr_share_table *t)
{
	return t->count ? kbr_share_job_of(rb_first(&t->jobs), node)->offset : t->next;
}

/** kbr_share_table_dying() - count the failed records that still have to be written to the dead-letter topic */
static inline u32 kbr_share_table_dying(const struct kbr_share_table *t)
{
	return t->in[KBR_JOB_REJECTED] + t->in[KBR_JOB_EXHAUSTED];
}

/** kbr_share_table_waiting() - count the unfinished jobs that nobody holds */
static inline u32 kbr_share_table_waiting(const struct kbr_share_table *t)
{
	return t->count - t->in[KBR_JOB_ACQUIRED];
}

/* table.c. No job enters the table without a spare entry. */

/** kbr_share_table_init() - make an empty table at offset @next; the caller sets the limits */
void kbr_share_table_init(struct kbr_share_table *t, s64 next, bool ordered);
/** kbr_share_table_give() - add the unused entry @job to the spare ones */
void kbr_share_table_give(struct kbr_share_table *t, struct kbr_share_job *job);
/** kbr_share_table_take() - remove a spare entry, of which there must be one */
struct kbr_share_job *kbr_share_table_take(struct kbr_share_table *t);
/** kbr_share_table_add() - enter an unexamined job at @offset, which the table does not have */
struct kbr_share_job *kbr_share_table_add(struct kbr_share_table *t, s64 offset, u8 state, s64 due);
/** kbr_share_table_order() - switch the order by key on or off; true if the table has to be written */
bool kbr_share_table_order(struct kbr_share_table *t, bool ordered);
/** kbr_share_table_find() - the first unfinished job at or above @offset, or NULL */
struct kbr_share_job *kbr_share_table_find(const struct kbr_share_table *t, s64 offset);
/** kbr_share_table_job() - the unfinished job at @offset, or NULL */
struct kbr_share_job *kbr_share_table_job(const struct kbr_share_table *t, s64 offset);
/** kbr_share_table_find_dying() - the first job at or above @offset that waits for its dead letter, or NULL */
struct kbr_share_job *kbr_share_table_find_dying(const struct kbr_share_table *t, s64 offset);
/** kbr_share_table_unexamined() - the offset whose record has to be examined next, or KBR_SHARE_NEVER */
s64 kbr_share_table_unexamined(const struct kbr_share_table *t);
/**
 * kbr_share_table_examine() - report on the record at @offset, which kbr_share_table_unexamined() has returned
 * @key: the hash of its key, or KBR_JOB_KEYLESS
 * @due: the time before which it must not be delivered, or KBR_SHARE_NEVER
 *
 * A new job enters the table, after the plain jobs before it. For a plain one it is cheaper to raise @t->plain.
 * Return: false if there is no room for those yet.
 */
bool kbr_share_table_examine(struct kbr_share_table *t, s64 offset, u64 key, s64 due);
/**
 * kbr_share_table_peek() - the lowest offset from @from on that can be acquired, or KBR_SHARE_NEVER
 * @deliveries: out: its deliveries so far
 */
s64 kbr_share_table_peek(const struct kbr_share_table *t, s64 from, u16 *deliveries);
/** kbr_share_table_acquire() - deliver @offset, which kbr_share_table_peek() has returned */
void kbr_share_table_acquire(struct kbr_share_table *t, s64 offset, const struct kbr_share_actor *by);
/** kbr_share_table_pass() - finish the offsets from @first up to @end, acquired ones only with @held; their number */
u64 kbr_share_table_pass(struct kbr_share_table *t, s64 first, s64 end, bool held);
/**
 * kbr_share_table_ack() - apply all of @acks, or none
 * @from: offsets below it are ignored
 *
 * Return: 0; -EPROTO the ranges overlap, are not sorted, have an unknown type, or include an offset that was
 * never delivered; -ENOLCK the holder does not hold one of the jobs.
 */
int kbr_share_table_ack(struct kbr_share_table *t, const struct kbr_share_ack *acks, u32 count, s64 from,
			const struct kbr_share_actor *by);
/** kbr_share_table_release() - release all records that the consumer @by->holder has acquired; true if it had any */
bool kbr_share_table_release(struct kbr_share_table *t, const struct kbr_share_actor *by);
/** kbr_share_table_expire() - end the locks and delays that are over; true if any. @t->due says if more are due */
bool kbr_share_table_expire(struct kbr_share_table *t, const struct kbr_share_actor *by);
/** kbr_share_table_shift() - the wall clock was set forward by @step ms; the times that records name follow it */
void kbr_share_table_shift(struct kbr_share_table *t, s64 step);
/** kbr_share_table_archive() - finish a failed record; @written: it is in the dead-letter topic, rather than dropped */
void kbr_share_table_archive(struct kbr_share_table *t, s64 offset, bool written);
/** kbr_share_table_reject() - give up the unfinished job at @offset, which nobody holds */
void kbr_share_table_reject(struct kbr_share_table *t, s64 offset,
			    const struct kbr_share_actor *by);
/** kbr_share_table_redrive() - offer a finished record again; 0, -EALREADY if unfinished, -ENOBUFS if @t is full */
int kbr_share_table_redrive(struct kbr_share_table *t, s64 offset);
/** kbr_share_table_trim() - drop unacquired records below the log start @start; returns the number that were lost */
u64 kbr_share_table_trim(struct kbr_share_table *t, s64 start);
/** kbr_share_table_cut() - forget the offsets from @end on, after a load, because the log was truncated there */
void kbr_share_table_cut(struct kbr_share_table *t, s64 end);
/** kbr_share_table_clear() - make all entries spare, and all reasons stale, so that the caller can free them */
void kbr_share_table_clear(struct kbr_share_table *t);

/**
 * kbr_share_table_cancel() - finish all jobs from @first up to @end, also held ones and those beyond @t->next
 * @counted: count them as dropped
 *
 * The offsets between @t->next and @first enter the table as unread jobs.
 * Return: 0; -EALREADY if all were finished; -ENOBUFS if those offsets do not fit.
 */
int kbr_share_table_cancel(struct kbr_share_table *t, s64 first, s64 end, bool counted);
/** kbr_share_table_revoke() - make the held and delayed jobs from @first up to @end available; 0, -EALREADY if none */
int kbr_share_table_revoke(struct kbr_share_table *t, s64 first, s64 end);
/** kbr_share_table_postpone() - revoke these jobs, and let them wait until @due; 0, -EALREADY */
int kbr_share_table_postpone(struct kbr_share_table *t, s64 first, s64 end, s64 due);
/** kbr_share_table_stored() - the last kbr_share_table_put() is on disk, so its finished jobs free their keys */
void kbr_share_table_stored(struct kbr_share_table *t);
/** kbr_share_table_busiest() - the most unfinished jobs of one key, the first of which is at @offset; walks all keys */
u32 kbr_share_table_busiest(const struct kbr_share_table *t, s64 *offset);

/* pages.c. Adding @wall_ms to the times of a table gives wall-clock times. */

/** kbr_share_table_put() - encode a write: the head, and the pages that have changed since the last confirmed one */
void kbr_share_table_put(struct kbr_share_table *t, struct kbr_wire_writer *w, const struct kbr_share_origin *origin,
			 s64 wall_ms);
/** kbr_share_table_get() - fill the empty @t, which has @sum->listed spare entries, from a validated state */
void kbr_share_table_get(struct kbr_share_table *t, const struct kbr_share_summary *sum, s64 now, s64 wall_ms);

#endif /* _KBR_SHARE_TABLE_H */
