// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Which backups a prune keeps. A series is the backups of one broker or cluster with the same
 * choice of topics, branch and machine.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <time.h>

#include "backup/format/branch.h"
#include "backup/format/damage.h"
#include "backup/format/tree.h"
#include "backup/pruning.h"
#include "kbroker.h"

#define HOUR_MS	(3600 * 1000)
/* Longer than the pause of a monthly backup */
#define ENDED_MS	(35 * 24 * (int64_t)HOUR_MS)
/* A pause of a span divided by this is never taken for a jump of the clock. */
#define BELIEVED_PART	24

int kb_keep_read_options(struct kb_keep *keep)
{
	const char *span = kb_opt_get("keep-for");
	int ret;

	/* A bare number means milliseconds, and "6m" minutes, which would remove nearly all backups. */
	if (span && !span[strspn(span, "0123456789 ")])
		return kb_usage("--keep-for: '%s' needs a unit, as in 12h or 30d", span);
	ret = kb_opt_s64("keep", 1, INT32_MAX, &keep->last) ?:
	      kb_opt_ms("keep-for", 0, INT64_MAX / 2, &keep->span_ms) ?:
	      kb_opt_s64("keep-hourly", 1, INT32_MAX, &keep->periods[KB_HOURLY]) ?:
	      kb_opt_s64("keep-daily", 1, INT32_MAX, &keep->periods[KB_DAILY]) ?:
	      kb_opt_s64("keep-monthly", 1, INT32_MAX, &keep->periods[KB_MONTHLY]);
	if (ret == KB_OK && span && keep->span_ms < HOUR_MS)
		return kb_usage("--keep-for: '%s' is less than an hour; give hours or days, as in 12h or 180d", span);
	return ret;
}

bool kb_keep_is_set(const struct kb_keep *keep)
{
	return keep->last || keep->span_ms || keep->periods[KB_HOURLY] || keep->periods[KB_DAILY] ||
	       keep->periods[KB_MONTHLY];
}

/* In UTC, so that all machines agree */
static int64_t period_of(int64_t ms, enum kb_period period)
{
	time_t seconds = ms / 1000;
	struct tm tm = { 0 };

	if (period != KB_MONTHLY)
		return ms / HOUR_MS / (period == KB_DAILY ? 24 : 1);
	gmtime_r(&seconds, &tm);
	return (int64_t)tm.tm_year * 12 + tm.tm_mon;
}

static bool same_origin(const struct kb_head *head, const struct kb_head *other)
{
	return head->origin && !strcmp(head->origin, other->origin);
}

static bool same_machine(const struct kb_head *head, const struct kb_head *other)
{
	return same_origin(head, other) && !strcmp(head->machine, other->machine);
}

static bool same_branch(const struct kb_head *head, const struct kb_head *other)
{
	return same_machine(head, other) && head->branch == other->branch;
}

static bool in_series(const struct kb_head *head, const struct kb_head *other)
{
	return same_branch(head, other) && !strcmp(head->selection, other->selection);
}

static struct kb_lineage lineage_of(const struct kb_head *head)
{
	return (struct kb_lineage) { head->number, head->branch, head->machine, head->selection };
}

static bool succeeds(const struct kb_head *head, const struct kb_head *old)
{
	return head > old && !head->partial && same_origin(head, old) &&
	       (!*head->selection || !strcmp(head->selection, old->selection)) &&
	       !kb_are_rivals(lineage_of(old), lineage_of(head));
}

bool kb_keep_is_older(const struct kb_head *heads, size_t count, size_t index, int64_t now,
		      int64_t span_ms)
{
	int64_t longest = span_ms / BELIEVED_PART, second = longest, doubted = 0;
	int64_t later = now, number = 0;

	while (count-- > index) {
		const struct kb_head *head = &heads[count];
		/* The numbers show how many backups an earlier prune has removed in between. */
		int64_t pauses = MAX(number - head->number, 1), each;

		if (!head->origin)
			continue;
		/* No backup was made after its successor, whatever its time says. */
		each = MAX(later - head->started, 0) / pauses;
		second = MAX(second, MIN(each, longest));
		if (each > longest) {
			longest = each;
			doubted = pauses;
		}
		later = MIN(later, head->started);
		number = head->number;
	}
	return now - later - doubted * (longest - second) > span_ms;
}

