// SPDX-License-Identifier: GPL-2.0-only
/*
 * Decides which replicas leader.replication.throttled.rate and
 * follower.replication.throttled.rate slow down: those that are not in sync, if the
 * topic's list of throttled replicas includes this broker. control/throttle.c limits
 * the rate.
 */
#include "base/clock.h"
#include "broker/replica.h"
#include "broker/replica_throttle.h"
#include "control/throttle.h"

/* Return the replication throttle for replica @id of @part, with its limit in @rate; NULL if it is not throttled. */
static struct kbr_throttle *kbr_replica_throttle(struct kbr_partition *part, s32 id, bool leading,
						 s64 *rate)
{
	const struct kbr_topic_config *config = &part->topic->config;
	struct kbr_broker *broker = part->topic->broker;
	struct kbr_replicas *reps = part->replicas;
	bool in_sync;

	*rate = leading ? READ_ONCE(broker->config.leader_throttle_rate) :
			  READ_ONCE(broker->config.follower_throttle_rate);
	if (likely(*rate == KBR_THROTTLE_NONE) || !reps ||
	    !kbr_throttled_has(leading ? &config->leader_throttled : &config->follower_throttled,
			       part->index, READ_ONCE(broker->id)))
		return NULL;
	spin_lock(&reps->lock);
	in_sync = kbr_id_set_has(&reps->state.isr, id);
	spin_unlock(&reps->lock);
	if (in_sync)
		return NULL;
	return leading ? &broker->leader_throttle : &broker->follower_throttle;
}

/* Return the rate limit of a reassignment that adds replica @id. It applies in addition to the configs. */
static s64 kbr_replica_move_rate(struct kbr_replicas *reps, s32 id)
{
	s64 rate = 0;
	unsigned int i;

	if (likely(!reps || !READ_ONCE(reps->state.adding)))
		return KBR_THROTTLE_NONE;
	spin_lock(&reps->lock);
	for (i = 0; i < reps->state.replicas.count; i++)
		if (reps->state.replicas.id[i] == id && (reps->state.adding & BIT(i)) &&
		    !kbr_id_set_has(&reps->state.isr, id))
			rate = reps->state.move_rate;
	spin_unlock(&reps->lock);
	return rate > 0 ? rate : KBR_THROTTLE_NONE;
}

s64 kbr_replica_throttle_ms(struct kbr_partition *part, s32 id, bool leading)
{
	s64 rate = kbr_replica_move_rate(part->replicas, id), ms = 0;
	struct kbr_throttle *throttle;

	if (rate != KBR_THROTTLE_NONE)
		ms = kbr_throttle_wait_ms(&part->topic->broker->move_throttle[leading], rate, kbr_clock_mono_ms());
	throttle = kbr_replica_throttle(part, id, leading, &rate);
	return throttle && !ms ? kbr_throttle_wait_ms(throttle, rate, kbr_clock_mono_ms()) : ms;
}

void kbr_replica_throttle_take(struct kbr_partition *part, s32 id, bool leading, s64 bytes)
{
	s64 rate = kbr_replica_move_rate(part->replicas, id);
	struct kbr_throttle *throttle;

	kbr_throttle_take(&part->topic->broker->move_throttle[leading], rate, bytes);
	throttle = kbr_replica_throttle(part, id, leading, &rate);
	if (throttle)
		kbr_throttle_take(throttle, rate, bytes);
}
