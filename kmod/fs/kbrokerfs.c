// SPDX-License-Identifier: GPL-2.0-only
/*
 * The file system that shows a broker's devices: <topic>/<partition>, <topic>/all, these two with
 * ".now" and ".pipe", <topic>/@<group> and <topic>/+<group>.
 * An inode is created by a lookup and freed after its last use. The files are
 * ordinary device nodes, which the character device layer opens. Documentation/ABI/testing/dev-kbroker describes them.
 *
 * A mount only knows the broker's name, so the broker and the mount can come and go independently. An inode below the
 * root holds a reference on its topic. After the topic was deleted, a lookup finds a new topic of that name, and
 * permission() refuses to open old paths and bind mounts, whose device numbers may belong to another topic by then.
 *
 * After a restart (N13), an inode that is in use, as in a bind mount, stands for the successor
 * of its topic. A path walk waits for the broker in permission(), where it holds no lock. A lookup
 * holds its directory's lock, so it returns -ESTALE instead, and the VFS walks the path again.
 */
#include <linux/fs.h>
#include <linux/fs_context.h>
#include <linux/kdev_t.h>
#include <linux/module.h>
#include <linux/namei.h>
#include <linux/slab.h>
#include <linux/statfs.h>

#include "auth/audit.h"
#include "broker/broker.h"
#include "broker/devnode.h"
#include "broker/mode.h"
#include "broker/partition.h"
#include "broker/partition_read.h"
#include "broker/pause.h"
#include "broker/topic.h"
#include "fs/kbrokerfs.h"
#include "kbr_compat.h"

#define KBR_FS_MAGIC		0x6b62726bul	/* "kbrk" */
#define KBR_FS_ROOT_INO		1
/* N11: stdio sizes its buffers by st_blksize. Make it large, because each write may cost a disk sync. */
#define KBR_FS_BLKSIZE		(64u << 10)
/* Topic directories use the upper half of the inode numbers, and device nodes the lower half. */
#define KBR_FS_DIR_INO		BIT(31)

/* The broker that @inode's mount shows, with a reference; NULL: none runs. */
static struct kbr_broker *kbr_fs_broker(const struct inode *inode)
{
	return kbr_broker_lookup(inode->i_sb->s_fs_info);
}

/* Return the topic of @inode, which holds a reference on it; NULL for the root. */
static struct kbr_topic *kbr_fs_topic(const struct inode *inode)
{
	return inode->i_private;
}

/* As kbr_fs_broker(), but return ERR_PTR(-ESTALE) while the broker restarts. */
static struct kbr_broker *kbr_fs_try_broker(const struct inode *inode)
{
	struct kbr_broker *broker = kbr_fs_broker(inode);

	if (broker)
		return broker;
	/* It may have returned just now. */
	return kbr_pause_expects(inode->i_sb->s_fs_info) ? ERR_PTR(-ESTALE) : kbr_fs_broker(inode);
}

/* As kbr_fs_await_topic(), but return ERR_PTR(-ESTALE) instead of waiting. */
static struct kbr_topic *kbr_fs_try_topic(const struct inode *inode)
{
	struct kbr_topic *topic = kbr_fs_topic(inode);
	bool gone = kbr_topic_gone(topic);

	if (likely(!kbr_broker_has_paused(topic->broker))) {
		if (gone)
			return ERR_PTR(-ENXIO);
		kbr_topic_get(topic);
		return topic;
	}
	if (kbr_broker_pause(topic->broker) == KBR_PAUSE_LATE)
		return ERR_PTR(-ENXIO);
	topic = kbr_topic_successor(topic);
	return IS_ERR(topic) ? ERR_PTR(-ENXIO) : topic ?: ERR_PTR(-ESTALE);
}

/* Wait while the broker of @inode's mount restarts. Returns 0 or -ERESTARTSYS. */
static int kbr_fs_wait(const struct inode *inode)
{
	return wait_event_interruptible(*kbr_broker_wait_queue(),
					!kbr_pause_expects(inode->i_sb->s_fs_info));
}

struct kbr_topic *kbr_fs_await_topic(const struct inode *inode)
{
	struct kbr_topic *topic;

