// SPDX-License-Identifier: GPL-2.0-only
/*
 * The leader's side of the ISR: it notes with each Fetch how far a follower has come, and asks the
 * controller for another ISR when a follower lags behind or has caught up. replica.h has the rules
 * for the high watermark.
 *
 * The controller may elect any member of the ISR, so each member must have every committed record.
 * Suppose that node 3 has caught up with the high watermark, 100, and the leader asks for it to be
 * added. The controller may agree long before the leader hears of it. If the leader committed up to
 * 120 without node 3 meanwhile, and then failed, node 3 could be elected without offsets 100 to
 * 119. So the requested ISR (kbr_replicas.wanted) holds back the high watermark from the moment at
 * which it is chosen (H3). A follower that is to be removed holds it back until the controller has
 * agreed.
 *
 * The leader keeps these invariants:
 *
 * - A Fetch counts as progress only if it has the current leader epoch, no older broker epoch than
 *   the follower's last one, and a log that does not diverge from the leader's (H1, H2).
 * - A follower may join only if it has reached both the high watermark and the start of the
 *   leader's epoch. That is checked under the lock under which the high watermark rises.
 * - The leader does not ask to remove a silent follower that has all records.
 * - It asks to add or remove followers only while no earlier such request is pending.
 *
 * With replica.selector.class=...RackAwareReplicaSelector, the leader also directs a consumer to an
 * in-sync follower in the consumer's rack (KIP-392), which serves the records that it knows to be
 * committed.
 */
#include <linux/printk.h>
#include <linux/ratelimit.h>
#include <linux/srcu.h>
#include <linux/string.h>

#include "broker/cluster.h"
#include "broker/controller_request.h"
#include "broker/replica_isr.h"
#include "broker/replica_proof.h"
#include "broker/replica_resign.h"

/* Check that @fetch comes from a replica and is for the current leader epoch (H1). @reps->lock held. */
static int kbr_replica_check_fetch(const struct kbr_replicas *reps,
				   const struct kbr_replica_fetch *fetch)
{
	if (reps->role != KBROKER_REPLICA_ROLE_LEADER)
		return -EREMOTE;
	if (fetch->leader_epoch != reps->state.leader_epoch)
		return fetch->leader_epoch < reps->state.leader_epoch ? -ESTALE : -ESRCH;
	return kbr_id_set_has(&reps->state.replicas, fetch->id) ? 0 : -EPERM;
}

/* Does the follower's log diverge from the leader's (H2)? If so, @diverging says where. */
static bool kbr_replica_diverges(struct kbr_partition *part, const struct kbr_replica_fetch *fetch,
				 struct kbr_replica_diverging *diverging)
{
	const struct kbr_replica_state *state = &part->replicas->state;
	s64 start = kbr_log_start(&part->log);

	if (fetch->last_epoch < 0) {
		/* An empty log cannot differ, but it may start beyond the leader's log end. */
		diverging->epoch = fetch->leader_epoch;
		diverging->end = kbr_log_end(&part->log);
		/* But an unclean election may have dropped its records in remote storage. */
		if (unlikely(state->unclean_epoch) && READ_ONCE(part->topic->config.log.tiered) &&
		    !kbr_id_set_has(&state->isr, fetch->id))
			diverging->end = start;
		return fetch->offset > diverging->end;
	}
	/*
	 * Find the leader's largest epoch that is not above the follower's last one, and its end.
	 * If it is a lower one, the follower has records of an epoch that this log lacks. If it
	 * ends before the fetch offset, the follower has more records of that epoch than this log.
	 */
	kbr_log_epoch_end(&part->log, fetch->last_epoch, &diverging->epoch, &diverging->end);
	if (diverging->epoch < fetch->last_epoch || diverging->end < fetch->offset)
		return true;
	/* A log that ends at the leader's start, in an epoch that the leader has forgotten, cannot be verified. */
	return fetch->offset == start && kbr_log_epoch_at(&part->log, start - 1) < 0 &&
	       fetch->last_epoch < kbr_log_epoch_at(&part->log, start);
}

/*
 * Update the time at which the follower was last caught up. This follows Kafka (KIP-16), but uses @has, the follower's
 * synced end (its log end for async topics). Otherwise a follower's hung disk would block all writers forever. A sync
 * may span many Fetches, so the leader's end at one Fetch is kept until the follower reaches it. @reps->lock held.
 */
