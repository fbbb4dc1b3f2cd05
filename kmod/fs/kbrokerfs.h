/* SPDX-License-Identifier: GPL-2.0-only */
/* Interface of the file system that shows the device nodes. */
#ifndef _KBR_FS_KBROKERFS_H
#define _KBR_FS_KBROKERFS_H

struct dentry;
struct inode;
struct kbr_devnode;
struct kbr_topic;

/**
 * kbr_fs_await_topic() - the topic that @inode stands for now; waits while its broker restarts
 *
 * Return: a reference, or an ERR_PTR: -ENXIO the topic or its broker is gone; -ERESTARTSYS.
 */
struct kbr_topic *kbr_fs_await_topic(const struct inode *inode);
/** kbr_fs_get_node() - as kbr_devnode_lookup(), for the node @dentry in that @topic */
int kbr_fs_get_node(const struct dentry *dentry, struct kbr_topic *topic, struct kbr_devnode *node);

/** kbr_fs_init() - register file system "kbroker", after kbr_chardev_init(); 0 or -errno */
int kbr_fs_init(void);
/** kbr_fs_exit() - unregister the file system; no mount exists, since mounts pin the module */
void kbr_fs_exit(void);

#endif /* _KBR_FS_KBROKERFS_H */
