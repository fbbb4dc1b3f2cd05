/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Private to kmod/groups; group.h explains groups.
 *
 * group.c		the broker's table of groups, lifetimes, timers
 * group_member.c	members of all protocols
 * group_memory.c	the memory that groups may use
 * group_classic.c	Kafka's classic protocol: members, generations
 * group_consumer.c	the consumer group protocol; group_consumer.h lists its files
 * group_offsets.c	committed offsets
 * group_txn.c		offsets that are committed in transactions
 * group_expiry.c	the end of offsets, and what is kept of those of deleted topics
 * group_log.c		__consumer_offsets: what a load finds there, appends, rewriting
 * group_lead.c		who coordinates a group
 * group_event.c	events about groups
 * share_group.c	share groups; share_group.h lists their files
 */
#ifndef _KBR_GROUPS_GROUP_INTERNAL_H
#define _KBR_GROUPS_GROUP_INTERNAL_H

#include <linux/kref.h>
#include <linux/list.h>
#include <linux/mutex.h>
#include <linux/rbtree.h>
#include <linux/wait.h>
#include <linux/workqueue.h>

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
 * @broker: its broker; valid until it is STOPPED
 * @coord: __consumer_offsets; its lock guards @tree and @count
 * @tree: groups by name
 * @count: of them
 * @txns_lock: guards @txns
 * @txns: struct kbr_group_txn of all groups
 * @bytes: memory that groups hold
 * @member_bytes: of that, what their members hold
 * @member_holdings: @member_bytes by client
 * @offset_holdings: the rest of @bytes by client
 * @matching: heartbeats that match regular expressions now, by the holder of their group
 * @promises: entries of all kbr_group.promised
 * @kept: entries of all kbr_group.kept
 * @topics: counts topics of the broker that came, went or grew
 * @checked_ms: when offsets were last looked at for their expiry (upkeep)
 * @news_lock: guards @news and @silent
 * @news: groups that changed and were not told of, a reference each
 * @tell: tells of them
 * @silent: the broker stops: nobody is told any more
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
	spinlock_t news_lock;
	struct list_head news;
	struct work_struct tell;
	bool silent;
};

/**
 * struct kbr_group - one group; what is not said otherwise is guarded by @lock
 * @ref: kref
 * @node: in kbr_groups.tree (kbr_coord.lock)
 * @groups: a reference
 * @lock: mutex
 * @wait: woken when requests that wait for the group should ask again
 * @name: its name, owned
 * @partition: of __consumer_offsets
 * @kind: enum kbr_group_kind
 * @state: enum kbr_group_state; DEAD: not in the table any more
 * @generation: rises with each rebalance
 * @protocol_type: owned, null none
 * @protocol: chosen one, owned, null none
 * @leader: member, no reference: it is in @members
 * @members: of the classic protocol, in order of joining
 * @members_count: of them
 * @promised: ids that were given to members that have not joined yet
 * @promised_count: of them
 * @loading: its members come from the disk
 * @state_ms: when it came to @state (wall clock)
 * @rebalance_end: when the join phase ends at the latest (monotonic)
 * @delay_end: while the first members are waited for: the latest @rebalance_end
 * @sync_end: when who has not synced is thrown out; KBR_GROUP_NEVER: all have
 * @timer: its next deadline
 * @timer_at: when @timer runs, KBR_GROUP_NEVER it does not
 * @offsets: struct kbr_group_entry by topic and partition
 * @offsets_count: of them
 * @kept: the same of deleted topics that may come back; see group_expiry.c
 * @hidden: nothing else is left of it, and nobody is shown such a group
 * @txns: struct kbr_group_txn: offsets that wait for the end of a transaction
 * @pending: appended and not known to be on disk, oldest first
 * @storing: number of the pending record that the members' SyncGroup waits for, 0 none
 * @seq: number of the last pending one
 * @record: offset of the newest group record, -1 none
 * @record_bytes: its size
 * @memory_lock: guards changes of @bytes, @member_bytes and @holder
 * @bytes: memory accounted to it in kbr_groups.bytes
 * @member_bytes: of that, what its members hold
 * @holder: the client for whom that counts (READ_ONCE without @lock)
 * @consumer: what it has as a group of the consumer group protocol, or what that left; or NULL
 * @share: what it has as a share group, or NULL
 * @devsets: struct kbr_devset: topics that devices of the group read
 * @devices: such devices
 * @news: in kbr_groups.news (its news_lock)
 * @told: somebody was told that there is such a group (kbr_groups.tell alone; or
 *	before it is found)
 * @over: likewise, that there is none any more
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
 * struct kbr_group_member - a client that is a member
 * @ref: kref: the group's list and each waiting request
 * @group: its group, which these hold, too
 * @node: in kbr_group.members, or .promised
 * @id: owned, as all of the texts
 * @instance_id: null: a dynamic member
 * @client_id: of its client
 * @client_host: of its client
 * @session_timeout_ms: without a sign of life
 * @rebalance_timeout_ms: for it to rejoin
 * @deadline: when its session ends (monotonic)
 * @protocols: as it named them; their texts follow in the same allocation
 * @protocols_count: entries
 * @assignment: owned
 * @seq: number of its newest JoinGroup or SyncGroup that waits
 * @fenced: the last one of them that a former self of a static member asked
 * @former: static: its id before, while its new one is being stored; else null
 * @storing: number of the pending record with its new id, 0 none
 * @joining: it waits for the end of the join phase
 * @syncing: it waits for its assignment
 * @synced: it has asked for its assignment in this generation
 * @fresh: it never got an answer to a JoinGroup
 * @code: once it is out: what its requests are answered
 * @consumer: what it has in a group of the consumer group protocol, or NULL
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
 * @refs: offsets
 * @len: of @text
 * @read: while offsets expire: members read the topic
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
 * @topic: its topic
 * @topic_id: UUID of that: it means nothing to another one of the name; zeros: not known
 * @offset: -1: a tombstone, which is only ever pending
 * @commit_ms: when
 * @expire_ms: when it ends, -1: by the broker's configs
 * @record: offset of its record in __consumer_offsets
 * @record_bytes: size of that
 * @partition: its partition
 * @leader_epoch: -1 unknown
 * @metadata_len: bytes of @metadata
 * @marked: a pending commit replaces it (while its partition is written anew)
 * @metadata: the client's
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
	u32 metadata_len;
	bool marked;
	char metadata[];
};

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
 * @ending: while its marker is being told of (kbr_groups.txns_lock)
 * @group: the group, which frees it
 * @producer_id: whose transaction
 * @first: offset of its first record, 0 if it was loaded
 * @pendings: entries of kbr_group.pending that point to it
 * @spare: memory for its end, or NULL
 * @entries: offsets that are on disk, in the order of their records
 * @held: the same by topic and partition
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
 * @seq: its number in the group
 * @last: offset of its last record
 * @failures: kbr_produce.failures of the append
 * @entries: offsets in it
 * @has_group: a group record is in it, too
 * @group_record: offset of that
 * @group_bytes: its size; 0: a tombstone
 * @has_consumer: records of the consumer group protocol are in it, too
 * @txn: the transaction that it is a part of, or ends; or NULL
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

/** enum kbr_group_put - whether an append has the group's record, too, and how */
enum kbr_group_put {
	KBR_GROUP_PUT_NONE,
	KBR_GROUP_PUT_FULL,	/* with all members */
	KBR_GROUP_PUT_BARE,	/* without: after a load they must rejoin */
	KBR_GROUP_PUT_DEAD,	/* a tombstone */
};

