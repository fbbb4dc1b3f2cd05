// SPDX-License-Identifier: GPL-2.0-only
/*
 * The workers of a simulated cluster, and the checks of their jobs; see sim_queue.h. A worker stays at its
 * node when that no longer leads, so a leader that was replaced without its knowledge goes on delivering.
 */
#include "tests/sim/sim_queue.h"

static struct sim_jobs *sim_jobs_of(struct sim *s, unsigned int p)
{
	struct sim_jobs *jobs = &s->queues->jobs[p];

	if (jobs->nth != s->part[p].nth) {
		memset(jobs, 0, sizeof(*jobs));
		jobs->nth = s->part[p].nth;
	}
	return jobs;
}

static struct kbr_partition *sim_worker_part(struct sim *s, const struct sim_worker *w)
{
	return s->node[w->at].replica[w->part].part;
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

static void sim_worker_hold(struct sim *s, struct sim_worker *w, s64 offset)
{
	s32 epoch = kbr_partition_leader_epoch(sim_worker_part(s, w));
	struct sim_jobs *jobs = sim_jobs_of(s, w->part);
	s64 at = sim_at(w->at, w->part);

	sim_trace(s, "job", at, offset, epoch);
	if (!sim_expect(s, w->count < SIM_HELD_MAX, "a worker gets too many jobs", at, offset, 0))
		return;
	w->held[w->count++] = offset;
	if (offset >= SIM_RECORDS_MAX)
		return;
	sim_expect(s, !jobs->stored[offset] || epoch + 1 < jobs->stored[offset],
		   "a job is delivered after its acceptance was stored", at, offset, epoch);
	s->queues->counts.again += jobs->accepted[offset];
	jobs->delivered[offset] = true;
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

	if (sim_below(s, 2))
		sim_worker_fetch(s, w, most);
	else
		sim_worker_copy(s, w, most);
}

/* ---- acknowledging ---- */

static void sim_worker_ack(struct sim *s, struct sim_worker *w, u8 type)
{
	s64 *held = &w->held[sim_below(s, w->count)], offset = *held;
	const struct kbr_share_ack ack = { .first = offset, .last = offset, .type = type };
	int err = kbr_share_holder_ack(w->holder, 0, &ack, 1);

	sim_trace(s, type == KBR_SHARE_ACCEPT ? "accept" : "release", sim_at(w->at, w->part), offset, err);
	*held = w->held[--w->count];
	if (err || type != KBR_SHARE_ACCEPT || offset >= SIM_RECORDS_MAX)
		return;
	sim_jobs_of(s, w->part)->accepted[offset] = true;
	w->unstored[offset] = kbr_partition_leader_epoch(sim_worker_part(s, w)) + 1;
}

static void sim_worker_sync(struct sim *s, struct sim_worker *w)
{
	struct sim_jobs *jobs = sim_jobs_of(s, w->part);
	int fate = kbr_share_holder_stored(w->holder);
	unsigned int offset;

	if (!fate || !memchr_inv(w->unstored, 0, sizeof(w->unstored)))
		return;
	sim_trace(s, "stored", sim_at(w->at, w->part), fate, 0);
	for (offset = 0; fate > 0 && offset < SIM_RECORDS_MAX; offset++) {
		jobs->stored[offset] = min_not_zero(jobs->stored[offset], w->unstored[offset]);
		s->queues->counts.stored += w->unstored[offset] && !s->calm;
	}
	memset(w->unstored, 0, sizeof(w->unstored));
}

static void sim_worker_act(struct sim *s, struct sim_worker *w)
{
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

void sim_workers_check(struct sim *s, unsigned int p)
{
	const struct sim_jobs *jobs = sim_jobs_of(s, p);
	bool begun = !s->queues->latest;
	const struct sim_txn *txn;
	s64 offset;
	u32 value;

	for (offset = 0; offset < SIM_RECORDS_MAX; offset++) {
		value = s->part[p].record[offset].value;
		txn = value <= s->values ? s->txns->of[value] : NULL;
		begun |= jobs->delivered[offset];
		if (value > s->values || (txn && txn->hidden))
			sim_expect(s, !jobs->delivered[offset], "a marker or an aborted record is a job", p, offset, 0);
		else if (value && begun && offset >= jobs->start)
			sim_expect(s, jobs->accepted[offset], "a job is lost", p, offset, jobs->delivered[offset]);
	}
}
