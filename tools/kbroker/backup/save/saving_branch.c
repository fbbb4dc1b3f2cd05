// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The branch of a new backup (branch.h). There are two candidates: that of the newest backup, and
 * that of this machine's last one. The logs must continue the last backup of the branch, its tip.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "backup/save/saving.h"
#include "backup/source.h"

#define NONE	SIZE_MAX

/* Machines can have the same name, but this one has made no backup after the one that it noted. */
static bool is_own(const struct kb_saving *saving, const struct kb_manifest *old)
{
	const char *last = saving->own_last;

	return !strcmp(old->host, saving->manifest.host) &&
	       (!*last || !strcmp(old->id, last) || atoll(old->id) < atoll(last));
}

/* A partition that cannot be read proves nothing. Compaction rewrites batches. */
static bool continues_topic(const struct kb_saving *saving, const struct kb_saved_topic *now,
			    const struct kb_saved_topic *then, struct kb_buffer *buffer)
{
	bool compacted = kb_saved_topic_compacted(now) || kb_saved_topic_compacted(then);
	struct kb_saving_topic *work = &saving->topics[now - saving->manifest.topics];
	int32_t p;
	int fd, ret;

	if (now->topic.partitions < then->topic.partitions)
		return false;
	for (p = 0; p < then->topic.partitions && !work->gone && !kb_interrupted(); p++) {
		const struct kb_saved_partition *old = &then->parts[p], *part = &now->parts[p];

		if (work->errors[p] || (part->end < old->end && now->lacks))
			continue;
		if (part->end < old->end)
			return false;
		if (compacted || old->last_batch < part->start)
			continue;
		fd = kb_source_open(saving->root, &now->topic, p);
		if (fd < 0)
			continue;
		ret = kb_source_is_replaced(fd, old, part->end, buffer);
		close(fd);
		if (ret > 0)
			return false;
		/* The copy would wait as long again. */
		if (ret == -ETIMEDOUT)
			work->errors[p] = ret;
	}
	return true;
}

/* A topic of another machine's backup that is missing here may never have been here. */
static bool continues(const struct kb_saving *saving, const struct kb_manifest *old)
{
	bool needs_all = !old->clustered && !is_own(saving, old) &&
			 kb_manifests_alike(old, &saving->manifest);
	struct kb_buffer buffer = { 0 };
	bool good = true;
	size_t t;

	for (t = 0; t < old->count && good; t++) {
		const struct kb_saved_topic *then = &old->topics[t], *now;

		now = kb_manifest_find(&saving->manifest, then->topic.name);
		if (now && !memcmp(now->topic.id, then->topic.id, sizeof(now->topic.id)))
			good = continues_topic(saving, now, then, &buffer);
		else
			good = !needs_all;
	}
	free(buffer.data);
	return good;
}

/**
 * struct search - the backups that were read so far, from the newest on
 * @saving: the new backup
 * @left: number of the archive's backups that were not read
 * @branches: for each backup that was read, its branch; -1 unless it has this origin and selection
 * @newest: index of the newest backup with this origin and selection, or NONE
 * @own: index of the tip of this machine's branch, or NONE
 * @related: index of the newest backup with this origin, or NONE
 * @err: an error of the store
 */
struct search {
	struct kb_saving *saving;
	size_t left;
	int64_t *branches;
	size_t newest;
	size_t own;
	size_t related;
	int err;
};

static bool read_head(struct search *s, size_t index, struct kb_manifest *old)
{
	const struct kb_archive *archive = &s->saving->archive;
	int err = kb_interrupted() ? -EINTR : kb_archive_read(archive, index, false, old);

	if (err && err != -EPROTONOSUPPORT && !kb_run_is_lost(archive->store, err))
		s->err = err;
	return !err;
}

static void take_backup(struct search *s, size_t index, const struct kb_manifest *old)
{
	if (s->related == NONE && !strcmp(old->origin, s->saving->manifest.origin))
		s->related = index;
	if (!kb_manifests_alike(old, &s->saving->manifest))
		return;
	s->branches[index] = old->branch;
	if (s->newest == NONE)
		s->newest = index;
	if (!is_own(s->saving, old))
		return;
	for (s->own = s->newest; s->branches[s->own] != old->branch;)
		s->own--;
}

/* Reads backups until @wanted, a member of @s, is known, and returns it. */
static size_t find(struct search *s, const size_t *wanted)
{
	struct kb_manifest old;

	while (*wanted == NONE && s->left && !s->err) {
		s->branches[--s->left] = -1;
		if (!read_head(s, s->left, &old))
			continue;
		take_backup(s, s->left, &old);
		kb_manifest_free(&old);
	}
	return *wanted;
}

static bool join(struct search *s, size_t tip)
{
	struct kb_manifest old;
	bool good;

	if (tip == NONE || s->err || !read_head(s, tip, &old))
		return false;
	good = continues(s->saving, &old);
	if (good)
		s->saving->manifest.branch = old.branch;
	kb_manifest_free(&old);
	return good;
}

/*
 * A standalone broker prefers its own branch, since it also continues that of an idle copy. The
 * nodes of a cluster prefer the newest one, so that they share it. Returns the tip, or NONE.
 */
static size_t choose(struct search *s)
{
	bool clustered = s->saving->manifest.clustered;
	size_t first = find(s, clustered ? &s->newest : &s->own), second;

	if (join(s, first))
		return first;
	second = s->newest == NONE ? s->related : find(s, clustered ? &s->own : &s->newest);
	return second != first && join(s, second) ? second : NONE;
}

int kb_saving_choose_branch(struct kb_saving *saving, size_t *usable)
{
	const struct kb_archive *archive = &saving->archive;
	int64_t *branches = kb_alloc(archive->count * sizeof(*branches));
	struct search s = { saving, archive->count, branches, NONE, NONE, NONE };
	size_t tip = choose(&s), newest = s.newest == NONE ? s.related : s.newest;

	free(branches);
	*usable = tip == NONE || tip == newest ? archive->count : tip + 1;
	if (s.err)
		return kb_archive_refuse(s.err);
	if (tip == NONE && newest != NONE) {
		saving->manifest.branch = atoll(saving->manifest.id);
		kb_warn_hint("if this broker is a copy, give it its own destination; "
			     "see BRANCHES in kbroker-backup(8)",
			     "the broker lacks records of backup %s, so this one begins a new branch",
			     archive->ids[newest]);
	}
	return KB_OK;
}
