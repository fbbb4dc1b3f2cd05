/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The sizes of logs and disks that the brokers have reported to the controller (KBD_SIZES). They are not
 * replicated. The brokers report only while the answers to their heartbeats have KBD_A_PROGRESS.
 */
#ifndef _KBROKERD_CONTROLLER_SIZES_H
#define _KBROKERD_CONTROLLER_SIZES_H

#include "kbrokerd/state/state.h"

struct kbd_size;

/**
 * struct kbd_size_list - logs that are not empty
 * @count: number of logs
 * @size: the logs
 */
struct kbd_size_list {
	size_t count;
	struct kbd_size *size;
};

/**
 * struct kbd_disk - a broker's last report
 * @next: the next broker's report in the list
 * @id: node.id
 * @complete: a complete report has arrived
 * @at_ms: when that report arrived
 * @size: bytes of the file system; 0 if that is not known
 * @free: bytes that are free
 * @logs: its logs, sorted
 * @coming: the logs received so far for the next report, which spans several messages
 * @messages: number of messages of the next report so far
 */
struct kbd_disk {
	struct kbd_disk *next;
	s32 id;
	bool complete;
	u64 at_ms;
	u64 size;
	u64 free;
	struct kbd_size_list logs;
	struct kbd_size_list coming;
	u64 messages;
};

/**
 * struct kbd_sizes - the size reports of all brokers; all zeros is an empty list
 * @first: head of the list
 */
struct kbd_sizes {
	struct kbd_disk *first;
};

/** kbd_sizes_interval() - milliseconds between a broker's reports; it grows since a report scans all partitions */
static inline u64 kbd_sizes_interval(const struct kbd_state *state)
{
	return 1000 + state->partitions / 4;
}

void kbd_sizes_clear(struct kbd_sizes *sizes);
void kbd_sizes_hear(struct kbd_sizes *sizes, const struct kbd_state *state, const struct kbd_message *msg, u64 now_ms);
/** kbd_sizes_disk() - the report of broker @id, or NULL */
struct kbd_disk *kbd_sizes_disk(const struct kbd_sizes *sizes, s32 id);
/** kbd_sizes_awaited() - an active broker without a recent report, or KBD_NO_BROKER */
s32 kbd_sizes_awaited(const struct kbd_sizes *sizes, const struct kbd_state *state, u64 now_ms);
/** kbd_sizes_partition() - bytes of a complete replica */
u64 kbd_sizes_partition(const struct kbd_sizes *sizes, const struct kbd_ref *ref);
/** kbd_sizes_lacking() - bytes that the replica on broker @id has yet to copy */
u64 kbd_sizes_lacking(const struct kbd_sizes *sizes, const struct kbd_ref *ref, s32 id);

#endif /* _KBROKERD_CONTROLLER_SIZES_H */
