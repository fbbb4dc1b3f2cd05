/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * The assignors of the consumer group protocol: which member gets which partition. Pure functions
 * over numbers: topics, members and partitions are entries of arrays.
 *
 * uniform	all members get as many partitions as possible, within one, and keep what they had
 * range	of each topic every member gets a range, so that members of topics with as many
 *		partitions get the same ones
 */
#ifndef _KBR_GROUPS_GROUP_ASSIGNOR_H
#define _KBR_GROUPS_GROUP_ASSIGNOR_H

#include <linux/types.h>

/* Owner of a partition that nobody has */
#define KBR_ASSIGN_NOBODY	U32_MAX

/**
 * struct kbr_assign_topic - a topic that members subscribe to
 * @id: UUID
 * @count: its partitions
 * @first: entry of the first one in kbr_assign.owners
 */
struct kbr_assign_topic {
	u8 id[16];
	u32 count;
	u32 first;
};

/**
 * struct kbr_assign_list - topics that some members subscribe to
 * @topics: entries of kbr_assign.topics, rising
 * @count: of them
 */
struct kbr_assign_list {
	u32 *topics;
	u32 count;
};

/**
 * struct kbr_assign - an assignment
 * @topics: sorted by id
 * @topics_count: entries
 * @lists: the subscriptions that there are
 * @lists_count: entries
 * @members: the list of each member
 * @members_count: entries
 * @owners: of each partition: the member that had it, and then the one that gets it
 * @owners_count: entries
 */
struct kbr_assign {
	struct kbr_assign_topic *topics;
	u32 topics_count;
	struct kbr_assign_list *lists;
	u32 lists_count;
	u32 *members;
	u32 members_count;
	u32 *owners;
	u32 owners_count;
};

/** struct kbr_assignor - @name as clients say it; @run: 0 or -ENOMEM, then @owners is invalid */
struct kbr_assignor {
	const char *name;
	int (*run)(struct kbr_assign *assign);
};

/** kbr_assignors - all; ends with an empty one */
extern const struct kbr_assignor kbr_assignors[];

/* group.consumer.assignors has two words for each assignor: it is the default, or it is the only one. */
static inline const struct kbr_assignor *kbr_assignor_default(u32 word)
{
	return &kbr_assignors[word / 2];
}

static inline bool kbr_assignor_is_offered(const struct kbr_assignor *assignor, u32 word)
{
	return !(word % 2) || assignor == kbr_assignor_default(word);
}

#endif /* _KBR_GROUPS_GROUP_ASSIGNOR_H */
