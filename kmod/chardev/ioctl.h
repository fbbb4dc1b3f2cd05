/* SPDX-License-Identifier: GPL-2.0-only */
/* ioctl(2) on a device; see ioctl.c. */
#ifndef _KBR_CHARDEV_IOCTL_H
#define _KBR_CHARDEV_IOCTL_H

#include "chardev/open.h"

long kbr_open_ioctl(struct file *file, unsigned int cmd, unsigned long arg);

#endif /* _KBR_CHARDEV_IOCTL_H */
