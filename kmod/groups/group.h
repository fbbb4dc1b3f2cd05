/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Consumer groups: their members, generations and committed offsets.
 *
 * The broker's table finds a group by its name. Its members are clients that use
 * Kafka's classic protocol, clients for which the broker assigns the partitions
 * (group_consumer.h), open devices (devgroups/devgroup.h), or the last two kinds
 * together (group_devices.h). All use the same offsets. Groups and offsets are
 * stored in the topic __consumer_offsets, in the partition that the group's
 * name hashes to, in Kafka's record formats; the current state is also in
 * memory. Share groups (share/group.h) are in the same table and the same topic.
 *
 * Functions that may have to wait take a struct kbr_group_wait. They return
 * false if the caller must wait: it then parks on kbr_group_wait_add() and
 * calls again when it is woken. Results are passed to a callback, which runs
 * with the group's lock held.
 *
 * Lifetime: kref. The table holds one reference until the group is dead (without members and offsets); each waiter,
 * device member and dump holds one. kbr_groups_stop() ends the groups after the broker was marked dead, and
 * completes all waiting requests.
 *
 * Locks: kbr_coord.lock (rwsem, for the table) is taken before kbr_group.lock
 * (mutex, for one group), and that before the I/O section and the append lock.
 * Neither is held while waiting for a disk.
 */
#ifndef _KBR_GROUPS_GROUP_H
#define _KBR_GROUPS_GROUP_H

#include <linux/types.h>

#include "base/client_memory.h"
#include "broker/broker.h"
#include "broker/waiter.h"
#include "codec/proto/consumer_record.h"
#include "codec/proto/proto.h"

struct kbr_group;
struct kbr_group_member;
struct kbr_share_member;

/** enum kbr_group_kind - type of a group's members; a CONSUMER or SHARE group may be empty, or include devices */
enum kbr_group_kind { KBR_GROUP_NONE, KBR_GROUP_CLASSIC, KBR_GROUP_DEVICE, KBR_GROUP_CONSUMER, KBR_GROUP_SHARE };

/**
 * enum kbr_group_state - Kafka's states
 *
 * A group of devices is EMPTY or STABLE. A group that uses the consumer group protocol can also be ASSIGNING or
 * RECONCILING.
 */
enum kbr_group_state {
	KBR_GROUP_EMPTY,
	KBR_GROUP_PREPARING_REBALANCE,
	KBR_GROUP_COMPLETING_REBALANCE,
	KBR_GROUP_STABLE,
	KBR_GROUP_DEAD,
	KBR_GROUP_ASSIGNING,
	KBR_GROUP_RECONCILING,
};

/** kbr_group_state_name() - name of @state in a DescribeGroups response, such as "PreparingRebalance" */
const char *kbr_group_state_name(enum kbr_group_state state);

/* The broker's groups (group.c, group_log.c) */

/** kbr_groups_start() - start loading __consumer_offsets in a work item; call once the broker's logs are open */
int kbr_groups_start(struct kbr_broker *broker);
/** kbr_groups_stop() - complete waiting requests, cancel timers and work, and drop all groups of a dead broker */
void kbr_groups_stop(struct kbr_broker *broker);
/** kbr_groups_free() - free the table of groups once the broker has no users left */
void kbr_groups_free(struct kbr_broker *broker);
/**
 * kbr_groups_topic_told() - report the result of creating topic @name
 * @err: 0 if the topic exists, otherwise the reason why the controller did not create it
 *
 * Only __consumer_offsets matters here. On success the groups are loaded; otherwise the topic is requested again
 * when it is next needed.
 */
void kbr_groups_topic_told(struct kbr_broker *broker, const char *name, int err);
/** kbr_groups_upkeep() - expire offsets, and let __consumer_offsets be compacted */
void kbr_groups_upkeep(struct kbr_broker *broker, s64 now_ms);

/**
 * kbr_groups_ready() - check whether __consumer_offsets is loaded, so that groups can be used
 * @create: create __consumer_offsets if it does not exist
 *
 * Return: 0; -EAGAIN while the topic is being created or loaded (wait on kbr_groups_wait_head() and retry); -ENOENT
 * if it does not exist and @create is not set; -ENODEV if the broker is stopping; or the error from creating it.
 */
int kbr_groups_ready(struct kbr_broker *broker, bool create);
wait_queue_head_t *kbr_groups_wait_head(struct kbr_broker *broker);

