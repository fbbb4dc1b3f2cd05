// SPDX-License-Identifier: GPL-2.0-only
/* The jobs of a share group and their stored state: random steps beside share_model.h, and the limits. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <linux/kbroker.h>

#include "base/limits.h"
#include "codec/share_state.h"
#include "share_model.h"
#include "tap.h"

#define ROUNDS		100
#define STEPS		400
/* A step reaches no further beyond the next offset. */
#define REACH		16
#define WALL_MS		1800000000000

struct twins {
	struct kbr_share_table table;
	struct model model;
	struct kbr_share_rules rules;
	struct kbr_share_actor by;
	s64 wall_ms;
};

static s64 below(s64 n)
{
	return tap_random_below(n);
}

/* Mostly an offset with a job, or near the next one */
static s64 pick_offset(const struct twins *w)
{
	s64 base = w->model.cell[0].offset;

	if (w->table.count && below(3))
		return w->table.jobs[below(w->table.count)].offset;
	return below(2) ? w->model.next + below(2) : base + below(w->model.next - base + 1);
}

static bool compare(struct twins *w)
{
	const struct kbr_share_table *t = &w->table;
	u32 in[KBR_JOB_STATES] = {}, n = 0;
	s64 start = w->model.next;

	model_for_each(job, &w->model) {
		if (!expect_eq(kbr_share_table_find(t, job->offset), n))
			return false;
		if (job->state == KBR_JOB_FINISHED)
			continue;
		if (!(expect(n < t->count) && expect_eq(t->jobs[n].offset, job->offset) &&
		      expect_eq(t->jobs[n].state, job->state) && expect_eq(t->jobs[n].holder, job->holder) &&
		      expect_eq(t->jobs[n].deliveries, job->deliveries) && expect_eq(t->jobs[n].due, job->due) &&
		      expect(t->due <= job->due)))
			return false;
		in[job->state]++;
		if (!n++)
			start = job->offset;
	}
	return expect_eq(t->count, n) && expect_eq(t->next, w->model.next) &&
	       expect_eq(kbr_share_table_start(t), start) && expect_bytes(t->in, sizeof(in), in, sizeof(in)) &&
	       expect_bytes(&t->totals, sizeof(t->totals), &w->model.totals, sizeof(t->totals));
}

/* The array has no spare room, so that the sanitizer sees an entry too many. */
static void step_configure(struct twins *w)
{
	struct kbr_share_table *t = &w->table;

	w->rules = (struct kbr_share_rules){ 1 + below(7), 5 * below(3), below(50), below(3) };
	t->limit = 1 + below(24);
	t->jobs = realloc(t->jobs, (t->count > t->limit ? t->count : t->limit) * sizeof(*t->jobs));
	w->model.limit = t->limit;
}

static void step_acquire(struct twins *w)
{
	s64 offset = below(4) ? 0 : pick_offset(w), wanted;
	u16 deliveries, modelled;

	for (int n = 1 + below(5); n; n--, offset++) {
		wanted = model_peek(&w->model, offset, &modelled);
		offset = kbr_share_table_peek(&w->table, offset, &deliveries);
		if (!expect_eq(offset, wanted) || offset == KBR_SHARE_NEVER)
			return;
		expect_eq(deliveries, modelled);
		kbr_share_table_acquire(&w->table, offset, &w->by);
		model_acquire(&w->model, offset, &w->by);
	}
}

static u8 pick_type(void)
{
	return below(2) ? KBR_SHARE_RELEASE : below(KBR_SHARE_RETURN + 1 + !below(5));
}

