// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The age of the history. Producers choose timestamps and clocks can be wrong, so the ledger has a
 * clock of its own, which one backup moves by at most a step. Records stay for a step longer than
 * the span, so no jump of the machine's clock removes any within the span.
 */
#include <string.h>
#include <sys/param.h>

#include "backup/ledger/ledger.h"
#include "kbroker.h"

/* Longer than the pause of a weekly backup */
#define STEP_MS_MAX	(8 * KB_DAY_MS)

static int64_t step_ms(const struct kb_ledger *ledger)
{
	return MIN(ledger->span_ms / 4, STEP_MS_MAX);
}

/* The clock also moves back, or two machines whose clocks differ would drive it on in turns. */
void kb_ledger_tick(struct kb_ledger *ledger, int64_t now_ms)
{
	int64_t step = step_ms(ledger);

	ledger->clock_ms += MAX(-step, MIN(now_ms - ledger->ticked_ms, step));
	ledger->ticked_ms = now_ms;
}

/* The backups of one step share a stamp. */
void kb_ledger_stamp(const struct kb_ledger *ledger, struct kb_extent *extent)
{
	size_t count = extent->stamps_count;
	struct kb_stamp *last = count ? &extent->stamps[count - 1] : NULL;
	int64_t now = ledger->clock_ms;

	extent->seen_ms = now;
	if (extent->part.end == (last ? last->end : extent->part.start))
		return;
	if (last && last->clock_ms / step_ms(ledger) >= now / step_ms(ledger)) {
		*last = (struct kb_stamp) { MAX(last->clock_ms, now), extent->part.end };
		return;
	}
	extent->stamps = kb_realloc(extent->stamps, (count + 1) * sizeof(*last));
	extent->stamps[extent->stamps_count++] = (struct kb_stamp) { now, extent->part.end };
}

static int expire_extent(struct kb_extent *extent, int64_t before_ms)
{
	struct kb_tree tree = kb_extent_tree(extent);
	struct kb_stamp *stamps = extent->stamps;
	size_t old = 0;

	while (old < extent->stamps_count && stamps[old].clock_ms < before_ms)
		extent->part.start = stamps[old++].end;
	if (!old)
		return 0;
	extent->stamps_count -= old;
	memmove(stamps, stamps + old, extent->stamps_count * sizeof(*stamps));
	return kb_tree_expire(&tree, &extent->part);
}

int kb_ledger_expire(struct kb_ledger *ledger)
{
	int64_t before_ms = ledger->clock_ms - ledger->span_ms - step_ms(ledger);
	struct kb_extents *all = &ledger->extents;
	size_t kept = 0, i;
	int err = 0;

	for (i = 0; i < all->count; i++) {
		struct kb_extent *extent = all->list[i];

		err = err ?: expire_extent(extent, before_ms);
		extent->expired = !extent->stamps_count && extent->seen_ms < before_ms;
		if (extent->expired)
			kb_extents_add(&ledger->expired, extent);
		else
			all->list[kept++] = extent;
	}
	all->count = kept;
	return err ? kb_archive_refuse(err) : KB_OK;
}
