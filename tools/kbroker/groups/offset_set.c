// SPDX-License-Identifier: GPL-2.0-or-later
/* A set of offsets or partitions; see offset_set.h. */
#include <ctype.h>
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "groups/offset_set.h"
#include "kbroker.h"

#define SPACES		" \t\r\n"
/* The text of one range has two numbers, a hyphen and a comma. */
#define RANGE_TEXT_MAX	40

void kb_offset_set_add(struct kb_offset_set *set, int64_t first, int64_t last)
{
	set->sorted = false;
	if (set->count && set->ranges[set->count - 1].last == first - 1) {
		set->ranges[set->count - 1].last = last;
		return;
	}
	if (set->count == set->room) {
		set->room = 2 * set->room + 8;
		set->ranges = kb_realloc(set->ranges, set->room * sizeof(*set->ranges));
	}
	set->ranges[set->count++] = (struct kb_offset_range){ first, last };
}

/* Returns the text after the number and its spaces, or NULL if @text does not begin with a number. */
static const char *parse_number(const char *text, int64_t *number)
{
	char *end;

	text += strspn(text, SPACES);
	if (!isdigit((unsigned char)*text))
		return NULL;
	errno = 0;
	*number = strtoll(text, &end, 10);
	return errno ? NULL : end + strspn(end, SPACES);
}

bool kb_offset_set_parse(struct kb_offset_set *set, const char *text)
{
	int64_t first, last;

	do {
		text = parse_number(text, &first);
		if (!text)
			return false;
		last = first;
		if (*text == '-')
			text = parse_number(text + 1, &last);
		if (!text || last < first || (*text && *text != ','))
			return false;
		kb_offset_set_add(set, first, last);
	} while (*text++);
	return true;
}

char *kb_offset_set_text(const struct kb_offset_set *set)
{
	char *text = kb_alloc(set->count * RANGE_TEXT_MAX + 1), *at = text;
	size_t i;

	for (i = 0; i < set->count; i++) {
		at += sprintf(at, "%s%" PRId64, i ? "," : "", set->ranges[i].first);
		if (set->ranges[i].last > set->ranges[i].first)
			at += sprintf(at, "-%" PRId64, set->ranges[i].last);
	}
	return text;
}

static int compare_ranges(const void *a, const void *b)
{
	const struct kb_offset_range *x = a, *y = b;

	return (x->first > y->first) - (x->first < y->first);
}

static int compare_offset(const void *key, const void *member)
{
	const struct kb_offset_range *range = member;
	const int64_t *offset = key;

	return (*offset > range->last) - (*offset < range->first);
}

static void sort_ranges(struct kb_offset_set *set)
{
	struct kb_offset_range *to = set->ranges;
	size_t i;

	qsort(set->ranges, set->count, sizeof(*set->ranges), compare_ranges);
	for (i = 1; i < set->count; i++) {
		if (set->ranges[i].first > to->last)
			*++to = set->ranges[i];
		else if (set->ranges[i].last > to->last)
			to->last = set->ranges[i].last;
	}
	set->count = (size_t)(to - set->ranges) + 1;
	set->sorted = true;
}

bool kb_offset_set_has(struct kb_offset_set *set, int64_t offset)
{
	if (!set->count)
		return false;
	if (!set->sorted)
		sort_ranges(set);
	return bsearch(&offset, set->ranges, set->count, sizeof(*set->ranges), compare_offset);
}

void kb_offset_set_clear(struct kb_offset_set *set)
{
	free(set->ranges);
	*set = (struct kb_offset_set){ 0 };
}
