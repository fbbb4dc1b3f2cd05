/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Operations with which an administrator changes consumer groups. They do not use the
 * broker's ordered queue, because they wait for the disk.
 */
#ifndef _KBR_OPS_GROUP_OPS_H
#define _KBR_OPS_GROUP_OPS_H

#include "groups/group.h"

/**
 * kbr_group_reset() - commit offsets for a group without members, creating the group if needed
 * @name: name of the group, 1 to KBR_GROUP_NAME_MAX bytes
 * @offsets: only topic, partition and offset are used; copied
 * @count: entries of @offsets
 * @op_id: out: operation to watch
 * @why: out: the reason for a refusal
 *
 * Return: 0; -EBUSY the group has members; -ENODEV the broker is not running; -ENOMEM.
 */
int kbr_group_reset(struct kbr_broker *broker, const char *name,
		    const struct kbr_group_offset *offsets, unsigned int count, u32 *op_id,
		    struct kbr_refusal *why);
/** kbr_group_forget() - delete committed offsets; as kbr_group_reset(), but -ENOENT if the group is missing */
int kbr_group_forget(struct kbr_broker *broker, const char *name,
		     const struct kbr_group_offset *offsets, unsigned int count, u32 *op_id,
		     struct kbr_refusal *why);
/** kbr_group_change_share() - commit (@set) or delete share group offsets; as kbr_group_reset() */
int kbr_group_change_share(struct kbr_broker *broker, const char *name, bool set,
			   const struct kbr_group_offset *offsets, unsigned int count, u32 *op_id,
			   struct kbr_refusal *why);
/** kbr_group_remove() - delete a group without members; as kbr_group_forget() */
int kbr_group_remove(struct kbr_broker *broker, const char *name, u32 *op_id,
		     struct kbr_refusal *why);

/** kbr_group_refuse() - convert the Kafka error @code to an errno and a message; 0 for no error */
int kbr_group_refuse(struct kbr_broker *broker, struct kbr_refusal *why, s16 code,
		     const char *name);

#endif /* _KBR_OPS_GROUP_OPS_H */