/**
 * kbr_group_find_for() - look up a group by name on behalf of a client
 * @create: create the group if it does not exist
 * @holder: the client that is charged for the group's memory, unless another client already is
 * @code: out: 0, or Kafka's error: COORDINATOR_LOAD_IN_PROGRESS,
 *	COORDINATOR_NOT_AVAILABLE, INVALID_GROUP_ID (empty, too long),
 *	GROUP_ID_NOT_FOUND, GROUP_MAX_SIZE_REACHED (the broker's memory for groups)
 *
 * Return: a reference, NULL if @code is set.
 */
struct kbr_group *kbr_group_find_for(struct kbr_broker *broker, const struct kbr_str *name,
				     bool create, u16 holder, s16 *code);

/** kbr_group_find() - like kbr_group_find_for(), but charges no client; for inspection and administration */
static inline struct kbr_group *kbr_group_find(struct kbr_broker *broker, const struct kbr_str *name,
					       bool create, s16 *code)
{
	return kbr_group_find_for(broker, name, create, KBR_HOLDER_NONE, code);
}

/** kbr_group_next() - get a reference to the first group whose name sorts after @after (null: any name), or NULL */
struct kbr_group *kbr_group_next(struct kbr_broker *broker, const struct kbr_str *after);
void kbr_group_get(struct kbr_group *group);
void kbr_group_put(struct kbr_group *group);
/** kbr_group_name() - the group's name, valid for the lifetime of the group */
struct kbr_str kbr_group_name(const struct kbr_group *group);

void kbr_group_lock(struct kbr_group *group);
void kbr_group_unlock(struct kbr_group *group);

/**
 * struct kbr_group_info - description of a group, valid while the group's lock is held
 * @kind: type of the members
 * @state: Kafka's group state
 * @generation: generation id; for devices, a counter of the changes among the group's open devices
 * @members: number of members
 * @devices: number of members that are open devices
 * @offsets: number of committed offsets
 * @protocol_type: for example "consumer"; "" if there is none
 * @protocol: chosen protocol
 * @leader: member id of the leader
 * @state_ms: when @state was reached (wall clock)
 * @bytes: memory that is charged to the group
 */
struct kbr_group_info {
	enum kbr_group_kind kind;
	enum kbr_group_state state;
	s32 generation;
	u32 members;
	u32 devices;
	u32 offsets;
	struct kbr_str protocol_type;
	struct kbr_str protocol;
	struct kbr_str leader;
	s64 state_ms;
	size_t bytes;
};

void kbr_group_info_locked(struct kbr_group *group, struct kbr_group_info *info);

/** struct kbr_group_member_info - description of a client member, valid while the group's lock is held */
struct kbr_group_member_info {
	struct kbr_str id;
	struct kbr_str instance_id;	/* null for a dynamic member */
	struct kbr_str client_id;
	struct kbr_str client_host;
	struct kbr_str metadata;	/* for the chosen protocol */
	struct kbr_str assignment;
	s32 session_timeout_ms;
	s32 rebalance_timeout_ms;
	struct kbr_group_member *at;	/* for kbr_group_member_next_locked() */
	struct kbr_share_member *share;	/* replaces @at in a share group; holds the assignment */
};

/** kbr_group_member_locked() - describe the @n-th client member in @info; false if there is none */
bool kbr_group_member_locked(struct kbr_group *group, unsigned int n,
			     struct kbr_group_member_info *info);
/** kbr_group_member_next_locked() - advance @info to the next member; the lock must be held since @info was filled */
bool kbr_group_member_next_locked(struct kbr_group *group, struct kbr_group_member_info *info);

/* Callback for each topic that a group's members subscribe to */
typedef void (*kbr_group_topic_fn)(void *ctx, const struct kbr_str *topic);

/* Waiting */

#define KBR_GROUP_WAIT_ENTRIES	2

/**
 * struct kbr_group_wait - state of a request that waits for its group; zero it before first use
 * @group: a reference; NULL if the request is not waiting
 * @member: a reference to the member that sent the JoinGroup or SyncGroup
 * @seq: sequence number of the member's request, or of the awaited append
 * @topic: a reference to __consumer_offsets while the request waits for an append
 * @part: the partition that was appended to, or NULL
 * @last: offset of the last appended record
 * @failures: the partition's count of failed syncs at that append, to detect a later truncation
 * @err: error of the append, or 0
 */
struct kbr_group_wait {
	struct kbr_group *group;
	struct kbr_group_member *member;
	u32 seq;
	struct kbr_topic *topic;
	struct kbr_partition *part;
	s64 last;
	u32 failures;
	int err;
};

/**
 * kbr_group_wait_add() - register @waiter on the wait queues that @wait depends on
 *
 * This uses up to KBR_GROUP_WAIT_ENTRIES wait queue entries. The caller must then check its request again before it
 * sleeps, or it may miss a wakeup.
 */
