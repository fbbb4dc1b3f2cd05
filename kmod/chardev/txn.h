/* SPDX-License-Identifier: GPL-2.0-only */
/* The ioctls that begin and join a transaction; see txn.c. */
#ifndef _KBR_CHARDEV_TXN_H
#define _KBR_CHARDEV_TXN_H

#include "chardev/open.h"

long kbr_open_begin_txn(struct kbr_open *open, void __user *arg);
long kbr_open_join_txn(struct file *device, s32 fd);

#endif /* _KBR_CHARDEV_TXN_H */
