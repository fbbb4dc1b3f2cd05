/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * A device group: the open devices that read one topic as one consumer group.
 * It decides which member reads which partition, and knows up to where each
 * partition was consumed.
 *
 * Every open of /dev/kbroker/<topic>/@<group> is a member. The partitions are divided evenly among the members, and
 * as few as possible move when a member joins or leaves. Records that a read returned are "given" until the member
 * reads again or commits; then they are "counted". A partition moves at once, without any action of its owner,
 * unless it has given records or its owner is inside a read; in those cases it moves once the records are counted
 * and the read has ended. A member that leaves gives up all its partitions, and the new owners read its uncounted
 * records again.
 *
 * If the group has Kafka clients, too, the device group divides only some of the partitions; see devgroup_mixed.c.
 *
 * Locks, outer to inner: kbr_devgroup.commit_lock (mutex: commits reach the group in
 * order), kbr_devgroup.lock (mutex: members and the plan for the partitions),
 * kbr_group.lock, kbr_devgroup_member.lock (spinlock), kbr_partition.wait. A read
 * takes its own member's spinlock twice, and no other lock unless something
 * changed. The locks of front ends are outer to all of these.
 *
 * In a cluster a group that is read on several nodes has two kinds of device groups. Each node has a local group:
 * its members are the devices of that node, and it has the partitions that the group's coordinator granted to the
 * node. The coordinator has the leading group: its members are the nodes, weighted by their number of devices, and
 * a partition moves to another node when its node reports that it has released it. See devgroup_cluster.h.
 */
#ifndef _KBR_DEVGROUPS_DEVGROUP_H
#define _KBR_DEVGROUPS_DEVGROUP_H

#include <linux/kref.h>
#include <linux/list.h>
#include <linux/llist.h>
#include <linux/mutex.h>
#include <linux/sched.h>
#include <linux/spinlock.h>
#include <linux/types.h>
#include <linux/wait.h>
#include <linux/workqueue.h>

#include "broker/topic.h"
#include "groups/group_devices.h"

struct kbroker_progress;
struct kbr_group;
struct kbr_devgroup;
struct kbr_devgroup_lead;
struct kbr_devgroup_member;
struct kbr_devgroup_local;

/**
 * struct kbr_devgroup_part - one partition of a device group
 * @dg: its device group
 * @part: the partition; its topic is held by the device group
 * @wait: entry in @part's wait queue, which forwards wakeups to @owner
 * @owner: the member that reads the partition, or NULL; changed under kbr_devgroup.lock, the old owner's lock
 *	and the lock of @part's wait queue
 * @target: the member that the partition moves to as soon as possible, or NULL (kbr_devgroup.lock)
 * @moves: how often the partition got an owner (kbr_devgroup.lock) or was rewound to its consumed offset (owner's
 *	lock); stable during the owner's read
 * @given: in the owner's @given list while records were read (given) but do not count as consumed yet
 * @next: offset of the next record to be given (the owner, inside a read)
 * @counted: offset up to which records were consumed, -1 if not started (owner's lock; READ_ONCE)
 * @stored: the last position that is known to be on disk (commit_lock); at a node, or
 *	one that was given up (kbr_devgroup.lock)
 * @share: whether devices or Kafka clients have the partition (changed under commit_lock and kbr_devgroup.lock)
 * @dirty: in kbr_devgroup.dirty
 * @flags: KBR_DEVGROUP_PART_*
 * @grant: in a cluster, the number of the grant under which the node has the partition, or 0
 *	(kbr_devgroup.lock, like the following fields)
 * @wanted: in a cluster, the coordinator wants the partition back
 * @let_go: at a node, the node has released the partition
 * @returned: at a node: the coordinator has acknowledged @let_go, so the node's reports (STATE) omit the partition
 * @revoked: at a node, the coordinator has ended @grant, and ignores its positions
 * @told: at a node, the last position that it has asked to have stored
 * @told_in: at a node, the sequence of the first STATE with @told
 * @seen: sequence of the last STATE that listed the partition (coordinator) or reported its release (node)
 * @reader: at the coordinator, the index of the node's member that reads the partition, or -1
 * @committing: a transaction of its owner is committing records of it (devgroup_txn.h)
 * @pending: the highest position that waits for the end of its transaction, or 0
 *	(devgroup_pending.h; changed under commit_lock too)
 * @lasting: a transaction has stored a position, so its offsets never expire (commit_lock)
 */
