// SPDX-License-Identifier: GPL-2.0-only
/*
 * Device numbers: which minor stands for which partition, "all" or "@group".
 * The character device layer opens the devices; the file system names them.
 */
#include <linux/cred.h>
#include <linux/err.h>
#include <linux/kdev_t.h>
#include <linux/overflow.h>
#include <linux/sched.h>
#include <linux/slab.h>
#include <linux/types.h>
#include <linux/xarray.h>

#include "base/kunit.h"
#include "base/user_limit.h"
#include "broker/broker.h"
#include "broker/devnode.h"
#include "broker/minors.h"
#include "broker/partition.h"
#include "broker/topic.h"

/* What a minor points at: a group's node, a topic ("all") or a partition */
#define KBR_DEVNODE_GROUP		0
#define KBR_DEVNODE_ALL		1
#define KBR_DEVNODE_PARTITION	3

dev_t kbr_devnode_devt;

/*
 * Entries are removed before the topic's table reference is dropped, so under
 * the xarray's lock the struct that an entry points at still exists.
 */
static DEFINE_XARRAY_ALLOC(kbr_devnodes);
static struct kbr_user_limit kbr_devnodes_groups = KBR_USER_LIMIT_INIT(kbr_devnodes_groups);

static int kbr_devnode_alloc(const struct kbr_broker *broker, void *entry, u32 *minor)
{
	unsigned int tries;
	int err;

	for (tries = 0; tries < KBR_MINORS_END; tries++) {
		*minor = kbr_minors_next(broker->minors_dir);
		err = xa_insert(&kbr_devnodes, *minor, entry, GFP_KERNEL);
		if (err != -EBUSY)
			return err;
		cond_resched();
	}
	return -ENOSPC;
}

int kbr_devnode_alloc_all(struct kbr_topic *topic)
{
	return kbr_devnode_alloc(topic->broker, xa_tag_pointer(topic, KBR_DEVNODE_ALL), &topic->all_minor);
}

int kbr_devnode_alloc_partition(struct kbr_partition *part)
{
	return kbr_devnode_alloc(part->topic->broker, xa_tag_pointer(part, KBR_DEVNODE_PARTITION), &part->minor);
}

void kbr_devnode_free(u32 minor)
{
	xa_erase(&kbr_devnodes, minor);
}

struct kbr_devnode_group *kbr_devnode_create_group(struct kbr_topic *topic, const char *name, size_t len, bool queue)
{
	struct kbr_devnode_group *group;
	kuid_t uid = kbr_user_charged(current_fsuid());
	int err;

	err = kbr_user_limit_take(&kbr_devnodes_groups, uid, KBR_GROUP_NODES_MAX);
	if (err)
		return ERR_PTR(err == -EUSERS ? -ENOSPC : err);
	err = -ENOMEM;
	group = kmalloc(struct_size(group, name, len), GFP_KERNEL_ACCOUNT);
	if (!group)
		goto out_count;
	refcount_set(&group->ref, 1);
	kbr_topic_get(topic);
	group->topic = topic;
	group->uid = uid;
	group->queue = queue;
	group->len = len;
	memcpy(group->name, name, len);
	/* The limit above leaves a number for each. */
	err = xa_alloc(&kbr_devnodes, &group->minor, xa_tag_pointer(group, KBR_DEVNODE_GROUP),
		       XA_LIMIT(KBR_MINORS_END, MINORMASK), GFP_KERNEL);
	if (!err)
		return group;
	kbr_topic_put(topic);
	kfree(group);
out_count:
	kbr_user_limit_put(&kbr_devnodes_groups, uid);
	return ERR_PTR(err);
}
KBR_EXPORT_IF_KUNIT(kbr_devnode_create_group);

void kbr_devnode_put_group(struct kbr_devnode_group *group)
{
	if (!refcount_dec_and_test(&group->ref))
		return;
	/* Whoever finds it until here sees that it has no reference left. */
	kbr_devnode_free(group->minor);
	kbr_topic_put(group->topic);
	kbr_user_limit_put(&kbr_devnodes_groups, group->uid);
	kfree(group);
}
KBR_EXPORT_IF_KUNIT(kbr_devnode_put_group);

void kbr_devnode_put_minor(u32 minor)
{
	kbr_devnode_put_group(xa_untag_pointer(xa_load(&kbr_devnodes, minor)));
}

int kbr_devnode_lookup(u32 minor, struct kbr_devnode *node)
{
	struct kbr_partition *part;
	int err = -ENXIO;
	void *entry;

	*node = (struct kbr_devnode) { .partition = -1 };
	xa_lock(&kbr_devnodes);
	entry = xa_load(&kbr_devnodes, minor);
	if (!entry)
		goto out;
	switch (xa_pointer_tag(entry)) {
	case KBR_DEVNODE_ALL:
		node->topic = xa_untag_pointer(entry);
		break;
	case KBR_DEVNODE_PARTITION:
		part = xa_untag_pointer(entry);
		node->topic = part->topic;
		node->partition = part->index;
		break;
	default:
		node->group = xa_untag_pointer(entry);
		node->topic = node->group->topic;
	}
	/* A broker that starts has its minors before its ACLs and its coordinators. */
	if (kbr_broker_state(node->topic->broker) != KBR_BROKER_RUNNING ||
	    (node->group && !refcount_inc_not_zero(&node->group->ref)))
		goto out;
	if (kbr_topic_get_unless_zero(node->topic))
		err = 0;
out:
	xa_unlock(&kbr_devnodes);
	return err;
}
KBR_EXPORT_IF_KUNIT(kbr_devnode_lookup);
