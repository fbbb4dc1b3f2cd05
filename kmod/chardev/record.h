/* SPDX-License-Identifier: GPL-2.0-only */
/* The record format. The caller holds the reader's or the writer's lock. */
#ifndef _KBR_CHARDEV_RECORD_H
#define _KBR_CHARDEV_RECORD_H

#include "chardev/writer.h"

ssize_t kbr_record_copy(const struct kbr_record *rec, s32 partition, s32 leader_epoch, u32 flags, struct iov_iter *to);
ssize_t kbr_record_read(struct kbr_open *open, struct iov_iter *to);
ssize_t kbr_record_write(struct kbr_open *open, struct iov_iter *from, struct kbr_write *write);
int kbr_record_user_size(const struct kbr_record *rec, size_t *size, u32 *headers_len);

#endif /* _KBR_CHARDEV_RECORD_H */
