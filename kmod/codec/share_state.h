/* SPDX-License-Identifier: GPL-2.0-only OR LGPL-2.1-or-later */
/*
 * The stored form of a share_table.h, which the group's coordinator keeps for the partition's leader
 * (Documentation/disk-format.rst). A state of no bytes means that the leader has yet to choose
 * the start, by share.auto.offset.reset.
 *
 * An acquired job is stored as it was before: a new leader knows no holders.
 */
#ifndef _KBR_CODEC_SHARE_STATE_H
#define _KBR_CODEC_SHARE_STATE_H

#include "codec/share_table.h"
#include "codec/wire.h"

/**
 * struct kbr_share_origin - the log that a state refers to
 * @epoch: the leader epoch in which the state was written; -1: an administrator has set it
 * @start: the first offset of that epoch
 */
struct kbr_share_origin {
	s32 epoch;
	s64 start;
};

/**
 * struct kbr_share_summary - a table without its jobs
 * @origin: its log
 * @start: kbr_share_table_start()
 * @next: first offset that was never delivered
 * @count: unfinished jobs below @next
 * @in: the same by their state
 * @totals: counters
 */
struct kbr_share_summary {
	struct kbr_share_origin origin;
	s64 start;
	s64 next;
	u32 count;
	u32 in[KBR_JOB_STATES];
	struct kbr_share_totals totals;
};

/** kbr_share_state_put() - encode @t; @wall_ms is what turns its times into those of the wall clock */
void kbr_share_state_put(struct kbr_wire_writer *w, const struct kbr_share_table *t,
			 const struct kbr_share_origin *origin, s64 wall_ms);
/** kbr_share_state_put_start() - encode the state of a group that begins at @offset */
void kbr_share_state_put_start(struct kbr_wire_writer *w, s64 offset);
/** kbr_share_state_check() - check all of @state; 0, -ENODATA it has no bytes, -EBADMSG */
int kbr_share_state_check(const struct kbr_str *state, struct kbr_share_summary *sum);
/** kbr_share_state_get() - decode a checked @state into @t, whose array has room for its count */
void kbr_share_state_get(const struct kbr_str *state, struct kbr_share_table *t, s64 now, s64 wall_ms);

void kbr_share_totals_put(struct kbr_wire_writer *w, const struct kbr_share_totals *totals);
void kbr_share_totals_get(struct kbr_wire_reader *r, struct kbr_share_totals *totals);

#endif /* _KBR_CODEC_SHARE_STATE_H */