/* Ranges that the holder holds, of which one may be spoilt */
static void step_ack(struct twins *w)
{
	s64 from = below(2) ? kbr_share_table_start(&w->table) : below(4) ? 0 : pick_offset(w) - 1;
	struct kbr_share_ack acks[MODEL_OFFSETS], *spoilt;
	u8 types[2 * MODEL_OFFSETS];
	int err, faults;
	u32 n = 0;

	for (size_t i = 0; i < sizeof(types); i++)
		types[i] = pick_type();
	model_for_each(job, &w->model) {
		if (job->holder != w->by.holder || !below(3))
			continue;
		if (n && acks[n - 1].last + 1 == job->offset && below(4)) {
			acks[n - 1].last++;
			continue;
		}
		acks[n] = (struct kbr_share_ack){ job->offset, job->offset, below(2) ? types + n : NULL, pick_type(),
						  below(5) ? 0 : below(30) };
		n++;
	}
	if (n && !below(4)) {
		spoilt = &acks[below(n)];
		*(below(2) ? &spoilt->first : &spoilt->last) = pick_offset(w);
	}
	faults = model_ack(&w->model, acks, n, from, &w->by);
	err = kbr_share_table_ack(&w->table, acks, n, from, &w->by);
	if (faults == (MODEL_MALFORMED | MODEL_NOT_HELD))
		expect(err == -EPROTO || err == -ENOLCK);
	else
		expect_eq(err, faults == MODEL_MALFORMED ? -EPROTO : faults ? -ENOLCK : 0);
}

static void step_release(struct twins *w)
{
	expect_eq(kbr_share_table_release(&w->table, &w->by), model_release(&w->model, &w->by));
}

static void step_expire(struct twins *w)
{
	w->by.now += below(10) ? below(15) : 1000;
	expect_eq(kbr_share_table_expire(&w->table, &w->by), model_expire(&w->model, &w->by));
	/* Otherwise the caller's timer would spin. */
	expect(w->table.due > w->by.now);
}

static void step_dead_letter(struct twins *w)
{
	s64 offset = pick_offset(w);
	bool written = below(2);

	if (below(3)) {
		kbr_share_table_archive(&w->table, offset, written);
		model_archive(&w->model, offset, written);
	} else {
		kbr_share_table_retry(&w->table, offset, &w->by);
		model_retry(&w->model, offset, &w->by);
	}
}

static void step_redrive(struct twins *w)
{
	s64 offset = pick_offset(w);

	expect_eq(kbr_share_table_redrive(&w->table, offset), model_redrive(&w->model, offset));
}

static void step_change_log(struct twins *w)
{
	s64 offset = pick_offset(w), end = offset + below(5);

	if (below(2)) {
		kbr_share_table_skip(&w->table, offset, end);
		model_skip(&w->model, offset, end);
	} else if (below(2)) {
		expect_eq(kbr_share_table_trim(&w->table, end), model_trim(&w->model, end));
	} else {
		kbr_share_table_cut(&w->table, end);
		model_cut(&w->model, end);
	}
}

/* Replace @t with what a leader loads at @now; its wall clock is at @now + @to_wall. */
static void reload(struct kbr_share_table *t, s64 from_wall, s64 now, s64 to_wall)
{
	const struct kbr_share_origin origin = { below(100) - 1, below(1LL << 40) };
	struct kbr_share_summary sum;
	struct kbr_wire_writer out;
	struct kbr_str state;

	kbr_wire_writer_init(&out, KBR_SHARE_STATE_BYTES_MAX, false);
	kbr_share_state_put(&out, t, &origin, from_wall);
	state = (struct kbr_str){ (const char *)out.buf, out.len };
	if (expect_eq(out.err, 0) && expect_eq(kbr_share_state_check(&state, &sum), 0) &&
	    expect_eq(sum.count, t->count)) {
		memset(t->jobs, 0xff, t->count * sizeof(*t->jobs));
		*t = (struct kbr_share_table){ .jobs = t->jobs, .limit = t->limit, .due = KBR_SHARE_NEVER };
		kbr_share_state_get(&state, t, now, to_wall);
		expect(sum.origin.epoch == origin.epoch && sum.origin.start == origin.start);
		expect(sum.start == kbr_share_table_start(t) && sum.next == t->next);
		expect_bytes(sum.in, sizeof(sum.in), t->in, sizeof(t->in));
	}
	state.len--;
	expect_eq(kbr_share_state_check(&state, &sum), -EBADMSG);
	kbr_wire_writer_free(&out);
}

static void step_reload(struct twins *w)
{
	s64 shift = below(100000) - w->by.now;

	w->by.now += shift + below(10);
	reload(&w->table, w->wall_ms, w->by.now, w->wall_ms - shift);
	model_reload(&w->model, shift);
	w->wall_ms -= shift;
	step_expire(w);
}