struct kbr_devgroup_part {
	struct kbr_devgroup *dg;
	struct kbr_partition *part;
	wait_queue_entry_t wait;
	struct kbr_devgroup_member *owner;
	struct kbr_devgroup_member *target;
	u32 moves;
	struct list_head given;
	s64 next;
	s64 counted;
	s64 stored;
	u8 share;
	struct llist_node dirty;
	unsigned long flags;
	u64 grant;
	bool wanted;
	bool let_go;
	bool returned;
	bool revoked;
	s64 told;
	u64 told_in;
	u64 seen;
	s32 reader;
	bool committing;
	s64 pending;
	bool lasting;
};

#define KBR_DEVGROUP_PART_DIRTY	0	/* the part is in kbr_devgroup.dirty */

/**
 * struct kbr_devgroup_loan - a read whose consumer reports each consumed record in a shared page (devgroup_progress.h)
 * @page: the shared page in which the member reports its position
 * @sp: the partition until the loan is taken back, also after the end of the device group
 * @counted: offset up to which records were counted; initially the start of the read
 * @end: end offset of the read
 * @recalled: the broker has set the flag in @page that asks the member to call read() again
 */
struct kbr_devgroup_loan {
	struct kbroker_progress *page;
	struct kbr_devgroup_part *sp;
	s64 counted;
	s64 end;
	bool recalled;
};

/**
 * enum kbr_devgroup_txn_step - how a member's reads count
 * @KBR_DEVGROUP_TXN_NONE: outside of a transaction, each read counts the one before
 * @KBR_DEVGROUP_TXN_OPEN: they count if the member's transaction commits
 * @KBR_DEVGROUP_TXN_SEALED: its transaction is ending or has ended, and it cannot read
 */
enum kbr_devgroup_txn_step {
	KBR_DEVGROUP_TXN_NONE,
	KBR_DEVGROUP_TXN_OPEN,
	KBR_DEVGROUP_TXN_SEALED,
};

/**
 * struct kbr_devgroup_txn - a member's link to its transaction
 * @lost: called under the member's lock when it loses records that the transaction has consumed
 */
struct kbr_devgroup_txn {
	void (*lost)(struct kbr_devgroup_txn *link);
};

/**
 * struct kbr_devgroup_member - one open device of a group
 * @dg: its device group; a reference
 * @node: in kbr_devgroup.members
 * @wait: the member sleeps here until records arrive or the device group changes
 * @lock: guards @given, @begun, @lent, @loan, @busy, @wanted, @changed and @stale
 * @given: partitions with records that were read (given) but do not count as consumed yet
 * @begun: the partition of a partially read record, or NULL
 * @lent: the part in @given that @loan refers to, or NULL (READ_ONCE)
 * @loan: the read whose progress the member reports in a shared page; valid while @lent is set
 * @busy: the member is inside a read, so its partitions cannot move and only the reader may access @given
 * @wanted: one of the member's partitions must move as soon as possible
 * @changed: the member has gained or lost partitions since it last checked
 * @stale: the member exceeded its poll interval and lost its partitions, and no read has reported that yet
 * @uncounted: a position that the next commit was to store may be lost (READ_ONCE)
 * @away: the member gets no partitions, because it is stale, is leaving or has no weight (kbr_devgroup.lock)
 * @notify: the member must be woken (kbr_devgroup.lock)
 * @proxy: the member represents a node at the coordinator
 * @writer: the opener may also write to the topic
 * @weight: number of devices that the member represents (kbr_devgroup.lock)
 * @has: number of partitions that have this member as target (kbr_devgroup.lock)
 * @quota: number of partitions that the member should have (kbr_devgroup.lock)
 * @owned: number of partitions that the member owns (kbr_devgroup.lock)
 * @index: in a cluster, the member's position in the list last sent to the coordinator (kbr_devgroup.lock)
 * @generation: how often the member's partitions have changed (READ_ONCE)
 * @poll_ms: poll interval: how long given records may stay uncounted, 0 for no limit (READ_ONCE)
 * @read_at: time of the last read, in jiffies
 * @poll_work: collects the progress of @loan, and enforces @poll_ms
 * @txn_step: enum kbr_devgroup_txn_step (changed under @lock and kbr_devgroup.lock; READ_ONCE)
 * @txn: the member's transaction, or NULL (@lock)
 * @pid: thread group id of the opener, in the initial pid namespace
 * @comm: process name of the opener
 */
