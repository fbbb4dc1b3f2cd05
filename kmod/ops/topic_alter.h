/* SPDX-License-Identifier: GPL-2.0-only */
/* Altering topics, as operations. */
#ifndef _KBR_OPS_TOPIC_ALTER_H
#define _KBR_OPS_TOPIC_ALTER_H

#include <linux/types.h>

#include "broker/topic.h"

/** kbr_topic_alter() - start the operation that alters topic @name; as kbr_topic_create() */
int kbr_topic_alter(struct kbr_broker *broker, const char *name,
		    const struct kbr_topic_change *change, u32 *op_id, struct kbr_refusal *why);

#endif /* _KBR_OPS_TOPIC_ALTER_H */
