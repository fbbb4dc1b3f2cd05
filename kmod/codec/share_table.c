// SPDX-License-Identifier: GPL-2.0-only OR LGPL-2.1-or-later
/* The state machine of a share group's partition; see share_table.h. */
#include <linux/errno.h>
#include <linux/minmax.h>
#include <linux/string.h>

#include "codec/share_table.h"

/* The least pause of a job that is retried because its dead letter cannot be written, ms */
#define KBR_SHARE_STUCK_MS	1000

static void kbr_share_job_set(struct kbr_share_table *t, struct kbr_share_job *job, u8 state, s64 due)
{
	t->in[job->state]--;
	t->in[state]++;
	job->state = state;
	job->due = due;
	job->holder = 0;
	t->due = min(t->due, due);
}

static void kbr_share_job_finish(struct kbr_share_table *t, struct kbr_share_job *job, u64 *total)
{
	kbr_share_job_set(t, job, KBR_JOB_FINISHED, KBR_SHARE_NEVER);
	if (total)
		++*total;
}

static void kbr_share_job_lock(struct kbr_share_table *t, struct kbr_share_job *job, const struct kbr_share_actor *by)
{
	kbr_share_job_set(t, job, KBR_JOB_ACQUIRED, by->lock_ms ? by->now + by->lock_ms : KBR_SHARE_NEVER);
	job->holder = by->holder;
}

static void kbr_share_job_give_up(struct kbr_share_table *t, struct kbr_share_job *job, u8 state,
				  const struct kbr_share_rules *rules)
{
	if (rules->dead_letters)
		kbr_share_job_set(t, job, state, KBR_SHARE_NEVER);
	else
		kbr_share_job_finish(t, job, &t->totals.dropped);
}

static u32 kbr_share_job_pause(const struct kbr_share_job *job, const struct kbr_share_rules *rules)
{
	u32 doublings;

	if (job->deliveries < 2)
		return 0;
	doublings = min_t(u32, job->deliveries - 2, 31);
	return min_t(u64, (u64)rules->backoff_ms << doublings, rules->backoff_max_ms);
}

static void kbr_share_job_release(struct kbr_share_table *t, struct kbr_share_job *job, u32 delay_ms,
				  const struct kbr_share_actor *by)
{
	u32 pause = delay_ms ?: kbr_share_job_pause(job, by->rules);

	if (job->deliveries >= by->rules->delivery_limit)
		kbr_share_job_give_up(t, job, KBR_JOB_EXHAUSTED, by->rules);
	else if (pause)
		kbr_share_job_set(t, job, KBR_JOB_DELAYED, by->now + pause);
	else
		kbr_share_job_set(t, job, KBR_JOB_AVAILABLE, KBR_SHARE_NEVER);
}

/* Remove the finished jobs, of which none is before index @from. */
static void kbr_share_table_sweep(struct kbr_share_table *t, u32 from)
{
	u32 to = from;

	for (; t->in[KBR_JOB_FINISHED]; from++) {
		if (t->jobs[from].state == KBR_JOB_FINISHED)
			t->in[KBR_JOB_FINISHED]--;
		else
			t->jobs[to++] = t->jobs[from];
	}
	if (to == from)
		return;
	memmove(t->jobs + to, t->jobs + from, (t->count - from) * sizeof(*t->jobs));
	t->count -= from - to;
}

static void kbr_share_table_insert(struct kbr_share_table *t, u32 at, s64 offset)
{
	if (at < t->count)
		memmove(t->jobs + at + 1, t->jobs + at, (t->count - at) * sizeof(*t->jobs));
	t->jobs[at] = (struct kbr_share_job) { .offset = offset, .due = KBR_SHARE_NEVER };
	t->count++;
	t->in[KBR_JOB_AVAILABLE]++;
}

u32 kbr_share_table_find(const struct kbr_share_table *t, s64 offset)
{
	u32 lo = offset >= t->next ? t->count : 0, hi = t->count;

	while (lo < hi) {
		u32 mid = lo + (hi - lo) / 2;

		if (t->jobs[mid].offset < offset)
			lo = mid + 1;
		else
			hi = mid;
	}
	return lo;
}