struct kbr_devgroup_member {
	struct kbr_devgroup *dg;
	struct list_head node;
	wait_queue_head_t wait;
	spinlock_t lock;
	struct list_head given;
	struct kbr_devgroup_part *begun;
	struct kbr_devgroup_part *lent;
	struct kbr_devgroup_loan loan;
	bool busy;
	bool wanted;
	bool changed;
	bool stale;
	bool uncounted;
	bool away;
	bool notify;
	bool proxy;
	bool writer;
	unsigned int weight;
	unsigned int has;
	unsigned int quota;
	unsigned int owned;
	unsigned int index;
	u64 generation;
	u32 poll_ms;
	unsigned long read_at;
	struct delayed_work poll_work;
	u8 txn_step;
	struct kbr_devgroup_txn *txn;
	pid_t pid;
	char comm[TASK_COMM_LEN];
};

/**
 * struct kbr_devgroup - a device group: the open /dev files that read one topic as one consumer group
 * @ref: kref, held by each member and each commit in progress
 * @topic: a reference
 * @lock: guards the members, and the owner and target of each part
 * @members: struct kbr_devgroup_member
 * @members_count: length of @members
 * @parts: one per partition, allocated separately because lists and members point to them
 * @count: entries of @parts (READ_ONCE)
 * @dirty: partitions whose consumed offset was not appended to __consumer_offsets yet
 * @group: a reference to the consumer group; NULL if positions are not stored here
 * @devset: links the device group into @group (group's lock)
 * @sharing: the group has clients, or some partitions still belong to clients (@lock)
 * @share_ms: current backoff while a partition is handed to or from a client (@commit_lock)
 * @commit_lock: ensures that positions are appended in the order in which they were collected
 * @commits: commits that are not known to be on disk, oldest first (@commit_lock)
 * @has_pending: a part may have a pending position (@commit_lock)
 * @commit: work that commits the counted positions and completes @commits; holds a reference while queued
 * @commit_soon: optional callback for when @dirty becomes non-empty (any context)
 * @settled: optional callback for when partitions may have moved (@lock held)
 * @local: state of a local group at a cluster node, or NULL
 * @lead: state of the leading group at the coordinator, or NULL
 * @grants: at the coordinator, its epoch as the upper half of each &struct kbr_devgroup_part.grant
 * @writer: a member that may also write to the topic has joined (READ_ONCE)
 * @ended: the device group has stopped, so no more records count as consumed (READ_ONCE; set under @lock)
 */
struct kbr_devgroup {
	struct kref ref;
	struct kbr_topic *topic;
	struct mutex lock;
	struct list_head members;
	unsigned int members_count;
	struct kbr_devgroup_part **parts;
	unsigned int count;
	struct llist_head dirty;
	struct kbr_group *group;
	struct kbr_devset devset;
	bool sharing;
	unsigned int share_ms;
	struct mutex commit_lock;
	struct list_head commits;
	bool has_pending;
	struct delayed_work commit;
	void (*commit_soon)(struct kbr_devgroup *dg);
	void (*settled)(struct kbr_devgroup *dg);
	struct kbr_devgroup_local *local;
	struct kbr_devgroup_lead *lead;
	u64 grants;
	bool writer;
	bool ended;
};

/**
 * enum kbr_devgroup_entry - the reason for a call of kbr_devgroup_enter()
 * @KBR_DEVGROUP_READ: a new read, which marks the records of the previous read as consumed
 * @KBR_DEVGROUP_AGAIN: a read that resumes after waiting, and has marked those records already
 * @KBR_DEVGROUP_LOOK: no read, only a check of what the next read would return
 */
enum kbr_devgroup_entry { KBR_DEVGROUP_READ, KBR_DEVGROUP_AGAIN, KBR_DEVGROUP_LOOK };

