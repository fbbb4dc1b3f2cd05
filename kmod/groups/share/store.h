/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * The states of a share group's partitions (codec/share_state.h), which its coordinator stores for
 * their leaders.
 *
 * A leader claims a partition with a random token before it delivers anything. The token is stored, and only writes
 * that carry it are accepted. The next claim, a reset or a deletion invalidates the token.
 *
 * The functions return Kafka's error, among them those of kbr_group_find(), and STORAGE_ERROR on a full disk. After 0,
 * if @wait->group is set, the result is valid only once kbr_group_wait_fate() returns 1; the caller drops @wait.
 */
#ifndef _KBR_GROUPS_SHARE_STORE_H
#define _KBR_GROUPS_SHARE_STORE_H

#include "groups/group.h"

/* The coordinator forgets a broker's workers (open queue devices) if they are not reported for this many ms. */
#define KBR_SHARE_LEASE_MS	10000

/**
 * struct kbr_share_workers - the open devices of one broker, group and topic
 * @group: the group's name
 * @topic_id: the topic's UUID
 * @node: node.id
 * @count: number of open devices; the group is not empty while there are any
 * @flags: any of KBR_SHARE_OPENERS; added to the flags that the group stores for the topic
 * @holder: the client that is charged for a new group's memory (base/client_memory.h)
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
 * @partition: partition number
 * @leader_epoch: the epoch of the partition's leader
 * @token: the leader's random token, never 0
 * @seq: rises with each write under @token
 * @state: the head to write, and the changed pages; null only checks that the claim is still valid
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

/**
 * kbr_share_store_workers() - record how many workers (open queue devices) a broker has for a group and topic
 *
 * If there are any, a missing group is created with KBR_SHARE_QUEUE, and a topic that is new to it gets
 * an empty state for each partition.
 *
 * Return: 0; INCONSISTENT_GROUP_PROTOCOL if the group is a consumer group; UNKNOWN_TOPIC_ID;
 * GROUP_MAX_SIZE_REACHED.
 */
s16 kbr_share_store_workers(struct kbr_broker *broker, const struct kbr_share_workers *workers,
			    struct kbr_group_wait *wait);
/**
 * kbr_share_store_claim() - store a leader's token and epoch
 * @answer: gets the KBR_SHARE_* flags (s8), the newest state with its pages (bytes), and the last sequence (s64).
 *	Without a start, a struct kbr_share_joined and its age in ms (s64) may follow
 *
 * A partition that was added to a topic of the group begins at offset 0. A repeated claim changes nothing.
 *
 * Return: 0; GROUP_ID_NOT_FOUND if there is no such share group, or it does not have the topic; FENCED_STATE_EPOCH
 * if a leader with a higher epoch has claimed the partition; GROUP_MAX_SIZE_REACHED.
 */
s16 kbr_share_store_claim(struct kbr_broker *broker, const struct kbr_share_claim *claim,
			  struct kbr_wire_writer *answer, struct kbr_group_wait *wait);
/**
 * kbr_share_store_write() - replace the stored state of a claimed partition
 * @answer: gets the KBR_SHARE_* flags (s8)
 *
 * Return: 0; FENCED_STATE_EPOCH if the token is no longer valid, the group is gone, or a higher sequence is stored;
 * INVALID_REQUEST if the state is malformed; GROUP_MAX_SIZE_REACHED if a larger state does not fit in memory.
 */
s16 kbr_share_store_write(struct kbr_broker *broker, const struct kbr_share_claim *claim,
			  struct kbr_wire_writer *answer, struct kbr_group_wait *wait);

#endif /* _KBR_GROUPS_SHARE_STORE_H */
