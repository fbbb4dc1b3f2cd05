// SPDX-License-Identifier: GPL-2.0-only
/*
 * The workers of a simulated cluster; see sim_queue.h. A worker stays at its node when that no longer leads, so
 * a leader that was replaced without its knowledge goes on delivering.
 */
#include "tests/sim/sim_queue.h"

static struct kbr_partition *sim_worker_part(struct sim *s, const struct sim_worker *w)
{
	return s->node[w->at].replica[w->part].part;
}

/* The way of devices. Unlike Kafka's, it fails for a job that is finished. */
static int sim_worker_apply(struct sim_worker *w, const struct kbr_share_ack *ack)
{
	int err;

	kbr_queue_lock(w->holder->queue);
	err = kbr_share_holder_apply(w->holder, 0, ack, 0);
	kbr_queue_unlock(w->holder->queue);
	return err;
}

static void sim_worker_open(struct sim *s, struct sim_worker *w)
{
	const struct kbr_str group = { SIM_QUEUE_GROUP, strlen(SIM_QUEUE_GROUP) };
	const struct kbr_share_who who = { .node = w->at + 1 };
	struct kbr_share_holder *holder;

	holder = kbr_share_holder_open(sim_worker_part(s, w)->topic, &group, &who, KBR_HOLDER_NONE);
	if (!sim_expect(s, !IS_ERR(holder), "a worker is refused", sim_at(w->at, w->part), PTR_ERR(holder), 0))
		return;
	w->holder = holder;
	w->nth = s->part[w->part].nth;
	w->count = 0;
	memset(w->unstored, 0, sizeof(w->unstored));
	w->promise.type = 0;
	/* The report of a device's open() creates the group, and gives it the topic. */
	holder->queue->report.workers = 1;
	holder->queue->report.wanted++;
}

void sim_worker_close(struct sim_worker *w)
{
	if (w->holder)
		kbr_share_holder_close(w->holder);
	w->holder = NULL;
}

/* ---- taking ---- */

/* A key has one job running at most, so @w must have lost any other job with the key of @offset. */
static void sim_worker_check_alone(struct sim *s, struct sim_worker *w, s64 offset)
{
	u8 key = sim_jobs_key(s, w->part, offset);
	struct kbr_share_ack renew = { .type = KBR_SHARE_RENEW };
	unsigned int n;

	for (n = 0; key && n < w->count; n++) {
		renew.first = w->held[n];
		renew.last = renew.first;
		if (renew.first != offset && sim_jobs_key(s, w->part, renew.first) == key)
			sim_expect(s, sim_worker_apply(w, &renew), "two jobs of a key run at once",
				   sim_at(w->at, w->part), offset, renew.first);
	}
}

static void sim_worker_hold(struct sim *s, struct sim_worker *w, s64 offset)
{
	s32 epoch = kbr_partition_leader_epoch(sim_worker_part(s, w));
	struct sim_worker *other = s->queues->worker[w->at];
	s64 at = sim_at(w->at, w->part);

	sim_trace(s, "job", at, offset, epoch);
	if (!sim_expect(s, w->count < SIM_HELD_MAX, "a worker gets too many jobs", at, offset, 0))
		return;
	w->held[w->count++] = offset;
	if (offset >= SIM_RECORDS_MAX)
		return;
	sim_jobs_deliver(s, w->at, w->part, offset, epoch);
	for (; s->queues->ordered && other < s->queues->worker[w->at] + SIM_PARTS * SIM_WORKERS; other++)
		if (other->holder && other->holder->queue == w->holder->queue)
			sim_worker_check_alone(s, other, offset);
}

/* The way of Kafka's clients */
static void sim_worker_fetch(struct sim *s, struct sim_worker *w, u32 most)
{
	struct kbr_share_range ranges[2], *range;
	struct kbr_share_fetch fetch = {
		.records_max = most,
		.bytes_max = sim_below(s, 2) ? 1 : 2000,
		.first = true,
		.ranges = ranges,
		.room = ARRAY_SIZE(ranges),
	};
	s64 offset;

	if (kbr_share_holder_fetch(w->holder, 0, &fetch) <= 0)
		return;
	kbr_log_unmap(&fetch.slice);
	for (range = ranges; range < ranges + fetch.count; range++)
		for (offset = range->first; offset <= range->last; offset++)
			sim_worker_hold(s, w, offset);
}