/* Flags that kbr_devgroup_enter() returns */
#define KBR_DEVGROUP_CHANGED	0x1	/* the member's partitions changed; see kbr_devgroup_list() */
#define KBR_DEVGROUP_STALE		0x2	/* the member had lost all partitions, and has now rejoined */
#define KBR_DEVGROUP_ENDED		0x4	/* the broker is stopping; positions no longer advance */
#define KBR_DEVGROUP_SEALED	0x8	/* its transaction has ended; no read has begun */

/** kbr_devgroup_alloc() - allocate a device group without members; NULL if there is no memory */
struct kbr_devgroup *kbr_devgroup_alloc(struct kbr_topic *topic);
/** kbr_devgroup_free() - free @dg, which must have no members and no pending work */
void kbr_devgroup_free(struct kbr_devgroup *dg);

/** kbr_devgroup_member_init() - initialize @member before any other use */
void kbr_devgroup_member_init(struct kbr_devgroup_member *member);
/** kbr_devgroup_add() - add @member to @dg, and rebalance the partitions */
void kbr_devgroup_add(struct kbr_devgroup *dg, struct kbr_devgroup_member *member);
/** kbr_devgroup_remove() - remove @member; its unconfirmed records are redelivered. Sleeps to cancel its work. */
void kbr_devgroup_remove(struct kbr_devgroup_member *member);
/**
 * kbr_devgroup_inherit() - give @member the uncounted records that it had before a restart
 * @member: a member that has not read yet
 * @former: the member that it was, in a device group that has ended
 * @old: a partition of that device group
 *
 * Return: false if the devices of this broker do not have the partition, or not yet.
 */
bool kbr_devgroup_inherit(struct kbr_devgroup_member *member, struct kbr_devgroup_member *former,
			  struct kbr_devgroup_part *old);
/** kbr_devgroup_succeed() - give @member the poll interval and the unreported news of @former */
void kbr_devgroup_succeed(struct kbr_devgroup_member *member, struct kbr_devgroup_member *former);

/**
 * kbr_devgroup_enter() - begin a read; no partition of @member moves until kbr_devgroup_exit()
 * @member: the member; its reader is locked
 * @how: the kind of access; a read makes a stale member rejoin
 *
 * Return: KBR_DEVGROUP_*. After KBR_DEVGROUP_CHANGED, the caller's list of partitions is outdated, and it must read
 * only from those that kbr_devgroup_list() returns. After KBR_DEVGROUP_SEALED, it must not call
 * kbr_devgroup_exit().
 */
unsigned int kbr_devgroup_enter(struct kbr_devgroup_member *member, enum kbr_devgroup_entry how);
/**
 * kbr_devgroup_exit() - end a read, and move the partitions that were waiting for its end
 * @begun: the part of a record that was returned only partially, or NULL
 */
void kbr_devgroup_exit(struct kbr_devgroup_member *member, struct kbr_devgroup_part *begun);
/** kbr_devgroup_give() - note, inside a read, that the records of @sp before @offset were given to the reader */
void kbr_devgroup_give(struct kbr_devgroup_member *member, struct kbr_devgroup_part *sp,
		       s64 offset);
/** kbr_devgroup_skip() - advance @sp to @offset, inside a read, over a range without records for the reader */
void kbr_devgroup_skip(struct kbr_devgroup_member *member, struct kbr_devgroup_part *sp,
		       s64 offset);
/** kbr_devgroup_changed_again() - report KBR_DEVGROUP_CHANGED again, because the caller could not handle it */
void kbr_devgroup_changed_again(struct kbr_devgroup_member *member);

/**
 * kbr_devgroup_list() - the partitions that @member has, in order
 * @list: gets at most @room partitions; may be NULL if @room is 0
 *
 * During a read the member may gain partitions, but cannot lose any. Return: the number of its partitions.
 */
unsigned int kbr_devgroup_list(struct kbr_devgroup_member *member, struct kbr_devgroup_part **list,
			       unsigned int room);

/**
 * struct kbr_devgroup_info - summary of a member's assignment
 * @count: number of the member's partitions
 * @members: number of members in the device group
 * @generation: how often its partitions changed
 */
struct kbr_devgroup_info {
	u32 count;
	u32 members;
	u64 generation;
};

