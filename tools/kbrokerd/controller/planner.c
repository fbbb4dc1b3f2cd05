// SPDX-License-Identifier: GPL-2.0-or-later
/* The planner's mandatory moves (healing, draining, replication factors) and the final plan; see planner.h. */
#include <linux/minmax.h>
#include <stdlib.h>
#include <string.h>

#include "planner_draft.h"

/**
 * struct repair - the search for the new replicas of a partition
 * @p: the partition
 * @factor: number of replicas that the partition should have
 * @racks: number of racks that the replicas must span
 * @set: the replicas chosen so far
 * @obstacle: why no more were found
 */
struct repair {
	struct draft_part *p;
	int factor;
	int racks;
	struct draft_set set;
	enum kbd_plan_obstacle obstacle;
};

static bool in_sync(const struct draft *d, const struct draft_part *p, int b)
{
	return draft_bit(d, d->broker[b].synced, p);
}

/* Whether a reassignment to @set can complete: each broker must be in sync, or alive so that it can catch up. */
static bool can_end(const struct draft *d, const struct draft_part *p, const struct draft_set *set)
{
	int i;

	for (i = 0; i < set->count; i++)
		if (!draft_alive(d, set->at[i]) && !in_sync(d, p, set->at[i]) &&
		    !d->broker[set->at[i]].follows)
			return false;
	return true;
}

/*
 * Whether the replica must leave broker @b. While @p is being reassigned, an in-sync replica stays, because replacing
 * the reassignment's target could drop that replica.
 */
static bool must_go(const struct draft *d, const struct draft_part *p, int b)
{
	return draft_leaves(d, b) && !(p->in->target.count && in_sync(d, p, b));
}

static int factor_of(const struct draft_part *p)
{
	return p->in->target.count ?: p->in->factor ?: p->in->replicas.count;
}

/* The reason why @p must move; KBD_MOVE_BALANCE if no move is required */
static enum kbd_plan_reason need_of(const struct draft *d, const struct draft_part *p)
{
	enum kbd_plan_reason need = KBD_MOVE_BALANCE;
	int i;

	for (i = 0; i < p->set.count; i++) {
		if (!must_go(d, p, p->set.at[i]))
			continue;
		if (d->broker[p->set.at[i]].state == KBD_PLAN_GONE)
			return KBD_MOVE_HEAL;
		need = KBD_MOVE_DRAIN;
	}
	return p->set.count == factor_of(p) ? need : KBD_MOVE_FACTOR;
}

/* How many additional replicas may share a rack with another replica; negative if too many already do */
static int slack_of(const struct draft *d, const struct repair *r)
{
	return r->factor - r->set.count - max(r->racks - draft_racks(d, &r->set), 0);
}

/* Drop the least valuable replica. The criteria below are in descending order of weight. */
static void drop_one(const struct draft *d, struct repair *r)
{
	const struct draft_share *share = &r->p->topic->replicas;
	bool enough = draft_racks(d, &r->set) > r->racks;
	s64 most = -1;
	int best = 0, i;

	for (i = 0; i < r->set.count; i++) {
		int b = r->set.at[i];
		s64 rank = enough || draft_in_rack(d, &r->set, b) > 1;

		rank = 2 * rank + !in_sync(d, r->p, b);
		rank = 2 * rank + (!in_sync(d, r->p, b) && !draft_alive(d, b));
		rank = 2 * rank + (b != r->p->set.at[0]);
		rank = 2 * rank + (share->on[b] > share->low);
		rank = (rank << 32) + d->broker[b].replicas;
		if (rank > most) {
			most = rank;
			best = i;
		}
	}
	r->set.count--;
	memmove(&r->set.at[best], &r->set.at[best + 1], (r->set.count - best) * sizeof(r->set.at[0]));
}