static struct kbr_share_job *kbr_share_table_job(struct kbr_share_table *t, s64 offset)
{
	u32 i = kbr_share_table_find(t, offset);

	return i < t->count && t->jobs[i].offset == offset ? &t->jobs[i] : NULL;
}

s64 kbr_share_table_peek(const struct kbr_share_table *t, s64 from, u16 *deliveries)
{
	u32 i;

	for (i = t->in[KBR_JOB_AVAILABLE] ? kbr_share_table_find(t, from) : t->count; i < t->count; i++) {
		if (t->jobs[i].state == KBR_JOB_AVAILABLE) {
			*deliveries = t->jobs[i].deliveries;
			return t->jobs[i].offset;
		}
	}
	*deliveries = 0;
	return t->count < t->limit && t->next >= from ? t->next : KBR_SHARE_NEVER;
}

void kbr_share_table_acquire(struct kbr_share_table *t, s64 offset, const struct kbr_share_actor *by)
{
	u32 i = kbr_share_table_find(t, offset);
	struct kbr_share_job *job = &t->jobs[i];

	if (offset == t->next)
		kbr_share_table_insert(t, i, t->next++);
	t->totals.retries += job->deliveries > 0;
	job->deliveries += job->deliveries < KBR_SHARE_DELIVERIES_MAX;
	kbr_share_job_lock(t, job, by);
}

/* Finish what is not acquired from @first up to @end; returns how many offsets that were. */
static u64 kbr_share_table_pass(struct kbr_share_table *t, s64 first, s64 end)
{
	u32 from = kbr_share_table_find(t, first), i;
	u64 passed = 0;

	for (i = from; i < t->count && t->jobs[i].offset < end; i++)
		if (t->jobs[i].state != KBR_JOB_ACQUIRED)
			kbr_share_job_finish(t, &t->jobs[i], &passed);
	kbr_share_table_sweep(t, from);
	if (first <= t->next && t->next < end) {
		passed += end - t->next;
		t->next = end;
	}
	return passed;
}

void kbr_share_table_skip(struct kbr_share_table *t, s64 first, s64 end)
{
	kbr_share_table_pass(t, first, end);
}

u64 kbr_share_table_trim(struct kbr_share_table *t, s64 start)
{
	u64 lost = kbr_share_table_start(t) < start ? kbr_share_table_pass(t, 0, start) : 0;

	t->totals.lost += lost;
	return lost;
}

void kbr_share_table_cut(struct kbr_share_table *t, s64 end)
{
	while (t->count && t->jobs[t->count - 1].offset >= end)
		t->in[t->jobs[--t->count].state]--;
	t->next = min(t->next, end);
}

static u8 kbr_share_ack_type(const struct kbr_share_ack *ack, s64 offset)
{
	return ack->types ? ack->types[offset - ack->first] : ack->type;
}

static int kbr_share_ack_check(const struct kbr_share_table *t, const struct kbr_share_ack *ack, s64 from, u32 holder)
{
	s64 offset = max(ack->first, from);
	u32 i = kbr_share_table_find(t, offset);

	if (ack->first > ack->last || ack->last >= t->next)
		return -EPROTO;
	for (; offset <= ack->last; offset++, i++) {
		if (kbr_share_ack_type(ack, offset) > KBR_SHARE_RETURN)
			return -EPROTO;
		if (i == t->count || t->jobs[i].offset != offset || t->jobs[i].holder != holder)
			return -ENOLCK;
	}
	return 0;
}

