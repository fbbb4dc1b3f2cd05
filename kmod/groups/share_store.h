/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * The states of a share group's partitions (codec/share_state.h), which its coordinator stores for
 * their leaders.
 *
 * A leader claims a partition with a random token before it delivers anything. The token is stored, and
 * only writes with it are taken. The next claim, a reset or a deletion ends it.
 *
 * The functions return Kafka's error, among them those of kbr_group_find(). After 0, if @wait->group is set,
 * the result holds only once kbr_group_wait_fate() returns 1; the caller drops @wait.
 */
#ifndef _KBR_GROUPS_SHARE_STORE_H
#define _KBR_GROUPS_SHARE_STORE_H

#include "groups/group.h"

/* The workers of a broker are forgotten if it does not report them for so long, ms */
#define KBR_SHARE_LEASE_MS	10000

/**
 * struct kbr_share_workers - the open devices of one broker, group and topic
 * @group: the group's name
 * @topic_id: the topic's UUID
 * @node: node.id
 * @count: how many; the group is not empty while there are any
 * @flags: KBR_SHARE_MAY_CREATE, which is added to the stored flags
 * @holder: for the memory of a new group (base/client_memory.h)
 */
struct kbr_share_workers {
	struct kbr_str group;
	u8 topic_id[16];
	s32 node;
	u32 count;
	u8 flags;
	u16 holder;
};

/**
 * struct kbr_share_claim - a leader's request about one partition
 * @group: the group's name
 * @topic_id: the topic's UUID
 * @partition: its number
 * @leader_epoch: the leader's
 * @token: not 0
 * @seq: rises with each write under @token
 * @state: to be written; null: only check that the claim holds
 */
struct kbr_share_claim {
	struct kbr_str group;
	u8 topic_id[16];
	s32 partition;
	s32 leader_epoch;
	u64 token;
	u64 seq;
	struct kbr_str state;
};

/** kbr_share_groups_enabled() - is @broker standalone, or has its cluster the level for share groups? */
bool kbr_share_groups_enabled(const struct kbr_broker *broker);
/**
 * kbr_share_store_workers() - note a broker's workers
 *
 * If there are any, a missing group is created with KBR_SHARE_QUEUE, and a topic that is new to it gets
 * an empty state for each partition.
 *
 * Return: INCONSISTENT_GROUP_PROTOCOL it is a consumer group; UNKNOWN_TOPIC_ID; GROUP_MAX_SIZE_REACHED.
 */
s16 kbr_share_store_workers(struct kbr_broker *broker, const struct kbr_share_workers *workers,
			    struct kbr_group_wait *wait);
/**
 * kbr_share_store_claim() - store a leader's token and epoch
 * @answer: gets the KBR_SHARE_* flags (s8), the newest state (bytes) and the sequence to go on from (s64)
 *
 * A partition that was added to a topic of the group begins at offset 0. A repeat changes nothing.
 *
 * Return: GROUP_ID_NOT_FOUND there is no such share group, or it does not have the topic;
 * FENCED_STATE_EPOCH a leader of a higher epoch in the cluster has claimed it; GROUP_MAX_SIZE_REACHED.
 */
s16 kbr_share_store_claim(struct kbr_broker *broker, const struct kbr_share_claim *claim,
			  struct kbr_wire_writer *answer, struct kbr_group_wait *wait);
/**
 * kbr_share_store_write() - replace the state
 * @answer: gets the KBR_SHARE_* flags (s8)
 *
 * Return: FENCED_STATE_EPOCH the token has ended, also with its group, or a higher sequence is stored;
 * INVALID_REQUEST the state is
 * malformed; GROUP_MAX_SIZE_REACHED there is no room for a larger state.
 */
s16 kbr_share_store_write(struct kbr_broker *broker, const struct kbr_share_claim *claim,
			  struct kbr_wire_writer *answer, struct kbr_group_wait *wait);

#endif /* _KBR_GROUPS_SHARE_STORE_H */
