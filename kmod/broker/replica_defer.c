// SPDX-License-Identifier: GPL-2.0-only
/* A follower without readers lets its leader defer a new high watermark; see replica_defer.h. */
#include <linux/sched.h>
#include <linux/wait.h>

#include "base/clock.h"
#include "broker/handle.h"
#include "broker/replica.h"
#include "broker/replica_defer.h"

/* A reader counts for this many ms, which covers the pauses between a consumer's requests. */
#define KBR_DEFER_READER_MS	10000
/* An open() waits at most this many ms for deferred high watermarks. */
#define KBR_DEFER_OPEN_MS	100

bool kbr_replica_allow_defer(struct kbr_partition *part, s64 end)
{
	struct kbr_replicas *reps = part->replicas;
	struct kbr_handle_counts opens;
	bool allow;

	if (kbr_cluster_level(part->topic->broker) < KBR_CLUSTER_DEFERS)
		return false;
	kbr_handles_count(part, &opens);
	/* A reader that these lockless checks miss has yet to call kbr_replica_note_reader(). */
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

void kbr_replica_note_reader(struct kbr_partition *part)
{
	struct kbr_replicas *reps = part->replicas;
	s64 now_ms;
	bool first;

	if (likely(kbr_replica_leads(part)))
		return;
	now_ms = kbr_clock_mono_ms();
	spin_lock(&reps->lock);
	first = now_ms >= reps->read_until;
	reps->read_until = now_ms + KBR_DEFER_READER_MS;
	spin_unlock(&reps->lock);
	if (first && kbr_replica_is_deferred(part))
		kbr_replica_tell_leader(part);
}

void kbr_replica_await_hw(struct kbr_topic *topic, s32 index)
{
	unsigned int first = max(index, 0), i;
	unsigned int end = index < 0 ? kbr_topic_partitions(topic) : first + 1;
	long left = msecs_to_jiffies(KBR_DEFER_OPEN_MS);
	struct kbr_partition *part;

	/* Either all partitions of a topic are replicated, or none is. */
	if (likely(!kbr_topic_partition(topic, first)->replicas))
		return;
	/* Ask for all of them first, so that they share one round trip. */
	for (i = first; i < end; i++)
		kbr_replica_note_reader(kbr_topic_partition(topic, i));
	for (i = first; i < end; i++) {
		part = kbr_topic_partition(topic, i);
		if (left > 0)
			left = wait_event_killable_timeout(part->wait,
							   !kbr_replica_is_deferred(part), left);
		/* The leader is silent or cannot commit, so the next open need not wait. */
		if (!left)
			WRITE_ONCE(part->replicas->deferred_end, 0);
	}
}

s32 kbr_replica_read_epoch(struct kbr_partition *part, s64 offset)
{
	s32 epoch;

	if (offset <= kbr_partition_hw(part))
		return kbr_partition_epoch_at(part, offset - 1);
	if (kbr_replica_leads(part) || offset > kbr_log_end(&part->log))
		return -1;
	/* Records of earlier leaders may yet be replaced, but not those of the present one. */
	epoch = kbr_partition_epoch_at(part, offset - 1);
	return epoch == kbr_partition_leader_epoch(part) ? epoch : -1;
}