/* group.c */
static inline bool kbr_group_str_same(const struct kbr_str *a, const struct kbr_str *b)
{
	return !kbr_str_cmp(a, b);
}

/** enum kbr_group_lookup - what a caller wants of the table of groups */
enum kbr_group_lookup {
	KBR_GROUP_FIND,		/* a group that this broker coordinates */
	KBR_GROUP_CREATE,	/* the same, and create it if there is none */
	KBR_GROUP_LOAD,		/* find or create one of a partition that is being loaded */
};

/** kbr_group_get_in() - the group @name with a reference, or NULL and Kafka's error in @code */
struct kbr_group *kbr_group_get_in(struct kbr_groups *groups, const struct kbr_str *name,
				   enum kbr_group_lookup how, u16 holder, s16 *code);
/** kbr_group_next_any() - kbr_group_next() that finds hidden groups, too */
struct kbr_group *kbr_group_next_any(struct kbr_groups *groups, const struct kbr_str *after);
/**
 * kbr_group_vacant() - does nothing say that there is such a group?
 * @kept: the offsets of a deleted topic do; otherwise only if the topic has come back
 */
bool kbr_group_vacant(struct kbr_group *group, bool kept);
bool kbr_group_vacant_locked(struct kbr_group *group, bool kept);
/** kbr_group_show_locked() - it is no longer hidden */
void kbr_group_show_locked(struct kbr_group *group);
/** kbr_group_arm_locked() - have the timer run at the group's next deadline */
void kbr_group_arm_locked(struct kbr_group *group, s64 now);
void kbr_group_set_state_locked(struct kbr_group *group, enum kbr_group_state state);
/** kbr_group_wake_locked() - who waits for the group should ask again */
void kbr_group_wake_locked(struct kbr_group *group);
/** kbr_group_member_tell_locked() - what is told of a member */
void kbr_group_member_tell_locked(const struct kbr_group *group,
				  const struct kbr_group_member *member,
				  struct kbr_group_member_info *info);
/** kbr_group_end() - it was taken out of the table: @code to who waits; drops the table's reference */
void kbr_group_end(struct kbr_group *group, s16 code);
/** kbr_groups_of() - NULL while @broker starts. Once a caller has seen it set, it may read the field itself. */
static inline struct kbr_groups *kbr_groups_of(const struct kbr_broker *broker)
{
	return smp_load_acquire(&broker->groups);	/* pairs with kbr_groups_start() */
}

/** kbr_groups_stopped() - the broker ends: everything is answered now */
static inline bool kbr_groups_stopped(const struct kbr_groups *groups)
{
	return kbr_coord_stopped(&groups->coord);
}

#endif /* _KBR_GROUPS_GROUP_INTERNAL_H */
