// SPDX-License-Identifier: GPL-2.0-only
/* The state machine of a share group's partition; see table.h. */
#include <linux/errno.h>
#include <linux/minmax.h>

#include "base/limits.h"
#include "share/table.h"

/* The most delays that one kbr_share_table_expire() ends */
#define KBR_SHARE_EXPIRE_MAX	2048

/* ---- indexes ---- */

/* Return the first job at or above @offset in a tree that is sorted by offset, and linked at byte @member of a job. */
static struct kbr_share_job *kbr_share_search(const struct rb_root *tree, size_t member, s64 offset)
{
	struct kbr_share_job *found = NULL, *job;
	struct rb_node *node = tree->rb_node;

	while (node) {
		job = (void *)node - member;
		if (job->offset >= offset)
			found = job;
		node = job->offset >= offset ? node->rb_left : node->rb_right;
	}
	return found;
}

struct kbr_share_job *kbr_share_table_find(const struct kbr_share_table *t, s64 offset)
{
	return offset < t->next ? kbr_share_search(&t->jobs, offsetof(struct kbr_share_job, node), offset) : NULL;
}

struct kbr_share_job *kbr_share_table_job(const struct kbr_share_table *t, s64 offset)
{
	struct kbr_share_job *job = kbr_share_table_find(t, offset);

	return job && job->offset == offset ? job : NULL;
}

struct kbr_share_job *kbr_share_table_find_dying(const struct kbr_share_table *t, s64 offset)
{
	return kbr_share_search(&t->dying, offsetof(struct kbr_share_job, turn), offset);
}

static bool kbr_share_node_less(struct rb_node *node, const struct rb_node *other)
{
	return kbr_share_job_of(node, node)->offset < kbr_share_job_of(other, node)->offset;
}

static bool kbr_share_turn_less(struct rb_node *node, const struct rb_node *other)
{
	const struct kbr_share_job *a = kbr_share_job_of(node, turn), *b = kbr_share_job_of(other, turn);

	return a->state == KBR_JOB_DELAYED ? a->due < b->due : a->offset < b->offset;
}

static bool kbr_share_keyed_less(struct rb_node *node, const struct rb_node *other)
{
	const struct kbr_share_job *a = kbr_share_job_of(node, keyed), *b = kbr_share_job_of(other, keyed);
	bool a_runs = a->state == KBR_JOB_ACQUIRED, b_runs = b->state == KBR_JOB_ACQUIRED;

	if (a->key != b->key)
		return a->key < b->key;
	if (a->key != KBR_JOB_UNEXAMINED && a_runs != b_runs)
		return a_runs;
	return a->offset < b->offset;
}

static struct rb_root *kbr_share_job_index(struct kbr_share_table *t, const struct kbr_share_job *job)
{
	if (job->state == KBR_JOB_AVAILABLE)
		return &t->ready;
	return job->state == KBR_JOB_DELAYED ? &t->delayed : kbr_share_job_dying(job) ? &t->dying : NULL;
}

/* Give @job its state, and enter it in that state's index. */
static void kbr_share_job_link(struct kbr_share_table *t, struct kbr_share_job *job, u8 state, s64 due)
{
	job->state = state;
	job->due = due;
	t->in[state]++;
	if (state == KBR_JOB_ACQUIRED) {
		hlist_add_head(&job->link, &t->held);
		t->lock_due = min(t->lock_due, due);
	} else if (kbr_share_job_index(t, job)) {
		rb_add(&job->turn, kbr_share_job_index(t, job), kbr_share_turn_less);
	}
	if (!kbr_share_job_dying(job))
		t->due = min(t->due, due);
}

/* Change the state of @job in a way that neither its stored form nor the other jobs of its key notice. */
static void kbr_share_job_move(struct kbr_share_table *t, struct kbr_share_job *job, u8 state, s64 due)
{
	t->in[job->state]--;
	if (job->state == KBR_JOB_ACQUIRED)
		hlist_del(&job->link);
	else if (kbr_share_job_index(t, job))
		rb_erase(&job->turn, kbr_share_job_index(t, job));
	kbr_share_job_link(t, job, state, due);
}

/* ---- keys ---- */

/* Return the job with the key of @job that comes directly before or @after it, or NULL. */
static struct kbr_share_job *kbr_share_job_neighbour(const struct kbr_share_job *job, bool after)
{
	struct kbr_share_job *other;

