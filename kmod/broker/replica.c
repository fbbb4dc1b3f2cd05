// SPDX-License-Identifier: GPL-2.0-only
/*
 * The roles of a partition in a cluster, and its high watermark; see replica.h.
 * replica_isr.c decides which followers are in sync, replica_follow.c appends the records
 * that a follower has fetched, and with replica_resign.c a leader steps down.
 */
#include <linux/printk.h>
#include <linux/ratelimit.h>
#include <linux/slab.h>
#include <linux/srcu.h>

#include "base/clock.h"
#include "broker/broker_checkpoint.h"
#include "broker/controller_request.h"
#include "broker/partition_life.h"
#include "broker/replica.h"
#include "broker/replica_resign.h"
#include "control/fetcher_ops.h"
#include "control/hooks.h"

/* A replica with a damaged or missing log asks again to leave the in-sync set after this many ms. */
#define KBR_REPLICA_LOST_MS	10000

/* ---- sets ---- */

bool kbr_id_set_has(const struct kbr_id_set *set, s32 id)
{
	unsigned int i;

	for (i = 0; i < set->count; i++)
		if (set->id[i] == id)
			return true;
	return false;
}

static bool kbr_id_set_valid(const struct kbr_id_set *set)
{
	unsigned int i, j;

	if (set->count > KBROKER_REPLICAS_MAX)
		return false;
	for (i = 0; i < set->count; i++) {
		if (set->id[i] < 0)
			return false;
		for (j = 0; j < i; j++)
			if (set->id[j] == set->id[i])
				return false;
	}
	return true;
}

static bool kbr_id_set_within(const struct kbr_id_set *set, const struct kbr_id_set *in)
{
	unsigned int i;

	for (i = 0; i < set->count; i++)
		if (!kbr_id_set_has(in, set->id[i]))
			return false;
	return true;
}

/* ---- allocation and release ---- */

int kbr_replica_alloc(struct kbr_partition *part)
{
	struct kbr_replicas *reps = kzalloc(sizeof(*reps), GFP_KERNEL_ACCOUNT);

	if (!reps)
		return -ENOMEM;
	spin_lock_init(&reps->lock);
	reps->rescued_end = S64_MAX;
	reps->role = KBROKER_REPLICA_ROLE_NONE;
	reps->state.leader = -1;
	reps->state.leader_epoch = -1;
	reps->state.partition_epoch = -1;
	reps->resigned = -1;
	reps->lag = -1;
	reps->lost = -1;
	reps->lost_asked = -1;
	part->replicas = reps;
	return 0;
}

void kbr_replica_free(struct kbr_partition *part)
{
	/* The fetcher has stopped before topics are freed, so it no longer uses this state. */
	if (part->replicas) {
		kbr_hooks.replicas_free(part->replicas);
		kfree(part->replicas->progress);
	}
	kfree(part->replicas);
	part->replicas = NULL;
}

/* ---- queries ---- */

bool kbr_replica_get(struct kbr_partition *part, struct kbr_replica_state *state,
		     enum kbroker_replica_role *role)
{
	struct kbr_replicas *reps = part->replicas;

	if (!reps)
		return false;
	spin_lock(&reps->lock);
	*state = reps->state;
	if (role)
		*role = reps->role;
	spin_unlock(&reps->lock);
	return state->partition_epoch >= 0;
}

bool kbr_replica_knows_bounds(struct kbr_partition *part)
{
	struct kbr_replicas *reps = part->replicas;
	bool knows;

	if (likely(!reps))
		return true;
	spin_lock(&reps->lock);
	if (reps->role == KBROKER_REPLICA_ROLE_FOLLOWER)
		knows = !kbr_partition_is_lost(part) && !reps->out_of_sync;
	else
		knows = reps->role == KBROKER_REPLICA_ROLE_LEADER ||
			reps->state.partition_epoch < 0;
	spin_unlock(&reps->lock);
	return knows;
}

unsigned int kbr_replica_get_progress(struct kbr_partition *part, struct kbr_replica_progress *out)
{
	struct kbr_replicas *reps = part->replicas;
	unsigned int i, count = 0;

	if (!reps)
		return 0;
	spin_lock(&reps->lock);
	if (reps->role == KBROKER_REPLICA_ROLE_LEADER)
		for (i = 0; i < reps->followers; i++)
			out[count++] = reps->progress[i];
	spin_unlock(&reps->lock);
	return count;
}

