/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Device numbers: one major number, and a minor number for each partition, for each topic's "all" device, and for each
 * consumer group's "@group" device that is open or has been looked up.
 */
#ifndef _KBR_BROKER_DEVNODE_H
#define _KBR_BROKER_DEVNODE_H

#include <linux/refcount.h>
#include <linux/types.h>
#include <linux/uidgid.h>

/*
 * A ".now" device node reads only up to the log end at the time of open(). It has the same device number as the
 * ordinary node, and is recognized by this bit in its inode number.
 */
#define KBR_DEVNODE_NOW_INO	(1ul << 30)
/* This bit marks a ".pipe" node in the same way. Its writes do not wait for their acks. */
#define KBR_DEVNODE_PIPE_INO	(1ul << 29)

struct kbr_dir;
struct kbr_topic;
struct kbr_partition;

/** kbr_minors_open_dir() - open the directory that the parameter minors_dir names; on failure, warn and return NULL */
struct kbr_dir *kbr_minors_open_dir(void);
/** kbr_devnode_alloc_all() - allocate topic->all_minor for @topic's "all" device; 0, -ENOSPC or -ENOMEM */
int kbr_devnode_alloc_all(struct kbr_topic *topic);
/** kbr_devnode_alloc_partition() - allocate part->minor */
int kbr_devnode_alloc_partition(struct kbr_partition *part);
void kbr_devnode_free(u32 minor);

/**
 * struct kbr_devnode_group - the node of a consumer group
 * @ref: each lookup and each open holds a reference
 * @minor: minor device number
 * @topic: a reference
 * @uid: the user whose limit the node counts against
 * @queue: the node is "+group", which belongs to a share group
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
 * kbr_devnode_create_group() - create a group's device node with a minor; both live until the last put
 * @name: 1 to KBR_GROUP_NAME_MAX bytes
 *
 * Return: the node, or an ERR_PTR: -ENOSPC if KBR_GROUP_NODES_MAX or this user's share of it is reached; -ENOMEM.
 */
struct kbr_devnode_group *kbr_devnode_create_group(struct kbr_topic *topic, const char *name, size_t len, bool queue);
void kbr_devnode_put_group(struct kbr_devnode_group *group);
/** kbr_devnode_put_minor() - kbr_devnode_put_group() for a reference holder that only knows the minor */
void kbr_devnode_put_minor(u32 minor);

/**
 * struct kbr_devnode - the object behind a minor number
 * @topic: with a reference
 * @partition: index, or -1 for "all" and groups
 * @group: with a reference; NULL unless the minor belongs to a group
 */
struct kbr_devnode {
	struct kbr_topic *topic;
	s32 partition;
	struct kbr_devnode_group *group;
};

/** kbr_devnode_lookup() - resolve @minor; 0, or -ENXIO if there is no such device or its broker is not running */
int kbr_devnode_lookup(u32 minor, struct kbr_devnode *node);

/** The char device range: registered by chardev/chardev.c, shown by the file system */
extern dev_t kbr_devnode_devt;

#endif /* _KBR_BROKER_DEVNODE_H */
