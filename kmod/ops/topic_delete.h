/* SPDX-License-Identifier: GPL-2.0-only */
/* Deleting topics, as operations. */
#ifndef _KBR_OPS_TOPIC_DELETE_H
#define _KBR_OPS_TOPIC_DELETE_H

#include <linux/types.h>

#include "broker/topic.h"

/** kbr_topic_delete() - start the operation that deletes topic @name; unless @id is NULL, the topic's id must match */
int kbr_topic_delete(struct kbr_broker *broker, const char *name, const u8 *id, u32 *op_id,
		     struct kbr_refusal *why);
/** kbr_topic_delete_now() - as kbr_topic_delete(), but the files are not kept in the trash */
int kbr_topic_delete_now(struct kbr_broker *broker, const char *name, const u8 *id, u32 *op_id,
			 struct kbr_refusal *why);

#endif /* _KBR_OPS_TOPIC_DELETE_H */