/* Add the most suitable broker to @r->set. If there is none, set @r->obstacle and return false. */
static bool add_one(const struct draft *d, struct repair *r)
{
	const struct draft_share *share = &r->p->topic->replicas;
	int all = r->p->in->replicas.count, slack = slack_of(d, r), best = -1, b, i;
	bool taken[KBD_BROKERS_MAX] = { 0 }, maintained = false;
	s64 least = 0;

	for (i = 0; i < r->set.count; i++) {
		all += !draft_bit(d, d->broker[r->set.at[i]].had, r->p);
		taken[d->broker[r->set.at[i]].rack] = true;
	}
	r->obstacle = KBD_STUCK_BROKERS;
	for (b = 0; b < d->brokers; b++) {
		const struct draft_broker *broker = &d->broker[b];
		bool copies = !draft_bit(d, broker->had, r->p);
		s64 rank = taken[broker->rack];

		rank = 2 * rank + copies;
		rank = 2 * rank + (share->on[b] >= share->high);
		rank = (rank << 32) + broker->replicas;
		if (broker->state == KBD_PLAN_MAINTENANCE && draft_find(&r->set, b) < 0)
			maintained |= !taken[broker->rack] || slack > 0;
		if ((best >= 0 && rank >= least) || !draft_alive(d, b) || draft_find(&r->set, b) >= 0)
			continue;
		if (taken[broker->rack] && slack <= 0) {
			if (r->obstacle == KBD_STUCK_BROKERS)
				r->obstacle = KBD_STUCK_RACK;
		} else if (copies && all >= KBD_REPLICAS_MAX) {
			r->obstacle = KBD_STUCK_WIDE;
		} else if (copies && broker->room < r->p->bytes) {
			r->obstacle = KBD_STUCK_SPACE;
		} else {
			least = rank;
			best = b;
		}
	}
	if (best >= 0)
		r->set.at[r->set.count++] = best;
	else if (maintained)
		r->obstacle = KBD_STUCK_MAINTENANCE;
	return best >= 0;
}

/* If no other broker can take a replica, keep it on its draining broker. Prefer racks without a replica. */
static void keep_rest(const struct draft *d, struct repair *r, int count)
{
	int pass, i;

	for (pass = 0; pass < 2; pass++) {
		for (i = 0; i < r->p->set.count && r->set.count < count; i++) {
			int b = r->p->set.at[i];

			if (must_go(d, r->p, b) && in_sync(d, r->p, b) && draft_find(&r->set, b) < 0 &&
			    (pass || !draft_in_rack(d, &r->set, b)))
				r->set.at[r->set.count++] = b;
		}
	}
}

/* The preferred leader has left @set: replace it by the live broker with the fewest leaderships. */
static void choose_leader(const struct draft *d, struct draft_set *set)
{
	int i;

	for (i = 1; i < set->count; i++) {
		int first = set->at[0], b = set->at[i];

		if (draft_alive(d, b) && (!draft_alive(d, first) || d->broker[b].leads < d->broker[first].leads)) {
			set->at[0] = b;
			set->at[i] = first;
		}
	}
}

static bool same_brokers(const struct draft_set *a, const struct draft_set *b)
{
	int i;

	for (i = 0; i < a->count; i++)
		if (draft_find(b, a->at[i]) < 0)
			return false;
	return a->count == b->count;
}

/* Heal or drain @p and adjust its replica count, as far as possible. Return: the obstacle, if work remains. */
static enum kbd_plan_obstacle repair(struct draft *d, struct draft_part *p, enum kbd_plan_reason reason)
{
	struct repair r = { .p = p, .factor = factor_of(p) };
	int fewest = min_t(int, r.factor, p->in->replicas.count), i;
	struct draft_set had;

	if (p->in->leader == KBD_NO_BROKER)
		return KBD_STUCK_LEADER;
	draft_set_of(d, &p->in->replicas, &had);
	r.racks = min(r.factor, d->racks);
	r.racks = min(r.racks, draft_racks(d, &had));
	for (i = 0; i < p->set.count; i++)
		if (!must_go(d, p, p->set.at[i]))
			r.set.at[r.set.count++] = p->set.at[i];
	while (!p->in->target.count && slack_of(d, &r) < 0)
		drop_one(d, &r);
	if (!can_end(d, p, &r.set))
		return KBD_STUCK_SILENT;
	while (r.set.count < r.factor)
		if (!add_one(d, &r))
			break;
	keep_rest(d, &r, fewest);
	if (r.set.count < r.factor && (r.set.count < fewest || draft_racks(d, &r.set) < r.racks))
		return r.obstacle;
	if (draft_racks(d, &r.set) < r.racks)
		return r.obstacle == KBD_STUCK_SPACE || r.obstacle == KBD_STUCK_MAINTENANCE ?
		       r.obstacle : KBD_STUCK_RACK;
	if (same_brokers(&r.set, &p->set))
		return r.obstacle;
	if (r.set.at[0] != p->set.at[0])
		choose_leader(d, &r.set);
	draft_assign(d, p, &r.set, reason);
	draft_mark(d, d->repaired, p, true);
	return r.obstacle;
}

