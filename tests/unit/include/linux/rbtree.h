/* SPDX-License-Identifier: GPL-2.0-only */
/* Replacement for the kernel header, for the job table in user space. The tree is a treap, which takes less code. */
#ifndef _KBR_UNIT_RBTREE_H
#define _KBR_UNIT_RBTREE_H

#include <linux/types.h>

struct rb_node {
	struct rb_node *parent;
	struct rb_node *rb_left;
	struct rb_node *rb_right;
	u32 weight;
};

struct rb_root {
	struct rb_node *rb_node;
};

static inline void *rb_container(const struct rb_node *node, size_t at)
{
	return node ? (char *)node - at : NULL;
}

#define rb_entry_safe(node, type, member)	((type *)rb_container(node, offsetof(type, member)))

static inline struct rb_node **rb_child(const struct rb_node *node, bool right)
{
	return (struct rb_node **)(right ? &node->rb_right : &node->rb_left);
}

static inline struct rb_node **rb_link_to(const struct rb_node *node, struct rb_root *root)
{
	return node->parent ? rb_child(node->parent, node->parent->rb_right == node) : &root->rb_node;
}

/* Let @node take the place of its parent. */
static inline void rb_rotate_up(struct rb_node *node, struct rb_root *root)
{
	struct rb_node *parent = node->parent;
	bool right = parent->rb_right == node;
	struct rb_node *inner = *rb_child(node, !right);

	*rb_link_to(parent, root) = node;
	node->parent = parent->parent;
	*rb_child(parent, right) = inner;
	if (inner)
		inner->parent = parent;
	*rb_child(node, !right) = parent;
	parent->parent = node;
}

static inline void rb_link_node(struct rb_node *node, struct rb_node *parent, struct rb_node **link)
{
	static u64 random;

	random = random * 6364136223846793005ull + 1442695040888963407ull;
	*node = (struct rb_node){ .parent = parent, .weight = random >> 32 };
	*link = node;
}

static inline void rb_insert_color(struct rb_node *node, struct rb_root *root)
{
	while (node->parent && node->parent->weight < node->weight)
		rb_rotate_up(node, root);
}

static inline void rb_add(struct rb_node *node, struct rb_root *root,
			  bool (*less)(struct rb_node *node, const struct rb_node *other))
{
	struct rb_node **link = &root->rb_node, *parent = NULL;

	while (*link) {
		parent = *link;
		link = rb_child(parent, !less(node, parent));
	}
	rb_link_node(node, parent, link);
	rb_insert_color(node, root);
}

static inline void rb_erase(struct rb_node *node, struct rb_root *root)
{
	while (node->rb_left || node->rb_right)
		rb_rotate_up(*rb_child(node, !node->rb_left ||
				       (node->rb_right && node->rb_right->weight > node->rb_left->weight)), root);
	*rb_link_to(node, root) = NULL;
}

static inline struct rb_node *rb_outermost(struct rb_node *node, bool right)
{
	while (node && *rb_child(node, right))
		node = *rb_child(node, right);
	return node;
}

static inline struct rb_node *rb_step(const struct rb_node *node, bool right)
{
	if (*rb_child(node, right))
		return rb_outermost(*rb_child(node, right), !right);
	while (node->parent && *rb_child(node->parent, right) == node)
		node = node->parent;
	return node->parent;
}

#define rb_first(root)	rb_outermost((root)->rb_node, false)
#define rb_next(node)	rb_step(node, true)
#define rb_prev(node)	rb_step(node, false)

#endif /* _KBR_UNIT_RBTREE_H */