	while ((topic = kbr_fs_try_topic(inode)) == ERR_PTR(-ESTALE))
		if (kbr_fs_wait(inode))
			return ERR_PTR(-ERESTARTSYS);
	return topic;
}

/* Repeat @list after a restart. The directory is unlocked meanwhile, as a mount needs its lock. */
static int kbr_fs_iterate(struct file *file, struct dir_context *ctx,
			  int (*list)(struct file *file, struct dir_context *ctx))
{
	struct inode *dir = file_inode(file);
	int err = 0;

	if (!dir_emit_dots(file, ctx))
		return 0;
	while (!err && list(file, ctx) == -ESTALE) {
		inode_unlock_shared(dir);
		err = kbr_fs_wait(dir);
		inode_lock_shared(dir);
	}
	return err;
}

static const struct inode_operations kbr_fs_group_iops, kbr_fs_queue_iops;

/* G1: is @inode a group's node? Such an inode holds a reference on the group behind its minor number. */
static bool kbr_fs_is_group(const struct inode *inode)
{
	return inode->i_op == &kbr_fs_group_iops || inode->i_op == &kbr_fs_queue_iops;
}

static bool kbr_fs_is_read_only(const struct inode *inode)
{
	return kbr_fs_is_group(inode) || (S_ISCHR(READ_ONCE(inode->i_mode)) && (inode->i_ino & KBR_DEVNODE_NOW_INO));
}

static unsigned long kbr_fs_topic_ino(const struct kbr_topic *topic)
{
	u32 id;

	memcpy(&id, topic->id, sizeof(id));
	return KBR_FS_DIR_INO | (id >> 1);
}

static unsigned long kbr_fs_node_ino(u32 minor)
{
	return KBR_FS_ROOT_INO + 1 + minor;
}

/* N6: copy the topic's current owner and mode into @inode, for stat() and the VFS's permission checks. */
static void kbr_fs_refresh(struct inode *inode, const struct kbr_topic *topic)
{
	umode_t mode = topic->internal ? 0400 : READ_ONCE(topic->mode) & 0666;

	if (kbr_fs_is_read_only(inode))
		mode &= 0444;
	WRITE_ONCE(inode->i_uid, topic->internal ? GLOBAL_ROOT_UID : READ_ONCE(topic->uid));
	WRITE_ONCE(inode->i_gid, topic->internal ? GLOBAL_ROOT_GID : READ_ONCE(topic->gid));
	if (!S_ISDIR(READ_ONCE(inode->i_mode)))
		WRITE_ONCE(inode->i_mode, S_IFCHR | mode);
}

/* The root directory belongs to the broker's owner, or to root while the broker is not running. */
static void kbr_fs_refresh_root(struct inode *inode)
{
	struct kbr_broker *broker = kbr_fs_broker(inode);

	WRITE_ONCE(inode->i_uid, broker ? READ_ONCE(broker->uid) : GLOBAL_ROOT_UID);
	WRITE_ONCE(inode->i_gid, broker ? READ_ONCE(broker->gid) : GLOBAL_ROOT_GID);
	kbr_broker_put(broker);
}

static int kbr_fs_dir_permission(struct mnt_idmap *idmap, struct inode *dir, int mask)
{
	/* A caller that asks for MAY_WRITE may hold the directory's lock. */
	bool walks = (mask & (MAY_EXEC | MAY_WRITE)) == MAY_EXEC;
	struct kbr_broker *broker;

	/* A path walk under RCU holds the inode, but not the name of its broker. */
	if (mask & MAY_NOT_BLOCK)
		return -ECHILD;
	if (walks && kbr_pause_expects(dir->i_sb->s_fs_info)) {
		/* The name may belong to a broker of another network namespace by now. */
		broker = kbr_fs_broker(dir);
		if (!broker && kbr_fs_wait(dir))
			return -ERESTARTSYS;
		kbr_broker_put(broker);
	}
	return generic_permission(idmap, dir, mask);
}