/* The way of devices */
static void sim_worker_copy(struct sim *s, struct sim_worker *w, u32 most)
{
	const struct kbr_share_take take = { most, SIM_BUF, sim_below(s, 4) ? 0 : 100 };
	struct kbr_queue *queue = w->holder->queue;
	struct kbr_wire_writer buf;
	struct kbr_wire_reader r;
	struct kbr_job job;
	u32 value;
	int count;

	kbr_wire_writer_init(&buf, SIM_BUF, false);
	kbr_queue_lock(queue);
	count = kbr_queue_take(queue, w->holder->id, &take, &buf);
	kbr_queue_unlock(queue);
	kbr_wire_reader_init(&r, buf.buf, buf.len, false);
	while (count-- > 0 && sim_expect(s, kbr_job_get(&r, &job) && job.rec.value_len >= sizeof(value),
					 "a job is malformed", sim_at(w->at, w->part), count, 0)) {
		memcpy(&value, job.rec.value, sizeof(value));
		sim_reader_expect(s, w->part, job.rec.offset, value);
		sim_worker_hold(s, w, job.rec.offset);
	}
	kbr_wire_writer_free(&buf);
}

static void sim_worker_take(struct sim *s, struct sim_worker *w)
{
	u32 most = 1 + sim_below(s, SIM_HELD_MAX - w->count);

	/* The checks need the keys of all records that this leader can deliver. */
	if (sim_leads(&s->node[w->at], w->part) && sim_is_current(s, w->at, w->part))
		sim_reader_read(s, w->at, w->part);
	if (sim_below(s, 2))
		sim_worker_fetch(s, w, most);
	else
		sim_worker_copy(s, w, most);
}

/* ---- acknowledging ---- */

static u16 sim_worker_epoch(struct sim *s, const struct sim_worker *w)
{
	return kbr_partition_leader_epoch(sim_worker_part(s, w)) + 1;
}

/* Choose one of the jobs that @w holds, and forget it. */
static struct kbr_share_ack sim_worker_choose(struct sim *s, struct sim_worker *w, u8 type)
{
	s64 *held = &w->held[sim_below(s, w->count)], offset = *held;

	*held = w->held[--w->count];
	return (struct kbr_share_ack) { .first = offset, .last = offset, .type = type };
}

/* The planted bug: finished jobs free their keys at once. */
static void sim_worker_free_keys(struct sim_worker *w)
{
	struct kbr_share_part *sp = xa_load(&w->holder->queue->parts, 0);

	list_splice_tail_init(&sp->table.changed, &sp->table.sent);
	kbr_share_table_stored(&sp->table);
}

static void sim_worker_ack(struct sim *s, struct sim_worker *w, u8 type)
{
	const struct kbr_share_ack ack = sim_worker_choose(s, w, type);
	int err = kbr_share_holder_ack(w->holder, 0, &ack, 1);

	sim_trace(s, type == KBR_SHARE_ACCEPT ? "accept" : "release", sim_at(w->at, w->part), ack.first, err);
	if (err || type != KBR_SHARE_ACCEPT || ack.first >= SIM_RECORDS_MAX)
		return;
	s->queues->advanced |= !sim_jobs_of(s, w->part)->job[ack.first].accepts++;
	w->unstored[ack.first] = sim_worker_epoch(s, w);
	if (s->bug == SIM_BUG_KEY_FREED)
		sim_worker_free_keys(w);
}

static void sim_worker_put_off(struct sim *s, struct sim_worker *w)
{
	struct kbr_share_ack ack = sim_worker_choose(s, w, KBR_SHARE_LATER);
	s64 until = sim_jobs_delay(s, SIM_DELAY_MS);
	int err;

	ack.delay_ms = until - s->now;
	err = sim_worker_apply(w, &ack);
	sim_trace(s, "later", sim_at(w->at, w->part), ack.first, err ?: ack.delay_ms);
	if (!err && ack.first < SIM_RECORDS_MAX)
		w->promise = (struct sim_promise) { ack.type, ack.first, sim_worker_epoch(s, w), until };
}

/* Most ranges are short and near the end of the log, where workers hold jobs. Some span pages. */
static void sim_worker_steer(struct sim *s, struct sim_worker *w, u8 type)
{
	s64 end = min_t(s64, kbr_partition_hw(sim_worker_part(s, w)), SIM_RECORDS_MAX), offset;
	struct sim_job *job = sim_jobs_of(s, w->part)->job;
	struct kbr_share_ack ack = { .type = type };
	int err;

	if (end <= 0)
		return;
	ack.first = end - 1 - sim_below(s, sim_below(s, 2) ? end : min_t(s64, end, 16));
	ack.last = min(ack.first + sim_below(s, sim_below(s, 16) ? 4 : 300), end - 1);
	if (type == KBR_SHARE_REDRIVE) {
		while (ack.first >= 0 && !job[ack.first].accepts)
			ack.first--;
		ack.last = ack.first;
	}
	if (ack.first < 0)
		return;
	err = sim_worker_apply(w, &ack);
	sim_trace(s, type == KBR_SHARE_CANCEL ? "cancel" : type == KBR_SHARE_REVOKE ? "revoke" : "redrive",
		  sim_at(w->at, w->part), ack.first, err ?: ack.last);
	if (err)
		return;
	s->queues->counts.steered++;
	for (offset = ack.first; offset <= ack.last; offset++) {
		job[offset].cancelled |= type == KBR_SHARE_CANCEL;
		job[offset].revoked |= type == KBR_SHARE_REVOKE;
		job[offset].redriven |= type == KBR_SHARE_REDRIVE;
		if (type == KBR_SHARE_CANCEL)
			w->unstored[offset] = sim_worker_epoch(s, w);
	}
	if (type == KBR_SHARE_REDRIVE)
		w->promise = (struct sim_promise) { type, ack.first, .accepts = job[ack.first].accepts };
}

