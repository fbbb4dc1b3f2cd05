// SPDX-License-Identifier: GPL-2.0-only
/* Tracks how far the replicas of a partition are compacted; see replica_clean.h. */
#include <linux/minmax.h>

#include "broker/broker.h"
#include "broker/partition.h"
#include "broker/replica.h"
#include "broker/replica_clean.h"
#include "broker/topic.h"

s64 kbr_replica_cleaned(const struct kbr_partition *part)
{
	return READ_ONCE(part->topic->config.log.compact) ? kbr_log_cleaned(&part->log) : -1;
}

/* Return the minimum of @cleaned and the offsets up to which the followers are compacted. @reps->lock is held. */
static s64 kbr_replica_min_cleaned(const struct kbr_partition *part, s64 cleaned)
{
	s32 me = READ_ONCE(part->topic->broker->id);
	struct kbr_replicas *reps = part->replicas;
	const struct kbr_replica_progress *progress;
	unsigned int i;

	for (i = 0; i < reps->state.replicas.count; i++) {
		if (reps->state.replicas.id[i] == me)
			continue;
		progress = kbr_replica_find(reps, reps->state.replicas.id[i]);
		cleaned = min(cleaned, progress ? max(progress->cleaned, 0LL) : 0);
	}
	return cleaned;
}

s64 kbr_replica_tombstones_below(struct kbr_partition *part)
{
	struct kbr_replicas *reps = part->replicas;
	s64 cleaned;

	if (!reps)
		return S64_MAX;
	/* The local offset also caps a value that the leader reported before this log was truncated. */
	cleaned = kbr_log_cleaned(&part->log);
	spin_lock(&reps->lock);
	if (reps->role == KBROKER_REPLICA_ROLE_LEADER)
		cleaned = kbr_replica_min_cleaned(part, cleaned);
	else
		cleaned = min(cleaned, reps->cleaned);
	spin_unlock(&reps->lock);
	return cleaned;
}

void kbr_replica_note_cleaned(struct kbr_partition *part, s32 leader_epoch, s64 offset)
{
	struct kbr_replicas *reps = part->replicas;

	spin_lock(&reps->lock);
	if (reps->role == KBROKER_REPLICA_ROLE_FOLLOWER && reps->state.leader_epoch == leader_epoch)
		reps->cleaned = max(offset, 0LL);
	spin_unlock(&reps->lock);
}
