// SPDX-License-Identifier: GPL-2.0-only
/* A follower without readers lets its leader defer a new high watermark; see replica_defer.h. */
#include <linux/sched.h>
#include <linux/wait.h>

#include "base/clock.h"
#include "broker/handle.h"
#include "broker/partition_read.h"
#include "broker/replica.h"
#include "broker/replica_defer.h"

/* A consumer counts as a reader for this many ms, which covers the pauses between its requests. */
#define KBR_DEFER_CONSUMER_MS	10000
/* The longest wait for deferred high watermarks, ms */
#define KBR_DEFER_AWAIT_MS	100

bool kbr_replica_allow_defer(struct kbr_partition *part, s64 end)
{
	struct kbr_replicas *reps = part->replicas;
	struct kbr_handle_counts opens;
	bool allow;

	kbr_handles_count(part, &opens);
	/* A reader that these lockless checks miss has yet to call kbr_replica_forbid_defer(). */
	if (opens.readers || opens.writers || waitqueue_active(&part->wait))
		return false;
	spin_lock(&reps->lock);
	allow = kbr_clock_mono_ms() >= reps->read_until;
	if (allow)
		WRITE_ONCE(reps->deferred_end, end);
	spin_unlock(&reps->lock);
	return allow;
}

/* Might the leader be holding back a high watermark that this follower lacks? */
static bool kbr_replica_is_deferred(const struct kbr_partition *part)
{
	const struct kbr_replicas *reps = part->replicas;

	return READ_ONCE(reps->role) == KBROKER_REPLICA_ROLE_FOLLOWER &&
	       kbr_partition_hw(part) < min(READ_ONCE(reps->deferred_end), kbr_log_end(&part->log));
}

/* Allow no deferral for the next @ms, and take back one that is in force. */
static void kbr_replica_forbid_defer(struct kbr_partition *part, unsigned int ms)
{
	struct kbr_replicas *reps = part->replicas;
	s64 now_ms = kbr_clock_mono_ms();
	bool first;

	spin_lock(&reps->lock);
	first = now_ms >= reps->read_until;
	reps->read_until = max(reps->read_until, now_ms + ms);
	spin_unlock(&reps->lock);
	if (first && kbr_replica_is_deferred(part))
		kbr_replica_tell_leader(part);
}

void kbr_replica_note_consumer(struct kbr_partition *part)
{
	if (unlikely(!kbr_replica_leads(part)))
		kbr_replica_forbid_defer(part, KBR_DEFER_CONSUMER_MS);
}

void kbr_replica_await_hw(struct kbr_topic *topic, s32 index)
{
	unsigned int first = max(index, 0), i;
	unsigned int end = index < 0 ? kbr_topic_partitions(topic) : first + 1;
	struct kbr_partition *part = kbr_topic_partition(topic, first);
	long left = msecs_to_jiffies(KBR_DEFER_AWAIT_MS);

	/* Either all partitions of a topic are replicated, or none is. */
	if (likely(!part || !part->replicas))
		return;
	/* Ask for all of them first, so that they share one round trip. */
	for (i = first; i < end; i++)
		kbr_replica_forbid_defer(kbr_topic_partition(topic, i), KBR_DEFER_AWAIT_MS);
	for (i = first; i < end; i++) {
		part = kbr_topic_partition(topic, i);
		if (left > 0)
			left = wait_event_killable_timeout(part->wait,
							   !kbr_replica_is_deferred(part), left);
		/* The leader is silent or cannot commit, so the next caller need not wait. */
		if (!left)
			WRITE_ONCE(part->replicas->deferred_end, 0);
	}
}

void kbr_replica_refresh_hw(struct kbr_partition *part)
{
	if (unlikely(part->replicas) && kbr_replica_is_deferred(part))
		kbr_replica_await_hw(part->topic, -1);
}

s32 kbr_replica_read_epoch(struct kbr_partition *part, s64 offset)
{
	enum kbroker_replica_role role;
	struct kbr_replica_state state;
	s32 epoch;

	if (offset <= kbr_partition_hw(part))
		return kbr_partition_epoch_at(part, offset - 1);
	if (!kbr_replica_get(part, &state, &role) || role != KBROKER_REPLICA_ROLE_FOLLOWER ||
	    offset > kbr_log_end(&part->log) ||
	    !kbr_id_set_has(&state.isr, READ_ONCE(part->topic->broker->id)))
		return -1;
	/*
	 * An in-sync follower has each committed record. If it has missed both its removal and an
	 * election, the epoch can be too low, and the group then reads some records twice.
	 */
	epoch = kbr_partition_epoch_at(part, offset - 1);
	return epoch == state.leader_epoch ? epoch : -1;
}
