// SPDX-License-Identifier: GPL-2.0-only
/*
 * Group commit; see syncer.h. This file decides when to sync and for whom:
 * kbr_file_sync_many() makes the files durable, and the targets handle the
 * result.
 *
 * DOC: the window
 *
 * Writers that were served together return together, a moment later and not
 * all at once. If the leader of a round started with the first of them, the
 * others would miss the round, and from then on half of the writers would wait
 * while the other half is served: twice as many flushes. So the leader waits
 * until as many writers have joined as there were at the end of the previous
 * round, served or waiting. It waits at most as long as a sync takes, which is
 * what a late writer would wait anyway, and never longer than
 * KBR_SYNC_WINDOW_NS. It does not wait for a single writer, nor if nobody has
 * joined for longer than a sync takes, and it waits less and less often when
 * fewer than half of the expected writers join.
 *
 * Writers that take longer than a sync to return, for example over a network,
 * would still be served in halves. A longer window serves all of them, and
 * they lose nothing by it; but writers that come one by one, independently of
 * each other, would only be delayed. A trial of the long window shows which
 * kind they are: if hardly anybody joins while the sync runs, those who join
 * are those who were served before. So the leader is patient for
 * KBR_SYNC_TRIAL rounds now and then, and stays patient as long as that holds.
 * See kbr_sync_habit_note().
 *
 * Writers that bring many bytes are better served in halves: one half sends and
 * appends while the disk writes the other, which gains more than the second
 * flush costs. The slower a flush is, the more bytes that takes. Only the
 * journal reports its bytes, since a sync of segments has a high fixed cost.
 */
#include <linux/hrtimer.h>
#include <linux/ktime.h>
#include <linux/mm.h>
#include <linux/sched.h>
#include <linux/slab.h>
#include <linux/spinlock.h>
#include <linux/wait.h>
#include <linux/workqueue.h>

#include "base/clock.h"
#include "storage/syncer.h"

/* The longest wait for other writers to join a round, normally and in patient mode */
#define KBR_SYNC_WINDOW_NS	(2 * NSEC_PER_MSEC)
#define KBR_SYNC_PATIENT_NS	(8 * NSEC_PER_MSEC)
/* In patient mode, the wait is up to this many times the duration of a sync. */
#define KBR_SYNC_PATIENCE	4
/* Patient mode is reconsidered after this many rounds. */
#define KBR_SYNC_TRIAL		16
/* Patient mode is retried after at most this many times KBR_SYNC_TRIAL rounds. */
#define KBR_SYNC_TRIAL_PAUSE_MAX	64
/* Patient mode needs at least this many writers per round. */
#define KBR_SYNC_TRIAL_WRITERS	4
/* Patient mode ends if more than one in this many writers arrives during a sync. */
#define KBR_SYNC_TRIAL_LATE	8
/* Writers are served in halves from this many bytes on, but at least a byte per 2 ns of flush. */
#define KBR_SYNC_HALVES_BYTES	(256U << 10)
#define KBR_SYNC_BYTE_NS	2
/* A request without a waiting writer is synced after this delay. */
#define KBR_SYNC_LAZY_MS	10
/* After n useless waits in a row, 2^n - 1 rounds do not wait. This is the limit of n. */
#define KBR_SYNC_MISSES_MAX	6
/* The initial and the maximum number of files in one flush */
#define KBR_SYNC_FILES_MIN	64
#define KBR_SYNC_FILES_MAX	4096
/* The disk makes writers wait behind a flush in the background, so such a flush has few files. */
#define KBR_SYNC_FILES_BACKGROUND	32

/**
 * struct kbr_sync_batch - files of one flush; the worker's own
 * @files: the files that the targets have handed in since the last flush
 * @errs: the result of the sync for each entry of @files
 * @owners: the target of each file
 * @n: the number of entries in use in each of the three arrays
 * @cap: capacity of the three arrays, which share one allocation
 * @cap_max: it does not grow beyond this
 */
struct kbr_sync_batch {
	struct kbr_file **files;
	struct kbr_sync_target **owners;
	int *errs;
	unsigned int n;
	unsigned int cap;
	unsigned int cap_max;
};

