/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * A follower without readers lets its leader defer a new high watermark.
 *
 * A follower has one Fetch waiting at its leader. If the leader uses it up to report that record 7
 * is committed, the writer's record 8 has to wait for the next Fetch, and so takes two round trips.
 * Only readers need the high watermark early. So a follower on which nobody reads says that it can
 * wait, and the leader sends it with the next records, or after KBR_DEFER_HW_MS.
 *
 * A late high watermark loses nothing, because logs are compared and cut by their epochs (H4). A
 * follower's own watermark is only further evidence there, and is a message behind anyway. These
 * rules hide the delay from readers:
 *
 *  - A partition has readers while a device has it open or a request waits on it, and for some
 *    seconds after a consumer's Fetch. A device that only writes counts too, since it can ask for
 *    the end.
 *  - The first reader makes the follower take its permission back with a new Fetch.
 *  - open() waits for the answer, so lseek() and a read that does not block see no older end. So
 *    do a netlink request for one topic and the lag of a group. Only a list of all partitions and
 *    a consumer's first Fetch can get the older end.
 *  - A leader defers nothing during a planned stop, because no successor may be able to commit.
 */
#ifndef _KBR_BROKER_REPLICA_DEFER_H
#define _KBR_BROKER_REPLICA_DEFER_H

#include <linux/types.h>

#include "broker/partition.h"

/* A deferred high watermark waits this many ms for records, and up to two ticks more. */
#define KBR_DEFER_HW_MS		10

/** kbr_replica_allow_defer() - may the leader defer high watermarks up to @end? */
bool kbr_replica_allow_defer(struct kbr_partition *part, s64 end);
/** kbr_replica_note_consumer() - have the leader defer nothing; any context but interrupts */
void kbr_replica_note_consumer(struct kbr_partition *part);
/**
 * kbr_replica_await_hw() - ask for the high watermarks that may be deferred, and wait for them
 * @index: the partition, or -1 for all
 *
 * Context: process. The wait is short, and a leader that does not answer causes no error.
 */
void kbr_replica_await_hw(struct kbr_topic *topic, s32 index);
/** kbr_replica_refresh_hw() - kbr_replica_await_hw() for the topic, if @part needs it */
void kbr_replica_refresh_hw(struct kbr_partition *part);
/**
 * kbr_replica_read_epoch() - return the epoch of the record before a consumer's @offset, or -1
 *
 * The consumer may have read that record at the leader before a follower has heard of its commit.
 */
s32 kbr_replica_read_epoch(struct kbr_partition *part, s64 offset);

#endif /* _KBR_BROKER_REPLICA_DEFER_H */
