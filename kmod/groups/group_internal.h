/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Private to kmod/groups; group.h explains groups.
 *
 * group.c		the broker's table of groups, lifetimes, timers
 * group_member.c	members of all protocols
 * group_memory.c	the memory that groups may use
 * group_config.c	the configs of groups, with their table in group_config_table.c
 * group_classic.c	Kafka's classic protocol: members, generations
 * group_consumer.c	the consumer group protocol; group_consumer.h lists its files
 * group_offsets.c	committed offsets
 * group_txn.c		offsets that are committed in transactions
 * group_expiry.c	expiry of offsets, and retention of deleted topics' offsets
 * group_log.c		__consumer_offsets: loading and appending
 * group_lead.c		which broker coordinates a group
 * group_event.c	events about groups
 * share/group.c	share groups; share/group.h lists their files
 */
#ifndef _KBR_GROUPS_GROUP_INTERNAL_H
#define _KBR_GROUPS_GROUP_INTERNAL_H

#include <linux/kref.h>
#include <linux/list.h>
#include <linux/math64.h>
#include <linux/mutex.h>
#include <linux/rbtree.h>
#include <linux/wait.h>
#include <linux/workqueue.h>

#include "base/clock.h"
#include "broker/partition.h"
#include "broker/topic.h"
#include "codec/kafka_error.h"
#include "codec/proto/consumer_record.h"
#include "codec/proto/group_record.h"
#include "codec/record.h"
#include "coord/coord.h"
#include "groups/group.h"

struct kbr_consumer;
struct kbr_consumer_member;
struct kbr_share_group;

/* No deadline */
#define KBR_GROUP_NEVER		S64_MAX

/**
 * struct kbr_groups - the groups of a broker
 * @ref: kref: the broker and each group hold one
 * @broker: the owning broker; valid until @coord is STOPPED
 * @coord: coordinator state for __consumer_offsets; its lock guards @tree and @count
 * @tree: groups by name
 * @count: number of groups
 * @txns_lock: guards @txns
 * @txns: struct kbr_group_txn of all groups
 * @bytes: memory that groups hold
 * @member_bytes: the part of @bytes that members hold
 * @member_holdings: @member_bytes by client
 * @offset_holdings: the rest of @bytes by client
 * @matching: number of heartbeats that are matching regular expressions, indexed by kbr_group.holder (a client)
 * @promises: number of pending members (KIP-394) in all groups
 * @kept: number of offsets of deleted topics that all groups keep for an undelete
 * @topics: change counter, incremented when a topic is created, deleted or gets more partitions
 * @checked_ms: when the broker's periodic work last checked for expired offsets
 * @oldest_ms: since when the oldest offset that only its record keeps was idle, in that check
 * @evict_ms: in that check, such offsets expire if they were idle since before this time
 * @news_lock: guards @news and @silent
 * @news: changed groups whose events are not raised yet; holds a reference to each
 * @tell: work item that raises the events for @news
 * @silent: the broker is stopping, so no more events are raised
 */
struct kbr_groups {
	struct kref ref;
	struct kbr_broker *broker;
	struct kbr_coord coord;
	struct rb_root tree;
	unsigned int count;
	spinlock_t txns_lock;
	struct list_head txns;
	atomic64_t bytes;
	atomic64_t member_bytes;
	struct kbr_client_memory member_holdings;
	struct kbr_client_memory offset_holdings;
	atomic_t matching[KBR_HOLDERS];
	atomic_t promises;
	atomic_t kept;
	atomic_t topics;
	s64 checked_ms;
	s64 oldest_ms;
	s64 evict_ms;
	spinlock_t news_lock;
	struct list_head news;
	struct work_struct tell;
	bool silent;
};