struct kbr_replica_progress *kbr_replica_find(struct kbr_replicas *reps, s32 id)
{
	unsigned int i;

	for (i = 0; i < reps->followers; i++)
		if (reps->progress[i].id == id)
			return &reps->progress[i];
	return NULL;
}

/* ---- the high watermark ---- */

/* Return min.insync.replicas, capped at the number of replicas; @reps->lock held. */
static unsigned int kbr_replica_min_isr(const struct kbr_partition *part)
{
	const struct kbr_replicas *reps = part->replicas;
	u32 min = reps->state.min_isr ?: READ_ONCE(part->topic->config.min_insync_replicas);

	return min_t(u32, min, reps->state.replicas.count);
}

/* Return follower @id's synced end offset (its log end if @async) for the high watermark, or -1; @reps->lock held. */
static s64 kbr_replica_counted(const struct kbr_partition *part, s32 id, bool async)
{
	const struct kbr_replica_progress *progress = kbr_replica_find(part->replicas, id);

	return progress ? kbr_replica_has(progress, async) : -1;
}

static s64 kbr_replica_min_end(const struct kbr_partition *part, const struct kbr_id_set *set,
			       bool async, s64 hw)
{
	s32 me = READ_ONCE(part->topic->broker->id);
	unsigned int i;

	for (i = 0; i < set->count; i++)
		if (set->id[i] != me)
			hw = min(hw, kbr_replica_counted(part, set->id[i], async));
	return hw;
}

void kbr_replica_raise_hw(struct kbr_partition *part)
{
	bool async = READ_ONCE(part->topic->config.flush_async);
	struct kbr_replicas *reps = part->replicas;
	s64 hw;

	spin_lock(&reps->lock);
	if (reps->role == KBROKER_REPLICA_ROLE_LEADER &&
	    reps->state.isr.count >= kbr_replica_min_isr(part)) {
		hw = async ? kbr_log_end(&part->log) : kbr_log_synced(&part->log);
		hw = kbr_replica_min_end(part, &reps->state.isr, async, hw);
		/* Replicas that this leader has proposed to the controller may already be in the in-sync set (H3). */
		hw = kbr_replica_min_end(part, &reps->wanted, async, hw);
		/* Hold the lock, or a follower that lacks these records could be proposed for the set meanwhile. */
		kbr_partition_raise_hw(part, hw);
	}
	spin_unlock(&reps->lock);
}

bool kbr_replica_hw_known(struct kbr_partition *part)
{
	struct kbr_replicas *reps = part->replicas;
	bool known;

	if (likely(!reps))
		return true;
	spin_lock(&reps->lock);
	known = reps->role != KBROKER_REPLICA_ROLE_LEADER ||
		kbr_partition_hw(part) >= reps->epoch_start;
	spin_unlock(&reps->lock);
	return known;
}

s64 kbr_replica_readers_end(struct kbr_partition *part)
{
	struct kbr_replicas *reps = part->replicas;
	s64 end = kbr_partition_hw(part);

	if (likely(!reps))
		return end;
	spin_lock(&reps->lock);
	if (reps->role == KBROKER_REPLICA_ROLE_LEADER)
		end = max(end, min(reps->epoch_start, kbr_log_end(&part->log)));
	spin_unlock(&reps->lock);
	return end;
}

s64 kbr_replica_readers_stable(struct kbr_partition *part)
{
	struct kbr_broker *broker = part->topic->broker;
	s64 end = kbr_replica_readers_end(part), stable = end;
	int idx;

	if (likely(!kbr_txn_open_any(&part->log.txns)))
		return end;
	idx = srcu_read_lock(&broker->io);
	if (kbr_partition_opened(part))
		stable = max(kbr_txn_open_stable_at(&part->log.txns, end),
			     min(kbr_log_start(&part->log), end));
	srcu_read_unlock(&broker->io, idx);
	return stable;
}

