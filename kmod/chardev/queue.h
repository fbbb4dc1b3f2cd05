/* SPDX-License-Identifier: GPL-2.0-only */
/* Opens a queue's node; see queue.c. */
#ifndef _KBR_CHARDEV_QUEUE_H
#define _KBR_CHARDEV_QUEUE_H

#include "chardev/open.h"

int kbr_jobs_open(struct kbr_open *open, struct kbr_devnode_group *node, struct file *file);

#endif /* _KBR_CHARDEV_QUEUE_H */
