/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * A partition's jobs at the coordinator: a head, and pages below the head's boundary (codec/share_state.h). The
 * functions take the partition's entry, and need the group's lock.
 */
#ifndef _KBR_GROUPS_SHARE_PAGES_H
#define _KBR_GROUPS_SHARE_PAGES_H

#include "codec/share_state.h"
#include "groups/share/group.h"

/** kbr_share_pages_write() - split the valid state in @value into pages and head; after an error, some are stored */
s16 kbr_share_pages_write(struct kbr_group *group, struct kbr_share_entry *head, struct kbr_share_value *value);
/** kbr_share_pages_put() - write the state with all its pages, as a field of bytes */
void kbr_share_pages_put(struct kbr_group *group, const struct kbr_share_entry *head, struct kbr_wire_writer *w);
/**
 * kbr_share_pages_runs() - list up to @room runs of the jobs at or above @from, in order; returns their number
 * @failed: include the jobs that only wait for their dead letters
 * @sum: out: the state's summary; its next offset is -1 if the group has no start yet
 */
u32 kbr_share_pages_runs(struct kbr_group *group, const struct kbr_share_entry *head, s64 from,
			 bool failed, struct kbr_share_run *runs, u32 room,
			 struct kbr_share_summary *sum);

#endif /* _KBR_GROUPS_SHARE_PAGES_H */