	if (job->key < KBR_JOB_KEYED)
		return NULL;
	other = kbr_share_job_of(after ? rb_next(&job->keyed) : rb_prev(&job->keyed), keyed);
	return other && other->key == job->key ? other : NULL;
}

/* Block or unblock @job, which may be NULL: only the first job of a key is available. */
static void kbr_share_job_settle(struct kbr_share_table *t, struct kbr_share_job *job)
{
	const struct kbr_share_job *before;

	if (!job || (job->state != KBR_JOB_AVAILABLE && job->state != KBR_JOB_BLOCKED))
		return;
	before = kbr_share_job_neighbour(job, false);
	t->urgent |= before && before->state == KBR_JOB_FINISHED;
	if (job->state == (before ? KBR_JOB_AVAILABLE : KBR_JOB_BLOCKED))
		kbr_share_job_move(t, job, before ? KBR_JOB_BLOCKED : KBR_JOB_AVAILABLE, KBR_SHARE_NEVER);
}

static void kbr_share_job_rekey(struct kbr_share_table *t, struct kbr_share_job *job, u64 key)
{
	struct kbr_share_job *after = kbr_share_job_neighbour(job, true);

	if (job->key)
		rb_erase(&job->keyed, &t->keys);
	job->key = key;
	if (key)
		rb_add(&job->keyed, &t->keys, kbr_share_keyed_less);
	kbr_share_job_settle(t, after);
	kbr_share_job_settle(t, job);
	kbr_share_job_settle(t, kbr_share_job_neighbour(job, true));
}

static void kbr_share_table_fence(struct kbr_share_table *t)
{
	t->fence |= t->ordered;
	t->urgent |= t->ordered;
}

bool kbr_share_table_order(struct kbr_share_table *t, bool ordered)
{
	struct kbr_share_job *job;

	if (t->ordered == ordered)
		return false;
	t->ordered = ordered;
	t->plain = 0;
	for (job = kbr_share_table_find(t, 0); job; job = kbr_share_job_next(job)) {
		if (job->state != KBR_JOB_UNREAD)
			kbr_share_job_rekey(t, job, ordered ? KBR_JOB_UNEXAMINED : KBR_JOB_KEYLESS);
		if (job->state == KBR_JOB_ACQUIRED)
			t->held_last = job->offset;
	}
	/* Jobs that were finished without a key may not be stored yet. */
	kbr_share_table_fence(t);
	return ordered;
}

u32 kbr_share_table_busiest(const struct kbr_share_table *t, s64 *offset)
{
	const struct kbr_share_job *job, *first = NULL;
	u32 most = 0, count = 0;
	struct rb_node *node;

	for (node = rb_first(&t->keys); node; node = rb_next(node)) {
		job = kbr_share_job_of(node, keyed);
		if (job->key == KBR_JOB_UNEXAMINED || job->state == KBR_JOB_FINISHED)
			continue;
		if (!first || first->key != job->key) {
			first = job;
			count = 0;
		}
		if (++count > most) {
			most = count;
			*offset = first->offset;
		}
	}
	return most;
}

/* ---- the life of an entry ---- */

void kbr_share_table_init(struct kbr_share_table *t, s64 next, bool ordered)
{
	*t = (struct kbr_share_table) {
		.next = next, .ordered = ordered, .due = KBR_SHARE_NEVER, .lock_due = KBR_SHARE_NEVER,
	};
	INIT_LIST_HEAD(&t->changed);
	INIT_LIST_HEAD(&t->sent);
}

void kbr_share_table_give(struct kbr_share_table *t, struct kbr_share_job *job)
{
	hlist_add_head(&job->link, &t->spare);
	t->spares++;
}

struct kbr_share_job *kbr_share_table_take(struct kbr_share_table *t)
{
	struct kbr_share_job *job = hlist_entry(t->spare.first, struct kbr_share_job, link);

	hlist_del(&job->link);
	t->spares--;
	return job;
}

static struct kbr_share_job *kbr_share_table_insert(struct kbr_share_table *t, s64 offset, u8 state, s64 due)
{
	struct kbr_share_job *job = kbr_share_table_take(t);

	*job = (struct kbr_share_job) { .offset = offset, .key = KBR_JOB_KEYLESS };
	INIT_LIST_HEAD(&job->change);
	rb_add(&job->node, &t->jobs, kbr_share_node_less);
	t->count++;
	kbr_share_job_link(t, job, state, due);
	return job;
}

