// SPDX-License-Identifier: GPL-2.0-only
/*
 * The page in which a member of a group counts its records: G22 of the ABI. A member's device is
 * open for reading only, so it cannot be mapped for writing; the page has a file of its own. That
 * file and its mappings hold only the page, and do not keep the member in its group.
 */
#include <linux/anon_inodes.h>
#include <linux/mm.h>
#include <linux/module.h>

#include "chardev/open.h"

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

/* With the reader's lock */
static int kbr_progress_open(struct kbr_open_group *group)
{
	struct page *page = group->progress ?: alloc_page(GFP_KERNEL_ACCOUNT | __GFP_ZERO);
	int fd;

	if (!page)
		return -ENOMEM;
	/* The file's reference: another thread can close it at once. */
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

/**
 * kbr_member_open_progress() - KBROKER_IOC_OPEN_PROGRESS
 * @open: a member of a group
 *
 * Return: a new descriptor; -ENOMEM; -EMFILE, -ENFILE; -ERESTARTSYS.
 */
int kbr_member_open_progress(struct kbr_open *open)
{
	int ret;

	if (mutex_lock_interruptible(&open->reader.lock))
		return -ERESTARTSYS;
	ret = kbr_progress_open(kbr_open_group(open));
	mutex_unlock(&open->reader.lock);
	return ret;
}