/**
 * struct kbr_group - one group; @lock guards the fields unless noted otherwise
 * @ref: kref
 * @node: in kbr_groups.tree (kbr_coord.lock)
 * @groups: a reference to the broker's table
 * @lock: mutex
 * @wait: woken when waiting requests should check their result again
 * @name: group name, owned
 * @partition: the partition of __consumer_offsets that stores the group
 * @kind: enum kbr_group_kind
 * @state: enum kbr_group_state; DEAD once the group is removed from the table
 * @generation: rises with each rebalance
 * @protocol_type: owned; null if there is none
 * @protocol: the chosen protocol, owned; null if there is none
 * @leader: points into @members, without a reference
 * @members: struct kbr_group_member in order of joining
 * @members_count: length of @members
 * @promised: pending members, which got an id but have not joined with it yet (KIP-394)
 * @promised_count: length of @promised
 * @loading: the members are being loaded from the log
 * @state_ms: when the group entered @state (wall clock)
 * @rebalance_end: when the join phase ends at the latest (monotonic)
 * @delay_end: upper bound of @rebalance_end during the initial rebalance delay, otherwise 0
 * @sync_end: when members that sent no SyncGroup are removed; KBR_GROUP_NEVER if all have sent it
 * @timer: runs at the group's next deadline
 * @timer_at: when @timer runs; KBR_GROUP_NEVER if it is not armed
 * @offsets: struct kbr_group_entry by topic and partition
 * @offsets_count: number of @offsets
 * @kept: offsets of deleted topics that may be undeleted; see group_expiry.c
 * @hidden: the group has only @kept offsets, so it is not listed
 * @txns: struct kbr_group_txn: offsets that wait for the end of a transaction
 * @pending: appends that are not known to be on disk, oldest first
 * @storing: sequence number of the pending append that SyncGroup requests wait for, or 0
 * @seq: sequence number of the last append
 * @record: offset of the newest group record, or -1
 * @record_bytes: size of that record
 * @memory_lock: guards changes of @bytes, @member_bytes and @holder
 * @bytes: the group's share of kbr_groups.bytes
 * @member_bytes: the part of @bytes that the members hold
 * @holder: the client that is charged for @bytes (READ_ONCE without @lock)
 * @consumer: state of the consumer group protocol, kept until its records are deleted; or NULL
 * @share: state of a share group, or NULL
 * @devsets: list of struct kbr_devset, one for each topic that the group reads through /dev files
 * @devices: number of open /dev files that read as part of the group
 * @news: in kbr_groups.news while an event about the group is queued (kbr_groups.news_lock)
 * @told: the group was announced by an event, or was loaded and needs none (only kbr_groups.tell writes it once
 *	the group can be found)
 * @over: the group was last reported as deleted or hidden (same access rule as @told)
 */
struct kbr_group {
	struct kref ref;
	struct rb_node node;
	struct kbr_groups *groups;
	struct mutex lock;
	wait_queue_head_t wait;
	struct kbr_str name;
	u32 partition;
	enum kbr_group_kind kind;
	enum kbr_group_state state;
	s32 generation;
	struct kbr_str protocol_type;
	struct kbr_str protocol;
	struct kbr_group_member *leader;
	struct list_head members;
	unsigned int members_count;
	struct list_head promised;
	unsigned int promised_count;
	bool loading;
	s64 state_ms;
	s64 rebalance_end;
	s64 delay_end;
	s64 sync_end;
	struct delayed_work timer;
	s64 timer_at;
	struct rb_root offsets;
	unsigned int offsets_count;
	struct rb_root kept;
	bool hidden;
	struct list_head txns;
	struct list_head pending;
	u32 storing;
	u32 seq;
	s64 record;
	u32 record_bytes;
	spinlock_t memory_lock;
	size_t bytes;
	size_t member_bytes;
	u16 holder;
	struct kbr_consumer *consumer;
	struct kbr_share_group *share;
	struct list_head devsets;
	unsigned int devices;
	struct list_head news;
	bool told;
	bool over;
};

/**
 * struct kbr_group_member - a member of a classic or consumer group
 * @ref: kref: the group's list and each waiting request
 * @group: the member's group; every holder of @ref also keeps the group alive
 * @node: in kbr_group.members, or .promised
 * @id: member id; owned, like all strings here
 * @instance_id: null for a dynamic member
 * @client_id: client.id of the client
 * @client_host: address of the client
 * @session_timeout_ms: how long the member may go without a heartbeat
 * @rebalance_timeout_ms: how long the member may take to rejoin
 * @deadline: when the session expires (monotonic)
 * @protocols: the protocols from its JoinGroup; their strings follow in the same allocation
 * @protocols_count: number of @protocols
 * @assignment: the member's encoded assignment, as SyncGroup returns it; owned
 * @seq: sequence number of the member's newest waiting JoinGroup or SyncGroup
 * @fenced: requests up to this @seq came from an earlier instance of the static member, and are fenced
 * @former: a static member's previous id while the new id is being stored; otherwise null
 * @storing: sequence number of the pending append that its JoinGroup waits for, or 0
 * @joining: the member waits for the end of the join phase
 * @syncing: the member waits for its assignment
 * @synced: the member has sent SyncGroup in this generation
 * @fresh: the member has never received a JoinGroup response
 * @code: Kafka's error for the member's waiting request, for example after its removal
 * @consumer: state of the consumer group protocol, or NULL
 */
