/* SPDX-License-Identifier: GPL-2.0-only */
/* The ".now" nodes; see snapshot.c. */
#ifndef _KBR_CHARDEV_SNAPSHOT_H
#define _KBR_CHARDEV_SNAPSHOT_H

#include "chardev/open.h"

int kbr_snapshot_open(struct kbr_open *open);
int kbr_snapshot_eof(struct kbr_open *open);

#endif /* _KBR_CHARDEV_SNAPSHOT_H */
