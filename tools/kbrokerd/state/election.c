// SPDX-License-Identifier: GPL-2.0-or-later
/* The controller's decisions; see election.h. */
#include <linux/string.h>

#include "election.h"

/*
 * Every daemon applies the same log, so a failed assertion would stop all of them. This file
 * therefore asserts only what its own code guarantees for any partition and any request. The
 * simulation runs it in the kernel.
 */
#ifdef __KERNEL__
#include <linux/bug.h>
#define kbd_assert(condition)	WARN_ON(!(condition))
#else
#include <assert.h>
#define kbd_assert(condition)	assert(condition)
#endif

/* ---- sets ---- */

static int kbd_set_find(const struct kbd_set *set, s32 id)
{
	int i;

	for (i = 0; i < set->count; i++)
		if (set->id[i] == id)
			return i;
	return -1;
}

bool kbd_set_has(const struct kbd_set *set, s32 id)
{
	return kbd_set_find(set, id) >= 0;
}

bool kbd_set_add(struct kbd_set *set, s32 id)
{
	if (set->count == KBD_REPLICAS_MAX || kbd_set_has(set, id))
		return false;
	set->id[set->count++] = id;
	return true;
}

bool kbd_set_del(struct kbd_set *set, s32 id)
{
	int i = kbd_set_find(set, id);

	if (i < 0)
		return false;
	set->count--;
	memmove(&set->id[i], &set->id[i + 1], (set->count - i) * sizeof(set->id[0]));
	return true;
}

bool kbd_set_equal(const struct kbd_set *a, const struct kbd_set *b)
{
	return a->count == b->count && !memcmp(a->id, b->id, a->count * sizeof(a->id[0]));
}

/* Remove from @set all ids that are not in @other. */
static void kbd_set_keep(struct kbd_set *set, const struct kbd_set *other)
{
	int i;

	for (i = set->count - 1; i >= 0; i--)
		if (!kbd_set_has(other, set->id[i]))
			kbd_set_del(set, set->id[i]);
}

static bool kbd_set_within(const struct kbd_set *set, const struct kbd_set *other)
{
	int i;

	for (i = 0; i < set->count; i++)
		if (!kbd_set_has(other, set->id[i]))
			return false;
	return true;
}

/* Whether all ids in @set are valid and none is repeated */
static bool kbd_set_valid(const struct kbd_set *set)
{
	int i;

	if (set->count > KBD_REPLICAS_MAX)
		return false;
	for (i = 0; i < set->count; i++)
		if (set->id[i] < 0 || kbd_set_find(set, set->id[i]) != i)
			return false;
	return true;
}

/* ---- brokers ---- */

struct kbd_broker *kbd_broker_find(struct kbd_brokers *brokers, s32 id)
{
	unsigned int i;

	for (i = 0; i < brokers->count; i++)
		if (brokers->broker[i].id == id)
			return &brokers->broker[i];
	return NULL;
}

static const struct kbd_broker *kbd_broker_get(const struct kbd_brokers *brokers, s32 id)
{
	return kbd_broker_find((struct kbd_brokers *)brokers, id);
}

static bool kbd_broker_is_usable(const struct kbd_broker *broker)
{
	return !broker->fenced && !broker->stopping;
}

static bool kbd_broker_lives(const struct kbd_brokers *brokers, s32 id)
{
	const struct kbd_broker *broker = kbd_broker_get(brokers, id);

	return broker && !broker->fenced;
}

bool kbd_broker_may_lead(const struct kbd_brokers *brokers, s32 id)
{
	const struct kbd_broker *broker = kbd_broker_get(brokers, id);

	return broker && kbd_broker_is_usable(broker);
}

static bool kbd_broker_is(const struct kbd_brokers *brokers, s32 id, u32 flag)
{
	const struct kbd_broker *broker = kbd_broker_get(brokers, id);

	return broker && (broker->flags & flag);
}

bool kbd_broker_stores(const struct kbd_brokers *brokers, s32 id)
{
	return kbd_broker_may_lead(brokers, id) && !kbd_broker_is(brokers, id, KBD_NODE_IS_FAILED);
}

static bool kbd_broker_should_lead(const struct kbd_brokers *brokers, s32 id)
{
	const struct kbd_broker *broker = kbd_broker_get(brokers, id);

	return broker && kbd_broker_is_usable(broker) && !(broker->flags & KBD_NODE_DEMOTED);
}

/* ---- epochs ---- */

/* The leader and the epochs of a partition before a change */
struct kbd_epochs {
	s32 leader;
	s32 leader_epoch;
	s32 partition_epoch;
};

static struct kbd_epochs kbd_partition_epochs(const struct kbd_partition *part)
{
	return (struct kbd_epochs) { part->leader, part->leader_epoch, part->partition_epoch };
}

/* This also holds if the epoch wraps around. */
static bool kbd_epoch_is_after(u32 epoch, u32 earlier)
{
	return (s32)(epoch - earlier) > 0;
}

/* The epochs fence an old leader and outdated requests, so each change must raise them. */
static void kbd_partition_assert_changed(const struct kbd_partition *part,
					 const struct kbd_epochs *before)
{
	kbd_assert(kbd_epoch_is_after(part->partition_epoch, before->partition_epoch));
	kbd_assert(part->leader == before->leader ||
		   kbd_epoch_is_after(part->leader_epoch, before->leader_epoch));
}

/* ---- in-sync replicas ---- */

u8 kbd_partition_minimum(const struct kbd_partition *part)
{
	if (part->target.count && part->keeps_min && part->from.count < part->min_isr)
		return part->from.count;
	return part->min_isr;
}

