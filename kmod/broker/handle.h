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
 * @uid: the user whose limit in kbr_topic.opens it counts against
 * @partition: index, -1 for "all"
 * @pid: thread group id of the opener, in the initial pid namespace
 * @comm: command name of the opener
 * @mode: FMODE_READ, FMODE_WRITE
 * @format: enum kbroker_format (READ_ONCE)
 * @uncommitted: the reader also sees open and aborted transactions (READ_ONCE)
 * @read_any: the device has been read from (readers only)
 * @worker: the reader belongs to a share group, and so has no position (READ_ONCE)
 * @lost: records that retention deleted before this reader got to them
 * @positions: next offset to read in each partition (a single entry for a partition's device); the open writes them
 *	under its own lock, others use READ_ONCE under handles_lock; replaced under handles_lock when the topic grows
 * @positions_count: entries of @positions
 * @member: this open device's membership in a consumer group, or NULL; set under handles_lock
 * @wait: the wait queue that this member sleeps in, or NULL; set with @member
 * @parts: for a group member, the partition of each entry of @positions, which may have been revoked; otherwise NULL;
 *	replaced together with @positions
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
 * kbr_handle_add() - register an open device; takes a reference on @topic and counts in kbr_broker.handles
 * @handle: positions and format are set by the caller, the rest here
 * @partition: index, -1 for "all"
 * @mode: FMODE_READ, FMODE_WRITE
 *
 * Return: 0; -ENFILE if the topic's limit of opens or this user's share of it is reached; -ENOMEM.
 */
int kbr_handle_add(struct kbr_handle *handle, struct kbr_topic *topic, s32 partition,
		   fmode_t mode);
/** kbr_handle_move() - register @handle with @topic instead; returns as kbr_handle_add() */
int kbr_handle_move(struct kbr_handle *handle, struct kbr_topic *topic);
void kbr_handle_del(struct kbr_handle *handle);

/** kbr_handle_set_member() - attach a group member to @handle; @member must live until kbr_handle_del() */
void kbr_handle_set_member(struct kbr_handle *handle, struct kbr_devgroup_member *member,
			   wait_queue_head_t *wait);
/** kbr_handles_count() - count the open devices that read and that write @part */
void kbr_handles_count(struct kbr_partition *part, struct kbr_handle_counts *counts);
/** kbr_handles_wake() - wake the group members of @topic, which sleep on their own wait queues */
void kbr_handles_wake(struct kbr_topic *topic);

#endif /* _KBR_BROKER_HANDLE_H */
