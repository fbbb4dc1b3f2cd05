/* SPDX-License-Identifier: GPL-2.0-only */
/* Topics that members subscribe to, and who is to get their partitions; see group_topics.c. */
#ifndef _KBR_GROUPS_GROUP_TOPICS_H
#define _KBR_GROUPS_GROUP_TOPICS_H

#include <linux/types.h>

#include "groups/group_assignor.h"
#include "groups/group_consumer.h"

/**
 * struct kbr_consumer_names - names, sorted, each once; one allocation
 * @count: entries
 * @at: terminated
 */
struct kbr_consumer_names {
	u32 count;
	struct kbr_str at[];
};

/** kbr_consumer_names_make() - a copy of @count names, by kbr_group_mem_alloc(); NULL also if they are too many */
struct kbr_consumer_names *kbr_consumer_names_make(struct kbr_group *group, const struct kbr_str *names,
						   u32 count, size_t granted);
/** kbr_consumer_names_get() - the same of @count strings that @r reads */
struct kbr_consumer_names *kbr_consumer_names_get(struct kbr_group *group, struct kbr_wire_reader *r,
						  u32 count, size_t granted);
/** kbr_consumer_names_same() - NULL is none */
bool kbr_consumer_names_same(const struct kbr_consumer_names *a,
			     const struct kbr_consumer_names *b);
bool kbr_consumer_names_have(const struct kbr_consumer_names *names, const struct kbr_str *name);

/* Regular expressions */

/**
 * struct kbr_consumer_found - topics that an expression matches
 * @node: in a list
 * @text: the expression
 * @names: topics; NULL: there is no room for them
 * @granted: size of those that they replace
 * @topics: kbr_groups.topics before they were looked for
 * @access: kbr_consumer_beat.access
 */
struct kbr_consumer_found {
	struct list_head node;
	struct kbr_str text;
	struct kbr_consumer_names *names;
	size_t granted;
	int topics;
	u32 access;
};

/**
 * kbr_consumer_resolve() - match expressions that are new, or older than the last topics
 * @found: out: struct kbr_consumer_found; release them with kbr_consumer_found_free()
 * @why: out: what is wrong with the one of @beat
 *
 * Takes the group's lock, but not while it matches. Return: Kafka's error.
 */
s16 kbr_consumer_resolve(struct kbr_group *group, const struct kbr_consumer_beat *beat, s64 now,
			 struct list_head *found, const char **why);
void kbr_consumer_found_free(struct list_head *found);
/** kbr_consumer_regexes_update_locked() - take over what was found, forget what nobody needs; true: topics changed */
bool kbr_consumer_regexes_update_locked(struct kbr_group *group, struct list_head *found, s64 now);
/** kbr_consumer_regex_fits_locked() - may a member subscribe to that expression? Their number is bounded */
bool kbr_consumer_regex_fits_locked(const struct kbr_consumer *consumer, const struct kbr_str *text);
/** kbr_consumer_regex_find() - or NULL */
struct kbr_consumer_regex *kbr_consumer_regex_find(const struct kbr_consumer *consumer,
						   const struct kbr_str *text);
struct kbr_consumer_regex *kbr_consumer_regex_add_locked(struct kbr_group *group,
							 const struct kbr_str *text);
void kbr_consumer_regex_free(struct kbr_group *group, struct kbr_consumer_regex *regex);

/** kbr_consumer_each_topic_locked() - call @fn for all topics that members read */
void kbr_consumer_each_topic_locked(struct kbr_group *group, kbr_group_topic_fn fn, void *ctx);

/* Targets */

/** kbr_consumer_choose_assignor() - most votes win, else the default */
const struct kbr_assignor *kbr_consumer_choose_assignor(const struct kbr_group *group);
/**
 * kbr_consumer_retarget_locked() - look at the topics, and run the assignor if it is due
 * @changed: a subscription, or the assignor, has
 *
 * Return: 0; -ENOMEM; -EDQUOT over group.memory.max.bytes: the group epoch stays ahead of the
 * targets then, and the next heartbeat tries again.
 */
int kbr_consumer_retarget_locked(struct kbr_group *group, bool changed);

#endif /* _KBR_GROUPS_GROUP_TOPICS_H */
