/* SPDX-License-Identifier: GPL-2.0-only */
/* write(2), fsync(2) and close(2) on a device; see write.c. */
#ifndef _KBR_CHARDEV_WRITE_H
#define _KBR_CHARDEV_WRITE_H

#include "chardev/pause.h"

ssize_t kbr_chardev_write_iter(struct kiocb *iocb, struct iov_iter *from);
int kbr_open_sync(struct kbr_open *open, enum kbr_patience patience);
int kbr_writer_close(struct kbr_open *open);
int kbr_chardev_flush(struct file *file, fl_owner_t id);

#endif /* _KBR_CHARDEV_WRITE_H */
