// SPDX-License-Identifier: GPL-2.0-only OR LGPL-2.1-or-later
/* Encodes and decodes the state of a share group's partition; see share_state.h. */
#include <linux/errno.h>
#include <linux/minmax.h>
#include <linux/string.h>

#include "base/limits.h"
#include "codec/share_state.h"

/* The versions of a head. A state without a boundary has the first, and no pages. */
#define KBR_SHARE_STATE_PLAIN	0
#define KBR_SHARE_STATE_PAGED	1
/* After a torn write, old pages and new ones together can have more jobs than a table. */
#define KBR_SHARE_LISTED_MAX	(2 * (KBR_SHARE_JOBS_MAX + KBR_SHARE_WAITING_MAX))

/* The states whose jobs a head with a boundary counts */
static const u8 kbr_share_counted[] = { KBR_JOB_AVAILABLE, KBR_JOB_DELAYED, KBR_JOB_REJECTED, KBR_JOB_EXHAUSTED };

void kbr_share_run_put(struct kbr_wire_writer *w, const struct kbr_share_run *run)
{
	kbr_put_s64(w, run->first);
	kbr_put_s16(w, run->count);
	kbr_put_s16(w, run->deliveries);
	kbr_put_s8(w, run->state);
	if (run->state == KBR_JOB_DELAYED)
		kbr_put_s64(w, run->due);
}

void kbr_share_run_read(struct kbr_wire_reader *r, struct kbr_share_run *run)
{
	run->first = kbr_get_s64(r);
	run->count = kbr_get_s16(r);
	run->deliveries = kbr_get_s16(r);
	run->state = kbr_get_s8(r);
	run->due = run->state == KBR_JOB_DELAYED ? kbr_get_s64(r) : KBR_SHARE_NEVER;
}

bool kbr_share_run_get(struct kbr_str *runs, struct kbr_share_run *run)
{
	struct kbr_wire_reader r;

	if (runs->len <= 0)
		return false;
	kbr_wire_reader_init(&r, runs->at, runs->len, false);
	kbr_share_run_read(&r, run);
	if (!r.bad)
		*runs = (struct kbr_str) { (const char *)r.at, kbr_wire_reader_left(&r) };
	return !r.bad;
}

void kbr_share_state_put(struct kbr_wire_writer *w, const struct kbr_share_summary *sum)
{
	u32 i;

	kbr_put_s8(w, sum->boundary ? KBR_SHARE_STATE_PAGED : KBR_SHARE_STATE_PLAIN);
	kbr_put_s32(w, sum->origin.epoch);
	kbr_put_s64(w, sum->origin.start);
	kbr_put_s64(w, sum->next);
	kbr_put_s64(w, sum->totals.accepted);
	kbr_put_s64(w, sum->totals.retries);
	kbr_put_s64(w, sum->totals.dead);
	kbr_put_s64(w, sum->totals.dropped);
	kbr_put_s64(w, sum->totals.redriven);
	kbr_put_s64(w, sum->totals.lost);
	if (!sum->boundary)
		return;
	kbr_put_s64(w, sum->boundary);
	kbr_put_s64(w, sum->rewritten);
	kbr_put_s64(w, sum->start);
	for (i = 0; i < sizeof(kbr_share_counted); i++)
		kbr_put_s32(w, sum->in[kbr_share_counted[i]]);
}

void kbr_share_state_put_start(struct kbr_wire_writer *w, s64 offset)
{
	kbr_share_state_put(w, &(struct kbr_share_summary) { .origin.epoch = -1, .next = offset });
}

/*
 * Count the valid runs at the beginning of @runs in @sum, and remove them. They must rise from offset @first up to
 * @end. With @paged, each lies within one page, and a run without jobs stands for a whole page.
 */