/** kbr_devgroup_describe() - fill in @info, and write at most @room of @member's partition numbers to @list */
void kbr_devgroup_describe(struct kbr_devgroup_member *member, u32 *list, unsigned int room,
			   struct kbr_devgroup_info *info);

/** kbr_devgroup_ready() - must a sleeping reader wake up for a group change, even without records? Any context */
bool kbr_devgroup_ready(const struct kbr_devgroup_member *member);
/** kbr_devgroup_owns() - does @member own @sp? Any context, but the result is stable only inside a read */
static inline bool kbr_devgroup_owns(const struct kbr_devgroup_member *member,
				     const struct kbr_devgroup_part *sp)
{
	return READ_ONCE(sp->owner) == member;
}

/** kbr_devgroup_part_dirty() - schedule a commit of @sp's position; any context that keeps the device group alive */
void kbr_devgroup_part_dirty(struct kbr_devgroup_part *sp);
/** kbr_devgroup_part_mark() - put @sp on the dirty list without scheduling a commit; true if the list was empty */
bool kbr_devgroup_part_mark(struct kbr_devgroup_part *sp);
/** kbr_devgroup_part_clean() - clear the dirty flag after taking @sp off the dirty list, so that it can be requeued */
void kbr_devgroup_part_clean(struct kbr_devgroup_part *sp);
/** kbr_devgroup_counted() - the offset up to which partition @index was consumed, or -1 if unread */
s64 kbr_devgroup_counted(struct kbr_devgroup *dg, unsigned int index);
/** kbr_devgroup_set_poll() - set how long @member may take to confirm the records it has read; 0: no limit */
void kbr_devgroup_set_poll(struct kbr_devgroup_member *member, u32 ms);

/** struct kbr_devgroup_member_info - description of a device member, for listing a group's members */
struct kbr_devgroup_member_info {
	s32 node;		/* node.id of the device's broker; -1 if standalone */
	pid_t pid;
	char comm[TASK_COMM_LEN];
	char topic[KBR_TOPIC_NAME_MAX + 1];
	u32 count;		/* number of partitions that the device owns */
};

/** struct kbr_devgroup_place - a partition that devices of a group read */
struct kbr_devgroup_place {
	char topic[KBR_TOPIC_NAME_MAX + 1];
	u32 partition;
	s64 counted;		/* consumed up to this offset; -1 if not started */
};

/* For the other files of device groups */

/** kbr_devgroup_grow() - add a part for each new partition of the topic; returns 0 or -ENOMEM */
int kbr_devgroup_grow(struct kbr_devgroup *dg);
/** kbr_devgroup_balance() - rebalance the partitions among the members; kbr_devgroup.lock held */
void kbr_devgroup_balance(struct kbr_devgroup *dg);
/** kbr_devgroup_settle() - move the partitions that can move, and wake the members; @dg locked */
void kbr_devgroup_settle(struct kbr_devgroup *dg);
/** kbr_devgroup_move() - move @sp to its target, or have its owner do so later; its dg locked */
void kbr_devgroup_move(struct kbr_devgroup_part *sp);
/** kbr_devgroup_part_committed() - the group's committed offset for @sp, or -1; group locked */
s64 kbr_devgroup_part_committed(const struct kbr_devgroup_part *sp);
/** kbr_devgroup_end_locked() - stop advancing the consumed offsets, and wake all members; kbr_devgroup.lock held */
void kbr_devgroup_end_locked(struct kbr_devgroup *dg);
/** kbr_devgroup_part_load_locked() - set @sp to its committed offset; needs commit_lock, dg and group locks */
void kbr_devgroup_part_load_locked(struct kbr_devgroup_part *sp);
/** kbr_devgroup_part_release() - take @sp from its node, after the node has released it or has left */
void kbr_devgroup_part_release(struct kbr_devgroup_part *sp);
/** kbr_devgroup_part_claim() - restore an earlier coordinator's assignment, number @grant, of @sp to node @member */
void kbr_devgroup_part_claim(struct kbr_devgroup_part *sp, struct kbr_devgroup_member *member,
			     u64 grant);

#endif /* _KBR_DEVGROUPS_DEVGROUP_H */