static void kbr_replica_note_time(struct kbr_replica_progress *progress, s64 has, s64 end,
				  s64 now_ms)
{
	if (has >= end)
		progress->caught_up_ms = now_ms;
	else if (has >= progress->mark_end)
		progress->caught_up_ms = max(progress->caught_up_ms, progress->mark_ms);
	else if (progress->mark_end != S64_MAX)
		return;
	progress->mark_ms = now_ms;
	progress->mark_end = end;
}

/* @reps->lock held */
static void kbr_replica_note_fetch(struct kbr_partition *part,
				   struct kbr_replica_progress *progress,
				   const struct kbr_replica_fetch *fetch, s64 end, s64 now_ms)
{
	progress->broker_epoch = fetch->broker_epoch;
	progress->end = fetch->offset;
	/* A synced end above the follower's log end must not count. */
	progress->synced = min(fetch->synced, fetch->offset);
	progress->start = fetch->start;
	progress->hw = min(fetch->hw, fetch->offset);
	progress->cleaned = min(fetch->cleaned, fetch->offset);
	progress->partition_epoch = fetch->partition_epoch;
	kbr_replica_note_time(progress,
			      kbr_replica_has(progress, READ_ONCE(part->topic->config.flush_async)),
			      end, now_ms);
}

/* A follower reports a full disk, so that writers need not wait replica.lag.time.max.ms for its removal. */
static bool kbr_replica_is_full(const struct kbr_replica_progress *progress)
{
	return progress->partition_epoch == KBR_REPLICA_NO_ROOM;
}

/*
 * May the follower join the in-sync set? Its broker must first have applied the state that makes it a replica: if it
 * was removed and added again, it has yet to delete the log that it is fetching into. @reps->lock held.
 */
static bool kbr_replica_may_join(struct kbr_partition *part,
				 const struct kbr_replica_progress *progress)
{
	const struct kbr_replicas *reps = part->replicas;
	/* Records from before this epoch may be committed, even if a restarted leader's high watermark is lower. */
	s64 need = max(kbr_partition_hw(part), reps->epoch_start);

	lockdep_assert_held(&reps->lock);
	return progress->broker_epoch >= 0 && !progress->barred &&
	       progress->partition_epoch >= reps->state.partition_epoch &&
	       kbr_replica_has(progress, READ_ONCE(part->topic->config.flush_async)) >= need;
}

/**
 * struct kbr_alive - replicas whose brokers have a session
 * @set: their node.ids
 * @epoch: broker epoch of each
 */
struct kbr_alive {
	struct kbr_id_set set;
	s64 epoch[KBROKER_REPLICAS_MAX];
};

/* Find the unfenced replicas, which could join the in-sync set. Call without @reps->lock, which is an inner lock. */
static void kbr_replica_find_alive(struct kbr_partition *part, struct kbr_alive *alive)
{
	struct kbr_replicas *reps = part->replicas;
	struct kbr_id_set replicas;
	struct kbr_peer peer;
	unsigned int i;

	alive->set.count = 0;
	spin_lock(&reps->lock);
	replicas = reps->state.replicas;
	if (reps->role != KBROKER_REPLICA_ROLE_LEADER || reps->state.isr.count == replicas.count)
		replicas.count = 0;
	spin_unlock(&reps->lock);
	for (i = 0; i < replicas.count; i++) {
		if (kbr_cluster_peer(part->topic->broker, replicas.id[i], &peer) || peer.fenced)
			continue;
		alive->set.id[alive->set.count] = replicas.id[i];
		alive->epoch[alive->set.count++] = peer.epoch;
	}
}

/* Did the follower fetch with its current broker epoch? The controller refuses any other epoch (KIP-903). */
static bool kbr_replica_is_alive(const struct kbr_alive *alive,
				 const struct kbr_replica_progress *progress)
{
	unsigned int i;

	for (i = 0; i < alive->set.count; i++)
		if (alive->set.id[i] == progress->id)
			return alive->epoch[i] == progress->broker_epoch;
	return false;
}

