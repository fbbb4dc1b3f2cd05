// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * A hold promises that the history gets all records of a topic, so a gap in such a topic is a loss.
 * Each backup is checked once, when it is added, for gaps before the extents that it has begun.
 */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "backup/ledger/original.h"
#include "backup/ledger/steps.h"

/**
 * struct checking - the state
 * @losses: the result
 * @archive: the place
 * @backup: the backup that was added
 * @held: maps each topic's name to whether its previous backup shows the hold; NULL until needed
 * @follows: an earlier backup has the same origin and choice of topics; valid with @held
 */
struct checking {
	struct kb_losses *losses;
	const struct kb_archive *archive;
	const struct kb_manifest *backup;
	json_t *held;
	bool follows;
};

static void note_holds(struct checking *c, const struct kb_manifest *old)
{
	size_t i;

	for (i = 0; i < old->count; i++) {
		const struct kb_topic *topic = &old->topics[i].topic;
		const struct kb_saved_topic *now = kb_manifest_find(c->backup, topic->name);
		bool held = kb_ledger_holds(c->losses->ledger, topic);

		if (now && !memcmp(now->topic.id, topic->id, sizeof(topic->id)) &&
		    !json_object_get(c->held, topic->name))
			json_object_set_new(c->held, topic->name, json_boolean(held));
	}
}

static int read_earlier(struct checking *c)
{
	size_t i = c->archive->count;
	struct kb_manifest old;
	int err;

	if (c->held)
		return 0;
	c->held = json_object();
	while (!c->follows && i--) {
		if (atoll(c->archive->ids[i]) >= atoll(c->backup->id))
			continue;
		err = kb_archive_read(c->archive, i, true, &old);
		if (kb_run_is_lost(c->archive->store, err) ||
		    kb_run_is_archived(c->archive->store, err))
			continue;
		if (err)
			return err;
		note_holds(c, &old);
		c->follows = kb_manifests_alike(&old, c->backup);
		kb_manifest_free(&old);
	}
	return 0;
}

static bool is_first(const struct kb_extents *all, const struct kb_extent *extent)
{
	size_t i;

	for (i = 0; i < all->count; i++)
		if (kb_extent_has_id(all->list[i], extent->saved.topic.id) &&
		    all->list[i]->first_backup < extent->first_backup)
			return false;
	return true;
}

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
static int find_first(const struct checking *c, const struct kb_topic *topic,
		      const struct kb_extents *all, const struct kb_extent *extent, int64_t *first)
{
	struct kb_original original;
	int err = kb_original_load(extent->store, topic->id, &original);

	if (!err)
		*first = kb_original_end(&original, extent->index);
	free(original.ends);
	if (err != -ENOENT)
		return err;
	if (c->follows && !kb_topic_mirror_source(topic) &&
	    end_before(all, extent, false) < extent->base)
		*first = 0;
	else
		kb_warn_hint("if they were newer than the hold, check the topic's retention limits",
			     "the first backup of %s partition %" PRId32
			     " begins at offset %" PRId64 ", because older records were deleted", topic->name,
			     extent->index, extent->base);
	return 0;
}

static int check_partition(struct checking *c, const struct kb_topic *topic, int32_t index)
{
	struct kb_losses *losses = c->losses;
	struct kb_extents all = kb_extents_find(&losses->ledger->extents, topic->name, index);
	int err = 0;
	size_t i;

	for (i = 0; i < all.count && !err; i++) {
		const struct kb_extent *extent = all.list[i];
		struct kb_loss gap;

		if (!kb_extent_has_id(extent, topic->id) || !extent->base ||
		    extent->first_backup != atoll(c->backup->id) ||
		    extent->part.start > extent->base)
			continue;
		err = read_earlier(c);
		if (err || json_is_false(json_object_get(c->held, topic->name)))
			break;
		gap = kb_loss_of(extent, end_before(&all, extent, true), extent->base);
		if (gap.first < 0 && is_first(&all, extent))
			err = find_first(c, topic, &all, extent, &gap.first);
		if (!err && gap.first >= 0 && gap.first < gap.end && !kb_losses_state(losses, gap))
			err = kb_losses_add(losses, gap);
	}
	return err;
}

int kb_ledger_find_gaps(struct kb_losses *losses, const struct kb_archive *archive,
			const struct kb_manifest *backup)
{
	struct checking c = { losses, archive, backup };
	int err = 0;
	int32_t p;
	size_t t;

	for (t = 0; t < backup->count; t++) {
		const struct kb_topic *topic = &backup->topics[t].topic;

		if (!kb_ledger_holds(losses->ledger, topic))
			continue;
		for (p = 0; p < topic->partitions && !err; p++)
			err = check_partition(&c, topic, p);
	}
	json_decref(c.held);
	return err ? kb_archive_refuse(err) : KB_OK;
}
