// SPDX-License-Identifier: GPL-2.0-only
/*
 * The stored state of a share group's partition, which comes from the disk or from another broker. What is
 * accepted makes a sound table, is the same after it was stored again, and has only jobs that can be finished.
 */
#include <string.h>
#include <linux/kbroker.h>

#include "base/limits.h"
#include "codec/share_state.h"
#include "fuzz.h"

#define NOW	5000
#define WALL_MS	1800000000000

static bool load(const u8 *data, size_t size, struct kbr_share_table *t, struct kbr_share_summary *sum)
{
	const struct kbr_str state = { (const char *)data, size };
	u32 in[KBR_JOB_STATES] = {}, i;

	if (kbr_share_state_check(&state, sum))
		return false;
	FUZZ_HOLDS(sum->count <= KBR_SHARE_JOBS_MAX);
	*t = (struct kbr_share_table){ .jobs = malloc(sum->count * sizeof(*t->jobs)) };
	kbr_share_state_get(&state, t, NOW, WALL_MS);
	FUZZ_HOLDS(t->count == sum->count && sum->start >= 0 && kbr_share_table_start(t) == sum->start);
	for (i = 0; i < t->count; i++) {
		const struct kbr_share_job *job = &t->jobs[i];

		FUZZ_HOLDS(job->offset < (i + 1 < t->count ? job[1].offset : t->next));
		FUZZ_HOLDS(job->state < KBR_JOB_FINISHED && !job->holder && job->due >= t->due);
		in[job->state]++;
	}
	FUZZ_HOLDS(!in[KBR_JOB_ACQUIRED] && !memcmp(in, t->in, sizeof(in)));
	return true;
}

static void store_again(const struct kbr_share_table *t, const struct kbr_share_origin *origin)
{
	struct kbr_share_summary sum;
	struct kbr_share_table again;
	struct kbr_wire_writer out;
	u32 i;

	kbr_wire_writer_init(&out, KBR_SHARE_STATE_BYTES_MAX, false);
	kbr_share_state_put(&out, t, origin, WALL_MS);
	FUZZ_HOLDS(!out.err && load(out.buf, out.len, &again, &sum));
	FUZZ_HOLDS(again.next == t->next && again.count == t->count);
	FUZZ_HOLDS(!memcmp(&again.totals, &t->totals, sizeof(t->totals)));
	for (i = 0; i < t->count; i++)
		FUZZ_HOLDS(again.jobs[i].offset == t->jobs[i].offset && again.jobs[i].due == t->jobs[i].due &&
			   again.jobs[i].state == t->jobs[i].state &&
			   again.jobs[i].deliveries == t->jobs[i].deliveries);
	free(again.jobs);
	kbr_wire_writer_free(&out);
}

static void finish_all(struct kbr_share_table *t)
{
	const struct kbr_share_rules rules = { .delivery_limit = 1, .dead_letters = true };
	const struct kbr_share_actor by = { &rules, NOW + KBROKER_ACK_DELAY_MS_MAX, 1 };
	s64 offset = 0;
	u16 deliveries;
	u32 i;

	kbr_share_table_expire(t, &by);
	while ((offset = kbr_share_table_peek(t, offset, &deliveries)) != KBR_SHARE_NEVER)
		kbr_share_table_acquire(t, offset, &by);
	kbr_share_table_release(t, &by);
	for (i = t->count; i; i--)
		kbr_share_table_archive(t, t->jobs[i - 1].offset, true);
	FUZZ_HOLDS(!t->count);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct kbr_share_summary sum;
	struct kbr_share_table t;

	if (!load(data, size, &t, &sum))
		return 0;
	store_again(&t, &sum.origin);
	finish_all(&t);
	free(t.jobs);
	return 0;
}
