// SPDX-License-Identifier: GPL-2.0-only
/* The jobs of a share group and their stored state: random steps beside share_model.h, and the limits. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <linux/kbroker.h>

#include "base/limits.h"
#include "share_disk.h"
#include "tap.h"

#define ROUNDS		60
#define STEPS		500
/* A step reaches no further beyond the next offset. */
#define REACH		48
#define WALL_MS		1800000000000

/**
 * struct twins - a table and its model
 * @table: the table
 * @model: the model
 * @rules: the rules of @by
 * @by: who acts, and when
 * @wall_ms: the difference between the wall clock and that time
 * @disk: the coordinator's records
 * @confirmed: @disk at the last confirmed write, or at the load
 * @write: the write in flight, or empty
 * @written: what @write has to store
 * @cut: where the log was cut, until that is stored; else KBR_SHARE_NEVER
 */
struct twins {
	struct kbr_share_table table;
	struct model model;
	struct kbr_share_rules rules;
	struct kbr_share_actor by;
	s64 wall_ms;
	struct disk disk;
	struct disk_view confirmed;
	struct kbr_wire_writer write;
	struct disk_view written;
	s64 cut;
};

/* How often the rounds have reached the cases that matter most */
static struct {
	unsigned int torn;
	unsigned int blocked;
	unsigned int ordered;
} reached;

static s64 below(s64 n)
{
	return tap_random_below(n);
}

static s64 base_of(const struct twins *w)
{
	return w->model.cell[0].offset;
}

/* Mostly an offset with a job, or near the next one */
static s64 pick_offset(const struct twins *w)
{
	s64 any = base_of(w) + below(w->model.next - base_of(w) + 1);
	const struct kbr_share_job *job = kbr_share_table_find(&w->table, any);

	return job && below(3) ? job->offset : below(2) ? w->model.next + below(2) : any;
}

static bool compare_keys(struct twins *w)
{
	u32 jobs[MODEL_KEYS] = {}, most = 0, count;
	bool blocked[MODEL_OFFSETS];
	s64 offset = -1;

	model_for_each(cell, &w->model)
		if (cell->keyed && ++jobs[cell->key] > most)
			most++;
	count = model_blocked(&w->model, blocked);
	reached.blocked += count > 0;
	return expect_eq(kbr_share_table_busiest(&w->table, &offset), most) &&
	       (!most || expect_eq(jobs[model_cell(&w->model, offset)->key], most)) &&
	       (w->model.unstored || expect_eq(w->table.in[KBR_JOB_BLOCKED], count)) &&
	       expect_eq(kbr_share_table_unexamined(&w->table), model_unexamined(&w->model));
}

static bool compare(struct twins *w)
{
	const struct kbr_share_table *t = &w->table;
	const struct kbr_share_job *job = kbr_share_table_find(t, 0), *dying = kbr_share_table_find_dying(t, 0);
	u32 in[KBR_JOB_STATES] = { [KBR_JOB_FINISHED] = t->in[KBR_JOB_FINISHED] }, n = 0;
	s64 start = w->model.next;

	model_for_each(cell, &w->model) {
		if (cell->state == KBR_JOB_FINISHED)
			continue;
		if (!(expect(job) && expect_eq(job->offset, cell->offset) &&
		      expect_eq(job->state == KBR_JOB_BLOCKED ? KBR_JOB_AVAILABLE : job->state, cell->state) &&
		      expect_eq(job->holder, cell->holder) && expect_eq(job->deliveries, cell->deliveries) &&
		      expect_eq(job->due, cell->due) &&
		      expect(kbr_share_job_dying(job) ? job == dying : t->due <= job->due)))
			return false;
		if (job == dying)
			dying = kbr_share_table_find_dying(t, job->offset + 1);
		in[job->state]++;
		if (!n++)
			start = job->offset;
		job = kbr_share_job_next(job);
	}
	return expect(!job && !dying) && expect_eq(t->count, n) && expect_eq(t->next, w->model.next) &&
	       expect_eq(kbr_share_table_start(t), start) && expect_bytes(t->in, sizeof(in), in, sizeof(in)) &&
	       expect_bytes(&t->totals, sizeof(t->totals), &w->model.totals, sizeof(t->totals)) && compare_keys(w);
}