static unsigned int kbd_min_isr(const struct kbd_partition *part)
{
	unsigned int min = kbd_partition_minimum(part);

	if (min > part->replicas.count)
		min = part->replicas.count;
	return min ? min : 1;
}

/*
 * Replace the ISR with @isr. While it has fewer than min_isr members, the high watermark
 * does not rise, so a replica that leaves it still has all committed records: it becomes
 * an eligible leader replica (KIP-966).
 */
static void kbd_partition_set_isr(struct kbd_partition *part, const struct kbd_set *isr)
{
	struct kbd_set before = part->isr;
	int i;

	part->isr = *isr;
	if (isr->count >= kbd_min_isr(part)) {
		part->elr.count = 0;
		return;
	}
	for (i = 0; i < before.count; i++)
		if (!kbd_set_has(isr, before.id[i]))
			kbd_set_add(&part->elr, before.id[i]);
	for (i = 0; i < isr->count; i++)
		kbd_set_del(&part->elr, isr->id[i]);
}

/* Remove fenced brokers from the ISR, and stopping ones unless they lead. */
static void kbd_partition_drop_dead(struct kbd_partition *part, const struct kbd_brokers *brokers)
{
	struct kbd_set isr = { 0 };
	int i;

	for (i = 0; i < part->isr.count; i++) {
		s32 id = part->isr.id[i];
		bool still_leads = id == part->leader && kbd_broker_lives(brokers, id);

		if (kbd_broker_may_lead(brokers, id) || still_leads)
			kbd_set_add(&isr, id);
	}
	if (!kbd_set_equal(&isr, &part->isr))
		kbd_partition_set_isr(part, &isr);
}

bool kbd_partition_forget(struct kbd_partition *part, s32 id, bool gone)
{
	bool had;

	if (!gone) {
		if (!part->async)
			return false;
		if (part->isr.count + part->elr.count == 1)
			return false;
	}
	had = kbd_set_del(&part->isr, id);
	had |= kbd_set_del(&part->elr, id);
	if (!had)
		return false;
	if (part->leader == id) {
		part->leader = KBD_NO_BROKER;
		part->leader_epoch++;
	}
	part->partition_epoch++;
	return true;
}

bool kbd_partition_doubt(struct kbd_partition *part, s32 id)
{
	bool eligible = kbd_set_has(&part->isr, id) || kbd_set_has(&part->elr, id);

	/* With a single replica there are no logs to compare. */
	if (part->replicas.count == 1 || !eligible || !kbd_set_add(&part->doubted, id))
		return false;
	part->partition_epoch++;
	return true;
}

/* ---- unhealthy replicas ---- */

/* Remove the brokers with a failed disk from @set. */
static void kbd_set_drop_failed(struct kbd_set *set, const struct kbd_brokers *brokers)
{
	int i;

	for (i = set->count - 1; i >= 0; i--)
		if (kbd_broker_is(brokers, set->id[i], KBD_NODE_IS_FAILED))
			kbd_set_del(set, set->id[i]);
}

/* Remove failed disks from the ISR, if a working one is known to have all committed records. */
static void kbd_partition_drop_failed(struct kbd_partition *part, const struct kbd_brokers *brokers)
{
	struct kbd_set isr = part->isr;
	bool other;
	int i;

	kbd_set_drop_failed(&isr, brokers);
	if (isr.count == part->isr.count)
		return;
	other = isr.count;
	for (i = 0; i < part->elr.count; i++)
		other |= kbd_broker_stores(brokers, part->elr.id[i]) &&
			 !kbd_set_has(&part->doubted, part->elr.id[i]);
	if (other)
		kbd_partition_set_isr(part, &isr);
}

/* Whether the reassignment would end if broker @id and the other slow ones were in sync */
static bool kbd_move_awaits(const struct kbd_partition *part, const struct kbd_brokers *brokers,
			    s32 id)
{
	int i;

	for (i = 0; i < part->target.count; i++)
		if (!kbd_set_has(&part->isr, part->target.id[i]) &&
		    !kbd_broker_is(brokers, part->target.id[i], KBD_NODE_IS_SLOW))
			return false;
	return kbd_set_has(&part->target, id);
}

/* Whether broker @id is slow, and the ISR has two healthy members and its minimum without it */
static bool kbd_partition_spares(const struct kbd_partition *part,
				 const struct kbd_brokers *brokers, s32 id)
{
	unsigned int healthy = 0, i;

	if (id == part->leader || !kbd_broker_is(brokers, id, KBD_NODE_IS_SLOW))
		return false;
	for (i = 0; i < part->isr.count; i++)
		healthy += kbd_broker_should_lead(brokers, part->isr.id[i]);
	return healthy >= 2 && healthy >= kbd_min_isr(part) && !kbd_move_awaits(part, brokers, id);
}

static void kbd_partition_drop_slow(struct kbd_partition *part, const struct kbd_brokers *brokers)
{
	int i;

	for (i = part->isr.count - 1; i >= 0; i--)
		if (kbd_partition_spares(part, brokers, part->isr.id[i]))
			kbd_set_del(&part->isr, part->isr.id[i]);
}

static bool kbd_partition_bars(const struct kbd_partition *part, const struct kbd_brokers *brokers,
			       s32 id)
{
	if (kbd_set_has(&part->isr, id))
		return false;
	return kbd_broker_is(brokers, id, KBD_NODE_IS_FAILED) ||
	       kbd_partition_spares(part, brokers, id);
}