/* Compute the desired in-sync set in @wish. Return true if it differs from the current one. @reps->lock held. */
static bool kbr_replica_wish(struct kbr_partition *part, const struct kbr_alive *alive,
			     s64 now_ms, struct kbr_isr_wish *wish)
{
	s64 lag_max = READ_ONCE(part->topic->broker->config.replica_lag_time_max_ms);
	bool async = READ_ONCE(part->topic->config.flush_async);
	const struct kbr_replicas *reps = part->replicas;
	const struct kbr_broker *broker = part->topic->broker;
	bool other = false, in;
	unsigned int i;

	WARN_ON_ONCE(reps->wanted.count);
	*wish = (struct kbr_isr_wish) {
		.leader_epoch = reps->state.leader_epoch,
		.partition_epoch = reps->state.partition_epoch,
	};
	for (i = 0; i < reps->state.replicas.count; i++) {
		s32 id = reps->state.replicas.id[i];
		const struct kbr_replica_progress *progress = kbr_replica_find(part->replicas, id);
		s64 epoch;

		in = kbr_id_set_has(&reps->state.isr, id);
		if (id == READ_ONCE(broker->id)) {
			epoch = kbr_cluster_epoch(broker);
		} else if (!progress) {
			continue;
		} else {
			epoch = progress->broker_epoch;
			if (in && (now_ms - progress->caught_up_ms > lag_max || kbr_replica_is_full(progress)) &&
			    kbr_replica_has(progress, async) < kbr_log_end(&part->log)) {
				other = true;
				continue;
			}
			if (!in && (!kbr_replica_may_join(part, progress) ||
				    !kbr_replica_is_alive(alive, progress)))
				continue;
			other |= !in;
		}
		wish->id[wish->count] = id;
		wish->epoch[wish->count++] = epoch;
	}
	return other;
}

/*
 * Have all followers been silent for replica.lag.time.max.ms? This includes followers that have all records, although
 * those stay in the in-sync set. @reps->lock held.
 */
static bool kbr_replica_is_left(const struct kbr_partition *part, s64 now_ms)
{
	s64 lag_max = READ_ONCE(part->topic->broker->config.replica_lag_time_max_ms);
	const struct kbr_replicas *reps = part->replicas;
	unsigned int i;

	for (i = 0; i < reps->followers; i++)
		if (now_ms - reps->progress[i].caught_up_ms <= lag_max)
			return false;
	/* The only in-sync replica keeps leading, because no other broker can be elected. */
	return reps->state.isr.count > 1;
}

void kbr_replica_check_followers(struct kbr_partition *part, s64 now_ms)
{
	bool deserted = kbr_cluster_is_deserted(part->topic->broker, now_ms);
	struct kbr_replicas *reps = part->replicas;
	bool ask = false, alone = false;
	struct kbr_isr_wish wish;
	struct kbr_alive alive;
	unsigned int i;

	kbr_replica_find_alive(part, &alive);
	spin_lock(&reps->lock);
	/* A leader whose log has failed must not remove followers for not fetching. */
	if (reps->role == KBROKER_REPLICA_ROLE_LEADER &&
	    kbr_partition_state(part) != KBR_PARTITION_FAILED) {
		alone = deserted && kbr_replica_is_left(part, now_ms);
		ask = !alone && !reps->wanted.count && kbr_replica_wish(part, &alive, now_ms, &wish);
	}
	if (ask) {
		for (i = 0; i < wish.count; i++)
			reps->wanted.id[i] = wish.id[i];
		reps->wanted.count = wish.count;
	}
	spin_unlock(&reps->lock);
	if (unlikely(alone))
		return kbr_replica_abdicate(part);
	if (ask && kbr_cluster_isr_request(part, &wish)) {
		/* The request failed: clear @wanted so that the next check retries, unless a later epoch has set it. */
		spin_lock(&reps->lock);
		if (reps->state.partition_epoch == wish.partition_epoch)
			reps->wanted.count = 0;
		spin_unlock(&reps->lock);
	}
}

/*
 * Does the leader's disk hang, while the fetching in-sync follower has synced the same records? Upkeep cannot detect
 * that, because it waits for the same disk. @reps->lock held.
 */
static bool kbr_replica_hangs(struct kbr_partition *part,
			      const struct kbr_replica_progress *progress, s64 now_ms)
{
	s64 lag_max = READ_ONCE(part->topic->broker->config.replica_lag_time_max_ms);
	struct kbr_replicas *reps = part->replicas;

	if (kbr_log_synced(&part->log) >= reps->unsynced_end) {
		reps->unsynced_end = kbr_log_end(&part->log);
		reps->unsynced_ms = now_ms;
		return false;
	}
	return now_ms - reps->unsynced_ms > lag_max && progress->synced >= reps->unsynced_end &&
	       kbr_id_set_has(&reps->state.isr, progress->id) &&
	       !READ_ONCE(part->topic->config.flush_async);
}

