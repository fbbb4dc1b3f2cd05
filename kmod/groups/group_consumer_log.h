/* SPDX-License-Identifier: GPL-2.0-only */
/* Log records of the consumer group protocol; see group_consumer_log.c. */
#ifndef _KBR_GROUPS_GROUP_CONSUMER_LOG_H
#define _KBR_GROUPS_GROUP_CONSUMER_LOG_H

#include <linux/types.h>

struct kbr_group;
struct kbr_group_batch;
struct kbr_group_key;
struct kbr_record;

/* All functions need the group's lock. */

/** kbr_consumer_estimate_locked() - upper bound for the size of all dirty records, in bytes */
size_t kbr_consumer_estimate_locked(const struct kbr_group *group);
/** kbr_consumer_write_locked() - add all dirty records to @batch */
int kbr_consumer_write_locked(struct kbr_group *group, struct kbr_group_batch *batch);
/** kbr_consumer_unwritten_locked() - mark the records of a batch that could not be appended dirty again */
void kbr_consumer_unwritten_locked(struct kbr_group *group);
/** kbr_consumer_settled_locked() - complete append @seq; unless @ok, its records become dirty again */
void kbr_consumer_settled_locked(struct kbr_group *group, u32 seq, bool ok);

/** kbr_consumer_load_locked() - load one record of the consumer group protocol; see kbr_coord_ops.record */
int kbr_consumer_load_locked(struct kbr_group *group, const struct kbr_group_key *key,
			     const struct kbr_record *rec);
/** kbr_consumer_loaded_locked() - finish loading the group, and restart its members' sessions */
void kbr_consumer_loaded_locked(struct kbr_group *group, s64 now);

#endif /* _KBR_GROUPS_GROUP_CONSUMER_LOG_H */
