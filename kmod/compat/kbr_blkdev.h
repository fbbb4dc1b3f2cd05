/* SPDX-License-Identifier: GPL-2.0-only */
/* The page cache of a block device; see README.rst. */
#ifndef _KBR_COMPAT_BLKDEV_H
#define _KBR_COMPAT_BLKDEV_H

#include <linux/blkdev.h>
#include <linux/fs.h>

#include "kbr_features.h"

static inline struct address_space *kbr_bdev_mapping(struct block_device *bdev)
{
#if KBR_HAVE_BD_MAPPING
	return bdev->bd_mapping;
#else
	return bdev->bd_inode->i_mapping;
#endif
}

#endif /* _KBR_COMPAT_BLKDEV_H */