static bool run_round(struct twins *w, int round)
{
	static const struct {
		const char *name;
		void (*run)(struct twins *w);
		int percent;
	} steps[] = {
		{ "acquire", step_acquire, 28 }, { "ack", step_ack, 25 }, { "release", step_release, 6 },
		{ "expire", step_expire, 15 }, { "dead letter", step_dead_letter, 12 }, { "redrive", step_redrive, 5 },
		{ "log", step_change_log, 4 }, { "reload", step_reload, 3 }, { "configure", step_configure, 2 },
	};

	step_configure(w);
	for (int n = 0; n < STEPS && w->model.next < w->model.cell[MODEL_OFFSETS - REACH].offset; n++) {
		int i = 0;

		for (int dice = below(100); dice >= steps[i].percent; i++)
			dice -= steps[i].percent;
		tap_context("round %d, step %d: %s", round, n, steps[i].name);
		w->by.holder = 1 + below(3);
		w->by.lock_ms = 20 * below(3);
		steps[i].run(w);
		if (!compare(w))
			return false;
	}
	return true;
}

static void share_random_steps(void)
{
	static const s64 starts[] = { 0, (1LL << 32) - 20, S64_MAX - MODEL_OFFSETS };
	bool same = true;

	for (int round = 0; same && round < ROUNDS; round++) {
		struct twins w = { .table.next = starts[round % 3], .by.rules = &w.rules, .wall_ms = WALL_MS };

		model_init(&w.model, w.table.next, 0);
		same = run_round(&w, round);
		free(w.table.jobs);
	}
}

static void share_endless_failures(void)
{
	const struct kbr_share_rules rules = { 5, 1 << 20, KBROKER_ACK_DELAY_MS_MAX, true };
	struct kbr_share_actor by = { .rules = &rules, .holder = 1 };
	struct kbr_share_job job;
	struct kbr_share_table t = { .jobs = &job, .limit = 1 };

	for (int n = 0; n < 70000; n++) {
		by.now += rules.backoff_max_ms;
		kbr_share_table_expire(&t, &by);
		kbr_share_table_acquire(&t, 0, &by);
		kbr_share_table_release(&t, &by);
		kbr_share_table_retry(&t, 0, &by);
		if (n > 20 && !expect_eq(job.due, by.now + rules.backoff_max_ms))
			return;
	}
	/* The wall clock was set back to 1970. */
	reload(&t, WALL_MS, 0, 0);
	expect_eq(job.deliveries, KBR_SHARE_DELIVERIES_MAX);
	expect_eq(job.due, KBROKER_ACK_DELAY_MS_MAX);
}

static void share_largest_state(void)
{
	static struct kbr_share_job jobs[KBR_SHARE_JOBS_MAX];
	struct kbr_share_table t = { .jobs = jobs, .limit = KBR_SHARE_JOBS_MAX };
	const struct kbr_share_rules rules = { .delivery_limit = 5 };
	const struct kbr_share_actor by = { .rules = &rules, .holder = 1 };

	for (int n = 0; n < KBR_SHARE_JOBS_MAX; n++) {
		const struct kbr_share_ack ack = { n, n, NULL, KBR_SHARE_RELEASE, 1 + n };

		kbr_share_table_acquire(&t, n, &by);
		kbr_share_table_ack(&t, &ack, 1, 0, &by);
	}
	reload(&t, WALL_MS, 0, WALL_MS);
	expect_eq(t.in[KBR_JOB_DELAYED], KBR_SHARE_JOBS_MAX);
}

static void share_start_only(void)
{
	struct kbr_share_summary sum;
	struct kbr_wire_writer out;

	expect_eq(kbr_share_state_check(&(struct kbr_str){ "", 0 }, &sum), -ENODATA);
	kbr_wire_writer_init(&out, KBR_SHARE_STATE_BYTES_MAX, false);
	kbr_share_state_put_start(&out, 42);
	expect_eq(kbr_share_state_check(&(struct kbr_str){ (const char *)out.buf, out.len }, &sum), 0);
	expect(sum.start == 42 && sum.next == 42 && !sum.count && sum.origin.epoch == -1);
	kbr_wire_writer_free(&out);
}

const struct tap_case share_table_cases[] = {
	{ "share table: random steps agree with the model", share_random_steps },
	{ "share table: the count and the pause of a job that always fails do not overflow", share_endless_failures },
	{ "share table: the largest state fits", share_largest_state },
	{ "share table: states without jobs", share_start_only },
	{ NULL, NULL }
};