struct kbr_group_member {
	struct kref ref;
	struct kbr_group *group;
	struct list_head node;
	struct kbr_str id;
	struct kbr_str instance_id;
	struct kbr_str client_id;
	struct kbr_str client_host;
	s32 session_timeout_ms;
	s32 rebalance_timeout_ms;
	s64 deadline;
	struct kbr_group_protocol *protocols;
	unsigned int protocols_count;
	struct kbr_str assignment;
	u32 seq;
	u32 fenced;
	struct kbr_str former;
	u32 storing;
	bool joining;
	bool syncing;
	bool synced;
	bool fresh;
	s16 code;
	struct kbr_consumer_member *consumer;
};

/**
 * struct kbr_group_text - name of a topic, shared by a group's offsets, accounted once
 * @refs: number of offsets that use the name
 * @len: length of @text
 * @read: scratch flag for expiry: members subscribe to the topic
 */
struct kbr_group_text {
	u32 refs;
	u32 len;
	bool read;
	char text[];
};

/**
 * struct kbr_group_entry - a committed offset, or one that is pending
 * @node: in kbr_group.offsets or .kept, or in kbr_group_txn.held
 * @list: in kbr_group_pending.entries
 * @topic: topic name
 * @topic_id: the topic's UUID, so that a recreated topic does not inherit the offset; zeros if unknown
 * @offset: the committed offset; -1 marks a tombstone, which is only ever pending
 * @commit_ms: commit time
 * @expire_ms: expiry time; -1 if the broker's configs decide
 * @record: offset of its record in __consumer_offsets
 * @record_bytes: size of that record
 * @partition: partition number
 * @leader_epoch: -1 if unknown
 * @next_epoch: see group_truncation.c; 0 if unknown
 * @writer: see struct kbr_group_offset
 * @overtaken: the partition's leader has reported a log start above @offset
 * @used_minute: kbr_group_minute() when the offset was committed or loaded, or retention last found
 *	a member that subscribes to its topic
 * @metadata_len: bytes of @metadata
 * @metadata: the client's metadata
 */
struct kbr_group_entry {
	struct rb_node node;
	struct list_head list;
	struct kbr_group_text *topic;
	u8 topic_id[16];
	s64 offset;
	s64 commit_ms;
	s64 expire_ms;
	s64 record;
	u32 record_bytes;
	s32 partition;
	s32 leader_epoch;
	u32 next_epoch;
	bool writer;
	bool overtaken;
	u16 used_minute;
	u32 metadata_len;
	char metadata[];
};

/** kbr_group_minute() - the monotonic time in minutes, which wraps after 45 days */
static inline u16 kbr_group_minute(void)
{
	return div_s64(kbr_clock_mono_ms(), 60 * MSEC_PER_SEC);
}

/** enum kbr_group_txn_end - does an append end a transaction? */
enum kbr_group_txn_end {
	KBR_GROUP_TXN_GOES_ON,
	KBR_GROUP_TXN_COMMIT,
	KBR_GROUP_TXN_ABORT,
};

/**
 * struct kbr_group_txn - offsets of a group that wait for the end of a producer's transaction
 * @node: in kbr_group.txns
 * @all: in kbr_groups.txns (its lock)
 * @ending: in a temporary list while the transaction's marker is processed (kbr_groups.txns_lock)
 * @group: the owning group
 * @producer_id: the transaction's producer
 * @first: offset of its first record, 0 if it was loaded
 * @pendings: number of entries in kbr_group.pending that point to this transaction
 * @spare: preallocated pending entry for the marker, or NULL
 * @entries: offsets that are on disk, in the order of their records
 * @held: @entries indexed by topic and partition
 */
struct kbr_group_txn {
	struct list_head node;
	struct list_head all;
	struct list_head ending;
	struct kbr_group *group;
	s64 producer_id;
	s64 first;
	unsigned int pendings;
	struct kbr_group_pending *spare;
	struct list_head entries;
	struct rb_root held;
};

