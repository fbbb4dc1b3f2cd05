// SPDX-License-Identifier: GPL-2.0-only
/*
 * The roles of a partition in a cluster, and its high watermark; see replica.h.
 * replica_isr.c decides which followers are in sync, replica_follow.c appends the records
 * that a follower has fetched, and with replica_resign.c a leader steps down.
 */
#define pr_fmt(fmt) "kbroker: " fmt

#include <linux/mm.h>
#include <linux/printk.h>
#include <linux/ratelimit.h>
#include <linux/slab.h>
#include <linux/srcu.h>

#include "base/clock.h"
#include "base/kunit.h"
#include "broker/broker_checkpoint.h"
#include "broker/cluster.h"
#include "broker/controller_request.h"
#include "broker/partition_life.h"
#include "broker/replica.h"
#include "broker/replica_resign.h"
#include "control/fetcher_ops.h"
#include "control/hooks.h"

/* A replica that is lost asks again after so long: the others may have come back. */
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

/* ---- life ---- */

int kbr_replica_alloc(struct kbr_partition *part)
{
	struct kbr_replicas *reps = kzalloc(sizeof(*reps), GFP_KERNEL_ACCOUNT);

	if (!reps)
		return -ENOMEM;
	spin_lock_init(&reps->lock);
	reps->role = KBROKER_REPLICA_ROLE_NONE;
	reps->state.leader = -1;
	reps->state.leader_epoch = -1;
	reps->state.partition_epoch = -1;
	reps->resigned = -1;
	reps->lost = -1;
	reps->lost_asked = -1;
	part->replicas = reps;
	return 0;
}
KBR_EXPORT_IF_KUNIT(kbr_replica_alloc);

void kbr_replica_free(struct kbr_partition *part)
{
	/* The fetcher has stopped before the topics go. */
	if (part->replicas) {
		kbr_hooks.replicas_free(part->replicas);
		kfree(part->replicas->progress);
	}
	kfree(part->replicas);
	part->replicas = NULL;
}

/* ---- what is known ---- */

bool kbr_replica_get(struct kbr_partition *part, struct kbr_replica_state *state,
		     enum kbroker_replica_role *role)
{
	struct kbr_replicas *reps = part->replicas;

	if (!reps)
		return false;
	spin_lock(&reps->lock);
	*state = reps->state;
	*role = reps->role;
	spin_unlock(&reps->lock);
	return state->partition_epoch >= 0;
}
KBR_EXPORT_IF_KUNIT(kbr_replica_get);

bool kbr_replica_knows_bounds(struct kbr_partition *part)
{
	struct kbr_replicas *reps = part->replicas;
	bool knows;

	if (likely(!reps))
		return true;
	spin_lock(&reps->lock);
	if (reps->role == KBROKER_REPLICA_ROLE_FOLLOWER)
		knows = !kbr_partition_is_lost(part) &&
			(reps->state.leader < 0 ||
			 kbr_id_set_has(&reps->state.isr, READ_ONCE(part->topic->broker->id)));
	else
		knows = reps->role == KBROKER_REPLICA_ROLE_LEADER ||
			reps->state.partition_epoch < 0;
	spin_unlock(&reps->lock);
	return knows;
}
KBR_EXPORT_IF_KUNIT(kbr_replica_knows_bounds);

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
KBR_EXPORT_IF_KUNIT(kbr_replica_get_progress);

struct kbr_replica_progress *kbr_replica_find(struct kbr_replicas *reps, s32 id)
{
	unsigned int i;

	for (i = 0; i < reps->followers; i++)
		if (reps->progress[i].id == id)
			return &reps->progress[i];
	return NULL;
}

/* ---- the high watermark ---- */

/* min.insync.replicas, which nobody can want above the number of replicas; @reps->lock held. */
static unsigned int kbr_replica_min_isr(const struct kbr_partition *part)
{
	const struct kbr_replicas *reps = part->replicas;
	u32 min = reps->state.min_isr ?: READ_ONCE(part->topic->config.min_insync_replicas);

	return min_t(u32, min, reps->state.replicas.count);
}

