// SPDX-License-Identifier: GPL-2.0-only
/* The plan of a restore: which backup, which topics under which names, and what is left to do of each. */
#include <errno.h>
#include <inttypes.h>
#include <linux/crc32c.h>
#include <stdlib.h>
#include <string.h>

#include "backup/restoring.h"
#include "base/base64.h"
#include "kbroker.h"
#include "records/device.h"

#define HINT_BACKUP	"choose one with --backup; 'kbroker backup list' shows them"

static char *target_name(const char *name)
{
	const char *as = kb_opt_get("as"), *prefix = kb_opt_get("prefix");

	return as ? kb_strdup(as) : kb_asprintf("%s%s", prefix ?: "", name);
}

/* The text of --until identifies it: "1 hour ago" is another time in each run. */
static uint32_t until_tag(void)
{
	const char *text = kb_opt_get("until");

	return crc32c(~0u, text, strlen(text));
}

/* "restore:BACKUP:TOPIC-ID", and with --until ":TAG:TIME" */
static char *source_of(const struct kb_restoring *r, const struct kb_saved_topic *saved)
{
	char id[24];

	kbr_base64_print(saved->topic.id, sizeof(saved->topic.id), id);
	if (r->until == KB_UNTIL_NONE)
		return kb_asprintf(KB_RESTORE_SOURCE "%s:%s", r->manifest.id, id);
	return kb_asprintf(KB_RESTORE_SOURCE "%s:%s:%08" PRIx32 ":%" PRId64, r->manifest.id, id, until_tag(), r->until);
}

/* What follows "restore:" in its mirror.source, or NULL */
static const char *restore_of(const struct kb_topic *topic)
{
	const char *source = topic ? kb_topic_mirror_source(topic) : NULL;
	size_t len = strlen(KB_RESTORE_SOURCE);

	return source && !strncmp(source, KB_RESTORE_SOURCE, len) ? source + len : NULL;
}

/* ---- the backup ---- */

/* Did an interrupted run of this command use the backup @manifest? Then its time is that of --until, too. */
static bool was_begun(struct kb_restoring *r, const struct kb_manifest *manifest)
{
	size_t len = strlen(manifest->id), i;
	int64_t until;
	uint32_t tag;

	for (i = 0; i < manifest->count; i++) {
		char *name = target_name(manifest->topics[i].topic.name);
		const char *source = restore_of(kb_catalog_find(&r->catalog, name));

		free(name);
		if (!source || strncmp(source, manifest->id, len) ||
		    !kb_choice_has(&r->choice, manifest->topics[i].topic.name))
			continue;
		if (r->until != KB_UNTIL_NONE &&
		    sscanf(source + len, ":%*[^:]:%" SCNx32 ":%" SCNd64, &tag, &until) == 2 &&
		    tag == until_tag())
			r->until = until;
		return true;
	}
	return false;
}

/* The first pattern that matches none of its topics, or NULL */
static const char *unmatched(const struct kb_restoring *r, const struct kb_manifest *manifest)
{
	size_t p, t;

	for (p = 0; p < r->choice.count; p++) {
		for (t = 0; t < manifest->count; t++)
			if (kb_name_matches(r->choice.patterns[p], manifest->topics[t].topic.name))
				break;
		if (t == manifest->count)
			return r->choice.patterns[p];
	}
	return NULL;
}

/**
 * struct search - the search for a backup, from the newest to the oldest
 * @best: index of the best one so far, or -1
 * @like: its manifest, without the runs
 * @rival: index of one that fits too, but is of another broker or has other topics; or -1
 * @unreadable: index of the oldest one that cannot be read and is newer than @best, or -1
 * @begun: an interrupted run has used @best
 * @warned: of an earlier topic with the same name
 */
struct search {
	long best;
	struct kb_manifest like;
	long rival;
	long unreadable;
	bool begun;
	bool warned;
};

