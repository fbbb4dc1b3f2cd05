/* SPDX-License-Identifier: GPL-2.0-only */
/* Replacement for the kernel header, with what the job table uses. */
#ifndef _KBR_UNIT_LIST_H
#define _KBR_UNIT_LIST_H

#include <linux/types.h>

struct list_head {
	struct list_head *next;
	struct list_head *prev;
};

struct hlist_node {
	struct hlist_node *next;
	struct hlist_node **pprev;
};

struct hlist_head {
	struct hlist_node *first;
};

static inline void *list_container(const void *member, size_t at)
{
	return member ? (char *)member - at : NULL;
}

/* These loops end with a null entry. */
#define list_entry(at, type, member)	((type *)list_container(at, offsetof(type, member)))
#define hlist_entry			list_entry
#define list_or_null(at, head, pos, member)	list_entry((at) == (head) ? NULL : (at), typeof(*(pos)), member)
#define list_for_each_entry(pos, head, member)					\
	for ((pos) = list_or_null((head)->next, head, pos, member); (pos);	\
	     (pos) = list_or_null((pos)->member.next, head, pos, member))
#define list_for_each_entry_safe(pos, n, head, member)				\
	for ((pos) = list_or_null((head)->next, head, pos, member);		\
	     (pos) && ((n) = list_or_null((pos)->member.next, head, pos, member), true); (pos) = (n))
#define hlist_for_each_entry_safe(pos, n, head, member)				\
	for ((pos) = list_entry((head)->first, typeof(*(pos)), member);		\
	     (pos) && ((n) = (pos)->member.next, true); (pos) = list_entry(n, typeof(*(pos)), member))

static inline void INIT_LIST_HEAD(struct list_head *list)
{
	*list = (struct list_head){ list, list };
}

static inline bool list_empty(const struct list_head *list)
{
	return list->next == list;
}

static inline void list_del_init(struct list_head *entry)
{
	entry->prev->next = entry->next;
	entry->next->prev = entry->prev;
	INIT_LIST_HEAD(entry);
}

static inline void list_move_tail(struct list_head *entry, struct list_head *list)
{
	list_del_init(entry);
	*entry = (struct list_head){ list, list->prev };
	list->prev->next = entry;
	list->prev = entry;
}

static inline void list_splice_tail_init(struct list_head *from, struct list_head *to)
{
	while (!list_empty(from))
		list_move_tail(from->next, to);
}

static inline void hlist_add_head(struct hlist_node *node, struct hlist_head *head)
{
	*node = (struct hlist_node){ head->first, &head->first };
	if (head->first)
		head->first->pprev = &node->next;
	head->first = node;
}

static inline void hlist_del(struct hlist_node *node)
{
	*node->pprev = node->next;
	if (node->next)
		node->next->pprev = node->pprev;
}

#endif /* _KBR_UNIT_LIST_H */
