/* SPDX-License-Identifier: GPL-2.0-only */
/* The line format. The caller holds the reader's or the writer's lock. */
#ifndef _KBR_CHARDEV_LINES_H
#define _KBR_CHARDEV_LINES_H

#include "chardev/writer.h"

ssize_t kbr_lines_read(struct kbr_open *open, struct iov_iter *to);
ssize_t kbr_lines_write(struct kbr_open *open, struct iov_iter *from, struct kbr_write *write);
int kbr_lines_finish(struct kbr_open *open, struct kbr_write *write);
void kbr_lines_forget_killed(struct kbr_writer *writer);

#endif /* _KBR_CHARDEV_LINES_H */
