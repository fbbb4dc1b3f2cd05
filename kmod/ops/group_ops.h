/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Operations with which an administrator changes consumer groups. They do not use the
 * broker's ordered queue, because they wait for the disk.
 */
#ifndef _KBR_OPS_GROUP_OPS_H
#define _KBR_OPS_GROUP_OPS_H

#include "groups/group.h"

/**
 * kbr_group_reset() - commit offsets for a group without members, made if it is not there
 * @broker: its broker
 * @name: name of the group, 1 to KBR_GROUP_NAME_MAX bytes
 * @offsets: topic, partition and offset count; copied
 * @count: how many
 * @op_id: out: operation to watch
 * @why: gets the sentence
 *
 * Return: 0; -EBUSY it has members; -ENODEV the broker does not run; -ENOMEM.
 */
int kbr_group_reset(struct kbr_broker *broker, const char *name,
		    const struct kbr_group_offset *offsets, unsigned int count, u32 *op_id,
		    struct kbr_refusal *why);
/** kbr_group_forget() - delete committed offsets; as kbr_group_reset(), but the group is there: -ENOENT */
int kbr_group_forget(struct kbr_broker *broker, const char *name,
		     const struct kbr_group_offset *offsets, unsigned int count, u32 *op_id,
		     struct kbr_refusal *why);
/** kbr_group_change_share() - kbr_group_reset() or, without @set, kbr_group_forget() for a share group; -EOPNOTSUPP */
int kbr_group_change_share(struct kbr_broker *broker, const char *name, bool set,
			   const struct kbr_group_offset *offsets, unsigned int count, u32 *op_id,
			   struct kbr_refusal *why);
/** kbr_group_remove() - delete a group without members; as kbr_group_forget() */
int kbr_group_remove(struct kbr_broker *broker, const char *name, u32 *op_id,
		     struct kbr_refusal *why);

/** kbr_group_refuse() - the errno of Kafka's @code, and the sentence for it; 0 if it is none */
int kbr_group_refuse(struct kbr_broker *broker, struct kbr_refusal *why, s16 code,
		     const char *name);

#endif /* _KBR_OPS_GROUP_OPS_H */
