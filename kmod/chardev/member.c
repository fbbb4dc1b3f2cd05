// SPDX-License-Identifier: GPL-2.0-only
/*
 * Open devices that are members of a consumer group: G1 to G18 of the ABI. Such an open reads like an open of "all",
 * but only the partitions that its group has assigned to it; this file applies the assignment to the reader. The
 * group's code decides who gets which partition (devgroups/devgroup.h).
 */
#include <linux/anon_inodes.h>
#include <linux/mm.h>
#include <linux/module.h>
#include <linux/slab.h>

#include "auth/access.h"
#include "chardev/member.h"
#include "chardev/pause.h"
#include "chardev/reader.h"
#include "devgroups/devgroup_local.h"
#include "devgroups/devgroup_offsets.h"
#include "devgroups/devgroup_txn.h"
#include "devtxns/devtxn_read.h"

/* Make a member for @open in @topic. Returns it, or an ERR_PTR() as kbr_member_join(). */
static struct kbr_open_group *kbr_member_create(struct kbr_open *open, struct kbr_topic *topic,
						const struct kbr_str *name)
{
	struct kbr_open_group *group;
	int err;

	group = kzalloc(struct_size(group, text, name->len), GFP_KERNEL_ACCOUNT);
	if (!group)
		return ERR_PTR(-ENOMEM);
	memcpy(group->text, name->at, name->len);
	group->name = (struct kbr_str) { .at = group->text, .len = name->len };
	kbr_devgroup_member_init(&group->member);
	group->member.writer = kbr_process_may_write(current_cred(), topic);
	group->member.pid = open->handle.pid;
	memcpy(group->member.comm, open->handle.comm, sizeof(group->member.comm));
	err = kbr_devgroup_join(&group->member, topic, name);
	if (!err)
		return group;
	kfree(group);
	return ERR_PTR(err);
}

/**
 * kbr_member_join() - make an open a member of a group
 * @open: a new open, or an open of "all" that was not read yet
 * @node: the group's node, whose reference is taken over on success; NULL none
 * @name: the group's name
 *
 * Waits until the groups' offsets are loaded. Return: 0; -EBUSY Kafka's clients
 * are in the group, or the open was read or moved; -ERESTARTSYS; -ENODEV; -ENOMEM; -ENOSPC; -EIO.
 */
int kbr_member_join(struct kbr_open *open, struct kbr_devnode_group *node, const struct kbr_str *name)
{
	struct kbr_open_group *group = kbr_member_create(open, kbr_open_topic(open), name);

	if (IS_ERR(group))
		return PTR_ERR(group);
	mutex_lock(&open->reader.lock);
	if (kbr_open_group(open) || kbr_reader_cursors(open)) {
		mutex_unlock(&open->reader.lock);
		kbr_member_free(group);
		return -EBUSY;	/* G2: the open has read, seeked or joined meanwhile */
	}
	group->node = node;
	smp_store_release(&open->joined, group);	/* pairs with the acquire in kbr_open_group() */
	kbr_devgroup_enter(&group->member, KBR_DEVGROUP_LOOK);
	/* If memory runs out here, the first read tries again and reports the error. */
	if (kbr_reader_adopt(open))
		kbr_devgroup_changed_again(&group->member);
	kbr_devgroup_exit(&group->member, NULL);
	mutex_unlock(&open->reader.lock);
	kbr_handle_set_member(&open->handle, &group->member, &group->member.wait);
	return 0;
}

/** kbr_member_free() - make @group, which may be NULL and which no handle lists, leave */
void kbr_member_free(struct kbr_open_group *group)
{
	if (!group)
		return;
	kbr_devgroup_leave(&group->member);
	if (group->progress)
		put_page(group->progress);
	if (group->node)
		kbr_devnode_put_group(group->node);
	kfree(group);
}

/** kbr_member_prepare() - join the group again after a restart; -EACCES, or as kbr_member_join() */
int kbr_member_prepare(struct kbr_open *open, struct kbr_topic *topic)
{
	struct kbr_open_group *group = open->joined;

	if (!kbr_process_may_group(open->reopen.cred, topic->broker, &group->name))
		return -EACCES;
	group = kbr_member_create(open, topic, &group->name);
	if (!IS_ERR(group))
		open->reopen.group = group;
	return PTR_ERR_OR_ZERO(group);
}

/** kbr_member_claim() - S7: get the uncounted records back; false if it is worth trying again */
bool kbr_member_claim(struct kbr_open *open)
{
	struct kbr_cursors *cursors;
	bool done = true;
	unsigned int i;

	if (!mutex_trylock(&open->reader.lock))
		return false;
	cursors = kbr_reader_cursors(open);
	for (i = 0; cursors && i < cursors->count; i++) {
		struct kbr_devgroup_part *old = cursors->parts[i];

		if (cursors->pos[i].offset <= kbr_pause_intact(old->part, open->reopen.topic))
			done &= kbr_devgroup_inherit(&open->reopen.group->member,
						     &open->joined->member, old);
	}
	mutex_unlock(&open->reader.lock);
	return done;
}