/* Plan the repairs, most urgent first, since the disks may not have room for all of them. */
static void repair_all(struct draft *d, struct kbd_plan *plan)
{
	enum kbd_plan_reason reason;
	u32 i;

	for (reason = KBD_MOVE_HEAL; reason <= KBD_MOVE_DRAIN; reason++) {
		for (i = 0; i < d->in->partitions; i++) {
			struct draft_part *p = draft_part(d, i);
			struct kbd_plan_stuck stuck = { .partition = i };

			if (p->step || need_of(d, p) != reason)
				continue;
			stuck.obstacle = repair(d, p, reason);
			stuck.reason = need_of(d, p);
			if (stuck.reason != KBD_MOVE_BALANCE)
				plan->stuck[plan->stucks++] = stuck;
		}
	}
	for (i = 0; i < d->in->partitions; i++) {
		const struct draft_part *p = draft_part(d, i);
		/* KBD_PLAN_SHARE runs automatically, so it never moves pinned partitions or a partition's only copy. */
		bool stays = p->in->target.count ||
			     (d->in->wish == KBD_PLAN_SHARE && (p->in->pinned || p->set.count == 1));

		draft_mark(d, d->movable, p, !stays && p->in->leader != KBD_NO_BROKER && can_end(d, p, &p->set));
	}
}

/**
 * struct turn - the place of a move in the plan
 * @rank: sort key: the move's reason; then, among repairs, the fewest in-sync replicas; then the planning order
 * @p: the partition
 */
struct turn {
	u64 rank;
	const struct draft_part *p;
};

static int by_rank(const void *a, const void *b)
{
	const struct turn *x = a, *y = b;

	return (x->rank > y->rank) - (x->rank < y->rank);
}

static void add_move(const struct draft *d, const struct draft_part *p, struct kbd_plan *plan)
{
	struct kbd_plan_move *move = &plan->move[plan->moves++];
	int i;

	move->partition = p->in - d->in->partition;
	move->reason = p->reason;
	for (i = 0; i < p->set.count; i++) {
		s32 id = d->broker[p->set.at[i]].id;

		kbd_set_add(&move->target, id);
		move->copies += !kbd_set_has(&p->in->replicas, id) && !kbd_set_has(&p->in->target, id);
	}
	plan->bytes += move->copies * p->bytes;
}

static void list_moves(struct draft *d, struct kbd_plan *plan)
{
	struct turn *turn = draft_array(d->in->partitions, sizeof(*turn));
	u32 count = 0, i;

	for (i = 0; i < d->in->partitions; i++) {
		struct draft_part *p = &d->part[i];
		u64 synced;

		if (!p->step)
			continue;
		/* Later steps may have moved the replicas back, leaving only a leader change or nothing. */
		if (!p->moved && !p->in->target.count) {
			if (d->broker[p->set.at[0]].id == p->in->replicas.id[0])
				continue;
			p->reason = KBD_MOVE_LEADER;
		}
		synced = p->reason <= KBD_MOVE_DRAIN ? p->in->isr.count : 0;
		turn[count++] = (struct turn) { (u64)p->reason << 40 | synced << 32 | p->step, p };
	}
	qsort(turn, count, sizeof(*turn), by_rank);
	plan->move = draft_array(count, sizeof(*plan->move));
	for (i = 0; i < count; i++)
		add_move(d, turn[i].p, plan);
	free(turn);
}

void kbd_plan_make(const struct kbd_plan_input *input, struct kbd_plan *plan)
{
	struct draft *d = draft_new(input);

	*plan = (struct kbd_plan) { .stuck = draft_array(input->partitions, sizeof(*plan->stuck)) };
	repair_all(d, plan);
	if (d->alive && (d->steps || input->wish != KBD_PLAN_REPAIR))
		draft_even(d);
	list_moves(d, plan);
	plan->batch = draft_batch(d, plan);
	draft_free(d);
}

void kbd_plan_free(struct kbd_plan *plan)
{
	free(plan->move);
	free(plan->stuck);
	memset(plan, 0, sizeof(*plan));
}

#define MAINTAINED \
	"the nodes that could host it are in maintenance or unhealthy: see 'kbroker cluster status'"
#define NO_ROOM \
	"no suitable node has room for it, since moves fill no disk beyond 85 %: free disk space, or add a node"
#define NO_LEADER \
	"it has no leader to copy from: start a node that has its records; " \
	"if they are permanently lost, see 'leave' in kbroker-cluster(8)"

const char *kbd_plan_obstacle_text(enum kbd_plan_obstacle obstacle)
{
	switch (obstacle) {
	case KBD_STUCK_BROKERS:
		return
		       "too few nodes can host a replica: add or start a node, or lower the replication factor";
	case KBD_STUCK_MAINTENANCE:
		return MAINTAINED;
	case KBD_STUCK_SPACE:
		return NO_ROOM;
	case KBD_STUCK_RACK:
		return "it would be in fewer racks: add or start a node in a rack that has no other replica of it";
	case KBD_STUCK_LEADER:
		return NO_LEADER;
	case KBD_STUCK_SILENT:
		return
		       "another of its replicas is on a node that is down: start that node, or remove it";
	case KBD_STUCK_WIDE:
		return "it would have too many replicas during the move: lower the replication factor";
	}
	return
	       "this version does not recognize the reason: run the command on the controller's node";
}