/**
 * struct kbr_syncer - a queue of targets, and the worker that syncs them in rounds
 * @dir: the directory whose files are synced
 * @wq: one worker of its own
 * @work: the leader; delayed if nobody waits
 * @lock: guards what follows up to @stats; taken with interrupts off
 * @queue: targets of the next round
 * @joined: writers that wait for the next round
 * @hurry: a writer waits for a target in @queue
 * @running: the leader is awake and will look at @queue again
 * @expected: writers that the leader waits for before it starts
 * @stats: totals since the syncer was created, for kbr_syncer_add_stats()
 * @window: where the leader waits for writers
 * @ended: where others wait for the end of a round
 * @batch: files of the current flush
 * @sync_ns: moving average of the time that a sync takes
 * @fastest_ns: the shortest sync so far, which stands for the cost of a flush without bytes
 * @bytes: size of the current round, if its targets report it
 * @last_end: when the last round ended
 * @misses: consecutive waits that too few writers joined
 * @skip: rounds that go without a window
 * @habit: decides between the normal window and the longer, patient one
 * @served_ns: how long rounds have taken that writers waited for (lock)
 * @serving_ns: start of the running round if writers wait for it; else -1 (lock)
 */
struct kbr_syncer {
	struct kbr_dir *dir;
	struct workqueue_struct *wq;
	struct delayed_work work;
	spinlock_t lock;
	struct list_head queue;
	unsigned int joined;
	bool hurry;
	bool running;
	unsigned int expected;
	struct kbr_syncer_stats stats;
	wait_queue_head_t window;
	wait_queue_head_t ended;
	struct kbr_sync_batch batch;
	u64 sync_ns;
	u64 fastest_ns;
	u64 bytes;
	ktime_t last_end;
	unsigned int misses;
	unsigned int skip;
	struct kbr_sync_habit habit;
	s64 served_ns;
	s64 serving_ns;
};

static int kbr_sync_batch_grow(struct kbr_sync_batch *batch)
{
	unsigned int cap = batch->cap ? batch->cap * 2 : min_t(unsigned int, KBR_SYNC_FILES_MIN, batch->cap_max);
	struct kbr_sync_batch new = { .n = batch->n, .cap = cap, .cap_max = batch->cap_max };

	if (cap > batch->cap_max)
		return -E2BIG;
	new.files = kvmalloc_array(cap, sizeof(*new.files) + sizeof(*new.owners) +
				   sizeof(*new.errs), GFP_KERNEL | __GFP_NOWARN);
	if (!new.files)
		return -ENOMEM;
	new.owners = (struct kbr_sync_target **)(new.files + cap);
	new.errs = (int *)(new.owners + cap);
	if (batch->n) {
		memcpy(new.files, batch->files, batch->n * sizeof(*new.files));
		memcpy(new.owners, batch->owners, batch->n * sizeof(*new.owners));
	}
	kvfree(batch->files);
	*batch = new;
	return 0;
}

/**
 * kbr_sync_habit_note() - update the statistics after a round, and decide on patient mode
 * @habit: the statistics; zeroed at first
 * @served: writers that the round served
 * @late: writers that arrived during the round
 *
 * Sets @habit->patient.
 */
void kbr_sync_habit_note(struct kbr_sync_habit *habit, unsigned int served, unsigned int late)
{
	bool many, together;

	habit->served += served;
	habit->late += late;
	if (++habit->rounds < KBR_SYNC_TRIAL)
		return;
	many = habit->served >= KBR_SYNC_TRIAL_WRITERS * KBR_SYNC_TRIAL;
	together = habit->late <= habit->served / KBR_SYNC_TRIAL_LATE;
	if (!habit->patient) {
		if (many && ++habit->paused >= habit->pause)
			habit->patient = true;
	} else if (many && together) {
		habit->pause = 0;
	} else {
		habit->patient = false;
		habit->pause = clamp(habit->pause * 2, 1U, (unsigned int)KBR_SYNC_TRIAL_PAUSE_MAX);
		habit->paused = 0;
	}
	habit->rounds = 0;
	habit->served = 0;
	habit->late = 0;
}

/* Wait for the writers of the previous round, if that is likely to help. */
static void kbr_syncer_wait_window(struct kbr_syncer *syncer)
{
	u64 ns = syncer->habit.patient ?
		 min_t(u64, KBR_SYNC_PATIENT_NS, KBR_SYNC_PATIENCE * syncer->sync_ns) :
		 min_t(u64, KBR_SYNC_WINDOW_NS, syncer->sync_ns);
	unsigned int before = READ_ONCE(syncer->joined), came;

	if (!ns || before >= syncer->expected)
		return;
	/* A writer that arrives after such a long pause is not returning from the previous round. */
	if (ktime_to_ns(ktime_sub(ktime_get(), syncer->last_end)) > syncer->sync_ns)
		return;
	if (syncer->skip && !syncer->habit.patient) {
		syncer->skip--;
		return;
	}
	/* The macro has an unmarked read of whether its timer has fired. That is harmless: the timer also wakes us. */
	data_race(wait_event_hrtimeout(syncer->window,
				       READ_ONCE(syncer->joined) >= syncer->expected,
				       ns_to_ktime(ns)));
	came = READ_ONCE(syncer->joined) - before;
	if (came >= (syncer->expected - before + 1) / 2) {
		syncer->misses = 0;
	} else {
		syncer->misses = min(syncer->misses + 1, (unsigned int)KBR_SYNC_MISSES_MAX);
		syncer->skip = BIT(syncer->misses) - 1;
	}
}