struct kbr_share_job *kbr_share_table_add(struct kbr_share_table *t, s64 offset, u8 state, s64 due)
{
	struct kbr_share_job *job = kbr_share_table_insert(t, offset, state, due);

	if (t->ordered || state == KBR_JOB_UNREAD)
		kbr_share_job_rekey(t, job, KBR_JOB_UNEXAMINED);
	return job;
}

/* Change @job to any state but KBR_JOB_ACQUIRED. */
static void kbr_share_job_set(struct kbr_share_table *t, struct kbr_share_job *job, u8 state, s64 due)
{
	struct kbr_share_job *after = kbr_share_job_neighbour(job, true);

	if (job->reason) {
		job->reason->next = t->stale;
		t->stale = job->reason;
		job->reason = NULL;
	}
	job->holder = 0;
	job->recheck &= state == KBR_JOB_UNREAD;
	kbr_share_job_move(t, job, state, due);
	if (job->offset < t->boundary)
		list_move_tail(&job->change, &t->changed);
	/* A job that no longer runs goes behind the earlier jobs of its key, such as one that was redriven. */
	if (after && kbr_share_keyed_less(&after->keyed, &job->keyed)) {
		kbr_share_job_rekey(t, job, job->key);
	} else {
		kbr_share_job_settle(t, job);
		kbr_share_job_settle(t, after);
	}
}

static void kbr_share_job_retire(struct kbr_share_table *t, struct kbr_share_job *job)
{
	if (job->key)
		kbr_share_job_rekey(t, job, KBR_JOB_KEYLESS);
	t->in[KBR_JOB_FINISHED]--;
	kbr_share_table_give(t, job);
}

/* Finish @job. Its entry stays until that is stored, if it holds a key or stands for a changed page. */
static void kbr_share_job_finish(struct kbr_share_table *t, struct kbr_share_job *job, u64 *total)
{
	if (total)
		++*total;
	rb_erase(&job->node, &t->jobs);
	t->count--;
	if (job->key == KBR_JOB_UNEXAMINED) {
		kbr_share_job_rekey(t, job, KBR_JOB_KEYLESS);
		kbr_share_table_fence(t);
	}
	kbr_share_job_set(t, job, KBR_JOB_FINISHED, KBR_SHARE_NEVER);
	if (job->key)
		list_move_tail(&job->change, &t->changed);
	else if (list_empty(&job->change))
		kbr_share_job_retire(t, job);
}

void kbr_share_table_stored(struct kbr_share_table *t)
{
	struct kbr_share_job *job, *next;

	list_for_each_entry_safe(job, next, &t->sent, change) {
		list_del_init(&job->change);
		if (job->state == KBR_JOB_FINISHED)
			kbr_share_job_retire(t, job);
	}
	t->rewritten = t->boundary;
	t->fence_sent = false;
}

/* ---- delivery ---- */

/* May another job be acquired? */
static bool kbr_share_table_delivers(const struct kbr_share_table *t)
{
	return t->in[KBR_JOB_ACQUIRED] < t->limit && !t->fence && !t->fence_sent;
}

/* How many more jobs may wait? Failed ones count only against the highest limit. */
static s64 kbr_share_table_room(const struct kbr_share_table *t)
{
	return min_t(s64, t->waiting_max + kbr_share_table_dying(t), KBR_SHARE_WAITING_MAX) -
	       kbr_share_table_waiting(t);
}

/* May @more jobs enter the table? The last one may exceed the waiting limit, as it is not known yet to wait. */
static bool kbr_share_table_fits(const struct kbr_share_table *t, s64 more)
{
	if (more > t->spares || t->in[KBR_JOB_FINISHED] >= KBR_SHARE_WAITING_MAX)
		return false;
	return more - 1 <= kbr_share_table_room(t);
}

static s64 kbr_share_table_first_unexamined(const struct kbr_share_table *t)
{
	const struct kbr_share_job *job = kbr_share_job_of(rb_first(&t->keys), keyed);

	return job && job->key == KBR_JOB_UNEXAMINED ? job->offset : KBR_SHARE_NEVER;
}

s64 kbr_share_table_unexamined(const struct kbr_share_table *t)
{
	s64 offset = kbr_share_table_first_unexamined(t);

	if (offset == KBR_SHARE_NEVER && kbr_share_table_delivers(t) && kbr_share_table_fits(t, 1))
		return max(t->next, t->plain);
	return offset;
}