static int kbr_fs_permission(struct mnt_idmap *idmap, struct inode *inode, int mask)
{
	struct kbr_topic *topic;
	int err = -EROFS;

	if (S_ISDIR(READ_ONCE(inode->i_mode)))
		return kbr_fs_dir_permission(idmap, inode, mask);
	if (mask & MAY_NOT_BLOCK)
		return -ECHILD;
	/* N10: the node's device number may belong to another topic by now. */
	topic = kbr_fs_await_topic(inode);
	if (IS_ERR(topic))
		return PTR_ERR(topic);
	/* J18: a worker writes only answers, for which it needs no permission beyond reading. */
	if (inode->i_op == &kbr_fs_queue_iops && (mask & MAY_READ))
		mask &= ~MAY_WRITE;
	if (kbr_fs_is_read_only(inode) && (mask & MAY_WRITE))
		goto out;
	kbr_fs_refresh(inode, topic);
	err = generic_permission(idmap, inode, mask);
	/* N7a: audit the refusal here, because the device's open() is never called. */
	if (err && (mask & MAY_OPEN))
		kbr_audit_note_open(topic, (mask & MAY_READ ? KBR_MAY_CONSUME : 0) |
					   (mask & MAY_WRITE ? KBR_MAY_PRODUCE : 0));
out:
	kbr_topic_put(topic);
	return err;
}

/* Return the bit of the inode number that stands for the suffix of a node's name, or 0. */
static unsigned long kbr_fs_suffix_ino(const struct dentry *dentry)
{
	const char *suffix = strchrnul(dentry->d_name.name, '.');

	if (!strcmp(suffix, ".now"))
		return KBR_DEVNODE_NOW_INO;
	return strcmp(suffix, ".pipe") ? 0 : KBR_DEVNODE_PIPE_INO;
}

/* Parse a node's name. Returns the partition (canonical decimal), -1 for "all", or -ENOENT. */
static s64 kbr_fs_parse_node(const struct dentry *dentry)
{
	const char *suffix = strchrnul(dentry->d_name.name, '.');
	size_t len = suffix - (const char *)dentry->d_name.name;
	char name[12] = "";
	u32 index;

	if (len >= sizeof(name) || (*suffix && !kbr_fs_suffix_ino(dentry)))
		return -ENOENT;
	memcpy(name, dentry->d_name.name, len);
	if (!strcmp(name, "all"))
		return -1;
	if (name[0] < '0' || name[0] > '9' || (name[0] == '0' && name[1]) ||
	    kstrtou32(name, 10, &index) || index >= KBR_TOPIC_PARTITIONS_MAX)
		return -ENOENT;
	return index;
}

static struct kbr_devnode_group *kbr_fs_create_group(const struct dentry *dentry,
						     struct kbr_topic *topic)
{
	const char *name = dentry->d_name.name;

	return kbr_devnode_create_group(topic, name + 1, dentry->d_name.len - 1, name[0] == '+');
}

/* The minor number of the partition, or of "all", that @dentry names; or -ENOENT */
static int kbr_fs_minor(const struct dentry *dentry, struct kbr_topic *topic)
{
	s64 index = kbr_fs_parse_node(dentry);
	struct kbr_partition *part = index < 0 ? NULL : kbr_topic_partition(topic, index);

	if (index == -1)
		return topic->all_minor;
	return part ? (int)part->minor : -ENOENT;
}

int kbr_fs_get_node(const struct dentry *dentry, struct kbr_topic *topic, struct kbr_devnode *node)
{
	const struct inode *inode = d_inode(dentry);
	struct kbr_devnode_group *group;
	int minor;

	if (likely(topic == kbr_fs_topic(inode)))
		return kbr_devnode_lookup(iminor(inode), node);
	if (!kbr_fs_is_group(inode)) {
		minor = kbr_fs_minor(dentry, topic);
		return minor < 0 ? -ENXIO : kbr_devnode_lookup(minor, node);
	}
	group = kbr_fs_create_group(dentry, topic);
	if (IS_ERR(group))
		return PTR_ERR(group);
	kbr_topic_get(topic);
	*node = (struct kbr_devnode) { .topic = topic, .partition = -1, .group = group };
	return 0;
}

/* N12: the time of the last record of partition @index, or of any partition if that is negative */
static struct timespec64 kbr_fs_mtime(struct kbr_topic *topic, s64 index)
{
	u32 end = topic ? kbr_topic_partitions(topic) : 0, i;
	s64 ms = 0;