static s64 kbr_syncer_serving_locked(const struct kbr_syncer *syncer)
{
	lockdep_assert_held(&syncer->lock);
	return syncer->serving_ns < 0 ? 0 : max(kbr_clock_mono_ns() - syncer->serving_ns, 0LL);
}

/* Take all that is queued; returns how many writers wait for it. */
static unsigned int kbr_syncer_begin(struct kbr_syncer *syncer, struct list_head *round)
{
	struct kbr_sync_target *target;
	unsigned int waiters = 0;

	spin_lock_irq(&syncer->lock);
	list_for_each_entry(target, &syncer->queue, node) {
		WARN_ON_ONCE(target->busy || target->begun != target->ended);
		waiters += target->waiters;
		target->waiters = 0;
		target->queued = false;
		target->busy = true;
		target->begun++;
	}
	list_splice_init(&syncer->queue, round);
	WRITE_ONCE(syncer->joined, 0);
	syncer->hurry = false;
	syncer->serving_ns = waiters ? kbr_clock_mono_ns() : -1;
	spin_unlock_irq(&syncer->lock);
	return waiters;
}

/* Sync the collected files, and assign each error to the file's target. */
static void kbr_syncer_sync(struct kbr_syncer *syncer)
{
	struct kbr_sync_batch *batch = &syncer->batch;
	ktime_t start = ktime_get();
	unsigned int i;
	u64 ns;

	if (!batch->n)
		return;
	if (batch->owners[0]->ops->sync)
		batch->owners[0]->ops->sync(batch->owners[0], batch->errs, batch->n);
	else
		kbr_file_sync_many(syncer->dir, batch->files, batch->errs, batch->n);
	ns = ktime_to_ns(ktime_sub(ktime_get(), start));
	syncer->sync_ns = syncer->sync_ns ? (syncer->sync_ns * 7 + ns) / 8 : ns;
	syncer->fastest_ns = min_not_zero(syncer->fastest_ns, ns);
	for (i = 0; i < batch->n; i++)
		if (batch->errs[i] && !batch->owners[i]->err)
			batch->owners[i]->err = batch->errs[i];

	spin_lock_irq(&syncer->lock);
	syncer->stats.rounds++;
	syncer->stats.files += batch->n;
	syncer->stats.usecs += div_u64(ns, NSEC_PER_USEC);
	spin_unlock_irq(&syncer->lock);
	batch->n = 0;
}

/* Report the result to the targets of a flush. A target may be freed once it is no longer busy. */
static void kbr_syncer_end(struct kbr_syncer *syncer, struct list_head *done)
{
	struct kbr_sync_target *target, *tmp;

	list_for_each_entry_safe(target, tmp, done, node) {
		list_del_init(&target->node);
		target->ops->done(target, target->err);
		spin_lock_irq(&syncer->lock);
		if (target->err)
			syncer->stats.errors++;
		target->busy = false;
		target->ended++;
		if (target->queued)
			list_add_tail(&target->node, &syncer->queue);
		spin_unlock_irq(&syncer->lock);
	}
	wake_up_all(&syncer->ended);
}

/* Collect the files of one target; more than there is room for are synced on the way. */
static void kbr_syncer_collect(struct kbr_syncer *syncer, struct kbr_sync_target *target, struct list_head *done)
{
	struct kbr_sync_batch *batch = &syncer->batch;
	unsigned int room, i;
	int n;

	target->err = 0;
	do {
		if (batch->n == batch->cap && kbr_sync_batch_grow(batch))
			kbr_syncer_sync(syncer);
		room = batch->cap - batch->n;
		n = target->ops->collect(target, batch->files + batch->n, room);
		if (n == -ENOBUFS && batch->n) {
			kbr_syncer_sync(syncer);
			kbr_syncer_end(syncer, done);
			room = batch->cap;
			n = target->ops->collect(target, batch->files, room);
		}
		if (n < 0) {
			target->err = target->err ?: n;
			return;
		}
		for (i = 0; i < n; i++)
			batch->owners[batch->n++] = target;
	} while (n == room && !target->ops->sync);
}

