// SPDX-License-Identifier: GPL-2.0-only
/* A leader steps down: its disk hangs, fails or is full, it may lack records, or it is cut off. */
#include <linux/printk.h>
#include <linux/ratelimit.h>
#include <linux/slab.h>

#include "broker/cluster.h"
#include "broker/controller_request.h"
#include "broker/partition_life.h"
#include "broker/replica.h"
#include "broker/replica_resign.h"
#include "control/hooks.h"

/* Stop leading. @wish: an in-sync set without this broker, which asks for another leader. @reps->lock held. */
static void kbr_replica_step_down(struct kbr_partition *part, struct kbr_isr_wish *wish)
{
	s32 me = READ_ONCE(part->topic->broker->id);
	struct kbr_replicas *reps = part->replicas;
	const struct kbr_replica_progress *progress;
	unsigned int i;

	WRITE_ONCE(reps->role, KBROKER_REPLICA_ROLE_FOLLOWER);
	/* Set the state under the same lock as the role, or a concurrent kbr_replica_lead() would accept records. */
	kbr_partition_set_role(part, KBR_PARTITION_FOLLOWER);
	reps->state.leader = -1;
	reps->wanted.count = 0;
	reps->resigned = reps->state.leader_epoch;
	*wish = (struct kbr_isr_wish) {
		.leader_epoch = reps->state.leader_epoch,
		.partition_epoch = reps->state.partition_epoch,
	};
	for (i = 0; i < reps->state.isr.count; i++) {
		if (reps->state.isr.id[i] == me)
			continue;
		progress = kbr_replica_find(reps, reps->state.isr.id[i]);
		wish->id[wish->count] = reps->state.isr.id[i];
		wish->epoch[wish->count++] = progress ? progress->broker_epoch : -1;
	}
}

static void kbr_replica_ask_resign(struct kbr_partition *part, const struct kbr_isr_wish *wish)
{
	if (kbr_cluster_isr_request(part, wish))
		pr_warn_ratelimited("%s: %s-%u: stepping down as leader, but failed to ask the controller for another one\n",
				    part->topic->broker->name, part->topic->name, part->index);
}

/*
 * Step down. @alone means that contact with all other nodes is lost but the log is intact. The broker then asks to be
 * the only in-sync replica unless another leader was elected.
 */
static void kbr_replica_end_leadership(struct kbr_partition *part, bool alone)
{
	struct kbr_replicas *reps = part->replicas;
	struct kbr_isr_wish wish;
	bool led;

	spin_lock(&reps->lock);
	led = reps->role == KBROKER_REPLICA_ROLE_LEADER;
	if (led)
		kbr_replica_step_down(part, &wish);
	spin_unlock(&reps->lock);
	if (!led)
		return;
	/* If this broker already is the only in-sync replica, the controller elects it again anyway. */
	if (alone && wish.count) {
		wish.count = 1;
		wish.id[0] = READ_ONCE(part->topic->broker->id);
		wish.epoch[0] = kbr_cluster_epoch(part->topic->broker);
	}
	kbr_hooks.leader_changed(part);
	kbr_replica_ask_resign(part, &wish);
}

void kbr_replica_resign(struct kbr_partition *part)
{
	kbr_replica_end_leadership(part, false);
}

void kbr_replica_resign_again(struct kbr_partition *part, const struct kbr_replica_state *state)
{
	struct kbr_replicas *reps = part->replicas;
	struct kbr_isr_wish wish;

	spin_lock(&reps->lock);
	kbr_replica_set_state_locked(reps, state);
	kbr_replica_step_down(part, &wish);
	spin_unlock(&reps->lock);
	kbr_replica_ask_resign(part, &wish);
}

void kbr_replica_abdicate(struct kbr_partition *part)
{
	pr_warn_ratelimited("%s: %s-%u: stepping down as leader: no kbrokerd and no active follower\n",
			    part->topic->broker->name, part->topic->name, part->index);
	kbr_replica_end_leadership(part, true);
	kbr_partition_wake(part);
}

void kbr_replica_hand_over(struct kbr_partition *part)
{
	struct kbr_replicas *reps = part->replicas;
	bool others;

	if (!reps)
		return;
	spin_lock(&reps->lock);
	others = reps->state.isr.count > 1;
	spin_unlock(&reps->lock);
	if (others)
		kbr_replica_resign(part);
}

void kbr_replicas_withdraw(struct kbr_broker *broker, u8 withdrawn)
{
	struct kbr_cluster_info info;
	struct kbr_partition *part;
	struct kbr_topic *topic;
	unsigned int i;

	WRITE_ONCE(broker->withdrawn, withdrawn);
	if (!withdrawn)
		return;
	kbr_cluster_describe(broker, &info);
	for (topic = kbr_topic_next(broker, NULL); topic;
	     topic = kbr_topic_walk_next(broker, topic)) {
		int idx = srcu_read_lock(&broker->io);

		for (i = 0; !kbr_topic_gone(topic) && (part = kbr_topic_partition(topic, i)); i++) {
			if (withdrawn == KBROKER_WITHDRAWN_OUTCAST)
				kbr_replica_resign(part);
			else if (!info.controller_lost)
				kbr_replica_hand_over(part);
			kbr_partition_wake(part);
			cond_resched();
		}
		srcu_read_unlock(&broker->io, idx);
		wake_up_all(&topic->wait);
	}
	kbr_server()->reset(broker);
}

void kbr_replica_check_room(struct kbr_partition *part)
{
	struct kbr_broker *broker = part->topic->broker;
	struct kbr_replicas *reps = part->replicas;
	u32 len = READ_ONCE(reps->no_room_for);
	bool leads = kbr_replica_leads(part);
	void *buf;
	int err;

	if (likely(!len))
		return;
	/* A follower has no leadership to give up, so it skips the trial write if the disk is known to be full. */
	if (!leads && broker->found_full)
		return;
	buf = kvzalloc(len, GFP_KERNEL);
	if (!buf)
		return;
	err = kbr_log_check_room(&part->log, buf, len);
	kvfree(buf);
	if (err != -ENOSPC && err != -EIO) {
		WRITE_ONCE(reps->no_room_for, 0);
		return;
	}
	if (err == -ENOSPC) {
		broker->found_full = true;
		WRITE_ONCE(broker->disk_full, true);
	}
	spin_lock(&reps->lock);
	len = reps->state.isr.count;
	spin_unlock(&reps->lock);
	if (!leads || len < 2)
		return;
	if (err == -ENOSPC)
		pr_warn_ratelimited("%s: %s-%u: stepping down as leader: the disk is full\n", broker->name,
				    part->topic->name, part->index);
	else
		pr_warn_ratelimited("%s: %s-%u: stepping down as leader: cannot write to the disk\n", broker->name,
				    part->topic->name, part->index);
	kbr_replica_resign(part);
	kbr_partition_wake(part);
}

void kbr_replicas_hand_over_txns(struct kbr_broker *broker)
{
	struct kbr_topic *topic = kbr_topic_lookup(broker, KBR_TXN_TOPIC);
	int idx = srcu_read_lock(&broker->io);
	struct kbr_partition *part;
	unsigned int i;

	for (i = 0; topic && !kbr_topic_gone(topic) && (part = kbr_topic_partition(topic, i)); i++) {
		kbr_replica_hand_over(part);
		kbr_partition_wake(part);
	}
	srcu_read_unlock(&broker->io, idx);
	kbr_topic_put(topic);
}
