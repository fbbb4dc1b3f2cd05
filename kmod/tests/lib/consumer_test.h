/* SPDX-License-Identifier: GPL-2.0-only */
/* A client of the consumer group protocol, for the suites of the group coordinator. */
#ifndef _KBR_TESTS_LIB_CONSUMER_TEST_H
#define _KBR_TESTS_LIB_CONSUMER_TEST_H

#include "tests/lib/group_test.h"
#include "groups/group_consumer.h"

/**
 * struct kbr_cgt_client - a consumer as its client library knows it
 * @gt: fixture; it reads topic "t"
 * @id: member id
 * @instance: group.instance.id, NULL none
 * @regex: it subscribes to this instead of "t", NULL
 * @assignor: that it prefers, NULL any
 * @epoch: member epoch
 * @owned: partitions of "t" that it reads, as bits
 * @assigned: those that it was told to have
 * @code: of the last answer
 * @why: likewise
 * @news: the last answer had an assignment
 * @full: the next heartbeat says everything
 * @denied: it may read no topic
 */
struct kbr_cgt_client {
	struct kbr_group_test *gt;
	char id[KBR_GT_ID_MAX];
	const char *instance;
	const char *regex;
	const char *assignor;
	s32 epoch;
	u32 owned;
	u32 assigned;
	s16 code;
	const char *why;
	bool news;
	bool full;
	bool denied;
};

/** kbr_cgt_beat() - a heartbeat, waiting for the disk; Kafka's error. The client joins if @epoch is 0 */
s16 kbr_cgt_beat(struct kbr_cgt_client *c);
/** kbr_cgt_settle() - do what the last answer says: give partitions up, or begin to read them; true: any change */
bool kbr_cgt_settle(struct kbr_cgt_client *c);
/** kbr_cgt_leave() - @epoch: KBR_CONSUMER_LEAVE or KBR_CONSUMER_AWAY */
s16 kbr_cgt_leave(struct kbr_cgt_client *c, s32 epoch);
/** kbr_cgt_commit() - commit @offset for a partition of "t", by its member epoch */
s16 kbr_cgt_commit(struct kbr_cgt_client *c, s32 partition, s64 offset);

#endif /* _KBR_TESTS_LIB_CONSUMER_TEST_H */