bool kbr_share_table_examine(struct kbr_share_table *t, s64 offset, u64 key, s64 due)
{
	u8 state = due == KBR_SHARE_NEVER ? KBR_JOB_AVAILABLE : KBR_JOB_DELAYED;
	struct kbr_share_job *job = kbr_share_table_job(t, offset);

	if (!job && !kbr_share_table_fits(t, offset - t->next + 1))
		return false;
	while (t->next < offset)
		kbr_share_table_insert(t, t->next++, KBR_JOB_AVAILABLE, KBR_SHARE_NEVER);
	if (!job)
		job = kbr_share_table_insert(t, t->next++, state, due);
	else if (job->state == KBR_JOB_UNREAD)
		kbr_share_job_set(t, job, state, due);
	kbr_share_job_rekey(t, job, key);
	return true;
}

s64 kbr_share_table_peek(const struct kbr_share_table *t, s64 from, u16 *deliveries)
{
	const struct kbr_share_job *job = kbr_share_search(&t->ready, offsetof(struct kbr_share_job, turn), from);
	s64 offset = job ? job->offset : t->next;

	*deliveries = job ? job->deliveries : 0;
	if (!kbr_share_table_delivers(t) || max(offset, t->held_last) >= kbr_share_table_first_unexamined(t))
		return KBR_SHARE_NEVER;
	return job || (offset >= from && offset < t->plain && kbr_share_table_fits(t, 1)) ? offset : KBR_SHARE_NEVER;
}

static s64 kbr_share_lock_end(const struct kbr_share_actor *by)
{
	return by->lock_ms ? by->now + by->lock_ms : KBR_SHARE_NEVER;
}

void kbr_share_table_acquire(struct kbr_share_table *t, s64 offset, const struct kbr_share_actor *by)
{
	struct kbr_share_job *job = kbr_share_table_job(t, offset);

	if (job)
		kbr_share_job_move(t, job, KBR_JOB_ACQUIRED, kbr_share_lock_end(by));
	else
		job = kbr_share_table_insert(t, t->next++, KBR_JOB_ACQUIRED, kbr_share_lock_end(by));
	t->totals.retries += job->deliveries > 0;
	job->deliveries += job->deliveries < KBR_SHARE_DELIVERIES_MAX;
	job->holder = by->holder;
}

/* ---- changes of the log ---- */

u64 kbr_share_table_pass(struct kbr_share_table *t, s64 first, s64 end, bool held)
{
	struct kbr_share_job *job, *next;
	u64 passed = 0;

	for (job = kbr_share_table_find(t, first); job && job->offset < end; job = next) {
		next = kbr_share_job_next(job);
		if (held || job->state != KBR_JOB_ACQUIRED)
			kbr_share_job_finish(t, job, &passed);
		else if (job->key == KBR_JOB_UNEXAMINED)
			kbr_share_job_rekey(t, job, KBR_JOB_KEYLESS);
	}
	if (first <= t->next && t->next < end) {
		passed += end - t->next;
		t->next = end;
	}
	return passed;
}

u64 kbr_share_table_trim(struct kbr_share_table *t, s64 start)
{
	u64 lost = kbr_share_table_start(t) < start ? kbr_share_table_pass(t, 0, start, false) : 0;

	t->totals.lost += lost;
	return lost;
}

void kbr_share_table_cut(struct kbr_share_table *t, s64 end)
{
	t->boundary = min(t->boundary, kbr_share_page_start(end));
	t->rewritten = min(t->rewritten, t->boundary);
	kbr_share_table_pass(t, end, t->next, true);
	t->next = min(t->next, end);
}

void kbr_share_table_clear(struct kbr_share_table *t)
{
	kbr_share_table_cut(t, 0);
	list_splice_tail_init(&t->changed, &t->sent);
	kbr_share_table_stored(t);
}

/* ---- acknowledgements ---- */

