/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * A device group: the open devices that read one topic as one consumer group.
 * It decides which member reads which partition, and knows up to where each
 * partition was consumed.
 *
 * Every open of /dev/kbroker/<topic>/@<group> is a member. The partitions are
 * divided evenly among the members, and as few as possible move when a member
 * joins or leaves. Records that a read returned are "given" until the member reads
 * again or commits; then they are "counted". A partition moves at once, without any
 * action of its owner, unless it has given records or its owner is inside a read;
 * then it moves when that is over. A member that leaves gives up all its
 * partitions, and its successors read again what it was given and did not count.
 *
 * If the group has Kafka clients, too, only some of the partitions are the device
 * group's to divide; see devgroup_mixed.c.
 *
 * Locks, outer to inner: kbr_devgroup.commit_lock (mutex: commits reach the group in
 * order), kbr_devgroup.lock (mutex: members and the plan for the partitions),
 * kbr_group.lock, kbr_devgroup_member.lock (spinlock), kbr_partition.wait. A read
 * takes its own member's spinlock twice, and no other lock unless something
 * changed. The locks of front ends are outer to all of these.
 *
 * In a cluster a group that is read on several nodes has two kinds of device
 * groups. Each node has a local group: its members are the devices of that node, and it
 * has the partitions that the group's coordinator granted to the node. The
 * coordinator has the leading one: its members are the nodes, weighted by their
 * number of devices, and a partition moves to another node when its node reports
 * that it has released it. See devgroup_cluster.h.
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
#include "codec/wire.h"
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
 * @wait: in @part's wait queue, to pass news on to @owner
 * @owner: who reads it, NULL nobody; changed under kbr_devgroup.lock, the old
 *	owner's lock and @part's wait queue's lock
 * @target: who it is meant for, NULL nobody; it moves there when it can
 *	(kbr_devgroup.lock)
 * @moves: how often it got an owner (kbr_devgroup.lock), or was taken back from a loan (owner's
 *	lock); stable inside its owner's read
 * @given: in the owner's @given while something is given and not counted
 * @next: offset of the next record to be given (the owner, inside a read)
 * @counted: offset up to which it was consumed, -1 not begun (owner's lock;
 *	READ_ONCE)
 * @stored: the last position that is known to be on disk (commit_lock)
 * @share: enum kbr_devset_share (changed under commit_lock and kbr_devgroup.lock)
 * @dirty: in kbr_devgroup.dirty
 * @flags: KBR_DEVGROUP_PART_*
 * @grant: cluster: the coordinator's word by which the node has it, 0 it has not
 *	(kbr_devgroup.lock, as what follows)
 * @wanted: cluster: the coordinator wants it back
 * @let_go: at a node: it has let go of it
 * @returned: at a node: the coordinator has acknowledged @let_go, so STATE leaves the partition out
 * @seen: at the coordinator: the last STATE that named it; at a node: the last one that let go of it
 * @reader: at the coordinator: which member at the node has it, -1 none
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
	u64 seen;
	s32 reader;
};

#define KBR_DEVGROUP_PART_DIRTY	0	/* it is in kbr_devgroup.dirty */

/**
 * struct kbr_devgroup_loan - a read whose records count one by one; see devgroup_progress.h
 * @page: where the member says how far it is
 * @counted: offset up to which that was counted; at first where the read began
 * @end: where the read ended
 * @recalled: the member was told to read again
 */
struct kbr_devgroup_loan {
	struct kbroker_progress *page;
	s64 counted;
	s64 end;
	bool recalled;
};