void kbr_syncer_note_bytes(struct kbr_syncer *syncer, u32 bytes)
{
	syncer->bytes += bytes;
}

/**
 * kbr_sync_expect() - the number of writers that the next round waits for
 * @served: writers that the last round served
 * @late: writers that arrived during it, which are taken to bring as many bytes each
 * @bytes: its size
 * @flush_ns: the cost of a flush without bytes
 */
unsigned int kbr_sync_expect(unsigned int served, unsigned int late, u64 bytes, u64 flush_ns)
{
	u64 many = max_t(u64, KBR_SYNC_HALVES_BYTES, flush_ns / KBR_SYNC_BYTE_NS);
	unsigned int all = served + late;

	return served && bytes * all >= many * served ? all / 2 : all;
}

static void kbr_syncer_round(struct kbr_syncer *syncer)
{
	struct kbr_sync_target *target, *tmp;
	unsigned int served, late;
	LIST_HEAD(round);
	LIST_HEAD(done);

	kbr_syncer_wait_window(syncer);
	served = kbr_syncer_begin(syncer, &round);
	list_for_each_entry_safe(target, tmp, &round, node) {
		/* If the batch is full and cannot grow, flush it now. */
		if (syncer->batch.n == syncer->batch.cap && kbr_sync_batch_grow(&syncer->batch)) {
			kbr_syncer_sync(syncer);
			kbr_syncer_end(syncer, &done);
		}
		kbr_syncer_collect(syncer, target, &done);
		list_move_tail(&target->node, &done);
	}
	kbr_syncer_sync(syncer);

	syncer->last_end = ktime_get();
	spin_lock_irq(&syncer->lock);
	syncer->stats.waiters += served;
	syncer->served_ns += kbr_syncer_serving_locked(syncer);
	syncer->serving_ns = -1;
	late = syncer->joined;
	syncer->expected = kbr_sync_expect(served, late, syncer->bytes, syncer->fastest_ns);
	spin_unlock_irq(&syncer->lock);
	syncer->bytes = 0;
	kbr_sync_habit_note(&syncer->habit, served, late);
	kbr_syncer_end(syncer, &done);
}

static void kbr_syncer_work(struct work_struct *work)
{
	struct kbr_syncer *syncer = container_of(work, struct kbr_syncer, work.work);

	spin_lock_irq(&syncer->lock);
	syncer->running = true;
	do {
		spin_unlock_irq(&syncer->lock);
		kbr_syncer_round(syncer);
		cond_resched();
		spin_lock_irq(&syncer->lock);
	} while (syncer->hurry);
	syncer->running = false;
	if (!list_empty(&syncer->queue))
		queue_delayed_work(syncer->wq, &syncer->work, msecs_to_jiffies(KBR_SYNC_LAZY_MS));
	spin_unlock_irq(&syncer->lock);
}

/* Start a round without the lazy delay. */
static void kbr_syncer_kick_locked(struct kbr_syncer *syncer)
{
	lockdep_assert_held(&syncer->lock);
	if (!syncer->hurry) {
		syncer->hurry = true;
		if (!syncer->running)
			mod_delayed_work(syncer->wq, &syncer->work, 0);
	}
	/* If fewer writers than expected arrive, the window ends by its timeout. */
	if (syncer->running && syncer->joined >= syncer->expected)
		wake_up(&syncer->window);
}

struct kbr_syncer *kbr_syncer_create(struct kbr_dir *dir, const char *name, bool background)
{
	struct kbr_syncer *syncer = kzalloc(sizeof(*syncer), GFP_KERNEL);

	if (!syncer)
		return NULL;
	syncer->dir = dir;
	syncer->serving_ns = -1;
	syncer->batch.cap_max = background ? KBR_SYNC_FILES_BACKGROUND : KBR_SYNC_FILES_MAX;
	spin_lock_init(&syncer->lock);
	INIT_LIST_HEAD(&syncer->queue);
	init_waitqueue_head(&syncer->window);
	init_waitqueue_head(&syncer->ended);
	INIT_DELAYED_WORK(&syncer->work, kbr_syncer_work);
	if (kbr_sync_batch_grow(&syncer->batch))
		goto err_free;
	syncer->wq = alloc_workqueue("kbr_sync/%s", WQ_UNBOUND | (background ? 0 : WQ_HIGHPRI), 1, name);
	if (!syncer->wq)
		goto err_batch;
	return syncer;

err_batch:
	kvfree(syncer->batch.files);
err_free:
	kfree(syncer);
	return NULL;
}