/* A cluster's level does not fall, so only a table without a waiting limit can stay without one. */
static void step_configure(struct twins *w)
{
	struct model *m = &w->model;
	bool ordered;

	w->rules = (struct kbr_share_rules){ 1 + below(7), 5 * below(3), below(50), below(3) };
	m->limit = 1 + below(below(3) ? 60 : 5);
	m->waiting_max = 1 + below(below(5) ? 1000 : 20);
	w->table.limit = m->limit;
	w->table.waiting_max = m->waiting_max;
	ordered = below(3);
	expect_eq(kbr_share_table_order(&w->table, ordered), ordered && !m->ordered);
	model_order(m, ordered);
}

/* Read up to @records records, as a worker or a share consumer does. */
static void examine(struct twins *w, int records)
{
	struct model *m = &w->model;
	s64 offset, due;
	struct cell *cell;
	u64 key;

	while (records-- && (offset = model_unexamined(m)) < m->cell[MODEL_OFFSETS - REACH].offset) {
		cell = model_cell(m, offset);
		key = m->ordered && cell->key ? (u64)cell->key << 8 | KBR_JOB_KEYED : KBR_JOB_KEYLESS;
		due = cell->delay ? w->by.now + cell->delay : KBR_SHARE_NEVER;
		if (offset >= m->next && !key && due == KBR_SHARE_NEVER) {
			m->plain = offset + 1;
			w->table.plain = m->plain;
		} else {
			expect_eq(kbr_share_table_examine(&w->table, offset, key, due), model_examine(m, offset, due));
		}
	}
}

/*
 * This is the promise of order by key, apart from the model: the earlier jobs of the key are finished on disk, and no
 * later one is held. A job that has lost its record has no key, and the table's caller never delivers it.
 */
static void check_order(struct twins *w, const struct cell *job)
{
	model_for_each(cell, &w->model) {
		if (!w->model.ordered || !job->key || job->gone || cell->key != job->key || cell->gone)
			continue;
		reached.ordered += cell < job;
		if (cell < job)
			expect(cell->state == KBR_JOB_FINISHED && cell->offset < w->confirmed.sum.next &&
			       !w->confirmed.job[cell - w->model.cell].count);
		else
			expect(cell->state != KBR_JOB_ACQUIRED);
	}
}

static void step_acquire(struct twins *w)
{
	s64 offset = below(4) ? 0 : pick_offset(w), wanted;
	u16 deliveries, modelled;

	examine(w, below(4) ? below(10) : w->table.count + 10);
	for (int n = 1 + below(5); n; n--, offset++) {
		wanted = model_peek(&w->model, offset, &modelled);
		offset = kbr_share_table_peek(&w->table, offset, &deliveries);
		if (!expect_eq(offset, wanted) || offset == KBR_SHARE_NEVER)
			return;
		expect_eq(deliveries, modelled);
		check_order(w, model_cell(&w->model, offset));
		kbr_share_table_acquire(&w->table, offset, &w->by);
		model_acquire(&w->model, offset, &w->by);
	}
}

static u8 pick_type(void)
{
	if (below(2))
		return KBR_SHARE_ACCEPT + below(2);
	return below(6) ? below(KBR_SHARE_RETURN + 1) : KBR_SHARE_LATER - !below(5);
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
						  below(3) ? 0 : below(3000) };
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
	w->by.now += below(20) ? below(15) : 1000;
	expect_eq(kbr_share_table_expire(&w->table, &w->by), model_expire(&w->model, &w->by));
	/* Otherwise the caller's timer would spin. */
	expect(w->table.due > w->by.now);
}

static void step_dead_letter(struct twins *w)
{
	s64 offset = pick_offset(w);
	const struct kbr_share_job *job = kbr_share_table_job(&w->table, offset);
	bool written = below(2);

	if (below(3) || !job || job->holder) {
		kbr_share_table_archive(&w->table, offset, written);
		model_archive(&w->model, offset, written);
	} else {
		kbr_share_table_reject(&w->table, offset, &w->by);
		model_reject(&w->model, offset, &w->by);
	}
}

static void step_redrive(struct twins *w)
{
	s64 offset = pick_offset(w);

	expect_eq(kbr_share_table_redrive(&w->table, offset), model_redrive(&w->model, offset));
}

static void step_withdraw(struct twins *w)
{
	s64 first = below(3) ? pick_offset(w) : w->model.next + below(20), end = first + 1 + below(below(5) ? 3 : 20);
	bool counted = below(2);

	if (below(2))
		expect_eq(kbr_share_table_revoke(&w->table, first, end), model_revoke(&w->model, first, end));
	else
		expect_eq(kbr_share_table_cancel(&w->table, first, end, counted),
			  model_cancel(&w->model, first, end, counted));
}

