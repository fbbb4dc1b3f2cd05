/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Device groups in a cluster: devices of several nodes are members of one group.
 *
 * The coordinator of the group grants partitions to nodes (devgroup_lead.c). Each node
 * divides its granted partitions among its own devices, as a standalone broker does
 * with all partitions (devgroup_local.c). The coordinator's own node is no
 * exception.
 *
 * Each side sends its whole state whenever that has changed (codec/proto/devgroup_wire.h), so that the next message
 * makes up for a lost one; outdated ones are recognised by their sequence numbers. A partition has one owner: the
 * coordinator grants it to another node only after its node has released it or has left. Each grant has a number,
 * and a node's report about a partition counts only with the number of the current grant. So a node that was
 * presumed dead cannot commit offsets for partitions that other nodes now own.
 *
 * A node with members releases a partition only when its position is on disk, so that the
 * coordinator's memory never has the only copy. If a grant ends earlier, their next commits fail.
 *
 * A new coordinator asks every node for its partitions. It makes new grants only when all nodes have answered, or
 * after KBR_DEVGROUP_GATHER_MS; until then members continue to read. A node leaves when it reports that it has no
 * members, when its broker restarts, or when its connection or session has ended and it does not answer within
 * KBR_DEVGROUP_GRACE_MS. Its partitions go to other nodes, from the last counted offset. A node that was only
 * unreachable is asked again when it is back.
 *
 * Messages are queued for a broker and written when the fetcher has a connection
 * there, with the state of that moment (devgroup_outbox.c).
 *
 * Locks: kbr_devgroup_outbox.locals_lock (mutex) is outer to kbr_devgroup.commit_lock; kbr_devgroup_outbox.lock
 * (spinlock) is innermost except for kbr_cluster.lock.
 */
#ifndef _KBR_DEVGROUPS_DEVGROUP_CLUSTER_H
#define _KBR_DEVGROUPS_DEVGROUP_CLUSTER_H

#include <linux/kref.h>
#include <linux/types.h>
#include <linux/workqueue.h>

#include "base/limits.h"
#include "broker/waiter.h"
#include "codec/proto/devgroup_wire.h"
#include "devgroups/devgroup.h"
#include "devgroups/devgroup_outbox.h"

/* How long a new coordinator waits for the nodes to report their partitions, in ms */
#define KBR_DEVGROUP_GATHER_MS	5000
/* How long a node may take to respond again after its connection or session has ended, in ms */
#define KBR_DEVGROUP_GRACE_MS	500

/**
 * struct kbr_devgroup_node - the coordinator's state for one node of a device group
 * @member: represents the node in the device group
 * @ref: kref, held by the device group and by @update while it is in the outbox
 * @dg: its device group, a reference
 * @id: node.id
 * @update: outbox entry for messages that assign partitions to the node (GRANT) or query them (ASK)
 * @all: in kbr_devgroup_outbox.nodes (outbox lock); empty once the node has left
 * @epoch: its broker epoch
 * @asked: the coordinator awaits the node's first report (STATE), or the return of a dropped node
 * @heard: sequence of the last STATE
 * @told_heard: value of @heard when the update in flight was written
 * @lost: its connection or session has ended, and it has not answered since
 *	(kbr_devgroup_outbox.lock)
 * @lost_at: when @lost was set, in jiffies
 * @sync: sequence of a STATE for which the node awaits confirmation that its offsets are on disk, or 0
 * @sync_commit: number of the commit that contains the positions of @sync
 * @sync_next: like @sync, for a later STATE
 * @sync_next_commit: number of the commit for @sync_next
 * @stored: sequence of the last STATE that is confirmed to be on disk
 * @readers: the node's devices
 * @readers_count: entries of @readers
 *
 * kbr_devgroup.lock guards the fields unless noted otherwise.
 */