	for (i = max(index, 0LL); i < end && (index < 0 || i == index); i++)
		ms = max(ms, kbr_partition_newest_ms(kbr_topic_partition(topic, i)));
	return (struct timespec64) { ms / MSEC_PER_SEC, ms % MSEC_PER_SEC * NSEC_PER_MSEC };
}

static int kbr_fs_getattr(struct mnt_idmap *idmap, const struct path *path, struct kstat *stat,
			  u32 request_mask, unsigned int query_flags)
{
	struct inode *inode = d_inode(path->dentry);
	struct kbr_topic *topic = kbr_fs_topic(inode) ? kbr_fs_try_topic(inode) : NULL;

	if (!topic)
		kbr_fs_refresh_root(inode);
	else if (IS_ERR(topic))
		topic = NULL;
	else
		kbr_fs_refresh(inode, topic);
	generic_fillattr(idmap, request_mask, inode, stat);
	if (S_ISCHR(READ_ONCE(inode->i_mode))) {
		stat->blksize = KBR_FS_BLKSIZE;
		stat->mtime = kbr_fs_mtime(topic, kbr_fs_parse_node(path->dentry));
	}
	kbr_topic_put(topic);
	return 0;
}

/* N5: attributes cannot be changed through the file system. */
static int kbr_fs_setattr(struct mnt_idmap *idmap, struct dentry *dentry, struct iattr *attr)
{
	return -EPERM;
}

static struct inode *kbr_fs_inode(struct super_block *sb, umode_t mode, unsigned long ino)
{
	struct inode *inode = new_inode(sb);

	if (!inode)
		return NULL;
	inode->i_ino = ino;
	inode->i_mode = mode;
	inode->i_flags |= S_NOATIME | S_NOCMTIME;
	kbr_inode_init_times(inode);
	return inode;
}

/* Create a directory or node inode for @topic. Takes over the caller's reference, also on failure. */
static struct inode *kbr_fs_topic_inode(struct super_block *sb, struct kbr_topic *topic,
					umode_t mode, unsigned long ino)
{
	struct inode *inode = kbr_fs_inode(sb, mode, ino);

	if (!inode) {
		kbr_topic_put(topic);
		return ERR_PTR(-ENOMEM);
	}
	inode->i_private = topic;
	kbr_fs_refresh(inode, topic);
	return inode;
}

static const struct inode_operations kbr_fs_node_iops = {
	.permission	= kbr_fs_permission,
	.getattr	= kbr_fs_getattr,
	.setattr	= kbr_fs_setattr,
};

static const struct inode_operations kbr_fs_group_iops = {
	.permission	= kbr_fs_permission,
	.getattr	= kbr_fs_getattr,
	.setattr	= kbr_fs_setattr,
};

static const struct inode_operations kbr_fs_queue_iops = {
	.permission	= kbr_fs_permission,
	.getattr	= kbr_fs_getattr,
	.setattr	= kbr_fs_setattr,
};

/* Look up "@group" or "+group", which exist for any user who may consume. The minor lives as long as the inode. */
static struct dentry *kbr_fs_group_lookup(struct inode *dir, struct dentry *dentry,
					  struct kbr_topic *topic)
{
	size_t len = dentry->d_name.len - 1;
	struct kbr_devnode_group *group;
	struct inode *inode;
	int err;

	if (!len)
		return ERR_PTR(-ENOENT);
	if (len > KBR_GROUP_NAME_MAX)
		return ERR_PTR(-ENAMETOOLONG);
	err = kbr_access_check(topic, current_cred(), KBR_MAY_CONSUME);
	if (err) {
		kbr_audit_note_open(topic, KBR_MAY_CONSUME);
		return ERR_PTR(err);
	}
	group = kbr_fs_create_group(dentry, topic);
	if (IS_ERR(group))
		return ERR_CAST(group);
	kbr_topic_get(topic);
	inode = kbr_fs_topic_inode(dir->i_sb, topic, S_IFCHR, kbr_fs_node_ino(group->minor));
	if (IS_ERR(inode)) {
		kbr_devnode_put_group(group);
		return ERR_CAST(inode);
	}
	init_special_inode(inode, inode->i_mode, MKDEV(MAJOR(kbr_devnode_devt), group->minor));
	inode->i_op = group->queue ? &kbr_fs_queue_iops : &kbr_fs_group_iops;
	kbr_fs_refresh(inode, topic);
	return d_splice_alias(inode, dentry);
}

