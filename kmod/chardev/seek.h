/* SPDX-License-Identifier: GPL-2.0-only */
/* lseek(2) on a device; see seek.c. */
#ifndef _KBR_CHARDEV_SEEK_H
#define _KBR_CHARDEV_SEEK_H

#include "chardev/open.h"

loff_t kbr_chardev_llseek(struct file *file, loff_t offset, int whence);

#endif /* _KBR_CHARDEV_SEEK_H */
