/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * The stored positions of the groups that a topic's retention waits for (retention.hold.groups): the committed offsets
 * of consumer groups, and the start offsets of share groups. A position can move back, so none is cached.
 */
#ifndef _KBR_SHARE_POSITIONS_H
#define _KBR_SHARE_POSITIONS_H

#include "broker/partition.h"
#include "codec/share_state.h"
#include "share/call.h"

/** struct kbr_positions - the calls that have asked the coordinators of @count groups; all zero at first */
struct kbr_positions {
	unsigned int count;
	struct kbr_share_call *call[KBR_HOLD_GROUPS_MAX];
};

/** kbr_positions_ask() - replace @positions with those of @topic's groups; sleeps, and fails unless all answer */
int kbr_positions_ask(struct kbr_positions *positions, struct kbr_topic *topic);
/** kbr_positions_finished() - the offset below which all groups have finished @part; 0 if one has no position */
s64 kbr_positions_finished(const struct kbr_positions *positions, struct kbr_partition *part);
void kbr_positions_drop(struct kbr_positions *positions);
/** kbr_share_common_end() - the offset up to which the log of @part matches the one that a state was written for */
s64 kbr_share_common_end(struct kbr_partition *part, const struct kbr_share_origin *origin);
int kbr_share_serve_positions(struct kbr_share_served *call);
/** kbr_positions_probe() - 0; -ENOENT @group is missing or another topic's queue; a call's error */
int kbr_positions_probe(struct kbr_topic *topic, const struct kbr_str *group);

#endif /* _KBR_SHARE_POSITIONS_H */
