// SPDX-License-Identifier: GPL-2.0-only
/* Which backups a prune keeps. A series is the backups of one broker or cluster with the same choice of topics. */
#include <string.h>
#include <time.h>

#include "backup/pruning.h"
#include "kbroker.h"

#define HOUR_MS	(3600 * 1000)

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

static bool in_series(const struct kb_head *head, const char *origin, const char *selection)
{
	return head->origin && !strcmp(head->origin, origin) && !strcmp(head->selection, selection);
}

static bool is_young(const struct kb_keep *keep, int64_t now, const struct kb_head *head)
{
	return keep->span_ms && head->started >= now - keep->span_ms;
}

/* Partial backups count among themselves, and only until a whole one follows. @heads ends with the series' newest. */
static void judge_series(const struct kb_keep *keep, int64_t now, struct kb_head *heads, size_t count)
{
	int64_t whole = 0, partial = 0, seen[KB_PERIODS] = { 0 }, last[KB_PERIODS] = { 0 };
	const struct kb_head *newest = &heads[count - 1];
	int period;

	while (count--) {
		struct kb_head *head = &heads[count];
		bool stays = is_young(keep, now, head);

		if (!in_series(head, newest->origin, newest->selection))
			continue;
		if (head->partial)
			stays |= !whole && partial++ < (keep->last ?: 1);
		else
			stays |= whole++ < (keep->last ?: 1);
		for (period = 0; period < KB_PERIODS && !head->partial; period++) {
			if (seen[period] && last[period] == period_of(head->started, period))
				continue;
			last[period] = period_of(head->started, period);
			stays |= seen[period]++ < keep->periods[period];
		}
		head->doomed = !stays;
	}
}

/* A series of some topics has ended if its newest backup is older than each whole one of all topics that stays. */
static bool has_ended(const struct kb_head *heads, size_t count, size_t index)
{
	bool followed = false;
	size_t i;

	for (i = 0; i < count; i++) {
		bool of_all = in_series(&heads[i], heads[index].origin, "") && !heads[i].doomed && !heads[i].partial;

		if (i < index ? of_all : i > index && in_series(&heads[i], heads[index].origin, heads[index].selection))
			return false;
		followed |= of_all;
	}
	return followed;
}

void kb_keep_apply(const struct kb_keep *keep, const char *origin, int64_t now, struct kb_head *heads, size_t count)
{
	size_t i, later;
	int some;

	/* The series of all topics come first, since the others depend on them. */
	for (some = 0; some < 2; some++) {
		for (i = 0; i < count; i++) {
			const struct kb_head *head = &heads[i];

			if (!head->origin || !!*head->selection != some || (origin && strcmp(head->origin, origin)))
				continue;
			for (later = i + 1; later < count && !in_series(&heads[later], head->origin, head->selection);)
				later++;
			if (later < count)
				continue;
			judge_series(keep, now, heads, i + 1);
			for (later = some && has_ended(heads, count, i) ? 0 : count; later <= i; later++)
				if (in_series(&heads[later], head->origin, head->selection))
					heads[later].doomed = !is_young(keep, now, &heads[later]);
		}
	}
}
