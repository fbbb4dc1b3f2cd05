// SPDX-License-Identifier: GPL-2.0-only
/* The callbacks through which lower layers notify higher ones; see control/hooks.h. */
#include "broker/partition.h"
#include "control/hooks.h"
#include "devgroups/devgroup_local.h"
#include "devgroups/devgroup_offsets.h"
#include "devtxns/devtxn_write.h"
#include "groups/group_lead.h"
#include "groups/group_txn.h"
#include "ops/broker_ops.h"
#include "ops/losses.h"
#include "ops/topic_alter.h"
#include "ops/topic_create.h"
#include "remote/forward.h"
#include "remote/read.h"
#include "share/drain.h"
#include "share/queue.h"
#include "txn/txn.h"

static void kbr_hook_leader_changed(struct kbr_partition *part)
{
	kbr_forward_moved(part);
	kbr_remote_moved(part);
	/* Device group members start to look for the new coordinator before it loads the groups. */
	if (kbr_groups_concerns(part))
		kbr_devgroup_locals_moved(part->topic->broker);
	kbr_groups_moved(part);
	kbr_txns_moved(part);
	kbr_shares_moved(part);
	kbr_drain_expire(part);
	kbr_losses_check(part);
}

static void kbr_hook_replicas_free(struct kbr_replicas *reps)
{
	kbr_forward_free(reps);
	kbr_remote_free(reps);
}

const struct kbr_hooks kbr_hooks = {
	.net_exit = kbr_broker_net_exit,
	.peer_changed = kbr_devgroups_peer_changed,
	.leader_changed = kbr_hook_leader_changed,
	.replicas_free = kbr_hook_replicas_free,
	.create_topic = kbr_topic_create,
	.alter_topic = kbr_topic_alter,
	.group_ended = kbr_devgroups_end,
	.may_end_txn = kbr_groups_may_end_txn,
	.txn_ended = kbr_groups_txn_ended,
	.verify_txn = kbr_devtxn_verify_here,
	.serve_loss = kbr_losses_serve,
};
