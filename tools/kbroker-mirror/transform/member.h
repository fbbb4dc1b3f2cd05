/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A transform as a member of its group, over the network: its partitions and their positions. */
#ifndef KBROKER_MIRROR_TRANSFORM_MEMBER_H
#define KBROKER_MIRROR_TRANSFORM_MEMBER_H

#include "link.h"

/**
 * struct kb_place - the member's progress in one partition
 * @is_own: the partition is assigned to it
 * @at_end: it has taken all stable records that the last fetch has found
 * @position: the offset of the next record that it takes; negative before the first one
 * @committed: the group's offset; negative if there is none
 */
struct kb_place {
	bool is_own;
	bool at_end;
	int64_t position;
	int64_t committed;
};

/**
 * struct kb_member - the member; zero it to start
 * @consumer: its client in the group
 * @producer: its client for transactions; NULL while it has no partitions
 * @lowest: the partition in the transactional id of @producer
 * @membership: the generation in which it got its partitions; NULL during a rebalance
 * @places: one for each partition of the input
 * @count: their number
 * @topic_id: a hash of the input's id, or 0 if that is not known
 * @checked_at: when that was last compared
 * @active_at: when it last had a batch or a look
 * @looks: the looks since the last batch
 * @told: the last reason of a wait that the user was told, or NULL
 * @lost: the partitions whose next records retention has deleted, like "0,2"; or NULL
 * @failure: the result of all further takes, since librdkafka skips an unreadable record
 * @has_joined: the process has been a member; kb_member_leave() keeps this
 */
struct kb_member {
	struct kb_link *consumer;
	struct kb_link *producer;
	int32_t lowest;
	rd_kafka_consumer_group_metadata_t *membership;
	struct kb_place *places;
	int32_t count;
	uint64_t topic_id;
	int64_t checked_at;
	int64_t active_at;
	unsigned int looks;
	char *told;
	char *lost;
	int failure;
	bool has_joined;
};

/* These return a negative errno after a failure, as the functions of link.h do. */

/* The caller has opened &kb_member.consumer. The input has that many @partitions. */
int kb_member_join(struct kb_member *member, int32_t partitions);
/* See &struct kb_circuit_ops for these three. */
int kb_member_take(struct kb_member *member, struct kb_intake *intake, int64_t until);
int kb_member_is_idle(struct kb_member *member, int64_t waited_ms);
int kb_member_commit(struct kb_member *member, const struct kb_intake *intake);
/* Closes both clients. */
void kb_member_leave(struct kb_member *member);

#endif /* KBROKER_MIRROR_TRANSFORM_MEMBER_H */