void kbr_syncer_destroy(struct kbr_syncer *syncer)
{
	if (!syncer)
		return;
	cancel_delayed_work_sync(&syncer->work);
	WARN_ON(!list_empty(&syncer->queue));
	destroy_workqueue(syncer->wq);
	kvfree(syncer->batch.files);
	kfree(syncer);
}

/**
 * kbr_sync_target_init() - prepare a target
 * @target: need not be zeroed
 * @ops: the target's callbacks
 */
void kbr_sync_target_init(struct kbr_sync_target *target, const struct kbr_sync_ops *ops)
{
	memset(target, 0, sizeof(*target));
	INIT_LIST_HEAD(&target->node);
	target->ops = ops;
}

void kbr_syncer_request(struct kbr_syncer *syncer, struct kbr_sync_target *target,
			unsigned int waiters)
{
	unsigned long flags;

	spin_lock_irqsave(&syncer->lock, flags);
	if (unlikely(target->closed))
		goto unlock;
	target->waiters += waiters;
	WRITE_ONCE(syncer->joined, syncer->joined + waiters);
	if (!target->queued) {
		target->queued = true;
		/* A busy target is on the round's list, and is queued again when that round ends. */
		if (!target->busy)
			list_add_tail(&target->node, &syncer->queue);
	}
	if (waiters)
		kbr_syncer_kick_locked(syncer);
	else if (!syncer->running)
		queue_delayed_work(syncer->wq, &syncer->work, msecs_to_jiffies(KBR_SYNC_LAZY_MS));
unlock:
	spin_unlock_irqrestore(&syncer->lock, flags);
}

static bool kbr_syncer_target_ended(struct kbr_syncer *syncer, struct kbr_sync_target *target,
				    u32 want)
{
	bool ended;

	spin_lock_irq(&syncer->lock);
	ended = (s32)(target->ended - want) >= 0 || (!target->queued && !target->busy);
	spin_unlock_irq(&syncer->lock);
	return ended;
}

void kbr_syncer_flush(struct kbr_syncer *syncer, struct kbr_sync_target *target)
{
	u32 want;

	spin_lock_irq(&syncer->lock);
	/*
	 * A running round is already counted in @begun, and a queued request needs one more.
	 * Waiting for that number, rather than for an idle target, ends even if writers keep
	 * requesting rounds.
	 */
	want = target->begun + target->queued;
	if (target->queued)
		kbr_syncer_kick_locked(syncer);
	spin_unlock_irq(&syncer->lock);
	wait_event(syncer->ended, kbr_syncer_target_ended(syncer, target, want));
}

void kbr_syncer_remove(struct kbr_syncer *syncer, struct kbr_sync_target *target)
{
	u32 begun;

	spin_lock_irq(&syncer->lock);
	begun = target->begun;
	if (target->queued && !target->busy)
		list_del_init(&target->node);
	target->queued = false;
	WRITE_ONCE(syncer->joined, syncer->joined - target->waiters);
	target->waiters = 0;
	spin_unlock_irq(&syncer->lock);
	wait_event(syncer->ended, kbr_syncer_target_ended(syncer, target, begun));
	/* Wake the callers of kbr_syncer_flush(), since the target is no longer queued. */
	wake_up_all(&syncer->ended);
}

void kbr_syncer_close(struct kbr_syncer *syncer, struct kbr_sync_target *target)
{
	spin_lock_irq(&syncer->lock);
	target->closed = true;
	spin_unlock_irq(&syncer->lock);
	kbr_syncer_remove(syncer, target);
}

void kbr_syncer_add_stats(struct kbr_syncer *syncer, struct kbr_syncer_stats *stats)
{
	spin_lock_irq(&syncer->lock);
	stats->rounds += syncer->stats.rounds;
	stats->files += syncer->stats.files;
	stats->waiters += syncer->stats.waiters;
	stats->errors += syncer->stats.errors;
	stats->usecs += syncer->stats.usecs;
	stats->age_ns = max(stats->age_ns, kbr_syncer_serving_locked(syncer));
	spin_unlock_irq(&syncer->lock);
}

s64 kbr_syncer_served_ns(struct kbr_syncer *syncer)
{
	s64 ns;

	spin_lock_irq(&syncer->lock);
	ns = syncer->served_ns + kbr_syncer_serving_locked(syncer);
	spin_unlock_irq(&syncer->lock);
	return ns;
}