static void step_change_log(struct twins *w)
{
	s64 offset = pick_offset(w), end = offset + below(5);

	if (below(8)) {
		kbr_share_table_pass(&w->table, offset, end, false);
		model_skip(&w->model, offset, end);
	} else {
		expect_eq(kbr_share_table_trim(&w->table, end), model_trim(&w->model, end));
	}
}

/* ---- writes ---- */

static bool stored_alike(const struct disk_view *a, const struct disk_view *b, int i)
{
	const struct kbr_share_run *x = &a->job[i], *y = &b->job[i];

	return (a->first + i < a->sum.next) == (b->first + i < b->sum.next) && x->count == y->count &&
	       x->state == y->state && x->deliveries == y->deliveries && x->due == y->due;
}

/* Send a write. If one was in flight, it has failed. */
static void send_write(struct twins *w)
{
	struct disk_view *view = &w->written;

	*view = (struct disk_view){ .first = base_of(w), .sum = { .start = w->model.next, .next = w->model.next } };
	model_for_each(cell, &w->model) {
		bool held = cell->state == KBR_JOB_ACQUIRED;

		if (cell->state == KBR_JOB_FINISHED)
			continue;
		view->job[cell - w->model.cell] = (struct kbr_share_run){
			cell->offset, cell->state == KBR_JOB_DELAYED ? cell->due + w->wall_ms : KBR_SHARE_NEVER, 1,
			cell->deliveries - held, held ? KBR_JOB_AVAILABLE : cell->state,
		};
		view->sum.in[held || cell->state == KBR_JOB_UNREAD ? KBR_JOB_AVAILABLE : cell->state]++;
		if (!view->sum.count++)
			view->sum.start = cell->offset;
	}
	if (below(2))
		w->table.aged = w->table.next;
	w->write.len = 0;
	kbr_share_table_put(&w->table, &w->write, &(struct kbr_share_origin){ 1, 0 }, w->wall_ms);
	model_write(&w->model, false);
}

/* After each record of the write, every job is stored as before or as written. Keep all records, or some if @torn. */
static void append_write(struct twins *w, bool torn)
{
	const struct kbr_str write = { (const char *)w->write.buf, w->write.len };
	static struct disk_view before, view;
	static struct disk disk;
	int records = 1;

	disk_read(&w->disk, base_of(w), &before);
	for (int n = 1; n <= records; n++) {
		disk = w->disk;
		records = disk_write(&disk, &write, n);
		disk_read(&disk, base_of(w), &view);
		for (int i = 0; i < MODEL_OFFSETS; i++)
			if (!expect(stored_alike(&view, &w->written, i) ||
				    (n < records && (stored_alike(&view, &before, i) || base_of(w) + i >= w->cut))))
				return;
	}
	expect(view.sum.start == w->written.sum.start && view.sum.count == w->written.sum.count);
	expect_bytes(view.sum.in, sizeof(view.sum.in), w->written.sum.in, sizeof(view.sum.in));
	reached.torn += torn && records > 2;
	disk_write(&w->disk, &write, torn ? below(records + 1) : records);
	w->write.len = 0;
}

/* A write is sent in one step, and confirmed in a later one, unless it is lost or torn. */
static void step_write(struct twins *w)
{
	bool torn = !below(6);

	if (!w->write.len || !below(10)) {
		send_write(w);
		return;
	}
	append_write(w, torn);
	if (torn)
		return;
	kbr_share_table_stored(&w->table);
	model_write(&w->model, true);
	disk_read(&w->disk, base_of(w), &w->confirmed);
	w->cut = KBR_SHARE_NEVER;
}

/* Another leader takes over, with another clock and perhaps a shorter log. */
static void step_reload(struct twins *w)
{
	s64 shift = below(100000) - w->by.now;
	const struct disk_view *view = &w->confirmed;
	struct model *m = &w->model;

	if (w->write.len)
		append_write(w, true);
	w->by.now += shift;
	w->wall_ms -= shift;
	disk_read(&w->disk, base_of(w), &w->confirmed);
	table_free(&w->table);
	kbr_share_table_init(&w->table, 0, m->ordered);
	m->held_last = 0;
	w->table.limit = m->limit;
	w->table.waiting_max = m->waiting_max;
	table_reserve(&w->table, view->sum.listed);
	kbr_share_table_get(&w->table, &view->sum, w->by.now, w->wall_ms);
	model_for_each(cell, m) {
		const struct kbr_share_run *job = &view->job[cell - m->cell];
		s64 due = job->state == KBR_JOB_DELAYED ? job->due - w->wall_ms : KBR_SHARE_NEVER;

		*cell = (struct cell){
			cell->offset, cell->key, cell->delay, cell->gone, job->count ? job->state : KBR_JOB_FINISHED,
			.due = due > w->by.now ? due : w->by.now, .deliveries = job->deliveries,
			.unexamined = job->count && (m->ordered || job->state == KBR_JOB_UNREAD),
			.recheck = job->count && job->state == KBR_JOB_DELAYED && !job->deliveries,
		};
	}
	m->next = view->sum.next;
	m->totals = view->sum.totals;
	m->plain = 0;
	m->unstored = 0;
	if (w->cut == KBR_SHARE_NEVER && !below(4))
		w->cut = pick_offset(w);
	kbr_share_table_cut(&w->table, w->cut);
	model_cut(m, w->cut);
	step_expire(w);
}

