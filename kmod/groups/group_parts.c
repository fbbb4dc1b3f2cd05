// SPDX-License-Identifier: GPL-2.0-only
/* Sets of partitions; see group_parts.h. */
#include <linux/bsearch.h>
#include <linux/overflow.h>
#include <linux/sort.h>
#include <linux/string.h>

#include "groups/group_memory.h"
#include "groups/group_parts.h"

bool kbr_group_parts_alloc(struct kbr_group *group, struct kbr_group_parts *set, u32 room)
{
	*set = (struct kbr_group_parts) {};
	if (room)
		set->at = kbr_group_mem_alloc(group, array_size(room, sizeof(*set->at)), KBR_GROUP_GRANTED);
	return set->at || !room;
}

void kbr_group_parts_free(struct kbr_group_parts *set)
{
	kbr_group_mem_free(set->at);
	*set = (struct kbr_group_parts) {};
}

int kbr_group_part_cmp(const struct kbr_group_part *a, const struct kbr_group_part *b)
{
	int diff = memcmp(a->topic, b->topic, sizeof(a->topic));

	return diff ?: (a->partition > b->partition) - (a->partition < b->partition);
}

static int kbr_group_part_cmp_sort(const void *a, const void *b)
{
	return kbr_group_part_cmp(a, b);
}

void kbr_group_parts_sort(struct kbr_group_parts *set)
{
	u32 i, kept = 0;

	/* Skip the sort if the set is already in order, as most are. */
	for (i = 1; i < set->count; i++)
		if (kbr_group_part_cmp(&set->at[i - 1], &set->at[i]) >= 0)
			break;
	if (i >= set->count)
		return;
	sort(set->at, set->count, sizeof(*set->at), kbr_group_part_cmp_sort, NULL);
	for (i = 1; i < set->count; i++)
		if (kbr_group_part_cmp(&set->at[kept], &set->at[i]))
			set->at[++kept] = set->at[i];
	set->count = kept + 1;
}

struct kbr_group_part *kbr_group_parts_find(const struct kbr_group_parts *set,
					    const struct kbr_group_part *part)
{
	return bsearch(part, set->at, set->count, sizeof(*part), kbr_group_part_cmp_sort);
}

bool kbr_group_parts_meet(const struct kbr_group_parts *a, const struct kbr_group_parts *b)
{
	u32 i;

	for (i = 0; i < a->count; i++)
		if (kbr_group_parts_find(b, &a->at[i]))
			return true;
	return false;
}

bool kbr_group_parts_within(const struct kbr_group_parts *a, const struct kbr_group_parts *b)
{
	u32 i;

	if (a->count > b->count)
		return false;
	for (i = 0; i < a->count; i++)
		if (!kbr_group_parts_find(b, &a->at[i]))
			return false;
	return true;
}

bool kbr_group_parts_pick(struct kbr_group *group, const struct kbr_group_parts *a,
			  const struct kbr_group_parts *b, bool common, struct kbr_group_parts *to)
{
	u32 i, count = 0;

	for (i = 0; i < a->count; i++)
		count += !kbr_group_parts_find(b, &a->at[i]) == !common;
	if (!kbr_group_parts_alloc(group, to, count))
		return false;
	for (i = 0; to->count < count; i++)
		if (!kbr_group_parts_find(b, &a->at[i]) == !common)
			to->at[to->count++] = a->at[i];
	return true;
}

bool kbr_group_parts_add(struct kbr_group *group, struct kbr_group_parts *set,
			 const struct kbr_group_parts *more)
{
	struct kbr_group_parts both;

	if (!more->count)
		return true;
	if (!kbr_group_parts_alloc(group, &both, set->count + more->count))
		return false;
	if (set->count)
		memcpy(both.at, set->at, kbr_group_parts_bytes(set));
	memcpy(both.at + set->count, more->at, kbr_group_parts_bytes(more));
	both.count = set->count + more->count;
	kbr_group_parts_sort(&both);
	kbr_group_parts_free(set);
	*set = both;
	return true;
}
