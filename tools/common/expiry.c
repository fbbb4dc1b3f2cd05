// SPDX-License-Identifier: GPL-2.0-or-later
/* Things that expire; see expiry.h. */
#include <dirent.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "bulletin.h"
#include "expiry.h"

#define DAY_S		86400
#define NOTICE_MAX_S	(30 * DAY_S)
#define SHORT_LIFE_S	(14 * DAY_S)
#define ITEMS_MAX	4096

static bool is_same(const struct kt_expiry *a, const struct kt_expiry *b)
{
	return a->until == b->until && !strcmp(a->name, b->name);
}

/* Subjects can have any bytes, and a cut must not leave half of a character. */
static void copy_printable(char *to, const char *from, size_t size)
{
	for (; --size && *from; from++)
		*to++ = *from >= ' ' && *from <= '~' ? *from : '?';
}

void kt_expiries_add(struct kt_expiries *all, const char *holder, const struct kt_expiry *item)
{
	struct kt_expiry copy = { .from = item->from, .until = item->until, .kind = item->kind };
	struct kt_expiry *list = all->list;
	size_t i;

	copy_printable(copy.holder, holder, sizeof(copy.holder));
	copy_printable(copy.name, item->name, sizeof(copy.name));
	/* The holder and the name identify a series of the metrics. */
	for (i = 0; i < all->count; i++) {
		if (strcmp(list[i].holder, copy.holder) || strcmp(list[i].name, copy.name))
			continue;
		if (copy.until < list[i].until)
			list[i] = copy;
		return;
	}
	list = all->count < ITEMS_MAX ? realloc(list, (all->count + 1) * sizeof(copy)) : NULL;
	if (!list)
		return;
	list[all->count++] = copy;
	all->list = list;
}

void kt_expiries_add_failure(struct kt_expiries *all, const char *holder, bool kept,
			     const char *why)
{
	struct kt_expiry item = { .kind = kept ? KT_EXPIRY_REFUSED : KT_EXPIRY_UNUSABLE };

	copy_printable(item.name, why, sizeof(item.name));
	kt_expiries_add(all, holder, &item);
}

void kt_expiries_free(struct kt_expiries *all)
{
	free(all->list);
	*all = (struct kt_expiries){ 0 };
}

/* ---- bulletins ---- */

int kt_expiries_post(const struct kt_expiries *all, int fd)
{
	return kt_bulletin_post(fd, all->list, all->count * sizeof(*all->list), 0);
}

void kt_expiries_read(struct kt_expiries *all, const char *bulletin)
{
	size_t len, i;
	struct kt_expiry *list = kt_bulletin_read(bulletin, &len);

	for (i = 0; i < len / sizeof(*list); i++)
		kt_expiries_add(all, list[i].holder, &list[i]);
	free(list);
}

void kt_expiries_collect(struct kt_expiries *all, const char *broker)
{
	const struct dirent *entry;
	char path[PATH_MAX];
	DIR *dir;

	kt_expiries_read(all, KT_BULLETIN_NODE);
	kt_expiries_read(all, KT_BULLETIN_LISTENERS);
	snprintf(path, sizeof(path), KT_MIRROR_RUN_DIR "/%s", broker);
	dir = opendir(path);
	if (!dir)
		return;
	while ((entry = readdir(dir))) {
		snprintf(path, sizeof(path), KT_MIRROR_RUN_DIR "/%s/%s", broker, entry->d_name);
		if (!strcmp(strrchr(entry->d_name, '.') ?: "", ".expiry"))
			kt_expiries_read(all, path);
	}
	closedir(dir);
}

/* ---- the judgement ---- */

const struct kt_expiry *kt_expiries_first(const struct kt_expiries *all, const char *holder)
{
	const struct kt_expiry *first = NULL;
	size_t i;

	for (i = 0; i < all->count; i++)
		if (all->list[i].kind <= KT_EXPIRY_ISSUER && !strcmp(all->list[i].holder, holder) &&
		    (!first || all->list[i].until < first->until))
			first = &all->list[i];
	return first;
}

/* Programs usually renew when a third of the lifetime is left, and short-lived ones even later. */
static int64_t notice_s(const struct kt_expiry *item)
{
	int64_t life = item->until - item->from;

	if (life < SHORT_LIFE_S)
		return life / 10;
	return life / 4 < NOTICE_MAX_S ? life / 4 : NOTICE_MAX_S;
}

static enum kt_expiry_state state_of(const struct kt_expiry *item, time_t now)
{
	if (item->kind == KT_EXPIRY_REFUSED)
		return KT_RENEWAL_REFUSED;
	if (item->kind == KT_EXPIRY_UNUSABLE)
		return KT_UNUSABLE;
	if (now > item->until)
		return KT_EXPIRED;
	return now > item->until - notice_s(item) ? KT_EXPIRING : KT_VALID;
}

static const char *remedy_of(const struct kt_expiry *item)
{
	if (!strncmp(item->holder, KT_HOLDER_MIRROR, strlen(KT_HOLDER_MIRROR)))
		return "Renew it, and restart the mirror.";
	if (item->kind == KT_EXPIRY_REVOCATIONS)
		return "It remains in effect; replace it with a newer one.";
	if (item->kind == KT_EXPIRY_TRUSTED)
		return "Renew it, or remove it if no client needs it.";
	return "Renew it; no restart is needed.";
}

enum kt_expiry_state kt_expiries_judge(const struct kt_expiries *all, size_t at, int node,
				       char text[KT_EXPIRY_TEXT_SIZE])
{
	const struct kt_expiry *item = &all->list[at];
	enum kt_expiry_state state = state_of(item, time(NULL));
	char holder[KT_HOLDER_SIZE + 20], date[KT_DATE_SIZE];

	if (state == KT_VALID)
		return state;
	while (at--)
		if (is_same(&all->list[at], item) && state_of(&all->list[at], time(NULL)) == state)
			return KT_VALID;
	snprintf(holder, sizeof(holder), node < 0 ? "%s" : "%s of node %d", item->holder, node);
	if (state == KT_UNUSABLE)
		snprintf(text, KT_EXPIRY_TEXT_SIZE, "TLS does not work for %s: %s.", holder,
			 item->name);
	else if (state == KT_RENEWAL_REFUSED)
		snprintf(text, KT_EXPIRY_TEXT_SIZE, "The renewal for %s has failed: %.320s. %s",
			 holder, item->name, "Fix that before the next restart.");
	else
		snprintf(text, KT_EXPIRY_TEXT_SIZE, "The %.290s, which %s uses, %s on %s. %s",
			 item->name, holder, state == KT_EXPIRED ? "expired" : "expires",
			 kt_date(item->until, date), remedy_of(item));
	return state;
}

const char *kt_expiry_state_name(enum kt_expiry_state state)
{
	static const char *const names[] = {
		[KT_VALID] = "valid",
		[KT_EXPIRING] = "certificate_expiring",
		[KT_RENEWAL_REFUSED] = "renewal_refused",
		[KT_EXPIRED] = "certificate_expired",
		[KT_UNUSABLE] = "tls_unusable",
	};

	return names[state];
}

const char *kt_date(time_t at, char text[KT_DATE_SIZE])
{
	struct tm tm = { 0 };

	gmtime_r(&at, &tm);
	strftime(text, KT_DATE_SIZE, "%Y-%m-%d %H:%M UTC", &tm);
	return text;
}