int kbr_replica_check_isr(struct kbr_partition *part)
{
	struct kbr_replicas *reps = part->replicas;
	int err = 0;

	spin_lock(&reps->lock);
	if (reps->role != KBROKER_REPLICA_ROLE_LEADER)
		err = -EREMOTE;
	else if (reps->state.isr.count < kbr_replica_min_isr(part))
		err = -ENOLINK;
	spin_unlock(&reps->lock);
	return err;
}

bool kbr_replica_can_commit(struct kbr_partition *part)
{
	struct kbr_replicas *reps = part->replicas;
	bool can;

	if (likely(!reps))
		return true;
	spin_lock(&reps->lock);
	can = reps->state.leader >= 0 && reps->state.isr.count >= kbr_replica_min_isr(part);
	spin_unlock(&reps->lock);
	return can;
}

s64 kbr_replica_epoch_start(struct kbr_partition *part)
{
	struct kbr_replicas *reps = part->replicas;
	s64 start;

	spin_lock(&reps->lock);
	start = reps->epoch_start;
	spin_unlock(&reps->lock);
	return start;
}

/* ---- a log that is lost ---- */

/*
 * DOC: a replica that is lost
 *
 * The controller may still assume that a replica with a damaged or missing log has all committed records. The replica
 * must not start a new log until that assumption is gone, so it asks the controller to remove it from the ISR and ELR.
 * The controller refuses that for the last replica that has any records; otherwise it removes the replica and begins a
 * new leader epoch. Leaders forget their followers' progress with each epoch, so an earlier Fetch or an earlier request
 * to change the in-sync set cannot add the replica again. When the replica receives the new state, it deletes its log
 * and copies the leader's.
 */

void kbr_replica_give_up(struct kbr_partition *part)
{
	struct kbr_replicas *reps = part->replicas;
	s64 now_ms = kbr_clock_mono_ms();
	struct kbr_isr_wish wish;
	bool ask;

	if (likely(!reps) || !kbr_partition_is_lost(part))
		return;
	spin_lock(&reps->lock);
	ask = reps->role != KBROKER_REPLICA_ROLE_NONE && reps->state.partition_epoch >= 0 &&
	      (reps->lost_asked != reps->state.partition_epoch ||
	       now_ms - reps->lost_ms >= KBR_REPLICA_LOST_MS);
	if (ask) {
		if (reps->lost < 0)
			reps->lost = reps->state.leader_epoch;
		reps->lost_asked = reps->state.partition_epoch;
		reps->lost_ms = now_ms;
		wish = (struct kbr_isr_wish) {
			.leader_epoch = reps->state.leader_epoch,
			.partition_epoch = reps->state.partition_epoch,
			.lost = true,
		};
	}
	spin_unlock(&reps->lock);
	if (ask && kbr_cluster_isr_request(part, &wish))
		pr_warn_ratelimited("%s: %s-%u: log lost, but failed to report it to the controller; trying again\n",
				    part->topic->broker->name, part->topic->name, part->index);
}

/* May a damaged or missing log be replaced? Only if another broker leads and this one is in neither ISR nor ELR. */
static bool kbr_replica_may_replace_log(const struct kbr_partition *part,
					const struct kbr_replica_state *state)
{
	s32 me = READ_ONCE(part->topic->broker->id);
	const struct kbr_replicas *reps = part->replicas;

	return kbr_partition_is_lost(part) && reps->lost >= 0 &&
	       state->leader_epoch > reps->lost && state->leader >= 0 && state->leader != me &&
	       kbr_id_set_has(&state->replicas, me) && !kbr_id_set_has(&state->isr, me) &&
	       !kbr_id_set_has(&state->elr, me);
}

static void kbr_replica_forget_lost(struct kbr_replicas *reps)
{
	spin_lock(&reps->lock);
	reps->lost = -1;
	reps->lost_asked = -1;
	spin_unlock(&reps->lock);
}

void kbr_replica_tell_leader(struct kbr_partition *part)
{
	if (part->replicas && kbr_fetcher())
		kbr_fetcher()->synced(part);
}

void kbr_replica_found(struct kbr_partition *part)
{
	if (!part->replicas)
		return;
	kbr_replica_forget_lost(part->replicas);
	kbr_cluster_isr_drop(part);
	kbr_replica_tell_leader(part);
}

