// SPDX-License-Identifier: GPL-2.0-only
/* Functions of the kernel in user space; see kernel.h. */
#include "kernel.h"

size_t str_has_prefix(const char *text, const char *prefix)
{
	return strncmp(text, prefix, strlen(prefix)) ? 0 : strlen(prefix);
}

/* The kernel's allows a plus sign before the digits, and a line end behind them. */
int kstrtou32(const char *text, unsigned int base, u32 *number)
{
	const char *digits = text + (*text == '+'), *at;
	u64 value = 0;

	assert(base == 10);
	for (at = digits; *at >= '0' && *at <= '9'; at++) {
		value = value * 10 + (*at - '0');
		if (value > U32_MAX)
			return -ERANGE;
	}
	if (at == digits || at[*at == '\n'])
		return -EINVAL;
	*number = value;
	return 0;
}

/* ---- trees ---- */

void *rb_container(const struct rb_node *node, size_t offset)
{
	return node ? (char *)node - offset : NULL;
}

static void rb_link_node(struct rb_node *node, struct rb_node *parent, struct rb_node **link)
{
	*node = (struct rb_node){ .parent = parent };
	*link = node;
}

void rb_add(struct rb_node *node, struct rb_root *root, bool (*less)(struct rb_node *, const struct rb_node *))
{
	struct rb_node **link = &root->rb_node, *parent = NULL;

	while (*link) {
		parent = *link;
		link = less(node, parent) ? &parent->rb_left : &parent->rb_right;
	}
	rb_link_node(node, parent, link);
}

static struct rb_node *leftmost(struct rb_node *node)
{
	while (node && node->rb_left)
		node = node->rb_left;
	return node;
}

/* Its right half takes its place, and gets the left half below its first node. */
void rb_erase(struct rb_node *node, struct rb_root *root)
{
	struct rb_node *parent = node->parent, *heir = node->rb_right ?: node->rb_left;

	if (node->rb_left && node->rb_right) {
		node->rb_left->parent = leftmost(node->rb_right);
		node->rb_left->parent->rb_left = node->rb_left;
	}
	if (heir)
		heir->parent = parent;
	if (!parent)
		root->rb_node = heir;
	else if (parent->rb_left == node)
		parent->rb_left = heir;
	else
		parent->rb_right = heir;
}

struct rb_node *rb_take(struct rb_root *root)
{
	struct rb_node *node = root->rb_node;

	if (node)
		rb_erase(node, root);
	return node;
}

struct rb_node *rb_find(const void *key, const struct rb_root *root,
			int (*order)(const void *, const struct rb_node *))
{
	struct rb_node *node = root->rb_node;

	while (node && order(key, node))
		node = order(key, node) < 0 ? node->rb_left : node->rb_right;
	return node;
}

struct rb_node *rb_first(const struct rb_root *root)
{
	return leftmost(root->rb_node);
}

struct rb_node *rb_next(const struct rb_node *node)
{
	if (node->rb_right)
		return leftmost(node->rb_right);
	while (node->parent && node->parent->rb_right == node)
		node = node->parent;
	return node->parent;
}

/* ---- credentials ---- */

struct group_info *groups_alloc(int count)
{
	struct group_info *info = malloc(struct_size(info, gid, count));

	info->refs = 1;
	info->ngroups = count;
	return info;
}

static int gid_order(const void *a, const void *b)
{
	return (*(const kgid_t *)a > *(const kgid_t *)b) - (*(const kgid_t *)a < *(const kgid_t *)b);
}

void groups_sort(struct group_info *info)
{
	qsort(info->gid, info->ngroups, sizeof(*info->gid), gid_order);
}

void put_group_info(struct group_info *info)
{
	if (!--info->refs)
		free(info);
}

void set_groups(struct cred *cred, struct group_info *info)
{
	put_group_info(cred->group_info);
	info->refs++;
	cred->group_info = info;
}

struct cred *fuzz_root_cred(void)
{
	struct cred *cred = malloc(sizeof(*cred));

	*cred = (struct cred){
		.refs = 1, .cap_permitted = U64_MAX, .cap_effective = U64_MAX, .group_info = groups_alloc(0),
	};
	return cred;
}

const struct cred *get_cred(const struct cred *cred)
{
	((struct cred *)cred)->refs++;
	return cred;
}

void put_cred(const struct cred *cred)
{
	if (--((struct cred *)cred)->refs)
		return;
	put_group_info(cred->group_info);
	free((void *)cred);
}
