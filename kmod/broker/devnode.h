/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Device numbers: one major number, and a minor number for each partition, for
 * each "all", and for each "@group" that is open or has been looked up.
 */
#ifndef _KBR_BROKER_DEVNODE_H
#define _KBR_BROKER_DEVNODE_H

#include <linux/refcount.h>
#include <linux/types.h>
#include <linux/uidgid.h>

#include "base/limits.h"

/* A ".now" node has the device number of its partition or "all", and this bit in its inode number. */
#define KBR_DEVNODE_NOW_INO	(1ul << 30)

struct kbr_topic;
struct kbr_partition;

/** kbr_devnode_alloc_all() - a minor for @topic's "all" (sets topic->all_minor); 0 or -ENOSPC, -ENOMEM */
int kbr_devnode_alloc_all(struct kbr_topic *topic);
/** kbr_devnode_alloc_partition() - a minor for @part (sets part->minor) */
int kbr_devnode_alloc_partition(struct kbr_partition *part);
void kbr_devnode_free(u32 minor);

/**
 * struct kbr_devnode_group - the node of a consumer group
 * @ref: whoever looks at it, each open
 * @minor: its number
 * @topic: a reference
 * @uid: who is charged for it
 * @queue: it is "+group", of a share group
 * @len: bytes of @name
 * @name: of the group, without "@" or "+"
 */
struct kbr_devnode_group {
	refcount_t ref;
	u32 minor;
	struct kbr_topic *topic;
	kuid_t uid;
	bool queue;
	size_t len;
	char name[];
};

/**
 * kbr_devnode_create_group() - a node, and a minor for it, that lives until its last put
 * @name: 1 to KBR_GROUP_NAME_MAX bytes
 *
 * Return: it, or ERR_PTR: -ENOSPC there are KBR_GROUP_NODES_MAX, or as many of this
 * user as one may have; -ENOMEM.
 */
struct kbr_devnode_group *kbr_devnode_create_group(struct kbr_topic *topic, const char *name, size_t len, bool queue);
void kbr_devnode_put_group(struct kbr_devnode_group *group);
/** kbr_devnode_put_minor() - the same for who holds a reference and knows its minor */
void kbr_devnode_put_minor(u32 minor);

/**
 * struct kbr_devnode - what a minor is
 * @topic: with a reference
 * @partition: index, or -1 for "all" and groups
 * @group: with a reference; NULL: no group's
 */
struct kbr_devnode {
	struct kbr_topic *topic;
	s32 partition;
	struct kbr_devnode_group *group;
};

/** kbr_devnode_lookup() - what minor @minor is; 0, or -ENXIO: no such device, or its broker does not run */
int kbr_devnode_lookup(u32 minor, struct kbr_devnode *node);

/** The char device range: registered by chardev/chardev.c, shown by the file system */
extern dev_t kbr_devnode_devt;

#endif /* _KBR_BROKER_DEVNODE_H */
