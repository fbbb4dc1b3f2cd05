/* SPDX-License-Identifier: GPL-2.0-only */
/* read(2) on a device; see read.c. */
#ifndef _KBR_CHARDEV_READ_H
#define _KBR_CHARDEV_READ_H

#include "chardev/open.h"

ssize_t kbr_open_try_read(struct kbr_open *open, struct iov_iter *to, bool nowait, bool again);
int kbr_open_wait_records(struct kbr_open *open);
ssize_t kbr_chardev_read_iter(struct kiocb *iocb, struct iov_iter *to);

#endif /* _KBR_CHARDEV_READ_H */
