/* SPDX-License-Identifier: GPL-2.0-only */
/* The search that <linux/rbtree.h> lacks: listings drop their lock between entries, and resume after a key. */
#ifndef _KBR_BASE_TREE_H
#define _KBR_BASE_TREE_H

#include <linux/rbtree.h>

/* Returns the first node that sorts after @key, or NULL. The arguments are those of rb_find(). */
static inline struct rb_node *kbr_rb_after(const void *key, const struct rb_root *tree,
					   int (*cmp)(const void *key, const struct rb_node *))
{
	struct rb_node *node = tree->rb_node, *next = NULL;

	while (node) {
		if (cmp(key, node) < 0) {
			next = node;
			node = node->rb_left;
		} else {
			node = node->rb_right;
		}
	}
	return next;
}

#endif /* _KBR_BASE_TREE_H */
