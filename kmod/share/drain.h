/* SPDX-License-Identifier: GPL-2.0-only */
/* The writes of devices that a planned change of a leader holds back (J21a); see drain.c. */
#ifndef _KBR_SHARE_DRAIN_H
#define _KBR_SHARE_DRAIN_H

#include "base/clock.h"
#include "broker/replica.h"

/** kbr_drain_holds() - true if writes to the partition of @reps have to wait */
static inline bool kbr_drain_holds(const struct kbr_replicas *reps)
{
	s64 until = READ_ONCE(reps->hold_until);

	return unlikely(until) && kbr_clock_mono_ms() < until &&
	       READ_ONCE(reps->drain_epoch) == READ_ONCE(reps->state.leader_epoch);
}

/** kbr_drain_holds_any() - the same for any partition of @topic */
bool kbr_drain_holds_any(struct kbr_topic *topic);
/** kbr_drain_expire() - wake the writers if a hold of @part has ended */
void kbr_drain_expire(struct kbr_partition *part);

#endif /* _KBR_SHARE_DRAIN_H */