u16 kbd_partition_barred(const struct kbd_partition *part, const struct kbd_brokers *brokers)
{
	u16 barred = 0;
	int i;

	for (i = 0; i < part->replicas.count; i++)
		if (kbd_partition_bars(part, brokers, part->replicas.id[i]))
			barred |= 1u << i;
	return barred;
}

/* ---- election ---- */

/* Pick a leader from @set, other than @not, in replica order. Demoted brokers come last. */
static s32 kbd_partition_pick(const struct kbd_partition *part, const struct kbd_brokers *brokers,
			      const struct kbd_set *set, s32 not)
{
	s32 reserve = KBD_NO_BROKER;
	int i;

	for (i = 0; i < part->replicas.count; i++) {
		s32 id = part->replicas.id[i];
		bool better_reserve = reserve == KBD_NO_BROKER || id == part->leader;

		if (id == not || !kbd_set_has(set, id))
			continue;
		if (kbd_broker_should_lead(brokers, id))
			return id;
		if (kbd_broker_may_lead(brokers, id) && better_reserve)
			reserve = id;
	}
	return reserve;
}

/* No in-sync replica is left: make @id the leader and the only ISR member. */
static void kbd_partition_lead_alone(struct kbd_partition *part, s32 id)
{
	part->leader = id;
	part->isr.count = 0;
	kbd_set_add(&part->isr, id);
	if (part->isr.count >= kbd_min_isr(part))
		part->elr.count = 0;
	else
		kbd_set_del(&part->elr, id);
}

/* Pick the leader of an unclean election: an ELR member, or else any replica. The caller raises the leader epoch. */
static s32 kbd_partition_pick_unclean(struct kbd_partition *part, const struct kbd_brokers *brokers)
{
	s32 id = kbd_partition_pick(part, brokers, &part->elr, KBD_NO_BROKER);

	if (id == KBD_NO_BROKER) {
		id = kbd_partition_pick(part, brokers, &part->replicas, KBD_NO_BROKER);
		if (id == KBD_NO_BROKER)
			return id;
		/* The other replicas may now diverge from the leader, so none stays eligible. */
		part->elr.count = 0;
	}
	if (brokers->note_unclean)
		part->unclean_epoch = part->leader_epoch + 1;
	return id;
}

/*
 * A leader that is in sync, and neither stopping nor demoted, stays. Otherwise the candidates are,
 * in this order: the members of the ISR, the present leader while it is stopping, and the members
 * of the ELR that are not doubted. If unclean elections are enabled, the rest of the ELR follows,
 * and then any replica. The caller raises the epochs.
 */
static void kbd_partition_elect(struct kbd_partition *part, const struct kbd_brokers *brokers)
{
	struct kbd_set trusted = part->elr;
	s32 id;
	int i;

	if (kbd_set_has(&part->isr, part->leader) && kbd_broker_should_lead(brokers, part->leader))
		return;
	id = kbd_partition_pick(part, brokers, &part->isr, KBD_NO_BROKER);
	if (id != KBD_NO_BROKER) {
		part->leader = id;
		return;
	}
	/* The leader is stopping, but no other replica can lead: keep it until it has stopped. */
	if (kbd_set_has(&part->isr, part->leader) && kbd_broker_lives(brokers, part->leader))
		return;
	/* No replica could copy a failed disk, so wait for any other eligible one. */
	kbd_set_drop_failed(&trusted, brokers);
	if (!trusted.count)
		trusted = part->elr;
	for (i = 0; i < part->doubted.count; i++)
		kbd_set_del(&trusted, part->doubted.id[i]);
	id = kbd_partition_pick(part, brokers, &trusted, KBD_NO_BROKER);
	if (id == KBD_NO_BROKER && part->unclean)
		id = kbd_partition_pick_unclean(part, brokers);
	if (id != KBD_NO_BROKER)
		kbd_partition_lead_alone(part, id);
	else
		part->leader = KBD_NO_BROKER;
}

/* ---- election after an outage ---- */

/* A log whose records have all expired has no epoch, so it is compared by its end offset alone. */
int kbd_tail_compare(const struct kbd_tail *a, const struct kbd_tail *b)
{
	if (a->epoch >= 0 && b->epoch >= 0 && a->epoch != b->epoch)
		return a->epoch < b->epoch ? -1 : 1;
	return (a->end > b->end) - (a->end < b->end);
}

void kbd_tails_set(struct kbd_tails *tails, s32 id, s64 broker_epoch, const struct kbd_log *log)
{
	int i;

	kbd_set_add(&tails->from, id);
	i = kbd_set_find(&tails->from, id);
	if (i < 0)
		return;
	tails->broker_epoch[i] = broker_epoch;
	tails->log[i] = *log;
}

/* The log that broker @id has reported since it registered; NULL if there is none, or if the broker cannot lead */
static const struct kbd_log *kbd_tails_find(const struct kbd_tails *tails, const struct kbd_brokers *brokers, s32 id)
{
	int i = kbd_set_find(&tails->from, id);
	bool is_current = i >= 0 && kbd_broker_may_lead(brokers, id) &&
			  kbd_broker_get(brokers, id)->epoch == tails->broker_epoch[i];

	return is_current ? &tails->log[i] : NULL;
}

bool kbd_partition_waits(const struct kbd_partition *part, const struct kbd_brokers *brokers)
{
	return part->leader == KBD_NO_BROKER &&
	       kbd_partition_pick(part, brokers, &part->doubted, KBD_NO_BROKER) != KBD_NO_BROKER;
}

/* The best log so far, and the id of the broker that has it */
struct kbd_choice {
	s32 id;
	struct kbd_tail tail;
	s64 committed;	/* the high watermark */
};

