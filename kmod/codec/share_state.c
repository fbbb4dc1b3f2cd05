// SPDX-License-Identifier: GPL-2.0-only OR LGPL-2.1-or-later
/* Encodes and decodes the state of a share group's partition; see share_state.h. */
#include <linux/errno.h>
#include <linux/kbroker.h>
#include <linux/minmax.h>
#include <linux/string.h>

#include "base/kunit.h"
#include "base/limits.h"
#include "codec/share_state.h"

#define KBR_SHARE_STATE_VERSION	0

void kbr_share_totals_put(struct kbr_wire_writer *w, const struct kbr_share_totals *totals)
{
	kbr_put_s64(w, totals->accepted);
	kbr_put_s64(w, totals->retries);
	kbr_put_s64(w, totals->dead);
	kbr_put_s64(w, totals->dropped);
	kbr_put_s64(w, totals->redriven);
	kbr_put_s64(w, totals->lost);
}

void kbr_share_totals_get(struct kbr_wire_reader *r, struct kbr_share_totals *totals)
{
	totals->accepted = kbr_get_s64(r);
	totals->retries = kbr_get_s64(r);
	totals->dead = kbr_get_s64(r);
	totals->dropped = kbr_get_s64(r);
	totals->redriven = kbr_get_s64(r);
	totals->lost = kbr_get_s64(r);
}

/* How many jobs from index @at on follow each other and are stored alike */
static u32 kbr_share_state_run(const struct kbr_share_table *t, u32 at)
{
	const struct kbr_share_job *job = &t->jobs[at];
	u32 n = 1;

	while (at + n < t->count && job[n].offset == job->offset + n && job[n].state == job->state &&
	       job[n].deliveries == job->deliveries && (job->state != KBR_JOB_DELAYED || job[n].due == job->due))
		n++;
	return n;
}

void kbr_share_state_put(struct kbr_wire_writer *w, const struct kbr_share_table *t,
			 const struct kbr_share_origin *origin, s64 wall_ms)
{
	u32 i, n;

	kbr_put_s8(w, KBR_SHARE_STATE_VERSION);
	kbr_put_s32(w, origin->epoch);
	kbr_put_s64(w, origin->start);
	kbr_put_s64(w, t->next);
	kbr_share_totals_put(w, &t->totals);
	for (i = 0; i < t->count; i += n) {
		const struct kbr_share_job *job = &t->jobs[i];
		bool acquired = job->state == KBR_JOB_ACQUIRED;

		n = kbr_share_state_run(t, i);
		kbr_put_s64(w, job->offset);
		kbr_put_s16(w, n);
		kbr_put_s16(w, job->deliveries - acquired);
		kbr_put_s8(w, acquired ? KBR_JOB_AVAILABLE : job->state);
		if (job->state == KBR_JOB_DELAYED)
			kbr_put_s64(w, job->due + wall_ms);
	}
}

void kbr_share_state_put_start(struct kbr_wire_writer *w, s64 offset)
{
	const struct kbr_share_origin origin = { .epoch = -1 };
	const struct kbr_share_table t = { .next = offset };

	kbr_share_state_put(w, &t, &origin, 0);
}
KBR_EXPORT_IF_KUNIT(kbr_share_state_put_start);

/* Check @state, and copy its jobs to @jobs unless that is NULL. */
static int kbr_share_state_walk(const struct kbr_str *state, struct kbr_share_summary *sum, struct kbr_share_job *jobs)
{
	struct kbr_share_job job = {};
	struct kbr_wire_reader r;
	s64 first;
	s16 n, i;

	memset(sum, 0, sizeof(*sum));
	if (state->len <= 0)
		return -ENODATA;
	kbr_wire_reader_init(&r, state->at, state->len, false);
	if (kbr_get_s8(&r) != KBR_SHARE_STATE_VERSION)
		return -EBADMSG;
	sum->origin.epoch = kbr_get_s32(&r);
	sum->origin.start = kbr_get_s64(&r);
	sum->next = kbr_get_s64(&r);
	sum->start = sum->next;
	kbr_share_totals_get(&r, &sum->totals);
	if (r.bad || sum->next < 0 || sum->origin.start < 0)
		return -EBADMSG;
	while (kbr_wire_reader_left(&r)) {
		first = kbr_get_s64(&r);
		n = kbr_get_s16(&r);
		job.deliveries = kbr_get_s16(&r);
		job.state = kbr_get_s8(&r);
		job.due = job.state == KBR_JOB_DELAYED ? kbr_get_s64(&r) : KBR_SHARE_NEVER;
		if (r.bad || n < 1 || first < job.offset || first > sum->next - n ||
		    sum->count + n > KBR_SHARE_JOBS_MAX || job.deliveries > KBR_SHARE_DELIVERIES_MAX ||
		    job.state == KBR_JOB_ACQUIRED || job.state >= KBR_JOB_FINISHED)
			return -EBADMSG;
		for (i = 0; jobs && i < n; i++) {
			job.offset = first + i;
			jobs[sum->count + i] = job;
		}
		job.offset = first + n;
		sum->start = min(sum->start, first);
		sum->count += n;
		sum->in[job.state] += n;
	}
	return 0;
}

int kbr_share_state_check(const struct kbr_str *state, struct kbr_share_summary *sum)
{
	return kbr_share_state_walk(state, sum, NULL);
}
KBR_EXPORT_IF_KUNIT(kbr_share_state_check);

void kbr_share_state_get(const struct kbr_str *state, struct kbr_share_table *t, s64 now, s64 wall_ms)
{
	struct kbr_share_summary sum;
	s64 due;
	u32 i;

	kbr_share_state_walk(state, &sum, t->jobs);
	t->next = sum.next;
	t->count = sum.count;
	t->totals = sum.totals;
	t->due = now;
	memcpy(t->in, sum.in, sizeof(t->in));
	for (i = 0; i < t->count; i++) {
		if (t->jobs[i].state != KBR_JOB_DELAYED)
			continue;
		/* The wall clock may have been set since. */
		due = max(t->jobs[i].due, now + wall_ms);
		t->jobs[i].due = min(due, now + wall_ms + KBROKER_ACK_DELAY_MS_MAX) - wall_ms;
	}
}