/**
 * struct kbr_devgroup_member - one open device of a group
 * @dg: its device group; a reference
 * @node: in kbr_devgroup.members
 * @wait: where it sleeps until there are records, or its device group changes
 * @lock: guards @given, @begun, @lent, @loan, @busy, @wanted, @changed and @stale
 * @given: parts of which something is given and not counted
 * @begun: the part that a record was read of in part, or NULL
 * @lent: the part in @given that @loan is of, or NULL (READ_ONCE)
 * @loan: valid with @lent
 * @busy: it is inside a read: none of its partitions moves, and @given is the
 *	reader's alone
 * @wanted: some partition of it is to move as soon as it can
 * @changed: partitions came or went since it looked
 * @stale: it sat on records for too long and lost its partitions, and has not
 *	been told
 * @away: it lost its partitions so, and has not come back (kbr_devgroup.lock)
 * @notify: to be woken (kbr_devgroup.lock)
 * @proxy: it is a node, at the coordinator
 * @weight: how many members it stands for (kbr_devgroup.lock)
 * @has: partitions that are meant for it (kbr_devgroup.lock)
 * @quota: how many it should have (kbr_devgroup.lock)
 * @owned: partitions that it has (kbr_devgroup.lock)
 * @index: cluster: its place among the members that the coordinator was told
 *	(kbr_devgroup.lock)
 * @generation: how often these changed (READ_ONCE)
 * @poll_ms: how long it may sit on what is given, 0 for ever (READ_ONCE)
 * @read_at: jiffies when it last read
 * @poll_work: recalls what is lent, and looks whether that read was too long ago
 * @pid: thread group id of the opener, in the initial pid namespace
 * @comm: its name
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
	bool away;
	bool notify;
	bool proxy;
	unsigned int weight;
	unsigned int has;
	unsigned int quota;
	unsigned int owned;
	unsigned int index;
	u64 generation;
	u32 poll_ms;
	unsigned long read_at;
	struct delayed_work poll_work;
	pid_t pid;
	char comm[TASK_COMM_LEN];
};

/**
 * struct kbr_devgroup - a topic shared out among the members of a group
 * @ref: kref: each member, each commit under way
 * @topic: a reference
 * @lock: guards the members, and who has and is to have which part
 * @members: struct kbr_devgroup_member
 * @members_count: how many
 * @parts: one a partition, each allocated for itself: they are linked and pointed at
 * @count: entries of @parts (READ_ONCE)
 * @dirty: parts whose counted position was not handed to the group's log
 * @group: its group, a reference; NULL: positions are not kept
 * @devset: in that group (group's lock)
 * @sharing: the group has clients, or some partitions are still theirs (@lock)
 * @share_ms: how long it last waited for a partition to come or go (@commit_lock)
 * @commit_lock: commits go to the group in the order of what they say
 * @commits: those that are not known to be on disk, oldest first (@commit_lock)
 * @commit: writes what was counted, and looks after @commits; holds a reference
 *	while it is queued
 * @commit_soon: called when there is one (any context), NULL nobody cares
 * @settled: called when partitions may have moved (@lock held), NULL nobody cares
 * @local: of a node of a cluster, or NULL
 * @lead: of a coordinator of a cluster, or NULL
 * @grants: at a coordinator: the upper half of each &struct kbr_devgroup_part.grant, its epoch
 * @ended: see KBR_DEVGROUP_ENDED (READ_ONCE; set under @lock)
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
	struct delayed_work commit;
	void (*commit_soon)(struct kbr_devgroup *dg);
	void (*settled)(struct kbr_devgroup *dg);
	struct kbr_devgroup_local *local;
	struct kbr_devgroup_lead *lead;
	u64 grants;
	bool ended;
};

/**
 * enum kbr_devgroup_entry - what a read that begins is
 * @KBR_DEVGROUP_READ: a new one: what was given before counts
 * @KBR_DEVGROUP_AGAIN: one that has waited: it counted when it began
 * @KBR_DEVGROUP_LOOK: none, only a look at what the next one would return
 */
enum kbr_devgroup_entry { KBR_DEVGROUP_READ, KBR_DEVGROUP_AGAIN, KBR_DEVGROUP_LOOK };

/* What kbr_devgroup_enter() tells */
#define KBR_DEVGROUP_CHANGED	0x1	/* partitions came or went: see kbr_devgroup_list() */
#define KBR_DEVGROUP_STALE		0x2	/* it had lost them all, and is back now */
#define KBR_DEVGROUP_ENDED		0x4	/* the broker stops: nothing counts any more */

/** kbr_devgroup_alloc() - a device group without members; NULL no memory */
struct kbr_devgroup *kbr_devgroup_alloc(struct kbr_topic *topic);
/** kbr_devgroup_free() - no member is left, no work is under way */
void kbr_devgroup_free(struct kbr_devgroup *dg);

/** kbr_devgroup_member_init() - before anything else */
void kbr_devgroup_member_init(struct kbr_devgroup_member *member);
/** kbr_devgroup_add() - @member takes part from now on */
void kbr_devgroup_add(struct kbr_devgroup *dg, struct kbr_devgroup_member *member);
/** kbr_devgroup_remove() - it leaves; what it did not count goes to the others. May sleep; waits for its work. */
void kbr_devgroup_remove(struct kbr_devgroup_member *member);

/**
 * kbr_devgroup_enter() - a read begins: no partition of @member moves until kbr_devgroup_exit()
 * @member: the member; its reader is locked
 * @how: what begins; reads bring back one that is away
 *
 * Return: KBR_DEVGROUP_*. If partitions came or went the caller's list is out of
 * date, and it must not read from any that kbr_devgroup_list() does not tell.
 */
unsigned int kbr_devgroup_enter(struct kbr_devgroup_member *member, enum kbr_devgroup_entry how);
/**
 * kbr_devgroup_exit() - the read has ended
 * @member: the member
 * @begun: a part of which a record was returned in part, NULL none
 */