static bool kbd_log_goes_further(const struct kbd_log *log, const struct kbd_choice *best)
{
	return kbd_tail_compare(&log->tail, &best->tail) > 0;
}

/* Whether @log proves that @best lacks committed records: @log is longer and has a higher high watermark */
static bool kbd_log_knows_more(const struct kbd_log *log, const struct kbd_choice *best)
{
	return log->committed > best->committed && kbd_log_goes_further(log, best);
}

/* Whether @log has all records of the best log, and additional records of the same epoch */
static bool kbd_log_continues(const struct kbd_log *log, const struct kbd_choice *best)
{
	const struct kbd_tail *a = &log->tail, *b = &best->tail;
	bool same_epoch = b->epoch >= 0 && a->epoch == b->epoch;

	return a->end > b->end && (!b->end || same_epoch);
}

/*
 * Whether @log has all records of the best log, and additional ones.
 *
 * A later epoch alone does not prove that, because its leader may have been elected before the last
 * records of the best log were committed. Suppose that the best log ends at offset 150 in epoch 4,
 * and @log at offset 200 in epoch 5. If epoch 4 ends at offset 120 in @log, then @log has other
 * records at offsets 120 to 149. It contains the best log only if its epoch 4 ends at offset 150 or
 * later.
 */
static bool kbd_log_contains(const struct kbd_log *log, const struct kbd_choice *best)
{
	unsigned int i;

	for (i = 0; i < log->epochs; i++)
		if (log->earlier[i].epoch == best->tail.epoch && log->earlier[i].end >= best->tail.end)
			return true;
	return kbd_log_continues(log, best);
}

/* Replace @best by each log of the brokers in @among that is @better. Return: whether @best changed. */
static bool kbd_choice_improve(struct kbd_choice *best, const struct kbd_set *among, const struct kbd_tails *tails,
			       const struct kbd_brokers *brokers,
			       bool (*better)(const struct kbd_log *log, const struct kbd_choice *best))
{
	s32 before = best->id;
	int i;

	for (i = 0; i < among->count; i++) {
		const struct kbd_log *log = kbd_tails_find(tails, brokers, among->id[i]);

		if (log && better(log, best))
			*best = (struct kbd_choice) { among->id[i], log->tail, log->committed };
	}
	return best->id != before;
}

/*
 * An eligible log that has lost committed records is a prefix of an intact one. So if any eligible
 * log has all committed records, the most recent one has them, and the choice begins with that log.
 *
 * A replica outside the ELR can replace it for two reasons. If its log contains the chosen one, it
 * is just as safe, and may have records that the chosen one has lost. If its log is more recent and
 * its high watermark is beyond the end of the chosen log, that log is an old copy. For example, an
 * eligible log that ends at offset 100 loses to one with the high watermark 140. That election
 * counts as unclean, because records after offset 140 may have been committed too.
 */
s32 kbd_partition_choose(const struct kbd_partition *part, const struct kbd_brokers *brokers,
			 const struct kbd_tails *tails, struct kbd_set *awaited, bool *unclean)
{
	struct kbd_choice best = { kbd_partition_pick(part, brokers, &part->elr, KBD_NO_BROKER), { -1, -1 } };
	struct kbd_set eligible = part->replicas, working;
	int i;

	kbd_set_keep(&eligible, &part->elr);
	/* The first of equal logs wins, so begin with the disks that work. */
	working = eligible;
	kbd_set_drop_failed(&working, brokers);
	kbd_choice_improve(&best, &working, tails, brokers, kbd_log_goes_further);
	kbd_choice_improve(&best, &eligible, tails, brokers, kbd_log_goes_further);
	kbd_choice_improve(&best, &part->replicas, tails, brokers, kbd_log_continues);
	*unclean = false;
	/* If the best log is unreadable now, keep it: it may be intact, and longer than all others. */
	if (best.tail.end >= 0) {
		/* Only a high watermark beyond the end of the best log proves that this log lacks records. */
		best.committed = best.tail.end;
		*unclean = kbd_choice_improve(&best, &part->replicas, tails, brokers, kbd_log_knows_more);
		kbd_choice_improve(&best, &part->replicas, tails, brokers, kbd_log_contains);
	}

	awaited->count = 0;
	for (i = 0; i < part->replicas.count; i++) {
		s32 id = part->replicas.id[i];
		const struct kbd_log *log = kbd_tails_find(tails, brokers, id);

		if (part->elr.count != 1 && !kbd_set_has(&part->elr, id))
			continue;
		if (!log)
			kbd_set_add(awaited, id);
		*unclean |= !log || log->tail.end < 0 || kbd_log_goes_further(log, &best);
	}
	return best.id;
}

/* Whether @log is readable, and no replica's high watermark proves that it lacks records */
static bool kbd_log_may_be_whole(const struct kbd_log *log, const struct kbd_partition *part,
				 const struct kbd_brokers *brokers, const struct kbd_tails *tails)
{
	struct kbd_choice own = { KBD_NO_BROKER, log->tail, log->tail.end };

	return log->tail.end >= 0 &&
	       !kbd_choice_improve(&own, &part->replicas, tails, brokers, kbd_log_knows_more);
}

