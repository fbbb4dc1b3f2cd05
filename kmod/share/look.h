/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Statistics of a share group's partitions, for administrators. The coordinator lists the partitions with their
 * stored figures. Each leader replaces the figures with live values if the queue is in use, and adds the figures
 * that need the log.
 */
#ifndef _KBR_SHARE_LOOK_H
#define _KBR_SHARE_LOOK_H

#include "codec/proto/group_wire.h"

struct kbr_broker;

/** kbr_share_look_stored() - fill in the figures of @entry from a stored @state; NULL counts as offset 0 */
void kbr_share_look_stored(struct kbr_group_queue_view_entry *entry, const struct kbr_str *state);
/**
 * kbr_share_look() - query the leaders about the @count entries at @r, which belong to a validated page
 * @jobs: @w gets an entry for each range of acquired jobs: group, topic, partition and a
 *	struct kbr_group_job_view_entry. If false, @w gets the completed entries
 *
 * Context: process; waits for other brokers and for the disk.
 * Return: the number of entries in @w; -ENOMEM; -EPROTO.
 */
int kbr_share_look(struct kbr_broker *broker, struct kbr_wire_reader *r, u32 count, bool jobs,
		   struct kbr_wire_writer *w);

#endif /* _KBR_SHARE_LOOK_H */