/* Delete the lost log. kbr_partition_join() creates the new one. */
static int kbr_replica_drop_lost(struct kbr_partition *part)
{
	struct kbr_replicas *reps = part->replicas;
	int err;

	kbr_replica_unfollow(part);
	err = kbr_partition_clear(part);
	if (err)
		return err;
	kbr_replica_forget_lost(reps);
	/* Reset the role, so that the new replica starts to follow even if the leader epoch is unchanged. */
	spin_lock(&reps->lock);
	WRITE_ONCE(reps->role, KBROKER_REPLICA_ROLE_NONE);
	spin_unlock(&reps->lock);
	return 0;
}

/* ---- roles ---- */

static int kbr_replica_check(const struct kbr_partition *part,
			     const struct kbr_replica_state *state, struct kbr_refusal *why)
{
	if (!state->replicas.count || !kbr_id_set_valid(&state->replicas) ||
	    !kbr_id_set_valid(&state->isr) || !kbr_id_set_valid(&state->elr) ||
	    !kbr_id_set_within(&state->isr, &state->replicas) ||
	    !kbr_id_set_within(&state->elr, &state->replicas))
		return kbr_refuse(why, -EINVAL, 0,
				  "%s-%u: each in-sync or eligible replica must be among the replicas, and be named once",
				  part->topic->name, part->index);
	if (state->leader < -1 || state->leader_epoch < 0 || state->partition_epoch < 0 ||
	    (state->leader >= 0 && !kbr_id_set_has(&state->isr, state->leader)))
		return kbr_refuse(why, -EINVAL, 0, "%s-%u: the leader must be an in-sync replica, or -1",
				  part->topic->name, part->index);
	return 0;
}

static enum kbroker_replica_role kbr_replica_role(const struct kbr_partition *part,
						  const struct kbr_replica_state *state)
{
	s32 me = READ_ONCE(part->topic->broker->id);

	if (!kbr_id_set_has(&state->replicas, me))
		return KBROKER_REPLICA_ROLE_NONE;
	return state->leader == me ? KBROKER_REPLICA_ROLE_LEADER : KBROKER_REPLICA_ROLE_FOLLOWER;
}

/*
 * Fill @progress, which has a zeroed entry per follower. A new leadership knows nothing of its followers (H2), and
 * counts them as caught up now to give them time to fetch. @reps->lock held.
 */
static void kbr_replica_begin_progress(struct kbr_partition *part,
				       struct kbr_replica_progress *progress, s64 now_ms, bool new_role)
{
	struct kbr_replicas *reps = part->replicas;
	s32 me = READ_ONCE(part->topic->broker->id);
	const struct kbr_replica_progress *old;
	unsigned int i;

	for (i = 0; i < reps->state.replicas.count; i++) {
		if (reps->state.replicas.id[i] == me)
			continue;
		old = new_role ? NULL : kbr_replica_find(reps, reps->state.replicas.id[i]);
		*progress = old ? *old : (struct kbr_replica_progress) {
			.id = reps->state.replicas.id[i],
			.broker_epoch = -1,
			.end = -1,
			.synced = -1,
			.start = -1,
			.hw = -1,
			.cleaned = -1,
			.caught_up_ms = now_ms,
			.mark_end = S64_MAX,
			.met = reps->challenge,
			.meeting = { [0 ... KBR_REPLICA_FETCHES_MAX - 1] = reps->challenge },
		};
		progress->barred = reps->state.barred & BIT(i);
		progress++;
	}
}

void kbr_replica_set_state_locked(struct kbr_replicas *reps, const struct kbr_replica_state *state)
{
	lockdep_assert_held(&reps->lock);
	/* These members are read without the lock. */
	WRITE_ONCE(reps->state.leader_epoch, state->leader_epoch);
	WRITE_ONCE(reps->state.partition_epoch, state->partition_epoch);
	WRITE_ONCE(reps->state.unclean_epoch, state->unclean_epoch);
	WRITE_ONCE(reps->state.replicas.count, state->replicas.count);
	WRITE_ONCE(reps->state.min_isr, state->min_isr);
	WRITE_ONCE(reps->state.adding, state->adding);
	/* The copy may tear, but it rewrites the lockless members with the values that they already have. */
	data_race(memcpy(&reps->state, state, sizeof(*state)));
}