void kbd_partition_needs(const struct kbd_partition *part, const struct kbd_brokers *brokers,
			 const struct kbd_tails *tails, struct kbd_set *needed)
{
	unsigned int whole = 0, i;

	needed->count = 0;
	for (i = 0; i < part->elr.count; i++) {
		s32 id = part->elr.id[i];
		const struct kbd_log *log = kbd_tails_find(tails, brokers, id);

		if (log)
			whole += kbd_log_may_be_whole(log, part, brokers, tails);
		else if (!kbd_broker_is(brokers, id, KBD_NODE_IS_LEAVING | KBD_NODE_IS_GIVEN_UP))
			kbd_set_add(needed, id);
	}
	if (whole >= 2)
		needed->count = 0;
}

bool kbd_partition_is_vacant(const struct kbd_partition *part, const struct kbd_brokers *brokers)
{
	return part->leader == KBD_NO_BROKER &&
	       kbd_partition_pick(part, brokers, &part->replicas, KBD_NO_BROKER) != KBD_NO_BROKER;
}

s32 kbd_partition_choose_unclean(const struct kbd_partition *part,
				 const struct kbd_brokers *brokers, const struct kbd_tails *tails,
				 struct kbd_set *awaited)
{
	struct kbd_choice best = { KBD_NO_BROKER, { -1, -1 } };
	unsigned int active = 0, i;
	const struct kbd_log *log;
	bool unclean;
	s32 id = kbd_partition_choose(part, brokers, tails, awaited, &unclean);

	awaited->count = 0;
	for (i = 0; i < part->replicas.count; i++) {
		if (!kbd_broker_may_lead(brokers, part->replicas.id[i]))
			continue;
		active++;
		if (!kbd_tails_find(tails, brokers, part->replicas.id[i]))
			kbd_set_add(awaited, part->replicas.id[i]);
	}
	if (active == 1)
		awaited->count = 0;
	log = kbd_tails_find(tails, brokers, id);
	if (log && log->tail.end >= 0 && kbd_partition_waits(part, brokers))
		return id;
	kbd_choice_improve(&best, &part->replicas, tails, brokers, kbd_log_goes_further);
	return best.id;
}

static void kbd_partition_install(struct kbd_partition *part, const struct kbd_brokers *brokers,
				  s32 id, bool unclean)
{
	kbd_partition_lead_alone(part, id);
	part->leader_epoch++;
	part->partition_epoch++;
	if (unclean)
		part->unclean_epoch = part->leader_epoch;
	kbd_partition_update(part, brokers);
}

bool kbd_partition_force(struct kbd_partition *part, const struct kbd_brokers *brokers, s32 id)
{
	if (part->leader != KBD_NO_BROKER || !kbd_set_has(&part->replicas, id) ||
	    !kbd_broker_may_lead(brokers, id))
		return false;
	/* The other replicas may now diverge from the leader, so none stays eligible. */
	if (!kbd_set_has(&part->elr, id))
		part->elr.count = 0;
	kbd_partition_install(part, brokers, id, true);
	return true;
}

bool kbd_partition_appoint(struct kbd_partition *part, const struct kbd_brokers *brokers, s32 id,
			   bool unclean)
{
	if (!kbd_partition_waits(part, brokers) || !kbd_set_has(&part->replicas, id) ||
	    !kbd_broker_may_lead(brokers, id))
		return false;
	kbd_partition_install(part, brokers, id, unclean);
	return true;
}

/* ---- reassignment ---- */

/* Change the replicas, and remove the old ones from ISR and ELR. */
static void kbd_partition_set_replicas(struct kbd_partition *part, const struct kbd_set *replicas)
{
	part->replicas = *replicas;
	kbd_set_keep(&part->isr, replicas);
	kbd_set_keep(&part->elr, replicas);
	if (part->isr.count >= kbd_min_isr(part))
		part->elr.count = 0;
}

static void kbd_partition_end_reassignment(struct kbd_partition *part)
{
	struct kbd_set target = part->target;

	if (!target.count || !kbd_set_within(&target, &part->isr))
		return;
	part->target.count = 0;
	part->from.count = 0;
	memset(part->added, 0, sizeof(part->added));
	kbd_partition_set_replicas(part, &target);
}

s32 kbd_partition_added(const struct kbd_partition *part, s32 id)
{
	int i = kbd_set_find(&part->target, id);

	return i < 0 || kbd_set_has(&part->from, id) ? -1 : part->added[i];
}

/*
 * Record the current leader epoch for the replicas that a reassignment adds. A broker that was offline uses this epoch
 * to detect that its replica was removed and added again in the meantime.
 */
static void kbd_partition_note_added(struct kbd_partition *part, const struct kbd_partition *before)
{
	int i;

	memset(part->added, 0, sizeof(part->added));
	for (i = 0; i < part->target.count; i++) {
		s32 id = part->target.id[i];
		s32 epoch = kbd_partition_added(before, id);

		if (!kbd_set_has(&part->from, id))
			part->added[i] = epoch < 0 ? part->leader_epoch : epoch;
	}
}

