// SPDX-License-Identifier: GPL-2.0-only
/* A naive model of the jobs of a share group; see share_model.h. */
#include <errno.h>

#include "share_model.h"

static void become(struct kbr_share_job *job, u8 state)
{
	job->state = state;
	job->holder = 0;
	job->due = KBR_SHARE_NEVER;
	if (state == KBR_JOB_FINISHED)
		job->deliveries = 0;
}

static bool has_room(struct model *m)
{
	u32 count = 0;

	model_for_each(job, m)
		count += job->state != KBR_JOB_FINISHED;
	return count < m->limit;
}

static struct kbr_share_job *cell_of(struct model *m, s64 offset)
{
	return &m->cell[offset - m->cell[0].offset];
}

static void lock(struct kbr_share_job *job, const struct kbr_share_actor *by)
{
	become(job, KBR_JOB_ACQUIRED);
	job->holder = by->holder;
	if (by->lock_ms)
		job->due = by->now + by->lock_ms;
}

/* J9 */
static void postpone(struct kbr_share_job *job, u32 delay_ms, const struct kbr_share_actor *by)
{
	s64 pause = 0;

	for (u32 delivery = 2; delivery <= job->deliveries; delivery++) {
		pause = delivery == 2 ? by->rules->backoff_ms : 2 * pause;
		if (pause > by->rules->backoff_max_ms)
			pause = by->rules->backoff_max_ms;
	}
	pause = delay_ms ?: pause;
	become(job, pause ? KBR_JOB_DELAYED : KBR_JOB_AVAILABLE);
	if (pause)
		job->due = by->now + pause;
}

/* J10 */
static void give_up(struct model *m, struct kbr_share_job *job, u8 state, const struct kbr_share_actor *by)
{
	become(job, by->rules->dead_letters ? state : KBR_JOB_FINISHED);
	m->totals.dropped += !by->rules->dead_letters;
}

static void fail(struct model *m, struct kbr_share_job *job, u32 delay_ms, const struct kbr_share_actor *by)
{
	if (job->deliveries >= by->rules->delivery_limit)
		give_up(m, job, KBR_JOB_EXHAUSTED, by);
	else
		postpone(job, delay_ms, by);
}

void model_init(struct model *m, s64 start, u32 limit)
{
	*m = (struct model){ .next = start, .limit = limit };
	model_for_each(job, m) {
		job->offset = start++;
		become(job, KBR_JOB_FINISHED);
	}
}

s64 model_peek(struct model *m, s64 from, u16 *deliveries)
{
	model_for_each(job, m) {
		*deliveries = job->deliveries;
		if (job->offset >= from && (job->state == KBR_JOB_AVAILABLE || (job->offset == m->next && has_room(m))))
			return job->offset;
	}
	return KBR_SHARE_NEVER;
}

void model_acquire(struct model *m, s64 offset, const struct kbr_share_actor *by)
{
	struct kbr_share_job *job = cell_of(m, offset);

	m->next += offset == m->next;
	m->totals.retries += job->deliveries > 0;
	job->deliveries++;
	lock(job, by);
}

/* The log lacks these offsets; returns how many of them were not finished. */
static u64 remove_offsets(struct model *m, s64 first, s64 end)
{
	u64 removed = 0;

	model_for_each(job, m) {
		if (job->offset < first || job->offset >= end || job->state == KBR_JOB_ACQUIRED)
			continue;
		removed += job->state != KBR_JOB_FINISHED || job->offset == m->next;
		m->next += job->offset == m->next;
		become(job, KBR_JOB_FINISHED);
	}
	return removed;
}

void model_skip(struct model *m, s64 first, s64 end)
{
	remove_offsets(m, first, end);
}

u64 model_trim(struct model *m, s64 start)
{
	u64 lost = remove_offsets(m, 0, start);

	m->totals.lost += lost;
	return lost;
}