static bool run_round(struct twins *w, int round)
{
	static const struct {
		const char *name;
		void (*run)(struct twins *w);
		int percent;
	} steps[] = {
		{ "acquire", step_acquire, 25 }, { "ack", step_ack, 20 }, { "release", step_release, 3 },
		{ "expire", step_expire, 8 }, { "dead letter", step_dead_letter, 8 }, { "redrive", step_redrive, 5 },
		{ "withdraw", step_withdraw, 4 }, { "log", step_change_log, 2 }, { "write", step_write, 21 },
		{ "reload", step_reload, 2 }, { "configure", step_configure, 2 },
	};

	step_configure(w);
	for (int n = 0; n < STEPS && w->model.next < w->model.cell[MODEL_OFFSETS - REACH].offset; n++) {
		int i = 0;

		for (int dice = below(100); dice >= steps[i].percent; i++)
			dice -= steps[i].percent;
		tap_context("round %d, step %d: %s", round, n, steps[i].name);
		w->by.holder = 1 + below(3);
		w->by.lock_ms = 20 * below(3);
		table_reserve(&w->table, MODEL_OFFSETS + 1);
		steps[i].run(w);
		table_reserve(&w->table, 1);
		if (!compare(w))
			return false;
	}
	return true;
}

static void share_random_steps(void)
{
	static const s64 starts[] = { 0, (1LL << 32) - 20, S64_MAX - MODEL_OFFSETS };
	static struct twins w;
	bool same = true;

	for (int round = 0; same && round < ROUNDS; round++) {
		s64 start = starts[round % 3], keys = 2 + below(MODEL_KEYS - 1), delayed = below(4);

		w = (struct twins){ .by.rules = &w.rules, .wall_ms = WALL_MS, .cut = KBR_SHARE_NEVER };
		kbr_share_table_init(&w.table, start, false);
		model_init(&w.model, start);
		model_for_each(cell, &w.model) {
			cell->key = below(keys);
			cell->delay = below(4) < delayed ? 1 + below(3000) : 0;
		}
		kbr_wire_writer_init(&w.write, DISK_RECORD_MAX, false);
		w.disk.base = kbr_share_page_start(start);
		kbr_share_state_put_start(&w.write, start);
		disk_write(&w.disk, &(struct kbr_str){ (const char *)w.write.buf, w.write.len }, 1);
		disk_read(&w.disk, start, &w.confirmed);
		w.write.len = 0;
		same = run_round(&w, round);
		table_free(&w.table);
		kbr_wire_writer_free(&w.write);
	}
	expect(reached.torn && reached.blocked && reached.ordered);
}

/* ---- limits ---- */

static void plain_table(struct kbr_share_table *t, u32 spares)
{
	kbr_share_table_init(t, 0, false);
	table_reserve(t, spares);
	t->limit = KBR_SHARE_JOBS_MAX;
	t->waiting_max = KBR_SHARE_WAITING_MAX;
	t->plain = KBR_SHARE_NEVER;
}

/* Write @t, and return the bytes of that write. With @loaded, also load it there at time 0, at @wall_ms. */
static size_t store(struct kbr_share_table *t, struct kbr_share_table *loaded, s64 wall_ms)
{
	struct kbr_share_summary sum;
	struct kbr_wire_writer out;
	size_t len;

	kbr_wire_writer_init(&out, KBR_SHARE_STATE_BYTES_MAX, false);
	kbr_share_table_put(t, &out, &(struct kbr_share_origin){ 3, 4 }, WALL_MS);
	kbr_share_table_stored(t);
	len = out.len;
	expect_eq(out.err, 0);
	expect_eq(kbr_share_state_check(&(struct kbr_str){ (const char *)out.buf, len - 1 }, &sum), -EBADMSG);
	expect_eq(kbr_share_state_check(&(struct kbr_str){ (const char *)out.buf, len }, &sum), 0);
	expect(sum.origin.epoch == 3 && sum.origin.start == 4 && sum.count == t->count);
	if (loaded) {
		plain_table(loaded, sum.listed);
		kbr_share_table_get(loaded, &sum, 0, wall_ms);
	}
	kbr_wire_writer_free(&out);
	return len;
}

