/* SPDX-License-Identifier: GPL-2.0-only */
/* splice(2) between a device and a pipe; see splice.c. */
#ifndef _KBR_CHARDEV_SPLICE_H
#define _KBR_CHARDEV_SPLICE_H

#include "chardev/open.h"

ssize_t kbr_open_splice_read(struct file *file, loff_t *ppos, struct pipe_inode_info *pipe,
			     size_t len, unsigned int flags);
ssize_t kbr_open_splice_write(struct pipe_inode_info *pipe, struct file *file, loff_t *ppos,
			      size_t len, unsigned int flags);

#endif /* _KBR_CHARDEV_SPLICE_H */
