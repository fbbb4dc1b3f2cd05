// SPDX-License-Identifier: GPL-2.0-only
/* The configs that are set for groups, as text; group_config_table.c interprets them. */
#include <linux/slab.h>
#include <linux/string.h>

#include "base/tree.h"
#include "broker/broker.h"
#include "broker/cluster.h"
#include "control/config_set.h"
#include "groups/group_config_table.h"

/**
 * struct kbr_configured_group - a group with configs, which need not exist
 * @node: in kbr_group_configs.groups
 * @set: its configs, all valid
 * @name: points to @text
 * @text: the group's name
 */
struct kbr_configured_group {
	struct rb_node node;
	struct kbr_config_set set;
	struct kbr_str name;
	char text[];
};

#define kbr_configured(at)	rb_entry_safe(at, struct kbr_configured_group, node)

static int kbr_configured_order(const void *name, const struct rb_node *node)
{
	return kbr_str_cmp(name, &kbr_configured(node)->name);
}

static bool kbr_configured_less(struct rb_node *node, const struct rb_node *other)
{
	return kbr_configured_order(&kbr_configured(node)->name, other) < 0;
}

static struct kbr_configured_group *kbr_configured_find(struct kbr_group_configs *all, const struct kbr_str *name)
{
	lockdep_assert_held(&all->lock);
	return kbr_configured(rb_find(name, &all->groups, kbr_configured_order));
}

static const struct kbr_config_set *kbr_configured_set(struct kbr_group_configs *all, const struct kbr_str *name)
{
	const struct kbr_configured_group *group = kbr_configured_find(all, name);
	static const struct kbr_config_set none;

	return group ? &group->set : &none;
}

static void kbr_configured_free(struct kbr_configured_group *group)
{
	if (group)
		kbr_config_set_free(&group->set);
	kfree(group);
}

void kbr_group_configs_init(struct kbr_broker *broker)
{
	mutex_init(&broker->group_configs->lock);
	broker->group_configs->groups = RB_ROOT;
}

void kbr_group_configs_free(struct kbr_broker *broker)
{
	struct kbr_configured_group *group, *next;

	rbtree_postorder_for_each_entry_safe(group, next, &broker->group_configs->groups, node)
		kbr_configured_free(group);
}

static int kbr_configured_parse(struct kbr_config_set *set, char *text)
{
	int err = 0;

	while (!err && text) {
		char *value = strsep(&text, " ");
		const char *name = strsep(&value, "=");

		err = value ? kbr_config_set_put(set, name, value) : -EINVAL;
	}
	return err ?: kbr_group_config_check(set, NULL, NULL);
}

int kbr_group_config_set_entry(struct kbr_broker *broker, char *name, char *value)
{
	const struct kbr_str key = { .at = name, .len = strlen(name) };
	struct kbr_group_configs *all = broker->group_configs;
	struct kbr_configured_group *old, *group = NULL;
	int err;

	if (kbr_group_config_check_group(&key, NULL))
		return -EBADMSG;
	if (value) {
		group = kzalloc(struct_size(group, text, key.len + 1), GFP_KERNEL_ACCOUNT);
		err = group ? kbr_configured_parse(&group->set, value) : -ENOMEM;
		if (err) {
			kbr_configured_free(group);
			return err == -ENOMEM ? err : -EBADMSG;
		}
		memcpy(group->text, name, key.len);
		group->name = (struct kbr_str){ .at = group->text, .len = key.len };
	}
	mutex_lock(&all->lock);
	old = kbr_configured_find(all, &key);
	if (old)
		rb_erase(&old->node, &all->groups);
	if (group)
		rb_add(&group->node, &all->groups, kbr_configured_less);
	WRITE_ONCE(all->count, all->count + !!group - !!old);
	WRITE_ONCE(all->version, all->version + 1);
	mutex_unlock(&all->lock);
	kbr_configured_free(old);
	return 0;
}

void kbr_group_configs_complete(struct kbr_broker *broker)
{
	struct kbr_group_configs *all = broker->group_configs;

	mutex_lock(&all->lock);
	WRITE_ONCE(all->version, all->version + !all->complete);
	all->complete = true;
	mutex_unlock(&all->lock);
}

u32 kbr_group_configs_version(const struct kbr_broker *broker)
{
	/* pairs with the release in kbr_broker_config_publish() */
	return smp_load_acquire(&broker->config.version) + READ_ONCE(broker->group_configs->version);
}

bool kbr_group_config_get(struct kbr_broker *broker, const struct kbr_str *name, u8 flags,
			  struct kbr_group_config *config)
{
	struct kbr_group_configs *all = broker->group_configs;
	bool complete;

	mutex_lock(&all->lock);
	kbr_group_config_apply(config, &broker->config, kbr_configured_set(all, name), flags);
	complete = all->complete;
	mutex_unlock(&all->lock);
	return complete || !kbr_cluster_is_member(broker);
}

int kbr_group_config_copy(struct kbr_broker *broker, const struct kbr_str *name, struct kbr_config_set *set)
{
	struct kbr_group_configs *all = broker->group_configs;
	int err;

	mutex_lock(&all->lock);
	err = kbr_config_set_copy(set, kbr_configured_set(all, name));
	mutex_unlock(&all->lock);
	return err;
}

bool kbr_group_config_next(struct kbr_broker *broker, char name[KBR_GROUP_NAME_MAX + 1])
{
	const struct kbr_str key = { .at = name, .len = strlen(name) };
	struct kbr_group_configs *all = broker->group_configs;
	const struct kbr_configured_group *next;

	mutex_lock(&all->lock);
	next = kbr_configured(kbr_rb_after(&key, &all->groups, kbr_configured_order));
	if (next)
		strscpy(name, next->text, KBR_GROUP_NAME_MAX + 1);
	mutex_unlock(&all->lock);
	return next;
}
