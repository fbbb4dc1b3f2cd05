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
 * @topic: the topic's name; NUL-terminated if the item is in a set
 * @id: the topic's id, which the coordinator fills in; zero matches whichever topic has the name
 * @partition: the partition's index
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
 * @count: number of partitions
 * @bytes: memory of the set
 * @items: the partitions; the topic names are stored after the array, once per topic
 */
struct kbr_txn_set {
	struct kref ref;
	u32 count;
	size_t bytes;
	struct kbr_txn_item items[];
};

/**
 * kbr_txn_set_add() - a new set with the partitions of @set and @more
 * @set: the existing partitions, or NULL
 * @more: additional partitions, in any order and with duplicates allowed; sorted in place
 *
 * Return: a reference, or NULL on -ENOMEM.
 */
struct kbr_txn_set *kbr_txn_set_add(const struct kbr_txn_set *set, struct kbr_txn_item *more,
				    u32 count);
/** kbr_txn_set_merge() - kbr_txn_set_add() for an array @more that is already sorted */
struct kbr_txn_set *kbr_txn_set_merge(const struct kbr_txn_set *set,
				      const struct kbr_txn_item *more, u32 count);
/** kbr_txn_items_sort() - sort @items by topic name, topic id and partition */
void kbr_txn_items_sort(struct kbr_txn_item *items, u32 count);
/** kbr_txn_set_find() - the index of @item in @set, which may be NULL; -1 if it is missing */
s32 kbr_txn_set_find(const struct kbr_txn_set *set, const struct kbr_txn_item *item);
/** kbr_txn_set_has_namesake() - does @set, which may be NULL, contain @item if topic ids are ignored? */
bool kbr_txn_set_has_namesake(const struct kbr_txn_set *set, const struct kbr_txn_item *item);
/** kbr_txn_set_has_name() - does @set have a partition of topic @name whose topic id is zero? @set may be NULL */
bool kbr_txn_set_has_name(const struct kbr_txn_set *set, const char *name);
/** kbr_txn_set_has_ids() - does any partition in @set have a nonzero topic id? @set may be NULL */
bool kbr_txn_set_has_ids(const struct kbr_txn_set *set);
/** kbr_txn_set_topics() - the number of topics in @set, which may be NULL */
s32 kbr_txn_set_topics(const struct kbr_txn_set *set);
/** kbr_txn_set_encode() - encode each topic: name, partition count, partitions, and a tag with the topic id */
void kbr_txn_set_encode(struct kbr_wire_writer *w, const struct kbr_txn_set *set);
/** kbr_txn_set_encode_topic() - encode the topic at item @i, without tags; returns the next topic's first item */
u32 kbr_txn_set_encode_topic(struct kbr_wire_writer *w, const struct kbr_txn_set *set, u32 i);
/** kbr_txn_set_get() - take a reference; @set may be NULL */
struct kbr_txn_set *kbr_txn_set_get(struct kbr_txn_set *set);
/** kbr_txn_set_put() - drop a reference; @set may be NULL */
void kbr_txn_set_put(struct kbr_txn_set *set);

#endif /* _KBR_TXN_TXN_SET_H */
