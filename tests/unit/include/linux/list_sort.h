/* SPDX-License-Identifier: GPL-2.0-only */
/* Replacement for the kernel header: a merge sort of a list. */
#ifndef _KBR_UNIT_LIST_SORT_H
#define _KBR_UNIT_LIST_SORT_H

#include <linux/list.h>

#define __always_unused	__attribute__((unused))

static inline void list_sort(void *priv, struct list_head *list,
			     int (*cmp)(void *priv, const struct list_head *a, const struct list_head *b))
{
	struct list_head half[2];

	if (list->next == list->prev)
		return;
	INIT_LIST_HEAD(&half[0]);
	INIT_LIST_HEAD(&half[1]);
	for (int i = 0; !list_empty(list); i ^= 1)
		list_move_tail(list->next, &half[i]);
	list_sort(priv, &half[0], cmp);
	list_sort(priv, &half[1], cmp);
	while (!list_empty(&half[0]) && !list_empty(&half[1]))
		list_move_tail(half[cmp(priv, half[0].next, half[1].next) > 0].next, list);
	list_splice_tail_init(&half[0], list);
	list_splice_tail_init(&half[1], list);
}

#endif /* _KBR_UNIT_LIST_SORT_H */