/**
 * struct tally - the whole or the partial backups of a series so far, from the newest on
 * @count: how many
 * @periods: how many hours, days and months have one
 * @last: the last of those
 */
struct tally {
	int64_t count;
	int64_t periods[KB_PERIODS];
	int64_t last[KB_PERIODS];
};

static bool has_period(const struct tally *tally, const struct kb_head *head, enum kb_period period)
{
	return tally->periods[period] && tally->last[period] == period_of(head->started, period);
}

/* Partial backups have a tally of their own, so they displace no whole one. They stay where none has followed. */
static bool count_in(const struct kb_keep *keep, const struct kb_head *head, struct tally *whole, struct tally *partial)
{
	struct tally *own = head->partial ? partial : whole;
	bool stays = own->count++ < (keep->last ?: 1) && (own == whole || !whole->count);
	int period;

	for (period = 0; period < KB_PERIODS; period++) {
		if (has_period(own, head, period) || has_period(whole, head, period))
			continue;
		stays |= own->periods[period] < keep->periods[period] && whole->periods[period] < keep->periods[period];
		own->periods[period]++;
		own->last[period] = period_of(head->started, period);
	}
	return stays;
}

/**
 * struct judging - the arguments of kb_keep_apply()
 * @keep: the rules
 * @now: the time
 * @heads: all backups
 * @count: number of @heads
 * @spared: how many stay only because the clock may have jumped
 */
struct judging {
	const struct kb_keep *keep;
	int64_t now;
	struct kb_head *heads;
	size_t count;
	size_t spared;
};

static bool is_older(const struct judging *j, const struct kb_head *head, int64_t span_ms)
{
	return (head->started > j->now || j->now - head->started > span_ms) &&
	       kb_keep_is_older(j->heads, j->count, head - j->heads, j->now, span_ms);
}

static bool is_young(struct judging *j, const struct kb_head *head)
{
	int64_t span_ms = j->keep->span_ms;

	if (!span_ms || is_older(j, head, span_ms))
		return false;
	j->spared += j->now - head->started > span_ms + span_ms / BELIEVED_PART;
	return true;
}

/* Once a series has ended, its successors count too, or it would stay for ever. */
static void judge_series(struct judging *j, const struct kb_head *newest)
{
	struct tally whole = { 0 }, partial = { 0 };
	bool ended = is_older(j, newest, ENDED_MS);
	size_t i = j->count;

	while (i--) {
		struct kb_head *head = &j->heads[i];

		if (in_series(head, newest))
			head->doomed = !count_in(j->keep, head, &whole, &partial) &&
				       !is_young(j, head);
		else if (ended && succeeds(head, newest))
			count_in(j->keep, head, &whole, &partial);
	}
}

/*
 * If the broker has backups of this machine, another machine's may be those of a copy with other
 * rules. They are this machine's to prune once it has continued them, and the other has stopped.
 * A cluster's backups name no machine, and any node prunes them.
 */
static bool is_foreign(const struct judging *j, const struct kb_head *newest)
{
	const struct kb_head *head, *last = newest;
	const char *machine = j->keep->machine;
	bool here = false, continued = false;

	if (!machine || !*newest->machine || !strcmp(newest->machine, machine))
		return false;
	for (head = j->heads; head < j->heads + j->count; head++)
		if (same_machine(head, newest))
			last = head;
	for (head = j->heads; head < j->heads + j->count; head++) {
		if (!same_origin(head, newest) || strcmp(head->machine, machine))
			continue;
		here = true;
		continued |= succeeds(head, last);
	}
	return here && !(continued && is_older(j, last, ENDED_MS));
}

