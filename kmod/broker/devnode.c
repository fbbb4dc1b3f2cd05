// SPDX-License-Identifier: GPL-2.0-only
/*
 * Device numbers: maps each minor to a partition, a topic's "all" device or a consumer group's "@group" device.
 * The character device layer opens the devices; the file system names them.
 *
 * Partitions and "all" get their minors in cyclic order, which continues across module loads (N9a of the ABI).
 * A minor is an ever-growing count modulo KBR_MINORS_END. A file that all brokers of the machine share holds the
 * "mark": a count that has not been reached yet. The mark is advanced before the numbers below it are used.
 */
#include <linux/cred.h>
#include <linux/err.h>
#include <linux/kdev_t.h>
#include <linux/kstrtox.h>
#include <linux/math64.h>
#include <linux/moduleparam.h>
#include <linux/mutex.h>
#include <linux/overflow.h>
#include <linux/printk.h>
#include <linux/random.h>
#include <linux/sched.h>
#include <linux/slab.h>
#include <linux/xarray.h>

#include "base/user_limit.h"
#include "broker/broker.h"
#include "broker/devnode.h"
#include "broker/partition.h"
#include "broker/topic.h"
#include "storage/checkpoint.h"
#include "storage/file.h"

/* Pointer tags in kbr_devnodes: an entry points to a group's node, a topic ("all") or a partition. */
#define KBR_DEVNODE_GROUP		0
#define KBR_DEVNODE_ALL		1
#define KBR_DEVNODE_PARTITION	3

/* Minors from this one up are for consumer groups' devices, so that readers cannot use up the partitions' minors. */
#define KBR_MINORS_END		(MINORMASK + 1 - KBR_GROUP_NODES_MAX)
#define KBR_MINORS_FILE		"kbroker-minors"
#define KBR_MINORS_FILE_BYTES	24
/* Each write of KBR_MINORS_FILE reserves this many minors. Those still unused at module unload are skipped. */
#define KBR_MINORS_BLOCK	1024

static char *kbr_minors_dir = "/var/lib";
module_param_named(minors_dir, kbr_minors_dir, charp, 0444);
MODULE_PARM_DESC(minors_dir, "directory of the file " KBR_MINORS_FILE ", which stores the next minor number");

static DEFINE_MUTEX(kbr_minors_lock);
static u64 kbr_minors_count;
static u64 kbr_minors_mark;

static void kbr_minors_warn(int err)
{
	pr_warn_once("cannot save the next device number in %s/%s (%d); an old copy of a device node may open a different topic\n",
		     kbr_minors_dir, KBR_MINORS_FILE, err);
}

struct kbr_dir *kbr_minors_open_dir(void)
{
	struct kbr_dir *dir;
	int err = kbr_dir_open_vfs(kbr_minors_dir, &dir);

	if (!err)
		return dir;
	kbr_minors_warn(err);
	return NULL;
}

/* Return the count at which minor allocation continues (the "mark") from KBR_MINORS_FILE; 0 if it is unreadable. */
static u64 kbr_minors_read_mark(struct kbr_dir *dir)
{
	u64 mark = 0;
	char *text;
	int err;

	err = kbr_checkpoint_read(dir, KBR_MINORS_FILE, KBR_MINORS_FILE_BYTES, &text, NULL);
	if (!err) {
		err = kstrtou64(text, 10, &mark) ? -EBADMSG : 0;
		kvfree(text);
	}
	if (err && err != -ENOENT)
		kbr_minors_warn(err);
	return mark;
}

static int kbr_minors_write_mark(struct kbr_dir *dir, u64 mark)
{
	char text[KBR_MINORS_FILE_BYTES];
	size_t len = scnprintf(text, sizeof(text), "%llu\n", mark);
	int err = kbr_checkpoint_replace(dir, KBR_MINORS_FILE, text, len);

	if (err)
		kbr_minors_warn(err);
	return err;
}

/* Return a random number of minors to skip without KBR_MINORS_FILE, to avoid those of earlier module loads. */
static u32 kbr_minors_leap(void)
{
	return KBR_MINORS_END / 4 + get_random_u32() % (KBR_MINORS_END / 2);
}

static void kbr_minors_move_mark(struct kbr_dir *dir)
{
	bool first = !kbr_minors_mark;

	lockdep_assert_held(&kbr_minors_lock);
	if (dir)
		kbr_minors_count = max(kbr_minors_count, kbr_minors_read_mark(dir));
	if (!kbr_minors_count)
		kbr_minors_count = kbr_minors_leap();
	/* If the file cannot be written, as on a full disk, each module load would reuse minors. Skip ahead. */
	if (dir && kbr_minors_write_mark(dir, kbr_minors_count + KBR_MINORS_BLOCK) && first)
		kbr_minors_count += kbr_minors_leap();
	kbr_minors_mark = kbr_minors_count + KBR_MINORS_BLOCK;
}

/* Return the next minor below KBR_MINORS_END, which may still be in use. @dir may be NULL. May wait for the disk. */
static u32 kbr_minors_next(struct kbr_dir *dir)
{
	u32 minor;

	mutex_lock(&kbr_minors_lock);
	if (kbr_minors_count == kbr_minors_mark)
		kbr_minors_move_mark(dir);
	div_u64_rem(kbr_minors_count++, KBR_MINORS_END, &minor);
	mutex_unlock(&kbr_minors_lock);
	return minor;
}

dev_t kbr_devnode_devt;

/*
 * All device nodes by minor. An entry is removed before the broker drops its reference on the topic, so under the
 * xarray's lock the struct that an entry points at still exists.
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
	/* The range has KBR_GROUP_NODES_MAX minors, so kbr_user_limit_take() above guarantees a free one. */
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

void kbr_devnode_put_group(struct kbr_devnode_group *group)
{
	if (!refcount_dec_and_test(&group->ref))
		return;
	/* A concurrent lookup that still finds the node sees its zero reference count and fails. */
	kbr_devnode_free(group->minor);
	kbr_topic_put(group->topic);
	kbr_user_limit_put(&kbr_devnodes_groups, group->uid);
	kfree(group);
}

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
	/* A starting broker has minors before its ACLs and coordinators are ready, so it must not be opened yet. */
	if (kbr_broker_state(node->topic->broker) != KBR_BROKER_RUNNING ||
	    (node->group && !refcount_inc_not_zero(&node->group->ref)))
		goto out;
	if (kref_get_unless_zero(&node->topic->ref))
		err = 0;
out:
	xa_unlock(&kbr_devnodes);
	return err;
}
