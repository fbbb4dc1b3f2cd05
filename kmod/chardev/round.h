/* SPDX-License-Identifier: GPL-2.0-only */
/* The ioctl that writes to several partitions at once; see round.c. */
#ifndef _KBR_CHARDEV_ROUND_H
#define _KBR_CHARDEV_ROUND_H

#include "chardev/open.h"

long kbr_ioctl_write_round(struct kbr_open *open, void __user *arg);

#endif /* _KBR_CHARDEV_ROUND_H */