enum kbd_refusal kbd_partition_reassign(struct kbd_partition *part,
					const struct kbd_brokers *brokers,
					const struct kbd_set *target, u32 level)
{
	const struct kbd_set *from = part->target.count ? &part->from : &part->replicas;
	const struct kbd_epochs epochs = kbd_partition_epochs(part);
	const struct kbd_partition before = *part;
	struct kbd_partition next = *part;
	struct kbd_set all = *target;
	bool renew;
	int i;

	if (!target->count || !kbd_set_valid(target))
		return KBD_INVALID;
	if (kbd_set_equal(target, part->target.count ? &part->target : &part->replicas))
		return KBD_NOTHING;
	for (i = 0; i < target->count; i++)
		if (!kbd_broker_get(brokers, target->id[i]))
			return KBD_INELIGIBLE;
	if (!part->target.count)
		next.keeps_min = level >= 6;
	next.from = *from;
	next.target = *target;
	if (kbd_set_within(from, target) && from->count == target->count) {
		/* Only the order changes, or the reassignment is cancelled: nothing to copy. */
		next.target.count = 0;
		next.from.count = 0;
	} else {
		for (i = 0; i < from->count; i++)
			if (!kbd_set_has(&all, from->id[i]) && !kbd_set_add(&all, from->id[i]))
				return KBD_INVALID;
	}
	kbd_partition_set_replicas(&next, &all);
	/* Do not remove all replicas that have the committed records. */
	if (!next.isr.count && part->isr.count + part->elr.count)
		return KBD_INELIGIBLE;
	renew = level >= 1 && !kbd_set_within(&all, &part->replicas);
	*part = next;
	part->partition_epoch++;
	kbd_partition_update(part, brokers);
	if (renew && part->leader_epoch == before.leader_epoch)
		part->leader_epoch++;
	if (level >= 2)
		kbd_partition_note_added(part, &before);
	kbd_partition_assert_changed(part, &epochs);
	return KBD_OK;
}

/* ---- changes of a partition ---- */

enum kbd_refusal kbd_partition_init(struct kbd_partition *part, const struct kbd_brokers *brokers,
				    const struct kbd_set *replicas, u8 min_isr)
{
	int i;

	if (!replicas->count || !kbd_set_valid(replicas))
		return KBD_INVALID;
	memset(part, 0, sizeof(*part));
	part->replicas = *replicas;
	part->min_isr = min_isr;
	part->leader = KBD_NO_BROKER;
	for (i = 0; i < replicas->count; i++)
		if (kbd_broker_may_lead(brokers, replicas->id[i]))
			kbd_set_add(&part->isr, replicas->id[i]);
	if (!part->isr.count)
		return KBD_INELIGIBLE;
	part->leader = kbd_partition_pick(part, brokers, &part->isr, KBD_NO_BROKER);
	return KBD_OK;
}

static bool kbd_partition_same(const struct kbd_partition *a, const struct kbd_partition *b)
{
	return a->leader == b->leader && kbd_set_equal(&a->isr, &b->isr) &&
	       kbd_set_equal(&a->elr, &b->elr) && kbd_set_equal(&a->replicas, &b->replicas) &&
	       kbd_set_equal(&a->target, &b->target);
}

bool kbd_partition_update(struct kbd_partition *part, const struct kbd_brokers *brokers)
{
	struct kbd_partition before = *part;

	kbd_partition_drop_dead(part, brokers);
	kbd_partition_drop_failed(part, brokers);
	kbd_partition_elect(part, brokers);
	/* A stopping leader stayed in the ISR; if another broker leads now, remove it. */
	kbd_partition_drop_dead(part, brokers);
	kbd_partition_end_reassignment(part);
	/* The end of a reassignment may have removed the leader's replica. */
	kbd_partition_elect(part, brokers);
	kbd_partition_drop_slow(part, brokers);
	if (part->isr.count >= kbd_min_isr(part))
		part->elr.count = 0;
	kbd_set_keep(&part->doubted, &part->elr);
	kbd_assert(part->leader == KBD_NO_BROKER || kbd_set_has(&part->isr, part->leader));
	kbd_assert(part->leader == KBD_NO_BROKER || kbd_broker_lives(brokers, part->leader));
	if (kbd_partition_same(part, &before))
		return false;
	if (part->leader != before.leader)
		part->leader_epoch++;
	part->partition_epoch++;
	return true;
}

enum kbd_refusal kbd_partition_restore(struct kbd_partition *part, const struct kbd_brokers *brokers,
				       s32 epoch)
{
	struct kbd_set replicas = { 0 };
	int i;

	for (i = 0; i < part->replicas.count; i++)
		if (kbd_broker_get(brokers, part->replicas.id[i]))
			kbd_set_add(&replicas, part->replicas.id[i]);
	if (!replicas.count)
		return KBD_INELIGIBLE;
	part->replicas = replicas;
	part->target.count = 0;
	part->from.count = 0;
	memset(part->added, 0, sizeof(part->added));
	for (i = 0; i < part->elr.count; i++)
		kbd_set_add(&part->isr, part->elr.id[i]);
	part->elr.count = 0;
	kbd_set_keep(&part->isr, &replicas);
	for (i = 0; i < part->doubted.count; i++)
		if (kbd_set_del(&part->isr, part->doubted.id[i]))
			kbd_set_add(&part->elr, part->doubted.id[i]);
	part->leader = KBD_NO_BROKER;
	part->leader_epoch = epoch;
	part->partition_epoch++;
	kbd_partition_update(part, brokers);
	return KBD_OK;
}

/* Whether member @i of the new ISR in @change may be in sync */
static bool kbd_isr_member_ok(const struct kbd_partition *part, const struct kbd_brokers *brokers,
			      const struct kbd_isr_change *change, int i)
{
	s32 id = change->isr.id[i];
	const struct kbd_broker *broker = kbd_broker_get(brokers, id);

	if (!broker || broker->fenced || kbd_partition_bars(part, brokers, id))
		return false;
	if (broker->stopping && id != part->leader)
		return false;
	/* The broker epoch must match; otherwise the leader knows the replica only from before a restart (KIP-903). */
	if (change->epochs[i] < 0)
		return kbd_set_has(&part->isr, id);
	return change->epochs[i] == broker->epoch;
}

/*
 * The leader resigns because it could not sync its log. It still has all
 * committed records, unless the partition commits records before they are synced (async).
 */
