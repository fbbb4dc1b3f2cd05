// SPDX-License-Identifier: GPL-2.0-only
/* A naive model of the jobs of a share group; see share_model.h. */
#include <errno.h>

#include "share_model.h"

static void become(struct cell *job, u8 state)
{
	job->state = state;
	job->holder = 0;
	job->recheck = false;
	job->due = KBR_SHARE_NEVER;
}

static void finish(struct model *m, struct cell *job)
{
	if (job->keyed)
		job->unstored |= MODEL_UNSENT;
	if (job->unexamined && m->ordered)
		m->unstored |= MODEL_UNSENT;
	become(job, KBR_JOB_FINISHED);
	job->deliveries = 0;
	job->keyed = false;
	job->unexamined = false;
}

static bool is_dying(const struct cell *job)
{
	return job->state == KBR_JOB_REJECTED || job->state == KBR_JOB_EXHAUSTED;
}

/* Count the jobs that are @locked in the sense of J14, or the other unfinished ones. */
static u32 count_jobs(struct model *m, bool locked)
{
	u32 count = 0;

	model_for_each(job, m)
		count += job->state != KBR_JOB_FINISHED &&
			 (job->state == KBR_JOB_ACQUIRED) == locked;
	return count;
}

static bool delivers(struct model *m)
{
	return count_jobs(m, true) < m->limit && !m->unstored;
}

/* Count the jobs to which share.partition.max.waiting applies. */
static u32 count_waiting(struct model *m)
{
	u32 count = count_jobs(m, false);

	model_for_each(job, m)
		count -= is_dying(job);
	return count;
}

static bool has_room(struct model *m, s64 more)
{
	return count_waiting(m) + more <= m->waiting_max + 1;
}

static void lock(struct cell *job, const struct kbr_share_actor *by)
{
	become(job, KBR_JOB_ACQUIRED);
	job->holder = by->holder;
	if (by->lock_ms)
		job->due = by->now + by->lock_ms;
}

/* J9 */
static void postpone(struct cell *job, u32 delay_ms, const struct kbr_share_actor *by)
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
static void give_up(struct model *m, struct cell *job, u8 state, const struct kbr_share_actor *by)
{
	if (by->rules->dead_letters) {
		become(job, state);
		job->due = by->now;
	} else {
		finish(m, job);
		m->totals.dropped++;
	}
}

static void fail(struct model *m, struct cell *job, u32 delay_ms, const struct kbr_share_actor *by)
{
	if (job->deliveries >= by->rules->delivery_limit)
		give_up(m, job, KBR_JOB_EXHAUSTED, by);
	else
		postpone(job, delay_ms, by);
}

void model_init(struct model *m, s64 start)
{
	*m = (struct model){ .next = start };
	model_for_each(job, m) {
		job->offset = start++;
		become(job, KBR_JOB_FINISHED);
	}
}

void model_order(struct model *m, bool ordered)
{
	if (m->ordered == ordered)
		return;
	m->ordered = ordered;
	m->plain = 0;
	m->unstored |= ordered ? MODEL_UNSENT : 0;
	model_for_each(job, m) {
		job->keyed = false;
		if (job->state == KBR_JOB_ACQUIRED)
			m->held_last = job->offset;
		job->unexamined = job->state == KBR_JOB_UNREAD || (ordered && job->state != KBR_JOB_FINISHED);
	}
}

u32 model_blocked(struct model *m, bool blocked[MODEL_OFFSETS])
{
	bool taken[MODEL_KEYS] = {};
	u32 count = 0;

	model_for_each(job, m)
		taken[job->key] |= job->keyed && job->state == KBR_JOB_ACQUIRED;
	model_for_each(job, m) {
		taken[job->key] |= job->unstored;
		blocked[job - m->cell] = job->keyed && job->state == KBR_JOB_AVAILABLE && taken[job->key];
		count += blocked[job - m->cell];
		taken[job->key] |= job->keyed;
	}
	return count;
}

s64 model_unexamined(struct model *m)
{
	model_for_each(job, m)
		if (job->unexamined)
			return job->offset;
	return !delivers(m) || !has_room(m, 1) ? KBR_SHARE_NEVER : m->plain > m->next ? m->plain : m->next;
}

bool model_examine(struct model *m, s64 offset, s64 due)
{
	struct cell *job = model_cell(m, offset);
	bool unread = offset >= m->next || job->state == KBR_JOB_UNREAD;

	if (offset >= m->next && !has_room(m, offset - m->next + 1))
		return false;
	while (m->next <= offset)
		become(model_cell(m, m->next++), KBR_JOB_AVAILABLE);
	if (unread) {
		become(job, due == KBR_SHARE_NEVER ? KBR_JOB_AVAILABLE : KBR_JOB_DELAYED);
		job->due = due;
	}
	job->unexamined = false;
	job->keyed = m->ordered && job->key;
	return true;
}

