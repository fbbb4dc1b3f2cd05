/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Device groups in a cluster: devices of several nodes are members of one group.
 *
 * The coordinator of the group grants partitions to nodes (devgroup_lead.c). Each node
 * divides its granted partitions among its own devices, as a standalone broker does
 * with all partitions (devgroup_local.c). The coordinator's own node is no
 * exception.
 *
 * Each side sends its whole state whenever that has changed (codec/proto/devgroup_wire.h),
 * so that the next message makes up for a lost one; outdated ones are
 * recognised by their sequence numbers. A partition has one owner: the coordinator grants it to another node only
 * after its node has released it or has left. Each grant has a number, and a node's
 * report about a partition counts only with the number of the current grant. So a
 * node that was taken for dead cannot commit offsets of partitions that others have
 * by now.
 *
 * A new coordinator asks every node for its partitions. It grants others only when
 * all nodes have answered, or after KBR_DEVGROUP_GATHER_MS; until then members go on
 * reading. A node leaves when it says so, when its broker restarts, or when its
 * connection or session has ended and it does not answer within
 * KBR_DEVGROUP_GRACE_MS. Its partitions go to other nodes, from the last counted
 * offset. A node that was only unreachable is asked again when it is back.
 *
 * Messages are queued for a broker and written when the fetcher has a connection
 * there, with the state of that moment (devgroup_outbox.c).
 *
 * Locks: kbr_devgroup_outbox.locals_lock (mutex) is outer to kbr_devgroup.commit_lock;
 * kbr_devgroup_outbox.lock (spinlock) is innermost but for kbr_cluster.lock.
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

/* How long a new coordinator waits for what nodes have, ms */
#define KBR_DEVGROUP_GATHER_MS	5000
/* How long a node whose connection, or session, has ended may take to answer on another, ms */
#define KBR_DEVGROUP_GRACE_MS	500

/**
 * struct kbr_devgroup_node - a node at the coordinator
 * @member: as the device group sees it
 * @ref: kref: its device group, each update in the outbox
 * @dg: its device group, a reference
 * @id: node.id
 * @update: GRANT
 * @all: in kbr_devgroup_outbox.nodes (its lock); empty: it has left
 * @epoch: its broker epoch
 * @asked: nothing was heard of it yet; of one that has left: it may come back
 * @heard: sequence of the last STATE
 * @told_heard: @heard when the update that is under way was written
 * @lost: its connection or session has ended, and it has not answered since
 *	(kbr_devgroup_outbox.lock)
 * @lost_at: jiffies when it did
 * @sync: STATE that is to be told to be on disk, 0 none
 * @sync_commit: number of the commit that has it
 * @sync_next: the one after it
 * @sync_next_commit: likewise
 * @stored: STATE that is on disk
 * @readers: its members
 * @readers_count: entries of @readers
 *
 * What has no lock named is under kbr_devgroup.lock.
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
 * struct kbr_devgroup_lead - of a device group that leads
 * @dg: its device group
 * @bytes: memory of @dg that counts as that of the group's members
 * @epoch: of the coordinator's leadership
 * @asked: the nodes were asked what they have (kbr_devgroup.commit_lock)
 * @gathering: not all nodes have said what they have (kbr_devgroup.lock)
 * @gather_end: jiffies when that is over
 * @watch: looks after nodes that are lost, and @gather_end; holds a reference on
 *	the device group while it is queued
 * @acked: what was committed is on disk
 * @end: frees the device group, since @acked may be what gave it back
 * @waiter: for @acked (kbr_devgroup.commit_lock)
 * @entries: its places
 * @appended: commits (kbr_devgroup.commit_lock)
 * @failed: one of them did (kbr_devgroup.commit_lock)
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
 * struct kbr_devgroup_local - of a device group at a node
 * @dg: its device group; the list of local groups and each update in the outbox hold a reference
 * @node: in kbr_devgroup_outbox.locals
 * @group: name of the group
 * @update: STATE
 * @work: finds the coordinator, and tells it again what it would not hear
 * @retry_ms: how soon (@work alone)
 * @leader: node.id of the coordinator, -1 not known
 * @leader_epoch: of its leadership
 * @heard_epoch: of the last GRANT
 * @heard: sequence of it
 * @said: sequence of the last STATE
 * @sync: STATE that somebody waits for to be on disk, 0 none
 * @stored: STATE that is on disk
 * @gone: the last STATE said that there are no members, and nothing is held
 * @forgotten: it has left the list, and neither speaks nor hears: a new local group may stand for the node
 * @weight: members that were told
 * @welcome: the coordinator knows it
 * @refused: the last STATE was not taken (READ_ONCE)
 * @err: why it does not want it
 * @wait: for @welcome, @err, @stored
 * @uid: the user whose open made it; it counts towards that user's limit
 *
 * What has no other word is under kbr_devgroup.lock.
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
