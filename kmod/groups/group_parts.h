/* SPDX-License-Identifier: GPL-2.0-only */
/* Sets of partitions: arrays that are sorted by topic id and partition. */
#ifndef _KBR_GROUPS_GROUP_PARTS_H
#define _KBR_GROUPS_GROUP_PARTS_H

#include <linux/types.h>

#include "codec/proto/consumer_record.h"

struct kbr_group;

/**
 * struct kbr_group_parts - a set of partitions
 * @at: owned array, NULL for an empty set
 * @count: number of partitions
 */
struct kbr_group_parts {
	struct kbr_group_part *at;
	u32 count;
};

/** kbr_group_parts_alloc() - allocate space for @room partitions, exempt from the memory limit; false on -ENOMEM */
bool kbr_group_parts_alloc(struct kbr_group *group, struct kbr_group_parts *set, u32 room);
/** kbr_group_parts_free() - free the array, and leave @set empty */
void kbr_group_parts_free(struct kbr_group_parts *set);
/** kbr_group_parts_sort() - sort @set and remove duplicates */
void kbr_group_parts_sort(struct kbr_group_parts *set);
static inline ssize_t kbr_group_parts_bytes(const struct kbr_group_parts *set)
{
	return set->count * sizeof(*set->at);
}

int kbr_group_part_cmp(const struct kbr_group_part *a, const struct kbr_group_part *b);
/** kbr_group_parts_find() - @part's entry in @set, or NULL; epochs are ignored */
struct kbr_group_part *kbr_group_parts_find(const struct kbr_group_parts *set,
					    const struct kbr_group_part *part);
/** kbr_group_parts_meet() - do @a and @b have a partition in common? */
bool kbr_group_parts_meet(const struct kbr_group_parts *a, const struct kbr_group_parts *b);
/** kbr_group_parts_within() - is @a a subset of @b? */
bool kbr_group_parts_within(const struct kbr_group_parts *a, const struct kbr_group_parts *b);
static inline bool kbr_group_parts_same(const struct kbr_group_parts *a,
					const struct kbr_group_parts *b)
{
	return a->count == b->count && kbr_group_parts_within(a, b);
}

/** kbr_group_parts_pick() - set @to to @a minus @b, or with @common to their intersection; false on -ENOMEM */
bool kbr_group_parts_pick(struct kbr_group *group, const struct kbr_group_parts *a,
			  const struct kbr_group_parts *b, bool common, struct kbr_group_parts *to);
/** kbr_group_parts_add() - add @more to @set; false on -ENOMEM */
bool kbr_group_parts_add(struct kbr_group *group, struct kbr_group_parts *set,
			 const struct kbr_group_parts *more);

#endif /* _KBR_GROUPS_GROUP_PARTS_H */
