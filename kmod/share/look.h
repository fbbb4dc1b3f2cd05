/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * The view of a share group's partitions. The coordinator lists them with their stored figures. Each leader
 * replaces those with the live ones while the queue is in use, and adds what only the log tells.
 */
#ifndef _KBR_SHARE_LOOK_H
#define _KBR_SHARE_LOOK_H

#include "codec/proto/group_wire.h"

struct kbr_broker;

/** kbr_share_look_stored() - set the figures of @told to those of a stored @state; NULL: it begins at offset 0 */
void kbr_share_look_stored(struct kbr_group_queue_told *told, const struct kbr_str *state);
/**
 * kbr_share_look() - ask the leaders about the @count entries at @r, those of a checked page
 * @jobs: @w gets an entry for each range of acquired jobs: group, topic, partition and a struct kbr_group_job_told.
 *	Otherwise it gets the completed entries
 *
 * Context: process; waits for other brokers and for the disk.
 * Return: the number of entries in @w; -ENOMEM; -EPROTO.
 */
int kbr_share_look(struct kbr_broker *broker, struct kbr_wire_reader *r, u32 count, bool jobs,
		   struct kbr_wire_writer *w);

#endif /* _KBR_SHARE_LOOK_H */
