/* SPDX-License-Identifier: GPL-2.0-only */
/* Subscriptions and target assignments of the consumer group protocol; see group_topics.c. */
#ifndef _KBR_GROUPS_GROUP_TOPICS_H
#define _KBR_GROUPS_GROUP_TOPICS_H

#include <linux/types.h>

#include "groups/group_assignor.h"
#include "groups/group_consumer.h"

/**
 * struct kbr_consumer_names - sorted, unique topic names in a single allocation
 * @count: number of names
 * @at: the names, each NUL-terminated
 */
struct kbr_consumer_names {
	u32 count;
	struct kbr_str at[];
};

/** kbr_consumer_names_make() - copy @count names with kbr_group_mem_alloc(); NULL without memory or if too many */
struct kbr_consumer_names *kbr_consumer_names_make(struct kbr_group *group, const struct kbr_str *names,
						   u32 count, size_t granted);
/** kbr_consumer_names_get() - like kbr_consumer_names_make(), but reads @count strings from @r */
struct kbr_consumer_names *kbr_consumer_names_get(struct kbr_group *group, struct kbr_wire_reader *r,
						  u32 count, size_t granted);
/** kbr_consumer_names_same() - compare two sets of names; NULL equals the empty set */
bool kbr_consumer_names_same(const struct kbr_consumer_names *a,
			     const struct kbr_consumer_names *b);
bool kbr_consumer_names_have(const struct kbr_consumer_names *names, const struct kbr_str *name);

/* Regular expressions */

/**
 * struct kbr_consumer_found - topics that an expression matches
 * @node: in a list
 * @text: the expression
 * @names: the matching topics; NULL if they exceed the memory limit
 * @granted: size of the previous result, which @names replaces; this many bytes are exempt from the memory limit
 * @topics: the topic change counter (kbr_groups.topics) before the match
 * @access: version of the access rights that the match used (kbr_consumer_beat.access)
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
 * kbr_consumer_resolve() - match the regular expressions that are new or whose results are outdated
 * @found: out: struct kbr_consumer_found; release them with kbr_consumer_found_free()
 * @why: out: error message if the expression in @beat is invalid
 *
 * Takes the group's lock, but not while it matches. Return: Kafka's error.
 */
s16 kbr_consumer_resolve(struct kbr_group *group, const struct kbr_consumer_beat *beat, s64 now,
			 struct list_head *found, const char **why);
void kbr_consumer_found_free(struct list_head *found);
/** kbr_consumer_regexes_update_locked() - apply the @found matches, drop unused expressions; true if topics changed */
bool kbr_consumer_regexes_update_locked(struct kbr_group *group, struct list_head *found, s64 now);
/** kbr_consumer_regex_fits_locked() - may a member subscribe to @text without exceeding the limit on expressions? */
bool kbr_consumer_regex_fits_locked(const struct kbr_consumer *consumer, const struct kbr_str *text);
/** kbr_consumer_regex_find() - the group's entry for the expression @text, or NULL */
struct kbr_consumer_regex *kbr_consumer_regex_find(const struct kbr_consumer *consumer,
						   const struct kbr_str *text);
struct kbr_consumer_regex *kbr_consumer_regex_add_locked(struct kbr_group *group,
							 const struct kbr_str *text);
void kbr_consumer_regex_free(struct kbr_group *group, struct kbr_consumer_regex *regex);

/** kbr_consumer_each_topic_locked() - call @fn for all topics that members read */
void kbr_consumer_each_topic_locked(struct kbr_group *group, kbr_group_topic_fn fn, void *ctx);

/* Targets */

/** kbr_consumer_choose_assignor() - the assignor that most members prefer, or the default if none has a preference */
const struct kbr_assignor *kbr_consumer_choose_assignor(const struct kbr_group *group);
/**
 * kbr_consumer_retarget_locked() - check the subscribed topics for changes, and run the assignor if necessary
 * @changed: a subscription or the assignor has changed
 *
 * Return: 0; -ENOMEM; -EDQUOT over group.memory.max.bytes: the group epoch stays ahead of the
 * targets then, and the next heartbeat tries again.
 */
int kbr_consumer_retarget_locked(struct kbr_group *group, bool changed);

#endif /* _KBR_GROUPS_GROUP_TOPICS_H */