static enum kbd_refusal kbd_partition_resign(struct kbd_partition *part,
					     const struct kbd_brokers *brokers,
					     const struct kbd_set *isr)
{
	const struct kbd_epochs before = kbd_partition_epochs(part);

	if (!kbd_set_within(isr, &part->isr))
		return KBD_INVALID;
	kbd_partition_set_isr(part, isr);
	if (part->async && part->isr.count + part->elr.count > 1)
		kbd_set_del(&part->elr, part->leader);
	part->leader = kbd_partition_pick(part, brokers, isr, part->leader);
	part->leader_epoch++;
	part->partition_epoch++;
	kbd_partition_update(part, brokers);
	kbd_partition_assert_changed(part, &before);
	return KBD_OK;
}

enum kbd_refusal kbd_partition_change_isr(struct kbd_partition *part,
					  const struct kbd_brokers *brokers,
					  const struct kbd_isr_change *change)
{
	const struct kbd_broker *leader = kbd_broker_get(brokers, change->leader);
	const struct kbd_epochs before = kbd_partition_epochs(part);
	int i;

	if (change->leader != part->leader || !leader)
		return KBD_NOT_LEADER;
	if (change->broker_epoch != leader->epoch || change->leader_epoch < part->leader_epoch)
		return KBD_FENCED_EPOCH;
	if (change->partition_epoch != part->partition_epoch)
		return KBD_STALE;
	if (change->leader_epoch != part->leader_epoch || !kbd_set_valid(&change->isr) ||
	    !kbd_set_within(&change->isr, &part->replicas))
		return KBD_INVALID;
	if (!kbd_set_has(&change->isr, part->leader))
		return kbd_partition_resign(part, brokers, &change->isr);
	for (i = 0; i < change->isr.count; i++) {
		if (kbd_isr_member_ok(part, brokers, change, i))
			continue;
		/* A new partition epoch shows the leader that this change will never apply, even if sent twice. */
		part->partition_epoch++;
		return KBD_INELIGIBLE;
	}
	if (change->isr.count == part->isr.count && kbd_set_within(&change->isr, &part->isr))
		return KBD_NOTHING;
	kbd_partition_set_isr(part, &change->isr);
	part->partition_epoch++;
	kbd_partition_update(part, brokers);
	kbd_partition_assert_changed(part, &before);
	return KBD_OK;
}

enum kbd_refusal kbd_partition_lose(struct kbd_partition *part, const struct kbd_brokers *brokers,
				    const struct kbd_loss *loss)
{
	const struct kbd_broker *broker = kbd_broker_get(brokers, loss->id);
	const struct kbd_epochs before = kbd_partition_epochs(part);
	bool other = false;
	int i;

	if (!broker || loss->broker_epoch != broker->epoch)
		return KBD_FENCED_EPOCH;
	if (!kbd_set_has(&part->replicas, loss->id))
		return KBD_INVALID;
	if (loss->partition_epoch != part->partition_epoch)
		return KBD_STALE;
	for (i = 0; i < part->replicas.count; i++) {
		s32 id = part->replicas.id[i];
		bool eligible = kbd_set_has(&part->isr, id) || kbd_set_has(&part->elr, id);

		other |= id != loss->id && eligible && kbd_broker_may_lead(brokers, id);
	}
	if (!other)
		return KBD_INELIGIBLE;
	kbd_partition_forget(part, loss->id, true);
	kbd_partition_update(part, brokers);
	if (part->leader_epoch == before.leader_epoch) {
		part->leader_epoch++;
		part->partition_epoch++;
	}
	kbd_partition_assert_changed(part, &before);
	return KBD_OK;
}

enum kbd_refusal kbd_partition_move_leader(struct kbd_partition *part,
					   const struct kbd_brokers *brokers, s32 from, s32 to)
{
	const struct kbd_epochs before = kbd_partition_epochs(part);
	s32 id = KBD_NO_BROKER;

	if (part->leader != from || to == from)
		return KBD_NOTHING;
	if (to == KBD_NO_BROKER)
		id = kbd_partition_pick(part, brokers, &part->isr, from);
	else if (kbd_set_has(&part->isr, to) && kbd_broker_may_lead(brokers, to))
		id = to;
	if (id == KBD_NO_BROKER)
		return KBD_INELIGIBLE;
	part->leader = id;
	part->leader_epoch++;
	part->partition_epoch++;
	kbd_partition_update(part, brokers);
	kbd_partition_assert_changed(part, &before);
	return KBD_OK;
}

s32 kbd_partition_preferred(const struct kbd_partition *part, const struct kbd_brokers *brokers)
{
	s32 id = part->replicas.id[0];

	if (part->target.count || part->leader == id || !kbd_set_has(&part->isr, id) ||
	    !kbd_broker_should_lead(brokers, id))
		return KBD_NO_BROKER;
	return id;
}

/* ---- placement ---- */

static bool kbd_broker_takes_replicas(const struct kbd_broker *broker)
{
	return kbd_broker_is_usable(broker) && !(broker->flags & KBD_NODE_IS_LEAVING);
}

void kbd_place_order(const struct kbd_brokers *brokers, struct kbd_order *order)
{
	/* For each broker: the number of usable brokers before it in the same rack */
	u16 before[KBD_BROKERS_MAX];
	unsigned int usable = 0, turn, i, j;

	for (i = 0; i < brokers->count; i++) {
		const struct kbd_broker *broker = &brokers->broker[i];

		before[i] = 0;
		if (!kbd_broker_takes_replicas(broker))
			continue;
		usable++;
		for (j = i; j--;) {
			if (!kbd_broker_takes_replicas(&brokers->broker[j]) ||
			    strcmp(brokers->broker[j].rack, broker->rack))
				continue;
			before[i] = before[j] + 1;
			break;
		}
	}
	order->count = 0;
	for (turn = 0; order->count < usable; turn++)
		for (i = 0; i < brokers->count; i++)
			if (before[i] == turn && kbd_broker_takes_replicas(&brokers->broker[i]))
				order->at[order->count++] = i;
}

