/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Appends forwarded writes if this broker has become the leader of their
 * partition; see forward_local.c.
 */
#ifndef _KBR_REMOTE_FORWARD_LOCAL_H
#define _KBR_REMOTE_FORWARD_LOCAL_H

#include <linux/types.h>

struct work_struct;

void kbr_forward_local_work(struct work_struct *work);

#endif /* _KBR_REMOTE_FORWARD_LOCAL_H */