/* Store @state and @role. Return whether the leader epoch or the role has changed. */
static bool kbr_replica_note(struct kbr_partition *part, const struct kbr_replica_state *state,
			     enum kbroker_replica_role role)
{
	unsigned int followers = role == KBROKER_REPLICA_ROLE_LEADER ? state->replicas.count - 1 : 0;
	struct kbr_replica_progress *progress = NULL;
	struct kbr_replicas *reps = part->replicas;
	bool new_role;

	if (followers)
		progress = kcalloc(followers, sizeof(*progress), GFP_KERNEL_ACCOUNT | __GFP_NOFAIL);
	spin_lock(&reps->lock);
	new_role = reps->role != role || reps->state.leader_epoch != state->leader_epoch;
	kbr_replica_set_state_locked(reps, state);
	reps->wanted.count = 0;
	if (new_role) {
		reps->epoch_start = role == KBROKER_REPLICA_ROLE_LEADER ? kbr_log_end(&part->log) : 0;
		reps->challenge_void = reps->challenge;
		reps->unsynced_end = 0;
		reps->cleaned = 0;
		reps->inherited = S64_MAX;
		reps->set_aside = S64_MAX;
	}
	if (followers)
		kbr_replica_begin_progress(part, progress, kbr_clock_mono_ms(), new_role);
	swap(reps->progress, progress);
	reps->followers = followers;
	WRITE_ONCE(reps->role, role);
	WRITE_ONCE(reps->out_of_sync, role == KBROKER_REPLICA_ROLE_FOLLOWER && state->leader >= 0 &&
		   !kbr_id_set_has(&state->isr, READ_ONCE(part->topic->broker->id)));
	spin_unlock(&reps->lock);
	kfree(progress);
	return new_role;
}

void kbr_replica_unfollow(struct kbr_partition *part)
{
	if (!part->replicas || !part->replicas->followed)
		return;
	if (kbr_fetcher())
		kbr_fetcher()->unfollow(part);
	part->replicas->followed = false;
}

/* Delete the local replica, which the controller has removed from this broker. */
static void kbr_replica_leave(struct kbr_partition *part)
{
	kbr_partition_quiesce(part, KBR_PARTITION_REMOTE);
	kbr_partition_clear(part);
	kbr_replica_forget_lost(part->replicas);
}

static int kbr_replica_follow(struct kbr_partition *part, const struct kbr_replica_state *state)
{
	kbr_partition_set_role(part, KBR_PARTITION_FOLLOWER);
	if (state->leader >= 0 && kbr_fetcher()) {
		kbr_fetcher()->follow(part, state->leader);
		part->replicas->followed = true;
	}
	return 0;
}

static int kbr_replica_lead(struct kbr_partition *part, const struct kbr_replica_state *state)
{
	struct kbr_replicas *reps = part->replicas;
	int err = kbr_log_set_epoch(&part->log, state->leader_epoch);

	if (err)
		return err;
	spin_lock(&reps->lock);
	/* The broker may have stepped down since the role was stored. */
	if (reps->role == KBROKER_REPLICA_ROLE_LEADER)
		kbr_partition_set_role(part, KBR_PARTITION_LEADER);
	spin_unlock(&reps->lock);
	/* The leader's own records only count for the high watermark once they are synced. */
	kbr_log_request_sync(&part->log, 1);
	kbr_partition_advance(part, 0);
	return 0;
}

/* Return 1 if @state must be applied, 0 if it was applied before, or an error. */
static int kbr_replica_judge(struct kbr_partition *part, const struct kbr_replica_state *state,
			     struct kbr_refusal *why)
{
	struct kbr_replicas *reps = part->replicas;
	int err;