void kb_keep_apply(const struct kb_keep *keep, const char *origin, int64_t now, struct kb_head *heads, size_t count)
{
	struct judging j = { keep, now, heads, count };
	size_t i, later;

	for (i = 0; i < count; i++) {
		const struct kb_head *head = &heads[i];

		if (!head->origin || (origin && strcmp(head->origin, origin)))
			continue;
		for (later = i + 1; later < count && !in_series(&heads[later], head);)
			later++;
		if (later < count || (keep->branch && !same_branch(head, keep->branch)))
			continue;
		if (is_foreign(&j, head))
			kb_remark("the backups of host %s are kept; '--branch %lld' prunes them",
				  head->machine, (long long)head->number);
		else
			judge_series(&j, head);
	}
	if (j.spared)
		kb_remark("older backups are kept, since the clock may have jumped: %zu; %s",
			  j.spared, "--keep does not depend on the clock");
}

/* ---- damaged backups ---- */

/* Returns 1 if a verify has marked one of these runs or an object below them, 0 if not, or an error of the store. */
static int has_mark(const struct kb_tree *tree, const struct kb_saved_partition *part, const struct kb_keys *damaged)
{
	struct kb_saved_partition inner;
	char key[KB_KEY_SIZE];
	int ret = 0;
	size_t i;

	for (i = 0; i < part->count && !ret; i++) {
		if (kb_keys_have(damaged, kb_run_key(tree->saved, tree->index, &part->runs[i], key)))
			return 1;
		if (!part->runs[i].level || !kb_keys_overlap(damaged, key))
			continue;
		ret = kb_tree_read(tree, &part->runs[i], &inner);
		ret = kb_run_is_lost(tree->store, ret) ? 1 : ret ?: has_mark(tree, &inner, damaged);
		free(inner.runs);
	}
	return ret;
}

/* Returns as has_mark() does. An old manifest is read even without marks, since it may have become unreadable. */
static int is_damaged(const struct kb_archive *archive, const struct kb_head *heads, size_t index,
		      const struct kb_keys *damaged)
{
	struct kb_tree tree = { archive->store };
	struct kb_manifest manifest;
	size_t t;
	int ret;

	if (heads[index].is_new && !damaged->count)
		return 0;
	ret = kb_archive_read(archive, index, true, &manifest);
	if (ret)
		return heads[index].doomed && kb_run_is_lost(archive->store, ret) ? 1 : ret;
	for (t = 0; t < manifest.count && !ret; t++) {
		tree.saved = &manifest.topics[t];
		for (tree.index = 0; tree.index < tree.saved->topic.partitions && !ret; tree.index++)
			ret = has_mark(&tree, &tree.saved->parts[tree.index], damaged);
	}
	kb_manifest_free(&manifest);
	return ret;
}

static bool is_whole_like(const struct kb_head *head, const struct kb_head *other)
{
	return !head->partial && in_series(head, other);
}

/* The series is that of @heads[@newest], its newest whole backup. Returns 0 or an error of the store. */
static int spare_one(const struct kb_archive *archive, struct kb_head *heads, size_t newest,
		     const struct kb_keys *damaged)
{
	size_t oldest, i;
	int ret = 1;

	for (oldest = 0; oldest < newest && !(heads[oldest].doomed && is_whole_like(&heads[oldest], &heads[newest]));)
		oldest++;
	if (oldest == newest)
		return 0;
	for (i = newest + 1; ret > 0 && i-- > oldest;) {
		if (is_whole_like(&heads[i], &heads[newest]))
			ret = kb_interrupted() ? -EINTR : is_damaged(archive, heads, i, damaged);
		if (!ret)
			heads[i].doomed = false;
	}
	return ret < 0 ? ret : 0;
}

int kb_keep_undamaged(const struct kb_archive *archive, struct kb_head *heads)
{
	struct kb_keys damaged = { 0 };
	int err = kb_damage_load(archive->store, &damaged);
	size_t i, later;

	for (i = 0; i < archive->count && !err; i++) {
		if (heads[i].doomed || heads[i].partial)
			continue;
		for (later = i + 1; later < archive->count && !is_whole_like(&heads[later], &heads[i]);)
			later++;
		if (later == archive->count)
			err = spare_one(archive, heads, i, &damaged);
	}
	kb_keys_free(&damaged);
	return err ? kb_prune_refuse(err) : KB_OK;
}
