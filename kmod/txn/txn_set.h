/* SPDX-License-Identifier: GPL-2.0-only */
/* The partitions that belong to a transaction; see txn_set.c. */
#ifndef _KBR_TXN_TXN_SET_H
#define _KBR_TXN_TXN_SET_H

#include <linux/kref.h>
#include <linux/string.h>
#include <linux/types.h>

#include "codec/wire.h"

/**
 * struct kbr_txn_item - a partition
 * @topic: name of its topic; in a set it is terminated
 * @id: of its topic, which the coordinator fills in; zero: whichever topic has the name
 * @partition: its number
 */
struct kbr_txn_item {
	struct kbr_str topic;
	u8 id[16];
	s32 partition;
};

static inline bool kbr_txn_item_has_id(const struct kbr_txn_item *item)
{
	return memchr_inv(item->id, 0, sizeof(item->id));
}

/**
 * struct kbr_txn_set - partitions, sorted by name, id and number; a set never changes
 * @ref: kref
 * @count: partitions
 * @bytes: memory of the set
 * @items: the partitions; their names lie behind them, one copy for each topic
 */
struct kbr_txn_set {
	struct kref ref;
	u32 count;
	size_t bytes;
	struct kbr_txn_item items[];
};

/**
 * kbr_txn_set_add() - a new set with the partitions of @set and @more
 * @set: NULL: none
 * @more: any order, may repeat; is sorted
 *
 * Return: a reference, or NULL on -ENOMEM.
 */
struct kbr_txn_set *kbr_txn_set_add(const struct kbr_txn_set *set, struct kbr_txn_item *more,
				    u32 count);
/** kbr_txn_set_merge() - the same, if @more is sorted already */
struct kbr_txn_set *kbr_txn_set_merge(const struct kbr_txn_set *set,
				      const struct kbr_txn_item *more, u32 count);
/** kbr_txn_items_sort() - into the order of sets */
void kbr_txn_items_sort(struct kbr_txn_item *items, u32 count);
/** kbr_txn_set_find() - number of @item in @set, which may be NULL; -1: it is not there */
s32 kbr_txn_set_find(const struct kbr_txn_set *set, const struct kbr_txn_item *item);
/** kbr_txn_set_has_namesake() - is @item in @set, which may be NULL, with any id? */
bool kbr_txn_set_has_namesake(const struct kbr_txn_set *set, const struct kbr_txn_item *item);
/** kbr_txn_set_has_name() - is a partition of topic @name in @set, which may be NULL, without an id? */
bool kbr_txn_set_has_name(const struct kbr_txn_set *set, const char *name);
/** kbr_txn_set_has_ids() - has any topic of @set, which may be NULL, an id? */
bool kbr_txn_set_has_ids(const struct kbr_txn_set *set);
/** kbr_txn_set_topics() - topics of @set, which may be NULL */
s32 kbr_txn_set_topics(const struct kbr_txn_set *set);
/** kbr_txn_set_encode() - each topic: its name, the number of its partitions, each partition, tags with its id */
void kbr_txn_set_encode(struct kbr_wire_writer *w, const struct kbr_txn_set *set);
/** kbr_txn_set_encode_topic() - the topic that begins at item @i, without its tags; where the next one begins */
u32 kbr_txn_set_encode_topic(struct kbr_wire_writer *w, const struct kbr_txn_set *set, u32 i);
/** kbr_txn_set_get() - one more reference; NULL is fine */
struct kbr_txn_set *kbr_txn_set_get(struct kbr_txn_set *set);
/** kbr_txn_set_put() - give it back; NULL is fine */
void kbr_txn_set_put(struct kbr_txn_set *set);

#endif /* _KBR_TXN_TXN_SET_H */