static void kbr_share_runs_count(struct kbr_str *runs, s64 first, s64 end, bool paged, struct kbr_share_summary *sum)
{
	struct kbr_str rest = *runs;
	struct kbr_share_run run;
	s64 span;

	while (kbr_share_run_get(&rest, &run)) {
		span = paged && !run.count ? KBR_SHARE_PAGE : run.count;
		if (!span || span > KBR_SHARE_RUN_MAX || run.first < first || run.first > end - span ||
		    (paged && run.first % KBR_SHARE_PAGE + span > KBR_SHARE_PAGE) ||
		    sum->listed + run.count > KBR_SHARE_LISTED_MAX || run.deliveries > KBR_SHARE_DELIVERIES_MAX ||
		    run.state == KBR_JOB_ACQUIRED || run.state > KBR_JOB_UNREAD)
			return;
		*runs = rest;
		first = run.first + span;
		sum->listed += run.count;
		if (sum->boundary)
			continue;
		sum->start = min(sum->start, run.first);
		sum->count += run.count;
		sum->in[run.state == KBR_JOB_UNREAD ? KBR_JOB_AVAILABLE : run.state] += run.count;
	}
}

static bool kbr_share_state_get_paged(struct kbr_wire_reader *r, struct kbr_share_summary *sum)
{
	u32 i, count;

	sum->boundary = kbr_get_s64(r);
	sum->rewritten = kbr_get_s64(r);
	sum->start = kbr_get_s64(r);
	for (i = 0; i < sizeof(kbr_share_counted); i++) {
		count = kbr_get_s32(r);
		if (count > KBR_SHARE_LISTED_MAX)
			return false;
		sum->in[kbr_share_counted[i]] = count;
		sum->count += count;
	}
	return sum->boundary > 0 && sum->boundary <= sum->next && !(sum->boundary % KBR_SHARE_PAGE) &&
	       sum->rewritten >= 0 && sum->rewritten <= sum->boundary && sum->start >= 0 && sum->start <= sum->next;
}

int kbr_share_state_check(const struct kbr_str *state, struct kbr_share_summary *sum)
{
	struct kbr_wire_reader r;
	struct kbr_str rest;
	u8 version;

	memset(sum, 0, sizeof(*sum));
	if (state->len <= 0)
		return -ENODATA;
	kbr_wire_reader_init(&r, state->at, state->len, false);
	version = kbr_get_s8(&r);
	sum->origin.epoch = kbr_get_s32(&r);
	sum->origin.start = kbr_get_s64(&r);
	sum->next = kbr_get_s64(&r);
	sum->start = sum->next;
	sum->totals.accepted = kbr_get_s64(&r);
	sum->totals.retries = kbr_get_s64(&r);
	sum->totals.dead = kbr_get_s64(&r);
	sum->totals.dropped = kbr_get_s64(&r);
	sum->totals.redriven = kbr_get_s64(&r);
	sum->totals.lost = kbr_get_s64(&r);
	if (version > KBR_SHARE_STATE_PAGED || (version && !kbr_share_state_get_paged(&r, sum)) || r.bad ||
	    sum->next < 0 || sum->origin.start < 0)
		return -EBADMSG;
	rest = (struct kbr_str) { (const char *)r.at, kbr_wire_reader_left(&r) };
	sum->runs = rest;
	kbr_share_runs_count(&rest, sum->boundary, sum->next, false, sum);
	sum->runs.len -= rest.len;
	sum->paged = rest;
	kbr_share_runs_count(&rest, 0, sum->boundary, true, sum);
	return rest.len ? -EBADMSG : 0;
}

int kbr_share_page_check(const struct kbr_str *runs, s64 first)
{
	struct kbr_share_summary sum = {};
	struct kbr_str rest = *runs;

	if (first < 0 || first % KBR_SHARE_PAGE || first > S64_MAX - KBR_SHARE_PAGE)
		return -EBADMSG;
	kbr_share_runs_count(&rest, first, first + KBR_SHARE_PAGE, false, &sum);
	return rest.len ? -EBADMSG : (int)sum.listed;
}
