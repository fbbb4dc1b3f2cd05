/* SPDX-License-Identifier: GPL-2.0-only */
/* Moves open devices to their broker's next instance; see reopen.c. */
#ifndef _KBR_CHARDEV_REOPEN_H
#define _KBR_CHARDEV_REOPEN_H

#include "chardev/open.h"

int kbr_reopen_init(void);
void kbr_reopen_exit(void);
void kbr_reopen_add(struct kbr_open *open, const struct cred *cred);
void kbr_reopen_close(struct kbr_open *open);
int kbr_reopen_move(struct kbr_open *open, struct kbr_topic *topic);
void kbr_reopen_wait_claims(const struct kbr_open *open);

#endif /* _KBR_CHARDEV_REOPEN_H */