static void ack_one(struct model *m, struct kbr_share_job *job, u8 type, u32 delay_ms, const struct kbr_share_actor *by)
{
	if (type == KBR_SHARE_RELEASE) {
		fail(m, job, delay_ms, by);
	} else if (type == KBR_SHARE_REJECT) {
		give_up(m, job, KBR_JOB_REJECTED, by);
	} else if (type == KBR_SHARE_RENEW) {
		lock(job, by);
	} else if (type == KBR_SHARE_RETURN) {
		m->totals.retries -= --job->deliveries > 0;
		become(job, KBR_JOB_AVAILABLE);
	} else {
		m->totals.accepted += type == KBR_SHARE_ACCEPT;
		become(job, KBR_JOB_FINISHED);
	}
}

int model_ack(struct model *m, const struct kbr_share_ack *acks, u32 count, s64 from, const struct kbr_share_actor *by)
{
	struct model after = *m;
	int faults = 0;

	for (const struct kbr_share_ack *ack = acks; ack < acks + count; ack++) {
		if (ack->first > ack->last || (ack > acks && ack->first <= ack[-1].last))
			faults |= MODEL_MALFORMED;
		for (s64 offset = ack->first; offset <= ack->last; offset++) {
			u8 type = ack->types ? ack->types[offset - ack->first] : ack->type;

			if (offset < from)
				continue;
			if (offset >= m->next || type > KBR_SHARE_RETURN)
				faults |= MODEL_MALFORMED;
			if (offset < m->next && cell_of(m, offset)->holder != by->holder)
				faults |= MODEL_NOT_HELD;
			if (!faults)
				ack_one(&after, cell_of(&after, offset), type, ack->delay_ms, by);
		}
	}
	if (!faults)
		*m = after;
	return faults;
}

bool model_release(struct model *m, const struct kbr_share_actor *by)
{
	bool any = false;

	model_for_each(job, m) {
		if (job->holder != by->holder)
			continue;
		fail(m, job, 0, by);
		any = true;
	}
	return any;
}

bool model_expire(struct model *m, const struct kbr_share_actor *by)
{
	bool any = false;

	model_for_each(job, m) {
		if (job->due > by->now)
			continue;
		if (job->state == KBR_JOB_ACQUIRED)
			fail(m, job, 0, by);
		else
			become(job, KBR_JOB_AVAILABLE);
		any = true;
	}
	return any;
}

void model_archive(struct model *m, s64 offset, bool written)
{
	struct kbr_share_job *job = cell_of(m, offset);

	if (job->state != KBR_JOB_REJECTED && job->state != KBR_JOB_EXHAUSTED)
		return;
	become(job, KBR_JOB_FINISHED);
	m->totals.dead += written;
	m->totals.dropped += !written;
}

void model_retry(struct model *m, s64 offset, const struct kbr_share_actor *by)
{
	struct kbr_share_job *job = cell_of(m, offset);

	if (job->state != KBR_JOB_EXHAUSTED)
		return;
	postpone(job, 0, by);
	/* It waits at least a second, so that workers do not spin on it. */
	if (job->state == KBR_JOB_AVAILABLE || job->due < by->now + 1000)
		postpone(job, 1000, by);
}

int model_redrive(struct model *m, s64 offset)
{
	if (offset >= m->next || cell_of(m, offset)->state != KBR_JOB_FINISHED)
		return -EALREADY;
	if (!has_room(m))
		return -ENOBUFS;
	become(cell_of(m, offset), KBR_JOB_AVAILABLE);
	m->totals.redriven++;
	return 0;
}

void model_cut(struct model *m, s64 end)
{
	model_for_each(job, m)
		if (job->offset >= end)
			become(job, KBR_JOB_FINISHED);
	if (m->next > end)
		m->next = end;
}

void model_reload(struct model *m, s64 shift)
{
	model_for_each(job, m) {
		if (job->state == KBR_JOB_ACQUIRED) {
			job->deliveries--;
			become(job, KBR_JOB_AVAILABLE);
		} else if (job->state == KBR_JOB_DELAYED) {
			job->due += shift;
		}
	}
}
