// SPDX-License-Identifier: GPL-2.0-only
/*
 * The partitions that belong to a transaction. Each change makes a new set, since the old one stays valid until the
 * change is committed. The record of a change lists all partitions anyway, so copying them costs no more than that.
 */
#include <linux/bsearch.h>
#include <linux/mm.h>
#include <linux/overflow.h>
#include <linux/sort.h>

#include "codec/proto/proto.h"
#include "txn/txn_set.h"

static int kbr_txn_topic_cmp(const struct kbr_txn_item *a, const struct kbr_txn_item *b)
{
	return kbr_str_cmp(&a->topic, &b->topic) ?: memcmp(a->id, b->id, sizeof(a->id));
}

static int kbr_txn_item_cmp(const void *left, const void *right)
{
	const struct kbr_txn_item *a = left, *b = right;

	return kbr_txn_topic_cmp(a, b) ?: a->partition - b->partition;
}

/* The positions in two sorted arrays that are being merged */
struct kbr_txn_merge {
	const struct kbr_txn_item *at[2];
	const struct kbr_txn_item *end[2];
};

/* Return the smallest remaining item of both arrays, skipping duplicates of @last; NULL at the end. */
static const struct kbr_txn_item *kbr_txn_merge_next(struct kbr_txn_merge *merge,
						     const struct kbr_txn_item *last)
{
	const struct kbr_txn_item *item;
	int from;

	do {
		if (merge->at[0] == merge->end[0])
			from = 1;
		else if (merge->at[1] == merge->end[1])
			from = 0;
		else
			from = kbr_txn_item_cmp(merge->at[1], merge->at[0]) < 0;
		if (merge->at[from] == merge->end[from])
			return NULL;
		item = merge->at[from]++;
	} while (last && !kbr_txn_item_cmp(item, last));
	return item;
}

void kbr_txn_items_sort(struct kbr_txn_item *items, u32 count)
{
	sort(items, count, sizeof(*items), kbr_txn_item_cmp, NULL);
}

struct kbr_txn_set *kbr_txn_set_merge(const struct kbr_txn_set *set,
				      const struct kbr_txn_item *more, u32 count)
{
	const struct kbr_txn_merge both = {
		.at = { set ? set->items : NULL, more },
		.end = { set ? set->items + set->count : NULL, more + count },
	};
	const struct kbr_txn_item *item, *last;
	struct kbr_txn_merge merge = both;
	struct kbr_txn_set *sum;
	size_t text = 0, size;
	u32 items = 0;
	char *at;

	for (last = NULL; (item = kbr_txn_merge_next(&merge, last)); last = item, items++)
		if (!last || kbr_txn_topic_cmp(item, last))
			text += item->topic.len + 1;
	size = size_add(struct_size(sum, items, items), text);
	sum = kvmalloc(size, GFP_KERNEL_ACCOUNT);
	if (!sum)
		return NULL;
	kref_init(&sum->ref);
	sum->count = 0;
	sum->bytes = size;
	at = (char *)&sum->items[items];
	merge = both;
	for (last = NULL; (item = kbr_txn_merge_next(&merge, last)); last = item) {
		struct kbr_txn_item *to = &sum->items[sum->count++];

		*to = *item;
		if (last && !kbr_txn_topic_cmp(item, last)) {
			to->topic = to[-1].topic;
			continue;
		}
		memcpy(at, item->topic.at, item->topic.len);
		at[item->topic.len] = '\0';
		to->topic = (struct kbr_str) { .at = at, .len = item->topic.len };
		at += item->topic.len + 1;
	}
	return sum;
}

struct kbr_txn_set *kbr_txn_set_add(const struct kbr_txn_set *set, struct kbr_txn_item *more,
				    u32 count)
{
	kbr_txn_items_sort(more, count);
	return kbr_txn_set_merge(set, more, count);
}

s32 kbr_txn_set_find(const struct kbr_txn_set *set, const struct kbr_txn_item *item)
{
	const struct kbr_txn_item *found;

	if (!set)
		return -1;
	found = bsearch(item, set->items, set->count, sizeof(*item), kbr_txn_item_cmp);
	return found ? found - set->items : -1;
}

/* Return the number of consecutive items, from @first on, that have the same topic. */
static u32 kbr_txn_set_alike(const struct kbr_txn_set *set, u32 first)
{
	u32 end = first + 1;

	/* Comparing pointers is enough, since a set stores each topic's name once. */
	while (end < set->count && set->items[end].topic.at == set->items[first].topic.at)
		end++;
	return end - first;
}

bool kbr_txn_set_has_namesake(const struct kbr_txn_set *set, const struct kbr_txn_item *item)
{
	u32 i;

	for (i = 0; set && i < set->count; i++)
		if (set->items[i].partition == item->partition &&
		    !kbr_str_cmp(&set->items[i].topic, &item->topic))
			return true;
	return false;
}

bool kbr_txn_set_has_name(const struct kbr_txn_set *set, const char *name)
{
	u32 i;

	for (i = 0; set && i < set->count; i += kbr_txn_set_alike(set, i))
		if (kbr_str_equal(&set->items[i].topic, name) && !kbr_txn_item_has_id(&set->items[i]))
			return true;
	return false;
}

bool kbr_txn_set_has_ids(const struct kbr_txn_set *set)
{
	u32 i;

	for (i = 0; set && i < set->count; i += kbr_txn_set_alike(set, i))
		if (kbr_txn_item_has_id(&set->items[i]))
			return true;
	return false;
}

s32 kbr_txn_set_topics(const struct kbr_txn_set *set)
{
	s32 topics = 0;
	u32 i;

	for (i = 0; set && i < set->count; i += kbr_txn_set_alike(set, i))
		topics++;
	return topics;
}

u32 kbr_txn_set_encode_topic(struct kbr_wire_writer *w, const struct kbr_txn_set *set, u32 i)
{
	u32 end = i + kbr_txn_set_alike(set, i);

	kbr_put_str(w, &set->items[i].topic);
	kbr_put_count(w, end - i);
	for (; i < end; i++)
		kbr_put_s32(w, set->items[i].partition);
	return end;
}

void kbr_txn_set_encode(struct kbr_wire_writer *w, const struct kbr_txn_set *set)
{
	const struct kbr_txn_item *item;
	u32 i = 0;

	while (set && i < set->count) {
		item = &set->items[i];
		i = kbr_txn_set_encode_topic(w, set, i);
		if (kbr_txn_item_has_id(item)) {
			kbr_put_uvarint(w, 1);
			kbr_put_identity(w, item->id, -1);
		} else {
			kbr_put_tags(w);
		}
	}
}

struct kbr_txn_set *kbr_txn_set_get(struct kbr_txn_set *set)
{
	if (set)
		kref_get(&set->ref);
	return set;
}

static void kbr_txn_set_release(struct kref *ref)
{
	kvfree(container_of(ref, struct kbr_txn_set, ref));
}

void kbr_txn_set_put(struct kbr_txn_set *set)
{
	if (set)
		kref_put(&set->ref, kbr_txn_set_release);
}
