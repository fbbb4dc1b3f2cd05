// SPDX-License-Identifier: GPL-2.0-only
/*
 * A stop takes the jobs of this broker's partitions from all holders, and those of all partitions from this broker's
 * workers. While kbr_broker.draining is set, neither are handed out (J21), so a planned stop can wait for them.
 *
 * Any other planned change of a leader waits at the controller, which has the leader withhold the
 * jobs of those partitions. That expires by itself, so a lost controller leaves no queue stuck.
 */
#include <linux/delay.h>

#include "share/drain.h"
#include "share/worker.h"

#define KBR_SHARES_DRAIN_POLL_MS	20
#define KBR_SHARES_WITHHOLD_MS		3000

void kbr_shares_withhold(struct kbr_partition *part, s32 leader_epoch, bool writes)
{
	s64 until = kbr_clock_mono_ms() + KBR_SHARES_WITHHOLD_MS;
	struct kbr_replicas *reps = part->replicas;

	spin_lock(&reps->lock);
	if (leader_epoch == reps->state.leader_epoch) {
		WRITE_ONCE(reps->drain_epoch, leader_epoch);
		WRITE_ONCE(reps->drain_until, until);
		if (writes) {
			WRITE_ONCE(part->topic->broker->shares->hold_until, until);
			WRITE_ONCE(reps->hold_until, until);
		}
	}
	spin_unlock(&reps->lock);
	smp_mb();	/* pairs with the one in kbr_writer_append_member() */
}

bool kbr_drain_holds_any(struct kbr_topic *topic)
{
	s64 until = READ_ONCE(topic->broker->shares->hold_until);
	struct kbr_partition *part;
	u32 i;

	if (likely(!until) || kbr_clock_mono_ms() >= until)
		return false;
	for (i = 0; (part = kbr_topic_partition(topic, i)); i++)
		if (part->replicas && kbr_drain_holds(part->replicas))
			return true;
	return false;
}

void kbr_drain_expire(struct kbr_partition *part)
{
	struct kbr_replicas *reps = part->replicas;

	if (!reps || !READ_ONCE(reps->hold_until))
		return;
	spin_lock(&reps->lock);
	if (!kbr_drain_holds(reps))
		WRITE_ONCE(reps->hold_until, 0);
	spin_unlock(&reps->lock);
	wake_up_all(&part->topic->broker->unsynced_wait);
}

static bool kbr_queue_busy(struct kbr_queue *queue)
{
	struct kbr_worker *worker;
	struct kbr_share_part *sp;
	bool busy = false;
	unsigned long i;

	list_for_each_entry(worker, &queue->workers, node)
		if (READ_ONCE(queue->topic->broker->draining) &&
		    /* pairs with the release in kbr_worker_take() */
		    (smp_load_acquire(&worker->asking) || READ_ONCE(worker->count) ||
		     !kbr_worker_settle(worker)))
			busy = true;
	/* The next leader would repeat a job whose acceptance is not stored when it takes over. */
	xa_for_each(&queue->parts, i, sp)
		if (kbr_share_draining(sp->part, queue->now) &&
		    (sp->table.in[KBR_JOB_ACQUIRED] || ((sp->dirty || sp->sent) && !sp->stalled)))
			return true;
	return busy;
}

bool kbr_shares_busy(struct kbr_broker *broker)
{
	struct kbr_shares *shares = broker->shares;
	struct kbr_queue *queue = NULL, *next;

	/* A queue that has ended has no successor in the table, so it counts as busy and the caller looks again. */
	do {
		spin_lock(&shares->lock);
		next = rb_entry_safe(queue ? rb_next(&queue->node) : rb_first(&shares->queues), struct kbr_queue, node);
		if (next)
			kref_get(&next->ref);
		spin_unlock(&shares->lock);
		if (queue)
			kbr_queue_exit(queue);
		queue = next;
		if (!queue)
			return false;
		kbr_queue_lock(queue);
	} while (!queue->ended && !kbr_queue_busy(queue));
	kbr_queue_exit(queue);
	return true;
}

void kbr_shares_drain(struct kbr_broker *broker)
{
	unsigned long until = jiffies + msecs_to_jiffies(READ_ONCE(broker->config.share_drain_ms));

	while (time_before(jiffies, until)) {
		msleep(KBR_SHARES_DRAIN_POLL_MS);
		if (kbr_broker_state(broker) != KBR_BROKER_RUNNING || !kbr_shares_busy(broker))
			return;
	}
	pr_info("%s: group.share.drain.timeout.ms has expired; jobs that are still held will be delivered again\n",
		broker->name);
}