static struct dentry *kbr_fs_node_lookup(struct inode *dir, struct dentry *dentry,
					 struct kbr_topic *topic)
{
	unsigned long suffix = kbr_fs_suffix_ino(dentry);
	int minor = kbr_fs_minor(dentry, topic);
	struct inode *inode;

	if (minor < 0)
		return ERR_PTR(minor);
	kbr_topic_get(topic);
	inode = kbr_fs_topic_inode(dir->i_sb, topic, S_IFCHR, kbr_fs_node_ino(minor) | suffix);
	if (IS_ERR(inode))
		return ERR_CAST(inode);
	init_special_inode(inode, inode->i_mode, MKDEV(MAJOR(kbr_devnode_devt), minor));
	inode->i_op = &kbr_fs_node_iops;
	return d_splice_alias(inode, dentry);
}

static struct dentry *kbr_fs_topic_dir_lookup(struct inode *dir, struct dentry *dentry,
					      unsigned int flags)
{
	struct kbr_topic *topic = kbr_fs_try_topic(dir);

	if (IS_ERR(topic))
		return ERR_PTR(PTR_ERR(topic) == -ESTALE ? -ESTALE : -ENOENT);
	if (dentry->d_name.name[0] == '@' || dentry->d_name.name[0] == '+')
		dentry = kbr_fs_group_lookup(dir, dentry, topic);
	else
		dentry = kbr_fs_node_lookup(dir, dentry, topic);
	kbr_topic_put(topic);
	return dentry;
}

/* List a topic's nodes. Directory position 2 is "all", and position n + 3 is partition n. */
static int kbr_fs_topic_list(struct file *file, struct dir_context *ctx)
{
	struct kbr_topic *topic = kbr_fs_try_topic(file_inode(file));
	struct kbr_partition *part;
	char name[16];
	int len;

	if (IS_ERR(topic))
		return PTR_ERR(topic);
	if (ctx->pos == 2 && dir_emit(ctx, "all", 3, kbr_fs_node_ino(topic->all_minor), DT_CHR))
		ctx->pos++;
	while (ctx->pos > 2 && ctx->pos - 3 < KBR_TOPIC_PARTITIONS_MAX) {
		part = kbr_topic_partition(topic, ctx->pos - 3);
		if (!part)
			break;
		len = scnprintf(name, sizeof(name), "%u", part->index);
		if (!dir_emit(ctx, name, len, kbr_fs_node_ino(part->minor), DT_CHR))
			break;
		ctx->pos++;
	}
	kbr_topic_put(topic);
	return 0;
}

static int kbr_fs_topic_iterate(struct file *file, struct dir_context *ctx)
{
	return kbr_fs_iterate(file, ctx, kbr_fs_topic_list);
}

static const struct inode_operations kbr_fs_topic_iops = {
	.lookup		= kbr_fs_topic_dir_lookup,
	.permission	= kbr_fs_permission,
	.getattr	= kbr_fs_getattr,
	.setattr	= kbr_fs_setattr,
};

static const struct file_operations kbr_fs_topic_fops = {
	.owner		= THIS_MODULE,
	.llseek		= generic_file_llseek,
	.read		= generic_read_dir,
	.iterate_shared	= kbr_fs_topic_iterate,
	.fsync		= noop_fsync,
};

static struct dentry *kbr_fs_root_lookup(struct inode *dir, struct dentry *dentry,
					 unsigned int flags)
{
	struct kbr_broker *broker;
	struct kbr_topic *topic;
	struct inode *inode;
	bool paused;

	broker = kbr_fs_try_broker(dir);
	if (IS_ERR_OR_NULL(broker))
		return ERR_PTR(broker ? -ESTALE : -ENOENT);
	topic = kbr_topic_lookup(broker, dentry->d_name.name);
	paused = kbr_broker_has_paused(broker);
	kbr_broker_put(broker);
	/* N4: return an error instead of a negative dentry, so that open(O_CREAT) fails too. */
	if (!topic)
		return ERR_PTR(paused ? -ESTALE : -ENOENT);
	inode = kbr_fs_topic_inode(dir->i_sb, topic, S_IFDIR | 0555, kbr_fs_topic_ino(topic));
	if (IS_ERR(inode))
		return ERR_CAST(inode);
	set_nlink(inode, 2);
	inode->i_op = &kbr_fs_topic_iops;
	inode->i_fop = &kbr_fs_topic_fops;
	return d_splice_alias(inode, dentry);
}