/* What counts of follower @id; @reps->lock held. */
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
		/* The replicas that were asked for may be in the in-sync set already (M3). */
		hw = kbr_replica_min_end(part, &reps->wanted, async, hw);
		/* With the lock: else one that lacks some of it could be asked for meanwhile. */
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
KBR_EXPORT_IF_KUNIT(kbr_replica_hw_known);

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
KBR_EXPORT_IF_KUNIT(kbr_replica_readers_end);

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
KBR_EXPORT_IF_KUNIT(kbr_replica_readers_stable);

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
KBR_EXPORT_IF_KUNIT(kbr_replica_can_commit);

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
 * A replica whose log is damaged, or is not there any more, may still be counted
 * as one that has all that was committed. It must not begin anew before nobody
 * counts it, so it asks the controller to be in no set. The controller refuses
 * that to the last one that has anything; else it takes it out and begins a new
 * leader epoch. What leaders know of their followers ends with the epoch they
 * learnt it in, so that a Fetch from before, or a change of the in-sync set asked
 * for before, can't bring it back. Told so, the replica drops its log and copies
 * the leader's.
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
KBR_EXPORT_IF_KUNIT(kbr_replica_give_up);

/* Is @state one in which nobody counts what the lost log had? There is somebody to copy from. */
static bool kbr_replica_may_begin_anew(const struct kbr_partition *part,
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

/* The lost log goes; kbr_partition_join() makes the new one. */
static int kbr_replica_drop_lost(struct kbr_partition *part)
{
	struct kbr_replicas *reps = part->replicas;
	int err;

	kbr_replica_unfollow(part);
	err = kbr_partition_clear(part);
	if (err)
		return err;
	kbr_replica_forget_lost(reps);
	/* What comes is a new replica, also in a leader epoch that was told before: its leader is to be followed. */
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
 * Nothing is known of the followers of a new leadership (M2); they have time to show up.
 * @progress: zeros, one for each of them; @reps->lock held
 */
static void kbr_replica_begin_progress(struct kbr_partition *part,
				       struct kbr_replica_progress *progress, s64 now_ms, bool anew)
{
	struct kbr_replicas *reps = part->replicas;
	s32 me = READ_ONCE(part->topic->broker->id);
	const struct kbr_replica_progress *old;
	unsigned int i;

	for (i = 0; i < reps->state.replicas.count; i++) {
		if (reps->state.replicas.id[i] == me)
			continue;
		old = anew ? NULL : kbr_replica_find(reps, reps->state.replicas.id[i]);
		*progress++ = old ? *old : (struct kbr_replica_progress) {
			.id = reps->state.replicas.id[i],
			.broker_epoch = -1,
			.end = -1,
			.synced = -1,
			.start = -1,
			.hw = -1,
			.cleaned = -1,
			.caught_up_ms = now_ms,
			.mark_end = S64_MAX,
		};
	}
}

void kbr_replica_set_state_locked(struct kbr_replicas *reps, const struct kbr_replica_state *state)
{
	lockdep_assert_held(&reps->lock);
	/* These are read without the lock. */
	WRITE_ONCE(reps->state.leader_epoch, state->leader_epoch);
	WRITE_ONCE(reps->state.partition_epoch, state->partition_epoch);
	WRITE_ONCE(reps->state.unclean_epoch, state->unclean_epoch);
	WRITE_ONCE(reps->state.replicas.count, state->replicas.count);
	WRITE_ONCE(reps->state.min_isr, state->min_isr);
	WRITE_ONCE(reps->state.adding, state->adding);
	/* The copy may tear, but no longer changes them. */
	data_race(memcpy(&reps->state, state, sizeof(*state)));
}

/* Take over @state; says whether the leadership or the role is another one. */
static bool kbr_replica_note(struct kbr_partition *part, const struct kbr_replica_state *state,
			     enum kbroker_replica_role role)
{
	unsigned int followers = role == KBROKER_REPLICA_ROLE_LEADER ? state->replicas.count - 1 : 0;
	struct kbr_replica_progress *progress = NULL;
	struct kbr_replicas *reps = part->replicas;
	bool anew;

	if (followers)
		progress = kcalloc(followers, sizeof(*progress), GFP_KERNEL_ACCOUNT | __GFP_NOFAIL);
	spin_lock(&reps->lock);
	anew = reps->role != role || reps->state.leader_epoch != state->leader_epoch;
	kbr_replica_set_state_locked(reps, state);
	reps->wanted.count = 0;
	if (anew) {
		reps->epoch_start = role == KBROKER_REPLICA_ROLE_LEADER ? kbr_log_end(&part->log) : 0;
		reps->unsynced_end = 0;
		reps->cleaned = 0;
		reps->inherited = S64_MAX;
		reps->set_aside = S64_MAX;
	}
	if (followers)
		kbr_replica_begin_progress(part, progress, kbr_clock_mono_ms(), anew);
	swap(reps->progress, progress);
	reps->followers = followers;
	WRITE_ONCE(reps->role, role);
	spin_unlock(&reps->lock);
	kfree(progress);
	return anew;
}

void kbr_replica_unfollow(struct kbr_partition *part)
{
	if (!part->replicas || !part->replicas->followed)
		return;
	if (kbr_fetcher())
		kbr_fetcher()->unfollow(part);
	part->replicas->followed = false;
}

/* Nothing of it is here any more. */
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
	/* It may have resigned already. */
	if (reps->role == KBROKER_REPLICA_ROLE_LEADER)
		kbr_partition_set_role(part, KBR_PARTITION_LEADER);
	spin_unlock(&reps->lock);
	/* what it has must be on its disk to count */
	kbr_log_request_sync(&part->log, 1);
	kbr_partition_advance(part, 0);
	return 0;
}

/* 1: @state is to be applied; 0: it was told before; or an error */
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
	 * set that was asked for, which may be in force already (M3), and would let a broker that
	 * has resigned lead again in the same epoch.
	 */
	if (state->partition_epoch == reps->state.partition_epoch)
		return 0;
	/* A restarted broker must not lead before it has a new broker epoch (M5). */
	if (kbr_replica_role(part, state) == KBROKER_REPLICA_ROLE_LEADER &&
	    kbr_cluster_is_waiting(part->topic->broker))
		return kbr_refuse(why, -EAGAIN, 0, "the broker cannot lead partitions before it has a broker epoch");
	return 1;
}

