/* SPDX-License-Identifier: GPL-2.0-only */
/* Undeletes deleted topics, or purges their files. */
#ifndef _KBR_OPS_UNDELETE_H
#define _KBR_OPS_UNDELETE_H

#include <linux/types.h>

#include "broker/topic.h"

/**
 * kbr_topic_undelete() - bring the topic back that was last deleted under @name, as an operation
 * @id: the topic must have this id; NULL: any
 * @as: the name of the restored topic; NULL: @name
 *
 * A broker in a cluster asks the controller. Return: 0 and *@op_id; -ENOENT; -EEXIST there is a topic
 * of that name.
 */
int kbr_topic_undelete(struct kbr_broker *broker, const char *name, const u8 *id, const char *as,
		       u32 *op_id, struct kbr_refusal *why);
/**
 * kbr_topic_purge() - remove the files of topics and replicas deleted under @name, as an operation
 * @id: only of the topic with this id; NULL: any
 *
 * A member asks the controller, which has all brokers remove their files. With @id the request is the controller's
 * decision, and is carried out locally. Return: 0 and *@op_id; -ENOENT.
 */
int kbr_topic_purge(struct kbr_broker *broker, const char *name, const u8 *id, u32 *op_id,
		    struct kbr_refusal *why);

/**
 * kbr_topic_discard() - remove one kept replica of @name from this broker, as an operation
 * @directory: its name, as from kbr_kept_dir()
 */
int kbr_topic_discard(struct kbr_broker *broker, const char *name, const char *directory,
		      u32 *op_id, struct kbr_refusal *why);
/**
 * kbr_undelete_told() - carry out the controller's decision to undelete @found, from within an operation
 * @partitions: the partition count before the deletion
 */
int kbr_undelete_told(struct kbr_broker *broker, struct kbr_topic_record *found, u32 partitions,
		      struct kbr_op *op);
/** kbr_undelete_condemned() - undelete a topic that this broker had failed to delete, and so still has */
void kbr_undelete_condemned(struct kbr_topic *topic);

#endif /* _KBR_OPS_UNDELETE_H */