/*
 * struct kbr_fs_list - one listing of the root @pos: directory position after @after @after: the topic given last, ""
 * at the start
 */
struct kbr_fs_list {
	loff_t pos;
	char after[KBR_TOPIC_NAME_MAX + 1];
};

static int kbr_fs_root_open(struct inode *inode, struct file *file)
{
	struct kbr_fs_list *list = kzalloc(sizeof(*list), GFP_KERNEL_ACCOUNT);

	file->private_data = list;
	return list ? 0 : -ENOMEM;
}

static int kbr_fs_root_release(struct inode *inode, struct file *file)
{
	kfree(file->private_data);
	return 0;
}

/* List the topics by name, continuing after the last call; positions 0 and 1 are "." and "..". */
static int kbr_fs_root_list(struct file *file, struct dir_context *ctx)
{
	struct kbr_fs_list *list = file->private_data;
	struct kbr_broker *broker;
	struct kbr_topic *topic;
	bool more, cut;

	broker = kbr_fs_try_broker(file_inode(file));
	if (IS_ERR_OR_NULL(broker))
		return PTR_ERR_OR_ZERO(broker);
	if (list->pos != ctx->pos) {
		/* rewinddir() or seekdir(): count from the first one again. */
		list->pos = 2;
		list->after[0] = '\0';
	}
	for (;;) {
		topic = kbr_topic_next(broker, list->after);
		/* A broker that stops drops its topics one by one. */
		cut = kbr_broker_has_paused(broker);
		if (!topic || cut) {
			kbr_topic_put(topic);
			break;
		}
		more = list->pos < ctx->pos ||
		       dir_emit(ctx, topic->name, strlen(topic->name), kbr_fs_topic_ino(topic),
				DT_DIR);
		if (more) {
			strscpy(list->after, topic->name, sizeof(list->after));
			list->pos++;
			ctx->pos = max(ctx->pos, list->pos);
		}
		kbr_topic_put(topic);
		if (!more || fatal_signal_pending(current))
			break;
		cond_resched();
	}
	kbr_broker_put(broker);
	return cut ? -ESTALE : 0;
}

static int kbr_fs_root_iterate(struct file *file, struct dir_context *ctx)
{
	return kbr_fs_iterate(file, ctx, kbr_fs_root_list);
}

static const struct inode_operations kbr_fs_root_iops = {
	.lookup		= kbr_fs_root_lookup,
	.permission	= kbr_fs_permission,
	.getattr	= kbr_fs_getattr,
	.setattr	= kbr_fs_setattr,
};

static const struct file_operations kbr_fs_root_fops = {
	.owner		= THIS_MODULE,
	.open		= kbr_fs_root_open,
	.release	= kbr_fs_root_release,
	.llseek		= generic_file_llseek,
	.read		= generic_read_dir,
	.iterate_shared	= kbr_fs_root_iterate,
	.fsync		= noop_fsync,
};

/* A dentry stays valid as long as its topic exists. */
static int kbr_fs_d_revalidate(KBR_D_REVALIDATE_ARGS)
{
	struct inode *inode;

	if (flags & LOOKUP_RCU)
		return -ECHILD;
	inode = d_inode(dentry);
	if (!inode || !kbr_fs_topic(inode))
		return 1;
	return !kbr_topic_gone(kbr_fs_topic(inode));
}

static const struct dentry_operations kbr_fs_dops = {
	.d_revalidate	= kbr_fs_d_revalidate,
	.d_delete	= always_delete_dentry,
};

static void kbr_fs_evict_inode(struct inode *inode)
{
	struct kbr_topic *topic = kbr_fs_topic(inode);

	clear_inode(inode);
	if (kbr_fs_is_group(inode))
		kbr_devnode_put_minor(iminor(inode));
	kbr_topic_put(topic);
}