/* The directory of a log that the broker had is gone: it is lost if others count on it. */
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
	/* A checkpoint that came in between would not list the log. */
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

/* There is no log, and none is made: it might be taken for the one that was there. */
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
 * Added while the compacted log of an earlier replica is here? Tombstones that it lacks may have
 * expired since, as nobody waited for it. If that replica was being added, too, another epoch shows
 * that it was removed in between.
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
			return false;	/* the same addition goes on */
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
	bool anew, resigned;
	int err;

	err = kbr_replica_judge(part, state, why);
	if (err <= 0)
		return err;
	err = 0;
	kbr_replica_check_absent(part, state);
	kbr_cluster_isr_drop(part);
	if (unlikely(kbr_replica_may_begin_anew(part, state))) {
		pr_warn("%s: %s-%u: deleted the damaged log; copying it again from broker %d\n",
			part->topic->broker->name, part->topic->name, part->index, state->leader);
		err = kbr_replica_drop_lost(part);
		if (err)
			return kbr_refuse(why, err, 0, "%s-%u: cannot remove the damaged log",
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
		if (err)
			return kbr_refuse(why, err, 0, "%s-%u: cannot create the log",
					  part->topic->name, part->index);
	}
	/* Both at once: a resignation in between would look like a new leadership. */
	spin_lock(&reps->lock);
	resigned = role == KBROKER_REPLICA_ROLE_LEADER && state->leader_epoch == reps->resigned;
	anew = reps->role != role || reps->state.leader_epoch != state->leader_epoch;
	spin_unlock(&reps->lock);
	if (resigned) {
		kbr_replica_resign_again(part, state);
		return 0;
	}
	if (anew) {
		/* First nobody appends, then the followers' ends mean nothing, then it begins. */
		kbr_replica_unfollow(part);
		if (kbr_partition_opened(part))
			kbr_partition_quiesce(part, KBR_PARTITION_FOLLOWER);
	}
	/* If another role is found than a moment ago, it has resigned in between. */
	if (kbr_replica_note(part, state, role) && !anew)
		kbr_replica_resign_again(part, state);
	if (!anew) {
		/* Also tells the leader, who lets it into the in-sync set once it has reported this state. */
		kbr_partition_advance(part, 0);
		kbr_replica_give_up(part);
		/* Writers that poll may have waited for enough replicas. */
		wake_up_all(&part->topic->broker->unsynced_wait);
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
KBR_EXPORT_IF_KUNIT(kbr_replica_apply);