/**
 * struct kbr_group_pending - records of one append, not known to be on disk
 * @node: in kbr_group.pending
 * @seq: the append's sequence number in the group
 * @last: offset of its last record
 * @failures: the partition's count of failed syncs at the time of the append (kbr_produce.failures)
 * @entries: the offsets in the append
 * @has_group: the append includes a group record
 * @group_record: offset of the group record
 * @group_bytes: size of the group record, 0 for a tombstone
 * @has_consumer: the append includes records of the consumer group protocol
 * @txn: the transaction that the append belongs to or ends, or NULL
 * @end: enum kbr_group_txn_end
 */
struct kbr_group_pending {
	struct list_head node;
	u32 seq;
	s64 last;
	u32 failures;
	struct list_head entries;
	bool has_group;
	s64 group_record;
	u32 group_bytes;
	bool has_consumer;
	struct kbr_group_txn *txn;
	u8 end;
};

/** enum kbr_group_put - whether an append includes the group record, and in which form */
enum kbr_group_put {
	KBR_GROUP_PUT_NONE,
	KBR_GROUP_PUT_FULL,	/* with all members */
	KBR_GROUP_PUT_BARE,	/* without members, so they must rejoin after a load */
	KBR_GROUP_PUT_DEAD,	/* a tombstone */
};

/* group.c */
static inline bool kbr_group_str_same(const struct kbr_str *a, const struct kbr_str *b)
{
	return !kbr_str_cmp(a, b);
}

/** enum kbr_group_lookup - how kbr_group_get_in() looks up a group */
enum kbr_group_lookup {
	KBR_GROUP_FIND,		/* find a group that this broker coordinates */
	KBR_GROUP_CREATE,	/* find or create such a group */
	KBR_GROUP_LOAD,		/* find or create a group while its partition is being loaded */
};

/** kbr_group_get_in() - the group @name with a reference, or NULL and Kafka's error in @code */
struct kbr_group *kbr_group_get_in(struct kbr_groups *groups, const struct kbr_str *name,
				   enum kbr_group_lookup how, u16 holder, s16 *code);
/** kbr_group_next_any() - like kbr_group_next(), but also finds groups that have only offsets of deleted topics */
struct kbr_group *kbr_group_next_any(struct kbr_groups *groups, const struct kbr_str *after);
/**
 * kbr_group_vacant() - check whether a group has no members, offsets or records, and so counts as nonexistent
 * @kept: if true, any offset saved from a deleted topic makes the group exist; if false, only those of undeleted
 *	topics do
 */
bool kbr_group_vacant(struct kbr_group *group, bool kept);
bool kbr_group_vacant_locked(struct kbr_group *group, bool kept);
/** kbr_group_show_locked() - list a group again that was hidden because it had only offsets of deleted topics */
void kbr_group_show_locked(struct kbr_group *group);
/** kbr_group_arm_locked() - have the timer run at the group's next deadline */
void kbr_group_arm_locked(struct kbr_group *group, s64 now);
void kbr_group_set_state_locked(struct kbr_group *group, enum kbr_group_state state);
/** kbr_group_wake_locked() - wake the requests that wait for the group */
void kbr_group_wake_locked(struct kbr_group *group);
/** kbr_group_member_tell_locked() - describe @member in @info */
void kbr_group_member_tell_locked(const struct kbr_group *group,
				  const struct kbr_group_member *member,
				  struct kbr_group_member_info *info);
/** kbr_group_end() - end a group that has left the table: fail waiters with @code, drop the table's reference */
void kbr_group_end(struct kbr_group *group, s16 code);
/**
 * kbr_groups_of() - the broker's groups, or NULL during startup; once non-NULL, @broker->groups may be read directly
 */
static inline struct kbr_groups *kbr_groups_of(const struct kbr_broker *broker)
{
	return smp_load_acquire(&broker->groups);	/* pairs with kbr_groups_start() */
}

/** kbr_groups_stopped() - true once the broker is stopping, so that no request may wait any more */
static inline bool kbr_groups_stopped(const struct kbr_groups *groups)
{
	return kbr_coord_stopped(&groups->coord);
}

#endif /* _KBR_GROUPS_GROUP_INTERNAL_H */