static int kbr_fs_statfs(struct dentry *dentry, struct kstatfs *buf)
{
	struct kbr_broker *broker = kbr_fs_broker(d_inode(dentry));

	simple_statfs(dentry, buf);
	buf->f_namelen = KBR_TOPIC_NAME_MAX;
	if (!broker)
		return 0;
	/* Count a directory and an "all" node per topic, a node per partition, and the root. */
	buf->f_files = 2 * (u64)READ_ONCE(broker->topics_count) +
		       READ_ONCE(broker->partitions_count) + 1;
	kbr_broker_put(broker);
	return 0;
}

static const struct super_operations kbr_fs_super_ops = {
	.statfs		= kbr_fs_statfs,
	.drop_inode	= inode_just_drop,
	.evict_inode	= kbr_fs_evict_inode,
};

static int kbr_fs_fill_super(struct super_block *sb)
{
	struct inode *root;

	sb->s_magic = KBR_FS_MAGIC;
	sb->s_op = &kbr_fs_super_ops;
	set_default_d_op(sb, &kbr_fs_dops);
	sb->s_iflags |= SB_I_NOEXEC;
	sb->s_flags |= SB_NOSUID;
	/* sendfile() checks s_maxbytes, which must not limit it. */
	sb->s_maxbytes = MAX_LFS_FILESIZE;
	sb->s_blocksize = PAGE_SIZE;
	sb->s_blocksize_bits = PAGE_SHIFT;
	sb->s_time_gran = 1;
	root = kbr_fs_inode(sb, S_IFDIR | 0755, KBR_FS_ROOT_INO);
	if (!root)
		return -ENOMEM;
	set_nlink(root, 2);
	root->i_op = &kbr_fs_root_iops;
	root->i_fop = &kbr_fs_root_fops;
	sb->s_root = d_make_root(root);
	return sb->s_root ? 0 : -ENOMEM;
}

static int kbr_fs_test_super(struct super_block *sb, struct fs_context *fc)
{
	return !strcmp(sb->s_fs_info, fc->s_fs_info);
}

/* N1: all mounts of the same broker name share one super block. */
static int kbr_fs_get_tree(struct fs_context *fc)
{
	struct super_block *sb;
	int err;

	if (!fc->source || !fc->source[0])
		return invalf(fc, "The source of the mount must be the name of a broker");
	if (strlen(fc->source) > KBR_BROKER_NAME_MAX || strchr(fc->source, '/'))
		return invalf(fc, "The source of the mount is not a valid broker name");
	fc->s_fs_info = kstrdup(fc->source, GFP_KERNEL);
	if (!fc->s_fs_info)
		return -ENOMEM;
	sb = sget_fc(fc, kbr_fs_test_super, set_anon_super_fc);
	if (IS_ERR(sb))
		return PTR_ERR(sb);
	if (!sb->s_root) {
		err = kbr_fs_fill_super(sb);
		if (err) {
			deactivate_locked_super(sb);
			return err;
		}
		sb->s_flags |= SB_ACTIVE;
	}
	fc->root = dget(sb->s_root);
	return 0;
}

static void kbr_fs_free_fc(struct fs_context *fc)
{
	kfree(fc->s_fs_info);
}

static const struct fs_context_operations kbr_fs_context_ops = {
	.get_tree	= kbr_fs_get_tree,
	.free		= kbr_fs_free_fc,
};

static int kbr_fs_init_context(struct fs_context *fc)
{
	fc->ops = &kbr_fs_context_ops;
	return 0;
}

static void kbr_fs_kill_sb(struct super_block *sb)
{
	void *name = sb->s_fs_info;

	kill_anon_super(sb);
	kfree(name);
}

/* N2: no FS_USERNS_MOUNT. In a user namespace the nodes would not open, and any user could list the topics. */
static struct file_system_type kbr_fs_type = {
	.owner			= THIS_MODULE,
	.name			= "kbroker",
	.init_fs_context	= kbr_fs_init_context,
	.kill_sb		= kbr_fs_kill_sb,
};
MODULE_ALIAS_FS("kbroker");

int kbr_fs_init(void)
{
	return register_filesystem(&kbr_fs_type);
}

void kbr_fs_exit(void)
{
	unregister_filesystem(&kbr_fs_type);
}
