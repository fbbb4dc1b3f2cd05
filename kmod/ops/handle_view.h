/* SPDX-License-Identifier: GPL-2.0-only */
/* The open devices of a topic, as "partition describe" shows them. */
#ifndef _KBR_OPS_HANDLE_VIEW_H
#define _KBR_OPS_HANDLE_VIEW_H

#include "broker/handle.h"

/** struct kbr_handle_info - a snapshot of an open device, for netlink */
struct kbr_handle_info {
	s32 partition;
	pid_t pid;
	char comm[TASK_COMM_LEN];
	fmode_t mode;
	u32 format;
	bool uncommitted;
	bool worker;
	u64 lost;
	s64 position;		/* of the partition asked for; -1 for writers */
};

/**
 * kbr_handle_next() - fill @info with the next open /dev file of @topic that uses @partition (-1: any)
 * @from: the iteration cursor; initially 0
 *
 * Return: false: there is none left.
 */
bool kbr_handle_next(struct kbr_topic *topic, s32 partition, unsigned int *from,
		     struct kbr_handle_info *info);

#endif /* _KBR_OPS_HANDLE_VIEW_H */