/* Producers often create a deleted topic again, and then the newest backup has not the topic that was lost. */
static bool warn_of_namesake(const struct kb_restoring *r, const struct kb_manifest *best,
			     const struct kb_manifest *older)
{
	size_t i;

	for (i = 0; r->choice.count && i < older->count; i++) {
		const struct kb_topic *topic = &older->topics[i].topic;
		const struct kb_saved_topic *later = kb_manifest_find(best, topic->name);

		if (!later || !memcmp(later->topic.id, topic->id, sizeof(topic->id)) ||
		    !kb_choice_has(&r->choice, topic->name))
			continue;
		kb_warn("topic %s was deleted and created again; '--backup %lld' restores the earlier one", topic->name,
			atoll(older->id));
		return true;
	}
	return false;
}

static void take_best(struct search *s, size_t index, struct kb_manifest *manifest)
{
	kb_manifest_free(&s->like);
	s->best = index;
	s->like = *manifest;
	*manifest = (struct kb_manifest) { 0 };
}

static void consider(struct kb_restoring *r, struct search *s, size_t index, struct kb_manifest *manifest)
{
	if (was_begun(r, manifest)) {
		s->best = index;
		s->begun = true;
	} else if (unmatched(r, manifest)) {
		return;
	} else if (s->best < 0) {
		take_best(s, index, manifest);
	} else if (r->choice.count ? strcmp(s->like.origin, manifest->origin) :
		   !kb_manifests_alike(&s->like, manifest)) {
		s->rival = s->rival < 0 ? (long)index : s->rival;
	} else if (manifest->started >= r->until) {
		/* It has all records before that time too, and retention had deleted fewer of them. */
		take_best(s, index, manifest);
	} else if (!s->warned) {
		s->warned = warn_of_namesake(r, &s->like, manifest);
	}
}

static int find_backup(struct kb_restoring *r, size_t *index)
{
	struct search s = { .best = -1, .rival = -1, .unreadable = -1 };
	char **ids = r->archive.ids;
	struct kb_manifest manifest;
	size_t i;
	int err;

	for (i = r->archive.count; i-- && !s.begun;) {
		err = kb_archive_read(&r->archive, i, false, &manifest);
		if (!err)
			consider(r, &s, i, &manifest);
		else if (err != -EPROTONOSUPPORT && !kb_run_is_lost(r->archive.store, err))
			return kb_archive_refuse(err);
		else if (s.best < 0)
			s.unreadable = i;
		kb_manifest_free(&manifest);
	}
	kb_manifest_free(&s.like);
	*index = s.best;
	if (s.begun)
		return KB_OK;
	if (s.unreadable >= 0) {
		*index = s.unreadable;
		return KB_OK;
	}
	if (s.best < 0)
		return kb_fail(ENOENT, "'kbroker backup list --backup ID' shows the topics of a backup",
			       r->choice.count == 1 ? "no backup has a topic that matches '%s'" :
			       "no backup has '%s' and all the other topics", r->choice.patterns[0]);
	if (s.rival >= 0)
		return kb_fail(EINVAL, HINT_BACKUP,
			       "%s has backups of several brokers or choices of topics, such as %s and %s",
			       r->archive.store->location, ids[s.best], ids[s.rival]);
	return KB_OK;
}

static int load_backup(struct kb_restoring *r)
{
	const char *id = kb_opt_get("backup"), *pattern;
	size_t index;

	if ((id ? kb_archive_find(&r->archive, id, &index) : find_backup(r, &index)) ||
	    kb_archive_load(&r->archive, index, true, &r->manifest))
		return KB_REFUSED;
	was_begun(r, &r->manifest);
	pattern = unmatched(r, &r->manifest);
	if (pattern)
		return kb_fail(ENOENT, "'kbroker backup list --backup ID' shows the topics of a backup",
			       "backup %s has no topic that matches '%s'", r->manifest.id, pattern);
	return KB_OK;
}

/* ---- the topics ---- */