static void kbr_share_job_give_up(struct kbr_share_table *t, struct kbr_share_job *job, u8 state,
				  const struct kbr_share_actor *by)
{
	if (by->rules->dead_letters)
		kbr_share_job_set(t, job, state, by->now);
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

static void kbr_share_job_delay(struct kbr_share_table *t, struct kbr_share_job *job, s64 now, u32 ms)
{
	kbr_share_job_set(t, job, ms ? KBR_JOB_DELAYED : KBR_JOB_AVAILABLE, ms ? now + ms : KBR_SHARE_NEVER);
}

static void kbr_share_job_release(struct kbr_share_table *t, struct kbr_share_job *job, u32 delay_ms,
				  const struct kbr_share_actor *by)
{
	job->answered = true;
	if (job->deliveries >= by->rules->delivery_limit)
		kbr_share_job_give_up(t, job, KBR_JOB_EXHAUSTED, by);
	else
		kbr_share_job_delay(t, job, by->now, delay_ms ?: kbr_share_job_pause(job, by->rules));
}

/* Take back the delivery of the acquired @job, which becomes available after @ms. */
static void kbr_share_job_return(struct kbr_share_table *t, struct kbr_share_job *job, s64 now, u32 ms)
{
	job->deliveries--;
	job->returned = true;
	t->totals.retries -= job->deliveries > 0;
	kbr_share_job_delay(t, job, now, ms);
}

static u8 kbr_share_ack_type(const struct kbr_share_ack *ack, s64 offset)
{
	return ack->types ? ack->types[offset - ack->first] : ack->type;
}

static int kbr_share_ack_check(const struct kbr_share_table *t, const struct kbr_share_ack *ack, s64 from, u32 holder)
{
	s64 offset = max(ack->first, from);
	const struct kbr_share_job *job = kbr_share_table_find(t, offset);
	u8 type;

	if (ack->first > ack->last || ack->last >= t->next)
		return -EPROTO;
	for (; offset <= ack->last; offset++, job = kbr_share_job_next(job)) {
		type = kbr_share_ack_type(ack, offset);
		if (type > KBR_SHARE_RETURN && type != KBR_SHARE_LATER)
			return -EPROTO;
		if (!job || job->offset != offset || job->holder != holder)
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
		kbr_share_job_give_up(t, job, KBR_JOB_REJECTED, by);
		break;
	case KBR_SHARE_RENEW:
		kbr_share_job_move(t, job, KBR_JOB_ACQUIRED, kbr_share_lock_end(by));
		break;
	case KBR_SHARE_RETURN:
		kbr_share_job_return(t, job, by->now, 0);
		break;
	case KBR_SHARE_LATER:
		kbr_share_job_return(t, job, by->now, ack->delay_ms);
		break;
	}
}

int kbr_share_table_ack(struct kbr_share_table *t, const struct kbr_share_ack *acks, u32 count, s64 from,
			const struct kbr_share_actor *by)
{
	struct kbr_share_job *job, *next;
	int err;
	u32 n;

	for (n = 0; n < count; n++) {
		if (acks[n].first <= (n ? acks[n - 1].last : -1))
			return -EPROTO;
		err = kbr_share_ack_check(t, &acks[n], from, by->holder);
		if (err)
			return err;
	}
	for (n = 0; n < count; n++) {
		for (job = kbr_share_table_find(t, max(acks[n].first, from)); job && job->offset <= acks[n].last;
		     job = next) {
			next = kbr_share_job_next(job);
			kbr_share_job_ack(t, job, &acks[n], by);
		}
	}
	return 0;
}

bool kbr_share_table_release(struct kbr_share_table *t, const struct kbr_share_actor *by)
{
	u32 acquired = t->in[KBR_JOB_ACQUIRED];
	struct kbr_share_job *job;
	struct hlist_node *next;

	hlist_for_each_entry_safe(job, next, &t->held, link) {
		if (job->holder != by->holder)
			continue;
		kbr_share_job_release(t, job, 0, by);
		job->answered = false;
	}
	return acquired != t->in[KBR_JOB_ACQUIRED];
}

bool kbr_share_table_expire(struct kbr_share_table *t, const struct kbr_share_actor *by)
{
	u32 acquired = t->in[KBR_JOB_ACQUIRED], ended = 0;
	struct kbr_share_job *job;
	struct hlist_node *next;

	if (t->lock_due <= by->now) {
		t->lock_due = KBR_SHARE_NEVER;
		hlist_for_each_entry_safe(job, next, &t->held, link) {
			if (job->due <= by->now)
				kbr_share_job_release(t, job, 0, by);
			else
				t->lock_due = min(t->lock_due, job->due);
		}
	}
	while ((job = kbr_share_job_of(rb_first(&t->delayed), turn)) && job->due <= by->now &&
	       ended++ < KBR_SHARE_EXPIRE_MAX) {
		kbr_share_job_set(t, job, job->recheck ? KBR_JOB_UNREAD : KBR_JOB_AVAILABLE,
				  KBR_SHARE_NEVER);
		if (job->recheck)
			kbr_share_job_rekey(t, job, KBR_JOB_UNEXAMINED);
	}
	t->due = job ? min(job->due, t->lock_due) : t->lock_due;
	return ended || acquired != t->in[KBR_JOB_ACQUIRED];
}

void kbr_share_table_shift(struct kbr_share_table *t, s64 step)
{
	struct kbr_share_job *job;

	/* A pause keeps its length, so its stored time changes. Any other job keeps its stored time. */
	for (job = kbr_share_table_find(t, 0); job; job = kbr_share_job_next(job))
		if (job->state == KBR_JOB_DELAYED && (job->deliveries || job->returned))
			kbr_share_job_set(t, job, KBR_JOB_DELAYED, job->due);
		else if (job->state == KBR_JOB_DELAYED)
			kbr_share_job_move(t, job, KBR_JOB_DELAYED, job->due - step);
}

void kbr_share_table_archive(struct kbr_share_table *t, s64 offset, bool written)
{
	struct kbr_share_job *job = kbr_share_table_job(t, offset);

	if (job && kbr_share_job_dying(job))
		kbr_share_job_finish(t, job, written ? &t->totals.dead : &t->totals.dropped);
}

void kbr_share_table_reject(struct kbr_share_table *t, s64 offset,
			    const struct kbr_share_actor *by)
{
	kbr_share_job_give_up(t, kbr_share_table_job(t, offset), KBR_JOB_REJECTED, by);
}

/* ---- administration ---- */

int kbr_share_table_redrive(struct kbr_share_table *t, s64 offset)
{
	if (offset >= t->next || kbr_share_table_job(t, offset))
		return -EALREADY;
	if (!kbr_share_table_fits(t, 1) || !kbr_share_table_room(t))
		return -ENOBUFS;
	kbr_share_job_set(t, kbr_share_table_add(t, offset, KBR_JOB_UNREAD, KBR_SHARE_NEVER),
			  KBR_JOB_UNREAD, KBR_SHARE_NEVER);
	t->totals.redriven++;
	return 0;
}

int kbr_share_table_cancel(struct kbr_share_table *t, s64 first, s64 end, bool counted)
{
	s64 gap = first - t->next;
	u64 passed;

	/* Both limits together apply, because a restore has to enter the jobs that were held, too. */
	if (gap > 0 && (gap > t->spares ||
			gap > kbr_share_table_room(t) + t->limit - t->in[KBR_JOB_ACQUIRED]))
		return -ENOBUFS;
	while (t->next < first)
		kbr_share_table_add(t, t->next++, KBR_JOB_UNREAD, KBR_SHARE_NEVER);
	if (end > t->next)
		kbr_share_table_fence(t);
	passed = kbr_share_table_pass(t, first, end, true);
	if (counted)
		t->totals.dropped += passed;
	return passed ? 0 : -EALREADY;
}

int kbr_share_table_revoke(struct kbr_share_table *t, s64 first, s64 end)
{
	struct kbr_share_job *job;
	int err = -EALREADY;

	for (job = kbr_share_table_find(t, first); job && job->offset < end; job = kbr_share_job_next(job)) {
		if (job->state == KBR_JOB_ACQUIRED)
			kbr_share_job_return(t, job, 0, 0);
		else if (job->state == KBR_JOB_DELAYED || job->state == KBR_JOB_UNREAD)
			kbr_share_job_delay(t, job, 0, 0);
		else
			continue;
		err = 0;
	}
	return err;
}

int kbr_share_table_postpone(struct kbr_share_table *t, s64 first, s64 end, s64 due)
{
	struct kbr_share_job *job = kbr_share_table_find(t, first);
	int err = kbr_share_table_revoke(t, first, end);

	for (; job && job->offset < end; job = kbr_share_job_next(job)) {
		if (kbr_share_job_dying(job))
			continue;
		kbr_share_job_set(t, job, KBR_JOB_DELAYED, due);
		job->recheck = !job->deliveries;
		err = 0;
	}
	return err;
}
