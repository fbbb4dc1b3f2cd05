// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * A hold promises that the history gets all records of a topic, so a gap in such a topic is a loss.
 * The gaps are taken from the extents, which also shows the ones that an older version has left.
 */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <sys/param.h>

#include "backup/ledger/original.h"
#include "backup/ledger/steps.h"

/* Returns the largest end of the earlier extents of the same topic, or of other ones; or -1. */
static int64_t end_before(const struct kb_extents *all, const struct kb_extent *extent, bool same)
{
	int64_t end = -1;
	size_t i;

	for (i = 0; i < all->count; i++)
		if (kb_extent_has_id(all->list[i], extent->saved.topic.id) == same &&
		    all->list[i]->base < extent->base + !same)
			end = MAX(end, all->list[i]->part.end);
	return end;
}

/*
 * Sets *@first to the first offset that the history should have got of a partition that is new in
 * it. That is unknown if the log is older than the backups, or may have begun as a copy.
 */
static int find_first(const struct kb_saving *saving, const struct kb_topic *topic,
		      const struct kb_extents *all, const struct kb_extent *extent, int64_t *first)
{
	struct kb_original original;
	int err = kb_original_load(extent->store, topic->id, &original);

	if (!err)
		*first = kb_original_end(&original, extent->index);
	free(original.ends);
	if (err != -ENOENT)
		return err;
	if (saving->follows && !kb_topic_mirror_source(topic) &&
	    end_before(all, extent, false) < extent->base)
		*first = 0;
	else
		kb_warn("the first backup of %s partition %" PRId32 " begins at offset %" PRId64
			", because older records were deleted", topic->name, extent->index,
			extent->base);
	return 0;
}

static int check_partition(struct kb_losses *losses, const struct kb_saving *saving,
			   const struct kb_topic *topic, int32_t index)
{
	struct kb_extents all = kb_extents_find(&losses->ledger->extents, topic->name, index);
	int err = 0;
	size_t i;

	for (i = 0; i < all.count && !err; i++) {
		const struct kb_extent *extent = all.list[i];
		struct kb_loss gap;

		if (!kb_extent_has_id(extent, topic->id) || !extent->base ||
		    extent->part.start > extent->base)
			continue;
		gap = kb_loss_of(extent, end_before(&all, extent, true), extent->base);
		if (gap.first < 0 && extent->first_backup == atoll(saving->manifest.id))
			err = find_first(saving, topic, &all, extent, &gap.first);
		if (!err && gap.first >= 0 && gap.first < gap.end && !kb_losses_state(losses, gap))
			err = kb_losses_add(losses, gap);
	}
	return err;
}

int kb_ledger_find_gaps(struct kb_losses *losses, const struct kb_saving *saving)
{
	int err = 0;
	int32_t p;
	size_t t;

	for (t = 0; t < saving->manifest.count; t++) {
		const struct kb_topic *topic = &saving->manifest.topics[t].topic;

		if (!kb_ledger_holds(losses->ledger, topic))
			continue;
		for (p = 0; p < topic->partitions && !err; p++)
			err = check_partition(losses, saving, topic, p);
	}
	return err ? kb_archive_refuse(err) : KB_OK;
}