static int load_catalog(struct kb_restoring *r)
{
	size_t i;

	if (kb_catalog_load(&r->nl, &r->catalog))
		return KB_REFUSED;
	for (i = 0; i < r->catalog.count; i++)
		if (kb_topic_load_configs(&r->nl, &r->catalog.list[i]))
			return KB_REFUSED;
	return KB_OK;
}

static int choose_targets(struct kb_restoring *r)
{
	size_t i;

	r->targets = kb_alloc(r->manifest.count * sizeof(*r->targets));
	for (i = 0; i < r->manifest.count; i++) {
		const struct kb_saved_topic *saved = &r->manifest.topics[i];
		struct kb_restore_target *target = &r->targets[r->count];

		if (!kb_choice_has(&r->choice, saved->topic.name))
			continue;
		r->count++;
		target->saved = saved;
		target->name = target_name(saved->topic.name);
		target->source = source_of(r, saved);
		if (kb_check_topic(target->name))
			return KB_USAGE;
	}
	if (kb_opt_has("as") && r->count != 1)
		return kb_usage("--as needs exactly one topic, but %zu are chosen; --prefix renames several", r->count);
	return KB_OK;
}

static int check_cut(const struct kb_restore_target *target)
{
	const struct kb_saved_topic *saved = target->saved;
	int32_t p;

	for (p = 0; kb_saved_topic_compacted(saved) && p < saved->topic.partitions; p++)
		if (target->ends[p] < saved->parts[p].end)
			return kb_fail(EINVAL,
				       "leave it out with --exclude, and restore it from an earlier backup with --backup",
				       "--until cannot cut topic %s: it is compacted, so the values that its keys had then may be gone",
				       saved->topic.name);
	return KB_OK;
}

/* A finished topic has no mark of its restore, so it is recognized by its records. */
static int find_state(struct kb_restoring *r, struct kb_restore_target *target)
{
	const struct kb_topic *there = kb_catalog_find(&r->catalog, target->name), *saved = &target->saved->topic;
	const char *restore = restore_of(there);
	int verdict = -1;

	if (!there)
		return KB_OK;
	if (restore && strcmp(kb_topic_mirror_source(there), target->source))
		return kb_fail(EEXIST, "finish that one with its own options, or remove it with 'kbroker topic delete'",
			       "topic %s belongs to another restore that has not finished, of backup %.*s",
			       target->name,
			       (int)kb_backup_id_length(restore), restore);
	if (restore) {
		target->state = KB_TARGET_BEGUN;
		target->replicas = there->replication_factor;
		return KB_OK;
	}
	if (!there->internal && memcmp(there->id, saved->id, sizeof(saved->id)) &&
	    there->partitions >= saved->partitions &&
	    kb_restore_compare(r, target, there, &verdict))
		return KB_REFUSED;
	if (verdict < 0 || (!verdict && !kb_restore_same_configs(target, there)))
		return kb_fail(EEXIST,
			       "choose another name with --as or --prefix, leave it out with --exclude, or delete it",
			       "topic %s exists", target->name);
	if (target->beyond)
		kb_warn("topic %s has grown beyond this backup, and stays so; to go back, delete it first, or use --as",
			target->name);
	target->state = KB_TARGET_THERE;
	return KB_OK;
}

int kb_restore_plan(struct kb_restoring *r)
{
	int ret = load_catalog(r) ?: load_backup(r) ?: choose_targets(r);
	bool refused = false;
	size_t i;

	for (i = 0; i < r->count && ret == KB_OK; i++) {
		struct kb_restore_target *target = &r->targets[i];

		ret = kb_restore_choose_configs(r, target) ?: kb_restore_find_ends(r, target);
		/* All topics that are in the way are named at once. */
		if (ret == KB_OK && (check_cut(target) || find_state(r, target)))
			refused = true;
	}
	return ret ?: refused ? KB_REFUSED : kb_restore_check_owners(r) ?: kb_restore_check_groups(r);
}
