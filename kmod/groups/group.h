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
 * memory. Share groups (share_group.h) are in the same table and the same topic.
 *
 * Functions that may have to wait take a struct kbr_group_wait. They return
 * false if the caller must wait: it then parks on kbr_group_wait_add() and
 * calls again when it is woken. Results are passed to a callback, which runs
 * with the group's lock held.
 *
 * Lifetime: kref. The table holds one reference until the group is dead
 * (without members and offsets); each waiter, device member and dump holds
 * one. kbr_groups_stop() ends the groups after the broker was marked dead, and
 * answers everything that waits.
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

/** enum kbr_group_kind - what kind of members a group has; CONSUMER, SHARE: it may be empty, or have devices, too */
enum kbr_group_kind { KBR_GROUP_NONE, KBR_GROUP_CLASSIC, KBR_GROUP_DEVICE, KBR_GROUP_CONSUMER, KBR_GROUP_SHARE };

/**
 * enum kbr_group_state - Kafka's states
 *
 * A group of devices is EMPTY or STABLE, one of the consumer group protocol that, ASSIGNING or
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

/** kbr_group_state_name() - as DescribeGroups says it ("PreparingRebalance") */
const char *kbr_group_state_name(enum kbr_group_state state);

/* The broker's groups (group.c, group_log.c) */

/** kbr_groups_start() - the broker's logs are open: load what __consumer_offsets holds, in its own work */
int kbr_groups_start(struct kbr_broker *broker);
/** kbr_groups_stop() - the broker is dead: answer who waits, end all timers and works, forget all groups */
void kbr_groups_stop(struct kbr_broker *broker);
/** kbr_groups_free() - nobody uses the broker any more */
void kbr_groups_free(struct kbr_broker *broker);
/**
 * kbr_groups_topic_told() - what has become of topic @name
 * @err: 0 it is there; else why the controller has not made it
 *
 * Of interest is the one that keeps the groups: they are loaded, or it is asked
 * for again when it is next needed.
 */
void kbr_groups_topic_told(struct kbr_broker *broker, const char *name, int err);
/** kbr_groups_upkeep() - expire offsets, write __consumer_offsets anew where dead bytes exceed live ones */
void kbr_groups_upkeep(struct kbr_broker *broker, s64 now_ms);

/**
 * kbr_groups_ready() - can groups be used?
 * @create: make __consumer_offsets if it is not there
 *
 * Return: 0; -EAGAIN it is being made or loaded: wait on kbr_groups_wait_head()
 * and ask again; -ENOENT it is not there, and @create is not set; -ENODEV the
 * broker stops; else why it could not be made.
 */
int kbr_groups_ready(struct kbr_broker *broker, bool create);
wait_queue_head_t *kbr_groups_wait_head(struct kbr_broker *broker);

/**
 * kbr_group_find_for() - the group of that name
 * @create: make it if it is not there
 * @holder: the client for whom its memory counts, unless it counts for one already
 * @code: out: 0, or Kafka's error: COORDINATOR_LOAD_IN_PROGRESS,
 *	COORDINATOR_NOT_AVAILABLE, INVALID_GROUP_ID (empty, too long),
 *	GROUP_ID_NOT_FOUND, GROUP_MAX_SIZE_REACHED (the broker's memory for groups)
 *
 * Return: a reference, NULL if @code is set.
 */
struct kbr_group *kbr_group_find_for(struct kbr_broker *broker, const struct kbr_str *name,
				     bool create, u16 holder, s16 *code);

/** kbr_group_find() - the same, to look at a group or to manage it */
static inline struct kbr_group *kbr_group_find(struct kbr_broker *broker, const struct kbr_str *name,
					       bool create, s16 *code)
{
	return kbr_group_find_for(broker, name, create, KBR_HOLDER_NONE, code);
}

/** kbr_group_next() - first group with a name after @after (null: of all); a reference or NULL */
struct kbr_group *kbr_group_next(struct kbr_broker *broker, const struct kbr_str *after);
void kbr_group_get(struct kbr_group *group);
void kbr_group_put(struct kbr_group *group);
/** kbr_group_name() - lives as long as the group */
struct kbr_str kbr_group_name(const struct kbr_group *group);

void kbr_group_lock(struct kbr_group *group);
void kbr_group_unlock(struct kbr_group *group);

/**
 * struct kbr_group_info - what a group is, with its lock held
 * @kind: its kind of members
 * @state: its state
 * @generation: its generation, of devices: how often their device group changed
 * @members: how many
 * @devices: how many of them are open devices
 * @offsets: how many are committed
 * @protocol_type: "consumer", "" none
 * @protocol: chosen protocol
 * @leader: member id of the leader
 * @state_ms: when @state was reached (wall clock)
 * @bytes: memory it holds, beside @offsets and their names and metadata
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

/** struct kbr_group_member_info - one member of the classic protocol, with the group's lock held */
struct kbr_group_member_info {
	struct kbr_str id;
	struct kbr_str instance_id;	/* null: a dynamic member */
	struct kbr_str client_id;
	struct kbr_str client_host;
	struct kbr_str metadata;	/* for the chosen protocol */
	struct kbr_str assignment;
	s32 session_timeout_ms;
	s32 rebalance_timeout_ms;
	struct kbr_group_member *at;	/* for kbr_group_member_next_locked() */
	struct kbr_share_member *share;	/* the same in a share group; it has the assignment */
};