/* Count the partitions with uncounted records. @member neither reads nor has a poll interval. */
static unsigned int kbr_member_given(const struct kbr_devgroup_member *member)
{
	const struct list_head *at;
	unsigned int count = 0;

	list_for_each(at, &member->given)
		count++;
	return count;
}

/** kbr_member_move() - exchange the open's member with the prepared one; reader lock held */
void kbr_member_move(struct kbr_open *open)
{
	struct kbr_open_group *group = open->reopen.group, *old = open->joined;
	struct kbr_devgroup_member *member = &group->member;

	/* X6: the restart has ended the member's transaction. */
	kbr_devtxn_drop_reader(&open->writer.txn_member);
	if (old->member.txn_step != KBR_DEVGROUP_TXN_NONE)
		kbr_devgroup_txn_set(member, KBR_DEVGROUP_TXN_SEALED, NULL);
	if (READ_ONCE(old->member.uncounted) || !kbr_open_topic(open)->broker->clean ||
	    kbr_member_given(member) < kbr_member_given(&old->member) ||
	    kbr_devgroup_local_unstored(old->member.dg))
		WRITE_ONCE(member->uncounted, true);
	kbr_reader_move_member(open, open->reader.done ? member->begun : NULL);
	swap(group->node, old->node);
	swap(group->progress, old->progress);
	WRITE_ONCE(open->joined, group);
	open->reopen.group = old;
	kbr_handle_set_member(&open->handle, member, &member->wait);
	kbr_devgroup_changed_again(member);
	if (!kbr_member_enter(open, open->reopen.read ? KBR_DEVGROUP_READ : KBR_DEVGROUP_LOOK))
		kbr_member_exit(open);
	kbr_devgroup_succeed(member, &old->member);
}

/**
 * kbr_member_enter() - begin to read as a member of a group
 * @open: the open
 * @how: the kind of access
 *
 * Context: reader lock held. Return: 0, and kbr_member_exit() must follow; -ENODATA the broker is stopping; -ESTALE the
 * member exceeded its poll interval and lost its partitions; -ENOMEM; -ECANCELED its transaction
 * has ended.
 */
int kbr_member_enter(struct kbr_open *open, enum kbr_devgroup_entry how)
{
	struct kbr_devgroup_member *member = &kbr_open_group(open)->member;
	unsigned int news = kbr_devgroup_enter(member, how);
	int err = 0;

	if (likely(!news))
		return 0;
	if (news & KBR_DEVGROUP_SEALED)
		return -ECANCELED;
	if (news & KBR_DEVGROUP_ENDED)
		err = -ENODATA;
	if (!err && (news & KBR_DEVGROUP_CHANGED)) {
		err = kbr_reader_adopt(open);
		if (err)
			kbr_devgroup_changed_again(member);
	}
	/* G13: a reader of lines gets no ESTALE, and continues with its current partitions. */
	if (!err && (news & KBR_DEVGROUP_STALE) && open->handle.format != KBROKER_FORMAT_LINES)
		err = -ESTALE;
	if (err)
		kbr_member_exit(open);
	return err;
}

/** kbr_member_exit() - the read has ended; reader lock held */
void kbr_member_exit(struct kbr_open *open)
{
	struct kbr_reader *reader = &open->reader;
	struct kbr_devgroup_part *begun = NULL;

	if (reader->done && !reader->orphan)
		begun = kbr_cursor_share(open, reader->current_index);
	kbr_devgroup_exit(&kbr_open_group(open)->member, begun);
}

/** kbr_member_look() - for poll(): update the cursors to the current assignment, unless a read is running */
void kbr_member_look(struct kbr_open *open)
{
	struct kbr_open_group *group = kbr_open_group(open);

	if (!group || !kbr_devgroup_ready(&group->member) || !mutex_trylock(&open->reader.lock))
		return;
	if (!kbr_member_enter(open, KBR_DEVGROUP_LOOK))
		kbr_member_exit(open);
	mutex_unlock(&open->reader.lock);
}

/*
 * Commit the offsets of the records that were read, and wait until they are on disk.
 *
 * Context: process; sleeps. Return: 0; -ESTALE the member had lost its partitions; -ENODEV; -ENOSPC, -EIO; -ETIMEDOUT;
 * -EINTR; -ERESTARTSYS; -EBUSY it is in a transaction.
 */
