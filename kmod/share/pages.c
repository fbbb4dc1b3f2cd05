// SPDX-License-Identifier: GPL-2.0-only
/*
 * Converts a job table (table.h) to and from its stored form (codec/share_state.h).
 *
 * Every write has the head, so the head has to stay small. A page costs a record and later a tombstone, so jobs that
 * will soon be finished should get none. The boundary therefore passes young jobs only if they are many.
 */
#include <linux/kbroker.h>
#include <linux/list_sort.h>
#include <linux/minmax.h>

#include "base/limits.h"
#include "share/table.h"

/* The boundary passes the aged jobs if the runs of the head have more than this many bytes. */
#define KBR_SHARE_HEAD_BYTES		512
/* The boundary passes all jobs if those runs have more than this many bytes, or jobs that nobody holds. */
#define KBR_SHARE_HEAD_BYTES_MAX	4096
#define KBR_SHARE_HEAD_JOBS_MAX		2048

/* Encode the jobs from @first up to @end. Returns the number of those that nobody holds. */
static u32 kbr_share_table_put_runs(const struct kbr_share_table *t, struct kbr_wire_writer *w, s64 first, s64 end,
				    s64 wall_ms)
{
	struct kbr_share_run run = {}, own;
	const struct kbr_share_job *job;
	u32 unheld = 0;
	bool held;

	for (job = kbr_share_table_find(t, first); job && job->offset < end; job = kbr_share_job_next(job)) {
		held = job->state == KBR_JOB_ACQUIRED;
		unheld += !held;
		own = (struct kbr_share_run) {
			.first = job->offset, .count = 1, .deliveries = job->deliveries - held,
			.state = held || job->state == KBR_JOB_BLOCKED ? KBR_JOB_AVAILABLE : job->state,
			.due = job->state == KBR_JOB_DELAYED ? job->due + wall_ms : KBR_SHARE_NEVER,
		};
		if (run.count && run.count < KBR_SHARE_RUN_MAX && own.first == run.first + run.count &&
		    own.state == run.state && own.deliveries == run.deliveries && own.due == run.due &&
		    (own.first >= t->boundary || own.first % KBR_SHARE_PAGE)) {
			run.count++;
			continue;
		}
		if (run.count)
			kbr_share_run_put(w, &run);
		run = own;
	}
	if (run.count)
		kbr_share_run_put(w, &run);
	return unheld;
}

/* Encode the head. Returns the boundary that would keep it small. */
static s64 kbr_share_table_put_head(const struct kbr_share_table *t, struct kbr_wire_writer *w,
				    const struct kbr_share_origin *origin, s64 wall_ms)
{
	struct kbr_share_summary sum = {
		.origin = *origin, .start = kbr_share_table_start(t), .next = t->next, .boundary = t->boundary,
		.rewritten = t->rewritten, .totals = t->totals,
	};
	size_t begin;
	u32 unheld;

	sum.in[KBR_JOB_AVAILABLE] = t->count - t->in[KBR_JOB_DELAYED] - kbr_share_table_dying(t);
	sum.in[KBR_JOB_DELAYED] = t->in[KBR_JOB_DELAYED];
	sum.in[KBR_JOB_REJECTED] = t->in[KBR_JOB_REJECTED];
	sum.in[KBR_JOB_EXHAUSTED] = t->in[KBR_JOB_EXHAUSTED];
	kbr_share_state_put(w, &sum);
	begin = w->len;
	unheld = kbr_share_table_put_runs(t, w, t->boundary, t->next, wall_ms);
	if (w->len - begin > KBR_SHARE_HEAD_BYTES_MAX || unheld > KBR_SHARE_HEAD_JOBS_MAX)
		return kbr_share_page_start(t->next);
	return w->len - begin > KBR_SHARE_HEAD_BYTES ? kbr_share_page_start(min(t->aged, t->next)) : 0;
}

static int kbr_share_change_cmp(void *priv __always_unused, const struct list_head *a, const struct list_head *b)
{
	return list_entry(a, struct kbr_share_job, change)->offset >
	       list_entry(b, struct kbr_share_job, change)->offset;
}

void kbr_share_table_put(struct kbr_share_table *t, struct kbr_wire_writer *w, const struct kbr_share_origin *origin,
			 s64 wall_ms)
{
	size_t begin = w->len;
	s64 boundary = kbr_share_table_put_head(t, w, origin, wall_ms), page = -1;
	const struct kbr_share_job *job;

	if (boundary > t->boundary) {
		t->boundary = boundary;
		w->len = begin;
		kbr_share_table_put_head(t, w, origin, wall_ms);
	}
	/* The jobs of a write that has failed are still in @t->sent, so this write covers them again. */
	list_splice_tail_init(&t->changed, &t->sent);
	t->fence_sent |= t->fence;
	t->fence = false;
	t->urgent = false;
	if (t->rewritten)
		list_sort(NULL, &t->sent, kbr_share_change_cmp);
	list_for_each_entry(job, &t->sent, change) {
		if (job->offset >= t->rewritten)
			break;
		if (page == kbr_share_page_start(job->offset))
			continue;
		page = kbr_share_page_start(job->offset);
		begin = w->len;
		kbr_share_table_put_runs(t, w, page, page + KBR_SHARE_PAGE, wall_ms);
		if (w->len == begin)
			kbr_share_run_put(w, &(struct kbr_share_run) { .first = page });
	}
	kbr_share_table_put_runs(t, w, t->rewritten, t->boundary, wall_ms);
}

void kbr_share_table_get(struct kbr_share_table *t, const struct kbr_share_summary *sum, s64 now, s64 wall_ms)
{
	struct kbr_str paged = sum->paged, runs = sum->runs;
	struct kbr_share_job *job;
	struct kbr_share_run run;
	s64 longest;
	u32 i;

	t->next = sum->next;
	t->totals = sum->totals;
	t->boundary = sum->boundary;
	t->rewritten = sum->boundary;
	while (kbr_share_run_get(&paged, &run) || kbr_share_run_get(&runs, &run)) {
		/* Clamp a delay, because the wall clock may have been set since the state was written. */
		longest = run.deliveries ? KBROKER_ACK_DELAY_MS_MAX : KBR_SHARE_DELAY_MS_MAX;
		if (run.state == KBR_JOB_DELAYED)
			run.due = min(max(run.due, now + wall_ms), now + wall_ms + longest) - wall_ms;
		for (i = 0; i < run.count; i++) {
			job = kbr_share_table_add(t, run.first + i, run.state, run.due);
			job->deliveries = run.deliveries;
			job->recheck = run.state == KBR_JOB_DELAYED && !run.deliveries;
		}
	}
}
