// SPDX-License-Identifier: GPL-2.0-only
/*
 * Partitions of which a follower lacks committed records take turns. One turn is under way at a
 * time, until the follower has synced it. So the records that writers wait for share the
 * connection and the follower's disk with one turn, however long the backlog is.
 *
 * Turns alone might be slower than a partition's writers. So it waits only while its lag is within
 * its slack, which each turn lowers: it gets its turns on top of what is written meanwhile.
 */
#include "base/clock.h"
#include "broker/replica_throttle.h"
#include "server/fetch_session.h"

/* Partitions in a turn: each is a file to be synced */
#define KBR_TURN_PARTITIONS	32
/* A turn ends after this time at the latest, since the follower may have dropped its records */
#define KBR_TURN_MS		500

static bool kbr_fetch_can_wait(struct kbr_fetch_part *fp)
{
	s64 hw, lag;

	if (!fp->part || fp->noted || fp->diverges || fp->synced < 0 ||
	    fp->offset < kbr_log_start(&fp->part->log))
		return false;
	hw = kbr_partition_hw(fp->part);
	lag = hw - fp->offset;
	fp->slack = lag <= 0 && fp->synced >= hw ? S64_MAX : min(fp->slack, 2 * lag);
	return lag > 0 && lag <= fp->slack;
}

s64 kbr_fetch_turn_plan(struct kbr_fetch_parts *parts, s32 replica)
{
	s64 left_ms = parts->turn_ms + KBR_TURN_MS - kbr_clock_mono_ms();
	struct list_head *last = &parts->due;
	struct kbr_fetch_part *fp;
	unsigned int count = 0;
	/* A follower that is over its rate takes the partition out of the session until it may go on. */
	bool busy = parts->paused && left_ms > 0;

	list_for_each_entry(fp, &parts->due, due) {
		if (fp->synced >= fp->turn_end || left_ms <= 0)
			fp->turn_end = 0;
		busy |= fp->turn_end > 0;
		fp->turn = false;
		if (!kbr_fetch_can_wait(fp))
			list_del_init(&fp->behind);
		else if (list_empty(&fp->behind))
			list_add_tail(&fp->behind, &parts->behind);
	}
	if (busy)
		return left_ms;
	list_for_each_entry(fp, &parts->behind, behind) {
		/* At the head of the response it has room, even for a batch above the limits. */
		list_move(&fp->due, last);
		last = &fp->due;
		fp->turn = true;
		if (!kbr_replica_throttle_ms(fp->part, replica, true) && ++count == KBR_TURN_PARTITIONS)
			break;
	}
	return S64_MAX;
}

void kbr_fetch_turn_taken(struct kbr_fetch_parts *parts, struct kbr_fetch_part *fp, s64 end)
{
	list_del_init(&fp->behind);
	fp->slack -= end - fp->offset;
	fp->turn_end = end;
	parts->paused = false;
	parts->turn_ms = kbr_clock_mono_ms();
}
