/* SPDX-License-Identifier: GPL-2.0-only */
/* Events about groups; see group_event.c. */
#ifndef _KBR_GROUPS_GROUP_EVENT_H
#define _KBR_GROUPS_GROUP_EVENT_H

#include <linux/types.h>

struct kbr_group;
struct kbr_groups;
struct work_struct;

/** kbr_group_changed_locked() - queue an event after the group's state or members have changed */
void kbr_group_changed_locked(struct kbr_group *group);
void kbr_groups_tell_work(struct work_struct *work);
/** kbr_groups_stop_telling() - stop raising events and drop the queued ones, when the broker stops */
void kbr_groups_stop_telling(struct kbr_groups *groups);

#endif /* _KBR_GROUPS_GROUP_EVENT_H */
