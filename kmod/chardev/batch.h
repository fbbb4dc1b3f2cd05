/* SPDX-License-Identifier: GPL-2.0-only */
/* The batch format. The caller holds the reader's or the writer's lock. */
#ifndef _KBR_CHARDEV_BATCH_H
#define _KBR_CHARDEV_BATCH_H

#include "chardev/writer.h"

ssize_t kbr_batch_read(struct kbr_open *open, struct iov_iter *to);
ssize_t kbr_batch_write(struct kbr_open *open, struct kbr_partition *part, struct iov_iter *from,
			struct kbr_write *write);
int kbr_batch_next(struct kbr_open *open, struct kbroker_next *next);

#endif /* _KBR_CHARDEV_BATCH_H */