	if (!reps)
		return kbr_refuse(why, -EINVAL, 0, "the broker is not in a cluster");
	err = kbr_replica_check(part, state, why);
	if (err)
		return err;
	if (kbr_topic_gone(part->topic))
		return -ENODEV;
	if (state->partition_epoch < reps->state.partition_epoch ||
	    state->leader_epoch < reps->state.leader_epoch)
		return kbr_refuse(why, -ESTALE, 0, "%s-%u: partition epoch %d is not newer than the known one",
				  part->topic->name, part->index, reps->state.partition_epoch);
	/*
	 * The controller has repeated a known state. Applying it again would forget the in-sync
	 * set that was asked for, which may be in force already (H3), and would let a broker that
	 * has resigned lead again in the same epoch.
	 */
	if (state->partition_epoch == reps->state.partition_epoch)
		return 0;
	/* A restarted broker must not lead before it has a new broker epoch (H5). */
	if (kbr_replica_role(part, state) == KBROKER_REPLICA_ROLE_LEADER &&
	    kbr_cluster_is_waiting(part->topic->broker))
		return kbr_refuse(why, -EAGAIN, 0, "the broker cannot lead partitions before it has a broker epoch");
	return 1;
}

/* A log that was missing at the start counts as lost if the replica is in sync or eligible to lead. */
static void kbr_replica_check_absent(struct kbr_partition *part,
				     const struct kbr_replica_state *state)
{
	s32 me = READ_ONCE(part->topic->broker->id);

	if (likely(!part->replicas->absent))
		return;
	if (kbr_id_set_has(&state->isr, me) || kbr_id_set_has(&state->elr, me)) {
		pr_err("%s: %s-%u: log missing, although this replica was in sync\n",
		       part->topic->broker->name, part->topic->name, part->index);
		kbr_partition_fail(part, -ENODATA, -1);
	}
	/*
	 * Take the lock, or a concurrent checkpoint could see neither @absent nor the FAILED state, and omit the log.
	 */
	mutex_lock(&part->topic->broker->checkpoint_lock);
	WRITE_ONCE(part->replicas->absent, false);
	mutex_unlock(&part->topic->broker->checkpoint_lock);
}

int kbr_replica_prepare(struct kbr_partition *part, const struct kbr_replica_state *state,
			struct kbr_refusal *why)
{
	int err = kbr_replica_judge(part, state, why);

	if (err <= 0)
		return err;
	kbr_replica_check_absent(part, state);
	if (kbr_partition_opened(part) || kbr_partition_is_lost(part) ||
	    kbr_replica_role(part, state) == KBROKER_REPLICA_ROLE_NONE)
		return 0;
	err = kbr_partition_join(part);
	if (err)
		return kbr_refuse(why, err, 0, "%s-%u: cannot create the log", part->topic->name,
				  part->index);
	return 1;
}

/* Store @state for a replica whose log is damaged or missing. Create no log: it could be mistaken for the old one. */
static int kbr_replica_note_lost(struct kbr_partition *part, const struct kbr_replica_state *state)
{
	struct kbr_replica_state told = *state;

	if (told.leader == READ_ONCE(part->topic->broker->id))
		told.leader = -1;
	kbr_replica_note(part, &told, KBROKER_REPLICA_ROLE_FOLLOWER);
	kbr_hooks.leader_changed(part);
	kbr_partition_wake(part);
	kbr_replica_give_up(part);
	return 0;
}

/*
 * Is this replica being added while the compacted log of an earlier replica still exists? That log may lack tombstones
 * that have expired since, because no leader waited for it. If the earlier replica was also being added, a different
 * added_epoch shows that it was removed in between.
 */
static bool kbr_replica_is_added_again(const struct kbr_partition *part,
				       const struct kbr_replica_state *state)
{
	const struct kbr_replica_state *old = &part->replicas->state;
	s32 me = READ_ONCE(part->topic->broker->id);
	unsigned int i;

	if (!kbr_partition_opened(part) || !READ_ONCE(part->topic->config.log.compact) ||
	    kbr_id_set_has(&state->isr, me) || kbr_id_set_has(&state->elr, me))
		return false;
	for (i = 0; i < old->replicas.count; i++)
		if (old->replicas.id[i] == me && old->adding & 1u << i &&
		    old->added_epoch == state->added_epoch)
			return false;	/* the same reassignment continues */
	for (i = 0; i < state->replicas.count; i++)
		if (state->replicas.id[i] == me)
			return state->adding & 1u << i;
	return false;
}

int kbr_replica_apply(struct kbr_partition *part, const struct kbr_replica_state *state,
		      struct kbr_refusal *why)
{
	enum kbroker_replica_role role = kbr_replica_role(part, state);
	struct kbr_replicas *reps = part->replicas;
	bool new_role, resigned;
	int err;