static void kbr_replica_yield(struct kbr_partition *part)
{
	pr_warn_ratelimited("%s: %s-%u: the disk does not respond; asking for another leader\n",
			    part->topic->broker->name, part->topic->name, part->index);
	kbr_replica_resign(part);
	kbr_partition_wake(part);
}

int kbr_replica_fetched(struct kbr_partition *part, const struct kbr_replica_fetch *fetch,
			s64 now_ms, struct kbr_replica_diverging *diverging)
{
	struct kbr_broker *broker = part->topic->broker;
	struct kbr_replica_progress *progress;
	struct kbr_replicas *reps = part->replicas;
	bool change = false, hangs = false, met = false;
	int idx, err;

	if (!reps)
		return -EREMOTE;
	idx = srcu_read_lock(&broker->io);
	err = kbr_topic_gone(part->topic) ? -ENODATA :
	      kbr_partition_opened(part) && kbr_partition_state(part) != KBR_PARTITION_FAILED ? 0 : -EIO;
	if (err)
		goto out;
	spin_lock(&reps->lock);
	err = kbr_replica_check_fetch(reps, fetch);
	if (!err && kbr_replica_diverges(part, fetch, diverging))
		/* During a repair the leader lacks records that its followers must keep, so report no divergence. */
		err = kbr_partition_state(part) == KBR_PARTITION_LEADER ? 1 : -EIO;
	if (!err && fetch->offset > kbr_log_end(&part->log))
		err = -ERANGE;
	if (!err) {
		progress = kbr_replica_find(reps, fetch->id);
		if (!progress || fetch->broker_epoch < progress->broker_epoch) {
			err = -EPERM;
		} else {
			kbr_replica_note_fetch(part, progress, fetch, kbr_log_end(&part->log), now_ms);
			change = !reps->wanted.count && (kbr_id_set_has(&reps->state.isr, fetch->id) ?
				 kbr_replica_is_full(progress) : kbr_replica_may_join(part, progress));
			hangs = kbr_replica_hangs(part, progress, now_ms);
			met = kbr_replica_count_fetch_locked(reps, progress);
		}
	}
	spin_unlock(&reps->lock);
	if (unlikely(met))
		kbr_partition_wake(part);
	if (!err) {
		kbr_partition_advance_hw(part);
		if (unlikely(hangs))
			kbr_replica_yield(part);
		else if (unlikely(change))
			kbr_replica_check_followers(part, now_ms);
	}
out:
	srcu_read_unlock(&broker->io, idx);
	return err;
}

/* Copy follower number @at to @progress. Return true if it is in sync, has @offset and knows that it is committed. */
static bool kbr_nearest_serves(struct kbr_partition *part, unsigned int at, s64 offset,
			       struct kbr_replica_progress *progress)
{
	struct kbr_replicas *reps = part->replicas;
	bool serves;

	spin_lock(&reps->lock);
	if (at < reps->followers)
		*progress = reps->progress[at];
	serves = at < reps->followers && reps->role == KBROKER_REPLICA_ROLE_LEADER &&
		 kbr_id_set_has(&reps->state.isr, progress->id) && progress->start <= offset &&
		 offset <= progress->hw;
	spin_unlock(&reps->lock);
	return serves;
}

/* Is the follower's broker in @rack, unfenced, and still in the broker epoch with which it fetched? */
static bool kbr_nearest_is_there(struct kbr_broker *broker,
				 const struct kbr_replica_progress *progress, const char *rack)
{
	struct kbr_peer peer;

	return !kbr_cluster_peer(broker, progress->id, &peer) && !peer.fenced &&
	       peer.epoch == progress->broker_epoch && !strcmp(peer.rack, rack);
}

s32 kbr_replica_nearest(struct kbr_partition *part, const char *rack, s64 offset)
{
	struct kbr_broker *broker = part->topic->broker;
	struct kbr_replica_progress progress;
	char own[KBROKER_RACK_MAX + 1];
	unsigned int i;
	s64 end = -1;
	s32 id = -1;

	if (!part->replicas || kbr_log_is_remote(&part->log, offset))
		return -1;
	kbr_cluster_rack(broker, own);
	if (!strcmp(own, rack))
		return -1;
	for (i = 0; i < KBROKER_REPLICAS_MAX; i++) {
		if (!kbr_nearest_serves(part, i, offset, &progress) || progress.end <= end ||
		    !kbr_nearest_is_there(broker, &progress, rack))
			continue;
		end = progress.end;
		id = progress.id;
	}
	return id;
}
