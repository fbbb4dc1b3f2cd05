/* SPDX-License-Identifier: GPL-2.0-only */
/* What is done with deleted topics: bring them back, or remove their files. */
#ifndef _KBR_OPS_UNDELETE_H
#define _KBR_OPS_UNDELETE_H

#include <linux/types.h>

#include "broker/topic.h"

/**
 * kbr_topic_undelete() - bring the topic back that was last deleted under @name, as an operation
 * @id: it must have this id; NULL: any
 * @as: its new name; NULL: @name
 *
 * On a member the controller is asked. Return: 0 and *@op_id; -ENOENT; -EEXIST there is a topic
 * of that name.
 */
int kbr_topic_undelete(struct kbr_broker *broker, const char *name, const u8 *id, const char *as,
		       u32 *op_id, struct kbr_refusal *why);
/**
 * kbr_topic_purge() - remove the files of topics and replicas deleted under @name, as an operation
 * @id: only of the topic with this id; NULL: any
 *
 * On a member the controller is asked, and all brokers remove theirs; but with @id it is the
 * controller's decision. Return: 0 and *@op_id; -ENOENT.
 */
int kbr_topic_purge(struct kbr_broker *broker, const char *name, const u8 *id, u32 *op_id,
		    struct kbr_refusal *why);

/**
 * kbr_undelete_told() - in an operation of a member: the controller brings topic @found back
 * @partitions: so many of its partitions were there before
 */
int kbr_undelete_told(struct kbr_broker *broker, struct kbr_topic_record *found, u32 partitions,
		      struct kbr_op *op);
/** kbr_undelete_condemned() - likewise a topic that this broker could not delete, and still has */
void kbr_undelete_condemned(struct kbr_topic *topic);

#endif /* _KBR_OPS_UNDELETE_H */
