// SPDX-License-Identifier: GPL-2.0-only
/*
 * The stored state of a share group's partition, which comes from the disk or from another broker. What is
 * accepted makes a sound table, is the same after it was stored again, and has only jobs that can be finished.
 */
#include <string.h>
#include <linux/kbroker.h>

#include "base/limits.h"
#include "fuzz.h"
#include "share/table.h"

#define NOW	5000
#define WALL_MS	1800000000000

static bool load(const u8 *data, size_t size, struct kbr_share_table *t, struct kbr_share_summary *sum)
{
	const struct kbr_str state = { (const char *)data, size };
	const struct kbr_share_job *job;
	s64 before = -1;

	/* A few bytes can list 200,000 jobs, which would only slow the fuzzer down. */
	if (kbr_share_state_check(&state, sum) || sum->listed > 2 * KBR_SHARE_JOBS_MAX)
		return false;
	kbr_share_table_init(t, 0, false);
	t->limit = U32_MAX;
	t->waiting_max = KBR_SHARE_WAITING_MAX;
	while (t->spares < sum->listed)
		kbr_share_table_give(t, malloc(sizeof(*job)));
	kbr_share_table_get(t, sum, NOW, WALL_MS);
	FUZZ_HOLDS(t->count == sum->listed && sum->start >= 0 && !t->in[KBR_JOB_ACQUIRED]);
	FUZZ_HOLDS(sum->boundary || (t->count == sum->count && kbr_share_table_start(t) == sum->start));
	for (job = kbr_share_table_find(t, 0); job; job = kbr_share_job_next(job)) {
		FUZZ_HOLDS(job->offset > before && job->offset < t->next);
		FUZZ_HOLDS(job->state <= KBR_JOB_UNREAD && !job->holder && job->due >= t->due);
		before = job->offset;
	}
	return true;
}

static void unload(struct kbr_share_table *t)
{
	kbr_share_table_clear(t);
	while (t->spares)
		free(kbr_share_table_take(t));
}

static void store_again(struct kbr_share_table *t, const struct kbr_share_origin *origin)
{
	const struct kbr_share_job *job, *other;
	struct kbr_share_summary sum;
	struct kbr_share_table again;
	struct kbr_wire_writer out;

	kbr_wire_writer_init(&out, KBR_SHARE_STATE_BYTES_MAX, false);
	t->rewritten = 0;
	kbr_share_table_put(t, &out, origin, WALL_MS);
	FUZZ_HOLDS(!out.err && load(out.buf, out.len, &again, &sum));
	FUZZ_HOLDS(again.next == t->next && again.count == t->count && sum.count == t->count);
	FUZZ_HOLDS(!memcmp(&again.totals, &t->totals, sizeof(t->totals)));
	for (job = kbr_share_table_find(t, 0); job; job = kbr_share_job_next(job)) {
		other = kbr_share_table_job(&again, job->offset);
		FUZZ_HOLDS(other && other->due == job->due && other->state == job->state &&
			   other->deliveries == job->deliveries);
	}
	unload(&again);
	kbr_wire_writer_free(&out);
}

static void finish_all(struct kbr_share_table *t)
{
	const struct kbr_share_rules rules = { .delivery_limit = 1, .dead_letters = true };
	const struct kbr_share_actor by = { &rules, NOW + KBR_SHARE_DELAY_MS_MAX, 1 };
	const struct kbr_share_job *job;
	u16 deliveries;
	s64 offset;

	while (t->due <= by.now)
		kbr_share_table_expire(t, &by);
	while ((offset = kbr_share_table_unexamined(t)) < t->next)
		kbr_share_table_examine(t, offset, KBR_JOB_KEYLESS, KBR_SHARE_NEVER);
	while ((offset = kbr_share_table_peek(t, 0, &deliveries)) != KBR_SHARE_NEVER)
		kbr_share_table_acquire(t, offset, &by);
	kbr_share_table_release(t, &by);
	while ((job = kbr_share_table_find_dying(t, 0)))
		kbr_share_table_archive(t, job->offset, true);
	FUZZ_HOLDS(!t->count);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct kbr_share_summary sum;
	struct kbr_share_table t;

	FUZZ_HOLDS(kbr_share_page_check(&(struct kbr_str){ (const char *)data, size }, 0) <= KBR_SHARE_PAGE);
	if (!load(data, size, &t, &sum))
		return 0;
	store_again(&t, &sum.origin);
	finish_all(&t);
	unload(&t);
	return 0;
}
