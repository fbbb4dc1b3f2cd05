// SPDX-License-Identifier: GPL-2.0-only
/*
 * The steps of a Fetch that only a follower needs: they note its progress, throttle it, send it
 * the tiers and the producers, and defer its high watermark.
 */
#include <linux/mm.h>

#include "base/clock.h"
#include "broker/cluster.h"
#include "broker/partition_read.h"
#include "broker/replica.h"
#include "broker/replica_defer.h"
#include "broker/replica_isr.h"
#include "broker/replica_throttle.h"
#include "server/api/fetch_follower.h"
#include "storage/producer.h"

/* A follower is late if records take this many ms to reach it: TCP's shortest timeout. */
#define KBR_FETCH_LATE_MS	200

/* A follower is not told of a lower age, because setting it costs a change of the file's inode. */
#define KBR_FETCH_AGE_MS_MIN	1000

/* Once a response has this many bytes of producer snapshots, further ones wait for the next. */
#define KBR_FETCH_PRODUCERS_BYTES	(1U << 20)

/* The follower has received the records. If it is in sync, their commit has waited for that. */
static void kbr_fetch_note_arrival(struct kbr_fetch_part *fp, s32 follower, s64 now_ms)
{
	struct kbr_replica_state now;

	if (unlikely(now_ms - fp->sent_ms >= KBR_FETCH_LATE_MS) &&
	    kbr_replica_get(fp->part, &now, NULL) && kbr_id_set_has(&now.isr, follower))
		kbr_cluster_peer_late(fp->topic->broker, follower, fp->sent_ms, now_ms);
	fp->sent_ms = 0;
}

void kbr_fetch_note(struct kbr_request *req, struct kbr_fetch_part *fp, int ret, s64 now_ms)
{
	const struct kbr_fetch_state *state = req->priv;
	struct kbr_replica_diverging diverging;
	struct kbr_replica_fetch fetch = {
		.id = state->replica,
		.broker_epoch = state->replica_epoch,
		.leader_epoch = fp->leader_epoch,
		.last_epoch = fp->last_epoch,
		.offset = fp->offset,
		.synced = fp->synced,
		.start = fp->log_start,
		.hw = fp->told.hw,
		.cleaned = fp->cleaned,
		.partition_epoch = fp->partition_epoch,
	};

	fp->diverges = false;
	if (!ret)
		ret = kbr_replica_fetched(fp->part, &fetch, now_ms, &diverging);
	fp->noted = min(ret, 0);
	if (ret)
		fp->sent_ms = 0;
	else if (fp->sent_ms && fp->offset != fp->sent_offset)
		kbr_fetch_note_arrival(fp, state->replica, now_ms);
	if (ret == 1) {
		fp->diverges = true;
		fp->diverging_epoch = diverging.epoch;
		fp->diverging_end = diverging.end;
	}
}

/* Is the follower catching up faster than the replication throttle allows? If so, mark @fp as throttled. */
static bool kbr_fetch_throttle(struct kbr_fetch_state *state, struct kbr_fetch_part *fp)
{
	s64 ms = kbr_replica_throttle_ms(fp->part, state->replica, true);

	if (likely(!ms))
		return false;
	fp->throttled = true;
	state->throttled_ms = min(state->throttled_ms, ms);
	return true;
}

int kbr_fetch_check_replica(struct kbr_fetch_part *fp)
{
	return fp->noted ?: kbr_replica_check_leader(fp->part) ?:
	       kbr_partition_check_epoch(fp->part, fp->leader_epoch);
}

int kbr_fetch_map_replica(struct kbr_request *req, struct kbr_fetch_part *fp, size_t max,
			  struct kbr_log_slice *slice)
{
	/*
	 * Lagging partitions catch up in turns (kbr_fetch_turn_plan()). This partition waits if it has no turn, or if
	 * the turn's bytes are mostly used: the rest is not worth another file sync on the follower.
	 */
	fp->waits = fp->turn ? req->slices_bytes > max : !list_empty(&fp->behind);
	fp->throttled = fp->waits;
	if (fp->diverges || fp->waits || kbr_fetch_throttle(req->priv, fp))
		return kbr_partition_get_bounds(fp->part, &fp->now);
	return kbr_partition_map_replica(fp->part, &fp->pos, max, slice, &fp->now);
}