static void kbr_share_job_ack(struct kbr_share_table *t, struct kbr_share_job *job, const struct kbr_share_ack *ack,
			      const struct kbr_share_actor *by)
{
	switch (kbr_share_ack_type(ack, job->offset)) {
	case KBR_SHARE_GAP:
		kbr_share_job_finish(t, job, NULL);
		break;
	case KBR_SHARE_ACCEPT:
		kbr_share_job_finish(t, job, &t->totals.accepted);
		break;
	case KBR_SHARE_RELEASE:
		kbr_share_job_release(t, job, ack->delay_ms, by);
		break;
	case KBR_SHARE_REJECT:
		kbr_share_job_give_up(t, job, KBR_JOB_REJECTED, by->rules);
		break;
	case KBR_SHARE_RENEW:
		kbr_share_job_lock(t, job, by);
		break;
	case KBR_SHARE_RETURN:
		job->deliveries--;
		t->totals.retries -= job->deliveries > 0;
		kbr_share_job_set(t, job, KBR_JOB_AVAILABLE, KBR_SHARE_NEVER);
		break;
	}
}

int kbr_share_table_ack(struct kbr_share_table *t, const struct kbr_share_ack *acks, u32 count, s64 from,
			const struct kbr_share_actor *by)
{
	u32 n, i;
	int err;

	for (n = 0; n < count; n++) {
		if (acks[n].first <= (n ? acks[n - 1].last : -1))
			return -EPROTO;
		err = kbr_share_ack_check(t, &acks[n], from, by->holder);
		if (err)
			return err;
	}
	for (n = 0; n < count; n++)
		for (i = kbr_share_table_find(t, max(acks[n].first, from));
		     i < t->count && t->jobs[i].offset <= acks[n].last; i++)
			kbr_share_job_ack(t, &t->jobs[i], &acks[n], by);
	if (count)
		kbr_share_table_sweep(t, kbr_share_table_find(t, acks[0].first));
	return 0;
}

bool kbr_share_table_release(struct kbr_share_table *t, const struct kbr_share_actor *by)
{
	u32 acquired = t->in[KBR_JOB_ACQUIRED], i;

	for (i = 0; i < t->count && t->in[KBR_JOB_ACQUIRED]; i++)
		if (t->jobs[i].holder == by->holder)
			kbr_share_job_release(t, &t->jobs[i], 0, by);
	kbr_share_table_sweep(t, 0);
	return acquired != t->in[KBR_JOB_ACQUIRED];
}

bool kbr_share_table_expire(struct kbr_share_table *t, const struct kbr_share_actor *by)
{
	bool any = false;
	u32 i;

	if (t->due > by->now)
		return false;
	t->due = KBR_SHARE_NEVER;
	for (i = 0; i < t->count; i++) {
		struct kbr_share_job *job = &t->jobs[i];

		any |= job->due <= by->now;
		if (job->due > by->now)
			t->due = min(t->due, job->due);
		else if (job->state == KBR_JOB_ACQUIRED)
			kbr_share_job_release(t, job, 0, by);
		else
			kbr_share_job_set(t, job, KBR_JOB_AVAILABLE, KBR_SHARE_NEVER);
	}
	kbr_share_table_sweep(t, 0);
	return any;
}

void kbr_share_table_archive(struct kbr_share_table *t, s64 offset, bool written)
{
	struct kbr_share_job *job = kbr_share_table_job(t, offset);

	if (!job || job->state < KBR_JOB_REJECTED)
		return;
	kbr_share_job_finish(t, job, written ? &t->totals.dead : &t->totals.dropped);
	kbr_share_table_sweep(t, job - t->jobs);
}

void kbr_share_table_retry(struct kbr_share_table *t, s64 offset, const struct kbr_share_actor *by)
{
	struct kbr_share_job *job = kbr_share_table_job(t, offset);

	if (job && job->state == KBR_JOB_EXHAUSTED)
		kbr_share_job_set(t, job, KBR_JOB_DELAYED,
				  by->now + max_t(u32, kbr_share_job_pause(job, by->rules), KBR_SHARE_STUCK_MS));
}

int kbr_share_table_redrive(struct kbr_share_table *t, s64 offset)
{
	if (offset >= t->next || kbr_share_table_job(t, offset))
		return -EALREADY;
	if (t->count >= t->limit)
		return -ENOBUFS;
	kbr_share_table_insert(t, kbr_share_table_find(t, offset), offset);
	t->totals.redriven++;
	return 0;
}
