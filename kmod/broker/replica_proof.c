// SPDX-License-Identifier: GPL-2.0-only
/* A leader proves that it still leads; see replica_proof.h. */
#include <linux/string.h>
#include <linux/wait.h>

#include "base/clock.h"
#include "broker/cluster_internal.h"
#include "broker/replica_proof.h"

/* How long a sign of life stands in for a proof. The daemon confirms its contact once a second. */
#define KBR_PROOF_RECENT_MS	1500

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

static bool kbr_replica_may_succeed(const struct kbr_replicas *reps, s32 id)
{
	return kbr_id_set_has(&reps->state.isr, id) || kbr_id_set_has(&reps->wanted, id);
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
		    kbr_replica_may_succeed(reps, progress->id))
			ret = 0;
	}
	if (reps->role != KBROKER_REPLICA_ROLE_LEADER || challenge <= reps->challenge_void ||
	    kbr_topic_gone(part->topic))
		ret = -EREMOTE;
	spin_unlock(&reps->lock);
	return ret;
}

/* Has the controller just confirmed this broker's state, or has each possible successor fetched? */
static bool kbr_replica_led_recently(struct kbr_partition *part)
{
	const struct kbr_cluster *cluster = kbr_cluster_of(part->topic->broker);
	s64 confirmed_ms = cluster ? READ_ONCE(cluster->confirmed_ms) : 0;
	s64 since_ms = kbr_clock_mono_ms() - KBR_PROOF_RECENT_MS;
	struct kbr_replicas *reps = part->replicas;
	bool led = true;
	unsigned int i;

	if (confirmed_ms && kbr_clock_boot_ms() - confirmed_ms <= KBR_PROOF_RECENT_MS)
		return true;
	spin_lock(&reps->lock);
	for (i = 0; i < reps->followers; i++)
		if (kbr_replica_may_succeed(reps, reps->progress[i].id))
			led &= reps->progress[i].caught_up_ms >= since_ms;
	spin_unlock(&reps->lock);
	return led;
}

bool kbr_replica_may_be_behind(struct kbr_partition *part)
{
	return part->replicas && !(kbr_replica_leads(part) && kbr_replica_led_recently(part));
}

bool kbr_replica_may_be_cut_off(const struct kbr_partition *part)
{
	const struct kbr_cluster *cluster = kbr_cluster_of(part->topic->broker);

	return cluster && READ_ONCE(cluster->controller_lost);
}

int kbr_replica_confirm_gap(struct kbr_partition *part, const struct kbr_produce *p, int err)
{
	long left = msecs_to_jiffies(KBR_PROOF_WAIT_MS);
	int proven;

	if (likely(err != -EILSEQ || !part->replicas))
		return err;
	if (p->nowait || p->final)
		proven = kbr_replica_proven(part, p->challenge) ?: kbr_replica_led_recently(part);
	else
		left = wait_event_interruptible_timeout(part->wait,
							(proven = kbr_replica_proven(part,
										     p->challenge)),
							left);
	if (left < 0)
		return -EINTR;
	return proven > 0 ? err : -EREMOTE;
}