/** kbr_group_member_locked() - the @n-th member that is a client; false past the end */
bool kbr_group_member_locked(struct kbr_group *group, unsigned int n,
			     struct kbr_group_member_info *info);
/** kbr_group_member_next_locked() - the one after @info, which was filled since the lock was taken */
bool kbr_group_member_next_locked(struct kbr_group *group, struct kbr_group_member_info *info);

/* Called for a topic that members read */
typedef void (*kbr_group_topic_fn)(void *ctx, const struct kbr_str *topic);

/* Waiting */

#define KBR_GROUP_WAIT_ENTRIES	2

/**
 * struct kbr_group_wait - a request that waits for its group; zeroed before its first use
 * @group: a reference, NULL: nothing is waited for
 * @member: whose request, a reference (join, sync)
 * @seq: which of its requests
 * @topic: __consumer_offsets, a reference if something there is waited for
 * @part: its partition that was appended to, NULL none
 * @last: offset of its last record there
 * @failures: kbr_produce.failures of that append
 * @err: why nothing was appended, 0 if it was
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

/** kbr_group_wait_add() - put up to KBR_GROUP_WAIT_ENTRIES entries on @waiter; ask again after it */
void kbr_group_wait_add(struct kbr_group_wait *wait, struct kbr_waiter *waiter);
/** kbr_group_wait_drop() - give it up: a member that asked here counts as gone away; any state, also zeroed */
void kbr_group_wait_drop(struct kbr_group_wait *wait);

/* The classic protocol (group_classic.c). @now_ms: kbr_clock_mono_ms() */

/** struct kbr_group_id - who asks, as most requests say it */
struct kbr_group_id {
	s32 generation;			/* -1: none; of the consumer group protocol: the member epoch */
	struct kbr_str member_id;
	struct kbr_str instance_id;	/* null: none */
	bool old;			/* the request's version knows no member epochs */
};

/**
 * struct kbr_group_join - a JoinGroup
 * @id: generation does not count; an empty member id: a new member
 * @client_id: of the request's header
 * @client_host: "/192.0.2.1"
 * @protocol_type: "consumer", "connect"
 * @session_timeout_ms: session.timeout.ms
 * @rebalance_timeout_ms: max.poll.interval.ms
 * @id_first: version 4 and later: MEMBER_ID_REQUIRED first
 * @protocols: in order of preference
 * @protocols_count: entries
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
 * struct kbr_group_answer - answer to a JoinGroup or SyncGroup, valid during the call that tells it
 * @code: Kafka's error
 * @generation: join; -1 on error
 * @protocol: chosen protocol
 * @leader: join
 * @member_id: join: the caller's, also with MEMBER_ID_REQUIRED
 * @lead: join: it leads: tell it all members, kbr_group_member_locked(@group)
 * @skip: join: it leads as before, and must not assign anew; old clients are told so by @leader,
 *	which then is its former id
 * @assignment: sync
 * @group: locked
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

/** Told with the group's lock held: copy what is wanted, do not call into the group's unlocked functions */
typedef void (*kbr_group_tell)(void *ctx, const struct kbr_group_answer *answer);

struct kbr_group_assignment {
	struct kbr_str member_id;
	struct kbr_str assignment;
};

/* Offsets (group_offsets.c) */

/**
 * struct kbr_group_offset - one committed offset, in and out
 * @topic: its topic
 * @topic_id: UUID of that; zeros: not known (in: whichever has the name)
 * @partition: its partition
 * @offset: next record to be read
 * @leader_epoch: of the record before it, -1 unknown
 * @metadata: the client's, at most offset.metadata.max.bytes
 * @commit_ms: when (wall clock; in: ignored)
 * @expire_ms: when it ends, -1: offsets.retention.minutes after the group is empty
 * @code: out: Kafka's error of this one; in: not 0: the caller refused it already
 */
struct kbr_group_offset {
	struct kbr_str topic;
	u8 topic_id[16];
	s32 partition;
	s64 offset;
	s32 leader_epoch;
	struct kbr_str metadata;
	s64 commit_ms;
	s64 expire_ms;
	s16 code;
};

/* For group_devices.c */
/**
 * kbr_group_set_kind_locked() - claim it for devices, or give it back (NONE)
 *
 * Return: 0; -EBUSY it has members of the other kind, or is a share group; -ENODEV it is dead.
 */
int kbr_group_set_kind_locked(struct kbr_group *group, enum kbr_group_kind kind);

#endif /* _KBR_GROUPS_GROUP_H */