void kbr_devgroup_exit(struct kbr_devgroup_member *member, struct kbr_devgroup_part *begun);
/** kbr_devgroup_give() - inside a read: @sp was given up to @offset (exclusive) */
void kbr_devgroup_give(struct kbr_devgroup_member *member, struct kbr_devgroup_part *sp,
		       s64 offset);
/** kbr_devgroup_skip() - inside a read: up to @offset (exclusive) there is nothing more to give of @sp */
void kbr_devgroup_skip(struct kbr_devgroup_member *member, struct kbr_devgroup_part *sp,
		       s64 offset);
/** kbr_devgroup_changed_again() - the caller could not use what KBR_DEVGROUP_CHANGED told it */
void kbr_devgroup_changed_again(struct kbr_devgroup_member *member);

/**
 * kbr_devgroup_list() - the partitions that @member has, in order
 * @list: room for @room of them; NULL none
 *
 * Inside a read none goes, but some may come. Return: how many there are.
 */
unsigned int kbr_devgroup_list(struct kbr_devgroup_member *member, struct kbr_devgroup_part **list,
			       unsigned int room);

/**
 * struct kbr_devgroup_info - what a member has
 * @count: partitions
 * @members: members of the device group
 * @generation: how often its partitions changed
 */
struct kbr_devgroup_info {
	u32 count;
	u32 members;
	u64 generation;
};

/** kbr_devgroup_describe() - tell, and write the numbers of at most @room of its partitions to @list */
void kbr_devgroup_describe(struct kbr_devgroup_member *member, u32 *list, unsigned int room,
			   struct kbr_devgroup_info *info);

/** kbr_devgroup_ready() - should a sleeping reader look again, whatever its partitions hold? Any context */
bool kbr_devgroup_ready(const struct kbr_devgroup_member *member);
/** kbr_devgroup_owns() - does @member have @sp? Any context; true for sure inside a read only */
static inline bool kbr_devgroup_owns(const struct kbr_devgroup_member *member,
				     const struct kbr_devgroup_part *sp)
{
	return READ_ONCE(sp->owner) == member;
}

/** kbr_devgroup_part_dirty() - its position is to be written; any context in which the device group lives */
void kbr_devgroup_part_dirty(struct kbr_devgroup_part *sp);
/** kbr_devgroup_part_mark() - the same, but the caller sees to the commit; true if no other was dirty */
bool kbr_devgroup_part_mark(struct kbr_devgroup_part *sp);
/** kbr_devgroup_part_clean() - @sp was taken from the dirty list, and may be put there again */
void kbr_devgroup_part_clean(struct kbr_devgroup_part *sp);
/** kbr_devgroup_counted() - up to where partition @index was consumed; its log start if not begun */
s64 kbr_devgroup_counted(struct kbr_devgroup *dg, unsigned int index);
/** kbr_devgroup_set_poll() - @member may sit on what is given for @ms, 0: for ever */
void kbr_devgroup_set_poll(struct kbr_devgroup_member *member, u32 ms);

/** struct kbr_devgroup_member_info - a member, as others see it */
struct kbr_devgroup_member_info {
	s32 node;		/* node.id of the broker whose device it is; -1 this one, standalone */
	pid_t pid;
	char comm[TASK_COMM_LEN];
	char topic[KBR_TOPIC_NAME_MAX + 1];
	u32 count;		/* partitions that it has */
};

/** struct kbr_devgroup_place - a partition that devices of a group read */
struct kbr_devgroup_place {
	char topic[KBR_TOPIC_NAME_MAX + 1];
	u32 partition;
	s64 counted;		/* up to where it was consumed; -1 not begun */
};

/* For the other files of device groups */

/** kbr_devgroup_grow() - the topic has more partitions: deal out the new ones too; 0, -ENOMEM */
int kbr_devgroup_grow(struct kbr_devgroup *dg);
/** kbr_devgroup_balance() - give each member its part of the partitions; kbr_devgroup.lock held */
void kbr_devgroup_balance(struct kbr_devgroup *dg);
/** kbr_devgroup_end_locked() - nothing counts from now on: tell the members; kbr_devgroup.lock held */
void kbr_devgroup_end_locked(struct kbr_devgroup *dg);
/** kbr_devgroup_part_load_locked() - its position is what the group has committed; with all three locks */
void kbr_devgroup_part_load_locked(struct kbr_devgroup_part *sp);
/** kbr_devgroup_part_release() - the node that has @sp has let go of it, or has left */
void kbr_devgroup_part_release(struct kbr_devgroup_part *sp);
/** kbr_devgroup_part_claim() - a node has @sp by @grant of a coordinator before this one */
void kbr_devgroup_part_claim(struct kbr_devgroup_part *sp, struct kbr_devgroup_member *member,
			     u64 grant);

#endif /* _KBR_DEVGROUPS_DEVGROUP_H */