s64 kbr_fetch_age_ms(const struct kbr_fetch_part *fp, const struct kbr_log_slice *slice)
{
	s64 ms;

	if (!slice->seg || !kbr_cluster_has_level(fp->topic->broker, 11))
		return 0;
	/* As for retention, a clock that is ahead and distrusted makes no record older. */
	ms = min(kbr_clock_now_ms(), READ_ONCE(fp->topic->broker->expiry_ms)) -
	     kbr_clock_jumps_correct(&fp->part->log.env->jumps, kbr_file_mtime_ms(slice->file));
	return ms >= KBR_FETCH_AGE_MS_MIN ? ms : 0;
}

void kbr_fetch_answer_tier(struct kbr_wire_writer *w, const struct kbr_fetch_part *fp)
{
	struct kbr_log *log = &fp->part->log;
	s64 start = kbr_log_start(log), end = READ_ONCE(log->tier.end);
	void *history = NULL;
	size_t len = 0;
	u32 sum;

	/* Read the history last, so that it covers the offsets. */
	smp_rmb();	/* pairs with the lock under which the history and the offsets change */
	sum = READ_ONCE(log->tier.history_sum);
	if (sum != fp->history && w->len < KBR_FETCH_PRODUCERS_BYTES &&
	    kbr_partition_history(fp->part, &history, &len))
		len = 0;
	kbr_put_tag(w, KBR_TAG_FETCH_TIER, 4 * sizeof(s64) + 2 * sizeof(s32) + len);
	kbr_put_s64(w, start);
	kbr_put_s64(w, end);
	kbr_put_s64(w, READ_ONCE(log->tier.bytes));
	kbr_put_s64(w, READ_ONCE(log->tier.floor) < 0 ? -1 : kbr_log_floor(log));
	kbr_put_s32(w, kbr_log_epoch_before(log, start));
	kbr_put_s32(w, sum);
	if (len)
		kbr_put_raw(w, history, len);
	kvfree(history);
}

bool kbr_fetch_find_producers(struct kbr_fetch_answer *answer, struct kbr_fetch_part *fp)
{
	size_t len;

	if (answer->producers_sum > KBR_FETCH_PRODUCERS_BYTES ||
	    kbr_partition_producers(fp->part, &answer->producers, &len))
		return false;
	answer->producers_len = kbr_producer_keep_before(answer->producers, fp->offset);
	answer->producers_sum += answer->producers_len;
	answer->now |= answer->producers_len > 0;
	fp->producers_at = fp->offset;
	return true;
}

bool kbr_fetch_defer_hw(struct kbr_fetch_state *state, const struct kbr_fetch_part *fp)
{
	if (fp->throttled || state->replica < 0 || !kbr_fetch_watches(state) ||
	    fp->now.hw <= fp->told.hw || fp->told.hw <= kbr_replica_epoch_start(fp->part) ||
	    READ_ONCE(fp->topic->broker->stop_op))
		return false;
	state->deadline = min(state->deadline, ktime_add_ms(kbr_clock_mono_ns(), KBR_DEFER_HW_MS));
	return true;
}

void kbr_fetch_charge(const struct kbr_request *req)
{
	const struct kbr_fetch_state *state = req->priv;
	struct kbr_fetch_part *fp;
	unsigned int slice = 0;
	s64 now_ms;

	if (!kbr_fetch_is_replica(req) || !req->slices_count)
		return;
	now_ms = kbr_clock_mono_ms();
	list_for_each_entry(fp, &state->parts->due, due) {
		if (!fp->served)
			continue;
		kbr_replica_throttle_take(fp->part, state->replica, true,
					  req->slices[slice++].slice.len);
		fp->sent_ms = fp->sent_ms ?: now_ms;
		fp->sent_offset = fp->offset;
	}
}