static void kbd_order_drop(const struct kbd_brokers *brokers, struct kbd_order *order, u32 flag,
			   unsigned int least)
{
	unsigned int count = order->count, kept = 0, i;

	for (i = 0; i < count; i++) {
		if (order->count > least && (brokers->broker[order->at[i]].flags & flag))
			order->count--;
		else
			order->at[kept++] = order->at[i];
	}
}

void kbd_place_spare(const struct kbd_brokers *brokers, struct kbd_order *order,
		     unsigned int replication_factor)
{
	kbd_order_drop(brokers, order, KBD_NODE_IS_FAILED, replication_factor);
	kbd_order_drop(brokers, order, KBD_NODE_IS_SICK, replication_factor);
}

/* How well broker @at would complete @order, 0 for not at all. Its return matters most. */
static unsigned int kbd_order_rate(const struct kbd_brokers *brokers, const struct kbd_order *order,
				   unsigned int at)
{
	const u32 gone = KBD_NODE_IS_REPLACED | KBD_NODE_IS_GIVEN_UP | KBD_NODE_IS_FAILED;
	const struct kbd_broker *broker = &brokers->broker[at];
	bool new_rack = true;
	unsigned int i;

	if (broker->flags & KBD_NODE_IS_LEAVING)
		return 0;
	for (i = 0; i < order->count; i++) {
		if (order->at[i] == at)
			return 0;
		if (!strcmp(brokers->broker[order->at[i]].rack, broker->rack))
			new_rack = false;
	}
	return (broker->flags & gone ? 1 : 3) + new_rack;
}

void kbd_place_fill(const struct kbd_brokers *brokers, struct kbd_order *order, unsigned int start,
		    unsigned int replication_factor)
{
	while (order->count && order->count < replication_factor) {
		unsigned int best = 0, i;

		for (i = 0; i < brokers->count; i++) {
			unsigned int at = (start + i) % brokers->count;
			unsigned int rate = kbd_order_rate(brokers, order, at);

			if (rate <= best)
				continue;
			best = rate;
			order->at[order->count] = at;
		}
		if (!best)
			return;
		order->count++;
	}
}

enum kbd_refusal kbd_place(const struct kbd_brokers *brokers, const struct kbd_order *order,
			   unsigned int start, unsigned int index, unsigned int replication_factor,
			   struct kbd_set *replicas)
{
	const struct kbd_broker *chosen[KBD_REPLICAS_MAX], *broker;
	unsigned int first, shift, pass, i, count = order->count;
	int j;

	if (!replication_factor || replication_factor > KBD_REPLICAS_MAX ||
	    replication_factor > count)
		return KBD_TOO_FEW;
	start %= count;
	first = (start + index) % count;
	/* After each round of leaders, shift the followers by one broker. */
	shift = start + index / count;
	replicas->count = 0;
	chosen[0] = &brokers->broker[order->at[first]];
	kbd_set_add(replicas, chosen[0]->id);
	for (pass = 0; pass < 2; pass++) {
		for (i = 0; i + 1 < count && replicas->count < replication_factor; i++) {
			broker = &brokers->broker[order->at[(first + 1 + (shift + i) % (count - 1)) % count]];
			/* in the first pass, use only racks without a replica */
			for (j = 0; !pass && j < replicas->count; j++)
				if (!strcmp(chosen[j]->rack, broker->rack))
					break;
			if (!pass && j < replicas->count)
				continue;
			if (kbd_set_add(replicas, broker->id))
				chosen[replicas->count - 1] = broker;
		}
	}
	return KBD_OK;
}

/* ---- invariants ---- */

const char *kbd_partition_check(const struct kbd_partition *part,
				const struct kbd_brokers *brokers)
{
	int i;

	if (!part->replicas.count || !kbd_set_valid(&part->replicas) ||
	    !kbd_set_valid(&part->isr) || !kbd_set_valid(&part->elr))
		return "invalid list of brokers";
	if (!kbd_set_within(&part->isr, &part->replicas) ||
	    !kbd_set_within(&part->elr, &part->replicas))
		return "an in-sync or eligible broker is not a replica";
	for (i = 0; i < part->elr.count; i++)
		if (kbd_set_has(&part->isr, part->elr.id[i]))
			return "a broker is in both ISR and ELR";
	if (part->isr.count >= kbd_min_isr(part) && part->elr.count)
		return "ELR not empty although the ISR is large enough";
	if (!kbd_set_within(&part->doubted, &part->elr))
		return "a doubted replica is not eligible";
	if (part->target.count && !kbd_set_within(&part->target, &part->replicas))
		return "a target of the reassignment is not a replica";
	if (part->leader == KBD_NO_BROKER)
		return NULL;
	if (!kbd_set_has(&part->isr, part->leader))
		return "the leader is not in sync";
	if (!kbd_broker_lives(brokers, part->leader))
		return "the leader is fenced";
	if (!kbd_broker_may_lead(brokers, part->leader) &&
	    kbd_partition_pick(part, brokers, &part->isr, KBD_NO_BROKER) != KBD_NO_BROKER)
		return "the leader is stopping although another broker could lead";
	return NULL;
}
