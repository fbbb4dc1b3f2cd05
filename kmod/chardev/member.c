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

#include "chardev/open.h"
#include "devgroups/devgroup_offsets.h"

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
	struct kbr_open_group *group = kzalloc(sizeof(*group), GFP_KERNEL_ACCOUNT);
	int err;

	if (!group)
		return -ENOMEM;
	kbr_devgroup_member_init(&group->member);
	group->node = node;
	err = kbr_devgroup_join(&group->member, kbr_open_topic(open), name);
	if (err) {
		kfree(group);
		return err;
	}
	mutex_lock(&open->reader.lock);
	if (kbr_open_group(open) || kbr_reader_cursors(open)) {
		mutex_unlock(&open->reader.lock);
		kbr_devgroup_leave(&group->member);
		kfree(group);
		return -EBUSY;	/* G2: the open has read, seeked or joined meanwhile */
	}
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

/** kbr_member_leave() - leave the group at the last close, after the handle was removed */
void kbr_member_leave(struct kbr_open *open)
{
	struct kbr_open_group *group = kbr_open_group(open);

	kbr_devgroup_leave(&group->member);
	if (group->progress)
		put_page(group->progress);
	if (group->node)
		kbr_devnode_put_group(group->node);
	kfree(group);
}

/**
 * kbr_member_enter() - begin to read as a member of a group
 * @open: the open
 * @how: the kind of access
 *
 * Context: reader lock held. Return: 0, and kbr_member_exit() must follow; -ENODATA the broker is stopping; -ESTALE the
 * member exceeded its poll interval and lost its partitions; -ENOMEM.
 */
int kbr_member_enter(struct kbr_open *open, enum kbr_devgroup_entry how)
{
	struct kbr_devgroup_member *member = &kbr_open_group(open)->member;
	unsigned int news = kbr_devgroup_enter(member, how);
	int err = 0;

	if (likely(!news))
		return 0;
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
 * -EINTR; -ERESTARTSYS.
 */
int kbr_member_commit(struct kbr_open *open)
{
	struct kbr_devgroup_member *member = &kbr_open_group(open)->member;
	unsigned int news;

	if (kbr_topic_gone(kbr_open_topic(open)))
		return -ENODEV;
	if (mutex_lock_interruptible(&open->reader.lock))
		return -ERESTARTSYS;
	news = kbr_devgroup_enter(member, KBR_DEVGROUP_READ);
	if ((news & KBR_DEVGROUP_CHANGED) && kbr_reader_adopt(open))
		kbr_devgroup_changed_again(member);
	kbr_member_exit(open);
	mutex_unlock(&open->reader.lock);
	if (news & KBR_DEVGROUP_ENDED)
		return -ENODEV;
	return news & KBR_DEVGROUP_STALE ? -ESTALE : kbr_devgroup_commit(member->dg);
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
