/* SPDX-License-Identifier: GPL-2.0-only */
/* The open devices of a topic, and the position of each reader. */
#ifndef _KBR_BROKER_HANDLE_H
#define _KBR_BROKER_HANDLE_H

#include <linux/sched.h>
#include <linux/types.h>
#include <linux/uidgid.h>
#include <linux/wait.h>

#include "broker/topic.h"

struct kbr_devgroup_member;
struct kbr_devgroup_part;
struct kbr_partition;

/**
 * struct kbr_handle - embedded in a front end's per-open struct
 * @id: in kbr_topic.handles; rises with each open
 * @topic: holds a reference
 * @uid: who is charged for it in kbr_topic.opens
 * @partition: index, -1 for "all"
 * @pid: thread group id of the opener, in the initial pid namespace
 * @comm: its name
 * @mode: FMODE_READ, FMODE_WRITE
 * @format: enum kbroker_format (READ_ONCE)
 * @uncommitted: it reads open and aborted transactions, too (READ_ONCE)
 * @read_any: it has read (readers only)
 * @worker: it takes the jobs of a queue, and has no position (READ_ONCE)
 * @lost: records that retention took from it
 * @positions: next offset wanted, one a partition (one only for a partition
 *	node); written by the open under its own lock, read with READ_ONCE
 *	under handles_lock; replaced under handles_lock when the topic grows
 * @positions_count: entries
 * @member: the member of a device group that this open is, or NULL; set under
 *	handles_lock
 * @wait: the wait queue that this member sleeps in, or NULL; set with @member
 * @parts: member of a group: the partitions of @positions, in order, some of which
 *	it may have lost; else NULL; replaced with them
 */
struct kbr_handle {
	u32 id;
	struct kbr_topic *topic;
	kuid_t uid;
	s32 partition;
	pid_t pid;
	char comm[TASK_COMM_LEN];
	fmode_t mode;
	u32 format;
	bool uncommitted;
	bool read_any;
	bool worker;
	u64 lost;
	s64 *positions;
	unsigned int positions_count;
	struct kbr_devgroup_member *member;
	wait_queue_head_t *wait;
	struct kbr_devgroup_part **parts;
};

/**
 * kbr_handle_add() - register; takes a reference on @topic and counts on its broker
 *
 * Return: 0; -ENFILE too many are open, of all users or of this one; -ENOMEM.
 */
int kbr_handle_add(struct kbr_handle *handle, struct kbr_topic *topic, s32 partition,
		   fmode_t mode);
void kbr_handle_del(struct kbr_handle *handle);

/** kbr_handle_set_member() - it is a member of a group from now on, which lives until kbr_handle_del() */
void kbr_handle_set_member(struct kbr_handle *handle, struct kbr_devgroup_member *member,
			   wait_queue_head_t *wait);
/** kbr_handles_count() - how many read and write @part */
void kbr_handles_count(struct kbr_partition *part, struct kbr_handle_counts *counts);
/** kbr_handles_wake() - wake members of groups, who do not sleep in a wait queue of @topic */
void kbr_handles_wake(struct kbr_topic *topic);

#endif /* _KBR_BROKER_HANDLE_H */