struct kbr_devgroup_node {
	struct kbr_devgroup_member member;
	struct kref ref;
	struct kbr_devgroup *dg;
	s32 id;
	struct kbr_devgroup_update update;
	struct list_head all;
	s64 epoch;
	bool asked;
	u64 heard;
	u64 told_heard;
	bool lost;
	unsigned long lost_at;
	u64 sync;
	u64 sync_commit;
	u64 sync_next;
	u64 sync_next_commit;
	u64 stored;
	struct kbr_devgroup_reader *readers;
	unsigned int readers_count;
};

/**
 * struct kbr_devgroup_lead - additional state of a device group at its coordinator
 * @dg: its device group
 * @bytes: memory of @dg that is charged to the group as member memory
 * @epoch: the coordinator's leader epoch
 * @asked: the nodes were asked for their partitions (kbr_devgroup.commit_lock)
 * @gathering: some nodes have not reported their partitions yet (kbr_devgroup.lock)
 * @gather_end: deadline for those reports, in jiffies
 * @watch: work that handles lost nodes and @gather_end; holds a reference to @dg while queued
 * @acked: work that runs when a commit reaches the disk
 * @end: work that frees the device group, because @acked itself may drop the last reference
 * @waiter: queues @acked (kbr_devgroup.commit_lock)
 * @entries: wait queue entries of @waiter
 * @appended: number of the last commit (kbr_devgroup.commit_lock)
 * @failed: a commit has failed (kbr_devgroup.commit_lock)
 */
struct kbr_devgroup_lead {
	struct kbr_devgroup *dg;
	size_t bytes;
	s32 epoch;
	bool asked;
	bool gathering;
	unsigned long gather_end;
	struct delayed_work watch;
	struct work_struct acked;
	struct work_struct end;
	struct kbr_waiter waiter;
	struct kbr_waiter_entry entries[2];
	u64 appended;
	bool failed;
};

/**
 * struct kbr_devgroup_local - additional state of a device group at a node
 * @dg: its device group; the list of local groups and each update in the outbox hold a reference
 * @node: in kbr_devgroup_outbox.locals
 * @group: name of the group
 * @update: outbox entry for this node's reports (STATE) to the coordinator
 * @work: looks up the coordinator, and sends the state again after a refusal
 * @retry_ms: current backoff before the state is sent again (only the response callback uses it)
 * @leader: node.id of the coordinator, -1 if unknown
 * @leader_epoch: the coordinator's leader epoch
 * @heard_epoch: coordinator epoch of the last partition assignment (GRANT) received
 * @heard: sequence of the last GRANT
 * @said: sequence of the last STATE sent
 * @sync: sequence of the STATE that a committing member waits to have on disk, or 0
 * @stored: sequence of the last STATE that is confirmed to be on disk
 * @gone: the last STATE reported no members
 * @forgotten: the group is off the list and handles no messages; a new local group may replace it
 * @weight: number of members in the last STATE
 * @welcome: the coordinator has accepted the node and sent a GRANT
 * @refused: the coordinator refused the last STATE (READ_ONCE)
 * @err: errno for the coordinator's refusal
 * @wait: woken when @welcome, @err or @stored changes
 * @uid: the user whose open created the group, and against whose limit it counts
 *
 * kbr_devgroup.lock guards the fields unless noted otherwise.
 */
struct kbr_devgroup_local {
	struct kbr_devgroup *dg;
	struct list_head node;
	char group[KBR_GROUP_NAME_MAX + 1];
	struct kbr_devgroup_update update;
	struct delayed_work work;
	unsigned int retry_ms;
	s32 leader;
	s32 leader_epoch;
	s32 heard_epoch;
	u64 heard;
	u64 said;
	u64 sync;
	u64 stored;
	bool gone;
	bool forgotten;
	unsigned int weight;
	bool welcome;
	bool refused;
	int err;
	wait_queue_head_t wait;
	kuid_t uid;
};

#endif /* _KBR_DEVGROUPS_DEVGROUP_CLUSTER_H */
