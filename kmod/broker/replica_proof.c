// SPDX-License-Identifier: GPL-2.0-only
/* A leader proves that it still leads; see replica_proof.h. */
#include <linux/string.h>
#include <linux/wait.h>

#include "broker/replica_proof.h"

u64 kbr_replica_challenge(struct kbr_partition *part)
{
	struct kbr_replicas *reps = part->replicas;
	u64 challenge;

	spin_lock(&reps->lock);
	challenge = reps->challenge + 1;
	WRITE_ONCE(reps->challenge, challenge);
	spin_unlock(&reps->lock);
	/* Wake the followers' Fetches. */
	kbr_partition_wake(part);
	return challenge;
}

bool kbr_replica_count_fetch_locked(struct kbr_replicas *reps,
				    struct kbr_replica_progress *progress)
{
	u32 before = progress->met;

	lockdep_assert_held(&reps->lock);
	progress->met = progress->meeting[0];
	memmove(progress->meeting, progress->meeting + 1, sizeof(progress->meeting) - sizeof(u32));
	progress->meeting[KBR_REPLICA_FETCHES_MAX - 1] = reps->challenge;
	return progress->met != before;
}

static bool kbr_replica_has_met(const struct kbr_replica_progress *progress, u64 challenge)
{
	return (s32)(progress->met - (u32)challenge) >= 0;
}

bool kbr_replica_awaits_fetch(struct kbr_partition *part, s32 id)
{
	struct kbr_replicas *reps = part->replicas;
	const struct kbr_replica_progress *progress;
	bool awaits;

	if (likely(!reps || !READ_ONCE(reps->challenge)))
		return false;
	spin_lock(&reps->lock);
	progress = kbr_replica_find(reps, id);
	awaits = progress && !kbr_replica_has_met(progress, reps->challenge);
	spin_unlock(&reps->lock);
	return awaits;
}

int kbr_replica_proven(struct kbr_partition *part, u64 challenge)
{
	struct kbr_replicas *reps = part->replicas;
	const struct kbr_replica_progress *progress;
	unsigned int i;
	int ret = 1;

	spin_lock(&reps->lock);
	for (i = 0; i < reps->followers; i++) {
		progress = &reps->progress[i];
		if (!kbr_replica_has_met(progress, challenge) &&
		    (kbr_id_set_has(&reps->state.isr, progress->id) ||
		     kbr_id_set_has(&reps->wanted, progress->id)))
			ret = 0;
	}
	if (reps->role != KBROKER_REPLICA_ROLE_LEADER || challenge <= reps->challenge_void ||
	    kbr_topic_gone(part->topic))
		ret = -EREMOTE;
	spin_unlock(&reps->lock);
	return ret;
}

int kbr_replica_confirm_gap(struct kbr_partition *part, const struct kbr_produce *p, int err)
{
	int proven = 0;

	if (likely(err != -EILSEQ || !part->replicas))
		return err;
	wait_event_killable_timeout(part->wait, (proven = kbr_replica_proven(part, p->challenge)),
				    msecs_to_jiffies(KBR_PROOF_WAIT_MS));
	return proven > 0 ? err : -EREMOTE;
}
