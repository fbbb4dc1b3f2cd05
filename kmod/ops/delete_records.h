/* SPDX-License-Identifier: GPL-2.0-only */
/* Deleting the oldest records of a partition, on request. */
#ifndef _KBR_OPS_DELETE_RECORDS_H
#define _KBR_OPS_DELETE_RECORDS_H

#include <linux/types.h>

struct kbr_broker;
struct kbr_partition;
struct kbr_refusal;

/**
 * kbr_topic_delete_records() - raise the log start of one partition
 * @offset: -1: the high watermark
 *
 * If another broker leads the partition, the operation forwards the request and waits for the response.
 */
int kbr_topic_delete_records(struct kbr_broker *broker, const char *name, u32 partition,
			     s64 offset, u32 *op_id, struct kbr_refusal *why);
/** kbr_topic_deletes_elsewhere() - must DeleteRecords for @part be forwarded to its leader, or wait for an election? */
bool kbr_topic_deletes_elsewhere(struct kbr_partition *part);

#endif /* _KBR_OPS_DELETE_RECORDS_H */
