/* SPDX-License-Identifier: GPL-2.0-only */
/* The assignor of share groups; see assignor.c. */
#ifndef _KBR_GROUPS_SHARE_ASSIGNOR_H
#define _KBR_GROUPS_SHARE_ASSIGNOR_H

#include <linux/types.h>

struct kbr_group;

/** kbr_share_assignor_run_locked() - update all members' assignments, which may raise the epoch; false on -ENOMEM */
bool kbr_share_assignor_run_locked(struct kbr_group *group);

#endif /* _KBR_GROUPS_SHARE_ASSIGNOR_H */