	err = kbr_replica_judge(part, state, why);
	if (err <= 0)
		return err;
	err = 0;
	kbr_replica_check_absent(part, state);
	kbr_cluster_isr_drop(part);
	if (unlikely(kbr_replica_may_replace_log(part, state))) {
		pr_warn("%s: %s-%u: deleted the corrupt log; copying it again from broker %d\n",
			part->topic->broker->name, part->topic->name, part->index, state->leader);
		err = kbr_replica_drop_lost(part);
		if (err)
			return kbr_refuse(why, err, 0, "%s-%u: cannot remove the corrupt log",
					  part->topic->name, part->index);
	}
	if (unlikely(kbr_replica_is_added_again(part, state))) {
		kbr_partition_quiesce(part, KBR_PARTITION_FOLLOWER);
		err = kbr_replica_drop_lost(part);
		if (err)
			return kbr_refuse(why, err, 0, "%s-%u: cannot remove the log of an earlier replica",
					  part->topic->name, part->index);
	}
	if (role != KBROKER_REPLICA_ROLE_NONE && kbr_partition_is_lost(part) &&
	    !kbr_partition_opened(part))
		return kbr_replica_note_lost(part, state);
	if (role != KBROKER_REPLICA_ROLE_NONE && !kbr_partition_opened(part)) {
		err = kbr_partition_join(part);
		if (!err) {
			err = kbr_broker_save_logs(part->topic->broker);
			if (err)
				kbr_partition_remove(part);
		}
		/* A group that waits for this partition's first leader gets the error. */
		if (err == -ENOSPC)
			WRITE_ONCE(part->error, err);
		if (err)
			return kbr_refuse(why, err, 0, "%s-%u: cannot create the log",
					  part->topic->name, part->index);
	} else if (kbr_partition_state(part) == KBR_PARTITION_REMOTE) {
		WRITE_ONCE(part->error, 0);
	}
	/* Read reps->resigned and reps->role together: a step-down in between would look like a new leadership. */
	spin_lock(&reps->lock);
	resigned = role == KBROKER_REPLICA_ROLE_LEADER && state->leader_epoch == reps->resigned;
	new_role = reps->role != role || reps->state.leader_epoch != state->leader_epoch;
	spin_unlock(&reps->lock);
	if (resigned) {
		kbr_replica_resign_again(part, state);
		return 0;
	}
	if (new_role) {
		/* Stop all appends first, then reset the followers' progress, and only then start the new role. */
		kbr_replica_unfollow(part);
		if (kbr_partition_opened(part))
			kbr_partition_quiesce(part, KBR_PARTITION_FOLLOWER);
	}
	/* If the role differs from the one read above, the broker has stepped down in between. */
	if (kbr_replica_note(part, state, role) && !new_role)
		kbr_replica_resign_again(part, state);
	if (!new_role) {
		/*
		 * On a follower, this call makes the fetcher report the new partition epoch. The leader needs that
		 * before it adds the follower to the ISR.
		 */
		kbr_partition_advance(part, 0);
		kbr_replica_give_up(part);
		/* Wake device writers that wait in poll() for the in-sync set to become large enough. */
		wake_up_all(&part->topic->broker->unsynced_wait);
		/* Readers that wait at the end of this replica now have to ask the leader. */
		if (reps->out_of_sync) {
			kbr_partition_wake(part);
			wake_up_all(&part->topic->wait);
		}
		return 0;
	}
	switch (role) {
	case KBROKER_REPLICA_ROLE_LEADER:
		err = kbr_replica_lead(part, state);
		break;
	case KBROKER_REPLICA_ROLE_FOLLOWER:
		err = kbr_replica_follow(part, state);
		break;
	case KBROKER_REPLICA_ROLE_NONE:
		kbr_replica_leave(part);
		break;
	}
	if (err)
		kbr_partition_fail(part, err, -1);
	kbr_hooks.leader_changed(part);
	kbr_partition_wake(part);
	wake_up_all(&part->topic->wait);
	kbr_partition_raise(part);
	kbr_replica_give_up(part);
	return err;
}