s64 model_peek(struct model *m, s64 from, u16 *deliveries)
{
	bool blocked[MODEL_OFFSETS];

	if (!delivers(m))
		return KBR_SHARE_NEVER;
	model_for_each(job, m)
		if (job->unexamined && job->offset <= m->held_last)
			return KBR_SHARE_NEVER;
	model_blocked(m, blocked);
	model_for_each(job, m) {
		*deliveries = job->deliveries;
		if (job->unexamined)
			break;
		if (job->offset >= from && ((job->state == KBR_JOB_AVAILABLE && !blocked[job - m->cell]) ||
					    (job->offset == m->next && m->next < m->plain && has_room(m, 1))))
			return job->offset;
	}
	return KBR_SHARE_NEVER;
}

void model_acquire(struct model *m, s64 offset, const struct kbr_share_actor *by)
{
	struct cell *job = model_cell(m, offset);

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
		if (job->offset < first || job->offset >= end)
			continue;
		job->gone |= job->offset <= m->next;
		if (job->state == KBR_JOB_ACQUIRED) {
			job->unexamined = false;
			continue;
		}
		removed += job->state != KBR_JOB_FINISHED || job->offset == m->next;
		m->next += job->offset == m->next;
		finish(m, job);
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

static void give_back(struct model *m, struct cell *job)
{
	m->totals.retries -= --job->deliveries > 0;
	become(job, KBR_JOB_AVAILABLE);
}

static void ack_one(struct model *m, struct cell *job, u8 type, u32 delay_ms, const struct kbr_share_actor *by)
{
	if (type == KBR_SHARE_RELEASE) {
		fail(m, job, delay_ms, by);
	} else if (type == KBR_SHARE_REJECT) {
		give_up(m, job, KBR_JOB_REJECTED, by);
	} else if (type == KBR_SHARE_RENEW) {
		lock(job, by);
	} else if (type == KBR_SHARE_RETURN || type == KBR_SHARE_LATER) {
		give_back(m, job);
		if (type == KBR_SHARE_LATER && delay_ms)
			postpone(job, delay_ms, by);
	} else {
		m->totals.accepted += type == KBR_SHARE_ACCEPT;
		finish(m, job);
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
			if (offset >= m->next || (type > KBR_SHARE_RETURN && type != KBR_SHARE_LATER))
				faults |= MODEL_MALFORMED;
			if (offset < m->next && model_cell(m, offset)->holder != by->holder)
				faults |= MODEL_NOT_HELD;
			if (!faults)
				ack_one(&after, model_cell(&after, offset), type, ack->delay_ms, by);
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
		if (job->due > by->now || is_dying(job))
			continue;
		job->unexamined |= job->recheck;
		job->keyed &= !job->recheck;
		if (job->state == KBR_JOB_ACQUIRED)
			fail(m, job, 0, by);
		else
			become(job, job->recheck ? KBR_JOB_UNREAD : KBR_JOB_AVAILABLE);
		any = true;
	}
	return any;
}

void model_archive(struct model *m, s64 offset, bool written)
{
	struct cell *job = model_cell(m, offset);

	if (!is_dying(job))
		return;
	finish(m, job);
	m->totals.dead += written;
	m->totals.dropped += !written;
}

void model_reject(struct model *m, s64 offset, const struct kbr_share_actor *by)
{
	give_up(m, model_cell(m, offset), KBR_JOB_REJECTED, by);
}

int model_redrive(struct model *m, s64 offset)
{
	if (offset >= m->next || model_cell(m, offset)->state != KBR_JOB_FINISHED)
		return -EALREADY;
	if (!has_room(m, 2))
		return -ENOBUFS;
	become(model_cell(m, offset), KBR_JOB_UNREAD);
	model_cell(m, offset)->unexamined = true;
	m->totals.redriven++;
	return 0;
}

int model_cancel(struct model *m, s64 first, s64 end, bool counted)
{
	int err = -EALREADY;

	if (first > m->next &&
	    count_waiting(m) + count_jobs(m, true) + (first - m->next) > m->waiting_max + m->limit)
		return -ENOBUFS;
	for (; m->next < end; m->next++) {
		become(model_cell(m, m->next), KBR_JOB_UNREAD);
		model_cell(m, m->next)->unexamined = true;
	}
	model_for_each(job, m) {
		if (job->offset < first || job->offset >= end || job->state == KBR_JOB_FINISHED)
			continue;
		finish(m, job);
		m->totals.dropped += counted;
		err = 0;
	}
	return err;
}

int model_revoke(struct model *m, s64 first, s64 end)
{
	int err = -EALREADY;

	model_for_each(job, m) {
		if (job->offset < first || job->offset >= end ||
		    (job->state != KBR_JOB_ACQUIRED && job->state != KBR_JOB_DELAYED && job->state != KBR_JOB_UNREAD))
			continue;
		if (job->state == KBR_JOB_ACQUIRED)
			give_back(m, job);
		become(job, KBR_JOB_AVAILABLE);
		err = 0;
	}
	return err;
}

void model_cut(struct model *m, s64 end)
{
	model_for_each(job, m)
		if (job->offset >= end)
			finish(m, job);
	if (m->next > end)
		m->next = end;
}

static u8 after_write(u8 unstored, bool confirmed)
{
	return confirmed ? unstored & MODEL_UNSENT : unstored ? MODEL_SENT : 0;
}

void model_write(struct model *m, bool confirmed)
{
	m->unstored = after_write(m->unstored, confirmed);
	model_for_each(job, m)
		job->unstored = after_write(job->unstored, confirmed);
}
