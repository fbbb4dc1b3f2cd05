// SPDX-License-Identifier: GPL-2.0-or-later
/* Comparing the offsets of both sides' groups; see compare.h. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "kbroker-mirror/compare/compare.h"
#include "kbroker-mirror/offsets.h"

/**
 * struct walk - the state of kb_compare_groups()
 * @comparison: gets the findings
 * @all: see kb_compare_groups()
 * @here: the local groups
 * @copied: the notes of offsets.c
 */
struct walk {
	struct kb_comparison *comparison;
	bool all;
	struct kb_groups here;
	struct kb_notes copied;
};

static int compare_names(const void *name, const void *pair)
{
	return strcmp(name, ((const struct kb_pair *)pair)->source->name);
}

/* Returns the kind of the offset's finding, or -1 if it needs none. */
static int judge(struct walk *walk, const struct kb_pair *pair, const char *group,
		 const rd_kafka_topic_partition_t *from)
{
	const struct kb_group *here = kb_group_find(&walk->here, group);
	int64_t local = kb_offsets_committed(here, from);
	int64_t offset = MIN(from->offset, pair->here[from->partition].end);
	int64_t copied = kb_notes_get(&walk->copied, kb_notes_key(pair->local->id, from->partition, group));

	/* A hold may belong to this site, and one that is behind only keeps records longer. */
	if (kb_offsets_is_hold(group))
		return -1;
	if (pair->followed && kb_offsets_is_own(local, copied, offset) && !here->members_count)
		return local < offset ? KB_FINDING_DIFFERS : local > from->offset && walk->all ? KB_FINDING_NOTE : -1;
	if (local >= offset || !walk->all)
		return -1;
	return pair->followed ? KB_FINDING_BEHIND : KB_FINDING_DIFFERS;
}

static void report(struct walk *walk, const struct kb_pair *pair, const char *group,
		   const rd_kafka_topic_partition_t *from, enum kb_finding_kind kind)
{
	int64_t local = kb_offsets_committed(kb_group_find(&walk->here, group), from);

	if (kind == KB_FINDING_NOTE)
		kb_pair_finding(pair, kind, "group %s keeps its own offset %" PRId64 " in %s/%" PRId32
				", which is ahead of the source's %" PRId64,
				group, local, from->topic, from->partition, from->offset);
	else if (kind == KB_FINDING_DIFFERS && pair->followed)
		kb_pair_finding(pair, kind, "group %s keeps its own offset %" PRId64 " in %s/%" PRId32
				", which is behind the source's; 'kbroker group reset-offsets %s --topic %s:%" PRId32
				" --to-offset %" PRId64 "' fixes that", group, local, from->topic, from->partition,
				group, from->topic, from->partition, from->offset);
	else
		kb_pair_finding(pair, kind, "group %s has %s offset in %s/%" PRId32 " here, and %" PRId64
				" at the source", group, local < 0 ? "no" : "an earlier", from->topic, from->partition,
				from->offset);
}

/* Returns whether the group has offsets in the mirror's topics. */
static bool compare_group(struct walk *walk, const struct kb_source_group *group)
{
	const struct kb_comparison *c = walk->comparison;
	const struct kb_pair *named[KB_FINDING_DIFFERS + 1] = { 0 };
	bool relevant = false;
	int i, kind;

	for (i = 0; group->offsets && i < group->offsets->cnt; i++) {
		const rd_kafka_topic_partition_t *from = &group->offsets->elems[i];
		const struct kb_pair *pair = bsearch(from->topic, c->pairs, c->count, sizeof(*pair), compare_names);

		if (!pair || from->offset < 0 || from->partition < 0 || from->partition >= pair->source->partitions)
			continue;
		relevant = true;
		kind = pair->local ? judge(walk, pair, group->name, from) : -1;
		/* One finding of a kind is enough for a topic, unless the user has to fix each partition. */
		if (kind < 0 || (named[kind] == pair && (kind != KB_FINDING_DIFFERS || !pair->followed)))
			continue;
		named[kind] = pair;
		report(walk, pair, group->name, from, kind);
	}
	return relevant;
}

static void note_groups(struct kb_comparison *c, const struct kb_patterns *copied, const struct kb_patterns *others)
{
	const struct kb_source_groups *groups = c->groups;

	kb_compare_note_names(c, "the mirror copies the offsets of these groups", copied);
	kb_compare_note_names(c,
			      "these groups are excluded, because they have no offsets in the mirror's topics",
			      others);
	kb_compare_note_names(c, "these groups are excluded by --groups", &groups->left_out);
	if (groups->error)
		kb_finding_add(&c->findings, KB_FINDING_DIFFERS, NULL, "%s", groups->error);
	else if (!groups->count && !groups->left_out.count)
		kb_finding_add(&c->findings, KB_FINDING_NOTE, NULL,
			       "the source shows no group; "
			       "it hides the groups that this user may not describe");
}

int kb_compare_groups(struct kb_comparison *c, bool all)
{
	struct kb_patterns copied = { 0 }, others = { 0 };
	struct walk walk = { .comparison = c, .all = all };
	/* The mirror changes the offsets first, and then their notes. */
	int lock = c->notes.count ? kb_offsets_lock(c->mirror->name) : -1;
	int err = kb_groups_load(c->nl, NULL, true, &walk.here);
	size_t i;

	kb_notes_load(&walk.copied, c->mirror->name, KB_NOTES_GROUPS);
	if (lock >= 0)
		close(lock);
	for (i = 0; !err && i < c->groups->count; i++)
		kb_patterns_add(compare_group(&walk, &c->groups->list[i]) ? &copied : &others, c->groups->list[i].name);
	if (!err && all)
		note_groups(c, &copied, &others);
	kb_patterns_free(&copied);
	kb_patterns_free(&others);
	kb_notes_free(&walk.copied);
	kb_groups_free(&walk.here);
	return err ? kb_nl_refused(c->nl, err, NULL, "cannot list the groups") : KB_OK;
}