void kbr_group_wait_add(struct kbr_group_wait *wait, struct kbr_waiter *waiter);
/** kbr_group_wait_drop() - release @wait, even a zeroed one; a member that still waits counts as disconnected */
void kbr_group_wait_drop(struct kbr_group_wait *wait);

/* The classic protocol (group_classic.c). Arguments named @now_ms come from kbr_clock_mono_ms(). */

/** struct kbr_group_id - identity of the member that sends a request */
struct kbr_group_id {
	s32 generation;			/* or member epoch (consumer group protocol); -1 if none */
	struct kbr_str member_id;
	struct kbr_str instance_id;	/* null for a dynamic member */
	bool old;			/* the request's version predates member epochs */
};

/**
 * struct kbr_group_join - a JoinGroup request
 * @id: the generation is ignored; a new member sends an empty member id
 * @client_id: from the request header
 * @client_host: "/192.0.2.1"
 * @protocol_type: "consumer", "connect"
 * @session_timeout_ms: session.timeout.ms
 * @rebalance_timeout_ms: max.poll.interval.ms
 * @id_first: respond to a new member with MEMBER_ID_REQUIRED first (version 4 and later)
 * @protocols: in order of preference
 * @protocols_count: number of @protocols
 */
struct kbr_group_join {
	struct kbr_group_id id;
	struct kbr_str client_id;
	struct kbr_str client_host;
	struct kbr_str protocol_type;
	s32 session_timeout_ms;
	s32 rebalance_timeout_ms;
	bool id_first;
	const struct kbr_group_protocol *protocols;
	unsigned int protocols_count;
};

/**
 * struct kbr_group_answer - response to a JoinGroup or SyncGroup, valid only during the kbr_group_tell callback
 * @code: Kafka's error
 * @generation: JoinGroup: generation id, -1 on error
 * @protocol: chosen protocol
 * @leader: JoinGroup: the leader's member id
 * @member_id: JoinGroup: the caller's member id, also set with MEMBER_ID_REQUIRED
 * @lead: JoinGroup: the caller is the leader, so the response must list all members (kbr_group_member_locked())
 * @skip: JoinGroup: a static leader has returned and must skip the assignment. For old clients, @leader is its
 *	former id, so that they do not consider themselves the leader
 * @assignment: SyncGroup: the member's assignment
 * @group: the group, locked
 */
struct kbr_group_answer {
	s16 code;
	s32 generation;
	struct kbr_str protocol;
	struct kbr_str leader;
	struct kbr_str member_id;
	bool lead;
	bool skip;
	struct kbr_str assignment;
	struct kbr_group *group;
};

/** Response callback. It runs under the group's lock, so it must only copy the data and not take that lock. */
typedef void (*kbr_group_tell)(void *ctx, const struct kbr_group_answer *answer);

struct kbr_group_assignment {
	struct kbr_str member_id;
	struct kbr_str assignment;
};

/* Offsets (group_offsets.c) */

/**
 * struct kbr_group_offset - a committed offset, used both as argument and as result
 * @topic: topic name
 * @topic_id: the topic's UUID; zeros if unknown, which in an argument matches any topic of that name
 * @partition: partition number
 * @offset: next record to be read
 * @leader_epoch: leader epoch of the record before @offset, -1 if unknown
 * @next_epoch: see group_truncation.c; 0 if unknown; ignored in an argument
 * @metadata: the client's metadata, at most offset.metadata.max.bytes
 * @commit_ms: commit time (wall clock); ignored in an argument
 * @expire_ms: expiry time; -1 means offsets.retention.minutes after the group became empty
 * @writer: the committer may also write to the topic, so the offset can hold it without a limit
 * @reset: an administrator moves the offset, which keeps @writer and @expire_ms of its predecessor
 * @code: Kafka's error for this offset; the caller sets it beforehand if it has already refused the offset
 */
struct kbr_group_offset {
	struct kbr_str topic;
	u8 topic_id[16];
	s32 partition;
	s64 offset;
	s32 leader_epoch;
	u32 next_epoch;
	struct kbr_str metadata;
	s64 commit_ms;
	s64 expire_ms;
	bool writer;
	bool reset;
	s16 code;
};

/* The end of the year 9999. Without its offsets, a transform would repeat committed output. */
#define KBR_GROUP_EXPIRE_NEVER	253402300799000LL

/* For group_devices.c */
/**
 * kbr_group_set_kind_locked() - claim the group for devices, or release it with KBR_GROUP_NONE
 *
 * Return: 0; -EBUSY if the group has clients or is a share group; -ENODEV if it is dead.
 */
int kbr_group_set_kind_locked(struct kbr_group *group, enum kbr_group_kind kind);

#endif /* _KBR_GROUPS_GROUP_H */