static void sim_worker_keep(struct sim_job *job, const struct sim_promise *promise)
{
	if (promise->type == KBR_SHARE_REDRIVE) {
		job->undone = max(job->undone, promise->accepts);
	} else if (promise->type == KBR_SHARE_LATER) {
		job->put_off = promise->epoch;
		job->until = promise->until;
	}
}

static void sim_worker_sync(struct sim *s, struct sim_worker *w)
{
	struct sim_job *job = sim_jobs_of(s, w->part)->job;
	int fate = kbr_share_holder_stored(w->holder);
	unsigned int offset;

	if (!fate || (!w->promise.type && !memchr_inv(w->unstored, 0, sizeof(w->unstored))))
		return;
	sim_trace(s, "stored", sim_at(w->at, w->part), fate, 0);
	for (offset = 0; fate > 0 && offset < SIM_RECORDS_MAX; offset++) {
		job[offset].stored = min_not_zero(job[offset].stored, w->unstored[offset]);
		s->queues->counts.stored += w->unstored[offset] && !s->calm;
	}
	if (fate > 0)
		sim_worker_keep(&job[w->promise.offset], &w->promise);
	memset(w->unstored, 0, sizeof(w->unstored));
	w->promise.type = 0;
}

static void sim_worker_act(struct sim *s, struct sim_worker *w)
{
	static const u8 steering[] = { KBR_SHARE_CANCEL, KBR_SHARE_REVOKE, KBR_SHARE_REDRIVE };
	unsigned int dice = sim_below(s, 64);

	if (s->calm) {
		do {
			while (w->count)
				sim_worker_ack(s, w, KBR_SHARE_ACCEPT);
			sim_worker_take(s, w);
		} while (w->count && !s->what);
		sim_worker_sync(s, w);
	} else if (!dice) {
		sim_worker_close(w);
	} else if (dice < 16 && w->count < SIM_HELD_MAX) {
		sim_worker_take(s, w);
	} else if (dice < 36 && w->count) {
		sim_worker_ack(s, w, sim_below(s, 4) ? KBR_SHARE_ACCEPT : KBR_SHARE_RELEASE);
	} else if (dice < 39 && w->count && s->queues->timed) {
		sim_worker_put_off(s, w);
	} else if (dice >= 62 && s->queues->steers && sim_opened(&s->node[w->at], w->part)) {
		sim_worker_steer(s, w, steering[sim_below(s, ARRAY_SIZE(steering))]);
	} else {
		sim_worker_sync(s, w);
	}
}

void sim_worker_step(struct sim *s, struct sim_worker *w)
{
	bool leads = sim_leads(&s->node[w->at], w->part) && sim_is_current(s, w->at, w->part);
	struct sim_jobs *jobs = sim_jobs_of(s, w->part);

	if (leads)
		jobs->start = max(jobs->start, kbr_log_start(&sim_worker_part(s, w)->log));
	if (w->nth != jobs->nth)
		sim_worker_close(w);
	if (w->holder)
		sim_worker_act(s, w);
	else if (leads && (s->calm || !sim_below(s, 8)))
		sim_worker_open(s, w);
	sim_queue_hurry(s->node[w->at].broker);
}

/* ---- in the end ---- */

bool sim_workers_are_done(struct sim *s)
{
	struct kbr_share_part *sp;
	struct sim_worker *w;
	unsigned int p;

	for (p = 0; p < SIM_PARTS; p++) {
		w = &s->queues->worker[s->part[p].decided.leader - 1][p];
		sp = w->holder ? xa_load(&w->holder->queue->parts, 0) : NULL;
		if (!sp || !sp->loaded || sp->dirty || sp->sent ||
		    sp->origin.epoch != s->part[p].decided.leader_epoch ||
		    kbr_share_table_start(&sp->table) != kbr_partition_hw(sp->part))
			return false;
	}
	return true;
}