static void share_endless_failures(void)
{
	const struct kbr_share_rules rules = { U32_MAX, 1 << 20, KBROKER_ACK_DELAY_MS_MAX, true };
	struct kbr_share_actor by = { .rules = &rules, .holder = 1 };
	struct kbr_share_table t, loaded;

	plain_table(&t, 1);
	for (int n = 0; n < 70000; n++) {
		by.now += rules.backoff_max_ms;
		kbr_share_table_expire(&t, &by);
		kbr_share_table_acquire(&t, 0, &by);
		kbr_share_table_release(&t, &by);
		if (n > 20 && !expect_eq(kbr_share_table_job(&t, 0)->due, by.now + rules.backoff_max_ms))
			break;
	}
	/* The wall clock was set back to 1970. */
	store(&t, &loaded, 0);
	expect_eq(kbr_share_table_job(&loaded, 0)->deliveries, KBR_SHARE_DELIVERIES_MAX);
	expect_eq(kbr_share_table_job(&loaded, 0)->due, KBROKER_ACK_DELAY_MS_MAX);
	table_free(&t);
	table_free(&loaded);
}

static void share_largest_state(void)
{
	const u32 jobs = KBR_SHARE_JOBS_MAX + KBR_SHARE_WAITING_MAX;
	const struct kbr_share_rules rules = { .delivery_limit = 5 };
	struct kbr_share_actor by = { .rules = &rules, .holder = 1 };
	struct kbr_share_table t, loaded;
	u16 deliveries;
	int rounds = 0;

	plain_table(&t, jobs + 1);
	for (u32 n = 0; n < jobs; n++) {
		kbr_share_table_acquire(&t, n, &by);
		kbr_share_table_ack(&t, &(struct kbr_share_ack){ n, n, NULL, KBR_SHARE_RELEASE, 1 + n }, 1, 0, &by);
	}
	expect_eq(kbr_share_table_peek(&t, 0, &deliveries), KBR_SHARE_NEVER);
	store(&t, &loaded, WALL_MS);
	expect_eq(loaded.in[KBR_JOB_DELAYED], jobs);
	kbr_share_table_cancel(&t, 5000, 5001, true);
	expect(store(&t, NULL, 0) < 3000);
	for (by.now = jobs; loaded.due <= by.now; rounds++)
		kbr_share_table_expire(&loaded, &by);
	expect(rounds > 10 && loaded.in[KBR_JOB_AVAILABLE] == jobs);
	table_free(&t);
	table_free(&loaded);
}

static void share_order_begins(void)
{
	const struct kbr_share_rules rules = { .delivery_limit = 5 };
	struct kbr_share_actor by = { .rules = &rules, .holder = 1 };
	struct kbr_share_table t;
	u16 deliveries;

	plain_table(&t, 4);
	kbr_share_table_acquire(&t, 0, &by);
	kbr_share_table_acquire(&t, 1, &by);
	kbr_share_table_ack(&t, &(struct kbr_share_ack){ 0, 0, NULL, KBR_SHARE_ACCEPT }, 1, 0, &by);
	kbr_share_table_order(&t, true);
	store(&t, NULL, 0);
	expect_eq(kbr_share_table_redrive(&t, 0), 0);
	for (s64 offset = 0; offset < 2; offset++) {
		expect_eq(kbr_share_table_unexamined(&t), offset);
		kbr_share_table_examine(&t, offset, KBR_JOB_KEYED, KBR_SHARE_NEVER);
		expect_eq(kbr_share_table_peek(&t, 0, &deliveries), KBR_SHARE_NEVER);
	}
	kbr_share_table_ack(&t, &(struct kbr_share_ack){ 1, 1, NULL, KBR_SHARE_ACCEPT }, 1, 0, &by);
	store(&t, NULL, 0);
	expect_eq(kbr_share_table_peek(&t, 0, &deliveries), 0);
	table_free(&t);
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
	{ "share table: random steps agree with the model, and each prefix of a write is safe", share_random_steps },
	{ "share table: the count and the pause of a job that always fails do not overflow", share_endless_failures },
	{ "share table: the largest state fits, and a change of it writes one page", share_largest_state },
	{ "share table: a redriven job waits for one of its key that was held before order began", share_order_begins },
	{ "share table: states without jobs", share_start_only },
	{ NULL, NULL }
};