int kbr_member_commit(struct kbr_open *open)
{
	struct kbr_devgroup_member *member = &kbr_open_group(open)->member;
	unsigned int news;
	bool has_read;
	int err;

	if (kbr_topic_gone(kbr_open_topic(open)))
		return -ENODEV;
	if (mutex_lock_interruptible(&open->reader.lock))
		return -ERESTARTSYS;
	if (READ_ONCE(member->txn_step) != KBR_DEVGROUP_TXN_NONE) {
		mutex_unlock(&open->reader.lock);
		return -EBUSY;
	}
	news = kbr_devgroup_enter(member, KBR_DEVGROUP_READ);
	has_read = open->handle.read_any;
	if (has_read && READ_ONCE(member->uncounted))
		news |= KBR_DEVGROUP_STALE;
	if ((news & KBR_DEVGROUP_CHANGED) && kbr_reader_adopt(open))
		kbr_devgroup_changed_again(member);
	kbr_member_exit(open);
	mutex_unlock(&open->reader.lock);
	if (news & KBR_DEVGROUP_ENDED)
		return -ENODEV;
	err = news & KBR_DEVGROUP_STALE ? -ESTALE : kbr_devgroup_commit(member->dg);
	/* C11: the coordinator's answer may have revoked the partitions. */
	if (!err && has_read && READ_ONCE(member->uncounted))
		err = -ESTALE;
	if (err == -ESTALE)
		WRITE_ONCE(member->uncounted, false);
	return err;
}

/** kbr_open_drop_line() - read a partly read line again from its start; reader lock held */
void kbr_open_drop_line(struct kbr_open *open)
{
	if (kbr_reader_cursors(open))
		kbr_reader_drop(open);
	/* The line no longer keeps its partition from being reassigned. */
	if (kbr_open_group(open) && !kbr_member_enter(open, KBR_DEVGROUP_LOOK))
		kbr_member_exit(open);
}

/** kbr_member_rewind() - X8; 0, -EINVAL, -ERESTARTSYS, or as kbr_member_enter() */
int kbr_member_rewind(struct kbr_open *open, u32 partition, s64 offset)
{
	struct kbr_devgroup_member *member = &kbr_open_group(open)->member;
	int err = -EINVAL;

	if (mutex_lock_interruptible(&open->reader.lock))
		return -ERESTARTSYS;
	if (READ_ONCE(member->txn_step) != KBR_DEVGROUP_TXN_NONE)
		err = kbr_member_enter(open, KBR_DEVGROUP_AGAIN);
	if (!err) {
		if (member->begun && member->begun->part->index == partition)
			kbr_reader_drop(open);
		err = kbr_devgroup_txn_rewind(member, partition, offset);
		kbr_member_exit(open);
	}
	mutex_unlock(&open->reader.lock);
	return err == -ENODATA ? -ECANCELED : err;
}

/*
 * The page in which a member of a group counts its records: G22 of the ABI. A member's device is
 * open for reading only, so it cannot be mapped for writing; the page has a file of its own. That
 * file and its mappings hold only the page, and do not keep the member in its group.
 */

static int kbr_progress_mmap(struct file *file, struct vm_area_struct *vma)
{
	struct page *page = file->private_data;

	if (!(vma->vm_flags & VM_SHARED))
		return -EINVAL;
	return vm_map_pages(vma, &page, 1);
}

static int kbr_progress_release(struct inode *inode, struct file *file)
{
	put_page(file->private_data);
	return 0;
}

static const struct file_operations kbr_progress_fops = {
	.owner		= THIS_MODULE,
	.mmap		= kbr_progress_mmap,
	.release	= kbr_progress_release,
};

/* Create a descriptor for the progress page, and the page if necessary. Reader lock held. */
static int kbr_progress_open(struct kbr_open_group *group)
{
	struct page *page = group->progress ?: alloc_page(GFP_KERNEL_ACCOUNT | __GFP_ZERO);
	int fd;

	if (!page)
		return -ENOMEM;
	/* Take the file's reference first, because another thread can close the descriptor at once. */
	get_page(page);
	fd = anon_inode_getfd("[kbroker-progress]", &kbr_progress_fops, page, O_RDWR | O_CLOEXEC);
	if (fd >= 0) {
		group->progress = page;
		return fd;
	}
	put_page(page);
	if (!group->progress)
		put_page(page);
	return fd;
}

/** kbr_member_open_progress() - KBROKER_IOC_OPEN_PROGRESS; a descriptor, -ENOMEM, -EMFILE, -ENFILE, -ERESTARTSYS */
int kbr_member_open_progress(struct kbr_open *open)
{
	int ret;

	if (mutex_lock_interruptible(&open->reader.lock))
		return -ERESTARTSYS;
	ret = kbr_progress_open(kbr_open_group(open));
	mutex_unlock(&open->reader.lock);
	return ret;
}
